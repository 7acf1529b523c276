/* Two parts of a member's report:
 *   PART_CONFIG   JSON: {"values": config_describe, "file": text, "file_code": text, "sni_names": [text]}
 *   PART_TESTS    the members of struct test_results, each as a u64
 * Anything after the known fields is ignored. */
#include "node/operations/readiness/peers.h"

#include "base/clock.h"
#include "base/json.h"
#include "replication/report.h"

struct peer {
    struct report_part config_part, tests_part;
    json_t *message;
    struct config *config;       /* NULL: not known yet */
    struct test_results results; /* all zero unless they are fresh */
};

struct readiness_peers {
    struct services *services;
    struct peer own, others[REPLICATION_MEMBERS_MAX];
    uint64_t generation;
    int64_t change_until_ms; /* node_configs.awaits_change */
};

static void peer_close(struct peer *peer)
{
    json_decref(peer->message);
    config_free(&peer->config);
    bytes_unref(&peer->config_part.bytes);
    bytes_unref(&peer->tests_part.bytes);
}

static bool is_same_member(const json_t *a, const json_t *b, const char *key)
{
    return json_equal(json_object_get(a, key), json_object_get(b, key));
}

static void config_read(struct readiness_peers *p, struct peer *peer)
{
    const struct slice json = bytes_slice(peer->config_part.bytes);
    json_t *before = peer->message;
    config_free(&peer->config);
    peer->message = json_loadb((const char *)json.p, json.n, 0, NULL);
    if (before && peer->message &&
        !(is_same_member(before, peer->message, "values") && is_same_member(before, peer->message, "sni_names")))
        p->change_until_ms = peer == &p->own ? 0 : clock_steady_ms() + DRIFT_CHANGE_MS;
    json_decref(before);
    peer->config = config_from_description(json_object_get(peer->message, "values"));
    if (!peer->config->name)
        config_free(&peer->config);
    p->generation++;
}

/* ---- sending ---- */

void readiness_peers_config_set(struct readiness_peers *p, const struct node_config *own)
{
    json_t *message = json_pack("{s:O, s:s, s:s, s:O}", "values", own->values, "file", own->file, "file_code",
                                condition_kinds[own->file_code].code, "sni_names", own->sni_names);
    struct buf text = {0};
    json_append(&text, message, JSON_COMPACT);
    json_decref(message);
    bytes_unref(&p->own.config_part.bytes);
    p->own.config_part.bytes = bytes_copy(buf_slice(&text));
    buf_close(&text);
    config_read(p, &p->own);
}

void readiness_peers_tell(struct readiness_peers *p, const struct test_results *own)
{
    const uint64_t fields[] = {own->serves, own->failed[DUTY_READ], own->failed[DUTY_WRITE], own->failed[DUTY_OUTBOUND],
                               own->passed, own->holds_address,     own->balancers,          own->account};
    struct buf out = {0};
    p->own.results = *own;
    for (size_t i = 0; i < sizeof fields / sizeof fields[0]; i++)
        buf_put_u64(&out, fields[i]);
    replication_part_set(p->services->replication, PART_CONFIG, bytes_slice(p->own.config_part.bytes));
    replication_part_set(p->services->replication, PART_TESTS, buf_slice(&out));
    buf_close(&out);
}

/* ---- receiving ---- */

static struct test_results results_read(struct slice bytes)
{
    struct reader r = {.in = bytes};
    struct test_results results = {.serves = (uint32_t)read_u64(&r)};
    for (unsigned d = 0; d < DUTIES; d++)
        results.failed[d] = (uint32_t)read_u64(&r);
    results.passed = (uint32_t)read_u64(&r);
    results.holds_address = read_u64(&r) != 0;
    results.balancers = read_u64(&r);
    results.account = read_u64(&r);
    return r.failed ? (struct test_results){0} : results;
}

void readiness_peers_refresh(struct readiness_peers *p)
{
    for (unsigned slot = 0; slot < REPLICATION_MEMBERS_MAX; slot++) {
        struct peer *peer = &p->others[slot];
        if (replication_part_update(p->services->replication, slot, PART_CONFIG, &peer->config_part))
            config_read(p, peer);
        (void)replication_part_update(p->services->replication, slot, PART_TESTS, &peer->tests_part);
        peer->results =
            results_read(bytes_slice(report_part_is_fresh(&peer->tests_part) ? peer->tests_part.bytes : NULL));
    }
}

/* ---- for other files ---- */

static void config_add(const struct peer *peer, struct node_configs *all)
{
    all->nodes[all->n++] =
        (struct node_config){.config = peer->config,
                             .values = json_object_get(peer->message, "values"),
                             .file = json_get_text(peer->message, "file"),
                             .file_code = condition_code_find(json_get_slice(peer->message, "file_code")),
                             .sni_names = json_object_get(peer->message, "sni_names"),
                             .results = peer->results};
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
        if (report_part_is_fresh(&p->others[i].tests_part))
            results_r[n++] = p->others[i].results;
    return n;
}

void readiness_peers_offers(const struct readiness_peers *p, struct offers *offers)
{
    for (const struct peer *peer = p->others; peer < p->others + REPLICATION_MEMBERS_MAX; peer++)
        if (peer->tests_part.member)
            offers->list[offers->n++] = test_results_offer(&peer->results, peer->tests_part.member);
}

struct readiness_peers *readiness_peers_new(struct services *s)
{
    struct readiness_peers *p = mem_zalloc(sizeof *p);
    p->services = s;
    return p;
}

void readiness_peers_free(struct readiness_peers **p)
{
    peer_close(&(*p)->own);
    for (unsigned i = 0; i < REPLICATION_MEMBERS_MAX; i++)
        peer_close(&(*p)->others[i]);
    mem_free(*p);
    *p = NULL;
}
