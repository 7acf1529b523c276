/* The files that LMDB maps, in memory: what it writes costs neither a system call nor a fault, and what a sync has to keep is known
 * without looking for it. The real file has a name and, whenever LMDB opens it, the meta pages. */
#include "tests/sim/disk.h"

#include "base/err.h"
#include "base/mem.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

enum {
    PAGE = DISK_PAGE,
    PAGES = DISK_MAP_MAX / PAGE,
    MAPS_MAX = 1024,
    LOCKS_MAX = 1 << 20,
    METAS = 2 * PAGE,
    LIST_MIN = 1 << 20
};

/* As what is durable; written, and by no sync yet; by the one that is under way. */
enum page_state { PAGE_SAME, PAGE_CHANGED, PAGE_SYNCING };

/* A page as it was, until what replaced it is durable. */
struct disk_page {
    struct disk_page *next;
    size_t number;
    uint8_t p[PAGE];
};

struct space {
    uint8_t p[DISK_MAP_MAX];
    size_t used; /* zeros from here on */
    uint8_t rest[PAGE - sizeof(size_t)];
};

/* All are in one piece, which a process uses for each of its seeds: nothing of it is given back. */
static struct space *spaces;
static size_t spaces_n;
static struct disk_page *unused;
static struct disk_map *opening; /* LMDB opens it */

/* ---- memory ---- */

void disk_maps_init(void)
{
    spaces = mmap64(NULL, MAPS_MAX * sizeof *spaces, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS | MAP_NORESERVE,
                    -1, 0);
    ENSURE(spaces != MAP_FAILED);
}

static struct space *space_new(void)
{
    if (!spaces)
        disk_maps_init();
    ENSURE(spaces_n < MAPS_MAX);
    struct space *s = &spaces[spaces_n++];
    memset(s->p, 0, s->used);
    s->used = 0;
    return s;
}

struct disk_map *disk_map_new(void)
{
    struct disk_map *m = mem_zalloc(sizeof *m);
    m->space = space_new();
    m->p = m->space->p;
    m->state = mem_zalloc(PAGES);
    m->old = mem_zalloc(PAGES * sizeof *m->old);
    return m;
}

static struct disk_page *page_copy(const struct disk_map *m, size_t number)
{
    struct disk_page *page = unused;
    if (page)
        unused = page->next;
    else
        page = mem_alloc(sizeof *page);
    page->number = number;
    memcpy(page->p, m->p + number * PAGE, PAGE);
    return page;
}

static void page_free(struct disk_page *page)
{
    page->next = unused;
    unused = page;
}

/* ---- reading and writing ---- */

size_t disk_map_read(const struct disk_map *m, void *p, size_t n, size_t at)
{
    size_t rest = at < m->size ? m->size - at : 0;
    n = n < rest ? n : rest;
    memcpy(p, m->p + at, n);
    return n;
}

static void pages_add(struct disk_pages *list, size_t page)
{
    if (list->n == list->cap) {
        list->cap = list->cap ? 2 * list->cap : 256;
        list->at = mem_realloc(list->at, list->cap * sizeof *list->at);
    }
    list->at[list->n++] = (uint32_t)page;
}

/* Before a page is written. */
static void page_note(struct disk_map *m, size_t number)
{
    if (m->state[number] == PAGE_CHANGED || !m->loose)
        return;
    struct disk_page *page = page_copy(m, number);
    if (m->state[number] == PAGE_SAME) {
        m->old[number] = page;
    } else { /* the sync makes this durable */
        page->next = m->held;
        m->held = page;
    }
    m->state[number] = PAGE_CHANGED;
    pages_add(&m->changed, number);
}

void disk_map_write(struct disk_map *m, const void *p, size_t n, size_t at)
{
    ENSURE(at <= DISK_MAP_MAX && n <= DISK_MAP_MAX - at);
    for (size_t page = at / PAGE; page * PAGE < at + n; page++)
        page_note(m, page);
    memcpy(m->p + at, p, n);
    if (at + n > m->size)
        m->size = at + n;
    if (m->size > m->space->used)
        m->space->used = m->size;
}

void disk_map_resize(struct disk_map *m, size_t size)
{
    if (size < m->size)
        memset(m->p + size, 0, m->size - size);
    m->size = size;
}

/* ---- what is durable ---- */

void disk_map_sync_begin(struct disk_map *m)
{
    for (size_t i = 0; i < m->changed.n; i++) {
        m->state[m->changed.at[i]] = PAGE_SYNCING;
        pages_add(&m->syncing, m->changed.at[i]);
    }
    m->changed.n = 0;
}

void disk_map_sync_end(struct disk_map *m)
{
    for (size_t i = 0; i < m->syncing.n; i++) {
        size_t number = m->syncing.at[i];
        page_free(m->old[number]);
        m->old[number] = NULL;
        if (m->state[number] == PAGE_SYNCING)
            m->state[number] = PAGE_SAME;
    }
    for (struct disk_page *page; (page = m->held);) {
        m->held = page->next;
        m->old[page->number] = page;
    }
    m->syncing.n = 0;
}

