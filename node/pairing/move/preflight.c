/* The preflight's blockers, and the offer that the target judges. The offer is {defaults: {NAME: value}, names: [], tokens: []}. */
#include "node/pairing/move/finding.h"

#include "base/json_string.h"
#include "base/utf8.h"
#include "node/pairing/move/defaults.h"
#include "store/address.h"
#include "store/attribute_value.h"
#include "store/domains.h"
#include "store/grants.h"
#include "store/hidden.h"
#include "store/migration.h"
#include "store/ownership.h"

#define NONE SLICE_LITERAL("")

enum { FINDINGS_OF_TYPE_MAX = 100, FINDING_TEXT_MAX = 400, OFFER_ENTRIES_MAX = 1000 };

static json_t *string_of(struct slice text)
{
    return json_sprintf("%.*s", utf8_valid(text) ? (int)text.n : 0, text.n ? (const char *)text.p : "");
}

void finding_add(json_t *findings, struct finding_type type, struct slice subject, struct slice other)
{
    unsigned n = 0;
    for (size_t i = json_array_size(findings); i-- > 0;) {
        const json_t *f = json_array_get(findings, i);
        if (!json_member_is(f, "kind", type.kind) || !json_member_is(f, "effect", type.effect))
            continue;
        if (json_member_is(f, "subject", "(more)") ||
            (slice_eq(json_get_slice(f, "subject"), subject) && slice_eq(json_get_slice(f, "other"), other)))
            return;
        n++;
    }
    if (n == FINDINGS_OF_TYPE_MAX) {
        subject = SLICE_LITERAL("(more)");
        other = NONE;
    }
    json_array_append_new(findings, json_pack("{s:s, s:o, s:o, s:s, s:s}", "kind", type.kind, "subject",
                                              string_of(slice_first(subject, FINDING_TEXT_MAX)), "other",
                                              string_of(slice_first(other, FINDING_TEXT_MAX)), "effect", type.effect,
                                              "severity", type.severity));
}

const json_t *preflight_find(const json_t *findings, const char *severity)
{
    JSON_EACH(f, findings)
        if (json_member_is(f, "severity", severity))
            return f;
    return NULL;
}

struct slice preflight_domain_id(struct store_view *v, struct slice domain)
{
    return attribute_value(v, owner_domain(domain), DOMAIN_ID_ATTRIBUTE);
}

static void blocker_add(json_t *findings, const char *kind, struct slice subject, const char *effect)
{
    finding_add(findings, (struct finding_type){kind, FINDING_BLOCKS, effect}, subject, NONE);
}

void preflight_blockers(struct store_view *v, struct slice domain, json_t *findings)
{
    struct store_account a;
    struct store_domain_rename rename;
    if (store_domain_rename_get(v, &rename) && slice_eq(rename.to, domain))
        blocker_add(findings, "rename", domain, "the domain is being renamed: wait until that is complete");
    if (attribute_value(v, owner_domain(domain), MIGRATION_JOB).n > 0)
        blocker_add(findings, "migration", domain, "a migration is running: finish or cancel it first");
    for (uint64_t id = 0; (id = store_hidden_next(v, id));)
        if (store_account_get_any(v, id, &a) == 0 && slice_eq(address_domain(a.address), domain))
            blocker_add(findings, "restore", a.address, "a restore is unfinished: complete it, or remove the user");
}

/* ---- the offer ---- */

struct token_list {
    struct slice domain_id;
    json_t *names;
};

static bool token_add(void *arg, struct slice name, struct slice stored)
{
    struct token_list *list = arg;
    if (token_is_only_for(stored, list->domain_id))
        json_array_append_new(list->names, string_of(name));
    return true;
}

json_t *preflight_offer(struct store_view *v, struct slice domain)
{
    struct token_list tokens = {preflight_domain_id(v, domain), json_array()};
    json_t *names = json_array();
    store_attribute_each(v, owner_cluster(), SLICE_LITERAL(TOKEN_PREFIX), NONE, token_add, &tokens);
    for (struct slice rest = store_domain_aliases(v, domain); rest.n > 0;)
        json_array_append_new(names, string_of(slice_word(&rest)));
    return json_pack("{s:o, s:o, s:o}", "defaults", move_defaults(v, domain), "names", names, "tokens", tokens.names);
}

static void tokens_check(struct store_view *v, struct slice domain, const json_t *names, json_t *findings)
{
    unsigned n = store_token_count(v);
    for (size_t i = 0; i < json_array_size(names) && i < OFFER_ENTRIES_MAX; i++) {
        struct slice stored;
        struct slice name = json_slice(json_array_get(names, i));
        if (!slice_istarts(name, SLICE_LITERAL(TOKEN_PREFIX)) || store_attribute_get(v, owner_cluster(), name, &stored))
            n++;
        else if (!token_is_only_for(stored, preflight_domain_id(v, domain)))
            blocker_add(findings, "token", slice_from(name, strlen(TOKEN_PREFIX)),
                        "the target has an API token of this name: remove one of the two");
    }
    if (n > TOKENS_MAX)
        blocker_add(findings, "token", domain, "the target would have too many API tokens");
}

static void names_check(struct store_view *v, struct slice domain, const json_t *names, json_t *findings)
{
    for (size_t i = 0; i < json_array_size(names) && i < OFFER_ENTRIES_MAX; i++) {
        struct slice name = json_slice(json_array_get(names, i));
        unsigned state = store_ownership(v, name).state;
        if (state != OWNERSHIP_ABSENT && state != OWNERSHIP_AWAY && !slice_eq(store_domain_primary(v, name), domain))
            blocker_add(findings, "domain-alias", name, "the target has a domain of this name");
    }
}

void preflight_target(struct store_view *v, struct slice domain, const json_t *offer, json_t *findings)
{
    store_view_show_copies(v);
    json_t *theirs = json_object_get(offer, "defaults");
    move_defaults_compare(v, domain, json_object_size(theirs) <= OFFER_ENTRIES_MAX ? theirs : NULL, findings);
    names_check(v, domain, json_object_get(offer, "names"), findings);
    tokens_check(v, domain, json_object_get(offer, "tokens"), findings);
    preflight_cluster_rules(v, domain, true, findings);
}
