/* PUT, POST (RFC 5995), DELETE, COPY and MOVE of items. Each reads and checks, and then writes on the condition that nothing has
 * changed; if something has, it starts again. On the request's coroutine. */
#include "node/groupware/calendar/bindings.h"
#include "node/frontend/dav/conditions.h"
#include "node/frontend/dav/methods.h"
#include "node/frontend/dav/sharing.h"
#include "node/frontend/dav/write.h"
#include "node/groupware/scheduling/scheduling.h"
#include "node/identity/sharing/room.h"
#include "protocol/ical/repair.h"

enum { ATTEMPTS_MAX = 30 };

struct change {
    struct dav_item_write write;
    struct dav_item item;
    struct dav_resource destination;
    const struct ical_node *top;
    struct slice summary; /* without bindings */
    struct slice given;   /* write.content before any repair */
    struct slice href;    /* of the item that is stored */
    bool is_strict;       /* scheduling has not recognized it as a meeting that the calendar already has */
};

static bool is_off(const struct dav_request *r, const char *field)
{
    return slice_ieq(dav_header(r, field), SLICE_LITERAL("F"));
}

/* ---- checks: false after a refusal ---- */

static bool verdict_refuse(struct dav_request *r, bool is_card, enum ical_verdict verdict, const char *reason)
{
    const char *condition = dav_printf(r, "%s:%s", is_card ? "CR" : "C", ical_precondition(verdict, is_card));
    return dav_refuse_condition(r, 403, condition, NULL, reason);
}

/* A client may retry a refused item forever, and sync nothing else meanwhile, so flaws in its texts are repaired. */
static bool content_analyze(struct dav_request *r, struct change *c, struct slice content)
{
    struct calendar_analysis a;
    struct calendar_caller caller = dav_calendar_caller(r);
    bool is_card = c->write.target->type == DAV_CONTACT;
    if (c->write.item && slice_eq(content, c->given))
        return true;
    unsigned flags = is_card ? ICAL_EXPECT_CARD : 0;
    c->given = content;
    int rc = calendar_analyze(&caller, content, flags, &a);
    if (rc == 0 && a.object.verdict == ICAL_INVALID_DATA) {
        content = ical_repair(r->arena, content);
        rc = calendar_analyze(&caller, content, flags, &a);
    }
    if (rc)
        return dav_refuse_error(r, rc);
    if (a.object.verdict != ICAL_VALID)
        return verdict_refuse(r, is_card, a.object.verdict, a.object.reason);
    c->item = (struct dav_item){.uid = a.object.uid,
                                .component = a.object.type,
                                .flags = (a.object.is_private ? DAV_ITEM_PRIVATE : 0U) |
                                         (a.is_recurring ? DAV_ITEM_RECURRING : 0U),
                                .start_s = a.span.start,
                                .end_s = a.span.end};
    c->top = a.object.top;
    c->summary = a.summary.n <= DAV_SUMMARY_MAX ? a.summary : SLICE_LITERAL("");
    c->write.item = &c->item;
    c->write.content = content;
    return true;
}

static bool is_same_item(const struct dav_item *a, const struct dav_item *b)
{
    return a->account == b->account && a->version == b->version;
}

/* Clients store a mailed invitation as a new item if they have not yet seen the server's copy. */
static bool may_take_over(struct dav_request *r, const struct change *c, const struct dav_resource *holder)
{
    return !c->is_strict && c->write.schedules && holder->item.schedule_tag.n > 0 && scheduling_concerns(r->body) &&
           (holder->level == DAV_LEVEL_OWNER || !(holder->item.flags & DAV_ITEM_PRIVATE)) &&
           !room_get(dav_view(r), holder->collection.account, NULL);
}

