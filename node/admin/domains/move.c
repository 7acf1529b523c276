/* `domain move` and its subcommands. They only change and watch the move's record; the leader does the work (node/pairing/move). */
#include "base/json.h"
#include "base/json_string.h"
#include "node/admin/common/mail.h"
#include "node/admin/common/preview.h"
#include "node/admin/steps.h"
#include "node/pairing/move/check.h"
#include "node/pairing/move/record.h"
#include "node/pairing/routes.h"
#include "store/domain_place.h"
#include "store/domains.h"
#include "store/ownership.h"

enum { WATCH_MS = 100, UPDATE_ATTEMPTS = 20, PAUSE_MAX_S = 300, RATE_MIN = 64 << 10, RATE_DEFAULT = 50 << 20 };

#define CONTINUES_HINT "the cluster keeps trying; see mailctl domain move status, or mailctl domain move cancel"

static const char *domain_name(struct admin_call *c)
{
    return arena_str(admin_arena(c), arg_lower(c, "domain"));
}

/* NULL: the call has failed. */
static struct store_view *view_synced(struct admin_call *c)
{
    return admin_sync(c) ? admin_view(c) : NULL;
}

/* The mover reports nothing while writes are paused, so the last phases come from the ownership record. */
static const char *phase_of(struct store_view *v, const json_t *record)
{
    const struct ownership o = store_ownership(v, slice_str(json_get_text(record, "domain")));
    if (json_get_u64(record, "ended_ms") || o.move != json_get_u64(record, "id") || o.state < OWNERSHIP_FROZEN)
        return json_get_text(record, "phase");
    return o.state == OWNERSHIP_FROZEN ? "frozen" : o.state == OWNERSHIP_SWITCHED ? "switched" : "finishing";
}

static json_t *row_make(struct store_view *v, const json_t *record)
{
    static const char *const numbers[] = {"messages", "total_messages", "sent_bytes", "rate"};
    static const char *const times[] = {"started_ms", "ended_ms", "pause_ms"};
    json_t *row = json_pack("{s:s, s:s, s:s, s:b, s:s}", "domain", json_get_text(record, "domain"), "to",
                            json_get_text(record, "to"), "phase", phase_of(v, record), "stuck",
                            json_get_bool(record, "stuck"), "error", json_get_text(record, "error"));
    for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++)
        move_number_set(row, numbers[i], json_get_u64(record, numbers[i]));
    for (size_t i = 0; i < sizeof times / sizeof *times; i++)
        json_object_set(row, times[i],
                        json_get_u64(record, times[i]) ? json_object_get(record, times[i]) : json_null());
    return row;
}

static json_t *last_record(struct store_view *v, const char *domain)
{
    json_t *record = move_record_get(v, MOVE_ACTIVE_ATTRIBUTE, domain);
    return record ? record : move_record_get(v, MOVE_ENDED_ATTRIBUTE, domain);
}

/* ---- check ---- */

struct checking {
    struct admin_call *call;
    const char *domain;
    struct pair_peer peer;
    json_t *result;
    struct err_detail why;
    int status;
};

static void check_job(struct frame *job, void *arg)
{
    struct checking *k = arg;
    k->status = move_check(job, k->call->host->config, k->peer.cluster, slice_str(k->domain), k->result, &k->why);
    admin_wake(k->call);
}

static bool peer_find(struct admin_call *c, struct checking *k)
{
    struct store_view *v = view_synced(c);
    *k = (struct checking){.call = c, .domain = domain_name(c), .result = admin_own(c, json_object())};
    if (!v || pair_peer_find(v, arg(c, "to"), &k->peer) == 0)
        return v != NULL;
    return admin_refuse(c, ERR_NOTFOUND, "see: mailctl pair list", "%s is not a paired cluster", arg(c, "to"));
}

