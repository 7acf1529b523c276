#include "node/admin/bulk/attribute_fields.h"

#include "base/split.h"
#include "node/admin/accounts/rooms.h"
#include "node/admin/accounts/sender_policy.h"
#include "node/admin/accounts/shared_mailbox.h"
#include "node/admin/accounts/user_limit.h"
#include "node/admin/bulk/apply_hosted.h"
#include "node/admin/bulk/apply_pools.h"
#include "node/admin/common/account_fields.h"
#include "node/admin/directory/directory.h"
#include "node/admin/directory/oidc.h"
#include "node/admin/domains/branding.h"
#include "node/admin/domains/old_server.h"
#include "node/admin/domains/spoofing.h"
#include "node/admin/logins/app_passwords.h"
#include "node/admin/logins/networks.h"
#include "node/admin/logins/totp_policy.h"
#include "node/admin/mail/expiry_rules.h"
#include "node/identity/auth/protocols.h"
#include "protocol/admin/display_name.h"
#include "store/domain_limits.h"
#include "store/sending_limit.h"

static const char *protocol_read(const char *given, struct buf *out)
{
    for (const struct login_protocol *const *p = protocol_switches; *p; p++)
        if (strcmp((*p)->name, given) == 0) {
            buf_append_str(out, given);
            return NULL;
        }
    return "imap, pop3, jmap, dav, webmail, submission or managesieve";
}

static const char *on_off_read(const json_t *given, struct buf *out)
{
    const char *text = json_is_string(given) ? json_string_value(given) : "";
    if (strcmp(text, "on") == 0 || strcmp(text, "off") == 0)
        buf_append_str(out, text);
    else if (strcmp(text, "default") != 0)
        return "\"on\", \"off\" or \"default\"";
    return NULL;
}

/* For the settings that have one strict value, and others that allow more or defer to a default. */
static bool switch_loosens(struct slice present, struct slice wanted)
{
    const struct slice value = wanted.n ? wanted : present;
    const bool is_strict = slice_eq(value, SLICE_LITERAL("off")) || slice_eq(value, SLICE_LITERAL("required"));
    return wanted.n ? !is_strict : is_strict;
}

static bool suspension_loosens(struct slice present, struct slice)
{
    return slice_eq(present, SLICE_LITERAL(SUSPENDED_DEFER));
}

static bool networks_loosen(struct slice present, struct slice wanted)
{
    for (const char *const *scope = network_scopes + 1; *scope; scope++)
        if (!networks_cover(network_limits_find((struct network_limits){.user = present}, *scope, nullptr),
                            network_limits_find((struct network_limits){.user = wanted}, *scope, nullptr)))
            return true;
    return false;
}

static bool totp_policy_loosens(struct slice present, struct slice wanted)
{
    for (struct slice role; !slice_eq(wanted, SLICE_LITERAL("all")) && (role = slice_word(&present)).n > 0;) {
        bool stays = false;
        for (struct slice rest = wanted; rest.n > 0 && !stays;)
            stays = slice_eq(slice_word(&rest), role);
        if (!stays)
            return true;
    }
    return false;
}

static bool list_grows(struct slice present, struct slice wanted)
{
    while (wanted.n > 0)
        if (!admin_targets_have(present, split_next(&wanted, 0)))
            return true;
    return false;
}

static bool senders_loosen(struct slice present, struct slice wanted)
{
    return present.n > 0 && list_grows(present, wanted);
}

static bool provider_returns(struct slice present, struct slice)
{
    return present.n == 0;
}

