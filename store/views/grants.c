/* The stored forms of roles and API tokens (store/grants.h). Any thread. */
#include "store/grants.h"

#include "store/views/ownership.h"

#include <inttypes.h>
#include <stdio.h>

enum { RECORD_PLAIN = 1, RECORD_WITH_MAKER = 2 };

struct slice role_key(uint64_t account, char key_r[ROLE_KEY_SIZE])
{
    snprintf(key_r, ROLE_KEY_SIZE, ROLE_PREFIX "%016" PRIx64, account);
    return slice_str(key_r);
}

uint64_t role_key_account(struct slice key)
{
    uint8_t id[sizeof(uint64_t)];
    bool valid = key.n == ROLE_KEY_SIZE - 1 && hex_decode(slice_from(key, strlen(ROLE_PREFIX)), id, sizeof id) == 0;
    return valid ? get_be64(id) : 0;
}

struct slice role_stored(struct store_view *v, uint64_t account)
{
    char key[ROLE_KEY_SIZE];
    struct slice stored;
    store_attribute_get(v, owner_cluster(), role_key(account, key), &stored);
    return stored;
}

bool role_is_stale(struct store_view *v, struct slice key)
{
    struct store_account a;
    uint64_t account = role_key_account(key);
    return store_account_get(v, account, &a) == ERR_NOTFOUND && !view_hides_owner(v, owner_account(account));
}

struct grant_scope grant_scope_of(struct slice grant, struct slice domain_id)
{
    struct reader in = {.in = grant};
    bool is_known = read_u8(&in) == GRANT_VERSION;
    struct grant_scope scope = {.role = read_bytes(&in, grant.n)};
    bool is_confined = read_u8(&in) != 0;
    for (unsigned n = read_u8(&in); n > 0; n--) {
        bool is_it = slice_eq(read_exact(&in, sizeof(uint64_t)), domain_id);
        (void)read_bytes(&in, grant.n);
        scope.has_domain |= is_it;
        scope.has_others |= !is_it;
    }
    return is_known && is_confined && !in.failed ? scope : (struct grant_scope){scope.role, .has_others = true};
}

void token_record_encode(const struct token_record *t, struct buf *out)
{
    buf_put_u8(out, t->maker ? RECORD_WITH_MAKER : RECORD_PLAIN);
    if (t->maker)
        buf_put_u64(out, t->maker);
    buf_append(out, t->hash.b, sizeof t->hash.b);
    buf_put_u64(out, (uint64_t)t->created_ms);
    buf_put_u64(out, (uint64_t)t->expires_ms);
    buf_put_bytes(out, t->created_by);
    buf_append_slice(out, t->grant);
}

bool token_record_decode(struct slice stored, struct token_record *t_r)
{
    struct reader r = {.in = stored};
    uint8_t version = read_u8(&r);
    bool known = version == RECORD_PLAIN || version == RECORD_WITH_MAKER;
    t_r->maker = version == RECORD_WITH_MAKER ? read_u64(&r) : 0;
    struct slice hash = read_exact(&r, sizeof t_r->hash.b);
    t_r->created_ms = (int64_t)read_u64(&r);
    t_r->expires_ms = (int64_t)read_u64(&r);
    t_r->created_by = read_bytes(&r, TOKEN_ACTOR_MAX);
    t_r->grant = r.in;
    if (!known || r.failed || (version == RECORD_WITH_MAKER && t_r->maker == 0))
        return false;
    memcpy(t_r->hash.b, hash.p, hash.n);
    return true;
}

bool token_is_only_for(struct slice stored, struct slice domain_id)
{
    struct token_record t;
    return token_record_decode(stored, &t) && grant_is_only_there(grant_scope_of(t.grant, domain_id));
}

static bool token_count(void *arg, struct slice, struct slice)
{
    ++*(unsigned *)arg;
    return true;
}

unsigned store_token_count(struct store_view *v)
{
    unsigned n = 0;
    store_attribute_each(v, owner_cluster(), SLICE_LITERAL(TOKEN_PREFIX), SLICE_LITERAL(""), token_count, &n);
    return n;
}
