/* The JMAP ids of accounts and mailboxes. On the thread of the view or call. */
#include "node/frontend/jmap/method.h"
#include "store/global_id.h"

const char *jmap_account_id(struct store_view *v, uint64_t account, char text_r[JMAP_ID_SIZE])
{
    return jmap_id_format(JMAP_ID_ACCOUNT, store_id_public(v, ID_ACCOUNT, 0, account), text_r);
}

json_t *jmap_account_json(struct store_view *v, uint64_t account)
{
    char text[JMAP_ID_SIZE];
    return json_string(jmap_account_id(v, account, text));
}

uint64_t jmap_account_parse(struct store_view *v, const char *text)
{
    return store_id_local(v, ID_ACCOUNT, 0, jmap_id_parse(JMAP_ID_ACCOUNT, text));
}

const char *jmap_mailbox_id(struct jmap_call *c, uint64_t mailbox, char text_r[JMAP_ID_SIZE])
{
    return jmap_id_format(JMAP_ID_MAILBOX, store_id_public(jmap_view(c), ID_MAILBOX, jmap_account(c), mailbox), text_r);
}

json_t *jmap_mailbox_json(struct jmap_call *c, uint64_t mailbox)
{
    char text[JMAP_ID_SIZE];
    return json_string(jmap_mailbox_id(c, mailbox, text));
}

uint64_t jmap_mailbox_parse(struct jmap_call *c, const char *text)
{
    return store_id_local(jmap_view(c), ID_MAILBOX, jmap_account(c), jmap_id_parse(JMAP_ID_MAILBOX, text));
}
