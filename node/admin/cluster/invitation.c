#include "node/admin/cluster/invitation.h"

#include "replication/joining.h"

/* What merlion-setup accepts. It needs no quoting in a shell. */
static bool is_plain(struct slice word, const char *punctuation)
{
    return word.n > 0 && slice_is_alnum(word, punctuation);
}

/* An IP address is left out: --host also becomes the name by which mail clients know the node. */
static void command_write(const struct member_request *m, struct buf *out)
{
    struct slice host = slice_make(m->address, (size_t)(strrchr(m->address, ':') - m->address));
    buf_append_str(out, "merlion-setup --join --inherit");
    if (is_plain(host, ".-") && strspn(m->address, "0123456789.") < host.n)
        buf_printf(out, " --host %.*s", (int)host.n, (const char *)host.p);
    if (is_plain(slice_str(m->name), "._-"))
        buf_printf(out, " --name %s", m->name);
}

void invitation_describe(struct admin_call *c, const struct member_request *m, json_t *data)
{
    AUTO_BUF text = {};
    const char *zone = c->host->config->zone;
    join_token_name(c->host->services->replication, m->token, &text);
    json_object_set_new(data, "token", admin_text(buf_slice(&text)));
    buf_wipe(&text);
    command_write(m, &text);
    json_object_set_new(data, "command", admin_text(buf_slice(&text)));
    admin_note(data, json_string("Next, run this on the new node, and enter the token:"));
    admin_note(data, json_sprintf("  %.*s", (int)buf_len(&text), (const char *)buf_slice(&text).p));
    if (zone && zone[0])
        admin_note(data, json_string("Add --zone with the name of its data center."));
    admin_note(data, json_string("Without merlion-setup, start maild there and run mailctl cluster join."));
}
