/* A series of short requests to a parser process that keeps state between them, for work that a client waits for. Each kind has
 * its own few processes, which serve the requests of all sessions in order of arrival. A session belongs to one thread at a time. */
#ifndef NODE_SANDBOX_SESSION_H
#define NODE_SANDBOX_SESSION_H

#include "node/core/sandbox/parsers.h"

/* The owner sets the first two members of a zeroed struct. */
struct parser_session {
    enum parser_kind kind; /* PARSE_CHARSET or PARSE_SIEVE */
    uint64_t account;      /* for the log */

    struct session_process *process; /* that has the state, if its generation is still this: */
    uint64_t generation;
    uint32_t slot;
    void *local; /* the state, if maild serves the session itself */
    int fault;   /* the latest */
    unsigned failures;
};

/* Outside these two calls, and while no process can be started, maild serves the requests itself. */
void parser_sessions_start(struct parsers *p);
void parser_sessions_stop(void);

/* Waits for the reply, which replaces the content of `reply`. ERR_STALE: the process has failed and the state is lost, so begin
 * again. Otherwise 0, or PARSER_REFUSED or PARSER_KILLED after repeated failures. */
int parser_session_call(struct parser_session *s, struct slice request, struct buf *reply);
/* Drops the state, and forgets the failures. The session can be used again. */
void parser_session_end(struct parser_session *s);

/* In the parser process: answers one call. */
void parser_session_serve(struct slice arguments, struct buf *reply);

#endif
