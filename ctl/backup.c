#include "ctl/backup.h"

#include "base/clock.h"
#include "base/file.h"
#include "base/json.h"
#include "ctl/connection.h"
#include "ctl/preview.h"
#include "ctl/run.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <unistd.h>

enum { PIPE_POLL_MS = 10 };

/* Like ctl_ask, but takes the reference to args. */
static enum ctl_exit step(const struct options *o, const char *verb, json_t *args, struct admin_answer *answer_r)
{
    const enum ctl_exit code = ctl_ask(o, verb, args, answer_r);
    json_decref(args);
    return code;
}

static enum ctl_exit setting_set(const struct options *o, const char *arg, const char *name, json_t *notes)
{
    AUTO(admin_answer) a = {};
    if (!json_object_get(o->args, arg))
        return CTL_OK;
    json_t *args = json_pack("{s:s, s:o}", "name", name, "value", json_sprintf("%lld", json_get_int(o->args, arg)));
    const enum ctl_exit code = step(o, "settings set", args, &a);
    json_array_extend(notes, json_object_get(a.data, "notes"));
    return code;
}

/* A node of 0.8.0 has recorded the export already, and its answer lacks "saved". */
static int key_confirm(const struct options *o, const json_t *export, struct err_detail *e)
{
    AUTO(admin_answer) a = {};
    struct err_detail why;
    if (!json_is_false(json_object_get(export, "saved")))
        return 0;
    json_auto_t *args = json_pack("{s:s}", "key", json_get_text(export, "key"));
    int rc = connection_ask_once(o, o->timeout_s, "storage key confirm", args, &a, &why);
    if (rc == 0 && a.kind != ADMIN_OK)
        rc = err_set(&why, a.code, "%s", a.text);
    return rc ? err_set(e, rc, "the keys are written, but do not count as saved: %s", why.text) : 0;
}

/* A pipe takes the keys even if its reader then exits without reading them, as ssh does when it cannot connect. */
static bool output_has_arrived(const struct options *o, mode_t mode)
{
    struct pollfd reader = {.fd = STDOUT_FILENO};
    const int64_t until_ms = clock_steady_ms() + 1000LL * o->timeout_s;
    int unread = 0;
    if (fflush(stdout) != 0 || ferror(stdout))
        return false;
    for (bool waits = S_ISFIFO(mode); waits;) {
        waits = poll(&reader, 1, PIPE_POLL_MS) != 1 && clock_steady_ms() < until_ms;
        waits &= ioctl(STDOUT_FILENO, FIONREAD, &unread) == 0 && unread > 0;
    }
    return unread == 0 && (!S_ISREG(mode) || fsync(STDOUT_FILENO) == 0);
}

static enum ctl_exit keys_print(const struct options *o, const json_t *export)
{
    struct err_detail e;
    struct stat out = {0};
    if (fstat(STDOUT_FILENO, &out) == 0 && S_ISREG(out.st_mode) && (out.st_mode & (S_IRWXG | S_IRWXO)) &&
        fchmod(STDOUT_FILENO, out.st_mode & S_IRWXU) != 0)
        (void)fputs("Warning: others can read the file, and mailctl cannot change its mode.\n", stderr);
    (void)signal(SIGPIPE, SIG_IGN);
    ctl_data_print(o, export);
    if (!output_has_arrived(o, out.st_mode))
        return ctl_fail(o, ERR_IO, "cannot write to standard output", "the keys are NOT saved; repeat the command");
    if (json_is_false(json_object_get(export, "complete")))
        return CTL_FAILED;
    const int rc =
        S_ISCHR(out.st_mode) && json_is_false(json_object_get(export, "saved"))
            ? err_set(&e, ERR_IO,
                      "the keys are not saved yet. Redirect the output to a file, or copy it to a safe place "
                      "and run: mailctl storage key confirm %s",
                      json_get_text(export, "key"))
            : key_confirm(o, export, &e);
    return rc ? ctl_fail(o, rc, e.text, NULL) : CTL_OK;
}

enum ctl_exit key_export_run(const struct options *o)
{
    AUTO(admin_answer) a = {};
    enum ctl_exit code = step(o, "storage key export", NULL, &a);
    code = code ? code : keys_print(o, a.data);
    return code;
}

