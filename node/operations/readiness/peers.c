/* A message is a form byte, and then
 *   FORM_CONFIG    JSON: {"values": config_describe, "file": text, "file_code": text, "sni_names": [text],
 *                  "notices": {code: text}}
 *   FORM_RESULTS   the members of struct test_results, in their order, and the checksum of that JSON, each as a u64
 *   FORM_REQUEST   nothing: the sender has missed the configuration with that checksum
 * Other forms, and anything after the known fields, are ignored. */
#include "node/operations/readiness/peers.h"

#include "base/clock.h"
#include "base/json.h"
#include "node/core/cluster/questions.h"
#include "node/core/cluster/tell.h"

enum { FORM_CONFIG = 1, FORM_RESULTS = 2, FORM_REQUEST = 3 };
enum { RESULTS_MS = 1000, RESULTS_VALID_MS = 3000 };

struct peer {
    uint64_t id; /* 0: unused, or this node */
    json_t *message;
    uint64_t checksum;     /* of the message as it was sent */
    struct config *config; /* NULL: not known yet */
    struct test_results results;
    int64_t results_until_ms;
};

struct readiness_peers {
    struct services *services;
    struct task_queue *home;
    struct peer own, others[REPLICATION_MEMBERS_MAX];
    uint64_t generation;
    int64_t change_until_ms; /* node_configs.awaits_change */
    struct buf config_sent, results_sent;
    int64_t results_due_ms;
};

static void peer_clear(struct peer *peer)
{
    json_decref(peer->message);
    config_free(&peer->config);
    *peer = (struct peer){0};
}

static bool is_same_member(const json_t *a, const json_t *b, const char *key)
{
    return json_equal(json_object_get(a, key), json_object_get(b, key));
}

static void peer_config_set(struct readiness_peers *p, struct peer *peer, struct slice json)
{
    if (peer->checksum == checksum64(json))
        return;
    json_t *before = peer->message;
    config_free(&peer->config);
    peer->checksum = checksum64(json);
    peer->message = json_loadb((const char *)json.p, json.n, 0, NULL);
    if (before &&
        !(is_same_member(before, peer->message, "values") && is_same_member(before, peer->message, "sni_names")))
        p->change_until_ms = peer == &p->own ? 0 : clock_steady_ms() + DRIFT_CHANGE_MS;
    json_decref(before);
    peer->config = config_from_description(json_object_get(peer->message, "values"));
    if (!peer->config->name)
        config_free(&peer->config);
    p->generation++;
}

/* ---- sending ---- */

/* member 0: all. */
static void tell(const struct readiness_peers *p, uint64_t member, struct slice message)
{
    if (p->services->replication)
        replication_tell(p->services->replication, member, message);
}

void readiness_peers_config_set(struct readiness_peers *p, const struct node_config *own)
{
    json_t *message = json_pack("{s:O, s:s, s:s, s:O, s:O*}", "values", own->values, "file", own->file, "file_code",
                                own->file_code, "sni_names", own->sni_names, "notices", own->notices);
    buf_clear(&p->config_sent);
    buf_append(&p->config_sent, (const uint8_t[]){TELL_READINESS, FORM_CONFIG}, 2);
    json_append(&p->config_sent, message, JSON_COMPACT);
    json_decref(message);
    peer_config_set(p, &p->own, slice_from(buf_slice(&p->config_sent), 2));
}

static void former_members_forget(struct readiness_peers *p)
{
    struct store_view *v;
    struct store_member m;
    if (store_view_open(p->services->store, &v))
        return;
    for (struct peer *peer = p->others; peer < p->others + REPLICATION_MEMBERS_MAX; peer++)
        if (peer->id && clock_steady_ms() >= peer->results_until_ms && store_member_get(v, peer->id, &m) != 0) {
            peer_clear(peer);
            p->generation++;
        }
    store_view_close(&v);
}

void readiness_peers_tell(struct readiness_peers *p, const struct test_results *own)
{
    const uint64_t fields[] = {
        own->serves,    own->failed[DUTY_READ], own->failed[DUTY_WRITE], own->failed[DUTY_OUTBOUND],
        own->passed,    own->holds_address,     own->balancers,          own->account,
        p->own.checksum};
    const int64_t now = clock_steady_ms();
    struct buf out = {0};
    p->own.results = *own;
    p->own.results_until_ms = now + RESULTS_VALID_MS;
    buf_append(&out, (const uint8_t[]){TELL_READINESS, FORM_RESULTS}, 2);
    for (size_t i = 0; i < sizeof fields / sizeof fields[0]; i++)
        buf_put_u64(&out, fields[i]);
    if (now >= p->results_due_ms || !slice_eq(buf_slice(&out), buf_slice(&p->results_sent))) {
        p->results_due_ms = clock_beat_ms(now, RESULTS_MS);
        tell(p, 0, buf_slice(&out));
        former_members_forget(p);
    }
    buf_close(&p->results_sent);
    p->results_sent = out;
}

