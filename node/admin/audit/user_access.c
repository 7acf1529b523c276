/* mailctl user access: the sessions in an account's access record, and the messages that they were given. The handlers run on the
 * main loop, and the rows are made on the compute pool. */
#include "base/crash.h"
#include "base/json.h"
#include "node/admin/audit/access_query.h"
#include "node/admin/common/mail.h"
#include "node/admin/common/moment.h"
#include "node/admin/steps.h"
#include "node/identity/access/access.h"
#include "node/identity/auth/networks.h"
#include "node/identity/auth/access_record.h"
#include "protocol/admin/result.h"
#include "protocol/mime/opaque.h"
#include "protocol/mime/summary.h"

#include <inttypes.h>
#include <stdlib.h>

constexpr size_t PAGE_BYTES = 400'000;        /* of JSON; a page must fit into a line of the admin socket */
constexpr size_t CHANGES_BYTES_MAX = 100'000; /* of one session */
constexpr size_t FIELD_BYTES_MAX = 1000;

struct listing {
    struct access_query query;
    const struct principal *principal;
    uint64_t after[2]; /* a session's first_ms and key, or a message's mailbox and UID */
    json_t *rows;
    size_t bytes;
};

/* Takes the reference. */
static void row_add(struct listing *l, json_t *row)
{
    l->bytes += json_dumpb(row, nullptr, 0, JSON_COMPACT | JSON_ENSURE_ASCII);
    json_array_append_new(l->rows, row);
}

static void page_end(struct listing *l, uint64_t major, uint64_t minor)
{
    json_object_set_new(l->query.result, "after", json_sprintf("%" PRIu64 " %" PRIu64, major, minor));
}

static json_t *who_json(const struct access_session *s)
{
    return json_pack("{s:o, s:o, s:o, s:o}", "user", admin_text(s->user), "protocol", admin_text(s->protocol), "client",
                     admin_text(s->client), "credential", admin_text(s->credential));
}

/* ---- sessions ---- */

struct tally {
    const struct access_session *session;
    const struct access_note *notes; /* its first */
    uint64_t counts[ACT_CHANGE + 1];
};

static const struct {
    const char *member, *label;
} counts[] = {[ACT_HEADERS] = {"headers", "headers"},
              [ACT_PREVIEW] = {"previews", "previews"},
              [ACT_CONTENT] = {"messages", "messages read"},
              [ACT_LOGIN] = {"logins", "logins"},
              [ACT_FAILED_LOGIN] = {"failed_logins", "failed logins"},
              [ACT_ITEM] = {"items", "events and contacts"},
              [ACT_CHANGE] = {"commands", "commands"}};

[[nodiscard]] static int by_start(const void *a, const void *b)
{
    const struct access_session *x = ((const struct tally *)a)->session;
    const struct access_session *y = ((const struct tally *)b)->session;
    return x->first_ms != y->first_ms ? (x->first_ms > y->first_ms ? 1 : -1) : (x->key > y->key) - (x->key < y->key);
}

static json_t *changes_json(const struct access_query *q, const struct access_note *first, struct buf *what)
{
    json_t *changes = json_array();
    for (const struct access_note *n = first; n < q->notes + q->note_n && n->session == first->session; n++) {
        const struct slice command = note_field_find(&n->view, NOTE_OBJECT).text;
        if (n->act != ACT_CHANGE || n->by.actor != q->account ||
            buf_len(what) + 40 * json_array_size(changes) > CHANGES_BYTES_MAX / 2)
            continue;
        json_array_append_new(
            changes, json_pack("{s:I, s:o}", "time_ms", (json_int_t)n->by.first_ms, "command", admin_text(command)));
        buf_append_str(what, "; ");
        admin_text_append(what, command);
    }
    return changes;
}

