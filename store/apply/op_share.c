#include "base/order.h"
#include "store/apply/rename_state.h"
#include "store/apply/revocation_state.h"

#include <stdio.h>
#include <stdlib.h>

/* Share, an operator's; and SetRights, SETACL and DELETEACL of RFC 4314. */

/* Sessions that have one of the mailboxes open look again, and the members in `to` hear of the names. Of more than a step the
 * others do when something changes there: what they ask for is refused all the same. */
static void readers_wake(struct store *s, uint64_t account, const uint64_t *to, size_t to_n)
{
    struct key k;
    struct slice key, v;
    struct name_record n;
    uint64_t *ids = arena_alloc(&s->command_arena, s->step * sizeof *ids);
    unsigned found = 0;
    for (bool has = batch_seek(s, TABLE_NAME, key_u64(&k, account), &key, &v);
         has && get_be64(key.p) == account && found < s->step; has = batch_next(s, TABLE_NAME, &key, &v))
        if (record_name_read(v, &n) && n.mailbox)
            ids[found++] = n.mailbox;
    if (found == s->step)
        news_many(s, account, to, to_n);
    while (found > 0) {
        struct mailbox *m = batch_mailbox(s, ids[--found]);
        if (!m)
            continue;
        m->changed = true;
        news_rights(s, m, to, to_n);
    }
}

static unsigned count(struct store *s, enum table t, uint64_t account)
{
    struct key k;
    struct slice key, v;
    unsigned n = 0;
    for (bool has = batch_seek(s, t, key_u64(&k, account), &key, &v); has && get_be64(key.p) == account;
         has = batch_next(s, t, &key, &v))
        n++;
    return n;
}

/* 0: there is room for another one, behind so many that the command brings. */
static int room_check(struct store *s, uint64_t account, uint64_t member, unsigned before, const char **why_r)
{
    *why_r = "the account has as many members as one may have";
    if (count(s, TABLE_SHARE, account) + before >= STORE_SHARES_MAX)
        return ERR_TOOBIG;
    *why_r = "as many accounts are shared with that user as may be";
    return count(s, TABLE_SHARED, member) >= STORE_SHARES_MAX ? ERR_TOOBIG : 0;
}

static struct account *user_named(struct store *s, const char *given)
{
    struct slice address;
    if (!address_check(&s->command_arena, slice_str(given), &address))
        return NULL;
    return s->actor ? batch_account_find(s, address) : batch_account_find_any(s, address);
}

enum { MEMBERS_AT_ONCE = 100 };

/* new: members that come with the command so far. */
static int member_check(struct store *s, const Merlion__Share *c, const struct account *a, const char *given,
                        unsigned *new, uint64_t *member_r, const char **why_r)
{
    struct share_record share;
    const struct account *member = user_named(s, given);
    if (!member) {
        size_t n = strlen(given) + 40;
        char *why = arena_alloc(&s->command_arena, n);
        snprintf(why, n, "no such user to share with: %s", given);
        *why_r = why;
        return ERR_NOTFOUND;
    }
    *why_r = "that is the same user";
    if (member == a)
        return ERR_INVALID;
    *member_r = member->id;
    bool is = share_get(s, a->id, member->id, &share);
    *why_r = "the user is no member";
    if (c->end)
        return is ? 0 : ERR_NOTFOUND;
    return is ? 0 : room_check(s, a->id, member->id, (*new)++, why_r);
}

static int share_check(struct store *s, const Merlion__Share *c, struct account **a_r, uint64_t *members,
                       const char **why_r)
{
    int rc = 0;
    unsigned new = 0;
    *why_r = "no such user whose mailboxes could be shared";
    *a_r = user_named(s, c->address);
    if (!*a_r)
        return ERR_NOTFOUND;
    *why_r = "1 to 100 members at once";
    if (c->n_members > MEMBERS_AT_ONCE || (c->n_members == 0 && !c->end))
        return ERR_INVALID;
    *why_r = "unknown rights";
    if (!c->end && (!(c->rights & STORE_RIGHT_LOOKUP) || c->rights & ~(uint32_t)STORE_RIGHTS_ALL))
        return ERR_INVALID;
    for (size_t i = 0; i < c->n_members && rc == 0; i++)
        rc = member_check(s, c, *a_r, c->members[i], &new, &members[i], why_r);
    return rc;
}

