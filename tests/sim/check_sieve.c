/* Sieve in the model (plan.sieve): scripts, the operator's settings, and the effects of a delivery with their keys. */
#include "tests/sim/check_model.h"

#include "base/err.h"
#include "store/safe_defaults.h"
#include "store/tables/env.h"
#include "store/tables/script_dates.h"
#include "store/tables/sieve_schema.h"

enum { CLUSTER = MODEL_ACCOUNTS, COPIES_MAX = 8 };

struct script {
    uint64_t version, sum; /* version 0: no such script */
    enum script_role role;
    int64_t written_ms; /* of what all its versions have in common */
};
static struct owner {
    struct script scripts[MODEL_SCRIPTS]; /* named "0", "1", … */
    uint64_t vacation, forward;
    bool vacation_by_user, forward_by_user;
    int64_t expires_ms[SIEVE_KEY_KINDS][MODEL_SIEVE_KEYS]; /* by the key's first byte */
} owners[MODEL_ACCOUNTS + 1];

static uint64_t changed_index; /* of the last command that changed a script or setting */

static struct owner *owner_of(uint64_t account)
{
    return &owners[account ? model_account(account) - model.accounts : CLUSTER];
}

/* ---- scripts and settings ---- */

static bool is_admitted(const struct run *run, uint64_t account)
{
    int status = check_format() < STORE_FORMAT_SIEVE ? ERR_VERSION : 0;
    if (status == 0 && run->c->actor && (run->c->actor != account || model_account(account)->locked))
        status = ERR_DENIED;
    if (status)
        model_expect(run, status, "a script command");
    return status == 0;
}

static bool has_any(const struct owner *o)
{
    bool any = o->vacation || o->forward;
    for (unsigned i = 0; i < MODEL_SCRIPTS; i++)
        any |= o->scripts[i].version != 0;
    return any;
}

static void change_note(const struct run *run)
{
    changed_index = run->modseq / ENTRY_COMMANDS_MAX;
}

static struct script *script_of(const Merlion__ScriptOwner *owner, const char *name)
{
    return name[0] ? &owner_of(owner->account)->scripts[name[0] - '0'] : NULL;
}

void model_script_put(const struct run *run)
{
    const Merlion__ScriptPut *c = run->c->script_put;
    if (!is_admitted(run, c->owner->account))
        return;
    model_expect(run, 0, "script put");
    change_note(run);
    if (!script_of(c->owner, c->name)->version || check_format() < STORE_FORMAT_SAFE_DEFAULTS)
        script_of(c->owner, c->name)->written_ms = model.time_ms;
    script_of(c->owner, c->name)->version = run->modseq;
    script_of(c->owner, c->name)->sum = checksum64(slice_make(c->text.data, c->text.len));
}

void model_script_rename(const struct run *run)
{
    const Merlion__ScriptRename *c = run->c->script_rename;
    struct script *from = script_of(c->owner, c->from);
    struct script *to = script_of(c->owner, c->to);
    if (!is_admitted(run, c->owner->account))
        return;
    int taken = to->version ? ERR_EXISTS : 0;
    model_expect(run, from->version ? taken : ERR_NOTFOUND, "script rename");
    if (run->r->status == 0) {
        change_note(run);
        *to = *from;
        *from = (struct script){0};
    }
}

void model_script_delete(const struct run *run)
{
    const Merlion__ScriptDelete *c = run->c->script_delete;
    struct script *script = script_of(c->owner, c->name);
    if (!is_admitted(run, c->owner->account))
        return;
    int active = script->role ? ERR_CONFLICT : 0;
    model_expect(run, script->version ? active : ERR_NOTFOUND, "script delete");
    if (run->r->status == 0) {
        change_note(run);
        *script = (struct script){0};
    }
}

