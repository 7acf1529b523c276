/* Messages of APPEND and REPLACE on their way in: they go to the backend as they come, before the command is complete. They are
 * made of literals, and of messages that are here, which URLs name (CATENATE, RFC 4469):
 *
 *   a literal is announced ──► URLs before it are read ──► its octets ──► … ──► the command is complete ──► URLs behind ──► write */
#ifndef PROTOCOL_IMAP_INCOMING_H
#define PROTOCOL_IMAP_INCOMING_H

#include "protocol/imap/sent.h"
#include "protocol/mime/repair.h"

struct incoming_url {
    struct incoming_url *next;
    unsigned message; /* of the command, from 0 */
    struct slice text;
};

/* The command is parsed at each literal, but only from the last message on, or from the first one with a URL. */
struct append_position {
    size_t at;  /* in the command's text */
    unsigned n; /* messages before it */
};

/* APPEND and REPLACE, as far as they are there. */
struct append {
    struct slice name;
    struct write_message *messages;
    unsigned n;
    bool catenated; /* the last of them is made by CATENATE */
    struct incoming_url *urls, **urls_end;
    struct imap_write *write;
    struct imap_span replaces; /* REPLACE: one number */
    uint32_t replaced;         /* its UID */
    bool shared;               /* the mailbox is another's */
    bool readable;             /* the mailbox is; else its UIDs are not disclosed (RFC 4315 3) */
    struct sent_twin *twin;
    struct append_position resume;
};

struct incoming_message {
    struct body_in *in;
    uint64_t size; /* as announced, before any repair */
};
struct catenate;
struct incoming {
    struct incoming_message at[IMAP_BODIES_MAX];
    unsigned n;
    unsigned next;                       /* the message that the announced literal is for */
    struct catenate *catenate;           /* NULL: no URLs so far */
    bool next_catenated;                 /* message `next` is made by CATENATE */
    struct mime_binary_scanner *scanner; /* of the last message; NULL: it has ended */
    struct mime_repair repair;           /* of that message */
    bool converts;                       /* its binary parts are stored as base64 */
    bool unconvertible;                  /* mime_binary_plan.incomplete, of any message */
    struct append_position resume;
    /* Known from the first literal on: */
    struct slice mailbox; /* where they go; empty: the name is malformed */
    bool replaces;
    uint32_t replaced; /* its UID; 0: there is no such message */
};
struct incoming *incoming_of(struct imap *im); /* the command's; made when there is none */

/* Is the announced literal (a piece of) a message? a is behind the command's name. *urls_r: those before the literal that are still
 * to be read. */
bool incoming_expects(struct imap *im, const struct imap_command *c, struct imap_args *a,
                      const struct incoming_url **urls_r);
/* The command's message number i. It is begun when it is the next one; binary: its binary parts are to be converted. */
struct incoming_message *incoming_message(struct imap *im, unsigned i, bool binary);
/* More bytes of the last message, which are repaired on the way. Sets im->full. */
void incoming_feed(struct imap *im, struct slice bytes);
/* The last message is complete: ends its repair, and has its binary parts converted (RFC 3516 4.4). */
void incoming_message_end(struct imap *im);
/* Why so many octets more may not come: a response after the tag, valid until the command ends. NULL: they may. */
const char *incoming_refusal(struct imap *im, uint64_t more);
/* ERR_QUOTA or ERR_MESSAGES: as far as this node knows, the write would end so with the announced literal. Else 0, also where it
 * would fail for another reason. */
int incoming_quota_check(struct imap *im);

/* ---- catenate.c ---- */

/* Reads URLs into their messages; then done is called, in a later turn, with NULL, or with why it failed: a response after the tag,
 * as long as the command. urls stay valid until then. */
void catenate_begin(struct imap *im, const struct incoming_url *urls,
                    void (*done)(struct imap *im, const char *refusal));
/* Of all URLs that the command has so far: the first one that is still to be read. */
const struct incoming_url *catenate_unread(const struct imap *im, const struct incoming_url *urls);
/* There is room for more of a message. False: no URL is being read. */
bool catenate_room(struct imap *im);
void catenate_close(struct imap *im); /* nothing is under way any more */

#endif
