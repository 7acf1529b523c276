#include "tests/unit/store/support_state.h"

#include "store/apply/state.h"

#include <stdlib.h>

/* What is about many messages goes in small steps, and is as whole as if it had been one. */

enum { STEP = 4, SEEN = 1, DELETED = 8 };

struct box {
    struct fx f;
    uint64_t a, inbox, other;
};

/* n messages in INBOX. */
static void start(struct box *b, unsigned n)
{
    fx_open_steps(&b->f, STEP);
    assert_int_equal(fx_domain(&b->f, "x.org", NULL), 0);
    b->a = fx_user(&b->f, "a@x.org", 0);
    b->inbox = fx_mailbox(&b->f, b->a, "INBOX");
    b->other = fx_mailbox(&b->f, b->a, "Archive");
    if (n)
        assert_int_equal(fx_append(&b->f, b->inbox, 1, n, 0, NULL), 0);
}

/* From the last result's `next` on. */
static const char *rest(const struct fx *f)
{
    static char text[32];
    snprintf(text, sizeof text, "%u:4294967295", f->result->next);
    return text;
}

static int copy_on(struct fx *f, uint64_t from, uint64_t to, const char *uids)
{
    Merlion__Copy m = MERLION__COPY__INIT;
    Merlion__UidRange all = MERLION__UID_RANGE__INIT, *list[] = {&all};
    Merlion__Command c = MERLION__COMMAND__INIT;
    all.first = (uint32_t)strtoul(uids, NULL, 10);
    all.last = UINT32_MAX;
    m.source = from;
    m.target = to;
    m.uids = list;
    m.n_uids = 1;
    m.staged = f->result->staged;
    c.op_case = MERLION__COMMAND__OP_COPY;
    c.copy = &m;
    return fx_run(f, &c);
}

/* All of `from` into `to`, whole. */
static void copy_all(struct fx *f, uint64_t from, uint64_t to)
{
    assert_int_equal(fx_copy(f, from, "1:4294967295", to, false), 0);
    while (f->result->next)
        assert_int_equal(copy_on(f, from, to, rest(f)), 0);
}

static void test_expunge(void **state)
{
    struct box b;
    (void)state;
    start(&b, 10);
    assert_int_equal(fx_expunge(&b.f, b.inbox, "2:10", true), 0);
    assert_string_equal(fx_text(&b.f, b.f.result->uids, b.f.result->n_uids), "2:5");
    assert_int_equal(b.f.result->next, 6);
    assert_string_equal(fx_uids(&b.f, b.inbox), "1,6:10");
    assert_int_equal(fx_expunge(&b.f, b.inbox, rest(&b.f), true), 0);
    assert_int_equal(b.f.result->next, 10);
    assert_int_equal(fx_expunge(&b.f, b.inbox, rest(&b.f), true), 0);
    assert_int_equal(b.f.result->next, 0);
    assert_string_equal(fx_uids(&b.f, b.inbox), "1");
    fx_close(&b.f);
}

/* The \Deleted ones among many: those that are not do not count. */
static void test_expunge_deleted(void **state)
{
    struct box b;
    (void)state;
    start(&b, 10);
    fx_flags(&b.f, b.inbox, "1,3,5,7", 1, DELETED, NULL, UINT64_MAX);
    fx_flags(&b.f, b.inbox, "9", 1, DELETED, NULL, UINT64_MAX);
    assert_int_equal(fx_expunge(&b.f, b.inbox, NULL, false), 0);
    assert_int_equal(b.f.result->next, 9);
    assert_int_equal(fx_expunge(&b.f, b.inbox, rest(&b.f), false), 0);
    assert_int_equal(b.f.result->next, 0);
    assert_string_equal(fx_uids(&b.f, b.inbox), "2,4,6,8,10");
    fx_close(&b.f);
}

static void test_flags(void **state)
{
    struct box b;
    (void)state;
    start(&b, 6);
    uint64_t since = fx_info(&b.f, b.inbox).highest_modseq;
    assert_int_equal(fx_flags(&b.f, b.inbox, "1:6", 1, SEEN, NULL, since), 0);
    assert_int_equal(b.f.result->next, 5);
    assert_int_equal(fx_info(&b.f, b.inbox).unseen, 2);
    /* What others changed meanwhile is told, and counts as touched. */
    assert_int_equal(fx_flags(&b.f, b.inbox, "1:6", 0, 0, NULL, since), 0);
    assert_string_equal(fx_text(&b.f, b.f.result->modified, b.f.result->n_modified), "1:4");
    assert_int_equal(b.f.result->next, 5);
    fx_close(&b.f);
}

