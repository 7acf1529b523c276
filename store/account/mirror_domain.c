/* The sections of a mirror that belong to the domain itself (store/mirror/section.h): its names, DKIM keys and aliases. */
#include "base/order.h"
#include "store/account/dav_mirror.h"
#include "store/account/sections.h"
#include "store/address_release.h"
#include "store/apply/arrival.h"
#include "store/apply/attribute_state.h"
#include "store/apply/rename_state.h"
#include "store/pair_route.h"
#include "store/tables/address_history_schema.h"

#include <stdlib.h>

#define DKIM_PREFIX "dkim."

/* The domain and its alias domains, sorted. */
static size_t names_list(const struct mirror_place *p, struct slice names[1 + DOMAIN_ALIASES_MAX])
{
    size_t n = 0;
    struct slice rest = store_domain_aliases(p->view, p->domain);
    for (struct slice name = p->domain; name.n > 0 && n <= DOMAIN_ALIASES_MAX; name = slice_word(&rest))
        names[n++] = name;
    qsort(names, n, sizeof *names, order_slice);
    return n;
}

/* ---- names: the rows of table domain ---- */

static void names_scan(const struct mirror_place *p, struct mirror_scan *scan)
{
    struct slice names[1 + DOMAIN_ALIASES_MAX];
    for (size_t i = 0, n = names_list(p, names); i < n; i++) {
        struct mirror_item item = {.key = names[i]};
        if (table_string(p->reader, TABLE_DOMAIN, names[i], &item.value) && !mirror_emit(scan, &item))
            return;
    }
}

static bool name_is_free(const struct mirror_place *p, struct slice name)
{
    struct slice canonical;
    if (!domain_check(&p->store->command_arena, name, &canonical) || !slice_eq(name, canonical))
        return false;
    uint64_t owner = pair_route_find(p->view, name).cluster;
    if (owner && owner != store_ownership(p->view, p->domain).peer)
        return false;
    unsigned state = store_ownership(p->view, name).state;
    return !domain_known(p->store, name) && (state == OWNERSHIP_ABSENT || state == OWNERSHIP_AWAY);
}

static void names_put(const struct mirror_place *p, const struct mirror_item *item)
{
    struct store *s = p->store;
    struct slice catch_all = SLICE_LITERAL("");
    domain_tenure_begin(s, p->domain);
    if (!domain_known(s, p->domain))
        batch_string_put(s, TABLE_DOMAIN, p->domain, catch_all);
    if (slice_eq(item->key, p->domain)) {
        if (item->value.n == 0 || address_check(&s->command_arena, item->value, &catch_all))
            batch_string_put(s, TABLE_DOMAIN, p->domain, catch_all);
    } else if (name_is_free(p, item->key) && domain_has_alias_room(s, p->domain)) {
        domain_alias_link(s, item->key, p->domain);
    }
}

static void names_remove(const struct mirror_place *p, struct slice key)
{
    if (!slice_eq(key, p->domain))
        domain_alias_drop(p->store, key);
}

static const struct mirror_section domain_names = {
    .name = "domain.names", .scope = MIRROR_DOMAIN, .scan = names_scan, .put = names_put, .remove = names_remove};

/* ---- since when each name has had its owner ---- */

static void tenures_scan(const struct mirror_place *p, struct mirror_scan *scan)
{
    struct slice row;
    struct slice names[1 + DOMAIN_ALIASES_MAX];
    for (size_t i = 0, n = names_list(p, names); i < n && table_string(p->reader, TABLE_DOMAIN, names[i], &row); i++) {
        buf_put_u64(&scan->value, domain_tenure_id(p->reader, names[i]));
        if (!value_emit(scan, names[i]))
            return;
    }
}

static void tenures_put(const struct mirror_place *p, const struct mirror_item *item)
{
    struct slice names[1 + DOMAIN_ALIASES_MAX];
    const size_t n = names_list(p, names);
    if (bsearch(&item->key, names, n, sizeof *names, order_slice) && domain_known(p->store, item->key) &&
        item->value.n == 8 && get_le64(item->value.p) <= INT64_MAX)
        domain_tenure_arrive(p->store, item->key, get_le64(item->value.p));
}

static const struct mirror_section tenures = {
    .name = "domain.since", .scope = MIRROR_DOMAIN, .scan = tenures_scan, .put = tenures_put};

/* ---- DKIM keys: a setting for each name ---- */

