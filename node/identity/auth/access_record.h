/* Adds what a session did to the access record (node/core/trace/access_log.h), with the names of its user, credential and mailbox.
 * Any thread. */
#ifndef NODE_AUTH_ACCESS_RECORD_H
#define NODE_AUTH_ACCESS_RECORD_H

#include "node/core/trace/access_log.h"
#include "node/identity/auth/admission.h"

struct session;

/* Is it KIND or KIND:NAME, with a kind that records can have? */
bool access_credential_is_known(struct slice text);
/* Sets who acts. protocol: a static string. */
void access_event_by(struct access_event *e, const struct credential *c, const char *protocol, const char *client);
/* Records an event in which that is set. */
void access_record(const struct services *s, const struct access_event *e);
/* The same for a command, which this audit note describes. */
void access_record_command(const struct services *s, struct access_event *e, struct note *audit);
/* access_event_by for a session. False: it is nullptr, or not logged in. */
bool access_event_by_session(struct access_event *e, const struct session *session);

#endif
