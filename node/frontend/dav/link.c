/* Admits requests for a calendar's secret link. They stay anonymous, so the HTTP server's limits for each client address apply, and
 * their paths are not logged. On the request's coroutine. */
#include "base/clock.h"
#include "node/core/runtime/client.h"
#include "node/frontend/dav/sharing.h"
#include "node/identity/auth/guesses.h"
#include "node/identity/sharing/calendar_link.h"

enum { DELAY_MAX_MS = 5000 };

bool dav_link_resolve(struct dav_request *r, struct dav_resource *calendar_r)
{
    struct calendar_link link;
    if (!calendar_link_find(dav_view(r), r->path, &link))
        return false;
    *calendar_r = (struct dav_resource){.type = DAV_CALENDAR,
                                        .exists = true,
                                        .href = CALENDAR_LINK_PATH,
                                        .name = arena_copy(r->arena, link.calendar.name),
                                        .level = link.level,
                                        .collection = link.calendar};
    calendar_r->collection.name = calendar_r->name;
    return true;
}

/* Only wrong guesses wait, because one network, such as that of Outlook's servers, fetches many people's links. They have their own
 * allowance, so that a revoked link does not delay that network's mail. */
static void guess_delay(struct user_request *q)
{
    uint64_t network = ~client_network(slice_str(q->http->client));
    int64_t ms = guesses_recipients(q->frame.services->guesses, network, 1, clock_steady_ms());
    request_view_close(q);
    if (ms > 0)
        (void)frame_sleep(&q->frame, (uint64_t)(ms < DELAY_MAX_MS ? ms : DELAY_MAX_MS));
}

bool dav_link_admit(struct dav_request *r)
{
    struct user_request *q = &r->base;
    if (strcmp(r->method, "GET") != 0)
        return dav_refuse(r, 405, "a link to a calendar allows only GET and HEAD");
    q->client.is_read_only = services_read_only(q->worker->services) == READ_ONLY_ALL;
    struct backend_sync sync = {.op = frame_op(&q->frame, &q->client)};
    q->worker->backend.ops->sync(&q->worker->backend, &sync);
    if (frame_op_wait(&q->frame, &sync.op) != 0 || !request_view_renew(q))
        return dav_refuse_error(r, ERR_UNAVAILABLE);
    if (dav_link_resolve(r, &r->target))
        return true;
    guess_delay(q);
    return dav_refuse_error(r, ERR_NOTFOUND);
}
