#include "node/operations/maintenance/check.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/log_output.h"
#include "base/mem.h"
#include "node/operations/maintenance/suspect.h"
#include "node/transfer/offline/folder.h"
#include "node/core/runtime/memory.h"
#include "replication/condition.h"
#include "store/large.h"

#include <stdio.h>
#include <sys/stat.h>

enum { TELL_MS = 3000, RETRY_MS = 10 * 1000, NEVER_S = INT32_MAX };
/* So many crashes without a completed check may come from damage that the check has not reached yet. */
enum { CRASHES_MAX = 4 };

/* ---- at the start ---- */

struct progress {
    const char *what;
    int64_t told_ms;
};

static bool progress_step(void *arg, uint64_t pages, uint64_t total)
{
    struct progress *p = arg;
    int64_t now = clock_steady_ms();
    if (now - p->told_ms < TELL_MS)
        return true;
    p->told_ms = now;
    log_event(LOG_INFO, "reading for damage", LOG_S("what", p->what), LOG_U("pages", pages), LOG_U("of", total));
    return true;
}

static int check_at_start(const char *data, uint64_t check_max, bool *deferred_r, struct err_detail *e)
{
    struct err_detail found = {""};
    struct progress p = {"state", clock_steady_ms()};
    const struct store_watch w = {&p, progress_step};
    int rc = store_check_files_bounded(data, check_max, &w, deferred_r, &found);
    if (rc == 0)
        return 0;
    if (rc != ERR_CORRUPT)
        return err_set(e, rc, "cannot check the metadata store in %s: %s", data, found.text);
    log_event(LOG_ERROR, "the state is damaged: it is set aside and made anew", LOG_S("why", found.text),
              LOG_S("kept", "state.damaged"));
    log_flush(); /* no later start repeats this line */
    *deferred_r = false;
    return store_set_aside(data, e);
}

/* The last corrupt body index is kept, so only another file in its place is news. 0: there is none. */
static ino_t corrupt_index_inode(const char *data)
{
    char path[4200];
    struct stat st;
    snprintf(path, sizeof path, "%s/local/data.mdb.damaged", data);
    return stat(path, &st) == 0 ? st.st_ino : 0;
}

int check_and_open(const struct config *c, const struct store_options *so, const struct blob_options *bo,
                   struct store **s_r, struct blob_log **b_r, bool *deferred_r, bool *corrupt_r, struct err_detail *e)
{
    bool state_deferred = false, index_deferred = false;
    const ino_t corrupt_index = corrupt_index_inode(c->data);
    int rc = suspect_watch(c->data, e);
    if (rc)
        return rc;
    bool suspect = suspect_is_marked() || suspect_crashes() >= CRASHES_MAX;
    uint64_t check_max = suspect ? UINT64_MAX : c->start_check;
    if (suspect)
        log_event(LOG_WARN, "full integrity check before the start", LOG_S("why", "the last run crashed or failed"));
    store_memory_set(memory_available());
    rc = check_at_start(c->data, check_max, &state_deferred, e);
    if (rc == 0)
        rc = store_open(c->data, so, s_r, e);
    if (rc == 0)
        rc = blob_open_bounded(c->data, bo, check_max, b_r, &index_deferred, e);
    *deferred_r = state_deferred || index_deferred;
    *corrupt_r = store_is_aside(c->data) || corrupt_index_inode(c->data) != corrupt_index;
    if (rc == 0)
        suspect_clear();
    if (rc == 0 && !*deferred_r)
        suspect_crashes_clear();
    if (rc == 0 && *deferred_r)
        log_event(LOG_INFO, "integrity check deferred", LOG_U("start_check_mb", c->start_check >> 20),
                  LOG_U("crashes", suspect_crashes()));
    return rc;
}

/* ---- while the node runs ---- */

struct checker {
    void (*damaged)(void *arg, int status, const char *why);
    void *arg;
    struct background_job *job;
    _Atomic bool owed, at_index;
    _Atomic unsigned percent; /* of the file that is being checked */
};

static bool go_on(void *arg, uint64_t pages, uint64_t total)
{
    struct checker *c = arg;
    atomic_store(&c->percent, pages < total ? (unsigned)(pages * 100 / total) : 100);
    return !background_is_stopping(c->job);
}

