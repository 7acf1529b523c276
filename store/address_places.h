/* The places that can refer to an address (docs/internals/accounts.md). Removal and rename change them by this table, and
 * node/identity/references/places.h reads them for `user references`, `user leave` and the warnings. Pure. */
#ifndef STORE_ADDRESS_PLACES_H
#define STORE_ADDRESS_PLACES_H

#include "store/attributes.h"

enum place_storage {
    PLACE_TARGETS, /* of an alias */
    PLACE_CATCH_ALL,
    PLACE_FORWARD,
    PLACE_SCRIPT,
    PLACE_SETTING,      /* `name`; NULL: all that have no row of their own */
    PLACE_ATTRIBUTE,    /* the value of `name` */
    PLACE_SENDER_ENTRY, /* what follows `name` in the names of attributes */
};

enum { STORE_FORMAT_RELAY_RENAME = 6 }; /* relay senders follow a domain that gives up its old name */

enum place_syntax {
    SYNTAX_LIST,  /* separated by NULs */
    SYNTAX_WORDS, /* by spaces */
    SYNTAX_LINES, /* by newlines or semicolons; the address is the first word */
    /* These have no entries for place_entry_next. */
    SYNTAX_TEXT,
    SYNTAX_RELAY_SENDERS,
    SYNTAX_RELAY_NETWORKS,
};

/* Of the attributes, only those of aliases can follow. */
enum place_rename {
    ON_RENAME_STAYS,
    ON_RENAME_FOLLOWS,
    ON_RENAME_STAYS_COVERED, /* follows, and is added if only its old domain was listed */
    ON_RENAME_LINE_COPIED,
};

struct address_place { // NOLINT(clang-analyzer-optin.performance.Padding): a few constant rows
    const char *kind;  /* as `user references` shows it */
    enum place_storage storage;
    const char *name;
    unsigned owners; /* of attributes: bits by enum attribute_owner_kind */
    bool blocks;     /* PLACE_SENDER_ENTRY: the block entries, instead of the others */
    enum place_syntax syntax;
    bool routes_mail;       /* mail is sent to the address */
    uint32_t removed_since; /* the format from which a removed address is taken out; 0: it stays */
    const char *emptied;    /* of a setting or attribute that loses its last entry; NULL: it is unset */
    enum place_rename on_rename;
    bool drops_leavers;
    const char *listed_by; /* an operation that a role needs to see the place; NULL: none */
};

/* Ends with a row without a kind. */
extern const struct address_place address_places[];

/* The row with this name; NULL: there is none. */
const struct address_place *address_place_find(enum place_storage storage, struct slice name);

static inline bool place_is_swept(const struct address_place *p, uint32_t format)
{
    return p->removed_since && format >= p->removed_since;
}
static inline bool place_has_owner(const struct address_place *p, enum attribute_owner_kind kind)
{
    return p->owners >> kind & 1;
}
/* Does a sender entry with this value belong to the place? */
bool place_has_sender_entry(const struct address_place *p, struct slice value);

uint8_t place_separator(enum place_syntax syntax);
/* Takes the next entry, which may be empty, off a text that is not. Returns its address. entry_r may be NULL. */
struct slice place_entry_next(enum place_syntax syntax, struct slice *text, struct slice *entry_r);

#endif
