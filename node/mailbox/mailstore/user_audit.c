/* Audit records of users' commands, in the words of the mailctl command that does the same, if there is one. Any thread. */
#include "node/mailbox/mailstore/user_audit.h"

#include "base/json.h"
#include "node/identity/auth/access_record.h"
#include "node/identity/sharing/grants.h"
#include "node/identity/sharing/group_shares.h"
#include "node/core/trace/audit_event.h"
#include "node/core/trace/trace.h"
#include "protocol/session.h"
#include "store/address.h"
#include "store/email.h"

#include <jansson.h>

enum { TARGETS_MAX = 5 }; /* of an identity's Bcc, and of its Reply-To */

struct act {
    const char *command; /* NULL: it is not recorded */
    const char *words[2];
};

/* The server itself creates and destroys the default identities, and clients renew subscriptions every few days. */
static const char *object_act(const Merlion__ObjectSet *o)
{
    if (o->type == EMAIL_TYPE_PUSH && o->destroy)
        return "push-subscription remove";
    if (o->type == EMAIL_TYPE_PUSH)
        return o->id ? NULL : "push-subscription add";
    if (o->type != EMAIL_TYPE_IDENTITY || ((o->id & OBJECT_CHOSEN_BIT) && o->if_version == 0))
        return NULL;
    return o->destroy ? "identity remove" : "identity set";
}

static const char *rights_act(const Merlion__SetRights *op)
{
    bool reduces = op->mode == MERLION__STORE_FLAGS__MODE__REMOVE ||
                   (op->mode == MERLION__STORE_FLAGS__MODE__REPLACE && op->rights == 0);
    return reduces ? "reduces the mailbox rights of" : "shares a mailbox with";
}

static const char *grants_act(const Merlion__DavWrite *w)
{
    const char *act = NULL;
    for (size_t i = 0; i < w->n_changes; i++) {
        if (w->changes[i]->action != DAV_ACTION(GRANT))
            continue;
        if (w->changes[i]->level != DAV_LEVEL_NONE)
            return "calendar share";
        act = "calendar unshare";
    }
    return act;
}

static struct act act_of(const Merlion__Command *c)
{
    switch (c->op_case) {
    case MERLION__COMMAND__OP_SCRIPT_PUT:
        return (struct act){"sieve put", {c->script_put->name}};
    case MERLION__COMMAND__OP_SCRIPT_ACTIVATE:
        return (struct act){c->script_activate->name[0] ? "sieve activate" : "sieve deactivate",
                            {c->script_activate->name}};
    case MERLION__COMMAND__OP_SCRIPT_DELETE:
        return (struct act){"sieve delete", {c->script_delete->name}};
    case MERLION__COMMAND__OP_SCRIPT_RENAME:
        return (struct act){"sieve rename", {c->script_rename->from, c->script_rename->to}};
    case MERLION__COMMAND__OP_VACATION_SET:
        return (struct act){"user vacation", {c->vacation_set->text[0] ? NULL : "--off"}};
    case MERLION__COMMAND__OP_SET_RIGHTS:
        return (struct act){rights_act(c->set_rights), {c->set_rights->member}};
    case MERLION__COMMAND__OP_DAV_WRITE:
        return (struct act){.command = grants_act(c->dav_write)};
    default:
        return (struct act){.command = c->object ? object_act(c->object) : NULL};
    }
}

static void option_note(struct note *n, const char *option, struct slice value)
{
    note_text(n, NOTE_OPTION, slice_str(option));
    note_text(n, NOTE_WORD, value);
}

static void targets_note(struct note *n, const char *option, const json_t *targets)
{
    for (size_t i = 0; i < json_array_size(targets) && i < TARGETS_MAX; i++)
        option_note(n, option, json_get_slice(json_array_get(targets, i), "email"));
    if (json_array_size(targets) > TARGETS_MAX)
        note_text(n, NOTE_OPTION, SLICE_LITERAL("(and more)"));
}

/* A subscription's URL is a secret. */
static void object_note(struct note *n, const Merlion__ObjectSet *o)
{
    json_auto_t *value = json_loadb((const char *)o->value.data, o->value.len, JSON_ALLOW_NUL, NULL);
    note_text(n, NOTE_WORD, json_get_slice(value, o->type == EMAIL_TYPE_PUSH ? "deviceClientId" : "email"));
    targets_note(n, "--bcc", json_object_get(value, "bcc"));
    targets_note(n, "--reply-to", json_object_get(value, "replyTo"));
}

