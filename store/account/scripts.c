/* Account part: Sieve scripts, the forward, the vacation reply, and the keys that suppress repeated replies. */
#include "base/split.h"
#include "store/account/part.h"
#include "store/account/sections.h"
#include "store/account/stream.h"
#include "store/apply/sieve_state.h"
#include "store/attributes.h"
#include "store/check/scrub.h"
#include "store/reference.h"
#include "store/revocations.h"
#include "store/secured.h"

#include <stdio.h>

static void drop(struct store *s, struct account *a)
{
    scripts_drop(s, (struct script_owner){.kind = SCRIPT_OWNER_ACCOUNT, .account = a->id});
    sieve_keys_abandon(s, a->id);
}

#define S struct stream_script
#define V struct store_vacation
#define F struct stream_forward
struct stream_forward {
    struct store_forward is;
    int64_t as_of_ms; /* the time of the source */
};
const struct stream_type stream_type_script =
    STREAM_TYPE("scripts.script", TEXT(S, name), TEXT(S, text), U64(S, version), BOOL(S, active));
/* Follows a script for which script_is_suspect is true. */
static const struct stream_type suspect_type = STREAM_TYPE("scripts.suspect", TEXT(S, name));
static const struct stream_type vacation_type =
    STREAM_TYPE("scripts.vacation", TEXT(V, subject), TEXT(V, text), U64(V, from_ms), U64(V, until_ms),
                U32(V, interval_s), BOOL(V, by_user));
static const struct stream_type forward_type =
    STREAM_TYPE("scripts.forward", TEXT(F, is.targets), BOOL(F, is.keep), BOOL(F, is.by_user), U64(F, as_of_ms));

static void scripts_dump(struct account_dump *d, struct slice scripts, bool suspect)
{
    struct store_script s;
    while (d->status == 0 && store_script_next(&scripts, &s)) {
        struct stream_script script = {.name = s.name, .version = s.version, .active = s.role == SCRIPT_ACTIVE};
        if (script_is_suspect(d->view, d->account->id, &s) != suspect)
            continue;
        if (store_script_text(d->view, s.version, &script.text))
            d->status = ERR_CORRUPT;
        dump_record(d, &stream_type_script, &script);
        if (suspect)
            dump_record(d, &suspect_type, &script);
    }
}

static void dump(struct account_dump *d)
{
    struct store_sieve all;
    struct store_vacation vacation;
    struct store_forward forward;
    struct slice row;
    struct state_record state = {0};
    if (view_get(d->view, TABLE_STATE, key_state(), &row))
        view_whole(d->view, TABLE_STATE, record_state_read(row, &state));
    if (store_sieve_get(d->view, &(struct script_owner){.kind = SCRIPT_OWNER_ACCOUNT, .account = d->account->id}, &all))
        return;
    scripts_dump(d, all.scripts, true); /* first, so that the others are newer after a load too */
    scripts_dump(d, all.scripts, false);
    if (store_vacation_get(d->view, all.vacation, &vacation) == 0)
        dump_record(d, &vacation_type, &vacation);
    if (store_forward_get(d->view, all.forward, &forward) == 0)
        dump_record(d, &forward_type, &(struct stream_forward){forward, state.time_ms});
}

static int commit_if_absent(struct account_load *l, const Merlion__Command *c)
{
    int rc = load_commit(l, c, NULL);
    return rc == ERR_EXISTS ? 0 : rc;
}

/* A script that a secured account lacks may be a thief's, so it does not get its name back. */
static char *script_name(struct account_load *l, struct store_view *v, const struct stream_script *s)
{
    struct slice mark;
    struct store_sieve all;
    struct store_script present;
    char *name = arena_str(&l->arena, s->name);
    (void)store_sieve_get(v, &(struct script_owner){.kind = SCRIPT_OWNER_ACCOUNT, .account = l->account}, &all);
    if (l->is_new || store_attribute_get(v, owner_account(l->account), SLICE_LITERAL(SECURED_ATTRIBUTE), &mark) != 0 ||
        slice_istarts(s->name, SLICE_LITERAL(SUSPECT_PREFIX)) || store_script_find(&all, s->name, &present) == 0)
        return name;
    char *suspect = arena_alloc(&l->arena, STORE_SCRIPT_NAME_MAX);
    if (s->name.n <= SUSPECT_NAME_KEPT_MAX)
        snprintf(suspect, STORE_SCRIPT_NAME_MAX, SUSPECT_PREFIX "%s", name);
    else
        snprintf(suspect, STORE_SCRIPT_NAME_MAX, SUSPECT_PREFIX "%llu", (unsigned long long)s->version);
    return suspect;
}

