/* Applies the senders of distribution lists (store/lists.h) and block and allow entries (match.h) to SMTP transactions: at RCPT as far
 * as the envelope decides, and again when the message is complete, then also looking for impostors (impostor.h). Any thread. */
#ifndef NODE_SENDERS_POLICY_H
#define NODE_SENDERS_POLICY_H

#include "node/transport/senders/colleague_names.h"
#include "protocol/backend_delivery.h"
#include "store/lists.h"

enum { GATE_LOOKUPS_LOOP = 2000, GATE_LOOKUPS_POOL = 1000000 };

/* The gate's address is in the arena. */
void sender_gate_init(struct list_gate *gate, struct store_view *v, struct arena *a,
                      const struct sender_identity *sender, unsigned lookups);
/* After `address` was expanded into r through the gate: sets r->list, or makes r a refusal. */
void sender_recipient_check(struct store_view *v, const struct list_gate *gate, struct slice address,
                            struct recipient *r);
/* Does an entry allow the sender for one of the first hundred targets of these recipients? For reports, not for delivery. */
bool sender_is_allowed_by_any(struct store_view *v, const struct sender_identity *sender,
                              const struct slice *recipients, unsigned recipient_n);
/* Screens some hundreds of accounts, or expands one list. True: there is more. */
bool sender_screen_step(struct store_view *v, struct colleague_names *names, struct sender_screening *s);

#endif
