/* Replication, as the rest of the node sees it: propose a command, make sure of being up to date, put and get
 * bodies, change members. Hides libraft, peers, leaders, elections, retries.
 *
 *      any thread ──task──► core loop: raft, control links (propose, forward, read index, membership)
 *                           bulk loop: bulk links (bodies, state transfer)
 *                           applier thread: store_apply; then answers
 *
 * Every request embeds a task; it is posted to `home` when complete, with `status` set. A request is completed exactly
 * once, within its time limit. */
#ifndef REPLICATION_REPLICATION_H
#define REPLICATION_REPLICATION_H

#include "base/buf.h"
#include "base/err.h"
#include "base/hash.h"
#include "base/mem.h"
#include "base/task.h"
#include "replication/condition_list.h"

#include <stdint.h>

struct replication;
struct store;
struct store_change;
struct blob_log;

struct replication_config {
    const char *data_dir;   /* raft log in DIR/raft, identity in DIR/node, state and bodies beside */
    const char *name;       /* node name */
    const char *listen;     /* peer address to bind, host:port */
    const char *advertise;  /* peer address told to others */
    const char *addresses;  /* overrides (replication/addresses.h), or NULL; not copied */
    const char *hostname;   /* what mail clients and other mail servers know this node by */
    const char *zone;       /* the data center that it is in: voters are spread over them; NULL: it does not say */
    unsigned heartbeat_ms;  /* 100 */
    unsigned election_ms;   /* 500 */
    unsigned write_wait_ms; /* 30000: how long a write waits for a leader */
    uint64_t log_max_bytes; /* of the log, in memory: 256 MiB */
    unsigned snapshot_threshold, snapshot_trailing; /* entries at most between snapshots, and kept behind one; 0: bytes
                                                       and time decide */
    unsigned voters_target;                         /* 3 */
    unsigned replace_after_ms; /* 60000: a voter silent for longer is replaced when a standby has caught up */
    unsigned prefer_after_ms; /* 60000: how long a leader leads before it hands over to one that the operator prefers */
    unsigned dead_after_ms;   /* 1000: a member silent for longer is in replication_now.dead */
    bool no_read_lease; /* the leader asks a majority for each read: this machine's steady clock may stand still */
    bool no_lead;       /* it leads only until it can hand over */
    bool no_clients, no_deliveries; /* only reported: member_status.limits */
    bool no_filter;                 /* likewise */
    unsigned format_max; /* as if this build knew no newer format; 0: all that it does. For tests of upgrades */
    unsigned format_min; /* older builds are refused; while an older format is active, the node avoids leading */
    uint64_t disk_reserve_bytes; /* free space below which new mail is refused and leadership given away */
    uint64_t state_max_bytes;    /* of the state, above which new mail is refused; 0: the disk alone limits it */
    uint64_t message_max_bytes;  /* this and the next one are only reported: member_status.limits */
    unsigned recipients_max;
    unsigned quorum_timeout_ms; /* see replication_contact_epoch; 0: contact is never considered lost */
    unsigned clock_jump_s;      /* see replication_trusted_ms; 0: it follows every jump */
    uint64_t scrub_bytes_per_s; /* read rate of the background scrub of message bodies */
    unsigned scrub_interval_s;  /* between its passes; 0: no scrub */
    /* Called (core thread) on events; must not block. */
    void *arg;
    /* Applier thread (store_events). by.seq: the command's number (propose.seq) if it came by replication_propose here, else 0. */
    void (*changed)(void *arg, const struct store_change *c);
    void (*account_barred)(void *arg, uint64_t account); /* applier thread: who is logged in is not any more */
    /* Applier thread: a user says what a message is (store_events) */
    void (*judged)(void *arg, uint64_t account, const struct body_hash *hash, bool junk);
    void (*cluster_changed)(void *arg);                    /* applier thread */
    void (*queue_changed)(void *arg, bool retry);          /* applier thread: the queue may have work (store_events) */
    void (*fatal)(void *arg, int status, const char *why); /* storage or invariant trouble: end the process now */
    void (*committed)(void *arg, int64_t us); /* core thread; a command that came by replication_propose took so long */
    /* replication_tell of another member; bytes are valid during the call. */
    void (*told)(void *arg, uint64_t member, struct slice bytes);
    /* It can be told something: for the first time, or after it could not and has missed what was told. */
    void (*member_up)(void *arg, uint64_t member);
};

