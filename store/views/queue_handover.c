/* What the queue handover reads. Any thread. */
#include "store/attributes.h"
#include "store/binary.h"
#include "store/command.pb-c.h"
#include "store/tables/global_id_schema.h"
#include "store/tables/queue_domain.h"
#include "store/views/address.h"
#include "store/waiting.h"

static bool leg_read(struct store_view *v, uint64_t item, uint32_t leg, struct store_queue_item *i_r,
                     struct queue_leg_record *l_r)
{
    struct key k;
    struct slice value;
    return store_queue_item(v, item, i_r) == 0 && view_get(v, TABLE_QUEUE_LEG, key_queue_leg(&k, item, leg), &value) &&
           record_queue_leg_read(value, l_r);
}

struct slice store_queue_domain(struct store_view *v, struct arena *a, uint64_t item, uint32_t leg)
{
    struct key k;
    struct slice value;
    struct store_queue_item i;
    struct queue_leg_record l;
    struct account_record user;
    if (!leg_read(v, item, leg, &i, &l))
        return SLICE_LITERAL("");
    bool has_user =
        view_get(v, TABLE_ACCOUNT, key_u64(&k, queue_leg_account(&i, &l)), &value) && record_account_read(value, &user);
    return queue_leg_domain(view_reader(v), a, &i, &l, has_user ? user.address : SLICE_LITERAL(""));
}

bool store_was_owner(struct store_view *v, struct slice domain, uint64_t cluster)
{
    char name[HANDOVER_NAME_SIZE];
    return store_attribute_get(v, owner_domain(domain_primary(view_reader(v), domain)),
                               handover_name(FORMER_OWNER_ATTRIBUTE, cluster, name), &(struct slice){0}) == 0;
}

bool store_handover_scans(struct store_view *v)
{
    return store_attribute_get(v, owner_cluster(), SLICE_LITERAL(HANDOVER_SCAN_ATTRIBUTE), &(struct slice){0}) == 0;
}

bool store_parked_next(struct store_view *v, struct parked_leg *at)
{
    struct key k;
    struct slice key;
    struct slice value;
    struct table_cursor *c = view_cursor(v, TABLE_QUEUE_LEASE);
    bool has = cursor_seek(c, key_queue_lease(&k, QUEUE_PARKED, at->cluster, at->item, at->leg + 1), &key, &value);
    if (has)
        *at = (struct parked_leg){get_be64(key.p + 8), get_be64(key.p + 16), get_be32(key.p + 24)};
    view_cursor_close(c);
    return has;
}

bool store_handover_is_pending(struct store_view *v, uint64_t cluster)
{
    struct parked_leg at = {.cluster = cluster};
    return store_handover_scans(v) || (store_parked_next(v, &at) && at.cluster == cluster);
}

static Merlion__Body *body_export(struct store_view *v, struct arena *a, const struct store_queue_item *i)
{
    struct store_content content;
    struct slice summary;
    if (store_content_get(v, &i->hash, &content) || store_summary(v, content.email_id, &summary))
        return NULL;
    Merlion__Body *body = PROTO_NEW(a, Body, body);
    body->hash = binary_copy(a, key_hash(&i->hash));
    body->size = i->size;
    body->summary = binary_copy(a, summary);
    return body;
}

Merlion__HandoverLeg *store_parked_export(struct store_view *v, struct arena *a, const struct parked_leg *at)
{
    const struct table_reader t = view_reader(v);
    char destination[WAITING_DESTINATION_SIZE];
    struct store_queue_item i;
    struct queue_leg_record l;
    AUTO_BUF record = {};
    if (!leg_read(v, at->item, at->leg, &i, &l))
        return NULL;
    if (i.flags & QUEUE_LOCAL) {
        uint64_t owner = waiting_account(l.l.destination);
        i.place.mailbox = id_global(t, ID_MAILBOX, owner, i.place.mailbox);
        l.l.destination = waiting_destination(id_global(t, ID_ACCOUNT, 0, owner), false, destination);
    }
    i.account = id_global(t, ID_ACCOUNT, 0, i.account);
    Merlion__HandoverLeg *out = PROTO_NEW(a, HandoverLeg, handover_leg);
    out->item = at->item;
    out->leg = at->leg;
    out->domain = arena_str(a, store_queue_domain(v, a, at->item, at->leg));
    out->body = body_export(v, a, &i);
    record_queue_item_write(&record, &i);
    out->item_record = binary_copy(a, buf_slice(&record));
    buf_clear(&record);
    record_queue_leg_write(&record, &l);
    out->leg_record = binary_copy(a, buf_slice(&record));
    return out->body ? out : NULL;
}
