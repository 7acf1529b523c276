/* The audit log in a scrub: the chain is intact, and every id leads to its record. */
#include "store/check/scrub.h"
#include "store/tables/audit_schema.h"

#include <limits.h>

void scrub_audit(struct scrub *c)
{
    struct key k;
    struct slice value;
    struct audit_check check = {0};
    struct audit_record r;
    uint64_t ids = 0;
    int rc = store_audit_check(c->v, &check, UINT_MAX);
    scrub_expect(c, rc == 0, "audit chain", check.next);
    for (uint64_t seq = check.first; seq < check.next && store_audit_get(c->v, seq, &r) == 0; seq++) {
        uint64_t last = 0;
        bool found = view_get(c->v, TABLE_AUDIT_ID, key_u64(&k, r.id), &value) && record_u64_read(value, &last);
        scrub_expect(c, found && last >= seq, "audit record without its id", seq);
        ids += last == seq;
    }
    bool has_head = view_get(c->v, TABLE_AUDIT, key_u64(&k, AUDIT_HEAD_KEY), &value);
    scrub_expect(c, c->count[TABLE_AUDIT] == has_head + check.next - check.first, "stray audit record", 0);
    scrub_expect(c, c->count[TABLE_AUDIT_ID] == ids, "stray audit id", 0);
}