/* Opens what is on disk; starts threads, listens and connects when the node belongs to a cluster. */
int replication_start(const struct replication_config *c, struct store *s, struct blob_log *b, struct replication **r_r,
                      struct err_detail *e);
/* Hands leadership over (at most 3 s), stops. Blocks; main thread. All pending requests are completed (ERR_CANCELED).
 */
void replication_stop(struct replication **r);

/* ---- a node's identity: DIR/node, written by init or join ---- */
bool replication_is_member(const char *data_dir);
/* Makes a cluster of this node alone. Offline or before start. */
int replication_cluster_init(const char *data_dir, const char *name, struct err_detail *e);
/* Asks the members that the token names, and writes DIR/node. The node must not be a member, and the token be for a node of
 * that name; it holds once. Blocks for up to 20 s a member. ERR_VERSION: the cluster's format is below format_min. */
int replication_join(const char *data_dir, const char *name, const char *token, unsigned format_min,
                     struct err_detail *e);

/* ---- a cluster that lost its majority for ever: on a node that does not run ---- */

enum { REPLICATION_MEMBERS_MAX = 16 };
struct recovery_member {
    char name[64], address[128];
    bool answers; /* something accepts connections at its peer address */
};
struct recovery {
    uint64_t id;           /* this node */
    uint64_t last, term;   /* where this node's log ends: of several survivors the one with the highest term, and the
                            highest index in it, has most */
    uint64_t acknowledged; /* more than last: its disk lost the end of the log */
    uint64_t applied;
    int64_t time_ms; /* the state's, at `applied` */
    unsigned n;      /* the other members, as the state has them */
    struct recovery_member others[REPLICATION_MEMBERS_MAX];
};
/* Others were made the cluster, and this node was lost to them: it came back, heard of it, and must serve nobody. It joins
 * anew; until then replication_start says ERR_STALE. Returns the cluster's id; 0: it was not given up. */
uint64_t replication_given_up(const char *data_dir);
#define REPLICATION_GIVEN_UP                                                                                           \
    "this node was given up as lost, and the cluster was made anew without it (maild recover): it serves nobody"
/* The message for operators; the text above is the name of a log event. merlion-setup matches "given up as lost". */
#define REPLICATION_FENCED                                                                                             \
    "this node is fenced and serves no clients: it was given up as lost when the cluster was recovered without it "    \
    "(maild recover)"
/* What there is, and who else answers: some seconds. Nothing is changed. ERR_NOTFOUND: no member of a cluster. */
int replication_recovery_look(const char *data_dir, const char *overrides, struct store *s, struct recovery *r_r,
                              struct err_detail *e);
/* Fills in only the members and whether they answer. It needs no log, so it works after an interrupted recovery. */
int replication_recovery_probe(const char *data_dir, const char *overrides, struct store *s, struct recovery *r_r,
                               struct err_detail *e);
/* From its next start on this node alone is the cluster, with what `s` has: call replication_log_apply first, as the log
 * is replaced. Identifiers are renewed (store_renew). The others are removed for ever, as their logs may say something else:
 * they join anew. The caller made sure that none of them runs. After a failure or a crash, call it again. */
int replication_recover(const char *data_dir, const char *advertise, struct store *s, struct err_detail *e);

/* ---- a cluster out of a backup ---- */

struct replication_restored {
    const char *data_dir, *name, *advertise;
    uint64_t cluster_id; /* the one that the backup was made of */
    struct slice keys;   /* replication_keys; empty: secrets that are sealed in the state are lost */
};
/* Makes this node the whole cluster, with the state that `s` has. The members that it names are removed when it starts. */
int replication_restore(const struct replication_restored *n, struct store *s, struct err_detail *e);

/* ---- requests ---- */

enum { REPLICATION_CLIENT_WAIT_MS = 400 };

