/* Collects what refers to one account. It names the places that store/apply/unlink.c changes when the account is removed. */
#include "node/admin/accounts/references.h"

#include "node/admin/access/access_walk.h"
#include "node/admin/access/credentials.h"
#include "node/admin/access/token_record.h"
#include "node/admin/accounts/share.h"
#include "node/admin/admin.h"
#include "node/admin/common/mentions.h"
#include "node/admin/common/referrers.h"
#include "node/auth/account_role.h"
#include "node/senders/entry.h"
#include "node/settings/settings.h"
#include "store/account_names.h"
#include "store/domains.h"
#include "store/everyone.h"
#include "store/lists.h"
#include "store/removal.h"
#include "store/sieve.h"

enum { NESTING_MAX = 10 };

struct search {
    struct store_view *v;
    const struct principal *p;
    struct store_account account;
    json_t *found;
    json_t *addresses;  /* the account's, and the aliases that lead only to it */
    json_t *lists;      /* as a set: the aliases that lead to the account */
    bool nested;        /* the aliases that name it have been found */
    struct slice owner; /* of the attributes that are being read; empty: the cluster */
};

#define NO_DETAIL SLICE_LITERAL("")

/* By its role, not merely on its own account. */
static bool may_run(const struct search *s, const char *operation)
{
    struct principal role = *s->p;
    role.account = 0;
    return access_may_run(&role, admin_verb_find(operation));
}

/* An empty name is the cluster's. */
static bool may_see(const struct search *s, struct slice name)
{
    return name.n > 0 ? access_reaches(s->v, s->p, name) : !access_is_confined(s->p);
}

/* False: the list is full. */
static bool add(struct search *s, const char *kind, struct slice name, struct slice detail, const char *on_removal)
{
    if (json_array_size(s->found) == REFERRERS_MAX)
        return false;
    json_array_append_new(s->found, json_pack("{s:s, s:o, s:o, s:s}", "kind", kind, "name", admin_text(name), "detail",
                                              admin_text(detail), "on_removal", on_removal));
    return true;
}

static const char *fate(const struct search *s, bool is_last)
{
    return store_view_format(s->v) < STORE_FORMAT_REMOVAL ? "stays" : is_last ? "emptied" : "removed";
}

/* Adds a reference if an entry names the account. Of a line, the first word counts. kind NULL: an alias's targets. */
static bool list_check(struct search *s, const char *kind, struct slice name, struct slice list, uint8_t separator)
{
    struct slice named = {0};
    bool others = false;
    for (struct slice entry; list.n > 0; list = slice_from(list, entry.n + 1)) {
        entry = slice_first(list, slice_find(list, separator));
        if (separator == '\n')
            entry = slice_first(entry, slice_find(entry, ';'));
        struct slice words = entry;
        struct slice first = separator == '\n' ? slice_word(&words) : entry;
        if (store_text_leads_only_to(s->v, first, &s->account))
            named = first;
        else
            others = others || first.n > 0;
    }
    if (named.n > 0)
        (void)add(s, kind ? kind : others ? "list" : "alias", name, named, fate(s, !others));
    return named.n > 0;
}

/* The first of the account's addresses that the text has; empty: none. */
static struct slice address_mentioned(const struct search *s, struct slice text)
{
    for (size_t i = 0; i < json_array_size(s->addresses); i++) {
        struct slice address = slice_str(json_string_value(json_array_get(s->addresses, i)));
        if (mentions_in(text, address))
            return address;
    }
    return NO_DETAIL;
}

/* ---- aliases ---- */

static bool other_address_visit(void *arg, struct slice alias, struct slice targets)
{
    struct search *s = arg;
    (void)targets;
    if (store_text_leads_only_to(s->v, alias, &s->account))
        json_array_append_new(s->addresses, admin_text(alias));
    return json_array_size(s->addresses) < REFERRERS_MAX;
}

static bool leads_there(struct search *s, struct slice alias, struct slice target)
{
    struct arena a = {0};
    struct slice primary = store_address_primary(s->v, &a, target);
    struct slice domain = slice_from(s->account.address, slice_find(s->account.address, '@') + 1);
    bool leads = json_object_getn(s->lists, (const char *)primary.p, primary.n) ||
                 (store_target_is_everyone(s->v, alias, target) && store_everyone_has(s->v, s->account.id) &&
                  slice_eq(slice_from(primary, 2), store_domain_primary(s->v, domain)));
    arena_close(&a);
    return leads;
}

