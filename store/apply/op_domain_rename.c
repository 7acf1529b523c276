/* The command that renames a domain, and the steps of Upkeep that complete it (store/domains.h). Applier thread. */
#include "store/address_places.h"
#include "store/apply/attribute_state.h"
#include "store/apply/ownership_state.h"
#include "store/apply/removal_state.h"
#include "store/old_server.h"
#include "store/safe_defaults.h"
#include "store/tables/sieve_schema.h"
#include "store/apply/address_history.h"
#include "store/apply/address_release.h"

/* The work of a step, in records or addresses read. */
enum {
    WORK_PER_MESSAGE = 16, /* store.step counts messages */
    MOVE_WORK = 32,
};
/* With a longer name, a local part of 64 bytes would exceed the 254 bytes of an address. */
enum { ROOMY_NAME_MAX = 189 };

bool domain_in_rename(struct store *s, struct slice domain)
{
    struct store_domain_rename r;
    return domain_rename_get(batch_reader(s), &r) && (slice_eq(domain, r.from) || slice_eq(domain, r.to));
}

int domain_new_check(struct store *s, struct slice name, const char **why_r)
{
    *why_r = "the references to the previous domain of this name are still being changed: try again shortly";
    if (s->st.format >= STORE_FORMAT_SAFE_DEFAULTS && !domain_known(s, name) &&
        address_is_removed(batch_reader(s), name))
        return ERR_BUSY;
    *why_r = "a paired cluster is renaming this domain: try again shortly";
    return s->st.format >= STORE_FORMAT_DOMAIN_CHANGE && domain_in_rename(s, name) && !domain_known(s, name) ? ERR_BUSY
                                                                                                             : 0;
}

struct slice address_renamed(struct store *s, struct slice address)
{
    struct store_domain_rename r;
    struct slice renamed;
    bool affected = domain_rename_get(batch_reader(s), &r) &&
                    retarget_address(s, &(struct retarget){r.from, r.to}, address, &renamed);
    return affected ? renamed : address;
}

struct slice targets_renamed(struct store *s, struct slice targets)
{
    struct store_domain_rename r;
    if (domain_rename_get(batch_reader(s), &r))
        (void)retarget_list(s, &(struct retarget){r.from, r.to}, targets, &targets);
    return targets;
}

struct slice attribute_renamed(struct store *s, struct slice name, struct slice value)
{
    struct store_domain_rename r;
    const struct address_place *place = address_place_find(PLACE_ATTRIBUTE, name);
    if (place && place->on_rename == ON_RENAME_FOLLOWS && domain_rename_get(batch_reader(s), &r) &&
        retarget_list(s, &(struct retarget){r.from, r.to}, value, &value))
        value.n--; /* the last NUL */
    return value;
}

static void progress_save(struct store *s, const struct store_domain_rename *r)
{
    AUTO_BUF text = {};
    rename_string_write(&text, r);
    batch_setting_put(s, RENAME_SETTING, buf_slice(&text));
}

/* ---- the command ---- */

static int rename_check(struct store *s, const Merlion__DomainRename *d, struct retarget *t_r, const char **why_r)
{
    struct store_domain_rename running;
    *why_r = "not a domain name";
    if (!domain_check(&s->command_arena, slice_str(d->from), &t_r->from) ||
        !domain_check(&s->command_arena, slice_str(d->to), &t_r->to))
        return ERR_INVALID;
    *why_r = "the old and the new name are the same";
    if (slice_eq(t_r->from, t_r->to))
        return ERR_INVALID;
    *why_r = "the new name is too long";
    if (t_r->to.n > t_r->from.n && t_r->to.n > ROOMY_NAME_MAX)
        return ERR_INVALID;
    *why_r = "the DKIM keys are too long";
    if (d->dkim_keys.len > SETTING_VALUE_MAX)
        return ERR_TOOBIG;
    *why_r = "a domain is being renamed: try again when that is complete";
    if (domain_rename_get(batch_reader(s), &running))
        return ERR_CONFLICT;
    *why_r = "the references to a removed user are still being removed: try again shortly";
    if (removal_running(s))
        return ERR_BUSY;
    int rc = domain_primary_check(s, t_r->from, why_r);
    if (rc)
        return rc;
    /* The old server knows its users, and gets its queued mail, under the old name only. */
    struct slice old_server;
    *why_r = "the domain has an old server: complete the staged move first";
    if (batch_attribute_get(s, owner_domain(t_r->from), SLICE_LITERAL(ATTRIBUTE_OLD_SERVER), &old_server))
        return ERR_CONFLICT;
    if (slice_eq(domain_primary(batch_reader(s), t_r->to), t_r->from))
        return 0;
    *why_r = "the new name is another domain, or an alias of another domain";
    if (domain_known(s, t_r->to))
        return ERR_EXISTS;
    *why_r = "a domain has at most 100 aliases, and the old name becomes one";
    return domain_has_alias_room(s, t_r->from) ? 0 : ERR_QUOTA;
}

