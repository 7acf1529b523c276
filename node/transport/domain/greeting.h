/* Connects to port 25 of one address, as another mail server would, and reads the first line of the greeting. On the loop's thread. */
#ifndef NODE_DOMAIN_GREETING_H
#define NODE_DOMAIN_GREETING_H

#include "io/stream.h"

enum greeting_result {
    GREETING_READ,       /* `text` is the line */
    GREETING_REFUSED,    /* the connection failed, for a reason at the other end */
    GREETING_CLOSED,     /* before a greeting */
    GREETING_SILENT,     /* connected, but no greeting in time */
    GREETING_UNREACHABLE /* from this node; that says little about other servers */
};

struct greeting {
    void (*done)(struct greeting *g); /* set by the caller; from the loop or greeting_expire, once */
    enum greeting_result result;
    char text[200];        /* the line, or the error; printable ASCII */
    struct stream *stream; /* NULL: nothing is under way */
    bool connected;
};

void greeting_begin(struct greeting *g, uv_loop_t *loop, const char *address);
/* Both are harmless when nothing is under way. */
void greeting_expire(struct greeting *g); /* the time is up: calls `done` */
void greeting_cancel(struct greeting *g); /* `done` is not called */

#endif
