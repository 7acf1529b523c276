/* Sender policy in a session (protocol/backend_senders.h). When the message is complete, the targets that block its sender or whose
 * list does not admit it are removed from the transaction. If none is left, the message is refused. Otherwise they only retain it as
 * discarded mail: SMTP has one reply for all recipients, and a bounce could go to a forged address. */
#include "base/order.h"
#include "base/text.h"
#include "protocol/smtp/recipient.h"

#include "base/arena_take.h"
#include "base/domain_part.h"
#include "base/probe_account.h"
#include "protocol/backend_mailbox.h"
#include "protocol/mime/address.h"
#include "protocol/mime/text.h"

#include <stdio.h>
#include <stdlib.h>

enum { LOOP_TARGETS_MAX = 32, LOOP_FIELDS_MAX = 4096 /* bytes */ }; /* more are screened on the compute pool */

/* In the transaction's arena. */
struct screen {
    struct backend_compute compute; /* first */
    struct backend *backend;
    struct sender_screening screening;
};

const char *smtp_screen_refusal_text(enum sender_outcome outcome)
{
    return outcome == SENDER_BLOCKED ? "Sender is blocked"
                                     : "This list accepts mail only from its permitted, authenticated senders";
}

const struct sender_identity *smtp_sender_identity(struct smtp *m)
{
    struct sender_identity *s = &m->tx.identity;
    const struct smtp_origin *o = &m->tx.params.origin;
    s->account = m->authenticated ? m->account : 0;
    if (m->session.client.account == PROBE_ACCOUNT) /* on the SMTP port, it has not logged in */
        s->account = PROBE_ACCOUNT;
    s->relayed = smtp_is_relayed(m) || o->kind == SMTP_ORIGIN_RELAY;
    s->submitter = o->kind == SMTP_ORIGIN_USER || o->kind == SMTP_ORIGIN_RELAY ? o->submitter : NULL;
    s->client = m->session.peer.address;
    s->envelope = m->tx.sender;
    if (m->tx.recipient_n == 0)
        s->unverified = (m->kind == SMTP_RELAY && !smtp_submits(m) && smtp_is_checked(m)) || smtp_link_vouches(m) ||
                        o->kind == SMTP_ORIGIN_USER ||
                        (o->kind == SMTP_ORIGIN_OTHER && o->verdict.result != VERDICT_UNKNOWN);
    return s;
}

static bool author_add(void *arg, const struct mime_address *a)
{
    struct smtp_transaction *t = arg;
    struct smtp_path path;
    if (a->kind == MIME_ADDRESS_MAILBOX && a->host.n > 0 && t->identity.author_n < SENDER_AUTHORS_MAX) {
        struct mime_address address = *a;
        if (!smtp_author_path(&address, &path)) { /* its domain can still be blocked */
            address.mailbox = SLICE_LITERAL("-");
            (void)smtp_author_path(&address, &path);
        }
        t->identity.authors[t->identity.author_n++] = arena_str(&t->arena, slice_str(path.address));
    }
    return t->identity.author_n < SENDER_AUTHORS_MAX;
}

static bool is_impostor_field(struct slice name)
{
    return words_have("From Reply-To To List-Id", name) || slice_ieq(name, SLICE_LITERAL(IMPOSTOR_FIELD));
}

void smtp_screen_authors_read(struct smtp *m, struct slice header)
{
    struct header_field field;
    struct buf line = {0}, fields = {0};
    if (!m->session.backend->delivery->screen)
        return;
    for (size_t at = 0; header_next(header, &at, &field);) {
        if (is_impostor_field(field.name))
            buf_append_slice(&fields, field.line);
        if (!smtp_submits(m) && m->tx.identity.author_n < SENDER_AUTHORS_MAX &&
            slice_ieq(field.name, SLICE_LITERAL("From"))) {
            buf_clear(&line);
            header_unfold(field.value, &line);
            mime_address_each_repaired(buf_slice(&line), author_add, &m->tx);
        }
    }
    m->tx.identity.impostor_fields = arena_take(&m->tx.arena, &fields);
    buf_close(&line);
}

void smtp_screen_trace(struct smtp *m, size_t said, const char *address, const char *note)
{
    const struct slice recipient = slice_str(address);
    size_t n = strlen(m->check.summary);
    snprintf(m->check.summary + n, sizeof m->check.summary - n, "%s%s", n ? "; " : "", note);
    smtp_refusal_tell(m, said, &recipient, 1);
    m->check.summary[n] = '\0';
}

/* ---- the outcome ---- */

