/* Account part: the rights that the account has given and received, and each member's own \Seen. */
#include "store/account/part.h"
#include "store/account/sections.h"
#include "store/account/stream.h"
#include "store/apply/state.h"
#include "store/attributes.h"
#include "store/check/scrub.h"
#include "store/revocations.h"

static void check(struct scrub *c)
{
    scrub_shares(c);
    scrub_expect(c, c->count[TABLE_READER] == c->readers, "reader without share", 0);
    scrub_expect(c, c->count[TABLE_RIGHTS] == c->rights, "rights without mailbox", 0);
}

static void drop(struct store *s, struct account *a)
{
    members_end(s, a->id);
}

/* To its members, the account's mailboxes have other names now. */
static size_t renamed(struct store *s, struct account *a, struct slice)
{
    return members_notify(s, a->id);
}

/* ---- the stream has the rights in both directions, but not the members' own \Seen ---- */

struct grant {
    struct account_ref owner, member;
    struct slice mailbox; /* empty in a share */
    uint32_t rights;
    bool send_as, common_seen;
    struct slice secured; /* when the credentials of the owner were last revoked, as by `user secure` */
};
#define G struct grant
static const struct field grant_fields[] = {
    ACCOUNT_REF(G, owner), ACCOUNT_REF(G, member), TEXT(G, mailbox), U32(G, rights),
    BOOL(G, send_as),      BOOL(G, common_seen),   TEXT(G, secured), FIELDS_END};
static const struct stream_type share_type = {"shares.share", grant_fields};
static const struct stream_type given_type = {"shares.given", grant_fields}; /* in one of the account's mailboxes */
static const struct stream_type received_type = {"shares.received", grant_fields}; /* in another account's */

struct slice stream_secured_get(struct store_view *v, uint64_t account)
{
    struct slice value;
    store_attribute_get(v, owner_account(account), SLICE_LITERAL("credentials.revoked"), &value);
    return value;
}

static bool grant_dump(struct account_dump *d, const struct stream_type *type, const struct store_sharing *s,
                       struct slice mailbox)
{
    char text[2][IDENTITY_TEXT_SIZE];
    struct store_account owner;
    struct store_account member;
    if (store_account_get(d->view, s->account, &owner) || store_account_get(d->view, s->member_id, &member))
        return true;
    const struct grant g = {account_ref_make(d->view, &owner, text[0]),
                            account_ref_make(d->view, &member, text[1]),
                            mailbox,
                            s->rights,
                            s->send_as,
                            s->common_seen,
                            stream_secured_get(d->view, owner.id)};
    return dump_record(d, type, &g);
}

struct acl_walk {
    struct account_dump *dump;
    struct slice mailbox;
};

static bool acl_entry_dump(void *arg, const struct store_sharing *s)
{
    struct acl_walk *w = arg;
    bool is_given = s->account == w->dump->account->id;
    if (!s->apart || (!is_given && s->member_id != w->dump->account->id))
        return true;
    return grant_dump(w->dump, is_given ? &given_type : &received_type, s, w->mailbox);
}

static bool acl_dump(void *arg, const struct store_mailbox *m)
{
    struct account_dump *d = arg;
    if (m->id)
        store_member_rights_each(d->view, m->account, m->id, acl_entry_dump, &(struct acl_walk){d, m->name});
    return d->status == 0;
}

static bool share_dump(void *arg, struct slice, const struct store_sharing *s)
{
    struct account_dump *d = arg;
    if (grant_dump(d, &share_type, s, SLICE_LITERAL("")) && !d->skipped && s->member_id == d->account->id)
        store_mailbox_each(d->view, s->account, acl_dump, d);
    return d->status == 0;
}

static void dump(struct account_dump *d)
{
    store_share_each(d->view, d->account->id, NULL, share_dump, d);
}

static void dump_mailbox(struct account_dump *d)
{
    acl_dump(d, d->mailbox);
}

