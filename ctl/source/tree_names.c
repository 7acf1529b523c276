/* From the folders of a tree to mailboxes: decoding of names, subscriptions, the top level, the inbox, and collisions. */
#include "base/utf8.h"
#include "ctl/source/export_marks.h"
#include "ctl/source/file_kind.h"
#include "ctl/source/special_use.h"
#include "ctl/source/tree.h"
#include "ctl/source/uidlist.h"
#include "protocol/backend.h"
#include "protocol/imap/text.h"
#include "protocol/mime/charset.h"

#include <stdio.h>
#include <stdlib.h>

enum { SUBSCRIPTIONS_MAX = 1 << 24 };

/* ---- decoding ---- */

static bool level_decode(struct slice level, struct buf *out)
{
    struct charset charset;
    if (imap_utf7_decode(level, out) == 0)
        return true;
    buf_clear(out);
    if (utf8_valid(level)) {
        buf_append_slice(out, level);
        return true;
    }
    ENSURE(charset_open(&charset, slice_make(NULL, 0)) == 0);
    charset_feed(&charset, level, out);
    charset_end(&charset, out);
    charset_close(&charset);
    return false;
}

/* What the store refuses in a name becomes "_". */
static bool level_append(struct buf *name, struct slice level)
{
    AUTO_BUF decoded = {};
    bool is_exact = level_decode(level, &decoded);
    struct slice rest = buf_slice(&decoded);
    if (buf_len(name))
        buf_append_byte(name, '/');
    if (rest.n == 0 || slice_eq(rest, SLICE_LITERAL(".")) || slice_eq(rest, SLICE_LITERAL(".."))) {
        rest = SLICE_LITERAL("_");
        is_exact = false;
    }
    while (rest.n) {
        int32_t c;
        struct slice character = utf8_take(&rest, &c);
        bool is_valid = !utf8_is_control(c) && c != '/';
        buf_append_slice(name, is_valid ? character : SLICE_LITERAL("_"));
        is_exact &= is_valid;
    }
    return is_exact;
}

bool name_levels_append(struct buf *name, struct slice levels, uint8_t separator)
{
    for (bool is_exact = true;;) {
        size_t n = slice_find(levels, separator);
        is_exact &= level_append(name, slice_first(levels, n));
        if (n == levels.n)
            return is_exact;
        levels = slice_from(levels, n + 1);
    }
}

static struct slice first_level(const char *name)
{
    return slice_make(name, strcspn(name, "/"));
}

/* As the node compares names: in NFC, and INBOX in any case. */
static const char *normalized(struct arena *a, struct slice name)
{
    struct slice result;
    return arena_str(a, imap_name_read(a, true, name, &result) == 0 ? result : name);
}

static int by_name(const void *a, const void *b)
{
    const struct folder *x = a, *y = b;
    return strcmp(x->name, y->name);
}

/* The folders are sorted by name. */
static struct folder *folder_find(struct tree *t, const char *name)
{
    const struct folder key = {.name = name};
    return bsearch(&key, t->folder, t->folder_n, sizeof *t->folder, by_name);
}

/* Of folders with the same name, the one that comes first keeps it: the root, then one with mail. */
static int by_name_and_claim(const void *a, const void *b)
{
    const struct folder *x = a, *y = b;
    int order = by_name(a, b);
    if (order == 0)
        order = (x->kind == FOLDER_EMPTY) - (y->kind == FOLDER_EMPTY);
    if (order == 0)
        order = (y->label != NULL) - (x->label != NULL);
    return order ? order : strcmp(x->path, y->path);
}

static void folders_sort(struct tree *t)
{
    qsort(t->folder, t->folder_n, sizeof *t->folder, by_name_and_claim);
}

/* ---- subscriptions ---- */

static void subscriptions_apply(struct tree *t, struct slice text, bool is_courier)
{
    struct subscriptions list;
    AUTO_BUF line = {}, name = {};
    AUTO_ARENA a = {};
    subscriptions_begin(&list, text);
    while (subscriptions_next(&list, &line)) {
        if (is_courier && slice_istarts(buf_slice(&line), SLICE_LITERAL("INBOX.")))
            buf_consume(&line, strlen("INBOX."));
        bool has_dots = t->has_dot_folders && !list.levels && slice_find(buf_slice(&line), '/') == buf_len(&line);
        buf_clear(&name);
        name_levels_append(&name, buf_slice(&line), has_dots ? '.' : '/');
        struct folder *f = folder_find(t, normalized(&a, buf_slice(&name)));
        if (f)
            f->subscribed = true;
        arena_reset(&a);
    }
}

/* Without a list, only a server's folders stay unsubscribed: many clients would not show the others. */
static void subscriptions_read(struct tree *t)
{
    static const char *const files[] = {"subscriptions", ".subscriptions", "courierimapsubscribed"};
    bool has_list = false;
    for (size_t i = 0; i < sizeof files / sizeof files[0] && !has_list; i++) {
        AUTO_BUF text = {};
        int rc = file_read(t->root, files[i], SUBSCRIPTIONS_MAX, &text, NULL);
        has_list = rc == 0 && !folder_find(t, files[i]); /* it may be an mbox file */
        if (has_list)
            subscriptions_apply(t, buf_slice(&text), files[i][0] == 'c');
        else if (rc && rc != ERR_NOTFOUND && !folder_find(t, files[i]))
            tree_report(t, SOURCE_NOTE, files[i], "cannot read the subscriptions: %s", err_text(rc));
    }
    for (size_t i = 0; i < t->folder_n && !has_list; i++)
        t->folder[i].subscribed = !t->folder[i].has_uidlist;
}

/* ---- the top level ---- */

