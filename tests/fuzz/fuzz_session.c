#include "tests/fuzz/fuzz_session.h"

#include "base/log.h"
#include "protocol/imap/keepalive.h"
#include "tests/unit/protocol/support_fake_optional.h"

#include <stdio.h>

enum { STEPS_MAX = 1000000, OUT_MAX = SESSION_OUT_HIGH + (8 << 20), CLIENTS = 3 };
/* Each COPY or CATENATE can double an account. */
enum { QUOTA_BYTES = 4 << 20, QUOTA_MESSAGES = 600 };

struct connection {
    struct session_host host; /* first */
    struct fake_backend *fb;
    struct session *session;
    struct session_peer peer;
    struct session_limits limits;
    struct fuzz_dice dice;
    struct buf in;
    uint64_t account;
    int64_t now_ms;
    unsigned released;
    bool stuck;
};

struct run {
    struct connection clients[CLIENTS]; /* the first is the target's; the others have no session until they are used */
    struct connection *current;
    uint64_t other_account;
    int64_t keepalive_round;
};

static struct connection *of(struct session_host *h)
{
    return (struct connection *)(void *)h;
}

static void on_wake(struct session_host *h)
{
    ENSURE(of(h)->released == 0);
}

static void on_released(struct session_host *h)
{
    of(h)->released++;
}

static int64_t on_now(struct session_host *h)
{
    return of(h)->now_ms;
}

static bool on_turn_over(struct session_host *h)
{
    return fuzz_roll(&of(h)->dice, 4) == 0;
}

static bool turn_next(struct connection *c)
{
    struct session *s = c->session;
    if (!s->more)
        return false;
    s->more = false;
    s->ops->go_on(s);
    return true;
}

static bool out_drain(struct connection *c)
{
    struct session *s = c->session;
    size_t n = buf_len(&s->out);
    ENSURE(n < OUT_MAX);
    if (n == 0 || c->stuck)
        return false;
    size_t part = 1 + fuzz_roll(&c->dice, 100000);
    buf_consume(&s->out, part < n ? part : n);
    if (buf_len(&s->out) < SESSION_OUT_LOW)
        s->ops->go_on(s);
    return true;
}

static bool tls_start(struct connection *c)
{
    struct session *s = c->session;
    if (!s->starttls || buf_len(&s->out) > 0)
        return false;
    ENSURE(s->peer.tls_available && !s->peer.tls);
    buf_clear(&c->in);
    s->starttls = false;
    s->peer.tls = true;
    s->ops->tls_started(s);
    return true;
}

/* What the session sees of it is that it waits. */
static bool compress_start(struct connection *c)
{
    bool starts = c->session->compress && buf_len(&c->session->out) == 0;
    if (starts)
        c->session->compress = false;
    return starts;
}

static bool in_feed(struct connection *c)
{
    struct session *s = c->session;
    struct slice in = buf_slice(&c->in);
    if (in.n == 0 || s->blocked || s->starttls || s->compress || s->closing || buf_len(&s->out) >= SESSION_OUT_HIGH)
        return false;
    size_t used = s->ops->input(s, in);
    ENSURE(used <= in.n && c->fb->open_views == 0);
    buf_consume(&c->in, used);
    return used > 0;
}

static bool connection_step(struct connection *c)
{
    bool moved = in_feed(c);
    moved |= out_drain(c);
    moved |= turn_next(c);
    moved |= tls_start(c);
    moved |= compress_start(c);
    return moved;
}

static void pump(struct run *r)
{
    for (unsigned steps = 0;; steps++) {
        ENSURE(steps < STEPS_MAX);
        bool moved = false;
        for (size_t i = 0; i < CLIENTS; i++)
            moved |= r->clients[i].session && connection_step(&r->clients[i]);
        moved |= fake_backend_run_one(r->current->fb);
        ENSURE(r->current->fb->open_views == 0);
        if (!moved)
            return;
    }
}

static void backend_trouble(struct connection *c)
{
    static const int status[] = {ERR_UNAVAILABLE, ERR_NOSPACE, ERR_NOTFOUND, ERR_DENIED, ERR_QUOTA, ERR_CONFLICT};
    uint32_t op = fuzz_roll(&c->dice, FAKE_OPS);
    switch (fuzz_roll(&c->dice, 3)) {
    case 0:
        c->fb->held[op] = !c->fb->held[op];
        break;
    case 1:
        c->fb->fail_status[op] = status[fuzz_roll(&c->dice, sizeof(status) / sizeof(status[0]))];
        c->fb->fail_n[op] = 1 + fuzz_roll(&c->dice, 3);
        break;
    default:
        c->fb->newest_first = !c->fb->newest_first;
        c->fb->tight = !c->fb->tight;
    }
}

