/* Mailbox/set (RFC 8621 section 2.5), with the commands of IMAP. On the request's coroutine.
 *
 * A change takes a command for each property that differs. Each is planned from the present state, after all properties have been
 * checked. Commands name mailboxes by path, so they carry a guard, and are planned again if the state has moved on. */
#include "base/arena_take.h"
#include "base/json.h"
#include "node/frontend/jmap/mailbox.h"
#include "protocol/imap/text.h"

enum { COMMANDS_MAX = 32 }; /* for one change, with those that are repeated */

const struct jmap_field jmap_mailbox_set_args[] = {{.name = "onDestroyRemoveEmails", .kind = JMAP_BOOLEAN}, {0}};

struct edit {
    struct jmap_call *call;
    struct jmap_change *change;
    uint64_t id; /* 0: it is not created yet */
    bool has_written;
    struct slice destroyed; /* the path, in the arena, of the mailbox that is being destroyed */
    struct arena arena;

    /* The next command. */
    struct mailstore_write write;
    enum email_type guarded;
    Merlion__MailboxOrder order;
    struct write_note note;
    uint8_t use;
};

static bool is_owner(const struct edit *e)
{
    return jmap_account(e->call) == jmap_user(e->call);
}

static const json_t *value_of(const struct edit *e, const char *property)
{
    return json_object_get(e->change->values, property);
}

static bool mailbox_read(const struct edit *e, uint64_t id, struct email_mailbox *m_r)
{
    return store_email_mailbox_get(jmap_view(e->call), jmap_account(e->call), id, m_r) == 0;
}

/* ---- paths ---- */

/* What the user calls the mailbox in IMAP. False: that name leads to another mailbox. */
static bool command_name(struct edit *e, struct slice path, struct slice *name_r)
{
    struct store_account owner;
    struct store_mailbox own;
    *name_r = path;
    if (is_owner(e))
        return true;
    if (store_account_get(jmap_view(e->call), jmap_account(e->call), &owner) != 0)
        return jmap_refuse(e->change, "notFound", "the account no longer exists");
    *name_r = store_shared_name(&e->arena, owner.address, path);
    return store_mailbox_find(jmap_view(e->call), jmap_user(e->call), *name_r, &own) != 0 ||
           jmap_refuse(e->change, "forbidden", "a mailbox of the user's own has the IMAP name of this one");
}

static bool name_read(struct edit *e, struct slice *name_r)
{
    struct slice given = json_slice(value_of(e, "name"));
    if (given.n == 0 || given.n > JMAP_MAILBOX_NAME_MAX || imap_pattern_read(&e->arena, true, given, name_r) != 0)
        return jmap_refuse_property(e->change, "name", "the name is empty, or longer than maxSizeMailboxName");
    if (slice_find(*name_r, '/') < name_r->n || slice_find(*name_r, 0) < name_r->n)
        return jmap_refuse_property(e->change, "name", "a name cannot contain a slash or a control character");
    return true;
}

/* The path of the parent that the change names; empty for the top level. */
static bool parent_read(struct edit *e, const struct email_mailbox *m, struct slice *path_r)
{
    const char *id = json_string_value(value_of(e, "parentId"));
    struct email_mailbox parent = {0};
    if (id && !mailbox_read(e, jmap_mailbox_parse(e->call, id), &parent))
        return jmap_refuse_property(e->change, "parentId", "there is no such mailbox");
    *path_r = parent.path;
    e->change->is_blocked = id && m->id && slice_is_within(parent.path, m->path);
    return !e->change->is_blocked ||
           jmap_refuse_property(e->change, "parentId", "a mailbox cannot be its own ancestor");
}

static unsigned levels_count(struct slice path)
{
    return 1 + (unsigned)slice_count(path, '/');
}

static bool path_check(struct edit *e, const struct email_mailbox *m, struct slice path)
{
    struct store_mailbox other;
    struct email_mailbox shown;
    struct slice top = SLICE_LITERAL("Shared");
    if (m->inbox)
        return jmap_refuse(e->change, "forbidden", "the inbox cannot be renamed or moved");
    if (levels_count(path) > NAME_LEVELS_MAX || path.n > NAME_OCTETS_MAX)
        return jmap_refuse_property(e->change, "parentId", "the mailbox would be too deep, or its path too long");
    struct slice rest = slice_is_within(path, top) ? slice_from(path, top.n + 1) : SLICE_LITERAL("");
    if (slice_find(rest, '@') < slice_find(rest, '/'))
        return jmap_refuse_property(e->change, "name", "IMAP uses this path for another user's mailboxes");
    if (store_mailbox_find(jmap_view(e->call), jmap_account(e->call), path, &other) != 0 ||
        !mailbox_read(e, other.id, &shown))
        return true;
    e->change->is_blocked = true;
    jmap_refuse(e->change, "alreadyExists", "the parent has a mailbox with this name");
    json_object_set_new(e->change->error, "existingId", jmap_mailbox_json(e->call, other.id));
    return false;
}

