/* Encoding and decoding of packs (pack.h). */
#include "store/cold/pack.h"

#include "base/gcm.h"
#include "store/bodies/record.h"

#include <openssl/hmac.h>

enum {
    PACK_MAGIC = 0x4b504c4d,
    PACK_VERSION = 1,
    SEALED_CHUNK = PACK_CHUNK + PACK_TAG,
    DIRECTORY_ENTRY = BODY_HASH_SIZE + 8,
    TRAILER_SIZE = 4,
};
_Static_assert((int)PACK_TAG == (int)GCM_TAG_SIZE, "a chunk ends with a whole tag");

static void header_write(const struct store_pack *p, uint8_t out[PACK_HEADER_SIZE])
{
    put_le32(out, PACK_MAGIC);
    put_le32(out + 4, PACK_VERSION);
    put_le32(out + 8, p->key);
    memcpy(out + PACK_HEADER_SIZE - PACK_NONCE_SIZE, p->nonce, PACK_NONCE_SIZE);
}

int pack_key_derive(const struct cold_access *a, struct store_pack *p, struct pack_key *key_r, struct err_detail *e)
{
    uint8_t key[COLD_KEY_SIZE];
    uint8_t header[PACK_HEADER_SIZE];
    int rc = a->key(a->arg, &p->key, key, e);
    if (rc)
        return rc == ERR_NOTFOUND ? ERR_UNAVAILABLE : rc;
    header_write(p, header);
    if (!HMAC(EVP_sha256(), key, sizeof key, header, sizeof header, key_r->b, NULL))
        mem_lacking(0);
    mem_wipe(key, sizeof key);
    return 0;
}

uint64_t pack_entry_length(uint64_t record_length)
{
    return record_length + (record_length + PACK_CHUNK - 1) / PACK_CHUNK * PACK_TAG;
}

static uint64_t plain_length(uint64_t sealed)
{
    uint64_t tags = (sealed + SEALED_CHUNK - 1) / SEALED_CHUNK * PACK_TAG;
    return sealed > tags ? sealed - tags : 0;
}

static struct body_hash directory_label(uint32_t n)
{
    struct body_hash label = {{0}};
    put_le32(label.b, n);
    return label;
}

static void chunk_begin(struct gcm *g, const struct body_hash *label, uint64_t offset)
{
    gcm_begin_numbered(g, offset);
    gcm_authenticate(g, slice_make(label->b, BODY_HASH_SIZE));
}

/* ---- writing ---- */

int pack_writer_init(struct pack_writer *w, const struct cold_access *a, const uint8_t nonce[PACK_NONCE_SIZE],
                     size_t expected, struct buf *spare, struct err_detail *e)
{
    *w = (struct pack_writer){.data = *spare};
    *spare = (struct buf){0};
    buf_truncate(&w->data, 0);
    memcpy(w->pack.nonce, nonce, PACK_NONCE_SIZE);
    int rc = pack_key_derive(a, &w->pack, &w->key, e);
    if (rc)
        return rc;
    uint8_t *start = buf_reserve(&w->data, PACK_HEADER_SIZE + expected);
    mem_will_fill(start, expected);
    header_write(&w->pack, start);
    buf_commit(&w->data, PACK_HEADER_SIZE);
    return 0;
}

/* Appends the concatenation of the parts, in chunks. */
static void parts_seal(struct pack_writer *w, const struct body_hash *label, struct slice *parts, size_t total)
{
    struct gcm g;
    gcm_init(&g, w->key.b, GCM_ENCRYPT);
    while (total > 0) {
        size_t chunk = total < PACK_CHUNK ? total : PACK_CHUNK;
        uint8_t *out = buf_reserve(&w->data, chunk + PACK_TAG);
        chunk_begin(&g, label, buf_len(&w->data));
        for (size_t done = 0; done < chunk;) {
            while (parts->n == 0)
                parts++;
            struct slice piece = slice_first(*parts, chunk - done);
            gcm_encrypt(&g, piece, out + done);
            *parts = slice_from(*parts, piece.n);
            done += piece.n;
        }
        gcm_tag(&g, out + chunk);
        buf_commit(&w->data, chunk + PACK_TAG);
        total -= chunk;
    }
    gcm_close(&g);
}

void pack_writer_add(struct pack_writer *w, struct slice record)
{
    struct record_header h;
    uint8_t header[RECORD_HEADER_SIZE];
    ENSURE(record_header_parse(record.p, &h) == 0 && record_length(&h) <= record.n);
    h.until_ms = 0;
    record_header_write(&h, header);
    struct slice parts[] = {
        slice_make(header, sizeof header),
        slice_make(record.p + record_index_at(&h), record_index_size(&h)),
        slice_make(record.p + RECORD_HEADER_SIZE, h.payload - record_index_size(&h)),
    };
    size_t offset = buf_len(&w->data);
    parts_seal(w, &h.hash, parts, record_length(&h));
    ENSURE(buf_len(&w->data) <= UINT32_MAX);
    ARRAY_GROW(w->entries, w->n, w->capacity, 256);
    w->entries[w->n++] = (struct pack_entry){h.hash, (uint32_t)offset, (uint32_t)(buf_len(&w->data) - offset)};
}

void pack_writer_end(struct pack_writer *w)
{
    struct buf directory = {0};
    for (size_t i = 0; i < w->n; i++) {
        buf_append(&directory, w->entries[i].hash.b, BODY_HASH_SIZE);
        buf_put_u32(&directory, w->entries[i].offset);
        buf_put_u32(&directory, w->entries[i].length);
    }
    struct slice part = buf_slice(&directory);
    struct body_hash label = directory_label((uint32_t)w->n);
    parts_seal(w, &label, &part, part.n);
    buf_close(&directory);
    buf_put_u32(&w->data, (uint32_t)w->n);
    w->pack.bytes = buf_len(&w->data);
}

