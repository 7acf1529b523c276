/* Checks a directory user's password:
 *
 *   cached ─► the same bind is under way: share its result ─► lockout.h decides ─► reserve ─► bind ─► record the result
 *                                                         ─► update the password history ─► cache
 *
 * A struct bind runs on the loop of the login that began it. Logins of any loop wait for it. */
#include "base/auto.h"
#include "base/clock.h"
#include "node/identity/auth/internal.h"
#include "node/identity/auth/known.h"
#include "node/identity/auth/lockout.h"
#include "node/identity/auth/password_history_write.h"
#include "node/core/runtime/attribute_update.h"

enum { BUCKETS = 1024, WAIT_MS = 15000, POLL_MS = 50, RECORD_TRIES = 5 };

struct directory_binds {
    pthread_mutex_t lock; /* of the buckets, and of each bind's logins */
    struct list buckets[BUCKETS];
};

struct bind {
    struct list link, logins;
    struct login *first; /* waits like the others, so it outlives the bind */
    struct services *services;
    struct credential_check check;
    struct attribute_update update; /* of the lockout record */
    struct password_history_write history;
    enum lockout_decision decision;
    uv_timer_t timer;
    int64_t give_up_ms;
    uint32_t fingerprints[SECRETS_MAX];
    unsigned fingerprint_n;
    uint32_t reserved; /* our lockout.pending; 0: none */
    enum lockout_trust trust;
    enum login_outcome outcome;
};

struct directory_binds *directory_binds_new(void)
{
    struct directory_binds *all = mem_alloc(sizeof *all);
    pthread_mutex_init(&all->lock, NULL);
    for (unsigned i = 0; i < BUCKETS; i++)
        list_init(&all->buckets[i]);
    return all;
}

void directory_binds_free(struct directory_binds **b)
{
    pthread_mutex_destroy(&(*b)->lock);
    mem_free(PTR_TAKE(*b));
}

/* The proof itself does not depend on the generation, because the lockout record must still recognize the password. */
static struct login_proof cache_key(const struct login *l, uint32_t generation)
{
    struct login_proof key = l->proof;
    put_le32(key.bytes, get_le32(key.bytes) ^ generation);
    return key;
}

static bool is_cached(const struct login *l)
{
    struct login_proof key = cache_key(l, l->generation);
    return known_has(l->services->known, &key, clock_steady_ms());
}

/* ---- the result ---- */

static void login_resume(struct task *t)
{
    struct login *l = container_of(t, struct login, external.task);
    if (l->outcome == LOGIN_ACCEPTED)
        login_accept(l);
    else if (l->outcome == LOGIN_UNCHECKED)
        login_defer(l, ERR_UNAVAILABLE);
    else
        login_reject(l, l->outcome);
}

static void bind_closed(uv_handle_t *h)
{
    struct bind *b = container_of((uv_timer_t *)h, struct bind, timer);
    struct directory_binds *all = b->services->login_counts->binds;
    pthread_mutex_lock(&all->lock);
    list_remove(&b->link);
    pthread_mutex_unlock(&all->lock);
    LIST_EACH_OF(struct login, l, &b->logins, waiting) {
        l->outcome = b->outcome;
        l->credential.version += b->history.generation - l->generation;
        l->detail = b->outcome == LOGIN_ACCEPTED ? NULL : b->check.reason;
        l->external.task.run = login_resume;
        task_post(login_home(l), &l->external.task);
    }
    mem_free(b);
}

static void bind_end(struct bind *b, enum login_outcome outcome, const char *reason)
{
    b->outcome = outcome;
    b->check.reason = reason;
    uv_close((uv_handle_t *)&b->timer, bind_closed);
}

/* ---- the lockout record ---- */

struct record {
    struct lockout_policy policy;
    struct lockout lockout;
    uint32_t now;
};

static void record_read(const struct bind *b, struct store_view *v, struct slice value, struct record *r)
{
    r->policy = lockout_policy_get(v);
    r->now = cluster_now_s(b->services);
    r->lockout = lockout_read(value, directory_password_version(v, b->check.account), &r->policy, r->now);
}

static void record_write(struct bind *b, const struct record *r)
{
    AUTO_BUF value = {};
    lockout_write(&r->lockout, &value);
    attribute_update_write(&b->update, buf_slice(&value));
}

