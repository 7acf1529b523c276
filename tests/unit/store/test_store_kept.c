#include "tests/unit/store/support_sieve.h"

#include "store/apply/state.h"
#include "store/safe_defaults.h"

/* Deleted mail comes back for a time, and goes after it. */

enum { SEEN = 1, FLAGGED = 2, DELETED = 8, ADD = 1, STEP = 4 };
static const int64_t DAY_MS = 24 * 3600 * 1000;

struct box {
    struct fx f;
    uint64_t a, inbox, trash;
};

static void start_steps(struct box *b, uint64_t quota, unsigned step)
{
    fx_open_steps(&b->f, step);
    fx_listen(&b->f);
    assert_int_equal(fx_domain(&b->f, "x.org", NULL), 0);
    b->a = fx_user(&b->f, "a@x.org", quota);
    b->inbox = fx_mailbox(&b->f, b->a, "INBOX");
    b->trash = fx_mailbox(&b->f, b->a, "Trash");
}

static void start(struct box *b, uint64_t quota)
{
    start_steps(b, quota, 0);
}

static void days_pass(struct box *b, int64_t days)
{
    b->f.time_ms += days * DAY_MS;
    fx_upkeep(&b->f);
}

static struct store_account account(struct box *b)
{
    struct store_view *v;
    struct store_account a;
    assert_int_equal(store_view_open(b->f.s, &v), 0);
    assert_int_equal(store_account_get(v, b->a, &a), 0);
    store_view_close(&v);
    return a;
}

/* held, days -1: as they are; days -2: as for all. */
static int user_set(struct box *b, int held, int days, int64_t quota)
{
    Merlion__UserSet u = MERLION__USER_SET__INIT;
    COMMAND(c, user_set, USER_SET, u);
    u.address = text("a@x.org");
    u.has_held = held >= 0;
    u.held = held > 0;
    u.has_keep_days = days != -1;
    u.keep_as_all = days == -2;
    u.keep_days = days > 0 ? (uint32_t)days : 0;
    u.has_quota = quota >= 0;
    u.quota_bytes = quota >= 0 ? (uint64_t)quota : 0;
    return fx_run(&b->f, &c);
}

static void test_comes_back(void **state)
{
    struct box b;
    (void)state;
    start(&b, 0);
    fx_append(&b.f, b.inbox, 1, 3, SEEN | FLAGGED, "work");
    struct store_message was = fx_message(&b.f, b.inbox, 2);
    uint64_t used = fx_used(&b.f, b.a);
    fx_flags(&b.f, b.inbox, "2:3", ADD, DELETED, NULL, UINT64_MAX);
    assert_int_equal(fx_expunge(&b.f, b.inbox, NULL, false), 0);
    fx_upkeep(&b.f);
    assert_int_equal(b.f.freed, 0);
    assert_string_equal(fx_kept(&b.f, b.a), "INBOX 2, INBOX 3");
    assert_int_equal(account(&b).kept_bytes + fx_used(&b.f, b.a), used);
    fx_scrub(&b.f);
    assert_int_equal(fx_undelete(&b.f, b.a, "1:2", NULL), 0);
    assert_true(b.f.result->n_account_status == 2 && b.f.result->account_status[1] == 0);
    assert_string_equal(fx_uids(&b.f, b.inbox), "1,4:5");
    struct store_message is = fx_message(&b.f, b.inbox, 4);
    assert_true(is.flags == (SEEN | FLAGGED) && keyword_set_eq(&is.keywords, &was.keywords) &&
                is.internal_ms == was.internal_ms);
    assert_true(body_hash_eq(&is.hash, &was.hash) && is.size == was.size && is.modseq > was.modseq);
    assert_int_equal(fx_used(&b.f, b.a), used);
    assert_string_equal(fx_kept(&b.f, b.a), "");
    fx_close(&b.f);
}

