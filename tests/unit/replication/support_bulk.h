/* Several bulks in one process, with real blob logs and stores, over loopback. */
#ifndef TEST_SUPPORT_BULK_H
#define TEST_SUPPORT_BULK_H

#include "tests/unit/replication/support_peers.h"
#include "tests/unit/store/support_state.h"

#include "base/clock.h"
#include "replication/bodies/bodies.h"

#include <unistd.h>

enum { NODES = 3 };

struct node {
    struct fx state; /* its folder has the bodies too */
    char address[64];
    struct link_identity id;
    struct blob_log *blobs;
    struct bulk *bulk;
};
struct cluster {
    struct test_members members;
    struct node n[NODES];
    bool voter[NODES];
    unsigned fatal;
    atomic_uint told_nowhere;
    _Atomic uint64_t lost;
};

/* A test with a cluster of its own, all of its nodes up and voters; *state is the struct cluster. */
#define BULK_TEST(f) cmocka_unit_test_setup_teardown(f, bulk_setup, bulk_teardown)
int bulk_setup(void **state);
int bulk_teardown(void **state);
void bulk_up(struct cluster *c, unsigned i);
void members_tell(struct cluster *c); /* each of the others, and who votes */
void links_wait(struct cluster *c);
void dials_in_vain(struct cluster *c, unsigned at); /* the others connect to it, as one firewall lets them */
void blobs_open(struct node *n);

/* Requests come back here. */
extern struct task_queue home;
extern unsigned done_n; /* how many did; set it to 0 before asking */
void completed(struct task *t);
bool wait_done(unsigned want, unsigned ms);

/* Noise, the same for the same seed. */
struct bytes *body_make(unsigned seed, size_t n);
struct bytes *record_make(unsigned seed, size_t n, struct body_hash *hash_r);
void body_expect(struct bytes *body, unsigned seed, size_t n);

/* Through node `at`, waited for; returns the status. */
int put_wait(struct cluster *c, unsigned at, unsigned seed, size_t n, int64_t ms, struct body_hash *hash_r);
int get_wait(struct cluster *c, unsigned at, const struct body_hash *hash, int64_t ms, struct bytes **body_r);
/* On that node alone. */
void own_append(struct cluster *c, unsigned at, unsigned seed, size_t n, struct body_hash *hash_r);
/* An account with these n messages. */
void deliver_all(struct fx *f, struct body_hash *hash, unsigned n, size_t size);

#define WAIT_UNTIL(cond, ms)                                                                                           \
    do {                                                                                                               \
        for (int64_t end_ = clock_steady_ms() + (ms); !(cond); usleep(2000))                                           \
            if (clock_steady_ms() > end_)                                                                              \
                fail_msg("timed out: %s", #cond);                                                                      \
    } while (0)

#endif
