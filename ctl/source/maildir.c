/* A Maildir: INBOX is the folder itself, others are folders in it, ".Work.2024" (Maildir++) or "Work/2024" (Dovecot's LAYOUT=fs).
 * UIDs, UIDLs, keywords and subscriptions are Dovecot's, where it was the server. */
#include "ctl/source/files.h"
#include "ctl/source/source.h"
#include "ctl/source/uidlist.h"
#include "protocol/imap/text.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { DEPTH_MAX = 20, LIST_MAX = 1 << 29, SMALL_MAX = 1 << 20 };

struct maildir {
    struct source s; /* first */
    int root, box;   /* box: the selected one; -1: none */
    bool dots;       /* Maildir++ */
};
static struct maildir *maildir_of(struct source *s)
{
    return (struct maildir *)(void *)s;
}

/* ---- mailboxes ---- */

static bool is_part(const char *name)
{
    return strcmp(name, "cur") == 0 || strcmp(name, "new") == 0 || strcmp(name, "tmp") == 0;
}

static bool folder_there(int dir, const char *path)
{
    int fd = folder_open(dir, path);
    if (fd >= 0)
        close(fd);
    return fd >= 0;
}

/* Folders have modified UTF-7 for names, or what is no such thing, and UTF-8 then. */
static void name_read(struct slice name, bool dots, struct buf *out)
{
    struct buf b = {0};
    buf_append_slice(&b, name);
    for (size_t i = 0; dots && i < buf_len(&b); i++)
        if (b.base[b.start + i] == '.')
            b.base[b.start + i] = '/';
    buf_clear(out);
    if (imap_utf7_decode(buf_slice(&b), out) != 0) {
        buf_clear(out);
        buf_append_slice(out, buf_slice(&b));
    }
    buf_close(&b);
}

static int mailbox_add(struct maildir *m, const char *path, struct slice name, bool dots, struct err_detail *e)
{
    struct buf readable = {0};
    name_read(name, dots, &readable);
    bool added = source_mailbox_add(&m->s, path, buf_slice(&readable)) != NULL;
    buf_close(&readable);
    return added ? 0 : err_set(e, ERR_TOOBIG, "more than %d mailboxes", SOURCE_MAILBOXES_MAX);
}

static int folders_look(struct maildir *m, const char *path, unsigned depth, struct err_detail *e)
{
    DIR *d = depth < DEPTH_MAX ? folder_list(m->root, path) : NULL;
    const char *name;
    int rc = 0;
    while (d && rc == 0 && (name = folder_next(d, depth == 0)) != NULL) {
        char below[PATH_MAX], cur[PATH_MAX + 8];
        bool dots = name[0] == '.';
        if (is_part(name) || snprintf(below, sizeof below, "%s%s%s", path, path[0] ? "/" : "", name) >= PATH_MAX)
            continue;
        snprintf(cur, sizeof cur, "%s/cur", below);
        if (folder_there(m->root, cur))
            rc = mailbox_add(m, below, slice_str(below + dots), dots, e);
        m->dots |= dots;
        if (rc == 0 && !dots)
            rc = folders_look(m, below, depth + 1, e);
    }
    if (d)
        closedir(d);
    return rc;
}

static void subscriptions_read(struct maildir *m)
{
    struct buf text = {0}, name = {0}, readable = {0};
    struct subscriptions subs;
    if (file_read(m->root, "subscriptions", SMALL_MAX, &text, NULL) == 0) {
        subscriptions_begin(&subs, buf_slice(&text));
        while (subscriptions_next(&subs, &name)) {
            name_read(buf_slice(&name), m->dots && !subs.levels, &readable);
            for (size_t i = 0; i < m->s.mailbox_n; i++)
                m->s.mailbox[i].subscribed |= slice_eq(slice_str(m->s.mailbox[i].name), buf_slice(&readable));
        }
    }
    buf_close(&text);
    buf_close(&name);
    buf_close(&readable);
}

/* ---- messages ---- */

struct file {
    const char *path; /* "cur/…" */
    struct maildir_name name;
    bool numbered;
};
struct files {
    struct file *at;
    size_t n, cap;
};

