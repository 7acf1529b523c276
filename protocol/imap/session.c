#include "protocol/imap/incoming.h"
#include "protocol/imap/push.h"
#include "protocol/imap/store.h"

enum {
    LOGIN_S = 3 * 60,             /* of silence before the login */
    HEAD_MAX = IMAP_TAG_MAX + 32, /* octets that hold a tag and any command's name */
};

void imap_wake(struct imap *im)
{
    if (!im->in_input && !im->s.closed)
        im->s.host->wake(im->s.host);
}

void imap_bye(struct imap *im, const char *why)
{
    if (im->state == IMAP_LOGOUT)
        return;
    buf_printf(&im->s.out, "* BYE %s\r\n", why);
    im->state = IMAP_LOGOUT;
    im->s.closing = true;
    imap_wake(im);
}

void imap_cut(struct imap *im)
{
    im->resume = NULL;
    im->state = IMAP_LOGOUT;
    im->s.closing = true;
    imap_wake(im);
}

void imap_pause(struct imap *im, void (*resume)(struct imap *im))
{
    im->resume = resume;
    if (imap_out_full(im)) /* go_on comes when it is drained */
        imap_wake(im);
    else
        session_again(&im->s);
}

void imap_op_resume(struct backend_op *op, void (*resume)(struct imap *im))
{
    struct imap *im = op->owner;
    if (!session_op_end(&im->s))
        return;
    if (op->status != 0)
        imap_finish_error(im, ERR_UNAVAILABLE);
    else
        imap_pause(im, resume);
}

/* ---- operations ---- */

struct barrier {
    struct backend_sync sync;
    uint64_t received; /* im->received when it began */
};

/* The watch of the mailbox may not yet have reported what the barrier made visible. */
static void run_synced(struct imap *im)
{
    if (im->box != NULL)
        im->box->dirty = true;
    im->command->run(im);
}

static void sync_done(struct backend_op *op)
{
    struct imap *im = op->owner;
    if (!session_op_end(&im->s))
        return;
    if (op->status != 0) {
        imap_finish_error(im, ERR_UNAVAILABLE);
        return;
    }
    im->covered = container_of(op, struct barrier, sync.op)->received;
    imap_pause(im, run_synced);
}

static void sync_start(struct imap *im, void (*done)(struct backend_op *op))
{
    struct barrier *b = arena_alloc(&im->arena, sizeof *b);
    *b = (struct barrier){.sync.op = {.done = done, .owner = im}, .received = im->received};
    im->synced = true;
    session_op_begin(&im->s, &b->sync.op);
    im->s.backend->ops->sync(im->s.backend, &b->sync);
}

bool imap_rerun_synced(struct imap *im)
{
    if (im->synced)
        return false;
    sync_start(im, sync_done);
    return true;
}

/* RFC 9585. How many there will be is not known: others add and remove. */
static void write_progress(struct write *write, uint64_t done)
{
    struct imap *im = container_of(write, struct imap_write, w)->im;
    if (im->s.closed)
        return;
    buf_printf(&im->s.out, "* OK [INPROGRESS (\"%s\" %llu NIL)] Command in progress\r\n", im->tag,
               (unsigned long long)done);
    imap_wake(im);
}

void imap_write_init(struct imap_write *w, struct imap *im, enum write_kind kind)
{
    *w = (struct imap_write){
        .im = im, .w = {.kind = kind, .account = im->account, .gone = &im->s.closed, .progress = write_progress}};
}

struct imap_write *imap_write_new(struct imap *im, enum write_kind kind)
{
    struct imap_write *w = arena_alloc(&im->arena, sizeof *w);
    imap_write_init(w, im, kind);
    return w;
}

void imap_write_close(struct imap_write *w)
{
    uid_set_close(&w->w.uids_r);
    uid_set_close(&w->w.uids_to_r);
    uid_set_close(&w->w.modified_r);
}

static void write_done(struct backend_op *op)
{
    struct imap_write *w = container_of(op, struct imap_write, w.op);
    if (!session_op_end(&w->im->s))
        return;
    if (w->im->box != NULL)
        w->im->box->dirty = true;
    imap_notify_wrote(w->im, &w->w);
    w->done(w->im, w);
}

void imap_write_start(struct imap_write *w, void (*done)(struct imap *im, struct imap_write *w))
{
    w->done = done;
    w->w.op.done = write_done;
    session_op_begin(&w->im->s, &w->w.op);
    w->im->s.backend->ops->write(w->im->s.backend, &w->w);
}

/* ---- beginning a command ---- */

