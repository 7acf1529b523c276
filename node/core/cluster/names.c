#include "node/core/cluster/names.h"

#include "base/auto.h"
#include "base/err.h"
#include "node/core/runtime/services.h"

/* A message between nodes: a head, then {name, u32 seconds left} each. */
enum {
    ENTRY_N = KNOWN_NAME_N + 4,
    NEWS_MAX = 256 * 1024, /* bytes between two ticks; the rest is told when it is renewed */
    PIECE_MIN = 64 * 1024, /* of all there is, a tick: a million in half a minute */
    QUIET_MS = 10 * 1000,  /* the head is told that often, whatever else there is */
};
_Static_assert(NAMES_HEAD_MAX + PIECE_MIN + KNOWN_PART_MAX * ENTRY_N <= REPLICATION_TELL_MAX, "a piece fits");
_Static_assert(NAMES_HEAD_MAX + NEWS_MAX <= REPLICATION_TELL_MAX, "what is new fits");

struct catch_up {
    uint64_t member;
    unsigned part; /* the next one to tell */
};
struct names {
    uint32_t keep_s, fresh_s;
    struct known_table *table;
    pthread_mutex_t lock; /* of what follows */
    struct buf news;
    struct catch_up behind[REPLICATION_MEMBERS_MAX];
    unsigned behind_n;
    int64_t told_ms;
};

struct names *names_new(uint32_t keep_s, uint32_t fresh_s)
{
    struct names *n = mem_zalloc(sizeof *n);
    n->keep_s = keep_s;
    n->fresh_s = fresh_s;
    n->table = known_table_new();
    pthread_mutex_init(&n->lock, NULL);
    return n;
}

void names_free(struct names **n)
{
    if (*n) {
        known_table_free(&(*n)->table);
        buf_close(&(*n)->news);
        pthread_mutex_destroy(&(*n)->lock);
    }
    mem_free(PTR_TAKE(*n));
}

static uint32_t seconds(int64_t ms)
{
    return (uint32_t)(ms / 1000);
}

bool names_has(struct names *n, const uint8_t name[KNOWN_NAME_N], int64_t now_ms)
{
    return known_table_get(n->table, name, seconds(now_ms)) != 0;
}

int64_t names_age_s(struct names *n, const uint8_t name[KNOWN_NAME_N], int64_t now_ms)
{
    uint32_t until = known_table_get(n->table, name, seconds(now_ms));
    return until ? (int64_t)seconds(now_ms) + n->keep_s - until : -1;
}

void names_add(struct names *n, const uint8_t name[KNOWN_NAME_N], int64_t now_ms)
{
    names_add_for(n, name, n->keep_s, now_ms);
}

void names_add_for(struct names *n, const uint8_t name[KNOWN_NAME_N], uint32_t keep_s, int64_t now_ms)
{
    uint32_t now = seconds(now_ms);
    if (keep_s > n->keep_s)
        keep_s = n->keep_s;
    if (keep_s == 0 || known_table_get(n->table, name, now) > now + n->fresh_s)
        return;
    known_table_put(n->table, name, now + keep_s, now);
    AUTO_LOCK(&n->lock);
    if (buf_len(&n->news) + ENTRY_N <= NEWS_MAX) {
        buf_append(&n->news, name, KNOWN_NAME_N);
        buf_put_u32(&n->news, keep_s);
    }
}

/* ---- between nodes ---- */

void names_told(struct names *n, struct slice bytes, int64_t now_ms)
{
    struct reader in = {.in = bytes};
    while (in.in.n > 0 && !in.failed) {
        struct slice name = read_exact(&in, KNOWN_NAME_N);
        uint32_t left = read_u32(&in);
        if (!in.failed && left <= n->keep_s)
            known_table_put(n->table, name.p, seconds(now_ms) + left, seconds(now_ms));
    }
}

void names_member_up(struct names *n, uint64_t member)
{
    AUTO_LOCK(&n->lock);
    unsigned i = 0;
    while (i < n->behind_n && n->behind[i].member != member)
        i++;
    if (i < REPLICATION_MEMBERS_MAX) {
        n->behind[i] = (struct catch_up){.member = member};
        n->behind_n += i == n->behind_n;
    }
}

/* The next piece for the last one in the list, which leaves it when it has all. Returns who that is, or 0. */
static uint64_t piece_write(struct names *n, int64_t now_ms, struct buf *out)
{
    uint64_t member = 0;
    AUTO_LOCK(&n->lock);
    if (n->behind_n > 0) {
        struct catch_up *c = &n->behind[n->behind_n - 1];
        member = c->member;
        for (size_t start = buf_len(out); c->part < KNOWN_PARTS && buf_len(out) - start < PIECE_MIN; c->part++)
            known_table_write(n->table, c->part, seconds(now_ms), out);
        n->behind_n -= c->part == KNOWN_PARTS;
    }
    return member;
}

static bool news_write(struct names *n, int64_t now_ms, struct buf *out)
{
    AUTO_LOCK(&n->lock);
    bool any = buf_len(&n->news) > 0 || now_ms - n->told_ms >= QUIET_MS;
    if (any) {
        buf_append_slice(out, buf_slice(&n->news));
        buf_clear(&n->news);
        n->told_ms = now_ms;
    }
    return any;
}

void names_tick(struct names *n, int64_t now_ms, struct slice head, tell_function *tell, void *arg)
{
    AUTO_BUF out = {};
    ENSURE(head.n <= NAMES_HEAD_MAX);
    buf_append_slice(&out, head);
    if (news_write(n, now_ms, &out))
        tell(arg, 0, buf_slice(&out));
    buf_truncate(&out, head.n);
    uint64_t behind = piece_write(n, now_ms, &out);
    if (behind)
        tell(arg, behind, buf_slice(&out));
}
