/* Sieve scripts in an accounts file: {"script": NAME, "owner": OWNER, "role": ROLE, "text": TEXT}. A script that is not
 * valid UTF-8 has "base64" instead of "text". */
#include "base/base64.h"
#include "base/json.h"
#include "base/utf8.h"
#include "node/admin/bulk/apply_type.h"
#include "node/admin/common/commands.h"
#include "node/admin/sieve/script_owner.h"
#include "protocol/sieve/sieve.h"
#include "store/binary.h"
#include "store/revocations.h"

#include <stdio.h>

enum { WHAT_MAX = STORE_SCRIPT_NAME_MAX + 32 };

struct declared {
    const char *owner, *name;
    struct slice text;
    enum script_role role;
    bool has_text, has_role;
};

/* ---- commands ---- */

/* NULL: the owner is gone. */
static Merlion__ScriptOwner *owner_build(const struct apply_change *change, struct store_view *v, struct arena *arena)
{
    struct named_owner *owner = arena_alloc(arena, sizeof *owner);
    Merlion__ScriptOwner *encoded = arena_alloc(arena, sizeof *encoded);
    if (script_owner_find(v, change->subject, owner) != 0)
        return NULL;
    *encoded = script_owner_encode(owner);
    return encoded;
}

static Merlion__Command *put_command(const struct apply_change *change, struct store_view *v, struct arena *arena)
{
    const struct declared *d = change->data;
    Merlion__Command *command = command_new(arena, MERLION__COMMAND__OP_SCRIPT_PUT);
    Merlion__ScriptPut *op = command->script_put = PROTO_NEW(arena, ScriptPut, script_put);

    op->owner = owner_build(change, v, arena);
    op->name = (char *)d->name;
    op->text = (ProtobufCBinaryData){d->text.n, (uint8_t *)d->text.p};
    op->role = (Merlion__ScriptRole)d->role;
    return op->owner ? command : NULL;
}

/* An empty name takes the role from whichever script has it. */
static Merlion__Command *activate_command(const struct apply_change *change, struct store_view *v, struct arena *arena)
{
    const struct declared *d = change->data;
    Merlion__Command *command = command_new(arena, MERLION__COMMAND__OP_SCRIPT_ACTIVATE);
    Merlion__ScriptActivate *op = command->script_activate = PROTO_NEW(arena, ScriptActivate, script_activate);

    op->owner = owner_build(change, v, arena);
    op->name = (char *)d->name;
    op->role = (Merlion__ScriptRole)d->role;
    return op->owner ? command : NULL;
}

static Merlion__Command *delete_command(const struct apply_change *change, struct store_view *v, struct arena *arena)
{
    Merlion__Command *command = command_new(arena, MERLION__COMMAND__OP_SCRIPT_DELETE);
    Merlion__ScriptDelete *op = command->script_delete = PROTO_NEW(arena, ScriptDelete, script_delete);

    op->owner = owner_build(change, v, arena);
    op->name = (char *)change->detail;
    op->even_active = true;
    return op->owner ? command : NULL;
}

/* ---- a line ---- */

static const char *script_what(struct slice name, char out[WHAT_MAX])
{
    snprintf(out, WHAT_MAX, "the script \"%.*s\"", (int)name.n, (const char *)name.p);
    return out;
}

/* These return NULL, or the problem. */
static const char *role_take(const struct apply_line *line, struct declared *d)
{
    const char *role = json_get_string(line->object, "role");
    bool is_user = strchr(d->owner, '@') != NULL;

    for (enum script_role r = SCRIPT_INACTIVE; role && r <= SCRIPT_AFTER; r++)
        if (strcmp(role, script_role_names[r]) == 0 && (r == SCRIPT_INACTIVE || (r == SCRIPT_ACTIVE) == is_user)) {
            d->role = r;
            d->has_role = true;
        }
    if (!role || d->has_role)
        return NULL;
    return is_user ? "role: expected \"active\" or \"none\"" : "role: expected \"before\", \"after\" or \"none\"";
}

