/* STORE (RFC 9051 6.4.6; UNCHANGEDSINCE: RFC 7162 3.1.3). */
#include "protocol/imap/store.h"
#include "protocol/imap/unchanged.h"

bool imap_store_args(struct imap_store *s, struct imap_args *a)
{
    if (!imap_args_space(a) || !imap_args_set(a, &s->set) || !imap_args_space(a))
        return false;
    if (imap_args_try(a, '(')) {
        if (!imap_args_word(a, "UNCHANGEDSINCE"))
            return imap_args_fail(a, "Unknown STORE modifier");
        imap_args_space(a);
        imap_args_number(a, INT64_MAX, &s->unchanged_since);
        imap_args_char(a, ')');
        imap_args_space(a);
        s->conditional = true;
    }
    s->mode = imap_args_try(a, '+') ? STORE_ADD : imap_args_try(a, '-') ? STORE_REMOVE : STORE_REPLACE;
    s->silent = imap_args_word(a, "FLAGS.SILENT");
    if (!s->silent && !imap_args_word(a, "FLAGS"))
        return imap_args_fail(a, "Expected FLAGS");
    return imap_args_space(a) && imap_args_flags(a, true, &s->flags);
}

bool imap_store_parse(struct imap *im, struct imap_args *a)
{
    struct imap_store *s = im->data = arena_alloc(&im->arena, sizeof *s);
    bool ok = imap_store_args(s, a);
    im->condstore |= s->conditional;
    return ok;
}

void imap_store_close(struct imap_store *s)
{
    uid_set_close(&s->uids);
    buf_close(&s->modseqs);
    buf_close(&s->overwritten);
    imap_write_close(&s->write);
}

static void store_cleanup(struct imap *im)
{
    imap_store_close(im->data);
}

/* "[MODIFIED 7,9]" with the numbers that the command used. An earlier UID STORE of the batch may have reported them as expunged. */
static const char *modified_text(struct imap *im, const struct uid_set *modified)
{
    AUTO(uid_set) numbers = {};
    struct imap_cursor c;
    imap_cursor_init(&c, &im->box->uids, modified);
    while (!imap_uid_command(im) && imap_cursor_next(&c))
        uid_set_add(&numbers, c.seq, c.seq);
    AUTO_BUF text = {};
    buf_append_str(&text, "OK [MODIFIED ");
    imap_write_set(&text, imap_uid_command(im) ? modified : &numbers);
    buf_append_str(&text, "] Conditional STORE failed for some messages");
    return arena_str(&im->arena, buf_slice(&text));
}

/* A .SILENT STORE must not hide a change that another client has made just before it (RFC 9051 6.4.6). Returns those of the
 * session's MODSEQs that precede every such change. */
static struct slice modseqs_silent(struct slice own, struct slice overwritten)
{
    for (struct reader in = {.in = overwritten}; in.in.n > 0;) {
        uint64_t modseq = read_u64(&in);
        size_t at = 0;
        while (at < own.n && get_le64(own.p + at) < modseq)
            at += 8;
        if (at < own.n && get_le64(own.p + at) != modseq)
            own.n = at;
    }
    return own;
}

static void store_answer(struct imap *im)
{
    struct imap_store *s = im->data;
    const struct write *w = &s->write.w;
    /* With CONDSTORE, a tagged response tells the client that it knows all changes up to the highest MODSEQ that it has seen
     * (RFC 7162 6), so those of the STOREs that follow cannot be withheld. */
    bool of_batch = im->stores != NULL && !im->condstore;
    if (of_batch || w->op.status == 0) {
        im->own_modseqs = modseqs_silent(buf_slice(of_batch ? &im->stores->modseqs : &s->modseqs),
                                         buf_slice(of_batch ? &im->stores->overwritten : &s->overwritten));
        im->own_uids = of_batch ? &im->stores->uids : &s->uids;
    }
    if (w->op.status != 0) {
        imap_finish_error(im, w->op.status);
        return;
    }
    uid_set_subtract(&s->uids, &w->modified_r);
    const char *text = w->modified_r.n > 0 ? modified_text(im, &w->modified_r) : "OK STORE completed";
    imap_fetch_flags_start(im, &s->uids, s->silent, text);
}

static void store_done(struct imap *im, struct imap_write *w)
{
    if (im->stores == NULL || imap_store_batch_written(im->stores, container_of(w, struct imap_store, write)))
        store_answer(im);
}

static void store_write(struct imap *im, struct imap_store *s)
{
    struct write *w = &s->write.w;
    imap_write_init(&s->write, im, WRITE_STORE);
    w->mailbox = im->box->id;
    w->uids = &s->uids;
    w->modseqs = &s->modseqs;
    w->overwritten = s->silent ? &s->overwritten : NULL;
    w->known_modseq = im->box->modseq;
    w->mode = s->mode;
    w->flags = s->flags.flags;
    w->keywords = s->flags.keywords;
    w->keyword_n = s->flags.keyword_n;
    w->has_unchanged_since = s->conditional;
    w->unchanged_since = s->unchanged_since;
    imap_write_start(&s->write, store_done);
}

static void none_stored(struct imap *im)
{
    imap_finish(im, "OK STORE completed");
}

static void store_begin(struct imap *im)
{
    struct imap_store *s = im->data;
    /* What others changed is told before our change covers it up, which .SILENT would hide. */
    if (im->box->dirty && !imap_updates_send(im, false)) {
        imap_pause(im, store_begin);
        return;
    }
    if (im->state != IMAP_SELECTED || s->uids.n == 0) {
        imap_unchanged(im, none_stored);
        return;
    }
    for (; s != NULL; s = s->next)
        store_write(im, s);
}

void imap_store_run(struct imap *im)
{
    struct imap_store *s = im->data;
    if (imap_read_only(im))
        return;
    im->cleanup = store_cleanup;
    if (!imap_resolve(im, &s->set, &s->uids))
        return;
    im->stores = imap_store_batch_gather(im, s);
    store_begin(im);
}

bool imap_store_next(struct imap *im)
{
    struct imap_store *s = im->stores->unanswered;
    if (s == NULL || im->state != IMAP_SELECTED) {
        imap_store_batch_free(&im->stores);
        return false;
    }
    im->stores->unanswered = s->next;
    im->command = im->stores->command;
    memcpy(im->tag, s->tag, sizeof im->tag);
    im->data = s;
    im->cleanup = store_cleanup;
    imap_pause(im, store_answer);
    return true;
}
