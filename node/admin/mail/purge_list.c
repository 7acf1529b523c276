/* The records of purges (purge_list.h), and mailctl mail purge list. Main loop. */
#include "node/admin/mail/purge_list.h"

#include "base/hash.h"
#include "base/json.h"
#include "node/admin/common/commands.h"
#include "node/identity/access/access.h"
#include "protocol/admin/duration.h"
#include "store/attributes.h"
#include "store/removed_users.h"

#define PURGE_ATTRIBUTE "purge/" /* followed by the complement of the id, so that the newest comes first */
constexpr unsigned CRITERIA_MAX = 4000;
constexpr unsigned PAGE_ROWS = 50;
constexpr unsigned RECORDS_MAX = 10000;
constexpr unsigned PRUNED_MAX = 100;
constexpr unsigned RANDOM_BITS = 8;

uint64_t purge_id_new(const struct admin_call *c)
{
    uint8_t random;
    random_bytes(&random, sizeof random);
    return (uint64_t)admin_now_ms(c) << RANDOM_BITS | random;
}

static struct slice name_of(uint64_t id, char text[static 32])
{
    return slice_make(text, (size_t)snprintf(text, 32, PURGE_ATTRIBUTE "%016llx", (unsigned long long)~id));
}

static void domain_add(void *domains, struct slice domain)
{
    json_object_setn_new_nocheck(domains, (const char *)domain.p, domain.n, json_true());
}

json_t *purge_record_new(const struct admin_call *c, struct slice criteria)
{
    json_t *domains = json_object();
    access_request_domains(&c->principal, &c->request, false, domain_add, domains);
    if (json_object_size(domains) > PRINCIPAL_DOMAINS_MAX)
        json_object_clear(domains);
    return json_pack("{s:I, s:o, s:o, s:o}", "time_ms", (json_int_t)admin_now_ms(c), "who",
                     admin_text(slice_str(c->principal.name)), "criteria",
                     admin_text(slice_first(criteria, CRITERIA_MAX)), "domains", domains);
}

json_t *purge_record_get(struct store_view *v, uint64_t id)
{
    char name[32];
    struct slice stored;
    int rc = store_attribute_get(v, owner_cluster(), name_of(id, name), &stored);
    return rc ? nullptr : json_parse(stored, 0);
}

struct walk {
    struct admin_call *call;
    struct store_view *view;
    Merlion__AttributesSet *set;
    unsigned kept;
    int64_t since_ms;
};

/* Retention periods can change after the purge, so this errs toward keeping the record. */
static bool has_expired(const struct walk *w, const json_t *record)
{
    struct store_account a = {};
    int64_t days = store_keep_days(w->view);
    if (store_account_get(w->view, json_get_u64(record, "account"), &a) == 0 && a.keep_days > days)
        days = a.keep_days;
    return !a.held && json_get_int(record, "time_ms") + (days ? days : 1) * DURATION_DAY_MS < admin_now_ms(w->call);
}

static bool expired_remove(void *arg, struct slice name, struct slice stored)
{
    struct walk *w = arg;
    json_auto_t *record = json_parse(stored, 0);
    if (has_expired(w, record) || ++w->kept >= RECORDS_MAX)
        attributes_command_add(admin_arena(w->call), w->set, owner_cluster(), name, SLICE_LITERAL(""));
    return w->set->n_changes < PRUNED_MAX;
}

void purge_record_command(struct admin_call *c, uint64_t id, const json_t *record, admin_command *command_r)
{
    char name[32];
    struct walk w = {.call = c, .set = attributes_command(admin_arena(c), command_r)};
    char *text = arena_alloc(admin_arena(c), ATTRIBUTE_VALUE_MAX);
    size_t n = record ? json_dumpb(record, text, ATTRIBUTE_VALUE_MAX, JSON_COMPACT) : 0;
    attributes_command_add(admin_arena(c), w.set, owner_cluster(), name_of(id, name), slice_make(text, n));
    if (store_view_open(c->host->services->store, &w.view) == 0) {
        store_attribute_each(w.view, owner_cluster(), SLICE_LITERAL(PURGE_ATTRIBUTE), name_of(id, name), expired_remove,
                             &w);
        store_view_close(&w.view);
    }
}

