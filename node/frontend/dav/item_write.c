/* Turns the change of an item into a command, or hands it to node/groupware/scheduling. On the request's coroutine. */
#include "node/frontend/dav/write.h"
#include "node/groupware/scheduling/scheduling.h"
#include "node/identity/sharing/grants.h"
#include "node/identity/sharing/room.h"
#include "store/dav_write.h"

#include <stdio.h>

static Merlion__DavChange *if_unchanged(Merlion__DavChange *change, const struct dav_resource *item)
{
    change->check = true;
    change->if_version = item->item.version;
    return change;
}

static Merlion__DavChange *deletion_add(struct dav_request *r, Merlion__DavWrite *write,
                                        const struct dav_resource *item)
{
    const struct dav_collection *c = &item->collection;
    return if_unchanged(dav_change_add(r->arena, write, DAV_ACTION(DELETE), c->account, c->id, item->name), item);
}

static int schedule(struct dav_request *r, struct dav_item_write *w)
{
    const struct dav_resource *target = w->target;
    if (!request_yield(&r->base))
        return ERR_CANCELED;
    struct scheduling_write s = {.peer = &r->base.session->peer,
                                 .actor = r->user,
                                 .target = {.account = target->collection.account,
                                            .collection = target->collection.id,
                                            .name = arena_copy(r->arena, target->name),
                                            .version = target->item.version},
                                 .content = w->item ? w->content : SLICE_LITERAL(""),
                                 .schedules = w->schedules,
                                 .replies = w->replies,
                                 .merges = w->has_schedule_tag,
                                 .creates = w->creates,
                                 .may_mail = request_may_send(&r->base)};
    request_view_close(&r->base);
    int rc = request_write_end(&r->base, scheduling_write(r->base.worker, &r->base.frame, &s));
    memcpy(w->etag, s.etag, sizeof w->etag);
    memcpy(w->schedule_tag, s.schedule_tag, sizeof w->schedule_tag);
    if (s.condition)
        dav_refuse_condition(r, 403, s.condition, NULL, s.reason);
    else if (s.reason)
        dav_refuse(r, 409, s.reason);
    return rc;
}

static bool is_booking(struct dav_request *r, const struct dav_resource *item)
{
    return item && item->collection.kind == DAV_KIND_CALENDAR && room_get(dav_view(r), item->collection.account, NULL);
}

static bool is_meeting(struct dav_request *r, const struct dav_item_write *w)
{
    AUTO_BUF old = {};
    if (!w->schedules || w->target->collection.kind != DAV_KIND_CALENDAR)
        return false;
    return (w->item && scheduling_concerns(w->content)) ||
           (w->target->exists && store_dav_item_read(dav_view(r), &w->target->item, &old) == 0 &&
            scheduling_concerns(buf_slice(&old)));
}

int dav_item_write(struct dav_request *r, struct dav_item_write *w)
{
    if (w->moved && (is_booking(r, w->moved) || is_booking(r, w->target))) {
        dav_refuse(r, 403, "nothing can be moved into or out of a room's calendar");
        return ERR_DENIED;
    }
    if (is_booking(r, w->target) || is_meeting(r, w))
        return schedule(r, w);
    Merlion__Command *command = dav_command_new(r->arena, r->user);
    if (w->moved)
        deletion_add(r, command->dav_write, w->moved)->moved =
            w->moved->collection.account == w->target->collection.account;
    if (w->item) {
        Merlion__DavChange *put =
            if_unchanged(dav_change_put(r->arena, command->dav_write, w->item, w->content), w->target);
        snprintf(w->etag, sizeof w->etag, "%s", put->item->etag);
    } else {
        deletion_add(r, command->dav_write, w->target);
    }
    grant_actor_waive(dav_view(r), command);
    return request_propose(&r->base, r->arena, command);
}

struct meetings {
    struct arena *arena;
    struct buf items; /* struct dav_item, with only a name and a version */
};

static bool meeting_add(void *arg, const struct dav_item *item)
{
    struct meetings *m = arg;
    if (item->schedule_tag.n > 0)
        buf_append(&m->items, &(struct dav_item){.name = arena_copy(m->arena, item->name), .version = item->version},
                   sizeof *item);
    return true;
}

/* Deletes, with scheduling, the meetings that are not over. Those that were only imported have no schedule tag. */
static int meetings_delete(struct dav_request *r)
{
    struct meetings m = {.arena = r->arena};
    int rc = 0;
    store_dav_span_each(dav_view(r), &r->target.collection,
                        replication_clock_ms(r->base.frame.services->replication) / 1000, INT64_MAX, meeting_add, &m);
    size_t n = buf_len(&m.items) / sizeof(struct dav_item);
    for (size_t i = 0; i < n && rc == 0; i++) {
        struct dav_resource item = dav_child_item(&r->target, (const struct dav_item *)m.items.base + i);
        rc = schedule(
            r, &(struct dav_item_write){.target = &item,
                                        .schedules = true,
                                        .replies = !slice_ieq(dav_header(r, "Schedule-Reply"), SLICE_LITERAL("F"))});
    }
    buf_close(&m.items);
    return rc == 0 && n > 0 && !dav_collection_refresh(r, &r->target) ? ERR_CONFLICT : rc;
}

int dav_collection_remove(struct dav_request *r)
{
    int rc = r->target.type == DAV_CALENDAR ? meetings_delete(r) : 0;
    if (rc)
        return rc;
    const struct dav_collection *c = &r->target.collection;
    Merlion__Command *command = dav_command_new(r->arena, r->user);
    Merlion__DavChange *change =
        dav_change_add(r->arena, command->dav_write, DAV_ACTION(REMOVE), c->account, c->id, SLICE_LITERAL(""));
    change->check_collection = dav_header(r, "If-Match").n || dav_header(r, "If").n;
    change->if_collection = c->version;
    return request_propose(&r->base, r->arena, command);
}
