/* One Maildir: the messages in its "cur" and "new". UIDs, UIDLs and keywords are Dovecot's or Courier's, where one of them was the
 * server. */
#include "ctl/source/courier.h"
#include "ctl/source/file_kind.h"
#include "ctl/source/message_date.h"
#include "ctl/source/tree.h"
#include "ctl/source/uidlist.h"
#include "protocol/admin/uidl.h"

#include <errno.h>
#include <stdlib.h>

enum { LIST_MAX = 1 << 29, SMALL_MAX = 1 << 20, DAY_MS = 24 * 3600 * 1000 };

struct file {
    const char *path; /* "…/cur/…" */
    struct maildir_name name;
    uint32_t uid; /* 0: none yet */
    const char *uidl;
    struct slice courier_numbers; /* its keywords in Courier's list */
    const char *courier_update;   /* the path of a file that overrides them */
};
/* Sorted by name without flags. */
struct maildir_index {
    struct file *at;
    size_t n, cap;
    struct arena paths;
    bool lacks_part; /* "cur" or "new" does not exist */
};
struct selection {
    struct tree *t;
    const char *path;
    struct maildir_index files;
    struct buf list_text, keyword_text;
    struct uidlist list;
    uint32_t last_listed; /* the highest UID in the list */
    bool is_courier;
    struct slice letters[UIDLIST_KEYWORDS];
    struct courier_keywords courier;
    bool has_unknown_letter;
};

/* ---- files ---- */

static const char *file_name(const char *path)
{
    return strrchr(path, '/') + 1;
}

static int by_base(const void *a, const void *b)
{
    const struct file *x = a, *y = b;
    return slice_cmp(x->name.base, y->name.base);
}

static int by_base_and_path(const void *a, const void *b)
{
    const struct file *x = a, *y = b;
    int order = by_base(a, b);
    return order ? order : strcmp(x->path, y->path);
}

static struct file *file_find(const struct maildir_index *files, struct slice name)
{
    const struct file key = {.name.base = maildir_base(name)};
    struct file *found = files->n ? bsearch(&key, files->at, files->n, sizeof *files->at, by_base) : NULL;
    while (found && found > files->at && by_base(found - 1, &key) == 0)
        found--;
    return found;
}

/* Returns 0 or an errno value. A part that does not exist is empty. Directories in it are folders (tree_walk.c). */
static int part_list(int root, const char *path, struct maildir_index *files, struct arena *paths)
{
    static const char *const litter[] = {".*", "Thumbs.db", "[Dd]esktop.ini", "dovecot[-.]*", "maildirfolder", NULL};
    AUTO(listing) l = {};
    int error = listing_read(root, path, &l);
    for (size_t i = 0; i < l.n; i++) {
        if (l.at[i].type == DT_DIR || name_matches(l.at[i].name, litter))
            continue;
        ARRAY_GROW(files->at, files->n, files->cap, 256);
        const char *kept = path_join(paths, path, l.at[i].name);
        files->at[files->n++] = (struct file){.path = kept, .name = maildir_name_parse(file_name(kept))};
    }
    files->lacks_part |= error == ENOENT;
    return error == ENOENT ? 0 : error;
}

/* "new" first: a message that moves meanwhile is seen twice, rather than not at all. */
static int files_list(struct tree *t, const char *path, struct maildir_index *files, struct arena *paths,
                      struct err_detail *e)
{
    static const char *const parts[] = {"new", "cur"};
    int rc = 0;
    for (size_t i = 0; i < 2 && rc == 0; i++) {
        const char *part = path_join(paths, path, parts[i]);
        int error = part_list(t->root, part, files, paths);
        if (error)
            rc = err_set(e, ERR_DENIED, "cannot read %s/%s: %s", t->shown, part,
                         error == ENOTDIR || error == ELOOP ? "a symbolic link, or not a directory" : strerror(error));
    }
    if (files->n)
        qsort(files->at, files->n, sizeof *files->at, by_base_and_path);
    return rc;
}

/* One message has two names if it was renamed during the listing, or between two runs of rsync without --delete. Returns whether
 * that is the case; `kept` then has the later name. */
