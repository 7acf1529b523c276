#include "node/directory/ldap/mapping.h"

#include "base/hash.h"
#include "protocol/admin/size.h"

#include <stdio.h>

enum { ID_MAX = 255, ACCOUNT_DISABLE = 2, ACCOUNT_LOCKOUT = 0x10 /* bits of userAccountControl */ };
#define SECONDS_1601_TO_1970 INT64_C(11644473600)

static bool is_named(const char *attribute, const char *name)
{
    return slice_ieq(slice_str(attribute), slice_str(name));
}

/* ---- queries ---- */

static struct ldap_query query_make(const char *base, const char *filter, const char **attributes)
{
    return (struct ldap_query){
        .base = base, .filter = filter, .attributes = attributes, .attribute_n = LDAP_QUERY_ATTRIBUTES};
}

struct ldap_query ldap_users_query(const struct ldap_config *config, const char *attributes[LDAP_QUERY_ATTRIBUTES])
{
    for (int i = 0; i < LDAP_FIELD_COUNT; i++)
        attributes[i] = i == LDAP_FIELD_MEMBERS ? NULL : config->attributes[i];
    bool active_directory = is_named(attributes[LDAP_FIELD_DISABLED], "userAccountControl");
    attributes[LDAP_QUERY_EXPIRES] = active_directory ? "accountExpires" : NULL;
    attributes[LDAP_QUERY_LOCKOUT] = NULL;
    return query_make(config->base, config->user_filter, attributes);
}

struct ldap_query ldap_groups_query(const struct ldap_config *config, const char *attributes[LDAP_QUERY_ATTRIBUTES])
{
    for (int i = 0; i < LDAP_FIELD_COUNT; i++)
        attributes[i] = config->attributes[i];
    attributes[LDAP_FIELD_QUOTA] = attributes[LDAP_FIELD_DISABLED] = NULL;
    attributes[LDAP_FIELD_PASSWORD_STAMP] = attributes[LDAP_QUERY_EXPIRES] = attributes[LDAP_QUERY_LOCKOUT] = NULL;
    return query_make(config->group_base, config->group_filter, attributes);
}

/* ---- values ---- */

static struct slice first_value(const struct ldap_entry *entry, int field)
{
    return entry->attributes[field].n ? entry->attributes[field].values[0] : SLICE_LITERAL("");
}

static struct slice id_read(struct slice value)
{
    for (size_t i = 0; i < value.n; i++)
        if (value.p[i] < ' ' || value.p[i] > '~')
            return SLICE_LITERAL("");
    return value.n <= ID_MAX ? value : SLICE_LITERAL("");
}

/* proxyAddresses has values such as "smtp:ann@example.org", "SIP:ann@example.org" and "X500:/o=Example". */
static void alias_add(struct ldap_record *r, struct slice value)
{
    const struct slice smtp = SLICE_LITERAL("smtp:");
    if (slice_istarts(value, smtp))
        value = slice_from(value, smtp.n);
    value = slice_trim(value);
    if (value.n && slice_find(value, ':') == value.n && !slice_ieq(value, r->address))
        r->aliases[r->alias_n++] = value;
}

static void addresses_read(const struct ldap_entry *entry, struct arena *a, struct ldap_record *r)
{
    const struct ldap_values *own = &entry->attributes[LDAP_FIELD_ADDRESS];
    const struct ldap_values *more = &entry->attributes[LDAP_FIELD_ALIASES];
    r->address = slice_trim(first_value(entry, LDAP_FIELD_ADDRESS));
    r->aliases = arena_alloc(a, (own->n + more->n + 1) * sizeof *r->aliases);
    for (size_t i = 1; i < own->n; i++)
        alias_add(r, own->values[i]);
    for (size_t i = 0; i < more->n; i++)
        alias_add(r, more->values[i]);
}

static bool quota_read(const char *attribute, struct slice value, uint64_t *bytes_r)
{
    if (!slice_istarts(slice_str(attribute), SLICE_LITERAL("mDB")))
        return value.n && size_parse((const char *)value.p, bytes_r) == 0;
    /* Exchange's mDBStorageQuota, mDBOverQuotaLimit and mDBOverHardQuotaLimit count kibibytes. */
    if (slice_u64(value, INT64_MAX / 1024, bytes_r) != 0)
        return false;
    *bytes_r *= 1024;
    return true;
}

static bool is_disabled(const char *attribute, struct slice value)
{
    static const char *const words[] = {"true", "yes", "1", "disabled", "inactive", "locked"};
    uint64_t flags;
    if (is_named(attribute, "userAccountControl"))
        return slice_u64(value, UINT32_MAX, &flags) == 0 && (flags & ACCOUNT_DISABLE);
    /* slapo-ppolicy(5): any other time is a lockout after wrong passwords, which anybody can cause. */
    if (is_named(attribute, "pwdAccountLockedTime"))
        return slice_istarts(value, SLICE_LITERAL("00000101"));
    for (size_t i = 0; i < sizeof words / sizeof *words; i++)
        if (slice_ieq(value, slice_str(words[i])))
            return true;
    return false;
}

static bool is_disabled_unknown(const char *attribute, struct slice value)
{
    uint64_t flags;
    return is_named(attribute, "userAccountControl") && slice_u64(value, UINT32_MAX, &flags) != 0;
}

/* accountExpires counts 100 ns since 1601; 0 and INT64_MAX mean never. */
static bool has_expired(struct slice value, int64_t now_ms)
{
    uint64_t ticks;
    return slice_u64(value, INT64_MAX, &ticks) == 0 && ticks > 0 &&
           (int64_t)(ticks / 10000000) - SECONDS_1601_TO_1970 <= now_ms / 1000;
}

