/* What happens: a cluster is made, clients write and read, faults come and go, all heals.
 *
 *   NODE_NONE ──init, or invite + join──► NODE_STARTING ──► NODE_UP ──stop──► NODE_STOPPING
 *                        ▲                   ▲   │ refuses   │ crash, fatal        │
 *                        │ under a new name  │   ▼           ▼                     │
 *                    NODE_ASIDE ◄── damaged ─┴─ NODE_DOWN ◄────────────────────────┘
 */
#ifndef SIM_SCRIPT_H
#define SIM_SCRIPT_H

#include "base/err.h"
#include "replication/health.h"
#include "store/bodies.h"
#include "store/store.h"
#include "tests/sim/check.h"
#include "tests/sim/sim.h"

#include <pthread.h>

enum { NODES = 5, ACCOUNTS = 3 };
enum node_state { NODE_NONE, NODE_STARTING, NODE_UP, NODE_STOPPING, NODE_DOWN, NODE_ASIDE };

/* Host i + 1 runs node i. The record is the scripts': it outlives the host's lives. */
struct sim_node {
    struct sim_host *host;
    unsigned generation; /* times it joined: part of its name, which is not used again */
    enum node_state state;
    char name[32], address[64];
    struct store *store;
    struct blob_log *blobs;
    struct replication *r;
    unsigned clients, sessions, busy, between; /* what runs on it, sessions among it; in a call; not blocked in it */
    bool damaged;                              /* its disk failed, or was changed: it may refuse to start */
    bool flipped;                              /* bits of its state were: it may have to set it aside */
    bool rotten;                               /* bits of its bodies were flipped: which, it knows when it reads them */
    int64_t troubled_us;                       /* until then it may end by itself: its disk fails */
    int64_t full_us;                           /* until then it may fail to start: its disk is full */
    int64_t down_until_us;
    uint32_t format_max; /* of an older build; 0: this one's */
    uint32_t format_min; /* replication_config */
    uint64_t id, boot;   /* of its last start */
    uint64_t repacked;   /* an index that the last repacking has made durable */
};
extern struct sim_node nodes[NODES];

enum fault {
    FAULT_CRASH,
    FAULT_POWER,
    FAULT_CRASH_ALL,
    FAULT_PAUSE,
    FAULT_CUT_ONE_WAY,
    FAULT_CUT_HOST,
    FAULT_CUT_HALVES,
    FAULT_NOISE,
    FAULT_CLOCK,
    FAULT_DISK_SLOW,
    FAULT_DISK_ERROR,
    FAULT_DISK_FULL,
    FAULT_FLIP,
    FAULT_ADD,
    FAULT_REMOVE,
    FAULT_ROLE,
    FAULT_TRANSFER,
    FAULT_STOP,
    FAULT_FORMAT,
    FAULT_HOURS,
    FAULT_POWER_NOTICE,
    FAULT_DEPOSE,
    FAULT_POISON,
    FAULT_BODIES_LOST,
    FAULTS
};

