/* Others' mailboxes: who sees what, who may do what, and \Seen of each member's own. */
#include "base/mem.h"
#include "store/tables/schema.h"
#include "tests/unit/store/support_state.h"

#include <stdlib.h>

enum { SEEN = 1, FLAGGED = 4, DELETED = 8, DRAFT = 16, ADD = 1, REMOVE = 2, REPLACE = 0 };
enum {
    MEMBER = STORE_RIGHTS_ALL & ~STORE_RIGHT_ADMIN,
    READER = STORE_RIGHT_LOOKUP | STORE_RIGHT_READ | STORE_RIGHT_SEEN
};

struct team {
    struct fx f;
    uint64_t info, ann, bob, eve, inbox;
};

static void start(struct team *t, unsigned step)
{
    fx_open_steps(&t->f, step);
    fx_domain(&t->f, "x.org", NULL);
    fx_domain(&t->f, "y.org", NULL);
    t->info = fx_user(&t->f, "info@x.org", 0);
    t->ann = fx_user(&t->f, "ann@x.org", 0);
    t->bob = fx_user(&t->f, "bob@x.org", 0);
    t->eve = fx_user(&t->f, "eve@y.org", 0);
    t->inbox = fx_mailbox(&t->f, t->info, "INBOX");
}

static int share(struct team *t, const char *member, uint32_t rights)
{
    Merlion__Share m = MERLION__SHARE__INIT;
    char *members[] = {text(member)};
    m.address = text("info@x.org");
    m.members = members;
    m.n_members = member != NULL;
    m.rights = rights;
    m.end = rights == 0;
    t->f.actor = 0;
    COMMAND(c, share, SHARE, m);
    return fx_run(&t->f, &c);
}

static int rights(struct team *t, uint64_t actor, uint64_t mailbox, const char *member, int mode, uint32_t which)
{
    Merlion__SetRights m = MERLION__SET_RIGHTS__INIT;
    m.mailbox = mailbox;
    m.member = text(member);
    m.mode = (Merlion__StoreFlags__Mode)mode;
    m.rights = which;
    t->f.actor = actor;
    COMMAND(c, set_rights, SET_RIGHTS, m);
    return fx_run(&t->f, &c);
}

/* ---- as an account sees it ---- */

static struct store_view *view_as(struct team *t, uint64_t account)
{
    struct store_view *v;
    assert_int_equal(store_view_open(t->f.s, &v), 0);
    store_view_as(v, account);
    return v;
}

static bool name_add(void *arg, const struct store_mailbox *m)
{
    struct fx *f = arg;
    size_t at = strlen(f->text);
    if (slice_eq(slice_first(m->name, 6), SLICE_LITERAL("Shared")))
        snprintf(f->text + at, sizeof f->text - at, "%s%.*s%s%s%s", at ? " " : "", (int)m->name.n,
                 (const char *)m->name.p, m->subscribed ? "*" : "", m->selectable ? "" : "()",
                 m->has_children ? "+" : "");
    return true;
}

/* "Shared()+ Shared/info@x.org()+ Shared/info@x.org/INBOX* …" */
static const char *shared(struct team *t, uint64_t account)
{
    struct arena a = {0};
    struct store_view *v = view_as(t, account);
    t->f.text[0] = 0;
    store_visible_each(v, &a, (struct name_range){0}, NULL, name_add, &t->f);
    store_view_close(&v);
    arena_close(&a);
    return t->f.text;
}

struct listed {
    struct name_range range;
    bool filter;
    struct buf text;
};

static bool listed_add(void *arg, const struct store_mailbox *m)
{
    struct listed *l = arg;
    if (!l->filter || name_range_has(l->range, m->name))
        buf_printf(&l->text, "%.*s %llu %d %d\n", (int)m->name.n, (const char *)m->name.p, (unsigned long long)m->id,
                   m->has_children, m->subscribed);
    return true;
}

/* Each start of the name, as a prefix and as an exact name, lists what a filter leaves of all mailboxes. */
static void ranges_check(struct team *t, uint64_t account, const char *name)
{
    struct arena a = {0};
    struct store_view *v = view_as(t, account);
    for (size_t i = 0; i <= 2 * strlen(name) + 1; i++) {
        struct name_range range = {slice_make(name, i / 2), i % 2};
        struct listed all = {.range = range, .filter = true}, some = {0};
        store_visible_each(v, &a, (struct name_range){0}, NULL, listed_add, &all);
        store_visible_each(v, &a, range, NULL, listed_add, &some);
        assert_true(slice_eq(buf_slice(&some.text), buf_slice(&all.text)));
        buf_close(&all.text);
        buf_close(&some.text);
        arena_reset(&a);
    }
    store_view_close(&v);
    arena_close(&a);
}

/* 0, or what it is refused with. */
static int find(struct team *t, uint64_t account, const char *name, struct store_mailbox *m)
{
    struct arena a = {0};
    struct store_view *v = view_as(t, account);
    int rc = store_visible_find(v, &a, slice_str(name), m);
    store_view_close(&v);
    arena_close(&a);
    return rc;
}

static bool seen_add(void *arg, const struct store_message *m)
{
    if (m->flags & SEEN)
        uid_set_add(arg, m->uid, m->uid);
    return true;
}

/* The UIDs that are \Seen for him, as "1:3,7"; "-" when he may not read. */
static const char *seen(struct team *t, uint64_t account, uint64_t mailbox)
{
    struct arena a = {0};
    struct store_mailbox m;
    struct uid_set set = {0};
    struct fx *f = &t->f;
    size_t n = 0;
    struct store_view *v = view_as(t, account);
    bool may = store_visible_get(v, &a, mailbox, &m) == 0;
    store_message_each(v, mailbox, 1, UINT32_MAX, seen_add, &set);
    assert_true(may || set.n == 0);
    store_view_close(&v);
    f->text[0] = 0;
    for (size_t i = 0; i < set.n; i++)
        n += (size_t)snprintf(f->text + n, sizeof f->text - n,
                              set.ranges[i].first == set.ranges[i].last ? "%s%u" : "%s%u:%u", i ? "," : "",
                              set.ranges[i].first, set.ranges[i].last);
    uid_set_close(&set);
    arena_close(&a);
    return may ? f->text : "-";
}

