/* The Envelope of an EmailSubmission, and its SMTP parameters. On the request's coroutine. */
#include "node/frontend/jmap/envelope.h"

#include "protocol/smtp/path.h"
#include "protocol/smtp/submit.h"
#include "protocol/smtp/xtext.h"

#include <strings.h>

struct reading {
    struct jmap_call *call;
    struct jmap_change *change;
    struct jmap_envelope *envelope;
    json_t *invalid; /* recipients */
    size_t capacity;
    bool has_too_many, is_held;
    int64_t now_ms;
    const char *author;
    unsigned author_n;
};

const char *jmap_address_parse(struct arena *a, struct slice text)
{
    AUTO_BUF bracketed = {};
    struct smtp_path path;
    size_t used = 0;
    buf_append_byte(&bracketed, '<');
    buf_append_slice(&bracketed, text);
    buf_append_byte(&bracketed, '>');
    bool is_valid = smtp_path_parse(buf_slice(&bracketed), SMTP_PATH_RETURN, &path, &used) == SMTP_PATH_OK &&
                    used == buf_len(&bracketed) && path.n > 0;
    return is_valid ? arena_str(a, slice_make(path.address, path.n)) : NULL;
}

/* ---- recipients ---- */

/* NULL: it is there already, or is one too many. */
static struct smtp_client_recipient *recipient_add(struct reading *r, const char *address)
{
    struct smtp_client_mail *mail = &r->envelope->mail;
    for (size_t i = 0; i < mail->n && !r->has_too_many; i++)
        if (smtp_address_same(mail->recipients[i].address, slice_str(address)))
            return NULL;
    r->has_too_many = mail->n == jmap_limits(r->call)->recipients_max;
    if (r->has_too_many)
        return NULL;
    if (mail->n == r->capacity) {
        r->capacity = 2 * r->capacity + 2;
        struct smtp_client_recipient *more = arena_alloc(&r->call->arena, r->capacity * sizeof *more);
        mail->recipients = mail->n ? memcpy(more, mail->recipients, mail->n * sizeof *more) : more;
    }
    mail->recipients[mail->n].address = arena_copy(&r->call->arena, slice_str(address));
    return &mail->recipients[mail->n++];
}

static void invalid_add(struct reading *r, struct slice address)
{
    if (json_array_size(r->invalid) < RECIPIENTS_MAX)
        json_array_append_new(r->invalid, jmap_text(address));
}

static bool recipients_judge(struct reading *r)
{
    struct jmap_change *change = r->change;
    if (json_array_size(r->invalid) > 0) {
        jmap_refuse(change, "invalidRecipients", "these are not valid email addresses");
        json_object_set(change->error, "invalidRecipients", r->invalid);
    } else if (r->has_too_many) {
        jmap_refuse(change, "tooManyRecipients", "the message has too many recipients");
        json_object_set_new(change->error, "maxRecipients", json_integer(jmap_limits(r->call)->recipients_max));
    } else if (r->envelope->mail.n == 0) {
        jmap_refuse(change, "noRecipients", "the message has no recipients");
    }
    return !change->error;
}

/* ---- from the header ---- */

static void recipient_take(void *arg, const char *address, bool is_valid)
{
    if (is_valid)
        (void)recipient_add(arg, address);
    else
        invalid_add(arg, slice_str(address));
}

static void author_take(void *arg, const char *address, bool is_valid)
{
    struct reading *r = arg;
    if (r->author_n++ == 0 && is_valid)
        r->author = arena_str(&r->call->arena, slice_str(address));
}

static bool identity_allows(const char *identity, const char *address)
{
    if (strncmp(identity, "*@", 2) == 0)
        return strcasecmp(identity + 1, strrchr(address, '@') ? strrchr(address, '@') : "") == 0;
    return strcasecmp(identity, address) == 0;
}

