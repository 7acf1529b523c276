/* Finds the addresses for an HTTP request, on its loop's thread. libcurl's own resolver is not used: it does not know the
 * configured DNS servers, and cancelling it waits for getaddrinfo. */
#include "node/core/runtime/fetch_internal.h"

#include "base/task.h"

#include <strings.h>

static void address_append(struct buf *list, const char *address)
{
    if (buf_len(list))
        buf_append_byte(list, ',');
    buf_printf(list, strchr(address, ':') ? "[%s]" : "%s", address);
}

/* Closes the list. why: the cause if it is empty. */
static void lookup_end(struct fetch_transfer *t, struct buf *list, const char *why)
{
    if (buf_len(list)) {
        fetch_connect(t, buf_terminate(list));
    } else {
        struct err_detail e;
        err_set(&e, 0, "DNS lookup failed: %s", why);
        fetch_fail(t, ERR_UNAVAILABLE, e.text);
    }
    buf_close(list);
}

static void dns_answered(struct dns_lookup *l, const struct dns_answer *a)
{
    struct buf list = {0};
    for (unsigned i = 0; a->result == DNS_FOUND && i < a->n; i++)
        address_append(&list, a->addresses[i]);
    const char *missing = a->result == DNS_NO_NAME ? "no such name" : "the name has no address";
    lookup_end(container_of(l, struct fetch_transfer, lookup), &list, a->result == DNS_TEMPORARY ? a->why : missing);
}

static void system_answered(void *arg, const struct resolver_answer *a)
{
    struct fetch_transfer *t = arg;
    struct buf list = {0};
    for (unsigned i = 0; i < a->n; i++) {
        char address[INET6_ADDRSTRLEN];
        resolver_address_text(&a->addresses[i], address);
        address_append(&list, address);
    }
    t->system_lookup = NULL;
    lookup_end(t, &list, a->error);
}

void fetch_resolve(struct fetch_transfer *t)
{
    const struct fetch *f = t->request;
    struct in_addr four;
    if (f->address) {
        struct buf list = {0};
        address_append(&list, f->address);
        lookup_end(t, &list, "the address is empty");
    } else if (t->host[0] == '[' || uv_inet_pton(AF_INET, t->host, &four) == 0) {
        fetch_connect(t, t->host);
    } else if (!f->dns) {
        t->system_lookup = resolver_start(t->deadline.loop, t->host, system_answered, t);
    } else if (strcasecmp(t->host, "localhost") == 0) { /* RFC 6761 6.3 */
        fetch_connect(t, "127.0.0.1,[::1]");
    } else {
        t->lookup.done = dns_answered;
        dns_ask(f->dns, DNS_ADDRESSES, t->host, &t->lookup);
    }
}

void fetch_resolve_cancel(struct fetch_transfer *t)
{
    dns_cancel(&t->lookup);
    resolver_cancel(&t->system_lookup);
}
