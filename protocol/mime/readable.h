/* What people read of a part that is text, for searches and previews. In portions, linear, any input; the result is the same
 * wherever they are cut.
 *
 *   octets ──► transfer encoding ──► charset ──► HTML without its tags, or flowed lines joined ──► UTF-8 */
#ifndef MIME_READABLE_H
#define MIME_READABLE_H

#include "protocol/mime/charset.h"
#include "protocol/mime/html.h"
#include "protocol/mime/record.h"
#include "protocol/mime/transfer.h"

struct flowed {
    bool deletes;   /* DelSp=yes */
    bool space, cr; /* are kept back */
    bool joined;    /* the line goes on with the one before, and nothing but quote marks came of it */
    uint8_t dashes; /* that the line is made of so far; more than 2: it is no signature's separator */
};

struct readable {
    struct transfer transfer;
    struct charset charset;
    bool is_html, is_flowed;
    bool unnamed; /* the charset is still to be looked for in the HTML itself */
    struct html_text html;
    struct flowed flowed;
    struct buf octets, text, plain;
};

enum readable_end {
    READABLE_MORE,
    READABLE_LAST,
    READABLE_CUT /* the last one that is read, maybe amid a character */
};

void readable_init(struct readable *r, const struct mime_record *part);
/* The same without the last step: tags and flowed lines stay. */
void readable_init_source(struct readable *r, const struct mime_record *part);
/* Valid until the next call. */
struct slice readable_feed(struct readable *r, struct slice octets, enum readable_end end);
void readable_close(struct readable *r); /* all zero is fine */

#endif
