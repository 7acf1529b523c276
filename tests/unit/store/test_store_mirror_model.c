/* Moves a domain there and back while it changes at random, and compares what its users see. MIRROR_SEEDS: the number of runs. */
#include "store/global_id.h"
#include "store/hidden.h"
#include "store/safe_defaults.h"
#include "tests/unit/store/support_email.h"
#include "tests/unit/store/support_mirror.h"
#include "tests/unit/store/support_sieve.h"

#include <inttypes.h>
#include <stdlib.h>

static const char *const users[] = {"a@x.org", "b@x.org", "c@x.org"};
static const char *const names[] = {"INBOX", "INBOX", "INBOX", "Sent", "p", "p/q", "r"};
static uint64_t dice;

static unsigned draw(size_t n)
{
    dice = dice * 6364136223846793005U + 1442695040888963407U;
    return (unsigned)((dice >> 33) % n);
}
#define ANY(list) (list)[draw(sizeof(list) / sizeof *(list))]

/* ---- changes. Refusals do not matter ---- */

static void user_change(struct fx *f, const char *address)
{
    char *other = text(ANY(users));
    Merlion__UserSet set = MERLION__USER_SET__INIT;
    Merlion__UserRename rename = MERLION__USER_RENAME__INIT;
    Merlion__UserRemove removal = MERLION__USER_REMOVE__INIT;
    Merlion__Share share = MERLION__SHARE__INIT;
    set.address = rename.from = removal.address = share.address = text(address);
    set.password = rename.to = other;
    set.has_held = set.has_locked = set.keep_login = rename.no_alias = true;
    set.held = draw(3) == 0;
    set.locked = draw(3) == 0;
    share.members = &other;
    share.n_members = 1;
    share.rights = STORE_RIGHT_LOOKUP | STORE_RIGHT_READ | STORE_RIGHT_SEEN;
    COMMAND(a, user_set, USER_SET, set);
    COMMAND(b, user_rename, USER_RENAME, rename);
    COMMAND(c, user_remove, USER_REMOVE, removal);
    COMMAND(d, share, SHARE, share);
    Merlion__Command commands[] = {a, a, b, b, b, c, d, d};
    fx_run(f, &ANY(commands));
}

static void import(struct fx *f, uint64_t mailbox)
{
    struct fx_body body;
    Merlion__MailboxOrigin origin = MERLION__MAILBOX_ORIGIN__INIT;
    Merlion__Append append = MERLION__APPEND__INIT;
    Merlion__AppendMessage message = MERLION__APPEND_MESSAGE__INIT;
    origin.mailbox = append.mailbox = mailbox;
    origin.uidvalidity = append.origin = 77;
    COMMAND(begin, mailbox_origin, MAILBOX_ORIGIN, origin);
    fx_run(f, &begin);
    fx_body(&body, draw(40));
    message.body = &body.body;
    message.uid = f->result->next + draw(3);
    message.uidl = text(ANY(users));
    append.messages = (Merlion__AppendMessage *[]){&message};
    append.n_messages = 1;
    COMMAND(c, append, APPEND, append);
    fx_run(f, &c);
}

/* In steps, which gives the target another part. */
static void copy(struct fx *f, uint64_t from, uint32_t first, uint64_t to)
{
    Merlion__Copy m = MERLION__COPY__INIT;
    Merlion__UidRange uids = MERLION__UID_RANGE__INIT;
    m.source = from;
    m.target = to;
    m.uids = (Merlion__UidRange *[]){&uids};
    m.n_uids = 1;
    m.move = draw(4) == 0;
    uids.last = first + 7;
    for (uids.first = first; uids.first; uids.first = f->result->next, m.staged = f->result->staged) {
        COMMAND(c, copy, COPY, m);
        fx_run(f, &c);
    }
}

static void mail_change(struct fx *f, uint64_t account, uint64_t mailbox)
{
    char uids[32];
    char keyword[] = {(char)('a' + draw(26)), 0};
    uint32_t next = fx_info(f, mailbox).uidnext;
    uint32_t first = next - draw(next < 16 ? next : 16);
    uint32_t flags = draw(32);
    unsigned kind = draw(16);
    (void)snprintf(uids, sizeof uids, "%u:%u", first, first + draw(3));
    if (kind < 4)
        fx_append(f, mailbox, draw(40), 1 + kind, flags, kind % 2 ? keyword : NULL);
    else if (kind < 9)
        fx_flags(f, mailbox, uids, (int)draw(3), kind < 7 ? flags : 0, keyword, UINT64_MAX);
    else if (kind < 11)
        fx_expunge(f, mailbox, uids, true);
    else if (kind < 14)
        copy(f, mailbox, first, fx_mailbox(f, account, ANY(names)));
    else if (kind < 15)
        import(f, mailbox);
    else if (flags < 8)
        fx_keywords(f, mailbox, uids, 70);
}

