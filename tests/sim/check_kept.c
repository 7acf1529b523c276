/* Deleted mail that can be had back: by the log what is there, and what may be gone. */
#include "tests/sim/check_model.h"

#include "base/err.h"
#include "store/safe_defaults.h"
#include "store/tables/env.h"

enum { FLAG_DELETED = 8 };

struct kept {
    uint64_t account, mailbox, modseq;
    char name[MODEL_MAILBOX_NAME_MAX];
    struct model_message msg; /* its uid is the one that it had */
    int64_t time_ms;
    enum kept_reason reason;
    uint64_t purge;
    bool left;   /* its mailbox was deleted: it is there when upkeep has been through */
    bool may_go; /* its account has a quota, or space was short */
    bool held;   /* deleted under legal hold: it never goes */
    bool there;  /* the store had it at the last look */
    bool gone;
};
static struct kept *all; /* ascending by MODSEQ and UID */
static size_t n, cap;

static int order(const struct kept *k, uint64_t modseq, uint32_t uid)
{
    if (k->modseq != modseq)
        return k->modseq < modseq ? -1 : 1;
    return k->msg.uid < uid ? -1 : k->msg.uid > uid;
}

static struct kept *find(uint64_t account, uint64_t modseq, uint32_t uid)
{
    size_t low = 0, high = n;
    while (low < high) {
        size_t mid = (low + high) / 2;
        if (order(&all[mid], modseq, uid) < 0)
            low = mid + 1;
        else
            high = mid;
    }
    for (; low < n && order(&all[low], modseq, uid) == 0; low++) /* an Upkeep may expunge in several accounts */
        if (all[low].account == account && !all[low].gone)
            return &all[low];
    return NULL;
}

static bool is_expired(const struct kept *k)
{
    return model.time_ms - k->time_ms >= days_ms(KEEP_DAYS);
}

static bool may_lack(const struct kept *k)
{
    return !k->held && (k->may_go || is_expired(k));
}

static bool has_reasons(void)
{
    return check_format() >= STORE_FORMAT_SAFE_DEFAULTS;
}

/* ---- commands ---- */

static struct kept *insert(uint64_t account, uint64_t modseq, const struct model_message *msg, const char *mailbox)
{
    if (n == cap) {
        cap = cap ? 2 * cap : 256;
        all = mem_realloc(all, cap * sizeof *all);
    }
    struct kept *k = &all[n++];
    for (; k > all && order(k - 1, modseq, msg->uid) > 0; k--)
        *k = k[-1];
    *k = (struct kept){.account = account,
                       .modseq = modseq,
                       .msg = *msg,
                       .time_ms = model.time_ms,
                       .held = model_account(account)->held,
                       .may_go = model_account(account)->quota != 0};
    snprintf(k->name, sizeof k->name, "%s", mailbox);
    return k;
}

void model_kept_discard(const struct run *run, uint64_t account, struct model_message msg, enum kept_reason reason)
{
    const struct model_account *a = model_account(account);
    if (!a || !has_reasons() || (!a->held && (!plan.keep || reason >= KEPT_FORWARDED)))
        return;
    for (msg.uid = UINT32_MAX - 1; find(account, run->modseq, msg.uid);)
        msg.uid--;
    insert(account, run->modseq, &msg, "INBOX")->reason = reason;
}

void model_kept_add(const struct run *run, const struct model_mailbox *m, const struct model_message *msg, bool left)
{
    if (!plan.keep && !model_account(m->account)->held)
        return;
    uint64_t modseq = run->modseq; /* an EmailSet may expunge the same UID in two mailboxes */
    for (uint64_t spare = modseq | (ENTRY_COMMANDS_MAX - 1); find(m->account, modseq, msg->uid); spare--)
        modseq = spare;
    struct kept *k = insert(m->account, modseq, msg, m->name);
    k->mailbox = m->id;
    k->left = left;
    k->purge = run->c->op_case == MERLION__COMMAND__OP_EXPUNGE && has_reasons() ? run->c->expunge->purge : 0;
    k->reason = k->purge ? KEPT_PURGED : KEPT_DELETED;
}

void model_kept_may_go(uint64_t account)
{
    for (size_t i = 0; i < n; i++)
        all[i].may_go |= account == 0 || all[i].account == account;
}

