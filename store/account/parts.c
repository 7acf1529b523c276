/* The table of account parts, made from store/account_parts.def, and the events that the store itself sends to them. */
#include "store/account_parts.h"
#include "store/apply/state.h"

#define PART(id, leave, reinstate, secure, owns) extern const struct account_part account_part_##id;
#include "store/account_parts.def"
#undef PART

const struct account_part *const account_parts[] = {
#define PART(id, leave, reinstate, secure, owns) &account_part_##id,
#include "store/account_parts.def"
#undef PART
    NULL,
};
enum { PARTS = sizeof account_parts / sizeof(struct account_part *) - 1 };

/* ---- owners ---- */

/* The compiler names a table that has no owner, or two. */
#pragma GCC diagnostic error "-Wswitch"
const struct account_part *account_part_of_table(unsigned table)
{
#define TABLE(name) case TABLE_##name:
#define ATTRIBUTE(pattern)
#define PART(id, leave, reinstate, secure, owns) owns return &account_part_##id;
    switch ((enum table)table) {
#include "store/account_parts.def"
    case TABLE_N:
#include "store/account/cluster.def"
        break;
    }
#undef PART
#undef ATTRIBUTE
#undef TABLE
    return NULL;
}

static const char *const *const attributes[PARTS] = {
#define TABLE(name)
#define ATTRIBUTE(pattern) pattern,
#define PART(id, leave, reinstate, secure, owns) (const char *const[]){owns NULL},
#include "store/account_parts.def"
};

static bool any_matches(const char *const *patterns, struct slice name)
{
    for (; *patterns; patterns++) {
        struct slice p = slice_str(*patterns);
        if (p.p[p.n - 1] == '*' ? key_starts(name, slice_first(p, p.n - 1)) : slice_eq(name, p))
            return true;
    }
    return false;
}

const struct account_part *account_part_of_attribute(struct slice name)
{
    for (size_t i = 0; i < PARTS; i++)
        if (any_matches(attributes[i], name))
            return account_parts[i];
    return NULL;
}

/* ---- events ---- */

struct account_usage account_parts_usage(const struct usage_source *source)
{
    struct account_usage sum = {0};
    for (size_t i = 0; i < PARTS; i++)
        if (account_parts[i]->usage)
            account_parts[i]->usage(source, &sum);
    return sum;
}

struct account_usage batch_account_usage(struct store *s, const struct account *a)
{
    return account_parts_usage(&(struct usage_source){.account = a->id, .record = &a->usage, .batch = s});
}

void account_parts_check(struct scrub *c)
{
    for (size_t i = 0; i < PARTS; i++)
        if (account_parts[i]->check)
            account_parts[i]->check(c);
}

void account_parts_drop(struct store *s, struct account *a)
{
    for (size_t i = 0; i < PARTS; i++)
        if (account_parts[i]->drop)
            account_parts[i]->drop(s, a);
    chore_add(s, CHORE_ACCOUNT, a->id);
}

bool account_parts_purge(struct store *s, uint64_t account)
{
    unsigned left = s->step;
    for (size_t i = PARTS; i-- > 0;)
        if (account_parts[i]->purge && !account_parts[i]->purge(s, account, &left))
            return false;
    return true;
}

void account_parts_hold(struct store *s, struct account *a, bool held)
{
    for (size_t i = 0; i < PARTS; i++)
        if (account_parts[i]->hold)
            account_parts[i]->hold(s, a, held);
}

size_t account_parts_rename(struct store *s, struct account *a, struct slice old_address)
{
    size_t work = 0;
    for (size_t i = 0; i < PARTS; i++)
        if (account_parts[i]->rename)
            work += account_parts[i]->rename(s, a, old_address);
    return work;
}
