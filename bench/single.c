/* One session, one command at a time, each kind by itself: what a single person waits for. The INBOX keeps its size: of the
 * two messages that come in each turn, none stays. */
#include <stdio.h>

#include "bench/imap.h"
#include "bench/message.h"
#include "bench/pool.h"
#include "bench/stats.h"

enum { STORE, APPEND, EXPUNGE, MOVE, NOOP, FLAGS, KINDS };

static const char *const kind_names[KINDS] = {"store", "append", "expunge", "move", "noop", "flags"};

struct single {
    struct imap imap;
    struct stats stats[KINDS];
    const struct load_options *options;
    void (*turn)(struct single *s);
    char address[128];
    uint64_t state;
};

static void append(struct single *s)
{
    struct message m;
    message_make(&m, load_random(&s->state), s->options->size, s->address);
    double begin = load_now();
    imap_append(&s->imap, "INBOX", &m);
    stats_add(&s->stats[APPEND], load_now() - begin);
}

/* A command of that kind. */
static void timed(struct single *s, int kind, const char *command)
{
    double begin = load_now();
    imap_command(&s->imap, "%s", command);
    stats_add(&s->stats[kind], load_now() - begin);
}

static void every_kind_turn(struct single *s)
{
    char move[128];
    append(s);
    timed(s, STORE, "STORE 1 +FLAGS.SILENT (\\Flagged)");
    timed(s, FLAGS, "FETCH 1 FLAGS");
    timed(s, NOOP, "NOOP");
    append(s);
    snprintf(move, sizeof move, "MOVE %ld moved-%llu", s->imap.exists, (unsigned long long)s->options->seed);
    timed(s, MOVE, move);
    timed(s, STORE, "STORE 1 -FLAGS.SILENT (\\Flagged)");
    timed(s, NOOP, "NOOP");
    imap_command(&s->imap, "STORE * +FLAGS.SILENT (\\Deleted)");
    timed(s, EXPUNGE, "EXPUNGE");
}

static void writes_turn(struct single *s)
{
    char delete[128];
    append(s);
    timed(s, STORE, "STORE * +FLAGS (\\Seen)");
    append(s);
    timed(s, STORE, "STORE * +FLAGS (\\Flagged)");
    snprintf(delete, sizeof delete, "STORE %ld:* +FLAGS (\\Deleted)", s->imap.exists - 1);
    timed(s, STORE, delete);
    timed(s, EXPUNGE, "EXPUNGE");
}

static void session_run(struct pool *p, int number, void *session)
{
    struct single *s = session;
    const struct load_options *o = s->options = p->options;
    s->state = o->seed << 20 | (uint64_t)number;
    load_address(o, number, s->address, sizeof s->address);
    imap_open(&s->imap, o, &o->target[number % o->targets], number);
    imap_command(&s->imap, "CREATE moved-%llu", (unsigned long long)o->seed);
    imap_command(&s->imap, "SELECT INBOX");
    long before = s->imap.exists;
    pool_ready(p);
    while (load_now() < p->start + o->seconds)
        s->turn(s);
    imap_command(&s->imap, "SELECT INBOX");
    if (s->imap.exists != before)
        load_fail("%s has %ld messages instead of %ld", s->address, s->imap.exists, before);
    imap_close(&s->imap);
}

/* The turn has commands of the first `kinds` kinds. */
static void turns_run(const struct load_options *o, void (*turn)(struct single *s), int kinds)
{
    struct single s = {.turn = turn};
    struct pool p = {0};
    if (o->sessions != 1)
        load_fail("--sessions: one, as the name says");
    message_init();
    pool_run(&p, o, session_run, &s, sizeof s);
    for (int k = 0; k < kinds; k++) {
        stats_sort(&s.stats[k]);
        printf("%s\"%s\": {\"p50\": %.3f, \"p99\": %.3f}", k ? ", " : "{", kind_names[k],
               stats_percentile(&s.stats[k], .5), stats_percentile(&s.stats[k], .99));
        stats_close(&s.stats[k]);
    }
    printf("}\n");
}

void single_run(const struct load_options *o)
{
    turns_run(o, every_kind_turn, KINDS);
}

void writes_run(const struct load_options *o)
{
    turns_run(o, writes_turn, EXPUNGE + 1);
}