static bool indirect_check(struct search *s, struct slice alias, struct slice targets)
{
    for (struct slice target; targets.n > 0; targets = slice_from(targets, target.n + 1)) {
        target = slice_first(targets, slice_find(targets, 0));
        if (leads_there(s, alias, target))
            return add(s, "indirect-list", alias, target, "removed");
    }
    return false;
}

static bool alias_visit(void *arg, struct slice alias, struct slice targets)
{
    struct search *s = arg;
    if (!json_object_getn(s->lists, (const char *)alias.p, alias.n) &&
        (s->nested ? indirect_check(s, alias, targets) : list_check(s, NULL, alias, targets, 0)))
        json_object_setn_new_nocheck(s->lists, (const char *)alias.p, alias.n, json_true());
    return json_array_size(s->found) < REFERRERS_MAX;
}

static void aliases_search(struct search *s)
{
    for (unsigned level = 0; level < NESTING_MAX; level++) {
        size_t before = json_object_size(s->lists);
        s->nested = level > 0;
        access_alias_each(s->v, s->p, SLICE_LITERAL(""), alias_visit, s);
        if (s->nested && json_object_size(s->lists) == before)
            break;
    }
}

static bool list_options_visit(void *arg, struct attribute_owner alias)
{
    struct search *s = arg;
    if (may_see(s, alias.name)) {
        (void)list_check(s, "list-sender", alias.name, store_list_senders(s->v, alias.name), 0);
        (void)list_check(s, "list-send-as", alias.name, store_list_send_as(s->v, alias.name), 0);
    }
    return true;
}

/* ---- what others have configured ---- */

static bool domain_visit(void *arg, const struct store_domain *d)
{
    if (!store_domain_is_alias(((struct search *)arg)->v, d->name))
        (void)list_check(arg, "catch-all", d->name, d->catch_all, 0);
    return true;
}

static bool forward_visit(void *arg, const struct store_sieve *sieve)
{
    struct search *s = arg;
    struct store_forward forward;
    struct store_account a;
    if (sieve->forward && store_forward_get(s->v, sieve->forward, &forward) == 0 &&
        store_account_get(s->v, sieve->owner.account, &a) == 0 && a.id != s->account.id && may_see(s, a.address))
        (void)list_check(s, "forward", a.address, forward.targets, 0);
    return true;
}

static bool sender_entry_visit(void *arg, struct slice name, struct slice value)
{
    struct search *s = arg;
    struct slice pattern = slice_from(name, strlen(SENDER_ENTRY_PREFIX));
    bool blocks = sender_entry_read(value).action == ENTRY_BLOCK;
    return !store_text_leads_only_to(s->v, pattern, &s->account) ||
           add(s, blocks ? "blocked-sender" : "allowed-sender", s->owner.n ? s->owner : SLICE_LITERAL("cluster"),
               pattern, blocks ? "stays" : fate(s, false));
}

static bool sender_entries_visit(void *arg, struct attribute_owner owner)
{
    struct search *s = arg;
    struct store_account a;
    if (owner.kind == OWNER_ACCOUNT && (owner.account == s->account.id || store_account_get(s->v, owner.account, &a)))
        return true;
    s->owner = owner.kind == OWNER_ACCOUNT ? a.address : owner.name;
    if (may_see(s, s->owner))
        store_attribute_each(s->v, owner, SLICE_LITERAL(SENDER_ENTRY_PREFIX), SLICE_LITERAL(""), sender_entry_visit, s);
    return true;
}

static bool script_visit(void *arg, const struct store_sieve *sieve)
{
    struct search *s = arg;
    struct store_account a;
    struct store_script script;
    struct slice text;
    struct slice owner = sieve->owner.kind == SCRIPT_OWNER_DOMAIN ? sieve->owner.domain : slice_make(NULL, 0);
    if (sieve->owner.kind == SCRIPT_OWNER_ACCOUNT) {
        if (sieve->owner.account == s->account.id || store_account_get(s->v, sieve->owner.account, &a) != 0 ||
            !access_manages(s->v, s->p, &a))
            return true;
        owner = a.address;
    }
    for (struct slice rest = sieve->scripts; may_see(s, owner) && store_script_next(&rest, &script);)
        if (store_script_text(s->v, script.version, &text) == 0 && address_mentioned(s, text).n > 0)
            (void)add(s, "script", owner.n ? owner : SLICE_LITERAL("cluster"), script.name, "stays");
    return true;
}

