/* Lines of a declaration into items: JSON, names in the state's form, values that make sense by themselves. */
#include "base/json.h"
#include "base/split.h"
#include "node/admin/bulk/apply_attributes.h"
#include "base/domain_part.h"
#include "node/identity/access/access.h"
#include "node/admin/bulk/apply_import.h"
#include "node/admin/bulk/apply_type.h"
#include "node/admin/common/account_fields.h"
#include "node/core/runtime/address.h"
#include "base/spool.h"
#include "protocol/admin/invisible.h"
#include "protocol/admin/size.h"
#include "store/domain_place.h"
#include "store/domains.h"

#include <stdio.h>

enum { ERRORS_SHOWN = 100, TARGETS_MAX = 1000 };

const char *const apply_kind_names[] = {"domain", "user", "alias", "share", "setting"};

/* ---- items and their names ---- */

void apply_list_add(struct apply_list *l, struct apply_item *item)
{
    ARRAY_GROW(l->at, l->n, l->cap, 64);
    l->at[l->n++] = item;
}

static enum apply_kind name_space(enum apply_kind kind)
{
    return kind == APPLY_ALIAS ? APPLY_USER : kind;
}

struct apply_item *apply_find(const struct apply *a, enum apply_kind kind, struct slice name)
{
    return hash_table_get(&a->by_name[name_space(kind)], name);
}

void apply_item_add(struct apply *a, struct apply_item *item)
{
    apply_list_add(&a->items, item);
    hash_table_put(&a->by_name[name_space(item->kind)], slice_str(item->name), item);
}

__attribute__((format(printf, 5, 0))) static void error_add(struct apply *a, unsigned line, const char *code,
                                                            const char *name, const char *format, va_list ap)
{
    char text[1024];
    if (a->error_n++ >= ERRORS_SHOWN)
        return;
    vsnprintf(text, sizeof text, format, ap);
    json_array_append_new(a->error_details,
                          json_pack("{s:o, s:s?, s:o}", "line", line ? json_integer(line) : json_null(), "code", code,
                                    "name", name ? admin_text(slice_str(name)) : json_null()));
    if (line)
        buf_printf(&a->errors, "%s:%u: ", a->file, line);
    else
        buf_printf(&a->errors, "%s: ", a->file);
    admin_text_append(&a->errors, slice_str(text)); /* it may have been cut inside a character */
    buf_append_byte(&a->errors, '\n');
}

void apply_wrong(struct apply *a, unsigned line, const char *format, ...)
{
    va_list ap;
    va_start(ap, format);
    error_add(a, line, NULL, NULL, format, ap);
    va_end(ap);
}

void apply_wrong_coded(struct apply *a, unsigned line, const char *code, const char *name, const char *format, ...)
{
    va_list ap;
    va_start(ap, format);
    error_add(a, line, code, name, format, ap);
    va_end(ap);
}

/* ---- fields: each returns NULL, or what is wanted instead ---- */

/* A copy that the arena keeps; jansson's is wiped, as it may be a password. */
static char *text_take(struct apply *a, const json_t *value)
{
    const char *text = json_string_value(value);
    char *copy = text ? arena_str(&a->arena, slice_str(text)) : NULL;
    if (text)
        mem_wipe((void *)(uintptr_t)text, json_string_length(value));
    return copy;
}

/* As written but for the domain's form; NULL: it is no address. */
static const char *address_take(struct apply *a, const json_t *value)
{
    char text[ADDRESS_TEXT_MAX];
    struct slice form;
    const char *given = json_string_value(value);
    if (!given || !store_address_form(&a->arena, slice_str(address_to_store(a->view, slice_str(given), text)), &form))
        return NULL;
    return arena_str(&a->arena, slice_str(text));
}

static const char *catch_all_take(struct apply *a, struct apply_item *i, const json_t *value)
{
    const char *text = json_string_value(value);
    bool none = json_is_null(value) || (text && (!text[0] || slice_ieq(slice_str(text), SLICE_LITERAL("none"))));
    i->catch_all = none ? "none" : address_take(a, value);
    return i->catch_all ? NULL : "an address, or \"none\"";
}

static const char *quota_take(struct apply *a, struct apply_item *i, const json_t *value)
{
    (void)a;
    i->has_quota = true;
    i->quota = (uint64_t)json_integer_value(value);
    if (json_is_integer(value) ? json_integer_value(value) >= 0
                               : json_is_string(value) && size_parse(json_string_value(value), &i->quota) == 0)
        return NULL;
    return "a size such as \"10G\" or \"500M\", or 0 for no limit";
}

