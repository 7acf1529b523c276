/* `storage set` and `storage test`, on the command's thread. */
#include "node/admin/storage/storage.h"

#include "base/clock.h"
#include "base/json.h"
#include "node/core/cluster/sealed.h"
#include "node/mailbox/objectstore/probe.h"
#include "node/mailbox/objectstore/relocation.h"
#include "protocol/admin/result.h"

void storage_quirks_note(struct storage_command *c, const struct storage_config *config, const struct bucket_probe *p)
{
    if (p->ranges_ignored)
        storage_command_note(c,
                             "WARNING: the server ignores ranges, so reading one message downloads much of its pack.");
    if (storage_config_is_exposed(config))
        storage_command_note(c,
                             "WARNING: the endpoint uses plain HTTP. Mail stays encrypted, but anyone on the network "
                             "can replay requests or fake the bucket's answers. Prefer https.");
}

/* ---- storage test ---- */

static json_t *step_json(const struct bucket_probe_step *s)
{
    return json_pack("{s:s, s:s, s:I, s:s}", "step", s->name, "result", s->status ? "failed" : "ok", "ms",
                     (json_int_t)s->ms, "detail", s->detail.text);
}

static int packs_test(struct storage_command *c, const struct storage_config *config, uint64_t packs,
                      struct err_detail *e)
{
    struct s3 *s3 = s3_new(config, &(struct s3_options){.canceled = &c->job.canceled});
    struct relocation check = {
        .store = c->services->store, .bucket = s3_bucket(s3), .limit = UINT64_MAX, .checked = &c->packs_checked};
    c->packs_total = packs;
    const int rc = relocation_check(&check, e);
    relocation_close(&check);
    s3_free(&s3);
    if (rc == 0 && check.damaged)
        return err_set(
            e, ERR_CORRUPT,
            "the scrub has found damaged packs, and checks them again every hour: see mailctl storage status");
    return rc ? rc : err_set(e, 0, "all packs that are needed are there: %llu", (unsigned long long)c->packs_checked);
}

static bool steps_run(struct storage_command *c, const struct storage_config *config, uint64_t packs,
                      struct bucket_probe *probe_r, json_t *steps)
{
    const bool passed = bucket_probe_run(config, &c->job.canceled, probe_r, NULL) == 0;
    for (unsigned i = 0; i < probe_r->n; i++)
        json_array_append_new(steps, step_json(&probe_r->steps[i]));
    if (!passed || !json_get_bool(c->args, "packs"))
        return passed;
    struct bucket_probe_step step = {.name = "packs"};
    const int64_t began_ms = clock_steady_ms();
    step.status = packs_test(c, config, packs, &step.detail);
    step.ms = clock_steady_ms() - began_ms;
    json_array_append_new(steps, step_json(&step));
    return step.status == 0;
}

static int config_read(struct storage_command *c, struct storage_config *config_r, uint64_t *packs_r,
                       struct err_detail *e)
{
    AUTO_VIEW v = nullptr;
    struct store_tiering t;
    int rc = store_view_open(c->services->store, &v);
    if (rc)
        return err_set(e, rc, "cannot read the metadata store: %s", err_text(rc));
    store_tiering_get(v, &t);
    *packs_r = t.packs;
    return t.bucket.n ? storage_config_decode(t.bucket, c->services->replication, config_r, e)
                      : storage_command_no_bucket(c, e);
}

static int test_work(struct storage_command *c, struct err_detail *e)
{
    AUTO(storage_config) config = {};
    struct bucket_probe probe;
    uint64_t packs = 0;
    const int rc = config_read(c, &config, &packs, e);
    if (rc)
        return rc;
    json_t *steps = json_array();
    const bool passed = steps_run(c, &config, packs, &probe, steps);
    json_object_update_new(c->answer, json_pack("{s:s, s:s, s:s, s:b, s:b, s:o}", "endpoint", config.endpoint, "region",
                                                config.region, "bucket", config.bucket, "passed", passed,
                                                "ranges_ignored", probe.ranges_ignored, "steps", steps));
    storage_quirks_note(c, &config, &probe);
    storage_command_note(c, "No test can show the following, which the provider must guarantee:");
    storage_command_note(c, "- An acknowledged object survives a power failure. Garage and SeaweedFS do not fsync by "
                            "default: turn that on.");
    storage_command_note(c, "- Objects are replicated or erasure-coded. The bucket has the only copy of cold mail.");
    storage_command_note(c, "- No lifecycle rule expires objects or moves them to an archive storage class.");
    return 0;
}

/* ---- storage set ---- */

struct setup {
    struct storage_command *command;
    struct storage_config config;
    struct bucket_probe probe;
    struct s3 *s3;
    struct relocation relocation;
    bool enabled, key_created;

    /* Other clusters at the new place. */
    uint64_t lineage; /* this cluster's; 0: it has no previous place */
    unsigned others;
    int64_t others_ms; /* their last write, by the server's clock; 0: not known */
    struct err_detail others_error;
};

