/* The parser process itself. maild starts its own binary with PARSER_WORD as the only argument, and a socket (channel.h) as
 * standard input. */
#ifndef NODE_SANDBOX_CHILD_H
#define NODE_SANDBOX_CHILD_H

#include "base/buf.h"

#define PARSER_WORD "--parser"
#define PARSER_SESSION_WORD "--parser-sessions"
#define PARSER_NAME "merlion-parser" /* in ps */
enum { PARSER_EXIT_CHARSETS = 114 }; /* the charset modules cannot be loaded */

/* Enters the sandbox, and runs jobs until the socket is closed. */
_Noreturn void parser_child_main(void);
/* The same for a process that clients wait for: it keeps its priority, and passes the arguments of every job to `run`. */
_Noreturn void parser_child_serve(void (*run)(struct slice arguments, struct buf *result));
/* The same for a process with PARSER_SESSION_WORD (session.h). */
_Noreturn void parser_child_sessions(void);

#endif
