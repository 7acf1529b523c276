#include "protocol/report/mail.h"

#include "base/split.h"
#include "base/text.h"
#include "protocol/mime/address.h"
#include "protocol/mime/record.h"
#include "protocol/mime/results.h"
#include "protocol/mime/text.h"
#include "protocol/mime/transfer.h"

#include <ctype.h>
#include <stdio.h>

enum { SUBJECT_MAX = 200 }; /* bytes that are searched */

static bool contains(struct slice text, const char *word)
{
    for (; text.n; text = slice_from(text, 1))
        if (slice_istarts(text, slice_str(word)))
            return true;
    return false;
}

bool report_subject_matches(struct slice subject)
{
    return contains(slice_first(subject, SUBJECT_MAX), "Report Domain:");
}

/* ---- parts ---- */

static void name_find(struct slice params, uint64_t n, const char *key, char out[REPORT_TEXT_MAX + 1])
{
    struct reader r = {.in = params};
    for (uint64_t i = 0; i < n && !r.failed; i++) {
        struct slice name = mime_read_string(&r), value = mime_read_string(&r);
        if (value.n && slice_eq(name, slice_str(key)))
            snprintf(out, REPORT_TEXT_MAX + 1, "%.*s", (int)value.n, (const char *)value.p);
    }
}

static bool has_report_format(const struct mime_record *part, const char *name)
{
    return split_has(SLICE_LITERAL("xml gzip x-gzip zip x-zip x-zip-compressed json"), ' ', part->subtype) ||
           words_have(".xml .gz .gzip .zip .json", slice_str(strrchr(name, '.')));
}

/* The second field of "receiver!policy-domain!begin!end.xml.gz"; empty if the name has another form. */
static struct slice name_domain(const char *name)
{
    const char *first = strchr(name, '!'), *second = first ? strchr(first + 1, '!') : NULL;
    if (!second || !isdigit((unsigned char)second[1]))
        return (struct slice){0};
    return slice_make(first + 1, (size_t)(second - first - 1));
}

static bool is_report(const struct mime_record *part, const char *name, const char *domain, bool announced)
{
    struct slice named = name_domain(name);
    if (part->kind != MIME_LEAF || (named.n && !report_domain_covers(domain, named)))
        return false;
    return slice_istarts(part->subtype, SLICE_LITERAL("tlsrpt+")) ||
           ((announced || named.n) && has_report_format(part, name));
}

bool report_is_announced(struct slice summary)
{
    AUTO_BUF subject = {};
    mime_summary_field(summary, MIME_SUBJECT, &subject);
    return report_subject_matches(buf_slice(&subject)) ||
           contains(slice_first(buf_slice(&subject), SUBJECT_MAX), "DMARC");
}

unsigned report_parts_find(struct slice summary, const char *domain, bool announced,
                           struct report_part parts_r[REPORT_PARTS_MAX])
{
    struct {
        uint64_t parent_at, left;
    } levels[MIME_DEPTH_MAX + 1] = {{0, 1}};
    struct reader parts;
    unsigned n = 0, depth = 1;
    if (mime_summary_check(summary))
        return 0;
    mime_summary_open(summary, &parts);
    while (depth > 0 && n < REPORT_PARTS_MAX && !parts.failed) {
        struct mime_record part;
        if (levels[depth - 1].left-- == 0) {
            depth--;
            continue;
        }
        mime_record_read(&parts, levels[depth - 1].parent_at, &part);
        if (part.kind == MIME_MULTIPART && depth <= MIME_DEPTH_MAX) {
            levels[depth].parent_at = part.body_at;
            levels[depth++].left = part.child_n;
            continue;
        }
        mime_record_skip_children(&parts, &part); /* an attached message has another sender */
        parts_r[n] = (struct report_part){.encoding = part.encoding, .at = part.body_at, .n = part.body_n};
        name_find(part.params, part.param_n, "name", parts_r[n].name);
        name_find(part.disposition_params, part.disposition_param_n, "filename", parts_r[n].name);
        n += is_report(&part, parts_r[n].name, domain, announced);
    }
    return n;
}

int report_part_read(struct slice message, const struct report_part *part, struct report *report_r,
                     struct err_detail *e)
{
    AUTO_BUF file = {};
    transfer_decode(part->encoding, slice_first(slice_from(message, part->at), part->n), &file);
    return report_read(buf_slice(&file), report_r, e);
}

/* ---- the sender ---- */

struct authors {
    struct report_sender *sender;
    unsigned n;
    bool is_postmaster;
};

static bool author_take(void *arg, const struct mime_address *a)
{
    struct authors *all = arg;
    struct slice host = slice_first(a->host, REPORT_TEXT_MAX);
    slice_lower(all->sender->domain, host);
    all->sender->domain[host.n] = 0;
    all->is_postmaster = slice_eq(a->mailbox, SLICE_LITERAL("postmaster"));
    return ++all->n < 2;
}

static void authors_read(struct slice value, struct authors *all)
{
    AUTO_BUF unfolded = {};
    header_unfold(value, &unfolded);
    if (!mime_address_each(buf_slice(&unfolded), author_take, all))
        all->n = 2;
}

static bool is_authenticated(const struct sender_verdict *verdict, const char *domain)
{
    struct slice signed_by;
    bool is = verdict->result == VERDICT_PASS;
    for (size_t at = 0; !is && verdict_signer_next(verdict, &at, &signed_by);) {
        char *signer = mem_strndup(signed_by);
        is = report_domain_covers(signer, slice_str(domain));
        mem_free(signer);
    }
    return is;
}

static struct sender_verdict verdict_infer(struct slice message)
{
    if (slice_istarts(message, SLICE_LITERAL("Return-Path: <>\r\nDate:")))
        return (struct sender_verdict){.result = VERDICT_LOCAL};
    return results_verdict_infer(message);
}

/* Mail without a Received field did not come through SMTP. */
void report_sender_read(struct slice message, const struct sender_verdict *recorded, struct report_sender *sender_r)
{
    struct authors authors = {.sender = sender_r};
    struct header_field field;
    const struct sender_verdict verdict = recorded ? *recorded : verdict_infer(message);
    bool received = false;
    *sender_r = (struct report_sender){.authenticated = false};
    for (size_t at = 0; header_next(message, &at, &field);) {
        if (slice_ieq(field.name, SLICE_LITERAL("From")))
            authors_read(field.value, &authors);
        received = received || slice_ieq(field.name, SLICE_LITERAL("Received"));
    }
    if (authors.n != 1 || !sender_r->domain[0]) {
        sender_r->domain[0] = 0;
        return;
    }
    sender_r->authenticated = is_authenticated(&verdict, sender_r->domain) ||
                              (verdict.result == VERDICT_LOCAL && !received && authors.is_postmaster);
}
