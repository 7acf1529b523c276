/* The life cycle of the rights that others have in a user's mailboxes. Main loop. */
#include "base/json.h"
#include "node/admin/accounts/share.h"
#include "node/admin/lifecycle/secured_items.h"
#include "store/account_identity.h"
#include "store/address.h"
#include "store/binary.h"

enum { NAME_BYTES_MAX = 8 * 1024 }; /* of the mailboxes that are remembered for one colleague */

static bool sharing_match(void *arg, const struct store_sharing *s)
{
    struct store_sharing *wanted = arg;
    if (s->member_id == wanted->member_id)
        *wanted = *s;
    return wanted->account == 0;
}

/* mailbox 0: in all mailboxes. The result has no account if the colleague is no member. */
static struct store_sharing sharing_of(const struct lifecycle *l, uint64_t colleague, uint64_t mailbox)
{
    struct store_sharing found = {.member_id = colleague};
    store_member_rights_each(l->view, l->account.id, mailbox, sharing_match, &found);
    return found;
}

struct acl_search {
    struct lifecycle *leaver;
    uint64_t colleague;
    json_t *acl;
    size_t name_bytes;
};

static bool acl_see(void *arg, const struct store_mailbox *m)
{
    struct acl_search *s = arg;
    uint32_t rights = sharing_of(s->leaver, s->colleague, m->id).rights;
    if (!m->id || !rights)
        return true;
    s->name_bytes += m->name.n;
    bool is_named = s->name_bytes <= NAME_BYTES_MAX;
    json_array_append_new(
        s->acl, json_pack("[I, I, o*]", (json_int_t)m->id, (json_int_t)rights, is_named ? admin_text(m->name) : NULL));
    return true;
}

json_t *lifecycle_share_remember(struct lifecycle *l, const struct store_account *colleague)
{
    struct store_sharing s = sharing_of(l, colleague->id, 0);
    struct acl_search search = {l, colleague->id, json_array(), 0};
    json_t *handed = leaver_user_make(l->view, colleague->address);
    if (s.account && s.rights == 0)
        store_mailbox_each(l->view, l->account.id, acl_see, &search);
    json_object_update_new(handed, json_pack("{s:I, s:b, s:b, s:o}", "rights", (json_int_t)s.rights, "send_as",
                                             s.send_as, "common_seen", s.common_seen, "acl", search.acl));
    lifecycle_dav_remember(l, colleague->id, handed);
    return handed;
}

/* No rights end the share. */
static Merlion__Command *share_command(struct lifecycle *l, struct slice member, const struct store_sharing *wanted)
{
    Merlion__Command *command = command_new(&l->arena, MERLION__COMMAND__OP_SHARE);
    Merlion__Share *op = command->share = PROTO_NEW(&l->arena, Share, share);
    op->address = arena_str(&l->arena, l->account.address);
    op->members = command_list_of_one(&l->arena, member);
    op->n_members = 1;
    op->end = wanted->rights == 0;
    op->rights = wanted->rights;
    op->send_as = wanted->send_as;
    op->common_seen = wanted->common_seen;
    return command;
}

static Merlion__Command *rights_command(struct lifecycle *l, uint64_t mailbox, struct slice member, uint32_t rights)
{
    Merlion__Command *command = command_new(&l->arena, MERLION__COMMAND__OP_SET_RIGHTS);
    Merlion__SetRights *op = command->set_rights = PROTO_NEW(&l->arena, SetRights, set_rights);
    op->mailbox = mailbox;
    op->member = arena_str(&l->arena, member);
    op->rights = rights;
    return command;
}

Merlion__Command *lifecycle_shares_leave(struct lifecycle *l)
{
    struct store_account colleague;
    if (!leaver_user_find(l->view, lifecycle_todo(l, "hand_to"), &colleague))
        return NULL;
    struct store_sharing s = sharing_of(l, colleague.id, 0);
    uint32_t before = s.rights;
    s.rights |= share_rights(false, false);
    return s.rights == before ? NULL : share_command(l, colleague.address, &s);
}

/* An id follows renames, but in a re-created account it may be that of another mailbox. */
static bool acl_mailbox_find(const struct lifecycle *l, const json_t *entry, struct store_mailbox *m_r)
{
    const char *name = json_string_value(json_array_get(entry, 2));
    char text[IDENTITY_TEXT_SIZE];
    struct slice identity;
    if (l->account.created_ms > json_get_int(l->record, "since_ms") &&
        store_setting_get(l->view, slice_str(account_identity_setting(l->account.id, text)), &identity) == 0)
        return name && store_mailbox_find(l->view, l->account.id, slice_str(name), m_r) == 0 && m_r->id;
    return store_mailbox_get(l->view, (uint64_t)json_integer_value(json_array_get(entry, 0)), m_r) == 0 &&
           m_r->account == l->account.id;
}

/* Ending a share also ends the rights in single mailboxes. */
static Merlion__Command *acl_next(struct lifecycle *l, const struct store_account *colleague, const json_t *acl)
{
    struct store_mailbox m;
    if (!slice_eq(address_domain(colleague->address), address_domain(l->account.address)))
        return NULL;
    JSON_EACH(entry, acl) {
        if (!acl_mailbox_find(l, entry, &m) || sharing_of(l, colleague->id, m.id).rights != 0)
            continue;
        return rights_command(l, m.id, colleague->address, (uint32_t)json_integer_value(json_array_get(entry, 1)));
    }
    return NULL;
}

