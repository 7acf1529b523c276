#include "tests/fuzz/fuzz_node.h"

#include "base/clock.h"
#include "base/file.h"
#include "base/log.h"
#include "node/core/runtime/fetch.h"
#include "node/core/runtime/proposal.h"
#include "node/core/runtime/waiter.h"
#include "node/core/sandbox/kinds.h"
#include "node/core/sandbox/session.h"
#include "node/groupware/calendar/child.h"
#include "node/groupware/calendar/zone_names.h"
#include "node/mailbox/mailstore/mailstore.h"
#include "replication/dry_run.h"
#include "replication/identity/seal.h"
#include "store/dry_run.h"
#include "tests/fuzz/fuzz_folder.h"

#include <argon2.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <poll.h>
#include <sys/prctl.h>
#include <sys/syscall.h>

int store_import_reopen(struct store *s, struct err_detail *e); /* its header conflicts with the protocols' */

enum { DAY_MS = 86400000, SILENCE_MAX_MS = 30000, STATE_MAX = 8 << 20, BODIES_MAX = 16 << 20 };
static const int64_t START_MS = 1800000000000; /* 2027-01-15 */
static const struct blob_options blob_options = {.reserve_bytes = 1, .no_sync = true};

struct fuzz_faults fuzz_faults = {.parser = PARSER_DOWN};

static struct node *node;
static struct loop *loops[2]; /* that the main thread runs */
static size_t loop_n = 1;
static const char *adopted_name;
static char dir[FUZZ_FOLDER_MAX];
static struct seal *seal;
static pthread_mutex_t apply_lock = PTHREAD_MUTEX_INITIALIZER;
static _Atomic uint64_t applied, random_n;
static _Thread_local int64_t skipped_ms; /* not for other threads, which pass their deadlines to the kernel */
static size_t body_bytes;
static struct {
    uint64_t applied;
    struct buf state, bodies;
} saved;

static const char *path_of(const char *name)
{
    static char path[2 * FUZZ_FOLDER_MAX];
    snprintf(path, sizeof path, "%s/%s", dir, name);
    return path;
}

/* ---- replication: the real one is no member, and refuses whatever is not replaced here ---- */

static void appended(struct task *t)
{
    container_of(container_of(t, struct blob_append, task)->home, struct waiter, home)->away--;
}

static void body_store(struct slice record, struct blob_draft *draft)
{
    struct waiter w;
    struct blob_append a = {.task.run = appended, .home = &w.home, .draft = draft};
    a.record = draft ? NULL : bytes_copy(record);
    body_bytes += draft ? blob_draft_size(draft) : record.n;
    if (!saved.applied)
        buf_put_bytes(&saved.bodies, record);
    waiter_init(&w);
    w.away++;
    blob_append(node->services.blobs, &a);
    waiter_wait(&w);
    waiter_close(&w);
    bytes_unref(&a.record);
    ENSURE(a.status == 0);
}

static void on_body(void *arg, const struct body_hash *hash, int64_t time_ms, struct slice record)
{
    if (!blob_has(node->services.blobs, hash)) {
        ENSURE(record.n > 0); /* or the state would refer to a body that nobody has */
        body_store(record, NULL);
    }
}

static void on_result(void *arg, struct request_id id, uint64_t modseq, struct slice result)
{
    struct propose *p = arg;
    p->result = bytes_copy(result);
    p->modseq = modseq;
}

static void on_changed(void *arg, const struct store_change *c)
{
    services_changed(&node->services, c);
}

static int fault_take(_Atomic int *fault)
{
    return atomic_exchange(fault, 0);
}

static void command_apply(struct propose *p)
{
    struct store *s = node->services.store;
    struct buf command = {0}, entry = {0};
    Merlion__RequestId id = MERLION__REQUEST_ID__INIT;
    Merlion__Command head = MERLION__COMMAND__INIT;
    uint8_t packed[64];
    pthread_mutex_lock(&apply_lock);
    id.node = id.boot = 1;
    p->voters = 1 + fuzz_faults.voter_changes;
    id.answered = applied;
    id.seq = p->seq = p->index = ++applied;
    head.id = &id;
    head.time_ms = clock_wall_ms();
    buf_append_slice(&command, p->command);
    buf_append(&command, packed, merlion__command__pack(&head, packed));
    entry_begin(&entry);
    entry_add(&entry, buf_slice(&command));
    entry_end(&entry);
    store_set_events(s, &(struct store_events){p, on_result, on_changed, .body_referenced = on_body});
    p->status = buf_len(&command) > COMMAND_MAX ? ERR_TOOBIG : 0;
    ENSURE(p->status || (store_batch_begin(s) == 0 && store_apply(s, p->index, 1, buf_slice(&entry)) == 0 &&
                         !store_batch_commit(s)));
    pthread_mutex_unlock(&apply_lock);
    buf_close(&command);
    buf_close(&entry);
}

