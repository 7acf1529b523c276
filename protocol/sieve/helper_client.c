/* The run's side of its helper: writes requests, and takes from the replies only what the operation could have produced. */
#include "protocol/sieve/helper_request.h"

enum { INPUT_MAX = 64 * 1024 };

struct reply {
    enum sieve_outcome outcome; /* SIEVE_BLOCKED_ON_BODY: it needs the message from input_at on */
    uint32_t steps;
    uint8_t flags, part_limit;
    uint64_t input_at;
    struct slice text; /* the error, the value that has matched, or the text of the part */
    struct sieve_captures captures;
};

/* ---- requests ---- */

static void operation_write(struct sieve_run *run, const struct sieve_op *op, enum sieve_task task, struct buf *out)
{
    const struct sieve_matching *m = op->matching;
    buf_put_bytes(out, slice_str(op->command->name));
    buf_put_u8(out, sieve_frame(run)->script->reads_match_values);
    buf_put_u8(out, m != NULL);
    if (m)
        buf_append(out, (const uint8_t[]){m->type, m->comparator, m->relation, m->captures, m->words, !!m->keys}, 6);
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++) {
        const struct sieve_arg *arg = sieve_op_arg(op, slot);
        if (!arg || (task != TASK_TEST && slot != SLOT_KEYS))
            continue;
        struct sieve_strings strings = sieve_strings(run, slot);
        buf_put_u8(out, (uint8_t)slot);
        buf_put_u8(out, arg->value);
        buf_put_u64(out, arg->count ? 0 : arg->number);
        buf_put_u32(out, arg->count);
        for (size_t i = 0; i < strings.count; i++)
            buf_put_bytes(out, strings.items[i]);
    }
}

/* A later stage can reach the same number of edits with other ones. */
static uint64_t header_version(const struct sieve_run *run)
{
    return run->view->edits ? (uint64_t)run->stage.index << 32 | run->view->edits : 0;
}

static void task_write(struct sieve_run *run, const struct sieve_op *op, enum sieve_task task, struct buf *out)
{
    AUTO_BUF text = {};
    if (task == TASK_TEST && run->helper.header_version != header_version(run)) {
        sieve_view_header_write(run->view, run->view->edits, &text);
        buf_put_u8(out, SECTION_HEADER);
        buf_put_bytes(out, buf_slice(&text));
        buf_clear(&text);
    }
    operation_write(run, op, task, &text);
    buf_put_u8(out, SECTION_TASK);
    buf_put_u8(out, (uint8_t)task);
    buf_put_u8(out, sieve_by_operator(run));
    buf_put_u32(out, run->loop_count ? run->loops[run->loop_count - 1].part : 0);
    buf_put_bytes(out, buf_slice(&text));
}

static void request_write(struct sieve_run *run, const struct sieve_op *op, enum sieve_task task, struct buf *out)
{
    const struct sieve_message *m = run->view->message;
    if (!run->helper.has_message) {
        buf_put_u8(out, SECTION_MESSAGE);
        buf_put_u64(out, m->size);
        buf_put_bytes(out, m->start);
        buf_put_bytes(out, m->summary);
    }
    if (!run->progress.helper.has_task)
        task_write(run, op, task, out);
    if (task == TASK_MATCH && !run->progress.helper.has_value) {
        buf_put_u8(out, SECTION_VALUE);
        buf_put_bytes(out, run->progress.match.value);
    }
}

/* ---- replies ---- */

static bool reply_read(struct slice bytes, struct reply *r)
{
    struct reader in = {.in = bytes};
    *r = (struct reply){.outcome = read_u8(&in)};
    r->steps = read_u32(&in);
    r->flags = read_u8(&in);
    r->part_limit = read_u8(&in);
    r->input_at = read_u64(&in);
    r->text = read_bytes(&in, SIEVE_HELPER_REPLY_MAX);
    r->captures.count = read_u8(&in);
    for (size_t i = 0; i < r->captures.count && i < SIEVE_MATCH_VALUES; i++) {
        r->captures.from[i] = read_u32(&in);
        r->captures.to[i] = read_u32(&in);
    }
    return !in.failed && in.in.n == 0 && r->outcome != SIEVE_MOVED && r->outcome <= SIEVE_BLOCKED_ON_BODY &&
           r->part_limit < PART_LIMITS && r->captures.count <= SIEVE_MATCH_VALUES;
}

