/* Applies the Sieve effects of a Deliver: fileinto, redirects, replies and the fallback. An effect that fails is reported in
 * the result and affects no other account. Applier thread. */
#include "base/numbers.h"
#include "store/apply/domain_limits.h"
#include "store/apply/sieve_state.h"
#include "store/safe_defaults.h"
#include "store/tables/email_schema.h"

enum { FLAGS_KNOWN = 0x1f }; /* protocol/backend.h */

/* A list of the bodies that store_events.body_referenced has been called for. */
struct announced {
    const Merlion__Body *body;
    struct announced *next;
};

/* One command. */
struct run {
    struct store *s;
    const Merlion__Deliver *outermost;
    Merlion__Result *grants;
    struct announced *announced;
};

/* One account within it. */
struct recipient {
    const Merlion__Deliver *deliver;
    size_t at;                   /* in its accounts */
    const Merlion__Place *place; /* NULL: INBOX */
    struct account *account;
    Merlion__SieveResult *result;
    const Merlion__SieveStored *own; /* its first copy in a mailbox of its own */
    bool needs_fallback;
};

static void level_deliver(struct run *run, Merlion__Deliver *d, Merlion__Result *r);

static void *array_new(struct store *s, size_t n, size_t size)
{
    return arena_alloc(&s->command_arena, (n + 1) * size);
}

void sieve_results_init(struct store *s, Merlion__Result *r, size_t n)
{
    Merlion__SieveResult *results = array_new(s, n, sizeof *results);
    r->sieve = (Merlion__SieveResult **)array_new(s, n, sizeof(void *));
    r->n_sieve = n;
    for (size_t i = 0; i < n; i++) {
        merlion__sieve_result__init(&results[i]);
        r->sieve[i] = &results[i];
    }
}

/* A body that many effects share is announced once: each announcement of an inline body would append it to the blob log. */
static void body_reference(struct run *run, const Merlion__Body *body, uint64_t references)
{
    for (const struct announced *a = run->announced; a; a = a->next)
        if (a->body == body) {
            batch_content_refs(run->s, batch_email_id(run->s, body), references);
            return;
        }
    struct announced *added = arena_alloc(&run->s->command_arena, sizeof *added);
    *added = (struct announced){body, run->announced};
    run->announced = added;
    batch_content_add(run->s, body, references);
}

/* ---- keep and fileinto ---- */

static struct mailbox *keep_target(struct store *s, const struct recipient *to)
{
    struct mailbox *m = to->place ? mailbox_place(s, to->account, to->place) : NULL;
    return m && !mailbox_full(m, 1) ? m : batch_mailbox(s, to->account->r.inbox);
}

/* With the rights of s->actor. */
static int fileinto_target(struct store *s, const Merlion__SieveStore *st, struct mailbox **m_r)
{
    struct account *owner;
    struct slice name;
    int rc = name_place(s, s->actor, st->mailbox, &owner, &name);
    if (rc)
        return rc;
    bool is_own = owner->id == s->actor;
    *m_r = mailbox_open(s, owner, name, st->create, is_own ? st->use : 0, is_own);
    uint32_t rights = *m_r ? mailbox_rights(s, *m_r) : 0;
    if (rights == 0)
        return ERR_NOTFOUND;
    return rights & (STORE_RIGHT_INSERT | STORE_RIGHT_POST) ? 0 : ERR_DENIED;
}

static void keywords_add(struct store *s, struct mailbox *m, const Merlion__SieveStore *st, struct keyword_set *slots)
{
    for (size_t i = 0; i < st->n_keywords; i++)
        if (keyword_check(slice_str(st->keywords[i])))
            (void)batch_keyword(s, m, slice_str(st->keywords[i]), slots);
}

/* As queue_place.keywords. Those for which it has no room are left out. */
static struct slice keywords_pack(struct store *s, const Merlion__SieveStore *st)
{
    uint8_t *packed = arena_alloc(&s->command_arena, st->n_keywords ? QUEUE_KEYWORDS_MAX : 1);
    size_t n = 0;
    for (size_t i = 0; i < st->n_keywords; i++) {
        struct slice name = slice_str(st->keywords[i]);
        if (!keyword_check(name) || name.n > UINT8_MAX || name.n >= QUEUE_KEYWORDS_MAX - n)
            continue;
        packed[n] = (uint8_t)name.n;
        memcpy(packed + n + 1, name.p, name.n);
        n += 1 + name.n;
    }
    return slice_make(packed, n);
}

