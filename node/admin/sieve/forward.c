/* mailctl user forward. The handler runs on the main loop. */
#include "node/admin/sieve/forward.h"

#include "base/arena_take.h"
#include "node/admin/common/commands.h"
#include "node/admin/common/mail.h"
#include "node/identity/access/access.h"
#include "node/admin/common/account_fields.h"
#include "node/admin/common/list_edit.h"
#include "node/admin/sieve/script_owner.h"
#include "node/admin/sieve/set_by.h"
#include "node/transport/delivery/sieve/operator.h"
#include "node/core/runtime/address.h"
#include "protocol/admin/invisible.h"
#include "protocol/sieve/compose_address.h"
#include "store/binary.h"

/* The target becomes the argument of a `redirect`, so the compiler must accept it as well as the store. */
static int target_check(struct arena *a, const char *user, const char *target, struct err_detail *e)
{
    struct sieve_mailbox mailbox;
    struct slice canonical;

    if (invisible_check(slice_str(target), INVISIBLE_LINE, target, e) != 0)
        return ERR_INVALID;
    if (!store_address_form(a, slice_str(target), &canonical) || !sieve_mailbox_parse(slice_str(target), a, &mailbox) ||
        !slice_ieq(mailbox.address, slice_str(target)))
        return err_set(e, ERR_INVALID, "%s is not a mail address", target);
    if (slice_ieq(canonical, slice_str(user)))
        return err_set(e, ERR_INVALID, "%s cannot be its own target: use keep to keep a copy", user);
    return 0;
}

int forward_targets_parse(struct arena *a, const char *user, const json_t *list, struct slice *targets_r,
                          struct err_detail *e)
{
    struct buf joined = {0};
    int rc = 0;

    if (json_array_size(list) > STORE_FORWARD_TARGETS_MAX)
        return err_set(e, ERR_INVALID, "a forward can have at most %d targets", STORE_FORWARD_TARGETS_MAX);
    for (size_t i = 0; rc == 0 && i < json_array_size(list); i++) {
        char target[ADDRESS_TEXT_MAX];
        const char *given = json_string_value(json_array_get(list, i));
        rc = given ? target_check(a, user, address_ascii(slice_str(given), target), e)
                   : err_set(e, ERR_INVALID, "each target must be a string");
        if (given && rc == 0 && !admin_targets_have(buf_slice(&joined), slice_str(target)))
            buf_append(&joined, target, strlen(target) + 1);
    }
    *targets_r = arena_take(a, &joined);
    return rc;
}

const char *forward_target_next(struct slice *targets)
{
    const char *target = targets->n ? (const char *)targets->p : NULL;
    *targets = slice_from(*targets, slice_find(*targets, 0) + 1);
    return target;
}

int forward_limit_check(const struct store_forward *forward, unsigned max, struct err_detail *e)
{
    unsigned count = 0;
    for (struct slice rest = forward->targets; forward_target_next(&rest);)
        count++;
    if (forward->by_user && count > max)
        return err_set(e, ERR_INVALID, "a forward that the user sets can have at most %u targets (sieve.max_redirects)",
                       max);
    return 0;
}

int forward_targets_check(struct store_view *v, const struct principal *p, struct slice targets, struct err_detail *e)
{
    for (struct slice rest = targets; rest.n > 0;) {
        const char *target = forward_target_next(&rest);
        const char *denied = p->role == ROLE_ADMINISTRATOR ? NULL : sieve_forward_denied(v, slice_str(target));
        if (denied)
            return err_set(e, ERR_DENIED, "%s: %s", target, denied);
        if (access_knows(v, p, slice_str(target)) && admin_address_is_unknown(v, target))
            return err_set(e, ERR_NOTFOUND, "no such user or alias: %s", target);
    }
    return 0;
}

void forward_describe(const struct store_forward *forward, struct buf *out)
{
    for (struct slice rest = forward->targets; rest.n > 0;) {
        buf_append_str(out, forward_target_next(&rest));
        buf_append_str(out, rest.n > 0 ? ", " : forward->keep ? " (keeps a copy)" : " (keeps no copy)");
    }
}

