/* Reports about TLS between mail servers (RFC 8460): who wants them, what is kept for them, what they say. Pure.
 *
 *   a session ─► tls_session_write: a row ─► (the same ones counted, by each node) ─► tls_rows_read: a day, of all nodes
 *                                                                       of a domain ─► tls_report_json, tls_report_mail
 *
 * A row is a line of text with tabs between its columns: domain, kind of policy, what that said, how it went (empty: well),
 * mail host, its address, why, and how many sessions were just so. */
#ifndef SMTP_TLS_REPORT_H
#define SMTP_TLS_REPORT_H

#include "base/buf.h"

/* ---- who wants them ---- */

enum { TLS_REPORT_URIS_MAX = 4 };

/* Where reports go, by the one TXT record of "_smtp._tls.DOMAIN" that there may be (3). texts: n records, a NUL after each.
 * Returns how many URIs; 0: nobody wants any. */
unsigned tls_report_uris(const char *texts, unsigned n, struct slice uris_r[TLS_REPORT_URIS_MAX]);
/* Appends the address of a "mailto:" URI (RFC 6068); false, and nothing: it is another one, or has several addresses. */
bool tls_report_mailbox(struct slice uri, struct buf *out);

/* ---- rows ---- */

enum tls_policy_kind { TLS_POLICY_NONE, TLS_POLICY_STS, TLS_POLICY_TLSA };
struct tls_session {
    const char *domain; /* whose mail it was for */
    enum tls_policy_kind kind;
    struct slice policy;              /* its lines (MTA-STS), or records as text, a line each (DANE) */
    const char *failure;              /* a result-type (4.3); NULL: it went well */
    const char *host, *address, *why; /* of a failure: the mail host, "ADDRESS:PORT", what was wrong; NULL: not known */
};
/* Appends its row, without the number and the line's end. */
void tls_session_write(const struct tls_session *s, struct buf *out);
void tls_row_end(struct buf *out, uint64_t sessions);

struct tls_row {
    struct slice text; /* all but the number */
    uint64_t sessions;
};
struct tls_rows {
    struct tls_row *row; /* by domain, then by policy */
    size_t n;
};
/* Adds up what is the same, whoever counted it; what is no row is left out. Slices are of text; mem_free r_r->row. */
void tls_rows_read(struct slice text, struct tls_rows *r_r);
/* How many from `at` on are about the same domain, and which. 0: there are no more. */
size_t tls_rows_domain(const struct tls_rows *r, size_t at, struct slice *domain_r);

/* ---- the report ---- */

struct tls_report {
    struct slice domain;   /* that it is about */
    const char *submitter; /* a domain of ours */
    int64_t day_ms;        /* where the day begins, UTC */
    const struct tls_row *row;
    size_t n;
    char id[64]; /* tls_report_identify: the same rows have the same one */
};
void tls_report_identify(struct tls_report *r);
/* 4.4. Of very many kinds of failures the first ones are described, and all are counted. */
void tls_report_json(const struct tls_report *r, struct buf *out);
/* The message that carries it (5.3), with CRLF; gzip: the JSON, packed. */
void tls_report_mail(const struct tls_report *r, const char *to, struct slice gzip, struct buf *out);
/* Appends an attachment in base64, in lines that end with CRLF. */
void report_base64_write(struct slice in, struct buf *out);

#endif
