/* Sealed form: u8 version, then sealed as a whole: u32 id and the key, for each.
 * Text form: "merlion-key-ID-KEY-CHECK" in hexadecimal, where CHECK is the start of the SHA-256 of id and key. A comment before
 * them has "key-count=N". It is not at the end, so that a file that was cut differs from one of an earlier release. */
#include "node/mailbox/objectstore/storage_keys.h"

#include "base/auto.h"
#include "base/file.h"
#include "base/hash.h"
#include "replication/keys.h"
#include "replication/replication.h"

#include <errno.h>
#include <fcntl.h>

#define SEAL_NAME SLICE_LITERAL("storage.keys")
#define MARK "merlion-key-"
#define COUNT_MARK "key-count="

enum {
    VERSION = 1,
    ID_SIZE = 4,
    CHECKED_SIZE = ID_SIZE + COLD_KEY_SIZE,
    CHECK_SIZE = 4,
    TOKEN_SIZE = CHECKED_SIZE + CHECK_SIZE,
    FILE_MAX = 1 << 20,
};

void storage_keys_wipe(struct storage_keys *k)
{
    mem_wipe(k, sizeof *k);
}

static const struct storage_key *key_find(const struct storage_keys *k, uint32_t id)
{
    for (unsigned i = 0; i < k->n; i++)
        if (k->keys[i].id == id)
            return &k->keys[i];
    return NULL;
}

bool storage_keys_have(const struct storage_keys *k, uint32_t id)
{
    return key_find(k, id) != NULL;
}

int storage_keys_add(struct storage_keys *k, struct err_detail *e)
{
    if (k->n == STORAGE_KEYS_MAX)
        return err_set(e, ERR_TOOBIG, "the cluster already has %d storage keys", STORAGE_KEYS_MAX);
    struct storage_key *key = &k->keys[k->n];
    do
        random_bytes(key, sizeof *key);
    while (key->id == 0 || key_find(k, key->id));
    k->n++;
    return 0;
}

int storage_keys_append(struct storage_keys *k, const struct storage_keys *more, struct err_detail *e)
{
    for (const struct storage_key *key = more->keys; key < more->keys + more->n; key++) {
        const struct storage_key *known = key_find(k, key->id);
        const size_t at = known ? (size_t)(known - k->keys) : k->n;
        if (known && memcmp(known->key, key->key, COLD_KEY_SIZE) != 0)
            return err_set(e, ERR_INVALID, "two different keys have the ID %08x", key->id);
        if (at == STORAGE_KEYS_MAX)
            return err_set(e, ERR_TOOBIG, "a cluster can have at most %d storage keys", STORAGE_KEYS_MAX);
        if (known)
            memmove(&k->keys[at], &k->keys[at + 1], (--k->n - at) * sizeof *key);
        k->keys[k->n++] = *key;
    }
    return 0;
}

int storage_keys_find(void *keys, uint32_t *id, uint8_t key_r[COLD_KEY_SIZE], struct err_detail *e)
{
    const struct storage_keys *k = keys;
    if (k->n == 0)
        return err_set(e, ERR_UNAVAILABLE, "there is no storage key");
    const struct storage_key *key = *id ? key_find(k, *id) : &k->keys[k->n - 1];
    if (!key)
        return err_set(e, ERR_UNAVAILABLE, "the storage key %08x is missing", *id);
    *id = key->id;
    memcpy(key_r, key->key, COLD_KEY_SIZE);
    return 0;
}

/* ---- sealed ---- */

static struct slice without_version(struct slice stored)
{
    return slice_from(stored, 1);
}

void storage_keys_seal(const struct storage_keys *k, struct slice previous, struct replication *r, struct buf *out)
{
    AUTO_SECRET plain = {};
    buf_reserve(&plain, sizeof *k); /* growing would leave copies behind */
    for (unsigned i = 0; i < k->n; i++) {
        buf_put_u32(&plain, k->keys[i].id);
        buf_append(&plain, k->keys[i].key, COLD_KEY_SIZE);
    }
    buf_put_u8(out, VERSION);
    replication_seal_recoverable(r, without_version(previous), SEAL_NAME, buf_slice(&plain), out);
}

