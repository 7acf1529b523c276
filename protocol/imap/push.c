#include "protocol/imap/push.h"

enum { FETCH_PORTION = 256 }; /* new messages; then the client has its turn */

static void no_run(struct imap *im)
{
    (void)im;
}

/* They come by themselves, so they are about UIDs. The second one tells no expunges (RFC 5465 6.1.2). */
static const struct imap_command at_once = {"", IMAP_AUTHENTICATED | IMAP_SELECTED, COMMAND_UID, NULL, no_run},
                                 delayed = {"", IMAP_AUTHENTICATED | IMAP_SELECTED, COMMAND_UID | COMMAND_NO_EXPUNGE,
                                            NULL, no_run};

bool imap_is_push(const struct imap *im)
{
    return im->command == &at_once || im->command == &delayed;
}

/* ---- is there anything? ---- */

static bool may_push(const struct imap *im)
{
    const struct session *s = &im->s;
    return (im->command == NULL || im->watching) && (im->state & (IMAP_AUTHENTICATED | IMAP_SELECTED)) && !s->blocked &&
           !s->closing && !s->closed && !s->compress && buf_len(&im->in.line) == 0;
}

/* Messages that were told by EXISTS, and are to be fetched. */
static bool has_new(const struct imap *im)
{
    return im->box != NULL && imap_last(&im->box->uids) > im->box->fetched && imap_notify_atts(im).n > 0;
}

static bool has_any(const struct imap *im)
{
    if (imap_notify_waits(im))
        return true;
    if (im->box == NULL)
        return false;
    if (im->box->dirty)
        return (im->watching || im->notify != NULL) && imap_notify_selected(im) != 0;
    return has_new(im) || imap_updates_wait(im);
}

/* ---- telling ---- */

/* False: there are none but one's own. */
static bool new_fetch(struct imap *im)
{
    struct imap_box *box = im->box;
    AUTO(uid_set) some = {};
    imap_uids_after(&box->uids, box->fetched, FETCH_PORTION, &some);
    box->fetched = imap_last(&some);
    uid_set_subtract(&some, &box->mine);
    uid_set_remove(&box->mine, 1, box->fetched);
    bool any = some.n > 0;
    if (any)
        imap_fetch_start(im, &some, imap_notify_atts(im));
    return any;
}

static void go_on(struct imap *im)
{
    if (!imap_notify_tell(im))
        imap_pause(im, go_on);
    else if (im->box == NULL || im->box->dirty || !((has_new(im) && new_fetch(im)) || imap_updates_go_on(im)))
        imap_end(im, "");
}

void imap_push(struct imap *im)
{
    if (!may_push(im) || !has_any(im))
        return;
    if (imap_out_full(im)) { /* one that does not read is told later */
        imap_pause(im, imap_push);
        return;
    }
    im->under = im->command;
    im->command = im->under == NULL && imap_notify_delays(im) ? &delayed : &at_once;
    im->watching = false;
    im->s.blocked = true;
    im->s.client.used_us = 0;
    go_on(im);
}

void imap_push_soon(struct imap *im)
{
    if (may_push(im))
        imap_pause(im, imap_push);
}

void imap_push_later(struct imap *im)
{
    if (!may_push(im) || !has_any(im))
        return;
    im->resume = imap_push_soon;
    session_again(&im->s);
}

static void searches_go_on(struct imap *im)
{
    im->s.client.used_us = 0;
    if (!imap_updates_go_on(im))
        imap_end(im, "");
}

void imap_push_searches(struct imap *im)
{
    im->command = &delayed;
    if (im->state == IMAP_SELECTED && imap_updates_wait(im))
        imap_pause(im, searches_go_on);
    else
        imap_held_send(im);
}

void imap_push_ended(struct imap *im)
{
    if (im->cleanup != NULL)
        im->cleanup(im);
    im->cleanup = NULL;
    im->data = NULL;
    im->resume = NULL;
    im->amid = im->numbered = false;
    arena_close(&im->arena); /* there may be very many that wait for nothing else */
    if (buf_len(&im->held) > 0) {
        imap_push_searches(im);
        return;
    }
    im->command = PTR_TAKE(im->under);
    im->watching = im->command != NULL;
    im->s.blocked = false;
    if (im->draining)
        imap_bye(im, "Server is shutting down");
    imap_wake(im);
    imap_push_later(im);
}
