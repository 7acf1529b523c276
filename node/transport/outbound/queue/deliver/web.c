#include "node/transport/outbound/queue/deliver/web.h"

#include "base/inside.h"

static void address_next(struct web *w, const char *why);

static void fetched(struct fetch *f, const struct fetch_response *a, const char *why)
{
    struct web *w = container_of(f, struct web, fetch);
    if (a)
        why = w->got(w, a);
    if (why)
        address_next(w, why);
    else
        w->done(w, NULL);
}

static void address_next(struct web *w, const char *why)
{
    if (w->address == w->address_n) {
        w->done(w, why);
        return;
    }
    w->fetch.url = w->url;
    w->fetch.address = w->addresses[w->address++];
    w->fetch.public_only = !w->ground->plan.settings.private_hosts;
    w->fetch.done = fetched;
    fetch_begin(&w->fetch, w->http);
}

static void addresses_got(struct dns_lookup *l, const struct dns_answer *a)
{
    struct web *w = container_of(l, struct web, lookup);
    bool all_allowed = w->ground->plan.settings.private_hosts;
    w->address_n = w->address = 0;
    for (unsigned i = 0; a->result == DNS_FOUND && i < a->n && w->address_n < WEB_ADDRESSES_MAX; i++)
        if (all_allowed || (!inside_private(a->addresses[i]) && !inside_machine(a->addresses[i])))
            memcpy(w->addresses[w->address_n++], a->addresses[i], DNS_ADDRESS_TEXT_MAX);
    address_next(w, a->result == DNS_TEMPORARY ? a->why : "the web server has no usable address");
}

void web_ask(struct web *w, struct ground *g, struct dns *dns, struct fetch_client *http, SSL_CTX *tls)
{
    w->ground = g;
    w->http = http;
    w->fetch.trust = tls;
    w->fetch.certificate_rejected = false; /* the lookup may fail before any request */
    w->lookup.done = addresses_got;
    dns_ask(dns, DNS_ADDRESSES, w->host, &w->lookup);
}

void web_cancel(struct web *w)
{
    dns_cancel(&w->lookup);
    fetch_cancel(&w->fetch);
}
