/* The addresses that a script sends mail to or from: mailboxes (RFC 5228 2.4.2.3) and mailto URIs (RFC 6068). Pure. */
#ifndef SIEVE_COMPOSE_ADDRESS_H
#define SIEVE_COMPOSE_ADDRESS_H

#include "base/err.h"
#include "base/mem.h"

struct sieve_notify;

enum {
    SIEVE_ADDRESS_MAX = 384,      /* bytes of an addr-spec, as in SMTP */
    SIEVE_MAILTO_FIELDS_MAX = 16, /* further header fields of a URI are ignored */
};

struct sieve_mailbox {
    struct slice name;    /* the display name, unquoted; may be empty */
    struct slice address; /* valid in an SMTP envelope; the domain is in lower case */
};
/* Parses `local@domain` or `Name <local@domain>`. The result lives in the arena. false: it is not exactly one valid mailbox. */
bool sieve_mailbox_parse(struct slice text, struct arena *a, struct sieve_mailbox *mailbox_r);

/* Parses a whole URI, with its scheme. Sets method, to, cc, subject, body and fields, which live in the arena, and leaves the other
 * members alone. Duplicate recipients, and fields that a notification must not take from the URI (RFC 5436 2.7), are dropped. A URI
 * without recipients is valid, and such a notification has no effect. Returns 0; ERR_NOTFOUND for another scheme; ERR_INVALID; or
 * ERR_TOOBIG for more than SIEVE_NOTIFY_RECIPIENTS_MAX recipients. The text in e (may be NULL) does not quote the URI. */
int sieve_mailto_parse(struct slice uri, struct arena *a, struct sieve_notify *notify_r, struct err_detail *e);

#endif
