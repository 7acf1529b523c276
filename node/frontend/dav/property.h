/* Live and dead properties, and the DAV:response that lists them (RFC 4918 sections 4 and 14.24). On the request's coroutine. */
#ifndef NODE_DAV_PROPERTY_H
#define NODE_DAV_PROPERTY_H

#include "node/frontend/dav/request.h"

/* The arguments of a getter. */
struct dav_get {
    struct dav_request *request;
    const struct dav_resource *resource;
    const struct xml_node *asked; /* the element that names the property; NULL for allprop */
    struct buf *out;              /* for the content of the property's element */
};

enum dav_property_flag {
    DAV_ALLPROP = 1,
    DAV_STORED = 2, /* clients set it like a dead property; `get` or `constant`, if any, is its default */
};

struct dav_property {
    const char *name;
    unsigned types; /* enum dav_resource_type */
    unsigned flags;
    /* Returns 200, or another status such as 404, which discards its output. It must not replace the view. */
    int (*get)(const struct dav_get *g);
    const char *constant; /* XML, instead of `get` */
    /* Checks a value (NULL: a removal), and adds changes to `write` unless the property is DAV_STORED. Returns 200, 403 or 409.
     * A property with neither this nor DAV_STORED is protected. */
    int (*set)(struct dav_request *r, const struct xml_node *value, Merlion__DavWrite *write);
};

/* Tables end with a row without a name, and are listed in property.c. The first row that fits a resource counts. */
extern const struct dav_property dav_core_properties[];
const struct dav_property *dav_property_find(const char *name, enum dav_resource_type type);

/* If the user has a collection only through a group: the key of their own property for it, in their home's list. Otherwise empty. */
struct slice dav_member_key(struct dav_request *r, const struct dav_resource *resource, struct slice key);
/* The stored value of a property, as XML content: the user's own for a shared collection, or else the owner's. */
bool dav_property_stored(struct dav_request *r, const struct dav_resource *resource, const char *name,
                         struct slice *value_r);
/* Appends the content of any property, and returns its status. */
int dav_property_get(const struct dav_get *g, const char *name);
/* Its text, in the request's arena; empty if there is none. */
struct slice dav_property_text(struct dav_request *r, const struct dav_resource *resource, const char *name);

/* Appends a DAV:response to r->out. query: the parent of D:prop, D:propname or D:allprop; without one of them, allprop. */
void dav_response_put(struct dav_request *r, const struct dav_resource *resource, const struct xml_node *query);
/* The same with only a status. condition: NULL, or the element for a DAV:error. */
void dav_response_status_put(struct dav_request *r, const struct dav_resource *resource, int status,
                             const char *condition);
/* Appends a DAV:propstat around `properties`. */
void dav_propstat_put(struct buf *out, struct slice properties, int status, const char *condition);

#endif
