/* The stored form of an import's message map, and the merge of flags. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include "node/transfer/import/flag_state.h"
#include "node/transfer/import/map.h"
#include "store/attributes.h"

static void golden_bytes(void **state)
{
    static const uint8_t golden[] = {1, 2, 0x84, 1, 3, 5, 14, 28, 14, 14, 2, 0, 0, 0, 2, 13, 1, 1, 18};
    struct arena a = {0};
    struct buf out = {0};
    struct map_part part = {.account = 2, .source = 132, .mailbox = 3, .name = 5, .uidvalidity = 14};
    (void)state;
    map_pair_add(&a, &part, (struct map_pair){.uidvalidity = 14, .source_uid = 7, .uid = 7, .flags = 1});
    map_pair_drop(map_pair_add(&a, &part, (struct map_pair){.uid = 99}));
    map_pair_add(&a, &part, (struct map_pair){.uidvalidity = 14, .source_uid = 8, .id = UINT64_MAX, .pending = 9});
    map_part_write(&part, &out);
    assert_true(slice_eq(buf_slice(&out), slice_make(golden, sizeof golden)));
    for (size_t n = 0; n <= sizeof golden; n++) {
        const struct map_part *read = map_part_read(&a, slice_make(golden, n));
        assert_int_equal(read != NULL, n == 7 || n == 13 || n == sizeof golden);
        buf_clear(&out);
        if (read)
            map_part_write(read, &out);
        assert_true(!read || slice_eq(buf_slice(&out), slice_make(golden, n)));
    }
    assert_true(map_part_read(&a, SLICE_LITERAL("\1\1\1\1\1\x81\x80\x80\x80\x10"))->is_subscribed);
    assert_null(map_part_read(&a, SLICE_LITERAL("\2\1\1\1\1\1")));
    buf_close(&out);
    arena_close(&a);
}

static void largest_part_fits(void **state)
{
    struct arena a = {0};
    struct buf out = {0};
    struct map_part part = {0};
    (void)state;
    for (uint64_t k = 0; k < MAP_PART_PAIRS; k++) {
        uint32_t uid = k % 2 ? UINT32_MAX : 0;
        map_pair_add(&a, &part, (struct map_pair){uid, uid, uid, .flags = k << 63, .id = k << 63, .pending = k << 63});
    }
    map_part_write(&part, &out);
    assert_true(buf_len(&out) < ATTRIBUTE_VALUE_MAX);
    assert_non_null(map_part_read(&a, buf_slice(&out)));
    buf_close(&out);
    arena_close(&a);
}

/* A digit for the flags, then a letter for each keyword. */
static uint64_t state_of(struct flag_states *s, const char *text)
{
    json_t *keywords = json_array();
    for (const char *c = text + 1; *c; c++)
        json_array_append_new(keywords, json_stringn(c, 1));
    uint64_t result = flag_state_of(s, (uint32_t)(text[0] - '0'), keywords);
    json_decref(keywords);
    return result;
}

static void merges(void **state)
{
    static const struct {
        const char *base, *source, *here, *merged;
    } cases[] = {{"0", "1", "0", "1"},       {"0", "0", "4", "4"},   {"1", "0", "5", "4"},        {"0", "1", "1", "1"},
                 {"0ab", "0a", "1BA", "1a"}, {"0a", "1a", "0", "1"}, {"0a", "0ab", "0Ac", "0abc"}};
    struct flag_states s = {0};
    (void)state;
    assert_int_equal(state_of(&s, "5A"), UINT64_C(0xe6c632b61e964e1f) << 6 | 5); /* XXH3 of "a" */
    for (size_t k = 0; k < sizeof cases / sizeof cases[0]; k++) {
        uint64_t base = state_of(&s, cases[k].base), source = state_of(&s, cases[k].source);
        uint64_t merged = flag_state_merge(&s, base, source, state_of(&s, cases[k].here));
        assert_int_equal(json_array_size(flag_state_keywords(&s, merged)), strlen(cases[k].merged) - 1);
        assert_int_equal(merged, state_of(&s, cases[k].merged));
        assert_int_equal(merged, flag_state_merge(&s, base, source, merged));
    }
    flag_states_close(&s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(golden_bytes), cmocka_unit_test(largest_part_fits),
                                       cmocka_unit_test(merges)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
