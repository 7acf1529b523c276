#include "store/backup/manifest.h"

#include "base/hash.h"
#include "base/mem.h"
#include "base/split.h"

#include <inttypes.h>
#include <string.h>

#define HEADING "merlion backup"

enum { CHECKSUM_LINE = 9 + 16 + 1 };          /* "checksum ", digits, LF */
static const uint64_t COUNT_MAX = 1ULL << 56; /* so that sizes computed from the counts do not overflow */

/* In this order, each once. */
static const struct {
    const char *name;
    size_t place;
} fields[] = {
    {"cluster", offsetof(struct manifest, cluster)},
    {"index", offsetof(struct manifest, index)},
    {"term", offsetof(struct manifest, term)},
    {"time", offsetof(struct manifest, time_ms)},
    {"format", offsetof(struct manifest, format)},
    {"state", offsetof(struct manifest, state)},
    {"bodies", offsetof(struct manifest, bodies)},
    {"lost", offsetof(struct manifest, lost)},
    {"keys", offsetof(struct manifest, keys)},
    {"cold", offsetof(struct manifest, cold)},       /* from version 2 on */
    {"chunks", offsetof(struct manifest, chunks)},   /* from version 3 on */
    {"entries", offsetof(struct manifest, entries)}, /* from version 4 on */
    {"chain", offsetof(struct manifest, chain)},
    {"email", offsetof(struct manifest, last_email)},
    {"refers", offsetof(struct manifest, refers)},
    {"digest-low", offsetof(struct manifest, digest.lo)},
    {"digest-high", offsetof(struct manifest, digest.hi)},
};
enum { VERSION_MAX = 4, PACK_BITS = 64 };
static const size_t field_counts[VERSION_MAX + 1] = {0, 9, 10, 11, sizeof fields / sizeof fields[0]};

void manifest_close(struct manifest *m)
{
    mem_free(m->packs);
    *m = (struct manifest){0};
}

struct manifest_delta manifest_deltas_sum(const struct manifest *m, size_t n)
{
    struct manifest_delta sum = {0};
    for (size_t i = 0; i < n; i++) {
        sum.bytes += m->deltas[i].bytes;
        sum.entries += m->deltas[i].entries;
    }
    return sum;
}

uint64_t manifest_state_bytes(const struct manifest *m)
{
    return m->state + manifest_deltas_sum(m, m->delta_n).bytes;
}

/* ---- packs ---- */

