/* The directory address book. An item's version is the id of its account, and its name the public id. On the request's coroutine. */
#include "node/frontend/dav/directory.h"

#include "node/core/settings/settings.h"
#include "node/identity/sharing/colleagues.h"
#include "node/identity/sharing/room.h"
#include "protocol/ical/tree.h"
#include "store/address.h"
#include "store/attribute_value.h"
#include "store/dav_write.h"
#include "store/domains.h"
#include "store/global_id.h"
#include "store/modseq.h"
#include "store/user_changes.h"

#include <inttypes.h>
#include <stdio.h>

/* ---- cards ---- */

/* The whole name is the given name, because the order of its parts is not known. */
static void card_write(struct store_view *v, const struct store_account *a, struct buf *out)
{
    char id[DAV_ACCOUNT_ID_SIZE];
    AUTO_ARENA arena = {};
    AUTO_BUF name = {};
    buf_append_byte(&name, ';');
    ical_escape(colleague_name(v, a), &name);
    buf_append_str(&name, ";;;");
    struct ical_node *card = ical_new(&arena, "VCARD");
    ical_add(card, "VERSION", SLICE_LITERAL("3.0"));
    ical_add(card, "UID", store_dav_account_id(v, a, id));
    ical_add_text(card, "FN", colleague_name(v, a));
    ical_add(card, "N", buf_slice(&name));
    ical_param_set(ical_add_text(card, "EMAIL", a->address), "TYPE", SLICE_LITERAL("WORK"));
    if (room_get(v, a->id, NULL))
        ical_add(card, "CATEGORIES", SLICE_LITERAL("Rooms"));
    ical_write(card, out);
}

static struct slice name_of(struct dav_request *r, uint64_t account)
{
    return slice_str(dav_printf(r, "%" PRIu64 ".vcf", store_id_public(dav_view(r), ID_ACCOUNT, 0, account)));
}

static uint64_t number_of(struct slice name)
{
    return slice_u64_or(slice_first(name, slice_find(name, '.')), UINT64_MAX, 0);
}

static uint64_t account_of(struct dav_request *r, struct slice name)
{
    return store_id_local(dav_view(r), ID_ACCOUNT, 0, number_of(name));
}

static bool listed_get(struct dav_request *r, uint64_t id, struct store_account *a_r)
{
    return store_account_get(dav_view(r), id, a_r) == 0 && colleague_is_listed(dav_view(r), r->user, a_r);
}

static struct dav_item item_of(struct dav_request *r, const struct store_account *a)
{
    AUTO_BUF card = {};
    card_write(dav_view(r), a, &card);
    struct dav_item item = {
        .account = r->user,
        .collection = DAV_ID_DIRECTORY,
        .version = a->id,
        .name = name_of(r, a->id),
        .etag = slice_str(dav_etag_of(buf_slice(&card), arena_alloc(r->arena, DAV_ETAG_SIZE))),
        .component = DAV_VCARD,
        .size = (uint32_t)buf_len(&card),
    };
    return item;
}

int dav_directory_find(struct dav_request *r, struct slice name, struct dav_item *item_r)
{
    struct store_account a;
    if (!listed_get(r, account_of(r, name), &a))
        return ERR_NOTFOUND;
    *item_r = item_of(r, &a);
    return slice_eq(item_r->name, name) ? 0 : ERR_NOTFOUND;
}

int dav_directory_read(struct dav_request *r, const struct dav_item *item, struct buf *out)
{
    struct store_account a;
    if (!listed_get(r, item->version, &a))
        return ERR_NOTFOUND;
    card_write(dav_view(r), &a, out);
    return 0;
}

struct walk {
    struct dav_request *request;
    dav_item_visitor *each;
    void *arg;
};

static bool account_visit(void *arg, const struct store_account *a)
{
    const struct walk *w = arg;
    const struct dav_item item = item_of(w->request, a);
    return w->each(w->arg, &item);
}

/* If that account is gone, it starts again: a repeated item does no harm. */
void dav_directory_each(struct dav_request *r, struct slice after, dav_item_visitor *each, void *arg)
{
    struct store_account a;
    struct slice address = listed_get(r, account_of(r, after), &a) ? a.address : SLICE_LITERAL("");
    colleague_each(dav_view(r), r->user, address, account_visit, &(struct walk){r, each, arg});
}

/* ---- the log ---- */

static struct attribute_owner domain_of(struct dav_request *r)
{
    struct store_account a = {0};
    (void)store_account_get(dav_view(r), r->user, &a);
    return owner_domain(store_domain_primary(dav_view(r), address_domain(a.address)));
}

static struct slice log_of(struct dav_request *r)
{
    struct slice log = attribute_value(dav_view(r), domain_of(r), USER_CHANGES_ATTRIBUTE);
    return slice_first(log, log.n - log.n % USER_CHANGE_BYTES);
}