/* How many are not \Seen for him; steps_r may be NULL. */
static uint32_t unseen(struct team *t, uint64_t account, uint64_t mailbox, unsigned *steps_r)
{
    uint32_t from = 0, n = 0;
    unsigned steps = 1;
    struct store_view *v = view_as(t, account);
    while (store_unseen_count(v, mailbox, &from, &n))
        steps++;
    store_view_close(&v);
    if (steps_r)
        *steps_r = steps;
    return n;
}

/* ---- tests ---- */

static void test_names(void **state)
{
    struct team t;
    struct store_mailbox m;
    (void)state;
    start(&t, 0);
    assert_string_equal(shared(&t, t.ann), "");
    assert_int_equal(find(&t, t.ann, "Shared/info@x.org/INBOX", &m), ERR_NOTFOUND);
    assert_int_equal(share(&t, "ann@x.org", MEMBER), 0);
    assert_int_equal(share(&t, "eve@y.org", READER), 0);
    assert_string_equal(shared(&t, t.ann),
                        "Shared()+ Shared/info@x.org()+ Shared/info@x.org/Archive* Shared/info@x.org/Drafts* "
                        "Shared/info@x.org/INBOX* Shared/info@x.org/Junk* Shared/info@x.org/Sent* "
                        "Shared/info@x.org/Trash*");
    assert_string_equal(shared(&t, t.bob), "");
    assert_int_equal(find(&t, t.ann, "Shared/INFO@x.org/inbox", &m), 0);
    assert_true(m.id == t.inbox && m.rights == MEMBER && m.use == 0);
    assert_int_equal(find(&t, t.eve, "Shared/info@x.org/Sent", &m), 0);
    assert_true(m.rights == READER && m.use == 0);
    assert_int_equal(find(&t, t.bob, "Shared/info@x.org/INBOX", &m), ERR_NOTFOUND);
    assert_int_equal(find(&t, t.ann, "Shared/info@x.org", &m), ERR_NOTFOUND);
    assert_int_equal(find(&t, t.ann, "Shared/nobody@x.org/INBOX", &m), ERR_NOTFOUND);
    /* A member who does not want one of them says so. */
    t.f.actor = t.ann;
    assert_int_equal(fx_subscribe(&t.f, t.ann, "Shared/info@x.org/Junk", false), 0);
    assert_int_equal(find(&t, t.ann, "Shared/info@x.org/Junk", &m), 0);
    assert_false(m.subscribed);
    assert_int_equal(fx_subscribe(&t.f, t.ann, "Shared/info@x.org/Junk", true), 0);
    assert_int_equal(fx_subscribe(&t.f, t.ann, "Shared/info@x.org/Nope", true), ERR_NOTFOUND);
    t.f.actor = t.bob;
    assert_int_equal(fx_subscribe(&t.f, t.bob, "Shared/info@x.org/Junk", true), ERR_NOTFOUND);
    assert_int_equal(share(&t, "info@x.org", MEMBER), ERR_INVALID);
    assert_int_equal(share(&t, "nobody@x.org", MEMBER), ERR_NOTFOUND);
    fx_close(&t.f);
}

/* What each right is for (RFC 4314 4). status 0 with that right and those that the others have for it. */
static void test_rights(void **state)
{
    struct team t;
    (void)state;
    start(&t, 0);
    uint64_t archive = fx_mailbox(&t.f, t.info, "Archive"), own = fx_mailbox(&t.f, t.ann, "INBOX");
    fx_append(&t.f, t.inbox, 1, 9, 0, NULL);
    fx_append(&t.f, own, 20, 3, SEEN | DELETED | DRAFT, "word");
    share(&t, "ann@x.org", STORE_RIGHT_LOOKUP | STORE_RIGHT_READ);
    t.f.actor = t.ann;
    assert_int_equal(fx_flags(&t.f, t.inbox, "1", ADD, SEEN, NULL, UINT64_MAX), ERR_DENIED);
    assert_int_equal(fx_flags(&t.f, t.inbox, "1", ADD, FLAGGED, NULL, UINT64_MAX), ERR_DENIED);
    assert_int_equal(fx_flags(&t.f, t.inbox, "1", ADD, 0, "word", UINT64_MAX), ERR_DENIED);
    assert_int_equal(fx_flags(&t.f, t.inbox, "1", REPLACE, 0, NULL, UINT64_MAX), ERR_DENIED);
    assert_int_equal(fx_append(&t.f, t.inbox, 2, 1, 0, NULL), ERR_DENIED);
    assert_int_equal(fx_copy(&t.f, own, "1", t.inbox, false), ERR_DENIED);
    assert_int_equal(fx_copy(&t.f, t.inbox, "1", own, false), 0);
    assert_int_equal(fx_copy(&t.f, t.inbox, "1", own, true), ERR_DENIED);
    assert_int_equal(fx_expunge(&t.f, t.inbox, NULL, true), ERR_DENIED);
    assert_int_equal(fx_create(&t.f, t.ann, "Shared/info@x.org/new"), ERR_DENIED);
    assert_int_equal(fx_delete(&t.f, t.ann, "Shared/info@x.org/Archive"), ERR_DENIED);
    assert_int_equal(fx_rename(&t.f, t.ann, "Shared/info@x.org/Archive", "Shared/info@x.org/old"), ERR_DENIED);
    assert_int_equal(rights(&t, t.ann, t.inbox, "bob@x.org", ADD, READER), ERR_DENIED);
    /* Who has none learns nothing: it is as if there were no such mailbox. */
    t.f.actor = t.bob;
    assert_int_equal(fx_flags(&t.f, t.inbox, "1", ADD, SEEN, NULL, UINT64_MAX), ERR_NOTFOUND);
    assert_int_equal(fx_append(&t.f, t.inbox, 2, 1, 0, NULL), ERR_NOTFOUND);
    assert_int_equal(fx_copy(&t.f, t.inbox, "1", fx_mailbox(&t.f, t.bob, "INBOX"), false), ERR_NOTFOUND);
    assert_int_equal(fx_expunge(&t.f, t.inbox, NULL, true), ERR_NOTFOUND);
    assert_int_equal(fx_delete(&t.f, t.bob, "Shared/info@x.org/Archive"), ERR_NOTFOUND);
    assert_int_equal(fx_delete(&t.f, t.bob, "Shared/nobody@x.org/Archive"), ERR_NOTFOUND);
    assert_int_equal(fx_create(&t.f, t.bob, "Shared/info@x.org/Archive"), ERR_DENIED);
    assert_int_equal(fx_create(&t.f, t.bob, "Shared/nobody@x.org/Archive"), ERR_DENIED);
    assert_int_equal(rights(&t, t.bob, t.inbox, "bob@x.org", ADD, READER), ERR_NOTFOUND);
    /* Flags that may not be set are left out, and the message comes. */
    share(&t, "ann@x.org", STORE_RIGHT_LOOKUP | STORE_RIGHT_READ | STORE_RIGHT_INSERT | STORE_RIGHT_WRITE);
    t.f.actor = t.ann;
    assert_int_equal(fx_copy(&t.f, own, "1", t.inbox, false), 0);
    assert_int_equal(fx_message(&t.f, t.inbox, 10).flags, DRAFT);
    assert_int_equal(fx_append(&t.f, t.inbox, 3, 1, SEEN | DELETED | FLAGGED, NULL), 0);
    assert_int_equal(fx_message(&t.f, t.inbox, 11).flags, FLAGGED);
    assert_int_equal(fx_flags(&t.f, t.inbox, "1", REPLACE, DELETED | DRAFT, "word", UINT64_MAX), 0);
    assert_int_equal(fx_message(&t.f, t.inbox, 1).flags, DRAFT);
    share(&t, "ann@x.org", MEMBER & ~STORE_RIGHT_WRITE);
    t.f.actor = t.ann;
    assert_int_equal(fx_copy(&t.f, own, "1", archive, false), 0);
    assert_int_equal(fx_message(&t.f, archive, 1).flags, DELETED | SEEN);
    assert_int_equal(fx_message(&t.f, archive, 1).keywords.word[0], 0);
    share(&t, "ann@x.org", MEMBER);
    t.f.actor = t.ann;
    assert_int_equal(fx_copy(&t.f, t.inbox, "2:3", own, true), 0);
    assert_string_equal(fx_uids(&t.f, t.inbox), "1,4:11");
    assert_int_equal(fx_create(&t.f, t.ann, "Shared/info@x.org/new/one"), 0);
    assert_true(fx_mailbox(&t.f, t.info, "new/one") != 0);
    assert_int_equal(fx_rename(&t.f, t.ann, "Shared/info@x.org/new", "Shared/info@x.org/old"), 0);
    assert_int_equal(fx_rename(&t.f, t.ann, "Shared/info@x.org/old", "mine"), ERR_DENIED);
    assert_int_equal(fx_rename(&t.f, t.ann, "Sent", "Shared/info@x.org/Sent2"), ERR_DENIED);
    assert_int_equal(fx_rename(&t.f, t.ann, "Shared/info@x.org/INBOX", "Shared/info@x.org/taken"), ERR_DENIED);
    assert_int_equal(fx_delete(&t.f, t.ann, "Shared/info@x.org/old/one"), 0);
    assert_int_equal(fx_delete(&t.f, t.ann, "Shared/info@x.org/INBOX"), ERR_DENIED);
    t.f.actor = 0;
    fx_close(&t.f);
}

