#include "node/operations/readiness/sni_test.h"

#include <openssl/err.h>

struct name_list {
    json_t *names;
    unsigned seen;
};

/* The first certificate is the default, which the sessions of the self-test see. */
static void name_add(void *arg, const struct tls_shown *s)
{
    struct name_list *list = arg;
    size_t n = strcspn(s->names, ", ");
    if (list->seen++ > 0 && s->file && memchr(s->names, '.', n))
        json_array_append_new(list->names, json_stringn(s->names, n));
}

json_t *sni_names(struct tls *tls)
{
    struct name_list list = {json_array(), 0};
    tls_each(tls, name_add, &list);
    return list.names;
}

static bool has_name(const json_t *names, const json_t *name)
{
    for (size_t i = 0; i < json_array_size(names); i++)
        if (json_equal(json_array_get(names, i), name))
            return true;
    return false;
}

/* Each name counts for the first node that has it. */
static bool is_common(const struct node_configs *all, unsigned node, const json_t *name)
{
    unsigned serving = 0, having = 0;
    for (unsigned i = 0; i < all->n; i++) {
        bool has = all->nodes[i].config->clients && has_name(all->nodes[i].sni_names, name);
        if (has && i < node)
            return false;
        serving += all->nodes[i].config->clients;
        having += has;
    }
    return 2 * having > serving;
}

static bool is_served(struct tls *tls, const char *name, time_t now, bool may_be_missing)
{
    struct buf chain = {0};
    bool matches = tls_chain_write(tls, name, &chain);
    const unsigned char *der = buf_slice(&chain).p;
    X509 *own = matches ? d2i_X509(NULL, &der, (long)buf_len(&chain)) : NULL;
    bool is_valid =
        own && X509_cmp_time(X509_get0_notAfter(own), &now) > 0 && X509_cmp_time(X509_get0_notBefore(own), &now) < 0;
    X509_free(own);
    ERR_clear_error();
    buf_close(&chain);
    return is_valid || (!matches && may_be_missing);
}

void sni_test(struct tls *tls, const struct node_configs *all, time_t now, struct fault *fault)
{
    for (unsigned i = 0; all->nodes[0].config->clients && i < all->n; i++)
        for (size_t k = 0; k < json_array_size(all->nodes[i].sni_names); k++) {
            const json_t *name = json_array_get(all->nodes[i].sni_names, k);
            if (json_is_string(name) && is_common(all, i, name) &&
                !is_served(tls, json_string_value(name), now, all->awaits_change))
                fault_add(fault, DUTIES_CLIENTS,
                          "it has no valid TLS certificate for a name that most nodes have one for. Compare the [tls "
                          "NAME] sections of maild.conf and their files, and run systemctl reload maild");
        }
}
