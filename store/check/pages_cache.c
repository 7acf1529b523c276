/* Use of the page cache by the check of a file that does not fit in memory. Pages that are not cached are requested together,
 * so that the disk reads them in parallel, and are evicted again once they are checked. On the checking thread. */
#include "store/check/pages_internal.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/uio.h>

struct page_run {
    uint64_t first, count;
};

/* True also where the file system cannot tell. */
static bool is_cached(const struct walk *w, uint64_t page)
{
    uint8_t byte;
    return preadv2(w->fd, &(struct iovec){&byte, 1}, 1, (off_t)(page * w->page_size), RWF_NOWAIT) >= 0 ||
           errno != EAGAIN;
}

void cache_borrow(struct walk *w, struct buf *loan, uint64_t first, uint64_t count)
{
    const struct page_run run = {first, count};
    if (!w->uncached || first >= w->file_pages || is_cached(w, first))
        return;
    (void)posix_fadvise(w->fd, (off_t)(first * w->page_size), (off_t)(count * w->page_size), POSIX_FADV_WILLNEED);
    buf_append(loan, &run, sizeof run);
}

/* The kernel keeps a page that LMDB has mapped in the meantime. */
void cache_return(const struct walk *w, struct buf *loan)
{
    struct page_run run;
    for (struct slice rest = buf_slice(loan); rest.p && rest.n; rest = slice_from(rest, sizeof run)) {
        memcpy(&run, rest.p, sizeof run);
        (void)posix_fadvise(w->fd, (off_t)(run.first * w->page_size), (off_t)(run.count * w->page_size),
                            POSIX_FADV_DONTNEED);
    }
    buf_close(loan);
}