static void test_one_mailbox(void **state)
{
    struct team t;
    struct store_mailbox m;
    (void)state;
    start(&t, 0);
    uint64_t own = fx_mailbox(&t.f, t.ann, "Archive");
    assert_int_equal(rights(&t, t.ann, own, "bob@x.org", REPLACE, READER), 0);
    assert_string_equal(shared(&t, t.bob), "Shared()+ Shared/ann@x.org()+ Shared/ann@x.org/Archive*");
    assert_int_equal(find(&t, t.bob, "Shared/ann@x.org/INBOX", &m), ERR_NOTFOUND);
    /* Those below it are made with its rights. */
    t.f.actor = t.ann;
    fx_create(&t.f, t.ann, "Archive/2024");
    assert_string_equal(shared(&t, t.bob), "Shared()+ Shared/ann@x.org()+ Shared/ann@x.org/Archive*+ "
                                           "Shared/ann@x.org/Archive/2024*");
    assert_int_equal(rights(&t, t.ann, own, "bob@x.org", ADD, STORE_RIGHT_INSERT), 0);
    assert_int_equal(find(&t, t.bob, "Shared/ann@x.org/Archive", &m), 0);
    assert_int_equal(m.rights, READER | STORE_RIGHT_INSERT);
    /* Nobody finds out who is in another domain, and an owner's rights stay. */
    assert_int_equal(rights(&t, t.ann, own, "eve@y.org", REPLACE, READER), ERR_CONFLICT);
    assert_int_equal(rights(&t, t.ann, own, "nobody@y.org", REPLACE, READER), ERR_CONFLICT);
    assert_int_equal(rights(&t, t.ann, own, "anyone", REPLACE, READER), ERR_CONFLICT);
    assert_int_equal(rights(&t, t.ann, own, "ann@x.org", REPLACE, 0), ERR_EXISTS);
    assert_int_equal(rights(&t, t.ann, own, "bob@x.org", REMOVE, STORE_RIGHTS_ALL), 0);
    assert_string_equal(shared(&t, t.bob), "Shared()+ Shared/ann@x.org()+ Shared/ann@x.org/Archive/2024*");
    assert_int_equal(rights(&t, t.ann, fx_mailbox(&t.f, t.ann, "Archive/2024"), "bob@x.org", REPLACE, 0), 0);
    assert_string_equal(shared(&t, t.bob), "");
    assert_int_equal(fx_records(&t.f, TABLE_SHARE), 0);
    /* Of an account that is shared as a whole one mailbox is kept back. */
    share(&t, "bob@x.org", MEMBER);
    assert_int_equal(rights(&t, t.info, t.inbox, "bob@x.org", REPLACE, 0), 0);
    assert_int_equal(find(&t, t.bob, "Shared/info@x.org/INBOX", &m), ERR_NOTFOUND);
    assert_int_equal(find(&t, t.bob, "Shared/info@x.org/Sent", &m), 0);
    t.f.actor = 0;
    fx_close(&t.f);
}

