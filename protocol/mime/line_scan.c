#include "protocol/mime/line_scan.h"

/* The inner loops have this fixed length and no branches, so that the compiler vectorizes them. */
enum { STEP = 128 };

size_t line_scan_start(struct slice in, uint8_t c)
{
    size_t at = 0;

    while ((at += slice_find(slice_from(in, at), c)) < in.n && (at == 0 || in.p[at - 1] != '\n'))
        at += slice_find(slice_from(in, at), '\n');
    return at;
}

/* Reads STEP + 1 bytes. An LF at p[0] is the previous step's to check. */
static bool is_step_clean(const uint8_t *p)
{
    uint8_t faults = 0;

    for (size_t i = 0; i < STEP; i++)
        faults |= (uint8_t)((p[i] == 0) | ((p[i] == '\r') ^ (p[i + 1] == '\n')));
    return faults == 0;
}

static bool is_byte_clean(struct slice in, size_t at)
{
    if (in.p[at] > '\r')
        return true;
    if (in.p[at] == '\r')
        return at + 1 < in.n && in.p[at + 1] == '\n';
    if (in.p[at] == '\n')
        return at > 0 && in.p[at - 1] == '\r';
    return in.p[at] != 0;
}

size_t line_scan_clean(struct slice in)
{
    size_t at = 0;

    while (in.n - at > STEP && in.p[0] != '\n' && is_step_clean(in.p + at))
        at += STEP;
    while (at < in.n && is_byte_clean(in, at))
        at++;
    return at;
}

size_t line_scan_crlf_count(struct slice in)
{
    size_t total = 0, at = 0;

    for (; in.n - at > STEP; at += STEP) {
        const uint8_t *p = in.p + at;
        uint8_t count = 0;
        for (size_t i = 0; i < STEP; i++)
            count += (uint8_t)((p[i] == '\r') & (p[i + 1] == '\n'));
        total += count;
    }
    for (; at + 1 < in.n; at++)
        total += in.p[at] == '\r' && in.p[at + 1] == '\n';
    return total;
}

bool line_scan_has_8bit(struct slice in)
{
    uint8_t bits = 0;
    size_t at = 0;

    for (; in.n - at >= STEP; at += STEP) {
        const uint8_t *p = in.p + at;
        for (size_t i = 0; i < STEP; i++)
            bits |= p[i];
    }
    for (; at < in.n; at++)
        bits |= in.p[at];
    return bits & 0x80;
}
