/* Which protocols a user may log in with (mailctl user protocols, mailctl domain protocols). Any thread. */
#ifndef NODE_AUTH_PROTOCOLS_H
#define NODE_AUTH_PROTOCOLS_H

#include "store/attributes.h"

/* An attribute of an account or a domain for each protocol: "on" or "off". */
#define PROTOCOL_ATTRIBUTE_PREFIX "protocol."

struct login_protocol {
    const char *name; /* for operators */
    const char *attribute;
    const char *session; /* session_ops.protocol */
    /* NULL, or the protocol whose switch applies while this one has none, and whose app passwords are valid for this one too. */
    const struct login_protocol *follows;
};
/* Ends with name NULL. The order is stored (activity.h). */
extern const struct login_protocol login_protocols[];
/* Those, and webmail: JMAP and DAV with a web login. It is no scope of app passwords, and has no activity of its own. Ends with NULL. */
extern const struct login_protocol *const protocol_switches[];
#define PROTOCOL_WEBMAIL "webmail"
/* The one with this attribute, or NULL. */
const struct login_protocol *protocol_switch_find(struct slice attribute);
/* For sets of protocols: bit i is login_protocols[i]. session: session_ops.protocol; 0 if it is none of them. */
unsigned login_protocol_bit(const char *session);
/* The same, together with the bit of the protocol that it follows. */
unsigned login_protocol_scopes(const char *session);

struct protocol_state {
    bool off;
    const char *set_by; /* "user", "domain", "default", or the name of the protocol that it follows */
};
/* A user's own setting overrides the domain's. */
struct protocol_state protocol_state_of_user(struct store_view *v, const struct store_account *a,
                                             const struct login_protocol *p);
struct protocol_state protocol_state_of_domain(struct store_view *v, struct slice domain,
                                               const struct login_protocol *p);
/* session: session_ops.protocol. */
bool protocol_is_off(struct store_view *v, const struct store_account *a, const char *session);

#endif
