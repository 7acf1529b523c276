#include "node/core/settings/settings.h"

#include "store/safe_defaults.h"

static const struct {
    const char *name, *default_value;
} table[SETTING_COUNT] = {
#define SETTING(id, name, default_value, section, move, validator, help) {name, default_value},
#include "protocol/admin/settings.def"
#undef SETTING
};

const char *setting_name(enum setting_id id)
{
    return table[id].name;
}

bool setting_lookup(struct slice name, enum setting_id *id_r)
{
    for (enum setting_id id = 0; id < SETTING_COUNT; id++)
        if (slice_eq(name, slice_str(table[id].name))) {
            *id_r = id;
            return true;
        }
    return false;
}

bool setting_has_secret_urls(const char *name)
{
    enum setting_id id;
    return setting_lookup(slice_str(name), &id) && (id == SETTING_ALERT_WEBHOOKS || id == SETTING_HEARTBEAT_URL);
}

struct slice setting_default(enum setting_id id)
{
    return slice_str(table[id].default_value);
}

uint64_t setting_default_number(enum setting_id id)
{
    uint64_t n;
    ENSURE(slice_u64(setting_default(id), UINT64_MAX, &n) == 0);
    return n;
}

struct slice setting_value(struct store_view *v, enum setting_id id)
{
    struct slice value;
    if (store_setting_get(v, slice_str(table[id].name), &value) == 0 && value.n)
        return value;
    if (id == SETTING_CHECK_TRUSTED && store_view_format(v) < STORE_FORMAT_SAFE_DEFAULTS)
        return SLICE_LITERAL("private");
    return setting_default(id);
}

bool setting_equals(struct store_view *v, enum setting_id id, const char *word)
{
    return slice_eq(setting_value(v, id), slice_str(word));
}

uint64_t setting_number(struct store_view *v, enum setting_id id, uint64_t max)
{
    uint64_t n;
    return slice_u64(setting_value(v, id), max, &n) == 0 ? n : setting_default_number(id);
}
