/* The life cycle of a user's Sieve scripts, forward and vacation reply. Main loop. */
#include "base/json.h"
#include "node/admin/common/mail.h"
#include "node/admin/lifecycle/secured_items.h"
#include "node/admin/sieve/forward.h"
#include "node/admin/sieve/vacation.h"
#include "node/transport/delivery/sieve/operator.h"

#define JMAP_VACATION_ATTRIBUTE "jmap.vacation"

struct store_sieve lifecycle_sieve(const struct lifecycle *l)
{
    struct store_sieve sieve;
    (void)store_sieve_get(l->view, &(struct script_owner){.kind = SCRIPT_OWNER_ACCOUNT, .account = l->account.id},
                          &sieve);
    return sieve;
}

struct store_forward lifecycle_forward(const struct lifecycle *l)
{
    struct store_forward forward = {0};
    uint64_t version = lifecycle_sieve(l).forward;
    if (version)
        (void)store_forward_get(l->view, version, &forward);
    return forward;
}

/* name: empty for none. A script that has been deleted meanwhile is left out. */
static Merlion__Command *script_next(struct lifecycle *l, const char *name)
{
    struct store_sieve sieve = lifecycle_sieve(l);
    struct store_script script = {0};
    if ((name[0] && store_script_find(&sieve, slice_str(name), &script) != 0) || sieve.active.version == script.version)
        return NULL;
    return script_activate_command(&l->arena, l->account.id, name);
}

/* Empty: the user has been removed, or somebody else has got the address. */
static struct slice target_now(const struct lifecycle *l, const json_t *target)
{
    struct store_account a;
    struct slice address = slice_str(json_get_text(target, "address"));
    if (leaver_user_find(l->view, target, &a))
        return slice_ieq(a.address, address) ? address : a.address;
    bool is_lost = json_get_int(target, "id") || leaver_user_is_released(l->view, target) ||
                   admin_account_find(l->view, json_get_text(target, "address"), &a);
    return is_lost ? slice_str("") : address;
}

/* given: {targets, keep, by_user} */
static Merlion__Command *forward_next(struct lifecycle *l, const json_t *given)
{
    const json_t *targets = json_object_get(given, "targets");
    AUTO_BUF joined = {};
    for (size_t i = 0; i < json_array_size(targets); i++) {
        struct slice target = target_now(l, json_array_get(targets, i));
        if (target.n == 0)
            continue;
        buf_append_slice(&joined, target);
        buf_append_byte(&joined, 0);
    }
    struct store_forward is = lifecycle_forward(l);
    struct store_forward wanted = {arena_copy(&l->arena, buf_slice(&joined)), json_get_bool(given, "keep"),
                                   json_get_bool(given, "by_user")};
    bool same = slice_eq(is.targets, wanted.targets) &&
                (wanted.targets.n == 0 || (is.keep == wanted.keep && is.by_user == wanted.by_user));
    return same ? NULL : forward_command(&l->arena, l->account.id, &wanted);
}

static Merlion__Command *vacation_next(struct lifecycle *l, const struct store_vacation *wanted)
{
    struct store_vacation is = vacation_get(l->view, l->account.id);
    bool same = slice_eq(is.text, wanted->text) &&
                (wanted->text.n == 0 || (slice_eq(is.subject, wanted->subject) && is.from_ms == wanted->from_ms &&
                                         is.until_ms == wanted->until_ms && is.interval_s == wanted->interval_s &&
                                         is.by_user == wanted->by_user));
    return same ? NULL : vacation_command(&l->arena, l->account.id, wanted);
}

/* given: NULL if at most the end changes. */
static Merlion__Command *reply_next(struct lifecycle *l, const json_t *given)
{
    if (!given && !json_get_bool(l->record, "replies"))
        return NULL;
    struct store_vacation wanted = vacation_get(l->view, l->account.id);
    if (given)
        wanted = (struct store_vacation){.subject = slice_str(json_get_text(given, "subject")),
                                         .text = slice_str(json_get_text(given, "text"))};
    wanted.until_ms = json_get_int(l->record, "until_ms");
    return vacation_next(l, &wanted);
}

