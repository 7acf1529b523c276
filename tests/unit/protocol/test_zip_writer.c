/* The ZIP writer's ZIP64 records, as libzip reads them, and its paths. The scenario mail-download covers ordinary archives. */
#include "protocol/zip/zip_writer.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <unistd.h>
#include <zip.h>

#include <cmocka.h>

static void test_paths(void **state)
{
    static const char *const cases[][2] = {
        {"Work/2026", "Work/2026/"}, {"../..", "%2E%2E/%2E%2E/"}, {"/etc", "_/etc/"},  {"", "_/"},
        {"C:\\x", "C%3A%5Cx/"},      {"a. /b.", "a.%20/b%2E/"},   {"com1", "%63om1/"}, {"Contracts", "Contracts/"},
        {"100%\n", "100%25%0A/"},
    };
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct buf path = {0};
        zip_directory_path(slice_str(cases[i][0]), &path);
        buf_append_byte(&path, 0);
        assert_string_equal((const char *)buf_slice(&path).p, cases[i][1]);
        buf_close(&path);
    }
}

/* The archive starts after a hole in a sparse file. */
static void archive_check(uint64_t start, unsigned entries)
{
    struct zip_writer z = {.offset = start};
    struct buf out = {0};
    struct buf directory = {0};
    char name[16];
    char text[16] = "";
    for (unsigned i = 0; i < entries; i++) {
        (void)snprintf(name, sizeof name, "%u", i);
        zip_entry_begin(&z, slice_str(name), 0, &out);
        zip_entry_write(&z, slice_str(name), &out);
        zip_entry_end(&z, &out, &directory);
    }
    buf_append_slice(&out, buf_slice(&directory));
    zip_end(&z, &out);
    FILE *file = tmpfile();
    assert_non_null(file);
    assert_int_equal(pwrite(fileno(file), buf_slice(&out).p, buf_len(&out), (off_t)start), buf_len(&out));

    zip_t *archive = zip_fdopen(dup(fileno(file)), 0, NULL);
    assert_non_null(archive);
    assert_int_equal(zip_get_num_entries(archive, 0), entries);
    zip_file_t *last = zip_fopen(archive, name, 0);
    assert_non_null(last);
    assert_int_equal(zip_fread(last, text, sizeof text - 1), strlen(name));
    assert_string_equal(text, name);
    assert_int_equal(zip_fclose(last), 0);
    zip_discard(archive);
    assert_int_equal(fclose(file), 0);
    zip_writer_close(&z);
    buf_close(&out);
    buf_close(&directory);
}

static void test_zip64(void **state)
{
    (void)state;
    archive_check(0, 70000);
    archive_check(UINT32_MAX - 100, 10);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_paths), cmocka_unit_test(test_zip64)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
