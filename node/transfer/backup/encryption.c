/* The encryption of backup directories: the operator's choice, the key, and the reports. Any thread. */
#include "node/transfer/backup/encryption.h"

#include "base/json.h"
#include "node/mailbox/objectstore/storage.h"
#include "node/transfer/backup/records.h"
#include "replication/condition.h"

bool backup_key_is_unexported(const struct services *s, bool has_bucket)
{
    json_auto_t *all = backup_record_get(s, BACKUP_DIRECTORIES);
    bool is_used = has_bucket;
    for (size_t i = 0; i < json_array_size(all); i++)
        is_used |= json_get_bool(json_array_get(all, i), "encrypted");
    const struct storage_key_ids ids = storage_key_ids(s->storage);
    return (is_used || ids.saved) && ids.newest != ids.saved;
}

int backup_directory_key(void *arg, uint32_t *id, uint8_t key_r[BACKUP_KEY_SIZE], struct err_detail *e)
{
    const struct services *s = arg;
    const struct cold_access *access = storage_access(s->storage);
    struct err_detail why = {};
    const int rc = access->key(access->arg, id, key_r, &why);
    return rc ? err_set(e, rc, "%s. Add it with mailctl storage key import --key-file FILE", why.text) : 0;
}

int backup_encryption_choose(struct services *s, const struct backup_directory *found, struct backup_order *o,
                             struct err_detail *e)
{
    if (o->plain && found->is_encrypted)
        return err_set(e, ERR_CONFLICT, "%s is encrypted: omit --plain, or specify an empty directory", o->place->dir);
    if (o->plain || (found->is_plain && !o->encrypt))
        return 0;
    if (!s->storage)
        return err_set(e, ERR_CONFLICT, "only a member of a cluster can encrypt a backup: add --plain");
    o->encrypt = true;
    const struct storage_key_ids ids = storage_key_ids(s->storage);
    if (found->is_encrypted || (ids.saved && ids.saved == ids.newest))
        return 0;
    return err_set(e, ERR_CONFLICT,
                   "the key that would encrypt this backup is not saved yet, and no restore works without it. Add "
                   "--key-to FILE, and keep that file outside the cluster. For an unencrypted backup, use --plain");
}

/* The records outlast the directories, so only a look at the disk shows that one has been deleted. */
int plain_backups_run(struct background_job *job)
{
    json_auto_t *all = backup_record_get(job->services, BACKUP_DIRECTORIES);
    const json_t *entry;
    for (size_t i = 0; (entry = json_array_get(all, i)); i++) {
        const struct backup_destination d = {json_get_text(entry, "node"), json_get_text(entry, "folder")};
        const bool is_decided = json_get_bool(entry, "encrypted") || json_get_bool(entry, "plain_chosen");
        const bool had_plain_points = json_get_bool(entry, "plain_left");
        struct backup_directory found;
        if (strcmp(d.node, job->state) != 0 || (is_decided && !had_plain_points) ||
            backup_directory_read(d.folder, &found, nullptr) != 0)
            continue;
        if (had_plain_points && !found.has_plain_points)
            (void)backup_directory_flag_set(job->services, &d, "plain_left", false, nullptr); /* the next run retries */
        if (found.is_plain && !found.plain_is_chosen && job->conditions.n == 0)
            condition_add(&job->conditions, CONDITION_BACKUP_NOT_ENCRYPTED, "the backup in %.200s is not encrypted",
                          d.folder);
    }
    return 0;
}

void plain_backups_conditions(const struct services *s, struct conditions *out)
{
    json_auto_t *all = backup_record_get(s, BACKUP_DIRECTORIES);
    const json_t *entry;
    for (size_t i = 0; (entry = json_array_get(all, i)); i++)
        if (json_get_bool(entry, "plain_left") && backup_node_is_member(s, entry))
            condition_add_for(out, CONDITION_BACKUP_PLAIN_POINTS, json_get_text(entry, "node"), BACKUP_PLAIN_LEFT,
                              json_get_text(entry, "folder"));
}
