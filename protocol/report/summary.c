#include "protocol/report/summary.h"

#include "base/escape.h"
#include "base/hash.h"
#include "base/json_string.h"

#include <stdio.h>
#include <stdlib.h>

enum { DAY_S = 24 * 3600 };
enum { SHOWN_TEXT_MAX = 100 }; /* bytes of a reporter's text, before escaping */

/* TLS uses only the first three. */
struct counts {
    uint64_t reports, total, failed;
    uint64_t dkim, spf, quarantined, rejected;
};

struct row {
    const char *name, *detail; /* a source; a reporter and its organization; or a TLS failure and its MX host */
    enum report_type type;
    bool authenticated;
    struct counts counts;
};

struct table {
    json_t *index; /* a hash table from key to position */
    struct row *rows;
    size_t n, capacity, max;
};

struct report_summary {
    struct report_query query;
    struct arena arena;
    json_t *seen; /* a set of the reports' identities */
    struct counts totals[REPORT_TLS + 1];
    int64_t dmarc_begin_s, dmarc_end_s; /* of the counted DMARC reports together */
    struct table sources, reporters, failures;
    uint64_t duplicates, unauthenticated, unreadable_n;
    json_t *unreadable;
};

/* ---- tables ---- */

static struct table table_make(size_t max)
{
    return (struct table){.index = json_object(), .rows = mem_alloc(sizeof(struct row)), .capacity = 1, .max = max};
}

static void table_close(struct table *t)
{
    json_decref(t->index);
    mem_free(t->rows);
}

/* A full table has up to four more rows named "other", one for each type and authentication status. */
static struct counts *table_get(struct report_summary *s, struct table *t, struct row row)
{
    char key[2 * REPORT_TEXT_MAX + 32];
    for (bool overflow = false;; overflow = true) {
        snprintf(key, sizeof key, "%d%d%zu %s%s", (int)row.type, row.authenticated, strlen(row.name), row.name,
                 row.detail);
        const json_t *position = json_object_get(t->index, key);
        if (position)
            return &t->rows[json_integer_value(position)].counts;
        if (t->n < t->max || overflow)
            break;
        row.name = "other";
        row.detail = "";
    }
    json_object_set_new_nocheck(t->index, key, json_integer((json_int_t)t->n));
    row.name = arena_str(&s->arena, slice_str(row.name));
    row.detail = arena_str(&s->arena, slice_str(row.detail));
    if (t->n == t->capacity) {
        t->capacity *= 2;
        t->rows = mem_realloc(t->rows, t->capacity * sizeof *t->rows);
    }
    t->rows[t->n] = row;
    return &t->rows[t->n++].counts;
}

struct report_summary *report_summary_new(const struct report_query *query)
{
    struct report_summary *s = mem_alloc(sizeof *s);
    *s = (struct report_summary){.query = *query,
                                 .seen = json_object(),
                                 .sources = table_make(REPORT_SUMMARY_SOURCES_MAX),
                                 .reporters = table_make(REPORT_SUMMARY_NAMES_MAX),
                                 .failures = table_make(REPORT_SUMMARY_NAMES_MAX),
                                 .unreadable = json_array()};
    return s;
}

void report_summary_free(struct report_summary **sp)
{
    struct report_summary *s = PTR_TAKE(*sp);
    if (!s)
        return;
    table_close(&s->sources);
    table_close(&s->reporters);
    table_close(&s->failures);
    json_decref(s->seen);
    json_decref(s->unreadable);
    arena_close(&s->arena);
    mem_free(s);
}

/* ---- adding ---- */

static bool is_wanted(const struct report_query *q, const struct report *r)
{
    if (r->end_s * 1000 < q->since_ms || r->begin_s * 1000 >= q->until_ms)
        return false;
    for (size_t i = 0; r->type == REPORT_TLS && i < r->record_n; i++)
        if (report_domain_covers(q->domain, slice_str(r->records[i].domain)))
            return true;
    return report_domain_covers(q->domain, slice_str(r->domain));
}