/* update: with its callbacks and rounds_max. */
static void record_update(struct bind *b, const struct attribute_update *update)
{
    b->update = *update;
    b->update.services = b->services;
    b->update.home = b->check.home;
    b->update.owner = owner_account(b->check.account);
    b->update.name = LOCKOUT_ATTRIBUTE;
    b->update.is_local = b->first->request->is_read_only;
    attribute_update_start(&b->update);
}

/* ---- after the bind ---- */

/* If the history cannot be written, the password is not cached, so that its next login tries again. */
static void history_written(struct password_history_write *w)
{
    struct bind *b = container_of(w, struct bind, history);
    if (w->outdated) {
        bind_end(b, LOGIN_WRONG_PASSWORD, "a newer password has logged in");
        return;
    }
    if (b->outcome == LOGIN_ACCEPTED && w->recorded) {
        struct login_proof key = cache_key(b->first, w->generation);
        known_add_for(b->services->known, &key, b->check.cache_s, clock_steady_ms());
    }
    bind_end(b, b->outcome, b->check.reason);
}

/* A refusal during a lockout, which anybody can cause, says nothing about the password. */
static bool password_was_judged(const struct credential_check *check)
{
    return check->status == 0 || (check->status == ERR_DENIED && !check->locked_out);
}

/* If the result cannot be recorded, a reservation stays and counts as a failure. */
static void result_recorded(struct attribute_update *u, enum attribute_update_outcome, int)
{
    struct bind *b = container_of(u, struct bind, update);
    if (password_was_judged(&b->check))
        password_history_write_start(b->services, &b->history);
    else
        bind_end(b, b->outcome, b->check.reason);
}

static int result_record(struct attribute_update *u, struct store_view *v, struct slice stored)
{
    struct bind *b = container_of(u, struct bind, update);
    struct record r;
    record_read(b, v, stored, &r);
    bool reserved = b->reserved && r.lockout.pending == b->reserved;
    if (reserved)
        r.lockout.pending = 0;
    if (b->outcome == LOGIN_ACCEPTED)
        r.lockout = (struct lockout){.version = r.lockout.version, .pending = r.lockout.pending};
    else if (b->outcome == LOGIN_WRONG_PASSWORD && b->check.locked_out)
        lockout_restart(&r.lockout, r.now);
    else if (b->outcome == LOGIN_WRONG_PASSWORD && !b->check.disabled)
        lockout_add_failure(&r.lockout, b->fingerprints[0], r.now);
    else if (b->check.unanswered)
        lockout_add_unanswered(&r.lockout, &r.policy, b->trust, r.now);
    if (reserved || b->check.unanswered || b->outcome == LOGIN_WRONG_PASSWORD ||
        (b->outcome == LOGIN_ACCEPTED && stored.n))
        record_write(b, &r);
    return 0;
}

static void bind_answered(struct task *t)
{
    struct bind *b = container_of(t, struct bind, check.task);
    int status = b->check.status;
    b->outcome = status == 0 ? LOGIN_ACCEPTED : status == ERR_DENIED ? LOGIN_WRONG_PASSWORD : LOGIN_UNCHECKED;
    if (status == 0)
        guesses_password_add(b->services->guesses, b->check.account, b->first->proof.bytes, clock_steady_ms());
    else if (status == ERR_DENIED && b->check.locked_out)
        b->check.reason = "the directory has locked the account after wrong passwords";
    record_update(
        b, &(struct attribute_update){.rounds_max = RECORD_TRIES, .decide = result_record, .done = result_recorded});
}

/* ---- before the bind ---- */

static void bind_decide(struct bind *b);

static void bind_poll(uv_timer_t *t)
{
    bind_decide(container_of(t, struct bind, timer));
}

static void bind_wait(struct bind *b)
{
    if (clock_steady_ms() < b->give_up_ms)
        uv_timer_start(&b->timer, bind_poll, POLL_MS, 0);
    else
        bind_end(b, LOGIN_UNCHECKED, "another bind of this user is still under way");
}

static enum lockout_trust trust_get(const struct bind *b)
{
    const struct login *l = b->first;
    if (guesses_password_has(b->services->guesses, b->check.account, l->proof.bytes, clock_steady_ms()))
        return TRUST_PASSWORD;
    return l->guess.at_home ? TRUST_NETWORK : TRUST_NONE;
}

static enum lockout_decision decision_make(const struct bind *b, const struct record *r)
{
    bool repeated = false;
    for (unsigned i = 0; i < b->fingerprint_n; i++)
        repeated = repeated || lockout_has_password(&r->lockout, b->fingerprints[i]);
    return lockout_decide(&r->lockout, &r->policy, b->trust, repeated, r->now);
}

