/* A copy of a running node's data directory is started on another host while clients write, and leadership moves. It must exit
 * as a duplicate, with its term, vote and log unchanged, and must not start again while the original is down. That the original
 * is unharmed follows from the other checks: no node ends by itself, or refuses to start.
 *
 * The copy has the identity, the Raft log and its mark; state and bodies would be rebuilt from those. */
#include "replication/identity/identity.h"
#include "tests/sim/log.h"
#include "tests/sim/script.h"

#include <dirent.h>

enum {
    CLONE_HOST = NODES + 1,
    EXIT_S = 20,
    LINKS_DOWN_S = 3,
    LOOK_MS = 20,
    MAP_BYTES = 64 << 20,
    RESERVE_BYTES = 1 << 20
};

static struct {
    struct sim_node *original;
    const char *advertise;
    struct log_disk log; /* as it was copied; the entries are not to be read */
    int status;          /* why it exited; 0: it runs */
} twin;

/* ---- the copy ---- */

static const char *path_on(char path[600], struct sim_host *h, const char *name)
{
    ENSURE(snprintf(path, 600, "%s/%s", sim_disk_dir(h), name) < 600);
    return path;
}

static void *memory_copy(const void *p, size_t n)
{
    return n ? memcpy(mem_alloc(n), p, n) : NULL;
}

static void file_copy(const char *name)
{
    char path[600];
    const struct disk_content *from = disk_node(path_on(path, twin.original->host, name))->content;
    FILE *f = fopen(path_on(path, sim_host(CLONE_HOST), name), "we"); /* the real file has the name alone */
    ENSURE(f && fclose(f) == 0);
    *disk_node(path)->content =
        (struct disk_content){.p = memory_copy(from->p, from->size), .size = from->size, .cap = from->size};
}

static void directory_copy(const char *name)
{
    char path[600], below[300];
    ENSURE(__real_mkdir(path_on(path, sim_host(CLONE_HOST), name), 0700) == 0);
    DIR *d = __real_opendir(path_on(path, twin.original->host, name));
    for (struct dirent *f = readdir(d); f; f = readdir(d)) {
        snprintf(below, sizeof below, "%s/%s", name, f->d_name);
        if (f->d_type == DT_REG)
            file_copy(below);
    }
    __real_closedir(d);
}

static void log_copy(void)
{
    const struct log_disk *from = log_disk(sim_host_index(twin.original->host));
    struct log_disk *to = log_disk(CLONE_HOST);
    to->term = from->term;
    to->vote = from->vote;
    to->version = from->version;
    to->first = from->first;
    to->n = to->cap = from->n;
    to->entries = memory_copy(from->entries, from->n * sizeof(struct log_entry *));
    for (size_t i = 0; i < from->n; i++)
        to->entries[i] = memory_copy(from->entries[i], sizeof *from->entries[i] + from->entries[i]->n);
    if (from->snapshot)
        to->snapshot = memory_copy(from->snapshot, sizeof *from->snapshot + from->snapshot->conf_n + from->snapshot->n);
    twin.log = *to;
}

/* ---- its process ---- */

static void exited(void *arg, int status, const char *why)
{
    (void)arg, (void)why;
    sim_trace("the copy exits: %s", err_name(status));
    twin.status = status;
    sim_host_crash(sim_host(CLONE_HOST), false);
}

static void clone_run(void *arg)
{
    struct err_detail e = {""};
    struct store *s;
    struct blob_log *b;
    struct replication *r;
    const char *dir = sim_disk_dir(sim_host(CLONE_HOST));
    struct replication_config c = {.data_dir = dir,
                                   .name = twin.original->name,
                                   .listen = twin.advertise,
                                   .advertise = twin.advertise,
                                   .disk_reserve_bytes = RESERVE_BYTES,
                                   .fatal = exited};
    struct blob_options o = {.segment_bytes = plan.segment_bytes, .reserve_bytes = RESERVE_BYTES};
    int status = store_open(dir, &(struct store_options){.map_size = MAP_BYTES, .step = plan.step}, &s, &e);
    if (status == 0)
        status = blob_open(dir, &o, &b, &e);
    if (status == 0)
        status = replication_start(&c, s, b, &r, &e);
    if (status != 0)
        exited(arg, status, e.text);
}