/* A restore may have given the share to another account with the colleague's address. That one only loses it. */
static Merlion__Command *take_back_next(struct lifecycle *l, const json_t *handed)
{
    struct store_account colleague;
    struct store_sharing was = {0};
    bool is_same = leaver_user_find(l->view, handed, &colleague);
    if (!is_same && store_account_find(l->view, slice_str(json_get_text(handed, "address")), &colleague) != 0)
        return NULL;
    if (is_same)
        was = (struct store_sharing){.rights = (uint32_t)json_get_int(handed, "rights"),
                                     .send_as = json_get_bool(handed, "send_as"),
                                     .common_seen = json_get_bool(handed, "common_seen")};
    if (sharing_of(l, colleague.id, 0).rights != was.rights)
        return share_command(l, colleague.address, &was);
    return is_same ? acl_next(l, &colleague, json_object_get(handed, "acl")) : NULL;
}

Merlion__Command *lifecycle_shares_reinstate(struct lifecycle *l)
{
    return lifecycle_first(l, "handed", take_back_next);
}

/* ---- user secure: an operator's shares stay, and what SETACL has added goes ---- */

struct grant_search {
    struct lifecycle *l;
    const struct store_mailbox *mailbox;
    uint64_t position; /* among the mailboxes */
    bool has_members;
    uint64_t ended; /* the member whose share the command ends */
    Merlion__Command *command;
};

static void rights_keep(struct lifecycle *l, const struct store_mailbox *m, const struct store_sharing *here)
{
    secured_item_keep(l, "mailbox-rights", here->member, m->name,
                      json_pack("{s:o, s:I, s:I}", "user", leaver_user_make(l->view, here->member), "mailbox",
                                (json_int_t)m->id, "rights", (json_int_t)here->rights));
}

static bool acl_keep(void *arg, const struct store_mailbox *m)
{
    const struct acl_search *s = arg;
    struct store_sharing here = sharing_of(s->leaver, s->colleague, m->id);
    if (m->id && here.rights)
        rights_keep(s->leaver, m, &here);
    return true;
}

static bool member_remove(void *arg, const struct store_sharing *sharing)
{
    struct grant_search *s = arg;
    s->has_members |= sharing->rights != 0;
    if (sharing->rights || sharing->refused)
        return true;
    lifecycle_removed(s->l, "mailbox-rights", sharing->member, slice_str(""));
    s->command = share_command(s->l, sharing->member, sharing);
    s->ended = sharing->member_id;
    return false;
}

static bool rights_limit(void *arg, const struct store_sharing *here)
{
    struct grant_search *s = arg;
    uint32_t allowed = here->apart ? here->rights & sharing_of(s->l, here->member_id, 0).rights : here->rights;
    if (allowed == here->rights)
        return true;
    lifecycle_removed(s->l, "mailbox-rights", here->member, s->mailbox->name);
    rights_keep(s->l, s->mailbox, here);
    s->command = rights_command(s->l, s->mailbox->id, here->member, allowed);
    return false;
}

static bool mailbox_limit(void *arg, const struct store_mailbox *m)
{
    struct grant_search *s = arg;
    uint64_t *done = &s->l->parts[s->l->part].done;
    if (!m->id || s->position++ < *done)
        return true;
    s->mailbox = m;
    store_member_rights_each(s->l->view, s->l->account.id, m->id, rights_limit, s);
    *done += !s->command;
    return !s->command;
}

Merlion__Command *lifecycle_shares_secure(struct lifecycle *l)
{
    struct grant_search s = {.l = l};
    store_member_rights_each(l->view, l->account.id, 0, member_remove, &s);
    if (s.ended)
        store_mailbox_each(l->view, l->account.id, acl_keep, &(struct acl_search){.leaver = l, .colleague = s.ended});
    if (!s.command && s.has_members)
        store_mailbox_each(l->view, l->account.id, mailbox_limit, &s);
    return s.command;
}

/* An id follows renames, but in an account that was re-created since, it may be that of another mailbox. */
int secured_rights_restore(struct lifecycle *l, const json_t *item, Merlion__Command **command_r, struct err_detail *e)
{
    struct store_account member;
    struct store_mailbox m;
    if (!leaver_user_find(l->view, json_object_get(item, "user"), &member) ||
        !slice_eq(address_domain(member.address), address_domain(l->account.address)))
        return err_set(e, ERR_NOTFOUND, "the member has been removed, or is in another domain");
    bool is_found = l->account.created_ms <= json_get_int(item, "time_ms") &&
                    store_mailbox_get(l->view, json_get_u64(item, "mailbox"), &m) == 0 && m.account == l->account.id;
    if (!is_found && (store_mailbox_find(l->view, l->account.id, slice_str(json_get_text(item, "value")), &m) || !m.id))
        return err_set(e, ERR_NOTFOUND, "the mailbox has been deleted");
    uint32_t present = sharing_of(l, member.id, m.id).rights;
    uint32_t wanted = present | (uint32_t)json_get_int(item, "rights");
    *command_r = wanted == present ? NULL : rights_command(l, m.id, member.address, wanted);
    return 0;
}
