/* The node of the target `inbound`: its state, its DNS resolver, and the directives that change it or make it fail.
 *
 *   #!change NAME    runs that operation of inbound_setup.txt       #!script TEXT   becomes sue's Sieve script
 *   #!dns LINE       adds a record (fuzz_zone.h); the value "!" is never answered
 *   #!fail WHAT N    the next commit, result, body or barrier fails; parser: all its jobs do, until N is 0
 *   #!voters         the voters change                              #!disk          the disk is full, or no longer
 *   #!memory N       others hold N MiB of the budget for messages   #!evict         another client needs the memory */
#include "base/base64.h"
#include "base/file.h"
#include "base/json.h"
#include "node/admin/transport.h"
#include "node/core/runtime/budget.h"
#include "node/core/sandbox/parsers.h"
#include "node/transport/delivery/answers.h"
#include "node/transport/inbound/checks/dmarc_tally.h"
#include "node/transport/inbound/checks/internal.h"
#include "protocol/admin/verbs.h"
#include "store/bodies.h"
#include "tests/fuzz/fuzz_zone.h"
#include "tests/fuzz/inbound.h"

#include <fcntl.h>
#include <stdio.h>

#ifndef SETUP_FILE
#define SETUP_FILE "tests/fuzz/inbound_setup.txt"
#endif

static struct node *node;
static char setup[16 * 1024];
static bool is_set_up;
static struct buf zone;
static size_t zone_setup_n;
static struct budget_claim ballast;
static struct list queries;

/* ---- DNS ---- */

struct query {
    struct task task;
    struct list link;
    struct dns_lookup *lookup; /* NULL: canceled */
    bool is_silent;
    struct dns_answer answer;
};

static void query_end(struct task *t)
{
    struct query *q = container_of(t, struct query, task);
    list_remove(&q->link);
    if (q->lookup) {
        q->lookup->pending = false;
        q->lookup->done(q->lookup, &q->answer);
    }
    mem_free(q);
}

static void query_begin(uint8_t type, const char *name, struct dns_lookup *l)
{
    struct query *q = mem_alloc(sizeof *q);
    ENSURE(!l->pending);
    l->pending = true;
    q->task.run = query_end;
    q->lookup = l;
    fuzz_zone_find(buf_slice(&zone), type, name, &q->answer);
    q->is_silent = q->answer.n > 0 && (type == 'M' ? q->answer.mx[0].host : q->answer.texts)[0] == '!';
    list_append(&queries, &q->link);
    if (!q->is_silent)
        task_post(&node->services.checks->loop.queue, &q->task);
}

REPLACE(void, dns_cancel, struct dns_lookup *l)
{
    l->pending = false;
    LIST_EACH(it, next, &queries) {
        struct query *q = container_of(it, struct query, link);
        if (q->lookup != l)
            continue;
        q->lookup = NULL;
        if (q->is_silent)
            query_end(&q->task);
    }
}

REPLACE(void, dns_ask, struct dns *d, enum dns_kind kind, const char *name, struct dns_lookup *l)
{
    query_begin(fuzz_zone_type(kind), name, l);
}

/* ---- the thread that writes large messages: the main thread waits for it, so that each write is one step ---- */

struct draft_work {
    struct task task, *work;
    uv_sem_t done;
};

static void draft_work_run(struct task *t);

REPLACE(void, blob_draft_post, struct blob_log *b, struct task *t)
{
    struct draft_work *w = mem_alloc(sizeof *w);
    *w = (struct draft_work){.task.run = draft_work_run, .work = t};
    task_post(&node->loop.queue, &w->task);
}

static void draft_work_end(struct task *t)
{
    uv_sem_post(&container_of(t, struct draft_work, task)->done);
}

static void draft_work_run(struct task *t)
{
    struct draft_work *w = container_of(t, struct draft_work, task);
    ENSURE(uv_sem_init(&w->done, 0) == 0);
    t->run = draft_work_end;
    real_blob_draft_post(node->services.blobs, w->work);
    real_blob_draft_post(node->services.blobs, t);
    uv_sem_wait(&w->done);
    uv_sem_destroy(&w->done);
    mem_free(w);
}

/* ---- administration ---- */

static void on_ok(struct admin_client *client, json_t *data)
{
}

static void on_error(struct admin_client *client, int code, const char *text, const char *hint)
{
    if (inbound_is_verbose || !is_set_up)
        (void)fprintf(stderr, "operation failed: %s\n", text);
    ENSURE(is_set_up);
}

/* It runs beside the sessions, unless another one still does. Takes the reference. */
static void operation_begin(const char *verb, json_t *args)
{
    static const struct admin_transport transport = {.ok = on_ok, .error = on_error, .progress = on_ok};
    static struct admin_client client = {.transport = &transport};
    struct admin_request request = {.verb = admin_verb_find(verb), .args = args};
    struct principal root;
    ENSURE(request.verb && args);
    principal_init_local(&root, "root");
    if (client.call)
        json_decref(args);
    else
        admin_run(&node->admin_host, &client, &root, &request);
    if (!is_set_up)
        fuzz_node_settle();
}

static void script_put(struct slice owner, struct slice text)
{
    struct buf encoded = {0};
    base64_encode(text, &encoded);
    buf_append_byte(&encoded, 0);
    operation_begin("sieve put", json_pack("{s:s%, s:s, s:s, s:b, s:s}", "owner", owner.p, owner.n, "name", "rules",
                                           "file", "-", memchr(owner.p, '@', owner.n) ? "activate" : "before", true,
                                           "base64", buf_slice(&encoded).p));
    buf_close(&encoded);
}

