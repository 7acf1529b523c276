#include "node/identity/auth/web_login_write.h"

#include "base/file.h"
#include "base/mem.h"
#include "node/identity/auth/admission.h"
#include "node/identity/auth/link_attribute.h"
#include "node/core/runtime/attribute_update.h"
#include "store/attribute_value.h"

#include <dirent.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <unistd.h>

/* Each round has a winner, so this many writers of one account all succeed. */
enum { ROUNDS_MAX = 50 };

struct operation {
    struct attribute_update update;
    struct web_login_write *write;
};

/* ---- decisions ---- */

/* The login has the stamp of the old password, so it is looked up before the list is pruned. */
static int carry_over(struct web_login_write *w, struct web_logins *list, uint64_t stamp, int64_t now_ms)
{
    const struct web_login *found = web_logins_find(list, w->login.id);
    if (!found)
        return ERR_NOTFOUND;
    struct web_login login = *found;
    login.cookie_hash = w->login.cookie_hash;
    login.stamp = stamp;
    login.seen_ms = login.authenticated_ms = now_ms;
    list->n = 1;
    w->login = list->all[0] = login;
    return 0;
}

static int add(struct web_login_write *w, struct web_logins *list, uint64_t stamp)
{
    struct web_login *previous = web_logins_find(list, w->replaces);
    if (previous)
        web_logins_remove(list, previous);
    w->login.stamp = stamp;
    web_logins_add(list, &w->login);
    return 0;
}

int web_login_write_apply(struct web_login_write *w, struct web_logins *list, uint64_t stamp, int64_t now_ms)
{
    if (stamp == 0 && w->action != WEB_LOGIN_REMOVE)
        return ERR_DENIED;
    if (w->action == WEB_LOGIN_CARRY_OVER)
        return carry_over(w, list, stamp, now_ms);
    web_logins_prune(list, stamp, now_ms);
    if (w->action == WEB_LOGIN_ADD)
        return add(w, list, stamp);
    if (w->action == WEB_LOGIN_REMOVE && w->login.id == 0) {
        w->removed = list->n;
        list->n = 0;
        return 0;
    }
    struct web_login *login = web_logins_find(list, w->login.id);
    if (!login)
        return ERR_NOTFOUND;
    if (w->action == WEB_LOGIN_REMOVE) {
        w->removed = 1;
        web_logins_remove(list, login);
        return 0;
    }
    if (w->action == WEB_LOGIN_REAUTHENTICATE)
        login->seen_ms = login->authenticated_ms = now_ms;
    else if (now_ms >= login->seen_ms + WEB_SEEN_INTERVAL_MS)
        login->seen_ms = now_ms;
    w->login = *login;
    return 0;
}

/* ---- the update ---- */

static void history_change_add(struct operation *op, struct store_view *v, Merlion__AttributesSet *set)
{
    struct attribute_owner owner = owner_account(op->write->account);
    AUTO_BUF after = {};
    web_history_add(attribute_value(v, owner, WEB_HISTORY_ATTRIBUTE), &op->write->login, &after);
    attributes_command_add(&op->update.arena, set, owner, SLICE_LITERAL(WEB_HISTORY_ATTRIBUTE), buf_slice(&after));
}

/* A one-time link must not outlive a lock either. */
static bool link_is_void(struct store_view *v, uint64_t id)
{
    struct store_account account;
    return store_account_get(v, id, &account) == 0 && !account_logs_in(account.state) &&
           attribute_value(v, owner_account(id), LINK_ATTRIBUTE).n > 0;
}

static void list_write(struct operation *op, struct store_view *v, struct slice list)
{
    const struct web_login_write *w = op->write;
    /* Ending all logins must not lose a race against somebody who keeps logging in. */
    bool ends_all = w->action == WEB_LOGIN_REMOVE && w->login.id == 0;
    Merlion__AttributesSet *set =
        ends_all ? attribute_update_overwrite(&op->update, list) : attribute_update_write(&op->update, list);
    if (w->action == WEB_LOGIN_ADD)
        history_change_add(op, v, set);
    if (link_is_void(v, w->account))
        attributes_command_add(&op->update.arena, set, op->update.owner, SLICE_LITERAL(LINK_ATTRIBUTE),
                               SLICE_LITERAL(""));
}

