#include "base/numbers.h"
#include "store/apply/domain_limits.h"
#include "store/apply/probe.h"
#include "store/apply/sending_allowance.h"
#include "store/apply/sieve_state.h"
#include "store/apply/submission_state.h"

/* Mail that comes in: Deliver (SMTP, LMTP) and Append (IMAP). */

enum { FLAGS_KNOWN = 0x1f, FLAG_BIT_SEEN = 1, FLAG_BIT_FLAGGED = 4, USE_SENT = 5 }; /* protocol/backend.h */
enum { STORE_FORMAT_RESTORE_QUOTA = 4 };                                            /* Append.ignores_quota */

struct store_message message_of(struct store *s, const Merlion__Body *body, int64_t internal_ms)
{
    struct store_message msg = {.internal_ms = internal_ms, .save_ms = s->st.time_ms, .size = body->size};
    memcpy(msg.hash.b, body->hash.data, BODY_HASH_SIZE);
    return msg;
}

bool mailbox_full(const struct mailbox *m, size_t n)
{
    return record_mailbox_full(&m->r, n);
}

void message_deliver(struct store *s, struct mailbox *m, struct store_message *msg)
{
    origin_leave(s, m);
    batch_message_add(s, m, msg);
    batch_uids_given(s, m, msg->uid);
    account_move(s, m, msg->size, 1, true);
}

/* Where a message lies. */
struct given {
    uint64_t mailbox;
    uint32_t uid;
    bool waits;
};

/* 0, or why this account does not get it. The answer to the client is one for all recipients, so a copy that was refused for the
 * quota would be lost: it waits instead. */
static int deliver_one(struct store *s, const Merlion__Deliver *d, size_t at, struct store_message msg,
                       struct given *given)
{
    const Merlion__Place *place = d->n_places ? d->places[at] : NULL;
    struct account *a = batch_account(s, d->accounts[at]);
    struct mailbox *m = !a ? NULL : place ? mailbox_place(s, a, place) : batch_mailbox(s, a->r.inbox);
    if (!m)
        return ERR_NOTFOUND;
    if (place && place->use == USE_SENT) {
        const char *why;
        msg.flags = FLAG_BIT_SEEN; /* they wrote it */
        if (quota_check(s, a, msg.size, 1, &why))
            return 0; /* nobody asked RCPT for this copy, and mail to them is worth more */
    }
    if (mailbox_full(m, 1))
        return ERR_QUOTA; /* not the message's fault: its sender tries again */
    enum admission admission = copy_admission(s, d, at, a);
    if (admission == COPY_REFUSED)
        return ERR_QUOTA;
    if (admission == COPY_WAITS)
        copy_wait(s, d, at, d->body, &(struct queue_place){.mailbox = m->id, .internal_ms = msg.internal_ms});
    else
        message_deliver(s, m, &msg);
    if (a->id == PROBE_ACCOUNT)
        probe_inbox_trim(s, m);
    *given = (struct given){m->id, msg.uid, admission == COPY_WAITS};
    return 0;
}

/* The place of an account that the list names twice: it gets one copy. */
static size_t first_mention(const uint64_t *accounts, size_t at)
{
    for (size_t i = 0; i < at; i++)
        if (accounts[i] == accounts[at])
            return i;
    return at;
}

size_t account_mention(const Merlion__Deliver *d, uint64_t account)
{
    size_t at = 0;
    while (at < d->n_accounts && d->accounts[at] != account)
        at++;
    return at;
}

/* Users with a right to send as others, and relay clients, may send from a domain that is not their own. */
static bool is_from_suspended_domain(struct store *s, const Merlion__Deliver *d, const struct account *submitter)
{
    if (submitter && domain_suspended(s, submitter->r.address))
        return true;
    bool relayed = d->enqueue && (d->enqueue->flags & QUEUE_RELAYED);
    return (submitter || relayed) && domain_of_sender_suspended(s, slice_str(d->sender));
}

