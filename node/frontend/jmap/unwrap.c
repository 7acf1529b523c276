/* Reads blobs inside wrappers. On the request's coroutine, except for the wait for the parser process. */
#include "node/frontend/jmap/unwrap.h"

#include "base/lru.h"
#include "node/frontend/jmap/internal.h"
#include "node/core/runtime/compute.h"
#include "node/core/sandbox/parsers.h"
#include "protocol/unwrap/unwrap.h"

enum { CACHED_MAX = 64, PIECE_BYTES = 64 * 1024, COPIED_BYTES_MAX = 512 * 1024 };

struct jmap_unwrapper {
    struct lru contents;
};

struct unwrapping {
    struct compute_job job;
    struct jmap_call *call;
    struct body_hash hash;
    struct buf wrapper;
    int status;
    struct bytes *content;
};

struct jmap_unwrapper *jmap_unwrapper_new(void)
{
    struct jmap_unwrapper *u = mem_zalloc(sizeof *u);
    lru_init(&u->contents,
             (struct lru_config){.values = &lru_bytes, .weight_max = UNWRAP_OUTPUT_MAX, .count_max = CACHED_MAX});
    return u;
}

void jmap_unwrapper_free(struct jmap_unwrapper **unwrapper)
{
    struct jmap_unwrapper *u = PTR_TAKE(*unwrapper);
    lru_close(&u->contents);
    mem_free(u);
}

/* ---- unwrapping ---- */

static bool wrapper_take(void *arg, struct slice piece)
{
    struct unwrapping *u = arg;
    buf_append_slice(&u->wrapper, piece);
    return buf_len(&u->wrapper) <= UNWRAP_INPUT_MAX && jmap_reserve(u->call, piece.n);
}

static void unwrapping_run(struct compute_job *job)
{
    struct unwrapping *u = container_of(job, struct unwrapping, job);
    AUTO_BUF result = {};
    struct parser_job parse = {.kind = PARSE_UNWRAP,
                               .hash = u->hash,
                               .account = jmap_account(u->call),
                               .size = buf_len(&u->wrapper),
                               .front = buf_slice(&u->wrapper)};
    u->status = parsers_run(jmap_services(u->call)->parsers, &parse, &result);
    if (u->status == 0)
        u->content = bytes_copy(buf_slice(&result));
}

static void unwrapping_done(struct task *t)
{
    frame_wake(jmap_frame(container_of(t, struct unwrapping, job.task)->call));
}

/* NULL: the wrapper is gone or makes the parser fail, or the call has failed. */
static struct bytes *content_make(struct jmap_call *c, struct jmap_blob wrapper)
{
    struct jmap_context *x = jmap_context_of(c);
    struct unwrapping u = {.job = {.task.run = unwrapping_done,
                                   .home = home_of(x->request.worker),
                                   .work = unwrapping_run,
                                   .account = jmap_user(c),
                                   .gone = &x->request.client.gone},
                           .call = c,
                           .hash = wrapper.id.hash,
                           .status = ERR_CANCELED};
    wrapper.id.layers[wrapper.id.layer_n - 1].is_wrapper = false;
    if (jmap_blob_read(c, &wrapper, wrapper_take, &u) == 0 && !jmap_failed(c)) {
        parsers_submit(jmap_services(c)->parsers, &u.job);
        (void)frame_wait(jmap_frame(c));
        if (u.status != 0 && u.status != PARSER_REFUSED)
            jmap_fail(c, "serverUnavailable", "the parser process is not available");
    }
    buf_close(&u.wrapper);
    return u.content;
}

static struct bytes *content_get(struct jmap_call *c, const struct jmap_blob *wrapper)
{
    struct lru *cache = &jmap_context_of(c)->server->unwrapper->contents;
    json_auto_t *id = jmap_blob_id_json(&wrapper->id);
    const struct lru_key key = {.name = body_hash_of(json_slice(id))};
    struct bytes *content = lru_get(cache, key, NULL);
    if (!content && (content = content_make(c, *wrapper)) != NULL)
        lru_add(cache, key, content, content->n);
    return content;
}

/* ---- reading ---- */

/* A slow client may hold the content after the cache has dropped it. So a small range is copied, and otherwise the content counts
 * against the account's memory, once for each request. */
static struct slice range_hold(struct jmap_call *c, struct bytes **content, struct slice range)
{
    struct jmap_context *x = jmap_context_of(c);
    if (range.n <= COPIED_BYTES_MAX) {
        struct bytes *copy = bytes_copy(range);
        bytes_unref(content);
        *content = copy;
        return bytes_slice(copy);
    }
    if ((*content)->n > x->unwrapped_bytes && jmap_reserve(c, (*content)->n - x->unwrapped_bytes))
        x->unwrapped_bytes = (*content)->n;
    return range;
}

static void range_decode(struct jmap_call *c, const struct jmap_blob_id *id, struct slice range,
                         bool (*take)(void *arg, struct slice piece), void *arg)
{
    AUTO(jmap_blob_decoder) decoder;
    AUTO_BUF decoded = {};
    jmap_blob_decoder_init(&decoder, id);
    for (; range.n > 0 && jmap_yield(c); range = slice_from(range, PIECE_BYTES)) {
        buf_truncate(&decoded, 0);
        jmap_blob_decoder_feed(&decoder, slice_first(range, PIECE_BYTES), range.n <= PIECE_BYTES, &decoded);
        if (buf_len(&decoded) > 0 && !take(arg, buf_slice(&decoded)))
            break;
    }
}

int jmap_unwrapped_read(struct jmap_call *c, const struct jmap_blob *blob, bool (*take)(void *arg, struct slice piece),
                        void *arg)
{
    struct jmap_blob wrapper = *blob;
    wrapper.id.layer_n = jmap_blob_id_wrapper_depth(&blob->id);
    struct jmap_blob_id inner = {.layer_n = blob->id.layer_n - wrapper.id.layer_n};
    memcpy(inner.layers, blob->id.layers + wrapper.id.layer_n, inner.layer_n * sizeof *inner.layers);
    AUTO_BYTES content = content_get(c, &wrapper);
    struct slice range = bytes_slice(content);
    bool is_found = range.n > 0 && (uint64_t)inner.layers[0].at + inner.layers[0].n <= range.n;
    if (inner.layer_n > 0)
        range = slice_first(slice_from(range, inner.layers[0].at), inner.layers[0].n);
    if (is_found)
        range_decode(c, &inner, range_hold(c, &content, range), take, arg);
    return jmap_failed(c) ? ERR_CANCELED : is_found ? 0 : ERR_NOTFOUND;
}
