/* The limits that format 3 raises: keywords in a mailbox, and the length of its name. */
#include "store/tables/schema.h"
#include "tests/unit/store/support_state.h"

enum { ADD = 1, REMOVE = 2, LONGEST = 1000 };
static const uint64_t ANY = UINT64_MAX;

struct user {
    struct fx f;
    uint64_t id, inbox, sent;
};

static void start(struct user *u, uint32_t format)
{
    fx_open(&u->f);
    fx_format(&u->f, format);
    fx_domain(&u->f, "x.org", NULL);
    u->id = fx_user(&u->f, "a@x.org", 0);
    u->inbox = fx_mailbox(&u->f, u->id, "INBOX");
    u->sent = fx_mailbox(&u->f, u->id, "Sent");
}

static bool has(struct user *u, uint64_t mailbox, uint32_t uid, const char *keyword)
{
    struct store_view *v;
    struct store_mailbox m;
    struct store_message msg = fx_message(&u->f, mailbox, uid);
    assert_int_equal(store_view_open(u->f.s, &v), 0);
    assert_int_equal(store_mailbox_get(v, mailbox, &m), 0);
    unsigned slot = keyword_table_find(&m.keywords, slice_str(keyword));
    store_view_close(&v);
    return keyword_set_has(&msg.keywords, slot);
}

static unsigned count(struct user *u, uint64_t mailbox, uint32_t uid)
{
    struct store_message msg = fx_message(&u->f, mailbox, uid);
    return keyword_set_count(&msg.keywords);
}

/* Levels of equal length, made of one letter. */
static char *name_make(char *out, char letter, size_t n, size_t level)
{
    memset(out, letter, n);
    for (size_t i = level; i + 1 < n; i += level + 1)
        out[i] = '/';
    out[n] = '\0';
    return out;
}

static void old_limits_hold_in_format_2(void **state)
{
    struct user u;
    char name[LONGEST + 1];
    (void)state;
    start(&u, 2);
    fx_append(&u.f, u.inbox, 1, 1, 0, NULL);
    assert_int_equal(fx_keywords(&u.f, u.inbox, "1", 64), 0);
    assert_int_equal(fx_keywords(&u.f, u.inbox, "1", 65), ERR_TOOBIG);
    assert_int_equal(fx_create(&u.f, u.id, name_make(name, 'a', 256, 100)), ERR_INVALID);
    assert_int_equal(fx_subscribe(&u.f, u.id, name, true), ERR_INVALID);
    assert_int_equal(fx_rename(&u.f, u.id, "Sent", name), ERR_INVALID);
    assert_int_equal(fx_create(&u.f, u.id, name_make(name, 'a', 255, 100)), 0);
    fx_close(&u.f);
}

static void a_full_table_refuses_until_a_slot_is_free(void **state)
{
    struct user u;
    (void)state;
    start(&u, STORE_FORMAT_WIDE);
    fx_append(&u.f, u.inbox, 1, 2, 0, NULL);
    assert_int_equal(fx_keywords(&u.f, u.inbox, "1", KEYWORDS_MAX), 0);
    assert_int_equal(count(&u, u.inbox, 1), KEYWORDS_MAX);
    assert_int_equal(fx_flags(&u.f, u.inbox, "2", ADD, 0, "K700", ANY), 0);
    assert_int_equal(fx_flags(&u.f, u.inbox, "1", REMOVE, 0, "k700", ANY), 0);
    assert_int_equal(fx_append(&u.f, u.inbox, 5, 1, 0, "a-longer-name"), ERR_TOOBIG);
    assert_int_equal(fx_flags(&u.f, u.inbox, "2", REMOVE, 0, "k700", ANY), 0);
    assert_int_equal(fx_append(&u.f, u.inbox, 5, 1, 0, "a-longer-name"), 0);
    assert_true(has(&u, u.inbox, 3, "a-longer-name") && !has(&u, u.inbox, 1, "a-longer-name"));
    assert_true(has(&u, u.inbox, 1, "k699") && has(&u, u.inbox, 1, "k701") && has(&u, u.inbox, 1, "k1023"));
    fx_close(&u.f);
}

