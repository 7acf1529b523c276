/* What the state says of this node, made true. A new certificate:
 *
 *   make it ─► the record has both ─► DIR/node and the links have the new one ─► the record has it alone
 *
 * A node that dies amid this has one of the two, and begins again. Members that have not applied the record yet refuse the new
 * certificate for a moment; the links that are there go on until the old one is gone. */
#include "replication/core/core.h"

#include "store/setting_read.h"

#include <semaphore.h>

enum { CERTIFICATE_DAYS = 30, SETTLE_MS = 2000 };
static const int64_t CERTIFICATE_MS = (int64_t)CERTIFICATE_DAYS * 24 * 3600 * 1000;

/* A queue whose owner blocks. */
struct waiter {
    struct task_queue home;
    sem_t posted;
    bool done;
    struct member_request request;
};

static void waiter_wake(void *arg)
{
    sem_post(arg);
}

static void waiter_done(struct task *t)
{
    container_of(t, struct waiter, request.task)->done = true;
}

/* name, address, pins as the record has them, or as they shall be. */
static int tell(struct replication *r, const char *address, const struct pin *pins, size_t n, struct err_detail *e)
{
    struct waiter w = {.request = {.task.run = waiter_done,
                                   .action = MEMBER_REFRESH,
                                   .name = r->identity.name,
                                   .address = address,
                                   .pins = slice_make(pins, n * sizeof *pins)}};
    sem_init(&w.posted, 0, 0);
    task_queue_init(&w.home, waiter_wake, &w.posted);
    w.request.home = &w.home;
    replication_member(r, &w.request);
    while (!w.done) {
        while (sem_wait(&w.posted) != 0)
            continue;
        task_queue_run(&w.home);
    }
    sem_destroy(&w.posted);
    return w.request.status ? err_set(e, w.request.status, "%s", w.request.detail.text) : 0;
}

struct record {
    bool joined, moved, old;
    int64_t renew_ms;
};

/* The time of the last `cluster renew`; 0 if there was none. */
static int64_t renew_ms_get(struct store_view *v)
{
    return (int64_t)store_setting_u64(v, "member.renew", INT64_MAX);
}

/* The record's time is that of a renewal's last step. The key was on disk seconds earlier, so it does not satisfy a
 * `cluster renew` that came in between. */
static bool is_overtaken(const struct replication *r, const struct record *k)
{
    return r->renewal.has_begun && r->renewal.renew_ms != k->renew_ms;
}

static int record_look(struct replication *r, struct record *k)
{
    AUTO_VIEW v = nullptr;
    struct store_member m;
    int rc = store_view_open(r->store, &v);
    if (rc != 0)
        return rc;
    k->joined = store_member_get(v, r->identity.node_id, &m) == 0 && m.instance == r->identity.instance;
    k->moved = k->joined && !slice_eq(m.address, slice_str(r->advertise));
    k->renew_ms = renew_ms_get(v);
    k->old = k->joined && (m.pins.n != STORE_PIN_N || replication_time_ms(r) - m.pinned_ms > CERTIFICATE_MS ||
                           m.pinned_ms < k->renew_ms || is_overtaken(r, k));
    return 0;
}

static int certificate_renew(struct replication *r, struct record k, struct err_detail *e)
{
    struct pin both[2];
    char *pair;
    int rc = identity_pair_make(&r->identity, &pair, e);
    if (rc != 0)
        return rc;
    identity_pin(&r->identity, &both[1]);
    rc = identity_pair_pin(pair, &both[0]);
    if (rc == 0)
        rc = tell(r, "", both, 2, e);
    if (rc == 0)
        rc = identity_pair_renew(r->data_dir, &r->identity, pair, e);
    identity_secret_free(pair);
    if (rc != 0)
        return rc;
    r->renewal.has_begun = true;
    r->renewal.renew_ms = k.renew_ms;
    usleep(SETTLE_MS * 1000);
    rc = record_look(r, &k);
    if (rc != 0 || is_overtaken(r, &k))
        return rc; /* a record with both certificates makes it begin again, even after a restart */
    rc = tell(r, "", both, 1, e);
    if (rc == ERR_CLOSED) { /* the change closes the links that have the old certificate, possibly before the answer */
        usleep(SETTLE_MS * 1000);
        rc = tell(r, "", both, 1, e);
    }
    if (rc == 0)
        log_event(LOG_INFO, "this node has a new certificate");
    return rc;
}

/* What keys.c made or was told. */
static int keys_keep(struct replication *r, struct err_detail *e)
{
    struct seal_keys keys;
    seal_get(r->identity.seal, &keys);
    bool kept = seal_kept(r->identity.seal, &keys);
    mem_wipe(&keys, sizeof keys);
    return kept ? 0 : identity_seal_keep(r->data_dir, r->identity.seal, e);
}

int replication_refresh(struct replication *r, struct err_detail *e)
{
    struct record k = {0};
    struct replication_now now;
    replication_now(r, &now);
    if (!r->member || !now.has_leader || now.syncing || !now.level)
        return 0;
    int rc = keys_keep(r, e);
    if (rc == 0)
        rc = record_look(r, &k);
    if (rc == 0 && k.moved) {
        log_event(LOG_INFO, "this node's address changed", LOG_S("to", r->advertise));
        rc = tell(r, r->advertise, NULL, 0, e);
    }
    return rc == 0 && k.old ? certificate_renew(r, k, e) : rc;
}