/* The same command again, as when its answer was lost and the operator runs it anew. */
static void test_twice(void **state)
{
    struct box b;
    (void)state;
    start(&b, 0);
    fx_append(&b.f, b.inbox, 1, 2, 0, NULL);
    fx_expunge(&b.f, b.inbox, "1:2", true);
    Merlion__Kept which = MERLION__KEPT__INIT, *list[] = {&which, &which};
    Merlion__Undelete u = MERLION__UNDELETE__INIT;
    COMMAND(c, undelete, UNDELETE, u);
    which.modseq = b.f.result->modseq;
    which.uid = 1;
    u.account = b.a;
    u.kept = list;
    u.n_kept = 2;
    assert_int_equal(fx_run(&b.f, &c), 0);
    assert_true(b.f.result->account_status[0] == 0 && b.f.result->account_status[1] == ERR_NOTFOUND);
    assert_int_equal(fx_run(&b.f, &c), 0);
    assert_int_equal(b.f.result->account_status[0], ERR_NOTFOUND);
    assert_string_equal(fx_uids(&b.f, b.inbox), "3");
    u.account = 99;
    assert_int_equal(fx_run(&b.f, &c), ERR_NOTFOUND);
    fx_close(&b.f);
}

/* Where it was: under a new name, made again, or into another one. */
static void test_where(void **state)
{
    struct box b;
    (void)state;
    start(&b, 0);
    fx_create(&b.f, b.a, "p/old");
    uint64_t old = fx_mailbox(&b.f, b.a, "p/old");
    fx_append(&b.f, old, 1, 4, 0, "work");
    fx_append(&b.f, b.trash, 9, 1, 0, NULL);
    fx_expunge(&b.f, old, "1:3", true);
    fx_expunge(&b.f, b.trash, "1", true);
    fx_rename(&b.f, b.a, "p/old", "p/new");
    assert_string_equal(fx_kept(&b.f, b.a), "p/new 1, p/new 2, p/new 3, Trash 1");
    assert_int_equal(fx_undelete(&b.f, b.a, "1", NULL), 0);
    assert_int_equal(b.f.result->id, 0);
    assert_string_equal(fx_uids(&b.f, old), "4:5");
    fx_delete(&b.f, b.a, "p/new");
    fx_delete(&b.f, b.a, "Trash");
    assert_int_equal(fx_undelete(&b.f, b.a, "1,3", NULL), 0);
    uint64_t made = fx_mailbox(&b.f, b.a, "p/old"), trash = fx_mailbox(&b.f, b.a, "Trash");
    assert_true(made && made != old && trash && b.f.result->id && b.f.result->id <= made);
    assert_int_equal(fx_info(&b.f, made).exists, 1);
    assert_int_equal(fx_info(&b.f, made).keywords.n, 1);
    assert_int_equal(fx_info(&b.f, trash).use, 6);
    assert_int_equal(fx_undelete(&b.f, b.a, "1", "Found/again"), 0);
    assert_int_equal(b.f.result->n_account_uid, 1);
    assert_int_equal(b.f.result->account_uid[0], 1);
    assert_int_equal(b.f.result->account_mailbox[0], b.f.result->id + 1); /* Found was made before it */
    assert_int_equal(fx_info(&b.f, fx_mailbox(&b.f, b.a, "Found/again")).exists, 1);
    assert_int_equal(fx_undelete(&b.f, b.a, "1", "/"), ERR_INVALID);
    fx_close(&b.f);
}

/* What went elsewhere was not deleted. */
static void test_moved(void **state)
{
    struct box b;
    (void)state;
    start(&b, 0);
    fx_append(&b.f, b.inbox, 1, 3, 0, NULL);
    fx_copy(&b.f, b.inbox, "1:2", b.trash, true);
    assert_string_equal(fx_kept(&b.f, b.a), "");
    fx_close(&b.f);
}

