/* HTTP and HTTPS URLs (RFC 3986), parsed by libcurl, so that a check sees the host that a request would reach. Any thread. The
 * first call may load libcurl (base/libcurl.h). */
#ifndef BASE_URL_H
#define BASE_URL_H

#include "base/buf.h"

constexpr size_t URL_HOST_SIZE = 256;

struct url {
    char host[URL_HOST_SIZE];        /* in lower case; an IPv6 address has no brackets */
    char origin[URL_HOST_SIZE + 16]; /* "scheme://host[:port]", in lower case and without a default port (RFC 6454) */
    bool is_https;
    bool is_address;  /* the host is an IP address */
    bool is_loopback; /* localhost, 127.0.0.0/8 or ::1 */
};

/* Whether the text begins with http:// or https://, in any case. */
[[nodiscard]] bool url_is_http(struct slice text);
/* Returns nullptr, or a static text with the reason for a refusal; *url_r is then all zero. A URL with credentials is refused.
 * Appends the path and the query, as they are written, to `target` unless that is nullptr. An empty path is "/". */
[[nodiscard]] const char *url_parse(struct slice text, struct url *url_r, struct buf *target);

#endif
