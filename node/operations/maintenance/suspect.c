#include "node/operations/maintenance/suspect.h"

#include "node/core/crash/handler.h"

#include <errno.h>
#include <execinfo.h>
#include <fcntl.h>
#include <link.h>
#include <signal.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

static const char name[] = "suspect", crashes_name[] = "unchecked";
enum { FRAMES = 32 };

static int directory = -1;
static uintptr_t lmdb_start, lmdb_size; /* the library's code */

void suspect_mark(void)
{
    int fd = openat(directory, name, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    if (fd < 0)
        return;
    close(fd);
    (void)fsync(directory);
}

/* Only the size changes, which works on a full disk too. Crashes that a request or message explains count as one, or a
 * sender could force the full check on all nodes. */
static bool crash_count(void)
{
    if (crash_has_subject() && suspect_crashes() > 0)
        return true;
    int fd = openat(directory, crashes_name, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    if (fd < 0)
        return false;
    bool counted = ftruncate(fd, (off_t)suspect_crashes() + 1) == 0 && fsync(fd) == 0;
    close(fd);
    return counted && fsync(directory) == 0;
}

static int lmdb_locate(struct dl_phdr_info *object, size_t, void *)
{
    if (!strstr(object->dlpi_name, "/liblmdb."))
        return 0;
    for (unsigned i = 0; i < object->dlpi_phnum; i++) {
        if (object->dlpi_phdr[i].p_type == PT_LOAD && (object->dlpi_phdr[i].p_flags & PF_X)) {
            lmdb_start = object->dlpi_addr + object->dlpi_phdr[i].p_vaddr;
            lmdb_size = object->dlpi_phdr[i].p_memsz;
        }
    }
    return 1;
}

static bool is_inside_lmdb(void)
{
    void *frames[FRAMES];
    int n = backtrace(frames, FRAMES);
    for (int i = 0; i < n; i++)
        if ((uintptr_t)frames[i] - lmdb_start < lmdb_size)
            return true;
    return false;
}

/* SIGBUS is a mapped page that cannot be read. The stack says nothing about a signal from another process. */
static bool points_to_storage(int number, const siginfo_t *info)
{
    bool is_own = info->si_code > 0 || info->si_pid == getpid();
    return number == SIGBUS || (is_own && is_inside_lmdb());
}

static void crashed(const siginfo_t *info)
{
    if (!crash_count() || points_to_storage(info->si_signo, info))
        suspect_mark();
}

int suspect_watch(const char *data, struct err_detail *e)
{
    ENSURE(directory < 0);
    directory = open(data, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (directory < 0)
        return err_set(e, ERR_IO, "cannot open %s: %s", data, strerror(errno));
    dl_iterate_phdr(lmdb_locate, NULL);
    crash_hook_set(crashed);
    return 0;
}

bool suspect_is_marked(void)
{
    return faccessat(directory, name, F_OK, 0) == 0;
}

unsigned suspect_crashes(void)
{
    struct stat st;
    return fstatat(directory, crashes_name, &st, 0) == 0 ? (unsigned)st.st_size : 0;
}

void suspect_crashes_clear(void)
{
    if (unlinkat(directory, crashes_name, 0) == 0)
        (void)fsync(directory);
}

void suspect_clear(void)
{
    if (unlinkat(directory, name, 0) == 0)
        (void)fsync(directory);
}
