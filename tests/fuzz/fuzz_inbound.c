/* The whole inbound path on a node (fuzz_node.h): SMTP and LMTP sessions, the inbound checks, Sieve, and delivery into the store.
 * inbound_ledger.c compares the replies with the mailboxes. A session gets no call after it is closed, no request hangs, nothing
 * stays allocated, and the store passes its check. FUZZ_VERBOSE=1 prints the dialogue.
 *
 * The input is what clients send, and directives, each up to a line feed. inbound_node.c and inbound_filters.c have more of them.
 *
 *   #!client N     what follows is that client's: 0 and 1 are strangers, 2 is in a private network, 3 speaks LMTP
 *   #!drop         it disconnects. Its next bytes open a new connection
 *   #!timeout      it has been silent for too long        #!shutdown   the node drains
 *   #!portion N    it sends N bytes at a time             #!fill N     it sends N KiB that cannot be compressed
 *   #!hold         input only queues up, until the next #!hold; so the clients then run at the same time
 *   #!after N D    runs the directive D after N more steps
 *   #!every D      as the first line: repeats the input with D before each of its steps in turn
 *
 * In a step, each session gets up to one line, and the node runs the tasks that are ready or else its next timer. */
#include "base/clock.h"
#include "node/backend.h"
#include "tests/fuzz/inbound.h"

#include <stdio.h>
#include <stdlib.h>

enum {
    CLIENTS = 4,
    LMTP_CLIENT = 3,
    CONNECTIONS_MAX = 32,
    STEPS_MAX = 1000000,
    FILL_MAX_KB = 400,
    INPUT_MAX = 128 * 1024
};
enum { SWEEPS_MAX = 4 }; /* in a process, or the fuzzer would spend its time on their mutations */

struct connection {
    struct session_host host;
    struct session *session;
    struct buf line;     /* the last one that the session has taken, or the start of the next */
    unsigned recipients; /* ledger_users_of those that were accepted */
};

struct client {
    struct connection *connection; /* NULL: none is open */
    struct buf in;
    size_t portion;
};

bool inbound_is_verbose;
static struct node *node;
static struct backend *backend;
static struct session_limits limits;
static struct run {
    struct client clients[CLIENTS];
    unsigned current, opened, freed, steps, filled_kb;
    bool is_held;
    struct later {
        struct slice directive;
        unsigned step, client;
    } after, every;
} run;

/* ---- connections ---- */

static void connection_free(struct session_host *h)
{
    struct connection *c = container_of(h, struct connection, host);
    ENSURE(c->session->closed && c->session->pending == 0 && buf_len(&c->session->out) == 0);
    c->session->ops->free(c->session);
    buf_close(&c->line);
    mem_free(c);
    run.freed++;
}

static void on_wake(struct session_host *h)
{
    ENSURE(!container_of(h, struct connection, host)->session->closed);
}

static int64_t on_now(struct session_host *h)
{
    return clock_wall_ms();
}

static bool on_turn_over(struct session_host *h)
{
    return false;
}

static void connection_open(unsigned number)
{
    static const char *const addresses[CLIENTS] = {"192.0.2.1", "2001:db8::1", "10.0.0.1", "127.0.0.1"};
    struct connection *c = run.clients[number].connection = mem_zalloc(sizeof *c);
    struct session_peer peer = {.local_name = "mail.a.test", .tls_available = true};
    (void)snprintf(peer.address, sizeof peer.address, "%s", addresses[number]);
    (void)snprintf(peer.id, sizeof peer.id, "s%u", ++run.opened);
    c->host = (struct session_host){on_wake, connection_free, on_now, on_turn_over};
    c->session = smtp_session_new(&c->host, backend, &peer, &limits, number == LMTP_CLIENT ? SMTP_LMTP : SMTP_RELAY);
}