static void test_seen(void **state)
{
    struct team t;
    (void)state;
    start(&t, 0);
    fx_append(&t.f, t.inbox, 1, 3, 0, NULL);
    share(&t, "ann@x.org", MEMBER);
    share(&t, "bob@x.org", READER);
    fx_deliver(&t.f, 10, &t.info, 1);
    fx_deliver(&t.f, 11, &t.info, 1);
    /* What was there before is read, and what comes is not. */
    assert_string_equal(seen(&t, t.ann, t.inbox), "1:3");
    t.f.actor = t.ann;
    fx_flags(&t.f, t.inbox, "4", ADD, SEEN | FLAGGED, NULL, UINT64_MAX);
    fx_flags(&t.f, t.inbox, "2", REMOVE, SEEN, NULL, UINT64_MAX);
    assert_string_equal(seen(&t, t.ann, t.inbox), "1,3:4");
    assert_string_equal(seen(&t, t.bob, t.inbox), "1:3");
    assert_string_equal(seen(&t, t.info, t.inbox), "");
    assert_int_equal(fx_message(&t.f, t.inbox, 4).flags, FLAGGED);
    /* Ann's other clients hear of it. */
    assert_int_equal(fx_message(&t.f, t.inbox, 2).modseq, fx_info(&t.f, t.inbox).highest_modseq);
    assert_int_equal(unseen(&t, t.ann, t.inbox, NULL), 2);
    assert_int_equal(unseen(&t, t.info, t.inbox, NULL), 5);
    assert_int_equal(unseen(&t, t.eve, t.inbox, NULL), 0);
    /* What one of them puts there as read is read for all: copies of what was sent. */
    fx_append(&t.f, t.inbox, 20, 1, SEEN, NULL);
    assert_string_equal(seen(&t, t.bob, t.inbox), "1:3,6");
    t.f.actor = t.bob;
    fx_flags(&t.f, t.inbox, "6", REMOVE, SEEN, NULL, UINT64_MAX);
    assert_string_equal(seen(&t, t.bob, t.inbox), "1:3");
    assert_string_equal(seen(&t, t.ann, t.inbox), "1,3:4,6");
    /* A copy is read if who copies has read it. */
    fx_copy(&t.f, t.inbox, "3:5", fx_mailbox(&t.f, t.bob, "INBOX"), false);
    assert_string_equal(seen(&t, t.bob, fx_mailbox(&t.f, t.bob, "INBOX")), "1");
    /* It goes where the messages go. */
    t.f.actor = t.info;
    fx_rename(&t.f, t.info, "INBOX", "old");
    assert_string_equal(seen(&t, t.ann, fx_mailbox(&t.f, t.info, "old")), "1,3:4,6");
    t.f.actor = 0;
    fx_close(&t.f);
}

/* ---- who hears of names ---- */

struct heard {
    const struct team *t;
    char text[1024];
};

/* "[old>]name[!]: who hears of it"; "!": only their rights changed; "*": of more than is told one by one. */
static void on_news(void *arg, const struct store_change *c)
{
    struct heard *h = arg;
    const struct {
        uint64_t id;
        char letter;
    } who[] = {{h->t->info, 'i'}, {h->t->ann, 'a'}, {h->t->bob, 'b'}, {h->t->eve, 'e'}};
    size_t at = strlen(h->text);
    at += (size_t)snprintf(h->text + at, sizeof h->text - at, "%s%.*s%s%.*s%s%s: ", at > 0 ? ", " : "", (int)c->more.n,
                           (const char *)c->more.p, c->more.n > 0 ? ">" : "", (int)c->name.n, (const char *)c->name.p,
                           c->rights ? "!" : "", c->kind == STORE_CHANGE_MANY ? "*" : "");
    for (size_t i = 0; i < sizeof who / sizeof *who; i++)
        for (size_t j = 0; j < c->to_n; j++)
            if (c->to[j] == who[i].id && at + 1 < sizeof h->text)
                h->text[at++] = who[i].letter;
    h->text[at] = 0;
}

#define HEARD(h, what)                                                                                                 \
    do {                                                                                                               \
        assert_string_equal((h).text, what);                                                                           \
        (h).text[0] = 0;                                                                                               \
    } while (0)

static void test_news(void **state)
{
    struct team t;
    (void)state;
    start(&t, 0);
    struct heard h = {.t = &t};
    t.f.news = on_news;
    t.f.news_arg = &h;
    fx_listen(&t.f);
    share(&t, "ann@x.org", MEMBER);
    HEARD(h, "Trash!: a, Sent!: a, Junk!: a, INBOX!: a, Drafts!: a, Archive!: a");
    share(&t, "eve@y.org", READER & ~STORE_RIGHT_LOOKUP);
    HEARD(h, "");
    /* what is made, renamed and removed is heard by who may look it up */
    fx_create(&t.f, t.info, "new");
    HEARD(h, "new: ia");
    uint64_t new = fx_mailbox(&t.f, t.info, "new");
    rights(&t, t.info, new, "bob@x.org", REPLACE, READER);
    HEARD(h, "new!: b");
    rights(&t, t.info, new, "bob@x.org", ADD, STORE_RIGHT_INSERT);
    HEARD(h, "");
    fx_rename(&t.f, t.info, "new", "old");
    HEARD(h, "new>old: iab");
    rights(&t, t.info, new, "ann@x.org", REPLACE, 0);
    HEARD(h, "old!: a");
    fx_delete(&t.f, t.info, "old");
    HEARD(h, "old: ib");
    /* one's own list */
    t.f.actor = t.ann;
    fx_subscribe(&t.f, t.ann, "Shared/info@x.org/Junk", false);
    HEARD(h, "Junk: a");
    t.f.actor = t.info;
    fx_subscribe(&t.f, t.info, "Junk", false);
    HEARD(h, "Junk: i");
    /* the end */
    share(&t, "ann@x.org", 0);
    HEARD(h, "*: a"); /* she had other rights in some, and looks for herself */
    fx_create(&t.f, t.info, "secret");
    HEARD(h, "secret: i");
    t.f.actor = 0;
    fx_close(&t.f);
}

