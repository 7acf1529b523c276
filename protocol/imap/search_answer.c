/* The answer to SEARCH (RFC 9051 7.3.4, RFC 4731) and SORT (RFC 5256 4, RFC 5267 3), with SAVE (RFC 9051 6.4.4.1) and PARTIAL
 * (RFC 9394). A million numbers are written in portions, as the client takes them. */
#include "protocol/imap/update.h"

static uint32_t number_of(struct imap *im, uint32_t uid)
{
    return imap_uid_command(im) ? uid : (uint32_t)uid_set_rank(&im->box->uids, uid);
}

/* The next number, as the command uses them; 0: there is none. */
static uint32_t next_number(struct imap *im, struct search_answer *r)
{
    if (r->sorted != NULL)
        return r->sorted_at < r->sorted_n ? r->sorted[r->sorted_at++] : 0;
    if (!imap_cursor_next(&r->cursor))
        return 0;
    return imap_uid_command(im) ? r->cursor.uid : r->cursor.seq;
}

static void run_write(struct buf *out, struct search_answer *r, bool plain)
{
    if (r->first == 0)
        return;
    buf_append_byte(out, !plain && r->any ? ',' : ' ');
    buf_append_u64(out, r->first);
    if (r->last > r->first) {
        buf_append_byte(out, ':');
        buf_append_u64(out, r->last);
    }
    r->any = true;
}

/* Each number when plain, else as a set. False: there are more. */
static bool numbers_write(struct imap *im, bool plain)
{
    struct search_answer *r = im->data;
    struct buf *out = &im->s.out;
    uint32_t number;
    for (unsigned i = 1; (number = next_number(im, r)) != 0; i++) {
        if (!plain && r->first != 0 && number == r->last + 1) {
            r->last = number;
        } else {
            run_write(out, r, plain);
            r->first = r->last = number;
        }
        if (i % 256 == 0 && imap_must_pause(im))
            return false;
    }
    run_write(out, r, plain);
    r->first = 0;
    return true;
}

void search_sorted_free(struct imap *im)
{
    struct search_answer *r = im->data;
    mem_free(PTR_TAKE(r->sorted));
    im->s.backend->mailbox->memory_end(&r->memory);
}

/* SEARCH may not tell of expunges (RFC 9051 7.5.1), but that there are some (RFC 5530 3). UID SEARCH tells them. */
static void finish(struct imap *im)
{
    const struct search_answer *r = im->data;
    if (r->s->among != NULL) {
        search_among_next(im);
        return;
    }
    search_sorted_free(im);
    bool hint = r->lacking && !imap_uid_command(im);
    imap_finish(im, "OK %s%s completed", hint ? "[EXPUNGEISSUED] " : "", im->command->name);
}

static void response_end(struct imap *im)
{
    buf_append_str(&im->s.out, "\r\n");
    im->amid = false;
    finish(im);
}

/* ---- SEARCH, SORT ---- */

static void plain_go_on(struct imap *im)
{
    struct search_answer *r = im->data;
    if (!numbers_write(im, true)) {
        imap_pause(im, plain_go_on);
        return;
    }
    if (r->s->has_modseq && r->found.n > 0)
        buf_printf(&im->s.out, " (MODSEQ %llu)", (unsigned long long)r->top_modseq);
    response_end(im);
}

/* ---- ESEARCH ---- */

static unsigned returns_of(const struct search_answer *r)
{
    return r->s->has_return ? r->s->returns : RETURN_ALL;
}

/* RFC 7162 3.1.10: the MODSEQ of what is answered. */
static uint64_t answered_modseq(const struct search_answer *r)
{
    unsigned returns = returns_of(r);
    uint64_t top = returns & RETURN_PARTIAL ? r->shown_modseq : 0;
    if (returns & (RETURN_ALL | RETURN_COUNT))
        return r->top_modseq;
    if ((returns & RETURN_MIN) && r->min_modseq > top)
        top = r->min_modseq;
    if ((returns & RETURN_MAX) && r->max_modseq > top)
        top = r->max_modseq;
    return top;
}

static void extended_end(struct imap *im)
{
    struct search_answer *r = im->data;
    if (returns_of(r) & RETURN_PARTIAL)
        buf_append_str(&im->s.out, r->any ? ")" : " NIL)");
    if (returns_of(r) & RETURN_COUNT)
        buf_printf(&im->s.out, " COUNT %llu", (unsigned long long)uid_set_count(&r->found));
    if (r->s->has_modseq && answered_modseq(r) > 0)
        buf_printf(&im->s.out, " MODSEQ %llu", (unsigned long long)answered_modseq(r));
    response_end(im);
}

