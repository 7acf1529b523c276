#include "node/mailbox/search/texts/texts.h"

#include "base/auto.h"
#include "base/clock.h"
#include "base/mem.h"
#include "base/number_map.h"
#include "base/probe_account.h"
#include "base/task.h"
#include "base/tree.h"

#include <dirent.h>
#include <errno.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

enum { NAME_LENGTH = 16, PINS = 16, PIN_MS = 5000 };

struct files {
    struct texts texts;
    char data[PATH_MAX - 64];
    /* Held for writing while a file is deleted or replaced. SQLite finds a journal by its name, so a handle of the old file would
     * take the journal of the new one for its own. */
    pthread_rwlock_t names;
    pthread_mutex_t lock; /* the rest */
    struct number_map has_event;
    struct buf events; /* u64: account × TEXTS_EVENTS + event */
    uint64_t writing;
    struct pin {
        uint64_t account;
        int64_t until_ms;
    } pins[PINS];
};

static struct files *files_of(struct texts *t)
{
    return container_of(t, struct files, texts);
}

struct texts *texts_open(const char *data)
{
    struct files *f = mem_zalloc(sizeof *f);
    pthread_rwlockattr_t kind;
    (void)snprintf(f->data, sizeof f->data, "%s", data);
    f->texts.data = f->data;
    pthread_rwlockattr_init(&kind);
    pthread_rwlockattr_setkind_np(&kind, PTHREAD_RWLOCK_PREFER_WRITER_NONRECURSIVE_NP);
    pthread_rwlock_init(&f->names, &kind);
    pthread_rwlockattr_destroy(&kind);
    pthread_mutex_init(&f->lock, NULL);
    return &f->texts;
}

void texts_close(struct texts **t)
{
    if (!*t)
        return;
    struct files *f = files_of(*t);
    *t = NULL;
    pthread_rwlock_destroy(&f->names);
    pthread_mutex_destroy(&f->lock);
    number_map_close(&f->has_event);
    buf_close(&f->events);
    mem_free(f);
}

/* ---- the directory ---- */

static const char *path_join(const char *data, const char *name, char path_r[PATH_MAX])
{
    (void)snprintf(path_r, PATH_MAX, "%s/%s", data, name);
    return path_r;
}

void texts_path(const struct texts *t, uint64_t account, char path_r[PATH_MAX])
{
    (void)snprintf(path_r, PATH_MAX, "%s/texts/accounts/%016llx", t->data, (unsigned long long)account);
}

uint64_t texts_size(const struct texts *t, uint64_t account)
{
    char path[PATH_MAX];
    struct stat st;
    texts_path(t, account, path);
    return stat(path, &st) ? 0 : (uint64_t)st.st_size;
}

static void ids_each(const char *directory, void (*each)(void *arg, uint64_t id), void *arg)
{
    DIR *d = opendir(directory);
    if (!d)
        return;
    for (const struct dirent *entry; (entry = readdir(d)) != NULL;) {
        char *end;
        uint64_t id = strtoull(entry->d_name, &end, 16);
        if (id && end == entry->d_name + NAME_LENGTH && *end == 0)
            each(arg, id);
    }
    closedir(d);
}

void texts_each(const struct texts *t, void (*each)(void *arg, uint64_t account), void *arg)
{
    char path[PATH_MAX];
    ids_each(path_join(t->data, "texts/accounts", path), each, arg);
}

static void mailbox_file_remove(void *arg, uint64_t mailbox)
{
    char path[PATH_MAX + NAME_LENGTH + 1];
    (void)snprintf(path, sizeof path, "%s/%016llx", (const char *)arg, (unsigned long long)mailbox);
    (void)unlink(path);
}

void texts_remove_ngrams(const char *data)
{
    char path[PATH_MAX];
    ids_each(path_join(data, "texts", path), mailbox_file_remove, path);
    (void)tree_remove(path_join(data, "cold-index/search", path));
}

void texts_remove(const char *data)
{
    char path[PATH_MAX];
    texts_remove_ngrams(data);
    (void)tree_remove(path_join(data, "texts/accounts", path));
    (void)rmdir(path_join(data, "texts", path));
}

/* ---- events ---- */

