/* mailctl user protocols and domain protocols. Main loop. */
#include "node/identity/auth/protocols.h"
#include "node/admin/common/attributes.h"
#include "node/admin/common/mail.h"
#include "node/admin/logins/session.h"
#include "store/domains.h"

static void states_show(struct admin_call *c, json_t *data)
{
    struct store_account a;
    struct slice name = arg_lower(c, admin_owner_argument(c));
    json_t *rows = json_array();
    json_object_set_new(data, "protocols", rows);
    struct store_view *v = admin_view_if_possible(c);
    if (!v)
        return;
    bool exists = admin_is_for_domain(c) || store_account_find(v, name, &a) == 0;
    for (size_t i = 0; exists && protocol_switches[i]; i++) {
        const struct login_protocol *p = protocol_switches[i];
        struct protocol_state state =
            admin_is_for_domain(c) ? protocol_state_of_domain(v, name, p) : protocol_state_of_user(v, &a, p);
        json_array_append_new(rows, json_pack("{s:s, s:s, s:s}", "protocol", p->name, "state", state.off ? "off" : "on",
                                              "set_by", state.set_by));
    }
}

/* Only an administrator makes an exception to what is off for a domain. False: the call has failed. */
static bool exceptions_check(struct admin_call *c, uint64_t account)
{
    struct store_account a;
    const char *refused = NULL;
    if (c->principal.role == ROLE_ADMINISTRATOR || admin_is_for_domain(c))
        return true;
    struct store_view *v = admin_view(c);
    if (!v)
        return false;
    bool exists = store_account_get(v, account, &a) == 0;
    for (size_t i = 0; exists && protocol_switches[i]; i++) {
        const struct login_protocol *p = protocol_switches[i];
        const char *value = admin_arg_string(&c->request, p->name);
        struct slice domain = store_domain_primary(v, slice_from(a.address, slice_find(a.address, '@') + 1));
        if (value && strcmp(value, "on") == 0 && protocol_state_of_user(v, &a, p).off &&
            protocol_state_of_domain(v, domain, p).off)
            refused = p->name;
    }
    if (refused)
        admin_fail(c, ERR_DENIED, NULL, "%s is off for the domain: only an administrator can turn it on for a user",
                   refused);
    return !refused;
}

static void protocols(struct admin_call *c)
{
    struct admin_scope scope;
    struct arena *arena = admin_arena(c);
    Merlion__Command command;
    if (!admin_scope_find(c, admin_owner_argument(c), admin_is_for_domain(c) ? SCOPE_DOMAIN : SCOPE_USER, &scope) ||
        !exceptions_check(c, scope.owner.account))
        return;
    Merlion__AttributesSet *set = attributes_command(arena, &command);
    set->notify = true;
    for (size_t i = 0; protocol_switches[i]; i++) {
        const struct login_protocol *p = protocol_switches[i];
        const char *value = admin_arg_string(&c->request, p->name);
        if (value)
            attributes_command_add(arena, set, scope.owner, slice_str(p->attribute),
                                   slice_str(strcmp(value, "default") == 0 ? "" : value));
    }
    if (set->n_changes == 0) {
        json_t *data = json_pack("{s:s}", admin_owner_argument(c), arg(c, admin_owner_argument(c)));
        states_show(c, data);
        admin_ok(c, data);
    } else {
        c->after = states_show;
        c->finish = admin_confirm_on_all;
        admin_propose(c, &command, admin_owner_argument(c), NULL);
    }
}

/* ---- declarations (node/admin/operation.h) ---- */
// clang-format off

#define PROTOCOLS_ABOUT \
    "A login with the right password is refused with a message that says so, and open sessions of the protocol are " \
    "closed on all nodes. Inbound mail, forwarding and Sieve scripts are not affected.\n\n" \
    "The command waits about two seconds for all nodes to apply the change, and names those that have not (JSON: " \
    "`unreached`). The exit status is still 0."
