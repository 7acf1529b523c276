#include "store/apply/state.h"

/* Mail taken over from another server, so that its clients notice nothing: a mailbox that never had mail becomes the one over
 * there, with its UIDVALIDITY, and messages keep their UIDs. That lasts until it gets the first mail of its own:
 *
 *   new ──MailboxOrigin──► keeps UIDs ──mail of its own──► UIDs of its own, far above the others'
 *   had mail ─────────────────────────────────────────────┘
 *
 * The other server may still give UIDs then, and clients may have seen them, so ours begin where it will never come to:
 * at the seconds since 2020, which also grow by more than a mailbox gets mail, should it be removed and taken over again.
 *
 * `next` says how far the other mailbox has been taken over, so nothing comes twice, however often the import is cut short
 * and run again. Flags and expunges follow those over there only while nobody else has changed the mailbox. */

enum { ORIGIN_GAP = 1 << 20, UIDL_MAX = 200, STORE_FORMAT_ORIGIN_BOUND = 6 };
static const uint32_t ORIGIN_UID_MAX = 0xf0000000; /* UIDs of its own are to follow */
static const int64_t ORIGIN_EPOCH_S = 1577836800;

static bool origin_get(struct store *s, const struct mailbox *m, struct store_origin *o)
{
    struct key k;
    struct slice v;
    *o = (struct store_origin){0};
    if (!batch_get(s, TABLE_ORIGIN, key_u64(&k, m->id), &v))
        return false;
    if (!record_origin_read(v, o))
        batch_fail(s, ERR_CORRUPT, "origin", 0);
    return true;
}

static void origin_put(struct store *s, const struct mailbox *m, const struct store_origin *o)
{
    struct key k;
    struct buf *b = batch_value(s);
    record_origin_write(b, o);
    batch_put(s, TABLE_ORIGIN, key_u64(&k, m->id), buf_slice(b));
}

/* A restored backup goes on far ahead of it. */
static bool keeps_uids(const struct mailbox *m, const struct store_origin *o)
{
    return o->keeps && m->r.uidnext == o->next;
}

void origin_leave(struct store *s, struct mailbox *m)
{
    struct store_origin o;
    if (!origin_get(s, m, &o) || !o.keeps)
        return;
    int64_t seconds = s->st.time_ms / 1000 - ORIGIN_EPOCH_S;
    /* Only a mirror's page can have set a higher one, and the gap would make it overflow. */
    bool has_room = m->r.uidnext <= ORIGIN_UID_MAX + 1 || s->st.format < STORE_FORMAT_ORIGIN_BOUND;
    if (keeps_uids(m, &o) && has_room) {
        m->r.uidnext += ORIGIN_GAP;
        if (seconds > m->r.uidnext && seconds < ORIGIN_UID_MAX)
            m->r.uidnext = (uint32_t)seconds;
        m->dirty = true;
    }
    o.keeps = false;
    origin_put(s, m, &o);
}

void origin_forget(struct store *s, struct mailbox *m)
{
    struct key k;
    struct store_origin o;
    if (!origin_get(s, m, &o))
        return;
    batch_del(s, TABLE_ORIGIN, key_u64(&k, m->id));
    if (o.uidls)
        chore_add(s, CHORE_EXPUNGED, m->id);
}

/* ---- POP3's names for messages ---- */

void origin_uidls_forget(struct store *s, const struct mailbox *m, const struct uid_set *uids)
{
    struct key k, found;
    struct slice key, v;
    struct store_origin o;
    if (!origin_get(s, m, &o) || !o.uidls)
        return;
    for (size_t i = 0; i < uids->n; i++)
        while (batch_seek(s, TABLE_UIDL, key_uid(&k, m->id, uids->ranges[i].first), &key, &v) &&
               get_be64(key.p) == m->id && get_be32(key.p + 8) <= uids->ranges[i].last) {
            memcpy(found.b, key.p, key.n);
            batch_del(s, TABLE_UIDL, slice_make(found.b, key.n));
        }
}

static bool uidl_valid(const char *uidl)
{
    size_t n = 0;
    while (uidl[n] > ' ' && uidl[n] < 0x7f)
        n++;
    return uidl[n] == '\0' && n <= UIDL_MAX;
}

static void uidl_put(struct store *s, const struct mailbox *m, uint32_t uid, const char *uidl)
{
    struct key k;
    struct buf *b = batch_value(s);
    record_bytes_write(b, slice_str(uidl));
    batch_insert(s, TABLE_UIDL, key_uid(&k, m->id, uid), buf_slice(b));
}

