/* Composing a message. The input is an Email object, a NUL and the content of every blob. The message does not depend on how a
 * blob is split, and has only valid lines, except in attached messages, which are copied. */
#include "protocol/jmap/compose.h"
#include "tests/fuzz/fuzz_fields.h"

enum { MESSAGE_MAX = 1 << 20 };

struct output {
    struct slice blob;
    size_t piece;
    struct buf message;
};

static bool message_write(void *arg, struct slice bytes)
{
    struct output *o = arg;
    buf_append_slice(&o->message, bytes);
    return buf_len(&o->message) <= MESSAGE_MAX;
}

static bool blob_read(void *arg, struct slice id, bool (*take)(void *take_arg, struct slice piece), void *take_arg)
{
    const struct output *o = arg;
    (void)id;
    for (struct slice rest = o->blob; rest.n > 0; rest = slice_from(rest, o->piece))
        if (!take(take_arg, slice_first(rest, o->piece)))
            return false;
    return true;
}

static void draft_check(const struct jmap_draft *draft, struct slice blob)
{
    struct output whole = {.blob = blob, .piece = blob.n}, split = {.blob = blob, .piece = 1 + blob.n % 61};
    bool has_message = false;
    for (size_t i = 0; i < draft->leaf_n; i++)
        has_message |= draft->leaves[i].kind == JMAP_LEAF_MESSAGE;
    if (jmap_draft_write(draft, &(struct jmap_draft_io){message_write, blob_read, &whole})) {
        ENSURE(jmap_draft_write(draft, &(struct jmap_draft_io){message_write, blob_read, &split}));
        ENSURE(slice_eq(buf_slice(&whole.message), buf_slice(&split.message)));
        fuzz_lines_check(buf_slice(has_message ? &draft->frame : &whole.message));
    }
    buf_close(&whole.message);
    buf_close(&split.message);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
    struct jmap_draft draft;
    struct slice in = slice_make(data, n);
    json_t *email = json_loadb((const char *)in.p, slice_find(in, 0), 0, NULL);
    if (!email)
        return 0;
    json_t *error = jmap_draft_plan(&draft, email, &(struct jmap_draft_origin){.domain = SLICE_LITERAL("a")});
    if (!error)
        draft_check(&draft, slice_from(in, slice_find(in, 0) + 1));
    jmap_draft_close(&draft);
    json_decref(error);
    json_decref(email);
    return 0;
}
