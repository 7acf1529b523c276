#include "protocol/report/internal.h"

#include "base/trim.h"
#include "protocol/dmarc/dmarc.h"

int report_record_add(struct report *r, const struct report_record *record, struct err_detail *e)
{
    if (r->record_n == REPORT_RECORDS_MAX)
        return err_set(e, ERR_TOOBIG, "more than %d records", REPORT_RECORDS_MAX);
    ARRAY_GROW(r->records, r->record_n, r->record_capacity, 16);
    r->records[r->record_n++] = *record;
    return 0;
}

const char *report_text(struct report *r, struct slice text)
{
    return arena_str(&r->arena, slice_first(text, REPORT_TEXT_MAX));
}

/* Without a byte order mark and leading white space. */
static struct slice content_of(struct slice text)
{
    (void)slice_iskip(&text, "\xef\xbb\xbf");
    return trim_start(text, TRIM_SPACE);
}

static int content_read(struct slice text, struct report *r, struct err_detail *e)
{
    if (text.n && text.p[0] == '<')
        return report_xml_read(text, r, e);
    if (text.n && text.p[0] == '{')
        return report_json_read(text, r, e);
    return err_set(e, ERR_PROTOCOL, "neither XML nor JSON");
}

int report_read(struct slice file, struct report *report_r, struct err_detail *e)
{
    struct buf storage = {0};
    struct slice plain;
    *report_r = (struct report){.organization = "", .id = "", .domain = "", .begin_s = -1, .end_s = -1};
    int rc = report_unpack(file, &storage, &plain, e);
    if (rc == 0)
        rc = content_read(content_of(plain), report_r, e);
    buf_close(&storage);
    if (rc == 0 && !report_r->id[0])
        return err_set(e, ERR_PROTOCOL, "no report ID");
    if (rc == 0 && (report_r->begin_s < 0 || report_r->end_s < report_r->begin_s))
        return err_set(e, ERR_PROTOCOL, "missing or invalid date range");
    return rc;
}

void report_close(struct report *r)
{
    arena_close(&r->arena);
    mem_free(PTR_TAKE(r->records));
}

bool report_domain_covers(const char *domain, struct slice name)
{
    name.n -= name.n > 0 && name.p[name.n - 1] == '.';
    return dmarc_is_below(name, slice_str(domain));
}