void model_script_activate(const struct run *run)
{
    const Merlion__ScriptActivate *c = run->c->script_activate;
    struct script *script = script_of(c->owner, c->name);
    struct script *all = owner_of(c->owner->account)->scripts;
    if (!is_admitted(run, c->owner->account))
        return;
    model_expect(run, script && !script->version ? ERR_NOTFOUND : 0, "script activate");
    if (run->r->status)
        return;
    if (has_any(owner_of(c->owner->account)))
        change_note(run);
    for (unsigned i = 0; i < MODEL_SCRIPTS; i++)
        if (all[i].role == (enum script_role)c->role)
            all[i].role = SCRIPT_INACTIVE;
    if (script)
        script->role = (enum script_role)c->role;
}

void model_vacation_set(const struct run *run)
{
    if (!is_admitted(run, 0))
        return;
    model_expect(run, 0, "vacation");
    if (run->c->vacation_set->text[0] || has_any(owner_of(run->c->vacation_set->account)))
        change_note(run);
    owner_of(run->c->vacation_set->account)->vacation = run->c->vacation_set->text[0] ? run->modseq : 0;
    owner_of(run->c->vacation_set->account)->vacation_by_user = run->c->vacation_set->by_user;
}

void model_forward_set(const struct run *run)
{
    if (!is_admitted(run, 0))
        return;
    model_expect(run, 0, "forward");
    if (run->c->forward_set->n_targets || has_any(owner_of(run->c->forward_set->account)))
        change_note(run);
    owner_of(run->c->forward_set->account)->forward = run->c->forward_set->n_targets ? run->modseq : 0;
    owner_of(run->c->forward_set->account)->forward_by_user = run->c->forward_set->by_user;
}

/* ---- effects ---- */

static void expect(const struct run *run, bool holds, const char *what)
{
    if (!holds)
        sim_fail(&sim_counts.other, "Sieve at %llu: %s", (unsigned long long)(run->modseq / ENTRY_COMMANDS_MAX), what);
}

static int64_t *key_expiry(uint64_t account, enum sieve_key_kind kind, const Merlion__SieveKey *key)
{
    return &owner_of(account)->expires_ms[kind][key->key.data[0]];
}

static bool is_outdated(const Merlion__SieveEffects *e)
{
    for (size_t i = 0; i < e->n_duplicates; i++)
        if ((*key_expiry(e->account, SIEVE_KEY_DUPLICATE, e->duplicates[i]) > model.time_ms) != e->duplicates[i]->seen)
            return true;
    return false;
}

static bool relies_on_missing(const Merlion__SieveEffects *e)
{
    for (size_t i = 0; i < e->n_relies_on; i++)
        if (!model_account(e->relies_on[i]))
            return true;
    return false;
}

/* The mailboxes of one account that have got the message. */
struct copies {
    uint64_t mailbox[COPIES_MAX];
    unsigned n;
};

static int copy_add(const struct run *run, struct copies *copies, struct model_mailbox *m,
                    const Merlion__SieveStore *st)
{
    const Merlion__Deliver *d = run->c->deliver;
    const Merlion__Body *body = st->body ? d->sieve_bodies[st->body - 1] : d->body;
    struct model_message msg = {.size = body->size,
                                .internal_ms = d->internal_ms,
                                .save_ms = model.time_ms,
                                .flags = st->flags,
                                .keywords = st->n_keywords ? 1 : 0};
    for (unsigned i = 0; i < copies->n; i++)
        if (copies->mailbox[i] == m->id)
            return 0;
    if (copies->n && model_quota(model_account(m->account), body->size, 1))
        return ERR_QUOTA;
    memcpy(msg.hash.b, body->hash.data, BODY_HASH_SIZE);
    model_origin_leave(m);
    model_message_add(run, m, msg);
    copies->mailbox[copies->n++] = m->id;
    return 0;
}

