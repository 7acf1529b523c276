#include "ctl/source/tree.h"

#include "base/format.h"
#include "ctl/source/file_kind.h"
#include "ctl/source/mbox.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

enum { REPORT_MAX = 4096 };

static struct tree *tree_of(struct source *s)
{
    return (struct tree *)(void *)s;
}

const char *path_join(struct arena *a, const char *first, const char *second)
{
    size_t size = strlen(first) + strlen(second) + 2;
    char *path = arena_alloc(a, size);
    snprintf(path, size, "%s%s%s", first, first[0] && second[0] ? "/" : "", second);
    return path;
}

void tree_report(struct tree *t, enum source_event event, const char *path, const char *format, ...)
{
    char why[REPORT_MAX];
    AUTO_ARENA a = {};
    if (t->s.is_repeat)
        return;
    FORMAT_ARGUMENTS(why, format);
    const char *what = path_join(&a, t->shown, path);
    if (event == SOURCE_SKIPPED && !t->first_skipped.text[0])
        err_set(&t->first_skipped, ERR_NOTFOUND, "%s: %s", what, why);
    source_report(&t->s.config, event, what, why);
}

/* ---- mbox files ---- */

int tree_mbox_open(struct tree *t, const char *path, const char *name, struct source **s_r, struct err_detail *e)
{
    AUTO_ARENA a = {};
    const char *shown = path_join(&a, t->shown, path);
    int fd = file_open(t->root, path);
    *s_r = NULL;
    if (fd < 0)
        err_set(e, fd, "cannot read %s: %s", shown, err_text(fd));
    return fd < 0 ? fd : mbox_open_fd(&t->s.config, fd, shown, slice_str(name), s_r, e);
}

static const struct source_mailbox *label_find(const struct source *mbox, const char *label)
{
    for (size_t i = 0; i < mbox->mailbox_n; i++)
        if (!label || strcmp(mbox->mailbox[i].name, label) == 0)
            return &mbox->mailbox[i];
    return NULL;
}

static void selection_copy(struct source *to, const struct source *from)
{
    for (size_t i = 0; i < from->message_n; i++)
        *source_message_add(to, 0) = from->message[i];
    memcpy(to->keyword, from->keyword, sizeof to->keyword);
    to->keyword_n = from->keyword_n;
    to->uidvalidity = from->uidvalidity;
    to->uidnext = from->uidnext;
    to->cut_uid = from->cut_uid;
    to->waiting = from->waiting;
    to->is_incomplete = from->is_incomplete;
}

/* Any failure is this folder's alone: ERR_CORRUPT lets the import continue with the others. */
static int mbox_select(struct tree *t, const struct folder *f, struct err_detail *e)
{
    if (!t->mbox || strcmp(t->mbox_path, f->path) != 0) {
        source_close(&t->mbox);
        t->mbox_path = f->path;
        if (tree_mbox_open(t, f->path, f->label ? f->stem : f->name, &t->mbox, e))
            return ERR_CORRUPT;
    }
    const struct source_mailbox *m = label_find(t->mbox, f->label);
    if (!m)
        return err_set(e, ERR_NOTFOUND, "%s/%s has changed: run the import again", t->shown, f->path);
    t->mbox->config.message_max = t->s.config.message_max;
    t->mbox->config.report = t->s.is_repeat ? NULL : t->s.config.report;
    if (source_select(t->mbox, m, e))
        return ERR_CORRUPT;
    selection_copy(&t->s, t->mbox);
    return 0;
}

struct relay {
    struct tree *t;
    source_each *each;
    void *arg;
};

static int relay_message(void *arg, const struct source_message *m, const struct source_text *text)
{
    struct relay *r = arg;
    return r->each(r->arg, &r->t->s.message[m - r->t->mbox->message], text);
}

/* ---- the source ---- */

static const struct folder *selected_folder(const struct tree *t)
{
    return &t->folder[t->s.selected - t->s.mailbox];
}

