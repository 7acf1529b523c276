/* Which principal may run which operation on what. Each operation declares its rule (protocol/admin/access_rule.h); one that
 * declares none is denied to all but administrators. admin_run enforces them. Any thread. */
#ifndef NODE_ADMIN_ACCESS_H
#define NODE_ADMIN_ACCESS_H

#include "base/slice.h"
#include "node/identity/access/principal.h"
#include "protocol/admin/codec.h"

struct store;
struct store_view;
struct store_account;

/* May it run the operation with some arguments? */
bool access_may_run(const struct principal *p, const struct admin_verb *verb);
/* Is the operation refused to all but local principals? */
bool access_is_local_only(const struct admin_verb *verb);
/* Does the operation need principal.fresh? Without it, access_check returns ERR_STALE. */
bool access_is_sensitive(const struct admin_verb *verb);

/* Does the principal's role hold in this domain, or in the domain of this address? For handlers that filter lists. */
bool access_covers(const struct principal *p, struct slice address_or_domain);

/* The same, but a domain alias counts as its primary domain. */
bool access_reaches(struct store_view *v, const struct principal *p, struct slice address_or_domain);
/* The same for a record from that time: none from before the domain's present owner got the name. */
bool access_reached_at(struct store_view *v, const struct principal *p, struct slice address_or_domain,
                       int64_t time_ms);
/* May it learn whether the address exists? The same, and also in the domain of its own account. */
bool access_knows(struct store_view *v, const struct principal *p, struct slice address);
/* Must lists be filtered for it? */
static inline bool access_is_confined(const struct principal *p)
{
    return p->role != ROLE_ADMINISTRATOR && (p->confined || (p->role != ROLE_AUDITOR && p->role != ROLE_HELPDESK));
}
/* Is the account the principal's own, or a subordinate: one in its domains whose role, if it has one, is lower and holds in no
 * other domain? An administrator manages all accounts. */
bool access_manages(struct store_view *v, const struct principal *p, const struct store_account *account);
/* The subject of a legal hold is not told of it, unless that is an administrator. */
static inline bool access_sees_hold(const struct principal *p, uint64_t account)
{
    return p->role == ROLE_ADMINISTRATOR || account != p->account;
}

/* For admin_run. Returns 0, or an error with the reason in e; the reason never depends on what exists outside the principal's
 * domains. Replaces the arguments that it has checked with their canonical forms, so that the handler sees what was checked. If
 * the request is allowed only as one about the principal's own account, *p is reduced to the user role. Addresses among the
 * arguments get the normal form in which the store has them (node/core/runtime/address.h). `store` may be NULL for an administrator. */
int access_check(struct store *store, struct principal *p, const struct admin_request *request, struct err_detail *e);

/* The domains that a request concerns, for its audit record: a confined principal sees the record if there is at least one and it
 * reaches all of them. A name may be passed more than once. */
void access_request_domains(const struct principal *p, const struct admin_request *request, bool failed,
                            void (*each)(void *arg, struct slice domain), void *arg);

#endif
