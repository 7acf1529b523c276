#include "node/transport/outbound/queue/deliver/tally.h"

#include "base/mem.h"
#include "base/task.h"

#include <stdio.h>

struct row {
    struct row *next;
    uint64_t sessions;
    size_t n;
    char text[];
};

struct domain {
    struct tally *all;
    struct list age;
    enum { ASKED, WANTED, UNWANTED } state;
    struct dns_lookup lookup;
    struct row *rows;
    unsigned row_n;
    char name[DNS_NAME_MAX + 1];
};

static void rows_free(struct domain *d)
{
    while (d->rows) {
        struct row *r = d->rows;
        d->rows = r->next;
        d->all->octets -= sizeof *r + r->n;
        mem_free(r);
    }
    d->row_n = 0;
}

static void domain_free(struct domain *d)
{
    rows_free(d);
    dns_cancel(&d->lookup);
    d->all->asked_n -= d->state == ASKED;
    hash_table_remove(&d->all->domains, slice_str(d->name));
    list_remove(&d->age);
    d->all->domain_n--;
    mem_free(d);
}

static void record_got(struct dns_lookup *l, const struct dns_answer *a)
{
    struct domain *d = container_of(l, struct domain, lookup);
    struct slice uris[TLS_REPORT_URIS_MAX];
    bool wanted = a->result == DNS_TEMPORARY || (a->result == DNS_FOUND && tls_report_uris(a->texts, a->n, uris));
    d->state = wanted ? WANTED : UNWANTED;
    d->all->asked_n--;
    if (!wanted)
        rows_free(d);
}

/* Those that want nothing are remembered only to spare questions. */
static void room_make(struct tally *t)
{
    LIST_EACH_OF(struct domain, d, &t->age, age)
        if (d->state == UNWANTED)
            domain_free(d);
}

static struct domain *domain_get(struct tally *t, const char *name)
{
    char asked[DNS_NAME_MAX + 16];
    struct domain *d = hash_table_get(&t->domains, slice_str(name));
    if (d)
        return d;
    if (t->domain_n >= TALLY_DOMAINS_MAX)
        room_make(t);
    if (t->domain_n >= TALLY_DOMAINS_MAX || strlen(name) > DNS_NAME_MAX)
        return NULL;
    d = mem_zalloc(sizeof *d);
    d->all = t;
    snprintf(d->name, sizeof d->name, "%s", name);
    hash_table_put(&t->domains, slice_str(d->name), d);
    list_append(&t->age, &d->age);
    t->domain_n++;
    if (t->asked_n == TALLY_ASKED_MAX) {
        d->state = WANTED; /* DNS is asked again before a report goes out */
        return d;
    }
    t->asked_n++;
    d->lookup.done = record_got;
    snprintf(asked, sizeof asked, "_smtp._tls.%s", name);
    dns_ask(t->dns, DNS_TXT, asked, &d->lookup);
    return d;
}

static void row_count(struct domain *d, struct slice text)
{
    struct tally *t = d->all;
    for (struct row *r = d->rows; r; r = r->next)
        if (slice_eq(slice_make(r->text, r->n), text)) {
            r->sessions++;
            return;
        }
    if (d->row_n == TALLY_ROWS_MAX || t->octets >= TALLY_OCTETS_MAX)
        return;
    struct row *r = mem_alloc(sizeof *r + text.n);
    *r = (struct row){.next = d->rows, .sessions = 1, .n = text.n};
    memcpy(r->text, text.p, text.n);
    d->rows = r;
    d->row_n++;
    t->octets += sizeof *r + text.n;
}

void tally_add(struct tally *t, const struct tls_session *s)
{
    struct domain *d = domain_get(t, s->domain);
    AUTO_BUF text = {};
    if (!d || d->state == UNWANTED)
        return;
    tls_session_write(s, &text);
    row_count(d, buf_slice(&text));
}

bool tally_take(struct tally *t, size_t most, bool all, struct buf *rows)
{
    size_t before = buf_len(rows);
    LIST_EACH_OF(struct domain, d, &t->age, age) {
        if (buf_len(rows) - before >= most)
            break;
        if (d->state == ASKED && !all)
            continue;
        for (const struct row *r = d->rows; r; r = r->next) {
            buf_append(rows, r->text, r->n);
            tls_row_end(rows, r->sessions);
        }
        domain_free(d);
    }
    return buf_len(rows) > before;
}

void tally_open(struct tally *t)
{
    *t = (struct tally){.domain_n = 0};
    list_init(&t->age);
}

void tally_close(struct tally *t)
{
    LIST_EACH(it, tmp, &t->age)
        domain_free(container_of(it, struct domain, age));
}