const struct attribute_field attribute_fields[] = {
    {"name", SCOPE_USER, DISPLAY_NAME_ATTRIBUTE, .value_read = display_name_field_read},
    {"shared_mailbox", SCOPE_USER, SHARED_MAILBOX_ATTRIBUTE, .value_read = shared_mailbox_field_read,
     .value_write = shared_mailbox_field_write, .notify = true},
    {"room", SCOPE_USER, ROOM_ATTRIBUTE, .value_read = room_field_read, .value_write = room_field_write},
    {"protocols", SCOPE_USER | SCOPE_DOMAIN, PROTOCOL_ATTRIBUTE_PREFIX, .entry_read = protocol_read,
     .value_read = on_off_read, .notify = true, .loosens = switch_loosens,
     .command = "user protocols or domain protocols"},
    {"networks", SCOPE_USER | SCOPE_DOMAIN, NETWORKS_ATTRIBUTE, .value_read = networks_field_read,
     .value_write = networks_field_write, .notify = true, .loosens = networks_loosen,
     .command = "user networks or domain networks"},
    {"app_passwords", SCOPE_USER, APP_PASSWORDS_ATTRIBUTE, .value_read = app_passwords_field_read,
     .value_write = app_passwords_field_write, .objection = app_passwords_field_objection, .notify = true,
     .secret = true},
    {"app_password_policy", SCOPE_ANY, APP_PASSWORD_POLICY_ATTRIBUTE, .value_read = app_password_policy_field_read,
     .notify = true, .loosens = switch_loosens, .command = "user app-password policy"},
    {"totp_required", SCOPE_CLUSTER | SCOPE_DOMAIN, SECOND_FACTOR_ATTRIBUTE, .value_read = totp_policy_field_read,
     .value_write = admin_words, .notify = true, .loosens = totp_policy_loosens, .command = "user totp policy"},
    {"expire", SCOPE_ANY, EXPIRY_PREFIX, .entry_read = expiry_mailbox_read, .value_read = expiry_days_read,
     .value_write = expiry_days_write, .entries_max = EXPIRY_RULES_MAX},
    {"old_server", SCOPE_DOMAIN, ATTRIBUTE_OLD_SERVER, .value_read = old_server_field_read},
    {"oidc", SCOPE_DOMAIN, ATTRIBUTE_OIDC, .value_read = oidc_field_read, .value_write = oidc_field_write,
     .notify = true, .loosens = provider_returns, .command = "oidc set"},
    {"directory", SCOPE_DOMAIN, ATTRIBUTE_LDAP, .value_read = directory_field_read,
     .value_write = directory_field_write, .notify = true, .loosens = provider_returns, .command = "directory set"},
    {"quota", SCOPE_DOMAIN, DOMAIN_QUOTA, .value_read = hosted_size_read, .value_write = hosted_size_write},
    {"user_quota", SCOPE_DOMAIN, DOMAIN_USER_QUOTA, .value_read = hosted_size_read, .value_write = hosted_size_write},
    {"max_users", SCOPE_DOMAIN, DOMAIN_MAX_USERS, .value_read = hosted_max_users_read,
     .value_write = hosted_count_write, .before_users = true},
    {"rate", SCOPE_DOMAIN, DOMAIN_RATE, .value_read = hosted_rate_read, .value_write = hosted_count_write},
    {"sending_limit", SCOPE_USER, USER_SENDING_LIMIT, .value_read = user_limit_field_read,
     .value_write = user_limit_field_write, .objection = user_limit_field_objection},
    {"suspended", SCOPE_DOMAIN, DOMAIN_SUSPENDED, .value_read = hosted_suspended_read, .notify = true,
     .loosens = suspension_loosens, .command = "domain resume"},
    {"senders", SCOPE_ALIAS, ATTRIBUTE_LIST_SENDERS, .value_read = list_senders_field_read, .value_write = admin_texts,
     .loosens = senders_loosen, .command = "alias permit"},
    {"send_as", SCOPE_ALIAS, ATTRIBUTE_LIST_SEND_AS, .value_read = list_send_as_field_read, .value_write = admin_texts,
     .loosens = list_grows, .command = "alias permit"},
    {"sender_rules", SCOPE_ANY, SENDER_ENTRY_PREFIX, .entry_read = sender_pattern_read,
     .value_read = sender_entry_field_read, .value_write = sender_entry_field_write},
    {"spoofing", SCOPE_CLUSTER | SCOPE_DOMAIN, SPOOFING_ATTRIBUTE, .value_read = spoofing_field_read},
    {"spoofing_except", SCOPE_CLUSTER | SCOPE_DOMAIN, SPOOFING_EXCEPT_ATTRIBUTE,
     .value_read = spoofing_except_field_read, .value_write = admin_words},
    {"impostors", SCOPE_CLUSTER | SCOPE_DOMAIN, IMPOSTORS_ATTRIBUTE, .value_read = impostors_field_read},
    {"impostors_except", SCOPE_CLUSTER | SCOPE_DOMAIN, IMPOSTORS_EXCEPT_ATTRIBUTE,
     .value_read = impostors_except_field_read, .value_write = admin_words},
    {"pool", SCOPE_DOMAIN | SCOPE_USER | SCOPE_ALIAS, POOL_ATTRIBUTE, .value_read = apply_pool_read},
    {"company", SCOPE_DOMAIN, BRANDING_COMPANY, .value_read = display_name_field_read},
    {"logo", SCOPE_DOMAIN, BRANDING_LOGO, .value_read = branding_logo_read, .value_write = admin_base64},
    {0},
};