/* Damage ends the process in here. */
static void judge(struct checker *c, int rc, const char *what, const struct err_detail *e)
{
    char why[640];
    snprintf(why, sizeof why, "%s: %s", what, e->text);
    if (rc == ERR_CORRUPT)
        c->damaged(c->arg, rc, why);
    else if (rc && rc != ERR_CANCELED)
        log_event(LOG_WARN, "not checked for damage", LOG_S("why", why));
}

static int check_all(struct background_job *job)
{
    struct checker *c = job->state;
    struct err_detail e = {""};
    const struct store_watch w = {c, go_on};
    int64_t began = clock_steady_ms();
    c->job = job;
    atomic_store(&c->at_index, false);
    int state = store_check(job->services->store, &w, &e);
    judge(c, state, "the metadata store is corrupt", &e);
    atomic_store(&c->at_index, true);
    int index = state == ERR_CANCELED ? state : blob_check(job->services->blobs, &w, &e);
    judge(c, index, "the body index is corrupt", &e);
    if (state == 0 && index == 0) {
        suspect_crashes_clear();
        atomic_store(&c->owed, false);
        log_event(LOG_INFO, "read for damage: none", LOG_I("ms", clock_steady_ms() - began));
    }
    if (checker_is_owed(c))
        job->rest_ms = RETRY_MS;
    else if (job->rest_ms == 0)
        job->rest_ms = NEVER_S * 1000LL;
    job->error = e;
    return state ? state : index;
}

bool checker_is_owed(const struct checker *c)
{
    return c && atomic_load(&c->owed);
}

void checker_problem(const struct checker *c, bool in_reserve, struct conditions *out)
{
    if (checker_is_owed(c))
        condition_add(out, CONDITION_INTEGRITY_CHECK, "it is checking its %s after a crash (%u%% done): %s",
                      atomic_load(&c->at_index) ? "body index" : "metadata store", atomic_load(&c->percent),
                      in_reserve ? "it stays out of service until the check ends or the cluster needs it"
                                 : "it is in service meanwhile, because the cluster needed it");
}

struct checker *checker_new(void (*damaged)(void *arg, int status, const char *why), void *arg)
{
    struct checker *c = mem_alloc(sizeof *c);
    *c = (struct checker){.damaged = damaged, .arg = arg, .owed = suspect_crashes() > 0};
    return c;
}

const struct background_calls checker_job = {.run = check_all, .close = background_state_free};

/* ---- maild check ---- */

static int say(int rc, int damaged_code, const char *what, const struct err_detail *e)
{
    if (rc == 0)
        printf("%s: intact\n", what);
    else if (rc == ERR_CORRUPT)
        printf("%s: corrupt: %s\n", what, e->text);
    else
        printf("%s: not checked: %s\n", what, e->text);
    fflush(stdout);
    return rc == 0 ? CHECK_WHOLE : rc == ERR_CORRUPT ? damaged_code : CHECK_FAILED;
}

static int bodies_check(const char *data, bool live)
{
    struct blob_audit a;
    struct err_detail e = {""};
    char where[64] = "";
    int rc = blob_audit(data, live, &a, &e);
    if (rc == 0 && a.unreadable)
        snprintf(where, sizeof where, " (the first in bodies/%08u.seg)", a.segment);
    if (rc == 0 && (a.missing || a.unreadable))
        rc = err_set(&e, ERR_CORRUPT, "of %llu, %llu are missing and %llu are unreadable%s",
                     (unsigned long long)a.bodies, (unsigned long long)a.missing, (unsigned long long)a.unreadable,
                     where);
    return say(rc, CHECK_BODIES_DAMAGED, "message bodies", &e);
}

int check_command(const struct config *c)
{
    bool live;
    struct err_detail e = {""};
    if (folder_lock(c->data, &live))
        return CHECK_FAILED;
    int state = say(store_check_files(c->data, live, NULL, &e), CHECK_STATE_DAMAGED, "metadata store", &e);
    int index = say(blob_check_files(c->data, live, NULL, &e), CHECK_INDEX_DAMAGED, "body index", &e);
    if (state == CHECK_WHOLE && index == CHECK_WHOLE)
        return bodies_check(c->data, live);
    return state == CHECK_STATE_DAMAGED || index == CHECK_WHOLE ? state : index;
}