static bool message_is(struct connection *c, uint64_t inbox, uint32_t uid)
{
    struct backend_view *v = c->fb->backend.mailbox->view_open(&c->fb->backend, 1);
    struct message_info info;
    bool is = v->ops->message_get(v, inbox, uid, &info) == 0;
    v->ops->close(v);
    return is;
}

static void others_change(struct connection *c)
{
    uint64_t inbox = fake_backend_find(c->fb, c->account, "INBOX");
    uint32_t uid = 1 + fuzz_roll(&c->dice, 8), what = fuzz_roll(&c->dice, 4);
    if (inbox == 0)
        return;
    if (what == 0)
        fake_backend_message(c->fb, inbox, SLICE_LITERAL("Subject: new\r\n\r\nx\r\n"), 0, c->now_ms);
    else if (what == 1)
        fake_backend_prune(c->fb, inbox);
    else if (message_is(c, inbox, uid) && what == 2)
        fake_backend_expunge(c->fb, inbox, uid);
    else if (message_is(c, inbox, uid))
        fake_backend_flags(c->fb, inbox, uid, fuzz_roll(&c->dice, 32));
}

static void session_event(struct connection *c)
{
    struct session *s = c->session;
    ENSURE(s->ops->idle_timeout_ms(s) > 0);
    uint32_t roll = fuzz_roll(&c->dice, 40);
    if (roll == 0)
        s->ops->timed_out(s);
    else if (roll == 1)
        s->ops->shutdown(s);
    else if (roll < 5)
        c->stuck = !c->stuck;
    else if (roll < 12)
        others_change(c);
    else if (roll < 18)
        backend_trouble(c);
    c->now_ms += fuzz_roll(&c->dice, 5000);
}

static void mail_add(struct connection *c)
{
    static const char *const mails[] = {
        "From: A <a@x.test>\r\nTo: u@x.test\r\nSubject: =?utf-8?q?=C3=BC?=\r\nDate: 1 Jan 2020 00:00:00 "
        "+0000\r\n\r\nbody\r\n",
        "Content-Type: multipart/mixed; boundary=b\r\n\r\n--b\r\n\r\none\r\n--b\r\nContent-Type: message/rfc822\r\n\r\n"
        "Subject: in\r\n\r\ninner\r\n--b\r\nContent-Transfer-Encoding: base64\r\n\r\nYWJj\r\n--b--\r\n",
        "\r\n.dots\r\n..\r\n",
        "",
    };
    uint64_t inbox = fake_backend_find(c->fb, c->account, "INBOX");
    for (size_t i = 0; i < sizeof(mails) / sizeof(mails[0]); i++)
        fake_backend_message(c->fb, inbox, slice_str(mails[i]), i & 1 ? FLAG_SEEN : 0, c->now_ms);
}

static void limits_lower(struct session_limits *l)
{
    l->line_max = 300;
    l->message_max = 400;
    l->literal_max = 100;
    l->recipients_max = l->received_max = l->bad_commands_max = 3;
    l->command_us = 1000;
    l->notify_max = 600;
    l->updates_max = 2;
    l->search_keys_max = l->ranges_max = 5;
}

static void run_open(struct run *r, fuzz_session_new *make, bool has_low_limits)
{
    struct connection *c = r->current = &r->clients[0];
    c->host = (struct session_host){on_wake, on_released, on_now, on_turn_over};
    c->now_ms = 1700000000000;
    c->fb = fake_backend_new();
    c->fb->now_ms = c->now_ms;
    c->account = fake_backend_account(c->fb, "u@x.test", "pw");
    c->fb->token = "t";
    c->fb->token_account = c->account;
    fake_backend_domain(c->fb, "x.test");
    fake_backend_mailbox(c->fb, c->account, "Other/Box");
    mail_add(c);
    r->other_account = fake_backend_account(c->fb, "v@x.test", "pw");
    fake_backend_quota(c->fb, c->account, QUOTA_BYTES, QUOTA_MESSAGES);
    fake_backend_quota(c->fb, r->other_account, QUOTA_BYTES, QUOTA_MESSAGES);
    fake_delivery_attach(c->fb);
    c->peer.tls = fuzz_roll(&c->dice, 4) != 0;
    c->peer.tls_available = true;
    snprintf(c->peer.address, sizeof(c->peer.address), "192.0.2.7");
    snprintf(c->peer.local_name, sizeof(c->peer.local_name), "mx.x.test");
    snprintf(c->peer.id, sizeof(c->peer.id), "s1");
    c->limits = session_limits_default;
    c->limits.message_max = QUOTA_BYTES;
    if (has_low_limits)
        limits_lower(&c->limits);
    if (fuzz_roll(&c->dice, 2))
        c->limits.held_max = 1 + fuzz_roll(&c->dice, 200);
    c->session = make(&c->host, &c->fb->backend, &c->peer, &c->limits);
    pump(r);
}