/* A user's command changes the grants of one collection. */
static void grants_note(struct note *n, struct store_view *v, const Merlion__DavWrite *w)
{
    struct store_account a;
    struct dav_collection c;
    note_text(n, NOTE_COMMAND, slice_str(grants_act(w)));
    if (store_account_get(v, w->changes[0]->account, &a) != 0 ||
        store_dav_collection_get(v, a.id, w->changes[0]->collection, &c) != 0)
        return;
    note_text(n, NOTE_WORD, a.address);
    if (c.id == DAV_ID_HOME)
        note_text(n, NOTE_OPTION, SLICE_LITERAL("--delegate"));
    else
        option_note(n, c.kind == DAV_KIND_ADDRESSBOOK ? "--address-book" : "--calendar", c.name);
    for (size_t i = 0; i < w->n_changes; i++) {
        if (w->changes[i]->action != DAV_ACTION(GRANT) || store_account_get(v, w->changes[i]->grantee, &a) != 0)
            continue;
        if (!note_has_room(n, NOTE_TEXT_MAX)) {
            note_text(n, NOTE_OPTION, SLICE_LITERAL("(and more)"));
            return;
        }
        note_text(n, NOTE_WORD, a.address);
        option_note(n, "--access", slice_str(grant_level_name(w->changes[i]->level)));
    }
}

static void act_note(struct note *n, struct store_view *v, const struct store_account *user, const Merlion__Command *c)
{
    struct store_mailbox m;
    struct store_account owner;
    struct act act = act_of(c);
    bool is_share = c->op_case == MERLION__COMMAND__OP_SET_RIGHTS;
    if (is_share) /* a sentence, whose subject comes first */
        note_text(n, NOTE_WORD, user->address);
    note_text(n, NOTE_COMMAND, slice_str(act.command));
    if (!is_share)
        note_text(n, NOTE_WORD, user->address);
    note_text(n, NOTE_WORD, slice_str(act.words[0]));
    note_text(n, NOTE_WORD, slice_str(act.words[1]));
    if (c->object)
        object_note(n, c->object);
    if (is_share && store_mailbox_get(v, c->set_rights->mailbox, &m) == 0 && m.account != user->id &&
        store_account_get(v, m.account, &owner) == 0)
        option_note(n, "--owner", owner.address);
}

static void record_begin(struct note *n, const struct backend_client *client, struct slice user)
{
    uint64_t id;
    random_bytes(&id, sizeof id);
    note_begin(n, NOTE_ADMIN);
    note_number(n, NOTE_EVENT, id << AUDIT_STEP_BITS | 1);
    note_text(n, NOTE_BY, user);
    note_text(n, NOTE_CLIENT, slice_str(client->session ? client->session->peer.address : NULL));
    note_text(n, NOTE_DOMAIN, address_domain(user));
}

/* Beyond the daily share, the node keeps the record, without the outcome. */
static void record_attach(const struct services *s, const struct backend_client *client, struct note *n,
                          struct arena *a, Merlion__Command *command)
{
    struct note_view view;
    struct access_event e = {};
    if (access_event_by_session(&e, client->session))
        access_record_command(s, &e, n);
    if (!trace_audit_charge(s->trace, n)) {
        note_text(n, NOTE_REPLY, SLICE_LITERAL(AUDIT_STARTED));
        trace_add(s->trace, n);
        return;
    }
    struct slice whole = note_end(n, replication_trusted_ms(s->replication));
    ENSURE(note_read(&whole, &view));
    command->audit = audit_note_pack(&view, a);
}

void user_audit_attach(const struct services *s, const struct backend_client *client, struct arena *a,
                       Merlion__Command *command)
{
    AUTO_VIEW v = nullptr;
    struct store_account user;
    struct note n;
    const char *kind = act_of(command).command;
    if (!kind || !client || store_view_open(s->store, &v) != 0)
        return;
    if (store_account_get(v, client->account, &user) == 0) {
        record_begin(&n, client, user.address);
        if (command->op_case == MERLION__COMMAND__OP_DAV_WRITE)
            grants_note(&n, v, command->dav_write);
        else
            act_note(&n, v, &user, command);
        n.source = user.id + checksum64(slice_str(kind)); /* a flood of one kind hides no other */
        record_attach(s, client, &n, a, command);
    }
}

void user_audit_group_attach(const struct services *s, const struct backend_client *client, const struct group_edit *g,
                             const struct dav_collection *c)
{
    struct note n;
    struct slice kind = slice_str(g->level ? "calendar share" : "calendar unshare");
    record_begin(&n, client, g->owner.address);
    note_text(&n, NOTE_COMMAND, kind);
    note_text(&n, NOTE_WORD, g->owner.address);
    option_note(&n, c->kind == DAV_KIND_ADDRESSBOOK ? "--address-book" : "--calendar", c->name);
    note_text(&n, NOTE_WORD, g->group);
    option_note(&n, "--access", slice_str(grant_level_name(g->level)));
    n.source = g->owner.id + checksum64(kind);
    record_attach(s, client, &n, g->arena, g->shares);
}
