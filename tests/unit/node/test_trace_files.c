/* Files of notes: found again after damage, ends in the middle and full disks; the oldest go. */
#include "node/core/trace/files.h"

#include "base/clock.h"
#include "base/mem.h"
#include "node/core/trace/filter.h"
#include "node/core/trace/search.h"
#include "node/core/trace/note.h"
#include "tests/unit/support_folder.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

enum { MB = 1 << 20 };

static void address_of(unsigned i, char out[64])
{
    snprintf(out, 64, "user%u@example.org", i);
}

static int64_t begun_ms; /* when the first note is from */

static void add(struct files *f, unsigned i)
{
    struct note n;
    char to[64];
    address_of(i, to);
    note_begin(&n, NOTE_MAIL);
    note_text(&n, NOTE_TO, slice_str(to));
    note_text(&n, NOTE_FROM, SLICE_LITERAL("all"));
    note_text(&n, NOTE_REPLY, SLICE_LITERAL("some text that makes the note as long as they are, mostly"));
    files_add(f, note_end(&n, begun_ms + i), begun_ms + i);
}

static void add_many(struct files *f, unsigned from, unsigned to)
{
    for (unsigned i = from; i < to; i++)
        add(f, i);
    assert_int_equal(files_write(f), 0);
}

/* How many notes there are for that address. */
static unsigned found(const char *folder, const char *address, bool *more_r)
{
    struct search_query q = {.until_ms = INT64_MAX, .streams = 1 << TRACE_MAIL, .term_n = 1};
    if (address[0] == '@') {
        keys_add(&q.terms[0], note_key_by_domain());
        keys_add(&q.terms[0], note_key_domain(slice_str(address + 1)));
    } else {
        keys_add(&q.terms[0], note_key_text(NOTE_TO, slice_str(address)));
    }
    struct search *s = search_open(folder, &q, MB);
    while (search_step(s)) {
    }
    bool more;
    struct slice all = search_found(s, more_r ? more_r : &more);
    struct note_view v;
    unsigned n = 0;
    int64_t last = INT64_MAX;
    for (; note_read(&all, &v); n++) {
        assert_true(v.time_ms <= last); /* the newest first */
        last = v.time_ms;
    }
    search_end(&s);
    return n;
}

static unsigned found_of(const char *folder, unsigned from, unsigned to)
{
    unsigned n = 0;
    char address[64];
    for (unsigned i = from; i < to; i++) {
        address_of(i, address);
        n += found(folder, address, NULL);
    }
    return n;
}

static off_t size_of(const char *path)
{
    struct stat st;
    return stat(path, &st) ? -1 : st.st_size;
}

static void survives_its_end(void **state)
{
    const char *folder = folder_make(), *path = path_in(folder, "mail.00000001");
    struct files *f = files_open(folder, "mail", 64 * MB);
    (void)state;
    add_many(f, 0, 1000);
    files_close(&f);
    assert_int_equal(found_of(folder, 990, 1010), 10);
    off_t size = size_of(path);
    assert_int_equal(truncate(path, size - 10), 0); /* in the middle of the last one */
    assert_int_equal(found_of(folder, 990, 1010), 9);
    f = files_open(folder, "mail", 64 * MB);
    add_many(f, 1000, 1010);
    assert_true(size_of(path) > size); /* the same file goes on, with another slot */
    assert_int_equal(found_of(folder, 990, 1010), 19);
    files_close(&f);
}

