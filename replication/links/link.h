/* The link to another node: TLS 1.3 with certificates that the other side knows (identity/trust.h), then length-prefixed
 * frames.
 *
 * Each node dials every other one twice: CONTROL (Raft, forwarded commands, read index) on the core loop, BULK (bodies,
 * state transfer) on the bulk loop. A request goes over the connection that its sender dialled; the answer comes back
 * on it. Two listeners on two ports, so that each loop accepts its own: CONTROL on the peer port, BULK on the peer port
 * + 1.
 *
 * Before the certificate was found to be a member's nothing of what the peer sends is parsed. The hello (first frame each
 * way, the dialler's first; frame.h): magic "MRLN", link version min, max, class, cluster id, node id, instance,
 * format max, build version text, incarnation. The node id must be that of the certificate's member, the cluster id ours; the
 * listener's ok() decides on the rest (another instance under the same id, a build that is too old). A joining node has
 * neither id yet: it proved its token, and all it may do is LINK_JOIN. A member that was given up as lost is told ERR_STALE,
 * and its hello is not read. Frame: u32 length of what follows, u8 type, u8 flags (0), u16 zero, u64 request number (0: one-way), payload. */
#ifndef REPLICATION_LINKS_LINK_H
#define REPLICATION_LINKS_LINK_H

#include "base/buf.h"
#include "base/err.h"
#include "base/mem.h"
#include "replication/divert.h"
#include "replication/identity/identity.h"

#include <openssl/ssl.h>
#include <uv.h>

enum link_class { LINK_CONTROL = 1, LINK_BULK = 2 };
enum { LINK_VERSION = 1, LINK_FRAME_HEADER = 16, LINK_FRAME_MAX = 64 * 1024 * 1024 };

/* Frame types, all of them; payloads are drawn where they are encoded. */
enum link_frame_type {
    LINK_HELLO = 1,
    LINK_RAFT = 2,    /* control: an encoded raft_message (replication/raft/message.h) */
    LINK_FORWARD = 3, /* control: u64 boot, u64 seq, packed command -> LINK_ANSWER {i32 status, u64 index} */
    /* control: {u64 current term} -> LINK_ANSWER {i32 status, u64 index} */
    LINK_READ_INDEX = 4,
    /* control: read index round: {u64 term, u8 no lease} -> LINK_ANSWER {u64 current term,
     * u8 promised (core/lease.c)} */
    LINK_TERM = 5,
    LINK_STATUS = 6,  /* control: -> LINK_ANSWER with a report (core/member_report.h) */
    LINK_DIGEST = 7,  /* control: {u64 index} wait until applied there -> LINK_ANSWER {i32 status, u64 index, digest} */
    LINK_MEMBER = 8,  /* control: a forwarded member_request */
    LINK_ANSWER = 9,  /* answers the request of that number */
    LINK_PING = 10,   /* both: liveness; answered with LINK_ANSWER */
    LINK_TELL = 11,   /* control: bytes for the other one's memory (replication_tell), whatever they mean */
    LINK_JOIN = 12,   /* control, of a joining node alone (core/join.c) */
    LINK_ROSTER = 13, /* control: who is a member, as the sender's state has it (core/roster.c) */
    LINK_KEPT = 14,   /* control: {u64 what I keep, u64 the most that you told me} (core/acked.c) */
    LINK_KEYS =
        15, /* control: the keys of secrets, as text -> LINK_ANSWER {u8 they are on disk, its own} (core/keys.c) */
    LINK_RIVAL = 16,      /* control: {u64 incarnation} -> LINK_ANSWER {u8 the receiver insists} (core/duplicate.c) */
    LINK_REPORT = 17,     /* control: a health report (health/report.h) */
    LINK_ZONE_INDEX = 18, /* control: {u64 index} from the leader (core/zone_rule.c) */
    LINK_MEMBER_REPORT = 19, /* control: core/member_report.h */
    LINK_BODY_PUT = 20,      /* bulk: a blob record -> LINK_ANSWER {i32 status} after it is durable */
    /* bulk: {hash, u64 from, u8 hot only} -> LINK_ANSWER {i32 status, u8 0, record}; {i32 0, u8 1, a piece} of a
     * large one. With hot only, the status of a body that is in the bucket is ERR_STALE */
    LINK_BODY_GET = 21,
    LINK_STATE_GET = 22, /* bulk: {u64 min index} -> LINK_STATE_PART* (same number), the last one says so */
    LINK_STATE_PART = 23,
    LINK_STATE_ACK = 24, /* bulk: {u64 bytes taken so far} for the LINK_STATE_GET of that number; ~0: no more, please */
    /* bulk: {u64 number, u64 octets before it, hash or zeros, a piece} of a large body -> LINK_ANSWER {i32 status}; the last one's after
     * it is durable. ERR_NOTFOUND: what came before is gone */
    LINK_BODY_PIECE = 25,
    LINK_BODY_DROP = 26, /* bulk: {u64 number}: no more of it comes */
};

struct link_hello {
    enum link_class class;
    uint64_t node_id, instance;
    uint64_t incarnation; /* of the process; 0: an earlier release, or a joining node */
    uint32_t format_max;
    char version[32];
    bool joins; /* not on the wire: it has no certificate, and node_id is its token's name */
};

