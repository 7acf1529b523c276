/* mailctl pool list, pool senders and pool assign. Main loop. */
#include "node/core/settings/pools.h"
#include "node/admin/common/attributes.h"
#include "node/admin/steps.h"
#include "node/transport/outbound/queue/pool_watch.h"
#include "store/safe_defaults.h"

static void pool_list(struct admin_call *c)
{
    const struct route_pool_line *line;
    struct store_view *v = admin_view(c);
    if (!v)
        return;
    struct routes *r = pools_load(v);
    json_t *rows = json_array();
    for (unsigned i = 0; r && (line = route_pool_line(r, i)); i++)
        if (line->is_address)
            json_array_append_new(rows, json_pack("{s:s, s:s, s:o, s:s, s:o}", "pool", line->pool, "address", line->key,
                                                  "node", admin_text(slice_str(line->node)), "ehlo",
                                                  line->ehlo ? line->ehlo : "", "usable_on",
                                                  pool_watch_nodes(c->host->pool_watch, line->key)));
    routes_free(&r);
    admin_ok(c, json_pack("{s:o}", "addresses", rows));
}

static void sender_add(void *rows, struct slice sender, struct slice pool)
{
    json_array_append_new(rows, json_pack("{s:o, s:o}", "sender", admin_text(sender), "pool", admin_text(pool)));
}

static json_t *senders_read(const struct admin_call *, struct store_view *v)
{
    AUTO_ROUTES r = pools_load(v);
    json_t *rows = json_array();
    pool_assignments_each(v, r, SLICE_LITERAL(""), sender_add, rows);
    return json_pack("{s:o}", "senders", rows);
}

ADMIN_COROUTINE(pool_senders)
{
    json_t *result = admin_read(c, c->host->services->behind, senders_read);
    if (result)
        admin_ok(c, json_incref(result));
    else
        admin_fail(c, ERR_UNAVAILABLE, nullptr, "cannot read the metadata store");
}

static void pool_assign(struct admin_call *c)
{
    struct admin_scope scope;
    struct store_view *v = admin_scope_find(c, "sender", SCOPE_DOMAIN | SCOPE_USER | SCOPE_ALIAS, &scope);
    if (!v)
        return;
    const struct slice pool = slice_str(strcmp(arg(c, "pool"), "none") == 0 ? "" : arg(c, "pool"));
    struct routes *r = pools_load(v);
    const bool exists = pool.n == 0 || (r && route_pool_exists(r, pool));
    routes_free(&r);
    if (store_view_format(v) < STORE_FORMAT_SAFE_DEFAULTS)
        admin_fail(c, ERR_VERSION, nullptr, POOLS_NEED_FORMAT);
    else if (pools_old_sources(v).n > 0)
        admin_fail(c, ERR_UNAVAILABLE, "try again in a few seconds",
                   OLD_SOURCES_SETTING " is being converted to pools");
    else if (!exists)
        admin_fail(c, ERR_NOTFOUND, "see: mailctl pool list --help", "no such pool: %s", arg(c, "pool"));
    else
        admin_attribute_set(c, scope.owner, SLICE_LITERAL(POOL_ATTRIBUTE), pool, "sender");
}

/* ---- declarations (node/admin/operation.h) ---- */
// clang-format off

ADMIN_OPERATION(pool_list, 1245, pool_list,
    .name = "pool list",
    .barrier = BARRIER_IF_POSSIBLE,
    .looks = true,
    .summary = "List the pools of sending addresses, and the nodes that can use them",
    .about = "A pool keeps the reputation of some senders apart from the others'. Its mail leaves only from its addresses. Define it in "
             "the setting `queue.pools`, with an address on at least two nodes, and then use `mailctl pool assign`.\n\n"
             "`USABLE ON` names the nodes that have the address on an interface and send mail now. It follows a change within seconds.",
    .manual = "guide/sending-pools.md",
    .examples = "mailctl settings add queue.pools 192.0.2.31 pool=news node=n1 ehlo=news1.example.org\nmailctl pool list\n",
    .rows = "addresses",
    .columns = {{"pool", "POOL", ADMIN_TEXT}, {"address", "ADDRESS", ADMIN_TEXT}, {"node", "NODE", ADMIN_TEXT},
                {"ehlo", "EHLO", ADMIN_TEXT}, {"usable_on", "USABLE ON", ADMIN_JOINED}},
    .route = {"GET", "/pools", "{addresses:[{pool, address, node, ehlo, usable_on:[string]}]}"},
    .access = {.roles = AUDITOR})

ADMIN_OPERATION(pool_senders, 1246, pool_senders,
    .name = "pool senders",
    .barrier = BARRIER_REQUIRED,
    .looks = true,
    .summary = "List who is assigned to which pool of sending addresses",
    .about = "",
    .manual = "guide/sending-pools.md",
    .examples = "mailctl pool senders\n",
    .rows = "senders",
    .columns = {{"sender", "SENDER", ADMIN_TEXT}, {"pool", "POOL", ADMIN_TEXT}},
    .route = {"GET", "/pools/senders", "{senders:[{sender, pool}]}"},
    .access = {.roles = AUDITOR})

ADMIN_OPERATION(pool_assign, 1247, pool_assign,
    .name = "pool assign",
    .barrier = BARRIER_REQUIRED,
    .summary = "Send the mail of a domain, a user or an alias from a pool's addresses",
    .about = "The pool of a user or an alias overrides that of the domain. The change also applies to queued mail. The domain's SPF "
             "record must authorize the pool's addresses: `mailctl domain dns` prints it.",
    .manual = "guide/sending-pools.md",
    .examples = "mailctl pool assign example.org news\nmailctl pool assign ann@example.org none\n",
    .args = {{"sender", ADMIN_STRING, REQUIRED, .idn = true, .help = "a domain, or the address of a user or an alias"},
             {"pool", ADMIN_STRING, REQUIRED, .help = "a pool of `mailctl pool list`, or none"}},
    .destroys = NOTHING,
    .done = "Set the pool of %s.\n",
    .route = {"PUT", "/pools/senders/{sender}", "{sender}"},
    .access = {.flags = RULE_SENSITIVE})
