/* Restore of Sieve scripts and settings into the running cluster, on the restore job's thread. */
#include "node/backup/scripts.h"

#include "store/sieve.h"

static int command_send(const struct scripts_restore *x, const Merlion__Command *c)
{
    int rc = write_command(x->services, x->waiter, c, NULL, NULL, x->e);
    if (rc == ERR_VERSION)
        return err_set(x->e, rc, "cannot restore Sieve scripts before mailctl upgrade finalize");
    return rc == ERR_EXISTS ? 0 : rc;
}

static int script_restore(const struct scripts_restore *x, const struct store_script *script, uint64_t account,
                          bool activate)
{
    Merlion__ScriptOwner owner = MERLION__SCRIPT_OWNER__INIT;
    Merlion__ScriptPut put = MERLION__SCRIPT_PUT__INIT;
    Merlion__Command c = MERLION__COMMAND__INIT;
    struct slice text;
    if (store_script_text(x->backup, script->version, &text))
        return err_set(x->e, ERR_CORRUPT, "the backup lacks a Sieve script that it lists");
    owner.account = account;
    put.owner = &owner;
    put.name = mem_strndup(script->name);
    put.text = (ProtobufCBinaryData){text.n, (uint8_t *)(uintptr_t)text.p};
    put.role = (Merlion__ScriptRole)(activate ? script->role : SCRIPT_INACTIVE);
    put.only_if_absent = true;
    c.op_case = MERLION__COMMAND__OP_SCRIPT_PUT;
    c.script_put = &put;
    int rc = command_send(x, &c);
    if (rc == ERR_MESSAGES || rc == ERR_QUOTA)
        err_set(x->e, rc, "the mail is restored, but the user has no room for the Sieve script \"%s\"", put.name);
    mem_free(put.name);
    return rc;
}

static int vacation_restore(const struct scripts_restore *x, uint64_t version, uint64_t account)
{
    Merlion__VacationSet set = MERLION__VACATION_SET__INIT;
    Merlion__Command c = MERLION__COMMAND__INIT;
    struct store_vacation v;
    if (store_vacation_get(x->backup, version, &v))
        return 0;
    set.account = account;
    set.subject = mem_strndup(v.subject);
    set.text = mem_strndup(v.text);
    set.from_ms = v.from_ms;
    set.until_ms = v.until_ms;
    set.interval_s = v.interval_s;
    set.by_user = v.by_user;
    set.only_if_absent = true;
    c.op_case = MERLION__COMMAND__OP_VACATION_SET;
    c.vacation_set = &set;
    int rc = command_send(x, &c);
    mem_free(set.subject);
    mem_free(set.text);
    return rc;
}

static int forward_restore(const struct scripts_restore *x, uint64_t version, uint64_t account)
{
    Merlion__ForwardSet set = MERLION__FORWARD_SET__INIT;
    Merlion__Command c = MERLION__COMMAND__INIT;
    char *targets[STORE_FORWARD_TARGETS_MAX];
    struct store_forward f;
    if (store_forward_get(x->backup, version, &f))
        return 0;
    for (; f.targets.n > 0 && set.n_targets < STORE_FORWARD_TARGETS_MAX;
         f.targets = slice_from(f.targets, slice_find(f.targets, 0) + 1))
        targets[set.n_targets++] = (char *)(uintptr_t)f.targets.p;
    set.account = account;
    set.targets = targets;
    set.keep = f.keep;
    set.by_user = f.by_user;
    set.only_if_absent = true;
    c.op_case = MERLION__COMMAND__OP_FORWARD_SET;
    c.forward_set = &set;
    return command_send(x, &c);
}

int scripts_restore(const struct scripts_restore *x, uint64_t was, uint64_t account, bool recreated)
{
    struct store_sieve s;
    struct store_script script;
    int rc = 0;
    if (store_sieve_get(x->backup, &(struct script_owner){.kind = SCRIPT_OWNER_ACCOUNT, .account = was}, &s))
        return 0;
    for (struct slice rest = s.scripts; rc == 0 && store_script_next(&rest, &script);)
        rc = script_restore(x, &script, account, recreated);
    if (rc == 0 && recreated)
        rc = vacation_restore(x, s.vacation, account);
    if (rc == 0 && recreated)
        rc = forward_restore(x, s.forward, account);
    return rc;
}
