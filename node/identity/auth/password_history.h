/* Which passwords a directory has accepted for an account, and which of them are still in use. It tells a new password from the
 * present one, so that the connections and cached logins of the old one can end. Pure. Times are seconds since the epoch.
 *
 * The attribute is a u32 generation, followed by the sealed form (node/core/cluster/sealed.h) of password_history_write. The generation
 * is part of credential_version, so a higher one ends everything that logged in with a directory password before. */
#ifndef NODE_AUTH_PASSWORD_HISTORY_H
#define NODE_AUTH_PASSWORD_HISTORY_H

#include "base/buf.h"

#define PASSWORD_HISTORY_ATTRIBUTE "directory.passwords"

enum {
    PASSWORD_HISTORY_MAX = 8,
    /* Active Directory and Samba accept the previous password for an hour by default. */
    PASSWORD_GRACE_S = 3600,
};

struct accepted_password {
    uint16_t check; /* 16 bits of a slow hash: enough to notice a change, too few to identify a password */
    uint64_t stamp; /* credential_check.password_stamp when it came into use */
    bool in_use;
};

struct password_history {
    uint32_t generation;
    uint32_t replaced; /* when a password last replaced others */
    bool returned;     /* that password had been in use before */
    unsigned n;
    struct accepted_password all[PASSWORD_HISTORY_MAX]; /* in the order in which they came into use */
};

/* Of the attribute's value; 0 if it is empty. */
static inline uint32_t password_history_generation(struct slice value)
{
    return value.n >= sizeof(uint32_t) ? get_le32(value.p) : 0;
}
/* Without the generation. */
void password_history_write(const struct password_history *h, struct buf *out);
/* Text that is empty or unreadable gives a history without passwords. */
struct password_history password_history_read(uint32_t generation, struct slice text);

bool password_history_in_use(const struct password_history *h, uint16_t check);
/* The directory has accepted a password that is not in use. False: it is the previous one in its grace period and must be refused;
 * the history is unchanged. */
bool password_history_accept(struct password_history *h, uint16_t check, uint64_t stamp, uint32_t now);
/* The directory has refused a password that is in use. */
void password_history_refuse(struct password_history *h, uint16_t check);

#endif
