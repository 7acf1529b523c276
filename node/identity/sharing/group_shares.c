/* A group share is the attribute "group-share/OWNER/MARK/LOCAL" of the owner's domain, with the value "LEVEL LIST". Any thread.
 *
 * OWNER is the account's ID in URLs, and MARK a hidden property of the collection: both survive renames, restores and moves, and no
 * successor has them. LOCAL is the group's local part, or empty for a shared mailbox's members. LIST must equal an attribute of the
 * alias, which a later alias of that name lacks. */
#include "node/identity/sharing/group_shares.h"

#include "base/arena_take.h"
#include "base/split.h"
#include "node/identity/auth/account_kind.h"
#include "node/identity/sharing/colleagues.h"
#include "store/address.h"
#include "store/attribute_value.h"
#include "store/domains.h"
#include "store/everyone.h"
#include "store/lists.h"

#include <inttypes.h>
#include <stdio.h>

#define GROUP_SHARE_ATTRIBUTE "group-share/"
#define LIST_ID_ATTRIBUTE "list.id"
#define MARK_PROPERTY SLICE_LITERAL("share mark") /* no XML name, so clients can neither read nor set it */

/* Each listing of a home reads all those of its domain. */
enum { DOMAIN_SHARES_MAX = 1000, OWNER_SHARES_MAX = 100, PRUNED_MAX = 200 };

static struct slice domain_of(struct store_view *v, struct slice address)
{
    return store_domain_primary(v, address_domain(address));
}

/* Empty if the collection has never been shared with a group. */
static struct slice mark_of(struct store_view *v, const struct dav_collection *c)
{
    struct slice mark;
    return dav_properties_find(store_dav_properties(v, c), MARK_PROPERTY, &mark) ? mark : SLICE_LITERAL("");
}

/* Without a mark, the prefix of all the owner's shares. */
static void prefix_put(struct store_view *v, const struct store_account *owner, struct slice mark, struct buf *out)
{
    char id[DAV_ACCOUNT_ID_SIZE];
    store_dav_account_id(v, owner, id);
    buf_printf(out, GROUP_SHARE_ATTRIBUTE "%s/%.*s%s", id, (int)mark.n, (const char *)mark.p, mark.n ? "/" : "");
}

/* ---- reading ---- */

struct walk {
    struct store_view *view;
    struct slice domain;
    group_share_visitor *each;
    void *arg;
};

static bool attribute_visit(void *arg, struct slice name, struct slice value)
{
    char address[LIST_ADDRESS_MAX];
    const struct walk *w = arg;
    struct group_share s = {.domain = w->domain, .name = name};
    struct slice rest = slice_from(name, strlen(GROUP_SHARE_ATTRIBUTE));
    uint64_t level = 0;
    bool counts = store_dav_account_find(w->view, split_next(&rest, '/'), &s.owner) == 0 &&
                  slice_eq(domain_of(w->view, s.owner.address), w->domain) &&
                  slice_u64(split_next(&value, ' '), DAV_LEVEL_WRITE, &level) == 0;
    s.mark = split_next(&rest, '/');
    (void)snprintf(address, sizeof address, "%.*s@%.*s", (int)rest.n, (const char *)rest.p, (int)w->domain.n,
                   (const char *)w->domain.p);
    s.group = rest.n ? slice_str(address) : s.owner.address;
    if (!rest.n)
        counts = counts && account_kind_get(w->view, s.owner.id) == KIND_SHARED;
    else if (!target_is_wildcard(s.group))
        counts = counts && slice_eq(value, attribute_value(w->view, owner_alias(s.group), LIST_ID_ATTRIBUTE));
    s.level = counts ? (enum dav_level)level : DAV_LEVEL_NONE;
    return w->each(w->arg, &s);
}

