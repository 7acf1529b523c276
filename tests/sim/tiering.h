/* Tiering in the simulation (plan.tiering): bucket.c is the faulty bucket, client_tiering.c runs the production engine
 * on every node and plays the operator, and check_tiering.c judges. */
#ifndef SIM_TIERING_H
#define SIM_TIERING_H

#include "store/cold.h"
#include "tests/sim/script.h"

enum { TIERING_AGAIN_PPM = 300000, TIERING_AGAIN_BODIES = 12, TIERING_LATE_MS = 2500 };

/* ---- bucket.c ---- */
extern const struct cold_access bucket_faulty; /* while sessions run */
/* What the bucket really holds, or NULL. Takes no time. */
const struct bytes *bucket_object(const char *name);
/* Was the body in any pack that was sent to the bucket? */
bool bucket_was_sent(const struct body_hash *hash);

/* ---- client_tiering.c ---- */
void client_tiering_run(void *arg); /* arg is the node */

/* ---- check_tiering.c ---- */
/* Every cold body of the view is intact in the bucket. */
void check_cold_bodies(struct store_view *v);
/* Is it cold by this store? Then it has been checked. */
bool check_is_cold(struct store *s, const struct body_hash *hash);

#endif
