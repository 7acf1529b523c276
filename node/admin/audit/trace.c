/* mailctl trace: what all nodes noted, in the order of time. Questions go out from the main loop; answers are read, and
 * what follows from them, on the compute pool. */
#include "node/admin/audit/access_trace.h"
#include "node/admin/audit/steps.h"
#include "node/admin/common/mail.h"
#include "node/admin/common/moment.h"
#include "node/admin/steps.h"
#include "node/core/runtime/address.h"
#include "protocol/admin/result.h"
#include "store/ownership.h"

enum { WAIT_MS = 20000, WORDS_MAX = SEARCH_TERMS_MAX, TRAILS = 0x7261 /* one thread for all */ };

struct trace_flow {
    struct question question;
    struct compute_job job;
    struct admin_call *call;
    struct trail *trail;
    bool again;      /* there is another question */
    bool lacks_node; /* one that serves clients has not answered */
    json_t *answer;
    struct steps_context context;
};

/* ---- what is asked ---- */

/* "example.com" or "@example.com", in either form of an international name. */
static void domain_add(struct keys *keys, struct slice word)
{
    char ascii[ADDRESS_TEXT_MAX];
    bool marked = word.n > 0 && word.p[0] == '@';
    struct slice domain = slice_from(word, marked);
    if (slice_find(domain, '@') < domain.n || (!marked && slice_find(domain, '.') == domain.n))
        return;
    if (domain.n > 0 && domain.p[domain.n - 1] == '.')
        domain.n--;
    keys_add(keys, note_key_by_domain());
    keys_add(keys, note_key_domain(domain));
    keys_add(keys, note_key_domain(slice_str(address_ascii(domain, ascii))));
}

/* The address of "Name <address>"; any other text as it is. */
static const char *without_name(const char *text, char out[ADDRESS_TEXT_MAX])
{
    const char *open = strrchr(text, '<');
    const struct slice rest = slice_trim(slice_str(open));
    if (!open || text[0] == '<' || rest.p[rest.n - 1] != '>' || rest.n >= ADDRESS_TEXT_MAX)
        return text;
    return address_ascii(slice_make(rest.p + 1, rest.n - 2), out);
}

/* An address, a domain, a Message-ID or the id of a transaction: whichever it is. */
static void word_add(struct trace_flow *f, struct store_view *v, const char *text, struct keys *keys)
{
    struct slice word = slice_str(text);
    struct store_account a;
    keys_add(keys, note_key_text(NOTE_FROM, word));
    keys_add(keys, note_key_text(NOTE_MESSAGE_ID, word));
    keys_add(keys, note_key_text(NOTE_ID, word));
    domain_add(keys, word);
    if (!access_reaches(v, &f->call->principal, word) || !admin_account_find(v, text, &a))
        return;
    keys_add(keys, note_key_number(NOTE_ACCOUNT, a.id));
    trail_account(f->trail, a.id, a.address);
}

/* ---- rounds ---- */

static uint64_t inbox_find(void *arg, uint64_t account)
{
    AUTO_VIEW v = nullptr;
    struct store_mailbox m;
    if (store_view_open(arg, &v))
        return 0;
    return store_mailbox_find(v, account, SLICE_LITERAL("INBOX"), &m) ? 0 : m.id;
}

static void next_write(struct trace_flow *f)
{
    AUTO(search_query) q;
    buf_clear(&f->question.ask);
    f->again = trail_next(f->trail, &q);
    if (f->again)
        search_query_write(&q, &f->question.ask);
}

static void answers_read(struct compute_job *job)
{
    struct trace_flow *f = container_of(job, struct trace_flow, job);
    struct question *q = &f->question;
    for (unsigned i = 0; i < q->answer_n; i++) {
        struct question_answer *a = &q->answers[i];
        if (a->heard)
            trail_take(f->trail, a->node, buf_slice(&a->bytes));
        else if (q->without_n < REPLICATION_MEMBERS_MAX)
            q->without[q->without_n++] = a->node;
        f->lacks_node |= !a->heard && !a->optional;
        buf_close(&a->bytes);
    }
    next_write(f);
    if (!f->again)
        f->answer = steps_json(f->trail, &f->context, q->without, q->without_n);
}

static void answers_done(struct task *t)
{
    admin_wake(container_of(t, struct trace_flow, job.task)->call);
}

