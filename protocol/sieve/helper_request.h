/* The messages between a Sieve run and its helper. Internal to protocol/sieve. Both ends run the same binary.
 *
 *   request  sections, each a u8 enum sieve_section and its content; a string has a u32 length
 *   reply    u8 outcome │ u32 steps │ u8 flags │ u8 part limit │ u64 offset │ text │ u8 count │ u32 start and end of each capture */
#ifndef SIEVE_HELPER_REQUEST_H
#define SIEVE_HELPER_REQUEST_H

#include "protocol/sieve/helper.h"
#include "protocol/sieve/message_internal.h"
#include "protocol/sieve/run.h"

enum sieve_section {
    SECTION_MESSAGE, /* u64 size, header, summary */
    SECTION_HEADER,  /* with the edits so far */
    SECTION_TASK,    /* u8 enum sieve_task, u8 by_operator, u32 part of the innermost loop, the operation as a string */
    SECTION_VALUE,   /* the next to match */
    SECTION_INPUT,   /* u64 offset, bytes of the message */
};
enum { REPLY_PARTS_CHECKED = 1, REPLY_HEADER_MISSED = 2, REPLY_DECODED_BODY = 4 };

#endif
