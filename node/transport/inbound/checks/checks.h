/* Is mail from other servers what it says? What DNS and signatures tell of each message, and what follows for it.
 *
 *   checks_submit ──► SPF, keys, policy, filter: all asked at once ──► signatures ──► who answers for it ──► verdict ──► home
 *                          └── CHECKS_MS at most ────────────────────────────────────┘
 *
 * What DNS does not tell in time stays unknown, and refuses no mail. When it says nothing at all, nobody waits that long.
 *
 * A thread of its own, with a loop and a resolver; signatures are checked on the compute pool. */
#ifndef NODE_INBOUND_CHECKS_CHECKS_H
#define NODE_INBOUND_CHECKS_CHECKS_H

#include "node/transport/inbound/checks/new_body.h"
#include "base/crash.h"
#include "node/core/runtime/metrics.h"
#include "node/core/runtime/services.h"
#include "node/core/settings/settings.h"
#include "protocol/backend_delivery.h"
#include "protocol/dkim/dkim.h"

enum { CHECKS_MS = 10000, CHECKS_SILENT_MS = 2000 /* after SILENT_RUNS without any answer */ };

enum { CHECK_GREYS_S = 30 * 24 * 3600 }; /* services.greys keeps who sent unproven mail (grey.c) */

struct checks;
struct filter_call;
struct milter_call;

/* Whom a node asks; NULL: nobody, or the system's resolvers. */
struct checks_config {
    const char *resolvers;  /* as in io/dns.h */
    const char *filter;     /* rspamd */
    const char *controller; /* its worker that learns */
    const char *milters;    /* as in maild.conf */
};

/* A message, from checks_submit to `done` the thread's. All texts are the caller's, and stay. */
struct check {
    struct task task; /* set task.run: on home, when all is known */
    struct task_queue *home;
    uint64_t account;                 /* for whom dear work is done: its turns (compute.h) */
    const char *client, *helo;        /* its address, and what it called itself */
    const char *sender, *host, *id;   /* MAIL FROM; this server's name; the transaction, for the log */
    const char *user;                 /* of ours, whose mail it is. NULL: another server's */
    struct slice header;              /* as it came, */
    unsigned completed;               /* behind so many octets of ours */
    struct slice behalf_header;       /* as in struct backend_check */
    bool is_paired, binary;           /* the same */
    const struct dkim_bodies *bodies; /* ended */
    const struct slice *recipients;
    unsigned recipient_n;
    uint64_t body_n;                    /* octets behind the header. For a filter they are wanted piece by piece: */
    void (*body_next)(struct check *k); /* on the thread of checks: checks_piece follows, never inside of this call */
    bool body_again;                    /* then: from the front on. body_next sets it back */
    /* results */
    enum check_verdict verdict;
    bool sender_authenticated;         /* SPF or DKIM passed for the domain of MAIL FROM: it may be sent a bounce */
    bool author_authenticated, forged; /* as in struct backend_check */
    struct sender_verdict author;      /* the same */
    enum check_verdict verdict_if_allowed;
    bool scored;                  /* the spam filter gave a score, */
    double score;                 /* which is this */
    unsigned refused_n;           /* not 0: so many of the user's within an hour that he is to send nothing more */
    struct buf results;           /* a header field, with its CRLF; the caller's to close */
    char refusal[CHECK_TEXT_MAX]; /* for the sender's administrator */
    char summary[CHECK_SUMMARY_MAX];
    struct buf changed; /* the header as filters want it; the caller's to close. Empty: they left it as it came */
    size_t removed[CHECK_REMOVED_MAX]; /* where in that header fields begin that are to go */
    unsigned removed_n;
    struct new_body *new_body; /* from a milter, the caller's to free; NULL: the body is unchanged */
    /* ours */
    struct task submitted;
    struct crash_context crash; /* of the submitter */
    struct checks *checks;
    struct filter_call *filter;
    struct milter_call *milter; /* who wants the pieces; NULL: the other one */
    struct task piece;
    struct bytes *octets;
};

int checks_start(struct services *s, const struct checks_config *config, struct metrics *m, struct checks **c_r,
                 struct err_detail *e);
/* Any thread. */
void checks_submit(struct checks *c, struct check *k);
/* The next octets of its body; takes over the reference. NULL: they cannot be read. Any thread. */
void checks_piece(struct check *k, struct bytes *octets);
/* A user says what a message is (store_events): the filter learns it, if there is one. Any thread, at once. */
void checks_judged(struct checks *c, uint64_t account, const struct body_hash *hash, bool junk);
/* "inet:127.0.0.1:7357 unix:/run/x.sock": 0, or ERR_INVALID. Pure. */
int checks_milters_check(const char *milters);
struct conditions;
/* Adds the most serious problem, if there is one, for mailctl status. Any thread. */
void checks_problem(const struct checks *c, struct conditions *out);
enum filter_kind { FILTERS_RSPAMD, FILTERS_MILTERS, FILTERS_SCANNERS /* the milters that mail waits for */ };
/* Any thread. The first asks whether these filters answer. The second returns the steady time at which the slowest last did, or 0
 * if there is none. */
void checks_filters_probe(struct checks *c, enum filter_kind kind);
int64_t checks_filters_answered_ms(struct checks *c, enum filter_kind kind, bool *is_silent_r);
/* Does filter.spam_milters name the milter, which is written with or without "inet:"? Any thread. */
bool checks_is_spam_milter(struct store_view *v, struct slice milter);
/* Applies filter.test; call it every few seconds. Adds this node's notices. Any thread. */
void checks_filter_tests_update(struct checks *c, struct conditions *out);
/* Does the spam filter let its test pattern pass? A virus scanner that does so counts as silent. Any thread. */
bool checks_filter_misses_pattern(struct checks *c);
/* Is all inbound mail deferred, because a filter is not responding? Any thread; c may be NULL. */
bool checks_defer_all(struct checks *c);
/* What is under way ends as if DNS were silent, and so does what comes after. When it returns the compute pool is not
 * needed any more. */
void checks_drain(struct checks *c);
void checks_free(struct checks **c); /* when nobody submits any more; NULL is fine */

/* ---- settings (cluster-wide, `mailctl settings set check.…`) ---- */

/* Is mail from that address checked? Any thread. */
bool checks_wanted(struct services *s, const char *client);
/* The same of users' own mail. */
bool checks_wanted_of_users(struct services *s);
/* Does check.trusted name the address or its network? The word "private" does not count. Any thread. */
bool checks_lists_as_trusted(struct services *s, const char *address);
/* The authserv-id that check.gateways has for the address, in the arena; empty if it has none. Any thread. */
struct slice checks_gateway_id(struct services *s, struct arena *a, struct slice address);
/* How much a client's network may do in an hour (traffic.c): true, and it counts. Any thread. */
bool checks_traffic(struct services *s, const char *client, enum traffic what);
/* So many different messages of a user that filters refuse, within an hour, stop his sending; 0: never. */
unsigned checks_stop_after(struct services *s);

/* Upper limits and validators for protocol/admin/settings.def. The validators do not use the view. */
enum { CHECK_STOP_MAX = 1000, CHECK_GREYLIST_MAX_S = 3600, CHECK_TRAFFIC_MAX = 1000000 };
setting_validator networks_setting_check, gateways_setting_check, except_setting_check, lists_setting_check,
    filter_test_setting_check, spam_milters_setting_check;

#endif
