/* mailctl checklist: what is left to do before going live, from `status`, `domain check` and the nodes' certificates. Main loop. */
#include "node/admin/monitor/checklist.h"

#include "base/clock.h"
#include "base/json_string.h"
#include "node/admin/domains/publish.h"
#include "node/admin/steps.h"
#include "node/core/backup/bucket_state.h"
#include "node/core/runtime/fetch.h"
#include "node/core/runtime/frame.h"
#include "node/frontend/tls/certificates.h"
#include "node/operations/drill/record.h"
#include "node/operations/monitor/alerts.h"
#include "node/operations/monitor/probe.h"
#include "node/transfer/backup/records.h"
#include "node/transfer/migration/state.h"
#include "node/transport/domain/access.h"
#include "node/transport/domain/tlsa.h"
#include "replication/condition.h"

enum { VOTERS_MIN = 3, DOMAINS_DEFAULT = 20, DNS_MS = 120000, ASK_MS = 2000, BACKUP_HOURS = 36 };

/* An item's check returns its row, or NULL if its text is not UTF-8. It may wait, which closes the view `v`. */
typedef json_t *item_check(struct admin_call *c, struct store_view *v, const json_t *status);

/* Takes the reference to `detail`. */
static json_t *row_new(const char *state, const char *next, json_t *detail)
{
    return json_pack("{s:s, s:o, s:s}", "state", state, "detail", detail, "next", next);
}
#define DONE(...) row_new("done", "", json_sprintf(__VA_ARGS__))
#define TODO(next, ...) row_new("todo", next, json_sprintf(__VA_ARGS__))
#define UNKNOWN(next, ...) row_new("unknown", next, json_sprintf(__VA_ARGS__))
#define SKIPPED(...) row_new("skipped", "", json_sprintf(__VA_ARGS__))
/* A next step with arguments, valid until the call ends. */
#define STEP(c, ...) json_string_value(admin_own(c, json_sprintf(__VA_ARGS__)))

/* A row for the first problem of the topic, or NULL. next: for a problem without a fix of its own. */
static json_t *problem_row(const json_t *status, enum condition_topic topic, const char *next)
{
    const json_t *one;
    for (size_t i = 0; (one = json_array_get(json_object_get(status, "conditions"), i)); i++)
        if (condition_kinds[condition_code_find(json_slice(json_object_get(one, "code")))].topic == topic)
            return TODO(json_member_is(one, "fix", "") ? next : json_get_text(one, "fix"), "%s: %s",
                        json_get_text(one, "subject"), json_get_text(one, "detail"));
    return NULL;
}

static json_t *nodes_check(struct admin_call *c, struct store_view *, const json_t *status)
{
    const json_t *members = json_object_get(status, "members"), *m, *other = NULL;
    unsigned up = 0;
    for (size_t i = 0; (m = json_array_get(members, i)); i++) {
        if (json_member_is(m, "role", "voter") && !json_member_is(m, "state", "ok"))
            return TODO("mailctl status", "%s is not ready: %s", json_get_text(m, "name"), json_get_text(m, "state"));
        up += json_member_is(m, "role", "voter");
        if (json_member_is(m, "role", "invited") || (!other && !json_member_is(m, "role", "voter")))
            other = m;
    }
    if (up >= VOTERS_MIN)
        return DONE("%u voters are up", up);
    const char *name = json_get_text(other, "name");
    if (json_member_is(other, "role", "invited"))
        return TODO("merlion-setup --join --inherit", "%s is invited and has yet to join: run the next step there",
                    name);
    return TODO(json_array_size(members) < VOTERS_MIN ? "mailctl node add NAME HOST:7450"
                                                      : STEP(c, "mailctl node role %s voter", name),
                "the cluster has %u of the %d voters that it needs to survive a failure", up, VOTERS_MIN);
}

/* ---- certificates ---- */

struct trust {
    const char *ca_file;
    SSL_CTX *context;
    int status;
};

static void trust_load(void *arg)
{
    struct trust *t = arg;
    t->status = fetch_trust(&t->context, t->ca_file);
}

/* Adds to the setting, so that the next step loses none of its names. */
static const char *acme_step(struct admin_call *c, struct store_view *v, const char *host)
{
    struct certificates_wish *w = arena_alloc(admin_arena(c), sizeof *w);
    if (certificates_wish_get(v, w))
        return STEP(c, "mailctl settings set certificates '%s terms=agreed'", host);
    for (unsigned i = 0; i < w->n; i++)
        if (strcasecmp(w->names[i], host) == 0)
            return "mailctl certificate list";
    return STEP(c, "mailctl settings add certificates %s", host);
}

