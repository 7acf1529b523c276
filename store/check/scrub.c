#include "base/log.h"
#include "base/probe_account.h"
#include "store/account_parts.h"
#include "store/check/scrub.h"
#include "store/check/scrub_domain.h"
#include "store/hidden.h"
#include "store/ownership.h"
#include "store/removed_users.h"
#include "store/tables/parts.h"

/* Reads all records in one view and checks them against each other and against the incremental digest. Memory does not
 * grow with the state: references are compared as sums of checksums, once over messages and once over contents. */

enum { FLAG_BIT_SEEN = 1, FLAG_BIT_DELETED = 8, FINDINGS_MAX = 20 };

struct tally {
    uint64_t exists, unseen, deleted, bytes, deleted_bytes, keyword_bytes;
};

static void finding(struct scrub *c, const char *what, uint64_t id)
{
    if (c->findings++ < FINDINGS_MAX)
        log_event(LOG_ERROR, "scrub: damage", LOG_S("what", what), LOG_U("id", id));
}

void scrub_expect(struct scrub *c, bool holds, const char *what, uint64_t id)
{
    if (!holds)
        finding(c, what, id);
}

/* ---- every record: its form, the digest ---- */

/* One use of a keyword in a part, as a number to add up. */
static uint64_t keyword_use(uint64_t part, uint32_t slot)
{
    struct key k;
    return checksum64(key_uid(&k, part, slot));
}

static void keyword_counter_sum(struct scrub *c, struct slice key, struct slice value)
{
    uint32_t count = 0;
    (void)record_u32_read(value, &count);
    c->keyword_uses -= count * keyword_use(get_be64(key.p), get_be32(key.p + 9));
    c->expected_marks++;
}

static void records_sum(struct scrub *c)
{
    struct record_walk w;
    enum table t;
    struct slice key, value;
    record_walk_begin(&w, c->v);
    while (record_walk_next(&w, &t, &key, &value)) {
        c->count[t]++;
        if (!record_valid(t, key, value))
            finding(c, table_name(t), key.n >= 8 ? get_be64(key.p) : 0);
        else if (t == TABLE_MARK && key.p[8] == MARK_KEYWORD_COUNT)
            keyword_counter_sum(c, key, value);
        if (t != TABLE_POSITION)
            sum128_add(&c->digest, record_sum(&c->scratch, t, key, value));
    }
    record_walk_end(&w);
}

/* ---- messages of a mailbox ---- */

uint64_t scrub_reference(struct scrub *c, const struct body_hash *hash, uint64_t size)
{
    buf_clear(&c->scratch);
    buf_append(&c->scratch, hash->b, BODY_HASH_SIZE);
    buf_put_u64(&c->scratch, size);
    return checksum64(buf_slice(&c->scratch));
}

struct walk {
    struct scrub *c;
    uint64_t mailbox;
    const struct mailbox_record *r;
    struct tally t;
    uint64_t added; /* of the message before */
    struct uid_set uids;
};

/* The indexes of a message, under its place and as it is stored. */
static void indexes_check(struct scrub *c, uint64_t part, uint32_t number)
{
    struct key k;
    struct slice value;
    struct store_message m = {0};
    bool is = view_get(c->v, TABLE_MESSAGE, key_uid(&k, part, number), &value) && record_message_read(value, &m);
    bool unseen = !(m.flags & FLAG_BIT_SEEN), deleted = m.flags & FLAG_BIT_DELETED;
    scrub_expect(c, is, "message", part);
    scrub_expect(c, m.added <= m.modseq, "modseq", part);
    scrub_expect(c,
                 view_get(c->v, TABLE_CHANGE, key_modseq(&k, part, m.modseq, number), &value) == (m.modseq != m.added),
                 "change index", part);
    scrub_expect(c, view_get(c->v, TABLE_MARK, key_mark(&k, part, MARK_UNSEEN, number), &value) == unseen,
                 "unseen index", part);
    scrub_expect(c, view_get(c->v, TABLE_MARK, key_mark(&k, part, MARK_DELETED, number), &value) == deleted,
                 "deleted index", part);
    KEYWORD_SET_EACH(slot, &m.keywords) {
        if (slot < KEYWORDS_NARROW)
            scrub_expect(c, view_get(c->v, TABLE_MARK, key_mark(&k, part, MARK_KEYWORD + slot, number), &value),
                         "keyword index", part);
        else
            c->keyword_uses += keyword_use(part, slot);
    }
    c->references += scrub_reference(c, &m.hash, m.size);
    c->messages++;
    c->expected_marks += unseen + deleted + (unsigned)__builtin_popcountll(m.keywords.word[0]);
    c->expected_changes += m.modseq != m.added;
}

