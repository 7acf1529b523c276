/* The stored forms, little-endian:
 *
 *   web.logins   u8 version, and for each login: u64 id, the cookie's hash, the CSRF token, u64 stamp, u64 created, u64 seen,
 *                u64 authenticated, u8 flags, and the client and the agent, each after a u32 length
 *   web.history  u8 version, and for each login: u32 time in seconds, 16 bytes of address */
#include "node/identity/auth/web_login.h"

#include "base/mem.h"
#include "node/identity/auth/admission.h"
#include "node/core/runtime/local_attributes.h"

#include <openssl/crypto.h>

enum { VERSION = 1, FLAG_PRIVILEGED = 1, FLAG_OIDC = 2, FLAG_SECOND_FACTOR = 4, COOKIE_SIZE = 8 + WEB_SECRET_SIZE };

/* ---- cookies ---- */

struct web_cookie web_cookie_generate(uint64_t account)
{
    struct web_cookie cookie = {.account = account};
    random_bytes(cookie.secret, sizeof cookie.secret);
    return cookie;
}

static struct slice cookie_pack(const struct web_cookie *cookie, uint8_t out[COOKIE_SIZE])
{
    put_be64(out, cookie->account);
    memcpy(out + 8, cookie->secret, WEB_SECRET_SIZE);
    return slice_make(out, COOKIE_SIZE);
}

void web_cookie_format(const struct web_cookie *cookie, char out[WEB_COOKIE_TEXT_SIZE])
{
    uint8_t packed[COOKIE_SIZE];
    hex_encode(cookie_pack(cookie, packed), out);
}

bool web_cookie_parse(struct slice text, struct web_cookie *cookie_r)
{
    uint8_t packed[COOKIE_SIZE];
    if (text.n != 2 * sizeof packed || hex_decode(text, packed, sizeof packed) != 0)
        return false;
    cookie_r->account = get_be64(packed);
    memcpy(cookie_r->secret, packed + 8, WEB_SECRET_SIZE);
    return cookie_r->account != 0;
}

struct body_hash web_cookie_hash(const struct web_cookie *cookie)
{
    uint8_t packed[COOKIE_SIZE];
    return body_hash_of(cookie_pack(cookie, packed));
}

/* ---- one login ---- */

static void printable_copy(struct slice text, char *out, size_t size)
{
    text = slice_first(text, text.p ? size - 1 : 0);
    for (size_t i = 0; i < text.n; i++)
        out[i] = (char)(text.p[i] >= ' ' && text.p[i] <= '~' ? text.p[i] : '?');
    out[text.n] = 0;
}

struct web_login web_login_make(const struct web_cookie *cookie, struct slice client, struct slice agent,
                                int64_t now_ms)
{
    struct web_login login = {
        .cookie_hash = web_cookie_hash(cookie), .created_ms = now_ms, .seen_ms = now_ms, .authenticated_ms = now_ms};
    while (login.id == 0)
        random_bytes(&login.id, sizeof login.id);
    random_bytes(login.csrf, sizeof login.csrf);
    printable_copy(client, login.client, sizeof login.client);
    printable_copy(agent, login.agent, sizeof login.agent);
    return login;
}

int64_t web_login_expires_ms(const struct web_login *login)
{
    int64_t idle = login->seen_ms + (login->privileged ? WEB_PRIVILEGED_IDLE_MS : WEB_IDLE_MS);
    int64_t end = login->created_ms + (login->privileged ? WEB_PRIVILEGED_LIFETIME_MS : WEB_LIFETIME_MS);
    return idle < end ? idle : end;
}

bool web_login_is_fresh(const struct web_login *login, int64_t now_ms)
{
    return now_ms < login->authenticated_ms + WEB_FRESH_MS;
}

void web_login_id_format(uint64_t id, char out[WEB_LOGIN_ID_TEXT_SIZE])
{
    uint8_t packed[8];
    put_be64(packed, id);
    hex_encode(slice_make(packed, sizeof packed), out);
}

uint64_t web_login_id_parse(struct slice text)
{
    uint8_t packed[8];
    return text.n == 2 * sizeof packed && hex_decode(text, packed, sizeof packed) == 0 ? get_be64(packed) : 0;
}

/* ---- the list ---- */

void web_logins_encode(const struct web_logins *list, struct buf *out)
{
    if (list->n)
        buf_put_u8(out, VERSION);
    for (const struct web_login *l = list->all; l < list->all + list->n; l++) {
        buf_put_u64(out, l->id);
        buf_append(out, l->cookie_hash.b, sizeof l->cookie_hash.b);
        buf_append(out, l->csrf, sizeof l->csrf);
        buf_put_u64(out, l->stamp);
        buf_put_u64(out, (uint64_t)l->created_ms);
        buf_put_u64(out, (uint64_t)l->seen_ms);
        buf_put_u64(out, (uint64_t)l->authenticated_ms);
        buf_put_u8(out, (uint8_t)((l->privileged ? FLAG_PRIVILEGED : 0) | (l->oidc ? FLAG_OIDC : 0) |
                                  (l->second_factor ? FLAG_SECOND_FACTOR : 0)));
        buf_put_bytes(out, slice_str(l->client));
        buf_put_bytes(out, slice_str(l->agent));
    }
}

static void array_read(struct reader *in, uint8_t *out, size_t n)
{
    struct slice bytes = read_exact(in, n);
    if (bytes.n)
        memcpy(out, bytes.p, n);
}

