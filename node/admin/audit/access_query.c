/* Asks all nodes for the access record, in rounds on the main loop, and then sorts it on the compute pool. Each node has a copy of
 * the others' notes, so the answers overlap. */
#include "node/admin/audit/access_query.h"

#include "base/json.h"
#include "base/utc.h"
#include "base/varint.h"
#include "node/admin/common/mail.h"
#include "node/admin/steps.h"
#include "node/core/settings/settings.h"
#include "node/core/trace/files.h"
#include "node/core/trace/search.h"
#include "node/identity/access/access.h"
#include "node/identity/auth/networks.h"
#include "protocol/admin/duration.h"

#include <stdlib.h>

constexpr int64_t WAIT_MS = 20'000;
constexpr int64_t PAUSE_MS = 1'800'000;
constexpr int64_t CLOCK_SLACK_MS = 5000;
constexpr size_t FOUND_BYTES_MAX = 32 << 20;
constexpr size_t MESSAGES_MAX = 2'000'000;
constexpr size_t GAPS_MAX = 100;
constexpr uint64_t QUERIES = 0x6163; /* one thread for all */

/* ---- where the record is incomplete ---- */

struct gap_kind {
    const char *name, *text; /* the text follows the node's name, if there is one */
};
static const struct gap_kind SILENT = {
    "no-answer", " did not answer. The other nodes have its records, except those of its last seconds"};
static const struct gap_kind OLD = {"old-release", " runs a release that records nothing"};
static const struct gap_kind REMOVED = {"removed",
                                        " was removed or replaced. If it had failed, its last seconds are missing"};
static const struct gap_kind CRASHED = {"crash",
                                        " stopped unexpectedly, and the last seconds before that may be missing"};
static const struct gap_kind DISK_FULL = {"disk-full", " had no disk space for its copy of the record"};
static const struct gap_kind SPENT = {
    "limit", "A user exceeded the daily limit of records. Assume that it read all that it could"};
static const struct gap_kind FLOOD = {"limit",
                                      "There were too many logins, commands or DAV requests to record them all"};
static const struct gap_kind ABSENT = {"not-recorded",
                                       "No record is kept of this period (see access.days and trace_mb)"};
static const struct gap_kind TOO_MANY = {"too-many",
                                         "There are too many records for one answer. Choose a shorter period"};

/* since_ms, until_ms: 0 if they are unknown. Takes the reference to node, which may be nullptr. */
static void gap_add(struct access_query *q, const struct gap_kind *kind, json_t *node, int64_t since_ms,
                    int64_t until_ms)
{
    char from[UTC_TEXT_SIZE];
    char to[UTC_TEXT_SIZE];
    json_t *gaps = json_object_get(q->result, "gaps");
    const char *name = node ? json_string_value(node) : "";
    const uint64_t key = checksum64(slice_str(name)) + checksum64(slice_str(kind->text)) * 3 + (uint64_t)since_ms;
    if ((until_ms == 0 || until_ms >= q->since_ms) && since_ms <= q->until_ms && keys_add(&q->seen, key) &&
        json_array_size(gaps) < GAPS_MAX) {
        json_object_set_new(q->result, "complete", json_false());
        json_array_append_new(gaps, json_pack("{s:s, s:s, s:I, s:I}", "kind", kind->name, "node", name, "since_ms",
                                              (json_int_t)since_ms, "until_ms", (json_int_t)until_ms));
        admin_note(q->result,
                   json_sprintf("Incomplete%s%s%s%s: %s%s.", since_ms ? " from " : "",
                                since_ms ? utc_text(since_ms, UTC_SECOND, from) : "", until_ms ? " until " : "",
                                until_ms ? utc_text(until_ms, UTC_SECOND, to) : "", name, kind->text));
    }
    json_decref(node);
}