static void run_close(struct run *r)
{
    struct fake_backend *fb = r->current->fb;
    unsigned waiting = 0, released = 0;
    for (struct connection *c = r->clients; c < r->clients + CLIENTS; c++)
        if (c->session) {
            c->session->ops->close(c->session);
            ENSURE(c->released == 0);
            waiting += c->session->pending > 0;
        }
    ENSURE(waiting > 0 || fb->bodies == 0);
    memset(fb->held, 0, sizeof(fb->held));
    fake_backend_run(fb);
    ENSURE(fb->watches == 0 && fb->listeners == 0 && fb->open_views == 0 && fb->bodies == 0);
    for (struct connection *c = r->clients; c < r->clients + CLIENTS; c++)
        if (c->session) {
            ENSURE(c->session->pending == 0 && c->released <= 1);
            released += c->released;
            c->session->ops->free(c->session);
            buf_close(&c->in);
        }
    ENSURE(released == waiting);
    fake_backend_free(&fb);
}

/* ---- directives ---- */

static void client_switch(struct run *r, uint32_t number)
{
    const struct connection *first = &r->clients[0];
    struct connection *c = r->current = &r->clients[number];
    if (c->session)
        return;
    *c = (struct connection){.host = first->host,
                             .fb = first->fb,
                             .peer = first->peer,
                             .limits = session_limits_default,
                             .dice = first->dice,
                             .now_ms = first->now_ms};
    c->peer.tls = true;
    c->limits.message_max = QUOTA_BYTES;
    c->session = imap_session_new(&c->host, &c->fb->backend, &c->peer, &c->limits);
    buf_append_str(&c->in, number == 1 ? "a LOGIN u@x.test pw\r\n" : "a LOGIN v@x.test pw\r\n");
}

/* What a listener does to a silent connection. */
static void time_pass(struct run *r, uint32_t seconds)
{
    struct connection *c = &r->clients[0];
    struct session *s = c->session;
    c->now_ms += seconds * INT64_C(1000);
    if (strcmp(s->ops->protocol, "imap") == 0)
        imap_keepalive_tick(s, &r->keepalive_round, seconds * INT64_C(1000));
    if (s->ops->still_here && s->blocked && buf_len(&s->out) == 0)
        s->ops->still_here(s);
    if (seconds * INT64_C(1000) >= s->ops->idle_timeout_ms(s))
        s->ops->timed_out(s);
}

static bool named(struct slice name, const char *text)
{
    return slice_eq(name, slice_str(text));
}

static void connection_direct(struct run *r, struct slice name, uint32_t a)
{
    struct connection *c = &r->clients[0];
    if (named(name, "client"))
        client_switch(r, a % CLIENTS);
    else if (named(name, "sleep"))
        time_pass(r, a);
    else if (named(name, "shutdown"))
        c->session->ops->shutdown(c->session);
    else if (named(name, "stuck"))
        c->stuck = !c->stuck;
}

static void failure_direct(struct fake_backend *fb, struct slice name, uint32_t a, uint32_t b)
{
    static const int statuses[] = {ERR_UNAVAILABLE, ERR_NOSPACE, ERR_NOTFOUND, ERR_DENIED,  ERR_QUOTA,   ERR_CONFLICT,
                                   ERR_TOOBIG,      ERR_BUSY,    ERR_TIMEOUT,  ERR_VERSION, ERR_MESSAGES};
    const int status = statuses[b % (sizeof statuses / sizeof *statuses)];
    if (named(name, "hold")) { /* enum fake_op */
        fb->held[a % FAKE_OPS] = !fb->held[a % FAKE_OPS];
    } else if (named(name, "fail")) { /* enum fake_op, status */
        fb->fail_status[a % FAKE_OPS] = status;
        fb->fail_n[a % FAKE_OPS] = 1;
    } else if (named(name, "admit")) {
        fb->admit_status = a == 0 ? 0 : a % 2 ? ERR_NOSPACE : ERR_BUSY;
    } else if (named(name, "revoke") && fb->memory) {
        fake_backend_revoke(fb);
        fb->memory = NULL; /* once at most */
    } else if (named(name, "memory")) {
        fb->memory_max = a;
    } else if (named(name, "readable")) {
        fb->readable_bytes = a;
    } else if (named(name, "slow")) {
        fb->piece_us = a;
    }
}

