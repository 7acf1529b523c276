/* mailctl user resume: lifts a suspension of sending, and releases the mail that it held. It can be repeated. Main loop. */
#include "node/admin/common/mail.h"
#include "node/admin/steps.h"

/* Returns its result. nullptr: the call has failed. */
static json_t *step_run(struct admin_call *c, const char *verb, const char *argument)
{
    json_t *result;
    struct err_detail e;
    const int rc = admin_invoke(c, &c->principal, verb, json_pack("{s:s}", argument, arg(c, "address")), &result, &e);
    if (rc)
        admin_fail(c, rc, rc == ERR_DENIED ? nullptr : "run the command again", "%s: %s", verb, e.text);
    return rc ? nullptr : result;
}

ADMIN_COROUTINE(user_resume)
{
    struct store_account a;
    if (!admin_account_view(c, "address", &a))
        return;
    if (!account_logs_in(a.state)) { /* as after `user secure`, when the held mail is a thief's */
        admin_fail(c, ERR_CONFLICT, "review the mail with mailctl queue list --sender, and use mailctl user unlock",
                   "%s is locked for more than sending", arg(c, "address"));
        return;
    }
    json_t *user = step_run(c, "user unlock", "address");
    json_t *released = user ? step_run(c, "queue release", "sender") : nullptr;
    if (released) {
        json_object_set(user, "messages", json_object_get(released, "messages"));
        admin_ok(c, json_incref(user));
    }
}

/* ---- declarations (node/admin/operation.h) ---- */
// clang-format off

ADMIN_OPERATION(user_resume, 481, user_resume,
    .name = "user resume",
    .barrier = BARRIER_REQUIRED,
    .audit = AUDIT_FIRST,
    .destroys = NOTHING,
    .summary = "Let a suspended user send again, and release their held mail",
    .about = "Use it when an account was stopped for mail that is really the user's own. It runs `mailctl user unlock` and "
             "`mailctl queue release --sender`. Mail from before an automatic stop cannot stop the account again.\n\n"
             "If somebody else sent the mail, use `mailctl user secure` instead. A user who cannot log in is refused.",
    .manual = "guide/outbound-abuse.md",
    .examples = "mailctl user resume ann@example.org\n",
    .args = {ADDRESS_ARG},
    .columns = {{"address", "USER", ADMIN_TEXT}, {"messages", "MESSAGES RELEASED", ADMIN_NUMBER}},
    .route = {"POST", "/users/{address}/resume", "{" USER_FIELDS ", messages:int}"},
    .access = {.roles = DOMAIN_ADMIN, BY_ADDRESS})
