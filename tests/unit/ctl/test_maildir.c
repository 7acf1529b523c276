/* Maildirs as servers and clients lay them out. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include "tests/unit/ctl/support_tree.h"
#include "tests/unit/support_folder.h"

#include <stdio.h>

static const char *subscribed(const struct source *s)
{
    static char names[200];
    names[0] = '\0';
    for (size_t i = 0; i < s->mailbox_n; i++)
        if (s->mailbox[i].subscribed)
            snprintf(names + strlen(names), sizeof names - strlen(names), "%s;", s->mailbox[i].name);
    return names;
}

static void test_flags_in_names(void **state)
{
    const char *dir = folder_make();
    (void)state;
    tree_message(dir, "cur/1.a.host!2,S", "a");
    tree_message(dir, "cur/2.b.host;2,FS", "b");
    tree_message(dir, "cur/3.c.host:2,PS", "c");
    tree_message(dir, "new/4.d.host:2,RS", "d");
    tree_message(dir, "cur/5.e.host\uf0222,DT", "e");
    tree_message(dir, "cur/10.f.host!2,S:2,F", "f");
    tree_message(dir, "cur/.DS_Store", "no");
    tree_message(dir, "tmp/6.g.host", "no");
    tree_expect(dir, "INBOX: a S, b FS, c S $Forwarded, d RS, e DT, f F", "");
    tree_file(dir, "dovecot-uidlist",
              "\xef\xbb\xbf"
              "3 V7 N20\r\n8 :2.b.host\r\n9 :10.f.host!2,S\r\n");
    tree_expect(dir, "INBOX: b #8 FS, f #9 F, a #20 S, c #21 S $Forwarded, d #22 RS, e #23 DT", "");
}

static void test_missing_directories(void **state)
{
    const char *dir = folder_make();
    (void)state;
    tree_message(dir, ".Lists/new/2.b.host", "b");
    tree_file(dir, ".Empty/dovecot-uidlist", "3 V5 N9\n");
    tree_expect(dir, "Empty:; Lists: b", "");
    tree_message(dir, "cur/1.a.host:2,S", "a");
    tree_expect(dir, "INBOX: a S; Empty:; Lists: b", "");
    assert_string_equal(subscribed(tree_import(dir)->source), "INBOX;Lists;");
}

static void test_layouts(void **state)
{
    static const struct {
        const char *paths[4], *mail;
    } cases[] = {
        /* Dovecot */
        {{"cur/1", ".Work/cur/1", ".Work.2019/cur/1"}, "INBOX: x; Work: x; Work/2019: x"},
        {{"cur/1", "example.com/cur/1", "Work/2019/cur/1"}, "INBOX: x; Work/2019: x; example.com: x"},
        {{"cur/1", ".Work.directory/cur/1", ".sieve/cur/1"}, "INBOX: x; Work/directory: x; sieve: x"},
        {{"dovecot-uidlist.lock", "maildirsize", "new/.keep", "tmp/1"}, "INBOX:"},
        {{"maildirfolder.lock", "INBOX/cur/1", "sieve/2019/cur/1"}, "INBOX: x; sieve/2019: x"},
        /* KMail */
        {{"cur/1", "Work/cur/1", ".Work.directory/2019/cur/1"}, "INBOX: x; Work: x; Work/2019: x"},
        {{"inbox/cur/1", ".inbox.directory/.v1.2.directory/Old/new/1.host"}, "INBOX: x; INBOX/v1.2/Old: x"},
        /* mbsync: Verbatim, Maildir++, Legacy, and Flatten */
        {{"Inbox/cur/1", "Inbox/sub/cur/1", "top/v1.2/cur/1", "Mail/cur/1"},
         "INBOX: x; INBOX/sub: x; Mail: x; top/v1.2: x"},
        {{"cur/1", "..sub.subsub/cur/1", ".top.sub/cur/1"}, "INBOX: x; INBOX/sub/subsub: x; top/sub: x"},
        {{"INBOX/cur/1", "INBOX/.sub/cur/1", "top/.sub/.v1.2/cur/1"}, "INBOX: x; INBOX/sub: x; top/sub/v1.2: x"},
        {{"INBOX/cur/1", "INBOX.Sent/cur/1", "[Gmail].Spam/cur/1", "example.com/cur/1"},
         "INBOX: x; INBOX/Sent: x; [Gmail]/Spam: x; example.com: x"},
        /* offlineimap */
        {{"INBOX/new/1_0.2.h,U=1,FMD5=7e:2,", "Work.2019/cur/1_1.2.h,U=1,FMD5=8f:2,"}, "INBOX: x; Work/2019: x"},
        /* Thunderbird */
        {{"Inbox/cur/1.eml", "Work.sbd/2019/cur/1.eml"}, "INBOX: x; Work/2019: x"},
        /* folders named like the parts of a Maildir */
        {{"INBOX/cur/1", "Work/cur/1", "Work/tmp/cur/1", "Work/new/cur/1"},
         "INBOX: x; Work: x; Work/new: x; Work/tmp: x"},
        {{"INBOX/cur/1", "new/cur/1", "tmp/cur/1", "cur/cur/1"}, "INBOX: x; cur: x; new: x; tmp: x"},
        {{"cur/1", "cur/cur/1", "tmp/sub/cur/1", ".imap/cur/1"}, "INBOX: x; cur: x; imap: x; tmp/sub: x"},
        {{"new/1.host", "new/new/2.host", "new/dovecot.index.log"}, "INBOX: x; new: x"},
        {{"Work/new/a.eml", "Work/tmp/a.eml"}, "Work/new: x; Work/tmp: x"},
        {{"Inbox/a.eml", "cur/a.eml", "new/a.eml", "tmp/a.eml"}, "INBOX: x; cur: x; new: x; tmp: x"},
        {{"Work/cur/a.eml", "Work/old/a.eml"}, "Work/cur: x; Work/old: x"},
        /* encodings */
        {{"cur/1", ".Entw&APw-rfe/cur/1", ".R&D/cur/1", ".已发送/cur/1"}, "INBOX: x; Entwürfe: x; R&D: x; 已发送: x"},
    };
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        const char *dir = folder_make();
        for (size_t k = 0; k < 4 && cases[i].paths[k]; k++)
            tree_message(dir, cases[i].paths[k], "x");
        tree_expect(dir, cases[i].mail, "");
    }
}

