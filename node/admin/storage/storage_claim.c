/* `storage claim`, on the command's thread. store/cold/claim.c has the rules. */
#include "node/admin/storage/storage.h"

#include "node/mailbox/objectstore/tiering.h"

void storage_claim_describe(struct storage_command *c, const struct cold_claim *claim)
{
    static const char *const states[] = {
        [COLD_CLAIM_PENDING] = "pending", [COLD_CLAIM_COMPLETE] = "complete", [COLD_CLAIM_CANCELED] = "canceled"};
    json_object_update_new(c->answer,
                           json_pack("{s:s?, s:o}", "claim", states[claim->state], "claim_ends_ms",
                                     claim->state == COLD_CLAIM_PENDING ? json_integer(claim->ends_ms) : json_null()));
}

void storage_claim_explain(struct storage_command *c, const struct cold_claim *claim)
{
    char began[UTC_TEXT_SIZE];
    char when[UTC_TEXT_SIZE];
    if (claim->state == COLD_CLAIM_PENDING)
        storage_command_note(c,
                             "The shared packs are claimed. None is deleted before the grace period ends at %s. If "
                             "another cluster writes to the bucket, the claim is canceled.",
                             storage_time_text(claim->ends_ms, when));
    else if (claim->state == COLD_CLAIM_CANCELED)
        storage_command_note(c,
                             "The claim of %s was canceled, because another cluster wrote to the bucket. Its last sign "
                             "of life was noticed at %s.",
                             storage_time_text(claim->began_ms, began), storage_time_text(claim->life_ms, when));
}

static int bucket_require(struct storage_command *c, struct err_detail *e)
{
    AUTO_VIEW v = nullptr;
    struct store_tiering t;
    const int rc = store_view_open(c->services->store, &v);
    if (rc)
        return err_set(e, rc, "cannot read the metadata store: %s", err_text(rc));
    store_tiering_get(v, &t);
    return t.bucket.n ? 0 : storage_command_no_bucket(c, e);
}

static int refusal_explain(struct storage_command *c, int rc, const struct cold_claim *claim, struct err_detail *e)
{
    char noticed[UTC_TEXT_SIZE];
    char retry[UTC_TEXT_SIZE];
    if (rc == ERR_CONFLICT) {
        c->hint = "a running cluster writes to the bucket every hour. Stop the other cluster permanently first";
        return err_set(e, rc,
                       "another cluster may still use the packs: its last sign of life was noticed at %s. If it is "
                       "gone, try again after %s",
                       storage_time_text(claim->life_ms, noticed),
                       storage_time_text(claim->life_ms + COLD_QUIET_MS, retry));
    }
    c->hint = "a claim must list, read and write the bucket: see mailctl storage test and mailctl "
              "storage status, and try again";
    /* It is the bucket that denies, not this cluster. */
    return rc == ERR_DENIED || rc == ERR_PROTOCOL || rc == ERR_CORRUPT ? ERR_UNAVAILABLE : rc;
}

static int claim_work(struct storage_command *c, struct err_detail *e)
{
    struct cold_claim claim;
    int rc = bucket_require(c, e);
    if (rc)
        return rc;
    rc = tiering_claim(c->services, &claim, e);
    if (rc)
        return refusal_explain(c, rc, &claim, e);
    storage_claim_describe(c, &claim);
    storage_claim_explain(c, &claim);
    if (claim.state == COLD_CLAIM_NONE)
        storage_command_note(c, "No pack is shared, so there is nothing to claim.");
    return 0;
}

STORAGE_HANDLER(claim_begin, admin_synced, claim_work)

/* ---- declarations (node/admin/operation.h) ---- */
// clang-format off

ADMIN_OPERATION(storage_claim, 1370, claim_begin,
    .name = "storage claim",
    .audit = AUDIT_FIRST,
    .summary = "Declare that no other cluster uses the packs",
    .about = "After a restore, a recovery or the discovery of a clone, two clusters may refer to the same packs, so "
             "neither deletes them. Run this on the cluster that remains, once the other one is permanently gone.\n\n"
             "A running cluster writes to the bucket every hour. The claim is refused until no other cluster has done so "
             "for 2 hours, and the error says when to try again. It is also refused while the bucket cannot be reached.\n\n"
             "No shared pack is deleted during a grace period of `storage.delete_after_days`, and at least one day. If "
             "another cluster writes to the bucket, the claim is canceled. `mailctl storage status` shows both.\n\n"
             "A cluster that is stopped for the whole grace period loses the cold mail that this one deletes. Never "
             "claim on a test copy.",
    .manual = "guide/object-storage.md",
    .examples = "mailctl storage claim\n",
    .destroys = "the packs that only another cluster needs, after the grace period",
    .confirm = "A stopped cluster that still needs these packs will lose mail after the grace period. Claim them?",
    .columns = {{"claim", "CLAIM", ADMIN_TEXT}, {"claim_ends_ms", "GRACE PERIOD ENDS", ADMIN_TIME}},
    .route = {"POST", "/storage/claim", "{claim:string|null, claim_ends_ms:int|null}"},
    .access = {.flags = RULE_SENSITIVE})
