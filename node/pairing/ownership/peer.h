/* Reading and changing ownership records (store/ownership.h), here and at a paired cluster. Steps of a job on the main loop. */
#ifndef NODE_OWNERSHIP_PEER_H
#define NODE_OWNERSHIP_PEER_H

#include "node/pairing/link.h"
#include "store/ownership.h"

enum { OWNERSHIP_PAGE = 256 };

/* Registers the methods that peers call. */
void ownership_methods_add(struct services *s);

/* Linearizable reads, of one domain or at most OWNERSHIP_PAGE. */
int ownership_peer_get(struct frame *job, uint64_t cluster, struct slice domain, struct ownership *record_r,
                       struct err_detail *e);
int ownership_peer_get_many(struct frame *job, uint64_t cluster, const struct slice *domains, size_t n,
                            struct ownership *records_r, struct err_detail *e);
/* 0 if that owner has a backup of the domain, or has removed the domain. ERR_NOTFOUND: it has none. */
int ownership_peer_backup_check(struct frame *job, uint64_t cluster, struct slice domain);
int ownership_peer_change(struct frame *job, uint64_t cluster, struct slice domain,
                          const struct ownership_change *change, struct err_detail *e);
int ownership_commit(struct frame *job, struct slice domain, const struct ownership_change *change,
                     struct err_detail *e);

#endif