/* The sender is part of the identity, so that nobody can suppress a report by sending its ID first. */
static bool is_repeated(struct report_summary *s, const struct report *r, const char *sender, bool counted)
{
    AUTO_BUF identity = {};
    char key[BODY_HASH_SIZE + 1];
    const char *domain = r->type == REPORT_TLS ? r->records[0].domain : r->domain;
    buf_printf(&identity, "%d %d %lld", (int)r->type, counted, (long long)r->begin_s);
    buf_put_bytes(&identity, slice_str(sender));
    buf_put_bytes(&identity, slice_str(r->organization));
    buf_put_bytes(&identity, slice_str(r->id));
    buf_put_bytes(&identity, slice_str(domain));
    struct body_hash hash = body_hash_of(buf_slice(&identity));
    hex_encode(slice_make(hash.b, BODY_HASH_SIZE / 2), key);
    bool repeated = json_object_get(s->seen, key) != NULL;
    json_object_set_new_nocheck(s->seen, key, json_true());
    return repeated;
}

static void record_count(struct counts *c, enum report_type type, const struct report_record *r)
{
    c->total += r->count;
    if (type == REPORT_TLS) {
        c->failed += r->failed;
        return;
    }
    c->failed += r->dkim || r->spf ? 0 : r->count;
    c->dkim += r->dkim ? r->count : 0;
    c->spf += r->spf ? r->count : 0;
    c->quarantined += r->disposition == REPORT_DISPOSITION_QUARANTINE ? r->count : 0;
    c->rejected += r->disposition == REPORT_DISPOSITION_REJECT ? r->count : 0;
}

static void record_add(struct report_summary *s, enum report_type type, const struct report_record *r)
{
    if (r->failure) {
        table_get(s, &s->failures, (struct row){.name = r->failure, .detail = r->host})->failed += r->count;
        return;
    }
    record_count(&s->totals[type], type, r);
    if (type == REPORT_DMARC)
        record_count(table_get(s, &s->sources, (struct row){.name = r->source, .detail = ""}), type, r);
}

static void dmarc_period_extend(struct report_summary *s, const struct report *r)
{
    int64_t begin_s = r->begin_s * 1000 < s->query.since_ms ? s->query.since_ms / 1000 : r->begin_s;
    if (s->totals[REPORT_DMARC].reports == 0 || begin_s < s->dmarc_begin_s)
        s->dmarc_begin_s = begin_s;
    if (r->end_s > s->dmarc_end_s)
        s->dmarc_end_s = r->end_s;
}

void report_summary_add(struct report_summary *s, const struct report *r, const struct report_sender *sender)
{
    bool counted = sender->authenticated || s->query.unauthenticated;
    if (!is_wanted(&s->query, r) || report_summary_is_full(s))
        return;
    if (is_repeated(s, r, sender->domain, counted)) {
        s->duplicates++;
        return;
    }
    const struct row row = {
        .name = sender->domain, .detail = r->organization, .type = r->type, .authenticated = sender->authenticated};
    struct counts *reporter = table_get(s, &s->reporters, row);
    reporter->reports++;
    if (counted && r->type == REPORT_DMARC)
        dmarc_period_extend(s, r);
    s->totals[r->type].reports += counted;
    s->unauthenticated += !sender->authenticated;
    for (const struct report_record *record = r->records; r->record_n && record < r->records + r->record_n; record++) {
        if (r->type == REPORT_TLS && !report_domain_covers(s->query.domain, slice_str(record->domain)))
            continue;
        if (!record->failure)
            record_count(reporter, r->type, record);
        if (counted)
            record_add(s, r->type, record);
    }
}

bool report_summary_is_full(const struct report_summary *s)
{
    return json_object_size(s->seen) >= REPORT_SUMMARY_REPORTS_MAX;
}

/* ---- the result ---- */

struct report_dmarc_totals report_summary_dmarc(const struct report_summary *s)
{
    const struct counts *c = &s->totals[REPORT_DMARC];
    int64_t seconds = s->dmarc_end_s > s->dmarc_begin_s ? s->dmarc_end_s - s->dmarc_begin_s : 0;
    return (struct report_dmarc_totals){c->total, c->failed, (unsigned)((seconds + DAY_S / 2) / DAY_S)};
}

static json_t *text_json(struct slice text)
{
    struct buf escaped = {0};
    escape_text(slice_first(text, SHOWN_TEXT_MAX), ESCAPE_LINE, &escaped);
    return json_of_buf(&escaped);
}

static size_t rows_max(const struct report_summary *s, size_t max)
{
    return s->query.limit < max ? s->query.limit : max;
}