static void setup_reset(struct setup *s)
{
    relocation_close(&s->relocation);
    s3_free(&s->s3);
    storage_config_close(&s->config);
    *s = (struct setup){.command = s->command};
}

int storage_command_config(struct storage_command *c, struct slice stored, struct storage_config *config_r,
                           bool *moved_r, struct err_detail *e)
{
    AUTO(storage_config) before = {};
    /* Without the newest key, the stored secret would seem to be missing. */
    if (stored.n && !json_object_get(c->args, "password") && secret_key_await(c->services->replication, e))
        return ERR_UNAVAILABLE;
    /* A cluster that was restored without its keys cannot decrypt the secret, and must be given it again. */
    if (stored.n && storage_config_decode(stored, c->services->replication, &before, NULL))
        storage_config_decode(stored, NULL, &before, NULL);
    storage_config_copy(&before, config_r);
    if (json_object_get(c->args, "access_key"))
        mem_wipe(config_r->secret_key, sizeof config_r->secret_key);
    const int rc = storage_config_update(config_r, c->args, e);
    *moved_r = !storage_config_same_place(&before, config_r);
    if (rc)
        c->hint = "see: mailctl storage set --help";
    return rc;
}

static int packs_check(struct setup *s, const struct store_tiering *t, bool moved, struct err_detail *e)
{
    struct storage_command *c = s->command;
    s->s3 = s3_new(&s->config, &(struct s3_options){.canceled = &c->job.canceled});
    s->relocation = (struct relocation){.store = c->services->store,
                                        .bucket = s3_bucket(s->s3),
                                        .limit = moved ? UINT64_MAX : 1,
                                        .checked = &c->packs_checked};
    c->packs_checked = 0;
    c->packs_total = moved ? t->packs : 0;
    const int rc = relocation_check(&s->relocation, e);
    if (rc != ERR_NOTFOUND)
        return rc;
    c->hint = "nothing was changed. Copy all objects to the new place first, or bring the mail back with mailctl "
              "storage off";
    return ERR_CONFLICT;
}

/* An owner object that was copied from the previous place tells nothing about the new one. */
static void other_count(void *arg, const struct cold_owner *o)
{
    struct setup *s = arg;
    struct bucket *previous = storage_access(s->command->services->storage)->bucket;
    uint64_t token = 0;
    if (o->lineage == s->lineage)
        return;
    if (s->lineage && cold_owner_token(previous, o->lineage, &token, NULL) == 0 && token == o->token)
        return;
    s->others++;
    s->others_ms = o->modified_ms > s->others_ms ? o->modified_ms : s->others_ms;
}

static void others_find(struct setup *s, const struct store_tiering *t)
{
    struct err_detail why = {""};
    s->lineage = t->lineage;
    const int rc = cold_owners_each(s3_bucket(s->s3), other_count, s, &why);
    if (rc)
        err_set(&s->others_error, rc, "%s", why.text[0] ? why.text : err_text(rc));
}

static void others_note(const struct setup *s)
{
    char when[UTC_TEXT_SIZE];
    if (s->others)
        storage_command_note(
            s->command,
            "WARNING: another cluster uses this bucket and prefix, or did so earlier (last write: %s). "
            "While it runs, mailctl storage claim is refused. Give each cluster its own --prefix.",
            s->others_ms ? storage_time_text(s->others_ms, when) : "unknown");
    else if (s->others_error.text[0])
        storage_command_note(s->command, "WARNING: cannot check whether another cluster uses this prefix: %s",
                             s->others_error.text);
}

static int key_create(struct setup *s, struct buf *sealed, struct err_detail *e)
{
    struct storage_keys keys = {0};
    const int rc = storage_keys_add(&keys, e);
    storage_keys_seal(&keys, (struct slice){0}, s->command->services->replication, sealed);
    storage_keys_wipe(&keys);
    s->key_created = true;
    return rc;
}

static int set_edit(void *arg, struct storage_change *change, struct err_detail *e)
{
    struct setup *s = arg;
    struct storage_command *c = s->command;
    bool moved;
    setup_reset(s);
    int rc = storage_command_config(c, change->present.bucket, &s->config, &moved, e);
    if (rc)
        return rc;
    c->hint = "nothing was changed";
    rc = bucket_probe_run(&s->config, &c->job.canceled, &s->probe, e);
    if (rc == 0)
        rc = packs_check(s, &change->present, moved, e);
    if (rc == 0 && change->present.keys.n == 0)
        rc = key_create(s, &change->keys, e);
    if (rc) /* it is the bucket that denies, not this cluster */
        return rc == ERR_DENIED || rc == ERR_PROTOCOL ? ERR_INVALID : rc;
    if (moved)
        others_find(s, &change->present);
    c->hint = "see: mailctl storage status";
    s->enabled = change->enabled = change->enabled || change->present.bucket.n == 0;
    buf_clear(&change->bucket);
    storage_config_encode(&s->config, c->services->replication, &change->bucket);
    return 0;
}

