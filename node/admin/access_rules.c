#include "node/admin/access_rules.h"

#include <string.h>

enum {
    USER = 1 << ROLE_USER,
    AUDITOR = 1 << ROLE_AUDITOR,
    HELPDESK = 1 << ROLE_HELPDESK,
    DOMAIN_ADMIN = 1 << ROLE_DOMAIN_ADMINISTRATOR,
    STAFF = AUDITOR | HELPDESK | DOMAIN_ADMIN,
};

// clang-format off
#define ARG(name, kind) {name, ARG_##kind, false}
#define ARGS(...) .args = {__VA_ARGS__}
#define BY_ADDRESS ARGS(ARG("address", ADDRESS))
#define BY_NAME ARGS(ARG("name", DOMAIN))
#define BY_DOMAIN ARGS(ARG("domain", DOMAIN))
#define BY_USER ARGS(ARG("user", ADDRESS))
#define BY_USER_OR_DOMAIN ARGS(ARG("user", ADDRESS), ARG("domain", DOMAIN))
#define PROTOCOLS "imap pop3 submission managesieve"
#define QUEUE_CHOICE "ids sender recipient domain older_than"
#define MAIL_CRITERIA "from message_id subject text since until mailbox"

const struct access_rule access_rules[] = {
    /* The node's file system, the socket's stream, and what mailctl does by itself. */
    {"cluster init", .flags = RULE_LOCAL},
    {"cluster join", .flags = RULE_LOCAL},
    {"console link", .flags = RULE_LOCAL},
    {"backup", .flags = RULE_LOCAL},
    {"backup list", .flags = RULE_LOCAL},
    {"backup verify", .flags = RULE_LOCAL},
    {"restore", .flags = RULE_LOCAL},
    {"storage backup run", .flags = RULE_LOCAL},
    {"storage backup list", .flags = RULE_LOCAL},
    {"storage backup verify", .flags = RULE_LOCAL},
    {"storage backup restore", .flags = RULE_LOCAL},
    {"import", .flags = RULE_LOCAL},
    {"user export", .flags = RULE_LOCAL},
    {"sieve check", .flags = RULE_LOCAL},
    {"sieve test", .flags = RULE_LOCAL},

    /* The cluster. */
    {"status", .roles = AUDITOR},
    {"cluster health", .roles = AUDITOR},
    {"cluster renew", .flags = RULE_SENSITIVE},
    {"upgrade", .roles = AUDITOR},
    {"upgrade finalize", .flags = RULE_SENSITIVE},
    {"member list", .roles = AUDITOR},
    {"member add", .flags = RULE_SENSITIVE},
    {"member remove", .flags = RULE_SENSITIVE},
    {"member replace", .flags = RULE_SENSITIVE},
    {"member readdress", .flags = RULE_SENSITIVE},
    {"member role", .flags = RULE_SENSITIVE},
    {"leader transfer", .roles = 0},
    {"node drain", .roles = 0},
    {"node undrain", .roles = 0},
    {"verify", .roles = AUDITOR},
    {"backup status", .roles = AUDITOR},
    {"settings list", .roles = AUDITOR},
    {"settings get", .roles = AUDITOR, .free = "name"},
    {"settings set", .flags = RULE_SENSITIVE},
    {"certificate list", .roles = AUDITOR},
    {"certificate renew", .roles = 0},
    {"apply", .flags = RULE_SENSITIVE},
    {"export", .flags = RULE_SENSITIVE},

    /* Object storage. */
    {"storage status", .roles = 0},
    {"storage test", .roles = 0},
    {"storage set", .flags = RULE_SENSITIVE},
    {"storage on", .flags = RULE_SENSITIVE},
    {"storage off", .flags = RULE_SENSITIVE},
    {"storage remove", .flags = RULE_SENSITIVE},
    {"storage compact", .flags = RULE_SENSITIVE},
    {"storage claim", .flags = RULE_SENSITIVE},
    {"storage backup status", .roles = 0},
    {"storage backup set", .flags = RULE_SENSITIVE},
    {"storage backup resume", .flags = RULE_SENSITIVE},
    {"storage backup remove", .flags = RULE_SENSITIVE},
    {"storage key export", .flags = RULE_SENSITIVE},
    {"storage key import", .flags = RULE_SENSITIVE},
    {"storage key rotate", .flags = RULE_SENSITIVE},

    /* Tokens and roles. */
    {"token add", .flags = RULE_SENSITIVE},
    {"token list", .roles = AUDITOR},
    {"token remove", .flags = RULE_SENSITIVE},
    {"role grant", .roles = DOMAIN_ADMIN, .flags = RULE_SENSITIVE,
     ARGS(ARG("address", ADDRESS), ARG("role", ROLE), {"domain", ARG_DOMAIN, .required = true})},
    {"role revoke", .roles = DOMAIN_ADMIN, .flags = RULE_SENSITIVE, BY_ADDRESS},
    {"role list", .roles = DOMAIN_ADMIN | AUDITOR, .flags = RULE_FILTERED, .free = "after"},

    /* Domains. */
    {"domain add", .roles = 0},
    {"domain list", .roles = STAFF, .flags = RULE_FILTERED, .free = "after"},
    {"domain remove", .flags = RULE_SENSITIVE},
    {"domain rename", .flags = RULE_SENSITIVE},
    {"domain show", .roles = DOMAIN_ADMIN | AUDITOR, BY_NAME},
    {"domain usage", .roles = DOMAIN_ADMIN | AUDITOR, .flags = RULE_FILTERED, BY_NAME, .free = "after"},
    {"domain limit", .lookers = DOMAIN_ADMIN | AUDITOR, BY_NAME},
    {"domain protocols", .lookers = DOMAIN_ADMIN | AUDITOR, BY_NAME},
    {"domain suspend", BY_NAME},
    {"domain resume", BY_NAME},
    {"domain old-server", .flags = RULE_SENSITIVE},
    {"domain postmaster", .roles = DOMAIN_ADMIN, BY_NAME, .free = "address"},
    {"domain sign", .roles = DOMAIN_ADMIN, BY_NAME, .free = "rotate"},
    {"domain unsign", .roles = DOMAIN_ADMIN, BY_NAME},
    {"domain dns", .roles = DOMAIN_ADMIN | AUDITOR, BY_NAME},
    {"domain check", .roles = DOMAIN_ADMIN | AUDITOR, BY_NAME},
    {"domain reports", .roles = DOMAIN_ADMIN | AUDITOR, .flags = RULE_METADATA,
     ARGS(ARG("name", DOMAIN), ARG("address", MEMBER)), .free = "since until unauthenticated limit"},
    {"domain branding", .roles = DOMAIN_ADMIN, .lookers = AUDITOR, BY_NAME, .free = "company logo_file logo"},
    {"domain alias add", .roles = 0},
    {"domain alias list", .roles = STAFF, .flags = RULE_FILTERED, BY_DOMAIN, .free = "after"},
    {"domain alias remove", .flags = RULE_SENSITIVE},

    /* Directories and identity providers. */
    {"directory set", .flags = RULE_SENSITIVE},
    {"directory show", .roles = AUDITOR, BY_DOMAIN},
    {"directory test", .roles = 0},
    {"directory remove", .flags = RULE_SENSITIVE},
    {"directory sync", .roles = 0},
    {"directory status", .roles = DOMAIN_ADMIN | AUDITOR, .flags = RULE_FILTERED, BY_DOMAIN, .free = "after"},
    {"oidc set", .flags = RULE_SENSITIVE},
    {"oidc show", .roles = AUDITOR, BY_DOMAIN},
    {"oidc test", .roles = 0},
    {"oidc remove", .flags = RULE_SENSITIVE},

    /* Users. */
    {"user add", .roles = DOMAIN_ADMIN, ARGS(ARG("address", ADDRESS), ARG("quota", QUOTA)), .free = "password name"},
    {"user invite", .roles = DOMAIN_ADMIN, .flags = RULE_SENSITIVE, ARGS(ARG("address", ADDRESS), ARG("quota", QUOTA)),
     .free = "name expires"},
    {"user list", .roles = STAFF, .flags = RULE_FILTERED, BY_DOMAIN, .free = "sort limit after search"},
    {"user show", .roles = STAFF | USER, BY_ADDRESS},
    {"user import", .roles = DOMAIN_ADMIN, .flags = RULE_FILTERED, .free = "file dry_run step text"}, /* apply_import.h */
    {"user client-setup", .roles = STAFF | USER, BY_ADDRESS},
    {"user name", .roles = DOMAIN_ADMIN | USER, BY_ADDRESS, .free = "name"},
    {"user rename", .roles = DOMAIN_ADMIN, .flags = RULE_SENSITIVE, ARGS(ARG("old", ADDRESS), ARG("new", ADDRESS)),
     .free = "no_alias"},
    {"user remove", .roles = DOMAIN_ADMIN, .flags = RULE_SENSITIVE, BY_ADDRESS},
    {"user lock", .roles = DOMAIN_ADMIN | HELPDESK, BY_ADDRESS, .free = "refuse_mail only_sending"},
    {"user unlock", .roles = DOMAIN_ADMIN | HELPDESK, BY_ADDRESS},
    {"user quota", .roles = DOMAIN_ADMIN, ARGS(ARG("address", ADDRESS), ARG("quota", QUOTA))},
    {"user protocols", .roles = DOMAIN_ADMIN, .lookers = HELPDESK | AUDITOR, BY_ADDRESS, .free = PROTOCOLS},
    {"user hold", .roles = 0},
    {"user release", .flags = RULE_SENSITIVE},
    {"user retention", .flags = RULE_SENSITIVE},
    {"mailbox list", .roles = STAFF | USER, BY_USER},
    {"mailbox status", .roles = STAFF | USER, BY_USER, .free = "mailbox"},

    /* Credentials and sessions. Users change their own password with their web login, which asks for the present one. */
    {"user passwd", .roles = DOMAIN_ADMIN | HELPDESK, .flags = RULE_SENSITIVE, BY_ADDRESS, .free = "password"},
    {"user reset-link", .roles = DOMAIN_ADMIN | HELPDESK, .flags = RULE_SENSITIVE, BY_ADDRESS, .free = "expires"},
    {"user app-password add", .roles = DOMAIN_ADMIN | USER, .flags = RULE_SENSITIVE, BY_ADDRESS,
     .free = "name protocols expires"},
    {"user app-password list", .roles = STAFF | USER, BY_ADDRESS, .free = "name"},
    {"user app-password remove", .roles = DOMAIN_ADMIN | HELPDESK | USER, .flags = RULE_SENSITIVE, BY_ADDRESS,
     .free = "name all"},
    {"user app-password policy", .roles = DOMAIN_ADMIN, .lookers = HELPDESK | AUDITOR | USER, .flags = RULE_SENSITIVE,
     ARGS(ARG("scope", OWNER)), .free = "policy"},
    {"user totp show", .roles = STAFF | USER, BY_ADDRESS},
    {"user totp enroll", .roles = DOMAIN_ADMIN | USER, .flags = RULE_SENSITIVE, BY_ADDRESS},
    {"user totp confirm", .roles = DOMAIN_ADMIN | USER, .flags = RULE_SENSITIVE, BY_ADDRESS, .free = "code"},
    {"user totp verify", .roles = DOMAIN_ADMIN | HELPDESK | USER, BY_ADDRESS, .free = "code"},
    {"user totp recovery-codes", .roles = DOMAIN_ADMIN | USER, .flags = RULE_SENSITIVE, BY_ADDRESS},
    {"user totp remove", .roles = DOMAIN_ADMIN | HELPDESK | USER, .flags = RULE_SENSITIVE, BY_ADDRESS},
    {"user logins", .roles = STAFF | USER, BY_ADDRESS},
    {"user web-login list", .roles = STAFF | USER, BY_ADDRESS},
    {"user web-login remove", .roles = DOMAIN_ADMIN | HELPDESK | USER, BY_ADDRESS, .free = "id"},
    {"session list", .roles = STAFF | USER, .flags = RULE_FILTERED, ARGS(ARG("who", SESSION))},
    {"session kick", .roles = DOMAIN_ADMIN | HELPDESK | USER, ARGS(ARG("who", SESSION))},

    /* Filters. */
    {"user vacation", .roles = DOMAIN_ADMIN | HELPDESK | USER, BY_ADDRESS,
     .free = "text file subject from until interval off"},
    {"user forward", .roles = DOMAIN_ADMIN | USER, .lookers = HELPDESK | AUDITOR, .flags = RULE_SENSITIVE, BY_ADDRESS,
     .free = "targets keep off"},
    {"sieve list", .roles = DOMAIN_ADMIN | AUDITOR | USER, .flags = RULE_FILTERED, ARGS(ARG("owner", OWNER)),
     .free = "after"},
    {"sieve forwards", .roles = DOMAIN_ADMIN | AUDITOR | USER, .flags = RULE_FILTERED, ARGS(ARG("owner", OWNER)),
     .free = "outside after"},
    {"sieve get", .roles = DOMAIN_ADMIN | USER, .flags = RULE_CONTENT, ARGS(ARG("owner", OWNER)), .free = "name offset"},
    {"sieve put", .roles = DOMAIN_ADMIN | USER, .flags = RULE_SENSITIVE, ARGS(ARG("owner", OWNER)),
     .free = "name file activate before after if_absent step offset base64"},
    {"sieve activate", .roles = DOMAIN_ADMIN | USER, .flags = RULE_SENSITIVE, ARGS(ARG("owner", OWNER)),
     .free = "name before after"},
    {"sieve deactivate", .roles = DOMAIN_ADMIN | USER, ARGS(ARG("owner", OWNER)), .free = "before after"},
    {"sieve delete", .roles = DOMAIN_ADMIN | USER, ARGS(ARG("owner", OWNER)), .free = "name force"},
    {"sender block", .roles = DOMAIN_ADMIN | USER, ARGS(ARG("for", SCOPE)), .free = "senders comment"},
    {"sender allow", .roles = DOMAIN_ADMIN | USER, ARGS(ARG("for", SCOPE)), .free = "senders comment"},
    {"sender remove", .roles = DOMAIN_ADMIN | USER, ARGS(ARG("for", SCOPE)), .free = "senders"},
    {"sender list", .roles = DOMAIN_ADMIN | AUDITOR | USER, .flags = RULE_FILTERED, ARGS(ARG("for", SCOPE)),
     .free = "after"},

    /* Aliases and shares. The handlers treat a target in another domain as a remote address. */
    {"alias add", .roles = DOMAIN_ADMIN, BY_ADDRESS, .free = "targets senders send_as"},
    {"alias set", .roles = DOMAIN_ADMIN, BY_ADDRESS, .free = "targets senders send_as"},
    {"alias remove", .roles = DOMAIN_ADMIN, BY_ADDRESS, .free = "targets"},
    {"alias list", .roles = STAFF, .flags = RULE_FILTERED, BY_DOMAIN, .free = "after"},
    {"share add", .roles = DOMAIN_ADMIN, .flags = RULE_SENSITIVE, ARGS(ARG("address", ADDRESS), ARG("members", MEMBER)),
     .free = "send_as read_only common_seen"},
    {"share remove", .roles = DOMAIN_ADMIN, ARGS(ARG("address", ADDRESS), ARG("members", MEMBER))},
    {"share list", .roles = STAFF, .flags = RULE_FILTERED, BY_ADDRESS, .free = "after"},

    /* The queue, where "domain" is a destination, and the records. */
    {"queue list", .roles = STAFF, .flags = RULE_FILTERED, .free = QUEUE_CHOICE " state limit"},
    {"queue show", .roles = STAFF, .flags = RULE_FILTERED, .free = "id"},
    {"queue stats", .roles = HELPDESK | AUDITOR},
    {"queue flush", .roles = DOMAIN_ADMIN, .flags = RULE_FILTERED, .free = "domain"},
    {"queue hold", .roles = DOMAIN_ADMIN, .flags = RULE_FILTERED, .free = QUEUE_CHOICE " all"},
    {"queue release", .roles = DOMAIN_ADMIN, .flags = RULE_FILTERED, .free = QUEUE_CHOICE " all"},
    {"queue retry", .roles = DOMAIN_ADMIN, .flags = RULE_FILTERED, .free = QUEUE_CHOICE " all"},
    {"queue cancel", .roles = DOMAIN_ADMIN, .flags = RULE_FILTERED, .free = QUEUE_CHOICE " all"},
    {"trace", .roles = STAFF, .flags = RULE_FILTERED | RULE_METADATA, .free = "what since until"},
    {"audit", .roles = DOMAIN_ADMIN | AUDITOR, .flags = RULE_FILTERED, .free = "what since until"},

    /* Stored mail. */
    {"mail search", .roles = DOMAIN_ADMIN, .flags = RULE_FILTERED, BY_USER_OR_DOMAIN,
     .free = MAIL_CRITERIA " limit after"},
    {"mail purge", .roles = DOMAIN_ADMIN, .flags = RULE_FILTERED | RULE_SENSITIVE, BY_USER_OR_DOMAIN,
     .free = MAIL_CRITERIA " dry_run"},
    {"undelete matching", .roles = DOMAIN_ADMIN, .flags = RULE_FILTERED, BY_USER_OR_DOMAIN,
     .free = MAIL_CRITERIA " purge deleted_since dry_run"},
    {"undelete", .roles = DOMAIN_ADMIN | HELPDESK | USER, BY_USER, .free = "mailbox since until message to dry_run"},
    {"undelete list", .roles = DOMAIN_ADMIN | USER, BY_USER, .free = "mailbox since until message limit"},
    {"expire set", .flags = RULE_SENSITIVE},
    {"expire remove", .roles = 0},
    {"expire list", .roles = AUDITOR, ARGS(ARG("scope", SCOPE)), .free = "after"},
    {"expire run", .flags = RULE_SENSITIVE},
    {0},
};
// clang-format on

const struct access_rule *access_rule_find(const char *verb)
{
    for (const struct access_rule *rule = access_rules; rule->verb; rule++)
        if (strcmp(rule->verb, verb) == 0)
            return rule;
    return NULL;
}