static const char *messages_take(struct apply *a, struct apply_item *i, const json_t *value)
{
    (void)a;
    json_int_t n = json_integer_value(value);
    i->has_messages = true;
    i->messages = (uint64_t)n;
    if (json_is_integer(value) ? n >= 0 && n <= UINT32_MAX
                               : json_is_string(value) && admin_messages_parse(json_string_value(value), &i->messages))
        return NULL;
    return "a number, \"default\", or 0 for no limit";
}

static const char *state_take(struct apply *a, struct apply_item *i, const json_t *value)
{
    const char *text = json_string_value(value);
    (void)a;
    for (i->state = ACCOUNT_STATES - 1; i->state >= 0; i->state--)
        if (text && strcmp(text, admin_state_names[i->state]) == 0)
            return NULL;
    return "\"active\", \"no-sending\", \"no-login\" (mail is still accepted), or \"locked\"";
}

static const char *retention_take(struct apply *a, struct apply_item *i, const json_t *value)
{
    (void)a;
    bool as_all = json_is_string(value) && strcmp(json_string_value(value), "default") == 0;
    json_int_t days = json_integer_value(value);
    i->has_retention = true;
    i->retention = as_all ? STORE_KEEP_AS_ALL : (int)days;
    if (as_all || (json_is_integer(value) && days >= 0 && days <= STORE_KEEP_MAX))
        return NULL;
    return "a number of days up to 36500, or \"default\"";
}

static const char *held_take(struct apply *a, struct apply_item *i, const json_t *value)
{
    (void)a;
    i->has_held = true;
    i->held = json_is_true(value);
    return json_is_boolean(value) ? NULL : "true or false";
}

static const char *blocked_take(struct apply *a, struct apply_item *i, const json_t *value)
{
    (void)a;
    i->is_blocked = json_is_true(value);
    return json_is_boolean(value) ? NULL : "true or false";
}

static const char *password_take(struct apply *a, struct apply_item *i, const json_t *value)
{
    i->password = text_take(a, value);
    return i->password && i->password[0] ? NULL : "a non-empty string; omit the field to generate a password";
}

static const char *hash_take(struct apply *a, struct apply_item *i, const json_t *value)
{
    i->hash = text_take(a, value);
    return i->hash && i->hash[0] ? NULL : "a password hash, such as one from mailctl export --hashes";
}

static const char *targets_take(struct apply *a, struct apply_item *i, const json_t *value)
{
    size_t n = json_is_string(value) ? 1 : json_array_size(value);
    if ((n == 0 && !json_is_array(value)) || n > TARGETS_MAX)
        return "a list of up to 1000 addresses";
    i->targets = arena_alloc(&a->arena, (n + 1) * sizeof *i->targets);
    for (; i->target_n < n; i->target_n++) {
        i->targets[i->target_n] = address_take(a, json_is_string(value) ? value : json_array_get(value, i->target_n));
        if (!i->targets[i->target_n])
            return "a list of mail addresses, but one entry is not an address";
    }
    return NULL;
}

/* user_aliases_add makes the items, once the user's own is known to be valid. */
static const char *aliases_take(struct apply *a, struct apply_item *i, const json_t *value)
{
    (void)a;
    i->lists_aliases = true;
    return json_is_array(value) ? NULL : "a list of mail addresses";
}

static const char *value_take(struct apply *a, struct apply_item *i, const json_t *value)
{
    i->value = text_take(a, value);
    return i->value ? NULL : "a string, or \"\" to restore the default";
}

static const struct field {
    enum apply_kind kind;
    const char *name;
    const char *(*take)(struct apply *a, struct apply_item *i, const json_t *value);
    bool required;
} fields[] = {
    {APPLY_DOMAIN, "catch_all", catch_all_take, false}, {APPLY_USER, "quota", quota_take, false},
    {APPLY_USER, "messages", messages_take, false},     {APPLY_USER, "state", state_take, false},
    {APPLY_USER, "retention", retention_take, false},   {APPLY_USER, "held", held_take, false},
    {APPLY_USER, "password", password_take, false},     {APPLY_USER, "hash", hash_take, false},
    {APPLY_ALIAS, "targets", targets_take, true},       {APPLY_SHARE, "members", apply_members_take, true},
    {APPLY_SETTING, "value", value_take, true},         {APPLY_DOMAIN, "alias_of", apply_alias_of_take, false},
    {APPLY_USER, "aliases", aliases_take, false},       {APPLY_USER, "proxy_addresses", aliases_take, false},
    {APPLY_USER, "blocked", blocked_take, false},
};
enum { FIELD_N = sizeof fields / sizeof fields[0] };

