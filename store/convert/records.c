/* Converts the records of the unnumbered format, table by table, through the state machine's own batch functions. Indexes
 * and reference counts are rebuilt. Request results are dropped, because no command of the old log is applied again. */
#include "store/apply/state.h"
#include "store/binary.h"
#include "store/convert/internal.h"
#include "store/tables/fields.h"
#include "store/tables/queue_schema.h"

#include <stdio.h>

enum { BATCH_RECORDS = 4096, FLAG_BIT_DELETED = 8 };

struct converter {
    struct old_store *old;
    struct store *s;
    struct store_conversion *c;
    struct err_detail *e;
    enum table table; /* under way */
    uint64_t batched, bodies;
};

/* False: the record is not understood. */
typedef bool record_converter(struct converter *x, struct slice key, struct slice value);

static bool record_copy(struct converter *x, struct slice key, struct slice value)
{
    batch_insert(x->s, x->table, key, value);
    return true;
}

/* ---- cluster ---- */

/* There is no CA any more. */
static bool setting_convert(struct converter *x, struct slice key, struct slice value)
{
    return key_starts(key, SLICE_LITERAL("ca.")) || record_copy(x, key, value);
}

#define M struct member_record
static const struct field member_fields[] = {
    U64(M, instance),           U64(M, invited_until_ms),   U32(M, format_max), BYTES(M, name, KEY_MAX),
    BYTES(M, address, KEY_MAX), BYTES(M, version, KEY_MAX), FIELDS_END};

/* pinned_ms stays 0, so the member replaces its certificate as soon as it runs. */
static bool member_convert(struct converter *x, struct slice key, struct slice value)
{
    uint8_t pin[STORE_PIN_N];
    struct member_record m = {.pins = slice_make(pin, sizeof pin)};
    if (!fields_read_all(value, member_fields, &m) || x->c->pin(x->c->arg, get_be64(key.p), pin) != 0)
        return false;
    if (m.instance == 0) {
        x->c->invitations++;
        return true;
    }
    if (get_be64(key.p) == x->c->moved)
        m.address = slice_str(x->c->address);
    m.format_max = store_format_newest;
    record_member_write(batch_value(x->s), &m);
    return record_copy(x, key, buf_slice(&x->s->value));
}

/* ---- accounts and mailboxes ---- */

struct old_account {
    struct account_record r;
    struct usage_record usage;
};
#define A struct old_account
static const struct field account_fields[] = {U8(A, r.state),
                                              U64(A, r.quota),
                                              U64(A, usage.bytes),
                                              U64(A, usage.messages),
                                              U64(A, r.created_ms),
                                              U32(A, r.uidvalidity),
                                              U32(A, r.names),
                                              U64(A, r.inbox),
                                              BYTES(A, r.address, KEY_MAX),
                                              BYTES(A, r.password, SETTING_VALUE_MAX),
                                              FIELDS_END};

static bool account_convert(struct converter *x, struct slice key, struct slice value)
{
    struct key k;
    struct old_account a = {.r = {.quota_messages = MESSAGES_AS_ALL, .keep_days = KEEP_DAYS_ALL}};
    if (!fields_read_all(value, account_fields, &a))
        return false;
    record_usage_write(batch_value(x->s), &a.usage);
    batch_insert(x->s, TABLE_USAGE, key_u64(&k, a.r.inbox), buf_slice(&x->s->value));
    record_account_write(batch_value(x->s), &a.r);
    x->s->st.accounts++;
    return record_copy(x, key, buf_slice(&x->s->value));
}

struct old_mailbox {
    struct mailbox_record r;
    uint64_t expunge_floor;
    uint32_t expunge_n;
    uint8_t keyword_n;
};
#define X struct old_mailbox
static const struct field mailbox_fields[] = {
    U64(X, r.account), U32(X, r.uidvalidity), U32(X, r.uidnext),         U64(X, r.highest_modseq), U32(X, r.exists),
    U32(X, r.unseen),  U32(X, r.deleted),     U64(X, r.bytes),           U64(X, expunge_floor),    U32(X, expunge_n),
    U8(X, r.use),      BOOL(X, r.selectable), BYTES(X, r.name, KEY_MAX), U8(X, keyword_n),         FIELDS_END};

/* The expunge history is now kept per account, so the account gets the highest floor of its mailboxes. */
static bool mailbox_convert(struct converter *x, struct slice key, struct slice value)
{
    struct reader in = {.in = value};
    struct old_mailbox m = {.r = {.part_n = 1, .part = {{.id = get_be64(key.p), .first = 1}}}};
    fields_read(&in, mailbox_fields, &m);
    struct account *a = in.failed ? NULL : batch_account(x->s, m.r.account);
    if (!a || !keyword_table_init(&m.r.keywords, in.in) || m.r.keywords.n != m.keyword_n)
        return false;
    m.r.expunged = m.expunge_floor;
    if (a->usage.expunge_floor < m.expunge_floor) {
        a->usage.expunge_floor = m.expunge_floor;
        a->usage_dirty = true;
    }
    record_mailbox_write(batch_value(x->s), &m.r);
    x->s->st.mailboxes++;
    return record_copy(x, key, buf_slice(&x->s->value));
}

