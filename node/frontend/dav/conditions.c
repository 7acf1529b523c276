/* Evaluates the conditions of a request. On the request's coroutine. */
#include "node/frontend/dav/conditions.h"

#include "base/split.h"
#include "node/frontend/dav/methods.h"

#include <inttypes.h>
#include <stdio.h>
#include <time.h>

char *dav_etag(struct dav_request *r, const struct dav_resource *resource, char etag_r[DAV_USER_ETAG_SIZE])
{
    char token[DAV_USER_TOKEN_SIZE];
    etag_r[0] = 0;
    if (resource->exists && resource->type & DAV_ITEMS)
        dav_item_etag(r, resource, etag_r);
    else if (resource->exists && resource->type & DAV_COLLECTIONS)
        snprintf(etag_r, DAV_USER_ETAG_SIZE, "\"%016" PRIx64 "\"",
                 checksum64(slice_str(dav_token(r, resource, token))));
    return etag_r;
}

/* Takes the text up to a delimiter, and the delimiter, off `rest`. */
static struct slice take(struct slice *rest, uint8_t delimiter)
{
    return slice_trim(split_next(rest, delimiter));
}

/* Proxies that compress make an ETag weak, and some clients drop its quotes. */
static struct slice bare(struct slice tag)
{
    (void)slice_iskip(&tag, "W/");
    return tag.n >= 2 && tag.p[0] == '"' ? slice_make(tag.p + 1, tag.n - 2) : tag;
}

static bool etag_matches(struct dav_request *r, const struct dav_resource *resource, struct slice list)
{
    char etag[DAV_USER_ETAG_SIZE];
    dav_etag(r, resource, etag);
    while (resource->exists && list.n) {
        struct slice tag = take(&list, ',');
        if (slice_eq(tag, SLICE_LITERAL("*")) || (etag[0] && slice_eq(bare(tag), bare(slice_str(etag)))))
            return true;
    }
    return false;
}

/* There are no locks, so the only state tokens are those of RFC 6578 section 5. */
static bool token_matches(struct dav_request *r, const struct dav_resource *resource, struct slice given)
{
    char token[DAV_USER_TOKEN_SIZE];
    return resource->exists && resource->type & DAV_COLLECTIONS &&
           slice_eq(given, slice_str(dav_token(r, resource, token)));
}

/* If = 1*( ["<" URL ">"] 1*( "(" 1*( ["Not"] ("<" token ">" / "[" etag "]") ) ")" ) ). One list must hold. */
static bool if_holds(struct dav_request *r, struct slice rest)
{
    struct dav_resource resource = r->target;
    bool is_in_list = false, holds = false, is_negated = false;
    while (rest.n) {
        uint8_t c = rest.p[0];
        rest = slice_from(rest, 1);
        if (c == ')' && holds)
            return true;
        if (c == '(' || c == ')') {
            holds = is_in_list = c == '(';
        } else if (c == '<' && !is_in_list) {
            if (!dav_resolve(r, take(&rest, '>'), &resource) || !dav_may_read(&resource))
                resource.exists = false;
        } else if (c == '<' || c == '[') {
            holds &= is_negated != (c == '<' ? token_matches(r, &resource, take(&rest, '>'))
                                             : etag_matches(r, &resource, take(&rest, ']')));
            is_negated = false;
        } else {
            is_negated |= c == 'N' || c == 'n';
        }
    }
    return false;
}

/* `fallback` if there are no two dates to compare. */
static bool is_modified_since(struct dav_request *r, const char *field, bool fallback)
{
    struct tm date = {0};
    if (!r->target.item.modified_ms ||
        !strptime(arena_str(r->arena, dav_header(r, field)), "%a, %d %b %Y %T GMT", &date))
        return fallback;
    return r->target.item.modified_ms / 1000 > timegm(&date);
}

static int conditions_status(struct dav_request *r)
{
    struct slice match = dav_header(r, "If-Match"), none = dav_header(r, "If-None-Match");
    struct slice tag = dav_header(r, "If-Schedule-Tag-Match"), lists = dav_header(r, "If");
    bool is_get = strcmp(r->method, "GET") == 0;
    if (match.n ? !etag_matches(r, &r->target, match) : is_modified_since(r, "If-Unmodified-Since", false))
        return 412;
    if ((tag.n && !slice_eq(bare(tag), dav_item_schedule_tag(r, &r->target))) || (lists.n && !if_holds(r, lists)))
        return 412;
    if (none.n ? etag_matches(r, &r->target, none) : is_get && !is_modified_since(r, "If-Modified-Since", true))
        return is_get ? 304 : 412;
    return 0;
}

bool dav_conditions_check(struct dav_request *r)
{
    char etag[DAV_USER_ETAG_SIZE];
    int status = conditions_status(r);
    if (status == 304) {
        dav_header_add(r, "ETag", dav_etag(r, &r->target, etag));
        dav_respond(r, status, NULL, SLICE_LITERAL(""));
    } else if (status && !dav_representation_respond(r, &r->target, status)) {
        dav_refuse(r, status, "a condition of the request does not hold");
    }
    return !status;
}
