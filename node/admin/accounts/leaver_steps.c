/* Credentials are not changed: node/auth/admission.c refuses a leaver, so an undo brings them all back. API tokens do not depend
 * on their maker's account. They move into its attributes, where they have no effect and are deleted with it. */
#include "node/admin/accounts/leaver_steps.h"

#include "node/admin/access/credentials.h"
#include "node/admin/accounts/share.h"
#include "node/admin/common/account_fields.h"
#include "node/admin/common/commands.h"
#include "node/admin/common/memberships.h"
#include "node/admin/sieve/forward.h"
#include "node/admin/sieve/vacation.h"
#include "node/auth/session_credential.h"
#include "node/directory/domain_tenure.h"
#include "node/directory/sync/attributes.h"
#include "store/address.h"
#include "store/domains.h"

enum { LIST_TARGETS_MAX = 1000 }; /* the store's limit for an alias */

static struct slice attribute_of(const struct leaver *l, const char *name)
{
    return sync_attribute(l->view, owner_account(l->account.id), name);
}

static struct store_sieve sieve_of(const struct leaver *l)
{
    struct store_sieve sieve;
    (void)store_sieve_get(l->view, &(struct script_owner){.kind = SCRIPT_OWNER_ACCOUNT, .account = l->account.id},
                          &sieve);
    return sieve;
}

static struct store_forward forward_of(const struct leaver *l)
{
    struct store_forward forward = {0};
    uint64_t version = sieve_of(l).forward;
    if (version)
        (void)store_forward_get(l->view, version, &forward);
    return forward;
}

static struct store_vacation vacation_of(const struct leaver *l)
{
    struct store_vacation vacation = {0};
    uint64_t version = sieve_of(l).vacation;
    if (version)
        (void)store_vacation_get(l->view, version, &vacation);
    return vacation;
}

/* ---- the lock ---- */

static Merlion__Command *state_next(struct leaver *l, enum account_state wanted)
{
    return l->account.state == wanted ? NULL : state_command(&l->arena, l->account.address, wanted);
}

/* A lock by the directory sync is the sync's to decide again. */
static enum account_state state_before(const struct leaver *l)
{
    struct slice mark = attribute_of(l, ATTRIBUTE_DIRECTORY_LOCK);
    if (mark.n == 0 || l->account.state != ACCOUNT_NO_LOGIN)
        return l->account.state;
    return slice_eq(mark, SLICE_LITERAL(DIRECTORY_LOCK_NO_SENDING)) ? ACCOUNT_NO_SENDING : ACCOUNT_ACTIVE;
}

/* Only an order that sets a forward or a reply lifts the refusal of mail. */
static Merlion__Command *lock_next(struct leaver *l)
{
    const json_t *todo = json_object_get(l->record, "todo");
    bool needs_mail =
        json_object_size(json_object_get(todo, "forward")) > 0 || json_object_size(json_object_get(todo, "reply")) > 0;
    return l->account.state == ACCOUNT_LOCKED && !needs_mail ? NULL : state_next(l, ACCOUNT_NO_LOGIN);
}

static Merlion__Command *unlock_next(struct leaver *l, enum account_state was)
{
    if (!account_logs_in(was) || !account_uses_directory(l->view, &l->account, NULL) ||
        attribute_of(l, ATTRIBUTE_DIRECTORY_STATE).n == 0)
        return state_next(l, was);
    if (attribute_of(l, ATTRIBUTE_DIRECTORY_LOCK).n > 0)
        return state_next(l, ACCOUNT_NO_LOGIN);
    Merlion__Command *command = arena_alloc(&l->arena, sizeof *command);
    attributes_command_add(&l->arena, attributes_command(&l->arena, command), owner_account(l->account.id),
                           SLICE_LITERAL(ATTRIBUTE_DIRECTORY_LOCK),
                           slice_str(was == ACCOUNT_ACTIVE ? DIRECTORY_LOCK_ACTIVE : DIRECTORY_LOCK_NO_SENDING));
    return command;
}

/* ---- API tokens ---- */

struct token_move {
    struct leaver *leaver;
    Merlion__Command *command;
};

static Merlion__AttributesSet *token_command(struct token_move *m)
{
    m->command = arena_alloc(&m->leaver->arena, sizeof *m->command);
    Merlion__AttributesSet *set = attributes_command(&m->leaver->arena, m->command);
    set->notify = true;
    return set;
}