/* The path that the mailbox is to have. m: all zero for a create. */
static bool path_plan(struct edit *e, const struct email_mailbox *m, struct slice *path_r)
{
    struct slice name = m->name, parent = slice_first(m->path, m->path.n - m->name.n - (m->path.n > m->name.n));
    if ((value_of(e, "name") && !name_read(e, &name)) || (value_of(e, "parentId") && !parent_read(e, m, &parent)))
        return false;
    struct buf path = {0};
    buf_append_slice(&path, parent);
    if (parent.n > 0)
        buf_append_byte(&path, '/');
    buf_append_slice(&path, name);
    *path_r = arena_take(&e->arena, &path);
    return slice_eq(*path_r, m->path) || path_check(e, m, *path_r);
}

/* ---- the other properties ---- */

struct holder {
    uint32_t use;
    bool is_found;
};

static bool holder_find(void *arg, const struct email_mailbox *m)
{
    struct holder *h = arg;
    h->is_found = !m->inbox && m->use == h->use;
    return !h->is_found;
}

/* Sets e->use to the one that the mailbox is to have. */
static bool role_plan(struct edit *e, const struct email_mailbox *m)
{
    const json_t *role = value_of(e, "role");
    struct holder holder = {.use = role ? jmap_mailbox_use(json_slice(role)) : m->use};
    e->use = (uint8_t)holder.use;
    if (role && m->inbox)
        return jmap_refuse_property(e->change, "role", "the role of the inbox cannot be changed");
    if (json_is_string(role) && holder.use == USE_NONE)
        return jmap_refuse_property(e->change, "role", "the roles are archive, drafts, flagged, junk, sent and trash");
    if (holder.use == m->use)
        return true;
    if (!is_owner(e))
        return jmap_refuse(e->change, "forbidden", "only the account's owner can set a role");
    if (m->id && !m->selectable)
        return jmap_refuse_property(e->change, "role", "a mailbox that cannot hold mail cannot have a role");
    if (holder.use != USE_NONE)
        store_email_mailbox_each(jmap_view(e->call), jmap_account(e->call), holder_find, &holder);
    e->change->is_blocked = holder.is_found;
    return !holder.is_found || jmap_refuse_property(e->change, "role", "another mailbox has this role");
}

/* Sets e->order to the one that the mailbox is to have. */
static bool order_plan(struct edit *e, const struct email_mailbox *m)
{
    json_int_t order = value_of(e, "sortOrder") ? json_integer_value(value_of(e, "sortOrder")) : m->sort_order;
    merlion__mailbox_order__init(&e->order);
    e->order.mailbox = m->id;
    e->order.sort_order = (uint32_t)order;
    if (order > INT32_MAX)
        return jmap_refuse_property(e->change, "sortOrder", "sortOrder must be less than 2^31");
    return order == m->sort_order || is_owner(e) ||
           jmap_refuse(e->change, "forbidden", "only the account's owner can set sortOrder");
}

/* ---- the next command. False: the change is complete, or refused ---- */

static bool change_plan(struct edit *e)
{
    struct email_mailbox m = {0};
    struct write *w = &e->write.w;
    struct slice path = {0};
    const json_t *subscribed = value_of(e, "isSubscribed");
    if (e->id && !mailbox_read(e, e->id, &m))
        return jmap_refuse(e->change, "notFound", "the mailbox no longer exists");
    if (!order_plan(e, &m) || !path_plan(e, &m, &path) || !role_plan(e, &m))
        return false;
    e->guarded = EMAIL_TYPE_TREE;
    if (!e->id) {
        *w = (struct write){.kind = WRITE_MAILBOX_CREATE, .use = e->use};
        return command_name(e, path, &w->name);
    }
    if (!slice_eq(path, m.path)) {
        w->kind = WRITE_MAILBOX_RENAME;
        return command_name(e, m.path, &w->name) && command_name(e, path, &w->name_to);
    }
    if (e->use != m.use) {
        e->note = (struct write_note){.name = SLICE_LITERAL(NOTE_SPECIAL_USE), .value = {&e->use, 1}};
        *w = (struct write){.kind = WRITE_NOTES, .mailbox = m.id, .notes = &e->note, .note_n = 1};
        return true;
    }
    if (e->order.sort_order != m.sort_order) {
        w->kind = WRITE_COMMAND;
        e->write.order = &e->order;
        return true;
    }
    *w = (struct write){.kind = WRITE_SUBSCRIBE, .subscribe = json_is_true(subscribed)};
    return subscribed && w->subscribe != m.subscribed && command_name(e, path, &w->name);
}

/* IMAP's DELETE keeps the subscription (RFC 9051 6.3.7). In JMAP it is a property of the mailbox, and no client could remove it
 * later. A mailbox that has taken the name meanwhile keeps it. */
static bool unsubscribe_plan(struct edit *e)
{
    struct store_mailbox successor;
    e->guarded = EMAIL_TYPE_TREE;
    e->write.w = (struct write){.kind = WRITE_SUBSCRIBE, .name = e->destroyed};
    return e->destroyed.n &&
           store_mailbox_find(jmap_view(e->call), jmap_account(e->call), e->destroyed, &successor) != 0;
}

