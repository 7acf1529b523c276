/* The readers of a tiering pack. The input is edits to a valid pack (corrupt.h). A read fails, or returns what was asked for. */
#include "base/log.h"
#include "tests/fuzz/corrupt.h"
#include "tests/unit/store/support_cold.h"

static const unsigned bodies[] = {1, 2, 3, COLD_LARGE + 1, COLD_LARGE + 66};
enum { BODY_COUNT = sizeof bodies / sizeof *bodies };

static struct cold_bucket bucket;
static struct cold_node node;
static struct body_hash hashes[BODY_COUNT];
static struct bytes *original, **object;
static struct pack_key key;

static void pack_make(void)
{
    struct store_view *view;
    struct store_pack pack;
    log_set_level(LOG_ERROR + 1);
    cold_bucket_init(&bucket);
    cold_node_open(&node, &bucket, NULL);
    for (size_t i = 0; i < BODY_COUNT; i++) {
        cold_append(&node, bodies[i], bodies[i] + 1, true);
        hashes[i] = cold_hash(bodies[i]);
    }
    ENSURE(cold_run(&node) == 0 && cold_bucket_packs(&bucket) == 1);
    uint64_t id = cold_pack_of(&node, bodies[0]);
    ENSURE(store_view_open(node.f.s, &view) == 0 && store_pack_get(view, id, &pack) == 0);
    store_view_close(&view);
    ENSURE(pack_key_derive(&node.access, &pack, &key, &node.e) == 0);
    object = cold_pack_object(&node, id);
    original = bytes_ref(*object);
}

static bool body_read(struct cold_reader *reader, const struct body_hash *hash, uint64_t from)
{
    struct blob_range range = {0};
    struct bytes *record = NULL, *body = NULL;
    int rc = cold_range_read(reader, hash, from, 100, &range, &node.e);
    ENSURE(rc != 0 || from >= range.size || (range.at <= from && from < range.at + range.octets->n));
    bool is_read = cold_record_read(reader, hash, from % 2, &record, &node.e) == 0 &&
                   blob_decode(bytes_slice(record), false, &body) == 0 && rc == 0;
    ENSURE(!is_read ||
           slice_eq(bytes_slice(range.octets), slice_first(slice_from(bytes_slice(body), range.at), range.octets->n)));
    bytes_unref(&range.octets);
    bytes_unref(&record);
    bytes_unref(&body);
    return is_read;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
    struct buf pack = {0};
    if (!original)
        pack_make();
    corrupt_copy(bytes_slice(original), 0, 1, slice_make(data, n), &pack);
    bytes_unref(object);
    *object = bytes_copy(buf_slice(&pack));
    struct cold_reader *reader = cold_reader_new(node.f.s, &node.access, 1 << 20);
    bool is_intact = pack_verify(&key, buf_slice(&pack)) == 0;
    for (size_t i = 0; i < BODY_COUNT; i++)
        is_intact &= body_read(reader, &hashes[i], n % 3 ? n % 2 : BLOB_BLOCK - 1);
    ENSURE(is_intact || !slice_eq(buf_slice(&pack), bytes_slice(original)));
    cold_reader_free(&reader);
    buf_close(&pack);
    return 0;
}
