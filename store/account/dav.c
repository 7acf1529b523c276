/* Account part: calendars and address books, their shares and delegates, and what was deleted from them (store/dav.h). */
#include "store/account/dav_mirror.h"
#include "store/account/part.h"
#include "store/account/stream.h"
#include "store/apply/dav_state.h"
#include "store/apply/removal_state.h"
#include "store/check/scrub_dav.h"

static void usage(const struct usage_source *source, struct account_usage *sum)
{
    sum->bytes += source->record->dav_bytes;
}

bool dav_received_drop(struct store *s, uint64_t owner, uint64_t collection, uint64_t grantee)
{
    struct account *a = batch_account(s, owner);
    if (!dav_grant_drop(s, owner, collection, grantee) || !a)
        return false;
    struct dav_edit e = dav_edit_begin(s, a);
    e.head.grants--;
    dav_edit_end(&e);
    return true;
}

static bool purge(struct store *s, uint64_t account, unsigned *left)
{
    struct key k;
    for (;; --*left) {
        struct slice key = dav_row_first(s, key_u64(&k, account), NULL, NULL);
        if (key.n == 0 || *left == 0)
            return key.n == 0;
        if (key.p[8] == DAV_ROW_GRANT)
            dav_grant_drop(s, account, key_dav_number(key, 0), key_dav_number(key, 1));
        else if (key.p[8] == DAV_ROW_RECEIVED)
            (void)dav_received_drop(s, key_dav_number(key, 0), key_dav_number(key, 1), account);
        else
            batch_del(s, TABLE_DAV, key);
    }
}

static const struct part_stream stream = {.dump = dav_stream_dump, .load = dav_stream_load};

// clang-format off
ACCOUNT_PART(dav,
    .usage = usage,
    .check = scrub_dav,
    .drop = dav_due_cancel,
    .purge = purge,
    .hold = NOTHING("kept_account_set passes it on, as it does the retention period"),
    .rename = NOTHING("keyed by the account's id"),
    .stream = &stream,
    .mirror = MIRROR_SECTIONS(&dav_identity_section, &dav_head_section, &dav_collection_section, &dav_grant_section,
                              &dav_tombstone_section, &dav_item_section, &dav_kept_section));
