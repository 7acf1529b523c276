/* `storage key export`, `confirm`, `import` and `rotate`, on the command's thread. */
#include "node/admin/storage/storage.h"

#include "base/json.h"
#include "node/core/backup/bucket_state.h"
#include "protocol/admin/result.h"

enum { QUORUM_WAIT_MS = 2000 };

static void keys_describe(struct storage_command *c, const struct storage_keys *keys)
{
    json_object_set_new(c->answer, "keys", json_integer(keys->n));
    json_object_set_new(c->answer, "key", json_sprintf("%08x", keys->keys[keys->n - 1].id));
}

static void keys_replace(struct storage_command *c, const struct storage_keys *keys, struct storage_change *change)
{
    buf_clear(&change->keys);
    storage_keys_seal(keys, change->present.keys, c->services->replication, &change->keys);
    keys_describe(c, keys);
}

static int export_work(struct storage_command *c, struct err_detail *e)
{
    struct storage_keys keys;
    AUTO_SECRET text = {};
    const int rc = storage_keys_ensure(c->services->storage, &keys, e);
    if (rc)
        return rc;
    storage_keys_format(&keys, &text);
    keys_describe(c, &keys);
    json_object_set_new(c->answer, "text", admin_text(buf_slice(&text)));
    json_object_set_new(c->answer, "complete", json_boolean(!c->may_be_outdated));
    json_object_set_new(c->answer, "saved",
                        json_boolean(storage_key_ids(c->services->storage).saved == keys.keys[keys.n - 1].id));
    storage_keys_wipe(&keys);
    if (c->may_be_outdated)
        admin_incomplete(c->answer,
                         json_string("This node is a spare or has no quorum, so newer keys may be missing. Keep "
                                     "your earlier exports, and export again on the leader once there is one."));
    return 0;
}

/* Only the client knows whether an export has reached a safe place. */
static int confirm_work(struct storage_command *c, struct err_detail *e)
{
    char id[sizeof "01234567"];
    const uint32_t newest = storage_key_ids(c->services->storage).newest;
    (void)snprintf(id, sizeof id, "%08x", newest);
    if (!newest || !slice_ieq(json_get_slice(c->args, "key"), slice_str(id)))
        return err_set(e, ERR_CONFLICT, "that is not the ID of the newest storage key: export the keys again");
    return bucket_state_write(c->services, &(struct bucket_change){BACKUP_KEY_EXPORTED, slice_str(id)}, 1, e);
}

/* An export must also work without a quorum. */
static void export_barrier(struct admin_call *call, admin_handler *then)
{
    admin_synced_within(call, QUORUM_WAIT_MS, then);
}

static int rotate_edit(void *arg, struct storage_change *change, struct err_detail *e)
{
    struct storage_command *c = arg;
    struct storage_keys keys;
    int rc = storage_keys_open(change->present.keys, c->services->replication, &keys, e);
    if (rc == 0)
        rc = storage_keys_add(&keys, e);
    if (rc == 0)
        keys_replace(c, &keys, change);
    storage_keys_wipe(&keys);
    return rc;
}

static int rotate_work(struct storage_command *c, struct err_detail *e)
{
    return storage_change(c->services->storage, rotate_edit, c, e);
}

/* ---- import ---- */

struct coverage {
    struct storage_keys *keys;
    struct err_detail *e;
    int status;
};

static bool pack_is_covered(void *arg, const struct store_pack *p)
{
    struct coverage *coverage = arg;
    uint8_t key[COLD_KEY_SIZE];
    uint32_t id = p->key;
    if (p->live_bodies && storage_keys_find(coverage->keys, &id, key, NULL))
        coverage->status = err_set(coverage->e, ERR_INVALID, "the file lacks the key %08x, which cold mail needs", id);
    mem_wipe(key, sizeof key);
    return coverage->status == 0;
}

static int coverage_check(const struct storage_command *c, struct storage_keys *keys, struct err_detail *e)
{
    struct coverage coverage = {.keys = keys, .e = e};
    AUTO_VIEW v = nullptr;
    if (store_view_open(c->services->store, &v))
        return err_set(e, ERR_UNAVAILABLE, "cannot read the metadata store");
    store_pack_each(v, 0, pack_is_covered, &coverage);
    return coverage.status;
}

/* The present keys come last, so that the newest of them stays in use. Those that cannot be decrypted are replaced. */
static int import_edit(void *arg, struct storage_change *change, struct err_detail *e)
{
    struct storage_command *c = arg;
    struct storage_keys keys;
    struct storage_keys present;
    int rc = storage_keys_parse(json_get_slice(c->args, "key"), &keys, e);
    if (rc == 0 && storage_keys_open(change->present.keys, c->services->replication, &present, NULL) == 0)
        rc = storage_keys_append(&keys, &present, e);
    if (rc == 0)
        rc = coverage_check(c, &keys, e);
    if (rc == 0)
        keys_replace(c, &keys, change);
    storage_keys_wipe(&keys);
    storage_keys_wipe(&present);
    return rc;
}

