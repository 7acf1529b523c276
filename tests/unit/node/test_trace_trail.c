/* Messages are followed through the notes of several nodes: a folder each, asked as nodes are. */
#include "node/core/trace/trail.h"

#include "node/core/trace/files.h"
#include "tests/unit/support_dice.h"
#include "tests/unit/support_folder.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include <stdio.h>

enum { NODES = 3, INBOX = 1000 /* of account i: INBOX + i */, ARCHIVE = 2000, TRASH = 3000 };

static struct {
    const char *folder[NODES];
    struct files *files[NODES][TRACE_STREAMS];
    int64_t now_ms;
    bool dead[NODES];
} world;

static int world_make(void **state)
{
    (void)state;
    memset(&world, 0, sizeof world);
    for (unsigned i = 0; i < NODES; i++) {
        world.folder[i] = folder_make();
        for (unsigned k = 0; k < TRACE_STREAMS; k++)
            world.files[i][k] = files_open(world.folder[i], trace_stream_names[k], 64 << 20);
    }
    return 0;
}

static int world_end(void **state)
{
    (void)state;
    for (unsigned i = 0; i < NODES; i++)
        for (unsigned k = 0; k < TRACE_STREAMS; k++)
            files_close(&world.files[i][k]);
    return 0;
}

static void keep(unsigned node, enum trace_stream stream, struct note *n)
{
    world.now_ms += 10;
    files_add(world.files[node][stream], note_end(n, world.now_ms), world.now_ms);
}

static void mail(unsigned node, const char *id, const char *from, const char *message_id, unsigned account,
                 uint32_t uid)
{
    struct note n;
    note_begin(&n, NOTE_MAIL);
    note_text(&n, NOTE_ID, slice_str(id));
    note_text(&n, NOTE_FROM, slice_str(from));
    note_text(&n, NOTE_MESSAGE_ID, slice_str(message_id));
    note_text(&n, NOTE_TO, SLICE_LITERAL("ann@example.org"));
    note_number(&n, NOTE_ACCOUNT, account);
    note_number(&n, NOTE_UID, uid);
    keep(node, TRACE_MAIL, &n);
}

static void change(unsigned node, enum note_change what, uint64_t mailbox, uint32_t first, uint32_t last,
                   uint64_t target, uint32_t to)
{
    struct uid_set uids = {0}, uids_to = {0};
    struct note n;
    uid_set_add(&uids, first, last);
    note_begin(&n, NOTE_CHANGED);
    note_number(&n, NOTE_CHANGE, what);
    note_number(&n, NOTE_MAILBOX, mailbox);
    note_uids(&n, NOTE_UIDS, &uids);
    if (target) {
        uid_set_add(&uids_to, to, to + last - first);
        note_number(&n, NOTE_TARGET, target);
        note_uids(&n, NOTE_UIDS_TO, &uids_to);
    }
    keep(node, TRACE_CHANGES, &n);
    uid_set_close(&uids);
    uid_set_close(&uids_to);
}

/* ---- asking ---- */

static uint64_t inbox(void *arg, uint64_t account)
{
    (void)arg;
    return INBOX + account;
}

static void ask(struct trail *t, unsigned node, const struct search_query *q)
{
    struct buf text = {0}, answer = {0};
    struct search_query there;
    bool more;
    search_query_write(q, &text);
    assert_int_equal(search_query_read(buf_slice(&text), &there), 0);
    struct search *s = search_open(world.folder[node], &there, 400 * 1000);
    while (search_step(s)) {
    }
    struct slice found = search_found(s, &more);
    buf_put_u8(&answer, more);
    buf_append_slice(&answer, found);
    trail_take(t, node + 1, buf_slice(&answer));
    search_end(&s);
    buf_close(&text);
    buf_close(&answer);
}

static void word(struct trail *t, const char *text, unsigned account)
{
    struct keys *k = trail_word(t);
    keys_add(k, note_key_text(NOTE_FROM, slice_str(text)));
    keys_add(k, note_key_text(NOTE_MESSAGE_ID, slice_str(text)));
    if (account) {
        keys_add(k, note_key_number(NOTE_ACCOUNT, account));
        trail_account(t, account, slice_str(text));
    }
}

/* account: that of the first word, 0: none. */
static struct trail *follow(const char *first, unsigned account, const char *second)
{
    const struct trail_config c = {.until_ms = INT64_MAX, .inbox = inbox};
    struct trail *t = trail_new(&c);
    struct search_query q;
    unsigned rounds = 0;
    for (unsigned i = 0; i < NODES; i++)
        for (unsigned k = 0; k < TRACE_STREAMS; k++)
            assert_int_equal(files_write(world.files[i][k]), 0);
    word(t, first, account);
    if (second)
        word(t, second, 0);
    for (; trail_next(t, &q); rounds++) {
        for (unsigned i = 0; i < NODES; i++)
            if (!world.dead[i])
                ask(t, i, &q);
        search_query_close(&q);
    }
    assert_true(rounds <= TRAIL_ROUNDS_MAX);
    return t;
}

