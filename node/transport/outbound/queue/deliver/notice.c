#include "node/transport/outbound/queue/deliver/notice.h"

#include "base/clock.h"
#include "base/hash.h"
#include "base/log.h"
#include "node/transport/outbound/from_domain.h"
#include "node/transport/outbound/queue/deliver/letter.h"
#include "node/transport/outbound/queue/deliver/notice_route.h"
#include "node/core/runtime/special_mailbox.h"
#include "node/core/trace/trace.h"
#include "protocol/smtp/dsn.h"
#include "store/binary.h"

#include <stdio.h>

enum { FULL_MAX = 50 * 1024 /* of a message sent back whole (RET=FULL) */ };
enum { FINGERPRINT_SIZE = 16 }; /* Deliver.fingerprint */

struct notice {
    struct ground *ground;
    struct attempt *attempt;
    struct compute_job job;
    struct body_put put;
    void (*done)(void *arg);
    void *arg;
    struct dsn dsn;
    char from[320], id[64];

    struct letter letter;
    Merlion__Place **junk; /* for a message that is junk: its place in each of the letter's accounts */
    bool spans_domains;    /* as in struct notice_route */
    bool ready;            /* to go along */
};

void notice_free(struct notice **np)
{
    struct notice *n = PTR_TAKE(*np);
    if (!n)
        return;
    letter_close(&n->letter);
    mem_free(n);
}

/* ---- its body ---- */

static void body_put(struct notice *n, void (*run)(struct task *t))
{
    struct ground *g = n->ground;
    n->put.task.run = run;
    n->put.home = ground_home(g);
    n->put.record = n->letter.record;
    n->put.deadline_ms = clock_steady_ms() + g->services->write_wait_ms;
    ground_job_begin(g);
    replication_body_put(g->services->replication, &n->put);
}

static void was_kept(struct task *t)
{
    struct notice *n = container_of(t, struct notice, put.task);
    ground_job_end(n->ground);
    if (n->put.status != 0)
        log_event(LOG_ERROR, "the body of a notice may be on too few disks", LOG_S("notice", n->id),
                  LOG_E("code", n->put.status));
    notice_free(&n);
}

void notice_keep(struct notice **np, uint64_t voters)
{
    struct notice *n = *np;
    if (!n || !n->ready || !n->put.record || n->put.voters == voters) {
        notice_free(np);
        return;
    }
    *np = NULL;
    body_put(n, was_kept);
}

/* ---- packing ---- */

/* The copies of one message for several full members of a list have the same notice, which is then stored only once. */
static ProtobufCBinaryData fingerprint_of(const struct notice *n, size_t place)
{
    struct attempt *a = n->attempt;
    AUTO_BUF text = {};
    struct body_hash *hash = arena_alloc(&a->arena, sizeof *hash);
    buf_put_u64(&text, place);
    buf_put_u64(&text, a->i.account);
    buf_put_u8(&text, (uint8_t)n->dsn.recipients[0].action);
    buf_append(&text, a->i.hash.b, sizeof a->i.hash.b);
    buf_put_bytes(&text, a->i.session);
    buf_put_bytes(&text, n->dsn.recipients[0].address);
    *hash = body_hash_of(buf_slice(&text));
    return (ProtobufCBinaryData){FINGERPRINT_SIZE, hash->b};
}

void notice_pack(struct notice *n, Merlion__QueueLegOutcome *o)
{
    if (!n->ready)
        return;
    struct arena *a = &n->attempt->arena;
    struct letter *l = &n->letter;
    l->id = n->id;
    l->flags = QUEUE_NOTICE | (n->dsn.utf8 ? QUEUE_UTF8 | QUEUE_8BIT : n->attempt->i.flags & QUEUE_8BIT);
    l->now_ms = n->dsn.now_ms;
    l->lifetime_ms = n->ground->plan.settings.schedule.lifetime_ms;
    l->until_ms = n->put.until_ms;
    o->notices = arena_alloc(a, 2 * sizeof o->notices[0]);
    o->notices[0] = letter_pack(l, false, a);
    o->n_notices = 1;
    if (n->dsn.separate)
        o->notices[o->n_notices++] = letter_pack_original(l, &n->attempt->i, a);
    if (n->dsn.separate && n->junk) { /* it must not reach an INBOX or another server in this way */
        o->notices[1]->places = n->junk;
        o->notices[1]->n_places = l->account_n;
        o->notices[1]->enqueue = NULL;
    }
    /* The state machine checks the allowance, which parallel attempts could exceed together. */
    for (size_t i = 0; i < o->n_notices; i++) {
        o->notices[i]->waiting = PROTO_NEW(a, Waiting, waiting);
        if (n->attempt->i.flags & QUEUE_LOCAL)
            o->notices[i]->fingerprint = fingerprint_of(n, i);
    }
}

