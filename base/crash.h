/* Crash containment: what the current thread is serving, for the crash record, and what is blocked because it has caused a crash.
 * node/core/crash writes the records and sets the blocks. Any thread.
 *
 * Code that parses untrusted data names its request or stored message first, and skips the work if that is blocked. The context
 * follows the work to the compute pool and across the waits of a coroutine, and ends with a task (base/task.h). */
#ifndef BASE_CRASH_H
#define BASE_CRASH_H

#include "base/hash.h"
#include "base/number_map.h"

/* A stored message, by its content number (email_id) or its hash. All zero: none. */
struct crash_message {
    uint64_t content;
    struct body_hash hash;
};

/* Every member may be zero. It holds no mail text and no secret, and no pointer that could dangle. */
struct crash_request {
    const char *protocol, *command; /* static strings */
    uint64_t account;               /* that is logged in */
    uint64_t fingerprint;           /* the same when the request or the arriving message is repeated */
    char client[48], sender[80];    /* IP address and envelope sender, set with crash_text */
};

struct crash_context {
    struct crash_request request;
    struct crash_message message;
    uint64_t script; /* the recipient whose Sieve scripts run */
    uint64_t peer;   /* the node whose frame is being handled */
};
extern _Thread_local struct crash_context crash_context;

/* Also gives the thread a signal stack, so that a stack overflow is recorded. */
void crash_context_set(const struct crash_context *c);
/* Without this call, threads get no signal stack. Before other threads start. */
void crash_stacks_enable(void);

/* The context is restored at the end of the enclosing block. */
#define CRASH_SCOPE                                                                                                    \
    const struct crash_context crash_saved __attribute__((cleanup(crash_context_set), unused)) = crash_context

static inline void crash_message_restore(const struct crash_message *m)
{
    crash_context.message = *m;
}
/* The rest of the enclosing block reads this message: CRASH_MESSAGE(.content = id). */
#define CRASH_MESSAGE(...)                                                                                             \
    const struct crash_message crash_outer __attribute__((cleanup(crash_message_restore), unused)) =                   \
        crash_context.message;                                                                                         \
    crash_context.message = (struct crash_message)                                                                     \
    {                                                                                                                  \
        __VA_ARGS__                                                                                                    \
    }

/* Copies as much as fits. What would need escaping in JSON or a terminal becomes "?". Async-signal-safe. */
void crash_text(char *out, size_t size, const char *text);
/* Of a request's arguments, which must contain no password. Differs between clients and commands. */
uint64_t crash_fingerprint(const struct crash_request *r, struct slice arguments);

/* ---- blocks ---- */

enum crash_scope {
    CRASH_CONTENT,   /* a stored message, by its number */
    CRASH_HASH,      /* the same, by its hash */
    CRASH_STRUCTURE, /* even its stored summary */
    CRASH_REQUEST,   /* one request or arriving message */
    CRASH_COMMAND,   /* a command of an account or client address, with one envelope sender */
    CRASH_CLIENT,    /* a protocol, for an account or client address */
    CRASH_SCRIPT,    /* deliveries that run a recipient's Sieve scripts */
    CRASH_SCOPES
};
/* 0 if the context lacks what the scope needs. */
uint64_t crash_key(const struct crash_context *c, enum crash_scope scope);
/* Replaces the set of blocked keys, and takes the map over. */
void crash_blocks_set(struct number_map *keys);

/* These three test the current context. Without any block, they cost one atomic load for each scope. */
bool crash_is_blocked(enum crash_scope scope);
bool crash_message_is_blocked(void);
bool crash_request_is_blocked(void);

#define CRASH_REFUSAL "Temporarily blocked after a server error, try again later"

#endif
