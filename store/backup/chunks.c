#include "store/backup/chunks.h"

#include "store/backup/repository.h"

/* ---- reading ---- */

static uint64_t start_of(const struct chunks *c, size_t position)
{
    return position ? c->entries[position - 1].email_id : 0;
}

/* The array grows with what was read, because only the manifest vouches for the count. */
static bool index_read(struct chunks *c)
{
    struct list_reader *list = mem_alloc(sizeof *list);
    bool intact = true;
    size_t room = 0;
    for (list_reader_init(list, &c->index, c->count); intact && list->at < list->n; list->at++) {
        if (list->at == room) {
            room = room < c->count / 2 ? 2 * room + 1 : c->count;
            c->entries = mem_realloc(c->entries, room * sizeof *c->entries);
        }
        intact = list_peek(list, &c->entries[list->at]) == 0 && c->entries[list->at].email_id > start_of(c, list->at);
    }
    mem_free(list);
    return intact && c->entries && start_of(c, c->count) == c->size;
}

int chunks_load(struct chunks *c, struct err_detail *e)
{
    if (c->entries || (!c->index_damaged && index_read(c)))
        return 0;
    mem_free(PTR_TAKE(c->entries));
    c->index_damaged = true;
    return repository_status(c->index.dir->repository,
                             err_set(e, ERR_CORRUPT, "the index of the restore point's metadata is missing or corrupt"),
                             e);
}

/* Of the chunk that holds a byte, or the number of chunks. */
static size_t position_of(const struct chunks *c, uint64_t at)
{
    size_t low = 0;
    size_t high = c->count;
    while (low < high) {
        const size_t middle = low + (high - low) / 2;
        if (c->entries[middle].email_id <= at)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static bool copy_read(struct chunks *c, const struct entry *place, uint64_t start)
{
    const uint64_t list_start = c->source->manifest->state;
    if (!c->list_copy || start < list_start)
        return false;
    c->data = bytes_new(place->email_id - start);
    if (pieces_read(c->list_copy, start - list_start, c->data->p, c->data->n, NULL) == 0) {
        const struct body_hash hash = body_hash_of(bytes_slice(c->data));
        if (body_hash_eq(&hash, &place->hash))
            return true;
    }
    bytes_unref(&c->data);
    return false;
}

static int chunk_read(struct chunks *c, size_t position, struct err_detail *e)
{
    const struct entry *place = &c->entries[position];
    struct bytes *record = NULL;
    char path[FILE_PATH];
    bytes_unref(&c->data);
    c->held = position;
    if (copy_read(c, place, start_of(c, position)))
        return 0;
    int rc = pack_read(c->source->packs, place, &record) ? salvage_read(c->source, &place->hash, &record, e) : 0;
    if (rc && rc != ERR_NOTFOUND)
        return rc;
    if (rc == 0)
        rc = blob_decode(bytes_slice(record), true, &c->data);
    bytes_unref(&record);
    if (rc == 0 && c->data->n == place->email_id - start_of(c, position))
        return 0;
    bytes_unref(&c->data);
    c->source->failed_pack = place->pack;
    pack_path(place->pack, path);
    return repository_status(c->index.dir->repository,
                             err_set(e, ERR_CORRUPT, "metadata of the restore point is missing or corrupt in %s", path),
                             e);
}

int chunks_view(struct chunks *c, uint64_t at, struct slice *part_r, struct err_detail *e)
{
    int rc = chunks_load(c, e);
    if (rc)
        return rc;
    ENSURE(c->entries);
    const size_t position = position_of(c, at);
    if (position == c->count)
        return err_set(e, ERR_CORRUPT, "the restore point's metadata is truncated");
    if ((c->data && c->held == position) || (rc = chunk_read(c, position, e)) == 0)
        *part_r = slice_from(bytes_slice(c->data), at - start_of(c, position));
    return rc;
}

int chunks_read(void *chunks, uint64_t at, void *out, size_t n, struct err_detail *e)
{
    uint8_t *to = out;
    struct slice part = {0};
    int rc = 0;
    while (n && (rc = chunks_view(chunks, at, &part, e)) == 0) {
        part = slice_first(part, n);
        ENSURE(part.p && part.n);
        memcpy(to, part.p, part.n);
        to += part.n;
        at += part.n;
        n -= part.n;
    }
    return rc;
}

static int list_read(void *arg, uint64_t at, void *out, size_t n, struct err_detail *e)
{
    const struct chunks *c = arg;
    return chunks_read(arg, c->source->manifest->state + at, out, n, e);
}

void chunks_open(struct chunks *c, const struct folder *point, struct salvage *source, struct pieces *state,
                 struct pieces *list)
{
    *c = (struct chunks){.source = source, .index = {.dir = point, .name = "chunks"}};
    c->count = source->manifest->chunks;
    c->size = source->manifest->state + source->manifest->entries * ENTRY_SIZE;
    *state = (struct pieces){.read = chunks_read, .arg = c};
    *list = (struct pieces){.read = list_read, .arg = c};
}

void chunks_close(struct chunks *c)
{
    pieces_close(&c->index, NULL);
    bytes_unref(&c->data);
    mem_free(c->entries);
    *c = (struct chunks){0};
}

/* ---- writing ---- */

void chunk_index_add(struct chunk_writer *w, const struct entry *place)
{
    entry_write(place, buf_reserve(&w->index, ENTRY_SIZE));
    buf_commit(&w->index, ENTRY_SIZE);
    w->end = place->email_id;
}

int chunk_write(struct chunk_writer *w, struct slice chunk, struct err_detail *e)
{
    struct entry place = {.hash = body_hash_of(chunk)};
    const struct entry *same = entries_find(&w->reusable, &place.hash);
    if (same) {
        place = *same;
    } else {
        struct bytes *record = blob_encode(&place.hash, chunk);
        bool finished;
        const int rc = packer_add(w->packer, bytes_slice(record), &place, &finished, e);
        bytes_unref(&record);
        if (rc)
            return rc;
        w->written_bytes += place.length;
    }
    place.email_id = w->end + chunk.n;
    chunk_index_add(w, &place);
    manifest_pack_add(w->manifest, place.pack, place.length);
    return 0;
}

void chunk_writer_close(struct chunk_writer *w)
{
    buf_close(&w->reusable);
    buf_close(&w->index);
}