static int attempt_reserve(struct attribute_update *u, struct store_view *v, struct slice stored)
{
    struct bind *b = container_of(u, struct bind, update);
    struct record r;
    record_read(b, v, stored, &r);
    b->trust = trust_get(b);
    b->decision = decision_make(b, &r);
    if (b->decision == LOCKOUT_RESERVE) {
        b->reserved = r.lockout.pending = r.now;
        record_write(b, &r);
    }
    return 0;
}

/* The record holds the password back. If the directory has locked the account meanwhile, the record must start again, as the
 * directory's count does when that lockout ends. */
static void entry_looked_up(struct task *t)
{
    struct bind *b = container_of(t, struct bind, check.task);
    if (b->check.status == ERR_DENIED && b->check.locked_out)
        bind_answered(t);
    else if (b->decision == LOCKOUT_REPEATED)
        bind_end(b, LOGIN_WRONG_PASSWORD, "the directory has already rejected this password");
    else
        bind_end(b, LOGIN_THROTTLED, "another failed bind could lock the directory account");
}

static void decision_follow(struct bind *b)
{
    switch (b->decision) {
    case LOCKOUT_BIND:
    case LOCKOUT_RESERVE:
        b->check.repeatable = b->decision == LOCKOUT_BIND; /* a trusted password that has not been refused */
        ldap_password_check(b->services->ldap, &b->check);
        break;
    case LOCKOUT_WAIT:
        bind_wait(b);
        break;
    case LOCKOUT_REPEATED:
    case LOCKOUT_EXHAUSTED:
        b->check.lookup_only = true;
        b->check.task.run = entry_looked_up;
        ldap_password_check(b->services->ldap, &b->check);
        break;
    }
}

static void attempt_reserved(struct attribute_update *u, enum attribute_update_outcome outcome, int)
{
    struct bind *b = container_of(u, struct bind, update);
    if (outcome == ATTRIBUTE_UPDATE_DECIDED) {
        decision_follow(b);
        return;
    }
    b->reserved = 0;
    if (outcome == ATTRIBUTE_UPDATE_CONTENDED)
        bind_wait(b);
    else
        bind_end(b, LOGIN_UNCHECKED,
                 outcome == ATTRIBUTE_UPDATE_UNREADABLE ? "the store cannot be read"
                                                        : "the cluster cannot record the attempt");
}

static void bind_decide(struct bind *b)
{
    if (is_cached(b->first)) /* another bind was faster */
        bind_end(b, LOGIN_ACCEPTED, NULL);
    else
        record_update(b,
                      &(struct attribute_update){.rounds_max = 1, .decide = attempt_reserve, .done = attempt_reserved});
}

/* Adds the login to the bind for its password. Returns that bind if it is new. */
static struct bind *bind_join(struct login *l)
{
    struct directory_binds *all = l->services->login_counts->binds;
    struct list *bucket = &all->buckets[get_le32(l->proof.bytes) % BUCKETS];
    struct bind *b = NULL, *created = NULL;
    AUTO_LOCK(&all->lock);
    LIST_EACH_OF(struct bind, other, bucket, link)
        if (memcmp(&other->first->proof, &l->proof, sizeof l->proof) == 0 &&
            other->first->guess.at_home == l->guess.at_home && other->first->generation == l->generation)
            b = other;
    if (!b) {
        b = created = mem_zalloc(sizeof *b);
        b->first = l;
        list_init(&b->logins);
        list_append(bucket, &b->link);
    }
    list_append(&b->logins, &l->waiting);
    return created;
}

void directory_password_check(struct login *l)
{
    int64_t now = clock_steady_ms();
    if (is_cached(l)) {
        login_accept(l);
        return;
    }
    struct bind *b = bind_join(l);
    if (!b)
        return;
    b->services = l->services;
    b->give_up_ms = now + WAIT_MS;
    b->fingerprint_n = known_fingerprints(l->services->known, &l->proof, now, b->fingerprints);
    b->check = (struct credential_check){
        .task.run = bind_answered, .home = login_home(l), .account = l->request->account, .secret = login_secret(l)};
    b->history = (struct password_history_write){
        .check = &b->check, .is_local = l->request->is_read_only, .done = history_written, .generation = l->generation};
    uv_timer_init(&l->request->loop->uv, &b->timer);
    bind_decide(b);
}
