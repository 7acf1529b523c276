/* Account part: the JMAP index, and JMAP's own objects such as identities and submissions (store/email.h). */
#include "store/account/jmap_mirror.h"
#include "store/account/part.h"
#include "store/account/stream.h"
#include "store/apply/email_state.h"
#include "store/apply/global_id_state.h"
#include "store/check/scrub.h"

static void drop(struct store *s, struct account *a)
{
    email_account_gone(s, a->id);
}

/* ---- the stream has identities, sort orders and snoozes. The index is rebuilt; the other objects expire ---- */

struct identity {
    uint64_t id;     /* 0 if the store gave it, because another cluster may give it again */
    uint32_t number; /* among those, from 1 */
    struct slice value;
};
struct order {
    uint32_t sort_order;
};
struct snooze {
    struct body_hash hash;
    int64_t until_ms;
};
#define T struct identity
static const struct stream_type identity_type =
    STREAM_TYPE("jmap.identity", U64(T, id), U32(T, number), TEXT(T, value));
static const struct stream_type order_type = STREAM_TYPE("jmap.order", U32(struct order, sort_order));
static const struct stream_type snooze_type =
    STREAM_TYPE("jmap.snooze", HASH(struct snooze, hash), U64(struct snooze, until_ms));

struct identity_walk {
    struct account_dump *dump; /* NULL: it only counts */
    uint32_t numbered;
};

static bool identity_visit(void *arg, const struct store_object *o)
{
    struct identity_walk *w = arg;
    uint64_t id = o->id & OBJECT_CHOSEN_BIT ? o->id : 0;
    w->numbered += id == 0;
    return !w->dump || dump_record(w->dump, &identity_type, &(struct identity){id, w->numbered, o->value});
}

static void dump(struct account_dump *d)
{
    store_object_each(d->view, d->account->id, EMAIL_TYPE_IDENTITY, 0, identity_visit, &(struct identity_walk){d, 0});
}

static void snoozes_dump(struct account_dump *d)
{
    struct email_entry at = SNOOZE_END;
    struct store_email e;
    AUTO_ARENA a = {};
    while (d->status == 0 && store_snooze_previous(d->view, d->account->id, d->mailbox->id, &at)) {
        if (store_email_get(d->view, &a, d->account->id, at.handle, &e) == 0)
            dump_record(d, &snooze_type, &(struct snooze){e.hash, at.received_ms});
        arena_reset(&a);
    }
}

static void dump_mailbox(struct account_dump *d)
{
    struct email_mailbox m;
    if (store_email_mailbox_get(d->view, d->account->id, d->mailbox->id, &m) == 0 && m.sort_order)
        dump_record(d, &order_type, &(struct order){m.sort_order});
    if (d->mailbox->id != d->account->inbox)
        snoozes_dump(d);
}

static int identity_load(struct account_load *l, const struct identity *identity)
{
    Merlion__ObjectSet object = MERLION__OBJECT_SET__INIT;
    Merlion__ObjectOnly only = MERLION__OBJECT_ONLY__INIT;
    Merlion__Command *c = LOAD_COMMAND(OBJECT_ONLY, object_only, &only);
    struct identity_walk loaded = {0};
    if (!load_view(l))
        return ERR_UNAVAILABLE;
    if (l->was_secured) { /* it may have a thief's Bcc or Reply-To */
        load_withhold(l, "a JMAP identity", SLICE_LITERAL(""));
        return 0;
    }
    store_object_each(l->view, l->account, EMAIL_TYPE_IDENTITY, 0, identity_visit, &loaded);
    if (identity->id == 0 && identity->number <= loaded.numbered)
        return 0;
    object.account = l->account;
    object.type = EMAIL_TYPE_IDENTITY;
    object.id = identity->id;
    object.value = binary_of(identity->value);
    c->object = &object;
    return load_commit(l, c, NULL);
}

static int index_build(struct account_load *l)
{
    Merlion__EmailIndex op = MERLION__EMAIL_INDEX__INIT;
    int rc = 0;
    op.account = l->account;
    while (rc == 0 && load_view(l) && store_email_ready(l->view, l->account) == ERR_BUSY)
        rc = load_commit(l, LOAD_COMMAND(EMAIL_INDEX, email_index, &op), NULL);
    return rc == 0 && !l->view ? ERR_UNAVAILABLE : rc;
}

static int snooze_load(struct account_load *l, const struct snooze *record)
{
    Merlion__EmailSet op = MERLION__EMAIL_SET__INIT;
    Merlion__EmailChange change = MERLION__EMAIL_CHANGE__INIT;
    Merlion__EmailSnooze snooze = MERLION__EMAIL_SNOOZE__INIT;
    struct store_blob blob;
    char id[EMAIL_ID_SIZE];
    int rc = index_build(l);
    if (rc || store_blob_find(l->view, l->account, &record->hash, &blob) || !blob.handle ||
        store_snooze_get(l->view, l->account, blob.handle, &(struct snooze_record){0}))
        return rc;
    store_email_id(l->view, l->account, blob.handle, id);
    snooze.until_ms = record->until_ms;
    snooze.mailbox = l->mailbox;
    change.id = id;
    change.snooze = &snooze;
    op.account = l->account;
    op.changes = (Merlion__EmailChange *[]){&change};
    op.n_changes = 1;
    return load_commit(l, LOAD_COMMAND(EMAIL_SET, email_set, &op), NULL);
}

static int load(struct account_load *l, struct stream_record record)
{
    Merlion__MailboxOrder op = MERLION__MAILBOX_ORDER__INIT;
    struct identity identity;
    struct order order;
    struct snooze snooze;
    if (stream_record_read(record, &identity_type, &identity))
        return l->is_new ? identity_load(l, &identity) : 0;
    if (stream_record_read(record, &snooze_type, &snooze))
        return l->mailbox ? snooze_load(l, &snooze) : 0;
    if (!stream_record_read(record, &order_type, &order))
        return load_reject(l, record);
    op.mailbox = l->mailbox;
    op.sort_order = order.sort_order;
    return l->mailbox ? load_commit(l, LOAD_COMMAND(MAILBOX_ORDER, mailbox_order, &op), NULL) : 0;
}

static const struct part_stream stream = {.dump = dump, .dump_mailbox = dump_mailbox, .load = load};

// clang-format off
ACCOUNT_PART(jmap,
    .usage = NOTHING("derived from the mail, or bounded"),
    .check = scrub_email,
    .drop = drop,
    .purge = id_purge, /* email_upkeep does the index */
    .hold = NOTHING("not mail"),
    .rename = NOTHING("keyed by the account's id"),
    .stream = &stream,
    .mirror = MIRROR_SECTIONS(&jmap_index_section, &jmap_order_section, &jmap_email_section, &jmap_object_section,
                              &jmap_upload_section));
