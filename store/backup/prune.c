/* The removal of old restore points at the start and the end of a run. */
#include "store/backup/retention.h"
#include "store/backup/run.h"

#include <time.h>

int64_t point_time_ms(const char *name)
{
    struct tm tm = {0};
    return strptime(name, POINT_NAME, &tm) ? (int64_t)timegm(&tm) * 1000 : 0;
}

/* Otherwise an older point may have the last copy of a message. */
static bool is_sound(const struct run *r, const char *name)
{
    struct manifest m = {0};
    const bool sound =
        backup_manifest(&r->folder, name, &m, NULL) == 0 && m.lost == 0 && !inventory_affects(&r->inventory, name, &m);
    manifest_close(&m);
    return sound;
}

void run_prune(struct run *r)
{
    const struct backup_source *s = r->s;
    size_t n;
    char *names = backup_names(&r->folder, &n, NULL);
    if (n > 1 && is_sound(r, names + (n - 1) * BACKUP_NAME) && (!s->may_prune || s->may_prune(s->arg))) {
        int64_t *times_ms = mem_alloc(n * sizeof *times_ms);
        bool *keep = mem_alloc(n * sizeof *keep);
        for (size_t i = 0; i < n; i++)
            times_ms[i] = point_time_ms(names + i * BACKUP_NAME);
        /* While points of frequent runs remain, the newest `keep` would reach back only hours. */
        const bool thin = s->retention.interval_ms && (s->retention.frequent || times_ms[0] < r->inventory.frequent_ms);
        retention_choose(&s->retention, thin, times_ms, n, keep);
        for (size_t i = 0; i < n; i++)
            r->result->removed += !keep[i] && folder_drop(&r->folder.points, names + i * BACKUP_NAME, NULL) == 0;
        mem_free(keep);
        mem_free(times_ms);
    }
    mem_free(names);
}

void run_points_count(struct run *r)
{
    struct backup_result *result = r->result;
    size_t n;
    char *names = backup_names(&r->folder, &n, NULL);
    result->points = (unsigned)n;
    for (size_t i = 0; i < n; i++) {
        const char *name = names + i * BACKUP_NAME;
        struct manifest m = {0};
        backup_manifest(&r->folder, name, &m, NULL);
        result->damaged_points += inventory_affects(&r->inventory, name, &m);
        if (m.cold && (result->refers_since_ms == 0 || (int64_t)m.time_ms < result->refers_since_ms))
            result->refers_since_ms = (int64_t)m.time_ms;
        manifest_close(&m);
    }
    mem_free(names);
}
