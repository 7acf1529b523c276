#include "node/transport/senders/colleague_names.h"

#include "base/clock.h"
#include "base/lru.h"
#include "node/identity/auth/account_kind.h"
#include "node/transport/senders/name_forms.h"
#include "protocol/admin/display_name.h"
#include "store/user_addresses.h"

enum {
    CACHE_BYTES = 128 << 20,
    STEP_USERS = 100,
    NAMESAKES_MAX = 4,              /* entries with one key */
    REBUILD_PAUSE_FACTOR = 100,     /* so that a long import costs at most 1 % of a core for each domain */
    AGE_MAX_US = 300 * 1000 * 1000, /* for users who come with a snapshot or a moved domain */
};

struct entry {
    uint64_t key; /* the lowest bit is replaced by is_partial */
    uint64_t account;
};

struct table {
    _Atomic unsigned refs;
    _Atomic bool is_complete; /* and immutable. Until then, the rest belongs to whoever has the lock */
    pthread_mutex_t lock;
    struct entry *entries; /* open addressing; account 0 is a free one */
    size_t capacity, count;
    uint64_t index; /* of the first view that was read */
    int64_t build_us, completed_us;
    struct buf cursor; /* the last address that was read */
    unsigned user_n;
};

struct colleague_names {
    struct lru tables;
};

static void *table_ref(void *value)
{
    struct table *t = value;
    t->refs++;
    return t;
}

static void table_unref(void *value)
{
    struct table *t = value;
    if (--t->refs > 0)
        return;
    pthread_mutex_destroy(&t->lock);
    buf_close(&t->cursor);
    mem_free(t->entries);
    mem_free(t);
}

struct colleague_names *colleague_names_new(void)
{
    static const struct lru_values values = {table_ref, table_unref};
    struct colleague_names *names = mem_zalloc(sizeof *names);
    lru_init(&names->tables, (struct lru_config){.values = &values, .weight_max = CACHE_BYTES});
    return names;
}

void colleague_names_free(struct colleague_names **names)
{
    if (*names)
        lru_close(&(*names)->tables);
    mem_free(PTR_TAKE(*names));
}

/* ---- building ---- */

static size_t slot_of(const struct table *t, uint64_t key)
{
    return (size_t)(((key | 1) * 0x9e3779b97f4a7c15) >> 32) & (t->capacity - 1);
}

static void entry_insert(struct table *t, struct entry e)
{
    size_t at = slot_of(t, e.key);
    for (unsigned namesakes = 0; t->entries[at].account; at = (at + 1) & (t->capacity - 1))
        if (t->entries[at].key == e.key && (t->entries[at].account == e.account || ++namesakes == NAMESAKES_MAX))
            return;
    t->entries[at] = e;
    t->count++;
}

static void table_grow(struct table *t)
{
    struct entry *old = t->entries;
    const size_t old_n = t->capacity;
    t->capacity = old_n ? 2 * old_n : 16;
    t->entries = mem_zalloc(t->capacity * sizeof *t->entries);
    t->count = 0;
    for (size_t i = 0; i < old_n; i++)
        if (old[i].account)
            entry_insert(t, old[i]);
    mem_free(old);
}

struct visit {
    struct table *table;
    struct store_view *view;
    uint64_t account;
    unsigned user_n;
};

static bool form_insert(void *arg, uint64_t key, bool is_partial)
{
    struct visit *v = arg;
    if (v->table->count * 3 >= v->table->capacity * 2)
        table_grow(v->table);
    entry_insert(v->table, (struct entry){(key & ~(uint64_t)1) | is_partial, v->account});
    return true;
}

static bool user_insert(void *arg, struct slice address, uint64_t account)
{
    struct visit *v = arg;
    struct slice name;
    v->account = account;
    if (store_attribute_get(v->view, owner_account(account), SLICE_LITERAL(DISPLAY_NAME_ATTRIBUTE), &name) == 0)
        name_forms_each(name, form_insert, v);
    if (++v->user_n == STEP_USERS)
        buf_append_slice(&v->table->cursor, address);
    return v->user_n < STEP_USERS;
}

static void build_step(struct table *t, struct store_view *view, struct slice domain)
{
    struct visit v = {.table = t, .view = view};
    struct buf after = t->cursor;
    const int64_t begun_us = clock_steady_us();
    t->cursor = (struct buf){0};
    store_user_address_each(view, domain, buf_slice(&after), user_insert, &v);
    buf_close(&after);
    t->user_n += v.user_n;
    t->completed_us = clock_steady_us();
    t->build_us += t->completed_us - begun_us;
    t->is_complete = v.user_n < STEP_USERS || t->user_n >= COLLEAGUE_NAMES_MAX;
}

static bool is_outdated(const struct table *t, struct store_view *v)
{
    if (!t->is_complete)
        return false;
    const int64_t age_us = clock_steady_us() - t->completed_us;
    return age_us > AGE_MAX_US ||
           (store_users_changed_index(v) > t->index && age_us > REBUILD_PAUSE_FACTOR * t->build_us);
}

/* Returns a reference. */
static struct table *table_get(struct colleague_names *names, struct store_view *v, struct slice domain)
{
    const struct sum128 name = checksum128(domain);
    const struct lru_key key = lru_key_of(name.lo, name.hi, 0, 0);
    struct table *t = lru_get(&names->tables, key, NULL);
    if (!t || is_outdated(t, v)) {
        if (t)
            table_unref(t);
        t = table_ref(mem_zalloc(sizeof *t));
        t->index = store_view_index(v);
        pthread_mutex_init(&t->lock, NULL);
        table_grow(t);
    }
    if (!t->is_complete && pthread_mutex_trylock(&t->lock) == 0) {
        if (!t->is_complete)
            build_step(t, v, domain);
        lru_set(&names->tables, key, t, sizeof *t + t->capacity * sizeof *t->entries);
        pthread_mutex_unlock(&t->lock);
    }
    return t;
}

/* ---- searching ---- */

static bool run_find(void *arg, uint64_t key, bool is_partial)
{
    struct visit *v = arg;
    const struct table *t = v->table;
    struct store_account user;
    for (size_t at = slot_of(t, key); t->entries[at].account && !v->account; at = (at + 1) & (t->capacity - 1)) {
        const struct entry e = t->entries[at];
        if ((e.key | 1) == (key | 1) && !(is_partial && (e.key & 1)) &&
            store_account_get(v->view, e.account, &user) == 0 && account_kind_get(v->view, e.account) == KIND_USER)
            v->account = e.account;
    }
    return !v->account;
}

int colleague_names_find(struct colleague_names *names, struct store_view *v, struct slice domain, struct slice shown,
                         uint64_t *account_r)
{
    struct visit search = {.table = table_get(names, v, domain), .view = v};
    const bool is_complete = search.table->is_complete;
    if (is_complete && search.table->count > 0)
        name_runs_each(shown, run_find, &search);
    table_unref(search.table);
    *account_r = search.account;
    return is_complete ? 0 : ERR_BUSY;
}
