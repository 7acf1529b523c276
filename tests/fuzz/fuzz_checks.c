/* The inbound checks, from DNS answers and the header to the verdict. The input is a mode byte, then the HELO name, the sender,
 * a DNS zone (fuzz_zone.h) and a message, with NULs between them.
 * The results are one valid header field, and a rejection is one line. */
#include "base/log.h"
#include "node/transport/inbound/checks/dmarc_tally.h"
#include "node/transport/inbound/checks/internal.h"
#include "node/transport/senders/spoofing.h"
#include "tests/fuzz/fuzz_fields.h"
#include "tests/fuzz/fuzz_zone.h"
#include "tests/unit/store/support_state.h"

enum { MODE_IPV6 = 1, MODE_ON_BEHALF = 2, MODE_REJECT_SPOOFING = 4 };

static struct fx store;
static struct services services;
static struct metrics *metrics;
static struct task_queue home;
static uv_sem_t finished;
static struct slice zone;
static uint8_t mode;

/* A fuzzer cannot sign: a signature is valid if its first byte is zero. */
bool signature_check(const struct sign_key *k, const uint8_t *hash, struct slice signature) FUZZ_WRAP(sign_check);
bool signature_check(const struct sign_key *k, const uint8_t *hash, struct slice signature)
{
    (void)k, (void)hash;
    return signature.n > 0 && signature.p[0] == 0;
}

enum spoofing_action action_find(struct store_view *v, struct slice domain) FUZZ_WRAP(spoofing_action_find);
enum spoofing_action action_find(struct store_view *v, struct slice domain)
{
    (void)v, (void)domain;
    return mode & MODE_REJECT_SPOOFING ? SPOOFING_REJECT : SPOOFING_JUNK;
}

/* ---- instead of io/dns.c, on the thread of checks ---- */

struct reply {
    struct task task;
    struct dns_lookup *lookup;
    struct dns_answer answer;
};

static void reply_give(struct task *t)
{
    struct reply *r = container_of(t, struct reply, task);
    r->lookup->done(r->lookup, &r->answer);
    mem_free(r);
}

static void zone_ask(uint8_t type, const char *name, struct dns_lookup *l)
{
    struct reply *r = mem_alloc(sizeof *r);
    *r = (struct reply){.task.run = reply_give, .lookup = l};
    fuzz_zone_find(zone, type, name, &r->answer);
    task_post(&services.checks->loop.queue, &r->task);
}

void dns_ask(struct dns *, enum dns_kind kind, const char *name, struct dns_lookup *l)
{
    zone_ask(fuzz_zone_type(kind), name, l);
}

int dns_new(uv_loop_t *loop, const struct dns_config *c, struct dns **d_r, struct err_detail *e)
{
    (void)loop, (void)c, (void)e;
    *d_r = NULL;
    return 0;
}

void dns_free(struct dns **d)
{
    *d = NULL;
}

void dns_cancel(struct dns_lookup *l)
{
    ENSURE(!l->pending);
}

/* ---- the main thread ---- */

static void home_wake(void *semaphore)
{
    uv_sem_post(semaphore);
}

static void services_start(void)
{
    struct err_detail e;
    log_set_level(LOG_ERROR + 1);
    fx_open(&store);
    fx_format(&store, store_format_newest);
    ENSURE(fx_domain(&store, "local.example", NULL) == 0);
    ENSURE(fx_setting(&store, "check.dmarc_reports", "yes", false) == 0);
    ENSURE(fx_setting(&store, "check.lists", "bl.example key.junk.example=127.0.0.[2..4]:junk:name", false) == 0);
    services.store = store.s;
    services.compute = compute_new(1);
    metrics = metrics_new();
    task_queue_init(&home, home_wake, &finished);
    ENSURE(uv_sem_init(&finished, 0) == 0);
    ENSURE(checks_start(&services, &(struct checks_config){0}, metrics, &services.checks, &e) == 0);
}

static void results_check(struct task *t)
{
    struct check *k = container_of(t, struct check, task);
    struct slice results = buf_slice(&k->results);
    struct header_field field;
    size_t at = 0;
    fuzz_lines_check(results);
    ENSURE(header_next(results, &at, &field) && at == results.n);
    ENSURE(k->verdict < CHECK_DEFER || k->refusal[0]);
    ENSURE(!strpbrk(k->refusal, "\r\n") && !strpbrk(k->summary, "\r\n"));
    buf_close(&k->results);
}

/* So that an input does not depend on earlier ones. */
static void checks_reset(void)
{
    struct buf rows = {0};
    dmarc_tally_take(services.checks->dmarc_tally, DMARC_TALLY_BYTES_MAX, &rows);
    memset(services.checks->lists, 0, sizeof services.checks->lists);
    buf_close(&rows);
}

static const char *argument_take(struct slice *in, struct arena *a)
{
    return arena_str(a, slice_first(fuzz_field_take(in, 0, a), DNS_NAME_MAX));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
    static const struct dkim_bodies zero_hashes;
    const struct slice recipient = SLICE_LITERAL("ann@local.example");
    struct arena arena = {0};
    struct slice in = slice_from(slice_make(data, n), 1);
    if (!metrics)
        services_start();
    mode = n > 0 ? data[0] : 0;
    struct check k = {.task.run = results_check,
                      .home = &home,
                      .client = mode & MODE_IPV6 ? "2001:db8::1" : "192.0.2.1",
                      .host = "mail.local.example",
                      .id = "1",
                      .bodies = &zero_hashes,
                      .recipients = &recipient,
                      .recipient_n = 1};
    k.helo = argument_take(&in, &arena);
    k.sender = argument_take(&in, &arena);
    zone = fuzz_field_take(&in, 0, &arena);
    in = fuzz_message_repair(in, &arena);
    k.header = arena_copy(&arena, slice_first(in, header_length(in)));
    if (mode & MODE_ON_BEHALF && k.header.n > 0) {
        k.user = "bob@local.example";
        k.behalf_header = k.header;
    }
    checks_submit(services.checks, &k);
    uv_sem_wait(&finished);
    ENSURE(task_queue_run(&home));
    checks_reset();
    arena_close(&arena);
    return 0;
}
