/* A ManageSieve session (RFC 5804). It belongs to the session's thread, except during COMPILING (see check.c).
 *
 *   COMMAND ─┬─► SASL ◄► PASSWORD ──────────────┐
 *      ▲     └─► SYNCING ─► COMPILING ─► WRITING ┤       any state ─► CLOSING
 *      └─────────────────────────────────────────┘
 *
 * A command skips the steps that it does not need, and may end after any of them. Input is read in COMMAND and SASL only. Every
 * command on scripts starts with a read barrier. Each command ends with one call of managesieve_ok, _no or _bye. */
#ifndef MANAGESIEVE_INTERNAL_H
#define MANAGESIEVE_INTERNAL_H

#include "protocol/backend_auth.h"
#include "protocol/backend_mailbox.h"
#include "protocol/backend_sieve.h"
#include "protocol/managesieve/parser.h"
#include "protocol/sasl/sasl.h"
#include "protocol/session.h"

enum {
    MANAGESIEVE_LINE_MAX = SASL_LINE_MAX,       /* bytes of a line, and of any literal but a script */
    MANAGESIEVE_DISCARD_MAX = 64 * 1024 * 1024, /* a larger literal closes the connection instead of being skipped */
    MANAGESIEVE_QUOTED_MAX = 1024,              /* bytes of a quoted string that the server sends (RFC 5804 4) */
    MANAGESIEVE_IDLE_MS = 31 * 60 * 1000,       /* RFC 5804 1.2: at least 30 minutes */
};

enum managesieve_state {
    MANAGESIEVE_COMMAND,
    MANAGESIEVE_SASL,
    MANAGESIEVE_PASSWORD,
    MANAGESIEVE_SYNCING,
    MANAGESIEVE_COMPILING,
    MANAGESIEVE_WRITING,
    MANAGESIEVE_CLOSING,
};

struct managesieve;
typedef void managesieve_step(struct managesieve *m);

struct managesieve {
    struct session session; /* first */
    const struct session_limits *limits;
    enum managesieve_state state;
    unsigned bad_commands;
    unsigned auth_tries;
    bool draining;

    struct managesieve_parser parser; /* holds the arguments until the command ends */
    struct backend_memory *memory;    /* accounts for a large script */
    managesieve_step *next;           /* runs in the session's next turn once no operation is pending */

    struct sasl sasl;
    struct backend_auth auth;
    struct backend_sync sync;
    struct backend_compute compute;
    struct script_write write;

    struct slice source;    /* the script being compiled */
    int compile_status;     /* of sieve_compile */
    struct buf diagnostics; /* its error, or its warnings */
};

static inline bool managesieve_logged_in(const struct managesieve *m)
{
    return m->session.user[0] != '\0';
}

/* Counted from 0. Empty if the command has no such argument. */
static inline struct slice managesieve_argument(const struct managesieve *m, unsigned index)
{
    return index + 1 < m->parser.count ? buf_slice(&m->parser.tokens[index + 1].value) : SLICE_LITERAL("");
}

/* ---- session.c ---- */

void managesieve_move(struct managesieve *m, enum managesieve_state to);
/* Prepares an operation, which the caller then hands to the backend. `next` runs after its completion. */
void managesieve_await(struct managesieve *m, enum managesieve_state state, struct backend_op *op,
                       managesieve_step *next);
/* Frees the command and reads the next one. */
void managesieve_command_end(struct managesieve *m);
/* Refuses a malformed command, and closes the connection after too many. */
void managesieve_bad(struct managesieve *m, const char *code, const char *text);

/* ---- response.c ---- */

/* Quoted where possible, otherwise as a literal. */
void managesieve_string_write(struct buf *out, struct slice text);
void managesieve_literal_write(struct buf *out, struct slice text);
/* A response line that does not end the command. `code` is a response code without parentheses, or NULL. */
void managesieve_response_write(struct buf *out, const char *status, const char *code, struct slice text);
void managesieve_capabilities_write(struct managesieve *m);
void managesieve_ok(struct managesieve *m, const char *text);
void managesieve_no(struct managesieve *m, const char *code, const char *text);
void managesieve_bye(struct managesieve *m, const char *code, const char *text);

/* ---- command.c ---- */

void managesieve_command_run(struct managesieve *m);
/* Is the parser's last token the script of PUTSCRIPT or CHECKSCRIPT? */
bool managesieve_expects_script(const struct managesieve *m);

/* ---- login.c ---- */

/* Not in plaintext where STARTTLS is offered. */
bool managesieve_password_allowed(const struct managesieve *m);
void managesieve_authenticate(struct managesieve *m);
void managesieve_sasl_response(struct managesieve *m);
void managesieve_unauthenticate(struct managesieve *m);

/* ---- scripts.c: these run after the read barrier ---- */

/* False: scripts cannot be used now, and the command has been refused. */
bool managesieve_scripts_ready(struct managesieve *m);
void managesieve_havespace(struct managesieve *m);
void managesieve_putscript(struct managesieve *m);
void managesieve_checkscript(struct managesieve *m);
void managesieve_listscripts(struct managesieve *m);
void managesieve_getscript(struct managesieve *m);
void managesieve_setactive(struct managesieve *m);
void managesieve_deletescript(struct managesieve *m);
void managesieve_renamescript(struct managesieve *m);

/* ---- check.c ---- */

/* Compiles on the compute pool. `next` finds the result in compute.op.status, compile_status and diagnostics. */
void managesieve_compile(struct managesieve *m, struct slice source, managesieve_step *next);

#endif
