/* The planner's entry point, and its protection against a snapshot that lacks entries by mistake. */
#include "node/identity/directory/sync/internal.h"

#include "base/format.h"

enum {
    TEXT_MAX = 1024,
    /* Removals are held from this share on. For aliases and members there is also a minimum. */
    SUSPICIOUS_PERCENT = 40,
    SUSPICIOUS_ALIASES = 5,
    SUSPICIOUS_MEMBERS = 20,
    /* Users are also held if more than a tenth are missing, within these bounds. */
    DEPARTURES_LOW = 2,
    DEPARTURES_HIGH = 200,
};

char *planner_format(struct planner *p, const char *format, ...)
{
    char text[TEXT_MAX];
    FORMAT_ARGUMENTS(text, format);
    return arena_str(p->arena, slice_str(text));
}

void planner_skip(struct planner *p, const struct subject *s, const char *format, ...)
{
    char reason[TEXT_MAX];
    FORMAT_ARGUMENTS(reason, format);
    struct sync_skip *skip = arena_alloc(p->arena, sizeof *skip);
    skip->reason = arena_str(p->arena, slice_str(reason));
    skip->dn = planner_format(p, "%s", s->entry->dn);
    *p->skip_end = skip;
    p->skip_end = &skip->next;
    p->plan->skip_n++;
}

struct sync_change *planner_change(struct planner *p, enum sync_phase phase, const char *address, const char *id)
{
    struct sync_change *c = arena_alloc(p->arena, sizeof *c);
    *c = (struct sync_change){.phase = phase, .address = address, .id = id, .detail = ""};
    *p->change_end[phase] = c;
    p->change_end[phase] = &c->next;
    p->plan->change_n++;
    return c;
}

void planner_attribute(struct planner *p, struct sync_change *c, const char *name, struct slice value)
{
    ENSURE(c->attribute_n < SYNC_ATTRIBUTES_MAX);
    c->attributes[c->attribute_n].name = name;
    c->attributes[c->attribute_n++].value = arena_copy(p->arena, value);
}

bool planner_may_adopt(const struct planner *p, const struct place *place)
{
    for (size_t i = 0; i < p->options->adopt_n; i++)
        if (strcmp(p->options->adopt[i], place->address) == 0 || strcmp(p->options->adopt[i], p->options->domain) == 0)
            return true;
    return false;
}

static void planner_run(struct planner p, const struct sync_snapshot *snapshot)
{
    *p.plan = (struct sync_plan){0};
    p.arena = &p.plan->arena;
    p.plan->password = arena_str(p.arena, slice_str(p.options->password));
    p.place_end = &p.first_place;
    p.user_end = &p.first_user;
    p.subject_end = &p.first_subject;
    p.skip_end = &p.plan->skips;
    for (size_t i = 0; i < SYNC_PHASES; i++)
        p.change_end[i] = &p.plan->changes[i];
    planner_state_load(&p);
    planner_entries_load(&p, snapshot);
    if (p.options->incomplete) {
        planner_disabled_users(&p);
    } else {
        planner_entries_read(&p);
        planner_users(&p);
        planner_aliases(&p);
    }
    hash_table_close(&p.siblings, NULL);
    hash_table_close(&p.sibling_users, NULL);
    hash_table_close(&p.primaries, NULL);
    hash_table_close(&p.places, NULL);
    hash_table_close(&p.users, NULL);
    hash_table_close(&p.subjects, NULL);
    hash_table_close(&p.subjects_by_dn, NULL);
}

static bool is_large_share(size_t missing, size_t total, size_t minimum)
{
    return missing >= minimum && missing * 100 >= total * SUSPICIOUS_PERCENT;
}

static bool is_mass_departure(size_t missing, size_t total)
{
    return missing > DEPARTURES_HIGH || (missing > DEPARTURES_LOW && missing * 10 > total) ||
           is_large_share(missing, total, 1);
}

static size_t baseline_next(struct slice *stored, size_t present)
{
    return (size_t)slice_u64_or(slice_word(stored), present, present);
}

static void hold_plan(struct planner *p, const struct sync_removals *baseline)
{
    p->arena = &p->plan->arena;
    p->change_end[SYNC_HOLD] = &p->plan->changes[SYNC_HOLD];
    struct sync_change *c = planner_change(p, SYNC_HOLD, planner_format(p, "%s", p->options->domain), "");
    const char *value =
        baseline ? planner_format(p, "%zu %zu %zu", baseline->users, baseline->aliases, baseline->members) : "";
    c->detail = baseline ? "begins" : "ends";
    planner_attribute(p, c, ATTRIBUTE_DIRECTORY_HOLD, slice_str(value));
}

void sync_plan_make(struct store_view *v, const struct sync_snapshot *snapshot, const struct sync_options *options,
                    struct sync_plan *plan_r)
{
    struct planner p = {.view = v, .options = options, .plan = plan_r};
    struct slice stored = attribute_value(v, owner_domain(slice_str(options->domain)), ATTRIBUTE_DIRECTORY_HOLD);
    bool was_held = stored.n > 0;
    planner_run(p, snapshot);
    if (options->incomplete)
        return;
    const struct sync_removals removals = plan_r->removals;
    const struct sync_removals managed = plan_r->managed;
    struct sync_removals baseline;
    baseline.users = baseline_next(&stored, managed.users);
    baseline.aliases = baseline_next(&stored, managed.aliases);
    baseline.members = baseline_next(&stored, managed.members);
    p.hold_users = is_mass_departure(removals.users, baseline.users);
    p.hold_aliases = p.hold_users || is_large_share(removals.aliases, baseline.aliases, SUSPICIOUS_ALIASES) ||
                     is_large_share(removals.members, baseline.members, SUSPICIOUS_MEMBERS);
    bool held = p.hold_aliases && sync_removals_total(&removals) > options->removals_allowed;
    if (held && !options->preview) {
        sync_plan_close(plan_r);
        planner_run(p, snapshot);
    }
    if (held != was_held && !options->preview)
        hold_plan(&p, held ? &baseline : NULL);
    plan_r->removals = removals;
    plan_r->managed = managed;
    plan_r->held = held;
}

void sync_plan_close(struct sync_plan *plan)
{
    hash_table_close(&plan->failed, NULL);
    arena_close(&plan->arena);
    *plan = (struct sync_plan){0};
}
