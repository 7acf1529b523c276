/* Checks of what an accounts file brings into the state as text: names, passwords and password hashes. Any thread. */
#include "base/escape.h"
#include "base/format.h"
#include "node/admin/bulk/apply.h"
#include "node/admin/common/account_fields.h"
#include "node/admin/common/text_check.h"
#include "node/identity/auth/foreign.h"
#include "node/identity/auth/policy.h"
#include "protocol/admin/invisible.h"
#include "node/identity/auth/password.h"
#include "store/domains.h"
#include "store/revocations.h"
#include "store/subaddress.h"

bool apply_names_check(struct apply *a, struct store_view *v, const struct apply_item *i)
{
    struct err_detail why = {{0}};
    struct slice targets = {0};
    struct store_domain domain;
    int rc = text_check_name(v, i->name, &why);

    if (rc == 0 && i->catch_all &&
        (store_domain_find(v, slice_str(i->name), &domain) != 0 ||
         !slice_ieq(domain.catch_all, slice_str(i->catch_all))))
        rc = text_check_name(v, i->catch_all, &why);
    if (i->kind == APPLY_ALIAS)
        (void)store_alias_find(v, slice_str(i->name), &targets);
    for (unsigned t = 0; rc == 0 && t < i->target_n; t++)
        if (text_check_name(v, i->targets[t], &why) != 0 && !admin_targets_have(targets, slice_str(i->targets[t])))
            rc = ERR_INVALID;
    if (rc != 0)
        apply_wrong(a, i->line, "%s", why.text);
    return rc == 0;
}

/* Accepts what `user add --password-hash` accepts. As there, the password policy does not apply to a plaintext password
 * from another server. */
static int hash_convert(struct apply *a, struct apply_item *i, struct err_detail *why)
{
    struct foreign_password taken;

    if (foreign_take(i->hash, &taken, why) != 0)
        return ERR_INVALID;
    const char *text = arena_str(&a->arena, slice_str(taken.text));
    mem_wipe((void *)(uintptr_t)i->hash, strlen(i->hash));
    i->password = taken.plain ? text : NULL;
    i->hash = taken.plain ? NULL : text;
    mem_wipe(&taken, sizeof taken);
    return 0;
}

bool apply_password_check(struct apply *a, struct apply_item *i, unsigned length)
{
    struct err_detail why = {{0}};
    int rc = invisible_check(slice_str(i->hash ? i->hash : i->password), INVISIBLE_LINE,
                             i->hash ? "the hash" : "the password", &why);

    if (rc == 0 && i->hash)
        rc = hash_convert(a, i, &why);
    else if (rc == 0 && i->password && strlen(i->password) > PASSWORD_MAX)
        rc = err_set(&why, ERR_INVALID, "the password must be at most %d bytes long", PASSWORD_MAX);
    else if (rc == 0 && i->password)
        rc = policy_check(slice_str(i->password), slice_str(i->name), length, &why);
    if (rc != 0)
        apply_wrong(a, i->line, "%s: %s", i->name, why.text);
    return rc == 0;
}

bool apply_withhold(struct apply *a, const char *subject, const char *command, const char *format, ...)
{
    char what[512];
    if (a->restores_access)
        return false;
    FORMAT_ARGUMENTS(what, format);
    buf_printf(&a->shown, "! withheld from %s: ", subject);
    escape_text(slice_str(what), ESCAPE_LINE, &a->shown);
    buf_printf(&a->shown, "; use mailctl %s\n", command);
    a->withheld++;
    return true;
}

bool apply_reference_withhold(struct apply *a, struct store_view *v, const char *referrer, struct slice target,
                              const char *command)
{
    uint8_t base[SUBADDRESS_MAX];
    const struct slice owner = store_address_primary(v, &a->arena, store_address_owner(v, target, base));
    return owner.n > 0 && store_is_revoked(v, owner, grant_digest_of_referrer(slice_str(referrer))) &&
           apply_withhold(a, referrer, command, "the address %.*s, which has a new owner", (int)target.n,
                          (const char *)target.p);
}

/* A new account cannot get the removed user's second factor, and the file may be older than their limits. */
void apply_removed_user_check(struct apply *a, struct store_view *v, struct apply_item *i)
{
    const struct revocations was = store_revocations(v, slice_str(i->name));
    const uint64_t digest = grant_digest("password", slice_str(i->hash));
    if (!i->hash || (digest != was.password && !revocations_have(&was, digest)))
        return;
    if ((was.factor || revocations_have_password(&was, slice_str(i->hash))) &&
        apply_withhold(a, i->name, "user passwd", "the password, which %s before the user's removal",
                       was.factor ? "needed a second factor" : "was changed")) {
        char *hash = arena_alloc(&a->arena, PASSWORD_HASH_MAX);
        password_hash_unknown(hash);
        i->hash = hash;
    }
    const enum account_state state = was.limits.n && account_logs_in(was.state) ? ACCOUNT_NO_LOGIN : was.state;
    if (account_state_is_stricter(state, i->state < 0 ? ACCOUNT_ACTIVE : (enum account_state)i->state) &&
        apply_withhold(a, i->name, "user unlock", "an unlock: the user had %s when they were removed",
                       state == was.state ? "a lock" : "limits on logins"))
        i->state = (int)state;
}
