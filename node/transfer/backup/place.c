#include "node/transfer/backup/place.h"

#include "base/clock.h"
#include "base/json.h"
#include "node/core/backup/bucket_state.h"
#include "node/transfer/backup/encryption.h"
#include "node/transfer/backup/records.h"

enum { ANNOUNCE_AFTER_MS = 10 * 1000, ANNOUNCE_EVERY_MS = 5 * 60 * 1000, ANNOUNCED_MS = 3 * ANNOUNCE_EVERY_MS };

static bool reading_step(void *arg, const struct backup_progress *progress)
{
    struct node_place *p = arg;
    if (clock_steady_ms() >= p->announce_ms && p->services->replication) {
        const int64_t until_ms = replication_trusted_ms(p->services->replication) + ANNOUNCED_MS;
        json_auto_t *record = json_pack("{s:I}", "until_ms", (json_int_t)until_ms);
        backup_record_set(p->services, BACKUP_READING, record, NULL);
        p->announce_ms = clock_steady_ms() + ANNOUNCE_EVERY_MS;
    }
    return p->watch.step(p->watch.arg, progress);
}

bool node_place_is_read(const struct services *s)
{
    json_auto_t *record = s->replication ? backup_record_get(s, BACKUP_READING) : NULL;
    const int64_t left_ms = record ? json_get_int(record, "until_ms") - replication_trusted_ms(s->replication) : 0;
    return left_ms > 0 && left_ms <= ANNOUNCED_MS;
}

void node_place_directory(struct services *s, const char *dir, const struct backup_watch *watch, struct node_place *p_r)
{
    *p_r = (struct node_place){.place.dir = dir,
                               .reading = {p_r, reading_step},
                               .services = s,
                               .watch = *watch,
                               .announce_ms = clock_steady_ms() + ANNOUNCE_AFTER_MS};
    if (s->storage) {
        p_r->place.key = backup_directory_key;
        p_r->place.key_arg = s;
    }
}

static void waiting(void *arg)
{
    const struct node_place *p = arg;
    p->watch.step(p->watch.arg, &(struct backup_progress){.what = "waiting for the bucket, which is overloaded"});
}

int node_place_bucket(struct services *s, struct slice stored, const _Atomic bool *canceled,
                      const struct backup_watch *watch, struct node_place *p_r, struct err_detail *e)
{
    struct storage_config config;
    node_place_directory(s, NULL, watch, p_r);
    if (stored.n == 0)
        return err_set(e, ERR_NOTFOUND, "no backup bucket is configured: see mailctl backup set --help");
    const int rc = storage_config_decode(stored, s->replication, &config, e);
    if (rc)
        return rc;
    p_r->s3 = s3_new(&config, &(struct s3_options){
                                  .canceled = canceled, .patience_ms = S3_PATIENCE_MS, .waiting = waiting, .arg = p_r});
    p_r->place.bucket = s3_bucket(p_r->s3);
    storage_config_close(&config);
    return 0;
}

int node_place_open(struct services *s, const char *dir, const _Atomic bool *canceled, const struct backup_watch *watch,
                    struct node_place *p_r, struct err_detail *e)
{
    AUTO(bucket_state) st = {};
    node_place_directory(s, dir, watch, p_r);
    if (dir)
        return 0;
    int rc = bucket_state_read(s, &st, e);
    if (rc == 0)
        rc = node_place_bucket(s, buf_slice(&st.bucket), canceled, watch, p_r, e);
    return rc;
}

void node_place_close(struct node_place *p)
{
    s3_free(&p->s3);
}