static bool check_run(struct admin_call *c, struct checking *k)
{
    struct store_view *v = admin_view(c);
    const struct slice name = slice_str(k->domain), primary = store_domain_primary(v, name);
    if (store_domain_is_elsewhere(v, name) || store_domain_place(v, name) != DOMAIN_HERE) {
        k->status = err_set(&k->why, ERR_NOTFOUND, "%s is not a domain of this cluster", k->domain);
    } else if (!slice_eq(name, primary)) {
        k->status = err_set(&k->why, ERR_INVALID, "%s is an alias domain, and moves with %.*s", k->domain,
                            (int)primary.n, (const char *)primary.p);
    } else {
        pair_job_start(c->host->services, check_job, k);
        admin_wait(c);
    }
    if (k->status)
        admin_fail(c, k->status, NULL, "%s", k->why.text);
    return k->status == 0;
}

ADMIN_COROUTINE(check)
{
    struct checking k;
    if (!peer_find(c, &k) || !check_run(c, &k))
        return;
    const bool can_move = move_findings_judge(json_object_get(k.result, "findings"),
                                              admin_arg_bool(&c->request, "accept_losses"), NULL) == 0;
    json_object_update_new(k.result,
                           json_pack("{s:s, s:s, s:b}", "domain", k.domain, "to", k.peer.name, "can_move", can_move));
    admin_ok(c, json_incref(k.result));
}

static void move_count(struct preview *p)
{
    static const struct effect reconnect = {"sessions-closed", "Clients must reconnect at the switch", "user", "users"};
    static const struct effect cut = {"ties-cut", "Ties to other domains end; mailctl domain move check explains them",
                                      "tie", "ties"};
    char name[ADMIN_ADDRESS_MAX];
    const struct slice domain = admin_lower(admin_arg_string(p->request, "domain"), name);
    if (admin_arg_bool(p->request, "no_switch") || store_domain_place(p->view, domain) != DOMAIN_HERE)
        return;
    json_auto_t *ties = json_array();
    preview_add_users(p, owner_domain(domain), &reconnect);
    preflight_ties(p->view, domain, ties);
    for (size_t i = 0; i < json_array_size(ties); i++)
        if (strcmp(json_get_text(json_array_get(ties, i), "severity"), FINDING_LOSS) == 0)
            preview_add(p, &cut, slice_str(json_get_text(json_array_get(ties, i), "subject")), 0, 0);
}
ADMIN_PREVIEW(domain_move, move_count)

/* ---- move and cancel ---- */

/* Merges `order` into the record of the move with its id. A move that has ended meanwhile is left to `watch`. */
static bool order_commit(struct admin_call *c, json_t *order, bool is_new)
{
    struct admin_outcome outcome;
    int rc = ERR_CONFLICT;
    for (unsigned attempt = 0; rc == ERR_CONFLICT && attempt < (is_new ? 1 : UPDATE_ATTEMPTS); attempt++) {
        Merlion__Command command = MERLION__COMMAND__INIT;
        struct store_view *v = view_synced(c);
        if (!v)
            return false;
        json_t *before = is_new ? NULL : admin_own(c, move_record_get(v, MOVE_ACTIVE_ATTRIBUTE, domain_name(c)));
        if (!is_new && json_get_u64(before, "id") != json_get_u64(order, "id"))
            return true;
        json_t *after = admin_own(c, is_new ? json_object() : json_copy(before));
        json_object_update(after, order);
        json_object_del(after, "stuck");
        move_number_set(after, "serial", json_get_u64(before, "serial") + 1);
        move_record_command(admin_arena(c), &command, before, after);
        rc = admin_try(c, &command, &outcome);
    }
    if (rc)
        admin_fail(c, rc, "run the command again", "%s", outcome.why.text);
    return rc == 0;
}