/* The new name may have been one of them. */
static void aliases_relink(struct store *s, const struct retarget *t)
{
    struct key k;
    struct slice rest = domain_aliases(s, t->from);
    batch_setting_put(s, key_domain_setting(&k, ALIASES_PREFIX, t->from), slice_make(NULL, 0));
    for (struct slice alias = slice_word(&rest); alias.n > 0; alias = slice_word(&rest))
        if (!slice_eq(alias, t->to))
            domain_alias_link(s, alias, t->to);
    domain_alias_link(s, t->from, t->to);
}

void op_domain_rename(struct store *s, const Merlion__Command *c, Merlion__Result *r)
{
    const Merlion__DomainRename *d = c->domain_rename;
    struct key k;
    struct retarget t;
    const char *why;
    int rc = rename_check(s, d, &t, &why);
    if (rc) {
        op_refuse(r, rc, why);
        return;
    }
    const struct ownership ownership = batch_ownership(s, t.from);
    if (ownership.epoch > 0) /* the former owner asks for it under the old name */
        ownership_put(s, t.to, ownership);
    domain_tenure_begin(s, t.to);
    batch_string_put(s, TABLE_DOMAIN, t.to, batch_string(s, TABLE_DOMAIN, t.from));
    retarget_catch_all(s, &t, t.to);
    scripts_domain_move(s, t.from, t.to);
    attributes_move(s, owner_domain(t.from), owner_domain(t.to));
    aliases_relink(s, &t);
    address_history_rename(s, t.from, t.to);
    address_release(s, t.to); /* what was released under the old name is not recorded under this one */
    retarget_settings(s, &t);
    struct slice keys = key_domain_setting(&k, "dkim.", t.to);
    if (batch_string(s, TABLE_SETTING, keys).n == 0)
        batch_setting_put(s, keys, slice_make(d->dkim_keys.data, d->dkim_keys.len));
    progress_save(s, &(struct store_domain_rename){
                         .from = t.from, .to = t.to, .no_alias = d->no_alias, .phase = RENAME_ADDRESSES});
    domain_change_record(s, &t, d->no_alias);
}

void domain_rename_follow(struct store *s, const struct retarget *t, bool no_alias)
{
    retarget_settings(s, t);
    progress_save(
        s, &(struct store_domain_rename){.from = t->from, .to = t->to, .no_alias = no_alias, .phase = RENAME_TARGETS});
}

/* ---- the steps ---- */

struct step {
    struct store *s;
    struct store_domain_rename rename;
    struct retarget retarget;
    size_t work, work_max;
};

static void address_move(struct step *st, struct slice key, struct slice value)
{
    struct store *s = st->s;
    struct key k;
    struct address_record r;
    struct slice from = address_of_key(s, key, st->rename.from);
    struct slice to = address_of_key(s, key, st->rename.to);
    bool valid = record_address_read(value, &r);
    struct account *a = valid && r.kind == ADDRESS_USER ? batch_account(s, r.account) : NULL;
    if (a) {
        st->work += account_readdress(s, a, to);
    } else if (valid && r.kind == ADDRESS_ALIAS) {
        st->work += value.n / 64;
        batch_insert(s, TABLE_ADDRESS, key_address(&k, to), arena_copy(&s->command_arena, value));
        batch_del(s, TABLE_ADDRESS, key);
        attributes_move(s, owner_alias(from), owner_alias(to));
    } else {
        batch_fail(s, ERR_CORRUPT, "address", 0);
    }
    st->work += MOVE_WORK;
    st->rename.moved++;
}

