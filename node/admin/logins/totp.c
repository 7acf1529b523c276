/* mailctl user totp: arguments and answers of the operations in node/identity/auth/totp.h. Main loop. */
#include "node/admin/admin.h"

#include "node/admin/common/attributes.h"
#include "node/identity/auth/totp.h"

#include <qrencode.h>

struct totp_call {
    struct totp_request request;
    struct admin_call *call;
    struct admin_scope user;
};

static void summary_add(const struct totp_summary *s, json_t *data)
{
    json_object_set_new(data, "enabled", json_boolean(s->enabled));
    json_object_set_new(data, "pending", json_boolean(s->pending));
    json_object_set_new(data, "confirmed_ms", admin_time_or_null(s->confirmed_ms));
    json_object_set_new(data, "last_used_ms", admin_time_or_null(s->used_ms));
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
    AUTO_SECRET uri = {};

    totp_uri(slice_str(t->user.name), t->request.secret, &uri);
    json_object_set_new(data, "secret", json_string(t->request.secret));
    json_object_set_new(data, "uri", admin_text(buf_slice(&uri)));
    json_object_set_new(data, "qr", qr_rows(buf_slice(&uri)));
}

static void recovery_codes_add(const struct totp_request *r, json_t *data)
{
    json_t *rows = json_array();

    for (unsigned i = 0; i < TOTP_RECOVERY_CODES; i++)
        json_array_append_new(rows, json_pack("{s:s}", "code", r->recovery_codes[i]));
    json_object_set_new(data, "recovery_codes", rows);
}

static void app_password_advise(const struct totp_call *t, json_t *data)
{
    admin_note(data, json_sprintf("To create one: mailctl user app-password add %s DEVICE", t->user.name));
}