static void share_set(struct store *s, const Merlion__Share *c, uint64_t account, uint64_t member)
{
    struct share_record share;
    if (!share_get(s, account, member, &share))
        share.id = s->st.next_mailbox++;
    if (!share.rights)
        share.since = s->modseq;
    share.rights = c->rights;
    share.send_as = c->send_as;
    share.common_seen = c->common_seen;
    share.refused = false;
    share_put(s, account, member, &share);
}

/* Removes all but the allowed rights from the members' entries in the ACLs of the account's mailboxes. The entries stay,
 * so a mailbox that the owner hid from a member stays hidden. The records of an account total at most a megabyte. */
static void acls_limit(struct store *s, uint64_t account, uint64_t *members, size_t n, uint32_t allowed)
{
    struct key k;
    struct slice key, v, rest;
    struct mailbox_right r;
    qsort(members, n, sizeof *members, order_u64);
    for (uint64_t mailbox = 0;
         batch_seek(s, TABLE_RIGHTS, key_pair(&k, account, mailbox + 1), &key, &v) && get_be64(key.p) == account;) {
        struct buf *b = batch_value(s);
        bool changed = false;
        mailbox = get_be64(key.p + 8);
        record_rights_write(b);
        for (bool valid = record_rights_read(v, &rest); valid && record_right_next(&rest, &r);) {
            if (r.rights & ~allowed && bsearch(&r.member, members, n, sizeof *members, order_u64)) {
                r.rights &= allowed;
                changed = true;
            }
            record_right_add(b, &r);
        }
        if (changed)
            extra_put(s, account, TABLE_RIGHTS, key_pair(&k, account, mailbox), b);
    }
}

/* Is the member to hear of each name? Who has seen the mailboxes sees no others from now on, and who has rights of his own in
 * some is told to look anew: one that was kept from him is nothing to tell. */
static bool hears_names(struct store *s, const Merlion__Share *sh, uint64_t account, uint64_t member)
{
    struct share_record was;
    bool has = share_get(s, account, member, &was);
    if (!sh->end && was.rights & STORE_RIGHT_LOOKUP)
        return false;
    if (!has || !(share_has_readers(s, was.id) || share_has_rights(s, account, member, was.id)))
        return true;
    news_many(s, account, &member, 1);
    return false;
}

/* Call it before the member gets what the command says. */
static void share_revoke(struct store *s, const Merlion__Share *sh, uint64_t account, uint64_t member)
{
    struct share_record was;
    const struct account *m = batch_account(s, member);
    const bool has = share_get(s, account, member, &was);
    if (!m)
        return;
    revocation_record(s, owner_account(account),
                      has && was.rights ? grant_digest_of_share(m->r.address, was.rights, was.send_as) : 0,
                      sh->end ? 0 : grant_digest_of_share(m->r.address, sh->rights, sh->send_as));
    if (has && (sh->end || was.rights & ~sh->rights))
        revocation_record(s, owner_account(account), grant_digest_to("acl", m->r.address, 0), 0);
}

static void shares_revoke(struct store *s, const Merlion__Share *sh, uint64_t account)
{
    struct key k;
    struct slice key, v;
    for (uint64_t member = 0;
         batch_seek(s, TABLE_SHARE, key_pair(&k, account, member + 1), &key, &v) && get_be64(key.p) == account;) {
        member = get_be64(key.p + 8);
        share_revoke(s, sh, account, member);
    }
}