static void files_read(struct maildir *m, const char *part, struct files *f)
{
    DIR *d = folder_list(m->box, part);
    const char *name;
    while (d && (name = folder_next(d, false)) != NULL) {
        char path[NAME_MAX + 8];
        snprintf(path, sizeof path, "%s/%s", part, name);
        if (f->n == f->cap) {
            f->cap = f->cap ? 2 * f->cap : 256;
            f->at = mem_realloc(f->at, f->cap * sizeof *f->at);
        }
        const char *kept = arena_str(&m->s.texts, slice_str(path));
        f->at[f->n] = (struct file){.path = kept, .name = maildir_name_parse(kept + strlen(part) + 1)};
        if (part[0] == 'n')
            f->at[f->n].name.flags = f->at[f->n].name.keywords = 0; /* nobody has seen it */
        f->n++;
    }
    if (d)
        closedir(d);
}

static int by_base(const void *a, const void *b)
{
    const struct file *x = a, *y = b;
    return slice_cmp(x->name.base, y->name.base);
}

static void message_add(struct maildir *m, struct file *f, uint32_t uid, const struct slice *keywords)
{
    struct source_message *msg = source_message_add(&m->s, uid);
    msg->flags = f->name.flags;
    msg->where = f->path;
    f->numbered = true;
    for (unsigned k = 0; k < UIDLIST_KEYWORDS; k++)
        if (f->name.keywords >> k & 1)
            source_keyword(&m->s, msg, keywords[k]);
}

/* As POP3 told it, where that is not what we tell by ourselves. */
static void uidl_set(struct maildir *m, const struct uidlist *u, const struct uidlist_entry *e)
{
    struct buf b = {0};
    if (!m->s.pop3)
        return;
    struct slice format = m->s.config.uidl_format ? slice_str(m->s.config.uidl_format) : u->uidl_format;
    if (e->has_uidl)
        buf_append_slice(&b, e->uidl.n ? e->uidl : e->file);
    else if (format.n && !uidl_expand(format, e->uid, u->uidvalidity, e->file, &b))
        buf_clear(&b);
    if (buf_len(&b))
        m->s.message[m->s.message_n - 1].uidl = arena_str(&m->s.texts, buf_slice(&b));
    buf_close(&b);
}

static void numbered_add(struct maildir *m, struct uidlist *u, struct files *f, const struct slice *keywords)
{
    struct uidlist_entry e;
    while (uidlist_next(u, &e)) {
        const struct file key = {.name.base = e.file};
        struct file *found = f->n ? bsearch(&key, f->at, f->n, sizeof *f->at, by_base) : NULL;
        if (e.uid >= u->uidnext)
            u->uidnext = e.uid + 1;
        if (!found || found->numbered)
            continue;
        message_add(m, found, e.uid, keywords);
        uidl_set(m, u, &e);
    }
    m->s.uidvalidity = u->uidvalidity;
}

/* What Dovecot has not looked at yet. It numbers by name, too, as names begin with the time. */
static void unnumbered_add(struct maildir *m, struct uidlist *u, struct files *f, const struct slice *keywords)
{
    for (size_t i = 0; i < f->n; i++) {
        if (f->at[i].numbered)
            continue;
        if (u->uidvalidity && (!m->s.config.last || u->uidnext == UINT32_MAX))
            m->s.waiting++;
        else
            message_add(m, &f->at[i], u->uidvalidity ? u->uidnext++ : 0, keywords);
    }
    m->s.uidnext = u->uidvalidity ? u->uidnext : 0;
}

static int maildir_select(struct source *s, const struct source_mailbox *box, struct err_detail *e)
{
    struct maildir *m = maildir_of(s);
    struct buf list = {0}, words = {0};
    struct slice keywords[UIDLIST_KEYWORDS];
    struct files f = {0};
    struct uidlist u = {0};
    if (m->box >= 0)
        close(m->box);
    m->box = folder_open(m->root, box->where);
    if (m->box < 0)
        return err_set(e, ERR_NOTFOUND, "%s: the directory no longer exists", box->name);
    /* The list first: what is renamed or comes meanwhile is waited for, and not given a number of ours. */
    int rc = file_read(m->box, "dovecot-uidlist", LIST_MAX, &list, NULL);
    if (rc == 0 && !uidlist_begin(&u, buf_slice(&list)))
        rc = ERR_CORRUPT;
    if (rc == ERR_NOTFOUND)
        rc = 0;
    if (rc == 0) {
        file_read(m->box, "dovecot-keywords", SMALL_MAX, &words, NULL);
        keywords_parse(buf_slice(&words), keywords);
        files_read(m, "cur", &f);
        files_read(m, "new", &f);
        if (f.n)
            qsort(f.at, f.n, sizeof *f.at, by_base);
        if (u.uidvalidity)
            numbered_add(m, &u, &f, keywords);
        unnumbered_add(m, &u, &f, keywords);
    }
    buf_close(&list);
    buf_close(&words);
    mem_free(f.at);
    return rc ? err_set(e, rc, "%s: cannot read dovecot-uidlist: %s", box->name, err_text(rc)) : 0;
}

