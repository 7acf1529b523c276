/* The commands that manage Sieve scripts (RFC 5804), and the vacation and forward settings. Applier thread. */
#include "base/split.h"
#include "store/apply/email_state.h"
#include "store/apply/move_hooks.h"
#include "store/apply/removal_state.h"
#include "store/apply/revocation_state.h"
#include "store/apply/sieve_state.h"
#include "store/conditions.h"
#include "store/safe_defaults.h"
#include "store/tables/script_dates.h"

#include <stdio.h>
#include <stdlib.h>

enum { ADDRESS_BYTES_MAX = 254 };
/* A page has many scripts but one MODSEQ, so their versions are counted from here, above every MODSEQ. */
static const uint64_t SCRIPT_VERSION_MIRRORED = UINT64_C(1) << 62;

/* An owner's record, unpacked for editing. Names are in the command's arena. */
struct directory {
    struct store_sieve sieve;
    struct store_script scripts[STORE_SCRIPTS_MAX];
    unsigned n;
    bool stored;
};

static void directory_load(struct store *s, struct script_owner owner, struct directory *d)
{
    struct key k;
    struct slice v;
    d->sieve = (struct store_sieve){.owner = owner};
    d->n = 0;
    d->stored = batch_get(s, TABLE_SIEVE, key_sieve(&k, &owner), &v);
    if (d->stored && !record_sieve_read(arena_copy(&s->command_arena, v), &d->sieve))
        batch_fail(s, ERR_CORRUPT, "sieve", 0);
    for (struct slice rest = d->sieve.scripts; d->n < d->sieve.count; d->n++)
        (void)store_script_next(&rest, &d->scripts[d->n]);
}

static int name_order(const void *a, const void *b)
{
    return slice_cmp(((const struct store_script *)a)->name, ((const struct store_script *)b)->name);
}

/* An internal setting: the log index of the last change to any script, vacation or forward. */
#define LAST_CHANGE "sieve.changed"

static void change_record(struct store *s)
{
    char text[24];
    snprintf(text, sizeof text, "%llu", (unsigned long long)s->index);
    struct buf *b = batch_value(s);
    record_bytes_write(b, slice_str(text));
    batch_put(s, TABLE_SETTING, SLICE_LITERAL(LAST_CHANGE), buf_slice(b));
}

bool sieve_changed_since(struct store *s, uint64_t index)
{
    struct slice text;
    uint64_t changed;
    return batch_setting(s, LAST_CHANGE, &text) && slice_u64(text, UINT64_MAX, &changed) == 0 && changed > index;
}

/* An owner that has nothing has no record. */
static void directory_save(struct store *s, struct directory *d)
{
    struct key k;
    struct slice key = key_sieve(&k, &d->sieve.owner);
    bool empty = d->n == 0 && !d->sieve.vacation && !d->sieve.forward;
    if (d->stored || !empty)
        change_record(s);
    if (d->sieve.owner.account && !empty) /* a removal of all shows in the mirror's summary */
        mirror_stamp(s, d->sieve.owner.account, SCRIPTS_STAMP_ATTRIBUTE);
    if (empty) {
        if (d->stored)
            batch_del(s, TABLE_SIEVE, key);
        return;
    }
    struct buf *b = batch_value(s);
    qsort(d->scripts, d->n, sizeof *d->scripts, name_order);
    record_sieve_write(b, d->sieve.vacation, d->sieve.forward);
    for (unsigned i = 0; i < d->n; i++)
        record_sieve_add(b, &d->scripts[i]);
    batch_put(s, TABLE_SIEVE, key, buf_slice(b));
}

static struct store_script *directory_find(struct directory *d, const char *name)
{
    for (unsigned i = 0; i < d->n; i++)
        if (slice_eq(d->scripts[i].name, slice_str(name)))
            return &d->scripts[i];
    return NULL;
}

static struct store_script *role_holder(struct directory *d, enum script_role role)
{
    for (unsigned i = 0; i < d->n; i++)
        if (d->scripts[i].role == role)
            return &d->scripts[i];
    return NULL;
}

