/* The password schemes of other servers (docs/reference/password-hashes.md). Any thread. */

/* CRAM-MD5 stores MD5's internal state, which EVP does not expose, and EVP has MD4 only in the legacy provider. */
#define OPENSSL_SUPPRESS_DEPRECATED

#include "node/identity/auth/schemes.h"

#include "base/auto.h"
#include "base/base64.h"
#include "base/hash.h"
#include "base/split.h"
#include "base/utf8.h"
#include "node/identity/auth/password.h"

#include <crypt.h>
#include <openssl/crypto.h>
#include <openssl/hmac.h>
#include <openssl/md4.h>
#include <openssl/md5.h>

/* Each limit is about a second of CPU time. */
enum {
    ROUNDS_MAX = 1000 * 1000,
    BCRYPT_COST_MAX = 14,
    SCRYPT_WORK_MAX = 1 << 21, /* N * r * p; at most 256 MiB */
};

/* Removes the prefix if it is there. */
static bool skip(struct slice *rest, const char *prefix)
{
    struct slice wanted = slice_str(prefix);
    if (!slice_eq(slice_first(*rest, wanted.n), wanted))
        return false;
    *rest = slice_from(*rest, wanted.n);
    return true;
}

static bool number_take(struct slice *rest, uint8_t separator, uint64_t *n_r)
{
    return slice_u64(split_next(rest, separator), UINT32_MAX, n_r) == 0 && *n_r > 0;
}

static int rounds_check(uint64_t rounds, struct err_detail *e)
{
    if (rounds <= ROUNDS_MAX)
        return 0;
    return err_set(e, ERR_INVALID, SCHEME_EXPENSIVE "it has %llu rounds, and the limit is %d",
                   (unsigned long long)rounds, ROUNDS_MAX);
}

/* ---- crypt(5) ---- */

static int crypt_digest_check(const char *method, struct slice digest, size_t length, struct err_detail *e)
{
    for (size_t i = 0; i < digest.n; i++)
        if (digest.p[i] != '.' && (digest.p[i] == '+' || base64_value(digest.p[i]) < 0))
            return err_set(e, ERR_INVALID, SCHEME_MALFORMED "a %s hash consists of letters, digits, \".\" and \"/\"",
                           method);
    if (digest.n != length)
        return err_set(e, ERR_INVALID, SCHEME_MALFORMED "a %s hash ends with %zu characters, but this one has %zu",
                       method, length, digest.n);
    return 0;
}

/* SALT$DIGEST */
static int crypt_salted_check(const char *method, struct slice rest, size_t salt_max, size_t length,
                              struct err_detail *e)
{
    struct slice salt = split_next(&rest, '$');
    if (salt.n > salt_max)
        return err_set(e, ERR_INVALID, SCHEME_MALFORMED "a %s salt has at most %zu characters", method, salt_max);
    for (size_t i = 0; i < salt.n; i++)
        if (salt.p[i] <= ' ' || salt.p[i] >= 127 || strchr("!*:;\\", salt.p[i]))
            return err_set(e, ERR_INVALID, SCHEME_MALFORMED "the salt has a character that crypt(3) rejects");
    return crypt_digest_check(method, rest, length, e);
}

/* [rounds=N$]SALT$DIGEST */
static int sha_crypt_check(const char *method, struct slice rest, size_t length, struct err_detail *e)
{
    uint64_t rounds = 5000;
    if (skip(&rest, "rounds=") && (skip(&rest, "0") || !number_take(&rest, '$', &rounds) || rounds < 1000))
        return err_set(e, ERR_INVALID, SCHEME_MALFORMED "%s needs at least 1000 rounds", method);
    return rounds_check(rounds, e) ? ERR_INVALID : crypt_salted_check(method, rest, 16, length, e);
}

/* COST$ and the salt and digest in one word */
static int bcrypt_check(struct slice rest, struct err_detail *e)
{
    uint64_t cost;
    if (slice_find(rest, '$') != 2 || !number_take(&rest, '$', &cost) || cost < 4)
        return err_set(e, ERR_INVALID, SCHEME_MALFORMED "a bcrypt cost has two digits, and is at least 04");
    if (cost > BCRYPT_COST_MAX)
        return err_set(e, ERR_INVALID, SCHEME_EXPENSIVE "its bcrypt cost is %u, and the limit is %d", (unsigned)cost,
                       BCRYPT_COST_MAX);
    return crypt_digest_check("bcrypt", rest, 53, e);
}

