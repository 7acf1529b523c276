/* The helper's side: rebuilds each operation as a script of its own, and runs that. The requests are trusted. */
#include "protocol/sieve/helper_request.h"

#include "protocol/sieve/cache.h"

enum { TURN_STEPS = SIEVE_STEPS_PER_MS, CACHE_BYTES = 32 * 1024 * 1024 };

struct helper {
    struct arena arena; /* what the message borrows */
    struct sieve_message *message;
    struct sieve_view *view;
    struct buf header, value, input;
    uint64_t input_at, wanted_at;

    enum sieve_task task;
    struct sieve_script *script;
    struct sieve_run *run;
    uint64_t steps; /* of the run, that have been reported */
};

/* ---- operations ---- */

static struct lru cache; /* of operations with constant keys, so that a regular expression is compiled once */

static void cache_init(void)
{
    sieve_cache_init(&cache, CACHE_BYTES);
}

static void arguments_read(struct reader *in, struct arena *a, struct sieve_op *op)
{
    op->args = arena_alloc(a, SLOT_COUNT * sizeof *op->args);
    while (in->in.n > 0) {
        uint8_t slot = read_u8(in);
        struct sieve_arg *arg = &op->args[slot];
        op->slots[slot] = slot + 1;
        arg->value = read_u8(in);
        arg->number = read_u64(in);
        arg->count = read_u32(in);
        arg->items = arena_alloc(a, arg->count * sizeof *arg->items);
        for (size_t i = 0; i < arg->count; i++)
            arg->items[i] = read_bytes(in, SIZE_MAX);
    }
}

/* The compiler has accepted these keys. */
static void keys_prepare(struct sieve_op *op, struct arena *a)
{
    const struct sieve_arg *arg = sieve_op_arg(op, SLOT_KEYS);
    AUTO_BUF keys = {};
    struct err_detail e;
    size_t regex_memory = 0;
    for (size_t i = 0; i < arg->count; i++, regex_memory = 0)
        ENSURE(sieve_keys_prepare(op->matching, arg->items[i], a, &regex_memory, &keys, &e) == 0);
    op->matching->keys = (const struct sieve_key *)arena_copy(a, buf_slice(&keys)).p;
    op->matching->key_count = (uint32_t)(buf_len(&keys) / sizeof(struct sieve_key));
}

static struct sieve_script *script_new(struct slice operation, enum sieve_task task)
{
    struct sieve_script *script = mem_zalloc(sizeof *script);
    struct sieve_op *op = arena_alloc(&script->arena, sizeof *op);
    struct reader in = {.in = arena_copy(&script->arena, operation)};
    struct slice name = read_bytes(&in, SIZE_MAX);
    const uint8_t *m = NULL;
    atomic_init(&script->refs, 1);
    script->first = op;
    script->reads_match_values = read_u8(&in);
    op->command = task == TASK_CHECK ? &sieve_loop_begin : sieve_command_find(name);
    if (read_u8(&in)) {
        m = read_exact(&in, 6).p;
        ENSURE(m != NULL);
        op->matching = arena_alloc(&script->arena, sizeof *op->matching);
        *op->matching = (struct sieve_matching){
            .type = m[0], .comparator = m[1], .relation = m[2], .captures = m[3], .words = m[4]};
    }
    arguments_read(&in, &script->arena, op);
    if (m && m[5])
        keys_prepare(op, &script->arena);
    return script;
}

static void task_end(struct helper *h)
{
    sieve_run_free(&h->run);
    sieve_script_unref(&h->script);
}

static void task_begin(struct helper *h, struct reader *in)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    pthread_once(&once, cache_init);
    task_end(h);
    h->task = read_u8(in);
    struct sieve_stage stage = {.by_operator = read_u8(in)};
    uint32_t part = read_u32(in);
    struct slice operation = read_bytes(in, SIZE_MAX);
    const struct lru_key key = {.name = body_hash_of(operation)};
    struct sieve_script *cached = lru_get(&cache, key, NULL);
    stage.script = h->script = cached ? cached : script_new(operation, h->task);
    h->run = sieve_run_new(&stage, 1, h->view, &(struct sieve_env){0});
    h->run->loops[h->run->loop_count++].part = part;
    h->steps = h->run->searcher.steps;
    if (cached || !h->run->op->matching || !h->run->op->matching->keys)
        return;
    lru_add(&cache, key, h->script, LRU_ENTRY_BYTES + sieve_script_memory(h->script));
    sieve_charge(h->run, sieve_script_memory(h->script) / SIEVE_BYTES_PER_STEP);
}

