/* QRESYNC, by the sections of RFC 7162; and clients that follow it blindly, through lost connections. */
#include "tests/unit/protocol/support_imap_client.h"
#include "tests/unit/support_dice.h"

#include "base/log.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

static struct fake_backend *fb;
static uint64_t inbox;

/* UIDs 1 to 8, with MODSEQ 3 to 10. */
static int setup(void **state)
{
    (void)state;
    log_set_level(LOG_ERROR);
    fb = fake_backend_new();
    inbox = fake_backend_find(fb, fake_backend_account(fb, "bob@example.org", "secret"), "INBOX");
    for (unsigned i = 0; i < 8; i++)
        fake_backend_message(fb, inbox, slice_str("Subject: x\r\n\r\n"), 0, 0);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    fake_backend_free(&fb);
    return 0;
}

static void enabled(struct imap_client *c)
{
    imap_client_login(c, fb, "bob@example.org", "secret");
    imap_client_talk(c, "e ENABLE QRESYNC\r\n", "* ENABLED QRESYNC\r\ne OK ENABLE completed\r\n");
}

/* What comes behind the usual answers to SELECT. */
static void resync(struct imap_client *c, const char *parameters, const char *expect)
{
    char line[200];
    snprintf(line, sizeof line, "s SELECT INBOX (%s)\r\n", parameters);
    imap_client_send(c, slice_str(line));
    static const char last[] = "[MAILBOXID (M2)] Ok\r\n";
    const uint8_t *seen = buf_slice(&c->seen).p, *at = memmem(seen, buf_len(&c->seen), last, strlen(last));
    assert_non_null(at);
    buf_consume(&c->seen, (size_t)(at - seen) + strlen(last));
    imap_client_expect(c, expect);
}

#define SELECTED "s OK [READ-WRITE] SELECT completed\r\n"

/* 3.2.5 */
static void test_select(void **state)
{
    (void)state;
    struct imap_client c;
    imap_client_login(&c, fb, "bob@example.org", "secret");
    imap_client_talk(&c, "a SELECT INBOX (QRESYNC (1002 3))\r\n", "a BAD QRESYNC is not enabled\r\n");
    imap_client_close(&c);
    enabled(&c);
    fake_backend_expunge(fb, inbox, 2); /* 11, */
    fake_backend_expunge(fb, inbox, 3);
    fake_backend_flags(fb, inbox, 1, FLAG_SEEN);
    fake_backend_expunge(fb, inbox, 7); /* 14 */
    resync(&c, "QRESYNC (1002 11)",
           "* VANISHED (EARLIER) 3,7\r\n* 1 FETCH (UID 1 FLAGS (\\Seen) MODSEQ (13))\r\n" SELECTED);
    resync(&c, "CONDSTORE QRESYNC (1002 14)", SELECTED);
    resync(&c, "QRESYNC (1003 1)", SELECTED); /* another UIDVALIDITY */
    /* 3.2.5.1: of the known ones alone */
    resync(&c, "QRESYNC (1002 9 2:6,8)",
           "* VANISHED (EARLIER) 2:3\r\n* 5 FETCH (UID 8 FLAGS () MODSEQ (10))\r\n" SELECTED);
    fake_backend_flags(fb, inbox, 1, 0);
    imap_client_talk(&c, "n NOOP\r\n", "* 1 FETCH (UID 1 FLAGS () MODSEQ (15))\r\nn OK NOOP completed\r\n");
    /* 3.2.5.2: when the server has forgotten */
    fake_backend_prune(fb, inbox);
    resync(&c, "QRESYNC (1002 11)",
           "* VANISHED (EARLIER) 2:3,7\r\n* 1 FETCH (UID 1 FLAGS () MODSEQ (15))\r\n" SELECTED);
    resync(&c, "QRESYNC (1002 11 1:8 (1:3 1,4:5))",
           "* VANISHED (EARLIER) 7\r\n* 1 FETCH (UID 1 FLAGS () MODSEQ (15))\r\n" SELECTED);
    resync(&c, "QRESYNC (1002 11 (1,3 1,4))",
           "* VANISHED (EARLIER) 2:3,7\r\n* 1 FETCH (UID 1 FLAGS () MODSEQ (15))\r\n" SELECTED);
    resync(&c, "QRESYNC (1002 11 2:8 (1,4,9 2,8,20))", "* VANISHED (EARLIER) 2:3,7\r\n" SELECTED);
    /* 7: syntax */
    static const char *const bad[] = {"QRESYNC",
                                      "QRESYNC ()",
                                      "QRESYNC (1002)",
                                      "QRESYNC (1002 3 *)",
                                      "QRESYNC (1002 3 1:*)",
                                      "QRESYNC (1002 3 1:3 (1))",
                                      "QRESYNC (1002 3 $)",
                                      "QRESYNC (1 1) QRESYNC (1 1)"};
    for (size_t i = 0; i < sizeof bad / sizeof *bad; i++) {
        char line[100];
        snprintf(line, sizeof line, "b SELECT INBOX (%s)\r\n", bad[i]);
        imap_client_send(&c, slice_str(line));
        assert_true(imap_client_saw(&c, "b BAD "));
        imap_client_forget(&c);
    }
    imap_client_close(&c);
}

