/* Reads cluster settings, with the defaults of settings.def. Any thread. Validation and the mailctl commands are in
 * node/admin/cluster/settings.h. */
#ifndef NODE_SETTINGS_SETTINGS_H
#define NODE_SETTINGS_SETTINGS_H

#include "store/store.h"

enum setting_id {
#define SETTING(id, name, default_value, section, move, validator, help) SETTING_##id,
#include "protocol/admin/settings.def"
#undef SETTING
    SETTING_COUNT
};

/* Returns 0, or ERR_INVALID with the reason in e. The value is not empty: an empty value removes a setting. */
typedef int setting_validator(struct store_view *v, const char *name, struct slice value, struct err_detail *e);

const char *setting_name(enum setting_id id);
/* Returns false if no setting has this name. */
bool setting_lookup(struct slice name, enum setting_id *id_r);
/* Its URLs are credentials: they are stored encrypted, and its value is neither logged nor audited. */
bool setting_has_secret_urls(const char *name);

/* Empty if the setting has no default. */
struct slice setting_default(enum setting_id id);
/* Only for settings whose default is a number. */
uint64_t setting_default_number(enum setting_id id);

/* The stored value, or the default if the setting is unset. Valid until the view is closed. */
struct slice setting_value(struct store_view *v, enum setting_id id);
bool setting_equals(struct store_view *v, enum setting_id id, const char *word);
/* The stored value if it is a number up to max, otherwise the default. */
uint64_t setting_number(struct store_view *v, enum setting_id id, uint64_t max);

#endif
