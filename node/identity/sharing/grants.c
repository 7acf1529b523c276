/* Grants between colleagues. Any thread. */
#include "node/identity/sharing/grants.h"

#include "base/buf.h"
#include "base/mem.h"
#include "node/identity/sharing/colleagues.h"

enum dav_level grant_level(struct store_view *v, const struct dav_collection *c, uint64_t user)
{
    if (c->account == user)
        return DAV_LEVEL_OWNER;
    return colleague_is(v, user, c->account) ? store_dav_access(v, c, user) : DAV_LEVEL_NONE;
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