/* 3.2.6 */
static void test_fetch(void **state)
{
    (void)state;
    struct imap_client c;
    enabled(&c);
    imap_client_send(&c, slice_str("s SELECT INBOX\r\n"));
    imap_client_forget(&c);
    fake_backend_expunge(fb, inbox, 2);
    imap_client_talk(&c, "n NOOP\r\n", "* VANISHED 2\r\nn OK NOOP completed\r\n");
    imap_client_talk(&c, "a UID FETCH 1:20 (FLAGS) (CHANGEDSINCE 9 VANISHED)\r\n",
                     "* VANISHED (EARLIER) 2\r\n* 7 FETCH (UID 8 FLAGS () MODSEQ (10))\r\na OK FETCH completed\r\n");
    imap_client_talk(&c, "a UID FETCH 3:* (FLAGS) (VANISHED CHANGEDSINCE 10)\r\n", "a OK FETCH completed\r\n");
    /* the client still has a number for 4: it is told without EARLIER */
    fake_backend_expunge(fb, inbox, 4);
    imap_client_talk(&c, "a UID FETCH 1:5 (FLAGS) (CHANGEDSINCE 10 VANISHED)\r\n",
                     "* VANISHED (EARLIER) 2\r\n* VANISHED 4\r\na OK FETCH completed\r\n");
    /* "n:*" includes the UIDs above the highest one that is left; Dovecot answers the same */
    fake_backend_expunge(fb, inbox, 8);
    imap_client_talk(&c, "n NOOP\r\n", "* VANISHED 8\r\nn OK NOOP completed\r\n");
    imap_client_talk(&c, "a UID FETCH 1:* (FLAGS) (CHANGEDSINCE 10 VANISHED)\r\n",
                     "* VANISHED (EARLIER) 2,4,8\r\na OK FETCH completed\r\n");
    imap_client_talk(&c, "a UID FETCH *:5 (FLAGS) (CHANGEDSINCE 10 VANISHED)\r\n",
                     "* VANISHED (EARLIER) 8\r\na OK FETCH completed\r\n");
    imap_client_talk(&c, "a UID FETCH *,20:* (FLAGS) (CHANGEDSINCE 10 VANISHED)\r\n", "a OK FETCH completed\r\n");
    /* the server has forgotten the expunges, and the session has not heard of the newest message */
    fake_backend_prune(fb, inbox);
    fake_backend_message(fb, inbox, slice_str("Subject: x\r\n\r\n"), 0, 0);
    imap_client_send(&c, slice_str("a UID FETCH 1:* (FLAGS) (CHANGEDSINCE 10 VANISHED)\r\n"));
    assert_true(imap_client_saw(&c, "* VANISHED (EARLIER) 2,4,8\r\n"));
    imap_client_forget(&c);
    imap_client_talk(&c, "a UID FETCH 1 (FLAGS) (VANISHED)\r\n", "a BAD VANISHED requires CHANGEDSINCE\r\n");
    imap_client_talk(&c, "a FETCH 1 (FLAGS) (CHANGEDSINCE 1 VANISHED)\r\n",
                     "a BAD VANISHED requires UID FETCH and ENABLE QRESYNC\r\n");
    imap_client_close(&c);
}

