/* Restores the other addresses of a re-created account. Blocks. */
#include "node/backup/aliases.h"

#include "store/account_names.h"

#include <stdio.h>

struct walk {
    const struct scripts_restore *x;
    const struct store_account *was;
    uint64_t account;
    struct lists_left *left;
    int rc;
};

struct tally {
    unsigned own, others;
};

static struct tally targets_tally(struct store_view *v, struct slice targets, const struct store_account *account)
{
    struct tally t = {0};
    for (struct slice target; targets.n > 0; targets = slice_from(targets, target.n + 1)) {
        target = slice_first(targets, slice_find(targets, 0));
        if (store_text_leads_only_to(v, target, account))
            t.own++;
        else
            t.others++;
    }
    return t;
}

static int target_add(const struct scripts_restore *x, struct slice alias, char *target)
{
    Merlion__AliasAdd add = MERLION__ALIAS_ADD__INIT;
    Merlion__Command c = MERLION__COMMAND__INIT;
    add.address = mem_strndup(alias);
    add.targets = &target;
    add.n_targets = 1;
    add.keep = true;
    c.op_case = MERLION__COMMAND__OP_ALIAS_ADD;
    c.alias_add = &add;
    int rc = write_command(x->services, x->waiter, &c, NULL, NULL, x->e);
    mem_free(add.address);
    return rc == ERR_EXISTS || rc == ERR_CONFLICT ? 0 : rc; /* it has changed, or its domain has been renamed */
}

static void left_add(struct lists_left *left, struct slice alias)
{
    size_t used = strlen(left->names);
    if (used + alias.n + sizeof ", " <= sizeof left->names)
        (void)snprintf(left->names + used, sizeof left->names - used, "%s%.*s", used ? ", " : "", (int)alias.n,
                       (const char *)alias.p);
    left->n++;
}

static bool alias_visit(void *arg, struct slice alias, struct slice targets)
{
    struct walk *w = arg;
    struct store_view *v;
    struct store_account account;
    char *address = NULL;
    struct tally then = targets_tally(w->x->backup, targets, w->was);
    if (then.own == 0 || (w->rc = store_view_open(w->x->services->store, &v)) != 0)
        return w->rc == 0;
    if (store_account_get(v, w->account, &account) == 0 && store_alias_find(v, alias, &targets) == 0) {
        if (then.others == 0 && targets.n == 0)
            address = mem_strndup(account.address);
        else if (targets_tally(v, targets, &account).own == 0)
            left_add(w->left, alias);
    }
    store_view_close(&v);
    if (address)
        w->rc = target_add(w->x, alias, address);
    mem_free(address);
    return w->rc == 0;
}

int aliases_restore(const struct scripts_restore *x, const struct store_account *was, uint64_t account,
                    struct lists_left *left)
{
    struct walk w = {x, was, account, left, 0};
    store_alias_each(x->backup, slice_make(NULL, 0), alias_visit, &w);
    return w.rc;
}
