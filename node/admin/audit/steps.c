#include "node/admin/audit/steps.h"

#include "base/utc.h"
#include "node/admin/audit/access_trace.h"
#include "protocol/backend.h"
#include "protocol/smtp/client.h"
#include "store/domain_place.h"
#include "store/moved_account.h"

enum {
    OCTETS_MAX =
        450 * 1000, /* of text: as JSON it may be twice as long, and must fit into a line of the admin socket */
    ROW_OCTETS = 150,
    NAMED_MAX = 5
};

struct rows {
    const struct steps_context *context;
    struct store_view *view;
    struct trail *trail;
    json_t *all;
    size_t octets;
    bool has_unseen;
};

/* ---- words ---- */

static json_t *text_json(struct buf *text)
{
    json_t *value = json_stringn(buf_len(text) ? (const char *)buf_slice(text).p : "", buf_len(text));
    buf_close(text);
    return value;
}

static void account_say(const struct rows *r, uint64_t account, struct buf *out)
{
    struct store_account a;
    if (store_account_get(r->view, account, &a) && !store_account_has_moved(r->view, account, &a.address))
        buf_append_str(out, "a removed user");
    else
        admin_text_append(out, a.address.n ? a.address : SLICE_LITERAL("a user of a moved domain"));
}

static void mailbox_say(const struct rows *r, uint64_t mailbox, struct buf *out)
{
    struct store_mailbox m;
    if (mailbox == 0)
        buf_append_str(out, "INBOX");
    else if (store_mailbox_get(r->view, mailbox, &m))
        buf_append_str(out, "a deleted mailbox");
    else
        admin_text_append(out, m.name);
}

static json_t *node_name(const struct rows *r, uint64_t id)
{
    struct store_member m;
    return store_member_get(r->view, id, &m) == 0 ? admin_text(m.name) : json_string(id ? "?" : "");
}

/* Appends the text of a field between two fixed strings, unless it is empty. */
static void field_say(const struct note_view *v, const char *before, enum note_tag tag, const char *after,
                      struct buf *out)
{
    const struct slice text = note_field_find(v, tag).text;
    if (text.n == 0)
        return;
    buf_append_str(out, before);
    admin_text_append(out, text);
    buf_append_str(out, after);
}

/* " by imap from 192.0.2.7, session 694431a2-1f" */
static void client_say(const struct note_view *v, struct buf *out)
{
    struct slice protocol = note_field_find(v, NOTE_PROTOCOL).text, client = note_field_find(v, NOTE_CLIENT).text;
    if (protocol.n == 0)
        return;
    buf_append_str(out, " by ");
    admin_text_append(out, protocol);
    buf_append_str(out, " from ");
    admin_text_append(out, client);
    field_say(v, " (", NOTE_HELO, ")", out);
    if (!note_field_find(v, NOTE_ID).text.n)
        field_say(v, ", session ", NOTE_SESSION, "", out);
}

/* ---- rows ---- */

/* False: the answer is full. */
static bool has_room(struct rows *r, const struct buf *who, const struct buf *what)
{
    r->octets += ROW_OCTETS + buf_len(who) + buf_len(what);
    return r->octets <= OCTETS_MAX;
}

/* Takes over who and what. Returns the row, which stays the answer's; NULL if that is full. */
static json_t *row_add(struct rows *r, const struct trail_step *s, const struct trail_step *mail, const char *step,
                       struct buf *who, struct buf *what)
{
    const struct note_view *v = mail ? &mail->note : &s->note;
    if (!has_room(r, who, what)) {
        buf_close(who);
        buf_close(what);
        return NULL;
    }
    json_t *row =
        json_pack("{s:I, s:o, s:o, s:s, s:o, s:o}", "time_ms", (json_int_t)(s ? s->note.time_ms : r->context->now_ms),
                  "node", node_name(r, s ? s->node : 0), "id", admin_text(note_field_find(v, NOTE_ID).text), "step",
                  step, "address", text_json(who), "what", text_json(what));
    json_array_append_new(r->all, row);
    return row;
}

static void who_say(const struct note_view *v, enum note_tag tag, struct buf *out)
{
    struct slice who = note_field_find(v, tag).text;
    if (who.n)
        admin_text_append(out, who);
    else
        buf_append_str(out, "<>");
}

