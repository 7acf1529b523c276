#include "ctl/source/export_marks.h"

#include "base/split.h"
#include "ctl/source/tree.h"
#include "ctl/source/uidlist.h"
#include "protocol/backend.h"
#include "protocol/imap/text.h"

#include <stdlib.h>

enum { NAMES_FILE_MAX = 1 << 26 };

static int by_path(const void *a, const void *b)
{
    const struct folder *x = a, *y = b;
    return strcmp(x->path, y->path);
}

static void line_apply(struct tree *t, struct slice line, struct arena *scratch)
{
    const struct folder key = {.path = arena_str(scratch, split_next(&line, '\t'))};
    struct folder *f = bsearch(&key, t->folder, t->folder_n, sizeof *t->folder, by_path);
    struct slice use_text = split_next(&line, '\t'), subscribed = split_next(&line, '\t'), name;
    uint64_t use;
    if (!f || f->label || line.n == 0 || slice_u64(use_text, USE_TRASH, &use) ||
        imap_name_read(scratch, true, line, &name))
        return;
    f->name = arena_str(&t->s.names, name);
    f->use = (unsigned)use;
    if (f->kind != FOLDER_MAILDIR) /* a Maildir's own list is exact, and Dovecot keeps it current */
        f->subscribed = slice_eq(subscribed, SLICE_LITERAL("1"));
}

bool export_names_apply(struct tree *t)
{
    AUTO_BUF text = {};
    AUTO_ARENA scratch = {};
    int rc = file_read(t->root, EXPORT_NAMES_FILE, NAMES_FILE_MAX, &text, NULL);
    if (rc == 0)
        qsort(t->folder, t->folder_n, sizeof *t->folder, by_path);
    else if (rc != ERR_NOTFOUND)
        tree_report(t, SOURCE_NOTE, EXPORT_NAMES_FILE, "cannot read it (%s): mailboxes are named after their files",
                    err_text(rc));
    for (struct slice rest = buf_slice(&text); rc == 0 && rest.n; arena_reset(&scratch))
        line_apply(t, list_line_take(&rest), &scratch);
    return rc == 0;
}

bool export_field_is_reserved(struct slice line)
{
    static const char *const names[] = {"Status", "X-Status",   "X-Keywords",     "X-UID",
                                        "X-IMAP", "X-IMAPbase", "Content-Length", "Lines"};
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        size_t n = strlen(names[i]);
        if (line.n > n && slice_istarts(line, slice_str(names[i])) &&
            (line.p[n] == ':' || line.p[n] == ' ' || line.p[n] == '\t'))
            return true;
    }
    return false;
}

static bool is_escaped(struct slice line)
{
    struct slice prefix = SLICE_LITERAL(EXPORT_FIELD_PREFIX), rest = line;
    while (slice_eq(slice_first(rest, prefix.n), prefix))
        rest = slice_from(rest, prefix.n);
    return rest.n < line.n && export_field_is_reserved(rest);
}

void export_fields_unescape(struct buf *message)
{
    struct slice all = buf_slice(message), rest = all;
    AUTO_BUF header = {};
    while (rest.n) {
        struct slice line = slice_first(rest, slice_find(rest, '\n') + 1);
        if (slice_eq(line, SLICE_LITERAL("\n")) || slice_eq(line, SLICE_LITERAL("\r\n")))
            break;
        rest = slice_from(rest, line.n);
        buf_append_slice(&header, slice_from(line, is_escaped(line) ? strlen(EXPORT_FIELD_PREFIX) : 0));
    }
    /* Moving the header forward leaves the body in place. */
    size_t removed = all.n - rest.n - buf_len(&header);
    if (removed && header.base) {
        memcpy(message->base + message->start + removed, buf_slice(&header).p, buf_len(&header));
        buf_consume(message, removed);
    }
}