Merlion__Command *forward_command(struct arena *a, uint64_t account, const struct store_forward *forward)
{
    Merlion__Command *command = command_new(a, MERLION__COMMAND__OP_FORWARD_SET);
    Merlion__ForwardSet *op = command->forward_set = PROTO_NEW(a, ForwardSet, forward_set);

    op->account = account;
    op->keep = forward->keep;
    op->by_user = forward->by_user;
    op->targets = arena_alloc(a, STORE_FORWARD_TARGETS_MAX * sizeof *op->targets);
    for (struct slice rest = forward->targets; rest.n > 0 && op->n_targets < STORE_FORWARD_TARGETS_MAX;)
        op->targets[op->n_targets++] = (char *)forward_target_next(&rest);
    return command;
}

/* ---- the command ---- */

static void current_report(struct admin_call *c, json_t *data)
{
    struct named_owner owner;
    struct store_sieve s = {0};
    struct store_forward forward = {0};

    struct store_view *v = admin_view_if_possible(c);
    if (!v)
        return;
    bool on = script_owner_find(v, admin_arg_string(&c->request, "address"), &owner) == 0 &&
              store_sieve_get(v, &owner.id, &s) == 0 && s.forward && store_forward_get(v, s.forward, &forward) == 0;
    json_object_update_new(data, json_pack("{s:s, s:s, s:o, s:b}", "address", owner.name, "state", on ? "on" : "off",
                                           "targets", admin_texts(forward.targets), "keep", !on || forward.keep));
    json_object_set_new(data, "set_by", on ? json_string(set_by_name(forward.by_user)) : json_null());
    if (on && !forward.keep && s.active.version)
        admin_note(data, json_string("Without --keep, the user's Sieve script does not run on forwarded mail."));
}

static int request_parse(const struct admin_call *c, struct store_view *v, struct arena *a, const json_t *list,
                         const struct named_owner *user, struct store_forward *forward_r, struct err_detail *e)
{
    const struct admin_request *r = &c->request;

    *forward_r = (struct store_forward){.keep = admin_arg_bool(r, "keep"),
                                        .by_user = set_by_user(&c->principal, user->id.account)};
    if (admin_arg_bool(r, "off"))
        return list || forward_r->keep ? err_set(e, ERR_INVALID, "--off takes no targets and no --keep") : 0;
    if (!list)
        return err_set(e, ERR_INVALID, "specify the targets, or --off");
    if (forward_targets_parse(a, user->name, list, &forward_r->targets, e) != 0 ||
        forward_limit_check(forward_r, sieve_redirects_max(v), e) != 0)
        return ERR_INVALID;
    return forward_targets_check(v, &c->principal, forward_r->targets, e);
}

static void forward_now(struct admin_call *c);

/* --add and --remove. A forward that exists keeps its --keep. */
static void targets_edit(struct admin_call *c, struct store_view *v, const struct named_owner *owner)
{
    struct store_sieve s = {0};
    struct store_forward present = {0};
    struct store_forward forward;
    struct err_detail e;
    struct arena *arena = admin_arena(c);
    bool exists =
        store_sieve_get(v, &owner->id, &s) == 0 && s.forward && store_forward_get(v, s.forward, &present) == 0;
    json_auto_t *list = admin_texts(present.targets);
    bool valid = list_edit(c, list, json_object_get(c->request.args, "remove"), false, "the targets") &&
                 list_edit(c, list, json_object_get(c->request.args, "add"), true, "the targets");
    int rc = valid ? request_parse(c, v, arena, list, owner, &forward, &e) : 0;
    if (valid && rc == 0) {
        forward.keep = forward.keep || present.keep;
        forward.by_user = forward.by_user || present.by_user; /* the user's targets stay subject to the user's limits */
        rc = forward_limit_check(&forward, sieve_redirects_max(v), &e);
    }
    if (rc != 0) {
        admin_fail(c, rc, "see: mailctl user forward --help", "%s", e.text);
    } else if (valid) {
        Merlion__Command *command = forward_command(arena, owner->id.account, &forward);
        command->forward_set->if_version = exists ? s.forward : 0;
        command->forward_set->only_if_absent = !exists;
        admin_propose_or_retry(c, command, "address", forward_now);
    }
}

