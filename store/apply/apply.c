#include "base/log.h"
#include "store/apply/email_state.h"
#include "store/apply/attribute_state.h"
#include "store/apply/audit_state.h"
#include "store/apply/dav_state.h"
#include "store/apply/handover_state.h"
#include "store/apply/ownership_state.h"
#include "store/apply/removal_state.h"
#include "store/apply/sieve_state.h"
#include "store/apply/submission_state.h"
#include "store/apply/tiering_state.h"
#include "store/dry_run.h"
#include "store/migration.h"
#include "store/queue.h"
#include "store/apply/mirror_state.h"
#include "store/mirror.h"
#include "store/safe_defaults.h"

#include <stdio.h>
#include <stdlib.h>

#define OP_SINCE(name, function, format) [MERLION__COMMAND__OP_##name] = {function, #function, format}
#define OP(name, function) OP_SINCE(name, function, STORE_FORMAT_FIRST)
static const struct {
    op_function *run;
    const char *name;
    uint32_t format; /* the first that has it */
} ops[] = {
    OP(SETTINGS, op_settings),
    OP(DOMAIN_ADD, op_domain_add),
    OP(DOMAIN_REMOVE, op_domain_remove),
    OP(USER_ADD, op_user_add),
    OP(USER_SET, op_user_set),
    OP(USER_REMOVE, op_user_remove),
    OP_SINCE(USER_REINSTATE, op_user_reinstate, STORE_FORMAT_SAFE_DEFAULTS),
    OP(ALIAS_ADD, op_alias_add),
    OP(ALIAS_REMOVE, op_alias_remove),
    OP(MEMBER_SET, op_member_set),
    OP(MEMBER_REMOVE, op_member_remove),
    OP(FORMAT_RAISE, op_format_raise),
    OP(DELIVER, op_deliver),
    OP(APPEND, op_append),
    OP(STORE_FLAGS, op_store_flags),
    OP(COPY, op_copy),
    OP(EXPUNGE, op_expunge),
    OP(MAILBOX_CREATE, op_mailbox_create),
    OP(MAILBOX_DELETE, op_mailbox_delete),
    OP(MAILBOX_RENAME, op_mailbox_rename),
    OP(SUBSCRIBE, op_subscribe),
    OP(MAILBOX_ORIGIN, op_mailbox_origin),
    OP(QUEUE_LEASE, op_queue_lease),
    OP(QUEUE_OUTCOME, op_queue_outcome),
    OP(QUEUE_VOID, op_queue_void),
    OP(QUEUE_CONTROL, op_queue_control),
    OP(UPKEEP, op_upkeep),
    OP(TOLD_ONLY, op_told),
    OP_SINCE(AUDIT_APPEND, op_audit_append, STORE_FORMAT_AUDIT),
    OP(UNDELETE, op_undelete),
    OP(SHARE, op_share),
    OP(SET_RIGHTS, op_set_rights),
    OP(SET_NOTES, op_set_notes),
    OP_SINCE(EMAIL_INDEX, op_email_index, STORE_FORMAT_EMAIL),
    OP_SINCE(EMAIL_SET, op_email_set, STORE_FORMAT_EMAIL),
    OP_SINCE(MAILBOX_ORDER, op_mailbox_order, STORE_FORMAT_EMAIL),
    OP_SINCE(OBJECT_ONLY, op_object_only, STORE_FORMAT_EMAIL),
    OP_SINCE(SUBMISSION_DELAY, op_submission_delay, STORE_FORMAT_EMAIL),
    OP_SINCE(SUBMISSION_CANCEL, op_submission_cancel, STORE_FORMAT_EMAIL),
    OP_SINCE(SCRIPT_PUT, op_script_put, STORE_FORMAT_SIEVE),
    OP_SINCE(SCRIPT_RENAME, op_script_rename, STORE_FORMAT_SIEVE),
    OP_SINCE(SCRIPT_DELETE, op_script_delete, STORE_FORMAT_SIEVE),
    OP_SINCE(SCRIPT_ACTIVATE, op_script_activate, STORE_FORMAT_SIEVE),
    OP_SINCE(VACATION_SET, op_vacation_set, STORE_FORMAT_SIEVE),
    OP_SINCE(FORWARD_SET, op_forward_set, STORE_FORMAT_SIEVE),
    OP_SINCE(ATTRIBUTES_SET, op_attributes_set, STORE_FORMAT_ATTRIBUTES),
    OP_SINCE(USER_RENAME, op_user_rename, STORE_FORMAT_RENAME),
    OP_SINCE(DOMAIN_ALIAS_ADD, op_domain_alias_add, STORE_FORMAT_RENAME),
    OP_SINCE(DOMAIN_ALIAS_REMOVE, op_domain_alias_remove, STORE_FORMAT_RENAME),
    OP_SINCE(DOMAIN_RENAME, op_domain_rename, STORE_FORMAT_RENAME),
    OP_SINCE(FORWARD_RETARGET, op_forward_retarget, STORE_FORMAT_RENAME),
    OP_SINCE(TIERING_SET, op_tiering_set, STORE_FORMAT_TIERING),
    OP_SINCE(PACK_BEGIN, op_pack_begin, STORE_FORMAT_TIERING),
    OP_SINCE(PACK_PLACE, op_pack_place, STORE_FORMAT_TIERING),
    OP_SINCE(PACK_DELETE, op_pack_delete, STORE_FORMAT_TIERING),
    OP_SINCE(PACK_UPKEEP, op_pack_upkeep, STORE_FORMAT_TIERING),
    OP_SINCE(PACK_OWNER, op_pack_owner, STORE_FORMAT_TIERING),
    OP_SINCE(BODY_RECALL, op_body_recall, STORE_FORMAT_TIERING),
    OP_SINCE(DAV_WRITE, op_dav_write, STORE_FORMAT_DAV),
    OP_SINCE(MIRROR_PAGE, op_mirror_page, STORE_FORMAT_MIRROR),
    OP_SINCE(QUEUE_HANDOVER, op_queue_handover, STORE_FORMAT_OWNERSHIP),
    OP_SINCE(OWNERSHIP_CHANGE, op_ownership_change, STORE_FORMAT_OWNERSHIP),
};

