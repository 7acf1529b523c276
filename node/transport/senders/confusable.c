#include "node/transport/senders/confusable.h"

#include "base/err.h"
#include "protocol/mime/idn.h"

#include <ctype.h>
#include <pthread.h>
#include <unicode/uspoof.h>
#include <utf8proc.h>

enum {
    TYPO_LABEL_MIN = 6, /* shorter names differ by one letter too often, as dbs.com and ubs.com do */
    DOMAIN_MAX = 253,
    DECOMPOSED_MAX = 8,
};

static pthread_once_t once = PTHREAD_ONCE_INIT;
static USpoofChecker *checker;
static char ascii_skeletons[128][4];

/* Writes nothing if there is no room. */
static size_t skeleton_write(const char *text, size_t n, char *out, size_t size)
{
    UErrorCode status = U_ZERO_ERROR;
    int32_t length = uspoof_getSkeletonUTF8(checker, 0, text, (int32_t)n, out, (int32_t)size, &status);
    if (U_FAILURE(status))
        return 0;
    for (int32_t i = 0; i < length; i++)
        out[i] = (char)tolower((uint8_t)out[i]);
    return (size_t)length;
}

/* Case is lost by then, so a letter stands for both of its forms: "i" for "I", which looks like "l". */
static void tables_load(void)
{
    UErrorCode status = U_ZERO_ERROR;
    checker = uspoof_open(&status);
    ENSURE(U_SUCCESS(status));
    for (int c = 1; c < 128; c++) {
        char upper = (char)toupper(c), lower[3];
        size_t n = skeleton_write(&upper, 1, lower, sizeof lower);
        (void)skeleton_write(lower, n, ascii_skeletons[c], sizeof ascii_skeletons[c] - 1);
    }
}

size_t confusable_character(int32_t codepoint, char out[CONFUSABLE_CHARACTER_MAX])
{
    int32_t parts[DECOMPOSED_MAX];
    size_t length = 0;
    if (codepoint < 0x80) {
        out[0] = (char)tolower(codepoint);
        return 1;
    }
    pthread_once(&once, tables_load);
    utf8proc_ssize_t n = utf8proc_decompose_char(codepoint, parts, DECOMPOSED_MAX,
                                                 UTF8PROC_DECOMPOSE | UTF8PROC_COMPAT | UTF8PROC_IGNORE, NULL);
    for (utf8proc_ssize_t i = 0; i < n && n <= DECOMPOSED_MAX && length < CONFUSABLE_CHARACTER_MAX; i++) {
        uint8_t text[4];
        bool is_accent = parts[i] >= 0x300 && parts[i] < 0x370;
        if (parts[i] < 0x80)
            out[length++] = (char)tolower(parts[i]);
        else if (!is_accent)
            length += skeleton_write((const char *)text, (size_t)utf8proc_encode_char(parts[i], text), out + length,
                                     CONFUSABLE_CHARACTER_MAX - length);
    }
    return length;
}

uint64_t confusable_hash(uint64_t hash, struct slice text)
{
    const uint64_t prime = 0x100000001b3; /* FNV-1a */
    pthread_once(&once, tables_load);
    for (size_t i = 0; i < text.n; i++) {
        bool is_accent =
            (text.p[i] == 0xcc || text.p[i] == 0xcd) && i + 1 < text.n; /* ICU has "o" and U+0338 for "ø" */
        if (is_accent)
            i++;
        else if (text.p[i] >= 0x80)
            hash = (hash ^ text.p[i]) * prime;
        else
            for (const char *p = ascii_skeletons[text.p[i]]; *p; p++)
                hash = (hash ^ (uint8_t)*p) * prime;
    }
    return hash;
}

/* ---- domains ---- */

/* Of how it looks, without dots and hyphens. */
static uint64_t domain_hash(struct slice domain)
{
    AUTO_BUF unicode = {};
    char look[CONFUSABLE_CHARACTER_MAX];
    uint64_t hash = 1;
    int32_t c;
    if (slice_find(domain, '-') < domain.n && idn_respell(domain, &unicode))
        domain = buf_slice(&unicode);
    while (domain.n > 0) {
        size_t n = 0;
        while (n < domain.n && domain.p[n] < 0x80 && domain.p[n] != '.' && domain.p[n] != '-')
            n++;
        hash = confusable_hash(hash, slice_first(domain, n));
        domain = slice_from(domain, n);
        const utf8proc_ssize_t width = utf8proc_iterate(domain.p, (utf8proc_ssize_t)domain.n, &c);
        if (width > 1)
            hash = confusable_hash(hash, slice_make(look, confusable_character(c, look)));
        domain = slice_from(domain, width > 0 ? (size_t)width : 1);
    }
    return hash;
}

/* One letter is changed, added or missing, or two neighbors are swapped. */
static bool is_typo(struct slice own, struct slice other)
{
    size_t at = 0, label = 0;
    for (; at < own.n && at < other.n && own.p[at] == other.p[at]; at++)
        label = own.p[at] == '.' ? at + 1 : label;
    const struct slice rest = slice_from(own, label), a = slice_from(own, at), b = slice_from(other, at);
    const bool differs_in_length = slice_eq(slice_from(a, 1), b) || slice_eq(a, slice_from(b, 1));
    if (label > 0 &&
        (slice_find(rest, '.') < TYPO_LABEL_MIN ||
         slice_find(rest, '.') == rest.n)) /* ".co" for ".com"; but ".de" for ".dk" is usually the same firm */
        return differs_in_length;
    const bool is_swap = a.n > 1 && b.n > 1 && a.p[0] == b.p[1] && a.p[1] == b.p[0];
    const size_t changed = is_swap ? 2 : 1;
    return slice_find(rest, '.') >= TYPO_LABEL_MIN && !slice_istarts(rest, SLICE_LITERAL("xn--")) &&
           (differs_in_length || slice_eq(slice_from(a, changed), slice_from(b, changed)));
}

bool confusable_domain(struct slice other, struct slice own)
{
    const uint64_t hash = domain_hash(own);
    if (other.n > DOMAIN_MAX)
        other = slice_from(other, other.n - DOMAIN_MAX);
    for (; slice_find(other, '.') < other.n; other = slice_from(other, slice_find(other, '.') + 1))
        if (is_typo(own, other) || domain_hash(other) == hash)
            return true;
    return false;
}
