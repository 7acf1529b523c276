#include "protocol/sieve/compose_address.h"

#include "base/percent.h"
#include "base/split.h"
#include "base/text.h"
#include "base/utf8.h"
#include "protocol/mime/address.h"
#include "protocol/mime/compose.h"
#include "protocol/sieve/message.h"
#include "protocol/sieve/sieve.h"
#include "protocol/smtp/path.h"

_Static_assert((int)SIEVE_ADDRESS_MAX == (int)SMTP_ADDRESS_MAX, "a mailbox fits in an envelope");

enum { MAILBOX_TEXT_MAX = 2048, URI_MAX = 64 * 1024 };

/* ---- mailboxes ---- */

struct mailbox_parser {
    struct arena *arena;
    struct sieve_mailbox *mailbox;
    unsigned entries;
    bool valid;
};

static bool mailbox_take(void *arg, const struct mime_address *a)
{
    struct mailbox_parser *p = arg;
    AUTO_BUF text = {};
    struct smtp_path path;
    size_t used = 0;

    p->valid = p->entries++ == 0 && a->kind == MIME_ADDRESS_MAILBOX && a->mailbox.n > 0 && a->host.n > 0;
    if (!p->valid)
        return false;
    buf_append_byte(&text, '<');
    mime_addr_spec_write(a->mailbox, arena_lower(p->arena, a->host), &text);
    buf_append_byte(&text, '>');
    p->valid =
        smtp_path_parse(buf_slice(&text), SMTP_PATH_FORWARD, &path, &used) == SMTP_PATH_OK && used == buf_len(&text);
    p->mailbox->address = arena_copy(p->arena, slice_make(path.address, path.n));
    p->mailbox->name = arena_copy(p->arena, a->name);
    return p->valid;
}

/* The address parser tolerates "John Doe@example.org", which is more likely a mistake than an address with a space. */
static bool has_unquoted_space(struct slice text, struct slice address)
{
    return slice_find(address, ' ') < address.n && slice_find(text, '"') == text.n;
}

bool sieve_mailbox_parse(struct slice text, struct arena *a, struct sieve_mailbox *mailbox_r)
{
    struct mailbox_parser p = {.arena = a, .mailbox = mailbox_r};

    *mailbox_r = (struct sieve_mailbox){0};
    text = slice_trim(text);
    if (text.n == 0 || text.n > MAILBOX_TEXT_MAX || !sieve_field_value_valid(text) || strchr(",;", text.p[0]) ||
        strchr(",;", text.p[text.n - 1]))
        return false;
    return mime_address_each(text, mailbox_take, &p) && p.valid && !has_unquoted_space(text, mailbox_r->address);
}

/* ---- mailto URIs ----
 *
 *   mailtoURI = "mailto:" [ addr-spec *("," addr-spec) ] [ "?" hfield *("&" hfield) ]
 *   hfield    = hfname "=" hfvalue */

struct mailto_parser {
    struct arena *arena;
    struct err_detail *error;
    struct sieve_notify *notify;
    struct {
        struct slice address;
        bool cc;
    } recipients[SIEVE_NOTIFY_RECIPIENTS_MAX];
    size_t recipient_n;
    struct slice *fields;
    bool has_reply_to;
};

static int component_decode(struct mailto_parser *p, struct slice in, struct slice *text_r)
{
    uint8_t *out = arena_alloc(p->arena, in.n);
    const size_t valid = slice_span_alnum(in, "%-._~!$'()*+,;:@=");

    *text_r = slice_make(out, 0);
    if (!percent_decode(slice_first(in, valid), out, &text_r->n) || slice_find(*text_r, 0) < text_r->n)
        return err_set(p->error, ERR_INVALID, "the mailto URI has an invalid %% escape");
    if (valid < in.n)
        return err_set(p->error, ERR_INVALID, "the mailto URI has a character that must be written as %%%02X",
                       in.p[valid]);
    return utf8_valid(*text_r) ? 0 : err_set(p->error, ERR_INVALID, "the mailto URI is not valid UTF-8");
}

static int recipient_add(struct mailto_parser *p, struct slice text, bool cc)
{
    struct sieve_mailbox mailbox;

    if (!sieve_mailbox_parse(text, p->arena, &mailbox))
        return err_set(p->error, ERR_INVALID, "the mailto URI has an invalid recipient address");
    for (size_t i = 0; i < p->recipient_n; i++) {
        if (slice_eq(p->recipients[i].address, mailbox.address)) {
            p->recipients[i].cc &= cc;
            return 0;
        }
    }
    if (p->recipient_n == SIEVE_NOTIFY_RECIPIENTS_MAX)
        return err_set(p->error, ERR_TOOBIG, "the mailto URI has more than %d recipients", SIEVE_NOTIFY_RECIPIENTS_MAX);
    p->recipients[p->recipient_n].address = mailbox.address;
    p->recipients[p->recipient_n++].cc = cc;
    return 0;
}

