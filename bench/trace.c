/* Notes for mailctl trace: what one costs whoever handles mail, and how long a million are looked through.
 *
 *   bench_trace [MESSAGES] */
#include "base/clock.h"
#include "node/transport/delivery/notes.h"
#include "node/core/trace/search.h"
#include "protocol/mime/summary.h"

#include <semaphore.h>
#include <stdio.h>
#include <stdlib.h>

enum { PORTION = 20000 };

static sem_t woken;

static void wake(void *arg)
{
    (void)arg;
    sem_post(&woken);
}

static void answered(struct task *t)
{
    container_of(t, struct trace_search, task)->home = NULL;
}

/* Milliseconds until all notes with that word are found. */
static double ask(struct trace *t, const char *word, unsigned *found_r)
{
    struct task_queue home;
    struct search_query q = {.until_ms = INT64_MAX, .streams = 1 << TRACE_MAIL | 1 << TRACE_REFUSED, .term_n = 1};
    struct buf text = {0};
    struct note_view v;
    task_queue_init(&home, wake, NULL);
    keys_add(&q.terms[0], note_key_text(NOTE_FROM, slice_str(word)));
    keys_add(&q.terms[0], note_key_text(NOTE_MESSAGE_ID, slice_str(word)));
    search_query_write(&q, &text);
    search_query_close(&q);
    struct trace_search s = {.task.run = answered, .home = &home, .query = buf_slice(&text), .octets_max = 1 << 19};
    int64_t begun = clock_steady_us();
    for (trace_search(t, &s); s.home;) {
        sem_wait(&woken);
        task_queue_run(&home);
    }
    double ms = (double)(clock_steady_us() - begun) / 1000;
    *found_r = 0;
    for (struct slice all = slice_from(buf_slice(&s.found), 1); note_read(&all, &v);)
        ++*found_r;
    buf_close(&s.found);
    buf_close(&text);
    return ms;
}

/* One message, as a session's write notes it. t NULL: all but that. */
static void deliver(struct trace *t, unsigned i)
{
    char from[64], to[64], id[32], message[300];
    struct buf summary = {0};
    uint64_t account = i % 5000;
    snprintf(from, sizeof from, "sender%u@example.com", i % 50021);
    snprintf(to, sizeof to, "user%u@example.org", i % 5000);
    snprintf(id, sizeof id, "6b29ec75-%x.1", i);
    int n = snprintf(message, sizeof message,
                     "From: <%s>\r\nTo: <%s>\r\nSubject: x\r\nMessage-ID: <%u.4711@example.com>\r\n\r\n", from, to, i);
    mime_summary_build(slice_make(message, (size_t)n), &summary);
    const struct slice named = slice_str(to);
    const struct write w = {.kind = WRITE_DELIVER,
                            .accounts = &account,
                            .account_n = 1,
                            .sender = slice_str(from),
                            .session = slice_str(id),
                            .recipients = &named,
                            .recipient_n = 1,
                            .helo = "mx.example.com",
                            .checked = "spf=pass dkim=pass dmarc=pass"};
    struct command_place place = {.uid = i + 1};
    const struct command_outcome o = {.places = &place, .place_n = 1};
    const struct notes_delivery d = {.w = &w, .summary = buf_slice(&summary), .size = 4096};
    notes_delivered(t, &d, &w, true, &o);
    buf_close(&summary);
}

/* Microseconds of this thread. */
static int64_t portion(struct trace *t, unsigned from)
{
    int64_t begun = clock_thread_us();
    for (unsigned i = from; i < from + PORTION; i++)
        deliver(t, i);
    return clock_thread_us() - begun;
}

int main(int argc, char **argv)
{
    unsigned n = argc > 1 ? (unsigned)atoi(argv[1]) : 1000000, found;
    char folder[] = "/var/tmp/bench-trace-XXXXXX", line[100];
    struct err_detail e;
    struct services s = {.compute = compute_new(1)};
    const struct store_options o = {.map_size = 64 << 20, .no_sync = true};
    if (!mkdtemp(folder) || store_open(folder, &o, &s.store, &e))
        return 1;
    sem_init(&woken, 0, 0);
    trace_start(&s, folder, (uint64_t)4 << 30, metrics_new(), &s.trace);
    int64_t with = 0, without = 0;
    for (unsigned i = 0; i < n; i += PORTION) {
        without += portion(NULL, i);
        with += portion(s.trace, i);
        ask(s.trace, "nobody", &found); /* the thread keeps up */
    }
    printf("%u messages: each note costs its session %.2f us\n", n, (double)(with - without) / n);
    double ms = ask(s.trace, "sender7@example.com", &found);
    printf("an address is found %u times in %.0f ms\n", found, ms);
    ms = ask(s.trace, "4711.4711@example.com", &found);
    printf("a Message-ID is found %u times in %.0f ms\n", found, ms);
    trace_stop(s.trace);
    trace_free(&s.trace);
    snprintf(line, sizeof line, "du -sm %s/trace; rm -rf %s", folder, folder);
    return system(line);
}