int deliver_check(struct store *s, const Merlion__Deliver *d, bool metered, const char **why_r)
{
    int rc = body_check(s, d->body, why_r);
    if (rc)
        return rc;
    *why_r = "who sends it may not log in any more";
    const struct account *submitter = d->submitter ? batch_account(s, d->submitter) : NULL;
    /* In the earlier format, only the proposer refuses this (node/frontend/jmap/release.c). */
    bool is_exempt = s->st.format < STORE_FORMAT_SCHEDULED && deliver_is_release(s, d) &&
                     (!submitter || submitter->r.state == ACCOUNT_LOCKED);
    if (d->submitter && !is_exempt && (!submitter || submitter->r.state != ACCOUNT_ACTIVE))
        return ERR_DENIED;
    *why_r = "the domain is suspended";
    if (is_from_suspended_domain(s, d, submitter))
        return ERR_DENIED;
    *why_r = "a delivery is to 1 to 1000 accounts";
    if (d->n_accounts > RECIPIENTS_MAX)
        return ERR_TOOBIG;
    *why_r = "a delivery names a place for each account, or none";
    if (d->n_places && d->n_places != d->n_accounts)
        return ERR_INVALID;
    *why_r = "a delivery is to 1 to 1000 accounts";
    if (d->n_accounts == 0 && !d->enqueue)
        return ERR_INVALID;
    rc = waiting_check(s, d, why_r);
    return rc == 0 && d->enqueue ? enqueue_check(s, d, metered, why_r) : rc;
}

/* have: who has it already; a retry is answered as the first time. r: told where it lies, or NULL. */
uint64_t accounts_deliver(struct store *s, const Merlion__Deliver *d, const uint64_t *have, size_t have_n,
                          int32_t *status, Merlion__Result *r)
{
    struct store_message msg = message_of(s, d->body, d->internal_ms);
    uint64_t delivered = 0;
    msg.email_id = batch_email_id(s, d->body);
    for (size_t i = 0; i < d->n_accounts; i++) {
        size_t first = first_mention(d->accounts, i);
        if (first < i) {
            status[i] = status[first];
            continue;
        }
        status[i] = 0;
        if (u64_is_among(d->accounts[i], have, have_n))
            continue;
        struct given given = {0};
        status[i] = deliver_one(s, d, i, msg, &given);
        delivered += given.uid != 0 || given.waits;
        if (r && given.waits)
            result_waits(s, r, d->n_accounts, i);
        if (r)
            r->account_uid[i] = given.uid;
        if (r && (d->n_places || r->n_account_mailbox))
            r->account_mailbox[i] = given.mailbox;
    }
    return delivered;
}

uint64_t deliver_run(struct store *s, Merlion__Deliver *d, int32_t *status, Merlion__Result *r)
{
    size_t have_n;
    Merlion__Result *told = status ? r : NULL;
    if (!status)
        status = arena_alloc(&s->command_arena, (d->n_accounts + 1) * sizeof *status);
    const uint64_t *have = retry_reduce(s, d, &have_n);
    uint64_t references = accounts_deliver(s, d, have, have_n, status, told);
    retry_remember(s, d, status);
    uint64_t item = d->enqueue ? enqueue_run(s, d, r, &references) : 0;
    if (references && u64_is_among(PROBE_ACCOUNT, d->accounts, d->n_accounts))
        batch_content_add_uncounted(s, d->body, references);
    else if (references)
        batch_content_add(s, d->body, references);
    return item;
}

/* A retry that finds everybody served brings nothing: the first one had its report. */
bool deliver_brought_any(const Merlion__Result *r)
{
    bool any = r->id != 0 || r->n_account_waits > 0;
    for (size_t i = 0; i < r->n_account_uid && !any; i++)
        any = r->account_uid[i] != 0;
    for (size_t i = 0; i < r->n_sieve && !any; i++)
        any = r->sieve[i]->status == 0 || r->sieve[i]->fallback; /* also if the script discarded it */
    return any;
}

/* Whoever proposed it may not have known yet that the last of them is gone or full. */
static bool anybody_takes(struct store *s, const Merlion__Deliver *d)
{
    bool any = d->enqueue != NULL;
    for (size_t i = 0; i < d->n_accounts && !any; i++) {
        const struct account *a = batch_account(s, d->accounts[i]);
        const struct mailbox *m = a ? batch_mailbox(s, a->r.inbox) : NULL;
        any = m && !mailbox_full(m, 1);
    }
    return any;
}

void deliver_result_init(struct store *s, const Merlion__Deliver *d, Merlion__Result *r)
{
    size_t mailboxes = d->n_sieve ? d->n_accounts : d->n_places;
    r->account_status = arena_alloc(&s->command_arena, (d->n_accounts + 1) * sizeof *r->account_status);
    r->n_account_status = d->n_accounts;
    r->account_uid = arena_alloc(&s->command_arena, (d->n_accounts + 1) * sizeof *r->account_uid);
    r->n_account_uid = d->n_accounts;
    r->account_mailbox = arena_alloc(&s->command_arena, (mailboxes + 1) * sizeof *r->account_mailbox);
    r->n_account_mailbox = mailboxes;
}