/* script NULL: nobody has the role afterwards. */
static void role_give(struct directory *d, struct store_script *script, enum script_role role)
{
    struct store_script *holder = role_holder(d, role);
    if (holder)
        holder->role = SCRIPT_INACTIVE;
    if (script)
        script->role = role;
}

static bool role_fits(const struct directory *d, Merlion__ScriptRole role)
{
    if (d->sieve.owner.kind == SCRIPT_OWNER_ACCOUNT)
        return role == MERLION__SCRIPT_ROLE__SCRIPT_ACTIVE;
    return role == MERLION__SCRIPT_ROLE__SCRIPT_BEFORE || role == MERLION__SCRIPT_ROLE__SCRIPT_AFTER;
}

static const char bad_role[] = "a user's script can be active; that of a domain or the cluster runs before or after";
static const char no_script[] = "no such script";
static const char name_taken[] = "a script of that name exists";

/* Replaces the record that *version names (0: none) with `value` (NULL: none). */
static void version_replace(struct store *s, uint64_t *version, const struct buf *value)
{
    struct key k;
    if (*version)
        batch_del(s, TABLE_SCRIPT, key_u64(&k, *version));
    *version = value ? s->modseq : 0;
    if (value)
        batch_insert(s, TABLE_SCRIPT, key_u64(&k, *version), buf_slice(value));
}

void scripts_drop(struct store *s, struct script_owner owner)
{
    struct directory d;
    directory_load(s, owner, &d);
    for (; d.n > 0; d.n--)
        version_replace(s, &d.scripts[d.n - 1].version, NULL);
    version_replace(s, &d.sieve.vacation, NULL);
    version_replace(s, &d.sieve.forward, NULL);
    directory_save(s, &d);
}

void scripts_domain_move(struct store *s, struct slice from, struct slice to)
{
    struct key k;
    struct directory d;
    directory_load(s, (struct script_owner){.kind = SCRIPT_OWNER_DOMAIN, .domain = from}, &d);
    if (d.stored)
        batch_del(s, TABLE_SIEVE, key_sieve(&k, &d.sieve.owner));
    d.stored = false;
    d.sieve.owner.domain = to;
    directory_save(s, &d);
}

void script_mirror(struct store *s, struct script_owner owner, enum script_kind kind, struct store_script script,
                   struct slice record)
{
    struct key k;
    struct directory d;
    directory_load(s, owner, &d);
    struct store_script *old = directory_find(&d, arena_str(&s->command_arena, script.name));
    uint64_t *version = kind == SCRIPT_KIND_VACATION ? &d.sieve.vacation : &d.sieve.forward;
    if (kind == SCRIPT_KIND_TEXT) {
        if (script.role != SCRIPT_INACTIVE && !role_fits(&d, (Merlion__ScriptRole)script.role))
            return;
        script.version = old ? old->version : 0;
        version = &script.version;
        if (old)
            *old = d.scripts[--d.n];
    }
    version_replace(s, version, NULL);
    if (record.n) {
        *version = SCRIPT_VERSION_MIRRORED + s->st.next_mailbox++;
        batch_insert(s, TABLE_SCRIPT, key_u64(&k, *version), record);
    }
    if (record.n && kind == SCRIPT_KIND_TEXT) {
        role_give(&d, NULL, script.role);
        d.scripts[d.n++] = script;
    }
    directory_save(s, &d);
}

/* The row for the script's next text. A restore does not say when its scripts were written, so they count as older than everything. */
static struct buf *script_row(struct store *s, uint64_t account, const struct store_script *script, struct slice text)
{
    struct key k;
    struct slice v;
    AUTO_BUF dates = {};
    struct dated_script old = {.modified_ms = script->modified_ms};
    if (s->st.format >= STORE_FORMAT_SAFE_DEFAULTS) {
        if (script->version && batch_get(s, TABLE_SCRIPT, key_u64(&k, script->version), &v) &&
            record_dated_script_read(v, &old.dates, &old.text))
            script_dates_write(&old, text, s->st.time_ms, &dates);
        else if (account && account_hidden(s, account))
            buf_put_u64(&dates, 0);
    }
    struct buf *b = batch_value(s);
    record_dated_script_write(b, buf_slice(&dates), text);
    return b;
}

