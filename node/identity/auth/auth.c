/* The state that all logins of a node share, and the login operation of mail sessions. The pipeline is in login.c. */
#include "node/identity/auth/auth.h"

#include "base/clock.h"
#include "node/identity/auth/activity_table.h"
#include "node/identity/auth/internal.h"
#include "node/identity/auth/known.h"
#include "node/identity/auth/probe_login.h"
#include "protocol/session.h"

#include <stdio.h>

enum {
    WAITING = 200,                    /* for each thread that hashes: five seconds */
    ACTIVE_ACCOUNTS_MAX = 128 * 1024, /* with activity that is not written yet: 43 MB */
};

const char *login_outcome_name(enum login_outcome outcome)
{
    static const char *const names[LOGIN_OUTCOMES] = {
        [LOGIN_ACCEPTED] = "accepted",
        [LOGIN_NO_USER] = "no such user",
        [LOGIN_WRONG_PASSWORD] = "wrong password",
        [LOGIN_LOCKED] = "locked",
        [LOGIN_CHANGED] = "locked or changed meanwhile",
        [LOGIN_THROTTLED] = "too many tries",
        [LOGIN_BAD_TOKEN] = "invalid token",
        [LOGIN_APP_PASSWORD_EXPIRED] = "app password expired",
        [LOGIN_APP_PASSWORD_REQUIRED] = "app password required",
        [LOGIN_WRONG_CODE] = "wrong code",
        [LOGIN_WRONG_NETWORK] = "network not allowed",
        [LOGIN_PROTOCOL_OFF] = "protocol turned off",
        [LOGIN_SUSPENDED] = "domain suspended",
        [LOGIN_UNCHECKED] = "could not be checked",
    };
    return names[outcome];
}

static struct login_counts *counts_new(struct metrics *m)
{
    struct login_counts *c = mem_zalloc(sizeof *c);
    c->outcomes[LOGIN_ACCEPTED] = metrics_counter(m, "merlion_logins_total", "Successful logins.", NULL);
    for (unsigned i = LOGIN_ACCEPTED + 1; i < LOGIN_OUTCOMES; i++) {
        char label[64];
        snprintf(label, sizeof label, "reason=\"%s\"", login_outcome_name(i));
        c->outcomes[i] = metrics_counter(m, "merlion_logins_failed_total", "Failed logins, by reason.", label);
    }
    return c;
}

void logins_open(struct services *s, unsigned cores, struct metrics *m)
{
    unsigned threads = cores > 1 ? cores - 1 : 1; /* whatever is guessed, a core is left for mail */
    s->hashing = hashing_new(threads, threads * WAITING, m);
    s->login_counts = counts_new(m);
    s->login_counts->activity = activity_table_new(ACTIVE_ACCOUNTS_MAX);
    s->login_counts->binds = directory_binds_new();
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
    directory_binds_free(&s->login_counts->binds);
    mem_free(s->login_counts);
}

/* ---- activity ---- */

struct activity_table *logins_activity(const struct services *s)
{
    return s->login_counts->activity;
}

void logins_count_web(const struct services *s, uint64_t account, struct slice client)
{
    struct activity_login login = activity_login_make(cluster_now_s(s), ACTIVITY_WEB, client);
    activity_table_login(logins_activity(s), account, &login);
}

void logins_count_sent(const struct services *s, uint64_t account, unsigned recipients)
{
    activity_table_volume(logins_activity(s), account, VOLUME_SENT, recipients, cluster_now_s(s));
}

void logins_count_download(void *services, uint64_t account, uint64_t bytes)
{
    activity_table_volume(logins_activity(services), account, VOLUME_DOWNLOADED, bytes, cluster_now_s(services));
}

/* ---- sessions ---- */

void logins_expiry_watch(const struct services *s, uint32_t expires)
{
    _Atomic uint32_t *next = &s->login_counts->next_expiry;
    uint32_t was = atomic_load(next);
    while (expires && (!was || expires < was))
        if (atomic_compare_exchange_weak(next, &was, expires))
            return;
}

bool logins_expiry_due(const struct services *s)
{
    _Atomic uint32_t *next = &s->login_counts->next_expiry;
    uint32_t was = atomic_load(next);
    return was && was <= cluster_now_s(s) && atomic_compare_exchange_strong(next, &was, 0);
}

void backend_login_lives(struct backend *b, const struct login_proof *p)
{
    if (session_credential_unpack(p, 0).kind == CREDENTIAL_LOCAL_PASSWORD)
        known_add(worker_of(b)->services->known, p, clock_steady_ms());
}

struct session_login {
    struct login_request request;
    struct backend_auth *op;
    bool *needs_app_password_r;
};

static void session_login_done(struct login_request *r)
{
    struct session_login *login = container_of(r, struct session_login, request);
    struct backend_auth *op = login->op;
    op->op.status = r->status;
    op->protocol_off = r->protocol_off;
    if (login->needs_app_password_r)
        *login->needs_app_password_r = r->needs_app_password;
    op->account = r->account;
    op->proof = r->proof;
    snprintf(op->address, sizeof op->address, "%.*s", (int)sizeof op->address - 1, r->address);
    mem_free(login);
    op->op.done(&op->op);
}

void backend_auth(struct backend *b, struct backend_auth *op, bool *needs_app_password_r)
{
    if (probe_login(b, op))
        return;
    struct session_login *login = mem_alloc(sizeof *login);
    const struct session *session = op->op.client->session;
    login->op = op;
    login->needs_app_password_r = needs_app_password_r;
    login->request = (struct login_request){.services = worker_of(b)->services,
                                            .loop = worker_of(b)->loop,
                                            .done = session_login_done,
                                            .user = op->user,
                                            .secret = op->password,
                                            .bearer = op->bearer,
                                            .protocol = session ? session->ops->protocol : NULL,
                                            .client = op->client,
                                            .session = session ? session->peer.id : NULL,
                                            .gone = &op->op.client->gone,
                                            .is_read_only = op->op.client->is_read_only};
    login_check(&login->request);
}
