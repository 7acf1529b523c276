/* The core: one thread that owns libraft, and all that decides with it.
 *
 *   other nodes               callers on any thread: replication_propose, _read, _status, _member
 *       │ frames                  │ tasks
 *       ▼                         ▼
 *   peers.c ────────────► propose.c    readindex.c    status.c    membership_request.c
 *     ▲   │                   ▲             ▲                        │ one at a time
 *     │   │                   │             └── does it lead still? ─┤
 *     │   │ Raft's            └── membership.c ◄─────────── membership_action.c
 *     │   ▼
 *   raft.c: libraft ── committed entries ──► applier ── results ──► propose.c
 *                                                    └─ how far the state is ──► readindex.c, sync.c, status.c
 *
 *   core.c                start, stop; calls the others in each turn of the loop and at each tick: every 20 ms while anything
 *                         is under way, else with each heartbeat
 *   ticks.c               when libraft looks at its timers
 *   raft.c                libraft's life and callbacks; notices a new leader, term or configuration, and tells who cares
 *   kept.c                how much of the log stays
 *   peers.c               who is a member, links to them, frames: out for all, in to the file that answers them
 *   roster.c              who gets in, and by which certificate
 *   lost.c                members that were given up as lost, and come back
 *   duplicate.c           two processes with one identity; address_probe.c looks for the other one at the start
 *   join.c, joiner.c      a node that joins, from either side
 *   keys.c                the key that seals secrets, and the next one
 *   propose.c             proposals: queue, batches, forwarding to the leader, completion
 *   readindex.c           read barriers
 *   lease.c               when a leader answers those by itself, and what voters promise it for that
 *   sync.c                from a snapshot's descriptor to a store that is level again
 *   membership.c          as leader: changes members, roles and the format, hands leadership over
 *   membership_request.c  what operators ask for: how it comes, waits for its turn, is answered
 *   membership_action.c   and what is done
 *   zones.c               who votes and leads where
 *   status.c              what others may know: a table of members, digests, replication_now
 *   cluster_time.c        clocks that differ
 *   clock_guard.c         clock jumps; clock_record.c keeps trusted time across a restart
 *   contact.c             as leader: who is dead
 *   gone.c                a leader whose process ended
 *   tell.c                what members tell each other for their memories
 *   acked.c               what followers acknowledged, so that one that lost it learns of it
 *   space.c               full disks
 *   reports.c             health reports and link probes between all members
 *   slow.c                whether this node is much slower than the others
 *   member_report.c       the exchange of reports; problems.c finds the core's own conditions
 *   elections.c           elections among slow disks
 *   zone_rule.c           acknowledgement in two zones
 *   lag.c                 how far replicas and zones are behind
 *
 * struct replication has a section for each file. All may read it; only that file writes there. */
#ifndef REPLICATION_CORE_CORE_H
#define REPLICATION_CORE_CORE_H

#include "base/list.h"
#include "base/log.h"
#include "io/loop.h"
#include "replication/applier/applier.h"
#include "replication/bodies/bodies.h"
#include "replication/bodies/scrub.h"
#include "replication/core/clock_guard.h"
#include "replication/core/member_report.h"
#include "replication/health.h"
#include "replication/health/meters.h"
#include "replication/health/report.h"
#include "replication/health/timeline.h"
#include "replication/raft/descriptor.h"
#include "replication/raft/io.h"

enum {
    CORE_TICK_MS = 20,
    REPORT_MS = 600, /* between health reports; a multiple of an idle leader's heartbeat */
    REPORT_FRESH_MS = 5000,
    ZONE_RULE_TOKEN_BIT = 1,                /* of zone_rule_token: two zones are required */
    CORE_APPLIES_MAX = 4,                   /* entries under way, so that batches grow under load */
    CORE_APPLY_BYTES_MAX = 6 * 1024 * 1024, /* of them together: below a raft_uv segment of 8 MB */
    CORE_SEQ_WINDOW = 3000,                 /* requests from the oldest unfinished one to the newest */
    CORE_FORWARD_MS = 3000,                 /* an answer to a forwarded command; then it is sent again */
    CORE_ROUND_MS = 1000,                   /* a read index round */
    CORE_RAFT_SEND_MAX = 6 * 1024 * 1024,   /* queued for a peer: above, messages are dropped (Raft sends again) */
};

/* kept.c: so much of the log was there when this index was committed. */
struct log_mark {
    uint64_t index, bytes;
    int64_t ms;
};
enum { CORE_LOG_MARKS = 1024 };
struct log_kept {
    uint64_t bytes, snapshot_bytes; /* committed so far, and at the last snapshot */
    uint64_t n;
    struct log_mark marks[CORE_LOG_MARKS];
};

/* Whom to answer: a request that came over a link (its serial), which may be gone by then. */
struct origin {
    uint64_t inbound, request;
};

struct inbound {
    struct list item;
    struct replication *r;
    struct link *link;
    uint64_t serial, peer;
    uint64_t joins; /* not 0: no member, peer is 0, and this is the id that it is invited as */
};

struct peer_status {
    bool known;
    int64_t at_ms;                         /* steady, of the answer */
    uint64_t applied, last, missing, lost; /* lost: of those missing, nobody has them */
    int64_t uptime_ms;
    bool syncing, disk_full, disk_near, disk_short, draining;
    char zone[64]; /* stays when it is gone */
    bool clock_known;
    int64_t clock_ms; /* its wall clock before our steady one, which does not jump */
    struct clock_guard clock_guard;
};

