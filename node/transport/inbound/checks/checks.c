/* The thread, and a message's way through the steps. */
#include "node/transport/inbound/checks/internal.h"

#include "base/clock.h"
#include "node/transport/inbound/checks/paired_rule.h"
#include "replication/condition.h"

enum { TICK_MS = 250, SILENT_RUNS = 10 };
/* For the client's name. It decides nothing here, but filters hold it against mail when there is none. */
enum { REVERSE_MS = 500, REVERSE_FILTERED_MS = 3000 };

/* This cluster's users cannot put a colleague into From. A paired cluster's queue.sender may let them. */
static void step_spoofing_paired(struct run *r)
{
    if (r->check->is_paired)
        step_spoofing(r);
}

/* A user's own rules will be a step behind the verdict. */
enum { STEPS_MAX = 8 }; /* and a NULL */
typedef void step(struct run *r);
static step *const incoming[STEPS_MAX] = {step_ask,      step_verify,  step_align, step_doubt,
                                          step_spoofing, step_milters, step_decide};
static step *const outgoing[STEPS_MAX] = {step_ask_filter, step_milters, step_decide_outgoing};
static step *const on_behalf[STEPS_MAX] = {step_ask_on_behalf,   step_verify,  step_align,          step_doubt,
                                           step_spoofing_paired, step_milters, step_decide_outgoing};

static const struct dns_answer silence = {.result = DNS_TEMPORARY, .why = "timed out"};

/* ---- one message ---- */

static void run_end(struct run *r)
{
    struct check *k = r->check;
    counter_add(r->all->verdicts[k->verdict], 1);
    histogram_observe(r->all->seconds, (double)(clock_steady_ms() - r->begun_ms) / 1000);
    r->all->silent = r->heard ? 0 : r->all->silent + r->asked;
    list_remove(&r->link);
    spf_free(&r->spf);
    filter_answer_close(&r->filter.answer);
    buf_close(&r->header);
    sum_hasher_drop(&r->seen);
    arena_close(&r->arena);
    mem_free(r);
    task_post(k->home, &k->task);
}

void run_part_begin(struct run *r)
{
    r->open++;
}

void run_part_end(struct run *r)
{
    if (--r->open > 0)
        return;
    step *next = (r->author_checked ? on_behalf : r->check->user ? outgoing : incoming)[r->step];
    if (!next) {
        run_end(r);
        return;
    }
    CRASH_SCOPE;
    crash_context_set(&r->check->crash);
    r->step++;
    r->late = atomic_load(&r->all->draining);
    r->step_ms = clock_steady_ms();
    run_part_begin(r); /* the step itself */
    next(r);
    run_part_end(r);
}

void run_ask(struct run *r, struct ask *q, enum dns_kind kind, const char *name,
             void (*got)(struct ask *q, const struct dns_answer *a))
{
    q->run = r;
    q->got = got;
    r->asked = true;
    if (r->late)
        got(q, &silence);
    else
        dns_ask(r->all->dns, kind, name, &q->lookup);
}

static void answered(struct dns_lookup *l, const struct dns_answer *a)
{
    struct ask *q = container_of(l, struct ask, lookup);
    if (q != &q->run->asks[REVERSE_ASK]) /* a resolver that is cut off still knows private addresses */
        q->run->heard = q->run->heard || a->result != DNS_TEMPORARY;
    CRASH_SCOPE;
    crash_context_set(&q->run->check->crash);
    q->got(q, a);
}

static void tick(uv_timer_t *t);

static struct run *run_new(struct checks *c, struct check *k)
{
    struct run *r = mem_zalloc(sizeof *r);
    r->check = k;
    r->all = c;
    r->begun_ms = clock_steady_ms();
    r->author = "";
    r->author_checked = k->behalf_header.n > 0 && setting_checks_mail(c->services);
    r->unfiltered = k->is_paired || (k->behalf_header.n > 0 && !checks_wanted_of_users(c->services));
    for (unsigned i = 0; i < RUN_ASKS; i++)
        r->asks[i].lookup.done = answered;
    for (unsigned i = 0; i < DKIM_SIGNATURES_MAX; i++)
        r->signed_by[i].ask.lookup.done = answered;
    if (list_empty(&c->runs))
        uv_timer_start(&c->tick, tick, TICK_MS, TICK_MS);
    list_append(&c->runs, &r->link);
    return r;
}