static json_t *chains_check(struct admin_call *c, const json_t *status, const struct question *q, SSL_CTX *trust,
                            const char *host, const char *next)
{
    const json_t *m;
    for (size_t i = 0; (m = json_array_get(json_object_get(status, "members"), i)); i++) {
        const char *name = json_get_text(m, "name");
        if (json_member_is(m, "role", "invited") ||
            json_is_false(json_object_get(json_object_get(m, "duties"), "clients")))
            continue;
        const struct slice chain = admin_chains_read(q, strtoull(json_get_text(m, "id"), NULL, 10)).clients;
        if (chain.n == 0)
            return UNKNOWN("mailctl status", "%s did not report its certificate", name);
        const char *why = tlsa_chain_objection(chain, trust, host);
        if (why && c->host->config->tls_certificate && tlsa_chain_is_for(chain, host)) /* files override ACME */
            return TODO("systemctl reload maild", "%s: replace the certificate file for %s in [tls] of maild.conf: %s",
                        name, host, why);
        if (why)
            return TODO(next, "%s has no trusted certificate for %s: %s", name, host, why);
    }
    return DONE("the certificate for %s is trusted", host);
}

static json_t *certificates_check(struct admin_call *c, struct store_view *v, const json_t *status)
{
    struct mail_access access;
    bool is_set = false;
    if (access_get(c->host->services, v, &access, &is_set) ||
        (!is_set && json_array_size(json_object_get(status, "members")) > 1))
        return TODO("mailctl settings set clients.server NAME", "the host name that clients connect to is not set");
    const char *next = acme_step(c, v, access.host);
    AUTO(question) q = {.kind = QUESTION_CHAINS, .wait_ms = ASK_MS};
    struct trust trust = {.ca_file = c->host->config->queue_ca_file, .status = ERR_CANCELED};
    buf_append_str(&q.ask, access.host);
    if (admin_ask(c, &q) == 0)
        (void)frame_work(c->frame, c->host->services->compute, 1, trust_load, &trust);
    json_t *row = trust.status ? UNKNOWN("maild --check-config", "cannot read the CA certificates")
                               : chains_check(c, status, &q, trust.context, access.host, next);
    SSL_CTX_free(trust.context);
    return row;
}

/* ---- DNS ---- */

struct domain_names {
    json_t *list;
    size_t most;
};

static bool domain_collect(void *arg, const struct store_domain *d)
{
    struct domain_names *names = arg;
    json_array_append_new(names->list, admin_text(d->name));
    return json_array_size(names->list) <= names->most;
}

/* NULL: the domain passes. */
static json_t *domain_row(struct admin_call *c, const char *name)
{
    const char *next = STEP(c, "mailctl domain check %s", name);
    const json_t *finding;
    json_t *check;
    struct err_detail e;
    bool is_signed = false;
    if (admin_invoke(c, &c->principal, "domain check", json_pack("{s:s}", "name", name), &check, &e))
        return UNKNOWN(next, "cannot check %s: %s", name, e.text);
    for (size_t i = 0; (finding = json_array_get(json_object_get(check, "records"), i)); i++)
        is_signed |= json_member_is(finding, "type", "DKIM");
    if (!is_signed)
        return TODO(STEP(c, "mailctl domain sign %s", name), "%s has no DKIM keys", name);
    const long long faults = json_get_int(check, "missing") + json_get_int(check, "wrong");
    if (faults)
        return TODO(next, "%s has %lld missing or wrong record%s", name, faults, faults == 1 ? "" : "s");
    return json_get_int(check, "unknown") ? UNKNOWN(next, "some records of %s could not be checked", name) : NULL;
}

