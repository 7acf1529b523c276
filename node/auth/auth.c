/* Logins:
 *
 *   the account as of now (read barrier) ─► its turn among guesses (guesses.h) ─► known to be right, or to be wrong
 *                                                                             └► else the hash decides
 *
 * Each that fails is a line in the log, in the form that maild(8) documents. */
#include "base/clock.h"
#include "base/hash.h"
#include "base/log.h"
#include "node/auth/activity_table.h"
#include "node/auth/auth.h"
#include "node/auth/guesses.h"
#include "node/auth/hashing.h"
#include "node/auth/known.h"
#include "node/directory/directory.h"
#include "node/auth/password.h"
#include "node/auth/protocols.h"
#include "node/runtime/address.h"
#include "node/runtime/client.h"
#include "protocol/session.h"
#include "store/command.pb-c.h"
#include "store/domain_limits.h"

#include <stdio.h>

enum {
    WAITING = 200,         /* for each thread that hashes: five seconds */
    GUESS_WAIT_MS = 20000, /* for a turn among guesses; then the client is told to come again */
    GUESS_POLL_MS = 200,
    WRONG_KEEP_S = 3600,
    ACTIVE_ACCOUNTS_MAX = 128 * 1024, /* with activity that is not written yet: 36 MB */
};

/* Why a login failed: for the log, for metrics, and in maild(8). */
static const char *const reasons[] = {"no such user", "wrong password", "locked", "locked or changed meanwhile",
                                      "too many tries"};
enum { REASON_N = sizeof reasons / sizeof reasons[0] };

struct login_counts {
    struct counter *right, *unsure, *protocol_off, *suspended, *wrong[REASON_N];
    struct activity_table *activity;
};

static struct login_counts *counts_new(struct metrics *m)
{
    static const char failed[] = "merlion_logins_failed_total", help[] = "Failed logins, by reason.";
    struct login_counts *c = mem_zalloc(sizeof *c);
    c->right = metrics_counter(m, "merlion_logins_total", "Successful logins.", NULL);
    c->unsure = metrics_counter(m, failed, help, "reason=\"could not be checked\"");
    c->protocol_off = metrics_counter(m, failed, help, "reason=\"protocol turned off\"");
    c->suspended = metrics_counter(m, failed, help, "reason=\"domain suspended\"");
    for (unsigned i = 0; i < REASON_N; i++) {
        char label[64];
        snprintf(label, sizeof label, "reason=\"%s\"", reasons[i]);
        c->wrong[i] = metrics_counter(m, failed, help, label);
    }
    return c;
}

static void login_count(const struct login_counts *c, int status, const char *why)
{
    for (unsigned i = 0; why && i < REASON_N; i++)
        if (strcmp(why, reasons[i]) == 0)
            counter_add(c->wrong[i], 1);
    if (!why)
        counter_add(status ? c->unsure : c->right, 1);
}

void logins_open(struct services *s, unsigned cores, struct metrics *m)
{
    unsigned threads = cores > 1 ? cores - 1 : 1; /* whatever is guessed, a core is left for mail */
    s->hashing = hashing_new(threads, threads * WAITING, m);
    s->login_counts = counts_new(m);
    s->login_counts->activity = activity_table_new(ACTIVE_ACCOUNTS_MAX);
    s->guesses = guesses_new();
    s->secrets = secrets_new();
    s->known = known_new(s->secrets);
    s->wrong = known_table_new();
}

void logins_close(struct services *s)
{
    known_table_free(&s->wrong);
    known_free(&s->known);
    secrets_free(&s->secrets);
    guesses_free(&s->guesses);
    activity_table_free(&s->login_counts->activity);
    mem_free(s->login_counts);
}

/* ---- activity ---- */

struct activity_table *logins_activity(const struct services *s)
{
    return s->login_counts->activity;
}

static uint32_t cluster_now_s(const struct services *s)
{
    return (uint32_t)(replication_clock_ms(s->replication) / 1000);
}

void logins_count_sent(const struct services *s, uint64_t account, unsigned recipients)
{
    activity_table_volume(logins_activity(s), account, VOLUME_SENT, recipients, cluster_now_s(s));
}