static void test_courier(void **state)
{
    const char *dir = folder_make();
    (void)state;
    tree_message(dir, "cur/1.a:2,S", "a");
    tree_message(dir, "cur/2.b:2,", "b");
    tree_message(dir, "cur/3.c:2,", "c");
    tree_message(dir, "cur/4.d:2,", "d");
    shell_in(dir, "mkdir -p .Work.2019/cur .Other/cur courierimaphieracl");
    tree_file(dir, "courierimapuiddb", "1 1234 30\n11 1.a\n12 2.b\n13 3.c\n14 4.d\n");
    tree_file(dir, "courierimapkeywords/:list", "Work\n$Label1\n\n1.a:0 1 7\n2.b:0\n3.c:1\n4.d:1\n");
    tree_file(dir, "courierimapkeywords/.5000.2.b", "Older\n");
    tree_file(dir, "courierimapkeywords/.5001.2.b", "Newer\nWork\n");
    tree_file(dir, "courierimapkeywords/.5001.3.c", "Older\n");
    tree_file(dir, "courierimapkeywords/3.c", "");
    tree_file(dir, "courierimapsubscribed", "INBOX\nINBOX.Work.2019\n");
    tree_file(dir, "courierpop3dsizelist", "/2 9 777\n1.a:2,S 70 5:777\n2.b:2, 70 6\n3.c:2, 70\n");
    tree_expect(dir, "INBOX: a #11 S Work $Label1, b #12 Work Newer, c #13, d #14 $Label1; Other:; Work/2019:", "");
    struct source *s = tree_import(dir)->source;
    assert_string_equal(subscribed(s), "INBOX;Work/2019;");
    assert_int_equal(source_select(s, &s->mailbox[0], NULL), 0);
    assert_true(s->uidvalidity == 1234 && s->uidnext == 30);
    assert_string_equal(s->message[0].uidl, "UID5-777");
    assert_string_equal(s->message[1].uidl, "UID6");
    assert_string_equal(s->message[2].uidl, "3.c");
}

static void test_thunderbird_flags(void **state)
{
    const char *dir = folder_make();
    (void)state;
    tree_file(dir, "cur/1.eml", "X-Mozilla-Status: 0001\nSubject: read\n\nText\n");
    tree_file(dir, "cur/2.eml", "X-Mozilla-Status: 0009\nSubject: deleted\n\nText\n");
    tree_file(dir, "new/3.host", "X-Mozilla-Status: 0009\nSubject: delivered\n\nText\n");
    tree_file(dir, "cur/4.host:2,", "X-Mozilla-Status: 0009\nSubject: filed\n\nText\n");
    tree_file(
        dir, "cur/5",
        "From - Fri Mar  1 10:00:00 2019\nX-Mozilla-Status: 0006\nX-Mozilla-Keys: work  \nSubject: old\n\nText\n");
    tree_expect(dir, "INBOX: read S, delivered, filed, old FR work", "deleted cur/2.eml");
    assert_string_equal(tree_import(dir)->last_text, "Subject: old\r\n\r\nText\r\n");
    tree_file(dir, "cur/6.eml", "X-Mozilla-Status: 0001\n\n");
    const struct body_hash earlier = body_hash_of(slice_str("X-Mozilla-Status: 0001\r\n\r\n"));
    assert_true(body_hash_eq(&tree_import(dir)->last_earlier, &earlier));
}

