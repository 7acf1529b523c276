#include "node/admin/bulk/apply_type.h"

#include "base/escape.h"
#include "base/json.h"
#include "node/core/runtime/address.h"
#include "base/spool.h"

#include <stdio.h>
#include <stdlib.h>

/* In the order of planning and of an export. */
static const struct apply_type *const types[] = {
    &apply_script_type,
    &apply_vacation_type,
    &apply_forward_type,
    &apply_role_type,
};
enum { TYPE_N = sizeof types / sizeof types[0] };

/* ---- reading ---- */

static const char *json_type_phrase(json_type type)
{
    static const char *const phrases[] = {
        [JSON_OBJECT] = "an object",       [JSON_ARRAY] = "a list",          [JSON_STRING] = "a string",
        [JSON_INTEGER] = "a whole number", [JSON_REAL] = "a decimal number", [JSON_TRUE] = "true or false"};
    return phrases[type];
}

static bool field_is_known(struct apply *a, const struct apply_line *line, const char *name)
{
    AUTO_BUF known = {};
    bool found = strcmp(name, line->type->key) == 0;

    for (const struct apply_field *f = line->type->fields; f->name; f++)
        found |= strcmp(f->name, name) == 0;
    if (found)
        return true;
    for (const struct apply_field *f = line->type->fields; f->name; f++)
        buf_printf(&known, "%s%s", buf_len(&known) ? ", " : "", f->name);
    return apply_refuse(a, line->number, "%s: unknown %s field \"%s\"; valid fields: %s", line->name, line->type->key,
                        name, buf_terminate(&known));
}

static bool fields_check(struct apply *a, const struct apply_line *line)
{
    JSON_EACH_MEMBER(key, given_value, line->object)
        if (!field_is_known(a, line, key))
            return false;
    for (const struct apply_field *f = line->type->fields; f->name; f++) {
        const json_t *value = json_object_get(line->object, f->name);
        if (!value && f->required)
            apply_wrong(a, line->number, "%s: \"%s\" is missing", line->name, f->name);
        else if (value && (json_is_false(value) ? JSON_TRUE : json_typeof(value)) != f->type)
            apply_wrong(a, line->number, "%s: %s: expected %s", line->name, f->name, json_type_phrase(f->type));
        else
            continue;
        return false;
    }
    return true;
}

bool apply_types_read(struct apply *a, unsigned number, json_t *object)
{
    struct apply_line line = {.number = number, .object = object};
    unsigned keys = 0;

    for (size_t t = 0; t < TYPE_N; t++)
        if (json_object_get(object, types[t]->key)) {
            line.type = types[t];
            keys++;
        }
    if (keys != 1)
        return false;
    line.name = json_get_string(object, line.type->key);
    if (!line.name) {
        apply_wrong(a, number, "%s: expected a string", line.type->key);
    } else if (fields_check(a, &line)) {
        json_array_append(a->line_objects, object);
        buf_append(&a->lines, &line, sizeof line);
    }
    return true;
}

void apply_types_list(struct buf *out)
{
    for (size_t t = 0; t < TYPE_N; t++)
        buf_printf(out, ", \"%s\"", types[t]->key);
}

/* ---- planning ---- */

void apply_change_add(struct apply *a, const struct apply_change *change, const char *format, ...)
{
    struct apply_item *item = arena_alloc(&a->arena, sizeof *item);
    struct apply_change *copy = arena_alloc(&a->arena, sizeof *copy);
    char text[2048];
    va_list ap;

    *copy = *change;
    *item = (struct apply_item){
        .kind = APPLY_KINDS, .line = copy->line, .name = copy->subject, .state = -1, .change = copy};
    enum apply_step step = copy->first ? APPLY_TYPE_FIRST : APPLY_TYPE_SECOND;
    apply_list_add(&a->changes[copy->before_users ? APPLY_TYPE_BEFORE_USERS : step], item);
    if (copy->pruned)
        json_object_set_new(a->pruned, copy->pruned, json_integer(json_get_int(a->pruned, copy->pruned) + 1));
    va_start(ap, format);
    vsnprintf(text, sizeof text, format, ap);
    va_end(ap);
    escape_text(slice_str(text), ESCAPE_LINE, &a->shown);
    buf_append_byte(&a->shown, '\n');
}

