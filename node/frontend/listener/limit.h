/* Counts of open connections by key: a client address (client_number) or an account. Any thread. */
#ifndef NODE_LISTENER_LIMIT_H
#define NODE_LISTENER_LIMIT_H

#include <stdbool.h>
#include <stdint.h>

struct conn_counts;

struct conn_counts *conn_counts_new(void);
void conn_counts_free(struct conn_counts **a);
/* Counts one more, unless that would make more than max (0: no limit). */
bool conn_counts_add(struct conn_counts *a, uint64_t client, unsigned max);
void conn_counts_remove(struct conn_counts *a, uint64_t client);

#endif
