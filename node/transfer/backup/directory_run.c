#include "node/transfer/backup/directory_run.h"

#include "base/json.h"
#include "base/log.h"
#include "node/core/backup/age.h"
#include "node/transfer/backup/encryption.h"

#include <limits.h>
#include <unistd.h>

enum { POLL_US = 50 * 1000 };

static bool is_inside(const char *folder, const char *parent)
{
    char a[PATH_MAX], b[PATH_MAX];
    return realpath(folder, a) && realpath(parent, b) && strncmp(a, b, strlen(b)) == 0 && strchr("/", a[strlen(b)]);
}

static void point_note(void *newest, const struct backup_point *p)
{
    if (p->cluster_id)
        *(struct backup_point *)newest = *p;
}

/* known: the directory's record, or NULL. */
static int order_complete(struct services *s, const json_t *known, struct backup_order *o, struct err_detail *e)
{
    struct backup_directory found;
    struct backup_point newest = {.has_keys = !json_get_bool(known, "no_keys")};
    struct replication_now now = {};
    int rc = backup_directory_read(o->place->dir, &found, e);
    if (rc || (rc = backup_encryption_choose(s, &found, o, e)) != 0)
        return rc;
    const bool converts = found.is_plain && o->encrypt;
    if (found.is_plain || found.is_encrypted) {
        (void)backup_points(o->place, point_note, &newest, NULL); /* the run reports what is wrong */
        o->no_keys |= !newest.has_keys;
    }
    if (converts)
        replication_now(s->replication, &now);
    if (converts && newest.cluster_id && newest.cluster_id != now.cluster_id)
        return err_set(e, ERR_CONFLICT, "%s contains backups of another cluster: specify a different directory",
                       o->place->dir);
    o->verify_all |= json_get_bool(known, "suspect");
    o->last_point = converts ? NULL : json_get_string(known, "point");
    return 0;
}

static int run(struct services *s, const struct backup_destination *d, struct backup_order *o, struct job *job,
               struct backup_result *r, bool *is_recorded_r, struct err_detail *e)
{
    const struct backup_start start = backup_start_read(s);
    struct backup_directory made;
    json_t *known = backup_directory_get(s, d);
    int rc = order_complete(s, known, o, e);
    rc = rc ? rc : backup_out(s, o, &job->watch, r, e);
    o->last_point = NULL;
    json_decref(known);
    if (rc == 0 && o->plain)
        rc = backup_directory_choose_plain(d->folder, e);
    if (rc || (rc = backup_directory_read(d->folder, &made, e)) != 0)
        return rc;
    log_event(LOG_INFO, "backup written", LOG_S("folder", d->folder), LOG_S("point", r->name),
              LOG_U("messages", r->bodies), LOG_U("new", r->added), LOG_U("bytes", r->added_bytes),
              LOG_U("lost", r->lost));
    json_t *details = start.modseq ? json_pack("{s:I, s:b, s:b, s:b, s:b, s:b}", "pairings", (json_int_t)start.pairings,
                                               "no_keys", o->no_keys, "encrypted", r->encrypted, "in_data",
                                               is_inside(d->folder, o->data), "plain_chosen", made.plain_is_chosen,
                                               "plain_left", r->encrypted && made.has_plain_points)
                                   : NULL;
    if (r->lost)
        json_object_set_new(details, "lost", json_integer((json_int_t)r->lost));
    backup_run_record(s, d, r, o->full, details);
    json_decref(details);
    *is_recorded_r = r->lost || !s->replication || backup_age_reset(s, &start, e) == 0;
    return 0;
}

/* The run that a pairing has started must not make the timer's or an operator's fail on the directory's lock. */
int directory_run(struct services *s, const struct backup_destination *d, struct backup_order *o, struct job *job,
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