/* Any octet of a slot may change, or all of it: the others are there. */
static void survives_damage(void **state)
{
    const char *folder = folder_make();
    struct files *f = files_open(folder, "mail", 64 * MB);
    (void)state;
    add_many(f, 0, 2000);
    files_close(&f);
    int fd = open(path_in(folder, "mail.00000001"), O_RDWR);
    char zero[SLOT_SIZE] = {0};
    assert_int_equal(pwrite(fd, "damage", 6, SLOT_SIZE + SLOT_DATA + 1000), 6); /* a filter: all is read */
    assert_int_equal(found(folder, "all", NULL), 2000);
    assert_int_equal(pwrite(fd, "damage", 6, SLOT_SIZE + 1000), 6); /* notes: those behind are lost */
    unsigned left = found(folder, "all", NULL);
    assert_in_range(left, 1200, 1999);
    assert_int_equal(pwrite(fd, zero, sizeof zero, SLOT_SIZE), sizeof zero);
    assert_in_range(found(folder, "all", NULL), 1200, left);
    assert_int_equal(pwrite(fd, "OLDFORM", 7, 0), 7); /* of another build: left alone */
    assert_in_range(found(folder, "all", NULL), 500, 1200);
    close(fd);
}

static uint64_t octets_in(const char *folder)
{
    uint64_t sum = 0;
    for (unsigned i = 1; i < 100; i++) {
        off_t size = size_of(path_in(folder, "mail.%08u", i));
        sum += size > 0 ? (uint64_t)size : 0;
    }
    return sum;
}

static void oldest_go(void **state)
{
    const char *folder = folder_make();
    struct files *f = files_open(folder, "mail", 4 * MB);
    (void)state;
    for (unsigned i = 0; i < 80; i++) {
        add_many(f, i * 1000, (i + 1) * 1000);
        assert_true(octets_in(folder) <= 4 * MB);
    }
    assert_int_equal(found_of(folder, 0, 10), 0);
    assert_int_equal(found_of(folder, 79990, 80000), 10);
    assert_true(octets_in(folder) > 3 * MB);
    /* By age: whole files, even if the machine's clock was behind when they were written. */
    const struct timespec then[2] = {{.tv_sec = clock_wall_ms() / 1000 - 8 * 86400},
                                     {.tv_sec = clock_wall_ms() / 1000 - 8 * 86400}};
    for (unsigned i = 1; i < 100; i++)
        utimensat(AT_FDCWD, path_in(folder, "mail.%08u", i), then, 0);
    uint64_t before = octets_in(folder);
    files_prune(f, 7, clock_wall_ms() + 1000);
    assert_int_equal(octets_in(folder), before);
    files_prune(f, 7, clock_wall_ms() + 9 * INT64_C(86400000));
    assert_int_equal(octets_in(folder), 0);
    add_many(f, 0, 10);
    files_prune(f, 0, clock_wall_ms());
    assert_int_equal(octets_in(folder), 0);
    add_many(f, 0, 10); /* it may be switched on again */
    assert_int_equal(found_of(folder, 0, 10), 10);
    files_close(&f);
}

/* A day's notes at most go into a file, as it can only go whole. */
static void a_file_a_day(void **state)
{
    const char *folder = folder_make();
    (void)state;
    for (int day = 0; day < 3; day++) {
        struct files *f = files_open(folder, "mail", 64 * MB); /* restarts do not make it longer */
        struct note n;
        int64_t now = 1 + day * (int64_t)FILE_MS * 2 / 3;
        note_begin(&n, NOTE_MAIL);
        note_text(&n, NOTE_TO, SLICE_LITERAL("x"));
        files_add(f, note_end(&n, now), now);
        files_close(&f);
    }
    assert_true(size_of(path_in(folder, "mail.00000002")) > 0);
    assert_int_equal(size_of(path_in(folder, "mail.00000003")), -1);
    assert_int_equal(found(folder, "x", NULL), 3);
}

