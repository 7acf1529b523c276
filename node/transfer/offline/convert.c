/* The new node is built in DATA/converting, and its parts are moved into DATA at the end. No node starts while that
 * directory exists (store_format_check), and the next conversion starts over.
 *
 *   old state and log are checked ─► metadata ─► bodies ─► Raft log, identity ─► sync ─► parts move ─► DATA/converting goes */
#include "node/transfer/offline/convert.h"

#include "base/clock.h"
#include "base/tree.h"
#include "base/utc.h"
#include "node/transfer/offline/appender.h"
#include "node/transfer/offline/folder.h"
#include "protocol/mime/record.h"
#include "replication/convert.h"
#include "store/convert.h"
#include "store/queue.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/file.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

enum { PROGRESS_MS = 1000, COPY_BYTES = 1 << 24, LOG_SPACE = 48 << 20 };

/* In the order in which they are moved. While DATA/converting exists, "format" shows that the others are converted ones. */
static const char *const parts[] = {"format", "state", "bodies", "local", "raft", "raft.mark", "node"};
enum { PART_N = sizeof parts / sizeof parts[0] };
static const char self_signed[] = "tls-selfsigned.pem";

struct conversion {
    const struct config *config;
    const char *old_dir;
    char staging[FOLDER_PATH_SIZE], old_log[FOLDER_PATH_SIZE];
    struct old_store *old;
    struct old_store_info info;
    struct replication_conversion node;
    struct store_conversion state;
    struct store *store;
    struct blob_log *blobs;
    struct appender *appender;
    struct buf report;
    int64_t progress_ms;
    struct err_detail e;
};

/* ---- files ---- */

static int failed(struct conversion *x, const char *what, const char *path)
{
    return err_set(&x->e, ERR_IO, "cannot %s %s: %s", what, path, strerror(errno));
}

