/* Adds up the reports about one domain, in bounded memory, for `mailctl domain reports`. Pure; one thread at a time. */
#ifndef PROTOCOL_REPORT_SUMMARY_H
#define PROTOCOL_REPORT_SUMMARY_H

#include "protocol/report/mail.h"

#include <jansson.h>

enum {
    REPORT_SUMMARY_REPORTS_MAX = 100000,
    REPORT_SUMMARY_SOURCES_MAX = 50000, /* further ones share the row "other", */
    REPORT_SUMMARY_NAMES_MAX = 2000,    /* as do further reporters and TLS failures */
    REPORT_SUMMARY_LIMIT_MAX = 2000,    /* sources in the result, */
    REPORT_SUMMARY_ROWS_MAX = 100,      /* and rows of each other list */
};

struct report_query {
    const char *domain;         /* reports about its subdomains count too */
    int64_t since_ms, until_ms; /* a report counts if its period overlaps this one */
    bool unauthenticated;       /* count reports from unauthenticated senders; otherwise they are only listed */
    size_t limit;               /* rows of each list in the result */
};

struct report_summary;
/* Copies the query; its domain must outlive the summary. */
struct report_summary *report_summary_new(const struct report_query *query);
void report_summary_free(struct report_summary **s);

/* Ignores a report about another domain or period. Counts a repeated one only as a duplicate. */
void report_summary_add(struct report_summary *s, const struct report *r, const struct report_sender *sender);
/* Has it seen REPORT_SUMMARY_REPORTS_MAX reports? Further ones are ignored. */
bool report_summary_is_full(const struct report_summary *s);

/* Where to find a report that cannot be read, and the reason. */
struct report_unreadable {
    int64_t received_ms;
    struct slice user, mailbox;
    uint32_t uid;
    const char *file, *why;
};
void report_summary_add_unreadable(struct report_summary *s, const struct report_unreadable *u);

struct report_dmarc_totals {
    uint64_t messages, failed;
    unsigned days; /* from the start of the first report to the end of the last, within the query's period */
};
struct report_dmarc_totals report_summary_dmarc(const struct report_summary *s);

/* The result, as docs/guide/dkim.md describes it; a new reference. Reporters' texts are escaped. Call it once. */
json_t *report_summary_json(struct report_summary *s);

#endif