static void settings_search(struct search *s)
{
    if (!may_run(s, "settings list") || access_is_confined(s->p))
        return;
    for (enum setting_id id = 0; id < SETTING_COUNT; id++) {
        struct slice name = slice_str(setting_name(id));
        struct slice value = setting_value(s->v, id);
        struct slice mentioned = address_mentioned(s, value);
        if (id == SETTING_POSTMASTER || id == SETTING_JOURNAL_TO || id == SETTING_QUEUE_SOURCES)
            (void)list_check(s, "setting", name, value, '\n');
        else if (id == SETTING_JOURNAL_OF)
            (void)list_check(s, "setting", name, value, ' ');
        else if (mentioned.n > 0)
            (void)add(s, "setting", name, mentioned,
                      id == SETTING_RELAY_SENDERS || id == SETTING_RELAY_NETWORKS ? fate(s, false) : "stays");
    }
}

/* ---- what belongs to the account's id ---- */

static bool share_visit(void *arg, struct slice owner, const struct store_sharing *share)
{
    struct search *s = arg;
    char letters[16];
    bool owns = share->account == s->account.id;
    struct slice other = owns ? share->member : owner;
    if (!may_see(s, other))
        return true;
    return add(s, owns ? "share-given" : "share-received", other, slice_str(share_rights_text(share, letters)),
               "removed") &&
           (!share->send_as || add(s, owns ? "send-as-given" : "send-as-received", other, NO_DETAIL, "removed"));
}

static bool token_visit(void *arg, struct slice key, struct slice stored)
{
    struct search *s = arg;
    struct token_record t;
    return !token_record_decode(stored, &t) || token_maker(s->v, &t) != s->account.id ||
           add(s, "token", slice_from(key, strlen(TOKEN_PREFIX)), NO_DETAIL, "stays");
}

static void rights_search(struct search *s)
{
    enum admin_role role = account_role(s->v, s->account.id);
    if (role != ROLE_USER && may_run(s, "role list"))
        (void)add(s, "role", slice_str(admin_role_name(role)), NO_DETAIL, "removed");
    if (may_run(s, "share list"))
        store_share_each(s->v, s->account.id, NULL, share_visit, s);
    if (may_run(s, "token list"))
        store_attribute_each(s->v, owner_cluster(), SLICE_LITERAL(TOKEN_PREFIX), SLICE_LITERAL(""), token_visit, s);
}

static struct search search_begin(struct store_view *v, const struct principal *p, const struct store_account *account)
{
    return (struct search){.v = v,
                           .p = p,
                           .account = *account,
                           .found = json_array(),
                           .addresses = json_pack("[o]", admin_text(account->address)),
                           .lists = json_object()};
}

static json_t *search_end(struct search *s)
{
    json_decref(s->addresses);
    json_decref(s->lists);
    return s->found;
}

json_t *references_find(struct store_view *v, const struct principal *p, const struct store_account *account)
{
    struct search s = search_begin(v, p, account);
    access_alias_each(v, p, SLICE_LITERAL(""), other_address_visit, &s);
    rights_search(&s);
    settings_search(&s);
    access_domain_each(v, p, SLICE_LITERAL(""), domain_visit, &s);
    aliases_search(&s);
    store_attribute_owner_each(v, OWNER_ALIAS, NULL, list_options_visit, &s);
    store_sieve_each(v, NULL, forward_visit, &s);
    for (enum attribute_owner_kind kind = OWNER_CLUSTER; kind < OWNER_ALIAS && may_run(&s, "sender list"); kind++)
        store_attribute_owner_each(v, kind, NULL, sender_entries_visit, &s);
    if (may_run(&s, "sieve get"))
        store_sieve_each(v, NULL, script_visit, &s);
    return search_end(&s);
}

json_t *references_find_in_options(struct store_view *v, const struct principal *p, const struct store_account *account)
{
    struct search s = search_begin(v, p, account);
    settings_search(&s);
    store_attribute_owner_each(v, OWNER_ALIAS, NULL, list_options_visit, &s);
    if (may_run(&s, "sieve get"))
        store_sieve_each(v, NULL, script_visit, &s);
    return search_end(&s);
}

bool reference_empties_postmaster(const json_t *reference)
{
    return strcmp(json_string_value(json_object_get(reference, "kind")), "alias") == 0 &&
           strcmp(json_string_value(json_object_get(reference, "on_removal")), "emptied") == 0 &&
           slice_istarts(slice_str(json_string_value(json_object_get(reference, "name"))),
                         SLICE_LITERAL("postmaster@"));
}