static int tree_select(struct source *s, const struct source_mailbox *, struct err_detail *e)
{
    struct tree *t = tree_of(s);
    const struct folder *f = selected_folder(t);
    maildir_index_free(&t->index);
    if (f->kind == FOLDER_MBOX)
        return mbox_select(t, f, e);
    if (f->kind != FOLDER_MAILDIR) {
        message_files_select(t, f);
        return 0;
    }
    int fd = folder_open(t->root, f->path);
    if (fd < 0)
        return err_set(e, ERR_NOTFOUND, "%s/%s: the directory no longer exists", t->shown, f->path);
    close(fd);
    return maildir_select(t, f, e);
}

static int tree_read(struct source *s, size_t first, size_t n, source_each *each, void *arg, struct err_detail *e)
{
    struct tree *t = tree_of(s);
    enum folder_kind kind = selected_folder(t)->kind;
    int rc = 0;
    if (kind == FOLDER_MBOX) {
        t->mbox->config.message_max = s->config.message_max;
        return source_read(t->mbox, first, n, relay_message, &(struct relay){t, each, arg}, e);
    }
    for (size_t i = first; i < first + n && rc == 0; i++)
        rc = (kind == FOLDER_MAILDIR ? maildir_read : message_files_read)(t, &s->message[i], each, arg);
    return rc;
}

static void tree_close(struct source *s)
{
    struct tree *t = tree_of(s);
    source_close(&t->mbox);
    maildir_index_free(&t->index);
    if (t->root >= 0)
        close(t->root);
    mem_free(t->folder);
    mem_free(t);
}

static struct tree *tree_new(const struct source_config *c, struct source **s_r)
{
    static const struct source_ops ops = {.select = tree_select, .read = tree_read, .close = tree_close};
    struct tree *t = mem_zalloc(sizeof *t);
    struct slice from = slice_str(c->from);
    while (suffix_cut(&from, "/"))
        continue;
    t->s.ops = &ops;
    t->s.config = *c;
    t->shown = arena_str(&t->s.names, from);
    t->root = -1;
    *s_r = &t->s;
    return t;
}

/* ---- the root ---- */

/* Without links, "." and "..". Empty if it cannot be found out. */
static void real_path(int fd, char path[PATH_MAX])
{
    char link[40];
    snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
    ssize_t n = readlink(link, path, PATH_MAX - 1);
    path[n > 0 ? n : 0] = '\0';
}

/* Where a home directory has its mail, in order of preference. Only the first four names are evidence on their own. */
static const char *const home_stores[] = {"Maildir", ".maildir", "maildir", ".Maildir", "mail",
                                          "Mail",    "mdbox",    "sdbox",   NULL};
enum { CERTAIN_STORES = 4 };

static bool is_login_home(const struct listing *l)
{
    static const char *const marks[] = {".bashrc", ".bash_profile", ".bash_logout", ".profile", ".zshrc", ".ssh", NULL};
    for (size_t i = 0; i < l->n; i++)
        if (name_matches(l->at[i].name, marks))
            return true;
    return false;
}

/* NULL if the directory is not a home, or has no mail. */
static const char *home_store(const struct listing *l)
{
    bool has_others = false;
    for (size_t i = 0; i < l->n; i++) {
        const char *name = l->at[i].name;
        if (strcasecmp(name, "INBOX") == 0 || strcmp(name, "prefs.js") == 0)
            return NULL;
        has_others |= name[0] != '.' && !name_is_metadata(name) && !name_matches(name, home_stores);
    }
    for (size_t i = 0; home_stores[i]; i++)
        if (listing_has_directory(l, home_stores[i]) &&
            (i < CERTAIN_STORES || !has_others || is_login_home(l) || listing_find(l, ".merlion-export")))
            return home_stores[i];
    return NULL;
}

static bool holds_mail(struct tree *t, const struct entry *e)
{
    AUTO(listing) l = {};
    const char *why;
    int fd = e->type == DT_REG ? file_open(t->root, e->name) : -1;
    bool is_empty = e->type == DT_DIR && listing_read(t->root, e->name, &l) == 0 && l.n == 0;
    bool holds = (name_matches(e->name, home_stores) && !is_empty) || listing_has_directory(&l, "cur") ||
                 (fd >= 0 && file_kind_of(fd, e->name, &why) == FILE_MBOX);
    if (fd >= 0)
        close(fd);
    return holds;
}

