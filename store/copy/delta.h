/* The difference between two states: the records that were written or removed, in the order of an export. One thread.
 * A row is stored as u32 length and sort key (store/apply/tracker.h), u8 exists, u32 length and value; little-endian. */
#ifndef STORE_COPY_DELTA_H
#define STORE_COPY_DELTA_H

#include "store/store.h"

struct delta_row {
    struct slice key, value;
    bool exists;
};
void delta_row_write(struct buf *out, const struct delta_row *row);
bool delta_row_read(struct reader *in, struct delta_row *row_r);

/* ---- from a running store ---- */

/* Deltas can start at any state from now on, while the changed keys fit into that much memory. */
void store_delta_track(struct store *s, size_t bytes_max);

int store_view_position(struct store_view *v, struct store_position *p_r);

struct delta_order {
    struct store *store;
    struct store_view *view; /* of `to`; must outlive the delta */
    struct store_position from, to;
    bool (*step)(void *arg); /* called now and then; false gives ERR_CANCELED */
    void *arg;
    bool keeps_undone; /* also the rows that were written, but are as they were */
};
struct store_delta;
/* Succeeds only if the rows turn the digest of `from` into that of `to`. ERR_STALE: they do not, so some change is not known. */
int store_delta_open(const struct delta_order *o, struct store_delta **d_r);
void store_delta_close(struct store_delta **d); /* NULL is fine */
/* The row is valid until the delta is closed. False after the last one. */
bool store_delta_next(struct store_delta *d, struct delta_row *row_r);

enum delta_body_state { DELTA_ABSENT, DELTA_HOT, DELTA_COLD };
struct delta_body {
    enum delta_body_state before, now;
    struct store_content content; /* only email_id, if it is absent now */
};
/* The bodies whose state has changed, by email id. */
bool store_delta_next_body(struct store_delta *d, struct delta_body *body_r);

struct delta_size {
    uint64_t bytes, bodies, removed_bodies; /* `bodies` is an upper bound */
};
struct delta_size store_delta_size(const struct store_delta *d);

/* ---- into an import ---- */

struct delta_source {
    struct store_position to;
    /* The row is valid until the next call. ERR_NOTFOUND after the last one. */
    int (*next)(void *arg, struct delta_row *row_r, struct err_detail *e);
    void *arg;
};
/* Before the first store_import_feed: the rows override those of the stream, and the result must have the digest of `to`. */
int store_import_apply(struct store_import *i, const struct delta_source *source, struct err_detail *e);

#endif
