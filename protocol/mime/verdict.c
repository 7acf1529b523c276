#include "protocol/mime/verdict.h"

#include "base/text.h"
#include "protocol/mime/record.h"
#include "protocol/mime/text.h"

/* ---- signers ---- */

bool verdict_signer_next(const struct sender_verdict *v, size_t *at, struct slice *domain_r)
{
    struct slice rest = slice_from(slice_str(v->signers), *at);
    *domain_r = slice_first(rest, slice_find(rest, ' '));
    *at += domain_r->n + 1;
    return domain_r->n > 0;
}

bool verdict_is_signer(const struct sender_verdict *v, struct slice domain)
{
    struct slice signer;
    for (size_t at = 0; verdict_signer_next(v, &at, &signer);)
        if (slice_ieq(signer, domain))
            return true;
    return false;
}

void verdict_signer_add(struct sender_verdict *v, struct slice domain)
{
    size_t n = strlen(v->signers);
    if (domain.n == 0 || domain.n >= VERDICT_SIGNERS_MAX - n || verdict_is_signer(v, domain))
        return;
    if (!slice_is_visible(domain, ""))
        return;
    n += slice_lower(v->signers + n, domain).n;
    v->signers[n++] = ' ';
    v->signers[n] = 0;
}

/* ---- changes of the header ---- */

static bool is_from(struct slice name)
{
    return slice_ieq(name, SLICE_LITERAL("From"));
}

static bool is_shown(struct slice name)
{
    static const char names[] =
        "From Sender Reply-To To Cc Bcc Subject Date Message-ID In-Reply-To References MIME-Version DKIM-Signature";
    return words_have(names, name) ||
           words_have("Content- List- Resent-", slice_first(name, slice_find(name, '-') + 1));
}

/* Empty after the last one. */
static struct slice line_next(struct slice header, size_t *at, bool (*counts)(struct slice name))
{
    struct header_field field;
    while (header_next(header, at, &field))
        if (counts(field.name))
            return field.line;
    return SLICE_LITERAL("");
}

static bool fields_equal(struct slice a, struct slice b, bool (*counts)(struct slice name))
{
    for (size_t a_at = 0, b_at = 0;;) {
        struct slice line = line_next(a, &a_at, counts);
        if (!slice_eq(line, line_next(b, &b_at, counts)))
            return false;
        if (line.n == 0)
            return true;
    }
}

/* A warning stays: an edit must not make forged mail look harmless. */
static void withdraw(struct sender_verdict *v)
{
    bool warns = v->result == VERDICT_FAIL || v->result == VERDICT_UNVERIFIED;
    *v = (struct sender_verdict){.result = warns ? v->result : VERDICT_UNKNOWN};
}

void verdict_header_filtered(struct sender_verdict *v, struct slice was, struct slice is)
{
    if (v->result != VERDICT_UNKNOWN && !fields_equal(was, is, is_from))
        withdraw(v);
}

void verdict_header_edited(struct sender_verdict *v, struct slice was, struct slice is)
{
    if (v->result != VERDICT_UNKNOWN && !fields_equal(was, is, is_shown))
        withdraw(v);
}

/* ---- in the summary ---- */

/* Reads up to the verdict's place. Returns the version. */
static uint8_t front_read(struct reader *r)
{
    uint8_t version = read_u8(r);
    mime_read_string(r);
    mime_read_string(r);
    return version;
}

struct sender_verdict verdict_of_summary(struct slice summary)
{
    struct sender_verdict v = {0};
    struct reader r = {.in = summary};
    if (front_read(&r) != MIME_VERSION_VERDICT)
        return v;
    struct slice stored = mime_read_string(&r), signers = slice_from(stored, 1);
    if (stored.n == 0 || stored.p[0] >= VERDICT_RESULTS || signers.n > VERDICT_SIGNERS_MAX)
        return v;
    v.result = (enum verdict_result)stored.p[0];
    for (size_t i = 0; i < signers.n; i++)
        v.signers[i] = (char)signers.p[i];
    return v;
}

void verdict_summary_set(struct buf *summary, const struct sender_verdict *v)
{
    struct reader r = {.in = buf_slice(summary)};
    struct buf out = {0};
    uint8_t version = front_read(&r);
    struct slice front = slice_first(buf_slice(summary), buf_len(summary) - r.in.n);
    if (version == MIME_VERSION_VERDICT)
        mime_read_string(&r);
    else if (version != MIME_VERSION || v->result == VERDICT_UNKNOWN)
        return;
    buf_append_byte(&out, v->result == VERDICT_UNKNOWN ? MIME_VERSION : MIME_VERSION_VERDICT);
    buf_append_slice(&out, slice_from(front, 1));
    if (v->result != VERDICT_UNKNOWN) {
        mime_put_number(&out, 1 + strlen(v->signers));
        buf_append_byte(&out, (uint8_t)v->result);
        buf_append_str(&out, v->signers);
    }
    buf_append_slice(&out, r.in);
    buf_close(summary);
    *summary = out;
}
