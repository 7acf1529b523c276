/* The JMAP index in a scrub. Each relation between rows is a sum of checksums, added on one side and subtracted on the other, so
 * memory does not grow with the account. An index that is not behind must also agree with the mailboxes. */
#include "store/check/scrub.h"
#include "store/removed_users.h"
#include "store/tables/email_schema.h"

enum count { COUNT_EMAILS, COUNT_UNREAD_EMAILS, COUNT_THREADS, COUNT_UNREAD_THREADS };

struct index_check {
    struct scrub *c;
    struct table_cursor *copies;
    uint64_t account;
    bool gone;
    struct head_record head, found;
    uint64_t rows, links, counts; /* sums that must end as 0 */
    uint64_t messages;
    uint64_t thread, mailbox; /* of the THREAD row before */
    uint64_t due;             /* rows that table email_due must have, over all accounts */
};

static uint64_t row_sum(struct slice key, uint64_t value)
{
    return checksum64(key) * (2 * value + 1);
}

static uint64_t pair_sum(uint64_t a, uint64_t b)
{
    struct key k;
    return checksum64(key_pair(&k, a, b));
}

static void expect(struct index_check *x, bool holds, const char *what)
{
    scrub_expect(x->c, holds, what, x->account);
}

static void due_check(struct index_check *x, int64_t time_ms, enum email_type type, uint64_t id)
{
    struct key k;
    struct slice value;
    expect(x, view_get(x->c->v, TABLE_EMAIL_DUE, key_email_due(&k, time_ms, x->account, type, id), &value),
           "JMAP work that is not listed");
    x->due++;
}

static void message_check(struct index_check *x, uint64_t mailbox, uint64_t uid, struct slice value)
{
    struct key k;
    struct pair_record copy = {0};
    struct store_message m;
    (void)record_pair_read(value, &copy);
    x->rows += row_sum(KEY_EMAIL(&k, x->account, ROW_EMAIL, copy.id,
                                 copy.value & COPY_DELETED ? PART_DELETED : PART_COPY, mailbox, uid),
                       copy.value);
    x->messages++;
    if (store_message_get(x->c->v, mailbox, (uint32_t)uid, &m) == 0)
        expect(x, m.email_id == copy.id >> 1 && (m.flags & COPY_INDEXED) == copy.value, "indexed message");
    else
        expect(x, x->head.work > 0, "indexed message that is gone");
}

static void email_check(struct index_check *x, uint64_t handle, struct slice value)
{
    struct key k;
    struct slice key, prefix = KEY_EMAIL(&k, x->account, ROW_EMAIL, handle, PART_DELETED);
    struct email_record e = {0};
    struct email_copies copies;
    (void)record_email_read(value, &e);
    email_copies_read(x->copies, x->account, handle, &copies);
    expect(x, slice_eq(e.mailboxes, copies.mailboxes) && e.unread == copies.unread, "Email and its copies");
    expect(x, copies.n > 0 || (cursor_seek(x->copies, prefix, &key, &value) && key_starts(key, prefix)),
           "Email without copies");
    uint64_t received = (uint64_t)e.received_ms;
    if (e.mailboxes.n)
        x->rows += row_sum(KEY_EMAIL(&k, x->account, ROW_ORDER, 0, time_ordered(received), handle), e.thread);
    for (size_t at = 0; at + 8 <= e.mailboxes.n; at += 8) {
        uint64_t mailbox = get_be64(e.mailboxes.p + at);
        x->rows += row_sum(KEY_EMAIL(&k, x->account, ROW_ORDER, mailbox, time_ordered(received), handle), e.thread);
        x->rows += row_sum(KEY_EMAIL(&k, x->account, ROW_THREAD, e.thread, mailbox, !e.unread, handle), received);
    }
    for (unsigned i = 0; i < EMAIL_LINKS; i++)
        x->links += e.link[i] ? pair_sum(e.link[i], 0) : 0;
}

static void snooze_check(struct index_check *x, uint64_t handle, struct slice value)
{
    struct key k;
    struct snooze_record r = {0};
    struct email_record e = {0};
    (void)record_snooze_read(value, &r);
    expect(x,
           view_get(x->c->v, TABLE_EMAIL, KEY_EMAIL(&k, x->account, ROW_EMAIL, handle, PART_RECORD), &value) &&
               record_email_read(value, &e) && mailboxes_have(e.mailboxes, r.mailbox),
           "snooze of an Email that has left its mailbox");
    x->rows += row_sum(KEY_EMAIL(&k, x->account, ROW_SNOOZE, r.mailbox, (uint64_t)r.until_ms, handle), e.thread);
    if (!r.has_returned)
        due_check(x, r.until_ms, EMAIL_TYPE_EMAIL, handle);
}

static void part_check(struct index_check *x, struct slice key, struct slice value)
{
    struct key k;
    struct slice record;
    uint64_t handle = key_email_number(key, 0), part = key_email_number(key, 1);
    uint32_t flags;
    if (part == PART_RECORD)
        email_check(x, handle, value);
    else
        expect(x, view_get(x->c->v, TABLE_EMAIL, KEY_EMAIL(&k, x->account, ROW_EMAIL, handle, PART_RECORD), &record),
               "copy or preview without Email");
    if ((part == PART_COPY || part == PART_DELETED) && record_u32_read(value, &flags))
        x->rows -= row_sum(key, flags);
}