void report_summary_add_unreadable(struct report_summary *s, const struct report_unreadable *u)
{
    if (s->unreadable_n++ >= rows_max(s, REPORT_SUMMARY_ROWS_MAX))
        return;
    json_array_append_new(s->unreadable,
                          json_pack("{s:I, s:o, s:o, s:I, s:o, s:o}", "received_ms", (json_int_t)u->received_ms, "user",
                                    text_json(u->user), "mailbox", text_json(u->mailbox), "uid", (json_int_t)u->uid,
                                    "file", text_json(slice_str(u->file)), "error", text_json(slice_str(u->why))));
}

static void number_set(json_t *object, const char *key, uint64_t n)
{
    json_object_set_new(object, key, json_integer((json_int_t)n));
}

static json_t *outcomes_set(json_t *object, const char *total, const struct counts *c)
{
    number_set(object, total, c->total);
    number_set(object, "passed", c->total - c->failed);
    number_set(object, "failed", c->failed);
    return object;
}

static json_t *dmarc_set(json_t *object, const struct counts *c)
{
    outcomes_set(object, "messages", c);
    number_set(object, "dkim_passed", c->dkim);
    number_set(object, "spf_passed", c->spf);
    number_set(object, "delivered", c->total - c->quarantined - c->rejected);
    number_set(object, "quarantined", c->quarantined);
    number_set(object, "rejected", c->rejected);
    return object;
}

static json_t *source_json(const struct row *r)
{
    return dmarc_set(json_pack("{s:s}", "source", r->name), &r->counts);
}

static json_t *reporter_json(const struct row *r)
{
    return outcomes_set(json_pack("{s:o, s:o, s:s, s:b, s:I}", "reporter", text_json(slice_str(r->name)),
                                  "organization", text_json(slice_str(r->detail)), "type",
                                  r->type == REPORT_TLS ? "tls" : "dmarc", "authenticated", r->authenticated, "reports",
                                  (json_int_t)r->counts.reports),
                        "total", &r->counts);
}

static json_t *failure_json(const struct row *r)
{
    return json_pack("{s:o, s:o, s:I}", "type", text_json(slice_str(r->name)), "host", text_json(slice_str(r->detail)),
                     "sessions", (json_int_t)r->counts.failed);
}

/* Authenticated rows first, so that forged reports cannot push them out of the list; then by failures and by volume. */
static int row_compare(const void *pa, const void *pb)
{
    const struct row *a = pa, *b = pb;
    if (a->authenticated != b->authenticated)
        return a->authenticated ? -1 : 1;
    if (a->counts.failed != b->counts.failed)
        return a->counts.failed > b->counts.failed ? -1 : 1;
    if (a->counts.total != b->counts.total)
        return a->counts.total > b->counts.total ? -1 : 1;
    int order = strcmp(a->name, b->name);
    return order ? order : strcmp(a->detail, b->detail);
}

/* Sets result[key] to the first rows, and result.totals[key] to the number of all. */
static void table_set(json_t *result, const char *key, struct table *t, size_t max,
                      json_t *(*row_json)(const struct row *r))
{
    json_t *rows = json_array();
    qsort(t->rows, t->n, sizeof *t->rows, row_compare);
    for (size_t i = 0; i < t->n && i < max; i++)
        json_array_append_new(rows, row_json(&t->rows[i]));
    json_object_set_new(result, key, rows);
    number_set(json_object_get(result, "totals"), key, t->n);
}

json_t *report_summary_json(struct report_summary *s)
{
    const struct counts *dmarc = &s->totals[REPORT_DMARC], *tls = &s->totals[REPORT_TLS];
    json_t *result =
        json_pack("{s:o, s:o, s:I, s:I, s:O, s:{s:I}}", "dmarc",
                  dmarc_set(json_pack("{s:I}", "reports", (json_int_t)dmarc->reports), dmarc), "tls",
                  outcomes_set(json_pack("{s:I}", "reports", (json_int_t)tls->reports), "sessions", tls), "duplicates",
                  (json_int_t)s->duplicates, "unauthenticated", (json_int_t)s->unauthenticated, "unreadable",
                  s->unreadable, "totals", "unreadable", (json_int_t)s->unreadable_n);
    table_set(result, "sources", &s->sources, rows_max(s, REPORT_SUMMARY_LIMIT_MAX), source_json);
    table_set(result, "reporters", &s->reporters, rows_max(s, REPORT_SUMMARY_ROWS_MAX), reporter_json);
    table_set(result, "tls_failures", &s->failures, rows_max(s, REPORT_SUMMARY_ROWS_MAX), failure_json);
    return result;
}
