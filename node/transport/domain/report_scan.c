#include "node/transport/domain/report_scan.h"

#include "base/crash.h"
#include "node/core/sandbox/parsers.h"
#include "node/core/sandbox/report_job.h"
#include "store/address_release.h"

enum {
    STEP_MESSAGES = 500,
    CLOCK_SKEW_MS = 24 * 3600 * 1000, /* a report may claim a period that ends after it arrived */
};

/* A message that may have reports, copied out of a view so that none is open while they are parsed. */
struct candidate {
    struct report_scan *scan;
    struct store_view *view;
    unsigned looked_at;
    struct arena arena;
    struct sender_verdict verdict;
    bool predates_verdicts;
    struct body_hash hash;
    uint64_t size, account, mailbox;
    struct slice summary;
    struct report_unreadable place;
    struct report_part parts[REPORT_PARTS_MAX];
    unsigned part_n;
};

/* ---- finding the next one ---- */

static bool mailbox_add(void *arg, const struct store_mailbox *m)
{
    if (m->exists)
        buf_put_u64(arg, m->id);
    return true;
}

static bool message_examine(void *arg, const struct store_message *m)
{
    struct candidate *c = arg;
    struct report_scan *s = c->scan;
    struct slice summary = {0};
    CRASH_MESSAGE(.content = m->email_id, .hash = m->hash);
    if (m->internal_ms >= s->query.since_ms - CLOCK_SKEW_MS && !crash_is_blocked(CRASH_STRUCTURE) &&
        store_summary(c->view, m->email_id, &summary) == 0)
        c->part_n = report_parts_find(summary, s->query.domain, true, c->parts);
    if (c->part_n == 0) {
        s->last_uid = m->uid;
        return ++c->looked_at < STEP_MESSAGES;
    }
    c->summary = arena_copy(&c->arena, summary);
    c->verdict = verdict_of_summary(summary);
    c->predates_verdicts = c->verdict.result == VERDICT_UNKNOWN && store_predates_format_4(c->view, m->save_ms);
    c->hash = m->hash;
    c->size = m->size;
    c->place.uid = m->uid;
    c->place.received_ms = m->internal_ms;
    return false;
}

/* Continues in the current mailbox, which may have been deleted since the last step. */
static void candidate_find(struct candidate *c)
{
    struct report_scan *s = c->scan;
    struct store_mailbox mailbox;
    struct store_account account;
    struct reader ids = {.in = buf_slice(&s->mailboxes)};
    if (s->last_uid < UINT32_MAX && store_mailbox_get(c->view, read_u64(&ids), &mailbox) == 0 &&
        store_account_get(c->view, mailbox.account, &account) == 0) {
        c->account = mailbox.account;
        c->mailbox = mailbox.id;
        c->place.user = arena_copy(&c->arena, account.address);
        c->place.mailbox = arena_copy(&c->arena, mailbox.name);
        store_message_each(c->view, mailbox.id, s->last_uid + 1, UINT32_MAX, message_examine, c);
    }
    if (c->part_n == 0 && c->looked_at < STEP_MESSAGES) {
        buf_consume(&s->mailboxes, sizeof(uint64_t));
        s->last_uid = 0;
    }
}

/* ---- reading it ---- */

static void unreadable_add(struct candidate *c, unsigned part, const char *why)
{
    struct report_unreadable unreadable = c->place;
    unreadable.file = c->parts[part].name;
    unreadable.why = why;
    report_summary_add_unreadable(c->scan->summary, &unreadable);
}

/* Returns 0, PARSER_REFUSED or REPORT_SCAN_NO_PARSER. */
static int parse(struct candidate *c, enum parser_kind kind, struct slice arguments, struct slice input,
                 struct buf *result)
{
    struct parser_job job = {.kind = kind,
                             .arguments = arguments,
                             .hash = c->hash,
                             .account = c->account,
                             .mailbox = c->mailbox,
                             .uid = c->place.uid,
                             .size = input.n,
                             .front = input};
    int rc = parsers_run(c->scan->services->parsers, &job, result);
    if (rc == PARSER_REFUSED || rc == PARSER_KILLED)
        return PARSER_REFUSED;
    return rc ? REPORT_SCAN_NO_PARSER : 0;
}