/* ---- to whom ---- */

static Merlion__Place **junk_places(struct store_view *v, struct arena *a, const struct letter *l)
{
    Merlion__Place **places = (Merlion__Place **)arena_alloc(a, (l->account_n + 1) * sizeof(void *));
    for (unsigned i = 0; i < l->account_n; i++) {
        places[i] = PROTO_NEW(a, Place, place);
        places[i]->mailbox = special_mailbox_name(v, a, l->accounts[i], USE_JUNK);
        places[i]->use = USE_JUNK;
    }
    return places;
}

/* False: nobody can be told. */
static bool recipients_find(struct notice *n, const int *kinds)
{
    struct store_view *v;
    struct notice_route route;
    char domain[FROM_DOMAIN_SIZE];
    if (store_view_open(n->ground->services->store, &v))
        return false;
    bool found = notice_route(v, n->attempt, kinds, n->dsn.original, &n->letter, &route);
    from_domain_for_notice(v, route.spans_domains ? SLICE_LITERAL("") : n->letter.alias, n->ground->hostname, domain);
    if (n->attempt->is_junk)
        n->junk = junk_places(v, &n->attempt->arena, &n->letter);
    store_view_close(&v);
    snprintf(n->from, sizeof n->from, "mailer-daemon@%s", domain);
    n->spans_domains = route.spans_domains;
    n->dsn.to = route.to;
    n->dsn.postmaster_reason = route.postmaster_reason;
    return found;
}

/* ---- what it says ---- */

static void random_id(struct notice *n)
{
    uint8_t r[12];
    char hex[2 * sizeof r + 1];
    random_bytes(r, sizeof r);
    hex_encode(slice_make(r, sizeof r), hex);
    snprintf(n->id, sizeof n->id, "%s%s", n->dsn.postmaster_reason ? NOTICE_POSTMASTER_ID : "dsn-", hex);
    snprintf(n->dsn.message_id, sizeof n->dsn.message_id, "%s@%.60s", n->id, n->ground->hostname);
}

static void recipient_fill(const struct attempt *a, struct dsn_recipient *to, const struct smtp_client_recipient *r,
                           int kind)
{
    to->action = (enum dsn_action)kind;
    to->address = r->address;
    to->orcpt = r->orcpt;
    memcpy(to->enhanced, r->outcome.enhanced, sizeof to->enhanced);
    to->reply = slice_str(r->outcome.text);
    to->code = r->outcome.code;
    to->host = slice_str(attempt_hop(a, (size_t)(r - a->mail.recipients)).host);
    to->last_attempt_ms = a->begun_ms;
    to->will_retry_until_ms = kind == DSN_DELAYED ? a->i.expires_ms : 0;
}

/* RFC 3464 4.2. The host and its reply would reveal the target as well. */
static void recipient_mask(struct dsn_recipient *to, struct slice mask)
{
    to->address = mask;
    to->host = SLICE_LITERAL("");
    to->code = 0;
    to->reply = SLICE_LITERAL("this concerns an address to which the mail is forwarded");
}

/* True when some have failed. */
static bool recipients_fill(struct notice *n, const int *kinds)
{
    struct attempt *a = n->attempt;
    struct dsn_recipient *to = arena_alloc(&a->arena, a->mail.n * sizeof *to);
    bool failed = false;
    n->dsn.recipients = to;
    for (size_t i = 0; i < a->mail.n; i++) {
        if (kinds[i] < 0)
            continue;
        failed |= kinds[i] == DSN_FAILED;
        if (!notice_is_own(&a->i))
            to[n->dsn.n].alias = a->aliases[i];
        recipient_fill(a, &to[n->dsn.n], &a->mail.recipients[i], kinds[i]);
        if (a->masks[i].address.n > 0 && (!n->dsn.postmaster_reason || a->masks[i].from_postmaster || n->spans_domains))
            recipient_mask(&to[n->dsn.n], a->masks[i].address);
        n->dsn.n++;
    }
    return failed;
}