static void test_move(void **state)
{
    struct box b;
    (void)state;
    start(&b, 6);
    assert_int_equal(fx_copy(&b.f, b.inbox, "1:6", b.other, true), 0);
    assert_int_equal(b.f.result->next, 5);
    assert_string_equal(fx_uids(&b.f, b.inbox), "5:6");
    assert_string_equal(fx_uids(&b.f, b.other), "1:4");
    assert_int_equal(fx_copy(&b.f, b.inbox, "5:6", b.other, true), 0);
    assert_int_equal(b.f.result->next, 0);
    assert_string_equal(fx_uids(&b.f, b.other), "1:6");
    fx_close(&b.f);
}

/* Nobody sees a copy before its last step, and then all of it, behind what came meanwhile. */
static void test_copy(void **state)
{
    struct box b;
    (void)state;
    start(&b, 10);
    fx_flags(&b.f, b.inbox, "2", 1, SEEN, NULL, UINT64_MAX);
    fx_append(&b.f, b.other, 70, 1, 0, NULL);
    uint64_t used = fx_used(&b.f, b.a);
    assert_int_equal(fx_copy(&b.f, b.inbox, "1:10", b.other, false), 0);
    assert_string_equal(fx_text(&b.f, b.f.result->uids, b.f.result->n_uids), "1:4");
    assert_true(b.f.result->staged && b.f.result->next == 5 && b.f.result->n_uids_to == 0);
    assert_int_equal(copy_on(&b.f, b.inbox, b.other, rest(&b.f)), 0);
    assert_string_equal(fx_uids(&b.f, b.other), "1");
    assert_int_equal(fx_used(&b.f, b.a), used);
    Merlion__Result *now = b.f.result;
    uint64_t staged = now->staged;
    uint32_t next = now->next;
    fx_append(&b.f, b.other, 71, 1, 0, NULL);
    uint64_t before = fx_info(&b.f, b.other).highest_modseq;
    fx_scrub(&b.f);
    b.f.result->staged = staged;
    b.f.result->next = next;
    assert_int_equal(copy_on(&b.f, b.inbox, b.other, rest(&b.f)), 0);
    assert_string_equal(fx_text(&b.f, b.f.result->uids_to, b.f.result->n_uids_to), "3:12");
    assert_string_equal(fx_uids(&b.f, b.other), "1:12");
    struct store_mailbox info = fx_info(&b.f, b.other);
    assert_true(info.exists == 12 && info.unseen == 11 && info.uidnext == 13 && info.first_unseen_uid == 1);
    assert_int_equal(fx_message(&b.f, b.other, 4).flags, SEEN);
    /* All of it is news to who looked before. */
    assert_true(fx_message(&b.f, b.other, 3).modseq > before && fx_message(&b.f, b.other, 12).modseq > before);
    fx_close(&b.f);
}

static bool count(void *arg, const struct store_message *m)
{
    (void)m;
    ++*(unsigned *)arg;
    return true;
}

static unsigned changed_since(struct fx *f, uint64_t mailbox, uint64_t since)
{
    struct store_view *v;
    unsigned n = 0;
    assert_int_equal(store_view_open(f->s, &v), 0);
    store_changes(v, mailbox, since, count, &n, NULL);
    store_view_close(&v);
    return n;
}

/* What was shown at once is like any other message afterwards. */
static void test_shown(void **state)
{
    struct box b;
    (void)state;
    start(&b, 10);
    fx_append(&b.f, b.other, 70, 3, 0, NULL);
    uint64_t before = fx_info(&b.f, b.other).highest_modseq;
    copy_all(&b.f, b.inbox, b.other);
    assert_int_equal(changed_since(&b.f, b.other, before), 10);
    uint64_t shown = fx_info(&b.f, b.other).highest_modseq;
    assert_int_equal(changed_since(&b.f, b.other, shown), 0);
    assert_int_equal(fx_flags(&b.f, b.other, "5,13", 1, SEEN, NULL, shown), 0);
    assert_int_equal(b.f.result->n_modified, 0);
    assert_int_equal(changed_since(&b.f, b.other, shown), 2);
    assert_int_equal(fx_expunge(&b.f, b.other, "3:5", true), 0);
    fx_append(&b.f, b.other, 75, 2, 0, NULL);
    assert_string_equal(fx_uids(&b.f, b.other), "1:2,6:15");
    assert_int_equal(fx_copy(&b.f, b.other, "2,6,15", b.inbox, true), 0);
    assert_string_equal(fx_uids(&b.f, b.inbox), "1:13");
    fx_scrub(&b.f);
    fx_close(&b.f);
}

