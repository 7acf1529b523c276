/* Operations on a second factor, on the caller's thread:
 *
 *   read barrier ─► read the attribute ─► decide ─► unchanged ─────────────────► complete
 *        ▲                                   └────► compare-and-set ─► applied ─► complete
 *        └───────────────────────────────────────────────── conflict ◄─┘
 *
 * A decision is revealed only after its write is applied. Parallel guesses therefore gain nothing: those that lose the race are
 * decided again, against the new count of failures. */
#include "node/auth/totp.h"

#include "base/clock.h"
#include "base/mem.h"
#include "node/auth/web_login.h"
#include "node/cluster/sealed.h"
#include "node/runtime/proposal.h"
#include "store/attributes.h"

enum { ROUNDS_MAX = 20, BARRIER_WAIT_MS = 10 * 1000 };

/* Without the account id, which changes when a removed user is restored. */
static const char seal_name[] = ATTRIBUTE_TOTP;

struct operation {
    struct services *services;
    struct totp_request *request;
    unsigned rounds;
    struct read_barrier barrier;
    struct proposal proposal;
    struct arena arena; /* of this round */
    int64_t now_ms;
    struct totp_state state;
    int decision; /* the request's status once the state is committed */
};

static void complete(struct operation *op, int status)
{
    struct totp_request *r = op->request;

    r->status = status;
    arena_close(&op->arena);
    mem_free(op);
    r->task.run(&r->task);
}

/* ---- decisions: they change op->state, and return the request's status ---- */

static int enroll(struct operation *op)
{
    uint8_t secret[TOTP_SECRET_SIZE];
    struct buf sealed = {0};

    random_bytes(secret, sizeof secret);
    totp_base32(slice_make(secret, sizeof secret), op->request->secret);
    secret_seal(op->services->replication, seal_name, slice_make(secret, sizeof secret), &sealed);
    op->state.pending = arena_copy(&op->arena, buf_slice(&sealed));
    buf_close(&sealed);
    mem_wipe(secret, sizeof secret);
    return 0;
}

static int attempt(struct operation *op, struct slice sealed)
{
    struct totp_request *r = op->request;
    struct buf secret = {0};

    if (!r->input.is_recovery_code && secret_open(op->services->replication, seal_name, sealed, &secret) != 0)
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
        *s = (struct totp_state){0};
        break;
    default:
        break;
    }
    return 0;
}

/* ---- rounds ---- */

static void round_start(struct operation *op);

static void proposed(struct proposal *p, int rc, const Merlion__Result *result)
{
    struct operation *op = container_of(p, struct operation, proposal);
    struct err_detail *why = &op->request->why;

    (void)result;
    if (rc == 0)
        complete(op, op->decision);
    else if (rc != ERR_CONFLICT)
        complete(op, err_set(why, rc, "cannot update the second factor: %s", err_text(rc)));
    else if (op->rounds < ROUNDS_MAX)
        round_start(op);
    else
        complete(op, err_set(why, ERR_BUSY, "too many requests for this user at once"));
}

static bool ends_web_logins(const struct operation *op)
{
    const struct totp_request *r = op->request;

    return r->by_other && op->decision == 0 && (r->action == TOTP_CONFIRM || r->action == TOTP_REMOVE);
}

static void propose(struct operation *op, struct slice before, struct slice after)
{
    Merlion__Command command;
    Merlion__AttributesSet *set = attributes_command(&op->arena, &command);
    Merlion__AttributeChange *change =
        attributes_command_add(&op->arena, set, owner_account(op->request->account), slice_str(ATTRIBUTE_TOTP), after);

    attribute_change_expect(&op->arena, change, before);
    if (ends_web_logins(op))
        attributes_command_add(&op->arena, set, owner_account(op->request->account), slice_str(WEB_LOGINS_ATTRIBUTE),
                               SLICE_LITERAL(""));
    proposal_send(&op->proposal, op->services->replication, op->request->home, &command, 0, proposed);
}

static int state_read(struct operation *op, struct slice *value_r, bool *may_log_in_r)
{
    struct totp_request *r = op->request;
    struct store_view *v = NULL;
    struct store_account account;
    int rc = store_view_open(op->services->store, &v);

    if (rc != 0)
        return err_set(&r->why, rc, "cannot read the metadata store: %s", err_text(rc));
    bool exists = store_account_get(v, r->account, &account) == 0;
    *may_log_in_r = exists && account_logs_in(account.state);
    if (store_attribute_get(v, owner_account(r->account), slice_str(ATTRIBUTE_TOTP), value_r) == 0)
        *value_r = arena_copy(&op->arena, *value_r);
    store_view_close(&v);
    if (!exists)
        return err_set(&r->why, ERR_NOTFOUND, "no such user");
    rc = totp_state_decode(*value_r, &op->state);
    if (rc != 0 && r->action != TOTP_REMOVE)
        return err_set(&r->why, rc, "cannot read the user's second factor: %s", err_text(rc));
    return 0;
}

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

static void synced(struct task *t)
{
    struct operation *op = container_of(t, struct operation, barrier.task);
    struct slice before = {0};
    struct buf after = {0};
    bool may_log_in = false;
    int rc = op->barrier.status != 0 || !op->services->replication
                 ? err_set(&op->request->why, ERR_UNAVAILABLE, "no quorum: a majority of nodes is not responding")
                 : state_read(op, &before, &may_log_in);

    if (rc != 0) {
        complete(op, rc);
        return;
    }
    op->now_ms = clock_wall_ms();
    op->decision = decide(op, may_log_in);
    op->request->summary = summary_of(&op->state, op->now_ms);
    totp_state_encode(&op->state, &after);
    if (slice_eq(before, buf_slice(&after)))
        complete(op, op->decision);
    else
        propose(op, before, buf_slice(&after));
    buf_close(&after);
}

static void round_start(struct operation *op)
{
    op->rounds++;
    arena_reset(&op->arena);
    op->barrier = (struct read_barrier){
        .task.run = synced, .home = op->request->home, .deadline_ms = clock_steady_ms() + BARRIER_WAIT_MS};
    replication_read(op->services->replication, &op->barrier);
}

void totp_request_start(struct services *services, struct totp_request *request)
{
    struct operation *op = mem_zalloc(sizeof *op);

    op->services = services;
    op->request = request;
    round_start(op);
}
