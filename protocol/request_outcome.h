/* Sessions report whether the server has served a request, for the uptime report. They report nothing if the client is at fault:
 * a wrong password, an unknown recipient, a quota, a rate limit. On the session's thread. */
#ifndef PROTOCOL_REQUEST_OUTCOME_H
#define PROTOCOL_REQUEST_OUTCOME_H

struct session;

enum request_outcome { REQUEST_SERVED, REQUEST_FAILED };

typedef void request_observer(const struct session *s, enum request_outcome outcome);
/* One for the process. Before any session runs. */
void request_observer_set(request_observer *observer);
void request_report(const struct session *s, enum request_outcome outcome);
/* The same, but only while a user is logged in. Failed logins are counted where their cause is known (node/identity/auth/login.c). */
void request_report_of_user(const struct session *s, enum request_outcome outcome);

#endif
