#include "store/check/scrub.h"

/* Deleted mail that can be had back. */

void scrub_kept_rows(struct scrub *c, uint64_t inbox, struct usage_record *sum)
{
    struct key k;
    struct slice key, value;
    struct kept_record r;
    struct store_content content;
    struct table_cursor *cursor = view_cursor(c->v, TABLE_KEPT);
    for (bool has = cursor_seek(cursor, key_u64(&k, inbox), &key, &value); has && get_be64(key.p) == inbox;
         has = cursor_next(cursor, &key, &value)) {
        if (!record_kept_read(value, &r))
            continue; /* it was told of */
        struct key id;
        bool is =
            view_get(c->v, TABLE_CONTENT, key_u64(&id, r.email_id), &value) && record_content_read(value, &content);
        scrub_expect(c, is && content.size == r.size, "body of a kept message", inbox);
        c->references += is ? scrub_reference(c, &content.hash, content.size) : 0;
        c->kept++;
        if (kept_is_discarded(r.reason)) { /* the last one is the oldest */
            sum->discarded_bytes += r.size;
            sum->discarded_messages++;
            sum->discarded_modseq = ~get_be64(key.p + 8);
        }
        sum->kept_bytes += r.size;
        if (sum->kept_messages++ == 0)
            sum->kept_since_ms = r.time_ms;
    }
    view_cursor_close(cursor);
}

void scrub_kept(struct scrub *c, const struct account_record *a, const struct usage_record *usage)
{
    struct key k;
    struct slice value;
    struct usage_record have = {0};
    bool own = a->keep_days != KEEP_DAYS_ALL;
    scrub_kept_rows(c, a->inbox, &have);
    scrub_expect(c, have.kept_bytes == usage->kept_bytes && have.kept_messages == usage->kept_messages, "kept counts",
                 a->inbox);
    scrub_expect(c,
                 have.discarded_bytes == usage->discarded_bytes &&
                     have.discarded_messages == usage->discarded_messages &&
                     have.discarded_modseq >= usage->discarded_modseq,
                 "discarded counts", a->inbox);
    if (have.kept_messages == 0 || a->held)
        return;
    c->oldest += have.discarded_messages > 0 && view_get(c->v, TABLE_OLDEST, key_discarding(&k, a->inbox), &value);
    scrub_expect(c, usage->kept_since_ms <= have.kept_since_ms, "kept since", a->inbox);
    scrub_expect(c,
                 view_get(c->v, TABLE_OLDEST,
                          key_oldest(&k, own, usage->kept_since_ms + (own ? days_ms(a->keep_days) : 0), a->inbox),
                          &value),
                 "kept and not listed", a->inbox);
    c->oldest++;
}
