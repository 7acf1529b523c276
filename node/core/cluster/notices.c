#include "node/core/cluster/notices.h"

#include "base/json.h"
#include "node/core/settings/settings.h"
#include "replication/health.h"
#include "replication/zone_set.h"
#include "store/dead_targets.h"
#include "store/hidden.h"
#include "store/postmaster.h"
#include "store/queue.h"

#include <pthread.h>
#include <stdatomic.h>

static void members_judge(const struct replication_status *s, struct store_view *v, bool zones_wanted,
                          struct conditions *out)
{
    struct zone_set voting = {};
    const char *without_zone = nullptr;
    for (const struct member_status *m = s->members; m < s->members + s->n; m++) {
        if (m->name[0] && m->limits.no_filter && !setting_equals(v, SETTING_FILTER_EXPECTED, "no"))
            condition_add_for(out, CONDITION_NO_SPAM_FILTER, m->name, "no spam filter");
        zone_set_add(&voting, slice_str(m->role == 1 ? m->zone : ""));
        without_zone = m->role == 1 && !m->zone[0] ? m->name : without_zone;
    }
    if (without_zone && voting.n == 2 && !zones_wanted && setting_equals(v, SETTING_ACKNOWLEDGE_ZONES, "auto"))
        condition_add_for(out, CONDITION_ZONE_MISSING, without_zone,
                          "the two-zone rule is off, because this voter has no zone");
}

/* ---- addresses ---- */

enum { SEARCH_STEPS = 20 * 1000, POSTMASTER_DOMAINS = 50, ADDRESSES_NAMED = 10 };

/* Each of the first addresses that a search finds is the subject of a condition. */
struct findings {
    enum condition_code code;
    const char *detail;
    json_t *addresses;
};

static void finding_add(void *arg, struct slice address)
{
    struct findings *f = arg;
    if (json_array_size(f->addresses) <= ADDRESSES_NAMED)
        json_array_append_new(f->addresses, json_stringn_nocheck((const char *)address.p, address.n));
}

static bool alias_see(void *arg, struct slice alias, unsigned live, unsigned dead)
{
    struct findings *f = arg;
    bool found = f->code == CONDITION_ALIAS_TARGET_UNKNOWN ? live > 0 && dead > 0 : live == 0;
    if (found)
        finding_add(f, alias);
    return found;
}

static void findings_close(struct findings *f, struct conditions *out)
{
    const bool has_more = json_array_remove(f->addresses, ADDRESSES_NAMED) == 0;
    for (size_t i = 0; i < json_array_size(f->addresses); i++)
        condition_add_for(out, f->code, json_string_value(json_array_get(f->addresses, i)), "%s%s",
                          has_more ? "some of the " : "", f->detail);
    json_decref(f->addresses);
}

/* Each call continues the searches of the previous one, so a large directory takes several. A finding stays until it is repaired. */
static void addresses_find(struct store_view *v, struct conditions *out)
{
    static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
    static struct store_forward_search searches[2];
    struct findings users = {CONDITION_RESTORE_UNFINISHED, "users whose restore is not complete", json_array()};
    struct findings nowhere = {CONDITION_ALIAS_LEADS_NOWHERE, "aliases that lead nowhere", json_array()};
    struct findings dead = {CONDITION_ALIAS_TARGET_UNKNOWN, "aliases with a target that has no recipient",
                            json_array()};
    struct findings postmasters = {CONDITION_POSTMASTER_MISSING,
                                   "postmaster addresses that reach neither a named user nor an administrator",
                                   json_array()};
    struct store_account a;
    for (uint64_t id = 0; json_array_size(users.addresses) <= ADDRESSES_NAMED && (id = store_hidden_next(v, id));)
        if (store_account_get_any(v, id, &a) == 0)
            finding_add(&users, a.address);
    pthread_mutex_lock(&lock);
    store_dead_targets_search(v, &searches[0], SEARCH_STEPS, alias_see, &nowhere);
    store_dead_targets_search(v, &searches[1], SEARCH_STEPS, alias_see, &dead);
    pthread_mutex_unlock(&lock);
    store_postmasters_missing(v, POSTMASTER_DOMAINS, finding_add, &postmasters);
    findings_close(&users, out);
    findings_close(&nowhere, out);
    findings_close(&postmasters, out);
    findings_close(&dead, out);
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

/* ---- all of them ---- */

void notices_find(const struct replication_status *s, struct services *services)
{
    struct replication_health health;
    AUTO_VIEW v = nullptr;
    const unsigned quarantined = notices_quarantined(services->store);
    if (quarantined)
        condition_add_for(s->conditions, CONDITION_MAIL_QUARANTINED, "cluster", "quarantined messages: %u",
                          quarantined);
    replication_health(services->replication, &health);
    if (store_view_open(services->store, &v) != 0)
        return;
    members_judge(s, v, health.zones_wanted, s->conditions);
    addresses_find(v, s->conditions);
}

/* "n1, n2: detail. Advice", or for addresses "detail: a, b. Advice". */
static json_t *notice_json(const struct condition *c, json_t *subjects)
{
    const struct condition_kind *k = &condition_kinds[c->code];
    AUTO_BUF names = {};
    json_auto_t *shown = problem_json(c, true);
    const char *detail = json_get_text(shown, "detail");
    const bool of_nodes = !k->subjects && strcmp(c->subject, "cluster") != 0;
    for (size_t i = 0; i < json_array_size(subjects); i++)
        buf_printf(&names, "%s%s", i ? ", " : "", json_string_value(json_array_get(subjects, i)));
    const char *list = buf_terminate(&names), *stop = k->advice ? ". " : "";
    const char *advice = json_get_text(shown, "advice");
    json_t *text = of_nodes      ? json_sprintf("%s: %s%s%s", list, detail, stop, advice)
                   : k->subjects ? json_sprintf("%s: %s%s%s", detail, list, stop, advice)
                                 : json_sprintf("%s%s%s", detail, stop, advice);
    json_t *notice = json_pack("{s:s, s:[], s:o}", "code", k->code, "nodes", "text", text);
    if (of_nodes || k->subjects)
        json_object_set(notice, of_nodes ? "nodes" : k->subjects, subjects);
    return notice;
}

json_t *notices_json(const struct conditions *all)
{
    json_t *notices = json_array();
    CONDITIONS_EACH(c, all) {
        bool is_first;
        if (condition_kinds[c->code].severity != SEVERITY_NOTICE)
            continue;
        json_auto_t *subjects = problem_subjects(all, c, true, &is_first);
        if (is_first)
            json_array_append_new(notices, notice_json(c, subjects));
    }
    return notices;
}
