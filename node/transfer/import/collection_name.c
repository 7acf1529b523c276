#include "node/transfer/import/collection_name.h"

#include "protocol/dav/xml.h"

struct slice collection_text(struct store_view *v, const struct dav_collection *c, const char *property,
                             struct arena *a)
{
    struct slice value;
    AUTO_BUF document = {};
    const struct xml_node *root = NULL;
    if (dav_properties_find(store_dav_properties(v, c), slice_str(property), &value) && value.n) {
        buf_printf(&document, "<text" DAV_XMLNS ">%.*s</text>", (int)value.n, (const char *)value.p);
        (void)xml_parse(buf_slice(&document), a, &root);
    }
    return xml_value(root);
}

struct slice collection_name(struct store_view *v, const struct dav_collection *c, struct arena *a)
{
    const struct slice name = collection_text(v, c, COLLECTION_NAME, a);
    if (name.n || c->id >= DAV_ID_CREATED)
        return name.n ? name : c->name;
    return slice_str(c->id == DAV_ID_CONTACTS ? "Contacts" : c->id == DAV_ID_TASKS ? "Tasks" : "Calendar");
}
