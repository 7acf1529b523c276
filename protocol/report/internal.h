/* The steps of report_read. Errors are as described there. */
#ifndef PROTOCOL_REPORT_INTERNAL_H
#define PROTOCOL_REPORT_INTERNAL_H

#include "protocol/report/report.h"

/* *plain_r is `file` itself, or its decompressed content in `storage`. */
int report_unpack(struct slice file, struct buf *storage, struct slice *plain_r, struct err_detail *e);
int report_xml_read(struct slice xml, struct report *r, struct err_detail *e);
int report_json_read(struct slice json, struct report *r, struct err_detail *e);

int report_record_add(struct report *r, const struct report_record *record, struct err_detail *e);
/* A copy in the report's arena, of at most REPORT_TEXT_MAX bytes. */
const char *report_text(struct report *r, struct slice text);

#endif