/* A deleted mailbox: one small command, and its messages follow in steps. */
static void test_mailbox(void **state)
{
    struct box b;
    struct store_view *v;
    (void)state;
    start_steps(&b, 0, STEP);
    fx_create(&b.f, b.a, "p");
    fx_create(&b.f, b.a, "p/c");
    uint64_t p = fx_mailbox(&b.f, b.a, "p"), c = fx_mailbox(&b.f, b.a, "p/c");
    fx_append(&b.f, p, 1, 9, SEEN, "work");
    fx_append(&b.f, c, 20, 2, 0, NULL);
    fx_expunge(&b.f, p, "5", true);
    assert_int_equal(fx_delete(&b.f, b.a, "p"), 0); /* its name stays */
    assert_int_equal(fx_delete(&b.f, b.a, "p/c"), 0);
    assert_string_equal(fx_kept(&b.f, b.a), "p 5");
    fx_scrub(&b.f);
    struct store_account a = account(&b);
    assert_int_equal(store_view_open(b.f.s, &v), 0);
    uint64_t left = store_kept_left(v, &a);
    store_view_close(&v);
    Merlion__Upkeep u = MERLION__UPKEEP__INIT;
    COMMAND(command, upkeep, UPKEEP, u);
    u.keep = left;
    unsigned steps = 0;
    do {
        assert_int_equal(fx_run(&b.f, &command), 0);
        assert_true(account(&b).kept_messages <= 1 + ++steps * STEP);
        fx_scrub(&b.f);
    } while (b.f.result->id);
    assert_int_equal(account(&b).kept_messages, 9);
    fx_upkeep(&b.f);
    assert_string_equal(fx_kept(&b.f, b.a), "p 5, p 1, p 2, p 3, p 4, p 6, p 7, p 8, p 9, p/c 1, p/c 2");
    assert_int_equal(b.f.freed, 0);
    assert_int_equal(fx_undelete(&b.f, b.a, "1:5", NULL), ERR_TOOBIG);
    for (int i = 0; i < 3; i++)
        assert_int_equal(fx_undelete(&b.f, b.a, "1:4", NULL), 0);
    assert_int_equal(fx_info(&b.f, fx_mailbox(&b.f, b.a, "p")).exists, 9);
    assert_int_equal(fx_info(&b.f, fx_mailbox(&b.f, b.a, "p/c")).exists, 2);
    assert_int_equal(fx_message(&b.f, fx_mailbox(&b.f, b.a, "p"), 9).flags, SEEN);
    fx_close(&b.f);
}

static void test_goes(void **state)
{
    struct box b;
    (void)state;
    start(&b, 0);
    fx_append(&b.f, b.inbox, 1, 6, 0, NULL);
    fx_expunge(&b.f, b.inbox, "1:2", true);
    days_pass(&b, 10);
    fx_expunge(&b.f, b.inbox, "3", true);
    days_pass(&b, 3);
    assert_string_equal(fx_kept(&b.f, b.a), "INBOX 1, INBOX 2, INBOX 3");
    days_pass(&b, 1);
    assert_string_equal(fx_kept(&b.f, b.a), "INBOX 3");
    assert_int_equal(b.f.freed, 2);
    fx_keep_days(&b.f, 20);
    days_pass(&b, 12);
    assert_string_equal(fx_kept(&b.f, b.a), "INBOX 3");
    fx_keep_days(&b.f, 16); /* less than it has been there */
    fx_upkeep(&b.f);
    assert_string_equal(fx_kept(&b.f, b.a), "");
    fx_keep_days(&b.f, 0);
    fx_expunge(&b.f, b.inbox, "4", true);
    assert_string_equal(fx_kept(&b.f, b.a), "");
    fx_upkeep(&b.f);
    assert_int_equal(b.f.freed, 4);
    fx_close(&b.f);
}

