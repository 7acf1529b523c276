/* mailctl mail search and junk list. A call returns one page of results, and "after" says where the next one starts. The scan runs on
 * the low-priority pool, and returns to the main loop after each step. */
#include "base/clock.h"
#include "base/utf8.h"
#include "node/admin/mail/junk_reasons.h"
#include "node/admin/mail/mail_tools.h"
#include "node/admin/steps.h"
#include "protocol/mime/summary.h"

enum {
    PAGE_BYTES = 256 * 1024,
    FIELD_MAX = 1000,    /* bytes that are shown */
    JUNK_STEPS_MAX = 50, /* of the scan, for one page of junk list */
};

struct search {
    struct admin_call *call;
    struct compute_job job;
    struct mail_scan scan;
    int status;
    json_t *rows;
    size_t page_bytes;
    uint64_t shown, limit;                       /* over all pages */
    struct mail_position last;                   /* of the last row, or where a page has ended for lack of steps */
    struct mail_position junk_at[JUNK_PAGE_MAX]; /* of each row */
    unsigned steps;
    bool has_more;
};

/* ---- low-priority pool ---- */

static json_t *field_text(struct slice summary, enum mime_field field)
{
    AUTO_BUF b = {};
    if (mime_summary_check(summary) == 0)
        mime_summary_field(summary, field, &b);
    return admin_text(utf8_cut(buf_slice(&b), FIELD_MAX));
}

static void row_add(struct search *s, const struct mail_hit *h)
{
    CRASH_MESSAGE(.hash = h->hash);
    json_t *row =
        json_pack("{s:o, s:o, s:I, s:I, s:I, s:o, s:o, s:o}", "user", admin_text(h->account.address), "mailbox",
                  admin_text(h->mailbox), "uid", (json_int_t)h->at.uid, "received_ms", (json_int_t)h->received_ms,
                  "size", (json_int_t)h->size, "from", field_text(h->summary, MIME_FROM), "subject",
                  field_text(h->summary, MIME_SUBJECT), "message_id", field_text(h->summary, MIME_MESSAGE_ID));
    json_object_set_new(row, "from_address", mail_from_address(h->summary));
    json_object_set_new(row, "in_junk", json_boolean(h->in_junk));
    if (h->at.modseq)
        json_object_update_new(row,
                               json_pack("{s:b, s:I}", "held", true, "deleted_ms", (json_int_t)h->retained.deleted_ms));
    if (h->retained.purge)
        json_object_set_new(row, "purge", json_sprintf("%llu", (unsigned long long)h->retained.purge));
    if (s->scan.junk_only)
        s->junk_at[json_array_size(s->rows)] = h->at;
    s->page_bytes += json_dumpb(row, NULL, 0, JSON_COMPACT);
    json_array_append_new(s->rows, row);
    s->last = h->at;
    s->shown++;
}

static void step_run(struct compute_job *job)
{
    struct search *s = container_of(job, struct search, job);
    s->status = mail_scan_step(&s->scan);
    for (unsigned i = 0; i < s->scan.hit_n && !s->has_more; i++) {
        s->has_more = s->shown >= s->limit || s->page_bytes >= PAGE_BYTES ||
                      (s->scan.junk_only && json_array_size(s->rows) == JUNK_PAGE_MAX);
        if (!s->has_more)
            row_add(s, &s->scan.hit[i]);
    }
    if (s->scan.junk_only && !s->has_more && !s->scan.done && ++s->steps == JUNK_STEPS_MAX) {
        s->has_more = true;
        s->last = s->scan.position;
    }
}

/* ---- main loop ---- */

