/* Changes to an account's web logins. Each reads this node's state, commits by compare-and-set, and starts again after a conflict.
 * A change that has nothing to write is decided from that state alone, so callers pass a read barrier first. */
#ifndef NODE_AUTH_WEB_LOGIN_WRITE_H
#define NODE_AUTH_WEB_LOGIN_WRITE_H

#include "node/identity/auth/web_login.h"
#include "node/core/runtime/services.h"

enum web_login_action {
    WEB_LOGIN_ADD,            /* `login`, in place of `replaces` */
    WEB_LOGIN_TOUCH,          /* login.id is in use */
    WEB_LOGIN_REAUTHENTICATE, /* the user of login.id has authenticated again */
    WEB_LOGIN_CARRY_OVER,     /* login.id outlives a change of the password, with login.cookie_hash; all others end */
    WEB_LOGIN_REMOVE,         /* login.id; 0: all */
};

/* The caller's until the task runs, on `home`; it runs once, and never inside web_login_write_start. */
struct web_login_write {
    struct task task; /* set run */
    struct task_queue *home;
    enum web_login_action action;
    uint64_t account;
    struct web_login login; /* with status 0: as it is stored now, except after REMOVE */
    uint64_t replaces;      /* the id of the browser's previous login, or 0 */
    /* account_password_version of the password that was checked; 0: none was. */
    uint64_t password_version;
    bool is_local, synced; /* as in struct attribute_update */

    /*   ERR_DENIED    the account may not log in, or has another password by now
     *   ERR_NOTFOUND  no such account or login
     *   ERR_BUSY      too many changes for this account at once
     * or the status of a proposal. */
    int status;
    unsigned removed; /* REMOVE: how many valid logins it ended */
};

/* On the thread of write->home. */
void web_login_write_start(struct services *services, struct web_login_write *write);

/* The same, when nobody waits for the result. `write` is copied, and its task is not used. */
void web_login_write_detach(struct services *services, const struct web_login_write *write);

/* Without a quorum, before the local write: if that ends a stored login, records this as an empty file in `directory`. Blocks. */
[[nodiscard]] int web_logout_save(struct services *services, const char *directory,
                                  const struct web_login_write *write);
/* Starts to end the logins of all such files, each of which is deleted once that is committed. With is_local, they end at once, but
 * only in local_attributes.h. False: there is no such file. On the thread of `home`. */
bool web_logouts_replay(struct services *services, struct task_queue *home, const char *directory, bool is_local);

/* The decision alone. list: as stored, to be changed. stamp: web_login_stamp. Returns the status. Pure. */
int web_login_write_apply(struct web_login_write *write, struct web_logins *list, uint64_t stamp, int64_t now_ms);

#endif