static void coverage_check(struct access_query *q, struct store_view *v, int64_t created_ms, int64_t now_ms)
{
    const int64_t days = (int64_t)setting_number(v, SETTING_ACCESS_DAYS, FILES_DAYS_MAX);
    int64_t wanted_ms = q->since_ms || days == 0 ? q->since_ms : now_ms - (days - 1) * DURATION_DAY_MS;
    if (wanted_ms < created_ms)
        wanted_ms = created_ms;
    if (days == 0 || q->recorded_ms == INT64_MAX)
        gap_add(q, &ABSENT, nullptr, wanted_ms, now_ms);
    else if (q->recorded_ms > wanted_ms + CLOCK_SLACK_MS)
        gap_add(q, &ABSENT, nullptr, wanted_ms, q->recorded_ms);
}

/* ---- asking ---- */

static uint64_t number_of(const struct note_view *v, enum note_tag tag)
{
    return note_field_find(v, tag).number;
}

/* Users see their own sessions, and not what an administrator has exported. */
static bool is_shown(const struct access_query *q, const struct note_view *n)
{
    return number_of(n, NOTE_ACTOR) == q->account || access_sees_hold(q->principal, q->account);
}

static void note_take(struct access_query *q, struct store_view *v, uint64_t node, const struct note_view *n)
{
    const int64_t since_ms = (int64_t)number_of(n, NOTE_SINCE);
    const int64_t until_ms = since_ms + (int64_t)number_of(n, NOTE_DURATION);
    const uint64_t mark = number_of(n, NOTE_OUTCOME);
    const struct slice departed = note_field_find(n, NOTE_HOST).text;
    if (n->kind == NOTE_GAP)
        gap_add(q, departed.n ? &REMOVED : &DISK_FULL, departed.n ? admin_text(departed) : admin_node_name(v, node),
                since_ms, n->time_ms);
    else if (mark == MARK_CRASH)
        gap_add(q, &CRASHED, admin_node_name(v, node), since_ms, until_ms);
    else if (mark == MARK_RECORDING)
        q->recorded_ms = since_ms && since_ms < q->recorded_ms ? since_ms : q->recorded_ms;
    else if (!is_shown(q, n) || (q->only_messages && number_of(n, NOTE_CHANGE) > ACT_CONTENT))
        return;
    else if (mark == MARK_SHARE_SPENT)
        gap_add(q, number_of(n, NOTE_CHANGE) <= ACT_CONTENT ? &SPENT : &FLOOD, nullptr, since_ms, until_ms);
    else if (!mark && since_ms <= q->until_ms && until_ms >= q->since_ms && keys_add(&q->seen, checksum64(n->fields))) {
        buf_append_slice(&q->found, n->whole);
        q->note_n++;
    }
}

/* Returns the time from which the node has further notes, or 0. */
static int64_t answer_take(struct access_query *q, struct store_view *v, const struct question_answer *a,
                           enum trace_stream stream)
{
    const struct slice bytes = buf_slice(&a->bytes);
    int64_t oldest_ms = INT64_MAX;
    bool is_recording = stream != TRACE_ACCESS;
    struct note_view n;
    for (struct slice rest = slice_from(bytes, 1); note_read(&rest, &n);) {
        note_take(q, v, a->node, &n);
        is_recording = is_recording || number_of(&n, NOTE_OUTCOME) == MARK_RECORDING;
        if (n.kind != NOTE_GAP && n.time_ms < oldest_ms)
            oldest_ms = n.time_ms;
    }
    if (!a->heard || !is_recording)
        gap_add(q, a->heard ? &OLD : &SILENT, admin_node_name(v, a->node), 0, 0);
    return bytes.n && bytes.p[0] ? oldest_ms : 0;
}