/* Upkeep has something to do when it is time, and not before. */
static void test_is_told(void **state)
{
    struct box b;
    struct store_view *v;
    (void)state;
    start(&b, 0);
    fx_append(&b.f, b.inbox, 1, 1, 0, NULL);
    fx_expunge(&b.f, b.inbox, "1", true);
    assert_int_equal(store_view_open(b.f.s, &v), 0);
    assert_false(store_has_chores(v, false));
    assert_true(store_has_chores(v, true));
    store_view_close(&v);
    b.f.time_ms += 14 * DAY_MS;
    fx_append(&b.f, b.inbox, 1, 1, 0, NULL);
    assert_int_equal(store_view_open(b.f.s, &v), 0);
    assert_true(store_has_chores(v, false));
    store_view_close(&v);
    fx_close(&b.f);
}

/* As much as the quota again is kept, the newest of it. */
static void test_limit(void **state)
{
    struct box b;
    (void)state;
    start(&b, 10000);
    for (unsigned i = 0; i < 30; i++) {
        fx_append(&b.f, b.inbox, i, 1, 0, NULL);
        fx_expunge(&b.f, b.inbox, "1:99", true);
        fx_upkeep(&b.f);
    }
    assert_string_equal(fx_kept(&b.f, b.a), "INBOX 23, INBOX 24, INBOX 25, INBOX 26, INBOX 27, INBOX 28, INBOX 29, "
                                            "INBOX 30");
    assert_int_equal(b.f.freed, 22);
    /* Faster than upkeep: no more than twice that. */
    for (unsigned i = 0; i < 30; i++) {
        fx_append(&b.f, b.inbox, 50 + i, 1, 0, NULL);
        fx_expunge(&b.f, b.inbox, "1:99", true);
    }
    assert_in_range(account(&b).kept_messages, 16, 19);
    fx_close(&b.f);
}

static unsigned deleted(struct box *b, unsigned n)
{
    for (unsigned i = 0; i < n; i++) {
        fx_append(&b->f, b->inbox, i, 1, 0, NULL);
        fx_expunge(&b->f, b->inbox, "1:99", true);
        fx_upkeep(&b->f);
    }
    return (unsigned)account(b).kept_messages;
}

/* A smaller quota takes nothing away that was deleted before: it may be a slip, and its days go on. */
static void test_smaller_quota(void **state)
{
    struct box b;
    (void)state;
    for (uint64_t before = 0; before <= 20000; before += 20000) {
        start(&b, before);
        assert_int_equal(deleted(&b, 12), 12);
        user_set(&b, -1, -1, 2000);
        assert_int_equal(deleted(&b, 1), 13);
        user_set(&b, -1, -1, 5000); /* nor does a second change */
        days_pass(&b, 13);
        assert_int_equal(deleted(&b, 1), 14);
        days_pass(&b, 1);
        assert_int_equal(deleted(&b, 12), 4);
        user_set(&b, -1, -1, 9000); /* more is more at once */
        assert_int_equal(deleted(&b, 12), 7);
        fx_close(&b.f);
    }
}

static void early(struct box *b)
{
    Merlion__Upkeep u = MERLION__UPKEEP__INIT;
    COMMAND(c, upkeep, UPKEEP, u);
    u.early = true;
    assert_int_equal(fx_run(&b->f, &c), 0);
}

/* Space is short: the oldest goes first, whoever's it is, and nothing that is held. */
static void test_early(void **state)
{
    struct box b;
    (void)state;
    start(&b, 0);
    uint64_t other = fx_user(&b.f, "b@x.org", 0), inbox = fx_mailbox(&b.f, other, "INBOX");
    fx_append(&b.f, b.inbox, 1, 9, 0, NULL);
    fx_append(&b.f, inbox, 20, 9, 0, NULL);
    fx_expunge(&b.f, b.inbox, "1", true);
    days_pass(&b, 2);
    fx_expunge(&b.f, inbox, "1", true);
    days_pass(&b, 2);
    fx_expunge(&b.f, b.inbox, "2", true);
    b.f.s->step = 1;
    early(&b);
    assert_string_equal(fx_kept(&b.f, b.a), "INBOX 2");
    user_set(&b, 1, -1, -1);
    for (int i = 0; i < 5; i++)
        early(&b);
    assert_string_equal(fx_kept(&b.f, b.a), "INBOX 2");
    assert_string_equal(fx_kept(&b.f, other), "");
    fx_close(&b.f);
}

