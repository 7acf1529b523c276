/* How many reports about TLS go out in a day: a domain's record says who gets them, and nobody asks those. So one who has
 * thousands of names could have us write to strangers in thousands. Counted by who gets them, and by whom they are about, in places
 * that names share: a collision leaves out a report. Pure. */
#ifndef NODE_OUTBOUND_QUEUE_REPORT_BOUNDS_H
#define NODE_OUTBOUND_QUEUE_REPORT_BOUNDS_H

#include "base/slice.h"

enum {
    REPORTS_TO_MAX = 50,          /* to one domain: some gather reports for many others */
    REPORTS_ABOUT_MAX = 10,       /* about names below one that was registered */
    REPORTS_DMARC_ABOUT_MAX = 50, /* the same for DMARC reports */
    REPORT_BOUNDS_TABLE = 4096,
};

/* All zero. */
struct report_bounds {
    uint8_t to[REPORT_BOUNDS_TABLE], about[REPORT_BOUNDS_TABLE];
};
/* May the report about that domain go there, an address or a web server? It is counted then. */
bool report_bounds_take(struct report_bounds *b, struct slice about, struct slice to);
/* The same for a DMARC report. Its recipients have agreed in DNS, so they are not limited. */
bool report_bounds_take_dmarc(struct report_bounds *b, struct slice about);

#endif
