/* Reads the DMARC and TLS reports in some accounts' mailboxes into a summary, in short steps. It changes nothing, not even
 * flags. The steps read from disk, so they belong on a compute pool; one thread at a time. */
#ifndef NODE_DOMAIN_REPORT_SCAN_H
#define NODE_DOMAIN_REPORT_SCAN_H

#include "node/core/runtime/services.h"
#include "protocol/report/summary.h"

enum { REPORT_SCAN_ACCOUNTS_MAX = 1000, REPORT_SCAN_MESSAGE_MAX = 10 * 1024 * 1024 };

struct report_scan {
    /* Set by the caller, in a zeroed struct. */
    struct services *services;
    struct report_query query;
    struct report_summary *summary; /* borrowed */
    uint64_t accounts[REPORT_SCAN_ACCOUNTS_MAX];
    unsigned account_n;

    uint64_t messages, bytes; /* of report mail that was read */
    /* After REPORT_SCAN_FETCH the caller gets this body from a peer, and sets `fetched` unless that fails. */
    struct body_hash missing;
    struct bytes *fetched; /* owned by the scan */

    /* Private. */
    unsigned account_at;
    struct buf mailboxes; /* IDs, u64 each, that are left in the current account */
    uint32_t last_uid;    /* done in the first of them */
    bool fetch_tried;
};

enum report_scan_state { REPORT_SCAN_MORE, REPORT_SCAN_FETCH, REPORT_SCAN_DONE };
enum { REPORT_SCAN_NO_PARSER = ERR_CLOSED }; /* the parser process is not available */
/* Looks at a few hundred messages, and reads at most one. Returns a state, REPORT_SCAN_NO_PARSER, or a negative error of the
 * metadata store. */
int report_scan_step(struct report_scan *s);
void report_scan_close(struct report_scan *s);

#endif
