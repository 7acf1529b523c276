/* The probe's account in the state machine (base/probe_account.h). */
#ifndef STORE_APPLY_PROBE_H
#define STORE_APPLY_PROBE_H

#include "base/probe_account.h"
#include "store/apply/state.h"

/* After a change of settings: creates the account when the probe is first turned on. It is never removed. */
void probe_account_ensure(struct store *s);
/* After a delivery to it. The probe deletes nothing itself, so its mail stays bounded while IMAP is down. */
void probe_inbox_trim(struct store *s, struct mailbox *inbox);

#endif
