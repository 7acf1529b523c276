/* Any bytes as a domain's LDAP configuration, as the value of every attribute of an entry, and as a value in a filter. */
#include "node/identity/directory/ldap/mapping.h"
#include "tests/fuzz/fuzz.h"

static void entry_check(const struct ldap_config *config, struct slice in)
{
    struct arena a = {0};
    const struct slice value = slice_make(arena_str(&a, in), in.n), two[] = {value, value};
    struct ldap_values values[LDAP_QUERY_ATTRIBUTES];
    struct ldap_record record;
    for (int i = 0; i < LDAP_QUERY_ATTRIBUTES; i++)
        values[i] = (struct ldap_values){two, 2};
    ldap_record_read(config, &(struct ldap_entry){"cn=x", values}, 0, &a, &record);
    ENSURE(record.primary_n <= record.address_n && record.address_n <= 4 && slice_find(record.id, 0) == record.id.n);
    arena_close(&a);
}

static void filter_check(const struct ldap_config *config, struct slice in)
{
    struct buf out = {0};
    ldap_filter_escape(in, &out);
    struct slice escaped = buf_slice(&out);
    for (size_t i = 0; i < escaped.n; i++)
        ENSURE(!strchr("()*", escaped.p[i]));
    buf_clear(&out);
    ldap_filter_by_id(config, in, &out);
    ENSURE(slice_find(buf_slice(&out), 0) == buf_len(&out) - 1);
    buf_close(&out);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
    static const char fallback[] =
        "{\"preset\":\"ad\",\"servers\":[\"ldaps://x\"],\"base\":\"dc=x\",\"map\":{\"quota\":\"mailQuota\"}}";
    struct slice in = slice_make(data, n);
    struct ldap_config config;
    ENSURE(ldap_config_parse(in, &config, NULL) == 0 || ldap_config_parse(slice_str(fallback), &config, NULL) == 0);
    ENSURE(config.server_n > 0 && config.attributes[LDAP_FIELD_ID] && !config.bind_dn == !config.bind_password);
    entry_check(&config, in);
    filter_check(&config, in);
    ldap_config_close(&config);
    return 0;
}
