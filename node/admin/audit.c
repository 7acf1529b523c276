#include "node/admin/audit.h"

#include "base/url.h"
#include "base/url_password.h"
#include "base/clock.h"
#include "node/admin/transport.h"
#include "node/identity/access/access.h"
#include "node/identity/auth/access_record.h"
#include "node/admin/audit_rules.h"
#include "node/admin/zone_rules.h"
#include "node/core/settings/settings.h"
#include "node/core/cluster/sealed.h"
#include "node/core/trace/audit_event.h"
#include "node/core/trace/keys.h"
#include "node/core/trace/trace.h"
#include "protocol/admin/result.h"
#include "replication/dry_run.h"
#include "store/command_of.h"

#include <stdio.h>

enum {
    DENIED_ARGS_MAX = 256,                         /* bytes of the arguments in the record of a denial */
    PART_WORDS_END = NOTE_MAX - 3 * NOTE_TEXT_MAX, /* leaves room for one more word and the outcome */
    START_WAIT_MS = 3000,
    STEP_MASK = (1 << AUDIT_STEP_BITS) - 1,
};

/* ---- shares ---- */

static uint64_t source_of(struct slice actor, const char *share)
{
    return note_key_text(NOTE_WORD, actor) + 3 * note_key_text(NOTE_WORD, slice_str(share));
}

/* A link runs its operations as an administrator, for whoever has it. */
static uint64_t changes_source(const struct admin_call *c)
{
    const struct principal *p = &c->principal;
    bool by_link = slice_istarts(slice_str(p->name), SLICE_LITERAL("link:"));
    if (p->role == ROLE_ADMINISTRATOR && !by_link && !c->audit.self_service)
        return 0;
    return source_of(slice_str(p->name), audit_share_name(&c->request));
}

