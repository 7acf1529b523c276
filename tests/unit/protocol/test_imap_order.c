/* Orders that are remembered: the answers are those without them, whatever came and went, and few messages are read. */
#include "tests/unit/protocol/support_imap_client.h"
#include "tests/unit/support_dice.h"

#include "base/log.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

#define ANY(words) words[dice(&seed, sizeof words / sizeof *words)]

static struct fake_backend *fb;
static uint64_t inbox, seed;
static uint32_t top;
static struct imap_client clients[2];

static void mails_add(uint64_t n)
{
    static const char *const subjects[] = {"", "a", "Re: a", "ab", "B", "[l] b", "c"};
    for (; n > 0; n--) {
        char text[200];
        const char *subject = ANY(subjects);
        unsigned number = (unsigned)dice(&seed, 12);
        snprintf(text, sizeof text, "Subject: %s\r\nFrom: u%u@x\r\nMessage-ID: <%u@x>\r\nReferences: <%u@x>\r\n\r\n",
                 subject, number, number, number / 2);
        top = fake_backend_message(fb, inbox, slice_str(text), 0, (int64_t)dice(&seed, 50) * 1000);
    }
}

static bool is_there(uint32_t uid)
{
    return fake_backend_body(fb, inbox, uid).n > 0;
}

static void say(struct imap_client *c, const char *line)
{
    imap_client_forget(c);
    imap_client_send(c, slice_str(line));
    assert_true(imap_client_saw(c, "a OK"));
}

static void start(uint64_t mails)
{
    fb = fake_backend_new();
    inbox = fake_backend_find(fb, fake_backend_account(fb, "bob@example.org", "secret"), "INBOX");
    mails_add(mails);
    for (unsigned i = 0; i < 2; i++) {
        imap_client_login(&clients[i], fb, "bob@example.org", "secret");
        say(&clients[i], "a SELECT INBOX\r\n");
    }
}

static void end(void)
{
    for (unsigned i = 0; i < 2; i++)
        imap_client_close(&clients[i]);
    fake_backend_free(&fb);
}

/* The second client has nothing remembered, and a key for which each message is looked at. Returns the summaries read for the first. */
static unsigned compare(const char *command)
{
    char line[300];
    unsigned before = fb->summaries;
    snprintf(line, sizeof line, "a %s\r\nb SEARCH $\r\n", command);
    say(&clients[0], line);
    unsigned read = fb->summaries - before;
    fb->forgetful = true;
    snprintf(line, sizeof line, "a %s LARGER 1\r\nb SEARCH $\r\n", command);
    say(&clients[1], line);
    fb->forgetful = false;
    if (!slice_eq(buf_slice(&clients[0].seen), buf_slice(&clients[1].seen)))
        fail_msg("%s", command);
    return read;
}

static void catch_up(void)
{
    for (unsigned i = 0; i < 2; i++)
        say(&clients[i], "a NOOP\r\n");
}

static void change(void)
{
    uint64_t what = dice(&seed, 4), n = dice(&seed, 20) == 0 ? 150 : dice(&seed, 4);
    if (what == 0)
        mails_add(n);
    for (; n > 0; n--) {
        uint32_t uid = 1 + (uint32_t)dice(&seed, top);
        if (what == 1 && is_there(uid))
            fake_backend_expunge(fb, inbox, uid);
        if (what == 2 && is_there(uid))
            fake_backend_flags(fb, inbox, uid, dice(&seed, 30) == 0 ? FLAG_DELETED : FLAG_SEEN);
    }
    fake_backend_run(fb);
}