struct propose {
    struct task task;
    struct task_queue *home;
    /* packed merlion.Command without id and time: replication adds both (fields 1 and 2 appended). Owned by the caller.
     */
    struct slice command;
    int64_t deadline_ms; /* steady clock; 0: write_wait_ms from now */
    bool early;      /* answer as soon as it is applied, a moment before this node's views show it (read barriers wait
                   for the views); false: the views show it */
    bool one_zone;   /* exempt from the two-zone rule */
    bool for_client; /* waits only for REPLICATION_CLIENT_WAIT_MS while replication_now.quorum_is_lost */
    int status;      /* of getting it committed: 0; ERR_UNAVAILABLE, ERR_NOSPACE, ERR_TOOBIG, ERR_CANCELED: it did not
                   and will not take effect; ERR_TIMEOUT: not known, it may have or still may */
    struct bytes *result; /* status 0: packed merlion.Result; the caller unrefs */
    uint64_t index;       /* where it was applied */
    uint64_t modseq;      /* of its place in that entry: no other command's changes have it */
    uint64_t seq;         /* its number among those of this node */
    /* status 0: who votes by now and whether two zones are required, as a number. Another one than body_put said: a disk that
     * counted may be gone, or too few counted, so the body is put once more before anybody is told that the write is done. */
    uint64_t voters;
    void *impl;
};
/* Any thread. Takes effect at most once, however often it is sent again inside. */
void replication_propose(struct replication *r, struct propose *p);

struct read_barrier {
    struct task task;
    struct task_queue *home;
    int64_t deadline_ms;
    bool for_client; /* as in struct propose */
    int status;      /* 0: this node's store shows everything acknowledged anywhere before the call */
    void *impl;
};
void replication_read(struct replication *r, struct read_barrier *b);

/* A large body that goes to the members while it comes in, so that little of it is left to be sent at its end. Any thread, one
 * at a time. It is put or dropped before replication stops. */
struct blob_draft;
struct body_sending;
struct body_sending *replication_body_ahead(struct replication *r,
                                            struct blob_draft *d); /* NULL: it is put all the same */
void replication_body_grew(struct body_sending *s);
void replication_body_drop(struct body_sending **s); /* NULL is fine */

struct body_put {
    struct task task;
    struct task_queue *home;
    struct bytes *record;       /* blob_encode; the caller keeps its reference until completion */
    struct blob_draft *draft;   /* a large one instead, which has ended; the same */
    struct body_sending *ahead; /* of that draft, taken over; or NULL */
    /* How long it is kept for a command that refers to it, by the state's time: an hour or more. 0 at first; the command
     * says the same (merlion.Body). A body that is put once more is kept for the same command: it stays as it was set. */
    int64_t until_ms;
    int64_t deadline_ms;
    bool for_client; /* as in struct propose */
    int status;      /* 0: durable on a majority of voters, and in two zones if that is required */
    uint64_t voters; /* who they were: for propose.voters */
    bool two_zones;  /* set by replication */
    void *impl;
};
void replication_body_put(struct replication *r, struct body_put *p);

struct body_get {
    struct task task;
    struct task_queue *home;
    struct body_hash hash;
    uint64_t from; /* which octets of it are wanted, if it is large */
    int64_t deadline_ms;
    int status;
    struct bytes *body; /* decompressed, verified, and appended to our own log; the caller unrefs */
    /* Of a large one only octets from `at` on, and no more than that happens: it is fetched because it is noted as missing. */
    uint64_t at;
    bool part;
    void *impl;
};
/* From peers (the caller looked in its own blob log first). Urgent: ahead of background fetches. */
void replication_body_get(struct replication *r, struct body_get *g);

/* ---- what is in memory alone ---- */

enum { REPLICATION_TELL_MAX = 512 * 1024 };
/* Bytes for another member's memory (config.told there), or for all others' (member 0). Nobody keeps them: who is down,
 * or slow, misses them. Copied. Any thread. */
void replication_tell(struct replication *r, uint64_t member, struct slice bytes);

/* What the cluster knows of this node becomes true: the address that is configured, and a certificate that is not older than
 * 30 days, nor than the last `mailctl cluster renew`. The new one is known to the members before the old one goes. Blocks, for
 * some seconds when there is something to do: for a thread that may wait. */
int replication_refresh(struct replication *r, struct err_detail *e);

/* ---- secrets in the replicated state ---- */

/* Sealed under a key that every member has on its disk, and that is never in the state. name: what the secret is for; it
 * opens under the same name alone. Appends to out; the caller wipes what was open. Any thread, of a member. */
