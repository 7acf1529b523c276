/* The changes of a plan, made: many commands under way at a time, which the leader puts into few entries. What a step builds on
 * is done before it begins. Main loop; passwords are hashed behind all other work.
 *
 *   change ──(a new user's password)──► hashed ──► proposed ──► done ──► the next one */
#include "base/clock.h"
#include "node/admin/audit.h"
#include "node/admin/bulk/apply_type.h"
#include "node/admin/cluster/settings.h"
#include "node/admin/common/account_fields.h"
#include "node/admin/refusal.h"
#include "node/identity/auth/password.h"
#include "node/identity/auth/web_login_write.h"
#include "node/core/runtime/proposal.h"

#include <stdio.h>

enum { PROPOSED_MAX = 256, PROPOSED_BYTES_MAX = 4 << 20, HASHED_MAX = 32, TELL_MS = 1000, TARGETS_NOTED = 50 };

struct run {
    struct admin_call *call;
    struct apply *a;
    enum apply_step step;
    void (*end)(struct admin_call *c, struct apply *a, int stopped);
    size_t next, total;     /* next: of the step */
    unsigned hashing, away; /* away: with those that are being hashed */
    size_t bytes;           /* of the commands that are under way */
    int64_t told_ms;
    int stopped; /* nothing more is begun: no majority, the node stops, mailctl is gone */
};

struct change {
    struct compute_job job;
    struct proposal proposal;
    struct run *run;
    struct apply_item *item;
    enum apply_step step;
    size_t command_size;
    char hash[PASSWORD_HASH_MAX];
    int status; /* of hashing */
    struct note record;
};

static const char *change_name(const struct change *c)
{
    static const char *const names[APPLY_STEPS] = {[APPLY_DOMAIN_ADD] = "domain add",
                                                   [APPLY_USER_ADD] = "user add",
                                                   [APPLY_USER_SET] = "user set",
                                                   [APPLY_ALIAS_SET] = "alias set",
                                                   [APPLY_CATCH_ALL] = "catch-all",
                                                   [APPLY_SHARE_SET] = "share add",
                                                   [APPLY_SETTING_SET] = "settings set",
                                                   [APPLY_SHARE_END] = "share remove",
                                                   [APPLY_ALIAS_REMOVE] = "alias remove",
                                                   [APPLY_USER_REMOVE] = "user remove",
                                                   [APPLY_DOMAIN_REMOVE] = "domain remove",
                                                   [APPLY_DOMAIN_ALIAS_ADD] = "domain alias add",
                                                   [APPLY_DOMAIN_ALIAS_REMOVE] = "domain alias remove"};
    return c->item->change ? c->item->change->verb : names[c->step];
}

static void go_on(struct run *r);

static void change_end(struct change *c)
{
    struct run *r = c->run;
    r->away--;
    r->bytes -= c->command_size;
    mem_free(c);
    go_on(r);
}

/* So that mailctl audit ANN tells of it, however it was done. */
static void record_begin(struct change *c)
{
    const struct apply_item *i = c->item;
    const char *words[1 + TARGETS_NOTED] = {i->name};
    char command[32], quota[40], messages[40], kept[40];
    size_t n = 1;
    for (unsigned t = 0; c->step == APPLY_ALIAS_SET && t < i->target_n && t < TARGETS_NOTED; t++)
        words[n++] = i->targets[t];
    if (i->change && i->change->detail)
        words[n++] = i->change->detail;
    if (i->kind == APPLY_SHARE)
        words[n++] = i->members[0].address;
    if (c->step == APPLY_DOMAIN_ALIAS_ADD)
        words[n++] = i->alias_of;
    if (c->step == APPLY_CATCH_ALL)
        words[n++] = i->catch_all;
    if (c->step == APPLY_SETTING_SET)
        words[n++] = i->value;
    if (c->step == APPLY_USER_SET && i->set_state)
        words[n++] = admin_state_names[i->state];
    if (c->step == APPLY_USER_SET && i->set_quota) {
        snprintf(quota, sizeof quota, "quota=%llu", (unsigned long long)i->quota);
        words[n++] = quota;
    }
    if (c->step == APPLY_USER_SET && i->set_messages) {
        snprintf(messages, sizeof messages, i->messages == STORE_AS_ALL ? "messages=default" : "messages=%llu",
                 (unsigned long long)i->messages);
        words[n++] = messages;
    }
    if (c->step == APPLY_USER_SET && i->set_kept && i->has_retention) {
        snprintf(kept, sizeof kept, i->retention == STORE_KEEP_AS_ALL ? "retention=default" : "retention=%d",
                 i->retention);
        words[n++] = kept;
    }
    if (c->step == APPLY_USER_SET && i->set_kept && i->has_held)
        words[n++] = i->held ? "held" : "not held";
    snprintf(command, sizeof command, "apply: %s", change_name(c));
    audit_part_begin(c->run->call, command, words, n, &c->record);
}