/* The caller closes *a in any case. */
static int key_export(const struct options *o, int fd, const char *path, struct admin_answer *a, struct err_detail *e)
{
    int error = 0, rc = connection_ask_once(o, o->timeout_s, "storage key export", NULL, a, e);
    if (rc == 0 && a->kind != ADMIN_OK)
        rc = err_set(e, a->code, "%s", a->text);
    else if (rc == 0 && json_is_false(json_object_get(a->data, "complete")))
        rc = err_set(e, ERR_UNAVAILABLE, "this node has lost its quorum, so it may lack the newest keys");
    if (rc == 0 && (error = file_write_all(fd, json_get_slice(a->data, "text"))) == 0)
        error = fsync(fd) ? errno : file_sync_parent(path);
    return error ? err_set(e, ERR_IO, "%s: %s", path, strerror(error)) : rc;
}

static bool is_inside(const char *path, const char *folder)
{
    char a[PATH_MAX], b[PATH_MAX];
    return folder && realpath(path, a) && realpath(folder, b) && strncmp(a, b, strlen(b)) == 0 && a[strlen(b)] == '/';
}

/* A trial removes the file again. One that has the keys stays, because a confirmation that fails may still take effect. */
static int key_save(const struct options *o, const char *path, bool is_trial, struct err_detail *e)
{
    const int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (fd < 0)
        return err_set(e, errno == EEXIST ? ERR_EXISTS : ERR_IO,
                       "%s: %s. Give --key-to a new file, or omit it if the keys are saved%s", path, strerror(errno),
                       json_get_string(o->args, "folder") ? " (--encrypt then encrypts an unencrypted directory)" : "");
    AUTO(admin_answer) a = {};
    int rc = 0;
    if (is_inside(path, json_get_string(o->args, "folder")))
        rc = err_set(e, ERR_INVALID, "%s: the keys must not be stored inside the backup that they protect", path);
    else if (!is_trial)
        rc = key_export(o, fd, path, &a, e);
    close(fd);
    if (is_trial || rc)
        unlink(path);
    else
        rc = key_confirm(o, a.data, e);
    return rc;
}

int backup_key_save(struct options *o, struct err_detail *e)
{
    const char *path = json_get_string(o->args, "key_to");
    const int rc = preview_confirm(o, NULL, e);
    if (rc)
        return rc;
    return path && !json_get_bool(o->args, "plain") ? key_save(o, path, false, e) : 0; /* the node refuses both */
}

static enum ctl_exit bucket_key_save(const struct options *o, const char *path, bool is_trial, json_t *notes)
{
    struct err_detail e;
    const int rc = key_save(o, path, is_trial, &e);
    for (size_t i = 0; i < json_array_size(notes); i++)
        if (strstr(json_string_value(json_array_get(notes, i)), "storage key export"))
            json_array_set_new(notes, i, json_sprintf("A restore needs %s. Keep a copy outside the cluster.", path));
    return rc ? ctl_fail(o, rc, e.text,
                         is_trial ? NULL : "the bucket is set, but the keys are NOT saved; repeat the command")
              : CTL_OK;
}

/* Input is checked before the first change. The key file comes last, so that the command can be repeated after a failure. */
enum ctl_exit backup_set_run(const struct options *o)
{
    AUTO(admin_answer) a = {};
    const char *path = json_get_string(o->args, "key_to");
    if (json_get_int(o->args, "every") > 1440 || json_get_int(o->args, "drill_every") > 365)
        return ctl_fail(o, ERR_INVALID, "--every can be at most 24h, and --drill-every at most 365d", NULL);
    json_auto_t *bucket = json_copy(o->args);
    json_object_del(bucket, "every");
    json_object_del(bucket, "drill_every");
    json_object_del(bucket, "key_to");
    enum ctl_exit code = path ? bucket_key_save(o, path, true, NULL) : CTL_OK;
    code = code ? code : step(o, "backup set", json_incref(bucket), &a);
    json_t *notes = json_object_get(a.data, "notes");
    code = code ? code : setting_set(o, "every", "backup.every_minutes", notes);
    code = code ? code : setting_set(o, "drill_every", "backup.drill_days", notes);
    code = code || !path ? code : bucket_key_save(o, path, false, notes);
    if (code == CTL_OK)
        ctl_data_print(o, a.data);
    return code;
}
