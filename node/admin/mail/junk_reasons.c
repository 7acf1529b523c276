/* One question for a page: the deliveries with its Message-IDs, or to its users where a message has none. Answers are read on the
 * compute pool. A delivery to many has several records, and only the first one has the results of the checks. */
#include "node/admin/mail/junk_reasons.h"

#include "base/json.h"
#include "base/split.h"
#include "node/admin/steps.h"
#include "node/identity/access/access.h"
#include "node/core/trace/note.h"
#include "node/core/trace/search.h"
#include "node/transport/senders/impostor.h"

enum { WAIT_MS = 10000, MARGIN_MS = 3600 * 1000 /* between a message's date of arrival and its record */ };

struct junk_row {
    json_t *json;
    struct mail_position at;
    uint64_t message_id;  /* its key; 0: it has none */
    uint64_t transaction; /* the key of the one that delivered it to Junk; 0: none is known */
    const char *cause;    /* "sieve" if a script acted in that one, "impostor", or NULL */
    bool was_elsewhere;   /* its Message-ID was delivered to another mailbox of the user */
};

struct inquiry {
    struct question question;
    struct admin_call *call;
    struct store_view *view;
    json_t *page;
    struct junk_row rows[JUNK_PAGE_MAX];
    size_t row_n;
};

/* ---- on the compute pool ---- */

static uint64_t key_of(const struct note_view *v, enum note_tag tag)
{
    return note_key_text(tag, note_field_find(v, tag).text);
}

static void copy_match(struct inquiry *q, const struct note_view *v, struct mail_position at, const char *cause)
{
    for (struct junk_row *row = q->rows; row < q->rows + q->row_n; row++) {
        if (row->at.account != at.account)
            continue;
        if (row->at.mailbox == at.mailbox && row->at.uid == at.uid) {
            row->transaction = key_of(v, NOTE_ID);
            row->cause = cause;
        } else if (row->at.mailbox != at.mailbox && row->message_id == key_of(v, NOTE_MESSAGE_ID)) {
            row->was_elsewhere = true;
        }
    }
}

/* ACCOUNT, then SIEVE, or MAILBOX unless it is INBOX and UID. */
static void copies_match(struct inquiry *q, const struct note_view *v)
{
    struct mail_position at = {0};
    uint64_t scripted = 0;
    const char *cause = NULL;
    struct note_field f;
    for (struct slice fields = v->fields; note_field_next(&fields, &f);) {
        if (f.tag == NOTE_ACCOUNT) {
            at = (struct mail_position){.account = f.number};
        } else if (f.tag == NOTE_SIEVE && (scripted != at.account || f.text.n > 0)) {
            scripted = at.account;
            const bool is_confined = f.text.n > 0 && memmem(f.text.p, f.text.n, FORGERY_KEPT, strlen(FORGERY_KEPT));
            cause = is_confined || slice_eq(f.text, SLICE_LITERAL(IMPOSTOR_KEPT)) ? "impostor" : "sieve";
        } else if (f.tag == NOTE_MAILBOX) {
            at.mailbox = f.number;
        }
        if (f.tag != NOTE_UID || f.number == 0)
            continue;
        at.uid = (uint32_t)f.number;
        copy_match(q, v, at, scripted == at.account ? cause : NULL);
    }
}

/* The words of "flagged=dmarc,filter" (node/transport/inbound/checks/verdict.c). */
static void flagged_read(struct slice checks, json_t *reasons)
{
    const struct slice prefix = SLICE_LITERAL("flagged=");
    while (checks.n) {
        struct slice word = slice_word(&checks);
        for (struct slice rest = slice_from(word, prefix.n); slice_istarts(word, prefix) && rest.n;)
            json_array_append_new(reasons, admin_text(split_next(&rest, ',')));
    }
}

/* What follows a semicolon is about the sender entries of any recipient. As in a trace, the checks of what another domain's
 * user has submitted are that domain's business. */