REPLACE(void, replication_propose, struct replication *r, struct propose *p)
{
    p->status = fault_take(&fuzz_faults.commit);
    if (p->status == 0)
        command_apply(p);
    if (p->status == 0 && (p->status = fault_take(&fuzz_faults.result)))
        bytes_unref(&p->result);
    task_post(p->home, &p->task);
}

REPLACE(void, replication_dry_run, struct replication *r, struct propose *p)
{
    pthread_mutex_lock(&apply_lock);
    p->status = store_dry_run(node->services.store, p->command, &p->result);
    pthread_mutex_unlock(&apply_lock);
    task_post(p->home, &p->task);
}

REPLACE(void, replication_body_put, struct replication *r, struct body_put *p)
{
    p->until_ms = p->until_ms ? p->until_ms : clock_wall_ms() + DAY_MS;
    p->voters = 1 + fuzz_faults.voter_changes;
    p->status = fault_take(&fuzz_faults.body);
    if (p->status == 0)
        body_store(bytes_slice(p->record), p->draft);
    task_post(p->home, &p->task);
}

REPLACE(void, replication_read, struct replication *r, struct read_barrier *b)
{
    b->status = fault_take(&fuzz_faults.barrier);
    task_post(b->home, &b->task);
}

REPLACE(void, replication_status, struct replication *r, struct replication_status *s)
{
    s->status = 0;
    s->leader = s->n = 1;
    s->members[0] = (struct member_status){1, "one", .role = 1, .self = true, .leader = true, .reachable = true};
    task_post(s->home, &s->task);
}

REPLACE(void, replication_now, struct replication *r, struct replication_now *now_r)
{
    *now_r = (struct replication_now){.ms = clock_steady_ms(), .cluster_id = 1, .applied = applied};
    now_r->is_leader = now_r->has_leader = now_r->writable = now_r->clock_known = now_r->level = true;
    now_r->id = now_r->leader = now_r->term = now_r->boot = now_r->voters = now_r->voters_reachable = 1;
    now_r->role = 1;
    now_r->disk_full = fuzz_faults.disk_full;
}

// clang-format off
REPLACE(int64_t, replication_time_ms, struct replication *r) { return clock_wall_ms(); }
REPLACE(void, replication_seal, struct replication *r, struct slice name, struct slice in, struct buf *out) { seal_close(seal, name, in, out); }
REPLACE(void, replication_seal_recoverable, struct replication *r, struct slice previous, struct slice name, struct slice in, struct buf *out) { seal_close(seal, name, in, out); }
REPLACE(bool, replication_has_current_key, struct replication *r, struct slice sealed) { return seal_key_of(sealed) == seal_key_in_use(seal); }
REPLACE(int, replication_open, struct replication *r, struct slice name, struct slice in, struct buf *out) { return seal_open(seal, name, in, out); }
REPLACE(bool, replication_key_derive, struct replication *r, const char *use, struct body_hash *key_r) { *key_r = seal_derive(seal, use); return true; }

/* ---- what is left out: signal handlers, which are libFuzzer's, jobs, and whatever would use the network ---- */

struct push_sender;
REPLACE(void, crash_handler_install, int directory, const char *name) {}
REPLACE(void, spin_guard_enable, unsigned tick_ms) {}
REPLACE(void, push_sender_verify, struct push_sender *p, uint64_t account, uint64_t id) {}
REPLACE(void, fetch_begin, struct fetch *f, struct fetch_client *c) { f->url = ""; real_fetch_begin(f, c); }

/* ---- speed and repeatability ---- */

REPLACE(int64_t, clock_wall_ms, void) { return START_MS + (saved.applied ? (int64_t)(applied - saved.applied + 1) * 1000 : 0); }
REPLACE(int64_t, clock_steady_ms, void) { return real_clock_steady_ms() + skipped_ms; }
REPLACE(int, argon2_ctx, argon2_context *c, argon2_type t) { c->m_cost = 8; c->t_cost = c->lanes = c->threads = 1; return real_argon2_ctx(c, t); }
// clang-format on

REPLACE(int, loop_start, struct loop *l)
{
    if (adopted_name && strcmp(l->name, adopted_name) == 0)
        loops[loop_n++] = l;
    else if (strcmp(l->name, "queue") != 0 && strcmp(l->name, "push") != 0)
        return real_loop_start(l);
    return 0;
}

REPLACE(struct background *, background_start, struct services *s, struct loop *l, const struct background_row *rows,
        size_t n)
{
    static void *volatile unused; /* the rows own their states, which must not count as leaks */
    unused = memcpy(mem_alloc(n * sizeof *rows), rows, n * sizeof *rows);
    return real_background_start(s, l, unused, 0);
}

