/* What FETCH asks for, and the pieces of messages that BODY[…] and BINARY[…] name (RFC 9051 6.4.5). */
#ifndef PROTOCOL_IMAP_FETCH_H
#define PROTOCOL_IMAP_FETCH_H

#include "protocol/body.h"
#include "protocol/imap/internal.h"
#include "protocol/imap/partial.h"
#include "protocol/mime/pick.h"
#include "protocol/mime/preview.h"
#include "protocol/mime/transfer.h"

enum fetch_kind {
    FETCH_FLAGS,
    FETCH_UID,
    FETCH_INTERNALDATE,
    FETCH_SIZE,
    FETCH_MODSEQ,
    FETCH_EMAILID,
    FETCH_THREADID,
    FETCH_ENVELOPE, /* from here on the summary is needed */
    FETCH_BODY,
    FETCH_BODYSTRUCTURE,
    FETCH_SECTION, /* from here on the body */
    FETCH_BINARY,
    FETCH_BINARY_SIZE,
    FETCH_PREVIEW, /* RFC 8970 */
};
enum fetch_section { SECTION_ALL, SECTION_HEADER, SECTION_FIELDS, SECTION_FIELDS_NOT, SECTION_TEXT, SECTION_MIME };

struct fetch_item {
    enum fetch_kind kind;
    struct slice name; /* as it is answered */
    enum fetch_section section;
    uint32_t *path;
    size_t path_n;
    struct slice *fields;
    size_t field_n;
    bool partial;
    uint64_t from, count;
};

struct fetch {
    struct imap_set set;
    struct fetch_item items[FETCH_ITEMS_MAX];
    size_t n;
    bool need_summary, need_body, need_thread;
    bool sets_seen;
    struct imap_partial partial; /* RFC 9394 3.3 */
    bool vanished;               /* RFC 7162 3.2.6 */
    bool changed_only;           /* CHANGEDSINCE (RFC 7162 3.1.4) */
    uint64_t changed_since;
};
/* Adds an item when it is not there already. */
void fetch_item_add(struct fetch *f, enum fetch_kind kind);

/* "(" fetch-att *(SP fetch-att) ")" */
bool fetch_atts_take(struct imap *im, struct imap_args *a, struct fetch *f);

/* A section as it stands between the brackets of BODY[…]; in the arena. False: malformed. */
bool fetch_section_parse(struct arena *a, struct slice text, struct fetch_item *item_r);

/* "* n FETCH (" and all items that need no body; info of the mailbox gives the keyword names. */
void fetch_plain_write(struct imap *im, const struct fetch *f, uint32_t seq, const struct mailbox_info *box,
                       const struct message_info *m, struct slice summary, struct buf *out);

/* The octets that a section item names: a range of the message, or made from one in steps. All zero is a closed one.
 *
 *   open ──────────────────────────────────────────────────► READY ──► section_start ──► section_give … until nothing is owed
 *     └► PICK, DECODE, LOOK: take octets from `at` on, step … ──┘
 *
 * A literal's length comes before its octets. So what is made, and is long, is made twice: once to be counted, which leaves marks
 * on the way, and then from the last mark before what is asked for, as the client takes it. */
enum section_work { SECTION_READY, SECTION_PICK, SECTION_DECODE, SECTION_LOOK };
struct section {
    const struct fetch_item *item;
    int status; /* 0; ERR_NOTFOUND: there is no such part (NIL); ERR_INVALID: unknown encoding (RFC 3516 4.3) */
    enum section_work work; /* that is still to be done */
    uint64_t at, n;         /* of the message: what it is, or what is still to be taken */
    uint64_t end;           /* of that, as it was opened */
    struct slice left;      /* taken and not worked on */
    bool made, twice;       /* it is no range of the message; and too long to be kept */
    struct slice here;      /* made, and not given yet */
    uint64_t counted;       /* octets that were made and not kept */
    bool nul;               /* there may be one among those that were made */
    uint64_t skip, owed;    /* octets before those that are to be given, and these */
    uint64_t until;         /* the message is not needed for them from here on */
    struct buf marking;
    struct bytes *marks; /* when enough is counted; NULL: it is not made twice */
    struct transfer transfer;
    struct pick pick;
    struct preview *preview;
    struct buf built;
};
/* size: of the message; the summary's offsets are checked against it. The item stays valid until the end. */
void section_open(struct section *s, const struct fetch_item *item, struct slice summary, uint64_t size);
/* Octets of the message from s->at on, more than none, when s->n says that there are some to take and none are left. They
 * stay valid until they are worked on. */
void section_take(struct section *s, struct slice octets);
/* Another piece of work on what was taken. False: there is nothing left to do: the section is ready, or wants more. Any
 * thread. */
bool section_step(struct section *s);
/* Spares the counting, as far as it was done before for the same part. Takes the reference. */
void section_counted(struct section *s, struct bytes *marks);
/* Just opened: the range of the message that it needs first. */
void section_range(const struct section *s, uint64_t *at_r, uint64_t *end_r);
/* When it is ready: sets `owed`, with regard to <partial>. */
void section_start(struct section *s);
/* After section_start: whether the octets may include a NUL, and thus need a literal8 (RFC 9051 9). */
bool section_wants_literal8(const struct section *s, const struct body_reader *body);
/* Up to `most` of the octets that are owed, maybe none yet; valid until the next call. False: the reader does not have what is
 * needed, and calls when it has, or has a status. */
bool section_give(struct section *s, struct body_reader *body, size_t most, struct slice *octets_r);
void section_close(struct section *s);

#endif