static bool token_suspend(void *arg, struct slice key, struct slice stored)
{
    struct token_move *m = arg;
    struct leaver *l = m->leaver;
    struct token_record t;
    char name[sizeof LEAVER_TOKEN_PREFIX + TOKEN_KEY_SIZE];
    if (!token_record_decode(stored, &t) || token_maker(l->view, &t) != l->account.id)
        return true;
    Merlion__AttributesSet *set = token_command(m);
    snprintf(name, sizeof name, LEAVER_TOKEN_PREFIX "%.*s", (int)key.n, (const char *)key.p);
    attribute_change_expect(&l->arena, attributes_command_add(&l->arena, set, owner_cluster(), key, slice_str("")),
                            stored);
    attributes_command_add(&l->arena, set, owner_account(l->account.id), slice_str(name), stored);
    return false;
}

/* A new token that has taken the name stays. */
static bool token_resume(void *arg, struct slice name, struct slice stored)
{
    struct token_move *m = arg;
    struct leaver *l = m->leaver;
    Merlion__AttributesSet *set = token_command(m);
    Merlion__AttributeChange *change =
        attributes_command_add(&l->arena, set, owner_cluster(), slice_from(name, strlen(LEAVER_TOKEN_PREFIX)), stored);
    attribute_change_expect(&l->arena, change, slice_str(""));
    change->optional = true;
    attributes_command_add(&l->arena, set, owner_account(l->account.id), name, slice_str(""));
    return false;
}

static Merlion__Command *tokens_suspend_next(struct leaver *l)
{
    struct token_move m = {.leaver = l};
    store_attribute_each(l->view, owner_cluster(), SLICE_LITERAL(TOKEN_PREFIX), slice_str(""), token_suspend, &m);
    return m.command;
}

static Merlion__Command *tokens_resume_next(struct leaver *l)
{
    struct token_move m = {.leaver = l};
    store_attribute_each(l->view, owner_account(l->account.id), SLICE_LITERAL(LEAVER_TOKEN_PREFIX TOKEN_PREFIX),
                         slice_str(""), token_resume, &m);
    return m.command;
}

bool leaver_has_tokens(struct leaver *l)
{
    return tokens_resume_next(l) != NULL;
}

/* ---- script, forward and reply ---- */

/* name: empty for none. A script that has been deleted meanwhile is left out. */
static Merlion__Command *script_next(struct leaver *l, const char *name)
{
    struct store_sieve sieve = sieve_of(l);
    struct store_script script = {0};
    if ((name[0] && store_script_find(&sieve, slice_str(name), &script) != 0) || sieve.active.version == script.version)
        return NULL;
    return script_activate_command(&l->arena, l->account.id, name);
}

/* Empty: the user has been removed, or somebody else has got the address. */
static struct slice target_now(const struct leaver *l, const json_t *target)
{
    char lower[ADMIN_ADDRESS_MAX];
    struct store_account a;
    struct slice address = slice_str(leaver_text(target, "address"));
    if (leaver_user_find(l->view, target, &a))
        return slice_ieq(a.address, address) ? address : a.address;
    bool is_lost = leaver_number(target, "id") ||
                   store_account_find(l->view, admin_lower(leaver_text(target, "address"), lower), &a) == 0;
    return is_lost ? slice_str("") : address;
}

/* given: {targets, keep, by_user} */
static Merlion__Command *forward_next(struct leaver *l, const json_t *given)
{
    const json_t *targets = json_object_get(given, "targets");
    struct buf joined = {0};
    for (size_t i = 0; i < json_array_size(targets); i++) {
        struct slice target = target_now(l, json_array_get(targets, i));
        if (target.n == 0)
            continue;
        buf_append_slice(&joined, target);
        buf_append_byte(&joined, 0);
    }
    struct store_forward is = forward_of(l);
    struct store_forward wanted = {arena_copy(&l->arena, buf_slice(&joined)), leaver_flag(given, "keep"),
                                   leaver_flag(given, "by_user")};
    buf_close(&joined);
    bool same = slice_eq(is.targets, wanted.targets) &&
                (wanted.targets.n == 0 || (is.keep == wanted.keep && is.by_user == wanted.by_user));
    return same ? NULL : forward_command(&l->arena, l->account.id, &wanted);
}

