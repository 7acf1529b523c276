/* Two stores, and a move of the domain x.org between them (store/mirror.h). */
#ifndef TEST_SUPPORT_MIRROR_H
#define TEST_SUPPORT_MIRROR_H

#include "store/mirror.h"
#include "tests/unit/store/support_state.h"

#define MX_DOMAIN "x.org"

struct mx {
    struct fx stores[2];
    struct fx *from, *to;
    unsigned items; /* mirror_options.items */
    struct mirror_source *source;
    uint64_t move;
    struct buf request;                /* the last one */
    uint64_t requests, bodies, rounds; /* so far */
};
/* `from` has the empty domain. `to` has the user other@y.org with body 1 in INBOX, so that ids collide. step: as fx_open_steps. */
void mx_open(struct mx *x, unsigned step);
void mx_close(struct mx *x);

void mx_begin(struct mx *x);
/* A new source, as after a crash. */
void mx_restart(struct mx *x);
/* One request and its answer. */
enum mirror_step mx_step(struct mx *x);
/* Until the end of the round. */
struct mirror_progress mx_round(struct mx *x);
/* Rounds until the copy is equal, which a new source confirms, and no account is dirty; then a scrub of the target. */
void mx_sync(struct mx *x);
/* Freezes, syncs and switches. `from` and `to` change places: `from` is always the owner. */
void mx_switch(struct mx *x);
/* mx_begin, mx_sync and mx_switch. */
void mx_move(struct mx *x);

/* Applies a page at the target, with or without the bodies that it needs. Returns the status. */
int mx_page(struct mx *x, struct slice page, bool with_bodies);
/* Also in a copy. 0: none. */
uint64_t mx_account(struct fx *f, const char *address);

#endif