static bool message_check(void *arg, const struct store_message *m)
{
    struct walk *w = arg;
    struct scrub *c = w->c;
    const struct mailbox_part *p = parts_find(w->r->part, w->r->part_n, m->uid);
    bool unseen = !(m->flags & FLAG_BIT_SEEN), deleted = m->flags & FLAG_BIT_DELETED;
    w->t.exists++;
    w->t.unseen += unseen;
    w->t.deleted += deleted;
    w->t.bytes += m->size;
    w->t.deleted_bytes += deleted ? m->size : 0;
    uid_set_add(&w->uids, m->uid, m->uid);
    uint64_t added = m->added < p->modseq ? p->modseq : m->added;
    scrub_expect(c, added >= w->added, "messages out of order", w->mailbox);
    w->added = added;
    scrub_expect(c, m->uid < w->r->uidnext && m->modseq <= w->r->highest_modseq, "uid or modseq too high", w->mailbox);
    scrub_expect(c, keyword_set_next(&m->keywords, w->r->keywords.n) == KEYWORDS_MAX, "keyword without name",
                 w->mailbox);
    indexes_check(c, p->id, m->uid - p->shift);
    return true;
}

static void mailbox_check(struct scrub *c, uint64_t id, const struct mailbox_record *r)
{
    struct walk w = {.c = c, .mailbox = id, .r = r};
    struct uid_set runs = {0};
    store_message_each(c->v, id, 1, UINT32_MAX, message_check, &w);
    store_uids(c->v, id, &runs);
    bool same = runs.n == w.uids.n;
    for (size_t i = 0; same && i < runs.n; i++)
        same = runs.ranges[i].first == w.uids.ranges[i].first && runs.ranges[i].last == w.uids.ranges[i].last;
    scrub_expect(c, same, "runs", id);
    scrub_expect(c,
                 w.t.exists == r->exists && w.t.unseen == r->unseen && w.t.deleted == r->deleted &&
                     w.t.bytes == r->bytes && w.t.deleted_bytes == r->deleted_bytes,
                 "mailbox counts", id);
    scrub_extra(c, r->account, id);
    c->mailboxes++;
    uid_set_close(&runs);
    uid_set_close(&w.uids);
}

/* ---- accounts: names, mailboxes, quota ---- */

static void name_check(struct scrub *c, uint64_t account, struct slice name, uint64_t id, struct tally *t)
{
    struct key k;
    struct slice value;
    struct mailbox_record r;
    if (!view_get(c->v, TABLE_MAILBOX, key_u64(&k, id), &value) || !record_mailbox_read(value, &r)) {
        finding(c, "name without mailbox", id);
        return;
    }
    scrub_expect(c, r.account == account && slice_eq(r.name, name), "name of a mailbox", id);
    mailbox_check(c, id, &r);
    t->bytes += r.bytes;
    t->exists += r.exists;
    t->keyword_bytes += record_mailbox_keyword_bytes(&r);
    c->named++;
}

