/* The queue, for operators: what waits, why, and what to do with it. */
#include "node/admin/queue/queue.h"
#include "node/admin/common/commands.h"
#include "node/admin/common/mail.h"
#include "node/identity/access/access.h"
#include "node/core/runtime/proposal.h"
#include "protocol/admin/result.h"

enum { LIST_DEFAULT = 100, LIST_MAX = 2000, DESTINATIONS_SHOWN = 50 };

static const char *const outcome_names[] = {[MERLION__QUEUE_REPLY__KIND__DELIVERED] = "delivered",
                                            [MERLION__QUEUE_REPLY__KIND__DEFERRED] = "deferred",
                                            [MERLION__QUEUE_REPLY__KIND__FAILED] = "failed"};

/* ---- queue list ---- */

static void list_done(struct queue_scan *s)
{
    struct admin_call *c = s->call;
    if (s->status)
        admin_fail(c, s->status, NULL, "cannot read the metadata store: %s", err_text(s->status));
    else
        admin_ok(c, json_pack("{s:O, s:o, s:o}", "queue", s->rows, "shown", number(json_array_size(s->rows)), "matched",
                              number(s->matched)));
    queue_scan_free(s);
}

static void queue_list(struct admin_call *c)
{
    uint64_t limit = admin_arg_given(&c->request, "limit") ? admin_arg_size(&c->request, "limit") : LIST_DEFAULT;
    if (limit > LIST_MAX) {
        admin_fail(c, ERR_TOOBIG, NULL, "at most %d rows can be listed: filter by sender, recipient, domain or age",
                   LIST_MAX);
        return;
    }
    struct queue_scan *s = queue_scan_new(c, list_done);
    if (!s)
        return;
    s->rows = json_array();
    s->limit = limit;
    queue_scan_start(s);
}

/* ---- queue show ---- */

struct history {
    struct store_view *v;
    json_t *rows;
    const struct store_queue_leg *leg;
    const struct store_queue_attempt *attempt;
    bool only_queued; /* a recipient that has left the queue may have belonged to another domain */
    json_t *queued;   /* the leg's recipients, as a set */
};

static json_t *joined(const struct history *h, struct slice names)
{
    json_t *list = json_array();
    while (names.n) {
        size_t n = slice_find(names, 0);
        if (!h->only_queued || json_object_getn(h->queued, (const char *)names.p, n))
            json_array_append_new(list, admin_text(slice_first(names, n)));
        names = slice_from(names, n + 1);
    }
    return list;
}

static bool history_reply(void *arg_, const struct store_queue_reply *r)
{
    struct history *h = arg_;
    const struct store_queue_attempt *a = h->attempt;
    json_t *recipients = joined(h, r->recipients);
    if (h->only_queued && json_array_size(recipients) == 0) {
        json_decref(recipients);
        return true;
    }
    json_array_append_new(
        h->rows,
        json_pack("{s:o, s:o, s:o, s:o, s:o, s:o, s:o, s:s, s:o}", "time_ms", json_integer(a->at_ms), "attempt",
                  number(a->attempt), "recipients", recipients, "node", queue_json_holder(h->v, a->node), "host",
                  admin_text(a->host), "address", admin_text(a->address), "tls", admin_text(a->tls), "outcome",
                  r->kind < sizeof outcome_names / sizeof *outcome_names ? outcome_names[r->kind] : "?", "reply",
                  admin_text(r->text)));
    return true;
}

static bool history_attempt(void *arg_, const struct store_queue_attempt *a)
{
    struct history *h = arg_;
    h->attempt = a;
    store_queue_reply_each(h->v, h->leg->item, h->leg->leg, a->attempt, history_reply, h);
    return true;
}

struct show {
    struct history history;
    const struct principal *principal;
    json_t *legs;
};

static bool show_leg(void *arg_, const struct store_queue_leg *l)
{
    struct show *s = arg_;
    struct queue_recipients to = {.list = json_array()};
    s->history.leg = l;
    queue_recipients_read(s->history.v, s->principal, l, &to);
    s->history.queued = json_object();
    for (size_t i = 0; i < json_array_size(to.list); i++)
        json_object_set_new(s->history.queued, json_string_value(json_array_get(to.list, i)), json_true());
    if (!to.has_hidden)
        store_queue_attempt_each(s->history.v, l->item, l->leg, history_attempt, &s->history);
    json_decref(s->history.queued);
    json_array_append_new(s->legs,
                          json_pack("{s:o, s:o, s:s, s:o, s:o, s:o, s:o}", "leg", number(l->leg), "destination",
                                    admin_text(to.destination), "state", queue_state_names[l->state], "attempts",
                                    number(l->attempts), "next_ms",
                                    l->state == QUEUE_WAITING ? json_integer(l->due_ms) : json_null(), "node",
                                    l->state == QUEUE_LEASED ? queue_json_holder(s->history.v, l->holder) : json_null(),
                                    "recipients", to.list));
    return true;
}