static void checks_take(struct inquiry *q, const struct note_view *v)
{
    struct slice checks = note_field_find(v, NOTE_CHECKED).text;
    struct slice submitter = note_field_find(v, NOTE_USER).text;
    const uint64_t transaction = key_of(v, NOTE_ID);
    checks = slice_first(checks, slice_find(checks, ';'));
    for (struct junk_row *row = q->rows; row < q->rows + q->row_n && checks.n; row++) {
        if (row->transaction != transaction)
            continue;
        json_array_clear(json_object_get(row->json, "reasons"));
        flagged_read(checks, json_object_get(row->json, "reasons"));
        if (submitter.n == 0 || access_reaches(q->view, &q->call->principal, submitter))
            json_object_set_new(row->json, "checks", admin_text(checks));
    }
}

static void records_each(struct inquiry *q, void (*each)(struct inquiry *q, const struct note_view *v))
{
    struct note_view v;
    for (unsigned i = 0; i < q->question.answer_n; i++)
        for (struct slice rest = slice_from(buf_slice(&q->question.answers[i].bytes), 1); note_read(&rest, &v);)
            if (v.kind == NOTE_MAIL || v.kind == NOTE_MORE)
                each(q, &v);
}

static void silent_add(struct inquiry *q)
{
    const struct question *question = &q->question;
    json_t *silent = json_object_get(q->page, "silent");
    for (unsigned i = 0; i < question->without_n; i++)
        json_array_append_new(silent, admin_node_name(q->view, question->without[i]));
    for (unsigned i = 0; i < question->answer_n; i++)
        if (!question->answers[i].heard)
            json_array_append_new(silent, admin_node_name(q->view, question->answers[i].node));
}

static bool answers_read(void *arg, struct store_view *v)
{
    struct inquiry *q = arg;
    q->view = v;
    records_each(q, copies_match);
    records_each(q, checks_take);
    silent_add(q);
    for (const struct junk_row *row = q->rows; row < q->rows + q->row_n; row++) {
        json_t *reasons = json_object_get(row->json, "reasons");
        if (json_array_size(reasons) == 0 && (row->transaction ? row->cause != NULL : row->was_elsewhere))
            json_array_append_new(reasons, json_string(row->transaction ? row->cause : "moved"));
    }
    return false;
}

/* ---- main loop ---- */

static void row_add(struct inquiry *q, json_t *json, struct mail_position at, struct search_query *query)
{
    struct slice message_id = json_get_slice(json, "message_id");
    int64_t received_ms = json_get_int(json, "received_ms");
    struct junk_row *row = &q->rows[q->row_n++];
    *row = (struct junk_row){json, at, message_id.n ? note_key_text(NOTE_MESSAGE_ID, message_id) : 0, 0, NULL, false};
    json_object_update_new(json, json_pack("{s:[], s:n}", "reasons", "checks"));
    keys_add(&query->terms[0], row->message_id ? row->message_id : note_key_number(NOTE_ACCOUNT, at.account));
    if (received_ms - MARGIN_MS < query->since_ms)
        query->since_ms = received_ms - MARGIN_MS;
    if (received_ms + MARGIN_MS > query->until_ms)
        query->until_ms = received_ms + MARGIN_MS;
}

void junk_reasons_answer(struct admin_call *c, json_t *page, const struct mail_position *at)
{
    json_t *rows = json_object_get(page, "mail");
    struct search_query query = {.since_ms = INT64_MAX, .streams = 1 << TRACE_MAIL, .term_n = 1};
    struct inquiry q = {
        .question = {.kind = QUESTION_TRACE, .wait_ms = WAIT_MS, .about_users = true}, .call = c, .page = page};
    ENSURE(json_array_size(rows) <= JUNK_PAGE_MAX);
    json_object_set_new(page, "silent", json_array());
    for (size_t i = 0; i < json_array_size(rows); i++)
        row_add(&q, json_array_get(rows, i), at[i], &query);
    search_query_write(&query, &q.question.ask);
    search_query_close(&query);
    if (q.row_n && admin_ask(c, &q.question) == 0 && c->client)
        (void)admin_try_pieces(c, c->host->services->behind, 0, answers_read, &q);
    admin_ok(c, page);
    question_close(&q.question);
}