/* 3.2.7, 3.2.9, 3.2.10, 6; RFC 6851 4.4 */
static void test_vanished(void **state)
{
    (void)state;
    struct imap_client c;
    enabled(&c);
    imap_client_send(&c, slice_str("s SELECT INBOX\r\nt STORE 1:4 +FLAGS.SILENT (\\Deleted)\r\n"));
    imap_client_forget(&c);
    imap_client_talk(&c, "a UID EXPUNGE 1\r\n", "* VANISHED 1\r\na OK [HIGHESTMODSEQ 12] EXPUNGE completed\r\n");
    imap_client_talk(&c, "a EXPUNGE\r\n", "* VANISHED 2:4\r\na OK [HIGHESTMODSEQ 13] EXPUNGE completed\r\n");
    imap_client_talk(&c, "a EXPUNGE\r\n", "a OK EXPUNGE completed\r\n");
    fake_backend_expunge(fb, inbox, 5);
    fake_backend_flags(fb, inbox, 6, FLAG_SEEN);
    /* what may not be told now is not skipped either */
    imap_client_talk(&c, "a FETCH 2 (UID MODSEQ)\r\n",
                     "* 2 FETCH (UID 6 MODSEQ (15))\r\n* 2 FETCH (UID 6 FLAGS (\\Seen) MODSEQ (15))\r\n"
                     "* OK [HIGHESTMODSEQ 13] Expunges are pending\r\na OK FETCH completed\r\n");
    imap_client_talk(&c, "a UID SEARCH 1:2\r\n",
                     "* SEARCH 6\r\n* OK [HIGHESTMODSEQ 13] Expunges are pending\r\na OK SEARCH completed\r\n");
    imap_client_talk(&c, "a UID SEARCH UID 1:6\r\n", "* SEARCH 6\r\n* VANISHED 5\r\na OK SEARCH completed\r\n");
    imap_client_send(&c, slice_str("a CREATE T\r\n"));
    imap_client_forget(&c);
    imap_client_send(&c, slice_str("a MOVE 2 T\r\n"));
    assert_true(imap_client_saw(&c, " 7 1] Moved\r\n* VANISHED 7\r\na OK [HIGHESTMODSEQ "));
    imap_client_forget(&c);
    imap_client_close(&c);
}

/* As in Dovecot, VANISHED is followed by the new HIGHESTMODSEQ in IDLE and with NOTIFY. */
static void test_vanished_pushed(void **state)
{
    (void)state;
    struct imap_client c;
    enabled(&c);
    imap_client_send(&c, slice_str("s SELECT INBOX\r\ni IDLE\r\n"));
    imap_client_forget(&c);
    fake_backend_expunge(fb, inbox, 8);
    imap_client_talk(&c, "", "* VANISHED 8\r\n* OK [HIGHESTMODSEQ 11] Highest\r\n");
    imap_client_send(&c, slice_str("DONE\r\nn NOTIFY SET (SELECTED (MessageNew MessageExpunge FlagChange))\r\n"));
    imap_client_forget(&c);
    fake_backend_expunge(fb, inbox, 1);
    imap_client_talk(&c, "", "* VANISHED 1\r\n* OK [HIGHESTMODSEQ 12] Highest\r\n");
    imap_client_close(&c);
}

/* ---- a client that believes what it is told ---- */

enum { UIDS = 400 };
struct follower {
    struct imap_client c;
    bool has[UIDS];
    unsigned flags[UIDS];
    unsigned long exists;
    unsigned long long known, seen,
        said; /* MODSEQs: to go on from; highest, and HIGHESTMODSEQ, since the last tagged line */
};

static void vanished(struct follower *f, const char *set, bool earlier)
{
    while (*set >= '0' && *set <= '9') {
        char *end;
        unsigned long first = strtoul(set, &end, 10), last = *end == ':' ? strtoul(end + 1, &end, 10) : first;
        for (; first <= last; first++) {
            assert_true(earlier || f->has[first]);
            f->exists -= !earlier;
            f->has[first] = false;
        }
        set = *end == ',' ? end + 1 : end;
    }
}

static void line_read(struct follower *f, const char *line)
{
    unsigned long n, uid;
    unsigned long long modseq;
    char word[20], flags[100] = "";
    const char *code = strstr(line, "[HIGHESTMODSEQ ");
    if (code != NULL)
        f->said = strtoull(code + 15, NULL, 10);
    if (strncmp(line, "* VANISHED (EARLIER) ", 21) == 0) {
        vanished(f, line + 21, true);
    } else if (strncmp(line, "* VANISHED ", 11) == 0) {
        vanished(f, line + 11, false);
    } else if (sscanf(line, "* %lu FETCH (UID %lu FLAGS (%99[^)]) MODSEQ (%llu", &n, &uid, flags, &modseq) == 4 ||
               sscanf(line, "* %lu FETCH (UID %lu FLAGS () MODSEQ (%llu", &n, &uid, &modseq) == 3) {
        assert_in_range(n, 1, f->exists);
        f->has[uid] = true;
        f->flags[uid] = (strstr(flags, "Seen") ? 1U : 0) + (strstr(flags, "Flagged") ? 2U : 0);
        f->seen = modseq > f->seen ? modseq : f->seen;
    } else if (sscanf(line, "* %lu %19s", &n, word) == 2 && strcmp(word, "EXISTS") == 0) {
        f->exists = n;
    } else if (strncmp(line, "z ", 2) == 0) { /* 6 */
        assert_true(strncmp(line, "z BAD", 5) != 0);
        unsigned long long now = f->said ? f->said : f->seen;
        f->known = now > f->known || f->said ? now : f->known;
        f->said = f->seen = 0;
    }
}

