#include "node/auth/foreign.h"

#include "base/base64.h"
#include "base/buf.h"
#include "base/mem.h"

#include <crypt.h>
#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

enum { ROUNDS_MAX = 500 * 1000, BLOWFISH_COST_MAX = 14 };

/* ---- what crypt(3) makes ---- */

static bool number_within(const char *text, unsigned long most)
{
    char *end;
    unsigned long n = strtoul(text, &end, 10);
    return end > text && *end == '$' && n <= most;
}

/* Of a kind that is known, and not dearer than that. yescrypt: as Debian makes them. */
static bool crypt_is_fine(const char *hash)
{
    if (strncmp(hash, "$2a$", 4) == 0 || strncmp(hash, "$2b$", 4) == 0 || strncmp(hash, "$2y$", 4) == 0)
        return number_within(hash + 4, BLOWFISH_COST_MAX) && strlen(hash) == 60;
    if (strncmp(hash, "$5$", 3) == 0 || strncmp(hash, "$6$", 3) == 0)
        return strncmp(hash + 3, "rounds=", 7) != 0 || number_within(hash + 10, ROUNDS_MAX);
    return strncmp(hash, "$1$", 3) == 0 || strncmp(hash, "$y$j9T$", 7) == 0;
}

static bool crypt_verify(struct slice password, const char *hash)
{
    struct crypt_data *data = mem_zalloc(sizeof *data);
    char *text = mem_strndup(password);
    const char *made = strlen(text) == password.n ? crypt_r(text, hash, data) : NULL;
    bool right = made && made[0] != '*' && strlen(made) == strlen(hash) && CRYPTO_memcmp(made, hash, strlen(hash)) == 0;
    mem_wipe(text, password.n);
    mem_free(text);
    mem_wipe(data, sizeof *data);
    mem_free(data);
    return right;
}

/* ---- digests ---- */

struct digest {
    uint8_t out[EVP_MAX_MD_SIZE];
    size_t out_n;
    struct buf all; /* and the salt behind it */
    const EVP_MD *kind;
};

static bool digest_parse(const char *scheme, const char *text, struct digest *d)
{
    static const struct {
        const char *name;
        const EVP_MD *(*kind)(void);
    } kinds[] = {{"SHA", EVP_sha1}, {"SHA1", EVP_sha1}, {"SHA256", EVP_sha256}, {"SHA512", EVP_sha512}};
    bool salted = scheme[0] == 'S' && scheme[1] == 'S';
    *d = (struct digest){0};
    for (size_t i = 0; i < sizeof kinds / sizeof kinds[0]; i++)
        if (strcmp(scheme + salted, kinds[i].name) == 0)
            d->kind = kinds[i].kind();
    if (!d->kind || base64_decode(slice_str(text), PASSWORD_HASH_MAX, &d->all) != 0)
        return false;
    d->out_n = (size_t)EVP_MD_get_size(d->kind);
    return salted ? buf_len(&d->all) > d->out_n : buf_len(&d->all) == d->out_n;
}

static bool digest_verify(struct slice password, const char *scheme, const char *text)
{
    struct digest d;
    EVP_MD_CTX *x = EVP_MD_CTX_new();
    bool right = x && digest_parse(scheme, text, &d);
    if (right) {
        struct slice salt = slice_from(buf_slice(&d.all), d.out_n);
        right = EVP_DigestInit_ex(x, d.kind, NULL) == 1 && EVP_DigestUpdate(x, password.p, password.n) == 1 &&
                EVP_DigestUpdate(x, salt.p, salt.n) == 1 && EVP_DigestFinal_ex(x, d.out, NULL) == 1 &&
                CRYPTO_memcmp(d.out, buf_slice(&d.all).p, d.out_n) == 0;
    }
    if (x)
        buf_close(&d.all);
    EVP_MD_CTX_free(x);
    return right;
}

/* ---- schemes ---- */

