/* The create of Email/set (RFC 8621 section 4.6): streams a composed message, with its blobs, into a new body. On the request's
 * coroutine. */
#include "node/frontend/jmap/email.h"
#include "node/frontend/jmap/email_set.h"
#include "node/frontend/jmap/incoming.h"
#include "protocol/jmap/compose.h"

struct composer {
    struct jmap_call *call;
    struct jmap_incoming message;
    json_t *missing;     /* blob ids */
    uint64_t blob_bytes; /* so far, unencoded */
    bool (*take)(void *arg, struct slice piece);
    void *take_arg;
    bool is_too_large;
};

static void missing_add(struct composer *k, struct slice id)
{
    if (!jmap_strings_have(k->missing, arena_str(&k->call->arena, id)))
        json_array_append_new(k->missing, jmap_text(id));
}

static bool bytes_write(void *arg, struct slice bytes)
{
    struct composer *k = arg;
    k->is_too_large |= !jmap_incoming_feed(&k->message, bytes);
    return !k->is_too_large;
}

static bool piece_take(void *arg, struct slice piece)
{
    struct composer *k = arg;
    k->blob_bytes += piece.n;
    k->is_too_large |= k->blob_bytes > jmap_attachments_max(jmap_limits(k->call)->message_max);
    return !k->is_too_large && k->take(k->take_arg, piece);
}

static bool attachment_read(void *arg, struct slice id, bool (*take)(void *take_arg, struct slice piece),
                            void *take_arg)
{
    struct composer *k = arg;
    struct jmap_blob blob;
    k->take = take;
    k->take_arg = take_arg;
    int rc = jmap_blob_find(k->call, jmap_account(k->call), id, &blob) ? jmap_blob_read(k->call, &blob, piece_take, k)
                                                                       : ERR_NOTFOUND;
    if (rc == ERR_NOTFOUND)
        missing_add(k, id);
    return rc == 0 && !k->is_too_large;
}

static void message_write(struct composer *k, struct jmap_change *change, const struct jmap_draft *draft)
{
    struct jmap_call *c = k->call;
    if (jmap_refuse_status(c, change, jmap_incoming_begin(c, 0, &k->message))) {
        bool is_whole = jmap_draft_write(draft, &(struct jmap_draft_io){bytes_write, attachment_read, k});
        int rc = is_whole ? jmap_incoming_end(&k->message, true) : k->is_too_large ? ERR_TOOBIG : ERR_NOTFOUND;
        if (rc == ERR_TOOBIG)
            jmap_refuse(change, "tooLarge", "the message exceeds the size limit or maxSizeAttachmentsPerEmail");
        else if (rc == ERR_INVALID)
            jmap_refuse_property(change,
                                 json_object_get(change->values, "attachments") ? "attachments" : "bodyStructure",
                                 "an attached message has malformed binary content; attach it as another type");
        else if (rc == 0)
            jmap_email_create_write(c, change, &k->message.body);
    }
    jmap_incoming_close(&k->message);
}

static void draft_write(struct jmap_call *c, struct jmap_change *change, const struct jmap_draft *draft)
{
    struct composer k = {.call = c, .missing = json_array()};
    struct jmap_blob blob;
    for (size_t i = 0; i < draft->leaf_n; i++)
        if (draft->leaves[i].blob.n && !jmap_blob_find(c, jmap_account(c), draft->leaves[i].blob, &blob))
            missing_add(&k, draft->leaves[i].blob);
    if (json_array_size(k.missing) == 0)
        message_write(&k, change, draft);
    if (json_array_size(k.missing) > 0) {
        jmap_refuse(change, "blobNotFound", "a part refers to a blob that does not exist");
        json_object_set(change->error, "notFound", k.missing);
    }
    json_decref(k.missing);
}

void jmap_email_create(struct jmap_call *c, struct jmap_change *change)
{
    const char *user = jmap_user_address(c), *at = strrchr(user, '@');
    struct jmap_draft_origin origin = {.now_ms = replication_clock_ms(jmap_services(c)->replication),
                                       .domain = slice_str(at ? at + 1 : user)};
    AUTO(jmap_draft) draft;
    random_bytes(origin.random, sizeof origin.random);
    change->error = jmap_draft_plan(&draft, change->values, &origin);
    if (!change->error && jmap_email_create_begin(c, change))
        draft_write(c, change, &draft);
}
