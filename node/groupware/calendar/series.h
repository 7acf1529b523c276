/* The times of one calendar item: its entries with their zones, lengths and overrides (series.c), their instances
 * (instances.c), and what is derived from these (analysis.c, rewrite.c). Calendar process only. */
#ifndef NODE_CALENDAR_SERIES_H
#define NODE_CALENDAR_SERIES_H

#include "node/groupware/calendar/calendar.h"
#include "node/groupware/calendar/zone.h"

enum { SERIES_STEPS = 2 * 1000 * 1000 }; /* the budget of one item in one call */

struct zoned_time {
    struct ical_time local;
    struct calendar_zone *zone;
    bool is_floating; /* also a date */
};

struct series_entry {
    struct ical_node *node;
    uint32_t index;
    enum ical_busy busy;
    bool has_start; /* DTSTART, or else a task's DUE, or else RECURRENCE-ID */
    struct zoned_time start;
    struct ical_duration length;
    bool closed_start, closed_end; /* a range that only touches this end of an instance overlaps it */
    bool is_override, changes_future;
    int64_t id; /* of an override: RECURRENCE-ID in UTC */
};

struct series_zone {
    struct series_zone *next;
    struct slice name;
    struct calendar_zone *zone;
};

struct series {
    /* Set by the caller. */
    struct arena *arena;
    struct calendar_zone *floating;
    int64_t *budget; /* recurrence.h */

    struct ical_node *calendar;
    struct series_zone *zones; /* those that have been used */
    int64_t earliest;          /* of the local times that have been read */
    struct series_entry *entries, *master;
    size_t entry_n;
    bool is_recurring;
    int64_t *excluded; /* sorted: the ids that are overridden or in EXDATE */
    size_t excluded_n;
};
void series_read(struct series *s, struct ical_node *calendar);
bool series_excludes(const struct series *s, int64_t id);
/* Reads one value of a property; of a period, the start. */
bool series_time_read(struct series *s, const struct ical_node *property, struct slice value,
                      struct zoned_time *time_r);
/* The same for a value that names an instance, which then has the master's type even if the client used another. */
bool series_id_read(struct series *s, const struct ical_node *property, struct slice value, int64_t *id_r);
/* The property may be NULL. */
bool series_utc_read(struct series *s, const struct ical_node *property, int64_t *utc_r);
int64_t series_time_add(struct calendar_zone *zone, int64_t utc, struct ical_duration duration);

/* ---- instances.c ---- */

typedef bool series_visitor(void *arg, const struct ical_instance *instance); /* false stops */
/* The instances of one entry that overlap the range, in any order, and perhaps twice. Returns false if it was stopped. */
bool series_entry_each(struct series *s, const struct series_entry *e, struct ical_range range, series_visitor *visit,
                       void *arg);
/* Those of all entries, sorted and distinct. More than ICAL_INSTANCES_MAX exhaust the budget. */
size_t series_instances(struct series *s, struct ical_range range, struct ical_instance **instances_r);
/* An ical_overlap_fn. */
bool series_overlaps(void *series, const struct ical_node *node, struct ical_range range);

/* ---- analysis.c, rewrite.c ---- */

/* Returns the span. Exhausts the budget if the rules are too dense or too costly. */
struct ical_range series_judge(struct series *s);
void series_summarize(struct series *s, struct buf *out);
/* Changes the tree. */
void series_rewrite(struct series *s, enum calendar_rewrite how, struct ical_range range, struct buf *out);

#endif
