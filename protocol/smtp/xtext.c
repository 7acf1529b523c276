#include "protocol/smtp/xtext.h"

#include "base/err.h"
#include "base/hash.h"
#include "base/split.h"
#include "base/utf8.h"

#include <utf8proc.h>

static const char *const notify_names[] = {"NEVER", "SUCCESS", "FAILURE", "DELAY"}; /* by bit of enum smtp_notify */

int smtp_notify_parse(struct slice value, uint32_t *notify_r)
{
    uint32_t notify = 0;

    while (value.n > 0) {
        const struct slice word = split_next(&value, ',');
        uint32_t bit = 0;
        for (uint32_t i = 0; i < 4; i++)
            if (slice_ieq(word, slice_str(notify_names[i])))
                bit = 1u << i;
        if (bit == 0 && word.n > 0)
            return ERR_INVALID;
        notify |= bit;
    }
    if (notify == 0 || ((notify & SMTP_NOTIFY_NEVER) && notify != SMTP_NOTIFY_NEVER))
        return ERR_INVALID;
    *notify_r = notify;
    return 0;
}

void smtp_notify_write(uint32_t notify, struct buf *out)
{
    const char *comma = "";

    if (notify & SMTP_NOTIFY_NEVER)
        notify = SMTP_NOTIFY_NEVER;
    for (uint32_t i = 0; i < 4; i++)
        if (notify & 1u << i) {
            buf_printf(out, "%s%s", comma, notify_names[i]);
            comma = ",";
        }
}

/* ---- xtext = *( xchar / "+" 2HEXDIG ); lower-case digits and an unencoded "=" are accepted too ---- */

static bool is_xchar(uint8_t c)
{
    return c > ' ' && c < 0x7f && c != '+' && c != '=';
}

/* RFC 3461 4.4 wants printable ASCII in ENVID; we hold ORCPT to it as well. */
static int xtext_decode(struct slice in, struct buf *out)
{
    for (size_t i = 0; i < in.n; i++) {
        int c = in.p[i];
        if (c == '+') {
            if (in.n - i < 3 || hex_value(in.p[i + 1]) < 0 || hex_value(in.p[i + 2]) < 0)
                return ERR_INVALID;
            c = hex_value(in.p[i + 1]) * 16 + hex_value(in.p[i + 2]);
            if (c < ' ' || c >= 0x7f)
                return ERR_INVALID;
            i += 2;
        } else if (!is_xchar(in.p[i]) && c != '=') {
            return ERR_INVALID;
        }
        buf_append_byte(out, (uint8_t)c);
    }
    return 0;
}

void smtp_xtext_write(struct slice plain, struct buf *out)
{
    for (size_t i = 0; i < plain.n; i++) {
        if (is_xchar(plain.p[i]))
            buf_append_byte(out, plain.p[i]);
        else
            buf_printf(out, "+%02X", plain.p[i]);
    }
}

int smtp_envid_parse(struct slice value, struct buf *out)
{
    size_t before = buf_len(out);

    if (value.n == 0 || value.n > SMTP_ENVID_MAX || xtext_decode(value, out) != 0) {
        buf_truncate(out, before);
        return ERR_INVALID;
    }
    return 0;
}

/* ---- "utf-8" addresses: QCHAR, raw UTF-8 or "\x{HEX}" ---- */

static bool is_qchar(uint8_t c)
{
    return is_xchar(c) && c != '\\';
}

/* "\x{" 2*6HEXDIG "}". Returns its octets, 0: malformed. */
static size_t embedded_take(struct slice in, struct buf *out)
{
    uint32_t c = 0;
    size_t i = 3;

    if (in.n < 6 || memcmp(in.p, "\\x{", 3) != 0)
        return 0;
    for (; i < in.n && i < 9 && hex_value(in.p[i]) >= 0; i++)
        c = c * 16 + (uint32_t)hex_value(in.p[i]);
    if (i < 5 || i >= in.n || in.p[i] != '}')
        return 0;
    if (c < ' ' || (c >= 0x7f && c < 0xa0) || c > 0x10ffff || (c >= 0xd800 && c < 0xe000))
        return 0;
    buf_commit(out, (size_t)utf8proc_encode_char((utf8proc_int32_t)c, buf_reserve(out, 4)));
    return i + 1;
}

/* C1 controls are C2 80 to C2 9F. */
static bool is_c1_control(struct slice in, size_t i)
{
    return in.p[i] == 0xc2 && i + 1 < in.n && in.p[i + 1] < 0xa0;
}