/* A script that would outgrow its limits stays as it is. */
void filters_follow_rename(struct store *s, uint64_t account, struct slice from, struct slice to)
{
    const struct script_owner owner = {.kind = SCRIPT_OWNER_ACCOUNT, .account = account};
    struct directory d;
    bool changed = false;
    directory_load(s, owner, &d);
    for (struct store_script *script = d.scripts; script < d.scripts + d.n; script++) {
        struct key k;
        struct slice v;
        struct slice text;
        AUTO_BUF renamed = {};
        const char *why;
        if (key_starts(script->name, SLICE_LITERAL("account-filters")) &&
            batch_get(s, TABLE_SCRIPT, key_u64(&k, script->version), &v) && record_script_read(v, &text) &&
            filter_script_rename(text, from, to, &renamed) &&
            store_script_room(&d.sieve, script->name, buf_len(&renamed), &why) == 0) {
            const struct buf *b = script_row(s, account, script, buf_slice(&renamed));
            version_replace(s, &script->version, NULL);
            script->version = changed ? SCRIPT_VERSION_MIRRORED + s->st.next_mailbox++ : s->modseq;
            batch_insert(s, TABLE_SCRIPT, key_u64(&k, script->version), buf_slice(b));
            d.sieve.bytes = d.sieve.bytes - script->size + buf_len(&renamed);
            script->size = (uint32_t)buf_len(&renamed);
            script->modified_ms = s->st.time_ms;
            changed = true;
        }
    }
    if (changed)
        directory_save(s, &d);
}

/* ---- owners ---- */

static int owner_check(struct store *s, const Merlion__ScriptOwner *in, struct script_owner *owner_r,
                       const char **why_r)
{
    *why_r = "a script belongs to one user, one domain or the cluster";
    if (!in || (in->account != 0) + (in->domain[0] != 0) + (in->cluster != 0) != 1)
        return ERR_INVALID;
    const struct account *a = in->account ? batch_account(s, in->account) : NULL;
    *why_r = "the user may not change these scripts";
    if (s->actor && (s->actor != in->account || !a || !account_logs_in(a->r.state)))
        return ERR_DENIED;
    *owner_r = (struct script_owner){.kind = SCRIPT_OWNER_CLUSTER, .account = in->account};
    if (in->cluster)
        return 0;
    if (in->account) {
        owner_r->kind = SCRIPT_OWNER_ACCOUNT;
        *why_r = "no such user";
        return a ? 0 : ERR_NOTFOUND;
    }
    owner_r->kind = SCRIPT_OWNER_DOMAIN;
    *why_r = "not a domain name";
    if (!domain_check(&s->command_arena, slice_str(in->domain), &owner_r->domain))
        return ERR_INVALID;
    return domain_primary_check(s, owner_r->domain, why_r);
}

/* False: the command has been refused. */
static bool directory_open(struct store *s, const Merlion__ScriptOwner *in, struct directory *d, Merlion__Result *r)
{
    struct script_owner owner;
    const char *why;
    int rc = owner_check(s, in, &owner, &why);
    if (rc)
        op_refuse(r, rc, why);
    else
        directory_load(s, owner, d);
    return rc == 0;
}

/* ---- scripts ---- */

/* The digest of a user's active script, if that may send mail elsewhere; otherwise 0. */
static uint64_t sending_script(struct store *s, struct directory *d)
{
    struct key k;
    struct slice v, text;
    const struct store_script *active = role_holder(d, SCRIPT_ACTIVE);
    if (!active || !batch_get(s, TABLE_SCRIPT, key_u64(&k, active->version), &v) || !record_script_read(v, &text))
        return 0;
    for (struct slice rest = text; rest.n > 0; rest = slice_from(rest, 1))
        if (slice_istarts(rest, SLICE_LITERAL("redirect")) || slice_istarts(rest, SLICE_LITERAL("notify")))
            return grant_digest("script", text);
    return 0;
}