static void test_histories(void **state)
{
    (void)state;
    static const char *const uids[] = {"", "UID "}, *const threads[] = {"REFERENCES", "ORDEREDSUBJECT"};
    static const char *const orders[] = {"SUBJECT", "REVERSE SUBJECT", "FROM REVERSE DATE", "REVERSE DATE FROM"};
    static const char *const keys[] = {"ALL", "ALL", "UNDELETED", "UNSEEN", "SEEN", "UID 20:90", "DRAFT", "MODSEQ 9"};
    static const char *const returns[] = {"",
                                          "",
                                          "RETURN () ",
                                          "RETURN (MIN MAX COUNT) ",
                                          "RETURN (PARTIAL 3:20) ",
                                          "RETURN (SAVE MAX PARTIAL -2:-9) ",
                                          "RETURN (MIN PARTIAL 70:200) "};
    for (uint64_t history = 1; history <= 20; history++) {
        seed = history;
        start(1 + dice(&seed, 200));
        for (unsigned i = 0; i < 100; i++) {
            char command[200];
            const char *uid = ANY(uids), *key = ANY(keys), *options = ANY(returns);
            uint64_t what = dice(&seed, 8);
            change();
            if (what == 0)
                snprintf(command, sizeof command, "%sSEARCH %s%s", uid, options, key);
            else if (what < 3)
                snprintf(command, sizeof command, "%sTHREAD %s UTF-8 %s", uid, ANY(threads), key);
            else
                snprintf(command, sizeof command, "%sSORT %s(%s) UTF-8 %s", uid, options, ANY(orders), key);
            compare(command);
        }
        end();
    }
}

static void test_few_are_read(void **state)
{
    (void)state;
    static const char sort[] = "UID SORT (SUBJECT) UTF-8 ALL", thread[] = "UID THREAD REFERENCES UTF-8 ALL";
    seed = 1;
    start(1000);
    assert_int_equal(compare(thread), 1000);
    assert_int_equal(compare(thread), 0);
    assert_int_equal(compare(sort), 1000);
    assert_int_equal(compare("SORT (SUBJECT) UTF-8 1:5"), 5);
    fake_backend_expunge(fb, inbox, 7);
    fake_backend_run(fb);
    assert_int_equal(compare(sort), 0);
    mails_add(2);
    catch_up();
    assert_in_range(compare(sort), 2, 2 * 11);
    assert_int_equal(compare(sort), 0);
    end();
}

/* So many that each step takes more than one piece. */
static void test_pieces(void **state)
{
    (void)state;
    seed = 1;
    start(52000);
    say(&clients[0], "a UID SORT RETURN (MIN) (DATE) UTF-8 ALL\r\n");
    fake_backend_expunge(fb, inbox, 7);
    mails_add(400);
    catch_up();
    assert_in_range(compare("SORT (DATE) UTF-8 NOT 100:200"), 4000, 400 * 17);
    end();
}

static struct backend_view *(*view_open)(struct backend *b, uint64_t account);
static unsigned views_left;

static struct backend_view *view_open_late(struct backend *b, uint64_t account)
{
    if (--views_left == 0)
        for (uint32_t uid = 1; uid <= 45; uid++)
            fake_backend_expunge(fb, inbox, uid);
    return view_open(b, account);
}

static void test_expunged_meanwhile(void **state)
{
    (void)state;
    for (unsigned views = 1; views <= 3; views++) {
        seed = 1;
        start(100);
        compare("UID SORT (SUBJECT) UTF-8 ALL");
        mails_add(3);
        catch_up();
        view_open = fb->mailbox_ops.view_open;
        fb->mailbox_ops.view_open = view_open_late;
        views_left = views;
        say(&clients[0], "a UID SORT RETURN (COUNT) (SUBJECT) UTF-8 ALL\r\n");
        assert_true(imap_client_saw(&clients[0], "COUNT 58\r\n"));
        catch_up();
        assert_int_equal(compare("UID SORT (SUBJECT) UTF-8 ALL"), 0);
        end();
    }
}

int main(void)
{
    log_set_level(LOG_ERROR);
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_histories),
        cmocka_unit_test(test_few_are_read),
        cmocka_unit_test(test_pieces),
        cmocka_unit_test(test_expunged_meanwhile),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
