/* mailctl's own part of the backup commands. */
#ifndef CTL_BACKUP_H
#define CTL_BACKUP_H

#include "ctl/options.h"

/* `backup set`: sets the bucket, saves the storage keys and changes the schedule. */
enum ctl_exit backup_set_run(const struct options *o);

/* `storage key export`: prints the keys, and tells the cluster once they are saved. */
enum ctl_exit key_export_run(const struct options *o);

/* Before `backup run`: saves the storage keys in the file that --key-to names, if any. */
int backup_key_save(struct options *o, struct err_detail *e);

#endif
