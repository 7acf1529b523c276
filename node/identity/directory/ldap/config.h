/* A domain's LDAP configuration: the JSON object in ATTRIBUTE_LDAP, with the defaults of its preset filled in. Any thread. */
#ifndef NODE_DIRECTORY_LDAP_CONFIG_H
#define NODE_DIRECTORY_LDAP_CONFIG_H

#include "base/buf.h"
#include "base/err.h"
#include "base/mem.h"
#include "node/identity/directory/credential.h"

#include <jansson.h>

struct replication;

enum { LDAP_SERVERS_MAX = 8 };

/* The names under which the bind password and the client key are sealed. They do not include the domain, which can be renamed. */
#define LDAP_SEAL_NAME ATTRIBUTE_LDAP
#define LDAP_KEY_SEAL_NAME ATTRIBUTE_LDAP ".key"

enum ldap_transport { LDAP_TRANSPORT_LDAPS, LDAP_TRANSPORT_STARTTLS, LDAP_TRANSPORT_PLAIN };
struct ldap_server {
    const char *url;  /* as configured */
    const char *host; /* a name, or an IP address without brackets */
    uint16_t port;
    enum ldap_transport transport;
};

/* What is read from an entry. mapping.h interprets the values. */
enum ldap_field {
    LDAP_FIELD_ID,
    LDAP_FIELD_ADDRESS,
    LDAP_FIELD_ALIASES,
    LDAP_FIELD_NAME,
    LDAP_FIELD_QUOTA,
    LDAP_FIELD_DISABLED,
    LDAP_FIELD_PASSWORD_STAMP,
    LDAP_FIELD_MEMBERS, /* of a group: distinguished names */
    LDAP_FIELD_ENABLED,
    LDAP_FIELD_COUNT
};
extern const char *const ldap_field_names[LDAP_FIELD_COUNT];

/* Owns its strings; all zero is an empty one. */
struct ldap_config {
    struct arena arena;
    const char *preset; /* "ad" or "openldap" */
    struct ldap_server servers[LDAP_SERVERS_MAX];
    unsigned server_n;         /* at least 1; in order of preference */
    const char *ca;            /* PEM; NULL: the system's trust store */
    const char *bind_dn;       /* NULL: searches are anonymous, or use the client certificate's identity */
    const char *bind_password; /* sealed; set if and only if bind_dn is */
    const char *client_cert;   /* PEM, with its chain; NULL: none */
    const char *client_key;    /* sealed; set if and only if client_cert is */
    struct buf unsealed_password, unsealed_key; /* after ldap_config_unseal */
    const char *base;
    const char *group_base; /* the same as base unless configured */
    const char *user_filter;
    const char *group_filter;                 /* NULL: groups are not synchronized */
    const char *attributes[LDAP_FIELD_COUNT]; /* NULL: not mapped. The id and the address always are. */
    bool remapped[LDAP_FIELD_COUNT];          /* to another attribute than the preset's, so its name may be mistyped */
    uint32_t sync_interval_s;                 /* from the start of one sync to the start of the next; 0: manual */
    uint32_t cache_s;                         /* for a password whose change a sync would notice */
    uint32_t unstamped_cache_s;               /* for any other */
    uint32_t timeout_s;                       /* for one connection attempt, and for each reply */
};

/* Validates and reads the stored form. Returns 0, or ERR_INVALID with the reason in e (may be NULL) and *config_r empty. */
int ldap_config_from_json(const json_t *object, struct ldap_config *config_r, struct err_detail *e);
/* The same for the text of the attribute. */
int ldap_config_parse(struct slice stored, struct ldap_config *config_r, struct err_detail *e);
void ldap_config_close(struct ldap_config *config);

/* Decrypts the bind password and the client key, unless that is done. Closing wipes them. Errors as secret_open, explained in e. */
int ldap_config_unseal(struct ldap_config *config, struct replication *r, struct err_detail *e);

#endif