/* PARAMETERS$SALT$DIGEST. The list has what crypt_gensalt(3) writes for the costs 1 to 8, or 1 to 128 MiB. */
static int yescrypt_check(struct slice rest, struct err_detail *e)
{
    static const char *const costs[] = {"j75$", "j85$", "j7T$", "j8T$", "j9T$", "jAT$", "jBT$", "jCT$"};
    for (size_t i = 0; i < sizeof costs / sizeof costs[0]; i++)
        if (skip(&rest, costs[i]))
            return crypt_salted_check("yescrypt", rest, 86, 43, e);
    if (rest.n < 4)
        return err_set(e, ERR_INVALID, SCHEME_MALFORMED "the yescrypt hash has no salt");
    return err_set(e, ERR_INVALID, SCHEME_EXPENSIVE "only the yescrypt costs 1 to 8 are supported");
}

/* As in Dovecot, the value selects the method, whichever of the crypt schemes is named. */
static int crypt_check(const struct scheme_hash *h, struct err_detail *e)
{
    struct slice rest = h->value;
    if (skip(&rest, "$1$"))
        return crypt_salted_check("MD5-CRYPT", rest, 8, 22, e);
    if (skip(&rest, "$5$"))
        return sha_crypt_check("SHA256-CRYPT", rest, 43, e);
    if (skip(&rest, "$6$"))
        return sha_crypt_check("SHA512-CRYPT", rest, 86, e);
    if (skip(&rest, "$2a$") || skip(&rest, "$2b$") || skip(&rest, "$2x$") || skip(&rest, "$2y$"))
        return bcrypt_check(rest, e);
    if (skip(&rest, "$y$"))
        return yescrypt_check(rest, e);
    if (skip(&rest, "$") || skip(&rest, "_"))
        return err_set(e, ERR_INVALID, SCHEME_UNSUPPORTED "a crypt hash must begin with $1$, $2y$, $5$, $6$ or $y$");
    if (strcmp(h->scheme->name, "CRYPT") != 0 && strcmp(h->scheme->name, "DES-CRYPT") != 0)
        return err_set(e, ERR_INVALID, SCHEME_MALFORMED "a {%s} hash begins with \"$\"; did a shell expand it?",
                       h->scheme->name);
    return crypt_digest_check("DES-CRYPT", rest, 13, e);
}

static bool crypt_verify(const struct scheme_hash *h, struct slice password, struct slice)
{
    AUTO_FREE struct crypt_data *data = mem_zalloc(sizeof *data);
    AUTO_FREE char *text = mem_strndup(password), *setting = mem_strndup(h->value);
    const char *made = crypt_r(text, setting, data);
    bool right = made && strlen(made) == h->value.n && CRYPTO_memcmp(made, setting, h->value.n) == 0;
    mem_wipe(text, password.n);
    mem_wipe(data, sizeof *data);
    return right;
}

/* ---- digests ---- */

/* Whether the value begins with the digest of the parts. */
static bool digest_matches(const struct scheme_hash *h, const struct slice *parts, size_t n)
{
    uint8_t made[EVP_MAX_MD_SIZE];
    EVP_MD_CTX *ctx = EVP_MD_CTX_new();
    bool ok = ctx && EVP_DigestInit_ex(ctx, h->scheme->digest(), NULL) == 1;
    for (size_t i = 0; ok && i < n; i++)
        ok = EVP_DigestUpdate(ctx, parts[i].p, parts[i].n) == 1;
    ok = ok && EVP_DigestFinal_ex(ctx, made, NULL) == 1 && CRYPTO_memcmp(made, h->value.p, h->scheme->size) == 0;
    EVP_MD_CTX_free(ctx);
    return ok;
}

static bool digest_verify(const struct scheme_hash *h, struct slice password, struct slice)
{
    const struct slice parts[] = {password, slice_from(h->value, h->scheme->size)};
    return digest_matches(h, parts, 2);
}

