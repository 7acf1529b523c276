/* Making a summary: the tree while a message is scanned. Inside protocol/mime only.
 *
 *   build.c    scans lines, knows boundaries, opens and closes parts
 *   content.c  reads a part's header, field by field, into a node
 *   encode.c   writes the tree down (record.h) */
#ifndef MIME_BUILD_H
#define MIME_BUILD_H

#include "base/mem.h"
#include "protocol/mime/order.h"
#include "protocol/mime/param.h"
#include "protocol/mime/record.h"

enum {
    MIME_NODE_FIXED = 448, /* octets of a record without what is charged to the budget, at most */
    MIME_TOKEN_MAX = 127,  /* type, subtype; longer ones are unknown types (RFC 6838 4.2) */
    MIME_ENCODING_MAX = 64,
    MIME_STRING_MAX = 65536,  /* any other string is cut there */
    MIME_BOUNDARY_MAX = 998,  /* a longer one fits no line (RFC 5322 2.1.1; RFC 2046 5.1.1 has 70) and counts as none */
    MIME_BUDGET = 160 * 1024, /* for all that a sender may make long: a summary goes through the log in one entry */
};
_Static_assert(MIME_BUDGET + (MIME_PARTS_MAX + 2) * MIME_NODE_FIXED <= MIME_SUMMARY_MAX, "it can be read");

struct mime_node {
    uint32_t first_child, last_child, next; /* positions in builder.nodes; 0: none (the root is nobody's child) */
    unsigned depth;                         /* root: 1 */
    enum mime_kind kind;
    uint32_t child_n;
    uint64_t header_at, header_n, body_at, body_n;
    uint64_t lines; /* while open: number of lines before the body */
    struct slice type, subtype, encoding;
    struct slice boundary;                              /* multipart */
    struct slice params, disposition_params, languages; /* encoded, counts below */
    uint32_t param_n, disposition_param_n, language_n;
    struct slice id, description, md5, disposition, location; /* p == NULL: none */
    struct slice envelope; /* encoded; root, and the message of a message/rfc822 part */
};

struct mime_builder {
    struct arena arena;      /* what nodes point to */
    struct arena scratch;    /* of the field that is read */
    struct mime_node *nodes; /* moves when one is added */
    struct slice threads;
    uint32_t n, cap;
    size_t budget;           /* octets of detail that may still be kept */
    unsigned addresses_left; /* of MIME_ADDRESSES_MAX */
};

/* A header while it is read: what it says goes to the node, or is gathered for its envelope. */
enum { LIST_FROM, LIST_SENDER, LIST_REPLY_TO, LIST_TO, LIST_CC, LIST_BCC, LISTS };
enum { TEXT_DATE, TEXT_SUBJECT, TEXT_IN_REPLY_TO, TEXT_MESSAGE_ID, TEXTS };
struct mime_content {
    struct mime_builder *b;
    uint32_t node;
    bool is_message; /* a message's own header: there is an envelope */
    bool in_digest;  /* no type means message */
    struct slice text[TEXTS];
    struct buf list[LISTS]; /* encoded addresses */
    uint64_t list_n[LISTS];
    struct mime_ids ids; /* its references */
    unsigned filling;    /* list under way */
    bool has_type, has_encoding, has_disposition, has_language;
};
void mime_content_begin(struct mime_content *c, struct mime_builder *b, uint32_t node, bool is_message, bool in_digest);
void mime_content_field(struct mime_content *c, struct slice lines); /* a whole one, folded */
void mime_content_end(struct mime_content *c);
void mime_content_close(struct mime_content *c); /* given up */

/* Makes the node an opaque part of this type. */
void mime_content_reset(struct mime_node *node, const char *type, const char *subtype);
/* Takes out of the tree what does not fit into `most` octets; never the envelope. */
void mime_encode(struct mime_builder *b, uint64_t most, struct buf *out);

#endif
