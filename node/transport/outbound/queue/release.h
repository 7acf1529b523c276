/* Delivers the copies that wait in the queue (store/waiting.h) once their accounts have room, oldest first. Only the leader does.
 * The queue's thread. */
#ifndef NODE_OUTBOUND_QUEUE_RELEASE_H
#define NODE_OUTBOUND_QUEUE_RELEASE_H

#include "node/transport/outbound/queue/command.h"
#include "store/waiting.h"

enum { RELEASE_ITEMS_MAX = 200 }; /* in one command */

struct release {
    struct ground *ground;
    struct queue_command command;
    char after[WAITING_DESTINATION_SIZE]; /* the last destination that was looked at; empty: start again */
    char next[WAITING_DESTINATION_SIZE];  /* the same, once the command delivers nothing more */
    uint64_t items[RELEASE_ITEMS_MAX];
    struct {
        uint64_t account;
        char session[64], sender[256]; /* for the trace */
    } copies[RELEASE_ITEMS_MAX];
    size_t n;
};
void release_tick(struct release *r); /* a run of its background job */

#endif