static json_t *item_json(const struct store_queue_item *i, struct show *s)
{
    char hash[2 * BODY_HASH_SIZE + 1];
    hex_encode(slice_make(i->hash.b, sizeof i->hash.b), hash);
    return json_pack("{s:o, s:o, s:o, s:o, s:o, s:o, s:s, s:b, s:b, s:o, s:o}", "id", number(i->id), "session",
                     admin_text(i->session), "sender", admin_text(i->sender), "size", number(i->size - i->skip),
                     "received_ms", json_integer(i->received_ms), "expires_ms",
                     i->expires_ms == INT64_MAX ? json_null() : json_integer(i->expires_ms), "body", hash, "held",
                     i->held, "canceled", i->canceled, "legs", s->legs, "attempts", s->history.rows);
}

static void queue_show(struct admin_call *c)
{
    struct store_queue_item item;
    uint64_t id;
    int r = slice_u64(slice_str(arg(c, "id")), UINT64_MAX, &id);
    if (r) {
        admin_fail(c, ERR_INVALID, "see: mailctl queue list", "invalid queue ID");
        return;
    }
    struct store_view *v = admin_view(c);
    if (!v)
        return;
    r = store_queue_item(v, id, &item);
    if (r == 0 && !queue_item_in_reach(v, &c->principal, &item))
        r = ERR_NOTFOUND;
    if (r) {
        admin_fail(c, r, "see: mailctl queue list; for messages that have left the queue, see mailctl trace",
                   r == ERR_NOTFOUND ? "message %llu is not in the queue"
                                     : "cannot read the metadata store to look up message %llu",
                   (unsigned long long)id);
        return;
    }
    struct show s = {
        {.v = v, .rows = json_array(), .only_queued = access_is_confined(&c->principal)}, &c->principal, json_array()};
    store_queue_leg_each(v, id, show_leg, &s);
    json_t *data = item_json(&item, &s);
    admin_ok(c, data);
}

/* ---- hold, release, retry, cancel ---- */

struct control {
    struct proposal proposal;
    struct queue_scan *scan;
    Merlion__QueueControl__Action action;
    uint64_t changed;
    size_t at; /* of the ids found */
};

static void control_next(struct control *k);

static const char *spared_text(const struct queue_scan *s)
{
    return s->shows_hold ? "copies that wait for a user on legal hold cannot be canceled"
                         : "copies that wait for this user cannot be canceled";
}

static json_t *control_answer(const struct control *k)
{
    const struct queue_scan *s = k->scan;
    json_t *data = json_pack("{s:o}", "messages", number(k->changed));
    if (s->spared) {
        json_object_set_new(data, "skipped", number(s->spared));
        admin_incomplete(data, json_sprintf("Skipped %llu: %s.", (unsigned long long)s->spared, spared_text(s)));
    }
    return data;
}

static void control_end(struct control *k, int status, const char *why)
{
    struct admin_call *c = k->scan->call;
    if (!c->request.preview)
        log_event(LOG_INFO, "admin", LOG_S("verb", c->request.verb->name), LOG_U("messages", k->changed));
    if (status)
        admin_fail(c, status,
                   status == ERR_NOTFOUND || status == ERR_DENIED ? "see: mailctl queue list" : "see: mailctl status",
                   k->changed ? "%s (%llu messages were changed before the error)" : "%s", why,
                   (unsigned long long)k->changed);
    else
        admin_ok(c, control_answer(k));
    queue_scan_free(k->scan);
    mem_free(k);
}

static void control_proposed(struct proposal *p, int status, const Merlion__Result *r)
{
    struct control *k = container_of(p, struct control, proposal);
    if (r)
        k->changed += r->id;
    if (status)
        control_end(k, status, err_text(status));
    else
        control_next(k);
}

