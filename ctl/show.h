/* The data of an answer as people read it: the verb's columns, with sizes and times in words. */
#ifndef CTL_SHOW_H
#define CTL_SHOW_H

#include "base/buf.h"
#include "protocol/admin/verbs.h"

#include <jansson.h>

/* Appends the table, or for a single row the list, of data; nothing when the verb has no columns. */
/* Text for people, with U-labels unless the output of this verb is meant to be copied. verb may be NULL. */
void show_text(const struct admin_verb *verb, struct slice text, struct buf *out);
/* The same for a message of the node, whose times are converted to the time zone. */
void show_message(const struct admin_verb *verb, struct slice text, struct buf *out);
void show_notes(const json_t *data, struct buf *out); /* what there is to know besides, a line each */
void show_data(const struct admin_verb *verb, const json_t *data, struct buf *out);

void show_bytes(uint64_t n, struct buf *out);    /* "1.5 GiB" */
void show_duration(int64_t ms, struct buf *out); /* "3d 4h" */

#endif
