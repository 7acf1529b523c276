/* Senders of mail that is sent on for strangers (SRS): an address of ours, as SPF would hold the sender's against us, which
 * leads back to the sender. Pure.
 *
 *   ann@example.com ─► SRS0=k3xq7a=5d=example.com=ann@example.org
 *                           │      └ the day  └ the sender       └ a domain of ours
 *                           └ of all behind it, with a secret: nobody else can make one */
#ifndef SMTP_SRS_H
#define SMTP_SRS_H

#include "base/slice.h"

enum {
    /* Bytes before the "@". RFC 5321 4.5.3.1.1 guarantees only 64, which bulk senders' addresses alone nearly fill. */
    SRS_LOCAL_MAX = 128,
    SRS_LOCAL_PORTABLE = 64,
    SRS_ADDRESS_MAX = SRS_LOCAL_MAX + 256,
    SRS_DAYS = 21, /* it leads back for so long: longer than mail waits, there and on the way back */
};

/* False: it does not fit, or is no plain address; the sender stays as it is. */
bool srs_write(struct slice sender, struct slice domain, struct slice secret, int64_t now_ms,
               char out[SRS_ADDRESS_MAX]);

enum srs {
    SRS_NONE, /* an address as others */
    SRS_GOOD, /* out: the sender */
    SRS_WRONG /* forged, or too old */
};
enum srs srs_read(struct slice address, struct slice domain, struct slice secret, int64_t now_ms,
                  char out[SRS_ADDRESS_MAX]);

/* The address inside another server's SRS or BATV address, or else `sender` itself. Nothing is verified, so never send mail to it.
 * The result is in `out`, or is `sender`. */
struct slice srs_original(struct slice sender, char out[SRS_ADDRESS_MAX]);

#endif
