/* Two stores stand for paired clusters: the owner of b.org records its changes, and a.org's cluster applies them. */
#include "store/address_change.h"
#include "store/address_history.h"
#include "store/ownership.h"
#include "store/removal.h"
#include "tests/unit/store/support_attributes.h"

#define PEER "00000000000000aa"
#define OTHER_PEER "00000000000000bb"

struct pair {
    struct fx a, b;
};

static void setup(struct pair *p, uint32_t format)
{
    fx_open(&p->a);
    fx_open(&p->b);
    fx_format(&p->a, format);
    fx_format(&p->b, format);
    fx_domain(&p->a, "a.org", NULL);
    fx_domain(&p->b, "b.org", NULL);
    fx_user(&p->b, "bob@b.org", 0);
    fx_user(&p->b, "eve@b.org", 0);
    fx_alias(&p->b, "role@b.org", "bob@b.org", NULL);
    fx_alias(&p->a, "list@a.org", "role@b.org", "eve@b.org");
    assert_int_equal(fx_attribute_set(&p->b, "", PAIR_PEER_PREFIX PEER, "x"), 0);
    assert_int_equal(fx_attribute_set(&p->b, "", PAIR_PEER_PREFIX OTHER_PEER, "x"), 0);
}

static void teardown(struct pair *p)
{
    fx_close(&p->a);
    fx_close(&p->b);
}

static void user_remove(struct fx *f, const char *address)
{
    Merlion__UserRemove m = MERLION__USER_REMOVE__INIT;
    COMMAND(c, user_remove, USER_REMOVE, m);
    m.address = text(address);
    assert_int_equal(fx_run(f, &c), 0);
}

static void alias_remove(struct fx *f, const char *address)
{
    Merlion__AliasRemove m = MERLION__ALIAS_REMOVE__INIT;
    COMMAND(c, alias_remove, ALIAS_REMOVE, m);
    m.address = text(address);
    assert_int_equal(fx_run(f, &c), 0);
}

struct row {
    struct arena arena;
    struct slice name, value;
};

static bool row_take(void *arg, struct slice name, struct slice value)
{
    struct row *row = arg;
    row->name = arena_copy(&row->arena, name);
    row->value = arena_copy(&row->arena, value);
    return false;
}

static void attribute_set(struct fx *f, struct arena *a, struct slice name, struct slice value)
{
    Merlion__Command c;
    attributes_command_add(a, attributes_command(a, &c), owner_cluster(), name, value);
    assert_int_equal(fx_run(f, &c), 0);
}

/* Applies each change that `from` has for the peer twice. Returns their number. */
static unsigned changes_pass(struct fx *from, const char *prefix, struct fx *to)
{
    for (unsigned n = 0;; n++) {
        struct store_view *v;
        struct row row = {0};
        Merlion__Upkeep upkeep = MERLION__UPKEEP__INIT;
        COMMAND(c, upkeep, UPKEEP, upkeep);
        assert_int_equal(store_view_open(from->s, &v), 0);
        store_attribute_each(v, owner_cluster(), slice_str(prefix), SLICE_LITERAL(""), row_take, &row);
        store_view_close(&v);
        if (row.name.n == 0)
            return n;
        for (int i = 0; i < 2; i++) {
            attribute_set(to, &row.arena, SLICE_LITERAL(ADDRESS_CHANGE_APPLY), row.value);
            for (int step = 0; step < 5; step++) /* a domain's rename has several */
                assert_int_equal(fx_run(to, &c), 0);
        }
        attribute_set(from, &row.arena, row.name, SLICE_LITERAL(""));
        arena_close(&row.arena);
    }
}

static void list_follows(struct pair *p, unsigned changes, struct slice expected)
{
    struct store_view *v;
    struct slice targets;
    assert_int_equal(changes_pass(&p->b, ADDRESS_CHANGE_PREFIX PEER, &p->a), changes);
    assert_int_equal(store_view_open(p->a.s, &v), 0);
    assert_int_equal(store_alias_find(v, SLICE_LITERAL("list@a.org"), &targets), 0);
    assert_true(slice_eq(targets, expected));
    store_view_close(&v);
}

/* The alias role@b.org loses its only target, and so counts as another address of the user. */
static void test_removed_user(void **state)
{
    struct pair p;
    (void)state;
    setup(&p, STORE_FORMAT_ADDRESS_CHANGE);
    user_remove(&p.b, "bob@b.org");
    list_follows(&p, 2, SLICE_LITERAL("eve@b.org"));
    fx_user(&p.b, "bob@b.org", 0);
    fx_alias(&p.b, "role@b.org", "bob@b.org", NULL);
    list_follows(&p, 0, SLICE_LITERAL("eve@b.org"));
    assert_string_equal(fx_attributes(&p.a, "", ADDRESS_CHANGE_APPLY, ""), "");

    /* The other peer gets the same. Sent to the owner itself, they do nothing. */
    assert_int_equal(changes_pass(&p.b, ADDRESS_CHANGE_PREFIX OTHER_PEER, &p.b), 2);
    assert_int_equal(changes_pass(&p.b, ADDRESS_CHANGE_PREFIX, &p.a), 0);
    teardown(&p);
}

static void test_only_a_former_target_gets_the_references_back(void **state)
{
    struct pair p;
    (void)state;
    setup(&p, STORE_FORMAT_ADDRESS_CHANGE);
    alias_remove(&p.b, "role@b.org");
    list_follows(&p, 1, SLICE_LITERAL("eve@b.org"));
    fx_alias(&p.b, "role@b.org", "bob@b.org", NULL);
    list_follows(&p, 1, SLICE_LITERAL("eve@b.org\0role@b.org"));
    for (unsigned i = 0; i < 2; i++) { /* the second time, the new target is a former one */
        alias_remove(&p.b, "role@b.org");
        fx_alias(&p.b, "role@b.org", "eve@b.org", NULL);
        list_follows(&p, 1 + i, SLICE_LITERAL("eve@b.org"));
    }
    teardown(&p);
}

