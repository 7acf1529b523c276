/* IMAP while bodies are in a bucket that is down: a temporary error, and never NIL, a short literal or a short search result. */
#include "tests/unit/protocol/support_imap_client.h"

#include "base/log.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

#define HEADER "Subject: old\r\nList-Id: news\r\nContent-Transfer-Encoding: base64\r\n\r\n"
#define UNAVAILABLE "a NO [UNAVAILABLE] Some messages are temporarily unavailable, try again later\r\n"

static const struct slice message = SLICE_LITERAL(HEADER "cGluZWFwcGxl\r\n"); /* pineapple */
static struct fake_backend *fb;
static struct imap_client c;
static void (*fake_body_get)(struct backend *b, struct backend_body *op);
static unsigned bucket_reads;

static void select_with(unsigned n)
{
    uint64_t inbox = fake_backend_find(fb, fake_backend_account(fb, "bob@example.org", "secret"), "INBOX");
    for (unsigned i = 0; i < n; i++)
        fake_backend_message(fb, inbox, message, 0, 0);
    imap_client_login(&c, fb, "bob@example.org", "secret");
    imap_client_send(&c, SLICE_LITERAL("s SELECT INBOX\r\n"));
    imap_client_forget(&c);
}

static int setup(void **state)
{
    (void)state;
    log_set_level(LOG_ERROR);
    fb = fake_backend_new();
    fb->readable_bytes = strlen(HEADER);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    imap_client_close(&c);
    fake_backend_free(&fb);
    return 0;
}

static void unreadable_items_are_left_out(void **state)
{
    static const char *const items[] = {"BODY.PEEK[TEXT]", "BODY.PEEK[1]<2.3>", "BINARY.PEEK[1]", "BINARY.SIZE[1]",
                                        "PREVIEW"};
    (void)state;
    select_with(1);
    for (size_t i = 0; i < sizeof items / sizeof *items; i++) {
        char command[100];
        snprintf(command, sizeof command, "a FETCH 1 (%s)\r\n", items[i]);
        imap_client_talk(&c, command, UNAVAILABLE);
        snprintf(command, sizeof command, "a FETCH 1 (BODY.PEEK[HEADER.FIELDS (Subject)] %s)\r\n", items[i]);
        imap_client_send(&c, slice_str(command));
        assert_true(imap_client_saw(&c, " {16}\r\nSubject: old\r\n\r\n)\r\n" UNAVAILABLE));
        imap_client_forget(&c);
    }
    fb->readable_bytes += 4; /* the failure comes while the part is decoded */
    imap_client_talk(&c, "a FETCH 1 (BINARY.PEEK[1])\r\n", "* 1 FETCH (UID 1)\r\n" UNAVAILABLE);
    fb->readable_bytes = 0;
    imap_client_talk(&c, "a FETCH 1 (BINARY.PEEK[1])\r\n",
                     "* 1 FETCH (BINARY[1] {9}\r\npineapple)\r\na OK FETCH completed\r\n");
}

static void failure_inside_a_literal_closes(void **state)
{
    (void)state;
    select_with(1);
    imap_client_send(&c, SLICE_LITERAL("a FETCH 1 BODY.PEEK[]\r\n"));
    assert_false(imap_client_saw(&c, ")\r\n"));
    assert_true(c.s->closing);
}

static void slow_body_get(struct backend *b, struct backend_body *op)
{
    bucket_reads += !op->no_bucket;
    fb->now_ms += op->no_bucket ? 0 : 1000;
    fake_body_get(b, op);
}

static void timeouts_do_not_add_up(void **state)
{
    (void)state;
    select_with(500);
    fake_body_get = fb->mailbox_ops.body_get;
    fb->mailbox_ops.body_get = slow_body_get;
    imap_client_talk(&c, "a FETCH 1:* BODY[TEXT]\r\n", UNAVAILABLE);
    assert_in_range(bucket_reads, 1, 40);
    bucket_reads = 0;
    imap_client_talk(&c, "a SEARCH BODY apple\r\n", UNAVAILABLE);
    assert_in_range(bucket_reads, 1, 8);
    imap_client_talk(&c, "a SEARCH SEEN\r\n", "* SEARCH\r\na OK SEARCH completed\r\n");
}

static void searches_are_complete_or_fail(void **state)
{
    static const char none[] = "* SEARCH\r\na OK SEARCH completed\r\n",
                      one[] = "* SEARCH 1\r\na OK SEARCH completed\r\n";
    (void)state;
    select_with(1);
    imap_client_talk(&c, "a SEARCH HEADER List-Id news\r\n", one);
    imap_client_talk(&c, "a SEARCH HEADER X-None news\r\n", none);
    imap_client_talk(&c, "a SEARCH BODY refrigerator\r\n", UNAVAILABLE);
    imap_client_talk(&c, "a SORT (DATE) UTF-8 NOT BODY refrigerator\r\n", UNAVAILABLE);
    imap_client_talk(&c, "a SEARCH BODY apple\r\n", UNAVAILABLE);
    fb->readable_bytes = 0;
    imap_client_talk(&c, "a SEARCH BODY apple\r\n", one);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(unreadable_items_are_left_out, setup, teardown),
        cmocka_unit_test_setup_teardown(failure_inside_a_literal_closes, setup, teardown),
        cmocka_unit_test_setup_teardown(timeouts_do_not_add_up, setup, teardown),
        cmocka_unit_test_setup_teardown(searches_are_complete_or_fail, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