static void tell(struct follower *f, const char *command)
{
    imap_client_send(&f->c, slice_str(command));
    buf_append_byte(&f->c.seen, 0);
    const char *line = (const char *)buf_slice(&f->c.seen).p;
    for (; line != NULL && *line != 0; line = strchr(line, '\n') ? strchr(line, '\n') + 1 : NULL)
        line_read(f, line);
    imap_client_forget(&f->c);
}

static unsigned last_of(const struct follower *f)
{
    unsigned uid = UIDS - 1;
    while (uid > 0 && !f->has[uid])
        uid--;
    return uid;
}

static unsigned count_of(const struct follower *f)
{
    unsigned n = 0;
    for (unsigned uid = 0; uid < UIDS; uid++)
        n += f->has[uid];
    return n;
}

static void others_change(uint64_t *seed)
{
    struct backend_view *v = fb->backend.mailbox->view_open(&fb->backend, 1);
    struct message_info m;
    uint32_t uid = 1 + (uint32_t)dice(seed, 60);
    bool is = v->ops->message_get(v, inbox, uid, &m) == 0;
    v->ops->close(v);
    if (!is)
        fake_backend_message(fb, inbox, slice_str("Subject: x\r\n\r\n"), 0, 0);
    else if (dice(seed, 3) == 0)
        fake_backend_expunge(fb, inbox, uid);
    else
        fake_backend_flags(fb, inbox, uid, dice(seed, 2) ? FLAG_SEEN : FLAG_FLAGGED);
    if (dice(seed, 60) == 0)
        fake_backend_prune(fb, inbox);
}

static void same(const struct follower *f)
{
    struct backend_view *v = fb->backend.mailbox->view_open(&fb->backend, 1);
    struct message_info m;
    for (uint32_t uid = 1; uid < UIDS; uid++) {
        bool is = v->ops->message_get(v, inbox, uid, &m) == 0;
        assert_int_equal(f->has[uid], is);
        if (is)
            assert_int_equal(f->flags[uid], (m.flags & FLAG_SEEN ? 1 : 0) + (m.flags & FLAG_FLAGGED ? 2 : 0));
    }
    v->ops->close(v);
}

/* Whatever happens, and whenever the connection is lost, the next SELECT brings the client to where the mailbox is. */
static void test_followers(void **state)
{
    static const char *const commands[] = {
        "z NOOP\r\n",
        "z FETCH 1:* (UID FLAGS MODSEQ)\r\n",
        "z UID FETCH 1:* (FLAGS MODSEQ)\r\n",
        "z UID STORE 1:9 +FLAGS (\\Seen)\r\n",
        "z UID SEARCH MODSEQ 3\r\n",
        "z SEARCH 1:2\r\n",
    };
    (void)state;
    uint64_t seed = 11;
    for (unsigned round = 0; round < 300; round++) {
        struct follower f = {0};
        setup(NULL);
        for (unsigned session = 0; session < 15; session++) {
            char line[100];
            enabled(&f.c);
            snprintf(line, sizeof line, "z SELECT INBOX (QRESYNC (1002 %llu))\r\n", f.known);
            bool again = f.known > 0;
            tell(&f, again ? line : "z SELECT INBOX\r\n");
            if (again)
                same(&f);
            else
                tell(&f, "z UID FETCH 1:* (FLAGS MODSEQ)\r\n");
            for (uint64_t i = dice(&seed, 8); i > 0; i--) {
                for (uint64_t n = dice(&seed, 4); n > 0; n--)
                    others_change(&seed);
                if (f.exists > 0)
                    tell(&f, commands[dice(&seed, sizeof commands / sizeof *commands)]);
                if (f.exists > count_of(&f)) {
                    snprintf(line, sizeof line, "z UID FETCH %u:* (FLAGS MODSEQ)\r\n", last_of(&f) + 1);
                    tell(&f, line);
                }
            }
            others_change(&seed);
            imap_client_close(&f.c);
        }
        teardown(NULL);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_select, setup, teardown),
        cmocka_unit_test_setup_teardown(test_fetch, setup, teardown),
        cmocka_unit_test_setup_teardown(test_vanished, setup, teardown),
        cmocka_unit_test_setup_teardown(test_vanished_pushed, setup, teardown),
        cmocka_unit_test(test_followers),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
