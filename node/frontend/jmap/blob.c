/* Reads blobs and writes new message bodies. On the request's coroutine. */
#include "node/frontend/jmap/blob.h"

#include "node/core/trace/access_log.h"
#include "node/frontend/jmap/internal.h"
#include "node/frontend/jmap/unwrap.h"
#include "protocol/session.h"

enum { PIECE_KEPT_MAX = 64 * 1024 };

/* ---- finding ---- */

void jmap_email_record(struct jmap_call *c, const struct store_email *e, enum access_act act)
{
    if (e->copy_n == 0 || act == ACT_NONE)
        return;
    const struct given_message m = {e->content, e->copies[0].uid};
    request_record(&jmap_context_of(c)->request,
                   &(struct access_event){.act = act, .mailbox = e->copies[0].mailbox, .messages = &m, .message_n = 1});
}

bool jmap_blob_find(struct jmap_call *c, uint64_t account, struct slice id, struct jmap_blob *blob_r)
{
    const struct jmap_blob_layer *first = &blob_r->id.layers[0];
    AUTO_ARENA scratch = {};
    struct store_email e;
    if (!jmap_blob_id_parse(id, &blob_r->id) ||
        store_blob_find(jmap_view(c), account, &blob_r->id.hash, &blob_r->body) ||
        (uint64_t)first->at + first->n > blob_r->body.size)
        return false;
    if (blob_r->body.handle && store_email_get(jmap_view(c), &scratch, account, blob_r->body.handle, &e) == 0)
        jmap_email_record(c, &e, ACT_CONTENT);
    return true;
}

struct jmap_blob jmap_blob_of_email(const struct store_email *e)
{
    return (struct jmap_blob){.id.hash = e->hash,
                              .body = {.size = e->size, .content = e->content, .handle = e->handle}};
}

bool jmap_blob_size(const struct jmap_blob *blob, uint64_t *size_r)
{
    const struct jmap_blob_id *id = &blob->id;
    *size_r = id->layer_n ? id->layers[0].n : blob->body.size;
    return id->layer_n == 0 ||
           (id->layer_n == 1 && id->layers[0].encoding == TRANSFER_PLAIN && !id->layers[0].is_wrapper);
}

/* ---- hints ---- */

/* Not on the coroutine, so it cannot use the request's view, which yields. */
static size_t reads_upcoming(void *arg, struct body_hash next_r[READ_HINT_MAX])
{
    const struct jmap_reads *r = arg;
    AUTO_VIEW v = nullptr;
    AUTO_ARENA scratch = {};
    struct store_email e;
    bool is_later = false;
    size_t n = 0;
    if (store_view_open(jmap_context_of(r->call)->request.worker->services->store, &v))
        return 0;
    store_view_as(v, jmap_user(r->call));
    for (size_t i = 0; i < json_array_size(r->ids) && n < READ_HINT_MAX; i++) {
        struct slice id = json_slice(json_array_get(r->ids, i));
        uint64_t handle = is_later ? store_email_handle(v, jmap_account(r->call), id) : 0;
        if (handle != 0 && store_email_get(v, &scratch, jmap_account(r->call), handle, &e) == 0)
            next_r[n++] = e.hash;
        is_later = is_later || slice_eq(id, slice_str(r->email->id));
    }
    return n;
}

static bool reads_need_field(void *arg, struct slice name)
{
    const struct jmap_reads *r = arg;
    return jmap_message_needs_field(r->options, r->wanted, name);
}

void jmap_reads_begin(struct jmap_reads *r, struct jmap_call *c, const struct store_email *e)
{
    const struct email_copy copy = e->copy_n ? e->copies[0] : (struct email_copy){0};
    r->call = c;
    r->email = e;
    r->hint = (struct read_hint){reads_upcoming, r->wanted ? reads_need_field : NULL, r, copy.mailbox, copy.uid};
    jmap_context_of(c)->hint = &r->hint;
}