static const char *text_take(struct apply *a, const struct apply_line *line, struct declared *d)
{
    const char *text = json_get_string(line->object, "text"), *encoded = json_get_string(line->object, "base64");
    AUTO_BUF decoded = {};

    d->has_text = text || encoded;
    d->text = slice_str(text);
    if (!encoded)
        return NULL;
    if (text)
        return "specify \"text\" or \"base64\", not both";
    int rc = base64_decode(slice_str(encoded), STORE_SCRIPT_MAX, &decoded);
    d->text = arena_copy(&a->arena, buf_slice(&decoded));
    return rc == 0 ? NULL : "base64: expected up to 1 MiB in base64";
}

/* False: the error is recorded. */
static bool line_take(struct apply *a, struct store_view *v, const struct apply_line *line, struct declared *d)
{
    const char *owner = json_get_string(line->object, "owner");
    char name[STORE_SCRIPT_NAME_MAX + 1], what[WHAT_MAX], role[32];

    d->owner = strcmp(owner, SCRIPT_OWNER_CLUSTER_NAME) == 0 ? owner
               : strchr(owner, '@')                          ? apply_line_user(a, v, line, owner)
                                                             : apply_line_domain(a, v, line, owner);
    if (!d->owner)
        return false;
    const char *problem = script_name_normalize(line->name, name) ? role_take(line, d) : "not a valid script name";
    problem = problem ? problem : text_take(a, line, d);
    if (problem)
        return apply_refuse(a, line->number, "script \"%s\" of %s: %s", line->name, d->owner, problem);
    d->name = arena_str(&a->arena, slice_str(name));
    snprintf(role, sizeof role, "the %s script", script_role_names[d->role]);
    return apply_line_declare(a, line, script_what(slice_str(name), what), d->owner) &&
           (d->role == SCRIPT_INACTIVE || apply_line_declare(a, line, role, d->owner));
}

/* False: the error is recorded. Limits that only several lines together exceed are left to the state machine. */
static bool text_check(struct apply *a, const struct apply_line *line, const struct declared *d,
                       const struct store_sieve *s)
{
    struct sieve_script *script;
    struct sieve_error error;
    const char *why = "\"text\" is missing";

    if (!d->has_text || store_script_room(s, slice_str(d->name), d->text.n, &why) != 0)
        return apply_refuse(a, line->number, "script \"%s\" of %s: %s", d->name, d->owner, why);
    int rc = sieve_compile(d->text, &script, &error);
    sieve_script_unref(&script);
    if (rc != 0)
        apply_wrong(a, line->number, "script \"%s\" of %s: line %u, column %u: %s", d->name, d->owner, error.line,
                    error.column, error.text);
    return rc == 0;
}

static void deactivation_plan(struct apply *a, struct apply_change change, enum script_role role)
{
    struct declared *nobody = arena_alloc(&a->arena, sizeof *nobody);
    *nobody = (struct declared){.name = "", .role = role};
    change.verb = "sieve deactivate";
    change.first = true; /* another line may give the role to another script */
    change.command = activate_command;
    change.data = nobody;
    apply_change_add(a, &change, "~ script \"%s\" of %s: role %s -> none", change.detail, change.subject,
                     script_role_names[role]);
}

