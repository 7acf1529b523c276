/* Addresses and domains as operators and clients write them, in the one form that the store knows: domains of other
 * scripts as A-labels (RFC 5890), which is also how servers that do not speak SMTPUTF8 write them. Done here and not in
 * the store, as tables of characters differ between versions of a library and the state machine must not. Any thread. */
#ifndef NODE_RUNTIME_ADDRESS_H
#define NODE_RUNTIME_ADDRESS_H

#include "base/slice.h"

enum { ADDRESS_TEXT_MAX = 640 };

/* An address, or a domain alone, NUL-terminated in out; cut at the end if it is longer. What is ASCII, or no domain
 * that has A-labels, stays as it is. Returns out. */
const char *address_ascii(struct slice in, char out[ADDRESS_TEXT_MAX]);

/* As address_ascii, with the local part in the normal form (NFC or NFD) in which a user or an alias has it. The store compares
 * bytes, and earlier releases stored names as they were typed, so an exact match comes first. An unknown or remote address keeps
 * its local part. `in` and `out` must not overlap. v may be NULL: nothing is looked up. */
struct store_view;
const char *address_to_find(struct store_view *v, struct slice in, char out[ADDRESS_TEXT_MAX]);
/* The same for a name that may be about to be stored: an unknown address in a local domain becomes NFC. */
const char *address_to_store(struct store_view *v, struct slice in, char out[ADDRESS_TEXT_MAX]);

#endif
