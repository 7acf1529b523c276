/* mailctl audit: asks all nodes for their notes, then reads the replicated log in steps on the compute pool. Main loop. */
#include "node/admin/audit/access_trace.h"
#include "node/admin/audit/query.h"
#include "node/admin/audit/records.h"
#include "node/admin/audit/steps.h"
#include "node/admin/common/moment.h"
#include "node/admin/steps.h"
#include "node/core/trace/audit_event.h"
#include "protocol/admin/former_names.h"

enum { WAIT_MS = 20000, QUERIES = 0x6175 /* one thread for all */ };

struct audit_flow {
    struct question question;
    struct trail *trail;
    struct audit_query query;
    json_t *answer;
};

static bool has_words(const char *name, struct slice words)
{
    for (struct slice rest = slice_str(name); rest.n > 0; rest = slice_from(rest, slice_find(rest, ' ') + 1))
        if (slice_istarts(rest, words) && (rest.n == words.n || rest.p[words.n] == ' '))
            return true;
    return false;
}

static void command_add(struct keys *keys, const char *name)
{
    keys_add(keys, note_key_by_command());
    keys_add(keys, note_key_text(NOTE_COMMAND, slice_str(name)));
}

/* The commands that have these words in their name, such as "purge" or "mail purge". Older records have former names. */
static void commands_add(struct keys *keys, struct slice words)
{
    for (size_t i = 0; i < admin_verb_n; i++)
        if (has_words(admin_verbs[i].name, words))
            command_add(keys, admin_verbs[i].name);
    for (const struct admin_former_name *f = admin_former_names; f->name; f++)
        if (has_words(f->name, words) || has_words(f->former, words))
            command_add(keys, f->former);
}

static void term_add(struct audit_flow *f, struct slice word)
{
    struct keys *for_notes = trail_word(f->trail);
    struct keys *for_records = &f->query.terms[f->query.term_n++];
    uint64_t key = note_key_text(NOTE_WORD, word);
    keys_add(for_notes, key);
    keys_add(for_records, key);
    commands_add(for_notes, word);
    commands_add(for_records, word);
    if (audit_shows_detail(f->query.principal))
        keys_add(for_records, audit_detail_key(key));
}

static void notes_take(struct audit_flow *f, struct store_view *v)
{
    struct question *q = &f->question;
    const struct trail_step *steps;
    for (unsigned i = 0; i < q->answer_n; i++) {
        if (q->answers[i].heard)
            trail_take(f->trail, q->answers[i].node, buf_slice(&q->answers[i].bytes));
        else if (q->without_n < REPLICATION_MEMBERS_MAX)
            q->without[q->without_n++] = q->answers[i].node;
    }
    for (size_t i = 0, n = trail_steps(f->trail, &steps); i < n; i++)
        audit_query_note(&f->query, v, &steps[i]);
}

static json_t *answer_of(struct audit_flow *f, struct store_view *v)
{
    bool more;
    json_t *rows = audit_query_rows(&f->query, &more);
    json_t *silent = json_array();
    json_t *notes = json_array();
    for (unsigned i = 0; i < f->question.without_n; i++)
        json_array_append_new(silent, admin_node_name(v, f->question.without[i]));
    steps_gaps_say(f->trail, v, notes);
    if (json_array_size(silent) > 0)
        json_array_append_new(
            notes,
            json_string("Nodes that did not respond may have records that are not replicated yet, and not shown."));
    if (json_array_size(rows) == 0 && json_array_size(notes) == 0)
        json_array_append_new(notes, json_string("No matching command found in the audit log."));
    if (more || (trail_has_more(f->trail) && json_array_size(rows) > 0))
        json_array_append_new(notes, json_string(STEPS_MORE_NOTE));
    return json_pack("{s:o, s:o, s:o}", "silent", silent, "commands", rows, "notes", notes);
}

static bool step_run(void *arg, struct store_view *v)
{
    struct audit_flow *f = arg;
    if (f->query.below == 0)
        notes_take(f, v);
    if (audit_query_step(&f->query, v))
        return true;
    f->answer = answer_of(f, v);
    return false;
}

