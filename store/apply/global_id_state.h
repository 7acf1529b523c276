/* Gives objects that arrive from another cluster their global ids (store/global_id.h). Applier thread, inside a batch. */
#ifndef STORE_APPLY_GLOBAL_ID_STATE_H
#define STORE_APPLY_GLOBAL_ID_STATE_H

#include "store/apply/state.h"
#include "store/tables/global_id_schema.h"

static const uint64_t LOCAL_ID_END = (uint64_t)1 << 53; /* store/apply/renew.c */

/* False: an account has this global id or, below format 7, one that is yet to be created here would get it. */
bool id_account_is_free(struct store *s, uint64_t global);
/* The local id for a new account. It skips those whose global id belongs to an account that has arrived. */
uint64_t id_account_assign(struct store *s);
/* origin: id_origin of the account in the other cluster. */
void id_account_bind(struct store *s, uint64_t account, uint64_t global, uint64_t origin);
/* Idempotent. The object replaces any other of its account and kind that had this global id. */
void id_bind(struct store *s, enum id_kind kind, uint64_t account, uint64_t local, uint64_t global);
/* Inverts these bits of the account's dav_history. */
void id_history_change(struct store *s, uint64_t account, uint64_t bits);
/* As account_part.purge. */
bool id_purge(struct store *s, uint64_t account, unsigned *left);

#endif