static bool uid_check(struct dav_request *r, const struct change *c)
{
    const struct dav_resource *target = c->write.target;
    struct dav_item other;
    const char *reason = "another item of the collection has this UID";
    if (target->item.uid.n && !slice_eq(target->item.uid, c->item.uid)) {
        other = target->item;
        reason = "the UID of an item cannot change";
    } else if (!c->item.uid.n || store_dav_item_by_uid(dav_view(r), &target->collection, c->item.uid, &other) != 0 ||
               is_same_item(&other, &target->item) || (c->write.moved && is_same_item(&other, &c->write.moved->item))) {
        return true;
    }
    struct dav_resource holder = dav_child_item(target, &other);
    if (!target->exists && may_take_over(r, c, &holder))
        return true;
    return dav_refuse_condition(r, 409, target->type == DAV_CONTACT ? "CR:no-uid-conflict" : "C:no-uid-conflict",
                                dav_href_element(r, &holder), reason);
}

static bool content_check(struct dav_request *r, struct change *c, struct slice content)
{
    const struct dav_resource *target = c->write.target;
    if (!content_analyze(r, c, content))
        return false;
    if (target->type == DAV_EVENT && !(target->collection.components & c->item.component))
        return verdict_refuse(r, false, ICAL_UNSUPPORTED_COMPONENT,
                              "the calendar does not take this type of component");
    if (target->type == DAV_EVENT && c->item.flags & DAV_ITEM_PRIVATE && target->level != DAV_LEVEL_OWNER)
        return dav_refuse(r, 403, "only the owner of a calendar can store private events in it");
    c->item.account = target->collection.account;
    c->item.collection = target->collection.id;
    c->item.name = target->name;
    /* The request's target is the version that is replaced, or the source of a COPY or MOVE. */
    struct bindings b = bindings_read(dav_view(r), r->arena, c->item.account, r->target.item.summary);
    c->item.summary = bindings_append(&b, c->top, c->summary);
    return uid_check(r, c);
}

static bool destination_check(struct dav_request *r, struct change *c, struct dav_resource *destination_r)
{
    c->write.target = destination_r;
    if (!dav_resolve(r, c->href, destination_r))
        return dav_refuse(r, 409, "the collection does not exist, or the name is not valid");
    if (!(destination_r->type & DAV_ITEMS) || destination_r->collection.kind == DAV_KIND_INBOX)
        return dav_refuse(r, 403, "items can be stored only in calendars and address books");
    return dav_require(r, destination_r, DAV_LEVEL_WRITE, destination_r->exists ? "D:write-content" : "D:bind");
}

static bool source_check(struct dav_request *r, enum dav_level level, const char *privilege)
{
    if (!dav_resolve(r, r->path, &r->target) || !r->target.exists)
        return dav_refuse_error(r, ERR_NOTFOUND);
    return dav_require(r, &r->target, level, privilege) && dav_conditions_check(r);
}

static bool put_check(struct dav_request *r, struct change *c)
{
    if (!destination_check(r, c, &r->target))
        return false;
    c->write.creates = r->target.exists && slice_eq(dav_header(r, "If-None-Match"), SLICE_LITERAL("*")) &&
                       !dav_header(r, "If-Match").n && may_take_over(r, c, &r->target);
    if (c->write.creates && !content_analyze(r, c, r->body))
        return false;
    c->write.creates = c->write.creates && slice_eq(c->item.uid, r->target.item.uid);
    return (c->write.creates || dav_conditions_check(r)) && content_check(r, c, r->body);
}

static bool post_check(struct dav_request *r, struct change *c)
{
    return source_check(r, DAV_LEVEL_WRITE, "D:bind") && destination_check(r, c, &c->destination) &&
           content_check(r, c, r->body);
}

static bool delete_check(struct dav_request *r, struct change *c)
{
    c->write.target = &r->target;
    return source_check(r, DAV_LEVEL_WRITE, "D:unbind");
}

static bool copy_check(struct dav_request *r, struct change *c)
{
    AUTO_BUF content = {};
    bool is_move = strcmp(r->method, "MOVE") == 0;
    c->write.moved = is_move ? &r->target : NULL;
    c->write.schedules = c->write.has_schedule_tag = false;
    if (!source_check(r, is_move ? DAV_LEVEL_WRITE : DAV_LEVEL_READ, is_move ? "D:unbind" : "D:read") ||
        !destination_check(r, c, &c->destination))
        return false;
    if (is_same_item(&r->target.item, &c->destination.item))
        return dav_refuse(r, 403, "the source and the destination are the same");
    if (c->destination.exists && is_off(r, "Overwrite"))
        return dav_refuse(r, 412, "the destination exists");
    int rc = dav_item_read(r, &r->target, &content);
    bool is_valid = rc ? dav_refuse_error(r, rc) : content_check(r, c, arena_copy(r->arena, buf_slice(&content)));
    if (is_move)
        c->item.schedule_tag = arena_copy(r->arena, r->target.item.schedule_tag);
    return is_valid;
}

