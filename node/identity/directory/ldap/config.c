/* The stored form has only what the administrator set:
 *
 *   {"preset": "ad", "servers": ["ldaps://dc1.example.org"], "base": "dc=example,dc=org", "bind_dn": "...",
 *    "bind_password": "sealed:...", "ca": "PEM", "plaintext": true, "user_filter": "(...)", "group_filter": "none",
 *    "group_base": "...", "map": {"quota": "mailQuota"}, "sync_interval": 20, "cache_time": 300, "server_timeout": 5,
 *    "client_cert": "PEM", "client_key": "sealed:..."}
 *
 * Unknown members are ignored, so that a later release can add some. */
#include "node/identity/directory/ldap/config.h"

#include "base/json.h"
#include "node/core/cluster/sealed.h"
#include "node/identity/directory/ldap/stream.h"
#include "store/attributes.h"

#include <fnmatch.h>
#include <ldap.h>

enum { TEXT_MAX = 4096, CLIENT_PEM_MAX = 12 * 1024, HOST_MAX = 253, ATTRIBUTE_MAX = 128 };
#define LETTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
#define DIGITS "0123456789"

const char *const ldap_field_names[LDAP_FIELD_COUNT] = {"id",       "address",        "aliases", "name",   "quota",
                                                        "disabled", "password_stamp", "members", "enabled"};

static const struct preset {
    const char *name, *user_filter, *group_filter;
    const char *attributes[LDAP_FIELD_COUNT];
} presets[] = {
    {"ad",
     "(&(objectCategory=person)(objectClass=user)(mail=*))",
     "(objectClass=group)",
     {"objectGUID", "mail", "proxyAddresses", "displayName", NULL, "userAccountControl", "pwdLastSet", "member"}},
    {"openldap",
     "(&(objectClass=inetOrgPerson)(mail=*))",
     "(objectClass=groupOfNames)",
     {"entryUUID", "mail", "mailLocalAddress", "cn", NULL, "pwdAccountLockedTime", "pwdChangedTime", "member"}},
};

struct reading {
    const json_t *object;
    struct ldap_config *config;
    struct err_detail *e;
};

/* Leaves *text_r as it is if the member is absent. */
static int text_read(const struct reading *r, const char *key, size_t max, const char **text_r)
{
    const json_t *value = json_object_get(r->object, key);
    const char *text = json_string_value(value);
    if (!value)
        return 0;
    if (!text || !*text || strlen(text) > max)
        return err_set(r->e, ERR_INVALID, "%s: expected text of 1 to %zu bytes", key, max);
    *text_r = arena_str(&r->config->arena, slice_str(text));
    return 0;
}

static int seconds_read(const struct reading *r, const char *key, uint32_t min, uint32_t max, uint32_t *seconds_r)
{
    const json_t *value = json_object_get(r->object, key);
    if (!value)
        return 0;
    if (!json_is_integer(value) || json_integer_value(value) < min || json_integer_value(value) > max)
        return err_set(r->e, ERR_INVALID, "%s: expected %u to %u seconds", key, min, max);
    *seconds_r = (uint32_t)json_integer_value(value);
    return 0;
}

static int preset_read(const struct reading *r)
{
    const char *name = json_get_string(r->object, "preset");
    for (const struct preset *p = presets; name && p < presets + sizeof presets / sizeof *presets; p++)
        if (strcmp(name, p->name) == 0) {
            r->config->preset = p->name;
            r->config->user_filter = p->user_filter;
            r->config->group_filter = p->group_filter;
            memcpy(r->config->attributes, p->attributes, sizeof p->attributes);
            return 0;
        }
    return err_set(r->e, ERR_INVALID, "preset: expected ad or openldap");
}

/* ---- servers ---- */

/* Only a host and a port. libldap would also take "<URL:...>", a DN, any text as a host, and port 0 for the default. */
static bool server_parse(struct arena *a, const char *url, bool plaintext, struct ldap_server *s)
{
    LDAPURLDesc *parts;
    if (!url || fnmatch("ldap*", url, FNM_CASEFOLD) != 0 || strpbrk(url, "?%") ||
        fnmatch("*:0", url, FNM_LEADING_DIR) == 0 || ldap_url_parse(url, &parts) != 0)
        return false;
    const bool ldaps = strcmp(parts->lud_scheme, "ldaps") == 0;
    const char *host = parts->lud_host ? parts->lud_host : "";
    const size_t n = strspn(host, LETTERS DIGITS ".-_:");
    const bool is_valid = (ldaps || strcmp(parts->lud_scheme, "ldap") == 0) && n > 0 && n <= HOST_MAX && !host[n] &&
                          *host != '.' && !(parts->lud_dn && *parts->lud_dn) && parts->lud_port > 0 &&
                          parts->lud_port <= UINT16_MAX;
    enum ldap_transport unencrypted = plaintext ? LDAP_TRANSPORT_PLAIN : LDAP_TRANSPORT_STARTTLS;
    *s = (struct ldap_server){.url = arena_str(a, slice_str(url)),
                              .host = arena_str(a, slice_str(host)),
                              .port = (uint16_t)parts->lud_port,
                              .transport = ldaps ? LDAP_TRANSPORT_LDAPS : unencrypted};
    ldap_free_urldesc(parts);
    return is_valid;
}