void pack_writer_close(struct pack_writer *w)
{
    buf_close(&w->data);
    mem_free(w->entries);
    mem_wipe(w, sizeof *w);
}

/* ---- reading ---- */

int pack_span_of(const struct pack_entry *entry, uint64_t from, uint64_t count, struct pack_span *span_r)
{
    uint64_t plain = plain_length(entry->length);
    if (count == 0 || from > plain || count > plain - from)
        return ERR_CORRUPT;
    uint64_t begin = from / PACK_CHUNK * SEALED_CHUNK;
    uint64_t end = ((from + count - 1) / PACK_CHUNK + 1) * SEALED_CHUNK;
    *span_r = (struct pack_span){.offset = entry->offset + begin,
                                 .length = (end < entry->length ? end : entry->length) - begin,
                                 .skip = from % PACK_CHUNK};
    return 0;
}

int pack_chunks_open(const struct pack_key *key, const struct body_hash *hash, uint64_t offset, struct slice chunks,
                     struct bytes **plain_r)
{
    size_t last = chunks.n % SEALED_CHUNK;
    if (chunks.n == 0 || (last > 0 && last <= PACK_TAG))
        return ERR_CORRUPT;
    struct bytes *plain = bytes_new(plain_length(chunks.n));
    struct gcm g;
    bool good = true;
    gcm_init(&g, key->b, GCM_DECRYPT);
    for (size_t at = 0; good && at < chunks.n; at += SEALED_CHUNK) {
        size_t n = chunks.n - at < SEALED_CHUNK ? chunks.n - at : SEALED_CHUNK;
        chunk_begin(&g, hash, offset + at);
        good = gcm_decrypt(&g, slice_make(chunks.p + at, n), plain->p + at / SEALED_CHUNK * PACK_CHUNK);
    }
    gcm_close(&g);
    if (!good) {
        bytes_unref(&plain);
        return ERR_CORRUPT;
    }
    *plain_r = plain;
    return 0;
}

/* Moves the index back behind the blocks, in place. */
static int record_restore(struct bytes *entry, const struct body_hash *hash)
{
    struct record_header h;
    struct body_hash found;
    uint64_t size;
    if (entry->n < RECORD_HEADER_SIZE || record_header_parse(entry->p, &h) != 0 || record_length(&h) != entry->n)
        return ERR_CORRUPT;
    uint8_t *payload = entry->p + RECORD_HEADER_SIZE;
    struct bytes *index = bytes_copy(slice_make(payload, record_index_size(&h)));
    memmove(payload, payload + index->n, h.payload - index->n);
    memcpy(entry->p + record_index_at(&h), index->p, index->n);
    bytes_unref(&index);
    return blob_record_check(bytes_slice(entry), &found, &size) == 0 && body_hash_eq(&found, hash) ? 0 : ERR_CORRUPT;
}

int pack_record_open(const struct pack_key *key, const struct pack_entry *entry, struct slice chunks,
                     struct bytes **record_r)
{
    struct bytes *record = NULL;
    int rc = pack_chunks_open(key, &entry->hash, entry->offset, chunks, &record);
    if (rc == 0)
        rc = record_restore(record, &entry->hash);
    if (rc)
        bytes_unref(&record);
    *record_r = record;
    return rc;
}

int pack_directory_open(const struct pack_key *key, struct slice pack, struct pack_entry **entries_r, size_t *n_r)
{
    if (pack.n < PACK_HEADER_SIZE + TRAILER_SIZE)
        return ERR_CORRUPT;
    uint32_t n = get_le32(pack.p + pack.n - TRAILER_SIZE);
    uint64_t length = pack_entry_length((uint64_t)n * DIRECTORY_ENTRY);
    if (length > pack.n - PACK_HEADER_SIZE - TRAILER_SIZE)
        return ERR_CORRUPT;
    uint64_t offset = pack.n - TRAILER_SIZE - length;
    struct body_hash label = directory_label(n);
    struct bytes *plain;
    if (pack_chunks_open(key, &label, offset, slice_make(pack.p + offset, length), &plain) != 0)
        return ERR_CORRUPT;
    struct pack_entry *entries = mem_alloc(n * sizeof *entries);
    bool within = true;
    for (size_t i = 0; i < n; i++) {
        const uint8_t *p = plain->p + i * DIRECTORY_ENTRY;
        memcpy(entries[i].hash.b, p, BODY_HASH_SIZE);
        entries[i].offset = get_le32(p + BODY_HASH_SIZE);
        entries[i].length = get_le32(p + BODY_HASH_SIZE + 4);
        within = within && (uint64_t)entries[i].offset + entries[i].length <= offset;
    }
    bytes_unref(&plain);
    if (!within) {
        mem_free(entries);
        return ERR_CORRUPT;
    }
    *entries_r = entries;
    *n_r = n;
    return 0;
}

int pack_verify(const struct pack_key *key, struct slice pack)
{
    struct pack_entry *entries = NULL;
    size_t n = 0;
    int rc = pack_directory_open(key, pack, &entries, &n);
    for (size_t i = 0; rc == 0 && i < n; i++) {
        struct bytes *record;
        rc = pack_record_open(key, &entries[i], slice_make(pack.p + entries[i].offset, entries[i].length), &record);
        bytes_unref(&record);
    }
    mem_free(entries);
    return rc;
}