static bool prefix_take(struct slice *text, const char *prefix)
{
    bool has = slice_istarts(*text, slice_str(prefix));
    *text = slice_from(*text, has ? strlen(prefix) : 0);
    return has;
}

static void reply_read(struct connection *c, struct slice reply)
{
    struct slice command = buf_slice(&c->line);
    if (inbound_is_verbose)
        (void)printf("%s < %.*s\n", c->session->peer.id, (int)reply.n, reply.p);
    ENSURE(reply.n >= 4 && reply.p[0] >= '2' && reply.p[0] <= '5' && (reply.p[3] == ' ' || reply.p[3] == '-'));
    ENSURE(!fuzz_has(reply, "\r") && !fuzz_has(reply, "\n"));
    if (inbound_is(reply, "250 2.1.0 Ok")) {
        c->recipients = 0;
    } else if (inbound_is(reply, "250 2.1.5 Ok") && prefix_take(&command, "RCPT TO:<")) {
        c->recipients |= ledger_users_of(command);
    } else if (prefix_take(&reply, "250 2.0.0 Ok: queued as ")) {
        ledger_acknowledge(reply, c->recipients);
    } else if (prefix_take(&reply, "250 2.1.5 <")) {
        const uint8_t *space = memrchr(reply.p, ' ', reply.n);
        ledger_acknowledge(slice_from(reply, (size_t)(space - reply.p) + 1), ledger_users_of(reply));
    }
}

static void replies_read(struct connection *c)
{
    for (struct slice out = buf_slice(&c->session->out); out.n > 0;)
        reply_read(c, fuzz_take(&out, "\r\n"));
    buf_clear(&c->session->out);
}

static void client_drop(struct client *client)
{
    struct connection *c = client->connection;
    client->connection = NULL;
    buf_clear(&client->in);
    if (!c)
        return;
    replies_read(c);
    c->session->ops->close(c->session);
    if (c->session->pending == 0)
        connection_free(&c->host);
}

static void line_feed(struct client *client)
{
    struct connection *c = client->connection;
    struct slice in = buf_slice(&client->in);
    in = slice_first(in, client->portion ? client->portion : in.n);
    in = slice_first(in, slice_find(in, '\n') + 1);
    size_t used = c->session->ops->input(c->session, in);
    ENSURE(used > 0 && used <= in.n);
    if (fuzz_has(buf_slice(&c->line), "\n"))
        buf_clear(&c->line);
    buf_append(&c->line, in.p, used);
    if (inbound_is_verbose)
        (void)printf("%s > %.*s\n", c->session->peer.id, (int)slice_first(in, slice_find(in, '\r')).n, in.p);
    buf_consume(&client->in, used);
}

/* Does what a listener does (protocol/session.h). False: the session waits for the client or the node. */
static bool client_step(unsigned number)
{
    struct client *client = &run.clients[number];
    if (!client->connection && buf_len(&client->in) > 0 && run.opened < CONNECTIONS_MAX)
        connection_open(number);
    if (!client->connection)
        return false;
    struct session *s = client->connection->session;
    replies_read(client->connection);
    if (s->closing) {
        client_drop(client);
    } else if (s->starttls) {
        s->peer.tls = true;
        s->ops->tls_started(s);
    } else if (s->more) {
        s->more = false;
        s->ops->go_on(s);
    } else if (!s->blocked && buf_len(&client->in) > 0) {
        line_feed(client);
    } else {
        return false;
    }
    return true;
}

/* ---- directives ---- */

static void filler_send(struct client *client, unsigned kb)
{
    struct fuzz_dice dice = {kb + 1};
    for (; kb > 0 && run.filled_kb < FILL_MAX_KB; kb--, run.filled_kb++) {
        uint8_t line[1022];
        for (size_t i = 0; i < sizeof line; i++)
            line[i] = (uint8_t)('0' + fuzz_roll(&dice, 200));
        buf_append(&client->in, line, sizeof line);
        buf_append_str(&client->in, "\r\n");
    }
}

