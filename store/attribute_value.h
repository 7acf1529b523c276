/* Reads an attribute (attributes.h) for a caller that treats a missing one as empty. Any thread. */
#ifndef STORE_ATTRIBUTE_VALUE_H
#define STORE_ATTRIBUTE_VALUE_H

#include "store/attributes.h"

/* Empty if it is not set. Valid until the view closes. */
static inline struct slice attribute_value(struct store_view *v, struct attribute_owner owner, const char *name)
{
    struct slice value;
    (void)store_attribute_get(v, owner, slice_str(name), &value);
    return value;
}

#endif
