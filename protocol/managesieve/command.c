/* The table of ManageSieve commands (RFC 5804 2), the checks of their arguments, and the commands that need no backend. */
#include "protocol/managesieve/internal.h"

#include <utf8proc.h>

enum {
    NAME_INPUT_MAX = 2048
}; /* bytes before normalization, whose cost is quadratic; the backend has the real limit */

enum command_flag {
    BEFORE_LOGIN = 1,
    AFTER_LOGIN = 2,
    ON_SCRIPTS = 4, /* runs after a read barrier */
};
enum argument_kind { ARG_NONE, ARG_OPTIONAL, ARG_STRING, ARG_NAME, ARG_SCRIPT, ARG_NUMBER };

struct command {
    const char *name;
    unsigned flags;
    enum argument_kind arguments[MANAGESIEVE_TOKENS_MAX - 1];
    managesieve_step *run;
};

static void capability(struct managesieve *m)
{
    managesieve_capabilities_write(m);
    managesieve_ok(m, "Capability completed");
}

static void starttls(struct managesieve *m)
{
    if (m->session.peer.tls) {
        managesieve_no(m, NULL, "TLS is already active");
    } else if (!m->session.peer.tls_available) {
        managesieve_no(m, NULL, "TLS is not available");
    } else {
        m->session.starttls = true;
        managesieve_ok(m, "Begin TLS negotiation now");
    }
}

static void logout(struct managesieve *m)
{
    managesieve_response_write(&m->session.out, "OK", NULL, SLICE_LITERAL("Logout completed"));
    managesieve_move(m, MANAGESIEVE_CLOSING);
}

static void noop(struct managesieve *m)
{
    struct buf *out = &m->session.out;

    buf_append_str(out, "OK ");
    if (m->parser.count > 1) {
        buf_append_str(out, "(TAG ");
        managesieve_string_write(out, managesieve_argument(m, 0));
        buf_append_str(out, ") ");
    }
    buf_append_str(out, "\"NOOP completed\"\r\n");
    managesieve_command_end(m);
}

static const struct command commands[] = {
    {"CAPABILITY", BEFORE_LOGIN | AFTER_LOGIN, {ARG_NONE}, capability},
    {"NOOP", BEFORE_LOGIN | AFTER_LOGIN, {ARG_OPTIONAL}, noop},
    {"LOGOUT", BEFORE_LOGIN | AFTER_LOGIN, {ARG_NONE}, logout},
    {"STARTTLS", BEFORE_LOGIN, {ARG_NONE}, starttls},
    {"AUTHENTICATE", BEFORE_LOGIN, {ARG_STRING, ARG_OPTIONAL}, managesieve_authenticate},
    {"UNAUTHENTICATE", AFTER_LOGIN, {ARG_NONE}, managesieve_unauthenticate},
    {"HAVESPACE", AFTER_LOGIN | ON_SCRIPTS, {ARG_NAME, ARG_NUMBER}, managesieve_havespace},
    {"PUTSCRIPT", AFTER_LOGIN | ON_SCRIPTS, {ARG_NAME, ARG_SCRIPT}, managesieve_putscript},
    {"CHECKSCRIPT", AFTER_LOGIN | ON_SCRIPTS, {ARG_SCRIPT}, managesieve_checkscript},
    {"LISTSCRIPTS", AFTER_LOGIN | ON_SCRIPTS, {ARG_NONE}, managesieve_listscripts},
    {"GETSCRIPT", AFTER_LOGIN | ON_SCRIPTS, {ARG_NAME}, managesieve_getscript},
    {"SETACTIVE", AFTER_LOGIN | ON_SCRIPTS, {ARG_NAME}, managesieve_setactive},
    {"DELETESCRIPT", AFTER_LOGIN | ON_SCRIPTS, {ARG_NAME}, managesieve_deletescript},
    {"RENAMESCRIPT", AFTER_LOGIN | ON_SCRIPTS, {ARG_NAME, ARG_NAME}, managesieve_renamescript},
};

static const struct command *command_find(const struct managesieve_parser *p)
{
    if (p->count == 0 || p->tokens[0].is_string)
        return NULL;
    for (size_t i = 0; i < sizeof commands / sizeof commands[0]; i++)
        if (slice_ieq(buf_slice(&p->tokens[0].value), slice_str(commands[i].name)))
            return &commands[i];
    return NULL;
}

bool managesieve_expects_script(const struct managesieve *m)
{
    const struct command *c = command_find(&m->parser);
    return c && m->parser.count > 1 && c->arguments[m->parser.count - 2] == ARG_SCRIPT;
}

/* Converts a script name to NFC (RFC 5804 1.6). False if it cannot be a name. */
static bool name_normalize(struct buf *name)
{
    const utf8proc_option_t nfc = UTF8PROC_STABLE | UTF8PROC_COMPOSE;
    struct slice text = buf_slice(name);
    utf8proc_int32_t codes[NAME_INPUT_MAX + 1]; /* utf8proc_reencode adds a NUL */

    if (text.n == 0)
        return true;
    if (text.n > NAME_INPUT_MAX || slice_find(text, 0) < text.n)
        return false;
    utf8proc_ssize_t n = utf8proc_decompose(text.p, (utf8proc_ssize_t)text.n, codes, NAME_INPUT_MAX, nfc);
    if (n < 0 || n > NAME_INPUT_MAX)
        return false;
    n = utf8proc_reencode(codes, n, nfc);
    if (n < 0)
        return false;
    buf_clear(name);
    buf_append(name, codes, (size_t)n);
    return true;
}

/* Returns the reason to refuse the argument, or NULL. Like Dovecot, accepts an atom in place of a string. */
static const char *argument_check(enum argument_kind kind, struct managesieve_token *token)
{
    uint64_t number;

    if (!token)
        return kind == ARG_NONE || kind == ARG_OPTIONAL ? NULL : "Missing argument";
    if (kind == ARG_NONE)
        return "Too many arguments";
    if (kind == ARG_NUMBER && slice_u64(buf_slice(&token->value), UINT64_MAX, &number))
        return "The size must be a number";
    if (kind == ARG_NAME && !name_normalize(&token->value))
        return "Invalid script name";
    return NULL;
}

static const char *command_check(struct managesieve *m, const struct command *c)
{
    const char *error = NULL;

    if (!c)
        return "Unknown command";
    if (!(c->flags & (managesieve_logged_in(m) ? AFTER_LOGIN : BEFORE_LOGIN)))
        return managesieve_logged_in(m) ? "Already authenticated" : "Not authenticated";
    for (unsigned i = 1; i < MANAGESIEVE_TOKENS_MAX && !error; i++)
        error = argument_check(c->arguments[i - 1], i < m->parser.count ? &m->parser.tokens[i] : NULL);
    return error;
}

static void synced(struct managesieve *m)
{
    if (managesieve_scripts_ready(m))
        command_find(&m->parser)->run(m);
}

void managesieve_command_run(struct managesieve *m)
{
    const struct command *c = command_find(&m->parser);
    const char *error = command_check(m, c);
    const struct slice last = managesieve_argument(m, m->parser.count > 2); /* the script, if there is one */

    if (error) {
        managesieve_bad(m, NULL, error);
    } else if (!session_request_begin(&m->session, c->name, c->run == managesieve_authenticate ? NULL : &last)) {
        managesieve_no(m, "TRYLATER", CRASH_REFUSAL);
    } else if (c->flags & ON_SCRIPTS) {
        managesieve_await(m, MANAGESIEVE_SYNCING, &m->sync.op, synced);
        m->session.backend->ops->sync(m->session.backend, &m->sync);
    } else {
        c->run(m);
    }
}
