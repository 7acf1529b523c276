#include "base/split.h"
#include "replication/identity/internal.h"

#include "base/hash.h"
#include "base/mem.h"

#include <inttypes.h>

struct roster_member *roster_find(struct roster *r, uint64_t id)
{
    for (unsigned i = 0; i < r->n; i++)
        if (r->members[i].id == id)
            return &r->members[i];
    return NULL;
}

bool roster_add(struct roster *r, uint64_t id, struct slice address, struct slice pins)
{
    struct roster_member *m = &r->members[r->n];
    if (r->n == ROSTER_MAX || pins.n == 0 || pins.n % STORE_PIN_N || pins.n > sizeof m->pins ||
        address.n >= sizeof m->address || roster_find(r, id))
        return false;
    *m = (struct roster_member){.id = id, .pin_n = (unsigned)(pins.n / STORE_PIN_N)};
    memcpy(m->address, address.p, address.n);
    memcpy(m->pins, pins.p, pins.n);
    r->n++;
    return true;
}

static bool member_same(const struct roster_member *a, const struct roster_member *b)
{
    return a->id == b->id && a->pin_n == b->pin_n && strcmp(a->address, b->address) == 0 &&
           memcmp(a->pins, b->pins, a->pin_n * sizeof a->pins[0]) == 0;
}

bool roster_same(const struct roster *a, const struct roster *b)
{
    bool same = a->n == b->n;
    for (unsigned i = 0; i < a->n && same; i++)
        same = member_same(&a->members[i], &b->members[i]);
    return same;
}

/* ---- as text ---- */

void roster_write(const struct roster *r, struct buf *out)
{
    size_t start = buf_len(out);
    buf_printf(out, "roster 1 %" PRIu64 "\n", r->index);
    for (unsigned i = 0; i < r->n; i++) {
        const struct roster_member *m = &r->members[i];
        buf_printf(out, "member %" PRIu64 " %s", m->id, m->address);
        for (unsigned k = 0; k < m->pin_n; k++) {
            char hex[2 * STORE_PIN_N + 1];
            hex_encode(slice_make(m->pins[k].sha256, STORE_PIN_N), hex);
            buf_printf(out, " %s", hex);
        }
        buf_append_byte(out, '\n');
    }
    uint64_t sum = checksum64(slice_from(buf_slice(out), start));
    buf_printf(out, "checksum %016" PRIx64 "\n", sum);
}

static bool member_read(struct slice line, struct roster *r)
{
    uint8_t pins[STORE_PINS_MAX * STORE_PIN_N];
    uint64_t id;
    size_t n = 0;
    if (!slice_eq(split_next(&line, ' '), SLICE_LITERAL("member")) ||
        slice_u64(split_next(&line, ' '), UINT64_MAX, &id) != 0)
        return false;
    struct slice address = split_next(&line, ' ');
    for (; line.n; n += STORE_PIN_N) {
        struct slice hex = split_next(&line, ' ');
        if (n == sizeof pins || hex.n != 2 * STORE_PIN_N || hex_decode(hex, pins + n, STORE_PIN_N) != 0)
            return false;
    }
    return id != 0 && roster_add(r, id, address, slice_make(pins, n));
}

int roster_read(struct slice text, struct roster *r_r)
{
    enum { SUM_LINE = 9 + 16 + 1 };
    uint64_t sum, format;
    *r_r = (struct roster){0};
    if (text.n > ROSTER_TEXT_MAX || text.n <= SUM_LINE)
        return ERR_CORRUPT;
    struct slice covered = slice_first(text, text.n - SUM_LINE), last = slice_from(text, covered.n);
    if (!slice_eq(slice_first(last, 9), SLICE_LITERAL("checksum ")) || last.p[SUM_LINE - 1] != '\n' ||
        !identity_hex_read(slice_first(slice_from(last, 9), 16), &sum) || sum != checksum64(covered))
        return ERR_CORRUPT;
    struct slice head = slice_first(covered, slice_find(covered, '\n')), rest = slice_from(covered, head.n + 1);
    if (!slice_eq(split_next(&head, ' '), SLICE_LITERAL("roster")) ||
        slice_u64(split_next(&head, ' '), 1, &format) != 0 || format != 1 ||
        slice_u64(head, UINT64_MAX, &r_r->index) != 0)
        return ERR_CORRUPT;
    while (rest.n) {
        struct slice line = slice_first(rest, slice_find(rest, '\n'));
        if (!member_read(line, r_r))
            return ERR_CORRUPT;
        rest = slice_from(rest, line.n + 1);
    }
    return 0;
}

/* ---- what holds ---- */

struct trust *trust_new(void)
{
    struct trust *t = mem_zalloc(sizeof *t);
    pthread_mutex_init(&t->lock, NULL);
    return t;
}

void trust_free(struct trust **t)
{
    if (*t) {
        identity_pair_drop(*t);
        pthread_mutex_destroy(&(*t)->lock);
    }
    mem_free(PTR_TAKE(*t));
}

void trust_set(struct trust *t, const struct roster *r)
{
    pthread_mutex_lock(&t->lock);
    t->roster = *r;
    pthread_mutex_unlock(&t->lock);
}

void trust_get(struct trust *t, struct roster *r_r)
{
    pthread_mutex_lock(&t->lock);
    *r_r = t->roster;
    pthread_mutex_unlock(&t->lock);
}

void trust_lost_set(struct trust *t, const struct roster *r)
{
    pthread_mutex_lock(&t->lock);
    t->lost = *r;
    pthread_mutex_unlock(&t->lock);
}

void trust_lost_get(struct trust *t, struct roster *r_r)
{
    pthread_mutex_lock(&t->lock);
    *r_r = t->lost;
    pthread_mutex_unlock(&t->lock);
}

static uint64_t owner(struct trust *t, const struct roster *among, const struct pin *p)
{
    uint64_t id = 0;
    pthread_mutex_lock(&t->lock);
    for (unsigned i = 0; i < among->n && id == 0; i++)
        for (unsigned k = 0; k < among->members[i].pin_n; k++)
            if (memcmp(&among->members[i].pins[k], p, sizeof *p) == 0)
                id = among->members[i].id;
    pthread_mutex_unlock(&t->lock);
    return id;
}

uint64_t trust_member(struct trust *t, const struct pin *p)
{
    return owner(t, &t->roster, p);
}

uint64_t trust_lost(struct trust *t, const struct pin *p)
{
    return owner(t, &t->lost, p);
}

bool trust_has(struct trust *t, uint64_t id)
{
    pthread_mutex_lock(&t->lock);
    bool found = roster_find(&t->roster, id) != NULL;
    pthread_mutex_unlock(&t->lock);
    return found;
}

void trust_invited_set(struct trust *t, bool (*invited)(void *arg, struct slice name, struct invitation *i_r),
                       void *arg)
{
    t->invited = invited;
    t->invited_arg = arg;
}
