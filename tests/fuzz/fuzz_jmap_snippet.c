/* Search terms and snippets. The input is a search string, a line feed and a text. A snippet is valid UTF-8, has no markup but
 * pairs of marks, and does not depend on how the text is split. */
#include "protocol/jmap/snippet.h"
#include "tests/fuzz/fuzz_fields.h"

#include <jansson.h>

enum { SEARCH_MAX = 1024, SUBJECT_MAX = 4096 }; /* bytes; the callers have limits too */

static void html_check(struct slice html)
{
    if (html.n == 0)
        return;
    json_t *valid = json_stringn((const char *)html.p, html.n);
    unsigned tags = 0;
    ENSURE(valid);
    json_decref(valid);
    for (; (html = slice_from(html, slice_find(html, '<'))).n > 0; html = slice_from(html, 1))
        ENSURE(slice_istarts(html, slice_str(tags++ % 2 ? "</mark>" : "<mark>")));
    ENSURE(tags > 0 && tags % 2 == 0);
}

static void preview_find(struct jmap_snippet *s, struct slice text, size_t piece)
{
    for (size_t n; text.n > 0; text = slice_from(text, n)) {
        for (n = piece; n < text.n && (text.p[n] & 0xc0) == 0x80;)
            n++;
        if (!jmap_snippet_feed(s, slice_first(text, n)))
            break;
    }
    jmap_snippet_end(s);
    ENSURE(buf_len(&s->html) <= JMAP_SNIPPET_PREVIEW_MAX);
    html_check(buf_slice(&s->html));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
    struct arena arena = {0};
    struct buf terms = {0}, subject = {0};
    struct slice text = slice_make(data, n);
    jmap_snippet_terms_add(&terms, slice_first(fuzz_field_take(&text, '\n', &arena), SEARCH_MAX));
    bool has_match = jmap_snippet_subject(buf_slice(&terms), slice_first(text, SUBJECT_MAX), &subject);
    ENSURE(has_match == (buf_len(&subject) > 0));
    html_check(buf_slice(&subject));
    struct jmap_snippet whole = {.terms = buf_slice(&terms)}, split = whole;
    preview_find(&whole, text, text.n);
    preview_find(&split, text, 1 + n % 61);
    ENSURE(slice_eq(buf_slice(&whole.html), buf_slice(&split.html)));
    jmap_snippet_close(&whole);
    jmap_snippet_close(&split);
    buf_close(&terms);
    buf_close(&subject);
    arena_close(&arena);
    return 0;
}
