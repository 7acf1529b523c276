/* Lists the addresses that an account may send as. Any thread, in a view. */
#include "store/send_as.h"

#include "store/domains.h"
#include "store/tables/env.h"

struct search {
    struct store_view *v;
    uint64_t account;
    size_t steps; /* that are left */
    bool (*each)(void *arg, struct slice address);
    void *arg;
    struct buf address;
};

static void candidate_check(struct search *s, struct slice local, struct slice domain)
{
    buf_set(&s->address, local);
    buf_append_byte(&s->address, '@');
    buf_append_slice(&s->address, domain);
    if (store_address_belongs(s->v, s->account, buf_slice(&s->address)) && !s->each(s->arg, buf_slice(&s->address)))
        s->steps = 0;
}

static bool share_check(void *arg, struct slice address, const struct store_sharing *share)
{
    struct search *s = arg;
    if (share->member_id == s->account && share->send_as && !s->each(s->arg, address))
        s->steps = 0;
    return s->steps > 0;
}

/* The keys are the domain, a NUL and the local part. end: empty for the end of the table. */
static void aliases_check(struct search *s, struct slice first, struct slice end)
{
    struct slice key, value;
    struct address_record r;
    struct table_cursor *c = view_cursor(s->v, TABLE_ADDRESS);
    for (bool has = cursor_seek(c, first, &key, &value); has && s->steps > 0 && (!end.n || slice_cmp(key, end) < 0);
         has = cursor_next(c, &key, &value)) {
        s->steps--;
        if (!view_whole(s->v, TABLE_ADDRESS, record_address_read(value, &r)) || r.kind != ADDRESS_ALIAS)
            continue;
        for (size_t i = 0; i <= r.targets.n && s->steps > 0; i++)
            s->steps -= i == r.targets.n || r.targets.p[i] == 0;
        size_t domain_n = slice_find(key, 0);
        candidate_check(s, slice_from(key, domain_n + 1), slice_first(key, domain_n));
    }
    view_cursor_close(c);
}

void store_send_as_each(struct store_view *v, uint64_t account, size_t steps,
                        bool (*each)(void *arg, struct slice address), void *arg)
{
    struct search s = {.v = v, .account = account, .steps = steps, .each = each, .arg = arg};
    struct store_account a;
    if (store_account_get(v, account, &a) != 0 || !each(arg, a.address))
        return;
    struct slice local = slice_first(a.address, slice_find(a.address, '@'));
    struct slice domain = slice_from(a.address, local.n + 1);
    for (struct slice names = store_domain_aliases(v, domain); names.n > 0 && s.steps > 0;)
        candidate_check(&s, local, slice_word(&names));
    if (s.steps > 0)
        store_share_each(v, account, NULL, share_check, &s);
    aliases_check(&s, domain, (struct slice){0});
    aliases_check(&s, (struct slice){0}, domain);
    buf_close(&s.address);
}