static int nodes_ask(struct admin_call *c, struct audit_flow *f)
{
    struct search_query q;
    f->question = (struct question){.kind = QUESTION_TRACE, .wait_ms = WAIT_MS, .about_users = true};
    ENSURE(trail_next(f->trail, &q));
    search_query_write(&q, &f->question.ask);
    search_query_close(&q);
    return admin_ask(c, &f->question);
}

ADMIN_COROUTINE(audit_show)
{
    const char *words[SEARCH_TERMS_MAX + 1];
    size_t n = admin_arg_list(&c->request, "what", words, SEARCH_TERMS_MAX + 1);
    struct trail_config config = {.until_ms = INT64_MAX, .audit = true};
    bool confined = access_is_confined(&c->principal); /* its domains are a term */
    if (n + confined > SEARCH_TERMS_MAX) {
        admin_fail(c, ERR_INVALID, NULL, "at most %d search terms are allowed", SEARCH_TERMS_MAX - confined);
        return;
    }
    struct store_view *v = admin_times(c, &config.since_ms, &config.until_ms) ? admin_view(c) : NULL;
    if (!v)
        return;
    struct audit_flow f = {.trail = trail_new(&config)};
    f.query =
        (struct audit_query){.principal = &c->principal, .since_ms = config.since_ms, .until_ms = config.until_ms};
    f.query.who = slice_str(admin_arg_string(&c->request, "who"));
    for (size_t i = 0; i < n; i++)
        term_add(&f, slice_str(words[i]));
    if (confined)
        access_trace_term(v, &c->principal, trail_word(f.trail));
    if (nodes_ask(c, &f) || admin_try_pieces(c, c->host->services->compute, QUERIES, step_run, &f))
        admin_fail(c, ERR_BUSY, NULL, "cannot read the metadata store");
    else
        admin_ok(c, f.answer);
    question_close(&f.question);
    trail_free(&f.trail);
    audit_query_close(&f.query);
}

/* ---- declarations (node/admin/operation.h) ---- */
// clang-format off

ADMIN_OPERATION(audit, 1510, audit_show,
    .name = "audit",
    .barrier = BARRIER_IF_POSSIBLE,
    .summary = "Show the audit log: who changed or read what",
    .about = "Shows the newest matching operations, one line each. WHO is a user, a token, or for mailctl the user "
             "who logged in, even under sudo(8). FROM is the client's address, or `local` for the admin socket. "
             "OUTCOME is `done`, an error, or `started` if no end is recorded. Passwords are not recorded. "
             "`mailctl audit unusual` shows unusual use of accounts.\n\n"
             "Records are replicated, and kept for `audit.days` days. To export all of them, use "
             "`mailctl audit dump`.",
    .manual = "guide/audit-log.md",
    .examples = "mailctl audit --since 7d\nmailctl audit ann@example.org\nmailctl audit mail purge\n"
                "mailctl audit --who ann@example.org\n",
    .args = {{"what", ADMIN_LIST, .positional = true,
              .idn = true, .help = "only commands that have these terms in their name or as arguments, at most 4"},
             {"who", ADMIN_STRING, .idn = true, .help = "only commands run by this actor, as in WHO: an address, `token:NAME` or a login name"},
             SINCE_UNTIL("commands run")},
    .looks = true,
    .head = {{"silent", "NO ANSWER FROM", ADMIN_JOINED}},
    .rows = "commands",
    .columns = {{"time_ms", "TIME", ADMIN_MOMENT},
                {"node", "NODE", ADMIN_TEXT},
                {"who", "WHO", ADMIN_TEXT},
                {"client", "FROM", ADMIN_TEXT},
                {"command", "COMMAND", ADMIN_TEXT},
                {"outcome", "OUTCOME", ADMIN_TEXT}},
    .route = {"GET", "/audit", "{commands:[{time_ms:int, node, who, client, command, outcome}], silent:[string]}"},
    .access = {.roles = DOMAIN_ADMIN | AUDITOR, .flags = RULE_FILTERED, .free = "what who since until"})
