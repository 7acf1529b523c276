#include "node/operations/readiness/config_file.h"

#include "base/buf.h"
#include "base/clock.h"
#include "base/json.h"
#include "node/core/config/machine.h"

#include <stdio.h>

enum { POLL_MS = 2000, KEYS_NAMED = 3 };

static bool is_tls_key(const char *id)
{
    return strncmp(id, "[tls", 4) == 0;
}

static bool is_reloadable(const char *id)
{
    return is_tls_key(id) || strncmp(id, "[node] log_", 11) == 0;
}

/* A new object whose keys are the IDs that differ. */
static json_t *changes_find(json_t *running, json_t *fresh)
{
    json_t *changes = json_copy(running), *value, *next;
    const char *id;
    json_object_update_missing(changes, fresh);
    json_object_foreach_safe(changes, next, id, value) {
        if (json_equal(json_object_get(running, id), json_object_get(fresh, id)))
            json_object_del(changes, id);
    }
    return changes;
}

static void pending_describe(struct config_file *f, const struct config *fresh)
{
    json_auto_t *values = config_describe(fresh), *changes = changes_find(f->running, values);
    AUTO_BUF keys = {};
    bool needs_restart = false;
    unsigned n = 0;
    JSON_EACH_MEMBER(id, value, changes) {
        needs_restart |= !is_reloadable(id);
        f->changes_listen |= strstr(id, "] listen") != NULL;
        if (n++ < KEYS_NAMED)
            buf_printf(&keys, "%s%s", n > 1 ? ", " : "", id);
    }
    if (n > KEYS_NAMED)
        buf_printf(&keys, " and %u more", n - KEYS_NAMED);
    f->code = CONDITION_RESTART_PENDING;
    f->text[0] = 0;
    if (n > 0)
        (void)snprintf(f->text, sizeof f->text, "changes in maild.conf are not in effect: %.*s. Run systemctl %s maild",
                       (int)buf_len(&keys), (const char *)buf_slice(&keys).p, needs_restart ? "restart" : "reload");
}

/* The cause can name paths, so only the log has it. */
static void notice_update(struct config_file *f, const struct config *fresh)
{
    f->changes_listen = false;
    if (fresh && !f->has_reload_failed) {
        pending_describe(f, fresh);
        return;
    }
    f->code = CONDITION_CONFIG_INVALID;
    (void)snprintf(f->text, sizeof f->text, "%s there, and then systemctl reload maild",
                   fresh ? "the last reload failed, so an earlier certificate or configuration is still in use. "
                           "Correct the file that "
                           "journalctl -u maild -g 'not reloaded' names"
                         : "maild.conf is unreadable or has an error, so it is not in effect and a restart would fail. "
                           "Run maild --check-config");
}

static void sockets_check(struct config_file *f, struct config *fresh)
{
    const char *why = fresh && f->changes_listen ? config_sockets_check(fresh, f->started) : NULL;
    f->lacks_socket = why != NULL;
    if (why) {
        f->code = CONDITION_CONFIG_INVALID;
        (void)snprintf(f->text, sizeof f->text, "with the changes in maild.conf, a restart would fail: %s", why);
    }
}

bool config_file_poll(struct config_file *f)
{
    struct stat st = {0};
    struct config *fresh;
    struct err_detail e;
    if (clock_steady_ms() < f->due_ms)
        return false;
    f->due_ms = clock_steady_ms() + POLL_MS;
    bool is_file = stat(f->started->path, &st) != 0 || S_ISREG(st.st_mode); /* a pipe cannot be read again */
    if (!is_file || (!f->lacks_socket && st.st_ino == f->seen.st_ino && st.st_size == f->seen.st_size &&
                     st.st_mode == f->seen.st_mode && memcmp(&st.st_ctim, &f->seen.st_ctim, sizeof st.st_ctim) == 0))
        return false;
    f->seen = st;
    const bool is_valid = config_load(f->started->path, &fresh, &e) == 0;
    notice_update(f, is_valid ? fresh : NULL);
    sockets_check(f, is_valid ? fresh : NULL);
    config_free(&fresh);
    return true;
}

void config_file_reloaded(struct config_file *f, const struct config *fresh, bool has_tls)
{
    f->has_reload_failed = !has_tls;
    if (fresh) {
        json_auto_t *values = config_describe(fresh), *changes = changes_find(f->running, values);
        JSON_EACH_MEMBER(id, value, changes) {
            if (is_reloadable(id) && (has_tls || !is_tls_key(id)) &&
                json_object_set(f->running, id, json_object_get(values, id)) != 0)
                json_object_del(f->running, id);
        }
    }
    notice_update(f, fresh);
    f->seen = (struct stat){0}; /* the next poll checks the sockets */
}

void config_file_init(struct config_file *f, const struct config *c)
{
    *f = (struct config_file){.started = c, .running = config_describe(c)};
}

void config_file_close(struct config_file *f)
{
    json_decref(f->running);
}
