#include "node/admin/domains/dmarc_advice.h"

#include "node/admin/domains/reports.h"

/* Forgers and forwarders fail under any policy, so a few failures must not hold it back. */
enum { DAYS_MIN = 7, PASSED_PERCENT_MIN = 98 };

static json_t *note_new(const char *domain, const char *step, struct report_dmarc_totals t)
{
    unsigned long long passed = t.messages - t.failed;
    bool passes = passed * 100 >= t.messages * PASSED_PERCENT_MIN;
    bool ready = passes && t.days >= DAYS_MIN;
    AUTO_BUF what = {};
    buf_printf(&what, "%llu of %llu reported messages passed in %u day%s: ", passed, (unsigned long long)t.messages,
               t.days, t.days == 1 ? "" : "s");
    if (ready)
        buf_printf(&what, "%s, unless the record changed within the last %d days", step, DAYS_MIN);
    else if (passes)
        buf_printf(&what, "wait for %d days of reports before you %s", DAYS_MIN, step);
    else
        buf_printf(&what, "look for your own senders among the failures (mailctl domain reports) before you %s", step);
    return json_pack("{s:s, s:s, s:s, s:s, s:o, s:n}", "state", "note", "code", ready ? "tighten" : "wait", "type",
                     "DMARC", "name", domain, "what", admin_text(buf_slice(&what)), "write");
}

void admin_dmarc_advise(struct admin_call *c, json_t *records, const char *step)
{
    struct report_dmarc_totals totals = admin_dmarc_totals_get(c);
    if (totals.messages > 0)
        json_array_append_new(records, note_new(admin_arg_string(&c->request, "name"), step, totals));
}
