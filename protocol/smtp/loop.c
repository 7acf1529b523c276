#include "protocol/smtp/loop.h"

#include "base/hash.h"
#include "base/numbers.h"
#include "protocol/mime/text.h"

#include <inttypes.h>

static const char field_name[] = "X-Merlion-Loop";

static uint64_t mark_of(uint64_t cluster, struct slice alias)
{
    AUTO_BUF text = {};

    buf_put_u64(&text, cluster);
    buf_commit(&text, slice_lower(buf_reserve(&text, alias.n), alias).n);
    struct body_hash hash = body_hash_of(buf_slice(&text));
    return get_be64(hash.b);
}

void smtp_loop_marks_add(struct smtp_loop_marks *m, uint64_t cluster, struct slice alias)
{
    uint64_t mark = mark_of(cluster, alias);

    if (m->n < SMTP_LOOP_MARKS_MAX && !u64_is_among(mark, m->mark, m->n))
        m->mark[m->n++] = mark;
}

bool smtp_loop_marks_have(const struct smtp_loop_marks *m, uint64_t cluster, struct slice alias)
{
    return m->n > 0 && u64_is_among(mark_of(cluster, alias), m->mark, m->n);
}

void smtp_loop_marks_write(const struct smtp_loop_marks *m, struct buf *out)
{
    for (unsigned i = 0; i < m->n; i++)
        buf_printf(out, "%s: %" PRIu64 "\r\n", field_name, m->mark[i]);
}

void smtp_loop_marks_read(struct slice header, struct smtp_loop_marks *m_r)
{
    struct header_field field;

    m_r->n = 0;
    for (size_t at = 0; m_r->n < SMTP_LOOP_MARKS_MAX && header_next(header, &at, &field);)
        if (slice_ieq(field.name, slice_str(field_name)) &&
            slice_u64(slice_trim(field.value), UINT64_MAX, &m_r->mark[m_r->n]) == 0)
            m_r->n++;
}
