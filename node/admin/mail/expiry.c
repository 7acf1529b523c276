/* mailctl expire set, remove and list. `expire run` is a purge (mail_purge.c). Main loop. */
#include "node/admin/common/attributes.h"
#include "node/admin/mail/expiry_rules.h"

enum { PAGE_OWNERS = 500, PAGE_ROWS = 500 };

struct listing {
    struct store_view *view;
    json_t *rows;
    struct slice scope; /* of the owner whose rules are being listed */
    unsigned owners;
    json_t *after; /* NULL: the list is complete */
};

static bool row_add(void *arg, struct slice name, struct slice value)
{
    struct listing *l = arg;
    json_array_append_new(l->rows, json_pack("{s:o, s:o, s:o}", "scope", admin_text(l->scope), "mailbox",
                                             admin_text(slice_from(name, strlen(EXPIRY_PREFIX))), "days",
                                             expiry_days_write(value)));
    return true;
}

static bool owner_list(void *arg, struct attribute_owner owner)
{
    struct listing *l = arg;
    struct store_account a;
    l->scope = owner.kind == OWNER_CLUSTER ? SLICE_LITERAL("cluster") : owner.name;
    if (owner.kind == OWNER_ACCOUNT && store_account_get(l->view, owner.account, &a) == 0)
        l->scope = a.address;
    if (l->scope.n)
        store_attribute_each(l->view, owner, SLICE_LITERAL(EXPIRY_PREFIX), SLICE_LITERAL(""), row_add, l);
    if (++l->owners < PAGE_OWNERS && json_array_size(l->rows) < PAGE_ROWS)
        return true;
    l->after =
        owner.kind == OWNER_ACCOUNT ? json_sprintf("@%llu", (unsigned long long)owner.account) : admin_text(owner.name);
    return false;
}

/* after: empty, the last domain that was listed, or "@" and the id of the last account. */
static void page_list(struct listing *l, struct slice after)
{
    enum { DOMAIN_MAX = 253 };
    uint64_t id = 0;
    bool in_accounts = after.n > 1 && after.p[0] == '@' && slice_u64(slice_from(after, 1), INT64_MAX, &id) == 0;
    const struct attribute_owner domain = owner_domain(slice_first(after, DOMAIN_MAX)), account = owner_account(id);
    if (after.n == 0)
        owner_list(l, owner_cluster());
    if (!in_accounts)
        store_attribute_owner_each(l->view, OWNER_DOMAIN, after.n ? &domain : NULL, owner_list, l);
    if (!l->after)
        store_attribute_owner_each(l->view, OWNER_ACCOUNT, in_accounts ? &account : NULL, owner_list, l);
}

static void scope_list(struct listing *l, const struct admin_scope *scope)
{
    const char *at = strchr(scope->name, '@');
    owner_list(l, scope->owner);
    if (at)
        owner_list(l, owner_domain(slice_str(at + 1)));
    if (scope->owner.kind != OWNER_CLUSTER)
        owner_list(l, owner_cluster());
}

/* False: the call has failed. */
static bool listing_begin(struct admin_call *c, struct listing *l)
{
    *l = (struct listing){.view = admin_view(c)};
    l->rows = l->view ? json_array() : NULL;
    return l->view != NULL;
}

static void list(struct admin_call *c)
{
    struct admin_scope scope;
    struct listing l;
    bool has_scope = admin_arg_given(&c->request, "scope");
    if ((has_scope && !admin_scope_find(c, "scope", SCOPE_ANY, &scope)) || !listing_begin(c, &l))
        return;
    if (has_scope)
        scope_list(&l, &scope);
    else
        page_list(&l, slice_str(admin_arg_string(&c->request, "after")));
    admin_ok(c, json_pack("{s:o, s:o*}", "rules", l.rows, "after", l.after));
}

/* False: the call has failed. An empty value removes the rule. */
static bool change_check(struct admin_call *c, const struct admin_scope *scope, struct slice name, struct slice value)
{
    struct listing l;
    struct slice old;
    if (!listing_begin(c, &l))
        return false;
    owner_list(&l, scope->owner);
    bool exists = store_attribute_get(l.view, scope->owner, name, &old) == 0;
    bool is_full = json_array_size(l.rows) >= EXPIRY_RULES_MAX;
    json_decref(l.rows);
    json_decref(l.after);
    if (!exists && value.n == 0)
        admin_fail(c, ERR_NOTFOUND, "see: mailctl expire list", "%s has no rule for that mailbox", scope->name);
    else if (!exists && is_full)
        admin_fail(c, ERR_QUOTA, "remove one first", "%s has %d rules, which is the limit", scope->name,
                   EXPIRY_RULES_MAX);
    else
        return true;
    return false;
}