/* MD5(user ":" realm ":" password), RFC 2831 2.1.2.1. Dovecot's realm is the domain, or empty for a bare user name. */
static bool digest_md5_verify(const struct scheme_hash *h, struct slice password, struct slice user)
{
    const struct slice colon = SLICE_LITERAL(":"), name = split_next(&user, '@');
    const struct slice with_realm[] = {name, colon, user, colon, password}, bare[] = {name, colon, colon, password};
    return digest_matches(h, with_realm, 5) || digest_matches(h, bare, 4);
}

static bool md4_verify(const struct scheme_hash *h, struct slice password, struct slice)
{
    uint8_t made[MD4_DIGEST_LENGTH];
    return MD4(password.p, password.n, made) && CRYPTO_memcmp(made, h->value.p, sizeof made) == 0;
}

static bool ntlm_matches(const struct scheme_hash *h, struct slice password, bool utf8)
{
    AUTO_SECRET wide = {};
    buf_reserve(&wide, 2 * password.n);
    for (size_t i = 0; i < password.n;) {
        int32_t code = password.p[i];
        i += utf8 ? (size_t)utf8_step(password.p + i, password.n - i, &code) : 1;
        if (code > 0xffff)
            buf_put_u16(&wide, (uint16_t)(0xd800 + ((code - 0x10000) >> 10)));
        buf_put_u16(&wide, (uint16_t)(code > 0xffff ? 0xdc00 + (code & 0x3ff) : code));
    }
    return md4_verify(h, buf_slice(&wide), (struct slice){0});
}

/* MD4 of the password in UTF-16LE. Windows and Samba convert characters; some programs widen each byte. */
static bool ntlm_verify(const struct scheme_hash *h, struct slice password, struct slice)
{
    return ntlm_matches(h, password, false) || (utf8_valid(password) && ntlm_matches(h, password, true));
}

static void hmac_md5_state(const uint8_t key[MD5_CBLOCK], uint8_t pad, uint8_t out[MD5_DIGEST_LENGTH])
{
    MD5_CTX ctx;
    uint8_t block[MD5_CBLOCK];
    for (size_t i = 0; i < sizeof block; i++)
        block[i] = key[i] ^ pad;
    MD5_Init(&ctx);
    MD5_Transform(&ctx, block);
    put_le32(out, ctx.A);
    put_le32(out + 4, ctx.B);
    put_le32(out + 8, ctx.C);
    put_le32(out + 12, ctx.D);
    mem_wipe(block, sizeof block);
}

/* The states of the outer and the inner MD5 after the key block (RFC 2104 4). */
static bool cram_md5_verify(const struct scheme_hash *h, struct slice password, struct slice)
{
    uint8_t key[MD5_CBLOCK] = {0}, made[2 * MD5_DIGEST_LENGTH];
    if (password.n > sizeof key)
        MD5(password.p, password.n, key);
    else
        memcpy(key, password.p, password.n);
    hmac_md5_state(key, 0x5c, made);
    hmac_md5_state(key, 0x36, made + MD5_DIGEST_LENGTH);
    mem_wipe(key, sizeof key);
    return CRYPTO_memcmp(made, h->value.p, sizeof made) == 0;
}

/* ---- key derivation functions ---- */

struct derived {
    uint64_t rounds;
    uint8_t salt[PASSWORD_HASH_MAX], key[EVP_MAX_MD_SIZE];
    size_t salt_n;
};

/* Returns the number of bytes, or 0 if the text is not base64 or does not fit. */
static size_t base64_take(struct slice text, uint8_t *out, size_t max)
{
    AUTO_BUF bytes = {};
    struct slice decoded = base64_decode(text, max, &bytes) == 0 ? buf_slice(&bytes) : (struct slice){0};
    if (decoded.p)
        memcpy(out, decoded.p, decoded.n);
    return decoded.n;
}

static bool pbkdf2(const struct scheme_hash *h, const struct derived *d, struct slice password, uint8_t *out)
{
    const EVP_MD *digest = h->scheme->digest();
    return PKCS5_PBKDF2_HMAC((const char *)password.p, (int)password.n, d->salt, (int)d->salt_n, (int)d->rounds, digest,
                             EVP_MD_get_size(digest), out) == 1;
}

