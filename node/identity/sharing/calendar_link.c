/* A link's path is CALENDAR_LINK_PATH "ACCOUNT-COLLECTION-LEVEL-SECRET.ics". Any thread.
 *
 * Its record is the account's attribute "calendar-link/COLLECTION-LEVEL": u8 version, u64 stamp, u64 time, the path's SHA-256. */
#include "node/identity/sharing/calendar_link.h"

#include "base/buf.h"
#include "base/mem.h"
#include "base/split.h"
#include "node/core/settings/settings.h"
#include "node/identity/auth/account_kind.h"
#include "node/identity/auth/admission.h"
#include "store/domain_limits.h"

#include <inttypes.h>
#include <openssl/crypto.h>
#include <stdio.h>

#define CALENDAR_LINK_ATTRIBUTE "calendar-link/"

enum { RECORD_VERSION = 1, SECRET_BYTES = 20, NAME_SIZE = 64, PATH_SIZE = 128 };

/* Changes when the account or the cluster is restored, because the backup may have a link that was revoked since. */
static uint64_t stamp_of(struct store_view *v, const struct store_account *owner)
{
    struct slice renewed;
    bool is_renewed = store_setting_get(v, SLICE_LITERAL(SETTING_RENEWED), &renewed) == 0;
    return (is_renewed ? checksum64(renewed) : 0) + (owner->id << 44) + (uint64_t)owner->created_ms;
}

/* Returns the hash. */
static struct slice record_read(struct store_view *v, const struct store_account *owner, struct slice name,
                                struct slice value, struct calendar_link *link_r)
{
    struct reader in = {.in = value};
    struct slice rest = slice_from(name, strlen(CALENDAR_LINK_ATTRIBUTE));
    uint64_t id = 0;
    uint64_t level = 0;
    bool is_valid = read_u8(&in) == RECORD_VERSION && read_u64(&in) == stamp_of(v, owner);
    *link_r = (struct calendar_link){.name = name, .created_ms = (int64_t)read_u64(&in)};
    if (is_valid && in.in.n == BODY_HASH_SIZE && slice_u64(split_next(&rest, '-'), UINT64_MAX, &id) == 0 &&
        slice_u64(rest, DAV_LEVEL_READ, &level) == 0 &&
        store_dav_collection_get(v, owner->id, id, &link_r->calendar) == 0)
        link_r->level = (enum dav_level)level;
    return in.in;
}

struct walk {
    struct store_view *view;
    const struct store_account *owner;
    bool (*each)(void *arg, const struct calendar_link *link);
    void *arg;
};

static bool attribute_visit(void *arg, struct slice name, struct slice value)
{
    const struct walk *w = arg;
    struct calendar_link link;
    (void)record_read(w->view, w->owner, name, value, &link);
    return w->each(w->arg, &link);
}

void calendar_link_each(struct store_view *v, const struct store_account *owner,
                        bool (*each)(void *arg, const struct calendar_link *link), void *arg)
{
    store_attribute_each(v, owner_account(owner->id), SLICE_LITERAL(CALENDAR_LINK_ATTRIBUTE), SLICE_LITERAL(""),
                         attribute_visit, &(struct walk){v, owner, each, arg});
}

const char *calendar_link_obstacle(struct store_view *v, const struct store_account *owner)
{
    enum account_kind kind = account_kind_get(v, owner->id);
    if (!setting_equals(v, SETTING_SHARING_LINKS, "yes"))
        return "links to calendars are turned off (setting sharing.links)";
    if (kind == KIND_LEAVER || (kind == KIND_USER && !account_logs_in(owner->state)))
        return "the user is locked or has left";
    return store_account_suspended(v, owner->id) ? "the domain is suspended" : NULL;
}

const char *calendar_link_make(struct store_view *v, struct arena *a, struct Merlion__AttributesSet *set,
                               const struct store_account *owner, const struct calendar_link *link)
{
    uint8_t secret[SECRET_BYTES];
    char text[2 * SECRET_BYTES + 1];
    char name[NAME_SIZE];
    char *path = arena_alloc(a, PATH_SIZE);
    AUTO_BUF record = {};
    random_bytes(secret, sizeof secret);
    hex_encode(slice_make(secret, sizeof secret), text);
    (void)snprintf(name, sizeof name, CALENDAR_LINK_ATTRIBUTE "%" PRIu64 "-%d", link->calendar.id, (int)link->level);
    (void)snprintf(path, PATH_SIZE, CALENDAR_LINK_PATH "%" PRIu64 "-%" PRIu64 "-%d-%s.ics", owner->id,
                   link->calendar.id, (int)link->level, text);
    const struct body_hash hash = body_hash_of(slice_str(path));
    buf_put_u8(&record, RECORD_VERSION);
    buf_put_u64(&record, stamp_of(v, owner));
    buf_put_u64(&record, (uint64_t)link->created_ms);
    buf_append(&record, hash.b, sizeof hash.b);
    attributes_command_add(a, set, owner_account(owner->id), slice_str(name), buf_slice(&record));
    return path;
}

bool calendar_link_find(struct store_view *v, struct slice path, struct calendar_link *link_r)
{
    char name[NAME_SIZE];
    struct store_account owner;
    struct slice value;
    struct slice rest = slice_from(path, strlen(CALENDAR_LINK_PATH));
    uint64_t numbers[3];
    for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++)
        if (slice_u64(split_next(&rest, '-'), UINT64_MAX, &numbers[i]) != 0)
            return false;
    (void)snprintf(name, sizeof name, CALENDAR_LINK_ATTRIBUTE "%" PRIu64 "-%" PRIu64, numbers[1], numbers[2]);
    if (store_account_get(v, numbers[0], &owner) != 0 || calendar_link_obstacle(v, &owner) ||
        store_attribute_get(v, owner_account(owner.id), slice_str(name), &value) != 0)
        return false;
    struct slice hash = record_read(v, &owner, slice_str(name), value, link_r);
    link_r->name = SLICE_LITERAL("");
    return link_r->level && CRYPTO_memcmp(hash.p, body_hash_of(path).b, hash.n) == 0;
}