static void change(struct admin_call *c)
{
    struct admin_scope scope;
    AUTO_BUF name = {}, value = {};
    const json_t *days = json_object_get(c->request.args, "days");
    if (!admin_scope_find(c, "scope", SCOPE_ANY, &scope))
        return;
    buf_append_str(&name, EXPIRY_PREFIX);
    const char *expected = expiry_mailbox_read(admin_arg_string(&c->request, "mailbox"), &name);
    if (!expected && days)
        expected = expiry_days_read(days, &value);
    if (expected)
        admin_fail(c, ERR_INVALID, "see: mailctl expire set --help", "expected %s", expected);
    else if (change_check(c, &scope, buf_slice(&name), buf_slice(&value)))
        admin_attribute_set(c, scope.owner, buf_slice(&name), buf_slice(&value), "scope");
}

/* ---- declarations (node/admin/operation.h) ---- */
// clang-format off

#define EXPIRY_RULE \
    {"scope", ADMIN_STRING, REQUIRED, .help = "a user's address, a domain, or `cluster`"}, \
        {"mailbox", ADMIN_STRING, REQUIRED, .help = "the mailbox name, such as Trash or Lists/News"}

ADMIN_OPERATION(expire_set, 1540, change,
    .name = "expire set",
    .barrier = BARRIER_REQUIRED,
    .destroys = "the mail that is older than the rule allows",
    .undo = "undelete",
    .preview = PREVIEW(expiry_rule),
    .summary = "Delete mail after a number of days in a mailbox",
    .about = "The days count from when a message was delivered, copied or moved to the mailbox. A rule for Trash, Junk, "
             "Sent, Drafts or Archive also covers a mailbox of another name with that special use. It does not cover "
             "child mailboxes.\n\n"
             "A user's rule wins over the domain's, and that over the cluster's; `never` makes an exception. The "
             "leader applies the rules once an hour. Expired mail can be restored with `mailctl undelete`, and "
             "nothing expires for a user on legal hold.",
    .manual = "guide/users-and-quotas.md",
    .examples = "mailctl expire set cluster Trash 30\nmailctl expire set example.org Junk 14\n"
                "mailctl expire set ann@example.org Trash never\n",
    .args = {EXPIRY_RULE, {"days", ADMIN_STRING, REQUIRED, .unit_s = 86400, .help = "a number of days, or `never`"}},
    .done = "The rule applies within an hour, also to existing mail. See: mailctl expire run --preview\n",
    .route = {"PUT", "/expiry-rules/{scope}/{mailbox}", "{scope}"},
    .access = {.flags = RULE_SENSITIVE})

ADMIN_OPERATION(expire_remove, 1550, change,
    .name = "expire remove",
    .barrier = BARRIER_REQUIRED,
    .destroys = "the mail that a shorter rule then covers",
    .undo = "undelete",
    .preview = PREVIEW(expiry_rule),
    .summary = "Remove an expiry rule",
    .about = "The rule of the domain or the cluster applies again, if there is one.",
    .manual = "guide/users-and-quotas.md",
    .examples = "mailctl expire remove ann@example.org Trash\n",
    .args = {EXPIRY_RULE},
    .done = "",
    .route = {"DELETE", "/expiry-rules/{scope}/{mailbox}", "{scope}"},
    .access = {ADMINISTRATORS_ONLY})

ADMIN_OPERATION(expire_list, 1560, list,
    .name = "expire list",
    .barrier = BARRIER_REQUIRED,
    .summary = "List expiry rules",
    .about = "With a scope, it lists that scope's rules and then the inherited ones. The first rule for a mailbox wins.",
    .manual = "guide/users-and-quotas.md",
    .examples = "mailctl expire list\nmailctl expire list ann@example.org\n",
    .args = {{"scope", ADMIN_STRING, .positional = true, .help = "a user's address, a domain, or `cluster`"}, AFTER},
    .rows = "rules",
    .columns = {{"scope", "SCOPE", ADMIN_TEXT}, {"mailbox", "MAILBOX", ADMIN_TEXT}, {"days", "DAYS", ADMIN_NUMBER}},
    .looks = true,
    .route = {"GET", "/expiry-rules", "{rules:[{scope, mailbox, days:int|string}], after?}"},
    .access = {.roles = AUDITOR, ARGS(ARG("scope", SCOPE)), .free = "after"})
