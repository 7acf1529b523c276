/* mailctl sender, the sender options of mailctl alias, and their fields in apply and export. Handlers run on the main loop, and the
 * functions for attribute_fields on any thread. */
#ifndef NODE_ADMIN_SENDER_POLICY_H
#define NODE_ADMIN_SENDER_POLICY_H

#include "node/admin/admin.h"
#include "node/transport/senders/entry.h"
#include "store/command.pb-c.h"
#include "store/lists.h"

/* ---- sender_entries.c ---- */
const char *sender_entry_field_read(const json_t *given, struct buf *out);
json_t *sender_entry_field_write(struct slice stored);

/* ---- list_senders.c ---- */
const char *list_senders_field_read(const json_t *given, struct buf *out);
const char *list_send_as_field_read(const json_t *given, struct buf *out);
/* Adds --senders and --send-as to the command, in the arena. False: the call has failed. */
bool admin_list_options_take(struct admin_call *c, struct arena *a, Merlion__AliasAdd *op);
/* Proposes only those attributes, for an alias that exists. */
void admin_list_options_propose(struct admin_call *c, struct arena *a, const Merlion__AliasAdd *op);
/* Adds the words of the given options to the present ones, or removes them, and ends the call as admin_propose_or_retry does. */
void admin_list_options_edit(struct admin_call *c, bool add, admin_handler *again);
/* Adds notes about the addresses in the given options that name nobody who could use them. */
void admin_list_options_warn(const struct admin_call *c, struct store_view *v, struct slice alias, json_t *data);
/* Adds "senders" and "send_as" to the row of an alias. Returns about how many bytes they take. */
size_t admin_list_options_show(struct store_view *v, struct slice alias, json_t *row);

#endif
