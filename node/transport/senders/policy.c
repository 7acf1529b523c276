#include "node/transport/senders/policy.h"

#include "base/auto.h"
#include "base/domain_part.h"
#include "base/order.h"
#include "node/identity/directory/directory.h"
#include "node/transport/senders/impostor.h"
#include "node/transport/senders/match.h"
#include "store/domain_place.h"
#include "store/safe_defaults.h"

#include <stdio.h>
#include <stdlib.h>

enum { RCPT_ACCOUNTS_MAX = 100 /* a longer list is screened after DATA */, STEP_ACCOUNTS = 500 };

/* Entries apply to mail from other servers only. */
static bool is_inbound(const struct sender_identity *sender)
{
    return sender->account == 0 && !sender->relayed && !sender->submitter;
}

void sender_gate_init(struct list_gate *gate, struct store_view *v, struct arena *a,
                      const struct sender_identity *sender, unsigned lookups)
{
    *gate = (struct list_gate){.account = sender->account, .lookups = lookups};
    if (sender->account != 0) {
        gate->sender = LIST_SENDER_USER;
    } else if (sender->relayed) {
        gate->sender = LIST_SENDER_RELAYED;
        gate->address =
            sender_address_normalize(a, slice_str(sender->submitter ? sender->submitter : sender->envelope));
    } else if (sender->unverified) {
        gate->sender = LIST_SENDER_PENDING;
    } else if (sender->submitter || sender->author_logged_in) {
        gate->sender = LIST_SENDER_REMOTE;
        gate->address = slice_str(sender->submitter);
        gate->author = sender_address_normalize(a, slice_str(sender->author_logged_in ? sender->authors[0] : ""));
    } else if (sender->author_authenticated) {
        /* Local and paired addresses need a login: a signature can be replayed, and SPF may list shared servers. */
        gate->address = sender_address_normalize(a, slice_str(sender->authors[0]));
        if (store_domain_place(v, domain_part(gate->address)) == DOMAIN_OUTSIDE)
            gate->sender = LIST_SENDER_REMOTE;
    }
}

static void restriction_describe(const struct list_gate *gate, char note[SENDER_NOTE_MAX])
{
    snprintf(note, SENDER_NOTE_MAX, "not among the senders of list %.200s", gate->denied);
}

/* ---- RCPT ---- */

static void blocks_check(struct store_view *v, struct slice address, struct recipient *r)
{
    AUTO(sender_matcher) matcher = {.view = v, .sender = r->sender};
    struct sender_match match = {0};
    for (unsigned i = 0; i < r->n + (r->foreign_n > 0); i++) {
        match = sender_match_find(&matcher, address, i < r->n ? r->accounts[i] : 0);
        if (match.outcome != SENDER_BLOCKED)
            break;
    }
    if (match.outcome == SENDER_BLOCKED) {
        r->kind = RECIPIENT_BLOCKED;
        sender_match_describe(&matcher, match, r->note, sizeof r->note);
    }
}

void sender_recipient_check(struct store_view *v, const struct list_gate *gate, struct slice address,
                            struct recipient *r)
{
    if (gate->exhausted) {
        r->kind = RECIPIENT_MANY;
    } else if (gate->denied[0] && (r->kind == RECIPIENT_UNKNOWN || r->kind == RECIPIENT_LOCKED)) {
        r->kind = RECIPIENT_RESTRICTED;
        restriction_describe(gate, r->note);
    } else if (r->kind == RECIPIENT_LOCAL) {
        if (gate->pending || gate->denied[0])
            snprintf(r->list, sizeof r->list, "%.*s", (int)address.n, (const char *)address.p);
        if (is_inbound(r->sender) && r->n <= RCPT_ACCOUNTS_MAX)
            blocks_check(v, address, r);
    }
    if (r->kind != RECIPIENT_LOCAL) {
        mem_free(PTR_TAKE(r->accounts));
        r->n = 0;
    }
}

/* ---- the complete message ---- */

bool sender_is_allowed_by_any(struct store_view *v, const struct sender_identity *sender,
                              const struct slice *recipients, unsigned recipient_n)
{
    AUTO(sender_matcher) matcher = {.view = v, .sender = sender};
    struct resolve_foreign remote;
    uint64_t accounts[RCPT_ACCOUNTS_MAX];
    bool allowed = false;
    for (unsigned i = 0, work = 0; i < recipient_n && work < RCPT_ACCOUNTS_MAX && !allowed; i++) {
        unsigned n = 0;
        if (directory_resolve(v, recipients[i], accounts, RCPT_ACCOUNTS_MAX, &n, &remote) != RESOLVE_LOCAL)
            n = 0;
        for (unsigned k = 0; k <= n && !allowed; k++, work++)
            allowed = sender_match_find(&matcher, recipients[i], k < n ? accounts[k] : 0).outcome == SENDER_ALLOWED;
    }
    return allowed;
}