static size_t ascii_length(struct slice in)
{
    size_t n = 0;

    while (n < in.n && in.p[n] < 0x80)
        n++;
    return n;
}

/* xtext with raw UTF-8 in it. */
static int mixed_decode(struct slice in, struct buf *out)
{
    if (!utf8_valid(in))
        return ERR_INVALID;
    for (size_t n; in.n > 0; in = slice_from(in, n + 1)) {
        n = ascii_length(in);
        if (xtext_decode(slice_first(in, n), out) != 0 || (n < in.n && is_c1_control(in, n)))
            return ERR_INVALID;
        buf_append_slice(out, slice_first(slice_from(in, n), 1));
    }
    return 0;
}

static int utf8_decode(struct slice in, struct buf *out)
{
    if (!utf8_valid(in))
        return ERR_INVALID;
    for (size_t i = 0; i < in.n;) {
        if (in.p[i] == '\\') {
            size_t n = embedded_take(slice_from(in, i), out);
            if (n == 0)
                return ERR_INVALID;
            i += n;
            continue;
        }
        if (is_c1_control(in, i) || (in.p[i] < 0x80 && !is_qchar(in.p[i])))
            return ERR_INVALID;
        buf_append_byte(out, in.p[i++]);
    }
    return 0;
}

static void utf8_encode(struct slice in, bool raw, struct buf *out)
{
    int32_t code = 0;

    while (in.n > 0) {
        const struct slice character = utf8_take(&in, &code);
        ENSURE(code >= 0); /* the caller looked */
        if (code < 0x80 ? is_qchar((uint8_t)code) : raw)
            buf_append_slice(out, character);
        else
            buf_printf(out, "\\x{%02X}", (unsigned)code);
    }
}

/* addr-type ";" …: an atom (RFC 3461 4.2). Returns the octets before the semicolon, 0: malformed. */
static size_t type_length(struct slice s)
{
    size_t n = slice_span_alnum(s, "-");
    return n < s.n && n <= 20 && s.p[n] == ';' ? n : 0;
}

static bool type_is_utf8(struct slice s, size_t n)
{
    return slice_ieq(slice_first(s, n), SLICE_LITERAL("utf-8"));
}

int smtp_orcpt_parse(struct slice value, struct buf *out)
{
    size_t before = buf_len(out), n = type_length(value);
    struct slice address = slice_from(value, n + 1);

    if (n == 0 || value.n > SMTP_ORCPT_MAX)
        return ERR_INVALID;
    if (address.n == 0)
        return 0;
    bool is_mislabeled = slice_istarts(value, SLICE_LITERAL("rfc822;")) && ascii_length(address) < address.n;
    buf_append_slice(out, is_mislabeled ? SLICE_LITERAL("utf-8;") : slice_first(value, n + 1));
    int rv = is_mislabeled            ? mixed_decode(address, out)
             : type_is_utf8(value, n) ? utf8_decode(address, out)
                                      : xtext_decode(address, out);
    if (rv != 0)
        buf_truncate(out, before);
    return rv;
}

bool smtp_orcpt_write(struct slice plain, bool utf8, struct buf *out)
{
    size_t n = type_length(plain);
    struct slice address = slice_from(plain, n + 1);

    if (n == 0 || address.n == 0 || (type_is_utf8(plain, n) && !utf8_valid(address)))
        return false;
    buf_append(out, plain.p, n + 1);
    if (type_is_utf8(plain, n))
        utf8_encode(address, utf8, out);
    else
        smtp_xtext_write(address, out);
    return true;
}

void smtp_mail_dsn_write(bool ret_full, bool ret_headers, struct slice envid, struct buf *out)
{
    if (ret_full || ret_headers)
        buf_append_str(out, ret_full ? " RET=FULL" : " RET=HDRS");
    if (envid.n > 0) {
        buf_append_str(out, " ENVID=");
        smtp_xtext_write(envid, out);
    }
}

void smtp_rcpt_dsn_write(uint32_t notify, struct slice orcpt, bool utf8, struct buf *out)
{
    if (notify != 0) {
        buf_append_str(out, " NOTIFY=");
        smtp_notify_write(notify, out);
    }
    size_t without_orcpt = buf_len(out);
    buf_append_str(out, " ORCPT=");
    if (!smtp_orcpt_write(orcpt, utf8, out))
        buf_truncate(out, without_orcpt);
}
