/* The format of a pack: body records (store/bodies/record.h), encrypted in chunks so that any range can be read and
 * authenticated alone. Numbers are little-endian. Pure; any thread.
 *
 *    0  u32  magic "MLPK"
 *    4  u32  version, 1
 *    8  u32  id of the storage key
 *   12  ...  nonce, PACK_NONCE_SIZE bytes
 *   28  ...  entries: a record with its index moved before its blocks, and until_ms 0
 *       ...  directory: for each entry the body's hash, u32 offset, u32 length
 *       u32  number of entries
 *
 * Each entry, and the directory, is cut into chunks of PACK_CHUNK bytes. A chunk is encrypted with AES-256-GCM and
 * followed by its tag. The key is HMAC-SHA-256(storage key, the 28 bytes of the header), so it belongs to this pack alone,
 * and the IV is the chunk's offset in the pack. The associated data is the body's hash; for the directory, zeros with the
 * number of entries in front. */
#ifndef STORE_COLD_PACK_H
#define STORE_COLD_PACK_H

#include "store/cold.h"

enum { PACK_HEADER_SIZE = 12 + PACK_NONCE_SIZE, PACK_CHUNK = 64 * 1024, PACK_TAG = 16 };

struct pack_key {
    uint8_t b[COLD_KEY_SIZE];
};
/* For the pack with that nonce and key id. If the id is 0 it is set to that of the newest key. The caller wipes the key. */
int pack_key_derive(const struct cold_access *a, struct store_pack *p, struct pack_key *key_r, struct err_detail *e);

struct pack_entry {
    struct body_hash hash;
    uint32_t offset, length;
};

/* The bytes that a record of this length takes in a pack. */
uint64_t pack_entry_length(uint64_t record_length);

/* ---- writing ---- */

struct pack_writer {
    struct store_pack pack; /* nonce and key; after pack_writer_end also bytes */
    struct pack_key key;
    struct buf data;
    struct pack_entry *entries;
    size_t n, capacity;
};
/* expected: a guess at the pack's size. It takes the memory of `spare`, which may be empty. Call pack_writer_close even after an error. */
int pack_writer_init(struct pack_writer *w, const struct cold_access *a, const uint8_t nonce[PACK_NONCE_SIZE],
                     size_t expected, struct buf *spare, struct err_detail *e);
/* The record has passed blob_record_check. */
void pack_writer_add(struct pack_writer *w, struct slice record);
void pack_writer_end(struct pack_writer *w);
void pack_writer_close(struct pack_writer *w);

/* ---- reading. Every error is ERR_CORRUPT ---- */

/* The whole chunks of an entry that hold its plain bytes [from, from + count), as a range of the pack. */
struct pack_span {
    uint64_t offset, length;
    size_t skip; /* plain bytes before `from` */
};
int pack_span_of(const struct pack_entry *entry, uint64_t from, uint64_t count, struct pack_span *span_r);
/* Decrypts whole chunks that lie at `offset` of the pack. */
int pack_chunks_open(const struct pack_key *key, const struct body_hash *hash, uint64_t offset, struct slice chunks,
                     struct bytes **plain_r);
/* The checked record of a whole entry. */
int pack_record_open(const struct pack_key *key, const struct pack_entry *entry, struct slice chunks,
                     struct bytes **record_r);
/* The entries of a whole pack, which lie within it. The caller frees them. */
int pack_directory_open(const struct pack_key *key, struct slice pack, struct pack_entry **entries_r, size_t *n_r);
/* Opens the directory and every record of a whole pack. */
int pack_verify(const struct pack_key *key, struct slice pack);

#endif
