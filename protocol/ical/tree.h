/* A lossless tree of the content lines of iCalendar (RFC 5545 3.1) and vCard 2.1, 3 and 4 (RFC 6350 3.3). Lines that are not
 * edited are written with their original bytes. Pure.
 *
 * A tree lives in an arena and points into the parsed text, which must outlive it. Setters copy their arguments. Names are
 * compared without case. Functions that only read accept NULL for a node, and then return NULL, false or an empty slice. */
#ifndef PROTOCOL_ICAL_TREE_H
#define PROTOCOL_ICAL_TREE_H

#include "base/buf.h"
#include "base/mem.h"
#include "base/text.h"

enum { ICAL_DEPTH_MAX = 8 };

enum ical_node_kind {
    ICAL_NODE_COMPONENT,
    ICAL_NODE_PROPERTY,
    ICAL_NODE_JUNK, /* an empty or malformed line, or an END without BEGIN */
};

/* Bits, so that they can form a set. */
enum ical_type { ICAL_EVENT = 1, ICAL_TODO = 2, ICAL_JOURNAL = 4, ICAL_FREEBUSY = 8, ICAL_CARD = 16 };
unsigned ical_type_of(struct slice component_name); /* 0: none of these */

/* Read-only: change it through the functions below. */
struct ical_node {
    enum ical_node_kind kind;
    bool is_unclosed;         /* a component whose END is missing */
    struct slice group, name; /* "item1" and "EMAIL"; a component's name is that after "BEGIN:" */
    struct slice params;      /* unfolded, as written: ";A=b;C=d" */
    struct slice value;       /* unfolded, still escaped */
    struct slice raw;         /* the original bytes; of a component, from BEGIN to END. Empty after any edit within */
    struct slice raw_begin, raw_end;
    struct ical_node *parent, *previous, *next, *first, *last;
    struct arena *arena;
};

/* Returns a nameless root, whose components are the text's VCALENDARs or VCARDs. Any bytes are accepted, but deeper nesting than
 * ICAL_DEPTH_MAX gives NULL. Takes about 160 bytes a line: check the size of untrusted text first, as ical_validate does. */
struct ical_node *ical_parse(struct arena *a, struct slice text);
/* Appends a node with all that is in it. Edited lines are folded at 75 octets and end with CRLF. */
void ical_write(const struct ical_node *node, struct buf *out);
/* The same, into the node's arena. */
struct slice ical_written(const struct ical_node *node);

/* ---- finding: name NULL matches any ---- */

bool ical_is(const struct ical_node *node, const char *name);
struct ical_node *ical_component(const struct ical_node *parent, const char *name); /* the first child */
struct ical_node *ical_property(const struct ical_node *parent, const char *name);
/* The next sibling of the same kind. It also works on a node that has just been removed. */
struct ical_node *ical_next(const struct ical_node *node, const char *name);
/* The first component of a VCALENDAR after `previous` (NULL: of all) that has an ical_type. */
struct ical_node *ical_entry_next(const struct ical_node *calendar, const struct ical_node *previous);
/* The entry without RECURRENCE-ID, or NULL. */
struct ical_node *ical_master(const struct ical_node *calendar);

#define ICAL_EACH_COMPONENT(v, parent, name)                                                                           \
    for (struct ical_node *v = ical_component(parent, name); v; v = ical_next(v, name))
#define ICAL_EACH_PROPERTY(v, parent, name)                                                                            \
    for (struct ical_node *v = ical_property(parent, name); v; v = ical_next(v, name))
#define ICAL_EACH_ENTRY(v, calendar)                                                                                   \
    for (struct ical_node *v = ical_entry_next(calendar, NULL); v; v = ical_entry_next(calendar, v))

/* ---- values ---- */

/* The value of the component's first property of that name, as written but trimmed. */
struct slice ical_value(const struct ical_node *component, const char *name);
bool ical_value_is(const struct ical_node *component, const char *name, const char *value); /* without case */
/* A property's value with backslash escapes, and vCard 2.1's quoted-printable, decoded. CHARSET is not applied. */
struct slice ical_text(const struct ical_node *property);
/* Takes the next part of a list (',') or a structured value (';') off `rest`. The part is still escaped. */
struct slice ical_split(struct slice *rest, uint8_t separator);
struct slice ical_unescape(struct arena *a, struct slice value);
/* Appends text as a TEXT value. Drops control characters except tabs and line breaks, and replaces invalid UTF-8. */
void ical_escape(struct slice text, struct buf *out);
/* Clients may fold a line within a UTF-8 character (RFC 5545 3.1). Returns the bytes that such a character takes at the start of
 * the text, and joins it in character_r, with a NUL. 0: there is no valid character. */
size_t ical_folded_character(struct slice text, char character_r[5]);

/* ---- parameters ---- */

/* Iterates over each value of each parameter. Start with {.property = p}. Values are without quotes and decoded (RFC 6868). A
 * bare word of vCard 2.1 is a value of TYPE or ENCODING. */
struct ical_params {
    const struct ical_node *property;
    struct slice name, value;
    size_t at;
};
bool ical_params_next(struct ical_params *it);
/* The first value; p is NULL if there is no such parameter. Unquoted commas are kept in CN and TZID. */
struct slice ical_param(const struct ical_node *property, const char *name);
/* Whether any value equals this one, without case. */
bool ical_param_is(const struct ical_node *property, const char *name, const char *value);
/* Replaces or adds a parameter, quoted and encoded as needed. The others keep their text. */
void ical_param_set(struct ical_node *property, const char *name, struct slice value);
void ical_param_add(struct ical_node *property, const char *name, struct slice value); /* even if there is one */
void ical_param_remove(struct ical_node *property, const char *name);

/* ---- editing: no value can add a line, as control characters are dropped ---- */

/* A component without a parent. */
struct ical_node *ical_new(struct arena *a, const char *name);
struct ical_node *ical_add_component(struct ical_node *parent, const char *name);
/* Adds a property after the last one. The name may have a group. The _text forms escape the value. */
struct ical_node *ical_add(struct ical_node *component, const char *name, struct slice value);
struct ical_node *ical_add_text(struct ical_node *component, const char *name, struct slice text);
/* Changes the value of the first property of that name, which keeps its parameters, or adds one. */
struct ical_node *ical_set(struct ical_node *component, const char *name, struct slice value);
struct ical_node *ical_set_text(struct ical_node *component, const char *name, struct slice text);
void ical_value_set(struct ical_node *property, struct slice value);
void ical_rename(struct ical_node *property, const char *name);
void ical_remove(struct ical_node *node);                            /* NULL is fine */
void ical_remove_all(struct ical_node *component, const char *name); /* properties and components */
/* A deep copy without a parent. It shares the original's bytes, so that text and arena must outlive it. */
struct ical_node *ical_clone(struct arena *a, const struct ical_node *node);
/* These take a node without a parent, and return it. A property is appended before any trailing components. */
struct ical_node *ical_append(struct ical_node *parent, struct ical_node *node);
struct ical_node *ical_insert_before(struct ical_node *sibling, struct ical_node *node);

#endif
