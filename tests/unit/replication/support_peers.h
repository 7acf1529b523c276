/* Identities of a test cluster, in memory, and running a loop until something holds. */
#ifndef TEST_SUPPORT_PEERS_H
#define TEST_SUPPORT_PEERS_H

#include "replication/links/link.h"

/* Who knows whom: all that are made with one. */
struct test_members {
    struct roster roster;
    struct trust *trusts[8];
    unsigned n;
};
/* certificate_id: whose certificate the others take it for; id: the one claimed. */
void test_identity_make(struct link_identity *id_r, struct test_members *among, uint64_t cluster_id, uint64_t id,
                        uint64_t certificate_id);
void test_identity_free(struct link_identity *id);

/* A loopback address of this process alone, so that no other test takes a port that is closed for a moment. */
enum { TEST_HOST_SIZE = 16 };
const char *test_host(char host_r[TEST_HOST_SIZE]);

/* Runs the loop until *flag is at least `want`, at most ms. */
bool test_loop_until(uv_loop_t *loop, const unsigned *flag, unsigned want, unsigned ms);
void test_loop_for(uv_loop_t *loop, unsigned ms);
/* Runs until nothing is left, and closes. */
void test_loop_end(uv_loop_t *loop);

#endif
