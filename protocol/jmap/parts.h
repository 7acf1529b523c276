/* The MIME tree of a message as JMAP shows it, and its division into textBody, htmlBody and attachments (RFC 8621 section 4.1.4).
 * It needs only the message's summary. Pure; any thread. */
#ifndef PROTOCOL_JMAP_PARTS_H
#define PROTOCOL_JMAP_PARTS_H

#include "protocol/mime/record.h"

enum jmap_part_list { JMAP_TEXT_BODY = 1, JMAP_HTML_BODY = 2, JMAP_ATTACHMENTS = 4 };

struct jmap_part {
    struct mime_record mime;
    unsigned number; /* its partId, from 1; 0: a multipart */
    unsigned end;    /* the index after its last descendant */
    unsigned lists;  /* enum jmap_part_list */
    bool is_related; /* a child of a multipart/related */
};

/* In depth-first order, which is also the order of each list. Attached messages are leaves. */
struct jmap_parts {
    struct jmap_part *at;
    unsigned n, cap, leaves;
};
/* There is at least one part. Slices point into the summary. */
void jmap_parts_init(struct jmap_parts *parts, struct slice summary);
void jmap_parts_close(struct jmap_parts *parts); /* all zero is fine */

/* subtype may be NULL for any. */
bool jmap_part_is(const struct jmap_part *p, const char *type, const char *subtype);
/* Appends the decoded file name. False: it has none. out may be NULL. */
bool jmap_part_name(const struct jmap_part *p, struct buf *out);

/* The property hasAttachment. */
bool jmap_has_attachment(struct slice summary);

#endif
