/* What a client is told between its commands, and while it idles: changes of the selected mailbox, others that it asked NOTIFY
 * for, new messages themselves, and searches that go on (RFC 5465, RFC 5267 4.3). Each time one of these, as if a command without a
 * tag had asked for it, so that it takes turns, waits for bodies and for a slow client like any other:
 *
 *   something changed, a command ended ──► imap_push ──► … imap_finish ──► imap_push_ended ──► after what the client sent, the next
 */
#ifndef PROTOCOL_IMAP_PUSH_H
#define PROTOCOL_IMAP_PUSH_H

#include "protocol/imap/internal.h"

void imap_push(struct imap *im);       /* now, if there is something, and nothing else is under way */
void imap_push_soon(struct imap *im);  /* at the next turn */
void imap_push_later(struct imap *im); /* at the next but one: what the client has sent meanwhile comes first */
bool imap_is_push(const struct imap *im);
void imap_push_ended(struct imap *im);
/* Between a command and its tagged response, which is in im->held: brings updating searches up to date with what the client
 * was told, then calls imap_held_send. Later changes of the mailbox wait, so that they cannot delay the response for ever. */
void imap_push_searches(struct imap *im);

/* ---- notify_tell.c ---- */
bool imap_notify_waits(const struct imap *im);
bool imap_notify_tell(struct imap *im); /* a portion; false: there is more */
bool imap_notify_delays(const struct imap *im);
struct slice imap_notify_atts(const struct imap *im); /* "(UID FLAGS)", or empty */

/* ---- update.c ---- */
bool imap_updates_wait(const struct imap *im);
bool imap_updates_go_on(
    struct imap *im); /* false: it told something, or there was nothing; true: it leads to imap_end */

#endif
