/* Flag registers: twelve keywords of a message are a number. NOOP and FETCH read it, STORE writes it, STORE with
 * UNCHANGEDSINCE is a compare-and-set, for no two writes to one message set the same number. Each message is used for
 * some seconds by all clients, so that what the checker must search stays small. Some operations are pipelined. */
#include "jepsen-like/workload.h"

#include "jepsen-like/layout.h"

#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { REGISTERS = 240, AT_ONCE = 3, BITS = 12, VALUES = 1 << BITS, STATES_MAX = 1 << 23, PIPELINE_MAX = 4 };
static const uint64_t turn_ns = 3 * NS_PER_S;

static struct {
    _Atomic uint64_t start; /* when the first turn began */
    atomic_uint next[REGISTERS];
} registers;

static void prepare(struct client *c)
{
    for (uint64_t i = 0; i < REGISTERS; i++)
        client_append(c, "reg", "INBOX", "reg", i); /* UID i + 1 */
}

/* The last FETCH response about the UID. Returns false without flags and MODSEQ. */
static bool fetch_parse(const char *reply, uint64_t uid, int64_t *value_r, int64_t *modseq_r)
{
    bool found = false;
    for (const char *p = reply; *p;) {
        size_t n = strcspn(p, "\n");
        char *line = strndup(p, n), *flags = strstr(line, "FLAGS (");
        if (strstr(line, " FETCH ") && flags && strstr(line, "MODSEQ (") && imap_number(line, "UID ") == uid) {
            char *close = strchr(flags, ')');
            *modseq_r = (int64_t)imap_number(line, "MODSEQ (");
            *value_r = 0;
            if (close)
                *close = 0;
            for (char *save, *w = strtok_r(flags + 7, " ", &save); w; w = strtok_r(NULL, " ", &save))
                if (w[0] == 'k')
                    *value_r |= INT64_C(1) << atoi(w + 1);
            found = true;
        }
        free(line);
        p += n + (p[n] == '\n');
    }
    return found;
}

static void flags_write(struct text *t, unsigned value)
{
    text_clear(t);
    for (unsigned bit = 0; bit < BITS; bit++)
        if (value >> bit & 1)
            text_printf(t, "%sk%u", t->n ? " " : "", bit);
}

struct known {
    uint64_t uid; /* 0: nothing is known */
    int64_t value, modseq;
};

/* An operation whose commands are queued or sent. */
struct sent {
    struct op op;
    unsigned tag; /* of its first command */
};

static struct sent read_queue(struct client *c, uint64_t reg, struct text *pipeline)
{
    char fetch[64];
    struct sent s = {client_begin(c, OP_READ, c->imap.node, reg), imap_queue(&c->imap, pipeline, "NOOP")};
    snprintf(fetch, sizeof fetch, "UID FETCH %llu (FLAGS MODSEQ)", (unsigned long long)reg + 1);
    imap_queue(&c->imap, pipeline, fetch);
    return s;
}

static void read_end(struct client *c, struct sent *s, struct known *k)
{
    uint64_t reg = s->op.key;
    enum outcome noop = imap_reply(&c->imap, COMMAND_TIMEOUT_MS, s->tag);
    enum outcome fetch = imap_reply(&c->imap, COMMAND_TIMEOUT_MS, s->tag + 1);
    bool ok = noop == OUTCOME_OK && fetch == OUTCOME_OK;
    if (ok && !fetch_parse(c->imap.reply.p, reg + 1, &s->op.a, &s->op.b)) {
        finding(&verdict.lost, "n%u does not show register %llu: %s", c->imap.node, (unsigned long long)reg,
                c->imap.reply.p);
        return;
    }
    client_end(&s->op, ok ? OUTCOME_OK : OUTCOME_FAIL); /* a read changes nothing */
    *k = (struct known){ok ? reg + 1 : 0, s->op.a, s->op.b};
}

