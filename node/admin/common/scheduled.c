#include "node/admin/common/scheduled.h"

static void succeeded(struct admin_client *client, json_t *)
{
    background_finish(container_of(client, struct admin_scheduled, client)->job, 0);
}

/* admin_fail has logged it. */
static void failed(struct admin_client *client, int code, const char *text, const char *)
{
    const struct admin_scheduled *s = container_of(client, struct admin_scheduled, client);
    if (s->retry_ms)
        s->job->rest_ms = s->retry_ms;
    background_finish(s->job, err_set(&s->job->error, code, "%s", text));
}

static void progressed(struct admin_client *client, json_t *)
{
    background_progress(container_of(client, struct admin_scheduled, client)->job);
}

int admin_scheduled_run(struct background_job *job, const char *actor, const char *verb, json_t *args)
{
    static const struct admin_transport transport = {.ok = succeeded, .error = failed, .progress = progressed};
    struct admin_scheduled *s = job->state;
    struct admin_request request = {.verb = admin_verb_find(verb), .args = args};
    struct principal principal;
    s->job = job;
    s->client.transport = &transport;
    principal_init_local(&principal, actor);
    admin_run(s->host, &s->client, &principal, &request);
    return BACKGROUND_PENDING;
}

void admin_scheduled_stop(struct background_job *job)
{
    struct admin_scheduled *s = job->state;
    admin_client_close(&s->client);
}
