/* Bodies in files that are written once: DIR/bodies/NNNNNNNN.pack, little-endian.
 *
 *    0  ...  "MLP" and the version, 1
 *    4  u32  number
 *    8  u64  XXH3 of bytes 0 to 7
 *   16  ...  records (store/bodies.h), one behind the other
 */
#ifndef STORE_BACKUP_PACK_H
#define STORE_BACKUP_PACK_H

#include "store/backup/list.h"
#include "store/bodies.h"

enum { PACK_HEADER = 16, PACK_VERSION = 1, PACK_MAX = 256 << 20, PACK_BODIES_MAX = 1 << 16 };

/* Those that are there, by number. */
struct packs {
    const struct folder *dir;
    uint32_t last; /* the highest number */
    struct pack_file {
        uint32_t number;
        uint64_t size;
    } * files;
    size_t n, cap;
};
int packs_look(struct packs *p, const struct folder *dir, struct err_detail *e);
void packs_close(struct packs *p);                           /* not the folder */
uint64_t packs_size(const struct packs *p, uint32_t number); /* 0: it is not there */
void pack_path(uint32_t number, char path_r[FILE_PATH]);     /* from the backup's root */
uint32_t pack_number(const char *path);                      /* the reverse; 0: it is no pack */
void pack_remove(const struct folder *dir, uint32_t number);

/* Writes the next ones. A pack has its name when it is whole and durable. */
struct packer {
    const struct folder *dir;
    uint64_t max;    /* bytes */
    uint32_t number; /* of the one being written, or of the last one */
    bool open;
    struct file file;
    unsigned bodies;
    uint64_t size;
    struct buf out;
};
/* The place is known at once; it counts when the pack is finished. A pack that is full is finished first: *finished_r. */
int packer_add(struct packer *p, struct slice record, struct entry *place, bool *finished_r, struct err_detail *e);
int packer_finish(struct packer *p, struct err_detail *e);
void packer_drop(struct packer *p); /* what is unfinished; nothing after packer_finish */

/* Reads records; keeps the last file open. */
struct pack_reader {
    const struct folder *dir;
    uint32_t number; /* 0: none is open */
    struct file file;
    uint64_t size;
};
/* Whole, and of that name. ERR_CORRUPT; ERR_VERSION. */
int pack_read(struct pack_reader *r, const struct entry *place, struct bytes **record_r);
/* Without a list: checks the record at place->pack and place->offset, and sets its hash and length. The first one is at
 * PACK_HEADER, and the next at offset + length. ERR_NOTFOUND at the end of the pack; ERR_CORRUPT; ERR_VERSION. */
int pack_scan(struct pack_reader *r, struct entry *place);
void pack_reader_close(struct pack_reader *r);

#endif
