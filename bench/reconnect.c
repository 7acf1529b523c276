/* Clients whose server dies: connections that are logged in at the first target, all of them, and IDLE in the INBOX. Says
 * ready; when that server is gone all come to the other targets at once. Says how long it took until the last one had its
 * INBOX again. Each client offers its own TLS session, as mail clients do. */
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>

#include "bench/imap.h"
#include "bench/pool.h"

enum { THREADS = 64 };

struct clients {
    const struct load_options *options; /* of all connections */
    struct imap *imap;                  /* the same */
    struct load_target *target;         /* of each connection */
    int first, targets;                 /* where they go now */
};

static void open_some(struct pool *p, int number, void *session)
{
    (void)p;
    const struct clients *all = session; /* the same for all threads */
    const struct load_options *o = all->options;
    for (int i = number; i < o->sessions; i += THREADS) {
        void *previous = all->target[i].session;
        all->target[i] = o->target[all->first + i % all->targets];
        all->target[i].session = previous;
        imap_open(&all->imap[i], o, &all->target[i], i % o->users);
        conn_session_free(&all->target[i].session);
        imap_command(&all->imap[i], "SELECT INBOX");
        imap_idle(&all->imap[i]);
    }
}

static double open_all(struct clients *all)
{
    struct load_options threads = *all->options;
    struct pool p = {0};
    threads.sessions = THREADS;
    double start = load_now();
    pool_run(&p, &threads, open_some, all, 0);
    return load_now() - start;
}

static void close_all(struct clients *all)
{
    for (int i = 0; i < all->options->sessions; i++) {
        conn_close(&all->imap[i].c);
        free(all->imap[i].literal);
    }
}

static void sessions_keep(struct clients *all)
{
    for (int i = 0; i < all->options->sessions; i++)
        all->target[i].session = conn_session_copy(&all->imap[i].c);
}

static int resumed_count(const struct clients *all)
{
    int count = 0;
    for (int i = 0; i < all->options->sessions; i++)
        count += conn_resumed(&all->imap[i].c);
    return count;
}

void reconnect_run(const struct load_options *o)
{
    struct clients all = {.options = o, .imap = calloc((size_t)o->sessions, sizeof *all.imap), .targets = 1};
    all.target = calloc((size_t)o->sessions, sizeof *all.target);
    if (!all.imap || !all.target)
        load_fail("out of memory");
    if (o->targets < 2)
        load_fail("reconnect wants two targets at least");
    conn_limit_raise(o->sessions);
    double seconds = open_all(&all);
    sessions_keep(&all);
    printf("{\"ready\": %d, \"seconds\": %.2f}\n", o->sessions, seconds);
    fflush(stdout);
    struct pollfd gone = {.fd = all.imap[0].c.fd, .events = POLLRDHUP};
    while (poll(&gone, 1, -1) < 1)
        ;
    close_all(&all);
    all.first = 1;
    all.targets = o->targets - 1;
    seconds = open_all(&all);
    printf("{\"back\": %d, \"seconds\": %.2f, \"resumed\": %d, \"group\": \"%s\"}\n", o->sessions, seconds,
           resumed_count(&all), conn_group(&all.imap[0].c));
    fflush(stdout);
    close_all(&all);
    free(all.target);
    free(all.imap);
}
