#include "node/identity/auth/foreign.h"

#include "base/auto.h"
#include "base/base64.h"
#include "base/hash.h"
#include "node/identity/auth/schemes.h"

enum {
    NAME_MAX_LENGTH = 30,
    VALUE_MAX = 4 * PASSWORD_MAX,
    SALT_MIN = 4, /* what Dovecot and OpenLDAP write; a shorter salt may be what truncation leaves */
};

enum encoding { ENCODING_DEFAULT, ENCODING_HEX, ENCODING_BASE64 };

/* {NAME.ENCODING}TEXT */
struct parts {
    struct slice name, text; /* name is empty without a prefix */
    enum encoding encoding;
};

static struct slice blanks_skip(struct slice s)
{
    while (s.n && s.p[0] <= ' ')
        s = slice_from(s, 1);
    return s;
}

static struct slice blanks_trim(struct slice s)
{
    while (s.n && s.p[s.n - 1] <= ' ')
        s.n--;
    return blanks_skip(s);
}

static bool name_is(const struct parts *p, const char *name)
{
    return slice_ieq(p->name, slice_str(name));
}

static int split(struct slice given, struct parts *p, struct err_detail *e)
{
    *p = (struct parts){.text = blanks_skip(given)};
    if (p->text.n == 0 || p->text.p[0] != '{')
        return 0;
    size_t end = slice_find(p->text, '}');
    struct slice name = slice_from(slice_first(p->text, end), 1);
    bool valid = end < p->text.n && name.n > 0 && name.n <= NAME_MAX_LENGTH && name.p[0] != '.';
    for (size_t i = 0; valid && i < name.n; i++)
        valid = name.p[i] > ' ' && name.p[i] < 127;
    if (!valid)
        return err_set(e, ERR_INVALID, SCHEME_MALFORMED "expected {SCHEME} at its start");
    p->text = slice_from(p->text, end + 1);
    p->name = slice_first(name, slice_find(name, '.'));
    struct slice suffix = slice_from(name, p->name.n);
    if (slice_ieq(suffix, SLICE_LITERAL(".HEX")))
        p->encoding = ENCODING_HEX;
    else if (slice_ieq(suffix, SLICE_LITERAL(".B64")) || slice_ieq(suffix, SLICE_LITERAL(".BASE64")))
        p->encoding = ENCODING_BASE64;
    else if (suffix.n)
        return err_set(e, ERR_INVALID, SCHEME_UNSUPPORTED "its encoding must be .HEX, .B64 or .BASE64");
    return 0;
}

static int decode(struct slice text, enum encoding encoding, struct buf *out, struct err_detail *e)
{
    if (text.n > VALUE_MAX)
        return err_set(e, ERR_INVALID, SCHEME_UNSUPPORTED "it is too long");
    uint8_t *to = buf_reserve(out, text.n + 1);
    if (encoding == ENCODING_BASE64)
        return base64_decode(text, VALUE_MAX, out) ? err_set(e, ERR_INVALID, SCHEME_MALFORMED "it is not valid base64")
                                                   : 0;
    if (encoding == ENCODING_DEFAULT)
        buf_append_slice(out, text);
    else if (hex_decode(text, to, text.n / 2) == 0)
        buf_commit(out, text.n / 2);
    else
        return err_set(e, ERR_INVALID, SCHEME_MALFORMED "it is not an even number of hexadecimal digits");
    return 0;
}

/* A digest in base64 has only hexadecimal digits less often than once in 10^10, and never with padding. */
static enum encoding encoding_guess(struct slice text)
{
    for (size_t i = 0; i < text.n; i++)
        if (hex_value(text.p[i]) < 0)
            return ENCODING_BASE64;
    return ENCODING_HEX;
}

static const struct scheme *scheme_of(const struct parts *p, struct slice text, struct err_detail *e)
{
    bool modular = text.n > 0 && text.p[0] == '$';
    if (slice_istarts(text, SLICE_LITERAL("$argon2")))
        return scheme_find(SLICE_LITERAL("ARGON2"));
    if (p->name.n == 0 && modular)
        return scheme_find(slice_str(slice_istarts(text, SLICE_LITERAL("$scrypt$")) ? "SCRYPT" : "CRYPT"));
    if (name_is(p, "MD5") && !modular && p->encoding == ENCODING_DEFAULT) /* Dovecot reads both under this name */
        return scheme_find(SLICE_LITERAL("PLAIN-MD5"));
    const struct scheme *scheme = scheme_find(p->name);
    if (scheme)
        return scheme;
    if (p->name.n)
        err_set(e, ERR_INVALID, SCHEME_UNSUPPORTED "the scheme {%.*s} cannot be imported; set a new password",
                (int)p->name.n, (const char *)p->name.p);
    else if (text.n && (text.p[0] == '!' || text.p[0] == '*'))
        err_set(e, ERR_INVALID,
                SCHEME_UNSUPPORTED "\"!\" or \"*\" at its start marks a locked account; remove the mark or set a new "
                                   "password, and use mailctl user lock");
    else /* a DES-CRYPT hash or a bare digest could also be a plaintext password */
        err_set(e, ERR_INVALID,
                SCHEME_UNSUPPORTED "it names no scheme; put Dovecot's default_pass_scheme before it, such as {CRYPT} "
                                   "or {PLAIN-MD5}, or {PLAIN} before a plaintext password");
    return NULL;
}

