/* Two stores stand for paired clusters: the owner of b.org records its changes, and a.org's cluster applies them. */
#include "store/address_change.h"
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
        for (int i = 0; i < 2; i++)
            attribute_set(to, &row.arena, SLICE_LITERAL(ADDRESS_CHANGE_APPLY), row.value);
        assert_int_equal(fx_run(to, &c), 0);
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
        cmocka_unit_test(test_older_format_records_nothing),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
