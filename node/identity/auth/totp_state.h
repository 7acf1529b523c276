/* A user's second factor as it is stored, and the rules for using it: replay protection, throttling and recovery codes. No clock and
 * no store here; any thread. */
#ifndef NODE_AUTH_TOTP_STATE_H
#define NODE_AUTH_TOTP_STATE_H

#include "base/hash.h"
#include "node/identity/auth/totp_code.h"

/* Of an account. One value holds everything, so that one compare-and-set covers an attempt. */
#define ATTRIBUTE_TOTP "totp"

enum {
    TOTP_RECOVERY_CODES = 10,
    TOTP_RECOVERY_LENGTH = 16, /* characters of base32: 80 bits, so a fast hash is enough */
    TOTP_RECOVERY_TEXT_SIZE = TOTP_RECOVERY_LENGTH + TOTP_RECOVERY_LENGTH / 4, /* with hyphens and a NUL */
    TOTP_SALT_SIZE = 16,
    TOTP_FAILURES_FREE = 5, /* after this many wrong codes in a row, each attempt has to wait */
    TOTP_WAIT_FIRST_MS = 30 * 1000,
    TOTP_WAIT_MAX_MS = 60 * 60 * 1000,
};

/* All zero: the user has no second factor. Times are wall clock. */
struct totp_state {
    struct slice secret;  /* sealed; empty until an enrollment is confirmed */
    struct slice pending; /* sealed; the secret of an enrollment that is not confirmed yet */
    int64_t confirmed_ms, used_ms, failed_ms;
    uint64_t last_step; /* of the last accepted code; it and all earlier ones are used up */
    uint32_t failures;  /* wrong codes since the last accepted one */
    uint8_t salt[TOTP_SALT_SIZE];
    unsigned recovery_n;
    struct body_hash recovery[TOTP_RECOVERY_CODES]; /* of the unused codes: SHA-256 of the salt and the code */
};

/* The slices point into `value`. An empty value is the zero state. 0, ERR_VERSION or ERR_CORRUPT. */
int totp_state_decode(struct slice value, struct totp_state *state_r);
/* Appends nothing for a state without any secret. */
void totp_state_encode(const struct totp_state *state, struct buf *out);

/* What the user typed, in upper case and without spaces and hyphens. */
struct totp_input {
    char text[TOTP_RECOVERY_LENGTH + 1];
    bool is_recovery_code;
};
/* False: it has the form of neither kind of code. */
bool totp_input_parse(struct slice typed, struct totp_input *input_r);

enum totp_outcome {
    TOTP_ACCEPTED,
    TOTP_WRONG,
    TOTP_REPLAYED,  /* the state is unchanged */
    TOTP_THROTTLED, /* the state is unchanged */
};
/* Checks a code and updates the state. The caller must commit a changed state before it reveals the outcome.
 * secret: in clear; not needed for a recovery code. A correct recovery code is accepted even while the user is throttled: it cannot be
 * guessed, and somebody else's guessing must not lock the user out. */
enum totp_outcome totp_attempt(struct totp_state *state, struct slice secret, const struct totp_input *input,
                               int64_t now_ms);
/* How long until the next code is checked; 0: it is checked now. */
int64_t totp_wait_ms(const struct totp_state *state, int64_t now_ms);

/* Replaces all recovery codes with random ones. */
void totp_recovery_generate(struct totp_state *state, char codes_r[TOTP_RECOVERY_CODES][TOTP_RECOVERY_TEXT_SIZE]);

#endif
