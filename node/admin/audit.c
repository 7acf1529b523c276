/* Who changed what: each command that is more than a look, and how it ended. */
#include "node/admin/access.h"
#include "node/admin/admin.h"
#include "node/trace/keys.h"
#include "node/trace/trace.h"

#include <stdio.h>

/* Routes may name passwords, as "password=…". */
static struct slice secret_cut(struct slice value)
{
    static const char secret[] = "password=";
    for (size_t i = 0; i + sizeof secret - 1 <= value.n; i++)
        if (slice_istarts(slice_from(value, i), slice_str(secret)))
            return slice_first(value, i + sizeof secret - 1);
    return value;
}

static void value_note(struct note *n, const json_t *value)
{
    char text[32];
    if (json_is_string(value)) {
        note_text(n, NOTE_WORD, secret_cut(slice_make(json_string_value(value), json_string_length(value))));
    } else if (json_is_integer(value)) {
        snprintf(text, sizeof text, "%lld", (long long)json_integer_value(value));
        note_text(n, NOTE_WORD, slice_str(text));
    }
    for (size_t i = 0; i < json_array_size(value); i++)
        value_note(n, json_array_get(value, i));
}

static void arg_note(struct note *n, const struct admin_arg *a, const json_t *value)
{
    char option[48];
    if (!value || admin_is_secret(a->type) || a->inner || a->unaudited || json_is_false(value))
        return;
    snprintf(option, sizeof option, "--%s", a->name);
    for (char *p = option; (p = strchr(p, '_'));)
        *p = '-';
    if (!a->positional)
        note_text(n, NOTE_OPTION, slice_str(option));
    value_note(n, value);
}

static void begin(const struct admin_call *c, const char *command, const char *why, struct note *n)
{
    const char *given = c->request.by;
    char by[sizeof c->request.by + sizeof " as " + ADMIN_ACTOR_MAX];
    bool other = given[0] && strcmp(given, c->principal.name) != 0;
    snprintf(by, sizeof by, "%s%s%s", other ? given : "", other ? " as " : "", c->principal.name);
    note_begin(n, NOTE_ADMIN);
    note_text(n, NOTE_BY, slice_str(by));
    note_text(n, NOTE_COMMAND, slice_str(command));
    note_text(n, NOTE_REPLY, secret_cut(slice_str(why)));
}

/* apply asks in steps, and one of them changes something. */
static bool only_looks(const struct admin_request *r)
{
    const char *step = json_string_value(json_object_get(r->args, "step"));
    return admin_request_only_looks(r) || (step && strcmp(step, "run") != 0);
}

struct domain_notes {
    struct note *note;
    struct keys seen;
};

static void domain_note(void *arg, struct slice domain)
{
    struct domain_notes *d = arg;
    if (keys_add(&d->seen, note_key_domain(domain)))
        note_text(d->note, NOTE_DOMAIN, domain);
}

void admin_audit(const struct admin_call *c, const char *why)
{
    const struct admin_request *r = &c->request;
    struct note n;
    const json_t *result = json_object_get(r->args, "audit_result"); /* words that the handler has added */
    if (only_looks(r) && !c->denied && !result)
        return;
    begin(c, r->verb->name, why, &n);
    /* Before the arguments: if a domain finds no room, neither does the argument that names it. */
    struct domain_notes domains = {.note = &n};
    access_request_domains(&c->principal, r, why != NULL, domain_note, &domains);
    keys_close(&domains.seen);
    for (const struct admin_arg *a = r->verb->args; a < r->verb->args + ADMIN_ARGS_MAX && a->name; a++)
        arg_note(&n, a, json_object_get(r->args, a->name));
    for (size_t i = 0; i < json_array_size(result); i++)
        note_text(&n, NOTE_OPTION, slice_str(json_string_value(json_array_get(result, i))));
    trace_add(c->host->services->trace, &n);
}

void admin_audit_part(const struct admin_call *c, const char *command, const char *const *words, size_t word_n,
                      const char *why)
{
    struct note n;
    begin(c, command, why, &n);
    const char *at = strcmp(c->request.verb->name, "user import") == 0 ? strrchr(words[0], '@') : NULL;
    if (at && (!why || access_is_confined(&c->principal)) && access_covers(&c->principal, slice_str(at)))
        note_text(&n, NOTE_DOMAIN, slice_str(at + 1));
    for (size_t i = 0; i < word_n; i++)
        note_text(&n, NOTE_WORD, secret_cut(slice_str(words[i])));
    trace_add(c->host->services->trace, &n);
}
