/* API tokens as clients send them, and their stored records. */
#include "base/err.h"
#include "node/identity/access/token_record.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char key[TOKEN_KEY_SIZE];
    char wanted[TOKEN_KEY_SIZE];
    char text[TOKEN_TEXT_SIZE];
    struct token_record record;
    struct slice in = slice_make(data, size);

    struct slice found = token_key_of_text(in, key);
    ENSURE(found.n == 0 || slice_istarts(found, SLICE_LITERAL(TOKEN_PREFIX)));
    if (size > 0 && size <= TOKEN_NAME_MAX) {
        token_generate(in, text);
        ENSURE(slice_eq(token_key_of_text(slice_str(text), key), token_key(in, wanted)));
    }
    if (token_record_decode(in, &record)) {
        struct buf again = {0};
        token_record_encode(&record, &again);
        ENSURE(slice_eq(buf_slice(&again), in));
        buf_close(&again);
    }
    return 0;
}