/* What this seed draws. */
struct plan {
    unsigned snapshot_threshold, snapshot_trailing, replace_after_ms;
    unsigned clients_per_node, think_ms, standbys, pause_max_ms;
    unsigned zones, prefer_after_ms; /* 0: nobody says where it is */
    int64_t trouble_us;
    unsigned segment_bytes, collect_ms;
    unsigned scrub_s; /* between scrub passes; 0 in most seeds, so that the scrub hides no other fault */
    unsigned step;    /* messages that a command touches */
    bool keep;        /* deleted mail, for a time */
    bool tidy;        /* most mail is expunged soon, so that hashes of bodies are swept */
    bool hold_loop;   /* an account on legal hold appends and deletes until it is refused */
    bool base64;      /* bodies have base64 lines */
    bool hosted;      /* limits and suspension of domains */
    bool tiering;     /* bodies move to a faulty bucket, and back */
    bool compact;     /* as on nearly full disks: short promises of bodies, hard compaction, and sweeps */
    bool repack;      /* nodes repack their stores again and again */
    bool claims;      /* tiering, with another cluster on the bucket and an operator who claims its packs */
    bool low_disks;   /* in the end, elections while all disks are below their reserve */
    bool clock_jumps; /* of days to years, which the cluster must ignore */
    bool torn_log;    /* at the start, acknowledged entries are corrupted after a power cut */
    bool slow;        /* in the end, one disk, link or CPU is slow for a long time */
    bool two_zones;   /* acknowledge.zones is 2 */
    bool zones_auto;  /* with two_zones: it has its default instead */
    bool rename;      /* renames and domain aliases */
    bool removal;     /* renames with relay senders, and removal of users who have delayed messages */
    bool wide;        /* more than 64 keywords, and mailbox names of up to 1,000 bytes */
    bool rights;      /* frequent changes of shares, ACLs and special use */
    bool fence;       /* attribute commands have Command.term */
    bool attributes;  /* attributes, and owners that come and go */
    bool email;       /* accounts use JMAP */
    bool snooze;      /* and snooze mail, whose subjects differ */
    bool probe;       /* the built-in probe delivers to its account */
    bool dav;         /* calendars and scheduling jobs */
    bool audit;       /* commands carry audit records */
    bool sieve;       /* scripts, and deliveries with Sieve effects */
    unsigned copy_ms; /* each part of a copied state takes so long: mail comes in meanwhile */
    bool upgrade;     /* nodes start with an earlier build or this one, in turn, until the newer format is in force */
    uint32_t old_format; /* the newest that the earlier build knows */
    bool restore;        /* a backup is made on the way, and restored in the end */
    bool large_bodies, early, collect;
    bool shared_steps; /* store/steps.h */
    bool reads;        /* a follower stays with a deposed leader; in the end, round trips are counted */
    unsigned voters;   /* 0: the default */
    bool read_lease;   /* else every read takes a read-index round */
    unsigned
        janitor_stalls_ppm;  /* chance that the janitor stands still between its look at the state and what follows */
    unsigned weight[FAULTS]; /* 0: none of these */
};
extern struct plan plan;
void plan_draw(void);

/* ---- script_repack.c ---- */
void repack_run(void *node);
void repack_start_check(const struct sim_node *n, struct store *s);

/* ---- script_node.c ---- */
void nodes_init(void);
/* In the background, on the node's host: opens and starts it; clients begin when script_clients. */
void node_start(struct sim_node *n);
/* What its clients wait for has no known outcome. */
void node_crash(struct sim_node *n, bool power, int64_t down_us);
/* In the background: hands over and ends, as SIGTERM does. */
void node_stop(struct sim_node *n, int64_t down_us);
/* Gone for good: a new machine at its address. */
void node_wipe(struct sim_node *n);
struct sim_node *node_any(enum node_state state);                       /* NULL: none */
struct sim_node *node_leader(void);                                     /* who takes itself for it; NULL: none */
bool node_now(const struct sim_node *n, struct replication_now *now_r); /* false: it does not run */
const char *node_zone(const struct sim_node *n);                        /* NULL: none */
void nodes_supervise(void);                                             /* starts what is down and due */
extern bool script_clients;                                             /* sessions run on nodes that are up */
extern bool script_queue;                                               /* the queue's runners, too */
void node_sessions(struct sim_node *n);                                 /* begin */
bool sessions_ended(bool all); /* nothing runs on nodes any more; else: but the queue */

/* ---- script_call.c: something done on a node's host while the scripts' host waits ---- */
typedef int call_fn(struct sim_node *n, void *arg);
/* Its result; ERR_TIMEOUT when the host died under it, or it took longer than that. arg must live on then: heap. */
int node_call(struct sim_node *n, call_fn *fn, void *arg, int64_t most_us);
/* token_r may be NULL; mem_free it. */
int node_member(struct sim_node *at, enum member_action action, const char *name, const char *address, int role,
                bool force, char **token_r);

/* ---- script_cluster.c: from the scripts' host; they take simulated time ---- */
void cluster_form(void);
/* Asks a running node for an invitation, and starts on an empty disk with it. False: not now. */
bool cluster_join(struct sim_node *n);
/* A node that refused its disk: its old self is removed, and it joins under a new name. False: not now. */
bool cluster_replace(struct sim_node *n);
/* All that belong to it are up, whole and as far as they must be: one disk may fail now. */
bool cluster_whole(void);
void cluster_damaged(void); /* one did */
/* It runs, and has applied all that there was when a disk failed last. */
bool cluster_caught_up(const struct sim_node *n);
/* All serve, at one index, with nothing missing. NULL, or what is not so. */
const char *cluster_unsettled(void);