static void discard(struct box *b, uint64_t to, unsigned n, enum kept_reason reason)
{
    for (unsigned i = 0; i < n; i++) {
        struct fx_sieve x;
        fx_sieve_begin(&x, 100 + i);
        fx_sieve_effects(&x, &x.deliver, to)->reason = reason;
        assert_int_equal(fx_sieve_end(&b->f, &x), 0);
    }
}

/* A flood neither evicts deleted mail nor keeps it from being retained, also while upkeep lags. */
static void test_discarded_goes_first(void **)
{
    struct box b;
    start_steps(&b, 10000, STEP);
    fx_format(&b.f, STORE_FORMAT_SAFE_DEFAULTS);
    discard(&b, b.a, 1, KEPT_FILTERED);
    assert_int_equal(deleted(&b, 6), 7);
    discard(&b, b.a, 40, KEPT_BLOCKED);
    assert_in_range(account(&b).discarded_messages, 10, 13);
    fx_scrub(&b.f);
    assert_int_equal(deleted(&b, 1), 8);
    assert_int_equal(account(&b).discarded_messages, 1);
    assert_int_equal(deleted(&b, 3), 8);
    assert_int_equal(account(&b).discarded_messages, 0);
    fx_scrub(&b.f);
    fx_close(&b.f);
}

/* When the disks are full, any account's discarded mail goes before older deleted mail, unless it is held. */
static void test_discarded_goes_early(void **)
{
    struct box b;
    start(&b, 0);
    fx_format(&b.f, STORE_FORMAT_SAFE_DEFAULTS);
    uint64_t other = fx_user(&b.f, "b@x.org", 0);
    deleted(&b, 1);
    days_pass(&b, 2);
    discard(&b, other, 2, KEPT_FILTERED);
    b.f.s->step = 2;
    early(&b);
    assert_string_equal(fx_kept(&b.f, other), "");
    assert_string_equal(fx_kept(&b.f, b.a), "INBOX 1");

    discard(&b, b.a, 1, KEPT_FORWARDED);
    discard(&b, b.a, 1, KEPT_POLICY);
    user_set(&b, 1, -1, 1000);
    discard(&b, b.a, 5, KEPT_FORWARDED);
    early(&b);
    days_pass(&b, 30);
    assert_int_equal(account(&b).discarded_messages, 6);
    fx_scrub(&b.f);
    user_set(&b, 0, -1, -1);
    fx_scrub(&b.f);
    days_pass(&b, 1);
    assert_int_equal(account(&b).kept_messages, 0);
    fx_close(&b.f);
}

/* Returns the entry's status. */
static int purge_change(struct box *b, uint64_t modseq, uint32_t uid, uint64_t purge, bool mark)
{
    Merlion__Kept which = MERLION__KEPT__INIT, *list[] = {&which};
    Merlion__Undelete u = MERLION__UNDELETE__INIT;
    COMMAND(c, undelete, UNDELETE, u);
    which.modseq = modseq;
    which.uid = uid;
    u.account = b->a;
    u.kept = list;
    u.n_kept = 1;
    u.purge = purge;
    u.mark = mark;
    assert_int_equal(fx_run(&b->f, &c), 0);
    return b->f.result->account_status[0];
}

