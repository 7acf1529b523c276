/* The stored list, little-endian:
 *
 *   u8 version, and for each password: 32 bytes of hash, u8 protocols, u32 created, u32 expires, u8 length, name
 *
 * Version 2 adds u8 length, networks. It is written only if a password has some. */
#include "node/identity/auth/app_password.h"

#include "base/mem.h"
#include "base/utf8.h"
#include "node/identity/auth/networks.h"
#include "node/identity/auth/second_factor.h"
#include "store/attribute_value.h"

#include <ctype.h>
#include <openssl/crypto.h>

#define PREFIX "mlnap"
static const char alphabet[] = "0123456789abcdefghjkmnpqrstvwxyz"; /* Crockford's base 32 */

enum { VERSION = 1, VERSION_NETWORKS = 2 };
enum { PREFIX_N = sizeof PREFIX - 1, GROUP_N = 6, RANDOM_N = 4 * GROUP_N, NORMAL_MAX = 128 };

/* ---- the text ---- */

void app_password_generate(char out[APP_PASSWORD_TEXT])
{
    uint8_t random[RANDOM_N];
    random_bytes(random, sizeof random);
    memcpy(out, PREFIX, PREFIX_N);
    out += PREFIX_N;
    for (unsigned i = 0; i < RANDOM_N; i++) {
        if (i % GROUP_N == 0)
            *out++ = '-';
        *out++ = alphabet[random[i] % (sizeof alphabet - 1)];
    }
    *out = 0;
    mem_wipe(random, sizeof random);
}

/* At most NORMAL_MAX bytes, which is far more than an app password has. */
static struct slice normalize(struct slice text, uint8_t out[NORMAL_MAX])
{
    size_t n = 0;
    for (size_t i = 0; i < text.n && n < NORMAL_MAX; i++)
        if (text.p[i] != '-' && !isspace(text.p[i]))
            out[n++] = (uint8_t)tolower(text.p[i]);
    return slice_make(out, n);
}

struct body_hash app_password_hash(struct slice text)
{
    uint8_t normal[NORMAL_MAX];
    struct body_hash hash = body_hash_of(normalize(text, normal));
    mem_wipe(normal, sizeof normal);
    return hash;
}

static bool has_prefix_at(struct slice s, size_t at)
{
    return s.n >= at + PREFIX_N && memcmp(s.p + at, PREFIX, PREFIX_N) == 0;
}

/* Does it end with the random part? Words hardly do: they have letters that the alphabet lacks, or no digits among them. */
static bool has_random_part(struct slice s)
{
    bool inner_digit = false;
    if (s.n < RANDOM_N)
        return false;
    s = slice_from(s, s.n - RANDOM_N);
    for (size_t i = 0; i < s.n; i++) {
        if (!s.p[i] || !strchr(alphabet, s.p[i]))
            return false;
        inner_digit = inner_digit || (i > 0 && isdigit(s.p[i - 1]) && isalpha(s.p[i]));
    }
    return inner_digit;
}

/* Does it end with four groups of six characters, each but the first behind a hyphen? */
static bool has_groups(struct slice text)
{
    for (size_t i = 1; i < RANDOM_N / GROUP_N; i++)
        if (text.n < i * (GROUP_N + 1) || text.p[text.n - i * (GROUP_N + 1)] != '-')
            return false;
    return true;
}

/* Does it start with the prefix but for one wrong, missing, extra or swapped character? s is longer than the prefix. */
static bool has_mistyped_prefix(struct slice s)
{
    const char *prefix = PREFIX;
    size_t at = 0;
    while (at < PREFIX_N - 1 && s.p[at] == (uint8_t)prefix[at])
        at++;
    size_t rest = PREFIX_N - at - 1;
    if (memcmp(s.p + at + 1, prefix + at + 1, rest) == 0 || memcmp(s.p + at, prefix + at + 1, rest) == 0 ||
        memcmp(s.p + at + 1, prefix + at, rest + 1) == 0)
        return true;
    return s.p[at] == (uint8_t)prefix[at + 1] && s.p[at + 1] == (uint8_t)prefix[at] &&
           memcmp(s.p + at + 2, prefix + at + 2, rest - 1) == 0;
}

bool app_password_resembles(struct slice text)
{
    uint8_t normal[NORMAL_MAX];
    struct slice s = normalize(text, normal);
    bool resembles = has_prefix_at(s, 0);
    for (size_t at = 1; at + RANDOM_N <= s.n; at++) /* pasted behind something else */
        resembles = resembles || has_prefix_at(s, at);
    if (s.n >= RANDOM_N + PREFIX_N - 2 && s.n <= RANDOM_N + PREFIX_N + 2)
        resembles = resembles || has_mistyped_prefix(s);
    resembles = resembles || (has_groups(text) && has_random_part(s)); /* without the prefix */
    mem_wipe(normal, sizeof normal);
    return resembles;
}

/* ---- an account's list ---- */