/* duplicate.c: two incarnations of one member. */
struct rivalry {
    uint64_t incumbent, rival;
};

/* reports.c; steady clock. */
struct peer_health_state {
    struct report report;
    int64_t report_ms; /* 0: none yet */
    struct link_meter link;
    int64_t probe_ms;  /* when the probe under way was sent; 0: none is */
    int64_t linked_ms; /* since when there has been a control link; 0: there is none */
    uint64_t incarnation;
};

struct log_end {
    uint64_t term, index;
};
static inline bool log_end_is_behind(struct log_end a, struct log_end b)
{
    return a.term != b.term ? a.term < b.term : a.index < b.index;
}

struct peer {
    struct replication *r;
    uint64_t id;
    char name[64], address[128];
    struct link *out;
    uint64_t serial; /* of `out`, for answers over it */
    bool up;         /* some link is */
    bool in_config, is_member;
    bool trusted;             /* gets in, and is dialled */
    bool there;               /* tell.c: at the last tick it could be told something */
    int role;                 /* raft's; -1: not in the configuration */
    int64_t one_way_ms;       /* steady; since when it connects to us, and we not to it; 0: never mind */
    int64_t cut_ms;           /* the same, since when we have no link to it although a voter has */
    bool asked;               /* our first connection to it came about, or did not */
    bool rejects;             /* it has denied this node a link, and none has been up since */
    bool gave_up;             /* lost.c: it said that this node was */
    bool checks_us;           /* duplicate.c: it has a link to another incarnation of this node, which may be dead */
    struct rivalry confirmed; /* duplicate.c: incarnations of it that ran at the same time */
    struct link_hello hello;
    int64_t too_old_ms; /* steady clock: when it was last refused for its release (format_min); 0: never */
    struct peer_status status;
    struct peer_health_state health;
    /* member_report.c: its last report, and the time of that. */
    struct member_status last_status;
    struct conditions conditions;
    int64_t last_status_ms;
    bool polled;       /* status.c: status_peer_poll awaits an answer */
    uint64_t sent_end; /* peers.c: the last entry sent to a distant standby, and when */
    int64_t sent_ms;
    uint64_t told_commit;       /* by us as leader, of this term */
    int64_t told_ms, wanted_ms; /* commits.c, steady clock: when that was; when it last asked for a write or a read */
    uint64_t acked_term, acked; /* acked.c */
    uint64_t read_round;        /* readindex.c: the last round that it answered in the term of that round */
    struct log_end log_end;     /* torn_log.c: its log is no better than this; index 0: unknown */
    struct bytes *vote;         /* lease.c: its request for a vote, which waits; NULL: none */
    uint64_t kept;              /* acked.c: the most that it said to have on its disk */
    uint64_t kept_told;         /* the same of this node, as that one was told last */
    unsigned keys;              /* keys.c: how many of ours it has there */
    int64_t seen_ms;            /* steady clock, last sign of life; start of knowing it at first */
    /* contact.c, steady clock; 0: never */
    int64_t raft_ms;    /* last message of Raft's */
    int64_t heard_ms;   /* last frame of any kind */
    int64_t refused_ms; /* its address refuses connections since; 0: it does not */
};

enum proposal_state { PROPOSAL_WAITING, PROPOSAL_QUEUED, PROPOSAL_DELAYED, PROPOSAL_SENT, PROPOSAL_HELD };
typedef void (*proposal_cb)(struct replication *r, void *arg, int status, struct slice result);

struct proposal {
    struct task task;
    struct replication *r;
    struct list item;  /* in the list of its state */
    struct list order; /* own ones: in `pending`, by seq */
    struct propose *p; /* whose it is; NULL: internal or forwarded to us */
    proposal_cb cb;    /* internal: a leader's decision; NULL otherwise */
    void *cb_arg;
    uint64_t term; /* internal: in which it was decided, and only in which it may go into the log */
    bool forwarded;
    bool views;  /* it is one of the applier's viewers */
    bool unsure; /* it may be in the log already: sent once, and then no definite refusal */
    struct origin origin;
    enum proposal_state state;
    uint64_t seq, sent_to; /* sent_to: the leader; our own id: in an entry of ours */
    struct slice body;     /* the caller's command */
    struct bytes *command; /* with id and time */
    int64_t deadline_ms, not_before_ms;
    int64_t asked_us;     /* steady clock: when p came */
    struct bytes *result; /* held: this and where it was applied */
    uint64_t index, modseq;
    struct proposal *hash_next;
};

enum { PENDING_BUCKETS = 4096 };
struct proposals {
    struct list waiting; /* own, without a seq yet */
    struct list queue;   /* to go out now */
    struct list delayed; /* to go out a little later */
    struct list sent;
    struct list held;    /* applied, and not in two zones yet; by index */
    struct list pending; /* own with a seq, oldest first */
    struct proposal *bucket[PENDING_BUCKETS];
    uint64_t seq_next;
    unsigned applies, decisions; /* decisions: internal ones that are open */
    size_t apply_bytes;
};

typedef void (*read_cb)(struct replication *r, void *arg, int status);