/* Kinds and nodes, as "mail1 moved2". */
static const char *told(struct trail *t)
{
    static const char *const kinds[] = {
        [NOTE_MAIL] = "mail", [NOTE_MORE] = "more", [NOTE_SENT] = "sent", [NOTE_NOTICE] = "notice"};
    static const char *const changes[] = {
        [CHANGE_READ] = "read",       [CHANGE_MOVED] = "moved",   [CHANGE_EXPUNGED] = "gone",
        [CHANGE_DROPPED] = "dropped", [CHANGE_COPIED] = "copied", [CHANGE_UNDELETED] = "back"};
    static char out[1000];
    const struct trail_step *s;
    size_t at = 0;
    out[0] = 0;
    for (size_t i = 0, n = trail_steps(t, &s); i < n; i++) {
        unsigned c = (unsigned)note_field_find(&s[i].note, NOTE_CHANGE).number;
        at += (size_t)snprintf(out + at, sizeof out - at, "%s%s%u", i ? " " : "",
                               c ? changes[c] : kinds[s[i].note.kind], (unsigned)s[i].node);
    }
    return out;
}

/* Where the messages lie now, as "2001:7". */
static const char *places(struct trail *t)
{
    static char out[1000];
    struct trail_place *p;
    size_t at = 0;
    out[0] = 0;
    for (size_t i = 0, n = trail_places(t, &p); i < n; i++)
        if (!p[i].left)
            at +=
                (size_t)snprintf(out + at, sizeof out - at, "%s%u:%u", at ? " " : "", (unsigned)p[i].mailbox, p[i].uid);
    return out;
}

/* ---- */

static void over_all_nodes(void **state)
{
    (void)state;
    mail(0, "t1", "bob@x", "one@x", 1, 5);
    mail(0, "t2", "bob@x", "two@x", 1, 6);
    mail(1, "t3", "eve@x", "three@x", 2, 5);
    change(1, CHANGE_READ, INBOX + 1, 5, 5, 0, 0);
    change(1, CHANGE_READ, INBOX + 2, 5, 5, 0, 0); /* somebody else's */
    change(2, CHANGE_MOVED, INBOX + 1, 4, 6, ARCHIVE, 20);
    change(0, CHANGE_MOVED, ARCHIVE, 21, 21, TRASH, 3);
    change(1, CHANGE_EXPUNGED, TRASH, 1, 9, 0, 0);
    struct trail *t = follow("one@x", 0, NULL);
    assert_string_equal(told(t), "mail1 read2 moved3 moved1 gone2");
    assert_string_equal(places(t), "");
    trail_free(&t);
    t = follow("<two@x>", 0, NULL);
    assert_string_equal(told(t), "mail1 moved3");
    assert_string_equal(places(t), "2000:22");
    trail_free(&t);
    world.dead[2] = true;
    t = follow("one@x", 0, NULL);
    assert_string_equal(told(t), "mail1 read2"); /* and where it is nobody knows from here on */
    assert_string_equal(places(t), "1001:5");
    trail_free(&t);
    world.dead[2] = false;
    t = follow("bob@x", 0, "two@x");
    assert_string_equal(told(t), "mail1 moved3");
    trail_free(&t);
    t = follow("eve@x", 0, "two@x");
    assert_string_equal(told(t), "");
    trail_free(&t);
}

/* The command that moved the second message is known, because of the first one, before it is known that the second one was there. */
static void late_news(void **state)
{
    (void)state;
    mail(0, "t1", "bob@x", "one@x", 1, 5);
    mail(0, "t2", "bob@x", "two@x", 2, 7);
    change(0, CHANGE_COPIED, INBOX + 2, 7, 7, INBOX + 1, 6);
    change(1, CHANGE_MOVED, INBOX + 1, 5, 6, ARCHIVE, 1);
    struct trail *t = follow("bob@x", 0, NULL);
    assert_string_equal(told(t), "mail1 mail1 copied1 moved2");
    assert_string_equal(places(t), "1002:7 2000:1 2000:2");
    trail_free(&t);
}

/* As another message, in another place: that one is followed as well. */
static void back_again(void **state)
{
    (void)state;
    mail(0, "t1", "bob@x", "one@x", 1, 5);
    change(1, CHANGE_EXPUNGED, INBOX + 1, 5, 5, 0, 0);
    change(2, CHANGE_UNDELETED, INBOX + 1, 4, 6, INBOX + 1, 20);
    change(0, CHANGE_READ, INBOX + 1, 21, 21, 0, 0);
    struct trail *t = follow("one@x", 0, NULL);
    assert_string_equal(told(t), "mail1 gone2 back3 read1");
    assert_string_equal(places(t), "1001:21");
    trail_free(&t);
}

static void a_whole_mailbox(void **state)
{
    struct note n;
    (void)state;
    mail(0, "t1", "bob@x", "one@x", 1, 5);
    note_begin(&n, NOTE_CHANGED);
    note_number(&n, NOTE_CHANGE, CHANGE_DROPPED);
    note_number(&n, NOTE_MAILBOX, INBOX + 1);
    keep(1, TRACE_CHANGES, &n);
    struct trail *t = follow("one@x", 0, NULL);
    assert_string_equal(told(t), "mail1 dropped2");
    assert_string_equal(places(t), "");
    trail_free(&t);
}