static void change(struct fx *f)
{
    const char *address = ANY(users);
    const char *name = ANY(names);
    uint64_t account = mx_account(f, address);
    uint64_t mailbox = account ? fx_mailbox(f, account, name) : 0;
    unsigned kind = draw(32);
    f->time_ms += draw(4 << 22);
    if (kind < 2)
        fx_upkeep(f);
    else if (!account)
        fx_user(f, kind < 8 ? address : "", 0);
    else if (kind < 5)
        user_change(f, address);
    else if (kind < 6)
        fx_subscribe(f, account, name, draw(2));
    else if (kind < 7)
        fx_undelete(f, account, "2", NULL);
    else if (kind < 8)
        fx_email_build(f, account);
    else if (!mailbox || kind < 9)
        fx_create(f, account, name);
    else if (kind < 11)
        fx_rename(f, account, name, ANY(names));
    else if (kind < 13)
        fx_delete(f, account, name);
    else
        mail_change(f, account, mailbox);
}

/* ---- what users see, without any code of the mirror ---- */

struct picture {
    struct store_view *v;
    struct buf text;
    const struct store_mailbox *mailbox;
    uint64_t highest_modseq;
};

static void summary_draw(struct picture *p, uint64_t content)
{
    struct slice summary;
    assert_int_equal(store_summary(p->v, content, &summary), 0);
    buf_printf(&p->text, " %" PRIx64 "\n", checksum64(summary));
}

static bool message_draw(void *arg, const struct store_message *m)
{
    struct picture *p = arg;
    buf_printf(&p->text, "  %u %x %" PRIu64 " %" PRId64 " %" PRId64 " %" PRIx64, m->uid, m->flags, m->modseq,
               m->internal_ms, m->save_ms, get_le64(m->hash.b));
    KEYWORD_SET_EACH(slot, &m->keywords)
        buf_append_slice(&p->text, keyword_table_name(&p->mailbox->keywords, slot));
    summary_draw(p, m->email_id);
    return true;
}

static bool uidl_draw(void *arg, uint32_t uid, struct slice uidl)
{
    struct picture *p = arg;
    if (store_message_get(p->v, p->mailbox->id, uid, &(struct store_message){0}) == 0)
        buf_printf(&p->text, "  %u %.*s\n", uid, (int)uidl.n, uidl.p);
    return true;
}

static bool mailbox_draw(void *arg, const struct store_mailbox *m)
{
    struct picture *p = arg;
    struct store_origin o = {0};
    struct store_account viewer;
    (void)store_origin_get(p->v, m->id, &o);
    p->mailbox = m;
    p->highest_modseq = m->highest_modseq > p->highest_modseq ? m->highest_modseq : p->highest_modseq;
    buf_printf(&p->text, " %.*s %" PRIu64 " %u %u %" PRIu64 " %u %d %d %u\n", (int)m->name.n, m->name.p,
               store_id_public(p->v, ID_MAILBOX, m->account, m->id), m->uidvalidity, m->uidnext, m->highest_modseq,
               m->use, m->subscribed, m->selectable, o.next);
    store_uidl_each(p->v, m->id, 1, UINT32_MAX, uidl_draw, p);
    for (size_t i = 0; i < sizeof users / sizeof *users; i++)
        if (store_account_find(p->v, slice_str(users[i]), &viewer) == 0) {
            store_view_as(p->v, viewer.id);
            store_message_each(p->v, m->id, 1, UINT32_MAX, message_draw, p);
        }
    store_view_as(p->v, m->account);
    return true;
}

static bool kept_draw(void *arg, const struct store_kept *k)
{
    struct picture *p = arg;
    buf_printf(&p->text, " kept %" PRIu64 " %u %" PRId64 " %x %.*s", k->modseq, k->uid, k->deleted_ms, k->flags,
               (int)k->mailbox.n, k->mailbox.p);
    buf_printf(&p->text, " reason %d purge %" PRIu64, k->reason, k->purge);
    summary_draw(p, k->email_id);
    return true;
}

static struct picture picture_of(struct fx *f)
{
    struct picture p = {0};
    struct store_account a;
    assert_int_equal(store_view_open(f->s, &p.v), 0);
    for (size_t i = 0; i < sizeof users / sizeof *users; i++) {
        if (store_account_find(p.v, slice_str(users[i]), &a))
            continue;
        store_view_as(p.v, a.id);
        buf_printf(&p.text, "%s %.*s %d %d %" PRIu64 " %" PRId64 "\n", users[i], (int)a.password.n, a.password.p,
                   a.state, a.held, a.used_bytes, a.created_ms);
        store_mailbox_each(p.v, a.id, mailbox_draw, &p);
        store_kept_each(p.v, &a, &(struct store_kept){0}, false, kept_draw, &p);
    }
    store_view_close(&p.v);
    buf_append_byte(&p.text, 0);
    return p;
}