void replication_seal(struct replication *r, struct slice name, struct slice secret, struct buf *out);
/* ERR_UNAVAILABLE: its key is not here (yet); ERR_CORRUPT: never sealed here, or under another name. */
int replication_open(struct replication *r, struct slice name, struct slice sealed, struct buf *out);
/* The same without a running node. keys: the output of replication_keys. */
int replication_open_with(struct slice keys, struct slice name, struct slice sealed, struct buf *out);
/* A secret key for one purpose, equal on all members. It changes with the sealing key. False: not a member yet. */
bool replication_key_derive(struct replication *r, const char *purpose, struct body_hash *key_r);

/* What opens all that the state has at the call, for a backup: replication_restored.keys. The caller wipes out.
 * ERR_UNAVAILABLE: this node has not heard of the newest key yet; in a second or two it has. */
int replication_keys(struct replication *r, struct buf *out);

/* ---- members and leadership ---- */

enum member_action {
    MEMBER_INVITE,   /* name, address -> token (mem_free) */
    MEMBER_REMOVE,   /* name */
    MEMBER_ROLE,     /* name, role */
    LEADER_TRANSFER, /* name, or NULL: the best one */
    MEMBER_ADDRESS,  /* name, address */
    MEMBER_JOIN,     /* name, id, pins: a node that proved its token; replication's own */
    MEMBER_REFRESH,  /* name, address, pins: a member's own words of itself; replication's own */
};
struct member_request {
    struct task task;
    struct task_queue *home;
    enum member_action action;
    const char *name, *address;
    uint64_t id;
    struct slice pins;
    int role; /* 0 standby, 1 voter, 2 spare */
    bool force;
    int status;
    struct err_detail detail;
    char *token;
    void *impl;
};
void replication_member(struct replication *r, struct member_request *m);

/* What a node does, and what room it has. */
struct member_load {
    uint64_t connections;
    uint64_t taken, sent; /* since its start: messages from clients, recipients elsewhere that it delivered to */
    uint64_t disk_free, disk_size;
};
/* The limits in a node's configuration file that decide whether it accepts a message, and should be equal on all nodes. */
struct member_limits {
    bool known; /* false: the node did not answer */
    uint64_t state_max_bytes, message_max_bytes, recipients_max;
    bool no_clients, no_deliveries, no_lead; /* duties that it is relieved of; these may differ */
    bool no_filter;                          /* it accepts inbound mail without a content filter */
};
/* The background scrub of a node's message bodies. Times are by that node's wall clock. */
struct scrub_status {
    bool enabled;
    uint64_t checked, total; /* bodies of the current pass; total 0: between passes */
    int64_t completed_ms;    /* end of the last complete pass; 0: none yet */
    int64_t first_ms;        /* since when the node has been waiting for its first one; not sent to peers */
};
/* The members to which a node has a working control link, by its own report. */
struct member_links {
    bool is_unreported; /* its release does not say */
    uint8_t n;
    uint64_t to[REPLICATION_MEMBERS_MAX];
};
struct member_status {
    uint64_t id;
    char name[64], address[128], version[32], hostname[254]; /* hostname: "" of one that does not answer */
    char zone[64];   /* "": it does not say; the last word of one that is gone */
    uint32_t format; /* the newest that its build knows; 0: nobody has heard of it yet */
    int role;        /* 0 standby, 1 voter, 2 spare, -1 invited */
    bool self, leader, reachable, serving;
    bool cached;        /* a distant standby, which was not waited for: this is its last answer, seen_ms_ago */
    int64_t lag_ms;     /* the age of the oldest change that it lacks; 0: less than 1.5 s */
    uint64_t lag_bytes; /* of mail */
    uint64_t applied, last;
    uint64_t missing, lost; /* bodies of mail that are not there; of those, nobody has them */
    struct sum128 digest;   /* at digest_index */
    uint64_t digest_index;
    int64_t uptime_ms, seen_ms_ago; /* -1: never */
    char state[24]; /* the code of a condition: "ok", "syncing", "unreachable", "draining", "disk-full", … */
    struct member_load load;
    struct member_limits limits;
    struct scrub_status scrub;
    int64_t clock_ms; /* its wall clock; 0: it did not answer */
    struct member_links links;
    struct condition_set has; /* its conditions, and its state */
};
struct replication_status {
    struct task task;
    struct task_queue *home;
    int64_t timeout_ms; /* how long to wait for peers' answers */
    /* With digests: every replica is asked for its digest at one index (all apply up to it first). */
    bool digests;
    /* If not NULL, the list is replaced by all members' conditions, with their names as subjects. The caller closes it. */
    struct conditions *conditions;
    int status;
    uint64_t cluster_id, term, commit, applied, leader; /* leader 0: none */
    uint32_t format;                                    /* in force */
    bool reconfiguring; /* a removal or a new role is not yet in the committed Raft configuration */
    unsigned n;
    struct member_status members[REPLICATION_MEMBERS_MAX];
    void *impl;
};
void replication_status(struct replication *r, struct replication_status *s);

