/* A data type "Todo" in memory, behind all frames of protocol/jmap, for unit tests and the fuzzer. */
#ifndef TESTS_UNIT_PROTOCOL_SUPPORT_JMAP_H
#define TESTS_UNIT_PROTOCOL_SUPPORT_JMAP_H

#include "protocol/jmap/request.h"

/* Starts again with no records, in state "0". Ids are "t1", "t2" and so on; each change adds 1 to the state. */
void todos_reset(void);
void todos_free(void);
/* Runs a request. Returns the Response, or the problem details. Methods: Core/echo and the five of Todo. A todo with the title
 * "refuse" is refused, one with "fail" fails the call, and one with "race" is created together with another client's. */
json_t *todos_request(struct slice text);
/* How many batches the type has committed, and how many ids its queries have produced. */
extern unsigned todos_commits, todos_scanned;

#endif