void op_deliver(struct store *s, const Merlion__Command *c, Merlion__Result *r)
{
    Merlion__Deliver *d = c->deliver;
    const char *why;
    int rc = deliver_is_release(s, d) ? release_check(s, d, &why) : 0;
    if (rc == 0)
        rc = deliver_check(s, d, true, &why);
    if (rc == 0 && d->n_sieve)
        rc = sieve_check(s, c, &why);
    if (rc == 0 && d->journal)
        rc = deliver_check(s, d->journal, false, &why);
    if (rc == 0 && d->journal && d->journal->required && !anybody_takes(s, d->journal)) {
        rc = ERR_NOSPACE;
        why = "nobody can take its copy for the journal";
    }
    if (rc == 0 && retry_unsure(s, d, &r->id)) {
        rc = ERR_CONFLICT;
        why = "the same message was delivered a moment ago: is its sender still waiting for the answer?";
    }
    if (rc == 0 && d->sieve_as_of && sieve_changed_since(s, d->sieve_as_of)) {
        rc = ERR_EXISTS;
        why = "a script has changed since the recipients' scripts were looked up";
    }
    if (rc == 0 && d->n_sieve && !d->sieve_final && sieve_conflicts(s, d, r)) {
        rc = ERR_EXISTS;
        why = "a duplicate key has changed since the script ran";
    }
    if (rc == 0 && d->warns && !quota_tell(s, d->warns)) {
        rc = ERR_STALE;
        why = "the user has heard of it, or has room again";
    }
    if (rc) {
        op_refuse(r, rc, why);
        return;
    }
    if (d->n_sieve) {
        sieve_deliver(s, d, r);
    } else {
        deliver_result_init(s, d, r);
        r->id = deliver_run(s, d, r->account_status, r);
    }
    if (d->journal && deliver_brought_any(r))
        deliver_run(s, d->journal, NULL, r);
    r->modseq = s->modseq;
}

/* ---- append ---- */

static int append_message_check(struct store *s, const Merlion__AppendMessage *am, const char **why_r)
{
    int rc = body_check(s, am->body, why_r);
    if (rc)
        return rc;
    *why_r = "unknown flag";
    if (am->flags & ~(uint32_t)FLAGS_KNOWN)
        return ERR_INVALID;
    *why_r = "a keyword that may not be";
    for (size_t i = 0; i < am->n_keywords; i++)
        if (!keyword_check(slice_str(am->keywords[i])))
            return ERR_INVALID;
    return 0;
}

/* Two messages of one command with the same hash and different sizes: neither is known yet. */
static bool sizes_agree(const Merlion__Append *ap)
{
    for (size_t i = 0; i < ap->n_messages; i++)
        for (size_t j = 0; j < i; j++)
            if (memcmp(ap->messages[i]->body->hash.data, ap->messages[j]->body->hash.data, BODY_HASH_SIZE) == 0 &&
                ap->messages[i]->body->size != ap->messages[j]->body->size)
                return false;
    return true;
}

enum { APPEND_MESSAGES_MAX = 1000 };

struct append {
    const Merlion__Append *command;
    struct mailbox *to;
    struct account *account;
    uint64_t bytes;
    uint32_t allowed;           /* flags that the actor may set there */
    struct mailbox *from;       /* of the message that goes; NULL: none does */
    struct message_list leaves; /* it */
};

static int replaced_find(struct store *s, struct append *p, const char **why_r)
{
    struct uid_range uid = {p->command->replaces, p->command->replaces};
    if (uid.first == 0)
        return 0;
    *why_r = "an import replaces nothing";
    if (p->command->origin)
        return ERR_INVALID;
    *why_r = "the message to be replaced is gone";
    p->from = batch_mailbox(s, p->command->replaces_in);
    int rc = p->from ? mailbox_may(s, p->from, MOVE_RIGHTS, why_r) : 0;
    if (rc)
        return rc;
    if (p->from)
        batch_messages(s, p->from, &(struct uid_set){.ranges = &uid, .n = 1}, false, &p->leaves);
    return p->leaves.n ? 0 : ERR_CONFLICT;
}

/* What the account holds more afterwards counts (RFC 8508 3.3). */
static int append_quota_check(struct store *s, const struct append *p, const char **why_r)
{
    bool within = p->from && p->from->r.account == p->account->id;
    uint64_t freed = within ? list_bytes(&p->leaves) : 0;
    if (p->command->ignores_quota && s->st.format >= STORE_FORMAT_RESTORE_QUOTA)
        return domain_storage_check(s, p->account->r.address, why_r);
    uint64_t n = p->command->n_messages - within;
    if (p->bytes <= freed || sending_allows_save(s, p->to, p->bytes - freed, n))
        return 0;
    return quota_check(s, p->account, p->bytes - freed, n, why_r);
}

