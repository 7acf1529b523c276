#include "node/identity/auth/known.h"

#include "base/err.h"
#include "node/core/cluster/tell.h"

#include <openssl/evp.h>
#include <openssl/hmac.h>

/* A message between nodes: the secrets, then names (names.h). */
_Static_assert(2 + SECRETS_MAX * (4 + SECRET_N) <= NAMES_HEAD_MAX, "the secrets fit");

struct known {
    struct secrets *secrets;
    struct names *names;
};

struct known *known_new(struct secrets *s)
{
    struct known *k = mem_zalloc(sizeof *k);
    k->secrets = s;
    k->names = names_new(KNOWN_KEEP_MS / 1000, KNOWN_FRESH_MS / 1000);
    return k;
}

void known_free(struct known **k)
{
    if (*k)
        names_free(&(*k)->names);
    mem_free(PTR_TAKE(*k));
}

static void name_of(const struct secret *s, const struct login_proof *p, uint8_t name[KNOWN_NAME_N])
{
    uint8_t mac[32];
    unsigned n = sizeof mac;
    ENSURE(HMAC(EVP_sha256(), s->key, SECRET_N, p->bytes, sizeof p->bytes, mac, &n) != NULL && n == sizeof mac);
    memcpy(name, mac, KNOWN_NAME_N);
}

bool known_has(struct known *k, const struct login_proof *p, int64_t now_ms)
{
    struct secret secrets[SECRETS_MAX];
    uint8_t name[KNOWN_NAME_N];
    bool has = false;
    unsigned n = secrets_get(k->secrets, now_ms, secrets);
    for (unsigned i = 0; i < n && !has; i++) {
        name_of(&secrets[i], p, name);
        has = names_has(k->names, name, now_ms);
    }
    return has;
}

void known_add(struct known *k, const struct login_proof *p, int64_t now_ms)
{
    struct secret secrets[SECRETS_MAX];
    uint8_t name[KNOWN_NAME_N];
    secrets_get(k->secrets, now_ms, secrets);
    name_of(&secrets[0], p, name);
    names_add(k->names, name, now_ms);
}

void known_add_for(struct known *k, const struct login_proof *p, uint32_t keep_s, int64_t now_ms)
{
    struct secret secrets[SECRETS_MAX];
    uint8_t name[KNOWN_NAME_N];
    secrets_get(k->secrets, now_ms, secrets);
    name_of(&secrets[0], p, name);
    names_add_for(k->names, name, keep_s, now_ms);
}

unsigned known_fingerprints(struct known *k, const struct login_proof *p, int64_t now_ms, uint32_t out_r[SECRETS_MAX])
{
    struct secret secrets[SECRETS_MAX];
    uint8_t name[KNOWN_NAME_N];
    unsigned n = secrets_get(k->secrets, now_ms, secrets);
    for (unsigned i = 0; i < n; i++) {
        name_of(&secrets[i], p, name);
        out_r[i] = get_le32(name);
    }
    return n;
}

/* ---- between nodes ---- */

void known_told(struct known *k, struct slice bytes, int64_t now_ms)
{
    struct reader in = {.in = bytes};
    secrets_read(k->secrets, now_ms, &in);
    if (!in.failed)
        names_told(k->names, in.in, now_ms);
}

void known_member_up(struct known *k, uint64_t member)
{
    names_member_up(k->names, member);
}

void known_tick(struct known *k, int64_t now_ms, tell_function *tell, void *arg)
{
    AUTO_BUF head = {};
    buf_put_u8(&head, TELL_KNOWN);
    secrets_write(k->secrets, now_ms, &head);
    names_tick(k->names, now_ms, buf_slice(&head), tell, arg);
}
