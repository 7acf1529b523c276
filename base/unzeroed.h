/* Release builds zero every automatic variable. UNZEROED exempts a large buffer on a frequent path, whose user writes each byte before
 * reading it. */
#ifndef BASE_UNZEROED_H
#define BASE_UNZEROED_H

#define UNZEROED __attribute__((uninitialized))

#endif
