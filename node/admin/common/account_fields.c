#include "node/admin/common/account_fields.h"

#include "base/split.h"
#include "protocol/admin/display_name.h"
#include "store/store.h"

const char *const admin_state_names[] = {"active", "locked", "no-login", "no-sending"};

bool admin_messages_parse(const char *text, uint64_t *n_r)
{
    *n_r = STORE_AS_ALL;
    return strcmp(text, "default") == 0 || slice_u64(slice_str(text), UINT32_MAX, n_r) == 0;
}

bool admin_targets_have(struct slice list, struct slice address)
{
    return split_ihas(list, 0, address);
}

const char *display_name_field_read(const json_t *given, struct buf *out)
{
    struct slice name;
    if (!json_is_string(given) || !display_name_parse(slice_str(json_string_value(given)), &name))
        return DISPLAY_NAME_RULE;
    buf_append_slice(out, name);
    return NULL;
}
