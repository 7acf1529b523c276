#include "node/mailbox/mailstore/email_write.h"

#include "node/transport/delivery/notes.h"

void email_write_begin(struct mailstore_write *w, struct pace *pace)
{
    uint64_t messages = w->index ? STORE_STEP : 0, made = 0;
    w->done = w->commands = 0;
    w->mismatch = w->interleaved = false;
    for (size_t i = 0; w->emails && i < w->emails->n_changes; i++) {
        const Merlion__EmailChange *c = w->emails->changes[i];
        messages += 1 + c->n_add_mailboxes / 2 + c->n_add_keywords / STORE_STEP_KEYWORDS;
        made += !c->id[0] || c->n_add_mailboxes > (c->replace_mailboxes ? 1 : c->n_remove_mailboxes);
    }
    if (w->w.kind == WRITE_COMMAND)
        pace_weigh(pace, messages, made);
}

static void *duplicate(struct arena *a, const void *p, size_t n)
{
    return memcpy(arena_alloc(a, n), p, n);
}

/* The changes that are left, or as many as a step can take. */
static Merlion__EmailSet *emails_pack(const struct mailstore_write *w, struct arena *a, Merlion__Body *body)
{
    Merlion__EmailSet *set = duplicate(a, w->emails, sizeof *set);
    set->n_changes = set->n_changes - w->done < STORE_STEP ? set->n_changes - w->done : STORE_STEP;
    if (set->n_changes == 0)
        return set;
    set->changes = duplicate(a, set->changes + w->done, set->n_changes * sizeof(Merlion__EmailChange *));
    if (body) {
        set->changes[0] = duplicate(a, set->changes[0], sizeof **set->changes);
        set->changes[0]->body = body;
    }
    return set;
}

static void op_pack(const struct mailstore_write *w, struct arena *a, Merlion__Body *body, Merlion__Command *c)
{
    if (w->index) {
        c->op_case = MERLION__COMMAND__OP_EMAIL_INDEX;
        merlion__email_index__init(c->email_index = arena_alloc(a, sizeof *c->email_index));
        c->email_index->account = w->index;
    } else if (w->emails) {
        c->op_case = MERLION__COMMAND__OP_EMAIL_SET;
        c->email_set = emails_pack(w, a, body);
    } else if (w->command) {
        Merlion__Command frame = *c;
        *c = *w->command;
        c->actor = frame.actor;
        c->guard = frame.guard;
        c->object = frame.object;
    } else if (w->order) {
        c->op_case = MERLION__COMMAND__OP_MAILBOX_ORDER;
        c->mailbox_order = duplicate(a, w->order, sizeof *w->order);
    } else {
        c->op_case = MERLION__COMMAND__OP_OBJECT_ONLY;
        merlion__object_only__init(c->object_only = arena_alloc(a, sizeof *c->object_only));
        if (c->object)
            c->object->body = body;
    }
}

int email_write_check(struct mailstore_write *w, bool is_last_part)
{
    w->needs_parts = w->submitted && !w->submitted->item && !is_last_part;
    return w->needs_parts ? ERR_TOOBIG : 0;
}

static bool has_more_parts(const struct mailstore_write *w, const Merlion__Deliver *d)
{
    return d->n_accounts > 0 && d->accounts[d->n_accounts - 1] != w->w.accounts[w->w.account_n - 1];
}

/* A delayed message stays in the queue until the last part of a long list. */
static void submitted_pack(const struct mailstore_write *w, struct arena *a, Merlion__Deliver *d)
{
    d->submitted = duplicate(a, w->submitted, sizeof *w->submitted);
    d->submitted->more = has_more_parts(w, d);
}

static void schedule_pack(const struct mailstore_write *w, struct arena *a, Merlion__Command *c)
{
    c->schedule = duplicate(a, w->schedule, sizeof *w->schedule);
    if (has_more_parts(w, c->deliver)) {
        c->schedule->progress = c->schedule->if_progress;
        c->schedule->finish = false;
    }
}

void email_write_pack(struct mailstore_write *w, struct arena *a, const struct command_body *bodies,
                      Merlion__Command *c)
{
    bool first = w->commands == 0;
    if (w->w.message_n)
        w->hash = *bodies[0].hash;
    if (w->guard) {
        c->guard = duplicate(a, w->guard, sizeof *w->guard);
        c->guard->check = first && w->guard->check;
    }
    if (w->object && first)
        c->object = duplicate(a, w->object, sizeof *w->object);
    if (w->submitted)
        submitted_pack(w, a, c->deliver);
    if (w->schedule)
        schedule_pack(w, a, c);
    if (w->w.kind == WRITE_COMMAND)
        op_pack(w, a, first && w->w.message_n ? command_body_pack(a, &bodies[0]) : NULL, c);
}

/* `mailctl trace` shows it as the IMAP command that does the same. */
static void effect_note(struct trace *t, const struct write *of, const Merlion__EmailEffect *e, struct slice summary)
{
    struct uid_range uid = {e->uid, e->uid}, target_uid = {e->target_uid, e->target_uid};
    struct write w = {.op.client = of->op.client,
                      .mailbox = e->mailbox,
                      .target = e->target,
                      .uids_r = {.ranges = &uid, .n = 1},
                      .uids_to_r = {.ranges = &target_uid, .n = 1},
                      .move = e->kind == MERLION__EMAIL_EFFECT__KIND__MOVED,
                      .flags = FLAG_SEEN,
                      .mode = e->kind == MERLION__EMAIL_EFFECT__KIND__READ ? STORE_ADD : STORE_REMOVE};
    w.uids = &w.uids_r;
    w.kind = e->target ? WRITE_COPY : e->kind == MERLION__EMAIL_EFFECT__KIND__EXPUNGED ? WRITE_EXPUNGE : WRITE_STORE;
    if (e->kind == MERLION__EMAIL_EFFECT__KIND__SAVED)
        notes_saved(t, &w, 0, summary);
    else
        notes_changed(t, &w, 0);
}

/* Of a message that was saved, for its Message-ID; empty if it is gone already. */
static struct slice summary_find(struct store_view *v, const Merlion__EmailEffect *e)
{
    struct store_message m;
    struct slice summary = {0};
    if (e->kind != MERLION__EMAIL_EFFECT__KIND__SAVED || store_message_get(v, e->mailbox, e->uid, &m) != 0)
        return summary;
    CRASH_MESSAGE(.content = m.email_id);
    if (!crash_message_is_blocked())
        (void)store_summary(v, m.email_id, &summary);
    return summary;
}

static void effects_note(const struct mailstore_write *w, struct services *s, const Merlion__Result *r)
{
    AUTO_VIEW v = nullptr;
    if (r->n_effects == 0 || store_view_open(s->store, &v))
        return;
    for (size_t i = 0; i < r->n_effects; i++)
        effect_note(s->trace, &w->w, r->effects[i], summary_find(v, r->effects[i]));
}

bool email_write_applied(struct mailstore_write *w, struct services *s, const Merlion__Result *r)
{
    w->mismatch = r->mismatch;
    if (w->commands == 0) {
        w->before = r->guard_before;
        w->object_id = r->object;
    } else if (r->guard_before != w->after) {
        w->interleaved = true;
    }
    w->after = r->guard_after;
    if (r->status)
        return false;
    w->commands++;
    if (w->w.kind != WRITE_COMMAND || w->index || !w->emails)
        return w->index && r->next;
    for (size_t i = 0; i < r->n_account_status && w->done < w->emails->n_changes; i++)
        w->statuses[w->done++] = r->account_status[i];
    effects_note(w, s, r);
    return w->done < w->emails->n_changes;
}
