/* Checks a password against the account's stored hash, unless it is cached as right or wrong. On the login's loop. */
#include "base/clock.h"
#include "base/mem.h"
#include "node/identity/auth/internal.h"
#include "node/identity/auth/known.h"
#include "node/identity/auth/password.h"
#include "node/core/runtime/proposal.h"
#include "store/command_of.h"

/* ---- a hash that was made with less than is asked for now is made anew ---- */

struct rehash {
    struct hashing_job hashing;
    struct proposal proposal;
    struct services *services;
    struct login *waiting; /* accepted afterwards; may be NULL */
    char *password, *was, *address;
    size_t password_n;
    char hash[PASSWORD_HASH_MAX];
    int status;
};

static void rehash_end(struct rehash *h)
{
    if (h->waiting)
        login_accept(h->waiting);
    mem_wipe(h->password, h->password_n);
    mem_free(h->password);
    mem_free(h->was);
    mem_free(h->address);
    mem_free(h);
}

static void rehash_proposed(struct proposal *p, int, const Merlion__Result *)
{
    rehash_end(container_of(p, struct rehash, proposal));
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
    Merlion__UserSet op = MERLION__USER_SET__INIT;
    op.address = h->address;
    op.password = h->hash;
    op.password_was = h->was;
    Merlion__Command command = COMMAND_OF(USER_SET, user_set, &op);
    proposal_send(&h->proposal, h->services->replication, h->hashing.job.home, &command, 0, rehash_proposed);
}

static void rehash(struct login *l, bool wait)
{
    struct rehash *h = mem_zalloc(sizeof *h);
    h->waiting = wait ? l : NULL;
    h->services = l->services;
    h->password = mem_strndup(login_secret(l));
    h->password_n = l->secret_n;
    h->was = mem_strndup(buf_slice(&l->verifier));
    h->address = mem_strdup(l->request->address);
    h->hashing = (struct hashing_job){.client = l->guess.network, .account = l->guess.account};
    h->hashing.job = (struct compute_job){.task.run = rehash_done, .home = login_home(l), .work = rehash_work};
    hashing_submit(h->services->hashing, &h->hashing);
}

/* ---- right or wrong ---- */

static void verified(struct task *t)
{
    struct login *l = container_of(t, struct login, hashing.job.task);
    if (l->hashing.status) {
        login_defer(l, l->hashing.status);
    } else if (l->hash_matches) {
        /* A web login is bound to the hash. It waits for the new one, with which login_accept then starts again. */
        bool weak = !l->request->is_read_only && l->unusable != LOGIN_WRONG_NETWORK &&
                    password_is_weak(buf_slice(&l->verifier), l->services->password_cost);
        bool wait = weak && !l->request->protocol && !l->restarted;
        if (weak)
            rehash(l, wait);
        if (!wait)
            login_accept(l);
    } else {
        login_reject(l, LOGIN_WRONG_PASSWORD);
    }
}

static void verify(struct compute_job *job)
{
    struct login *l = container_of(job, struct login, hashing.job);
    l->hash_matches =
        password_verify(login_secret(l), buf_slice(&l->verifier), slice_str(l->user), l->services->password_cost);
}

void local_password_check(struct login *l)
{
    if (known_has(l->services->known, &l->proof, clock_steady_ms())) {
        login_accept(l);
    } else if (login_was_rejected(l)) {
        login_reject(l, LOGIN_WRONG_PASSWORD);
    } else {
        l->hashing.client = l->guess.network;
        l->hashing.account = l->guess.account;
        l->hashing.job = (struct compute_job){.task.run = verified, .home = login_home(l), .work = verify};
        hashing_submit(l->services->hashing, &l->hashing);
    }
}