struct read_wait {
    struct task task;
    struct replication *r;
    struct list item;
    struct read_barrier *b; /* NULL: internal, or of another node */
    read_cb cb;             /* internal */
    void *cb_arg;
    uint64_t term; /* in which it was asked, by this node (internal) or by the asker; 0: unknown */
    struct origin origin;
    uint64_t asker; /* the other node; 0: none */
    int64_t asked_ms, deadline_ms;
    uint64_t round;   /* once it is asked */
    int64_t round_us; /* steady clock: when that began */
    uint64_t index;
};
struct reads {
    struct list waiting; /* for the next round */
    struct list asked;   /* in the rounds under way, oldest first */
    struct list known;   /* index known, our own state not there yet */
    bool barrier_pending;
    uint64_t round, lease_round;               /* the last one; the last that asked for promises. Never reused */
    int64_t round_us, lease_ms, not_before_ms; /* steady clock: when those began; when a follower may ask again */
    unsigned promises;
    uv_timer_t timer; /* until the next round is due */
    struct raft_barrier barrier;
};

/* Milliseconds are steady-clock ones. */
struct lease {
    /* As leader. Any thread reads the first two. */
    _Atomic int64_t until_ms;   /* 0: none */
    _Atomic uint64_t committed; /* no less than any node was told */
    _Atomic bool used;          /* somebody read since the last round */
    bool round;                 /* a round under way may give a lease */
    uint64_t over_term;         /* none any more in this term */
    /* As voter. */
    int64_t promised_ms; /* until then no vote is given or asked for */
    uint64_t told_term;  /* whose leader told this node to stand for election */
};

enum change_step { CHANGE_IDLE, CHANGE_BEFORE, CHANGE_DOING, CHANGE_AFTER };
enum change_kind { CHANGE_ADD, CHANGE_ASSIGN, CHANGE_REMOVE };
struct membership {
    enum change_step step;
    enum change_kind kind;
    uint64_t id;
    char address[128];
    int role;
    struct raft_change change;
    struct raft_barrier barrier;
    struct raft_transfer transfer;
    bool transferring;
    /* What reads records and then writes them goes one at a time: a proposal of ours, or an operator's request. */
    bool proposing;
    uint64_t turn;         /* the request's serial; 0: none */
    uint64_t looked_term;  /* the last in which this node looked at the records as leader */
    struct list transfers; /* requests that want to know of its end */
    struct list requests;  /* open ones of operators */
    uint64_t serial;
    int64_t next_ms, status_ms, retry_ms, unfit_ms;
    int64_t led_ms; /* leader since then, or tried to hand over then */
    /* As leader of that term: where the log ended at the election, or behind our last decision. A state behind it decides
     * nothing. */
    uint64_t from_term, from_index;
};

/* A leader that ended, whose end is not waited for. */
struct gone {
    uint64_t leader, term; /* 0: none */
    int64_t next_ms;       /* steady clock: then this node stands for election */
};

/* Milliseconds in these four are steady-clock ones. */
struct slow {
    struct latency_window disk, cpu;
    int64_t sampled_ms, waited_ms, stalled_ms;
    int64_t woke_ms; /* when this thread last resumed after it was blocked */
    int64_t leader_link_ms,
        better_ms; /* since when the link to the leader is bad; since when a peer is better connected */
    unsigned good_links;
    unsigned needed_beats; /* in a row, at which the cluster needed this node while it was in reserve */
    struct hysteresis hold;
    enum slow_cause cause;
    bool is_outpaced; /* struct serving_decision */
    unsigned kept;    /* the duties for clients that it offers */
    bool unfit, stall_logged;
    /* Any thread. */
    struct io_timer probe;
    _Atomic bool doubted, in_reserve;
    _Atomic bool spaceless; /* raft.c: a log write may be waiting for free space */
};

struct elections {
    uint64_t voted_term;
    uint64_t yield_term; /* in which a better candidate has just asked for this candidate's vote; 0: none */
    unsigned rounds;     /* as candidate, since there was a leader */
    bool has_vote;
    struct raft_message vote;         /* the last one granted */
    struct raft_request_vote request; /* the last one sent, other than a pre-vote */
};

struct zone_rule {
    bool wanted, away, degraded, degraded_recorded;
    bool two_zones, two_zones_recorded; /* the layout in which acknowledge.zones = auto means 2 */
    int64_t degrade_after_ms, away_ms;
    uint64_t index;
    uint64_t owed_index, owed_term; /* as leader: what the second zone must have before the degraded state ends */
    bool index_recorded;            /* as leader: since the second zone went away */
    struct list barriers;
    _Atomic bool refuses;               /* any thread */
    _Atomic uint64_t first_unconfirmed; /* any thread: index + 1; 0 while the rule is not enforced */
};

struct one_zone_record {
    int64_t since_ms; /* the cluster's clock; 0: none */
    uint64_t messages, bytes;
};

struct lag_state {
    struct timeline timeline;
    struct timeline_point newest, unenforced; /* unenforced: the last one without the two-zone rule */
    uint64_t complete;
    unsigned zones;
    struct lag one_zone;
    int64_t worst_ms, recorded_ms;
    struct one_zone_record recorded, inherited; /* in the state now, and at the start */
};

enum core_life { CORE_RUNNING, CORE_HANDING_OVER, CORE_CLOSING };