/* A mailbox that is gone by now was destroyed by another client, or was \Noselect and has lost its last child. */
static bool destroy_plan(struct edit *e)
{
    struct email_mailbox m;
    struct store_mailbox stored;
    bool keeps_emails = !jmap_arg_true(e->call, "onDestroyRemoveEmails");
    if (e->has_written)
        return unsubscribe_plan(e);
    if (store_mailbox_get(jmap_view(e->call), e->id, &stored) != 0)
        return false;
    if (!mailbox_read(e, e->id, &m) || m.inbox || !(m.rights & STORE_RIGHT_REMOVE))
        return jmap_refuse(e->change, "forbidden", "the user may not destroy this mailbox");
    e->change->is_blocked = stored.has_children;
    if (stored.has_children)
        return jmap_refuse(e->change, "mailboxHasChild", "the mailbox has children");
    if (keeps_emails && stored.exists > stored.deleted)
        return jmap_refuse(e->change, "mailboxHasEmail", "the mailbox has Emails, and onDestroyRemoveEmails is false");
    e->guarded = keeps_emails ? EMAIL_TYPE_MAILBOX : EMAIL_TYPE_TREE; /* mail may arrive meanwhile */
    e->write.w.kind = WRITE_MAILBOX_DELETE;
    e->destroyed = arena_copy(&e->arena, slice_first(m.path, is_owner(e) && m.subscribed ? m.path.n : 0));
    return command_name(e, m.path, &e->write.w.name);
}

/* ---- running ---- */

static void status_refuse(struct edit *e, int status)
{
    if (status == ERR_INVALID)
        jmap_refuse_property(e->change, "name", "the name is not allowed, or makes the path of a descendant too long");
    else if (status == ERR_TOOBIG)
        jmap_refuse(e->change, "overQuota", "the account has too many mailboxes, or too many would be renamed");
    else
        jmap_refuse_status(e->call, e->change, status);
}

/* The guard of ifInState, which jmap_write adds to the call's first write, includes any other. So does one on the Mailbox state,
 * which oldState needs until another writer has been noticed. After that, arriving mail need not hold up the change. */
static void command_run(struct edit *e)
{
    struct jmap_call *c = e->call;
    struct email_state state;
    Merlion__Guard guard = MERLION__GUARD__INIT;
    enum email_type type = c->is_contested ? e->guarded : EMAIL_TYPE_MAILBOX;
    store_email_state(jmap_view(c), jmap_account(c), type, &state);
    guard.account = jmap_account(c);
    guard.type = type;
    guard.check = true;
    guard.expected = state.guard;
    e->write.guard = c->has_written || !jmap_arg(c, "ifInState") ? &guard : NULL;
    int status = jmap_write(c, &e->write);
    e->write.guard = NULL;
    e->has_written |= status == 0;
    if (status == 0 && e->write.w.kind == WRITE_SUBSCRIBE)
        e->destroyed.n = 0;
    if (status == 0 && !e->id)
        e->id = e->write.w.mailbox_r;
    if (status != 0 && !e->write.mismatch)
        status_refuse(e, status);
}

static bool edit_run(struct edit *e, bool (*plan)(struct edit *e))
{
    for (unsigned i = 0; !e->change->error && !jmap_failed(e->call); i++) {
        e->write = (struct mailstore_write){0};
        if (!plan(e))
            break;
        if (i == COMMANDS_MAX)
            jmap_refuse(e->change, "rateLimit", "other clients keep changing the account; try again");
        else
            command_run(e);
    }
    arena_close(&e->arena);
    if (e->change->error && e->has_written)
        jmap_fail(e->call, "serverPartialFail", "a mailbox was changed only in part: %s",
                  json_get_string(e->change->error, "description"));
    return !e->change->error && !jmap_failed(e->call);
}

/* Tells the client what it cannot know: the server's properties of a new mailbox, and a name that was normalized. */
static void result_fill(struct jmap_call *c, struct jmap_change *change, const char *id)
{
    json_auto_t *wanted = json_pack("{s:b}", "myRights", true), *record = c->type->get(c, id, wanted);
    JSON_EACH_MEMBER(key, value, record) {
        const json_t *given = json_object_get(change->values, key);
        if (given ? !json_equal(given, value) : change->kind == JMAP_CREATED)
            json_object_set(change->result, key, value);
    }
}

void jmap_mailbox_create(struct jmap_call *c, struct jmap_change *change)
{
    struct edit e = {.call = c, .change = change};
    char id[JMAP_ID_SIZE];
    if (!edit_run(&e, change_plan))
        return;
    json_object_set_new(change->result, "id", json_string(jmap_mailbox_id(c, e.id, id)));
    result_fill(c, change, id);
}

void jmap_mailbox_update(struct jmap_call *c, struct jmap_change *change)
{
    struct edit e = {.call = c, .change = change, .id = jmap_mailbox_parse(c, change->id)};
    if (edit_run(&e, change_plan))
        result_fill(c, change, change->id);
}

void jmap_mailbox_destroy(struct jmap_call *c, struct jmap_change *change)
{
    struct edit e = {.call = c, .change = change, .id = jmap_mailbox_parse(c, change->id)};
    (void)edit_run(&e, destroy_plan);
}
