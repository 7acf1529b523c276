/* The JSON forms of app passwords. */
#include "base/split.h"
#include "node/admin/logins/app_passwords.h"
#include "node/admin/logins/networks.h"
#include "node/admin/common/attributes.h"
#include "node/identity/auth/protocols.h"
#include "node/identity/auth/session_credential.h"
#include "node/identity/directory/address_tenure.h"
#include "store/clock_gap.h"

#define HASH_PREFIX "sha256:"

static unsigned protocol_bit(struct slice name)
{
    for (unsigned i = 0; login_protocols[i].name; i++)
        if (slice_ieq(slice_trim(name), slice_str(login_protocols[i].name)))
            return 1U << i;
    return 0;
}

uint8_t app_password_protocols_read(const json_t *names)
{
    unsigned protocols = 0;
    for (unsigned i = 0; !names && login_protocols[i].name; i++)
        protocols |= login_protocols[i].follows ? 0 : 1U << i;
    for (size_t i = 0; i < json_array_size(names); i++) {
        struct slice rest = slice_str(json_string_value(json_array_get(names, i)));
        do {
            unsigned bit = protocol_bit(split_next(&rest, ','));
            if (!bit)
                return 0;
            protocols |= bit;
        } while (rest.n);
    }
    return (uint8_t)protocols;
}

json_t *app_password_protocols_write(uint8_t protocols)
{
    json_t *names = json_array();
    for (unsigned i = 0; login_protocols[i].name; i++)
        if (protocols & 1U << i)
            json_array_append_new(names, json_string(login_protocols[i].name));
    return names;
}

bool app_password_networks_read(const json_t *given, struct app_password *p)
{
    AUTO_BUF text = {};
    const bool valid = !given || json_is_null(given) ||
                       (networks_json_read(given, &text) && buf_len(&text) <= APP_PASSWORD_NETWORKS_MAX);
    const struct slice list = buf_slice(&text);
    if (valid && list.n > 0 && !slice_eq(list, SLICE_LITERAL("any")))
        (void)snprintf(p->networks, sizeof p->networks, "%.*s", (int)list.n, (const char *)list.p);
    return valid;
}

json_t *app_password_time_write(uint32_t time)
{
    return time ? json_integer((json_int_t)time * 1000) : json_null();
}

static bool time_read(const json_t *ms, uint32_t *time_r)
{
    json_int_t seconds = json_integer_value(ms) / 1000;
    *time_r = (uint32_t)seconds;
    return !ms || json_is_null(ms) || (seconds > 0 && seconds <= UINT32_MAX);
}

static bool hash_read(struct slice text, struct body_hash *hash_r)
{
    struct slice prefix = SLICE_LITERAL(HASH_PREFIX);
    return text.n == prefix.n + 2 * sizeof hash_r->b && slice_istarts(text, prefix) &&
           hex_decode(slice_from(text, prefix.n), hash_r->b, sizeof hash_r->b) == 0;
}

static const char *password_add(struct app_passwords *list, json_t *given, struct buf *error)
{
    struct app_password p = {0};
    const char *name = NULL, *hash = NULL;
    json_t *protocols = NULL, *created = NULL, *expires = NULL;
    json_t *networks = NULL;
    if (json_unpack(given, "{s:s, s:s, s?o, s?o, s?o, s?o !}", "name", &name, "hash", &hash, "protocols", &protocols,
                    "created_ms", &created, "expires_ms", &expires, "networks", &networks))
        return "objects with name and hash, and optionally protocols, networks, created_ms and expires_ms";
    if (!app_password_name_valid(slice_str(name)) || app_passwords_find_name(list, slice_str(name)))
        return "different names, each one line of up to 64 bytes";
    if (!hash_read(slice_str(hash), &p.hash) || app_passwords_find_id(list, app_password_id(&p)))
        return "different hashes from mailctl export --hashes";
    p.protocols = app_password_protocols_read(protocols);
    if (!p.protocols)
        return "protocols as a list of imap, pop3, jmap, dav, submission or managesieve";
    if (!app_password_networks_read(networks, &p))
        return networks_expected("networks as " APP_PASSWORD_NETWORKS_EXPECTED, networks, error);
    if (!time_read(created, &p.created) || !time_read(expires, &p.expires))
        return "times in milliseconds since 1970, or null";
    memcpy(p.name, name, strlen(name) + 1);
    list->all[list->n++] = p;
    return NULL;
}

const char *app_passwords_field_read(const json_t *given, struct buf *out)
{
    struct app_passwords list = {0};
    if (!json_is_array(given) || json_array_size(given) > APP_PASSWORDS_MAX)
        return "a list of up to 20 app passwords from mailctl export --hashes";
    for (size_t i = 0; i < json_array_size(given); i++) {
        const char *expected = password_add(&list, json_array_get(given, i), out);
        if (expected)
            return expected;
    }
    app_passwords_encode(&list, out);
    return NULL;
}

json_t *app_passwords_field_write(struct slice stored)
{
    struct app_passwords list;
    json_t *entries = json_array();
    (void)app_passwords_decode(stored, &list);
    for (const struct app_password *p = list.all; p < list.all + list.n; p++) {
        char hex[2 * BODY_HASH_SIZE + 1];
        hex_encode(slice_make(p->hash.b, sizeof p->hash.b), hex);
        json_array_append_new(
            entries, json_pack("{s:o, s:s+, s:o, s:o, s:o}", "name", admin_text(slice_str(p->name)), "hash",
                               HASH_PREFIX, hex, "protocols", app_password_protocols_write(p->protocols), "created_ms",
                               app_password_time_write(p->created), "expires_ms", app_password_time_write(p->expires)));
        if (p->networks[0])
            json_object_set_new(json_array_get(entries, json_array_size(entries) - 1), "networks",
                                admin_words(slice_str(p->networks)));
    }
    return entries;
}

/* The sync gives a leaver's address to another account, which an older file cannot know. */
const char *app_passwords_field_objection(struct store_view *v, const struct store_account *account, struct slice value)
{
    struct app_passwords given, present;
    if (!account_uses_directory(v, account, NULL))
        return NULL;
    (void)app_passwords_decode(value, &given);
    app_passwords_get(v, account->id, &present);
    int64_t start = store_latest_s(v, address_tenure_start(v, account));
    for (const struct app_password *p = given.all; p < given.all + given.n; p++)
        if (p->created <= start && !app_passwords_find_id(&present, app_password_id(p)))
            return "they may have been made for an earlier holder of the address";
    return NULL;
}

const char *app_password_policy_field_read(const json_t *given, struct buf *out)
{
    const char *text = json_is_string(given) ? json_string_value(given) : "";
    if (strcmp(text, "required") == 0 || strcmp(text, "optional") == 0)
        buf_append_str(out, text);
    else if (strcmp(text, "default") != 0)
        return "\"required\", \"optional\" or \"default\"";
    return NULL;
}
