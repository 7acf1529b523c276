/* Appends message bodies to the blob log of a stopped node, in batches that share a sync. One thread; calls block. */
#ifndef NODE_OFFLINE_APPENDER_H
#define NODE_OFFLINE_APPENDER_H

#include "store/bodies.h"

struct appender;

struct appender *appender_new(struct blob_log *blobs);
/* Takes its own reference to the record. An error may be that of an earlier record. */
int appender_add(struct appender *a, struct bytes *record, struct err_detail *e);
/* Waits until all records are durable, and frees it. */
int appender_finish(struct appender **a, struct err_detail *e);

#endif
