/* Checks names by the rules of the metadata store. Any thread. */
#include "store/names.h"
#include "store/store.h"
#include "store/tables/text.h"

bool store_mailbox_name_valid(struct slice name)
{
    AUTO_ARENA arena = {};
    return mailbox_name_check(&arena, STORE_FORMAT_LIVE, name, &name);
}
