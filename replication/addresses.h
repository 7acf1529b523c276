/* Where the other members are, apart from the member list: the operator's overrides, and DIR/node/addresses, which has the last
 * known IP addresses of their host names. Any thread. */
#ifndef REPLICATION_ADDRESSES_H
#define REPLICATION_ADDRESSES_H

#include "base/buf.h"
#include "base/err.h"

struct resolver_answer;

/* Takes the next NAME=ADDRESS from the value of [peer] addresses. False at the end. */
bool peer_override_next(struct slice *overrides, struct slice *name_r, struct slice *address_r);
/* The address at which to connect to a member: its override, or else `recorded`. overrides may be NULL. */
struct slice peer_address(const char *overrides, struct slice name, struct slice recorded);

/* Gives the file's addresses to the resolver (io/resolver.h). What is missing or damaged is skipped. */
void peer_addresses_load(const char *data_dir);
/* Appends a host to the text of a new file. */
void peer_addresses_add(struct buf *text, const char *host, const struct resolver_answer *known);
/* Replaces the file durably. */
int peer_addresses_save(const char *data_dir, struct slice text, struct err_detail *e);

#endif
