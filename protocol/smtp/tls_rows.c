#include "base/split.h"
#include "base/trim.h"
#include "protocol/smtp/tls_report.h"

#include "base/err.h"
#include "base/mem.h"

#include <stdlib.h>

enum { COLUMNS = 7 /* before the number */, NAME_OCTETS = 255, POLICY_MAX = 2000, WHY_MAX = 200 };

static const char *const kinds[] = {
    [TLS_POLICY_NONE] = "no-policy-found", [TLS_POLICY_STS] = "sts", [TLS_POLICY_TLSA] = "tlsa"};

/* Others wrote it: a bar stands for the end of a line, and nothing else that is no plain text comes in. */
static void column_write(struct slice text, size_t most, struct buf *out)
{
    for (size_t i = 0; i < text.n && i < most; i++) {
        uint8_t c = text.p[i];
        if (c == '\n')
            buf_append_byte(out, '|');
        else if (c != '\r')
            buf_append_byte(out, c > ' ' && c < 0x7f && c != '|' ? c : ' ');
    }
}

/* "192.0.2.1" of "192.0.2.1:25", "2001:db8::1" of "[2001:db8::1]:25". */
static struct slice without_port(const char *address)
{
    struct slice all = slice_str(address);
    if (all.n && all.p[0] == '[')
        return slice_first(slice_from(all, 1), slice_find(all, ']') - 1);
    return slice_first(all, slice_find(all, ':'));
}

void tls_session_write(const struct tls_session *s, struct buf *out)
{
    const struct slice texts[] = {slice_str(s->failure), slice_str(s->host), without_port(s->address),
                                  slice_str(s->why)};
    column_write(slice_str(s->domain), NAME_OCTETS, out);
    buf_printf(out, "\t%s\t", kinds[s->kind]);
    column_write(s->policy, POLICY_MAX, out);
    for (unsigned i = 0; i < 4; i++) {
        buf_append_byte(out, '\t');
        if (s->failure)
            column_write(texts[i], i == 3 ? WHY_MAX : NAME_OCTETS, out);
    }
}

void tls_row_end(struct buf *out, uint64_t sessions)
{
    buf_append_byte(out, '\t');
    buf_append_u64(out, sessions);
    buf_append_byte(out, '\n');
}

static bool row_read(struct slice line, struct tls_row *r)
{
    const size_t count_at = last_part_start(line, '\t');
    r->text = slice_first(line, count_at - 1);
    return slice_count(line, '\t') == COLUMNS && slice_u64(slice_from(line, count_at), INT64_MAX, &r->sessions) == 0;
}

static int by_text(const void *a, const void *b)
{
    return slice_cmp(((const struct tls_row *)a)->text, ((const struct tls_row *)b)->text);
}

void tls_rows_read(struct slice text, struct tls_rows *r)
{
    size_t lines = 1 + slice_count(text, '\n'), n = 0;
    *r = (struct tls_rows){.row = mem_alloc(lines * sizeof *r->row)};
    while (text.n)
        n += row_read(split_next(&text, '\n'), &r->row[n]);
    if (n)
        qsort(r->row, n, sizeof *r->row, by_text);
    for (size_t i = 0; i < n; i++)
        if (r->n && slice_eq(r->row[r->n - 1].text, r->row[i].text))
            r->row[r->n - 1].sessions += r->row[i].sessions;
        else
            r->row[r->n++] = r->row[i];
}

static struct slice domain_of(struct slice row)
{
    return slice_first(row, slice_find(row, '\t'));
}

size_t tls_rows_domain(const struct tls_rows *r, size_t at, struct slice *domain_r)
{
    size_t end = at;
    *domain_r = at < r->n ? domain_of(r->row[at].text) : (struct slice){0};
    while (end < r->n && slice_eq(domain_of(r->row[end].text), *domain_r))
        end++;
    return end - at;
}