/* Drops the parts that count only if the subject announces a report. An unreadable subject announces none, so that the result
 * never names the files of ordinary mail. */
static int parts_confirm(struct candidate *c)
{
    AUTO_BUF result = {};
    int rc = parse(c, PARSE_REPORT_SUBJECT, c->summary, slice_make(NULL, 0), &result);
    bool announced = read_u8(&(struct reader){.in = buf_slice(&result)});
    c->part_n = report_parts_find(c->summary, c->scan->query.domain, announced, c->parts);
    if (c->part_n == 0)
        c->scan->last_uid = c->place.uid;
    return rc == PARSER_REFUSED ? 0 : rc;
}

static int part_read(struct candidate *c, unsigned part, struct slice message)
{
    AUTO_BUF arguments = {}, result = {};
    struct report report = {0};
    struct report_sender sender;
    struct err_detail e = {"the message is blocked, or the parser process failed on it"};
    report_job_arguments(&c->parts[part], c->predates_verdicts ? NULL : &c->verdict, &arguments);
    int rc = parse(c, PARSE_REPORT, buf_slice(&arguments), message, &result);
    if (rc == 0 && report_job_result(buf_slice(&result), &report, &sender, &e) == 0)
        report_summary_add(c->scan->summary, &report, &sender);
    else
        unreadable_add(c, part, e.text);
    report_close(&report);
    return rc == PARSER_REFUSED ? 0 : rc;
}

static int reports_read(struct candidate *c, struct slice message)
{
    int rc = 0;
    for (unsigned i = 0; i < c->part_n && rc == 0; i++)
        rc = part_read(c, i, message);
    c->scan->bytes += message.n;
    return rc;
}

/* Returns as report_scan_step does. */
static int candidate_read(struct candidate *c)
{
    struct report_scan *s = c->scan;
    struct bytes *body = NULL;
    int rc = parts_confirm(c);
    if (rc || c->part_n == 0)
        return rc ? rc : REPORT_SCAN_MORE;
    bool tried = s->fetch_tried && body_hash_eq(&s->missing, &c->hash);
    if (c->size > REPORT_SCAN_MESSAGE_MAX) {
        unreadable_add(c, 0, "the message is larger than 10 MiB");
    } else if (tried && s->fetched) {
        rc = reports_read(c, bytes_slice(s->fetched));
    } else if (blob_read(s->services->blobs, &c->hash, &body) == 0) {
        rc = reports_read(c, bytes_slice(body));
    } else if (tried) {
        unreadable_add(c, 0, "the message body is not available on this node");
    } else {
        bytes_unref(&s->fetched);
        s->missing = c->hash;
        s->fetch_tried = true;
        return REPORT_SCAN_FETCH;
    }
    bytes_unref(&body);
    s->last_uid = c->place.uid;
    s->messages++;
    return rc ? rc : REPORT_SCAN_MORE;
}

int report_scan_step(struct report_scan *s)
{
    struct candidate c = {.scan = s};
    if (buf_len(&s->mailboxes) == 0 && s->account_at == s->account_n)
        return REPORT_SCAN_DONE;
    int rc = store_view_open(s->services->store, &c.view);
    if (rc)
        return rc;
    if (buf_len(&s->mailboxes) == 0)
        store_mailbox_each(c.view, s->accounts[s->account_at++], mailbox_add, &s->mailboxes);
    else
        candidate_find(&c);
    store_view_close(&c.view);
    int state = c.part_n ? candidate_read(&c) : REPORT_SCAN_MORE;
    arena_close(&c.arena);
    return state;
}

void report_scan_close(struct report_scan *s)
{
    buf_close(&s->mailboxes);
    bytes_unref(&s->fetched);
}