static Merlion__Command *vacation_next(struct leaver *l, const struct store_vacation *wanted)
{
    struct store_vacation is = vacation_of(l);
    bool same = slice_eq(is.text, wanted->text) &&
                (wanted->text.n == 0 || (slice_eq(is.subject, wanted->subject) && is.from_ms == wanted->from_ms &&
                                         is.until_ms == wanted->until_ms && is.interval_s == wanted->interval_s &&
                                         is.by_user == wanted->by_user));
    return same ? NULL : vacation_command(&l->arena, l->account.id, wanted);
}

/* given: NULL if at most the end changes. */
static Merlion__Command *reply_next(struct leaver *l, const json_t *given)
{
    if (!given && !leaver_flag(l->record, "replies"))
        return NULL;
    struct store_vacation wanted = vacation_of(l);
    if (given)
        wanted = (struct store_vacation){.subject = slice_str(leaver_text(given, "subject")),
                                         .text = slice_str(leaver_text(given, "text"))};
    wanted.until_ms = leaver_number(l->record, "until_ms");
    return vacation_next(l, &wanted);
}

static Merlion__Command *vacation_restore_next(struct leaver *l, const json_t *was)
{
    return vacation_next(l, &(struct store_vacation){.subject = slice_str(leaver_text(was, "subject")),
                                                     .text = attribute_of(l, LEAVER_VACATION_ATTRIBUTE),
                                                     .from_ms = leaver_number(was, "from_ms"),
                                                     .until_ms = leaver_number(was, "until_ms"),
                                                     .interval_s = (uint32_t)leaver_number(was, "interval_s"),
                                                     .by_user = leaver_flag(was, "by_user")});
}

json_t *leaver_snapshot(struct leaver *l, Merlion__AttributesSet *set)
{
    struct store_forward forward = forward_of(l);
    struct store_vacation v = vacation_of(l);
    struct attribute_owner owner = owner_account(l->account.id);
    json_t *targets = json_array();
    while (forward.targets.n)
        json_array_append_new(targets, leaver_user_make(l->view, slice_str(forward_target_next(&forward.targets))));
    attributes_command_add(&l->arena, set, owner, SLICE_LITERAL(LEAVER_VACATION_ATTRIBUTE), v.text);
    attributes_command_add(&l->arena, set, owner, SLICE_LITERAL(ATTRIBUTE_DIRECTORY_LOCK), slice_str(""));
    return json_pack("{s:i, s:o, s:{s:o, s:b, s:b}, s:{s:o, s:I, s:I, s:I, s:b}}", "state", (int)state_before(l),
                     "script", admin_text(sieve_of(l).active.name), "forward", "targets", targets, "keep", forward.keep,
                     "by_user", forward.by_user, "vacation", "subject", admin_text(v.subject), "from_ms",
                     (json_int_t)v.from_ms, "until_ms", (json_int_t)v.until_ms, "interval_s", (json_int_t)v.interval_s,
                     "by_user", v.by_user);
}

/* ---- the colleague ---- */

static bool sharing_match(void *arg, const struct store_sharing *s)
{
    struct store_sharing *wanted = arg;
    if (s->member_id == wanted->member_id)
        *wanted = *s;
    return wanted->account == 0;
}

/* mailbox 0: in all mailboxes. The result has no account if the colleague is no member. */
static struct store_sharing sharing_of(const struct leaver *l, uint64_t colleague, uint64_t mailbox)
{
    struct store_sharing found = {.member_id = colleague};
    store_member_rights_each(l->view, l->account.id, mailbox, sharing_match, &found);
    return found;
}

struct acl_search {
    struct leaver *leaver;
    uint64_t colleague;
    json_t *acl;
};

static bool acl_see(void *arg, const struct store_mailbox *m)
{
    struct acl_search *s = arg;
    uint32_t rights = sharing_of(s->leaver, s->colleague, m->id).rights;
    if (m->id && rights)
        json_array_append_new(s->acl, json_pack("[I, I]", (json_int_t)m->id, (json_int_t)rights));
    return true;
}

json_t *leaver_share_snapshot(struct leaver *l, const struct store_account *colleague)
{
    struct store_sharing s = sharing_of(l, colleague->id, 0);
    struct acl_search search = {l, colleague->id, json_array()};
    json_t *handed = leaver_user_make(l->view, colleague->address);
    if (s.account && s.rights == 0)
        store_mailbox_each(l->view, l->account.id, acl_see, &search);
    json_object_update_new(handed, json_pack("{s:I, s:b, s:b, s:o}", "rights", (json_int_t)s.rights, "send_as",
                                             s.send_as, "common_seen", s.common_seen, "acl", search.acl));
    return handed;
}

