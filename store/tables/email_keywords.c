#include "store/tables/email_keywords.h"

static const struct {
    const char *name;
    uint32_t flag;
} flags[] = {{"$answered", COPY_ANSWERED}, {"$draft", COPY_DRAFT}, {"$flagged", COPY_FLAGGED}, {"$seen", COPY_SEEN}};
enum { FLAGS = sizeof flags / sizeof *flags };

static uint32_t flag_of(struct slice name)
{
    for (unsigned i = 0; i < FLAGS; i++)
        if (slice_ieq(name, slice_str(flags[i].name)))
            return flags[i].flag;
    return 0;
}

static bool is_before(struct slice a, struct slice b)
{
    for (size_t i = 0; i < a.n && i < b.n; i++)
        if (ascii_lower(a.p[i]) != ascii_lower(b.p[i]))
            return ascii_lower(a.p[i]) < ascii_lower(b.p[i]);
    return a.n < b.n;
}

static bool name_set(struct email_keywords *k, struct slice name, bool on)
{
    unsigned at = 0;
    for (unsigned high = k->n; at < high;) {
        unsigned middle = (at + high) / 2;
        if (is_before(k->names[middle], name))
            at = middle + 1;
        else
            high = middle;
    }
    if (on == (at < k->n && slice_ieq(k->names[at], name)))
        return false;
    if (!on) {
        memmove(k->names + at, k->names + at + 1, (--k->n - at) * sizeof *k->names);
        return true;
    }
    if (k->n == k->capacity) {
        struct slice *old = k->names;
        k->capacity = k->capacity ? 2 * k->capacity : 8;
        k->names = arena_alloc(k->arena, k->capacity * sizeof *old);
        if (old)
            memcpy(k->names, old, k->n * sizeof *old);
    }
    memmove(k->names + at + 1, k->names + at, (k->n++ - at) * sizeof *k->names);
    k->names[at] = arena_copy(k->arena, name);
    return true;
}

void email_keywords_merge(struct email_keywords *k, const struct store_message *m, const struct keyword_table *table)
{
    uint32_t seen = m->flags & (k->copies++ ? k->flags : COPY_SEEN) & COPY_SEEN;
    k->flags = ((k->flags | m->flags) & (COPY_ANSWERED | COPY_DRAFT | COPY_FLAGGED)) | seen;
    KEYWORD_SET_EACH(slot, &m->keywords) {
        /* An IMAP keyword "$Seen" is not the flag \Seen. */
        if (slot < table->n && k->n < KEYWORDS_MAX && !flag_of(keyword_table_name(table, slot)))
            name_set(k, keyword_table_name(table, slot), true);
    }
}

bool email_keywords_set(struct email_keywords *k, struct slice name, bool on)
{
    uint32_t flag = flag_of(name);
    k->flags = on ? k->flags | flag : k->flags & ~flag;
    return !flag && name_set(k, name, on);
}

struct slice *email_keywords_list(struct email_keywords *k, unsigned *n_r)
{
    for (unsigned i = 0; i < k->n; i++)
        k->names[i] = arena_lower(k->arena, k->names[i]);
    for (unsigned i = 0; i < FLAGS; i++)
        if (k->flags & flags[i].flag)
            name_set(k, slice_str(flags[i].name), true);
    *n_r = k->n;
    return k->names;
}
