/* An event is flagged, and then deleted like any other, so retention and legal hold apply to it. The flag tells an undo which deletions
 * were not the user's own. On a scheduler. */
#include "node/groupware/scheduling/withdrawal.h"

#include "base/domain_part.h"
#include "node/groupware/scheduling/internal.h"
#include "protocol/ical/validate.h"
#include "store/dav_kept.h"
#include "store/dav_restore.h"

enum { CLOCK_SKEW_MS = 60 * 1000 };

struct attempt {
    struct scheduler *scheduler;
    const struct withdrawal *order;
    const struct itip_meeting *message;
    struct slice uid, organizer;
    struct copy copy;
    struct dav_kept kept;
};

/* Anybody who has seen an invitation can repeat its UID and organizer. An unverified message counts only if the event can have come from
 * it: it says the same, and has been written since. */
static bool is_from_message(const struct attempt *a)
{
    struct scheduler *s = a->scheduler;
    const struct withdrawal *w = a->order;
    const struct copy *c = &a->copy;
    struct store_account organizer, sender;
    if (!c->meeting || w->verdict.result == VERDICT_FAIL || copy_is_organized_by(s, c, &c->account))
        return false;
    if (copy_organizer_find(s, c, &organizer))
        return w->verdict.result == VERDICT_LOCAL && colleague_find(s->view, organizer.id, w->from, &sender) &&
               (sender.id == organizer.id || acts_for(s, sender.id, organizer.id));
    if (!slice_ieq(itip_address(itip_organizer(c->meeting)), a->organizer))
        return false;
    bool is_organizers = mail_is_from_organizer(w->from, a->organizer);
    if (is_organizers && (w->verdict.result == VERDICT_PASS || w->verdict.result == VERDICT_LOCAL ||
                          verdict_is_signer(&w->verdict, domain_part(w->from))))
        return true;
    ICAL_EACH_ENTRY(given, a->message->top) {
        const struct ical_node *stored = itip_entry(&s->itip, c->meeting, itip_id(given));
        struct slice accepted_from = ical_param(ical_property(stored, "X-MERLION-UNVERIFIED-DTSTAMP"), "X-FROM");
        if (!(is_organizers || slice_ieq(accepted_from, w->from)) ||
            !itip_same(&s->itip, given, stored, ITIP_TIMES | ITIP_TEXTS))
            return false;
    }
    return c->item.modified_ms + CLOCK_SKEW_MS >= w->received_ms;
}

/* Apple's clients show these as notifications, with the same links. */
static bool inbox_item_remove(void *arg, const struct dav_item *item)
{
    const struct attempt *a = arg;
    if (slice_eq(item->uid, a->uid))
        copy_change(a->scheduler, &(struct copy){.item = *item}, DAV_ACTION(DELETE));
    return true;
}

static uint32_t flags_of(const struct withdrawal *w)
{
    return DAV_ITEM_WITHDRAWN | (w->is_purge ? DAV_ITEM_PURGED : 0);
}

static bool is_flagged(const struct withdrawal *w, const struct dav_item *item)
{
    return (item->flags & (DAV_ITEM_WITHDRAWN | DAV_ITEM_PURGED)) == flags_of(w);
}

/* Both plans return whether this command is the last. */
static bool removal_plan(struct attempt *a)
{
    struct scheduler *s = a->scheduler;
    struct dav_item item = a->copy.item;
    struct dav_collection inbox;
    if (!is_from_message(a))
        return true;
    if (!is_flagged(a->order, &item)) {
        item.flags = (item.flags & ~(uint32_t)DAV_ITEM_PURGED) | flags_of(a->order);
        Merlion__DavChange *put = dav_change_put(&s->arena, s->command->dav_write, &item, a->copy.text);
        put->check = put->ignores_quota = true;
        put->if_version = item.version;
        return false;
    }
    copy_change(s, &a->copy, DAV_ACTION(DELETE));
    if (store_dav_collection_get(s->view, item.account, DAV_ID_INBOX, &inbox) == 0)
        store_dav_item_each(s->view, &inbox, SLICE_LITERAL(""), inbox_item_remove, a);
    return true;
}

static bool kept_consider(void *arg, const struct dav_kept *k)
{
    struct attempt *a = arg;
    frame_yield(&a->scheduler->frame);
    if (k->from.kind == DAV_KIND_CALENDAR && !k->is_replaced && slice_eq(k->item.uid, a->uid))
        a->kept = *k;
    return a->kept.item.version == 0;
}

static bool return_plan(struct attempt *a)
{
    struct scheduler *s = a->scheduler;
    struct dav_collection to;
    uint64_t account = a->order->account;
    if (a->copy.item.version == 0)
        store_dav_kept_each(s->view, account, NULL, kept_consider, a);
    if (!is_flagged(a->order, &a->kept.item))
        return true;
    a->copy.item = a->kept.item;
    copy_read(s, &a->copy);
    if (!is_from_message(a) || (store_dav_collection_get(s->view, account, a->kept.from.id, &to) != 0 &&
                                store_dav_collection_get(s->view, account, DAV_ID_CALENDAR, &to) != 0))
        return true;
    a->copy.item.flags &= ~flags_of(a->order);
    Merlion__DavChange *put =
        dav_restore_item(s->view, &s->arena, s->command->dav_write, &to, a->copy.item, a->copy.text);
    put->ignores_quota = true;
    put->kept_ms = a->kept.deleted_ms;
    put->kept_version = a->kept.item.version;
    if (meetings_review_add(&s->arena, s->command, false))
        s->step.add = s->command->schedule->add;
    return true;
}

/* 0 with *is_last_r false: call it again. */
static int step_run(struct scheduler *s, struct withdrawal *w, struct slice uid, bool *is_last_r)
{
    if (plan_begin(s, 0) != 0)
        return s->error;
    struct attempt a = {.scheduler = s, .order = w, .message = meeting_parse(s, w->calendar), .uid = uid};
    a.organizer = itip_address(itip_organizer(a.message));
    *is_last_r = a.organizer.n == 0 || room_get(s->view, w->account, NULL) ||
                 !copy_find(s, w->account, uid, 0, &a.copy) || (w->is_undo ? return_plan : removal_plan)(&a);
    if (s->command->dav_write->n_changes == 0)
        return s->error;
    int rc = plan_commit(s);
    w->has_changed = rc == 0 && *is_last_r;
    return rc;
}

static void run(struct scheduler *s)
{
    struct withdrawal *w = s->arg;
    AUTO_ARENA tree = {};
    struct ical_object object;
    bool is_last = ical_validate(&tree, w->calendar, ICAL_ALLOW_METHOD, &object) != ICAL_VALID ||
                   itip_method_of(object.top) != ITIP_REQUEST;
    if (!is_last)
        jobs_run(s, imip_key(object.uid)); /* the invitation may not have been applied yet */
    for (unsigned i = 0; w->status == ERR_CONFLICT || (w->status == 0 && !is_last); i++)
        w->status = i < ATTEMPTS_MAX ? step_run(s, w, object.uid, &is_last) : ERR_BUSY;
    if (w->has_changed && w->is_undo)
        jobs_run(s, imip_key(SLICE_LITERAL(""))); /* the review */
}

int withdrawal_run(struct services *services, struct withdrawal *w)
{
    int rc = scheduling_wait(services, run, w);
    return rc ? rc : w->status;
}