/* The next ones, as many as one command may name; returns how many. */
static size_t control_take(struct control *k, uint64_t ids[QUEUE_CONTROL_MAX])
{
    struct slice all = buf_slice(&k->scan->found);
    struct queue_found f;
    size_t n = 0, legs = 0;
    for (; n < QUEUE_CONTROL_MAX && k->at * sizeof f < all.n; n++, k->at++) {
        memcpy(&f, all.p + k->at * sizeof f, sizeof f);
        legs += f.legs;
        if (n > 0 && legs > QUEUE_CONTROL_LEGS_MAX)
            break;
        ids[n] = f.id;
    }
    return n;
}

static void control_next(struct control *k)
{
    struct admin_call *c = k->scan->call;
    uint64_t ids[QUEUE_CONTROL_MAX];
    size_t n = control_take(k, ids);
    if (n == 0 || c->request.preview) {
        control_end(k, 0, NULL);
        return;
    }
    COMMAND(QueueControl, queue_control, QUEUE_CONTROL);
    op.action = k->action;
    op.n_items = n;
    op.items = ids;
    proposal_send(&k->proposal, c->host->services->replication, &c->host->loop->queue, &command, 0, control_proposed);
}

static Merlion__QueueControl__Action action_of(const char *verb)
{
    static const struct {
        const char *verb;
        Merlion__QueueControl__Action action;
    } table[] = {{"queue hold", MERLION__QUEUE_CONTROL__ACTION__HOLD},
                 {"queue release", MERLION__QUEUE_CONTROL__ACTION__RELEASE},
                 {"queue cancel", MERLION__QUEUE_CONTROL__ACTION__CANCEL}};
    for (size_t i = 0; i < sizeof table / sizeof *table; i++)
        if (strcmp(table[i].verb, verb) == 0)
            return table[i].action;
    return MERLION__QUEUE_CONTROL__ACTION__RETRY; /* queue retry, queue flush */
}

static void control_found(struct queue_scan *s)
{
    struct control *k = mem_zalloc(sizeof *k);
    k->scan = s;
    k->action = action_of(s->call->request.verb->name);
    if (s->status)
        control_end(k, s->status, "cannot read the metadata store");
    else if (s->filter.id_n && buf_len(&s->found) == 0 && s->spared)
        control_end(k, ERR_DENIED, spared_text(s));
    else if (s->filter.id_n && buf_len(&s->found) == 0)
        control_end(k, ERR_NOTFOUND, "none of these messages is in the queue");
    else
        control_next(k);
}

static void control_start(struct admin_call *c)
{
    struct queue_scan *s = queue_scan_new(c, control_found);
    if (!s)
        return;
    /* Releasing mail that was held for another reason must not forward junk along with it, nor what an earlier owner of the
     * sender's address has left on hold. */
    s->filter.without_barred =
        action_of(c->request.verb->name) == MERLION__QUEUE_CONTROL__ACTION__RELEASE && s->filter.id_n == 0;
    s->filter.without_quarantined = s->filter.without_barred && !s->filter.only_quarantined;
    s->spares_held = action_of(c->request.verb->name) == MERLION__QUEUE_CONTROL__ACTION__CANCEL;
    queue_scan_start(s);
}

/* Nothing named would be everything: that is said out loud. */
static void queue_control(struct admin_call *c)
{
    static const char *const names[] = {"ids", "sender", "recipient", "domain", "older_than", "quarantined", "all"};
    for (size_t i = 0; i < sizeof names / sizeof *names; i++)
        if (admin_arg_given(&c->request, names[i]) && !json_is_false(json_object_get(c->request.args, names[i]))) {
            admin_synced(c, control_start);
            return;
        }
    admin_fail(c, ERR_INVALID, "see: mailctl queue list",
               "no messages selected: specify queue IDs, --sender, --recipient, --domain, --older-than, --quarantined, "
               "or --all");
}

/* ---- queue stats ---- */

struct stats {
    json_t *rows;
    struct store_queue_destination top[DESTINATIONS_SHOWN]; /* most first */
    unsigned n;
    uint64_t destinations;
};

static uint64_t weight(const struct store_queue_destination *d)
{
    return d->waiting + d->leased + d->held;
}

static bool destination_see(void *arg_, const struct store_queue_destination *d)
{
    struct stats *s = arg_;
    unsigned at = s->n < DESTINATIONS_SHOWN ? s->n++ : DESTINATIONS_SHOWN;
    s->destinations++;
    if (at == DESTINATIONS_SHOWN && weight(&s->top[--at]) >= weight(d))
        return true;
    for (; at > 0 && weight(&s->top[at - 1]) < weight(d); at--)
        s->top[at] = s->top[at - 1];
    s->top[at] = *d;
    return true;
}