static Merlion__Command *vacation_restore_next(struct lifecycle *l, const json_t *was, struct slice text)
{
    return vacation_next(l, &(struct store_vacation){.subject = slice_str(json_get_text(was, "subject")),
                                                     .text = text,
                                                     .from_ms = json_get_int(was, "from_ms"),
                                                     .until_ms = json_get_int(was, "until_ms"),
                                                     .interval_s = (uint32_t)json_get_int(was, "interval_s"),
                                                     .by_user = json_get_bool(was, "by_user")});
}

void lifecycle_scripts_remember(struct lifecycle *l, json_t *was, Merlion__Command *command)
{
    struct store_forward forward = lifecycle_forward(l);
    struct store_vacation v = vacation_get(l->view, l->account.id);
    json_t *targets = json_array();
    while (forward.targets.n)
        json_array_append_new(targets, leaver_user_make(l->view, slice_str(forward_target_next(&forward.targets))));
    lifecycle_set(l, command, LEAVER_VACATION_ATTRIBUTE, v.text);
    json_object_update_new(was, json_pack("{s:o, s:{s:o, s:b, s:b}, s:{s:o, s:I, s:I, s:I, s:b}}", "script",
                                          admin_text(lifecycle_sieve(l).active.name), "forward", "targets", targets,
                                          "keep", forward.keep, "by_user", forward.by_user, "vacation", "subject",
                                          admin_text(v.subject), "from_ms", (json_int_t)v.from_ms, "until_ms",
                                          (json_int_t)v.until_ms, "interval_s", (json_int_t)v.interval_s, "by_user",
                                          v.by_user));
}

Merlion__Command *lifecycle_scripts_leave(struct lifecycle *l)
{
    Merlion__Command *command = lifecycle_todo(l, "script") ? script_next(l, "") : NULL;
    if (!command && lifecycle_todo(l, "forward"))
        command = forward_next(l, lifecycle_todo(l, "forward"));
    return command ? command : reply_next(l, lifecycle_todo(l, "reply"));
}

Merlion__Command *lifecycle_scripts_reinstate(struct lifecycle *l)
{
    Merlion__Command *command = forward_next(l, lifecycle_was(l, "forward"));
    if (!command)
        command =
            vacation_restore_next(l, lifecycle_was(l, "vacation"), lifecycle_attribute(l, LEAVER_VACATION_ATTRIBUTE));
    return command ? command : script_next(l, json_get_text(json_object_get(l->record, "was"), "script"));
}

/* ---- user secure ---- */

/* forward: {targets, keep, by_user}, as for forward_next. */
static void forward_keep(struct lifecycle *l, const json_t *forward)
{
    bool keep = json_get_bool(forward, "keep");
    JSON_EACH(target, json_object_get(forward, "targets"))
        secured_item_keep(
            l, "forward", slice_str(json_get_text(target, "address")),
            slice_str(keep ? "keeps a copy" : "keeps no copy"),
            json_pack("{s:O, s:b, s:b}", "target", target, "keep", keep, "by_user", json_get_bool(forward, "by_user")));
}

/* was: as lifecycle_scripts_remember makes it. */
static void settings_keep(struct lifecycle *l, const json_t *was, struct slice reply)
{
    const json_t *vacation = json_object_get(was, "vacation");
    if (json_get_text(was, "script")[0])
        secured_item_keep(l, "active-script", slice_str(json_get_text(was, "script")), SLICE_LITERAL(""), NULL);
    forward_keep(l, json_object_get(was, "forward"));
    if (reply.n > 0)
        secured_item_keep(l, "vacation", slice_str(json_get_text(vacation, "subject")), reply,
                          json_deep_copy(vacation));
}

