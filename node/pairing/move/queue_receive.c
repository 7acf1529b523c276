/* Commits a batch of queued mail from a paired cluster. Apply checks the legs. Main loop. */
#include "node/pairing/move/queue.h"
#include "node/pairing/bodies.h"
#include "store/attributes.h"
#include "store/command_of.h"
#include "store/queue_handover.h"

static bool body_is_proven(const struct pair_request *r, struct pair_receipts *receipts, Merlion__Body *body)
{
    Merlion__Body proven = MERLION__BODY__INIT;
    if (!body || body->hash.len != BODY_HASH_SIZE || body->record.len > 0)
        return false;
    struct mirror_body wanted = {.size = body->size};
    memcpy(wanted.hash.b, body->hash.data, BODY_HASH_SIZE);
    if (!pair_receipt_find(r, receipts, &wanted, &proven))
        return false;
    body->until_ms = proven.until_ms;
    return true;
}

static int batch_commit(struct pair_request *r, Merlion__QueueHandover *h, struct pair_receipts *receipts)
{
    for (size_t i = 0; i < h->n_legs; i++)
        if (i == HANDOVER_LEGS_MAX || !body_is_proven(r, receipts, h->legs[i]->body))
            return err_set(&r->why, ERR_PROTOCOL, "a message has no valid receipt");
    h->step = MERLION__QUEUE_HANDOVER__STEP__ACCEPT;
    h->cluster = r->cluster;
    Merlion__Command command = COMMAND_OF(QUEUE_HANDOVER, queue_handover, h);
    int rc = frame_commit(r->job, &command, NULL, &r->why);
    if (rc == 0 && h->n_legs > 0 && !pair_receipts_hold(r, receipts))
        return err_set(&r->why, ERR_STALE, "the voters have changed: send the bodies again");
    return rc;
}

int queue_handover_serve(struct pair_request *r)
{
    char name[HANDOVER_NAME_SIZE];
    AUTO_VIEW v = nullptr;
    struct slice receipt;
    struct reader in = {.in = r->payload};
    const struct slice packed = read_bytes(&in, MIRROR_REQUEST_MAX);
    Merlion__QueueHandover *h = in.failed ? NULL : merlion__queue_handover__unpack(NULL, packed.n, packed.p);
    if (!h)
        return err_set(&r->why, ERR_PROTOCOL, "malformed queue handover");
    int rc = batch_commit(r, h, &(struct pair_receipts){.list = in.in});
    merlion__queue_handover__free_unpacked(h, NULL);
    rc = rc ? rc : frame_sync_view(r->job, &v);
    if (rc)
        return rc;
    rc = store_attribute_get(v, owner_cluster(), handover_name(HANDOVER_RECEIPT_ATTRIBUTE, r->cluster, name), &receipt);
    buf_append_slice(&r->reply, receipt);
    return rc;
}
