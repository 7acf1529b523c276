#include "ctl/export/archive.h"

#include "base/file.h"
#include "base/json.h"
#include "ctl/export/file_names.h"
#include "ctl/export/format.h"
#include "ctl/source/export_marks.h"
#include "ctl/source/files.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#define CHECKPOINT_FILE ".merlion-export"
#define TEMPORARY_FILE ".merlion-export.new"
#define ACTIVE_SCRIPT ".dovecot.sieve"
#define NEW_DIRECTORY_ADVICE "export to a new or empty directory"

enum { CHECKPOINT_VERSION = 1 };

/* ---- files ---- */

static int write_failed(struct archive *a, const char *path, int error)
{
    return error ? err_set(&a->error, ERR_IO, "cannot write %s/%.200s: %s", a->shown, path, strerror(error)) : 0;
}

static int mailbox_failed(struct archive *a, int error)
{
    return error ? err_set(&a->error, ERR_IO, "cannot write %s/%s/%.200s: %s", a->shown, a->format->directory,
                           a->current->path, strerror(error))
                 : 0;
}

static void fd_close(int *fd)
{
    if (*fd >= 0)
        close(*fd);
    *fd = -1;
}

static const char *string_of(const struct buf *b)
{
    return b->base ? (const char *)buf_slice(b).p : "";
}

int archive_file_replace(struct archive *a, int folder, const char *name, struct slice text)
{
    return file_replace_at(a->dir, TEMPORARY_FILE, folder, name, text, FILE_DURABLE);
}

/* Opens a directory below DIR, and creates it and its parents if necessary. -1: errno. */
static int directory_make(const struct archive *a, struct slice path)
{
    int fd = folder_open(a->dir, "");
    while (fd >= 0 && path.n) {
        char *name = mem_strndup(slice_first(path, slice_find(path, '/')));
        path = slice_from(path, strlen(name) + 1);
        int next = mkdirat(fd, name, 0700) == 0 || errno == EEXIST ? folder_open(fd, name) : -1, error = errno;
        close(fd);
        mem_free(name);
        fd = next;
        errno = error;
    }
    return fd;
}

/* Records that a path below DIR is the export's own. A checkpoint must follow before it is created. */
static int path_claim(struct archive *a, const char *directory, const char *name)
{
    AUTO_BUF path = {};
    struct stat st;
    int rc = 0;
    buf_printf(&path, "%s%s%s%c", directory, directory[0] && name[0] ? "/" : "", name, '\0');
    const char *key = string_of(&path);
    if (!json_object_get(a->own_paths, key) && fstatat(a->dir, key, &st, AT_SYMLINK_NOFOLLOW) == 0)
        rc = err_set(&a->error, ERR_EXISTS, "%s/%.200s is not part of the export: move it away", a->shown, key);
    else
        json_object_set_new(a->own_paths, key, json_true());
    return rc;
}

static int own_file_write(struct archive *a, const char *directory, const char *name, struct slice text)
{
    int folder = directory_make(a, slice_str(directory));
    int error = folder < 0 ? errno : archive_file_replace(a, folder, name, text);
    fd_close(&folder);
    return write_failed(a, directory, error);
}

/* ---- checkpoints ---- */

static const struct {
    const char *key;
    size_t offset;
} numbers[] = {
#define NUMBER(name)                                                                                                   \
    {                                                                                                                  \
#name, offsetof(struct archive_mailbox, name)                                                                  \
    }
    NUMBER(id),       NUMBER(uidvalidity), NUMBER(uidnext),         NUMBER(use),      NUMBER(subscribed),
    NUMBER(last_uid), NUMBER(length),      NUMBER(uidnext_at),      NUMBER(messages), NUMBER(size),
    NUMBER(lost),     NUMBER(altered),     NUMBER(without_keywords)};

static uint64_t *number_of(struct archive_mailbox *m, size_t i)
{
    return (uint64_t *)(void *)((char *)m + numbers[i].offset);
}

static struct archive_mailbox *mailbox_add(struct archive *a, const char *name, const char *path)
{
    ARRAY_GROW(a->mailbox, a->mailbox_n, a->mailbox_cap, 16);
    a->mailbox[a->mailbox_n] =
        (struct archive_mailbox){.name = mem_strdup(name), .path = mem_strdup(path), .letters = json_array()};
    return &a->mailbox[a->mailbox_n++];
}