static enum sieve_outcome task_step(struct helper *h)
{
    const struct sieve_op *op = h->run->op;
    enum sieve_outcome outcome = sieve_coverage_prepare(h->run, op);
    sieve_charge(h->run, 1);
    if (outcome != SIEVE_TRUE || h->task == TASK_CHECK)
        return outcome;
    if (h->task == TASK_MATCH)
        return sieve_match_value(h->run, op, buf_slice(&h->value));
    return h->task == TASK_EXTRACT ? sieve_part_text(h->run) : op->command->run(h->run, op);
}

/* ---- requests and replies ---- */

static int input_read(void *arg, uint64_t at, struct slice *bytes_r)
{
    struct helper *h = arg;
    h->wanted_at = at;
    if (at < h->input_at || at - h->input_at >= buf_len(&h->input))
        return ERR_BUSY;
    *bytes_r = slice_from(buf_slice(&h->input), (size_t)(at - h->input_at));
    return 0;
}

static struct slice string_keep(struct reader *in, struct buf *to)
{
    buf_set(to, read_bytes(in, SIZE_MAX));
    return buf_slice(to);
}

static void message_open(struct helper *h, struct reader *in)
{
    uint64_t size = read_u64(in);
    struct slice header = arena_copy(&h->arena, read_bytes(in, SIZE_MAX));
    h->message = sieve_message_new(header, size, arena_copy(&h->arena, read_bytes(in, SIZE_MAX)));
    h->view = sieve_view_new(h->message, (struct sieve_reader){.read = input_read, .arg = h});
}

static void section_read(struct helper *h, struct reader *in)
{
    switch ((enum sieve_section)read_u8(in)) {
    case SECTION_MESSAGE:
        message_open(h, in);
        break;
    case SECTION_HEADER:
        sieve_message_header_replace(h->message, string_keep(in, &h->header));
        break;
    case SECTION_TASK:
        task_begin(h, in);
        break;
    case SECTION_VALUE:
        string_keep(in, &h->value);
        break;
    case SECTION_INPUT:
        h->input_at = read_u64(in);
        string_keep(in, &h->input);
        break;
    }
}

static void reply_write(struct helper *h, enum sieve_outcome outcome, struct buf *out)
{
    struct sieve_run *run = h->run;
    const struct sieve_captures *captures = outcome == SIEVE_TRUE ? run->captures : NULL;
    uint8_t part_limit = 0;
    while (sieve_part_limits[part_limit] != run->parts_hidden)
        part_limit++;
    buf_put_u8(out, (uint8_t)outcome);
    buf_put_u32(out, (uint32_t)(run->searcher.steps - h->steps));
    buf_put_u8(out, (uint8_t)((run->parts_checked ? REPLY_PARTS_CHECKED : 0) |
                              (sieve_view_header_missed(h->view) ? REPLY_HEADER_MISSED : 0) |
                              (run->body && !sieve_body_is_raw(run->body) ? REPLY_DECODED_BODY : 0)));
    buf_put_u8(out, part_limit);
    buf_put_u64(out, h->wanted_at);
    if (outcome == SIEVE_FAILED)
        buf_put_bytes(out, slice_str(run->fault.error.text));
    else if (outcome == SIEVE_TRUE && h->task == TASK_EXTRACT)
        buf_put_bytes(out, buf_slice(&run->window));
    else
        buf_put_bytes(out, captures && h->task == TASK_TEST ? run->progress.match.value : slice_make(NULL, 0));
    buf_put_u8(out, captures ? (uint8_t)captures->count : 0);
    for (size_t i = 0; captures && i < captures->count; i++) {
        buf_put_u32(out, (uint32_t)captures->from[i]);
        buf_put_u32(out, (uint32_t)captures->to[i]);
    }
    h->steps = run->searcher.steps;
}

void sieve_helper_step(void **state, struct slice request, struct buf *reply)
{
    struct helper *h = *state = *state ? *state : mem_zalloc(sizeof *h);
    enum sieve_outcome outcome;
    for (struct reader in = {.in = request}; in.in.n > 0;)
        section_read(h, &in);
    ENSURE(h->run != NULL);
    do
        outcome = task_step(h);
    while (outcome == SIEVE_AGAIN && h->run->searcher.steps - h->steps < TURN_STEPS);
    reply_write(h, outcome, reply);
}

void sieve_helper_end(void *state)
{
    struct helper *h = state;
    if (!h)
        return;
    task_end(h);
    sieve_view_free(&h->view);
    sieve_message_free(&h->message);
    buf_close(&h->header);
    buf_close(&h->value);
    buf_close(&h->input);
    arena_close(&h->arena);
    mem_free(h);
}