static int append_check(struct store *s, struct append *p, const char **why_r)
{
    const Merlion__Append *ap = p->command;
    *why_r = "no such mailbox";
    p->to = batch_mailbox(s, ap->mailbox);
    p->account = p->to ? batch_account(s, p->to->r.account) : NULL;
    if (!p->account || !p->to->r.selectable)
        return ERR_NOTFOUND;
    int rc = mailbox_may(s, p->to, STORE_RIGHT_INSERT, why_r);
    if (rc)
        return rc;
    p->allowed = flags_allowed(mailbox_rights(s, p->to));
    *why_r = "1 to 1000 messages at once";
    if (ap->n_messages == 0 || ap->n_messages > APPEND_MESSAGES_MAX)
        return ap->n_messages ? ERR_TOOBIG : ERR_INVALID;
    for (size_t i = 0; i < ap->n_messages; i++) {
        rc = append_message_check(s, ap->messages[i], why_r);
        if (rc)
            return rc;
        p->bytes += ap->messages[i]->body->size;
    }
    *why_r = "the same message with two sizes";
    if (!sizes_agree(ap))
        return ERR_INVALID;
    *why_r = "the mailbox is full";
    if (mailbox_full(p->to, ap->n_messages))
        return ERR_TOOBIG;
    rc = replaced_find(s, p, why_r);
    if (rc == 0)
        rc = append_quota_check(s, p, why_r);
    return rc ? rc : quota_hold_check(s, p->account, why_r);
}

/* Of all messages, before the first one is stored: all or none. */
static int append_keywords(struct store *s, const struct append *p, struct keyword_set *slots)
{
    const Merlion__Append *ap = p->command;
    struct mailbox *m = p->to;
    struct keyword_set taken = {0};
    int rc = 0;
    if (!(p->allowed & FLAG_BIT_FLAGGED))
        return 0;
    for (size_t i = 0; i < ap->n_messages && rc == 0; i++) {
        const Merlion__AppendMessage *am = ap->messages[i];
        rc = batch_keywords(s, m, am->keywords, am->n_keywords, &taken, &slots[i]);
    }
    return rc;
}

static void append_run(struct store *s, struct append *p, struct store_origin *origin,
                       const struct keyword_set *keywords, Merlion__Result *r)
{
    const Merlion__Append *ap = p->command;
    struct mailbox *m = p->to;
    struct uid_set given = {0};
    uint64_t modseq_was = m->r.highest_modseq;
    if (!ap->origin)
        origin_leave(s, m);
    for (size_t i = 0; i < ap->n_messages; i++) {
        const Merlion__AppendMessage *am = ap->messages[i];
        struct store_message msg = message_of(s, am->body, am->internal_ms);
        msg.flags = am->flags & p->allowed;
        msg.keywords = keywords[i];
        msg.email_id = batch_email_id(s, am->body);
        if (ap->origin)
            origin_uid_begin(m, origin, am);
        batch_message_add(s, m, &msg);
        batch_content_add(s, am->body, 1);
        if (ap->origin)
            origin_uid_end(s, m, origin, am);
        uid_set_add(&given, msg.uid, msg.uid);
    }
    if (ap->origin)
        origin_append_end(s, m, origin, modseq_was);
    for (size_t i = 0; i < given.n; i++)
        batch_uids_there(s, m, given.ranges[i].first, given.ranges[i].last);
    account_move(s, m, p->bytes, ap->n_messages, true);
    if (p->from)
        batch_messages_expunge(s, p->from, &p->leaves, false);
    r->uidvalidity = m->r.uidvalidity;
    r->modseq = s->modseq;
    op_ranges(s, &given, &r->n_uids, &r->uids);
    uid_set_close(&given);
}

void op_append(struct store *s, const Merlion__Command *c, Merlion__Result *r)
{
    struct append p = {.command = c->append};
    struct store_origin origin;
    const char *why;
    int rc = append_check(s, &p, &why);
    if (rc == 0 && p.command->origin)
        rc = origin_append_check(s, p.to, p.command, &origin, &why);
    struct keyword_set *keywords = rc ? NULL : arena_alloc(&s->command_arena, p.command->n_messages * sizeof *keywords);
    if (rc == 0 && (rc = append_keywords(s, &p, keywords)))
        why = "more keywords than a mailbox has places for";
    if (rc)
        op_refuse(r, rc, why);
    else
        append_run(s, &p, &origin, keywords, r);
    message_list_close(&p.leaves);
}