static json_t *dns_check(struct admin_call *c, struct store_view *v, const json_t *)
{
    const json_t *given = json_object_get(c->request.args, "domains");
    struct domain_names names = {admin_own(c, json_array()),
                                 given ? (size_t)json_integer_value(given) : DOMAINS_DEFAULT};
    const int64_t until_ms = clock_steady_ms() + DNS_MS;
    size_t passed = 0;
    store_domain_each(v, SLICE_LITERAL(""), domain_collect, &names);
    const size_t n = json_array_size(names.list);
    if (n == 0)
        return TODO("mailctl domain add DOMAIN", "the cluster has no domain");
    if (names.most == 0)
        return UNKNOWN("mailctl checklist", "the DNS records have not been looked up");
    for (; passed < n && passed < names.most && c->client && clock_steady_ms() < until_ms; passed++) {
        json_t *row = domain_row(c, json_string_value(json_array_get(names.list, passed)));
        if (row)
            return row;
    }
    if (passed == n)
        return DONE("the records of %zu domain%s are published", n, n == 1 ? "" : "s");
    return UNKNOWN(passed == names.most
                       ? STEP(c, "mailctl checklist --domains %zu", 10 * passed)
                       : STEP(c, "mailctl domain check %s", json_string_value(json_array_get(names.list, passed))),
                   "the first %zu domains pass, and the others were not checked", passed);
}

/* ---- filter, alerts and backup ---- */

static json_t *filter_check(struct admin_call *, struct store_view *v, const json_t *status)
{
    const json_t *one;
    if (setting_equals(v, SETTING_FILTER_EXPECTED, "no"))
        return SKIPPED("filter.expected is no");
    for (size_t i = 0; (one = json_array_get(json_object_get(status, "notices"), i)); i++)
        if (json_member_is(one, "code", condition_kinds[CONDITION_NO_SPAM_FILTER].code))
            return TODO("merlion-setup --spam-filter",
                        "%s%s no spam filter: run the next step there, and restart maild",
                        json_string_value(json_array_get(json_object_get(one, "nodes"), 0)),
                        json_array_size(json_object_get(one, "nodes")) > 1 ? " and others have" : " has");
    json_t *row = problem_row(status, TOPIC_FILTER, "mailctl status");
    for (size_t i = 0; !row && (one = json_array_get(json_object_get(status, "members"), i)); i++)
        if (!json_member_is(one, "role", "invited") && json_is_null(json_object_get(one, "uptime_ms")))
            row = UNKNOWN("mailctl status", "%s does not respond", json_get_text(one, "name"));
    return row ? row : DONE("every node that accepts mail has a filter");
}

/* NULL unless the last test of the present heartbeat URL has failed. */
static const char *heartbeat_test_error(struct admin_call *c)
{
    char id[ALERT_CHANNEL_ID_SIZE];
    const struct alert_outbox *o = alerts_outbox(c->host->alerts);
    return o && probe_heartbeat_id(c->host->probe, id, sizeof id) ? alert_outbox_test_error(o, id) : NULL;
}

static json_t *alerts_check(struct admin_call *c, struct store_view *v, const json_t *status)
{
    const json_t *channel, *outside = NULL;
    const bool is_off = setting_equals(v, SETTING_ALERT_TO, "none");
    const json_t *channels = json_object_get(admin_own(c, alerts_report(c->host->alerts)), "channels");
    for (size_t i = 0; (channel = json_array_get(channels, i)); i++) {
        if (json_get_string(channel, "error"))
            return TODO("mailctl alert test", "alerts to %s fail: %s", json_get_text(channel, "name"),
                        json_get_text(channel, "error"));
        if (json_get_string(channel, "test_error"))
            return TODO("mailctl alert test", "the test alert to %s failed: %s", json_get_text(channel, "name"),
                        json_get_text(channel, "test_error"));
        if (!outside && !json_member_is(channel, "kind", "mailbox"))
            outside = channel;
    }
    if (setting_value(v, SETTING_HEARTBEAT_URL).n > 0 && !setting_equals(v, SETTING_PROBE, "yes"))
        return TODO("mailctl settings set probe yes", "the heartbeat URL is not called while the probe is off");
    const char *heartbeat_error = heartbeat_test_error(c);
    if (heartbeat_error)
        return TODO("mailctl alert test", "the test of the heartbeat failed: %s", heartbeat_error);
    if (!outside)
        return is_off
                   ? SKIPPED("alert.to is none")
                   : TODO("mailctl settings set alert.to ADDRESS", "no alert goes to an address outside the cluster");
    json_t *row = problem_row(status, TOPIC_ALERTS, "mailctl alert test");
    return row ? row : DONE("alerts go to %s", json_get_text(outside, "name"));
}

#define LONGER "; for weekly backups, set backup.every_hours to 168"

/* NULL if a directory outside the data directory gets regular backups. Their timer is outside the server, so only runs on two days
 * show it. A longer interval must be declared, and is then watched by the problem backup-stale. */
