#include "node/core/trace/filter.h"

#include "base/buf.h"
#include "base/hash.h"
#include "node/core/trace/note.h"

[[gnu::nonstring]] static const uint8_t mark[8] = "MTRFILT2", mark_without_domains[8] = "MTRFILT1";
/* 13 bits a key, in a slot of short notes: six of them are wrong for one slot in some hundreds. */
enum { HASHES = 6, AT_SUM = 8, AT_FIRST = 16, AT_LAST = 24 };

static size_t bit_of(uint64_t key, unsigned i)
{
    uint32_t start = (uint32_t)key, step = (uint32_t)(key >> 32) | 1;
    return (uint32_t)(start + i * step) % FILTER_BITS;
}

void filter_add(struct filter *f, uint64_t key)
{
    for (unsigned i = 0; i < HASHES; i++) {
        size_t bit = bit_of(key, i);
        f->b[FILTER_HEAD + bit / 8] |= (uint8_t)(1 << bit % 8);
    }
}

static bool lacks_domains(const struct filter *f)
{
    return memcmp(f->b, mark_without_domains, sizeof mark) == 0;
}

bool filter_has(const struct filter *f, uint64_t key)
{
    if (key == note_key_by_command() || (lacks_domains(f) && key == note_key_by_domain()))
        return true;
    for (unsigned i = 0; i < HASHES; i++) {
        size_t bit = bit_of(key, i);
        if (!(f->b[FILTER_HEAD + bit / 8] & 1 << bit % 8))
            return false;
    }
    return true;
}

void filter_end(struct filter *f, int64_t first_ms, int64_t last_ms)
{
    memcpy(f->b, mark, sizeof mark);
    put_le64(f->b + AT_FIRST, (uint64_t)first_ms);
    put_le64(f->b + AT_LAST, (uint64_t)last_ms);
    put_le64(f->b + AT_SUM, checksum64(slice_make(f->b + AT_FIRST, SLOT_FILTER - AT_FIRST)));
}

bool filter_is_whole(const struct filter *f)
{
    return (memcmp(f->b, mark, sizeof mark) == 0 || lacks_domains(f)) &&
           get_le64(f->b + AT_SUM) == checksum64(slice_make(f->b + AT_FIRST, SLOT_FILTER - AT_FIRST));
}

void filter_times(const struct filter *f, int64_t *first_r, int64_t *last_r)
{
    *first_r = (int64_t)get_le64(f->b + AT_FIRST);
    *last_r = (int64_t)get_le64(f->b + AT_LAST);
}