static void test_compressed(void **state)
{
    const char *dir = folder_make();
    (void)state;
    tree_message(dir, "tmp/m", "x");
    shell_in(dir, "mkdir cur && gzip <tmp/m >cur/1:2,S && lz4 -q <tmp/m >cur/2:2,Z && zstd -q <tmp/m >cur/3:2,");
    shell_in(dir, "head -c 30 cur/1:2,S >cur/4:2, && head -c 200000 /dev/zero | gzip >cur/5:2,");
    tree_expect(dir, "INBOX: x S, x, x, !, !", "error cur/4:2,\nerror cur/5:2,: the message exceeds");
    assert_false(tree_import(dir)->needs_imap);
    tree_file(dir, "cur/6:2,", "CRYPTED\3\7\2 and so on");
    const struct found *f = tree_import(dir);
    assert_true(f->needs_imap);
    assert_non_null(strstr(strstr(f->reports, "error cur/6:2,"), "IMAP"));
}

static void test_dates(void **state)
{
    const char *dir = folder_make();
    (void)state;
    tree_message(dir, "cur/1551434500.copied:2,", "a");
    tree_message(dir, "cur/1600000000.appended-and-copied:2,", "b");
    tree_message(dir, "cur/1600000001.earlier:2,", "c");
    tree_message(dir, "cur/1600000002.later:2,", "d");
    tree_message(dir, "cur/1600000003.zero:2,", "e");
    shell_in(dir, "touch -d @1500000000 cur/*earlier* && touch -d @1700000000 cur/*later* && touch -d @0 cur/*zero*");
    tree_expect(dir, "INBOX: a, b, c, d, e", "note : the files were copied without their times");
    const int64_t times[] = {1551434500, TREE_DATE, 1500000000, 1700000000, TREE_DATE};
    assert_memory_equal(tree_import(dir)->times, times, sizeof times);

    dir = folder_make(); /* mbsync, without and with CopyArrivalDate */
    tree_message(dir, "cur/1700000000.R9.host,U=9:2,", "first");
    tree_message(dir, "cur/1700000000.R1.host,U=10:2,", "second");
    shell_in(dir, "touch -d @1700000000 cur/*U=9* && touch -d @1560000000 cur/*U=10*");
    tree_expect(dir, "INBOX: first, second", "");
    const int64_t synced[] = {TREE_DATE, 1560000000};
    assert_memory_equal(tree_import(dir)->times, synced, sizeof synced);
}

static void test_duplicates(void **state)
{
    const char *dir = folder_make();
    (void)state;
    tree_message(dir, "cur/a:2,", "a");
    tree_message(dir, "cur/b:2,", "b");
    tree_message(dir, "new/c", "c");
    tree_message(dir, "cur/c:2,S", "c");
    tree_message(dir, "cur/d:2,", "d");
    tree_message(dir, "cur/d:2,Fb", "another");
    tree_file(dir, "dovecot-uidlist", "3 V7 N9\n1 :a\n1 :b\n2 :c\n3 :d\n");
    tree_expect(dir, "INBOX: a #1, c #2 S, d #3, another #9 F, b #10",
                "note cur/b:2,: another message also has UID 1\nnote new/c: a copy of c:2,S\nnote : file names have "
                "keyword letters");
}