bool storage_keys_have_old_seal(struct slice stored, struct replication *r)
{
    return stored.n && !replication_has_current_key(r, without_version(stored));
}

/* With the keys of r, or without one with `keys`. */
static int keys_open(struct slice sealed, struct replication *r, struct slice keys, struct storage_keys *k_r,
                     struct err_detail *e)
{
    AUTO_SECRET plain = {};
    k_r->n = 0;
    if (sealed.n == 0)
        return 0;
    int rc = sealed.p[0] != VERSION ? ERR_VERSION
             : r                    ? replication_open(r, SEAL_NAME, without_version(sealed), &plain)
                                    : replication_open_with(keys, SEAL_NAME, without_version(sealed), &plain);
    if (rc == 0 && (buf_len(&plain) % CHECKED_SIZE || buf_len(&plain) / CHECKED_SIZE > STORAGE_KEYS_MAX))
        rc = ERR_CORRUPT;
    for (struct slice rest = buf_slice(&plain); rc == 0 && rest.n; rest = slice_from(rest, CHECKED_SIZE)) {
        k_r->keys[k_r->n].id = get_le32(rest.p);
        memcpy(k_r->keys[k_r->n++].key, rest.p + ID_SIZE, COLD_KEY_SIZE);
    }
    return rc ? err_set(e, rc, "cannot decrypt the storage keys: %s",
                        rc == ERR_UNAVAILABLE ? "this node lacks the cluster's key (after a restore without keys, run "
                                                "mailctl storage key import)"
                                              : err_text(rc))
              : 0;
}

int storage_keys_open(struct slice sealed, struct replication *r, struct storage_keys *k_r, struct err_detail *e)
{
    return keys_open(sealed, r, (struct slice){0}, k_r, e);
}

int storage_keys_open_with(struct slice sealed, struct slice keys, struct storage_keys *k_r, struct err_detail *e)
{
    return keys_open(sealed, NULL, keys, k_r, e);
}

/* ---- text ---- */

void storage_keys_format(const struct storage_keys *k, struct buf *out)
{
    uint8_t checked[CHECKED_SIZE];
    char hex[2 * COLD_KEY_SIZE + 1];
    buf_reserve(out, (size_t)(k->n + 2) * 3 * TOKEN_SIZE);
    buf_printf(out,
               "# Merlion storage keys, oldest first (" COUNT_MARK "%u). They decrypt cold mail and backups.\n"
               "# Keep this file secret, and outside the cluster and its bucket.\n",
               k->n);
    for (unsigned i = 0; i < k->n; i++) {
        put_be32(checked, k->keys[i].id);
        memcpy(checked + ID_SIZE, k->keys[i].key, COLD_KEY_SIZE);
        hex_encode(slice_make(k->keys[i].key, COLD_KEY_SIZE), hex);
        buf_printf(out, MARK "%08x-%s-%08x\n", k->keys[i].id, hex,
                   get_be32(body_hash_of(slice_make(checked, sizeof checked)).b));
    }
    mem_wipe(checked, sizeof checked);
    mem_wipe(hex, sizeof hex);
}

/* Mail programs and editors break and quote long lines. */
static bool token_read(struct slice text, uint8_t token_r[TOKEN_SIZE])
{
    size_t digits = 0;
    for (size_t i = 0; i < text.n && digits < (size_t)2 * TOKEN_SIZE; i++) {
        const int value = hex_value(text.p[i]);
        if (value < 0 && text.p[i] < 0x80 && !strchr("- \t\r\n>", text.p[i]))
            return false;
        if (value < 0)
            continue;
        token_r[digits / 2] = (uint8_t)(digits % 2 ? token_r[digits / 2] | value : value << 4);
        digits++;
    }
    return digits == (size_t)2 * TOKEN_SIZE && get_be32(token_r) != 0 &&
           memcmp(body_hash_of(slice_make(token_r, CHECKED_SIZE)).b, token_r + CHECKED_SIZE, CHECK_SIZE) == 0;
}

