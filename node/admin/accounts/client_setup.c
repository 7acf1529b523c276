/* mailctl user client-setup: the server settings for a user's mail clients. Main loop. */
#include "node/admin/admin.h"

#include "base/percent.h"
#include "node/admin/common/mail.h"
#include "node/identity/auth/protocols.h"
#include "node/transport/domain/access.h"

/* For each protocol, implicit TLS comes first (RFC 8314). */
static const struct {
    enum mail_service service;
    const char *protocol, *tls;
} services[] = {
    {MAIL_IMAPS, "imap", "implicit"},
    {MAIL_IMAP, "imap", "starttls"},
    {MAIL_POP3S, "pop3", "implicit"},
    {MAIL_POP3, "pop3", "starttls"},
    {MAIL_SUBMISSIONS, "submission", "implicit"},
    {MAIL_SUBMISSION, "submission", "starttls"},
};

static bool is_disabled(struct store_view *v, const struct store_account *a, const char *name)
{
    for (const struct login_protocol *p = login_protocols; p->name; p++)
        if (strcmp(p->name, name) == 0)
            return protocol_state_of_user(v, a, p).off;
    return false;
}

static json_t *services_json(struct store_view *v, const struct store_account *a, const struct mail_access *access)
{
    json_t *rows = json_array();
    for (size_t i = 0; i < sizeof services / sizeof services[0]; i++)
        if (access->port[services[i].service] && !is_disabled(v, a, services[i].protocol))
            json_array_append_new(rows, json_pack("{s:s, s:i, s:s}", "protocol", services[i].protocol, "port",
                                                  access->port[services[i].service], "tls", services[i].tls));
    return rows;
}

static json_t *profile_path(struct slice address)
{
    AUTO_BUF path = {};
    buf_append_str(&path, "/mail.mobileconfig?emailaddress=");
    percent_encode(address, PERCENT_FORM, &path);
    return admin_text(buf_slice(&path));
}

static void client_setup(struct admin_call *c)
{
    struct store_account a;
    struct mail_access access;
    json_t *data = NULL;

    struct store_view *v = admin_account_view(c, "address", &a);
    if (!v)
        return;
    if (access_get(c->host->services, v, &access, NULL) == 0)
        data = json_pack("{s:s, s:o, s:o, s:o}", "host", access.host, "username", admin_text(a.address), "services",
                         services_json(v, &a, &access), "mobileconfig", profile_path(a.address));
    if (data)
        admin_ok(c, data);
    else
        admin_fail(c, ERR_NOTFOUND, "an administrator can set it with: mailctl settings set clients.server HOST",
                   "the host name for mail clients is not configured");
}

/* ---- declarations (node/admin/operation.h) ---- */
// clang-format off

ADMIN_OPERATION(user_client_setup, 560, client_setup,
    .name = "user client-setup",
    .barrier = BARRIER_REQUIRED,
    .looks = true,
    .summary = "Show the server settings for a user's mail clients",
    .about = "Lists the services that the user may log in to. The host name and the ports are those of the setting "
             "`clients.server`, or else this node's. TLS is `implicit` or `starttls`. APPLE PROFILE is the path of a "
             "configuration profile on the web listener.",
    .examples = "mailctl user client-setup ann@example.org\n",
    .args = {ADDRESS_ARG},
    .head = {{"host", "HOST", ADMIN_TEXT},
             {"username", "USER NAME", ADMIN_TEXT},
             {"mobileconfig", "APPLE PROFILE", ADMIN_TEXT}},
    .rows = "services",
    .columns = {{"protocol", "PROTOCOL", ADMIN_TEXT}, {"port", "PORT", ADMIN_NUMBER}, {"tls", "TLS", ADMIN_TEXT}},
    .route = {"GET", "/users/{address}/client-setup",
              "{host, username, services:[{protocol, port:int, tls}], mobileconfig}"},
    .access = {.roles = STAFF | USER, BY_ADDRESS})
