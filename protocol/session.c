#include "protocol/session.h"

#include "base/limits.h"

void session_init(struct session *s, const struct session_ops *ops, struct session_host *h, struct backend *b,
                  const struct session_peer *peer)
{
    s->ops = ops;
    s->host = h;
    s->backend = b;
    s->peer = *peer;
    s->client.session = s;
    crash_text(s->request.client, sizeof s->request.client, peer->address);
    session_logged_out(s);
}

void session_logged_out(struct session *s)
{
    s->client.account = checksum64(slice_str(s->peer.address)) | BACKEND_STRANGER;
    s->user[0] = 0;
    s->proof = (struct login_proof){0};
}

void session_gone(struct session *s)
{
    s->closed = true;
    atomic_store(&s->client.gone, true);
}

void session_enter(struct session *s)
{
    s->request.protocol = s->ops->protocol;
    s->request.account = s->user[0] ? s->client.account : 0;
    crash_context_set(&(struct crash_context){.request = s->request});
}

bool session_request_begin(struct session *s, const char *command, const struct slice *arguments)
{
    s->request.command = command;
    session_enter(s);
    crash_context.request.fingerprint = s->request.fingerprint =
        arguments ? crash_fingerprint(&s->request, *arguments) : 0;
    return !crash_request_is_blocked();
}

void session_request_end(struct session *s)
{
    s->request.command = NULL;
    s->request.fingerprint = 0;
    crash_context.request.command = NULL;
    crash_context.request.fingerprint = 0;
}

bool session_op_end(struct session *s)
{
    session_enter(s);
    s->pending--;
    if (!s->closed)
        return true;
    if (s->pending == 0)
        s->host->released(s->host);
    return false;
}

const struct session_limits session_limits_default = {
    .line_max = 64 * 1024,
    .message_max = 64 * 1024 * 1024,
    .held_max = 64 * 1024,
    .literal_max = 64 * 1024,
    .recipients_max = RECIPIENTS_MAX,
    .received_max = 100,
    .auth_tries_max = 5,
    .bad_commands_max = 20,
    .command_us = 600 * 1000000ULL,
    .notify_max = 64 * 1024,
    .updates_max = 10,
    .search_keys_max = 2000,
    .ranges_max = 20000,
    .imap_idle_s = 31 * 60,
};
