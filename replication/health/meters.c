#include "replication/health/meters.h"

#include <string.h>

enum {
    LATE_SLOW = 6, /* of 32 probes */
    LATE_HEALTHY = 1,
    NEW_LINK_PROBES = 32,
    LOST_MS = 10000, /* stands for the round trip of a lost probe */
};
constexpr int LATE_FLOOR_MS = 190; /* just below TCP's shortest retransmission timeout */
static const double usual_loss_max = 0.1;

static uint32_t least(uint32_t a, uint32_t b)
{
    return a < b ? a : b;
}

static uint32_t most(uint32_t a, uint32_t b)
{
    return a > b ? a : b;
}

void latency_add(struct latency_window *w, int64_t ms)
{
    memmove(w->samples + 1, w->samples, sizeof w->samples - sizeof w->samples[0]);
    w->samples[0] = ms < 0 ? 0 : ms > INT32_MAX ? INT32_MAX : (uint32_t)ms;
}

/* The highest latency that more than half of the samples reach. */
static uint32_t median(const struct latency_window *w)
{
    uint32_t found = 0;
    for (unsigned i = 0; i < LATENCY_SAMPLES; i++) {
        unsigned reach = 0;
        for (unsigned k = 0; k < LATENCY_SAMPLES; k++)
            reach += w->samples[k] >= w->samples[i];
        if (reach > LATENCY_SAMPLES / 2)
            found = most(found, w->samples[i]);
    }
    return found;
}

uint32_t latency_sustained(const struct latency_window *w)
{
    return least(median(w), most(w->samples[0], w->samples[1]));
}

uint32_t latency_worst(const struct latency_window *w)
{
    return most(median(w), most(w->samples[0], w->samples[1]));
}

/* A new link takes its shortest round trip at once, or packet loss from its first probe on would pass for distance. */
static void usual_delay_update(struct link_meter *m, double ms)
{
    if (m->answers == 0 || (m->answers < NEW_LINK_PROBES && ms < m->usual_ms))
        m->usual_ms = ms;
    m->answers += m->answers < NEW_LINK_PROBES;
    m->usual_ms += (ms - m->usual_ms) / (ms < m->usual_ms ? 8 : 4096);
}

void link_meter_add(struct link_meter *m, int64_t round_trip_ms)
{
    bool lost = round_trip_ms < 0;
    uint32_t ms = lost || round_trip_ms > LOST_MS ? LOST_MS : (uint32_t)round_trip_ms;
    m->low_ms = m->answers != 0 ? least(m->last_ms, ms) : ms;
    m->last_ms = ms;
    if (!lost)
        usual_delay_update(m, ms);
    bool late = lost || ms >= 2 * m->usual_ms + LATE_FLOOR_MS;
    m->late = m->late << 1 | late;
    m->usual_loss += (late - m->usual_loss) / 8192;
    if (m->usual_loss > usual_loss_max)
        m->usual_loss = usual_loss_max;
    int unusual = __builtin_popcount(m->late) - (int)(32 * m->usual_loss);
    m->slow = m->slow ? unusual > LATE_HEALTHY : unusual >= LATE_SLOW;
}
