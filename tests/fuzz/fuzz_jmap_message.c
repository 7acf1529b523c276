/* Any bytes as a message for Email/get. Its JSON is valid and does not depend on where reads end, a truncated value is a prefix of
 * the whole one, a part's size is that of its blob, and every leaf is in one of the three lists. */
#include "tests/fuzz/fuzz.h"
#include "tests/unit/protocol/support_jmap_message.h"

static const char args_text[] =
    "{\"fetchAllBodyValues\":true,\"bodyProperties\":[\"partId\",\"blobId\",\"size\",\"name\",\"type\",\"charset\","
    "\"disposition\",\"cid\",\"language\",\"location\",\"headers\"],\"properties\":[\"from\",\"sender\",\"replyTo\","
    "\"to\","
    "\"cc\",\"bcc\",\"subject\",\"sentAt\",\"messageId\",\"inReplyTo\",\"references\",\"hasAttachment\",\"preview\","
    "\"bodyStructure\",\"textBody\",\"htmlBody\",\"attachments\",\"bodyValues\",\"header:X:asText:all\","
    "\"header:To:asGroupedAddresses:all\",\"header:X:asAddresses\",\"header:X:asDate\",\"header:X:asURLs\"]}";

static bool list_has(const json_t *email, const char *name, const json_t *part)
{
    const json_t *list = json_object_get(email, name);
    for (size_t i = 0; i < json_array_size(list); i++)
        if (json_equal(json_object_get(json_array_get(list, i), "partId"), json_object_get(part, "partId")))
            return true;
    return false;
}

static void part_check(struct slice message, const json_t *email, const json_t *part)
{
    const json_t *children = json_object_get(part, "subParts");
    for (size_t i = 0; i < json_array_size(children); i++)
        part_check(message, email, json_array_get(children, i));
    if (children)
        return;
    struct jmap_blob_id id;
    struct jmap_blob_decoder decoder;
    struct buf blob = {0};
    ENSURE(list_has(email, "textBody", part) || list_has(email, "htmlBody", part) ||
           list_has(email, "attachments", part));
    ENSURE(jmap_blob_id_parse(json_slice(json_object_get(part, "blobId")), &id));
    jmap_blob_decoder_init(&decoder, &id);
    jmap_blob_decoder_feed(&decoder, slice_from(message, id.layers[0].at), true, &blob);
    ENSURE(buf_len(&blob) == (size_t)json_integer_value(json_object_get(part, "size")));
    jmap_blob_decoder_close(&decoder);
    buf_close(&blob);
}

static void truncation_check(json_t *whole_values, const json_t *cut_values, size_t max)
{
    const char *id;
    json_t *value;
    json_object_foreach(whole_values, id, value)
    {
        const json_t *cut_value = json_object_get(cut_values, id);
        struct slice whole = json_slice(json_object_get(value, "value"));
        struct slice cut = json_slice(json_object_get(cut_value, "value"));
        ENSURE(cut.n <= max && slice_eq(cut, slice_first(whole, cut.n)));
        ENSURE(json_is_true(json_object_get(cut_value, "isTruncated")) == (whole.n > max));
    }
}

static void text_check(const json_t *email)
{
    struct buf text = {0};
    jmap_json_write(email, &text);
    json_t *again = json_loadb((const char *)buf_slice(&text).p, buf_len(&text), 0, NULL);
    ENSURE(json_equal(again, email));
    json_decref(again);
    buf_close(&text);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
    struct slice message = slice_make(data, n);
    size_t small = 1 + n % 61;
    json_t *args = json_loads(args_text, 0, NULL);
    json_t *whole = memory_message_get(&(struct memory_message){.bytes = message, .piece = SIZE_MAX}, args);
    json_t *pieces = memory_message_get(&(struct memory_message){.bytes = message, .piece = small}, args);
    json_object_set_new(args, "maxBodyValueBytes", json_integer((json_int_t)small));
    json_t *cut = memory_message_get(&(struct memory_message){.bytes = message, .piece = small}, args);
    ENSURE(json_object_size(whole) == json_array_size(json_object_get(args, "properties")) &&
           json_equal(whole, pieces));
    text_check(whole);
    text_check(cut);
    part_check(message, whole, json_object_get(whole, "bodyStructure"));
    truncation_check(json_object_get(whole, "bodyValues"), json_object_get(cut, "bodyValues"), small);
    json_decref(whole);
    json_decref(pieces);
    json_decref(cut);
    json_decref(args);
    return 0;
}
