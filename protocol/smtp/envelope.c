/* MAIL and RCPT: who sends, who receives (RFC 5321 4.1.1.2, 4.1.1.3). */
#include "protocol/smtp/internal.h"

#include "base/log.h"
#include "base/probe_account.h"
#include "base/split.h"
#include "base/unzeroed.h"
#include "protocol/mime/idn.h"
#include "protocol/smtp/link.h"
#include "protocol/smtp/old_server.h"
#include "protocol/smtp/path_repair.h"
#include "protocol/smtp/recipient.h"

#include <stdio.h>

/* Skips "FROM:" or "TO:", with blanks around the colon. 0 or ERR_INVALID. */
static int keyword_take(struct slice *arg, const char *keyword)
{
    size_t colon = slice_find(*arg, ':');

    if (colon == arg->n || !slice_ieq(slice_trim(slice_first(*arg, colon)), slice_str(keyword)))
        return ERR_INVALID;
    *arg = slice_trim(slice_from(*arg, colon + 1));
    return 0;
}

static bool size_taken(struct smtp *m, uint64_t size)
{
    size_t said = buf_len(&m->session.out);

    if (size <= m->limits->message_max)
        return true;
    smtp_reply(m, 552, "5.3.4", "Message size exceeds the limit of %zu bytes", m->limits->message_max);
    smtp_refusal_tell(m, said, NULL, 0);
    return false;
}

bool smtp_admitted(struct smtp *m, uint64_t size, const struct slice *recipients, size_t n)
{
    size_t said = buf_len(&m->session.out);
    int rv = m->session.backend->ops->admit(m->session.backend, &m->session.client, size);

    if (rv == ERR_NOSPACE)
        smtp_reply(m, 452, "4.3.1", "Insufficient system storage, try again later");
    else if (rv != 0)
        smtp_reply(m, 451, "4.3.2", "Server busy, try again later");
    if (rv != 0)
        smtp_refusal_tell(m, said, recipients, n);
    return rv == 0;
}

static bool message_admitted(struct smtp *m)
{
    size_t said = buf_len(&m->session.out);

    if (smtp_traffic(m, TRAFFIC_MESSAGE))
        return true;
    smtp_reply(m, 450, "4.7.1", SMTP_LIMITED);
    smtp_refusal_tell(m, said, NULL, 0);
    return false;
}

/* The domain of an address that has none. A user means their own domain. Any other sender is on the client's host, not
 * on ours. Any other recipient could be in each of our domains, so it gets none. */
static struct slice default_domain(const struct smtp *m, enum smtp_path_kind kind)
{
    if (m->authenticated) {
        struct slice user = slice_str(m->session.user);
        return slice_from(user, slice_find(user, '@') + 1);
    }
    if (kind == SMTP_PATH_FORWARD)
        return slice_make(NULL, 0);
    return smtp_domain_valid(slice_str(m->helo)) ? slice_str(m->helo) : SLICE_LITERAL("unknown.invalid");
}

static bool path_take(struct smtp *m, struct slice *arg, enum smtp_path_kind kind, struct smtp_path *path)
{
    size_t used = 0;
    enum smtp_path_status status = smtp_path_repair(*arg, kind, default_domain(m, kind), path, &used);
    const char *enhanced = kind == SMTP_PATH_RETURN ? "5.1.7" : "5.1.3";

    if (status == SMTP_PATH_TOO_LONG)
        smtp_reply(m, 501, enhanced, "Address too long");
    else if (status == SMTP_PATH_NO_DOMAIN)
        smtp_reply(m, 501, enhanced, "Address needs a domain");
    else if (status != SMTP_PATH_OK)
        smtp_reply(m, 501, enhanced, "Malformed address");
    *arg = slice_from(*arg, used);
    return status == SMTP_PATH_OK;
}

void smtp_transaction_open(struct smtp *m)
{
    struct smtp_transaction *t = &m->tx;

    t->open = true;
    snprintf(t->id, sizeof(t->id), "%s.%llx", m->session.peer.id, (unsigned long long)++m->transactions);
}

static void mail_accept(struct smtp *m)
{
    smtp_transaction_open(m);
    smtp_reply(m, 250, "2.1.0", "Ok");
}

