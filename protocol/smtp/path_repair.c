/* A path that the strict parser rejects is read as a header address, rewritten, and parsed strictly again. */
#include "protocol/smtp/path_repair.h"

#include "base/text.h"
#include "protocol/mime/address.h"
#include "protocol/mime/loose_name.h"

struct found {
    unsigned n;
    bool is_mailbox;
    struct buf local, domain;
};

/* The length of the path that `in` begins with: up to the closing ">" or, without brackets, up to the first blank.
 * 0: it is empty, has a control character, or does not end. */
static size_t path_length(struct slice in)
{
    bool quoted = false, escaped = false;
    size_t depth = 0;

    for (size_t i = 0; i < in.n; i++) {
        uint8_t c = in.p[i];
        if ((c < ' ' && c != '\t') || c == 0x7f)
            return 0;
        if (quoted) {
            quoted = escaped || c != '"';
            escaped = !escaped && c == '\\';
        } else if (c == '"') {
            quoted = true;
        } else if (c == '<') {
            depth++;
        } else if (c == '>' && depth <= 1) {
            return i > 0 && (in.p[0] == '<' || i + 1 == in.n || in.p[i + 1] <= ' ') ? i + 1 : 0;
        } else if (c == '>') {
            depth--;
        } else if (c <= ' ' && depth == 0) {
            return i;
        }
    }
    return quoted || depth > 0 ? 0 : in.n;
}

/* The path without its outer brackets, or without a ">" that has no "<". */
static struct slice brackets_strip(struct slice path)
{
    if (path.p[0] == '<')
        return slice_make(path.p + 1, path.n - 2);
    return slice_first(path, path.n - (path.p[path.n - 1] == '>' && !slice_has(path, '<')));
}

/* Removes quotes around a whole address, and the prefixes that address books and links put before one. */
static struct slice wrapping_strip(struct slice text)
{

    if (!slice_has(text, '@'))
        return text;
    if (text.p[0] == '"' && slice_find(slice_from(text, 1), '"') + 2 == text.n && !slice_has(text, '\\'))
        text = slice_make(text.p + 1, text.n - 2);
    (void)(slice_iskip(&text, "SMTP:") || slice_iskip(&text, "mailto:"));
    return text;
}

static bool address_collect(void *arg, const struct mime_address *a)
{
    struct found *f = arg;

    if (++f->n > 1)
        return false;
    f->is_mailbox = a->kind == MIME_ADDRESS_MAILBOX;
    buf_append_slice(&f->local, a->mailbox);
    buf_append_slice(&f->domain, a->host);
    return true;
}

/* Parses <"local"@domain>, or <"local"> if the domain is empty. */
static enum smtp_path_status path_build(struct slice local, struct slice domain, enum smtp_path_kind kind,
                                        struct smtp_path *p_r)
{
    AUTO_BUF text = {};
    size_t used = 0;

    if (domain.n > 1 && domain.p[domain.n - 1] == '.')
        domain.n--;
    buf_append_byte(&text, '<');
    buf_append_quoted(&text, local);
    buf_append_str(&text, domain.n > 0 ? "@" : "");
    buf_append_slice(&text, domain);
    buf_append_byte(&text, '>');
    enum smtp_path_status status = smtp_path_parse(buf_slice(&text), kind, p_r, &used);
    if (status == SMTP_PATH_OK && used != buf_len(&text))
        status = SMTP_PATH_SYNTAX;
    return status;
}

/* "bob@" was cut short, and "Bob bob@example.org" may begin with a name. Guessing could misdirect the message. */
static bool recipient_is_ambiguous(struct slice text, struct slice local, struct slice domain)
{
    return (domain.n == 0 && slice_has(text, '@')) || (slice_has(local, ' ') && !slice_has(text, '"'));
}

/* Splits "user@example.org@host", which programs make of a login name, at its last "@". Returns false for any other form. */
static bool login_name_split(struct slice text, struct found *f)
{
    size_t at = slice_find(text, '@'), first = at;

    for (size_t i = 0; i < text.n; i++) {
        if (strchr(" \t<>()\",;:", text.p[i]))
            return false;
        if (text.p[i] == '@')
            at = i;
    }
    if (at == first)
        return false;
    buf_append_slice(&f->local, slice_first(text, at));
    buf_append_slice(&f->domain, slice_from(text, at + 1));
    return true;
}

static enum smtp_path_status found_convert(const struct found *f, struct slice text, enum smtp_path_kind kind,
                                           struct slice default_domain, struct smtp_path *p_r)
{
    struct slice local = buf_slice(&f->local), domain = buf_slice(&f->domain);

    if (local.n == 0 && domain.n == 0 && kind == SMTP_PATH_RETURN)
        return SMTP_PATH_OK;
    if (kind == SMTP_PATH_FORWARD && (local.n == 0 || recipient_is_ambiguous(text, local, domain)))
        return SMTP_PATH_SYNTAX;
    if (domain.n == 0 && slice_has(local, '=')) /* a parameter in place of the address: "FROM: SIZE=1" */
        return SMTP_PATH_SYNTAX;
    if (local.n > SMTP_LOCAL_MAX)
        return SMTP_PATH_TOO_LONG;
    enum smtp_path_status status = path_build(local, domain, kind, p_r); /* "postmaster" needs no domain */
    if (status == SMTP_PATH_OK || domain.n > 0)
        return status;
    return path_build(local, default_domain, kind, p_r) == SMTP_PATH_OK ? SMTP_PATH_OK : SMTP_PATH_NO_DOMAIN;
}

enum smtp_path_status smtp_path_repair(struct slice in, enum smtp_path_kind kind, struct slice default_domain,
                                       struct smtp_path *p_r, size_t *used_r)
{
    enum smtp_path_status status = smtp_path_parse(in, kind, p_r, used_r);
    size_t n = status == SMTP_PATH_SYNTAX ? path_length(in) : 0;

    if (n == 0)
        return status;
    struct slice text = wrapping_strip(brackets_strip(slice_first(in, n)));
    if (loose_name_length(text) > 0) /* "bob, Jo <jo@b>" may be two addresses */
        return SMTP_PATH_SYNTAX;
    struct found f = {.is_mailbox = true};
    *p_r = (struct smtp_path){0};
    if ((kind == SMTP_PATH_RETURN && login_name_split(text, &f)) ||
        (mime_address_each(text, address_collect, &f) && f.n <= 1 && f.is_mailbox))
        status = found_convert(&f, text, kind, default_domain, p_r);
    if (status == SMTP_PATH_OK)
        *used_r = n;
    buf_close(&f.local);
    buf_close(&f.domain);
    return status;
}
