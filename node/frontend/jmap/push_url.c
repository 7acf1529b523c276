/* Checks the URL of a push subscription, or of a one-click unsubscription. Pure. */
#include "base/inside.h"
#include "base/url.h"
#include "node/frontend/jmap/push.h"

static bool host_is_private(char *host)
{
    struct inside_address address;
    char *dot = strrchr(host, '.');
    if (dot && !dot[1])
        *dot = '\0';
    dot = strrchr(host, '.');
    return strcmp(dot ? dot + 1 : host, "localhost") == 0 || (inside_parse(host, &address) && inside_private(host));
}

const char *jmap_push_url_check(struct slice url)
{
    const struct slice scheme = SLICE_LITERAL("https://");
    if (!slice_eq(slice_first(url, scheme.n), scheme))
        return "the URL must begin with https://";
    if (!slice_is_visible(url, "\\") || url.n > JMAP_PUSH_URL_MAX)
        return "the URL must be printable ASCII of at most 2048 bytes";
    struct url parsed;
    if (url_parse(url, &parsed, NULL))
        return "the URL must have a valid host and port, and no credentials";
    return host_is_private(parsed.host) ? "the server does not connect to private, loopback or link-local addresses"
                                        : NULL;
}
