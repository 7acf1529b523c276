/* The keys of maild.conf, how far the nodes of a cluster must agree on each, and a configuration as plain values. Any thread. */
#ifndef NODE_CONFIG_KEYS_H
#define NODE_CONFIG_KEYS_H

#include "node/core/config/config.h"

#include <jansson.h>

#define CONFIG_LISTENER "listener NAME"
#define CONFIG_TLS "tls NAME"

enum config_agreement {
    AGREE_OWN,      /* each node has its own value */
    AGREE_PRESENCE, /* likewise, but it is a notice if a node sets the key and most do not, or the reverse */
    AGREE_USUAL,    /* another value than that of most nodes is a notice */
    AGREE_EQUAL,    /* any difference is a notice, and a problem once it has lasted */
    AGREE_LIMIT,    /* likewise, and a node with a lower value than most applies theirs */
};

enum config_value_kind {
    VALUE_TEXT,
    VALUE_NUMBER,
    VALUE_BYTES_KB,
    VALUE_BYTES_MB,
    VALUE_YES_NO,
    VALUE_LEVEL,
    VALUE_FORMAT,
    VALUE_PROTOCOL,
    VALUE_TLS_MODE,
    VALUE_ADDRESS,
    VALUE_NETWORKS,
};

struct config_key {
    const char *section, *name;
    enum config_agreement agreement;
    enum config_value_kind kind;
    size_t offset; /* in struct config, listener_config or tls_files */
    uint64_t min, max;
};

extern const struct config_key config_keys[]; /* up to one without a name */

/* section: "node", "listener imaps". NULL: there is no such key. */
const struct config_key *config_key_find(const char *section, const char *name);

/* An ID names a key in messages and descriptions: "[listener imaps] tls". */
enum { CONFIG_ID_MAX = 128 };
/* NULL if this release has no such key. */
const struct config_key *config_key_of_id(const char *id, char section_r[CONFIG_ID_MAX]);

/* A new object that maps the ID of each key to its value in the file's syntax, with the defaults. An unset text is "". */
json_t *config_describe(const struct config *c);
/* The reverse, without validation. It skips what it cannot parse. Free the result with config_free. */
struct config *config_from_description(json_t *description);

#endif