static int copy_store(struct run *run, struct recipient *to, const Merlion__SieveStore *st, struct mailbox *m,
                      Merlion__SieveStored *out)
{
    struct store *s = run->s;
    const Merlion__Body *body = sieve_body(run->outermost, to->deliver, st->body);
    const char *why;
    for (size_t i = 0; i < to->result->n_stores; i++)
        if (to->result->stores[i]->mailbox == m->id) { /* RFC 5228 2.10.3 */
            *out = *to->result->stores[i];
            return 0;
        }
    bool is_first = m->r.account == to->account->id && !to->own;
    if (mailbox_full(m, 1) || (!is_first && quota_check(s, batch_account(s, m->r.account), body->size, 1, &why)))
        return ERR_QUOTA;

    struct store_message msg = message_of(s, body, to->deliver->internal_ms);
    uint32_t rights = mailbox_rights(s, m);
    msg.email_id = batch_email_id(s, body);
    msg.flags = st->flags & FLAGS_KNOWN & flags_allowed(rights);
    out->waits = is_first && copy_admission(s, to->deliver, to->at, to->account) == COPY_WAITS;
    if (out->waits) {
        copy_wait(s, to->deliver, to->at, body,
                  &(struct queue_place){m->id, msg.internal_ms, msg.flags, keywords_pack(s, st)});
    } else {
        if (rights & STORE_RIGHT_WRITE)
            keywords_add(s, m, st, &msg.keywords);
        message_deliver(s, m, &msg);
    }
    body_reference(run, body, 1);
    out->mailbox = m->id;
    out->uid = msg.uid;
    if (is_first)
        to->own = out;
    return 0;
}

static Merlion__SieveStored *store_run(struct run *run, struct recipient *to, const Merlion__SieveStore *st)
{
    struct store *s = run->s;
    Merlion__SieveStored *out = arena_alloc(&s->command_arena, sizeof *out);
    struct mailbox *m = NULL;
    uint64_t actor = s->actor;
    int rc = 0;
    merlion__sieve_stored__init(out);
    s->actor = to->account->id;
    if (st->mailbox[0])
        rc = fileinto_target(s, st, &m);
    else
        m = keep_target(s, to);
    if (rc == 0)
        rc = m ? copy_store(run, to, st, m, out) : ERR_NOTFOUND;
    s->actor = actor;
    out->status = rc;
    if (rc && !(rc == ERR_QUOTA && to->own))
        to->needs_fallback = true;
    return out;
}

/* ---- redirects, replies and notifications ---- */

static int send_check(struct store *s, const struct account *a, const Merlion__SieveSend *send, const char **why_r)
{
    *why_r = "this sender has had the reply";
    if (send->vacation && sieve_key_present(s, a->id, SIEVE_KEY_VACATION, send->vacation))
        return ERR_EXISTS;
    *why_r = "the user is locked or suspended";
    if (!send->by_operator && (a->r.state != ACCOUNT_ACTIVE || domain_suspended(s, a->r.address)))
        return ERR_DENIED;
    if (send->deliver->enqueue)
        send->deliver->enqueue->account = a->id;
    if (send->deliver->waiting && send->deliver->waiting->envelope)
        send->deliver->waiting->envelope->account = a->id;
    return deliver_check(s, send->deliver, true, why_r);
}

static Merlion__Result *send_run(struct run *run, struct recipient *to, const Merlion__SieveSend *send)
{
    struct store *s = run->s;
    const struct account *a = to->account;
    Merlion__Enqueue *q = send->deliver->enqueue;
    Merlion__Result *r = arena_alloc(&s->command_arena, sizeof *r);
    const char *why;
    merlion__result__init(r);
    int rc = send_check(s, a, send, &why);
    if (rc == 0) {
        if (q && send->by_operator)
            q->flags |= QUEUE_OPERATOR;
        level_deliver(run, send->deliver, r);
        why = "no recipient took the message";
        rc = deliver_brought_any(r) ? 0 : ERR_NOTFOUND;
    }
    if (rc)
        op_refuse(r, rc, why);
    else if (send->vacation)
        sieve_key_put(s, a->id, SIEVE_KEY_VACATION, send->vacation);
    if (rc && send->keep_on_failure)
        to->needs_fallback = true;
    return r;
}

/* ---- one account ---- */

static void effects_run(struct run *run, struct recipient *to, const Merlion__SieveEffects *e)
{
    struct store *s = run->s;
    Merlion__SieveResult *r = to->result;
    for (size_t i = 0; i < e->n_duplicates; i++)
        if (!e->duplicates[i]->seen || e->duplicates[i]->refresh)
            sieve_key_put(s, e->account, SIEVE_KEY_DUPLICATE, e->duplicates[i]);
    r->stores = (Merlion__SieveStored **)array_new(s, e->n_stores, sizeof(void *));
    for (size_t i = 0; i < e->n_stores; i++, r->n_stores++)
        r->stores[i] = store_run(run, to, e->stores[i]);
    r->sends = (Merlion__Result **)array_new(s, e->n_sends, sizeof(void *));
    for (size_t i = 0; i < e->n_sends; i++, r->n_sends++)
        r->sends[i] = send_run(run, to, e->sends[i]);
}