/* Rights end at once, and nothing stays behind. */
static void test_end(void **state)
{
    struct team t;
    (void)state;
    start(&t, 2);
    uint64_t runs = fx_records(&t.f, TABLE_RUNS);
    share(&t, "ann@x.org", MEMBER);
    share(&t, "bob@x.org", MEMBER);
    fx_create(&t.f, t.info, "a/b");
    for (unsigned i = 0; i < 8; i++)
        fx_deliver(&t.f, 10 + i, &t.info, 1);
    t.f.actor = t.ann;
    fx_flags(&t.f, t.inbox, "1,3", ADD, SEEN, NULL, UINT64_MAX);
    t.f.actor = t.bob;
    fx_flags(&t.f, t.inbox, "2,4", ADD, SEEN, NULL, UINT64_MAX);
    unsigned told = t.f.changed;
    assert_int_equal(share(&t, "ann@x.org", 0), 0);
    assert_true(t.f.changed > told);
    assert_string_equal(seen(&t, t.ann, t.inbox), "-");
    assert_string_equal(shared(&t, t.ann), "");
    assert_int_equal(share(&t, "ann@x.org", 0), ERR_NOTFOUND);
    /* Who comes back begins anew. */
    share(&t, "ann@x.org", MEMBER);
    assert_string_equal(seen(&t, t.ann, t.inbox), "1:8");
    Merlion__UserRemove u = MERLION__USER_REMOVE__INIT;
    u.address = text("ann@x.org");
    COMMAND(c, user_remove, USER_REMOVE, u);
    fx_run(&t.f, &c);
    fx_scrub(&t.f);
    fx_upkeep(&t.f);
    assert_int_equal(fx_records(&t.f, TABLE_SHARED), 1);
    assert_int_equal(share(&t, NULL, 0), 0);
    fx_upkeep(&t.f);
    assert_int_equal(fx_records(&t.f, TABLE_SHARE) + fx_records(&t.f, TABLE_SHARED) + fx_records(&t.f, TABLE_READER),
                     0);
    fx_expunge(&t.f, t.inbox, NULL, true);
    while (t.f.result->next)
        fx_expunge(&t.f, t.inbox, NULL, true);
    fx_upkeep(&t.f);
    assert_int_equal(fx_records(&t.f, TABLE_RUNS), runs);
    fx_close(&t.f);
}

/* Members u1 … of info@, some at once. */
static int share_many(struct team *t, unsigned first, unsigned n)
{
    char names[100][24], *members[100];
    Merlion__Share m = MERLION__SHARE__INIT;
    for (unsigned i = 0; i < n; i++) {
        snprintf(names[i], sizeof names[i], "u%u@x.org", first + i);
        members[i] = names[i];
    }
    m.address = text("info@x.org");
    m.members = members;
    m.n_members = n;
    m.rights = READER;
    t->f.actor = 0;
    COMMAND(c, share, SHARE, m);
    return fx_run(&t->f, &c);
}

/* As many as there may be, however they come; each is kept out of what is made below a mailbox that is closed for him. */
static void test_members(void **state)
{
    struct team t;
    struct store_mailbox m;
    char name[24];
    uint64_t last = 0;
    (void)state;
    start(&t, 0);
    for (unsigned i = 1; i <= STORE_SHARES_MAX + 1; i++) {
        snprintf(name, sizeof name, "u%u@x.org", i);
        last = i <= STORE_SHARES_MAX ? fx_user(&t.f, name, 0) : last;
    }
    for (unsigned i = 0; i < 4; i++)
        assert_int_equal(share_many(&t, 1 + 100 * i, 100), 0);
    assert_int_equal(share(&t, "ann@x.org", READER), 0);
    assert_int_equal(share_many(&t, 401, 100), ERR_TOOBIG);
    assert_int_equal(share(&t, "ann@x.org", 0), 0);
    assert_int_equal(share_many(&t, 401, 100), 0);
    fx_create(&t.f, t.info, "HR");
    uint64_t hr = fx_mailbox(&t.f, t.info, "HR");
    for (unsigned i = 1; i <= STORE_SHARES_MAX; i++) {
        snprintf(name, sizeof name, "u%u@x.org", i);
        assert_int_equal(rights(&t, t.info, hr, name, REPLACE, 0), 0);
    }
    /* One record for all of them, in each mailbox below. */
    uint64_t records = fx_records(&t.f, TABLE_RIGHTS) + fx_records(&t.f, TABLE_READER);
    assert_int_equal(fx_create(&t.f, t.info, "HR/2027/May"), 0);
    assert_int_equal(fx_records(&t.f, TABLE_RIGHTS) + fx_records(&t.f, TABLE_READER), records + 2);
    assert_int_equal(find(&t, last, "Shared/info@x.org/HR/2027/May", &m), ERR_NOTFOUND);
    assert_int_equal(find(&t, last, "Shared/info@x.org/Sent", &m), 0);
    /* And so many octets an account. */
    int rc = 0;
    for (unsigned i = 0; i < 200 && rc == 0; i++) {
        snprintf(name, sizeof name, "HR/%u", i);
        rc = fx_create(&t.f, t.info, name);
    }
    assert_int_equal(rc, ERR_QUOTA);
    assert_int_equal(fx_create(&t.f, t.info, "other"), 0);
    t.f.actor = 0;
    fx_close(&t.f);
}

/* What colleagues share unasked. */
static void test_refused(void **state)
{
    struct team t;
    (void)state;
    start(&t, 0);
    uint64_t inbox = fx_mailbox(&t.f, t.ann, "INBOX"), sent = fx_mailbox(&t.f, t.ann, "Sent");
    assert_int_equal(rights(&t, t.ann, inbox, "bob@x.org", REPLACE, READER), 0);
    assert_int_equal(rights(&t, t.ann, sent, "bob@x.org", REPLACE, READER), 0);
    /* Fewer for himself, never more, and nothing for others. */
    assert_int_equal(rights(&t, t.bob, inbox, "bob@x.org", ADD, STORE_RIGHT_INSERT), ERR_DENIED);
    assert_int_equal(rights(&t, t.bob, inbox, "info@x.org", REPLACE, 0), ERR_DENIED);
    assert_int_equal(rights(&t, t.bob, inbox, "bob@x.org", REMOVE, STORE_RIGHT_SEEN), 0);
    assert_string_equal(shared(&t, t.bob),
                        "Shared()+ Shared/ann@x.org()+ Shared/ann@x.org/INBOX* Shared/ann@x.org/Sent*");
    assert_int_equal(rights(&t, t.bob, inbox, "bob@x.org", REPLACE, 0), 0);
    assert_string_equal(shared(&t, t.bob), "");
    /* For good: whatever she does, until an operator ends it. */
    assert_int_equal(rights(&t, t.ann, inbox, "bob@x.org", REPLACE, 0), ERR_DENIED);
    assert_int_equal(rights(&t, t.ann, inbox, "bob@x.org", REPLACE, READER), ERR_DENIED);
    assert_int_equal(fx_create(&t.f, t.ann, "INBOX/more"), 0);
    assert_string_equal(shared(&t, t.bob), "");
    /* Of what an operator shares one mailbox is given up. */
    share(&t, "bob@x.org", MEMBER);
    assert_int_equal(rights(&t, t.bob, t.inbox, "bob@x.org", REPLACE, 0), 0);
    assert_string_equal(shared(&t, t.bob),
                        "Shared()+ Shared/info@x.org()+ Shared/info@x.org/Archive* Shared/info@x.org/Drafts* "
                        "Shared/info@x.org/Junk* Shared/info@x.org/Sent* Shared/info@x.org/Trash*");
    /* Or nobody shares but operators. */
    t.f.actor = 0;
    fx_setting(&t.f, SHARING_SETTING, "no", false);
    assert_int_equal(rights(&t, t.ann, inbox, "info@x.org", REPLACE, READER), ERR_DENIED);
    assert_int_equal(rights(&t, t.ann, inbox, "info@x.org", REPLACE, 0), 0);
    t.f.actor = 0;
    fx_close(&t.f);
}