/* The first few, and how many more. */
static void recipients_say(const struct note_view *v, struct buf *out)
{
    struct slice fields = v->fields;
    struct note_field f;
    unsigned n = 0;
    while (note_field_next(&fields, &f))
        if (f.tag == NOTE_TO && ++n <= NAMED_MAX) {
            buf_append_str(out, n == 1 ? "for " : ", ");
            admin_text_append(out, f.text);
        }
    if (n > NAMED_MAX)
        buf_printf(out, " and %u more", n - NAMED_MAX);
}

static void origin_rows(struct rows *r, const struct trail_step *s)
{
    const struct note_view *v = &s->note;
    struct buf who = {0}, what = {0};
    struct slice checked = note_field_find(v, NOTE_CHECKED).text;
    uint64_t size = note_field_find(v, NOTE_SIZE).number, item = note_field_find(v, NOTE_ITEM).number;
    who_say(v, NOTE_FROM, &who);
    recipients_say(v, &what);
    field_say(v, ", submitted by ", NOTE_WORD, "", &what);
    client_say(v, &what);
    field_say(v, ", with From: ", NOTE_AUTHOR, "", &what);
    buf_printf(&what, ", %llu bytes", (unsigned long long)size);
    field_say(v, ", ", NOTE_MESSAGE_ID, "", &what);
    row_add(r, s, NULL, "received", &who, &what);
    if (checked.n) {
        admin_text_append(&what, checked);
        row_add(r, s, NULL, "checked", &who, &what);
    }
    if (item) {
        buf_printf(&what, "for outbound delivery, queue ID %llu", (unsigned long long)item);
        row_add(r, s, NULL, "queued", &who, &what);
    }
}

/* A script may have filed the message into another user's mailbox. */
static void delivery_mailbox_say(struct rows *r, uint64_t account, uint64_t mailbox, struct buf *out)
{
    struct store_mailbox m;
    if (mailbox && store_mailbox_get(r->view, mailbox, &m) == 0 && m.account != account) {
        buf_append_str(out, "Shared/");
        account_say(r, m.account, out);
        buf_append_byte(out, '/');
    }
    mailbox_say(r, mailbox, out);
}

/* end: UID, 0 for a retry; or STATUS. */
static void delivered_row(struct rows *r, const struct trail_step *s, uint64_t account, uint64_t mailbox,
                          const struct note_field *end)
{
    bool refused = end->tag == NOTE_STATUS, repeated = !refused && end->number == 0;
    struct buf who = {0}, what = {0};
    if (!trail_tells(r->trail, s, account))
        return;
    account_say(r, account, &who);
    if (refused && end->number == (uint64_t)-NOTE_STATUS_WAITS) {
        buf_append_str(&what, "over quota: the copy waits in the queue");
        row_add(r, s, NULL, "waiting", &who, &what);
        return;
    }
    if (refused)
        buf_append_str(&what, err_text(-(int)end->number));
    else if (repeated)
        buf_append_str(&what, "duplicate suppressed: the sender got no reply and retried");
    else
        delivery_mailbox_say(r, account, mailbox, &what);
    row_add(r, s, NULL, refused ? "not delivered" : repeated ? "repeated" : "delivered", &who, &what);
}

static void sieve_row(struct rows *r, const struct trail_step *s, uint64_t account, struct slice text)
{
    struct buf who = {0}, what = {0};
    if (!trail_tells(r->trail, s, account))
        return;
    account_say(r, account, &who);
    admin_text_append(&what, text);
    row_add(r, s, NULL, "sieve", &who, &what);
}

/* ACCOUNT, then SIEVE; or MAILBOX unless it is INBOX, then UID or STATUS. */
static void mail_rows(struct rows *r, const struct trail_step *s)
{
    struct slice fields = s->note.fields;
    struct note_field f;
    uint64_t account = 0, mailbox = 0;
    if (s->note.kind == NOTE_MAIL)
        origin_rows(r, s);
    while (note_field_next(&fields, &f)) {
        if (f.tag == NOTE_ACCOUNT) {
            account = f.number;
            mailbox = 0;
        } else if (f.tag == NOTE_MAILBOX) {
            mailbox = f.number;
        } else if (f.tag == NOTE_SIEVE) {
            sieve_row(r, s, account, f.text);
        } else if (f.tag == NOTE_UID || (f.tag == NOTE_STATUS && account)) {
            delivered_row(r, s, account, mailbox, &f);
        } else if (f.tag == NOTE_STATUS) {
            struct buf who = {0}, what = {0};
            who_say(&s->note, NOTE_FROM, &who);
            buf_append_str(&what, err_text(-(int)f.number));
            row_add(r, s, NULL, "not stored", &who, &what);
        }
    }
}

