/* The table of commands, and those that need no file of their own. */
#include "protocol/pop3/internal.h"

enum command_flag {
    BEFORE_LOGIN = 1,
    AFTER_LOGIN = 2,
    NO_ARGUMENT = 4,
    LONG = 8, /* may be as long as AUTH may */
};

struct command {
    const char *verb;
    unsigned flags;
    void (*run)(struct pop3 *p, struct slice arg);
};

/* RFC 2449 */
static void capa_run(struct pop3 *p, struct slice arg)
{
    struct buf *out = &p->session.out;
    bool before = p->state == POP3_AUTHORIZATION;

    (void)arg;
    buf_append_str(out, "+OK Capabilities\r\nTOP\r\nUIDL\r\nRESP-CODES\r\nAUTH-RESP-CODE\r\nPIPELINING\r\n"
                        "UTF8 USER\r\nLANG\r\n");
    if (pop3_password_allowed(p))
        buf_printf(out, "USER\r\nSASL %s\r\n", sasl_mechanisms(backend_accepts_tokens(p->session.backend)));
    if (before && !p->session.peer.tls && p->session.peer.tls_available)
        buf_append_str(out, "STLS\r\n");
    buf_append_str(out, "EXPIRE NEVER\r\nIMPLEMENTATION Merlion-" MERLION_VERSION "\r\n.\r\n");
}

/* RFC 2595 4 */
static void stls_run(struct pop3 *p, struct slice arg)
{
    (void)arg;
    if (p->session.peer.tls) {
        pop3_err(p, "", "TLS is already active");
    } else if (!p->session.peer.tls_available) {
        pop3_err(p, "", "TLS is not available");
    } else if (p->utf8) { /* RFC 6856 2.1 */
        pop3_err(p, "", "STLS is not allowed after UTF8");
    } else {
        pop3_ok(p, "Begin TLS negotiation now");
        p->session.starttls = true;
    }
}

/* RFC 6856 2.1. Messages are sent as they were received with it and without. */
static void utf8_run(struct pop3 *p, struct slice arg)
{
    (void)arg;
    p->utf8 = true;
    pop3_ok(p, "UTF-8 enabled");
}

/* RFC 6856 3: there is one language, also to who asks for one of its regions. */
static void lang_run(struct pop3 *p, struct slice arg)
{
    struct slice range = slice_trim(arg), language = slice_first(range, slice_find(range, '-'));
    if (range.n == 0)
        buf_append_str(&p->session.out, "+OK Languages\r\nen English\r\n.\r\n");
    else if (slice_eq(range, SLICE_LITERAL("*")) || slice_ieq(language, SLICE_LITERAL("en")))
        pop3_ok(p, "en Language set to English");
    else
        pop3_err(p, "", "Unsupported language, only English is available");
}

static void noop_run(struct pop3 *p, struct slice arg)
{
    (void)arg;
    pop3_ok(p, "NOOP completed");
}

static const struct command commands[] = {
    {"CAPA", BEFORE_LOGIN | AFTER_LOGIN | NO_ARGUMENT, capa_run},
    {"STLS", BEFORE_LOGIN | NO_ARGUMENT, stls_run},
    {"UTF8", BEFORE_LOGIN | NO_ARGUMENT, utf8_run},
    {"LANG", BEFORE_LOGIN | AFTER_LOGIN, lang_run},
    {"USER", BEFORE_LOGIN, pop3_user_run},
    {"PASS", BEFORE_LOGIN | LONG, pop3_pass_run},
    {"AUTH", BEFORE_LOGIN | LONG, pop3_auth_run},
    {"STAT", AFTER_LOGIN | NO_ARGUMENT, pop3_stat_run},
    {"LIST", AFTER_LOGIN, pop3_list_run},
    {"UIDL", AFTER_LOGIN, pop3_uidl_run},
    {"RETR", AFTER_LOGIN, pop3_retr_run},
    {"TOP", AFTER_LOGIN, pop3_top_run},
    {"DELE", AFTER_LOGIN, pop3_dele_run},
    {"RSET", AFTER_LOGIN | NO_ARGUMENT, pop3_rset_run},
    {"NOOP", AFTER_LOGIN | NO_ARGUMENT, noop_run},
    {"QUIT", BEFORE_LOGIN | AFTER_LOGIN | NO_ARGUMENT, pop3_quit_run},
};

static const struct command *command_find(struct slice verb)
{
    for (size_t i = 0; i < sizeof(commands) / sizeof(commands[0]); i++)
        if (slice_ieq(verb, slice_str(commands[i].verb)))
            return &commands[i];
    return NULL;
}

void pop3_command_run(struct pop3 *p, struct slice line)
{
    struct slice verb = slice_first(line, slice_find(line, ' '));
    struct slice arg = slice_from(line, verb.n + 1); /* as it is: a password may begin or end with spaces */
    const struct command *c = command_find(verb);
    const char *wrong = NULL;

    if (line.n > POP3_LINE_MAX && !(c && (c->flags & LONG)))
        wrong = "Line too long";
    else if (line_has_bare(line) || slice_find(line, 0) < line.n)
        wrong = "Line must end with CRLF and contain no other CR, LF or NUL";
    else if (!c)
        wrong = "Unknown command";
    else if (!(c->flags & (p->state == POP3_AUTHORIZATION ? BEFORE_LOGIN : AFTER_LOGIN)))
        wrong = p->state == POP3_AUTHORIZATION ? "Not authenticated" : "Already authenticated";
    else if ((c->flags & NO_ARGUMENT) && slice_trim(arg).n > 0)
        wrong = "Command takes no arguments";
    if (!wrong) {
        if (session_request_begin(&p->session, c->verb, c->flags & LONG ? NULL : &arg)) /* LONG: a password */
            c->run(p, arg);
        else
            pop3_err(p, "[SYS/TEMP] ", CRASH_REFUSAL);
        return;
    }
    pop3_err(p, "", wrong);
    pop3_count_bad(p);
}