static void account_check(struct scrub *c, uint64_t id, const struct account_record *a)
{
    struct key k;
    struct slice key, value;
    struct name_record n;
    struct tally t = {0};
    uint32_t names = 0;
    uint64_t extra = c->extra;
    struct table_cursor *cursor = view_cursor(c->v, TABLE_NAME);
    for (bool has = cursor_seek(cursor, key_u64(&k, id), &key, &value); has && get_be64(key.p) == id;
         has = cursor_next(cursor, &key, &value)) {
        names++;
        if (record_name_read_row(key, value, &n) && n.mailbox)
            name_check(c, id, n.name, n.mailbox, &t);
    }
    view_cursor_close(cursor);
    scrub_expect(c, names == a->names, "number of names", id);
    struct usage_record usage = {0};
    bool found = view_get(c->v, TABLE_USAGE, key_u64(&k, a->inbox), &value) && record_usage_read(value, &usage);
    scrub_expect(c, found && t.bytes == usage.bytes && t.exists == usage.messages, "account counts", id);
    scrub_expect(c, c->extra - extra == usage.extra, "annotations and rights of an account", id);
    scrub_expect(c, t.keyword_bytes == usage.keyword_bytes, "keyword names of an account", id);
    c->expected_expunges += usage.expunges;
    scrub_kept(c, a, &usage);
    struct address_record ar;
    found = view_get(c->v, TABLE_ADDRESS, key_address(&k, a->address), &value) && record_address_read(value, &ar);
    const bool is_removed = address_is_of_removed_user(a->address);
    scrub_expect(c, id == PROBE_ACCOUNT || is_removed || (found && ar.kind == ADDRESS_USER && ar.account == id),
                 "address", id);
    scrub_expect(c, a->state == ACCOUNT_LOCKED || !store_account_is_hidden(c->v, id), "hidden account", id);
    c->accounts += !is_removed;
}

static void accounts_check(struct scrub *c)
{
    struct slice key, value;
    struct account_record a;
    struct table_cursor *cursor = view_cursor(c->v, TABLE_ACCOUNT);
    for (bool has = cursor_seek(cursor, slice_make(NULL, 0), &key, &value); has;
         has = cursor_next(cursor, &key, &value))
        if (record_account_read(value, &a))
            account_check(c, get_be64(key.p), &a);
    view_cursor_close(cursor);
}

/* ---- what no mailbox has: copies under way, and what is to be purged ---- */

static void part_check(struct scrub *c, uint64_t part)
{
    struct key k;
    struct slice key, value;
    struct table_cursor *cursor = view_cursor(c->v, TABLE_MESSAGE);
    for (bool has = cursor_seek(cursor, key_u64(&k, part), &key, &value); has && get_be64(key.p) == part;
         has = cursor_next(cursor, &key, &value))
        indexes_check(c, part, get_be32(key.p + 8));
    view_cursor_close(cursor);
}

/* Of an account that is gone. */
static void expunges_count(struct scrub *c, uint64_t inbox)
{
    struct key k;
    struct slice key, value;
    struct table_cursor *cursor = view_cursor(c->v, TABLE_EXPUNGED);
    for (bool has = cursor_seek(cursor, key_u64(&k, inbox), &key, &value); has && get_be64(key.p) == inbox;
         has = cursor_next(cursor, &key, &value))
        c->expected_expunges++;
    view_cursor_close(cursor);
}

/* Mailboxes of an account that is gone. */
static void names_check(struct scrub *c, uint64_t account)
{
    struct key k;
    struct slice key, value;
    struct name_record n;
    struct tally t = {0};
    struct table_cursor *cursor = view_cursor(c->v, TABLE_NAME);
    for (bool has = cursor_seek(cursor, key_u64(&k, account), &key, &value); has && get_be64(key.p) == account;
         has = cursor_next(cursor, &key, &value))
        if (record_name_read_row(key, value, &n) && n.mailbox)
            name_check(c, account, n.name, n.mailbox, &t);
    view_cursor_close(cursor);
}

static void released_check(struct scrub *c, uint64_t email_id, struct slice value)
{
    struct key k;
    struct store_content content;
    uint64_t refs = 0;
    scrub_expect(c, record_u64_read(value, &refs), "chore", email_id);
    if (view_get(c->v, TABLE_CONTENT, key_u64(&k, email_id), &value) && record_content_read(value, &content))
        c->references += refs * scrub_reference(c, &content.hash, content.size);
    else
        finding(c, "released body", email_id);
}

