#include "node/core/cluster/notices.h"

#include "base/json.h"
#include "node/core/crash/report.h"
#include "node/core/runtime/address.h"
#include "node/core/settings/settings.h"
#include "replication/zone_set.h"
#include "store/address.h"
#include "store/dead_targets.h"
#include "store/hidden.h"
#include "store/postmaster.h"
#include "store/queue.h"

#include <pthread.h>
#include <stdio.h>
#include <stdatomic.h>

static bool setting_is(struct store *store, enum setting_id setting, const char *value)
{
    struct store_view *v;
    if (store_view_open(store, &v))
        return false;
    bool is_equal = setting_equals(v, setting, value);
    store_view_close(&v);
    return is_equal;
}

/* NULL if no node is known to lack a filter. */
static json_t *no_filter_notice(const struct replication_status *s)
{
    json_t *nodes = json_array(), *notice = NULL;
    struct buf text = {0};
    buf_append_str(&text, "no spam filter on ");
    for (unsigned i = 0; i < s->n; i++) {
        const struct member_status *m = &s->members[i];
        if (!m->name[0] || !m->limits.no_filter)
            continue;
        buf_printf(&text, "%s%s", json_array_size(nodes) ? ", " : "", m->name);
        json_array_append_new(nodes, json_string(m->name));
    }
    buf_append_str(&text,
                   ". Run merlion-setup --spam-filter there and restart maild. If mail is filtered elsewhere, run "
                   "mailctl settings set filter.expected no");
    if (json_array_size(nodes))
        notice = json_pack("{s:s, s:O, s:s%}", "code", "no-spam-filter", "nodes", nodes, "text",
                           (const char *)buf_slice(&text).p, buf_len(&text));
    json_decref(nodes);
    buf_close(&text);
    return notice;
}

static json_t *zone_missing_notice(const struct replication_status *s, struct store *store, const json_t *zones)
{
    struct zone_set voting = {};
    const char *without = nullptr;
    for (const struct member_status *m = s->members; m < s->members + s->n; m++) {
        zone_set_add(&voting, slice_str(m->role == 1 ? m->zone : ""));
        without = m->role == 1 && !m->zone[0] ? m->name : without;
    }
    if (!without || voting.n != 2 || json_get_int(zones, "required") != 1 ||
        !setting_is(store, SETTING_ACKNOWLEDGE_ZONES, "auto"))
        return nullptr;
    return json_pack("{s:s, s:[s], s:s++}", "code", "zone-missing", "nodes", without, "text",
                     "the two-zone rule is off, because the voter ", without,
                     " has no zone. Set [node] zone in its maild.conf, and restart it");
}

/* ---- aliases ---- */

enum { SEARCH_STEPS = 20 * 1000, POSTMASTER_DOMAINS = 50, ALIASES_NAMED = 10 };

enum finding_kind { LEADS_NOWHERE, HAS_DEAD_TARGET, FINDING_KINDS };

struct findings {
    enum finding_kind kind;
    json_t *aliases;
    struct store_view *view;
};

static void finding_add(void *findings, struct slice address)
{
    if (json_array_size(findings) <= ALIASES_NAMED)
        json_array_append_new(findings, json_stringn((const char *)address.p, address.n));
}

static bool alias_see(void *arg, struct slice alias, unsigned live, unsigned dead)
{
    struct findings *f = arg;
    bool found = f->kind == HAS_DEAD_TARGET ? live > 0 && dead > 0 : live == 0;
    if (found)
        finding_add(f->aliases, alias);
    return found;
}

/* Each call continues the search of the previous one, so a large directory takes several. A finding stays until it is repaired. */
static json_t *aliases_find(struct store *store, enum finding_kind kind)
{
    static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
    static struct store_forward_search searches[FINDING_KINDS];
    struct findings f = {.kind = kind, .aliases = json_array()};
    if (store_view_open(store, &f.view) != 0)
        return f.aliases;
    pthread_mutex_lock(&lock);
    store_dead_targets_search(f.view, &searches[kind], SEARCH_STEPS, alias_see, &f);
    pthread_mutex_unlock(&lock);
    store_view_close(&f.view);
    return f.aliases;
}

static json_t *missing_postmasters(struct store *store)
{
    struct store_view *v;
    json_t *addresses = json_array();
    if (store_view_open(store, &v) != 0)
        return addresses;
    store_postmasters_missing(v, POSTMASTER_DOMAINS, finding_add, addresses);
    store_view_close(&v);
    return addresses;
}

/* Takes the reference. NULL if there are no addresses. */
static json_t *addresses_notice(const char *field, json_t *addresses, const char *code, const char *subject,
                                const char *advice)
{
    struct buf names = {0};
    json_t *notice = NULL;
    bool more = json_array_remove(addresses, ALIASES_NAMED) == 0;
    for (size_t i = 0; i < json_array_size(addresses); i++)
        buf_printf(&names, "%s%s", i ? ", " : "", json_string_value(json_array_get(addresses, i)));
    if (json_array_size(addresses) > 0)
        notice = json_pack("{s:s, s:[], s:O, s:o}", "code", code, "nodes", field, addresses, "text",
                           json_sprintf("%s: %.*s%s. %s", subject, (int)buf_len(&names),
                                        (const char *)buf_slice(&names).p, more ? " and more" : "", advice));
    json_decref(addresses);
    buf_close(&names);
    return notice;
}

