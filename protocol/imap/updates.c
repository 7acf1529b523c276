/* What a selected mailbox's client is told unasked (RFC 9051 7.5.1), in portions:
 *
 *   which messages there are, as of now ──► EXPUNGE … ──► EXISTS ──► FETCH of changed flags … ──► all is told */
#include "protocol/imap/notify.h"

#include "base/hash.h"
#include "protocol/imap/push.h"

#include <stdlib.h>

enum { PORTION = 1000 }; /* messages; new ones above that are not looked up one by one */

static const struct {
    uint32_t flag;
    const char *name;
} flag_names[] = {
    {FLAG_ANSWERED, "\\Answered"}, {FLAG_FLAGGED, "\\Flagged"}, {FLAG_DELETED, "\\Deleted"},
    {FLAG_SEEN, "\\Seen"},         {FLAG_DRAFT, "\\Draft"},
};

void imap_flags_write(struct buf *out, const struct mailbox_info *info, uint32_t flags,
                      const struct keyword_set *keywords)
{
    const char *space = "";
    buf_append_str(out, "FLAGS (");
    for (size_t i = 0; i < sizeof flag_names / sizeof *flag_names; i++)
        if (flags & flag_names[i].flag) {
            buf_append_str(out, space);
            buf_append_str(out, flag_names[i].name);
            space = " ";
        }
    for (unsigned slot = keyword_set_next(keywords, 0); slot < info->keywords.n;
         slot = keyword_set_next(keywords, slot + 1)) {
        buf_append_str(out, space);
        buf_append_slice(out, keyword_table_name(&info->keywords, slot));
        space = " ";
    }
    buf_append_byte(out, ')');
}

void imap_fetch_begin(const struct imap *im, struct buf *out, uint32_t seq, uint32_t uid)
{
    buf_append_str(out, "* ");
    buf_append_u64(out, im->uidonly ? uid : seq);
    buf_append_str(out, im->uidonly ? " UIDFETCH (" : " FETCH (");
}

static uint64_t keywords_sum(const struct mailbox_info *info)
{
    uint64_t sum = (uint64_t)info->rights << 32; /* these say which flags may change */
    return info->keywords.n > 0 ? sum ^ checksum64(info->keywords.packed) : sum;
}

/* RFC 4314 4 */
static uint32_t flags_changeable(uint32_t rights)
{
    return (rights & RIGHT_SEEN ? FLAG_SEEN : 0) | (rights & RIGHT_DELETE ? FLAG_DELETED : 0) |
           (rights & RIGHT_WRITE ? FLAG_ANSWERED | FLAG_FLAGGED | FLAG_DRAFT : 0);
}

void imap_flags_announce(struct imap *im, const struct mailbox_info *info)
{
    struct buf *out = &im->s.out;
    uint32_t permanent = im->box->read_only ? 0 : flags_changeable(info->rights);
    struct keyword_set all, none = {0};
    memset(&all, 0xff, sizeof all);
    buf_append_str(out, "* ");
    imap_flags_write(out, info, flags_changeable(RIGHTS_ALL), &all);
    buf_append_str(out, "\r\n* OK [PERMANENT");
    imap_flags_write(out, info, permanent, permanent & FLAG_FLAGGED ? &all : &none);
    if (permanent & FLAG_FLAGGED) { /* places of keywords that no message has are free */
        buf_truncate(out, buf_len(out) - 1);
        buf_append_str(out, " \\*)");
    }
    buf_append_str(out, permanent ? "] Flags permitted\r\n" : "] Read-only mailbox\r\n");
    im->box->keywords = keywords_sum(info);
}

void imap_keywords_tell(struct imap *im, const struct mailbox_info *info)
{
    im->box->rights = info->rights;
    if (keywords_sum(info) != im->box->keywords)
        imap_flags_announce(im, info);
}

/* ---- which messages there are ---- */

static bool on_new(void *arg, const struct message_info *m)
{
    struct imap_box *box = arg;
    uid_set_add(&box->uids, m->uid, m->uid);
    return ++box->new_n < PORTION;
}

