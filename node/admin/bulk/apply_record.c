#include "node/admin/bulk/apply_record.h"

#include "base/split.h"

#include <stdlib.h>

struct heading {
    size_t start, end; /* in apply.shown */
    bool is_new;
    enum apply_kind kind;
    const char *name;
};

void apply_heading_add(struct apply *a, bool is_new, enum apply_kind kind, const char *name)
{
    struct heading h = {.start = buf_len(&a->shown), .is_new = is_new, .kind = kind, .name = name};
    buf_printf(&a->shown, "%c %s %s:", is_new ? '+' : '~', apply_kind_names[kind], name);
    h.end = buf_len(&a->shown);
    buf_append(&a->headings, &h, sizeof h);
}

static int by_start(const void *key, const void *element)
{
    size_t wanted = *(const size_t *)key, start = ((const struct heading *)element)->start;
    return (wanted > start) - (wanted < start);
}

static json_t *record_of(const struct apply *a, size_t offset, struct slice line)
{
    struct slice all = buf_slice(&a->headings);
    const struct heading *h = all.n ? bsearch(&offset, all.p, all.n / sizeof *h, sizeof *h, by_start) : NULL;
    if (!h)
        return json_pack("{s:o}", "detail", admin_text(slice_trim(line)));
    return json_pack("{s:s, s:s, s:o, s:o}", "action", h->is_new ? "add" : "update", "kind", apply_kind_names[h->kind],
                     "name", admin_text(slice_str(h->name)), "detail",
                     admin_text(slice_trim(slice_from(line, h->end - h->start))));
}

json_t *apply_records(const struct apply *a, size_t offset, struct slice lines)
{
    json_t *records = json_array();
    while (lines.n > 0) {
        struct slice line = split_next(&lines, '\n');
        json_array_append_new(records, record_of(a, offset, line));
        offset += line.n + 1;
    }
    return records;
}
