/* The receiver of message bodies, and its receipts (bodies.h). Main loop. */
#include "base/clock.h"
#include "node/pairing/bodies.h"
#include "store/queue_handover.h"

#include <openssl/crypto.h>
#include <openssl/hmac.h>

enum {
    MAC_SIZE = 16,
    SIGNED_SIZE = PAIR_RECEIPT_SIZE - MAC_SIZE,
    DOMAIN_BYTES_MAX = 255,
    UPLOADS_MAX = 32,
    UPLOAD_IDLE_MS = 5 * 60 * 1000,
};

/* A large body between two of its pieces. */
struct upload {
    uint64_t cluster;
    struct mirror_body body;
    struct blob_draft *draft; /* NULL: the slot is free */
    struct body_hasher hasher;
    int64_t used_ms;
};
struct pair_receiver {
    struct upload uploads[UPLOADS_MAX];
};

/* ---- receipts ---- */

static struct body_hash receipt_mac(const struct pair_request *r, const uint8_t *receipt)
{
    struct body_hash key, mac;
    uint8_t text[SIGNED_SIZE + 8];
    memcpy(text, receipt, SIGNED_SIZE);
    put_le64(text + SIGNED_SIZE, r->cluster);
    if (!replication_key_derive(r->services->replication, "body receipts", &key))
        random_bytes(&key, sizeof key);
    ENSURE(HMAC(EVP_sha256(), key.b, sizeof key.b, text, sizeof text, mac.b, NULL) != NULL);
    return mac;
}

static void receipt_add(struct pair_request *r, const struct mirror_body *body, const struct body_put *put)
{
    uint8_t text[SIGNED_SIZE];
    memcpy(text, body->hash.b, BODY_HASH_SIZE);
    put_le64(text + BODY_HASH_SIZE, body->size);
    put_le64(text + BODY_HASH_SIZE + 8, (uint64_t)put->until_ms);
    put_le64(text + BODY_HASH_SIZE + 16, put->voters);
    const struct body_hash mac = receipt_mac(r, text);
    buf_append(&r->reply, text, sizeof text);
    buf_append(&r->reply, mac.b, MAC_SIZE);
}

bool pair_receipt_find(const struct pair_request *r, struct pair_receipts *receipts, const struct mirror_body *wanted,
                       Merlion__Body *body)
{
    for (size_t i = receipts->list.n / PAIR_RECEIPT_SIZE; i-- > 0;) { /* the newest one counts */
        const uint8_t *receipt = receipts->list.p + i * PAIR_RECEIPT_SIZE;
        if (memcmp(receipt, wanted->hash.b, BODY_HASH_SIZE) != 0)
            continue;
        const struct body_hash mac = receipt_mac(r, receipt);
        const uint64_t voters = get_le64(receipt + BODY_HASH_SIZE + 16);
        body->hash = (ProtobufCBinaryData){BODY_HASH_SIZE, (uint8_t *)receipt};
        body->size = get_le64(receipt + BODY_HASH_SIZE);
        body->until_ms = (int64_t)get_le64(receipt + BODY_HASH_SIZE + 8);
        receipts->voters_differ |= receipts->voters && receipts->voters != voters;
        receipts->voters = voters;
        return CRYPTO_memcmp(mac.b, receipt + SIGNED_SIZE, MAC_SIZE) == 0 && body->size == wanted->size &&
               body->until_ms > replication_time_ms(r->services->replication) + r->services->write_wait_ms;
    }
    return false;
}

bool pair_receipts_hold(const struct pair_request *r, const struct pair_receipts *receipts)
{
    return !receipts->voters || (!receipts->voters_differ && receipts->voters == r->job->voters);
}

/* ---- storing ---- */

struct arrival {
    struct pair_request *request;
    struct reader in;
    struct upload upload;
    int status;
    size_t count, pending;
    struct arriving {
        struct body_put put;
        struct mirror_body body;
        struct arrival *arrival;
    } items[MIRROR_PAGE_ITEMS];
};

static int sender_check(struct arrival *a)
{
    struct pair_request *r = a->request;
    AUTO_VIEW v = nullptr;
    const struct slice domain = read_bytes(&a->in, DOMAIN_BYTES_MAX);
    int rc = domain.n ? frame_sync_view(r->job, &v) : ERR_PROTOCOL;
    if (rc)
        return rc;
    const bool may_send = store_ownership(v, domain).peer == r->cluster || store_was_owner(v, domain, r->cluster);
    return may_send ? 0 : err_set(&r->why, ERR_CONFLICT, "the domain is not moving between these clusters");
}

static void put_done(struct task *t)
{
    struct arrival *a = container_of(t, struct arriving, put.task)->arrival;
    if (--a->pending == 0)
        frame_wake(a->request->job);
}

static int arrival_store(struct arrival *a)
{
    struct pair_request *r = a->request;
    for (; a->pending < a->count; a->pending++) {
        struct arriving *item = &a->items[a->pending];
        item->arrival = a;
        item->put.task.run = put_done;
        item->put.home = frame_home(r->job);
        item->put.deadline_ms = clock_steady_ms() + r->services->write_wait_ms;
        replication_body_put(r->services->replication, &item->put);
    }
    if (a->count && frame_wait(r->job))
        return ERR_CANCELED;
    for (size_t i = 0; i < a->count; i++) {
        const int status = a->items[i].put.status;
        if (status)
            return err_set(&r->why, status, "cannot store mail on a majority of nodes: %s", err_text(status));
        receipt_add(r, &a->items[i].body, &a->items[i].put);
    }
    return 0;
}

