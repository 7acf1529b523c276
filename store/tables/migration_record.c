/* The attribute of a user who is in a migration (store/migration.h). Pure. */
#include "store/migration.h"

#include "base/domain_part.h"

#include <inttypes.h>
#include <stdio.h>

struct slice migration_entry_name(uint64_t account, char out[MIGRATION_NAME_SIZE])
{
    snprintf(out, MIGRATION_NAME_SIZE, MIGRATION_USER "%020" PRIu64, account);
    return slice_str(out);
}

struct slice migration_left_name(struct slice address, char out[ATTRIBUTE_NAME_MAX])
{
    const struct slice local = slice_first(address, address.n - domain_part(address).n - 1);
    snprintf(out, ATTRIBUTE_NAME_MAX, MIGRATION_LEFT "%.*s", (int)local.n, (const char *)local.p);
    return slice_str(out);
}

uint64_t migration_entry_account(struct slice name)
{
    return slice_u64_or(slice_from(name, sizeof MIGRATION_USER - 1), UINT64_MAX, 0);
}

struct migration_entry migration_entry_read(struct slice value)
{
    const struct slice line = slice_first(value, slice_find(value, '\n'));
    const struct slice delivery = slice_first(line, slice_find(line, ' '));
    return (struct migration_entry){.is_staged = slice_eq(delivery, SLICE_LITERAL(MIGRATION_OLD)),
                                    .source = slice_from(line, delivery.n + 1),
                                    .state = slice_from(value, line.n + 1)};
}

void migration_entry_write(const struct migration_entry *entry, struct buf *out)
{
    buf_append_str(out, entry->is_staged ? MIGRATION_OLD " " : MIGRATION_HERE " ");
    buf_append_slice(out, entry->source);
    buf_append_byte(out, '\n');
    buf_append_slice(out, entry->state);
}