/* was: sending_script before the change. */
static void scripts_save(struct store *s, struct directory *d, uint64_t was)
{
    directory_save(s, d);
    revocation_record(s, owner_account(d->sieve.owner.account), was, sending_script(s, d));
}

static int put_check(struct directory *d, const Merlion__ScriptPut *p, const char **why_r)
{
    *why_r = bad_role;
    if (p->role != MERLION__SCRIPT_ROLE__SCRIPT_INACTIVE && !role_fits(d, p->role))
        return ERR_INVALID;
    *why_r = name_taken;
    if (p->only_if_absent && directory_find(d, p->name))
        return ERR_EXISTS;
    return store_script_room(&d->sieve, slice_str(p->name), p->text.len, why_r);
}

void op_script_put(struct store *s, const Merlion__Command *c, Merlion__Result *r)
{
    const Merlion__ScriptPut *p = c->script_put;
    struct directory d;
    const char *why;
    if (!directory_open(s, p->owner, &d, r))
        return;
    int rc = put_check(&d, p, &why);
    if (rc) {
        op_refuse(r, rc, why);
        return;
    }
    const uint64_t was = sending_script(s, &d);
    struct store_script *script = directory_find(&d, p->name);
    if (!script) {
        script = &d.scripts[d.n++];
        *script = (struct store_script){.name = slice_str(p->name)};
    }
    version_replace(s, &script->version,
                    script_row(s, d.sieve.owner.account, script, slice_make(p->text.data, p->text.len)));
    script->size = (uint32_t)p->text.len;
    script->modified_ms = s->st.time_ms;
    r->id = script->version;
    enum script_role role = (enum script_role)p->role;
    if (role != SCRIPT_INACTIVE && !(p->only_if_absent && role_holder(&d, role)))
        role_give(&d, script, role);
    scripts_save(s, &d, was);
}

void op_script_rename(struct store *s, const Merlion__Command *c, Merlion__Result *r)
{
    const Merlion__ScriptRename *p = c->script_rename;
    struct directory d;
    if (!directory_open(s, p->owner, &d, r))
        return;
    struct store_script *script = directory_find(&d, p->from);
    if (!script) {
        op_refuse(r, ERR_NOTFOUND, no_script);
    } else if (!store_script_name_valid(slice_str(p->to))) {
        op_refuse(r, ERR_INVALID, "the new name is not a valid script name");
    } else if (directory_find(&d, p->to)) {
        op_refuse(r, ERR_EXISTS, name_taken);
    } else {
        script->name = slice_str(p->to);
        directory_save(s, &d);
    }
}

void op_script_delete(struct store *s, const Merlion__Command *c, Merlion__Result *r)
{
    const Merlion__ScriptDelete *p = c->script_delete;
    struct directory d;
    if (!directory_open(s, p->owner, &d, r))
        return;
    struct store_script *script = directory_find(&d, p->name);
    if (!script) {
        op_refuse(r, ERR_NOTFOUND, no_script);
    } else if (script->role != SCRIPT_INACTIVE && !p->even_active) {
        op_refuse(r, ERR_CONFLICT, "the script is active");
    } else {
        const uint64_t was = sending_script(s, &d);
        version_replace(s, &script->version, NULL);
        *script = d.scripts[--d.n];
        scripts_save(s, &d, was);
    }
}

void op_script_activate(struct store *s, const Merlion__Command *c, Merlion__Result *r)
{
    const Merlion__ScriptActivate *p = c->script_activate;
    struct directory d;
    if (!directory_open(s, p->owner, &d, r))
        return;
    struct store_script *script = directory_find(&d, p->name);
    if (!role_fits(&d, p->role)) {
        op_refuse(r, ERR_INVALID, bad_role);
    } else if (!script && p->name[0]) {
        op_refuse(r, ERR_NOTFOUND, no_script);
    } else {
        const uint64_t was = sending_script(s, &d);
        role_give(&d, script, (enum script_role)p->role);
        scripts_save(s, &d, was);
    }
}

