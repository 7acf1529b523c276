/* The life cycle of the access that others have to a user's calendars and address books. Main loop. */
#include "base/hash.h"
#include "base/json.h"
#include "node/admin/lifecycle/secured_items.h"
#include "node/identity/sharing/calendar_link.h"
#include "node/identity/sharing/colleagues.h"
#include "node/identity/sharing/grants.h"
#include "node/identity/sharing/group_shares.h"

#include <inttypes.h>
#include <stdio.h>

/* ---- links, and shares with groups ---- */

struct removal {
    struct lifecycle *l;
    Merlion__AttributesSet *set;
    bool reports;
};

static bool link_remove(void *arg, const struct calendar_link *link)
{
    const struct removal *r = arg;
    if (r->reports && link->level)
        lifecycle_removed(r->l, "calendar-link", link->calendar.name, slice_str(grant_level_name(link->level)));
    attributes_command_add(&r->l->arena, r->set, owner_account(r->l->account.id), link->name, SLICE_LITERAL(""));
    return r->set->n_changes < ATTRIBUTE_CHANGES_MAX;
}

static Merlion__Command *links_remove(struct lifecycle *l, bool reports)
{
    Merlion__Command *command = lifecycle_attributes(l);
    calendar_link_each(l->view, &l->account, link_remove, &(struct removal){l, command->attributes_set, reports});
    return command->attributes_set->n_changes ? command : NULL;
}

static bool group_remove(void *arg, const struct group_share *s)
{
    const struct removal *r = arg;
    struct dav_collection c;
    if (group_share_collection(r->l->view, s, &c))
        lifecycle_removed(r->l, "calendar-group-share", s->group, c.name);
    attributes_command_add(&r->l->arena, r->set, owner_domain(s->domain), s->name, SLICE_LITERAL(""));
    return r->set->n_changes < ATTRIBUTE_CHANGES_MAX;
}

static Merlion__Command *groups_remove(struct lifecycle *l)
{
    Merlion__Command *command = lifecycle_attributes(l);
    group_share_each(l->view, l->account.id, DAV_ID_ANY, group_remove,
                     &(struct removal){l, command->attributes_set, true});
    return command->attributes_set->n_changes ? command : NULL;
}

/* ---- a handover gives read access, because a writer could send invitations as the leaver ---- */

enum handover_step { HANDOVER_REMEMBER, HANDOVER_GIVE, HANDOVER_TAKE_BACK };
struct handover {
    struct lifecycle *l;
    enum handover_step step;
    uint64_t colleague;
    json_t *earlier; /* the colleague's levels, by a hash of the collection's name, which survives a restore */
    Merlion__DavWrite *write;
};

static bool collection_hand(void *arg, const struct dav_collection *c)
{
    const struct handover *h = arg;
    struct dav_grant g;
    char key[24];
    (void)snprintf(key, sizeof key, "%" PRIx64, checksum64(c->name) ^ c->kind);
    uint8_t level = store_dav_grant_get(h->l->view, c, h->colleague, &g) ? DAV_LEVEL_NONE : g.level;
    enum dav_level earlier = (enum dav_level)json_get_int(h->earlier, key);
    if (h->step == HANDOVER_REMEMBER && level)
        json_object_set_new(h->earlier, key, json_integer(level));
    if (h->step == HANDOVER_GIVE && level < DAV_LEVEL_READ && c->kind != DAV_KIND_INBOX)
        grant_change_add(&h->l->arena, h->write, c, h->colleague, DAV_LEVEL_READ);
    if (h->step == HANDOVER_TAKE_BACK && level > earlier)
        grant_change_add(&h->l->arena, h->write, c, h->colleague, earlier);
    return h->write->n_changes < DAV_CHANGES_MAX;
}

static Merlion__Command *handover_plan(struct lifecycle *l, enum handover_step step, uint64_t colleague,
                                       json_t *earlier)
{
    Merlion__Command *command = dav_command_new(&l->arena, 0);
    struct handover h = {l, step, colleague, earlier, command->dav_write};

    store_dav_collection_each(l->view, l->account.id, collection_hand, &h);
    return h.write->n_changes ? command : NULL;
}

