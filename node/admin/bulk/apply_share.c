/* Shared mailboxes in a declaration: a line an account, with all its members and what each may. */
#include "base/json.h"
#include "base/split.h"
#include "node/admin/accounts/share.h"
#include "node/admin/bulk/apply_type.h"
#include "node/core/runtime/address.h"
#include "store/revocations.h"

#include <stdio.h>

enum { MEMBERS_MAX = STORE_SHARES_MAX };

/* "all send-as": what he may, and what else is true of him. */
static bool words_take(struct apply_member *m, const char *text)
{
    bool all = false, read = false;
    struct slice rest = slice_str(text);
    while (rest.n > 0) {
        struct slice word = split_next(&rest, ' ');
        if (slice_eq(word, SLICE_LITERAL("all")))
            all = true;
        else if (slice_eq(word, SLICE_LITERAL("read")))
            read = true;
        else if (slice_eq(word, SLICE_LITERAL("send-as")))
            m->send_as = true;
        else if (slice_eq(word, SLICE_LITERAL("common-seen")))
            m->common_seen = true;
        else if (word.n > 0)
            return false;
    }
    m->rights = share_rights(read, m->common_seen);
    return all != read;
}

const char *apply_members_take(struct apply *a, struct apply_item *i, const json_t *value)
{
    static const char wanted[] =
        "{\"ADDRESS\": \"RIGHTS\", …}, where RIGHTS is all or read, optionally followed by send-as and common-seen";
    size_t n = json_object_size(value);
    if (!json_is_object(value) || n > MEMBERS_MAX)
        return wanted;
    i->members = arena_alloc(&a->arena, (n + 1) * sizeof *i->members);
    JSON_EACH_MEMBER(address, words, (json_t *)(uintptr_t)value) {
        char text[ADDRESS_TEXT_MAX];
        struct slice form;
        struct apply_member *m = &i->members[i->member_n++];
        if (!json_is_string(words) || !words_take(m, json_string_value(words)) ||
            !store_address_form(&a->arena, slice_str(address_to_store(a->view, slice_str(address), text)), &form))
            return wanted;
        m->address = arena_str(&a->arena, form);
    }
    return NULL;
}

/* ---- against the state ---- */

struct comparing {
    struct apply *a;
    struct store_view *v;
    const struct apply_item *i; /* NULL: none declares it */
    struct slice account;
    bool *same, *reduced; /* by member of i */
};

static void change_add(struct apply *a, enum apply_step step, const char *account, const struct apply_member *m,
                       unsigned line)
{
    struct apply_item *one = arena_alloc(&a->arena, sizeof *one);
    struct apply_member *copy = arena_alloc(&a->arena, sizeof *copy);
    *copy = *m;
    *one = (struct apply_item){
        .kind = APPLY_SHARE, .line = line, .name = account, .state = -1, .members = copy, .member_n = 1};
    apply_list_add(&a->changes[step], one);
    buf_printf(&a->shown, "%s share %s: %s%s%s%s\n", step == APPLY_SHARE_END ? "-" : "+", account, m->address,
               step == APPLY_SHARE_END         ? ""
               : m->rights & STORE_RIGHT_WRITE ? " has full access"
                                               : " has read access",
               m->send_as ? ", may send as this address" : "", m->common_seen ? ", \\Seen is shared" : "");
}

static bool member_compare(void *arg, struct slice address, const struct store_sharing *s)
{
    struct comparing *c = arg;
    if (!slice_eq(address, c->account) || s->rights == 0) /* users share single mailboxes by themselves */
        return true;
    for (unsigned n = 0; c->i && n < c->i->member_n; n++) {
        const struct apply_member *m = &c->i->members[n];
        if (!slice_eq(slice_str(m->address), s->member))
            continue;
        c->same[n] = m->rights == s->rights && m->send_as == s->send_as && m->common_seen == s->common_seen;
        c->reduced[n] = !(m->rights & ~s->rights) && m->send_as <= s->send_as;
        return true;
    }
    /* The shares of a removed user end with the removal. Ending them first would revoke them, and no restore could bring them back. */
    if (apply_user_stays(c->a, c->v, address) && apply_user_stays(c->a, c->v, s->member))
        change_add(c->a, APPLY_SHARE_END, arena_str(&c->a->arena, address),
                   &(struct apply_member){.address = arena_str(&c->a->arena, s->member)}, 0);
    return true;
}

