/* Email/set (RFC 8621 4.6). A change to an Email is planned and checked as a whole, and then carried out by IMAP's commands Append,
 * StoreFlags, Copy and Expunge, which can no longer fail. So quotas, legal hold, undelete and spam training apply as they do there.
 * Applier thread. */
#include "base/numbers.h"
#include "store/apply/email_state.h"
#include "store/apply/sending_allowance.h"
#include "store/binary.h"
#include "store/tables/email_keywords.h"

enum { STORE_FORMAT_HEAVY_EMAILS = 5 };

struct plan {
    const Merlion__EmailChange *change;
    const struct email_index *x;
    Merlion__Body *body; /* of an Email to create */
    uint64_t size;
    uint64_t handle;
    struct {
        struct mailbox *mailbox;
        uint32_t uid;
        bool stays;
    } copy[STORE_STEP]; /* those that the actor may read, by mailbox */
    size_t copy_n, leaving;
    struct mailbox *target[EMAIL_MAILBOXES_MAX]; /* those that it enters */
    size_t target_n;
    struct email_keywords keywords;
    char **names;     /* of keywords.names */
    uint32_t changed; /* flags that the change sets or clears; COPY_FLAGGED also stands for other keywords */
    size_t weight;
    struct buf *effects; /* pointers to Merlion__EmailEffect */
};

/* Of one Email, in messages as step_take counts them. It suffices to move an Email with EMAIL_KEYWORDS_MAX keywords from
 * EMAIL_MAILBOXES_MAX mailboxes into as many others, which it did not in earlier formats. */
static size_t weight_max(const struct store *s)
{
    return (size_t)STORE_STEP * (s->st.format >= STORE_FORMAT_HEAVY_EMAILS ? 25 : 4);
}

static struct uid_set one_uid(struct uid_range *range, uint32_t uid)
{
    *range = (struct uid_range){uid, uid};
    return (struct uid_set){.ranges = range, .n = 1};
}

/* ---- what there is ---- */

static void copy_load(struct store *s, struct plan *p, struct mailbox *m, const struct access *access, uint32_t uid)
{
    struct uid_range range;
    struct uid_set uids = one_uid(&range, uid);
    struct message_list list = {0};
    batch_messages(s, m, &uids, false, &list);
    if (email_whole(s, list.n == 1)) {
        struct store_message *msg = &list.at[0];
        if (access->own_seen)
            msg->flags = (msg->flags & ~(uint32_t)COPY_SEEN) | (seen_is(s, m, access, msg) ? COPY_SEEN : 0);
        email_keywords_merge(&p->keywords, msg, &m->r.keywords);
        p->weight += keyword_set_count(&msg->keywords) / STORE_STEP_KEYWORDS;
        p->size = msg->size;
        p->copy[p->copy_n].mailbox = m;
        p->copy[p->copy_n++].uid = uid;
    }
    message_list_close(&list);
}

/* 0, or ERR_NOSPACE: it has too many. */
static int copies_load(struct store *s, struct plan *p, uint64_t handle)
{
    struct key k, from;
    struct slice key, v, prefix = KEY_EMAIL(&k, p->x->account, ROW_EMAIL, handle, PART_COPY), next = prefix;
    struct access access;
    p->handle = handle;
    while (batch_seek(s, TABLE_EMAIL, next, &key, &v) && key_starts(key, prefix)) {
        uint64_t mailbox = key_email_number(key, 2), uid = key_email_number(key, 3);
        struct mailbox *m = batch_mailbox(s, mailbox);
        if (p->copy_n == STORE_STEP || ++p->weight > weight_max(s) || !email_whole(s, m != NULL))
            return ERR_NOSPACE;
        access_read(s, s->actor, m, &access);
        if (access.rights & STORE_RIGHT_READ)
            copy_load(s, p, m, &access, (uint32_t)uid);
        else
            uid = UINT32_MAX;
        next = KEY_EMAIL(&from, p->x->account, ROW_EMAIL, handle, PART_COPY, mailbox, uid + 1);
    }
    return 0;
}