/* ---- octets ---- */

/* Somebody changed its flags since: that is another name. */
static int renamed_read(struct maildir *m, const char *path, struct buf *raw, int64_t *time_ms)
{
    struct slice base = maildir_name_parse(path + 4).base;
    DIR *d = folder_list(m->box, "cur");
    const char *name;
    int rc = ERR_NOTFOUND;
    while (d && rc == ERR_NOTFOUND && (name = folder_next(d, false)) != NULL)
        if (slice_eq(maildir_name_parse(name).base, base))
            rc = file_read(dirfd(d), name, m->s.config.message_max, raw, time_ms);
    if (d)
        closedir(d);
    return rc;
}

/* Dovecot's plugins may have packed or encrypted files. */
static bool is_packed(struct slice raw)
{
    static const struct slice heads[] = {{(const uint8_t *)"\x1f\x8b", 2},
                                         {(const uint8_t *)"BZh", 3},
                                         {(const uint8_t *)"\xfd"
                                                           "7zXZ",
                                          5},
                                         {(const uint8_t *)"\x28\xb5\x2f\xfd", 4},
                                         {(const uint8_t *)"Dovecot-LZ4", 11},
                                         {(const uint8_t *)"CRYPTED\x03\x07", 9}};
    for (size_t i = 0; i < sizeof heads / sizeof heads[0]; i++)
        if (raw.n >= heads[i].n && slice_eq(slice_first(raw, heads[i].n), heads[i]))
            return true;
    return false;
}

static int one_read(struct maildir *m, const struct source_message *msg, source_each *each, void *arg)
{
    struct buf raw = {0}, lines = {0};
    struct source_text text = {0};
    int folder = folder_open(m->box, msg->where[0] == 'c' ? "cur" : "new");
    int rc =
        folder < 0 ? ERR_NOTFOUND : file_read(folder, msg->where + 4, m->s.config.message_max, &raw, &text.time_ms);
    if (folder >= 0)
        close(folder);
    if (rc == ERR_NOTFOUND)
        rc = renamed_read(m, msg->where, &raw, &text.time_ms);
    if (rc == 0 && is_packed(buf_slice(&raw)))
        text.error = "the message is compressed or encrypted: import this mailbox over IMAP (mailctl import imaps://…)";
    else if (rc == 0)
        source_lines(buf_slice(&raw), &lines);
    else
        text.error = rc == ERR_TOOBIG   ? "the message exceeds this node's size limit: see [limits] message_size_mb"
                     : rc == ERR_DENIED ? "not a regular file, or permission denied"
                                        : "cannot read the message file";
    text.octets = buf_slice(&lines);
    rc = rc == ERR_NOTFOUND ? 0 : each(arg, msg, &text);
    buf_close(&raw);
    buf_close(&lines);
    return rc;
}

static int maildir_read(struct source *s, size_t first, size_t n, source_each *each, void *arg, struct err_detail *e)
{
    int rc = 0;
    (void)e;
    for (size_t i = first; i < first + n && rc == 0; i++)
        rc = one_read(maildir_of(s), &s->message[i], each, arg);
    return rc;
}

static void maildir_close(struct source *s)
{
    struct maildir *m = maildir_of(s);
    if (m->box >= 0)
        close(m->box);
    if (m->root >= 0)
        close(m->root);
    mem_free(m);
}

int maildir_open(const struct source_config *c, struct source **s_r, struct err_detail *e)
{
    static const struct source_ops ops = {.select = maildir_select, .read = maildir_read, .close = maildir_close};
    struct maildir *m = mem_zalloc(sizeof *m);
    *s_r = &m->s;
    m->s.ops = &ops;
    m->s.config = *c;
    m->box = -1;
    m->root = path_open(c->from, O_RDONLY | O_DIRECTORY);
    if (m->root < 0 && errno == ELOOP)
        return source_link_refuse(c, e);
    if (m->root < 0)
        return err_set(e, ERR_DENIED, "%s: cannot read the directory: run mailctl as root", c->from);
    if (!folder_there(m->root, "cur"))
        return err_set(e, ERR_NOTFOUND, "%s: not a Maildir: it has no \"cur\" directory", c->from);
    int rc = mailbox_add(m, "", SLICE_LITERAL("INBOX"), false, e);
    if (rc == 0)
        rc = folders_look(m, "", 0, e);
    if (rc == 0)
        subscriptions_read(m);
    return rc;
}
