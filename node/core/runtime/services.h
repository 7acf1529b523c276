/* What the rooms of a node share. */
#ifndef NODE_RUNTIME_SERVICES_H
#define NODE_RUNTIME_SERVICES_H

#include "node/core/runtime/budget.h"
#include "node/core/runtime/compute.h"
#include "node/core/runtime/lanes.h"
#include "node/core/runtime/recent.h"
#include "node/core/runtime/rides.h"
#include "replication/replication.h"
#include "store/bodies.h"
#include "store/store.h"

enum { SERVICES_WORKERS_MAX = 64 };
struct answers;
struct attached;
struct calendar_service;
struct checks;
struct cold_index;
struct cold_source;
struct colleague_names;
struct debts;
struct guesses;
struct hashing;
struct imip_handler;
struct known;
struct known_table;
struct ldap_service;
struct login_counts;
struct oidc_service;
struct pairing;
struct parsers;
struct queue;
struct read_only;
struct relay;
struct secrets;
struct sieve_service;
struct storage;
struct texts;
struct tiering;
struct trace;
struct ways;
struct worker_backend;
struct mail_access;
struct names;

enum {
    LIMIT_NETWORK = 16,
    LIMIT_SENDING = 32,
    LIMIT_INTAKE = 48,
    LIMIT_PUSH = 52,
    LIMIT_RELAY = 56,
    LIMITS_MS = 24 * 3600 * 1000 /* the longest time that one is for */
};

/* What users may read without a quorum: the values of the setting quorum_loss.read. */
enum read_only_level { READ_ONLY_OFF, READ_ONLY_WEBMAIL, READ_ONLY_ALL };

/* What a node is made of. Made by main before the workers, freed after them. */
struct services {
    struct store *store;
    struct blob_log *blobs;
    struct replication *replication; /* NULL: no member */
    uint64_t given_up;               /* the cluster that goes on without this node (replication_given_up); 0: none */
    struct queue *queue;             /* NULL until the node is a member */
    struct checks *checks;           /* of mail from other servers */
    struct relay *relay;             /* for clients in relay.networks */
    struct compute *compute;
    struct compute *behind; /* an operator's bulk work: what the processors have left */
    struct recent *recent, *fronts, *orders;
    struct lanes *steps, *copies; /* these three: node/mailbox/mailstore/pace.h */
    _Atomic unsigned left_for_upkeep;
    struct answers *answers;
    struct sieve_service *sieve;
    struct colleague_names *colleague_names;
    struct hashing *hashing; /* of passwords; all else is compute's */
    unsigned password_cost;
    struct secrets *secrets;
    struct mail_access *access; /* how mail programs reach this node (node/transport/domain/access.h) */
    struct known *known;
    struct known_table *wrong; /* passwords that were not right, for an hour */
    struct guesses *guesses;
    struct debts *limits;          /* what was done of what may be done so often: by kinds that begin with LIMIT_… */
    struct names *greys;           /* who sent mail that nobody answers for (node/transport/inbound/checks/grey.c) */
    struct trace *trace;           /* what became of each message */
    struct texts *texts;           /* the index that searches use; NULL: there is none */
    _Atomic uint64_t texts_bytes;  /* its size on disk, as the indexer last counted it */
    struct attached *attached;     /* texts of attachments; NULL: there is no converter */
    struct cold_index *cold_index; /* node/mailbox/search/cold/cold_index.h */
    struct parsers *parsers;       /* node/core/sandbox/parsers.h */
    struct pairing *pairing;       /* node/pairing/link.h */
    struct ways *ways;             /* node/operations/balancers/ways.h */
    struct calendar_service *calendar;
    struct imip_handler *scheduling;
    struct login_counts *login_counts;
    struct ldap_service *ldap; /* node/identity/directory/credential.h */
    struct oidc_service *oidc;
    struct storage *storage;  /* node/mailbox/objectstore/storage.h; these three are NULL until the node is a member */
    struct tiering *tiering;  /* node/mailbox/objectstore/tiering.h */
    struct cold_source *cold; /* node/core/runtime/body_source.h */
    unsigned write_wait_ms;
    bool maintenance_off;     /* this node proposes no background Upkeep */
    struct budget *budget;    /* of messages that come in */
    _Atomic bool memory_full; /* new mail is refused (memory.h). Set by main */
    struct rides rides;
    _Atomic bool texts_counted;                           /* texts_bytes is valid: the indexer has run */
    _Atomic bool bodies_held;                             /* a backup is being taken: no body goes (janitor) */
    struct worker_backend *workers[SERVICES_WORKERS_MAX]; /* complete before mail flows; then fixed */
    unsigned worker_n;
    /* IDs of members on which the load balancers depend, or 0 (node/core/cluster/stop_risks.h). Set by main. */
    _Atomic uint64_t last_balancers[REPLICATION_MEMBERS_MAX], only_backends[REPLICATION_MEMBERS_MAX];
    struct {
        struct read_only *control;          /* node/operations/readiness/read_only.h, which sets the others */
        _Atomic enum read_only_level level; /* read it with services_read_only */
        _Atomic int64_t as_of_ms;           /* the cluster's time up to which this node has everything */
    } read_only;
};

/* Any thread. Is there anything that upkeep has to clear away? */
bool services_have_chores(const struct services *s);

/* Any thread. What this node serves now from its own state, because it has no quorum. */
static inline enum read_only_level services_read_only(const struct services *s)
{
    const enum read_only_level level = s->read_only.level;
    return level != READ_ONLY_OFF && s->replication && replication_contact_epoch(s->replication) == 0 ? level
                                                                                                      : READ_ONLY_OFF;
}

#endif