static json_t *session_json(const struct access_query *q, const struct tally *t)
{
    const struct access_session *s = t->session;
    struct buf what = {};
    json_t *row = who_json(s);
    for (size_t act = ACT_HEADERS; act <= ACT_CHANGE; act++) {
        json_object_set_new(row, counts[act].member, number(t->counts[act]));
        if (t->counts[act])
            buf_printf(&what, "%s%s: %" PRIu64, buf_len(&what) ? ", " : "", counts[act].label, t->counts[act]);
    }
    if (s->failure.n)
        buf_printf(&what, " (%.*s)", (int)s->failure.n, (const char *)s->failure.p);
    json_object_set_new(row, "changes", changes_json(q, t->notes, &what));
    json_object_update_new(row, json_pack("{s:I, s:I, s:o, s:o}", "first_ms", (json_int_t)s->first_ms, "last_ms",
                                          (json_int_t)s->last_ms, "failure", admin_text(s->failure), "what",
                                          admin_text(buf_slice(&what))));
    buf_close(&what);
    return row;
}

static bool sessions_list(void *listing, struct store_view *)
{
    struct listing *l = listing;
    const struct access_query *q = &l->query;
    struct tally *all = mem_array(q->session_n + 1, sizeof *all);
    for (size_t i = q->note_n; i-- > 0;) {
        const struct access_note *n = &q->notes[i];
        all[n->session].session = &q->sessions[n->session];
        all[n->session].notes = n;
        all[n->session].counts[n->act] += note_field_find(&n->view, NOTE_SIZE).number;
    }
    for (size_t i = 0; i < q->message_n; i++)
        all[q->messages[i].note->session].counts[q->messages[i].note->act]++;
    qsort(all, q->session_n, sizeof *all, by_start);
    const struct tally after = {.session =
                                    &(struct access_session){.first_ms = (int64_t)l->after[0], .key = l->after[1]}};
    size_t i = 0;
    for (; i < q->session_n && l->bytes < PAGE_BYTES; i++)
        if (by_start(&all[i], &after) > 0)
            row_add(l, session_json(q, &all[i]));
    if (i < q->session_n)
        page_end(l, (uint64_t)all[i - 1].session->first_ms, all[i - 1].session->key);
    mem_free(all);
    return false;
}

/* ---- messages ---- */

/* The fields are empty once the cluster no longer has the message, not even as deleted mail. */
static void header_add(struct store_view *v, uint64_t content, json_t *row)
{
    static const struct {
        const char *member;
        enum mime_field field;
    } fields[] = {{"from", MIME_FROM}, {"to", MIME_TO}, {"subject", MIME_SUBJECT}, {"message_id", MIME_MESSAGE_ID}};
    struct arena arena = {};
    struct slice summary = {};
    CRASH_MESSAGE(.content = content);
    bool is_known = content && store_summary(v, content, &summary) == 0;
    if (is_known)
        summary = mime_summary_guarded(&arena, summary, 0);
    is_known = is_known && mime_summary_check(summary) == 0;
    for (size_t i = 0; i < sizeof fields / sizeof *fields; i++) {
        struct buf text = {};
        if (is_known)
            (void)mime_summary_field(summary, fields[i].field, &text);
        json_object_set_new(row, fields[i].member, admin_text(slice_first(buf_slice(&text), FIELD_BYTES_MAX)));
        buf_close(&text);
    }
    arena_close(&arena);
}

/* Of another account's mail, the caller gets only what `mail search` would show it. */
static json_t *message_json(const struct listing *l, struct store_view *v, const struct access_message *m)
{
    static const char *const given[] = {
        [ACT_HEADERS] = "headers", [ACT_PREVIEW] = "preview", [ACT_CONTENT] = "content"};
    struct store_message now;
    struct store_account owner;
    if (store_account_get(v, note_field_find(&m->note->view, NOTE_OWNER).number, &owner))
        owner = (struct store_account){.address = SLICE_LITERAL("(a removed user)")};
    const bool is_there = store_message_get(v, m->mailbox, m->uid, &now) == 0;
    const bool is_named = !access_is_confined(l->principal) || l->query.account == l->principal->account ||
                          access_reaches(v, l->principal, owner.address);
    const bool is_open =
        l->principal->role == ROLE_ADMINISTRATOR || (owner.id && access_manages(v, l->principal, &owner));
    json_t *row = json_pack(
        "{s:I, s:s, s:o, s:o, s:I, s:b}", "time_ms", (json_int_t)m->note->by.first_ms, "given", given[m->note->act],
        "owner", admin_text(is_named ? owner.address : SLICE_LITERAL(ACCESS_OUTSIDE)), "mailbox",
        admin_text(is_named ? note_field_find(&m->note->view, NOTE_OBJECT).text : SLICE_LITERAL("")), "uid",
        (json_int_t)m->uid, "moved_or_deleted", is_open && !is_there);
    header_add(v, !is_open ? 0 : is_there ? now.email_id : m->content, row);
    json_object_update_new(row, who_json(&m->note->by));
    return row;
}

