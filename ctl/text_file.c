#include "ctl/text_file.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

enum { READ_SIZE = 64 * 1024 };

/* Like buf_reserve, but wipes the memory that the buffer outgrows. */
static uint8_t *secret_reserve(struct buf *b, size_t n)
{
    if (b->cap - b->end < n) {
        struct buf larger = {0};
        buf_reserve(&larger, 2 * buf_len(b) + n);
        buf_append_slice(&larger, buf_slice(b));
        buf_wipe(b);
        *b = larger;
    }
    return buf_reserve(b, n);
}

static int read_all(int fd, size_t max, struct buf *out, struct err_detail *e)
{
    for (;;) {
        ssize_t n = read(fd, secret_reserve(out, READ_SIZE), READ_SIZE);
        if (n == 0)
            return 0;
        if (n < 0 && errno != EINTR)
            return err_set(e, ERR_IO, "%s", strerror(errno));
        buf_commit(out, n < 0 ? 0 : (size_t)n);
        if (buf_len(out) > max)
            return err_set(e, ERR_TOOBIG, "the file is larger than %zu bytes", max);
    }
}

int raw_file_read(const char *path, size_t max, struct buf *out, struct err_detail *e)
{
    /* Opening /dev/stdin fails for a socket, and for another user's pipe under sudo. */
    bool standard_input = strcmp(path, "-") == 0 || strcmp(path, "/dev/stdin") == 0;
    int fd = standard_input ? STDIN_FILENO : open(path, O_RDONLY | O_NOCTTY | O_CLOEXEC);

    if (fd < 0)
        return err_set(e, errno == EACCES ? ERR_DENIED : ERR_NOTFOUND, "%s", strerror(errno));
    int rc = read_all(fd, max, out, e);
    if (!standard_input)
        close(fd);
    return rc;
}

int text_file_read(const char *path, size_t max, struct buf *out, struct err_detail *e)
{
    int rc = raw_file_read(path, max, out, e);
    return rc ? rc : text_decode(out, e);
}