bool name_marks_top(struct slice level)
{
    return special_use_is_inbox(level) || special_use_of(level) == USE_SENT;
}

/* The length of the levels that all names start with, including the last "/". */
static size_t common_length(const struct tree *t)
{
    const char *first = t->folder[0].name;
    size_t n = strlen(first);
    for (size_t i = 1; i < t->folder_n; i++) {
        size_t same = 0;
        while (same < n && t->folder[i].name[same] == first[same])
            same++;
        n = same;
    }
    while (n && first[n - 1] != '/')
        n--;
    return n;
}

/* Exports wrap the mailboxes in directories such as "Takeout/Mail" or the name of the Outlook data file. */
static void wrappers_remove(struct tree *t)
{
    static const char *const wrappers[] = {"Takeout", "Local Folders", "Personal Folders", "Outlook Data File", NULL};
    const char *first = t->folder[0].name;
    size_t common = common_length(t), cut = 0;
    for (size_t at = 0; at < common;) {
        struct slice level = first_level(first + at);
        if (name_marks_top(level))
            break;
        at += level.n + 1;
        bool is_wrapper = name_matches(arena_str(&t->s.names, level), wrappers);
        for (size_t i = 0; i < t->folder_n && !is_wrapper; i++) {
            const struct folder *f = &t->folder[i];
            is_wrapper =
                name_marks_top(first_level(f->name + at)) || (f->label && strcasecmp(f->label, f->name + at) == 0);
        }
        cut = is_wrapper ? at : cut;
    }
    for (size_t i = 0; i < t->folder_n && cut; i++)
        t->folder[i].name = normalized(&t->s.names, slice_str(t->folder[i].name + cut));
    if (cut)
        tree_report(t, SOURCE_NOTE, "", "the folders in \"%.*s\" are imported at the top level", (int)cut - 1, first);
}

static void inbox_translate(struct tree *t)
{
    struct slice inbox = {0};
    for (size_t i = 0; i < t->folder_n; i++) {
        struct slice level = first_level(t->folder[i].name);
        if (slice_eq(level, SLICE_LITERAL("INBOX")))
            return;
        if (inbox.n == 0 && special_use_is_inbox(level))
            inbox = level;
    }
    for (size_t i = 0; i < t->folder_n && inbox.n; i++) {
        struct folder *f = &t->folder[i];
        if (slice_eq(first_level(f->name), inbox))
            f->name = path_join(&t->s.names, "INBOX", f->name + inbox.n + (f->name[inbox.n] == '/'));
    }
    if (inbox.n)
        tree_report(t, SOURCE_NOTE, "", "\"%.*s\" is imported as INBOX", (int)inbox.n, (const char *)inbox.p);
}

/* ---- collisions ---- */

/* "Name (2)". *number is the last one in use. */
static const char *name_number(struct tree *t, const char *name, unsigned *number)
{
    size_t size = strlen(name) + sizeof " (4294967295)";
    char *numbered = arena_alloc(&t->s.names, size);
    do
        snprintf(numbered, size, "%s (%u)", name, ++*number);
    while (folder_find(t, numbered));
    return numbered;
}

/* Takeout files share their labels. Any other folder whose name is taken gets a number, or is dropped if it is empty. */
static void collisions_resolve(struct tree *t)
{
    struct folder *distinct = mem_alloc(t->folder_n * sizeof *distinct);
    size_t n = 0, first = 0;
    unsigned number = 1;
    bool has_shared_label = false;
    for (size_t i = 0; i < t->folder_n; i++) {
        struct folder f = t->folder[i];
        if (i == 0 || by_name(&t->folder[first], &f) != 0) {
            first = i;
            number = 1;
        } else if (f.kind == FOLDER_EMPTY) {
            continue;
        } else if (f.label) {
            has_shared_label = true;
        } else {
            f.name = name_number(t, f.name, &number);
            tree_report(t, SOURCE_NOTE, f.path, "another folder is also named \"%s\": this one is imported as \"%s\"",
                        t->folder[first].name, f.name);
        }
        distinct[n++] = f;
    }
    if (has_shared_label)
        tree_report(t, SOURCE_NOTE, "", "labels that several Takeout files have in common become one mailbox each");
    mem_free(t->folder);
    t->folder = distinct;
    t->folder_cap = t->folder_n;
    t->folder_n = n;
}

/* INBOX first, parents before their children, and the labels of a file together, so that it is opened once. */
static int by_import_order(const void *a, const void *b)
{
    const struct folder *x = a, *y = b;
    int order = strcmp(x->label ? x->path : "", y->label ? y->path : "");
    if (order == 0)
        order = (strcmp(y->name, "INBOX") == 0) - (strcmp(x->name, "INBOX") == 0);
    return order ? order : by_name(a, b);
}

void tree_names_finish(struct tree *t)
{
    for (size_t i = 0; i < t->folder_n; i++)
        t->folder[i].name = normalized(&t->s.names, slice_str(t->folder[i].name));
    folders_sort(t);
    subscriptions_read(t);
    if (export_names_apply(t)) {
        folders_sort(t);
    } else if (!t->is_maildir && !t->has_dot_folders) {
        wrappers_remove(t);
        inbox_translate(t);
        folders_sort(t);
    }
    collisions_resolve(t);
    qsort(t->folder, t->folder_n, sizeof *t->folder, by_import_order);
    for (size_t i = 0; i < t->folder_n; i++) {
        const struct folder *f = &t->folder[i];
        struct source_mailbox *m = source_mailbox_add(&t->s, f->path, slice_str(f->name));
        m->subscribed = f->subscribed;
        m->use = !f->label || strcmp(f->label, f->name) == 0 ? f->use : USE_NONE;
    }
}