static json_t *schedule_row(struct admin_call *c, const char *next)
{
    enum { HOUR_MS = 3600000, NEXT_DAY_MS = 12 * HOUR_MS };
    const int64_t overdue_hours = backup_directory_overdue_hours(c->host->services);
    const json_t *all = admin_own(c, backup_record_get(c->host->services, BACKUP_DIRECTORIES)), *d, *outside = NULL;
    for (size_t i = 0; (d = json_array_get(all, i)); i++) {
        const int64_t last_ms = json_get_int(d, "time_ms");
        if (json_get_bool(d, "in_data") ||
            admin_now_ms(c) - last_ms >= (overdue_hours ? overdue_hours : BACKUP_HOURS) * HOUR_MS)
            continue;
        if (overdue_hours ||
            last_ms - json_get_int(d, json_object_get(d, "daily_ms") ? "daily_ms" : "series_ms") >= NEXT_DAY_MS)
            return NULL;
        outside = outside ? outside : d;
    }
    if (outside)
        return TODO("systemctl enable --now merlion-backup.timer",
                    "%s on %s has backups of only one day: schedule them there, and check again tomorrow" LONGER,
                    json_get_text(outside, "folder"), json_get_text(outside, "node"));
    return TODO(next, "no backup is scheduled%s",
                json_get_bool(json_array_get(all, 0), "in_data")
                    ? ", and the last one is inside its node's data directory"
                    : "");
}

static json_t *backup_check(struct admin_call *c, struct store_view *v, const json_t *status)
{
    const json_t *age = json_object_get(status, "backup_age_ms");
    const long long hours = json_integer_value(age) / 3600000;
    const long long interval = (long long)setting_number(v, SETTING_BACKUP_EVERY_HOURS, UINT32_MAX);
    struct slice bucket;
    const bool has_bucket = store_setting_get(v, SLICE_LITERAL(BACKUP_BUCKET), &bucket) == 0 && bucket.n > 0;
    const char *next =
        has_bucket ? "mailctl backup run"
                   : "mailctl backup set --endpoint URL --region REGION --bucket BUCKET --access-key KEY --key-to FILE";
    if (setting_number(v, SETTING_ALERT_NO_BACKUP_S, UINT32_MAX) == 0)
        return SKIPPED("alert.no_backup_s is 0");
    json_t *row = problem_row(status, TOPIC_BACKUP, "mailctl backup status");
    if (row)
        return row;
    if (!json_is_integer(age))
        return TODO(next, "no backup has been made");
    if (hours >= BACKUP_HOURS && hours >= interval * 3 / 2)
        return TODO(next, "the last backup is %lld hours old%s", hours, has_bucket ? "" : LONGER);
    if (!json_is_integer(json_object_get(status, "drill_age_ms")))
        return TODO("mailctl backup drill", "no restore drill has passed");
    next = has_bucket ? "mailctl settings set backup.every_hours 24" : next;
    row = has_bucket && interval ? NULL : schedule_row(c, next);
    return row ? row : DONE("backups have a schedule, the last one is recent, and a restore drill has passed");
}

/* ---- the list ---- */

static const struct {
    const char *name;
    item_check *check;
} items[] = {{"nodes", nodes_check},   {"certificates", certificates_check},
             {"dns", dns_check},       {"filter", filter_check},
             {"alerts", alerts_check}, {"backup", backup_check}};
enum { ITEM_N = sizeof items / sizeof items[0] };

/* The items that the words name, as a set of bits. Bit ITEM_N: a word names none. */
static unsigned items_parse(struct slice words)
{
    unsigned set = 0;
    for (struct slice word; (word = slice_word(&words)).n > 0;) {
        unsigned i = 0;
        while (i < ITEM_N && !slice_eq(word, slice_str(items[i].name)))
            i++;
        set |= 1U << i;
    }
    return set;
}

int checklist_skip_check(struct store_view *, const char *name, struct slice value, struct err_detail *e)
{
    if (items_parse(value) >> ITEM_N)
        return err_set(e, ERR_INVALID, "%s: expected nodes, certificates, dns, filter, alerts or backup", name);
    return 0;
}

/* A drill disturbs users, so it is only suggested, and is no item. */
static void drill_suggest(struct admin_call *c, const json_t *status, json_t *result)
{
    struct store_view *v = admin_view_if_possible(c);
    if (!v || json_array_size(json_object_get(status, "members")) < VOTERS_MIN)
        return;
    const json_t *latest = admin_own(c, drill_record_read(v));
    if (!json_member_is(latest, "state", "passed") && !disruption_is_running(latest))
        admin_note(result,
                   json_sprintf("Suggested: rehearse failover%s with mailctl cluster drill",
                                latest ? " again, as the last drill has not passed," : " before users depend on it,"));
}

