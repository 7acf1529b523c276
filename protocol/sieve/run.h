/* The state of a run, for the implementations of Sieve's commands and tests. Internal to protocol/sieve.
 *
 * The interpreter calls an operation until it returns something other than SIEVE_AGAIN, and may end its turn between any
 * two calls. An operation that loops therefore keeps its place in run->progress, and does one round in each call. */
#ifndef SIEVE_RUN_H
#define SIEVE_RUN_H

#include "protocol/sieve/key.h"
#include "protocol/sieve/message.h"

enum { SIEVE_CALLBACK_STEPS = 100 }; /* charged for a question to the environment */

struct sieve_values;

/* A running script: that of the stage, or an included one. */
struct sieve_frame {
    const struct sieve_script *script;
    struct slice name;
    const struct sieve_op *resume; /* in the including script */
    unsigned loops;                /* that were open when it started */
    struct sieve_values *values;   /* its variables; NULL if it has none */
};

struct sieve_included {
    struct sieve_script *script;
    struct slice name;
    bool global;
    size_t stage;
};

struct sieve_loop {
    uint32_t part, end;
};

/* The position in the header fields that a test names (fields.c). */
struct sieve_field_cursor {
    enum { CURSOR_NEW, CURSOR_COUNTING, CURSOR_READING, CURSOR_DONE } phase;
    uint32_t part, part_end;
    size_t name; /* the next to look up */
    struct sieve_fields fields;
    size_t field; /* the next to return */
    uint64_t count, skip;
};

/* The comparison of values with the keys (match.c). */
struct sieve_match {
    bool busy;    /* with a value, or with one window of a stream */
    bool counted; /* the value is that of :count */
    bool last;    /* the window reaches the end of the stream */
    struct slice value;
    size_t folded;   /* bytes of the value */
    size_t prepared; /* strings of a key list that has variables */
    size_t regex_memory;
    struct sieve_regex_state *regex_states; /* one for each key */
    size_t key;
    uint64_t count;
    struct sieve_search search;
    struct sieve_search *searches; /* of a stream: one for each key */
    size_t failed, overlap;
    uint64_t base;
};

/* What the helper has of the current operation, and what it has reported (helper_client.c). */
struct sieve_helper_progress {
    bool has_task, has_value, needs_input, decoded_body;
    uint64_t input_at;
};

/* All zero at the first call of an operation. */
struct sieve_progress {
    struct sieve_helper_progress helper;
    struct sieve_field_cursor cursor;
    struct sieve_match match;
    const struct sieve_field *field;
    size_t item, subitem;
    bool truncated; /* an argument has a variable that could not hold all of its text */
    void *own;      /* in run->scratch */
};

struct sieve_run {
    struct sieve_env env;
    struct sieve_view *view;
    struct sieve_result result;
    struct arena arena;             /* lives as long as the run */
    struct buf actions;             /* struct sieve_action */
    struct buf flags;               /* the internal variable of imap4flags */
    struct buf included;            /* struct sieve_included */
    struct sieve_searcher searcher; /* has the count of steps */
    struct buf faults;              /* struct sieve_fault */
    struct sieve_fault fault;       /* of the current stage */
    bool done;
    bool operator_failed;
    bool parts_checked;
    const char *parts_hidden;    /* see sieve_view_parts_check */
    struct sieve_origin kept_by; /* the latest explicit keep of an earlier stage; the line is 0 if there is none */
    struct slice fallback_flags; /* become result.fallback.flags */

    struct {
        size_t index;
        size_t first_action;
        uint64_t steps_max; /* the count of steps at which it fails */
        size_t memory_max;  /* the same for the size of the arena */
        uint32_t edits;     /* at its start */
        struct slice flags; /* likewise */
        bool keep_canceled; /* the implicit one */
        bool tainted;       /* a variable has been set from the message or the envelope */
        bool branched;      /* a test or loop has run since the last action */
        struct buf globals; /* variables.c */
    } stage;
    struct sieve_frame frames[1 + SIEVE_INCLUDE_DEPTH_MAX];
    unsigned depth; /* frames in use */
    struct sieve_loop loops[SIEVE_LOOPS_MAX];
    unsigned loop_count;

