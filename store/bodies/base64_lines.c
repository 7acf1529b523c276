/* The vector code uses the method of Muła and Lemire, "Faster Base64 Encoding and Decoding Using AVX2 Instructions". */
#include "store/bodies/base64_lines.h"

#ifdef __x86_64__
#include <immintrin.h>
#endif

/* ---- lines ---- */

/* Both convert n characters, a multiple of 4. Packing fails at a character outside the alphabet. */
typedef bool groups_pack_fn(const uint8_t *text, size_t n, uint8_t *out);
typedef void groups_unpack_fn(const uint8_t *packed, size_t n, uint8_t *out);

static inline bool is_line(struct slice text, size_t width)
{
    return text.n == width || (text.n >= width + 2 && text.p[width] == '\r' && text.p[width + 1] == '\n');
}

static inline void rest_copy(uint8_t *to, const uint8_t *from, size_t n)
{
    if (n > 0)
        memcpy(to, from, n);
}

/* Inlined into each implementation, so that there is no call per line. */
__attribute__((always_inline)) static inline size_t lines_pack(struct slice text, size_t width, uint8_t *out,
                                                               groups_pack_fn *pack)
{
    size_t lines = 0, rest = width % 4, grouped = width - rest;
    for (; is_line(text, width) && pack(text.p, grouped, out); lines++) {
        rest_copy(out + grouped / 4 * 3, text.p + grouped, rest);
        out += base64_line_packed_size(width);
        text = slice_from(text, width + 2);
    }
    return lines;
}

__attribute__((always_inline)) static inline void lines_unpack(const uint8_t *packed, size_t width, uint8_t *out,
                                                               size_t n, groups_unpack_fn *unpack)
{
    size_t rest = width % 4, grouped = width - rest;
    for (size_t at = 0; at < n; at += width + 2) {
        unpack(packed, grouped, out + at);
        rest_copy(out + at + grouped, packed + grouped / 4 * 3, rest);
        packed += base64_line_packed_size(width);
        if (at + width < n) {
            out[at + width] = '\r';
            out[at + width + 1] = '\n';
        }
    }
}

/* ---- portable ---- */