#define PROTOCOL_ARG(name, what) {name, ADMIN_STRING, .choices = "on off default", .help = what}
#define PROTOCOL_ARGS \
    PROTOCOL_ARG("imap", "reading mail with IMAP"), PROTOCOL_ARG("pop3", "reading mail with POP3"), \
        PROTOCOL_ARG("submission", "sending mail with SMTP submission"), \
        PROTOCOL_ARG("managesieve", "editing Sieve scripts"), \
        PROTOCOL_ARG("jmap", "reading mail with JMAP (default: as IMAP); sending also needs submission"), \
        PROTOCOL_ARG("webmail", "reading mail at /mail/ (default: as JMAP); sending also needs submission"), \
        PROTOCOL_ARG("dav", "calendars and contacts with CalDAV and CardDAV (default: as IMAP)")
#define PROTOCOL_COLUMNS \
    {{"protocol", "PROTOCOL", ADMIN_TEXT}, {"state", "STATE", ADMIN_TEXT}, {"set_by", "SET BY", ADMIN_TEXT}}
#define PROTOCOLS_FIELDS "protocols:[{protocol, state, set_by}], unreached?:[string]"
#define PROTOCOL_NAMES "imap pop3 submission managesieve jmap webmail dav"

ADMIN_OPERATION(domain_protocols, 180, protocols,
    .name = "domain protocols",
    .barrier = BARRIER_REQUIRED,
    .zones = ZONE_NEED_ONE,
    .destroys = NOTHING,
    .preview = PREVIEW(protocols),
    .looks_without_options = true,
    .summary = "Turn IMAP, POP3, JMAP, DAV, webmail, submission or ManageSieve off or on for a domain",
    .about = "Applies to the domain's users who have no setting of their own (`mailctl user protocols`). All protocols "
             "are on by default. Without options, the command shows the current state.\n\n" PROTOCOLS_ABOUT,
    .manual = "guide/users-and-quotas.md",
    .examples = "mailctl domain protocols example.org --pop3 off\nmailctl domain protocols example.org --webmail off\n"
                "mailctl domain protocols example.org\n",
    .args = {{"name", ADMIN_STRING, REQUIRED, .idn = true, .help = "the domain"}, PROTOCOL_ARGS},
    .rows = "protocols",
    .columns = PROTOCOL_COLUMNS,
    .route = {"PATCH", "/domains/{name}/protocols", "{name, " PROTOCOLS_FIELDS "}"},
    .access = {.lookers = DOMAIN_ADMIN | AUDITOR, BY_NAME})

ADMIN_OPERATION(user_protocols, 390, protocols,
    .name = "user protocols",
    .barrier = BARRIER_REQUIRED,
    .zones = ZONE_NEED_ONE,
    .destroys = NOTHING,
    .preview = PREVIEW(protocols),
    .looks_without_options = true,
    .summary = "Turn IMAP, POP3, JMAP, DAV, webmail, submission or ManageSieve off or on for a user",
    .about = "A user's own setting overrides that of the domain (`mailctl domain protocols`); `default` removes it. "
             "Without options, the command shows the current state.\n\n" PROTOCOLS_ABOUT,
    .manual = "guide/users-and-quotas.md",
    .examples = "mailctl user protocols ann@example.org --pop3 off\n"
                "mailctl user protocols scanner@example.org --imap off --pop3 off --managesieve off\n"
                "mailctl user protocols ann@example.org --pop3 default\nmailctl user protocols ann@example.org\n",
    .args = {ADDRESS_ARG, PROTOCOL_ARGS},
    .rows = "protocols",
    .columns = PROTOCOL_COLUMNS,
    .route = {"PATCH", "/users/{address}/protocols", "{address, " PROTOCOLS_FIELDS "}"},
    .access = {.roles = DOMAIN_ADMIN, .lookers = HELPDESK | AUDITOR, BY_ADDRESS, .free = PROTOCOL_NAMES})
