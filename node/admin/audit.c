/* Who changed what: each command that is more than a look, and how it ended. */
#include "node/admin/audit.h"

#include "node/admin/access/access.h"
#include "node/trace/keys.h"
#include "node/trace/trace.h"

#include <stdio.h>

enum { DENIED_ARGS_MAX = 256 }; /* bytes of the arguments in the record of a denial */

/* ---- shares ---- */

static uint64_t source_of(struct slice actor, const char *share)
{
    return note_key_text(NOTE_WORD, actor) + 3 * note_key_text(NOTE_WORD, slice_str(share));
}

/* A link runs its operations as an administrator, for whoever has it. */
static uint64_t changes_source(const struct principal *p)
{
    bool by_link = slice_istarts(slice_str(p->name), SLICE_LITERAL("link:"));
    return p->role == ROLE_ADMINISTRATOR && !by_link ? 0 : source_of(slice_str(p->name), "changes");
}

void audit_add_limited(const struct admin_host *host, struct note *n)
{
    struct trace *t = host->services->trace;
    struct note last;
    struct note_view view;
    struct note_field f;
    bool had_share = trace_has_share(t, NOTE_ADMIN, n->source);
    trace_add(t, n);
    if (!had_share || trace_has_share(t, NOTE_ADMIN, n->source))
        return;
    struct slice whole = note_end(n, 0);
    if (!note_read(&whole, &view))
        return;
    note_begin(&last, NOTE_ADMIN);
    while (note_field_next(&view.fields, &f))
        if (f.tag == NOTE_BY || f.tag == NOTE_COMMAND || f.tag == NOTE_DOMAIN)
            note_text(&last, f.tag, f.text);
    note_text(&last, NOTE_REPLY,
              SLICE_LITERAL("too many records of this kind: further ones are dropped for up to an hour"));
    trace_add(t, &last);
}

/* ---- records ---- */

/* Routes may name passwords, as "password=…". */
static struct slice secret_cut(struct slice value)
{
    static const char secret[] = "password=";
    for (size_t i = 0; i + sizeof secret - 1 <= value.n; i++)
        if (slice_istarts(slice_from(value, i), slice_str(secret)))
            return slice_first(value, i + sizeof secret - 1);
    return value;
}

/* end: the size of the note at which the arguments are cut off. */
static void value_note(struct note *n, const json_t *value, size_t end)
{
    char text[32];
    if (n->n >= end)
        return;
    if (json_is_string(value)) {
        struct slice word = secret_cut(slice_make(json_string_value(value), json_string_length(value)));
        note_text(n, NOTE_WORD, slice_first(word, end - n->n));
    } else if (json_is_integer(value)) {
        snprintf(text, sizeof text, "%lld", (long long)json_integer_value(value));
        note_text(n, NOTE_WORD, slice_str(text));
    }
    for (size_t i = 0; i < json_array_size(value); i++)
        value_note(n, json_array_get(value, i), end);
}

static void arg_note(struct note *n, const struct admin_arg *a, const json_t *value, size_t end)
{
    char option[48];
    if (!value || admin_is_secret(a->type) || a->inner || a->unaudited || json_is_false(value) || n->n >= end)
        return;
    snprintf(option, sizeof option, "--%s", a->name);
    for (char *p = option; (p = strchr(p, '_'));)
        *p = '-';
    if (!a->positional)
        note_text(n, NOTE_OPTION, slice_str(option));
    value_note(n, value, end);
}

static void begin(const struct admin_call *c, const char *command, const char *why, struct note *n)
{
    const char *given = c->request.by;
    char by[sizeof c->request.by + sizeof " as " + ADMIN_ACTOR_MAX];
    bool other = given[0] && strcmp(given, c->principal.name) != 0;
    snprintf(by, sizeof by, "%s%s%s", other ? given : "", other ? " as " : "", c->principal.name);
    note_begin(n, NOTE_ADMIN);
    n->source = c->denied ? source_of(slice_str(c->principal.name), "denials") : changes_source(&c->principal);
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

bool audit_has_room(const struct admin_call *c)
{
    return only_looks(&c->request) ||
           trace_has_share(c->host->services->trace, NOTE_ADMIN, changes_source(&c->principal));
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

static void call_record(const struct admin_call *c, const char *command, const char *why)
{
    const struct admin_request *r = &c->request;
    struct note n;
    const json_t *result = json_object_get(r->args, "audit_result"); /* words that the handler has added */
    if (only_looks(r) && !c->denied && !result)
        return;
    begin(c, command, why, &n);
    /* Before the arguments: if a domain finds no room, neither does the argument that names it. */
    struct domain_notes domains = {.note = &n};
    access_request_domains(&c->principal, r, why != NULL, domain_note, &domains);
    keys_close(&domains.seen);
    size_t end = c->denied ? n.n + DENIED_ARGS_MAX : NOTE_MAX;
    for (const struct admin_arg *a = r->verb->args; a < r->verb->args + ADMIN_ARGS_MAX && a->name; a++)
        arg_note(&n, a, json_object_get(r->args, a->name), end);
    for (size_t i = 0; i < json_array_size(result); i++)
        note_text(&n, NOTE_OPTION, slice_str(json_string_value(json_array_get(result, i))));
    if (c->denied)
        audit_add_limited(c->host, &n);
    else
        trace_add_always(c->host->services->trace, &n);
}

void admin_audit(const struct admin_call *c, const char *why)
{
    call_record(c, c->request.verb->name, why);
}

void audit_denial(const struct admin_host *host, const struct principal *p, const struct admin_verb *verb,
                  const char *command, const char *why)
{
    struct admin_call c = {.host = host, .request.verb = verb, .principal = *p, .denied = true};
    call_record(&c, command, why);
}

void audit_login_begin(struct note *n, struct slice address, const char *command)
{
    note_begin(n, NOTE_ADMIN);
    n->source = source_of(address, command);
    note_text(n, NOTE_BY, address);
    note_text(n, NOTE_COMMAND, slice_str(command));
    note_text(n, NOTE_DOMAIN, slice_from(address, slice_find(address, '@') + 1));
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
    trace_add_always(c->host->services->trace, &n);
}
