/* Maintains the revocation lists (store/revocations.h). Applier thread. */
#include "store/account_identity.h"
#include "store/apply/attribute_state.h"
#include "store/apply/rename_state.h"
#include "store/apply/revocation_state.h"
#include "store/grants.h"
#include "store/safe_defaults.h"
#include "store/tables/domain_schema.h"

#include <inttypes.h>
#include <stdio.h>

/* Prefixes of the attributes whose earlier values may grant more than the present one. */
static const char watched[] = "app-password totp login-networks protocol. suspended list.send "
                              "directory.ldap directory.oidc";
/* The attributes that a restore takes from the time of the removal, and not from the backup. */
static const char limits[] = "login-networks app-password-policy credentials.revoked protocol.imap protocol.pop3 "
                             "protocol.submission protocol.managesieve protocol.jmap protocol.dav protocol.webmail";

/* A copy, which survives writes. */
static struct revocations list_load(struct store *s, struct slice name)
{
    char key[REVOCATIONS_KEY_SIZE];
    return revocations_read(arena_copy(&s->command_arena, batch_string(s, TABLE_SETTING, revocations_key(name, key))));
}

static void list_save(struct store *s, struct slice name, struct revocations list)
{
    char key[REVOCATIONS_KEY_SIZE];
    AUTO_BUF record = {};
    if (list.digests.n > REVOCATIONS_MAX * sizeof(uint64_t))
        list.digests = slice_from(list.digests, list.digests.n - REVOCATIONS_MAX * sizeof(uint64_t));
    if (list.digests.n > 0 || list.password)
        revocations_write(&list, &record);
    batch_setting_put(s, revocations_key(name, key), buf_slice(&record));
}

/* Appends the digests of `ended`, and then takes out those of `given`. Both are lists without a record. */
static void list_edit(struct store *s, struct slice name, struct slice ended, struct slice given)
{
    struct revocations list = list_load(s, name);
    const struct revocations adding = {.digests = ended};
    const struct revocations taking = {.digests = given};
    const struct slice parts[] = {list.digests, ended};
    AUTO_BUF after = {};
    for (size_t i = 0; i < 2; i++)
        for (struct reader in = {.in = parts[i]}; in.in.n >= sizeof(uint64_t);) {
            const uint64_t digest = read_u64(&in);
            if (digest && !revocations_have(&taking, digest) && !revocations_have(&taking, grant_digest_left(digest)) &&
                (i == 1 || !revocations_have(&adding, digest)))
                buf_put_u64(&after, digest);
        }
    if (!slice_eq(list.digests, buf_slice(&after))) {
        list.digests = buf_slice(&after);
        list_save(s, name, list);
    }
}

/* As account_ref_make. */
static struct slice identity_of(struct store *s, const struct account *a)
{
    char text[IDENTITY_TEXT_SIZE];
    const struct slice inherited = batch_string(s, TABLE_SETTING, slice_str(account_identity_setting(a->id, text)));
    (void)snprintf(text, sizeof text, "%" PRIu64 " %" PRId64, a->id, a->r.created_ms);
    return arena_copy(&s->command_arena, inherited.n ? inherited : slice_str(text));
}

static void owner_edit(struct store *s, struct attribute_owner owner, struct slice ended, struct slice given)
{
    if (s->st.format < STORE_FORMAT_SAFE_DEFAULTS)
        return;
    const struct account *a = owner.kind == OWNER_ACCOUNT ? batch_account(s, owner.account) : nullptr;
    if (a) {
        list_edit(s, identity_of(s, a), ended, given);
        list_edit(s, a->r.address, SLICE_LITERAL(""), given);
    } else if (owner.kind != OWNER_ACCOUNT) {
        list_edit(s, owner.kind == OWNER_CLUSTER ? SLICE_LITERAL("cluster") : owner.name, ended, given);
    }
}

void revocation_record(struct store *s, struct attribute_owner owner, uint64_t ended, uint64_t given)
{
    uint8_t both[2][sizeof(uint64_t)];
    put_le64(both[0], ended);
    put_le64(both[1], given);
    if (ended != given)
        owner_edit(s, owner, slice_make(both[0], sizeof ended), slice_make(both[1], sizeof given));
}

static bool is_watched(struct slice name)
{
    for (struct slice prefixes = slice_str(watched); prefixes.n > 0;)
        if (key_starts(name, slice_word(&prefixes)))
            return true;
    return false;
}

