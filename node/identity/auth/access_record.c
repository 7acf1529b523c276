/* Names the user, the credential and the mailbox of an event of the access record. Any thread. */
#include "node/identity/auth/access_record.h"

#include "base/probe_account.h"
#include "node/core/trace/audit_event.h"
#include "node/core/trace/trace.h"
#include "node/identity/auth/app_password.h"
#include "node/identity/auth/session_credential.h"
#include "node/identity/auth/web_login.h"
#include "protocol/session.h"

#include <stdio.h>

static const char *const kinds[] = {[CREDENTIAL_LOCAL_PASSWORD] = "password",
                                    [CREDENTIAL_DIRECTORY_PASSWORD] = "directory-password",
                                    [CREDENTIAL_APP_PASSWORD] = "app-password",
                                    [CREDENTIAL_OAUTH_TOKEN] = "oauth",
                                    [CREDENTIAL_WEB_LOGIN] = "web-login",
                                    [CREDENTIAL_LINK] = "link",
                                    [CREDENTIAL_API_TOKEN] = "token"};

bool access_credential_is_known(struct slice text)
{
    const struct slice kind = slice_first(text, slice_find(text, ':'));
    for (size_t i = 0; i < sizeof kinds / sizeof *kinds; i++)
        if (kinds[i] && slice_ieq(kind, slice_str(kinds[i])))
            return true;
    return slice_ieq(kind, SLICE_LITERAL("local"));
}

/* The name of an app password is recorded, because a thief may remove it. */
static void credential_note(struct store_view *v, const struct access_event *e, struct note *n)
{
    char id[WEB_LOGIN_ID_TEXT_SIZE];
    char text[sizeof "app-password:" + APP_PASSWORD_NAME_MAX];
    struct app_passwords list = {};
    if (v && e->credential_kind == kinds[CREDENTIAL_APP_PASSWORD])
        app_passwords_get(v, e->actor, &list);
    const struct app_password *p = app_passwords_find_id(&list, e->credential);
    web_login_id_format(e->credential, id);
    (void)snprintf(text, sizeof text, "%s:%s", e->credential_kind, p ? p->name : id);
    note_text(n, NOTE_CREDENTIAL, slice_str(e->credential ? text : e->credential_kind));
}

static uint64_t describe(const struct services *s, const struct access_event *e, struct note *n)
{
    struct store_view *v = nullptr;
    struct store_account actor;
    struct store_mailbox mailbox;
    const bool has_view = store_view_open(s->store, &v) == 0;
    if (!has_view || store_account_get(v, e->actor, &actor))
        actor = (struct store_account){};
    if (!has_view || store_mailbox_get(v, e->mailbox, &mailbox))
        mailbox = (struct store_mailbox){.account = e->actor};
    note_text(n, NOTE_USER, e->user ? slice_str(e->user) : actor.address);
    note_text(n, NOTE_PROTOCOL, slice_str(e->protocol));
    note_text(n, NOTE_CLIENT, slice_str(e->client));
    note_text(n, NOTE_OBJECT, e->text.n ? e->text : mailbox.name);
    if (e->mailbox)
        note_number(n, NOTE_TARGET, e->mailbox);
    credential_note(v, e, n);
    if (has_view)
        store_view_close(&v);
    return e->owner ? e->owner : mailbox.account;
}

void access_event_by(struct access_event *e, const struct credential *c, const char *protocol, const char *client)
{
    e->actor = c->account;
    e->credential_kind = kinds[c->kind];
    e->credential = c->kind == CREDENTIAL_APP_PASSWORD || c->kind == CREDENTIAL_WEB_LOGIN ? c->version : 0;
    e->protocol = protocol;
    e->client = client;
}

void access_record(const struct services *s, const struct access_event *e)
{
    if (trace_access_is_on(s->trace) && e->actor != PROBE_ACCOUNT)
        access_log_add(trace_access_log(s->trace), e, describe);
}

void access_record_command(const struct services *s, struct access_event *e, struct note *audit)
{
    AUTO_ARENA arena = {};
    struct audit_record record;
    struct note_view view;
    struct slice whole = note_end(audit, 0);
    ENSURE(note_read(&whole, &view));
    audit_note_read(&view, &arena, &record);
    e->act = ACT_CHANGE;
    e->text = record.command;
    access_record(s, e);
}

bool access_event_by_session(struct access_event *e, const struct session *session)
{
    if (!session || !session->user[0])
        return false;
    const struct credential c = session_credential_unpack(&session->proof, session->client.account);
    access_event_by(e, &c, session->ops->protocol, session->peer.address);
    return true;
}