void lifecycle_dav_remember(struct lifecycle *l, uint64_t colleague, json_t *handed)
{
    json_t *earlier = admin_own(l->call, json_object());
    (void)handover_plan(l, HANDOVER_REMEMBER, colleague, earlier);
    if (json_object_size(earlier))
        json_object_set(handed, "dav", earlier);
}

Merlion__Command *lifecycle_dav_leave(struct lifecycle *l)
{
    struct store_account colleague;
    Merlion__Command *links = links_remove(l, false);
    if (links)
        return links;
    if (!leaver_user_find(l->view, lifecycle_todo(l, "hand_to"), &colleague) ||
        !colleague_is(l->view, l->account.id, colleague.id))
        return NULL;
    return handover_plan(l, HANDOVER_GIVE, colleague.id, NULL);
}

static Merlion__Command *take_back_next(struct lifecycle *l, const json_t *handed)
{
    struct store_account colleague;
    if (!leaver_user_find(l->view, handed, &colleague))
        return NULL;
    return handover_plan(l, HANDOVER_TAKE_BACK, colleague.id, json_object_get(handed, "dav"));
}

Merlion__Command *lifecycle_dav_reinstate(struct lifecycle *l)
{
    return lifecycle_first(l, "handed", take_back_next);
}

/* ---- user secure ends all access ---- */

struct revocation {
    struct lifecycle *l;
    Merlion__DavWrite *write;
};

static bool grant_revoke(void *arg, const struct dav_grant *g)
{
    const struct revocation *r = arg;
    struct store_account grantee;
    struct dav_collection c;
    if (store_dav_collection_get(r->l->view, g->account, g->collection, &c) != 0)
        return true;
    if (grant_level(r->l->view, &c, g->grantee) && store_account_get(r->l->view, g->grantee, &grantee) == 0) {
        const char *kind = c.kind == DAV_KIND_ADDRESSBOOK ? "address-book-share" : "calendar-share";
        lifecycle_removed(r->l, kind, grantee.address, c.name);
        secured_item_keep(r->l, kind, grantee.address, c.name,
                          json_pack("{s:o, s:i, s:i}", "user", leaver_user_make(r->l->view, grantee.address),
                                    "collection_kind", (int)c.kind, "level", (int)g->level));
    }
    grant_change_add(&r->l->arena, r->write, &c, g->grantee, DAV_LEVEL_NONE);
    return r->write->n_changes < DAV_CHANGES_MAX;
}

Merlion__Command *lifecycle_dav_secure(struct lifecycle *l)
{
    Merlion__Command *command = links_remove(l, true);
    command = command ? command : groups_remove(l);
    if (command)
        return command;
    command = dav_command_new(&l->arena, 0);
    store_dav_grant_each(l->view, l->account.id, DAV_ID_ANY, grant_revoke, &(struct revocation){l, command->dav_write});
    return command->dav_write->n_changes ? command : NULL;
}

int secured_grant_restore(struct lifecycle *l, const json_t *item, Merlion__Command **command_r, struct err_detail *e)
{
    struct store_account grantee;
    struct dav_collection c;
    struct dav_grant g;
    enum dav_level level = (enum dav_level)json_get_int(item, "level");
    if (!leaver_user_find(l->view, json_object_get(item, "user"), &grantee) ||
        !colleague_is(l->view, l->account.id, grantee.id))
        return err_set(e, ERR_NOTFOUND, "the colleague has been removed, or is in another domain");
    if (store_dav_collection_find(l->view, l->account.id, (enum dav_kind)json_get_int(item, "collection_kind"),
                                  slice_str(json_get_text(item, "value")), &c) != 0)
        return err_set(e, ERR_NOTFOUND, "the calendar or address book has been deleted");
    if (store_dav_grant_get(l->view, &c, grantee.id, &g) == 0 && g.level >= level)
        return 0;
    *command_r = dav_command_new(&l->arena, 0);
    grant_change_add(&l->arena, (*command_r)->dav_write, &c, grantee.id, level);
    return 0;
}
