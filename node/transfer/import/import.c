#include "node/transfer/import/internal.h"

#include "base/clock.h"
#include "base/list.h"
#include "base/log.h"

#include <fcntl.h>
#include <sys/socket.h>
#include <unistd.h>

struct import {
    struct list item;
    struct imports *imports;
    struct task task; /* home when it has ended */
    pthread_t thread;
    struct importing now;
};
struct imports {
    struct loop *loop;
    struct services *services;
    uint64_t message_max;
    struct list running;
    _Atomic unsigned n;
    bool stopped, joined;
};

/* ---- on its thread ---- */

/* All imports together have half of the processors, and one of them half of one. */
static void rest(const struct imports *im, int64_t worked_us, int64_t since_us)
{
    long processors = sysconf(_SC_NPROCESSORS_ONLN);
    int64_t share = 2 * (int64_t)atomic_load(&im->n) / (processors > 0 ? processors : 1);
    int64_t left = worked_us * (share > 2 ? share : 2) - (clock_steady_us() - since_us);
    if (left > 0)
        usleep((useconds_t)(left < 1000000 ? left : 999999));
}

/* What is found to be imported already may be in one zone only. The line that ends a mailbox answers for its messages. */
static int answer_confirm(struct importing *i, const json_t *line, json_t *answer)
{
    if (i->dry || json_object_get(line, "messages") || json_object_get(line, "source") || json_object_get(line, "have"))
        return 0;
    int rc = zone_barrier_wait(i->services, &i->waiter, &i->e);
    if (rc)
        json_decref(answer);
    return rc;
}

static int line_answer(struct importing *i, json_t *line)
{
    static const struct {
        const char *member;
        int (*run)(struct importing *i, json_t *line, json_t **answer_r);
    } lines[] = {{"messages", messages_line},
                 {"mailbox", mailbox_line},
                 {"follow", follow_line},
                 {"late", late_line},
                 {"shared", shared_line},
                 {"unvisited", unvisited_line},
                 {"end", end_line},
                 {"source", source_line},
                 {"have", have_line},
                 {"reconcile", reconcile_line},
                 {"collection", collection_line},
                 {"versions", versions_line},
                 {"items", items_line},
                 {"prune", prune_line},
                 {"zone", zone_line},
                 {"person", person_line}};
    json_t *answer = NULL;
    int rc = err_set(&i->e, ERR_PROTOCOL, "unknown import request");
    for (size_t k = 0; k < sizeof lines / sizeof lines[0]; k++)
        if (json_object_get(line, lines[k].member)) {
            i->e.text[0] = '\0';
            rc = lines[k].run(i, line, &answer);
            break;
        }
    if (rc == 0)
        rc = answer_confirm(i, line, answer);
    if (rc == 0)
        return stream_answer(&i->stream, answer);
    if (rc != ERR_CLOSED)
        stream_refuse(&i->stream, rc, i->refusal_text(i->e.text));
    if (import_is_over_quota(rc)) /* found after the whole batch was read */
        return 0;
    /* Octets that were not read cannot be told from lines. */
    return json_object_get(line, "messages") || json_object_get(line, "items") ? ERR_CLOSED : 0;
}

static void serve(struct import *im)
{
    struct importing *i = &im->now;
    json_t *line;
    int rc =
        stream_answer(&i->stream, json_pack("{s:I, s:b}", "message_max", (json_int_t)i->message_max, "maps", true));
    while (rc == 0 && (rc = stream_line(&i->stream, &line)) == 0) {
        int64_t since = clock_steady_us(), worked = clock_thread_us();
        rc = line_answer(i, line);
        json_decref(line);
        rest(im->imports, clock_thread_us() - worked, since);
    }
}

static void *run(void *arg)
{
    struct import *im = arg;
    pthread_setname_np(pthread_self(), "import");
    serve(im);
    number_map_close(&im->now.visited);
    import_pairs_close(&im->now);
    import_collection_close(&im->now);
    import_map_close(&im->now.map);
    shutdown(im->now.stream.fd, SHUT_RDWR);
    task_post(&im->imports->loop->queue, &im->task);
    return NULL;
}

/* ---- main loop ---- */

static void import_free(struct import *im)
{
    struct importing *i = &im->now;
    if (!im->imports->joined)
        pthread_join(im->thread, NULL);
    log_event(LOG_INFO, "import ended", LOG_U("account", i->account), LOG_U("messages", i->stored));
    list_remove(&im->item);
    atomic_fetch_sub(&im->imports->n, 1);
    budget_leave(i->services->budget, &i->claim);
    waiter_close(&i->waiter);
    close(i->stream.fd);
    buf_close(&i->stream.in);
    mem_free(i->present);
    mem_free(i->owned);
    mem_free(im);
}

static void ended(struct task *t)
{
    import_free(container_of(t, struct import, task));
}

struct imports *imports_new(struct loop *loop, struct services *s, uint64_t message_max)
{
    enum { TRACE_FIELDS_MAX = 64 * 1024 }; /* delivery has added them to a message that was within the limit */
    struct imports *im = mem_zalloc(sizeof *im);
    im->loop = loop;
    im->services = s;
    im->message_max = message_max + TRACE_FIELDS_MAX;
    list_init(&im->running);
    return im;
}

bool imports_full(const struct imports *im)
{
    return im->stopped || atomic_load(&im->n) >= IMPORTS_MAX;
}

bool imports_have(struct imports *im, uint64_t account)
{
    LIST_EACH(it, next, &im->running)
        if (container_of(it, struct import, item)->now.account == account)
            return true;
    return false;
}

void import_begin(struct imports *im, int fd, struct buf *read, uint64_t account, uint64_t term,
                  const char *(*refusal_text)(const char *text))
{
    struct import *new = mem_zalloc(sizeof *new);
    new->imports = im;
    new->task.run = ended;
    new->now = (struct importing){.services = im->services,
                                  .stream = {.fd = fd, .in = *read},
                                  .account = account,
                                  .dry = true, /* until a mailbox is opened for writing */
                                  .refusal_text = refusal_text,
                                  .message_max = im->message_max};
    *read = (struct buf){0};
    waiter_init(&new->now.waiter);
    new->now.waiter.term = term;
    budget_join(im->services->budget, &new->now.claim, 0, NULL);
    list_append(&im->running, &new->item);
    atomic_fetch_add(&im->n, 1);
    ENSURE(pthread_create(&new->thread, NULL, run, new) == 0);
}

/* Their tasks come home while the loop still turns. */
void imports_stop(struct imports *im)
{
    im->stopped = true;
    LIST_EACH(it, next, &im->running)
        shutdown(container_of(it, struct import, item)->now.stream.fd, SHUT_RDWR);
    LIST_EACH(it, next, &im->running)
        pthread_join(container_of(it, struct import, item)->thread, NULL);
    im->joined = true;
}

void imports_free(struct imports **im)
{
    mem_free(PTR_TAKE(*im));
}