static int checkpoint_write(struct archive *a, bool is_last)
{
    json_t *rows = json_array();
    for (size_t i = 0; i < a->mailbox_n; i++) {
        struct archive_mailbox *m = &a->mailbox[i];
        json_t *row = json_pack("{s:s, s:s, s:O}", "name", m->name, "path", m->path, "letters", m->letters);
        for (size_t k = 0; k < sizeof numbers / sizeof numbers[0]; k++)
            json_object_set_new(row, numbers[k].key, json_integer((json_int_t)*number_of(m, k)));
        json_array_append_new(rows, row);
    }
    json_auto_t *root =
        json_pack("{s:i, s:s, s:O, s:b, s:O, s:o}", "version", CHECKPOINT_VERSION, "format", a->format->name, "owner",
                  a->owner, "closed", is_last, "paths", a->own_paths, "mailboxes", rows);
    char *text = json_dumps(root, JSON_COMPACT);
    int error = text ? archive_file_replace(a, a->dir, CHECKPOINT_FILE, slice_str(text)) : ENOMEM;
    free(text);
    return write_failed(a, CHECKPOINT_FILE, error);
}

int archive_checkpoint(struct archive *a, bool is_last)
{
    return syncfs(a->dir) != 0 ? write_failed(a, "", errno) : checkpoint_write(a, is_last);
}

static int checkpoint_take(struct archive *a, json_t *root, bool *is_closed_r)
{
    json_t *owner, *paths, *rows;
    const char *format;
    int version, is_closed;
    if (json_unpack(root, "{s:i, s:s, s:o, s:b, s:o, s:o}", "version", &version, "format", &format, "owner", &owner,
                    "closed", &is_closed, "paths", &paths, "mailboxes", &rows) ||
        version != CHECKPOINT_VERSION)
        return ERR_CORRUPT;
    if (!json_equal(owner, a->owner))
        return err_set(&a->error, ERR_EXISTS, "%s holds the export of another account: " NEW_DIRECTORY_ADVICE,
                       a->shown);
    if (strcmp(format, a->format->name) != 0)
        return err_set(&a->error, ERR_EXISTS, "%s holds an export with --format %s: use that, or " NEW_DIRECTORY_ADVICE,
                       a->shown, format);
    json_object_update(a->own_paths, paths);
    for (size_t i = 0; i < json_array_size(rows); i++) {
        json_t *row = json_array_get(rows, i), *letters;
        const char *name, *path;
        if (json_unpack(row, "{s:s, s:s, s:o}", "name", &name, "path", &path, "letters", &letters))
            return ERR_CORRUPT;
        struct archive_mailbox *m = mailbox_add(a, name, path);
        json_array_extend(m->letters, letters);
        for (size_t k = 0; k < sizeof numbers / sizeof numbers[0]; k++)
            *number_of(m, k) = json_get_u64(row, numbers[k].key);
    }
    *is_closed_r = is_closed;
    return 0;
}

static int checkpoint_read(struct archive *a, bool *is_closed_r)
{
    struct stat st;
    int fd = file_open(a->dir, CHECKPOINT_FILE);
    if (fd < 0 || fstat(fd, &st) != 0 || st.st_uid != geteuid()) {
        fd_close(&fd);
        return err_set(&a->error, ERR_DENIED, "%s holds an export that another system user made: " NEW_DIRECTORY_ADVICE,
                       a->shown);
    }
    FILE *f = fdopen(fd, "r");
    json_auto_t *root = f ? json_loadf(f, 0, NULL) : NULL;
    int rc = checkpoint_take(a, root, is_closed_r);
    if (!f || fclose(f) != 0 || rc == ERR_CORRUPT)
        return err_set(&a->error, ERR_CORRUPT, "cannot read %s/" CHECKPOINT_FILE ": " NEW_DIRECTORY_ADVICE, a->shown);
    return rc;
}

/* ---- the open mailbox ---- */

