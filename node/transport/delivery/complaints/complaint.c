#include "node/transport/delivery/complaints/complaint.h"

#include "base/domain_part.h"
#include "base/log.h"
#include "base/text.h"
#include "node/transport/delivery/sieve/blob.h"
#include "node/transport/outbound/feedback_id.h"
#include "node/transport/outbound/queue/queue.h"
#include "protocol/backend_delivery.h"
#include "protocol/report/arf.h"
#include "protocol/report/mail.h"

#include <inttypes.h>

struct search {
    struct compute_job job;
    struct services *services;
    const struct write *write;
    const struct body_ending *message;
    struct arf_parts parts;
    void (*done)(void *arg);
    void *arg;
};

int complaint_reporters_check(struct store_view *, const char *name, struct slice value, struct err_detail *e)
{
    AUTO_ARENA arena = {};
    struct slice word, form;
    if (slice_eq(value, SLICE_LITERAL("none")))
        return 0;
    while ((word = slice_token(&value, ",")).n > 0 &&
           slice_find(domain_part_or_all(word), '.') + 1 < domain_part_or_all(word).n &&
           (store_address_form(&arena, word, &form) || store_domain_form(&arena, word, &form)))
        continue;
    return word.n ? err_set(e, ERR_INVALID, "%s: expected addresses and domains, or none", name) : 0;
}

static void range_read(const struct search *s, uint64_t at, uint64_t n, struct buf *out)
{
    sieve_blob_range_read(s->message->result.record, s->message->draft, at, n < ARF_READ_MAX ? n : ARF_READ_MAX, out);
}

static bool is_trusted(const struct search *s, struct slice reporters, struct slice reporter)
{
    AUTO_BUF header = {};
    struct report_sender sender;
    range_read(s, 0, s->parts.top.header_n, &header);
    report_sender_read(buf_slice(&header), &s->write->envelope->verdict, &sender);
    for (struct slice word; (word = slice_token(&reporters, ",")).n > 0;)
        if (slice_ieq(word, reporter) || domain_is_within(domain_part(reporter), word))
            return sender.authenticated && s->parts.top.header_n <= ARF_READ_MAX;
    return false;
}

/* Whoever has received a message can write any number of reports about it, and name any recipient. So all reports about mail to one
 * domain count as one complainant, unless a trusted reporter sent them. Even then a transaction has no more complainants than it had
 * recipients. */
static void complaint_count(const struct search *s, const struct feedback_id *id, struct slice recipient)
{
    const struct slice summary = buf_slice(&s->message->result.summary);
    AUTO_VIEW v = nullptr;
    AUTO_BUF reporter = {}, complainant = {};
    struct store_account sender;
    if (store_view_open(s->services->store, &v) || store_account_get(v, id->account, &sender))
        return;
    mime_summary_author(summary, &reporter);
    const bool trusts = is_trusted(s, setting_value(v, SETTING_ABUSE_REPORTERS), buf_slice(&reporter));
    if (!trusts && s->parts.report.body_n == 0)
        return;
    log_event(LOG_INFO, "complaint received", LOG_B("account", sender.address), LOG_S("id", id->session),
              LOG_B("reporter", buf_slice(&reporter)), LOG_S("trusted", trusts ? "yes" : "no"),
              LOG_B("report", s->write->session));
    const uint64_t person = checksum64(recipient.n ? recipient : mime_summary_message_id(summary)) % id->recipient_n;
    buf_printf(&complainant, "%" PRIx32 ".%" PRIu64, trusts ? id->recipients : id->organization, trusts ? person : 0);
    queue_complaint(s->services->queue, id->account, buf_slice(&complainant), id->submitted_ms);
}

/* On the compute pool. */
static void search_work(struct compute_job *job)
{
    const struct search *s = container_of(job, struct search, job);
    AUTO_BUF report = {}, original = {}, header = {}, recipient = {};
    struct feedback_id id;
    range_read(s, s->parts.report.body_at, s->parts.report.body_n, &report);
    range_read(s, s->parts.original.body_at, s->parts.original.body_n, &original);
    if (arf_read(&s->parts, buf_slice(&report), buf_slice(&original), &header, &recipient) &&
        feedback_id_read(s->services->replication, buf_slice(&header), &id))
        complaint_count(s, &id, buf_slice(&recipient));
}

static void search_end(struct task *t)
{
    struct search *s = container_of(t, struct search, job.task);
    s->done(s->arg);
    mem_free(s);
}

void complaint_search(struct worker_backend *worker, const struct write *w, const struct body_ending *message,
                      void (*done)(void *arg), void *arg)
{
    struct arf_parts parts;
    if (!w->envelope || w->submitter || !worker->services->queue ||
        !arf_parts_find(buf_slice(&message->result.summary), &parts)) {
        done(arg);
        return;
    }
    struct search *s = mem_alloc(sizeof *s);
    *s = (struct search){
        .job = {.task.run = search_end, .work = search_work, .home = home_of(worker), .account = w->op.client->account},
        .services = worker->services,
        .write = w,
        .message = message,
        .parts = parts,
        .done = done,
        .arg = arg};
    compute_submit(worker->services->compute, &s->job);
}