static bool header_read(struct reading *r, struct slice header, const char *identity)
{
    smtp_header_address_each(header, "To", recipient_take, r);
    smtp_header_address_each(header, "Cc", recipient_take, r);
    smtp_header_address_each(header, "Bcc", recipient_take, r);
    smtp_header_address_each(header, "Sender", author_take, r);
    const char *property = r->author_n ? "sender" : "from";
    if (r->author_n == 0)
        smtp_header_address_each(header, "From", author_take, r);
    if (r->author_n > 1) {
        jmap_refuse(r->change, "invalidEmail", "the message has several senders, so the envelope must be given");
        json_object_set_new(r->change->error, "properties", json_pack("[s]", property));
        return false;
    }
    const char *sender = r->author && identity_allows(identity, r->author) ? r->author : identity;
    if (strncmp(sender, "*@", 2) == 0)
        return jmap_refuse(r->change, "forbiddenFrom", "From is not in the identity's domain");
    r->envelope->mail.sender = slice_str(sender);
    r->envelope->mail_from = json_pack("{s:o, s:n}", "email", jmap_text(slice_str(sender)), "parameters");
    return true;
}

/* ---- from JSON ---- */

static bool is_word(struct slice value, const char *word)
{
    return slice_ieq(value, slice_str(word));
}

/* RFC 4865. */
static bool hold_take(struct reading *r, bool is_interval, struct slice value)
{
    uint64_t seconds = 0;
    int64_t ms = 0;
    if (r->is_held || (is_interval ? slice_u64(value, UINT32_MAX, &seconds) != 0 : !jmap_date_parse(value, &ms, NULL)))
        return false;
    r->is_held = true;
    ms = is_interval ? r->now_ms + (int64_t)seconds * 1000 : ms;
    r->envelope->send_ms = ms > r->now_ms ? ms : r->now_ms;
    return ms - r->now_ms <= JMAP_DELAY_MAX_S * (int64_t)1000;
}

/* JMAP has the plain form of what SMTP has as xtext. */
static bool plain_take(struct reading *r, bool is_orcpt, struct slice value, struct slice *plain_r)
{
    AUTO_BUF encoded = {}, plain = {};
    if (!is_orcpt)
        smtp_xtext_write(value, &encoded);
    bool is_valid = is_orcpt
                        ? smtp_orcpt_write(value, true, &encoded) && smtp_orcpt_parse(buf_slice(&encoded), &plain) == 0
                        : smtp_envid_parse(buf_slice(&encoded), &plain) == 0;
    *plain_r = arena_copy(&r->call->arena, buf_slice(&plain));
    return is_valid;
}

static bool mail_parameter_take(struct reading *r, struct slice name, struct slice value)
{
    struct smtp_client_mail *mail = &r->envelope->mail;
    uint64_t size;
    if (is_word(name, "HOLDFOR") || is_word(name, "HOLDUNTIL"))
        return hold_take(r, is_word(name, "HOLDFOR"), value);
    if (is_word(name, "ENVID"))
        return plain_take(r, false, value, &mail->envid);
    if (is_word(name, "RET")) {
        mail->ret_full = is_word(value, "FULL");
        mail->ret_headers = is_word(value, "HDRS");
        return mail->ret_full || mail->ret_headers;
    }
    if (is_word(name, "BODY")) {
        mail->binary = is_word(value, "BINARYMIME");
        return mail->binary || is_word(value, "7BIT") || is_word(value, "8BITMIME");
    }
    if (is_word(name, "SMTPUTF8"))
        return mail->utf8 = value.n == 0;
    return is_word(name, "SIZE") && slice_u64(value, UINT64_MAX, &size) == 0;
}

static bool rcpt_parameter_take(struct reading *r, struct smtp_client_recipient *to, struct slice name,
                                struct slice value)
{
    if (is_word(name, "NOTIFY"))
        return smtp_notify_parse(value, &to->notify) == 0;
    return is_word(name, "ORCPT") && plain_take(r, true, value, &to->orcpt);
}

