#include "store/backup/pack.h"

#include "store/bodies/record.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { WRITE_AT_ONCE = 1 << 20, NAME_ROOM = 32 };

static void pack_name(uint32_t number, const char *end, char out[NAME_ROOM])
{
    snprintf(out, NAME_ROOM, "%08u.pack%s", number, end);
}

/* ---- those that are there ---- */

static uint32_t number_of(const char *name)
{
    char *end;
    unsigned long number = strtoul(name, &end, 10);
    return number <= UINT32_MAX && strcmp(end, ".pack") == 0 ? (uint32_t)number : 0;
}

void pack_path(uint32_t number, char path_r[FILE_PATH])
{
    snprintf(path_r, FILE_PATH, "bodies/%08u.pack", number);
}

uint32_t pack_number(const char *path)
{
    return strncmp(path, "bodies/", strlen("bodies/")) == 0 ? number_of(path + strlen("bodies/")) : 0;
}

static void pack_note(void *arg, const char *name)
{
    struct packs *p = arg;
    uint32_t number = number_of(name);
    if (number == 0)
        return;
    if (number > p->last)
        p->last = number;
    ARRAY_GROW(p->files, p->n, p->cap, 64);
    p->files[p->n++] = (struct pack_file){number, file_size(p->dir, name)};
}

static int by_number(const void *a, const void *b)
{
    const struct pack_file *x = a, *y = b;
    return x->number < y->number ? -1 : x->number > y->number;
}

int packs_look(struct packs *p, const struct folder *dir, struct err_detail *e)
{
    *p = (struct packs){.dir = dir};
    int rc = folder_each(dir, pack_note, p, e);
    if (p->n)
        qsort(p->files, p->n, sizeof *p->files, by_number);
    return rc;
}

void packs_close(struct packs *p)
{
    mem_free(p->files);
    *p = (struct packs){0};
}

uint64_t packs_size(const struct packs *p, uint32_t number)
{
    const struct pack_file key = {.number = number};
    const struct pack_file *f = p->n ? bsearch(&key, p->files, p->n, sizeof key, by_number) : NULL;
    return f ? f->size : 0;
}

void pack_remove(const struct folder *dir, uint32_t number)
{
    char name[NAME_ROOM];
    pack_name(number, "", name);
    file_remove(dir, name);
}

/* ---- writing ---- */

static void header_write(uint32_t number, uint8_t out[PACK_HEADER])
{
    memcpy(out, "MLP", 3);
    out[3] = PACK_VERSION;
    put_le32(out + 4, number);
    put_le64(out + 8, checksum64(slice_make(out, 8)));
}

static int pack_begin(struct packer *p, struct err_detail *e)
{
    char name[NAME_ROOM];
    pack_name(++p->number, ".part", name);
    int rc = file_open(p->dir, name, FILE_REPLACE, &p->file, e);
    if (rc)
        return rc;
    p->open = true;
    p->bodies = 0;
    p->size = PACK_HEADER;
    header_write(p->number, buf_reserve(&p->out, PACK_HEADER));
    buf_commit(&p->out, PACK_HEADER);
    return 0;
}

static int pack_flush(struct packer *p, struct err_detail *e)
{
    int rc = file_append(&p->file, buf_slice(&p->out), e);
    buf_truncate(&p->out, 0);
    return rc;
}

int packer_finish(struct packer *p, struct err_detail *e)
{
    char part[NAME_ROOM], name[NAME_ROOM];
    if (!p->open)
        return 0;
    int rc = pack_flush(p, e);
    if (rc || (rc = file_settle(&p->file, e)) != 0)
        return rc;
    file_close(&p->file);
    p->open = false;
    pack_name(p->number, ".part", part);
    pack_name(p->number, "", name);
    return file_rename(p->dir, part, name, e);
}

void packer_drop(struct packer *p)
{
    char name[NAME_ROOM];
    pack_name(p->number, ".part", name);
    if (p->open) {
        file_close(&p->file);
        file_remove(p->dir, name);
    }
    p->open = false;
    buf_close(&p->out);
}

int packer_add(struct packer *p, struct slice record, struct entry *place, bool *finished_r, struct err_detail *e)
{
    int rc = 0;
    *finished_r = p->open && (p->size + record.n > p->max || p->bodies == PACK_BODIES_MAX);
    if (*finished_r)
        rc = packer_finish(p, e);
    if (rc == 0 && !p->open)
        rc = pack_begin(p, e);
    if (rc)
        return rc;
    place->pack = p->number;
    place->offset = p->size;
    place->length = (uint32_t)record.n;
    p->size += record.n;
    p->bodies++;
    buf_append_slice(&p->out, record);
    return buf_len(&p->out) < WRITE_AT_ONCE ? 0 : pack_flush(p, e);
}

/* ---- reading ---- */

void pack_reader_close(struct pack_reader *r)
{
    if (r->number)
        file_close(&r->file);
    r->number = 0;
}

static int header_check(struct pack_reader *r)
{
    uint8_t header[PACK_HEADER], want[PACK_HEADER];
    header_write(r->number, want);
    if (file_read_at(&r->file, 0, header, sizeof header, NULL) != 0 || memcmp(header, want, 3) != 0)
        return ERR_CORRUPT;
    return header[3] != PACK_VERSION ? ERR_VERSION : memcmp(header, want, sizeof header) == 0 ? 0 : ERR_CORRUPT;
}

static int pack_open(struct pack_reader *r, uint32_t number)
{
    char name[NAME_ROOM];
    if (r->number == number)
        return number ? 0 : ERR_CORRUPT;
    pack_reader_close(r);
    pack_name(number, "", name);
    if (file_open(r->dir, name, FILE_READ, &r->file, NULL) != 0)
        return ERR_CORRUPT;
    r->number = number;
    r->size = file_size(r->dir, name);
    int rc = r->dir->repository ? 0 : header_check(r); /* there, the catalog vouches for it without a request */
    if (rc)
        pack_reader_close(r);
    return rc;
}

int pack_read(struct pack_reader *r, const struct entry *place, struct bytes **record_r)
{
    struct body_hash hash;
    uint64_t size;
    int rc = pack_open(r, place->pack);
    if (rc)
        return rc;
    if (place->offset > r->size || place->length > r->size - place->offset)
        return ERR_CORRUPT;
    struct bytes *record = bytes_new(place->length);
    rc = file_read_at(&r->file, place->offset, record->p, record->n, NULL);
    if (rc || blob_record_check(bytes_slice(record), &hash, &size) != 0 || !body_hash_eq(&hash, &place->hash)) {
        bytes_unref(&record);
        return ERR_CORRUPT;
    }
    *record_r = record;
    return 0;
}

int pack_scan(struct pack_reader *r, struct entry *place)
{
    uint8_t raw[RECORD_HEADER_SIZE];
    struct record_header h;
    struct bytes *record = NULL;
    int rc = pack_open(r, place->pack);
    if (rc || place->offset == r->size)
        return rc ? rc : ERR_NOTFOUND;
    if (file_read_at(&r->file, place->offset, raw, sizeof raw, NULL) != 0 || record_header_parse(raw, &h) != 0)
        return ERR_CORRUPT;
    place->hash = h.hash;
    place->length = (uint32_t)record_length(&h);
    rc = pack_read(r, place, &record);
    bytes_unref(&record);
    return rc;
}