    const struct sieve_op *op; /* NULL: the script of the top frame has ended */
    bool op_started;
    struct sieve_progress progress;
    struct arena scratch; /* these live until the operation ends */
    struct slice *expanded[SLOT_COUNT];
    struct sieve_body *body;
    struct buf keys, window, unfolded;
    struct sieve_captures *captures;

    struct {
        bool has_message;
        uint64_t header_version;
        struct buf request, reply;
    } helper;

    size_t stage_count;
    struct sieve_stage stages[];
};

static inline void sieve_charge(struct sieve_run *run, uint64_t steps)
{
    run->searcher.steps += steps;
}

static inline void sieve_piece_charge(struct sieve_run *run, const struct sieve_piece *piece)
{
    enum { PIECE_STEPS = 20, DECODED_PER_STEP = 16 };
    sieve_charge(run, PIECE_STEPS + piece->read / DECODED_PER_STEP);
}

static inline struct sieve_frame *sieve_frame(struct sieve_run *run)
{
    return &run->frames[run->depth - 1];
}

static inline bool sieve_by_operator(const struct sieve_run *run)
{
    return run->stages[run->stage.index].by_operator;
}

/* Whether the sender may control an argument of the current operation. An invalid one is then repaired if possible. */
static inline bool sieve_tainted(const struct sieve_run *run)
{
    return run->op && run->op->dynamic && run->stage.tainted;
}

/* An argument of the current operation with its variables expanded; empty if it is absent. Valid until the operation ends. */
struct sieve_strings sieve_strings(const struct sieve_run *run, unsigned slot);

static inline struct slice sieve_string(const struct sieve_run *run, unsigned slot)
{
    struct sieve_strings strings = sieve_strings(run, slot);
    return strings.count ? strings.items[0] : (struct slice){0};
}

/* ---- run.c ---- */

