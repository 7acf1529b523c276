/* Counts a store's read transactions. */
#ifndef TEST_SUPPORT_VIEWS_H
#define TEST_SUPPORT_VIEWS_H

struct store;

/* Those that are open on any thread. */
unsigned open_views(struct store *s);

#endif