/* A note is written up to an hour after its acts, and a gap up to a day before its end. */
static bool stream_ask(struct admin_call *c, struct access_query *q, struct question *question,
                       enum trace_stream stream)
{
    struct search_query s = {.since_ms = q->since_ms - DURATION_DAY_MS,
                             .until_ms = INT64_MAX,
                             .term_n = 1,
                             .streams = 1U << stream | 1U << TRACE_GAPS | 1U << TRACE_LEFT};
    struct store_view *v = nullptr;
    keys_add(&s.terms[0], note_key_number(NOTE_ACTOR, q->account));
    keys_add(&s.terms[0], note_key_number(NOTE_ACTOR, 0));
    do {
        question_close(question);
        search_query_write(&s, &question->ask);
        if (admin_ask(c, question))
            admin_fail(c, ERR_CANCELED, nullptr, "this node is stopping");
        v = c->has_ended ? nullptr : admin_view(c);
        int64_t next_ms = 0;
        for (const struct question_answer *a = question->answers; v && a < question->answers + question->answer_n;
             a++) {
            const int64_t from_ms = answer_take(q, v, a, stream);
            next_ms = from_ms > next_ms ? from_ms : next_ms;
            if (!a->heard && question->without_n < REPLICATION_MEMBERS_MAX)
                question->without[question->without_n++] = a->node;
        }
        s.until_ms = next_ms < s.until_ms ? next_ms : s.until_ms - 1;
    } while (s.until_ms > 0 && buf_len(&q->found) < FOUND_BYTES_MAX);
    if (s.until_ms > 0)
        gap_add(q, &TOO_MANY, nullptr, 0, s.until_ms);
    search_query_close(&s);
    return v != nullptr;
}

/* ---- sessions ---- */

#define COMPARE(a, b) (((a) > (b)) - ((a) < (b)))

static struct access_session session_of(const struct access_query *q, struct store_view *v, const struct note_view *n)
{
    struct store_account actor;
    struct access_session s = {.user = note_field_find(n, NOTE_USER).text,
                               .credential = note_field_find(n, NOTE_CREDENTIAL).text,
                               .client = note_field_find(n, NOTE_CLIENT).text,
                               .protocol = note_field_find(n, NOTE_PROTOCOL).text,
                               .actor = number_of(n, NOTE_ACTOR),
                               .first_ms = (int64_t)number_of(n, NOTE_SINCE)};
    s.last_ms = s.first_ms + (int64_t)number_of(n, NOTE_DURATION);
    if (n->kind == NOTE_FAILED_LOGIN)
        s.failure = note_field_find(n, NOTE_OBJECT).text;
    if (s.actor != q->account && s.user.n && access_is_confined(q->principal) &&
        (store_account_get(v, s.actor, &actor) || !access_reaches(v, q->principal, actor.address))) {
        s.user = SLICE_LITERAL(ACCESS_OUTSIDE);
        s.credential = s.client = SLICE_LITERAL("");
    }
    const uint64_t parts[] = {checksum64(s.user), checksum64(s.credential), checksum64(s.client),
                              checksum64(s.protocol), checksum64(s.failure)};
    s.key = checksum64(slice_make(parts, sizeof parts));
    return s;
}

/* What is hidden never matches, so that a guess is not confirmed. */
static bool is_wanted(const struct access_query *q, const struct access_session *s)
{
    return (!q->networks.n || networks_cover(q->networks, s->client)) &&
           (!q->credential.n || slice_ieq(q->credential, s->credential) ||
            slice_ieq(q->credential, slice_first(s->credential, slice_find(s->credential, ':'))));
}

[[nodiscard]] static int by_key(const void *a, const void *b)
{
    const struct access_note *x = a;
    const struct access_note *y = b;
    return x->by.key != y->by.key ? COMPARE(x->by.key, y->by.key) : COMPARE(x->by.first_ms, y->by.first_ms);
}

static void sessions_find(struct access_query *q, struct store_view *v)
{
    struct access_note n = {};
    q->notes = mem_array(q->note_n + 1, sizeof *q->notes);
    q->note_n = 0;
    for (struct slice rest = buf_slice(&q->found); note_read(&rest, &n.view);) {
        n.by = session_of(q, v, &n.view);
        n.act = (enum access_act)number_of(&n.view, NOTE_CHANGE);
        if (n.act > ACT_NONE && n.act <= ACT_CHANGE && is_wanted(q, &n.by))
            q->notes[q->note_n++] = n;
    }
    qsort(q->notes, q->note_n, sizeof *q->notes, by_key);
    q->sessions = mem_array(q->note_n + 1, sizeof *q->sessions);
    struct access_session *s = nullptr;
    for (struct access_note *note = q->notes; note < q->notes + q->note_n; note++) {
        if (!s || s->key != note->by.key || note->by.first_ms > s->last_ms + PAUSE_MS)
            *(s = &q->sessions[q->session_n++]) = note->by;
        s->last_ms = note->by.last_ms > s->last_ms ? note->by.last_ms : s->last_ms;
        note->session = q->session_n - 1;
    }
}

