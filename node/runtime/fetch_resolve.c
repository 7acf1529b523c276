/* Finds the addresses for an HTTP request, on its loop's thread. libcurl's own resolver is not used: it does not know the
 * configured DNS servers, and cancelling it waits for getaddrinfo. */
#include "node/runtime/fetch_internal.h"

#include "base/mem.h"
#include "base/task.h"

#include <strings.h>

/* A running getaddrinfo cannot be interrupted, so it outlives a cancelled transfer. */
struct fetch_system_lookup {
    uv_getaddrinfo_t request;
    struct fetch_transfer *transfer; /* NULL: cancelled */
};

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
        buf_append_byte(list, 0);
        fetch_connect(t, (const char *)buf_slice(list).p);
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

static void system_answered(uv_getaddrinfo_t *request, int status, struct addrinfo *found)
{
    struct fetch_system_lookup *l = container_of(request, struct fetch_system_lookup, request);
    if (l->transfer) {
        struct buf list = {0};
        char address[DNS_ADDRESS_TEXT_MAX];
        for (const struct addrinfo *a = found; a; a = a->ai_next)
            if (uv_ip_name(a->ai_addr, address, sizeof address) == 0)
                address_append(&list, address);
        l->transfer->system_lookup = NULL;
        lookup_end(l->transfer, &list, uv_strerror(status < 0 ? status : UV_EAI_NODATA));
    }
    uv_freeaddrinfo(found);
    mem_free(l);
}

static void system_ask(struct fetch_transfer *t)
{
    const struct addrinfo hints = {.ai_family = AF_UNSPEC, .ai_socktype = SOCK_STREAM};
    struct fetch_system_lookup *l = mem_zalloc(sizeof *l);
    l->transfer = t;
    t->system_lookup = l;
    int rc = uv_getaddrinfo(t->deadline.loop, &l->request, system_answered, t->host, NULL, &hints);
    if (rc < 0)
        system_answered(&l->request, rc, NULL);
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
        system_ask(t);
    } else if (strcasecmp(t->host, "localhost") == 0) { /* RFC 6761 6.3 */
        fetch_connect(t, "127.0.0.1,[::1]");
    } else {
        t->lookup.done = dns_answered;
        dns_addresses(f->dns, t->host, &t->lookup);
    }
}

void fetch_resolve_cancel(struct fetch_transfer *t)
{
    dns_cancel(&t->lookup);
    if (!t->system_lookup)
        return;
    t->system_lookup->transfer = NULL;
    uv_cancel((uv_req_t *)&t->system_lookup->request);
    t->system_lookup = NULL;
}