/* Like sieve_string, but valid until the run is freed. */
struct slice sieve_string_keep(struct sieve_run *run, unsigned slot);
/* A runtime error at the current operation. Returns SIEVE_FAILED. */
enum sieve_outcome sieve_fail(struct sieve_run *run, const char *format, ...) __attribute__((format(printf, 2, 3)));
/* The same for a limit that a message can make a correct script reach. The text must not quote the message. */
enum sieve_outcome sieve_fail_limit(struct sieve_run *run, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
/* The outcome for an error of the message's reader, and for the result of a callback. `what` names the question. */
enum sieve_outcome sieve_read_error(struct sieve_run *run, int err);
enum sieve_outcome sieve_answer(struct sieve_run *run, int answer, const char *what);
struct sieve_origin sieve_origin_here(struct sieve_run *run);
/* Starts a script. Returns SIEVE_MOVED or SIEVE_FAILED. There must be a free frame. */
enum sieve_outcome sieve_frame_push(struct sieve_run *run, const struct sieve_script *script, struct slice name);

/* ---- coverage.c ---- */

/* Whether the operation reads the body or MIME parts. */
bool sieve_reads_content(const struct sieve_op *op);
/* Before an operation starts. Returns SIEVE_TRUE when it may; any other outcome is the operation's. */
enum sieve_outcome sieve_coverage_prepare(struct sieve_run *run, const struct sieve_op *op);
/* After it has ended. Returns its outcome, or SIEVE_FAILED. */
enum sieve_outcome sieve_coverage_check(struct sieve_run *run, const struct sieve_op *op, enum sieve_outcome outcome);

/* ---- helper_client.c ---- */

enum sieve_task {
    TASK_CHECK,   /* sieve_coverage_prepare */
    TASK_TEST,    /* a whole test that reads content */
    TASK_EXTRACT, /* sieve_part_text */
    TASK_MATCH,   /* sieve_match_value, of progress.match.value */
};
/* One round of the task in sieve_env.helper. It has the outcome and the effects of doing the task here. */
enum sieve_outcome sieve_helper_ask(struct sieve_run *run, const struct sieve_op *op, enum sieve_task task);

/* ---- actions.c ---- */

static inline struct sieve_action *sieve_actions(struct sieve_run *run, size_t *count_r)
{
    *count_r = buf_len(&run->actions) / sizeof(struct sieve_action);
    return (struct sieve_action *)buf_slice(&run->actions).p;
}

/* The first action of this kind from the index on, or NULL. */
struct sieve_action *sieve_action_find(struct sieve_run *run, size_t from, enum sieve_action_kind kind);
bool sieve_action_kinds_conflict(enum sieve_action_kind a, enum sieve_action_kind b);
/* Fills in the origin and the edits, and checks conflicts and limits. Returns SIEVE_TRUE or SIEVE_FAILED. */
enum sieve_outcome sieve_action_add(struct sieve_run *run, struct sieve_action action);
/* At the end of a stage: fails the actions that the failure of an earlier one forbids. Returns whether the
 * message must be kept, because actions have failed and no other files or redirects it. */
bool sieve_actions_restrict(struct sieve_run *run);
/* Asks sieve_env.forward_denied. Returns SIEVE_TRUE or SIEVE_FAILED. */
enum sieve_outcome sieve_forward_check(struct sieve_run *run, struct slice address);
/* keep and fileinto: adds the flags, and merges it with an action for the same mailbox. */
enum sieve_outcome sieve_store_add(struct sieve_run *run, struct sieve_action action);

/* ---- flags.c ---- */

/* The flags of the current operation's :flags, or else of the internal variable, in run->arena. */
struct sieve_strings sieve_flags_of_op(struct sieve_run *run);
/* The same for a value of the internal variable. */
struct sieve_strings sieve_flags_of_text(struct sieve_run *run, struct slice text);
void sieve_flags_write(struct sieve_strings flags, struct buf *out);

/* ---- variables.c ---- */

/* Fills run->expanded for the current operation. Returns SIEVE_TRUE or SIEVE_FAILED. */
enum sieve_outcome sieve_arguments_expand(struct sieve_run *run);
/* Makes and frees the variables of the top frame. */
enum sieve_outcome sieve_variables_open(struct sieve_run *run);
void sieve_variables_close(struct sieve_run *run);
void sieve_globals_close(struct sieve_run *run);
/* Valid until the next include. */
struct buf *sieve_variable(struct sieve_run *run, uint32_t index);
void sieve_match_values_set(struct sieve_run *run, struct slice text, const struct sieve_captures *captures);
/* For extracttext. After SIEVE_TRUE, run->window has enough of the text of the innermost loop's part. */
enum sieve_outcome sieve_part_text(struct sieve_run *run);

/* ---- match.c ---- */

/* A whole test: compares each value with each key, or counts the values. */
enum sieve_outcome sieve_match_values(struct sieve_run *run, const struct sieve_op *op, sieve_source *source);
/* The same with op->command->source, as the `run` of a test. */
enum sieve_outcome sieve_source_run(struct sieve_run *run, const struct sieve_op *op);
/* The same for one value, which is the same in each call. For :count it counts as one unless it is empty. */
enum sieve_outcome sieve_match_single(struct sieve_run *run, const struct sieve_op *op, struct slice value);
/* Compares one value with the keys. Call it with the same value until it returns something other than SIEVE_AGAIN. */
enum sieve_outcome sieve_match_value(struct sieve_run *run, const struct sieve_op *op, struct slice value);
/* A whole test on the strings of run->body, except with :count. */
enum sieve_outcome sieve_match_body(struct sieve_run *run, const struct sieve_op *op);

/* ---- fields.c ---- */

/* The next of the fields that SLOT_NAMES, :index, :last, :mime and :anychild select. Outcomes as of a sieve_source. */
enum sieve_outcome sieve_field_next(struct sieve_run *run, const struct sieve_op *op,
                                    const struct sieve_field **field_r);
uint32_t sieve_part_end(const struct sieve_run *run, uint32_t part); /* see sieve_message_part_end */
/* The parts whose header the operation looks at: [part, end). */
struct sieve_loop sieve_parts_of(const struct sieve_run *run, const struct sieve_op *op);

#endif
