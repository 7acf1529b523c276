/* The Email property senderWarning: impersonation (node/transport/senders/impostor.h), judged when it is read. It thus covers imported
 * mail, and follows new exceptions at once. On the request's coroutine. */
#include "node/frontend/jmap/blob.h"
#include "node/frontend/jmap/email.h"
#include "node/transport/senders/impostor.h"
#include "protocol/mime/text.h"

static bool header_take(void *header, struct slice piece)
{
    buf_append_slice(header, piece);
    return header_length(buf_slice(header)) == buf_len(header);
}

static json_t *warning_json(struct jmap_call *c, struct impostor_check *check)
{
    const struct impostor *found;
    struct impostor_mark mark;
    do
        check->view = jmap_view(c);
    while (impostor_find(check, jmap_user(c), &found, &mark) == ERR_BUSY && jmap_yield(c));
    if (!found)
        return jmap_failed(c) ? NULL : json_null();
    return json_pack("{s:s, s:o, s:o}", "reason", impostor_reason_names[found->reason], "address",
                     jmap_text(found->address), "imitates", jmap_text(found->imitated));
}

json_t *jmap_email_warning(struct jmap_call *c, const struct store_email *e)
{
    const struct jmap_message m = jmap_blob_message(c, &(struct jmap_blob_id){.hash = e->hash}, NULL);
    struct impostor_check check = {.names = jmap_services(c)->colleague_names,
                                   .verdict = jmap_email_verdict(c, e).result};
    AUTO_BUF header = {};
    json_t *warning = NULL;
    CRASH_MESSAGE(.content = e->content);
    if (e->size == 0 || crash_message_is_blocked())
        return json_null();
    if (m.read(&m, 0, e->size < JMAP_HEADER_MAX ? e->size : JMAP_HEADER_MAX, header_take, &header)) {
        check.header = buf_slice(&header);
        warning = warning_json(c, &check);
    }
    impostor_check_close(&check);
    return warning;
}