/* As in the audit log, a confined principal sees only what concerns none but its own domains. */
static bool is_visible(const struct walk *w, json_t *record)
{
    json_t *domains = json_object_get(record, "domains");
    bool is_reached = json_object_size(domains) > 0;
    JSON_EACH_MEMBER(key, value, domains)
        is_reached &= access_reached_at(w->view, &w->call->principal, slice_str(key), json_get_int(record, "time_ms"));
    return is_reached || !access_is_confined(&w->call->principal);
}

static bool removed_user_check(void *arg, const struct removed_user *user)
{
    struct walk *w = arg;
    struct store_account a;
    w->kept =
        user->removed_ms >= w->since_ms && store_account_get_stored(w->view, user->id, &a) == 0 && a.kept_messages;
    return !w->kept;
}

bool purge_may_have_removed_users(const struct admin_call *c, const json_t *record)
{
    struct walk w = {.since_ms = json_get_int(record, "time_ms")};
    if (store_view_open(c->host->services->store, &w.view) != 0)
        return true;
    store_removed_user_each(w.view, SLICE_LITERAL(""), removed_user_check, &w);
    store_view_close(&w.view);
    return w.kept;
}

static bool missed_add(void *arg, struct slice, struct slice stored)
{
    struct walk *w = arg;
    json_auto_t *record = json_parse(stored, 0);
    const bool is_missed = json_get_int(record, "time_ms") >= w->since_ms;
    if (is_missed && is_visible(w, record))
        admin_note(admin_result(w->call),
                   json_sprintf("A purge ran while the user was removed. To repeat it: mailctl mail purge %s",
                                json_get_text(record, "criteria")));
    return is_missed && ++w->kept < PAGE_ROWS;
}

void purges_missed_report(struct admin_call *c, struct store_view *v, int64_t since_ms)
{
    store_attribute_each(v, owner_cluster(), SLICE_LITERAL(PURGE_ATTRIBUTE), SLICE_LITERAL(""), missed_add,
                         &(struct walk){.call = c, .view = v, .since_ms = since_ms});
}

static bool row_add(void *arg, struct slice name, struct slice stored)
{
    const struct walk *w = arg;
    json_t *rows = json_object_get(admin_result(w->call), "purges");
    json_auto_t *record = json_parse(stored, 0);
    if (is_visible(w, record) && !has_expired(w, record)) {
        json_object_del(record, "domains");
        json_object_del(record, "account");
        json_array_append(rows, record);
    }
    if (json_array_size(rows) == PAGE_ROWS)
        json_object_set_new(admin_result(w->call), "after", admin_text(name));
    return json_array_size(rows) < PAGE_ROWS;
}

static void purge_list(struct admin_call *c)
{
    struct walk w = {.call = c, .view = admin_view(c)};
    if (!w.view)
        return;
    json_object_set_new(admin_result(c), "purges", json_array());
    store_attribute_each(w.view, owner_cluster(), SLICE_LITERAL(PURGE_ATTRIBUTE),
                         slice_str(admin_arg_string(&c->request, "after")), row_add, &w);
    admin_done(c);
}

/* ---- declarations (node/admin/operation.h) ---- */
// clang-format off

ADMIN_OPERATION(purge_list, 1531, purge_list,
    .name = "mail purge list",
    .barrier = BARRIER_REQUIRED,
    .looks = true,
    .summary = "List the purges that can be undone",
    .about = "The newest is listed first. One without counts is still running, or was interrupted. To undo a purge, run "
             "`mailctl undelete matching --purge ID`.",
    .manual = "guide/find-and-export-mail.md",
    .examples = "mailctl mail purge list\n",
    .args = {AFTER},
    .rows = "purges",
    .columns = {{"purge", "ID", ADMIN_TEXT}, {"time_ms", "TIME", ADMIN_TIME}, {"who", "WHO", ADMIN_TEXT}, {"messages", "MESSAGES", ADMIN_NUMBER},
                {"users", "USERS", ADMIN_NUMBER}, {"events", "EVENTS", ADMIN_NUMBER}, {"criteria", "CRITERIA", ADMIN_TEXT}},
    .route = {"GET", "/mail/purges", "{purges:[{purge, time_ms:int, who, criteria, messages?:int, users?:int, events?:int}], after?}"},
    .access = {.roles = DOMAIN_ADMIN, .flags = RULE_FILTERED, .free = "after"})
