/* mailctl probe: one round of the built-in probe, now. Main loop. */
#include "node/monitor/probe.h"

#include "node/admin/steps.h"

enum { POLL_MS = 50 };

static json_t *report_json(const struct probe_report *r)
{
    static const char *const states[] = {
        [PROBE_NOT_MEASURED] = "not-measured", [PROBE_DOWN] = "down", [PROBE_UP] = "up"};
    json_t *rows = json_array();
    bool probed = false;
    for (unsigned i = 0; i < PROBE_PROTOCOLS; i++) {
        const struct probe_result *result = &r->sample.results[i];
        probed = probed || r->details[i].server[0];
        json_array_append_new(rows,
                              json_pack("{s:s, s:s, s:o, s:I, s:s}", "protocol", probe_protocol_name(i), "state",
                                        states[result->state], "server", admin_text(slice_str(r->details[i].server)),
                                        "duration_ms", (json_int_t)r->details[i].ms, "reason", result->reason));
    }
    json_t *data = json_pack("{s:b, s:b, s:o}", "success", probe_sample_is_good(&r->sample), "public_address",
                             r->sample.public_address, "protocols", rows);
    if (probed && !r->sample.public_address)
        admin_note(data,
                   json_string("The probe bypasses the public address (probe.via), and does not notice its failure."));
    if (r->accepts_self_signed)
        admin_note(data,
                   json_string("Self-signed certificates are accepted until this node has a certificate from a CA."));
    return data;
}

ADMIN_COROUTINE(probe_run)
{
    admin_synced_if_possible(c, admin_wake);
    if (!admin_wait(c) || !admin_needs_member(c))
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

ADMIN_OPERATION(probe_run, 56, probe_run,
    .name = "probe",
    .looks = true,
    .summary = "Test the mail service from this node, as a user would",
    .about = "Runs the built-in probe now: it submits a message, reads it by IMAP, logs in to POP3 and opens HTTPS, at the "
             "address of the setting `clients.server`. The setting `probe` must be `yes`. The command needs no quorum, "
             "and exits with 1 unless all offered protocols work.",
    .manual = "guide/monitoring.md",
    .examples = "mailctl probe\n",
    .rows = "protocols",
    .columns = {{"protocol", "PROTOCOL", ADMIN_TEXT}, {"state", "STATE", ADMIN_TEXT}, {"server", "SERVER", ADMIN_TEXT},
                {"duration_ms", "MS", ADMIN_NUMBER}, {"reason", "REASON", ADMIN_TEXT}},
    .fails_unless = "success",
    .route = {"GET", "/probe",
              "{success:bool, public_address:bool, protocols:[{protocol, state, server, duration_ms:int, reason}]}"},
    .access = {.roles = AUDITOR})