static void unused_slots_keep_the_table_small(void **state)
{
    struct user u;
    char name[16];
    (void)state;
    start(&u, STORE_FORMAT_WIDE);
    fx_append(&u.f, u.inbox, 1, 1, 0, NULL);
    for (unsigned i = 0; i < 100; i++) {
        snprintf(name, sizeof name, "k%u", i);
        assert_int_equal(fx_flags(&u.f, u.inbox, "1", 0, 0, name, ANY), 0);
    }
    assert_int_equal(fx_info(&u.f, u.inbox).keywords.n, 64);
    assert_true(has(&u, u.inbox, 1, "k99"));
    fx_close(&u.f);
}

static void keywords_follow_their_messages(void **state)
{
    struct user u;
    struct fx peer;
    (void)state;
    start(&u, STORE_FORMAT_WIDE);
    fx_append(&u.f, u.inbox, 1, 1, 0, NULL);
    fx_append(&u.f, u.sent, 2, 1, 0, "first");
    assert_int_equal(fx_keywords(&u.f, u.inbox, "1", 1000), 0);
    assert_int_equal(fx_append(&u.f, u.inbox, 3, 1, 0, "last"), 0);
    assert_int_equal(fx_copy(&u.f, u.inbox, "1", u.sent, false), 0);
    assert_int_equal(fx_copy(&u.f, u.inbox, "2", u.sent, true), 0);
    assert_true(count(&u, u.sent, 2) == 1000 && has(&u, u.sent, 2, "k999") && !has(&u, u.sent, 2, "first"));
    assert_int_equal(fx_rename(&u.f, u.id, "INBOX", "Old"), 0);
    assert_true(has(&u, fx_mailbox(&u.f, u.id, "Old"), 1, "k999"));
    fx_open(&peer);
    fx_transfer(&u.f, &peer, 4096);
    fx_close(&peer);
    assert_int_equal(fx_delete(&u.f, u.id, "Sent"), 0);
    fx_scrub(&u.f);
    fx_upkeep(&u.f);
    assert_int_equal(fx_undelete(&u.f, u.id, "3", "Old"), 0);
    assert_true(has(&u, fx_mailbox(&u.f, u.id, "Old"), 3, "last"));
    fx_close(&u.f);
}

static void an_account_has_a_budget_for_names(void **state)
{
    static char names[KEYWORDS_MAX][KEYWORD_BYTES_MAX + 1], *list[KEYWORDS_MAX];
    enum { FIT = (16 << 20) / ((KEYWORDS_MAX - 64) * (32 + KEYWORD_BYTES_MAX)) };
    Merlion__StoreFlags m = MERLION__STORE_FLAGS__INIT;
    Merlion__UidRange one = MERLION__UID_RANGE__INIT, *uids[] = {&one};
    COMMAND(c, store_flags, STORE_FLAGS, m);
    struct user u;
    char name[16];
    (void)state;
    start(&u, STORE_FORMAT_WIDE);
    for (unsigned i = 0; i < KEYWORDS_MAX; i++) {
        list[i] = names[i];
        snprintf(names[i], sizeof names[i], "%-*u", KEYWORD_BYTES_MAX, i);
        memset(strchr(names[i], ' '), 'k', strlen(strchr(names[i], ' ')));
    }
    one.first = one.last = 1;
    m.mailbox = u.inbox;
    m.uids = uids;
    m.n_uids = 1;
    m.keywords = list;
    m.n_keywords = KEYWORDS_MAX;
    fx_append(&u.f, u.inbox, 1, 1, 0, NULL);
    assert_int_equal(fx_run(&u.f, &c), 0);
    for (unsigned i = 1; i < FIT; i++) { /* each new mailbox gets a copy of INBOX's names */
        snprintf(name, sizeof name, "m%u", i);
        assert_int_equal(fx_rename(&u.f, u.id, "INBOX", name), 0);
    }
    assert_int_equal(fx_rename(&u.f, u.id, "INBOX", "more"), ERR_TOOBIG);
    uint64_t source = fx_mailbox(&u.f, u.id, "m1");
    assert_int_equal(fx_copy(&u.f, source, "1", u.sent, false), ERR_TOOBIG);
    /* That attempt has used up the budget. A free slot can still be given to a name of the same length. */
    char other[KEYWORD_BYTES_MAX + 1];
    name_make(other, 'z', KEYWORD_BYTES_MAX, KEYWORD_BYTES_MAX);
    assert_int_equal(fx_flags(&u.f, source, "1", ADD, 0, other, ANY), ERR_TOOBIG);
    assert_int_equal(fx_flags(&u.f, source, "1", REMOVE, 0, names[700], ANY), 0);
    assert_int_equal(fx_flags(&u.f, source, "1", ADD, 0, other, ANY), 0);
    assert_true(has(&u, source, 1, other) && count(&u, source, 1) == KEYWORDS_MAX);
    assert_int_equal(fx_delete(&u.f, u.id, "m2"), 0);
    assert_int_equal(fx_copy(&u.f, source, "1", u.sent, false), 0);
    fx_close(&u.f);
}