static bool is_dropped(uint8_t outcome)
{
    return outcome == SENDER_BLOCKED || outcome == SENDER_RESTRICTED;
}

/* For the trace of the delivery, or of its refusal. Each note once, as many as fit. */
static void notes_add(struct smtp *m, const struct sender_screening *s)
{
    char *summary = m->check.summary;
    for (size_t i = 0; i < s->recipient_n; i++) {
        const char *note = s->recipients[i].note;
        size_t n = strlen(summary);
        if (note[0] && !strstr(summary, note) && n + 2 + strlen(note) < sizeof m->check.summary)
            snprintf(summary + n, sizeof m->check.summary - n, "%s%s", n ? "; " : "", note);
    }
}

/* Lowers the verdict for the targets that allow the sender. Returns true if the others are to get the message as junk. */
static bool verdict_relax(struct backend_check *check, bool unanimous)
{
    enum check_verdict allowed = check->verdict_if_allowed;
    if (allowed >= check->verdict || (!unanimous && check->verdict == CHECK_DEFER))
        return false;
    if (allowed == CHECK_DEFER)
        snprintf(check->refusal, sizeof check->refusal, "Message cannot be checked now, try again later");
    check->verdict = allowed;
    return !unanimous && allowed == CHECK_TAKE;
}

static void accounts_filter(struct smtp_transaction *t, struct smtp_recipient *r, const struct screened_recipient *s,
                            bool retains)
{
    r->first = t->account_n;
    for (size_t i = 0; i < s->account_n; i++) {
        if (t->allowed && s->outcomes[i] == SENDER_ALLOWED)
            t->allowed[t->allowed_n++] = s->accounts[i];
        if (!is_dropped(s->outcomes[i]))
            t->accounts[t->account_n++] = s->accounts[i];
        else if (retains)
            buf_append(&t->dropped, &(struct smtp_dropped){s->accounts[i], s->outcomes[i]},
                       sizeof(struct smtp_dropped));
    }
    r->n = t->account_n - r->first;
}

/* old: the remote targets before screening. One that is taken loses its address there, so that it is queued once. */
static void remote_filter(struct smtp_transaction *t, struct smtp_recipient *r, const struct screened_recipient *s,
                          struct foreign_recipient *old)
{
    r->foreign_first = t->foreign_n;
    r->foreign = false;
    for (size_t i = 0; i < s->remote_n; i++) {
        uint8_t outcome = s->outcomes[s->account_n + i];
        struct foreign_recipient *target = &old[r->foreign_all[i]];
        if (is_dropped(outcome))
            continue;
        r->foreign = true;
        if (target->address.n > 0)
            t->foreign[t->foreign_n++] = *target;
        target->address.n = 0;
    }
    r->foreign_n = t->foreign_n - r->foreign_first;
}

/* Tells the trace of a recipient that no reply mentions. */
static void drop_trace(struct smtp *m, const char *address, const char *note)
{
    struct backend *b = m->session.backend;
    const struct slice recipient = slice_str(address);
    if (b->delivery->refused)
        b->delivery->refused(b,
                             &(struct backend_refusal){
                                 .client = &m->session.client,
                                 .id = m->tx.id,
                                 .helo = m->helo,
                                 .sender = m->tx.sender,
                                 .checked = note,
                                 .recipients = &recipient,
                                 .recipient_n = 1,
                                 .header = smtp_passage_header(m),
                                 .reply = SLICE_LITERAL("550 5.7.1 Discarded for this recipient, without a bounce")});
}

/* The message is junk for the remote targets whose alias does not allow the sender. */
static void junk_quarantine(struct smtp_transaction *t, const struct sender_screening *s)
{
    bool *spared = smtp_forwards_spared_new(t);
    for (size_t i = 0; i < s->recipient_n; i++) {
        const struct smtp_recipient *r = &t->recipients[i];
        const struct screened_recipient *screened = &s->recipients[i];
        for (size_t k = 0; k < screened->remote_n; k++)
            spared[r->foreign_all[k]] |=
                screened->outcomes[screened->account_n + k] == SENDER_ALLOWED || !smtp_recipient_forwards(r);
    }
    smtp_forwards_quarantine(t, spared);
}

