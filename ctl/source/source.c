#include "ctl/source/source.h"

#include "base/utf8.h"
#include "ctl/source/file_kind.h"
#include "ctl/source/files.h"
#include "ctl/source/special_use.h"
#include "protocol/admin/uidl.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

/* Whatever is not recognized goes to the mbox reader, which says what is wrong with it. */
static int regular_open(const struct source_config *c, struct source **s_r, struct err_detail *e)
{
    const char *why = NULL;
    int fd = path_open(c->from, O_RDONLY | O_NONBLOCK);
    if (fd < 0)
        return mbox_open(c, s_r, e);
    const char *slash = strrchr(c->from, '/');
    enum file_kind kind = file_kind_of(fd, slash ? slash + 1 : c->from, &why);
    close(fd);
    if (kind == FILE_UNSUPPORTED)
        return err_set(e, ERR_INVALID, "%s: %s", c->from, why);
    return kind == FILE_MESSAGE ? message_file_open(c, s_r, e) : mbox_open(c, s_r, e);
}

int source_open(const struct source_config *c, struct source **s_r, struct err_detail *e)
{
    struct stat st;
    int rc;
    *s_r = NULL;
    if (strncmp(c->from, "imap://", 7) == 0 || strncmp(c->from, "imaps://", 8) == 0)
        rc = imap_open(c, s_r, e);
    else if (stat(c->from, &st) != 0)
        rc = errno == EACCES ? err_set(e, ERR_DENIED, "%s: permission denied: run mailctl as root", c->from)
                             : err_set(e, ERR_NOTFOUND, "%s: no such file or directory", c->from);
    else if (S_ISFIFO(st.st_mode) || S_ISSOCK(st.st_mode))
        rc = err_set(e, ERR_INVALID,
                     "%s: a pipe or socket, not a regular file: save the mail to a file and import that", c->from);
    else if (S_ISDIR(st.st_mode))
        rc = tree_open(c, s_r, e);
    else
        rc = S_ISREG(st.st_mode) ? regular_open(c, s_r, e) : mbox_open(c, s_r, e);
    if (rc)
        source_close(s_r);
    else
        special_use_assign((*s_r)->mailbox, (*s_r)->mailbox_n);
    return rc;
}

void source_close(struct source **sp)
{
    struct source *s = PTR_TAKE(*sp);
    if (!s)
        return;
    arena_close(&s->names);
    arena_close(&s->texts);
    mem_free(s->mailbox);
    mem_free(s->message);
    s->ops->close(s);
}

static int by_uid(const void *a, const void *b)
{
    const struct source_message *x = a, *y = b;
    return x->uid < y->uid ? -1 : x->uid > y->uid;
}

void source_messages_sort(struct source *s)
{
    size_t n = 1;
    while (n < s->message_n && s->message[n - 1].uid < s->message[n].uid)
        n++;
    if (n >= s->message_n || s->message[0].uid == 0)
        return;
    qsort(s->message, s->message_n, sizeof *s->message, by_uid);
    n = 1;
    for (size_t i = 1; i < s->message_n; i++) {
        char why[100];
        if (s->message[i].uid != s->message[n - 1].uid) {
            s->message[n++] = s->message[i];
        } else if (!s->is_repeat) {
            snprintf(why, sizeof why, "UID %u is listed more than once: one message is imported for it",
                     s->message[i].uid);
            source_report(&s->config, SOURCE_NOTE, s->selected->where, why);
        }
    }
    s->message_n = n;
}

/* Where the server does not say it of each. */
static void uidls_make(struct source *s)
{
    AUTO_BUF b = {};
    for (size_t i = 0; s->config.uidl_format && s->pop3 && s->uidvalidity && i < s->message_n; i++) {
        struct source_message *m = &s->message[i];
        buf_clear(&b);
        if (!m->uidl[0] &&
            uidl_expand(slice_str(s->config.uidl_format), m->uid, s->uidvalidity, slice_make(NULL, 0), &b))
            m->uidl = arena_str(&s->texts, buf_slice(&b));
    }
}