static struct slice log_last(struct slice log)
{
    return slice_from(log, log.n - USER_CHANGE_BYTES);
}

static bool log_has(struct slice log, uint64_t account)
{
    while (log.n && get_le64(log.p + 8) != account)
        log = slice_from(log, USER_CHANGE_BYTES);
    return log.n > 0;
}

bool dav_directory_prepare(struct dav_request *r)
{
    Merlion__Command command;
    uint8_t first[USER_CHANGE_BYTES] = {0};
    if (log_of(r).n || r->base.client.is_read_only)
        return true;
    random_bytes(first, 8);
    Merlion__AttributeChange *change =
        attributes_command_add(r->arena, attributes_command(r->arena, &command), domain_of(r),
                               SLICE_LITERAL(USER_CHANGES_ATTRIBUTE), slice_make(first, sizeof first));
    attribute_change_expect(r->arena, change, SLICE_LITERAL(""));
    change->optional = true;
    int rc = request_propose(&r->base, r->arena, &command);
    return rc == 0 || dav_refuse_error(r, rc);
}

/* ---- sync tokens: "data:,directory-SETTING-MARK", and during the first listing "/" and the last account that was taken ---- */

/* The client has all changes up to the first entry of `log`. */
static char *token_write(struct dav_request *r, struct slice log, char token_r[DAV_USER_TOKEN_SIZE])
{
    (void)snprintf(token_r, DAV_USER_TOKEN_SIZE, "data:,directory-%d-%" PRIx64,
                   setting_equals(dav_view(r), SETTING_JMAP_PRINCIPALS, "yes"),
                   log.n ? get_le64(log.p) : store_modseq_at(dav_view(r), store_view_index(dav_view(r))));
    return token_r;
}

char *dav_directory_token(struct dav_request *r, char token_r[DAV_USER_TOKEN_SIZE])
{
    return token_write(r, log_last(log_of(r)), token_r);
}

/* The log from the token's entry on; empty if it has no such entry. */
static struct slice token_find(struct dav_request *r, struct slice token)
{
    char text[DAV_USER_TOKEN_SIZE];
    struct slice log = log_of(r);
    for (size_t n = USER_CHANGE_BYTES; n <= log.n; n += USER_CHANGE_BYTES) {
        const struct slice tail = slice_make(log.p + log.n - n, n);
        if (slice_eq(token, slice_str(token_write(r, tail, text))))
            return tail;
    }
    return SLICE_LITERAL("");
}

struct sync {
    bool (*each)(void *arg, struct slice name, const struct dav_item *item);
    void *arg;
    uint64_t taken;
    bool has_stopped;
};

static bool item_report(void *arg, const struct dav_item *item)
{
    struct sync *s = arg;
    s->has_stopped = !s->each(s->arg, item->name, item);
    if (!s->has_stopped)
        s->taken = item->version;
    return !s->has_stopped;
}

/* Returns the log from the last entry that was taken. */
static struct slice changes_report(struct dav_request *r, struct slice log, struct sync *s)
{
    for (struct slice next; (next = slice_from(log, USER_CHANGE_BYTES)).n; log = next) {
        struct dav_item item;
        uint64_t account = get_le64(next.p + 8);
        if (log_has(slice_from(next, USER_CHANGE_BYTES), account))
            continue;
        struct slice name = name_of(r, account);
        s->has_stopped = !s->each(s->arg, name, dav_directory_find(r, name, &item) == 0 ? &item : NULL);
        if (s->has_stopped)
            break;
    }
    return log;
}

int dav_directory_changes(struct dav_request *r, struct slice token,
                          bool (*each)(void *arg, struct slice name, const struct dav_item *item), void *arg,
                          char token_r[DAV_USER_TOKEN_SIZE])
{
    char now[DAV_USER_TOKEN_SIZE];
    size_t slash = slice_find(token, '/');
    struct sync s = {each, arg, number_of(slice_from(token, slash + 1)), false};
    struct slice log = token.p && token.n ? token_find(r, slice_first(token, slash)) : log_last(log_of(r));
    /* Without a quorum, there may be no log yet. */
    const bool is_known =
        log.n || !token.p || !token.n || slice_eq(slice_first(token, slash), slice_str(dav_directory_token(r, now)));
    /* After a rename, the last account no longer tells where the listing has stopped. */
    if (!is_known || (s.taken && log_has(slice_from(log, USER_CHANGE_BYTES), s.taken)))
        return ERR_STALE;
    if (token.n == 0 || slash < token.n)
        dav_directory_each(r, name_of(r, s.taken), item_report, &s);
    if (s.has_stopped) {
        size_t n = strlen(token_write(r, log, token_r));
        (void)snprintf(token_r + n, DAV_USER_TOKEN_SIZE - n, "/%" PRIu64, s.taken);
    } else {
        token_write(r, changes_report(r, log, &s), token_r);
    }
    return s.has_stopped;
}