static void *arena_allocate(void *arg, size_t n)
{
    return arena_alloc(arg, n ? n : 1);
}

static void arena_release(void *arg, void *p)
{
    (void)arg;
    (void)p;
}

void op_refuse(Merlion__Result *r, int status, const char *text)
{
    /* protobuf-c has no const strings; it only reads this one. */
    r->status = status;
    r->text = (char *)(uintptr_t)text;
}

static int range_order(const void *a, const void *b)
{
    const struct uid_range *x = a, *y = b;
    return x->first < y->first ? -1 : x->first > y->first;
}

int op_uids(const Merlion__UidRange *const *ranges, size_t n, struct uid_set *set)
{
    struct uid_range *sorted = mem_alloc((n ? n : 1) * sizeof *sorted);
    int rc = n > RANGES_MAX ? ERR_TOOBIG : 0;
    for (size_t i = 0; i < n; i++) {
        sorted[i] = (struct uid_range){ranges[i]->first, ranges[i]->last};
        if (sorted[i].first == 0 || sorted[i].first > sorted[i].last)
            rc = ERR_INVALID;
    }
    if (rc == 0 && n) {
        qsort(sorted, n, sizeof *sorted, range_order);
        for (size_t i = 0; i < n; i++)
            uid_set_add(set, sorted[i].first, sorted[i].last);
    }
    mem_free(sorted);
    return rc;
}

void op_ranges(struct store *s, const struct uid_set *set, size_t *n_r, Merlion__UidRange ***ranges_r)
{
    Merlion__UidRange *at = arena_alloc(&s->command_arena, (set->n ? set->n : 1) * sizeof *at);
    Merlion__UidRange **list = arena_alloc(&s->command_arena, (set->n ? set->n : 1) * sizeof *list);
    for (size_t i = 0; i < set->n; i++) {
        merlion__uid_range__init(&at[i]);
        at[i].first = set->ranges[i].first;
        at[i].last = set->ranges[i].last;
        list[i] = &at[i];
    }
    *n_r = set->n;
    *ranges_r = list;
}

static struct slice result_pack(struct store *s, const Merlion__Result *r)
{
    buf_clear(&s->result);
    size_t n = merlion__result__get_packed_size(r);
    merlion__result__pack(r, buf_reserve(&s->result, n ? n : 1));
    buf_commit(&s->result, n);
    return buf_slice(&s->result);
}

struct kept {
    int64_t time_ms;
    bool all;
};

static void body_kept(void *arg, const Merlion__Body *body)
{
    struct kept *k = arg;
    k->all = k->all && (body->record.len > 0 || k->time_ms < body->until_ms);
}

/* Bodies that were sent ahead may be gone when the state's time has reached what they were kept for (store/bodies.h). */
static bool bodies_kept(const struct store *s, const Merlion__Command *c)
{
    struct kept k = {s->st.time_ms, true};
    command_bodies_each(c, body_kept, &k);
    return k.all;
}

