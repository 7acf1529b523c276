/* The JSON of a message in memory (protocol/jmap/message.h), for unit tests and the fuzzer. */
#ifndef TESTS_UNIT_PROTOCOL_SUPPORT_JMAP_MESSAGE_H
#define TESTS_UNIT_PROTOCOL_SUPPORT_JMAP_MESSAGE_H

#include "protocol/jmap/message.h"

struct memory_message {
    struct slice bytes;
    size_t piece;   /* the most bytes that a read passes on at once */
    size_t fail_at; /* reads fail once so many bytes were read; 0: never */
    size_t read;    /* bytes so far */
};
/* args: those of Email/get, with `properties`. Returns the Email or the method error; NULL if a read has failed. */
json_t *memory_message_get(struct memory_message *m, json_t *args);

#endif
