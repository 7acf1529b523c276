#include "store/backup/list.h"

#include <stdlib.h>
#include <string.h>

void entry_write(const struct entry *e, uint8_t out[ENTRY_SIZE])
{
    put_le64(out, e->email_id);
    memcpy(out + 8, e->hash.b, BODY_HASH_SIZE);
    put_le32(out + 40, e->pack);
    put_le64(out + 44, e->offset);
    put_le32(out + 52, e->length);
    put_le64(out + 56, checksum64(slice_make(out, 56)));
}

bool entry_read(const uint8_t in[ENTRY_SIZE], struct entry *e_r)
{
    if (get_le64(in + 56) != checksum64(slice_make(in, 56)))
        return false;
    *e_r = (struct entry){
        .email_id = get_le64(in), .pack = get_le32(in + 40), .offset = get_le64(in + 44), .length = get_le32(in + 52)};
    memcpy(e_r->hash.b, in + 8, BODY_HASH_SIZE);
    return true;
}

static int by_hash(const void *a, const void *b)
{
    return memcmp(((const struct entry *)a)->hash.b, ((const struct entry *)b)->hash.b, BODY_HASH_SIZE);
}

void entries_sort(struct buf *entries)
{
    if (buf_len(entries))
        qsort(entries->base, buf_len(entries) / sizeof(struct entry), sizeof(struct entry), by_hash);
}

const struct entry *entries_find(const struct buf *entries, const struct body_hash *hash)
{
    const struct entry key = {.hash = *hash};
    return buf_len(entries) ? bsearch(&key, entries->base, buf_len(entries) / sizeof key, sizeof key, by_hash) : NULL;
}

/* ---- reading ---- */

void list_reader_init(struct list_reader *r, struct pieces *p, uint64_t n)
{
    r->pieces = p;
    r->n = p ? n : 0;
    r->at = r->from = 0;
    r->held = 0;
}

int list_peek(struct list_reader *r, struct entry *e_r)
{
    if (r->at >= r->n)
        return ERR_NOTFOUND;
    if (r->at < r->from || r->at >= r->from + r->held) {
        uint64_t left = r->n - r->at;
        r->from = r->at;
        r->held = left < ENTRIES_AT_ONCE ? (unsigned)left : ENTRIES_AT_ONCE;
        int rc = pieces_read(r->pieces, r->from * ENTRY_SIZE, r->block, (size_t)r->held * ENTRY_SIZE, NULL);
        if (rc) { /* the damage may begin after this entry */
            r->held = 1;
            rc = pieces_read(r->pieces, r->from * ENTRY_SIZE, r->block, ENTRY_SIZE, NULL);
        }
        if (rc) {
            r->held = 0;
            return rc;
        }
    }
    return entry_read(r->block + (r->at - r->from) * ENTRY_SIZE, e_r) ? 0 : ERR_CORRUPT;
}

bool list_find(struct list_reader *r, uint64_t id, const struct body_hash *hash, struct entry *e_r)
{
    int rc;
    while ((rc = list_peek(r, e_r)) != ERR_NOTFOUND && (rc || e_r->email_id < id))
        r->at++;
    return rc == 0 && e_r->email_id == id && body_hash_eq(&e_r->hash, hash);
}

static bool entry_get(struct pieces *p, uint64_t at, struct entry *e_r)
{
    uint8_t raw[ENTRY_SIZE];
    return pieces_read(p, at * ENTRY_SIZE, raw, sizeof raw, NULL) == 0 && entry_read(raw, e_r);
}

int list_search(struct pieces *p, uint64_t n, uint64_t id, uint64_t *next, struct entry *e_r)
{
    uint64_t low = 0;
    if (*next < n && entry_get(p, *next, e_r) && e_r->email_id == id) {
        ++*next;
        return 0;
    }
    while (low < n) {
        uint64_t middle = low + (n - low) / 2;
        if (!entry_get(p, middle, e_r))
            return ERR_CORRUPT;
        if (e_r->email_id == id) {
            *next = middle + 1;
            return 0;
        }
        if (e_r->email_id < id)
            low = middle + 1;
        else
            n = middle;
    }
    return ERR_NOTFOUND;
}

/* ---- writing ---- */

int list_flush(struct list_writer *w, struct err_detail *e)
{
    struct slice s = buf_slice(&w->out);
    int rc = pieces_write(&w->pieces, w->n * ENTRY_SIZE - s.n, s, e);
    buf_clear(&w->out);
    return rc;
}

int list_add(struct list_writer *w, const struct entry *entry, struct err_detail *e)
{
    entry_write(entry, buf_reserve(&w->out, ENTRY_SIZE));
    buf_commit(&w->out, ENTRY_SIZE);
    w->n++;
    return buf_len(&w->out) < ENTRIES_AT_ONCE * ENTRY_SIZE ? 0 : list_flush(w, e);
}

int list_put(struct list_writer *w, uint64_t at, const struct entry *entry, struct err_detail *e)
{
    uint8_t raw[ENTRY_SIZE];
    entry_write(entry, raw);
    return pieces_write(&w->pieces, at * ENTRY_SIZE, slice_make(raw, sizeof raw), e);
}

int list_close(struct list_writer *w, struct err_detail *e)
{
    int rc = list_flush(w, e), closed = pieces_close(&w->pieces, e);
    buf_close(&w->out);
    return rc ? rc : closed;
}