static bool edits_targets(const struct admin_call *c)
{
    return admin_arg_given(&c->request, "add") || admin_arg_given(&c->request, "remove");
}

static void forward_now(struct admin_call *c)
{
    struct named_owner owner;
    struct store_forward forward;
    struct err_detail e;
    struct arena *arena = admin_arena(c);

    struct store_view *v = script_owner_view(c, "address", &owner);
    if (!v)
        return;
    if (admin_request_only_looks(&c->request)) {
        current_report(c, admin_result(c));
        admin_done(c);
        return;
    }
    c->after = current_report;
    if (edits_targets(c)) {
        targets_edit(c, v, &owner);
        return;
    }
    int rc = request_parse(c, v, arena, json_object_get(c->request.args, "targets"), &owner, &forward, &e);
    if (rc == 0)
        admin_propose(c, forward_command(arena, owner.id.account, &forward), "address", NULL);
    else
        admin_fail(c, rc, "see: mailctl user forward --help", "%s", e.text);
}

static void user_forward(struct admin_call *c)
{
    if (edits_targets(c) && (admin_arg_given(&c->request, "targets") || admin_arg_bool(&c->request, "off")))
        admin_fail(c, ERR_INVALID, "see: mailctl user forward --help",
                   "--add and --remove take no other targets and no --off");
    else
        admin_synced(c, forward_now);
}

/* ---- declarations (node/admin/operation.h) ---- */
// clang-format off

ADMIN_OPERATION(user_forward, 690, user_forward,
    .name = "user forward",
    .looks_without_options = true,
    .summary = "Forward a user's mail, or show or turn off the forward",
    .about = "The targets replace any earlier ones; --add and --remove keep the others. Without targets, shows the forward.\n\n"
             "With --keep, the user also gets the message, and their own Sieve script runs. Junk, and mail that cannot "
             "be forwarded, is always kept. The setting `sieve.redirect` does not restrict an administrator.\n\n"
             "A forward that the user set in self-service (JSON: `set_by`) is like a redirect in their own script: it has "
             "up to `sieve.max_redirects` targets, obeys `sieve.redirect`, and stops while the user may not send.",
    .manual = "guide/sieve.md",
    .examples = "mailctl user forward ann@example.org bob@example.org --keep\nmailctl user forward ann@example.org\n"
                "mailctl user forward ann@example.org --off\n",
    .args = {ADDRESS_ARG,
             {"targets", ADMIN_LIST, .positional = true, .idn = true, .help = "up to 20 local or remote addresses"},
             {"add", ADMIN_LIST, .variadic = true, .idn = true, .help = "targets to add to the forward"},
             {"remove", ADMIN_LIST, .variadic = true, .idn = true, .help = "targets to remove from it"},
             {"keep", ADMIN_BOOL, .help = "also deliver the mail to the user"},
             {"off", ADMIN_BOOL, .help = "remove the forward"}},
    .columns = {{"address", "ADDRESS", ADMIN_TEXT},
                {"state", "STATE", ADMIN_TEXT},
                {"targets", "TARGETS", ADMIN_JOINED},
                {"keep", "KEEPS MAIL", ADMIN_TEXT}},
    .destroys = NOTHING,
    .route = {"POST", "/users/{address}/forward",
              "{address, id?:int, state, targets:[string], keep:bool, set_by:string|null}"},
    .access = {.roles = DOMAIN_ADMIN | USER, .lookers = HELPDESK | AUDITOR, .flags = RULE_SENSITIVE, BY_ADDRESS,
               .free = "targets add remove keep off"})
