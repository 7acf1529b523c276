/* An account's web logins as they are stored, and the rules for when they end. All of them are one attribute, which nodes replace
 * by compare-and-set (web_login_write.h). Any thread. Times are milliseconds since the epoch by the cluster's clock. */
#ifndef NODE_AUTH_WEB_LOGIN_H
#define NODE_AUTH_WEB_LOGIN_H

#include "base/hash.h"
#include "node/identity/auth/activity.h"
#include "store/attributes.h"

/* Of an account. Removing the first one ends all its web logins. */
#define WEB_LOGINS_ATTRIBUTE "web.logins"
#define WEB_HISTORY_ATTRIBUTE "web.history"
/* Of a domain: a new value ends the web logins of all its users. */
#define WEB_GENERATION_ATTRIBUTE "web.generation"

enum {
    WEB_LOGINS_MAX = 20, /* of an account; one more ends the least recently used */
    WEB_HISTORY_MAX = 10,
    WEB_IDLE_MS = 24 * 3600 * 1000,
    WEB_LIFETIME_MS = 7 * 24 * 3600 * 1000,
    WEB_PRIVILEGED_IDLE_MS = 3600 * 1000,
    WEB_PRIVILEGED_LIFETIME_MS = 12 * 3600 * 1000,
    WEB_FRESH_MS = 10 * 60 * 1000,
    WEB_SEEN_INTERVAL_MS = 5 * 60 * 1000, /* between two writes of seen_ms */
    WEB_AGENT_SIZE = 200,
    WEB_CSRF_SIZE = 16,
    WEB_SECRET_SIZE = 32,
    WEB_COOKIE_TEXT_SIZE = 2 * (8 + WEB_SECRET_SIZE) + 1,
    WEB_LOGIN_ID_TEXT_SIZE = 17,
};

/* What the browser holds. Only its hash is stored. */
struct web_cookie {
    uint64_t account;
    uint8_t secret[WEB_SECRET_SIZE];
};
struct web_cookie web_cookie_generate(uint64_t account);
void web_cookie_format(const struct web_cookie *cookie, char out[WEB_COOKIE_TEXT_SIZE]);
bool web_cookie_parse(struct slice text, struct web_cookie *cookie_r);
struct body_hash web_cookie_hash(const struct web_cookie *cookie);

struct web_login {
    uint64_t id; /* public; never 0 */
    struct body_hash cookie_hash;
    uint8_t csrf[WEB_CSRF_SIZE];
    uint64_t stamp; /* web_login_stamp when it was made */
    int64_t created_ms, seen_ms, authenticated_ms;
    bool privileged; /* carries the account's role: it was made on an admin port, by a user who had one */
    bool oidc;
    bool second_factor; /* it has presented a code, or has confirmed the enrollment */
    char client[ACTIVITY_ADDRESS_TEXT];
    char agent[WEB_AGENT_SIZE]; /* printable ASCII */
};
/* A new login for the cookie, with a random id and CSRF token. */
struct web_login web_login_make(const struct web_cookie *cookie, struct slice client, struct slice agent,
                                int64_t now_ms);
/* When it expires, unless it is used before then. */
int64_t web_login_expires_ms(const struct web_login *login);
bool web_login_is_fresh(const struct web_login *login, int64_t now_ms);
void web_login_id_format(uint64_t id, char out[WEB_LOGIN_ID_TEXT_SIZE]);
/* 0: malformed. */
uint64_t web_login_id_parse(struct slice text);

struct web_logins {
    unsigned n;
    struct web_login all[WEB_LOGINS_MAX]; /* oldest first */
};
/* Appends nothing for an empty list. */
void web_logins_encode(const struct web_logins *list, struct buf *out);
/* A value that is empty, malformed or of a later version gives an empty list. */
void web_logins_decode(struct slice value, struct web_logins *list_r);
/* Removes those that have expired or have another stamp. */
void web_logins_prune(struct web_logins *list, uint64_t stamp, int64_t now_ms);
void web_logins_add(struct web_logins *list, const struct web_login *login);
void web_logins_remove(struct web_logins *list, struct web_login *login);
/* NULL: there is none. */
struct web_login *web_logins_find(struct web_logins *list, uint64_t id);
struct web_login *web_logins_find_cookie(struct web_logins *list, const struct web_cookie *cookie);

/* A digest of all that a login depends on: the account's id and password, its domain's generation, and the cluster's last restore
 * or recovery. 0: the account may not log in. */
uint64_t web_login_stamp(struct store_view *v, const struct store_account *account);
/* The logins that are valid now. Empty if there is no such account. */
void web_logins_get(struct store_view *v, uint64_t account, int64_t now_ms, struct web_logins *list_r);
/* Adds the change that ends the web logins of all users of a domain. */
void web_logins_end_domain(struct arena *a, struct Merlion__AttributesSet *set, struct attribute_owner domain);

/* The last logins, newest first, whether or not they have ended. Their `protocol` is 0. Returns how many. */
unsigned web_history_decode(struct slice value, struct activity_login logins_r[WEB_HISTORY_MAX]);
/* Appends the value that follows `before`. */
void web_history_add(struct slice before, const struct web_login *login, struct buf *out);

#endif