static int pbkdf2_parse(struct slice rest, struct derived *d, struct err_detail *e)
{
    struct slice salt = skip(&rest, "$1$") ? split_next(&rest, '$') : (struct slice){0};
    if (salt.n == 0 || salt.n > sizeof d->salt || !number_take(&rest, '$', &d->rounds) || hex_decode(rest, d->key, 20))
        return err_set(e, ERR_INVALID, SCHEME_MALFORMED "expected {PBKDF2}$1$SALT$ROUNDS$ and 40 hexadecimal digits");
    memcpy(d->salt, salt.p, salt.n);
    d->salt_n = salt.n;
    return rounds_check(d->rounds, e);
}

static int pbkdf2_check(const struct scheme_hash *h, struct err_detail *e)
{
    return pbkdf2_parse(h->value, &(struct derived){0}, e);
}

static bool pbkdf2_verify(const struct scheme_hash *h, struct slice password, struct slice)
{
    struct derived d = {0};
    uint8_t made[EVP_MAX_MD_SIZE];
    return pbkdf2_parse(h->value, &d, NULL) == 0 && pbkdf2(h, &d, password, made) &&
           CRYPTO_memcmp(made, d.key, 20) == 0;
}

static int scram_parse(const struct scheme_hash *h, struct derived *d, struct err_detail *e)
{
    struct slice rest = h->value;
    size_t size = (size_t)EVP_MD_get_size(h->scheme->digest());
    uint8_t server_key[EVP_MAX_MD_SIZE];
    bool counted = number_take(&rest, ',', &d->rounds);
    d->salt_n = base64_take(split_next(&rest, ','), d->salt, sizeof d->salt);
    if (!counted || d->salt_n == 0 || base64_take(split_next(&rest, ','), d->key, size) != size ||
        base64_take(rest, server_key, size) != size)
        return err_set(e, ERR_INVALID,
                       SCHEME_MALFORMED "expected {%s}ROUNDS,SALT,STORED_KEY,SERVER_KEY with keys of %zu bytes",
                       h->scheme->name, size);
    return rounds_check(d->rounds, e);
}

static int scram_check(const struct scheme_hash *h, struct err_detail *e)
{
    return scram_parse(h, &(struct derived){0}, e);
}

/* StoredKey = H(HMAC(SaltedPassword, "Client Key")), RFC 5802 3. Dovecot does not apply SASLprep. */
static bool scram_verify(const struct scheme_hash *h, struct slice password, struct slice)
{
    struct derived d = {0};
    const EVP_MD *digest = h->scheme->digest();
    const struct slice label = SLICE_LITERAL("Client Key");
    uint8_t salted[EVP_MAX_MD_SIZE], client_key[EVP_MAX_MD_SIZE], made[EVP_MAX_MD_SIZE];
    unsigned size = 0;
    bool right = scram_parse(h, &d, NULL) == 0 && pbkdf2(h, &d, password, salted) &&
                 HMAC(digest, salted, EVP_MD_get_size(digest), label.p, label.n, client_key, &size) &&
                 EVP_Digest(client_key, size, made, NULL, digest, NULL) == 1 && CRYPTO_memcmp(made, d.key, size) == 0;
    mem_wipe(salted, sizeof salted);
    mem_wipe(client_key, sizeof client_key);
    return right;
}

/* The hashes that Merlion wrote before release 0.2.0. */
struct scrypt {
    uint64_t log_n, r, p;
    uint8_t salt[16], key[32];
};

static int scrypt_parse(struct slice rest, struct scrypt *s, struct err_detail *e)
{
    if (!skip(&rest, "$scrypt$ln=") || !number_take(&rest, ',', &s->log_n) || !skip(&rest, "r=") ||
        !number_take(&rest, ',', &s->r) || !skip(&rest, "p=") || !number_take(&rest, '$', &s->p) ||
        hex_decode(split_next(&rest, '$'), s->salt, sizeof s->salt) || hex_decode(rest, s->key, sizeof s->key))
        return err_set(e, ERR_INVALID,
                       SCHEME_MALFORMED "expected $scrypt$ln=N,r=N,p=N$SALT$KEY with 32 and 64 hexadecimal digits");
    if (s->log_n > 20 || s->r > 16 || s->p > 16 || (s->r * s->p) << s->log_n > SCRYPT_WORK_MAX)
        return err_set(e, ERR_INVALID, SCHEME_EXPENSIVE "the limit for scrypt is N * r * p = %d", SCRYPT_WORK_MAX);
    return 0;
}

