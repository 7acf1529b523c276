/* A seeded property test of identifiers across disasters. Random sequences of import, delivery, new mailboxes, backup, and
 * restore of any earlier point (a recovery is the same to the state) run against a client that remembers all it ever saw:
 * (mailbox name, UIDVALIDITY, UID) and EMAILID never name two messages, and UIDNEXT never goes backwards. */
#include "tests/unit/store/support_state.h"

#include "tests/unit/support_dice.h"

#include <stdlib.h>

enum { SEEDS = 60, STEPS = 60, NAMES = 4, POINTS_MAX = STEPS, SEEN_MAX = 4096, IMPORTED_BODY = 1000000 };
static const char *const names[NAMES] = {"INBOX", "Sent", "Work", "Lists"};

struct seen {
    unsigned name;
    uint32_t uidvalidity, uid; /* uid 0: about the mailbox, and `value` is its UIDNEXT */
    uint64_t value;            /* from the message's hash */
    uint64_t email_id;
};

struct history {
    struct fx f;
    uint64_t seed, dice, account;
    unsigned bodies;
    uint32_t theirs[NAMES]; /* UIDVALIDITY on the old server */
    struct buf points[POINTS_MAX];
    unsigned point_n, seen_n, name;
    uint32_t uidvalidity; /* with `name`: the mailbox that is being read */
    struct seen seen[SEEN_MAX];
};

static unsigned below(struct history *h, unsigned n)
{
    return (unsigned)dice(&h->dice, n);
}

static struct seen *remember(struct history *h, struct seen now)
{
    for (unsigned i = 0; i < h->seen_n; i++)
        if (h->seen[i].name == now.name && h->seen[i].uidvalidity == now.uidvalidity && h->seen[i].uid == now.uid)
            return &h->seen[i];
    assert_true(h->seen_n < SEEN_MAX);
    h->seen[h->seen_n] = now;
    return &h->seen[h->seen_n++];
}

static bool message_see(void *arg, const struct store_message *m)
{
    struct history *h = arg;
    struct seen now = {h->name, h->uidvalidity, m->uid, get_le64(m->hash.b), m->email_id};
    if (remember(h, now)->value != now.value)
        fail_msg("seed %llu: %s UID %u names two messages", (unsigned long long)h->seed, names[h->name], m->uid);
    for (unsigned i = 0; i < h->seen_n; i++)
        if (h->seen[i].email_id == now.email_id && h->seen[i].value != now.value)
            fail_msg("seed %llu: an EMAILID names two messages", (unsigned long long)h->seed);
    return true;
}

static void client_looks(struct history *h)
{
    struct store_view *v;
    struct store_mailbox m;
    assert_int_equal(store_view_open(h->f.s, &v), 0);
    for (h->name = 0; h->name < NAMES; h->name++) {
        if (store_mailbox_find(v, h->account, slice_str(names[h->name]), &m) != 0)
            continue;
        h->uidvalidity = m.uidvalidity;
        struct seen *box =
            remember(h, (struct seen){.name = h->name, .uidvalidity = m.uidvalidity, .value = m.uidnext});
        if (box->value > m.uidnext)
            fail_msg("seed %llu: UIDNEXT of %s goes backwards", (unsigned long long)h->seed, names[h->name]);
        box->value = m.uidnext;
        store_message_each(v, m.id, 1, UINT32_MAX, message_see, h);
    }
    store_view_close(&v);
}

static uint64_t mailbox_made(struct history *h, unsigned name)
{
    if (!fx_mailbox(&h->f, h->account, names[name]))
        assert_int_equal(fx_create(&h->f, h->account, names[name]), 0);
    return fx_mailbox(&h->f, h->account, names[name]);
}

static void mail_comes(struct history *h)
{
    unsigned n = 1 + below(h, 5);
    assert_int_equal(fx_append(&h->f, mailbox_made(h, below(h, NAMES)), h->bodies, n, 0, NULL), 0);
    h->bodies += n;
}

/* The old server's next message. */
static void import(struct history *h)
{
    unsigned name = below(h, NAMES);
    struct fx_body body;
    Merlion__MailboxOrigin origin = MERLION__MAILBOX_ORIGIN__INIT;
    Merlion__Append append = MERLION__APPEND__INIT;
    Merlion__AppendMessage message = MERLION__APPEND_MESSAGE__INIT, *messages[] = {&message};
    COMMAND(begin, mailbox_origin, MAILBOX_ORIGIN, origin);
    COMMAND(add, append, APPEND, append);
    origin.mailbox = append.mailbox = mailbox_made(h, name);
    origin.uidvalidity = append.origin = h->theirs[name];
    assert_int_equal(fx_run(&h->f, &begin), 0);
    message.uid = h->f.result->next;
    fx_body(&body, IMPORTED_BODY * (1 + name) + message.uid);
    message.body = &body.body;
    append.messages = messages;
    append.n_messages = 1;
    assert_int_equal(fx_run(&h->f, &add), 0);
}

