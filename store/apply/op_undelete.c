#include "store/apply/state.h"
#include "store/apply/mirror_state.h"
#include "store/safe_defaults.h"

/* Expunged messages become messages again (kept.c). Their references to bodies are what they were. */

enum { FLAG_BIT_DELETED = 8 }; /* protocol/backend.h enum message_flag */

static bool kept_get(struct store *s, struct slice key, struct kept_record *r)
{
    struct slice v;
    if (!batch_get(s, TABLE_KEPT, key, &v))
        return false;
    if (!record_kept_read(arena_copy(&s->command_arena, v), r))
        batch_fail(s, ERR_CORRUPT, "kept", 0);
    return !s->failed;
}

static struct slice key_of(struct key *k, const struct account *a, const Merlion__Kept *which)
{
    return key_kept(k, a->r.inbox, which->modseq, which->uid);
}

/* Where it was, whatever that is called now; else a mailbox of the name that it had. */
static struct mailbox *home_of(struct store *s, struct account *a, const char *wanted, const struct kept_record *r)
{
    Merlion__Place place = MERLION__PLACE__INIT;
    struct mailbox *m = wanted[0] ? NULL : batch_mailbox(s, r->mailbox);
    if (m && m->r.account == a->id && m->r.selectable)
        return m;
    place.mailbox = wanted[0] ? (char *)(uintptr_t)wanted : arena_str(&s->command_arena, r->name);
    place.use = wanted[0] ? 0 : r->use;
    return mailbox_place(s, a, &place);
}

static int mark_set(struct store *s, struct slice key, struct kept_record *r, uint64_t purge)
{
    struct buf *b = batch_value(s);
    r->purge = purge;
    record_kept_write(b, r);
    batch_put(s, TABLE_KEPT, key, buf_slice(b));
    return 0;
}

static int message_back(struct store *s, struct account *a, const Merlion__Undelete *u, const Merlion__Kept *which,
                        uint32_t *uid_r, uint64_t *mailbox_r)
{
    struct key k;
    struct kept_record r;
    struct store_content c;
    if (!kept_get(s, key_of(&k, a, which), &r))
        return ERR_NOTFOUND;
    if (r.purge != (u->mark ? 0 : u->purge))
        return ERR_DENIED;
    if (u->mark || (r.purge && r.reason != KEPT_PURGED))
        return mark_set(s, key_of(&k, a, which), &r, u->mark ? u->purge : 0);
    struct mailbox *m = home_of(s, a, u->mailbox, &r);
    if (mailbox_full(m, 1))
        return ERR_TOOBIG;
    if (!batch_content_get(s, r.email_id, &c))
        return ERR_CORRUPT;
    /* A row from before format 3 has no numeric_id, but its message was saved before it was deleted. */
    bool numeric_id = r.numeric_id || r.time_ms < batch_numeric_until(s, a->id);
    struct store_message msg = {.flags = r.flags & ~(uint32_t)FLAG_BIT_DELETED,
                                .keywords = batch_keywords_packed(s, m, r.keywords),
                                .internal_ms = r.internal_ms,
                                .save_ms = s->st.time_ms,
                                .size = r.size,
                                .email_id = r.email_id,
                                .hash = c.hash,
                                .numeric_id = numeric_id};
    origin_leave(s, m);
    batch_message_add(s, m, &msg);
    batch_uids_given(s, m, msg.uid);
    account_move(s, m, msg.size, 1, true);
    *uid_r = msg.uid;
    *mailbox_r = m->id;
    kept_del(s, a, key_of(&k, a, which), &r);
    return 0;
}

static int undelete_check(struct store *s, const Merlion__Undelete *u, struct account *a, const char **why_r)
{
    struct key k;
    struct kept_record r;
    struct slice name;
    uint64_t bytes = 0;
    *why_r = "no such account";
    if (!a)
        return ERR_NOTFOUND;
    *why_r = "more messages than one step may touch";
    if (u->n_kept > s->step)
        return ERR_TOOBIG;
    *why_r = "not a mailbox name";
    if (u->mailbox[0] && !mailbox_name_check(&s->command_arena, s->st.format, slice_str(u->mailbox), &name))
        return ERR_INVALID;
    size_t n = u->mark ? 0 : u->n_kept;
    for (size_t i = 0; i < u->n_kept && !u->mark; i++) {
        if (!kept_get(s, key_of(&k, a, u->kept[i]), &r))
            continue;
        bool stays = r.purge != u->purge || (r.purge && r.reason != KEPT_PURGED);
        bytes += stays ? 0 : r.size;
        n -= stays;
    }
    return n == 0 && u->n_kept > 0 ? 0 : quota_check(s, a, bytes, n, why_r);
}

void op_undelete(struct store *s, const Merlion__Command *c, Merlion__Result *r)
{
    Merlion__Undelete *u = c->undelete;
    if (s->st.format < STORE_FORMAT_SAFE_DEFAULTS) {
        u->purge = 0;
        u->mark = false;
    }
    struct account *a = batch_account(s, u->account);
    uint64_t made = s->st.next_mailbox;
    const char *why;
    int rc = undelete_check(s, u, a, &why);
    if (rc) {
        op_refuse(r, rc, why);
        return;
    }
    r->account_status = arena_alloc(&s->command_arena, (u->n_kept + 1) * sizeof *r->account_status);
    r->account_uid = arena_alloc(&s->command_arena, (u->n_kept + 1) * sizeof *r->account_uid);
    r->account_mailbox = arena_alloc(&s->command_arena, (u->n_kept + 1) * sizeof *r->account_mailbox);
    for (size_t i = 0; i < u->n_kept && !s->failed; i++)
        r->account_status[r->n_account_status++] =
            message_back(s, a, u, u->kept[i], &r->account_uid[i], &r->account_mailbox[i]);
    kept_edit_record(s, a);
    r->n_account_uid = r->n_account_mailbox = r->n_account_status;
    r->id = s->st.next_mailbox > made ? made : 0;
    r->modseq = s->modseq;
}
