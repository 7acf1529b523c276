/* Abbreviations that the declarations of operations (node/admin/operation.h) share between source files. Only verbs.c includes
 * this. An abbreviation that one file uses belongs in that file. */
#ifndef PROTOCOL_ADMIN_VERBS_SHARED_H
#define PROTOCOL_ADMIN_VERBS_SHARED_H

#include "protocol/admin/role.h"

// clang-format off

/* ---- arguments, columns and help ---- */

#define PREVIEW(name) #name
#define NOTHING ""
#define REQUIRED .required = true, .positional = true
/* Of long lists mailctl asks for one piece after the other. */
#define AFTER {"after", ADMIN_STRING, .inner = true, .help = "the last row of the previous page"}
#define ADDRESS_ARG {"address", ADMIN_STRING, REQUIRED, .idn = true, .help = "the user's email address"}
#define SINCE_UNTIL(which) \
    {"since", ADMIN_STRING, .time = true, .help = "only " which " since this time: an age (90s, 10m, 4h, 2d) or \"2026-12-22 15:30\""}, \
    {"until", ADMIN_STRING, .time = true, .help = "only " which " until this time, in the same format"}
#define BACKUP_SOURCE(more) \
    {"source", ADMIN_STRING, .help = "instead of a directory, as with --server: a source from `mailctl backup sources`" more}
#define BACKUP_FOLDER \
    {"folder", ADMIN_PATH, .positional = true, .help = "a backup directory (default: the bucket, or else the one that is backed up regularly)"}
#define BACKUP_POINT {"point", ADMIN_STRING, .help = "a restore point from `mailctl backup list` (default: the newest)"}
#define BACKUP_AS_OF \
    {"as_of", ADMIN_STRING, .time = true, .local = true, \
     .help = "read a versioned bucket as it was at this time: an age (4h, 2d) or \"2026-12-22 15:30\""}
/* storage_config_update (node/mailbox/objectstore/storage_config.h) reads these. */
#define STORAGE_BUCKET_ARGS \
    {"endpoint", ADMIN_STRING, .help = "the server's URL without the bucket: https://HOST[:PORT]"}, \
    {"region", ADMIN_STRING, .help = "the bucket's region, such as eu-central-1"}, \
    {"bucket", ADMIN_STRING, .help = "the name of an existing bucket"}, \
    {"prefix", ADMIN_STRING, .empty_ok = true, .help = "a directory within the bucket (default: none)"}, \
    {"access_key", ADMIN_STRING, .help = "the access key ID; its secret key is prompted for, or read from standard input"}, \
    {"password", ADMIN_PASSWORD, .help = "the secret key"}, \
    {"ca_file", ADMIN_STRING, .empty_ok = true, \
     .help = "PEM file with the CA certificates to trust; it is copied to all nodes (default: the system's)"}, \
    {"ca", ADMIN_STRING, .inner = true, .empty_ok = true, .help = "the contents of --ca-file"}, \
    {"virtual_host", ADMIN_BOOL, .help = "address the bucket as BUCKET.HOST"}, \
    {"path_style", ADMIN_BOOL, .help = "address the bucket as HOST/BUCKET (the default)"}
#define SHARE_OPTIONS \
    {"send_as", ADMIN_BOOL, .help = "let the members send from the shared address"}, \
    {"read_only", ADMIN_BOOL, .help = "give read-only access"}, \
    {"common_seen", ADMIN_BOOL, .help = "share the read status among all members"}
#define SHARE_COLUMNS \
    {{"address", "MAILBOXES OF", ADMIN_TEXT}, {"member", "MEMBER", ADMIN_TEXT}, {"may", "MAY", ADMIN_TEXT}, \
     {"send_as", "SENDS AS IT", ADMIN_TEXT}, {"seen", "SEEN", ADMIN_TEXT}}
