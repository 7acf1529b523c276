#include "protocol/dkim/internal.h"

size_t dkim_fields_count(struct slice header)
{
    struct header_field one;
    size_t n = 0;
    for (size_t at = 0; header_next(header, &at, &one);)
        n++;
    return n;
}

void dkim_fields_open(struct dkim_fields *f, struct slice header, struct arena *a)
{
    struct header_field one;
    size_t at, all = dkim_fields_count(header), skip;
    skip = all > DKIM_FIELDS_MAX ? all - DKIM_FIELDS_MAX : 0;
    *f = (struct dkim_fields){.field = arena_alloc(a, (all - skip + 1) * sizeof *f->field),
                              .used = arena_alloc(a, all - skip + 1)};
    for (at = 0; header_next(header, &at, &one);)
        if (skip > 0)
            skip--;
        else
            f->field[f->n++] = one;
}

const struct header_field *dkim_fields_take(struct dkim_fields *f, struct slice name)
{
    for (size_t i = f->n; i-- > 0;)
        if (!f->used[i] && slice_ieq(f->field[i].name, name)) {
            f->used[i] = true;
            return &f->field[i];
        }
    return NULL;
}

void dkim_value_canonical(struct slice name, struct slice value, struct buf *out)
{
    bool blank = false, any = false;
    buf_commit(out, slice_lower(buf_reserve(out, name.n), name).n);
    buf_append_byte(out, ':');
    for (size_t i = 0; i < value.n; i++) {
        uint8_t c = value.p[i];
        if (c == ' ' || c == '\t' || c == '\r' || c == '\n') {
            blank = true;
            continue;
        }
        if (blank && any)
            buf_append_byte(out, ' ');
        blank = false;
        any = true;
        buf_append_byte(out, c);
    }
}

void dkim_field_canonical(const struct header_field *field, bool relaxed, struct buf *out)
{
    if (!relaxed) {
        buf_append_slice(out, field->line);
        return;
    }
    dkim_value_canonical(field->name, field->value, out);
    buf_append_str(out, "\r\n");
}
