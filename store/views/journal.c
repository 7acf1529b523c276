#include "store/views/journal.h"

#include "store/domains.h"
#include "store/tables/text.h"

struct journal_scope journal_scope_get(struct store_view *v)
{
    struct journal_scope s = {.view = v};
    struct slice to;
    s.on = store_setting_get(v, SLICE_LITERAL("journal.to"), &to) == 0 && to.n > 0;
    if (s.on && store_setting_get(v, SLICE_LITERAL("journal.of"), &s.of))
        s.of = slice_make(NULL, 0);
    return s;
}

static bool is_listed(struct slice rest, struct slice address)
{
    while (rest.n) {
        struct slice word = slice_first(rest, slice_find(rest, ' '));
        if (slice_ieq(word, address) || slice_ieq(word, address_domain(address)))
            return true;
        rest = slice_trim(slice_from(rest, word.n));
    }
    return false;
}

bool journal_scope_has(const struct journal_scope *s, struct slice address)
{
    struct slice of = slice_trim(s->of);
    AUTO_ARENA a = {};
    if (!s->on || of.n == 0)
        return s->on;
    if (is_listed(of, address))
        return true;
    /* In a domain alias, or a user whom a domain rename has not moved yet. */
    struct slice primary = store_address_primary(s->view, &a, arena_lower(&a, address));
    return !slice_ieq(primary, address) && is_listed(of, primary);
}

bool store_journal_has(struct store_view *v, uint64_t account, struct slice sender)
{
    struct journal_scope s = journal_scope_get(v);
    struct store_account a;
    return journal_scope_has(&s, sender) ||
           (s.on && store_account_get(v, account, &a) == 0 && journal_scope_has(&s, a.address));
}