/* Somebody else may have done the same meanwhile. */
static bool is_done_already(const struct change *c, int status)
{
    return (status == ERR_EXISTS && (c->step == APPLY_DOMAIN_ADD || c->step == APPLY_CATCH_ALL)) ||
           (status == ERR_NOTFOUND && (c->step >= APPLY_SHARE_END || (c->item->change && c->item->change->pruned)));
}

static void result_take(struct change *c, const Merlion__Result *result)
{
    struct run *r = c->run;
    if (result->status == 0 || is_done_already(c, result->status)) {
        r->a->made += !apply_is_second(c->item, c->step);
        log_event(LOG_INFO, "admin", LOG_S("verb", "apply"), LOG_S("change", change_name(c)),
                  LOG_S("object", c->item->name), LOG_S("actor", r->call->principal.name),
                  LOG_S("client", r->call->address));
        audit_part_end(r->call, &c->record, NULL);
    } else {
        audit_part_end(r->call, &c->record, admin_refusal_text(result->text));
        apply_wrong(r->a, c->item->line, "%s: %s", c->item->name, admin_refusal_text(result->text));
    }
}

static void proposed(struct proposal *p, int status, const Merlion__Result *result)
{
    struct change *c = container_of(p, struct change, proposal);
    if (result)
        result_take(c, result);
    else if (!c->run->stopped)
        c->run->stopped = status;
    change_end(c);
}

static void command_submit(struct change *c, const Merlion__Command *command)
{
    c->command_size = merlion__command__get_packed_size(command);
    c->run->bytes += c->command_size;
    record_begin(c);
    audit_propose(c->run->call, &c->record, &c->proposal, command, proposed);
}

/* False: nothing was proposed, and the error is recorded. */
static bool typed_propose(struct change *c)
{
    const struct apply_change *change = c->item->change;
    AUTO_ARENA arena = {};
    AUTO_VIEW v = nullptr;
    int rc = store_view_open(c->run->call->host->services->store, &v);
    if (rc != 0) {
        c->run->stopped = rc;
        return false;
    }
    const Merlion__Command *command = change->command(change, v, &arena);
    if (command)
        command_submit(c, command);
    else
        apply_wrong(c->run->a, change->line, "%s does not exist", change->subject);
    return command != NULL;
}

static void propose(struct change *c)
{
    struct replication *r = c->run->call->host->services->replication;
    struct apply_command command;
    AUTO_SECRET value = {};
    if (c->step == APPLY_SETTING_SET)
        setting_keep(r, setting_find(c->item->name), slice_str(c->item->value), &value);
    apply_command(c->step, c->item, c->item->hash ? c->item->hash : c->hash, buf_slice(&value), &command);
    command_submit(c, &command.command);
}

static void hash_work(struct compute_job *job)
{
    struct change *c = container_of(job, struct change, job);
    c->status = password_hash(slice_str(c->item->password), c->run->call->host->services->password_cost, c->hash);
}

static void hashed(struct task *t)
{
    struct change *c = container_of(t, struct change, job.task);
    struct run *r = c->run;
    r->hashing--;
    if (c->status)
        apply_wrong(r->a, c->item->line, "%s: the password must be 1 to %d bytes long", c->item->name, PASSWORD_MAX);
    if (!r->stopped && (!admin_is_member(r->call->host) || !r->call->client)) /* the node stops, or mailctl is gone */
        r->stopped = ERR_CANCELED;
    if (c->status || r->stopped)
        change_end(c);
    else
        propose(c);
}

