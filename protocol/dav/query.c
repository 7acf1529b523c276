/* Turns the XML of a report into the filters and selections of protocol/ical. Pure. */
#include "protocol/dav/query.h"

struct reading {
    struct arena *arena;
    bool is_card;
    unsigned nodes;
    const char *failure;
};

static bool bound_read(const char *text, int64_t *s_r)
{
    struct ical_time time;
    if (!text)
        return true;
    if (!ical_time_read(slice_str(text), &time) || time.form != ICAL_FORM_UTC)
        return false;
    *s_r = time.s;
    return true;
}

bool dav_range_read(const struct xml_node *node, struct ical_range *range_r)
{
    const char *start = xml_attribute(node, "start"), *end = xml_attribute(node, "end");
    *range_r = (struct ical_range){ICAL_TIME_MIN, ICAL_TIME_MAX};
    return (start || end) && bound_read(start, &range_r->start) && bound_read(end, &range_r->end) &&
           range_r->start < range_r->end;
}

/* ---- filters ---- */

static const char *invalid(const struct reading *g)
{
    return g->is_card ? "CR:supported-filter" : "C:valid-filter";
}

static void text_read(struct reading *g, const struct xml_node *node, struct ical_filter *f)
{
    static const char *const matches[] = {[ICAL_CONTAINS] = "contains",
                                          [ICAL_EQUALS] = "equals",
                                          [ICAL_STARTS_WITH] = "starts-with",
                                          [ICAL_ENDS_WITH] = "ends-with"};
    const char *collation = xml_attribute(node, "collation");
    bool is_known = !xml_attribute(node, "match-type");
    f->text = node->text;
    f->negate = xml_attribute_is(node, "negate-condition", "yes");
    f->collation = g->is_card ? ICAL_UNICODE_CASEMAP : ICAL_ASCII_CASEMAP;
    for (unsigned i = 0; !is_known && i < sizeof matches / sizeof *matches; i++) {
        f->match = i;
        is_known = xml_attribute_is(node, "match-type", matches[i]);
    }
    if (!is_known || f->text.n > DAV_MATCH_BYTES_MAX)
        g->failure = invalid(g);
    if (collation && !ical_collation_read(slice_str(collation), &f->collation))
        g->failure = g->is_card ? "CR:supported-collation" : "C:supported-collation";
}

/* NULL for an unknown element, which is ignored (RFC 4918 section 17). */
static struct ical_filter *filter_new(struct reading *g, const struct xml_node *node)
{
    static const char *const names[][2] = {
        [ICAL_FILTER_COMP] = {"C:comp-filter", "CR:filter"},
        [ICAL_FILTER_PROP] = {"C:prop-filter", "CR:prop-filter"},
        [ICAL_FILTER_PARAM] = {"C:param-filter", "CR:param-filter"},
        [ICAL_FILTER_TEXT] = {"C:text-match", "CR:text-match"},
        [ICAL_FILTER_TIME] = {"C:time-range", ""},
    };
    unsigned kind = 0;
    while (kind <= ICAL_FILTER_TIME && !xml_is(node, names[kind][g->is_card]))
        kind++;
    if (kind > ICAL_FILTER_TIME || g->failure)
        return NULL;
    struct ical_filter *f = arena_alloc(g->arena, sizeof *f), **link = &f->children;
    f->kind = kind;
    f->name = slice_str(xml_is(node, "CR:filter") ? "VCARD" : xml_attribute(node, "name"));
    f->is_not_defined = xml_child(node, g->is_card ? "CR:is-not-defined" : "C:is-not-defined");
    f->any_of = g->is_card ? !xml_attribute_is(node, "test", "allof") : xml_attribute_is(node, "test", "anyof");
    if (kind == ICAL_FILTER_TEXT)
        text_read(g, node, f);
    if (++g->nodes > ICAL_FILTER_NODES_MAX || (kind == ICAL_FILTER_TIME && !dav_range_read(node, &f->range)))
        g->failure = invalid(g);
    XML_EACH(child, node, NULL) {
        *link = filter_new(g, child);
        if (*link)
            link = &(*link)->next;
    }
    return f;
}

const char *dav_filter_read(struct arena *a, const struct xml_node *node, struct ical_filter **filter_r)
{
    struct reading g = {.arena = a, .is_card = xml_is(node, "CR:filter")};
    *filter_r = filter_new(&g, g.is_card ? node : xml_child(node, "C:comp-filter"));
    if (g.failure)
        return g.failure;
    return *filter_r && ical_filter_is_valid(*filter_r) ? NULL : invalid(&g);
}

/* ---- selections ---- */

static struct ical_selection *selection_new(struct reading *g, const struct xml_node *node)
{
    struct ical_selection *s = arena_alloc(g->arena, sizeof *s), **link = &s->children;
    bool is_card = xml_is(node, "CR:address-data");
    s->name = slice_str(is_card ? "VCARD" : xml_attribute(node, "name"));
    s->is_component = is_card || xml_is(node, "C:comp");
    s->all_properties = xml_child(node, "C:allprop");
    s->all_components = xml_child(node, "C:allcomp");
    s->no_value = xml_attribute_is(node, "novalue", "yes");
    XML_EACH(child, node, NULL)
        if ((xml_is(child, "C:comp") || xml_is(child, "C:prop") || xml_is(child, "CR:prop")) &&
            ++g->nodes <= ICAL_FILTER_NODES_MAX) {
            *link = selection_new(g, child);
            link = &(*link)->next;
        }
    return s;
}

struct ical_selection *dav_selection_read(struct arena *a, const struct xml_node *node)
{
    struct reading g = {.arena = a};
    const struct xml_node *top = xml_is(node, "CR:address-data") ? node : xml_child(node, "C:comp");
    struct ical_selection *s = top ? selection_new(&g, top) : NULL;
    return s && (s->children || s->all_properties != s->all_components) && g.nodes <= ICAL_FILTER_NODES_MAX ? s : NULL;
}