/* ---- writing ---- */

static void success_respond(struct dav_request *r, struct change *c)
{
    struct dav_resource stored;
    bool is_new = !c->write.target->exists;
    bool is_there = dav_resolve(r, c->href, &stored) && stored.exists;
    if (is_new && c->write.target == &c->destination)
        dav_header_add(r, "Location", arena_str(r->arena, c->href));
    if (is_there && dav_representation_respond(r, &stored, is_new ? 201 : 200))
        return;
    if (c->write.etag[0] && slice_eq(c->given, c->write.content))
        dav_header_add(r, "ETag", dav_printf(r, "\"%s\"", c->write.etag));
    if (c->write.schedule_tag[0])
        dav_header_add(r, "Schedule-Tag", dav_printf(r, "\"%s\"", c->write.schedule_tag));
    dav_respond(r, is_new ? 201 : 204, NULL, SLICE_LITERAL(""));
}

/* At random, so that those who compete for a room's calendar do not meet again. */
static void back_off(struct dav_request *r, unsigned attempt)
{
    uint8_t random = 0;
    random_bytes(&random, sizeof random);
    request_view_close(&r->base);
    (void)frame_sleep(&r->base.frame, random % (4 * attempt));
    (void)request_view_renew(&r->base);
}

static void change_run(struct dav_request *r, struct slice href, bool (*check)(struct dav_request *r, struct change *c))
{
    int rc = ERR_CONFLICT;
    struct change c = {.write = {.schedules = !is_off(r, "Scheduling-Enabled"),
                                 .replies = !is_off(r, "Schedule-Reply"),
                                 .has_schedule_tag = dav_header(r, "If-Schedule-Tag-Match").n > 0},
                       .href = arena_copy(r->arena, href)};
    /* After the other two errors, the checks find the precise refusal. */
    for (unsigned i = 0;
         rc == ERR_CONFLICT ? i < ATTEMPTS_MAX : (rc == ERR_EXISTS || rc == ERR_NOTFOUND) && !c.is_strict; i++) {
        c.is_strict |= rc != ERR_CONFLICT;
        if (i > 1)
            back_off(r, i);
        if (dav_has_ended(r) || !check(r, &c) || !dav_memory_charge(r, 0))
            return;
        c.write.etag[0] = c.write.schedule_tag[0] = 0;
        rc = dav_item_write(r, &c.write);
    }
    if (rc)
        dav_refuse_error(r, rc);
    else
        success_respond(r, &c);
}

void dav_put(struct dav_request *r)
{
    if (dav_header(r, "Content-Range").n)
        dav_refuse(r, 400, "an item cannot be stored in parts");
    else
        change_run(r, r->path, put_check);
}

void dav_post(struct dav_request *r)
{
    uint8_t random[16];
    char name[2 * sizeof random + 1];
    struct slice type = dav_header(r, "Content-Type");
    if (slice_istarts(type, SLICE_LITERAL("application/xml")) || slice_istarts(type, SLICE_LITERAL("text/xml"))) {
        dav_share(r);
        return;
    }
    random_bytes(random, sizeof random);
    hex_encode(slice_make(random, sizeof random), name);
    const char *href =
        dav_printf(r, "%s%s.%s", r->target.href, name, r->target.type == DAV_ADDRESSBOOK ? "vcf" : "ics");
    change_run(r, slice_str(href), post_check);
}

void dav_delete(struct dav_request *r)
{
    change_run(r, SLICE_LITERAL(""), delete_check);
}

void dav_copy(struct dav_request *r)
{
    if (dav_header(r, "Destination").n)
        change_run(r, dav_header(r, "Destination"), copy_check);
    else
        dav_refuse(r, 400, "the Destination field is missing");
}
