/* Tiering inside the state machine (store/tiering.h). Applier thread. */
#ifndef STORE_APPLY_TIERING_STATE_H
#define STORE_APPLY_TIERING_STATE_H

#include "store/apply/state.h"
#include "store/tables/tiering_schema.h"

/* ---- locations.c: the records, and the totals that go with them ---- */
/* False if object storage was never configured. The slices are valid until the next write. */
bool tiering_get(struct store *s, struct store_tiering *t_r);
void tiering_put(struct store *s, const struct store_tiering *t);
bool pack_get(struct store *s, uint64_t id, struct store_pack *p_r);
void pack_put(struct store *s, const struct store_pack *p);
void pack_del(struct store *s, const struct store_pack *p);

bool location_get(struct store *s, uint64_t email_id, struct location_record *at_r);
/* For a body without a location. size: of the body. */
void location_add(struct store *s, uint64_t email_id, uint64_t size, const struct location_record *at);
/* False if it had none. */
bool location_remove(struct store *s, uint64_t email_id, uint64_t size, struct location_record *at_r);

/* The last reference to a body is gone: if it was cold, it lingers. */
void linger_begin(struct store *s, uint64_t email_id, const struct store_content *c);
/* A new content record: it is cold if its body lingers. */
void linger_end(struct store *s, uint64_t email_id, const struct store_content *c);

/* After a restore or a recovery. */
void tiering_renew(struct store *s);

/* ---- op_tiering.c ---- */
op_function op_tiering_set, op_pack_begin, op_pack_place, op_pack_delete, op_pack_upkeep, op_pack_owner, op_body_recall;

#endif