/* Counting looks at a few records at a time, also where somebody has made them many. */
static void test_count(void **state)
{
    struct team t;
    char uids[512];
    unsigned steps;
    (void)state;
    start(&t, 0);
    share(&t, "bob@x.org", READER);
    fx_append(&t.f, t.inbox, 1, 1000, 0, NULL);
    t.f.actor = t.bob;
    for (unsigned uid = 2; uid <= 1000;) {
        size_t n = 0;
        for (unsigned i = 0; i < 50; i++, uid += 2)
            n += (size_t)snprintf(uids + n, sizeof uids - n, "%s%u", n ? "," : "", uid);
        assert_int_equal(fx_flags(&t.f, t.inbox, uids, ADD, SEEN, NULL, UINT64_MAX), 0);
    }
    assert_int_equal(unseen(&t, t.bob, t.inbox, &steps), 500);
    assert_true(steps >= 500 / RUNS_MAX && steps <= 500 / (RUNS_MAX / 4));
    t.f.actor = 0;
    fx_close(&t.f);
}

struct news {
    unsigned told, aside;
};

static bool news_add(void *arg, const struct store_message *m)
{
    struct news *n = arg;
    n->told += !m->aside;
    n->aside += m->aside;
    return true;
}

static struct news news(struct team *t, uint64_t account, uint64_t since)
{
    struct news n = {0};
    struct store_view *v = view_as(t, account);
    assert_int_equal(store_changes(v, t->inbox, since, news_add, &n, NULL), 0);
    store_view_close(&v);
    return n;
}

/* What a member has read is news for his other clients, and for nobody else. */
static void test_aside(void **state)
{
    struct team t;
    (void)state;
    start(&t, 0);
    fx_append(&t.f, t.inbox, 1, 9, 0, NULL);
    share(&t, "ann@x.org", MEMBER);
    share(&t, "bob@x.org", READER);
    uint64_t since = fx_info(&t.f, t.inbox).highest_modseq;
    t.f.actor = t.bob;
    fx_flags(&t.f, t.inbox, "1:9", REMOVE, SEEN, NULL, UINT64_MAX);
    assert_int_equal(news(&t, t.bob, since).told, 9);
    assert_int_equal(news(&t, t.ann, since).told + news(&t, t.info, since).told, 0);
    assert_int_equal(news(&t, t.ann, since).aside, 9);
    /* What all see is news for all, also behind it. */
    t.f.actor = t.ann;
    fx_flags(&t.f, t.inbox, "2:3", ADD, FLAGGED, NULL, UINT64_MAX);
    t.f.actor = t.bob;
    fx_flags(&t.f, t.inbox, "1:9", ADD, SEEN, NULL, UINT64_MAX);
    assert_int_equal(news(&t, t.ann, since).told, 2);
    assert_int_equal(news(&t, t.info, since).told, 2);
    uint64_t now = fx_info(&t.f, t.inbox).highest_modseq;
    t.f.actor = t.info;
    fx_flags(&t.f, t.inbox, "5", ADD, SEEN, NULL, UINT64_MAX);
    assert_int_equal(news(&t, t.bob, now).told, 1);
    t.f.actor = 0;
    fx_close(&t.f);
}

static int note(struct team *t, uint64_t actor, uint64_t mailbox, const char *name, size_t value_n)
{
    static uint8_t value[STORE_NOTE_MAX + 1];
    Merlion__SetNotes m = MERLION__SET_NOTES__INIT;
    Merlion__Note one = MERLION__NOTE__INIT, *list[] = {&one};
    one.name = text(name);
    one.gone = value_n == 0;
    one.value = (ProtobufCBinaryData){value_n, value};
    m.mailbox = mailbox;
    m.account = actor;
    m.notes = list;
    m.n_notes = 1;
    t->f.actor = actor;
    COMMAND(c, set_notes, SET_NOTES, m);
    return fx_run(&t->f, &c);
}

static bool note_count(void *arg, struct slice name, struct slice value)
{
    (void)name, (void)value;
    ++*(unsigned *)arg;
    return true;
}

static unsigned notes(struct team *t, uint64_t mailbox, enum annotation kind)
{
    unsigned n = 0;
    struct store_view *v = view_as(t, 0);
    store_note_each(v, mailbox, kind, note_count, &n);
    store_view_close(&v);
    return n;
}