static int import_work(struct storage_command *c, struct err_detail *e)
{
    if (!json_object_get(c->args, "key"))
        return err_set(e, ERR_INVALID, "--key-file is required");
    return storage_change(c->services->storage, import_edit, c, e);
}

STORAGE_HANDLER(key_export_begin, export_barrier, export_work)
STORAGE_HANDLER(key_confirm_begin, admin_synced, confirm_work)
STORAGE_HANDLER(key_import_begin, admin_synced, import_work)
STORAGE_HANDLER(key_rotate_begin, admin_synced, rotate_work)

/* ---- declarations (node/admin/operation.h) ---- */
// clang-format off

ADMIN_OPERATION(storage_key_export, 1380, key_export_begin,
    .name = "storage key export",
    .audit = AUDIT_FIRST,
    .zones = ZONE_NEED_NONE,
    .destroys = NOTHING,
    .summary = "Print the keys that encrypt cold mail and backups",
    .about = "Keep the output secret, and outside the cluster and its bucket. If all nodes are lost, no cold mail and no "
             "encrypted backup can be read without it. Export again after each `mailctl storage key rotate`.\n\n"
             "The keys count as saved once mailctl has written them to a file, or a pipe's reader has taken them. After an export to "
             "a terminal or through the HTTP API, save them and run `mailctl storage key confirm`.\n\n"
             "If the cluster has no key yet, one is created. A spare, or a node without a quorum, prints the keys that it "
             "has, and exits with 1, because newer ones may be missing. Replace an earlier export only after exit status 0. A file on standard output is made readable only by its owner.",
    .manual = "guide/object-storage.md",
    .examples = "mailctl storage key export > storage.key.new && mv storage.key.new storage.key\n",
    .done = "",
    .route = {"POST", "/storage/keys/export", "{keys:int, key, text, complete:bool, saved:bool}"},
    .access = {.flags = RULE_SENSITIVE})

ADMIN_OPERATION(storage_key_confirm, 1385, key_confirm_begin,
    .name = "storage key confirm",
    .audit = AUDIT_FIRST,
    .zones = ZONE_NEED_ONE,
    .destroys = NOTHING,
    .summary = "Record that the exported keys are saved",
    .about = "New packs and backups are then encrypted with the newest key. `mailctl storage key export` does this by itself, "
             "unless it prints to a terminal.",
    .manual = "guide/object-storage.md",
    .examples = "mailctl storage key confirm 5e1a90c3\n",
    .args = {{"key", ADMIN_STRING, REQUIRED, .help = "the ID of the last key in the saved export: the 8 digits after `merlion-key-`"}},
    .done = "The storage keys count as saved.\n",
    .route = {"POST", "/storage/keys/confirm", "{}"},
    .access = {.flags = RULE_SENSITIVE})

ADMIN_OPERATION(storage_key_import, 1390, key_import_begin,
    .name = "storage key import",
    .audit = AUDIT_FIRST,
    .destroys = NOTHING,
    .summary = "Add exported keys to the cluster",
    .about = "For a cluster that was restored from a backup made with `--no-keys`, and so cannot decrypt its storage "
             "keys, or that is to read another cluster's backup. Keys that the cluster has are kept. A file is refused if it was cut, or lacks a key that cold mail needs.",
    .manual = "guide/object-storage.md",
    .examples = "mailctl storage key import --key-file storage.key\n",
    .args = {{"key_file", ADMIN_STRING, .help = "the output of mailctl storage key export"},
             {"key", ADMIN_STRING, .inner = true, .help = "the contents of --key-file"}},
    .columns = {{"keys", "KEYS", ADMIN_NUMBER}, {"key", "NEWEST", ADMIN_TEXT}},
    .route = {"POST", "/storage/keys/import", "{keys:int, key}"},
    .access = {.flags = RULE_SENSITIVE})

ADMIN_OPERATION(storage_key_rotate, 1400, key_rotate_begin,
    .name = "storage key rotate",
    .audit = AUDIT_FIRST,
    .destroys = NOTHING,
    .summary = "Add a new key for packs and backups",
    .about = "The previous key stays in use until `mailctl storage key export` has saved the new one. After the next backup, all "
             "restore points of its bucket or directory need the new key, the older ones too.\n\n"
             "The older keys are kept, and existing packs stay readable. `mailctl storage compact` rewrites them with "
             "the new key.",
    .manual = "guide/object-storage.md",
    .examples = "mailctl storage key rotate\n",
    .columns = {{"keys", "KEYS", ADMIN_NUMBER}, {"key", "NEWEST", ADMIN_TEXT}},
    .done = "The new key is used once it is saved. Run now: mailctl storage key export > FILE\n",
    .route = {"POST", "/storage/keys/rotate", "{keys:int, key}"},
    .access = {.flags = RULE_SENSITIVE})