struct scheme {
    char name[20]; /* in capitals; "CRYPT" where it was left out */
    char hash[PASSWORD_HASH_MAX];
};

static bool split(struct slice encoded, struct scheme *s)
{
    size_t end = slice_find(encoded, '}');
    bool named = encoded.n && encoded.p[0] == '{' && end < encoded.n && end < sizeof s->name;
    struct slice hash = named ? slice_from(encoded, end + 1) : encoded;
    snprintf(s->name, sizeof s->name, "%.*s", named ? (int)end - 1 : 5, named ? (const char *)encoded.p + 1 : "CRYPT");
    for (char *c = s->name; *c; c++)
        *c = *c >= 'a' && *c <= 'z' ? (char)(*c - 'a' + 'A') : *c;
    if (hash.n >= sizeof s->hash)
        return false;
    snprintf(s->hash, sizeof s->hash, "%.*s", (int)hash.n, (const char *)hash.p);
    return true;
}

static bool is_crypt(const char *scheme)
{
    return strcmp(scheme, "CRYPT") == 0 || strcmp(scheme, "BLF-CRYPT") == 0 || strcmp(scheme, "SHA512-CRYPT") == 0 ||
           strcmp(scheme, "SHA256-CRYPT") == 0 || strcmp(scheme, "MD5-CRYPT") == 0;
}

int foreign_take(const char *given, char out[PASSWORD_HASH_MAX], struct err_detail *e)
{
    struct scheme s;
    struct digest d = {0};
    bool fits = split(slice_str(given), &s);
    if (fits && strncmp(s.hash, "$argon2id$", 10) == 0) {
        snprintf(out, PASSWORD_HASH_MAX, "%s", s.hash);
        return password_is_hash(slice_str(out))
                   ? 0
                   : err_set(e, ERR_INVALID, "the password hash is malformed or too expensive to verify");
    }
    if (fits && is_crypt(s.name)) {
        fits = crypt_is_fine(s.hash) && snprintf(out, PASSWORD_HASH_MAX, "{CRYPT}%s", s.hash) < PASSWORD_HASH_MAX;
    } else if (fits) {
        fits = digest_parse(s.name, s.hash, &d) &&
               snprintf(out, PASSWORD_HASH_MAX, "{%s}%s", s.name, s.hash) < PASSWORD_HASH_MAX;
        buf_close(&d.all);
    }
    return fits
               ? 0
               : err_set(
                     e, ERR_INVALID,
                     "the password hash is unsupported or too expensive to verify: supported schemes include ARGON2ID, "
                     "BLF-CRYPT, SHA512-CRYPT, SHA256-CRYPT and SSHA512; write a plaintext password as {PLAIN}…");
}

const char *foreign_plain(const char *given)
{
    static const char *const names[] = {"{PLAIN}", "{CLEAR}", "{CLEARTEXT}"};
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++)
        if (strncasecmp(given, names[i], strlen(names[i])) == 0)
            return given + strlen(names[i]);
    return NULL;
}

int foreign_check(const char *given, struct err_detail *e)
{
    char hash[PASSWORD_HASH_MAX];
    const char *plain = foreign_plain(given);
    size_t n = plain ? strlen(plain) : 0;
    if (!plain)
        return foreign_take(given, hash, e);
    return n > 0 && n <= PASSWORD_MAX ? 0
                                      : err_set(e, ERR_INVALID, "a password must be 1 to %d bytes long", PASSWORD_MAX);
}

bool foreign_is(struct slice encoded)
{
    return encoded.n > 0 && encoded.p[0] == '{';
}

bool foreign_verify(struct slice password, struct slice encoded)
{
    struct scheme s;
    if (!split(encoded, &s))
        return false;
    return is_crypt(s.name) ? crypt_is_fine(s.hash) && crypt_verify(password, s.hash)
                            : digest_verify(password, s.name, s.hash);
}
