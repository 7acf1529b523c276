/* Mail at another server: what Dovecot writes beside it, folders that somebody else owns, replies of IMAP servers. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include "ctl/accounts.h"
#include "ctl/source/reply.h"
#include "ctl/source/source.h"
#include "ctl/source/uidlist.h"
#include "protocol/admin/uidl.h"
#include "protocol/backend.h"
#include "protocol/backend.h"
#include "tests/unit/support_folder.h"

#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

static void test_uidlist(void **state)
{
    static const struct {
        const char *text, *head, *entries;
    } cases[] = {
        {"3 V1466 N412 Gabc\n17 W812 :146.M1.h,S=8\n18 :b:2,S\n", "1466 412 ", "17=146.M1.h,S=8 18=b "},
        {"3 N5 V7 P%u\n1 Pold S1 :a b\n2 P :c\n", "7 5 %u", "1=a b(old) 2=c() "},
        {"1 1466 412\n17 a:2,S\n19 b\n", "1466 412 ", "17=a 19=b "},
        {"3 V1 N2\n0 :a\nx :b\n\n5\n5 :\n5 W1\n4294967295 :c\n6 :d", "1 2 ", "6=d "},
        {"3 V0 N2\n", NULL, NULL},
        {"3 V1\n", NULL, NULL},
        {"2 1 2\n", NULL, NULL},
        {"3 V99999999999 N1\n", NULL, NULL},
        {"", NULL, NULL},
    };
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct uidlist u;
        struct uidlist_entry e;
        char head[100];
        struct buf b = {0};
        assert_int_equal(uidlist_begin(&u, slice_str(cases[i].text)), cases[i].head != NULL);
        if (!cases[i].head)
            continue;
        snprintf(head, sizeof head, "%u %u %.*s", u.uidvalidity, u.uidnext, (int)u.uidl_format.n,
                 u.uidl_format.n ? (const char *)u.uidl_format.p : "");
        assert_string_equal(head, cases[i].head);
        while (uidlist_next(&u, &e)) {
            buf_printf(&b, "%u=%.*s", e.uid, (int)e.file.n, (const char *)e.file.p);
            if (e.has_uidl)
                buf_printf(&b, "(%.*s)", (int)e.uidl.n, e.uidl.n ? (const char *)e.uidl.p : "");
            buf_append_byte(&b, ' ');
        }
        buf_append_byte(&b, 0);
        assert_string_equal((const char *)buf_slice(&b).p, cases[i].entries);
        buf_close(&b);
    }
}

static void test_names(void **state)
{
    struct maildir_name n = maildir_name_parse("1466.M1P2.host,S=800:2,FRSac");
    struct slice words[UIDLIST_KEYWORDS];
    (void)state;
    assert_true(slice_eq(n.base, slice_str("1466.M1P2.host,S=800")));
    assert_int_equal(n.flags, FLAG_FLAGGED | FLAG_ANSWERED | FLAG_SEEN);
    assert_int_equal(n.keywords, 5);
    n = maildir_name_parse("a:1,S");
    assert_true(n.flags == 0 && slice_eq(n.base, slice_str("a")));
    assert_int_equal(maildir_name_parse("a:2,DT,extra=S").flags, FLAG_DRAFT | FLAG_DELETED);
    keywords_parse(slice_str("0 $Forwarded\n25 last\n26 none\nx y\n1\n"), words);
    assert_true(slice_eq(words[0], slice_str("$Forwarded")) && slice_eq(words[25], slice_str("last")));
    assert_int_equal(words[1].n, 0);
}

static void expect_subscriptions(const char *text, const char *want)
{
    struct subscriptions s;
    struct buf name = {0}, all = {0};
    subscriptions_begin(&s, slice_str(text));
    while (subscriptions_next(&s, &name)) {
        buf_append_slice(&all, buf_slice(&name));
        buf_append_byte(&all, '|');
    }
    buf_append_byte(&all, 0);
    assert_string_equal((const char *)buf_slice(&all).p, want);
    buf_close(&name);
    buf_close(&all);
}

static void test_subscriptions(void **state)
{
    (void)state;
    expect_subscriptions("Sent\n\nWork.2024\n", "Sent|Work.2024|");
    expect_subscriptions("V\t2\n\nSent\nWork\t2024\nodd\001tname\n", "Sent|Work/2024|odd\tname|");
    expect_subscriptions("V\t2\n\n\001", "\001|");
    expect_subscriptions("", "");
}

static void test_uidl(void **state)
{
    static const struct {
        const char *format, *want;
    } cases[] = {{"%08Xu%08Xv", "0000001100000abc"},
                 {"%v.%u", "2748.17"},
                 {"%f", "a.b"},
                 {"UID%u-%v", "UID17-2748"},
                 {"%g", NULL},
                 {"%999999999999u", NULL},
                 {"%", NULL},
                 {"plain", "plain"}};
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct buf b = {0};
        bool known = uidl_expand(slice_str(cases[i].format), 17, 0xabc, slice_str("a.b"), &b);
        assert_int_equal(known, cases[i].want != NULL);
        assert_true(!known || slice_eq(buf_slice(&b), slice_str(cases[i].want)));
        buf_close(&b);
    }
}

/* ---- a Maildir that its owner may write to ---- */

