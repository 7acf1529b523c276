/* mailctl queue senders: ranks users and domains by their outbound mail. The walk runs on the compute pool. */
#include "base/domain_part.h"
#include "base/json.h"
#include "node/admin/common/account_fields.h"
#include "node/admin/common/attributes.h"
#include "node/admin/common/mail.h"
#include "node/admin/steps.h"
#include "node/identity/access/access_walk.h"
#include "node/transport/outbound/evidence.h"
#include "store/domain_limits.h"
#include "store/domains.h"

constexpr unsigned PIECE_OWNERS = 5000;
constexpr unsigned LIMIT_DEFAULT = 20;
constexpr unsigned LIMIT_MAX = 1000;

struct ranking {
    const struct principal *principal;
    struct store_view *view;
    const char *sort;
    json_t *domains, *users; /* the best so far, in order */
    size_t limit;
    int64_t now_ms;
    unsigned days, left;
    struct sender_counts total; /* of `domain` */
    char domain[ADMIN_ADDRESS_MAX], after[ADMIN_ADDRESS_MAX];
    bool is_one_domain;
};

/* Volume breaks ties. */
static bool outranks(const struct ranking *r, const json_t *a, const json_t *b)
{
    const char *key = json_get_u64(a, r->sort) != json_get_u64(b, r->sort) ? r->sort : "volume";
    return json_get_u64(a, key) > json_get_u64(b, key);
}

static void row_offer(struct ranking *r, json_t *best, struct slice name, const char *state, struct sender_counts c)
{
    const uint64_t volume = c.delivered + c.failed;
    json_t *row =
        json_pack("{s:s, s:o, s:s, s:o, s:o, s:o, s:o}", "kind", best == r->users ? "user" : "domain", "name",
                  admin_text(name), "state", state, "volume", number(volume), "failures", number(c.failed),
                  "failure_percent", number(volume ? c.failed * 100 / volume : 0), "complaints", number(c.complaints));
    size_t at = json_array_size(best);
    while (at > 0 && outranks(r, row, json_array_get(best, at - 1)))
        at--;
    json_array_insert_new(best, at, row);
    json_array_remove(best, r->limit);
}

static bool is_empty(struct sender_counts c)
{
    return c.delivered + c.failed + c.complaints == 0;
}

static void domain_end(struct ranking *r)
{
    const struct slice name = slice_str(r->domain);
    if (!is_empty(r->total))
        row_offer(r, r->domains, name, store_domain_suspension(r->view, name) ? "suspended" : "active", r->total);
    r->total = (struct sender_counts){};
}

static bool owner_visit(void *arg, struct attribute_owner owner, struct slice name)
{
    struct ranking *r = arg;
    struct store_account a;
    const struct slice domain = domain_part_or_all(name);
    if (!slice_eq(domain, slice_str(r->domain))) {
        if (r->is_one_domain)
            return false;
        domain_end(r);
        slice_copy(r->domain, sizeof r->domain, domain);
    }
    const struct sender_counts c =
        owner.account ? evidence_counts(r->view, owner.account, r->now_ms, r->days) : (struct sender_counts){};
    if (!is_empty(c) && store_account_get(r->view, owner.account, &a) == 0) {
        row_offer(r, r->users, name, admin_state_names[a.state], c);
        r->total.delivered += c.delivered;
        r->total.failed += c.failed;
        r->total.complaints += c.complaints;
    }
    if (--r->left == 0)
        slice_copy(r->after, sizeof r->after, name);
    return r->left > 0;
}

static bool ranking_piece(void *arg, struct store_view *v)
{
    struct ranking *r = arg;
    char after[sizeof r->after];
    memcpy(after, r->after, sizeof after);
    r->view = v;
    r->left = PIECE_OWNERS;
    access_owner_each(v, r->principal, slice_str(after), owner_visit, r);
    if (r->left > 0)
        domain_end(r);
    return r->left == 0;
}

ADMIN_COROUTINE(queue_senders)
{
    struct admin_scope scope;
    const uint64_t days = admin_arg_given(&c->request, "days") ? admin_arg_size(&c->request, "days") : EVIDENCE_DAYS;
    const uint64_t limit = admin_arg_given(&c->request, "limit") ? admin_arg_size(&c->request, "limit") : LIMIT_DEFAULT;
    if (days < 1 || days > EVIDENCE_DAYS || limit < 1 || limit > LIMIT_MAX) {
        admin_fail(c, ERR_INVALID, nullptr, "--days must be 1 to %u, and --limit 1 to %u", EVIDENCE_DAYS, LIMIT_MAX);
        return;
    }
    struct ranking r = {.principal = &c->principal,
                        .sort = admin_arg_given(&c->request, "sort") ? arg(c, "sort") : "volume",
                        .domains = admin_own(c, json_array()),
                        .users = admin_own(c, json_array()),
                        .limit = limit,
                        .now_ms = replication_time_ms(c->host->services->replication),
                        .days = (unsigned)days,
                        .is_one_domain = admin_arg_given(&c->request, "name")};
    if (r.is_one_domain) {
        struct store_view *v = admin_scope_find(c, "name", SCOPE_DOMAIN, &scope);
        if (!v)
            return;
        slice_copy(r.domain, sizeof r.domain, store_domain_primary(v, scope.owner.name));
        memcpy(r.after, r.domain, sizeof r.after);
    }
    if (!admin_pieces(c, c->host->services->compute, 0, ranking_piece, &r))
        return;
    json_array_extend(r.domains, r.users);
    admin_ok(c, json_pack("{s:o, s:O}", "days", number(days), "senders", r.domains));
}

/* ---- declarations (node/admin/operation.h) ---- */
// clang-format off

ADMIN_OPERATION(queue_senders, 1190, queue_senders,
    .name = "queue senders",
    .barrier = BARRIER_REQUIRED,
    .looks = true,
    .summary = "Rank domains and users by outbound volume, failures and complaints",
    .about = "Lists the top domains, and then the top users. VOLUME is the number of remote recipients of submitted mail that were "
             "delivered or have failed. Queued mail, forwards, vacation replies and bounces do not count.",
    .manual = "guide/outbound-abuse.md",
    .examples = "mailctl queue senders\nmailctl queue senders example.org --sort complaints --days 1\n",
    .args = {{"name", ADMIN_STRING, .positional = true, .idn = true, .help = "only this domain"},
             {"sort", ADMIN_STRING, .choices = "volume failures complaints", .help = "what to rank by (default: volume)"},
             {"days", ADMIN_COUNT, .help = "the last 1 to 7 days in UTC, including today (default: 7)"},
             {"limit", ADMIN_COUNT, .help = "number of domains, and of users (default: 20)"}},
    .rows = "senders",
    .columns = {{"kind", "KIND", ADMIN_TEXT}, {"name", "SENDER", ADMIN_TEXT}, {"state", "STATE", ADMIN_TEXT},
                {"volume", "VOLUME", ADMIN_NUMBER}, {"failures", "FAILURES", ADMIN_NUMBER},
                {"failure_percent", "PERCENT", ADMIN_NUMBER}, {"complaints", "COMPLAINTS", ADMIN_NUMBER}},
    .route = {"GET", "/outbound-senders",
              "{days:int, senders:[{kind, name, state, volume:int, failures:int, failure_percent:int, complaints:int}]}"},
    .access = {.roles = DOMAIN_ADMIN | AUDITOR, .flags = RULE_FILTERED, BY_NAME, .free = "sort days limit"})