static void added_find(struct imap_box *box, struct backend_view *v)
{
    AUTO(uid_set) now = {};
    uint32_t top = box->uids.n ? box->uids.ranges[box->uids.n - 1].last : 0;
    box->new_n = 0;
    if (top < UINT32_MAX)
        v->ops->message_each(v, box->id, top + 1, UINT32_MAX, on_new, box);
    box->grown |= box->new_n > 0;
    if (box->new_n < PORTION)
        return;
    v->ops->uids(v, box->id, &now); /* ranges, which are few as a rule */
    top = box->uids.ranges[box->uids.n - 1].last;
    for (size_t i = 0; i < now.n; i++)
        if (now.ranges[i].last > top)
            uid_set_add(&box->uids, now.ranges[i].first > top ? now.ranges[i].first : top + 1, now.ranges[i].last);
}

static void gone_find(struct imap_box *box, struct backend_view *v)
{
    AUTO(uid_set) expunged = {}, now = {}, gone = {};
    if (v->ops->expunged(v, box->id, box->members, &expunged) == ERR_STALE) {
        v->ops->uids(v, box->id, &now);
        uid_set_close(&expunged);
        uid_set_copy(&expunged, &box->uids);
        uid_set_subtract(&expunged, &now);
    }
    imap_set_intersect(&box->uids, &expunged, &gone);
    uid_set_add_many(&box->gone, gone.ranges, gone.n);
}

/* ---- telling ---- */

static void expunged_told(struct imap_box *box)
{
    uid_set_subtract(&box->uids, &box->gone);
    uid_set_close(&box->gone);
    box->expunges = box->members;
    box->descent.under_way = false;
}

static void tell_exists(struct imap *im)
{
    im->box->grown = false;
    buf_printf(&im->s.out, "* %llu EXISTS\r\n", (unsigned long long)uid_set_count(&im->box->uids));
}

/* RFC 7162 3.2.10: a portion of ranges. */
static void tell_vanished(struct imap *im)
{
    struct imap_box *box = im->box;
    struct imap_descent *d = &box->descent;
    if (!d->under_way)
        *d = (struct imap_descent){.under_way = true};
    size_t left = box->gone.n - d->i, n = left < PORTION ? left : PORTION;
    buf_append_str(&im->s.out, "* VANISHED ");
    imap_write_set(&im->s.out, &(struct uid_set){.ranges = box->gone.ranges + d->i, .n = n});
    buf_append_str(&im->s.out, "\r\n");
    box->vanished = true;
    d->i += n;
    if (d->i == box->gone.n)
        expunged_told(box);
}

/* A portion, descending: a number is not moved by the ones told before it. The sets stay as they are until the last one. */
static void tell_expunged(struct imap *im)
{
    struct imap_box *box = im->box;
    struct imap_descent *d = &box->descent;
    if (!d->under_way)
        *d = (struct imap_descent){true, box->gone.n, box->uids.n, 0, uid_set_count(&box->uids)};
    for (unsigned n = 0; n < PORTION; n++, d->uid--) {
        if (d->uid == 0 || d->uid < box->gone.ranges[d->i].first) {
            if (d->i == 0) {
                expunged_told(box);
                return;
            }
            d->uid = box->gone.ranges[--d->i].last;
        }
        const struct uid_range *r = &box->uids.ranges[d->j - 1];
        for (; r->first > d->uid; r--, d->j--)
            d->before -= (uint64_t)r->last - r->first + 1;
        buf_printf(&im->s.out, "* %llu EXPUNGE\r\n", (unsigned long long)(d->before - (r->last - d->uid)));
    }
}

static int modseq_order(const void *wanted, const void *step)
{
    uint64_t a = *(const uint64_t *)wanted, b = get_le64(step);
    return a < b ? -1 : a > b;
}

static bool is_own(const struct imap *im, const struct imap_change *m)
{
    struct slice steps = im->own_modseqs;
    return steps.n > 0 && bsearch(&m->modseq, steps.p, steps.n / 8, 8, modseq_order) &&
           uid_set_has(im->own_uids, m->uid);
}

static bool is_news(const struct imap *im, const struct imap_change *m)
{
    if (!uid_set_has(&im->box->uids, m->uid))
        return false;
    if (m->modseq <= im->box->known_upto && !uid_set_has(&im->box->known, m->uid))
        return false;
    return !is_own(im, m);
}