void group_share_each(struct store_view *v, uint64_t owner, uint64_t collection, group_share_visitor *each, void *arg)
{
    struct store_account a;
    AUTO_BUF prefix = {};
    struct slice mark = mark_of(v, &(struct dav_collection){.account = owner, .id = collection});
    if ((collection != DAV_ID_ANY && !mark.n) || store_account_get(v, owner, &a) != 0)
        return;
    struct walk w = {v, domain_of(v, a.address), each, arg};
    prefix_put(v, &a, mark, &prefix);
    store_attribute_each(v, owner_domain(w.domain), buf_slice(&prefix), SLICE_LITERAL(""), attribute_visit, &w);
}

void group_share_domain_each(struct store_view *v, uint64_t user, group_share_visitor *each, void *arg)
{
    struct store_account a;
    if (store_account_get(v, user, &a) != 0)
        return;
    struct walk w = {v, domain_of(v, a.address), each, arg};
    store_attribute_each(v, owner_domain(w.domain), SLICE_LITERAL(GROUP_SHARE_ATTRIBUTE), SLICE_LITERAL(""),
                         attribute_visit, &w);
}

struct search {
    struct store_view *view;
    struct slice mark;
    struct dav_collection *found;
    uint64_t user;
    enum dav_level level;
};

static bool mark_match(void *arg, const struct dav_collection *c)
{
    const struct search *s = arg;
    if (slice_eq(mark_of(s->view, c), s->mark))
        *s->found = *c;
    return !s->found->account;
}

bool group_share_collection(struct store_view *v, const struct group_share *s, struct dav_collection *c_r)
{
    *c_r = (struct dav_collection){0};
    if (s->level)
        store_dav_collection_each(v, s->owner.id, mark_match, &(struct search){v, s->mark, .found = c_r});
    return c_r->account != 0;
}

static bool member_match(void *arg, const struct store_sharing *member)
{
    struct search *s = arg;
    if (member->member_id == s->user && member->rights & STORE_RIGHT_READ)
        s->level = member->rights & STORE_RIGHT_INSERT ? DAV_LEVEL_WRITE : DAV_LEVEL_READ;
    return member->member_id != s->user;
}

enum dav_level group_share_level(struct store_view *v, const struct group_share *s, uint64_t user)
{
    struct search member = {.user = user};
    if (!s->level || target_is_wildcard(s->group))
        return s->level;
    if (!slice_eq(s->group, s->owner.address))
        return store_list_has(v, s->group, user) ? s->level : DAV_LEVEL_NONE;
    store_member_rights_each(v, s->owner.id, 0, member_match, &member);
    return member.level < s->level ? member.level : s->level;
}

static bool level_raise(void *arg, const struct group_share *share)
{
    struct search *s = arg;
    enum dav_level level = share->level > s->level ? group_share_level(s->view, share, s->user) : DAV_LEVEL_NONE;
    s->level = level > s->level ? level : s->level;
    return true;
}

enum dav_level group_level(struct store_view *v, uint64_t owner, uint64_t collection, uint64_t user)
{
    struct search s = {.view = v, .user = user};
    group_share_each(v, owner, collection, level_raise, &s);
    return s.level;
}

/* ---- changing ---- */

bool group_edit_find(struct group_edit *g, struct slice address)
{
    struct store_account a;
    struct slice targets;
    struct store_view *v = g->view;
    if (!colleague_address_form(v, g->arena, g->owner.id, address, &g->group))
        return false;
    if (store_account_find(v, g->group, &a) == 0)
        return a.id == g->owner.id && account_kind_get(v, a.id) == KIND_SHARED;
    if (target_is_wildcard(g->group))
        return store_target_is_everyone(v, g->group, g->group);
    return store_alias_find(v, g->group, &targets) == 0 &&
           (attribute_value(v, owner_alias(g->group), LIST_ID_ATTRIBUTE).n ||
            !colleague_find(v, g->owner.id, g->group, &a));
}

struct census {
    const struct group_edit *edit;
    bool prunes;
    unsigned all, own;
};

