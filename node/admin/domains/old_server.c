#include "node/admin/domains/old_server.h"

#include "node/admin/common/attributes.h"
#include "node/transport/outbound/queue/plan/old_server.h"
#include "store/queue.h"

const char *old_server_field_read(const json_t *given, struct buf *out)
{
    struct old_server server;
    struct slice text = slice_trim(slice_str(json_string_value(given)));
    if (slice_eq(text, SLICE_LITERAL("none")))
        return NULL;
    if (old_server_parse(text, &server, nullptr) != 0)
        return "\"HOST[:PORT] [tls=may|none|require|verify|wrapped]\" or \"none\"";
    buf_append_slice(out, text);
    return NULL;
}

struct destination_search {
    struct slice name;
    bool found;
};

static bool destination_see(void *arg, const struct store_queue_destination *d)
{
    struct destination_search *search = arg;
    search->found = slice_eq(d->name, search->name);
    return !search->found;
}

/* Without the old server, that mail would follow the domain's MX records back to the cluster. */
bool old_server_has_queued_mail(struct admin_call *c, struct slice domain)
{
    struct destination_search search = {.name = domain};
    struct store_view *v = admin_view_if_possible(c);
    if (!v)
        return false;
    if (store_old_server(v, domain).n > 0)
        store_queue_destination_each(v, destination_see, &search);
    return search.found;
}

static void old_server_remove(struct admin_call *c, const struct admin_scope *scope)
{
    if (admin_arg_string(&c->request, "tls"))
        admin_fail(c, ERR_INVALID, "omit --tls", "--tls cannot be used with none");
    else if (old_server_has_queued_mail(c, scope->owner.name))
        admin_fail(c, ERR_CONFLICT, "wait until it is delivered, or cancel it; see: mailctl queue list --domain DOMAIN",
                   "mail for the old server of %s is still queued", scope->name);
    else
        admin_attribute_set(c, scope->owner, SLICE_LITERAL(ATTRIBUTE_OLD_SERVER), SLICE_LITERAL(""), "name");
}

static void old_server_store(struct admin_call *c, const struct admin_scope *scope, const char *host)
{
    const char *tls = admin_arg_string(&c->request, "tls");
    struct old_server server;
    struct err_detail why = {{0}};
    AUTO_BUF value = {};
    buf_printf(&value, "%s%s%s", host, tls ? " tls=" : "", tls ? tls : "");
    if (old_server_parse(buf_slice(&value), &server, &why) != 0)
        admin_fail(c, ERR_INVALID, "for example: old.example.org, 192.0.2.7:2525 or [2001:db8::7]:25", "%s", why.text);
    else
        admin_attribute_set(c, scope->owner, SLICE_LITERAL(ATTRIBUTE_OLD_SERVER), buf_slice(&value), "name");
}

static void old_server_set(struct admin_call *c)
{
    const char *host = admin_arg_string(&c->request, "server");
    struct admin_scope scope;
    if (!admin_scope_find(c, "name", SCOPE_DOMAIN, &scope))
        return;
    if (slice_eq(slice_str(host), SLICE_LITERAL("none")))
        old_server_remove(c, &scope);
    else
        old_server_store(c, &scope, host);
}

/* ---- declarations (node/admin/operation.h) ---- */
// clang-format off

ADMIN_OPERATION(domain_old_server, 310, old_server_set,
    .name = "domain old-server",
    .barrier = BARRIER_REQUIRED,
    .summary = "Send a domain's unknown recipients to its previous mail server",
    .about = "For moving a domain in stages. Mail for addresses that are neither users nor aliases here is queued for "
             "this server, with its sender unchanged. Each recipient is first verified there during RCPT: one that "
             "the server does not know gets `550`, or goes to the catch-all. While the server is down, the reply is "
             "`451`.\n\n"
             "The host is used directly, without an MX lookup. `none` ends the migration; it is refused while mail "
             "for the server is queued. `mailctl domain list` shows the current server.",
    .manual = "guide/migration.md",
    .examples = "mailctl domain old-server example.org old.example.org\n"
                "mailctl domain old-server example.org old.example.org:2525 --tls verify\n"
                "mailctl domain old-server example.org none\n",
    .args = {{"name", ADMIN_STRING, REQUIRED, .idn = true, .help = "the domain"},
             {"server", ADMIN_STRING, REQUIRED, .help = "host name or IP address, optionally with :PORT; or none"},
             {"tls", ADMIN_STRING, .choices = "may none require verify wrapped",
              .help = "as tls= in queue.routes (default: may)"}},
    .destroys = NOTHING,
    .done = "Set the old server of %s.\n",
    .route = {"PUT", "/domains/{name}/old-server", "{name}"},
    .access = {.flags = RULE_SENSITIVE})
