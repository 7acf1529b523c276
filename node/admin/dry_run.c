/* The dry run that precedes a preview. Main loop. */
#include "node/admin/dry_run.h"

#include "node/admin/transport.h"
#include "protocol/admin/result.h"

struct dry_run {
    struct admin_client client;
    struct admin_call *preview;
};

void preview_refusal_set(struct admin_call *c, const char *text, const char *hint)
{
    json_t *refusal = admin_text(slice_str(text));
    json_object_set_new(admin_result(c), "refusal", refusal);
    if (text)
        admin_incomplete(admin_result(c), json_sprintf("This would be refused: %s%s%s", json_string_value(refusal),
                                                       hint ? "; " : "", hint ? hint : ""));
}

static void dry_run_failed(struct admin_client *client, int code, const char *text, const char *hint)
{
    struct dry_run *d = container_of(client, struct dry_run, client);
    struct admin_call *c = d->preview;
    admin_client_close(client);
    mem_free(d);
    preview_refusal_set(c, code == ERR_CANCELED ? nullptr : text, hint);
    if (admin_needs_member(c))
        admin_continue(c, admin_preview_of(c->request.verb));
}

static void dry_run_passed(struct admin_client *client, json_t *)
{
    dry_run_failed(client, ERR_CANCELED, "", nullptr);
}

static void progress_ignore(struct admin_client *, json_t *)
{
}

void admin_dry_run(struct admin_call *c, admin_handler *handler)
{
    static const struct admin_transport transport = {
        .ok = dry_run_passed, .error = dry_run_failed, .progress = progress_ignore};
    struct dry_run *d = mem_alloc(sizeof *d);
    struct admin_call *copy = mem_alloc(sizeof *copy);
    *d = (struct dry_run){.client = {.transport = &transport, .call = copy}, .preview = c};
    *copy =
        (struct admin_call){.host = c->host, .request = c->request, .client = &d->client, .principal = c->principal};
    copy->request.args = json_deep_copy(c->request.args); /* a handler may change them */
    memcpy(copy->address, c->address, sizeof copy->address);
    admin_continue(copy, handler);
}

bool admin_dry_run_ends(struct admin_call *c)
{
    if (!c->request.preview)
        return false;
    admin_ok(c, nullptr);
    return true;
}