/* Of a message to many, each reader's part; who sent it sees all. */
static void many_recipients(void **state)
{
    enum { ACCOUNTS = 600 };
    struct note n;
    struct trail_place *p;
    (void)state;
    note_begin(&n, NOTE_MAIL);
    for (unsigned i = 1; i <= ACCOUNTS; i++) {
        if (!note_has_room(&n, 64) || i == 1) {
            if (i > 1)
                keep(0, TRACE_MAIL, &n);
            note_begin(&n, i > 1 ? NOTE_MORE : NOTE_MAIL);
            note_text(&n, NOTE_ID, SLICE_LITERAL("t1"));
            note_text(&n, NOTE_FROM, SLICE_LITERAL("bob@x"));
        }
        note_number(&n, NOTE_ACCOUNT, i);
        note_number(&n, NOTE_UID, i);
    }
    keep(0, TRACE_MAIL, &n);
    change(1, CHANGE_READ, INBOX + 599, 599, 599, 0, 0);
    change(1, CHANGE_READ, INBOX + 598, 598, 598, 0, 0);
    struct trail *t = follow("ann@x", 599, NULL);
    assert_non_null(strstr(told(t), "read2"));
    assert_null(strstr(strstr(told(t), "read2") + 1, "read2"));
    trail_free(&t);
    t = follow("bob@x", 0, NULL);
    assert_int_equal(trail_places(t, &p), ACCOUNTS);
    trail_free(&t);
    t = follow("bob@x", 3, NULL); /* he is among them */
    assert_int_equal(trail_places(t, &p), ACCOUNTS);
    trail_free(&t);
}

/* Somebody sends a message's id in very many others: with a second word it is found all the same. Else the newest are told,
 * whichever node has them. */
static void forged(void **state)
{
    char id[32];
    (void)state;
    mail(0, "real", "bob@x", "one@x", 1, 1);
    for (unsigned i = 0; i < 10000; i++) {
        snprintf(id, sizeof id, "f%u", i);
        mail(i % NODES, id, "eve@x", "one@x", 2, i + 1);
    }
    mail(2, "last", "eve@x", "one@x", 2, 99999);
    struct trail *t = follow("one@x", 0, NULL);
    const struct trail_step *s;
    assert_true(trail_has_more(t));
    assert_int_equal(trail_steps(t, &s), TRAIL_FIRST_MAX);
    assert_int_equal(s[TRAIL_FIRST_MAX - 1].node, 3);
    assert_int_equal(s[0].note.time_ms, world.now_ms - 10 * (TRAIL_FIRST_MAX - 1));
    trail_free(&t);
    t = follow("one@x", 0, "bob@x");
    assert_string_equal(told(t), "mail1");
    assert_false(trail_has_more(t));
    trail_free(&t);
}

/* A node that lost notes says so, whatever is looked for, and once. */
static void lost_notes(void **state)
{
    const struct trail_gap *gaps;
    struct note n;
    (void)state;
    mail(0, "real", "bob@x", "one@x", 1, 1);
    note_begin(&n, NOTE_GAP);
    note_number(&n, NOTE_SINCE, 5);
    keep(1, TRACE_GAPS, &n);
    struct trail *t = follow("one@x", 0, NULL);
    assert_string_equal(told(t), "mail1");
    assert_int_equal(trail_gaps(t, &gaps), 1);
    assert_true(gaps[0].node == 2 && gaps[0].first_ms == 5 && gaps[0].last_ms == world.now_ms);
    trail_free(&t);
}

static void any_question(void **state)
{
    uint64_t d = 9;
    struct search_query q = {.since_ms = 1, .until_ms = 2, .streams = 3, .term_n = 2};
    struct buf text = {0};
    (void)state;
    keys_add(&q.terms[0], 5);
    keys_add(&q.terms[1], 6);
    uid_set_add(&search_query_place(&q, 77)->uids, 3, 9);
    search_query_write(&q, &text);
    for (unsigned i = 0; i < 20000; i++) {
        uint8_t b[200];
        struct search_query back;
        size_t n = buf_len(&text);
        assert_true(n < sizeof b);
        memcpy(b, buf_slice(&text).p, n);
        b[dice(&d, n)] = (uint8_t)dice(&d, 256);
        (void)search_query_read(slice_make(b, dice(&d, n + 1)), &back);
        search_query_close(&back);
    }
    search_query_close(&q);
    buf_close(&text);
}

int main(void)
{
#define TEST(f) cmocka_unit_test_setup_teardown(f, world_make, world_end)
    const struct CMUnitTest tests[] = {
        TEST(over_all_nodes),  TEST(late_news), TEST(a_whole_mailbox),          TEST(back_again),
        TEST(many_recipients), TEST(forged),    cmocka_unit_test(any_question), TEST(lost_notes),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
