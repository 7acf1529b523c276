#include "ctl/source/emlx.h"

#include "protocol/backend.h"

/* Bits of the property "flags". */
enum {
    EMLX_READ = 1 << 0,
    EMLX_DELETED = 1 << 1,
    EMLX_ANSWERED = 1 << 2,
    EMLX_FLAGGED = 1 << 4,
    EMLX_DRAFT = 1 << 6,
    EMLX_FORWARDED = 1 << 8,
    EMLX_JUNK = 1 << 24,
    EMLX_NOT_JUNK = 1 << 25,
};

/* The integer part of the <integer> or <real> after `key`; 0 if there is none. */
static uint64_t property_number(struct slice plist, struct slice key, uint64_t max)
{
    const uint8_t *at = plist.n ? memmem(plist.p, plist.n, key.p, key.n) : NULL;
    if (!at)
        return 0;
    struct slice value = slice_from(plist, (size_t)(at - plist.p) + key.n);
    value = slice_from(value, slice_find(value, '>') + 1);
    value = slice_first(value, slice_find(value, '<'));
    return slice_u64_or(slice_trim(slice_first(value, slice_find(value, '.'))), max, 0);
}

bool emlx_parse(struct slice file, struct emlx *emlx_r)
{
    struct slice line = slice_first(file, slice_find(file, '\n')), rest = slice_from(file, line.n + 1);
    uint64_t length;
    if (slice_u64(slice_trim(line), UINT32_MAX, &length) != 0 || length > rest.n)
        return false;
    struct slice plist = slice_from(rest, length);
    uint64_t bits = property_number(plist, SLICE_LITERAL("<key>flags</key>"), INT64_MAX);
    *emlx_r = (struct emlx){
        .message = slice_first(rest, length),
        .flags = (bits & EMLX_READ ? FLAG_SEEN : 0U) | (bits & EMLX_DELETED ? FLAG_DELETED : 0U) |
                 (bits & EMLX_ANSWERED ? FLAG_ANSWERED : 0U) | (bits & EMLX_FLAGGED ? FLAG_FLAGGED : 0U) |
                 (bits & EMLX_DRAFT ? FLAG_DRAFT : 0U),
        .is_forwarded = bits & EMLX_FORWARDED,
        .is_junk = bits & EMLX_JUNK,
        .is_not_junk = bits & EMLX_NOT_JUNK,
        .received_ms = (int64_t)property_number(plist, SLICE_LITERAL("<key>date-received</key>"), UINT32_MAX) * 1000};
    return true;
}