static json_t *page_make(const struct search *s)
{
    json_t *notes = json_array(), *data = json_pack("{s:O, s:o}", "mail", s->rows, "notes", notes);
    if (!s->scan.junk_only)
        json_object_set_new(data, "waiting_copies", json_integer((json_int_t)s->scan.waiting));
    mail_scan_gaps_report(&s->scan, data);
    if (s->scan.waiting && (!s->has_more || s->shown >= s->limit)) /* the last page */
        admin_note(data,
                   json_sprintf("Warning: copies that wait in the queue for full mailboxes were not examined, and "
                                "will be delivered later: %llu. Find them with mailctl queue list, and delete "
                                "them with mailctl queue cancel.",
                                (unsigned long long)s->scan.waiting));
    if (s->has_more && s->shown >= s->limit)
        json_array_append_new(notes, json_string("More messages match: raise or omit --limit."));
    else if (s->has_more)
        json_object_set_new(data, "after",
                            json_sprintf("%llu %llu %u %llu %llu", (unsigned long long)s->last.account,
                                         (unsigned long long)s->last.mailbox, s->last.uid, (unsigned long long)s->shown,
                                         (unsigned long long)s->last.modseq));
    else if (s->shown == 0)
        json_array_append_new(notes, json_string("No message matches."));
    return data;
}

static void step_done(struct task *t)
{
    admin_wake(container_of(t, struct search, job.task)->call);
}

static void page_answer(struct admin_call *c, struct search *s)
{
    int64_t reported_ms = clock_steady_ms();
    while (!s->status && c->client && !s->has_more && !s->scan.done) {
        mail_scan_progress(c, &s->scan, "messages searched", &reported_ms);
        mail_scan_submit(&s->scan, &s->job);
        admin_wait(c);
    }
    int status = s->status || c->client ? s->status : ERR_CANCELED;
    if (status)
        admin_fail(c, status, "see: mailctl status", "the search stopped: %s", err_text(status));
    else if (s->scan.junk_only)
        junk_reasons_answer(c, page_make(s), s->junk_at);
    else
        admin_ok(c, page_make(s));
}

static bool cursor_take(struct search *s)
{
    struct slice rest = slice_str(admin_arg_string(&s->call->request, "after"));
    struct mail_position *p = &s->scan.position;
    uint64_t uid = 0;
    if (rest.n &&
        (slice_u64(slice_word(&rest), INT64_MAX, &p->account) || slice_u64(slice_word(&rest), INT64_MAX, &p->mailbox) ||
         slice_u64(slice_word(&rest), UINT32_MAX, &uid) || slice_u64(slice_word(&rest), INT64_MAX, &s->shown) ||
         (rest.n && slice_u64(slice_word(&rest), INT64_MAX, &p->modseq))))
        return admin_refuse(s->call, ERR_INVALID, NULL, "\"after\" is not the value of a previous page");
    p->uid = (uint32_t)uid;
    return true;
}

ADMIN_COROUTINE(search)
{
    struct search s = {.call = c, .rows = admin_own(c, json_array())};
    s.scan.junk_only = strcmp(c->request.verb->name, "junk list") == 0;
    s.scan.source = s.scan.junk_only ? MAIL_IN_MAILBOXES : MAIL_ALSO_HELD;
    s.limit = admin_arg_given(&c->request, "limit") ? admin_arg_size(&c->request, "limit") : UINT64_MAX;
    s.job = (struct compute_job){.task.run = step_done, .home = &c->host->loop->queue, .work = step_run};
    if (mail_scan_from_call(c, &s.scan) && cursor_take(&s))
        page_answer(c, &s);
    mail_scan_close(&s.scan);
}

/* ---- declarations (node/admin/operation.h) ---- */
// clang-format off

#define FOUND_FIELDS "user, uid:int, in_junk:bool, from_address, " MESSAGE_FIELDS