static void directive_run(struct client *client, struct slice line)
{
    struct session *s = client->connection ? client->connection->session : NULL;
    if (inbound_is_verbose && line.n > 0)
        (void)printf("#!%.*s\n", (int)line.n, line.p);
    struct slice name = fuzz_take(&line, " "), arguments = line;
    const unsigned n = inbound_number_take(&line);
    if (inbound_is(name, "client"))
        run.current = n % CLIENTS;
    else if (inbound_is(name, "drop"))
        client_drop(client);
    else if (inbound_is(name, "timeout") && s && !s->closing)
        s->ops->timed_out(s);
    else if (inbound_is(name, "shutdown") && s)
        s->ops->shutdown(s);
    else if (inbound_is(name, "portion"))
        client->portion = n;
    else if (inbound_is(name, "fill"))
        filler_send(client, n);
    else if (inbound_is(name, "hold"))
        run.is_held = !run.is_held;
    else if (inbound_is(name, "after"))
        run.after = (struct later){slice_trim(line), run.steps + n, run.current};
    else
        inbound_node_direct(name, arguments);
}

static void later_run(struct later *l)
{
    struct slice directive = l->directive;
    if (directive.n == 0 || l->step != run.steps)
        return;
    l->directive.n = 0;
    directive_run(&run.clients[l->client], directive);
}

/* ---- an input ---- */

static void steps_run(void)
{
    for (bool has_moved = true; has_moved; run.steps++) {
        ENSURE(run.steps < STEPS_MAX);
        later_run(&run.after);
        later_run(&run.every);
        has_moved = false;
        for (unsigned i = 0; i < CLIENTS; i++)
            has_moved |= client_step(i);
        has_moved |= fuzz_node_step();
    }
    for (const struct client *c = run.clients; c < run.clients + CLIENTS; c++)
        ENSURE(!c->connection || (!c->connection->session->blocked && c->connection->session->pending == 0));
}

/* Returns the number of steps. */
static unsigned input_run(struct slice in, struct later every)
{
    struct err_detail e;
    run = (struct run){.every = every};
    while (in.n > 0) {
        struct slice text = fuzz_take(&in, "#!");
        buf_append_slice(&run.clients[run.current].in, text);
        if (!run.is_held)
            steps_run();
        directive_run(&run.clients[run.current], fuzz_take(&in, "\n"));
    }
    steps_run();
    for (struct client *c = run.clients; c < run.clients + CLIENTS; c++) {
        client_drop(c);
        buf_close(&c->in);
    }
    if (fuzz_node_settle())
        ENSURE(store_check(node->services.store, NULL, &e) == 0);
    ENSURE(run.freed == run.opened);
    ledger_check();
    inbound_node_reset();
    return run.steps;
}

int LLVMFuzzerInitialize(int *argc, char ***argv);
int LLVMFuzzerInitialize(int *argc, char ***argv)
{
    if (!fuzz_node_is_needed(*argv))
        return 0;
    inbound_is_verbose = getenv("FUZZ_VERBOSE") != NULL;
    (void)setvbuf(stdout, NULL, _IOLBF, 0);
    node = inbound_node_start();
    limits = node->limits;
    limits.message_max = (size_t)(FILL_MAX_KB - 1) * 1024;
    backend = backend_new(&node->services, &node->loop);
    ledger_attach(backend, &node->services);
    return 0;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
    static unsigned sweeps;
    struct slice in = slice_first(slice_make(data, n), INPUT_MAX), directive = {0};
    if (prefix_take(&in, "#!every "))
        directive = fuzz_take(&in, "\n");
    const unsigned steps = input_run(in, (struct later){0});
    if (directive.n > 0 && sweeps++ < SWEEPS_MAX)
        for (unsigned step = 0; step < steps; step++)
            input_run(in, (struct later){.directive = directive, .step = step});
    return 0;
}
