/* Dormant references: what the sweep (store/removal.h) has taken out of places for a removed alias, from STORE_FORMAT_DORMANT on.
 * Any thread.
 *
 * They have no effect. They return when the alias gets one of its former targets within DORMANT_DAYS. A user counts by account,
 * so under a new address too, and a new user with the old address does not. An alias that the removal has emptied gets a record
 * of its own, and its references return with its target.
 *
 * The record is an attribute of the alias's domain, so it follows a rename and goes with the domain. It does not move to another
 * cluster, because it names places outside the domain.
 *
 * The record of a removed user (store/removed_users.h) is an attribute of the account, and returns or ends with it.
 *
 * A place that loses an entry gets a stamp, an attribute of its owner. A command that replaces the place's value removes the stamp,
 * and one that edits the value keeps it. A reference returns only to a place that still has the stamp that it recorded. */
#ifndef STORE_DORMANT_H
#define STORE_DORMANT_H

#include "base/buf.h"
#include "base/mem.h"
#include "store/address_places.h"

enum { STORE_FORMAT_DORMANT = 6, DORMANT_DAYS = 90 };

#define DORMANT_PREFIX "dormant"
#define DORMANT_ATTRIBUTE "dormant/" /* and the local part */
#define DORMANT_USER_ATTRIBUTE "dormant-references"
#define DORMANT_STAMP_ATTRIBUTE "dormant-stamp/" /* and place_id */

/* The numbers are stored. */
enum dormant_state { DORMANT_COLLECTING = 1, DORMANT_WAITING, DORMANT_RETURNING };

/* Stored in this order. */
struct dormant {
    uint8_t state;
    bool truncated; /* more references were removed than fit into an attribute */
    int64_t removed_ms;
    struct slice former;     /* a u64 for each key of a former target */
    struct slice references; /* for dormant_reference_next */
};

/* Stored in this order. In `owner.name` and `address`, the alias's own domain is stored as empty. */
struct dormant_reference {
    const struct address_place *place;
    struct attribute_owner owner;
    uint64_t stamp;
    struct slice address; /* as the place spelled it */
    /* The rest of a line, the value of a sender entry, the network in relay.networks, or a byte of FORWARD_ bits. */
    struct slice detail;
};
enum { FORWARD_KEEP = 1, FORWARD_BY_USER = 2 };

static inline struct slice place_id(const struct address_place *p)
{
    return slice_str(p->name ? p->name : p->kind);
}
static inline bool dormant_has_expired(const struct dormant *d, int64_t now_ms)
{
    return d->state == DORMANT_WAITING && now_ms - d->removed_ms > (int64_t)DORMANT_DAYS * 24 * 3600 * 1000;
}

void dormant_write(struct buf *b, const struct dormant *d);
bool dormant_read(struct slice value, struct dormant *d_r);
/* domain: the alias's primary domain. */
void dormant_reference_write(struct buf *b, struct dormant_reference r, struct slice domain);
/* Takes one off *rest. Its names are in the arena, and its detail in *rest. False: there are no more. */
bool dormant_reference_next(struct arena *a, struct slice *rest, struct slice domain, struct dormant_reference *r_r);

/* The record of a canonical address, valid until the view closes. False: there is none, or it has expired. */
bool store_dormant_get(struct store_view *v, struct slice address, int64_t now_ms, struct dormant *d_r);
bool store_dormant_had_target(struct store_view *v, struct slice address, const struct dormant *d, struct slice target);
/* Does the reference's place still have its stamp? */
bool store_dormant_has_place(struct store_view *v, const struct dormant_reference *r);

#endif
