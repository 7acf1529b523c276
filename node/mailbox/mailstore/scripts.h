/* The operations of protocol/backend_sieve.h, which documents them. */
#ifndef NODE_MAILSTORE_SCRIPTS_H
#define NODE_MAILSTORE_SCRIPTS_H

#include "protocol/backend_sieve.h"

int backend_scripts_list(struct backend *b, uint64_t account, void (*each)(void *arg, struct slice name, bool active),
                         void *arg);
int backend_script_get(struct backend *b, uint64_t account, struct slice name,
                       void (*found)(void *arg, struct slice text), void *arg);
int backend_script_room(struct backend *b, uint64_t account, struct slice name, uint64_t size, const char **reason_r);
const char *backend_script_forward_denied(struct backend *b, struct slice address);
bool backend_script_mailbox_accepts(struct backend *b, uint64_t account, struct slice name);
unsigned backend_script_redirects_max(struct backend *b);
void backend_script_write(struct backend *b, struct script_write *op);

#endif
