/* The first users in a sort order (top-k selection), for `user list --sort`. Users are added in the order of their addresses, but
 * read in batches in the order of their ids, which is how the store keeps them. Memory is bounded by the batch size. A ranking is
 * used by one thread at a time. */
#ifndef NODE_ADMIN_USER_RANKING_H
#define NODE_ADMIN_USER_RANKING_H

#include "node/admin/accounts/user_filter.h"

struct user_ranking;

/* order: a choice of --sort. Equal users stay in the order in which they were added. The filter is borrowed. */
struct user_ranking *user_ranking_new(const char *order, bool reverse, size_t limit, const struct user_filter *filter);
/* *r may be NULL. */
void user_ranking_free(struct user_ranking **r);

/* False: the batch is full. Read all of it before adding more. */
bool user_ranking_add(struct user_ranking *r, uint64_t account);
/* Reads up to n users of the batch. True: some are left. */
bool user_ranking_read(struct user_ranking *r, struct store_user_cursor *c, size_t n);

/* Of the users that have been read: how many match the filter, and the account at a rank (from 0), or 0 if there is none. */
uint64_t user_ranking_total(const struct user_ranking *r);
uint64_t user_ranking_get(const struct user_ranking *r, size_t rank);

#endif
