/* Account part: annotations of mailboxes and of the server (RFC 5464). */
#include "store/account/part.h"
#include "store/account/sections.h"
#include "store/account/stream.h"
#include "store/check/scrub.h"

static void check(struct scrub *c)
{
    scrub_expect(c, c->count[TABLE_NOTE] == c->notes, "annotation without mailbox", 0);
}

static const struct stream_type server_type = PAIR_TYPE("annotations.server");
static const struct stream_type mailbox_type = PAIR_TYPE("annotations.mailbox");

static bool annotation_dump(void *arg, struct slice name, struct slice value)
{
    struct account_dump *d = arg;
    return dump_record(d, d->mailbox ? &mailbox_type : &server_type, &(struct stream_pair){name, value});
}

static void dump(struct account_dump *d)
{
    store_note_each(d->view, d->account->inbox, ANNOTATION_SERVER, annotation_dump, d);
}

static void dump_mailbox(struct account_dump *d)
{
    store_note_each(d->view, d->mailbox->id, ANNOTATION_SHARED, annotation_dump, d);
    store_note_each(d->view, d->mailbox->id, ANNOTATION_PRIVATE, annotation_dump, d);
}

int annotation_set(struct account_load *l, uint64_t mailbox, const struct stream_pair *a)
{
    Merlion__SetNotes op = MERLION__SET_NOTES__INIT;
    Merlion__Note note = MERLION__NOTE__INIT;
    note.name = arena_str(&l->arena, a->name);
    note.value = binary_of(a->value);
    op.account = l->account;
    op.mailbox = mailbox;
    op.notes = &(Merlion__Note *){&note};
    op.n_notes = 1;
    return load_commit(l, LOAD_COMMAND(SET_NOTES, set_notes, &op), NULL);
}

static int load(struct account_load *l, struct stream_record record)
{
    struct stream_pair a;
    if (stream_record_read(record, &server_type, &a))
        return l->is_new ? annotation_set(l, 0, &a) : 0;
    if (!stream_record_read(record, &mailbox_type, &a))
        return load_reject(l, record);
    int rc = l->mailbox ? annotation_set(l, l->mailbox, &a) : 0;
    if (rc != ERR_QUOTA)
        return rc;
    l->deferred = err_set(&l->deferred_why, rc, "the mail is restored, but the user has too many annotations");
    return 0;
}

static const struct part_stream stream = {.dump = dump, .dump_mailbox = dump_mailbox, .load = load};

/* ---- the mirror has a mailbox's rows of table note ---- */

static void notes_scan(const struct mirror_place *p, struct mirror_scan *scan)
{
    struct key k;
    mirror_rows_scan(p, scan, TABLE_NOTE, key_u64(&k, p->mailbox), NULL);
}

static void notes_put(const struct mirror_place *p, const struct mirror_item *item)
{
    enum { RECORD_MAX = 2 * STORE_NOTES_MAX };
    struct key k;
    struct slice key = key_note(&k, p->mailbox, item->key.p[0]);
    if (item->key.p[0] > ANNOTATION_SERVER || item->value.n > RECORD_MAX || !extra_fits(p) ||
        !record_valid(TABLE_NOTE, key, item->value))
        return;
    struct buf *b = batch_value(p->store);
    buf_append_slice(b, item->value);
    extra_put(p->store, p->account, TABLE_NOTE, key, b);
}

static void notes_remove(const struct mirror_place *p, struct slice key)
{
    struct key k;
    extra_put(p->store, p->account, TABLE_NOTE, key_note(&k, p->mailbox, key.p[0]), NULL);
}

static const struct mirror_section notes = {
    .name = "annotations", .scope = MIRROR_MAILBOX, .scan = notes_scan, .put = notes_put, .remove = notes_remove};

// clang-format off
ACCOUNT_PART(annotations,
    .usage = NOTHING("limited by ACCOUNT_EXTRA_MAX"),
    .check = check,
    .drop = NOTHING("deleted with each mailbox"),
    .purge = NOTHING("nothing is left"),
    .hold = NOTHING("not mail"),
    .rename = NOTHING("keyed by the account's id"),
    .stream = &stream,
    .mirror = MIRROR_SECTIONS(&notes));
