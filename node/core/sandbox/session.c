/* A call has these arguments: u8 kind, u32 length and the u32 slots of ended sessions, u32 slot, the request. */
#include "node/core/sandbox/session.h"

#include "base/auto.h"
#include "node/core/sandbox/child.h"
#include "node/core/sandbox/kinds.h"
#include "node/core/sandbox/process.h"

enum { KINDS = 2, PROCESSES = 4, FAILURES_MAX = 6 };

struct session_process {
    struct parser_process process; /* belongs to the thread whose turn it is */
    uint64_t next_turn, turn;      /* a mutex would not be fair */
    pthread_cond_t turn_ended;
    uint64_t generation;
    uint32_t slot_n;
    struct buf ended, unused; /* slots whose state it still has, and those whose state it has dropped */
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct session_process processes[KINDS][PROCESSES];
static struct parsers *parsers;

/* A child inherits the priority of the thread that starts it, and is killed when that thread exits. So one thread starts all. */
static pthread_t starter;
static pthread_cond_t start_changed = PTHREAD_COND_INITIALIZER;
static struct parser_process *to_start;

/* Memory runs out only through many sessions together. */
static bool may_repeat(int fault)
{
    return fault != FAULT_NONE && fault != FAULT_KILLED && fault != FAULT_MEMORY;
}

static void *starter_run(void *arg)
{
    struct err_detail e;
    pthread_setname_np(pthread_self(), "parser-start");
    pthread_mutex_lock(&lock);
    while (parsers || to_start) {
        struct parser_process *process = to_start;
        if (!process) {
            pthread_cond_wait(&start_changed, &lock);
            continue;
        }
        pthread_mutex_unlock(&lock);
        (void)parser_process_start(process, &e); /* parsers_run_in tries again, and reports a failure */
        pthread_mutex_lock(&lock);
        to_start = NULL;
        pthread_cond_broadcast(&start_changed);
    }
    pthread_mutex_unlock(&lock);
    return arg;
}

/* ---- under the lock ---- */

static void process_start(struct parser_process *process)
{
    while (to_start)
        pthread_cond_wait(&start_changed, &lock);
    to_start = parsers && !parsers_are_down(parsers, NULL) ? process : NULL;
    pthread_cond_broadcast(&start_changed);
    while (to_start == process)
        pthread_cond_wait(&start_changed, &lock);
}

/* The first of equals, so that a process is started only if the others are busy. */
static struct session_process *process_choose(enum parser_kind kind)
{
    struct session_process *all = processes[kind == PARSE_SIEVE], *best = all;
    for (struct session_process *p = all; p < all + PROCESSES; p++)
        if (p->next_turn - p->turn < best->next_turn - best->turn)
            best = p;
    return best;
}

static void turn_wait(struct session_process *p)
{
    for (uint64_t turn = p->next_turn++; p->turn != turn;)
        pthread_cond_wait(&p->turn_ended, &lock);
}

static void turn_end(struct session_process *p)
{
    if (!p->process.pid) {
        p->generation++;
        p->slot_n = 0;
        buf_close(&p->ended);
        buf_close(&p->unused);
    }
    p->turn++;
    pthread_cond_broadcast(&p->turn_ended);
}

static void head_write(struct parser_session *s, struct session_process *p, struct buf *out)
{
    buf_put_u8(out, (uint8_t)s->kind);
    buf_put_bytes(out, buf_slice(&p->ended));
    buf_append_slice(&p->unused, buf_slice(&p->ended));
    buf_clear(&p->ended);
    if (!s->process) {
        struct reader unused = {.in = buf_slice(&p->unused)};
        s->slot = unused.in.n ? read_u32(&unused) : p->slot_n++;
        buf_consume(&p->unused, buf_len(&p->unused) - unused.in.n);
        s->process = p;
        s->generation = p->generation;
    }
    buf_put_u32(out, s->slot);
}

/* Returns as parsers_run_in, or ERR_STALE. Releases the lock meanwhile. */
static int process_call(struct parser_session *s, struct slice request, struct buf *reply)
{
    struct session_process *p = s->process ? s->process : process_choose(s->kind);
    struct buf arguments = {0};
    int rc = s->process ? ERR_STALE : PARSER_DOWN;
    turn_wait(p);
    struct parsers *pool = parsers;
    if (pool && (!s->process || s->generation == p->generation)) {
        if (!p->process.pid)
            process_start(&p->process);
        head_write(s, p, &arguments);
        pthread_mutex_unlock(&lock);
        buf_append_slice(&arguments, request);
        struct parser_job job = {.kind = s->kind, .arguments = buf_slice(&arguments), .account = s->account};
        rc = parsers_run_in(pool, &p->process, &job, !may_repeat(s->fault) && s->failures + 1 < FAILURES_MAX, reply);
        buf_close(&arguments);
        pthread_mutex_lock(&lock);
    }
    turn_end(p);
    return rc;
}

/* ---- in maild ---- */

/* Another session may have corrupted the process, so only the second fault of a kind counts. */
static int failure_count(struct parser_session *s, int rc)
{
    bool repeatable = rc == s->fault && may_repeat(rc);
    s->fault = rc > 0 ? rc : s->fault;
    return repeatable ? PARSER_REFUSED : ++s->failures < FAILURES_MAX ? ERR_STALE : PARSER_KILLED;
}

int parser_session_call(struct parser_session *s, struct slice request, struct buf *reply)
{
    int rc = PARSER_DOWN;
    if (!s->local) {
        AUTO_LOCK(&lock);
        rc = parsers || s->process ? process_call(s, request, reply) : rc;
    }
    if (rc)
        s->process = NULL;
    if (rc != PARSER_DOWN)
        return rc ? failure_count(s, rc) : 0;
    buf_clear(reply);
    parser_kinds[s->kind].step(&s->local, request, reply);
    return 0;
}

void parser_session_end(struct parser_session *s)
{
    if (s->local)
        parser_kinds[s->kind].end(s->local);
    if (s->process) {
        AUTO_LOCK(&lock);
        if (s->generation == s->process->generation)
            buf_put_u32(&s->process->ended, s->slot);
    }
    *s = (struct parser_session){.kind = s->kind, .account = s->account};
}

void parser_sessions_start(struct parsers *pool)
{
    static const _Atomic bool never = false; /* a call is too short to be canceled */
    for (size_t i = 0; i < (size_t)KINDS * PROCESSES; i++) {
        struct session_process *p = &processes[i / PROCESSES][i % PROCESSES];
        p->process = (struct parser_process){.stopping = &never, .word = PARSER_SESSION_WORD};
        pthread_cond_init(&p->turn_ended, NULL);
    }
    parsers = pool;
    ENSURE(pthread_create(&starter, NULL, starter_run, NULL) == 0);
}

void parser_sessions_stop(void)
{
    pthread_mutex_lock(&lock);
    bool was_started = parsers != NULL;
    parsers = NULL;
    for (size_t i = 0; i < (size_t)KINDS * PROCESSES; i++) {
        struct session_process *p = &processes[i / PROCESSES][i % PROCESSES];
        turn_wait(p);
        parser_process_end(&p->process);
        turn_end(p);
    }
    pthread_cond_broadcast(&start_changed);
    pthread_mutex_unlock(&lock);
    if (was_started)
        pthread_join(starter, NULL);
}

/* ---- in the parser process ---- */

static void **state_of(uint32_t slot)
{
    static struct buf states;
    while (buf_len(&states) <= slot * sizeof(void *))
        buf_append(&states, (const void *)&(void *){NULL}, sizeof(void *));
    return (void **)(void *)states.base + slot;
}

void parser_session_serve(struct slice arguments, struct buf *reply)
{
    struct reader in = {.in = arguments};
    const struct parser_kind_row *kind = &parser_kinds[read_u8(&in)];
    for (struct reader ended = {.in = read_bytes(&in, SIZE_MAX)}; ended.in.n > 0;) {
        void **state = state_of(read_u32(&ended));
        kind->end(*state);
        *state = NULL;
    }
    void **state = state_of(read_u32(&in));
    kind->step(state, in.in, reply);
}