static struct sent write_queue(struct client *c, uint64_t reg, const struct known *k, struct text *pipeline)
{
    struct text flags = {0}, store = {0};
    bool cas = k->uid == reg + 1 && rng_below(&c->rng, 2);
    unsigned value = ++registers.next[reg];
    struct op op = client_begin(c, cas ? OP_CAS : OP_WRITE, c->imap.node, reg);
    op.a = cas ? k->value : value;
    op.b = value;
    flags_write(&flags, value);
    text_printf(&store, "UID STORE %llu ", (unsigned long long)reg + 1);
    if (cas)
        text_printf(&store, "(UNCHANGEDSINCE %lld) ", (long long)k->modseq);
    text_printf(&store, "FLAGS.SILENT (%s)", flags.p);
    struct sent s = {op, imap_queue(&c->imap, pipeline, store.p)};
    text_free(&flags);
    text_free(&store);
    return s;
}

static void write_end(struct client *c, struct sent *s)
{
    enum outcome o = imap_reply(&c->imap, COMMAND_TIMEOUT_MS, s->tag);
    s->op.c = o == OUTCOME_OK && !strstr(c->imap.last.p, "[MODIFIED");
    client_end(&s->op, o);
}

static struct sent operation_queue(struct client *c, const struct known *k, bool first, struct text *pipeline)
{
    uint64_t turn = (now_ns() - registers.start) / turn_ns;
    uint64_t reg = (turn * AT_ONCE + rng_below(&c->rng, AT_ONCE)) % REGISTERS;
    if (first && k->uid && rng_below(&c->rng, 3))
        reg = k->uid - 1; /* what was just read */
    bool used_up = registers.next[reg] + 16 > VALUES;
    return used_up || rng_below(&c->rng, 2) ? read_queue(c, reg, pipeline) : write_queue(c, reg, k, pipeline);
}

/* Sends n operations before it reads a response: some in one packet, others while the server works on earlier ones. */
static void operations_run(struct client *c, unsigned n, struct known *k)
{
    struct sent sent[PIPELINE_MAX];
    struct text pipeline = {0};
    conn_limit(&c->imap.c, COMMAND_TIMEOUT_MS);
    for (unsigned i = 0; i < n; i++) {
        sent[i] = operation_queue(c, k, i == 0, &pipeline);
        if (i + 1 < n && rng_below(&c->rng, 3))
            continue;
        if (!conn_write(&c->imap.c, pipeline.p, pipeline.n))
            n = i + 1;
        text_clear(&pipeline);
        if (i + 1 < n)
            sleep_ms(rng_below(&c->rng, 3));
    }
    text_free(&pipeline);
    for (unsigned i = 0; i < n; i++)
        if (sent[i].op.kind == OP_READ)
            read_end(c, &sent[i], k);
        else
            write_end(c, &sent[i]);
}

static void run(struct client *c)
{
    struct known k = {0};
    uint64_t zero = 0;
    atomic_compare_exchange_strong(&registers.start, &zero, now_ns());
    while (!client_over()) {
        if (!client_imap(c, "reg", "INBOX"))
            continue;
        operations_run(c, rng_below(&c->rng, 3) ? 1 : 2 + rng_below(&c->rng, PIPELINE_MAX - 1), &k);
        if (rng_below(&c->rng, 8) == 0)
            k.uid = 0;
        client_pause(c, 40);
    }
}

/* ---- check ---- */

#include "jepsen-like/linear.h"

static bool linear_make(const struct op *op, struct linear_op *to)
{
    bool ok = op->outcome == OUTCOME_OK;
    *to = (struct linear_op){op->start, ok ? op->end : LINEAR_NEVER, LINEAR_READ, op->a, op->b};
    if (op->outcome == OUTCOME_FAIL)
        return false;
    if (op->kind == OP_WRITE)
        to->kind = LINEAR_WRITE;
    else if (op->kind == OP_CAS)
        to->kind = ok && !op->c ? LINEAR_CAS_FAIL : LINEAR_CAS;
    else
        return op->kind == OP_READ && ok;
    return true;
}

