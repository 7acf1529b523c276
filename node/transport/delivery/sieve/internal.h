/* The state of a Sieve delivery, shared by the files of this module. It belongs to the compute pool while the job runs, and
 * otherwise to the session's worker. The worker itself evaluates as long as every step is short (see `on_loop`).
 *
 * A *visit* is the evaluation of one account's scripts on one message: one run, or one for each RCPT address if the scripts read
 * that. Each recipient with scripts has a root visit. Mail that a visit sends to another local account with scripts causes a
 * further visit, whose effects are nested in that send:
 *
 *   Deliver ─ effects (ann) ─┬─ store
 *                            └─ send: redirect ─ Deliver ─ effects (bob) ─ send: vacation ─ Deliver ─ enqueue */
#ifndef NODE_DELIVERY_SIEVE_INTERNAL_H
#define NODE_DELIVERY_SIEVE_INTERNAL_H

#include "base/lru.h"
#include "node/core/sandbox/session.h"
#include "node/transport/delivery/sieve/blob.h"
#include "node/transport/delivery/sieve/delivery.h"
#include "node/transport/delivery/sieve/overlap.h"
#include "node/transport/delivery/sieve/sequence.h"
#include "protocol/admin/tzif.h"
#include "protocol/sieve/compose.h"
#include "store/command.pb-c.h"

enum {
    VISITS_MAX = 32, /* for one recipient; further local accounts get the mail without their scripts */
    VISIT_DEPTH_MAX = SIEVE_DEPTH_MAX - 2,
    EDITED_COPIES_MAX = 4, /* for one recipient */
    ACTION_KINDS = SIEVE_DUPLICATE + 1,
};

struct sieve_service {
    struct lru cache; /* cache.h */
    struct counter *runs, *errors;
    struct counter *actions[ACTION_KINDS];
};

/* A message of the plan. */
struct plan_body {
    struct sieve_blob blob;
    unsigned number;         /* in Deliver.sieve_bodies, from 1; 0: the message that arrived */
    struct body_hash header; /* of an edited copy: recipients with the same edits share it */
    unsigned inline_bytes;   /* 0: it is replicated ahead of the command */
    struct body_put put;
    struct sieve_delivery *delivery;
};

/* An action, and where its outcome is in the result. */
struct visit_action {
    enum sieve_action_kind kind;
    struct slice text; /* for the trace; empty if that is off */
    const char *note;  /* static. If set, this is the outcome */
    int store, send;   /* index in the effects, or -1 */
    unsigned run;      /* of the visit, from 0 */
    bool by_operator;
    bool failed;           /* sieve_action.failure */
    bool confined;         /* a fileinto that has become a keep, because the message is forged */
    bool covered;          /* a send that is left out, because its recipients get the message anyway */
    struct slice argument; /* the address of a redirect, the method of a notify, or the reason of a reject */
    struct slice reply;    /* of a reject: the text of the SMTP reply for the address of its run */
};

struct visit {
    unsigned target; /* index in write->accounts of the recipient that it all started with */
    uint64_t account;
    struct plan_body *body;
    struct slice from, to, user;
    bool junk, sender_verified;

    struct visit *parent; /* NULL: a root */
    size_t send;          /* which of the parent's sends caused it */
    bool redirected;      /* that send is a redirect, not a generated message */
    unsigned depth;
    const struct plan_body *generated; /* the message that a script generated, if this one stems from it */
    enum fate *fate, own_fate;
    unsigned runs;  /* that have ended */
    bool passes_on; /* one of them redirects */

    Merlion__SieveEffects *effects; /* NULL: it has not run, or no script applies */
    size_t position;                /* of the effects in their Deliver */
    bool plain;                     /* they are those of a delivery without scripts, so the command omits them */
    struct visit_action *actions;
    size_t action_n;
    struct slice *errors; /* runtime errors with their origins */
    size_t error_n;
    struct slice warning;   /* for the trace: a limit hid a part of the message from the user's script */
    struct slice rejection; /* the text of the SMTP reply */
    bool quarantined;       /* a keep goes to Junk */
    bool operator_acted, operator_read_recipient; /* of the operator's scripts, in any run */
    unsigned reported; /* a bit for each enum sieve_position whose failure has been reported to its owner */
    const Merlion__SieveResult *result;
};

/* The run of the current visit. */
struct evaluation {
    struct sieve_sequence sequence;
    struct sieve_view *view;
    struct sieve_run *run;
    struct parser_session helper;
    bool included_personal;
};

struct sieve_delivery {
    struct sieve_delivery_config config;
    sieve_delivery_done *done;
    struct services *services;
    struct compute_job job;
    struct store_view *store; /* during a piece */
    int64_t now_ms, piece_end_us;
    bool on_loop;    /* this piece runs on the event loop. It stops before a step that could take long, */
    bool needs_pool; /* and sets this */
    bool tracing;
    bool has_zone;
    struct tzif zone; /* the setting time_zone, read when a script first needs it */
    int status;
    uint64_t steps; /* of all runs so far */
    struct plan_body original;
    struct overlap overlap;
    struct recipients *recipients; /* scratch space of send.c */

