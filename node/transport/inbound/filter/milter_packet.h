/* The milter protocol, version 6, from the mail server's side (libmilter's mfdef.h has the numbers): packets of u32 length, a
 * letter and its data. Pure.
 *
 * A filter may add and change header fields, replace the body, and quarantine. Changing the sender or the recipients is not offered:
 * the client was already told that they are accepted. */
#ifndef NODE_INBOUND_FILTER_MILTER_PACKET_H
#define NODE_INBOUND_FILTER_MILTER_PACKET_H

#include "node/transport/inbound/filter/answer.h"

enum {
    MILTER_ANSWER_MAX = 1 << 20, /* octets of a packet that a filter sends */
    MILTER_DATA_MAX = 65535,     /* of data in a packet to it: libmilter hangs up on more */
    MILTER_HEADER_MAX = 2 << 20, /* of what a header may become */
};

/* Of what it does not want to hear, and where it does not answer: bits of the negotiation. */
enum milter_stage {
    MILTER_NEGOTIATE,
    MILTER_CONNECT,
    MILTER_HELO,
    MILTER_MAIL,
    MILTER_RCPT,
    MILTER_DATA,
    MILTER_HEADER,
    MILTER_HEADER_END,
    MILTER_BODY,
    MILTER_END,
    MILTER_STAGES
};
struct milter_options {
    uint32_t version, steps;
};
bool milter_is_wanted(const struct milter_options *o, enum milter_stage s);
bool milter_is_answered(const struct milter_options *o, enum milter_stage s);

/* ---- to the filter: each appends a packet ---- */

void milter_negotiate_write(struct buf *out);
void milter_stage_write(struct buf *out, enum milter_stage s, struct slice data);
/* Names and values in turn, a NUL behind each; before the packet of that stage. */
void milter_macros_write(struct buf *out, enum milter_stage s, struct slice pairs);
void milter_quit_write(struct buf *out);

/* ---- from it ---- */

struct milter_packet {
    char letter;
    struct slice data; /* in the input */
};
/* Takes the first packet off. 1; 0: more is wanted; ERR_PROTOCOL. */
int milter_packet_take(struct slice *in, struct milter_packet *p_r);
/* ERR_PROTOCOL, also when it insists on what was not offered. */
int milter_options_read(const struct milter_packet *p, struct milter_options *o_r);

/* What it wants for the message, or for the step that it was told of. */
enum milter_wish {
    MILTER_GO_ON,
    MILTER_SKIP,     /* and no more of this stage */
    MILTER_WAIT,     /* it is still at work */
    MILTER_CHANGE,   /* of the header; it is not done */
    MILTER_JUNK,     /* the same, and quarantine */
    MILTER_NEW_BODY, /* the packet's data is the next part of a replacement body */
    MILTER_DECIDED   /* advice and words say what */
};
struct milter_answer {
    enum milter_wish wish;
    enum filter_advice advice;
    char words[FILTER_WORDS_MAX]; /* for the sender; "" when it says none */
};
int milter_answer_read(const struct milter_packet *p, struct milter_answer *a_r);
/* Of a MILTER_CHANGE: makes it in a header, which ends with its empty line if it had one. Its last line may be open, as BDAT may
 * end a message anywhere. ERR_PROTOCOL. */
int milter_header_change(const struct milter_packet *p, struct buf *header);

#endif
