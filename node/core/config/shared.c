#include "node/core/config/shared.h"

#include "node/core/config/internal.h"
#include "node/core/config/keys.h"

#include <string.h>

struct selection {
    struct buf *out;
    unsigned section_line; /* of the last entry that was written */
};

/* Whole sections, the attachment converter, and each key whose difference would be a problem. */
static bool is_shared(const char *section, const char *name)
{
    if (strcmp(section, "http") == 0 || strcmp(section, "filter") == 0 || strcmp(section, "balancer") == 0 ||
        strcmp(name, "attachment_text") == 0 || slice_istarts(slice_str(section), SLICE_LITERAL("listener")))
        return true;
    const struct config_key *key = config_key_find(section, name);
    return key && (key->agreement == AGREE_EQUAL || key->agreement == AGREE_LIMIT);
}

static void entry_write(void *arg, const struct config_entry *entry)
{
    struct selection *s = arg;
    if (!entry->name || !is_shared(entry->section, entry->name))
        return;
    if (entry->section_line != s->section_line)
        buf_printf(s->out, "\n[%s]\n", entry->section);
    s->section_line = entry->section_line;
    buf_printf(s->out, "%s = %s\n", entry->name, entry->value);
}

void config_shared_write(const struct config *c, struct buf *out)
{
    struct config *fresh = NULL; /* config_read reports its problems there */
    if (c->clients && config_load(c->path, &fresh, NULL) == 0)
        (void)config_read(fresh, entry_write, &(struct selection){.out = out});
    if (fresh)
        config_free(&fresh);
}
