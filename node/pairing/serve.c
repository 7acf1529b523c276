/* The serving side of remote procedure calls: one job for each connection. Main loop. */
#include "base/clock.h"
#include "node/pairing/internal.h"

enum {
    CONNECTIONS_MAX = 2048,
    REQUEST_WAIT_MS = 10 * 60 * 1000, /* callers close idle connections much sooner */
    TOKEN_PAYLOAD_MAX = 4096,
};

struct served {
    struct pair_request request;
    struct channel *channel;
    struct pair_key key;
};

int pair_caller_record(struct pair_request *r, struct store_view *v, struct pair_record *record_r)
{
    const struct pair_key *key = &container_of(r, struct served, request)->key;
    struct replication *replication = r->services->replication;
    struct pair_record records[PAIR_PEERS_MAX];
    char secret[TOKEN_SECRET_N + 1];
    bool is_found = false;
    for (unsigned i = pair_records(v, key->cluster ? PAIR_PEER_PREFIX : PAIR_INVITATION_PREFIX, records);
         !is_found && i-- > 0;) {
        *record_r = records[i];
        is_found = record_r->peer.cluster == key->cluster && pair_secret_open(replication, record_r->sealed, secret) &&
                   CRYPTO_memcmp(secret, key->secret, TOKEN_SECRET_N) == 0;
    }
    mem_wipe(secret, sizeof secret);
    if (is_found && (key->cluster || record_r->expires_ms > replication_clock_ms(replication)))
        return 0;
    return err_set(&r->why, ERR_DENIED, TEXT_NOT_PAIRED);
}

static bool is_allowed(const struct served *s, pair_handler *method)
{
    if (method == pair_status_serve || method == pair_domains_serve)
        return true;
    return (method == pair_join_serve) == (s->key.cluster == 0);
}

/* A node without a quorum declines, also because it would not have heard of a revocation. */
static int admit(struct served *s, const struct registration *method, bool to_leader)
{
    struct pair_request *r = &s->request;
    struct replication_now now = {0};
    if (!r->services->pairing->stopping)
        replication_now(r->services->replication, &now);
    if (!method || !is_allowed(s, method->method))
        return err_set(&r->why, ERR_VERSION, "the other cluster does not support this request");
    if (pair_is_too_old(r->services->pairing, r->cluster))
        return err_set(&r->why, ERR_UNAVAILABLE, TEXT_TOO_OLD);
    if (!now.writable || now.syncing || !now.level || (to_leader && !now.is_leader))
        return err_set(&r->why, ERR_UNAVAILABLE, "the other cluster has no leader that can be reached");
    return 0;
}

static void reply_send(struct served *s, bool answered, int status)
{
    struct pair_request *r = &s->request;
    AUTO_BUF head = {};
    if (buf_len(&r->reply) > PAIR_PAYLOAD_MAX) {
        buf_close(&r->reply);
        status = err_set(&r->why, ERR_TOOBIG, "the reply is too large");
    }
    buf_put_u8(&head, answered);
    buf_put_u8(&head, (uint8_t)-status);
    buf_put_bytes(&head, slice_str(status && !r->why.text[0] ? err_text(status) : r->why.text));
    pair_channel_send(s->channel, buf_slice(&head), buf_slice(&r->reply));
    buf_close(&r->reply);
}

static void request_serve(struct served *s, struct frame *job, struct slice frame)
{
    struct services *services = job->services;
    struct reader in = {.in = frame};
    bool to_leader = read_u8(&in);
    const struct registration *method = pairing_registered(services->pairing, read_bytes(&in, PAIR_METHOD_MAX), true);
    s->request = (struct pair_request){.services = services,
                                       .job = job,
                                       .arg = method ? method->arg : NULL,
                                       .cluster = s->key.cluster,
                                       .payload = in.in};
    int refusal = admit(s, method, to_leader);
    reply_send(s, !refusal, refusal || !method ? refusal : method->method(&s->request));
}

static void connection_run(struct frame *job, void *arg)
{
    struct served s = *(struct served *)arg;
    struct pairing *p = job->services->pairing;
    struct buf frame;
    bool is_open = ++p->served_n <= CONNECTIONS_MAX;
    while (is_open && pair_channel_receive(s.channel, job, clock_steady_ms() + REQUEST_WAIT_MS, &frame) == 0) {
        /* A caller that does not read its replies must not make them pile up. */
        is_open = !stream_is_broken(s.channel->stream) && stream_queued(s.channel->stream) <= PAIR_PAYLOAD_MAX;
        if (is_open)
            request_serve(&s, job, buf_slice(&frame));
        buf_close(&frame);
    }
    p->served_n--;
    pair_channel_free(s.channel);
    mem_wipe(&s.key, sizeof s.key);
}

void pair_calls_serve(struct pairing *p, struct stream *s, const struct pair_key *key)
{
    struct served served = {.channel = pair_channel_new(s), .key = *key};
    if (!key->cluster)
        served.channel->payload_max = TOKEN_PAYLOAD_MAX;
    pair_job_start(p->services, connection_run, &served);
}