void lifecycle_scripts_keep(struct lifecycle *l)
{
    json_t *now = admin_own(l->call, json_object());
    lifecycle_scripts_remember(l, now, lifecycle_attributes(l));
    settings_keep(l, now,
                  json_get_bool(l->record, "replies") ? SLICE_LITERAL("") : vacation_get(l->view, l->account.id).text);
    settings_keep(l, json_object_get(l->record, "was"), lifecycle_attribute(l, LEAVER_VACATION_ATTRIBUTE));
}

/* A leaver's reply is the operator's. JMAP keeps the text of a reply that is off, for the next vacation. */
static Merlion__Command *vacation_remove_next(struct lifecycle *l)
{
    struct store_vacation v = vacation_get(l->view, l->account.id);
    if (v.text.n && !json_get_bool(l->record, "replies")) {
        lifecycle_removed(l, "vacation", v.subject, v.text);
        return vacation_next(l, &(struct store_vacation){0});
    }
    bool is_saved = lifecycle_attribute(l, JMAP_VACATION_ATTRIBUTE).n > 0;
    return is_saved ? lifecycle_unset(l, lifecycle_attributes(l), JMAP_VACATION_ATTRIBUTE) : NULL;
}

/* Any script, because a rule that hides or discards mail serves a thief as well as a redirect does. */
Merlion__Command *lifecycle_scripts_secure(struct lifecycle *l)
{
    Merlion__Command *command = forward_next(l, NULL);
    if (!command)
        command = script_next(l, "");
    return command ? command : vacation_remove_next(l);
}

/* ---- user secured restore ---- */

/* A forward that exists keeps its other targets and its choice about a copy. */
int secured_forward_restore(struct lifecycle *l, const json_t *item, Merlion__Command **command_r, struct err_detail *e)
{
    struct store_forward forward = lifecycle_forward(l);
    struct slice target = target_now(l, json_object_get(item, "target"));
    if (target.n == 0)
        return err_set(e, ERR_NOTFOUND, "the target has been removed, or its address has a new owner");
    json_t *list = admin_own(l->call, admin_texts(forward.targets));
    json_array_append_new(list, admin_text(target));
    forward.keep = forward.targets.n > 0 ? forward.keep : json_get_bool(item, "keep");
    forward.by_user = forward.by_user || json_get_bool(item, "by_user");
    struct slice added = slice_make(arena_str(&l->arena, target), target.n + 1);
    int rc = forward_targets_parse(&l->arena, arena_str(&l->arena, l->account.address), list, &forward.targets, e);
    rc = rc ? rc : forward_limit_check(&forward, sieve_redirects_max(l->view), e);
    rc = rc ? rc : forward_targets_check(l->view, &l->call->principal, added, e);
    if (rc)
        return rc;
    *command_r = forward_command(&l->arena, l->account.id, &forward);
    (*command_r)->forward_set->if_version = lifecycle_sieve(l).forward;
    (*command_r)->forward_set->only_if_absent = lifecycle_sieve(l).forward == 0;
    return 0;
}

int secured_script_restore(struct lifecycle *l, const json_t *item, Merlion__Command **command_r, struct err_detail *e)
{
    struct store_sieve sieve = lifecycle_sieve(l);
    struct store_script script;
    if (store_script_find(&sieve, slice_str(json_get_text(item, "name")), &script) != 0)
        return err_set(e, ERR_NOTFOUND, "the script has been deleted or renamed");
    *command_r = script_next(l, json_get_text(item, "name"));
    return *command_r && sieve.active.version ? err_set(e, ERR_CONFLICT, "another script is active") : 0;
}

int secured_vacation_restore(struct lifecycle *l, const json_t *item, Merlion__Command **command_r,
                             struct err_detail *e)
{
    *command_r = vacation_restore_next(l, item, slice_str(json_get_text(item, "value")));
    return *command_r && lifecycle_sieve(l).vacation ? err_set(e, ERR_CONFLICT, "another reply has been set") : 0;
}
