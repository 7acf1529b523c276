/* Every operation that changes something has a preview (node/admin/common/preview.h), or is listed here with the reason why it needs
 * none. The lists are independent of the declarations, so that the author of a new operation has to decide. */
#include "protocol/admin/codec.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

// clang-format off

/* They destroy no mail, and lock out no user. */
static const char *const harmless[] = {
    "alert silence", "alert test",
    "alias add", "alias permit", "alias revoke", "alias set",
    "backup run", "backup set", "backup restore",
    "certificate renew", "cluster init", "cluster join", "cluster renew",
    "cluster restart", "cluster restart cancel", /* an outage needs --allow-outage */
    "node turn take", "node turn return", "node turn cancel", /* likewise */
    "cluster drill cancel", "cluster drill clear", "cluster lock cancel",
    "console link", "token add", "token set",
    "directory test", "oidc test",
    "domain add", "domain alias add", "domain branding", "domain old-server", "domain postmaster", "domain reports",
    "domain impostors", "domain move cancel", "domain resume", "domain sign", "domain spoofing",
    "migration check", "migration left-behind", "migration log", "migration report", "migration start", /* as import */
    "import", "user export", "calendar import", "calendar export", "contacts import", "contacts export",
    "leader transfer", "node add", "node readdress", "node role", "node undrain", "node read-only off", "node read-only on",
    "pair accept", "pair invite",
    "pool assign",
    "crash clear", "junk list", "junk release", "mail search", "phishing report", "trace",
    "queue flush", "queue hold", "queue release", "queue retry",
    "sender allow", "sender block", "sender remove", "sender trust",
    "session kick", "user web-login remove", /* the user can log in again */
    "share add", "room add", "room set", "calendar share", "calendar unshare",
    "calendar link add", "calendar link remove",
    "sieve activate", "sieve deactivate", "sieve delete", "user forward", "user vacation",
    "storage compact", "storage off", "storage on", "storage remove", "storage set", "storage test",
    "storage key confirm", "storage key export", "storage key import", "storage key rotate",
    "user access messages",
    "undelete", "undelete list", "undelete matching",
    "user add", "user app-password add", "user hold", "user invite", "user name", "user reinstate", "user unlock",
    "user resume", "user secured restore",
    "user limit", /* mail over it is deferred */
    "user old-login", /* the present address still logs in */
    "user reset-link", /* it gives the user a way in */
    "user totp confirm", "user totp enroll", "user totp verify",
    NULL};

/* Their question (admin_verb.confirm) says all that there is to say. */
static const char *const always_ask[] = {
    "share remove",
    "domain unsign",
    "migration accept", "migration cancel", "migration cutover", "migration finish",
    "mail purge", /* mailctl counts with a dry run first */
    "node remove", "node replace", "pair revoke", "pair confirm", "domain claim", "domain release", "domain purge",
    "backup remove", "backup resume", "storage claim",
    "user totp recovery-codes", "user totp remove",
    NULL};

/* Their plan contains a preview. */
static const char *const planned[] = {"apply", "user import", NULL};

// clang-format on

static bool is_among(const char *name, const char *const *names)
{
    while (*names && strcmp(*names, name) != 0)
        names++;
    return *names != NULL;
}

static void every_operation_is_classified(void **state)
{
    (void)state;
    for (const struct admin_verb *v = admin_verbs; v < admin_verbs + admin_verb_n; v++) {
        bool is_harmless = v->looks || is_among(v->name, harmless);
        if (is_harmless && v->preview)
            fail_msg("%s has a preview, but counts as harmless", v->name);
        if (!is_harmless && !v->preview && !(v->confirm && is_among(v->name, always_ask)) &&
            !is_among(v->name, planned))
            fail_msg("%s: declare .preview if it can destroy mail or lock users out, or else list it here", v->name);
    }
    for (const char *const *name = harmless; *name; name++)
        if (!admin_verb_find(*name))
            fail_msg("no such operation: %s", *name);
}

/* The scenario `destruction` shows that each declaration holds. */
static void every_operation_declares_what_it_destroys(void **state)
{
    (void)state;
    for (const struct admin_verb *v = admin_verbs; v < admin_verbs + admin_verb_n; v++) {
        bool destroys = v->destroys && v->destroys[0];
        if (v->looks ? destroys : !v->destroys)
            fail_msg("%s: declare either .looks or .destroys", v->name);
        if (v->undo && (!destroys || !admin_verb_find(v->undo)))
            fail_msg("%s: .undo must name the operation that brings back what it destroys", v->name);
        if (v->destroys_with && (!destroys || !admin_verb_arg(v, v->destroys_with)))
            fail_msg("%s: .destroys_with must name one of its arguments", v->name);
    }
}

static int parse(const char *line, bool *preview_r)
{
    struct admin_request r = {0};
    struct err_detail e;
    int rc = admin_request_parse(slice_str(line), &r, &e);
    *preview_r = r.preview;
    admin_request_close(&r);
    return rc;
}

static void a_preview_is_never_taken_for_its_operation(void **state)
{
    bool preview;
    (void)state;
    assert_int_equal(parse("{\"verb\":\"preview domain suspend\",\"args\":{\"name\":\"a.example\"}}", &preview), 0);
    assert_true(preview);
    assert_int_equal(parse("{\"verb\":\"domain suspend\",\"args\":{\"name\":\"a.example\"}}", &preview), 0);
    assert_false(preview);
    assert_int_equal(parse("{\"verb\":\"preview domain resume\",\"args\":{\"name\":\"a.example\"}}", &preview),
                     ERR_NOTFOUND);
    assert_int_equal(parse("{\"verb\":\"preview domain suspend\"}", &preview), ERR_INVALID);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_operation_is_classified),
        cmocka_unit_test(every_operation_declares_what_it_destroys),
        cmocka_unit_test(a_preview_is_never_taken_for_its_operation),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