static int existing_load(struct store *s, struct plan *p)
{
    struct table_cursor *hashes = batch_cursor(s, TABLE_HASH);
    int rc =
        hashes ? copies_load(s, p, email_id_parse(batch_emailid_scope(s, p->x), hashes, slice_str(p->change->id))) : 0;
    return rc ? rc : p->copy_n ? 0 : ERR_NOTFOUND;
}

static int new_load(struct store *s, struct plan *p)
{
    const Merlion__EmailChange *c = p->change;
    struct store_content content;
    const char *why;
    p->body = c->body;
    if (!p->body) {
        uint64_t id = c->blob.len == BODY_HASH_SIZE ? batch_email_find(s, slice_make(c->blob.data, c->blob.len)) : 0;
        if (!id || !batch_content_get(s, id, &content))
            return ERR_NOTFOUND;
        p->body = PROTO_NEW(&s->command_arena, Body, body);
        p->body->hash = c->blob;
        p->body->size = content.size;
    }
    if (c->destroy || body_check(s, p->body, &why))
        return ERR_INVALID;
    p->size = p->body->size;
    int rc = copies_load(
        s, p, email_handle_of(batch_email_id(s, p->body), s->st.time_ms < batch_numeric_until(s, p->x->account)));
    return p->copy_n ? ERR_EXISTS : rc;
}

/* ---- what is wanted ---- */

static int keywords_plan(struct store *s, struct plan *p)
{
    const Merlion__EmailChange *c = p->change;
    struct email_keywords *k = &p->keywords, was = *k;
    bool differ = false;
    if (c->n_add_keywords + c->n_remove_keywords > (size_t)2 * KEYWORDS_MAX)
        return ERR_TOOBIG;
    if (c->replace_keywords)
        *k = (struct email_keywords){.arena = was.arena};
    for (size_t i = 0; i < c->n_remove_keywords; i++)
        differ |= email_keywords_set(k, slice_str(c->remove_keywords[i]), false);
    for (size_t i = 0; i < c->n_add_keywords; i++) {
        if (!keyword_check(slice_str(c->add_keywords[i])))
            return ERR_PROTOCOL;
        differ |= email_keywords_set(k, slice_str(c->add_keywords[i]), true);
    }
    if (k->n > EMAIL_KEYWORDS_MAX && k->n > was.n)
        return ERR_TOOBIG;
    if (c->replace_keywords)
        differ = k->n != was.n;
    p->names = arena_alloc(&s->command_arena, (k->n + 1) * sizeof *p->names);
    for (unsigned i = 0; i < k->n; i++) {
        differ = differ || (c->replace_keywords && !slice_ieq(k->names[i], was.names[i]));
        p->names[i] = arena_str(&s->command_arena, k->names[i]);
    }
    p->changed = (k->flags ^ was.flags) | (differ ? COPY_FLAGGED : 0);
    return 0;
}

static int target_add(struct store *s, struct plan *p, uint64_t id)
{
    for (size_t i = 0; i < p->copy_n; i++)
        if (p->copy[i].mailbox->id == id)
            return 0;
    for (size_t i = 0; i < p->target_n; i++)
        if (p->target[i]->id == id)
            return 0;
    struct mailbox *m = batch_mailbox(s, id);
    const char *why;
    int rc = m && m->r.account == p->x->account && m->r.selectable ? mailbox_may(s, m, STORE_RIGHT_INSERT, &why)
                                                                   : ERR_NOTFOUND;
    if (rc)
        return rc == ERR_NOTFOUND ? ERR_INVALID : rc;
    p->target[p->target_n++] = m;
    return mailbox_full(m, 1) ? ERR_NOSPACE : 0;
}

