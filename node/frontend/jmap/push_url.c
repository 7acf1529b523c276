/* Checks the URL of a push subscription, or of a one-click unsubscription. Pure. */
#include "base/inside.h"
#include "node/frontend/jmap/push.h"

#include <stdio.h>

static bool host_is_private(struct slice host)
{
    char text[64];
    struct inside_address address;
    if (host.n > 0 && host.p[host.n - 1] == '.')
        host.n--;
    if (slice_ieq(host, SLICE_LITERAL("localhost")) ||
        slice_ieq(slice_from(host, host.n - strlen(".localhost")), SLICE_LITERAL(".localhost")))
        return true;
    snprintf(text, sizeof text, "%.*s", (int)host.n, (const char *)host.p);
    return inside_parse(text, &address) && inside_private(text);
}

const char *jmap_push_url_check(struct slice url)
{
    const struct slice scheme = SLICE_LITERAL("https://");
    if (!slice_eq(slice_first(url, scheme.n), scheme))
        return "the URL must begin with https://";
    for (size_t i = 0; i < url.n; i++)
        if (url.p[i] <= ' ' || url.p[i] >= 0x7f || url.p[i] == '\\' || i >= JMAP_PUSH_URL_MAX)
            return "the URL must be printable ASCII of at most 2048 bytes";
    struct slice host = slice_from(url, scheme.n);
    for (const char *end = "/?#"; *end; end++)
        host = slice_first(host, slice_find(host, (uint8_t)*end));
    if (slice_find(host, '@') < host.n || slice_find(host, '%') < host.n)
        return "the URL must have a plain host, and no credentials";
    bool is_bracketed = host.n > 0 && host.p[0] == '[';
    host = slice_from(slice_first(host, slice_find(host, is_bracketed ? ']' : ':')), is_bracketed);
    if (host.n == 0)
        return "the URL has no host";
    return host_is_private(host) ? "the server does not connect to private, loopback or link-local addresses" : NULL;
}