/* Only the undo of its purge restores a message, and one that the user had deleted stays deleted. */
static void test_purge_marks(void **)
{
    struct box b;
    Merlion__UidRange second = MERLION__UID_RANGE__INIT, *list[] = {&second};
    Merlion__Expunge x = MERLION__EXPUNGE__INIT;
    COMMAND(c, expunge, EXPUNGE, x);
    start(&b, 0);
    fx_format(&b.f, STORE_FORMAT_SAFE_DEFAULTS);
    fx_append(&b.f, b.inbox, 1, 2, 0, NULL);
    fx_expunge(&b.f, b.inbox, "1", true);
    uint64_t by_user = b.f.result->modseq;
    second.first = second.last = 2;
    x.mailbox = b.inbox;
    x.uids = list;
    x.n_uids = 1;
    x.even_undeleted = true;
    x.purge = 7;
    assert_int_equal(fx_run(&b.f, &c), 0);
    uint64_t by_purge = b.f.result->modseq;
    assert_int_equal(purge_change(&b, by_user, 1, 7, true), 0);
    assert_int_equal(purge_change(&b, by_user, 1, 8, true), ERR_DENIED);
    assert_int_equal(purge_change(&b, by_purge, 2, 8, false), ERR_DENIED);
    assert_int_equal(fx_undelete(&b.f, b.a, "1:2", NULL), 0);
    assert_string_equal(fx_uids(&b.f, b.inbox), "");
    assert_int_equal(purge_change(&b, by_user, 1, 7, false), 0);
    assert_int_equal(purge_change(&b, by_purge, 2, 7, false), 0);
    assert_string_equal(fx_kept(&b.f, b.a), "INBOX 1");
    assert_int_equal(fx_undelete(&b.f, b.a, "1", NULL), 0);
    assert_string_equal(fx_uids(&b.f, b.inbox), "3:4");
    fx_close(&b.f);
}

/* Long keywords make no row of a message that is heavier than it counts. */
static void test_keywords(void **state)
{
    struct box b;
    char name[100];
    (void)state;
    start(&b, 0);
    fx_append(&b.f, b.inbox, 1, 1, 0, NULL);
    memset(name, 'k', sizeof name - 1);
    name[sizeof name - 1] = 0;
    for (int i = 0; i < 20; i++) {
        name[0] = (char)('a' + i);
        assert_int_equal(fx_flags(&b.f, b.inbox, "1", ADD, 0, name, UINT64_MAX), 0);
    }
    fx_expunge(&b.f, b.inbox, "1", true);
    assert_int_equal(fx_undelete(&b.f, b.a, "1", NULL), 0);
    assert_int_equal(__builtin_popcountll(fx_message(&b.f, b.inbox, 2).keywords.word[0]), 6);
    fx_close(&b.f);
}

/* Somebody deletes mailboxes faster than Upkeep takes them apart: others' mail is freed all the same. */
static void test_turns(void **state)
{
    struct box b;
    (void)state;
    start_steps(&b, 0, 1);
    fx_keep_days(&b.f, 0);
    for (int i = 0; i < 60; i++)
        fx_append(&b.f, b.trash, 1, 1, 0, NULL);
    fx_append(&b.f, b.inbox, 2, 1, 0, NULL);
    fx_expunge(&b.f, b.inbox, "1", true);
    fx_delete(&b.f, b.a, "Trash");
    Merlion__Upkeep u = MERLION__UPKEEP__INIT;
    COMMAND(c, upkeep, UPKEEP, u);
    for (int i = 0; i < 20; i++)
        assert_int_equal(fx_run(&b.f, &c), 0);
    assert_int_equal(b.f.freed, 1);
    fx_close(&b.f);
}

static void test_hold(void **state)
{
    struct box b;
    (void)state;
    start(&b, 3000);
    fx_append(&b.f, b.inbox, 1, 6, 0, NULL);
    fx_expunge(&b.f, b.inbox, "1", true);
    assert_int_equal(user_set(&b, 1, -1, -1), 0);
    assert_true(account(&b).held);
    fx_keep_days(&b.f, 0);
    fx_expunge(&b.f, b.inbox, "2:6", true); /* more than its limit, while others keep nothing */
    fx_append(&b.f, b.trash, 7, 1, 0, NULL);
    fx_delete(&b.f, b.a, "Trash");
    days_pass(&b, 1000);
    assert_int_equal(account(&b).kept_messages, 7);
    Merlion__UserRemove u = MERLION__USER_REMOVE__INIT;
    COMMAND(c, user_remove, USER_REMOVE, u);
    u.address = text("a@x.org");
    assert_int_equal(fx_run(&b.f, &c), ERR_DENIED);
    fx_scrub(&b.f);
    assert_int_equal(user_set(&b, 0, -1, -1), 0);
    fx_upkeep(&b.f);
    assert_int_equal(account(&b).kept_messages, 0);
    assert_int_equal(b.f.freed, 7);
    fx_close(&b.f);
}

