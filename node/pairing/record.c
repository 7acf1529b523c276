/* The stored form of pairings and invitations: u8 version, u64 cluster, u64 expiry, and then name, addresses, advertised
 * addresses and sealed secret, each after a u32 length. Any thread. */
#include "node/pairing/record.h"

#include "base/arena_take.h"
#include "base/auto.h"
#include "io/resolver.h"

#include <inttypes.h>
#include <stdio.h>

enum { RECORD_VERSION = 1, KEY_SIZE = 96 };
#define SECRET_PURPOSE SLICE_LITERAL("pairing")

void pair_record_encode(const struct pair_record *r, struct buf *out)
{
    buf_put_u8(out, RECORD_VERSION);
    buf_put_u64(out, r->peer.cluster);
    buf_put_u64(out, (uint64_t)r->expires_ms);
    buf_put_bytes(out, slice_str(r->peer.name));
    buf_put_bytes(out, r->addresses);
    buf_put_bytes(out, r->advertised);
    buf_put_bytes(out, r->sealed);
}

bool pair_record_decode(struct slice value, struct pair_record *record_r)
{
    struct reader in = {.in = value};
    uint8_t version = read_u8(&in);
    *record_r = (struct pair_record){.peer.cluster = read_u64(&in), .stored = value};
    record_r->expires_ms = (int64_t)read_u64(&in);
    struct slice name = read_bytes(&in, PAIR_NAME_SIZE - 1);
    if (name.n)
        memcpy(record_r->peer.name, name.p, name.n);
    record_r->addresses = read_bytes(&in, value.n);
    record_r->advertised = read_bytes(&in, value.n);
    record_r->sealed = read_bytes(&in, value.n);
    return version == RECORD_VERSION && !in.failed;
}

static struct slice key_of(const struct pair_peer *peer, char key_r[KEY_SIZE])
{
    if (peer->cluster)
        snprintf(key_r, KEY_SIZE, PAIR_PEER_PREFIX "%016" PRIx64, peer->cluster);
    else
        snprintf(key_r, KEY_SIZE, PAIR_INVITATION_PREFIX "%s", peer->name);
    return slice_str(key_r);
}

struct collection {
    struct pair_record *records;
    unsigned n;
};

static bool collect(void *arg, struct slice, struct slice value)
{
    struct collection *c = arg;
    c->n += pair_record_decode(value, &c->records[c->n]);
    return c->n < PAIR_PEERS_MAX;
}

unsigned pair_records(struct store_view *v, const char *prefix, struct pair_record records_r[PAIR_PEERS_MAX])
{
    struct collection c = {records_r, 0};
    store_attribute_each(v, owner_cluster(), slice_str(prefix), (struct slice){0}, collect, &c);
    return c.n;
}

bool pair_record_get(struct store_view *v, const struct pair_peer *peer, struct pair_record *record_r)
{
    char key[KEY_SIZE];
    struct slice value;
    store_attribute_get(v, owner_cluster(), key_of(peer, key), &value);
    return pair_record_decode(value, record_r);
}

static void change_add(struct arena *a, Merlion__AttributesSet *set, const struct pair_record *r, struct slice value)
{
    char key[KEY_SIZE];
    attribute_change_expect(a, attributes_command_add(a, set, owner_cluster(), key_of(&r->peer, key), value),
                            r->stored);
    set->notify = true;
}

void pair_record_put(struct arena *a, Merlion__AttributesSet *set, const struct pair_record *r)
{
    AUTO_BUF value = {};
    pair_record_encode(r, &value);
    change_add(a, set, r, buf_slice(&value));
}

void pair_record_remove(struct arena *a, Merlion__AttributesSet *set, const struct pair_record *r)
{
    change_add(a, set, r, (struct slice){0});
}

unsigned pair_peers(struct store_view *v, struct pair_peer peers_r[PAIR_PEERS_MAX])
{
    struct pair_record records[PAIR_PEERS_MAX];
    unsigned n = pair_records(v, PAIR_PEER_PREFIX, records);
    for (unsigned i = 0; i < n; i++)
        peers_r[i] = records[i].peer;
    return n;
}

int pair_peer_get(struct store_view *v, uint64_t cluster, struct pair_peer *peer_r)
{
    struct pair_record record;
    if (!cluster || !pair_record_get(v, &(struct pair_peer){.cluster = cluster}, &record))
        return ERR_NOTFOUND;
    *peer_r = record.peer;
    return 0;
}

int pair_peer_find(struct store_view *v, const char *name, struct pair_peer *peer_r)
{
    struct pair_peer peers[PAIR_PEERS_MAX];
    uint8_t id[8];
    for (unsigned i = pair_peers(v, peers); i-- > 0;)
        if (strcmp(peers[i].name, name) == 0) {
            *peer_r = peers[i];
            return 0;
        }
    return hex_decode(slice_str(name), id, sizeof id) == 0 ? pair_peer_get(v, get_be64(id), peer_r) : ERR_NOTFOUND;
}

/* ---- secrets ---- */

struct slice pair_secret_seal(struct arena *a, struct replication *r, const char *secret)
{
    struct buf sealed = {0};
    replication_seal(r, SECRET_PURPOSE, slice_str(secret), &sealed);
    return arena_take(a, &sealed);
}

bool pair_secret_open(struct replication *r, struct slice sealed, char secret_r[TOKEN_SECRET_N + 1])
{
    AUTO_SECRET secret = {};
    bool is_open = replication_open(r, SECRET_PURPOSE, sealed, &secret) == 0 && buf_len(&secret) == TOKEN_SECRET_N;
    memset(secret_r, 0, TOKEN_SECRET_N + 1);
    if (is_open)
        memcpy(secret_r, secret.base, TOKEN_SECRET_N);
    return is_open;
}

/* ---- addresses ---- */

bool pair_address_next(struct slice *list, char address_r[PAIR_ADDRESS_SIZE])
{
    static const char allowed[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-_:[]";
    char host[RESOLVER_HOST_SIZE];
    uint16_t port;
    size_t n = slice_find(*list, ',');
    if (n == 0 || n >= PAIR_ADDRESS_SIZE)
        return false;
    memcpy(address_r, list->p, n);
    address_r[n] = 0;
    if (strspn(address_r, allowed) != n || slice_istarts(*list, SLICE_LITERAL("unix:")) ||
        !resolver_split(address_r, host, &port) || !host[0] || !port)
        return false;
    *list = slice_from(*list, n + 1);
    return true;
}

bool pair_addresses_valid(struct slice list)
{
    char address[PAIR_ADDRESS_SIZE];
    unsigned n = 0;
    while (n < PAIR_ADDRESSES_MAX && pair_address_next(&list, address))
        n++;
    return n > 0 && list.n == 0;
}

struct address_list {
    struct buf text;
    size_t max;
};

static bool member_add(void *arg, const struct store_member *m)
{
    struct address_list *l = arg;
    if (m->pins.n && pair_addresses_valid(m->address) && buf_len(&l->text) + m->address.n < l->max)
        buf_printf(&l->text, "%s%.*s", buf_len(&l->text) ? "," : "", (int)m->address.n, m->address.p);
    return true;
}

struct slice pair_own_addresses(struct arena *a, struct store_view *v, struct slice advertised, size_t max)
{
    struct address_list members = {.max = max};
    store_member_each(v, member_add, &members);
    struct slice list = arena_copy(a, advertised.n ? advertised : buf_slice(&members.text));
    buf_close(&members.text);
    return list;
}