static void extended_go_on(struct imap *im)
{
    if (numbers_write(im, false))
        extended_end(im);
    else
        imap_pause(im, extended_go_on);
}

static void extended_begin(struct imap *im)
{
    struct search_answer *r = im->data;
    struct buf *out = &im->s.out;
    bool any = r->found.n > 0;
    im->amid = true;
    buf_printf(out, "* ESEARCH (TAG \"%s\"", im->tag);
    if (r->s->among != NULL)
        search_among_tell(im);
    buf_append_str(out, imap_uid_command(im) ? ") UID" : ")");
    if (any && (returns_of(r) & RETURN_MIN))
        buf_printf(out, " MIN %u", r->sorted ? r->min_number : number_of(im, r->min_uid));
    if (any && (returns_of(r) & RETURN_MAX))
        buf_printf(out, " MAX %u", r->sorted ? r->max_number : number_of(im, r->max_uid));
    if (returns_of(r) & RETURN_PARTIAL) {
        buf_append_str(out, " PARTIAL (");
        imap_partial_write(out, &r->s->partial);
    } else if (!any || !(returns_of(r) & RETURN_ALL)) {
        extended_end(im);
        return;
    } else {
        buf_append_str(out, " ALL");
    }
    extended_go_on(im);
}

/* ---- PARTIAL ---- */

static bool each_shown(void *arg, const struct message_info *m)
{
    struct imap *im = arg;
    struct search_answer *r = im->data;
    r->window_at = m->uid;
    if (m->modseq > r->shown_modseq && uid_set_has(&r->window, m->uid))
        r->shown_modseq = m->modseq;
    return !session_turn_over(&im->s);
}

static void window_go_on(struct imap *im)
{
    struct search_answer *r = im->data;
    uint32_t last = r->window.ranges[r->window.n - 1].last;
    struct backend_view *v = imap_view(im);
    uint32_t before = r->window_at;
    v->ops->message_each(v, r->box->id, before + 1, last, each_shown, im);
    v->ops->close(v);
    if (r->window_at > before && r->window_at < last)
        imap_pause(im, window_go_on);
    else
        extended_begin(im);
}

static void window_cut(struct search_answer *r)
{
    if (r->sorted == NULL)
        imap_partial_cut(&r->s->partial, &r->found, &r->window);
}

/* ---- all ---- */

static void save(struct imap *im)
{
    struct search_answer *r = im->data;
    struct uid_set *saved = &im->box->saved;
    unsigned returns = returns_of(r);
    bool some = (returns & (RETURN_MIN | RETURN_MAX | RETURN_PARTIAL)) && !(returns & (RETURN_ALL | RETURN_COUNT));
    uid_set_close(saved);
    uid_set_copy(saved, some ? &r->window : &r->found);
    if (some && r->found.n > 0 && (returns & RETURN_MIN))
        uid_set_add(saved, r->min_uid, r->min_uid);
    if (some && r->found.n > 0 && (returns & RETURN_MAX))
        uid_set_add(saved, r->max_uid, r->max_uid);
}

void search_answer(struct imap *im)
{
    struct search_answer *r = im->data;
    unsigned returns = returns_of(r);
    bool plain = !r->s->has_return && r->s->among == NULL && (!im->rev2 || r->sorted != NULL);
    if (returns & RETURN_PARTIAL)
        window_cut(r);
    if (returns & RETURN_UPDATE)
        update_keep(im, r);
    if (returns & RETURN_SAVE)
        save(im);
    if (returns == RETURN_SAVE || (r->s->among != NULL && r->found.n == 0)) {
        finish(im);
        return;
    }
    imap_cursor_init(&r->cursor, &r->box->uids, returns & RETURN_PARTIAL ? &r->window : &r->found);
    if (plain) {
        im->amid = true;
        buf_printf(&im->s.out, "* %s", im->command->name);
        plain_go_on(im);
    } else if ((returns & RETURN_PARTIAL) && r->s->has_modseq && r->sorted == NULL && r->window.n > 0) {
        r->window_at = r->window.ranges[0].first - 1;
        window_go_on(im);
    } else {
        extended_begin(im);
    }
}
