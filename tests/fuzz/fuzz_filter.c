/* What a filter may answer. What comes of it goes into a message's header and into replies. */
#include "node/inbound/filter/answer.h"
#include "tests/fuzz/fuzz.h"

static void header_check(struct slice added)
{
    while (added.n > 0) {
        struct slice line = slice_first(added, slice_find(added, '\r'));
        ENSURE(slice_trim(line).n > 0 && slice_find(line, '\n') == line.n);
        added = slice_from(added, line.n + 1);
        ENSURE(added.n > 0 && added.p[0] == '\n');
        added = slice_from(added, 1);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
    struct slice body = {0}, in = slice_make(data, n);
    struct filter_answer a = {0};
    if (filter_http_read(in, true, &body) == 1)
        ENSURE(body.n <= n);
    else
        body = in;
    if (filter_answer_read(body, &a) == 0) {
        header_check(buf_slice(&a.added));
        ENSURE(buf_len(&a.added) <= FILTER_ADDED_MAX && a.removed_n <= FILTER_REMOVED_MAX);
        for (const char *p = a.words; *p; p++)
            ENSURE(*p >= ' ' && *p <= '~');
    }
    filter_answer_close(&a);
    ENSURE(filter_learnt_read(in, true) != 0);
    return 0;
}
