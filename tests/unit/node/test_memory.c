/* The memory limit of a cgroup, read from directory trees that stand for /proc and /sys. */
#include "node/core/runtime/memory.h"
#include "tests/unit/support_folder.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>

#define SERVICE "0::/system.slice/maild.service\n"
#define V1_UNLIMITED "9223372036854771712\n"

static const struct {
    const char *name, *cgroup; /* cgroup: the text of /proc/self/cgroup */
    struct {
        const char *path, *text; /* below /sys/fs/cgroup */
    } files[4];
    uint64_t limit;
} cases[] = {
    {"MemoryMax=", SERVICE, {{"system.slice/maild.service/memory.max", "8589934592\n"}}, 8589934592},
    {"MemoryHigh= below MemoryMax=",
     SERVICE,
     {{"system.slice/maild.service/memory.max", "2000\n"}, {"system.slice/maild.service/memory.high", "1000\n"}},
     1000},
    {"a lower limit on the slice",
     SERVICE,
     {{"system.slice/maild.service/memory.max", "2000\n"}, {"system.slice/memory.max", "1000\n"}},
     1000},
    {"a higher limit on the slice",
     SERVICE,
     {{"system.slice/maild.service/memory.max", "2000\n"}, {"system.slice/memory.high", "3000\n"}},
     2000},
    {"limits of other groups only",
     SERVICE,
     {{"system.slice/maild.service/memory.max", "max\n"},
      {"system.slice/maild/memory.max", "1000\n"},
      {"system.slice/maild.service/child/memory.max", "1000\n"}},
     UINT64_MAX},
    {"a cgroup namespace", "0::/\n", {{"memory.max", "1000\n"}, {"memory.high", "max\n"}}, 1000},
    {"a colon and a space in the path", "0::/a:b c\n", {{"a:b c/memory.max", "1000\n"}}, 1000},
    {"v1 next to v2",
     "5:cpu:/other\n4:blkio,memory:/a/b\n1:name=systemd:/other\n0::/a/b\n",
     {{"memory/a/b/memory.limit_in_bytes", V1_UNLIMITED},
      {"memory/a/memory.limit_in_bytes", "2000\n"},
      {"memory/other/memory.limit_in_bytes", "1000\n"}},
     2000},
    {"v1 in a container", "4:memory:/docker/1f2e\n", {{"memory/memory.limit_in_bytes", "1000\n"}}, 1000},
    {"values that are no numbers", "0::/\n", {{"memory.max", ""}, {"memory.high", "-1\n"}}, UINT64_MAX},
    {"malformed lines", "\nx\n0:", {{0}}, UINT64_MAX},
    {"no /proc", NULL, {{"memory.max", "1000\n"}}, UINT64_MAX},
};

static void file_make(const char *root, const char *path, const char *text)
{
    shell_in(root, "mkdir -p \"$(dirname '%s')\"", path);
    file_write(path, text);
}

static void cgroup_limits(void **state)
{
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        const char *root = folder_make();
        if (cases[i].cgroup)
            file_make(root, path_in(root, "proc/self/cgroup"), cases[i].cgroup);
        for (size_t k = 0; cases[i].files[k].path; k++)
            file_make(root, path_in(root, "sys/fs/cgroup/%s", cases[i].files[k].path), cases[i].files[k].text);
        uint64_t limit = memory_cgroup_limit(root);
        if (limit != cases[i].limit)
            fail_msg("%s: %llu", cases[i].name, (unsigned long long)limit);
        folder_remove(root);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(cgroup_limits)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