static void backup(struct history *h)
{
    struct store_position p;
    fx_export(&h->f, 1 << 20, &h->points[h->point_n++], &p);
}

/* As soon as a second after the last one. */
static void restore(struct history *h)
{
    struct store_import *i;
    struct store_position p;
    struct err_detail e;
    h->f.time_ms += (int64_t)1000 * (1 + (below(h, 4) ? below(h, 3) : below(h, 1000000)));
    assert_int_equal(store_import_begin(h->f.dir, &i, &e), 0);
    assert_int_equal(store_import_feed(i, buf_slice(&h->points[below(h, h->point_n)]), &e), 0);
    assert_int_equal(store_import_finish(i, &p, &e), 0);
    assert_int_equal(store_import_swap(h->f.s, &i, &e), 0);
    assert_int_equal(store_renew(h->f.s, h->f.time_ms / 1000, below(h, UINT32_MAX)), 0);
    store_position(h->f.s, &p);
    h->f.index = p.index;
}

static void history_run(struct history *h)
{
    static void (*const steps[])(struct history *) = {mail_comes, mail_comes, mail_comes, import,
                                                      import,     backup,     restore};
    fx_open(&h->f);
    fx_format(&h->f, store_format_newest);
    fx_domain(&h->f, "x.org", NULL);
    h->account = fx_user(&h->f, "a@x.org", 0);
    /* Old, ahead of the clock, or at the highest value that an import keeps. */
    const uint32_t bases[] = {1, 1500000000, 1900000000, 0xf0000000 - NAMES};
    for (unsigned i = 0; i < NAMES; i++)
        h->theirs[i] = bases[below(h, 4)] + i;
    backup(h);
    for (unsigned i = 1; i < STEPS; i++) {
        steps[below(h, sizeof steps / sizeof *steps)](h);
        client_looks(h);
    }
    while (h->point_n > 0)
        buf_close(&h->points[--h->point_n]);
    fx_close(&h->f);
}

static void test_property(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        struct history *h = mem_zalloc(sizeof *h);
        h->seed = seed;
        h->dice = seed * 7919;
        history_run(h);
        mem_free(h);
    }
}

static uint32_t renewed(struct fx *f, uint64_t mailbox, int64_t now_s, uint32_t random)
{
    struct store_position p;
    assert_int_equal(store_renew(f->s, now_s, random), 0);
    store_position(f->s, &p);
    f->index = p.index;
    return fx_info(f, mailbox).uidvalidity;
}

/* A clock that is far behind still gives a higher value; one that is far ahead does not overflow the counter. */
static void test_wrong_clocks(void **state)
{
    struct fx f;
    (void)state;
    fx_open(&f);
    fx_domain(&f, "x.org", NULL);
    uint64_t account = fx_user(&f, "a@x.org", 0), inbox = fx_mailbox(&f, account, "INBOX");
    uint32_t first = fx_info(&f, inbox).uidvalidity, second = renewed(&f, inbox, 1000, 5);
    assert_true(second > first);
    uint32_t third = renewed(&f, inbox, (int64_t)UINT32_MAX - 10, 6);
    assert_true(third != 0 && third != first && third != second);
    assert_int_equal(fx_create(&f, account, "More"), 0);
    assert_true(f.result->uidvalidity > third);
    fx_close(&f);
}

/* An account that is added after the disaster keeps the UIDs of an import, as on any cluster. */
static void test_new_account_imports(void **state)
{
    struct history *h = mem_zalloc(sizeof *h);
    (void)state;
    *h = (struct history){.dice = 1, .theirs = {77, 77, 77, 77}};
    fx_open(&h->f);
    fx_format(&h->f, store_format_newest);
    fx_domain(&h->f, "x.org", NULL);
    backup(h);
    restore(h);
    h->account = fx_user(&h->f, "a@x.org", 0);
    import(h);
    assert_int_equal(h->f.result->uidvalidity, 77);
    buf_close(&h->points[0]);
    fx_close(&h->f);
    mem_free(h);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_property), cmocka_unit_test(test_wrong_clocks),
                                       cmocka_unit_test(test_new_account_imports)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