bool texts_release(struct texts *t, uint64_t content)
{
    if (!t || content <= atomic_load(&t->indexed))
        return true;
    if (content > atomic_load(&t->awaited))
        atomic_store(&t->awaited, content);
    return false;
}

void texts_notify(struct texts *t, uint64_t account, enum texts_event event)
{
    if (!t || account == 0 || account == PROBE_ACCOUNT)
        return;
    struct files *f = files_of(t);
    uint64_t key = account * TEXTS_EVENTS + event;
    AUTO_LOCK(&f->lock);
    if (number_map_add(&f->has_event, key, 0))
        buf_put_u64(&f->events, key);
}

void texts_events_take(struct texts *t, void (*each)(void *arg, uint64_t account, enum texts_event event), void *arg)
{
    struct files *f = files_of(t);
    pthread_mutex_lock(&f->lock);
    struct buf events = f->events;
    struct number_map keys = f->has_event;
    f->events = (struct buf){0};
    f->has_event = (struct number_map){0};
    pthread_mutex_unlock(&f->lock);
    for (struct reader in = {.in = buf_slice(&events)}; in.in.n > 0;) {
        uint64_t key = read_u64(&in);
        each(arg, key / TEXTS_EVENTS, (enum texts_event)(key % TEXTS_EVENTS));
    }
    number_map_close(&keys);
    buf_close(&events);
}

/* ---- reading ---- */

static int reader_open(struct texts_reader *r)
{
    char path[PATH_MAX];
    struct stat st;
    texts_path(r->texts, r->account, path);
    if (stat(path, &st) || st.st_size == 0)
        return ERR_NOTFOUND;
    if (r->fts)
        return st.st_ino == r->inode ? 0 : ERR_STALE;
    r->inode = st.st_ino;
    return fts_open(path, FTS_READ, &r->fts);
}

int texts_read(struct texts_reader *r, int (*read)(void *arg, struct fts *f), void *arg)
{
    struct files *f = files_of(r->texts);
    pthread_rwlock_rdlock(&f->names);
    int rc = reader_open(r);
    if (rc == 0)
        rc = read(arg, r->fts);
    if (rc == ERR_CORRUPT)
        texts_notify(r->texts, r->account, TEXTS_CORRUPT);
    pthread_rwlock_unlock(&f->names);
    return rc;
}

/* The account's, or else the oldest. */
static struct pin *pin_find(struct files *f, uint64_t account)
{
    struct pin *found = f->pins;
    for (struct pin *p = f->pins; p < f->pins + PINS && found->account != account; p++)
        if (p->account == account || p->until_ms < found->until_ms)
            found = p;
    return found;
}

bool texts_pin(struct texts *t, uint64_t account)
{
    struct files *f = files_of(t);
    AUTO_LOCK(&f->lock);
    *pin_find(f, account) = (struct pin){account, clock_steady_ms() + PIN_MS};
    return f->writing != account;
}

/* ---- writing ---- */

bool texts_write_begin(struct texts *t, uint64_t account)
{
    struct files *f = files_of(t);
    AUTO_LOCK(&f->lock);
    const struct pin *p = pin_find(f, account);
    bool is_free = p->account != account || p->until_ms < clock_steady_ms();
    f->writing = is_free ? account : 0;
    return is_free;
}

void texts_write_end(struct texts *t)
{
    (void)texts_write_begin(t, 0);
}

void texts_directory_make(const struct texts *t)
{
    char path[PATH_MAX];
    (void)mkdir(path_join(t->data, "texts", path), 0700);
    (void)mkdir(path_join(t->data, "texts/accounts", path), 0700);
}

void texts_drop(struct texts *t, uint64_t account)
{
    char path[PATH_MAX];
    texts_path(t, account, path);
    pthread_rwlock_wrlock(&files_of(t)->names);
    fts_unlink(path);
    pthread_rwlock_unlock(&files_of(t)->names);
}

int texts_install(struct texts *t, uint64_t account)
{
    char from[PATH_MAX];
    char to[PATH_MAX];
    texts_path(t, TEXTS_INCOMING, from);
    texts_path(t, account, to);
    texts_drop(t, account);
    return rename(from, to) ? err_from_errno(errno) : 0;
}