struct seen {
    struct buf text;
    const struct source *s;
};

static int note(void *arg, const struct source_message *m, const struct source_text *t)
{
    struct seen *seen = arg;
    buf_printf(&seen->text, "%u", m->uid);
    if (t->error)
        buf_append_str(&seen->text, "!");
    else
        buf_printf(&seen->text, "=%.*s", (int)slice_find(t->octets, '\r'), (const char *)t->octets.p);
    for (unsigned k = 0; k < seen->s->keyword_n; k++)
        if (m->keywords && keyword_set_has(m->keywords, k))
            buf_printf(&seen->text, " %s", seen->s->keyword[k]);
    buf_append_str(&seen->text, m->uidl[0] ? " u; " : "; ");
    return 0;
}

static void expect_messages(struct source *s, const char *name, const char *want)
{
    struct seen seen = {.s = s};
    struct err_detail e;
    for (size_t i = 0; i < s->mailbox_n; i++) {
        if (strcmp(s->mailbox[i].name, name) != 0)
            continue;
        assert_int_equal(source_select(s, &s->mailbox[i], &e), 0);
        assert_int_equal(source_read(s, 0, s->message_n, note, &seen, &e), 0);
        buf_append_byte(&seen.text, 0);
        assert_string_equal((const char *)buf_slice(&seen.text).p, want);
        buf_close(&seen.text);
        return;
    }
    fail_msg("no mailbox %s", name);
}

static int open_source(const char *path, bool last, struct source **s_r)
{
    struct err_detail e;
    return source_open(&(struct source_config){.from = path, .message_max = 1000, .last = last}, s_r, &e);
}

