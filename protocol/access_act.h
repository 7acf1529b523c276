/* What a session did, in the terms of the access record (docs/guide/access-record.md). */
#ifndef PROTOCOL_ACCESS_ACT_H
#define PROTOCOL_ACCESS_ACT_H

#include <stdint.h>

/* The numbers are stored. */
enum access_act : uint8_t {
    ACT_NONE,
    /* It was given messages. Each of these three reveals more than the one before. */
    ACT_HEADERS, /* header fields, the envelope or the MIME structure */
    ACT_PREVIEW, /* a short excerpt of the text */
    ACT_CONTENT, /* any part of the body */
    ACT_LOGIN,
    ACT_FAILED_LOGIN,
    ACT_ITEM,   /* it was given an event, a task or a contact */
    ACT_CHANGE, /* it ran a command that the audit log records */
};

struct given_message {
    uint64_t content; /* message_info.email_id, which outlives a move or a deletion; 0: unknown */
    uint32_t uid;
};

#endif
