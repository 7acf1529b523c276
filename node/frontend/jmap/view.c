/* The store view of a JMAP request, the accounts in it, and their states. On the request's coroutine. */
#include "base/clock.h"
#include "node/frontend/jmap/internal.h"

enum {
    INDEX_WAIT_MS = 30000,
    INDEX_ROUND_MS = 1000, /* a request notices this soon that its client is gone */
};

/* ---- the view ---- */

struct store_view *jmap_view(const struct jmap_call *c)
{
    ENSURE(jmap_request_of(c)->view);
    return jmap_request_of(c)->view;
}

/* An account of the call whose index is not ready, or 0. */
static uint64_t unready_account(struct jmap_context *x)
{
    const uint64_t accounts[] = {x->needs_index ? x->account : 0, x->from_account};
    for (unsigned i = 0; i < 2; i++) {
        int rc = accounts[i] ? store_email_ready(x->request.view, accounts[i]) : 0;
        if (rc == ERR_BUSY)
            return accounts[i];
        if (rc != 0)
            jmap_fail(&x->call, i == 0 ? "accountNotFound" : "fromAccountNotFound", "the account is gone");
    }
    return 0;
}

static void index_wait(struct jmap_context *x, uint64_t account)
{
    struct mailstore_write w = {.w = {.kind = WRITE_COMMAND, .account = x->request.credential.account},
                                .index = account,
                                .index_until_ms = clock_steady_ms() + INDEX_ROUND_MS};
    w.w.op = frame_op(&x->request.frame, &x->request.client);
    mailstore_write(&x->request.worker->backend, &w);
    int rc = frame_op_wait(&x->request.frame, &w.w.op);
    if (rc != 0 && rc != ERR_BUSY)
        jmap_fail(&x->call, "serverUnavailable", "cannot build the account's index: %s", err_text(rc));
}

void jmap_indexes_await(struct user_request *q)
{
    struct jmap_context *x = jmap_context_of_request(q);
    int64_t deadline_ms = q->view_opened_ms + INDEX_WAIT_MS;
    for (uint64_t account = unready_account(x); account && request_yield(q); account = unready_account(x)) {
        if (clock_steady_ms() >= deadline_ms) {
            jmap_fail(&x->call, "serverUnavailable", "the account's index is being built; try again soon");
            return;
        }
        request_view_close(q);
        index_wait(x, account);
        request_view_open(q);
    }
}

/* ---- accounts ---- */

uint64_t jmap_account_find(struct store_view *v, const char *id)
{
    uint64_t account = jmap_account_parse(v, id);
    int rc = account ? store_email_ready(v, account) : ERR_NOTFOUND;
    return rc == 0 || rc == ERR_BUSY ? account : 0;
}

uint64_t jmap_from_account(struct jmap_call *c)
{
    struct jmap_context *x = jmap_context_of(c);
    x->from_account = jmap_account_find(x->request.view, jmap_arg_string(c, "fromAccountId"));
    if (!x->from_account)
        jmap_fail(c, "fromAccountNotFound", "fromAccountId names no account of the session");
    else if (x->from_account == x->account)
        jmap_fail(c, "invalidArguments", "fromAccountId and accountId must differ");
    return !jmap_failed(c) && request_view_renew(&x->request) ? x->from_account : 0;
}

struct listing {
    struct store_view *view;
    uint64_t user;
    struct buf *out;
};

static bool share_list(void *arg, struct slice, const struct store_sharing *s)
{
    struct listing *l = arg;
    if (s->member_id == l->user && store_email_ready(l->view, s->account) != ERR_NOTFOUND)
        buf_append(l->out, &s->account, sizeof s->account);
    return true;
}

void jmap_accounts_list(struct store_view *v, uint64_t user, struct buf *out)
{
    buf_append(out, &user, sizeof user);
    store_share_each(v, user, NULL, share_list, &(struct listing){v, user, out});
}

/* ---- states and changes ---- */

const char *jmap_store_state(struct jmap_call *c, enum email_type type)
{
    struct jmap_context *x = jmap_context_of(c);
    struct email_state state;
    store_email_state(x->request.view, x->account, type, &state);
    if (!x->guard.account) {
        merlion__guard__init(&x->guard);
        x->guard.account = x->account;
        x->guard.type = type;
        x->guard.expected = state.guard;
    }
    c->is_contested |= type == x->guard.type && state.guard != x->guard.expected;
    return arena_str(&c->arena, slice_str(state.text));
}

bool jmap_store_changes(struct jmap_call *c, enum email_type type, enum jmap_id_prefix prefix,
                        struct jmap_changes *changes, struct email_changes *stored_r)
{
    static const enum jmap_change_kind kinds[] = {
        [EMAIL_CREATED] = JMAP_CREATED, [EMAIL_UPDATED] = JMAP_UPDATED, [EMAIL_DESTROYED] = JMAP_DESTROYED};
    struct email_changes stored;
    char id[JMAP_ID_SIZE];
    if ((changes->is_page ? store_email_changes_page : store_email_changes)(
            jmap_view(c), &c->arena, jmap_account(c), type, slice_str(changes->since), changes->max, &stored) != 0)
        return false;
    for (const struct email_change *e = stored.at; stored.n && e < stored.at + stored.n; e++)
        jmap_changes_add(changes,
                         type == EMAIL_TYPE_EMAIL     ? e->email_id
                         : type == EMAIL_TYPE_MAILBOX ? jmap_mailbox_id(c, e->id, id)
                                                      : jmap_id_format(prefix, e->id, id),
                         kinds[e->kind]);
    changes->new_state = arena_str(&c->arena, slice_str(stored.state));
    changes->has_more = stored.more;
    if (stored_r)
        *stored_r = stored;
    return true;
}