/* ---- messages ---- */

/* False: there are too many. */
static bool messages_add(struct access_query *q, const struct access_note *n)
{
    struct uid_set uids = {};
    struct slice contents = note_field_find(&n->view, NOTE_CONTENTS).text;
    struct access_message m = {.mailbox = number_of(&n->view, NOTE_TARGET), .note = n};
    note_uids_read(note_field_find(&n->view, NOTE_UIDS).text, &uids);
    for (size_t i = 0; i < uids.n; i++)
        for (uint64_t uid = uids.ranges[i].first, step; uid <= uids.ranges[i].last && q->message_n < MESSAGES_MAX;
             uid++) {
            m.uid = (uint32_t)uid;
            m.content = varint_take(&contents, &step) ? m.content + zigzag_decode(step) : 0;
            if (m.mailbox < q->after_mailbox || (m.mailbox == q->after_mailbox && m.uid <= q->after_uid))
                continue;
            ARRAY_GROW(q->messages, q->message_n, q->message_cap, 64);
            q->messages[q->message_n++] = m;
        }
    uid_set_close(&uids);
    return q->message_n < MESSAGES_MAX;
}

[[nodiscard]] static int by_place(const void *a, const void *b)
{
    const struct access_message *x = a;
    const struct access_message *y = b;
    if (x->mailbox != y->mailbox)
        return COMPARE(x->mailbox, y->mailbox);
    return x->uid != y->uid ? COMPARE(x->uid, y->uid) : COMPARE(x->note, y->note);
}

static void messages_find(struct access_query *q)
{
    size_t kept = 0;
    for (size_t i = 0; i < q->note_n; i++)
        if (q->notes[i].act <= ACT_CONTENT && !messages_add(q, &q->notes[i]))
            gap_add(q, &TOO_MANY, nullptr, 0, 0);
    if (q->message_n)
        qsort(q->messages, q->message_n, sizeof *q->messages, by_place);
    for (size_t i = 0; i < q->message_n; i++) {
        const struct access_message m = q->messages[i];
        struct access_message *last = &q->messages[kept ? kept - 1 : 0];
        if (!kept || last->mailbox != m.mailbox || last->uid != m.uid || last->note->session != m.note->session) {
            q->messages[kept++] = m;
            continue;
        }
        last->content = last->content ? last->content : m.content;
        last->note = m.note->act > last->note->act ? m.note : last->note;
    }
    q->message_n = kept;
}

/* ---- the whole ---- */

static bool notes_sort(void *query, struct store_view *v)
{
    struct access_query *q = query;
    sessions_find(q, v);
    if (q->with_messages)
        messages_find(q);
    return false;
}

bool access_query_read(struct admin_call *c, admin_piece *piece, void *arg)
{
    return admin_pieces(c, c->host->services->compute, QUERIES, piece, arg);
}

bool access_query_run(struct admin_call *c, struct access_query *q)
{
    struct store_account a;
    struct question question = {.kind = QUESTION_TRACE, .wait_ms = WAIT_MS, .about_users = true};
    if (!admin_account_view(c, "address", &a))
        return false;
    q->account = a.id;
    q->principal = &c->principal;
    q->recorded_ms = INT64_MAX;
    q->result =
        json_pack("{s:o, s:b, s:[], s:[]}", "address", admin_text(a.address), "complete", true, "gaps", "notes");
    const bool is_asked =
        stream_ask(c, q, &question, TRACE_ACCESS) && (!q->with_failures || stream_ask(c, q, &question, TRACE_REFUSED));
    question_close(&question);
    if (is_asked)
        coverage_check(q, admin_view(c), a.created_ms, admin_now_ms(c));
    return is_asked && access_query_read(c, notes_sort, q);
}

void access_query_close(struct access_query *q)
{
    json_decref(q->result);
    mem_free(q->sessions);
    mem_free(q->notes);
    mem_free(q->messages);
    buf_close(&q->found);
    keys_close(&q->seen);
}
