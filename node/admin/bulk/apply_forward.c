/* Forwards in an accounts file: {"forward": ADDRESS, "targets": [...], "keep": true}. An empty list removes the forward. */
#include "base/split.h"
#include "node/admin/bulk/apply_type.h"
#include "node/admin/common/account_fields.h"
#include "node/admin/sieve/forward.h"
#include "node/admin/sieve/script_owner.h"
#include "node/admin/sieve/set_by.h"
#include "node/core/settings/settings.h"
#include "node/transport/delivery/sieve/operator.h"
#include "store/revocations.h"

#define WHAT "the forward"

static Merlion__Command *set_command(const struct apply_change *change, struct store_view *v, struct arena *arena)
{
    struct named_owner user;
    return script_owner_find(v, change->subject, &user) == 0 ? forward_command(arena, user.id.account, change->data)
                                                             : NULL;
}

/* change: with the subject, and the line or `pruned`. */
static void change_add(struct apply *a, struct apply_change change, const struct store_forward *wanted, bool exists)
{
    AUTO_BUF joined = {};

    forward_describe(wanted, &joined);
    if (wanted->by_user)
        buf_append_str(&joined, ", set by the user");
    change.verb = "user forward";
    change.detail = wanted->targets.n ? arena_str(&a->arena, buf_slice(&joined)) : "off";
    change.command = set_command;
    change.data = wanted;
    if (wanted->targets.n)
        apply_change_add(a, &change, "%c forward %s: %s", exists ? '~' : '+', change.subject, change.detail);
    else
        apply_change_add(a, &change, "- forward %s", change.subject);
}

/* A target that the forward has already may have been removed long ago, which is no reason to refuse the file. */
static bool new_targets_check(struct apply *a, struct store_view *v, const struct apply_line *line, struct slice wanted,
                              struct slice is)
{
    while (wanted.n > 0) {
        const char *target = forward_target_next(&wanted);
        if (!admin_targets_have(is, slice_str(target)) && !apply_address_accepts(a, v, target))
            return apply_refuse(a, line->number, "%s: the target %s is not an existing user or alias", line->name,
                                target);
    }
    return true;
}

/* The same file may raise the limit, as an export does. */
static unsigned redirects_max(const struct apply *a, struct store_view *v)
{
    uint64_t max;
    const struct apply_item *i = apply_find(a, APPLY_SETTING, slice_str(setting_name(SETTING_SIEVE_MAX_REDIRECTS)));
    return i && slice_u64(slice_str(i->value), UINT8_MAX, &max) == 0 ? (unsigned)max : sieve_redirects_max(v);
}

/* The targets that are not withheld. If all are, the present ones stay. */
static struct slice targets_filter(struct apply *a, struct store_view *v, const char *address, struct slice wanted,
                                   struct slice is)
{
    AUTO_BUF kept = {};
    const size_t before = a->withheld;
    for (struct slice rest = wanted; rest.n > 0;) {
        const struct slice target = split_next(&rest, 0);
        if (!admin_targets_have(is, target) &&
            (store_is_revoked(v, slice_str(address), grant_digest_to("forward", target, 0))
                 ? apply_withhold(a, address, "user forward", "the forward to %.*s, which was removed", (int)target.n,
                                  (const char *)target.p)
                 : apply_reference_withhold(a, v, address, target, "user forward")))
            continue;
        buf_append(&kept, "", buf_len(&kept) > 0);
        buf_append_slice(&kept, target);
    }
    const struct slice left = slice_make(arena_str(&a->arena, buf_slice(&kept)), buf_len(&kept));
    return a->withheld == before ? wanted : left.n > 0 ? left : is;
}

static void forward_plan(struct apply *a, struct store_view *v, const struct apply_line *line)
{
    struct store_forward *wanted = arena_alloc(&a->arena, sizeof *wanted), is = {0};
    const char *address = apply_line_user(a, v, line, line->name);
    const json_t *keep = json_object_get(line->object, "keep");
    struct named_owner user;
    struct store_sieve s;
    struct err_detail e;

    if (!address || !apply_line_declare(a, line, WHAT, address))
        return;
    if (forward_targets_parse(&a->arena, address, json_object_get(line->object, "targets"), &wanted->targets, &e) !=
            0 ||
        set_by_parse(line->object, &wanted->by_user, &e) != 0 ||
        forward_limit_check(wanted, redirects_max(a, v), &e) != 0) {
        apply_wrong(a, line->number, "%s: %s", address, e.text);
        return;
    }
    bool exists = script_owner_find(v, address, &user) == 0 && store_sieve_get(v, &user.id, &s) == 0 && s.forward &&
                  store_forward_get(v, s.forward, &is) == 0;
    wanted->keep = keep ? json_is_true(keep) : is.keep;
    const size_t withheld = a->withheld;
    wanted->targets = targets_filter(a, v, address, wanted->targets, is.targets);
    bool same = slice_eq(wanted->targets, is.targets) &&
                (!exists || a->withheld > withheld || (wanted->keep == is.keep && wanted->by_user == is.by_user));
    if (!same && new_targets_check(a, v, line, wanted->targets, is.targets))
        change_add(a, (struct apply_change){.subject = address, .line = line->number}, wanted, exists);
}

static bool owner_prune(void *arg, const struct store_sieve *s)
{
    static const struct store_forward none = {0};
    const struct apply_walk *w = arg;
    struct slice address = s->forward ? script_owner_name(w->v, &s->owner) : SLICE_LITERAL("");

    if (address.n > 0 && !apply_is_declared(w->a, WHAT, address) && apply_user_stays(w->a, w->v, address))
        change_add(w->a, (struct apply_change){.subject = arena_str(&w->a->arena, address), .pruned = "forward"}, &none,
                   true);
    return true;
}

static void forwards_prune(struct apply *a, struct store_view *v)
{
    store_sieve_each(v, NULL, owner_prune, &(struct apply_walk){a, v});
}

static bool owner_write(void *arg, const struct store_sieve *s)
{
    const struct apply_walk *w = arg;
    struct store_forward forward;

    if (s->forward && store_forward_get(w->v, s->forward, &forward) == 0)
        apply_line_write(w->a,
                         json_pack("{s:o, s:o, s:b, s:s*}", "forward", admin_text(script_owner_name(w->v, &s->owner)),
                                   "targets", admin_texts(forward.targets), "keep", forward.keep, "set_by",
                                   forward.by_user ? set_by_name(true) : NULL));
    return true;
}

static void forwards_write(struct apply *a, struct store_view *v)
{
    store_sieve_each(v, NULL, owner_write, &(struct apply_walk){a, v});
}

static const struct apply_field fields[] = {
    {"targets", JSON_ARRAY, true}, {"keep", JSON_TRUE, false}, {"set_by", JSON_STRING, false}, {0}};

const struct apply_type apply_forward_type = {"forward", fields, forward_plan, forwards_prune, forwards_write};
