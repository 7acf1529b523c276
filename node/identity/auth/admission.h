/* The one answer to "may this credential act now?", for logins, requests and open connections alike. Callers verify the secret
 * and word the refusal; every rule about accounts, domains, policies, revocation and expiry is here. Any thread. */
#ifndef NODE_AUTH_ADMISSION_H
#define NODE_AUTH_ADMISSION_H

#include "store/store.h"

struct web_login;

/* Of an account, in decimal milliseconds since the epoch: OAuth tokens for it and links that it made are revoked up to then. */
#define REVOKED_ATTRIBUTE "credentials.revoked"
/* An internal setting: the last recovery or restore of the cluster (store_renew), in decimal seconds. */
#define SETTING_RENEWED "renewed.time"

int64_t credentials_revoked_ms(struct store_view *v, uint64_t account); /* REVOKED_ATTRIBUTE; 0: never */

enum credential_kind {
    /* Of mail sessions. The first two are also checked at the start of a web login. */
    CREDENTIAL_LOCAL_PASSWORD,
    CREDENTIAL_DIRECTORY_PASSWORD,
    CREDENTIAL_APP_PASSWORD,
    CREDENTIAL_OAUTH_TOKEN,
    /* Of HTTP requests. */
    CREDENTIAL_WEB_LOGIN,
    CREDENTIAL_LINK,
    CREDENTIAL_API_TOKEN,
};

/* A credential whose secret was right. Times are milliseconds since the epoch. */
struct credential {
    enum credential_kind kind;
    uint64_t account; /* 0 for a program's API token and the console link */
    /* credential_version when it was verified or made, or app_password_id. 0: it is not compared. */
    uint64_t version;
    int64_t issued_ms;             /* of an OAuth token or a link; 0: unknown */
    int64_t expires_ms;            /* 0: never */
    uint64_t maker;                /* of a link: the account that made it, or 0 */
    uint64_t token_maker;          /* of a link that an API token made: the account that made the token, or 0 */
    const struct web_login *login; /* of CREDENTIAL_WEB_LOGIN */
    /* Of an API token that is confined: its primary domains. */
    const struct slice *domains;
    unsigned domain_n;
    bool read_only;      /* an API token with the auditor role */
    struct slice client; /* the address from which it is used; all zero if the server acts on its own */
};

/* In the order in which they are checked. */
enum admission {
    ADMITTED,
    DENIED_NO_USER,
    DENIED_LOCKED,     /* also a shared mailbox or a leaver */
    DENIED_NETWORK,    /* by the limits of networks.h, or those of the app password */
    DENIED_SUPERSEDED, /* the password or the provider that it rests on has changed */
    DENIED_REVOKED,
    DENIED_EXPIRED,
    DENIED_APP_PASSWORD_REQUIRED,
    DENIED_SECOND_FACTOR,  /* one is required, and the web login has not presented it */
    DENIED_OTHER_PROTOCOL, /* the app password is not for this one */
    DENIED_SUSPENDED,
    DENIED_PROTOCOL_OFF,
};

/* protocol: session_ops.protocol, or NULL for HTTP. Sets c->expires_ms of an app password. */
enum admission credential_admit(struct store_view *v, struct credential *c, const char *protocol, int64_t now_ms);
/* What holds for all credentials of an account: ADMITTED, DENIED_LOCKED, DENIED_SUSPENDED or DENIED_PROTOCOL_OFF. */
enum admission account_admit(struct store_view *v, const struct store_account *a, const char *protocol);

/* A digest of what a credential of this kind rests on. Not for app passwords and API tokens, which have records of their own.
 * a: NULL for the console link. */
uint64_t credential_version(struct store_view *v, const struct store_account *a, enum credential_kind kind);
/* CREDENTIAL_LOCAL_PASSWORD or CREDENTIAL_DIRECTORY_PASSWORD. */
enum credential_kind account_password_kind(struct store_view *v, const struct store_account *a);
/* credential_version of that kind. It also changes when a hash is replaced by a stronger one. */
uint64_t account_password_version(struct store_view *v, const struct store_account *a);
/* Does the account's domain have an OpenID provider? */
bool account_has_provider(struct store_view *v, const struct store_account *a);

#endif