static void test_left_out(void **state)
{
    const char *dir = folder_make(), *other = folder_make();
    (void)state;
    tree_message(other, "cur/1", "secret");
    tree_message(dir, "cur/1", "a");
    tree_message(dir, ".Sent/cur/1", "b");
    tree_message(dir, "1551434400.lost", "c");
    tree_message(dir, ".vacation.msg", "d");
    tree_file(dir, "notes.txt", "Buy milk\n");
    tree_file(dir, "sieve/main.sieve", "keep;\n");
    shell_in(dir, "mkdir sieve/tmp");
    tree_file(dir, "dovecot.index.cache", "\nFrom: someone\n");
    shell_in(dir, "ln -s %s .Archive && ln -s .Sent '.Sent Items' && ln -s sieve/main.sieve .dovecot.sieve", other);
    shell_in(dir, "mkdir .Linked .Keys && ln -s %s/cur .Linked/cur && mkdir .Keys/cur .Keys/dovecot-keywords", other);
    tree_expect(
        dir, "INBOX: a; Keys:; Linked: !; Sent: b",
        "skipped .Archive: a symbolic link\nnote .Sent Items: a symbolic link to .Sent\nnote notes.txt: not mail\n"
        "note .vacation.msg: not mail\nskipped 1551434400.lost: a message outside\nskipped .Keys/dovecot-keywords");
}

static void test_names(void **state)
{
    const char *dir = folder_make();
    (void)state;
    tree_message(dir, "cur/1", "root");
    tree_message(dir, ".inbox/cur/1", "dotted");
    tree_message(dir, ".A.B/cur/1", "dots");
    tree_message(dir, "A/B/cur/1", "nested");
    tree_message(dir, ".A.B (2)/cur/1", "taken");
    tree_message(dir, ".Caf\xe9/cur/1", "latin");
    tree_message(dir, ".Cafe\xcc\x81/cur/1", "decomposed");
    tree_message(dir, ".Tab\there..x/cur/1", "invalid");
    tree_message(dir, ".1.2.3.4.5.6.7.8.9.10.11.12.13.14.15.16.17.18.19.20.21/cur/1", "deep");
    tree_expect(
        dir,
        "INBOX: root; A/B: dots; A/B (2): taken; A/B (3): nested; Café: decomposed; Café (2): latin; "
        "INBOX (2): dotted; Tab_here/_/x: invalid",
        "note .inbox: another folder\nnote A/B: another folder\nnote .Caf\xe9: not a valid\nnote .Caf\xe9: another\n"
        "note .Tab\there..x: not a valid\nskipped .1.2.3");
}

static void test_inbox_as_folder(void **state)
{
    const char *dir = folder_make();
    (void)state;
    shell_in(dir, "mkdir cur new tmp");
    tree_message(dir, ".INBOX/cur/1", "a");
    tree_expect(dir, "INBOX: a", "");
}

static void test_saved_message_in_tmp(void **state)
{
    const char *dir = folder_make();
    (void)state;
    tree_message(dir, "cur/1.eml", "a");
    tree_message(dir, "tmp/2.eml", "b");
    tree_expect(dir, "INBOX: a", "skipped tmp/2.eml: files in");
}

/* From which UID on a missing message may be the fault of the copy. */
static void test_partial_copies(void **state)
{
    static const struct {
        const char *list, *change;
        uint32_t cut_uid;
    } cases[] = {
        {"3 V7 N9\n2 :a\n4 :b\n", "true", 0},
        {"3 V7 N9\n2 :a\n4 :b\n", "rm cur/a", 0},
        {"3 V7 N9\n2 :a\n4 :b\n", "rm cur/b", 3},
        {"3 V7 N9\n2 :a\n4 :b\n", "rmdir new", 1},
        {"3 V7 N9\n2 :a\n", "true", 3},
        {"3 V7 N9\n2 :a\n4 :b\n5", "true", 5},
        {"", "rmdir new", 0},
    };
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        const char *dir = folder_make();
        tree_message(dir, "cur/a", "a");
        tree_message(dir, "cur/b", "b");
        tree_file(dir, "dovecot-uidlist", cases[i].list);
        shell_in(dir, "mkdir new && %s", cases[i].change);
        assert_int_equal(tree_import(dir)->source->cut_uid, cases[i].cut_uid);
    }
}

static void test_maildirfolder(void **state)
{
    const char *dir = folder_make();
    (void)state;
    tree_message(dir, ".maildir/cur/1", "a");
    tree_message(dir, ".maildir/.Sent/cur/1", "b");
    shell_in(dir, "touch .maildir/maildirfolder .maildir/.Sent/maildirfolder && cp -a .maildir ann");
    tree_expect(path_in(dir, ".maildir"), "INBOX: a; Sent: b", "");
    tree_expect(path_in(dir, "ann"), "INBOX: a; Sent: b", "");
    tree_expect(path_in(dir, "ann/.Sent"), "INBOX: b", "note : this folder of a Maildir is imported as INBOX");
}

