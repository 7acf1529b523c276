/* The JMAP ids of accounts and mailboxes, which are the user's public ids (store/global_id.h). Parsers return the local id, or 0 as
 * jmap_id_parse does. On the thread of the view or call. */
#ifndef NODE_JMAP_PUBLIC_ID_H
#define NODE_JMAP_PUBLIC_ID_H

#include "protocol/jmap/id.h"

struct jmap_call;
struct store_view;

/* For the view's viewer. */
const char *jmap_account_id(struct store_view *v, uint64_t account, char text_r[JMAP_ID_SIZE]);
json_t *jmap_account_json(struct store_view *v, uint64_t account);
uint64_t jmap_account_parse(struct store_view *v, const char *text);

/* In the call's account. */
const char *jmap_mailbox_id(struct jmap_call *c, uint64_t mailbox, char text_r[JMAP_ID_SIZE]);
json_t *jmap_mailbox_json(struct jmap_call *c, uint64_t mailbox);
uint64_t jmap_mailbox_parse(struct jmap_call *c, const char *text);

#endif
