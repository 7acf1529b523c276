#include "store/apply/checkpoints.h"

#include "base/clock.h"
#include "base/wait.h"

enum { TRIES = 1000, PAGES_MAX = 2048 };

struct checkpoints {
    struct checkpoint *file;
    struct store_view *view; /* the last one's: keeps its pages from being written over */
    pthread_t thread;
    pthread_mutex_t lock;
    pthread_cond_t wake;
    bool stop;              /* lock */
    _Atomic uint64_t pages; /* written since the last checkpoint began */
    _Atomic uint64_t index;
};

/* A commit that comes between the view and the look at its meta page: only then another try. */
static int newest_make(struct checkpoints *c, struct store_env *env, struct store_view **v_r)
{
    int rc = ERR_STALE;
    for (unsigned i = 0; i < TRIES && rc == ERR_STALE; i++) {
        if ((rc = store_env_view(env, v_r)))
            return rc;
        if ((rc = checkpoint_make(c->file, *v_r)))
            store_view_close(v_r);
    }
    return rc;
}

static bool is_newest(const struct store_view *v)
{
    MDB_envinfo info;
    mdb_env_info(v->env->env, &info);
    return info.me_last_txnid == mdb_txn_id(v->txn);
}

static void step(struct checkpoints *c)
{
    struct store_env *env = c->view->env;
    struct store_view *v;
    int dead;
    (void)mdb_reader_check(env->env, &dead); /* a `maild check` that was killed would keep pages for ever */
    if (is_newest(c->view) || atomic_load(&env->is_damaged))
        return;
    int rc = newest_make(c, env, &v);
    if (rc == 0) {
        atomic_store(&c->index, v->index);
        store_view_close(&c->view);
        c->view = v;
    } else if (rc != ERR_STALE && rc != ERR_NOSPACE && rc != ERR_BUSY) {
        store_env_damaged(env, "written data could not be synced to disk");
    }
}

static void *run(void *arg)
{
    struct checkpoints *c = arg;
    pthread_setname_np(pthread_self(), "checkpoints");
    pthread_mutex_lock(&c->lock);
    while (!c->stop) {
        int64_t until = clock_steady_ms() + 1000;
        while (!c->stop && atomic_load(&c->pages) < PAGES_MAX && wait_until(&c->wake, &c->lock, until))
            continue;
        atomic_store(&c->pages, 0);
        pthread_mutex_unlock(&c->lock);
        step(c);
        pthread_mutex_lock(&c->lock);
    }
    pthread_mutex_unlock(&c->lock);
    return NULL;
}

int checkpoints_start(struct store_env *env, struct checkpoint **file, struct checkpoints **c_r)
{
    struct store_view *v;
    int rc = store_env_view(env, &v);
    if (rc)
        return rc;
    struct checkpoints *c = mem_zalloc(sizeof *c);
    c->view = v;
    c->file = PTR_TAKE(*file);
    atomic_init(&c->index, v->index);
    pthread_mutex_init(&c->lock, NULL);
    wait_init(&c->wake);
    ENSURE(pthread_create(&c->thread, NULL, run, c) == 0);
    *c_r = c;
    return 0;
}

void checkpoints_stop(struct checkpoints **cp, bool last)
{
    struct checkpoints *c = PTR_TAKE(*cp);
    if (!c)
        return;
    pthread_mutex_lock(&c->lock);
    c->stop = true;
    pthread_cond_signal(&c->wake);
    pthread_mutex_unlock(&c->lock);
    pthread_join(c->thread, NULL);
    if (last)
        step(c);
    store_view_close(&c->view);
    checkpoint_close(&c->file);
    pthread_mutex_destroy(&c->lock);
    pthread_cond_destroy(&c->wake);
    mem_free(c);
}

void checkpoints_written(struct checkpoints *c, unsigned pages)
{
    if (atomic_fetch_add(&c->pages, pages) + pages < PAGES_MAX)
        return;
    pthread_mutex_lock(&c->lock);
    pthread_cond_signal(&c->wake);
    pthread_mutex_unlock(&c->lock);
}

uint64_t checkpoints_index(const struct checkpoints *c)
{
    return atomic_load(&c->index);
}