static void sender_rechecked(struct backend_op *op)
{
    struct smtp *m = op->owner;
    size_t said = buf_len(&m->session.out);

    if (!session_op_end(&m->session))
        return;
    if (smtp_may_send(m) && smtp_sender_allowed(m, slice_str(m->tx.sender))) {
        mail_accept(m);
    } else {
        if (op->status != 0)
            smtp_reply(m, 451, "4.3.0", "<%s>: Temporary lookup failure, try again later", m->tx.sender);
        else if (!smtp_may_send(m))
            smtp_reply(m, 550, "5.7.1", SMTP_STOPPED);
        else if (smtp_sender_suspended(m, slice_str(m->tx.sender)))
            smtp_reply(m, 550, "5.7.1", "<%s>: " SMTP_DOMAIN_SUSPENDED, m->tx.sender);
        else if (smtp_is_relayed(m))
            smtp_reply(m, 553, "5.7.1", "<%s>: Sender address rejected: " SMTP_RELAY_SENDER_DENIED, m->tx.sender);
        else
            smtp_reply(m, 553, "5.7.1", "<%s>: Sender address rejected: not owned by user %s", m->tx.sender,
                       m->session.user);
        smtp_refusal_tell(m, said, NULL, 0);
        smtp_transaction_reset(m);
    }
    smtp_resume(m);
    m->session.host->wake(m->session.host);
}

/* The SMTP port has no login, so the built-in probe has a secret sender. From then on, the session can send only to the probe. */
static void probe_recognize(struct smtp *m, struct slice sender)
{
    struct backend *b = m->session.backend;
    struct slice domain = slice_from(SLICE_LITERAL(PROBE_ADDRESS), strcspn(PROBE_ADDRESS, "@"));

    if (m->kind == SMTP_RELAY && !m->link.cluster && slice_eq(slice_from(sender, slice_find(sender, '@')), domain) &&
        !slice_eq(sender, SLICE_LITERAL(PROBE_ADDRESS)) && b->delivery->sender_owned &&
        b->delivery->sender_owned(b, PROBE_ACCOUNT, sender))
        m->session.client.account = PROBE_ACCOUNT;
}

/* The transaction as MAIL wants it, not open yet. Replies and returns false when it may not be. */
static bool mail_take(struct smtp *m, struct slice arg)
{
    struct smtp_path path;

    if (!path_take(m, &arg, SMTP_PATH_RETURN, &path) || !smtp_mail_params_take(m, arg))
        return false;
    m->tx.params.utf8 |= idn_needs_utf8(slice_make(path.address, path.n)); /* such an address implies SMTPUTF8 */
    m->tx.sender = arena_str(&m->tx.arena, slice_make(path.address, path.n));
    probe_recognize(m, slice_str(m->tx.sender));
    return true;
}

static bool mail_permitted(struct smtp *m)
{
    if (m->session.client.account != PROBE_ACCOUNT && !smtp_relay_begin(m))
        return false;
    if (!smtp_submits(m)) /* as with NOTIFY */
        m->tx.params.ret_full = m->tx.params.ret_headers = false;
    return size_taken(m, m->tx.params.size) && message_admitted(m);
}

void smtp_mail_decide(struct smtp *m)
{
    if (!mail_permitted(m))
        smtp_transaction_reset(m);
    else if (smtp_may_send(m) && smtp_sender_allowed(m, slice_str(m->tx.sender)))
        mail_accept(m);
    else /* this node may be a moment behind, as with recipients */
        smtp_sync(m, sender_rechecked);
}

void smtp_mail_run(struct smtp *m, struct slice arg)
{
    if (m->tx.open)
        smtp_reply(m, 503, "5.5.1", "Nested MAIL command, send RSET first");
    else if (keyword_take(&arg, "FROM") != 0)
        smtp_reply(m, 501, "5.5.4", "Syntax: MAIL FROM:<address>");
    else if (!mail_take(m, arg))
        smtp_transaction_reset(m);
    else if (!smtp_proxy_mail(m))
        smtp_mail_decide(m);
}

/* ---- recipients ---- */

/* One address twice is one recipient: the first one's parameters hold. Returns its index. */
static uint16_t foreign_add(struct smtp_transaction *t, struct slice address, struct slice orcpt, uint32_t notify)
{
    for (size_t i = 0; i < t->foreign_n; i++)
        if (smtp_address_same(t->foreign[i].address, address))
            return (uint16_t)i;
    ARRAY_GROW(t->foreign, t->foreign_n, t->foreign_cap, 8);
    t->foreign[t->foreign_n++] =
        (struct foreign_recipient){.address = arena_copy(&t->arena, address), .orcpt = orcpt, .notify = notify};
    return (uint16_t)(t->foreign_n - 1);
}