/* No rights end the share. */
static Merlion__Command *share_command(struct leaver *l, const struct store_account *colleague,
                                       const struct store_sharing *wanted)
{
    Merlion__Command *command = command_new(&l->arena, MERLION__COMMAND__OP_SHARE);
    Merlion__Share *op = command->share = arena_alloc(&l->arena, sizeof *op);
    merlion__share__init(op);
    op->address = arena_str(&l->arena, l->account.address);
    op->members = command_list_of_one(&l->arena, colleague->address);
    op->n_members = 1;
    op->end = wanted->rights == 0;
    op->rights = wanted->rights;
    op->send_as = wanted->send_as;
    op->common_seen = wanted->common_seen;
    return command;
}

static Merlion__Command *hand_over_next(struct leaver *l, const json_t *user)
{
    struct store_account colleague;
    if (!leaver_user_find(l->view, user, &colleague))
        return NULL;
    struct store_sharing s = sharing_of(l, colleague.id, 0);
    uint32_t before = s.rights;
    s.rights |= share_rights(false, false);
    return s.rights == before ? NULL : share_command(l, &colleague, &s);
}

/* Ending a share also ends the rights in single mailboxes. */
static Merlion__Command *acl_next(struct leaver *l, const struct store_account *colleague, const json_t *acl)
{
    struct store_mailbox m;
    if (!slice_eq(address_domain(colleague->address), address_domain(l->account.address)))
        return NULL;
    for (size_t i = 0; i < json_array_size(acl); i++) {
        const json_t *entry = json_array_get(acl, i);
        if (store_mailbox_get(l->view, (uint64_t)json_integer_value(json_array_get(entry, 0)), &m) != 0 ||
            m.account != l->account.id || sharing_of(l, colleague->id, m.id).rights != 0)
            continue;
        Merlion__Command *command = command_new(&l->arena, MERLION__COMMAND__OP_SET_RIGHTS);
        Merlion__SetRights *op = command->set_rights = arena_alloc(&l->arena, sizeof *op);
        merlion__set_rights__init(op);
        op->mailbox = m.id;
        op->member = arena_str(&l->arena, colleague->address);
        op->rights = (uint32_t)json_integer_value(json_array_get(entry, 1));
        return command;
    }
    return NULL;
}

/* A restore may have given the share to another account with the colleague's address. That one only loses it. */
static Merlion__Command *take_back_next(struct leaver *l, const json_t *handed)
{
    struct store_account colleague;
    struct store_sharing was = {0};
    bool is_same = leaver_user_find(l->view, handed, &colleague);
    if (!is_same && store_account_find(l->view, slice_str(leaver_text(handed, "address")), &colleague) != 0)
        return NULL;
    if (is_same)
        was = (struct store_sharing){.rights = (uint32_t)leaver_number(handed, "rights"),
                                     .send_as = leaver_flag(handed, "send_as"),
                                     .common_seen = leaver_flag(handed, "common_seen")};
    if (sharing_of(l, colleague.id, 0).rights != was.rights)
        return share_command(l, &colleague, &was);
    return is_same ? acl_next(l, &colleague, json_object_get(handed, "acl")) : NULL;
}

/* ---- lists ---- */

/* False: the list is gone, or its domain is another customer's by now. */
static bool list_find(struct leaver *l, const json_t *membership, struct slice *alias_r, struct slice *targets_r)
{
    *alias_r = store_address_primary(l->view, &l->arena, slice_str(leaver_text(membership, "alias")));
    return store_alias_find(l->view, *alias_r, targets_r) == 0 &&
           domain_tenure_start_ms(l->view, slice_str(leaver_text(membership, "alias"))) <=
               leaver_number(l->record, "since_ms");
}

/* The spelling that the list had, unless that no longer leads to the user alone. */
static struct slice list_target(const struct leaver *l, const json_t *membership)
{
    struct slice target = slice_str(leaver_text(membership, "target"));
    return membership_names(l->view, target, &l->account) ? target : l->account.address;
}

static size_t targets_count(struct slice targets)
{
    size_t n = 1;
    for (size_t i = 0; i < targets.n; i++)
        n += targets.p[i] == 0;
    return n;
}

/* False: the alias was added after the user had left, or has yet to be marked. */
static bool list_is_older(const struct leaver *l, struct slice alias)
{
    uint64_t ms;
    return slice_u64(sync_attribute(l->view, owner_alias(alias), LEAVER_LIST_ATTRIBUTE), INT64_MAX, &ms) == 0 &&
           (int64_t)ms <= leaver_number(l->record, "since_ms");
}

