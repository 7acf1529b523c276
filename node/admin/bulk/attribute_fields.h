/* How attributes (store/attributes.h) appear in the files of mailctl apply and export: one table. A feature adds a row to it,
 * and its field is read, planned, shown, audited, applied and exported on the lines of the owners that it names:
 *
 *   {"user": "ann@example.org", "name": "Ann Tan", "protocols": {"pop3": "off"}}
 *   {"domain": "example.org", "protocols": {"pop3": "off"}}
 *   {"cluster": true, ...}
 *
 * A field that a line omits stays as it is; null removes it. The functions are pure, and run on any thread. */
#ifndef NODE_ADMIN_ATTRIBUTE_FIELDS_H
#define NODE_ADMIN_ATTRIBUTE_FIELDS_H

#include "node/admin/common/attributes.h"

/*   entry_read  value_read  JSON form                     attributes
 *   NULL        set         a value                       one, named `attribute`
 *   set         NULL        [entry, ...]                  one for each entry, named `attribute` + entry, with ATTRIBUTE_LISTED
 *   set         set         {entry: value, ...}           one for each entry, named `attribute` + entry
 *
 * A list or an object is complete: entries that it lacks are removed. */
struct attribute_field {
    const char *name;      /* in JSON */
    unsigned owners;       /* SCOPE_* */
    const char *attribute; /* a name, or the prefix of the entries' names; no other attribute may start with a prefix */
    /* These two validate, and append the stored form to out. They return NULL, or what is expected instead ("a number of
     * days"). An empty value removes the attribute. */
    const char *(*entry_read)(const char *given, struct buf *out);
    const char *(*value_read)(const json_t *given, struct buf *out);
    json_t *(*value_write)(struct slice stored); /* a new reference; NULL: admin_text */
    /* Optional, for a user's single value: why apply must not store it in this existing account, or NULL. */
    const char *(*objection)(struct store_view *v, const struct store_account *account, struct slice value);
    /* Optional, for a field that limits access: whether `wanted` allows more than `present`. Each may be empty. Such a change is
     * withheld if it brings back an earlier value, or drops an entry. */
    bool (*loosens)(struct slice present, struct slice wanted);
    const char *command;  /* with `loosens`: the mailctl command that sets the field */
    uint16_t entries_max; /* of one owner; 0: only the store's limit */
    bool notify;          /* AttributesSet.notify */
    bool before_users;    /* apply_change.before_users */
    bool secret;          /* exported only with --hashes, and its value is in no plan or audit record */
};
#define ATTRIBUTE_LISTED "1"

/* Ends with name NULL. */
extern const struct attribute_field attribute_fields[];

#endif