static void accounts_add(struct smtp_transaction *t, const uint64_t *accounts, size_t n)
{
    if (t->account_n + n > t->account_cap) {
        t->account_cap = t->account_cap * 2 + n + 8;
        t->accounts = mem_realloc(t->accounts, t->account_cap * sizeof(*t->accounts));
    }
    if (n > 0)
        memcpy(t->accounts + t->account_n, accounts, n * sizeof(*t->accounts));
    t->account_n += n;
}

struct smtp_recipient *smtp_recipient_append(struct smtp_transaction *t, struct slice address)
{
    ARRAY_GROW(t->recipients, t->recipient_n, t->recipient_cap, 8);
    t->recipients[t->recipient_n] = (struct smtp_recipient){.address = arena_str(&t->arena, address)};
    return &t->recipients[t->recipient_n++];
}

static void recipient_add(struct smtp_transaction *t, const struct candidate *c, const struct recipient *r)
{
    struct slice address = slice_make(c->path.address, c->path.n), rest = slice_make(r->foreign, r->foreign_bytes);
    struct smtp_recipient *added = smtp_recipient_append(t, address);
    struct slice orcpt = arena_copy(&t->arena, slice_make(c->params.orcpt, c->params.orcpt_n));
    *added = (struct smtp_recipient){.address = added->address,
                                     .first = t->account_n,
                                     .n = r->n,
                                     .foreign = r->kind == RECIPIENT_FOREIGN || r->foreign_n > 0,
                                     .is_alias = r->n > 0 && r->is_alias,
                                     .remote = r->kind == RECIPIENT_FOREIGN,
                                     .at_old_server = c->at_old_server,
                                     .notify = c->params.notify,
                                     .orcpt = orcpt};
    added->list = r->list[0] ? arena_str(&t->arena, slice_str(r->list)) : NULL;
    added->foreign_all = arena_alloc(&t->arena, (r->foreign_n + 1) * sizeof(*added->foreign_all));
    size_t foreign_first = t->foreign_n;
    accounts_add(t, r->accounts, r->n);
    t->journaled = t->journaled || r->journaled;
    t->params.utf8 |= idn_needs_utf8(slice_make(c->path.address, c->path.n));
    if (r->kind == RECIPIENT_FOREIGN)
        added->foreign_all[added->foreign_all_n++] = foreign_add(t, address, orcpt, c->params.notify);
    for (unsigned i = 0; i < r->foreign_n && rest.n > 0; i++) {
        struct slice target = split_next(&rest, 0);
        added->foreign_all[added->foreign_all_n++] = foreign_add(t, target, orcpt, c->params.notify);
    }
    for (size_t i = foreign_first; r->kind != RECIPIENT_FOREIGN && i < t->foreign_n; i++) {
        t->foreign[i].via = slice_str(added->address);
        t->foreign[i].crossed = r->crossed;
    }
    t->recipients[t->recipient_n - 1].foreign_first = foreign_first;
    t->recipients[t->recipient_n - 1].foreign_n = t->foreign_n - foreign_first;
}

/* Few recipients, but of aliases with many targets, may still be more than one write takes. */
static bool recipient_fits(const struct smtp_transaction *t, const struct recipient *r)
{
    size_t foreign = r->foreign_n + (r->kind == RECIPIENT_FOREIGN);

    return t->account_n + r->n <= MESSAGE_ACCOUNTS_MAX && t->foreign_n + foreign <= RECIPIENTS_MAX;
}

/* The envelope sender of forwarded mail may be forged, so it gets no bounce unless the checks authenticate it
 * (smtp_forwards_allow_bounce). The postmaster of the alias's domain is told instead. */
static void forwards_mark(struct smtp_transaction *t, const struct smtp_recipient *r)
{
    for (size_t i = r->foreign_first; i < r->foreign_first + r->foreign_n; i++) {
        t->foreign[i].notify = SMTP_NOTIFY_NEVER;
        t->foreign[i].alias = slice_str(r->address);
    }
}

