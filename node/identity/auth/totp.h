/* Operations on a user's second factor (TOTP with recovery codes), independent of any transport. Each one reads the current state of
 * the cluster, and commits its change with compare-and-set before it completes. So a code is accepted once, and wrong codes are
 * counted, whichever nodes are asked. */
#ifndef NODE_AUTH_TOTP_H
#define NODE_AUTH_TOTP_H

#include "base/err.h"
#include "node/identity/auth/totp_state.h"
#include "node/core/runtime/services.h"

enum totp_action {
    TOTP_SHOW,
    TOTP_ENROLL,         /* makes a new secret. The present one, if any, stays in effect until TOTP_CONFIRM */
    TOTP_CONFIRM,        /* with a code of the new secret: puts it into effect, and replaces the recovery codes */
    TOTP_VERIFY,         /* uses up a code or a recovery code */
    TOTP_RENEW_RECOVERY, /* replaces the recovery codes */
    TOTP_REMOVE,
    TOTP_ACTIONS
};

struct totp_summary {
    bool enabled, pending;
    int64_t confirmed_ms, used_ms; /* 0: never */
    unsigned recovery_codes_left, failures;
    int64_t wait_ms; /* until the next code is checked */
};

/* The caller's until the task runs, on `home`; it runs once, and never inside totp_request_start. The caller then wipes the request. */
struct totp_request {
    struct task task; /* set run */
    struct task_queue *home;
    enum totp_action action;
    bool is_local; /* TOTP_VERIFY and TOTP_SHOW: as in struct attribute_update */
    uint64_t account;
    struct totp_input input; /* CONFIRM, VERIFY */
    bool by_other;           /* not the user's own request: CONFIRM and REMOVE then end the user's web logins */
    uint64_t login; /* CONFIRM: the user's own web login, which has thereby presented the second factor; 0: none */

    /*   ERR_DENIED       the code is wrong or used up, or the account may not log in
     *   ERR_BUSY         too many wrong codes, or too many requests for this account at once
     *   ERR_NOTFOUND     no such account, or it has no second factor (CONFIRM: no enrollment)
     *   ERR_CONFLICT     REMOVE by a user of whom a second factor is required
     *   ERR_INVALID      CONFIRM with a recovery code
     *   ERR_UNAVAILABLE  no quorum, or the secret cannot be decrypted on this node
     *   ERR_TIMEOUT      the change may have been made; a code is not accepted, but may be used up */
    int status;
    struct err_detail why;
    bool user_locked; /* the reason for ERR_DENIED */
    /* With status 0. */
    struct totp_summary summary;
    bool required;                                                     /* of this user (second_factor.h) */
    char secret[TOTP_SECRET_LENGTH + 1];                               /* ENROLL: in base32 */
    char recovery_codes[TOTP_RECOVERY_CODES][TOTP_RECOVERY_TEXT_SIZE]; /* CONFIRM, RENEW_RECOVERY */
};

/* On the thread of request->home. The node is a member. */
void totp_request_start(struct services *services, struct totp_request *request);

#endif