/* h->value points into bytes. */
static int parse(const struct parts *p, size_t salt_min, struct buf *bytes, struct scheme_hash *h, struct err_detail *e)
{
    struct slice text = blanks_trim(p->text);
    const struct scheme *s = scheme_of(p, text, e);
    if (!s || decode(text, s->size && p->encoding == ENCODING_DEFAULT ? encoding_guess(text) : p->encoding, bytes, e))
        return ERR_INVALID;
    *h = (struct scheme_hash){.scheme = s, .value = buf_slice(bytes)};
    if (s->size == 0 && slice_find(h->value, 0) < h->value.n)
        return err_set(e, ERR_INVALID, SCHEME_MALFORMED "it contains a NUL byte");
    if (s->size == 0)
        return s->check(h, e);
    if (text.n > 0 && text.p[text.n - 1] == '=') /* base64 padding marks the end, so the salt is complete */
        salt_min = 1;
    if (s->salted ? h->value.n >= s->size + salt_min : h->value.n == s->size)
        return 0;
    return err_set(e, ERR_INVALID, SCHEME_MALFORMED "a {%s} hash has %s%zu bytes, but this one has %zu", s->name,
                   s->salted ? "at least " : "", s->size + (s->salted ? salt_min : 0), h->value.n);
}

static void text_copy(struct slice text, struct foreign_password *out)
{
    ENSURE(text.p);
    memcpy(out->text, text.p, text.n);
    out->text[text.n] = 0;
}

/* The stored form has no encoding suffix, and digests in base64. */
static int hash_take(const struct scheme_hash *h, struct foreign_password *out, struct err_detail *e)
{
    AUTO_BUF stored = {};
    int r = 0;
    if (h->scheme->stored)
        buf_printf(&stored, "{%s}", h->scheme->stored);
    if (h->scheme->size)
        base64_encode(h->value, &stored);
    else
        buf_append_slice(&stored, h->value);
    if (buf_len(&stored) >= PASSWORD_HASH_MAX)
        r = err_set(e, ERR_INVALID, SCHEME_UNSUPPORTED "it is longer than %d characters", PASSWORD_HASH_MAX - 1);
    else
        text_copy(buf_slice(&stored), out);
    return r;
}

/* {PLAIN-TRUNC}LENGTH-PASSWORD: the password was cut if it has that length. */
static int plain_take(struct slice password, bool counted, struct foreign_password *out, struct err_detail *e)
{
    size_t dash = slice_find(password, '-');
    uint64_t length;
    if (counted && dash < password.n && slice_u64(slice_first(password, dash), UINT32_MAX, &length) == 0) {
        password = slice_from(password, dash + 1);
        if (password.n == length)
            return err_set(e, ERR_INVALID,
                           SCHEME_UNSUPPORTED "{PLAIN-TRUNC} has only the start of the password; set a new password");
    }
    if (password.n == 0 || password.n > PASSWORD_MAX || slice_find(password, 0) < password.n)
        return err_set(e, ERR_INVALID, "a password must be 1 to %d bytes long, without NUL bytes", PASSWORD_MAX);
    text_copy(password, out);
    return 0;
}

int foreign_take(const char *given, struct foreign_password *out, struct err_detail *e)
{
    struct parts p;
    struct scheme_hash h;
    AUTO_SECRET bytes = {};
    if (split(slice_str(given), &p, e))
        return ERR_INVALID;
    bool counted = name_is(&p, "PLAIN-TRUNC");
    out->plain = counted || name_is(&p, "PLAIN") || name_is(&p, "CLEAR") || name_is(&p, "CLEARTEXT");
    int r = out->plain ? decode(p.encoding == ENCODING_DEFAULT ? p.text : blanks_trim(p.text), p.encoding, &bytes, e)
                       : parse(&p, SALT_MIN, &bytes, &h, e);
    if (r == 0)
        r = out->plain ? plain_take(buf_slice(&bytes), counted, out, e) : hash_take(&h, out, e);
    return r;
}

int foreign_check(const char *given, struct err_detail *e)
{
    struct foreign_password taken;
    int r = foreign_take(given, &taken, e);
    mem_wipe(&taken, sizeof taken);
    return r;
}

/* crypt(3) would stop at a NUL, and HMAC pads its key with them. Earlier releases stored salts of any length. */
bool foreign_verify(struct slice password, struct slice encoded, struct slice user)
{
    struct parts p;
    struct scheme_hash h;
    AUTO_BUF bytes = {};
    return slice_find(password, 0) == password.n && split(encoded, &p, NULL) == 0 &&
           parse(&p, 1, &bytes, &h, NULL) == 0 && h.scheme->verify && h.scheme->verify(&h, password, user);
}
