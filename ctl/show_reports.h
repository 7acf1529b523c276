/* The tables of `mailctl domain reports`. */
#ifndef CTL_SHOW_REPORTS_H
#define CTL_SHOW_REPORTS_H

#include "base/buf.h"

#include <jansson.h>

/* Appends the totals and each table that has rows. */
void show_reports(const json_t *data, struct buf *out);

#endif