static void settings_scan(const struct mirror_place *p, struct mirror_scan *scan)
{
    struct key k;
    struct slice names[1 + DOMAIN_ALIASES_MAX];
    for (size_t i = 0, n = names_list(p, names); i < n; i++) {
        struct mirror_item item = {.key = key_domain_setting(&k, DKIM_PREFIX, names[i])};
        if (store_setting_get(p->view, item.key, &item.value) == 0 && !mirror_emit(scan, &item))
            return;
    }
}

static void settings_put(const struct mirror_place *p, const struct mirror_item *item)
{
    struct key k;
    struct slice names[1 + DOMAIN_ALIASES_MAX];
    bool is_its_own = false;
    for (size_t i = 0, n = names_list(p, names); i < n; i++)
        is_its_own |= slice_eq(item->key, key_domain_setting(&k, DKIM_PREFIX, names[i]));
    if (is_its_own && item->value.n <= SETTING_VALUE_MAX)
        batch_setting_put(p->store, item->key, item->value);
}

static void settings_remove(const struct mirror_place *p, struct slice key)
{
    batch_setting_put(p->store, key, SLICE_LITERAL(""));
}

static const struct mirror_section dkim_keys = {.name = "domain.dkim",
                                                .scope = MIRROR_DOMAIN,
                                                .has_secrets = true,
                                                .scan = settings_scan,
                                                .put = settings_put,
                                                .remove = settings_remove};

/* ---- addresses. Key: the local part and a NUL; for an attribute of an alias, also its name ---- */

struct address {
    struct key buffer;
    struct slice text;
    struct address_record record; /* kind 0: it is unused */
};

static struct slice address_compose(const struct mirror_place *p, struct slice local, struct key *k)
{
    struct key at;
    return mirror_row_key(k, local, key_domain_setting(&at, "@", p->domain));
}

static bool address_of_item(const struct mirror_place *p, struct slice key, struct address *a_r)
{
    struct key k;
    struct slice value;
    struct slice given = address_compose(p, slice_first(key, slice_find(key, 0)), &a_r->buffer);
    a_r->record = (struct address_record){0};
    return domain_known(p->store, p->domain) && address_check(&p->store->command_arena, given, &a_r->text) &&
           slice_eq(address_domain(a_r->text), p->domain) &&
           (!batch_get(p->store, TABLE_ADDRESS, key_address(&k, a_r->text), &value) ||
            record_address_read(value, &a_r->record));
}

typedef bool address_emitter(const struct mirror_place *p, struct mirror_scan *scan, const struct address *a,
                             struct slice key);

static void addresses_scan(const struct mirror_place *p, struct mirror_scan *scan, address_emitter *emit)
{
    struct key k[3];
    struct slice key;
    struct slice value;
    struct address a;
    struct slice prefix = mirror_row_key(&k[0], p->domain, SLICE_LITERAL("\0"));
    struct slice from = slice_first(slice_first(scan->from, slice_find(scan->from, 0)), KEY_MAX - prefix.n);
    struct table_cursor *c = view_cursor(p->view, TABLE_ADDRESS);
    for (bool has = cursor_seek(c, mirror_row_key(&k[1], prefix, from), &key, &value); has && key_starts(key, prefix);
         has = cursor_next(c, &key, &value)) {
        struct slice local = slice_from(key, prefix.n);
        a.text = address_compose(p, local, &a.buffer);
        if (view_whole(p->view, TABLE_ADDRESS, record_address_read(value, &a.record)) &&
            !emit(p, scan, &a, mirror_row_key(&k[2], local, SLICE_LITERAL("\0"))))
            break;
    }
    view_cursor_close(c);
}

static bool alias_emit(const struct mirror_place *p, struct mirror_scan *scan, const struct address *a,
                       struct slice key)
{
    return a->record.kind != ADDRESS_ALIAS ||
           (mirror_emit(scan, &(struct mirror_item){.key = key, .value = a->record.targets}) &&
            alias_attributes_scan(p, scan, a->text, key));
}

static void aliases_scan(const struct mirror_place *p, struct mirror_scan *scan)
{
    addresses_scan(p, scan, alias_emit);
}

bool targets_valid(struct store *s, struct slice targets, unsigned max)
{
    struct slice canonical;
    for (; targets.n > 0; targets = slice_from(targets, slice_find(targets, 0) + 1))
        if (max-- == 0 || !address_check(&s->command_arena, slice_first(targets, slice_find(targets, 0)), &canonical))
            return false;
    return true;
}

