/* Filters and comparators (RFC 8620 section 5.5). Pure. */
#include "protocol/jmap/query.h"

#include "protocol/mime/idn.h"
#include "protocol/mime/keys.h"
#include "protocol/mime/sort_key.h"

const char *const jmap_collation_names[JMAP_COLLATIONS] = {"i;unicode-casemap", "i;ascii-casemap", "i;octet"};

enum operator_kind { OPERATOR_AND, OPERATOR_OR, OPERATOR_NOT, OPERATORS };
static const char *const operator_names[OPERATORS] = {"AND", "OR", "NOT"};

/* Returns n, or the index of the table's NULL, if the value is none of the names. */
static unsigned name_index(const char *const *names, unsigned n, const json_t *value)
{
    unsigned i = 0;
    while (i < n && names[i] && !slice_eq(json_slice(value), slice_str(names[i])))
        i++;
    return i;
}

/* ---- filters ---- */

static bool condition_check(struct jmap_call *c, json_t *condition, const struct jmap_field *conditions)
{
    const char *name;
    json_t *value;
    void *next;
    json_object_foreach_safe(condition, next, name, value) {
        const struct jmap_field *f = jmap_field_find(conditions, name);
        if (!f)
            return jmap_fail(c, "unsupportedFilter", "there is no filter condition %s", name);
        if (json_is_null(value) && !(f->flags & JMAP_NULLABLE))
            json_object_del(condition, name);
        else if (!jmap_property_check(c, f, condition, name))
            return jmap_fail(c, "invalidArguments", "the filter condition %s has the wrong type", name);
    }
    return true;
}

static bool node_check(struct jmap_call *c, json_t *node, const struct jmap_field *conditions, unsigned *count)
{
    const json_t *kind = json_object_get(node, "operator"), *operands = json_object_get(node, "conditions");
    if (++*count > JMAP_FILTERS_MAX)
        return jmap_fail(c, "unsupportedFilter", "a filter may have %d operators and conditions", JMAP_FILTERS_MAX);
    if (!kind)
        return condition_check(c, node, conditions);
    if (name_index(operator_names, OPERATORS, kind) == OPERATORS || !jmap_is(operands, JMAP_OBJECTS) ||
        json_object_size(node) != 2)
        return jmap_fail(c, "invalidArguments", "a filter operator is AND, OR or NOT, with an array of conditions");
    for (size_t i = 0; i < json_array_size(operands); i++)
        if (!node_check(c, json_array_get(operands, i), conditions, count))
            return false;
    return true;
}

bool jmap_filter_check(struct jmap_call *c, json_t *filter, const struct jmap_field *conditions)
{
    unsigned count = 0;
    return !filter || node_check(c, filter, conditions, &count);
}

bool jmap_filter_matches(const json_t *filter, bool (*test)(void *arg, const char *name, const json_t *value),
                         void *arg)
{
    const json_t *operands = json_object_get(filter, "conditions");
    if (!operands) {
        json_t *condition = (json_t *)(uintptr_t)filter;
        for (void *at = json_object_iter(condition); at; at = json_object_iter_next(condition, at))
            if (!test(arg, json_object_iter_key(at), json_object_iter_value(at)))
                return false;
        return true;
    }
    unsigned kind = name_index(operator_names, OPERATORS, json_object_get(filter, "operator"));
    for (size_t i = 0; i < json_array_size(operands); i++)
        if (jmap_filter_matches(json_array_get(operands, i), test, arg) != (kind == OPERATOR_AND))
            return kind == OPERATOR_OR;
    return kind != OPERATOR_OR;
}

/* ---- comparators ---- */

/* Punctuation is in the order of the Unicode Collation Algorithm. */
static uint8_t default_weight(uint8_t c)
{
    static const char others[] = "_-,;:!?.'\"()[]{}@*/\\&#%`^+<=>|~$0123456789";
    if (c <= ' ' || c >= 0x7f)
        return c;
    if ((c | 0x20) >= 'a' && (c | 0x20) <= 'z')
        return c | 0x20;
    return (uint8_t)('!' + slice_find(slice_str(others), c));
}

void jmap_collate(enum jmap_collation collation, struct slice text, struct buf *key)
{
    size_t from = buf_len(key);
    text = slice_first(text, SORT_KEY_TEXT_MAX);
    if (collation == JMAP_UNICODE_CASEMAP)
        sort_key_casemap(text, key);
    else if (collation == JMAP_DEFAULT_COLLATION && !idn_is_ascii(text))
        text_fold(text, key);
    else
        buf_append_slice(key, text);
    for (size_t i = key->start + from; i < key->end; i++) {
        if (collation == JMAP_DEFAULT_COLLATION)
            key->base[i] = default_weight(key->base[i]);
        else if (collation == JMAP_ASCII_CASEMAP && key->base[i] >= 'a' && key->base[i] <= 'z')
            key->base[i] &= 0xdf;
    }
    sort_key_text_end(key, from);
}

static bool comparator_parse(struct jmap_call *c, const json_t *json, struct jmap_comparator *comparator_r)
{
    const json_t *property = json_object_get(json, "property"), *ascending = json_object_get(json, "isAscending");
    const json_t *collation = json_object_get(json, "collation");
    if (!json_is_string(property) || (ascending && !json_is_boolean(ascending) && !json_is_null(ascending)))
        return jmap_fail(c, "invalidArguments", "a comparator needs a property, and isAscending is true or false");
    *comparator_r = (struct jmap_comparator){
        .is_ascending = !json_is_false(ascending), .collation = JMAP_DEFAULT_COLLATION, .json = json};
    if (c->type->sorts)
        comparator_r->property = name_index(c->type->sorts, UINT32_MAX, property);
    if (!c->type->sorts || !c->type->sorts[comparator_r->property])
        return jmap_fail(c, "unsupportedSort", "cannot sort by %s", json_string_value(property));
    if (collation && !json_is_null(collation))
        comparator_r->collation = name_index(jmap_collation_names, JMAP_COLLATIONS, collation);
    return comparator_r->collation != JMAP_COLLATIONS ||
           jmap_fail(c, "unsupportedSort", "the collation is not among the session's collationAlgorithms");
}

bool jmap_query_parse(struct jmap_call *c, struct jmap_query *q_r)
{
    const json_t *sort = jmap_arg(c, "sort");
    *q_r = (struct jmap_query){.filter = jmap_arg(c, "filter"),
                               .sort_n = json_array_size(sort),
                               .wants_total = jmap_arg_true(c, "calculateTotal")};
    if (q_r->sort_n > JMAP_COMPARATORS_MAX)
        return jmap_fail(c, "unsupportedSort", "a sort may have %d comparators", JMAP_COMPARATORS_MAX);
    for (size_t i = 0; i < q_r->sort_n; i++)
        if (!comparator_parse(c, json_array_get(sort, i), &q_r->sort[i]))
            return false;
    return jmap_filter_check(c, q_r->filter, c->type->conditions);
}

bool jmap_text_has(struct slice name, struct slice text)
{
    enum { SOUGHT_MAX = 4096 }; /* longer than any name */
    AUTO_BUF have = {}, want = {};
    text_fold(name, &have);
    text_fold(slice_first(text, SOUGHT_MAX), &want);
    struct slice a = buf_slice(&have), b = buf_slice(&want);
    return b.n == 0 || (b.n <= a.n && memmem(a.p, a.n, b.p, b.n));
}
