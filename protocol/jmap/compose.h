/* Composes a MIME message from the Email object of a create (RFC 8621 section 4.6). Pure; the callbacks may wait.
 *
 *   Email ──► jmap_draft_plan (compose.c): checks it, writes all headers ──► jmap_draft_write (compose_body.c): streams the bodies
 *
 * Text is UTF-8, in 7bit, quoted-printable or base64. Blobs are base64, except for message types, which must not be encoded (RFC 2046
 * section 5.2): those are copied, so the receiver of the output repairs line ends (protocol/mime/repair.h). */
#ifndef PROTOCOL_JMAP_COMPOSE_H
#define PROTOCOL_JMAP_COMPOSE_H

#include "protocol/jmap/json.h"

enum { JMAP_DRAFT_HEADERS_MAX = 512 << 10 }; /* bytes of the headers of a message and all its parts */

struct jmap_draft_origin {
    int64_t now_ms;      /* for a missing Date */
    struct slice domain; /* for a missing Message-ID */
    uint64_t random[4];  /* unpredictable, because no content may contain a boundary */
};

/* A part that is no multipart. Its slices point into the Email object. */
struct jmap_draft_leaf {
    size_t at; /* in jmap_draft.frame: where its Content-Transfer-Encoding, its empty line and its body belong */
    enum jmap_leaf_kind { JMAP_LEAF_TEXT, JMAP_LEAF_MESSAGE, JMAP_LEAF_OTHER } kind;
    struct slice value; /* from bodyValues, unless it has a blob */
    struct slice blob;
};
struct jmap_draft {
    struct buf frame; /* the message without its leaves */
    struct jmap_draft_leaf *leaves;
    size_t leaf_n;
};

/* email: has passed jmap_record_check, and must outlive the draft. Returns NULL or a SetError. Close the draft in either case. */
json_t *jmap_draft_plan(struct jmap_draft *d, json_t *email, const struct jmap_draft_origin *origin);
void jmap_draft_close(struct jmap_draft *d);

/* Both return false to stop the message. */
struct jmap_draft_io {
    bool (*write)(void *arg, struct slice bytes);
    /* Passes a blob to `take` in pieces. */
    bool (*read)(void *arg, struct slice blob, bool (*take)(void *take_arg, struct slice piece), void *take_arg);
    void *arg;
};
/* Writes the message in pieces of bounded size. False: a callback has stopped it. */
bool jmap_draft_write(const struct jmap_draft *d, const struct jmap_draft_io *io);

/* maxSizeAttachmentsPerEmail. Base64 turns 57 bytes into a line of 78; the rest is left for headers and text. */
static inline uint64_t jmap_attachments_max(uint64_t message_max)
{
    return message_max / 80 * 57;
}

#endif
