/* A dry run gets the result of the real command, and leaves no trace. */
#include "tests/unit/store/support_state.h"

#include "base/mem.h"
#include "store/dry_run.h"
#include "store/tables/schema.h"

[[nodiscard]] static int dry_run(struct fx *f, const Merlion__Command *c)
{
    uint8_t packed[256];
    struct bytes *answer;
    const struct sum128 before = fx_digest(f);
    const unsigned events = f->results + f->changed + f->freed + f->cluster + f->barred;
    assert_true(merlion__command__get_packed_size(c) <= sizeof packed);
    assert_int_equal(store_dry_run(f->s, slice_make(packed, merlion__command__pack(c, packed)), &answer), 0);
    assert_true(sum128_eq(fx_digest(f), before));
    assert_int_equal(f->results + f->changed + f->freed + f->cluster + f->barred, events);
    Merlion__Result *result = merlion__result__unpack(nullptr, bytes_slice(answer).n, bytes_slice(answer).p);
    const int status = result->status;
    merlion__result__free_unpacked(result, nullptr);
    bytes_unref(&answer);
    return status;
}

static void test_same_result(void **)
{
    struct fx f;
    Merlion__UserRemove remove = MERLION__USER_REMOVE__INIT;
    COMMAND(c, user_remove, USER_REMOVE, remove);
    fx_open(&f);
    fx_domain(&f, "x.org", nullptr);
    fx_append(&f, fx_mailbox(&f, fx_user(&f, "a@x.org", 0), "INBOX"), 1, 3, 0, nullptr);
    remove.address = text("a@x.org");
    assert_int_equal(dry_run(&f, &c), 0);
    assert_int_equal(dry_run(&f, &c), 0);
    Merlion__Command real = c;
    assert_int_equal(fx_run(&f, &real), 0);
    assert_int_equal(f.barred, 1);
    assert_int_equal(dry_run(&f, &c), ERR_NOTFOUND);
    fx_close(&f);
}

int main()
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_same_result)};
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