/* A move into another account is an expunge in the source; a move within the account is none. */
static void test_hold_move(void **state)
{
    struct box b;
    (void)state;
    start(&b, 0);
    fx_format(&b.f, STORE_FORMAT_DURABLE);
    uint64_t other = fx_user(&b.f, "b@x.org", 0), theirs = fx_mailbox(&b.f, other, "INBOX");
    assert_int_equal(user_set(&b, 1, -1, -1), 0);
    fx_keep_days(&b.f, 0);
    fx_append(&b.f, b.inbox, 1, 3, 0, NULL);
    assert_int_equal(fx_copy(&b.f, b.inbox, "1", b.trash, true), 0);
    assert_int_equal(fx_copy(&b.f, b.inbox, "2:3", theirs, true), 0);
    assert_int_equal(fx_expunge(&b.f, theirs, "1:2", true), 0);
    days_pass(&b, 1000);
    assert_string_equal(fx_kept(&b.f, b.a), "INBOX 2, INBOX 3");
    assert_int_equal(b.f.freed, 0);
    fx_close(&b.f);
}

/* Copying and deleting in a loop ends at twice the quota. Deliveries, deletions, moves and operators go on. */
static void test_hold_bounded(void **state)
{
    enum { QUOTA = 5000 };
    struct box b;
    unsigned rounds = 0;
    (void)state;
    start(&b, QUOTA);
    fx_format(&b.f, STORE_FORMAT_DURABLE);
    assert_int_equal(user_set(&b, 1, -1, -1), 0);
    b.f.actor = b.a;
    fx_append(&b.f, b.inbox, 1, 2, 0, NULL);
    for (; rounds < 100 && fx_copy(&b.f, b.inbox, "1", b.trash, false) == 0; rounds++)
        assert_int_equal(fx_expunge(&b.f, b.trash, "1:1000", true), 0);
    assert_int_equal(rounds, 2 * QUOTA / (1024 + 101) + 1);
    assert_int_equal(fx_append(&b.f, b.inbox, 9, 1, 0, NULL), ERR_QUOTA);
    assert_int_equal(fx_copy(&b.f, b.inbox, "2", b.trash, true), 0);
    assert_int_equal(fx_expunge(&b.f, b.trash, "1:1000", true), 0);
    b.f.actor = 0;
    assert_int_equal(fx_deliver(&b.f, 10, &b.a, 1), 0);
    assert_int_equal(fx_append(&b.f, b.inbox, 11, 1, 0, NULL), 0);
    assert_int_equal(user_set(&b, -1, -1, (int64_t)2 * QUOTA), 0);
    b.f.actor = b.a;
    assert_int_equal(fx_append(&b.f, b.inbox, 9, 1, 0, NULL), 0);
    fx_close(&b.f);
}

static void test_hold_bounded_without_quota(void **state)
{
    struct box b;
    unsigned rounds = 0;
    (void)state;
    start(&b, 0);
    fx_format(&b.f, STORE_FORMAT_DURABLE);
    assert_int_equal(user_set(&b, 1, -1, -1), 0);
    b.f.s->messages_least = 10;
    b.f.actor = b.a;
    fx_append(&b.f, b.inbox, 1, 1, 0, NULL);
    for (; rounds < 100 && fx_copy(&b.f, b.inbox, "1", b.trash, false) == 0; rounds++)
        assert_int_equal(fx_expunge(&b.f, b.trash, "1:1000", true), 0);
    assert_int_equal(rounds, 2 * (10 + 1));
    fx_close(&b.f);
}

