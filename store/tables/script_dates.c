/* The dates of the addresses in a Sieve script (script_dates.h). Pure; apply uses it, so a change needs a new format. */
#include "store/tables/script_dates.h"

#include "base/hash.h"
#include "base/order.h"
#include "store/tables/domain_schema.h"

#include <stdlib.h>

static bool is_word_byte(uint8_t c)
{
    return c > ' ' && !strchr("\"(),:;<>[\\]{}=?&", c);
}

/* Takes the next address off the text. Empty: there is none. */
static struct slice address_next(struct slice *text)
{
    size_t start = slice_find(*text, '@'), end = start;
    if (start == text->n)
        return SLICE_LITERAL("");
    while (start > 0 && is_word_byte(text->p[start - 1]))
        start--;
    while (end < text->n && is_word_byte(text->p[end]))
        end++;
    const struct slice address = slice_from(slice_first(*text, end), start);
    *text = slice_from(*text, end);
    return address;
}

static uint64_t hash_of(struct slice address)
{
    uint8_t lower[SUBADDRESS_MAX];
    return checksum64(address_lower(address, lower));
}

/* The sorted hashes of the text's addresses. The caller frees them. */
static uint64_t *hashes_collect(struct slice text, size_t *n_r)
{
    size_t n = 0;
    for (struct slice rest = text; address_next(&rest).n > 0;)
        n++;
    uint64_t *hashes = mem_array(n + 1, sizeof *hashes);
    for (size_t i = 0; i < n; i++)
        hashes[i] = hash_of(address_next(&text));
    qsort(hashes, n, sizeof *hashes, order_u64);
    *n_r = n;
    return hashes;
}

static int64_t first_date(const struct dated_script *script)
{
    return script->dates.n >= 8 ? (int64_t)get_le64(script->dates.p) : script->modified_ms;
}

int64_t script_confirmed_ms(const struct dated_script *script)
{
    return script->dates.n >= 16 ? (int64_t)get_le64(script->dates.p + 8) : 0;
}

/* Skips the entries with lower hashes. */
static int64_t date_seek(struct slice *entries, uint64_t hash, int64_t otherwise)
{
    while (entries->n >= 16 && get_le64(entries->p) < hash)
        *entries = slice_from(*entries, 16);
    return entries->n >= 16 && get_le64(entries->p) == hash ? (int64_t)get_le64(entries->p + 8) : otherwise;
}

void script_dates_write(const struct dated_script *old, struct slice text, int64_t now_ms, struct buf *out)
{
    size_t old_n, n;
    uint64_t *old_hashes = hashes_collect(old->text, &old_n), *hashes = hashes_collect(text, &n);
    const int64_t first_ms = first_date(old);
    struct slice entries = slice_from(old->dates, 16);
    buf_put_u64(out, (uint64_t)first_ms);
    buf_put_u64(out, (uint64_t)(slice_eq(old->text, text) ? now_ms : script_confirmed_ms(old)));
    for (size_t i = 0; i < n && buf_len(out) < SCRIPT_DATES_SIZE_MAX; i++) {
        const bool is_old = bsearch(&hashes[i], old_hashes, old_n, sizeof *old_hashes, order_u64) != nullptr;
        const int64_t ms = is_old ? date_seek(&entries, hashes[i], first_ms) : now_ms;
        if (ms != first_ms && (i == 0 || hashes[i] != hashes[i - 1])) {
            buf_put_u64(out, hashes[i]);
            buf_put_u64(out, (uint64_t)ms);
        }
    }
    mem_free(old_hashes);
    mem_free(hashes);
}

int64_t script_date_find(const struct dated_script *script, struct slice address)
{
    struct slice entries = slice_from(script->dates, 16);
    return date_seek(&entries, hash_of(address), first_date(script));
}

bool script_has_address(struct slice text, struct slice address)
{
    for (struct slice found; (found = address_next(&text)).n > 0;)
        if (slice_ieq(found, address))
            return true;
    return false;
}
