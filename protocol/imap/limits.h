/* What one IMAP command may have, where no setting says it (those are struct session_limits), and how a refusal reads.
 * Each is a promise to clients: docs/reference/limits.md lists them, test_imap_limits.c tries them. */
#ifndef PROTOCOL_IMAP_LIMITS_H
#define PROTOCOL_IMAP_LIMITS_H

enum {
    IMAP_TAG_MAX = 64,                    /* octets */
    IMAP_LITERAL_BEFORE_LOGIN_MAX = 8192, /* octets, of all in a command */
    IMAP_BODIES_MAX = 1000,               /* messages of an APPEND, and pieces of them that are literals */
    APPEND_INLINE_MAX = 64,               /* literals beside messages: the command is parsed anew at each */
    FETCH_ITEMS_MAX = 100,
    FETCH_FIELDS_MAX = 1000,       /* header fields of an item */
    FETCH_PATH_MAX = 60,           /* levels of a section */
    SEARCH_NESTING_MAX = 500,      /* bounds the recursion of who parses and who evaluates */
    SEARCH_TEXTS_MAX = 128 * 1024, /* octets, as they are compared */
    ESEARCH_SOURCES_MAX = 100,
    CANCELUPDATE_TAGS_MAX = 100,
    LIST_PATTERNS_MAX = 64,
    METADATA_ENTRIES_MAX = 100,
    ID_PAIRS_MAX = 30, /* RFC 2971 3.3 */
};

/* A format: the limit's figure (size_t), and what it counts, with "(limits.NAME)" behind that if it is a setting. */
#define IMAP_OVER "More than %zu %s"

#endif
