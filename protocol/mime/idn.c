#include "protocol/mime/idn.h"

#include "base/auto.h"
#include "base/mem.h"
#include "base/split.h"
#include "base/text.h"
#include "base/trim.h"
#include "protocol/mime/line_scan.h"
#include "protocol/mime/text.h"

#include <ctype.h>
#include <idn2.h>
#include <stdlib.h>
#include <utf8proc.h>

enum {
    CONVERTED_MAX = 1024,  /* longer text is no address, and converting it takes quadratic time */
    HEADER_MAX = 64 * 1024 /* bounds the number of conversions */
};

bool idn_is_ascii(struct slice text)
{
    return !line_scan_has_8bit(text);
}

static bool is_convertible(struct slice text)
{
    return text.n <= CONVERTED_MAX && !idn_is_ascii(text) && slice_find(text, 0) == text.n;
}

static void local_write(struct slice local, enum idn_form form, struct buf *out)
{
    utf8proc_uint8_t *normal = NULL;
    utf8proc_ssize_t n = -1;

    if (form != IDN_AS_GIVEN && is_convertible(local))
        n = utf8proc_map(local.p, (utf8proc_ssize_t)local.n, &normal,
                         form == IDN_NFC ? UTF8PROC_COMPOSE | UTF8PROC_STABLE : UTF8PROC_DECOMPOSE);
    buf_append_slice(out, n < 0 ? local : slice_make(normal, (size_t)n));
    free(normal);
}

static void domain_write(struct slice domain, struct buf *out)
{
    char *given = is_convertible(domain) ? mem_strndup(domain) : NULL;
    char *ascii = NULL;
    /* libidn2 maps a no-break space to a space, and a full-width "@" or ">" to the ASCII one. */
    bool converted = given && idn2_to_ascii_8z(given, &ascii, IDN2_NFC_INPUT | IDN2_NONTRANSITIONAL) == IDN2_OK &&
                     !strpbrk(ascii, " \"(),:;<>@[\\]");

    buf_append_slice(out, converted ? slice_str(ascii) : domain);
    idn2_free(ascii);
    mem_free(given);
}

static bool encodes_to(const char *unicode, int flags, struct slice label)
{
    char *ascii = NULL;
    bool same =
        idn2_to_ascii_8z(unicode, &ascii, IDN2_NFC_INPUT | flags) == IDN2_OK && slice_ieq(slice_str(ascii), label);

    idn2_free(ascii);
    return same;
}

static bool is_a_label(struct slice label)
{
    AUTO_FREE char *lower = mem_strndup(label);
    char *unicode = NULL;

    slice_lower(lower, slice_str(lower));
    bool valid = idn2_to_unicode_8z8z(lower, &unicode, 0) == IDN2_OK && !idn_is_ascii(slice_str(unicode)) &&
                 (encodes_to(unicode, IDN2_NONTRANSITIONAL, label) || encodes_to(unicode, IDN2_TRANSITIONAL, label));
    idn2_free(unicode);
    return valid;
}

bool idn_labels_valid(struct slice domain)
{
    while (domain.n > 0) {
        struct slice label = split_next(&domain, '.');
        if (slice_istarts(label, SLICE_LITERAL("xn--")) && (label.n > CONVERTED_MAX || !is_a_label(label)))
            return false;
    }
    return true;
}

void idn_form_write(struct slice address, enum idn_form form, struct buf *out)
{
    const size_t at = last_part_start(address, '@');
    local_write(slice_first(address, at), form, out);
    domain_write(slice_from(address, at), out);
}

void idn_ascii_write(struct slice address, struct buf *out)
{
    idn_form_write(address, IDN_AS_GIVEN, out);
}

bool idn_needs_utf8(struct slice address)
{
    AUTO_BUF text = {};

    if (idn_is_ascii(address))
        return false;
    idn_ascii_write(address, &text);
    return !idn_is_ascii(buf_slice(&text));
}

bool idn_is_same(struct slice a, struct slice b)
{
    AUTO_BUF x = {}, y = {};

    if (idn_is_ascii(a) && idn_is_ascii(b))
        return slice_ieq(a, b);
    idn_form_write(a, IDN_NFC, &x);
    idn_form_write(b, IDN_NFC, &y);
    return slice_ieq(buf_slice(&x), buf_slice(&y));
}

static size_t domain_length(struct slice text)
{
    size_t n = 0;

    while (n < text.n && (text.p[n] >= 0x80 || isalnum(text.p[n]) || text.p[n] == '-' || text.p[n] == '.'))
        n++;
    return n;
}

static void u_labels_write(struct slice domain, struct buf *out)
{
    AUTO_FREE char *given = mem_strndup(domain);
    char *unicode = NULL;
    bool converted = strcasestr(given, "xn--") && idn2_to_unicode_8z8z(given, &unicode, 0) == IDN2_OK &&
                     !idn_is_ascii(slice_str(unicode)) && idn_labels_valid(domain);

    buf_append_slice(out, converted ? slice_str(unicode) : domain);
    idn2_free(unicode);
}

bool idn_respell(struct slice text, struct buf *out)
{
    size_t at = slice_find(text, '@') < text.n ? slice_find(text, '@') + 1 : 0;
    struct slice domain = slice_first(slice_from(text, at), domain_length(slice_from(text, at)));

    if (domain.n == 0 || domain.n > CONVERTED_MAX)
        return false;
    buf_truncate(out, 0);
    buf_append(out, text.p, at);
    (idn_is_ascii(domain) ? u_labels_write : domain_write)(domain, out);
    bool has_domain = buf_len(out) > at; /* IDNA ignores some characters */
    buf_append_slice(out, slice_from(text, at + domain.n));
    return has_domain && !slice_eq(buf_slice(out), text);
}

/* ---- headers ---- */

static bool is_address_field(struct slice name)
{
    (void)slice_iskip(&name, "Resent-");
    return words_have("From Sender Reply-To To Cc Bcc Disposition-Notification-To", name);
}

static void domains_write(struct slice line, struct buf *out)
{
    while (line.n > 0) {
        buf_append_slice(out, slice_take(&line, slice_find(line, '@') + 1));
        domain_write(slice_take(&line, domain_length(line)), out);
    }
}

bool idn_header_write(struct slice header, struct buf *out)
{
    struct header_field field;
    AUTO_BUF text = {};
    size_t done = 0;
    bool is_signed = false;

    if (header.n > HEADER_MAX || idn_is_ascii(header))
        return false;
    for (size_t at = 0; header_next(header, &at, &field);) {
        is_signed |= slice_ieq(field.name, SLICE_LITERAL("DKIM-Signature")) ||
                     slice_ieq(field.name, SLICE_LITERAL("ARC-Message-Signature"));
        if (!is_address_field(field.name))
            continue;
        size_t start = (size_t)(field.line.p - header.p);
        buf_append(&text, header.p + done, start - done);
        domains_write(field.line, &text);
        done = start + field.line.n;
    }
    buf_append_slice(&text, slice_from(header, done));
    bool converted = !is_signed && idn_is_ascii(buf_slice(&text));
    if (converted)
        buf_append_slice(out, buf_slice(&text));
    return converted;
}