static bool twin_merge(struct tree *t, struct file *kept, const struct file *other)
{
    struct buf a = {0}, b = {0};
    struct file_times a_times = {0}, b_times = {0};
    int a_rc = file_read(t->root, kept->path, t->s.config.message_max, &a, &a_times);
    int b_rc = file_read(t->root, other->path, t->s.config.message_max, &b, &b_times);
    bool is_equal = a_rc == 0 && b_rc == 0 && slice_eq(buf_slice(&a), buf_slice(&b));
    buf_close(&a);
    buf_close(&b);
    if (!is_equal && a_rc != ERR_NOTFOUND && b_rc != ERR_NOTFOUND)
        return false;
    bool is_later =
        kept->name.has_info != other->name.has_info ? other->name.has_info : b_times.changed_ms >= a_times.changed_ms;
    bool replaces = is_equal ? is_later : a_rc == ERR_NOTFOUND;
    if (is_equal)
        tree_report(t, SOURCE_NOTE, replaces ? kept->path : other->path, "a copy of %s: the message is imported once",
                    file_name(replaces ? other->path : kept->path));
    if (replaces)
        *kept = *other;
    return true;
}

static void twins_drop(struct tree *t, struct maildir_index *files)
{
    size_t n = 0;
    for (size_t i = 0; i < files->n; i++)
        if (n == 0 || by_base(&files->at[n - 1], &files->at[i]) != 0 ||
            !twin_merge(t, &files->at[n - 1], &files->at[i]))
            files->at[n++] = files->at[i];
    files->n = n;
}

/* ---- the server's lists ---- */

static const char *path_of(struct selection *x, const char *name)
{
    return path_join(&x->t->s.texts, x->path, name);
}

/* A list that is missing is empty. */
static void list_read(struct selection *x, const char *path, uint64_t max, struct buf *out)
{
    int rc = file_read(x->t->root, path, max, out, NULL);
    if (rc && rc != ERR_NOTFOUND) {
        buf_clear(out);
        tree_report(x->t, SOURCE_DEGRADED, path, "cannot read it (%s): the messages are imported without it",
                    err_text(rc));
    }
}

static int uidlist_read(struct selection *x, struct err_detail *e)
{
    const char *path = path_of(x, "dovecot-uidlist");
    int rc = file_read(x->t->root, path, LIST_MAX, &x->list_text, NULL);
    x->is_courier = rc == ERR_NOTFOUND;
    if (x->is_courier) {
        path = path_of(x, "courierimapuiddb");
        rc = file_read(x->t->root, path, LIST_MAX, &x->list_text, NULL);
    }
    if (rc == ERR_NOTFOUND)
        return 0;
    if (rc)
        return err_set(e, ERR_DENIED, "cannot read %s/%s: %s", x->t->shown, path, err_text(rc));
    if (buf_len(&x->list_text) == 0)
        tree_report(x->t, SOURCE_NOTE, path, "the file is empty: the messages get new UIDs");
    else if (!uidlist_begin(&x->list, buf_slice(&x->list_text)))
        return err_set(e, ERR_CORRUPT, "%s/%s is corrupt: remove it to import the messages with new UIDs", x->t->shown,
                       path);
    return 0;
}

/* As POP3 told it, where that is not what we tell by ourselves. */
static const char *uidl_of(struct source *s, const struct uidlist *u, const struct uidlist_entry *e)
{
    AUTO_BUF b = {};
    struct slice format = s->config.uidl_format ? slice_str(s->config.uidl_format) : u->uidl_format;
    if (e->has_uidl)
        buf_append_slice(&b, e->uidl.n ? e->uidl : e->file);
    else if (format.n && !uidl_expand(format, e->uid, u->uidvalidity, e->file, &b))
        buf_clear(&b);
    return buf_len(&b) ? arena_str(&s->texts, buf_slice(&b)) : NULL;
}

static void uids_assign(struct selection *x)
{
    struct uidlist_entry e;
    while (x->list.uidvalidity && uidlist_next(&x->list, &e)) {
        struct file *f = file_find(&x->files, e.file);
        if (e.uid >= x->list.uidnext)
            x->list.uidnext = e.uid + 1;
        if (e.uid > x->last_listed)
            x->last_listed = e.uid;
        if (!f || f->uid)
            continue;
        f->uid = e.uid;
        f->uidl = x->t->s.pop3 ? uidl_of(&x->t->s, &x->list, &e) : NULL;
    }
}

/* Copies proceed by name, so an interrupted one lacks the newest files, or the end of the list. A listed message without a file
 * proves nothing on its own, because servers keep expunged messages in the list for a while. */
static uint32_t cut_uid_of(const struct selection *x)
{
    struct slice text = buf_slice(&x->list_text);
    uint32_t last = 0;
    bool has_unnumbered = false;
    if (!x->list.uidvalidity)
        return 0;
    if (x->files.lacks_part)
        return 1;
    for (size_t i = 0; i < x->files.n; i++) {
        last = x->files.at[i].uid > last ? x->files.at[i].uid : last;
        has_unnumbered |= x->files.at[i].uid == 0;
    }
    return last < x->last_listed || has_unnumbered || text.p[text.n - 1] != '\n' ? last + 1 : 0;
}

