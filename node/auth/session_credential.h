/* Which credential a session logged in with, and whether it still admits the session. Any thread. */
#ifndef NODE_AUTH_SESSION_CREDENTIAL_H
#define NODE_AUTH_SESSION_CREDENTIAL_H

#include "protocol/backend.h"
#include "store/store.h"

enum credential_kind {
    CREDENTIAL_LOCAL_PASSWORD,
    CREDENTIAL_DIRECTORY_PASSWORD,
    CREDENTIAL_APP_PASSWORD,
    CREDENTIAL_TOKEN,
};

struct session_credential {
    enum credential_kind kind;
    uint64_t id;      /* app_password_id, or directory_password_version */
    uint32_t expires; /* of an app password */
};

/* A session keeps its credential in its login_proof. For a local password that is the name in the authentication cache
 * (known.h), which a live session renews. No other kind may be renewed, so the proof holds the fields above instead. */
struct login_proof session_credential_pack(const struct session_credential *c);
struct session_credential session_credential_unpack(const struct login_proof *p);

/* Does a directory check this account's password? Then *config_r, unless NULL, is the domain's ATTRIBUTE_LDAP. */
bool account_uses_directory(struct store_view *v, const struct store_account *a, struct slice *config_r);
/* Changes when the directory reports a new password, or the account is linked to another entry. */
uint64_t directory_password_version(struct store_view *v, uint64_t account);
/* Changes with the account's password, whether it is local or in a directory, and when its hash is replaced. */
uint64_t account_password_version(struct store_view *v, const struct store_account *a);

/* NULL, or why a mail session with this credential must end (static text). Updates c->expires. protocol: session_ops.protocol;
 * now: seconds since the epoch. */
const char *session_credential_revoked(struct store_view *v, uint64_t account, const char *protocol,
                                       struct session_credential *c, uint32_t now);

#endif