void smtp_forwards_allow_bounce(struct smtp_transaction *t)
{
    for (size_t n = 0; n < t->recipient_n; n++) {
        const struct smtp_recipient *r = &t->recipients[n];
        bool wanted = r->notify == 0 || (r->notify & SMTP_NOTIFY_FAILURE);
        for (size_t i = 0; wanted && i < r->foreign_n; i++)
            t->foreign[r->foreign_first + i].notify = SMTP_NOTIFY_FAILURE;
    }
}

void smtp_forwards_quarantine_all(struct smtp_transaction *t, bool submitted)
{
    bool *spared = smtp_forwards_spared_new(t);

    for (size_t i = 0; i < t->recipient_n; i++) {
        const struct smtp_recipient *r = &t->recipients[i];
        const char *named = r->remote ? r->address : r->at_old_server;
        for (size_t k = 0; named && k < t->foreign_n; k++)
            spared[k] |= smtp_address_same(t->foreign[k].address, slice_str(named));
        if (r->at_old_server && !submitted)
            forwards_mark(t, r);
    }
    smtp_forwards_quarantine(t, spared);
}

static const char too_many[] = "Too many recipients, send the rest separately";

void smtp_recipient_defer(struct smtp *m, struct slice address, const char *text)
{
    size_t said = buf_len(&m->session.out);

    smtp_reply(m, 452, "4.5.3", "%s", text);
    smtp_refusal_tell(m, said, &address, 1);
}

static void recipient_accept(struct smtp *m, const struct candidate *c, const struct recipient *r)
{
    if (m->tx.is_proxied) {
        smtp_recipient_defer(m, slice_str(c->path.address), SMTP_OTHER_CLUSTER);
    } else if (smtp_link_refuses_outdated(m, slice_str(c->path.address))) {
        return;
    } else if (!smtp_traffic(m, TRAFFIC_RECIPIENT)) {
        const struct slice refused = slice_str(c->path.address);
        size_t said = buf_len(&m->session.out);
        smtp_reply(m, 450, "4.7.1", "%s",
                   smtp_is_relayed(m) ? "Hourly relay limit exceeded (relay.rate), try again later" : SMTP_LIMITED);
        smtp_refusal_tell(m, said, &refused, 1);
    } else if (recipient_fits(&m->tx, r)) {
        recipient_add(&m->tx, c, r);
        if (!smtp_submits(m))
            forwards_mark(&m->tx, &m->tx.recipients[m->tx.recipient_n - 1]);
        smtp_reply(m, 250, "2.1.5", "Ok");
    } else if (m->tx.recipient_n == 0) { /* nor does it fit alone */
        smtp_recipient_refuse(m, c->path.address, RECIPIENT_MANY);
    } else {
        smtp_recipient_defer(m, slice_str(c->path.address), too_many);
    }
}

/* Who tries many names is looking for the ones that exist. LMTP's clients are our own, and only pass on. */
static void count_refused(struct smtp *m)
{
    if (m->kind == SMTP_LMTP || m->link.cluster || ++m->refused <= SMTP_REFUSED_MAX)
        return;
    log_event(LOG_INFO, "too many refused recipients", LOG_S("session", m->session.peer.id),
              LOG_S("client", m->session.peer.address));
    smtp_close_with(m, "4.7.0", "Too many rejected recipients, closing connection");
}

void smtp_count_unknown(struct smtp *m)
{
    m->session.probes += m->kind == SMTP_RELAY && !m->link.cluster;
    count_refused(m);
}

static bool recipient_acceptable(const struct smtp *m, const struct candidate *c, const struct recipient *r)
{
    if (r->kind != RECIPIENT_FOREIGN)
        return r->kind == RECIPIENT_LOCAL;
    return smtp_is_relayed(m) ? !smtp_address_routes(slice_str(c->path.address)) : smtp_submits(m);
}

static const char *relay_denial(const struct smtp *m)
{
    if (smtp_is_relayed(m))
        return "routing in the local part is not allowed";
    return m->tx.relay == RELAY_SENDER_DENIED ? "MAIL FROM is " SMTP_RELAY_SENDER_DENIED : "domain is not hosted here";
}