struct digest_wait {
    struct list item;
    struct origin origin;
    uint64_t index;
    int64_t deadline_ms;
};

struct replication {
    /* Set before the threads start. */
    struct replication_config c;
    char *data_dir, *raft_dir, *advertise, *listen, *hostname, *zone;
    struct store *store;
    struct blob_log *blobs;
    bool member;
    bool healing; /* at the start a damaged state had been set aside */
    struct link_identity identity;
    uint64_t boot;
    int64_t started_ms;
    int64_t down_from_ms,
        down_until_ms;        /* lost.c: the state's time before this start's first leader, and the wall clock's then */
    unsigned prefer_after_ms; /* 60,000: zones.c */
    unsigned replace_after_ms; /* 60,000: a voter silent for longer may be replaced */
    struct bulk *bulk;
    struct scrub *scrub;
    struct applier *applier;
    struct loop loop;

    /* ---- core.c ---- */
    uv_prepare_t prepare;
    uv_check_t check;
    uv_timer_t tick;
    int64_t ticked_ms, raft_ticked_ms, tick_due_ms; /* steady clock; due: what the timer is set for, 0: nothing */
    _Atomic int life;                               /* enum core_life */
    _Atomic bool failed;
    int64_t handover_until_ms;
    struct stop_step *stop; /* whom to tell when it is done */
    bool raft_closed;

    /* ---- raft.c ---- */
    struct raft raft; /* whoever needs one of libraft's functions calls it */
    struct raft_guard guard;
    struct raft_fsm fsm;
    struct raft_uv_transport transport;
    struct mark mark;
    struct err_detail load_error; /* why libraft cannot start; sync.c may say it too */
    int load_status;
    bool raft_ready, started;
    struct applier_entry *fresh, **fresh_last; /* committed since the last turn */
    struct store_position start;               /* of the state at startup; index 0 once the log has passed it */
    uint64_t given_committed, given_persisted;
    struct log_kept kept; /* kept.c */
    uint64_t level_index; /* where the own log ended at the start */
    /* As seen at the last turn, to notice changes. */
    unsigned short seen_state;
    uint64_t seen_leader, seen_term, seen_config, seen_config_uncommitted;
    int64_t leader_since_ms; /* without a leader since; 0: there is one */

    /* ---- torn_log.c ---- */
    struct {
        bool active;
        uint64_t term; /* the current one at startup: no lost entry has a later one */
    } torn;

    /* ---- commits.c ---- */
    struct {
        uv_timer_t timer;
        bool given;       /* the applier has something to do, and was not woken */
        int64_t woken_ms; /* steady clock */
        int64_t due_ms;   /* the timer's; 0: it does not run */
    } commits;

    /* ---- peers.c ---- */
    struct link_listener *listener;
    struct list inbounds;
    uint64_t inbound_serial;
    struct peer *peers[REPLICATION_MEMBERS_MAX];
    unsigned n_peers;
    _Atomic uint64_t voters; /* zone_rule_token, once the bulk loop was told of them */

    int refused; /* why members do not let this node in; 0: one does, or nobody said so */

    /* ---- roster.c ---- */
    struct roster own_roster, told; /* of the own state; of another member's, that is newer (index 0: none) */
    struct roster kept_roster;      /* on disk; the applier thread's */
    int64_t doubted_ms;             /* steady clock; since when what was told is ahead of the leader; 0: it is not */

    int64_t ask_until_ms; /* lost.c, steady clock; 0: members were asked */

    _Atomic bool admission_pending; /* duplicate.c: this process may be a copy, and neither votes nor acknowledges */

    struct proposals proposals;   /* propose.c */
    struct reads reads;           /* readindex.c */
    struct lease lease;           /* lease.c */
    bool hushed;                  /* raft.c: the message that libraft looks at wants no answer but a refusal */
    uint64_t agreed;              /* the follower whose answer, no refusal, libraft is working on; 0: none */
    struct membership membership; /* membership.c and membership_request.c */
    struct gone gone;             /* gone.c */
    struct slow slow;             /* slow.c */
    struct elections elections;   /* elections.c */
    struct zone_rule zone_rule;   /* zone_rule.c */
    struct lag_state lag;         /* lag.c */

    /* ---- reports.c ---- */
    struct {
        uv_timer_t timer;
        int64_t due_ms; /* steady clock */
    } reports;
    struct replication_health health; /* now_lock */

    /* ---- sync.c ---- */
    _Atomic bool alone; /* the others are lost, and to be removed before anybody is let in (recover.c) */
    bool syncing, fetching;
    uint64_t sync_min;
    struct state_fetch fetch;

    /* ---- space.c ---- */
    bool disk_full, state_full;
    bool disk_near; /* or will be soon */
    enum disk_level disk_level;
    int64_t spaceless_ms;                                    /* the disk was last seen without any; 0: never */
    struct report_exchange exchange;                         /* now_lock */
    struct conditions own_conditions;                        /* member_report_own */
    struct member_load load;                                 /* now_lock */
    struct buf shared_config;                                /* now_lock: replication_config_share */
    _Atomic bool others_full;                                /* a majority lacks disk space */
    _Atomic bool space_near;                                 /* as leader: mail will soon be refused everywhere */
    _Atomic bool disk_full_now, state_full_now, memory_full; /* for any thread */

