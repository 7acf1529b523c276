/* What an operation declares that it destroys (admin_verb.destroys), for its question, its help and its preview. Pure. */
#ifndef PROTOCOL_ADMIN_LOSS_H
#define PROTOCOL_ADMIN_LOSS_H

#include "protocol/admin/codec.h"

/* Whether the operation, with these arguments, can destroy something that no command brings back. */
[[nodiscard]] bool admin_loss_is_final(const struct admin_verb *verb, const json_t *args);
/* Appends what it destroys and how that is undone, between `before` and `after`. Appends nothing if it destroys nothing. */
void admin_loss_write(const struct admin_verb *verb, const char *before, const char *after, struct buf *out);

#endif
