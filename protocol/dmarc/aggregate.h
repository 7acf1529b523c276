/* Outgoing DMARC aggregate reports (RFC 9990, formerly RFC 7489 7.2): their destinations, the rows that nodes count, the
 * XML and its message. Pure.
 *
 * A row is a line of tab-separated columns: policy domain, source address, From domain, MAIL FROM domain, evaluation, DKIM
 * results, SPF result and count. That is the layout of TLS report rows, so tls_rows_read adds up both kinds. */
#ifndef PROTOCOL_DMARC_AGGREGATE_H
#define PROTOCOL_DMARC_AGGREGATE_H

#include "protocol/dkim/dkim.h"
#include "protocol/dmarc/dmarc.h"
#include "protocol/smtp/tls_report.h"

/* ---- destinations ---- */

enum { DMARC_RUA_MAX = 4, DMARC_ADDRESS_MAX = 254 };

struct dmarc_destination {
    char address[DMARC_ADDRESS_MAX + 1]; /* has one "@"; its domain is a host name in lower case */
    uint64_t size_max;                   /* of the encoded report (RFC 7489 6.2); UINT64_MAX: no limit */
};
struct dmarc_destinations {
    struct dmarc_destination list[DMARC_RUA_MAX];
    unsigned n;
};
const char *dmarc_destination_host(const struct dmarc_destination *d);
/* Ignores a repeated address, and any beyond DMARC_RUA_MAX. */
void dmarc_destinations_add(struct dmarc_destinations *all, const struct dmarc_destination *d);
/* The mailto: URIs of a record's rua tag. Other and malformed URIs are ignored. */
void dmarc_rua_read(struct slice record, struct dmarc_destinations *all_r);
/* Verifies an external destination against the TXT records of POLICY-DOMAIN._report._dmarc.HOST: n texts, each followed by
 * NUL. Adds it to `verified`, or the addresses on the same host that replace it, or nothing. */
void dmarc_external_verify(const struct dmarc_destination *d, const char *texts, unsigned n,
                           struct dmarc_destinations *verified);

/* ---- rows ---- */

/* The evaluation of one message. Results and reasons are the keywords of the report's schema. */
struct dmarc_evaluation {
    const char *policy_domain, *source, *header_from;
    const char *envelope_from; /* a domain; "" for the null sender */
    const char *disposition;
    const char *reason; /* why the disposition differs from the policy; NULL: it does not */
    bool dkim_aligned, spf_aligned;
    const char *spf_domain, *spf_result;
    struct {
        struct slice domain, selector;
        const char *result;
    } dkim[DKIM_SIGNATURES_MAX];
    unsigned dkim_n;
};
/* Appends the row without its count, for tls_row_end. Characters that no name can have become "?". */
void dmarc_row_write(const struct dmarc_evaluation *e, struct buf *out);

/* ---- the report ---- */

enum { DMARC_REPORT_ROWS_BYTES_MAX = 512 * 1024 }; /* further rows are left out, and the report says so */

struct dmarc_aggregate {
    const char *domain, *submitter; /* the policy domain, and a local one */
    struct dmarc_record policy;
    int64_t day_ms; /* start of the UTC day */
    const struct tls_row *row;
    size_t n;
    char id[48];
};
/* Sets the ID, which depends only on the cluster, the day and the domain. */
void dmarc_aggregate_identify(struct dmarc_aggregate *a, uint64_t cluster);
void dmarc_aggregate_xml(const struct dmarc_aggregate *a, struct buf *out);
/* The message, with CRLF. attachment: the XML, compressed with gzip and encoded by report_base64_write. */
void dmarc_aggregate_mail(const struct dmarc_aggregate *a, const char *to, struct slice attachment, struct buf *out);

#endif
