/* The bucket for cold mail as a restore point describes it, for `maild restore`. It is only read. Calls block. */
#ifndef NODE_OFFLINE_RESTORE_COLD_H
#define NODE_OFFLINE_RESTORE_COLD_H

#include "node/mailbox/objectstore/s3.h"
#include "node/mailbox/objectstore/storage_keys.h"

/* All zero is a closed one. Must not be moved. */
struct restore_cold {
    struct cold_access access;
    struct storage_keys keys;
    struct s3 *s3;
    struct buf missing; /* ids of packs, ascending */
};
/* secret_keys: from backup_keys. Makes no request. */
int restore_cold_open(struct restore_cold *c, struct store_view *v, struct slice secret_keys, struct err_detail *e);
/* Looks for every pack that holds mail, with one request each. */
int restore_cold_check(struct restore_cold *c, struct store_view *v, bool (*step)(void *arg, uint64_t packs), void *arg,
                       struct err_detail *e);
/* Has that check found it missing or truncated? */
bool restore_cold_lacks(const struct restore_cold *c, uint64_t pack);
void restore_cold_close(struct restore_cold *c);

#endif
