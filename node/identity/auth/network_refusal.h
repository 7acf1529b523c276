/* An account's last login that was refused for its network, and the last one that was refused because it needs an app password. The
 * client is not told the reason, so it is kept for the operator. */
#ifndef NODE_AUTH_NETWORK_REFUSAL_H
#define NODE_AUTH_NETWORK_REFUSAL_H

#include "node/core/runtime/services.h"

#define NETWORK_REFUSAL_ATTRIBUTE "network-refusal"   /* the members below, in their order, with spaces between them */
#define PASSWORD_REFUSAL_ATTRIBUTE "password-refusal" /* the same */

struct network_refusal {
    uint64_t time_ms;
    uint64_t app_password; /* app_password_id; 0: another credential */
    uint64_t verified;     /* 1: the credential was right; 0: it was not checked */
    char scope[16], client[64];
};

/* Any thread. False: there is none. */
bool network_refusal_get(struct store_view *v, uint64_t account, struct network_refusal *r_r);
/* Stores it in the background, with the present time; a failure is ignored. On the thread of `home`. */
void network_refusal_record(struct services *s, struct task_queue *home, uint64_t account, struct network_refusal r);

/* The same for a right password in place of an app password. It is stored at most once an hour. */
bool password_refusal_get(struct store_view *v, uint64_t account, struct network_refusal *r_r);
void password_refusal_record(struct services *s, struct task_queue *home, uint64_t account, struct network_refusal r);

#endif
