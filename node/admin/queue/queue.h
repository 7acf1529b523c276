/* Between the files of the queue's verbs: a scan of all that the arguments of a call name. */
#ifndef NODE_ADMIN_QUEUE_H
#define NODE_ADMIN_QUEUE_H

#include "node/admin/admin.h"
#include "node/core/runtime/address.h"
#include "store/queue.h"

enum { QUEUE_IDS_MAX = 1000 };

extern const char *const queue_state_names[]; /* by enum queue_leg_state */

struct queue_filter {
    struct slice sender, recipient, domain, state;
    uint64_t user;           /* whose address the sender is, whatever he wrote as; 0: nobody here */
    int64_t received_before; /* INT64_MAX: any */
    bool only_quarantined, without_quarantined;
    bool without_barred; /* with `user`: not the mail of another account that is locked or removed */
    const uint64_t *ids;
    size_t id_n;
};

struct queue_found {
    uint64_t id;
    uint32_t legs;
};

struct queue_scan {
    struct compute_job job;
    struct admin_call *call;
    struct queue_filter filter;
    uint64_t ids[QUEUE_IDS_MAX];
    char recipient[ADDRESS_TEXT_MAX]; /* the text of filter.recipient */
    struct store_view *view;
    struct store_queue_item item; /* the present one */
    bool taken;                   /* a leg of this item matched */
    uint64_t limit, matched;
    json_t *rows;     /* of queue list; NULL: only ids are wanted */
    struct buf found; /* matching items: struct queue_found */
    bool spares_held; /* leave the waiting copies of users on legal hold out of `found` */
    uint64_t spared;
    bool shows_hold; /* the principal may know of the hold of one of those */
    int status;
    void (*done)(struct queue_scan *s); /* main loop; frees s */
};

/* NULL: the call has failed. done gets it on the main loop, and frees it. */
struct queue_scan *queue_scan_new(struct admin_call *c, void (*done)(struct queue_scan *s));
void queue_scan_start(struct queue_scan *s); /* on the compute pool */
void queue_scan_free(struct queue_scan *s);
/* Does the message belong to the principal's domains? Each recipient belongs to the alias or the forwarding user that led to it,
 * or else to the submitter (the queue has no aliases for submitted mail). All must be within reach: a row or a change would otherwise concern another domain too.
 * A copy that waits for room belongs to its account. */
bool queue_item_in_reach(struct store_view *v, const struct principal *p, const struct store_queue_item *item);
/* An argument of the call, "" without it. */

/* ---- values of answers: new references ---- */

json_t *queue_json_holder(struct store_view *v, uint64_t node);

/* The recipients of a leg as a principal sees them. For a copy that waits for room, that is the account. A confined principal sees
 * the targets of another domain's alias only as the address that was named. */
struct queue_recipients {
    json_t *list; /* NULL: only looked through */
    struct slice wanted;
    bool found;
    bool has_hidden;          /* the leg's replies and history must not be shown */
    struct slice destination; /* empty if it is hidden */
};
void queue_recipients_read(struct store_view *v, const struct principal *p, const struct store_queue_leg *l,
                           struct queue_recipients *to);

#endif
