/* Loss of segment files, and the invariant that a corrupt or lost body is found and repaired although no client reads it:
 * by the comparison at a node's start, or by the scrub. */
#include "tests/sim/disk.h"
#include "tests/sim/script.h"
#include "tests/sim/tiering.h"

#include <dirent.h>
#include <stdlib.h>

enum { REPAIR_S = 60, LOOK_MS = 100, PASSES = 2 /* the first may have begun before the damage */ };

static bool files_lost;

static int is_segment(const struct dirent *f)
{
    return strstr(f->d_name, ".seg") != NULL;
}

/* The host has no power, so none of its writes is pending. */
static bool segment_lose(struct sim_node *n)
{
    char path[800];
    struct dirent **names;
    snprintf(path, sizeof path, "%s/bodies", sim_disk_dir(n->host));
    int count = scandir(path, &names, is_segment, alphasort);
    if (count > 0) {
        const char *name = names[sim_below((uint64_t)count)]->d_name;
        snprintf(path, sizeof path, "%s/bodies/%s", sim_disk_dir(n->host), name);
        struct disk_content *c = disk_node(path)->content;
        bool truncated = c->size > 0 && sim_chance(500000);
        sim_trace("disk %u: %s is %s", sim_host_index(n->host), name, truncated ? "truncated" : "deleted");
        if (truncated) {
            c->size = sim_below(c->size);
        } else {
            ENSURE(__real_unlink(path) == 0);
            disk_nodes_drop(path);
        }
    }
    for (int i = 0; i < count; i++)
        free(names[i]);
    if (count >= 0)
        free(names);
    return count > 0;
}

void fault_bodies_lost(void)
{
    struct sim_node *n = node_any(NODE_UP);
    bool done = false;
    if (!n || !cluster_whole())
        return;
    if (plan.scrub_s && sim_chance(600000)) {
        for (uint64_t bits = sim_between(1, 8); bits > 0; bits--)
            done = sim_disk_flip(n->host, SIM_DISK_BODIES) || done;
    } else {
        node_crash(n, true, (int64_t)sim_between(100, 1000) * SIM_MS);
        done = files_lost = segment_lose(n);
    }
    if (!done)
        return;
    cluster_damaged();
    n->damaged = n->rotten = true;
}

static void look_again(int64_t until_us, const struct sim_node *n)
{
    if (sim_now_us() > until_us)
        sim_fail(&sim_counts.lost, "host %u does not finish scrubbing and repairing", sim_host_index(n->host));
    sim_sleep((int64_t)LOOK_MS * SIM_MS);
}

static void repair_wait(const struct sim_node *n)
{
    struct replication_now now = {0};
    int64_t until = sim_now_us() + (int64_t)REPAIR_S * SIM_S;
    for (unsigned pass = 0; plan.scrub_s && pass < PASSES && node_now(n, &now); pass++)
        for (int64_t last = now.scrub.completed_ms; node_now(n, &now) && now.scrub.completed_ms == last;)
            look_again(until, n);
    while (node_now(n, &now) && now.missing)
        look_again(until, n);
}

static bool body_expect(void *arg, const struct store_content *c)
{
    struct sim_node *n = arg;
    struct bytes *body = NULL;
    int rc = c->pack ? 0 : blob_read(n->blobs, &c->hash, &body);
    if (rc)
        sim_fail(&sim_counts.lost, "a body stayed unreadable until it was read: %s", err_name(rc));
    bytes_unref(&body);
    return true;
}

static int bodies_expect(struct sim_node *n, void *arg)
{
    struct store_view *v;
    (void)arg;
    if (n->state != NODE_UP || store_view_open(n->store, &v) != 0)
        return ERR_UNAVAILABLE;
    store_content_each(v, 0, body_expect, n);
    store_view_close(&v);
    return 0;
}

void scrub_check(void)
{
    for (unsigned i = 0; (plan.scrub_s || files_lost) && i < NODES; i++) {
        if (!nodes[i].rotten)
            continue;
        repair_wait(&nodes[i]);
        node_call(&nodes[i], bodies_expect, NULL, SIM_S);
    }
}
