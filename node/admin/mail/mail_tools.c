#include "node/admin/mail/mail_tools.h"
#include "base/order.h"
#include "node/admin/common/moment.h"

#include "base/clock.h"
#include "protocol/admin/result.h"
#include "protocol/mime/summary.h"

#include <stdlib.h>

enum { PROGRESS_MS = 1000, CRITERION_MAX = 1000 /* bytes */ };

static struct slice canonical(json_t *value, char out[ADMIN_ADDRESS_MAX])
{
    json_auto_t *ascii = admin_ascii(value);
    return admin_lower(json_string_value(ascii), out);
}

static int scope_resolve(struct store_view *v, json_t *args, struct mail_scan *s, struct err_detail *e)
{
    char name[ADMIN_ADDRESS_MAX];
    json_t *users = json_object_get(args, "user"), *domain = json_object_get(args, "domain");
    struct store_domain d;
    struct store_account a;
    if (users && domain)
        return err_set(e, ERR_INVALID, "specify either --user or --domain");
    if (domain && store_domain_find(v, canonical(domain, name), &d))
        return err_set(e, ERR_NOTFOUND, "no such domain: %s", name);
    s->domain = domain ? mem_strdup(name) : NULL;
    if (!users)
        return 0;
    s->accounts = mem_alloc(json_array_size(users) * sizeof *s->accounts);
    for (size_t i = 0; i < json_array_size(users); i++) {
        if (store_account_find(v, canonical(json_array_get(users, i), name), &a))
            return err_set(e, ERR_NOTFOUND, "no such user: %s", name);
        s->accounts[s->account_n++] = a.id;
    }
    qsort(s->accounts, s->account_n, sizeof *s->accounts, order_u64);
    return 0;
}

static int criteria_take(const struct admin_request *r, struct mail_query *q, struct err_detail *e)
{
    q->from = admin_arg_string(r, "from");
    q->message_id = admin_arg_string(r, "message_id");
    q->subject = admin_arg_string(r, "subject");
    q->text = admin_arg_string(r, "text");
    q->mailbox = admin_mailbox(admin_arg_string(r, "mailbox"));
    const char *const all[] = {q->from, q->message_id, q->subject, q->text};
    for (size_t i = 0; i < sizeof all / sizeof all[0]; i++)
        if (slice_str(all[i]).n > CRITERION_MAX)
            return err_set(e, ERR_INVALID, "a search criterion may have at most %d bytes", CRITERION_MAX);
    /* Whole seconds, so that the undo command of a purge can repeat them exactly. */
    if (q->since_ms != INT64_MIN)
        q->since_ms -= q->since_ms % 1000;
    if (q->until_ms != INT64_MAX)
        q->until_ms -= q->until_ms % 1000;
    return mail_query_prepare(q, e);
}

bool mail_scan_from_call(struct admin_call *c, struct mail_scan *s)
{
    struct err_detail e = {"cannot read the metadata store"};
    struct store_view *v = NULL;
    s->services = c->host->services;
    s->principal = &c->principal;
    s->range = (struct retained_range){.last_index = UINT64_MAX, .since_ms = INT64_MIN};
    s->query.since_ms = INT64_MIN;
    s->query.until_ms = INT64_MAX;
    if (!admin_times(c, &s->query.since_ms, &s->query.until_ms))
        return false;
    int rc = criteria_take(&c->request, &s->query, &e);
    if (rc == 0)
        rc = store_view_open(s->services->store, &v);
    if (rc == 0)
        rc = scope_resolve(v, c->request.args, s, &e);
    store_view_close(&v);
    if (rc == ERR_NOTFOUND)
        admin_fail(c, rc, "if it was renamed, use the new name; see: mailctl domain list, mailctl user list", "%s",
                   e.text);
    else if (rc)
        admin_fail(c, rc, rc == ERR_INVALID ? "see: mailctl mail search --help" : NULL, "%s", e.text);
    return rc == 0;
}

json_t *mail_from_address(struct slice summary)
{
    AUTO_BUF b = {};
    if (mime_summary_check(summary) == 0)
        mime_summary_field(summary, MIME_FROM, &b);
    struct slice list = buf_slice(&b);
    list.n -= list.n && list.p[list.n - 1] == '>';
    size_t start = list.n;
    while (start > 0 && !strchr("< ", list.p[start - 1]))
        start--;
    struct slice address = slice_from(list, start);
    return admin_text(slice_find(address, '@') < address.n && address.n <= CRITERION_MAX ? address : SLICE_LITERAL(""));
}

void mail_scan_progress(struct admin_call *c, const struct mail_scan *s, const char *what, int64_t *reported_ms)
{
    int64_t now_ms = clock_steady_ms();
    if (now_ms - *reported_ms < PROGRESS_MS)
        return;
    *reported_ms = now_ms;
    admin_progress(c, json_pack("{s:s, s:I, s:I}", "what", what, "bodies", (json_int_t)s->examined, "bytes",
                                (json_int_t)s->examined_bytes));
}

static void gap_report(json_t *data, uint64_t count, const char *what, const char *advice)
{
    if (count)
        admin_incomplete(data, json_sprintf("%s: %llu. %s.", what, (unsigned long long)count, advice));
}

void mail_scan_gaps_report(const struct mail_scan *s, json_t *data)
{
    gap_report(data, s->unreadable, "Messages whose text was not searched, because no reachable node has their body",
               "See mailctl status");
    gap_report(data, s->blocked, "Messages that were not searched, because they have crashed a parser",
               "See mailctl crash list");
    gap_report(data, s->unsettled, "Users with a folder that was not searched, because it is being deleted",
               "Try again in a minute");
    if (!s->junk_only && s->source != MAIL_RESTORABLE)
        gap_report(data, s->protected,
                   "Accounts that were not searched, because your role does not manage their holders",
                   "Ask an administrator to repeat this for them");
    if (s->waiting_matched)
        admin_incomplete(
            data, json_sprintf("Copies that match or cannot be read, and wait in the queue for full mailboxes: %llu. "
                               "They will be delivered unless you run mailctl queue cancel%.*s. Then repeat the purge.",
                               (unsigned long long)s->waiting_matched, (int)buf_len(&s->waiting_ids),
                               (const char *)buf_slice(&s->waiting_ids).p));
}
