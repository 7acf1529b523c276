#include "node/core/settings/journal.h"

#include "base/auto.h"
#include "node/core/runtime/address.h"
#include "node/core/settings/settings.h"

static bool elsewhere(struct slice address, struct journal *j)
{
    if (address.n == 0 || address.n >= sizeof j->elsewhere.text)
        return false;
    memcpy(j->elsewhere.text, address.p, address.n);
    j->elsewhere.text[address.n] = 0;
    j->elsewhere.n = address.n + 1;
    j->elsewhere.count = 1;
    j->n = 0;
    return true;
}

enum resolve journal_resolve(struct store_view *v, struct slice address, struct journal *j)
{
    char text[ADDRESS_TEXT_MAX], known[ADDRESS_TEXT_MAX];
    address = slice_str(address_ascii(address, text));
    enum resolve r = store_resolve(v, slice_str(address_to_find(v, address, known)), j->accounts,
                                   RECIPIENT_ACCOUNTS_MAX, &j->n, &j->elsewhere);
    return r == RESOLVE_FOREIGN && (slice_find(address, '@') == address.n || !elsewhere(address, j)) ? RESOLVE_UNKNOWN
                                                                                                     : r;
}

bool journal_find(struct store_view *v, struct journal *j)
{
    struct slice address = setting_value(v, SETTING_JOURNAL_TO);
    if (address.n == 0)
        return false;
    enum resolve r = journal_resolve(v, address, j);
    return r == RESOLVE_FOREIGN || r == RESOLVE_LOCAL;
}

bool journal_unresolved(struct store_view *v, struct journal *j)
{
    return elsewhere(slice_trim(setting_value(v, SETTING_JOURNAL_TO)), j);
}

bool journal_is_broken(struct store_view *v)
{
    if (setting_value(v, SETTING_JOURNAL_TO).n == 0)
        return false;
    AUTO_FREE struct journal *j = mem_alloc(sizeof *j);
    return !journal_find(v, j);
}

bool journal_is_required(struct store_view *v)
{
    return setting_equals(v, SETTING_JOURNAL_REQUIRED, "yes");
}