static json_t *answer_of(const struct totp_call *t)
{
    const struct totp_request *r = &t->request;
    json_t *data = json_pack("{s:o}", "address", admin_text(slice_str(t->user.name)));

    switch (r->action) {
    case TOTP_SHOW:
        summary_add(&r->summary, data);
        json_object_set_new(data, "required", json_boolean(r->required));
        break;
    case TOTP_ENROLL:
        secret_add(t, data);
        admin_note(data, json_string("Once the second factor is confirmed, the password no longer works in mail "
                                     "clients. Each device then needs an app password."));
        app_password_advise(t, data);
        break;
    case TOTP_CONFIRM:
        recovery_codes_add(r, data);
        admin_note(data,
                   json_string("Each of the user's mail clients needs an app password in place of the password."));
        app_password_advise(t, data);
        break;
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
    case ERR_CONFLICT:
        return "to move to another device, enroll again";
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
    return admin_refuse(c, ERR_INVALID, "a code has 6 digits; a recovery code has 4 groups of 4 characters",
                        "CODE is malformed");
}

static void request_start(struct admin_call *c)
{
    static const char *const verbs[TOTP_ACTIONS] = {
        [TOTP_SHOW] = "user totp show",
        [TOTP_ENROLL] = "user totp enroll",
        [TOTP_CONFIRM] = "user totp confirm",
        [TOTP_VERIFY] = "user totp verify",
        [TOTP_RENEW_RECOVERY] = "user totp recovery-codes",
        [TOTP_REMOVE] = "user totp remove",
    };
    struct totp_call *t = mem_zalloc(sizeof *t);
    struct totp_request *r = &t->request;

    if (!admin_scope_find(c, "address", SCOPE_USER, &t->user) || !code_read(c, &r->input)) {
        call_free(t);
        return;
    }
    while (strcmp(verbs[r->action], c->request.verb->name) != 0)
        ENSURE(++r->action < TOTP_ACTIONS);
    t->call = c;
    r->task.run = request_done;
    r->home = &c->host->loop->queue;
    r->account = t->user.owner.account;
    r->by_other = c->principal.account != r->account;
    r->login = c->principal.login;
    r->is_local = r->action == TOTP_SHOW && services_read_only(c->host->services);
    totp_request_start(c->host->services, r);
}

/* ---- declarations (node/admin/operation.h) ---- */
// clang-format off

ADMIN_OPERATION(user_totp_enroll, 570, request_start,
    .name = "user totp enroll",
    .barrier = BARRIER_REQUIRED,
    .audit = AUDIT_FIRST,
    .zones = ZONE_NEED_ONE,
    .summary = "Start setting up a user's second factor (TOTP)",
    .about = "Generates a secret for an authenticator app, and shows it once: as text, as an `otpauth://` URI, and on a "
             "terminal as a QR code (JSON: `qr`, rows of `0` and `1`). It takes effect after `mailctl user totp confirm`. Until then, a second factor that the user "
             "already has stays in effect.\n\n"
             "Web logins then ask for a code. IMAP, POP3, submission, ManageSieve, JMAP and DAV cannot, so they stop "
             "accepting the password: give each device an app password with `mailctl user app-password add`.",
    .manual = "guide/web-logins.md",
    .examples = "mailctl user totp enroll ann@example.org\n",
    .args = {ADDRESS_ARG},
    .columns = {{"secret", "SECRET", ADMIN_TEXT}, {"uri", "URI", ADMIN_TEXT}},
    .destroys = NOTHING,
    .done = "\nAdd the secret to an authenticator app, then run: mailctl user totp confirm %s CODE\n",
    .route = {"POST", "/users/{address}/totp", "{address, secret, uri, qr:[string]|null}"},
    .access = {.roles = DOMAIN_ADMIN | USER, .flags = RULE_SENSITIVE, BY_ADDRESS})

ADMIN_OPERATION(user_totp_confirm, 580, request_start,
    .name = "user totp confirm",
    .barrier = BARRIER_REQUIRED,
    .audit = AUDIT_FIRST,
    .zones = ZONE_NEED_ONE,
    .summary = "Finish the enrollment with a code, and show the recovery codes",
    .about = "Puts the secret from `mailctl user totp enroll` into effect, and shows ten recovery codes once. Each "
             "can be used once instead of a code. An earlier secret and its recovery codes stop working.\n\n"
             "Sessions that logged in with the password alone are closed on all nodes. App passwords and OAuth tokens "
             "keep working.",
    .manual = "guide/web-logins.md",
    .examples = "mailctl user totp confirm ann@example.org 492039\n",
    .args = {ADDRESS_ARG,
             {"code", ADMIN_STRING, REQUIRED, .unaudited = true, .help = "the six digits that the app shows"}},
    .rows = "recovery_codes",
    .columns = {{"code", "RECOVERY CODE", ADMIN_TEXT}},
    .destroys = NOTHING,
    .done = "\nEnabled the second factor of %s. The recovery codes are not shown again.\n",
    .route = {"POST", "/users/{address}/totp/confirm", "{address, recovery_codes:[{code}]}"},
    .access = {.roles = DOMAIN_ADMIN | USER, .flags = RULE_SENSITIVE, BY_ADDRESS, .free = "code"})

ADMIN_OPERATION(user_totp_verify, 590, request_start,
    .name = "user totp verify",
    .barrier = BARRIER_REQUIRED,
    .audit = AUDIT_FIRST,
    .zones = ZONE_NEED_ONE,
    .summary = "Check a user's code or recovery code, and use it up",
    .about = "A code is accepted once in the whole cluster. The exit status is 0 only if it was accepted.\n\n"
             "After five wrong codes in a row, the next code is checked only after a wait. The wait starts at 30 "
             "seconds and doubles with each wrong code, up to one hour. A recovery code is accepted during the wait, "
             "and ends it.",
    .manual = "guide/web-logins.md",
    .examples = "mailctl user totp verify ann@example.org 718204\n"
                "mailctl user totp verify ann@example.org K7QD-2MXA-PL4R-ZB6N\n",
    .args = {ADDRESS_ARG,
             {"code", ADMIN_STRING, REQUIRED, .unaudited = true,
              .help = "the six digits that the app shows, or a recovery code"}},
    .columns = {{"method", "METHOD", ADMIN_TEXT}, {"recovery_codes_left", "RECOVERY CODES LEFT", ADMIN_NUMBER}},
    .destroys = NOTHING,
    .done = "\nAccepted the code of %s.\n",
    .route = {"POST", "/users/{address}/totp/verify", "{address, method, recovery_codes_left:int}"},
    .access = {.roles = DOMAIN_ADMIN | HELPDESK | USER, BY_ADDRESS, .free = "code"})

ADMIN_OPERATION(user_totp_show, 600, request_start,
    .name = "user totp show",
    .barrier = BARRIER_REQUIRED,
    .looks = true,
    .summary = "Show the state of a user's second factor",
    .about = "  ENABLED      a confirmed secret is in effect\n"
             "  REQUIRED     by the user's role, or by `mailctl user totp policy`\n"
             "  PENDING      an enrollment waits for `mailctl user totp confirm`\n"
             "  WRONG CODES  since the last accepted one\n"
             "  WAIT         until the next code is checked\n\n"
             "The secret and the recovery codes cannot be shown again.",
    .manual = "guide/web-logins.md",
    .examples = "mailctl user totp show ann@example.org\n",
    .args = {ADDRESS_ARG},
    .columns = {{"address", "USER", ADMIN_TEXT}, {"enabled", "ENABLED", ADMIN_TEXT},
                {"required", "REQUIRED", ADMIN_TEXT}, {"pending", "PENDING", ADMIN_TEXT},
                {"confirmed_ms", "CONFIRMED", ADMIN_TIME}, {"last_used_ms", "LAST USED", ADMIN_TIME},
                {"recovery_codes_left", "RECOVERY CODES LEFT", ADMIN_NUMBER}, {"failures", "WRONG CODES", ADMIN_NUMBER},
                {"wait_ms", "WAIT", ADMIN_DURATION}},
    .route = {"GET", "/users/{address}/totp",
              "{address, enabled:bool, required:bool, pending:bool, confirmed_ms:int|null, last_used_ms:int|null, "
              "recovery_codes_left:int, failures:int, wait_ms:int}"},
    .access = {.roles = STAFF | USER, BY_ADDRESS})

ADMIN_OPERATION(user_totp_recovery_codes, 610, request_start,
    .name = "user totp recovery-codes",
    .barrier = BARRIER_REQUIRED,
    .audit = AUDIT_FIRST,
    .zones = ZONE_NEED_ONE,
    .summary = "Replace a user's recovery codes",
    .about = "Generates ten new recovery codes and shows them once. The previous ones stop working.",
    .manual = "guide/web-logins.md",
    .examples = "mailctl user totp recovery-codes ann@example.org\n",
    .args = {ADDRESS_ARG},
    .rows = "recovery_codes",
    .columns = {{"code", "RECOVERY CODE", ADMIN_TEXT}},
    .destroys = "the user's present recovery codes",
    .confirm = "Replace the recovery codes of %s?",
    .done = "\nReplaced the recovery codes of %s. They are not shown again.\n",
    .route = {"POST", "/users/{address}/totp/recovery-codes", "{address, recovery_codes:[{code}]}"},
    .access = {.roles = DOMAIN_ADMIN | USER, .flags = RULE_SENSITIVE, BY_ADDRESS})

ADMIN_OPERATION(user_totp_remove, 620, request_start,
    .name = "user totp remove",
    .barrier = BARRIER_REQUIRED,
    .audit = AUDIT_FIRST,
    .zones = ZONE_NEED_ONE,
    .summary = "Remove a user's second factor",
    .about = "Deletes the secret, the recovery codes, an unconfirmed enrollment and the count of wrong codes. It "
             "succeeds also if the user has none of these.\n\n"
             "The password then works in mail clients again, unless a policy requires app passwords. Where a role or a "
             "policy requires a second factor, users cannot remove their own, and must set up a new one.",
    .manual = "guide/web-logins.md",
    .examples = "mailctl user totp remove ann@example.org\n",
    .args = {ADDRESS_ARG},
    .destroys = "the user's second factor and recovery codes",
    .confirm = "Remove the second factor of %s?",
    .done = "%s has no second factor now.\n",
    .route = {"DELETE", "/users/{address}/totp", "{address}"},
    .access = {.roles = DOMAIN_ADMIN | HELPDESK | USER, .flags = RULE_SENSITIVE, BY_ADDRESS})
