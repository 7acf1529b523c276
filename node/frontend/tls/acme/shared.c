#include "node/frontend/tls/acme/shared.h"

#include "node/pairing/routes.h"
#include "node/frontend/tls/certificates.h"
#include "protocol/autoconfig/setup.h"

#include <inttypes.h>
#include <stdio.h>

#define METHOD "acme.challenge"
#define PREFIX "pair.challenge/"

enum { KEY_SIZE = sizeof PREFIX + 16 };

struct challenge {
    struct slice name, token, authorization;
};

static bool challenge_parse(struct slice text, struct challenge *c)
{
    c->name = slice_first(text, slice_find(text, ' '));
    c->authorization = slice_from(text, c->name.n + 1);
    c->token = slice_first(c->authorization, slice_find(c->authorization, '.'));
    return c->name.n > 0 && c->name.n <= CERTIFICATE_NAME_MAX && certificates_is_token(c->token) &&
           certificates_is_token(slice_from(c->authorization, c->token.n + 1));
}

static struct slice key_make(uint64_t cluster, char key[KEY_SIZE])
{
    (void)snprintf(key, KEY_SIZE, PREFIX "%016" PRIx64, cluster);
    return slice_str(key);
}

/* ---- which names are shared ---- */

static bool is_client_name(struct store_view *v, struct slice name)
{
    struct slice server = setting_value(v, SETTING_CLIENTS_SERVER), domain = setup_domain_host(name);
    return slice_ieq(name, slice_word(&server)) ||
           (domain.n < name.n && pair_route_find(v, domain).place != PAIR_UNKNOWN);
}

/* Answering gets the peer a certificate, so it is not enough that the name leads here: it may be that of the console. */
static bool is_shared(struct store_view *v, struct slice name)
{
    struct slice names = setting_value(v, SETTING_CERTIFICATES_SHARED);
    for (struct slice word; (word = certificates_name_next(&names)).n > 0;)
        if (slice_eq(word, SLICE_LITERAL("clients")) ? is_client_name(v, name)
                                                     : slice_find(word, '.') < word.n && slice_ieq(word, name))
            return true;
    return false;
}

int acme_shared_check(struct store_view *v, const char *name, struct slice value, struct err_detail *e)
{
    char host[CERTIFICATE_NAME_MAX + 1];
    (void)v;
    if (slice_eq(value, SLICE_LITERAL("none")))
        return 0;
    for (struct slice word; (word = certificates_name_next(&value)).n > 0;)
        if (!slice_eq(word, SLICE_LITERAL("clients")) && !certificates_name_parse(word, host))
            return err_set(e, ERR_INVALID, "%s: expected host names and clients, or only none, but got %.*s", name,
                           (int)slice_first(word, 100).n, (const char *)word.p);
    return 0;
}

/* ---- answering for a peer ---- */

static int challenge_admit(struct pair_request *r)
{
    struct challenge c;
    AUTO_VIEW v = nullptr;
    if (!challenge_parse(r->payload, &c))
        return err_set(&r->why, ERR_INVALID, "malformed challenge");
    int rc = frame_sync_view(r->job, &v);
    if (rc)
        return rc;
    if (!is_shared(v, c.name))
        rc = err_set(&r->why, ERR_DENIED, "its certificates.shared lacks this name");
    return rc;
}

static int challenge_serve(struct pair_request *r)
{
    char key[KEY_SIZE];
    AUTO_ARENA arena = {};
    Merlion__Command command;
    int rc = challenge_admit(r);
    if (rc)
        return rc;
    attributes_command_add(&arena, attributes_command(&arena, &command), owner_cluster(), key_make(r->cluster, key),
                           r->payload);
    rc = frame_commit(r->job, &command, NULL, &r->why);
    return rc;
}

void acme_shared_register(struct services *s)
{
    pair_method_add(s, METHOD, challenge_serve, NULL);
}

/* A token does not tell which name it is for, so the request must be for the name that the peer has announced. */
bool acme_shared_proof(struct store *store, struct slice host, struct slice token, struct buf *out)
{
    char key[KEY_SIZE];
    struct pair_peer peers[PAIR_PEERS_MAX];
    AUTO_VIEW v = nullptr;
    struct slice record;
    struct challenge c;
    bool found = false;
    if (store_view_open(store, &v))
        return false;
    host = slice_first(host, slice_find(host, ':'));
    for (unsigned i = 0, n = pair_peers(v, peers); i < n && !found; i++)
        found = store_attribute_get(v, owner_cluster(), key_make(peers[i].cluster, key), &record) == 0 &&
                challenge_parse(record, &c) && slice_eq(c.token, token) && slice_ieq(c.name, host) &&
                is_shared(v, c.name);
    if (found)
        buf_append_slice(out, c.authorization);
    return found;
}

/* ---- asking the peers ---- */

unsigned acme_shared_announce(struct services *s, struct waiter *w, const char *name, struct slice authorization,
                              struct err_detail *refusal)
{
    struct pair_peer peers[PAIR_PEERS_MAX];
    struct store_view *v;
    AUTO_BUF request = {};
    unsigned accepted = 0;
    if (!pair_any(s) || store_view_open(s->store, &v))
        return 0;
    unsigned n = pair_peers(v, peers);
    store_view_close(&v);
    struct pair_call *calls = mem_zalloc((n + 1) * sizeof *calls);
    buf_printf(&request, "%s %.*s", name, (int)authorization.n, (const char *)authorization.p);
    for (unsigned i = 0; i < n; i++) {
        calls[i] = (struct pair_call){.cluster = peers[i].cluster,
                                      .method = METHOD,
                                      .request = buf_slice(&request),
                                      .task.run = waiter_back,
                                      .home = &w->home};
        w->away++;
        pair_call_start(s, &calls[i]);
    }
    waiter_wait(w);
    for (unsigned i = 0; i < n; i++) {
        if (calls[i].status)
            err_set(refusal, calls[i].status, "the paired cluster %s does not answer for it: %s", peers[i].name,
                    calls[i].why.text);
        accepted += calls[i].status == 0;
        buf_close(&calls[i].reply);
    }
    mem_free(calls);
    return accepted;
}