    /* the plan */
    struct arena arena;
    unsigned first, next, end; /* indexes in write->accounts */
    struct visit **visits;
    size_t visit_n, visit_cap, visited;
    struct plan_body **bodies;
    size_t body_n, body_cap, built;
    struct plan_size {
        size_t weight, command_bytes;
        uint64_t body_bytes;
    } size;
    bool in_root; /* write->accounts[next] is being evaluated; its visits and bodies begin at: */
    size_t root_visit, root_body;
    unsigned edited_n;
    bool needs_original; /* delivery_target.needs_original, until it is done */
    bool needs_mark;     /* the same for delivery_target.impostor */
    struct evaluation evaluation;
    unsigned puts; /* in progress */
};

/* plan.c. False: the plan is complete, has failed, or continues on the pool in the turn of write->accounts[next]. */
bool plan_step(struct sieve_delivery *d);
/* Returns NULL if the recipient has used up its visits. */
struct visit *plan_visit_add(struct sieve_delivery *d, struct visit *parent);
/* A copy of the n items in the arena, with room for `more`. */
void *plan_array_grow(struct sieve_delivery *d, const void *items, size_t n, size_t more, size_t size);
struct plan_body *plan_body_add(struct sieve_delivery *d);
/* The current visit's message with that many header edits. */
struct plan_body *plan_body_edited(struct sieve_delivery *d, const struct visit *v, uint32_t edits);
/* The same for a redirect in which From must name the user. */
struct plan_body *plan_body_rewritten(struct sieve_delivery *d, const struct visit *v, uint32_t edits);
void plan_clear(struct sieve_delivery *d);
bool sieve_target_applies(struct store_view *v, const struct write *w, unsigned target);

/* evaluate.c. Does a bounded amount of work. True: the visit is over. */
bool evaluate_step(struct sieve_delivery *d, struct visit *v);
void evaluation_close(struct evaluation *e);

/* mailbox.c, with a view that is the account's. The name is in the arena; empty: it is invalid, or no mailbox has that use. */
struct slice mailbox_name_normalize(struct arena *a, struct slice name);
struct slice mailbox_with_use(struct store_view *v, struct arena *a, uint64_t account, enum special_use use);
enum special_use mailbox_use_parse(struct slice attribute);
/* Whether the account can file into the mailbox. use_r: its special use. */
bool mailbox_accepts(struct store_view *v, struct slice name, enum special_use *use_r);
/* Appends the value of an annotation (RFC 5464), if IMAP would show it to the account. */
bool mailbox_annotation(struct store_view *v, uint64_t account, struct slice name, struct slice entry,
                        struct buf *value);

/* effects.c. Whether effects_add takes only a few lookups for this result. */
bool effects_are_cheap(const struct sieve_result *result);
/* NULL, or why this fileinto will fail. */
const char *effects_store_refusal(struct sieve_delivery *d, const struct visit *v, const struct sieve_action *a);
bool effects_by_operator(const struct evaluation *e, const struct sieve_origin *origin);
/* Adds the effects of one run to those of the earlier ones. effects_end follows the last. */
void effects_add(struct sieve_delivery *d, struct visit *v, const struct sieve_result *result);
void effects_end(struct sieve_delivery *d, struct visit *v, bool read_recipient);
/* Replaces all effects by a keep, because of this error. If that undoes an operator's script, the message is quarantined. */
void effects_fail(struct sieve_delivery *d, struct visit *v, const char *error);
/* Adds a keep with the operator's flags and header edits, unless there is a keep already. text: static, for the trace. */
void effects_keep(struct sieve_delivery *d, struct visit *v, const char *text);
/* In place of a run, for delivery_target.dropped. */
void effects_drop(struct sieve_delivery *d, struct visit *v, bool is_blocked);
/* Stores this version wherever the message would be stored as it arrived. */
void effects_body_set(struct sieve_delivery *d, struct visit *v, const struct plan_body *body);
Merlion__SieveKey *effects_key(struct arena *a, const uint8_t key[SIEVE_HASH_SIZE], uint32_t seconds);

#define SIEVE_ALREADY_ANSWERED "this sender has had a reply already"
#define SIEVE_TARGET_GONE "the address was removed or renamed after the rule was written"
#define SIEVE_MAY_NOT_SEND "the user may not send mail"
#define SIEVE_KEPT_AFTER_REJECTION "keep, because the target of a redirect rejected the message"
#define SIEVE_KEPT_AFTER_FAILURE "keep, because an action failed"

/* send.c. Each adds a send to the effects and returns NULL, or returns a static reason why not. A redirect to a group that
 * includes the user does both: the others get the message, and the user keeps it. One whose recipients all get the
 * message anyway returns NULL without a send. */
const char *send_redirect(struct sieve_delivery *d, struct visit *v, const struct sieve_action *a, bool by_operator,
                          bool is_only_copy);
const char *send_generated(struct sieve_delivery *d, struct visit *v, const struct sieve_action *a, bool by_operator,
                           bool junk);
/* NULL, or why send_redirect would send nothing. */
const char *send_redirect_refusal(struct sieve_delivery *d, const struct visit *v, const struct sieve_action *a,
                                  bool by_operator);
/* Adds a send that delivers the mail to INBOX of the account, or of the address if account is 0, unless that has been done
 * with this key within its lifetime. */
void send_once(struct sieve_delivery *d, struct visit *v, uint64_t account, struct slice address,
               const struct sieve_mail *mail, Merlion__SieveKey *key);

/* error_notice.c. Adds at most one send, which tells the owner of the script about the fault at this origin, or without one
 * about SIEVE_TARGET_GONE. */
void error_notice_add(struct sieve_delivery *d, struct visit *v, const struct sieve_origin *origin,
                      const struct sieve_fault *fault);

#endif
