/* Between the backend's files: backend.c (loop, small operations), watch.c, view.c, body.c, write.c, list.c, memory.c. */
#ifndef NODE_BACKEND_INTERNAL_H
#define NODE_BACKEND_INTERNAL_H

#include "node/backend/answers.h"
#include "node/backend/backend.h"
#include "node/backend/guesses.h"
#include "node/backend/hashing.h"
#include "node/backend/known.h"

enum { WATCH_BUCKETS = 8192 };

struct worker_backend {
    struct backend backend;
    struct services *services;
    struct loop *loop;
    struct backend_watch *watches[WATCH_BUCKETS];        /* by mailbox; doubly linked */
    struct backend_listener *listeners[WATCH_BUCKETS];   /* by account; the same */
    _Atomic unsigned watch_n[WATCH_BUCKETS], listener_n; /* read by the applier to spare a wake-up */
    struct list second_readings;                         /* struct body_in that wait for theirs (body_in.c) */
    unsigned second_readings_n;                          /* under way */
};

static inline struct worker_backend *worker_of(struct backend *b)
{
    return container_of(b, struct worker_backend, backend);
}
static inline struct task_queue *home_of(struct worker_backend *w)
{
    return &w->loop->queue;
}
/* Steady-clock deadline of an operation that starts now. */
int64_t backend_deadline(const struct worker_backend *w);

/* A job for the client of that operation: home, account, gone. Its processor time is to be added to the client's. */
void backend_job_init(struct compute_job *job, struct worker_backend *w, const struct backend_op *op);

void backend_watch(struct backend *b, struct backend_watch *watch);
void backend_unwatch(struct backend *b, struct backend_watch *watch);
void backend_listen(struct backend *b, struct backend_listener *l);
void backend_unlisten(struct backend *b, struct backend_listener *l);
struct backend_view *backend_view_open(struct backend *b, uint64_t account);
struct backend_memory *backend_memory_begin(struct backend *b, const struct backend_client *client,
                                            void (*revoked)(void *arg), void *arg);
bool backend_memory_take(struct backend_memory *m, uint64_t octets);
void backend_memory_end(struct backend_memory **m);
void backend_body_get(struct backend *b, struct backend_body *op);
struct bytes *backend_body_here(struct backend *b, const struct body_hash *hash, uint64_t from, uint64_t count,
                                struct slice *octets_r);
struct bytes *backend_texts(struct backend *b, uint64_t mailbox, uint32_t uid, struct slice *entries_r);
struct bytes *backend_attached(struct backend *b, const struct body_hash *hash, struct slice *bits_r,
                               struct slice *text_r);
void backend_write(struct backend *b, struct write *op);
void backend_check(struct backend *b, struct backend_check *op);
bool backend_checks(struct backend *b, const char *client_address);
void backend_auth(struct backend *b, struct backend_auth *op);
void backend_recipient(struct backend *b, struct slice address, struct recipient *r);
void backend_list(struct backend *b, struct backend_list *op);

#endif
