/* Items, ETags and sync tokens as the user may see them: whole, reduced to their times, or made from the directory. On the request's
 * coroutine. */
#include "node/core/trace/access_log.h"
#include "node/frontend/dav/directory.h"
#include "node/identity/sharing/colleagues.h"
#include "protocol/ical/redact.h"

#include <inttypes.h>
#include <stdio.h>

static bool flags_add(void *flags, const struct dav_item *item)
{
    *(uint32_t *)flags |= item->flags;
    return true;
}

bool dav_item_is_whole(struct dav_request *r, const struct dav_resource *item)
{
    uint32_t flags = item->item.flags;
    if (item->level == DAV_LEVEL_OWNER || item->type != DAV_EVENT)
        return true;
    if (item->collection.kind == DAV_KIND_INBOX) /* the event may have become private after this message */
        store_dav_uid_each(dav_view(r), item->collection.account, item->item.uid, flags_add, &flags);
    return item->level >= DAV_LEVEL_READ && !(flags & DAV_ITEM_PRIVATE);
}

struct slice dav_item_schedule_tag(struct dav_request *r, const struct dav_resource *item)
{
    return dav_item_is_whole(r, item) ? item->item.schedule_tag : SLICE_LITERAL("");
}

int dav_item_find(struct dav_request *r, const struct dav_resource *collection, struct slice name,
                  struct dav_item *item_r)
{
    if (dav_is_directory(collection))
        return dav_directory_find(r, name, item_r);
    return store_dav_item_find(dav_view(r), &collection->collection, name, item_r);
}

void dav_item_each(struct dav_request *r, const struct dav_resource *collection, struct slice after,
                   dav_item_visitor *each, void *arg)
{
    if (dav_is_directory(collection))
        dav_directory_each(r, after, each, arg);
    else
        store_dav_item_each(dav_view(r), &collection->collection, after, each, arg);
}

/* Without its attendees, a meeting that the owner has declined would look like busy time. A link omits it. For a colleague's
 * client, which needs an event in each item, it becomes transparent. */
static void declined_hide(struct dav_request *r, uint64_t account, const struct ical_node *calendar)
{
    struct ical_node *master = ical_master(calendar);
    struct store_account owner;
    if (store_account_get(dav_view(r), account, &owner) != 0)
        return;
    ICAL_EACH_ENTRY(entry, calendar) {
        bool is_declined = false;
        ICAL_EACH_PROPERTY(attendee, entry, "ATTENDEE")
            is_declined |= ical_param_is(attendee, "PARTSTAT", "DECLINED") &&
                           calendar_address_is(dav_view(r), &owner, attendee->value);
        const struct ical_node *id = ical_property(entry, "RECURRENCE-ID");
        if (is_declined && r->user)
            ical_set(entry, "TRANSP", SLICE_LITERAL("TRANSPARENT"));
        if (!is_declined || r->user)
            continue;
        if (id && master)
            ical_rename(ical_append(master, ical_clone(entry->arena, id)), "EXDATE");
        ical_remove(entry);
    }
}

void dav_item_record(struct dav_request *r, const struct dav_resource *item)
{
    if (!dav_is_directory(item))
        request_record(&r->base, &(struct access_event){.act = ACT_ITEM, .owner = item->item.account});
}

int dav_item_read(struct dav_request *r, const struct dav_resource *item, struct buf *out)
{
    AUTO_BUF whole = {};
    AUTO_ARENA arena = {};
    if (dav_is_directory(item))
        return dav_directory_read(r, &item->item, out);
    bool is_whole = dav_item_is_whole(r, item);
    if (is_whole && r->user)
        return store_dav_item_read(dav_view(r), &item->item, out);
    int rc = store_dav_item_read(dav_view(r), &item->item, &whole);
    struct ical_node *calendar = ical_component(ical_parse(&arena, buf_slice(&whole)), "VCALENDAR");
    declined_hide(r, item->item.account, calendar);
    if (rc == 0 && is_whole)
        ical_redact_people(calendar, out);
    else if (rc == 0)
        ical_redact(calendar, out);
    return rc;
}

/* The stored ETag is a hash of the content, which would confirm a guess of it. */
char *dav_item_etag(struct dav_request *r, const struct dav_resource *item, char etag_r[DAV_USER_ETAG_SIZE])
{
    const struct dav_item *i = &item->item;
    if (dav_item_is_whole(r, item))
        (void)snprintf(etag_r, DAV_USER_ETAG_SIZE, "\"%.*s\"", (int)i->etag.n, (const char *)i->etag.p);
    else
        (void)snprintf(etag_r, DAV_USER_ETAG_SIZE, "\"busy-%" PRIu64 "-%" PRId64 "\"", i->version, i->modified_ms);
    return etag_r;
}

/* All items change for a user whose level becomes or ceases to be DAV_LEVEL_BUSY, so the tokens of one are not valid for the other. */
static struct slice token_suffix(const struct dav_resource *collection)
{
    return slice_str(collection->level == DAV_LEVEL_BUSY ? "/busy" : "");
}

static char *token_finish(const struct dav_resource *collection, char token[DAV_USER_TOKEN_SIZE])
{
    struct slice suffix = token_suffix(collection);
    memcpy(token + strlen(token), suffix.p, suffix.n + 1);
    return token;
}

char *dav_token(struct dav_request *r, const struct dav_resource *collection, char token_r[DAV_USER_TOKEN_SIZE])
{
    if (dav_is_directory(collection))
        return dav_directory_token(r, token_r);
    return token_finish(collection, store_dav_token(dav_view(r), &collection->collection, token_r));
}

int dav_changes(struct dav_request *r, const struct dav_resource *collection, struct slice token,
                bool (*each)(void *arg, struct slice name, const struct dav_item *item), void *arg,
                char token_r[DAV_USER_TOKEN_SIZE])
{
    struct slice suffix = token.n ? token_suffix(collection) : token;
    if (dav_is_directory(collection))
        return dav_directory_changes(r, token, each, arg, token_r);
    if (token.n && (token.n <= suffix.n || !slice_eq(slice_from(token, token.n - suffix.n), suffix)))
        return ERR_STALE;
    int rc = store_dav_changes(dav_view(r), &collection->collection, slice_first(token, token.n - suffix.n), each, arg,
                               token_r);
    if (rc >= 0)
        token_finish(collection, token_r);
    return rc;
}