static void script_plan(struct apply *a, struct store_view *v, const struct apply_line *line)
{
    struct declared *d = arena_alloc(&a->arena, sizeof *d);
    struct named_owner owner;
    struct store_sieve s = {0};
    struct store_script is = {0};
    struct slice text = {0};

    if (!line_take(a, v, line, d))
        return;
    bool exists = script_owner_find(v, d->owner, &owner) == 0 && store_sieve_get(v, &owner.id, &s) == 0 &&
                  store_script_find(&s, slice_str(d->name), &is) == 0 && store_script_text(v, is.version, &text) == 0;
    bool puts = !exists || (d->has_text && !slice_eq(text, d->text));
    enum script_role was = exists ? is.role : SCRIPT_INACTIVE;
    bool activates = d->role != SCRIPT_INACTIVE && d->role != was;
    const struct apply_change change = {.verb = puts ? "sieve put" : "sieve activate",
                                        .subject = d->owner,
                                        .detail = d->name,
                                        .line = line->number,
                                        .command = puts ? put_command : activate_command,
                                        .data = d};
    if ((puts || activates) && (d->has_role ? d->role : was) == SCRIPT_ACTIVE &&
        store_is_revoked(v, slice_str(d->owner), grant_digest("script", d->has_text ? d->text : text)) &&
        apply_withhold(a, d->owner, "sieve put", "the script \"%s\", which sends mail elsewhere and was turned off",
                       d->name))
        return;
    if (puts && !text_check(a, line, d, &s))
        return;
    if (d->has_role && d->role == SCRIPT_INACTIVE && was != SCRIPT_INACTIVE)
        deactivation_plan(a, change, was);
    if (puts)
        apply_change_add(a, &change, "%c script \"%s\" of %s: %s%zu bytes%s%s", exists ? '~' : '+', d->name, d->owner,
                         exists ? "new text, " : "", d->text.n, activates ? ", role " : "",
                         activates ? script_role_names[d->role] : "");
    else if (activates)
        apply_change_add(a, &change, "~ script \"%s\" of %s: role %s -> %s", d->name, d->owner, script_role_names[was],
                         script_role_names[d->role]);
}

/* ---- all scripts ---- */

/* Users' scripts are theirs, like their mail, so they are never pruned. Accounts come last. */
static bool owner_prune(void *arg, const struct store_sieve *s)
{
    const struct apply_walk *w = arg;
    struct store_script script;
    char what[WHAT_MAX];

    if (s->owner.kind == SCRIPT_OWNER_ACCOUNT)
        return false;
    struct slice owner = script_owner_name(w->v, &s->owner);
    for (struct slice rest = s->scripts; store_script_next(&rest, &script);) {
        if (apply_is_declared(w->a, script_what(script.name, what), owner))
            continue;
        const struct apply_change change = {.verb = "sieve delete",
                                            .subject = arena_str(&w->a->arena, owner),
                                            .detail = arena_str(&w->a->arena, script.name),
                                            .first = true,
                                            .pruned = "script",
                                            .command = delete_command};
        apply_change_add(w->a, &change, "- script \"%s\" of %s", change.detail, change.subject);
    }
    return true;
}

static void scripts_prune(struct apply *a, struct store_view *v)
{
    store_sieve_each(v, NULL, owner_prune, &(struct apply_walk){a, v});
}

static bool owner_write(void *arg, const struct store_sieve *s)
{
    const struct apply_walk *w = arg;
    struct slice owner = script_owner_name(w->v, &s->owner), text;
    struct store_script script;

    for (struct slice rest = s->scripts; store_script_next(&rest, &script);) {
        AUTO_BUF encoded = {};
        if (store_script_text(w->v, script.version, &text) != 0)
            continue;
        bool is_text = utf8_valid(text) && slice_find(text, 0) == text.n;
        if (!is_text)
            base64_encode(text, &encoded);
        apply_line_write(w->a,
                         json_pack("{s:o, s:o, s:s, s:o}", "script", admin_text(script.name), "owner",
                                   admin_text(owner), "role", script_role_names[script.role],
                                   is_text ? "text" : "base64", admin_text(is_text ? text : buf_slice(&encoded))));
    }
    return true;
}

static void scripts_write(struct apply *a, struct store_view *v)
{
    store_sieve_each(v, NULL, owner_write, &(struct apply_walk){a, v});
}

static const struct apply_field fields[] = {{"owner", JSON_STRING, true},
                                            {"role", JSON_STRING, false},
                                            {"text", JSON_STRING, false},
                                            {"base64", JSON_STRING, false},
                                            {0}};

const struct apply_type apply_script_type = {"script", fields, script_plan, scripts_prune, scripts_write};