/* A copy that is over quota, given up, or forgotten for an hour leaves nothing. */
static void test_copy_ends(void **state)
{
    struct box b;
    struct store_stats st;
    (void)state;
    start(&b, 10);
    Merlion__UserSet u = MERLION__USER_SET__INIT;
    Merlion__Command c = MERLION__COMMAND__INIT;
    char address[] = "a@x.org", none[] = "";
    u.address = address;
    u.password = none;
    u.has_quota = true;
    u.quota_bytes = fx_used(&b.f, b.a) + 700;
    c.op_case = MERLION__COMMAND__OP_USER_SET;
    c.user_set = &u;
    assert_int_equal(fx_run(&b.f, &c), 0);
    assert_int_equal(fx_copy(&b.f, b.inbox, "1:10", b.other, false), 0);
    uint64_t staged = b.f.result->staged;
    assert_int_equal(copy_on(&b.f, b.inbox, b.other, rest(&b.f)), ERR_QUOTA);
    Merlion__Upkeep drop = MERLION__UPKEEP__INIT;
    drop.staged = staged;
    c.op_case = MERLION__COMMAND__OP_UPKEEP;
    c.upkeep = &drop;
    assert_int_equal(fx_run(&b.f, &c), 0);
    fx_upkeep(&b.f);
    store_stats(b.f.s, &st);
    assert_int_equal(st.messages, 10);
    assert_int_equal(fx_copy(&b.f, b.inbox, "1:10", b.other, false), 0);
    assert_int_equal(fx_upkeep(&b.f), 0); /* somebody may go on with it */
    b.f.time_ms += STAGED_KEEP_MS;
    fx_upkeep(&b.f);
    store_stats(b.f.s, &st);
    assert_int_equal(st.messages, 10);
    fx_close(&b.f);
}

/* Mailbox and account disappear at once; what they held goes in steps. */
static void test_delete(void **state)
{
    struct box b;
    struct store_stats st;
    struct store_view *v;
    (void)state;
    start(&b, 10);
    fx_create(&b.f, b.a, "old");
    uint64_t old = fx_mailbox(&b.f, b.a, "old");
    copy_all(&b.f, b.inbox, old);
    assert_int_equal(fx_delete(&b.f, b.a, "old"), 0);
    assert_int_equal(fx_mailbox(&b.f, b.a, "old"), 0);
    assert_int_equal(fx_append(&b.f, old, 1, 1, 0, NULL), ERR_NOTFOUND);
    fx_scrub(&b.f);
    assert_int_equal(fx_upkeep(&b.f), 3);
    store_stats(b.f.s, &st);
    assert_true(st.messages == 10 && st.bodies == 10);
    Merlion__UserRemove u = MERLION__USER_REMOVE__INIT;
    Merlion__Command c = MERLION__COMMAND__INIT;
    char address[] = "a@x.org";
    u.address = address;
    c.op_case = MERLION__COMMAND__OP_USER_REMOVE;
    c.user_remove = &u;
    assert_int_equal(fx_run(&b.f, &c), 0);
    assert_int_equal(fx_append(&b.f, b.inbox, 1, 1, 0, NULL), ERR_NOTFOUND);
    fx_scrub(&b.f);
    uint64_t again = fx_user(&b.f, "a@x.org", 0); /* the address is free at once */
    assert_true(again && again != b.a);
    fx_upkeep(&b.f);
    store_stats(b.f.s, &st);
    assert_true(st.accounts == 1 && st.mailboxes == 6 && st.messages == 0 && st.bodies == 0);
    assert_int_equal(store_view_open(b.f.s, &v), 0);
    assert_false(store_has_chores(v, false));
    store_view_close(&v);
    fx_close(&b.f);
}

