/* The upgrade from a data format below STORE_FORMAT_LIVE. Until its store has that format, a member only replicates (gate_open in
 * node.c). Each node reports whom it waits for, and the leader takes the operator's steps once all members run this release:
 *
 *   upgrade ──(nobody is awaited)──► upgrade finalize --preview ──(logged)──► upgrade finalize
 *
 * No progress is stored: after an error or a restart, the steps begin again. Main thread. */
#include "node/node_state.h"

#include "base/clock.h"
#include "base/json.h"
#include "base/log_output.h"
#include "node/core/runtime/systemd_notify.h"

#include <stdio.h>

static constexpr int64_t LOOK_MS = 500;
static constexpr size_t NAMES_BYTES = 400; /* in one line of the log */

static void waits_set(struct node *n, const char *text)
{
    if (strcmp(n->gate.waits, text) == 0)
        return;
    (void)snprintf(n->gate.waits, sizeof n->gate.waits, "%s", text);
    systemd_status(text);
    if (text[0])
        log_event(LOG_WARN, "waiting for the upgrade", LOG_S("why", text));
}

/* admin_fail has logged it. */
static void failed(struct admin_client *, int, const char *, const char *)
{
}

static void step_run(struct node *n, const struct admin_transport *then, const char *verb, bool preview)
{
    struct admin_request request = {.verb = admin_verb_find(verb), .args = json_object(), .preview = preview};
    struct principal principal;
    principal_init_local(&principal, "upgrade");
    n->upgrader.transport = then;
    admin_run(&n->admin_host, &n->upgrader, &principal, &request);
}

/* A new cluster has no record of its first node yet, and gets the newest format together with that record. */
static bool may_finalize(struct node *n)
{
    struct replication_now now;
    AUTO_VIEW v = nullptr;
    if (n->stopping || store_view_open(n->services.store, &v))
        return false;
    replication_now(n->services.replication, &now);
    return now.is_leader && store_view_format(v) < STORE_FORMAT_LIVE &&
           store_member_get(v, now.id, &(struct store_member){}) == 0;
}

static void finalized(struct admin_client *, json_t *data)
{
    log_event(LOG_INFO, "upgrade finalized", LOG_I("format", json_get_int(data, "format")));
}

static void effect_log(const json_t *effect)
{
    const json_t *names = json_object_get(effect, "names");
    size_t i = 0;
    do {
        AUTO_BUF list = {};
        for (; i < json_array_size(names) && buf_len(&list) < NAMES_BYTES; i++)
            buf_printf(&list, "%s%s", buf_len(&list) ? ", " : "", json_string_value(json_array_get(names, i)));
        log_event(LOG_WARN, "affected by the upgrade", LOG_S("code", json_get_text(effect, "code")),
                  LOG_I("count", json_get_int(effect, "count")), LOG_S("names", buf_terminate(&list)),
                  LOG_S("what", json_get_text(effect, "title")));
    } while (i < json_array_size(names));
}

/* The preview has followed a read barrier, so the store shows it if the cluster has finalized to STORE_FORMAT_LIVE before. */
static void previewed(struct admin_client *client, json_t *data)
{
    static const struct admin_transport then = {.ok = finalized, .error = failed};
    struct node *n = container_of(client, struct node, upgrader);
    const json_t *effects = json_object_get(data, "effects");
    if (!may_finalize(n))
        return;
    for (size_t i = 0; i < json_array_size(effects); i++)
        effect_log(json_array_get(effects, i));
    log_flush(); /* the list cannot be made again afterwards */
    step_run(n, &then, "upgrade finalize", false);
}

static bool all_are_upgraded(const json_t *members)
{
    JSON_EACH(m, members)
        if (strcmp(json_get_text(m, "state"), "invited") != 0 && json_get_int(m, "knows") < store_format_newest)
            return false;
    return true;
}

static void looked(struct admin_client *client, json_t *data)
{
    static const struct admin_transport then = {.ok = previewed, .error = failed};
    struct node *n = container_of(client, struct node, upgrader);
    waits_set(n, n->gate.is_closed ? json_get_text(data, "waiting") : "");
    if (!n->gate.waits[0] && all_are_upgraded(json_object_get(data, "members")) && may_finalize(n))
        step_run(n, &then, "upgrade finalize", true);
}

void node_upgrade_tick(struct node *n)
{
    static const struct admin_transport then = {.ok = looked, .error = failed};
    if (store_format(n->services.store) >= STORE_FORMAT_LIVE) {
        waits_set(n, "");
    } else if (!n->upgrader.call && clock_steady_ms() >= n->upgrade_next_ms) {
        n->upgrade_next_ms = clock_steady_ms() + LOOK_MS;
        step_run(n, &then, "upgrade", false);
    }
}
