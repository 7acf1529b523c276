/* Finds and edits the nodes of a tree of content lines. Pure. */
#include "protocol/ical/internal.h"

/* ---- finding ---- */

bool ical_is(const struct ical_node *node, const char *name)
{
    return node && (!name || slice_ieq(node->name, slice_str(name)));
}

static struct ical_node *find(struct ical_node *node, enum ical_node_kind kind, const char *name)
{
    struct slice wanted = slice_str(name);
    while (node && (node->kind != kind || (name && (node->name.n != wanted.n || !slice_ieq(node->name, wanted)))))
        node = node->next;
    return node;
}

struct ical_node *ical_component(const struct ical_node *parent, const char *name)
{
    return parent ? find(parent->first, ICAL_NODE_COMPONENT, name) : NULL;
}

struct ical_node *ical_property(const struct ical_node *parent, const char *name)
{
    return parent ? find(parent->first, ICAL_NODE_PROPERTY, name) : NULL;
}

struct ical_node *ical_next(const struct ical_node *node, const char *name)
{
    return node ? find(node->next, node->kind, name) : NULL;
}

struct ical_node *ical_entry_next(const struct ical_node *calendar, const struct ical_node *previous)
{
    struct ical_node *entry = previous ? ical_next(previous, NULL) : ical_component(calendar, NULL);
    while (entry && !ical_type_of(entry->name))
        entry = ical_next(entry, NULL);
    return entry;
}

struct ical_node *ical_master(const struct ical_node *calendar)
{
    struct ical_node *entry = ical_entry_next(calendar, NULL);
    while (ical_property(entry, "RECURRENCE-ID"))
        entry = ical_entry_next(calendar, entry);
    return entry;
}

unsigned ical_type_of(struct slice component_name)
{
    static const char *const names[] = {"VEVENT", "VTODO", "VJOURNAL", "VFREEBUSY", "VCARD"};
    for (unsigned i = 0; i < sizeof names / sizeof names[0]; i++)
        if (slice_ieq(component_name, slice_str(names[i])))
            return 1U << i;
    return 0;
}

struct slice ical_value(const struct ical_node *component, const char *name)
{
    const struct ical_node *property = ical_property(component, name);
    return property ? slice_trim(property->value) : slice_make(NULL, 0);
}

bool ical_value_is(const struct ical_node *component, const char *name, const char *value)
{
    return slice_ieq(ical_value(component, name), slice_str(value));
}

/* ---- structure ---- */

void ical_touch(struct ical_node *node)
{
    for (; node; node = node->parent)
        node->raw = slice_make(NULL, 0);
}

void ical_link(struct ical_node *parent, struct ical_node *previous, struct ical_node *node)
{
    node->parent = parent;
    node->previous = previous;
    node->next = previous ? previous->next : parent->first;
    *(previous ? &previous->next : &parent->first) = node;
    *(node->next ? &node->next->previous : &parent->last) = node;
}

struct ical_node *ical_append(struct ical_node *parent, struct ical_node *node)
{
    struct ical_node *previous = parent->last;
    while (node->kind == ICAL_NODE_PROPERTY && previous && previous->kind == ICAL_NODE_COMPONENT &&
           !ical_is(previous->previous, "AGENT"))
        previous = previous->previous;
    ical_link(parent, previous, node);
    ical_touch(parent);
    return node;
}

struct ical_node *ical_insert_before(struct ical_node *sibling, struct ical_node *node)
{
    ical_link(sibling->parent, sibling->previous, node);
    ical_touch(node->parent);
    return node;
}

void ical_remove(struct ical_node *node)
{
    if (!node || !node->parent)
        return;
    *(node->previous ? &node->previous->next : &node->parent->first) = node->next;
    *(node->next ? &node->next->previous : &node->parent->last) = node->previous;
    ical_touch(node->parent);
    node->parent = NULL;
}

void ical_remove_all(struct ical_node *component, const char *name)
{
    for (struct ical_node *child = component ? component->first : NULL; child; child = child->next)
        if (ical_is(child, name))
            ical_remove(child);
}

struct ical_node *ical_clone(struct arena *a, const struct ical_node *node)
{
    if (!node)
        return NULL;
    struct ical_node *copy = arena_alloc(a, sizeof *copy);
    *copy = *node;
    copy->arena = a;
    copy->parent = copy->previous = copy->next = copy->first = copy->last = NULL;
    for (const struct ical_node *child = node->first; child; child = child->next)
        ical_link(copy, copy->last, ical_clone(a, child));
    return copy;
}

struct ical_node *ical_new(struct arena *a, const char *name)
{
    struct ical_node *node = arena_alloc(a, sizeof *node);
    *node = (struct ical_node){.kind = ICAL_NODE_COMPONENT, .name = arena_copy(a, slice_str(name)), .arena = a};
    return node;
}

struct ical_node *ical_add_component(struct ical_node *parent, const char *name)
{
    return ical_append(parent, ical_new(parent->arena, name));
}

/* ---- properties ---- */

void ical_name_split(struct ical_node *property, struct slice name)
{
    size_t dot = slice_find(name, '.');
    bool has_group = dot > 0 && dot + 1 < name.n;
    property->group = slice_first(name, has_group ? dot : 0);
    property->name = slice_from(name, has_group ? dot + 1 : 0);
}

void ical_rename(struct ical_node *property, const char *name)
{
    ical_name_split(property, arena_copy(property->arena, slice_str(name)));
    ical_touch(property);
}

void ical_value_set(struct ical_node *property, struct slice value)
{
    struct buf clean = {0};
    if (ical_is_quoted_printable(property)) {
        ical_param_remove(property, "ENCODING");
        ical_param_remove(property, "CHARSET");
    }
    if (slice_eq(property->value, value))
        return;
    ical_encode(value, "", 0, "", &clean);
    property->value = arena_take(property->arena, &clean);
    ical_touch(property);
}

struct ical_node *ical_add(struct ical_node *component, const char *name, struct slice value)
{
    struct ical_node *property = ical_new(component->arena, name);
    property->kind = ICAL_NODE_PROPERTY;
    ical_name_split(property, property->name);
    ical_value_set(property, value);
    return ical_append(component, property);
}

struct ical_node *ical_set(struct ical_node *component, const char *name, struct slice value)
{
    struct ical_node *property = ical_property(component, name);
    if (!property)
        return ical_add(component, name, value);
    ical_value_set(property, value);
    return property;
}

static struct slice escaped(struct arena *a, struct slice text)
{
    struct buf value = {0};
    ical_escape(text, &value);
    return arena_take(a, &value);
}

struct ical_node *ical_add_text(struct ical_node *component, const char *name, struct slice text)
{
    return ical_add(component, name, escaped(component->arena, text));
}

struct ical_node *ical_set_text(struct ical_node *component, const char *name, struct slice text)
{
    return ical_set(component, name, escaped(component->arena, text));
}