static int token_add(struct slice text, unsigned line, struct storage_keys *k, struct err_detail *e)
{
    uint8_t token[TOKEN_SIZE] = {0};
    int rc = 0;
    const bool intact = token_read(text, token);
    const struct storage_key *known = key_find(k, get_be32(token));
    if (!intact) {
        rc = err_set(e, ERR_INVALID, "line %u: the key is incomplete or mistyped", line);
    } else if (known && memcmp(known->key, token + ID_SIZE, COLD_KEY_SIZE) != 0) {
        rc = err_set(e, ERR_INVALID, "line %u: an earlier line has a different key with the ID %08x", line, known->id);
    } else if (!known && k->n == STORAGE_KEYS_MAX) {
        rc = err_set(e, ERR_INVALID, "line %u: more than %d keys", line, STORAGE_KEYS_MAX);
    } else if (!known) {
        k->keys[k->n].id = get_be32(token);
        memcpy(k->keys[k->n++].key, token + ID_SIZE, COLD_KEY_SIZE);
    }
    mem_wipe(token, sizeof token);
    return rc;
}

int storage_keys_parse(struct slice text, struct storage_keys *k_r, struct err_detail *e)
{
    struct buf narrow = {0};
    unsigned line = 1, count_line = 0;
    uint64_t missing = 0; /* of the keys that count_line announces */
    int rc = 0;
    k_r->n = 0;
    buf_reserve(&narrow, text.n);
    for (size_t i = 0; i < text.n; i++)
        if (text.p[i]) /* ASCII in UTF-16 is ASCII between zeros */
            buf_append_byte(&narrow, text.p[i]);
    for (struct slice rest = buf_slice(&narrow); rest.n && rc == 0; rest = slice_from(rest, 1)) {
        line += rest.p[0] == '\n';
        if (slice_istarts(rest, SLICE_LITERAL(MARK))) {
            rc = token_add(slice_from(rest, strlen(MARK)), line, k_r, e);
            missing -= missing > 0;
        } else if (slice_istarts(rest, SLICE_LITERAL(COUNT_MARK))) {
            const struct slice count = slice_from(rest, strlen(COUNT_MARK));
            if (missing)
                break;
            missing = 1; /* if the number itself was cut */
            (void)slice_u64(slice_first(count, slice_find(count, ')')), UINT32_MAX, &missing);
            count_line = line;
        }
    }
    buf_wipe(&narrow);
    if (rc == 0 && missing)
        rc = err_set(e, ERR_INVALID,
                     "the file was cut: it has fewer keys than line %u announces. Use a complete copy, or if there is "
                     "none, delete that line to use the keys that are left",
                     count_line);
    if (rc == 0 && k_r->n == 0)
        rc = err_set(e, ERR_INVALID, "no storage key found: expected the output of mailctl storage key export");
    if (rc)
        storage_keys_wipe(k_r);
    return rc;
}

int storage_keys_read_file(const char *path, struct storage_keys *k_r, struct err_detail *e)
{
    struct err_detail why;
    k_r->n = 0;
    AUTO_FREE uint8_t *text = mem_alloc(FILE_MAX);
    const ssize_t n = file_read_start(AT_FDCWD, path, text, FILE_MAX);
    int rc;
    if (n < 0)
        rc = err_set(&why, err_from_errno(errno), "%s", strerror(errno));
    else if (n == FILE_MAX)
        rc = err_set(&why, ERR_INVALID, "too large for a key file");
    else
        rc = storage_keys_parse(slice_make(text, (size_t)n), k_r, &why);
    mem_wipe(text, FILE_MAX);
    return rc ? err_set(e, rc, "%s: %s", path, why.text) : 0;
}