static const char alphabet[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";

enum { INVALID = 0x80 };
#define VALUE(c)                                                                                                       \
    ((c) >= 'A' && (c) <= 'Z'   ? (c) - 'A'                                                                            \
     : (c) >= 'a' && (c) <= 'z' ? (c) - 'a' + 26                                                                       \
     : (c) >= '0' && (c) <= '9' ? (c) - '0' + 52                                                                       \
     : (c) == '+'               ? 62                                                                                   \
     : (c) == '/'               ? 63                                                                                   \
                                : INVALID)
#define VALUES_4(c) (uint8_t) VALUE(c), (uint8_t)VALUE((c) + 1), (uint8_t)VALUE((c) + 2), (uint8_t)VALUE((c) + 3)
#define VALUES_16(c) VALUES_4(c), VALUES_4((c) + 4), VALUES_4((c) + 8), VALUES_4((c) + 12)
#define VALUES_64(c) VALUES_16(c), VALUES_16((c) + 16), VALUES_16((c) + 32), VALUES_16((c) + 48)
static const uint8_t values[256] = {VALUES_64(0), VALUES_64(64), VALUES_64(128), VALUES_64(192)};

static inline bool groups_pack(const uint8_t *text, size_t n, uint8_t *out)
{
    for (const uint8_t *end = text + n; text < end; text += 4, out += 3) {
        uint32_t a = values[text[0]], b = values[text[1]], c = values[text[2]], d = values[text[3]];
        if ((a | b | c | d) & INVALID)
            return false;
        uint32_t bits = a << 18 | b << 12 | c << 6 | d;
        out[0] = (uint8_t)(bits >> 16);
        out[1] = (uint8_t)(bits >> 8);
        out[2] = (uint8_t)bits;
    }
    return true;
}

static inline void groups_unpack(const uint8_t *packed, size_t n, uint8_t *out)
{
    for (const uint8_t *end = out + n; out < end; packed += 3, out += 4) {
        uint32_t bits = (uint32_t)packed[0] << 16 | (uint32_t)packed[1] << 8 | packed[2];
        out[0] = (uint8_t)alphabet[bits >> 18];
        out[1] = (uint8_t)alphabet[bits >> 12 & 63];
        out[2] = (uint8_t)alphabet[bits >> 6 & 63];
        out[3] = (uint8_t)alphabet[bits & 63];
    }
}

static size_t portable_pack(struct slice text, size_t width, uint8_t *out)
{
    return lines_pack(text, width, out, groups_pack);
}

static void portable_unpack(const uint8_t *packed, size_t width, uint8_t *out, size_t n)
{
    lines_unpack(packed, width, out, n, groups_unpack);
}

const struct base64_lines *base64_lines_portable(void)
{
    static const struct base64_lines portable = {portable_pack, portable_unpack};
    return &portable;
}

/* ---- AVX2 ---- */

#ifdef __x86_64__

#define AVX2 __attribute__((target("avx2")))
#define BOTH_LANES(...) _mm256_setr_epi8(__VA_ARGS__, __VA_ARGS__)

enum { VECTOR = 32, VECTOR_PACKED = 24 }; /* characters, and their bytes */

/* Each high nibble has a bit: 1 if no character of its row is valid, 2 for "+/", 4 for digits, 8 for the rows of "A" and
 * "a", 16 for those of "P" and "p". Each low nibble has the bits of the rows in which it is invalid. */
AVX2 static inline bool vector_pack(const uint8_t *text, uint8_t *out)
{
    const __m256i rows = BOTH_LANES(1, 1, 2, 4, 8, 16, 8, 16, 1, 1, 1, 1, 1, 1, 1, 1);
    const __m256i invalid_in = BOTH_LANES(11, 3, 3, 3, 3, 3, 3, 3, 3, 3, 7, 21, 23, 23, 23, 21);
    /* By row; "/" is moved to row 1. */
    const __m256i offsets =
        BOTH_LANES(0, 63 - '/', 62 - '+', 52 - '0', -'A', -'A', 26 - 'a', 26 - 'a', 0, 0, 0, 0, 0, 0, 0, 0);
    const __m256i nibble = _mm256_set1_epi8(15), chars = _mm256_loadu_si256((const void *)text);
    __m256i high = _mm256_and_si256(_mm256_srli_epi32(chars, 4), nibble), low = _mm256_and_si256(chars, nibble);
    if (!_mm256_testz_si256(_mm256_shuffle_epi8(rows, high), _mm256_shuffle_epi8(invalid_in, low)))
        return false;
    __m256i row = _mm256_add_epi8(high, _mm256_cmpeq_epi8(chars, _mm256_set1_epi8('/')));
    __m256i bits = _mm256_add_epi8(chars, _mm256_shuffle_epi8(offsets, row));
    bits = _mm256_maddubs_epi16(bits, _mm256_set1_epi16(1 << 8 | 1 << 6)); /* 12 bits in each 16 */
    bits = _mm256_madd_epi16(bits, _mm256_set1_epi32(1 << 16 | 1 << 12));  /* 24 in each 32 */
    bits = _mm256_shuffle_epi8(bits, BOTH_LANES(2, 1, 0, 6, 5, 4, 10, 9, 8, 14, 13, 12, -1, -1, -1, -1));
    bits = _mm256_permutevar8x32_epi32(bits, _mm256_setr_epi32(0, 1, 2, 4, 5, 6, 3, 7));
    _mm256_storeu_si256((void *)out, bits); /* 8 bytes too many, but no more than the text has */
    return true;
}

AVX2 static inline void vector_unpack(const uint8_t *packed, uint8_t *out)
{
    /* The high lane is loaded from byte 8, so that nothing past the 24 bytes is read. */
    const __m256i spread = _mm256_setr_epi8(1, 0, 2, 1, 4, 3, 5, 4, 7, 6, 8, 7, 10, 9, 11, 10, 5, 4, 6, 5, 8, 7, 9, 8,
                                            11, 10, 12, 11, 14, 13, 15, 14);
    /* By range: capitals, small letters, each digit, "+", "/". */
    const __m256i offsets = BOTH_LANES('A', 'a' - 26, -4, -4, -4, -4, -4, -4, -4, -4, -4, -4, '+' - 62, '/' - 63, 0, 0);
    __m256i bytes = _mm256_shuffle_epi8(_mm256_loadu2_m128i((const void *)(packed + 8), (const void *)packed), spread);
    /* The multiplications shift the first and third value of a group right, and the second and fourth left. */
    __m256i even =
        _mm256_mulhi_epu16(_mm256_and_si256(bytes, _mm256_set1_epi32(0x0fc0fc00)), _mm256_set1_epi32(0x04000040));
    __m256i odd =
        _mm256_mullo_epi16(_mm256_and_si256(bytes, _mm256_set1_epi32(0x003f03f0)), _mm256_set1_epi32(0x01000010));
    __m256i value = _mm256_or_si256(even, odd);
    __m256i range =
        _mm256_sub_epi8(_mm256_subs_epu8(value, _mm256_set1_epi8(51)), _mm256_cmpgt_epi8(value, _mm256_set1_epi8(25)));
    _mm256_storeu_si256((void *)out, _mm256_add_epi8(value, _mm256_shuffle_epi8(offsets, range)));
}

/* n is VECTOR or more. The last vector overlaps the one before it. */
AVX2 static inline bool vectors_pack(const uint8_t *text, size_t n, uint8_t *out)
{
    size_t last = n - VECTOR;
    for (size_t from = 0, to = 0; from < last; from += VECTOR, to += VECTOR_PACKED)
        if (!vector_pack(text + from, out + to))
            return false;
    return vector_pack(text + last, out + last / 4 * 3);
}

AVX2 static inline void vectors_unpack(const uint8_t *packed, size_t n, uint8_t *out)
{
    size_t last = n - VECTOR;
    for (size_t from = 0, to = 0; to < last; from += VECTOR_PACKED, to += VECTOR)
        vector_unpack(packed + from, out + to);
    vector_unpack(packed + last / 4 * 3, out + last);
}

AVX2 static size_t avx2_pack(struct slice text, size_t width, uint8_t *out)
{
    return width < VECTOR ? portable_pack(text, width, out) : lines_pack(text, width, out, vectors_pack);
}

AVX2 static void avx2_unpack(const uint8_t *packed, size_t width, uint8_t *out, size_t n)
{
    if (width < VECTOR)
        portable_unpack(packed, width, out, n);
    else
        lines_unpack(packed, width, out, n, vectors_unpack);
}

#endif

const struct base64_lines *base64_lines_best(void)
{
#ifdef __x86_64__
    static const struct base64_lines avx2 = {avx2_pack, avx2_unpack};
    if (__builtin_cpu_supports("avx2"))
        return &avx2;
#endif
    return base64_lines_portable();
}
