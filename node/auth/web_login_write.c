#include "node/auth/web_login_write.h"

#include "base/mem.h"
#include "node/auth/link_attribute.h"
#include "node/auth/session_credential.h"
#include "node/runtime/proposal.h"

/* Each round has a winner, so this many writers of one account all succeed. */
enum { ROUNDS_MAX = 50 };

struct operation {
    struct services *services;
    struct web_login_write *write;
    unsigned rounds;
    struct proposal proposal;
    struct arena arena; /* of this round */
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

/* ---- rounds ---- */

static void history_change_add(struct operation *op, struct store_view *v, Merlion__AttributesSet *set)
{
    struct attribute_owner owner = owner_account(op->write->account);
    struct slice before;
    struct buf after = {0};
    (void)store_attribute_get(v, owner, SLICE_LITERAL(WEB_HISTORY_ATTRIBUTE), &before);
    web_history_add(before, &op->write->login, &after);
    attributes_command_add(&op->arena, set, owner, SLICE_LITERAL(WEB_HISTORY_ATTRIBUTE), buf_slice(&after));
    buf_close(&after);
}

/* A one-time link must not outlive a lock either. */
static bool link_is_void(struct store_view *v, uint64_t id)
{
    struct store_account account;
    struct slice link;
    return store_account_get(v, id, &account) == 0 && !account_logs_in(account.state) &&
           store_attribute_get(v, owner_account(id), SLICE_LITERAL(LINK_ATTRIBUTE), &link) == 0;
}

static void command_make(struct operation *op, struct store_view *v, struct slice before, struct slice after,
                         Merlion__Command *command_r)
{
    const struct web_login_write *w = op->write;
    Merlion__AttributesSet *set = attributes_command(&op->arena, command_r);
    Merlion__AttributeChange *change =
        attributes_command_add(&op->arena, set, owner_account(w->account), SLICE_LITERAL(WEB_LOGINS_ATTRIBUTE), after);
    /* Ending all logins must not lose a race against somebody who keeps logging in. */
    if (w->action != WEB_LOGIN_REMOVE || w->login.id != 0)
        attribute_change_expect(&op->arena, change, before);
    if (w->action == WEB_LOGIN_ADD)
        history_change_add(op, v, set);
    if (link_is_void(v, w->account))
        attributes_command_add(&op->arena, set, owner_account(w->account), SLICE_LITERAL(LINK_ATTRIBUTE),
                               SLICE_LITERAL(""));
}

/* *command_r stays empty if nothing has to be written. */
static int decide(struct operation *op, struct store_view *v, Merlion__Command *command_r)
{
    struct web_login_write *w = op->write;
    struct store_account account;
    struct web_logins list;
    struct slice before;
    struct buf after = {0};
    if (w->action != WEB_LOGIN_REMOVE && store_view_format(v) < STORE_FORMAT_ATTRIBUTES)
        return ERR_VERSION;
    if (store_account_get(v, w->account, &account) != 0)
        return ERR_NOTFOUND;
    if (w->password_version && w->password_version != account_password_version(v, &account))
        return ERR_DENIED;
    (void)store_attribute_get(v, owner_account(w->account), SLICE_LITERAL(WEB_LOGINS_ATTRIBUTE), &before);
    web_logins_decode(before, &list);
    int rc =
        web_login_write_apply(w, &list, web_login_stamp(v, &account), replication_clock_ms(op->services->replication));
    web_logins_encode(&list, &after);
    if (rc == 0 && (!slice_eq(before, buf_slice(&after)) || link_is_void(v, w->account)))
        command_make(op, v, before, buf_slice(&after), command_r);
    buf_close(&after);
    return rc;
}

static void complete(struct operation *op, int status)
{
    op->write->status = status;
    task_post(op->write->home, &op->write->task);
    arena_close(&op->arena);
    mem_free(op);
}

static void round_start(struct operation *op);

static void proposed(struct proposal *p, int rc, const Merlion__Result *result)
{
    struct operation *op = container_of(p, struct operation, proposal);
    (void)result;
    if (rc == ERR_CONFLICT && op->rounds < ROUNDS_MAX)
        round_start(op);
    else
        complete(op, rc == ERR_CONFLICT ? ERR_BUSY : rc);
}

static void round_start(struct operation *op)
{
    struct store_view *v = NULL;
    Merlion__Command command = MERLION__COMMAND__INIT;
    op->rounds++;
    arena_reset(&op->arena);
    int rc = op->services->replication ? store_view_open(op->services->store, &v) : ERR_UNAVAILABLE;
    if (rc == 0) {
        rc = decide(op, v, &command);
        store_view_close(&v);
    }
    if (command.op_case == MERLION__COMMAND__OP__NOT_SET)
        complete(op, rc);
    else
        proposal_send(&op->proposal, op->services->replication, op->write->home, &command, 0, proposed);
}

void web_login_write_start(struct services *services, struct web_login_write *write)
{
    struct operation *op = mem_zalloc(sizeof *op);
    op->services = services;
    op->write = write;
    round_start(op);
}
