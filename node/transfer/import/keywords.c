#include "node/transfer/import/keywords.h"

#include "base/keyword_lookup.h"

size_t import_keywords_known(struct store *s, uint64_t mailbox, char **names, size_t n)
{
    AUTO_ARENA arena = {};
    struct keyword_lookup lookup = {.arena = &arena};
    AUTO_VIEW v = nullptr;
    struct store_mailbox m;
    size_t known = 0;
    if (store_view_open(s, &v))
        return 0;
    if (store_mailbox_get(v, mailbox, &m) == 0)
        keyword_lookup_init(&lookup, &arena, &m.keywords);
    for (size_t i = 0; i < n; i++)
        if (keyword_lookup_find(&lookup, slice_str(names[i])) < KEYWORDS_MAX)
            names[known++] = names[i];
    return known;
}