static int recipients_add(struct mailto_parser *p, struct slice list, bool cc)
{
    for (;;) {
        size_t n = slice_find(list, ',');
        int status = recipient_add(p, slice_first(list, n), cc);
        if (status || n == list.n)
            return status;
        list = slice_from(list, n + 1);
    }
}

static struct sieve_strings recipients_list(const struct mailto_parser *p, bool cc)
{
    struct slice *items = arena_alloc(p->arena, p->recipient_n * sizeof(*items));
    size_t n = 0;

    for (size_t i = 0; i < p->recipient_n; i++)
        if (p->recipients[i].cc == cc)
            items[n++] = p->recipients[i].address;
    return (struct sieve_strings){items, n};
}

/* Fields that the notification sets itself, or that would forge its origin or its path. */
static bool is_reserved(struct slice name)
{
    static const char names[] =
        "auto-submitted received message-id date bcc in-reply-to references from sender return-path mime-version "
        "precedence importance x-priority dkim-signature authentication-results";

    return words_have(names, name) ||
           words_have("resent- content- arc-", slice_first(name, slice_find(name, '-') + 1)) ||
           slice_istarts(name, SLICE_LITERAL("x-sieve"));
}

/* The first subject, body and Reply-To count. */
static int field_add(struct mailto_parser *p, struct slice name, struct slice value)
{
    struct sieve_notify *n = p->notify;
    bool cc = slice_ieq(name, SLICE_LITERAL("cc")), reply_to = slice_ieq(name, SLICE_LITERAL("reply-to"));

    if (!sieve_field_name_valid(name) || name.n > SIEVE_FIELD_NAME_MAX)
        return err_set(p->error, ERR_INVALID, "the mailto URI has an invalid header field name");
    if (slice_ieq(name, SLICE_LITERAL("body"))) {
        n->body = n->body.p ? n->body : value;
        return 0;
    }
    if (!sieve_field_value_valid(value) || slice_find(value, '\r') < value.n || slice_find(value, '\n') < value.n)
        return err_set(p->error, ERR_INVALID, "the mailto URI has a control character in a header field");
    if (cc || slice_ieq(name, SLICE_LITERAL("to")))
        return recipients_add(p, value, cc);
    if (slice_ieq(name, SLICE_LITERAL("subject"))) {
        n->subject = n->subject.p ? n->subject : value;
    } else if (!is_reserved(name) && !(reply_to && p->has_reply_to) && n->fields.count / 2 < SIEVE_MAILTO_FIELDS_MAX) {
        p->fields[n->fields.count++] = name;
        p->fields[n->fields.count++] = value;
        p->has_reply_to |= reply_to;
    }
    return 0;
}

static int fields_parse(struct mailto_parser *p, struct slice query)
{
    int status = 0;

    while (query.n > 0 && !status) {
        struct slice field = split_next(&query, '&'), name, value;
        size_t equals = slice_find(field, '=');
        status = component_decode(p, slice_first(field, equals), &name);
        if (!status)
            status = component_decode(p, slice_from(field, equals + 1), &value);
        if (!status)
            status = field_add(p, name, value);
    }
    return status;
}

int sieve_mailto_parse(struct slice uri, struct arena *a, struct sieve_notify *notify_r, struct err_detail *e)
{
    struct mailto_parser p = {.arena = a, .error = e, .notify = notify_r};
    struct slice scheme = SLICE_LITERAL("mailto:"), rest = slice_from(uri, scheme.n), to;
    size_t query_at = slice_find(rest, '?');

    if (!slice_istarts(uri, scheme))
        return err_set(e, ERR_NOTFOUND, "the notification method is not supported; use a mailto URI");
    if (uri.n > URI_MAX)
        return err_set(e, ERR_TOOBIG, "the mailto URI is longer than %d bytes", URI_MAX);
    p.fields = arena_alloc(a, sizeof(*p.fields) * 2 * SIEVE_MAILTO_FIELDS_MAX);
    notify_r->method = arena_copy(a, uri);
    notify_r->subject = notify_r->body = slice_make(NULL, 0);
    notify_r->fields = (struct sieve_strings){p.fields, 0};
    int status = component_decode(&p, slice_first(rest, query_at), &to);
    if (!status && to.n > 0)
        status = recipients_add(&p, to, false);
    if (!status)
        status = fields_parse(&p, slice_from(rest, query_at + 1));
    notify_r->to = recipients_list(&p, false);
    notify_r->cc = recipients_list(&p, true);
    return status;
}