static void dsn_fill(struct notice *n, const int *kinds, int64_t now_ms)
{
    const struct store_queue_item *i = &n->attempt->i;
    bool failed = recipients_fill(n, kinds);
    bool is_last_copy = n->dsn.postmaster_reason || attempt_is_redirect(n->attempt);
    n->dsn.from = slice_str(n->from);
    n->dsn.reporting = slice_str(n->ground->hostname);
    n->dsn.envid = i->envid;
    n->dsn.now_ms = now_ms;
    n->dsn.arrival_ms = i->received_ms;
    /* RFC 3461 4.3: of delays and relays headers only. A forward is returned in full, so that the postmaster has it if the
     * bounce fails too. */
    n->dsn.full = failed && n->dsn.original.n == i->size - i->skip &&
                  ((i->flags & QUEUE_RET_FULL) || i->account == 0 || is_last_copy);
    n->dsn.full_max = FULL_MAX;
    n->dsn.separate = failed && is_last_copy && !dsn_is_full(&n->dsn) && (!n->junk || n->letter.account_n > 0);
    n->dsn.is_junk = n->junk != NULL;
    n->dsn.utf8 = dsn_needs_utf8(&n->dsn, i->flags & QUEUE_UTF8);
    random_id(n);
}

/* For mailctl trace. */
static void trace_note(const struct notice *n)
{
    struct trace *t = n->ground->services->trace;
    struct note note;
    if (!trace_wants(t))
        return;
    note_begin(&note, NOTE_NOTICE);
    note_text(&note, NOTE_ID, n->attempt->i.session);
    note_text(&note, NOTE_NOTICED, slice_str(n->id));
    note_text(&note, NOTE_TO, n->dsn.to);
    trace_add(t, &note);
}

struct notice *notice_new(struct attempt *a, const int *kinds, const struct bytes *original, int64_t now_ms)
{
    struct notice *n = mem_zalloc(sizeof *n);
    n->ground = a->ground;
    n->attempt = a;
    n->dsn.original = slice_from(bytes_slice(original), a->i.skip);
    if (!recipients_find(n, kinds)) {
        log_event(LOG_ERROR, "notice has no recipient, message stays queued", LOG_U("item", a->item),
                  LOG_B("id", a->i.session), LOG_B("from", a->i.sender), LOG_B("to", a->mail.recipients[0].address));
        notice_free(&n);
        return NULL;
    }
    dsn_fill(n, kinds, now_ms);
    log_event(LOG_INFO, "notice", LOG_U("item", a->item), LOG_B("id", a->i.session), LOG_B("to", n->dsn.to),
              LOG_S("notice", n->id), LOG_U("recipients", n->dsn.n));
    trace_note(n);
    return n;
}

/* ---- writing ---- */

static void was_put(struct task *t)
{
    struct notice *n = container_of(t, struct notice, put.task);
    ground_job_end(n->ground);
    n->ready = n->put.status == 0;
    if (!n->ready) /* the outcome must not wait: it is what keeps mail from being sent twice */
        log_event(LOG_ERROR, "notice lost: its body has no majority", LOG_U("item", n->attempt->item),
                  LOG_B("to", n->dsn.to), LOG_E("code", n->put.status));
    n->done(n->arg);
}

static void was_written(struct task *t)
{
    struct notice *n = container_of(t, struct notice, job.task);
    ground_job_end(n->ground);
    n->ready = n->letter.record->n <= LETTER_INLINE_MAX;
    if (n->ready)
        n->done(n->arg);
    else
        body_put(n, was_put);
}

bool notice_renew(struct notice *n)
{
    if (!n->ready || n->put.until_ms == 0 || ground_time_ms(n->ground) < n->put.until_ms)
        return false;
    bytes_unref(&n->letter.record);
    n->letter.record = blob_encode(&n->letter.hash, buf_slice(&n->letter.text));
    n->put.until_ms = 0;
    body_put(n, was_put);
    return true;
}

static void work(struct compute_job *job)
{
    struct notice *n = container_of(job, struct notice, job);
    letter_begin(&n->letter);
    dsn_write(&n->dsn, &n->letter.text);
    letter_end(&n->letter);
}

void notice_write(struct notice *n, void (*done)(void *arg), void *arg)
{
    n->done = done;
    n->arg = arg;
    n->job = (struct compute_job){.task.run = was_written, .home = ground_home(n->ground), .work = work};
    ground_job_begin(n->ground);
    compute_submit(n->ground->services->compute, &n->job);
}
