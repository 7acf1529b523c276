/* The dirty set (dirty.h): maps the rows that were written between two rounds to accounts. */
#include "store/mirror/dirty.h"

#include "base/order.h"
#include "store/copy/delta.h"
#include "store/domains.h"
#include "store/grants.h"
#include "store/tables/attribute_schema.h"
#include "store/tables/sieve_schema.h"

#include <search.h>

static const uint64_t NO_ACCOUNT = 0, ANY_ACCOUNT = UINT64_MAX;

struct dirty_account {
    uint64_t id;
    uint64_t due_until; /* a round; 0: it is not in the list */
    uint64_t copy;      /* the target's id; 0: unknown */
};
struct dirty_holder {
    uint64_t id, account;
};

static void *node_find(void *const *tree, uint64_t id)
{
    void **node = tfind(&id, tree, order_u64);
    return node ? *node : NULL;
}

/* A node begins with its id. */
static void *node_add(void **tree, uint64_t id, size_t size)
{
    void **node = tsearch(&id, tree, order_u64);
    if (!node)
        mem_lacking(0);
    if (*node == &id)
        *node = memcpy(mem_zalloc(size), &id, sizeof id);
    return *node;
}

void mirror_dirty_close(struct mirror_dirty *d)
{
    tdestroy(d->accounts, mem_free);
    tdestroy(d->holders, mem_free);
    mem_free(d->due);
}

/* ---- whose row it is ---- */

static uint64_t mailbox_account(const struct mirror_place *p, uint64_t mailbox)
{
    struct mailbox_record m;
    return mirror_mailbox_read(p, mailbox, &m) ? m.account : NO_ACCOUNT; /* its row in table name has gone too */
}

static uint64_t attribute_account(const struct mirror_dirty *d, uint64_t holder, struct slice name)
{
    const struct dirty_holder *known = node_find(&d->holders, holder); /* a new one is a new row of table holder */
    if (known)
        return known->account;
    if (key_starts(name, SLICE_LITERAL(ROLE_PREFIX)))
        return role_key_account(name);
    return slice_eq(name, SLICE_LITERAL(DOMAIN_ID_ATTRIBUTE)) ? ANY_ACCOUNT : NO_ACCOUNT;
}

/* The settings that change often, and only together with the rows that they are about. */
static uint64_t setting_account(struct slice name)
{
    static const char *const prefixes[] = {"kept.edited.", "mirror.", "modseq.offset", "revocations/", "sieve.changed"};
    for (size_t i = 0; i < sizeof prefixes / sizeof *prefixes; i++)
        if (key_starts(name, slice_str(prefixes[i])))
            return NO_ACCOUNT;
    return ANY_ACCOUNT;
}

/* The compiler names a table that has no case. */
#pragma GCC diagnostic error "-Wswitch"
static uint64_t row_account(const struct mirror_dirty *d, const struct mirror_place *p, enum table t, struct slice key)
{
    struct key k;
    struct attribute_owner holder;
    struct script_owner scripts;
    // clang-format off
    switch (t) {
    case TABLE_ACCOUNT: case TABLE_NAME: case TABLE_SHARE: case TABLE_SHARED: case TABLE_RIGHTS: case TABLE_QUEUE_RATE:
    case TABLE_SIEVE_KEY: case TABLE_SIEVE_COUNT: case TABLE_EMAIL: case TABLE_DAV: case TABLE_GLOBAL_ID:
        return get_be64(key.p);
    case TABLE_MAILBOX: case TABLE_USAGE: case TABLE_KEPT: case TABLE_EXPUNGED: case TABLE_ORIGIN: case TABLE_UIDL:
    case TABLE_NOTE:
    /* These are keyed by a part or a reader's runs. If that is no mailbox, the row of the mailbox or reader changes too. */
    case TABLE_MESSAGE: case TABLE_CHANGE: case TABLE_MARK: case TABLE_RUNS:
        return mailbox_account(p, get_be64(key.p));
    case TABLE_READER:
        return mailbox_account(p, get_be64(key.p + 8));
    case TABLE_CHORE:
        return key.p[0] == CHORE_HIDDEN ? get_be64(key.p + 1) : NO_ACCOUNT;
    case TABLE_SIEVE:
        return key_sieve_read(key, &scripts) && scripts.kind == SCRIPT_OWNER_ACCOUNT ? scripts.account : NO_ACCOUNT;
    case TABLE_HOLDER:
        return key_holder_read(key, &k, &holder) && holder.kind == OWNER_ACCOUNT ? holder.account : NO_ACCOUNT;
    case TABLE_ATTRIBUTE:
        return attribute_account(d, get_be64(key.p), slice_from(key, 8));
    case TABLE_ADDRESS: /* shares, grants and tokens are mirrored only for the accounts of the domain */
        return key_starts(key, mirror_address_prefix(&k, p->domain)) ? ANY_ACCOUNT : NO_ACCOUNT;
    case TABLE_SETTING:
        return setting_account(key);
    /* What sections read of these never changes, */
    case TABLE_CONTENT: case TABLE_SUMMARY: case TABLE_SCRIPT:
    /* only sections that every round compares read these, */
    case TABLE_DOMAIN: case TABLE_SCHEDULE:
    /* and these are not mirrored. */
    case TABLE_POSITION: case TABLE_STATE: case TABLE_MEMBER: case TABLE_BOOT: case TABLE_REQUEST: case TABLE_HASH:
    case TABLE_QUEUE: case TABLE_QUEUE_LEG: case TABLE_QUEUE_ATTEMPT: case TABLE_QUEUE_DUE: case TABLE_QUEUE_LEASE:
    case TABLE_QUEUE_NEXT: case TABLE_DESTINATION: case TABLE_QUEUE_STATE: case TABLE_RECENT: case TABLE_OLDEST:
    case TABLE_SIEVE_EXPIRY: case TABLE_SIEVE_DUE: case TABLE_TIERING: case TABLE_PACK: case TABLE_LOCATION:
    case TABLE_LINGER: case TABLE_AUDIT: case TABLE_AUDIT_ID: case TABLE_EMAIL_DUE: case TABLE_OWNERSHIP:
        return NO_ACCOUNT;
    case TABLE_N:
        break;
    }
    // clang-format on
    return ANY_ACCOUNT;
}

