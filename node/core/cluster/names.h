/* Short names that the members of a cluster keep together in memory: what one adds all have within a moment, and who comes up
 * hears all from each of the others. Whatever gets lost on the way is only missing there. Any thread. Times are of the steady
 * clock. */
#ifndef NODE_CLUSTER_NAMES_H
#define NODE_CLUSTER_NAMES_H

#include "node/core/runtime/known_table.h"
#include "node/core/cluster/tell.h"

#include <stdint.h>

enum { NAMES_HEAD_MAX = 1024 };

struct names;

/* A name lasts keep_s; added again with more than fresh_s left it is not told again. */
struct names *names_new(uint32_t keep_s, uint32_t fresh_s);
void names_free(struct names **n);
bool names_has(struct names *n, const uint8_t name[KNOWN_NAME_N], int64_t now_ms);
/* How long ago it was added, seconds; -1: it is not there. */
int64_t names_age_s(struct names *n, const uint8_t name[KNOWN_NAME_N], int64_t now_ms);
void names_add(struct names *n, const uint8_t name[KNOWN_NAME_N], int64_t now_ms);
/* For keep_s, if that is shorter than usual. */
void names_add_for(struct names *n, const uint8_t name[KNOWN_NAME_N], uint32_t keep_s, int64_t now_ms);

/* What another member told, behind its head. */
void names_told(struct names *n, struct slice bytes, int64_t now_ms);
/* That one has missed what there is. */
void names_member_up(struct names *n, uint64_t member);
/* To be called a few times a second: tells member (0: all others) what is new, and a piece of what it missed. Each message
 * begins with head, and is at most REPLICATION_TELL_MAX long; now and then one has nothing else. */
void names_tick(struct names *n, int64_t now_ms, struct slice head, tell_function *tell, void *arg);

#endif