/* A mailbox that is gone, whose messages are still in its parts. */
static void left_check(struct scrub *c, struct slice value)
{
    struct left_record l;
    struct mailbox_record m;
    if (!record_left_read(value, &l) || !record_mailbox_read(l.record, &m))
        return; /* records_sum told */
    for (unsigned i = 0; i < m.part_n; i++)
        part_check(c, m.part[i].id);
}

static void chores_check(struct scrub *c)
{
    struct slice key, value;
    struct table_cursor *cursor = view_cursor(c->v, TABLE_CHORE);
    for (bool has = cursor_seek(cursor, slice_make(NULL, 0), &key, &value); has;
         has = cursor_next(cursor, &key, &value)) {
        uint64_t id = get_be64(key.p + 1);
        if (key.p[0] == CHORE_PURGE) {
            scrub_readers(c, id, 0);
            scrub_attribute_rows(c, id);
        }
        if (key.p[0] == CHORE_PURGE || key.p[0] == CHORE_STAGED)
            part_check(c, id);
        else if (key.p[0] == CHORE_EXPUNGED)
            expunges_count(c, id);
        else if (key.p[0] == CHORE_ACCOUNT)
            names_check(c, id);
        else if (key.p[0] == CHORE_RELEASE)
            released_check(c, id, value);
        else if (key.p[0] == CHORE_KEEP)
            left_check(c, value);
        else if (key.p[0] == CHORE_FORGET)
            scrub_kept_rows(c, id, &(struct usage_record){0});
    }
    view_cursor_close(cursor);
}

void scrub_mail(struct scrub *c)
{
    accounts_check(c);
    chores_check(c);
}

/* ---- contents, totals ---- */

static bool content_check(void *arg, const struct store_content *content)
{
    struct scrub *c = arg;
    struct key k;
    struct slice value;
    uint64_t id = 0;
    c->references -= content->refs * scrub_reference(c, &content->hash, content->size);
    c->bodies++;
    c->body_bytes += content->size;
    scrub_expect(c, content->refs > 0, "content without references", 0);
    scrub_expect(c, view_get(c->v, TABLE_SUMMARY, key_u64(&k, content->email_id), &value), "content without summary",
                 0);
    scrub_expect(c,
                 view_get(c->v, TABLE_HASH, key_hash(&content->hash), &value) && record_u64_read(value, &id) &&
                     id == content->email_id,
                 "content without its hash", 0);
    return true;
}

static void totals_check(struct scrub *c)
{
    struct slice value;
    struct state_record st = {0};
    if (view_get(c->v, TABLE_STATE, key_state(), &value))
        record_state_read(value, &st);
    scrub_expect(c, c->references == 0, "references to contents", 0);
    scrub_expect(c, st.accounts == c->accounts && st.mailboxes == c->mailboxes && st.messages == c->messages, "totals",
                 0);
    scrub_expect(c, st.bodies == c->bodies && st.body_bytes == c->body_bytes, "totals of bodies", 0);
    scrub_expect(c, c->count[TABLE_SUMMARY] == c->bodies, "summary without content", 0);
    scrub_expect(c, c->count[TABLE_RECENT] == st.recent, "recent deliveries", 0);
    scrub_expect(c, c->count[TABLE_HASH] == st.hashes, "number of hashes", 0);
}

int store_scrub(struct store *s, struct sum128 *digest_r)
{
    struct scrub c = {0};
    struct slice value;
    struct position_record p = {0};
    int rc = store_view_open(s, &c.v);
    if (rc)
        return rc;
    store_view_show_copies(c.v);
    records_sum(&c);
    if (view_get(c.v, TABLE_POSITION, key_position(), &value))
        scrub_expect(&c, record_position_read(value, &p), "position", 0);
    scrub_expect(&c, sum128_eq(c.digest, p.digest), "digest", 0);
    account_parts_check(&c);
    scrub_queue(&c);
    scrub_domains(&c);
    scrub_attributes(&c);
    scrub_audit(&c);
    scrub_tiering(&c);
    store_content_each(c.v, 0, content_check, &c);
    totals_check(&c);
    *digest_r = c.digest;
    store_view_close(&c.v);
    buf_close(&c.scratch);
    return c.findings ? ERR_CORRUPT : 0;
}