/* A remote target of several aliases is forwarded in the name of the first one that lets the message through. */
static void forwarders_set(struct smtp_transaction *t, const struct sender_screening *s)
{
    for (size_t i = s->recipient_n; i-- > 0;) {
        const struct smtp_recipient *r = &t->recipients[i];
        const struct screened_recipient *screened = &s->recipients[i];
        for (size_t k = 0; k < screened->remote_n; k++) {
            struct foreign_recipient *target = &t->foreign[r->foreign_all[k]];
            uint8_t outcome = screened->outcomes[screened->account_n + k];
            if (target->alias.n > 0 && (t->allowed ? outcome == SENDER_ALLOWED : !is_dropped(outcome)))
                target->alias = slice_str(r->address);
        }
    }
}

/* LMTP keeps a recipient without targets, because it gets a reply of its own. */
static void targets_filter(struct smtp *m, const struct sender_screening *s)
{
    struct smtp_transaction *t = &m->tx;
    struct foreign_recipient *old = arena_alloc(&t->arena, (t->foreign_n + 1) * sizeof *old);
    forwarders_set(t, s);
    for (size_t i = 0; i < t->foreign_n; i++)
        old[i] = t->foreign[i];
    t->recipient_n = t->account_n = t->foreign_n = 0;
    t->named = NULL;
    for (size_t i = 0; i < s->recipient_n; i++) {
        struct smtp_recipient r = t->recipients[i];
        const struct screened_recipient *screened = &s->recipients[i];
        const size_t dropped = buf_len(&t->dropped);
        accounts_filter(t, &r, screened, s->retains);
        remote_filter(t, &r, screened, old);
        if (r.n == 0 && !r.foreign) {
            r.refusal = smtp_screen_refusal_text(screened->outcomes[0]);
            drop_trace(m, r.address, screened->note);
        }
        if (r.refusal && m->kind == SMTP_LMTP) /* it is not accepted for them */
            buf_truncate(&t->dropped, dropped);
        if (!r.refusal || m->kind == SMTP_LMTP)
            t->recipients[t->recipient_n++] = r;
    }
    if (t->allowed)
        qsort(t->allowed, t->allowed_n, sizeof *t->allowed, order_u64);
}

static void outcomes_apply(struct smtp *m, const struct sender_screening *s)
{
    struct smtp_transaction *t = &m->tx;
    size_t count[SENDER_RESTRICTED + 1] = {0};
    for (size_t i = 0; i < s->recipient_n; i++)
        for (size_t k = 0; k < s->recipients[i].account_n + s->recipients[i].remote_n; k++)
            count[s->recipients[i].outcomes[k]]++;
    bool drops = count[SENDER_BLOCKED] + count[SENDER_RESTRICTED] > 0;
    if (drops && count[SENDER_NEUTRAL] + count[SENDER_ALLOWED] == 0) {
        t->refusal = smtp_screen_refusal_text(count[SENDER_BLOCKED] ? SENDER_BLOCKED : SENDER_RESTRICTED);
        return;
    }
    const enum check_verdict verdict = m->check.verdict;
    if (m->passage.checked && count[SENDER_ALLOWED] > 0 && verdict_relax(&m->check, count[SENDER_NEUTRAL] == 0))
        t->allowed = arena_alloc(&t->arena, count[SENDER_ALLOWED] * sizeof *t->allowed);
    t->trusted = s->sender.forged && m->check.verdict < verdict;
    if (t->allowed)
        junk_quarantine(t, s);
    if ((drops || t->allowed) && (!m->passage.checked || m->check.verdict < CHECK_DEFER))
        targets_filter(m, s);
}

bool smtp_screen_is_junk(const struct smtp *m, uint64_t account)
{
    return m->tx.allowed && !bsearch(&account, m->tx.allowed, m->tx.allowed_n, sizeof account, order_u64);
}

bool smtp_screen_marks_apply(struct smtp *m)
{
    const struct slice marked = buf_slice(&m->tx.marked);
    bool has_junk = false;
    for (size_t at = 0; at < marked.n; at += sizeof(struct marked_account)) {
        struct marked_account a;
        memcpy(&a, marked.p + at, sizeof a);
        const uint64_t *target = bsearch(&a.account, m->targets, m->target_n, sizeof a.account, order_u64);
        if (!target) /* a block entry has removed it */
            continue;
        m->envelope.targets[target - m->targets].impostor = a.mark;
        m->envelope.targets[target - m->targets].junk |= a.mark.is_junk;
        has_junk |= a.mark.is_junk;
    }
    return has_junk;
}

/* ---- asking the backend ---- */

static void screen_end(struct smtp *m, const struct sender_screening *s, int status)
{
    if (status == 0) {
        outcomes_apply(m, s);
        notes_add(m, s);
    }
    smtp_screened(m, status);
}

