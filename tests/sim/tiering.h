/* Tiering in the simulation (plan.tiering): bucket.c is the faulty bucket, client_tiering.c runs the production engine
 * on every node and plays the operator, and check_tiering.c judges. */
#ifndef SIM_TIERING_H
#define SIM_TIERING_H

#include "store/cold.h"
#include "tests/sim/script.h"

enum { TIERING_AGAIN_PPM = 300000, TIERING_AGAIN_BODIES = 12, TIERING_LATE_MS = 2500 };
enum { CLAIM_GRACE_MS = 3 * 3600 * 1000 };

/* ---- bucket.c ---- */
extern const struct cold_access bucket_faulty; /* while sessions run */
/* What the bucket really holds, or NULL. Takes no time. */
const struct bytes *bucket_object(const char *name);
/* A write of another cluster. Takes no time, and does not fail. */
void bucket_object_set(const char *name, struct slice data);
/* From now on the bucket can be listed, and a listing may be hours old. */
void bucket_listing_enable(void);
/* Was the body in any pack that was sent to the bucket? */
bool bucket_was_sent(const struct body_hash *hash);

/* ---- client_tiering.c ---- */
void client_tiering_run(void *arg); /* arg is the node */

/* ---- other_cluster.c (plan.claims) ---- */
/* It begins from the first current view that has cold mail. */
void other_cluster_restore(struct store_view *v);
bool other_cluster_exists(void);
/* Makes its write, if one is due. Called before the bucket serves a request. */
void other_cluster_turn(void);
void other_cluster_check_removal(const char *name);
/* Lets time pass in steps of up to 35 minutes, while sessions run. */
void other_cluster_clock_run(void *arg);

/* ---- check_tiering.c ---- */
/* Every cold body of the view is intact in the bucket. */
void check_cold_bodies(struct store_view *v);
/* Is it cold by this store? Then it has been checked. */
bool check_is_cold(struct store *s, const struct body_hash *hash);

#endif
