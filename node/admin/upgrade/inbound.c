/* The machines that format 8 no longer trusts because of their network: private senders of inbound mail, and proxies in the subnet
 * of a shared address. Both lists are what this node has seen. */
#include "node/admin/upgrade/affected.h"

#include "node/core/trace/files.h"
#include "node/core/trace/trace.h"
#include "node/operations/balancers/ways.h"
#include "node/transport/inbound/checks/private_clients.h"
#include "node/transport/relay/networks.h"

constexpr unsigned SLOTS_MAX = 1024; /* the newest 64 MB of the trace */
constexpr unsigned CLIENTS_MAX = 1000;

static const struct effect checked = {"private-networks-checked",
                                      "Mail from private addresses will be checked and scanned, and `private` leaves "
                                      "check.trusted. To exempt a gateway, run `mailctl settings add check.trusted "
                                      "ADDRESS`. Such addresses in this node's trace are listed",
                                      "address", "addresses"};
static const struct effect distrusted = {
    "proxy-subnet-distrusted",
    "In the subnet of the shared address, only the members and what --balancer named will be allowed to send PROXY "
    "headers. Add any other load balancer to proxy_trusted in maild.conf",
    "address", "addresses"};

static void client_count(struct preview *p, const struct note_view *note, struct slice trusted, json_t *listed)
{
    struct relay_rule rule;
    if (note->kind != NOTE_MAIL || !slice_eq(note_field_find(note, NOTE_PROTOCOL).text, SLICE_LITERAL("smtp")))
        return;
    AUTO_FREE char *client = mem_strndup(note_field_find(note, NOTE_CLIENT).text);
    if (json_object_size(listed) < CLIENTS_MAX && !json_object_get(listed, client) &&
        trusted_networks_have(SLICE_LITERAL("private"), client) && !trusted_networks_have(trusted, client) &&
        !relay_rule_find(setting_value(p->view, SETTING_RELAY_NETWORKS), client, &rule)) {
        json_object_set_new(listed, client, json_true());
        preview_add(p, &checked, slice_str(client), 0, 0);
    }
}

static void clients_count(struct preview *p, struct slice trusted)
{
    struct files_reader *reader = trace_mail_read(p->services->trace);
    json_auto_t *listed = json_object();
    preview_add(p, &checked, SLICE_LITERAL(""), 0, 0);
    for (unsigned slots = 0; slots < SLOTS_MAX && files_next(reader); slots++) {
        struct note_view note;
        for (struct slice notes = files_notes(reader); note_read(&notes, &note);)
            client_count(p, &note, trusted, listed);
    }
    files_read_end(&reader);
}

static void proxy_count(void *preview, const char *address)
{
    preview_add(preview, &distrusted, slice_str(address), 0, 0);
}

void upgrade_affected_inbound(struct preview *p)
{
    AUTO_BUF trusted = {};
    if (trusted_networks_narrow(setting_value(p->view, SETTING_CHECK_TRUSTED), &trusted) &&
        !setting_equals(p->view, SETTING_CHECK_MAIL, "no"))
        clients_count(p, buf_slice(&trusted));
    ways_each_losing_trust(p->services->ways, proxy_count, p);
}