static void queue_stats(struct admin_call *c)
{
    struct store_queue_totals t;
    struct store_view *v = admin_view(c);
    if (!v)
        return;
    struct stats s = {.rows = json_array()};
    store_queue_totals(v, &t);
    store_queue_destination_each(v, destination_see, &s);
    for (unsigned i = 0; i < s.n; i++) {
        const struct store_queue_destination *d = &s.top[i];
        json_array_append_new(
            s.rows, json_pack("{s:o, s:o, s:o, s:o, s:o}", "destination", admin_text(d->name), "waiting",
                              number(d->waiting), "delivering", number(d->leased), "held", number(d->held), "next_ms",
                              d->first_due_ms == INT64_MAX ? json_null() : json_integer(d->first_due_ms)));
    }
    int64_t age = t.oldest_ms ? replication_trusted_ms(c->host->services->replication) - t.oldest_ms : 0;
    admin_ok(c, json_pack("{s:o, s:o, s:o, s:o, s:o, s:o, s:o, s:o, s:o}", "messages", number(t.items), "recipients",
                          number(t.recipients), "bytes", number(t.bytes), "waiting", number(t.waiting), "delivering",
                          number(t.leased), "held", number(t.held), "oldest_ms", json_integer(age > 0 ? age : 0),
                          "destination_count", number(s.destinations), "destinations", s.rows));
}

/* ---- declarations (node/admin/operation.h) ---- */
// clang-format off

#define QUEUE_FILTERS \
    {"sender", ADMIN_STRING, .idn = true, .help = "only mail from this sender, or from this user with any sender address; `<>` selects bounces"}, \
    {"recipient", ADMIN_STRING, .help = "only mail to this recipient"}, \
    {"domain", ADMIN_STRING, .idn = true, .help = "only mail to this destination domain"}, \
    {"older_than", ADMIN_STRING, .duration = true, .help = "only mail queued for longer than this: 90s, 10m, 4h, 2d"}, \
    {"quarantined", ADMIN_BOOL, .help = "only the junk and looping mail that aliases did not forward"}
#define QUEUE_CHOICE \
    {{"ids", ADMIN_LIST, .positional = true, .help = "queue IDs from mailctl queue list"}, \
     QUEUE_FILTERS, {"all", ADMIN_BOOL, .help = "select all queued messages"}}
#define QUEUE_CHANGED {{"messages", "MESSAGES", ADMIN_NUMBER}}
#define LEG_FIELDS "leg:int, destination, state, attempts:int, next_ms:int|null, node:string|null, recipients:[string]"
#define QUEUE_CHOICE_NAMES "ids sender recipient domain older_than quarantined"

/* In the queue, "domain" is a destination, so it does not confine a principal. */
ADMIN_OPERATION(queue_list, 1170, queue_list,
    .name = "queue list",
    .barrier = BARRIER_REQUIRED,
    .looks = true,
    .summary = "List the outbound mail queue",
    .about = "Shows one line per message and destination, oldest first. STATE is `waiting` (until NEXT), `delivering` "
             "(on one of the nodes) or `held`. A message that was canceled during a delivery attempt is listed until "
             "that attempt finishes.",
    .manual = "guide/outbound-queue.md",
    .examples = "mailctl queue list\nmailctl queue list --domain example.com --older-than 4h\n"
                "mailctl queue list --sender ann@example.org --limit 2000 --json\n",
    .args = {QUEUE_FILTERS,
             {"state", ADMIN_STRING, .choices = "waiting delivering held", .help = "only mail in this state"},
             {"limit", ADMIN_SIZE, .help = "maximum number of rows (default 100, at most 2000)"},
             {"ids", ADMIN_LIST, .help = "only these queue IDs"}},
    .rows = "queue",
    .columns = {{"id", "ID", ADMIN_NUMBER},
                {"received_ms", "RECEIVED", ADMIN_TIME},
                {"size", "SIZE", ADMIN_BYTES},
                {"sender", "SENDER", ADMIN_TEXT},
                {"recipients", "RECIPIENTS", ADMIN_JOINED},
                {"state", "STATE", ADMIN_TEXT},
                {"attempts", "TRIES", ADMIN_NUMBER},
                {"next_ms", "NEXT", ADMIN_TIME},
                {"reply", "LAST REPLY", ADMIN_TEXT}},
    .route = {"GET", "/queue",
              "{queue:[{id:int, " LEG_FIELDS ", received_ms:int, size:int, sender, reply, quarantined:bool}], shown:int, matched:int}"},
    .access = {.roles = STAFF, .flags = RULE_FILTERED, .free = QUEUE_CHOICE_NAMES " state limit"})