static void mailbox_direct(struct connection *c, struct slice name, uint32_t a, uint32_t b)
{
    static const char *const settings[] = {NULL, "pop3.mark_read", "imap.inbox_prefix"};
    struct fake_backend *fb = c->fb;
    if (named(name, "quota"))
        fake_backend_quota(fb, c->account, a ? a : QUOTA_BYTES, b && b < QUOTA_MESSAGES ? b : QUOTA_MESSAGES);
    else if (named(name, "prune"))
        fake_backend_prune(fb, fake_backend_find(fb, c->account, "INBOX"));
    else if (named(name, "many"))
        fake_backend_many(fb, c->account);
    else if (named(name, "optional"))
        fake_mailbox_attach(fb);
    else if (named(name, "setting"))
        fb->yes = settings[a % 3];
    else if (named(name, "pieces"))
        fb->piece_max = a;
    else if (named(name, "tight"))
        fb->tight = !fb->tight;
}

static void delivery_direct(struct run *r, struct slice name, uint32_t a, uint32_t b)
{
    struct fake_backend *fb = r->current->fb;
    if (named(name, "check")) { /* enum check_verdict, bits */
        fb->checks = true;
        fb->verdict = (enum check_verdict)(a % (CHECK_REFUSE + 1));
        fb->authentic = b & 1;
        fb->changed = b & 2 ? "From: u@x.test\r\nX-Filter: \xc3\xa4\r\n\r\n" : NULL;
    } else if (named(name, "traffic")) { /* messages, recipients */
        fb->has_limits = true;
        fb->traffic_left[TRAFFIC_MESSAGE] = a;
        fb->traffic_left[TRAFFIC_RECIPIENT] = b;
    } else if (named(name, "relay")) {
        fb->relays = true;
    } else if (named(name, "journal")) {
        fb->journaled = r->clients[0].account;
    } else if (named(name, "lend") && !fb->lent) {
        fake_backend_sender(fb, r->clients[0].account, "v@x.test");
        fb->lent = r->other_account;
    } else if (named(name, "stop")) {
        fb->stopped = !fb->stopped;
    } else if (named(name, "https")) { /* port; bits of enum mail_service, and one for DAV */
        for (unsigned i = 0; i < MAIL_SERVICES; i++)
            fb->access.port[i] = b >> i & 1 ? (uint16_t)(100 + i) : 0;
        fb->access.port[MAIL_HTTPS] = (uint16_t)a;
    }
}

static uint32_t number_take(struct slice *line)
{
    uint64_t n;
    return slice_u64(slice_word(line), 1000000, &n) == 0 ? (uint32_t)n : 0;
}

static void directive_run(struct run *r, struct slice line)
{
    struct slice name = slice_word(&line);
    uint32_t a = number_take(&line), b = number_take(&line);
    connection_direct(r, name, a);
    failure_direct(r->current->fb, name, a, b);
    mailbox_direct(&r->clients[0], name, a, b);
    delivery_direct(r, name, a, b);
}

/* Runs a directive, or gives the current client up to `step` bytes. Returns how many it has used. */
static size_t input_take(struct run *r, struct slice in, uint32_t step)
{
    struct slice part = slice_first(in, 1 + fuzz_roll(&r->clients[0].dice, step));
    const uint8_t *mark = memmem(in.p, slice_first(in, part.n + 1).n, "#!", 2);
    if (mark == in.p) {
        size_t end = slice_find(in, '\n');
        directive_run(r, slice_from(slice_first(in, end), 2));
        return end + 1;
    }
    if (mark)
        part.n = (size_t)(mark - in.p);
    buf_append_slice(&r->current->in, part);
    return part.n;
}

void fuzz_session_run(struct slice in, fuzz_session_new *make, const char *const *preludes, uint32_t prelude_n)
{
    struct run r = {.clients[0].dice = fuzz_dice_take(&in)};
    struct connection *c = &r.clients[0];
    log_set_level(LOG_ERROR);
    run_open(&r, make, slice_istarts(in, SLICE_LITERAL("#!limits")));
    buf_append_str(&c->in, preludes[fuzz_roll(&c->dice, prelude_n)]);
    pump(&r);
    bool calm = fuzz_roll(&c->dice, 2);
    uint32_t step = 1 + fuzz_roll(&c->dice, fuzz_roll(&c->dice, 2) ? 8 : 400);
    while (in.n > 0 && !(c->session->closing && buf_len(&c->session->out) == 0)) {
        in = slice_from(in, input_take(&r, in, step));
        pump(&r);
        if (!calm && fuzz_roll(&c->dice, 4) == 0)
            session_event(c);
    }
    if (fuzz_roll(&c->dice, 2)) { /* all comes to rest before the connection goes, or not */
        c->stuck = false;
        memset(c->fb->held, 0, sizeof(c->fb->held));
        pump(&r);
        ENSURE(buf_len(&c->session->out) == 0);
    }
    run_close(&r);
}
