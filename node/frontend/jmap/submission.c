/* The EmailSubmission data type (RFC 8621 section 7). On the request's coroutine. */
#include "node/frontend/jmap/submission.h"

#include "base/json.h"
#include "node/frontend/jmap/envelope.h"
#include "node/frontend/jmap/methods.h"
#include "protocol/jmap/query.h"
#include "protocol/session.h"
#include "store/submission.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>

static const struct jmap_field properties[] = {
    {"id", JMAP_ID, JMAP_SERVER_SET, NULL},
    {"identityId", JMAP_ID, JMAP_REQUIRED | JMAP_IMMUTABLE, NULL},
    {"emailId", JMAP_ID, JMAP_REQUIRED | JMAP_IMMUTABLE, NULL},
    {"threadId", JMAP_ID, JMAP_SERVER_SET, NULL},
    {"envelope", JMAP_OBJECT, JMAP_NULLABLE | JMAP_IMMUTABLE, NULL},
    {"sendAt", JMAP_UTC_DATE, JMAP_SERVER_SET, NULL},
    {"undoStatus", JMAP_STRING, 0, NULL},
    {"deliveryStatus", JMAP_OBJECT, JMAP_SERVER_SET | JMAP_NULLABLE, NULL},
    {"dsnBlobIds", JMAP_IDS, JMAP_SERVER_SET, NULL},
    {"mdnBlobIds", JMAP_IDS, JMAP_SERVER_SET, NULL},
    {0},
};

static const char *const undo_names[] = {
    [SUBMISSION_PENDING] = "pending", [SUBMISSION_FINAL] = "final", [SUBMISSION_CANCELED] = "canceled"};

/* RFC 8621 section 1.3.2. */
json_t *jmap_submission_describe(const struct session_limits *limits, int64_t now_ms)
{
    return json_pack("{s:i, s:{s:[o, o], s:[o], s:[], s:[], s:[], s:[]}}", "maxDelayedSend", JMAP_DELAY_MAX_S,
                     "submissionExtensions", "FUTURERELEASE", json_sprintf("%d", JMAP_DELAY_MAX_S),
                     jmap_utc_date(now_ms + JMAP_DELAY_MAX_S * (int64_t)1000), "SIZE",
                     json_sprintf("%zu", limits->message_max), "DSN", "8BITMIME", "BINARYMIME", "SMTPUTF8");
}

/* ---- reading ---- */

static json_t *status_json(const struct submission_recipient *r)
{
    static const struct {
        const char *delivered, *code, *reply;
    } kinds[] = {
        [DELIVERY_UNSENT] = {"queued", "451 ", "250 2.0.0 Waiting to be sent"},
        [DELIVERY_QUEUED] = {"queued", "451 ", "250 2.0.0 Queued"},
        [DELIVERY_STORED] = {"yes", "250 ", "250 2.1.5 Delivered to the mailbox"},
        [DELIVERY_PASSED_ON] = {"unknown", "250 ", "250 2.0.0 Accepted"},
        [DELIVERY_FAILED] = {"no", "550 ", "550 5.2.0 The mailbox did not take the message"},
        [DELIVERY_CANCELED] = {"no", "550 ", "550 5.0.0 Canceled"},
    };
    AUTO_BUF reply = {};
    if (r->reply.n > 1 && !isdigit(r->reply.p[1])) /* the queue's own begins with the enhanced code */
        buf_append_str(&reply, kinds[r->delivery].code);
    buf_append_slice(&reply, r->reply.n ? r->reply : slice_str(kinds[r->delivery].reply));
    return json_pack("{s:o, s:s, s:s}", "smtpReply", jmap_text(buf_slice(&reply)), "delivered",
                     kinds[r->delivery].delivered, "displayed", "unknown");
}