/* Before its format is active a command is what it is to earlier builds, to the byte: the answer is state, too. */
static bool known(const struct store *s, size_t op)
{
    return op < sizeof ops / sizeof *ops && ops[op].run && s->st.format >= ops[op].format;
}

static void run(struct store *s, const Merlion__Command *c, Merlion__Result *r)
{
    size_t op = (size_t)c->op_case;
    if (s->st.format < STORE_FORMAT_SIEVE)
        sieve_fields_ignore(c);
    s->hides_removed = op != MERLION__COMMAND__OP_UPKEEP && op != MERLION__COMMAND__OP_USER_REMOVE &&
                       op != MERLION__COMMAND__OP_USER_REINSTATE;
    if (!known(s, op))
        op_refuse(r, ERR_VERSION, "unknown command");
    else if (c->term && c->term != s->term && s->st.format >= STORE_FORMAT_MIGRATION)
        op_refuse(r, ERR_NOTLEADER, "the node that began this work is no longer the leader");
    else if (!bodies_kept(s, c))
        op_refuse(r, ERR_STALE, "the command comes later than its message body is kept for it");
    else if (fence_admits(s, c, r) && email_command_begin(s, c, r) && schedule_command_begin(s, c, r))
        ops[op].run(s, c, r);
    email_command_end(s, c, r);
    schedule_command_end(s, c, r);
    s->hides_removed = false;
    quota_look(s);
    if (r->status && op < sizeof ops / sizeof *ops && ops[op].name)
        log_event(LOG_DEBUG, "command refused", LOG_S("op", ops[op].name), LOG_E("status", r->status),
                  LOG_U("index", s->index));
}

static void answer(struct store *s, const struct request_id *id, struct slice result)
{
    if (s->events.result && !s->failed && !s->rollback)
        s->events.result(s->events.arg, *id, s->modseq, result);
}

static void execute(struct store *s, const Merlion__Command *c, bool is_refused)
{
    struct request_id id = {c->id->node, c->id->boot, c->id->seq};
    struct slice stored;
    Merlion__Result r = MERLION__RESULT__INIT;
    if (c->time_ms > s->st.time_ms)
        s->st.time_ms = c->time_ms;
    s->actor = c->actor;
    s->request = id;
    retry_told(s, c->told, c->n_told);
    switch (batch_request_find(s, &id, &stored)) {
    case REQUEST_REPEAT:
        answer(s, &id, stored);
        return;
    case REQUEST_STALE:
        op_refuse(&r, ERR_STALE, "the request is too old to tell whether it took effect");
        answer(s, &id, result_pack(s, &r));
        return;
    case REQUEST_NEW:
        break;
    }
    uint32_t audit_days = audit_command_begin(s, c);
    if (is_refused)
        op_refuse(&r, ERR_INVALID, "the command leads to a record that cannot be stored");
    else
        run(s, c, &r);
    audit_command_end(s, c, &r, audit_days);
    struct slice packed = result_pack(s, &r);
    batch_request_put(s, &id, c->id->answered, packed);
    answer(s, &id, packed);
}

/* Cached records are written after each command, so that a failure in writing them is this command's too. */
static void execute_trial(struct store *s, uint32_t at, const Merlion__Command *c, bool is_refused)
{
    size_t op = (size_t)c->op_case;
    s->trial->command.place = at;
    snprintf(s->trial->operation, sizeof s->trial->operation, "%s",
             known(s, op) ? ops[op].name + strlen("op_") : "unknown");
    execute(s, c, is_refused);
    batch_caches_flush(s);
    queue_caches_flush(s);
}

/* One packed command, at place `at` of the entry. */
static void apply_command(struct store *s, uint32_t at, struct slice packed, bool is_refused)
{
    ProtobufCAllocator allocator = {arena_allocate, arena_release, &s->command_arena};
    arena_reset(&s->command_arena);
    s->modseq = (s->index + s->modseq_offset) * ENTRY_COMMANDS_MAX + at;
    Merlion__Command *c = merlion__command__unpack(&allocator, packed.n, packed.p);
    if (c && s->st.format < STORE_FORMAT_EMAIL) { /* as earlier builds, which do not know them */
        c->guard = NULL;
        c->object = NULL;
    }
    /* It is committed, so every replica sees the same bytes and skips them alike; nobody waits under an id that cannot
     * be read. */
    if (!c || !c->id || c->id->seq == 0)
        log_event(LOG_ERROR, "command skipped: malformed", LOG_U("index", s->index), LOG_U("place", at));
    else if (s->trial)
        execute_trial(s, at, c, is_refused);
    else
        execute(s, c, is_refused);
}

