/* The schedule of the scrub of packs: one pack at a time, spread evenly over storage.scrub_days. Its position and findings
 * are internal settings (tiering.h), so a new leader continues. The tiering thread. */
#ifndef NODE_OBJECTSTORE_TIERING_SCRUB_H
#define NODE_OBJECTSTORE_TIERING_SCRUB_H

#include "node/core/runtime/services.h"
#include "node/core/runtime/waiter.h"
#include "store/cold.h"

struct tiering_scrub {
    int64_t rechecked_ms; /* damaged packs are checked again every hour, so that a repair shows */
    uint64_t rechecked;   /* the last one of those */
};

/* Checks one pack if one is due. A damaged pack is recorded, and is no error. Blocks. */
int tiering_scrub_step(struct tiering_scrub *t, struct services *s, struct waiter *w, struct cold_engine *engine,
                       struct err_detail *e);
/* Asks the leader to check a pack out of turn, unless it is known to be damaged or the scrub is off. Any node. Blocks. */
int tiering_scrub_request(struct services *s, struct waiter *w, uint64_t pack);

#endif