void smtp_recipient_refuse(struct smtp *m, const char *address, enum recipient_kind kind)
{
    const struct slice refused = slice_str(address);
    size_t said = buf_len(&m->session.out);

    switch (kind) {
    case RECIPIENT_UNKNOWN:
        smtp_reply(m, 550, "5.1.1", "<%s>: Recipient address rejected: User unknown", address);
        smtp_count_unknown(m);
        break;
    case RECIPIENT_FOREIGN:
        if (smtp_is_misrouted(m, refused)) {
            smtp_reply(m, 451, SMTP_LINK_MISROUTED, "<%s>: The recipient's domain is moving, try again later", address);
            break;
        }
        smtp_reply(m, 550, "5.7.1", "<%s>: Relay access denied: %s", address, relay_denial(m));
        count_refused(m);
        break;
    case RECIPIENT_LOCKED:
        smtp_reply(m, 550, "5.2.1", "<%s>: Recipient address rejected: Mailbox is locked", address);
        smtp_count_unknown(m);
        break;
    case RECIPIENT_MANY:
        smtp_reply(m, 451, "4.2.4",
                   "<%s>: List expands to more than %d local or %d remote recipients, its owner must split it", address,
                   MESSAGE_ACCOUNTS_MAX, RECIPIENTS_MAX);
        break;
    case RECIPIENT_OVERQUOTA:
        smtp_reply(m, 452, "4.2.2", "<%s>: Recipient address rejected: Mailbox is full", address);
        break;
    case RECIPIENT_SUSPENDED:
        smtp_reply(m, 451, "4.3.0", "<%s>: The recipient's domain is suspended, try again later", address);
        break;
    case RECIPIENT_UNASSIGNED:
        smtp_reply(m, 451, "4.3.5", "<%s>: No postmaster has been named yet, try again later", address);
        break;
    case RECIPIENT_LOCAL:
    case RECIPIENT_BLOCKED: /* sender_refuse */
    case RECIPIENT_RESTRICTED:
    case RECIPIENT_UNSURE:
        smtp_reply(m, 451, "4.3.0", "<%s>: Temporary lookup failure, try again later", address);
        break;
    }
    smtp_refusal_tell(m, said, &refused, 1);
}

static void sender_refuse(struct smtp *m, const char *address, const struct recipient *r)
{
    size_t said = buf_len(&m->session.out);

    smtp_reply(m, 550, "5.7.1", "<%s>: %s", address,
               smtp_screen_refusal_text(r->kind == RECIPIENT_BLOCKED ? SENDER_BLOCKED : SENDER_RESTRICTED));
    smtp_screen_trace(m, said, address, r->note);
}

static void recipient_answer(struct smtp *m, const struct candidate *c, struct recipient *r)
{
    if (recipient_acceptable(m, c, r))
        recipient_accept(m, c, r);
    else if (r->kind == RECIPIENT_BLOCKED || r->kind == RECIPIENT_RESTRICTED)
        sender_refuse(m, c->path.address, r);
    else
        smtp_recipient_refuse(m, c->path.address, r->kind);
    mem_free(PTR_TAKE(r->accounts));
}

void smtp_recipient_resolve(struct smtp *m, struct slice address, struct recipient *r)
{
    r->kind = RECIPIENT_UNSURE;
    r->sender = smtp_sender_identity(m);
    r->list[0] = r->note[0] = '\0';
    r->journaled = r->is_alias = false;
    r->accounts = NULL;
    r->n = r->foreign_n = 0;
    r->foreign_bytes = 0;
    m->session.backend->delivery->recipient(m->session.backend, address, r);
    ENSURE(r->n <= RECIPIENT_ACCOUNTS_MAX && r->foreign_bytes <= sizeof(r->foreign));
}

void smtp_recheck_answer(struct recheck *c, struct recipient *r, int status)
{
    struct smtp *m = c->session;

    if (status != 0)
        r->kind = RECIPIENT_UNSURE;
    recipient_answer(m, &c->candidate, r);
    smtp_resume(m);
    m->session.host->wake(m->session.host);
}

static void list_done(struct backend_op *op)
{
    struct recheck *c = op->owner;

    if (session_op_end(&c->session->session))
        smtp_recheck_answer(c, &c->list.found, op->status);
    mem_free(c->list.found.accounts);
    mem_free(c);
}

void smtp_list_begin(struct recheck *c, struct slice address)
{
    struct smtp *m = c->session;

    c->list.op = (struct backend_op){.done = list_done, .owner = c};
    c->list.address = address;
    c->list.found.sender = smtp_sender_identity(m);
    session_op_begin(&m->session, &c->list.op);
    m->session.backend->delivery->list(m->session.backend, &c->list);
}

