/* Re-encrypts a moving domain's secrets: DKIM keys, TOTP secrets, and the credentials for LDAP and OIDC. They are in clear only in
 * memory and inside the link's TLS. Any thread. ERR_UNAVAILABLE: this node lacks the key of one. */
#ifndef NODE_MOVE_SECRETS_H
#define NODE_MOVE_SECRETS_H

#include "replication/replication.h"
#include "store/mirror.h"

struct mirror_secrets move_secrets_open(struct replication *r);
struct mirror_secrets move_secrets_seal(struct replication *r);

#endif