static void test_maildir(void **state)
{
    const char *dir = folder_make();
    struct source *s;
    (void)state;
    assert_int_equal(open_source(dir, false, &s), ERR_NOTFOUND); /* no Maildir */
    shell_in(dir, "mkdir -p cur new tmp .Work.2024/cur '.Entw&APw-rfe/cur' Deep/er/cur .none");
    shell_in(
        dir,
        "printf 'one\\n' >cur/a:2,Sb; printf 'two\\r\\n' >cur/b:2,; printf 'three\\n' >new/c; printf 'four\\n' >new/d");
    shell_in(dir, "printf '3 V9 N20\\n5 :a\\n3 :b\\n7 Px :c\\n8 :gone\\n9 :big\\n10 :link\\n11 :pipe\\n12 :packed\\n' "
                  ">dovecot-uidlist");
    shell_in(dir, "printf '1 Later\\n' >dovecot-keywords; printf 'V\\t2\\n\\nWork\\t2024\\n' >subscriptions");
    /* What its owner would like to have read by root. */
    shell_in(dir, "ln -s /etc/passwd cur/link; ln -s / .Root; ln -s /etc .etc; mkfifo cur/pipe");
    shell_in(dir, "head -c 2000 /dev/zero >cur/big; printf '\\037\\213xx' >cur/packed");
    assert_int_equal(open_source(dir, false, &s), 0);
    assert_int_equal(s->mailbox_n, 5);
    for (size_t i = 0; i < s->mailbox_n; i++)
        assert_int_equal(s->mailbox[i].subscribed, strcmp(s->mailbox[i].name, "Work/2024") == 0);
    for (size_t i = 0; i < s->mailbox_n; i++) /* clients go on filing drafts there */
        assert_int_equal(s->mailbox[i].use, strncmp(s->mailbox[i].name, "Entw", 4) == 0 ? USE_DRAFTS : USE_NONE);
    expect_messages(s, "INBOX", "3=two; 5=one Later; 7=three u; 9!; 10!; 11!; 12!; ");
    assert_true(s->uidvalidity == 9 && s->uidnext == 20 && s->waiting == 1);
    expect_messages(s, "Entw\xc3\xbcrfe", "");
    expect_messages(s, "Deep/er", "");
    assert_int_equal(s->uidvalidity, 0);
    /* Somebody marks it as read between two looks. */
    assert_int_equal(source_select(s, &s->mailbox[0], &(struct err_detail){0}), 0);
    shell_in(dir, "mv cur/b:2, cur/b:2,S; rm cur/a:2,Sb");
    struct seen seen = {.s = s};
    assert_int_equal(source_read(s, 0, 2, note, &seen, &(struct err_detail){0}), 0);
    assert_true(slice_eq(buf_slice(&seen.text), slice_str("3=two; ")));
    buf_close(&seen.text);
    source_close(&s);
    assert_int_equal(open_source(dir, true, &s), 0);
    expect_messages(s, "INBOX", "3=two; 7=three u; 9!; 10!; 11!; 12!; 20=four; ");
    assert_true(s->uidnext == 21 && s->waiting == 0);
    source_close(&s);
    const struct source_config pop3 = {.from = dir, .message_max = 1000, .uidl_format = "%v.%u-%f"};
    assert_int_equal(source_open(&pop3, &s, &(struct err_detail){0}), 0);
    assert_int_equal(source_select(s, &s->mailbox[0], &(struct err_detail){0}), 0);
    assert_string_equal(s->message[0].uidl, "9.3-b");
    assert_string_equal(s->message[1].uidl, "x"); /* its own */
    source_close(&s);
    shell_in(dir, "echo nonsense >dovecot-uidlist");
    assert_int_equal(open_source(dir, true, &s), 0);
    assert_int_equal(source_select(s, &s->mailbox[0], &(struct err_detail){0}), ERR_CORRUPT);
    source_close(&s);
    folder_remove(dir);
}

/* A user's link to somebody else's mail: root would read it for him. */
static void test_links(void **state)
{
    const char *dir = folder_make();
    struct source *s;
    (void)state;
    shell_in(
        dir,
        "mkdir -p real/cur far; printf 'From a\n\nx\n' >box; ln -s real own; ln -s ../own far/on; ln -s loop loop");
    assert_int_equal(open_source(path_in(dir, "far/on"), false, &s), 0);
    source_close(&s);
    assert_int_equal(open_source(path_in(dir, "loop"), false, &s), ERR_NOTFOUND);
    if (geteuid() == 0) {
        shell_in(dir, "ln -s real his; ln -s box hisbox; ln -s his by; chown -h 12345 his hisbox");
        static const char *const names[] = {"his", "by", "his/../real", "hisbox"};
        for (size_t i = 0; i < sizeof names / sizeof names[0]; i++)
            assert_int_equal(open_source(path_in(dir, "%s", names[i]), false, &s), ERR_DENIED);
    }
    folder_remove(dir);
}

static void test_locked_mbox(void **state)
{
    const char *dir = folder_make();
    struct source *s;
    (void)state;
    shell_in(dir, "printf 'From a Fri Mar  1 10:00:00 2019\\nSubject: a\\n\\nx\\n' >box");
    int fd = open(path_in(dir, "box"), O_RDWR | O_CLOEXEC);
    assert_int_equal(fcntl(fd, F_OFD_SETLK, &(struct flock){.l_type = F_WRLCK, .l_whence = SEEK_SET}), 0);
    assert_int_equal(open_source(path_in(dir, "box"), false, &s), ERR_BUSY);
    close(fd);
    assert_int_equal(open_source(path_in(dir, "box"), false, &s), 0);
    source_close(&s);
    folder_remove(dir);
}

/* ---- IMAP ---- */

static void report_collect(void *arg, enum source_event event, const char *what, const char *why)
{
    assert_int_equal(event, SOURCE_NOTE);
    buf_printf(arg, "%s: %s", what, why);
}

