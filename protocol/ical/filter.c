#include "protocol/ical/filter.h"

#include "protocol/mime/sort_key.h"

bool ical_collation_read(struct slice name, enum ical_collation *collation_r)
{
    static const char *const names[] = {"i;ascii-casemap", "i;octet", "i;unicode-casemap"};
    for (*collation_r = 0; *collation_r <= ICAL_UNICODE_CASEMAP; ++*collation_r)
        if (slice_ieq(name, slice_str(names[*collation_r])))
            return true;
    return false;
}

/* ---- the filter alone ---- */

static bool component_may_contain(struct slice parent, struct slice child)
{
    if (ical_type_of(child) || words_have("VTIMEZONE", child))
        return words_have("VCALENDAR", parent);
    if (words_have("STANDARD DAYLIGHT", child))
        return words_have("VTIMEZONE", parent);
    return words_have("VALARM", child) ? words_have("VEVENT VTODO", parent) : !words_have("VCALENDAR", child);
}

static bool has_time(const struct ical_filter *f)
{
    if (f->kind == ICAL_FILTER_COMP)
        return words_have("VEVENT VTODO VJOURNAL VFREEBUSY VALARM", f->name);
    return f->kind == ICAL_FILTER_PROP &&
           (slice_istarts(f->name, SLICE_LITERAL("X-")) ||
            words_have("COMPLETED CREATED DTEND DTSTAMP DTSTART DUE LAST-MODIFIED RECURRENCE-ID", f->name));
}

static bool may_contain(const struct ical_filter *f, const struct ical_filter *child)
{
    switch (child->kind) {
    case ICAL_FILTER_COMP:
        return f->kind == ICAL_FILTER_COMP && component_may_contain(f->name, child->name);
    case ICAL_FILTER_PROP:
        return f->kind == ICAL_FILTER_COMP;
    case ICAL_FILTER_PARAM:
        return f->kind == ICAL_FILTER_PROP;
    case ICAL_FILTER_TEXT:
        return f->kind == ICAL_FILTER_PROP || f->kind == ICAL_FILTER_PARAM;
    case ICAL_FILTER_TIME:
        return has_time(f) && child->range.start <= child->range.end;
    }
    return false;
}

static bool is_valid(const struct ical_filter *f, unsigned *count)
{
    if (++*count > ICAL_FILTER_NODES_MAX || (f->kind < ICAL_FILTER_TEXT && f->name.n == 0))
        return false;
    for (const struct ical_filter *child = f->children; child; child = child->next)
        if (f->is_not_defined || !may_contain(f, child) || !is_valid(child, count))
            return false;
    return true;
}

bool ical_filter_is_valid(const struct ical_filter *filter)
{
    unsigned count = 0;
    return filter && filter->kind == ICAL_FILTER_COMP && words_have("VCALENDAR VCARD", filter->name) &&
           is_valid(filter, &count);
}

/* The first of the children, if all of them must match. */
static const struct ical_filter *required(const struct ical_filter *f)
{
    return f->kind != ICAL_FILTER_COMP || (f->any_of && f->children && f->children->next) ? NULL : f->children;
}

struct ical_range ical_filter_range(const struct ical_filter *filter)
{
    for (const struct ical_filter *entry = required(filter); entry; entry = entry->next)
        for (const struct ical_filter *f = required(entry); f; f = f->next)
            if (f->kind == ICAL_FILTER_TIME)
                return f->range;
    return (struct ical_range){ICAL_TIME_MIN, ICAL_TIME_MAX};
}

bool ical_filter_needs_data(const struct ical_filter *filter)
{
    if (words_have("VCALENDAR VEVENT VTODO VJOURNAL VFREEBUSY", filter->name) && filter->kind == ICAL_FILTER_COMP) {
        const struct ical_filter *child = filter->children;
        while (child && !ical_filter_needs_data(child))
            child = child->next;
        return child != NULL;
    }
    return filter->kind != ICAL_FILTER_TIME;
}

/* ---- matching ---- */

struct matcher {
    ical_overlap_fn *overlaps;
    void *arg;
    struct buf text, pattern;
};

static struct slice collation_key(enum ical_collation collation, struct slice text, struct buf *key)
{
    if (collation == ICAL_OCTET)
        return text;
    buf_clear(key);
    if (collation == ICAL_UNICODE_CASEMAP)
        sort_key_casemap(text, key);
    else
        for (size_t i = 0; i < text.n; i++)
            buf_append_byte(key, text.p[i] >= 'a' && text.p[i] <= 'z' ? text.p[i] ^ 0x20 : text.p[i]);
    return buf_slice(key);
}