static void attribute_grants(struct slice name, struct slice value, struct buf *digests)
{
    struct slice entry;
    size_t offset = 0;
    for (uint64_t d; (d = attribute_grant_next(name, value, &offset, &entry));)
        buf_put_u64(digests, d);
    if (slice_eq(name, SLICE_LITERAL("totp")) && recovery_codes_find(value).n > 0)
        buf_put_u64(digests, grant_digest("recovery-codes", recovery_codes_find(value)));
}

void revocation_of_attribute(struct store *s, struct attribute_owner owner, struct slice name, struct slice value)
{
    uint8_t id[sizeof(uint64_t)];
    struct slice values[2] = {{}, value};
    struct buf digests[2] = {};
    const bool is_role = owner.kind == OWNER_CLUSTER && key_starts(name, SLICE_LITERAL(ROLE_PREFIX)) &&
                         hex_decode(slice_from(name, strlen(ROLE_PREFIX)), id, sizeof id) == 0;
    if (!is_role && !is_watched(name))
        return;
    (void)batch_attribute_get(s, owner, name, &values[0]);
    for (size_t i = 0; i < 2; i++)
        attribute_grants(is_role ? SLICE_LITERAL("role") : name, values[i], &digests[i]);
    owner_edit(s, is_role ? owner_account(get_be64(id)) : owner, buf_slice(&digests[0]), buf_slice(&digests[1]));
    buf_close(&digests[0]);
    buf_close(&digests[1]);
}

void revocation_of_password(struct store *s, const struct account *a, struct slice hash, bool is_rehash)
{
    const uint64_t old = grant_digest("password", a->r.password);
    const uint64_t new = grant_digest("password", hash);
    if (key_starts(a->r.password, SLICE_LITERAL("!"))) /* a restore's marker */
        return;
    revocation_record(s, owner_account(a->id), old, new);
    if (is_rehash)
        revocation_record(s, owner_account(a->id), old ^ new, 0);
}

void revocation_of_reference(struct store *s, struct slice address, struct slice referrer)
{
    struct key k;
    uint8_t digest[sizeof(uint64_t)];
    put_le64(digest, grant_digest_left(grant_digest_of_referrer(referrer)));
    if (s->st.format >= STORE_FORMAT_SAFE_DEFAULTS)
        list_edit(s, address_at(&k, address, domain_primary(batch_reader(s), address_domain(address))),
                  slice_make(digest, sizeof digest), SLICE_LITERAL(""));
}

static void grants_leave(struct store *s, const struct account *a)
{
    char key[ROLE_KEY_SIZE];
    struct slice value;
    AUTO_BUF grants = {};
    shares_grants(s, a->id, &grants);
    scripts_grants(s, a->id, &grants);
    if (batch_attribute_get(s, owner_cluster(), role_key(a->id, key), &value))
        attribute_grants(SLICE_LITERAL("role"), value, &grants);
    if (batch_attribute_get(s, owner_account(a->id), SLICE_LITERAL("app-passwords"), &value))
        attribute_grants(SLICE_LITERAL("app-passwords"), value, &grants);
    AUTO_BUF left = {};
    for (struct reader in = {.in = buf_slice(&grants)}; in.in.n > 0;)
        buf_put_u64(&left, grant_digest_left(read_u64(&in)));
    list_edit(s, a->r.address, buf_slice(&left), SLICE_LITERAL(""));
}

void revocation_of_user(struct store *s, const struct account *a)
{
    AUTO_BUF kept = {};
    struct slice value;
    if (s->st.format < STORE_FORMAT_SAFE_DEFAULTS || account_hidden(s, a->id))
        return;
    grants_leave(s, a);
    const struct slice identity = identity_of(s, a);
    const uint64_t password = grant_digest("password", a->r.password);
    /* The password of an earlier removal has not returned with the user, unless it is this one. */
    revocation_record(s, owner_account(a->id), list_load(s, identity).password, password);
    revocation_record(s, owner_account(a->id), list_load(s, a->r.address).password, password);
    struct revocations list = list_load(s, identity);
    for (struct slice names = slice_str(limits), name; (name = slice_word(&names)).n > 0;)
        if (batch_attribute_get(s, owner_account(a->id), name, &value)) {
            buf_put_bytes(&kept, name);
            buf_put_bytes(&kept, value);
        }
    (void)batch_attribute_get(s, owner_account(a->id), SLICE_LITERAL("totp"), &value);
    list.factor = attribute_grant_next(SLICE_LITERAL("totp"), value, &(size_t){}, &value);
    list.state = a->r.state;
    list.password = password;
    list.limits = buf_slice(&kept);
    list_save(s, identity, list);
    list_edit(s, a->r.address, list.digests, SLICE_LITERAL(""));
    list.digests = list_load(s, a->r.address).digests;
    list_save(s, a->r.address, list);
}