REPLACE(void, random_bytes, void *p, size_t n)
{
    for (uint64_t i = 0, number; i < n; i++) {
        number = ++random_n;
        ((uint8_t *)p)[i] = (uint8_t)checksum64(slice_make((const uint8_t *)&number, sizeof number));
    }
}

REPLACE(int, store_open, const char *path, const struct store_options *o, struct store **s_r, struct err_detail *e)
{
    struct store_options fast = {.map_size = 256 << 20, .no_sync = true};
    return real_store_open(path, &fast, s_r, e);
}

struct job_input {
    struct parser_input input;
    struct parser_job *job;
    int status;
};

static struct slice job_read(struct parser_input *input, uint64_t at, uint64_t end)
{
    struct job_input *in = container_of(input, struct job_input, input);
    struct slice bytes = slice_from(in->job->front, at);
    end = end < input->size ? end : input->size;
    if (at < end && bytes.n == 0 && in->status == 0)
        in->status = in->job->read(in->job->arg, at, end - at, &bytes);
    return at < end && in->status == 0 ? slice_first(bytes, end - at) : slice_make(NULL, 0);
}

REPLACE(int, parsers_run, struct parsers *p, struct parser_job *job, struct buf *result)
{
    const struct parser_kind_row *kind = &parser_kinds[job->kind];
    struct job_input in = {.input = {job->arguments, job->hash, job->size, job_read}, .job = job};
    if (fuzz_faults.parser)
        return fuzz_faults.parser;
    buf_clear(result);
    kind->run(&in.input, result);
    ENSURE(in.status || !kind->is_valid || kind->is_valid(job, buf_slice(result)));
    return in.status;
}

REPLACE(int, parsers_run_in, struct parsers *p, struct parser_process *process, struct parser_job *job, bool will_retry,
        struct buf *result)
{
    if (job->kind != PARSE_CALENDAR)
        return PARSER_DOWN;
    calendar_job_run(job->arguments, result);
    return 0;
}

struct piece {
    struct task task;
    struct compute_job *job;
};

static void piece_run(struct task *t)
{
    struct compute_job *job = container_of(t, struct piece, task)->job;
    mem_free(t);
    do {
        job->more = false;
        job->dropped = job->gone && *job->gone;
        if (!job->dropped)
            job->work(job);
    } while (job->more);
    task_post(job->home, &job->task);
}

REPLACE(void, compute_submit, struct compute *c, struct compute_job *job)
{
    struct piece *p = mem_alloc(sizeof *p);
    *p = (struct piece){{.run = piece_run}, job};
    if (job->home == &node->loop.queue)
        task_post(job->home, &p->task);
    else /* the caller may block until it is done */
        piece_run(&p->task);
}

/* ---- the loop ---- */

static void timer_find(uv_handle_t *h, void *arg)
{
    uv_timer_t *t = (uv_timer_t *)h, **next = arg;
    if (h->type == UV_TIMER && uv_is_active(h) && (!*next || uv_timer_get_due_in(t) < uv_timer_get_due_in(*next)))
        *next = t;
}

bool fuzz_node_step(void)
{
    uv_timer_t *next = NULL;
    for (size_t i = 0; i < loop_n; i++)
        if (task_queue_run(&loops[i]->queue))
            return true;
    for (size_t i = 0; i < loop_n; i++)
        uv_run(&loops[i]->uv, UV_RUN_NOWAIT);
    for (size_t i = 0; i < loop_n; i++) {
        if (atomic_load(&loops[i]->queue.head))
            return true;
        uv_walk(&loops[i]->uv, timer_find, &next);
    }
    if (next) {
        skipped_ms += (int64_t)uv_timer_get_due_in(next) + 1;
        uv_timer_start(next, next->timer_cb, 0, uv_timer_get_repeat(next));
    }
    return next != NULL;
}

void fuzz_node_wait(bool *is_woken)
{
    *is_woken = false;
    if (!fuzz_node_step() && !*is_woken)
        ENSURE(poll(&(struct pollfd){uv_backend_fd(&node->loop.uv), POLLIN, 0}, 1, SILENCE_MAX_MS) != 0);
}

static void handle_stop(uv_handle_t *h, void *arg)
{
    if (h->type == UV_TIMER)
        uv_timer_stop((uv_timer_t *)h);
    else if (h->type == UV_SIGNAL)
        uv_signal_stop((uv_signal_t *)h);
}

bool fuzz_node_settle(void)
{
    while (fuzz_node_step())
        continue;
    return applied != saved.applied;
}

/* ---- the state ---- */

