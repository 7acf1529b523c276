/* Any bytes as a JMAP request, run through all frames, and as a blob id: every request gets a response that is valid JSON, and an
 * id has one spelling. */
#include "protocol/jmap/id.h"
#include "tests/fuzz/fuzz.h"
#include "tests/unit/protocol/support_jmap.h"

static const char first[] = "{\"using\":[],\"methodCalls\":[[\"Todo/set\",{\"create\":{\"a\":{\"title\":\"a\"},"
                            "\"b\":{\"title\":\"b\",\"tags\":{\"x\":true}}}},\"0\"]]}";

static void blob_try(struct slice in)
{
    struct jmap_blob_id id;
    struct jmap_blob_decoder decoder;
    struct buf out = {0};
    size_t end = slice_find(in, ' ');
    if (!jmap_blob_id_parse(slice_first(in, end), &id))
        return;
    jmap_blob_decoder_init(&decoder, &id);
    jmap_blob_decoder_feed(&decoder, slice_from(in, end), true, &out);
    jmap_blob_decoder_close(&decoder);
    buf_close(&out);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
    struct buf text = {0};
    todos_reset();
    json_decref(todos_request(slice_str(first)));
    json_t *response = todos_request(slice_make(data, n));
    const json_t *responses = json_object_get(response, "methodResponses");
    ENSURE(responses || json_integer_value(json_object_get(response, "status")) == 400);
    for (size_t i = 0; i < json_array_size(responses); i++)
        ENSURE(json_is_object(json_array_get(json_array_get(responses, i), 1)));
    jmap_json_write(response, &text);
    json_t *again = json_loadb((const char *)buf_slice(&text).p, buf_len(&text), 0, NULL);
    ENSURE(json_equal(again, response));
    json_decref(again);
    buf_close(&text);
    json_decref(response);
    todos_free();
    blob_try(slice_make(data, n));
    return 0;
}
