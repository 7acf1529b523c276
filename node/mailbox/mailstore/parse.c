/* backend_mailbox_ops.parse: waits for the parser process, and reads the message for it, on one of its pool's threads. */
#include "base/clock.h"
#include "node/core/runtime/body_source.h"
#include "node/core/runtime/worker_backend.h"
#include "node/core/sandbox/parsers.h"
#include "node/mailbox/mailstore/mailstore.h"

enum { BODY_WAIT_MS = 10000 };

struct parsing {
    struct compute_job job;
    struct backend *backend;
    struct backend_parse *op;
    struct blob_range piece;
};

static int body_read(void *arg, uint64_t at, uint64_t count, struct slice *bytes_r)
{
    struct parsing *p = arg;
    struct body_get get = {.hash = p->op->hash, .from = at, .deadline_ms = clock_steady_ms() + BODY_WAIT_MS};
    bytes_unref(&p->piece.octets);
    if ((p->piece.octets = backend_body_here(p->backend, &get.hash, at, count, bytes_r)) != NULL)
        return 0;
    if (body_source_wait(worker_of(p->backend)->services, &get, count, &p->piece))
        return ERR_NOTFOUND;
    *bytes_r = slice_from(bytes_slice(p->piece.octets), (size_t)(at - p->piece.at));
    return 0;
}

static void parsing_run(struct compute_job *job)
{
    struct parsing *p = container_of(job, struct parsing, job);
    struct parser_job parse = {.kind = PARSE_NOTIFY,
                               .arguments = buf_slice(&p->op->arguments),
                               .hash = p->op->hash,
                               .account = job->account,
                               .size = p->op->size,
                               .read = body_read,
                               .arg = p};
    p->op->op.status = parsers_run(worker_of(p->backend)->services->parsers, &parse, &p->op->result);
    bytes_unref(&p->piece.octets);
}

static void parsing_done(struct task *t)
{
    struct parsing *p = container_of(t, struct parsing, job.task);
    struct backend_op *op = &p->op->op;
    mem_free(p);
    op->done(op);
}

void backend_parse(struct backend *b, struct backend_parse *op)
{
    struct parsing *p = mem_alloc(sizeof *p);
    *p = (struct parsing){.job = {.task.run = parsing_done, .work = parsing_run}, .backend = b, .op = op};
    op->op.status = ERR_CANCELED; /* stays if the client is gone */
    backend_job_init(&p->job, worker_of(b), &op->op);
    parsers_submit(worker_of(b)->services->parsers, &p->job);
}