static int mailboxes_plan(struct store *s, struct plan *p)
{
    const Merlion__EmailChange *c = p->change;
    size_t staying = 0;
    if (c->n_add_mailboxes > EMAIL_MAILBOXES_MAX || c->n_remove_mailboxes > STORE_STEP)
        return ERR_NOSPACE;
    for (size_t i = 0; i < p->copy_n; i++) {
        struct mailbox *m = p->copy[i].mailbox;
        p->copy[i].stays =
            !c->destroy && (u64_is_among(m->id, c->add_mailboxes, c->n_add_mailboxes) ||
                            !(c->replace_mailboxes || u64_is_among(m->id, c->remove_mailboxes, c->n_remove_mailboxes)));
        if (!p->copy[i].stays && (mailbox_rights(s, m) & MOVE_RIGHTS) != MOVE_RIGHTS)
            return ERR_DENIED;
        p->leaving += !p->copy[i].stays;
        staying += p->copy[i].stays && (i == 0 || p->copy[i - 1].mailbox != m);
    }
    int rc = 0;
    for (size_t i = 0; i < c->n_add_mailboxes && !c->destroy && rc == 0; i++)
        rc = target_add(s, p, c->add_mailboxes[i]);
    if (rc || c->destroy)
        return rc;
    return staying + p->target_n == 0                                   ? ERR_INVALID
           : p->target_n && staying + p->target_n > EMAIL_MAILBOXES_MAX ? ERR_NOSPACE
                                                                        : 0;
}

/* Every copy that stays, or may be the source of a new one, gets all keywords of the Email. None is lost with a copy that leaves. */
static bool is_flagged(const struct plan *p, size_t copy)
{
    return p->copy[copy].stays || p->target_n > 0;
}

static int keywords_reserve(struct store *s, struct plan *p, struct mailbox *m)
{
    struct keyword_set taken = {0}, slots = {0};
    uint32_t allowed = flags_allowed(mailbox_rights(s, m));
    if (p->changed & ~allowed)
        return ERR_DENIED;
    p->weight += p->keywords.n / STORE_STEP_KEYWORDS;
    if (p->weight > weight_max(s))
        return ERR_NOSPACE;
    return allowed & COPY_FLAGGED ? batch_keywords(s, m, p->names, p->keywords.n, &taken, &slots) : 0;
}

static const Merlion__EmailSnooze *snooze_of(const struct store *s, const Merlion__EmailChange *c)
{
    return s->st.format >= STORE_FORMAT_SNOOZE && !c->destroy ? c->snooze : NULL;
}

static int snooze_check(const struct store *s, const struct plan *p, const struct account *a)
{
    const Merlion__EmailSnooze *snooze = snooze_of(s, p->change);
    if (!snooze)
        return 0;
    if (s->actor && s->actor != a->id)
        return ERR_DENIED;
    bool is_there = u64_is_among(snooze->mailbox, p->change->add_mailboxes, p->change->n_add_mailboxes);
    for (size_t i = 0; i < p->copy_n; i++)
        is_there |= p->copy[i].stays && p->copy[i].mailbox->id == snooze->mailbox;
    return !snooze->until_ms || (snooze->until_ms > 0 && is_there && snooze->mailbox != a->r.inbox) ? 0 : ERR_CONFLICT;
}

static int plan_make(struct store *s, struct plan *p)
{
    const struct account *a = batch_account(s, p->x->account);
    const char *why;
    int rc = p->change->id[0] ? existing_load(s, p) : new_load(s, p);
    if (rc == 0)
        rc = keywords_plan(s, p);
    if (rc == 0)
        rc = mailboxes_plan(s, p);
    if (rc == 0)
        rc = snooze_check(s, p, a);
    size_t further = p->target_n > p->leaving ? p->target_n - p->leaving : 0; /* the others are moves */
    if (rc == 0 && further && !(p->body && further == 1 && sending_allows_save(s, p->target[0], p->size, 1)))
        rc = quota_check(s, a, further * p->size, further, &why);
    if (rc == 0 && further)
        rc = quota_hold_check(s, a, &why);
    for (size_t i = 0; i < p->copy_n && rc == 0; i++)
        rc = is_flagged(p, i) ? keywords_reserve(s, p, p->copy[i].mailbox) : 0;
    for (size_t i = 0; i < p->target_n && rc == 0; i++)
        rc = keywords_reserve(s, p, p->target[i]);
    p->weight += p->target_n;
    return rc;
}

