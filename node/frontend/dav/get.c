/* GET of an item, and of a collection as one file. On the request's coroutine. */
#include "base/arena_take.h"
#include "base/percent.h"
#include "base/utc.h"
#include "node/frontend/dav/conditions.h"
#include "node/frontend/dav/methods.h"
#include "protocol/http/response.h"
#include "protocol/interchange/writer.h"

static void content_begin(struct dav_request *r, const struct dav_resource *resource, int status)
{
    char etag[DAV_USER_ETAG_SIZE];
    dav_header_add(r, "ETag", dav_etag(r, resource, etag));
    dav_begin(r, status, resource->type & DAV_CARDDAV ? DAV_TYPE_VCARD : DAV_TYPE_CALENDAR);
}

static const char *encoded(struct dav_request *r, struct slice name)
{
    struct buf text = {0};
    percent_encode(name, PERCENT_UNRESERVED, &text);
    return arena_take_str(r->arena, &text);
}

static void item_respond(struct dav_request *r, const struct dav_resource *item, int status)
{
    char date[UTC_TEXT_SIZE];
    struct slice tag = dav_item_schedule_tag(r, item);
    content_begin(r, item, status);
    if (item->item.modified_ms)
        dav_header_add(r, "Last-Modified", utc_text(item->item.modified_ms, UTC_HTTP, date));
    if (tag.n)
        dav_header_add(r, "Schedule-Tag", dav_printf(r, "\"%.*s\"", (int)tag.n, (const char *)tag.p));
    dav_item_record(r, item);
    int rc = dav_item_read(r, item, &r->out);
    if (rc)
        dav_refuse_error(r, rc);
    dav_end(r);
}

void dav_get_item(struct dav_request *r)
{
    if (dav_require(r, &r->target, DAV_LEVEL_READ, "D:read") && dav_conditions_check(r))
        item_respond(r, &r->target, 200);
}

bool dav_representation_respond(struct dav_request *r, const struct dav_resource *item, int status)
{
    if (!dav_prefers(r, "return=representation") || !item->exists || !(item->type & DAV_ITEMS) || !dav_may_read(item))
        return false;
    dav_header_add(r, "Preference-Applied", "return=representation");
    dav_header_add(r, "Content-Location", dav_printf(r, "%s%s", item->href, encoded(r, item->name)));
    item_respond(r, item, status);
    return true;
}

/* ---- a collection ---- */

struct file {
    struct dav_request *request;
    struct interchange_writer writer;
    struct buf data;
    struct slice last; /* the name at which the output became full */
};

static bool item_append(void *arg, const struct dav_item *item)
{
    struct file *f = arg;
    struct dav_request *r = f->request;
    struct dav_resource child = dav_child_item(&r->target, item);
    buf_clear(&f->data);
    int rc = dav_item_read(r, &child, &f->data);
    if (rc)
        return dav_refuse_error(r, rc);
    dav_item_record(r, &child);
    interchange_write_item(&f->writer, buf_slice(&f->data), &r->out);
    if (dav_is_full(r))
        f->last = arena_copy(r->arena, item->name);
    return !f->last.n && request_yield(&r->base);
}

static void file_respond(struct dav_request *r)
{
    struct file f = {.request = r, .writer.format = r->target.type == DAV_ADDRESSBOOK ? WRITE_VCF : WRITE_ICS};
    struct slice name = dav_property_text(r, &r->target, "D:displayname");
    dav_header_add(r, "Content-Disposition",
                   dav_printf(r, "attachment; filename*=UTF-8''%s%s",
                              encoded(r, name.n && name.n <= DAV_NAME_MAX ? name : r->target.name),
                              interchange_suffix(f.writer.format)));
    content_begin(r, &r->target, 200);
    interchange_write_begin(&f.writer, name, dav_property_text(r, &r->target, "A:calendar-color"), &r->out);
    do {
        struct slice after = f.last;
        f.last.n = 0;
        dav_item_each(r, &r->target, after, item_append, &f);
    } while (f.last.n && dav_flush(r) && dav_collection_refresh(r, &r->target));
    interchange_write_end(&f.writer, &r->out);
    buf_close(&f.data);
    dav_end(r);
}

void dav_get_collection(struct dav_request *r)
{
    if (!(r->target.type & DAV_COLLECTIONS))
        dav_respond(r, 200, HTTP_TEXT_PLAIN, SLICE_LITERAL("Enter this address in a CalDAV or CardDAV client.\n"));
    else if (dav_require(r, &r->target, DAV_LEVEL_READ, "D:read") && dav_conditions_check(r))
        file_respond(r);
}
