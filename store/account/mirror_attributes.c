/* Mirrors the attributes of accounts, aliases and the domain. A value moves unchanged, unless the table `exceptions` has it. */
#include "base/varint.h"
#include "store/account/sections.h"
#include "store/address_release.h"
#include "store/apply/attribute_state.h"
#include "store/tables/attribute_schema.h"
#include "store/tables/global_id_schema.h"

/* ---- values with local ids ---- */

/* Grants name a domain by this id, so a peer must not choose it. */
static bool domain_id_export(const struct mirror_place *, struct slice, struct buf *out)
{
    buf_put_u8(out, 1);
    return true;
}

static bool domain_id_import(const struct mirror_place *p, struct slice, struct buf *out)
{
    buf_printf(out, "%llu %lld", (unsigned long long)p->store->modseq, (long long)p->store->st.time_ms);
    struct body_hash hash = body_hash_of(buf_slice(out));
    buf_clear(out);
    buf_put_u64(out, get_le64(hash.b) | 1);
    return true;
}

/* A part of an import's map begins with version, account, source and mailbox (node/transfer/import/map.h). */
static bool map_convert(const struct mirror_place *p, struct slice value, bool is_import, struct buf *out)
{
    struct reader in = {.in = value};
    buf_put_varint(out, read_varint(&in));
    uint64_t account = read_varint(&in);
    buf_put_varint(out, is_import ? p->account : 0);
    buf_put_varint(out, read_varint(&in));
    uint64_t given = read_varint(&in);
    uint64_t global = is_import ? given : id_global(p->reader, ID_MAILBOX, p->account, given);
    uint64_t local = mirror_mailbox_local(p, p->account, global);
    buf_put_varint(out, is_import ? local : global);
    buf_append_slice(out, in.in);
    return !in.failed && local && (is_import || account == p->account);
}

static bool map_export(const struct mirror_place *p, struct slice value, struct buf *out)
{
    return map_convert(p, value, false, out);
}

static bool map_import(const struct mirror_place *p, struct slice value, struct buf *out)
{
    return map_convert(p, value, true, out);
}

#define STAYS(reason) NULL, NULL
static const struct exception {
    const char *prefix;
    value_converter *export, *import;
} exceptions[] = {
    {DOMAIN_ID_ATTRIBUTE, domain_id_export, domain_id_import},
    {"import-map.", map_export, map_import},
    {"leaver.api-token/", token_export, token_import},
    {"web.logins", STAYS("a cookie is for one host")},
    {"one-time-link", STAYS("its URL names this cluster")},
    {"calendar-link/", STAYS("its URL names this cluster")},
    {"directory.passwords", STAYS("only for ending this cluster's sessions")},
    {"user-changes", STAYS("its sync tokens are refused, and the first reader starts a new log")},
    {"usage.users", STAYS("counted again")},
    {"migration.", STAYS("a migration blocks the move")},
    {"dormant", STAYS("it names places outside the domain, which a peer must not change")},
    {"move.", STAYS("about this cluster's copy")},
};

static bool value_convert(const struct mirror_place *p, struct slice name, struct slice value, bool is_import,
                          struct buf *out)
{
    for (size_t i = 0; i < sizeof exceptions / sizeof *exceptions; i++) {
        value_converter *convert = is_import ? exceptions[i].import : exceptions[i].export;
        if (key_starts(name, slice_str(exceptions[i].prefix)))
            return convert && convert(p, value, out);
    }
    buf_append_slice(out, value);
    return true;
}

/* ---- any owner ---- */

struct walk {
    const struct mirror_place *place;
    struct mirror_scan *scan;
    struct attribute_owner owner;
    struct slice prefix; /* of the items' keys */
    struct slice end;    /* the first name that is left out; empty: none */
    bool is_stopped;
};

static bool attribute_emit(void *arg, struct slice name, struct slice value)
{
    struct walk *w = arg;
    struct key k;
    if (w->end.n && slice_cmp(name, w->end) >= 0)
        return false;
    struct slice key = mirror_row_key(&k, w->prefix, name);
    if (key.n == 0 || slice_eq(name, SLICE_LITERAL(RELEASED_ATTRIBUTE))) /* that has its own section */
        return true;
    bool moves = value_convert(w->place, name, value, false, &w->scan->value);
    if (!moves)
        buf_clear(&w->scan->value);
    w->is_stopped = (moves || place_is_target(w->place)) && !value_emit(w->scan, key);
    return !w->is_stopped;
}

