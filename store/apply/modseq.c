/* The offset between log indexes and MODSEQs (store/modseq.h). */
#include "store/modseq.h"

#include "store/apply/mirror_state.h"
#include "store/apply/rename_state.h"

/* Internal: the index from which the offset holds, and the offset, as two big-endian u64. */
#define OFFSET_SETTING SLICE_LITERAL("modseq.offset")

enum { OFFSET_SLACK = 1 << 20 }; /* entries, so that a busy source does not raise it with every page */

static uint64_t offset_at(struct slice setting, uint64_t index)
{
    return setting.n == 16 && index >= get_be64(setting.p) ? get_be64(setting.p + 8) : 0;
}

uint64_t store_modseq_at(struct store_view *v, uint64_t index)
{
    struct slice setting = {0};
    (void)store_setting_get(v, OFFSET_SETTING, &setting);
    return (index + offset_at(setting, index) + 1) * ENTRY_COMMANDS_MAX - 1;
}

uint64_t store_committed_modseq_at(struct store *s, uint64_t index)
{
    AUTO_VIEW v = nullptr;
    if (store_view_open(s, &v))
        return (index + 1) * ENTRY_COMMANDS_MAX - 1;
    return store_modseq_at(v, index);
}

uint64_t store_batch_index(const struct store *s)
{
    return s->index;
}

void modseq_offset_load(struct store *s)
{
    struct slice setting;
    table_string(batch_reader(s), TABLE_SETTING, OFFSET_SETTING, &setting);
    s->modseq_offset = offset_at(setting, UINT64_MAX);
}

void modseq_raise(struct store *s, uint64_t above)
{
    struct key k;
    if (s->modseq > above)
        return;
    uint64_t rise = (above - s->modseq) / ENTRY_COMMANDS_MAX + OFFSET_SLACK;
    s->modseq_offset += rise;
    s->modseq += rise * ENTRY_COMMANDS_MAX;
    batch_setting_put(s, OFFSET_SETTING, key_pair(&k, s->index, s->modseq_offset));
}