/* True: it has ended the call. goal: a phase, or NULL for any. */
static bool outcome_report(struct admin_call *c, json_t *row, const char *goal)
{
    const bool has_switched = json_member_is(row, "phase", "switched") || json_member_is(row, "phase", "finishing") ||
                              json_member_is(row, "phase", "done");
    if (!goal || json_member_is(row, "phase", goal))
        admin_ok(c, json_incref(row));
    else if (has_switched && strcmp(goal, "done") != 0)
        admin_fail(c, ERR_CONFLICT, "move it back from there", "too late: the domain has switched to %s",
                   json_get_text(row, "to"));
    else if (json_member_is(row, "phase", "canceled"))
        admin_fail(c, ERR_CONFLICT, NULL, "the move was canceled");
    else if (json_member_is(row, "phase", "failed"))
        admin_fail(c, ERR_CONFLICT, NULL, "the move has failed: %s", json_get_text(row, "error"));
    else if (json_get_bool(row, "stuck"))
        admin_fail(c, ERR_CONFLICT, CONTINUES_HINT, "the move is stuck: %s", json_get_text(row, "error"));
    else if (!admin_progress(c, json_pack("{s:O, s:O, s:O, s:O}", "what", json_object_get(row, "phase"), "bodies",
                                          json_object_get(row, "messages"), "total",
                                          json_object_get(row, "total_messages"), "bytes",
                                          json_object_get(row, "sent_bytes"))))
        return outcome_report(c, row, NULL);
    else
        return false;
    return true;
}

static void watch(struct admin_call *c, uint64_t id, const char *goal)
{
    const char *domain = domain_name(c);
    for (struct store_view *v = admin_view(c); v; v = admin_view(c)) {
        json_t *record = last_record(v, domain);
        json_t *row = json_get_u64(record, "id") == id ? row_make(v, record) : NULL;
        const bool has_ended = !row || outcome_report(c, row, goal);
        if (!row)
            admin_fail(c, ERR_CONFLICT, NULL, "another move of %s has begun", domain);
        json_decref(record);
        json_decref(row);
        if (has_ended)
            return;
        if (admin_sleep(c, WATCH_MS) || replication_contact_epoch(c->host->services->replication) == 0) {
            admin_fail(c, ERR_UNAVAILABLE, CONTINUES_HINT, "this node can no longer follow the move");
            return;
        }
    }
}

/* NULL: the call has failed. */
static json_t *order_new(struct admin_call *c, struct checking *k)
{
    uint64_t id;
    if (json_array_size(admin_own(c, move_records(admin_view(c)))) >= MOVES_MAX) {
        admin_fail(c, ERR_BUSY, "wait for one to end", "%d domains are already moving", MOVES_MAX);
        return NULL;
    }
    if (!check_run(c, k))
        return NULL;
    if (move_findings_judge(json_object_get(k->result, "findings"), admin_arg_bool(&c->request, "accept_losses"),
                            &k->why)) {
        admin_fail(c, ERR_CONFLICT, "for all findings, run mailctl domain move check", "%s", k->why.text);
        return NULL;
    }
    json_t *order = json_pack("{s:s, s:s, s:o, s:s, s:i}", "domain", k->domain, "to", k->peer.name, "by",
                              admin_text(slice_str(c->principal.name)), "phase", "copying", "rate", RATE_DEFAULT);
    random_bytes(&id, sizeof id);
    move_number_set(order, "id", id | 1);
    move_number_set(order, "cluster", k->peer.cluster);
    move_number_set(order, "total_messages", json_get_u64(k->result, "messages"));
    move_number_set(order, "started_ms", (uint64_t)admin_now_ms(c));
    return admin_own(c, order);
}

static json_t *order_for(struct admin_call *c, const json_t *record)
{
    return admin_own(c, json_pack("{s:O}", "id", json_object_get(record, "id")));
}

