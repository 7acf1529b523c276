/* Whether a backup directory is encrypted, with which key, and what mailctl status says about that. Any thread. */
#ifndef NODE_TRANSFER_BACKUP_ENCRYPTION_H
#define NODE_TRANSFER_BACKUP_ENCRYPTION_H

#include "node/core/background/job.h"
#include "node/transfer/backup/out.h"

#define BACKUP_KEY_ADVICE "WARNING: the newest storage key is not saved. Run: mailctl storage key export > FILE"
#define BACKUP_PLAIN_LEFT                                                                                              \
    "%s/" BACKUP_BEFORE_ENCRYPTION                                                                                     \
    " has the earlier restore points, which are NOT encrypted. Delete it when you no longer need them"

/* Is the newest storage key not saved, although a backup needs it, or a rotation waits for that? */
bool backup_key_is_unexported(const struct services *s, bool has_bucket);
/* As backup_place.key, with the services as `arg`. */
[[nodiscard]] int backup_directory_key(void *arg, uint32_t *id, uint8_t key_r[BACKUP_KEY_SIZE], struct err_detail *e);

/* Before a run into a directory that holds `found`: turns the operator's wish in o->encrypt and o->plain into what the run is to do.
 * ERR_CONFLICT: the operator must choose first, and e says how. Blocks. */
[[nodiscard]] int backup_encryption_choose(struct services *s, const struct backup_directory *found,
                                           struct backup_order *o, struct err_detail *e);

/* Reports this node's directories that are unencrypted without the operator's choice. Its state is the node's name. Blocks. */
[[nodiscard]] int plain_backups_run(struct background_job *job);
/* Appends a notice for each converted directory that still has its plain restore points. */
void plain_backups_conditions(const struct services *s, struct conditions *out);

#endif
