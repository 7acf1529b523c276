/* Operations on a second factor, on the caller's thread. Each is an attribute update behind a read barrier.
 *
 * A decision is revealed only after its write is applied. Parallel guesses therefore gain nothing: those that lose the race are
 * decided again, against the new count of failures. */
#include "node/identity/auth/totp.h"

#include "base/arena_take.h"
#include "base/mem.h"
#include "node/identity/auth/second_factor.h"
#include "node/core/cluster/sealed.h"
#include "node/core/runtime/attribute_update.h"

enum { ROUNDS_MAX = 20 };

/* Without the account id, which changes when a removed user is restored. */
static const char seal_name[] = ATTRIBUTE_TOTP;

struct operation {
    struct attribute_update update;
    struct totp_request *request;
    int64_t now_ms;
    struct totp_state state;
};

/* ---- decisions: they change op->state, and return the request's status ---- */

static int enroll(struct operation *op)
{
    uint8_t secret[TOTP_SECRET_SIZE];
    struct buf sealed = {0};

    random_bytes(secret, sizeof secret);
    totp_base32(slice_make(secret, sizeof secret), op->request->secret);
    secret_seal(op->update.services->replication, seal_name, slice_make(secret, sizeof secret), &sealed);
    op->state.pending = arena_take(&op->update.arena, &sealed);
    mem_wipe(secret, sizeof secret);
    return 0;
}

static int attempt(struct operation *op, struct slice sealed)
{
    struct totp_request *r = op->request;
    struct buf secret = {0};

    if (!r->input.is_recovery_code && secret_open(op->update.services->replication, seal_name, sealed, &secret) != 0)
        return err_set(&r->why, ERR_UNAVAILABLE, "cannot decrypt the TOTP secret: this node does not have its key");
    enum totp_outcome outcome = totp_attempt(&op->state, buf_slice(&secret), &r->input, op->now_ms);
    buf_wipe(&secret);
    if (outcome == TOTP_THROTTLED)
        return err_set(&r->why, ERR_BUSY, "too many wrong codes: try again in %lld s",
                       (long long)(totp_wait_ms(&op->state, op->now_ms) + 999) / 1000);
    if (outcome == TOTP_REPLAYED)
        return err_set(&r->why, ERR_DENIED, "this code or a later one was already used");
    return outcome == TOTP_ACCEPTED ? 0 : err_set(&r->why, ERR_DENIED, "wrong code");
}

static int confirm(struct operation *op)
{
    struct totp_request *r = op->request;
    struct totp_state *s = &op->state;
    uint64_t last_step = s->last_step;

    if (s->pending.n == 0)
        return err_set(&r->why, ERR_NOTFOUND, "the user has no enrollment to confirm");
    if (r->input.is_recovery_code)
        return err_set(&r->why, ERR_INVALID, "a recovery code cannot confirm an enrollment");
    s->last_step = 0; /* no code of the new secret has been used */
    int rc = attempt(op, s->pending);
    if (rc != 0) {
        s->last_step = last_step;
        return rc;
    }
    s->secret = s->pending;
    s->pending = (struct slice){0};
    s->confirmed_ms = op->now_ms;
    totp_recovery_generate(s, r->recovery_codes);
    return 0;
}

static int decide(struct operation *op, bool may_log_in)
{
    struct totp_request *r = op->request;
    struct totp_state *s = &op->state;

    if ((r->action == TOTP_VERIFY || r->action == TOTP_RENEW_RECOVERY) && s->secret.n == 0)
        return err_set(&r->why, ERR_NOTFOUND, "the user has no second factor%s",
                       s->pending.n ? ": the enrollment is not confirmed" : "");
    switch (r->action) {
    case TOTP_ENROLL:
        return enroll(op);
    case TOTP_CONFIRM:
        return confirm(op);
    case TOTP_VERIFY:
        r->user_locked = !may_log_in;
        return may_log_in ? attempt(op, s->secret) : err_set(&r->why, ERR_DENIED, "the user is locked");
    case TOTP_RENEW_RECOVERY:
        totp_recovery_generate(s, r->recovery_codes);
        break;
    case TOTP_REMOVE:
        if (r->required && !r->by_other)
            return err_set(&r->why, ERR_CONFLICT, "a second factor is required, so you cannot remove your own");
        *s = (struct totp_state){0};
        break;
    default:
        break;
    }
    return 0;
}

