#include "node/domain/report_scan.h"

#include "store/address_release.h"

enum {
    STEP_MESSAGES = 500,
    CLOCK_SKEW_MS = 24 * 3600 * 1000, /* a report may claim a period that ends after it arrived */
};

/* A message with reports, copied out of a view so that none is open while they are parsed. */
struct candidate {
    struct report_scan *scan;
    struct store_view *view;
    unsigned looked_at;
    struct arena arena;
    struct sender_verdict verdict;
    bool predates_verdicts;
    struct body_hash hash;
    uint64_t size;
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
    if (m->internal_ms >= s->query.since_ms - CLOCK_SKEW_MS && store_summary(c->view, m->email_id, &summary) == 0)
        c->part_n = report_parts_find(summary, s->query.domain, c->parts);
    if (c->part_n == 0) {
        s->last_uid = m->uid;
        return ++c->looked_at < STEP_MESSAGES;
    }
    for (unsigned i = 0; i < c->part_n; i++)
        c->parts[i].encoding = arena_copy(&c->arena, c->parts[i].encoding);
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

static void reports_read(struct candidate *c, struct slice message)
{
    struct report_sender sender;
    report_sender_read(message, c->predates_verdicts ? NULL : &c->verdict, &sender);
    for (unsigned i = 0; i < c->part_n; i++) {
        struct report report;
        struct err_detail e;
        if (report_part_read(message, &c->parts[i], &report, &e))
            unreadable_add(c, i, e.text);
        else
            report_summary_add(c->scan->summary, &report, &sender);
        report_close(&report);
    }
    c->scan->bytes += message.n;
}

static enum report_scan_state candidate_read(struct candidate *c)
{
    struct report_scan *s = c->scan;
    struct bytes *body = NULL;
    bool tried = s->fetch_tried && body_hash_eq(&s->missing, &c->hash);
    if (c->size > REPORT_SCAN_MESSAGE_MAX) {
        unreadable_add(c, 0, "the message is larger than 10 MiB");
    } else if (tried && s->fetched) {
        reports_read(c, bytes_slice(s->fetched));
    } else if (blob_read(s->services->blobs, &c->hash, &body) == 0) {
        reports_read(c, bytes_slice(body));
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
    return REPORT_SCAN_MORE;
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
    enum report_scan_state state = c.part_n ? candidate_read(&c) : REPORT_SCAN_MORE;
    arena_close(&c.arena);
    return (int)state;
}

void report_scan_close(struct report_scan *s)
{
    buf_close(&s->mailboxes);
    bytes_unref(&s->fetched);
}