int source_select(struct source *s, const struct source_mailbox *m, struct err_detail *e)
{
    s->selected = m;
    s->is_repeat = s->has_lost_keyword = m->was_selected;
    s->mailbox[m - s->mailbox].was_selected = true;
    arena_reset(&s->texts);
    s->message_n = s->waiting = 0;
    s->keyword_n = 0;
    s->is_incomplete = false;
    s->pop3 = slice_ieq(slice_str(m->name), SLICE_LITERAL("INBOX"));
    s->uidvalidity = s->uidnext = s->cut_uid = 0;
    int rc = s->ops->select(s, m, e);
    if (rc == 0)
        source_messages_sort(s);
    if (rc == 0)
        uidls_make(s);
    return rc;
}

int source_read(struct source *s, size_t first, size_t n, source_each *each, void *arg, struct err_detail *e)
{
    return s->ops->read(s, first, n, each, arg, e);
}

void source_messages_filter(struct source *s, bool (*keeps)(void *arg, const struct source_message *m), void *arg)
{
    size_t n = 0;
    for (size_t i = 0; i < s->message_n; i++) {
        if (keeps(arg, &s->message[i]))
            s->message[n++] = s->message[i];
        else if (i + 1 < s->message_n)
            s->message[i + 1].follows_filtered = true;
    }
    s->message_n = n;
}

void source_address_write(const struct source *s, struct buf *out)
{
    char *path = s->address ? NULL : realpath(s->config.from, NULL);
    buf_append_str(out, s->address ? s->address : path ? path : s->config.from);
    free(path);
}

/* ---- for the kinds ---- */

int source_link_refuse(const struct source_config *c, struct err_detail *e)
{
    return err_set(e, ERR_DENIED,
                   "%s: the path contains a user-owned symbolic link, which could point to another user's mail: "
                   "specify the real path",
                   c->from);
}

void source_report(const struct source_config *c, enum source_event event, const char *what, const char *why)
{
    if (c->report)
        c->report(c->report_arg, event, what, why);
}

struct source_mailbox *source_mailbox_add(struct source *s, const char *where, struct slice name)
{
    if (s->mailbox_n == SOURCE_MAILBOXES_MAX)
        return NULL;
    ARRAY_GROW(s->mailbox, s->mailbox_n, s->mailbox_cap, 32);
    struct source_mailbox *m = &s->mailbox[s->mailbox_n++];
    *m = (struct source_mailbox){.name = arena_str(&s->names, name), .where = arena_str(&s->names, slice_str(where))};
    return m;
}

struct source_message *source_message_add(struct source *s, uint32_t uid)
{
    ARRAY_GROW(s->message, s->message_n, s->message_cap, 256);
    struct source_message *m = &s->message[s->message_n++];
    *m = (struct source_message){.uid = uid, .uidl = "", .where = ""};
    return m;
}

_Static_assert(KEYWORDS_MAX == 1024, "source_keyword names the limit");

static void keyword_lose(struct source *s, const char *why)
{
    if (!s->has_lost_keyword)
        source_report(&s->config, SOURCE_DEGRADED, s->selected ? s->selected->name : s->config.from, why);
    s->has_lost_keyword = true;
}

void source_keyword(struct source *s, struct source_message *m, struct slice name)
{
    unsigned slot = 0;
    while (slot < s->keyword_n && !slice_ieq(slice_str(s->keyword[slot]), name))
        slot++;
    if (name.n == 0)
        return;
    if (slot == KEYWORDS_MAX || !utf8_valid(name)) {
        keyword_lose(s, slot == KEYWORDS_MAX ? "more than 1024 keywords: the messages are imported without the others"
                                             : "a keyword is not valid UTF-8: the messages are imported without it");
        return;
    }
    if (slot == s->keyword_n)
        s->keyword[s->keyword_n++] = arena_str(&s->texts, name);
    if (!m->keywords)
        m->keywords = arena_alloc(&s->texts, sizeof *m->keywords);
    keyword_set_add(m->keywords, slot);
}
