/* Writes the account stream (store/account_stream.h) by walking the table of parts. Any thread. */
#include "store/account/stream.h"
#include "store/account_parts.h"
#include "store/attributes.h"

#define A struct stream_account
const struct stream_type stream_type_account =
    STREAM_TYPE("account", ACCOUNT_REF(A, ref), U64(A, position), TEXT(A, password), U8(A, state), BOOL(A, held),
                BOOL(A, has_keep_days), U32(A, keep_days), U64(A, quota_bytes), U64(A, own_messages));
const struct stream_type stream_type_attribute = PAIR_TYPE("attribute");
const struct stream_type stream_type_end = STREAM_TYPE("end", FIELDS_END);

bool stream_record_read(struct stream_record record, const struct stream_type *type, void *data_r)
{
    return slice_eq(record.type, slice_str(type->name)) && fields_read_all(record.value, type->fields, data_r);
}

struct stream_record stream_record_write(struct buf *b, const struct stream_type *type, const void *data)
{
    buf_clear(b);
    fields_write(b, type->fields, data);
    return (struct stream_record){slice_str(type->name), buf_slice(b)};
}

bool dump_record(struct account_dump *d, const struct stream_type *type, const void *data)
{
    if (d->status)
        return false;
    int rc = d->order->read(d->order->arg, stream_record_write(&d->value, type, data));
    d->skipped = rc == STREAM_SKIP;
    d->status = d->skipped ? 0 : rc;
    return d->status == 0;
}

static bool attribute_dump(void *d, struct slice name, struct slice value)
{
    return dump_record(d, &stream_type_attribute, &(struct stream_pair){name, value});
}

static void parts_dump(struct account_dump *d)
{
    for (const struct account_part *const *p = account_parts; *p && d->status == 0; p++) {
        const struct part_stream *s = (*p)->stream;
        if (!s || (d->order->part && strcmp(d->order->part, (*p)->name) != 0))
            continue;
        void (*dump)(struct account_dump *) = d->mailbox ? s->dump_mailbox : s->dump;
        if (dump)
            dump(d);
    }
}

static bool mailbox_dump(void *arg, const struct store_mailbox *m)
{
    struct account_dump *d = arg;
    d->mailbox = m;
    if (m->selectable && mail_dump_open(d))
        parts_dump(d);
    d->mailbox = NULL;
    return d->status == 0;
}

static void whole_dump(struct account_dump *d)
{
    char text[IDENTITY_TEXT_SIZE];
    const struct store_account *a = d->account;
    bool has_keep_days = a->keep_days != STORE_KEEP_AS_ALL;
    const struct stream_account head = {.ref = account_ref_make(d->view, a, text),
                                        .position = store_view_index(d->view),
                                        .password = a->password,
                                        .state = (uint8_t)a->state,
                                        .held = a->held,
                                        .has_keep_days = has_keep_days,
                                        .keep_days = has_keep_days ? (uint32_t)a->keep_days : 0,
                                        .quota_bytes = a->quota_bytes,
                                        .own_messages = a->own_messages};
    dump_record(d, &stream_type_account, &head);
    store_attribute_each(d->view, owner_account(a->id), SLICE_LITERAL(""), SLICE_LITERAL(""), attribute_dump, d);
    parts_dump(d);
    store_mailbox_each(d->view, a->id, mailbox_dump, d);
    dump_record(d, &stream_type_end, NULL);
}

int account_dump(struct store_view *v, const struct store_account *account, const struct dump_order *order)
{
    struct account_dump d = {.view = v, .account = account, .order = order};
    struct store_mailbox m;
    if (!order->part)
        whole_dump(&d);
    else if (!order->mailbox)
        parts_dump(&d);
    else if (store_mailbox_get(v, order->mailbox, &m) == 0 && m.account == account->id)
        mailbox_dump(&d, &m);
    buf_close(&d.value);
    return d.status == STREAM_STOP ? 0 : d.status;
}