/* ---- IMAP's commands ---- */

static Merlion__EmailEffect *effect_add(struct store *s, struct plan *p, Merlion__EmailEffect__Kind kind,
                                        uint64_t mailbox, uint32_t uid)
{
    Merlion__EmailEffect *e = PROTO_NEW(&s->command_arena, EmailEffect, email_effect);
    e->kind = kind;
    e->mailbox = mailbox;
    e->uid = uid;
    buf_append(p->effects, &e, sizeof(Merlion__EmailEffect *));
    return e;
}

static int command_run(struct store *s, op_function *op, Merlion__Command c)
{
    Merlion__Result r = MERLION__RESULT__INIT;
    op(s, &c, &r);
    return r.status;
}

static int append(struct store *s, struct plan *p, struct mailbox *to)
{
    Merlion__AppendMessage m = MERLION__APPEND_MESSAGE__INIT, *messages = &m;
    m.body = p->body;
    m.flags = p->keywords.flags;
    m.n_keywords = p->keywords.n;
    m.keywords = p->names;
    m.internal_ms = p->change->received_ms;
    Merlion__Append op = {.mailbox = to->id, .n_messages = 1, .messages = &messages};
    int rc = command_run(s, op_append, (Merlion__Command){.append = &op});
    effect_add(s, p, MERLION__EMAIL_EFFECT__KIND__SAVED, to->id, to->r.uidnext - 1);
    return rc;
}

static int store_flags(struct store *s, struct plan *p, size_t i)
{
    Merlion__UidRange range = {.first = p->copy[i].uid, .last = p->copy[i].uid}, *uids = &range;
    Merlion__StoreFlags op = {.mailbox = p->copy[i].mailbox->id,
                              .n_uids = 1,
                              .uids = &uids,
                              .mode = MERLION__STORE_FLAGS__MODE__REPLACE,
                              .flags = p->keywords.flags,
                              .n_keywords = p->keywords.n,
                              .keywords = p->names};
    if (!flags_allowed(mailbox_rights(s, p->copy[i].mailbox)))
        return 0;
    if (p->changed & COPY_SEEN)
        effect_add(s, p, op.flags & COPY_SEEN ? MERLION__EMAIL_EFFECT__KIND__READ : MERLION__EMAIL_EFFECT__KIND__UNREAD,
                   op.mailbox, range.first);
    return command_run(s, op_store_flags, (Merlion__Command){.store_flags = &op});
}

static int copy(struct store *s, struct plan *p, size_t i, struct mailbox *to, bool move)
{
    Merlion__UidRange range = {.first = p->copy[i].uid, .last = p->copy[i].uid}, *uids = &range;
    Merlion__Copy op = {.source = p->copy[i].mailbox->id, .n_uids = 1, .uids = &uids, .target = to->id, .move = move};
    int rc = command_run(s, op_copy, (Merlion__Command){.copy = &op});
    Merlion__EmailEffect *e = effect_add(
        s, p, move ? MERLION__EMAIL_EFFECT__KIND__MOVED : MERLION__EMAIL_EFFECT__KIND__COPIED, op.source, range.first);
    e->target = to->id;
    e->target_uid = to->r.uidnext - 1;
    return rc;
}

static int expunge(struct store *s, struct plan *p, size_t i)
{
    Merlion__UidRange range = {.first = p->copy[i].uid, .last = p->copy[i].uid}, *uids = &range;
    Merlion__Expunge op = {.mailbox = p->copy[i].mailbox->id, .n_uids = 1, .uids = &uids, .even_undeleted = true};
    effect_add(s, p, MERLION__EMAIL_EFFECT__KIND__EXPUNGED, op.mailbox, range.first);
    return command_run(s, op_expunge, (Merlion__Command){.expunge = &op});
}