static bool remote_has(const struct resolve_foreign *remote, struct slice address)
{
    for (size_t at = 0; at < remote->n; at += strlen(remote->text + at) + 1)
        if (slice_ieq(slice_str(remote->text + at), address))
            return true;
    return false;
}

/* Expands the recipient again, now that the sender is known, and marks the targets that it no longer reaches. */
static int list_screen(struct store_view *v, const struct sender_identity *sender, struct screened_recipient *r)
{
    AUTO_ARENA arena = {};
    struct list_gate gate;
    struct resolve_foreign remote;
    uint64_t *accounts = NULL;
    unsigned n = 0;
    sender_gate_init(&gate, v, &arena, sender, GATE_LOOKUPS_POOL);
    struct store_list *list = directory_list_begin(v, slice_str(r->list), MESSAGE_ACCOUNTS_MAX, &remote);
    store_list_gate_set(list, &gate);
    while (store_list_go_on(list, v))
        ;
    enum resolve found = store_list_end(&list, &accounts, &n);
    if (gate.denied[0]) {
        restriction_describe(&gate, r->note);
        for (size_t i = 0; i < r->account_n; i++)
            if (n == 0 || !bsearch(&r->accounts[i], accounts, n, sizeof *accounts, order_u64))
                r->outcomes[i] = SENDER_RESTRICTED;
        for (size_t i = 0; i < r->remote_n; i++)
            if (!remote_has(&remote, r->remote[i]))
                r->outcomes[r->account_n + i] = SENDER_RESTRICTED;
    }
    mem_free(accounts);
    if (gate.exhausted || found == RESOLVE_MANY)
        return ERR_UNAVAILABLE;
    return gate.denied[0] && found == RESOLVE_OVERQUOTA ? ERR_QUOTA : 0;
}

/* The note names a block in preference to an allow entry, because it explains missing mail. */
static void target_screen(struct sender_matcher *matcher, struct screened_recipient *r, size_t i)
{
    if (r->outcomes[i] != SENDER_NEUTRAL)
        return;
    struct sender_match match =
        sender_match_find(matcher, slice_str(r->address), i < r->account_n ? r->accounts[i] : 0);
    if (i >= r->account_n && matcher->sender->forged && match.outcome == SENDER_ALLOWED &&
        sender_paired_domain(matcher->view, &matcher->arena, r->remote[i - r->account_n]).n > 0)
        match = sender_match_cluster(matcher);
    r->outcomes[i] = (uint8_t)match.outcome;
    if (match.outcome == SENDER_BLOCKED || (!r->note[0] && (match.outcome == SENDER_ALLOWED || match.why_ignored)))
        sender_match_describe(matcher, match, r->note, sizeof r->note);
}

/* An allow entry keeps mail out of Junk, but does not say who wrote it. ERR_BUSY: it must be repeated. */
static int impostor_screen(struct impostor_check *check, struct screened_recipient *r, size_t i, struct buf *marked)
{
    const struct impostor *found;
    struct marked_account a = {.account = r->accounts[i]};
    int rc = impostor_find(check, a.account, &found, &a.mark);
    a.mark.is_junk &= r->outcomes[i] != SENDER_ALLOWED;
    if (a.mark.edits_header)
        buf_append(marked, &a, sizeof a);
    return rc;
}

bool sender_screen_step(struct store_view *v, struct colleague_names *names, struct sender_screening *s)
{
    AUTO(sender_matcher) matcher = {.view = v, .sender = &s->sender};
    AUTO(impostor_check)
    impostors = {.names = names, .view = v, .header = s->sender.impostor_fields, .verdict = s->sender.verdict};
    s->retains = store_view_format(v) >= STORE_FORMAT_SAFE_DEFAULTS;
    for (unsigned work = 0; work < STEP_ACCOUNTS && s->status == 0 && s->recipient_at < s->recipient_n; work++) {
        struct screened_recipient *r = &s->recipients[s->recipient_at];
        const size_t n = r->account_n + (is_inbound(&s->sender) ? r->remote_n : 0);
        if (r->list) {
            s->status = list_screen(v, &s->sender, r);
            r->list = NULL;
            work = STEP_ACCOUNTS;
        }
        if (s->account_at < n && is_inbound(&s->sender))
            target_screen(&matcher, r, s->account_at);
        if (s->account_at < r->account_n && impostor_screen(&impostors, r, s->account_at, s->marked) != 0)
            break;
        s->account_at += s->account_at < n;
        if (s->account_at == n) {
            s->recipient_at++;
            s->account_at = 0;
        }
    }
    return s->status == 0 && s->recipient_at < s->recipient_n;
}
