/* What a filter may answer. What comes of it goes into a message's header and into replies. */
#include "node/transport/inbound/filter/answer.h"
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

/* Whatever text of the message an answer quotes, its action counts. */
static void verdict_check(struct slice text)
{
    struct filter_response r = {0};
    struct filter_answer a = {0};
    struct buf all = {0};
    buf_append_str(&all, "{\"milter\":{\"add_headers\":{\"X\":\"");
    for (size_t i = 0; i < text.n; i++) {
        if (text.p[i] == '"' || text.p[i] == '\\')
            buf_append_byte(&all, '\\');
        buf_append_byte(&all, text.p[i]);
    }
    buf_append_str(&all, "\"}},\"action\":\"reject\"}");
    filter_response_feed(&r, buf_slice(&all));
    ENSURE(filter_answer_read(&r, &a) == 0);
    ENSURE(a.advice == FILTER_REFUSE);
    header_check(buf_slice(&a.added));
    filter_answer_close(&a);
    filter_response_close(&r);
    buf_close(&all);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
    struct slice in = slice_make(data, n);
    struct filter_response r = {0};
    struct filter_answer a = {0};
    filter_response_feed(&r, in);
    if (filter_answer_read(&r, &a) == 0) {
        header_check(buf_slice(&a.added));
        ENSURE(buf_len(&a.added) <= FILTER_ADDED_MAX && a.removed_n <= FILTER_REMOVED_MAX);
        for (const char *p = a.words; *p; p++)
            ENSURE(*p >= ' ' && *p <= '~');
    }
    filter_answer_close(&a);
    filter_response_close(&r);
    verdict_check(in);
    return 0;
}
