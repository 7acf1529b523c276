/* The format from which the defaults of 0.9.0 apply that can lock a user out or refuse mail. They begin on all nodes at once, with
 * `mailctl upgrade finalize`, which first lists whom they affect (node/admin/upgrade/affected.h). */
#ifndef STORE_SAFE_DEFAULTS_H
#define STORE_SAFE_DEFAULTS_H

#include <stdint.h>

constexpr uint32_t STORE_FORMAT_SAFE_DEFAULTS = 8;

#endif