void disk_map_sync_lost(struct disk_map *m)
{
    for (size_t i = 0; i < m->syncing.n; i++) {
        size_t number = m->syncing.at[i];
        if (m->state[number] == PAGE_SYNCING) {
            m->state[number] = PAGE_CHANGED;
            pages_add(&m->changed, number);
        }
    }
    for (struct disk_page *page; (page = m->held); page_free(page))
        m->held = page->next;
    m->syncing.n = 0;
}

void disk_map_lose(struct disk_map *m, unsigned ppm, unsigned *lost_r, unsigned *changed_r)
{
    *lost_r = *changed_r = 0;
    for (size_t number = 0; number * PAGE < m->size; number++) {
        struct disk_page *old = m->old[number];
        if (!old)
            continue;
        if (memcmp(m->p + number * PAGE, old->p, PAGE) != 0) {
            bool loses = sim_chance(ppm);
            ++*changed_r;
            *lost_r += loses;
            if (loses)
                memcpy(m->p + number * PAGE, old->p, PAGE);
        }
        page_free(old);
        m->old[number] = NULL;
        m->state[number] = PAGE_SAME;
    }
    m->changed.n = 0;
}

/* ---- what LMDB calls. It is a shared library, which no --wrap reaches: these names come before libc's ---- */

/* Nothing but the meta pages is read from the file. */
void disk_map_open(struct disk_map *m, const char *file, bool loose)
{
    size_t n = m->size < METAS ? m->size : METAS;
    int fd = __real_open(file, O_RDWR | O_CLOEXEC);
    if (fd >= 0)
        ENSURE(__real_pwrite(fd, m->p, n, 0) == (long)n && __real_ftruncate(fd, (long)n) == 0 && __real_close(fd) == 0);
    m->loose = m->loose || loose;
    opening = m;
}

void disk_map_opened(void)
{
    opening = NULL;
}

void *mmap(void *at, size_t n, int prot, int flags, int fd, off_t from)
{
    struct disk_map *m = opening;
    uint8_t metas[METAS];
    if (!m || fd < 0 || n < LOCKS_MAX)
        return mmap64(at, n, prot, flags, fd, from);
    if (n > DISK_MAP_MAX) {
        errno = ENOMEM;
        return MAP_FAILED;
    }
    if (m->size == 0) { /* LMDB has just written them */
        ENSURE(__real_pread(fd, metas, METAS, 0) == METAS);
        disk_map_write(m, metas, METAS, 0);
    }
    return m->p;
}

int munmap(void *p, size_t n)
{
    bool ours = spaces && (char *)p >= (char *)spaces && (char *)p < (char *)(spaces + MAPS_MAX);
    return ours ? 0 : (int)syscall(SYS_munmap, p, n);
}

/* LMDB writes one page, or says where and writes several. */
static struct disk_map *map_of(int fd)
{
    const struct disk_content *c = disk_fd_content(fd);
    return c ? c->map : NULL;
}

static ssize_t no_space(void)
{
    errno = ENOSPC;
    return -1;
}

ssize_t pwrite(int fd, const void *p, size_t n, off_t at)
{
    struct disk_map *m = map_of(fd);
    if (!m)
        return syscall(SYS_pwrite64, fd, p, n, at);
    if (m->full)
        return no_space();
    disk_map_write(m, p, n, (size_t)at);
    return (ssize_t)n;
}

off_t lseek(int fd, off_t at, int whence)
{
    struct disk_map *m = map_of(fd);
    if (!m)
        return syscall(SYS_lseek, fd, at, whence);
    ENSURE(whence == SEEK_SET);
    m->at = (size_t)at;
    return at;
}

ssize_t writev(int fd, const struct iovec *iov, int n)
{
    struct disk_map *m = map_of(fd);
    ssize_t total = 0;
    if (!m)
        return syscall(SYS_writev, fd, iov, n);
    if (m->full)
        return no_space();
    for (int i = 0; i < n; i++) {
        disk_map_write(m, iov[i].iov_base, iov[i].iov_len, m->at);
        m->at += iov[i].iov_len;
        total += (ssize_t)iov[i].iov_len;
    }
    return total;
}

#if !defined(__SANITIZE_ADDRESS__)
/* For each environment it takes megabytes of zeros, a list whose first element alone is read before it is written. */
void *__libc_calloc(size_t n, size_t size);
void *calloc(size_t n, size_t size)
{
    if (!opening || size == 0 || n < LIST_MIN / size)
        return __libc_calloc(n, size);
    void *p = n < SIZE_MAX / size ? malloc(n * size) : NULL;
    return p ? memset(p, 0, PAGE) : NULL;
}
#endif