/* Copies the file of that name from the old directory, if it exists. */
static int file_copy(struct conversion *x, const char *name, const char *to_dir)
{
    char from[FOLDER_PATH_SIZE], to[FOLDER_PATH_SIZE];
    int in = open(folder_path(from, x->old_dir, name), O_RDONLY | O_CLOEXEC);
    if (in < 0)
        return errno == ENOENT ? 0 : failed(x, "read", from);
    int out = open(folder_path(to, to_dir, name), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    ssize_t n = out < 0 ? -1 : 1;
    while (n > 0)
        n = sendfile(out, in, NULL, COPY_BYTES);
    int rc = n < 0 ? failed(x, "copy", from) : 0;
    if (out >= 0)
        close(out);
    close(in);
    return rc;
}

static int log_copy(struct conversion *x)
{
    char path[FOLDER_PATH_SIZE];
    if (mkdir(x->old_log, 0700) != 0 || mkdir(folder_path(path, x->old_log, "raft"), 0700) != 0)
        return failed(x, "create", x->old_log);
    DIR *d = opendir(folder_path(path, x->old_dir, "raft"));
    if (!d)
        return failed(x, "read", path);
    int rc = file_copy(x, "raft.mark", x->old_log);
    for (struct dirent *f = readdir(d); f && rc == 0; f = readdir(d))
        if (f->d_name[0] != '.')
            rc = file_copy(x, folder_path(path, "raft", f->d_name), x->old_log);
    closedir(d);
    return rc;
}

/* ---- the two directories ---- */

/* The lock is held until the process exits. flock does not need write access. */
static int lock_take(struct conversion *x, const char *dir, int flags)
{
    char path[FOLDER_PATH_SIZE];
    int fd = open(folder_path(path, dir, "lock"), flags | O_CLOEXEC, 0600);
    if (fd < 0)
        return failed(x, "open", path);
    if (flock(fd, LOCK_EX | LOCK_NB) == 0)
        return 0;
    close(fd);
    return err_set(&x->e, ERR_BUSY, "maild is running in %s: stop it first", dir);
}

/* *state_r: of the old metadata store, whose owner is the node's user. */
static int source_take(struct conversion *x, struct stat *state_r)
{
    char path[FOLDER_PATH_SIZE];
    struct stat old, data;
    if (stat(x->old_dir, &old) != 0 || access(x->old_dir, R_OK | X_OK) != 0)
        return failed(x, "read", x->old_dir);
    if (folder_has(x->old_dir, "format"))
        return err_set(&x->e, ERR_INVALID, "%s is from release 0.2.0 or later, and needs no conversion", x->old_dir);
    if (stat(folder_path(path, x->old_dir, "state"), state_r) != 0)
        return err_set(&x->e, ERR_INVALID, "%s is not a data directory: it has no subdirectory state", x->old_dir);
    if (stat(x->config->data, &data) == 0 && data.st_dev == old.st_dev && data.st_ino == old.st_ino)
        return err_set(&x->e, ERR_INVALID,
                       "%s is the configured data directory, which the conversion writes to. Move it aside first, "
                       "and name it by its new path",
                       x->old_dir);
    return folder_has(x->old_dir, "lock") ? lock_take(x, x->old_dir, O_RDONLY) : 0;
}

/* Removes what an unfinished conversion has written. The staging directory goes last. */
static bool leftovers_remove(const struct conversion *x)
{
    char path[FOLDER_PATH_SIZE];
    bool removed = true;
    for (size_t i = folder_has(x->config->data, parts[0]) ? PART_N : 0; i > 0 && removed; i--)
        removed = tree_remove(folder_path(path, x->config->data, parts[i - 1]));
    return removed && tree_remove(x->staging);
}

/* A directory that root has created, here or by hand, goes to the owner of the old one. */
static int target_take(struct conversion *x, const struct stat *old)
{
    const char *data = x->config->data;
    struct stat st;
    if ((mkdir(data, 0700) != 0 && errno != EEXIST) || stat(data, &st) != 0)
        return failed(x, "create", data);
    bool resumed = access(x->staging, F_OK) == 0, moving = resumed && folder_has(data, parts[0]);
    for (size_t i = 0; i < PART_N && !moving; i++)
        if (folder_has(data, parts[i]))
            return err_set(&x->e, ERR_EXISTS, "%s already contains a node's data (%s): move that directory aside first",
                           data, parts[i]);
    if (geteuid() == 0 && st.st_uid == 0 && chown(data, old->st_uid, old->st_gid) != 0)
        return failed(x, "change the owner of", data);
    if (folder_owner_become(data) != 0)
        return err_set(&x->e, ERR_DENIED, "cannot write to %s", data);
    int rc = lock_take(x, data, O_RDWR | O_CREAT);
    if (rc == 0 && resumed && !leftovers_remove(x))
        rc = failed(x, "remove the interrupted conversion in", data);
    return rc == 0 && mkdir(x->staging, 0700) != 0 ? failed(x, "create", x->staging) : rc;
}

static int target_publish(struct conversion *x)
{
    char from[FOLDER_PATH_SIZE], to[FOLDER_PATH_SIZE];
    const char *data = x->config->data;
    int rc = file_copy(x, "node/boot", x->staging);
    if (rc == 0)
        rc = file_copy(x, "node/boot.2", x->staging);
    if (rc || (!folder_has(data, self_signed) && (rc = file_copy(x, self_signed, data)) != 0))
        return rc;
    int fd = open(data, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    bool done = fd >= 0 && syncfs(fd) == 0;
    for (size_t i = 0; i < PART_N && done; i++)
        done = rename(folder_path(from, x->staging, parts[i]), folder_path(to, data, parts[i])) == 0 && fsync(fd) == 0;
    rc = done && tree_remove(x->staging) && fsync(fd) == 0 ? 0 : failed(x, "finish the conversion in", data);
    if (fd >= 0)
        close(fd);
    return rc;
}

/* ---- metadata and bodies ---- */

static void progress(void *arg, const char *what, uint64_t done, uint64_t total)
{
    struct conversion *x = arg;
    int64_t now = clock_steady_ms();
    if (now - x->progress_ms < PROGRESS_MS)
        return;
    x->progress_ms = now;
    fprintf(stderr, "%s: %llu of %llu\n", what, (unsigned long long)done, (unsigned long long)total);
}

static int member_pin(void *arg, uint64_t member, uint8_t pin_r[STORE_PIN_N])
{
    return replication_convert_pin(&((struct conversion *)arg)->node, member, pin_r);
}

/* Adds what THREAD needs. Envelope and structure stay as they are, because clients have cached them. */
static void summary_upgrade(struct slice old, struct slice body, struct buf *out)
{
    AUTO_BUF fresh = {};
    struct reader root;
    mime_summary_build(body, &fresh);
    buf_append_byte(out, MIME_VERSION);
    mime_put_string(out, mime_summary_open(old, &root));
    mime_put_string(out, mime_summary_threads(buf_slice(&fresh)));
    buf_append_slice(out, root.in);
}

static int body_take(void *arg, const struct body_hash *hash, struct slice body, struct slice old_summary,
                     struct buf *summary)
{
    struct conversion *x = arg;
    struct bytes *record = blob_encode(hash, body);
    int rc = appender_add(x->appender, record, &x->e);
    bytes_unref(&record);
    summary_upgrade(old_summary, body, summary);
    return rc;
}

static int state_convert(struct conversion *x)
{
    x->state = (struct store_conversion){.index = x->node.index,
                                         .term = x->node.term,
                                         .moved = x->node.lead ? x->node.node_id : 0,
                                         .address = x->node.advertise,
                                         .arg = x,
                                         .pin = member_pin,
                                         .body = body_take,
                                         .progress = progress};
    int rc = store_open(x->staging, &(struct store_options){.no_sync = true}, &x->store, &x->e);
    if (rc || (rc = blob_open(x->staging, &(struct blob_options){0}, &x->blobs, &x->e)) != 0)
        return rc;
    x->appender = appender_new(x->blobs);
    rc = old_store_convert(x->old, x->store, &x->state, &x->e);
    int last = appender_finish(&x->appender, rc ? NULL : &x->e);
    if (rc || last)
        return rc ? rc : last;
    rc = blob_index_flush(x->blobs);
    return rc ? err_set(&x->e, rc, "cannot write the body index: %s", err_text(rc)) : 0;
}

/* ---- what was found ---- */

struct survey {
    struct blob_log *blobs;
    struct store_view *view;
    const struct store_account *account;
    const struct store_mailbox *mailbox;
    uint64_t missing, queued;
};

static bool message_survey(void *arg, const struct store_message *m)
{
    struct survey *s = arg;
    if (!blob_has(s->blobs, &m->hash))
        fprintf(stderr, "no intact body: user %.*s, mailbox %.*s, UID %u\n", (int)s->account->address.n,
                (const char *)s->account->address.p, (int)s->mailbox->name.n, (const char *)s->mailbox->name.p, m->uid);
    return true;
}

static bool mailbox_survey(void *arg, const struct store_mailbox *m)
{
    struct survey *s = arg;
    s->mailbox = m;
    store_message_each(s->view, m->id, 1, UINT32_MAX, message_survey, s);
    return true;
}

static bool account_survey(void *arg, const struct store_account *a)
{
    struct survey *s = arg;
    s->account = a;
    store_mailbox_each(s->view, a->id, mailbox_survey, s);
    return true;
}

static bool item_survey(void *arg, const struct store_queue_item *item)
{
    struct survey *s = arg;
    s->queued++;
    if (!blob_has(s->blobs, &item->hash))
        fprintf(stderr, "no intact body: queued message %llu\n", (unsigned long long)item->id);
    return true;
}

static bool content_survey(void *arg, const struct store_content *c)
{
    struct survey *s = arg;
    s->missing += !blob_has(s->blobs, &c->hash);
    return true;
}

static void report_write(struct conversion *x, const struct survey *s)
{
    struct buf *out = &x->report;
    struct store_stats n;
    struct slice routes;
    char when[UTC_TEXT_SIZE];
    utc_text(x->info.time_ms, UTC_SECOND, when);
    store_stats(x->store, &n);
    buf_printf(out,
               "Converted %s into %s: %llu users, %llu mailboxes, %llu messages, %llu queued messages, %llu bodies "
               "(%llu MB).\nThe last write that %s has is from %s (log entry %llu).\n",
               x->old_dir, x->config->data, (unsigned long long)n.accounts, (unsigned long long)n.mailboxes,
               (unsigned long long)n.messages, (unsigned long long)s->queued, (unsigned long long)n.bodies,
               (unsigned long long)(n.body_bytes >> 20), x->config->name, when, (unsigned long long)x->node.index);
    if (x->state.merged)
        buf_printf(out, "Messages that now have the EMAILID of a byte-identical message: %llu.\n",
                   (unsigned long long)x->state.merged);
    if (x->state.invitations)
        buf_printf(out, "Unused join tokens that were dropped: %llu. Run mailctl node add again.\n",
                   (unsigned long long)x->state.invitations);
    if (store_setting_get(s->view, SLICE_LITERAL("queue.routes"), &routes) == 0 &&
        memmem(routes.p, routes.n, "password=", strlen("password=")))
        buf_append_str(out, "The passwords in queue.routes stay unencrypted until you set that setting again.\n");
    buf_append_str(out, x->node.lead
                            ? "This node is now a single-node cluster. Start maild, then add the other nodes with "
                              "empty data directories:\nmailctl node add NAME ADDRESS.\n"
                              "Do not convert them: --lead on a second node creates a second cluster. Writes that "
                              "only they have are lost.\n"
                            : "Convert the other nodes in the same way, then start maild on all of them.\n");
}

/* Names every message without a body, and prepares the report. */
static int survey(struct conversion *x)
{
    struct survey s = {.blobs = x->blobs};
    int rc = store_view_open(x->store, &s.view);
    if (rc)
        return err_set(&x->e, rc, "cannot read the metadata store: %s", err_text(rc));
    store_content_each(s.view, 0, content_survey, &s);
    store_queue_item_each(s.view, 0, item_survey, &s);
    if (s.missing)
        store_account_each(s.view, SLICE_LITERAL(""), SLICE_LITERAL(""), account_survey, &s);
    report_write(x, &s);
    store_view_close(&s.view);
    if (s.missing == 0)
        return 0;
    return err_set(&x->e, ERR_CORRUPT,
                   "message bodies missing or corrupt in %s: %llu. Convert the other nodes and let this one rejoin. If "
                   "no node has these messages, delete them with the old release",
                   x->old_dir, (unsigned long long)s.missing);
}

/* ---- the command ---- */

/* libraft waits indefinitely for the space of its segments. */
static int log_space_check(struct conversion *x)
{
    struct statvfs fs;
    if (statvfs(x->staging, &fs) == 0 && (uint64_t)fs.f_bavail * fs.f_frsize < LOG_SPACE)
        return err_set(&x->e, ERR_NOSPACE, "cannot write the Raft log: %s", err_text(ERR_NOSPACE));
    return 0;
}

static int node_convert(struct conversion *x)
{
    int rc = old_store_open(x->old_dir, &x->old, &x->info, &x->e);
    x->node.applied = x->info.index;
    x->node.secret = x->info.secret;
    if (rc == 0 && (rc = log_copy(x)) == 0 && (rc = replication_convert_begin(&x->node, &x->e)) == 0 &&
        (rc = state_convert(x)) == 0 && (rc = survey(x)) == 0 && (rc = log_space_check(x)) == 0)
        rc = replication_convert_finish(&x->node, x->store, &x->e);
    if (x->blobs)
        blob_close(&x->blobs);
    store_close(&x->store);
    old_store_close(&x->old);
    return rc ? rc : target_publish(x);
}

int convert_command(const struct config *c, const char *old_dir, bool lead)
{
    struct stat old = {0};
    struct conversion x = {.config = c, .old_dir = old_dir, .progress_ms = clock_steady_ms()};
    folder_path(x.staging, c->data, "converting");
    x.node = (struct replication_conversion){.old_dir = old_dir,
                                             .old_log = folder_path(x.old_log, c->data, "converting/old"),
                                             .data_dir = x.staging,
                                             .name = c->name,
                                             .advertise = c->peer_advertise,
                                             .lead = lead};
    int rc = source_take(&x, &old);
    if (rc == 0 && (rc = target_take(&x, &old)) == 0 && (rc = node_convert(&x)) != 0)
        (void)leftovers_remove(&x); /* or the next conversion does */
    if (rc)
        fprintf(stderr, "maild: %s\nNothing was converted, and %s is unchanged.\n", x.e.text, old_dir);
    else
        fwrite(buf_slice(&x.report).p, 1, buf_len(&x.report), stdout);
    buf_close(&x.report);
    return rc ? 1 : 0;
}