/* The key is mailbox, MODSEQ and first UID. The value is the last UID. */
static bool expunge_convert(struct converter *x, struct slice key, struct slice value)
{
    uint32_t last;
    struct mailbox *m = batch_mailbox(x->s, get_be64(key.p));
    if (!m || !record_u32_read(value, &last))
        return false;
    uint64_t highest = m->r.highest_modseq;
    x->s->modseq = get_be64(key.p + 8);
    batch_expunge_note(x->s, m, get_be32(key.p + 16), last);
    m->r.highest_modseq = highest;
    return true;
}

/* ---- messages ---- */

/* Adds a reference to a body. A body that is new gets the state's next email id. */
static bool body_refer(struct converter *x, const struct body_hash *hash, uint64_t size)
{
    struct slice value, summary;
    Merlion__Body body = MERLION__BODY__INIT;
    if (!old_get(x->old, TABLE_SUMMARY, key_hash(hash), &value) || !record_opaque_read(value, &summary))
        return false;
    body.hash = binary_of(key_hash(hash));
    body.size = size;
    body.summary = binary_of(summary);
    batch_content_add(x->s, &body, 1);
    return true;
}

struct old_message {
    struct store_message m;
    uint8_t flags;
};
#define E struct old_message
static const struct field message_fields[] = {U8(E, flags),       U64(E, m.keywords.word[0]),
                                              U64(E, m.modseq),   U64(E, m.internal_ms),
                                              U64(E, m.save_ms),  U64(E, m.size),
                                              U64(E, m.email_id), HASH(E, m.hash),
                                              FIELDS_END};

/* POP3 clients know the messages of INBOX as "UIDVALIDITY.UID". These UIDLs are stored like those of imported mail. An
 * origin without a UIDVALIDITY belongs to no import, and has them removed with their messages. */
static void uidl_keep(struct store *s, const struct mailbox *m, uint32_t uid)
{
    struct key k;
    char uidl[24];
    if (batch_account(s, m->r.account)->r.inbox != m->id)
        return;
    snprintf(uidl, sizeof uidl, "%u.%u", m->r.uidvalidity, uid);
    record_bytes_write(batch_value(s), slice_str(uidl));
    batch_insert(s, TABLE_UIDL, key_uid(&k, m->id, uid), buf_slice(&s->value));
    record_origin_write(batch_value(s), &(struct store_origin){.next = 1, .uidls = true});
    batch_put(s, TABLE_ORIGIN, key_u64(&k, m->id), buf_slice(&s->value));
}

/* The MODSEQ at which a message arrived was not stored: all count as having arrived at 1, and as changed since. An email id
 * belonged to a delivery and now belongs to a body, which keeps the first id found for it. */
static bool message_convert(struct converter *x, struct slice key, struct slice value)
{
    struct store *s = x->s;
    struct old_message old = {.m = {.added = 1, .numeric_id = true}};
    struct store_message *msg = &old.m;
    struct mailbox *m = batch_mailbox(s, get_be64(key.p));
    if (!m || !fields_read_all(value, message_fields, &old))
        return false;
    msg->flags = old.flags;
    uint64_t known = batch_email_find(s, key_hash(&msg->hash)), next = s->st.next_email;
    if (known && known != msg->email_id) {
        msg->email_id = known;
        x->c->merged++;
    }
    s->st.next_email = msg->email_id;
    bool referred = body_refer(x, &msg->hash, msg->size);
    s->st.next_email = next;
    part_message_add(s, m->id, get_be32(key.p + 8), msg);
    uidl_keep(s, m, get_be32(key.p + 8));
    if (msg->flags & FLAG_BIT_DELETED) {
        m->r.deleted_bytes += msg->size;
        m->dirty = true;
    }
    return referred;
}

/* ---- queue ---- */

static bool item_convert(struct converter *x, struct slice key, struct slice value)
{
    struct store_queue_item item;
    return record_queue_item_read(value, &item) && body_refer(x, &item.hash, item.size) && record_copy(x, key, value);
}

/* The state, which follows the version, has grown from u8 to u32. */
static bool leg_convert(struct converter *x, struct slice key, struct slice value)
{
    struct reader in = {.in = value};
    struct buf *b = batch_value(x->s);
    buf_put_u8(b, read_u8(&in));
    buf_put_u32(b, read_u8(&in));
    buf_append_slice(b, in.in);
    return record_copy(x, key, buf_slice(b));
}

/* The total of late journal copies is new. */
static bool queue_state_convert(struct converter *x, struct slice key, struct slice value)
{
    struct buf *b = batch_value(x->s);
    buf_append_slice(b, value);
    buf_put_u64(b, 0);
    return record_copy(x, key, buf_slice(b));
}

/* ---- all tables ---- */

