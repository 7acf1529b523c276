/* What the store knows of a domain's migration (node/transfer/migration): its users, and where their mail goes. All of it is in attributes of
 * the domain, so a restored or exported account carries none of it. Any thread. */
#ifndef STORE_MIGRATION_H
#define STORE_MIGRATION_H

#include "base/buf.h"
#include "store/attributes.h"

enum { STORE_FORMAT_MIGRATION = 5 }; /* also of Command.term */

#define MIGRATION_JOB "migration.job" /* also the name under which the credentials are encrypted */
#define MIGRATION_HERE "here"
#define MIGRATION_OLD "old"
/* While it is set, UserAdd enrolls each new user of the domain. Its value is one of the two above: where the user's mail goes. */
#define MIGRATION_ENROLL "migration.enroll"
/* Followed by the account's id. The value is "DELIVERY SOURCE-ADDRESS", a line feed, and the job's state for the user. */
#define MIGRATION_USER "migration.user/"
/* Followed by a local part. The user at that address joins only when named. The value says why. */
#define MIGRATION_LEFT "migration.left/"
#define MIGRATION_CANCELED "canceled"
#define MIGRATION_VACATED "vacated" /* by a rename or removal, so the mailbox at the source may be another person's */

enum { MIGRATION_NAME_SIZE = 40 };
struct migration_entry {
    bool is_staged;      /* the domain's old server gets the user's mail */
    struct slice source; /* the user's address there, which a rename here does not change */
    struct slice state;
};

struct slice migration_entry_name(uint64_t account, char out[MIGRATION_NAME_SIZE]);
struct slice migration_left_name(struct slice address, char out[ATTRIBUTE_NAME_MAX]);
uint64_t migration_entry_account(struct slice name);
struct migration_entry migration_entry_read(struct slice value);
void migration_entry_write(const struct migration_entry *entry, struct buf *out);

/* The address at the old server that gets this account's mail. Empty if the mail is delivered here, as it always is for a leaver and in
 * a domain without an old server. */
struct slice store_staged_address(struct store_view *v, const struct store_account *a);
/* The account whose mail goes to this address at the old server, or 0. After a rename it is found through its old address's alias. */
uint64_t store_staged_account(struct store_view *v, struct slice address);

#endif