static void pictures_compare(struct slice a, struct slice b)
{
    for (size_t n; a.n || b.n; a = slice_from(a, n + 1), b = slice_from(b, n + 1)) {
        n = slice_find(a, '\n');
        if (!slice_eq(slice_first(a, n + 1), slice_first(b, n + 1)))
            fail_msg("the source had\n%.200s\nand the target has\n%.200s", a.p, b.p);
    }
}

/* ---- moves ---- */

static void disturbed_step(struct mx *x, struct buf *delayed)
{
    unsigned fault = draw(100);
    for (unsigned n = draw(4); n > 1; n--)
        change(x->from);
    x->to->time_ms = x->from->time_ms;
    if (mx_step(x) == MIRROR_PAGE && fault < 20) {
        buf_clear(delayed);
        buf_append_slice(delayed, buf_slice(&x->request));
    }
    if (fault % 10 == 0)
        mx_page(x, buf_slice(delayed), draw(2));
    if (fault == 21)
        mx_restart(x);
    if (fault == 22)
        fx_reopen(x->to);
    if (fault == 23)
        fx_upkeep(x->to);
    if (fault > 96)
        fx_scrub(x->to);
}

static void move(struct mx *x)
{
    struct buf delayed = {0};
    x->from->index += (uint64_t)draw(2) << 30;
    for (unsigned n = draw(150); n > 0; n--)
        change(x->from);
    x->items = 2 + draw(40);
    mx_begin(x);
    for (unsigned n = draw(200); n > 0; n--)
        disturbed_step(x, &delayed);
    for (unsigned n = draw(12); n > 0; n--) { /* one at a time, so that no other change makes the account dirty */
        fx_upkeep(x->from);
        mx_sync(x);
        change(x->from);
    }
    fx_upkeep(x->from);
    struct picture before = picture_of(x->from);
    mx_switch(x);
    struct picture after = picture_of(x->from);
    pictures_compare(buf_slice(&before.text), buf_slice(&after.text));
    fx_reopen(x->from);
    if (fx_append(x->from, fx_mailbox(x->from, mx_account(x->from, users[0]), "INBOX"), 1, 1, 0, NULL) == 0)
        assert_true(x->from->result->modseq > before.highest_modseq);
    buf_close(&before.text);
    buf_close(&after.text);
    buf_close(&delayed);
}

static void there_and_back(void **state)
{
    const char *seeds = getenv("MIRROR_SEEDS");
    (void)state;
    for (uint64_t seed = 1; seed <= (seeds ? strtoull(seeds, NULL, 10) : 6); seed++) {
        struct mx x;
        print_message("seed %" PRIu64 "\n", seed);
        dice = seed;
        mx_open(&x, 4);
        for (int i = 0; i < 3; i++)
            move(&x);
        mx_close(&x);
    }
}

/* Also a mark that is set after the entry has been copied. */
static void reasons_and_marks_move(void **)
{
    struct mx x;
    struct fx_sieve discarded;
    Merlion__Kept which = MERLION__KEPT__INIT;
    Merlion__Undelete mark = MERLION__UNDELETE__INIT;
    COMMAND(c, undelete, UNDELETE, mark);
    mx_open(&x, 0);
    for (struct fx *f = x.stores; f < x.stores + 2; f++) {
        Merlion__FormatRaise to = MERLION__FORMAT_RAISE__INIT;
        COMMAND(finalize, format_raise, FORMAT_RAISE, to);
        to.format = STORE_FORMAT_SAFE_DEFAULTS;
        fx_format(f, to.format);
        assert_int_equal(fx_run(f, &finalize), 0);
    }
    mark.account = fx_user(x.from, users[0], 0);
    uint64_t inbox = fx_mailbox(x.from, mark.account, "INBOX");
    fx_append(x.from, inbox, 1, 2, 0, NULL);
    fx_expunge(x.from, inbox, "1:2", true);
    which.modseq = x.from->result->modseq;
    which.uid = 2;
    fx_sieve_begin(&discarded, 5);
    fx_sieve_effects(&discarded, &discarded.deliver, mark.account)->reason = KEPT_BLOCKED;
    assert_int_equal(fx_sieve_end(x.from, &discarded), 0);
    mx_begin(&x);
    mx_sync(&x);
    mark.kept = (Merlion__Kept *[]){&which};
    mark.n_kept = 1;
    mark.purge = 77;
    mark.mark = true;
    assert_int_equal(fx_run(x.from, &c), 0);
    struct picture before = picture_of(x.from);
    mx_switch(&x);
    struct picture after = picture_of(x.from);
    pictures_compare(buf_slice(&before.text), buf_slice(&after.text));
    const char *drawn = (const char *)buf_slice(&after.text).p;
    assert_true(drawn && strstr(drawn, "reason 0 purge 77") && strstr(drawn, "reason 3 purge 0"));
    buf_close(&before.text);
    buf_close(&after.text);
    mx_close(&x);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(there_and_back), cmocka_unit_test(reasons_and_marks_move)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