static size_t pack_place(const struct manifest *m, uint32_t number)
{
    size_t low = 0, high = m->pack_n;
    if (high && m->packs[high - 1].number < number)
        return high;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (m->packs[middle].number < number)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

struct pack_use *manifest_pack(const struct manifest *m, uint32_t number)
{
    size_t at = pack_place(m, number);
    return at < m->pack_n && m->packs[at].number == number ? &m->packs[at] : NULL;
}

void manifest_pack_add(struct manifest *m, uint32_t number, uint64_t bytes)
{
    size_t at = pack_place(m, number);
    if (at == m->pack_n || m->packs[at].number != number) {
        ARRAY_GROW(m->packs, m->pack_n, m->pack_cap, 64);
        memmove(m->packs + at + 1, m->packs + at, (m->pack_n - at) * sizeof *m->packs);
        m->packs[at] = (struct pack_use){.number = number};
        m->pack_n++;
    }
    m->packs[at].bytes += bytes;
}

void manifest_packs_join(struct manifest *m, const struct manifest *other)
{
    for (size_t i = 0, at = 0; i < other->pack_n; i++) {
        while (at < m->pack_n && m->packs[at].number < other->packs[i].number)
            at++;
        if (at == m->pack_n || m->packs[at].number != other->packs[i].number)
            manifest_pack_add(m, other->packs[i].number, 0);
    }
}

/* ---- text ---- */

static void packs_write(const struct manifest *m, struct buf *out)
{
    for (size_t i = 0; i < m->pack_n;) {
        const uint32_t first = m->packs[i].number;
        uint64_t bits = 0;
        for (; i < m->pack_n && m->packs[i].bytes == PACK_MOSTLY_USED && m->packs[i].number - first < PACK_BITS; i++)
            bits |= UINT64_C(1) << (m->packs[i].number - first);
        if (bits)
            buf_printf(out, "packs %" PRIu32 " %" PRIu64 "\n", first, bits);
        else
            buf_printf(out, "pack %" PRIu32 " %" PRIu64 "\n", first, m->packs[i++].bytes);
    }
}

void manifest_write(const struct manifest *m, struct buf *out)
{
    size_t start = buf_len(out);
    buf_printf(out, HEADING " %d\n", VERSION_MAX);
    for (size_t i = 0; i < field_counts[VERSION_MAX]; i++)
        buf_printf(out, "%s %" PRIu64 "\n", fields[i].name,
                   *(const uint64_t *)(const void *)((const char *)m + fields[i].place));
    if (m->pairings)
        buf_printf(out, "pairings %" PRIu64 "\n", m->pairings);
    for (size_t i = 0; i < m->delta_n; i++)
        buf_printf(out, "delta %" PRIu64 " %" PRIu64 "\n", m->deltas[i].bytes, m->deltas[i].entries);
    packs_write(m, out);
    buf_printf(out, "checksum %016" PRIx64 "\n", checksum64(slice_from(buf_slice(out), start)));
}

/* "NAME NUMBER": the number. */
static bool number_take(struct slice line, const char *name, uint64_t max, uint64_t *v_r)
{
    size_t n = strlen(name);
    return line.n > n && memcmp(line.p, name, n) == 0 && line.p[n] == ' ' &&
           slice_u64(slice_from(line, n + 1), max, v_r) == 0;
}

/* "NAME NUMBER NUMBER"; max bounds the first. */
static bool pair_take(struct slice line, const char *name, uint64_t max, uint64_t *first_r, uint64_t *second_r)
{
    size_t n = strlen(name) + 1;
    struct slice head = slice_first(line, n + slice_find(slice_from(line, n), ' '));
    return number_take(head, name, max, first_r) && slice_u64(slice_from(line, head.n + 1), UINT64_MAX, second_r) == 0;
}

static bool pack_take(struct manifest *m, uint64_t number, uint64_t bytes)
{
    if (number == 0 || number > UINT32_MAX || (m->pack_n && m->packs[m->pack_n - 1].number >= number))
        return false;
    manifest_pack_add(m, (uint32_t)number, bytes);
    return true;
}

static bool delta_take(struct manifest *m, uint64_t bytes, uint64_t entries)
{
    if (m->delta_n == MANIFEST_DELTAS_MAX ||
        entries > MANIFEST_DELTA_ENTRIES_MAX - manifest_deltas_sum(m, m->delta_n).entries)
        return false;
    m->deltas[m->delta_n++] = (struct manifest_delta){bytes, entries};
    return true;
}

static bool item_take(struct slice line, struct manifest *m)
{
    uint64_t first, second;
    if (number_take(line, "pairings", UINT64_MAX, &m->pairings))
        return true;
    if (pair_take(line, "pack", UINT32_MAX, &first, &second))
        return pack_take(m, first, second);
    if (m->chain && pair_take(line, "delta", COUNT_MAX / MANIFEST_DELTAS_MAX, &first, &second))
        return delta_take(m, first, second);
    if (!m->chain || !pair_take(line, "packs", UINT32_MAX, &first, &second))
        return false;
    for (; second; second >>= 1, first++)
        if ((second & 1) && !pack_take(m, first, PACK_MOSTLY_USED))
            return false;
    return true;
}

static bool checksum_right(struct slice text)
{
    uint8_t sum[8];
    struct slice last = slice_from(text, text.n - CHECKSUM_LINE), before = slice_first(text, text.n - CHECKSUM_LINE);
    return slice_eq(slice_first(last, 9), SLICE_LITERAL("checksum ")) && last.p[CHECKSUM_LINE - 1] == '\n' &&
           hex_decode(slice_make(last.p + 9, 16), sum, sizeof sum) == 0 && get_be64(sum) == checksum64(before);
}

int manifest_read(struct slice text, struct manifest *m_r)
{
    struct manifest m = {0};
    if (text.n < CHECKSUM_LINE || !checksum_right(text))
        return ERR_CORRUPT;
    struct slice rest = slice_first(text, text.n - CHECKSUM_LINE);
    uint64_t version;
    if (!number_take(split_next(&rest, '\n'), HEADING, VERSION_MAX, &version) || version == 0)
        return ERR_VERSION;
    bool right = true;
    for (size_t i = 0; right && i < field_counts[version]; i++)
        right = number_take(split_next(&rest, '\n'), fields[i].name, UINT64_MAX,
                            (uint64_t *)(void *)((char *)&m + fields[i].place));
    while (right && rest.n)
        right = item_take(split_next(&rest, '\n'), &m);
    if (!m.chain)
        m.entries = m.bodies;
    if (!right || m.state > COUNT_MAX || m.bodies > COUNT_MAX || m.chunks > COUNT_MAX || m.entries > COUNT_MAX ||
        m.chain > COUNT_MAX || (m.chain && !m.chunks)) {
        manifest_close(&m);
        return ERR_CORRUPT;
    }
    *m_r = m;
    return 0;
}
