/* The records of the part `mail` (store/account_stream.h). Any thread. */
#include "store/account/stream.h"

#define B struct stream_mailbox
static const struct field mailbox_fields[] = {U64(B, id),          TEXT(B, name),     U32(B, uidvalidity),
                                              U32(B, uidnext),     U32(B, use),       BOOL(B, subscribed),
                                              BOOL(B, selectable), TEXT(B, keywords), FIELDS_END};
const struct stream_type stream_type_name = {"mail.name", mailbox_fields};
const struct stream_type stream_type_open = {"mail.open", mailbox_fields};
const struct stream_type stream_type_close = STREAM_TYPE("mail.close", FIELDS_END);

#define M struct stream_message
const struct stream_type stream_type_message =
    STREAM_TYPE("mail.message", U32(M, uid), U32(M, flags), U64(M, internal_ms), U64(M, save_ms), U64(M, size),
                HASH(M, hash), TEXT(M, keywords), TEXT(M, uidl), TEXT(M, summary));

static bool mailbox_dump(struct account_dump *d, const struct stream_type *type, const struct store_mailbox *m,
                         struct slice keywords)
{
    const struct stream_mailbox record = {m->id,  m->name,       m->uidvalidity, m->uidnext,
                                          m->use, m->subscribed, m->selectable,  keywords};
    return dump_record(d, type, &record) && !d->skipped;
}

static bool name_dump(void *d, const struct store_mailbox *m)
{
    return mailbox_dump(d, &stream_type_name, m, SLICE_LITERAL(""));
}

void mail_dump_names(struct account_dump *d)
{
    store_mailbox_each(d->view, d->account->id, name_dump, d);
}

bool mail_dump_open(struct account_dump *d)
{
    return mailbox_dump(d, &stream_type_open, d->mailbox, d->mailbox->keywords.packed);
}

static bool uidl_take(void *record, uint32_t, struct slice uidl)
{
    ((struct stream_message *)record)->uidl = uidl;
    return false;
}

static bool message_dump(void *arg, const struct store_message *m)
{
    struct account_dump *d = arg;
    AUTO_BUF slots = {};
    KEYWORD_SET_EACH(slot, &m->keywords)
        buf_put_u16(&slots, (uint16_t)slot);
    struct stream_message record = {.uid = m->uid,
                                    .flags = m->flags,
                                    .internal_ms = m->internal_ms,
                                    .save_ms = m->save_ms,
                                    .size = m->size,
                                    .hash = m->hash,
                                    .keywords = buf_slice(&slots)};
    store_uidl_each(d->view, d->mailbox->id, m->uid, m->uid, uidl_take, &record);
    if (store_summary(d->view, m->email_id, &record.summary) != 0)
        d->status = ERR_CORRUPT;
    dump_record(d, &stream_type_message, &record);
    return d->status == 0;
}

void mail_dump_messages(struct account_dump *d)
{
    store_message_each(d->view, d->mailbox->id, d->order->after_uid + 1, UINT32_MAX, message_dump, d);
    dump_record(d, &stream_type_close, NULL);
}
