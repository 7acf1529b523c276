/* Extracts named top-level members from a JSON object (RFC 8259) of any size, as it arrives. All other members are skipped
 * without being parsed, so their content, size and depth cannot cause an error. Pure. */
#ifndef NODE_INBOUND_FILTER_JSON_MEMBERS_H
#define NODE_INBOUND_FILTER_JSON_MEMBERS_H

#include "base/buf.h"

#include <jansson.h>

enum {
    JSON_MEMBERS_MAX = 4,
    JSON_MEMBER_NAME_MAX = 16,
    JSON_MEMBER_MAX = 1 << 20, /* bytes of a value; a larger one is treated as missing */
};

enum json_members_state { JSON_BEFORE_OBJECT, JSON_IN_NAME, JSON_IN_VALUE, JSON_COMPLETE, JSON_MALFORMED };

struct json_member {
    struct buf text;
    bool found;
};

/* All zero is the initial state. */
struct json_members {
    enum json_members_state state;
    struct json_member members[JSON_MEMBERS_MAX];
    unsigned target; /* 1 + the index of the member that is being copied; 0: the value is skipped */
    uint64_t depth;  /* within the value */
    bool in_string, escaped;
    uint8_t name[JSON_MEMBER_NAME_MAX];
    size_t name_n;
};

/* names: the same at each call, each shorter than JSON_MEMBER_NAME_MAX. Of duplicate members, the first counts. */
void json_members_feed(struct json_members *j, const char *const names[JSON_MEMBERS_MAX], struct slice in);
/* The value of names[i], for the caller to release; NULL if it is missing or malformed. In strings, NUL, invalid UTF-8 and
 * invalid escapes become '?'. */
json_t *json_members_parse(const struct json_members *j, unsigned i);
void json_members_close(struct json_members *j);

#endif
