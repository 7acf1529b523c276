/* The filters of calendar-query (RFC 4791 9.7) and addressbook-query (RFC 6352 10.5), and partial retrieval (9.6, 10.4). Pure. */
#ifndef PROTOCOL_ICAL_FILTER_H
#define PROTOCOL_ICAL_FILTER_H

#include "protocol/ical/datetime.h"
#include "protocol/ical/tree.h"

enum { ICAL_FILTER_NODES_MAX = 128 };

enum ical_filter_kind { ICAL_FILTER_COMP, ICAL_FILTER_PROP, ICAL_FILTER_PARAM, ICAL_FILTER_TEXT, ICAL_FILTER_TIME };
enum ical_collation { ICAL_ASCII_CASEMAP, ICAL_OCTET, ICAL_UNICODE_CASEMAP };
enum ical_match { ICAL_CONTAINS, ICAL_EQUALS, ICAL_STARTS_WITH, ICAL_ENDS_WITH };

/* One XML element: comp-filter, prop-filter, param-filter, text-match or time-range. The top is the comp-filter of VCALENDAR;
 * CardDAV's filter element is an ICAL_FILTER_COMP named VCARD. */
struct ical_filter {
    enum ical_filter_kind kind;
    struct ical_filter *children, *next;

    struct slice name; /* these three: COMP, PROP and PARAM */
    bool is_not_defined;
    bool any_of; /* one child suffices, which is CardDAV's default */

    struct slice text; /* these four: TEXT */
    enum ical_collation collation;
    enum ical_match match;
    bool negate;

    struct ical_range range; /* TIME */
};
/* False: the precondition supported-collation fails. */
bool ical_collation_read(struct slice name, enum ical_collation *collation_r);
/* False: the precondition valid-filter fails. The functions below need a valid filter. */
bool ical_filter_is_valid(const struct ical_filter *filter);
/* A range that the span of every matching item overlaps, for the store's index. */
struct ical_range ical_filter_range(const struct ical_filter *filter);
/* False: no calendar item with this UID, as written in it, can match. */
bool ical_filter_admits_uid(const struct ical_filter *filter, struct slice uid);
/* False: an item's summary (node/groupware/calendar/calendar.h) is enough to decide. */
bool ical_filter_needs_data(const struct ical_filter *filter);

/* Whether a component or property overlaps a range. */
typedef bool ical_overlap_fn(void *arg, const struct ical_node *node, struct ical_range range);
/* root: from ical_parse. `overlaps` may be NULL for vCards. For calendars, call calendar_filter. */
bool ical_filter_matches(const struct ical_filter *filter, const struct ical_node *root, ical_overlap_fn *overlaps,
                         void *arg);

/* A comp or prop element of calendar-data. CardDAV's address-data is a component named VCARD. */
struct ical_selection {
    struct ical_selection *children, *next;
    struct slice name;
    bool is_component;
    bool all_properties, all_components; /* a component without these and without children is kept whole */
    bool no_value;
};
/* Removes from a VCALENDAR or VCARD what is not selected. */
void ical_select(struct ical_node *top, const struct ical_selection *selection);

#endif