ADMIN_OPERATION(queue_show, 1180, queue_show,
    .name = "queue show",
    .barrier = BARRIER_REQUIRED,
    .looks = true,
    .summary = "Show a queued message and its delivery attempts",
    .about = "Shows why the message is still queued. Each attempt has its time, the sending node, the remote host and "
             "address, the TLS that was used, and the remote server's reply.",
    .manual = "guide/outbound-queue.md",
    .examples = "mailctl queue show 1042\n",
    .args = {{"id", ADMIN_STRING, REQUIRED, .help = "a queue ID from mailctl queue list"}},
    .head = {{"id", "ID", ADMIN_NUMBER},
             {"session", "SESSION", ADMIN_TEXT},
             {"sender", "SENDER", ADMIN_TEXT},
             {"size", "SIZE", ADMIN_BYTES},
             {"received_ms", "RECEIVED", ADMIN_TIME},
             {"expires_ms", "EXPIRES", ADMIN_TIME},
             {"held", "HELD", ADMIN_TEXT},
             {"canceled", "CANCELED", ADMIN_TEXT}},
    .rows = "attempts",
    .columns = {{"time_ms", "TIME", ADMIN_TIME},
                {"recipients", "RECIPIENTS", ADMIN_JOINED},
                {"node", "NODE", ADMIN_TEXT},
                {"host", "HOST", ADMIN_TEXT},
                {"address", "ADDRESS", ADMIN_TEXT},
                {"tls", "TLS", ADMIN_TEXT},
                {"outcome", "OUTCOME", ADMIN_TEXT},
                {"reply", "REPLY", ADMIN_TEXT}},
    .route = {"GET", "/queue/messages/{id}",
              "{id:int, session, sender, size:int, received_ms:int, expires_ms:int|null, body, held:bool, "
              "canceled:bool, legs:[{" LEG_FIELDS "}], attempts:[{time_ms:int, attempt:int, recipients:[string], "
              "node:string|null, host, address, tls, outcome, reply}]}"},
    .access = {.roles = STAFF, .flags = RULE_FILTERED, .free = "id"})

ADMIN_OPERATION(queue_stats, 1190, queue_stats,
    .name = "queue stats",
    .barrier = BARRIER_REQUIRED,
    .looks = true,
    .summary = "Show the queue's size and age, and its top destinations",
    .about = "Lists the 50 destinations with the most messages, largest first.",
    .manual = "guide/outbound-queue.md",
    .examples = "mailctl queue stats\nmailctl queue stats --json\n",
    .head = {{"messages", "MESSAGES", ADMIN_NUMBER},
             {"recipients", "RECIPIENTS", ADMIN_NUMBER},
             {"bytes", "SIZE", ADMIN_BYTES},
             {"waiting", "WAITING", ADMIN_NUMBER},
             {"delivering", "DELIVERING", ADMIN_NUMBER},
             {"held", "HELD", ADMIN_NUMBER},
             {"oldest_ms", "OLDEST", ADMIN_DURATION},
             {"destination_count", "DESTINATIONS", ADMIN_NUMBER}},
    .rows = "destinations",
    .columns = {{"destination", "DESTINATION", ADMIN_TEXT},
                {"waiting", "WAITING", ADMIN_NUMBER},
                {"delivering", "DELIVERING", ADMIN_NUMBER},
                {"held", "HELD", ADMIN_NUMBER},
                {"next_ms", "NEXT", ADMIN_TIME}},
    .route = {"GET", "/queue/stats",
              "{messages:int, recipients:int, bytes:int, waiting:int, delivering:int, held:int, oldest_ms:int, "
              "destination_count:int, destinations:[{destination, waiting:int, delivering:int, held:int, "
              "next_ms:int|null}]}"},
    .access = {.roles = HELPDESK | AUDITOR})