void logins_count_download(void *services, uint64_t account, uint64_t bytes)
{
    activity_table_volume(logins_activity(services), account, VOLUME_DOWNLOADED, bytes, cluster_now_s(services));
}

static void login_record(const struct services *s, const struct backend_auth *op)
{
    const struct session *session = op->op.client->session;
    for (unsigned i = 0; session && i < ACTIVITY_PROTOCOLS; i++)
        if (strcmp(login_protocols[i].session, session->ops->protocol) == 0) {
            struct activity_login login = activity_login_make(cluster_now_s(s), i, slice_str(session->peer.address));
            activity_table_login(logins_activity(s), op->account, &login);
        }
}

struct login {
    struct read_barrier barrier;
    struct hashing_job hashing;
    uv_timer_t wait;
    struct worker_backend *worker;
    struct backend_auth *op;
    struct guess guess;
    int64_t give_up_ms;
    char *password, *encoded;
    size_t password_n;
    char user[ADDRESS_TEXT_MAX];
    const char *unusable; /* why nobody may log in; NULL: the account is there and active */
    bool right, repeated;
    bool suspended; /* the user's domain is suspended */
    int64_t begun_ms;
    const char *refused; /* why, for the log */
};

static struct slice password_of(const struct login *l)
{
    return slice_make(l->password, l->password_n);
}

/* why: for the log; NULL when it succeeded, or when it was not the client's fault. */
static void login_end(struct login *l, int status, const char *why)
{
    struct backend_auth *op = l->op;
    if (op->protocol_off && l->suspended)
        counter_add(l->worker->services->login_counts->suspended, 1);
    else if (op->protocol_off)
        counter_add(l->worker->services->login_counts->protocol_off, 1);
    else
        login_count(l->worker->services->login_counts, status, why);
    const struct session *session = op->op.client->session;
    if (why) /* deploy/fail2ban/merlion.conf depends on the order of the fields */
        log_event(LOG_INFO, "login failed", LOG_S("account", l->user), LOG_B("client", op->client),
                  LOG_S("reason", why), LOG_S("session", session ? session->peer.id : ""));
    mem_wipe(l->password, l->password_n);
    mem_free(l->password);
    mem_free(l->encoded);
    mem_free(l);
    op->op.status = status;
    op->op.done(&op->op);
}

static void refusal_ended(uv_handle_t *h)
{
    struct login *l = container_of((uv_timer_t *)h, struct login, wait);
    login_end(l, ERR_DENIED, l->refused);
}

static void refusal_due(uv_timer_t *t)
{
    uv_close((uv_handle_t *)t, refusal_ended);
}

/* The answer waits, as how long it took would say too much. */
static void login_refuse(struct login *l, const char *why)
{
    l->refused = why;
    uv_timer_init(&l->worker->loop->uv, &l->wait);
    uv_timer_start(&l->wait, refusal_due, (uint64_t)guesses_answer_ms(l->begun_ms, clock_steady_ms()), 0);
}

/* ---- a hash that was made with less than is asked for now is made anew ---- */

struct rehash {
    struct hashing_job hashing;
    struct propose propose;
    struct services *services;
    char *password, *was, *address;
    size_t password_n;
    char hash[PASSWORD_HASH_MAX];
    uint8_t *command;
    int status;
};

static void rehash_end(struct rehash *h)
{
    mem_wipe(h->password, h->password_n);
    mem_free(h->password);
    mem_free(h->was);
    mem_free(h->address);
    mem_free(h->command);
    mem_free(h);
}

static void rehash_proposed(struct task *t)
{
    struct rehash *h = container_of(t, struct rehash, propose.task);
    bytes_unref(&h->propose.result);
    rehash_end(h);
}

static void rehash_work(struct compute_job *job)
{
    struct rehash *h = container_of(job, struct rehash, hashing.job);
    h->status = password_hash(slice_make(h->password, h->password_n), h->services->password_cost, h->hash);
}