static void domain_rename(struct fx *f, const char *from, const char *to, bool no_alias)
{
    Merlion__DomainRename m = MERLION__DOMAIN_RENAME__INIT;
    COMMAND(c, domain_rename, DOMAIN_RENAME, m);
    m.from = text(from);
    m.to = text(to);
    m.no_alias = no_alias;
    assert_int_equal(fx_run(f, &c), 0);
}

static void test_renamed_domain(void **state)
{
    (void)state;
    for (unsigned i = 0; i < 3; i++) {
        struct pair p;
        setup(&p, STORE_FORMAT_DOMAIN_CHANGE - (i == 2));
        domain_rename(&p.b, "b.org", "c.org", i == 1);
        if (i == 2)
            list_follows(&p, 0, SLICE_LITERAL("role@b.org\0eve@b.org"));
        else
            list_follows(&p, 1, SLICE_LITERAL("role@c.org\0eve@c.org"));
        teardown(&p);
    }
}

static void test_many_attributes_lose_no_change(void **state)
{
    struct pair p;
    (void)state;
    setup(&p, STORE_FORMAT_DOMAIN_CHANGE);
    for (unsigned n = 0; n < store_attributes_max(OWNER_CLUSTER) / 5 * 4;) {
        Merlion__Command c;
        struct arena a = {0};
        Merlion__AttributesSet *set = attributes_command(&a, &c);
        for (unsigned i = 0; i < 100; i++) {
            char name[16];
            (void)snprintf(name, sizeof name, "x%06u", n++);
            attributes_command_add(&a, set, owner_cluster(), arena_copy(&a, slice_str(name)), SLICE_LITERAL("1"));
        }
        assert_int_equal(fx_run(&p.b, &c), 0);
        arena_close(&a);
    }
    user_remove(&p.b, "eve@b.org");
    list_follows(&p, 1, SLICE_LITERAL("role@b.org"));
    teardown(&p);
}

static bool is_reassigned(struct fx *f, const char *address, int64_t since_ms)
{
    struct store_view *v;
    assert_int_equal(store_view_open(f->s, &v), 0);
    const bool is = store_address_is_reassigned(v, slice_str(address), since_ms);
    store_view_close(&v);
    return is;
}

static void test_reassigned(void **state)
{
    struct pair p;
    (void)state;
    setup(&p, STORE_FORMAT_DOMAIN_CHANGE);
    fx_alias(&p.b, "duty@b.org", "eve@b.org", NULL);
    const int64_t before_ms = p.b.time_ms += 5000;
    p.b.time_ms += 5000;
    user_remove(&p.b, "bob@b.org");
    fx_user(&p.b, "bob@b.org", 0);
    fx_user(&p.b, "new@b.org", 0);
    fx_alias(&p.b, "role@b.org", "eve@b.org", NULL);
    fx_alias(&p.b, "duty@b.org", "new@b.org", NULL);
    static const char *const reassigned[] = {"bob@b.org", "Bob+x@B.org", "role@b.org"};
    static const char *const others[] = {"eve@b.org", "new@b.org", "duty@b.org"};
    for (size_t i = 0; i < 3; i++) {
        assert_true(is_reassigned(&p.b, reassigned[i], before_ms));
        assert_false(is_reassigned(&p.b, reassigned[i], p.b.time_ms + 100));
        assert_false(is_reassigned(&p.b, others[i], before_ms));
    }
    teardown(&p);
}

static void test_reassigned_domain_name(void **state)
{
    (void)state;
    for (unsigned is_renamed_back = 0; is_renamed_back < 2; is_renamed_back++) {
        struct pair p;
        setup(&p, STORE_FORMAT_DOMAIN_CHANGE);
        const int64_t before_ms = p.b.time_ms += 5000;
        p.b.time_ms += 5000;
        domain_rename(&p.b, "b.org", "c.org", true);
        (void)fx_upkeep(&p.b);
        if (is_renamed_back) {
            domain_rename(&p.b, "c.org", "b.org", false);
        } else {
            assert_int_equal(fx_domain(&p.b, "b.org", NULL), 0);
            fx_user(&p.b, "bob@b.org", 0);
        }
        assert_int_equal(is_reassigned(&p.b, "bob@b.org", before_ms), !is_renamed_back);
        assert_false(is_reassigned(&p.b, "bob@b.org", p.b.time_ms + 100));
        assert_false(is_reassigned(&p.b, "bob@c.org", before_ms));
        teardown(&p);
    }
}

static void test_older_format_records_nothing(void **state)
{
    struct pair p;
    (void)state;
    setup(&p, STORE_FORMAT_ADDRESS_CHANGE - 1);
    user_remove(&p.b, "bob@b.org");
    list_follows(&p, 0, SLICE_LITERAL("role@b.org\0eve@b.org"));
    teardown(&p);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_removed_user),
        cmocka_unit_test(test_only_a_former_target_gets_the_references_back),
        cmocka_unit_test(test_renamed_domain),
        cmocka_unit_test(test_many_attributes_lose_no_change),
        cmocka_unit_test(test_reassigned_domain_name),
        cmocka_unit_test(test_reassigned),
        cmocka_unit_test(test_older_format_records_nothing),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
