#include "node/transfer/backup/directory_run.h"

#include "base/json.h"
#include "base/log.h"
#include "node/core/backup/age.h"

#include <limits.h>
#include <unistd.h>

enum { POLL_US = 50 * 1000 };

static bool is_inside(const char *folder, const char *parent)
{
    char a[PATH_MAX], b[PATH_MAX];
    return realpath(folder, a) && realpath(parent, b) && strncmp(a, b, strlen(b)) == 0 && strchr("/", a[strlen(b)]);
}

static int run(struct services *s, const struct backup_destination *d, struct backup_order o, struct job *job,
               struct backup_result *r, bool *is_recorded_r, struct err_detail *e)
{
    const struct backup_start start = backup_start_read(s);
    json_t *known = backup_directory_get(s, d);
    o.verify_all |= json_get_bool(known, "suspect");
    o.last_point = json_get_string(known, "point");
    const int rc = backup_out(s, &o, &job->watch, r, e);
    json_decref(known);
    if (rc)
        return rc;
    log_event(LOG_INFO, "backup written", LOG_S("folder", d->folder), LOG_S("point", r->name),
              LOG_U("messages", r->bodies), LOG_U("new", r->added), LOG_U("bytes", r->added_bytes),
              LOG_U("lost", r->lost));
    json_t *details = start.modseq
                          ? json_pack("{s:I, s:b, s:b, s:b}", "pairings", (json_int_t)start.pairings, "no_keys",
                                      o.no_keys, "encrypted", r->encrypted, "in_data", is_inside(d->folder, o.data))
                          : NULL;
    backup_run_record(s, d, r, o.full, details);
    json_decref(details);
    *is_recorded_r = r->lost || !s->replication || backup_age_reset(s, &start, e) == 0;
    return 0;
}

/* The run that a pairing has started must not make the timer's or an operator's fail on the directory's lock. */
int directory_run(struct services *s, const struct backup_destination *d, struct backup_order o, struct job *job,
                  struct backup_result *r, bool *is_recorded_r, struct err_detail *e)
{
    static _Atomic bool is_running;
    for (; atomic_exchange(&is_running, true); usleep(POLL_US))
        if (atomic_load(&job->stop))
            return err_set(e, ERR_CANCELED, "the backup was stopped");
    const int rc = run(s, d, o, job, r, is_recorded_r, e);
    atomic_store(&is_running, false);
    return rc;
}