/* Returns whether the message must be kept instead. */
static bool store_run(const struct run *run, struct copies *copies, uint64_t account, const Merlion__SieveStore *st,
                      const Merlion__SieveStored *r)
{
    struct model_mailbox *m = model_mailbox_named(account, st->mailbox[0] ? st->mailbox : "INBOX");
    if (!m && st->create)
        m = model_mailbox_add(r->mailbox, account, st->mailbox, 0);
    int status = m ? copy_add(run, copies, m, st) : ERR_NOTFOUND;
    expect(run, r->status == status && r->mailbox == (status ? 0 : m->id), "wrong outcome of a store");
    return status == ERR_NOTFOUND;
}

static bool send_run(const struct run *run, uint64_t account, const Merlion__SieveSend *send, const Merlion__Result *r)
{
    Merlion__Deliver inner = *send->deliver;
    int64_t *expires_ms = send->vacation ? key_expiry(account, SIEVE_KEY_VACATION, send->vacation) : NULL;
    int status = inner.enqueue || model_account(inner.accounts[0]) ? 0 : ERR_NOTFOUND;
    if (model_account(account)->locked && !send->by_operator)
        status = ERR_DENIED;
    if (expires_ms && *expires_ms > model.time_ms)
        status = ERR_EXISTS;
    expect(run, r->status == status, "wrong outcome of a send");
    if (status)
        return send->keep_on_failure;
    inner.body = send->body ? run->c->deliver->sieve_bodies[send->body - 1] : run->c->deliver->body;
    model_deliver_accounts(&inner, run->modseq);
    if (inner.enqueue) {
        Merlion__Result granted = *run->r;
        granted.id = r->id;
        model_enqueue(&inner, &granted);
    }
    if (expires_ms)
        *expires_ms = model.time_ms + (int64_t)send->vacation->seconds * 1000;
    return false;
}

static void effects_run(const struct run *run, const Merlion__SieveEffects *e, const Merlion__SieveResult *r)
{
    struct copies copies = {0};
    bool outdated = is_outdated(e);
    bool keep = outdated;
    expect(run, r->status == (outdated ? ERR_CONFLICT : 0), "wrong status of an account");
    expect(run, outdated || (r->n_stores == e->n_stores && r->n_sends == e->n_sends), "outcomes are missing");
    for (size_t i = 0; !outdated && i < e->n_duplicates; i++)
        if (!e->duplicates[i]->seen || e->duplicates[i]->refresh)
            *key_expiry(e->account, SIEVE_KEY_DUPLICATE, e->duplicates[i]) =
                model.time_ms + (int64_t)e->duplicates[i]->seconds * 1000;
    for (size_t i = 0; !outdated && i < e->n_stores; i++)
        keep |= store_run(run, &copies, e->account, e->stores[i], r->stores[i]);
    for (size_t i = 0; !outdated && i < e->n_sends; i++)
        keep |= send_run(run, e->account, e->sends[i], r->sends[i]);
    expect(run, keep == (r->fallback != NULL), "the fallback is missing or superfluous");
    const Merlion__SieveStore as_arrived = MERLION__SIEVE_STORE__INIT;
    if (keep)
        store_run(run, &copies, e->account, e->fallback ? e->fallback : &as_arrived, r->fallback);
    if (copies.n > 0 || e->refused)
        return;
    const Merlion__Deliver *d = run->c->deliver;
    const Merlion__Body *body = e->fallback && e->fallback->body ? d->sieve_bodies[e->fallback->body - 1] : d->body;
    struct model_message msg = {.size = body->size, .internal_ms = d->internal_ms};
    memcpy(msg.hash.b, body->hash.data, BODY_HASH_SIZE);
    model_kept_discard(run, e->account, msg, e->reason ? (enum kept_reason)e->reason : KEPT_FORWARDED);
}