static void test_repeated_uid(void **state)
{
    static const uint32_t listed[] = {3, 9, 3, 5};
    struct buf reports = {0};
    struct source s = {.config = {.report = report_collect, .report_arg = &reports},
                       .selected = &(struct source_mailbox){.where = "Work"}};
    (void)state;
    for (size_t i = 0; i < sizeof listed / sizeof listed[0]; i++)
        source_message_add(&s, listed[i]);
    source_messages_sort(&s);
    assert_int_equal(s.message_n, 3);
    assert_true(s.message[0].uid == 3 && s.message[1].uid == 5 && s.message[2].uid == 9);
    assert_true(slice_eq(buf_slice(&reports),
                         slice_str("Work: UID 3 is listed more than once: one message is imported for it")));
    mem_free(s.message);
    buf_close(&reports);
}

static void test_reply(void **state)
{
    struct arena a = {0};
    struct reply r = {
        slice_str("12 FETCH (UID 17 X (a (b \"c)\" {2}\r\n)) d)) FLAGS (\\Seen) Y \"q\\\"x\" NIL {99}\r\nshort"), &a};
    (void)state;
    assert_true(reply_number(&r) == 12 && reply_word(&r, "fetch") && reply_char(&r, '('));
    assert_true(!reply_word(&r, "UI") && reply_word(&r, "UID") && reply_number(&r) == 17 && reply_word(&r, "X"));
    reply_skip(&r);
    assert_true(reply_word(&r, "FLAGS"));
    reply_skip(&r);
    assert_true(reply_word(&r, "Y") && slice_eq(reply_string(&r), slice_str("q\"x")));
    assert_int_equal(reply_string(&r).n, 0);
    assert_true(slice_eq(reply_string(&r), slice_str("short")) && r.in.n == 0);
    reply_skip(&r);
    /* Brackets without an end, and an end without a beginning. */
    char deep[5000];
    memset(deep, '(', sizeof deep);
    r.in = slice_make(deep, sizeof deep);
    reply_skip(&r);
    assert_int_equal(r.in.n, 0);
    r.in = slice_str(")");
    reply_skip(&r);
    assert_int_equal(r.in.n, 1);
    /* Nothing that there is a word for: whoever reads up to a bracket comes to an end. */
    r.in = slice_str("\001 x)");
    reply_skip(&r);
    assert_int_equal(r.in.n, 0);
    arena_close(&a);
}

/* ---- who moves ---- */

static void test_accounts(void **state)
{
    static const struct {
        const char *text, *want; /* want NULL: refused */
    } cases[] = {
        {"user\nann@x.org\r\n\nbob@y.org\n",
         "ann@x.org,/m/x.org/ann,ann@x.org*master,pw;bob@y.org,/m/y.org/bob,bob@y.org*master,pw;"},
        {"User, login,password\nann@x.org,\"a,\"\"b\",\n", "ann@x.org,/m/x.org/ann,a,\"b,pw;"},
        {"user,from\na@x,/other/%n\n", "a@x,/other/a,a@x*master,pw;"},
        {"user\na,b\n", NULL},
        {"user\n\"a\n", NULL},
        {"user\n\"a\"b\n", NULL},
        {"from\n/x\n", NULL},
        {"user\n", NULL},
        {"", NULL},
    };
    const struct moving otherwise = {.from = "/m/%d/%n", .login = "%u*master", .password = "pw"};
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct accounts a = {0};
        struct err_detail e;
        struct buf b = {0};
        int rc = accounts_parse(&a, slice_str(cases[i].text), &otherwise, &e);
        assert_int_equal(rc, cases[i].want ? 0 : ERR_INVALID);
        for (size_t k = 0; k < a.n; k++)
            buf_printf(&b, "%s,%s,%s,%s;", a.at[k].account, a.at[k].from, a.at[k].login, a.at[k].password);
        if (cases[i].want)
            assert_true(slice_eq(buf_slice(&b), slice_str(cases[i].want)));
        buf_close(&b);
        accounts_close(&a);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_uidlist),      cmocka_unit_test(test_names),   cmocka_unit_test(test_subscriptions),
        cmocka_unit_test(test_uidl),         cmocka_unit_test(test_maildir), cmocka_unit_test(test_reply),
        cmocka_unit_test(test_accounts),     cmocka_unit_test(test_links),   cmocka_unit_test(test_locked_mbox),
        cmocka_unit_test(test_repeated_uid),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
