/* Writes a configuration as plain values, which nodes compare with each other and with their file. Any thread. */
#include "node/core/config/keys.h"

#include "base/buf.h"
#include "base/escape.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <stdlib.h>

enum { MAPPED_BITS = 96 };

const struct config_key *config_key_of_id(const char *id, char section_r[CONFIG_ID_MAX])
{
    const char *end = strrchr(id, ']');
    if (id[0] != '[' || !end || end[1] != ' ' || end - id >= CONFIG_ID_MAX)
        return NULL;
    (void)snprintf(section_r, CONFIG_ID_MAX, "%.*s", (int)(end - id - 1), id + 1);
    return config_key_find(section_r, end + 2);
}

static int network_compare(const void *a, const void *b)
{
    const struct network *x = a, *y = b;
    int order = memcmp(x->address, y->address, sizeof x->address);
    return order ? order : (int)x->bits - (int)y->bits;
}

/* Sorted, because their order has no meaning. */
static void networks_write(struct listener_config l, struct buf *out)
{
    qsort(l.trusted, l.trusted_n, sizeof l.trusted[0], network_compare);
    for (unsigned i = 0; i < l.trusted_n; i++) {
        char text[INET6_ADDRSTRLEN];
        struct in6_addr address;
        memcpy(&address, l.trusted[i].address, sizeof address);
        bool is_ipv4 = IN6_IS_ADDR_V4MAPPED(&address) && l.trusted[i].bits >= MAPPED_BITS;
        inet_ntop(is_ipv4 ? AF_INET : AF_INET6, address.s6_addr + (is_ipv4 ? MAPPED_BITS / 8 : 0), text, sizeof text);
        buf_printf(out, "%s%s/%u", i ? " " : "", text, l.trusted[i].bits - (is_ipv4 ? MAPPED_BITS : 0));
    }
}

static void value_write(const struct config_key *k, const void *section, struct buf *out)
{
    const void *value = (const char *)section + k->offset;
    const struct listener_config *l = section;
    switch (k->kind) {
    case VALUE_TEXT:
        escape_text(slice_str(*(char *const *)value ? *(char *const *)value : ""), ESCAPE_LINE, out);
        break;
    case VALUE_NUMBER:
        buf_printf(out, "%u", *(const unsigned *)value);
        break;
    case VALUE_BYTES_KB:
    case VALUE_BYTES_MB:
        buf_printf(out, "%llu",
                   (unsigned long long)(*(const uint64_t *)value >> (k->kind == VALUE_BYTES_KB ? 10 : 20)));
        break;
    case VALUE_YES_NO:
        buf_append_str(out, *(const bool *)value ? "yes" : "no");
        break;
    case VALUE_LEVEL:
        buf_append_str(out, (const char *const[]){"debug", "info", "warn", "error"}[*(const enum log_level *)value]);
        break;
    case VALUE_FORMAT:
        buf_append_str(out, *(const bool *)value ? "json" : "text");
        break;
    case VALUE_PROTOCOL:
        buf_append_str(out, listener_protocol_name(l->protocol));
        break;
    case VALUE_TLS_MODE:
        buf_append_str(out, (const char *const[]){"none", "starttls", "implicit"}[l->tls]);
        break;
    case VALUE_ADDRESS:
        buf_printf(out, strchr(l->address, ':') ? "[%s]:%u" : "%s:%u", l->address, l->port);
        break;
    case VALUE_NETWORKS:
        networks_write(*l, out);
        break;
    }
}

/* name: of a listener or a certificate, or NULL. */
static void key_describe(const struct config_key *k, const char *name, const void *section, json_t *description)
{
    char id[CONFIG_ID_MAX];
    AUTO_BUF value = {};
    (void)snprintf(id, sizeof id, "[%.*s%s%s] %s", (int)strcspn(k->section, " "), k->section, name ? " " : "",
                   name ? name : "", k->name);
    value_write(k, section, &value);
    json_object_set_new(description, id, json_string(buf_terminate(&value)));
}

json_t *config_describe(const struct config *c)
{
    json_t *description = json_object();
    for (const struct config_key *k = config_keys; k->name; k++) {
        bool of_listener = strcmp(k->section, CONFIG_LISTENER) == 0, of_tls = strcmp(k->section, CONFIG_TLS) == 0;
        for (unsigned i = 0; of_listener && i < c->listener_n; i++)
            key_describe(k, c->listeners[i].name, &c->listeners[i].listener, description);
        for (unsigned i = 0; of_tls && i < c->tls_more_n; i++)
            key_describe(k, c->tls_names[i], &c->tls_more[i], description);
        if (!of_listener && !of_tls)
            key_describe(k, NULL, c, description);
    }
    return description;
}
