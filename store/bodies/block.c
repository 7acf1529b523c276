#include "store/bodies/block.h"

#include "store/bodies.h"
#include "store/bodies/base64_lines.h"

#include <lz4.h>

enum {
    MARKER = 1,
    HEAD_SIZE = 6,
    RUN_SIZE = 12,
    RUNS_MAX = 255,
    WIDTH_MIN = 4,
    RUN_CHARS_MIN = 256, /* a shorter run saves too little */
};

struct run {
    uint32_t gap; /* bytes of text before it */
    uint32_t width, lines;
};

/* How a block divides into its two streams. */
struct layout {
    struct run runs[RUNS_MAX];
    unsigned run_n;
    size_t binary_n, text_n; /* before compression */
};

/* Bytes of content. `left`: those from the run's start to the end of the block. */
static uint64_t run_length(const struct run *r, size_t left)
{
    uint64_t length = ((uint64_t)r->width + 2) * r->lines;
    return length == left + 2 ? left : length;
}

static size_t run_packed_size(const struct run *r)
{
    return base64_line_packed_size(r->width) * r->lines;
}

/* ---- streams ---- */

/* Returns the length of the LZ4 block, or 0 if it would not be shorter than `limit`. */
static size_t lz4_encode(struct slice in, uint8_t *out, size_t limit)
{
    int n = limit > 1 ? LZ4_compress_default((const char *)in.p, (char *)out, (int)in.n, (int)limit - 1) : 0;
    return n > 0 ? (size_t)n : 0;
}

/* `out` has block_encode_room(in.n), with which LZ4 runs without checking for space. */
static size_t stream_encode(struct slice in, uint8_t *out)
{
    size_t n = lz4_encode(in, out, block_encode_room(in.n) + 1);
    if (n > 0 && n < in.n)
        return n;
    memcpy(out, in.p, in.n);
    return in.n;
}

static bool lz4_decode(struct slice stored, uint8_t *out, size_t n)
{
    return stored.n < n && LZ4_decompress_safe((const char *)stored.p, (char *)out, (int)stored.n, (int)n) == (int)n;
}

/* The stream's n bytes: in place, or decompressed into *buffer_r, which the caller frees. NULL: corrupt. */
static const uint8_t *stream_open(struct slice stored, size_t n, uint8_t **buffer_r)
{
    if (stored.n == n)
        return stored.p;
    *buffer_r = mem_alloc(n);
    return lz4_decode(stored, *buffer_r, n) ? *buffer_r : NULL;
}

/* ---- encoding ---- */

/* Finds the runs, and packs their lines into `binary`, which has room for the whole content. */
static void runs_find(struct slice content, struct layout *l, uint8_t *binary)
{
    const struct base64_lines *codec = base64_lines_best();
    size_t text_from = 0;
    l->run_n = 0;
    l->binary_n = 0;
    l->text_n = content.n;
    for (size_t at = 0; at < content.n && l->run_n < RUNS_MAX;) {
        struct slice rest = slice_from(content, at);
        size_t lf = slice_find(rest, '\n'), width = lf < rest.n && lf > 0 ? lf - 1 : lf;
        size_t lines = width < WIDTH_MIN ? 0 : codec->pack(rest, width, binary + l->binary_n);
        struct run r = {(uint32_t)(at - text_from), (uint32_t)width, (uint32_t)lines};
        size_t length = lines > 0 ? (size_t)run_length(&r, rest.n) : lf + 1;
        at += length;
        if (width * lines < RUN_CHARS_MIN)
            continue;
        l->runs[l->run_n++] = r;
        l->binary_n += run_packed_size(&r);
        l->text_n -= length;
        text_from = at;
    }
}

static void text_gather(struct slice content, const struct layout *l, uint8_t *out)
{
    for (const struct run *r = l->runs; r < l->runs + l->run_n; r++) {
        memcpy(out, content.p, r->gap);
        out += r->gap;
        content = slice_from(content, r->gap);
        content = slice_from(content, (size_t)run_length(r, content.n));
    }
    if (content.n > 0)
        memcpy(out, content.p, content.n);
}

/* Compresses the binary stream where it lies. Returns its stored length. */
static size_t binary_compress(uint8_t *binary, size_t n, uint8_t *scratch)
{
    size_t stored = lz4_encode(slice_make(binary, n), scratch, n);
    if (stored == 0)
        return n;
    memcpy(binary, scratch, stored);
    return stored;
}

/* Could LZ4 alone be shorter? Only for content so repetitive that the table of runs matters, or if the lines split groups,
 * which hides repetitions in the binary stream. */