/* ---- vacation and forward ---- */

static bool settings_open(struct store *s, uint64_t account, struct directory *d, Merlion__Result *r)
{
    Merlion__ScriptOwner owner = MERLION__SCRIPT_OWNER__INIT;
    owner.account = account;
    if (s->actor)
        op_refuse(r, ERR_DENIED, "only an operator may change this setting");
    return !s->actor && directory_open(s, &owner, d, r);
}

void op_vacation_set(struct store *s, const Merlion__Command *c, Merlion__Result *r)
{
    const Merlion__VacationSet *p = c->vacation_set;
    const struct store_vacation v = {slice_str(p->subject), slice_str(p->text), p->from_ms,
                                     p->until_ms,           p->interval_s,      p->by_user};
    struct directory d;
    if (!settings_open(s, p->account, &d, r))
        return;
    if (v.subject.n > STORE_VACATION_SUBJECT_MAX || v.text.n > STORE_VACATION_TEXT_MAX) {
        op_refuse(r, ERR_TOOBIG, "the subject is limited to 900 bytes and the text to 64 KiB");
    } else if (!line_check(v.subject) || !utf8_valid(v.text)) {
        op_refuse(r, ERR_INVALID, "subject and text must be UTF-8, and the subject one line");
    } else if (v.from_ms < 0 || (v.until_ms != 0 && v.until_ms <= v.from_ms)) {
        op_refuse(r, ERR_INVALID, "the vacation must end after it begins");
    } else if (p->only_if_absent && d.sieve.vacation) {
        op_refuse(r, ERR_EXISTS, "the user has a vacation reply");
    } else {
        struct buf *b = batch_value(s);
        record_vacation_write(b, &v);
        version_replace(s, &d.sieve.vacation, v.text.n ? b : NULL);
        r->id = d.sieve.vacation;
        directory_save(s, &d);
        if (email_index_of(s, p->account))
            email_wake(s, p->account);
    }
}

/* False: one of them is not an address. */
static bool targets_join(struct store *s, const Merlion__ForwardSet *p, struct slice *targets_r)
{
    uint8_t *out = arena_alloc(&s->command_arena, p->n_targets * (ADDRESS_BYTES_MAX + 1) + 1);
    size_t n = 0;
    for (size_t i = 0; i < p->n_targets; i++) {
        struct slice target = slice_str(p->targets[i]);
        struct slice canonical;
        if (target.n > ADDRESS_BYTES_MAX || !address_check(&s->command_arena, target, &canonical))
            return false;
        memcpy(out + n, target.p, target.n + 1);
        n += target.n + 1;
    }
    *targets_r = targets_renamed(s, slice_make(out, n));
    return true;
}

static struct slice forward_targets(struct store *s, const struct directory *d)
{
    struct key k;
    struct slice v;
    struct store_forward f = {};
    if (d->sieve.forward && batch_get(s, TABLE_SCRIPT, key_u64(&k, d->sieve.forward), &v))
        (void)record_forward_read(arena_copy(&s->command_arena, v), &f);
    return f.targets;
}

void scripts_grants(struct store *s, uint64_t account, struct buf *digests)
{
    struct directory d;
    directory_load(s, (struct script_owner){.kind = SCRIPT_OWNER_ACCOUNT, .account = account}, &d);
    const uint64_t script = sending_script(s, &d);
    if (script)
        buf_put_u64(digests, script);
    for (struct slice targets = forward_targets(s, &d); targets.n > 0;)
        buf_put_u64(digests, grant_digest_to("forward", split_next(&targets, 0), 0));
}

