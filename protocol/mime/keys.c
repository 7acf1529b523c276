/* The automaton of match.h. Its states are the beginnings of keys, 0 the empty one, shorter ones first: so the states
 * that prolong one are neighbours, in the order of their octets. */
#include "protocol/mime/keys.h"

#include "base/mem.h"
#include "protocol/mime/typed.h"

#include <stdlib.h>

struct text_keys *text_keys_new(void)
{
    return mem_zalloc(sizeof(struct text_keys));
}

void text_keys_free(struct text_keys **p)
{
    struct text_keys *k = PTR_TAKE(*p);
    if (!k)
        return;
    for (unsigned i = 0; i < TEXT_VIEWS; i++)
        text_keys_free(&k->views[i]);
    buf_close(&k->text);
    mem_free(k->keys);
    mem_free(k->states);
    mem_free(k);
}

static uint32_t key_add(struct text_keys *k, struct slice bytes)
{
    ARRAY_GROW(k->keys, k->n, k->cap, 4);
    k->keys[k->n] = (struct text_key){.from = buf_len(&k->text), .n = bytes.n};
    buf_append_slice(&k->text, bytes);
    return k->n++;
}

static void view_add(struct text_keys *k, struct text_key *key, unsigned view, struct slice form)
{
    for (unsigned i = 0; i < TEXT_VIEWS && !k->views[i]; i++)
        k->views[i] = text_keys_new();
    if (form.n > 0)
        key->in_view[view] = 1 + key_add(k->views[view], form);
}

uint32_t text_keys_add_as(struct text_keys *k, struct slice text, enum text_rule rule)
{
    AUTO_BUF folded = {}, typed = {}, joined = {};
    text_fold(text, &folded);
    text_key_forms(buf_slice(&folded), rule, &typed, &joined);
    bool is_words = rule == TEXT_WORDS && buf_len(&folded) > 0;
    uint32_t number = key_add(k, is_words ? SLICE_LITERAL("") : buf_slice(&folded));
    struct text_key *key = &k->keys[number];
    key->is_words = is_words;
    key->is_short = rule == TEXT_TYPED && text_key_is_short(buf_slice(&folded));
    k->has_short |= key->is_short;
    if (key->is_short || buf_len(&typed) > 0 || buf_len(&joined) > 0) {
        view_add(k, key, TEXT_VIEW_TYPED, buf_slice(&typed));
        view_add(k, key, TEXT_VIEW_JOINED, buf_slice(&joined));
    }
    return number;
}

uint32_t text_keys_add(struct text_keys *k, struct slice key)
{
    return text_keys_add_as(k, key, TEXT_EXACT);
}

static struct slice key_text(const struct text_keys *k, const struct text_key *key)
{
    return slice_first(slice_from(buf_slice(&k->text), key->from), key->n);
}

static uint32_t child_of(const struct text_state *s, const struct text_state *all, uint8_t octet)
{
    uint32_t low = s->first, high = s->first + s->children;
    while (low < high) {
        uint32_t middle = low + (high - low) / 2;
        if (all[middle].octet < octet)
            low = middle + 1;
        else
            high = middle;
    }
    return low < s->first + s->children && all[low].octet == octet ? low : 0;
}

/* The longest beginning of a key that `at` and this octet end with. */
uint32_t text_keys_step(const struct text_keys *k, uint32_t at, uint8_t octet)
{
    for (; at != 0; at = k->states[at].shorter) {
        uint32_t child = child_of(&k->states[at], k->states, octet);
        if (child != 0)
            return child;
    }
    return k->from_start[octet];
}

/* ---- building ---- */

/* The keys that begin like a state: a part of the sorted ones. */
struct family {
    uint32_t low, high, depth;
};

struct sorted {
    struct slice text;
    struct text_key *key;
};

static int sorted_cmp(const void *a, const void *b)
{
    return slice_cmp(((const struct sorted *)a)->text, ((const struct sorted *)b)->text);
}

static struct sorted *keys_sort(struct text_keys *k)
{
    struct sorted *s = mem_alloc((k->n + 1) * sizeof(*s));
    for (uint32_t i = 0; i < k->n; i++)
        s[i] = (struct sorted){key_text(k, &k->keys[i]), &k->keys[i]};
    qsort(s, k->n, sizeof(*s), sorted_cmp);
    return s;
}

static void state_add(struct text_keys *k, uint32_t parent, uint8_t octet)
{
    uint32_t shorter = parent ? text_keys_step(k, k->states[parent].shorter, octet) : 0;
    if (parent == 0)
        k->from_start[octet] = k->state_n;
    k->states[k->state_n++] = (struct text_state){.octet = octet, .shorter = shorter};
    k->states[parent].children++;
}

/* Makes the states that prolong `at` by one octet. Those of shorter states are there already. */
static void state_prolong(struct text_keys *k, const struct sorted *s, struct family *families, uint32_t at)
{
    struct family f = families[at];
    for (; f.low < f.high && s[f.low].text.n == f.depth; f.low++) {
        s[f.low].key->state = at;
        k->distinct += at != 0 && !k->states[at].is_key;
        k->states[at].is_key = true;
    }
    k->states[at].first = k->state_n;
    while (f.low < f.high) {
        uint8_t octet = s[f.low].text.p[f.depth];
        uint32_t end = f.low;
        while (end < f.high && s[end].text.p[f.depth] == octet)
            end++;
        families[k->state_n] = (struct family){f.low, end, f.depth + 1};
        state_add(k, at, octet);
        f.low = end;
    }
}

/* The matcher must not skip the white space that changes its state in the unwrapped text. */
static void wrapping_prepare(struct text_keys *k)
{
    for (uint32_t at = 1; at < k->state_n; at++)
        k->may_wrap |= k->states[at].octet == ' ' || k->states[at].octet >= 0x80;
    k->uneventful['\n'] &= !k->may_wrap;
    k->uneventful['\r'] &= k->uneventful[' '];
    k->uneventful['\t'] &= k->uneventful[' '];
}

void text_keys_ready(struct text_keys *k)
{
    for (uint32_t i = 0; i < k->n && k->has_short; i++)
        if (!k->keys[i].is_short)
            view_add(k, &k->keys[i], TEXT_VIEW_LONG, key_text(k, &k->keys[i]));
    for (unsigned i = 0; i < TEXT_VIEWS && k->views[i]; i++)
        text_keys_ready(k->views[i]);
    size_t most = buf_len(&k->text) + 1;
    struct sorted *s = keys_sort(k);
    struct family *families = mem_alloc(most * sizeof(*families));
    k->states = mem_zalloc(most * sizeof(*k->states));
    k->state_n = 1;
    families[0] = (struct family){0, k->n, 0};
    for (uint32_t at = 0; at < k->state_n; at++)
        state_prolong(k, s, families, at);
    for (unsigned c = 0; c < 0x80; c++)
        k->uneventful[c] = k->from_start[c >= 'A' && c <= 'Z' ? c | 0x20 : c] == 0;
    wrapping_prepare(k);
    mem_free(families);
    mem_free(s);
    buf_close(&k->text);
}
