/* A domain's OpenID Connect configuration: the JSON object in ATTRIBUTE_OIDC. Any thread. */
#ifndef NODE_DIRECTORY_OIDC_CONFIG_H
#define NODE_DIRECTORY_OIDC_CONFIG_H

#include "node/identity/directory/credential.h"
#include "protocol/jwt/claims.h"

struct replication;

enum { OIDC_URL_MAX = 1024, OIDC_AUDIENCES_MAX = 20, OIDC_SECRET_MAX = 1024, OIDC_CA_MAX = 48 * 1024 };

#define OIDC_ISSUER_GOOGLE "https://accounts.google.com"

/* The strings point into `root`. All zero is an empty one. */
struct oidc_config {
    json_t *root;
    struct claims_policy policy;
    bool bare_names;           /* a user claim without "@" is a local part in the domain */
    const char *client_id;     /* for introspection and web logins; NULL: none */
    const char *client_secret; /* sealed; set if and only if client_id is */
    const char *ca;            /* PEM; NULL: the system's trust store */
};

/* Validates the object and fills in the defaults. Returns NULL, or what is expected instead, with *config_r empty. */
const char *oidc_config_from_json(const json_t *object, struct oidc_config *config_r);
/* The same for the text of the attribute. It ignores members that a later release has added. */
const char *oidc_config_parse(struct slice stored, struct oidc_config *config_r);
/* Appends the text of the attribute. Equal configurations have the same text. */
void oidc_config_write(const struct oidc_config *config, struct buf *out);
void oidc_config_close(struct oidc_config *config);

/* Can users log in on the web with this text of the attribute? */
bool oidc_config_has_client(struct slice stored);

/* Google has no introspection endpoint. Its tokeninfo endpoint serves instead, and needs no client credentials. */
bool oidc_config_is_google(const struct oidc_config *config);

/* The secret is sealed for its issuer, so that it cannot be revealed by configuring another one. It is not bound to the
 * domain, which can be renamed. Both append to out; oidc_secret_open fails as secret_open does. */
void oidc_secret_seal(struct replication *r, const char *issuer, struct slice secret, struct buf *out);
int oidc_secret_open(struct replication *r, const struct oidc_config *config, struct buf *out);
enum { OIDC_SEAL_NAME_MAX = sizeof ATTRIBUTE_OIDC + 1 + OIDC_URL_MAX };
const char *oidc_seal_name(const char *issuer, char out[OIDC_SEAL_NAME_MAX]);

/* Whether an endpoint that discovery has named may be used. It must be https, and unless it has the issuer's own scheme,
 * host and port, it must not lead to a private address: *public_only_r. */
bool oidc_endpoint_allowed(const char *issuer, const char *url, bool *public_only_r);

#endif
