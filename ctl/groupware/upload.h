/* Sends one user's calendar items and contacts to the node in batches (protocol/admin/import.h), and counts what becomes of them.
 * Blocks; one thread. After an error, `status` is set and every function does nothing. */
#ifndef CTL_GROUPWARE_UPLOAD_H
#define CTL_GROUPWARE_UPLOAD_H

#include "base/number_map.h"
#include "ctl/groupware/web.h"
#include "protocol/interchange/item.h"

#include <jansson.h>

struct upload_counts {
    json_int_t added, changed, present, kept, skipped; /* their sum is what was found. kept: changed on the cluster */
    json_int_t removed;
};

struct upload {
    /* Set by the caller. `ask` takes the reference to the line. A report that is no note is about a failure. */
    int (*ask)(struct upload *u, json_t *line, struct slice data, json_t **answer_r);
    void (*report)(struct upload *u, bool is_note, const char *what, const char *reason);
    void (*leave)(struct upload *u, const char *what, const char *reason); /* for upload_skip */
    const char *user;
    const char *into; /* the name of the collection that gets everything, or NULL */
    bool is_contacts, is_dry, overwrites;
    bool is_job;      /* of a migration, whose cutover promises that nothing else is missing */
    bool only_checks; /* a server's collections are listed, and no more */
    enum { DELETE_FEW, DELETE_NONE, DELETE_ANY } deletions;

    int status;
    struct err_detail e;
    struct upload_counts counts;

    /* Private. */
    uint64_t collection;
    struct number_map sent; /* versions by collection and key */
    json_t *batch, *labels;
    struct buf data;
};

struct upload_collection {
    const char *key; /* identifies it on a server; NULL: the name does */
    const char *name, *color;
    bool is_default;
};

/* The following calls are about this collection. False: it was refused, and reported. */
bool upload_collection(struct upload *u, struct upload_collection c);
/* A collection on a server. Entries are objects with the strings "id" and "version". */
struct upload_server {
    struct web *web;
    int (*list)(struct upload_server *s, json_t *entries); /* appends them; after an error, some are missing */
    int (*fetch)(struct upload_server *s, const json_t *wanted, size_t listed); /* calls upload_item for each */
};
/* Copies what is new or changed since the last import. After a complete list, it deletes what was imported, is gone there, and is
 * unchanged here. Returns an error only if the server cannot be used any further. */
int upload_sync(struct upload *u, struct upload_collection c, struct upload_server *s);
/* entry: one of those, or NULL for the item of a file. origin: may be NULL. */
void upload_item(struct upload *u, const json_t *entry, const char *origin, const struct interchange_item *item);
/* The server has listed these entries, but they do not exist: they count as deleted there. */
void upload_gone(struct upload *u, const char *name, const json_t *entries);
/* Leaves an item or a collection behind, which an operator can accept. `what` identifies it in every run. */
void upload_skip(struct upload *u, const char *what, const char *reason);
/* The same for a part of an item that is copied. Outside a migration job, it is only a note. */
void upload_omit(struct upload *u, const char *what, const char *reason);
/* Asks the node about a "zone" or a "person" (protocol/admin/import.h). Returns a new reference, or NULL. */
json_t *upload_lookup(struct upload *u, const char *kind, const char *name);
/* Sends the last batch, and frees the private members. Returns `status`. */
int upload_end(struct upload *u);

#endif