static void test_limits(void **state)
{
    const char *dir = folder_make();
    (void)state;
    tree_message(dir, "cur/1:2,", "a");
    shell_in(dir, "mkdir courierimapkeywords && seq -f k%%g 1030 >courierimapkeywords/1");
    const struct found *f = tree_import(dir);
    assert_string_equal(f->reports,
                        "skipped INBOX: more than 1024 keywords: the messages are imported without the others\n");
    assert_int_equal(f->source->keyword_n, KEYWORDS_MAX);
    shell_in(dir, "rm -r courierimapkeywords && seq -f .%%05g %d | xargs mkdir", SOURCE_MAILBOXES_MAX);
    f = tree_import(dir);
    assert_int_equal(f->source->mailbox_n, SOURCE_MAILBOXES_MAX);
    assert_string_equal(f->reports, "skipped .10000: an account has at most 10000 mailboxes\n");
    folder_remove(dir);
}

static void refusal_expect(const char *from, const char *cause)
{
    const struct found *f = tree_import(from);
    assert_int_not_equal(f->status, 0);
    if (!strstr(f->error.text, cause))
        fail_msg("%s", f->error.text);
}

static void test_other_roots(void **state)
{
    const char *dir = folder_make();
    (void)state;
    tree_message(dir, "domain/ann/Maildir/cur/1", "a");
    tree_message(dir, "domain/ann/Maildir/.Sent/cur/1", "b");
    tree_message(dir, "domain/ann/Documents/saved.eml", "no");
    tree_mbox(dir, "domain/ann/mbox", "old");
    shell_in(dir, "mkdir domain/ann/mail");
    tree_expect(path_in(dir, "domain/ann"), "INBOX: a; Sent: b",
                "note : only its directory \"Maildir\"\nskipped mbox: more mail");
    tree_message(dir, "vmail/mail/cur/1", "c");
    tree_file(dir, "vmail/sieve/main.sieve", "keep;\n");
    tree_expect(path_in(dir, "vmail"), "INBOX: c", "note : only its directory \"mail\"");
    refusal_expect(path_in(dir, "vmail/mail/cur"), "specify its parent");

    tree_message(dir, "users/ann/Maildir/cur/1", "a");
    tree_message(dir, "users/bob/cur/1", "b");
    tree_file(dir, "users/bob/dovecot-uidvalidity", "5c790320");
    refusal_expect(path_in(dir, "users"), "the Maildir of a whole account");
    tree_file(dir, "login/.profile", "\n");
    tree_message(dir, "login/Documents/saved.eml", "no");
    refusal_expect(path_in(dir, "login"), "a home directory without");
    tree_file(dir, "sd/mailboxes/INBOX/dbox-Mails/u.1", "2 M1e C5c790320\n");
    refusal_expect(path_in(dir, "sd"), "sdbox or mdbox format: import the account over IMAP");
    shell_in(dir, "mkdir -p home/mdbox/storage home/mdbox/mailboxes");
    refusal_expect(path_in(dir, "home"), "sdbox or mdbox");
}

static int renaming_seen(void *arg, const struct source_message *m, const struct source_text *text)
{
    const char *dir = arg;
    assert_null(text->error);
    shell_in(dir, "echo %s >>tmp/seen && for f in cur/*; do mv $f ${f}S; done", m->where);
    return 0;
}

/* The user changes flags after every message that is read. */
static void test_renamed_while_read(void **state)
{
    const char *dir = folder_make();
    (void)state;
    shell_in(dir, "mkdir cur tmp && for i in 1 2 3 4 5; do echo Subject: $i >cur/$i:2,; done");
    struct source *s = tree_import(dir)->source;
    shell_in(dir, "rm cur/3:2,");
    assert_int_equal(source_read(s, 0, 5, renaming_seen, (void *)dir, NULL), 0);
    shell_in(dir, "test \"$(echo $(cat tmp/seen))\" = 'cur/1:2, cur/2:2, cur/4:2, cur/5:2,'");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_flags_in_names),
        cmocka_unit_test(test_missing_directories),
        cmocka_unit_test(test_layouts),
        cmocka_unit_test(test_courier),
        cmocka_unit_test(test_thunderbird_flags),
        cmocka_unit_test(test_compressed),
        cmocka_unit_test(test_dates),
        cmocka_unit_test(test_duplicates),
        cmocka_unit_test(test_left_out),
        cmocka_unit_test(test_names),
        cmocka_unit_test(test_saved_message_in_tmp),
        cmocka_unit_test(test_partial_copies),
        cmocka_unit_test(test_maildirfolder),
        cmocka_unit_test(test_limits),
        cmocka_unit_test(test_inbox_as_folder),
        cmocka_unit_test(test_other_roots),
        cmocka_unit_test(test_renamed_while_read),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