#define SIEVE_OWNER_HELP "a user's address, a domain, or `cluster`"
#define ROLE_CHOICES .choices = "administrator domain-administrator helpdesk auditor"
#define ROLE_DOMAINS_ARG {"domain", ADMIN_LIST, .help = "confine the role to this domain; can be given up to 16 times"}
#define ROLE_COLUMNS {"role", "ROLE", ADMIN_TEXT}, {"domains", "DOMAINS", ADMIN_SUBSET}
#define MAIL_CRITERIA \
    {"from", ADMIN_STRING, \
     .help = "only mail with this address or `@domain` in From; without `@`, any part of that field"}, \
        {"message_id", ADMIN_STRING, .help = "only mail with this Message-ID"}, \
        {"subject", ADMIN_STRING, .help = "only mail whose subject contains this text"}, \
        {"text", ADMIN_STRING, .help = "only mail whose header, body or attachment text contains this text"}, \
        SINCE_UNTIL("mail received"), \
        {"user", ADMIN_LIST, .idn = true, .help = "only this user's mail; may be repeated (default: all users)"}, \
        {"domain", ADMIN_STRING, .help = "only the mail of this domain's users"}, \
        {"mailbox", ADMIN_STRING, .help = "only mailboxes of this name"}

/* ---- results ---- */

/* The nodes that have not confirmed a change that ends sessions. */
#define UNREACHED "unreached:[string]"
#define USER_FIELDS "address, id:int"
#define CREDENTIALS_FIELDS "app_passwords:[string], oauth_tokens:bool, api_tokens:[string], other_api_tokens:int"
#define BUCKET_PLACE_FIELDS "endpoint, region, bucket, prefix, access_key, virtual_host:bool, custom_ca:bool"
#define BUCKET_FIELDS "enabled:bool, " BUCKET_PLACE_FIELDS
#define LIMITS_FIELDS "quota:int, user_quota:int, max_users:int, rate:int"
#define REMAINING_FIELDS "remaining:[{kind, name, id?:int}]|null"
#define USER_ROW_FIELDS USER_FIELDS ", name, kind, state, messages:int, used:int, quota:int, created_ms:int, last_login_ms:int|null"
#define SHARES_FIELDS "shares:[{address, member, may, send_as:bool, seen}]"
#define LEAVER_FIELDS \
    "leaver?:{state, since_ms:int, forwards:bool, replies:bool, until_ms:int|null, delete_ms:int|null, " \
    "deletion_waits_for:string|null, export:bool, exported_ms:int|null, downloaded_ms:int|null, " \
    "delete_handed:bool, handed_to:[string], lists:[string]}"
#define MESSAGE_FIELDS "mailbox, received_ms:int, size:int, from, subject, message_id"
#define GRANT_FIELDS "role, domains:[string]|null"

/* ---- access rules ---- */

enum {
    USER = 1 << ROLE_USER,
    AUDITOR = 1 << ROLE_AUDITOR,
    HELPDESK = 1 << ROLE_HELPDESK,
    DOMAIN_ADMIN = 1 << ROLE_DOMAIN_ADMINISTRATOR,
    STAFF = AUDITOR | HELPDESK | DOMAIN_ADMIN,
};

#define ADMINISTRATORS_ONLY .roles = 0
#define ARG(name, kind) {name, ARG_##kind, false}
#define ARGS(...) .args = {__VA_ARGS__}
#define BY_ADDRESS ARGS(ARG("address", ADDRESS))
#define BY_NAME ARGS(ARG("name", DOMAIN))
#define BY_DOMAIN ARGS(ARG("domain", DOMAIN))
#define BY_USER ARGS(ARG("user", ADDRESS))
#define BY_USER_OR_DOMAIN ARGS(ARG("user", ADDRESS), ARG("domain", DOMAIN))
#define ALL_LINKS {"all_links", ADMIN_BOOL, .help = "make a node of 0.8.0 read the link targets that its index lacks; later releases always search them"}
#define MAIL_CRITERIA_NAMES "from message_id subject text since until mailbox"

// clang-format on

#endif
