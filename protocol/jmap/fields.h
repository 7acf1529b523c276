/* Tables that declare the arguments of a method, the properties of a data type and the conditions of a filter, and the checks of
 * JSON against them. Pure. */
#ifndef PROTOCOL_JMAP_FIELDS_H
#define PROTOCOL_JMAP_FIELDS_H

#include "protocol/jmap/call.h"

enum jmap_kind {
    JMAP_ANY,
    JMAP_BOOLEAN,
    JMAP_INT,
    JMAP_UNSIGNED,
    JMAP_STRING,
    JMAP_ID, /* 1 to 255 bytes. In all kinds with ids, the checks replace creation ids ("#name") */
    JMAP_DATE,
    JMAP_UTC_DATE,
    JMAP_OBJECT,
    JMAP_STRINGS,    /* String[] */
    JMAP_IDS,        /* Id[] */
    JMAP_OBJECTS,    /* an array of objects */
    JMAP_STRING_SET, /* String[Boolean], in which every value is true */
    JMAP_ID_SET,     /* Id[Boolean], likewise */
    JMAP_OBJECT_MAP, /* Id[object]; its keys stay as they are */
};

enum jmap_field_flag {
    JMAP_REQUIRED = 1,    /* an argument, or a property that a create must have */
    JMAP_NULLABLE = 2,    /* a property. Null is a missing value for any argument */
    JMAP_SERVER_SET = 4,  /* a create must not have it, and an update must not change it */
    JMAP_IMMUTABLE = 8,   /* an update must not change it */
    JMAP_ON_REQUEST = 16, /* /get returns it only if `properties` names it */
    JMAP_LOWER_CASE = 32, /* a set whose keys are stored in lower case; a patch may name them in any */
};

/* A table ends with a row whose name is NULL. A name that ends with "*" matches all that begin so; it needs JMAP_ON_REQUEST. */
struct jmap_field {
    const char *name;
    enum jmap_kind kind;
    unsigned flags;
    const char *initial; /* the default of a property, as JSON text; NULL: null if it is nullable, otherwise none */
};

bool jmap_is(const json_t *value, enum jmap_kind kind);
/* NULL if there is none. fields may be NULL. */
const struct jmap_field *jmap_field_find(const struct jmap_field *fields, const char *name);
/* Checks the kind of an object's member, and resolves its creation ids. */
bool jmap_member_check(const struct jmap_call *c, json_t *object, const char *name, enum jmap_kind kind);

/* Fails the call with invalidArguments unless each argument is accountId or is in one of the tables, and has its kind. `more` may
 * be NULL. */
bool jmap_args_check(struct jmap_call *c, const struct jmap_field *fields, const struct jmap_field *more);

/* Checks a record that is to be created. NULL, or an invalidProperties SetError that lists all invalid properties. */
json_t *jmap_record_check(const struct jmap_call *c, const struct jmap_field *fields, json_t *record);
/* Checks one property of such a record, without regard to the flags that say who may set it. */
bool jmap_property_check(const struct jmap_call *c, const struct jmap_field *field, json_t *record, const char *name);
/* A new value, or NULL if the property has no default. */
json_t *jmap_field_default(const struct jmap_field *field);
/* An invalidProperties SetError. Takes the array of names over. */
json_t *jmap_invalid_properties(json_t *names, const char *description);

#endif