static void clone_start(void)
{
    twin.status = 0;
    sim_spawn(sim_host(CLONE_HOST), "main", clone_run, NULL);
}

/* ---- the invariant ---- */

static void exit_wait(void)
{
    for (int64_t until = sim_now_us() + (int64_t)EXIT_S * SIM_S; twin.status == 0 && sim_now_us() < until;)
        sim_sleep((int64_t)LOOK_MS * SIM_MS);
}

/* outdated_ok: a member that accepted the copy may find first that its log is too short (replication/core/acked.c). */
static void rejection_check(bool outdated_ok)
{
    const struct log_disk *log = log_disk(CLONE_HOST);
    exit_wait();
    if (log->term != twin.log.term || log->vote != twin.log.vote || log->first + log->n != twin.log.first + twin.log.n)
        sim_fail(&sim_counts.other, "a copy of a live member took part in Raft");
    if (twin.status != ERR_EXISTS && !(outdated_ok && twin.status == ERR_CORRUPT))
        sim_fail(&sim_counts.other, "a copy of a live member was not rejected: %s",
                 twin.status ? err_name(twin.status) : "it runs");
}

/* ---- what happens ---- */

static void cut(unsigned a, unsigned b, bool on)
{
    sim_net_cut(a, b, on);
    sim_net_cut(b, a, on);
}

static void others_cut(bool on)
{
    for (unsigned i = 0; i < NODES; i++)
        if (&nodes[i] != twin.original)
            cut(CLONE_HOST, i + 1, on);
}

static void leader_move(void)
{
    struct sim_node *at = node_any(NODE_UP);
    if (at && sim_chance(500000))
        node_member(at, LEADER_TRANSFER, NULL, NULL, 0, false, NULL);
}

static bool knows_own_address(void)
{
    struct link_identity id;
    struct roster roster;
    struct err_detail e;
    ENSURE(identity_load(sim_disk_dir(sim_host(CLONE_HOST)), &id, &e) == 0);
    trust_get(id.trust, &roster);
    bool known = roster_find(&roster, id.node_id) != NULL;
    identity_close(&id);
    return known;
}

/* The copy reaches the original alone. One that was made while the original was joining has no address to probe: the
 * other members must reject it when it reaches them. */
static void start_next_to_original(void)
{
    others_cut(true);
    clone_start();
    exit_wait();
    if (twin.status == 0 && !knows_own_address())
        others_cut(false);
    rejection_check(false);
    others_cut(false);
}

/* It reaches the other members alone, at once or when its network comes up. */
static void start_among_others(void)
{
    others_cut(sim_chance(300000));
    clone_start();
    leader_move();
    sim_sleep((int64_t)sim_below((uint64_t)6 * SIM_S));
    others_cut(false);
    rejection_check(false);
}

static void copy_make(void)
{
    static char address[32];
    snprintf(address, sizeof address, "host%u:7000", CLONE_HOST);
    twin.advertise = sim_chance(500000) ? twin.original->address : address;
    sim_trace("host %u is copied, and advertises %s", sim_host_index(twin.original->host), twin.advertise);
    directory_copy("node");
    directory_copy("raft");
    file_copy("raft.mark");
    log_copy();
    sim_host_clock(sim_host(CLONE_HOST), sim_chance(300000) ? -300000 : 0, 0);
    sim_sleep((int64_t)sim_below(sim_chance(500000) ? SIM_MS : SIM_S));
}

void fault_clone(void)
{
    struct sim_node *other = node_any(NODE_UP);
    twin.original = node_any(NODE_UP);
    unsigned original = sim_host_index(twin.original->host);
    bool partition = other != twin.original && sim_chance(500000), sees_original = !partition && sim_chance(300000);
    if (partition) { /* one member has no link to the original, and accepts the copy */
        cut(original, sim_host_index(other->host), true);
        sim_sleep((int64_t)LINKS_DOWN_S * SIM_S);
    }
    copy_make();
    cut(CLONE_HOST, original, !sees_original);
    if (partition) {
        clone_start();
        rejection_check(true);
        cut(original, sim_host_index(other->host), false);
    } else if (sees_original) {
        start_next_to_original();
    } else {
        start_among_others();
    }
    node_crash(twin.original, sim_chance(500000), 0); /* it is started again with the next faults */
    clone_start();
    rejection_check(partition);
}