static void courier_uidls_assign(struct selection *x)
{
    AUTO_BUF text = {}, uidl = {};
    list_read(x, path_of(x, "courierpop3dsizelist"), LIST_MAX, &text);
    for (struct slice rest = buf_slice(&text), name; courier_uidl_next(&rest, &name, &uidl);) {
        struct file *f = file_find(&x->files, name);
        if (f && f->uid && !f->uidl)
            f->uidl = arena_str(&x->t->s.texts, buf_slice(&uidl));
    }
}

/* Changes that are not in ":list" yet are files: ".N.NAME", of which the highest N counts, and above all "NAME". */
static void courier_keywords_assign(struct selection *x)
{
    const char *directory = path_of(x, "courierimapkeywords");
    AUTO(listing) l = {};
    if (listing_read(x->t->root, directory, &l) != ENOENT)
        list_read(x, path_of(x, "courierimapkeywords/:list"), LIST_MAX, &x->keyword_text);
    courier_keywords_init(&x->courier, buf_slice(&x->keyword_text));
    for (struct slice name, numbers; courier_keywords_next(&x->courier, &name, &numbers);) {
        struct file *f = file_find(&x->files, name);
        if (f)
            f->courier_numbers = numbers;
    }
    for (size_t i = 0; i < l.n; i++) { /* the order of the listing is that of precedence */
        const char *name = l.at[i].name, *dot = name[0] == '.' ? strchr(name + 1, '.') : NULL;
        struct file *f = file_find(&x->files, slice_str(dot ? dot + 1 : name));
        if (f)
            f->courier_update = path_join(&x->t->s.texts, directory, name);
    }
}

/* ---- messages ---- */

static void courier_keywords_add(struct selection *x, const struct file *f, struct source_message *m)
{
    AUTO_BUF text = {};
    struct slice numbers = f->courier_numbers;
    if (f->courier_update)
        list_read(x, f->courier_update, SMALL_MAX, &text);
    for (struct slice rest = buf_slice(&text); rest.n;)
        source_keyword(&x->t->s, m, list_line_take(&rest));
    while (!f->courier_update && numbers.n)
        source_keyword(&x->t->s, m, courier_keyword_take(&x->courier, &numbers));
}

/* Thunderbird keeps flags in the header. A file that a server delivered has only the sender's fields there. */
static enum message_format format_of(const struct tree *t, const char *path, const struct maildir_name *name)
{
    const char *last = file_name(path);
    bool is_in_cur = strncmp(last - 4, "cur", 3) == 0;
    return !t->s.uidvalidity && !name->has_info && (is_in_cur || name_is_message(last)) ? MESSAGE_MOZILLA
                                                                                        : MESSAGE_PLAIN;
}

static void message_add(struct selection *x, const struct file *f)
{
    if (format_of(x->t, f->path, &f->name) == MESSAGE_MOZILLA) {
        message_file_add(x->t, f->path, MESSAGE_MOZILLA);
        return;
    }
    struct source_message *m = source_message_add(&x->t->s, f->uid);
    m->flags = f->name.flags;
    m->where = f->path;
    m->uidl = f->uidl ? f->uidl : "";
    for (unsigned k = 0; k < UIDLIST_KEYWORDS; k++)
        if (f->name.keywords >> k & 1) {
            source_keyword(&x->t->s, m, x->letters[k]);
            x->has_unknown_letter |= x->letters[k].n == 0;
        }
    if (f->name.is_forwarded)
        source_keyword(&x->t->s, m, SLICE_LITERAL("$Forwarded"));
    courier_keywords_add(x, f, m);
}

/* Dovecot numbers new files by name, as names begin with the time. */
static int by_uid(const void *a, const void *b)
{
    const struct file *x = a, *y = b;
    return x->uid != y->uid ? (x->uid < y->uid ? -1 : 1) : by_base_and_path(a, b);
}

static int by_arrival(const void *a, const void *b)
{
    const struct file *x = a, *y = b;
    uint32_t x_uid = x->name.sync_uid - 1, y_uid = y->name.sync_uid - 1; /* none is last */
    return x_uid != y_uid ? (x_uid < y_uid ? -1 : 1) : strverscmp(file_name(x->path), file_name(y->path));
}