void fuzz_node_commit(const Merlion__Command *command)
{
    struct proposal p;
    struct waiter w;
    waiter_init(&w);
    proposal_begin(&p, node->services.replication, &w, command, 0);
    waiter_wait(&w);
    waiter_close(&w);
    ENSURE(proposal_end(&p, NULL) == 0);
}

void fuzz_node_save(void)
{
    fuzz_node_settle();
    ssize_t n = file_read_start(AT_FDCWD, path_of("state/data.mdb"), buf_reserve(&saved.state, STATE_MAX), STATE_MAX);
    ENSURE(n > 0 && n < STATE_MAX);
    buf_commit(&saved.state, (size_t)n);
    saved.applied = applied;
    fuzz_node_restore();
}

/* A body that the state does not refer to cannot be read, so they are only removed now and then. */
static void bodies_restore(void)
{
    struct err_detail e;
    blob_close(&node->services.blobs);
    fuzz_folder_remove(path_of("bodies"));
    fuzz_folder_remove(path_of("local"));
    ENSURE(blob_open(dir, &blob_options, &node->services.blobs, &e) == 0);
    body_bytes = 0;
    for (struct reader in = {.in = buf_slice(&saved.bodies)}; in.in.n > 0;)
        body_store(read_bytes(&in, SIZE_MAX), NULL);
}

void fuzz_node_restore(void)
{
    struct err_detail e;
    if (applied != saved.applied) {
        ENSURE(unlink(path_of("state/lock.mdb")) == 0);
        ENSURE(file_replace(path_of("state/data.mdb"), buf_slice(&saved.state), FILE_UNSYNCED) == 0);
        ENSURE(store_import_reopen(node->services.store, &e) == 0);
    }
    if (body_bytes > BODIES_MAX)
        bodies_restore();
    applied = saved.applied;
    random_n = UINT32_MAX;
    skipped_ms += 2 * (int64_t)DAY_MS; /* rate limits and the cache of logins expire */
}

/* ---- start ---- */

static void network_forbid(void)
{
    struct sock_filter rules[] = {
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_socket, 0, 1),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | EACCES),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
    };
    ENSURE(prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) == 0);
    ENSURE(syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER, SECCOMP_FILTER_FLAG_TSYNC, &(struct sock_fprog){4, rules}) ==
           0);
}

static void folder_remove(void)
{
    fuzz_folder_remove(dir);
}

struct node *fuzz_node_start(const char *adopted_loop)
{
    struct config *config;
    struct seal_keys keys = {0};
    struct err_detail e = {""};
    Merlion__Command command = MERLION__COMMAND__INIT;
    Merlion__FormatRaise raise = MERLION__FORMAT_RAISE__INIT;
    Merlion__MemberSet member = MERLION__MEMBER_SET__INIT;
    log_set_level(LOG_ERROR);
    fuzz_folder_make(dir);
    FILE *f = fopen(path_of("maild.conf"), "we");
    ENSURE(f && atexit(folder_remove) == 0);
    fprintf(f,
            "[node]\nname = one\nhostname = mail.a.test\ndata = %s\n[admin]\nsocket = %s/admin\n[peer]\nlisten = "
            "127.0.0.1:9\n"
            "[store]\nsearch_index = no\ntrace_mb = 16\n[queue]\nresolvers = 127.0.0.1:9\n[limits]\nworkers = 1\n",
            dir, dir);
    fclose(f);
    adopted_name = adopted_loop;
    zone_names_load();
    seal_keys_make(&keys);
    seal = seal_new(&keys);
    if (config_load(path_of("maild.conf"), &config, &e) || node_start(config, &node, &e))
        fprintf(stderr, "cannot start the node: %s\n", e.text), abort();
    parser_sessions_stop(); /* they would start this program again; without them, the node decodes by itself */
    loops[0] = &node->loop;
    network_forbid();
    ENSURE(node->admin_host.become_member(node, &e) == 0);
    member.id = 1;
    member.name = "one";
    member.address = "127.0.0.1:9";
    raise.format = member.format_max = store_format_newest;
    command.op_case = MERLION__COMMAND__OP_MEMBER_SET;
    command.member_set = &member;
    fuzz_node_commit(&command);
    command.op_case = MERLION__COMMAND__OP_FORMAT_RAISE;
    command.format_raise = &raise;
    fuzz_node_commit(&command);
    node_gate_check(node);
    uv_walk(&node->loop.uv, handle_stop, NULL);
    return node;
}

static bool has_option(char **argv, const char *option)
{
    while (*argv && strcmp(*argv, option) != 0)
        argv++;
    return *argv != NULL;
}

bool fuzz_node_is_needed(char **argv)
{
    return !has_option(argv, "-merge=1") || has_option(argv, "-merge_inner=1");
}