/* Answers what is open itself. The run may be gone when it returns. */
static void run_cut(struct run *r)
{
    struct ask *open[RUN_ASKS + DKIM_SIGNATURES_MAX];
    unsigned n = 0;
    r->late = true;
    for (unsigned i = 0; i < RUN_ASKS + DKIM_SIGNATURES_MAX; i++) {
        struct ask *q = i < RUN_ASKS ? &r->asks[i] : &r->signed_by[i - RUN_ASKS].ask;
        if (q->lookup.pending)
            open[n++] = q;
    }
    for (unsigned i = 0; i < n; i++)
        dns_cancel(&open[i]->lookup);
    for (unsigned i = 0; i < n; i++)
        open[i]->got(open[i], &silence);
}

/* ---- the thread ---- */

static void submitted(struct task *t)
{
    struct check *k = container_of(t, struct check, submitted);
    struct run *r = run_new(k->checks, k);
    run_part_begin(r);
    run_part_end(r);
}

void checks_submit(struct checks *c, struct check *k)
{
    k->checks = c;
    k->crash = crash_context;
    k->submitted.run = submitted;
    task_post(&c->loop.queue, &k->submitted);
}

static void cut_older(struct checks *c, int64_t step_ms)
{
    LIST_EACH_OF(struct run, r, &c->runs, link)
        if (r->step_ms <= step_ms && !r->late)
            run_cut(r);
}

/* An answer that comes later is in the cache for the client's next message. */
static void reverse_cut_older(struct checks *c, int64_t begun_ms)
{
    LIST_EACH_OF(struct run, r, &c->runs, link) {
        struct ask *q = &r->asks[REVERSE_ASK];
        if (r->begun_ms <= begun_ms && q->lookup.pending) {
            dns_cancel(&q->lookup);
            q->got(q, &silence);
        }
    }
}

static void tick(uv_timer_t *t)
{
    struct checks *c = t->data;
    if (list_empty(&c->runs))
        uv_timer_stop(t);
    reverse_cut_older(c, clock_steady_ms() - (c->filter || c->milter_n ? REVERSE_FILTERED_MS : REVERSE_MS));
    cut_older(c, clock_steady_ms() - (c->silent < SILENT_RUNS ? CHECKS_MS : CHECKS_SILENT_MS));
}

static void drain(struct task *t)
{
    struct checks *c = container_of(t, struct checks, drain);
    if (c->filter)
        filter_cut(c->filter);
    if (c->teacher)
        teacher_cut(c->teacher);
    milters_cut(c);
    cut_older(c, INT64_MAX);
    uv_sem_post(&c->drained);
}

void checks_drain(struct checks *c)
{
    atomic_store(&c->draining, true);
    c->drain.run = drain;
    task_post(&c->loop.queue, &c->drain);
    uv_sem_wait(&c->drained);
}

static void stop(struct task *t)
{
    struct checks *c = container_of(t, struct checks, stop);
    dns_free(&c->dns);
    filter_free(&c->filter);
    teacher_free(&c->teacher);
    milters_close(c);
    uv_close((uv_handle_t *)&c->tick, NULL);
    loop_stop(&c->loop);
}

void checks_free(struct checks **cp)
{
    struct checks *c = PTR_TAKE(*cp);
    if (!c)
        return;
    c->stop.run = stop;
    task_post(&c->loop.queue, &c->stop);
    loop_join(&c->loop);
    loop_close(&c->loop);
    uv_sem_destroy(&c->drained);
    keyring_free(&c->keys);
    dmarc_tally_free(&c->dmarc_tally);
    mem_free(c);
}

void checks_judged(struct checks *c, uint64_t account, const struct body_hash *hash, bool junk)
{
    if (c->teacher)
        teacher_judged(c->teacher, account, hash, junk);
}

void checks_problem(const struct checks *c, struct conditions *out)
{
    const struct breaker *silent = NULL;
    for (unsigned i = 0; i < c->milter_n && !silent; i++)
        silent = milter_is_silent(c->milters[i]) ? milter_breaker(c->milters[i]) : NULL;
    if (c->filter && filter_is_silent(c->filter))
        condition_add(out, CONDITION_FILTER_UNREACHABLE, "the spam filter is not responding");
    else if (c->teacher && teacher_is_silent(c->teacher))
        condition_add(out, CONDITION_FILTER_CONTROLLER_UNREACHABLE, "the spam filter's controller is not responding");
    if (silent)
        condition_add(out, CONDITION_MILTER_UNREACHABLE, "%s (%s)",
                      !silent->gets_pattern    ? "a milter is not responding"
                      : silent->misses_pattern ? "the virus scanner lets the EICAR test file pass"
                                               : "the virus scanner is not responding, or cannot scan",
                      silent->address);
    if (clock_steady_ms() < c->unscanned_until_ms)
        condition_add(out, CONDITION_SCANNER_SIZE_LIMIT,
                      "the virus scanner does not scan a message of %u MB, which is deferred",
                      (unsigned)(c->unscanned_bytes >> 20) + 1);
    if (dns_resolvers_are_down()) /* the queue's lookups count too */
        condition_add(out, CONDITION_RESOLVER_UNAVAILABLE, "no DNS resolver answers");
    else if (lists_are_silent(c))
        condition_add(out, CONDITION_BLOCKLIST_UNAVAILABLE,
                      "a DNS blocklist gives this node's resolver no valid response");
}

