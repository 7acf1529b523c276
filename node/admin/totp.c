/* mailctl user totp: arguments and answers of the operations in node/auth/totp.h. Main loop. */
#include "node/admin/totp.h"

#include "node/admin/attributes.h"
#include "node/auth/totp.h"

#include <qrencode.h>

struct totp_call {
    struct totp_request request;
    struct admin_call *call;
    struct admin_scope user;
};

static json_t *time_or_null(int64_t ms)
{
    return ms ? json_integer(ms) : json_null();
}

static void summary_add(const struct totp_summary *s, json_t *data)
{
    json_object_set_new(data, "enabled", json_boolean(s->enabled));
    json_object_set_new(data, "pending", json_boolean(s->pending));
    json_object_set_new(data, "confirmed_ms", time_or_null(s->confirmed_ms));
    json_object_set_new(data, "last_used_ms", time_or_null(s->used_ms));
    json_object_set_new(data, "recovery_codes_left", json_integer(s->recovery_codes_left));
    json_object_set_new(data, "failures", json_integer(s->failures));
    json_object_set_new(data, "wait_ms", json_integer(s->wait_ms));
}

/* The modules of a QR code as rows of "0" (light) and "1" (dark), without the quiet zone; null if the text does not fit. */
static json_t *qr_rows(struct slice text)
{
    QRcode *code = QRcode_encodeData((int)text.n, text.p, 0, QR_ECLEVEL_M);
    if (!code)
        return json_null();
    size_t width = (size_t)code->width;
    json_t *rows = json_array();

    for (size_t i = 0; i < width * width; i++)
        code->data[i] = code->data[i] & 1 ? '1' : '0';
    for (size_t y = 0; y < width; y++)
        json_array_append_new(rows, json_stringn((const char *)code->data + y * width, width));
    mem_wipe(code->data, width * width);
    QRcode_free(code);
    return rows;
}

static void secret_add(const struct totp_call *t, json_t *data)
{
    struct buf uri = {0};

    totp_uri(slice_str(t->user.name), t->request.secret, &uri);
    json_object_set_new(data, "secret", json_string(t->request.secret));
    json_object_set_new(data, "uri", admin_text(buf_slice(&uri)));
    json_object_set_new(data, "qr", qr_rows(buf_slice(&uri)));
    buf_wipe(&uri);
}

static void recovery_codes_add(const struct totp_request *r, json_t *data)
{
    json_t *rows = json_array();

    for (unsigned i = 0; i < TOTP_RECOVERY_CODES; i++)
        json_array_append_new(rows, json_pack("{s:s}", "code", r->recovery_codes[i]));
    json_object_set_new(data, "recovery_codes", rows);
}

static json_t *answer_of(const struct totp_call *t)
{
    const struct totp_request *r = &t->request;
    json_t *data = json_pack("{s:o}", "address", admin_text(slice_str(t->user.name)));

    switch (r->action) {
    case TOTP_SHOW:
        summary_add(&r->summary, data);
        break;
    case TOTP_ENROLL:
        secret_add(t, data);
        break;
    case TOTP_CONFIRM:
    case TOTP_RENEW_RECOVERY:
        recovery_codes_add(r, data);
        break;
    case TOTP_VERIFY:
        json_object_set_new(data, "method", json_string(r->input.is_recovery_code ? "recovery-code" : "totp"));
        json_object_set_new(data, "recovery_codes_left", json_integer(r->summary.recovery_codes_left));
        break;
    default:
        break;
    }
    return data;
}

static const char *hint_of(int status)
{
    switch (status) {
    case ERR_NOTFOUND:
        return "run mailctl user totp enroll, then mailctl user totp confirm";
    case ERR_INVALID:
    case ERR_DENIED:
        return "use the next code of the app, check the device's clock, and see: mailctl user totp show";
    case ERR_BUSY:
        return "see: mailctl user totp show";
    case ERR_UNAVAILABLE:
        return "see mailctl status; after a restore without keys, use a recovery code or enroll the user again";
    default:
        return "see: mailctl status";
    }
}

static void call_free(struct totp_call *t)
{
    mem_wipe(t, sizeof *t);
    mem_free(t);
}

static void request_done(struct task *task)
{
    struct totp_call *t = container_of(task, struct totp_call, request.task);
    const struct totp_request *r = &t->request;

    if (r->status != 0) {
        admin_fail(t->call, r->status, r->user_locked ? "see: mailctl user show" : hint_of(r->status), "%s: %s",
                   t->user.name, r->why.text);
    } else {
        if (r->action != TOTP_SHOW)
            log_event(LOG_INFO, "admin", LOG_S("verb", t->call->request.verb->name), LOG_S("object", t->user.name));
        admin_ok(t->call, answer_of(t));
    }
    call_free(t);
}

/* False: the call has failed. The error never repeats the argument, because it goes into the audit record. */
static bool code_read(struct admin_call *c, struct totp_input *input_r)
{
    const char *code = admin_arg_string(&c->request, "code");

    if (!code || totp_input_parse(slice_str(code), input_r))
        return true;
    admin_fail(c, ERR_INVALID, "a code has 6 digits; a recovery code has 4 groups of 4 characters",
               "CODE is malformed");
    return false;
}

static void request_start(struct admin_call *c)
{
    struct totp_call *t = mem_zalloc(sizeof *t);
    struct totp_request *r = &t->request;

    if (!admin_attributes_available(c) || !admin_scope_find(c, "address", SCOPE_USER, &t->user) ||
        !code_read(c, &r->input)) {
        call_free(t);
        return;
    }
    while (strcmp(admin_totp_handlers[r->action].verb, c->request.verb->name) != 0)
        r->action++;
    t->call = c;
    r->task.run = request_done;
    r->home = &c->host->loop->queue;
    r->account = t->user.owner.account;
    r->by_other = c->principal.account != r->account;
    totp_request_start(c->host->services, r);
}

static void totp_run(struct admin_call *c)
{
    admin_synced(c, request_start);
}

const struct admin_handler_entry admin_totp_handlers[] = {
    [TOTP_SHOW] = {"user totp show", totp_run},
    [TOTP_ENROLL] = {"user totp enroll", totp_run},
    [TOTP_CONFIRM] = {"user totp confirm", totp_run},
    [TOTP_VERIFY] = {"user totp verify", totp_run},
    [TOTP_RENEW_RECOVERY] = {"user totp recovery-codes", totp_run},
    [TOTP_REMOVE] = {"user totp remove", totp_run},
    [TOTP_ACTIONS] = {NULL, NULL},
};