/* ---- receiving ---- */

static struct peer *peer_get(struct readiness_peers *p, uint64_t member)
{
    struct peer *unused = NULL;
    for (struct peer *peer = p->others; peer < p->others + REPLICATION_MEMBERS_MAX; peer++) {
        if (peer->id == member)
            return peer;
        unused = unused || peer->id ? unused : peer;
    }
    if (unused) /* the member may be newer than this node's state */
        *unused = (struct peer){.id = member, .results_until_ms = clock_steady_ms() + RESULTS_VALID_MS};
    return unused;
}

static void results_read(const struct readiness_peers *p, struct peer *peer, struct slice bytes)
{
    struct reader r = {.in = bytes};
    struct test_results results = {.serves = (uint32_t)read_u64(&r)};
    for (unsigned d = 0; d < DUTIES; d++)
        results.failed[d] = (uint32_t)read_u64(&r);
    results.passed = (uint32_t)read_u64(&r);
    results.holds_address = read_u64(&r) != 0;
    results.balancers = read_u64(&r);
    results.account = read_u64(&r);
    uint64_t checksum = read_u64(&r);
    if (r.failed)
        return;
    if (checksum != peer->checksum)
        tell(p, peer->id, slice_make((const uint8_t[]){TELL_READINESS, FORM_REQUEST}, 2));
    peer->results = results;
    peer->results_until_ms = clock_steady_ms() + RESULTS_VALID_MS;
}

/* Without bytes, the member has come up. */
static void arrived(void *arg, const struct told *m)
{
    struct readiness_peers *p = arg;
    struct peer *peer = m->bytes.n ? peer_get(p, m->member) : NULL;
    if (m->bytes.n == 0 || m->bytes.p[0] == FORM_REQUEST) {
        tell(p, m->member, buf_slice(&p->config_sent));
        p->results_due_ms = 0;
    } else if (peer && m->bytes.p[0] == FORM_CONFIG) {
        peer_config_set(p, peer, slice_from(m->bytes, 1));
    } else if (peer && m->bytes.p[0] == FORM_RESULTS) {
        results_read(p, peer, slice_from(m->bytes, 1));
    }
}

void readiness_peers_told(struct readiness_peers *p, uint64_t member, struct slice bytes)
{
    told_post(p->home, (struct told){.run = arrived, .arg = p, .member = member, .bytes = bytes});
}

/* ---- for other files ---- */

static void config_add(const struct peer *peer, struct node_configs *all)
{
    all->nodes[all->n++] = (struct node_config){
        .config = peer->config,
        .values = json_object_get(peer->message, "values"),
        .file = json_get_text(peer->message, "file"),
        .file_code = json_get_text(peer->message, "file_code"),
        .notices = json_object_get(peer->message, "notices"),
        .sni_names = json_object_get(peer->message, "sni_names"),
        .results = clock_steady_ms() < peer->results_until_ms ? peer->results : (struct test_results){0}};
}

uint64_t readiness_peers_configs(const struct readiness_peers *p, struct node_configs *all_r)
{
    *all_r = (struct node_configs){.awaits_change = clock_steady_ms() < p->change_until_ms};
    if (p->own.config)
        config_add(&p->own, all_r);
    for (unsigned i = 0; p->own.config && i < REPLICATION_MEMBERS_MAX; i++)
        if (p->others[i].config)
            config_add(&p->others[i], all_r);
    return p->generation;
}

unsigned readiness_peers_results(const struct readiness_peers *p,
                                 struct test_results results_r[REPLICATION_MEMBERS_MAX])
{
    unsigned n = 0;
    for (unsigned i = 0; i < REPLICATION_MEMBERS_MAX; i++)
        if (p->others[i].id && clock_steady_ms() < p->others[i].results_until_ms)
            results_r[n++] = p->others[i].results;
    return n;
}

void readiness_peers_offers(const struct readiness_peers *p, struct offers *offers)
{
    for (const struct peer *peer = p->others; peer < p->others + REPLICATION_MEMBERS_MAX; peer++)
        if (peer->id)
            offers->list[offers->n++] = clock_steady_ms() < peer->results_until_ms
                                            ? test_results_offer(&peer->results, peer->id)
                                            : (struct offer){.member = peer->id};
}

struct readiness_peers *readiness_peers_new(struct services *s, struct task_queue *home)
{
    struct readiness_peers *p = mem_zalloc(sizeof *p);
    p->services = s;
    p->home = home;
    return p;
}

void readiness_peers_free(struct readiness_peers **p)
{
    peer_clear(&(*p)->own);
    for (unsigned i = 0; i < REPLICATION_MEMBERS_MAX; i++)
        peer_clear(&(*p)->others[i]);
    buf_close(&(*p)->config_sent);
    buf_close(&(*p)->results_sent);
    mem_free(*p);
    *p = NULL;
}