struct applied {
    uint64_t index, term;
    uint32_t at;
    bool is_refused;
};

/* LMDB has no cheap savepoint, so the batch begins again. The events that do not wait for its commit have been sent. */
static void batch_repeat(struct store *s)
{
    const struct store_events events = s->events;
    struct applied a;
    batch_restart(s);
    s->events.result = NULL;
    s->events.body_referenced = NULL;
    s->events.judged = NULL;
    for (struct reader in = {.in = buf_slice(&s->applied)}; in.in.n > 0 && !s->failed;) {
        memcpy(&a, read_exact(&in, sizeof a).p, sizeof a);
        s->index = a.index;
        s->term = a.term;
        apply_command(s, a.at, read_bytes(&in, COMMAND_MAX), a.is_refused);
    }
    s->events = events;
}

/* Commands check their values first. If a check is missing and a key is impossible, all replicas find that at the same place. */
static void apply_or_refuse(struct store *s, uint32_t at, struct slice packed)
{
    apply_command(s, at, packed, false);
    const struct applied a = {s->index, s->term, at, s->rollback != NULL};
    if (a.is_refused) {
        log_event(LOG_ERROR, "command rolled back", LOG_S("table", s->rollback), LOG_U("index", a.index));
        batch_repeat(s);
        s->index = a.index;
        s->term = a.term;
        apply_command(s, at, packed, true);
    }
    buf_append(&s->applied, &a, sizeof a);
    buf_put_bytes(&s->applied, packed);
}

struct walk {
    struct store *s;
    uint32_t at;
};

static int walk_command(void *arg, struct slice command)
{
    struct walk *w = arg;
    if (!skip_listed(w->s, w->at))
        apply_or_refuse(w->s, w->at, command);
    w->at++;
    return w->s->failed;
}

static int advance(struct store *s, uint64_t index, uint64_t term)
{
    ENSURE(s->txn);
    if (s->failed)
        return s->failed;
    /* MODSEQ must stay below 2^63. */
    if (index >= (uint64_t)INT64_MAX / ENTRY_COMMANDS_MAX)
        return ERR_TOOBIG;
    s->index = index;
    s->term = term;
    return 0;
}

int store_apply(struct store *s, uint64_t index, uint64_t term, struct slice entry)
{
    if (index <= s->index)
        return s->failed;
    struct walk w = {.s = s};
    int rc = advance(s, index, term);
    if (rc == 0)
        rc = entry_each(entry, walk_command, &w);
    if (rc == ERR_PROTOCOL && w.at == 0 && skip_listed(s, 0)) /* the entry itself is malformed */
        rc = 0;
    if (rc && !s->failed)
        s->failed = rc; /* nothing of this batch may be committed */
    return rc;
}

int store_try(struct store *s, uint64_t index, uint64_t term, struct slice entry, struct store_trial *t)
{
    *t = (struct store_trial){.command = {index, term, 0}, .operation = "malformed entry", .running = true};
    s->trial = t;
    int rc = store_apply(s, index, term, entry);
    s->trial = NULL;
    t->running = false;
    return rc;
}

int store_dry_run(struct store *s, struct slice command, struct bytes **result_r)
{
    ProtobufCAllocator allocator = {arena_allocate, arena_release, &s->command_arena};
    const struct store_events events = s->events;
    const uint64_t users_changed_index = s->env->users_changed_index;
    Merlion__Result r = MERLION__RESULT__INIT;
    int rc = store_batch_begin(s);
    if (rc)
        return rc;
    const Merlion__Command *c = merlion__command__unpack(&allocator, command.n, command.p);
    ENSURE(c);
    s->events = (struct store_events){};
    s->modseq = (++s->index + s->modseq_offset) * ENTRY_COMMANDS_MAX;
    s->st.time_ms = c->time_ms > s->st.time_ms ? c->time_ms : s->st.time_ms;
    s->actor = c->actor;
    run(s, c, &r);
    rc = s->failed;
    *result_r = rc ? nullptr : bytes_copy(result_pack(s, &r));
    store_batch_abort(s);
    s->events = events;
    s->env->users_changed_index = users_changed_index;
    return rc;
}

int store_apply_nothing(struct store *s, uint64_t index, uint64_t term)
{
    return index <= s->index ? s->failed : advance(s, index, term);
}
