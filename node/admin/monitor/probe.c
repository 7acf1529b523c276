/* mailctl probe: one round of the built-in probe, now. Main loop. */
#include "node/operations/monitor/probe.h"

#include "node/admin/steps.h"

enum { POLL_MS = 50 };

static json_t *report_json(const struct probe_report *r)
{
    static const char *const states[] = {
        [PROBE_NOT_MEASURED] = "not-measured", [PROBE_DOWN] = "down", [PROBE_UP] = "up"};
    json_t *checks = json_array(), *first = json_array();
    bool probed = false;
    for (unsigned i = 0; i < PROBE_PROTOCOLS; i++) {
        const struct probe_result *result = &r->sample.results[i];
        probed = probed || r->details[i].server[0];
        json_t *row =
            json_pack("{s:s, s:s, s:o, s:I, s:s, s:b}", "protocol", probe_protocol_name(i), "state",
                      states[result->state], "server", admin_text(slice_str(r->details[i].server)), "duration_ms",
                      (json_int_t)r->details[i].ms, "reason", result->reason, "has_passed", r->details[i].has_passed);
        if (i < PROBE_FIRST_PROTOCOLS)
            json_array_append(first, row);
        json_array_append_new(checks, row);
    }
    json_t *data = json_pack("{s:b, s:b, s:o, s:o}", "success", probe_report_is_good(r), "public_address",
                             r->sample.public_address, "protocols", first, "checks", checks);
    if (probed && !r->sample.public_address)
        admin_note(data,
                   json_string("The probe bypasses the public address (probe.via), and does not notice its failure."));
    for (unsigned i = 0; i < PROBE_PROTOCOLS; i++) {
        if (r->details[i].is_paired)
            admin_note(data, json_sprintf("A paired cluster answered for %s, so the probe did not log in.",
                                          probe_protocol_name(i)));
        else if (r->sample.results[i].state == PROBE_DOWN && !r->details[i].has_passed)
            admin_note(data,
                       json_sprintf("The check of %s has never passed, so its failure does not count as downtime.",
                                    probe_protocol_name(i)));
    }
    if (r->accepts_self_signed)
        admin_note(data,
                   json_string("Self-signed certificates are accepted until this node has a certificate from a CA."));
    return data;
}

ADMIN_COROUTINE(probe_run)
{
    if (!admin_needs_member(c))
        return;
    uint64_t round = probe_request(c->host->probe);
    while (!probe_report(c->host->probe, round))
        if (admin_sleep(c, POLL_MS)) {
            admin_fail(c, ERR_UNAVAILABLE, NULL, "the node is stopping");
            return;
        }
    admin_ok(c, report_json(probe_report(c->host->probe, round)));
}

/* ---- declarations (node/admin/operation.h) ---- */
// clang-format off

#define PROBE_CHECK "{protocol, state, server, duration_ms:int, reason, has_passed:bool}"

ADMIN_OPERATION(probe_run, 56, probe_run,
    .name = "probe",
    .barrier = BARRIER_IF_POSSIBLE,
    .looks = true,
    .summary = "Test the mail service from this node, as a user would",
    .about = "Runs the built-in probe now: it submits a message, reads it by IMAP, logs in to POP3, opens HTTPS, sends "
             "a message to the SMTP port and logs in to DAV, at the address of the setting `clients.server`. The setting `probe` must be `yes`. The command needs no quorum, "
             "and exits with 1 unless all offered protocols work, over both IPv4 and IPv6 if the address has both. "
             "In JSON, `checks` has all protocols, and `protocols` the first four.",
    .manual = "guide/monitoring.md",
    .examples = "mailctl probe\n",
    .rows = "checks",
    .columns = {{"protocol", "PROTOCOL", ADMIN_TEXT}, {"state", "STATE", ADMIN_TEXT}, {"server", "SERVER", ADMIN_TEXT},
                {"duration_ms", "MS", ADMIN_NUMBER}, {"reason", "REASON", ADMIN_TEXT}},
    .fails_unless = "success",
    .route = {"GET", "/probe",
              "{success:bool, public_address:bool, protocols:[" PROBE_CHECK "], checks:[" PROBE_CHECK "]}"},
    .access = {.roles = AUDITOR})
