/* Writes revocation lists (store/revocations.h). Applier thread, inside a batch. Below STORE_FORMAT_SAFE_DEFAULTS these functions do
 * nothing. They write to the map, so what the caller has read from it becomes invalid. */
#ifndef STORE_APPLY_REVOCATION_STATE_H
#define STORE_APPLY_REVOCATION_STATE_H

#include "store/apply/state.h"
#include "store/attributes.h"
#include "store/revocations.h"

/* One grant of the owner has ended, and another is given. Each digest may be 0 for none. */
void revocation_record(struct store *s, struct attribute_owner owner, uint64_t ended, uint64_t given);
/* Call these before the change is made. */
void revocation_of_attribute(struct store *s, struct attribute_owner owner, struct slice name, struct slice value);
void revocation_of_password(struct store *s, const struct account *a, struct slice hash, bool is_rehash);
void revocation_of_user(struct store *s, const struct account *a);
/* A removed address has been taken out of a place. referrer: as for grant_digest_of_referrer. */
void revocation_of_reference(struct store *s, struct slice address, struct slice referrer);

/* These append the digests of what the account has granted or is a member of, and write nothing. op_share.c, op_script.c */
void shares_grants(struct store *s, uint64_t account, struct buf *digests);
void scripts_grants(struct store *s, uint64_t account, struct buf *digests);

#endif
