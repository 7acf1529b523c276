#include "node/admin/bulk/apply_attributes.h"

#include "base/arena_take.h"
#include "base/json.h"
#include "base/json_string.h"
#include "node/admin/bulk/apply_record.h"
#include "node/admin/bulk/apply_type.h"
#include "node/admin/bulk/attribute_fields.h"
#include "node/admin/directory/directory.h"
#include "node/identity/auth/app_password.h"
#include "node/identity/auth/networks.h"
#include "node/identity/auth/session_credential.h"
#include "node/identity/auth/web_login.h"
#include "store/attribute_value.h"
#include "store/domain_limits.h"
#include "store/revocations.h"

#include <stdlib.h>

enum { ENTRIES_SHOWN = 5, VALUE_SHOWN = 300, COMMAND_BYTES = 512 * 1024 };

/* By enum apply_kind. The cluster's line has APPLY_KINDS. */
static const struct {
    unsigned scope;
    const char *verb;
} kinds[APPLY_KINDS + 1] = {[APPLY_DOMAIN] = {SCOPE_DOMAIN, "domain set"},
                            [APPLY_USER] = {SCOPE_USER, "user set"},
                            [APPLY_ALIAS] = {SCOPE_ALIAS, "alias set"},
                            [APPLY_KINDS] = {SCOPE_CLUSTER, "cluster set"}};

static json_t *value_json(const struct attribute_field *f, struct slice stored)
{
    return f->value_write ? f->value_write(stored) : admin_text(stored);
}

/* ---- reading ---- */

bool apply_attribute_take(struct apply *a, struct apply_item *i, const char *name, const json_t *value,
                          struct buf *known)
{
    for (const struct attribute_field *f = attribute_fields; f->name; f++) {
        if (!(f->owners & kinds[i->kind].scope))
            continue;
        if (strcmp(f->name, name) != 0) {
            buf_printf(known, "%s%s", buf_len(known) ? ", " : "", f->name);
            continue;
        }
        if (!i->attributes) {
            i->attributes = json_object();
            json_array_append_new(a->line_objects, i->attributes);
        }
        json_object_set(i->attributes, name, (json_t *)value);
        return true;
    }
    return false;
}

void apply_cluster_take(struct apply *a, unsigned line, json_t *object)
{
    if (a->cluster) {
        apply_wrong(a, line, "the cluster is already declared on line %u", a->cluster->line);
        return;
    }
    a->cluster = arena_alloc(&a->arena, sizeof *a->cluster);
    *a->cluster = (struct apply_item){.kind = APPLY_KINDS, .line = line, .name = "cluster"};
    JSON_EACH_MEMBER(name, value, object) {
        AUTO_BUF known = {};
        if (strcmp(name, "cluster") == 0) {
            if (!json_is_true(value))
                apply_wrong(a, line, "cluster: expected true");
        } else if (!apply_attribute_take(a, a->cluster, name, value, &known)) {
            apply_wrong(a, line, "unknown cluster field \"%s\"; valid fields: %s", name, buf_terminate(&known));
        }
    }
}

/* ---- what a field declares ---- */

struct edit {
    struct slice name, value;
};

struct field_plan {
    struct apply *a;
    struct store_view *v;
    struct apply_item *item;
    const struct attribute_field *field;
    json_t *wanted;   /* values by attribute name, both as they are stored: not UTF-8 */
    bool has_values;  /* the field is neither null nor empty */
    struct buf edits; /* struct edit */
};

/* entry NULL: the field has a single value. False: the error is recorded. */
static bool wanted_add(struct field_plan *p, const char *entry, const json_t *given)
{
    const struct attribute_field *f = p->field;
    AUTO_BUF name = {};
    AUTO_BUF value = {};
    buf_append_str(&name, f->attribute);
    const char *expected = entry ? f->entry_read(entry, &name) : NULL;
    if (!f->value_read)
        buf_append_str(&value, ATTRIBUTE_LISTED);
    else if (!expected && !json_is_null(given))
        expected = f->value_read(given, &value);
    if (!expected && (buf_len(&name) > ATTRIBUTE_NAME_MAX || buf_len(&value) > ATTRIBUTE_VALUE_MAX))
        expected = "a shorter value";
    if (expected)
        apply_wrong(p->a, p->item->line, "%s: %s: %.200s%sexpected %s", p->item->name, f->name, entry ? entry : "",
                    entry ? ": " : "", expected);
    else if (buf_len(&value))
        json_object_set_new_nocheck(p->wanted, buf_terminate(&name),
                                    json_stringn_nocheck((const char *)buf_slice(&value).p, buf_len(&value)));
    return !expected;
}