/* Immediate, any thread: for /readyz, /metrics, admission. */
struct replication_now {
    int64_t ms; /* when it was so (clock_steady_ms); some tenths of a second ago, unless replication stands still */
    bool is_leader, has_leader, syncing, draining;
    bool leads_by_transfer;     /* as leader: the previous one handed over */
    bool writable;              /* in touch with a majority as leader, with the leader else: a write would get there */
    int64_t contact_ms;         /* when it was last writable and not stuck (clock_steady_ms) */
    uint64_t contact_lapses;    /* how often that was interrupted for longer than quorum_timeout_ms */
    bool quorum_is_lost;        /* not writable for longer than quorum_timeout_ms, and for half a second of running */
    bool listening;             /* replication_listening */
    bool clock_known;           /* replication_clock_ms is the cluster's. Before, no mail may be timed by it */
    bool disk_full, state_full; /* new mail is refused */
    bool others_full;           /* a majority lacks disk space: it is refused everywhere */
    bool space_near;            /* as leader: the disks of a majority are physically almost full */
    bool stuck;   /* the disk has no room even for what is committed: this node's state falls behind until it has */
    bool level;   /* the state shows all that the own log had at the start */
    bool healing; /* not level, as a damaged state was set aside at the start */
    uint64_t id, cluster_id, leader, term, commit, applied;
    uint64_t missing, lost; /* as member_status has them */
    struct scrub_status scrub;
    uint64_t proposals, entries, forwards, elections, read_barriers, transfers, oldest_write_ms;
    int role;
    unsigned voters, voters_reachable; /* who vote; those that this node has a link to, itself included */
    int refused;   /* why the members do not let this node in (a used or expired join token …); 0: nobody said so */
    uint64_t boot; /* the number of this start: higher than those before */
    /* As leader, and in touch itself: members not heard from for dead_after_ms, or whose address refuses connections.
     */
    unsigned dead_n;
    uint64_t dead[REPLICATION_MEMBERS_MAX];
};
void replication_now(struct replication *r, struct replication_now *n_r);
/* Identifies the present period of contact with the quorum. 0: the node has been out of contact, or unable to apply the log, for
 * longer than quorum_timeout_ms. After such a lapse, which includes a pause of the process, the number is a new one. Any thread. */
uint64_t replication_contact_epoch(struct replication *r);
/* Whether the client listeners are open: until they are, the node's state is "starting" instead of "ok". Any thread. */
void replication_listening(struct replication *r, bool open);
/* The cluster's time, for dates and credentials: the median of the members' clocks, unless it has jumped back, or implausibly
 * far ahead. Until it is known (replication_now.clock_known), or without replication (NULL): this node's clock. Any thread. */
int64_t replication_clock_ms(struct replication *r);
/* Likewise, for schedules and for whatever cannot be undone. It ignores a jump of more than clock_jump_s until that is confirmed. */
int64_t replication_trusted_ms(struct replication *r);
int64_t replication_clock_jump_ms(struct replication *r); /* the ignored jump; 0: none */
int64_t replication_median_ms(struct replication *r);     /* the sum of the two */
#define CLOCK_CONFIRMED_SETTING "member.time_confirmed"   /* set to replication_median_ms, it confirms the jump */
/* What a command that is proposed now says: trusted time, or the state's time where that is ahead of it; it goes
 * on at half speed then. For what the state machine compares with its own time, as when a lease ends. Any thread. */
int64_t replication_time_ms(struct replication *r);
/* This node takes no new mail for want of memory, or does again: its state tells. Any thread. */
void replication_memory_full(struct replication *r, bool full);
/* What this node tells the others of its load. Any thread. */
void replication_load(struct replication *r, const struct member_load *l);
/* Serves no new client, and gives leadership away; on false: does both again. */
void replication_drain(struct replication *r, bool on);

#endif