static void tell_flags(struct imap *im, const struct imap_changes *all, const struct mailbox_info *info)
{
    AUTO(uid_set) news = {};
    struct imap_cursor c;
    for (size_t i = 0; i < all->n; i++)
        if (is_news(im, &all->at[i]))
            uid_set_add(&news, all->at[i].uid, all->at[i].uid);
    imap_cursor_init(&c, &im->box->uids, &news);
    for (const struct imap_change *m = all->at; imap_cursor_next(&c);) {
        while (m->uid < c.uid)
            m++;
        imap_fetch_begin(im, &im->s.out, c.seq, c.uid);
        if (!im->uidonly)
            buf_printf(&im->s.out, "UID %u ", c.uid);
        imap_flags_write(&im->s.out, info, m->flags, &m->keywords);
        if (im->condstore)
            buf_printf(&im->s.out, " MODSEQ (%llu)", (unsigned long long)m->modseq);
        buf_append_str(&im->s.out, ")\r\n");
    }
}

static void flags_step(struct imap *im, struct backend_view *v, const struct mailbox_info *info)
{
    struct imap_box *box = im->box;
    struct imap_changes c = {.mailbox = box->id, .newest = info->highest_modseq, .top = box->top, .since = box->modseq};
    imap_changes_take(v, &box->sweep, &c);
    tell_flags(im, &c, info);
    box->modseq = c.since;
    mem_free(c.at);
}

/* ---- the whole ---- */

/* A portion. False: all is told that the client wants to hear of. */
static bool step(struct imap *im, struct backend_view *v, const struct mailbox_info *info, bool expunge)
{
    struct imap_box *box = im->box;
    if (expunge && box->gone.n > 0 && !box->descent.under_way && imap_updates_leave(im))
        return true;
    if (expunge && box->gone.n > 0 && (im->qresync || im->uidonly)) {
        tell_vanished(im);
    } else if (expunge && box->gone.n > 0) {
        tell_expunged(im);
    } else if (box->grown) {
        tell_exists(im);
    } else if (box->modseq < info->highest_modseq && imap_notify_selected(im) & NOTIFY_FLAGS) {
        flags_step(im, v, info);
    } else {
        box->top = imap_last(&box->uids);
        return false;
    }
    return true;
}

/* Which messages there are, as of this view. What a client does not want to hear of stays away from its numbers. */
static void members_find(struct imap *im, struct backend_view *v, const struct mailbox_info *info)
{
    struct imap_box *box = im->box;
    bool wants_new = imap_notify_selected(im) & NOTIFY_NEW;
    if (box->descent.under_way || (info->highest_modseq <= box->members && !(box->unlisted && wants_new)))
        return;
    if (box->grown)
        tell_exists(im); /* or what is gone may be more than the client knows of */
    gone_find(box, v);
    if (wants_new)
        added_find(box, v);
    box->unlisted = !wants_new;
    box->members = info->highest_modseq;
    if (box->gone.n == 0)
        box->expunges = box->members;
}

/* VANISHED has no MODSEQ, and a client that waits for events may act only on a higher one, as interimap does. */
static void vanished_end(struct imap *im)
{
    im->box->vanished = false;
    if (im->qresync && !im->expunged && (im->notify != NULL || imap_is_push(im)))
        buf_printf(&im->s.out, "* OK [HIGHESTMODSEQ %llu] Highest\r\n", (unsigned long long)im->box->modseq);
}

bool imap_updates_send(struct imap *im, bool expunge)
{
    struct imap_box *box = im->box;
    struct mailbox_info info;
    expunge = expunge && (imap_notify_selected(im) & NOTIFY_EXPUNGE || im->expunged);
    struct backend_view *v = imap_view(im);
    if (v->ops->mailbox_get(v, box->id, &info) != 0) {
        v->ops->close(v);
        imap_bye(im, "Selected mailbox was deleted or is no longer accessible");
        return true;
    }
    members_find(im, v, &info);
    imap_keywords_tell(im, &info);
    do
        box->dirty = step(im, v, &info, expunge);
    while (box->dirty && !imap_must_pause(im));
    box->dirty |= info.highest_modseq > box->members;
    v->ops->close(v);
    if (box->vanished && !box->dirty && box->gone.n == 0)
        vanished_end(im);
    return !box->dirty;
}