/* What waits for its next try, all or of one domain, now. */
ADMIN_OPERATION(queue_flush, 1200, control_start,
    .name = "queue flush",
    .barrier = BARRIER_REQUIRED,
    .audit = AUDIT_FIRST,
    .summary = "Retry all deferred mail now",
    .about = "With a domain, retries only the mail for that domain. Held messages stay on hold.",
    .manual = "guide/outbound-queue.md",
    .examples = "mailctl queue flush\nmailctl queue flush example.com\n",
    .args = {{"domain", ADMIN_STRING, .positional = true, .idn = true, .help = "only this destination domain"}},
    .columns = QUEUE_CHANGED,
    .destroys = NOTHING,
    .route = {"POST", "/queue/flush", "{messages:int}"},
    .access = {.roles = DOMAIN_ADMIN, .flags = RULE_FILTERED, .free = "domain"})

ADMIN_OPERATION(queue_hold, 1210, queue_control,
    .name = "queue hold",
    .audit = AUDIT_FIRST,
    .zones = ZONE_NEED_ONE,
    .summary = "Put queued messages on hold",
    .about = "Delivery is not attempted until `mailctl queue release`. An attempt that is in progress finishes first. "
             "Select messages by queue ID, with the filters, or with --all.",
    .manual = "guide/outbound-queue.md",
    .examples = "mailctl queue hold 1042 1043\nmailctl queue hold --sender ann@example.org\n",
    .args = QUEUE_CHOICE,
    .columns = QUEUE_CHANGED,
    .destroys = NOTHING,
    .route = {"POST", "/queue/hold", "{messages:int}"},
    .access = {.roles = DOMAIN_ADMIN, .flags = RULE_FILTERED, .free = QUEUE_CHOICE_NAMES " all"})

ADMIN_OPERATION(queue_release, 1220, queue_control,
    .name = "queue release",
    .audit = AUDIT_FIRST,
    .summary = "Release queued messages from hold",
    .about = "They are retried at their next scheduled time; `mailctl queue retry` retries them immediately. Select "
             "messages by queue ID, with the filters, or with --all. Quarantined messages are released only by their "
             "ID or with --quarantined. For a user's address, --sender leaves out what another, locked or removed user has sent from it.",
    .manual = "guide/outbound-queue.md",
    .examples = "mailctl queue release 1042\nmailctl queue release --quarantined --sender list@example.com\nmailctl queue release --all\n",
    .args = QUEUE_CHOICE,
    .columns = QUEUE_CHANGED,
    .destroys = NOTHING,
    .route = {"POST", "/queue/release", "{messages:int}"},
    .access = {.roles = DOMAIN_ADMIN, .flags = RULE_FILTERED, .free = QUEUE_CHOICE_NAMES " all"})

ADMIN_OPERATION(queue_retry, 1230, queue_control,
    .name = "queue retry",
    .audit = AUDIT_FIRST,
    .summary = "Retry selected messages now",
    .about = "Select messages by queue ID, with the filters, or with --all.",
    .manual = "guide/outbound-queue.md",
    .examples = "mailctl queue retry 1042\nmailctl queue retry --domain example.com\n",
    .args = QUEUE_CHOICE,
    .columns = QUEUE_CHANGED,
    .destroys = NOTHING,
    .route = {"POST", "/queue/retry", "{messages:int}"},
    .access = {.roles = DOMAIN_ADMIN, .flags = RULE_FILTERED, .free = QUEUE_CHOICE_NAMES " all"})

ADMIN_OPERATION(queue_cancel, 1240, queue_control,
    .name = "queue cancel",
    .audit = AUDIT_FIRST,
    .destroys = "the queued messages",
    .preview = PREVIEW(queue_cancel),
    .summary = "Delete messages from the queue, without a bounce",
    .about = "The messages are permanently deleted, and their senders are not notified. A message whose delivery is "
             "in progress may still arrive. Copies that wait for a user on legal hold are skipped. "
             "Select messages by queue ID, with the filters, or with --all.",
    .manual = "guide/outbound-queue.md",
    .examples =
        "mailctl queue cancel 1042\nmailctl queue cancel --sender ann@example.org --domain example.com --yes\n",
    .args = QUEUE_CHOICE,
    .columns = QUEUE_CHANGED,
    .confirm = "Permanently delete these messages from the queue?",
    .route = {"POST", "/queue/cancel", "{messages:int, skipped?:int}"},
    .access = {.roles = DOMAIN_ADMIN, .flags = RULE_FILTERED, .free = QUEUE_CHOICE_NAMES " all"})
