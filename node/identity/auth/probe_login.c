#include "node/identity/auth/probe_login.h"

#include "base/probe_account.h"
#include "node/identity/auth/admission.h"
#include "node/core/runtime/worker_backend.h"
#include "protocol/session.h"
#include "replication/replication.h"

#include <inttypes.h>
#include <openssl/crypto.h>
#include <stdio.h>

enum { HOUR_MS = 3600 * 1000 };

/* Empty without a key. A restored copy has the original's key, but must not take the original's service for its own. */
static struct probe_token token_derive(const struct services *s, enum probe_token_use use, int hours_from_now)
{
    struct probe_token token = {""};
    struct body_hash key;
    struct store_view *v;
    struct slice renewed;
    char purpose[64];
    if (store_view_open(s->store, &v))
        return token;
    if (store_setting_get(v, SLICE_LITERAL(SETTING_RENEWED), &renewed))
        renewed = SLICE_LITERAL("0");
    (void)snprintf(purpose, sizeof purpose, "probe %u %" PRId64 " %.*s", (unsigned)use,
                   replication_clock_ms(s->replication) / HOUR_MS + hours_from_now, (int)renewed.n,
                   (const char *)renewed.p);
    store_view_close(&v);
    if (replication_key_derive(s->replication, purpose, &key))
        (void)snprintf(token.text, sizeof token.text, "%016" PRIx64 "%016" PRIx64, get_be64(key.b),
                       get_be64(key.b + 8));
    return token;
}

struct probe_token probe_token_make(const struct services *s, enum probe_token_use use)
{
    return token_derive(s, use, 0);
}

bool probe_token_is_valid(const struct services *s, enum probe_token_use use, struct slice token)
{
    for (int hours = -1; hours <= 1 && token.n > 0; hours++) {
        struct probe_token valid = token_derive(s, use, hours);
        if (token.n == strlen(valid.text) && CRYPTO_memcmp(token.p, valid.text, token.n) == 0)
            return true;
    }
    return false;
}

bool probe_sender_is_valid(const struct services *s, struct slice address)
{
    size_t at = slice_find(address, '@');
    return slice_eq(slice_from(address, at), SLICE_LITERAL(PROBE_SENDER_DOMAIN)) &&
           probe_token_is_valid(s, PROBE_TOKEN_SENDER, slice_first(address, at));
}

struct pending_login {
    struct backend_sync sync;
    struct backend_auth *op;
};

static void login_synced(struct backend_op *sync)
{
    struct pending_login *l = container_of(sync, struct pending_login, sync.op);
    struct backend_auth *op = l->op;
    op->op.status = op->op.client->is_read_only ? ERR_UNAVAILABLE : sync->status; /* that is no uptime */
    op->protocol_off = false;
    op->account = PROBE_ACCOUNT;
    op->proof = (struct login_proof){0};
    memcpy(op->address, PROBE_ADDRESS, sizeof PROBE_ADDRESS);
    mem_free(l);
    op->op.done(&op->op);
}

static bool is_probed(const char *protocol)
{
    return strcmp(protocol, "submission") == 0 || strcmp(protocol, "imap") == 0 || strcmp(protocol, "pop3") == 0;
}

bool probe_login(struct backend *b, struct backend_auth *op)
{
    const struct session *s = op->op.client->session;
    if (!slice_eq(op->user, SLICE_LITERAL(PROBE_ADDRESS)) || !s || !is_probed(s->ops->protocol) ||
        !probe_token_is_valid(worker_of(b)->services, PROBE_TOKEN_PASSWORD, op->password))
        return false;
    struct pending_login *l = mem_alloc(sizeof *l);
    *l = (struct pending_login){.sync.op = {.done = login_synced, .client = op->op.client}, .op = op};
    b->ops->sync(b, &l->sync);
    return true;
}