    int64_t kept_ms; /* acked.c, steady clock */

    /* ---- keys.c ---- */
    struct {
        int64_t next_ms, made_ms; /* steady clock; the state's time */
        int64_t wait_until_ms;    /* steady clock: from then on a majority that has the new key is enough */
        uint32_t number;          /* as leader: made, and not used yet; 0: none */
        bool proposing, too_many;

        _Atomic uint32_t everywhere; /* any thread: the last key in use that all members had on disk; 0: the first */
    } keys;

    /* ---- refresh.c, on the thread that calls replication_refresh ---- */
    struct {
        bool has_begun;   /* this process has put a new key on disk */
        int64_t renew_ms; /* the last `cluster renew` before that */
    } renewal;

    /* ---- contact.c, steady clock ---- */
    int64_t judging_ms; /* as leader: since when silence counts */
    int64_t contact_tick_ms;

    /* ---- cluster_time.c ---- */
    int64_t clock_logged_ms, clock_complain_ms;
    _Atomic int64_t clock_offset_ms; /* the cluster's clock less our steady one, when it is known */
    _Atomic bool clock_known;
    struct clock_guard clock_guard;
    _Atomic int64_t trusted_offset_ms, clock_jump_ms; /* of clock_guard, for other threads */
    _Atomic int64_t state_ahead_ms;                   /* of cluster_time_go_on */

    /* ---- status.c ---- */
    struct list digests, statuses;
    uint64_t status_serial;
    _Atomic bool draining;
    pthread_mutex_t now_lock;
    int64_t lapsed_ms;          /* since when contact has been seen to have lapsed; 0: it has not */
    int64_t unheard_ms;         /* when a majority was last not heard */
    bool refuses_clients;       /* the quorum is lost, and no election is to be expected */
    struct replication_now now; /* under now_lock; contact.c writes who is dead */
    _Atomic uint64_t lost;      /* bodies that nobody had when they were looked for last */
};

/* ---- core.c ---- */
void core_fatal(struct replication *r, int status, const char *why);

/* ---- ticks.c ---- */
int64_t ticks_raft_due(struct replication *r, int64_t now); /* steady clock */

/* ---- raft.c ---- */
int core_mark_open(struct replication *r, struct err_detail *e); /* before the applier, which syncs it */
int core_raft_open(struct replication *r, struct err_detail *e);
int core_raft_start(struct replication *r, struct err_detail *e);
/* Raft's message from another node; not 0: malformed. */
int core_raft_receive(struct replication *r, uint64_t from, const char *address, struct slice payload);
void core_raft_turn(struct replication *r);
void core_raft_tick(struct replication *r);
uint64_t core_term_of(const struct replication *r, uint64_t index);
struct log_end core_log_end(struct replication *r);
static inline bool core_is_leader(struct replication *r)
{
    return r->started && raft_state(&r->raft) == RAFT_LEADER;
}
uint64_t core_leader(struct replication *r); /* 0: none known */
/* Its store has a format below format_min, so the node runs none of the leader's jobs. */
bool core_awaits_upgrade(const struct replication *r);
bool core_is_out_of_service(const struct replication *r); /* it syncs, drains or stops */
/* It requests no votes in the first seconds without a leader, so that a fitter node can win. */
bool core_defers_candidacy(const struct replication *r);

/* ---- kept.c ---- */
void core_log_loaded(struct replication *r, uint64_t bytes);              /* at the start */
void core_log_noted(struct replication *r, uint64_t index, size_t bytes); /* committed */
void core_log_tick(struct replication *r);
/* A snapshot is taken at this index: libraft keeps what it shall keep. */
void core_log_snapshot(struct replication *r, uint64_t index);

/* ---- sync.c ---- */
int core_fsm_snapshot(struct raft_fsm *fsm, struct raft_buffer *bufs[], unsigned *n_bufs);
int core_fsm_restore(struct raft_fsm *fsm, struct raft_buffer *buf);
void core_sync_tick(struct replication *r);
void core_sync_news(struct replication *r, const struct applier_news *n);

/* ---- commits.c ---- */
void commits_turn(struct replication *r);
void commits_untold(struct replication *r); /* in another term nobody was told yet */

/* ---- peers.c ---- */
void core_peers_init(struct replication *r);
int core_peers_start(struct replication *r, struct err_detail *e);
void core_peers_refresh(struct replication *r); /* members or Raft's configuration changed */
void core_peers_close(struct replication *r);
struct peer *core_peer(struct replication *r, uint64_t id);
static inline bool peer_is_replica(const struct peer *p)
{
    return p->role == RAFT_VOTER || p->role == RAFT_STANDBY;
}
void core_bulk_tell(struct replication *r);                 /* who votes, and the zones */
struct link *core_link(struct replication *r, uint64_t id); /* an up link for one-way frames; NULL */
void core_send(struct replication *r, const struct raft_message *m);
void core_send_hushed(struct replication *r, const struct raft_message *m); /* only a refusal is answered */
int core_hello_ok(void *replication, const struct link_hello *hello);       /* any thread */
/* A frame from a peer; serial: of the link. */
void core_frame(struct replication *r, struct link *l, uint64_t serial, uint8_t type, uint64_t request,
                struct slice payload);