static void aliases_put(const struct mirror_place *p, const struct mirror_item *item)
{
    struct key k;
    struct address a;
    struct slice name = slice_from(item->key, slice_find(item->key, 0) + 1);
    if (!address_of_item(p, item->key, &a) || a.record.kind == ADDRESS_USER)
        return;
    if (name.n > 0 && a.record.kind == ADDRESS_ALIAS)
        attribute_put(p, owner_alias(a.text), name, item->value);
    if (name.n > 0 || !targets_valid(p->store, item->value, ALIAS_TARGETS_MAX))
        return;
    struct buf *b = batch_value(p->store);
    record_address_write(b, &(struct address_record){.kind = ADDRESS_ALIAS, .targets = item->value});
    batch_put(p->store, TABLE_ADDRESS, key_address(&k, a.text), buf_slice(b));
}

static void aliases_remove(const struct mirror_place *p, struct slice key)
{
    struct key k;
    struct address a;
    struct slice name = slice_from(key, slice_find(key, 0) + 1);
    if (!address_of_item(p, key, &a) || a.record.kind != ADDRESS_ALIAS)
        return;
    if (name.n > 0) {
        batch_attribute_set(p->store, owner_alias(a.text), name, SLICE_LITERAL(""));
        return;
    }
    batch_del(p->store, TABLE_ADDRESS, key_address(&k, a.text));
    attributes_drop(p->store, owner_alias(a.text));
}

static const struct mirror_section aliases = {
    .name = "aliases", .scope = MIRROR_DOMAIN, .scan = aliases_scan, .put = aliases_put, .remove = aliases_remove};

/* ---- when each address was last released (store/address_release.h) ---- */

static struct attribute_owner holder_of(const struct address *a)
{
    return a->record.kind == ADDRESS_ALIAS ? owner_alias(a->text) : owner_account(a->record.account);
}

static bool release_emit(const struct mirror_place *p, struct mirror_scan *scan, const struct address *a,
                         struct slice key)
{
    struct mirror_item item = {.key = key};
    if (place_is_target(p))
        return store_attribute_get(p->view, holder_of(a), SLICE_LITERAL(RELEASED_ATTRIBUTE), &item.value) != 0 ||
               mirror_emit(scan, &item);
    store_address_releases_write(p->view, a->text, &scan->value);
    return value_emit(scan, key);
}

static void releases_scan(const struct mirror_place *p, struct mirror_scan *scan)
{
    addresses_scan(p, scan, release_emit);
}

static void releases_put(const struct mirror_place *p, const struct mirror_item *item)
{
    struct address a;
    if (address_of_item(p, item->key, &a) && a.record.kind)
        attribute_store(p->store, holder_of(&a), SLICE_LITERAL(RELEASED_ATTRIBUTE), item->value);
}

static void releases_remove(const struct mirror_place *p, struct slice key)
{
    releases_put(p, &(struct mirror_item){.key = key});
}

static const struct mirror_section releases = {.name = "releases",
                                               .scope = MIRROR_DOMAIN,
                                               .is_by_user = true,
                                               .scan = releases_scan,
                                               .put = releases_put,
                                               .remove = releases_remove};

/* ---- who has had each address (store/address_history.h) ---- */

static bool history_convert(const struct mirror_place *, struct mirror_scan *, struct mirror_item *item)
{
    return record_bytes_read(item->value, &item->value);
}

static void history_scan(const struct mirror_place *p, struct mirror_scan *scan)
{
    struct key prefix;
    mirror_rows_scan(p, scan, TABLE_SETTING, address_history_prefix(p->reader, &prefix, p->domain), history_convert);
}

static void history_put(const struct mirror_place *p, const struct mirror_item *item)
{
    struct key prefix;
    struct key k;
    if (item->key.n == ADDRESS_HISTORY_HASH_DIGITS && (item->value.n == 0 || address_history_is_valid(item->value)))
        batch_setting_put(p->store,
                          mirror_row_key(&k, address_history_prefix(p->reader, &prefix, p->domain), item->key),
                          item->value);
}

static void history_remove(const struct mirror_place *p, struct slice key)
{
    history_put(p, &(struct mirror_item){.key = key});
}

static const struct mirror_section history = {.name = "address.history",
                                              .scope = MIRROR_DOMAIN,
                                              .scan = history_scan,
                                              .put = history_put,
                                              .remove = history_remove};

const struct mirror_section *const mirror_domain_sections[] = {
    &domain_names,
    &tenures,
    &dkim_keys,
    &mirror_domain_attributes,
    &mirror_domain_scripts,
    &mirror_tokens,
    &aliases,
    &releases,
    &history,
    &dav_job_section,
    NULL,
};