/* Many copies into one mailbox: its parts become fewer, and nobody can tell. */
static void test_parts_join(void **state)
{
    struct box b;
    (void)state;
    start(&b, 6);
    fx_append(&b.f, b.other, 70, 1, 0, NULL);
    for (unsigned i = 0; i < 12; i++)
        copy_all(&b.f, b.inbox, b.other);
    fx_flags(&b.f, b.other, "9", 1, SEEN, NULL, UINT64_MAX);
    uint64_t first = fx_message(&b.f, b.other, 2).modseq, ninth = fx_message(&b.f, b.other, 9).modseq;
    assert_string_equal(fx_uids(&b.f, b.other), "1:73");
    fx_scrub(&b.f);
    assert_true(fx_upkeep(&b.f) > 3);
    assert_string_equal(fx_uids(&b.f, b.other), "1:73");
    assert_int_equal(fx_message(&b.f, b.other, 2).modseq, first);
    assert_int_equal(fx_message(&b.f, b.other, 9).modseq, ninth);
    assert_int_equal(fx_message(&b.f, b.other, 9).flags, SEEN);
    fx_append(&b.f, b.other, 71, 1, 0, NULL);
    assert_string_equal(fx_uids(&b.f, b.other), "1:74");
    /* Without upkeep there is an end: the copy waits, nothing is half there. */
    unsigned copies = 0;
    while (fx_copy(&b.f, b.inbox, "1:6", b.other, false) == 0 && copies++ < 2 * MAILBOX_PARTS_MAX)
        while (b.f.result->next)
            assert_int_equal(copy_on(&b.f, b.inbox, b.other, rest(&b.f)), 0);
    assert_int_equal(b.f.result->status, ERR_BUSY);
    assert_int_equal(fx_info(&b.f, b.other).exists, 74 + 6 * copies);
    fx_upkeep(&b.f);
    copy_all(&b.f, b.inbox, b.other);
    fx_close(&b.f);
}

/* RENAME of INBOX costs the same at any size. */
static void test_rename_inbox(void **state)
{
    struct box b;
    struct uid_set gone = {0};
    struct store_view *v;
    (void)state;
    start(&b, 10);
    fx_flags(&b.f, b.inbox, "2", 1, SEEN, "kept", UINT64_MAX);
    uint64_t before = fx_info(&b.f, b.inbox).highest_modseq;
    assert_int_equal(fx_rename(&b.f, b.a, "INBOX", "2025"), 0);
    uint64_t to = fx_mailbox(&b.f, b.a, "2025");
    assert_string_equal(fx_uids(&b.f, b.inbox), "");
    assert_string_equal(fx_uids(&b.f, to), "1:10");
    assert_int_equal(fx_message(&b.f, to, 2).keywords.word[0], 1);
    assert_int_equal(store_view_open(b.f.s, &v), 0);
    assert_int_equal(store_changes(v, b.inbox, before, NULL, NULL, &gone), 0);
    store_view_close(&v);
    assert_int_equal(uid_set_count(&gone), 10);
    uid_set_close(&gone);
    fx_append(&b.f, b.inbox, 50, 1, 0, NULL);
    fx_append(&b.f, to, 60, 1, 0, NULL);
    assert_string_equal(fx_uids(&b.f, b.inbox), "11");
    assert_string_equal(fx_uids(&b.f, to), "1:11");
    fx_scrub(&b.f);
    fx_delete(&b.f, b.a, "2025");
    fx_upkeep(&b.f);
    assert_string_equal(fx_uids(&b.f, b.inbox), "11");
    fx_close(&b.f);
}

/* Each keyword is a record of its own: a message with six counts as three, when it gets them and ever after. */
static void test_keywords(void **state)
{
    struct box b;
    (void)state;
    start(&b, 8);
    fx_format(&b.f, STORE_FORMAT_WEIGHED);
    assert_int_equal(fx_keywords(&b.f, b.inbox, "1:8", 6), 0);
    assert_int_equal(b.f.result->next, 3);
    while (b.f.result->next)
        assert_int_equal(fx_keywords(&b.f, b.inbox, rest(&b.f), 6), 0);
    assert_int_equal(fx_copy(&b.f, b.inbox, "1:8", b.other, true), 0);
    assert_int_equal(b.f.result->next, 3);
    while (b.f.result->next)
        assert_int_equal(fx_copy(&b.f, b.inbox, rest(&b.f), b.other, true), 0);
    for (unsigned days = 0; days < 2; days++) {
        fx_keep_days(&b.f, days);
        assert_int_equal(fx_create(&b.f, b.a, "Copies"), 0);
        copy_all(&b.f, b.other, fx_mailbox(&b.f, b.a, "Copies"));
        fx_upkeep(&b.f);
        assert_int_equal(fx_delete(&b.f, b.a, "Copies"), 0);
        assert_true(fx_upkeep(&b.f) >= 8 / 2);
    }
    fx_close(&b.f);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_expunge),    cmocka_unit_test(test_expunge_deleted),
        cmocka_unit_test(test_flags),      cmocka_unit_test(test_move),
        cmocka_unit_test(test_copy),       cmocka_unit_test(test_shown),
        cmocka_unit_test(test_copy_ends),  cmocka_unit_test(test_delete),
        cmocka_unit_test(test_parts_join), cmocka_unit_test(test_rename_inbox),
        cmocka_unit_test(test_keywords),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
