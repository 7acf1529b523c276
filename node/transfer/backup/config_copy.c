#include "node/transfer/backup/config_copy.h"

#include "base/auto.h"
#include "base/file.h"
#include "base/tree.h"
#include "node/core/cluster/sealed.h"
#include "node/core/cluster/writes.h"
#include "node/core/config/config.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <sys/stat.h>

#define PREFIX "member.config."

enum { COPY_MAX = 60000 /* below the limit of sealed.h */, NAME_SIZE = 128, WAIT_MS = 5000 };

/* ---- making the copy ---- */

struct copy {
    struct slice directory; /* of maild.conf, with its slash */
    struct buf bytes;
    struct err_detail *omission;
};

static void file_add(struct copy *c, const char *name, const char *path)
{
    AUTO_SECRET contents = {};
    struct stat st;
    if (stat(path, &st) != 0 || !S_ISREG(st.st_mode))
        return;
    ssize_t n = file_read_start(AT_FDCWD, path, buf_reserve(&contents, COPY_MAX), COPY_MAX);
    buf_commit(&contents, n < 0 ? 0 : (size_t)n);
    if (n < 0 || buf_len(&c->bytes) + strlen(name) + (size_t)n >= COPY_MAX) {
        err_set(c->omission, 0, "backups lack %s: %s", name, n < 0 ? "it cannot be read" : "the files exceed 60 KB");
    } else {
        buf_put_bytes(&c->bytes, slice_str(name));
        buf_put_bytes(&c->bytes, buf_slice(&contents));
    }
}

/* Files elsewhere belong to another program, such as certbot, or to the system. */
static void named_file_add(struct copy *c, const char *path)
{
    if (path && c->directory.n > 1 && slice_eq(slice_first(slice_str(path), c->directory.n), c->directory))
        file_add(c, path + c->directory.n, path);
}

static void files_add(struct copy *c, const struct config *config)
{
    char path[PATH_MAX];
    const char *slash = strrchr(config->path, '/');
    c->directory = slice_make(config->path, slash ? (size_t)(slash + 1 - config->path) : 0);
    file_add(c, "maild.conf", config->path);
    (void)snprintf(path, sizeof path, "%.*shaproxy-local.cfg", (int)c->directory.n, config->path);
    named_file_add(c, path);
    named_file_add(c, config->tls_certificate);
    named_file_add(c, config->tls_key);
    named_file_add(c, config->queue_ca_file);
    for (unsigned i = 0; i < config->tls_more_n; i++) {
        named_file_add(c, config->tls_more[i].certificate);
        named_file_add(c, config->tls_more[i].key);
    }
}

static bool is_stored(struct services *s, const char *setting, struct slice bytes)
{
    AUTO_VIEW v = nullptr;
    struct slice sealed;
    AUTO_SECRET stored = {};
    if (store_view_open(s->store, &v))
        return true;
    return store_setting_get(v, slice_str(setting), &sealed) == 0 && secret_has_current_key(s->replication, sealed) &&
           secret_open(s->replication, setting, sealed, &stored) == 0 && slice_eq(buf_slice(&stored), bytes);
}

/* An invalid file does not replace the last valid one. */
static int own_update(struct background_job *job, struct waiter *w)
{
    const struct config *running = job->state;
    struct copy c = {.omission = &job->work_error};
    AUTO_BUF sealed = {};
    struct config *fresh = NULL;
    struct stat st;
    char setting[NAME_SIZE];
    int rc = 0;
    (void)snprintf(setting, sizeof setting, PREFIX "%s", running->name);
    if (stat(running->path, &st) == 0 && S_ISREG(st.st_mode) && config_load(running->path, &fresh, NULL) == 0)
        files_add(&c, fresh);
    if (buf_len(&c.bytes) && !is_stored(job->services, setting, buf_slice(&c.bytes))) {
        secret_seal(job->services->replication, setting, buf_slice(&c.bytes), &sealed);
        rc = write_setting(job->services, w, setting, buf_slice(&sealed), &job->error);
    }
    config_free(&fresh);
    buf_wipe(&c.bytes);
    return rc;
}

/* ---- copies of former members ---- */

struct search {
    struct store_view *view;
    struct slice node;
    char orphan[NAME_SIZE];
};

static bool member_differs(void *arg, const struct store_member *m)
{
    struct search *s = arg;
    s->node = slice_eq(m->name, s->node) ? (struct slice){0} : s->node;
    return s->node.n > 0;
}

static bool orphan_find(void *arg, struct slice name, struct slice)
{
    struct search *s = arg;
    s->node = slice_from(name, strlen(PREFIX));
    store_member_each(s->view, member_differs, s);
    if (s->node.n)
        (void)snprintf(s->orphan, sizeof s->orphan, "%.*s", (int)name.n, (const char *)name.p);
    return s->node.n == 0;
}

static int orphan_remove(struct background_job *job, struct waiter *w)
{
    struct search s = {0};
    if (!job->now.is_leader || store_view_open(job->services->store, &s.view))
        return 0;
    store_setting_each(s.view, SLICE_LITERAL(PREFIX), orphan_find, &s);
    store_view_close(&s.view);
    return s.orphan[0] ? write_setting(job->services, w, s.orphan, (struct slice){0}, &job->error) : 0;
}

static int job_run(struct background_job *job)
{
    struct waiter w;
    waiter_init(&w);
    w.wait_ms = WAIT_MS;
    int rc = own_update(job, &w);
    rc = rc ? rc : orphan_remove(job, &w);
    waiter_close(&w);
    return rc;
}

const struct background_calls config_copy_job = {.run = job_run};

/* ---- restoring ---- */

struct extraction {
    struct slice keys;
    char directory[PATH_MAX];
    unsigned nodes;
};

/* The names come from a backup, so they must not lead out of the directory. */
static bool file_extract(const char *directory, struct slice node, struct slice name, struct slice contents)
{
    char path[PATH_MAX];
    int n = snprintf(path, sizeof path, "%s/%.*s/%.*s", directory, (int)node.n, (const char *)node.p, (int)name.n,
                     (const char *)name.p);
    if (n >= PATH_MAX || strstr(path + strlen(directory), "/.."))
        return false;
    for (char *slash = path + strlen(directory); slash; slash = strchr(slash + 1, '/')) {
        *slash = 0;
        if (mkdir(path, 0700) != 0 && errno != EEXIST)
            return false;
        *slash = '/';
    }
    return file_replace(path, contents, FILE_UNSYNCED) == 0;
}

static bool copy_extract(void *arg, struct slice setting, struct slice sealed)
{
    struct extraction *x = arg;
    AUTO_SECRET bytes = {};
    struct reader in = {.failed = secret_open_with(x->keys, setting, sealed, &bytes) != 0};
    for (in.in = buf_slice(&bytes); in.in.n && !in.failed;) {
        struct slice name = read_bytes(&in, PATH_MAX);
        struct slice contents = read_bytes(&in, COPY_MAX);
        in.failed = in.failed || !file_extract(x->directory, slice_from(setting, strlen(PREFIX)), name, contents);
    }
    x->nodes += !in.failed;
    return true;
}

unsigned config_copies_extract(struct store *store, struct slice keys, const char *data)
{
    struct extraction x = {.keys = keys};
    AUTO_VIEW v = nullptr;
    (void)snprintf(x.directory, sizeof x.directory, "%s/" CONFIG_COPY_DIRECTORY, data);
    if (!tree_remove(x.directory) || keys.n == 0 || store_view_open(store, &v))
        return 0;
    store_setting_each(v, SLICE_LITERAL(PREFIX), copy_extract, &x);
    return x.nodes;
}
