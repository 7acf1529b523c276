/* The preview of `mailctl upgrade finalize`. */
#include "node/admin/upgrade/affected.h"

#include "node/operations/readiness/readiness.h"
#include "store/safe_defaults.h"

#include <stdio.h>

static void finalize_count(struct preview *p)
{
    if (store_view_format(p->view) >= STORE_FORMAT_SAFE_DEFAULTS)
        return;
    p->lists_all = true;
#define AFFECTED(name) upgrade_affected_##name(p);
#include "node/admin/upgrade/affected.def"
#undef AFFECTED
}

/* The nodes' configurations belong to the main loop, so the counters get a copy. */
static void finalize_preview(struct admin_call *c)
{
    struct upgrade_nodes *nodes = mem_zalloc(sizeof *nodes);
    const struct node_configs all = readiness_configs(c->host->readiness);
    for (; nodes->n < all.n; nodes->n++) {
        const struct config *config = all.nodes[nodes->n].config;
        struct upgrade_node *node = &nodes->list[nodes->n];
        (void)snprintf(node->name, sizeof node->name, "%s", config->name);
        (void)snprintf(node->milters, sizeof node->milters, "%s", config->filter_milter ? config->filter_milter : "");
    }
    preview_start(c, finalize_count, nodes);
}
admin_handler *const admin_preview_upgrade_finalize = finalize_preview;