static bool text_matches(struct matcher *m, const struct ical_filter *f, struct slice value)
{
    struct slice text = collation_key(f->collation, value, &m->text);
    struct slice pattern = collation_key(f->collation, f->text, &m->pattern);
    if (pattern.n > text.n)
        return false;
    if (f->match == ICAL_CONTAINS)
        return pattern.n == 0 || (text.p && memmem(text.p, text.n, pattern.p, pattern.n));
    if (f->match == ICAL_ENDS_WITH)
        text = slice_from(text, text.n - pattern.n);
    return slice_eq(f->match == ICAL_STARTS_WITH ? slice_first(text, pattern.n) : text, pattern);
}

static const struct ical_filter *required_uid_text(const struct ical_filter *filter)
{
    for (const struct ical_filter *entry = required(filter); entry; entry = entry->next)
        for (const struct ical_filter *f = required(entry); f && ical_type_of(entry->name); f = f->next)
            if (f->kind == ICAL_FILTER_PROP && words_have("UID", f->name) && !f->any_of && f->children &&
                f->children->kind == ICAL_FILTER_TEXT)
                return f->children;
    return NULL;
}

bool ical_filter_admits_uid(const struct ical_filter *filter, struct slice uid)
{
    struct matcher m = {0};
    const struct ical_filter *text = required_uid_text(filter);
    bool admits = !text || slice_find(uid, '\\') < uid.n || text_matches(&m, text, uid) != text->negate;
    buf_close(&m.text);
    buf_close(&m.pattern);
    return admits;
}

/* vCard 4 also writes a list within quotes: TYPE="work,voice". */
static bool param_matches(struct matcher *m, const struct ical_filter *f, const struct ical_node *property)
{
    const struct ical_filter *text = f->children;
    bool is_defined = false, found = false;
    for (struct ical_params it = {.property = property}; ical_params_next(&it);) {
        if (!slice_ieq(it.name, f->name))
            continue;
        is_defined = true;
        found |= text && text_matches(m, text, it.value);
        while (text && words_have("TYPE", it.name) && it.value.n > 0)
            found |= text_matches(m, text, ical_split(&it.value, ','));
    }
    return f->is_not_defined ? !is_defined : is_defined && (!text || found != text->negate);
}

/* A name without a group matches in any group (RFC 6352 10.5.1). */
static bool is_named(const struct ical_node *node, bool is_component, struct slice name)
{
    size_t dot = slice_find(name, '.');
    if (node->kind != (is_component ? ICAL_NODE_COMPONENT : ICAL_NODE_PROPERTY))
        return false;
    return slice_ieq(node->name, name) ||
           (slice_ieq(node->group, slice_first(name, dot)) && slice_ieq(node->name, slice_from(name, dot + 1)));
}

static bool matches(struct matcher *m, const struct ical_filter *f, const struct ical_node *scope);

static bool children_match(struct matcher *m, const struct ical_filter *f, const struct ical_node *node)
{
    for (const struct ical_filter *child = f->children; child; child = child->next)
        if (matches(m, child, node) == f->any_of)
            return f->any_of;
    return !f->any_of || !f->children;
}

static bool matches(struct matcher *m, const struct ical_filter *f, const struct ical_node *scope)
{
    if (f->kind == ICAL_FILTER_TIME)
        return m->overlaps && m->overlaps(m->arg, scope, f->range);
    if (f->kind == ICAL_FILTER_TEXT)
        return text_matches(m, f, ical_text(scope)) != f->negate;
    if (f->kind == ICAL_FILTER_PARAM)
        return param_matches(m, f, scope);
    for (const struct ical_node *node = scope->first; node; node = node->next)
        if (is_named(node, f->kind == ICAL_FILTER_COMP, f->name) && children_match(m, f, node))
            return !f->is_not_defined;
    return f->is_not_defined;
}

bool ical_filter_matches(const struct ical_filter *filter, const struct ical_node *root, ical_overlap_fn *overlaps,
                         void *arg)
{
    struct matcher m = {.overlaps = overlaps, .arg = arg};
    bool found = root && matches(&m, filter, root);
    buf_close(&m.text);
    buf_close(&m.pattern);
    return found;
}

/* ---- partial retrieval ---- */

void ical_select(struct ical_node *top, const struct ical_selection *selection)
{
    if (!top || (!selection->children && !selection->all_properties && !selection->all_components))
        return;
    for (struct ical_node *node = top->first; node; node = node->next) {
        const struct ical_selection *s = selection->children;
        while (s && !is_named(node, s->is_component, s->name))
            s = s->next;
        if (s && s->is_component)
            ical_select(node, s);
        else if (s && s->no_value)
            ical_value_set(node, SLICE_LITERAL(""));
        else if (!s && !(node->kind == ICAL_NODE_COMPONENT ? selection->all_components : selection->all_properties))
            ical_remove(node);
    }
}
