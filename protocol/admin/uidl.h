/* The POP3 UIDLs of an old server, for imports and migration jobs. Pure. */
#ifndef PROTOCOL_ADMIN_UIDL_H
#define PROTOCOL_ADMIN_UIDL_H

#include "base/buf.h"

/* Dovecot's pop3_uidl_format: %u the UID, %v the UIDVALIDITY, %f the file's name; X and a width as in "%08Xu". False: there is
 * something else in it. */
bool uidl_expand(struct slice format, uint32_t uid, uint32_t uidvalidity, struct slice file, struct buf *out);

#endif
