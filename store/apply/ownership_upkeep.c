/* The steps of Upkeep that purge a copy of a domain, or renew its identifiers (store/ownership.h). The addresses of a purged copy
 * live on in another cluster, so references to them stay. */
#include "store/apply/attribute_state.h"
#include "store/apply/move_hooks.h"
#include "store/apply/ownership_state.h"
#include "store/apply/rename_state.h"
#include "store/apply/sieve_state.h"
#include "store/tables/ownership_schema.h"

enum { ADDRESS_WORK = 16 }; /* in messages, which store.step counts */

/* The row that is left defers a delivery whose recipient was accepted before the switch. */
static void account_purge(struct store *s, struct account *a)
{
    struct key k;
    batch_string_put(s, TABLE_OWNERSHIP, key_purged_account(&k, a->id), SLICE_LITERAL(""));
    account_erase(s, a);
}

static void domain_purge(struct store *s, struct slice domain)
{
    struct key k;
    for (struct slice aliases = domain_aliases(s, domain); aliases.n > 0;) {
        const struct slice alias = slice_word(&aliases);
        batch_string_put(s, TABLE_OWNERSHIP, key_domain_setting(&k, OWNERSHIP_ALIAS, alias), domain);
        domain_alias_drop(s, alias);
    }
    if (domain_known(s, domain))
        domain_name_drop(s, domain);
    scripts_drop(s, (struct script_owner){.kind = SCRIPT_OWNER_DOMAIN, .domain = domain});
    domain_tokens_drop(s, domain);
    attributes_drop(s, owner_domain(domain));
    batch_setting_put(s, key_domain_setting(&k, "dkim.", domain), slice_make(NULL, 0));
}

/* Returns the work done. */
static size_t address_visit(struct store *s, bool purges, struct slice key, struct slice value)
{
    struct address_record r = {0};
    if (!record_address_read(value, &r))
        batch_fail(s, ERR_CORRUPT, "address", 0);
    struct account *a = r.kind == ADDRESS_USER ? batch_account(s, r.account) : NULL;
    if (a) {
        (purges ? account_purge : account_identifiers_renew)(s, a);
    } else if (purges) {
        batch_del(s, TABLE_ADDRESS, key);
        attributes_drop(s, owner_alias(address_of_key(s, key, slice_first(key, slice_find(key, 0)))));
    }
    return ADDRESS_WORK + (a ? a->r.names : 0);
}

bool ownership_upkeep(struct store *s)
{
    struct slice work, key, value;
    if (!batch_first(s, TABLE_OWNERSHIP, SLICE_LITERAL(OWNERSHIP_WORK), &work, &value))
        return false;
    work = slice_make(arena_str(&s->command_arena, work), work.n);
    const struct slice domain = slice_make(work.p + 1, work.n - 1), prefix = slice_make(domain.p, domain.n + 1);
    struct ownership o = batch_ownership(s, domain);
    const bool purges = o.state == OWNERSHIP_PURGING;
    struct slice at = batch_string(s, TABLE_OWNERSHIP, work);
    for (size_t done = 0; batch_seek(s, TABLE_ADDRESS, at.n ? at : prefix, &key, &value) && key_starts(key, prefix);) {
        if (done >= s->step) {
            batch_string_put(s, TABLE_OWNERSHIP, work, at);
            return true;
        }
        at = slice_make(arena_str(&s->command_arena, key), key.n + 1); /* with the NUL: the least greater key */
        done += address_visit(s, purges, slice_first(at, key.n), value);
    }
    if (purges)
        domain_purge(s, domain);
    o.state = purges ? OWNERSHIP_AWAY : OWNERSHIP_HERE;
    ownership_put(s, domain, o);
    return true;
}
