/* DKIM: keys from DNS, then the signatures; those that may take long one a piece, on the compute pool. */
#include "node/transport/inbound/checks/internal.h"

/* A common mail's signatures take less time than the way to the pool and back. Octets: */
enum {
    HERE_HEADER_MAX = 4096,
    HERE_KEYS_MAX = 512 /* of all their records: RSA-2048 and Ed25519 */,
    HERE_SIGNATURES_MAX = 2
};

struct slice run_signed_header(const struct run *r)
{
    return r->author_checked ? r->check->behalf_header : r->check->header;
}

/* The record that has a key, else the first. */
static struct slice record_choose(struct run *r, const struct dns_answer *a)
{
    const char *text = a->texts, *found = text;
    for (unsigned i = 0; i < a->n; i++, text += strlen(text) + 1)
        if (strstr(text, "p=")) {
            found = text;
            break;
        }
    return arena_copy(&r->arena, slice_str(found));
}

static void key_got(struct ask *q, const struct dns_answer *a)
{
    struct signature *s = container_of(q, struct signature, ask);
    struct run *r = q->run;
    if (a->result == DNS_FOUND) {
        s->record = record_choose(r, a);
    } else {
        s->result = a->result == DNS_TEMPORARY ? DKIM_TEMPERROR : DKIM_PERMERROR;
        s->why = a->result == DNS_TEMPORARY ? "key lookup failed temporarily" : "key not found";
    }
    run_part_end(r);
}

void signatures_begin(struct run *r)
{
    r->signature_n = dkim_read(run_signed_header(r), &r->arena, r->signatures);
    for (unsigned i = 0; i < r->signature_n; i++) {
        const struct dkim_signature *s = &r->signatures[i];
        r->signed_by[i].result = s->broken;
        r->signed_by[i].why = s->why;
        if (s->broken != DKIM_PASS)
            continue;
        run_part_begin(r);
        run_ask(r, &r->signed_by[i].ask, DNS_TXT, s->key_name, key_got);
    }
}

/* ---- any thread ---- */

static void verify(struct run *r, unsigned i)
{
    const struct dkim_signature *s = &r->signatures[i];
    struct signature *by = &r->signed_by[i];
    const uint8_t *hash = dkim_bodies_hash(r->check->bodies, s);
    by->result = DKIM_POLICY;
    by->why = "signature covers only part of the body (l=)";
    if (hash)
        by->result = dkim_check(s, run_signed_header(r), hash, by->record, r->all->keys,
                                replication_trusted_ms(r->all->services->replication) / 1000, &by->why);
}

static void work(struct compute_job *job)
{
    struct run *r = container_of(job, struct run, job);
    while (r->verified_n < r->signature_n && !r->signed_by[r->verified_n].record.p)
        r->verified_n++;
    if (r->verified_n < r->signature_n)
        verify(r, r->verified_n++);
    job->more = r->verified_n < r->signature_n;
}

static void verified(struct task *t)
{
    run_part_end(container_of(t, struct run, job.task));
}

static void verify_none(struct run *r)
{
    for (unsigned i = 0; i < r->signature_n; i++)
        if (r->signed_by[i].record.p) {
            r->signed_by[i].result = DKIM_TEMPERROR;
            r->signed_by[i].why = "the server is shutting down";
        }
}

void step_verify(struct run *r)
{
    unsigned n = 0;
    size_t keys = 0;
    for (unsigned i = 0; i < r->signature_n; i++) {
        n += r->signed_by[i].record.p != NULL;
        keys += r->signed_by[i].record.n;
    }
    if (n == 0)
        return;
    if (n <= HERE_SIGNATURES_MAX && keys <= HERE_KEYS_MAX && run_signed_header(r).n <= HERE_HEADER_MAX) {
        while (r->verified_n < r->signature_n)
            work(&r->job);
        return;
    }
    if (atomic_load(&r->all->draining)) {
        verify_none(r);
        return;
    }
    run_part_begin(r);
    r->job = (struct compute_job){
        .task.run = verified, .home = &r->all->loop.queue, .work = work, .account = r->check->account};
    compute_submit(r->all->services->compute, &r->job);
}