/* Call it before the forward of `d` gets these targets. */
static void forward_revoke(struct store *s, const struct directory *d, struct slice targets)
{
    const struct attribute_owner owner = owner_account(d->sieve.owner.account);
    for (struct slice old = forward_targets(s, d); old.n > 0;)
        revocation_record(s, owner, grant_digest_to("forward", split_next(&old, 0), 0), 0);
    while (targets.n > 0)
        revocation_record(s, owner, 0, grant_digest_to("forward", split_next(&targets, 0), 0));
}

void op_forward_set(struct store *s, const Merlion__Command *c, Merlion__Result *r)
{
    const Merlion__ForwardSet *p = c->forward_set;
    struct store_forward f = {.keep = p->keep, .by_user = p->by_user};
    struct directory d;
    if (!settings_open(s, p->account, &d, r))
        return;
    if (p->n_targets > STORE_FORWARD_TARGETS_MAX) {
        op_refuse(r, ERR_TOOBIG, "a forward has at most 20 targets");
    } else if (!targets_join(s, p, &f.targets)) {
        op_refuse(r, ERR_INVALID, "a target is not a mail address");
    } else if (p->only_if_absent && d.sieve.forward) {
        op_refuse(r, ERR_EXISTS, "the user has a forward");
    } else if (p->if_version && s->st.format >= STORE_FORMAT_CONDITIONS && p->if_version != d.sieve.forward) {
        op_refuse(r, ERR_CONFLICT, "the value was changed concurrently");
    } else {
        forward_revoke(s, &d, f.targets);
        struct buf *b = batch_value(s);
        record_forward_write(b, &f);
        version_replace(s, &d.sieve.forward, f.targets.n ? b : NULL);
        r->id = d.sieve.forward;
        directory_save(s, &d);
        if (!p->if_version && !p->only_if_absent)
            dormant_place_replaced(s, owner_account(p->account), PLACE_FORWARD, SLICE_LITERAL(""));
    }
}

/* False: the account has none. The targets lie in the map. */
static bool forward_load(struct store *s, uint64_t account, struct directory *d_r, struct store_forward *f_r)
{
    struct key k;
    struct slice v;
    directory_load(s, (struct script_owner){.kind = SCRIPT_OWNER_ACCOUNT, .account = account}, d_r);
    return d_r->sieve.forward && batch_get(s, TABLE_SCRIPT, key_u64(&k, d_r->sieve.forward), &v) &&
           record_forward_read(v, f_r);
}

void forward_targets_put(struct store *s, uint64_t account, struct slice targets)
{
    struct directory d;
    struct store_forward f;
    if (!forward_load(s, account, &d, &f))
        return;
    f.targets = targets;
    struct buf *b = batch_value(s);
    record_forward_write(b, &f);
    version_replace(s, &d.sieve.forward, targets.n ? b : NULL);
    directory_save(s, &d);
}

bool forward_target_add(struct store *s, uint64_t account, struct slice target, unsigned bits)
{
    struct directory d;
    struct store_forward f = {.keep = bits & FORWARD_KEEP};
    size_t n = 0;
    (void)forward_load(s, account, &d, &f);
    for (struct slice rest = f.targets; rest.n > 0; n++)
        if (slice_ieq(place_entry_next(SYNTAX_LIST, &rest, NULL), target))
            return false;
    if (n >= STORE_FORWARD_TARGETS_MAX)
        return false;
    AUTO_BUF targets = {};
    buf_append_slice(&targets, f.targets);
    buf_append_slice(&targets, target);
    buf_append_byte(&targets, 0);
    f.targets = buf_slice(&targets);
    f.by_user = f.by_user || (bits & FORWARD_BY_USER);
    struct buf *b = batch_value(s);
    record_forward_write(b, &f);
    version_replace(s, &d.sieve.forward, b);
    directory_save(s, &d);
    return true;
}

bool retarget_forward(struct store *s, const struct retarget *t, uint64_t account)
{
    struct directory d;
    struct store_forward f;
    if (!forward_load(s, account, &d, &f) || !retarget_list(s, t, f.targets, &f.targets))
        return false;
    forward_targets_put(s, account, f.targets);
    return true;
}