/* RFC 5464: who may, how much, and where they go. */
static void test_notes(void **state)
{
    struct team t;
    char name[40];
    (void)state;
    start(&t, 0);
    share(&t, "ann@x.org", MEMBER);
    share(&t, "bob@x.org", READER);
    assert_int_equal(note(&t, t.info, t.inbox, "/private/comment", 10), 0);
    assert_int_equal(note(&t, t.ann, t.inbox, "/shared/comment", 10), 0);
    assert_int_equal(note(&t, t.ann, t.inbox, "/private/comment", 10), ERR_CONFLICT);
    assert_int_equal(note(&t, t.bob, t.inbox, "/shared/comment", 10), ERR_DENIED);
    assert_int_equal(note(&t, t.eve, t.inbox, "/shared/comment", 10), ERR_NOTFOUND);
    assert_int_equal(note(&t, t.ann, 0, "/private/vendor/x/y", 10), 0);
    assert_int_equal(note(&t, t.ann, 0, "/shared/comment", 10), ERR_DENIED);
    static const char *const bad[] = {"/comment",   "/shared/",    "/shared/A", "/shared//a",
                                      "/shared/a*", "/shared/a b", ""};
    for (size_t i = 0; i < sizeof bad / sizeof *bad; i++)
        assert_int_equal(note(&t, t.info, t.inbox, bad[i], 1), ERR_INVALID);
    assert_int_equal(note(&t, t.info, t.inbox, "/shared/long", STORE_NOTE_MAX + 1), ERR_TOOBIG);
    assert_int_equal(note(&t, t.info, t.inbox, "/shared/long", STORE_NOTE_MAX), 0);
    assert_int_equal(note(&t, t.info, t.inbox, "/shared/more", STORE_NOTE_MAX), ERR_QUOTA);
    assert_int_equal(note(&t, t.info, t.inbox, "/shared/long", 0), 0);
    for (unsigned i = 1; i < 100; i++) {
        snprintf(name, sizeof name, "/shared/vendor/x/%u", i);
        assert_int_equal(note(&t, t.info, t.inbox, name, 1), 0);
    }
    assert_int_equal(note(&t, t.info, t.inbox, "/shared/one/more", 1), ERR_QUOTA);
    assert_int_equal(notes(&t, t.inbox, ANNOTATION_SHARED), 100);
    /* RFC 5464 4.1: a renamed INBOX keeps them, and so does the new mailbox. */
    fx_rename(&t.f, t.info, "INBOX", "old");
    uint64_t old = fx_mailbox(&t.f, t.info, "old");
    assert_true(notes(&t, old, ANNOTATION_PRIVATE) == 1 && notes(&t, t.inbox, ANNOTATION_SHARED) == 100);
    fx_delete(&t.f, t.info, "old");
    assert_int_equal(notes(&t, old, ANNOTATION_PRIVATE) + notes(&t, old, ANNOTATION_SHARED), 0);
    t.f.actor = 0;
    fx_close(&t.f);
}

/* ---- many changes, against a table of who has read what ---- */

enum { UIDS = 400, ACTORS = 3 };
struct model {
    uint32_t uid;
    bool is, read[ACTORS]; /* info, ann, bob */
};

static unsigned dice(uint64_t *seed, unsigned n)
{
    *seed = *seed * 6364136223846793005u + 1442695040888963407u;
    return (unsigned)(*seed >> 33) % n;
}

static void model_compare(struct team *t, const struct model *model, unsigned n, const uint64_t *who)
{
    struct store_mailbox m;
    for (unsigned a = 0; a < ACTORS; a++) {
        struct uid_set want = {0}, have = {0};
        uint32_t left = 0, first = 0;
        for (unsigned i = 1; i < n; i++) {
            if (model[i].is && model[i].read[a])
                uid_set_add(&want, i, i);
            if (model[i].is && !model[i].read[a] && left++ == 0)
                first = i;
        }
        struct store_view *v = view_as(t, who[a]);
        store_message_each(v, t->inbox, 1, UINT32_MAX, seen_add, &have);
        store_view_close(&v);
        assert_int_equal(have.n, want.n);
        for (size_t i = 0; i < want.n; i++)
            assert_true(have.ranges[i].first == want.ranges[i].first && have.ranges[i].last == want.ranges[i].last);
        assert_int_equal(find(t, who[a], a ? "Shared/info@x.org/INBOX" : "INBOX", &m), 0);
        assert_int_equal(unseen(t, who[a], t->inbox, NULL), left);
        assert_true(a || (m.unseen == left && m.first_unseen_uid == first));
        uid_set_close(&want);
        uid_set_close(&have);
    }
}

static void test_random(void **state)
{
    struct team t;
    struct model *model = mem_zalloc((UIDS + 20) * sizeof *model);
    uint64_t seed = 7;
    (void)state;
    start(&t, 8);
    const uint64_t who[ACTORS] = {t.info, t.ann, t.bob};
    unsigned n = 1;
    fx_append(&t.f, t.inbox, 1, 5, 0, NULL);
    for (; n < 6; n++)
        model[n] = (struct model){.is = true, .read = {false, true, true}};
    share(&t, "ann@x.org", MEMBER);
    share(&t, "bob@x.org", MEMBER);
    for (unsigned round = 0; round < 1500 && n < UIDS; round++) {
        unsigned a = dice(&seed, ACTORS), uid = 1 + dice(&seed, n), on = dice(&seed, 2);
        char uids[24];
        t.f.actor = who[a];
        if (dice(&seed, 4) == 0) { /* one comes */
            bool read = dice(&seed, 3) == 0;
            assert_int_equal(fx_append(&t.f, t.inbox, 100 + n, 1, read ? SEEN : 0, NULL), 0);
            model[n++] = (struct model){.is = true, .read = {read, read, read}};
        } else if (dice(&seed, 12) == 0) { /* some go */
            snprintf(uids, sizeof uids, "%u", uid);
            assert_int_equal(fx_expunge(&t.f, t.inbox, uids, true), 0);
            model[uid].is = false;
        } else {
            unsigned last = uid + dice(&seed, 8);
            snprintf(uids, sizeof uids, "%u:%u", uid, last);
            assert_int_equal(fx_flags(&t.f, t.inbox, uids, on ? ADD : REMOVE, SEEN, NULL, UINT64_MAX), 0);
            for (; uid <= last && uid < n; uid++)
                model[uid].read[a] = on;
        }
        if (round % 50 == 0)
            model_compare(&t, model, n, who);
    }
    model_compare(&t, model, n, who);
    /* A copy of many is shown as a part of its own, and joined with the others later. */
    t.f.actor = 0;
    fx_reopen(&t.f);
    model_compare(&t, model, n, who);
    mem_free(model);
    fx_close(&t.f);
}