bool sieve_helper_reply_is_valid(struct slice reply)
{
    return reply_read(reply, &(struct reply){0});
}

/* Ranges beyond the text are empty, as slices are clamped. */
static void result_take(struct sieve_run *run, const struct sieve_op *op, enum sieve_task task, const struct reply *r)
{
    if (task == TASK_EXTRACT) {
        buf_set(&run->window, r->text);
    } else if (op->matching && op->matching->captures && sieve_frame(run)->script->reads_match_values) {
        sieve_match_values_set(run, task == TASK_MATCH ? run->progress.match.value : r->text, &r->captures);
    }
}

static enum sieve_outcome reply_take(struct sieve_run *run, const struct sieve_op *op, enum sieve_task task)
{
    struct reply r;
    if (!reply_read(buf_slice(&run->helper.reply), &r) || (r.outcome == SIEVE_FAILED && !op->matching) ||
        (r.outcome == SIEVE_FALSE && (task == TASK_CHECK || task == TASK_EXTRACT)) ||
        (r.outcome == SIEVE_BLOCKED_ON_BODY && r.input_at >= run->view->message->size))
        return sieve_fail_limit(run, "the parser process gave an invalid reply");
    sieve_charge(run, r.steps);
    if (r.flags & REPLY_PARTS_CHECKED) {
        run->parts_checked = true;
        run->parts_hidden = sieve_part_limits[r.part_limit];
    }
    run->view->header_missed |= (r.flags & REPLY_HEADER_MISSED) != 0;
    run->progress.helper.decoded_body = r.flags & REPLY_DECODED_BODY;
    run->progress.helper.needs_input = r.outcome == SIEVE_BLOCKED_ON_BODY;
    run->progress.helper.input_at = r.input_at;
    if (r.outcome == SIEVE_FAILED)
        return sieve_fail(run, "%.*s", (int)r.text.n, r.text.n ? (const char *)r.text.p : "");
    if (r.outcome == SIEVE_TRUE)
        result_take(run, op, task, &r);
    return r.outcome == SIEVE_BLOCKED_ON_BODY ? SIEVE_AGAIN : r.outcome;
}

enum sieve_outcome sieve_helper_ask(struct sieve_run *run, const struct sieve_op *op, enum sieve_task task)
{
    struct sieve_helper_progress *p = &run->progress.helper;
    struct buf *request = &run->helper.request;
    struct slice input = {0};
    int err = p->needs_input ? sieve_view_read(run->view, p->input_at, INPUT_MAX, &input) : 0;
    if (err)
        return sieve_read_error(run, err);
    buf_clear(request);
    request_write(run, op, task, request);
    if (p->needs_input) {
        buf_put_u8(request, SECTION_INPUT);
        buf_put_u64(request, p->input_at);
        buf_put_bytes(request, input);
    }
    err = run->env.helper(run->env.helper_arg, buf_slice(request), &run->helper.reply);
    if (err == ERR_BUSY)
        return SIEVE_BLOCKED_ON_CALLBACK;
    sieve_charge(run, SIEVE_CALLBACK_STEPS + (buf_len(request) - input.n) / SIEVE_BYTES_PER_STEP);
    if (err) {
        run->helper.has_message = false;
        run->helper.header_version = 0;
        *p = (struct sieve_helper_progress){0};
        return err == ERR_STALE ? SIEVE_AGAIN : sieve_fail_limit(run, "the parser process fails on this message");
    }
    run->helper.has_message = p->has_task = p->has_value = true;
    if (task == TASK_TEST)
        run->helper.header_version = header_version(run);
    return reply_take(run, op, task);
}