static void set_answer(struct setup *s)
{
    struct storage_command *c = s->command;
    struct err_detail why;
    json_object_update_new(c->answer, storage_config_json(&s->config));
    json_object_set_new(c->answer, "enabled", json_boolean(s->enabled));
    /* A pack may have been placed between the check and the commit. */
    if (relocation_check(&s->relocation, &why) == ERR_NOTFOUND)
        admin_incomplete(c->answer, json_sprintf("Copy the newest packs from the previous bucket now: %s", why.text));
    if (s->relocation.damaged)
        storage_command_note(
            c, "WARNING: packs that are reported as damaged were not checked. See: mailctl storage status");
    others_note(s);
    storage_quirks_note(c, &s->config, &s->probe);
    if (!s->enabled)
        storage_command_note(c, "Tiering stays off. To turn it on: mailctl storage on");
    if (s->key_created) {
        storage_command_note(c,
                             "A storage key was created. Keep a copy outside the cluster: mailctl storage key export");
        storage_command_note(c, "To see what the provider must guarantee: mailctl storage test");
    }
}

static int set_work(struct storage_command *c, struct err_detail *e)
{
    struct setup s = {.command = c};
    const int rc = storage_change(c->services->storage, set_edit, &s, e);
    if (rc == 0)
        set_answer(&s);
    setup_reset(&s);
    return rc;
}

STORAGE_HANDLER(set_begin, admin_synced, set_work)
STORAGE_HANDLER(test_begin, admin_synced_if_possible, test_work)

/* ---- declarations (node/admin/operation.h) ---- */
// clang-format off

ADMIN_OPERATION(storage_set, 1300, set_begin,
    .name = "storage set",
    .audit = AUDIT_FIRST,
    .summary = "Move old mail to an S3-compatible bucket",
    .about = "The first call needs `--endpoint`, `--region`, `--bucket` and `--access-key`. It tests the bucket, creates "
             "the encryption key and turns tiering on. Mail then moves to the bucket after `storage.after_days`, or "
             "earlier when the disks fill up. New mail is still acknowledged from the nodes' disks, so delivery never "
             "waits for the bucket.\n\n"
             "The secret key is prompted for, or read from standard input, and is stored encrypted. No redirect is "
             "followed, and no proxy is used.\n\n"
             "Later calls change only the options that are given, and need no restart. A different endpoint, bucket or "
             "prefix is accepted only if every pack that holds mail can be read there. The command warns if "
             "another cluster uses that prefix.\n\n"
             "The bucket has the only copy of cold mail. `mailctl storage test` says what the provider must guarantee.",
    .manual = "guide/object-storage.md",
    .examples = "mailctl storage set --endpoint https://s3.example.org --region garage --bucket mail --access-key GK31c2f218\n"
                "mailctl storage set --access-key GK7d09e1b4 < new-secret.txt\n"
                "mailctl storage set --endpoint https://s3.example.net --ca-file ca.pem\n",
    .args = {STORAGE_BUCKET_ARGS},
    .columns = {{"endpoint", "ENDPOINT", ADMIN_TEXT},
                {"region", "REGION", ADMIN_TEXT},
                {"bucket", "BUCKET", ADMIN_TEXT},
                {"prefix", "PREFIX", ADMIN_TEXT},
                {"enabled", "TIERING", ADMIN_TEXT}},
    .destroys = NOTHING,
    .route = {"PATCH", "/storage", "{" BUCKET_FIELDS "}"},
    .access = {.flags = RULE_SENSITIVE})

ADMIN_OPERATION(storage_test, 1320, test_begin,
    .name = "storage test",
    .audit = AUDIT_FIRST,
    .zones = ZONE_NEED_NONE,
    .fails_unless = "passed", .checks = true,
    .summary = "Check the bucket from this node",
    .about = "Writes an object of 4 MiB, reads it back whole and by range, deletes it, and shows how long each step "
             "took. Every node reads from the bucket, so run it on each.\n\n"
             "The exit status is 1 if a step failed.",
    .manual = "guide/object-storage.md",
    .examples = "mailctl storage test\nmailctl storage test --packs\n",
    .args = {{"packs", ADMIN_BOOL, .help = "also check that every pack that is needed is there at its full length (one GET each)"}},
    .head = {{"endpoint", "ENDPOINT", ADMIN_TEXT}, {"region", "REGION", ADMIN_TEXT}, {"bucket", "BUCKET", ADMIN_TEXT}},
    .rows = "steps",
    .columns = {{"step", "STEP", ADMIN_TEXT},
                {"result", "RESULT", ADMIN_TEXT},
                {"ms", "MS", ADMIN_NUMBER},
                {"detail", "DETAIL", ADMIN_TEXT}},
    .destroys = NOTHING,
    .route = {"POST", "/storage/test",
              "{endpoint, region, bucket, passed:bool, ranges_ignored:bool, steps:[{step, result, ms:int, detail}]}"},
    .access = {ADMINISTRATORS_ONLY})
