/* QRESYNC (RFC 7162 3.2): what a client missed since the MODSEQ that it knows. Expunged messages come as VANISHED (EARLIER), in
 * portions; changed flags after that, as updates of the mailbox that are told as if this session had been there all the time. */
#include "protocol/imap/resync.h"

enum { PORTION = 1000 }; /* ranges in a response */

/* ["SP" known-uids] [SP "(" known-sequence-set SP known-uid-set ")"]; "*" is in none of them */
static bool take_set(struct imap_args *a, struct imap_set *set)
{
    if (!imap_args_set(a, set))
        return false;
    for (size_t i = 0; i < set->n; i++)
        if (set->spans[i].first == 0 || set->spans[i].last == 0)
            return imap_args_fail(a, "* is not allowed in QRESYNC parameters");
    return !set->saved || imap_args_fail(a, "$ is not allowed in QRESYNC parameters");
}

static bool take_match(const struct imap *im, struct imap_args *a, struct imap_resync *r)
{
    if (im->uidonly)
        return imap_args_fail(a, "[UIDREQUIRED] Sequence numbers are not allowed with UIDONLY");
    return imap_args_char(a, '(') && take_set(a, &r->match_numbers) && imap_args_space(a) &&
           take_set(a, &r->match_uids) && imap_args_char(a, ')');
}

bool imap_resync_take(struct imap *im, struct imap_args *a, struct imap_resync *r)
{
    uint64_t validity = 0;
    if (!im->qresync)
        return imap_args_fail(a, "QRESYNC is not enabled");
    if (!imap_args_space(a) || !imap_args_char(a, '(') || !imap_args_number(a, UINT32_MAX, &validity) ||
        !imap_args_space(a) || !imap_args_number(a, INT64_MAX, &r->since))
        return false;
    r->uidvalidity = (uint32_t)validity;
    r->given = true;
    if (imap_args_try(a, ' ')) {
        if (imap_args_peek(a) != '(' && (!take_set(a, &r->known) || (imap_args_try(a, ' ') && !take_match(im, a, r))))
            return false;
        if (r->known.n == 0 && !take_match(im, a, r))
            return false;
    }
    return imap_args_char(a, ')');
}

/* ---- which messages are gone ---- */

/* The highest UID of which the client knows how many are before it (3.2.5.2): the n-th numbers of both sets are a pair. */
static uint32_t matched(const struct imap_resync *r, const struct uid_set *map)
{
    AUTO(uid_set) numbers = {}, uids = {};
    uint64_t before = 0, number = 0, uid = 0;
    uint32_t best = 0;
    (void)imap_set_numbers(&r->match_numbers, true, map, &numbers);
    (void)imap_set_numbers(&r->match_uids, true, map, &uids);
    for (size_t i = 0, j = 0, k = 0; i < numbers.n && j < uids.n && k < map->n;) {
        struct uid_range n = numbers.ranges[i], u = uids.ranges[j], m = map->ranges[k];
        number = number < n.first ? n.first : number;
        uid = uid < u.first ? u.first : uid;
        uint64_t ends = before + m.last - m.first + 1, pairs = n.last - number + 1;
        if (number > ends) {
            before = ends;
            k++;
            continue;
        }
        if (pairs > u.last - uid + 1)
            pairs = u.last - uid + 1;
        if (pairs > ends - number + 1)
            pairs = ends - number + 1;
        if (m.first + (number - before - 1) == uid)
            best = (uint32_t)(uid + pairs - 1);
        number += pairs;
        uid += pairs;
        i += number > n.last;
        j += uid > u.last;
    }
    return best;
}

/* Those that this session still has a number for are told without EARLIER. */
static void gone_collect(struct imap *im, struct backend_view *v, uint64_t since, const struct uid_set *of)
{
    struct imap_box *box = im->box;
    AUTO(uid_set) expunged = {}, present = {};
    bool all = v->ops->expunged(v, box->id, since, &expunged) == ERR_STALE; /* forgotten: all that are not here */
    imap_set_intersect(of, all ? of : &expunged, &box->earlier);
    uid_set_subtract(&box->earlier, &box->uids);
    if (all) { /* the session may not have heard of the newest messages yet */
        v->ops->uids(v, box->id, &present);
        uid_set_subtract(&box->earlier, &present);
    }
}

