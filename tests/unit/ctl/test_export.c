/* The files of mailctl user export, read back by the importer. */
#include "ctl/export/file_names.h"
#include "ctl/export/format.h"
#include "ctl/source/export_marks.h"
#include "ctl/source/mbox_text.h"
#include "protocol/backend.h"
#include "tests/unit/ctl/support_tree.h"
#include "tests/unit/support_folder.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include <limits.h>
#include <stdio.h>

static const struct archive_format *const formats[] = {&archive_maildir, &archive_mbox};

static void name_expect(void (*write)(struct slice, struct buf *), const char *name, const char *expected)
{
    struct buf path = {0};
    write(slice_str(name), &path);
    assert_string_equal(buf_slice(&path).p, expected);
    buf_close(&path);
}

static void names_stay_inside(void **state)
{
    (void)state;
    name_expect(maildir_path_write, "INBOX", "");
    name_expect(maildir_path_write, "Work/v1.2", ".Work.v1\\2e2");
    name_expect(maildir_path_write, "../x", ".\\2e\\2e.x");
    name_expect(maildir_path_write, "Entwürfe", ".Entw&APw-rfe");
    name_expect(mbox_path_write, "../x\\", "\\2e\\2e.sbd/x\\5c");
    name_expect(mbox_path_write, "merlion-mailboxes", "\\6derlion-mailboxes");
    name_expect(script_file_write, "../a", "\\2e.\\2fa.sieve");

    struct buf name = {0}, first = {0}, second = {0};
    for (int i = 0; i < 300; i++)
        buf_append_str(&name, "é.");
    maildir_path_write(buf_slice(&name), &first);
    buf_append_byte(&name, 'x');
    maildir_path_write(buf_slice(&name), &second);
    assert_in_range(buf_len(&first), 100, NAME_MAX - 25);
    assert_false(slice_eq(buf_slice(&first), buf_slice(&second)));
    buf_close(&name);
    buf_close(&first);
    buf_close(&second);
}

static void quoting_is_reversible_at_every_split(void **state)
{
    (void)state;
    const struct slice message =
        SLICE_LITERAL("Status: R\r\nX-Merlion-Escaped-lines : 2\r\nX-Merlion-Escaped-From: a\r\n\r\n"
                      "From a\r\n>>From b\r\n>Fro\r\nStatus: R\r\nbare\nFrom c\r\n");
    const struct slice quoted =
        SLICE_LITERAL("X-Merlion-Escaped-Status: R\r\nX-Merlion-Escaped-X-Merlion-Escaped-lines : "
                      "2\r\nX-Merlion-Escaped-From: a\r\n\r\n"
                      ">From a\r\n>>>From b\r\n>Fro\r\nStatus: R\r\nbare\n>From c\r\n\n");
    for (size_t split = 0; split <= message.n; split++) {
        struct mbox_quoter q = {0};
        struct buf out = {0};
        mbox_quoter_feed(&q, slice_first(message, split), &out);
        mbox_quoter_feed(&q, slice_from(message, split), &out);
        assert_true(mbox_quoter_end(&q, &out));
        assert_true(slice_eq(buf_slice(&out), quoted));
        buf_truncate(&out, quoted.n - 1);
        mbox_text_unquote(&out);
        export_fields_unescape(&out);
        assert_true(slice_eq(buf_slice(&out), message));
        mbox_quoter_feed(&q, SLICE_LITERAL("A: b\r\n\r\nno line end"), &out);
        assert_false(mbox_quoter_end(&q, &out));
        buf_close(&out);
    }
}

static int open_as(struct archive *a, const char *dir, const struct archive_format *format, int account)
{
    json_t *owner = json_pack("{s:i}", "account", account);
    int rc = archive_open(a, dir, format, owner);
    json_decref(owner);
    return rc;
}

static void inbox_open(struct archive *a, const char *dir, const struct archive_format *format)
{
    char name[] = "INBOX";
    assert_int_equal(open_as(a, dir, format, 1), 0);
    assert_int_equal(
        archive_mailbox_set(a, &(struct archive_mailbox){.name = name, .id = 7, .uidvalidity = 99, .uidnext = 10}), 0);
    assert_int_equal(archive_mailboxes_save(a, NULL), 0);
    assert_int_equal(archive_mailbox_open(a, &a->mailbox[0]), 0);
}