/* Retains what a keep would have stored. */
static void discard_run(struct run *run, const struct recipient *to, const Merlion__SieveEffects *e)
{
    struct store *s = run->s;
    const Merlion__Body *body = sieve_body(run->outermost, to->deliver, e->fallback ? e->fallback->body : 0);
    bool is_dropped = e->reason >= KEPT_FILTERED && e->reason <= KEPT_POLICY;
    struct kept_record r = {.internal_ms = to->deliver->internal_ms,
                            .size = body->size,
                            .email_id = batch_email_id(s, body),
                            .reason = is_dropped ? (enum kept_reason)e->reason : KEPT_FORWARDED};
    if (to->place && to->place->use <= USE_LAST &&
        mailbox_name_check(&s->command_arena, s->st.format, slice_str(to->place->mailbox), &r.name))
        r.use = (uint8_t)to->place->use;
    else
        r.name = SLICE_LITERAL("INBOX");
    if (kept_discard(s, to->account, r))
        body_reference(run, body, 1);
}

/* Returns the account's status. Nothing is done unless INBOX has room for the fallback, whatever the effects add to it. */
static int recipient_run(struct run *run, struct recipient *to, const Merlion__SieveEffects *e)
{
    struct store *s = run->s;
    const struct mailbox *inbox = to->account ? batch_mailbox(s, to->account->r.inbox) : NULL;
    if (!inbox || mailbox_full(inbox, 1 + store_sieve_weight(e)))
        return to->result->status = inbox ? ERR_QUOTA : ERR_NOTFOUND;
    if (sieve_duplicates_changed(s, e)) {
        to->result->status = ERR_CONFLICT;
        to->needs_fallback = true;
    } else {
        effects_run(run, to, e);
    }
    const Merlion__SieveStore as_arrived = MERLION__SIEVE_STORE__INIT;
    if (to->needs_fallback)
        to->result->fallback = store_run(run, to, e->fallback ? e->fallback : &as_arrived);
    if (!to->own && !e->refused && s->st.format >= STORE_FORMAT_SAFE_DEFAULTS)
        discard_run(run, to, e);
    return 0;
}

/* ---- one Deliver, outermost or nested ---- */

static void scripted_deliver(struct run *run, const Merlion__Deliver *d, size_t i, Merlion__Result *r)
{
    size_t at = account_mention(d, d->sieve[i]->account);
    struct recipient to = {.deliver = d,
                           .at = at,
                           .place = d->n_places ? d->places[at] : NULL,
                           .account = batch_account(run->s, d->accounts[at]),
                           .result = r->sieve[i]};
    int status = recipient_run(run, &to, d->sieve[i]);
    for (size_t n = at; n < d->n_accounts; n++)
        if (d->accounts[n] == d->accounts[at])
            r->account_status[n] = status;
    if (to.own) {
        r->account_uid[at] = to.own->uid;
        r->account_mailbox[at] = to.own->mailbox;
    }
    if (to.own && to.own->waits)
        result_waits(run->s, r, d->n_accounts, at);
}

static void level_deliver(struct run *run, Merlion__Deliver *d, Merlion__Result *r)
{
    struct store *s = run->s;
    size_t served_n;
    const uint64_t *served = retry_reduce(s, d, &served_n);
    uint64_t *skipped = array_new(s, served_n + d->n_sieve, sizeof *skipped);
    for (size_t i = 0; i < served_n + d->n_sieve; i++)
        skipped[i] = i < served_n ? served[i] : d->sieve[i - served_n]->account;
    deliver_result_init(s, d, r);
    sieve_results_init(s, r, d->n_sieve);

    uint64_t references = accounts_deliver(s, d, skipped, served_n + d->n_sieve, r->account_status, r);
    r->id = d->enqueue ? enqueue_run(s, d, run->grants, &references) : 0;
    if (references) /* before any other body takes the email id that those copies were given */
        body_reference(run, d->body, references);
    for (size_t i = 0; i < d->n_sieve; i++) {
        if (u64_is_among(d->sieve[i]->account, served, served_n))
            r->sieve[i]->status = ERR_EXISTS;
        else
            scripted_deliver(run, d, i, r);
    }
    retry_remember(s, d, r->account_status);
}

void sieve_deliver(struct store *s, Merlion__Deliver *d, Merlion__Result *r)
{
    struct run run = {.s = s, .outermost = d, .grants = r};
    level_deliver(&run, d, r);
}
