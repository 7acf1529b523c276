/* The personal API tokens and the one-time links that finalizing stops, or limits to networks. Compute threads. */
#include "node/identity/access/credentials.h"
#include "node/admin/upgrade/affected.h"
#include "node/identity/access/link_record.h"
#include "node/identity/auth/networks.h"

#define TO_KEEP " (to keep one for a program, first run: mailctl token set NAME --program)", "token", "tokens"

static bool has_web_limit(struct store_view *v, const struct store_account *a)
{
    return !slice_eq(network_limits_find(network_limits_of_user(v, a), NETWORKS_WEB, nullptr), SLICE_LITERAL("any"));
}

static const struct effect *effect_on(struct store_view *v, const struct token_record *t)
{
    static const struct effect ended = {
        "token-ended", "API tokens will end whose maker is gone or no longer an administrator" TO_KEEP};
    static const struct effect paused = {"token-paused",
                                         "API tokens will be paused whose maker is locked or suspended" TO_KEEP};
    static const struct effect limited = {"token-networks",
                                          "API tokens will work only from their maker's networks" TO_KEEP};
    static const struct effect personal = {"token-personal",
                                           "API tokens will stop with their maker's lock, role or account" TO_KEEP};
    struct store_account maker;
    const enum token_standing standing = token_maker_standing(v, t);
    if (standing != TOKEN_ACTIVE)
        return standing == TOKEN_ENDED ? &ended : &paused;
    return store_account_get(v, token_maker(v, t), &maker) == 0 && has_web_limit(v, &maker) ? &limited : &personal;
}

static bool token_visit(void *arg, struct slice key, struct slice stored)
{
    struct preview *p = arg;
    struct token_record t;
    if (token_record_decode(stored, &t) && token_is_personal(&t) && !token_record_expired(&t, p->now_ms))
        preview_add(p, effect_on(p->view, &t), slice_from(key, strlen(TOKEN_PREFIX)), 0, 0);
    return true;
}

static void link_visit(struct preview *p, const struct store_account *a, const void *)
{
    static const struct effect limited = {
        "link-networks", "Open invitations and reset links will work only from the user's networks", "user", "users"};
    if (link_is_pending(p->view, a, p->now_ms) && has_web_limit(p->view, a))
        preview_add(p, &limited, a->address, 0, 0);
}

void upgrade_affected_credentials(struct preview *p)
{
    store_attribute_each(p->view, owner_cluster(), SLICE_LITERAL(TOKEN_PREFIX), SLICE_LITERAL(""), token_visit, p);
    preview_users(p, owner_cluster(), link_visit, nullptr);
}
