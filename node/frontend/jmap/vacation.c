/* The VacationResponse data type (RFC 8621 section 8): the reply of `mailctl user vacation`. On the request's coroutine.
 *
 * That reply is plain text, and does not exist while it is off. What else a client has set is in an attribute of the account. Its
 * bodies are shown as long as the reply is off or has the text that they result in. */
#include "base/json.h"
#include "node/frontend/jmap/method.h"
#include "node/frontend/jmap/methods.h"
#include "node/frontend/jmap/states.h"
#include "node/frontend/jmap/submission.h"
#include "protocol/mime/html.h"
#include "store/attributes.h"
#include "store/sieve.h"

#include <ctype.h>
#include <stdio.h>

#define SINGLETON "singleton"
#define SAVED_ATTRIBUTE "jmap.vacation"
#define DEFAULT_TEXT "I am away, and will read your message when I return."

static const struct jmap_field properties[] = {
    {"id", JMAP_ID, JMAP_SERVER_SET, NULL},           {"isEnabled", JMAP_BOOLEAN, 0, "false"},
    {"fromDate", JMAP_UTC_DATE, JMAP_NULLABLE, NULL}, {"toDate", JMAP_UTC_DATE, JMAP_NULLABLE, NULL},
    {"subject", JMAP_STRING, JMAP_NULLABLE, NULL},    {"textBody", JMAP_STRING, JMAP_NULLABLE, NULL},
    {"htmlBody", JMAP_STRING, JMAP_NULLABLE, NULL},   {0},
};

/* ---- reading ---- */

struct stored {
    struct store_vacation reply; /* all zero: it is off */
    uint64_t version;
    struct slice saved;
};

static struct stored stored_get(struct store_view *v, uint64_t account)
{
    struct stored s = {0};
    struct store_sieve sieve;
    if (store_sieve_get(v, &(struct script_owner){.kind = SCRIPT_OWNER_ACCOUNT, .account = account}, &sieve) == 0 &&
        sieve.vacation && store_vacation_get(v, sieve.vacation, &s.reply) == 0)
        s.version = sieve.vacation;
    (void)store_attribute_get(v, owner_account(account), SLICE_LITERAL(SAVED_ATTRIBUTE), &s.saved);
    return s;
}

/* The version alone could come again after a restore. */
void jmap_vacation_state(struct store_view *v, uint64_t account, char state_r[JMAP_STATE_SIZE])
{
    struct stored s = stored_get(v, account);
    snprintf(state_r, JMAP_STATE_SIZE, "%llx-%llx", (unsigned long long)s.version,
             (unsigned long long)(checksum64(s.saved) + 3 * checksum64(s.reply.text)));
}

static char *state_read(struct jmap_call *c)
{
    char *text = arena_alloc(&c->arena, JMAP_STATE_SIZE);
    jmap_vacation_state(jmap_view(c), jmap_user(c), text);
    return text;
}

/* c->data is the state that the call has read first, or that its write led to. */
static const char *vacation_state(struct jmap_call *c)
{
    char *text = state_read(c);
    if (!c->data)
        c->data = text;
    c->is_contested |= strcmp(text, c->data) != 0;
    return text;
}

static bool is_blank(struct slice text)
{
    return slice_span(text, " \t\n\v\f\r") == text.n;
}

/* The text of the reply, in the arena. */
static char *text_of(struct jmap_call *c, const json_t *record)
{
    struct slice text = json_slice(json_object_get(record, "textBody"));
    AUTO_BUF converted = {};
    if (is_blank(text)) {
        html_text_feed(&(struct html_text){0}, json_slice(json_object_get(record, "htmlBody")), &converted);
        text = is_blank(buf_slice(&converted)) ? SLICE_LITERAL(DEFAULT_TEXT) : slice_trim(buf_slice(&converted));
    }
    return arena_str(&c->arena, text);
}

static json_t *date_json(int64_t ms)
{
    return ms ? jmap_utc_date(ms) : json_null();
}

static json_t *record_of(struct jmap_call *c, const struct stored *s)
{
    json_t *record = json_pack("{s:n, s:n, s:n, s:n, s:n}", "fromDate", "toDate", "subject", "textBody", "htmlBody");
    if (s->saved.n)
        json_object_update_new(record, json_parse(s->saved, JSON_ALLOW_NUL));
    json_object_set_new(record, "isEnabled", json_boolean(s->version));
    if (!s->version)
        return record;
    json_object_update_new(record, json_pack("{s:o, s:o, s:o}", "fromDate", date_json(s->reply.from_ms), "toDate",
                                             date_json(s->reply.until_ms), "subject",
                                             s->reply.subject.n ? jmap_text(s->reply.subject) : json_null()));
    if (!slice_eq(s->reply.text, slice_str(text_of(c, record))))
        json_object_update_new(record, json_pack("{s:o, s:n}", "textBody", jmap_text(s->reply.text), "htmlBody"));
    return record;
}

