/* The audit records of administrative calls. Main thread.
 *
 *   call ─► (recorded first: "started") ─► handler ─► admin_propose: record and change commit together ─► end
 *
 * The end of a call is also written to the node's own files (node/core/trace), from which audit_upload.h replicates it unless the
 * replicated log has it already. All records of a call have one id, but for its low bits.
 *
 * Each actor has shares of the log (trace.h): when one for changes is used up, further changes are refused; when another one is, a
 * record says that further ones are dropped. */
#ifndef NODE_ADMIN_AUDIT_H
#define NODE_ADMIN_AUDIT_H

#include "node/admin/admin.h"
#include "node/core/runtime/proposal.h"
#include "node/core/trace/note.h"

/* 0, or the seconds until the principal has a share again for the record that the call needs. */
unsigned audit_share_wait_s(const struct admin_call *c);
/* Runs the handler of an authorized call, after recording its start if that must come first. May fail the call instead. */
void audit_call_run(struct admin_call *c, admin_handler *handler);
/* proposal_send, with the call's record attached. */
void audit_call_propose(struct admin_call *c, struct proposal *p, const Merlion__Command *command,
                        proposal_callback *done);
/* That command has taken effect. */
void audit_call_applied(struct admin_call *c);
/* The call ends, with the error `why` or with the result `data`. Both may be NULL. */
void audit_call_end(struct admin_call *c, const char *why, const json_t *data);

/* One of many changes that a call makes, recorded as the command that makes it alone. */
void audit_part_begin(const struct admin_call *c, const char *command, const char *const *words, size_t word_n,
                      struct note *part_r);
/* proposal_send, with the record n attached unless it is NULL. */
void audit_propose(const struct admin_call *c, struct note *n, struct proposal *p, const Merlion__Command *command,
                   proposal_callback *done);
/* why: NULL if it was done. */
void audit_part_end(const struct admin_call *c, struct note *part, const char *why);

/* Records that the principal was denied `command`, for which it would have to be allowed `verb`. */
void audit_denial(const struct admin_host *host, const struct principal *p, const char *address,
                  const struct admin_verb *verb, const char *command, const char *why);
/* Begins the record of what a user does with a web login, in the user's domain. Each command has its own share. */
void audit_login_begin(struct note *n, struct slice address, const char *command);
/* Adds a record that may be dropped. */
void audit_add_limited(const struct admin_host *host, struct note *n);
/* Does it change a setting with a "password="? If the value is refused, any word of it may be the password. */
bool audit_may_have_mistyped_secret(const struct admin_request *r);

/* Sets who acts in an event of the access record (node/identity/auth/access_record.h). protocol: a static string. Any thread. */
struct access_event;
void audit_access_event(const struct admin_call *c, const char *protocol, struct access_event *e);

#endif
