#include "base/hash.h"

#include "base/buf.h"
#include "base/err.h"

#include <openssl/evp.h>
#include <pthread.h>
#include <sys/random.h>
#include <xxhash.h>
#if defined(__x86_64__) && __has_include(<xxh_x86dispatch.h>)
#include <xxh_x86dispatch.h> /* the same sums, by the widest registers that the processor has */
#endif

static EVP_MD *fetched;

static void fetch(void)
{
    fetched = EVP_MD_fetch(NULL, "SHA256", NULL);
}

/* EVP_sha256() is looked up by its name at each use, which takes longer than hashing a header. */
static const EVP_MD *sha256(void)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    pthread_once(&once, fetch);
    return fetched ? fetched : EVP_sha256();
}

struct body_hash body_hash_of(struct slice body)
{
    struct body_hash h;
    ENSURE(EVP_Digest(body.p ? body.p : (const uint8_t *)"", body.n, h.b, NULL, sha256(), NULL) == 1);
    return h;
}

static EVP_MD_CTX *hasher_context(struct body_hasher *h)
{
    if (!h->context) {
        h->context = EVP_MD_CTX_new();
        ENSURE(h->context && EVP_DigestInit_ex(h->context, sha256(), NULL) == 1);
    }
    return h->context;
}

void body_hasher_feed(struct body_hasher *h, struct slice octets)
{
    ENSURE(EVP_DigestUpdate(hasher_context(h), octets.p, octets.n) == 1);
}

struct body_hash body_hasher_end(struct body_hasher *h)
{
    struct body_hash name;
    ENSURE(EVP_DigestFinal_ex(hasher_context(h), name.b, NULL) == 1);
    body_hasher_drop(h);
    return name;
}

void body_hasher_drop(struct body_hasher *h)
{
    EVP_MD_CTX_free(h->context);
    h->context = NULL;
}

void hex_encode(struct slice in, char *out)
{
    static const char digits[] = "0123456789abcdef";
    for (size_t i = 0; i < in.n; i++) {
        out[2 * i] = digits[in.p[i] >> 4];
        out[2 * i + 1] = digits[in.p[i] & 15];
    }
    out[2 * in.n] = 0;
}

int hex_value(uint8_t c)
{
    if (c >= '0' && c <= '9')
        return c - '0';
    c |= 0x20;
    return c >= 'a' && c <= 'f' ? c - 'a' + 10 : -1;
}

int hex_decode(struct slice in, uint8_t *out, size_t out_n)
{
    if (in.n != 2 * out_n)
        return ERR_INVALID;
    for (size_t i = 0; i < out_n; i++) {
        int high = hex_value(in.p[2 * i]), low = hex_value(in.p[2 * i + 1]);
        if (high < 0 || low < 0)
            return ERR_INVALID;
        out[i] = (uint8_t)(high << 4 | low);
    }
    return 0;
}

uint64_t checksum64(struct slice s)
{
    return XXH3_64bits(s.p, s.n);
}

static struct sum128 sum_of(XXH128_hash_t h)
{
    return (struct sum128){.lo = h.low64, .hi = h.high64};
}

struct sum128 checksum128(struct slice a)
{
    return sum_of(XXH3_128bits(a.p, a.n));
}

static XXH3_state_t *sum_state(struct sum_hasher *h)
{
    if (!h->state) {
        h->state = XXH3_createState();
        ENSURE(h->state && XXH3_128bits_reset(h->state) == XXH_OK);
    }
    return h->state;
}

void sum_hasher_feed(struct sum_hasher *h, struct slice octets)
{
    ENSURE(XXH3_128bits_update(sum_state(h), octets.p, octets.n) == XXH_OK);
}

struct sum128 sum_hasher_end(struct sum_hasher *h)
{
    struct sum128 sum = sum_of(XXH3_128bits_digest(sum_state(h)));
    sum_hasher_drop(h);
    return sum;
}

void sum_hasher_drop(struct sum_hasher *h)
{
    XXH3_freeState(h->state);
    h->state = NULL;
}

void random_bytes(void *p, size_t n)
{
    uint8_t *at = p;
    while (n) {
        size_t part = n < 256 ? n : 256; /* never interrupted or short up to 256 */
        ENSURE(getrandom(at, part, 0) == (ssize_t)part);
        at += part;
        n -= part;
    }
}

uint64_t checksum64_pair(uint64_t a, uint64_t b)
{
    uint8_t both[16];
    put_le64(both, a);
    put_le64(both + 8, b);
    return checksum64(slice_make(both, sizeof both));
}