struct migration_search {
    struct store_view *view;
    json_t *result;
};

static bool migration_note(void *arg, const struct store_domain *d)
{
    struct migration_search *s = arg;
    json_auto_t *job = migration_job_read(s->view, d->name);
    if (!job)
        return true;
    admin_note(s->result, json_sprintf("Not checked: a migration is unfinished. See mailctl migration status %.*s",
                                       (int)d->name.n, (const char *)d->name.p));
    return false;
}

/* A live cluster can have migrations, so they are no item. */
static void migration_mention(struct admin_call *c, json_t *result)
{
    struct migration_search s = {admin_view_if_possible(c), result};
    if (s.view)
        store_domain_each(s.view, SLICE_LITERAL(""), migration_note, &s);
}

/* UTC works, so the time zone is no item either. */
static void time_zone_suggest(struct admin_call *c, json_t *result)
{
    struct store_view *v = admin_view_if_possible(c);
    struct slice zone = {0};
    const bool is_unset = v && (store_setting_get(v, SLICE_LITERAL("time_zone"), &zone) != 0 || zone.n == 0);
    json_object_set_new(result, "time_zone_unset", json_boolean(is_unset));
    if (is_unset)
        admin_note(
            result,
            json_string("Calendars, rooms and reports use UTC until you run: mailctl settings set time_zone ZONE"));
}

ADMIN_COROUTINE(checklist)
{
    json_t *status, *rows = admin_own(c, json_array()), *result = admin_result(c);
    struct err_detail e;
    int left = 0, rc = admin_invoke(c, &c->principal, "status", json_object(), &status, &e);
    if (rc) {
        admin_fail(c, rc, NULL, "%s", e.text);
        return;
    }
    admin_note(result, json_string(""));
    for (unsigned i = 0; i < ITEM_N; i++) {
        struct store_view *v = admin_view(c);
        if (!v)
            return;
        json_t *row = items_parse(setting_value(v, SETTING_CHECKLIST_SKIP)) & 1U << i
                          ? SKIPPED("listed in checklist.skip")
                          : items[i].check(c, v, status);
        row = row ? row : UNKNOWN("mailctl status", "the result is not valid text");
        json_object_set_new(row, "item", json_string(items[i].name));
        json_array_append_new(rows, row);
        if (json_member_is(row, "next", ""))
            continue;
        if (left++ == 0)
            admin_note(result, json_string("Next steps:"));
        admin_note(result, json_sprintf("  %s: %s", items[i].name, json_get_text(row, "next")));
    }
    admin_note(result,
               json_string(left ? "If an item does not apply to this cluster: mailctl settings add checklist.skip ITEM"
                                : "Nothing is left to do before going live."));
    migration_mention(c, result);
    time_zone_suggest(c, result);
    drill_suggest(c, status, result);
    json_object_update_new(
        result, json_pack("{s:s, s:i, s:O}", "cluster", json_get_text(status, "cluster"), "left", left, "items", rows));
    admin_done(c);
}

/* ---- declarations (node/admin/operation.h) ---- */
// clang-format off

ADMIN_OPERATION(checklist, 50, checklist,
    .name = "checklist",
    .looks = true,
    .summary = "Show what is left to do before going live",
    .about = "Checks the nodes, certificates, DNS records, spam filter, alerts and backup, and prints the next step for "
             "each item that is left. STATE is `done`, `todo`, `unknown` (it could not be checked) or `skipped` (see the "
             "setting `checklist.skip`).\n\n"
             "Domains are checked until one fails, for up to two minutes. The exit status is 1 if an item is `todo` or `unknown`.",
    .manual = "guide/monitoring.md",
    .examples = "mailctl checklist\nmailctl checklist --domains 500\n",
    .args = {{"domains", ADMIN_COUNT, .help = "check at most this many domains (default: 20); 0 makes no DNS lookups"}},
    .rows = "items",
    .columns = {{"item", "ITEM", ADMIN_TEXT}, {"state", "STATE", ADMIN_TEXT}, {"detail", "DETAIL", ADMIN_TEXT}},
    .fails_if = "left",
    .route = {"GET", "/checklist", "{cluster, left:int, items:[{item, state, detail, next}], time_zone_unset:bool}"},
    .access = {.roles = AUDITOR, .free = "domains"})