/* Payload a then b to the asker, if it is still there. */
void core_answer(struct replication *r, struct origin o, struct slice a, struct slice b);
void core_answer_status(struct replication *r, struct origin o, int status,
                        uint64_t index); /* {i32 status, u64 index} */
unsigned core_voters(struct replication *r);
unsigned core_majority(struct replication *r);   /* the fewest voters that make one */
uint64_t core_voters_sum(struct replication *r); /* of their ids: others vote, another sum */
bool core_is_voter(struct replication *r, uint64_t id);

/* ---- roster.c ---- */
void core_roster_refresh(struct replication *r);               /* the state or the configuration changed */
void core_roster_keep(struct replication *r);                  /* applier thread: the state changed */
void core_roster_greet(struct replication *r, struct link *l); /* a member's, just up */
void core_roster_told(struct replication *r, struct slice text);
void core_roster_tick(struct replication *r, int64_t now);
bool core_roster_names(struct replication *r, uint64_t id); /* is it a member by the newest state that was heard of? */

/* ---- lost.c ---- */
void lost_ask(struct replication *r); /* before this node takes part in Raft */
bool lost_asks(const struct replication *r);
/* Has a cluster that was restored at this time, at a member's address, replaced this one? 0: no. */
bool lost_is_replaced(struct replication *r, int64_t restored_ms);
void lost_told(struct replication *r, struct peer *by);
void lost_tick(struct replication *r, int64_t now);

/* ---- duplicate.c ---- */
/* Before anything listens; may block (address_probe). ERR_EXISTS: this data directory is a duplicate. */
int duplicate_start(struct replication *r, struct err_detail *e);
void duplicate_turn(struct replication *r);
/* The hello of a control link. ERR_EXISTS: another incarnation of that member is alive; ERR_BUSY: it is being asked. */
int duplicate_hello_ok(struct replication *r, const struct link_hello *hello);
void duplicate_dialled(struct replication *r, struct peer *p, int status); /* how p answered this node's hello */
void duplicate_rival_told(struct replication *r, struct origin o, struct slice payload);

/* ---- address_probe.c ---- */
/* Does a process with this identity listen at the address? Blocks: up to a second if the address is silent, three seconds if
 * this node is moving away from it, a minute if connections are accepted and not answered. */
bool address_probe(const struct link_identity *id, const char *address, bool moving);

/* ---- join.c ---- */
/* The same whoever finds it out: the member that is asked, or the leader, where that one's state is a moment behind. */
#define JOIN_TOKEN_UNKNOWN "unknown join token: it is mistyped, already used or expired"
bool core_invited(void *replication, struct slice name, struct invitation *i_r); /* any thread */
void core_join_asked(struct replication *r, struct origin o, uint64_t token, struct slice payload);

/* ---- problems.c ---- */
/* What is wrong with this node, in words, "; " between them; nothing when all is well. */
void problems_write(struct replication *r, struct conditions *out);
bool peer_link_is_broken(const struct peer *p, int64_t now); /* between it and this node, although others reach it */
bool problems_writable(struct replication *r, int64_t now);

/* ---- propose.c ---- */
void proposals_init(struct replication *r);
void proposals_turn(struct replication *r);
void proposals_tick(struct replication *r, int64_t now);
void proposals_leader_changed(struct replication *r);
void proposals_result(struct replication *r, const struct applier_result *x);
void proposals_release(struct replication *r, uint64_t index); /* completes those that are held, up to that index */
void proposals_forwarded(struct replication *r, struct origin o, struct slice payload);
void proposals_cancel(struct replication *r);
bool proposals_open(const struct replication *r); /* is there any? */
/* What the leader decided from its own state: command is copied; cb on the core thread, once, possibly at once. It
 * stands in this term only, as the next leader's state may say otherwise: ERR_NOTLEADER (nothing happened) when the
 * term ends before it is in the log, ERR_TIMEOUT when it may be in a log, and take effect yet or never. deadline_ms:
 * steady clock, 0: the default. */
void proposals_internal(struct replication *r, struct slice command, int64_t deadline_ms, proposal_cb cb, void *arg);
/* Leader: proposes a digest marker; cb gets its index. */
int proposals_marker(struct replication *r, struct origin o);

/* ---- readindex.c ---- */
void reads_init(struct replication *r);
void reads_turn(struct replication *r);
void reads_tick(struct replication *r, int64_t now);
void reads_applied(struct replication *r);
void reads_asked(struct replication *r, struct origin o, uint64_t from, struct slice payload);
void reads_term_asked(struct replication *r, struct origin o, struct slice payload);
/* As leader: cb once (on the core thread, not before this returns) with 0 when a majority has confirmed that nobody
 * else led, and the own state has all that was committed; the node still leads, in the same term, while cb runs. Else
 * ERR_NOTLEADER, or ERR_UNAVAILABLE at the deadline (steady clock). */
void reads_internal(struct replication *r, int64_t deadline_ms, read_cb cb, void *arg);
void reads_leader_changed(struct replication *r);
void reads_cancel(struct replication *r);
bool reads_open(const struct replication *r); /* is there any, or were there just now? */

/* ---- lease.c ---- */
void lease_start_wait(
    const struct replication *r); /* before libraft runs: until promises of an earlier life are over */