bool app_password_name_valid(struct slice name)
{
    if (name.n == 0 || name.n > APP_PASSWORD_NAME_MAX || name.p[0] == ' ' || name.p[name.n - 1] == ' ')
        return false;
    return !slice_has_control(name) && utf8_valid(name);
}

bool app_password_allows_client(const struct app_password *p, struct slice client)
{
    return !p->networks[0] || networks_cover(slice_str(p->networks), client);
}

void app_passwords_encode(const struct app_passwords *list, struct buf *out)
{
    if (list->n)
        buf_put_u8(out, VERSION_NETWORKS);
    for (const struct app_password *p = list->all; p < list->all + list->n; p++) {
        buf_append(out, p->hash.b, sizeof p->hash.b);
        buf_put_u8(out, p->protocols);
        buf_put_u32(out, p->created);
        buf_put_u32(out, p->expires);
        buf_put_u8(out, (uint8_t)strlen(p->name));
        buf_append_str(out, p->name);
        buf_put_u8(out, (uint8_t)strlen(p->networks));
        buf_append_str(out, p->networks);
    }
}

static bool entry_read(struct reader *r, uint8_t version, struct app_password *p)
{
    struct slice hash = read_exact(r, sizeof p->hash.b);
    p->protocols = read_u8(r);
    p->created = read_u32(r);
    p->expires = read_u32(r);
    struct slice name = read_exact(r, read_u8(r));
    struct slice networks = version == VERSION ? SLICE_LITERAL("") : read_exact(r, read_u8(r));
    if (r->failed || name.n == 0 || name.n > APP_PASSWORD_NAME_MAX)
        return false;
    memcpy(p->hash.b, hash.p, hash.n);
    memcpy(p->name, name.p, name.n);
    p->name[name.n] = 0;
    memcpy(p->networks, networks.p, networks.n);
    p->networks[networks.n] = 0;
    return true;
}

bool app_passwords_decode(struct slice value, struct app_passwords *list_r)
{
    struct reader r = {.in = value};
    const uint8_t version = value.n ? read_u8(&r) : VERSION;
    bool valid = version == VERSION || version == VERSION_NETWORKS;
    list_r->n = 0;
    while (valid && r.in.n)
        valid = list_r->n < APP_PASSWORDS_MAX && entry_read(&r, version, &list_r->all[list_r->n++]);
    if (!valid)
        list_r->n = 0;
    return valid;
}

void app_passwords_get(struct store_view *v, uint64_t account, struct app_passwords *list_r)
{
    (void)app_passwords_decode(attribute_value(v, owner_account(account), APP_PASSWORDS_ATTRIBUTE), list_r);
}

const struct app_password *app_passwords_match(const struct app_passwords *list, struct slice text)
{
    const struct app_password *match = NULL;
    struct body_hash hash = app_password_hash(text);
    for (const struct app_password *p = list->all; p < list->all + list->n; p++)
        if (CRYPTO_memcmp(p->hash.b, hash.b, sizeof hash.b) == 0)
            match = p;
    return match;
}

const struct app_password *app_passwords_find_name(const struct app_passwords *list, struct slice name)
{
    for (const struct app_password *p = list->all; p < list->all + list->n; p++)
        if (slice_ieq(slice_str(p->name), name))
            return p;
    return NULL;
}

const struct app_password *app_passwords_find_id(const struct app_passwords *list, uint64_t id)
{
    for (const struct app_password *p = list->all; p < list->all + list->n; p++)
        if (app_password_id(p) == id)
            return p;
    return NULL;
}

/* ---- the policy ---- */

static bool policy_get(struct store_view *v, struct attribute_owner owner, const char *set_by,
                       struct app_password_policy *policy_r)
{
    struct slice value;
    if (store_attribute_get(v, owner, SLICE_LITERAL(APP_PASSWORD_POLICY_ATTRIBUTE), &value))
        return false;
    *policy_r = (struct app_password_policy){slice_eq(value, SLICE_LITERAL("required")), set_by};
    return true;
}

struct app_password_policy app_password_policy_of_cluster(struct store_view *v)
{
    struct app_password_policy policy = {false, "default"};
    (void)policy_get(v, owner_cluster(), "cluster", &policy);
    return policy;
}

struct app_password_policy app_password_policy_of_domain(struct store_view *v, struct slice domain)
{
    struct app_password_policy policy;
    return policy_get(v, owner_domain(domain), "domain", &policy) ? policy : app_password_policy_of_cluster(v);
}

struct app_password_policy app_password_policy_of_user(struct store_view *v, const struct store_account *a)
{
    struct app_password_policy policy;
    if (second_factor_guards_password(v, a))
        return (struct app_password_policy){true, "second-factor"};
    if (policy_get(v, owner_account(a->id), "user", &policy))
        return policy;
    return app_password_policy_of_domain(v, slice_from(a->address, slice_find(a->address, '@') + 1));
}