/* ---- script_fault.c ---- */
void faults_run(void); /* for plan.trouble_us */
void faults_heal(void);
/* fn(a, b) after that time, unless all is healed before. */
void fault_later(int64_t after_us, void (*fn)(unsigned a, unsigned b), unsigned a, unsigned b);
void fault_cut(unsigned from, unsigned to, int64_t us); /* hosts' indexes */

/* ---- script_bodies.c: what only bodies mind ---- */
void janitor_run(void *arg); /* frees their space, as node/operations/maintenance/janitor.c does; arg is the node */
void garbage_check(void);    /* when all is quiet: every node can rid its segments of purged mail */
void fault_hours(void);
void hours_skip(int64_t ms); /* on all wall clocks, up to a total of 20 hours */
int64_t hours_skipped_ms(void);
void fault_power_notice(void);
void fault_body_sent(void);   /* a command that refers to one is proposed now */
void fault_notice_sent(void); /* and one with a notice */
/* A body that a janitor is about to free: it may come once more just now. NULL: none. */
const struct body_hash *janitor_looks_at(void);

/* ---- script_scrub.c ---- */
void fault_bodies_lost(void);
void scrub_check(void); /* when all is settled, before any check reads the bodies */

/* ---- script_depose.c ---- */
void fault_depose(void);

/* ---- script_round_trips.c ---- */
void round_trips_check(void); /* while no fault is under way */

/* ---- script_upgrade.c ---- */
void upgrade_check(void); /* when all is settled, with a format below STORE_FORMAT_LIVE */

/* ---- script_poison.c ---- */
void fault_poison(void);
bool command_is_poison(const Merlion__Command *c);
bool command_is_unstorable(const Merlion__Command *c);
/* Before a node starts: skips the command at which it exited, if any. */
int poison_skip(const char *dir, const struct store_options *o, struct err_detail *e);

/* ---- script_clone.c ---- */
void fault_clone(void); /* while no other fault is under way */

/* ---- script_clocks.c ---- */
void clock_jumps_run(void *arg); /* for plan.trouble_us */
void stale_time_check(void);     /* while no fault is under way */

/* ---- script_keys.c ---- */
void keys_check(void); /* while no fault is under way */

/* ---- script_low_disks.c ---- */
void fault_low_disks(void); /* while no other fault is under way */

/* ---- script_progress.c ---- */
int progress_write(struct sim_node *n); /* a body and a command; returns their status */
/* Fails the run unless the node acknowledges a write within that time. */
void progress_await(struct sim_node *n, int seconds, const char *when);
struct replication_health node_health(const struct sim_node *n);

/* ---- script_slow.c ---- */
void fault_torn_log(void);
void fault_torn_site(void); /* of three nodes, with the two-zone rule in force */
/* A voter is lost for good, and every majority of the others needs one that reports `torn-log`. No election is safe then. */
bool torn_log_needs_recovery(void);
void fault_slow(void); /* while no other fault is under way */

/* ---- script_zones.c ---- */
void zones_rule_set(void *arg); /* a coroutine */
void fault_zone_away(void);     /* while no other fault is under way */
/* A write that began at begun_us is acknowledged now. */
void zones_check_entry(uint64_t index, int64_t begun_us);
void zones_check_body(const struct body_hash *hash, int64_t until_ms, uint64_t index, int64_t begun_us);

/* ---- script.c ---- */
void script_main(void *arg);
extern bool script_finished; /* to its end */

/* ---- process.c ---- */
void process_keep(void); /* before the first seed */
void process_back(void); /* memory, and what is open, as they were then; but not what is shared and no file */

/* ---- client.c: a session on a node; runs on its host ---- */
void client_spawn(struct sim_node *n);
void client_queue_run(void *arg); /* client_queue.c: mail to elsewhere; arg is the node */
struct client;
struct client *client_new(struct sim_node *n);
void client_free(struct client **c);
/* The result's own status, or that of the request. result_r may be NULL. */
int client_propose(struct client *c, const Merlion__Command *command, Merlion__Result **result_r);
int client_read(struct client *c);
/* until_ms: body_put's. */
int client_body_put(struct client *c, const struct body_hash *hash, struct bytes *record, int64_t *until_ms);
/* client_op.c */
void client_act(struct client *c);
int client_setting(struct client *c, const char *name, const char *value);
int client_domain_add(struct client *c, const char *name);
int client_user_add(struct client *c, const char *address);

#endif