/* ---- lines ---- */

static void secret_wipe(const char *text)
{
    if (text)
        mem_wipe((void *)(uintptr_t)text, strlen(text));
}

static void item_wipe(struct apply_item *i)
{
    secret_wipe(i->password);
    secret_wipe(i->hash);
    secret_wipe(i->value); /* a smarthost's password may be in it */
}

static bool name_take(struct apply *a, struct apply_item *i, const json_t *value)
{
    char text[ADDRESS_TEXT_MAX];
    struct err_detail why;
    const char *given = json_string_value(value);
    struct slice form = slice_str(given ? given : "");
    if (i->kind != APPLY_SETTING && given) {
        form = slice_str(address_to_store(a->view, form, text));
        if (!(i->kind == APPLY_DOMAIN ? store_domain_form : store_address_form)(&a->arena, form, &form))
            form.n = 0;
    }
    i->name = arena_str(&a->arena, form);
    if (form.n == 0 && given && invisible_check(slice_str(given), INVISIBLE_LINE, given, &why) != 0)
        apply_wrong(a, i->line, "%s", why.text);
    else if (form.n == 0)
        apply_wrong(a, i->line, "%s: %s", given ? given : apply_kind_names[i->kind],
                    i->kind == APPLY_DOMAIN    ? "not a domain name"
                    : i->kind == APPLY_SETTING ? "expected the name of a setting"
                                               : "not a mail address");
    return form.n > 0;
}

static bool field_take(struct apply *a, struct apply_item *i, const char *name, const json_t *value)
{
    AUTO_BUF known = {};
    for (size_t f = 0; f < FIELD_N; f++) {
        if (fields[f].kind != i->kind)
            continue;
        if (strcmp(fields[f].name, name) == 0) {
            const char *wanted = fields[f].take(a, i, value);
            if (wanted)
                apply_wrong(a, i->line, "%s: %s: expected %s", i->name, name, wanted);
            return !wanted;
        }
        buf_printf(&known, "%s%s", buf_len(&known) ? ", " : "", fields[f].name);
    }
    if (apply_attribute_take(a, i, name, value, &known))
        return true;
    return apply_refuse(a, i->line, "%s: unknown %s field \"%s\"; valid fields: %s", i->name, apply_kind_names[i->kind],
                        name, buf_terminate(&known));
}

static bool complete(struct apply *a, const struct apply_item *i, const json_t *root)
{
    for (size_t f = 0; f < FIELD_N; f++)
        if (fields[f].kind == i->kind && fields[f].required && !json_object_get(root, fields[f].name))
            return apply_refuse(a, i->line, "%s: \"%s\" is missing", i->name, fields[f].name);
    if (i->password && i->hash)
        apply_wrong(a, i->line, "%s: specify \"password\" or \"hash\", not both", i->name);
    return !(i->password && i->hash);
}

static bool fields_take(struct apply *a, struct apply_item *i, json_t *root)
{
    JSON_EACH_MEMBER(name, value, root) {
        if (strcmp(name, apply_kind_names[i->kind]) != 0 && !field_take(a, i, name, value))
            return false;
    }
    return complete(a, i, root);
}

static bool is_first(struct apply *a, const struct apply_item *i)
{
    const struct apply_item *before = apply_find(a, i->kind, slice_str(i->name));
    if (before)
        apply_wrong_coded(a, i->line, before->kind == APPLY_ALIAS ? "alias-conflict" : NULL, NULL,
                          "%s is already declared on line %u", i->name, before->line);
    return !before;
}

/* An export lists addresses in all domains of the tenant, and a firm may bring only some. False: this one is skipped. */
static bool proxy_address_place(struct apply *a, const struct apply_item *user, struct apply_item *i)
{
    const struct slice name = slice_str(i->name), domain = domain_part(name);
    if (!a->view || apply_find(a, APPLY_DOMAIN, domain))
        return true;
    if (store_domain_place(a->view, domain) == DOMAIN_HERE &&
        (!a->importer || access_reaches(a->view, a->importer, name))) {
        i->name = arena_str(&a->arena, store_address_primary(a->view, &a->arena, name));
        return true;
    }
    buf_printf(&a->shown, "  user %s: the address %s is ignored: its domain has not been added\n", user->name, i->name);
    return false;
}