static bool form_refuse(struct field_plan *p)
{
    return apply_refuse(p->a, p->item->line, "%s: %s: expected %s", p->item->name, p->field->name,
                        p->field->value_read ? "an object" : "a list of strings");
}

static bool wanted_read(struct field_plan *p, json_t *given)
{
    const struct attribute_field *f = p->field;
    if (!f->entry_read)
        return wanted_add(p, NULL, given);
    if (!json_is_null(given) && json_typeof(given) != (f->value_read ? JSON_OBJECT : JSON_ARRAY))
        return form_refuse(p);
    for (size_t n = 0; n < json_array_size(given); n++) {
        const char *entry = json_string_value(json_array_get(given, n));
        if (entry ? !wanted_add(p, entry, NULL) : !form_refuse(p))
            return false;
    }
    JSON_EACH_MEMBER(key, value, given)
        if (!wanted_add(p, key, value))
            return false;
    if (f->entries_max == 0 || json_object_size(p->wanted) <= f->entries_max)
        return true;
    return apply_refuse(p->a, p->item->line, "%s: %s: expected at most %u entries", p->item->name, f->name,
                        f->entries_max);
}

/* ---- its difference from the state ---- */

static struct slice app_passwords_filter(struct field_plan *p, struct slice value)
{
    struct app_passwords list;
    struct buf kept = {};
    unsigned n = 0;
    (void)app_passwords_decode(value, &list);
    for (const struct app_password *one = list.all; one < list.all + list.n; one++)
        if (!store_is_revoked(p->v, slice_str(p->item->name),
                              grant_digest(APP_PASSWORDS_ATTRIBUTE, slice_make(one->hash.b, sizeof one->hash.b))) ||
            !apply_withhold(p->a, p->item->name, "user app-password add", "the app password \"%s\", which was revoked",
                            one->name))
            list.all[n++] = *one;
    list.n = n;
    app_passwords_encode(&list, &kept);
    return arena_take(&p->a->arena, &kept);
}

/* An export has no null and no empty object, so a field without any value is a deliberate order. */
static bool is_withheld(struct field_plan *p, struct slice name, struct slice present, struct slice value)
{
    const struct attribute_field *f = p->field;
    const char *attribute = arena_str(&p->a->arena, name);
    return f->loosens && f->loosens(present, value) &&
           (value.n ? store_is_revoked(p->v, slice_str(p->item->name), grant_digest(attribute, value))
                    : p->has_values) &&
           apply_withhold(p->a, p->item->name, f->command, "the change of \"%s\"%s%s, which allows more than now",
                          f->name, f->entry_read ? " for " : "", attribute + strlen(f->attribute));
}

static void edit_add(struct field_plan *p, struct slice name, struct slice present, struct slice value)
{
    if (slice_eq(name, SLICE_LITERAL(APP_PASSWORDS_ATTRIBUTE)))
        value = app_passwords_filter(p, value);
    if (slice_eq(present, value) || is_withheld(p, name, present, value))
        return;
    if (slice_eq(name, SLICE_LITERAL(NETWORKS_ATTRIBUTE)))
        p->item->networks = arena_copy(&p->a->arena, value);
    struct edit e = {arena_copy(&p->a->arena, name), arena_copy(&p->a->arena, value)};
    buf_append(&p->edits, &e, sizeof e);
}

/* Plans the removal of what is not wanted, and takes what is there already out of `wanted`. */
static bool stored_compare(void *arg, struct slice name, struct slice value)
{
    struct field_plan *p = arg;
    AUTO_FREE char *key = mem_strndup(name);
    const json_t *wanted = json_object_get(p->wanted, key);
    if (!wanted)
        edit_add(p, name, value, SLICE_LITERAL(""));
    else if (slice_eq(json_slice(wanted), value))
        json_object_del(p->wanted, key);
    return true;
}