static void recipients_add(json_t *record, const struct submission *s)
{
    json_t *to = json_array(), *statuses = json_object();
    for (const struct submission_recipient *r = s->recipients; r < s->recipients + s->recipient_n; r++) {
        json_t *email = jmap_text(r->address);
        const char *key = json_string_value(email);
        json_object_set_new(statuses, key, status_json(r));
        json_array_append_new(to, json_pack("{s:o, s:O?}", "email", email, "parameters",
                                            json_object_get(json_object_get(record, "parameters"), key)));
    }
    json_object_update_new(record, json_pack("{s:{s:O, s:o}, s:o, s:[], s:[]}", "envelope", "mailFrom",
                                             json_object_get(record, "mailFrom"), "rcptTo", to, "deliveryStatus",
                                             statuses, "dsnBlobIds", "mdnBlobIds"));
}

/* NULL: the value is not valid. */
static json_t *record_of(const struct store_object *o, bool is_whole)
{
    AUTO_ARENA arena = {};
    struct submission s;
    json_t *record = submission_read(o->value, &arena, &s) ? json_parse(s.details, 0) : NULL;
    if (record) {
        json_object_set_new(record, "id", jmap_id_json(JMAP_ID_SUBMISSION, o->id));
        json_object_set_new(record, "undoStatus", json_string(undo_names[s.undo]));
        if (is_whole)
            recipients_add(record, &s);
        json_object_del(record, "mailFrom");
        json_object_del(record, "parameters");
    }
    return record;
}

/* A client that retries takes a listed submission as sent, and a canceled one as canceled, even if only because a filter hides it.
 * The id is the MODSEQ of the creation. Later delivery statuses acknowledge nothing. */
static void record_acknowledge(struct jmap_call *c, const struct store_object *o, const json_t *record, bool is_listed)
{
    if (slice_eq(json_slice(json_object_get(record, "undoStatus")), SLICE_LITERAL("canceled")))
        jmap_acknowledges(c, o->version);
    else if (is_listed)
        jmap_acknowledges(c, o->id);
}

/* During a /set, c->data maps the id of each submission that was read to its emailId. */
static json_t *record_find(struct jmap_call *c, uint64_t id)
{
    struct store_object o;
    json_t *record =
        store_object_get(jmap_view(c), jmap_user(c), EMAIL_TYPE_SUBMISSION, id, &o) == 0 ? record_of(&o, true) : NULL;
    if (record)
        record_acknowledge(c, &o, record, true);
    if (record && c->data)
        json_object_set(c->data, json_get_string(record, "id"), json_object_get(record, "emailId"));
    return record;
}

static json_t *submission_get(struct jmap_call *c, const char *id, const json_t *)
{
    return record_find(c, jmap_id_parse(JMAP_ID_SUBMISSION, id));
}

static const char *submission_state(struct jmap_call *c)
{
    return jmap_store_state(c, EMAIL_TYPE_SUBMISSION);
}

static bool id_append(void *ids, const struct store_object *o)
{
    json_array_append_new(ids, jmap_id_json(JMAP_ID_SUBMISSION, o->id));
    return json_array_size(ids) <= JMAP_GET_MAX;
}

static void submission_all(struct jmap_call *c, json_t *ids)
{
    store_object_each(jmap_view(c), jmap_user(c), EMAIL_TYPE_SUBMISSION, 0, id_append, ids);
}

static bool submission_changes(struct jmap_call *c, struct jmap_changes *changes)
{
    return jmap_store_changes(c, EMAIL_TYPE_SUBMISSION, JMAP_ID_SUBMISSION, changes, NULL);
}

/* ---- /query ---- */

static const struct jmap_field conditions[] = {
    {.name = "identityIds", .kind = JMAP_IDS},
    {.name = "emailIds", .kind = JMAP_IDS},
    {.name = "threadIds", .kind = JMAP_IDS},
    {.name = "undoStatus", .kind = JMAP_STRING},
    {.name = "before", .kind = JMAP_UTC_DATE},
    {.name = "after", .kind = JMAP_UTC_DATE},
    {0},
};
/* The RFC's name for sorting by sendAt is sentAt. */
static const char *const sorts[] = {"emailId", "threadId", "sendAt", "sentAt", NULL};
enum { SORT_KEYS = 3, KEY_SIZE = EMAIL_ID_SIZE };