static int plan_run(struct store *s, struct plan *p)
{
    size_t targets = p->target_n;
    int rc = 0;
    for (size_t i = 0; i < p->copy_n && rc == 0; i++)
        rc = is_flagged(p, i) ? store_flags(s, p, i) : 0;
    while (targets > p->leaving && rc == 0) {
        struct mailbox *to = p->target[--targets];
        rc = p->body ? append(s, p, to) : copy(s, p, 0, to, false);
    }
    for (size_t i = 0; i < p->copy_n && rc == 0; i++)
        if (!p->copy[i].stays)
            rc = targets > 0 ? copy(s, p, i, p->target[--targets], true) : expunge(s, p, i);
    return rc;
}

/* ---- the command ---- */

static void preview_put(struct store *s, const struct email_index *x, const Merlion__EmailPreview *p)
{
    struct key k;
    struct slice v;
    if (p->text.len > EMAIL_PREVIEW_MAX ||
        !batch_get(s, TABLE_EMAIL, KEY_EMAIL(&k, x->account, ROW_EMAIL, p->handle, PART_RECORD), &v))
        return;
    struct slice key = KEY_EMAIL(&k, x->account, ROW_EMAIL, p->handle, PART_PREVIEW);
    struct buf *b = batch_value(s);
    record_bytes_write(b, slice_make(p->text.data, p->text.len));
    if (!batch_get(s, TABLE_EMAIL, key, &v))
        batch_insert(s, TABLE_EMAIL, key, buf_slice(b));
}

int email_change_run(struct store *s, struct email_index *x, const Merlion__EmailChange *c, struct email_step *step)
{
    struct plan p = {.change = c, .x = x, .keywords.arena = &s->command_arena, .effects = &step->effects};
    const Merlion__EmailSnooze *snooze = snooze_of(s, c);
    int rc = plan_make(s, &p);
    if (rc == 0)
        rc = plan_run(s, &p);
    if (rc == 0 && snooze)
        snooze_set(s, x, p.handle, (struct snooze_record){.until_ms = snooze->until_ms, .mailbox = snooze->mailbox});
    step->weight += (p.weight ? p.weight : 1) + (c->n_add_keywords + c->n_remove_keywords) / EMAIL_KEYWORDS_MAX;
    return rc;
}

void email_step_end(struct store *s, struct email_step *step, Merlion__Result *r)
{
    r->n_effects = buf_len(&step->effects) / sizeof(Merlion__EmailEffect *);
    r->effects = arena_alloc(&s->command_arena, buf_len(&step->effects) + 1);
    struct slice effects = buf_slice(&step->effects);
    if (effects.p)
        memcpy(r->effects, effects.p, effects.n);
    buf_close(&step->effects);
}

static void changes_run(struct store *s, struct email_index *x, const Merlion__EmailSet *set, Merlion__Result *r)
{
    struct email_step step = {0};
    r->account_status = arena_alloc(&s->command_arena, (set->n_changes + 1) * sizeof *r->account_status);
    for (; r->n_account_status < set->n_changes && step.weight < s->step && !s->failed; r->n_account_status++)
        r->account_status[r->n_account_status] = email_change_run(s, x, set->changes[r->n_account_status], &step);
    r->next = r->n_account_status < set->n_changes;
    email_step_end(s, &step, r);
}

void op_email_set(struct store *s, const Merlion__Command *c, Merlion__Result *r)
{
    const Merlion__EmailSet *set = c->email_set;
    struct email_index *x = email_index_open(s, set->account, false);
    if (!x) {
        op_refuse(r, ERR_NOTFOUND, "no such account, or it has no index");
    } else if (x->r.work) {
        op_refuse(r, ERR_BUSY, "the index is not ready");
    } else if (set->n_changes > EMAIL_SET_MAX || set->n_previews > EMAIL_SET_MAX) {
        op_refuse(r, ERR_TOOBIG, "too many changes at once");
    } else {
        for (size_t i = 0; i < set->n_previews; i++)
            preview_put(s, x, set->previews[i]);
        changes_run(s, x, set, r);
        r->modseq = s->modseq;
    }
}
