/* PROPFIND (RFC 4918 section 9.1). On the request's coroutine. */
#include "node/frontend/dav/listing.h"
#include "node/frontend/dav/methods.h"

static void children_put(struct dav_request *r)
{
    AUTO_BUF list = {};
    dav_children_list(r, &r->target, &list);
    const struct dav_resource *children = (const void *)buf_slice(&list).p;
    for (size_t i = 0; i < buf_len(&list) / sizeof *children && dav_flush(r); i++)
        dav_response_put(r, &children[i], r->xml);
}

/* Collections do not nest, so infinity is the same as 1 for them. Clients that give no depth mean 1. */
static bool request_check(struct dav_request *r, struct slice depth)
{
    uint64_t levels = 0;
    bool is_infinite = slice_ieq(depth, SLICE_LITERAL("infinity"));
    if (is_infinite && !(r->target.type & (DAV_COLLECTIONS | DAV_ITEMS)))
        return dav_refuse_condition(r, 403, "D:propfind-finite-depth", NULL, "the Depth must be 0 or 1");
    if (depth.n && !is_infinite && slice_u64(depth, 1, &levels) != 0)
        return dav_refuse(r, 400, "the Depth must be 0 or 1");
    if ((r->target.type & DAV_ITEMS && !dav_require(r, &r->target, DAV_LEVEL_READ, "D:read")) || !dav_xml_read(r))
        return false;
    int kinds = !!xml_child(r->xml, "D:prop") + !!xml_child(r->xml, "D:allprop") + !!xml_child(r->xml, "D:propname");
    return !r->xml || (xml_is(r->xml, "D:propfind") && kinds == 1) ||
           dav_refuse(r, 400, "the body must be a DAV:propfind with prop, allprop or propname");
}

void dav_propfind(struct dav_request *r)
{
    struct dav_listing listing;
    struct slice depth = dav_header(r, "Depth");
    bool is_deep = !slice_eq(depth, SLICE_LITERAL("0")) && !(r->target.type & DAV_ITEMS);
    if (!request_check(r, depth) || !dav_listing_begin(r, &listing))
        return;
    if (is_deep && r->omits_root)
        dav_header_add(r, "Preference-Applied", "depth-noroot");
    else
        dav_response_put(r, &r->target, r->xml);
    if (is_deep && !(r->target.type & DAV_COLLECTIONS))
        children_put(r);
    else if (is_deep && dav_may_read(&r->target))
        dav_listing_all(&listing);
    dav_listing_end(&listing, NULL);
}