void shares_grants(struct store *s, uint64_t account, struct buf *digests)
{
    struct key k;
    struct slice key, v;
    struct share_record share;
    for (uint64_t member = 0, n = 0;
         n < REVOCATIONS_MAX / 2 && batch_seek(s, TABLE_SHARE, key_pair(&k, account, member + 1), &key, &v) &&
         get_be64(key.p) == account;
         n++) {
        member = get_be64(key.p + 8);
        const struct account *m = batch_account(s, member);
        if (m && share_get(s, account, member, &share) && share.rights)
            buf_put_u64(digests, grant_digest_of_share(m->r.address, share.rights, share.send_as));
    }
    for (uint64_t owner = 0, n = 0;
         n < REVOCATIONS_MAX / 4 && batch_seek(s, TABLE_SHARED, key_pair(&k, account, owner + 1), &key, &v) &&
         get_be64(key.p) == account;
         n++) {
        owner = get_be64(key.p + 8);
        const struct account *o = batch_account(s, owner);
        if (o)
            buf_put_u64(digests, grant_digest_of_referrer(o->r.address));
    }
}

void op_share(struct store *s, const Merlion__Command *c, Merlion__Result *r)
{
    const Merlion__Share *sh = c->share;
    uint64_t members[MEMBERS_AT_ONCE], hear[MEMBERS_AT_ONCE];
    size_t hear_n = 0;
    struct account *a;
    const char *why;
    int rc = share_check(s, sh, &a, members, &why);
    if (rc) {
        op_refuse(r, rc, why);
        return;
    }
    for (size_t i = 0; i < sh->n_members; i++) {
        if (hears_names(s, sh, a->id, members[i]))
            hear[hear_n++] = members[i];
        share_revoke(s, sh, a->id, members[i]);
        if (sh->end)
            share_end(s, a->id, members[i]);
        else
            share_set(s, sh, a->id, members[i]);
    }
    if (sh->n_members == 0) {
        shares_revoke(s, sh, a->id);
        members_end(s, a->id);
    }
    if (!sh->end && !(sh->rights & STORE_RIGHT_WRITE) && s->st.format >= STORE_FORMAT_DURABLE) /* read-only */
        acls_limit(s, a->id, members, sh->n_members, sh->rights);
    readers_wake(s, a->id, hear, hear_n);
    r->id = a->id;
}

/* ---- one mailbox ---- */

static bool same_domain(struct store *s, const struct account *a, const struct account *b)
{
    return slice_eq(address_domain(address_renamed(s, a->r.address)), address_domain(address_renamed(s, b->r.address)));
}

static uint32_t rights_changed(const Merlion__SetRights *c, uint32_t now)
{
    if (c->mode == MERLION__STORE_FLAGS__MODE__ADD)
        return now | c->rights;
    return c->mode == MERLION__STORE_FLAGS__MODE__REMOVE ? now & ~c->rights : c->rights;
}

/* Anybody may have fewer rights, if he wants so. */
static bool gives_up(struct store *s, const Merlion__SetRights *c, const struct mailbox *m)
{
    const struct account *member = s->actor ? user_named(s, c->member) : NULL;
    uint32_t now = mailbox_rights(s, m), left = rights_changed(c, now);
    return member && member->id == s->actor && left != now && !(left & ~now);
}

/* 0: the actor may give such rights to others, and they want to have some. */
static int giving_check(struct store *s, const struct access *now, uint32_t rights, const char **why_r)
{
    struct slice v, text;
    *why_r = "that user wants nothing of this account";
    if (now->share.refused)
        return ERR_DENIED;
    *why_r = "users share nothing by themselves here";
    bool no = s->actor && batch_get(s, TABLE_SETTING, SLICE_LITERAL(SHARING_SETTING), &v) &&
              record_bytes_read(v, &text) && slice_eq(text, SLICE_LITERAL("no"));
    return no && rights & ~now->rights ? ERR_DENIED : 0;
}

