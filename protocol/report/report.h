/* Reads a received DMARC aggregate report (RFC 7489 7.2, RFC 9990) or TLS report (RFC 8460). Reports are untrusted: size,
 * nesting and memory are limited, and XML with a document type declaration is rejected. Pure; any thread. */
#ifndef PROTOCOL_REPORT_REPORT_H
#define PROTOCOL_REPORT_REPORT_H

#include "base/buf.h"
#include "base/err.h"
#include "base/mem.h"

enum {
    REPORT_XML_MAX = 32 * 1024 * 1024, /* bytes, after decompression */
    REPORT_JSON_MAX = 1024 * 1024,
    REPORT_TEXT_MAX = 255,        /* bytes of a name or an ID; the rest is cut off */
    REPORT_COUNT_MAX = 100000000, /* of one record */
    REPORT_RECORDS_MAX = 100000,
};

enum report_type { REPORT_DMARC, REPORT_TLS };
enum report_disposition { REPORT_DISPOSITION_NONE, REPORT_DISPOSITION_QUARANTINE, REPORT_DISPOSITION_REJECT };

struct report_record {
    uint64_t count; /* messages or sessions */

    /* DMARC */
    const char *source; /* an IP address in canonical form, or "invalid" */
    bool dkim, spf;     /* passed, and aligned */
    enum report_disposition disposition;

    /* TLS: either the totals of a policy, in `count` and `failed`, or one kind of its failures. */
    const char *domain;
    uint64_t failed;
    const char *failure, *host; /* NULL for totals */
};

/* Texts are as the reporter wrote them, and may be invalid UTF-8. */
struct report {
    struct arena arena;
    enum report_type type;
    const char *organization, *id;
    const char *domain; /* DMARC: the policy domain */
    int64_t begin_s, end_s;
    struct report_record *records;
    size_t record_n, record_capacity;
};

/* file: XML or JSON, plain or compressed with gzip or zip; its content decides. Returns 0, or ERR_PROTOCOL or ERR_TOOBIG with
 * the reason in e. Call report_close in either case. */
int report_read(struct slice file, struct report *report_r, struct err_detail *e);
void report_close(struct report *r);

/* Is `name` the domain or one of its subdomains? Ignores case and a final dot. */
bool report_domain_covers(const char *domain, struct slice name);

#endif