struct link;
/* Any of them may be NULL. */
struct link_events {
    void (*up)(void *arg, struct link *l, const struct link_hello *peer); /* hello exchanged; frames may flow */
    /* A frame that is not an answer. payload is valid during the call. */
    void (*frame)(void *arg, struct link *l, uint8_t type, uint64_t request, struct slice payload);
    /* Once after each up, when the open requests have ended with ERR_CLOSED; outgoing links redial by themselves. */
    void (*down)(void *arg, struct link *l, int status, const char *why);
    void (*drained)(void *arg, struct link *l); /* the queue fell below STREAM_OUT_LOW */
};
enum { LINK_QUEUE_HIGH = 8 * 1024 * 1024 }; /* above, link_send refuses */

/* Outgoing (peer_id 0: whoever of the cluster is there): dials, and redials with backoff (50 ms .. 1 s, jittered) until
 * link_close. Pings a silent peer; a peer that answers nothing for dead_ms is down. */
struct link *link_dial(uv_loop_t *loop, const struct link_identity *id, enum link_class class, uint64_t peer_id,
                       const char *address, unsigned dead_ms, const struct link_events *ev, void *arg);
/* Outgoing: asked about the peer's hello before `up`, like a listener's ok(); not 0: hung up, and dialled again later.
 * Who answers at a member's address may be another instance under its id: a data folder that was set up anew, and
 * forgot what it voted for. */
void link_set_ok(struct link *l, int (*ok)(void *arg, const struct link_hello *peer), void *arg);
/* Outgoing: told of each attempt that ended before `up`: ERR_DENIED, ERR_CONFLICT, ERR_STALE, ERR_VERSION,
 * ERR_EXISTS, ERR_BUSY are the peer's own words, ERR_TIMEOUT is silence, the rest is the network's. The link may be closed in it. */
void link_set_failed(struct link *l, void (*failed)(void *arg, struct link *l, int status, const char *why), void *arg);
/* Accepted connections of one listener. ok(): may this peer connect? 0 or err.h (it is told why and closed).
 * accepted(): a link that is up; the receiver owns it and calls link_set_events, and link_close after its down. */
struct link_listener;
struct link_listener_events {
    int (*ok)(void *arg, const struct link_hello *peer);
    void (*accepted)(void *arg, struct link *l, const struct link_hello *peer);
};
int link_listen(uv_loop_t *loop, const struct link_identity *id, const char *address, enum link_class class,
                const struct link_listener_events *ev, void *arg, struct link_listener **l_r, struct err_detail *e);
void link_listener_divert(struct link_listener *l, struct divert divert);
void link_listener_close(struct link_listener **l);
unsigned link_listener_port(const struct link_listener *l); /* the one bound, when the address said 0 */
/* The payload of the frame that is being given, for longer than the call; a large one is not copied for that. */
struct bytes *link_keep(const struct link *l, struct slice payload);
void link_set_events(struct link *l, const struct link_events *ev, void *arg);

bool link_is_up(const struct link *l);
/* The present connection began with the lookup of a name, which has a time limit of its own. */
bool link_used_lookup(const struct link *l);
/* Another certificate may be the peer's by now, or none: goes down if so (outgoing: and dials again). */
void link_recheck(struct link *l);
uint64_t link_peer(const struct link *l);
uint64_t link_peer_incarnation(const struct link *l); /* of a link that is up */
uint32_t link_peer_format(const struct link *l);      /* likewise: the newest that its build knows */
int64_t link_seen_ms(const struct link *l);           /* steady clock of the last received byte, 0: never */
enum { LINK_DATA_BYTES = 4096 };                      /* more than pings and probes */
int64_t link_data_ms(const struct link *l);           /* the same, of so many bytes at once */
int64_t link_restored_ms(const struct link *l); /* identity_peer_restored_ms of the attempt that has just failed */
size_t link_queued(const struct link *l);
/* One-way frame. ERR_CLOSED when down, ERR_BUSY over LINK_QUEUE_HIGH (nothing is queued then). parts are copied. */
int link_send(struct link *l, uint8_t type, struct slice a, struct slice b);
/* Request with an answer within timeout_ms: status 0 and the payload, ERR_TIMEOUT, or ERR_CLOSED (link went down).
 * Never called before return. */
typedef void (*link_answer_cb)(void *arg, int status, struct slice payload);
int link_request(struct link *l, uint8_t type, struct slice a, struct slice b, unsigned timeout_ms, link_answer_cb cb,
                 void *arg);
/* The same, but timeout_ms counts from link_data_ms: on a narrow link the answer may be behind many others. */
int link_request_patient(struct link *l, uint8_t type, struct slice a, unsigned timeout_ms, link_answer_cb cb,
                         void *arg);
/* A request that is answered at once. It needs a full-sized packet, so it fails on a path that drops those. */
int link_probe(struct link *l, unsigned timeout_ms, link_answer_cb cb, void *arg);
/* Never ERR_BUSY: whoever serves requests bounds how many of them it has open. */
/* The same with a payload that is sent without being copied, behind a few bytes that are: takes a reference of its own. */
int link_request_bytes(struct link *l, uint8_t type, struct slice head, struct bytes *payload, unsigned timeout_ms,
                       link_answer_cb cb, void *arg);
int link_answer(struct link *l, uint64_t request, struct slice a, struct slice b);
/* A frame of a given request number, for streams of LINK_STATE_PART. */
int link_send_numbered(struct link *l, uint8_t type, uint64_t request, struct slice a, struct slice b);
void link_close(struct link **l); /* no event after it; pending requests end with ERR_CLOSED before it returns */

#endif
