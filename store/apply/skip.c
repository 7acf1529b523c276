/* The skip list: commands of the log that an operator excluded because applying them fails (maild skip). DIR/skip has one
 * line for each, "INDEX TERM PLACE", and is read when the store opens. */
#include "base/file.h"
#include "base/log.h"
#include "base/split.h"
#include "store/apply/state.h"

#include <errno.h>
#include <fcntl.h>

enum { LINE_BYTES = 64 };

static int field_take(struct slice *line, uint64_t max, uint64_t *n_r)
{
    struct slice field = split_next(line, ' ');
    return slice_u64(field, max, n_r);
}

static int lines_parse(struct store *s, struct slice text)
{
    while (text.n > 0) {
        struct slice line = split_next(&text, '\n');
        uint64_t index, term, place;
        if (s->skip_n == STORE_SKIPS_MAX || field_take(&line, UINT64_MAX, &index) ||
            field_take(&line, UINT64_MAX, &term) || field_take(&line, ENTRY_COMMANDS_MAX, &place) || line.n > 0)
            return ERR_INVALID;
        s->skips[s->skip_n++] = (struct store_command_id){index, term, (uint32_t)place};
    }
    return 0;
}

int skips_load(struct store *s, struct err_detail *e)
{
    if (!store_files_has(s->dir, "skip"))
        return 0;
    char text[STORE_SKIPS_MAX * LINE_BYTES];
    char *path = store_files_path(s->dir, "skip");
    ssize_t n = file_read_start(AT_FDCWD, path, text, sizeof text);
    int rc = n < 0 ? err_set(e, ERR_IO, "%s: %s", path, strerror(errno)) : 0;
    if (rc == 0 && lines_parse(s, slice_make(text, (size_t)n)))
        rc = err_set(e, ERR_INVALID, "%s is corrupt: copy that file from another node", path);
    mem_free(path);
    return rc;
}

bool skip_listed(const struct store *s, uint32_t place)
{
    for (unsigned i = 0; i < s->skip_n; i++) {
        const struct store_command_id *c = &s->skips[i];
        if (c->index == s->index && c->term == s->term && c->place == place) {
            log_event(LOG_WARN, "command skipped: listed by maild skip", LOG_U("index", s->index),
                      LOG_U("place", place));
            return true;
        }
    }
    return false;
}

static void line_put(struct buf *b, const struct store_command_id *c)
{
    buf_printf(b, "%llu %llu %u\n", (unsigned long long)c->index, (unsigned long long)c->term, c->place);
}

int store_skip_add(struct store *s, const struct store_command_id *c, struct err_detail *e)
{
    if (s->skip_n == STORE_SKIPS_MAX)
        return err_set(e, ERR_TOOBIG, "%d commands are skipped already: restore the cluster from a backup",
                       STORE_SKIPS_MAX);
    struct buf text = {0};
    for (unsigned i = 0; i < s->skip_n; i++)
        line_put(&text, &s->skips[i]);
    line_put(&text, c);
    int rc = store_files_replace(s->dir, "skip", buf_slice(&text), true, e);
    buf_close(&text);
    if (rc == 0)
        s->skips[s->skip_n++] = *c;
    return rc;
}
