#include "node/identity/auth/password.h"

#include "base/base64.h"
#include "base/buf.h"
#include "base/hash.h"
#include "base/mem.h"
#include "node/identity/auth/foreign.h"
#include "node/identity/auth/schemes.h"

#include <argon2.h>
#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>

enum { MEMORY_KIB = 19456, MEMORY_LEAST_KIB = 8, LANES = 1, SALT_N = 16, HASH_N = 32 };
/* What a stored hash may ask of us: the product is two or three seconds. */
enum { MEMORY_KIB_MAX = 1 << 20, LANES_MAX = 16, WORK_MAX = 1 << 21 };

/* ---- memory ---- */

/* Fresh memory costs as much again as the hash: some is kept. */
enum { IDLE_MAX = 4 };
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static uint8_t *idle[IDLE_MAX];
static unsigned idle_n;

static int memory_take(uint8_t **memory_r, size_t n)
{
    *memory_r = NULL;
    pthread_mutex_lock(&lock);
    if (n == (size_t)MEMORY_KIB * 1024 && idle_n > 0)
        *memory_r = idle[--idle_n];
    pthread_mutex_unlock(&lock);
    if (!*memory_r)
        *memory_r = malloc(n);
    return *memory_r ? ARGON2_OK : ARGON2_MEMORY_ALLOCATION_ERROR;
}

/* libargon2 has wiped it. */
static void memory_give(uint8_t *memory, size_t n)
{
    pthread_mutex_lock(&lock);
    bool kept = n == (size_t)MEMORY_KIB * 1024 && idle_n < IDLE_MAX;
    if (kept)
        idle[idle_n++] = memory;
    pthread_mutex_unlock(&lock);
    if (!kept)
        free(memory);
}

/* ---- hashes ---- */

/* "$argon2id$v=19$m=19456,t=2,p=1$SALT$HASH", both in base64 without its padding. */
struct hash {
    unsigned memory_kib, passes, lanes;
    uint8_t salt[64], out[64];
    size_t salt_n, out_n;
    bool argon2i;  /* imported; the others are Argon2id */
    size_t length; /* of the text that was parsed */
};

static size_t bytes_parse(const char *text, uint8_t *out, size_t max)
{
    char padded[100];
    AUTO_BUF b = {};
    size_t n = strlen(text);
    if (n == 0 || n > 88)
        return 0;
    snprintf(padded, sizeof padded, "%s%s", text, n % 4 == 2 ? "==" : n % 4 == 3 ? "=" : "");
    size_t got = base64_decode(slice_str(padded), max, &b) == 0 ? buf_len(&b) : 0;
    if (got > 0)
        memcpy(out, buf_slice(&b).p, got);
    return got;
}

static bool fields_parse(struct slice encoded, struct hash *h)
{
    char text[PASSWORD_HASH_MAX], type[3], salt[90], out[90];
    int length = 0;
    if (encoded.n >= PASSWORD_HASH_MAX)
        return false;
    slice_copy(text, sizeof text, encoded);
    int fields = sscanf(text, "$argon2%2[id]$v=19$m=%9u,t=%9u,p=%9u$%88[A-Za-z0-9+/]$%88[A-Za-z0-9+/]%n", type,
                        &h->memory_kib, &h->passes, &h->lanes, salt, out, &length);
    if (fields != 6 || (strcmp(type, "i") != 0 && strcmp(type, "id") != 0))
        return false;
    h->argon2i = type[1] == 0;
    h->length = (size_t)length;
    h->salt_n = bytes_parse(salt, h->salt, sizeof h->salt);
    h->out_n = bytes_parse(out, h->out, sizeof h->out);
    return h->salt_n > 0 && h->out_n > 0;
}

static bool is_affordable(const struct hash *h)
{
    return h->memory_kib <= MEMORY_KIB_MAX && h->passes <= PASSWORD_COST_MAX && h->lanes <= LANES_MAX &&
           (uint64_t)h->memory_kib * h->passes <= WORK_MAX;
}

static bool parse(struct slice encoded, struct hash *h)
{
    return fields_parse(encoded, h) && is_affordable(h);
}

/* Of h's parameters and salt. */
static int compute(const struct hash *h, struct slice password, uint8_t *out)
{
    argon2_context c = {.out = out,
                        .outlen = (uint32_t)h->out_n,
                        .pwd = (uint8_t *)(uintptr_t)password.p,
                        .pwdlen = (uint32_t)password.n,
                        .salt = (uint8_t *)(uintptr_t)h->salt,
                        .saltlen = (uint32_t)h->salt_n,
                        .t_cost = h->passes,
                        .m_cost = h->memory_kib,
                        .lanes = h->lanes,
                        .threads = h->lanes,
                        .version = ARGON2_VERSION_13,
                        .allocate_cbk = memory_take,
                        .free_cbk = memory_give};
    int r = argon2_ctx(&c, h->argon2i ? Argon2_i : Argon2_id);
    return r == ARGON2_OK ? 0 : r == ARGON2_MEMORY_ALLOCATION_ERROR ? ERR_NOMEM : ERR_INVALID;
}

