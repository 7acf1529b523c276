#include "node/identity/directory/ldap/mapping.h"

#include "base/hash.h"
#include "base/order.h"
#include "protocol/admin/size.h"

#include <stdlib.h>

enum { ID_MAX = 255, ACCOUNT_LOCKOUT = 0x10 /* a bit of userAccountControl */ };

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
    for (int i = 0; i < LDAP_QUERY_ATTRIBUTES; i++)
        attributes[i] = i < LDAP_FIELD_COUNT && i != LDAP_FIELD_MEMBERS ? config->attributes[i] : NULL;
    for (int i = 0; i < LDAP_STATUS_ATTRIBUTES && config->attributes[LDAP_FIELD_DISABLED]; i++)
        attributes[LDAP_QUERY_STATUS + i] = ldap_status_attributes[i];
    return query_make(config->base, config->user_filter, attributes);
}

struct ldap_query ldap_groups_query(const struct ldap_config *config, const char *attributes[LDAP_QUERY_ATTRIBUTES])
{
    for (int i = 0; i < LDAP_QUERY_ATTRIBUTES; i++)
        attributes[i] = i <= LDAP_FIELD_NAME || i == LDAP_FIELD_MEMBERS ? config->attributes[i] : NULL;
    if (is_named(attributes[LDAP_FIELD_MEMBERS], "member"))
        attributes[LDAP_QUERY_UNIQUE_MEMBERS] = "uniqueMember";
    return query_make(config->group_base, config->group_filter, attributes);
}

/* ---- values ---- */

/* Of several values, the longest: the full name, or the largest number. Ties are decided bytewise. */
static struct slice single_value(const struct ldap_entry *entry, int field)
{
    const struct ldap_values *all = &entry->attributes[field];
    struct slice best = SLICE_LITERAL("");
    for (size_t i = 0; i < all->n; i++)
        if (all->values[i].n > best.n || (all->values[i].n == best.n && slice_cmp(all->values[i], best) > 0))
            best = all->values[i];
    return best;
}

static struct slice id_read(const struct ldap_entry *entry)
{
    struct slice value = single_value(entry, LDAP_FIELD_ID);
    for (size_t i = 0; i < value.n; i++)
        if (value.p[i] < ' ' || value.p[i] > '~')
            return SLICE_LITERAL("");
    return value.n <= ID_MAX && entry->attributes[LDAP_FIELD_ID].n == 1 ? value : SLICE_LITERAL("");
}

/* proxyAddresses has values such as "smtp:ann@example.org", "SIP:ann@example.org" and "X500:/o=Example". */
static void address_add(struct ldap_record *r, struct slice value, bool typed)
{
    const struct slice smtp = SLICE_LITERAL("smtp:");
    if (slice_istarts(value, smtp))
        value = slice_from(value, smtp.n);
    value = slice_trim(value);
    if (value.n && (!typed || slice_find(value, ':') == value.n))
        r->addresses[r->address_n++] = value;
}

/* Exchange marks the primary address with upper case. */
static bool is_marked_primary(struct slice value)
{
    const struct slice mark = SLICE_LITERAL("SMTP:");
    return slice_eq(slice_first(value, mark.n), mark);
}

static void addresses_read(const struct ldap_entry *entry, struct arena *a, struct ldap_record *r)
{
    const struct ldap_values *own = &entry->attributes[LDAP_FIELD_ADDRESS];
    const struct ldap_values *more = &entry->attributes[LDAP_FIELD_ALIASES];
    r->addresses = arena_alloc(a, (own->n + more->n + 1) * sizeof *r->addresses);
    for (size_t i = 0; i < own->n; i++)
        if (is_marked_primary(own->values[i]))
            address_add(r, own->values[i], true);
    size_t marked_n = r->address_n;
    for (size_t i = 0; i < own->n; i++)
        if (!is_marked_primary(own->values[i]))
            address_add(r, own->values[i], own->n > 1);
    r->primary_n = marked_n ? marked_n : r->address_n;
    for (size_t i = 0; i < more->n; i++)
        address_add(r, more->values[i], true);
    qsort(r->addresses, r->primary_n, sizeof *r->addresses, order_slice);
    qsort(r->addresses + r->primary_n, r->address_n - r->primary_n, sizeof *r->addresses, order_slice);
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

static enum ldap_status values_status(const char *attribute, const struct ldap_values *all, int64_t now_ms)
{
    enum ldap_status status = LDAP_ENABLED;
    for (size_t i = 0; i < all->n && status == LDAP_ENABLED; i++)
        status = ldap_status_read(attribute, all->values[i], now_ms);
    return status;
}

static enum ldap_status status_read(const struct ldap_config *config, const struct ldap_entry *entry, int64_t now_ms)
{
    const struct ldap_values *enabled = &entry->attributes[LDAP_FIELD_ENABLED];
    enum ldap_status status = enabled->n ? LDAP_DISABLED : LDAP_ENABLED;
    for (size_t i = 0; i < enabled->n && status != LDAP_ENABLED; i++)
        status = ldap_status_read_enabled(enabled->values[i]);
    if (status == LDAP_ENABLED)
        status =
            values_status(config->attributes[LDAP_FIELD_DISABLED], &entry->attributes[LDAP_FIELD_DISABLED], now_ms);
    for (int i = 0; i < LDAP_STATUS_ATTRIBUTES && status == LDAP_ENABLED; i++)
        status = values_status(ldap_status_attributes[i], &entry->attributes[LDAP_QUERY_STATUS + i], now_ms);
    return status;
}

void ldap_record_read(const struct ldap_config *config, const struct ldap_entry *entry, int64_t now_ms, struct arena *a,
                      struct ldap_record *record_r)
{
    const struct ldap_values *members = &entry->attributes[LDAP_FIELD_MEMBERS];
    uint64_t flags;
    *record_r = (struct ldap_record){
        .id = id_read(entry),
        .name = single_value(entry, LDAP_FIELD_NAME),
        .password_stamp = single_value(entry, LDAP_FIELD_PASSWORD_STAMP),
        .status = status_read(config, entry, now_ms),
        .control_missing = is_named(config->attributes[LDAP_FIELD_DISABLED], "userAccountControl") &&
                           slice_u64(single_value(entry, LDAP_FIELD_DISABLED), UINT32_MAX, &flags) != 0,
        .enabled_missing = config->attributes[LDAP_FIELD_ENABLED] && entry->attributes[LDAP_FIELD_ENABLED].n == 0,
        .disabled_missing = config->remapped[LDAP_FIELD_DISABLED] && entry->attributes[LDAP_FIELD_DISABLED].n == 0,
        .members = members->n ? *members : entry->attributes[LDAP_QUERY_UNIQUE_MEMBERS],
    };
    record_r->has_quota =
        quota_read(config->attributes[LDAP_FIELD_QUOTA], single_value(entry, LDAP_FIELD_QUOTA), &record_r->quota);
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
    struct slice value = single_value(entry, LDAP_QUERY_LOCKOUT);
    uint64_t flags;
    if (is_named(config->preset, "ad"))
        return slice_u64(value, UINT32_MAX, &flags) == 0 && (flags & ACCOUNT_LOCKOUT);
    return value.n && ldap_status_read("pwdAccountLockedTime", value, 0) == LDAP_ENABLED;
}

uint32_t ldap_record_cache_s(const struct ldap_config *config, const struct ldap_record *record)
{
    bool stamp_is_synced = record->password_stamp.n && config->sync_interval_s && !record->control_missing;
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
