/* protocol/backend_sieve.h for tests of the ManageSieve session. It has room for one script, and one write at a time. A write
 * is queued in the fake backend as FAKE_COMPUTE, and can be held or failed as such. */
#ifndef SUPPORT_FAKE_SCRIPTS_H
#define SUPPORT_FAKE_SCRIPTS_H

#include "protocol/backend_mailbox.h"
#include "protocol/backend_sieve.h"

/* All zero is an empty one. */
struct fake_scripts {
    struct backend_sieve_ops ops; /* first */
    int write_status;             /* if not 0, writes end with it and have no effect */
    struct buf name;              /* empty: there is no script */
    struct buf text;
    bool active;
    struct backend_compute carrier;
};

void fake_scripts_attach(struct fake_scripts *f, struct backend *b);
void fake_scripts_close(struct fake_scripts *f);

#endif