static int script_load(struct account_load *l, const struct stream_script *s)
{
    Merlion__ScriptOwner owner = MERLION__SCRIPT_OWNER__INIT;
    Merlion__ScriptPut op = MERLION__SCRIPT_PUT__INIT;
    struct store_view *v = load_view(l);
    if (!v)
        return ERR_UNAVAILABLE;
    owner.account = l->account;
    op.owner = &owner;
    op.name = script_name(l, v, s);
    op.text = binary_of(s->text);
    const bool activates =
        l->is_new && s->active &&
        !load_is_revoked(l, l->account, grant_digest("script", s->text), "the activation of the Sieve script", s->name);
    op.role = (Merlion__ScriptRole)(activates ? SCRIPT_ACTIVE : SCRIPT_INACTIVE);
    op.only_if_absent = true;
    int rc = commit_if_absent(l, LOAD_COMMAND(SCRIPT_PUT, script_put, &op));
    if (rc != ERR_MESSAGES && rc != ERR_QUOTA)
        return rc;
    l->deferred = err_set(&l->deferred_why, rc,
                          "the mail is restored, but the user has no room for the Sieve script \"%s\"", op.name);
    return 0;
}

/* A loaded script has a new date, to which the account's mark advances. */
static int suspect_load(struct account_load *l, struct slice name)
{
    char ms[24];
    struct store_sieve all;
    struct store_script script;
    Merlion__Command command;
    if (!load_view(l))
        return ERR_UNAVAILABLE;
    (void)store_sieve_get(l->view, &(struct script_owner){.kind = SCRIPT_OWNER_ACCOUNT, .account = l->account}, &all);
    if (store_script_find(&all, name, &script) != 0 || script_is_suspect(l->view, l->account, &script))
        return 0;
    snprintf(ms, sizeof ms, "%lld", (long long)script.modified_ms);
    attributes_command_add(&l->arena, attributes_command(&l->arena, &command), owner_account(l->account),
                           SLICE_LITERAL(SECURED_ATTRIBUTE), slice_str(ms));
    return load_commit(l, &command, NULL);
}

static int vacation_load(struct account_load *l, const struct store_vacation *v)
{
    Merlion__VacationSet op = MERLION__VACATION_SET__INIT;
    op.account = l->account;
    op.subject = arena_str(&l->arena, v->subject);
    op.text = arena_str(&l->arena, v->text);
    op.from_ms = v->from_ms;
    op.until_ms = v->until_ms;
    op.interval_s = v->interval_s;
    op.by_user = v->by_user;
    op.only_if_absent = true;
    return commit_if_absent(l, LOAD_COMMAND(VACATION_SET, vacation_set, &op));
}

static int forward_load(struct account_load *l, const struct store_forward *f, int64_t as_of_ms)
{
    Merlion__ForwardSet op = MERLION__FORWARD_SET__INIT;
    char *targets[STORE_FORWARD_TARGETS_MAX];
    if (!load_view(l))
        return ERR_UNAVAILABLE;
    for (struct slice rest = f->targets; rest.n > 0 && op.n_targets < STORE_FORWARD_TARGETS_MAX;) {
        struct slice target = split_next(&rest, 0);
        if (!load_is_revoked(l, l->account, grant_digest_to("forward", target, 0), "the forward to", target) &&
            store_reference_follow(l->view, &l->arena, as_of_ms, &target))
            targets[op.n_targets++] = arena_str(&l->arena, target);
    }
    op.account = l->account;
    op.targets = targets;
    op.keep = f->keep;
    op.by_user = f->by_user;
    op.only_if_absent = true;
    return commit_if_absent(l, LOAD_COMMAND(FORWARD_SET, forward_set, &op));
}

static int load(struct account_load *l, struct stream_record record)
{
    struct stream_script script;
    struct store_vacation vacation;
    struct stream_forward forward;
    if (stream_record_read(record, &stream_type_script, &script))
        return l->is_new || l->with_scripts ? script_load(l, &script) : 0;
    if (stream_record_read(record, &suspect_type, &script))
        return l->is_new ? suspect_load(l, script.name) : 0;
    if (stream_record_read(record, &vacation_type, &vacation))
        return l->is_new ? vacation_load(l, &vacation) : 0;
    if (stream_record_read(record, &forward_type, &forward))
        return l->is_new ? forward_load(l, &forward.is, forward.as_of_ms) : 0;
    return load_reject(l, record);
}

static const struct part_stream stream = {.dump = dump, .load = load};

// clang-format off
ACCOUNT_PART(scripts,
    .usage = NOTHING("small and bounded"),
    .check = scrub_sieve,
    .drop = drop,
    .purge = NOTHING("sieve_keys_purge does it"),
    .hold = NOTHING("not mail"),
    .rename = NOTHING("keyed by the account's id"),
    .stream = &stream,
    .mirror = MIRROR_SECTIONS(&mirror_account_scripts, &mirror_sieve_keys));