static void targets_rewrite(struct step *st, struct slice key, struct slice)
{
    st->work += retarget_alias(st->s, &st->retarget, key);
}

static void catch_all_rewrite(struct step *st, struct slice key, struct slice)
{
    retarget_catch_all(st->s, &st->retarget, key);
    st->work += WORK_PER_MESSAGE;
}

static void forward_rewrite(struct step *st, struct slice key, struct slice value)
{
    struct store_sieve sieve;
    st->work += 4;
    if (key_sieve_read(key, &sieve.owner) && record_sieve_read(value, &sieve) && sieve.forward &&
        retarget_forward(st->s, &st->retarget, sieve.owner.account))
        st->work = st->work_max;
}

static const struct {
    enum table table;
    void (*visit)(struct step *st, struct slice key, struct slice value); /* only the value lies in the map */
} phases[] = {
    [RENAME_ADDRESSES] = {TABLE_ADDRESS, address_move},
    [RENAME_TARGETS] = {TABLE_ADDRESS, targets_rewrite},
    [RENAME_CATCH_ALLS] = {TABLE_DOMAIN, catch_all_rewrite},
    [RENAME_FORWARDS] = {TABLE_SIEVE, forward_rewrite},
};

/* Visits the records of the phase from the cursor on. True: there are no more. */
static bool phase_run(struct step *st)
{
    struct store *s = st->s;
    struct slice key;
    struct slice value;
    struct slice prefix = {0};
    if (st->rename.phase == RENAME_ADDRESSES)
        prefix = slice_make(arena_str(&s->command_arena, st->rename.from), st->rename.from.n + 1);
    struct slice at = st->rename.cursor.n ? st->rename.cursor : prefix;
    while (batch_seek(s, phases[st->rename.phase].table, at, &key, &value) && key_starts(key, prefix)) {
        key = slice_make(arena_str(&s->command_arena, key), key.n);
        st->rename.cursor = key;
        const enum row_turn turn = batch_row_turn(s, phases[st->rename.phase].table, key);
        if (st->work >= st->work_max || turn == TURN_WAIT)
            return false;
        if (turn == TURN_SKIP)
            st->work++;
        else
            phases[st->rename.phase].visit(st, key, value);
        at = slice_make(key.p, key.n + 1); /* with the NUL: the least greater key */
    }
    return true;
}

static void rename_finish(struct step *st)
{
    retarget_settings(st->s, &st->retarget); /* they may have been set meanwhile */
    if (st->rename.no_alias) {
        address_history_free(st->s, st->rename.from, st->rename.to);
        retarget_srs(st->s, &st->retarget);
        if (st->s->st.format >= STORE_FORMAT_RELAY_RENAME)
            retarget_relay_senders(st->s, &st->retarget);
        if (st->s->st.format < STORE_FORMAT_DOMAIN_CHANGE ||
            (domain_is_here(st->s, st->rename.to) &&
             slice_eq(domain_primary(batch_reader(st->s), st->rename.from), st->rename.to))) /* else a peer's */
            domain_alias_drop(st->s, st->rename.from);
    }
    batch_setting_put(st->s, RENAME_SETTING, slice_make(NULL, 0));
    if (st->rename.no_alias && st->s->st.format >= STORE_FORMAT_ALIAS_REMOVAL)
        removal_begin(st->s, st->rename.from);
}

bool domain_rename_step(struct store *s, Merlion__Result *r)
{
    struct step st = {.s = s, .work_max = (size_t)s->step * WORK_PER_MESSAGE};
    if (!rename_string_read(batch_string(s, TABLE_SETTING, RENAME_SETTING), &st.rename))
        return false;
    st.retarget = (struct retarget){st.rename.from, st.rename.to};
    if (phase_run(&st)) {
        if (st.rename.phase == RENAME_FORWARDS) {
            rename_finish(&st);
            r->renamed = true;
            return true;
        }
        st.rename.phase++;
        st.rename.cursor = slice_make(NULL, 0);
    }
    progress_save(s, &st.rename);
    return true;
}