static void rehash_done(struct task *t)
{
    struct rehash *h = container_of(t, struct rehash, hashing.job.task);
    if (h->hashing.status || h->status) {
        rehash_end(h); /* at the next login, then */
        return;
    }
    Merlion__Command command = MERLION__COMMAND__INIT;
    Merlion__UserSet op = MERLION__USER_SET__INIT;
    op.address = h->address;
    op.password = h->hash;
    op.password_was = h->was;
    command.op_case = MERLION__COMMAND__OP_USER_SET;
    command.user_set = &op;
    size_t n = merlion__command__get_packed_size(&command);
    h->command = mem_alloc(n);
    merlion__command__pack(&command, h->command);
    h->propose.task.run = rehash_proposed;
    h->propose.home = h->hashing.job.home;
    h->propose.command = slice_make(h->command, n);
    replication_propose(h->services->replication, &h->propose);
}

static void rehash(const struct login *l)
{
    struct rehash *h = mem_zalloc(sizeof *h);
    h->services = l->worker->services;
    h->password = mem_strndup(password_of(l));
    h->password_n = l->password_n;
    h->was = mem_strdup(l->encoded);
    h->address = mem_strdup(l->op->address);
    h->hashing = (struct hashing_job){.client = l->guess.network, .account = l->guess.account};
    h->hashing.job = (struct compute_job){.task.run = rehash_done, .home = home_of(l->worker), .work = rehash_work};
    hashing_submit(h->services->hashing, &h->hashing);
}

/* ---- right or wrong ---- */

/* Hashing and waiting take a while, in which the account may have been locked or have got another password. Who is barred
 * after this look is found among the sessions, as this is their thread (node/listener/visit.h). */
static bool login_still_holds(struct login *l)
{
    struct store_view *v;
    struct store_account a;
    if (store_view_open(l->worker->services->store, &v))
        return false;
    bool holds = store_account_get(v, l->op->account, &a) == 0 && account_logs_in(a.state) &&
                 slice_eq(a.password, slice_str(l->encoded));
    const struct session *session = l->op->op.client->session;
    l->suspended = holds && store_account_suspended(v, a.id);
    l->op->protocol_off = l->suspended || (holds && session && protocol_is_off(v, a.id, session->ops->protocol));
    store_view_close(&v);
    return holds;
}

static void login_synced(struct task *t);

static void login_right(struct login *l)
{
    struct services *s = l->worker->services;
    guesses_right(s->guesses, &l->guess, clock_steady_ms());
    bool holds = !l->unusable && login_still_holds(l);
    if (!holds && !l->unusable && !l->repeated) { /* another login may have rehashed the same password */
        l->repeated = true;
        mem_free(l->encoded);
        l->encoded = NULL;
        login_synced(&l->barrier.task);
        return;
    }
    if (!holds) {
        login_refuse(l, l->unusable ? l->unusable : "locked or changed meanwhile");
        return;
    }
    known_add(s->known, &l->op->proof, clock_steady_ms());
    const struct session *session = l->op->op.client->session;
    if (l->op->protocol_off) /* not "login failed": fail2ban must not ban a user whose old device still polls */
        log_event(LOG_INFO, "login refused", LOG_S("account", l->user), LOG_B("client", l->op->client),
                  LOG_S("reason", l->suspended ? "domain suspended" : "protocol turned off"),
                  LOG_S("session", session ? session->peer.id : ""));
    else
        login_record(s, l->op);
    login_end(l, l->op->protocol_off ? ERR_DENIED : 0, NULL);
}

static uint32_t now_s(void)
{
    return (uint32_t)(clock_steady_ms() / 1000);
}

static void login_verified(struct task *t)
{
    struct login *l = container_of(t, struct login, hashing.job.task);
    struct services *s = l->worker->services;
    if (l->hashing.status) {
        guesses_back(s->guesses, &l->guess, clock_steady_ms());
        login_end(l, l->hashing.status, NULL);
    } else if (l->right) {
        if (password_is_weak(slice_str(l->encoded), s->password_cost))
            rehash(l);
        login_right(l);
    } else {
        known_table_put(s->wrong, l->op->proof.bytes, now_s() + WRONG_KEEP_S, now_s());
        login_refuse(l, l->unusable ? l->unusable : "wrong password");
    }
}

static void login_verify(struct compute_job *job)
{
    struct login *l = container_of(job, struct login, hashing.job);
    l->right =
        password_verify(password_of(l), slice_str(l->encoded), slice_str(l->user), l->worker->services->password_cost);
}