ADMIN_OPERATION(mail_search, 1520, search,
    .name = "mail search",
    .barrier = BARRIER_REQUIRED,
    .audit = AUDIT_FIRST,
    .zones = ZONE_NEED_NONE,
    .summary = "Find messages in all or some accounts",
    .about = "A message must match all given criteria. Headers and bodies are decoded, and text is compared without "
             "regard to case, accents, typographic punctuation and the grouping of digits. --text also finds the targets of "
             "links. `mailctl mail purge` removes the same messages. The search runs at low priority, and is recorded in the audit log.\n\n"
             "For users on legal hold, it also searches all mail that the hold retains. Such a message has a time in the last "
             "column. For other users' deleted mail, see `mailctl undelete list`.",
    .manual = "guide/find-and-export-mail.md",
    .examples = "mailctl mail search --from billing@example.net --since 2d\n"
                "mailctl mail search --domain example.org --subject 'Your invoice' --limit 20\n"
                "mailctl mail search --user ann@example.org --user bob@example.org --text 'contract 4711'\n",
    .args = {MAIL_CRITERIA, ALL_LINKS, {"limit", ADMIN_COUNT, .help = "stop after this many messages (default: list all)"}, AFTER},
    .rows = "mail",
    .columns = {{"user", "USER", ADMIN_TEXT},
                {"mailbox", "MAILBOX", ADMIN_TEXT},
                {"received_ms", "RECEIVED", ADMIN_TIME},
                {"size", "SIZE", ADMIN_BYTES},
                {"from", "FROM", ADMIN_TEXT},
                {"subject", "SUBJECT", ADMIN_TEXT},
                {"message_id", "MESSAGE-ID", ADMIN_TEXT},
                {"deleted_ms", "DELETED, ON HOLD", ADMIN_TIME}},
    .destroys = NOTHING,
    .route = {"POST", "/mail/search", "{mail:[{" FOUND_FIELDS ", held?:bool, deleted_ms?:int, purge?}], waiting_copies:int, after?}"},
    .access = {.roles = DOMAIN_ADMIN, .flags = RULE_FILTERED, BY_USER_OR_DOMAIN,
               .free = MAIL_CRITERIA_NAMES " all_links limit after"})

ADMIN_OPERATION(junk_list, 1524, search,
    .name = "junk list",
    .barrier = BARRIER_REQUIRED,
    .audit = AUDIT_FIRST,
    .zones = ZONE_NEED_NONE,
    .summary = "List the mail in users' Junk folders, and why it is there",
    .about = "Messages are listed user by user. The listing is recorded in the audit log. WHY comes from the trace records of "
             "the delivery, and is empty if there are none:\n\n"
             "  dmarc      the author's domain asks for it, or the From field is ambiguous\n"
             "  spoofing   the message claims to be from one of your domains\n"
             "  impostor   an outside sender poses as a colleague\n"
             "  blocklist  the client is on a DNS blocklist\n"
             "  filter     the spam filter\n"
             "  milter     a milter\n"
             "  sieve      a Sieve script\n"
             "  moved      it was delivered to another mailbox, and moved or copied later\n\n"
             "To move a message to INBOX, use `mailctl junk release`.",
    .manual = "guide/inbound-checks.md",
    .examples = "mailctl junk list --domain example.org --since 1d\nmailctl junk list --user ann@example.org --from @example.com\n",
    .args = {{"domain", ADMIN_STRING, .help = "only the mail of this domain's users"},
             {"user", ADMIN_LIST, .idn = true, .help = "only this user's mail; may be repeated (default: all users)"},
             {"from", ADMIN_STRING, .help = "only mail with this address or `@domain` in From; without `@`, any part of that field"},
             {"subject", ADMIN_STRING, .help = "only mail whose subject contains this text"},
             SINCE_UNTIL("mail received"),
             AFTER},
    .head = {{"silent", "NO ANSWER FROM", ADMIN_JOINED}},
    .rows = "mail",
    .columns = {{"user", "USER", ADMIN_TEXT},
                {"uid", "UID", ADMIN_NUMBER},
                {"received_ms", "RECEIVED", ADMIN_TIME},
                {"reasons", "WHY", ADMIN_JOINED},
                {"from", "FROM", ADMIN_TEXT},
                {"subject", "SUBJECT", ADMIN_TEXT}},
    .destroys = NOTHING,
    .route = {"POST", "/junk/search",
              "{mail:[{" FOUND_FIELDS ", reasons:[string], checks:string|null}], silent:[string], after?}"},
    .access = {.roles = DOMAIN_ADMIN, .flags = RULE_FILTERED, BY_USER_OR_DOMAIN, .free = "from subject since until after"})
