/* The preflight's list of what ties a domain to this cluster and its other domains. Calendar grants never cross domains. */
#include "node/pairing/move/finding.h"

#include "base/text.h"
#include "node/identity/access/credentials.h"
#include "node/identity/references/places.h"
#include "node/identity/auth/link_attribute.h"
#include "node/core/settings/settings.h"
#include "store/address.h"
#include "store/domain_place.h"
#include "store/domains.h"
#include "store/grants.h"
#include "store/lists.h"
#include "store/sieve.h"

#define NONE SLICE_LITERAL("")

struct search {
    struct store_view *view;
    struct slice domain, domain_id;
    json_t *findings;
};

static void loss_add(struct search *s, const char *kind, struct slice subject, struct slice other, const char *effect)
{
    finding_add(s->findings, (struct finding_type){kind, FINDING_LOSS, effect}, subject, other);
}

enum side { REMOTE, STAYS, MOVES };

static enum side side_of(const struct search *s, struct slice address_or_domain)
{
    AUTO_ARENA arena = {};
    struct slice name = address_domain(address_or_domain);
    enum side side = REMOTE;
    if (store_domain_form(&arena, name.n ? name : address_or_domain, &name) &&
        store_domain_place(s->view, name) == DOMAIN_HERE)
        side = slice_eq(store_domain_primary(s->view, name), s->domain) ? MOVES : STAYS;
    return side;
}

/* ---- references by address ---- */

/* The link names a user by the login address. Only the address's own cluster knows whom any other one stands for. */
static bool is_indirect(struct store_view *v, struct slice address)
{
    struct slice targets;
    return store_domain_is_alias(v, address_domain(address)) || store_alias_find(v, address, &targets) == 0;
}

static bool admits(struct store_view *v, struct slice alias, const char *word)
{
    struct slice rest = store_list_senders(v, alias);
    while (rest.n > 0)
        if (slice_eq(place_entry_next(SYNTAX_LIST, &rest, NULL), slice_str(word)))
            return true;
    return false;
}

/* What no longer works once the two sides are in different clusters, or NULL. */
static const char *loss_of(struct store_view *v, const struct place_value *value, struct slice word)
{
    const struct address_place *p = value->place;
    const bool is_target = p->storage == PLACE_TARGETS;
    if (p->storage == PLACE_SETTING)
        return "the setting stays here, where the domain is no longer local";
    if (p == address_place_find(PLACE_ATTRIBUTE, SLICE_LITERAL(ATTRIBUTE_LIST_SEND_AS)))
        return "the user can no longer send as the list";
    if ((p == address_place_find(PLACE_ATTRIBUTE, SLICE_LITERAL(ATTRIBUTE_LIST_SENDERS)) ||
         (is_target && admits(v, value->owner, "members"))) &&
        is_indirect(v, word))
        return "the list no longer admits the users behind this address: name their login addresses";
    if ((is_target || p->storage == PLACE_CATCH_ALL) && !admits(v, word, "anyone"))
        return "users in the restricted list's cluster can no longer reach it by way of the other domain";
    return NULL;
}

static struct finding_type reference_type(struct store_view *v, const struct place_value *value, struct slice word)
{
    const struct address_place *p = value->place;
    const char *loss = loss_of(v, value, word);
    if (loss)
        return (struct finding_type){p->kind, FINDING_LOSS, loss};
    if (p->storage == PLACE_TARGETS)
        return (struct finding_type){p->kind, FINDING_NOTE,
                                     "mail passes between the clusters; the recipient can no longer send as the alias"};
    return (struct finding_type){p->kind, FINDING_NOTE,
                                 p->routes_mail ? "mail passes between the clusters"
                                                : "it then names another cluster's address"};
}

static bool place_visit(void *arg, const struct place_value *value)
{
    struct search *s = arg;
    bool is_setting = value->place->storage == PLACE_SETTING;
    if (is_setting && slice_eq(value->owner, slice_str(setting_name(SETTING_IMAP_INBOX_PREFIX))))
        return true; /* it is compared with the target's */
    if (is_setting && slice_eq(value->owner, slice_str(setting_name(SETTING_LOGINS_DOMAIN))))
        return true; /* it may name a paired domain */
    enum side other = !is_setting && side_of(s, value->owner) == MOVES ? STAYS : MOVES;
    for (struct slice rest = value->text; rest.n > 0;) {
        struct slice word = slice_token(&rest, "\"(),/:;<=>[]"); /* perhaps an address or a domain, in any syntax */
        if (slice_find(word, '.') < word.n && side_of(s, word) == other)
            finding_add(s->findings, reference_type(s->view, value, word),
                        value->owner.n ? value->owner : SLICE_LITERAL("cluster"), word);
    }
    return true;
}

/* ---- references by id ---- */

