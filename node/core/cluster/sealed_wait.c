#include "base/auto.h"
#include "node/core/cluster/sealed.h"

#include "base/clock.h"

#include <unistd.h>

enum { KEY_WAIT_MS = 10 * 1000, KEY_POLL_US = 50 * 1000 };

int secret_key_await(struct replication *r, struct err_detail *e)
{
    AUTO_SECRET keys = {};
    int rc;
    for (const int64_t until_ms = clock_steady_ms() + KEY_WAIT_MS;
         (rc = replication_keys(r, &keys)) == ERR_UNAVAILABLE && clock_steady_ms() < until_ms;)
        usleep(KEY_POLL_US);
    return rc ? err_set(e, rc, "this node does not yet have the newest encryption key for the cluster's secrets") : 0;
}
