/* The table of the places that can refer to an address. Apply reads it, so a change of `removed_since`, `emptied` or `on_rename` needs
 * a new format. */
#include "store/address_places.h"

#include "store/lists.h"
#include "store/removal.h"

enum {
    CLUSTER = 1 << OWNER_CLUSTER,
    DOMAINS = 1 << OWNER_DOMAIN,
    ACCOUNTS = 1 << OWNER_ACCOUNT,
    ALIASES = 1 << OWNER_ALIAS,
};

#define SETTING(name, form) "setting", PLACE_SETTING, name, .syntax = form, .listed_by = "settings list"
#define SENDER_ENTRIES PLACE_SENDER_ENTRY, "sender.", CLUSTER | DOMAINS | ACCOUNTS, .listed_by = "sender list"
#define REMOVED .removed_since = STORE_FORMAT_REMOVAL
#define FOLLOWS .on_rename = ON_RENAME_FOLLOWS

/* No place may admit more when its last entry goes: that is what NOBODY is for. Reports are cut at the end, so the places of which
 * there are few come first. */
const struct address_place address_places[] = {
    {SETTING("postmaster", SYNTAX_LINES), .routes_mail = true, REMOVED, FOLLOWS},
    /* Unset, it would end the journal without a problem in the status. */
    {SETTING("journal.to", SYNTAX_LINES), .routes_mail = true, REMOVED, .emptied = NOBODY, FOLLOWS},
    {SETTING("journal.of", SYNTAX_WORDS), REMOVED, .emptied = NOBODY, .on_rename = ON_RENAME_STAYS_COVERED},
    /* Stored by 0.8.0, until it is converted to pools. */
    {SETTING("queue.sources", SYNTAX_LINES), REMOVED, .on_rename = ON_RENAME_LINE_COPIED},
    {SETTING("alert.to", SYNTAX_WORDS), .routes_mail = true, .removed_since = STORE_FORMAT_ALIAS_REMOVAL, FOLLOWS},
    /* After a rename, these clients still send with the old address. */
    {SETTING("relay.senders", SYNTAX_RELAY_SENDERS), REMOVED},
    {SETTING("relay.networks", SYNTAX_RELAY_NETWORKS), REMOVED},
    {SETTING(NULL, SYNTAX_TEXT)},
    {"catch-all", PLACE_CATCH_ALL, .routes_mail = true, REMOVED, FOLLOWS},
    {"alias", PLACE_TARGETS, .routes_mail = true, REMOVED, FOLLOWS, .drops_leavers = true},
    {"list-sender", PLACE_ATTRIBUTE, ATTRIBUTE_LIST_SENDERS, ALIASES, REMOVED, .emptied = NOBODY, FOLLOWS},
    {"list-send-as", PLACE_ATTRIBUTE, ATTRIBUTE_LIST_SEND_AS, ALIASES, REMOVED, .emptied = NOBODY, FOLLOWS},
    {"forward", PLACE_FORWARD, .routes_mail = true, REMOVED, FOLLOWS},
    {"spoofing-exception", PLACE_ATTRIBUTE, "spoofing-except", CLUSTER | DOMAINS, .syntax = SYNTAX_WORDS,
     .removed_since = STORE_FORMAT_ALIAS_REMOVAL, .listed_by = "domain spoofing"},
    {"allowed-sender", SENDER_ENTRIES, REMOVED},
    {"blocked-sender", SENDER_ENTRIES, .blocks = true},
    {"script", PLACE_SCRIPT, .syntax = SYNTAX_TEXT, .listed_by = "sieve get"},
    {0},
};

const struct address_place *address_place_find(enum place_storage storage, struct slice name)
{
    for (const struct address_place *p = address_places; p->kind; p++)
        if (p->storage == storage && p->name && slice_eq(slice_str(p->name), name))
            return p;
    return NULL;
}

/* As node/transport/senders/entry.h stores it. */
bool place_has_sender_entry(const struct address_place *p, struct slice value)
{
    return slice_istarts(value, SLICE_LITERAL("block")) == p->blocks;
}

uint8_t place_separator(enum place_syntax syntax)
{
    return syntax == SYNTAX_LINES ? '\n' : syntax == SYNTAX_WORDS ? ' ' : 0;
}

struct slice place_entry_next(enum place_syntax syntax, struct slice *text, struct slice *entry_r)
{
    struct slice entry = slice_first(*text, slice_find(*text, place_separator(syntax)));
    if (syntax == SYNTAX_LINES)
        entry = slice_first(entry, slice_find(entry, ';'));
    *text = slice_from(*text, entry.n + 1);
    if (entry_r)
        *entry_r = entry;
    return syntax == SYNTAX_LINES ? slice_word(&entry) : entry;
}
