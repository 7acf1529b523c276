/* Time-based one-time passwords (RFC 6238), with the parameters that every authenticator app supports: HMAC-SHA-1, six digits,
 * 30 seconds. Pure functions; any thread. */
#ifndef NODE_AUTH_TOTP_CODE_H
#define NODE_AUTH_TOTP_CODE_H

#include "base/buf.h"

enum {
    TOTP_DIGITS = 6,
    TOTP_STEP_MS = 30 * 1000,
    TOTP_SECRET_SIZE = 20,                         /* bytes (RFC 4226 4, R6) */
    TOTP_SECRET_LENGTH = TOTP_SECRET_SIZE * 8 / 5, /* characters of base32 */
};

/* The code of a time step: milliseconds since the epoch, divided by TOTP_STEP_MS. With a NUL. */
void totp_code(struct slice secret, uint64_t step, char code_r[TOTP_DIGITS + 1]);
/* Base32 (RFC 4648 6) of a multiple of five bytes: writes 8 characters for every 5 bytes, and a NUL. */
void totp_base32(struct slice in, char *out);
/* Appends the otpauth:// URI that apps read from a QR code. The issuer is the domain of the address. secret: in base32. */
void totp_uri(struct slice address, const char *secret, struct buf *out);

#endif