void jmap_reads_end(struct jmap_reads *r)
{
    jmap_context_of(r->call)->hint = NULL;
}

/* ---- reading ---- */

/* The header and the parts of a small message come from one block, which would otherwise be read and decompressed for each. */
static void piece_keep(struct jmap_context *x, const struct backend_body *get)
{
    struct slice all = bytes_slice(get->body);
    if (all.n > PIECE_KEPT_MAX || get->has_filler)
        return;
    bytes_unref(&x->piece.bytes);
    x->piece.bytes = bytes_ref(get->body);
    x->piece.hash = get->hash;
    x->piece.at = get->from - (uint64_t)(get->octets.p - all.p);
}

static bool piece_recall(struct jmap_context *x, struct backend_body *get)
{
    struct slice all = bytes_slice(x->piece.bytes);
    if (get->from < x->piece.at || get->from - x->piece.at >= all.n || !body_hash_eq(&get->hash, &x->piece.hash))
        return false;
    get->body = bytes_ref(x->piece.bytes);
    get->octets = slice_from(all, get->from - x->piece.at);
    return true;
}

int jmap_piece_get(struct jmap_call *c, struct backend_body *get)
{
    if (!jmap_yield(c))
        return ERR_CANCELED;
    if (piece_recall(jmap_context_of(c), get))
        return 0;
    if (!get->hint)
        get->hint = jmap_context_of(c)->hint;
    get->op = frame_op(jmap_frame(c), jmap_client(c));
    backend_body_get(jmap_backend(c), get);
    int rc = frame_op_wait(jmap_frame(c), &get->op);
    if (rc == 0 && get->octets.n == 0) {
        bytes_unref(&get->body);
        rc = ERR_CORRUPT;
    }
    if (rc == 0)
        piece_keep(jmap_context_of(c), get);
    else if (rc != ERR_NOTFOUND)
        jmap_fail(c, "serverUnavailable", "a message body cannot be read now: %s", err_text(rc));
    return rc;
}

/* first_max: the most bytes to ask for at first. Small reads are served from caches and from the index of cold mail. */
static int pieces_read(struct jmap_call *c, const struct jmap_blob *blob, uint64_t first_max,
                       bool (*take)(void *arg, struct slice piece), void *arg)
{
    if (jmap_blob_id_wrapper_depth(&blob->id) > 0)
        return jmap_unwrapped_read(c, blob, take, arg);
    AUTO(jmap_blob_decoder) decoder;
    AUTO_BUF decoded = {};
    uint64_t at = blob->id.layer_n ? blob->id.layers[0].at : 0, left = 0;
    bool is_plain = jmap_blob_size(blob, &left), wants_more = true;
    int rc = 0;
    jmap_blob_decoder_init(&decoder, &blob->id);
    for (uint64_t max = first_max; left > 0 && wants_more; max = UINT64_MAX) {
        struct backend_body get = {.hash = blob->id.hash, .from = at, .count = left < max ? left : max};
        if ((rc = jmap_piece_get(c, &get)) != 0)
            break;
        struct slice piece = slice_first(get.octets, get.count);
        at += piece.n;
        left -= piece.n;
        if (!is_plain) {
            buf_truncate(&decoded, 0);
            jmap_blob_decoder_feed(&decoder, piece, left == 0, &decoded);
            piece = buf_slice(&decoded);
        }
        wants_more = piece.n == 0 || take(arg, piece);
        bytes_unref(&get.body);
    }
    return rc;
}

static int pieces_parse(struct jmap_call *c, const struct jmap_blob *blob, uint64_t first_max,
                        bool (*take)(void *arg, struct slice piece), void *arg)
{
    CRASH_MESSAGE(.hash = blob->id.hash);
    uint64_t size;
    if (!crash_message_is_blocked() || (jmap_blob_size(blob, &size) && size == 0))
        return pieces_read(c, blob, first_max, take, arg);
    jmap_fail(c, "serverUnavailable", "after a server error, this message can only be downloaded whole");
    return ERR_UNAVAILABLE;
}

