/* Writes the state and the list of a new restore point: as files of its own, or as chunks (chunks.h). */
#include "store/backup/run.h"
#include "store/copy/stream.h"

enum {
    STEP_BYTES = 1 << 20,
    LIST_CHUNK_ENTRIES = 256,        /* on average */
    AFRESH_MS = 7 * 24 * 3600 * 1000 /* so that one lost object cannot take the metadata of all points with it */
};

static void chunks_begin(struct run *r)
{
    const int64_t age_ms = r->s->now_ms - r->inventory.metadata_ms;
    r->chunks = (struct chunk_writer){.packer = &r->packer, .manifest = &r->manifest};
    if (!r->last || !r->last->manifest.chunks || age_ms < 0 || age_ms >= AFRESH_MS ||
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

static int part_write(struct run *r, struct pieces *file, uint64_t at, struct slice part, const char *what)
{
    const int rc = r->s->chunked ? chunk_write(&r->chunks, part, r->e) : pieces_write(file, at, part, r->e);
    return rc ? rc : run_step(r, what);
}

int run_state_write(struct run *r, struct store_export *x)
{
    struct pieces file = {.dir = &r->dir, .name = "state", .writes = true};
    struct buf part = {0};
    bool done = false;
    int rc = 0;
    if (r->s->chunked)
        chunks_begin(r);
    while (rc == 0 && !done) {
        rc = r->s->chunked ? store_export_chunk(x, &part, &done) : store_export_next(x, STEP_BYTES, &part, &done);
        if (rc)
            err_set(r->e, rc, "cannot read the metadata store: %s", err_text(rc));
        else
            rc = part_write(r, &file, r->manifest.state, buf_slice(&part), "copying accounts and mailboxes");
        r->manifest.state += buf_len(&part);
        buf_truncate(&part, 0);
    }
    buf_close(&part);
    const int closed = pieces_close(&file, r->e);
    return rc ? rc : closed;
}

static bool ends_chunk(const struct entry *entry)
{
    return get_le32(entry->hash.b) % LIST_CHUNK_ENTRIES == 0;
}

static int list_copy(struct run *r, struct list_reader *list)
{
    struct pieces file = {.dir = &r->dir, .name = "list", .writes = true};
    struct buf part = {0};
    int rc = 0;
    for (; list->at < list->n && rc == 0; list->at++) {
        struct entry entry;
        if (list_peek(list, &entry) != 0) {
            rc = err_set(r->e, ERR_CORRUPT, "the message list was corrupt when read back: check this node's disk");
            break;
        }
        entry_write(&entry, buf_reserve(&part, ENTRY_SIZE));
        buf_commit(&part, ENTRY_SIZE);
        if (ends_chunk(&entry) || buf_len(&part) == STEP_BYTES || list->at + 1 == list->n) {
            rc = part_write(r, &file, (list->at + 1) * ENTRY_SIZE - buf_len(&part), buf_slice(&part),
                            "listing messages");
            buf_truncate(&part, 0);
        }
    }
    buf_close(&part);
    pieces_close(&file, NULL);
    return rc;
}

static int chunks_end(struct run *r)
{
    struct pieces file = {.dir = &r->dir, .name = "chunks", .writes = true};
    int rc = packer_finish(&r->packer, r->e);
    if (rc == 0)
        rc = pieces_write(&file, 0, buf_slice(&r->chunks.index), r->e);
    pieces_close(&file, NULL);
    return rc;
}

int run_list_write(struct run *r)
{
    struct pieces from = {.dir = &r->scratch, .name = "list"};
    struct list_reader *list = mem_alloc(sizeof *list);
    list_reader_init(list, &from, r->list.n);
    int rc = list_copy(r, list);
    mem_free(list);
    pieces_close(&from, NULL);
    if (rc == 0 && r->s->chunked && (rc = chunks_end(r)) == 0) {
        pieces_close(&r->list_copy, NULL);
        pieces_rename(&from, r->list_copy.name);
    }
    return rc;
}