/* surely: counts only what the store must have by now. */
static bool hold_exceeded(const struct model_account *a, bool surely)
{
    enum { OVERHEAD = 1024 };
    uint64_t weight = 0, count = 0;
    for (size_t i = 0; i < n; i++) {
        const struct kept *k = &all[i];
        if (k->account == a->id && !k->gone && !kept_is_discarded(k->reason) && !(surely && (k->left || may_lack(k)))) {
            weight += k->msg.size + OVERHEAD;
            count++;
        }
    }
    return (a->quota && weight / 2 > a->quota) || (a->quota_messages && count / 2 > a->quota_messages);
}

int model_hold(const struct run *run, const struct model_account *a)
{
    if (!a->held || run->c->actor == 0 || check_format() < STORE_FORMAT_DURABLE)
        return 0;
    return hold_exceeded(a, run->r->status != ERR_QUOTA) ? ERR_QUOTA : 0;
}

/* made: mailboxes that the command made so far. */
static struct model_mailbox *target_of(const struct run *run, const struct kept *k, unsigned *made)
{
    const char *wanted = run->c->undelete->mailbox, *name = wanted[0] ? wanted : k->name;
    struct model_mailbox *m = wanted[0] ? NULL : model_mailbox(k->mailbox);
    if (!m)
        m = model_mailbox_named(k->account, name);
    return m ? m : model_mailbox_add(run->r->id + (*made)++, k->account, name, 0);
}

/* Does the command leave it among the deleted mail? */
static bool stays(const Merlion__Undelete *u, const struct kept *k)
{
    return k && has_reasons() && (u->mark || k->purge != u->purge || (k->purge && k->reason != KEPT_PURGED));
}

static void mark_change(const Merlion__Undelete *u, struct kept *k, int status, uint32_t uid)
{
    bool changes = k->purge == (u->mark ? 0 : u->purge);
    if (status != (changes ? 0 : ERR_DENIED) || uid != 0)
        sim_fail(&sim_counts.duplicated, "undelete ignores the mark of a purge (%s)", err_name(status));
    if (changes)
        k->purge = u->mark ? u->purge : 0;
}

static uint64_t message_back(const struct run *run, size_t i, unsigned *made)
{
    const Merlion__Kept *which = run->c->undelete->kept[i];
    struct kept *k = find(run->c->undelete->account, which->modseq, which->uid);
    int status = run->r->account_status[i];
    if (status == ERR_NOTFOUND && k && !k->left && !may_lack(k))
        sim_fail(&sim_counts.lost, "a deleted message does not come back, though it is kept");
    if (status == ERR_NOTFOUND && k && !k->left)
        k->gone = true;
    if (status == ERR_NOTFOUND)
        return 0;
    if (stays(run->c->undelete, k)) {
        mark_change(run->c->undelete, k, status, run->r->account_uid[i]);
        return 0;
    }
    if (status != 0 || !k)
        sim_fail(&sim_counts.duplicated, "a deleted message comes back (%s) that is not kept", err_name(status));
    struct model_message msg = k->msg;
    msg.flags &= ~(uint32_t)FLAG_DELETED;
    msg.save_ms = model.time_ms;
    k->gone = true;
    struct model_mailbox *target = target_of(run, k, made);
    model_origin_leave(target);
    model_message_add(run, target, msg);
    return msg.size;
}

void model_undelete(const struct run *run)
{
    const Merlion__Undelete *u = run->c->undelete;
    struct model_account *a = model_account(u->account);
    uint64_t least = 0, most = 0, came = 0;
    unsigned made = 0;
    size_t fewest = u->n_kept;
    for (size_t i = 0; i < u->n_kept; i++) {
        const struct kept *k = find(u->account, u->kept[i]->modseq, u->kept[i]->uid);
        if (stays(u, k)) {
            fewest--;
            continue;
        }
        least += k && !k->left && !may_lack(k) ? k->msg.size : 0;
        most += k ? k->msg.size : 0;
    }
    int status = run->r->status; /* what is gone has no octets, and then the other quota may speak first */
    if (status && (status == model_quota(a, least, fewest) || status == model_quota(a, most, u->n_kept)))
        return;
    model_expect(run,
                 u->n_kept > plan.step             ? ERR_TOOBIG
                 : model_name_too_long(u->mailbox) ? ERR_INVALID
                                                   : 0,
                 "undelete");
    if (run->r->status)
        return;
    if (run->r->n_account_status != u->n_kept)
        sim_fail(&sim_counts.other, "undelete: not an answer for each message");
    for (size_t i = 0; i < u->n_kept; i++)
        came += message_back(run, i, &made);
    if (came && model_quota(a, 0, 0))
        sim_fail(&sim_counts.other, "undelete goes over the quota");
}