int jmap_blob_download(struct jmap_call *c, const struct jmap_blob *blob, bool (*take)(void *arg, struct slice piece),
                       void *arg)
{
    uint64_t size;
    return (jmap_blob_size(blob, &size) ? pieces_read : pieces_parse)(c, blob, UINT64_MAX, take, arg);
}

int jmap_blob_read(struct jmap_call *c, const struct jmap_blob *blob, bool (*take)(void *arg, struct slice piece),
                   void *arg)
{
    return pieces_parse(c, blob, UINT64_MAX, take, arg);
}

struct loading {
    struct buf *out;
    size_t left;
};

static bool piece_load(void *arg, struct slice piece)
{
    struct loading *l = arg;
    piece = slice_first(piece, l->left);
    buf_append_slice(l->out, piece);
    l->left -= piece.n;
    return l->left > 0;
}

int jmap_blob_load(struct jmap_call *c, const struct jmap_blob *blob, size_t max, struct buf *out)
{
    return max ? pieces_parse(c, blob, max, piece_load, &(struct loading){out, max}) : 0;
}

struct range {
    bool (*take)(void *arg, struct slice piece);
    void *arg;
    uint64_t left;
};

/* Within an encoded message, reading would otherwise continue to that message's end. */
static bool range_take(void *arg, struct slice piece)
{
    struct range *r = arg;
    r->left -= piece.n;
    return r->take(r->arg, piece) && r->left > 0;
}

static bool range_read(const struct jmap_message *m, uint64_t at, uint64_t n,
                       bool (*take)(void *arg, struct slice piece), void *arg)
{
    struct jmap_blob blob = {.id = m->id};
    if (!jmap_blob_id_narrow(&blob.id, at, n, slice_make(NULL, 0)))
        return jmap_fail(m->call, "serverFail", "a part of the message has no blob id");
    return jmap_blob_read(m->call, &blob, range_take, &(struct range){take, arg, n}) == 0;
}

struct jmap_message jmap_blob_message(struct jmap_call *c, const struct jmap_blob_id *id,
                                      const struct jmap_message_options *options)
{
    return (struct jmap_message){.call = c, .options = options, .id = *id, .read = range_read, .yield = jmap_yield};
}

/* ---- writing ---- */

static void room_came(struct task *t)
{
    frame_wake(jmap_frame(container_of(t, struct jmap_body, room)->call));
}

/* By a task, because the method may free the body_in that is calling. */
static void on_room(void *arg)
{
    struct jmap_body *body = arg;
    if (body->is_full)
        task_post(home_of(worker_of(jmap_backend(body->call))), &body->room);
    body->is_full = false;
}

int jmap_body_begin(struct jmap_call *c, uint64_t expected, struct jmap_body *body_r)
{
    struct backend *b = jmap_backend(c);
    *body_r = (struct jmap_body){.call = c, .room.run = room_came};
    int rc = b->ops->admit(b, jmap_client(c), expected);
    if (rc == 0)
        body_r->in =
            b->ops->body_begin(b, &(struct body_in_config){.client = jmap_client(c), .room = on_room, .arg = body_r});
    return rc;
}

bool jmap_body_feed(void *body, struct slice bytes)
{
    struct jmap_body *b = body;
    b->size += bytes.n;
    if (b->size > jmap_limits(b->call)->message_max)
        return false;
    b->is_full = bytes.n > 0 && !jmap_backend(b->call)->ops->body_feed(b->in, bytes);
    if (b->is_full)
        (void)frame_wait(jmap_frame(b->call));
    return true;
}

struct body_in *jmap_body_take(struct jmap_body *body)
{
    struct body_in *in = PTR_TAKE(body->in);
    return in;
}

void jmap_body_close(struct jmap_body *body)
{
    jmap_backend(body->call)->ops->body_abandon(&body->in);
}