static void test_own_days(void **state)
{
    struct box b;
    (void)state;
    start(&b, 0);
    fx_append(&b.f, b.inbox, 1, 6, 0, NULL);
    fx_expunge(&b.f, b.inbox, "1", true);
    assert_int_equal(user_set(&b, -1, 30, -1), 0);
    days_pass(&b, 20);
    fx_expunge(&b.f, b.inbox, "2", true);
    days_pass(&b, 9);
    assert_string_equal(fx_kept(&b.f, b.a), "INBOX 1, INBOX 2");
    days_pass(&b, 1);
    assert_string_equal(fx_kept(&b.f, b.a), "INBOX 2");
    assert_int_equal(account(&b).keep_days, 30);
    assert_int_equal(user_set(&b, -1, -2, -1), 0);
    assert_int_equal(account(&b).keep_days, STORE_KEEP_AS_ALL);
    days_pass(&b, 4);
    assert_string_equal(fx_kept(&b.f, b.a), "");
    assert_int_equal(user_set(&b, -1, 0, -1), 0);
    fx_expunge(&b.f, b.inbox, "3", true);
    assert_string_equal(fx_kept(&b.f, b.a), "");
    fx_close(&b.f);
}

/* With the account goes all that it had deleted, also a mailbox that was still on its way. */
static void test_removed(void **state)
{
    struct box b;
    struct store_stats st;
    (void)state;
    start_steps(&b, 0, STEP);
    fx_append(&b.f, b.inbox, 1, 9, 0, NULL);
    fx_append(&b.f, b.trash, 11, 9, 0, NULL);
    fx_expunge(&b.f, b.inbox, "1:9", true);
    fx_expunge(&b.f, b.inbox, "1:9", true);
    fx_delete(&b.f, b.a, "Trash");
    Merlion__UserRemove u = MERLION__USER_REMOVE__INIT;
    COMMAND(c, user_remove, USER_REMOVE, u);
    u.address = text("a@x.org");
    assert_int_equal(fx_run(&b.f, &c), 0);
    fx_scrub(&b.f);
    fx_upkeep(&b.f);
    store_stats(b.f.s, &st);
    assert_true(st.messages == 0 && st.bodies == 0);
    assert_int_equal(fx_records(&b.f, TABLE_KEPT), 0);
    fx_close(&b.f);
}

static void test_quota(void **state)
{
    struct box b;
    (void)state;
    start(&b, 1000);
    fx_append(&b.f, b.inbox, 1, 8, 0, NULL);
    fx_expunge(&b.f, b.inbox, "8", true);
    fx_append(&b.f, b.inbox, 1, 2, 0, NULL);
    assert_int_equal(fx_undelete(&b.f, b.a, "1", NULL), ERR_QUOTA);
    assert_string_equal(fx_kept(&b.f, b.a), "INBOX 8");
    user_set(&b, -1, -1, 2000);
    assert_int_equal(fx_undelete(&b.f, b.a, "1", NULL), 0);
    fx_close(&b.f);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_comes_back),
        cmocka_unit_test(test_twice),
        cmocka_unit_test(test_where),
        cmocka_unit_test(test_moved),
        cmocka_unit_test(test_mailbox),
        cmocka_unit_test(test_goes),
        cmocka_unit_test(test_is_told),
        cmocka_unit_test(test_limit),
        cmocka_unit_test(test_early),
        cmocka_unit_test(test_discarded_goes_first),
        cmocka_unit_test(test_discarded_goes_early),
        cmocka_unit_test(test_purge_marks),
        cmocka_unit_test(test_hold),
        cmocka_unit_test(test_hold_move),
        cmocka_unit_test(test_hold_bounded),
        cmocka_unit_test(test_hold_bounded_without_quota),
        cmocka_unit_test(test_own_days),
        cmocka_unit_test(test_removed),
        cmocka_unit_test(test_quota),
        cmocka_unit_test(test_keywords),
        cmocka_unit_test(test_turns),
        cmocka_unit_test(test_smaller_quota),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