static int files_open(struct archive *a, struct archive_mailbox *m, uint64_t *length_r)
{
    AUTO_BUF path = {};
    struct stat st = {0};
    const char *slash = strrchr(m->path, '/'), *base = slash ? slash + 1 : m->path;
    const char *file = a->format->list_file ? a->format->list_file : base;
    buf_printf(&path, "%s/%.*s", a->format->directory, (int)(file == base ? (size_t)(base - m->path) : strlen(m->path)),
               m->path);
    a->current = m;
    a->written = 0;
    a->folder = directory_make(a, buf_slice(&path));
    if (a->folder >= 0)
        a->file = openat(a->folder, file, O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
    int error = a->file < 0 || fstat(a->file, &st) != 0 ? errno : 0;
    *length_r = (uint64_t)st.st_size;
    return mailbox_failed(a, error);
}

static void files_close(struct archive *a)
{
    fd_close(&a->file);
    fd_close(&a->folder);
    a->current = NULL;
}

static int changed_refuse(struct archive *a)
{
    return err_set(&a->error, ERR_CONFLICT, "another program has changed %s/%s/%.200s: " NEW_DIRECTORY_ADVICE, a->shown,
                   a->format->directory, a->current->path);
}

static int mailbox_resume(struct archive *a, struct archive_mailbox *m, bool was_closed)
{
    uint64_t length;
    int rc = files_open(a, m, &length);
    if (rc == 0 && (was_closed ? length != m->length : length < m->length))
        rc = changed_refuse(a);
    if (rc == 0 && !was_closed && ftruncate(a->file, (off_t)m->length) != 0)
        rc = mailbox_failed(a, errno);
    if (rc == 0 && !was_closed && a->format->recover)
        rc = mailbox_failed(a, a->format->recover(a));
    files_close(a);
    return rc;
}

int archive_append(struct archive *a)
{
    if (lseek(a->file, (off_t)(a->current->length + a->written), SEEK_SET) < 0)
        return errno;
    int error = file_write_all(a->file, buf_slice(&a->out));
    a->written += buf_len(&a->out);
    buf_truncate(&a->out, 0);
    return error;
}

static int appended_commit(struct archive *a, int error)
{
    if (error == 0) {
        a->current->length += a->written;
        a->written = 0;
    }
    return mailbox_failed(a, error);
}

static int uidnext_update(struct archive *a)
{
    char digits[24];
    const struct archive_mailbox *m = a->current;
    int n = snprintf(digits, sizeof digits, "%010llu", (unsigned long long)(m->uidnext - a->format->uidnext_less));
    if (m->length == 0)
        return 0;
    return lseek(a->file, (off_t)m->uidnext_at, SEEK_SET) < 0 ? errno
                                                              : file_write_all(a->file, slice_make(digits, (size_t)n));
}

int archive_mailbox_open(struct archive *a, struct archive_mailbox *m)
{
    uint64_t length;
    int rc = files_open(a, m, &length);
    if (rc == 0 && length != m->length)
        rc = changed_refuse(a);
    if (rc == 0)
        rc = mailbox_failed(a, uidnext_update(a));
    if (rc == 0 && a->format->open)
        rc = appended_commit(a, a->format->open(a));
    if (rc)
        files_close(a);
    return rc;
}

int archive_mailbox_close(struct archive *a)
{
    int rc = archive_message_discard(a);
    if (rc == 0 && a->format->close)
        rc = appended_commit(a, a->format->close(a));
    files_close(a);
    return rc;
}

int archive_message_begin(struct archive *a, const struct archive_message *m)
{
    a->uid = m->uid;
    a->size = m->size;
    a->received_ms = m->received_ms;
    a->lacks_keyword = false;
    return mailbox_failed(a, a->format->begin(a, m));
}

int archive_message_write(struct archive *a, struct slice bytes)
{
    return mailbox_failed(a, a->format->write(a, bytes));
}

int archive_message_end(struct archive *a)
{
    int rc = appended_commit(a, a->format->end(a));
    if (rc)
        return rc;
    a->current->last_uid = a->uid;
    a->current->messages++;
    a->current->size += a->size;
    a->current->without_keywords += a->lacks_keyword;
    a->uid = 0;
    return 0;
}

int archive_message_discard(struct archive *a)
{
    if (a->uid == 0)
        return 0;
    a->format->discard(a);
    a->uid = 0;
    a->written = 0;
    buf_truncate(&a->out, 0);
    return mailbox_failed(a, ftruncate(a->file, (off_t)a->current->length) != 0 ? errno : 0);
}

/* ---- the list of mailboxes ---- */

static bool path_is_used(const struct archive *a, const char *path)
{
    for (size_t i = 0; i < a->mailbox_n; i++)
        if (strcmp(a->mailbox[i].path, path) == 0)
            return true;
    return false;
}

/* A mailbox that was renamed or deleted since an earlier run keeps its path, so another one may find it taken. */
static int mailbox_create(struct archive *a, const struct archive_mailbox *from, struct archive_mailbox **m_r)
{
    AUTO_BUF path = {};
    a->format->path_write(slice_str(from->name), &path);
    if (path_is_used(a, string_of(&path))) {
        buf_truncate(&path, buf_len(&path) - 1);
        buf_printf(&path, "%s-%llu%c", buf_len(&path) ? "" : ".INBOX", (unsigned long long)from->id, '\0');
    }
    int rc = path_claim(a, a->format->directory, string_of(&path));
    *m_r = rc ? NULL : mailbox_add(a, from->name, string_of(&path));
    return rc;
}

int archive_mailbox_set(struct archive *a, const struct archive_mailbox *from)
{
    struct archive_mailbox *m = NULL;
    for (size_t i = 0; i < a->mailbox_n && !m; i++)
        m = a->mailbox[i].id == from->id ? &a->mailbox[i] : NULL;
    if (m && m->uidvalidity != from->uidvalidity)
        return err_set(&a->error, ERR_CONFLICT, "the UIDVALIDITY of %.200s has changed: " NEW_DIRECTORY_ADVICE,
                       m->name);
    int rc = m ? 0 : mailbox_create(a, from, &m);
    if (!m)
        return rc;
    mem_free(m->name);
    m->name = mem_strdup(from->name);
    m->id = from->id;
    m->uidvalidity = from->uidvalidity;
    m->uidnext = from->uidnext;
    m->use = from->use;
    m->subscribed = from->subscribed;
    return 0;
}

/* A line of Dovecot's subscriptions file, version 2. */
static void subscription_write(const struct archive *a, const char *path, struct buf *out)
{
    if (!path[0] || strcmp(path, "inbox") == 0)
        path = "INBOX";
    for (const char *p = path + (path[0] == '.'); *p; p++)
        buf_append_byte(out, *p == a->format->separator ? '\t' : (uint8_t)*p);
    buf_append_byte(out, '\n');
}

int archive_mailboxes_save(struct archive *a, const json_t *extra_subscriptions)
{
    AUTO_BUF names = {}, subscriptions = {}, path = {};
    buf_append_str(&subscriptions, "V\t2\n\n");
    for (size_t i = 0; i < a->mailbox_n; i++) {
        const struct archive_mailbox *m = &a->mailbox[i];
        buf_printf(&names, "%s\t%u\t%d\t%s\n", m->path, (unsigned)m->use, m->subscribed != 0, m->name);
        if (m->subscribed)
            subscription_write(a, m->path, &subscriptions);
    }
    for (size_t i = 0; i < json_array_size(extra_subscriptions); i++) {
        buf_clear(&path);
        a->format->path_write(json_slice_at(extra_subscriptions, i), &path);
        subscription_write(a, string_of(&path), &subscriptions);
    }
    int rc = archive_checkpoint(a, false);
    if (rc == 0)
        rc = own_file_write(a, a->format->directory, EXPORT_NAMES_FILE, buf_slice(&names));
    if (rc == 0)
        rc = own_file_write(a, a->format->directory, a->format->subscriptions_file, buf_slice(&subscriptions));
    return rc;
}

/* ---- scripts ---- */

static int active_link(struct archive *a, const char *file)
{
    AUTO_BUF target = {};
    buf_printf(&target, "sieve/%s%c", file, '\0');
    unlinkat(a->dir, ACTIVE_SCRIPT, 0);
    int error = symlinkat(string_of(&target), a->dir, ACTIVE_SCRIPT) != 0 ? errno : 0;
    return write_failed(a, ACTIVE_SCRIPT, error);
}

int archive_script_write(struct archive *a, const char *name, struct slice text, bool is_active, bool *is_renamed_r)
{
    AUTO_BUF file = {};
    size_t claimed = json_object_size(a->own_paths);
    script_file_write(slice_str(name), &file);
    *is_renamed_r = buf_len(&file) != strlen(name) + sizeof ".sieve";
    int rc = path_claim(a, "sieve", string_of(&file));
    if (rc == 0 && is_active)
        rc = path_claim(a, "", ACTIVE_SCRIPT);
    if (rc == 0 && json_object_size(a->own_paths) > claimed)
        rc = archive_checkpoint(a, false);
    if (rc == 0)
        rc = own_file_write(a, "sieve", string_of(&file), text);
    if (rc == 0 && is_active)
        rc = active_link(a, string_of(&file));
    return rc;
}

int archive_file_write(struct archive *a, const char *path, struct slice text)
{
    AUTO_FREE char *directory = mem_strndup(slice_make(path, strcspn(path, "/")));
    int rc = path_claim(a, directory, basename(path));
    if (rc == 0)
        rc = archive_checkpoint(a, false);
    if (rc == 0)
        rc = own_file_write(a, directory, basename(path), text);
    return rc;
}

int archive_tree_file_write(struct archive *a, const char *path, struct slice text)
{
    char *top = mem_strndup(slice_make(path, strcspn(path, "/")));
    bool is_claimed = json_object_get(a->own_paths, top);
    int rc = path_claim(a, top, "");
    mem_free(top);
    if (rc || (!is_claimed && (rc = archive_checkpoint(a, false))))
        return rc;
    const char *name = basename(path);
    int folder = directory_make(a, slice_make(path, (size_t)(name - path)));
    int error = folder < 0 ? errno : file_replace_at(a->dir, TEMPORARY_FILE, folder, name, text, FILE_UNSYNCED);
    fd_close(&folder);
    return write_failed(a, path, error);
}

/* ---- the directory ---- */

static int directory_open(struct archive *a)
{
    if (mkdir(a->shown, 0700) == 0 || errno == EEXIST)
        a->dir = path_open(a->shown, O_RDONLY | O_DIRECTORY);
    if (a->dir < 0)
        return err_set(&a->error, errno == ENOENT ? ERR_NOTFOUND : ERR_DENIED, "cannot use the directory %s: %s",
                       a->shown,
                       errno == ELOOP    ? "its path has a symbolic link of another user"
                       : errno == ENOENT ? "its parent does not exist"
                                         : strerror(errno));
    if (flock(a->dir, LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK)
        return err_set(&a->error, ERR_BUSY, "another export is writing to %s", a->shown);
    return 0;
}

static int contents_check(struct archive *a, bool *is_resumed_r)
{
    AUTO(listing) l = {};
    int error = listing_read(a->dir, "", &l);
    size_t harmless = (listing_find(&l, "lost+found") != NULL) + (size_t)(listing_find(&l, TEMPORARY_FILE) != NULL);
    bool is_empty = l.n == harmless;
    *is_resumed_r = listing_find(&l, CHECKPOINT_FILE) != NULL;
    if (error)
        return err_set(&a->error, ERR_DENIED, "cannot read %s: %s", a->shown, strerror(error));
    return is_empty || *is_resumed_r
               ? 0
               : err_set(&a->error, ERR_EXISTS, "%s is not empty: " NEW_DIRECTORY_ADVICE, a->shown);
}

int archive_open(struct archive *a, const char *dir, const struct archive_format *format, json_t *owner)
{
    bool is_resumed = false, was_closed = false;
    *a = (struct archive){.format = format,
                          .shown = dir,
                          .owner = json_incref(owner),
                          .own_paths = json_object(),
                          .dir = -1,
                          .folder = -1,
                          .file = -1,
                          .message_file = -1};
    int rc = directory_open(a);
    if (rc == 0)
        rc = contents_check(a, &is_resumed);
    if (rc == 0 && is_resumed)
        rc = checkpoint_read(a, &was_closed);
    for (size_t i = 0; i < a->mailbox_n && rc == 0; i++)
        rc = mailbox_resume(a, &a->mailbox[i], was_closed);
    return rc ? rc : path_claim(a, format->directory, "");
}

void archive_close(struct archive *a)
{
    files_close(a);
    fd_close(&a->message_file);
    fd_close(&a->dir);
    for (size_t i = 0; i < a->mailbox_n; i++) {
        mem_free(a->mailbox[i].name);
        mem_free(a->mailbox[i].path);
        json_decref(a->mailbox[i].letters);
    }
    mem_free(a->mailbox);
    json_decref(a->owner);
    json_decref(a->own_paths);
    buf_close(&a->name);
    buf_close(&a->out);
    buf_close(&a->quoter.pending);
}