/* Moves the root from a home directory to its mail store. */
static int home_enter(struct tree *t, const struct listing *l, struct err_detail *e)
{
    const char *store = home_store(l);
    if (!store && is_login_home(l))
        return err_set(e, ERR_NOTFOUND,
                       "%s: a home directory without a Maildir or mail directory: specify the real path of the mail",
                       t->shown);
    if (!store)
        return 0;
    int fd = folder_open(t->root, store);
    if (fd < 0)
        return err_set(e, ERR_DENIED, "%s/%s: cannot read the directory: run mailctl as root", t->shown, store);
    tree_report(t, SOURCE_NOTE, "", "only its directory \"%s\" is imported", store);
    for (size_t i = 0; i < l->n; i++)
        if (strcmp(l->at[i].name, store) != 0 && holds_mail(t, &l->at[i]))
            tree_report(t, SOURCE_SKIPPED, l->at[i].name, "more mail outside \"%s\": import it separately", store);
    close(t->root);
    t->root = fd;
    t->shown = path_join(&t->s.names, t->shown, store);
    return 0;
}

static int root_find(struct tree *t, struct err_detail *e)
{
    AUTO(listing) l = {};
    t->root = path_open(t->s.config.from, O_RDONLY | O_DIRECTORY);
    if (t->root < 0 && errno == ELOOP)
        return source_link_refuse(&t->s.config, e);
    if (t->root < 0)
        return err_set(e, ERR_DENIED, "%s: cannot read the directory: run mailctl as root", t->shown);
    return listing_read(t->root, "", &l) == 0 && !maildir_detect(t->root, "", &l) ? home_enter(t, &l, e) : 0;
}

static bool has_mail(const struct tree *t)
{
    for (size_t i = 0; i < t->folder_n; i++)
        if (t->folder[i].kind != FOLDER_EMPTY)
            return true;
    return t->is_maildir;
}

int tree_open(const struct source_config *c, struct source **s_r, struct err_detail *e)
{
    char path[PATH_MAX];
    struct tree *t = tree_new(c, s_r);
    int rc = root_find(t, e);
    if (rc)
        return rc;
    real_path(t->root, path);
    const char *slash = strrchr(path, '/'), *own_name = slash ? slash + 1 : "";
    if (strcmp(path, "/var/mail") == 0 || strcmp(path, "/var/spool/mail") == 0)
        return err_set(e, ERR_INVALID, "%s holds the mail of all users: specify one file, or %s/%%n with --users",
                       t->shown, t->shown);
    if (strcmp(own_name, "cur") == 0)
        return err_set(e, ERR_INVALID, "%s is part of a Maildir: specify its parent directory", t->shown);
    tree_walk(t, own_name);
    if (!has_mail(t) && t->first_skipped.text[0])
        return err_set(e, ERR_NOTFOUND, "%s", t->first_skipped.text);
    if (!has_mail(t))
        return err_set(e, ERR_NOTFOUND, "%s: no mail found: expected a Maildir, mbox files or .eml files", t->shown);
    tree_names_finish(t);
    return 0;
}

/* A tree of one file, which goes to INBOX. */
int message_file_open(const struct source_config *c, struct source **s_r, struct err_detail *e)
{
    char path[PATH_MAX] = "";
    struct tree *t = tree_new(c, s_r);
    int fd = path_open(c->from, O_PATH);
    if (fd >= 0) {
        real_path(fd, path);
        close(fd);
    }
    const char *slash = strrchr(path, '/');
    if (slash) {
        t->shown = arena_str(&t->s.names, slice_make(path, (size_t)(slash - path)));
        t->root = path_open(slash == path ? "/" : t->shown, O_PATH | O_DIRECTORY);
    }
    if (t->root < 0)
        return err_set(e, ERR_DENIED, "%s: cannot read the file", c->from);
    struct folder *f = tree_folder_add(t, FOLDER_MESSAGES, "", "INBOX");
    f->file_n = 1;
    f->files = arena_alloc(&t->s.names, sizeof *f->files);
    f->files[0] = arena_str(&t->s.names, slice_str(slash + 1));
    source_mailbox_add(&t->s, "", SLICE_LITERAL("INBOX"))->subscribed = true;
    return 0;
}