/* Sessions give every account of such a delivery effects. */
bool model_sieve_deliver(const struct run *run)
{
    const Merlion__Deliver *d = run->c->deliver;
    bool conflict = false;
    if (d->sieve_as_of && d->sieve_as_of < changed_index) {
        model_expect(run, ERR_EXISTS, "a delivery that was evaluated before a script changed");
        return false;
    }
    for (size_t i = 0; i < d->n_sieve && !d->sieve_final; i++)
        conflict |=
            !model_served(d, d->sieve[i]->account) && (is_outdated(d->sieve[i]) || relies_on_missing(d->sieve[i]));
    model_expect(run, conflict ? ERR_EXISTS : 0, "a delivery with Sieve effects");
    expect(run, run->r->n_sieve == d->n_sieve, "results are missing");
    for (size_t i = 0; i < d->n_sieve && !conflict; i++) {
        if (model_served(d, d->sieve[i]->account))
            expect(run, run->r->sieve[i]->status == ERR_EXISTS, "a retry has effects");
        else
            effects_run(run, d->sieve[i], run->r->sieve[i]);
    }
    return !conflict;
}

/* ---- a replica against the model ---- */

static int64_t written_ms_of(struct store_view *v, const struct store_script *script)
{
    struct key k;
    struct slice row;
    struct dated_script dated = {.modified_ms = script->modified_ms};
    if (!view_get(v, TABLE_SCRIPT, key_u64(&k, script->version), &row) ||
        !record_dated_script_read(row, &dated.dates, &dated.text))
        return -1;
    return script_date_find(&dated, SLICE_LITERAL("computed@sim.test"));
}

static bool owner_same(struct store_view *v, const struct script_owner *who, const struct owner *want)
{
    struct store_sieve s;
    struct store_vacation vacation;
    struct store_forward forward;
    (void)store_sieve_get(v, who, &s);
    bool same = s.vacation == want->vacation && s.forward == want->forward;
    if (s.vacation)
        same &= store_vacation_get(v, s.vacation, &vacation) == 0 && vacation.by_user == want->vacation_by_user;
    if (s.forward)
        same &= store_forward_get(v, s.forward, &forward) == 0 && forward.by_user == want->forward_by_user;
    for (unsigned i = 0; i < MODEL_SCRIPTS; i++) {
        struct store_script script;
        struct slice text;
        char name = (char)('0' + i);
        if (store_script_find(&s, slice_make(&name, 1), &script) == 0)
            same &= store_script_text(v, script.version, &text) == 0 && checksum64(text) == want->scripts[i].sum &&
                    written_ms_of(v, &script) == want->scripts[i].written_ms;
        same &= script.version == want->scripts[i].version && script.role == want->scripts[i].role;
    }
    for (enum sieve_key_kind kind = 0; kind < SIEVE_KEY_KINDS; kind++)
        for (uint8_t key[SIEVE_KEY_SIZE] = {0}; key[0] < MODEL_SIEVE_KEYS; key[0]++)
            same &= store_sieve_key_present(v, who->account, kind, key, 0) ==
                    (want->expires_ms[kind][key[0]] > model.time_ms);
    return same;
}

/* The internal setting behind Deliver.sieve_as_of. 0: it is not set. */
static uint64_t changed_index_of(struct store_view *v)
{
    struct slice text;
    uint64_t index = 0;
    if (store_setting_get(v, SLICE_LITERAL("sieve.changed"), &text) == 0 && slice_u64(text, UINT64_MAX, &index) != 0)
        return UINT64_MAX;
    return index;
}

void check_sieve_same(struct store_view *v)
{
    if (changed_index_of(v) != changed_index)
        sim_fail(&sim_counts.other, "host %u: the index of the last script change differs from the log",
                 sim_host_index(sim_host_now()));
    for (unsigned i = 0; i <= model.account_n; i++) {
        uint64_t account = i < model.account_n ? model.accounts[i].id : 0;
        struct script_owner who = {.kind = account ? SCRIPT_OWNER_ACCOUNT : SCRIPT_OWNER_CLUSTER, .account = account};
        if (!owner_same(v, &who, owner_of(account)))
            sim_fail(&sim_counts.other, "host %u: the scripts or Sieve keys of account %llu differ from the log",
                     sim_host_index(sim_host_now()), (unsigned long long)account);
    }
}
