/* Addresses, names and keywords in the one form in which they are stored. Pure; a command is refused for what is no such
 * thing. */
#ifndef STORE_TABLES_TEXT_H
#define STORE_TABLES_TEXT_H

#include "base/mem.h"
#include "base/slice.h"
#include "store/address.h"

enum {
    MAILBOX_NAME_MAX = 1000,   /* bytes */
    MAILBOX_NAME_NARROW = 255, /* before STORE_FORMAT_WIDE */
    MAILBOX_DEPTH_MAX = 20
};

/* Canonical form (ASCII lower case) in the arena; false when it is no address or domain. */
bool address_check(struct arena *a, struct slice in, struct slice *out_r);
bool domain_check(struct arena *a, struct slice in, struct slice *out_r);
/* INBOX in capitals (also as the first level); false for a name that may not be in that format. */
bool mailbox_name_check(struct arena *a, uint32_t format, struct slice in, struct slice *out_r);
bool keyword_check(struct slice name);
bool line_check(struct slice text); /* UTF-8 without control characters */
/* Is it a name under which a member sees another account's mailbox: "Shared/info@example.org/Sent"? The address and what
 * follows it (empty: the account itself) point into the name; neither is checked. */
#define SHARED_PREFIX "Shared/"
bool shared_name_split(struct slice name, struct slice *address_r, struct slice *inner_r);
/* In any domain or none, with a +detail or without. */
bool address_is_postmaster(struct slice address);
bool address_is_abuse(struct slice address);

#endif