/* ---- the update ---- */

static struct totp_summary summary_of(const struct totp_state *s, int64_t now_ms)
{
    return (struct totp_summary){.enabled = s->secret.n > 0,
                                 .pending = s->pending.n > 0,
                                 .confirmed_ms = s->confirmed_ms,
                                 .used_ms = s->used_ms,
                                 .recovery_codes_left = s->recovery_n,
                                 .failures = s->failures,
                                 .wait_ms = totp_wait_ms(s, now_ms)};
}

/* Only this login: another one, made with the password alone, gains nothing from the enrollment. */
static void login_mark(struct operation *op, struct store_view *v, Merlion__AttributesSet *set)
{
    struct arena *a = &op->update.arena;
    struct slice name = SLICE_LITERAL(WEB_LOGINS_ATTRIBUTE);
    struct slice before;
    struct web_logins list;
    AUTO_BUF after = {};

    (void)store_attribute_get(v, op->update.owner, name, &before);
    web_logins_decode(before, &list);
    struct web_login *login = web_logins_find(&list, op->request->login);
    if (!login)
        return;
    login->second_factor = true;
    web_logins_encode(&list, &after);
    attribute_change_expect(a, attributes_command_add(a, set, op->update.owner, name, buf_slice(&after)), before);
}

static void state_write(struct operation *op, struct store_view *v, struct slice value, int decision)
{
    const struct totp_request *r = op->request;
    Merlion__AttributesSet *set = attribute_update_write(&op->update, value);

    set->notify =
        decision == 0 && (r->action == TOTP_CONFIRM || r->action == TOTP_REMOVE); /* sessions may have to end */
    if (r->by_other && set->notify)
        attributes_command_add(&op->update.arena, set, op->update.owner, slice_str(WEB_LOGINS_ATTRIBUTE),
                               SLICE_LITERAL(""));
    else if (decision == 0 && r->action == TOTP_CONFIRM)
        login_mark(op, v, set);
}

static int update_decide(struct attribute_update *u, struct store_view *v, struct slice before)
{
    struct operation *op = container_of(u, struct operation, update);
    struct totp_request *r = op->request;
    struct store_account account;
    AUTO_BUF after = {};

    if (store_account_get(v, r->account, &account) != 0)
        return err_set(&r->why, ERR_NOTFOUND, "no such user");
    int rc = totp_state_decode(before, &op->state);
    if (rc != 0 && r->action != TOTP_REMOVE)
        return err_set(&r->why, rc, "cannot read the user's second factor: %s", err_text(rc));
    op->now_ms = replication_clock_ms(u->services->replication);
    r->required = second_factor_required(v, &account);
    rc = decide(op, account_logs_in(account.state));
    r->summary = summary_of(&op->state, op->now_ms);
    totp_state_encode(&op->state, &after);
    if (!slice_eq(before, buf_slice(&after)))
        state_write(op, v, buf_slice(&after), rc);
    return rc;
}

static void update_done(struct attribute_update *u, enum attribute_update_outcome outcome, int status)
{
    struct operation *op = container_of(u, struct operation, update);
    struct totp_request *r = op->request;

    if (outcome == ATTRIBUTE_UPDATE_NO_QUORUM)
        err_set(&r->why, status, "no quorum: a majority of nodes is not responding");
    else if (outcome == ATTRIBUTE_UPDATE_UNREADABLE)
        err_set(&r->why, status, "cannot read the metadata store: %s", err_text(status));
    else if (outcome == ATTRIBUTE_UPDATE_CONTENDED)
        err_set(&r->why, status, "too many requests for this user at once");
    else if (outcome == ATTRIBUTE_UPDATE_FAILED)
        err_set(&r->why, status, "cannot update the second factor: %s", err_text(status));
    r->status = status;
    mem_free(op);
    r->task.run(&r->task);
}

void totp_request_start(struct services *services, struct totp_request *request)
{
    struct operation *op = mem_zalloc(sizeof *op);

    op->request = request;
    op->update = (struct attribute_update){.services = services,
                                           .home = request->home,
                                           .owner = owner_account(request->account),
                                           .name = ATTRIBUTE_TOTP,
                                           .rounds_max = ROUNDS_MAX,
                                           .synced = true,
                                           .is_local = request->is_local,
                                           .decide = update_decide,
                                           .done = update_done};
    attribute_update_start(&op->update);
}
