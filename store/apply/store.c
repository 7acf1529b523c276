#include "store/apply/checkpoints.h"
#include "base/probe_account.h"
#include "store/apply/email_state.h"
#include "store/apply/tracker.h"
#include "store/sieve.h"

/* The environment, referenced: import_swap may replace it at any time. */
static struct store_env *env_take(struct store *s)
{
    pthread_mutex_lock(&s->lock);
    struct store_env *env = store_env_ref(s->env);
    pthread_mutex_unlock(&s->lock);
    return env;
}

struct opened {
    struct store_env *env;
    struct store_position position;
    struct checkpoints *checkpoints;
};

static int position_load(struct store_env *env, struct store_position *p_r)
{
    struct store_view *v;
    int rc = store_env_view(env, &v);
    if (rc)
        return rc;
    struct slice value;
    struct position_record p = {0};
    struct state_record st = {.format = STORE_FORMAT_FIRST};
    if (view_get(v, TABLE_POSITION, key_position(), &value) && !record_position_read(value, &p))
        rc = ERR_CORRUPT;
    if (view_get(v, TABLE_STATE, key_state(), &value) && !record_state_read(value, &st))
        rc = ERR_CORRUPT;
    *p_r = (struct store_position){p.index, p.term, p.digest, st.format, st.time_ms};
    store_view_close(&v);
    return rc;
}

/* Commits sync nothing: checkpoints do. */
static int state_open(struct store *s, struct opened *o, struct err_detail *e)
{
    char *path = store_files_path(s->dir, "state");
    struct checkpoint *file = NULL;
    int rc = 0;
    if (s->options.no_sync)
        checkpoint_remove(path);
    else
        rc = checkpoint_open(path, &file, e);
    if (rc == 0)
        rc = store_env_open(path, &s->options, MDB_NOSYNC, &o->env, e);
    if (rc == 0 && (rc = position_load(o->env, &o->position)))
        err_set(e, rc, "%s: the metadata store's internal records are corrupt", path);
    if (rc == 0 && o->position.format > store_format_newest)
        rc = err_set(e, ERR_VERSION, "%s has format %u, but this version supports only formats up to %u", path,
                     o->position.format, store_format_newest);
    if (rc == 0 && !s->options.no_sync)
        rc = store_files_sync(s->dir, e);
    if (rc == 0 && file && (rc = checkpoints_start(o->env, &file, &o->checkpoints)))
        err_set(e, rc, "%s: cannot open a read transaction", path);
    if (rc)
        store_env_unref(&o->env);
    checkpoint_close(&file);
    mem_free(path);
    return rc;
}

static void state_take(struct store *s, const struct opened *o)
{
    pthread_mutex_lock(&s->lock);
    s->env = o->env;
    s->committed = o->position;
    pthread_mutex_unlock(&s->lock);
    s->checkpoints = o->checkpoints;
}

/* A power cut while LMDB makes its file can leave one that it will not open. So it is made aside, and becomes the state
 * when it is durable. */
static int state_make(const char *dir, const struct store_options *o, struct err_detail *e)
{
    if (store_files_has(dir, "state") || (o && o->no_sync))
        return 0;
    struct store_env *env = NULL;
    char *path = store_files_path(dir, "state.incoming");
    int rc = store_env_open(path, o, 0, &env, e);
    store_env_unref(&env);
    mem_free(path);
    if (rc == 0)
        rc = store_files_mark(dir, e);
    return rc ? rc : store_files_recover(dir, e);
}

int store_open(const char *dir, const struct store_options *o, struct store **s_r, struct err_detail *e)
{
    int rc = store_format_check(dir, e);
    if (rc || (rc = store_files_recover(dir, e)) ||
        (rc = store_format_note(dir, STORE_FORMAT_FIRST, !(o && o->no_sync), e)) || (rc = state_make(dir, o, e)))
        return rc;
    struct store *s = mem_zalloc(sizeof *s);
    s->dir = mem_strdup(dir);
    if (o)
        s->options = *o;
    s->expunge_records_max = EXPUNGE_RECORDS_MAX;
    s->sieve_keys_max = SIEVE_KEYS_MAX;
    s->recent_max = RECENT_MAX;
    s->messages_least = MESSAGES_LEAST;
    s->email_log_rows = EMAIL_LOG_ROWS;
    s->step = s->options.step ? s->options.step : STORE_STEP;
    pthread_mutex_init(&s->lock, NULL);
    s->tracker = tracker_new();
    list_init(&s->mailboxes);
    list_init(&s->accounts);
    list_init(&s->destinations);
    struct opened opened = {0};
    if ((rc = skips_load(s, e)) == 0)
        rc = state_open(s, &opened, e);
    state_take(s, &opened);
    if (rc)
        store_close(&s);
    else
        *s_r = s;
    return rc;
}

