/* Read-modify-write of one attribute (store/attributes.h), by compare-and-set. An update belongs to the thread of its home queue.
 *
 *   (read barrier) ─► read ─► decide ─► nothing to write ──────────► done
 *         ▲                     └─────► compare-and-set ─► applied ─► done
 *         └────────────────────────────────── conflict ◄─┘ */
#ifndef NODE_RUNTIME_ATTRIBUTE_UPDATE_H
#define NODE_RUNTIME_ATTRIBUTE_UPDATE_H

#include "node/core/runtime/proposal.h"
#include "node/core/runtime/services.h"
#include "store/attributes.h"

enum attribute_update_outcome {
    ATTRIBUTE_UPDATE_DECIDED, /* what the last decision wrote, if anything, is applied; the status is that decision's */
    ATTRIBUTE_UPDATE_NO_QUORUM,  /* ERR_UNAVAILABLE: the read barrier failed, or the node has stopped */
    ATTRIBUTE_UPDATE_UNREADABLE, /* with the store's error */
    ATTRIBUTE_UPDATE_CONTENDED,  /* ERR_BUSY: every round met a conflict */
    ATTRIBUTE_UPDATE_FAILED,     /* with the status of the proposal; after ERR_TIMEOUT the write may still be applied */
};

/* It cannot be canceled, so it must stay until `done`, as must the owner's name and the attribute's name. */
struct attribute_update {
    struct services *services;
    struct task_queue *home;
    struct attribute_owner owner;
    const char *name;
    unsigned rounds_max; /* at least 1 */
    /* Every round begins with a read barrier. Without one, a decision that writes nothing may rest on an old value. */
    bool synced;
    /* For an account's attribute while the node serves read-only: there is no barrier, and only that attribute is written, to
     * local_attributes.h. */
    bool is_local;
    uint64_t term; /* if not 0, the write takes effect only during this Raft term */
    /* Once a round. `before` is empty if the attribute is not set, and valid until the round ends. May call attribute_update_write
     * once. Its result is passed to `done` only after that write has been applied. */
    int (*decide)(struct attribute_update *u, struct store_view *v, struct slice before);
    /* Once, possibly inside attribute_update_start. May free the update, or start it again. */
    void (*done)(struct attribute_update *u, enum attribute_update_outcome outcome, int status);

    struct arena arena; /* for `decide`; emptied when the round ends */

    /* Private. */
    unsigned rounds;
    int decision;
    struct slice before;
    Merlion__Command command;
    struct read_barrier barrier;
    struct proposal proposal;
};

void attribute_update_start(struct attribute_update *u);
/* For `decide`: replaces the value, unless it has changed since it was read; an empty one removes the attribute. The value is
 * copied. Returns the command, to which further changes may be added in u->arena. */
Merlion__AttributesSet *attribute_update_write(struct attribute_update *u, struct slice value);
/* The same, whatever the value is by then. */
Merlion__AttributesSet *attribute_update_overwrite(struct attribute_update *u, struct slice value);

#endif
