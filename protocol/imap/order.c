/* In its bytes: the number of ranges, the ranges, what was made. */
#include "protocol/imap/order.h"

#include "protocol/backend_mailbox.h"

static void lay_out(struct order *o, struct bytes *b)
{
    size_t n = (size_t)get_le64(b->p), at = sizeof(uint64_t) + n * sizeof(struct uid_range);
    *o = (struct order){.bytes = b,
                        .members = {.ranges = (void *)(b->p + sizeof(uint64_t)), .n = n},
                        .made = b->p + at,
                        .octets = b->n - at};
}

void order_init(struct order *o, const struct uid_set *members, size_t octets)
{
    size_t ranges = members->n * sizeof *members->ranges;
    struct bytes *b = bytes_new(sizeof(uint64_t) + ranges + octets);
    put_le64(b->p, members->n);
    lay_out(o, b);
    if (ranges > 0)
        memcpy(o->members.ranges, members->ranges, ranges);
}

void order_close(struct order *o)
{
    bytes_unref(&o->bytes);
    *o = (struct order){0};
}

void order_recall(struct order *o, struct backend *b, const struct order_name *name)
{
    struct bytes *bytes = b->mailbox->order_recall(b, slice_make(name, sizeof *name));
    *o = (struct order){0};
    if (bytes != NULL)
        lay_out(o, bytes);
}

void order_remember(const struct order *o, struct backend *b, const struct order_name *name)
{
    b->mailbox->order_remember(b, slice_make(name, sizeof *name), o->bytes);
}