/* The tag, as far as it is one; "*" when there is none to answer to. */
static void tag_take(struct imap_args *a, char tag_r[IMAP_TAG_MAX + 1])
{
    struct slice tag = imap_args_tag(a);
    if (tag.n > IMAP_TAG_MAX)
        imap_args_over(a, IMAP_TAG_MAX, "bytes in a tag");
    if (a->error != NULL)
        tag = SLICE_LITERAL("*");
    memcpy(tag_r, tag.p, tag.n);
    tag_r[tag.n] = 0;
}

const struct imap_command *imap_command_take(struct imap_args *a, char tag_r[IMAP_TAG_MAX + 1])
{
    bool uid = false;
    struct slice name = (struct slice){NULL, 0};
    tag_take(a, tag_r);
    if (imap_args_space(a))
        name = imap_args_atom(a);
    if (a->error == NULL && slice_ieq(name, SLICE_LITERAL("UID"))) {
        uid = true;
        imap_args_space(a);
        name = imap_args_atom(a);
    }
    return a->error == NULL ? imap_command_find(name, uid) : NULL;
}

static struct imap_args args_of(struct imap *im)
{
    return (struct imap_args){
        .in = imap_input_text(&im->in), .input = &im->in, .arena = &im->arena, .ranges_max = im->limits->ranges_max};
}

/* Why what came in is refused, or NULL. */
static const char *input_refusal(struct imap *im)
{
    if (im->in.refused != imap_input_too_long)
        return im->in.refused;
    return imap_over(im, "BAD [LIMIT] ", im->in.text_max, "bytes in a command line (limits.command_line_kb)");
}

static void command_start(struct imap *im)
{
    struct imap_args a = args_of(im);
    const struct imap_command *c = imap_command_take(&a, im->tag);
    const struct slice arguments = slice_from(imap_input_text(&im->in), strlen(im->tag));
    im->synced |= im->consumed <= im->covered;
    im->s.blocked = true;
    im->s.client.used_us = 0;
    const char *refused = input_refusal(im);
    if (refused != NULL) {
        if (strncmp(refused, "BAD ", 4) == 0)
            imap_finish_bad(im, refused + 4);
        else
            imap_finish(im, "%s", refused);
        return;
    }
    im->command = c;
    if (c == NULL) {
        imap_finish_bad(im, a.error ? a.error : "Unknown command");
    } else if (!(c->states & im->state)) {
        imap_finish_bad(im, im->state == IMAP_NOT_AUTHENTICATED ? "Not authenticated"
                            : c->states == IMAP_SELECTED        ? "No mailbox selected"
                                                                : "Command is not valid in this state");
    } else if (im->uidonly && (c->options & COMMAND_NUMBERS)) {
        imap_finish_bad(im, "[UIDREQUIRED] Sequence numbers are not allowed with UIDONLY, use UIDs");
    } else if (!session_request_begin(&im->s, c->name, c->options & COMMAND_SECRET ? NULL : &arguments)) {
        imap_finish(im, "NO [UNAVAILABLE] " CRASH_REFUSAL);
    } else if (!c->parse(im, &a) || !imap_args_end(&a)) {
        imap_finish_bad(im, a.error ? a.error : "Syntax error");
    } else if (im->bad_name && c->run != imap_select_run && c->run != imap_examine_run) { /* those close the last one */
        imap_finish(im, "NO [CANNOT] Mailbox name is malformed, or has more than %d bytes", NAME_OCTETS_MAX);
    } else if (c->states == IMAP_SELECTED && imap_refuse_later(im, a.latest, 0)) {
        return;
    } else if (!(c->options & COMMAND_SYNC) || im->account == 0) {
        c->run(im);
    } else if (im->synced) {
        run_synced(im);
    } else {
        sync_start(im, sync_done);
    }
}

/* ---- literals ---- */

static void on_command(struct imap *im);

/* The command that is coming in, if it brings messages; *a_r is behind its name then. */
static const struct imap_command *command_appending(struct imap *im, struct imap_args *a_r)
{
    *a_r = args_of(im);
    a_r->in = slice_first(a_r->in, HEAD_MAX);
    const struct imap_command *c = imap_command_take(a_r, im->tag);
    a_r->in = buf_slice(&im->in.line); /* with its last line end */
    return c != NULL && (c->options & COMMAND_APPEND) ? c : NULL;
}

static const char *message_refusal(struct imap *im)
{
    if (!(im->state & (IMAP_AUTHENTICATED | IMAP_SELECTED)))
        return "BAD Not authenticated";
    if (im->in.body_n == IMAP_BODIES_MAX)
        return imap_over(im, "NO [LIMIT] ", IMAP_BODIES_MAX, "message literals in a command");
    const struct slice arguments = slice_make(&im->in.literal_size, sizeof im->in.literal_size);
    if (!session_request_begin(&im->s, "APPEND", &arguments))
        return "NO [UNAVAILABLE] " CRASH_REFUSAL;
    return incoming_refusal(im, im->in.literal_size);
}