static int servers_read(const struct reading *r)
{
    struct ldap_config *c = r->config;
    const json_t *list = json_object_get(r->object, "servers"), *plaintext = json_object_get(r->object, "plaintext");
    if (plaintext && !json_is_boolean(plaintext))
        return err_set(r->e, ERR_INVALID, "plaintext: expected true or false");
    if (json_array_size(list) == 0 || json_array_size(list) > LDAP_SERVERS_MAX)
        return err_set(r->e, ERR_INVALID, "servers: expected 1 to %d URLs", LDAP_SERVERS_MAX);
    for (; c->server_n < json_array_size(list); c->server_n++) {
        const char *url = json_string_value(json_array_get(list, c->server_n));
        if (!server_parse(&c->arena, url, json_is_true(plaintext), &c->servers[c->server_n]))
            return err_set(r->e, ERR_INVALID, "server %u: expected ldaps://HOST[:PORT] or ldap://HOST[:PORT]",
                           c->server_n + 1);
    }
    int rc = text_read(r, "ca", ATTRIBUTE_VALUE_MAX / 2, &c->ca);
    if (rc == 0 && c->ca && ldap_ca_count(c->ca) == 0)
        return err_set(r->e, ERR_INVALID, "ca: expected certificates in PEM format, and no private key");
    return rc;
}

static int account_read(const struct reading *r)
{
    struct ldap_config *c = r->config;
    int rc = text_read(r, "bind_dn", TEXT_MAX, &c->bind_dn);
    if (rc == 0)
        rc = text_read(r, "bind_password", TEXT_MAX, &c->bind_password);
    if (rc == 0 && !c->bind_dn != !c->bind_password)
        return err_set(r->e, ERR_INVALID, "%s",
                       c->bind_dn ? "a bind DN needs a bind password" : "a bind password needs a bind DN");
    return rc;
}

static int client_cert_read(const struct reading *r)
{
    struct ldap_config *c = r->config;
    int rc = text_read(r, "client_cert", CLIENT_PEM_MAX, &c->client_cert);
    if (rc || (rc = text_read(r, "client_key", CLIENT_PEM_MAX, &c->client_key)))
        return rc;
    if (!c->client_cert != !c->client_key)
        return err_set(r->e, ERR_INVALID, "%s",
                       c->client_cert ? "a client certificate needs its key" : "a client key needs its certificate");
    if (c->client_cert && ldap_ca_count(c->client_cert) == 0)
        return err_set(r->e, ERR_INVALID, "client_cert: expected certificates in PEM format, and no private key");
    for (unsigned i = 0; c->client_cert && i < c->server_n; i++)
        if (c->servers[i].transport == LDAP_TRANSPORT_PLAIN)
            return err_set(r->e, ERR_INVALID, "a client certificate needs TLS: turn plaintext off");
    return 0;
}

/* ---- what is searched ---- */

static int dn_read(const struct reading *r, const char *key, const char **dn_r)
{
    LDAPDN parsed = NULL;
    int rc = text_read(r, key, TEXT_MAX, dn_r);
    if (rc == 0 && (!*dn_r || ldap_str2dn(*dn_r, &parsed, LDAP_DN_FORMAT_LDAP) != LDAP_SUCCESS))
        rc = err_set(r->e, ERR_INVALID, "%s: expected a distinguished name, such as dc=example,dc=org", key);
    ldap_dnfree(parsed);
    return rc;
}

/* One parenthesized expression, so that it can be joined with others. */
static bool filter_is_enclosed(const char *filter)
{
    enum { DEPTH_MAX = 32 };
    int depth = 0;
    for (const char *p = filter; *p; p++) {
        depth += (*p == '(') - (*p == ')');
        if (depth > DEPTH_MAX || (depth <= 0 && p[1]))
            return false;
    }
    return *filter == '(' && depth == 0;
}

/* The assertion control is libldap's only public way to parse a filter without sending it. */
static bool filter_is_valid(const char *filter)
{
    LDAP *session = NULL;
    struct berval encoded = {0};
    bool valid = filter_is_enclosed(filter) && ldap_initialize(&session, NULL) == LDAP_SUCCESS &&
                 ldap_create_assertion_control_value(session, (char *)filter, &encoded) == LDAP_SUCCESS;
    ber_memfree(encoded.bv_val);
    if (session)
        ldap_unbind_ext(session, NULL, NULL);
    return valid;
}