/* Nothing new comes, and the last file goes all the same. */
static void idle(void **state)
{
    const char *folder = folder_make();
    struct files *f = files_open(folder, "mail", 64 * MB);
    int64_t now = clock_wall_ms();
    const struct timespec then[2] = {{.tv_sec = now / 1000 - 3 * 86400}, {.tv_sec = now / 1000 - 3 * 86400}};
    (void)state;
    begun_ms = 1; /* in 1970 */
    add_many(f, 0, 10);
    begun_ms = now;
    utimensat(AT_FDCWD, path_in(folder, "mail.00000001"), then, 0);
    files_prune(f, 4, now);
    assert_int_equal(found_of(folder, 0, 10), 10);
    utimensat(AT_FDCWD, path_in(folder, "mail.00000001"), then, 0);
    files_prune(f, 2, now);
    assert_int_equal(found_of(folder, 0, 10), 0);
    add_many(f, 10, 20);
    assert_int_equal(found_of(folder, 0, 20), 10);
    files_close(&f);
}

/* Notes are lost, and nothing else; when there is room again the next ones are kept. */
static void full_disk(void **state)
{
    const char *folder = folder_make();
    struct files *f = files_open(folder, "mail", 64 * MB);
    struct rlimit before, small;
    unsigned lost = 0;
    (void)state;
    signal(SIGXFSZ, SIG_IGN);
    assert_int_equal(getrlimit(RLIMIT_FSIZE, &before), 0);
    small = before;
    small.rlim_cur = 3 * SLOT_SIZE / 2;
    assert_int_equal(setrlimit(RLIMIT_FSIZE, &small), 0);
    for (unsigned i = 0; i < 3000; i++) {
        add(f, i);
        if (i % 10 == 9)
            lost += files_write(f);
    }
    assert_int_equal(setrlimit(RLIMIT_FSIZE, &before), 0);
    assert_in_range(lost, 1500, 2500);
    assert_in_range(found(folder, "all", NULL), 3000 - lost,
                    3010 - lost); /* the beginning of a write may have found room */
    add_many(f, 3000, 3010);
    assert_int_equal(found_of(folder, 3000, 3010), 10);
    files_close(&f);
}

static void no_folder(void **state)
{
    const char *file = path_in(folder_make(), "file");
    (void)state;
    file_write(file, "");
    struct files *f = files_open(file, "mail", 64 * MB);
    add(f, 1);
    assert_int_equal(files_write(f), 1);
    files_prune(f, 1, clock_wall_ms());
    files_close(&f);
    assert_int_equal(found(file, "x", NULL), 0);
}

/* More than an answer holds: the newest, and it is said. */
static void too_many(void **state)
{
    const char *folder = folder_make();
    struct files *f = files_open(folder, "mail", 64 * MB);
    bool more;
    (void)state;
    for (unsigned i = 0; i < 20000; i++)
        add(f, 7);
    files_close(&f);
    assert_in_range(found(folder, "user7@example.org", &more), 5000, 19999);
    assert_true(more);
}

/* A domain is found in slots whose filter was written before there were domain keys. */
static void by_domain(void **state)
{
    const char *folder = folder_make();
    struct files *f = files_open(folder, "mail", (uint64_t)64 * MB);
    struct filter old = {0};
    (void)state;
    add_many(f, 0, 2000);
    files_close(&f);
    assert_int_equal(found(folder, "@Example.ORG", NULL), 2000);
    assert_int_equal(found(folder, "@org", NULL), 0);
    filter_end(&old, begun_ms, begun_ms + 2000);
    memcpy(old.b, "MTRFILT1", 8);
    int fd = open(path_in(folder, "mail.00000001"), O_RDWR);
    assert_int_equal(pwrite(fd, old.b, sizeof old.b, SLOT_DATA), sizeof old.b);
    close(fd);
    assert_int_equal(found(folder, "@example.org", NULL), 2000);
    assert_int_equal(found_of(folder, 0, 1), 0); /* for other keys, that empty filter still counts */
}

int main(void)
{
    begun_ms = clock_wall_ms();
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(survives_its_end),
        cmocka_unit_test(survives_damage),
        cmocka_unit_test(oldest_go),
        cmocka_unit_test(a_file_a_day),
        cmocka_unit_test(idle),
        cmocka_unit_test(full_disk),
        cmocka_unit_test(no_folder),
        cmocka_unit_test(too_many),
        cmocka_unit_test(by_domain),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