static void messages_add(struct selection *x)
{
    struct source *s = &x->t->s;
    struct maildir_index *files = &x->files;
    uint32_t previous = 0;
    s->uidvalidity = x->list.uidvalidity;
    if (files->n)
        qsort(files->at, files->n, sizeof *files->at, s->uidvalidity ? by_uid : by_arrival);
    for (size_t i = 0; i < files->n; i++) {
        struct file *f = &files->at[i];
        if (f->uid && f->uid == previous) {
            tree_report(x->t, SOURCE_NOTE, f->path,
                        "another message also has UID %u: this one gets a new UID with --last", f->uid);
            f->uid = 0;
            f->uidl = NULL;
        }
        previous = f->uid ? f->uid : previous;
        if (s->uidvalidity && !f->uid && (!s->config.last || x->list.uidnext == UINT32_MAX)) {
            s->waiting++;
            continue;
        }
        if (s->uidvalidity && !f->uid)
            f->uid = x->list.uidnext++;
        message_add(x, f);
    }
    s->uidnext = x->list.uidnext;
    if (x->has_unknown_letter)
        tree_report(x->t, SOURCE_NOTE, x->path,
                    "file names have keyword letters that dovecot-keywords does not define: they are ignored");
}

int maildir_select(struct tree *t, const struct folder *f, struct err_detail *e)
{
    struct selection x = {.t = t, .path = f->path};
    AUTO_BUF letters = {};
    /* The list first: what is renamed or comes meanwhile is waited for, and not given a number of ours. */
    int rc = uidlist_read(&x, e);
    if (rc == 0)
        rc = files_list(t, f->path, &x.files, &t->s.texts, e);
    if (rc == 0) {
        twins_drop(t, &x.files);
        uids_assign(&x);
        t->s.cut_uid = cut_uid_of(&x);
        list_read(&x, path_of(&x, "dovecot-keywords"), SMALL_MAX, &letters);
        keywords_parse(buf_slice(&letters), x.letters);
        if (x.is_courier)
            courier_keywords_assign(&x);
        if (x.is_courier && t->s.pop3)
            courier_uidls_assign(&x);
        messages_add(&x);
    }
    courier_keywords_close(&x.courier);
    buf_close(&x.list_text);
    buf_close(&x.keyword_text);
    mem_free(x.files.at);
    return rc;
}

/* ---- reading ---- */

void maildir_index_free(struct maildir_index **index)
{
    if (!*index)
        return;
    mem_free((*index)->at);
    arena_close(&(*index)->paths);
    mem_free(PTR_TAKE(*index));
}

/* A change of flags renames the file. One listing serves all messages that were renamed before it. Returns false if the message is
 * gone. */
static bool renamed_read(struct tree *t, struct slice base, enum message_format format, struct message_file *file_r)
{
    for (unsigned attempt = 0; attempt < 3; attempt++) {
        if (!t->index) {
            t->index = mem_zalloc(sizeof *t->index);
            if (files_list(t, t->s.selected->where, t->index, &t->index->paths, NULL)) {
                maildir_index_free(&t->index);
                file_r->error = "the message's directory can no longer be read";
                return true;
            }
        }
        const struct file *f = file_find(t->index, base);
        if (!f)
            return false;
        message_file_close(file_r);
        if (message_file_read(t, f->path, format, file_r))
            return true;
        maildir_index_free(&t->index);
    }
    return true; /* with the error of the last attempt */
}

/* Dovecot shows the modification time. That is not the arrival time of a file that a client downloaded, or that was copied without
 * its times. */
static int64_t arrival_ms(struct tree *t, const struct maildir_name *name, enum message_format format,
                          const struct message_file *f)
{
    int64_t modified = f->times.modified_ms, named = name->time_ms;
    bool is_download =
        name->sync_uid ? llabs(modified - named) < DAY_MS : format == MESSAGE_MOZILLA && f->times.is_fresh;
    bool is_copy = modified == 0 || (f->times.is_fresh && modified - named > DAY_MS);
    if (f->error || !(is_download || is_copy))
        return modified;
    int64_t header = message_date_ms(buf_slice(&f->text)), written = named && is_copy ? named : modified;
    if (header && (name->sync_uid || written == 0 || header < written - DAY_MS))
        written = header;
    if (named && !is_download && written != modified && !t->has_date_note) {
        t->has_date_note = true;
        source_report(&t->s.config, SOURCE_NOTE, t->shown,
                      "the files were copied without their times: dates are taken from file names and headers");
    }
    return written;
}

int maildir_read(struct tree *t, const struct source_message *m, source_each *each, void *arg)
{
    struct maildir_name name = maildir_name_parse(file_name(m->where));
    enum message_format format = format_of(t, m->where, &name);
    AUTO(message_file) f;
    int rc = 0;
    if (message_file_read(t, m->where, format, &f) || renamed_read(t, name.base, format, &f))
        rc = message_file_pass(t, m, &f, arrival_ms(t, &name, format, &f), each, arg);
    return rc;
}