void store_close(struct store **sp)
{
    struct store *s = PTR_TAKE(*sp);
    if (!s)
        return;
    if (s->txn)
        store_batch_abort(s);
    checkpoints_stop(&s->checkpoints, true);
    store_env_unref(&s->env);
    arena_close(&s->batch_arena);
    arena_close(&s->command_arena);
    buf_close(&s->sum_scratch);
    buf_close(&s->value);
    buf_close(&s->result);
    buf_close(&s->applied);
    tracker_free(&s->tracker);
    mem_free(s->freed);
    pthread_mutex_destroy(&s->lock);
    mem_free(s->dir);
    mem_free(s);
}

void store_position(struct store *s, struct store_position *p_r)
{
    pthread_mutex_lock(&s->lock);
    *p_r = s->committed;
    pthread_mutex_unlock(&s->lock);
}

uint32_t store_format(struct store *s)
{
    struct store_position p;
    store_position(s, &p);
    return p.format;
}

void store_arrivals(const struct store *s, uint64_t *messages_r, uint64_t *bytes_r)
{
    *messages_r = atomic_load(&s->arrived);
    *bytes_r = atomic_load(&s->arrived_bytes);
}

bool store_batch_changes_cluster(const struct store *s)
{
    return s->cluster_changed;
}

uint64_t store_durable(const struct store *s)
{
    return s->checkpoints ? checkpoints_index(s->checkpoints) : s->committed.index;
}

int store_view_open(struct store *s, struct store_view **v_r)
{
    struct store_env *env = env_take(s);
    int rc = store_env_view(env, v_r);
    store_env_unref(&env);
    return rc;
}

/* Pages on LMDB's own list of free ones; each record is a count and so many page numbers. */
static uint64_t pages_free(MDB_txn *txn)
{
    uint64_t n = 0;
    MDB_cursor *c;
    MDB_val k, v;
    if (mdb_cursor_open(txn, 0, &c))
        return 0;
    for (int rc = mdb_cursor_get(c, &k, &v, MDB_FIRST); rc == 0; rc = mdb_cursor_get(c, &k, &v, MDB_NEXT)) {
        size_t count;
        memcpy(&count, v.mv_data, sizeof count);
        n += count;
    }
    mdb_cursor_close(c);
    return n;
}

void store_stats(struct store *s, struct store_stats *st_r)
{
    *st_r = (struct store_stats){0};
    AUTO_VIEW v = nullptr;
    if (store_view_open(s, &v))
        return;
    struct slice value;
    struct state_record st;
    if (view_get(v, TABLE_STATE, key_state(), &value) && record_state_read(value, &st)) {
        st_r->accounts = st.accounts;
        st_r->mailboxes = st.mailboxes;
        st_r->messages = st.messages;
        st_r->bodies = st.bodies;
        st_r->body_bytes = st.body_bytes;
    }
    struct store_account probe;
    if (store_account_get(v, PROBE_ACCOUNT, &probe) == 0) {
        st_r->accounts--;
        st_r->mailboxes--;
        st_r->messages -= probe.messages;
    }
    st_r->stopped_users = store_stopped_users(v);
    MDB_envinfo info;
    MDB_stat stat;
    mdb_env_info(v->env->env, &info);
    mdb_env_stat(v->env->env, &stat);
    uint64_t used = info.me_last_pgno + 1, free_pages = pages_free(v->txn);
    st_r->map = info.me_mapsize;
    st_r->allocated = used * stat.ms_psize;
    st_r->used = (used > free_pages ? used - free_pages : 0) * stat.ms_psize;
}

int store_import_reopen(struct store *s, struct err_detail *e)
{
    struct opened opened = {0};
    struct store_env *old = s->env;
    int rc = state_open(s, &opened, e);
    if (rc)
        return rc;
    checkpoints_stop(&s->checkpoints, false);
    state_take(s, &opened);
    store_env_unref(&old);
    return 0;
}
