/* Builds the command DavWrite (store/dav_write.h). Any thread. */
#include "store/binary.h"
#include "store/dav_write.h"

#include <lz4.h>

/* An array of n pointers with room for one more. Its capacity is the next power of two. */
static void *array_grown(struct arena *a, void *array, size_t n)
{
    if (n & (n - 1))
        return array;
    void *larger = arena_alloc(a, (n ? 2 * n : 1) * sizeof(void *));
    return n ? memcpy(larger, array, n * sizeof(void *)) : larger;
}

Merlion__Command *dav_command_new(struct arena *a, uint64_t actor)
{
    Merlion__Command *c = PROTO_NEW(a, Command, command);
    c->actor = actor;
    c->op_case = MERLION__COMMAND__OP_DAV_WRITE;
    c->dav_write = PROTO_NEW(a, DavWrite, dav_write);
    return c;
}

Merlion__DavChange *dav_change_add(struct arena *a, Merlion__DavWrite *w, Merlion__DavChange__Action action,
                                   uint64_t account, uint64_t collection, struct slice name)
{
    Merlion__DavChange *c = PROTO_NEW(a, DavChange, dav_change);
    c->action = action;
    c->account = account;
    c->collection = collection;
    c->name = arena_str(a, name);
    w->changes = array_grown(a, w->changes, w->n_changes);
    w->changes[w->n_changes++] = c;
    return c;
}

char *dav_etag_of(struct slice bytes, char etag_r[DAV_ETAG_SIZE])
{
    struct body_hash hash = body_hash_of(bytes);
    hex_encode(slice_make(hash.b, DAV_ETAG_SIZE / 2), etag_r);
    return etag_r;
}

static ProtobufCBinaryData compressed(struct arena *a, struct slice bytes)
{
    int room = LZ4_compressBound((int)bytes.n);
    char *block = mem_alloc((size_t)room);
    int n = LZ4_compress_default((const char *)bytes.p, block, (int)bytes.n, room);
    ProtobufCBinaryData data = binary_copy(a, slice_make(block, (size_t)n));
    mem_free(block);
    return data;
}

Merlion__DavChange *dav_change_put(struct arena *a, Merlion__DavWrite *w, const struct dav_item *item,
                                   struct slice bytes)
{
    Merlion__DavChange *c = dav_change_add(a, w, DAV_ACTION(PUT), item->account, item->collection, item->name);
    Merlion__DavItem *to = c->item = arena_alloc(a, sizeof *to);
    bytes = slice_first(bytes, DAV_ITEM_MAX + 1); /* enough for apply to refuse it */
    merlion__dav_item__init(to);
    to->data = compressed(a, bytes);
    to->size = (uint32_t)bytes.n;
    to->uid = binary_copy(a, item->uid);
    to->etag = dav_etag_of(bytes, arena_alloc(a, DAV_ETAG_SIZE));
    to->schedule_tag = arena_str(a, item->schedule_tag);
    to->component = item->component;
    to->flags = item->flags;
    to->start_s = item->start_s < item->end_s ? item->start_s : item->end_s;
    to->end_s = item->start_s < item->end_s ? item->end_s : item->start_s;
    to->summary = binary_copy(a, item->summary);
    to->modified_ms = item->modified_ms;
    return c;
}

void dav_change_property(struct arena *a, Merlion__DavChange *c, struct slice name, const struct slice *value)
{
    Merlion__Note *p = PROTO_NEW(a, Note, note);
    p->name = arena_str(a, name);
    p->gone = !value;
    if (value)
        p->value = binary_copy(a, *value);
    c->properties = array_grown(a, c->properties, c->n_properties);
    c->properties[c->n_properties++] = p;
}
