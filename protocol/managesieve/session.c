/* The ManageSieve session's states, input and lifetime. */
#include "protocol/managesieve/internal.h"

#include "base/log.h"
#include "protocol/sieve/sieve.h"

#define BIT(state) (1U << MANAGESIEVE_##state)
/* In addition to COMMAND and CLOSING. */
static const unsigned moves[] = {
    [MANAGESIEVE_COMMAND] = BIT(SASL) | BIT(PASSWORD) | BIT(SYNCING),
    [MANAGESIEVE_SASL] = BIT(SASL) | BIT(PASSWORD),
    [MANAGESIEVE_PASSWORD] = BIT(SASL),
    [MANAGESIEVE_SYNCING] = BIT(COMPILING) | BIT(WRITING),
    [MANAGESIEVE_COMPILING] = BIT(WRITING),
    [MANAGESIEVE_CLOSING] = 0,
};

static const char no_memory[] = "The server is short of memory, try again later";

static struct managesieve *managesieve_of(struct session *s)
{
    return (struct managesieve *)(void *)s;
}

static bool reads_input(const struct managesieve *m)
{
    return m->state == MANAGESIEVE_COMMAND || m->state == MANAGESIEVE_SASL;
}

void managesieve_move(struct managesieve *m, enum managesieve_state to)
{
    ENSURE(m->state != MANAGESIEVE_CLOSING && ((moves[m->state] | BIT(COMMAND) | BIT(CLOSING)) & (1U << to)));
    m->state = to;
    m->session.closing = to == MANAGESIEVE_CLOSING;
    m->session.blocked = !reads_input(m) && !m->session.closing;
}

static void operation_done(struct backend_op *op)
{
    struct managesieve *m = op->owner;

    if (session_op_end(&m->session))
        session_again(&m->session);
}

void managesieve_await(struct managesieve *m, enum managesieve_state state, struct backend_op *op,
                       managesieve_step *next)
{
    *op = (struct backend_op){.done = operation_done, .owner = m};
    m->next = next;
    managesieve_move(m, state);
    session_op_begin(&m->session, op);
}

static void memory_release(struct managesieve *m)
{
    if (m->memory)
        m->session.backend->mailbox->memory_end(&m->memory);
}

static void command_free(struct managesieve *m)
{
    managesieve_parser_reset(&m->parser);
    memory_release(m);
    sasl_close(&m->sasl);
    buf_close(&m->diagnostics);
}

static void drain_check(struct managesieve *m)
{
    if (m->draining && m->state == MANAGESIEVE_COMMAND && !m->parser.started && !m->session.starttls)
        managesieve_bye(m, "TRYLATER", "Server shutting down, please reconnect");
}

void managesieve_command_end(struct managesieve *m)
{
    command_free(m);
    managesieve_move(m, MANAGESIEVE_COMMAND);
    drain_check(m);
}

void managesieve_bad(struct managesieve *m, const char *code, const char *text)
{
    if (++m->bad_commands <= m->limits->bad_commands_max) {
        managesieve_no(m, code, text);
        return;
    }
    log_event(LOG_INFO, "too many bad commands", LOG_S("session", m->session.peer.id),
              LOG_S("client", m->session.peer.address));
    managesieve_bye(m, NULL, "Too many bad commands, closing connection");
}

/* ---- input ---- */

/* A script that has arrived completely is kept: its command ends soon. */
static void memory_revoked(void *arg)
{
    struct managesieve *m = arg;

    if (!reads_input(m))
        return;
    managesieve_parser_refuse(&m->parser, "TRYLATER", no_memory);
    memory_release(m);
}

static bool memory_take(struct managesieve *m, uint64_t size)
{
    struct backend *b = m->session.backend;

    m->memory = b->mailbox->memory_begin(b, &m->session.client, memory_revoked, m);
    return b->mailbox->memory_take(m->memory, size);
}