ADMIN_COROUTINE(move)
{
    struct checking k;
    const uint64_t rate = admin_arg_size(&c->request, "rate");
    const bool no_switch = admin_arg_bool(&c->request, "no_switch");
    if (rate && rate < RATE_MIN) {
        admin_fail(c, ERR_INVALID, NULL, "--rate must be at least 64K, or 0 for no limit");
        return;
    }
    if (admin_arg_size(&c->request, "max_pause") > PAUSE_MAX_S) {
        admin_fail(c, ERR_INVALID, NULL, "--max-pause must be at most %d seconds", PAUSE_MAX_S);
        return;
    }
    if (!peer_find(c, &k))
        return;
    const json_t *last = admin_own(c, last_record(admin_view(c), k.domain));
    const struct ownership o = store_ownership(admin_view(c), slice_str(k.domain));
    const bool is_active = last && !json_get_u64(last, "ended_ms"),
               is_same = json_get_u64(last, "cluster") == k.peer.cluster;
    const bool is_done = is_same && json_member_is(last, "phase", "done") && ownership_is_elsewhere(&o) &&
                         o.move == json_get_u64(last, "id") &&
                         pair_route_find(admin_view(c), slice_str(k.domain)).cluster == k.peer.cluster;
    if (is_active && (!is_same || (json_get_bool(last, "canceled") && !ownership_is_elsewhere(&o)))) {
        admin_fail(c, ERR_CONFLICT, "see mailctl domain move status", "the move of %s to %s has not ended yet",
                   k.domain, json_get_text(last, "to"));
        return;
    }
    json_t *order = is_active || is_done ? order_for(c, last) : order_new(c, &k);
    if (!order)
        return;
    json_object_set_new(order, "no_switch", json_boolean(no_switch));
    if (admin_arg_bool(&c->request, "accept_losses"))
        json_object_set_new(order, "accept_losses", json_true());
    if (admin_arg_given(&c->request, "rate"))
        move_number_set(order, "rate", rate);
    if (admin_arg_given(&c->request, "max_pause"))
        move_number_set(order, "max_pause", admin_arg_size(&c->request, "max_pause"));
    const char *goal = no_switch ? "ready" : "done";
    if (order_commit(c, order, !is_active && !is_done))
        watch(c, json_get_u64(order, "id"), admin_arg_bool(&c->request, "background") ? NULL : goal);
}

/* NULL: the call has failed. */
static json_t *record_find(struct admin_call *c)
{
    struct store_view *v = view_synced(c);
    json_t *record = v ? admin_own(c, last_record(v, domain_name(c))) : NULL;
    if (v && !record)
        admin_fail(c, ERR_NOTFOUND, "only the source of a move knows about it", "there is no move of %s",
                   arg(c, "domain"));
    return record;
}

ADMIN_COROUTINE(cancel)
{
    const json_t *record = record_find(c);
    if (!record)
        return;
    json_t *order = order_for(c, record);
    json_object_set_new(order, "canceled", json_true());
    if (order_commit(c, order, false))
        watch(c, json_get_u64(order, "id"), "canceled");
}

ADMIN_COROUTINE(status)
{
    const bool is_of_one = admin_arg_given(&c->request, "domain");
    json_t *one = is_of_one ? record_find(c) : NULL;
    if (is_of_one ? !one : !view_synced(c))
        return;
    struct store_view *v = admin_view(c);
    json_t *records = admin_own(c, one ? json_pack("[O]", one) : move_records(v));
    json_t *rows = json_array();
    int failing = 0;
    for (size_t i = 0; i < json_array_size(records); i++) {
        json_t *row = row_make(v, json_array_get(records, i));
        failing += json_get_bool(row, "stuck") || json_member_is(row, "phase", "failed");
        json_array_append_new(rows, row);
    }
    admin_ok(c, json_pack("{s:o, s:i}", "moves", rows, "failing", failing));
}

/* ---- declarations (node/admin/operation.h) ---- */
// clang-format off

#define MOVE_DOMAIN {"domain", ADMIN_STRING, REQUIRED, .idn = true, .help = "the domain"}
#define MOVE_TARGET \
    {"to", ADMIN_STRING, .required = true, .help = "the paired cluster"}, \
    {"accept_losses", ADMIN_BOOL, .help = "accept the findings of severity `loss`, such as shares with other domains"}
#define MOVE_RESULT \
    "{domain, to, phase, stuck:bool, error, messages:int, total_messages:int, sent_bytes:int, rate:int, started_ms:int, " \
    "ended_ms:int|null, pause_ms:int|null}"
#define MOVE_COLUMNS \
    {{"domain", "DOMAIN", ADMIN_TEXT}, {"to", "TO", ADMIN_TEXT}, {"phase", "PHASE", ADMIN_TEXT}, \
     {"messages", "COPIED", ADMIN_NUMBER}, {"total_messages", "MESSAGES", ADMIN_NUMBER}, {"sent_bytes", "SENT", ADMIN_BYTES}, \
     {"started_ms", "STARTED", ADMIN_TIME}, {"pause_ms", "PAUSE (MS)", ADMIN_NUMBER}, {"error", "ERROR", ADMIN_TEXT}}

