/* Inside of the room: a message on its way through the steps (run.c), each in a file of its own. */
#ifndef NODE_INBOUND_CHECKS_INTERNAL_H
#define NODE_INBOUND_CHECKS_INTERNAL_H

#include "io/dns.h"
#include "io/loop.h"
#include "node/transport/inbound/checks/checks.h"
#include "node/transport/inbound/checks/dmarc_results.h"
#include "node/transport/inbound/checks/list_entry.h"
#include "node/transport/inbound/checks/offenders.h"
#include "node/transport/inbound/checks/spf_dns.h"
#include "node/transport/inbound/filter/filter.h"
#include "node/transport/inbound/filter/milter.h"
#include "node/transport/inbound/filter/teacher.h"
#include "protocol/dmarc/dmarc.h"
#include "protocol/mime/text.h"

struct run;
enum { LISTS_MAX = 6, LIST_WORDS_MAX = 256 };
/* Questions at a time, besides those for keys: SPF's, DMARC's, the client's name, and to block lists. */
enum { REVERSE_ASK = 2, LIST_ASKS = 3, RUN_ASKS = LIST_ASKS + LISTS_MAX };

/* A question to DNS. */
struct ask {
    struct dns_lookup lookup;
    struct run *run;
    void (*got)(struct ask *q, const struct dns_answer *a);
};

enum dmarc_result { DMARC_NONE, DMARC_PASS, DMARC_FAIL, DMARC_TEMPERROR, DMARC_PERMERROR };

struct signature {
    struct ask ask;
    struct slice record; /* of its key */
    enum dkim_result result;
    const char *why;
};

/* What a block list says of the client. */
struct listing {
    struct list_entry entry;                                         /* in the run's arena */
    char zone[LIST_ZONE_MAX], name[LIST_ZONE_MAX + DNS_REVERSE_MAX]; /* name: that is looked up in it */
    bool listed;
    char words[LIST_WORDS_MAX]; /* the list's own */
};
/* And how it behaves. */
struct blocklist {
    char zone[LIST_ZONE_MAX];
    unsigned failures;                       /* in a row */
    int64_t rests_until_ms, proven_until_ms; /* steady; proven: it does not have everybody */
};

struct run {
    struct check *check;
    struct checks *all;
    struct list link;
    struct arena arena;
    struct compute_job job;
    unsigned step, open; /* parts of the step that are not done */
    int64_t begun_ms, step_ms;
    bool late;         /* in this step DNS is asked nothing more */
    bool asked, heard; /* DNS was asked, and said something */
    struct ask asks[RUN_ASKS];
    bool unfiltered;     /* a user's mail, which filter.users exempts */
    bool author_checked; /* a user's mail on behalf of another author */

    struct spf *spf;
    enum spf_result spf_result;
    struct dkim_signature signatures[DKIM_SIGNATURES_MAX];
    struct signature signed_by[DKIM_SIGNATURES_MAX];
    unsigned signature_n, verified_n;

    const char *author; /* the domain in From; "" when there is none, or not one */
    unsigned author_n;
    bool authors_unclear;
    bool author_bare;              /* readers see a mailbox without a domain in From */
    bool list;                     /* it came over a mailing list, as it says */
    struct dmarc_walk walk, other; /* of the author's domain, and of who may answer for him */
    const struct dmarc_record *policy;
    const char *policy_of;
    unsigned identity; /* 0: SPF's, then those of signatures */
    bool missing;      /* the author's domain is not in DNS */
    bool doubted;      /* DNS tells of the author's domain, but not of who is to answer for him */
    enum dmarc_result dmarc;
    enum dmarc_wish wish;
    unsigned draw;               /* for the policy's pct */
    enum check_verdict spoofing; /* for unauthenticated mail from a local domain, */
    const char *spoofed;         /* which is this one */

    struct listing listings[LISTS_MAX];
    const char *client_name; /* "": DNS has none for it that leads back */
    const char *reverse;     /* what became of looking for it, as RFC 8601 2.7.3 has it; NULL: it has no address */
    struct filter_call filter;

    struct milter_call milter;
    struct buf header;                   /* as that milter wants it */
    struct new_body *new_body;           /* what it has sent of a replacement body */
    unsigned milter_at;                  /* who is asked next */
    enum check_verdict milters;          /* what those so far want, the strictest, */
    char milter_words[FILTER_WORDS_MAX]; /* and why */
    bool milters_asked, milter_silent;   /* one had no answer */
    bool milter_objects;                 /* one asked to quarantine or reject it */
    struct sum_hasher seen;              /* the body of a user's mail, as filters read it */
};

enum { MILTERS_MAX = 8, MILTER_ADDRESS_MAX = 128 };

struct checks {
    struct loop loop;
    struct services *services;
    struct dns *dns;
    struct keyring *keys; /* of those who sign */
    struct dmarc_tally *dmarc_tally;
    struct filter *filter;   /* NULL: none */
    struct teacher *teacher; /* the same */
    struct milter *milters[MILTERS_MAX];
    unsigned milter_n;
    _Atomic uint64_t unscanned_bytes;   /* the size at which a scanner last failed the size test (scanners.c), */
    _Atomic int64_t unscanned_until_ms; /* and for how long that is reported; steady */
    struct offender offenders[OFFENDERS_MAX];
    uv_timer_t tick;
    struct list runs;
    struct blocklist lists[LISTS_MAX]; /* as the setting names them */
    _Atomic unsigned lists_silent;     /* a bit each: no list to this node's resolver */
    _Atomic uint64_t lists_mark;       /* of that setting */
    unsigned silent;                   /* messages in a row that heard nothing from DNS */
    _Atomic bool draining;
    uv_sem_t drained;
    struct task drain, stop;
    struct counter *verdicts[CHECK_REFUSE + 1];
    struct counter *limited[TRAFFIC_KINDS];
    struct histogram *seconds;
};

