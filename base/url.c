#include "base/url.h"

#include "base/libcurl.h"
#include "base/mem.h"

#include <arpa/inet.h>
#include <ctype.h>
#include <stdio.h>

bool url_is_http(struct slice text)
{
    return slice_istarts(text, SLICE_LITERAL("https://")) || slice_istarts(text, SLICE_LITERAL("http://"));
}

/* An absent part is "". */
static char *part_get(CURLU *parsed, CURLUPart part, struct arena *arena)
{
    char *text = nullptr;
    (void)libcurl.url_get(parsed, part, &text, CURLU_NO_DEFAULT_PORT);
    char *copy = arena_str(arena, slice_str(text ? text : ""));
    libcurl.free(text);
    return copy;
}

static const char *origin_read(CURLU *parsed, struct arena *arena, struct url *url)
{
    char *host = part_get(parsed, CURLUPART_HOST, arena);
    const char *scheme = part_get(parsed, CURLUPART_SCHEME, arena), *port = part_get(parsed, CURLUPART_PORT, arena);
    if (strlen(host) >= URL_HOST_SIZE || *part_get(parsed, CURLUPART_ZONEID, arena) || strcmp(port, "0") == 0)
        return "The host is too long or has a zone, or the port is 0";
    for (char *c = host; *c; c++)
        *c = (char)tolower((unsigned char)*c);
    struct in_addr ipv4;
    const bool is_ipv4 = inet_pton(AF_INET, host, &ipv4) == 1, is_ipv6 = host[0] == '[';
    (void)snprintf(url->origin, sizeof url->origin, "%s://%s%s%s", scheme, host, *port ? ":" : "", port);
    (void)snprintf(url->host, sizeof url->host, "%.*s", (int)strlen(host) - (is_ipv6 ? 2 : 0), host + is_ipv6);
    url->is_https = strcmp(scheme, "https") == 0;
    url->is_address = is_ipv4 || is_ipv6;
    url->is_loopback = is_ipv4 ? ntohl(ipv4.s_addr) >> IN_CLASSA_NSHIFT == IN_LOOPBACKNET
                               : strcmp(host, "localhost") == 0 || strcmp(host, "[::1]") == 0;
    return nullptr;
}

const char *url_parse(struct slice text, struct url *url_r, struct buf *target)
{
    *url_r = (struct url){};
    /* libcurl would take "https:///x" for the host x. */
    if (!url_is_http(text) || slice_find(text, 0) < text.n ||
        slice_istarts(slice_from(text, slice_find(text, '/')), SLICE_LITERAL("///")))
        return "It must begin with https:// or http:// and a host";
    const char *why = libcurl_load();
    if (why)
        return why;
    struct arena arena = {};
    CURLU *parsed = libcurl.url();
    const CURLUcode rc =
        libcurl.url_set(parsed, CURLUPART_URL, arena_str(&arena, text), CURLU_DISALLOW_USER | CURLU_PATH_AS_IS);
    why = rc == CURLUE_OK ? origin_read(parsed, &arena, url_r) : libcurl.url_strerror(rc);
    if (!why && target) {
        const char *query = part_get(parsed, CURLUPART_QUERY, &arena);
        buf_printf(target, "%s%s%s", part_get(parsed, CURLUPART_PATH, &arena), *query ? "?" : "", query);
    }
    libcurl.url_cleanup(parsed);
    arena_close(&arena);
    return why;
}