static void login_read(struct reader *in, struct web_login *l)
{
    *l = (struct web_login){.id = read_u64(in)};
    array_read(in, l->cookie_hash.b, sizeof l->cookie_hash.b);
    array_read(in, l->csrf, sizeof l->csrf);
    l->stamp = read_u64(in);
    l->created_ms = (int64_t)read_u64(in);
    l->seen_ms = (int64_t)read_u64(in);
    l->authenticated_ms = (int64_t)read_u64(in);
    uint8_t flags = read_u8(in);
    l->privileged = flags & FLAG_PRIVILEGED;
    l->oidc = flags & FLAG_OIDC;
    l->second_factor = flags & FLAG_SECOND_FACTOR;
    printable_copy(read_bytes(in, sizeof l->client - 1), l->client, sizeof l->client);
    printable_copy(read_bytes(in, sizeof l->agent - 1), l->agent, sizeof l->agent);
}

void web_logins_decode(struct slice value, struct web_logins *list_r)
{
    struct reader in = {.in = value};
    list_r->n = 0;
    if (read_u8(&in) != VERSION)
        return;
    while (in.in.n && !in.failed && list_r->n < WEB_LOGINS_MAX)
        login_read(&in, &list_r->all[list_r->n++]);
    if (in.failed || in.in.n)
        list_r->n = 0;
}

void web_logins_prune(struct web_logins *list, uint64_t stamp, int64_t now_ms)
{
    unsigned kept = 0;
    for (unsigned i = 0; i < list->n; i++)
        if (stamp && list->all[i].stamp == stamp && now_ms < web_login_expires_ms(&list->all[i]))
            list->all[kept++] = list->all[i];
    list->n = kept;
}

void web_logins_remove(struct web_logins *list, struct web_login *login)
{
    list->n--;
    memmove(login, login + 1, (size_t)(list->all + list->n - login) * sizeof *login);
}

void web_logins_add(struct web_logins *list, const struct web_login *login)
{
    if (list->n == WEB_LOGINS_MAX) {
        struct web_login *idlest = list->all;
        for (struct web_login *l = list->all; l < list->all + list->n; l++)
            if (l->seen_ms < idlest->seen_ms)
                idlest = l;
        web_logins_remove(list, idlest);
    }
    list->all[list->n++] = *login;
}

struct web_login *web_logins_find(struct web_logins *list, uint64_t id)
{
    for (unsigned i = 0; i < list->n; i++)
        if (list->all[i].id == id)
            return &list->all[i];
    return NULL;
}

struct web_login *web_logins_find_cookie(struct web_logins *list, const struct web_cookie *cookie)
{
    struct body_hash hash = web_cookie_hash(cookie);
    for (unsigned i = 0; i < list->n; i++)
        if (CRYPTO_memcmp(list->all[i].cookie_hash.b, hash.b, sizeof hash.b) == 0)
            return &list->all[i];
    return NULL;
}

/* ---- in the store ---- */

uint64_t web_login_stamp(struct store_view *v, const struct store_account *account)
{
    return account_admit(v, account, NULL) == ADMITTED ? credential_version(v, account, CREDENTIAL_WEB_LOGIN) : 0;
}

void web_logins_get(struct store_view *v, uint64_t account, int64_t now_ms, struct web_logins *list_r)
{
    unsigned kept = 0;
    struct arena arena = {0};
    web_logins_decode(local_attribute_get(v, &arena, account, WEB_LOGINS_ATTRIBUTE), list_r);
    arena_close(&arena);
    for (const struct web_login *l = list_r->all; l < list_r->all + list_r->n; l++) {
        struct credential c = {.kind = CREDENTIAL_WEB_LOGIN,
                               .login = l,
                               .account = account,
                               .version = l->stamp,
                               .issued_ms = l->created_ms,
                               .expires_ms = web_login_expires_ms(l)};
        if (credential_admit(v, &c, NULL, now_ms) == ADMITTED)
            list_r->all[kept++] = *l;
    }
    list_r->n = kept;
}

void web_logins_end_domain(struct arena *a, struct Merlion__AttributesSet *set, struct attribute_owner domain)
{
    uint8_t generation[8];
    random_bytes(generation, sizeof generation);
    attributes_command_add(a, set, domain, SLICE_LITERAL(WEB_GENERATION_ATTRIBUTE),
                           slice_make(generation, sizeof generation));
}

/* ---- the history ---- */

unsigned web_history_decode(struct slice value, struct activity_login logins_r[WEB_HISTORY_MAX])
{
    struct reader in = {.in = value};
    unsigned n = 0;
    if (read_u8(&in) != VERSION)
        return 0;
    for (; in.in.n && !in.failed && n < WEB_HISTORY_MAX; n++) {
        logins_r[n] = (struct activity_login){.time = read_u32(&in)};
        array_read(&in, logins_r[n].address, sizeof logins_r[n].address);
    }
    return in.failed ? 0 : n;
}

void web_history_add(struct slice before, const struct web_login *login, struct buf *out)
{
    struct activity_login logins[1 + WEB_HISTORY_MAX] = {
        activity_login_make((uint32_t)(login->created_ms / 1000), 0, slice_str(login->client))};
    unsigned n = 1 + web_history_decode(before, logins + 1);
    buf_put_u8(out, VERSION);
    for (unsigned i = 0; i < n && i < WEB_HISTORY_MAX; i++) {
        buf_put_u32(out, logins[i].time);
        buf_append(out, logins[i].address, sizeof logins[i].address);
    }
}
