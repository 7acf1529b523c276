/* A command that fails in apply is found by a trial, and once it is on the skip list the rest of its entry is applied. */
#include "tests/unit/store/support_state.h"

#include "store/apply/state.h"

enum { SEEN = 1 };

/* As a bug would leave it: the digest is right, and an unread message has no index record. */
static void index_break(struct fx *f, uint64_t mailbox, uint32_t uid)
{
    struct key k;
    assert_int_equal(store_batch_begin(f->s), 0);
    batch_del(f->s, TABLE_MARK, key_mark(&k, mailbox, MARK_UNSEEN, uid));
    assert_int_equal(store_batch_commit(f->s), 0);
}

static int command_add(void *entry, struct slice command)
{
    entry_add(entry, command);
    return 0;
}

/* One entry with a command for each of UIDs 1 to 3 that marks it \Seen. */
static void entry_make(struct fx *f, uint64_t mailbox, struct buf *entry)
{
    entry_begin(entry);
    for (uint32_t uid = 1; uid <= 3; uid++) {
        struct buf one = {0};
        Merlion__UidRange range = MERLION__UID_RANGE__INIT, *ranges[] = {&range};
        Merlion__StoreFlags flags = MERLION__STORE_FLAGS__INIT;
        COMMAND(c, store_flags, STORE_FLAGS, flags);
        range.first = range.last = uid;
        flags.mailbox = mailbox;
        flags.uids = ranges;
        flags.n_uids = 1;
        flags.flags = SEEN;
        fx_entry(f, &c, &one);
        assert_int_equal(entry_each(buf_slice(&one), command_add, entry), 0);
        buf_close(&one);
    }
    entry_end(entry);
}

static int tried(struct fx *f, uint64_t term, struct slice entry, struct store_trial *t)
{
    assert_int_equal(store_batch_begin(f->s), 0);
    int rc = store_try(f->s, f->index + 1, term, entry, t);
    store_batch_abort(f->s);
    return rc;
}

static void test_skipped(void **state)
{
    struct fx f;
    struct buf entry = {0};
    struct store_trial t, other;
    struct err_detail e;
    (void)state;
    fx_open(&f);
    fx_domain(&f, "x.org", NULL);
    uint64_t inbox = fx_mailbox(&f, fx_user(&f, "a@x.org", 0), "INBOX");
    fx_append(&f, inbox, 1, 3, 0, NULL);
    index_break(&f, inbox, 2);
    entry_make(&f, inbox, &entry);
    assert_int_equal(tried(&f, 1, buf_slice(&entry), &t), ERR_CORRUPT);
    assert_true(t.command.index == f.index + 1 && t.command.place == 1);
    assert_string_equal(t.operation, "store_flags");
    assert_int_equal(store_skip_add(f.s, &t.command, &e), 0);
    fx_reopen(&f);
    assert_int_equal(tried(&f, 2, buf_slice(&entry), &other), ERR_CORRUPT); /* another leader's entry at that index */
    assert_int_equal(store_batch_begin(f.s), 0);
    assert_int_equal(store_apply(f.s, ++f.index, 1, buf_slice(&entry)), 0);
    assert_int_equal(store_batch_commit(f.s), 0);
    for (uint32_t uid = 1; uid <= 3; uid++)
        assert_int_equal(fx_message(&f, inbox, uid).flags, uid == 2 ? 0 : SEEN);
    buf_close(&entry);
    fx_discard(&f);
}

static void test_malformed_entry(void **state)
{
    struct fx f;
    struct store_trial t;
    struct err_detail e;
    (void)state;
    fx_open(&f);
    assert_int_equal(tried(&f, 1, SLICE_LITERAL("no entry"), &t), ERR_PROTOCOL);
    assert_int_equal(store_skip_add(f.s, &t.command, &e), 0);
    assert_int_equal(tried(&f, 1, SLICE_LITERAL("no entry"), &t), 0);
    fx_close(&f);
}

/* A node that ignored a corrupt list could apply what the others skipped. */
static void test_corrupt_list(void **state)
{
    struct fx f;
    struct err_detail e;
    (void)state;
    fx_open(&f);
    store_close(&f.s);
    shell_in(f.dir, "echo 12 x > skip");
    assert_int_equal(store_open(f.dir, NULL, &f.s, &e), ERR_INVALID);
    fx_discard(&f);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_skipped), cmocka_unit_test(test_malformed_entry),
                                       cmocka_unit_test(test_corrupt_list)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