static void edits_find(struct field_plan *p, struct store_view *v)
{
    struct admin_scope scope;
    struct slice value;
    struct slice attribute = slice_str(p->field->attribute);
    bool exists = admin_scope_parse(v, p->item->name, kinds[p->item->kind].scope, &scope, nullptr) == 0;
    p->has_values = json_object_size(p->wanted) > 0;
    if (exists && p->field->entry_read)
        store_attribute_each(v, scope.owner, attribute, SLICE_LITERAL(""), stored_compare, p);
    else if (exists && store_attribute_get(v, scope.owner, attribute, &value) == 0)
        stored_compare(p, attribute, value);
    JSON_EACH_MEMBER(key, given_value, p->wanted)
        edit_add(p, slice_str(key), exists ? attribute_value(v, scope.owner, key) : SLICE_LITERAL(""),
                 json_slice(given_value));
    const struct edit *edits = (const struct edit *)buf_slice(&p->edits).p;
    for (size_t i = 0; exists && i < buf_slice(&p->edits).n / sizeof *edits; i++)
        preview_attribute(&p->a->preview, &(struct attribute_edit){scope.owner, edits[i].name, edits[i].value});
}

/* ---- commands ---- */

struct chunk {
    unsigned scope;
    bool notify;
    const struct edit *edits;
    size_t n;
};

static Merlion__Command *chunk_command(const struct apply_change *change, struct store_view *v, struct arena *arena)
{
    const struct chunk *chunk = change->data;
    struct admin_scope scope;
    if (admin_scope_parse(v, change->subject, chunk->scope, &scope, nullptr))
        return NULL;
    Merlion__Command *command = arena_alloc(arena, sizeof *command);
    Merlion__AttributesSet *set = attributes_command(arena, command);
    set->notify = chunk->notify;
    for (size_t i = 0; i < chunk->n; i++)
        attributes_command_add(arena, set, scope.owner, chunk->edits[i].name, chunk->edits[i].value);
    if (slice_eq(chunk->edits[0].name, SLICE_LITERAL(DOMAIN_SUSPENDED)) && chunk->edits[0].value.n)
        web_logins_end_domain(arena, set, scope.owner);
    return command;
}

static void edit_describe(const struct attribute_field *f, const struct edit *e, struct buf *out)
{
    if (f->entry_read) {
        buf_append_str(out, e->value.n ? " +" : " -");
        admin_text_append(out, slice_from(e->name, strlen(f->attribute)));
    } else if (e->value.n == 0) {
        buf_append_str(out, " removed");
    }
    if (e->value.n && f->secret)
        buf_append_str(out, " changed");
    if (e->value.n == 0 || !f->value_read || f->secret)
        return;
    json_auto_t *value = value_json(f, e->value);
    char *text = json_is_string(value) ? NULL : json_dumps(value, JSON_ENCODE_ANY);
    buf_append_byte(out, f->entry_read ? '=' : ' ');
    admin_text_append(out, slice_first(text ? slice_str(text) : json_slice(value), VALUE_SHOWN));
    free(text);
}

static void chunk_add(struct field_plan *p, const struct edit *edits, size_t n)
{
    struct arena *arena = &p->a->arena;
    struct chunk *chunk = arena_alloc(arena, sizeof *chunk);
    AUTO_BUF text = {};
    *chunk = (struct chunk){kinds[p->item->kind].scope, p->field->notify,
                            (const struct edit *)arena_copy(arena, slice_make(edits, n * sizeof *edits)).p, n};
    buf_append_str(&text, p->field->name);
    for (size_t i = 0; i < n && i < ENTRIES_SHOWN; i++)
        edit_describe(p->field, &edits[i], &text);
    if (n > ENTRIES_SHOWN)
        buf_printf(&text, " and %zu more", n - ENTRIES_SHOWN);
    const struct apply_change change = {.verb = kinds[p->item->kind].verb,
                                        .subject = p->item->name,
                                        .detail = arena_str(arena, buf_slice(&text)),
                                        .line = p->item->line,
                                        .first = edits[0].value.n == 0, /* removals make room */
                                        .before_users = p->field->before_users,
                                        .command = chunk_command,
                                        .data = chunk};
    if (p->item->kind == APPLY_KINDS)
        buf_printf(&p->a->shown, "~ %s:", change.subject);
    else
        apply_heading_add(p->a, false, p->item->kind, change.subject);
    apply_change_add(p->a, &change, " %s", change.detail);
}

