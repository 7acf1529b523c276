/* A sealed secret: u8 1, u32 number of the key, 12 random octets, ciphertext, 16 octets that authenticate all, and the name. */
#include "replication/identity/internal.h"

#include "base/gcm.h"
#include "base/hash.h"
#include "base/mem.h"

#include <inttypes.h>
#include <pthread.h>

enum { FORMAT = 1, NONCE_AT = 1 + 4, HEAD_N = NONCE_AT + GCM_NONCE_SIZE };

struct seal {
    pthread_mutex_t lock;
    struct seal_keys keys;
    unsigned kept;
    uint32_t seals; /* this one, when it is here */
};

static const struct seal_key *key_find(const struct seal_keys *k, uint32_t number)
{
    for (unsigned i = 0; i < k->n; i++)
        if (k->keys[i].number == number)
            return &k->keys[i];
    return NULL;
}

/* Numbers are random: two leaders may each make one. */
uint32_t seal_keys_make(struct seal_keys *k)
{
    struct seal_key new = {0};
    if (k->n == SEAL_KEYS_MAX)
        return 0;
    while (new.number == 0 || key_find(k, new.number))
        random_bytes(&new.number, sizeof new.number);
    random_bytes(new.key, SEAL_KEY_N);
    k->keys[k->n++] = new;
    mem_wipe(new.key, sizeof new.key);
    return new.number;
}

void seal_keys_write(const struct seal_keys *k, struct buf *out)
{
    char hex[2 * SEAL_KEY_N + 1];
    buf_append_str(out, "seal 1\n");
    for (unsigned i = 0; i < k->n; i++) {
        hex_encode(slice_make(k->keys[i].key, SEAL_KEY_N), hex);
        buf_printf(out, "key %" PRIu32 " %s\n", k->keys[i].number, hex);
    }
    mem_wipe(hex, sizeof hex);
}

static bool key_read(struct slice line, struct seal_key *k)
{
    struct slice rest = slice_from(line, 4), number = slice_first(rest, slice_find(rest, ' '));
    struct slice hex = slice_from(rest, number.n + 1);
    uint64_t n;
    if (!slice_eq(slice_first(line, 4), SLICE_LITERAL("key ")) || slice_u64(number, UINT32_MAX, &n) != 0 ||
        hex.n != 2 * SEAL_KEY_N || hex_decode(hex, k->key, SEAL_KEY_N) != 0)
        return false;
    k->number = (uint32_t)n;
    return true;
}

int seal_keys_read(struct slice text, struct seal_keys *k_r)
{
    *k_r = (struct seal_keys){0};
    struct slice head = slice_first(text, slice_find(text, '\n')), rest = slice_from(text, head.n + 1);
    if (!slice_eq(head, SLICE_LITERAL("seal 1")))
        return ERR_CORRUPT;
    while (rest.n) {
        struct slice line = slice_first(rest, slice_find(rest, '\n'));
        if (k_r->n == SEAL_KEYS_MAX || !key_read(line, &k_r->keys[k_r->n]))
            return ERR_CORRUPT;
        k_r->n++;
        rest = slice_from(rest, line.n + 1);
    }
    return k_r->n ? 0 : ERR_CORRUPT;
}

struct seal *seal_new(const struct seal_keys *k)
{
    struct seal *s = mem_zalloc(sizeof *s);
    pthread_mutex_init(&s->lock, NULL);
    s->keys = *k;
    s->kept = k->n;
    return s;
}

void seal_free(struct seal **s)
{
    if (*s) {
        pthread_mutex_destroy(&(*s)->lock);
        mem_wipe(&(*s)->keys, sizeof(*s)->keys);
    }
    mem_free(PTR_TAKE(*s));
}

void seal_get(struct seal *s, struct seal_keys *k_r)
{
    pthread_mutex_lock(&s->lock);
    *k_r = s->keys;
    pthread_mutex_unlock(&s->lock);
}

uint32_t seal_make(struct seal *s)
{
    pthread_mutex_lock(&s->lock);
    uint32_t number = seal_keys_make(&s->keys);
    pthread_mutex_unlock(&s->lock);
    return number;
}

void seal_add(struct seal *s, const struct seal_keys *told)
{
    pthread_mutex_lock(&s->lock);
    for (unsigned i = 0; i < told->n && s->keys.n < SEAL_KEYS_MAX; i++)
        if (!key_find(&s->keys, told->keys[i].number))
            s->keys.keys[s->keys.n++] = told->keys[i];
    pthread_mutex_unlock(&s->lock);
}

void seal_use(struct seal *s, uint32_t number)
{
    pthread_mutex_lock(&s->lock);
    s->seals = number;
    pthread_mutex_unlock(&s->lock);
}