/* A leader of this term asks. False: no promise. */
bool lease_promise(struct replication *r, uint64_t term);
bool lease_promised(const struct replication *r, int64_t now);
/* May this request for a vote be sent? Mends it. */
bool lease_may_ask(struct replication *r, struct raft_request_vote *v);
/* Sees each of Raft's messages before libraft. True: it is a request for a vote, which is kept until the promise is over;
 * p: the sender, NULL: unknown, and it will ask again. */
bool lease_vote_waits(struct replication *r, struct peer *p, struct slice payload);
void lease_tick(struct replication *r, int64_t now);
/* As leader: */
void lease_end(struct replication *r);                       /* before members change; no longer leader */
void lease_handing_over(struct replication *r);              /* before the heir is told */
bool lease_round_begins(struct replication *r);              /* to ask voters for their term; true: for promises too */
void lease_begin(struct replication *r, int64_t asked_ms);   /* a majority promised, asked no earlier than that */
void lease_committed(struct replication *r, uint64_t index); /* before anybody is told */
/* The lease is about to end, and was used. */
bool lease_wants_round(struct replication *r, int64_t now);
/* Any thread, for a request that is there already. holds: nobody else leads; read: and this node's store shows all that was
 * acknowledged. */
bool lease_holds(struct replication *r);
bool lease_read(struct replication *r);

/* ---- membership.c ---- */
void membership_tick(struct replication *r, int64_t now);
void membership_leads(struct replication *r);     /* leader, of a new term */
void membership_poll_soon(struct replication *r); /* somebody may wait to be told the cluster's clock */
void membership_decided(struct replication *r);   /* a decision of ours is in the log: the next one waits to see it */
void membership_lost(struct replication *r);      /* no longer leader */
bool membership_changes(const struct replication *r); /* Raft's configuration is being changed */
bool membership_known(struct replication *r);         /* leads, and its state has every earlier change of members */
/* Gives leadership to `to`; wait (may be NULL) is handed to member_transferred at the end. */
int membership_transfer(struct replication *r, uint64_t to, struct list *wait);
uint64_t membership_best_heir(struct replication *r);
/* Whether as many members that may vote are left without it as there are to be. */
bool membership_role_spared(struct replication *r, struct store_view *v, uint64_t id);

/* Packs c without id and time and proposes it. */
struct Merlion__Command;
/* ---- alone.c ---- */
/* As leader, while r->alone: one step towards having no other member. False: nothing is left to do. */
bool core_alone_step(struct replication *r, struct store_view *v, proposal_cb done);
void membership_propose(struct replication *r, const struct Merlion__Command *c, int64_t deadline_ms, proposal_cb cb,
                        void *arg);

void membership_setting_propose(struct replication *r, const char *name, const char *value, int64_t deadline_ms,
                                proposal_cb cb, void *arg);

/* ---- membership_request.c ---- */
void member_requests_init(struct replication *r);
void member_requests_turn(struct replication *r); /* begins what waits for its turn */
void membership_asked(struct replication *r, struct origin o, struct slice payload);
void membership_requests_cancel(struct replication *r);

/* ---- membership_action.c ---- */
void member_transferred(struct replication *r, struct list *transfer);

/* ---- acked.c ---- */
enum { ACKED_BYTES = 16 };
/* A follower's answer; false: it is of no use any more. */
bool acked_take(struct replication *r, uint64_t id, const struct raft_append_entries_result *a);
void acked_encode(struct replication *r, const struct peer *p, uint8_t out[ACKED_BYTES]);
/* What a leader was told by this node: if that is more than it has, it ends. */
void acked_check(struct replication *r, struct slice payload);

/* What this node's disk has of what is committed, and a reminder of what p said of its own. */
void kept_tell(struct replication *r, struct peer *p, struct link *l);
void kept_heard(struct replication *r, struct peer *p, struct slice payload);
void kept_tick(struct replication *r, int64_t now);

/* ---- torn_log.c ---- */
void torn_log_found(struct replication *r);        /* while the log is loaded */
void torn_log_found_offline(const char *data_dir); /* the same, in a command that reads a stopped node's log */
void torn_log_start(struct replication *r);        /* once it is loaded */
/* A request for a vote, or the answer to one; false: libraft must not see it. */
bool torn_log_admits(struct replication *r, const struct raft_message *m);
/* The leader of the current term counts on this node's log up to `acked`. */
void torn_log_acked(struct replication *r, uint64_t term, uint64_t acked);
void torn_log_tick(struct replication *r);
void torn_log_problems(struct replication *r, struct conditions *out);

/* ---- keys.c ---- */
void keys_tick(struct replication *r, int64_t now);
void keys_told(struct replication *r, struct origin o, uint64_t from, struct slice text);

/* ---- contact.c ---- */
void contact_heard(struct replication *r, struct peer *p);      /* any frame */
void contact_raft_heard(struct replication *r, struct peer *p); /* after libraft took its message */
void contact_refused(struct replication *r, struct peer *p);    /* a connection was */
void contact_leads(struct replication *r);                      /* leader, of a new term: silence counts from now on */
/* As leader: when the last one that makes a majority was heard from; 0: never. */
int64_t contact_majority(struct replication *r, int64_t now);
void contact_tick(struct replication *r, int64_t now);

