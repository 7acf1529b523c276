/* Between membership_request.c (how a request comes, waits and is answered) and membership_action.c (what it does). */
#ifndef REPLICATION_CORE_MEMBERSHIP_H
#define REPLICATION_CORE_MEMBERSHIP_H

#include "replication/core/core.h"

struct member_wait {
    struct task task;
    struct list item; /* of all open ones */
    struct list transfer;
    struct replication *r;
    struct member_request *m; /* NULL: another node's */
    struct origin origin;
    enum member_action action;
    int role;
    bool force;
    bool waits;           /* as leader: for its turn */
    int64_t deadline_ms;  /* as leader: steady clock */
    uint64_t term;        /* in which it was decided what to do */
    unsigned transfers;   /* that failed */
    char *name, *address; /* own copies; "" for none */
    uint8_t pins[STORE_PINS_MAX * STORE_PIN_N];
    size_t pins_n;
    char secret[TOKEN_SECRET_N + 1]; /* of the token that it makes */
    uint64_t id;
    uint64_t last; /* the highest id that was ever a member's or an invited node's, as far as the state tells */
    uint64_t serial;
};

/* Answers w, and frees it. text (NULL: the status's own) and token may be NULL. */
void member_request_finish(struct member_wait *w, int status, const char *text, const char *token);

/* A callback's argument: the request may have been answered by then. */
struct member_ask *member_ask_new(struct member_wait *w);
struct member_wait *member_ask_take(struct member_ask *a); /* frees a; NULL: it was */

/* Does what w asks for. This node leads, and its state has all that was committed when w came. */
void member_action_begin(struct member_wait *w);

extern const char member_leader_changed[];

/* ---- membership.c, for the files about zones and slow nodes ---- */

int membership_role_pinned(struct store_view *v, uint64_t id); /* by an operator; -1: none */
bool membership_heir_fit(const struct peer *p, int64_t now);
bool membership_status_is_fresh(const struct peer *p, int64_t now);
/* Proposes a setting as the leader's next record. An empty value removes it. */
void membership_record(struct replication *r, const char *name, const char *value);

/* ---- zones.c ---- */

/* How many vote in that member's zone, of those that are up. */
unsigned zone_voters(struct replication *r, uint64_t id);
/* Would voters be spread better if that standby took the place of one? And is that voter the one to go, when there is one
 * too many? */
bool zone_gains(struct replication *r, struct store_view *v, const struct peer *standby);
bool zone_spares(struct replication *r, struct store_view *v, const struct peer *voter);
/* Are the voters in exactly two zones? If they were, a zone whose votes standbys have taken during an outage still counts, until
 * its members are removed or pinned to another role. */
bool zone_layout_is_two(struct replication *r, struct store_view *v, bool was_two);
/* A member's place in leader.prefer: the lower, the better. */
unsigned zone_rank(struct replication *r, uint64_t id);
/* To whom the operator would rather have the lead go, now; 0: nobody. */
uint64_t zone_heir(struct replication *r, struct store_view *v, int64_t now);

#endif
