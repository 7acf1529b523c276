#include "node/transport/senders/spelling.h"

#include "protocol/mime/idn.h"

static int form_find(struct store_view *v, struct attribute_owner owner, struct slice name, struct buf *found,
                     struct slice *value_r)
{
    int rc = ERR_NOTFOUND;
    for (int form = 0; rc == ERR_NOTFOUND && form < IDN_FORMS; form++) {
        buf_clear(found);
        idn_form_write(name, (enum idn_form)form, found);
        rc = store_attribute_get(v, owner, buf_slice(found), value_r);
    }
    return rc;
}

void sender_entry_respell(struct store_view *v, struct attribute_owner owner, struct buf *name)
{
    AUTO_BUF found = {};
    struct slice value;
    if (!idn_is_ascii(buf_slice(name)) && form_find(v, owner, buf_slice(name), &found, &value) == 0)
        buf_set(name, buf_slice(&found));
}

int sender_entry_get(struct store_view *v, struct attribute_owner owner, struct slice name, struct slice *value_r)
{
    AUTO_BUF found = {};
    return idn_is_ascii(name) ? store_attribute_get(v, owner, name, value_r)
                              : form_find(v, owner, name, &found, value_r);
}