static unsigned breakers_get(struct checks *c, enum filter_kind kind, struct breaker *out[MILTERS_MAX])
{
    unsigned n = 0;
    if (kind == FILTERS_RSPAMD && c->filter)
        out[n++] = filter_breaker(c->filter);
    for (unsigned i = 0; kind != FILTERS_RSPAMD && i < c->milter_n; i++)
        if (kind == FILTERS_MILTERS || scanner_is_required(c, i))
            out[n++] = milter_breaker(c->milters[i]);
    return n;
}

void checks_filters_probe(struct checks *c, enum filter_kind kind)
{
    struct breaker *all[MILTERS_MAX];
    for (unsigned i = breakers_get(c, kind, all); i-- > 0;)
        all[i]->wants_probe = true;
}

int64_t checks_filters_answered_ms(struct checks *c, enum filter_kind kind, bool *is_silent_r)
{
    struct breaker *all[MILTERS_MAX];
    int64_t oldest = 0;
    *is_silent_r = false;
    for (unsigned i = 0, n = breakers_get(c, kind, all); i < n; i++) {
        int64_t ms = all[i]->answered_ms;
        oldest = i == 0 || ms < oldest ? ms : oldest;
        *is_silent_r |= all[i]->silent;
    }
    return oldest;
}

static double silent_read(void *arg)
{
    const struct checks *c = arg;
    bool silent = c->filter && filter_is_silent(c->filter);
    for (unsigned i = 0; i < c->milter_n; i++)
        silent = silent || milter_is_silent(c->milters[i]);
    return silent;
}

bool checks_defer_all(struct checks *c)
{
    static const char outsider[] = "203.0.113.1"; /* RFC 5737 */
    bool lacks_scanner;
    if (!c || silent_read(c) == 0)
        return false;
    checks_filters_answered_ms(c, FILTERS_SCANNERS, &lacks_scanner);
    return (lacks_scanner || setting_filter_defers(c->services)) && checks_wanted(c->services, outsider);
}

static void metrics_open(struct checks *c, struct metrics *m)
{
    static const char help[] = "Messages checked, by verdict";
    static const char *const labels[] = {"verdict=\"taken\"", "verdict=\"junk\"", "verdict=\"deferred\"",
                                         "verdict=\"refused\""};
    for (unsigned i = 0; i <= CHECK_REFUSE; i++)
        c->verdicts[i] = metrics_counter(m, "merlion_checks_total", help, labels[i]);
    metrics_gauge(m, "merlion_filter_silent", "1 while the spam filter or a milter is not responding", NULL,
                  silent_read, c);
    traffic_metrics_open(c, m);
    c->seconds = metrics_histogram(m, "merlion_check_seconds", "Time taken to check a message", "", NULL, 0);
}

static const char hint[] = "mail is accepted unfiltered or deferred; see: mailctl settings get filter.on_failure";

int checks_start(struct services *s, const struct checks_config *config, struct metrics *m, struct checks **c_r,
                 struct err_detail *e)
{
    struct checks *c = mem_zalloc(sizeof *c);
    c->services = s;
    list_init(&c->runs);
    ENSURE(loop_init(&c->loop, "checks") == 0 && uv_sem_init(&c->drained, 0) == 0);
    int rc = dns_new(&c->loop.uv, &(struct dns_config){.servers = config->resolvers, .watched = true}, &c->dns, e);
    if (rc) {
        loop_close(&c->loop);
        mem_free(c);
        return rc;
    }
    loop_timer_init(&c->loop.uv, &c->tick, c);
    c->keys = keyring_new();
    c->dmarc_tally = dmarc_tally_new();
    c->filter = config->filter ? filter_new(&c->loop, config->filter, hint, m) : NULL;
    c->teacher = config->controller ? teacher_new(s, &c->loop, config->controller, m) : NULL;
    milters_open(c, config->milters);
    metrics_open(c, m);
    if (s->pairing)
        paired_rule_register(s);
    *c_r = c;
    return loop_start(&c->loop);
}