const char *apply_line_user(struct apply *a, struct store_view *v, const struct apply_line *line, const char *address)
{
    char text[ADDRESS_TEXT_MAX];
    struct slice form;

    if (store_address_form(&a->arena, slice_str(address_to_store(a->view, slice_str(address), text)), &form) &&
        apply_user_stays(a, v, form))
        return arena_str(&a->arena, form);
    apply_wrong(a, line->number, "%s: no such user", address);
    return NULL;
}

const char *apply_line_domain(struct apply *a, struct store_view *v, const struct apply_line *line, const char *domain)
{
    char text[ADDRESS_TEXT_MAX];
    struct store_domain found;
    struct slice form;

    if (store_domain_form(&a->arena, slice_str(address_ascii(slice_str(domain), text)), &form) &&
        (apply_find(a, APPLY_DOMAIN, form) || (!a->prunes[APPLY_DOMAIN] && store_domain_find(v, form, &found) == 0)))
        return arena_str(&a->arena, form);
    apply_wrong(a, line->number, "%s: %s", domain,
                a->prunes[APPLY_DOMAIN] ? "with --prune, the file must declare this domain" : "no such domain");
    return NULL;
}

static json_t *declaration_key(const char *what, struct slice subject)
{
    return json_sprintf("%s of %.*s", what, (int)subject.n, (const char *)subject.p);
}

bool apply_line_declare(struct apply *a, const struct apply_line *line, const char *what, const char *subject)
{
    json_auto_t *key = declaration_key(what, slice_str(subject));
    json_int_t earlier = json_get_int(a->declared, json_string_value(key));

    if (earlier)
        apply_wrong(a, line->number, "%s is already declared on line %u", json_string_value(key), (unsigned)earlier);
    else
        json_object_set_new(a->declared, json_string_value(key), json_integer(line->number));
    return !earlier;
}

bool apply_is_declared(const struct apply *a, const char *what, struct slice subject)
{
    json_auto_t *key = declaration_key(what, subject);
    return json_object_get(a->declared, json_string_value(key)) != NULL;
}

void apply_types_plan(struct apply *a, struct store_view *v)
{
    const struct apply_line *lines = (const struct apply_line *)buf_slice(&a->lines).p;
    for (size_t t = 0; lines && t < TYPE_N; t++)
        for (size_t i = 0; i < buf_len(&a->lines) / sizeof *lines; i++)
            if (lines[i].type == types[t])
                types[t]->plan(a, v, &lines[i]);
}

void apply_types_prune(struct apply *a, struct store_view *v)
{
    const struct slice all = buf_slice(&a->lines);
    const struct apply_line *lines = (const struct apply_line *)all.p;
    for (size_t t = 0; t < TYPE_N; t++) {
        bool is_described = a->prunes_all;
        for (size_t i = 0; lines && i < all.n / sizeof *lines; i++)
            is_described |= lines[i].type == types[t];
        if (is_described && types[t]->prune)
            types[t]->prune(a, v);
    }
}

/* ---- export ---- */

void apply_line_write(struct apply *a, json_t *object)
{
    char *text = json_dumps(object, 0);
    ENSURE(text);
    size_t n = strlen(text);
    text[n++] = '\n'; /* in place of the NUL */
    if (a->spool)
        spool_write(a->spool, slice_make(text, n));
    else
        buf_append(&a->out, text, n);
    mem_wipe(text, n); /* it may have a password hash */
    free(text);
    json_decref(object);
}

void apply_types_write(struct apply *a, struct store_view *v)
{
    for (size_t t = 0; t < TYPE_N; t++)
        types[t]->write(a, v);
}
