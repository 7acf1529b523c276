#include "node/frontend/tls/acme/acme.h"

#include "base/auto.h"
#include "base/clock.h"
#include "base/log.h"
#include "node/frontend/tls/acme/keep.h"
#include "node/frontend/tls/acme/order.h"
#include "node/frontend/tls/acme/renewal.h"
#include "node/frontend/tls/acme/shared.h"
#include "node/frontend/tls/tls.h"

#include <unistd.h>

enum { MINUTE_MS = 60 * 1000, DAY_MS = 24 * 60 * MINUTE_MS };

struct acme {
    struct background_job *job;
    struct keep keep;
    struct renewals renewals;
    const char *resolvers, *ca_file;
    int64_t rests_until_ms; /* steady; after trouble of which the cluster has no note */
    const char *name;       /* whose certificate is being got */
    bool made; /* the authority makes it, and has counted it: it is fetched and kept, whoever leads by now */
};

int64_t acme_rest_ms(uint64_t failures)
{
    static const int minutes[] = {10, 30, 60, 2 * 60, 4 * 60, 8 * 60};
    enum { N = sizeof minutes / sizeof minutes[0] };
    return (int64_t)minutes[failures < N ? (failures ? failures - 1 : 0) : N - 1] * MINUTE_MS;
}

/* Not at once again, whatever the authority's clock or certificates are. */
int64_t acme_due_ms(int64_t from_ms, int64_t ends_ms, int64_t now_ms)
{
    int64_t life = ends_ms - from_ms, due = from_ms + life / 3 * 2;
    int64_t least = now_ms + (life / 8 < DAY_MS ? life / 8 : DAY_MS);
    return due > least ? due : least;
}

/* Another node goes on when this one leads no more. */
static bool stopped(void *arg)
{
    struct acme *a = arg;
    if (a->made)
        return background_is_stopping(a->job);
    return !background_may_continue(a->job) || clock_steady_ms() < a->rests_until_ms;
}

/* Who leads next would have another one made at once, and few are made of a name in a week. */
static int making(void *arg, struct err_detail *e)
{
    struct acme *a = arg;
    int r = keep_making(&a->keep, a->name, e);
    a->made = r == 0;
    return r ? ERR_CANCELED : 0;
}

static unsigned announce(void *arg, struct slice authorization, struct err_detail *refusal)
{
    struct acme *a = arg;
    return acme_shared_announce(a->keep.services, &a->keep.waiter, a->name, authorization, refusal);
}

static int account_get(struct acme *a, struct acme_client *c, struct err_detail *e)
{
    struct certificates_eab eab;
    AUTO_SECRET mac_key = {};
    int r = keep_eab(&a->keep, &eab, &mac_key);
    const struct acme_binding binding = {eab.id, buf_slice(&mac_key), c->key, c->at.account};
    if (r == 0 || r == ERR_NOTFOUND)
        r = order_account(c, a->keep.wish.contact, r ? NULL : &binding, e);
    else
        err_set(e, r, "cannot decrypt certificates.eab on this node: if this persists, set it again");
    return r;
}

/* Its key is kept before anybody is asked: all nodes answer for it. An account that is there is found again by its key. */
static int account_open(struct acme *a, struct acme_client *c, struct acme_key **key_r, struct err_detail *e)
{
    int r = keep_account_read(&a->keep, key_r);
    if (r == ERR_NOTFOUND) {
        *key_r = acme_key_make();
        r = keep_account(&a->keep, *key_r, e);
    } else if (r) {
        err_set(e, r,
                "cannot decrypt the ACME account key on this node: if this persists, create a new one with mailctl "
                "certificate renew --new-account");
    }
    c->key = *key_r;
    return r ? r : account_get(a, c, e);
}

/* What came is tried to be kept until a majority has it: it cost the authority something. */
static int certificate_keep(struct acme *a, const char *name, const struct acme_key *key,
                            const struct acme_certificate *made, struct slice chain)
{
    struct err_detail e;
    while (keep_certificate(&a->keep, name, key, made, chain, &e)) {
        log_event(LOG_WARN, "a new certificate waits for a majority of the nodes", LOG_S("name", name),
                  LOG_S("why", e.text));
        if (background_is_stopping(a->job))
            return ERR_CANCELED;
        sleep(1);
    }
    log_event(LOG_INFO, "new certificate", LOG_S("name", name),
              LOG_I("days", (made->ends_ms - made->from_ms) / DAY_MS));
    return 0;
}

static void trouble(struct acme *a, struct acme_client *c, const char *name, const char *why)
{
    err_set(&a->job->error, ERR_UNAVAILABLE, "%s", why);
    if (keep_trouble(&a->keep, name, c->retry_s, why))
        a->rests_until_ms = clock_steady_ms() + acme_rest_ms(1);
}