size_t model_kept_draw(uint64_t account, Merlion__Kept *out, size_t most)
{
    size_t drawn = 0;
    for (size_t i = n ? sim_below(n) : 0; i < n && drawn < most; i++) {
        if (all[i].account != account)
            continue;
        merlion__kept__init(&out[drawn]);
        out[drawn].modseq = all[i].modseq;
        out[drawn++].uid = all[i].msg.uid;
    }
    return drawn;
}

/* ---- a replica ---- */

struct walk {
    struct store_view *v;
    const struct store_account *a;
    size_t at; /* in `all`; those of the account before it were seen */
    bool steps_left;
    bool has_evicted_deleted, has_spared_discarded; /* of what was there at the last look */
    void (*body)(void *arg, const struct body_hash *hash, uint64_t size);
    void *arg;
};

/* Those of the account before `to` are not in the store. */
static void skip(struct walk *w, size_t to)
{
    for (; w->at < to; w->at++) {
        struct kept *k = &all[w->at];
        bool was_there = k->there;
        k->there = k->there && k->account != w->a->id;
        if (k->account != w->a->id || k->gone || (k->left && w->steps_left))
            continue;
        if (!may_lack(k))
            sim_fail(&sim_counts.lost, "host %u: deleted UID %u of %s is gone before its time",
                     sim_host_index(sim_host_now()), k->msg.uid, k->name);
        w->has_evicted_deleted |= was_there && !kept_is_discarded(k->reason) && !is_expired(k);
        k->gone = true;
    }
}

static uint32_t keywords_of(struct slice names)
{
    struct model_keyword_sum sum = {0};
    while (names.n > 0 && names.n > names.p[0]) {
        model_keyword_add(&sum, slice_make(names.p + 1, names.p[0]));
        names = slice_from(names, 1u + names.p[0]);
    }
    return model_keyword_bits(&sum);
}

static bool kept_same(void *arg, const struct store_kept *have)
{
    struct walk *w = arg;
    struct key k;
    struct slice value;
    struct kept_record r = {0};
    struct store_content c = {0};
    struct kept *want = find(w->a->id, have->modseq, have->uid);
    if (!want)
        sim_fail(&sim_counts.duplicated, "host %u: deleted UID %u should not be there", sim_host_index(sim_host_now()),
                 have->uid);
    if (!view_get(w->v, TABLE_CONTENT, key_u64(&k, have->email_id), &value) || !record_content_read(value, &c) ||
        !body_hash_eq(&c.hash, &want->msg.hash))
        sim_fail(&sim_counts.lost, "host %u: deleted UID %u has lost its body", sim_host_index(sim_host_now()),
                 have->uid);
    bool is = view_get(w->v, TABLE_KEPT, key_kept(&k, w->a->inbox, have->modseq, have->uid), &value) &&
              record_kept_read(value, &r);
    if (!is || r.flags != want->msg.flags || keywords_of(r.keywords) != want->msg.keywords ||
        r.internal_ms != want->msg.internal_ms || r.size != want->msg.size || r.mailbox != want->mailbox ||
        r.time_ms != want->time_ms || have->reason != want->reason || have->purge != want->purge ||
        !slice_eq(r.name, slice_str(want->name)))
        sim_fail(&sim_counts.diverged, "host %u: deleted UID %u is not what it was", sim_host_index(sim_host_now()),
                 have->uid);
    skip(w, (size_t)(want - all));
    w->at++;
    w->has_spared_discarded |= want->there && kept_is_discarded(want->reason);
    want->there = true;
    w->body(w->arg, &want->msg.hash, want->msg.size);
    return true;
}

void check_kept_same(struct store_view *v, void (*body)(void *arg, const struct body_hash *hash, uint64_t size),
                     void *arg)
{
    for (unsigned i = 0; i < model.account_n; i++) {
        struct store_account a;
        if (store_account_get(v, model.accounts[i].id, &a) != 0)
            continue; /* it was told of */
        struct walk w = {.v = v, .a = &a, .steps_left = store_kept_left(v, &a) != 0, .body = body, .arg = arg};
        store_kept_each(v, &a, &(struct store_kept){0}, false, kept_same, &w);
        skip(&w, n);
        if (w.has_evicted_deleted && w.has_spared_discarded)
            sim_fail(&sim_counts.lost, "host %u: deleted mail is evicted before discarded mail",
                     sim_host_index(sim_host_now()));
    }
}

void model_kept_bodies(void (*each)(void *arg, const struct body_hash *hash), void *arg)
{
    for (size_t i = 0; i < n; i++)
        if (all[i].there && !all[i].gone)
            each(arg, &all[i].msg.hash);
}
