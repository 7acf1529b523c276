#include "protocol/admin/loss.h"

bool admin_loss_is_final(const struct admin_verb *verb, const json_t *args)
{
    const json_t *condition = verb->destroys_with ? json_object_get(args, verb->destroys_with) : json_true();
    return verb->destroys && verb->destroys[0] && !verb->undo && condition && !json_is_false(condition);
}

void admin_loss_write(const struct admin_verb *verb, const char *before, const char *after, struct buf *out)
{
    if (!verb->destroys || !verb->destroys[0])
        return;
    buf_printf(out, "%s%s", before, verb->destroys_with ? "With --" : "It");
    for (const char *c = verb->destroys_with; c && *c; c++)
        buf_append_byte(out, *c == '_' ? '-' : (uint8_t)*c);
    buf_printf(out, "%s deletes %s. ", verb->destroys_with ? ", it" : "", verb->destroys);
    if (verb->undo)
        buf_printf(out, "`mailctl %s` undoes that.%s", verb->undo, after);
    else
        buf_printf(out, "That cannot be undone.%s", after);
}
