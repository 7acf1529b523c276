#include "protocol/imap/layout.h"

enum { PREFIX_N = sizeof IMAP_PATH_PREFIX - 1 };

char imap_separator(const struct imap *im)
{
    return im->inbox_prefix ? '.' : '/';
}

static char *separators_swap(struct arena *a, struct slice text)
{
    char *out = arena_str(a, text);
    for (size_t i = 0; i < text.n; i++)
        if (out[i] == '.' || out[i] == '/')
            out[i] = out[i] == '.' ? '/' : '.';
    return out;
}

struct slice imap_path_of(struct arena *a, struct slice name)
{
    if (name.n == 0 || slice_eq(name, SLICE_LITERAL("INBOX")))
        return arena_copy(a, name);
    uint8_t *path = arena_alloc(a, PREFIX_N + name.n);
    memcpy(path, IMAP_PATH_PREFIX, PREFIX_N);
    memcpy(path + PREFIX_N, name.p, name.n);
    return slice_make(path, PREFIX_N + name.n);
}

struct slice imap_path_name(struct slice path)
{
    return slice_istarts(path, SLICE_LITERAL(IMAP_PATH_PREFIX)) ? slice_from(path, PREFIX_N) : path;
}

struct slice imap_path_from_wire(struct imap *im, struct slice text)
{
    if (!im->inbox_prefix)
        return arena_copy(&im->arena, text);
    char *path = separators_swap(&im->arena, text);
    if (slice_istarts(text, SLICE_LITERAL("INBOX")))
        memcpy(path, IMAP_PATH_PREFIX, PREFIX_N - 1);
    return slice_make(path, text.n);
}

int imap_layout_read(struct imap *im, bool utf8, struct slice in, struct slice *name_r)
{
    struct slice text;
    if (!im->inbox_prefix || slice_ieq(in, SLICE_LITERAL("INBOX")))
        return imap_name_read(&im->arena, utf8, in, name_r);
    if (imap_pattern_read(&im->arena, utf8, in, &text) != 0)
        return ERR_INVALID;
    const struct slice name = imap_path_name(imap_path_from_wire(im, text));
    if (name.n == text.n || slice_ieq(name, SLICE_LITERAL("INBOX")) || slice_ieq(name, SLICE_LITERAL("INBOX/")))
        return ERR_INVALID;
    return imap_name_read(&im->arena, true, name, name_r);
}

void imap_path_write(struct imap *im, struct slice path)
{
    AUTO_ARENA a = {};
    imap_write_name(&im->s.out, im->utf8, im->inbox_prefix ? slice_make(separators_swap(&a, path), path.n) : path);
}

void imap_layout_write(struct imap *im, struct slice name)
{
    AUTO_ARENA a = {};
    imap_path_write(im, im->inbox_prefix ? imap_path_of(&a, name) : name);
}
