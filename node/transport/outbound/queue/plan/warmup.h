/* Addresses that others do not know yet begin with little mail, and more each day (setting queue.warmup): who sends much at once from
 * nowhere is taken for a spammer. Pure. Lines end in a line feed or ";":
 *
 *   NAME YYYY-MM-DD [FIRST]     NAME: a node's hostname, or an address that queue.pools or a route's source= names. From that day on FIRST
 *                               messages (200) may go out from there, half as many more each day, and after WARMUP_DAYS all there are */
#ifndef NODE_OUTBOUND_QUEUE_PLAN_WARMUP_H
#define NODE_OUTBOUND_QUEUE_PLAN_WARMUP_H

#include "base/err.h"
#include "base/slice.h"

enum { WARMUPS_MAX = 32, WARMUP_FIRST = 200, WARMUP_DAYS = 30, WARMUP_NAME_MAX = 255 };

struct warmups {
    struct warmup {
        char name[WARMUP_NAME_MAX + 1]; /* lower case */
        int64_t begins_ms;
        unsigned first;
    } all[WARMUPS_MAX];
    unsigned n;
};

/* 0, or ERR_INVALID with what to write instead. */
int warmups_parse(struct slice text, struct warmups *w_r, struct err_detail *e);
/* Messages that may go out from there on that day; 0: all there are. */
unsigned warmup_today(const struct warmups *w, const char *name, int64_t now_ms);

#endif
