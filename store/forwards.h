/* A search, in bounded steps, for forwards: aliases with a target in a remote domain. Any thread. */
#ifndef STORE_FORWARDS_H
#define STORE_FORWARDS_H

#include "store/store.h"

/* Where the search resumes. All zero is the start. */
struct store_forward_search {
    size_t key_n;
    uint8_t key[512];
};

/* Examines about `steps` addresses and targets, and continues with the first address after the last. True: found a forward, and the
 * next call starts with it. */
bool store_forward_find(struct store_view *v, struct store_forward_search *search, unsigned steps);

#endif
