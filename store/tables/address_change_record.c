/* The record of a change that paired clusters follow (store/address_change.h). Pure. */
#include "store/address_change.h"

#include "store/attributes.h"

void address_change_write(struct buf *b, const struct address_change *c)
{
    buf_put_u8(b, c->kind);
    buf_put_u64(b, c->number);
    buf_put_u64(b, (uint64_t)c->time_ms);
    buf_put_bytes(b, c->address);
    buf_put_bytes(b, c->new_address);
    buf_put_bytes(b, c->domain_aliases);
}

bool address_change_read(struct slice value, struct address_change *c_r)
{
    struct reader in = {.in = value};
    c_r->kind = read_u8(&in);
    c_r->number = read_u64(&in);
    c_r->time_ms = (int64_t)(read_u64(&in) & INT64_MAX);
    c_r->address = read_bytes(&in, ATTRIBUTE_NAME_MAX);
    c_r->new_address = read_bytes(&in, ATTRIBUTE_NAME_MAX);
    c_r->domain_aliases = read_bytes(&in, ATTRIBUTE_VALUE_MAX);
    return !in.failed && c_r->kind >= ADDRESS_REMOVED && c_r->kind <= ADDRESS_DOMAIN_REPLACED;
}
