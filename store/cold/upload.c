/* The way of one pack into the bucket. Nodes drop their copies as soon as PackPlace is applied, so that command comes
 * last, after the object has been compared with the pack in memory, and every record of that has been decrypted and checked.
 *
 *   FILLING ──► SEALED ──PackBegin──► BEGUN ──PUT, GET──► VERIFIED ──PackPlace × n──► NONE
 *
 * Until it is verified, the same bytes may be sent again under the same name. After that the object is never written. */
#include "store/cold/internal.h"

#include "base/log.h"

/* Well within the time for which an empty pack stays, so that no upload can arrive after the pack's deletion. */
enum { UPLOAD_MS = TIERING_LINGER_MS / 3 };

int upload_begin(struct cold_engine *g, size_t expected)
{
    uint8_t nonce[PACK_NONCE_SIZE];
    g->host.random(g->host.arg, nonce, sizeof nonce);
    int rc = pack_writer_init(&g->upload.writer, &g->host.access, nonce, expected, &g->spare, g->e);
    if (rc) {
        upload_drop(g);
        return rc;
    }
    g->upload.stage = UPLOAD_FILLING;
    g->upload.writer.pack.version = g->state.version;
    g->upload.begun_ms = g->now_ms;
    return 0;
}

void upload_add(struct cold_engine *g, uint64_t email_id, struct slice record)
{
    pack_writer_add(&g->upload.writer, record);
    buf_put_u64(&g->upload.email_ids, email_id);
}

void upload_drop(struct cold_engine *g)
{
    pack_writer_close(&g->upload.writer);
    buf_close(&g->upload.email_ids);
    g->upload = (struct upload){0};
}

/* If an earlier attempt took effect after all, its pack stays empty and is deleted in time. */
static int name_commit(struct cold_engine *g)
{
    struct store_pack *p = &g->upload.writer.pack;
    Merlion__Command c = MERLION__COMMAND__INIT;
    Merlion__PackBegin begin = MERLION__PACK_BEGIN__INIT;
    begin.id = p->id = g->state.next_pack;
    begin.nonce = (ProtobufCBinaryData){PACK_NONCE_SIZE, p->nonce};
    begin.key = p->key;
    begin.bytes = p->bytes;
    begin.version = p->version;
    c.op_case = MERLION__COMMAND__OP_PACK_BEGIN;
    c.pack_begin = &begin;
    return engine_propose(g, &c);
}

static int send_and_verify(struct cold_engine *g)
{
    const struct pack_writer *w = &g->upload.writer;
    struct bucket *bucket = g->host.access.bucket;
    char name[PACK_NAME_SIZE];
    store_pack_name(&w->pack, name);
    int rc = bucket->put(bucket, name, buf_slice(&w->data), g->e);
    if (rc == 0)
        rc = bucket->compare(bucket, name, buf_slice(&w->data), g->e);
    if (rc == ERR_NOTFOUND || rc == ERR_CORRUPT || (rc == 0 && pack_verify(&w->key, buf_slice(&w->data)) != 0))
        rc = err_set(g->e, ERR_CORRUPT, "the bucket accepted %s, but does not return what was written", name);
    return rc;
}

static int locations_commit(struct cold_engine *g)
{
    struct upload *u = &g->upload;
    uint64_t ids[TIERING_PLACE_MAX];
    uint32_t offsets[TIERING_PLACE_MAX];
    uint32_t lengths[TIERING_PLACE_MAX];
    Merlion__Command c = MERLION__COMMAND__INIT;
    Merlion__PackPlace place = MERLION__PACK_PLACE__INIT;
    struct reader email_ids = {.in = slice_from(buf_slice(&u->email_ids), u->placed * sizeof(uint64_t))};
    size_t n = 0;
    for (size_t i = u->placed; i < u->writer.n && n < TIERING_PLACE_MAX; i++, n++) {
        ids[n] = read_u64(&email_ids);
        offsets[n] = u->writer.entries[i].offset;
        lengths[n] = u->writer.entries[i].length;
    }
    place.pack = u->writer.pack.id;
    place.n_email_ids = place.n_offsets = place.n_lengths = n;
    place.email_ids = ids;
    place.offsets = offsets;
    place.lengths = lengths;
    place.horizon = u->placed + n == u->writer.n ? u->horizon : 0;
    c.op_case = MERLION__COMMAND__OP_PACK_PLACE;
    c.pack_place = &place;
    int rc = engine_propose(g, &c);
    u->placed += rc ? 0 : n;
    return rc;
}

static void upload_done(struct cold_engine *g)
{
    struct upload *u = &g->upload;
    log_event(LOG_INFO, "pack written", LOG_U("pack", u->writer.pack.id), LOG_U("bodies", u->writer.n),
              LOG_U("bytes", u->writer.pack.bytes), LOG_U("compacted", u->sources));
    if (u->horizon)
        g->cursor = u->horizon;
    g->stats.packs_written++;
    g->stats.packs_compacted += u->sources;
    g->more = true;
    g->spare = u->writer.data;
    g->spare_ms = g->now_ms;
    u->writer.data = (struct buf){0};
    upload_drop(g);
}

int upload_finish(struct cold_engine *g)
{
    struct upload *u = &g->upload;
    int rc = 0;
    if (u->writer.n == 0 || g->now_ms - u->begun_ms > UPLOAD_MS) {
        g->more = g->more || u->writer.n > 0;
        upload_drop(g);
        return 0;
    }
    if (u->stage == UPLOAD_FILLING) {
        pack_writer_end(&u->writer);
        u->stage = UPLOAD_SEALED;
    }
    if (u->stage == UPLOAD_SEALED) {
        rc = name_commit(g);
        u->stage = rc ? UPLOAD_SEALED : UPLOAD_BEGUN;
    }
    if (u->stage == UPLOAD_BEGUN) {
        rc = send_and_verify(g);
        u->stage = rc ? UPLOAD_BEGUN : UPLOAD_VERIFIED;
    }
    while (rc == 0 && u->placed < u->writer.n)
        rc = locations_commit(g);
    if (rc == 0)
        upload_done(g);
    if (rc != ERR_CONFLICT)
        return rc;
    upload_drop(g); /* the configuration has changed, or another engine was faster */
    return 0;
}