static void long_names_form_a_hierarchy(void **state)
{
    static const size_t levels[] = {50, 127, 254, 255, 256, 499};
    struct user u;
    char name[LONGEST + 2], parent[LONGEST + 1];
    (void)state;
    start(&u, STORE_FORMAT_WIDE);
    for (size_t i = 0; i < sizeof levels / sizeof *levels; i++) {
        assert_int_equal(fx_create(&u.f, u.id, name_make(name, 'a', LONGEST + 1, levels[i])), ERR_INVALID);
        assert_int_equal(fx_create(&u.f, u.id, name_make(name, 'a', LONGEST, levels[i])), 0);
        assert_int_equal(fx_create(&u.f, u.id, name), ERR_EXISTS);
        uint64_t id = fx_mailbox(&u.f, u.id, name);
        assert_false(fx_info(&u.f, id).has_children);
        name_make(parent, 'a', (size_t)(strrchr(name, '/') - name), levels[i]);
        assert_true(fx_info(&u.f, fx_mailbox(&u.f, u.id, parent)).has_children);
        name[LONGEST - 1] = 'z';
        assert_int_equal(fx_mailbox(&u.f, u.id, name), 0);
        assert_int_equal(fx_subscribe(&u.f, u.id, name, true), 0);
        name[LONGEST - 1] = 'a';

        char top[LONGEST + 1], longer[LONGEST + 1];
        name_make(top, 'a', levels[i], LONGEST);
        assert_int_equal(fx_rename(&u.f, u.id, top, name_make(longer, 'b', levels[i] + 1, LONGEST)), ERR_INVALID);
        assert_int_equal(fx_rename(&u.f, u.id, top, "short"), 0);
        assert_int_equal(fx_mailbox(&u.f, u.id, name), 0);
        fx_scrub(&u.f);
        assert_int_equal(fx_rename(&u.f, u.id, "short", top), 0);
        assert_int_equal(fx_mailbox(&u.f, u.id, name), id);
    }
    fx_close(&u.f);
}

static void undelete_recreates_a_long_name(void **state)
{
    struct user u;
    char name[LONGEST + 1];
    (void)state;
    start(&u, STORE_FORMAT_WIDE);
    assert_int_equal(fx_create(&u.f, u.id, name_make(name, 'a', LONGEST, LONGEST)), 0);
    fx_append(&u.f, fx_mailbox(&u.f, u.id, name), 1, 1, 0, NULL);
    assert_int_equal(fx_delete(&u.f, u.id, name), 0);
    fx_upkeep(&u.f);
    assert_int_equal(fx_mailbox(&u.f, u.id, name), 0);
    assert_int_equal(fx_undelete(&u.f, u.id, "1", NULL), 0);
    assert_int_equal(fx_info(&u.f, fx_mailbox(&u.f, u.id, name)).exists, 1);
    fx_close(&u.f);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(old_limits_hold_in_format_2),
        cmocka_unit_test(a_full_table_refuses_until_a_slot_is_free),
        cmocka_unit_test(unused_slots_keep_the_table_small),
        cmocka_unit_test(keywords_follow_their_messages),
        cmocka_unit_test(an_account_has_a_budget_for_names),
        cmocka_unit_test(long_names_form_a_hierarchy),
        cmocka_unit_test(undelete_recreates_a_long_name),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
