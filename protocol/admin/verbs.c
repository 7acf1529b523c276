#include "protocol/admin/verbs.h"

#include "protocol/admin/verbs_bucket.h"

#include <string.h>

#define REQUIRED .required = true, .positional = true
/* Of long lists mailctl asks for one piece after the other. */
#define AFTER                                                                                                          \
    {                                                                                                                  \
        "after", ADMIN_STRING, .inner = true, .help = "the last row of the previous page"                              \
    }
#define ADDRESS_ARG                                                                                                    \
    {                                                                                                                  \
        "address", ADMIN_STRING, REQUIRED, .help = "the user's email address"                                          \
    }

#define MEMBER_COLUMNS                                                                                                 \
    {                                                                                                                  \
        {"name", "NODE", ADMIN_TEXT}, {"role", "ROLE", ADMIN_TEXT}, {"state", "STATE", ADMIN_TEXT},                    \
            {"term", "TERM", ADMIN_NUMBER}, {"applied", "APPLIED", ADMIN_NUMBER}, {"lag", "LAG", ADMIN_NUMBER},        \
            {"missing", "MISSING", ADMIN_NUMBER}, {"lost", "LOST", ADMIN_NUMBER}, {"version", "VERSION", ADMIN_TEXT},  \
            {"uptime_ms", "UPTIME", ADMIN_DURATION},                                                                   \
    }
#define MAILBOX_COLUMNS                                                                                                \
    {                                                                                                                  \
        {"name", "MAILBOX", ADMIN_TEXT}, {"messages", "MESSAGES", ADMIN_NUMBER}, {"unseen", "UNSEEN", ADMIN_NUMBER},   \
            {"bytes", "SIZE", ADMIN_BYTES}, {"uidvalidity", "UIDVALIDITY", ADMIN_NUMBER},                              \
            {"uidnext", "UIDNEXT", ADMIN_NUMBER}, {"modseq", "MODSEQ", ADMIN_NUMBER},                                  \
    }

#define SESSION_COLUMNS                                                                                                \
    {                                                                                                                  \
        {"user", "USER", ADMIN_TEXT}, {"protocol", "PROTOCOL", ADMIN_TEXT}, {"address", "ADDRESS", ADMIN_TEXT},        \
            {"since_ms", "SINCE", ADMIN_TIME}, {"node", "NODE", ADMIN_TEXT}, {"tls", "TLS", ADMIN_TEXT},               \
            {"id", "ID", ADMIN_TEXT},                                                                                  \
    }

#define SINCE_UNTIL(which)                                                                                             \
    {"since", ADMIN_STRING,                                                                                            \
     .help = "only " which " since this time: an age (90s, 10m, 4h, 2d) or \"2026-12-22 15:30\" (UTC)"},               \
    {                                                                                                                  \
        "until", ADMIN_STRING, .help = "only " which " until this time, in the same format"                            \
    }

#define QUEUE_FILTERS                                                                                                  \
    {"sender", ADMIN_STRING,                                                                                           \
     .help = "only mail from this sender, or from this user with any sender address; `<>` selects bounces"},           \
        {"recipient", ADMIN_STRING, .help = "only mail to this recipient"},                                            \
        {"domain", ADMIN_STRING, .help = "only mail to this destination domain"},                                      \
    {                                                                                                                  \
        "older_than", ADMIN_STRING, .help = "only mail queued for longer than this: 90s, 10m, 4h, 2d"                  \
    }
#define QUEUE_CHOICE                                                                                                   \
    {                                                                                                                  \
        {"ids", ADMIN_LIST, .positional = true, .help = "queue IDs from mailctl queue list"}, QUEUE_FILTERS,           \
        {                                                                                                              \
            "all", ADMIN_BOOL, .help = "select all queued messages"                                                    \
        }                                                                                                              \
    }
#define QUEUE_CHANGED                                                                                                  \
    {                                                                                                                  \
        {"messages", "MESSAGES", ADMIN_NUMBER},                                                                        \
    }

#define ALIAS_COLUMNS                                                                                                  \
    {                                                                                                                  \
        {"address", "ALIAS", ADMIN_TEXT}, {"targets", "TARGETS", ADMIN_JOINED}, {"senders", "SENDERS", ADMIN_JOINED},  \
            {"send_as", "SEND AS", ADMIN_JOINED},                                                                      \
    }

#define SHARE_COLUMNS                                                                                                  \
    {                                                                                                                  \
        {"address", "MAILBOXES OF", ADMIN_TEXT}, {"member", "MEMBER", ADMIN_TEXT}, {"may", "MAY", ADMIN_TEXT},         \
            {"send_as", "SENDS AS IT", ADMIN_TEXT}, {"seen", "SEEN", ADMIN_TEXT},                                      \
    }

static const char settings_help[] =
#define SETTING(id, name, otherwise, section, validator, help) "  " name "  " help "\n"
#include "protocol/admin/settings.def"
    ;

/* In the order of `mailctl --help`. */
const struct admin_verb admin_verbs[] = {
// clang-format off
#include "protocol/admin/verbs_cluster.def"
#include "protocol/admin/verbs_domain.def"
#include "protocol/admin/verbs_hosted.def"
#include "protocol/admin/verbs_branding.def"
#include "protocol/admin/verbs_reports.def"
#include "protocol/admin/verbs_old_server.def"
#include "protocol/admin/verbs_rename.def"
#include "protocol/admin/verbs_user.def"
#include "protocol/admin/verbs_app_password.def"
#include "protocol/admin/verbs_user_export.def"
#include "protocol/admin/verbs_user_setup.def"
#include "protocol/admin/verbs_totp.def"
#include "protocol/admin/verbs_web_login.def"
#include "protocol/admin/verbs_link.def"
#include "protocol/admin/verbs_sieve.def"
#include "protocol/admin/verbs_directory.def"
#include "protocol/admin/verbs_directory_sync.def"
#include "protocol/admin/verbs_alias.def"
#include "protocol/admin/verbs_sender.def"
#include "protocol/admin/verbs_share.def"
#include "protocol/admin/verbs_session.def"
#include "protocol/admin/verbs_oidc.def"
#include "protocol/admin/verbs_token.def"
#include "protocol/admin/verbs_mailbox.def"
#include "protocol/admin/verbs_verify.def"
#include "protocol/admin/verbs_settings.def"
#include "protocol/admin/verbs_certificate.def"
#include "protocol/admin/verbs_queue.def"
#include "protocol/admin/verbs_backup.def"
#include "protocol/admin/verbs_storage.def"
#include "protocol/admin/verbs_storage_backup.def"
#include "protocol/admin/verbs_import.def"
#include "protocol/admin/verbs_trace.def"
#include "protocol/admin/verbs_mail.def"
#include "protocol/admin/verbs_expire.def"
#include "protocol/admin/verbs_undelete.def"
#include "protocol/admin/verbs_node.def"
#include "protocol/admin/verbs_apply.def"
    // clang-format on
};
const size_t admin_verb_n = sizeof(admin_verbs) / sizeof(admin_verbs[0]);

const struct admin_verb *admin_verb_find(const char *name)
{
    for (size_t i = 0; i < admin_verb_n; i++)
        if (strcmp(admin_verbs[i].name, name) == 0)
            return &admin_verbs[i];
    return NULL;
}