bool seal_kept(struct seal *s, const struct seal_keys *told)
{
    bool kept = true;
    pthread_mutex_lock(&s->lock);
    for (unsigned i = 0; i < told->n; i++) {
        const struct seal_key *k = key_find(&s->keys, told->keys[i].number);
        kept = kept && k && k < s->keys.keys + s->kept;
    }
    pthread_mutex_unlock(&s->lock);
    return kept;
}

void seal_kept_set(struct seal *s, unsigned n)
{
    pthread_mutex_lock(&s->lock);
    s->kept = n;
    pthread_mutex_unlock(&s->lock);
}

/* ---- AES-256-GCM ---- */

static void aead_begin(struct gcm *g, const struct seal_key *k, const uint8_t *head, struct slice name,
                       enum gcm_direction direction)
{
    gcm_init(g, k->key, direction);
    gcm_begin(g, head + NONCE_AT);
    gcm_authenticate(g, slice_make(head, NONCE_AT));
    gcm_authenticate(g, name);
}

static void key_take(struct seal *s, uint32_t number, struct seal_key *k_r)
{
    pthread_mutex_lock(&s->lock);
    const struct seal_key *k = key_find(&s->keys, number);
    *k_r = k ? *k : s->keys.keys[0];
    pthread_mutex_unlock(&s->lock);
}

uint32_t seal_key_in_use(struct seal *s)
{
    pthread_mutex_lock(&s->lock);
    const uint32_t number = key_find(&s->keys, s->seals) ? s->seals : s->keys.keys[0].number;
    pthread_mutex_unlock(&s->lock);
    return number;
}

uint32_t seal_key_of(struct slice sealed)
{
    return sealed.n >= SEAL_EXTRA && sealed.p[0] == FORMAT ? get_le32(sealed.p + 1) : 0;
}

/* The one-step key derivation of NIST SP 800-56C with SHA-256: a counter, the secret, the purpose. */
struct body_hash seal_derive(struct seal *s, const char *purpose)
{
    struct seal_key key;
    struct body_hasher h = {0};
    key_take(s, seal_key_in_use(s), &key);
    body_hasher_feed(&h, SLICE_LITERAL("\0\0\0\1"));
    body_hasher_feed(&h, slice_make(key.key, SEAL_KEY_N));
    body_hasher_feed(&h, slice_str(purpose));
    mem_wipe(&key, sizeof key);
    return body_hasher_end(&h);
}

void seal_close(struct seal *s, struct slice name, struct slice secret, struct buf *out)
{
    seal_close_with(s, seal_key_in_use(s), name, secret, out);
}

void seal_close_with(struct seal *s, uint32_t number, struct slice name, struct slice secret, struct buf *out)
{
    struct seal_key key;
    struct gcm g;
    uint8_t *head = buf_reserve(out, secret.n + SEAL_EXTRA);
    key_take(s, number, &key);
    head[0] = FORMAT;
    put_le32(head + 1, key.number);
    random_bytes(head + NONCE_AT, GCM_NONCE_SIZE);
    aead_begin(&g, &key, head, name, GCM_ENCRYPT);
    gcm_encrypt(&g, secret, head + HEAD_N);
    gcm_tag(&g, head + HEAD_N + secret.n);
    gcm_close(&g);
    buf_commit(out, secret.n + SEAL_EXTRA);
    mem_wipe(&key, sizeof key);
}

static int text_open(const struct seal_key *k, struct slice name, struct slice sealed, struct buf *out)
{
    struct gcm g;
    size_t n = sealed.n - SEAL_EXTRA;
    uint8_t *text = mem_alloc(n + 1);
    aead_begin(&g, k, sealed.p, name, GCM_DECRYPT);
    bool good = gcm_decrypt(&g, slice_from(sealed, HEAD_N), text);
    gcm_close(&g);
    if (good)
        buf_append(out, text, n);
    mem_wipe(text, n);
    mem_free(text);
    return good ? 0 : ERR_CORRUPT;
}

int seal_open(struct seal *s, struct slice name, struct slice sealed, struct buf *out)
{
    struct seal_keys keys;
    int rc = ERR_NOTFOUND;
    if (sealed.n < SEAL_EXTRA || sealed.p[0] != FORMAT)
        return ERR_CORRUPT;
    seal_get(s, &keys);
    for (unsigned i = 0; i < keys.n && rc == ERR_NOTFOUND; i++)
        if (keys.keys[i].number == get_le32(sealed.p + 1))
            rc = text_open(&keys.keys[i], name, sealed, out);
    mem_wipe(&keys, sizeof keys);
    return rc;
}