static void zone_add(struct slice line)
{
    buf_append_slice(&zone, line);
    buf_append_byte(&zone, '\n');
}

static void setup_run(struct slice name)
{
    for (struct slice rest = slice_str(setup); rest.n > 0;) {
        struct slice entry = fuzz_take(&rest, "\n>>> ");
        char verb[32];
        if (!slice_eq(fuzz_take(&entry, ": "), name))
            continue;
        struct slice what = fuzz_take(&entry, "\n");
        (void)snprintf(verb, sizeof verb, "%.*s", (int)what.n, what.p);
        if (inbound_is(what, "dns"))
            zone_add(entry);
        else if (slice_istarts(what, SLICE_LITERAL("script ")))
            script_put(slice_from(what, strlen("script ")), entry);
        else
            operation_begin(verb, json_loadb((const char *)entry.p, entry.n, 0, NULL));
    }
}

/* ---- faults ---- */

static void fault_set(struct slice what, unsigned n)
{
    static const int statuses[] = {ERR_UNAVAILABLE, ERR_TIMEOUT, ERR_NOSPACE, ERR_TOOBIG, ERR_CANCELED};
    static const int parser_statuses[] = {0, PARSER_DOWN, PARSER_REFUSED, PARSER_KILLED, ERR_CANCELED};
    if (inbound_is(what, "commit"))
        fuzz_faults.commit = statuses[n % 5];
    else if (inbound_is(what, "result"))
        fuzz_faults.result = ERR_TIMEOUT;
    else if (inbound_is(what, "body"))
        fuzz_faults.body = statuses[n % 3];
    else if (inbound_is(what, "barrier"))
        fuzz_faults.barrier = statuses[n % 2];
    else if (inbound_is(what, "parser"))
        fuzz_faults.parser = parser_statuses[n % 5];
}

static void on_revoked(struct budget_claim *c)
{
}

static void ballast_set(uint64_t bytes)
{
    budget_shrink(node->services.budget, &ballast, 0);
    (void)budget_take(node->services.budget, &ballast, bytes);
}

static void memory_evict(void)
{
    struct budget *budget = node->services.budget;
    struct budget_claim other = {0};
    const uint64_t before = ballast.octets;
    for (uint64_t bytes = 1 << 30; bytes > 0; bytes /= 2)
        if (budget_has(budget, 0, bytes))
            (void)budget_take(budget, &ballast, bytes);
    budget_join(budget, &other, UINT32_MAX, on_revoked);
    (void)budget_take(budget, &other, 1);
    budget_leave(budget, &other);
    budget_shrink(budget, &ballast, before);
}

void inbound_node_direct(struct slice name, struct slice arguments)
{
    if (inbound_is(name, "change") && !inbound_is(arguments, "start")) {
        setup_run(arguments);
    } else if (inbound_is(name, "script")) {
        script_put(SLICE_LITERAL("sue@b.test"), arguments);
    } else if (inbound_is(name, "dns")) {
        zone_add(arguments);
    } else if (inbound_is(name, "fail")) {
        struct slice what = slice_word(&arguments);
        fault_set(what, inbound_number_take(&arguments));
    } else if (inbound_is(name, "voters")) {
        fuzz_faults.voter_changes++;
    } else if (inbound_is(name, "disk")) {
        fuzz_faults.disk_full = !fuzz_faults.disk_full;
    } else if (inbound_is(name, "memory")) {
        ballast_set((uint64_t)inbound_number_take(&arguments) << 20);
    } else if (inbound_is(name, "evict")) {
        memory_evict();
    } else {
        inbound_filters_direct(name, arguments);
    }
}

/* ---- life ---- */

struct node *inbound_node_start(void)
{
    ENSURE(file_read_start(AT_FDCWD, SETUP_FILE, setup, sizeof setup - 1) > 0);
    list_init(&queries);
    fuzz_faults.parser = 0;
    node = fuzz_node_start("checks");
    budget_join(node->services.budget, &ballast, 0, on_revoked);
    inbound_filters_start(node->services.checks);
    setup_run(SLICE_LITERAL("start"));
    fuzz_node_save();
    zone_setup_n = buf_len(&zone);
    is_set_up = true;
    return node;
}

void inbound_node_reset(void)
{
    struct services *s = &node->services;
    uint8_t receipts[ANSWERS_TOLD_MAX][WRITE_RECEIPT];
    struct buf rows = {0};
    ballast_set(0);
    ENSURE(budget_used(s->budget) == 0 && s->rides.under_way == 0);
    ENSURE(list_empty(&s->checks->runs) && list_empty(&queries));

    while (answers_take(s->answers, INT64_MAX, receipts, ANSWERS_TOLD_MAX) > 0)
        continue;
    dmarc_tally_take(s->checks->dmarc_tally, DMARC_TALLY_BYTES_MAX, &rows);
    buf_close(&rows);
    memset(s->checks->lists, 0, sizeof s->checks->lists);
    s->checks->silent = 0;
    inbound_filters_reset();
    buf_truncate(&zone, zone_setup_n);
    fuzz_faults = (struct fuzz_faults){0};
    fuzz_node_restore();
}
