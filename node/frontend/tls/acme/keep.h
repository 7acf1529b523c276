/* What the thread of acme.h writes into the cluster's settings (node/frontend/tls/certificates.h), and reads back. Blocks until a
 * majority has it, for KEEP_MS at most: the end of the node waits for that. */
#ifndef NODE_TLS_ACME_KEEP_H
#define NODE_TLS_ACME_KEEP_H

#include "node/core/runtime/waiter.h"
#include "node/frontend/tls/certificates.h"
#include "node/core/runtime/services.h"
#include "protocol/acme/acme.h"

enum { KEEP_MS = 3000 };

struct keep {
    struct services *services;
    struct waiter waiter;          /* with wait_ms = KEEP_MS */
    struct certificates_wish wish; /* as it was when the round began; n 0: none */
    bool new_key;                  /* keep_key made the last one */
};

void keep_wish_read(struct keep *k);
/* The first name whose certificate is to come by now. False: there is none, or the wish is another one by now. */
bool keep_due_find(struct keep *k, char name_r[CERTIFICATE_NAME_MAX + 1]);
/* This node's state shows all that was written before, by whichever leader. */
bool keep_is_current(struct keep *k);

/* The account's key at the wish's directory. ERR_NOTFOUND: there is none; ERR_UNAVAILABLE: it cannot be opened yet. */
int keep_account_read(struct keep *k, struct acme_key **key_r);
int keep_account(struct keep *k, const struct acme_key *key, struct err_detail *e);
/* The external account binding, with its MAC key appended to mac_key: buf_wipe it. ERR_NOTFOUND: there is none. Another error:
 * it cannot be decrypted. */
int keep_eab(struct keep *k, struct certificates_eab *eab_r, struct buf *mac_key);
/* For the name's next certificate: the one that it has, unless the operator wants another. ERR_UNAVAILABLE: it cannot be opened yet. */
int keep_key(struct keep *k, const char *name, struct acme_key **key_r);
int keep_certificate(struct keep *k, const char *name, const struct acme_key *key, const struct acme_certificate *made,
                     struct slice chain, struct err_detail *e);
/* Appends the name's current chain. False: it has none. */
bool keep_chain(struct keep *k, const char *name, struct buf *out, int64_t *due_ms_r);
/* Sets when the certificate with that chain (checksum64) is renewed. */
int keep_renewal(struct keep *k, const char *name, uint64_t chain_mark, int64_t due_ms);
/* The authority is about to make one: whoever leads next leaves it a minute. Not 0: nobody has a note of it. */
int keep_making(struct keep *k, const char *name, struct err_detail *e);
/* name "*": none can be had. retry_s: when the authority wants to be asked again, at the earliest. Not 0: nobody has a note of it,
 * and so nobody would wait. */
int keep_trouble(struct keep *k, const char *name, unsigned retry_s, const char *why);

/* Is there anything of names that nobody wishes any more? Then it goes, and with the last name the account. */
bool keep_has_unwished(struct keep *k);
void keep_unwished_drop(struct keep *k);

#endif
