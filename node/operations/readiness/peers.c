/* Two parts of a member's report:
 *   PART_CONFIG   JSON: {"values": config_describe, "file": text, "file_code": text, "sni_names": [text]}
 *   PART_TESTS    the members of struct test_results, each as a u64
 * Anything after the known fields is ignored. */
#include "node/operations/readiness/peers.h"

#include "base/clock.h"
#include "base/json.h"

static bool is_same_member(const json_t *a, const json_t *b, const char *key)
{
    return json_equal(json_object_get(a, key), json_object_get(b, key));
}

static void config_read(struct readiness_peers *p, struct readiness_peer *peer)
{
    const struct slice json = bytes_slice(peer->config_part.bytes);
    json_t *before = peer->message;
    config_free(&peer->config);
    peer->message = json_loadb((const char *)json.p, json.n, 0, NULL);
    if (before && peer->message &&
        !(is_same_member(before, peer->message, "values") && is_same_member(before, peer->message, "sni_names")))
        p->change_until_ms = peer == p->members ? 0 : clock_steady_ms() + DRIFT_CHANGE_MS;
    json_decref(before);
    peer->config = config_from_description(json_object_get(peer->message, "values"));
    if (!peer->config->name)
        config_free(&peer->config);
    p->has_changed = true;
}

static struct test_results results_read(const struct report_part *part)
{
    struct reader r = {.in = bytes_slice(part->bytes)};
    struct test_results results = {.serves = (uint32_t)read_u64(&r)};
    for (unsigned d = 0; d < DUTIES; d++)
        results.failed[d] = (uint32_t)read_u64(&r);
    results.passed = (uint32_t)read_u64(&r);
    results.holds_address = read_u64(&r) != 0;
    results.balancers = read_u64(&r);
    results.account = read_u64(&r);
    return r.failed || !report_part_is_fresh(part) ? (struct test_results){0} : results;
}

static void all_update(struct readiness_peers *p)
{
    const struct test_results own = p->all.nodes[0].results;
    p->all = (struct node_configs){.awaits_change = clock_steady_ms() < p->change_until_ms};
    p->fresh_n = 0;
    for (unsigned i = 0; p->members[0].config && i <= REPLICATION_MEMBERS_MAX; i++) {
        const struct readiness_peer *peer = &p->members[i];
        if (!peer->config)
            continue;
        p->fresh_n += report_part_is_fresh(&peer->tests_part);
        p->all.nodes[p->all.n++] =
            (struct node_config){.member = peer->config_part.member,
                                 .config = peer->config,
                                 .values = json_object_get(peer->message, "values"),
                                 .file = json_get_text(peer->message, "file"),
                                 .file_code = condition_code_find(json_get_slice(peer->message, "file_code")),
                                 .sni_names = json_object_get(peer->message, "sni_names"),
                                 .results = i == 0 ? own : results_read(&peer->tests_part)};
    }
}

void readiness_peers_config_set(struct readiness_peers *p, const struct node_config *own)
{
    json_auto_t *message = json_pack("{s:O, s:s, s:s, s:O}", "values", own->values, "file", own->file, "file_code",
                                     condition_kinds[own->file_code].code, "sni_names", own->sni_names);
    struct buf text = {0};
    json_append(&text, message, JSON_COMPACT);
    bytes_unref(&p->members[0].config_part.bytes);
    p->members[0].config_part.bytes = bytes_copy(buf_slice(&text));
    buf_close(&text);
    config_read(p, p->members);
    all_update(p);
}

void readiness_peers_refresh(struct readiness_peers *p, struct replication *r)
{
    for (unsigned slot = 0; slot < REPLICATION_MEMBERS_MAX; slot++) {
        struct readiness_peer *peer = &p->members[slot + 1];
        if (replication_part_update(r, slot, PART_CONFIG, &peer->config_part))
            config_read(p, peer);
        (void)replication_part_update(r, slot, PART_TESTS, &peer->tests_part);
    }
    all_update(p);
}

void readiness_peers_tell(struct readiness_peers *p, struct replication *r, const struct test_results *own)
{
    const uint64_t fields[] = {own->serves, own->failed[DUTY_READ], own->failed[DUTY_WRITE], own->failed[DUTY_OUTBOUND],
                               own->passed, own->holds_address,     own->balancers,          own->account};
    struct buf out = {0};
    p->all.nodes[0].results = *own;
    for (size_t i = 0; i < sizeof fields / sizeof fields[0]; i++)
        buf_put_u64(&out, fields[i]);
    replication_part_set(r, PART_CONFIG, bytes_slice(p->members[0].config_part.bytes));
    replication_part_set(r, PART_TESTS, buf_slice(&out));
    buf_close(&out);
}

void readiness_peers_close(struct readiness_peers *p)
{
    for (struct readiness_peer *peer = p->members; peer <= p->members + REPLICATION_MEMBERS_MAX; peer++) {
        json_decref(peer->message);
        config_free(&peer->config);
        bytes_unref(&peer->config_part.bytes);
        bytes_unref(&peer->tests_part.bytes);
    }
}