static void rounds_run(struct admin_call *c, struct trace_flow *f)
{
    f->job = (struct compute_job){
        .task.run = answers_done, .home = &c->host->loop->queue, .work = answers_read, .account = TRAILS};
    f->question = (struct question){.kind = QUESTION_TRACE, .wait_ms = WAIT_MS, .about_users = true};
    next_write(f);
    do {
        if (admin_ask(c, &f->question)) {
            admin_fail(c, ERR_CANCELED, NULL, "this node is stopping");
            return;
        }
        compute_submit(c->host->services->compute, &f->job);
        admin_wait(c);
    } while (f->again);
    if (f->lacks_node)
        admin_incomplete(f->answer, json_string("Records from nodes that did not respond are not shown."));
    admin_ok(c, f->answer);
}

ADMIN_COROUTINE(trace)
{
    const char *words[WORDS_MAX + 1];
    size_t n = admin_arg_list(&c->request, "what", words, WORDS_MAX + 1);
    struct trail_config tc = {.since_ms = 0, .until_ms = INT64_MAX, .inbox = inbox_find};
    bool confined = access_is_confined(&c->principal); /* its domains are a term */
    if (n + confined > WORDS_MAX) {
        admin_fail(c, ERR_INVALID, NULL, "at most %d search terms are allowed", WORDS_MAX - confined);
        return;
    }
    if (!admin_times(c, &tc.since_ms, &tc.until_ms))
        return;
    struct store_view *v = admin_view(c);
    if (!v)
        return;
    if (!confined) /* so that the address of a user who has moved finds what they got here */
        store_view_show_copies(v);
    tc.arg = c->host->services->store;
    struct trace_flow f = {.call = c, .trail = trail_new(&tc)};
    f.context = (struct steps_context){.store = c->host->services->store,
                                       .now_ms = replication_trusted_ms(c->host->services->replication),
                                       .principal = &c->principal};
    for (size_t i = 0; i < n; i++) {
        char address[ADDRESS_TEXT_MAX];
        const char *word = without_name(words[i], address);
        word_add(&f, v, word, trail_word(f.trail));
        word_add(&f, v, word, &f.context.terms[f.context.term_n++]);
    }
    if (confined)
        access_trace_term(v, &c->principal, trail_word(f.trail));
    rounds_run(c, &f);
    question_close(&f.question);
    trail_free(&f.trail);
    for (size_t i = 0; i < f.context.term_n; i++)
        keys_close(&f.context.terms[i]);
}

/* ---- declarations (node/admin/operation.h) ---- */
// clang-format off

/* A note is of the node that did it, and so ahead of the others' states: by those, what was moved a moment ago would be gone. */
ADMIN_OPERATION(trace, 1500, trace,
    .name = "trace",
    .barrier = BARRIER_IF_POSSIBLE,
    .zones = ZONE_NEED_NONE,
    .summary = "Track a message: delivery, rejection, bounce, deletion",
    .about = "Message tracking shows one line per step: received or rejected, and why; SPF, DKIM and DMARC results; "
             "delivered to which mailbox; relayed with which reply, or failed, and who was notified; read (or fetched "
             "by POP3), moved or deleted by which session; restored by whom; and where the message is now.\n\n"
             "Search by address (also as `Name <address>`), domain, Message-ID, or the ID that the sending server was given (`queued as ...`). "
             "A sender is found by the envelope address and by the address in the From header. "
             "With several terms, such as sender and recipient, all must match. This separates forged mail from mail "
             "with the same Message-ID.\n\n"
             "Each node records its own steps and keeps them for `trace.days` days. All nodes are queried. Those that "
             "do not answer or were removed are named, and their steps are missing.",
    .manual = "runbooks/missing-mail.md",
    .examples = "mailctl trace ann@example.org --since 4h\nmailctl trace bob@example.com ann@example.org\n"
                "mailctl trace '<20261222.4711@example.com>' --json\n",
    .args = {{"what", ADMIN_LIST, REQUIRED, .idn = true,
              .help = "up to 4 search terms: addresses, domains, Message-IDs or IDs"},
             SINCE_UNTIL("messages received")},
    .head = {{"silent", "NO ANSWER FROM", ADMIN_JOINED}},
    .rows = "steps",
    .columns = {{"time_ms", "TIME", ADMIN_MOMENT},
                {"node", "NODE", ADMIN_TEXT},
                {"id", "ID", ADMIN_TEXT},
                {"step", "STEP", ADMIN_TEXT},
                {"address", "WHO", ADMIN_TEXT},
                {"what", "WHAT", ADMIN_TEXT}},
    .destroys = NOTHING,
    .route = {"GET", "/trace",
              "{steps:[{time_ms:int, node, id, step, address, what, recipients?:[string], junk?:{mailbox, uid:int}}], silent:[string]}"},
    .access = {.roles = STAFF, .flags = RULE_FILTERED | RULE_METADATA, .free = "what since until"})