static void user_aliases_add(struct apply *a, const struct apply_item *user, const json_t *aliases, bool are_proxies)
{
    const char **targets = (const char **)arena_alloc(&a->arena, sizeof *targets);
    targets[0] = user->name;
    for (size_t n = 0; n < json_array_size(aliases); n++) {
        struct apply_item *i = arena_alloc(&a->arena, sizeof *i);
        *i = (struct apply_item){
            .kind = APPLY_ALIAS, .line = user->line, .state = -1, .targets = targets, .target_n = 1, .of_user = true};
        if (!name_take(a, i, json_array_get(aliases, n)) || (are_proxies && !proxy_address_place(a, user, i)))
            continue;
        const struct apply_item *before = apply_find(a, APPLY_ALIAS, slice_str(i->name));
        bool repeats = before && before->line == user->line; /* exports list the user's own address too */
        if (!repeats && is_first(a, i))
            apply_item_add(a, i);
    }
}

static void item_take(struct apply *a, unsigned line, enum apply_kind kind, json_t *root)
{
    struct apply_item *i = arena_alloc(&a->arena, sizeof *i);
    *i = (struct apply_item){.kind = kind, .line = line, .state = -1};
    if (name_take(a, i, json_object_get(root, apply_kind_names[kind])) && fields_take(a, i, root) && is_first(a, i)) {
        apply_item_add(a, i);
        user_aliases_add(a, i, json_object_get(root, "aliases"), false);
        user_aliases_add(a, i, json_object_get(root, "proxy_addresses"), true);
    } else {
        item_wipe(i);
    }
}

static void object_take(struct apply *a, unsigned line, json_t *root)
{
    int kind = APPLY_KINDS;
    if (a->importer && !apply_import_line_check(a, line, root))
        return;
    for (int k = 0; k < APPLY_KINDS; k++)
        if (json_object_get(root, apply_kind_names[k]))
            kind = kind == APPLY_KINDS ? k : -1;
    if (kind >= 0 && kind < APPLY_KINDS) {
        item_take(a, line, (enum apply_kind)kind, root);
    } else if (kind >= 0 && json_object_get(root, "cluster")) {
        apply_cluster_take(a, line, root);
    } else if (kind < 0 || !apply_types_read(a, line, root)) {
        AUTO_BUF keys = {};
        apply_types_list(&keys);
        apply_wrong(a, line,
                    "each line must have exactly one of \"domain\", \"user\", \"alias\", \"share\", \"setting\"%.*s",
                    (int)buf_len(&keys), (const char *)buf_slice(&keys).p);
    }
}

static void line_take(struct apply *a, unsigned line, struct slice text)
{
    json_error_t e;
    if (text.n == 0 || text.p[0] == '#')
        return;
    json_auto_t *root = json_loadb((const char *)text.p, text.n, JSON_REJECT_DUPLICATES, &e);
    if (json_is_object(root))
        object_take(a, line, root);
    else if (root)
        apply_wrong(a, line,
                    "each line must be a JSON object, such as {\"user\": \"ann@example.org\", \"quota\": \"10G\"}");
    else
        apply_wrong(a, line, "column %d: %s", e.column, e.text);
}

void apply_read(struct apply *a)
{
    struct slice rest = buf_slice(&a->text);
    for (unsigned line = 1; rest.n; line++)
        line_take(a, line, invisible_trim(split_next(&rest, '\n')));
    buf_wipe(&a->text);
}

/* ---- life ---- */

struct apply *apply_new(const char *file)
{
    struct apply *a = mem_zalloc(sizeof *a);
    a->file = mem_strdup(file);
    a->line_objects = json_array();
    a->declared = json_object();
    a->pruned = json_object();
    a->error_details = json_array();
    return a;
}

void apply_free(struct apply *a)
{
    if (!a)
        return;
    for (size_t i = 0; i < a->items.n; i++)
        item_wipe(a->items.at[i]);
    for (unsigned s = 0; s < APPLY_STEPS; s++)
        mem_free(a->changes[s].at);
    mem_free(a->items.at);
    for (unsigned kind = 0; kind < APPLY_KINDS; kind++)
        hash_table_close(&a->by_name[kind], NULL);
    buf_close(&a->lines);
    json_decref(a->line_objects);
    json_decref(a->declared);
    json_decref(a->pruned);
    json_decref(a->preview.effects);
    buf_wipe(&a->text);
    buf_close(&a->errors);
    buf_close(&a->shown);
    buf_close(&a->headings);
    json_decref(a->error_details);
    buf_wipe(&a->out);
    spool_free(&a->spool);
    arena_close(&a->arena);
    mem_free(a->file);
    mem_free(a);
}