static void chunks_add(struct field_plan *p)
{
    struct slice all = buf_slice(&p->edits);
    const struct edit *edits = (const struct edit *)all.p;
    size_t n = all.n / sizeof *edits;
    for (size_t first = 0, end = 0; first < n; first = end) {
        for (size_t bytes = 0; end < n && end - first < ATTRIBUTE_CHANGES_MAX && bytes < COMMAND_BYTES; end++)
            bytes += edits[end].value.n;
        chunk_add(p, edits + first, end - first);
    }
}

static bool objection_show(struct field_plan *p, struct store_view *v)
{
    const struct attribute_field *f = p->field;
    const json_t *wanted = json_object_get(p->wanted, f->attribute);
    struct store_account account;
    if (!f->objection || !wanted || store_account_find(v, slice_str(p->item->name), &account) != 0)
        return false;
    const char *why = f->objection(v, &account, json_slice(wanted));
    if (why)
        buf_printf(&p->a->shown, "  user %s: \"%s\" is ignored: %s\n", p->item->name, f->name, why);
    p->a->ignored += why != NULL;
    return why != NULL;
}

static Merlion__Command *password_end_command(const struct apply_change *change, struct store_view *v,
                                              struct arena *arena)
{
    struct store_account a;
    return store_account_find(v, slice_str(change->subject), &a) ? nullptr : directory_password_end(arena, &a);
}

/* As `directory remove` does. */
static bool password_end_plan(void *arg, const struct store_account *a)
{
    const struct field_plan *p = arg;
    if (!account_uses_directory(p->v, a, nullptr))
        return true;
    const struct apply_change change = {.verb = "user passwd",
                                        .subject = arena_str(&p->a->arena, a->address),
                                        .line = p->item->line,
                                        .before_users = true,
                                        .command = password_end_command};
    apply_change_add(p->a, &change, "~ user %s: has no password without the directory", change.subject);
    return true;
}

static void field_plan(struct field_plan *p, struct store_view *v, json_t *given)
{
    if (!wanted_read(p, given) || objection_show(p, v))
        return;
    edits_find(p, v);
    if (buf_len(&p->edits) > 0 && !p->has_values && strcmp(p->field->attribute, ATTRIBUTE_LDAP) == 0)
        store_account_each(v, slice_str(p->item->name), SLICE_LITERAL(""), password_end_plan, p);
    chunks_add(p);
}

void apply_attributes_plan(struct apply *a, struct store_view *v)
{
    for (const struct attribute_field *f = attribute_fields; f->name; f++) {
        for (size_t n = 0; n <= a->items.n; n++) {
            struct apply_item *item = n < a->items.n ? a->items.at[n] : a->cluster;
            json_t *given = item ? json_object_get(item->attributes, f->name) : NULL;
            if (!given)
                continue;
            struct field_plan p = {.a = a, .v = v, .item = item, .field = f, .wanted = json_object()};
            field_plan(&p, v, given);
            json_decref(p.wanted);
            buf_close(&p.edits);
        }
    }
}

/* ---- export ---- */

struct listing {
    const struct attribute_field *field;
    json_t *entries;
};

static bool entry_write(void *arg, struct slice name, struct slice value)
{
    const struct listing *l = arg;
    json_auto_t *entry = admin_text(slice_from(name, strlen(l->field->attribute)));
    if (l->field->value_read)
        json_object_set_new(l->entries, json_string_value(entry), value_json(l->field, value));
    else
        json_array_append(l->entries, entry);
    return true;
}

static void field_write(struct store_view *v, struct attribute_owner owner, const struct attribute_field *f,
                        json_t *line)
{
    struct slice value;
    if (!f->entry_read) {
        if (store_attribute_get(v, owner, slice_str(f->attribute), &value) == 0)
            json_object_set_new(line, f->name, value_json(f, value));
        return;
    }
    struct listing l = {f, f->value_read ? json_object() : json_array()};
    store_attribute_each(v, owner, slice_str(f->attribute), SLICE_LITERAL(""), entry_write, &l);
    if (json_object_size(l.entries) + json_array_size(l.entries) > 0)
        json_object_set(line, f->name, l.entries);
    json_decref(l.entries);
}

json_t *apply_attributes_write(struct store_view *v, struct attribute_owner owner, bool hashes, json_t *line)
{
    if (store_attribute_count(v, owner) == 0)
        return line;
    for (const struct attribute_field *f = attribute_fields; f->name; f++)
        if ((f->owners & 1U << owner.kind) && (hashes || !f->secret))
            field_write(v, owner, f, line);
    return line;
}
