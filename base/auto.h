/* Types of local values that are released when their scope ends, like AUTO_BUF. Such a value must be initialized on every path that
 * leaves the scope, and a `goto` must not jump past its declaration. */
#ifndef BASE_AUTO_H
#define BASE_AUTO_H

/* A `struct TYPE` that TYPE_close releases: `AUTO(uid_set) uids = {};`. */
#define AUTO(type) __attribute__((cleanup(type##_close))) struct type
/* A buffer that is wiped (base/buf.h). */
#define AUTO_SECRET __attribute__((cleanup(buf_wipe))) struct buf
/* A reference to shared bytes, or nullptr (base/mem.h). */
#define AUTO_BYTES __attribute__((cleanup(bytes_unref))) struct bytes *

#endif