/* Unread Emails come first among those of a thread in a mailbox. */
static void thread_count(struct index_check *x, struct slice key)
{
    uint64_t thread = key_email_number(key, 0), mailbox = key_email_number(key, 1);
    bool unread = !key_email_number(key, 2);
    x->counts += pair_sum(mailbox, COUNT_EMAILS) + unread * pair_sum(mailbox, COUNT_UNREAD_EMAILS);
    if (thread != x->thread || mailbox != x->mailbox)
        x->counts += pair_sum(mailbox, COUNT_THREADS) + unread * pair_sum(mailbox, COUNT_UNREAD_THREADS);
    x->thread = thread;
    x->mailbox = mailbox;
}

static void counts_check(struct index_check *x, uint64_t mailbox, struct slice value)
{
    struct key k;
    struct counts_record r = {0};
    (void)record_counts_read(value, &r);
    x->counts -= r.counts.emails * pair_sum(mailbox, COUNT_EMAILS) +
                 r.counts.unread_emails * pair_sum(mailbox, COUNT_UNREAD_EMAILS) +
                 r.counts.threads * pair_sum(mailbox, COUNT_THREADS) +
                 r.counts.unread_threads * pair_sum(mailbox, COUNT_UNREAD_THREADS);
    expect(x, x->head.work > 0 || view_get(x->c->v, TABLE_MAILBOX, key_u64(&k, mailbox), &value),
           "JMAP counts without mailbox");
}

static void role_check(struct index_check *x, uint64_t use, uint64_t mailbox)
{
    struct key k;
    struct slice value;
    struct mailbox_record r;
    expect(x,
           view_get(x->c->v, TABLE_MAILBOX, key_u64(&k, mailbox), &value) && record_mailbox_read(value, &r) &&
               r.use == use,
           "JMAP role without its mailbox");
}

static void object_check(struct index_check *x, enum email_type type, uint64_t id, struct slice value)
{
    struct key k;
    struct object_record r = {0};
    struct store_content content;
    (void)record_object_read(value, &r);
    x->found.objects[type - EMAIL_TYPE_IDENTITY]++;
    x->found.object_bytes[type - EMAIL_TYPE_IDENTITY] += r.bytes;
    if (r.expires_ms)
        due_check(x, r.expires_ms, type, id);
    if (type != EMAIL_TYPE_UPLOAD)
        return;
    bool stored = view_get(x->c->v, TABLE_CONTENT, key_u64(&k, id), &value) && record_content_read(value, &content);
    expect(x, stored && content.size == r.bytes, "body of an upload");
    x->c->references += stored ? scrub_reference(x->c, &content.hash, content.size) : 0;
}

static void row_check(struct index_check *x, struct slice key, struct slice value)
{
    enum email_row kind = key.p[8];
    struct pair_record link;
    uint64_t number;
    if (kind == ROW_OBJECT)
        object_check(x, (enum email_type)key_email_number(key, 0), key_email_number(key, 1), value);
    if (kind == ROW_EMAIL && key_email_number(key, 1) == PART_SNOOZE)
        snooze_check(x, key_email_number(key, 0), value);
    if (x->gone) /* the other rows are being purged */
        return;
    x->found.work += kind == ROW_WORK;
    x->found.log += kind == ROW_LOG;
    if (kind == ROW_MAILBOX)
        counts_check(x, key_email_number(key, 0), value);
    if (kind == ROW_ROLE)
        role_check(x, key_email_number(key, 0), key_email_number(key, 1));
    if (kind == ROW_MESSAGE)
        message_check(x, key_email_number(key, 0), key_email_number(key, 1), value);
    if (kind == ROW_EMAIL)
        part_check(x, key, value);
    if (kind == ROW_THREAD)
        thread_count(x, key);
    if ((kind == ROW_ORDER || kind == ROW_THREAD || kind == ROW_SNOOZE) && record_u64_read(value, &number))
        x->rows -= row_sum(key, number);
    if (kind == ROW_LINK && record_pair_read(value, &link))
        x->links -= link.value * pair_sum(key_email_number(key, 0), 0);
}

static void totals_check(struct index_check *x, const struct store_account *a)
{
    expect(x, x->rows == 0, "JMAP copies, orders and threads");
    expect(x, x->links == 0, "JMAP links of threads");
    expect(x, x->counts == 0, "JMAP counts of mailboxes");
    expect(x, x->head.work > 0 || (x->head.built && x->messages == a->messages), "messages that are not indexed");
    expect(x,
           x->head.work == x->found.work && x->head.log == x->found.log &&
               memcmp(x->head.objects, x->found.objects, sizeof x->head.objects) == 0 &&
               memcmp(x->head.object_bytes, x->found.object_bytes, sizeof x->head.object_bytes) == 0,
           "JMAP totals");
}

void scrub_email(struct scrub *c)
{
    struct slice key, value;
    struct store_account a;
    struct table_cursor *rows = view_cursor(c->v, TABLE_EMAIL);
    struct index_check x = {.copies = view_cursor(c->v, TABLE_EMAIL)};
    for (bool has = cursor_seek(rows, slice_make(NULL, 0), &key, &value); has && key.n >= 8;) {
        x = (struct index_check){.c = c, .copies = x.copies, .account = get_be64(key.p), .due = x.due};
        x.gone = store_account_get_stored(c->v, x.account, &a) != 0;
        expect(&x, x.gone || (key.n == 9 && record_head_read(value, &x.head)), "JMAP index without head");
        for (; has && key.n >= 8 && get_be64(key.p) == x.account; has = cursor_next(rows, &key, &value))
            if (record_email_valid(TABLE_EMAIL, key, value)) /* else it has been reported */
                row_check(&x, key, value);
        if (x.gone || x.head.work)
            due_check(&x, 0, 0, 0);
        if (!x.gone)
            totals_check(&x, &a);
    }
    scrub_expect(c, c->count[TABLE_EMAIL_DUE] == x.due, "stray JMAP work", 0);
    view_cursor_close(x.copies);
    view_cursor_close(rows);
}
