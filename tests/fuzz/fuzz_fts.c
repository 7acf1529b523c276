/* A line with a search term, and then any bytes, as a message and as the reply of a hostile parser process. The full-text index
 * agrees with a plain scan of the message, before and after it is inverted. */
#include "node/mailbox/search/fts/internal.h"
#include "tests/fuzz/fuzz.h"
#include "tests/unit/node/support_fts.h"
#include "tests/unit/support_folder.h"

enum { TERM_MAX = 200, MESSAGE_MAX = 32 << 10 }; /* too small to be FTS_TRUNCATED */

static void compare(struct fts *f, struct slice term, enum text_rule rule, const struct text_match found[FTS_SCOPES])
{
    for (enum fts_scope scope = 0; scope < FTS_SCOPES; scope++) {
        if (scope == FTS_HEADER && rule != TEXT_EXACT)
            continue;
        struct fts_search *s = index_search_deferred(f, &(struct fts_term){scope, rule, term}, 1, 3);
        enum fts_verdict v = fts_search_verdict(s, 0, 1, FTS_MESSAGE);
        ENSURE(v == FTS_UNKNOWN ? search_text(SLICE_LITERAL(""), term) : verdict_is_right(v, scope, found, 0));
        fts_search_free(&s);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
    static const char *path;
    struct slice in = slice_make(data, n), term = slice_first(in, slice_find(slice_first(in, TERM_MAX), '\n'));
    struct slice message = slice_first(slice_from(in, term.n + 1), MESSAGE_MAX);
    enum text_rule rule = (enum text_rule)(n % (TEXT_WORDS + 1));
    struct text_keys *keys = search_key_as(term, rule);
    struct text_match found[FTS_SCOPES] = {0};
    struct fts *f;

    path = path ? path : path_in(folder_make(), "index");
    message_scan(message, keys, found);
    ENSURE(fts_open(path, FTS_WRITE, &f) == 0);
    message_index(f, 1, message);
    int rc = fts_add(f, 2, FTS_MESSAGE, message);
    ENSURE(rc == 0 || rc == ERR_INVALID);
    message_index(f, 3, message); /* a single candidate would be scanned without further lookups */
    compare(f, term, rule, found);
    postings_extend(f, shard_change(f, 1));
    matrix_rewrite(f, shard_change(f, 1));
    compare(f, term, rule, found);
    fts_close(&f); /* without a commit, so the file is empty again */
    for (unsigned i = 0; i < FTS_SCOPES; i++)
        text_match_close(&found[i]);
    text_keys_free(&keys);
    return 0;
}