/* ---- gone.c ---- */
void gone_refused(struct replication *r, uint64_t peer, int64_t now); /* its address refuses connections */
void gone_tick(struct replication *r, int64_t now);

/* ---- tell.c ---- */
bool tell_is_heard(struct replication *r, uint64_t from);
void tell_heard(struct replication *r, uint64_t from, struct slice bytes);
void tell_tick(struct replication *r);

/* ---- space.c ---- */
/* Does a majority of voters lack disk space? The leader knows, and tells the others with its polls. */
enum { SPACE_UNKNOWN, SPACE_THERE, SPACE_LACKS };
uint8_t core_space_tell(struct replication *r);
void core_space_told(struct replication *r, uint8_t space);
void core_space_tick(struct replication *r);
/* Is there too little space for this command, packed, with or without its id? forwarded: by another node, to this one as
 * leader. */
bool core_space_refuses(struct replication *r, struct slice command, bool forwarded);

/* ---- reports.c ---- */
void reports_start(struct replication *r);
void reports_refresh(struct replication *r); /* replication_health shows a change of members or settings at once */
void reports_send(struct replication *r);    /* now, because something has changed */
void reports_peer_up(struct replication *r, struct peer *p, struct link *l, uint64_t incarnation);
void report_heard(struct replication *r, struct peer *p, struct slice payload);
bool report_is_fresh(const struct peer *p, int64_t now);
/* Its round trips take so long that operators' commands do not wait for it. */
bool peer_is_distant_standby(const struct peer *p, int64_t now);
struct serving_member serving_member_of_peer(const struct peer *p, int64_t now);
/* This node is the first, and r->peers follow in their order. */
void serving_view_collect(struct replication *r, int64_t now, struct serving_view *c);

/* ---- slow.c ---- */
void slow_beat(struct replication *r, int64_t now, int64_t late_ms); /* late_ms: how late the thread woke for it */
void slow_report(struct replication *r, struct report *out);
void slow_problems(struct replication *r, struct conditions *out);
/* From its last report, for a peer that is too slow to answer itself. */
void slow_reported_problems(const struct peer *p, int64_t now, struct conditions *out);
int64_t slow_disks_ms(const struct replication *r); /* the write latency of the slowest voter */
bool slow_link_is_slow(const struct peer *p, int64_t now);
bool slow_body_link_is_stalled(struct replication *r, const struct peer *p, int64_t now);
/* It has no fewer good links than this node. */
bool slow_is_well_connected(const struct replication *r, const struct peer *p, int64_t now);
/* As leader: a voter that has had more good links than this node for some seconds; 0: none. */
uint64_t slow_better_leader(struct replication *r, int64_t now);

/* ---- elections.c ---- */
void elections_turn(struct replication *r);
void elections_heard(struct replication *r, const struct raft_message *m); /* before libraft sees it */
void elections_sent(struct replication *r, const struct raft_message *m);
void elections_peer_up(struct replication *r, uint64_t id);

/* ---- zone_rule.c ---- */
bool zone_rule_is_enforced(const struct replication *r);
void zone_rule_load(struct replication *r, struct store_view *v);
void zone_rule_recall(struct replication *r, struct store_view *v, struct peer *p); /* its zone, as recorded */
/* Stands for the disks that a body must be on: body_put.voters. */
uint64_t zone_rule_token(struct replication *r);
void zone_rule_turn(struct replication *r);
void zone_rule_tick(struct replication *r, int64_t now);
void zone_rule_told(struct replication *r, uint64_t index, bool away); /* by the leader */
void zone_rule_index_told(struct replication *r, uint64_t index);
/* As leader: brings one record up to date. False: all are. */
bool zone_rule_records(struct replication *r, struct store_view *v, int64_t now);

/* ---- zone_barrier.c ---- */
void zone_barriers_turn(struct replication *r);
void zone_barriers_cancel(struct replication *r);

/* ---- lag.c ---- */
void lag_load(struct replication *r, struct store_view *v);
void lag_tick(struct replication *r, int64_t now);
void lag_beat(struct replication *r, int64_t now);
void lag_report(struct replication *r, struct report *out);
struct lag lag_of_peer(const struct replication *r, const struct peer *p, int64_t now);
struct lag lag_of_self(struct replication *r, int64_t now); /* as the leader sees it */
bool lag_record(struct replication *r, int64_t now);        /* as zone_rule_records */

/* ---- status.c ---- */
void status_init(struct replication *r);
bool status_is_listening(struct replication *r);
void status_peer_poll(struct replication *r, struct peer *p, unsigned timeout_ms); /* unless one is under way */
void status_poll(struct replication *r);                                           /* every peer's, for membership */
void status_self_fill(struct replication *r, struct member_status *m);
void status_asked(struct replication *r, const struct link *l, struct origin o, struct slice payload);
void status_digest_asked(struct replication *r, struct origin o, struct slice payload);
/* The marker that a LINK_DIGEST of index 0 (or a local request: inbound 0) asked for is in the log. */
void status_marker_done(struct replication *r, struct origin o, uint64_t index);
void status_applied(struct replication *r, int64_t now);
void status_now_update(struct replication *r);
uint64_t status_lost(const struct replication *r); /* of the bodies missing here: nobody has them. Any thread */
void status_count(struct replication *r, uint64_t *counter); /* one of r->now */
void status_cancel(struct replication *r);

#endif
