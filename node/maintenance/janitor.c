#include "node/maintenance/janitor.h"

#include "base/clock.h"
#include "base/log.h"
#include "node/runtime/rounds.h"

/* Each look goes through the index of all bodies: it takes a hundredth of a processor at most, however many there are. */
enum { REST_S = 30, SHARE = 100 };

struct janitor {
    struct services *services;
    struct rounds rounds;
    int64_t next_us; /* steady; no look before, unless space gets short */
};

static bool body_is_live(void *arg, const struct body_hash *hash)
{
    struct services *s = arg;
    struct store_view *v;
    struct store_content content;
    if (atomic_load(&s->bodies_held) || store_view_open(s->store, &v))
        return true;
    bool live = store_content_get(v, hash, &content) == 0;
    store_view_close(&v);
    return live;
}

static bool space_is_short(struct services *s)
{
    struct blob_stats st;
    blob_stats(s->blobs, &st);
    return st.free_bytes < st.bytes / 8;
}

static void collect(void *arg)
{
    struct janitor *j = arg;
    uint64_t freed = 0, part = 1;
    int64_t begun_us = clock_thread_us();
    if (clock_steady_us() < j->next_us && !space_is_short(j->services))
        return;
    while (!rounds_stopped(&j->rounds) && part > 0) {
        struct store_position p;
        store_position(j->services->store, &p); /* before any look at the state */
        part = blob_collect(j->services->blobs, p.time_ms, body_is_live, j->services);
        freed += part;
    }
    j->next_us = clock_steady_us() + SHARE * (clock_thread_us() - begun_us);
    if (freed)
        log_event(LOG_INFO, "space of bodies freed", LOG_U("bytes", freed));
}

struct janitor *janitor_start(struct services *s)
{
    struct janitor *j = mem_zalloc(sizeof *j);
    *j = (struct janitor){.services = s, .rounds = {.name = "janitor", .rest_s = REST_S, .work = collect, .arg = j}};
    rounds_start(&j->rounds);
    return j;
}

void janitor_stop(struct janitor **jp)
{
    if (*jp)
        rounds_stop(&(*jp)->rounds);
    mem_free(*jp);
    *jp = NULL;
}