static void test_name_ranges(void **state)
{
    struct team t;
    char deep[400] = "Shared/info@x.org/a/", *inner = deep + strlen("Shared/info@x.org/");
    (void)state;
    start(&t, 0);
    fx_format(&t.f, STORE_FORMAT_WIDE);
    memset(deep + strlen(deep), 'x', 300);
    inner[270] = inner[290] = '/';
    assert_int_equal(fx_create(&t.f, t.info, inner), 0);
    assert_int_equal(fx_create(&t.f, t.info, "a/b/c"), 0);
    assert_int_equal(fx_create(&t.f, t.info, "a b"), 0);
    assert_int_equal(fx_create(&t.f, t.info, "INBOX/old"), 0);
    assert_int_equal(fx_create(&t.f, t.bob, "Shared/mine"), 0);
    assert_int_equal(fx_subscribe(&t.f, t.info, "a/gone", true), 0);
    assert_int_equal(share(&t, "ann@x.org", MEMBER), 0);
    assert_int_equal(rights(&t, 0, fx_mailbox(&t.f, t.info, "a/b/c"), "ann@x.org", REPLACE, STORE_RIGHT_POST), 0);
    assert_int_equal(rights(&t, 0, fx_mailbox(&t.f, t.info, inner), "bob@x.org", REPLACE, READER), 0);
    assert_int_equal(rights(&t, 0, fx_mailbox(&t.f, t.info, "a"), "bob@x.org", REPLACE, READER), 0);
    const uint64_t viewers[] = {t.info, t.ann, t.bob, t.eve};
    const char *const names[] = {deep, inner, "Shared/info@x.org/a/b/c", "Shared/mine", "INBOX/old", "a/gone"};
    for (size_t i = 0; i < sizeof viewers / sizeof *viewers; i++)
        for (size_t k = 0; k < sizeof names / sizeof *names; k++)
            ranges_check(&t, viewers[i], names[k]);
    fx_close(&t.f);
}

/* The rows that it takes to list a prefix, up to the limit. Fails unless `found` says whether anything is listed. */
static size_t rows_read(struct team *t, uint64_t account, const char *prefix, size_t limit, bool found)
{
    struct arena a = {0};
    struct listed l = {0};
    size_t left = limit;
    struct store_view *v = view_as(t, account);
    store_visible_each(v, &a, (struct name_range){slice_str(prefix), false}, &left, listed_add, &l);
    assert_int_equal(buf_len(&l.text) > 0, found);
    buf_close(&l.text);
    store_view_close(&v);
    arena_close(&a);
    return limit - left;
}

static void test_rows_of_a_listing(void **state)
{
    struct team t;
    char name[300];
    (void)state;
    start(&t, 0);
    fx_format(&t.f, STORE_FORMAT_WIDE);
    memset(name, 'x', NAME_VERBATIM);
    for (unsigned i = 0; i < 50; i++) {
        snprintf(name + NAME_VERBATIM, sizeof name - NAME_VERBATIM, "%04u", i);
        assert_int_equal(fx_create(&t.f, t.info, name), 0);
    }
    assert_int_equal(rights(&t, 0, fx_mailbox(&t.f, t.info, name), "bob@x.org", REPLACE, READER), 0);
    /* Rows count although none is in the range. */
    name[NAME_VERBATIM] = 'z';
    assert_int_equal(rows_read(&t, t.info, name, 1000, false), 50);
    assert_int_equal(rows_read(&t, t.info, name, 10, false), 10);
    /* A member with one mailbox does not read the owner's other names. */
    assert_in_range(rows_read(&t, t.bob, "Shared/info@x.org/x", 1000, true), 1, 5);
    assert_in_range(rows_read(&t, t.bob, "Shared/info@x.org/y", 1000, false), 1, 5);
    fx_close(&t.f);
}

/* From format 3 on, a read-only share also limits the member's rights in single mailboxes, and nobody else's. */
static void test_read_only_share(void **state)
{
    (void)state;
    for (uint32_t format = STORE_FORMAT_DURABLE - 1; format <= STORE_FORMAT_DURABLE; format++) {
        struct team t;
        struct store_mailbox m;
        start(&t, 0);
        fx_format(&t.f, format);
        uint64_t sent = fx_mailbox(&t.f, t.info, "Sent");
        assert_int_equal(rights(&t, t.info, t.inbox, "ann@x.org", REPLACE, STORE_RIGHTS_ALL), 0);
        assert_int_equal(rights(&t, t.info, t.inbox, "bob@x.org", REPLACE, MEMBER), 0);
        assert_int_equal(rights(&t, t.info, sent, "ann@x.org", REPLACE, STORE_RIGHT_INSERT), 0);
        assert_int_equal(share(&t, "ann@x.org", MEMBER), 0);
        assert_int_equal(find(&t, t.ann, "Shared/info@x.org/INBOX", &m), 0);
        assert_int_equal(m.rights, STORE_RIGHTS_ALL);

        bool limits = format == STORE_FORMAT_DURABLE;
        assert_int_equal(share(&t, "ann@x.org", READER), 0);
        assert_int_equal(find(&t, t.ann, "Shared/info@x.org/INBOX", &m), 0);
        assert_int_equal(m.rights, limits ? READER : STORE_RIGHTS_ALL);
        assert_int_equal(find(&t, t.ann, "Shared/info@x.org/Sent", &m), limits ? ERR_NOTFOUND : 0);
        assert_int_equal(find(&t, t.bob, "Shared/info@x.org/INBOX", &m), 0);
        assert_int_equal(m.rights, MEMBER);
        fx_close(&t.f);
    }
}

/* The helper's values are zero bytes: no special use. */
static void test_special_use(void **state)
{
    (void)state;
    for (uint32_t format = STORE_FORMAT_DURABLE - 1; format <= STORE_FORMAT_DURABLE; format++) {
        struct team t;
        struct store_mailbox m;
        bool known = format == STORE_FORMAT_DURABLE;
        start(&t, 0);
        fx_format(&t.f, format);
        share(&t, "ann@x.org", MEMBER);
        uint64_t sent = fx_mailbox(&t.f, t.info, "Sent");
        assert_int_equal(note(&t, t.ann, sent, "specialuse", 1), known ? ERR_CONFLICT : ERR_INVALID);
        assert_int_equal(note(&t, t.info, sent, "specialuse", 2), ERR_INVALID);
        assert_int_equal(note(&t, t.info, sent, "specialuse", 1), known ? 0 : ERR_INVALID);
        assert_int_equal(find(&t, t.info, "Sent", &m), 0);
        assert_int_equal(m.use == 0, known);
        fx_close(&t.f);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_names),       cmocka_unit_test(test_rights),
        cmocka_unit_test(test_one_mailbox), cmocka_unit_test(test_seen),
        cmocka_unit_test(test_end),         cmocka_unit_test(test_random),
        cmocka_unit_test(test_notes),       cmocka_unit_test(test_members),
        cmocka_unit_test(test_refused),     cmocka_unit_test(test_news),
        cmocka_unit_test(test_count),       cmocka_unit_test(test_aside),
        cmocka_unit_test(test_name_ranges), cmocka_unit_test(test_read_only_share),
        cmocka_unit_test(test_special_use), cmocka_unit_test(test_rows_of_a_listing),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
