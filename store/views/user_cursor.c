/* Sequential reads of users' accounts and attributes (store/user_cursor.h, store/user_addresses.h). Any thread. */
#include "store/account_parts.h"
#include "store/user_cursor.h"

#include "store/tables/attribute_schema.h"
#include "store/user_addresses.h"
#include "store/views/address.h"
#include "store/views/ownership.h"

enum { PAGE_BYTES = 4096, LINE_BYTES = 64 };

/* A cursor, and the record at which it stands. The key is empty if there is none. */
struct position {
    struct table_cursor *cursor;
    struct slice key, record;
};

struct store_user_cursor {
    struct store_view *view;
    struct position account, usage, holder, attribute;
    const uint8_t *prefetched; /* a page of the map */
};

static bool position_seek(struct position *p, struct slice wanted)
{
    if (!cursor_seek(p->cursor, wanted, &p->key, &p->record))
        p->key.n = 0;
    return slice_eq(p->key, wanted);
}

/* Trying the present record and the next one first makes a scan in ascending order sequential. */
static bool position_advance(struct position *p, struct slice wanted)
{
    if (p->key.n > 0 &&
        (slice_eq(p->key, wanted) || (cursor_next(p->cursor, &p->key, &p->record) && slice_eq(p->key, wanted))))
        return true;
    return position_seek(p, wanted);
}

struct store_user_cursor *store_user_cursor_new(struct store_view *v)
{
    struct store_user_cursor *c = mem_zalloc(sizeof *c);
    c->view = v;
    c->account.cursor = view_cursor(v, TABLE_ACCOUNT);
    c->usage.cursor = view_cursor(v, TABLE_USAGE);
    c->holder.cursor = view_cursor(v, TABLE_HOLDER);
    c->attribute.cursor = view_cursor(v, TABLE_ATTRIBUTE);
    return c;
}

void store_user_cursor_free(struct store_user_cursor **c)
{
    view_cursor_close((*c)->account.cursor);
    view_cursor_close((*c)->usage.cursor);
    view_cursor_close((*c)->holder.cursor);
    view_cursor_close((*c)->attribute.cursor);
    mem_free(PTR_TAKE(*c));
}

bool store_user_cursor_summary(struct store_user_cursor *c, uint64_t account, struct store_user_summary *summary_r)
{
    struct key k;
    struct account_record r;
    if (!position_advance(&c->account, key_u64(&k, account)) ||
        !view_whole(c->view, TABLE_ACCOUNT, record_account_read(c->account.record, &r)))
        return false;
    *summary_r = (struct store_user_summary){
        .id = account,
        .state = r.state < ACCOUNT_STATES ? (enum account_state)r.state : ACCOUNT_LOCKED,
        .quota_bytes = r.quota,
        .inbox = r.inbox,
        .created_ms = r.created_ms,
    };
    return true;
}

/* The next users' records are probably in the same page, where each step of a binary search would miss the cache. */
static void page_prefetch(struct store_user_cursor *c, const uint8_t *record)
{
    const uint8_t *page = record - (uintptr_t)record % PAGE_BYTES;
    if (page == c->prefetched)
        return;
    c->prefetched = page;
    for (size_t at = 0; at < PAGE_BYTES; at += LINE_BYTES)
        __builtin_prefetch(page + at);
}

/* Usage records lie between those of the mailboxes, so the next record is never the wanted one. */
uint64_t store_user_cursor_used(struct store_user_cursor *c, const struct store_user_summary *summary)
{
    struct key k;
    struct usage_record usage = {0};
    view_whole(c->view, TABLE_USAGE,
               position_seek(&c->usage, key_u64(&k, summary->inbox)) && record_usage_read(c->usage.record, &usage));
    if (c->usage.key.n > 0)
        page_prefetch(c, c->usage.record.p);
    return account_parts_usage(&(struct usage_source){.account = summary->id, .record = &usage, .view = c->view}).bytes;
}

/* Of the holder at which the cursor stands. */
static struct slice attribute_read(struct store_user_cursor *c, struct slice name)
{
    struct key k;
    struct holder_record holder;
    struct slice value;
    bool found = view_whole(c->view, TABLE_HOLDER, record_holder_read(c->holder.record, &holder)) &&
                 position_advance(&c->attribute, key_attribute(&k, holder.id, name)) &&
                 view_whole(c->view, TABLE_ATTRIBUTE, record_opaque_read(c->attribute.record, &value));
    return found ? value : SLICE_LITERAL("");
}

struct slice store_user_cursor_attribute(struct store_user_cursor *c, uint64_t account, struct slice name)
{
    struct key k;
    return position_advance(&c->holder, key_holder(&k, owner_account(account))) ? attribute_read(c, name)
                                                                                : SLICE_LITERAL("");
}

void store_user_attribute_each(struct store_view *v, struct slice name, uint64_t after,
                               bool (*each)(void *arg, uint64_t account, struct slice value), void *arg)
{
    struct key k;
    struct attribute_owner owner;
    struct store_user_cursor *c = store_user_cursor_new(v);
    struct position *p = &c->holder;
    for (bool has = cursor_seek(p->cursor, key_holder(&k, owner_account(after + 1)), &p->key, &p->record);
         has && p->key.p[0] == OWNER_ACCOUNT; has = cursor_next(p->cursor, &p->key, &p->record))
        if (!view_whole(v, TABLE_HOLDER, key_holder_read(p->key, &k, &owner)) ||
            !each(arg, owner.account, view_hides_owner(v, owner) ? SLICE_LITERAL("") : attribute_read(c, name)))
            break;
    store_user_cursor_free(&c);
}
