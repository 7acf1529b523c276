#include "replication/raft/leftovers.h"

#include "base/log.h"
#include "base/mem.h"
#include "base/slice.h"
#include "replication/raft/segments.h"

#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

struct closed_segment {
    uint64_t first, last;
};

struct listing {
    struct closed_segment *segments; /* sorted */
    size_t n;
    uint64_t snapshot; /* the index of the newest; 0: none */
};

/* Whether `text` is exactly n numbers with hyphens between them. */
static bool numbers_parse(const char *text, unsigned n, uint64_t *numbers_r)
{
    for (unsigned i = 0; i < n; i++) {
        size_t length = strcspn(text, "-");
        if (slice_u64(slice_make(text, length), INT64_MAX, &numbers_r[i]) != 0 || (text[length] == 0) != (i == n - 1))
            return false;
        text += length + 1;
    }
    return true;
}

/* FIRST-LAST is a closed segment. snapshot-TERM-INDEX-TIME is the second of a snapshot's two files. */
static void listing_add(struct listing *l, const char *name)
{
    static const char prefix[] = "snapshot-";
    uint64_t numbers[3];
    if (numbers_parse(name, 2, numbers)) {
        l->segments = mem_realloc(l->segments, (l->n + 1) * sizeof *l->segments);
        l->segments[l->n++] = (struct closed_segment){numbers[0], numbers[1]};
    } else if (strncmp(name, prefix, strlen(prefix)) == 0 && numbers_parse(name + strlen(prefix), 3, numbers) &&
               numbers[1] > l->snapshot) {
        l->snapshot = numbers[1];
    }
}

static int segment_compare(const void *left, const void *right)
{
    const struct closed_segment *a = left, *b = right;
    if (a->first != b->first)
        return a->first < b->first ? -1 : 1;
    return (a->last > b->last) - (a->last < b->last);
}

/* How many of the segments stay, and the index at which the log then ends. */
static size_t kept_count(const struct listing *l, uint64_t *end_r)
{
    size_t kept = 0;
    *end_r = l->snapshot;
    for (size_t i = 0; i < l->n; i++) {
        const struct closed_segment *s = &l->segments[i];
        if (s->last < l->snapshot)
            continue;
        if (s->first > *end_r + 1 || (kept > 0 && s->first == l->segments[kept - 1].first))
            break;
        *end_r = s->last;
        kept = i + 1;
    }
    return kept;
}

/* Newest first, so that the next start recognizes the rest if this is interrupted too. Returns 0 or errno's value. */
static int segments_delete(int dir, const struct listing *l, size_t kept)
{
    for (size_t i = l->n; i > kept; i--) {
        char name[48];
        (void)snprintf(name, sizeof name, "%016llu-%016llu", (unsigned long long)l->segments[i - 1].first,
                       (unsigned long long)l->segments[i - 1].last);
        log_event(LOG_WARN, "deleting a leftover segment of the Raft log", LOG_S("file", name));
        if (unlinkat(dir, name, 0) != 0)
            return errno;
    }
    return fsync(dir) == 0 ? 0 : errno;
}

static int listing_repair(const struct raft_leftovers *l, int dir, struct listing *found)
{
    uint64_t end;
    qsort(found->segments, found->n, sizeof *found->segments, segment_compare);
    size_t kept = kept_count(found, &end);
    if (kept == found->n || end == 0 || end < l->acknowledged || raft_segments_written(l->dir) != 0)
        return 0;
    if (found->segments[found->n - 1].last > end)
        l->torn(l->arg);
    return segments_delete(dir, found, kept);
}

int raft_leftovers_remove(const struct raft_leftovers *l, struct err_detail *e)
{
    struct listing found = {0};
    DIR *d = opendir(l->dir);
    if (!d)
        return err_set(e, err_from_errno(errno), "cannot open %s: %s", l->dir, strerror(errno));
    for (struct dirent *f = readdir(d); f; f = readdir(d))
        listing_add(&found, f->d_name);
    int error = found.n > 0 ? listing_repair(l, dirfd(d), &found) : 0;
    closedir(d);
    mem_free(found.segments);
    return error ? err_set(e, err_from_errno(error), "cannot delete a segment in %s: %s", l->dir, strerror(error)) : 0;
}