/* ---- rounds ---- */

void mirror_dirty_add(struct mirror_dirty *d, uint64_t account)
{
    struct dirty_account *a = node_find(&d->accounts, account); /* a new one is a new row of table address */
    if (!a)
        return;
    if (d->due_n == d->due_capacity) {
        d->due_capacity = 2 * d->due_capacity + 64;
        d->due = mem_realloc(d->due, d->due_capacity * sizeof(struct dirty_account *));
    }
    if (!a->due_until)
        d->due[d->due_n++] = a;
    a->due_until = d->round + 1;
}

void mirror_dirty_add_all(struct mirror_dirty *d)
{
    d->full_until = d->round + 1;
}

static bool goes_on(void *)
{
    return true;
}

/* A round may have seen a value that was changed back later, so such rows count too. False: any account may have changed. */
static bool changes_add(struct mirror_dirty *d, const struct mirror_place *p, const struct store_position *now)
{
    const struct delta_order order = {d->store, p->view, d->position, *now, goes_on, .keeps_undone = true};
    struct store_delta *delta;
    struct delta_row row;
    uint64_t account = NO_ACCOUNT;
    if (!d->store || d->round == 1 || d->position.format != now->format || store_delta_open(&order, &delta))
        return false;
    while (account != ANY_ACCOUNT && store_delta_next(delta, &row)) {
        struct key room;
        struct slice key;
        enum table t;
        ENSURE(place_read(row.key.p[0], slice_from(row.key, 1), &t, &room, &key));
        account = row_account(d, p, t, key);
        mirror_dirty_add(d, account);
    }
    store_delta_close(&delta);
    return account != ANY_ACCOUNT;
}

/* What has changed is compared in this round and the next, because the pages of the domain's sections can affect it. */
void mirror_dirty_begin(struct mirror_dirty *d, const struct mirror_place *p)
{
    struct store_position now = {0};
    size_t n = 0;
    d->round++;
    for (size_t i = 0; i < d->due_n; i++)
        if (d->due[i]->due_until >= d->round)
            d->due[n++] = d->due[i];
        else
            d->due[i]->due_until = 0;
    d->due_n = n;
    if (store_view_position(p->view, &now) || !changes_add(d, p, &now))
        mirror_dirty_add_all(d);
    d->position = now;
    d->round_n = d->due_n;
    d->is_full = d->full_until >= d->round;
}

uint64_t mirror_dirty_at(const struct mirror_dirty *d, size_t n)
{
    return n < d->round_n ? d->due[n]->id : 0;
}

void mirror_dirty_visit(struct mirror_dirty *d, const struct mirror_place *p)
{
    struct key k;
    struct slice value;
    struct holder_record r;
    node_add(&d->accounts, p->account, sizeof(struct dirty_account));
    if (view_get(p->view, TABLE_HOLDER, key_holder(&k, owner_account(p->account)), &value) &&
        view_whole(p->view, TABLE_HOLDER, record_holder_read(value, &r)))
        ((struct dirty_holder *)node_add(&d->holders, r.id, sizeof(struct dirty_holder)))->account = p->account;
}

bool mirror_dirty_copy_is_same(struct mirror_dirty *d, uint64_t account, uint64_t copy)
{
    struct dirty_account *a = node_find(&d->accounts, account);
    const bool is_same = copy && (!a->copy || a->copy == copy);
    a->copy = copy;
    return is_same;
}