static bool share_count(void *arg, const struct group_share *s)
{
    struct census *n = arg;
    struct dav_collection c;
    Merlion__AttributesSet *set = n->edit->shares->attributes_set;
    bool is_own = s->owner.id == n->edit->owner.id;
    if (is_own && slice_eq(s->group, n->edit->group))
        return true;
    if (n->prunes && set->n_changes < PRUNED_MAX && !group_share_collection(n->edit->view, s, &c)) {
        attributes_command_add(n->edit->arena, set, owner_domain(s->domain), s->name, SLICE_LITERAL(""));
    } else {
        n->all++;
        n->own += is_own;
    }
    return true;
}

static bool has_room(const struct group_edit *g, bool prunes)
{
    struct census n = {.edit = g, .prunes = prunes};
    group_share_domain_each(g->view, g->owner.id, share_count, &n);
    return n.all < DOMAIN_SHARES_MAX && n.own < OWNER_SHARES_MAX;
}

static void list_id_put(const struct group_edit *g, struct buf *out)
{
    uint64_t fresh;
    size_t at = buf_len(out);
    buf_append_slice(out, attribute_value(g->view, owner_alias(g->group), LIST_ID_ATTRIBUTE));
    if (buf_len(out) > at)
        return;
    random_bytes(&fresh, sizeof fresh);
    buf_printf(out, "%016" PRIx64, fresh);
    Merlion__AttributeChange *change =
        attributes_command_add(g->arena, g->shares->attributes_set, owner_alias(g->group),
                               SLICE_LITERAL(LIST_ID_ATTRIBUTE), slice_from(buf_slice(out), at));
    attribute_change_expect(g->arena, change, SLICE_LITERAL(""));
}

int group_edit_begin(struct group_edit *g, struct err_detail *e)
{
    struct buf value = {0};
    struct slice targets;
    g->marks = dav_command_new(g->arena, 0);
    g->shares = arena_alloc(g->arena, sizeof *g->shares);
    attributes_command(g->arena, g->shares);
    if (!g->level)
        return 0;
    /* The shares of what is gone stay until their room is needed, so that a restore or an undelete finds them. */
    if (!has_room(g, false) && !has_room(g, true))
        return err_set(e, ERR_QUOTA, "a user can have %d shares with groups, and a domain %d", OWNER_SHARES_MAX,
                       DOMAIN_SHARES_MAX);
    buf_printf(&value, "%d ", (int)g->level);
    if (store_alias_find(g->view, g->group, &targets) == 0)
        list_id_put(g, &value);
    g->value = arena_take(g->arena, &value);
    return 0;
}

void group_edit_add(struct group_edit *g, const struct dav_collection *c)
{
    char fresh[48];
    AUTO_BUF name = {};
    struct slice mark = mark_of(g->view, c);
    struct slice stored;
    if (!mark.n && !g->level)
        return;
    if (!mark.n) { /* not random, so that concurrent requests agree */
        (void)snprintf(fresh, sizeof fresh, "%" PRIu64 ".%" PRIu64, c->account, c->id);
        mark = slice_str(fresh);
        Merlion__DavChange *change =
            dav_change_add(g->arena, g->marks->dav_write, DAV_ACTION(UPDATE), c->account, c->id, SLICE_LITERAL(""));
        dav_change_property(g->arena, change, MARK_PROPERTY, &mark);
    }
    prefix_put(g->view, &g->owner, mark, &name);
    if (!slice_eq(store_address_primary(g->view, g->arena, g->owner.address), g->group))
        buf_append_slice(&name, slice_first(g->group, slice_find(g->group, '@')));
    const struct attribute_owner domain = owner_domain(address_domain(g->group));
    if (g->level || store_attribute_get(g->view, domain, buf_slice(&name), &stored) == 0) {
        attributes_command_add(g->arena, g->shares->attributes_set, domain, buf_slice(&name), g->value);
        g->collections++;
    }
}