static json_t *vacation_get(struct jmap_call *c, const char *id, const json_t *)
{
    struct stored s = stored_get(jmap_view(c), jmap_user(c));
    return strcmp(id, SINGLETON) == 0 ? record_of(c, &s) : NULL;
}

static void vacation_all(struct jmap_call *, json_t *ids)
{
    json_array_append_new(ids, json_string(SINGLETON));
}

/* ---- writing ---- */

/* 0: none. */
static int64_t date_ms(const json_t *record, const char *name)
{
    int64_t ms = 0;
    if (!jmap_date_parse(json_slice(json_object_get(record, name)), &ms, NULL))
        return 0;
    return ms > 0 ? ms : 1;
}

static bool reply_make(struct jmap_call *c, struct jmap_change *change, const json_t *record, Merlion__VacationSet *op)
{
    struct slice subject = json_slice(json_object_get(record, "subject"));
    for (size_t i = 0; i < subject.n; i++)
        if (iscntrl(subject.p[i]) || i >= STORE_VACATION_SUBJECT_MAX)
            return jmap_refuse_property(change, "subject", "the subject must be one line of at most 900 bytes");
    if (!json_get_bool(record, "isEnabled"))
        return true;
    if (!request_may_send(jmap_request_of(c)))
        return jmap_refuse(change, "forbidden", jmap_send_refusal(c));
    op->subject = arena_str(&c->arena, subject);
    op->text = text_of(c, record);
    op->from_ms = date_ms(record, "fromDate");
    op->until_ms = date_ms(record, "toDate");
    return !op->until_ms || op->until_ms > op->from_ms ||
           jmap_refuse_property(change, "toDate", "the vacation must end after it begins");
}

/* ERR_CONFLICT: another client has written since `before` was read. */
static int saved_write(struct jmap_call *c, const json_t *record, struct slice before)
{
    Merlion__Command command;
    AUTO_BUF text = {};
    jmap_json_write(record, &text);
    Merlion__AttributesSet *set = attributes_command(&c->arena, &command);
    attribute_change_expect(&c->arena,
                            attributes_command_add(&c->arena, set, owner_account(jmap_user(c)),
                                                   SLICE_LITERAL(SAVED_ATTRIBUTE), buf_slice(&text)),
                            before);
    int status = buf_len(&text) > ATTRIBUTE_VALUE_MAX ? ERR_TOOBIG : jmap_propose(c, &command);
    if (status == ERR_CONFLICT && jmap_arg(c, "ifInState"))
        jmap_fail(c, "stateMismatch", "ifInState is not the present state");
    return status;
}

/* The commands report no states. The client misses nothing if the record is still the one that it has written. */
static void state_follow(struct jmap_call *c, const json_t *written)
{
    json_auto_t *record = vacation_get(c, SINGLETON, NULL);
    c->is_contested |= !json_equal(record, written);
    c->data = state_read(c);
}

static void vacation_update(struct jmap_call *c, struct jmap_change *change)
{
    Merlion__Command command = MERLION__COMMAND__INIT;
    Merlion__VacationSet op = MERLION__VACATION_SET__INIT;
    struct stored s = stored_get(jmap_view(c), jmap_user(c));
    json_auto_t *record = record_of(c, &s);
    json_object_update(record, change->values);
    op.account = jmap_user(c);
    op.interval_s = s.reply.interval_s;
    op.by_user = true;
    command.op_case = MERLION__COMMAND__OP_VACATION_SET;
    command.vacation_set = &op;
    if (jmap_state_check(c, "ifInState", vacation_state(c)) && reply_make(c, change, record, &op) &&
        jmap_refuse_status(c, change, saved_write(c, record, s.saved))) {
        int status = jmap_propose(c, &command);
        if (status != 0)
            jmap_fail(c, "serverFail", "the reply was not changed: %s", err_text(status));
        state_follow(c, record);
    }
}

static void singleton_refuse(struct jmap_call *, struct jmap_change *change)
{
    jmap_refuse(change, "singleton", "an account has exactly one VacationResponse");
}

const struct jmap_type jmap_vacation_type = {
    .properties = properties,
    .state = vacation_state,
    .all = vacation_all,
    .get = vacation_get,
    .create = singleton_refuse,
    .update = vacation_update,
    .destroy = singleton_refuse,
};