/* A right that can no longer be given does not stop the others. */
static int grant_commit(struct account_load *l, const Merlion__Command *c)
{
    int rc = load_commit(l, c, NULL);
    return rc == ERR_NOTFOUND || rc == ERR_CONFLICT || rc == ERR_INVALID || rc == ERR_TOOBIG || rc == ERR_DENIED ? 0
                                                                                                                 : rc;
}

static int share_load(struct account_load *l, const struct grant *g)
{
    Merlion__Share op = MERLION__SHARE__INIT;
    struct store_account owner;
    struct store_account member;
    if (account_ref_find(l->view, &g->owner, &owner) || account_ref_find(l->view, &g->member, &member))
        return STREAM_SKIP;
    const bool is_owner = owner.id == l->account;
    if (load_is_revoked(l, owner.id, grant_digest_of_share(member.address, g->rights, g->send_as),
                        is_owner ? "the share with" : "the share of", is_owner ? member.address : owner.address))
        return STREAM_SKIP;
    op.address = arena_str(&l->arena, owner.address);
    op.members = &(char *){arena_str(&l->arena, member.address)};
    op.n_members = 1;
    op.rights = g->rights;
    op.send_as = g->send_as;
    op.common_seen = g->common_seen;
    return g->rights ? grant_commit(l, LOAD_COMMAND(SHARE, share, &op)) : 0;
}

/* In an account that has been secured, a thief may have made the entry, so it can only take rights away. The same holds for a member
 * from whom the owner has taken rights. */
static int acl_entry_load(struct account_load *l, const struct grant *g, uint64_t owner, uint64_t mailbox)
{
    Merlion__SetRights op = MERLION__SET_RIGHTS__INIT;
    struct store_account member;
    if (account_ref_find(l->view, &g->member, &member))
        return 0;
    const bool secured_since =
        stream_is_secured_since(l->view, owner, g->secured) ||
        load_is_revoked(l, owner, grant_digest_to("acl", member.address, 0), "rights in the mailbox", g->mailbox);
    op.mailbox = mailbox;
    op.member = arena_str(&l->arena, member.address);
    op.mode = secured_since ? MERLION__STORE_FLAGS__MODE__REMOVE : MERLION__STORE_FLAGS__MODE__REPLACE;
    op.rights = secured_since ? STORE_RIGHTS_ALL & ~g->rights : g->rights;
    return grant_commit(l, LOAD_COMMAND(SET_RIGHTS, set_rights, &op));
}

bool stream_is_secured_since(struct store_view *v, uint64_t account, struct slice secured)
{
    struct slice now = stream_secured_get(v, account);
    return now.n > 0 && !slice_eq(now, secured);
}

static int received_load(struct account_load *l, const struct grant *g)
{
    struct store_account owner;
    struct store_mailbox m;
    if (account_ref_find(l->view, &g->owner, &owner) || store_mailbox_find(l->view, owner.id, g->mailbox, &m))
        return 0;
    return acl_entry_load(l, g, owner.id, m.id);
}

static int load(struct account_load *l, struct stream_record record)
{
    struct grant g;
    if (!load_view(l))
        return ERR_UNAVAILABLE;
    if (stream_record_read(record, &share_type, &g))
        return l->is_new ? share_load(l, &g) : STREAM_SKIP;
    if (stream_record_read(record, &received_type, &g))
        return l->is_new ? received_load(l, &g) : 0;
    if (stream_record_read(record, &given_type, &g))
        return l->mailbox ? acl_entry_load(l, &g, l->account, l->mailbox) : 0;
    return load_reject(l, record);
}

static const struct part_stream stream = {.dump = dump, .dump_mailbox = dump_mailbox, .load = load};

// clang-format off
ACCOUNT_PART(shares,
    .usage = NOTHING("shared mail counts for its owner"),
    .check = check,
    .drop = drop,
    .purge = account_shares_end,
    .hold = NOTHING("not mail"),
    .rename = renamed,
    .stream = &stream,
    .mirror = MIRROR_SECTIONS(&mirror_foreign_shares, &mirror_shares, &mirror_members, &mirror_seen));