static bool condition_holds(void *record, const char *name, const json_t *value)
{
    int64_t send_ms = 0, ms = 0;
    if (json_is_array(value)) { /* the name is the property's in the plural */
        const json_t *id = json_object_getn(record, name, strlen(name) - 1);
        return id && jmap_strings_have(value, json_string_value(id));
    }
    if (strcmp(name, "undoStatus") == 0)
        return json_equal(value, json_object_get(record, name));
    (void)jmap_date_parse(json_slice(json_object_get(record, "sendAt")), &send_ms, NULL);
    (void)jmap_date_parse(json_slice(value), &ms, NULL);
    return (send_ms < ms) == (strcmp(name, "before") == 0);
}

struct match {
    const struct jmap_query *query;
    uint64_t id;
    char keys[SORT_KEYS][KEY_SIZE];
};
struct search {
    struct jmap_call *call;
    const struct jmap_query *query;
    struct buf matches;
};

static bool match_take(void *arg, const struct store_object *o)
{
    struct search *s = arg;
    json_t *record = record_of(o, false);
    bool matches = record && jmap_filter_matches(s->query->filter, condition_holds, record);
    record_acknowledge(s->call, o, record, matches);
    if (matches && jmap_reserve(s->call, sizeof(struct match))) {
        struct match m = {.query = s->query, .id = o->id};
        for (unsigned i = 0; i < SORT_KEYS; i++) {
            struct slice key = slice_first(json_slice(json_object_get(record, sorts[i])), KEY_SIZE - 1);
            snprintf(m.keys[i], KEY_SIZE, "%.*s", (int)key.n, (const char *)key.p);
        }
        buf_append(&s->matches, &m, sizeof m);
    }
    json_decref(record);
    return jmap_yield(s->call);
}

static int match_order(const void *x, const void *y)
{
    const struct match *a = x, *b = y;
    for (const struct jmap_comparator *by = a->query->sort; by < a->query->sort + a->query->sort_n; by++) {
        unsigned key = by->property < SORT_KEYS ? by->property : SORT_KEYS - 1;
        int order = strcmp(a->keys[key], b->keys[key]);
        if (order != 0)
            return (order > 0) == by->is_ascending ? 1 : -1;
    }
    return (a->id > b->id) - (a->id < b->id);
}

static void submission_query(struct jmap_call *c, struct jmap_query *query)
{
    struct search s = {.call = c, .query = query};
    char id[JMAP_ID_SIZE];
    store_object_each(jmap_view(c), jmap_user(c), EMAIL_TYPE_SUBMISSION, 0, match_take, &s);
    struct match *matches = (void *)s.matches.base;
    size_t n = buf_len(&s.matches) / sizeof *matches;
    if (n > 0)
        qsort(matches, n, sizeof *matches, match_order);
    for (size_t i = 0; i < n && jmap_query_add(query, jmap_id_format(JMAP_ID_SUBMISSION, matches[i].id, id));)
        i++;
    buf_close(&s.matches);
}

/* ---- /set ---- */

static void submission_create(struct jmap_call *c, struct jmap_change *change)
{
    uint64_t id = jmap_submission_create(c, change);
    json_auto_t *record = id ? record_find(c, id) : NULL;
    if (id)
        json_object_set_new(change->result, "id", jmap_id_json(JMAP_ID_SUBMISSION, id));
    for (const struct jmap_field *f = properties; record && f->name; f++)
        if (!json_equal(json_object_get(record, f->name), json_object_get(change->values, f->name)))
            json_object_set(change->result, f->name, json_object_get(record, f->name));
}

