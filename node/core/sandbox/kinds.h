/* The table of job kinds: what the parser process runs, and how maild checks the result. */
#ifndef NODE_SANDBOX_KINDS_H
#define NODE_SANDBOX_KINDS_H

#include "node/core/sandbox/job.h"

/* A job as the parser process sees it. */
struct parser_input {
    struct slice arguments;
    struct body_hash hash;
    uint64_t size;
    /* The first bytes of [at, end), valid until the next call. Empty: there are none, and the job should end. */
    struct slice (*read)(struct parser_input *in, uint64_t at, uint64_t end);
};
void parser_input_read_all(struct parser_input *in, struct buf *out);

struct parser_kind_row {
    const char *name; /* in logs and metrics */
    void (*run)(struct parser_input *in, struct buf *result);
    /* Runs in maild, on what may be an attacker's bytes. NULL: any bytes are valid. */
    bool (*is_valid)(const struct parser_job *job, struct slice result);
    size_t result_max;
    unsigned cpu_s; /* and one more for each MiB of input */
    /* Instead of `run`, for a session. Its state is NULL at first. */
    void (*step)(void **state, struct slice request, struct buf *reply);
    void (*end)(void *state);
};
extern const struct parser_kind_row parser_kinds[PARSER_KINDS];

#endif
