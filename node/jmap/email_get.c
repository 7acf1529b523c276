/* Email/get (RFC 8621 section 4.2). On the request's coroutine. */
#include "node/jmap/email.h"

static json_t *metadata_json(const struct store_email *e)
{
    json_t *mailboxes = json_object(), *keywords = json_object();
    char id[JMAP_ID_SIZE];
    for (unsigned i = 0; i < e->copy_n; i++)
        json_object_set_new(mailboxes, jmap_id_format(JMAP_ID_MAILBOX, e->copies[i].mailbox, id), json_true());
    for (unsigned i = 0; i < e->keyword_n; i++)
        json_object_setn_new(keywords, (const char *)e->keywords[i].p, e->keywords[i].n, json_true());
    return json_pack("{s:o, s:o, s:o, s:o, s:I, s:o}", "blobId",
                     jmap_blob_id_json(&(struct jmap_blob_id){.hash = e->hash}), "threadId",
                     jmap_id_json(JMAP_ID_THREAD, e->thread), "mailboxIds", mailboxes, "keywords", keywords, "size",
                     (json_int_t)e->size, "receivedAt", jmap_utc_date(e->received_ms));
}

json_t *jmap_email_get(struct jmap_call *c, const char *id, const json_t *wanted)
{
    (void)wanted;
    struct store_email e;
    return jmap_email_find(c, &c->arena, jmap_account(c), id, &e) ? metadata_json(&e) : NULL;
}