/* ---- restores ---- */

static json_t *unfinished_restores_notice(struct store *store)
{
    struct store_view *v;
    struct store_account a;
    if (store_view_open(store, &v) != 0)
        return NULL;
    json_t *users = json_array();
    for (uint64_t id = 0; json_array_size(users) <= ALIASES_NAMED && (id = store_hidden_next(v, id));)
        if (store_account_get_any(v, id, &a) == 0)
            json_array_append_new(users, json_stringn((const char *)a.address.p, a.address.n));
    store_view_close(&v);
    return addresses_notice("users", users, "restore-unfinished", "users whose restore is not complete",
                            "They are hidden, and their mail is deferred. Unless the restore is still running, run it "
                            "again, or discard them with mailctl user remove");
}

/* ---- crashes ---- */

/* Those that block something are problems. NULL if there are no others. */
static json_t *crashes_notice(struct store *store)
{
    json_t *rows = crash_report(store), *nodes = json_array(), *seen = json_object();
    unsigned n = 0;
    for (size_t i = 0; i < json_array_size(rows); i++) {
        json_t *row = json_array_get(rows, i), *node = json_object_get(row, "node");
        if (crash_report_condition(row) != CONDITION_NODE_CRASHED)
            continue;
        n++;
        if (!json_object_get(seen, json_string_value(node)))
            json_array_append(nodes, node);
        json_object_set(seen, json_string_value(node), node);
    }
    json_t *notice =
        n == 0 ? NULL
               : json_pack(
                     "{s:s, s:O, s:o}", "code", "node-crashed", "nodes", nodes, "text",
                     json_sprintf(
                         "crashes of maild: %u. See mailctl crash list, report them, and run mailctl crash clear", n));
    json_decref(seen);
    json_decref(nodes);
    json_decref(rows);
    return notice;
}

/* ---- the quarantine ---- */

enum { QUEUE_STEPS = 5000 };

struct quarantine_count {
    unsigned seen, found;
    uint64_t last;
};

static bool item_count(void *arg, const struct store_queue_item *item)
{
    struct quarantine_count *c = arg;
    c->found += (item->flags & QUEUE_QUARANTINED) && item->held;
    c->last = item->id;
    return ++c->seen < QUEUE_STEPS;
}

unsigned notices_quarantined(struct store *store)
{
    static _Atomic uint64_t after; /* the search stays at a part of the queue that has some */
    struct quarantine_count c = {0};
    struct store_queue_totals totals;
    struct store_view *v;
    if (store_view_open(store, &v) != 0)
        return 0;
    store_queue_totals(v, &totals);
    if (totals.held > 0)
        store_queue_item_each(v, atomic_load(&after), item_count, &c);
    store_view_close(&v);
    if (c.found == 0)
        atomic_store(&after, c.seen == QUEUE_STEPS ? c.last : 0);
    return c.found;
}

static json_t *quarantine_notice(struct store *store)
{
    const unsigned n = notices_quarantined(store);
    if (n == 0)
        return NULL;
    return json_pack(
        "{s:s, s:[], s:o}", "code", "mail-quarantined", "nodes", "text",
        json_sprintf("quarantined messages: %u. See mailctl queue list --quarantined, then release or cancel them", n));
}

void notices_add(const struct replication_status *s, struct store *store, json_t *other, json_t *status)
{
    json_t *notices =
        json_pack("[o*, o*, o*, o*, o*, o*, o*, o*]", zone_missing_notice(s, store, json_object_get(status, "zones")),
                  crashes_notice(store), unfinished_restores_notice(store), quarantine_notice(store),
                  setting_is(store, SETTING_FILTER_EXPECTED, "no") ? NULL : no_filter_notice(s),
                  addresses_notice(
                      "aliases", aliases_find(store, LEADS_NOWHERE), "alias-leads-nowhere", "aliases that lead nowhere",
                      "Their mail is rejected, but postmaster's goes to the setting postmaster, or else to an "
                      "administrator. Add a target with mailctl alias add, or run mailctl alias remove"),
                  addresses_notice("aliases", missing_postmasters(store), "postmaster-missing",
                                   "postmaster addresses that reach neither a named user nor an administrator",
                                   "Their mail is deferred until you run mailctl settings set postmaster ADDRESS"),
                  addresses_notice(
                      "aliases", aliases_find(store, HAS_DEAD_TARGET), "alias-target-unknown",
                      "aliases with a target that has no recipient",
                      "A new user of that address would get their mail. See mailctl alias show, and run mailctl alias "
                      "remove ALIAS TARGET"));
    json_array_extend(notices, other);
    json_decref(other);
    json_t *notes = json_array();
    for (size_t i = 0; i < json_array_size(notices); i++)
        json_array_append_new(notes, json_sprintf("Notice: %s", json_get_string(json_array_get(notices, i), "text")));
    if (json_array_size(notes) > 0)
        json_object_set(status, "notes", notes);
    json_object_set_new(status, "notices", notices);
    json_decref(notes);
}