/* append: how far an APPEND was read; NULL: it is another command. */
static const char *inline_refusal(struct imap *im, const struct imap_args *append)
{
    bool known = im->account != 0;
    size_t max = known ? im->limits->literal_max : IMAP_LITERAL_BEFORE_LOGIN_MAX;
    if (append != NULL && append->error == append->over) /* this may be a message, and its size is not to blame */
        return imap_limit_text(im, "BAD %s", append->error);
    if (im->in.literal_size > max || im->in.inline_n > max - im->in.literal_size)
        return imap_over(im, "BAD [TOOBIG] ", max,
                         known ? "bytes of literals in a command (limits.literal_kb)"
                               : "bytes of literals before login");
    if (append != NULL && im->in.inline_count == APPEND_INLINE_MAX)
        return imap_over(im, "BAD [LIMIT] ", APPEND_INLINE_MAX, "non-message literals, send URLs as quoted strings");
    return NULL;
}

/* Returns true when the command is over already: refused, and the client waits. */
static bool literal_take(struct imap *im, bool message, const char *refusal)
{
    if (refusal != NULL && !im->in.literal_sync && im->account == 0) {
        imap_bye(im, strchr(refusal, ' ') + 1); /* nobody in particular sends it: do not read it all */
        return false;
    }
    if (refusal != NULL)
        return imap_input_literal_refuse(&im->in, refusal);
    if (message)
        imap_message_begin(im);
    else
        imap_input_literal_inline(&im->in);
    if (im->in.literal_sync)
        buf_append_str(&im->s.out, "+ OK\r\n");
    return false;
}

static void quota_synced(struct backend_op *op)
{
    struct imap *im = op->owner;
    if (!session_op_end(&im->s))
        return;
    int status = op->status != 0 ? ERR_UNAVAILABLE : incoming_quota_check(im);
    im->s.blocked = im->full;
    if (literal_take(im, true, status != 0 ? imap_error_text(status) : NULL))
        on_command(im);
    imap_wake(im);
}

/* As literal_take, but a client that waits is not asked for what the quota has no room for. It may have made room through another
 * node, so that is said only after a sync. */
static bool literal_weigh(struct imap *im, bool message, const char *refusal)
{
    if (!message || refusal != NULL || !im->in.literal_sync || incoming_quota_check(im) == 0)
        return literal_take(im, message, refusal);
    im->s.blocked = true;
    sync_start(im, quota_synced);
    return false;
}

/* The URLs before it are read. */
static void literal_go_on(struct imap *im, const char *refusal)
{
    im->s.blocked = false;
    if (literal_weigh(im, true, refusal != NULL ? refusal : message_refusal(im)))
        on_command(im);
    imap_wake(im);
}

static bool on_literal(struct imap *im)
{
    const struct incoming_url *urls = NULL;
    struct imap_args a;
    const struct imap_command *appending = command_appending(im, &a);
    bool message = appending != NULL && incoming_expects(im, appending, &a, &urls);
    const char *refusal = message ? message_refusal(im) : inline_refusal(im, appending != NULL ? &a : NULL);
    im->draining |=
        message && im->s.client.is_read_only; /* mbsync retries a refused message only after a lost connection */
    if (refusal != NULL || urls == NULL)
        return literal_weigh(im, message, refusal);
    im->s.blocked = true;
    catenate_begin(im, urls, literal_go_on);
    return false;
}

static void on_command(struct imap *im)
{
    if (im->line == NULL) {
        command_start(im);
        return;
    }
    /* The line goes away before the next one arrives; its taker may end the command. */
    struct slice line = imap_input_text(&im->in);
    const char *refused = input_refusal(im);
    void (*take)(struct imap *, struct slice) = im->line;
    if (refused != NULL) {
        imap_finish_bad(im, refused + 4);
        return;
    }
    take(im, line);
    if (im->line != NULL)
        imap_input_reset(&im->in);
}

/* Between commands a connection keeps next to nothing: there may be very many that idle. */
static void memory_release(struct imap *im)
{
    buf_close(&im->in.line);
    arena_close(&im->arena);
}

void imap_consume(struct imap *im, size_t n)
{
    im->unread = slice_from(im->unread, n);
    im->consumed += n;
}

