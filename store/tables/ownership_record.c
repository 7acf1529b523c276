/* Ownership records, their lookup, and the command that changes them. */
#include "store/command.pb-c.h"
#include "store/tables/fields.h"
#include "store/tables/ownership_schema.h"

static const struct field fields[] = {
    U8(struct ownership, state),      U64(struct ownership, epoch),
    U64(struct ownership, peer),      U64(struct ownership, move),
    U64(struct ownership, version),   U64(struct ownership, since_ms),
    U32(struct ownership, freeze_ms), U64(struct ownership, copy),
    U64(struct ownership, lineage),   FIELDS_END,
};

void ownership_write(struct buf *b, const struct ownership *o)
{
    fields_write(b, fields, o);
}

bool ownership_read(struct slice bytes, struct ownership *o_r)
{
    *o_r = (struct ownership){0};
    return fields_read_all(bytes, fields, o_r) && o_r->state < OWNERSHIP_STATES;
}

bool record_ownership_valid(struct slice key, struct slice value)
{
    if (key.n <= 1)
        return slice_eq(key, SLICE_LITERAL(OWNERSHIP_UNCONFIRMED)) && record_u64_read(value, &(uint64_t){0});
    if (key.p[0] == OWNERSHIP_WORK[0] || key.p[0] == OWNERSHIP_FREEZES[0] || key.p[0] == OWNERSHIP_PURGED[0] ||
        key.p[0] == OWNERSHIP_ALIAS[0])
        return record_bytes_read(value, &value);
    return key.p[0] == OWNERSHIP_RECORD[0] && ownership_read(value, &(struct ownership){0});
}

struct slice key_purged_account(struct key *k, uint64_t account)
{
    k->b[0] = (uint8_t)OWNERSHIP_PURGED[0];
    put_be64(k->b + 1, account);
    return slice_make(k->b, 9);
}

uint64_t unconfirmed_lookup(struct table_reader t)
{
    struct slice value;
    uint64_t version = 0;
    if (t.get(t.arg, TABLE_OWNERSHIP, SLICE_LITERAL(OWNERSHIP_UNCONFIRMED), &value))
        (void)record_u64_read(value, &version);
    return version;
}

struct ownership ownership_lookup(struct table_reader t, struct slice domain)
{
    struct key k;
    struct slice value;
    struct ownership o = {.state = OWNERSHIP_HERE};
    bool exists = table_string(t, TABLE_DOMAIN, domain, &value);
    struct slice primary = domain_string_primary(value);
    struct slice key = key_domain_setting(&k, OWNERSHIP_RECORD, primary.n ? primary : domain);
    if (key.n > 0 && t.get(t.arg, TABLE_OWNERSHIP, key, &value) && !ownership_read(value, &o))
        o = (struct ownership){.state = OWNERSHIP_FROZEN}; /* corrupt: the scrub reports it */
    if (!exists && o.state == OWNERSHIP_HERE)
        o.state = OWNERSHIP_ABSENT;
    o.is_unconfirmed = unconfirmed_lookup(t) != 0;
    return o;
}

void ownership_command(struct arena *a, Merlion__Command *c, struct slice domain, const struct ownership_change *change)
{
    Merlion__OwnershipChange *op = arena_alloc(a, sizeof *op);
    merlion__ownership_change__init(op);
    op->domain = arena_str(a, domain);
    op->action = change->action;
    op->version = change->version;
    op->epoch = change->epoch;
    op->peer = change->peer;
    op->move = change->move;
    op->freeze_ms = change->freeze_ms;
    c->op_case = MERLION__COMMAND__OP_OWNERSHIP_CHANGE;
    c->ownership_change = op;
}