/* The same wrong password again is no new guess: a device that nobody told of the new one does not keep its owner out. */
static void login_check(struct login *l)
{
    struct services *s = l->worker->services;
    uint64_t whose = l->op->account ? l->op->account : l->guess.account | BACKEND_STRANGER;
    l->op->proof = password_proof(password_of(l), whose, slice_str(l->encoded));
    if (known_has(s->known, &l->op->proof, clock_steady_ms())) {
        login_right(l);
        return;
    }
    if (known_table_get(s->wrong, l->op->proof.bytes, now_s())) {
        guesses_back(s->guesses, &l->guess, clock_steady_ms());
        login_refuse(l, l->unusable ? l->unusable : "wrong password");
        return;
    }
    l->hashing.client = l->guess.network;
    l->hashing.account = l->guess.account;
    l->hashing.job = (struct compute_job){.task.run = login_verified, .home = home_of(l->worker), .work = login_verify};
    hashing_submit(s->hashing, &l->hashing);
}

/* ---- its turn among guesses ---- */

static void wait_ended(uv_handle_t *h)
{
    struct login *l = container_of((uv_timer_t *)h, struct login, wait);
    if (l->give_up_ms)
        login_check(l);
    else
        login_end(l, ERR_BUSY, "too many tries");
}

static void wait_poll(uv_timer_t *t)
{
    struct login *l = container_of(t, struct login, wait);
    int64_t now = clock_steady_ms();
    bool may = guesses_begin(l->worker->services->guesses, &l->guess, now);
    if (!may && now < l->give_up_ms && !atomic_load(&l->op->op.client->gone))
        return;
    if (!may)
        l->give_up_ms = 0;
    uv_close((uv_handle_t *)t, wait_ended);
}

static void login_admit(struct login *l)
{
    int64_t now = clock_steady_ms();
    if (guesses_begin(l->worker->services->guesses, &l->guess, now)) {
        login_check(l);
        return;
    }
    l->give_up_ms = now + GUESS_WAIT_MS;
    uv_timer_init(&l->worker->loop->uv, &l->wait);
    uv_timer_start(&l->wait, wait_poll, GUESS_POLL_MS, GUESS_POLL_MS);
}

/* ---- who it is ---- */

/* An unknown user goes the same way as a known one, with an empty hash: the work is the same. */
static int login_account(struct login *l)
{
    struct store_view *v;
    struct store_account a;
    int r = store_view_open(l->worker->services->store, &v);
    if (r)
        return r;
    bool found = directory_login_find(v, l->user, sizeof l->user, &a) == 0;
    l->guess.account = checksum64(slice_str(l->user));
    if (found) {
        l->encoded = mem_strndup(a.password);
        l->unusable = account_logs_in(a.state) ? NULL : "locked";
        l->op->account = a.id;
        snprintf(l->op->address, sizeof l->op->address, "%.*s", (int)a.address.n, (const char *)a.address.p);
    } else {
        l->encoded = mem_strdup("");
        l->unusable = "no such user";
        l->op->account = 0;
    }
    store_view_close(&v);
    return 0;
}

static void login_synced(struct task *t)
{
    struct login *l = container_of(t, struct login, barrier.task);
    if (l->barrier.status || login_account(l))
        login_end(l, ERR_UNAVAILABLE, NULL);
    else
        login_admit(l);
}

void backend_auth(struct backend *b, struct backend_auth *op)
{
    struct login *l = mem_zalloc(sizeof *l);
    l->worker = worker_of(b);
    l->op = op;
    op->protocol_off = false;
    l->begun_ms = clock_steady_ms();
    address_ascii(op->user, l->user);
    for (char *c = l->user; *c; c++)
        if (*c >= 'A' && *c <= 'Z')
            *c = (char)(*c | 0x20);
    l->guess.network = client_network(op->client);
    l->guess.site = slice_find(op->client, ':') < op->client.n ? client_site(op->client) : 0;
    l->password = mem_strndup(op->password);
    l->password_n = op->password.n;
    l->barrier.task.run = login_synced;
    l->barrier.home = home_of(l->worker);
    l->barrier.deadline_ms = backend_deadline(l->worker);
    replication_read(l->worker->services->replication, &l->barrier);
}
