#include "node/core/runtime/local_attributes.h"

#include "base/auto.h"
#include "base/json_string.h"
#include "store/attribute_value.h"

#include <inttypes.h>
#include <stdatomic.h>
#include <stdio.h>

enum { KEY_SIZE = 160 };

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static json_t *_Atomic values; /* strings of bytes, by "ACCOUNT NAME". NULL: not open */

static const char *key_of(uint64_t account, const char *name, char key_r[KEY_SIZE])
{
    (void)snprintf(key_r, KEY_SIZE, "%" PRIu64 " %s", account, name);
    return key_r;
}

void local_attributes_open(void)
{
    AUTO_LOCK(&lock);
    if (!values)
        values = json_object();
}

void local_attributes_close(void)
{
    AUTO_LOCK(&lock);
    json_decref(atomic_exchange(&values, NULL));
}

struct slice local_attribute_get(struct store_view *v, struct arena *a, uint64_t account, const char *name)
{
    char key[KEY_SIZE];
    struct slice value = attribute_value(v, owner_account(account), name);
    if (!values)
        return value;
    AUTO_LOCK(&lock);
    const json_t *local = json_object_get(values, key_of(account, name, key));
    if (local)
        value = arena_copy(a, json_slice(local));
    return value;
}

int local_attribute_replace(uint64_t account, const char *name, struct slice before, struct slice after)
{
    char key[KEY_SIZE];
    AUTO_LOCK(&lock);
    const json_t *local = json_object_get(values, key_of(account, name, key));
    const int rc = !values ? ERR_UNAVAILABLE : local && !slice_eq(json_slice(local), before) ? ERR_CONFLICT : 0;
    if (rc == 0)
        json_object_set_new_nocheck(values, key, json_stringn_nocheck(after.n ? (const char *)after.p : "", after.n));
    return rc;
}