static void bytes_write(const uint8_t *p, size_t n, struct buf *out)
{
    base64_encode(slice_make(p, n), out);
    while (buf_len(out) > 0 && buf_slice(out).p[buf_len(out) - 1] == '=')
        buf_truncate(out, buf_len(out) - 1);
}

static int hash_make(struct slice password, unsigned memory_kib, unsigned cost, char out[PASSWORD_HASH_MAX])
{
    struct hash h = {.memory_kib = memory_kib, .passes = cost, .lanes = LANES, .salt_n = SALT_N, .out_n = HASH_N};
    AUTO_BUF text = {};
    if (password.n == 0 || password.n > PASSWORD_MAX)
        return ERR_INVALID;
    random_bytes(h.salt, SALT_N);
    int rv = compute(&h, password, h.out);
    if (rv != 0)
        return rv;
    buf_printf(&text, "$argon2id$v=19$m=%u,t=%u,p=%u$", h.memory_kib, h.passes, h.lanes);
    bytes_write(h.salt, SALT_N, &text);
    buf_append_byte(&text, '$');
    bytes_write(h.out, HASH_N, &text);
    ENSURE(buf_len(&text) < PASSWORD_HASH_MAX);
    memcpy(out, buf_slice(&text).p, buf_len(&text));
    out[buf_len(&text)] = 0;
    return 0;
}

int password_hash(struct slice password, unsigned cost, char out[PASSWORD_HASH_MAX])
{
    return hash_make(password, MEMORY_KIB, cost, out);
}

int password_hash_random(struct slice password, char out[PASSWORD_HASH_MAX])
{
    return hash_make(password, MEMORY_LEAST_KIB, 1, out);
}

bool password_verify(struct slice password, struct slice encoded, struct slice user, unsigned cost)
{
    char text[PASSWORD_HASH_MAX];
    uint8_t out[64];
    struct hash h;
    bool fits = password.n > 0 && password.n <= PASSWORD_MAX;
    bool known = fits && parse(encoded, &h);
    if (known && compute(&h, password, out) == 0 && CRYPTO_memcmp(out, h.out, h.out_n) == 0)
        return true;
    if (known && h.memory_kib >= MEMORY_KIB)
        return false;
    if (fits && !known && foreign_verify(password, encoded, user))
        return true;
    password_hash(SLICE_LITERAL("somebody"), cost, text);
    return false;
}

/* Argon2's output can have any length, so a truncated hash may be well-formed. Programs write 16, or 32 and more bytes. */
int password_argon2_check(struct slice encoded, struct err_detail *e)
{
    struct hash h;
    while (encoded.n > 0 && encoded.p[encoded.n - 1] == '=') /* releases stored hashes with base64 padding */
        encoded.n--;
    if (!fields_parse(encoded, &h) || h.length != encoded.n || h.salt_n < ARGON2_MIN_SALT_LENGTH || h.passes == 0 ||
        h.lanes == 0 || h.memory_kib / MEMORY_LEAST_KIB < h.lanes)
        return err_set(e, ERR_INVALID,
                       SCHEME_MALFORMED "expected $argon2id$ or $argon2i$, then v=19$m=N,t=N,p=N$SALT$HASH");
    if (h.out_n < HASH_N && h.out_n != 16 && h.out_n != 20 && h.out_n != 24)
        return err_set(e, ERR_INVALID,
                       SCHEME_MALFORMED
                       "an Argon2 hash ends with 16, 20, 24 or at least %d bytes, but this one has %zu",
                       HASH_N, h.out_n);
    if (!is_affordable(&h))
        return err_set(e, ERR_INVALID, SCHEME_EXPENSIVE "the limits for Argon2 are m=%d, t=%d, p=%d and m * t = %d",
                       MEMORY_KIB_MAX, PASSWORD_COST_MAX, LANES_MAX, WORK_MAX);
    return 0;
}

bool password_is_weak(struct slice encoded, unsigned cost)
{
    struct hash h;
    return !parse(encoded, &h) || h.argon2i || h.memory_kib < MEMORY_KIB || h.passes < cost;
}

/* scrypt (RFC 7914) with little memory: N = 64, r = 8, p = 1. */
struct login_proof password_proof(struct slice password, uint64_t account, struct slice encoded)
{
    struct login_proof proof;
    AUTO_BUF salt = {};
    buf_put_u64(&salt, account);
    buf_append_slice(&salt, encoded);
    password = slice_first(password, PASSWORD_MAX);
    if (EVP_PBE_scrypt((const char *)password.p, password.n, buf_slice(&salt).p, buf_len(&salt), 64, 8, 1, 1 << 20,
                       proof.bytes, sizeof proof.bytes) != 1)
        mem_lacking(0);
    return proof;
}

void password_hash_unknown(char out[PASSWORD_HASH_MAX])
{
    uint8_t password[32];
    random_bytes(password, sizeof password);
    ENSURE(password_hash_random(slice_make(password, sizeof password), out) == 0);
    mem_wipe(password, sizeof password);
}
