/* Reads a message body of a restore point from wherever it is intact: its place in the backup, the bucket for cold mail, or
 * another pack of the backup. One thread; calls block. */
#ifndef NODE_BACKUP_SOURCES_H
#define NODE_BACKUP_SOURCES_H

#include "store/backup.h"
#include "store/cold.h"

/* Set the first three members, and zero the others. */
struct body_sources {
    struct backup *backup;
    struct store *store;            /* the restore point's metadata */
    const struct cold_access *cold; /* NULL: the bucket for cold mail cannot be used */

    uint64_t salvaged;            /* bodies that were not at their place in the backup, but elsewhere */
    struct err_detail cold_error; /* why the bucket for cold mail was given up as a second source; else empty */
    struct cold_reader *packs;
};
/* ERR_NOTFOUND: there is no intact copy. Other errors have their text in e: the backup cannot be read, or the bucket for cold mail
 * to which the point only refers. */
int body_sources_read(struct body_sources *s, const struct store_content *c, struct bytes **record_r,
                      struct err_detail *e);
void body_sources_close(struct body_sources *s);

#endif
