/* App passwords: generated passwords for one mail client each, and the policy that requires them. Any thread.
 * Times are seconds since the epoch by the cluster's clock. */
#ifndef NODE_AUTH_APP_PASSWORD_H
#define NODE_AUTH_APP_PASSWORD_H

#include "base/buf.h"
#include "base/hash.h"
#include "store/attributes.h"

/* Of an account: all its app passwords. */
#define APP_PASSWORDS_ATTRIBUTE "app-passwords"
/* Of the cluster, a domain or an account: "required" or "optional". */
#define APP_PASSWORD_POLICY_ATTRIBUTE "app-password-policy"

enum {
    APP_PASSWORDS_MAX = 20,          /* of one account */
    APP_PASSWORD_NAME_MAX = 64,      /* bytes */
    APP_PASSWORD_NETWORKS_MAX = 255, /* bytes */
    APP_PASSWORD_TEXT = sizeof "mlnap-xxxxxx-xxxxxx-xxxxxx-xxxxxx",
};

struct app_password {
    char name[APP_PASSWORD_NAME_MAX + 1];
    struct body_hash hash;
    uint8_t protocols;         /* login_protocol_bit */
    uint32_t created, expires; /* 0: unknown, never */
    char networks[APP_PASSWORD_NETWORKS_MAX +
                  1]; /* a list of networks.h, which narrows the account's limits; may be empty */
};

struct app_passwords {
    unsigned n;
    struct app_password all[APP_PASSWORDS_MAX];
};

/* ---- the text ---- */

/* 120 random bits behind a fixed prefix. */
void app_password_generate(char out[APP_PASSWORD_TEXT]);
/* SHA-256 of the text in lower case, without hyphens and white space. */
struct body_hash app_password_hash(struct slice text);
/* Is this an app password, even a mistyped or truncated one? Such a text is never sent to a directory. */
bool app_password_resembles(struct slice text);

/* ---- an account's list ---- */

/* 1 to APP_PASSWORD_NAME_MAX bytes of UTF-8, without control characters or spaces at the ends. */
bool app_password_name_valid(struct slice name);
/* Appends nothing for an empty list. */
void app_passwords_encode(const struct app_passwords *list, struct buf *out);
/* False, with an empty list: the value is malformed or of a later version. */
bool app_passwords_decode(struct slice value, struct app_passwords *list_r);
void app_passwords_get(struct store_view *v, uint64_t account, struct app_passwords *list_r);

/* NULL if there is none. Hashes are compared in constant time, names without regard to ASCII case. */
const struct app_password *app_passwords_match(const struct app_passwords *list, struct slice text);
const struct app_password *app_passwords_find_name(const struct app_passwords *list, struct slice name);
const struct app_password *app_passwords_find_id(const struct app_passwords *list, uint64_t id);

bool app_password_allows_client(const struct app_password *p, struct slice client);

static inline uint64_t app_password_id(const struct app_password *p)
{
    return get_le64(p->hash.b);
}
static inline bool app_password_expired(const struct app_password *p, uint32_t now)
{
    return p->expires && now >= p->expires;
}

/* ---- the policy ---- */

struct app_password_policy {
    bool required;      /* mail protocols accept only app passwords and tokens */
    const char *set_by; /* "user", "domain", "cluster", "default" or "second-factor" */
};
/* The most specific setting applies, unless the user has or needs a second factor: mail protocols cannot ask for it. */
struct app_password_policy app_password_policy_of_user(struct store_view *v, const struct store_account *a);
struct app_password_policy app_password_policy_of_domain(struct store_view *v, struct slice domain);
struct app_password_policy app_password_policy_of_cluster(struct store_view *v);

#endif