static Merlion__Command *list_mark(struct leaver *l, struct slice alias)
{
    char since[24];
    Merlion__Command *command = arena_alloc(&l->arena, sizeof *command);
    snprintf(since, sizeof since, "%lld", (long long)leaver_number(l->record, "since_ms"));
    attributes_command_add(&l->arena, attributes_command(&l->arena, command), owner_alias(alias),
                           SLICE_LITERAL(LEAVER_LIST_ATTRIBUTE), slice_str(since));
    return command;
}

/* An alias needs a target, so its last one stays. */
static Merlion__Command *list_leave_next(struct leaver *l, const json_t *membership)
{
    struct slice alias;
    struct slice targets;
    struct slice target = list_target(l, membership);
    if (!list_find(l, membership, &alias, &targets) || !admin_targets_have(targets, target) ||
        targets_count(targets) == 1)
        return NULL;
    if (!list_is_older(l, alias))
        return list_mark(l, alias);
    Merlion__Command *command = command_new(&l->arena, MERLION__COMMAND__OP_ALIAS_REMOVE);
    Merlion__AliasRemove *op = command->alias_remove = arena_alloc(&l->arena, sizeof *op);
    merlion__alias_remove__init(op);
    op->address = arena_str(&l->arena, alias);
    op->targets = command_list_of_one(&l->arena, target);
    op->n_targets = 1;
    return command;
}

/* The sync decides who is on the lists of a directory. */
static Merlion__Command *list_rejoin_next(struct leaver *l, const json_t *membership)
{
    struct slice alias;
    struct slice targets;
    struct slice target = list_target(l, membership);
    if (!list_find(l, membership, &alias, &targets) || !list_is_older(l, alias) ||
        admin_targets_have(targets, target) || targets_count(targets) >= LIST_TARGETS_MAX ||
        (sync_attribute(l->view, owner_alias(alias), ATTRIBUTE_DIRECTORY_ALIAS).n > 0 &&
         sync_attribute(l->view, owner_domain(address_domain(alias)), ATTRIBUTE_LDAP).n > 0))
        return NULL;
    Merlion__Command *command = command_new(&l->arena, MERLION__COMMAND__OP_ALIAS_ADD);
    Merlion__AliasAdd *op = command->alias_add = arena_alloc(&l->arena, sizeof *op);
    merlion__alias_add__init(op);
    op->address = arena_str(&l->arena, alias);
    op->targets = command_list_of_one(&l->arena, target);
    op->n_targets = 1;
    op->keep = true;
    return command;
}

/* ---- the order of the steps ---- */

static Merlion__Command *first_of(struct leaver *l, const char *key,
                                  Merlion__Command *(*next)(struct leaver *l, const json_t *element))
{
    const json_t *all = json_object_get(l->record, key);
    Merlion__Command *command = NULL;
    for (size_t i = 0; !command && i < json_array_size(all); i++)
        command = next(l, json_array_get(all, i));
    return command;
}

const Merlion__Command *leaver_leave_next(struct leaver *l)
{
    const json_t *todo = json_object_get(l->record, "todo");
    const Merlion__Command *command = lock_next(l);
    if (!command && leaver_flag(todo, "tokens"))
        command = tokens_suspend_next(l);
    if (!command && leaver_flag(todo, "script"))
        command = script_next(l, "");
    if (!command && json_object_get(todo, "forward"))
        command = forward_next(l, json_object_get(todo, "forward"));
    if (!command)
        command = reply_next(l, json_object_get(todo, "reply"));
    if (!command && leaver_flag(todo, "lists"))
        command = first_of(l, "lists", list_leave_next);
    return command ? command : hand_over_next(l, json_object_get(todo, "hand_to"));
}

const Merlion__Command *leaver_undo_next(struct leaver *l)
{
    const json_t *was = json_object_get(l->record, "was");
    const Merlion__Command *command = first_of(l, "handed", take_back_next);
    if (!command)
        command = forward_next(l, json_object_get(was, "forward"));
    if (!command)
        command = vacation_restore_next(l, json_object_get(was, "vacation"));
    if (!command)
        command = script_next(l, leaver_text(was, "script"));
    if (!command)
        command = tokens_resume_next(l);
    if (!command)
        command = unlock_next(l, (enum account_state)leaver_number(was, "state"));
    return command ? command : first_of(l, "lists", list_rejoin_next);
}
