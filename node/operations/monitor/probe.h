/* The built-in probe: it uses the mail service as a user does, and calls the heartbeat URL while that works.
 *
 * While the setting `probe` is on, every member that serves clients and is not in probe.except probes once in every interval, with
 * or without a quorum. There is no election, so the loss of a node leaves no gap. Intervals begin at multiples of their length in
 * the cluster's time, and every node's sample of an interval has the same time_ms.
 *
 * One node's failure may be that of its own network. So a protocol was up in an interval if any node found it up; otherwise down
 * if any found it down; otherwise it was not measured. That is the maximum of enum probe_state.
 *
 * A success that stayed on the node's own machine counts for neither samples nor the heartbeat while another node is a witness.
 *
 * A check that has never passed (probe_passes.h) may fail because of the network, or reach another server. Its failure is a notice,
 * and samples leave the protocol out. No check logs in before the server has named this cluster (protocol/cluster_tag.h).
 *
 * Main thread, including all callbacks. */
#ifndef NODE_MONITOR_PROBE_H
#define NODE_MONITOR_PROBE_H

#include "node/core/runtime/services.h"

enum probe_protocol { PROBE_SUBMISSION, PROBE_IMAP, PROBE_POP3, PROBE_HTTPS, PROBE_SMTP, PROBE_DAV, PROBE_PROTOCOLS };
enum { PROBE_FIRST_PROTOCOLS = PROBE_SMTP }; /* those that clients log in to */
enum probe_state { PROBE_NOT_MEASURED, PROBE_DOWN, PROBE_UP };
enum { PROBE_REASON_MAX = 200 };

static inline const char *probe_protocol_name(enum probe_protocol p)
{
    return (const char *const[]){"submission", "imap", "pop3", "https", "smtp", "dav"}[p];
}

struct probe_sample {
    int64_t time_ms;     /* the start of the interval (replication_clock_ms) */
    int64_t interval_ms; /* whole seconds */
    bool public_address; /* false: through an inner address or the node's own listeners; a report must say so */
    bool cut_off;        /* this node had no contact with a majority */
    bool is_repeat;      /* set by the uptime recorder: the clocks were set back, and this time has passed before */
    struct probe_result {
        enum probe_state state;
        char reason[PROBE_REASON_MAX]; /* printable ASCII; empty if the protocol is up, or is not probed at all */
    } results[PROBE_PROTOCOLS];
};

static inline bool probe_sample_has(const struct probe_sample *s, enum probe_state state)
{
    for (unsigned p = 0; p < PROBE_PROTOCOLS; p++)
        if (s->results[p].state == state)
            return true;
    return false;
}

struct config;
struct json_t;
struct loop;
struct metrics;
struct probe;
struct tls;

struct probe *probe_new(struct services *s, const struct config *c, struct tls *tls, struct loop *loop,
                        struct metrics *m);
/* A few times a second, on a member. serving: this node's listeners are open. */
void probe_tick(struct probe *p, const struct replication_now *now, bool serving, struct conditions *problems);
void probe_stop(struct probe *p);  /* before replication stops; no tick may follow */
void probe_free(struct probe **p); /* after the loop has ended */

/* Has this node's last round submitted a message and read it? False while the node does not probe. */
bool probe_works(const struct probe *p);
/* Did that round leave this machine? */
bool probe_is_witness(const struct probe *p);
/* Did that round show that mail can be sent, received and read, as far as those checks have ever passed? */
bool probe_sees_service(const struct probe *p);
/* For mailctl status: adds a notice about the checks that have never passed. */
void probe_conditions(const struct probe *p, struct conditions *out);

struct probe_report {
    struct probe_sample sample; /* with the failures of checks that have never passed */
    bool accepts_self_signed;
    struct {
        char server[600]; /* for people; empty if the protocol was not probed */
        int64_t ms;
        bool has_passed; /* in this round, or ever before */
        bool is_paired;  /* a paired cluster answered, where the probe cannot log in */
    } details[PROBE_PROTOCOLS];
};
/* At least one protocol is up, and none has failed. */
bool probe_report_is_good(const struct probe_report *report);
/* Asks for a round now, and returns its number. */
uint64_t probe_request(struct probe *p);
/* That round's report or a later one, valid until the next tick. NULL: it has not ended yet. */
const struct probe_report *probe_report(const struct probe *p, uint64_t round);

/* Gets this node's samples, at most one for each interval, and in order unless the clock is set back. A sample comes when its
 * round has ended, up to 30 seconds after it began. A slow round does not delay the start of the next one. */
typedef void probe_observer(void *arg, const struct probe_sample *sample);
void probe_observe(struct probe *p, probe_observer *observer, void *arg); /* one observer; NULL: none */

/* Is a heartbeat URL set? Its ID is the same on every node, and changes with the URL. */
bool probe_heartbeat_id(struct probe *p, char *id, size_t size);
/* Is this node configured to leave the probe, and so the heartbeat, to the others? */
bool probe_is_exempt(const struct probe *p);
/* Calls the heartbeat URL, which must be set, unless the probe is off or failing, which is an error. error: NULL on success; it
 * never contains the URL. `done` may be called before this returns. */
typedef void probe_heartbeat_done(void *arg, const char *error);
void probe_heartbeat_test(struct probe *p, probe_heartbeat_done *done, void *arg);

/* The system's CAs and those of [queue] ca_file, which the caller frees. This can take seconds on a slow machine. If either cannot
 * be read, certificates fail to verify, which is reported. Any thread. */
struct ssl_ctx_st *probe_trust_load(const struct config *c);
/* Does this node have only generated certificates? */
bool probe_is_self_signed(struct tls *tls);

#endif
