/* Mailbox/query and Mailbox/queryChanges (RFC 8621 sections 2.3 and 2.4). On the request's coroutine. */
#include "base/number_map.h"
#include "node/frontend/jmap/mailbox.h"
#include "node/frontend/jmap/sorter.h"
#include "protocol/mime/sort_key.h"

const struct jmap_field jmap_mailbox_query_args[] = {
    {.name = "sortAsTree", .kind = JMAP_BOOLEAN},
    {.name = "filterAsTree", .kind = JMAP_BOOLEAN},
    {0},
};

const struct jmap_field jmap_mailbox_conditions[] = {
    {.name = "parentId", .kind = JMAP_ID, .flags = JMAP_NULLABLE},
    {.name = "name", .kind = JMAP_STRING},
    {.name = "role", .kind = JMAP_STRING, .flags = JMAP_NULLABLE},
    {.name = "hasAnyRole", .kind = JMAP_BOOLEAN},
    {.name = "isSubscribed", .kind = JMAP_BOOLEAN},
    {0},
};

enum { BY_SORT_ORDER, BY_NAME };
const char *const jmap_mailbox_sorts[] = {[BY_SORT_ORDER] = "sortOrder", [BY_NAME] = "name", NULL};

/* ---- one mailbox ---- */

struct candidate {
    struct jmap_call *call;
    const struct email_mailbox *mailbox;
};

static bool condition_holds(void *arg, const char *name, const json_t *value)
{
    const struct candidate *candidate = arg;
    const struct email_mailbox *m = candidate->mailbox;
    const char *role = jmap_mailbox_role(m), *text = json_string_value(value);
    if (strcmp(name, "parentId") == 0)
        return text ? m->parent && m->parent == jmap_mailbox_parse(candidate->call, text) : !m->parent;
    if (strcmp(name, "role") == 0)
        return text ? role && strcmp(role, text) == 0 : !role;
    if (strcmp(name, "name") == 0)
        return jmap_text_has(m->name, json_slice(value));
    return json_is_true(value) == (strcmp(name, "hasAnyRole") == 0 ? role != NULL : m->subscribed);
}

/* After the client's comparators: the order that section 2 recommends. */
static void key_append(const struct jmap_query *q, const struct email_mailbox *m, struct buf *key)
{
    for (const struct jmap_comparator *by = q->sort; by < q->sort + q->sort_n; by++) {
        size_t from = buf_len(key);
        if (by->property == BY_NAME)
            jmap_collate(by->collation, m->name, key);
        else
            sort_key_number(key, m->sort_order);
        if (!by->is_ascending)
            sort_key_reverse(key, from);
    }
    sort_key_number(key, m->sort_order);
    jmap_collate(JMAP_DEFAULT_COLLATION, m->name, key);
    sort_key_number(key, m->id);
}

/* ---- /query ---- */

struct node {
    uint64_t id;
    bool matches;
    struct node *parent, *child, *next; /* next: of the same parent */
};

struct tree {
    struct jmap_call *call;
    struct jmap_query *query;
    struct buf nodes;          /* struct node *, as the sorter numbers them */
    struct number_map numbers; /* by id */
    struct jmap_sorter sorter;
    struct node root;
};

static struct node *node_at(const struct tree *t, uint64_t number)
{
    struct node *n;
    memcpy(&n, t->nodes.base + number * sizeof(struct node *), sizeof(struct node *));
    return n;
}

static bool node_add(void *arg, const struct email_mailbox *m)
{
    struct tree *t = arg;
    struct node *n = arena_alloc(&t->call->arena, sizeof *n);
    uint64_t number;
    n->id = m->id;
    n->parent = m->parent && number_map_get(&t->numbers, m->parent, &number) ? node_at(t, number) : &t->root;
    n->matches = (n->parent->matches || !jmap_arg_true(t->call, "filterAsTree")) &&
                 jmap_filter_matches(t->query->filter, condition_holds, &(struct candidate){t->call, m});
    number_map_add(&t->numbers, m->id, t->sorter.n);
    buf_append(&t->nodes, &n, sizeof(struct node *));
    key_append(t->query, m, &t->sorter.keys);
    return jmap_sorter_add(t->call, &t->sorter, sizeof *n + NUMBER_MAP_KEY_BYTES) && jmap_yield(t->call);
}

static bool children_add(struct jmap_call *c, struct jmap_query *q, const struct node *parent)
{
    char id[JMAP_ID_SIZE];
    for (const struct node *n = parent->child; n; n = n->next)
        if ((n->matches && !jmap_query_add(q, jmap_mailbox_id(c, n->id, id))) || !children_add(c, q, n))
            return false;
    return true;
}

void jmap_mailbox_query(struct jmap_call *c, struct jmap_query *q)
{
    struct tree t = {.call = c, .query = q, .root.matches = true};
    store_email_mailbox_each(jmap_view(c), jmap_account(c), node_add, &t);
    const uint32_t *sorted = jmap_sorter_run(c, &t.sorter);
    for (uint32_t i = t.sorter.n; sorted && i-- > 0;) {
        struct node *n = node_at(&t, sorted[i]), *parent = jmap_arg_true(c, "sortAsTree") ? n->parent : &t.root;
        n->next = parent->child;
        parent->child = n;
    }
    (void)children_add(c, q, &t.root);
    jmap_sorter_close(&t.sorter);
    number_map_close(&t.numbers);
    buf_close(&t.nodes);
}

/* ---- /queryChanges ---- */

struct descent {
    struct jmap_call *call;
    struct jmap_changes *changes;
};

static bool descendant_add(void *arg, const struct email_mailbox *m)
{
    const struct descent *d = arg;
    char id[JMAP_ID_SIZE];
    if (m->parent && json_object_get(d->changes->ids, jmap_mailbox_id(d->call, m->parent, id)))
        jmap_changes_add(d->changes, jmap_mailbox_id(d->call, m->id, id), JMAP_UPDATED);
    return true;
}

/* No filter or sort uses the counts. In a tree, a mailbox moves with its ancestors. */
bool jmap_mailbox_query_affected(struct jmap_call *c, const struct jmap_query *q, struct jmap_changes *changes)
{
    (void)q;
    if (json_is_array(json_object_get(changes->more, "updatedProperties")))
        json_object_clear(changes->ids);
    else if (json_object_size(changes->ids) && (jmap_arg_true(c, "sortAsTree") || jmap_arg_true(c, "filterAsTree")))
        store_email_mailbox_each(jmap_view(c), jmap_account(c), descendant_add, &(struct descent){c, changes});
    return true;
}