static int rights_check(struct store *s, const Merlion__SetRights *c, struct mailbox **m_r, struct account **member_r,
                        struct access *now, const char **why_r)
{
    *why_r = "no such mailbox";
    *m_r = batch_mailbox(s, c->mailbox);
    if (!*m_r)
        return ERR_NOTFOUND;
    int rc = mailbox_may(s, *m_r, gives_up(s, c, *m_r) ? 0 : STORE_RIGHT_ADMIN, why_r);
    if (rc)
        return rc;
    *why_r = "unknown rights";
    if (c->rights & ~(uint32_t)STORE_RIGHTS_ALL || c->mode < MERLION__STORE_FLAGS__MODE__REPLACE ||
        c->mode > MERLION__STORE_FLAGS__MODE__REMOVE)
        return ERR_INVALID;
    /* Whom other domains have is nothing that a client may find out here. */
    *why_r = "rights are for users of the same domain, and for members";
    const struct account *owner = batch_account(s, (*m_r)->r.account);
    *member_r = user_named(s, c->member);
    if (*member_r && *member_r != owner)
        access_read(s, (*member_r)->id, *m_r, now);
    if (!*member_r || (!now->share.id && !same_domain(s, owner, *member_r)))
        return ERR_CONFLICT;
    *why_r = "an owner has all rights";
    if (*member_r == owner)
        return ERR_EXISTS;
    uint32_t rights = rights_changed(c, now->rights);
    rc = giving_check(s, now, rights, why_r);
    if (rc)
        return rc;
    *why_r = "more annotations and rights than an account may have";
    if ((rights || now->share.rights) && !now->single && !extra_room(owner, RIGHT_OCTETS))
        return ERR_QUOTA;
    return now->share.id ? 0 : room_check(s, owner->id, (*member_r)->id, 0, why_r);
}

static void member_rights_set(struct store *s, const struct mailbox *m, uint64_t member, const struct access *now,
                              uint32_t rights)
{
    const struct mailbox_right r = {
        .member = member, .share = now->share.id, .since = now->rights ? now->since : s->modseq, .rights = rights};
    bool says = rights || now->share.rights;
    if (!now->rights || !says) /* he begins here, or ends */
        reader_clear(s, now->share.id, m->id);
    right_put(s, m, member, says ? &r : NULL);
}

/* Who gives up one mailbox that a colleague shares with him unasked gives up all of them, and those to come: else the other
 * could go on for ever. */
static void share_refuse(struct store *s, uint64_t account, uint64_t member)
{
    share_end(s, account, member);
    share_put(s, account, member,
              &(struct share_record){.id = s->st.next_mailbox++, .since = s->modseq, .refused = true});
    news_many(s, account, &member, 1);
    readers_wake(s, account, NULL, 0);
}

void op_set_rights(struct store *s, const Merlion__Command *c, Merlion__Result *r)
{
    struct access now = {0};
    struct mailbox *m;
    struct account *member;
    const char *why;
    int rc = rights_check(s, c->set_rights, &m, &member, &now, &why);
    if (rc) {
        op_refuse(r, rc, why);
        return;
    }
    uint32_t rights = rights_changed(c->set_rights, now.rights);
    if (!now.share.id && !rights)
        return;
    if (!now.share.id) {
        now.share = (struct share_record){.id = s->st.next_mailbox++, .since = s->modseq};
        share_put(s, m->r.account, member->id, &now.share);
    }
    m->changed = true;
    if (now.single && now.rights & ~rights)
        revocation_record(s, owner_account(m->r.account), grant_digest_to("acl", member->r.address, 0), 0);
    if (!rights && !now.share.rights && member->id == s->actor) {
        share_refuse(s, m->r.account, member->id);
        return;
    }
    member_rights_set(s, m, member->id, &now, rights);
    if (!rights && !now.share.rights && !share_has_rights(s, m->r.account, member->id, now.share.id))
        share_end(s, m->r.account, member->id);
    if ((now.rights ^ rights) & STORE_RIGHT_LOOKUP)
        news_rights(s, m, &member->id, 1);
}