ADMIN_OPERATION(domain_move, 351, move,
    .name = "domain move",
    .summary = "Move a domain to a paired cluster while its users work",
    .about = "Run it on the cluster that has the domain. It checks, copies, pauses writes briefly, compares and switches. "
             "The move continues if the command is interrupted or a node fails. Repeat the command to wait again, to retry "
             "at once, or to change an option.",
    .manual = "guide/paired-clusters.md",
    .examples = "mailctl domain move example.org --to east\n"
                "mailctl domain move example.org --to east --rate 10M --no-switch\n",
    .args = {MOVE_DOMAIN, MOVE_TARGET,
             {"rate", ADMIN_SIZE, .help = "bytes per second on the link; 0 means no limit (default 50M)"},
             {"max_pause", ADMIN_COUNT, .unit_s = 1, .help = "seconds after which writes resume and the switch is retried (default 4, and 10 after three attempts)"},
             {"no_switch", ADMIN_BOOL, .help = "keep the copy up to date until the command is repeated without this option"},
             {"background", ADMIN_BOOL, .help = "do not wait; `mailctl domain move status` shows the result"}},
    .columns = MOVE_COLUMNS,
    .destroys = NOTHING,
    .preview = PREVIEW(domain_move),
    .audit = AUDIT_FIRST,
    .route = {"POST", "/domains/{domain}/move", MOVE_RESULT},
    .access = {ADMINISTRATORS_ONLY, .flags = RULE_SENSITIVE, BY_DOMAIN})

ADMIN_OPERATION(domain_move_check, 352, check,
    .name = "domain move check",
    .looks = true,
    .summary = "Show whether a domain can move, and what would change",
    .about = "Checks the target's space, limits and names, and lists the domain's ties to other domains. The exit status is "
             "0 only if the move could start.",
    .manual = "guide/paired-clusters.md",
    .examples = "mailctl domain move check example.org --to east\n",
    .args = {MOVE_DOMAIN, MOVE_TARGET},
    .head = {{"users", "Users", ADMIN_NUMBER}, {"messages", "Messages", ADMIN_NUMBER}, {"bytes", "Size", ADMIN_BYTES},
             {"can_move", "Can move", ADMIN_TEXT}},
    .rows = "findings",
    .columns = {{"severity", "SEVERITY", ADMIN_TEXT}, {"kind", "KIND", ADMIN_TEXT}, {"subject", "SUBJECT", ADMIN_TEXT},
                {"other", "OTHER", ADMIN_TEXT}, {"effect", "EFFECT", ADMIN_TEXT}},
    .fails_unless = "can_move",
    .route = {"GET", "/domains/{domain}/move/check",
              "{domain, to, can_move:bool, users:int, messages:int, bytes:int, findings:[{kind, subject, other, effect, severity}]}"})

ADMIN_OPERATION(domain_move_status, 353, status,
    .name = "domain move status",
    .looks = true,
    .summary = "Show the moves under way, or a domain's last move",
    .about = "The exit status is 1 if a move is stuck or has failed.",
    .manual = "guide/paired-clusters.md",
    .examples = "mailctl domain move status\n",
    .args = {{"domain", ADMIN_STRING, .positional = true, .idn = true, .help = "the domain"}},
    .rows = "moves",
    .columns = MOVE_COLUMNS,
    .fails_if = "failing",
    .route = {"GET", "/moves", "{moves:[" MOVE_RESULT "], failing:int}"})

ADMIN_OPERATION(domain_move_cancel, 354, cancel,
    .name = "domain move cancel",
    .summary = "Cancel a move that has not switched yet",
    .about = "The domain stays here, and the target deletes its copy.",
    .manual = "guide/paired-clusters.md",
    .examples = "mailctl domain move cancel example.org\n",
    .args = {MOVE_DOMAIN},
    .destroys = NOTHING,
    .done = "Canceled the move of %s.\n",
    .audit = AUDIT_FIRST,
    .route = {"POST", "/domains/{domain}/move/cancel", MOVE_RESULT},
    .access = {ADMINISTRATORS_ONLY, BY_DOMAIN})