/* Would clients take it? Else the one before is better, and what came is trouble. */
static int certificate_check(struct acme *a, const struct acme_key *key, const struct acme_certificate *made,
                             struct slice chain, struct err_detail *e)
{
    AUTO_SECRET der = {};
    struct err_detail why;
    acme_key_write(key, &der);
    const struct tls_given given = {chain, buf_slice(&der)};
    int r = acme_certificate_check(made, replication_clock_ms(a->keep.services->replication), e);
    if (r == 0 && (r = tls_given_check(&given, &why)))
        err_set(e, r, "the issued certificate is unusable: %s", why.text);
    return r;
}

/* 0 also when the authority refuses: the next name may fare better. */
static int certificate_get_new(struct acme *a, struct acme_client *c, const char *name)
{
    struct acme_key *key = NULL;
    struct acme_certificate made;
    AUTO_BUF chain = {};
    struct err_detail e = {{0}};
    if (keep_key(&a->keep, name, &key)) {
        trouble(a, c, name,
                "cannot decrypt the private key on this node: if this persists, create a new one with mailctl "
                "certificate renew --new-key");
        return 0;
    }
    log_event(LOG_INFO, "getting a certificate", LOG_S("name", name), LOG_S("from", c->host));
    a->name = name;
    char replaces[ACME_RENEWAL_ID_MAX];
    renewal_id_get(&a->keep, name, replaces);
    int r = order_certificate(c, name, replaces, key, &made, &chain, &e);
    if (r == 0)
        r = certificate_check(a, key, &made, buf_slice(&chain), &e);
    if (r == 0) {
        r = certificate_keep(a, name, key, &made, buf_slice(&chain));
    } else if (r != ERR_CANCELED) {
        trouble(a, c, r == ERR_UNAVAILABLE ? "*" : name, e.text);
        r = r == ERR_UNAVAILABLE ? r : 0;
        if (c->limited) { /* the next names would be refused, too: one of them tries in ten minutes */
            c->retry_s = 0;
            trouble(a, c, "*", e.text);
            r = ERR_DENIED;
        }
    }
    a->made = false;
    acme_key_free(&key);
    return r;
}

static void client_init(struct acme *a, struct acme_client *c)
{
    *c = (struct acme_client){.stopped = stopped,
                              .making = making,
                              .announce = announce,
                              .arg = a,
                              .directory = a->keep.wish.directory,
                              .resolvers = a->resolvers,
                              .ca_file = a->ca_file};
}

static void renewals_ask(struct acme *a)
{
    struct acme_client c;
    client_init(a, &c);
    renewals_poll(&a->renewals, &a->keep, &c);
}

static void due_get(struct acme *a)
{
    struct acme_client c;
    struct acme_key *key = NULL;
    struct err_detail e = {{0}};
    char name[CERTIFICATE_NAME_MAX + 1], account[ACME_URL_MAX];
    client_init(a, &c);
    int r = client_open(&c, &e);
    if (r == 0)
        r = account_open(a, &c, &key, &e);
    if (r && r != ERR_CANCELED)
        trouble(a, &c, "*", e.text);
    memcpy(account, c.location, sizeof account);
    c.account = account;
    while (r == 0 && !stopped(a) && keep_due_find(&a->keep, name))
        r = certificate_get_new(a, &c, name);
    client_close(&c);
    acme_key_free(&key);
}

static int look(struct background_job *job)
{
    struct acme *a = job->state;
    char name[CERTIFICATE_NAME_MAX + 1];
    a->job = job;
    if (stopped(a))
        return BACKGROUND_IDLE;
    keep_wish_read(&a->keep);
    /* A new leader may not have seen yet what the one before it did. */
    bool has_work =
        keep_due_find(&a->keep, name) || keep_has_unwished(&a->keep) || renewals_are_due(&a->renewals, &a->keep);
    if (!has_work || !keep_is_current(&a->keep))
        return BACKGROUND_IDLE;
    keep_wish_read(&a->keep);
    if (keep_has_unwished(&a->keep))
        keep_unwished_drop(&a->keep);
    if (keep_due_find(&a->keep, name))
        due_get(a);
    else if (renewals_are_due(&a->renewals, &a->keep))
        renewals_ask(a);
    return job->error.text[0] ? ERR_UNAVAILABLE : 0;
}

struct acme *acme_new(struct services *s, const char *resolvers, const char *ca_file)
{
    struct acme *a = mem_zalloc(sizeof *a);
    a->keep.services = s;
    a->resolvers = resolvers;
    a->ca_file = ca_file;
    waiter_init(&a->keep.waiter);
    a->keep.waiter.wait_ms = KEEP_MS;
    return a;
}

static void acme_close(struct background_job *job)
{
    struct acme *a = job->state;
    waiter_close(&a->keep.waiter);
    mem_free(a);
}

const struct background_calls acme_job = {.run = look, .close = acme_close};