static bool messages_list(void *listing, struct store_view *v)
{
    struct listing *l = listing;
    for (size_t i = 0; i < l->query.message_n; i++) {
        const struct access_message *m = &l->query.messages[i];
        const bool is_next = i > 0 && (m[-1].mailbox != m->mailbox || m[-1].uid != m->uid);
        if (l->bytes >= (is_next ? PAGE_BYTES : 2 * PAGE_BYTES)) {
            if (!is_next)
                admin_incomplete(l->query.result,
                                 json_string("Too many sessions were given one message. Choose a shorter period."));
            page_end(l, m[-1].mailbox, m[-1].uid);
            break;
        }
        row_add(l, message_json(l, v, m));
    }
    return false;
}

/* ---- the operations ---- */

static bool arguments_read(struct admin_call *c, struct listing *l, struct buf *networks)
{
    const char *client = admin_arg_string(&c->request, "client");
    struct slice after = slice_str(admin_arg_string(&c->request, "after"));
    l->query.credential = slice_str(admin_arg_string(&c->request, "credential"));
    if (l->query.credential.n && !access_credential_is_known(l->query.credential))
        admin_fail(c, ERR_INVALID,
                   "the kinds are password, directory-password, app-password, oauth, web-login, token, link and local",
                   "no such kind of credential: %s", arg(c, "credential"));
    else if (client && !networks_parse(slice_str(client), networks))
        admin_fail(c, ERR_INVALID, nullptr, "not an IP address or a network: %s", client);
    else if (after.n && (slice_u64(slice_word(&after), INT64_MAX, &l->after[0]) ||
                         slice_u64(slice_word(&after), UINT64_MAX, &l->after[1])))
        admin_fail(c, ERR_INVALID, nullptr, "\"after\" is not from the previous page");
    l->query.networks = buf_slice(networks);
    return !c->has_ended && admin_times(c, &l->query.since_ms, &l->query.until_ms);
}

ADMIN_COROUTINE(user_access)
{
    const bool of_messages = strcmp(c->request.verb->rows, "messages") == 0;
    struct buf networks = {};
    struct listing l = {.query = {.until_ms = INT64_MAX,
                                  .with_failures = !of_messages,
                                  .with_messages = true,
                                  .only_messages = of_messages},
                        .principal = &c->principal,
                        .rows = admin_own(c, json_array())};
    const bool is_valid = arguments_read(c, &l, &networks);
    l.query.after_mailbox = of_messages ? l.after[0] : 0;
    l.query.after_uid = of_messages ? (uint32_t)l.after[1] : 0;
    if (is_valid && access_query_run(c, &l.query) &&
        access_query_read(c, of_messages ? messages_list : sessions_list, &l)) {
        json_object_set(l.query.result, c->request.verb->rows, l.rows);
        if (l.after[0]) /* the first page has said it */
            json_array_clear(json_object_get(l.query.result, "notes"));
        admin_ok(c, json_incref(l.query.result));
    }
    access_query_close(&l.query);
    buf_close(&networks);
}

/* ---- declarations (node/admin/operation.h) ---- */
// clang-format off

#define ACCESS_ARGS \
    ADDRESS_ARG, \
    {"client", ADMIN_STRING, .help = "only from this IP address or network, such as `192.0.2.0/24`"}, \
    {"credential", ADMIN_STRING, .help = "only with this credential, as in CREDENTIAL, or with any of a kind, such as `app-password`"}, \
    SINCE_UNTIL("what was done"), AFTER