static bool lz4_may_win(const struct layout *l, size_t binary_stored)
{
    for (unsigned i = 0; i < l->run_n; i++)
        if (l->runs[i].width % 4 != 0)
            return true;
    return binary_stored < l->binary_n / 3 || (l->run_n > 1 && binary_stored < l->binary_n);
}

/* Completes the base64 form around the binary stream in `out`. Returns its length, or 0 if LZ4 alone is better. */
static size_t base64_form_finish(struct slice content, const struct layout *l, uint8_t *out)
{
    uint8_t *scratch = mem_alloc(content.n);
    size_t binary_stored = binary_compress(out + HEAD_SIZE, l->binary_n, scratch), n = HEAD_SIZE + binary_stored;
    out[0] = MARKER;
    out[1] = (uint8_t)l->run_n;
    put_le32(out + 2, (uint32_t)binary_stored);
    for (const struct run *r = l->runs; r < l->runs + l->run_n; r++, n += RUN_SIZE) {
        put_le32(out + n, r->gap);
        put_le32(out + n + 4, r->width);
        put_le32(out + n + 8, r->lines);
    }
    text_gather(content, l, scratch);
    n += stream_encode(slice_make(scratch, l->text_n), out + n);
    /* Runs save more than their table takes, so n is below content.n. */
    bool wins = n * BLOCK_RATIO_MAX >= content.n && !(lz4_may_win(l, binary_stored) && lz4_encode(content, scratch, n));
    mem_free(scratch);
    return wins ? n : 0;
}

size_t block_encode_room(size_t n)
{
    return (size_t)LZ4_compressBound((int)n); /* at least 16 more, which covers HEAD_SIZE */
}

size_t block_encode(struct slice content, uint8_t *out)
{
    struct layout l;
    runs_find(content, &l, out + HEAD_SIZE);
    size_t n = l.run_n > 0 ? base64_form_finish(content, &l, out) : 0;
    return n > 0 ? n : stream_encode(content, out);
}

/* ---- decoding ---- */

/* Reads the table of l->run_n runs. False unless they all lie within a block of n bytes. */
static bool runs_read(struct reader *in, size_t n, struct layout *l)
{
    size_t left = n;
    l->binary_n = 0;
    l->text_n = n;
    for (struct run *r = l->runs; r < l->runs + l->run_n; r++) {
        r->gap = read_u32(in);
        r->width = read_u32(in);
        r->lines = read_u32(in);
        if (in->failed || r->gap > left || r->width < WIDTH_MIN || r->width > n || r->lines == 0)
            return false;
        left -= r->gap;
        uint64_t length = run_length(r, left);
        if (length > left)
            return false;
        left -= (size_t)length;
        l->binary_n += run_packed_size(r);
        l->text_n -= (size_t)length;
    }
    return l->run_n > 0;
}

static void streams_merge(const struct layout *l, const uint8_t *binary, const uint8_t *text, uint8_t *out, size_t n)
{
    const struct base64_lines *codec = base64_lines_best();
    size_t at = 0;
    for (const struct run *r = l->runs; r < l->runs + l->run_n; r++) {
        memcpy(out + at, text, r->gap);
        text += r->gap;
        at += r->gap;
        size_t length = (size_t)run_length(r, n - at);
        codec->unpack(binary, r->width, out + at, length);
        binary += run_packed_size(r);
        at += length;
    }
    memcpy(out + at, text, n - at);
}

static bool base64_form_decode(struct slice stored, uint8_t *out, size_t n)
{
    struct reader in = {.in = slice_from(stored, 1)};
    struct layout l;
    l.run_n = read_u8(&in);
    struct slice binary_stored = read_exact(&in, read_u32(&in));
    if (!runs_read(&in, n, &l))
        return false;
    struct slice text_stored = slice_make(stored.p + stored.n - in.in.n, in.in.n);
    uint8_t *buffers[2] = {NULL, NULL};
    const uint8_t *binary = stream_open(binary_stored, l.binary_n, &buffers[0]);
    const uint8_t *text = stream_open(text_stored, l.text_n, &buffers[1]);
    bool valid = binary && text;
    if (valid)
        streams_merge(&l, binary, text, out, n);
    mem_free(buffers[0]);
    mem_free(buffers[1]);
    return valid;
}

static bool is_base64(struct slice stored, size_t n)
{
    return stored.n > 0 && stored.n < n && stored.p[0] == MARKER;
}

int block_decode(struct slice stored, uint8_t *out, size_t n)
{
    if (stored.n == n) {
        memcpy(out, stored.p, n);
        return 0;
    }
    bool valid = is_base64(stored, n) ? base64_form_decode(stored, out, n) : lz4_decode(stored, out, n);
    return valid ? 0 : ERR_CORRUPT;
}
