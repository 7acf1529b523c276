/* Recognizes a late or repeated invitation to a meeting that is no longer in the calendar, by the cancellations in the scheduling
 * inbox and by recently deleted items. On a scheduler. */
#include "node/groupware/scheduling/internal.h"
#include "store/dav_kept.h"

enum { SEARCHED_MAX = 1000, PARSED_MAX = 8 }; /* deleted items */

struct history {
    struct scheduler *scheduler;
    const struct itip_meeting *request;
    struct slice uid;
    unsigned searched, parsed;
    bool supersedes;
};

static void item_compare(struct history *h, const struct dav_item *item, int64_t ended_ms)
{
    struct copy old = {.item = *item};
    copy_read(h->scheduler, &old);
    h->supersedes = itip_precedes_end(&h->scheduler->itip, h->request, old.meeting, ended_ms / 1000);
}

static bool deleted_consider(void *arg, const struct dav_kept *k)
{
    struct history *h = arg;
    if (k->from.kind == DAV_KIND_CALENDAR && slice_eq(k->item.uid, h->uid)) {
        h->parsed++;
        item_compare(h, &k->item, k->deleted_ms);
    }
    return !h->supersedes && ++h->searched < SEARCHED_MAX && h->parsed < PARSED_MAX;
}

static bool message_consider(void *arg, const struct dav_item *item)
{
    struct history *h = arg;
    if (slice_eq(item->uid, h->uid))
        item_compare(h, item, item->modified_ms);
    frame_yield(&h->scheduler->frame);
    return !h->supersedes;
}

bool history_supersedes(struct scheduler *s, const struct copy *c, const struct itip_meeting *request)
{
    struct history h = {.scheduler = s, .request = request, .uid = c->item.uid};
    struct dav_collection inbox;
    store_dav_kept_each(s->view, c->account.id, NULL, deleted_consider, &h);
    if (!h.supersedes && store_dav_collection_get(s->view, c->account.id, DAV_ID_INBOX, &inbox) == 0)
        store_dav_item_each(s->view, &inbox, SLICE_LITERAL(""), message_consider, &h);
    return h.supersedes;
}
