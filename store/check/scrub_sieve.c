/* The Sieve tables in a scrub: every script has an owner that exists, and the indexes and counts of keys agree. */
#include "store/check/scrub.h"
#include "store/hidden.h"
#include "store/removed_users.h"
#include "store/tables/sieve_schema.h"

struct owners {
    struct scrub *c;
    uint64_t versions;
};

static bool owner_exists(struct scrub *c, const struct script_owner *owner)
{
    struct key k;
    struct slice value;
    if (owner->kind == SCRIPT_OWNER_ACCOUNT)
        return view_get(c->v, TABLE_ACCOUNT, key_u64(&k, owner->account), &value);
    return owner->kind == SCRIPT_OWNER_CLUSTER || view_get(c->v, TABLE_DOMAIN, owner->domain, &value);
}

static bool owner_check(void *arg, const struct store_sieve *s)
{
    struct owners *o = arg;
    struct scrub *c = o->c;
    struct store_script script;
    struct store_vacation vacation;
    struct store_forward forward;
    struct slice text;
    uint64_t id = s->owner.account;
    scrub_expect(c, owner_exists(c, &s->owner), "scripts without owner", id);
    scrub_expect(c, !s->vacation || store_vacation_get(c->v, s->vacation, &vacation) == 0, "vacation", id);
    scrub_expect(c, !s->forward || store_forward_get(c->v, s->forward, &forward) == 0, "forward", id);
    for (struct slice rest = s->scripts; store_script_next(&rest, &script);)
        scrub_expect(c, store_script_text(c->v, script.version, &text) == 0 && text.n == script.size, "script", id);
    o->versions += s->count + (s->vacation != 0) + (s->forward != 0);
    return true;
}

static void hidden_check(struct owners *o, uint64_t id)
{
    struct store_sieve hidden;
    if (store_sieve_get(o->c->v, &(struct script_owner){.kind = SCRIPT_OWNER_ACCOUNT, .account = id}, &hidden) == 0)
        owner_check(o, &hidden);
}

static bool removed_check(void *owners, const struct removed_user *user)
{
    hidden_check(owners, user->id);
    return true;
}

/* Returns how many keys the account has. */
static uint64_t keys_check(struct scrub *c, uint64_t account, const struct sieve_count_record *r)
{
    struct key k;
    struct slice key;
    struct slice value;
    uint32_t keys[SIEVE_KEY_KINDS] = {0};
    uint64_t expires_ms;
    struct table_cursor *cursor = view_cursor(c->v, TABLE_SIEVE_KEY);
    for (bool has = cursor_seek(cursor, key_u64(&k, account), &key, &value); has && get_be64(key.p) == account;
         has = cursor_next(cursor, &key, &value)) {
        if (!record_valid(TABLE_SIEVE_KEY, key, value) || !record_u64_read(value, &expires_ms))
            continue; /* reported with the records */
        keys[key.p[8]]++;
        struct slice index = key_sieve_expiry(&k, account, key.p[8], (int64_t)expires_ms, key.p + SIEVE_KEY_PREFIX);
        scrub_expect(c, view_get(c->v, TABLE_SIEVE_EXPIRY, index, &value), "expiry of a Sieve key", account);
    }
    view_cursor_close(cursor);
    scrub_expect(c, memcmp(keys, r->keys, sizeof keys) == 0, "number of Sieve keys", account);
    scrub_expect(c, view_get(c->v, TABLE_SIEVE_DUE, key_pair(&k, (uint64_t)r->due_ms, account), &value),
                 "Sieve keys that are never due", account);
    scrub_expect(c, r->due_ms == 0 || view_get(c->v, TABLE_ACCOUNT, key_u64(&k, account), &value),
                 "Sieve keys without account", account);
    return (uint64_t)keys[SIEVE_KEY_VACATION] + keys[SIEVE_KEY_DUPLICATE];
}

void scrub_sieve(struct scrub *c)
{
    struct owners owners = {.c = c};
    struct sieve_count_record r;
    struct slice key;
    struct slice value;
    uint64_t keys = 0;
    store_sieve_each(c->v, NULL, owner_check, &owners);
    for (uint64_t id = 0; (id = store_hidden_next(c->v, id));)
        hidden_check(&owners, id);
    store_removed_user_each(c->v, SLICE_LITERAL(""), removed_check, &owners);
    scrub_expect(c, c->count[TABLE_SCRIPT] == owners.versions, "stray script", 0);

    struct table_cursor *cursor = view_cursor(c->v, TABLE_SIEVE_COUNT);
    for (bool has = cursor_seek(cursor, slice_make(NULL, 0), &key, &value); has;
         has = cursor_next(cursor, &key, &value))
        if (key.n == 8 && record_sieve_count_read(value, &r))
            keys += keys_check(c, get_be64(key.p), &r);
    view_cursor_close(cursor);
    scrub_expect(c,
                 c->count[TABLE_SIEVE_KEY] == keys && c->count[TABLE_SIEVE_EXPIRY] == keys &&
                     c->count[TABLE_SIEVE_DUE] == c->count[TABLE_SIEVE_COUNT],
                 "stray Sieve key", 0);
}
