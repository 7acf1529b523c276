/* identity/cert.c without keys: a certificate is a number, and a join token's secret is shown as it is. Key material would
 * differ in each run of a seed, and costs more time than the rest of it. The others of the room are the production's. */
#include "replication/identity/internal.h"

#include "tests/sim/net.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

/* ---- the pair as text ---- */

int identity_pair_make(const struct link_identity *of, char **pair_r, struct err_detail *e)
{
    char text[48];
    (void)of, (void)e;
    snprintf(text, sizeof text, "sim-pair %016" PRIx64 "\n", sim_random() | 1);
    *pair_r = mem_strdup(text);
    return 0;
}

/* The simulation restores no cluster. */
int identity_pair_make_restored(const struct seal_keys *keys, int64_t time_ms, char **pair_r, struct err_detail *e)
{
    (void)keys, (void)time_ms;
    return identity_pair_make(NULL, pair_r, e);
}

int64_t identity_peer_restored_ms(SSL *ssl)
{
    (void)ssl;
    return 0;
}

static uint64_t serial_of(const char *pair)
{
    uint64_t serial;
    return sscanf(pair, "sim-pair %16" SCNx64, &serial) == 1 ? serial : 0;
}

static void pin_make(uint64_t serial, struct pin *pin_r)
{
    *pin_r = (struct pin){{0}};
    memcpy(pin_r->sha256, &serial, sizeof serial);
}

int identity_pair_pin(const char *pair, struct pin *pin_r)
{
    pin_make(serial_of(pair), pin_r);
    return serial_of(pair) ? 0 : ERR_INVALID;
}

/* The number lies where the production has its certificate. */
int identity_pair_use(struct trust *t, const char *pair, struct err_detail *e)
{
    uint64_t serial = serial_of(pair);
    if (!serial)
        return err_set(e, ERR_INVALID, "this node's certificate or key is unusable");
    t->cert = (X509 *)(uintptr_t)serial;
    return 0;
}

void identity_pair_drop(struct trust *t)
{
    t->cert = NULL;
}

void identity_pin(const struct link_identity *id, struct pin *pin_r)
{
    pin_make((uintptr_t)id->trust->cert, pin_r);
}

/* ---- contexts ---- */

static SSL_CTX *context_make(struct trust *t, const char *secret, unsigned refs)
{
    struct sim_context *c = mem_alloc(sizeof *c);
    *c = (struct sim_context){.refs = refs, .trust = t, .secret = secret};
    return (SSL_CTX *)c;
}

int identity_contexts_make(struct trust *t, SSL_CTX **client_r, SSL_CTX **server_r, struct err_detail *e)
{
    (void)e;
    *client_r = *server_r = context_make(t, NULL, 2);
    return 0;
}

int identity_join_context_make(const char *secret, SSL_CTX **client_r, struct err_detail *e)
{
    (void)e;
    *client_r = context_make(NULL, secret, 1);
    return 0;
}

/* In the place of OpenSSL's for the whole program: nothing here has another context. */
void SSL_CTX_free(SSL_CTX *ctx)
{
    struct sim_context *c = (struct sim_context *)ctx;
    if (c && --c->refs == 0)
        mem_free(c);
}

/* ---- the handshake ---- */

void sim_cert_show(const struct sim_context *c, struct sim_cert *cert_r)
{
    *cert_r = (struct sim_cert){0};
    if (c->trust)
        cert_r->serial = (uintptr_t)c->trust->cert;
    else
        memcpy(cert_r->secret, c->secret, TOKEN_SECRET_N);
}

bool sim_cert_take(const struct sim_context *c, struct sim_cert *peer)
{
    struct invitation i = {0};
    struct pin pin;
    if (!c->trust)
        return true; /* a joiner: the member will find out whether it knows the token */
    if (peer->serial) {
        pin_make(peer->serial, &pin);
        return trust_member(c->trust, &pin) != 0;
    }
    bool known =
        c->trust->invited && c->trust->invited(c->trust->invited_arg, slice_make(peer->secret, TOKEN_NAME_N), &i);
    peer->invited = token_number(slice_make(peer->secret, TOKEN_NAME_N));
    return known && memcmp(i.secret, peer->secret, TOKEN_SECRET_N) == 0;
}

int identity_peer_check(SSL *ssl, const struct link_identity *id, struct identity_peer *p_r)
{
    const struct sim_cert *c = net_stream_peer((const struct stream *)ssl);
    *p_r = (struct identity_peer){.joins = !id->trust || !c->serial, .id = c->invited};
    if (p_r->joins)
        return 0;
    pin_make(c->serial, &p_r->pin);
    p_r->id = trust_member(id->trust, &p_r->pin);
    return p_r->id ? 0 : ERR_DENIED;
}