/* What clients saw last: the dump, as a read after everything. Kept for the check by register_final. */
static void register_say(const struct op *ops, size_t n, uint64_t reg)
{
    for (size_t i = 0; i < n; i++)
        if (ops[i].key == reg && (ops[i].kind == OP_READ || ops[i].kind == OP_WRITE || ops[i].kind == OP_CAS))
            say("  %s p%u n%u %s %lld %lld %lld  %.3f..%.3f ms", history_kind_name(ops[i].kind), ops[i].process,
                ops[i].node, outcome_name(ops[i].outcome), (long long)ops[i].a, (long long)ops[i].b,
                (long long)ops[i].c, (double)(ops[i].start - registers.start) / 1e6,
                (double)(ops[i].end - registers.start) / 1e6);
}

/* The two-zone rule holds back acknowledgements, not reads. So a client may see a write that was never acknowledged and is
 * then lost with its zone. A refused compare-and-set is a read of an unknown value. */
static bool may_be_rolled_back(const struct op *ops, size_t n, const struct op *op)
{
    if (!layout->two_zone_rule || op->outcome != OUTCOME_OK)
        return false;
    if (op->kind != OP_READ)
        return op->kind == OP_CAS && !op->c;
    for (size_t i = 0; i < n; i++)
        if (ops[i].key == op->key && ops[i].kind != OP_READ && ops[i].b == op->a)
            return ops[i].outcome == OUTCOME_INFO;
    return false;
}

static void register_check(const struct op *ops, size_t n, uint64_t reg, struct verdict *v)
{
    struct linear_op *history = xzalloc((n + 1) * sizeof *history);
    size_t k = 0;
    for (size_t i = 0; i < n; i++)
        if (ops[i].key == reg && !may_be_rolled_back(ops, n, &ops[i]) && linear_make(&ops[i], &history[k]))
            k++;
    enum linear_result r = linear_check(history, k, 0, STATES_MAX);
    if (r == LINEAR_NO) {
        finding(&v->nonlinearizable, "register %llu with %zu operations:", (unsigned long long)reg, k);
        register_say(ops, n, reg);
    }
    if (r == LINEAR_UNKNOWN)
        finding(&v->unknown, "register %llu with %zu operations takes too long to check", (unsigned long long)reg, k);
    free(history);
}

/* Within one message a number belongs to one MODSEQ: another would mean that it was set twice. */
static void modseq_check(const struct op *ops, size_t n, uint64_t reg, struct verdict *v)
{
    int64_t *modseq = xzalloc(VALUES * sizeof *modseq);
    for (size_t i = 0; i < n; i++) {
        if (ops[i].key != reg || ops[i].kind != OP_READ || ops[i].outcome != OUTCOME_OK || ops[i].a >= VALUES)
            continue;
        if (modseq[ops[i].a] && modseq[ops[i].a] != ops[i].b)
            finding(&v->dup, "register %llu has %lld with MODSEQ %lld and with %lld", (unsigned long long)reg,
                    (long long)ops[i].a, (long long)modseq[ops[i].a], (long long)ops[i].b);
        modseq[ops[i].a] = ops[i].b;
    }
    free(modseq);
}

/* Operations of registers alone: what the checks above go through for each. */
static struct op *register_ops(size_t *n_r)
{
    size_t n;
    const struct op *ops = history_ops(&n);
    struct op *own = xzalloc((n + 1) * sizeof *own);
    *n_r = 0;
    for (size_t i = 0; i < n; i++)
        if (ops[i].kind == OP_READ || ops[i].kind == OP_WRITE || ops[i].kind == OP_CAS)
            own[(*n_r)++] = ops[i];
    return own;
}

static void check(const struct dump *d, struct verdict *v)
{
    size_t n;
    struct op *ops = register_ops(&n);
    if (d->n != REGISTERS)
        finding(&v->lost, "%zu registers of %d are left", d->n, REGISTERS);
    for (uint64_t reg = 0; reg < REGISTERS; reg++) {
        register_check(ops, n, reg, v);
        if (!layout->two_zone_rule) /* a recovery changes every MODSEQ */
            modseq_check(ops, n, reg, v);
    }
    free(ops);
}

const struct workload workload_register = {
    .name = "flag register", .user = "reg", .clients = 4, .prepare = prepare, .run = run, .check = check};