static bool screen_work(void *arg)
{
    struct screen *s = arg;
    return s->backend->delivery->screen(s->backend, &s->screening);
}

static void screen_done(struct backend_op *op)
{
    struct smtp *m = op->owner;
    const struct screen *s = (struct screen *)(void *)op;
    if (m->session.closed) {
        buf_close(&m->check.results);
        buf_close(&m->check.changed);
    }
    if (!session_op_end(&m->session))
        return;
    screen_end(m, &s->screening, op->status ? op->status : s->screening.status);
    m->session.host->wake(m->session.host);
}

static void recipient_prepare(struct smtp_transaction *t, const struct smtp_recipient *r, struct screened_recipient *s)
{
    struct slice *remote = arena_alloc(&t->arena, (r->foreign_all_n + 1) * sizeof *remote);
    for (size_t i = 0; i < r->foreign_all_n; i++)
        remote[i] = t->foreign[r->foreign_all[i]].address;
    *s = (struct screened_recipient){.address = r->address,
                                     .list = r->list,
                                     .accounts = r->n ? t->accounts + r->first : NULL,
                                     .account_n = r->n,
                                     .remote = remote,
                                     .remote_n = r->foreign_all_n,
                                     .outcomes = arena_alloc(&t->arena, r->n + r->foreign_all_n + 1)};
    memset(s->outcomes, 0, r->n + r->foreign_all_n + 1);
}

static void link_sender_set(struct smtp *m, struct sender_identity *sender)
{
    const struct smtp_origin *o = &m->tx.params.origin;
    const struct slice author = slice_str(sender->author_n == 1 ? sender->authors[0] : "");
    sender->envelope_authenticated = smtp_link_vouches(m);
    if (sender->envelope_authenticated)
        smtp_forwards_allow_bounce(&m->tx);
    sender->author_logged_in = o->kind == SMTP_ORIGIN_USER && o->verdict.result == VERDICT_LOCAL && author.n > 0;
    sender->author_authenticated =
        sender->author_logged_in ||
        (o->kind == SMTP_ORIGIN_OTHER && author.n > 0 &&
         (o->verdict.result == VERDICT_PASS || verdict_is_signer(&o->verdict, domain_part(author))));
}

static struct screen *screen_new(struct smtp *m)
{
    struct smtp_transaction *t = &m->tx;
    struct screen *s = arena_alloc(&t->arena, sizeof *s);
    bool checked = m->passage.checked && !smtp_submits(m);
    *s = (struct screen){.compute = {.op = {.done = screen_done, .owner = m}, .work = screen_work, .arg = s},
                         .backend = m->session.backend,
                         .screening = {.sender = t->identity, .recipient_n = t->recipient_n, .marked = &t->marked}};
    struct sender_identity *sender = &s->screening.sender;
    sender->unverified = false;
    sender->verdict = smtp_sender_verdict(m).result;
    sender->envelope_authenticated = checked && m->check.sender_authenticated;
    sender->author_authenticated = checked && m->check.author_authenticated && sender->author_n == 1;
    sender->forged = checked && m->check.forged;
    if (smtp_link_is_queue(m))
        link_sender_set(m, sender);
    sender->objected = checked && m->check.verdict_if_allowed != CHECK_TAKE;
    s->screening.recipients = arena_alloc(&t->arena, t->recipient_n * sizeof *s->screening.recipients);
    for (size_t i = 0; i < t->recipient_n; i++)
        recipient_prepare(t, &t->recipients[i], &s->screening.recipients[i]);
    return s;
}

void smtp_screen(struct smtp *m)
{
    size_t targets = m->tx.account_n;
    bool has_list = false;
    for (size_t i = 0; i < m->tx.recipient_n; i++) {
        targets += m->tx.recipients[i].foreign_all_n;
        has_list = has_list || m->tx.recipients[i].list;
    }
    if (!m->session.backend->delivery->screen || (smtp_submits(m) && !has_list && m->tx.account_n == 0)) {
        smtp_screened(m, 0);
        return;
    }
    struct screen *s = screen_new(m);
    if (!has_list && targets <= LOOP_TARGETS_MAX && m->tx.identity.impostor_fields.n <= LOOP_FIELDS_MAX &&
        !screen_work(s)) {
        screen_end(m, &s->screening, s->screening.status);
        return;
    }
    if (m->mode != SMTP_MODE_WAIT)
        smtp_mode_set(m, SMTP_MODE_WAIT);
    session_op_begin(&m->session, &s->compute.op);
    m->session.backend->mailbox->compute(m->session.backend, &s->compute);
}
