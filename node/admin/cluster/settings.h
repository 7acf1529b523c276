/* The cluster's settings: what an operator may set, and to what. */
#ifndef NODE_ADMIN_SETTINGS_H
#define NODE_ADMIN_SETTINGS_H

#include "node/core/settings/settings.h"

struct replication;

/* Replicated settings of ours that are no business of his (the last member id, which must never go back) are not here, and
 * so neither shown nor changed. */
struct setting {
    const char *name, *otherwise; /* otherwise: what holds while it is not set */
    setting_validator *check;
    const char *words[4]; /* ONE_OF: the valid values, then NULL */
    uint64_t min, max;    /* NUMBER: the valid range */
    const char *hint;     /* NUMBER: the unit and special values, for the error message */
    bool multiline;       /* LINES: the value may have several lines */
};
extern const struct setting settings[]; /* from protocol/admin/settings.def */
extern const size_t setting_n;

const struct setting *setting_find(const char *name); /* NULL: no such one */
/* A value from the store, the audit log or an export, as this release writes it. Empty: the default applies. */
struct slice setting_migrate(const struct setting *known, struct slice value);
/* The stored value after setting_migrate. Valid until the view is closed. */
struct slice setting_stored(struct store_view *v, const struct setting *known);
/* Appends the value with its addresses and host names in the store's spelling (node/core/runtime/address.h). Any thread. */
void setting_respell(struct store_view *v, const struct setting *known, struct slice value, struct buf *out);
/* Runs the validator, and checks that sealed URLs can be decrypted. Any thread, of a member. */
int setting_check(struct replication *r, struct store_view *v, const struct setting *known, struct slice value,
                  struct err_detail *e);
/* The value as the state keeps it: secrets are sealed. Appends; buf_wipe it. Any thread, of a member. */
void setting_keep(struct replication *r, const struct setting *known, struct slice value, struct buf *out);
/* Is that what the state keeps already? Secrets are compared open. */
bool setting_same(struct replication *r, const struct setting *known, struct slice kept, struct slice value);
/* Characters that a new password has at least. */
unsigned setting_password_length(struct store_view *v);

#endif