/* ---- what comes ---- */

int origin_append_check(struct store *s, const struct mailbox *m, const Merlion__Append *ap, struct store_origin *o,
                        const char **why_r)
{
    *why_r = "no import has begun";
    if (!origin_get(s, m, o) || o->uidvalidity != ap->origin)
        return ERR_CONFLICT;
    uint32_t next = o->next;
    for (size_t i = 0; i < ap->n_messages; i++) {
        const Merlion__AppendMessage *am = ap->messages[i];
        *why_r = "it has been taken over already";
        if (am->uid < next)
            return ERR_EXISTS;
        *why_r = "a UID that leaves no room for others, or no UIDL";
        if (am->uid > ORIGIN_UID_MAX || !uidl_valid(am->uidl))
            return ERR_INVALID;
        next = am->uid + 1;
    }
    return 0;
}

void origin_uid_begin(struct mailbox *m, const struct store_origin *o, const Merlion__AppendMessage *am)
{
    if (keeps_uids(m, o))
        m->r.uidnext = am->uid;
}

void origin_uid_end(struct store *s, const struct mailbox *m, struct store_origin *o, const Merlion__AppendMessage *am)
{
    o->next = am->uid + 1;
    if (am->uidl[0])
        uidl_put(s, m, m->r.uidnext - 1, am->uidl);
    o->uidls |= am->uidl[0] != '\0';
}

void origin_append_end(struct store *s, struct mailbox *m, struct store_origin *o, uint64_t modseq_was)
{
    if (o->modseq == modseq_was)
        o->modseq = m->r.highest_modseq;
    origin_put(s, m, o);
}

int origin_change_check(struct store *s, const struct mailbox *m, uint32_t origin)
{
    struct store_origin o;
    if (!origin)
        return 0;
    return origin_get(s, m, &o) && o.uidvalidity == origin && o.modseq == m->r.highest_modseq && keeps_uids(m, &o)
               ? 0
               : ERR_CONFLICT;
}

void origin_change_end(struct store *s, struct mailbox *m, uint32_t origin)
{
    struct store_origin o;
    if (!origin || !origin_get(s, m, &o) || o.modseq == m->r.highest_modseq)
        return;
    o.modseq = m->r.highest_modseq;
    origin_put(s, m, &o);
}

/* ---- MailboxOrigin ---- */

static void origin_begin(struct store *s, struct mailbox *m, uint32_t uidvalidity, struct store_origin *o)
{
    struct account *a = batch_account(s, m->r.account);
    bool uidls = o->uidls;
    if (m->r.uidnext > 1)
        origin_leave(s, m);
    *o = (struct store_origin){.uidvalidity = uidvalidity, .next = 1, .uidls = uidls};
    /* A lost history may have imported the same mailbox, and continued its UIDs. */
    bool renewed = s->st.format >= STORE_FORMAT_DURABLE && account_renewed(s, a);
    o->keeps = m->r.uidnext == 1 && uidvalidity <= ORIGIN_UID_MAX && !renewed;
    if (o->keeps && a->r.uidvalidity < uidvalidity) {
        a->r.uidvalidity = uidvalidity; /* mailboxes that are made later have others */
        a->dirty = true;
    }
    if (o->keeps)
        m->r.uidvalidity = uidvalidity;
    mailbox_touch(s, m);
    o->modseq = m->r.highest_modseq;
}

void op_mailbox_origin(struct store *s, const Merlion__Command *c, Merlion__Result *r)
{
    const Merlion__MailboxOrigin *from = c->mailbox_origin;
    struct mailbox *m = batch_mailbox(s, from->mailbox);
    struct store_origin o;
    if (!m || !m->r.selectable) {
        op_refuse(r, ERR_NOTFOUND, "no such mailbox");
        return;
    }
    if (from->uidvalidity == 0 || from->uidnext > ORIGIN_UID_MAX) {
        op_refuse(r, ERR_INVALID, "a UIDVALIDITY that is none, or a UIDNEXT that leaves no room for others");
        return;
    }
    if (!origin_get(s, m, &o) || o.uidvalidity != from->uidvalidity)
        origin_begin(s, m, from->uidvalidity, &o);
    if (from->uidnext > o.next) {
        if (keeps_uids(m, &o))
            m->r.uidnext = from->uidnext;
        m->dirty = m->changed = true;
        o.next = from->uidnext;
    }
    origin_put(s, m, &o);
    r->uidvalidity = m->r.uidvalidity;
    r->next = o.next;
}