void apply_share_plan(struct apply *a, struct store_view *v, struct apply_item *i)
{
    struct store_account account;
    struct comparing c = {.a = a, .v = v, .i = i, .account = slice_str(i->name)};
    const char *stranger = apply_user_stays(a, v, c.account) ? NULL : i->name;
    for (unsigned n = 0; n < i->member_n && !stranger; n++)
        if (!apply_user_stays(a, v, slice_str(i->members[n].address)) || strcmp(i->members[n].address, i->name) == 0)
            stranger = i->members[n].address;
    if (stranger) {
        apply_wrong(a, i->line, "%s: cannot share: %s is not a user, or is listed as its own member", i->name,
                    stranger);
        return;
    }
    c.same = arena_alloc(&a->arena, (i->member_n + 1) * sizeof *c.same);
    c.reduced = arena_alloc(&a->arena, (i->member_n + 1) * sizeof *c.reduced);
    if (store_account_find(v, c.account, &account) == 0)
        store_share_each(v, account.id, NULL, member_compare, &c);
    for (unsigned n = 0; n < i->member_n; n++) {
        const struct apply_member *m = &i->members[n];
        const uint64_t digest = grant_digest_of_share(slice_str(m->address), m->rights, m->send_as);
        if (!c.same[n] && !c.reduced[n] && apply_reference_withhold(a, v, i->name, slice_str(m->address), "share add"))
            continue;
        if (!c.same[n] && (c.reduced[n] || !store_is_revoked(v, c.account, digest) ||
                           !apply_withhold(a, m->address, "share add", "the share of %s, which was revoked", i->name)))
            change_add(a, APPLY_SHARE_SET, i->name, m, i->line);
    }
}

static bool share_prune(void *arg, struct slice address, const struct store_sharing *s)
{
    struct comparing *c = arg;
    c->account = address;
    return apply_find(c->a, APPLY_SHARE, address) ? true : member_compare(c, address, s);
}

void apply_shares_prune(struct apply *a, struct store_view *v)
{
    store_share_each(v, 0, NULL, share_prune, &(struct comparing){.a = a, .v = v});
}

/* ---- the state as such lines ---- */

struct line {
    struct apply *a;
    json_t *members; /* of: */
    char *account;
};

static void line_end(struct line *l)
{
    if (json_object_size(l->members) > 0)
        apply_line_write(l->a, json_pack("{s:s, s:O}", "share", l->account, "members", l->members));
    json_decref(PTR_TAKE(l->members));
    mem_free(PTR_TAKE(l->account));
}

static bool member_write(void *arg, struct slice address, const struct store_sharing *s)
{
    struct line *l = arg;
    char letters[16], words[64], *member = mem_strndup(s->member);
    if (!l->account || !slice_eq(slice_str(l->account), address)) {
        line_end(l);
        l->account = mem_strndup(address);
        l->members = json_object();
    }
    snprintf(words, sizeof words, "%s%s%s", share_rights_text(s, letters), s->send_as ? " send-as" : "",
             s->common_seen ? " common-seen" : "");
    if (s->rights != 0)
        json_object_set_new(l->members, member, json_string(words));
    mem_free(member);
    return true;
}

void apply_shares_write(struct apply *a, struct store_view *v)
{
    struct line l = {.a = a};
    store_share_each(v, 0, NULL, member_write, &l);
    line_end(&l);
}
