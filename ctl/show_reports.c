#include "ctl/show_reports.h"

#include "base/json.h"
#include "ctl/show.h"

/* Each is shown like the result of a command; `name` is its heading. */
static const struct admin_verb tables[] = {
    {.name = "DMARC results by source",
     .rows = "sources",
     .columns = {{"source", "SOURCE", ADMIN_TEXT},
                 {"messages", "MESSAGES", ADMIN_NUMBER},
                 {"passed", "PASSED", ADMIN_NUMBER},
                 {"failed", "FAILED", ADMIN_NUMBER},
                 {"dkim_passed", "DKIM", ADMIN_NUMBER},
                 {"spf_passed", "SPF", ADMIN_NUMBER},
                 {"quarantined", "QUARANTINED", ADMIN_NUMBER},
                 {"rejected", "REJECTED", ADMIN_NUMBER}}},
    {.name = "TLS failures",
     .rows = "tls_failures",
     .columns = {{"type", "TYPE", ADMIN_TEXT},
                 {"host", "MX HOST", ADMIN_TEXT},
                 {"sessions", "SESSIONS", ADMIN_NUMBER}}},
    {.name = "Reporters",
     .rows = "reporters",
     .columns = {{"reporter", "REPORTER", ADMIN_TEXT},
                 {"authenticated", "AUTHENTICATED", ADMIN_TEXT},
                 {"type", "TYPE", ADMIN_TEXT},
                 {"reports", "REPORTS", ADMIN_NUMBER},
                 {"passed", "PASSED", ADMIN_NUMBER},
                 {"failed", "FAILED", ADMIN_NUMBER},
                 {"organization", "ORGANIZATION", ADMIN_TEXT}}},
    {.name = "Unreadable reports",
     .rows = "unreadable",
     .columns = {{"received_ms", "RECEIVED", ADMIN_TIME},
                 {"user", "USER", ADMIN_TEXT},
                 {"mailbox", "MAILBOX", ADMIN_TEXT},
                 {"uid", "UID", ADMIN_NUMBER},
                 {"file", "FILE", ADMIN_TEXT},
                 {"error", "ERROR", ADMIN_TEXT}}},
};

static long long number_of(const json_t *data, const char *group, const char *key)
{
    return json_get_int(json_object_get(data, group), key);
}

static void totals_write(const json_t *data, struct buf *out)
{
    buf_printf(out, "\nDMARC: reports %lld, messages %lld, passed %lld, failed %lld",
               number_of(data, "dmarc", "reports"), number_of(data, "dmarc", "messages"),
               number_of(data, "dmarc", "passed"), number_of(data, "dmarc", "failed"));
    buf_printf(out, "; delivered %lld, quarantined %lld, rejected %lld\n", number_of(data, "dmarc", "delivered"),
               number_of(data, "dmarc", "quarantined"), number_of(data, "dmarc", "rejected"));
    buf_printf(out, "TLS:   reports %lld, sessions %lld, passed %lld, failed %lld\n", number_of(data, "tls", "reports"),
               number_of(data, "tls", "sessions"), number_of(data, "tls", "passed"), number_of(data, "tls", "failed"));
}

void show_reports(const json_t *data, struct buf *out)
{
    totals_write(data, out);
    for (const struct admin_verb *t = tables; t < tables + sizeof tables / sizeof tables[0]; t++) {
        long long shown = (long long)json_array_size(json_object_get(data, t->rows));
        long long total = number_of(data, "totals", t->rows);
        if (shown == 0)
            continue;
        buf_printf(out, "\n%s", t->name);
        if (total > shown)
            buf_printf(out, " (%lld of %lld shown: see --limit)", shown, total);
        buf_append_str(out, ":\n");
        show_data(t, data, out);
    }
    if (json_array_size(json_object_get(data, "notes")))
        buf_append_byte(out, '\n');
}
