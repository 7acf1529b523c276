/* merge_check.h. Email IDs differ between clusters, so messages are matched by the hash of their body. */
#include "node/transfer/stream/merge_check.h"

#include "base/number_map.h"

struct comparison {
    struct store_view *copy, *owner;
    struct number_map present; /* the owner's email IDs */
    struct unmerged *total;
};

static bool message_add(void *present, const struct store_message *m)
{
    number_map_add(present, m->email_id, 0);
    return true;
}

static bool retained_add(void *present, const struct store_kept *k)
{
    number_map_add(present, k->email_id, 0);
    return true;
}

static bool mailbox_add(void *arg, const struct store_mailbox *m)
{
    struct comparison *c = arg;
    if (m->selectable)
        store_message_each(c->owner, m->id, 1, UINT32_MAX, message_add, &c->present);
    return true;
}

static bool is_missing(struct comparison *c, const struct body_hash *hash)
{
    struct store_content content;
    return store_content_get(c->owner, hash, &content) != 0 || !number_map_get(&c->present, content.email_id, NULL);
}

static bool message_check(void *arg, const struct store_message *m)
{
    struct comparison *c = arg;
    if (is_missing(c, &m->hash)) {
        c->total->messages++;
        c->total->newest_ms = m->save_ms > c->total->newest_ms ? m->save_ms : c->total->newest_ms;
    }
    return true;
}

static bool mailbox_check(void *arg, const struct store_mailbox *m)
{
    struct comparison *c = arg;
    if (m->selectable)
        store_message_each(c->copy, m->id, 1, UINT32_MAX, message_check, c);
    return true;
}

static bool held_content_check(void *arg, const struct store_content *content)
{
    struct comparison *c = arg;
    c->total->held += is_missing(c, &content->hash);
    return false;
}

static bool held_check(void *arg, const struct store_kept *k)
{
    struct comparison *c = arg;
    store_content_each(c->copy, k->email_id - 1, held_content_check, c);
    return true;
}

void merge_check(struct store_view *copy, const struct store_account *in_copy, struct store_view *owner,
                 const struct store_account *at_owner, struct unmerged *total)
{
    struct comparison c = {.copy = copy, .owner = owner, .total = total};
    store_mailbox_each(owner, at_owner->id, mailbox_add, &c);
    store_kept_each(owner, at_owner, &(struct store_kept){0}, false, retained_add, &c.present);
    store_mailbox_each(copy, in_copy->id, mailbox_check, &c);
    if (in_copy->held || at_owner->held)
        store_kept_each(copy, in_copy, &(struct store_kept){0}, false, held_check, &c);
    number_map_close(&c.present);
}