unsigned audit_share_wait_s(const struct admin_call *c)
{
    bool daily = c->principal.role == ROLE_USER || c->audit.self_service;
    if (!audit_share_name(&c->request))
        return 0;
    return (unsigned)((trace_audit_wait_ms(c->host->services->trace, changes_source(c), daily) + 999) / 1000);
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
    note_number(&last, NOTE_MINOR, AUDIT_MINOR);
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

static uint64_t id_new(void)
{
    uint64_t id;
    random_bytes(&id, sizeof id);
    return (id & ~(uint64_t)STEP_MASK) | 1;
}

/* The last step is left for the end of the call. */
static void id_advance(struct admin_call *c, bool is_end)
{
    if (c->audit.id == 0)
        c->audit.id = id_new();
    else if (is_end || (c->audit.id & STEP_MASK) < STEP_MASK - 1)
        c->audit.id++;
}

static void begin(const struct admin_call *c, uint64_t id, const char *command, const char *why, struct note *n)
{
    const char *given = c->request.by;
    char by[sizeof c->request.by + sizeof " as " + ADMIN_ACTOR_MAX];
    bool other = given[0] && strcmp(given, c->principal.name) != 0;
    snprintf(by, sizeof by, "%s%s%s", other ? given : "", other ? " as " : "", c->principal.name);
    note_begin(n, NOTE_ADMIN);
    n->source = c->denied ? source_of(slice_str(c->principal.name), "denials") : changes_source(c);
    note_number(n, NOTE_EVENT, id);
    note_text(n, NOTE_BY, slice_str(by));
    note_text(n, NOTE_CLIENT, slice_str(c->address));
    note_text(n, NOTE_COMMAND, slice_str(command));
    note_text(n, NOTE_REPLY, secret_cut(slice_str(why)));
    if (!access_is_confined(&c->principal)) /* see access_request_domains; the outcome may not be known yet */
        note_number(n, NOTE_IF_DONE, 1);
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

bool audit_may_have_mistyped_secret(const struct admin_request *r)
{
    const char *name = json_string_value(json_object_get(r->args, "name"));
    return strncmp(r->verb->name, "settings ", strlen("settings ")) == 0 && name &&
           (strcmp(name, "queue.routes") == 0 || strcmp(name, "queue.srs") == 0 ||
            strcmp(name, "certificates.eab") == 0);
}

/* The name of a setting with secret URLs may be mistyped, so an unknown one counts too. */
static bool is_secret_value(const struct admin_request *r, const struct admin_arg *a, bool failed)
{
    enum setting_id id;
    const char *name = json_string_value(json_object_get(r->args, "name"));
    return strncmp(r->verb->name, "settings ", strlen("settings ")) == 0 && strcmp(a->name, "name") != 0 &&
           strcmp(a->name, "record") != 0 &&
           (setting_has_secret_urls(name) || !setting_lookup(slice_str(name), &id) ||
            (failed && audit_may_have_mistyped_secret(r)));
}

static void call_describe(const struct admin_call *c, const char *command, const char *why, struct note *n)
{
    const struct admin_request *r = &c->request;
    const json_t *result = c->audit.words;
    bool failed = why && strcmp(why, AUDIT_STARTED) != 0 && strcmp(why, AUDIT_INCOMPLETE) != 0;
    begin(c, c->audit.id, command, why, n);
    /* Before the arguments: if a domain finds no room, neither does the argument that names it. */
    struct domain_notes domains = {.note = n};
    access_request_domains(&c->principal, r, failed, domain_note, &domains);
    keys_close(&domains.seen);
    size_t end = c->denied ? n->n + DENIED_ARGS_MAX : NOTE_MAX;
    for (const struct admin_arg *a = r->verb->args; a < r->verb->args + ADMIN_ARGS_MAX && a->name; a++)
        if (!is_secret_value(r, a, failed))
            arg_note(n, a, json_object_get(r->args, a->name), end);
    for (size_t i = 0; i < json_array_size(result); i++)
        note_text(n, NOTE_OPTION, slice_str(json_string_value(json_array_get(result, i))));
}

static struct note_view note_view_of(const struct admin_call *c, struct note *n)
{
    struct note_view view;
    struct slice whole = note_end(n, replication_trusted_ms(c->host->services->replication));
    ENSURE(note_read(&whole, &view));
    return view;
}

static void record_log(const struct admin_call *c, struct note *n)
{
    AUTO_ARENA arena = {};
    struct audit_record r;
    struct note_view view = note_view_of(c, n);
    audit_note_read(&view, &arena, &r);
    log_event(LOG_INFO, "audit", LOG_B("actor", r.who), LOG_B("client", r.client), LOG_B("command", r.command),
              LOG_B("outcome", r.outcome));
}

static bool shows_secret(const char *setting, struct slice value)
{
    for (struct slice word; (word = slice_word(&value)).n > 0;) {
        struct slice secret = slice_from(word, secret_cut(word).n);
        if ((secret.n > 0 && !secret_is_sealed(secret)) || url_password_find(word) < word.n ||
            (setting_has_secret_urls(setting) && url_is_http(word)))
            return true;
    }
    return false;
}

/* The command's condition guarantees that this is the value which it replaces. */
static void previous_record(const struct admin_call *c, Merlion__Command *command, struct arena *a)
{
    if (strncmp(c->request.verb->name, "settings ", strlen("settings ")) != 0 ||
        command->op_case != MERLION__COMMAND__OP_SETTINGS)
        return;
    const Merlion__Setting *s = command->settings->set[0];
    struct slice value = slice_make(s->expected.data, s->expected.len);
    if (s->has_expected && !shows_secret(s->name, value))
        audit_previous_add(command->audit, a, s->name, value);
}

void audit_propose(const struct admin_call *c, struct note *n, struct proposal *p, const Merlion__Command *command,
                   proposal_callback *done)
{
    AUTO_ARENA arena = {};
    Merlion__Command recorded = *command;
    if (n && admin_is_member(c->host)) {
        struct note_view view = note_view_of(c, n);
        recorded.audit = audit_note_pack(&view, &arena);
        previous_record(c, &recorded, &arena);
    }
    if (c->request.preview)
        recorded.time_ms = replication_time_ms(c->host->services->replication);
    proposal_prepare(p, &c->host->loop->queue, &recorded, 0, done);
    p->propose.one_zone |= zone_need_of_request(&c->request) == ZONE_NEED_ONE;
    (c->request.preview ? replication_dry_run : replication_propose)(c->host->services->replication, &p->propose);
}

/* ---- the start of a call ---- */

struct start {
    struct admin_call *call;
    admin_handler *handler;
    bool was_member;
    struct proposal proposal;
    struct trace_commit commit;
    struct note note;
};

static bool start_is_abandoned(const struct start *s)
{
    return !s->call->client || (s->was_member && !admin_is_member(s->call->host));
}

/* An operator on the node goes on without a record: the call may be the backup that rescues a failing disk. */
static void start_end(struct start *s, bool recorded)
{
    struct admin_call *c = s->call;
    admin_handler *handler = s->handler;
    bool abandoned = start_is_abandoned(s);
    mem_free(s);
    if (abandoned)
        admin_fail(c, ERR_CANCELED, NULL, "canceled: the client has disconnected, or the node is stopping");
    else if (!recorded && !c->principal.local)
        admin_fail(c, ERR_UNAVAILABLE, "see: mailctl status", "cannot write the audit log");
    else
        handler(c);
}

static void start_written(struct task *t)
{
    struct start *s = container_of(t, struct start, commit.task);
    start_end(s, !s->commit.failed);
}

static void start_write(struct start *s)
{
    const struct admin_host *host = s->call->host;
    s->commit = (struct trace_commit){.task.run = start_written, .home = &host->loop->queue, .note = &s->note};
    trace_commit(host->services->trace, &s->commit);
}

static void start_proposed(struct proposal *p, int status, const Merlion__Result *result)
{
    struct start *s = container_of(p, struct start, proposal);
    (void)result;
    if (status == 0 || start_is_abandoned(s))
        start_end(s, true);
    else
        start_write(s);
}

static void start_propose(struct start *s)
{
    const struct admin_host *host = s->call->host;
    AUTO_ARENA arena = {};
    struct note_view view = note_view_of(s->call, &s->note);
    Merlion__AuditEvent *event = audit_note_pack(&view, &arena);
    Merlion__AuditAppend op = MERLION__AUDIT_APPEND__INIT;
    op.events = &event;
    op.n_events = 1;
    Merlion__Command command = COMMAND_OF(AUDIT_APPEND, audit_append, &op);
    proposal_send(&s->proposal, host->services->replication, &host->loop->queue, &command,
                  clock_steady_ms() + START_WAIT_MS, start_proposed);
}

static void start_record(struct admin_call *c, admin_handler *handler)
{
    struct replication_now now = {0};
    struct start *s = mem_zalloc(sizeof *s);
    s->call = c;
    s->handler = handler;
    s->was_member = admin_is_member(c->host);
    id_advance(c, false);
    call_describe(c, c->request.verb->name, AUDIT_STARTED, &s->note);
    record_log(c, &s->note);
    if (s->was_member)
        replication_now(c->host->services->replication, &now);
    if (now.writable)
        start_propose(s);
    else
        start_write(s);
}

void audit_call_run(struct admin_call *c, admin_handler *handler)
{
    const struct admin_request *r = &c->request;
    if (c->client->transfer == r->verb && audit_transfer_continues(r))
        c->audit.id = c->client->transfer_id;
    c->client->transfer = NULL;
    bool has_mail = admin_is_member(c->host) || c->host->services->given_up;
    if (c->audit.id == 0 && has_mail && audit_comes_first(r))
        start_record(c, handler);
    else
        handler(c);
}

/* ---- its proposals, and its end ---- */

void audit_call_propose(struct admin_call *c, struct proposal *p, const Merlion__Command *command,
                        proposal_callback *done)
{
    struct note n;
    c->audit.more_follows = c->audit.more_follows || audit_has_steps(&c->request);
    bool wanted = audit_is_wanted(&c->request) && !(c->audit.more_follows && c->audit.id != 0);
    c->audit.state = wanted ? AUDIT_PROPOSED : AUDIT_OPEN;
    if (wanted) {
        id_advance(c, false);
        call_describe(c, c->request.verb->name, c->audit.more_follows ? AUDIT_STARTED : NULL, &n);
    }
    audit_propose(c, wanted ? &n : NULL, p, command, done);
}

void audit_call_applied(struct admin_call *c)
{
    c->audit.state = c->audit.more_follows ? AUDIT_OPEN : AUDIT_APPLIED;
    c->audit.more_follows = false;
}

void audit_access_event(const struct admin_call *c, const char *protocol, struct access_event *e)
{
    const struct principal *p = &c->principal;
    const struct credential credential = {.kind = p->login                ? CREDENTIAL_WEB_LOGIN
                                                  : c->audit.self_service ? CREDENTIAL_LOCAL_PASSWORD
                                                                          : CREDENTIAL_API_TOKEN,
                                          .account = p->account,
                                          .version = p->login};
    access_event_by(e, &credential, protocol, c->address);
    e->user = p->name;
    if (p->local)
        e->credential_kind = "local";
}

/* The access record has what users do to their own accounts. */
static void own_command_record(const struct admin_call *c, struct note *n)
{
    const struct principal *p = &c->principal;
    struct access_event e = {};
    const char *subject =
        c->request.verb->args[0].name ? admin_arg_string(&c->request, c->request.verb->args[0].name) : NULL;
    if (!p->account || (p->role != ROLE_USER && !slice_ieq(slice_str(subject), slice_str(p->name))))
        return;
    audit_access_event(c, "web", &e);
    access_record_command(c->host->services, &e, n);
}

void audit_call_end(struct admin_call *c, const char *why, const json_t *data)
{
    const struct admin_request *r = &c->request;
    struct note n;
    if (!audit_is_wanted(r) && !c->denied && c->audit.id == 0 && !c->audit.words)
        return;
    if (!why && audit_is_transfer(r) && audit_transfer_has_more(r, data)) {
        if (c->client) {
            c->client->transfer = r->verb;
            c->client->transfer_id = c->audit.id;
        }
        return;
    }
    if (admin_is_incomplete(data))
        why = AUDIT_INCOMPLETE;
    /* With the id of an earlier record, this one is replicated only if that one was not. */
    bool repeats = c->audit.state == AUDIT_PROPOSED || (c->audit.state == AUDIT_APPLIED && !why) ||
                   (why && strcmp(why, AUDIT_STARTED) == 0);
    if (c->audit.id == 0 || !repeats)
        id_advance(c, true);
    call_describe(c, r->verb->name, why, &n);
    if (c->denied) {
        audit_add_limited(c->host, &n);
        return;
    }
    if (!why)
        own_command_record(c, &n);
    record_log(c, &n);
    trace_add_always(c->host->services->trace, &n);
}

/* ---- other records ---- */

void audit_denial(const struct admin_host *host, const struct principal *p, const char *address,
                  const struct admin_verb *verb, const char *command, const char *why)
{
    struct note n;
    struct admin_call c = {.host = host, .request.verb = verb, .principal = *p, .denied = true, .audit.id = id_new()};
    (void)snprintf(c.address, sizeof c.address, "%s", address);
    call_describe(&c, command, why, &n);
    audit_add_limited(host, &n);
}

void audit_login_begin(struct note *n, struct slice address, const char *command)
{
    note_begin(n, NOTE_ADMIN);
    n->source = source_of(address, command);
    note_text(n, NOTE_BY, address);
    note_text(n, NOTE_COMMAND, slice_str(command));
    note_text(n, NOTE_DOMAIN, slice_from(address, slice_find(address, '@') + 1));
}

void audit_part_begin(const struct admin_call *c, const char *command, const char *const *words, size_t word_n,
                      struct note *part_r)
{
    begin(c, id_new(), command, NULL, part_r);
    const char *at = strcmp(c->request.verb->name, "user import") == 0 ? strrchr(words[0], '@') : NULL;
    if (at && access_covers(&c->principal, slice_str(at)))
        note_text(part_r, NOTE_DOMAIN, slice_str(at + 1));
    for (size_t i = 0; i < word_n && part_r->n < PART_WORDS_END; i++)
        note_text(part_r, NOTE_WORD, secret_cut(slice_str(words[i])));
}

void audit_part_end(const struct admin_call *c, struct note *part, const char *why)
{
    note_text(part, NOTE_REPLY, secret_cut(slice_str(why)));
    trace_add_always(c->host->services->trace, part);
}
