/* What users say of messages by moving them into Junk and out of it, until the filter has learnt it. In memory alone, and of one
 * size: LESSONS_MAX wait, and the oldest makes room. A message is there once, with the last word on it. Of one user so many
 * count a day, so nobody teaches the filter of all by himself. Any thread, for a moment. */
#ifndef NODE_INBOUND_FILTER_LESSONS_H
#define NODE_INBOUND_FILTER_LESSONS_H

#include "base/hash.h"

#include <stdbool.h>

enum { LESSONS_MAX = 4096, LESSONS_A_DAY = 200, LESSON_TRIES = 10 };

struct lesson {
    struct body_hash hash;
    uint64_t account; /* who says so */
    bool junk;
    uint8_t tries; /* that failed */
};

struct lessons;
struct lessons *lessons_new(void);
void lessons_free(struct lessons **l);
/* False: something is not learnt, for good: this, as its user has said enough today, or the oldest. */
bool lessons_add(struct lessons *l, const struct lesson *lesson, int64_t now_ms);
bool lessons_take(struct lessons *l, struct lesson *out); /* the oldest; false: there is none */
/* It could not be learnt: it is tried again after the others, unless there is a newer word. False: not any more. */
bool lessons_return(struct lessons *l, struct lesson *lesson);

#endif