static bool range_scan(struct walk w, struct slice first, struct slice end)
{
    struct slice value;
    w.end = end;
    if (w.prefix.n == 0 && slice_cmp(w.scan->from, first) > 0)
        first = w.scan->from;
    if (store_attribute_get(w.place->view, w.owner, first, &value) != 0 || attribute_emit(&w, first, value))
        store_attribute_each(w.place->view, w.owner, SLICE_LITERAL(""), first, attribute_emit, &w);
    return !w.is_stopped;
}

bool alias_attributes_scan(const struct mirror_place *p, struct mirror_scan *scan, struct slice alias,
                           struct slice prefix)
{
    const struct walk w = {.place = p, .scan = scan, .owner = owner_alias(alias), .prefix = prefix};
    return range_scan(w, SLICE_LITERAL(""), SLICE_LITERAL(""));
}

void attribute_store(struct store *s, struct attribute_owner owner, struct slice name, struct slice value)
{
    enum { UNCOUNTED = 8 }; /* that apply sets even at the limit */
    struct slice old;
    if (attribute_name_valid(name) && value.n <= ATTRIBUTE_VALUE_MAX &&
        (batch_attribute_get(s, owner, name, &old) ||
         batch_attribute_count(s, owner) < store_attributes_max(owner.kind) + UNCOUNTED))
        batch_attribute_set(s, owner, name, value);
}

void attribute_put(const struct mirror_place *p, struct attribute_owner owner, struct slice name, struct slice value)
{
    AUTO_BUF stored = {};
    if (value_convert(p, name, value, true, &stored))
        attribute_store(p->store, owner, name, buf_slice(&stored));
}

/* ---- accounts and the domain. The maps of imports grow with the mail, and so are a section of their own ---- */

#define IMPORTS_END SLICE_LITERAL("import.")

static struct attribute_owner owner_of(const struct mirror_place *p)
{
    return p->account ? owner_account(p->account) : owner_domain(p->domain);
}

static void others_scan(const struct mirror_place *p, struct mirror_scan *scan)
{
    const struct walk w = {.place = p, .scan = scan, .owner = owner_of(p)};
    if (!p->account)
        range_scan(w, SLICE_LITERAL(""), SLICE_LITERAL(""));
    else if (range_scan(w, SLICE_LITERAL(""), SLICE_LITERAL(IMPORTS_PREFIX)))
        range_scan(w, IMPORTS_END, SLICE_LITERAL(""));
}

static void imports_scan(const struct mirror_place *p, struct mirror_scan *scan)
{
    range_scan((struct walk){.place = p, .scan = scan, .owner = owner_of(p)}, SLICE_LITERAL(IMPORTS_PREFIX),
               IMPORTS_END);
}

static void no_summary(const struct mirror_place *, struct buf *)
{
}

static void item_put(const struct mirror_place *p, const struct mirror_item *item)
{
    if (p->account || domain_known(p->store, p->domain))
        attribute_put(p, owner_of(p), item->key, item->value);
}

static void item_remove(const struct mirror_place *p, struct slice key)
{
    batch_attribute_set(p->store, owner_of(p), key, SLICE_LITERAL(""));
}

#define WRITERS .put = item_put, .remove = item_remove
const struct mirror_section mirror_account_attributes = {
    .name = "attributes", .scope = MIRROR_ACCOUNT, .has_secrets = true, .scan = others_scan, WRITERS};
const struct mirror_section mirror_domain_attributes = {
    .name = "domain.attributes", .scope = MIRROR_DOMAIN, .has_secrets = true, .scan = others_scan, WRITERS};
const struct mirror_section mirror_imports = {.name = "imports",
                                              .scope = MIRROR_ACCOUNT,
                                              .arg = IMPORTS_STAMP_ATTRIBUTE,
                                              .scan = imports_scan,
                                              WRITERS,
                                              .changes = stamp_changes,
                                              .summary = no_summary};

/* ---- stamps ---- */

void stamp_changes(const struct mirror_place *p, uint64_t since, struct mirror_changes *c)
{
    struct reader in = {0};
    (void)store_attribute_get(p->view, owner_account(p->account), slice_str(p->section->arg), &in.in);
    if (read_u64(&in) > since)
        mirror_changed(c, SLICE_LITERAL(""), SLICE_LITERAL(""));
}
