#include "node/core/runtime/known_table.h"

#include "base/auto.h"

/* Each part is a table of its own, so that none is locked or grows for long: by a name's first octet, then a place by
 * the next ones, or one of those behind it. */
enum { PLACES = 16, PART_MIN = 16 };

struct entry {
    uint8_t name[KNOWN_NAME_N];
    uint32_t until; /* 0: empty */
};
struct part {
    pthread_mutex_t lock;
    struct entry *entries;
    uint32_t size; /* a power of two */
};
struct known_table {
    struct part part[KNOWN_PARTS];
};

struct known_table *known_table_new(void)
{
    struct known_table *t = mem_zalloc(sizeof *t);
    for (unsigned i = 0; i < KNOWN_PARTS; i++) {
        pthread_mutex_init(&t->part[i].lock, NULL);
        t->part[i].size = PART_MIN;
        t->part[i].entries = mem_zalloc(PART_MIN * sizeof(struct entry));
    }
    return t;
}

void known_table_free(struct known_table **t)
{
    for (unsigned i = 0; *t && i < KNOWN_PARTS; i++) {
        struct part *p = &(*t)->part[i];
        mem_wipe(p->entries, p->size * sizeof p->entries[0]);
        mem_free(p->entries);
        pthread_mutex_destroy(&p->lock);
    }
    mem_free(PTR_TAKE(*t));
}

/* The name's own entry, or the one that it may take: an empty one, or what ends first. */
static struct entry *place(const struct part *p, const uint8_t *name)
{
    uint32_t at = get_le32(name + 1);
    struct entry *best = NULL;
    for (uint32_t i = 0; i < PLACES; i++) {
        struct entry *e = &p->entries[(at + i) & (p->size - 1)];
        if (e->until && memcmp(e->name, name, KNOWN_NAME_N) == 0)
            return e;
        if (!best || e->until < best->until)
            best = e;
    }
    return best;
}

static void grow(struct part *p, uint32_t now)
{
    struct part old = *p;
    p->size *= 2;
    p->entries = mem_zalloc(p->size * sizeof p->entries[0]);
    for (uint32_t i = 0; i < old.size; i++)
        if (old.entries[i].until > now)
            *place(p, old.entries[i].name) = old.entries[i];
    mem_free(old.entries);
}

uint32_t known_table_get(struct known_table *t, const uint8_t name[KNOWN_NAME_N], uint32_t now)
{
    struct part *p = &t->part[name[0]];
    AUTO_LOCK(&p->lock);
    const struct entry *e = place(p, name);
    return e->until > now && memcmp(e->name, name, KNOWN_NAME_N) == 0 ? e->until : 0;
}

void known_table_put(struct known_table *t, const uint8_t name[KNOWN_NAME_N], uint32_t until, uint32_t now)
{
    struct part *p = &t->part[name[0]];
    AUTO_LOCK(&p->lock);
    struct entry *e = place(p, name);
    bool same = e->until && memcmp(e->name, name, KNOWN_NAME_N) == 0;
    while (!same && e->until > now && p->size < KNOWN_PART_MAX) {
        grow(p, now);
        e = place(p, name);
    }
    if (!same || until > e->until)
        e->until = until;
    memcpy(e->name, name, KNOWN_NAME_N);
}

void known_table_write(struct known_table *t, unsigned part, uint32_t now, struct buf *out)
{
    struct part *p = &t->part[part];
    AUTO_LOCK(&p->lock);
    for (uint32_t i = 0; i < p->size; i++) {
        const struct entry *e = &p->entries[i];
        if (e->until <= now)
            continue;
        buf_append(out, e->name, KNOWN_NAME_N);
        buf_put_u32(out, e->until - now);
    }
}