/* A table comes after those that its records refer to. */
static const struct {
    enum table table;
    record_converter *convert;
} steps[] = {
    {TABLE_SETTING, setting_convert},
    {TABLE_MEMBER, member_convert},
    {TABLE_DOMAIN, record_copy},
    {TABLE_ADDRESS, record_copy},
    {TABLE_ACCOUNT, account_convert},
    {TABLE_NAME, record_copy},
    {TABLE_MAILBOX, mailbox_convert},
    {TABLE_RUNS, record_copy},
    {TABLE_EXPUNGED, expunge_convert},
    {TABLE_MESSAGE, message_convert},
    {TABLE_QUEUE, item_convert},
    {TABLE_QUEUE_LEG, leg_convert},
    {TABLE_QUEUE_ATTEMPT, record_copy},
    {TABLE_QUEUE_DUE, record_copy},
    {TABLE_QUEUE_LEASE, record_copy},
    {TABLE_QUEUE_NEXT, record_copy},
    {TABLE_DESTINATION, record_copy},
    {TABLE_QUEUE_RATE, record_copy},
    {TABLE_QUEUE_STATE, queue_state_convert},
};

static int write_failed(struct converter *x, int rc)
{
    return rc ? err_set(x->e, rc, "cannot write the metadata store: %s", err_text(rc)) : 0;
}

/* Counts a record. Commits now and then, which bounds the memory. */
static int batch_count(struct converter *x)
{
    if (++x->batched % BATCH_RECORDS != 0)
        return write_failed(x, x->s->failed);
    int rc = store_batch_commit(x->s);
    return write_failed(x, rc ? rc : store_batch_begin(x->s));
}

static int table_convert(struct converter *x, enum table t, record_converter *convert)
{
    MDB_cursor *cursor = NULL;
    MDB_val key, value;
    int rc = 0, status = mdb_cursor_open(x->old->txn, x->old->dbi[t], &cursor);
    x->table = t;
    while (rc == 0 && status == 0 && (status = mdb_cursor_get(cursor, &key, &value, MDB_NEXT)) == 0) {
        if (convert(x, slice_of(key), slice_of(value)) || x->s->failed)
            rc = batch_count(x);
        else
            rc = err_set(x->e, ERR_VERSION, "cannot convert a record of table %s", table_name(t));
        if (t == TABLE_MESSAGE)
            x->c->progress(x->c->arg, "messages", x->s->st.messages, x->old->state.messages);
    }
    if (cursor)
        mdb_cursor_close(cursor);
    if (rc == 0 && status != MDB_NOTFOUND)
        rc = err_set(x->e, ERR_IO, "cannot read table %s: %s", table_name(t), mdb_strerror(status));
    return rc;
}

static int body_convert(void *arg, const struct body_hash *hash, struct slice body)
{
    struct converter *x = arg;
    struct key k;
    struct slice value;
    uint64_t id = batch_email_find(x->s, key_hash(hash));
    if (id == 0 || !old_get(x->old, TABLE_SUMMARY, key_hash(hash), &value))
        return 0; /* garbage that was not collected yet */
    struct buf *b = batch_value(x->s);
    record_empty_write(b); /* the version; the summary follows */
    int rc = x->c->body(x->c->arg, hash, body, slice_from(value, 1), b);
    if (rc)
        return rc;
    batch_put(x->s, TABLE_SUMMARY, key_u64(&k, id), buf_slice(b));
    x->c->progress(x->c->arg, "bodies", ++x->bodies, x->old->state.bodies);
    return batch_count(x);
}

static int result_check(struct converter *x)
{
    const struct state_record *old = &x->old->state;
    struct store_stats now;
    struct sum128 digest;
    store_stats(x->s, &now);
    if (now.accounts == old->accounts && now.mailboxes == old->mailboxes && now.messages == old->messages &&
        now.bodies == old->bodies && now.body_bytes == old->body_bytes && store_scrub(x->s, &digest) == 0)
        return 0;
    return err_set(x->e, ERR_CORRUPT, "the converted metadata is inconsistent, or its totals differ from the old ones");
}

int old_store_convert(struct old_store *o, struct store *s, struct store_conversion *c, struct err_detail *e)
{
    struct converter x = {.old = o, .s = s, .c = c, .e = e};
    int rc = store_batch_begin(s);
    if (rc || (rc = store_apply_nothing(s, c->index, c->term)) != 0)
        return write_failed(&x, rc);
    s->st = (struct state_record){.next_account = o->state.next_account,
                                  .next_mailbox = o->state.next_mailbox,
                                  .next_email = o->state.next_email,
                                  .time_ms = o->state.time_ms,
                                  .format = store_format_newest};
    for (size_t i = 0; i < sizeof steps / sizeof steps[0] && rc == 0; i++)
        rc = table_convert(&x, steps[i].table, steps[i].convert);
    if (rc == 0)
        rc = old_bodies_each(o->dir, body_convert, &x, e);
    if (rc == 0)
        rc = write_failed(&x, store_batch_commit(s));
    return rc ? rc : result_check(&x);
}