void imap_vanished_find(struct imap *im, const struct imap_set *of, uint64_t since)
{
    struct mailbox_info info;
    AUTO(uid_set) numbers = {}, ever = {}, uids = {};
    struct backend_view *v = imap_view(im);
    if (!of->saved && v->ops->mailbox_get(v, im->box->id, &info) == 0 && info.uidnext > 1) {
        uid_set_add(&ever, 1, info.uidnext - 1);
        imap_set_gather(of, UINT32_MAX, &numbers); /* "n:*" includes expunged UIDs above the highest one that is left */
        imap_set_intersect(&numbers, &ever, &uids);
        gone_collect(im, v, since, &uids);
    }
    v->ops->close(v);
}

void imap_resync_begin(struct imap *im, struct backend_view *v, const struct mailbox_info *info,
                       const struct imap_resync *r)
{
    struct imap_box *box = im->box;
    struct uid_set ever = {0}, known = {0};
    if (r->uidvalidity != info->uidvalidity || r->since >= info->highest_modseq || info->uidnext <= 1)
        return;
    uid_set_add(&ever, 1, info->uidnext - 1);
    if (r->known.n > 0)
        (void)imap_set_numbers(&r->known, true, &box->uids, &known);
    imap_set_intersect(&ever, r->known.n > 0 ? &known : &ever, &box->known);
    uid_set_close(&known);
    uid_set_close(&ever);
    gone_collect(im, v, r->since, &box->known);
    uint32_t match = r->match_numbers.n > 0 ? matched(r, &box->uids) : 0;
    if (match > 0)
        uid_set_remove(&box->earlier, 1, match);
    box->known_upto = info->highest_modseq;
    box->modseq = r->since;
    box->dirty = true;
}

/* ---- which have changed ---- */

enum { CHANGES_MAX = 4000 }; /* that are looked up in one step */

struct changes {
    struct uid_range *uids;
    size_t n, max;
};

static bool change_add(void *arg, const struct message_info *m)
{
    struct changes *c = arg;
    c->uids[c->n++] = (struct uid_range){m->uid, m->uid};
    return c->n < c->max;
}

void imap_changed_keep(struct imap *im, struct uid_set *uids, uint64_t since)
{
    uint64_t half = uid_set_count(uids) / 2;
    struct changes c = {.max = half < CHANGES_MAX ? (size_t)half + 1 : CHANGES_MAX};
    c.uids = mem_alloc(c.max * sizeof *c.uids);
    struct backend_view *v = imap_view(im);
    v->ops->changed(v, im->box->id, since, change_add, &c);
    v->ops->close(v);
    if (c.n < c.max) {
        struct uid_set all = *uids, changed = {0};
        *uids = (struct uid_set){0};
        uid_set_add_many(&changed, c.uids, c.n);
        imap_set_intersect(&all, &changed, uids);
        uid_set_close(&all);
        uid_set_close(&changed);
    }
    mem_free(c.uids);
}

/* ---- telling ---- */

bool imap_vanished_tell(struct imap *im)
{
    struct imap_box *box = im->box;
    struct buf *out = &im->s.out;
    while (box->earlier_at < box->earlier.n) {
        size_t left = box->earlier.n - box->earlier_at, n = left < PORTION ? left : PORTION;
        buf_append_str(out, "* VANISHED (EARLIER) ");
        imap_write_set(out, &(struct uid_set){.ranges = box->earlier.ranges + box->earlier_at, .n = n});
        buf_append_str(out, "\r\n");
        box->earlier_at += n;
        if (imap_must_pause(im))
            return false;
    }
    uid_set_close(&box->earlier);
    box->earlier_at = 0;
    return true;
}