static void recheck_done(struct backend_op *op)
{
    struct recheck *c = op->owner;
    struct recipient r UNZEROED;

    if (!session_op_end(&c->session->session)) {
        mem_free(c);
        return;
    }
    smtp_recipient_resolve(c->session, slice_str(c->candidate.path.address), &r);
    if (r.kind == RECIPIENT_MANY && op->status == 0) {
        smtp_list_begin(c, slice_str(c->candidate.path.address));
        return;
    }
    if (op->status == 0 && smtp_needs_verification(c->session, &r)) {
        smtp_verify_begin(c, &r);
        return;
    }
    smtp_recheck_answer(c, &r, op->status);
    mem_free(c);
}

/* RFC 5321 4.5.1. False, and no change: the path is not the postmaster of this node's host name. */
static bool host_postmaster_shorten(const struct smtp *m, struct smtp_path *path)
{
    struct slice address = slice_make(path->address, path->n), local = SLICE_LITERAL("postmaster@");
    struct backend *b = m->session.backend;
    struct slice host = slice_from(address, slice_istarts(address, local) ? local.n : address.n);

    if (slice_istarts(address, SLICE_LITERAL("postmaster+"))) /* an old server may verify the sender of our probes */
        host = smtp_probe_sender_host(b->delivery->cluster(b), address);
    if (host.n == 0 || !slice_ieq(host, slice_str(m->session.peer.local_name)))
        return false;
    path->n = local.n - 1;
    path->address[path->n] = '\0';
    return true;
}

/* This node may be a moment behind, and a refusal sends mail back for good: it is given by the cluster's latest state, so
 * that a user made through another node has mail at once. Only refusals and mail for an old server pay for the read barrier. */
static void recipient_decide(struct smtp *m, struct candidate *candidate)
{
    struct recipient r UNZEROED;

    smtp_recipient_resolve(m, slice_str(candidate->path.address), &r);
    if (r.kind == RECIPIENT_FOREIGN && host_postmaster_shorten(m, &candidate->path)) {
        mem_free(r.accounts);
        smtp_recipient_resolve(m, slice_str(candidate->path.address), &r);
    }
    if (recipient_acceptable(m, candidate, &r) && !smtp_needs_verification(m, &r)) {
        recipient_answer(m, candidate, &r);
        return;
    }
    smtp_mode_set(m, SMTP_MODE_WAIT);
    if (!smtp_proxy_rcpt(m, candidate, r.kind))
        smtp_recheck_begin(m, candidate);
}

void smtp_recheck_begin(struct smtp *m, const struct candidate *candidate)
{
    struct recheck *c = mem_zalloc(sizeof *c);
    *c = (struct recheck){.sync.op = {.done = recheck_done, .owner = c}, .session = m, .candidate = *candidate};
    session_op_begin(&m->session, &c->sync.op);
    m->session.backend->ops->sync(m->session.backend, &c->sync);
}

void smtp_rcpt_run(struct smtp *m, struct slice arg)
{
    struct candidate c = {0};
    size_t said = buf_len(&m->session.out);

    if (!m->tx.open || m->tx.chunked) {
        smtp_reply(m, 503, "5.5.1", m->tx.open ? "RCPT is not allowed after BDAT" : "Need MAIL command first");
        return;
    }
    if (keyword_take(&arg, "TO") != 0) {
        smtp_reply(m, 501, "5.5.4", "Syntax: RCPT TO:<address>");
        return;
    }
    struct slice named = slice_first(arg, SMTP_ADDRESS_MAX); /* as sent, if it cannot be parsed */
    if (!path_take(m, &arg, SMTP_PATH_FORWARD, &c.path) || !smtp_rcpt_params_take(m, arg, &c.params)) {
        smtp_refusal_tell(m, said, &named, 1);
        return;
    }
    named = slice_make(c.path.address, c.path.n);
    if (m->tx.recipient_n >= m->limits->recipients_max)
        smtp_recipient_defer(m, named, too_many);
    else if (m->tx.is_proxied && smtp_is_relayed(m))
        smtp_proxy_relay_rcpt(m, &c);
    else if (smtp_has_other_owner(m, named) || smtp_admitted(m, m->tx.params.size, &named, 1))
        recipient_decide(m, &c);
}
