/* The stored bytes of a scheduling job. */
#include "store/schedule_job.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void version_1_is_read_and_written(void **state)
{
    const struct slice golden = SLICE_LITERAL("\1\1\2\0\0\0\0\0\0\0\3\0\0\0\0\0\0\0\4\0\0\0\0\0\0\0\5\0\0\0\0\0\0\0"
                                              "\11\0\0\0\0\0\0\0"
                                              "\1\0\0\0u\1\0\0\0f\1\0\0\0b\1\0\0\0a\10\0\0\0\6\0\0\0\0\0\0\0"
                                              "\27\0\0\0\2\6\7\0\0\0\0\0\0\0\1\0\0\0t\10\0\0\0\0\0\0\0");
    struct schedule_job job;
    struct schedule_mail mail;
    struct arena a = {0};
    struct buf mails = {0};
    (void)state;
    for (size_t n = 0; n < golden.n; n++)
        assert_false(schedule_job_unpack(slice_first(golden, n), &job));
    assert_true(schedule_job_unpack(golden, &job));
    assert_true(job.kind == SCHEDULE_REPLY && job.owner == 2 && job.actor == 3 && job.organizer == 4 &&
                job.created_s == 5 && job.epoch == 9);
    assert_true(job.uid.p[0] == 'u' && job.from.p[0] == 'f' && job.before.p[0] == 'b' && job.after.p[0] == 'a');
    assert_true(schedule_mail_next(&job.mails, &mail));
    assert_true(mail.method == 2 && mail.is_outside && !mail.is_forced && mail.group == 7 && mail.mark == 8);
    schedule_mail_write(&mail, &mails);
    job.mails = buf_slice(&mails);
    assert_true(slice_eq(schedule_job_pack(&a, &job), golden));
    buf_close(&mails);
    arena_close(&a);
}

static void a_notice_with_a_recipient_is_read_and_written(void **state)
{
    const struct slice golden = SLICE_LITERAL("\0\21\0\0\0\0\0\0\0\0\1\0\0\0t");
    struct slice list = golden;
    struct schedule_mail mail;
    struct buf written = {0};
    (void)state;
    assert_true(schedule_mail_next(&list, &mail));
    assert_true(mail.is_notice && mail.has_recipient && !mail.is_forced);
    schedule_mail_write(&mail, &written);
    assert_true(slice_eq(buf_slice(&written), golden));
    buf_close(&written);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(version_1_is_read_and_written),
                                       cmocka_unit_test(a_notice_with_a_recipient_is_read_and_written)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