static int scrypt_check(const struct scheme_hash *h, struct err_detail *e)
{
    return scrypt_parse(h->value, &(struct scrypt){0}, e);
}

static bool scrypt_verify(const struct scheme_hash *h, struct slice password, struct slice)
{
    struct scrypt s = {0};
    uint8_t made[sizeof s.key];
    return scrypt_parse(h->value, &s, NULL) == 0 &&
           EVP_PBE_scrypt((const char *)password.p, password.n, s.salt, sizeof s.salt, (uint64_t)1 << s.log_n, s.r, s.p,
                          (uint64_t)256 * SCRYPT_WORK_MAX, made, sizeof made) == 1 &&
           CRYPTO_memcmp(made, s.key, sizeof made) == 0;
}

static int argon2_check(const struct scheme_hash *h, struct err_detail *e)
{
    return password_argon2_check(h->value, e);
}

/* ---- the table ---- */

static const struct scheme schemes[] = {
    {"ARGON2", NULL, .check = argon2_check},
    {"ARGON2I", NULL, .check = argon2_check},
    {"ARGON2ID", NULL, .check = argon2_check},
    {"SCRYPT", NULL, .check = scrypt_check, .verify = scrypt_verify},
    {"CRYPT", "CRYPT", .check = crypt_check, .verify = crypt_verify},
    {"BLF-CRYPT", "CRYPT", .check = crypt_check, .verify = crypt_verify},
    {"DES-CRYPT", "CRYPT", .check = crypt_check, .verify = crypt_verify},
    {"MD5", "CRYPT", .check = crypt_check, .verify = crypt_verify},
    {"MD5-CRYPT", "CRYPT", .check = crypt_check, .verify = crypt_verify},
    {"SHA256-CRYPT", "CRYPT", .check = crypt_check, .verify = crypt_verify},
    {"SHA512-CRYPT", "CRYPT", .check = crypt_check, .verify = crypt_verify},
    {"PBKDF2", "PBKDF2", .digest = EVP_sha1, .check = pbkdf2_check, .verify = pbkdf2_verify},
    {"SCRAM-SHA-1", "SCRAM-SHA-1", .digest = EVP_sha1, .check = scram_check, .verify = scram_verify},
    {"SCRAM-SHA-256", "SCRAM-SHA-256", .digest = EVP_sha256, .check = scram_check, .verify = scram_verify},
    {"SHA", "SHA", 20, .digest = EVP_sha1, .verify = digest_verify},
    {"SHA1", "SHA1", 20, .digest = EVP_sha1, .verify = digest_verify},
    {"SHA256", "SHA256", 32, .digest = EVP_sha256, .verify = digest_verify},
    {"SHA512", "SHA512", 64, .digest = EVP_sha512, .verify = digest_verify},
    {"SSHA", "SSHA", 20, .salted = true, .digest = EVP_sha1, .verify = digest_verify},
    {"SSHA1", "SSHA1", 20, .salted = true, .digest = EVP_sha1, .verify = digest_verify},
    {"SSHA256", "SSHA256", 32, .salted = true, .digest = EVP_sha256, .verify = digest_verify},
    {"SSHA512", "SSHA512", 64, .salted = true, .digest = EVP_sha512, .verify = digest_verify},
    {"PLAIN-MD5", "LDAP-MD5", 16, .digest = EVP_md5, .verify = digest_verify},
    {"LDAP-MD5", "LDAP-MD5", 16, .digest = EVP_md5, .verify = digest_verify},
    {"SMD5", "SMD5", 16, .salted = true, .digest = EVP_md5, .verify = digest_verify},
    {"DIGEST-MD5", "DIGEST-MD5", 16, .digest = EVP_md5, .verify = digest_md5_verify},
    {"CRAM-MD5", "CRAM-MD5", 32, .verify = cram_md5_verify},
    {"HMAC-MD5", "CRAM-MD5", 32, .verify = cram_md5_verify},
    {"PLAIN-MD4", "PLAIN-MD4", 16, .verify = md4_verify},
    {"NTLM", "NTLM", 16, .verify = ntlm_verify},
};

const struct scheme *scheme_find(struct slice name)
{
    for (size_t i = 0; i < sizeof schemes / sizeof schemes[0]; i++)
        if (slice_ieq(name, slice_str(schemes[i].name)))
            return &schemes[i];
    return NULL;
}