static size_t op_input(struct session *s, struct slice in)
{
    struct imap *im = imap_of(s);
    im->unread = in;
    im->received = im->consumed + in.n;
    im->in_input = true;
    im->in.sets_max = im->account != 0 ? im->limits->ranges_max * strlen(",4294967295:4294967295") : 0;
    while (im->unread.n > 0 && !s->blocked && !s->starttls && !s->compress && !s->closing && !imap_out_full(im) &&
           (im->unread.n == in.n || !session_turn_over(s))) {
        enum imap_event event;
        imap_consume(im, imap_input_feed(&im->in, im->unread, &event));
        if (event == IMAP_COMMAND || (event == IMAP_LITERAL && on_literal(im)))
            on_command(im);
    }
    size_t used = in.n - im->unread.n;
    im->unread = slice_make(NULL, 0);
    im->in_input = false;
    if (im->command == NULL && buf_len(&im->in.line) == 0)
        memory_release(im);
    /* What a client sends between STARTTLS and the handshake could be anybody's: never take it. */
    return s->starttls || s->closing ? in.n : used;
}

static void op_go_on(struct session *s)
{
    struct imap *im = imap_of(s);
    void (*resume)(struct imap *) = im->resume;
    if (imap_out_full(im))
        return; /* comes again when it is drained */
    im->resume = NULL;
    if (buf_len(&s->out) == 0)
        buf_close(&s->out);
    if (resume != NULL)
        resume(im);
    else if (im->command == NULL && buf_len(&im->in.line) == 0)
        memory_release(im);
}

/* ---- life ---- */

static void greet(struct imap *im)
{
    buf_append_str(&im->s.out, "* OK [");
    imap_capability_write(im, &im->s.out);
    buf_printf(&im->s.out, "] %s Merlion IMAP ready\r\n", im->s.peer.local_name);
}

static void op_tls_started(struct session *s)
{
    struct imap *im = imap_of(s);
    s->starttls = false;
    im->bad_n = 0;
    im->covered = 0; /* the input that it counted was dropped */
    imap_command_clear(im);
    buf_clear(&s->out);
}

static void op_timed_out(struct session *s)
{
    static const char why[] = "Disconnected for inactivity";
    struct imap *im = imap_of(s);
    if (im->draining) /* the host has less patience then */
        imap_bye(im, "Server is shutting down");
    else if (im->account != 0)
        imap_bye_at(im, why, im->limits->imap_idle_s, "seconds (limits.imap_idle_s)");
    else
        imap_bye_at(im, why, LOGIN_S, "seconds before login");
}

static void op_shutdown(struct session *s)
{
    struct imap *im = imap_of(s);
    im->draining = true;
    bool amid = im->command == NULL && buf_len(&im->in.line) > 0; /* a message of APPEND may be on its way */
    if (!s->blocked && !amid)
        imap_bye(im, "Server is shutting down");
}

/* RFC 9051 5.4: at least 30 minutes once logged in. */
static int64_t op_idle_timeout_ms(struct session *s)
{
    const struct imap *im = imap_of(s);
    return (im->account != 0 ? im->limits->imap_idle_s : LOGIN_S) * (int64_t)1000;
}

static bool op_between_responses(struct session *s)
{
    return !imap_of(s)->amid;
}

static void op_still_here(struct session *s)
{
    struct imap *im = imap_of(s);
    if (im->command == NULL || imap_is_push(im) || im->amid)
        return;
    buf_printf(&s->out, "* OK [INPROGRESS (\"%s\" NIL NIL)] Command in progress\r\n", im->tag);
    imap_wake(im);
}

static void op_close(struct session *s)
{
    struct imap *im = imap_of(s);
    session_gone(s);
    imap_messages_drop(im);
    if (im->box != NULL) /* the rest of it stays: a search on the pool may be reading "$", or the keys of an update */
        imap_box_unwatch(im);
    imap_notify_drop(im);
    im->state = IMAP_LOGOUT;
}

static void op_free(struct session *s)
{
    struct imap *im = imap_of(s);
    ENSURE(s->closed && s->pending == 0);
    imap_command_clear(im);
    imap_store_batch_free(&im->stores);
    imap_box_close(im);
    imap_input_close(&im->in);
    buf_close(&im->held);
    arena_close(&im->arena);
    buf_close(&s->out);
    mem_free(im);
}

static const struct session_ops ops = {
    .protocol = "imap",
    .input = op_input,
    .go_on = op_go_on,
    .tls_started = op_tls_started,
    .timed_out = op_timed_out,
    .shutdown = op_shutdown,
    .idle_timeout_ms = op_idle_timeout_ms,
    .still_here = op_still_here,
    .between_responses = op_between_responses,
    .close = op_close,
    .free = op_free,
};

struct session *imap_session_new(struct session_host *h, struct backend *b, const struct session_peer *peer,
                                 const struct session_limits *limits)
{
    struct imap *im = mem_zalloc(sizeof *im);
    session_init(&im->s, &ops, h, b, peer);
    im->limits = limits;
    im->state = IMAP_NOT_AUTHENTICATED;
    im->in.text_max = limits->line_max;
    greet(im);
    return &im->s;
}