/* The first few that are in our domains. */
static json_t *local_recipients(struct rows *r, const struct note_view *v)
{
    json_t *list = json_array();
    struct note_field f;
    for (struct slice fields = v->fields; json_array_size(list) < NAMED_MAX && note_field_next(&fields, &f);) {
        if (f.tag != NOTE_TO ||
            store_domain_place(r->view, slice_from(f.text, slice_find(f.text, '@') + 1)) != DOMAIN_HERE)
            continue;
        json_array_append_new(list, admin_text(f.text));
        r->octets += f.text.n;
    }
    return list;
}

static void refused_row(struct rows *r, const struct trail_step *s)
{
    const struct note_view *v = &s->note;
    struct buf who = {0}, what = {0};
    who_say(v, NOTE_FROM, &who);
    recipients_say(v, &what);
    client_say(v, &what);
    field_say(v, ", with From: ", NOTE_AUTHOR, "", &what);
    buf_append_str(&what, ": ");
    admin_text_append(&what, note_field_find(v, NOTE_REPLY).text);
    field_say(v, " [", NOTE_CHECKED, "]", &what);
    json_t *row = row_add(r, s, NULL, "refused", &who, &what);
    if (row)
        json_object_set_new(row, "recipients", local_recipients(r, v));
}

static void sent_row(struct rows *r, const struct trail_step *s)
{
    static const char *const outcomes[] = {
        [SMTP_DELIVERED] = "relayed", [SMTP_DEFERRED] = "deferred", [SMTP_FAILED] = "failed"};
    const struct note_view *v = &s->note;
    struct buf who = {0}, what = {0};
    struct slice host = note_field_find(v, NOTE_HOST).text, at = note_field_find(v, NOTE_CLIENT).text;
    uint64_t outcome = note_field_find(v, NOTE_OUTCOME).number, next = note_field_find(v, NOTE_NEXT).number;
    who_say(v, NOTE_TO, &who);
    admin_text_append(&what, host);
    field_say(v, " [", NOTE_CLIENT, "]", &what);
    buf_append_str(&what, host.n || at.n ? ": " : "");
    admin_text_append(&what, note_field_find(v, NOTE_REPLY).text);
    field_say(v, " [", NOTE_TLS, "]", &what);
    if (next)
        buf_printf(&what, " (next attempt in %llu s)", (unsigned long long)next / 1000);
    row_add(r, s, NULL, outcome <= SMTP_FAILED ? outcomes[outcome] : "?", &who, &what);
}

static void notice_row(struct rows *r, const struct trail_step *s)
{
    struct buf who = {0}, what = {0};
    who_say(&s->note, NOTE_TO, &who);
    buf_append_str(&what, "DSN sent as ");
    admin_text_append(&what, note_field_find(&s->note, NOTE_NOTICED).text);
    row_add(r, s, NULL, "notice", &who, &what);
}

static void saved_row(struct rows *r, const struct trail_step *s)
{
    struct buf who = {0}, what = {0};
    admin_text_append(&who, note_field_find(&s->note, NOTE_USER).text);
    mailbox_say(r, note_field_find(&s->note, NOTE_MAILBOX).number, &what);
    client_say(&s->note, &what);
    row_add(r, s, NULL, "saved", &who, &what);
}

static void imported_row(struct rows *r, const struct trail_step *s)
{
    const struct note_view *v = &s->note;
    struct buf who = {0}, what = {0};
    account_say(r, note_field_find(v, NOTE_ACCOUNT).number, &who);
    mailbox_say(r, note_field_find(v, NOTE_MAILBOX).number, &what);
    buf_append_str(&what, " from another server, with mailctl: from ");
    admin_text_append(&what, note_field_find(v, NOTE_FROM).text);
    buf_append_str(&what, ", ");
    admin_text_append(&what, note_field_find(v, NOTE_MESSAGE_ID).text);
    row_add(r, s, NULL, "imported", &who, &what);
}

/* ---- what clients did ---- */

