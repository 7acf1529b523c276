/* How a mail session remembers its credential, and where an account's password is kept. Any thread. */
#ifndef NODE_AUTH_SESSION_CREDENTIAL_H
#define NODE_AUTH_SESSION_CREDENTIAL_H

#include "node/identity/auth/admission.h"
#include "protocol/backend.h"

/* A session keeps its credential in its login_proof. For a local password that is the name in the authentication cache
 * (known.h), which a live session renews. No other kind may be renewed, so the proof holds the kind and the version instead. */
struct login_proof session_credential_pack(const struct credential *c);
struct credential session_credential_unpack(const struct login_proof *p, uint64_t account);
/* credential_admit for an unpacked credential. The version of a web login is its id, and its switch is always webmail's. */
enum admission session_credential_admit(struct store_view *v, struct credential *c, const char *protocol,
                                        int64_t now_ms);

/* Does a directory check this account's password? Then *config_r, unless NULL, is the domain's ATTRIBUTE_LDAP. */
bool account_uses_directory(struct store_view *v, const struct store_account *a, struct slice *config_r);
/* Changes when the sync sees a new password stamp, or the account is linked to another entry. */
uint64_t directory_password_version(struct store_view *v, uint64_t account);

#endif