#define ACCESS_RESULT(rows) \
    "{address, complete:bool, gaps:[{kind, node, since_ms:int, until_ms:int}], " rows ", after?}"

ADMIN_OPERATION(user_access, 655, user_access,
    .name = "user access",
    .barrier = BARRIER_IF_POSSIBLE,
    .looks = true,
    .summary = "Show what each session did in an account: logins, mail read, changes",
    .about = "Lists the user's sessions by all protocols, the sessions of others who read this account's mail, and failed "
             "logins, oldest first. Connections with the same user, credential, address and protocol are one session until "
             "they pause for 30 minutes. `mailctl user access messages` names the messages.\n\n"
             "Every node has a copy of the record, for `access.days` days. The last lines say where it is incomplete.",
    .manual = "guide/access-record.md",
    .examples = "mailctl user access ann@example.org --since 7d\nmailctl user access ann@example.org --client 203.0.113.7\n",
    .args = {ACCESS_ARGS},
    .rows = "sessions",
    .columns = {{"first_ms", "FIRST", ADMIN_MOMENT}, {"last_ms", "LAST", ADMIN_MOMENT}, {"user", "USER", ADMIN_TEXT},
                {"protocol", "PROTOCOL", ADMIN_TEXT}, {"client", "CLIENT", ADMIN_TEXT},
                {"credential", "CREDENTIAL", ADMIN_TEXT}, {"what", "WHAT", ADMIN_TEXT}},
    .route = {"GET", "/users/{address}/access",
              ACCESS_RESULT("sessions:[{first_ms:int, last_ms:int, user, protocol, client, credential, logins:int, "
                            "failed_logins:int, failure, messages:int, previews:int, headers:int, items:int, commands:int, "
                            "changes:[{time_ms:int, command}], what}]")},
    .access = {.roles = STAFF | USER, BY_ADDRESS, .free = "client credential since until after"})

ADMIN_OPERATION(user_access_messages, 656, user_access,
    .name = "user access messages",
    .barrier = BARRIER_IF_POSSIBLE,
    .audit = AUDIT_FIRST,
    .zones = ZONE_NEED_NONE,
    .summary = "List or export the messages that sessions were given",
    .about = "Lists each message once for each session that was given it, whether or not it was marked as read. GIVEN is "
             "`content` for any part of the body, `preview` for a short excerpt, or `headers`.\n\n"
             "MAILBOX and UID say where the message was at that time. Its sender, subject and Message-ID are also shown after it "
             "was moved, and after it was deleted for as long as `mailctl undelete` can restore it.",
    .manual = "guide/access-record.md",
    .examples = "mailctl user access messages ann@example.org --client 203.0.113.7\n"
                "mailctl user access messages ann@example.org --credential app-password:phone --csv\n",
    .args = {ACCESS_ARGS, {"csv", ADMIN_BOOL, .help = "write all fields as CSV; for mailctl only"}},
    .rows = "messages",
    .columns = {{"time_ms", "TIME", ADMIN_MOMENT}, {"user", "USER", ADMIN_TEXT}, {"client", "CLIENT", ADMIN_TEXT}, {"given", "GIVEN", ADMIN_TEXT},
                {"owner", "OWNER", ADMIN_TEXT}, {"mailbox", "MAILBOX", ADMIN_TEXT}, {"uid", "UID", ADMIN_NUMBER},
                {"from", "FROM", ADMIN_TEXT}, {"subject", "SUBJECT", ADMIN_TEXT}},
    .destroys = NOTHING,
    .route = {"GET", "/users/{address}/access/messages",
              ACCESS_RESULT("messages:[{time_ms:int, given, owner, mailbox, uid:int, moved_or_deleted:bool, from, to, "
                            "subject, message_id, user, protocol, client, credential}]")},
    .access = {.roles = DOMAIN_ADMIN | USER, .flags = RULE_CONTENT, BY_ADDRESS, .free = "csv client credential since until after"})
