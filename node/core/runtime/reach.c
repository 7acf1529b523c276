#include "node/core/runtime/reach.h"

#include "base/auto.h"
#include "base/clock.h"

#include <stdio.h>
#include <string.h>

constexpr int64_t UNTESTED_MS = 180'000; /* a smarthost's tests may take a minute each, with a pause of 30 s */

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct reach table[REACH_MAX];

void reach_note(const char *name, bool is_reached, int64_t began_ms)
{
    struct reach fresh = {}, *r = table;
    (void)snprintf(fresh.name, sizeof fresh.name, "%s", name);
    AUTO_LOCK(&lock);
    for (struct reach *other = table; other < table + REACH_MAX && strcmp(r->name, fresh.name) != 0; other++)
        if (strcmp(other->name, fresh.name) == 0 || other->last_ms < r->last_ms)
            r = other;
    if (strcmp(r->name, fresh.name) != 0)
        *r = fresh;
    if (began_ms >= r->last_ms) { /* attempts may overlap */
        r->failing_ms = r->failures ? r->failing_ms : began_ms;
        r->failures = is_reached ? 0 : r->failures + 1;
        r->has_succeeded |= is_reached;
        r->last_ms = began_ms;
    }
}

void reaches_get(struct reaches *all_r)
{
    all_r->n = 0;
    AUTO_LOCK(&lock);
    for (const struct reach *r = table; r < table + REACH_MAX; r++)
        if (r->name[0] && (!r->failures || clock_steady_ms() - r->last_ms < UNTESTED_MS))
            all_r->list[all_r->n++] = *r;
}