static int filter_read(const struct reading *r, const char *key, bool optional, const char **filter_r)
{
    const char *filter = NULL;
    int rc = text_read(r, key, TEXT_MAX, &filter);
    if (rc || !filter)
        return rc;
    *filter_r = optional && strcmp(filter, "none") == 0 ? NULL : filter;
    if (*filter_r && !filter_is_valid(filter))
        return err_set(r->e, ERR_INVALID, "%s: expected an LDAP filter, such as (&(objectClass=person)(mail=*))%s", key,
                       optional ? ", or none" : "");
    return 0;
}

static int mapping_read(const struct reading *r, const char *key, const char *attribute)
{
    int field = 0;
    while (field < LDAP_FIELD_COUNT && strcmp(key, ldap_field_names[field]) != 0)
        field++;
    if (field == LDAP_FIELD_COUNT)
        return err_set(
            r->e, ERR_INVALID,
            "map: expected the fields id, address, aliases, name, quota, disabled, password_stamp, members or enabled");
    size_t n = attribute ? strspn(attribute, LETTERS DIGITS "-") : 0;
    if (n == 0 || n > ATTRIBUTE_MAX || attribute[n])
        return err_set(r->e, ERR_INVALID, "map: %s: expected the name of an attribute, or none", key);
    bool none = strcmp(attribute, "none") == 0;
    if (none && (field == LDAP_FIELD_ID || field == LDAP_FIELD_ADDRESS))
        return err_set(r->e, ERR_INVALID, "map: %s cannot be none", key);
    r->config->remapped[field] = !none && !slice_ieq(slice_str(attribute), slice_str(r->config->attributes[field]));
    r->config->attributes[field] = none ? NULL : arena_str(&r->config->arena, slice_str(attribute));
    return 0;
}

static int map_read(const struct reading *r)
{
    json_t *map = json_object_get(r->object, "map");
    int rc = map && !json_is_object(map) ? err_set(r->e, ERR_INVALID, "map: expected an object") : 0;
    for (void *i = json_object_iter(map); i && rc == 0; i = json_object_iter_next(map, i))
        rc = mapping_read(r, json_object_iter_key(i), json_string_value(json_object_iter_value(i)));
    return rc;
}

static int searches_read(const struct reading *r)
{
    struct ldap_config *c = r->config;
    int rc = dn_read(r, "base", &c->base);
    c->group_base = c->base;
    if (rc || (rc = dn_read(r, "group_base", &c->group_base)) ||
        (rc = filter_read(r, "user_filter", false, &c->user_filter)) ||
        (rc = filter_read(r, "group_filter", true, &c->group_filter)))
        return rc;
    return map_read(r);
}

int ldap_config_from_json(const json_t *object, struct ldap_config *config_r, struct err_detail *e)
{
    const struct reading r = {object, config_r, e};
    int rc;
    *config_r = (struct ldap_config){.sync_interval_s = 20, .cache_s = 3600, .unstamped_cache_s = 300, .timeout_s = 5};
    if ((rc = preset_read(&r)) || (rc = servers_read(&r)) || (rc = account_read(&r)) || (rc = client_cert_read(&r)) ||
        (rc = searches_read(&r)) || (rc = seconds_read(&r, "sync_interval", 0, 86400, &config_r->sync_interval_s)) ||
        (rc = seconds_read(&r, "cache_time", 0, 3600, &config_r->cache_s)) ||
        (rc = seconds_read(&r, "server_timeout", 1, 60, &config_r->timeout_s)))
        ldap_config_close(config_r);
    else if (json_object_get(object, "cache_time"))
        config_r->unstamped_cache_s = config_r->cache_s;
    return rc;
}

int ldap_config_parse(struct slice stored, struct ldap_config *config_r, struct err_detail *e)
{
    json_auto_t *object = json_parse(stored, 0);
    return ldap_config_from_json(object, config_r, e);
}

void ldap_config_close(struct ldap_config *config)
{
    buf_wipe(&config->unsealed_password);
    buf_wipe(&config->unsealed_key);
    arena_close(&config->arena);
    *config = (struct ldap_config){0};
}

static int secret_unseal(struct replication *r, const char *seal_name, const char *sealed, const char *what,
                         struct buf *out, struct err_detail *e)
{
    int rc = sealed && buf_len(out) == 0 ? secret_open(r, seal_name, slice_str(sealed), out) : 0;
    if (rc) {
        buf_wipe(out);
        err_set(e, rc, "cannot decrypt the %s: %s", what,
                rc == ERR_UNAVAILABLE ? "this node does not have its key" : "it was not encrypted by this cluster");
    }
    return rc;
}

int ldap_config_unseal(struct ldap_config *config, struct replication *r, struct err_detail *e)
{
    int rc = secret_unseal(r, LDAP_SEAL_NAME, config->bind_password, "bind password", &config->unsealed_password, e);
    return rc ? rc : secret_unseal(r, LDAP_KEY_SEAL_NAME, config->client_key, "client key", &config->unsealed_key, e);
}
