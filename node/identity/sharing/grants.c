/* Grants between colleagues. Any thread. */
#include "node/identity/sharing/grants.h"

#include "base/buf.h"
#include "base/mem.h"
#include "node/identity/sharing/colleagues.h"
#include "node/identity/sharing/group_shares.h"

enum dav_level grant_level(struct store_view *v, const struct dav_collection *c, uint64_t user)
{
    if (c->account == user)
        return DAV_LEVEL_OWNER;
    if (!colleague_is(v, user, c->account))
        return DAV_LEVEL_NONE;
    enum dav_level own = store_dav_access(v, c, user);
    enum dav_level shared = own < DAV_LEVEL_WRITE ? group_level(v, c->account, c->id, user) : DAV_LEVEL_NONE;
    return own > shared ? own : shared;
}

static bool is_permitted(struct store_view *v, const Merlion__DavChange *change, const struct dav_collection *c,
                         uint64_t user)
{
    struct dav_item old;
    bool is_private = store_dav_item_find(v, c, slice_str(change->name), &old) == 0 && old.flags & DAV_ITEM_PRIVATE;
    return (change->action == DAV_ACTION(PUT) || change->action == DAV_ACTION(DELETE)) && change->check &&
           !is_private && grant_level(v, c, user) == DAV_LEVEL_WRITE;
}

void grant_actor_waive(struct store_view *v, Merlion__Command *command)
{
    struct dav_collection c;
    bool needs_group = false;
    for (size_t i = 0; i < command->dav_write->n_changes; i++) {
        const Merlion__DavChange *change = command->dav_write->changes[i];
        if (change->by_server || change->account == command->actor)
            continue;
        if (store_dav_collection_get(v, change->account, change->collection, &c) != 0 ||
            !is_permitted(v, change, &c, command->actor))
            return;
        needs_group |= store_dav_access(v, &c, command->actor) < DAV_LEVEL_WRITE;
    }
    if (needs_group)
        command->actor = 0;
}

struct search {
    struct store_view *view;
    struct buf found;
};

static bool search_add(void *arg, const struct dav_grant *g)
{
    struct search *s = arg;
    if (colleague_is(s->view, g->account, g->grantee))
        buf_append(&s->found, g, sizeof *g);
    return true;
}

static struct grant_list search_end(struct search *s, struct arena *a)
{
    struct slice found = buf_slice(&s->found);
    struct grant_list list = {.n = found.n / sizeof *list.all};
    if (found.n)
        list.all = memcpy(arena_alloc(a, found.n), found.p, found.n);
    buf_close(&s->found);
    return list;
}

struct grant_list grants_given(struct store_view *v, struct arena *a, uint64_t account, uint64_t collection)
{
    struct search s = {.view = v};
    store_dav_grant_each(v, account, collection, search_add, &s);
    return search_end(&s, a);
}

struct grant_list grants_received(struct store_view *v, struct arena *a, uint64_t user)
{
    struct search s = {.view = v};
    store_dav_received_each(v, user, search_add, &s);
    return search_end(&s, a);
}

void grant_change_add(struct arena *a, Merlion__DavWrite *write, const struct dav_collection *c, uint64_t grantee,
                      enum dav_level level)
{
    Merlion__DavChange *change = NULL;
    for (size_t i = 0; i < write->n_changes; i++) {
        Merlion__DavChange *other = write->changes[i];
        if (other->action == DAV_ACTION(GRANT) && other->account == c->account && other->collection == c->id &&
            other->grantee == grantee)
            change = other;
    }
    if (!change)
        change = dav_change_add(a, write, DAV_ACTION(GRANT), c->account, c->id, SLICE_LITERAL(""));
    change->grantee = grantee;
    change->level = level;
}

const char *grant_level_name(enum dav_level level)
{
    static const char *const names[] = {"none", "busy", "read", "write", "owner"};
    return names[level <= DAV_LEVEL_OWNER ? level : DAV_LEVEL_NONE];
}