void ldap_record_read(const struct ldap_config *config, const struct ldap_entry *entry, int64_t now_ms, struct arena *a,
                      struct ldap_record *record_r)
{
    *record_r = (struct ldap_record){
        .id = id_read(first_value(entry, LDAP_FIELD_ID)),
        .name = first_value(entry, LDAP_FIELD_NAME),
        .password_stamp = first_value(entry, LDAP_FIELD_PASSWORD_STAMP),
        .disabled = is_disabled(config->attributes[LDAP_FIELD_DISABLED], first_value(entry, LDAP_FIELD_DISABLED)) ||
                    has_expired(first_value(entry, LDAP_QUERY_EXPIRES), now_ms),
        .disabled_unknown =
            is_disabled_unknown(config->attributes[LDAP_FIELD_DISABLED], first_value(entry, LDAP_FIELD_DISABLED)),
        .disabled_missing = config->remapped[LDAP_FIELD_DISABLED] && entry->attributes[LDAP_FIELD_DISABLED].n == 0,
        .members = entry->attributes[LDAP_FIELD_MEMBERS],
    };
    record_r->has_quota =
        quota_read(config->attributes[LDAP_FIELD_QUOTA], first_value(entry, LDAP_FIELD_QUOTA), &record_r->quota);
    addresses_read(entry, a, record_r);
}

/* Not lockoutTime, which stays after the lockout has expired. */
void ldap_query_lockout_add(const struct ldap_config *config, const char *attributes[LDAP_QUERY_ATTRIBUTES])
{
    attributes[LDAP_QUERY_LOCKOUT] =
        is_named(config->preset, "ad") ? "msDS-User-Account-Control-Computed" : "pwdAccountLockedTime";
}

bool ldap_entry_is_locked_out(const struct ldap_config *config, const struct ldap_entry *entry)
{
    struct slice value = first_value(entry, LDAP_QUERY_LOCKOUT);
    uint64_t flags;
    if (is_named(config->preset, "ad"))
        return slice_u64(value, UINT32_MAX, &flags) == 0 && (flags & ACCOUNT_LOCKOUT);
    return value.n && !is_disabled("pwdAccountLockedTime", value);
}

uint32_t ldap_record_cache_s(const struct ldap_config *config, const struct ldap_record *record)
{
    bool stamp_is_synced = record->password_stamp.n && config->sync_interval_s && !record->disabled_unknown;
    uint32_t most = stamp_is_synced ? config->cache_s : config->unstamped_cache_s;
    return most - (uint32_t)(checksum64(record->id) % (most / 4 + 1));
}

/* ---- GUIDs ---- */

/* The byte behind each pair of digits: the first three groups are little-endian ([MS-DTYP] 2.3.4). */
static const uint8_t guid_order[LDAP_GUID_N] = {3, 2, 1, 0, 5, 4, 7, 6, 8, 9, 10, 11, 12, 13, 14, 15};

static bool dash_precedes(int pair)
{
    return pair == 4 || pair == 6 || pair == 8 || pair == 10;
}

bool ldap_attribute_is_guid(const char *attribute)
{
    return is_named(attribute, "objectGUID") || is_named(attribute, "mS-DS-ConsistencyGuid");
}

void ldap_guid_format(const uint8_t guid[LDAP_GUID_N], char text_r[LDAP_GUID_TEXT_N + 1])
{
    for (int i = 0; i < LDAP_GUID_N; i++, text_r += 2) {
        if (dash_precedes(i))
            *text_r++ = '-';
        hex_encode(slice_make(&guid[guid_order[i]], 1), text_r);
    }
}

static bool guid_parse(struct slice text, uint8_t guid_r[LDAP_GUID_N])
{
    if (text.n != LDAP_GUID_TEXT_N)
        return false;
    for (int i = 0; i < LDAP_GUID_N; i++, text = slice_from(text, 2)) {
        if (dash_precedes(i))
            text = slice_from(text, 1);
        if (hex_decode(slice_first(text, 2), &guid_r[guid_order[i]], 1) != 0)
            return false;
    }
    return true;
}

/* ---- filters ---- */

void ldap_filter_escape(struct slice value, struct buf *out)
{
    for (size_t i = 0; i < value.n; i++) {
        uint8_t c = value.p[i];
        if (c <= ' ' || c > '~' || strchr("*()\\", c))
            buf_printf(out, "\\%02x", c);
        else
            buf_append_byte(out, c);
    }
}

static void equality_append(const char *attribute, const char *prefix, struct slice value, struct buf *out)
{
    buf_printf(out, "(%s=%s", attribute, prefix);
    ldap_filter_escape(value, out);
    buf_append_byte(out, ')');
}

void ldap_filter_by_id(const struct ldap_config *config, struct slice id, struct buf *out)
{
    const char *attribute = config->attributes[LDAP_FIELD_ID];
    uint8_t guid[LDAP_GUID_N];
    if (ldap_attribute_is_guid(attribute) && guid_parse(id, guid))
        id = slice_make(guid, sizeof guid);
    buf_append_str(out, "(&");
    equality_append(attribute, "", id, out);
    buf_printf(out, "%s)%c", config->user_filter, 0);
}

void ldap_filter_by_address(const struct ldap_config *config, struct slice address, struct buf *out)
{
    const char *aliases = config->attributes[LDAP_FIELD_ALIASES];
    buf_append_str(out, "(&(|");
    equality_append(config->attributes[LDAP_FIELD_ADDRESS], "", address, out);
    if (aliases)
        equality_append(aliases, is_named(aliases, "proxyAddresses") ? "smtp:" : "", address, out);
    buf_printf(out, ")%s)%c", config->user_filter, 0);
}