static void message_put(struct archive *a, uint32_t uid, uint32_t flags, bool is_complete)
{
    char text[64];
    int n = snprintf(text, sizeof text, "Subject: m%u\r\nX-UID: 1\r\n\r\nFrom here\r\n", uid);
    const struct archive_message m = {
        .uid = uid, .flags = flags, .received_ms = TREE_DATE * 1000LL, .size = (uint64_t)n};
    assert_int_equal(archive_message_begin(a, &m), 0);
    assert_int_equal(archive_message_write(a, slice_str(text)), 0);
    if (is_complete)
        assert_int_equal(archive_message_end(a), 0);
}

static void finish(struct archive *a)
{
    assert_int_equal(archive_mailbox_close(a), 0);
    assert_int_equal(archive_checkpoint(a, true), 0);
    archive_close(a);
}

static void resumes_after_a_crash(void **state)
{
    (void)state;
    for (size_t i = 0; i < 2; i++) {
        const char *dir = folder_make();
        struct archive a;
        inbox_open(&a, dir, formats[i]);
        message_put(&a, 2, 0, true);
        assert_int_equal(archive_checkpoint(&a, false), 0);
        message_put(&a, 3, FLAG_FLAGGED, true);
        message_put(&a, 5, 0, false);
        archive_close(&a);

        inbox_open(&a, dir, formats[i]);
        assert_int_equal(a.mailbox[0].last_uid, 2);
        message_put(&a, 3, 0, true);
        message_put(&a, 4, 0, false);
        assert_int_equal(archive_message_discard(&a), 0);
        message_put(&a, 5, 0, true);
        finish(&a);
        const struct found *f = tree_import(path_in(dir, "%s", formats[i]->directory));
        assert_string_equal(f->mail, "INBOX: m2 #2, m3 #3, m5 #5");
        assert_string_equal(f->reports, "");
        assert_string_equal(f->last_text, "Subject: m5\r\nX-UID: 1\r\n\r\nFrom here\r\n");
        assert_int_equal(f->times[0], TREE_DATE);
    }
}

static void open_expect(const char *dir, const struct archive_format *format, int account, int expected)
{
    struct archive a;
    assert_int_equal(open_as(&a, dir, format, account), expected);
    archive_close(&a);
}

static void leaves_foreign_files_alone(void **state)
{
    (void)state;
    const char *occupied = folder_make(), *dir = folder_make();
    char name[] = "Work";
    bool is_renamed;
    struct archive a;
    file_write(path_in(occupied, "notes"), "mine");
    open_expect(occupied, &archive_mbox, 1, ERR_EXISTS);

    inbox_open(&a, dir, &archive_mbox);
    open_expect(dir, &archive_mbox, 1, ERR_BUSY);
    message_put(&a, 1, 0, true);
    finish(&a);
    open_expect(dir, &archive_mbox, 2, ERR_EXISTS);
    open_expect(dir, &archive_maildir, 1, ERR_EXISTS);

    tree_file(dir, "mail/Work", "mine");
    tree_file(dir, "sieve/main.sieve", "mine");
    assert_int_equal(open_as(&a, dir, &archive_mbox, 1), 0);
    assert_int_equal(archive_mailbox_set(&a, &(struct archive_mailbox){.name = name, .id = 8}), ERR_EXISTS);
    assert_int_equal(archive_script_write(&a, "main", SLICE_LITERAL("keep;"), true, &is_renamed), ERR_EXISTS);
    archive_close(&a);

    shell_in(dir, "echo more >> mail/inbox");
    open_expect(dir, &archive_mbox, 1, ERR_CONFLICT);
    shell_in(dir, "grep -q more mail/inbox && grep -q mine mail/Work && grep -q mine sieve/main.sieve");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(names_stay_inside),
        cmocka_unit_test(quoting_is_reversible_at_every_split),
        cmocka_unit_test(resumes_after_a_crash),
        cmocka_unit_test(leaves_foreign_files_alone),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