/* The steps, in their order. Each opens parts (run_part_begin) and returns; the next one begins when the last part ended. */
void step_ask(struct run *r);      /* authors.c: SPF, keys, the author's policy and the filter, side by side */
void step_verify(struct run *r);   /* signatures.c */
void step_align(struct run *r);    /* align.c */
void step_doubt(struct run *r);    /* the same: is a temperror the fault of DNS as a whole? */
void step_spoofing(struct run *r); /* spoofing.c */
void step_milters(struct run *r);  /* milters.c: one after the other, as each sees what those before it changed */
void step_decide(struct run *r);   /* verdict.c */

/* Of users' own mail (outgoing.c). */
void step_ask_filter(struct run *r);
void step_ask_on_behalf(struct run *r);
void step_decide_outgoing(struct run *r);

void run_part_begin(struct run *r);
void run_part_end(struct run *r);
/* The answer may come inside of the call when the run is late. */
void run_ask(struct run *r, struct ask *q, enum dns_kind kind, const char *name,
             void (*got)(struct ask *q, const struct dns_answer *a));

/* What step_ask is made of. */
void spf_begin(struct run *r);
void signatures_begin(struct run *r);
void author_begin(struct run *r);
void companion_begin(struct run *r);
void companion_ask(
    struct run *r); /* the same without the client's name; a part has begun for it. Without a filter it ends */
void lists_begin(struct run *r); /* lists.c */

/* Who answers for the message: 0 SPF's domain, 1 … those of signatures; p NULL: that one proved nothing. */
struct slice run_identity(const struct run *r, unsigned i);
enum dmarc_wish run_wish(const struct run *r);       /* of its policy, should it fail */
extern const char *const check_verdict_names[];      /* verdict.c */
enum check_verdict author_verdict(struct run *r);    /* the same: what DMARC and the settings ask for */
struct slice run_signed_header(const struct run *r); /* signatures.c: the header as the client sent it */
/* verdict.c: begins the summary of a junk verdict with its causes, as in "flagged=dmarc,filter ", for node/admin/mail/junk_reasons.c.
 * Returns the length. */
int flagged_write(struct run *r, enum check_verdict dmarc, enum check_verdict filter);
/* report.c */
extern const char *const dmarc_result_names[];
struct sender_verdict report_verdict(const struct run *r);
void report_results(const struct run *r, struct buf *out);
void report_refusal(const struct run *r, char out[CHECK_TEXT_MAX]);
void report_deferral(const struct run *r, char out[CHECK_TEXT_MAX]);
const char *report_dkim(const struct run *r); /* the best result of all signatures */

/* companion.c: what filters are told, and what the filter said */
struct filter_mail run_mail(const struct run *r); /* the header as it came */
/* It has too many parts or links for the filter, as any spam could, at no cost. */
bool companion_is_dodged(const struct run *r);
enum check_verdict companion_verdict(struct run *r);
enum check_verdict advice_verdict(enum filter_advice a);
const char *companion_action(const struct run *r); /* as it calls it, or why there is none */
void companion_report(struct run *r);              /* what it wants to have in the header, and not */
void companion_refusal(const struct run *r, char out[CHECK_TEXT_MAX]);

/* milters.c */
void milters_open(struct checks *c, const char *milters); /* checked before; NULL: none */
void milters_cut(struct checks *c);
void milters_close(struct checks *c);
const char *milters_word(const struct run *r); /* for the log and summary: what they want; "": there are none */
void milters_refusal(const struct run *r, char out[CHECK_TEXT_MAX]);
void milters_raise(struct run *r, enum check_verdict wants, const char *words); /* unless the verdict is that strict */
void milters_continue(struct run *r, bool silent); /* with the next milter; silent: the last one had no answer */

/* scanners.c */
bool scanners_are_required(struct services *s);                    /* the upgrade is finalized; any thread */
bool scanner_is_required(const struct checks *c, unsigned milter); /* mail waits for this one; any thread */
bool scanner_misses_structure(struct slice header);                /* a MIME field does not fit into a milter packet */
/* After the last milter has let the message pass. True: the test is under way, and milters_continue follows. */
bool scanner_size_test_begin(struct run *r);
#define INSTALLED_SCANNER "127.0.0.1:7359" /* by merlion-setup */

/* lists.c */
bool lists_are_silent(const struct checks *c);              /* one of them; any thread */
const struct listing *lists_strictest(const struct run *r); /* NULL: the client is on none */
void lists_refusal(const struct run *r, char out[CHECK_TEXT_MAX]);

/* spoofing.c */
void spoofing_refusal(const struct run *r, char out[CHECK_TEXT_MAX]);

/* grey.c */
bool grey_defers(struct run *r); /* it comes for the first time */
void grey_refusal(char out[CHECK_TEXT_MAX]);

/* traffic.c */
void traffic_metrics_open(struct checks *c, struct metrics *m);

/* settings.c */
bool setting_networks_have(struct slice list, const char *client); /* "private 192.0.2.0/24" */
bool setting_word_next(struct slice *rest, struct slice *word_r);  /* with blanks or commas between them */
bool setting_checks_mail(struct services *s);
bool setting_filter_defers(struct services *s); /* when the filter says nothing */
enum dmarc_obeying { OBEY_WISHES, OBEY_JUNK, OBEY_MARK };
enum dmarc_obeying setting_obeying(struct services *s, const char *author);

#endif