static int update_decide(struct attribute_update *u, struct store_view *v, struct slice before)
{
    struct operation *op = container_of(u, struct operation, update);
    struct web_login_write *w = op->write;
    struct store_account account;
    struct web_logins list;
    AUTO_BUF after = {};
    if (store_account_get(v, w->account, &account) != 0)
        return ERR_NOTFOUND;
    if (w->password_version && w->password_version != account_password_version(v, &account))
        return ERR_DENIED;
    web_logins_decode(before, &list);
    int rc =
        web_login_write_apply(w, &list, web_login_stamp(v, &account), replication_clock_ms(u->services->replication));
    web_logins_encode(&list, &after);
    if (rc == 0 && (!slice_eq(before, buf_slice(&after)) || link_is_void(v, w->account)))
        list_write(op, v, buf_slice(&after));
    return rc;
}

static void update_done(struct attribute_update *u, enum attribute_update_outcome, int status)
{
    struct operation *op = container_of(u, struct operation, update);
    op->write->status = status;
    task_post(op->write->home, &op->write->task);
    mem_free(op);
}

void web_login_write_start(struct services *services, struct web_login_write *write)
{
    struct operation *op = mem_zalloc(sizeof *op);
    op->write = write;
    op->update = (struct attribute_update){.services = services,
                                           .home = write->home,
                                           .owner = owner_account(write->account),
                                           .name = WEB_LOGINS_ATTRIBUTE,
                                           .rounds_max = ROUNDS_MAX,
                                           .is_local = write->is_local,
                                           .synced = write->synced,
                                           .decide = update_decide,
                                           .done = update_done};
    attribute_update_start(&op->update);
}

static void detached_end(struct task *t)
{
    mem_free(container_of(t, struct web_login_write, task));
}

void web_login_write_detach(struct services *services, const struct web_login_write *write)
{
    struct web_login_write *copy = mem_alloc(sizeof *copy);
    *copy = *write;
    copy->task = (struct task){.run = detached_end};
    web_login_write_start(services, copy);
}

/* ---- logouts without a quorum ---- */

#define LOGOUT_FILE "logout-%" PRIu64 "-%" PRIu64 /* the account, and the login */

int web_logout_save(struct services *services, const char *directory, const struct web_login_write *write)
{
    const uint64_t id = write->action == WEB_LOGIN_REMOVE ? write->login.id : write->replaces;
    char path[PATH_MAX];
    struct store_view *v;
    struct web_logins stored;
    const int rc = store_view_open(services->store, &v);
    if (rc)
        return rc;
    web_logins_decode(attribute_value(v, owner_account(write->account), WEB_LOGINS_ATTRIBUTE), &stored);
    store_view_close(&v);
    (void)snprintf(path, sizeof path, "%s/" LOGOUT_FILE, directory, write->account, id);
    const int error = web_logins_find(&stored, id) ? file_replace(path, SLICE_LITERAL(""), FILE_DURABLE) : 0;
    return error ? err_from_errno(error) : 0;
}

struct replay {
    struct web_login_write write;
    char path[PATH_MAX];
};

static void replayed(struct task *t)
{
    struct replay *r = container_of(t, struct replay, write.task);
    if (!r->write.is_local && (r->write.status == 0 || r->write.status == ERR_NOTFOUND))
        (void)unlink(r->path);
    mem_free(r);
}

bool web_logouts_replay(struct services *services, struct task_queue *home, const char *directory, bool is_local)
{
    struct web_login_write write = {
        .task.run = replayed, .home = home, .action = WEB_LOGIN_REMOVE, .is_local = is_local, .synced = true};
    DIR *files = opendir(directory);
    if (!files)
        return true;
    for (const struct dirent *file = readdir(files); file; file = readdir(files))
        /* NOLINTNEXTLINE(bugprone-unchecked-string-to-number-conversion,cert-err34-c): this node wrote the numbers */
        if (sscanf(file->d_name, LOGOUT_FILE, &write.account, &write.login.id) == 2) {
            struct replay *r = mem_alloc(sizeof *r);
            r->write = write;
            (void)snprintf(r->path, sizeof r->path, "%s/%s", directory, file->d_name);
            web_login_write_start(services, &r->write);
        }
    closedir(files);
    return write.account != 0;
}