static void submission_update(struct jmap_call *c, struct jmap_change *change)
{
    Merlion__Command command = MERLION__COMMAND__INIT;
    Merlion__SubmissionCancel cancel = MERLION__SUBMISSION_CANCEL__INIT;
    if (!slice_eq(json_slice(json_object_get(change->values, "undoStatus")), SLICE_LITERAL("canceled"))) {
        jmap_refuse_property(change, "undoStatus", "it can only be set to canceled");
        return;
    }
    cancel.account = jmap_user(c);
    cancel.id = jmap_id_parse(JMAP_ID_SUBMISSION, change->id);
    command.op_case = MERLION__COMMAND__OP_SUBMISSION_CANCEL;
    command.submission_cancel = &cancel;
    int status = jmap_write(c, &(struct mailstore_write){.w.kind = WRITE_COMMAND, .command = &command});
    if (status == ERR_EXISTS)
        jmap_refuse(change, "cannotUnsend", "the message has been sent");
    else
        jmap_refuse_status(c, change, status);
}

/* Without its record, a delayed message would be sent and could not be canceled. */
static void submission_destroy(struct jmap_call *c, struct jmap_change *change)
{
    if (slice_eq(json_slice(json_object_get(change->old, "undoStatus")), SLICE_LITERAL("pending")))
        jmap_refuse(change, "forbidden", "cancel the submission first");
    else
        jmap_refuse_status(
            c, change, jmap_object_destroy(c, EMAIL_TYPE_SUBMISSION, jmap_id_parse(JMAP_ID_SUBMISSION, change->id)));
}

/* The emailId of a submission that this call has created, updated or destroyed; otherwise NULL. */
static const char *email_of_success(const struct jmap_call *c, const char *reference)
{
    const char *id = jmap_id_resolve(c, reference);
    bool is_success = json_object_get(json_object_get(c->result, "updated"), id) ||
                      jmap_strings_have(json_object_get(c->result, "destroyed"), id) ||
                      (reference[0] == '#' && json_object_get(json_object_get(c->result, "created"), reference + 1));
    return is_success ? json_get_string(c->data, id) : NULL;
}

static void emails_change(struct jmap_call *c)
{
    json_t *patches = jmap_arg(c, "onSuccessUpdateEmail"), *doomed = jmap_arg(c, "onSuccessDestroyEmail");
    json_auto_t *update = json_object(), *destroy = json_array();
    JSON_EACH_MEMBER(key, value, patches) {
        const char *email = email_of_success(c, key);
        if (email && !json_object_get(update, email))
            json_object_set_new(update, email, json_object());
        if (email)
            json_object_update(json_object_get(update, email), value);
    }
    for (size_t i = 0; i < json_array_size(doomed); i++) {
        const char *email = email_of_success(c, json_string_value(json_array_get(doomed, i)));
        if (email && !jmap_strings_have(destroy, email))
            json_array_append_new(destroy, json_string(email));
    }
    if (json_object_size(update) || json_array_size(destroy))
        jmap_call_implicit(
            c, "Email/set",
            json_pack("{s:O, s:O, s:O}", "accountId", jmap_arg(c, "accountId"), "update", update, "destroy", destroy));
}

void jmap_submission_set(struct jmap_call *c)
{
    c->data = json_object();
    jmap_set(c);
    if (!jmap_failed(c))
        emails_change(c);
    json_decref(c->data);
}

static const struct jmap_field set_args[] = {
    {.name = "onSuccessUpdateEmail", .kind = JMAP_OBJECT_MAP},
    {.name = "onSuccessDestroyEmail", .kind = JMAP_STRINGS},
    {0},
};

const struct jmap_type jmap_submission_type = {
    .properties = properties,
    .state = submission_state,
    .all = submission_all,
    .get = submission_get,
    .changes = submission_changes,
    .set_args = set_args,
    .create = submission_create,
    .update = submission_update,
    .destroy = submission_destroy,
    .conditions = conditions,
    .sorts = sorts,
    .query = submission_query,
};
