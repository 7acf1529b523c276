/* The table of layouts. */
#include "jepsen-like/layout.h"

#include "jepsen-like/net.h"

#include <string.h>

enum { ZONE_DISTANCE_MS = 10 }; /* one way */

static const struct layout layouts[] = {
    {.name = "5", .nodes = 5, .voters = 3},
    {.name = "2+1", .nodes = 3, .voters = 3, .zones = "baa", .two_zone_rule = true, .workloads = "set,reg,que"},
    {.name = "2+2+1", .nodes = 5, .voters = 5, .zones = "bbaac", .tiebreaker = 5},
};

const struct layout *layout = layouts;

bool layout_choose(const char *name)
{
    for (size_t i = 0; i < sizeof layouts / sizeof layouts[0]; i++) {
        if (strcmp(layouts[i].name, name) == 0) {
            layout = &layouts[i];
            return true;
        }
    }
    return false;
}

char layout_zone(unsigned node)
{
    return layout->zones ? layout->zones[node - 1] : 0;
}

bool layout_serves_clients(unsigned node)
{
    return node != layout->tiebreaker;
}

void layout_zones_separate(void)
{
    for (unsigned from = 1; from <= layout->nodes; from++)
        for (unsigned to = 1; to <= layout->nodes; to++)
            if (layout_zone(from) != layout_zone(to))
                net_distance_set(from, to, ZONE_DISTANCE_MS);
}
