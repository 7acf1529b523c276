/* The expand-property report (RFC 3253 section 3.8). On the request's coroutine. */
#include "base/percent.h"
#include "node/frontend/dav/methods.h"

/* Properties can refer to each other in a circle, so nesting multiplies the work. */
enum { PROPERTIES_MAX = 50000, BYTES_MAX = 8 << 20 };

struct expansion {
    struct dav_request *request;
    size_t properties, bytes;
};

static void response_put(struct expansion *e, const struct dav_resource *resource, const struct xml_node *query,
                         struct buf *out);

static bool name_read(struct dav_request *r, const struct xml_node *property, char name_r[XML_NAME_SIZE])
{
    const char *local = xml_attribute(property, "name"), *uri = xml_attribute(property, "namespace");
    if (!local || strchr("0123456789-.", local[0]) || local[strspn(local, PERCENT_FORM)] ||
        !xml_name_shorten(slice_str(dav_printf(r, "{%s}%s", uri ? uri : "DAV:", local)), name_r))
        return dav_refuse(r, 400, "the name of a property is not valid");
    return true;
}

static bool may_continue(struct expansion *e)
{
    struct dav_request *r = e->request;
    if (++e->properties > PROPERTIES_MAX || e->bytes > BYTES_MAX)
        dav_refuse_condition(r, 507, "D:number-of-matches-within-limits", NULL, "the expansion is too large");
    return !dav_has_ended(r) && dav_memory_charge(r, e->bytes) && request_yield(&r->base);
}

static void value_put(struct expansion *e, struct slice value, const struct xml_node *property, struct buf *out)
{
    struct dav_request *r = e->request;
    struct dav_resource other;
    const struct xml_node *root = NULL;
    if (property->children && value.n)
        (void)xml_parse(slice_str(dav_printf(r, "<v" DAV_XMLNS ">%.*s</v>", (int)value.n, (const char *)value.p)),
                        r->arena, &root);
    if (!xml_child(root, "D:href"))
        buf_append_slice(out, value);
    for (const struct xml_node *href = xml_child(root, "D:href"); href && may_continue(e);
         href = xml_next(href, "D:href")) {
        if (dav_resolve(r, xml_value(href), &other) && other.exists && !(other.type & DAV_ITEMS))
            response_put(e, &other, property, out);
        else
            xml_put_node(out, href);
    }
}

static void response_put(struct expansion *e, const struct dav_resource *resource, const struct xml_node *query,
                         struct buf *out)
{
    char name[XML_NAME_SIZE];
    AUTO_BUF found = {}, missing = {}, value = {};
    const struct xml_node asked = {.name = name};
    XML_EACH(property, query, NULL) {
        if (!may_continue(e) || !name_read(e->request, property, name))
            break;
        buf_clear(&value);
        int status = dav_property_get(&(struct dav_get){e->request, resource, &asked, &value}, name);
        e->bytes += strlen(name) + buf_len(&value);
        if (status == 200) {
            xml_put_open(&found, name);
            value_put(e, buf_slice(&value), property, &found);
            xml_put_close(&found, name);
        } else {
            xml_put_empty(&missing, name);
        }
    }
    buf_append_str(out, "<D:response>");
    dav_href_put(out, resource);
    dav_propstat_put(out, buf_slice(&found), 200, NULL);
    if (buf_len(&missing) && !e->request->is_minimal)
        dav_propstat_put(out, buf_slice(&missing), 404, NULL);
    buf_append_str(out, "</D:response>");
}

void dav_expand_property(struct dav_request *r)
{
    dav_xml_begin(r, 207, "D:multistatus");
    response_put(&(struct expansion){.request = r}, &r->target, r->xml, &r->out);
    dav_end(r);
}
