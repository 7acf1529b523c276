/* Reads of settings for callers to whom a missing setting is an empty one. Any thread. */
#ifndef STORE_SETTING_READ_H
#define STORE_SETTING_READ_H

#include "store/store.h"

/* Valid until the view closes. */
static inline struct slice store_setting_text(struct store_view *v, const char *name)
{
    struct slice value;
    return store_setting_get(v, slice_str(name), &value) == 0 ? value : SLICE_LITERAL("");
}

/* 0 unless the setting is a decimal number of at most `max`. */
static inline uint64_t store_setting_u64(struct store_view *v, const char *name, uint64_t max)
{
    return slice_u64_or(store_setting_text(v, name), max, 0);
}

#endif