struct unlock {
    struct web_login_write write;
    struct change *change;
};

static void web_logins_ended(struct task *t)
{
    struct unlock *u = container_of(t, struct unlock, write.task);
    struct change *c = u->change;
    struct run *r = c->run;
    if (!r->stopped && u->write.status != ERR_NOTFOUND)
        r->stopped = admin_is_member(r->call->host) ? u->write.status : ERR_CANCELED;
    mem_free(u);
    if (r->stopped)
        change_end(c);
    else
        propose(c);
}

/* Web logins from before a lock must not outlive it. False: the change lifts no lock. */
static bool unlock_begin(struct change *c)
{
    const struct admin_host *host = c->run->call->host;
    struct store_view *v;
    struct store_account a;
    if (c->step != APPLY_USER_SET || !c->item->set_state || store_view_open(host->services->store, &v))
        return false;
    bool locked = store_account_find(v, slice_str(c->item->name), &a) == 0 && !account_logs_in(a.state);
    store_view_close(&v);
    if (!locked)
        return false;
    struct unlock *u = mem_alloc(sizeof *u);
    *u = (struct unlock){
        {.task.run = web_logins_ended, .home = &host->loop->queue, .action = WEB_LOGIN_REMOVE, .account = a.id}, c};
    web_login_write_start(host->services, &u->write);
    return true;
}

static void begin(struct run *r, struct apply_item *item)
{
    struct change *c = mem_zalloc(sizeof *c);
    *c = (struct change){.run = r, .item = item, .step = r->step};
    r->away++;
    if (item->change) {
        if (!typed_propose(c)) {
            r->away--;
            mem_free(c);
        }
        return;
    }
    if (unlock_begin(c))
        return;
    if (item->made)
        ENSURE(password_hash_random(slice_str(item->password), c->hash) == 0);
    if (r->step != APPLY_USER_ADD || item->hash || item->made) {
        propose(c);
        return;
    }
    r->hashing++;
    c->job =
        (struct compute_job){.task.run = hashed, .home = &r->call->host->loop->queue, .work = hash_work, .account = 0};
    compute_submit(r->call->host->services->behind, &c->job);
}

/* ---- the end ---- */

static void end(struct run *r)
{
    struct run over = *r;
    mem_free(r);
    log_event(LOG_INFO, "admin", LOG_S("verb", "apply"), LOG_S("object", over.a->file), LOG_U("changes", over.a->made),
              LOG_U("of", over.total));
    over.end(over.call, over.a, over.stopped);
}

static void tell(struct run *r)
{
    int64_t now = clock_steady_ms();
    if (now - r->told_ms < TELL_MS)
        return;
    r->told_ms = now;
    admin_progress(r->call, json_pack("{s:I, s:I}", "done", (json_int_t)r->a->made, "of", (json_int_t)r->total));
}

static bool may_begin(const struct run *r)
{
    return !r->stopped && r->bytes < PROPOSED_BYTES_MAX && r->away < PROPOSED_MAX && r->hashing < HASHED_MAX;
}

static void go_on(struct run *r)
{
    tell(r);
    if (!r->call->client && !r->stopped) /* mailctl is gone */
        r->stopped = ERR_CANCELED;
    while (!r->stopped && r->step < APPLY_STEPS) {
        const struct apply_list *l = &r->a->changes[r->step];
        while (r->next < l->n && may_begin(r))
            begin(r, l->at[r->next++]);
        if (r->next < l->n || r->away)
            break;
        r->step++;
        r->next = 0;
    }
    if (r->away == 0)
        end(r);
}

void apply_run(struct admin_call *c, struct apply *a, void (*done)(struct admin_call *c, struct apply *a, int stopped))
{
    struct run *r = mem_zalloc(sizeof *r);
    *r = (struct run){.call = c, .a = a, .end = done, .total = apply_count(a), .told_ms = clock_steady_ms()};
    go_on(r);
}