static void literal_limit(struct managesieve *m)
{
    static const char too_large[] = "The script is larger than 1 MiB";
    uint64_t size = m->parser.literal_left;

    if (size <= MANAGESIEVE_LINE_MAX)
        return;
    bool is_script = managesieve_logged_in(m) && managesieve_expects_script(m);
    if (is_script && size > MANAGESIEVE_DISCARD_MAX)
        managesieve_bye(m, "QUOTA/MAXSIZE", too_large);
    else if (!managesieve_logged_in(m) || size > MANAGESIEVE_DISCARD_MAX)
        managesieve_bye(m, NULL, "Literal too large");
    else if (!is_script)
        managesieve_parser_refuse(&m->parser, NULL, "Literal too large");
    else if (size > SIEVE_SCRIPT_SIZE_MAX)
        managesieve_parser_refuse(&m->parser, "QUOTA/MAXSIZE", too_large);
    else if (!memory_take(m, size))
        managesieve_parser_refuse(&m->parser, "TRYLATER", no_memory);
}

static size_t input_step(struct managesieve *m, struct slice in)
{
    size_t used = 0;

    switch (managesieve_parser_feed(&m->parser, in, &used)) {
    case MANAGESIEVE_PARSE_MORE:
        break;
    case MANAGESIEVE_PARSE_LITERAL:
        literal_limit(m);
        break;
    case MANAGESIEVE_PARSE_TOO_LONG:
        managesieve_bye(m, NULL, "Line too long");
        break;
    case MANAGESIEVE_PARSE_READY:
        if (m->parser.error)
            managesieve_bad(m, m->parser.code, m->parser.error);
        else if (m->state == MANAGESIEVE_SASL)
            managesieve_sasl_response(m);
        else
            managesieve_command_run(m);
        break;
    }
    return used;
}

static size_t input(struct session *s, struct slice in)
{
    size_t used = 0;

    while (used < in.n && !s->blocked && buf_len(&s->out) < SESSION_OUT_HIGH && (used == 0 || !session_turn_over(s))) {
        if (s->starttls || s->closing) /* plaintext after STARTTLS may have been injected */
            return in.n;
        used += input_step(managesieve_of(s), slice_from(in, used));
    }
    return used;
}

/* ---- events from the host ---- */

static void go_on(struct session *s)
{
    struct managesieve *m = managesieve_of(s);
    managesieve_step *next = m->next;

    if (!next || s->pending > 0)
        return;
    m->next = NULL;
    next(m);
}

/* RFC 5804 1.7 and 2.2: at the start, and again after the TLS handshake. */
static void greet(struct managesieve *m)
{
    managesieve_capabilities_write(m);
    managesieve_ok(m, "Merlion ManageSieve ready");
}

static void tls_started(struct session *s)
{
    s->starttls = false;
    greet(managesieve_of(s));
}

static void timed_out(struct session *s)
{
    struct managesieve *m = managesieve_of(s);

    if (!reads_input(m))
        return;
    s->starttls = false; /* the client has not read the reply to STARTTLS */
    if (m->draining)
        managesieve_bye(m, "TRYLATER", "Server shutting down, please reconnect");
    else
        managesieve_bye(m, NULL, "Disconnected for inactivity");
}

static void drain(struct session *s)
{
    managesieve_of(s)->draining = true;
    drain_check(managesieve_of(s));
}

static int64_t idle_timeout_ms(struct session *)
{
    return MANAGESIEVE_IDLE_MS;
}

static void destroy(struct session *s)
{
    ENSURE(s->closed && s->pending == 0);
    command_free(managesieve_of(s));
    buf_close(&s->out);
    mem_free(managesieve_of(s));
}

static const struct session_ops ops = {
    .protocol = "sieve",
    .input = input,
    .go_on = go_on,
    .tls_started = tls_started,
    .timed_out = timed_out,
    .shutdown = drain,
    .idle_timeout_ms = idle_timeout_ms,
    .close = session_gone,
    .free = destroy,
};

struct session *managesieve_session_new(struct session_host *h, struct backend *b, const struct session_peer *peer,
                                        const struct session_limits *limits)
{
    struct managesieve *m = mem_zalloc(sizeof *m);

    session_init(&m->session, &ops, h, b, peer);
    m->limits = limits;
    m->parser.line = (struct line_reader){.max = MANAGESIEVE_LINE_MAX, .accepts_lf = true};
    greet(m);
    return &m->session;
}
