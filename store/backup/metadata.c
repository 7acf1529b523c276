/* Writes the state and the list of a new restore point as chunks (chunks.h). */
#include "store/backup/run.h"

enum {
    STEP_BYTES = 1 << 20,
    LIST_CHUNK_ENTRIES = 256,              /* on average */
    AFRESH_MS = 7 * 24 * 3600 * 1000,      /* so that one lost object cannot take the metadata of all points with it */
    DIRECTORY_AFRESH_MS = 20 * 3600 * 1000 /* a disk is less reliable than a bucket: nightly points share nothing */
};

bool run_may_share(const struct run *r)
{
    const int64_t age_ms = r->s->now_ms - r->inventory.metadata_ms;
    return age_ms >= 0 && age_ms < (r->s->chunked ? AFRESH_MS : DIRECTORY_AFRESH_MS);
}

static void chunks_begin(struct run *r)
{
    if (!r->s->chunked || !r->last || r->older || !r->last->manifest.chunks || !run_may_share(r) ||
        chunks_load(&r->last->chunks, NULL) != 0) {
        r->inventory.metadata_ms = r->s->now_ms;
        return;
    }
    for (size_t i = 0; i < r->last->manifest.chunks; i++) {
        const struct entry *place = &r->last->chunks.entries[i];
        if (run_may_reuse(r, place))
            buf_append(&r->chunks.reusable, place, sizeof *place);
    }
    entries_sort(&r->chunks.reusable);
}

static int part_write(struct run *r, struct slice part, const char *what)
{
    struct chunk_writer *chunks = r->manifest.delta_n ? &r->chain : &r->chunks;
    const int rc = chunk_write(chunks, part, r->e);
    return rc ? rc : run_step(r, what);
}

/* Fails where a restore would. The last part has the digest. */
static int part_check(struct run *r, struct store_import *check, struct slice part)
{
    struct err_detail why;
    return store_import_feed(check, part, &why) == 0
               ? 0
               : err_set(r->e, ERR_CORRUPT, "this node's metadata store is corrupt (%s): back up on another node",
                         why.text);
}

int run_state_write(struct run *r, struct snapshot *snapshot)
{
    struct buf part = {0};
    struct store_import *check = store_import_check();
    int rc = 0;
    chunks_begin(r);
    while (rc == 0 && (rc = snapshot_next(snapshot, &part)) == 0 && buf_len(&part)) {
        if ((rc = part_check(r, check, buf_slice(&part))) == 0)
            rc = part_write(r, buf_slice(&part), "copying accounts and mailboxes");
        r->manifest.state += buf_len(&part);
    }
    buf_close(&part);
    store_import_abort(&check);
    return rc;
}

static bool ends_chunk(const struct entry *entry)
{
    return get_le32(entry->hash.b) % LIST_CHUNK_ENTRIES == 0;
}

static int list_copy(struct run *r, struct list_reader *list)
{
    AUTO_BUF part = {};
    int rc = 0;
    for (; list->at < list->n && rc == 0; list->at++) {
        struct entry entry;
        if (list_peek(list, &entry) != 0) {
            rc = err_set(r->e, ERR_CORRUPT, "the message list was corrupt when read back: check this node's disk");
            break;
        }
        entry_write(&entry, buf_reserve(&part, ENTRY_SIZE));
        buf_commit(&part, ENTRY_SIZE);
        if ((!r->manifest.delta_n && ends_chunk(&entry)) || buf_len(&part) == STEP_BYTES || list->at + 1 == list->n) {
            rc = part_write(r, buf_slice(&part), "listing messages");
            buf_truncate(&part, 0);
        }
    }
    return rc;
}

static int chain_begin(struct run *r)
{
    int rc = 0;
    for (struct slice s = buf_slice(&r->chunks.index); s.n && rc == 0; s = slice_from(s, STEP_BYTES))
        if ((rc = chunk_write(&r->chain, slice_first(s, STEP_BYTES), r->e)) == 0)
            rc = run_step(r, "listing messages");
    return rc;
}

static int chunks_end(struct run *r)
{
    struct pieces file = {.dir = &r->dir, .name = "chunks", .writes = true};
    int rc = chain_begin(r);
    const struct slice index = buf_slice(&r->chain.index);
    r->manifest.chunks += buf_len(&r->chunks.index) / ENTRY_SIZE;
    r->manifest.chain = buf_len(&r->chain.index) / ENTRY_SIZE;
    r->result->metadata_bytes = r->chunks.written_bytes + r->chain.written_bytes + index.n;
    if (rc == 0 && (rc = packer_finish(&r->packer, r->e)) == 0)
        rc = pieces_write(&file, 0, index, r->e);
    const int closed = pieces_close(&file, rc ? NULL : r->e);
    return rc ? rc : closed;
}

int run_list_write(struct run *r)
{
    struct pieces from = {.dir = r->list.pieces.dir, .name = "list"};
    struct list_reader *list = mem_alloc(sizeof *list);
    list_reader_init(list, &from, r->list.n);
    int rc = list_copy(r, list);
    mem_free(list);
    pieces_close(&from, NULL);
    if (rc || (rc = chunks_end(r)) != 0)
        return rc;
    if (r->s->chunked && !r->manifest.delta_n) {
        pieces_close(&r->list_copy, NULL);
        pieces_rename(&from, r->list_copy.name);
    } else {
        pieces_remove(&from);
    }
    return 0;
}
