/* Account part: the account's address, its aliases and its memberships of lists. */
#include "store/account/part.h"
#include "store/account/stream.h"
#include "store/account_names.h"
#include "store/apply/address_history.h"
#include "store/apply/address_release.h"
#include "store/apply/domain_limits.h"
#include "store/apply/ownership_state.h"
#include "store/apply/removal_state.h"
#include "store/hidden.h"

#include <stdio.h>

void account_address_end(struct store *s, struct account *a)
{
    if (account_removed(s, a->id))
        return;
    domain_users_remove(s, a->r.address);
    address_release(s, a->r.address);
    if (account_is_writable(s, a->id) && !account_hidden(s, a->id)) /* otherwise only a copy goes */
        address_history_end(s, a->r.address);
}

static size_t address_move(struct store *s, struct account *a, struct slice old_address)
{
    struct key k;
    batch_del(s, TABLE_ADDRESS, key_address(&k, old_address));
    struct buf *b = batch_value(s);
    record_address_write(b, &(struct address_record){.kind = ADDRESS_USER, .account = a->id});
    batch_insert(s, TABLE_ADDRESS, key_address(&k, a->r.address), buf_slice(b));
    return 0;
}

/* ---- the stream has the aliases that lead to the account ---- */

struct alias {
    struct slice address;
    bool is_list; /* it has other targets too */
};
static const struct stream_type alias_type =
    STREAM_TYPE("addresses.alias", TEXT(struct alias, address), BOOL(struct alias, is_list));

struct tally {
    unsigned own, others;
};

static struct tally targets_tally(struct store_view *v, struct slice targets, const struct store_account *account)
{
    struct tally t = {0};
    for (struct slice target; targets.n > 0; targets = slice_from(targets, target.n + 1)) {
        target = slice_first(targets, slice_find(targets, 0));
        if (store_text_leads_only_to(v, target, account))
            t.own++;
        else
            t.others++;
    }
    return t;
}

static bool alias_dump(void *arg, struct slice address, struct slice targets)
{
    struct account_dump *d = arg;
    struct tally t = targets_tally(d->view, targets, d->account);
    return t.own == 0 || dump_record(d, &alias_type, &(struct alias){address, t.others > 0});
}

static void dump(struct account_dump *d)
{
    if (d->order->with_aliases)
        store_alias_each(d->view, SLICE_LITERAL(""), alias_dump, d);
}

static int target_add(struct account_load *l, struct slice alias, struct slice target)
{
    Merlion__AliasAdd op = MERLION__ALIAS_ADD__INIT;
    op.address = arena_str(&l->arena, alias);
    op.targets = &(char *){arena_str(&l->arena, target)};
    op.n_targets = 1;
    op.keep = true;
    int rc = load_commit_swept(l, LOAD_COMMAND(ALIAS_ADD, alias_add, &op), NULL);
    return rc == ERR_EXISTS || rc == ERR_CONFLICT ? 0 : rc; /* it has changed, or its domain has been renamed */
}

static void list_report(struct load_totals *t, struct slice alias)
{
    size_t used = strlen(t->list_names);
    if (used + alias.n + sizeof ", " <= sizeof t->list_names)
        (void)snprintf(t->list_names + used, sizeof t->list_names - used, "%s%.*s", used ? ", " : "", (int)alias.n,
                       (const char *)alias.p);
    t->lists_left++;
}

/* An alias is given back if it has had no target since the removal. The account does not rejoin lists, because it may have been
 * taken off them on purpose. */
static int load(struct account_load *l, struct stream_record record)
{
    struct alias alias;
    struct store_account account;
    struct slice targets;
    if (!stream_record_read(record, &alias_type, &alias))
        return load_reject(l, record);
    if (!load_view(l))
        return ERR_UNAVAILABLE;
    if (!l->is_new || store_account_get_any(l->view, l->account, &account) ||
        store_alias_find(l->view, alias.address, &targets))
        return 0;
    if (!alias.is_list && targets.n == 0)
        return target_add(l, alias.address, account.address);
    if (targets_tally(l->view, targets, &account).own == 0)
        list_report(l->totals, alias.address);
    return 0;
}

static const struct part_stream stream = {.dump = dump, .load = load};

// clang-format off
ACCOUNT_PART(addresses,
    .usage = NOTHING("small and bounded"),
    .check = NOTHING("checked with the account's mail"),
    .drop = account_address_end,
    .purge = NOTHING("the sweep of store/removal.h does it"),
    .hold = NOTHING("not mail"),
    .rename = address_move,
    .stream = &stream,
    .mirror = NOTHING("the domain's sections have them"));