static const char *const changes[] = {
    [CHANGE_READ] = "read",           [CHANGE_UNREAD] = "unread",   [CHANGE_MARKED] = "marked",
    [CHANGE_UNMARKED] = "unmarked",   [CHANGE_COPIED] = "copied",   [CHANGE_MOVED] = "moved",
    [CHANGE_EXPUNGED] = "deleted",    [CHANGE_DROPPED] = "deleted", [CHANGE_FETCHED] = "fetched",
    [CHANGE_UNDELETED] = "undeleted",
};

static void change_say(const struct rows *r, const struct note_view *v, enum note_change change, struct buf *out)
{
    if (change == CHANGE_DROPPED)
        buf_append_str(out, "with the whole mailbox");
    else
        mailbox_say(r, note_field_find(v, NOTE_MAILBOX).number, out);
    if (change == CHANGE_MARKED || change == CHANGE_UNMARKED)
        buf_append_str(out, ", \\Deleted flag");
    if (change == CHANGE_COPIED || change == CHANGE_MOVED || change == CHANGE_UNDELETED) {
        buf_append_str(out, " to ");
        mailbox_say(r, note_field_find(v, NOTE_TARGET).number, out);
    }
    if (change == CHANGE_UNDELETED || note_field_find(v, NOTE_BY).text.n) {
        buf_append_str(out, " by ");
        admin_text_append(out, note_field_find(v, NOTE_BY).text);
    }
    client_say(v, out);
}

/* One command may be about several of the messages that are followed. Of reading only the first time is told. */
static void change_rows(struct rows *r, const struct trail_step *s)
{
    enum note_change change = (enum note_change)note_field_find(&s->note, NOTE_CHANGE).number;
    struct trail_change c;
    struct trail_place *p;
    if (change < CHANGE_READ || change >= CHANGES)
        return;
    trail_change_read(&s->note, &c);
    for (size_t at = 0; (p = trail_change_place(r->trail, &c, &at));) {
        struct buf who = {0}, what = {0};
        if (change == CHANGE_READ && p->read)
            continue;
        p->read = change == CHANGE_READ || (p->read && change != CHANGE_UNREAD);
        admin_text_append(&who, note_field_find(&s->note, NOTE_USER).text);
        change_say(r, &s->note, change, &what);
        row_add(r, s, p->mail, changes[change], &who, &what);
    }
    trail_change_close(&c);
}

/* Where it is: the replicated state knows, whoever answered. */
static void now_row(struct rows *r, const struct trail_place *p)
{
    struct store_mailbox box;
    struct store_message m;
    struct buf who = {0}, what = {0};
    if (p->left)
        return;
    bool there = store_message_get(r->view, p->mailbox, p->uid, &m) == 0;
    bool has_mailbox = store_mailbox_get(r->view, p->mailbox, &box) == 0;
    const uint64_t account = has_mailbox ? box.account : p->account;
    if (store_account_has_moved(r->view, account, &(struct slice){0}) && (there || !has_mailbox)) {
        account_say(r, account, &who);
        buf_append_str(&what, "the domain has moved to a paired cluster: continue there");
        row_add(r, NULL, p->mail, "left", &who, &what);
        return;
    }
    if (has_mailbox)
        account_say(r, box.account, &who);
    mailbox_say(r, p->mailbox, &what);
    buf_append_str(&what, !there        ? ": no record of what moved or deleted it"
                          : m.flags & 1 ? ", read"
                                        : ", not marked as read");
    r->has_unseen |= there && !(m.flags & 1);
    json_t *row = row_add(r, NULL, p->mail, there ? "is now in" : "is gone from", &who, &what);
    if (row && there && has_mailbox && box.use == USE_JUNK)
        json_object_set_new(row, "junk",
                            json_pack("{s:o, s:I}", "mailbox", admin_text(box.name), "uid", (json_int_t)p->uid));
}

/* ---- */

static void step_rows(struct rows *r, const struct trail_step *s)
{
    static void (*const run[])(struct rows *, const struct trail_step *) = {
        [NOTE_MAIL] = mail_rows,      [NOTE_MORE] = mail_rows,        [NOTE_REFUSED] = refused_row,
        [NOTE_SENT] = sent_row,       [NOTE_NOTICE] = notice_row,     [NOTE_SAVED] = saved_row,
        [NOTE_CHANGED] = change_rows, [NOTE_IMPORTED] = imported_row,
    };
    if (s->note.kind < sizeof run / sizeof run[0] && run[s->note.kind])
        run[s->note.kind](r, s);
}