static int arrival_finish(struct arrival *a, void (*verify)(void *arg))
{
    int rc = pair_job_work(a->request->job, 1, verify, a);
    if (rc == 0 && a->status)
        rc = err_set(&a->request->why, a->status, "cannot accept a message body: %s", err_text(a->status));
    return rc ? rc : arrival_store(a);
}

static void batch_verify(void *arg)
{
    struct arrival *a = arg;
    while (a->in.in.n && a->count < MIRROR_PAGE_ITEMS) {
        struct arriving *item = &a->items[a->count];
        const struct slice record = read_bytes(&a->in, PAIR_PAYLOAD_MAX);
        a->status = blob_record_check(record, &item->body.hash, &item->body.size);
        if (a->status == 0)
            a->status = item->body.size > PAIR_BATCH_BYTES ? ERR_TOOBIG : blob_record_verify(record);
        if (a->status)
            return;
        item->put.record = bytes_copy(record);
        a->count++;
    }
    a->status = a->in.in.n ? ERR_TOOBIG : 0;
}

static int batch_receive(struct pair_request *r)
{
    struct arrival a = {.request = r, .in = {.in = r->payload}};
    int rc = sender_check(&a);
    if (rc == 0)
        rc = arrival_finish(&a, batch_verify);
    for (size_t i = 0; i < a.count; i++)
        bytes_unref(&a.items[i].put.record);
    return rc;
}

/* ---- large bodies ---- */

static void upload_close(struct upload *u)
{
    blob_draft_unref(&u->draft);
    body_hasher_drop(&u->hasher);
    *u = (struct upload){0};
}

/* Takes the upload that the piece continues out of the table, or begins one. */
static int upload_take(struct pair_receiver *receiver, struct arrival *a)
{
    const struct slice hash = read_exact(&a->in, BODY_HASH_SIZE);
    const uint64_t size = read_u64(&a->in), from = read_u64(&a->in), n = a->in.in.n;
    if (a->in.failed || size > BLOB_BODY_MAX || from > size || n == 0 || n > size - from ||
        (from + n < size && n % BLOB_BLOCK))
        return ERR_PROTOCOL;
    a->upload = (struct upload){.cluster = a->request->cluster, .body.size = size};
    memcpy(a->upload.body.hash.b, hash.p, BODY_HASH_SIZE);
    if (from == 0)
        a->upload.draft = blob_draft_new(a->request->services->blobs);
    for (struct upload *u = receiver->uploads; !a->upload.draft && u < receiver->uploads + UPLOADS_MAX; u++)
        if (u->draft && u->cluster == a->upload.cluster && u->body.size == size &&
            body_hash_eq(&u->body.hash, &a->upload.body.hash) && blob_draft_size(u->draft) == from) {
            a->upload = *u;
            *u = (struct upload){0};
        }
    return a->upload.draft ? 0 : err_set(&a->request->why, ERR_BUSY, "the transfer of a large message was interrupted");
}

static void upload_keep(struct pair_receiver *receiver, const struct upload *upload)
{
    struct upload *oldest = receiver->uploads;
    for (struct upload *u = receiver->uploads; u < receiver->uploads + UPLOADS_MAX; u++)
        if (u->used_ms < oldest->used_ms)
            oldest = u;
    upload_close(oldest);
    *oldest = *upload;
    oldest->used_ms = clock_steady_ms();
}

static void piece_write(void *arg)
{
    struct arrival *a = arg;
    struct upload *u = &a->upload;
    struct blob_encoder encoder = {0};
    body_hasher_feed(&u->hasher, a->in.in);
    while (a->in.in.n)
        blob_encode_block(&encoder, read_exact(&a->in, a->in.in.n < BLOB_BLOCK ? a->in.in.n : BLOB_BLOCK));
    a->status = blob_draft_write(u->draft, &encoder);
    if (a->status || blob_draft_size(u->draft) < u->body.size)
        return;
    const struct body_hash hash = body_hasher_end(&u->hasher);
    a->status = body_hash_eq(&hash, &u->body.hash) ? 0 : ERR_CORRUPT;
    blob_draft_end(u->draft, &hash);
    a->items[a->count++] = (struct arriving){.put.draft = u->draft, .body = u->body};
}

static int piece_receive(struct pair_request *r)
{
    struct arrival a = {.request = r, .in = {.in = r->payload}};
    int rc = sender_check(&a);
    rc = rc ? rc : upload_take(r->arg, &a);
    rc = rc ? rc : arrival_finish(&a, piece_write);
    if (rc || a.count)
        upload_close(&a.upload);
    else
        upload_keep(r->arg, &a.upload);
    return rc;
}

struct pair_receiver *pair_receiver_new(struct services *s)
{
    struct pair_receiver *receiver = mem_zalloc(sizeof *receiver);
    pair_method_add(s, PAIR_METHOD_BODIES, batch_receive, receiver);
    pair_method_add(s, PAIR_METHOD_PIECE, piece_receive, receiver);
    return receiver;
}

void pair_receiver_tick(struct pair_receiver *receiver)
{
    for (struct upload *u = receiver->uploads; u < receiver->uploads + UPLOADS_MAX; u++)
        if (u->draft && clock_steady_ms() - u->used_ms > UPLOAD_IDLE_MS)
            upload_close(u);
}

void pair_receiver_free(struct pair_receiver **receiver)
{
    for (size_t i = 0; i < UPLOADS_MAX; i++)
        upload_close(&(*receiver)->uploads[i]);
    mem_free(PTR_TAKE(*receiver));
}
