/* The stored form, little-endian:
 *
 *   u8 version, u32 since, u32 written, u32 network_reported
 *   for each protocol:  u32 time, and unless it is 0, 16 bytes of address. Version 2 adds JMAP, and version 3 DAV
 *   for each volume:    u32 day, u8 reported, u64 total, u64 usual
 *   u8 count, and for each network: u64 prefix, u32 used
 *   only if app passwords were used, u8 count, and for each: u32 id, u32 time */
#include "node/identity/auth/activity.h"

#include "store/attribute_value.h"

#include <arpa/inet.h>

/* Each later version has one more protocol. A record ends with the last one that was used, which keeps it short. */
enum { VERSION_1_PROTOCOLS = 4 };

static const uint8_t mapped[12] = {[10] = 0xff, [11] = 0xff};
static const uint8_t unknown[16];

struct activity_login activity_login_make(uint32_t time, unsigned protocol, struct slice address)
{
    struct activity_login l = {.time = time, .protocol = (uint8_t)protocol};
    char text[ACTIVITY_ADDRESS_TEXT] = "";
    if (address.n > 0 && address.n < sizeof text)
        memcpy(text, address.p, address.n);
    if (inet_pton(AF_INET, text, l.address + sizeof mapped) == 1)
        memcpy(l.address, mapped, sizeof mapped);
    else if (inet_pton(AF_INET6, text, l.address) != 1)
        memset(l.address, 0, sizeof l.address);
    return l;
}

static bool is_ipv4(const struct activity_login *l)
{
    return memcmp(l->address, mapped, sizeof mapped) == 0;
}

static bool is_unknown(const struct activity_login *l)
{
    return memcmp(l->address, unknown, sizeof unknown) == 0;
}

const char *activity_login_address(const struct activity_login *l, char out[ACTIVITY_ADDRESS_TEXT])
{
    out[0] = 0;
    if (is_ipv4(l))
        inet_ntop(AF_INET, l->address + sizeof mapped, out, ACTIVITY_ADDRESS_TEXT);
    else if (!is_unknown(l))
        inet_ntop(AF_INET6, l->address, out, ACTIVITY_ADDRESS_TEXT);
    return out;
}

uint64_t activity_login_network(const struct activity_login *l)
{
    if (is_ipv4(l))
        return (uint64_t)4 << 48 | get_be32(l->address + sizeof mapped) >> 8;
    return is_unknown(l) ? 0 : (uint64_t)6 << 48 | get_be64(l->address) >> 16;
}

void activity_encode(const struct activity *a, struct buf *out)
{
    unsigned protocols = ACTIVITY_PROTOCOLS;
    while (protocols > VERSION_1_PROTOCOLS && !a->logins[protocols - 1].time)
        protocols--;
    buf_put_u8(out, (uint8_t)(1 + protocols - VERSION_1_PROTOCOLS));
    buf_put_u32(out, a->since);
    buf_put_u32(out, a->written);
    buf_put_u32(out, a->network_reported);
    for (const struct activity_login *l = a->logins; l < a->logins + protocols; l++) {
        buf_put_u32(out, l->time);
        if (l->time)
            buf_append(out, l->address, sizeof l->address);
    }
    for (const struct activity_volume *v = a->volumes; v < a->volumes + VOLUME_KINDS; v++) {
        buf_put_u32(out, v->day);
        buf_put_u8(out, v->reported);
        buf_put_u64(out, v->total);
        buf_put_u64(out, v->usual);
    }
    buf_put_u8(out, (uint8_t)a->network_n);
    for (unsigned i = 0; i < a->network_n; i++) {
        buf_put_u64(out, a->networks[i].prefix);
        buf_put_u32(out, a->networks[i].used);
    }
    if (a->use_n)
        buf_put_u8(out, (uint8_t)a->use_n);
    for (unsigned i = 0; i < a->use_n; i++) {
        buf_put_u32(out, a->uses[i].id);
        buf_put_u32(out, a->uses[i].time);
    }
}

static bool uses_read(struct reader *r, struct activity *a)
{
    a->use_n = read_u8(r);
    if (a->use_n == 0 || a->use_n > APP_PASSWORDS_MAX)
        return false;
    for (unsigned i = 0; i < a->use_n; i++) {
        a->uses[i].id = read_u32(r);
        a->uses[i].time = read_u32(r);
    }
    return !r->failed && r->in.n == 0;
}

static bool record_read(struct reader *r, struct activity *a)
{
    unsigned protocols = VERSION_1_PROTOCOLS - 1U + read_u8(r);
    if (protocols < VERSION_1_PROTOCOLS || protocols > ACTIVITY_PROTOCOLS)
        return false;
    a->since = read_u32(r);
    a->written = read_u32(r);
    a->network_reported = read_u32(r);
    for (unsigned i = 0; i < ACTIVITY_PROTOCOLS; i++) {
        struct activity_login *l = &a->logins[i];
        l->protocol = (uint8_t)i;
        l->time = i < protocols ? read_u32(r) : 0;
        struct slice address = read_exact(r, l->time ? sizeof l->address : 0);
        if (address.n)
            memcpy(l->address, address.p, address.n);
    }
    for (struct activity_volume *v = a->volumes; v < a->volumes + VOLUME_KINDS; v++) {
        v->day = read_u32(r);
        v->reported = read_u8(r) != 0;
        v->total = read_u64(r);
        v->usual = read_u64(r);
    }
    a->network_n = read_u8(r);
    if (a->network_n > ACTIVITY_NETWORKS_MAX)
        return false;
    for (unsigned i = 0; i < a->network_n; i++) {
        a->networks[i].prefix = read_u64(r);
        a->networks[i].used = read_u32(r);
    }
    return !r->failed && (r->in.n == 0 || uses_read(r, a));
}

bool activity_decode(struct slice value, struct activity *a_r)
{
    *a_r = (struct activity){0};
    if (value.n == 0 || record_read(&(struct reader){.in = value}, a_r))
        return true;
    *a_r = (struct activity){0};
    return false;
}

void activity_get(struct store_view *v, uint64_t account, struct activity *a_r)
{
    (void)activity_decode(attribute_value(v, owner_account(account), ACTIVITY_ATTRIBUTE), a_r);
}

uint32_t activity_last_login(const struct activity *a)
{
    uint32_t last = 0;
    for (unsigned i = 0; i < ACTIVITY_PROTOCOLS; i++)
        if (a->logins[i].time > last)
            last = a->logins[i].time;
    return last;
}

uint32_t activity_use_time(const struct activity *a, uint64_t id)
{
    for (unsigned i = 0; i < a->use_n; i++)
        if (a->uses[i].id == (uint32_t)id)
            return a->uses[i].time;
    return 0;
}

uint32_t activity_use_put(struct activity_use *uses, unsigned *n, unsigned max, const struct activity_use *use)
{
    unsigned at = 0;
    while (at < *n && uses[at].id != use->id)
        at++;
    if (at == max)
        return use->time;
    if (at == *n)
        uses[(*n)++] = (struct activity_use){.id = use->id};
    uint32_t before = uses[at].time;
    if (use->time > before)
        uses[at].time = use->time;
    return before;
}

void activity_uses_prune(struct activity *a, const struct app_passwords *list)
{
    unsigned kept = 0;
    for (unsigned i = 0; i < a->use_n; i++) {
        bool exists = false;
        for (unsigned k = 0; k < list->n; k++)
            exists = exists || (uint32_t)app_password_id(&list->all[k]) == a->uses[i].id;
        if (exists)
            a->uses[kept++] = a->uses[i];
    }
    a->use_n = kept;
}
