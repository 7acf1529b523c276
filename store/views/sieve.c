/* Reads of Sieve scripts, settings and keys (store/sieve.h). Any thread. */
#include "store/domains.h"
#include "store/hidden.h"
#include "store/tables/env.h"
#include "store/tables/sieve_schema.h"
#include "store/tables/text.h"
#include "store/views/ownership.h"

/* Is there an owner of this kind, or (exact false) of this or a later one? */
static bool owner_exists(struct store_view *v, enum script_owner_kind kind, bool exact)
{
    struct table_cursor c;
    struct slice key;
    struct slice value;
    uint8_t first = (uint8_t)kind;
    if (table_cursor_open(&c, v->txn, v->env, TABLE_SIEVE))
        return true; /* the lookups that follow will tell */
    bool found = cursor_seek(&c, slice_make(&first, 1), &key, &value) && (!exact || key.p[0] == first);
    table_cursor_close(&c);
    return found;
}

bool store_sieve_in_use(struct store_view *v)
{
    return owner_exists(v, SCRIPT_OWNER_CLUSTER, false);
}

int store_sieve_get(struct store_view *v, const struct script_owner *owner, struct store_sieve *s_r)
{
    struct key k;
    struct slice value;
    struct script_owner given = *owner; /* may lie in *s_r */
    if (given.kind == SCRIPT_OWNER_DOMAIN)
        given.domain = store_domain_primary(v, given.domain);
    s_r->owner = given;
    if (view_get(v, TABLE_SIEVE, key_sieve(&k, &given), &value) &&
        view_whole(v, TABLE_SIEVE, record_sieve_read(value, s_r)))
        return 0;
    *s_r = (struct store_sieve){.owner = given};
    return ERR_NOTFOUND;
}

static bool owner_acts(struct store_view *v, struct script_owner owner)
{
    struct store_sieve s;
    return store_sieve_get(v, &owner, &s) == 0 &&
           (s.active.version || s.before.version || s.after.version || s.vacation || s.forward);
}

bool store_sieve_applies(struct store_view *v, uint64_t account)
{
    struct key k;
    struct slice value;
    struct account_record a;
    if (owner_acts(v, (struct script_owner){.kind = SCRIPT_OWNER_ACCOUNT, .account = account}) ||
        owner_acts(v, (struct script_owner){.kind = SCRIPT_OWNER_CLUSTER}))
        return true;
    return owner_exists(v, SCRIPT_OWNER_DOMAIN, true) && view_get(v, TABLE_ACCOUNT, key_u64(&k, account), &value) &&
           view_whole(v, TABLE_ACCOUNT, record_account_read(value, &a)) &&
           owner_acts(v, (struct script_owner){.kind = SCRIPT_OWNER_DOMAIN, .domain = address_domain(a.address)});
}

void store_sieve_each(struct store_view *v, const struct script_owner *after,
                      bool (*each)(void *arg, const struct store_sieve *s), void *arg)
{
    struct key k;
    struct slice key;
    struct slice value;
    struct store_sieve s;
    struct slice from = after ? key_sieve(&k, after) : slice_make(NULL, 0);
    struct table_cursor *c = view_cursor(v, TABLE_SIEVE);
    for (bool has = cursor_seek(c, from, &key, &value); has; has = cursor_next(c, &key, &value)) {
        if (slice_eq(key, from))
            continue;
        if (!view_whole(v, TABLE_SIEVE, key_sieve_read(key, &s.owner) && record_sieve_read(value, &s)))
            break;
        if (s.owner.kind == SCRIPT_OWNER_DOMAIN && view_hides_domain(v, s.owner.domain))
            continue;
        if (!(s.owner.kind == SCRIPT_OWNER_ACCOUNT && store_account_is_hidden(v, s.owner.account)) && !each(arg, &s))
            break;
    }
    view_cursor_close(c);
}

/* A version of another kind is not found. */
static bool version_get(struct store_view *v, uint64_t version, enum script_kind kind, struct slice *value_r)
{
    struct key k;
    return view_get(v, TABLE_SCRIPT, key_u64(&k, version), value_r) && view_whole(v, TABLE_SCRIPT, value_r->n >= 2) &&
           (value_r->p[1] == SCRIPT_KIND_DATED_TEXT ? SCRIPT_KIND_TEXT : value_r->p[1]) == kind;
}

int store_script_text(struct store_view *v, uint64_t version, struct slice *text_r)
{
    struct slice value;
    bool found = version_get(v, version, SCRIPT_KIND_TEXT, &value) &&
                 view_whole(v, TABLE_SCRIPT, record_script_read(value, text_r));
    return found ? 0 : ERR_NOTFOUND;
}

int store_vacation_get(struct store_view *v, uint64_t version, struct store_vacation *vacation_r)
{
    struct slice value;
    bool found = version_get(v, version, SCRIPT_KIND_VACATION, &value) &&
                 view_whole(v, TABLE_SCRIPT, record_vacation_read(value, vacation_r));
    return found ? 0 : ERR_NOTFOUND;
}

int store_forward_get(struct store_view *v, uint64_t version, struct store_forward *forward_r)
{
    struct slice value;
    bool found = version_get(v, version, SCRIPT_KIND_FORWARD, &value) &&
                 view_whole(v, TABLE_SCRIPT, record_forward_read(value, forward_r));
    return found ? 0 : ERR_NOTFOUND;
}

bool store_sieve_key_present(struct store_view *v, uint64_t account, enum sieve_key_kind kind,
                             const uint8_t key[SIEVE_KEY_SIZE], int64_t now_ms)
{
    struct key k;
    struct slice value;
    struct state_record st = {0};
    uint64_t expires_ms = 0;
    if (!view_get(v, TABLE_SIEVE_KEY, key_sieve_key(&k, account, kind, key), &value) ||
        !view_whole(v, TABLE_SIEVE_KEY, record_u64_read(value, &expires_ms)))
        return false;
    if (view_get(v, TABLE_STATE, key_state(), &value))
        view_whole(v, TABLE_STATE, record_state_read(value, &st));
    return (int64_t)expires_ms > now_ms && (int64_t)expires_ms > st.time_ms;
}