/* to: NULL for mailFrom. */
static bool parameters_take(struct reading *r, json_t *parameters, struct smtp_client_recipient *to)
{
    JSON_EACH_MEMBER(key, value, parameters) {
        struct slice name = slice_str(key), text = json_slice(value);
        if ((json_is_string(value) || json_is_null(value)) &&
            (to ? rcpt_parameter_take(r, to, name, text) : mail_parameter_take(r, name, text)))
            continue;
        r->change->error =
            jmap_error_new("invalidProperties", "the parameter %.40s is unknown, or its value is not valid", key);
        json_object_set_new(r->change->error, "properties", json_pack("[s]", "envelope"));
        return false;
    }
    return true;
}

static bool address_is_well_formed(const json_t *address)
{
    const json_t *parameters = json_object_get(address, "parameters");
    return json_is_string(json_object_get(address, "email")) &&
           json_object_size(address) == 1U + (parameters != NULL) &&
           (!parameters || json_is_null(parameters) || json_is_object(parameters));
}

static bool rcpt_read(struct reading *r, json_t *address)
{
    json_t *parameters = json_object_get(address, "parameters");
    struct slice given = json_slice(json_object_get(address, "email"));
    if (!address_is_well_formed(address))
        return jmap_refuse_property(r->change, "envelope",
                                    "each of rcptTo must have an email, and may have parameters");
    const char *parsed = jmap_address_parse(&r->call->arena, given);
    struct smtp_client_recipient *to = parsed ? recipient_add(r, parsed) : NULL;
    if (!parsed)
        invalid_add(r, given);
    if (to && json_is_object(parameters))
        json_object_set(r->envelope->parameters, parsed, parameters);
    return !to || parameters_take(r, parameters, to);
}

/* In any case, because aerc writes "mailfrom". */
static json_t *member_find(json_t *object, const char *name)
{
    JSON_EACH_MEMBER(key, value, object)
        if (is_word(slice_str(key), name))
            return value;
    return NULL;
}

static bool json_read(struct reading *r, json_t *envelope)
{
    json_t *from = member_find(envelope, "mailFrom"), *to = member_find(envelope, "rcptTo");
    json_t *parameters = json_object_get(from, "parameters");
    if (json_object_size(envelope) != 2 || !address_is_well_formed(from) || !json_is_array(to))
        return jmap_refuse_property(r->change, "envelope", "an envelope must have mailFrom and rcptTo");
    struct slice given = json_slice(json_object_get(from, "email"));
    const char *sender = given.n ? jmap_address_parse(&r->call->arena, given) : "";
    if (!sender)
        return jmap_refuse_property(r->change, "envelope", "mailFrom is not a valid email address");
    r->envelope->mail.sender = slice_str(sender);
    r->envelope->mail_from = json_pack("{s:o, s:O?}", "email", jmap_text(slice_str(sender)), "parameters", parameters);
    bool is_valid = parameters_take(r, parameters, NULL);
    for (size_t i = 0; is_valid && !r->has_too_many && i < json_array_size(to); i++)
        is_valid = jmap_yield(r->call) && rcpt_read(r, json_array_get(to, i));
    return is_valid;
}

bool jmap_envelope_read(struct jmap_call *c, struct jmap_change *change, struct slice header, const char *identity,
                        struct jmap_envelope *e)
{
    struct reading r = {.call = c, .change = change, .envelope = e, .invalid = json_array(), .now_ms = e->send_ms};
    json_t *given = json_object_get(change->values, "envelope");
    e->parameters = json_object();
    bool is_valid =
        (json_is_object(given) ? json_read(&r, given) : header_read(&r, header, identity)) && recipients_judge(&r);
    for (size_t i = 0; i < header.n; i++) /* RFC 6532 */
        e->mail.utf8 |= header.p[i] >= 0x80;
    json_decref(r.invalid);
    return is_valid;
}