static void all_rows(struct rows *r)
{
    const struct trail_step *steps;
    struct trail_place *places;
    for (size_t i = 0, n = trail_steps(r->trail, &steps); i < n; i++)
        step_rows(r, &steps[i]);
    for (size_t i = 0, n = trail_places(r->trail, &places); i < n; i++)
        now_row(r, &places[i]);
}

static void confined_rows(struct rows *r)
{
    const struct trail_step *steps;
    struct trail_step redacted;
    struct trail_place *places;
    struct access_trace access;
    size_t step_n = trail_steps(r->trail, &steps);
    access_trace_init(&access, r->view, r->context->principal, steps, step_n);
    access_trace_match(&access, steps, step_n, r->context->terms, r->context->term_n);
    for (size_t i = 0, n = trail_places(r->trail, &places); i < n; i++)
        if (access_trace_is_guessed(&access, places[i].mail))
            places[i].mailbox = 0;
    for (size_t i = 0; i < step_n; i++)
        if (access_trace_redact(&access, &steps[i], &redacted))
            step_rows(r, &redacted);
    for (size_t i = 0, n = trail_places(r->trail, &places); i < n; i++)
        if (access_trace_shows_mailbox(&access, places[i].mailbox))
            now_row(r, &places[i]);
    access_trace_close(&access);
}

static void time_say(int64_t ms, struct buf *out)
{
    char text[UTC_TEXT_SIZE];
    buf_append_str(out, utc_text(ms, UTC_SECOND, text));
}

static json_t *departure_note(const struct trail_gap *gap)
{
    struct buf text = {0};
    buf_printf(&text, "%s was removed or replaced, and its trace records until ", gap->departed);
    time_say(gap->last_ms, &text);
    buf_append_str(&text,
                   " are gone: its actions and rejections are not shown. For stored mail, see mailctl mail search.");
    return text_json(&text);
}

void steps_gaps_say(const struct trail *t, struct store_view *v, json_t *notes)
{
    const struct trail_gap *gaps;
    for (size_t i = 0, n = trail_gaps(t, &gaps); i < n; i++) {
        if (gaps[i].departed[0]) {
            json_array_append_new(notes, departure_note(&gaps[i]));
            continue;
        }
        struct buf text = {0};
        json_auto_t *node = admin_node_name(v, gaps[i].node);
        buf_append_str(&text, json_string_value(node));
        buf_append_str(&text, " wrote no trace records from ");
        time_say(gaps[i].first_ms, &text);
        buf_append_str(&text, " to ");
        time_say(gaps[i].last_ms, &text);
        buf_append_str(&text, " because its disk was full: its actions and rejections in that period are not shown.");
        json_array_append_new(notes, text_json(&text));
    }
}

static void notes_say(const struct rows *r, unsigned silent_n, json_t *notes)
{
    if (json_array_size(r->all) == 0 && !silent_n && json_array_size(notes) == 0)
        json_array_append_new(notes, json_string("No matching mail found within the retention period of "
                                                 "trace records (mailctl settings get trace.days)."));
    if (r->has_unseen)
        json_array_append_new(notes, json_string("A client can download a message without marking it as read. "
                                                 "To see who was given it, run: mailctl user access messages ADDRESS"));
    if (r->octets > OCTETS_MAX || trail_has_more(r->trail))
        json_array_append_new(notes, json_string(STEPS_MORE_NOTE));
}

json_t *steps_json(struct trail *t, const struct steps_context *c, const uint64_t *silent, unsigned silent_n)
{
    struct rows r = {.context = c, .trail = t, .all = json_array()};
    json_t *names = json_array(), *notes = json_array();
    if (store_view_open(c->store, &r.view) == 0) {
        (access_is_confined(c->principal) ? confined_rows : all_rows)(&r);
        for (unsigned i = 0; i < silent_n; i++)
            json_array_append_new(names, node_name(&r, silent[i]));
        steps_gaps_say(t, r.view, notes);
        store_view_close(&r.view);
    }
    notes_say(&r, silent_n, notes);
    return json_pack("{s:o, s:o, s:o}", "silent", names, "steps", r.all, "notes", notes);
}