static bool share_visit(void *arg, struct slice owner, const struct store_sharing *share)
{
    if (!share->refused && side_of(arg, owner) != side_of(arg, share->member))
        loss_add(arg, "share", owner, share->member,
                 share->send_as ? "the share ends, with the right to send as its owner" : "the share ends");
    return true;
}

static bool role_visit(void *arg, struct slice name, struct slice grant)
{
    struct search *s = arg;
    struct store_account a;
    const struct grant_scope scope = grant_scope_of(grant, s->domain_id);
    if (store_account_get(s->view, role_key_account(name), &a))
        return true;
    bool moves = side_of(s, a.address) == MOVES;
    if (moves && scope.has_others)
        loss_add(s, "role", a.address, scope.role,
                 scope.has_domain ? "the role is confined to this domain" : "the user loses the role");
    if (!moves && scope.has_domain)
        loss_add(s, "role", a.address, scope.role, "the user stays here, and cannot manage the domain");
    return true;
}

static bool token_visit(void *arg, struct slice name, struct slice stored)
{
    struct search *s = arg;
    struct token_record t;
    struct store_account maker;
    if (!token_record_decode(stored, &t))
        return true;
    const struct grant_scope scope = grant_scope_of(t.grant, s->domain_id);
    name = slice_from(name, strlen(TOKEN_PREFIX));
    if (scope.has_domain && scope.has_others)
        loss_add(s, "token", name, scope.role, "the token stays here, and cannot manage the domain");
    if (store_account_get(s->view, token_maker(s->view, &t), &maker) != 0)
        return true;
    const bool maker_moves = side_of(s, maker.address) == MOVES;
    if (token_follows_maker(s->view, &t) && (maker_moves || grant_is_only_there(scope)))
        loss_add(s, "token", name, maker.address,
                 "the token ends, unless it becomes a program's: mailctl token set NAME --program");
    else if (maker_moves != grant_is_only_there(scope))
        loss_add(s, "token", name, maker.address,
                 "`user secure` and `user leave` of its creator no longer end the token");
    return true;
}

static bool user_visit(void *arg, const struct store_account *a)
{
    struct search *s = arg;
    struct slice link;
    store_share_each(s->view, a->id, NULL, share_visit, s);
    if (store_attribute_get(s->view, owner_account(a->id), SLICE_LITERAL(LINK_ATTRIBUTE), &link) == 0)
        finding_add(s->findings,
                    (struct finding_type){"link", FINDING_NOTE, "the invitation or reset link ends: make a new one"},
                    a->address, NONE);
    return true;
}

/* ---- the cluster's rules ---- */

static bool any_visit(void *found, struct slice, struct slice)
{
    *(bool *)found = true;
    return false;
}

static void rule_add(json_t *findings, const char *kind, const char *severity, bool is_target)
{
    const char *effect = is_target ? "that of the target begins to apply" : "that of this cluster no longer applies";
    finding_add(findings, (struct finding_type){kind, severity, effect}, slice_str(is_target ? "target" : "cluster"),
                NONE);
}

void preflight_cluster_rules(struct store_view *v, struct slice domain, bool is_target, json_t *findings)
{
    struct store_sieve sieve;
    AUTO_BUF anyone = {};
    bool has_senders = false;
    buf_printf(&anyone, "@%.*s", (int)domain.n, (const char *)domain.p);
    if (store_journal_has(v, 0, buf_slice(&anyone)))
        rule_add(findings, "journal", FINDING_LOSS, is_target);
    (void)store_sieve_get(v, &(struct script_owner){.kind = SCRIPT_OWNER_CLUSTER}, &sieve);
    if (sieve.before.version || sieve.after.version || (sieve.count > 0 && !is_target)) /* users can include any */
        rule_add(findings, "cluster-script", FINDING_LOSS, is_target);
    store_attribute_each(v, owner_cluster(), SLICE_LITERAL("sender."), NONE, any_visit, &has_senders);
    store_attribute_each(v, owner_cluster(), SLICE_LITERAL("spoofing"), NONE, any_visit, &has_senders);
    if (has_senders)
        rule_add(findings, "sender-policy", FINDING_NOTE, is_target);
}

void preflight_ties(struct store_view *v, struct slice domain, json_t *findings)
{
    struct search s = {v, domain, preflight_domain_id(v, domain), findings};
    preflight_cluster_rules(v, domain, false, findings);
    store_attribute_each(v, owner_cluster(), SLICE_LITERAL(ROLE_PREFIX), NONE, role_visit, &s);
    store_attribute_each(v, owner_cluster(), SLICE_LITERAL(TOKEN_PREFIX), NONE, token_visit, &s);
    store_account_each(v, domain, NONE, user_visit, &s);
    for (const struct address_place *p = address_places; p->kind; p++)
        place_each(v, NULL, p, place_visit, &s);
}
