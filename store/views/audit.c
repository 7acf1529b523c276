/* Reads and verifies the audit log. */
#include "store/tables/audit_schema.h"
#include "store/tables/env.h"

void store_audit_head(struct store_view *v, struct audit_head *head_r)
{
    struct key k;
    struct slice value;
    if (!view_get(v, TABLE_AUDIT, key_u64(&k, AUDIT_HEAD_KEY), &value) ||
        !view_whole(v, TABLE_AUDIT, record_audit_head_read(value, head_r)))
        *head_r = AUDIT_HEAD_EMPTY;
}

int store_audit_get(struct store_view *v, uint64_t seq, struct audit_record *r)
{
    struct key k;
    struct slice value;
    bool found = seq != AUDIT_HEAD_KEY && view_get(v, TABLE_AUDIT, key_u64(&k, seq), &value) &&
                 view_whole(v, TABLE_AUDIT, record_audit_read(value, seq, r));
    return found ? 0 : ERR_NOTFOUND;
}

uint64_t store_audit_find(struct store_view *v, int64_t logged_ms)
{
    struct audit_head head;
    struct audit_record r;
    store_audit_head(v, &head);
    uint64_t low = head.first;
    uint64_t high = head.next;
    while (low < high) {
        uint64_t middle = low + (high - low) / 2;
        if (store_audit_get(v, middle, &r) == 0 && r.logged_ms < logged_ms)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

bool store_audit_covers(struct store_view *v, uint64_t id, int64_t time_ms)
{
    struct key k;
    struct slice value;
    struct audit_head head;
    if (view_get(v, TABLE_AUDIT_ID, key_u64(&k, id), &value))
        return true;
    store_audit_head(v, &head);
    return head.first > 1 && time_ms <= head.pruned_ms;
}

bool store_audit_minor_full(struct store_view *v, int64_t now_ms)
{
    struct audit_head head;
    store_audit_head(v, &head);
    return audit_minor_used(&head, now_ms) >= AUDIT_MINOR_DAILY_MAX;
}

bool store_audit_due(struct store_view *v, int64_t now_ms)
{
    struct audit_head head;
    struct audit_record oldest;
    struct slice value;
    struct slice setting = {0};
    store_audit_head(v, &head);
    if (store_audit_get(v, head.first, &oldest))
        return false;
    if (view_get(v, TABLE_SETTING, SLICE_LITERAL(AUDIT_SETTING), &value))
        view_whole(v, TABLE_SETTING, record_bytes_read(value, &setting));
    return audit_record_expired(&head, &oldest, audit_days_read(setting), now_ms);
}

static bool record_follows(const struct audit_check *check, const struct audit_record *r)
{
    struct body_hash hash = audit_record_hash(r);
    bool previous_pruned = r->seq == check->first && r->seq > 1;
    return body_hash_eq(&hash, &r->hash) && (previous_pruned || body_hash_eq(&r->previous, &check->hash));
}

int store_audit_check(struct store_view *v, struct audit_check *check, unsigned max)
{
    struct audit_head head;
    struct audit_record r;
    store_audit_head(v, &head);
    if (check->next < head.first) /* the first step, or pruning has overtaken the check */
        *check = (struct audit_check){.first = head.first, .next = head.first};
    for (; check->next < head.next; check->next++) {
        if (max-- == 0)
            return ERR_BUSY;
        if (store_audit_get(v, check->next, &r) || !record_follows(check, &r))
            return ERR_CORRUPT;
        check->hash = r.hash;
    }
    if (check->first == check->next)
        check->hash = head.hash;
    return body_hash_eq(&check->hash, &head.hash) ? 0 : ERR_CORRUPT;
}
