/* Attributes of the cluster, domains, accounts and aliases. fx_close scrubs the state. */
#include "tests/unit/store/support_attributes.h"

#include "store/apply/attribute_state.h"
#include "store/attribute_value.h"
#include "store/tables/attribute_schema.h"

enum { STEP = 4 };
static const char *const owners[] = {"", "a.org", "1", "2", "info@a.org"};
enum { OWNERS = sizeof owners / sizeof *owners };

static void open_format(struct fx *f, uint32_t format)
{
    fx_open_steps(f, STEP);
    fx_format(f, format);
    assert_int_equal(fx_domain(f, "a.org", ""), 0);
    assert_int_equal(fx_user(f, "ann@a.org", 0), 1);
    assert_int_equal(fx_user(f, "bob@a.org", 0), 2);
    assert_int_equal(fx_alias(f, "info@a.org", "ann@a.org", NULL), 0);
}

static const char *all(struct fx *f, const char *owner)
{
    return fx_attributes(f, owner, "", "");
}

struct draft {
    struct arena arena;
    Merlion__Command command;
};

static Merlion__AttributeChange *draft_add(struct draft *d, const char *owner, const char *name, const char *value)
{
    if (!d->command.attributes_set)
        attributes_command(&d->arena, &d->command);
    return attributes_command_add(&d->arena, d->command.attributes_set, fx_owner(owner), slice_str(name),
                                  slice_str(value));
}

static int draft_run(struct fx *f, struct draft *d)
{
    int status = fx_run(f, &d->command);
    arena_close(&d->arena);
    *d = (struct draft){0};
    return status;
}

static void fill(struct fx *f, const char *owner, unsigned n)
{
    struct draft d = {0};
    char name[16];
    for (unsigned i = 1; i <= n; i++) {
        snprintf(name, sizeof name, "k%u", i);
        draft_add(&d, owner, name, "v");
        if (i == n || i % ATTRIBUTE_CHANGES_MAX == 0)
            assert_int_equal(draft_run(f, &d), 0);
    }
}

static void each_owner_has_its_own(void **state)
{
    struct fx f;
    struct fx copy;
    struct store_view *v;
    struct slice value;
    (void)state;
    open_format(&f, STORE_FORMAT_ATTRIBUTES);
    for (size_t i = 0; i < OWNERS; i++) {
        assert_string_equal(all(&f, owners[i]), "");
        assert_int_equal(fx_attribute_set(&f, owners[i], "a", "old"), 0);
        assert_int_equal(fx_attribute_set(&f, owners[i], "a", "new"), 0);
        assert_int_equal(fx_attribute_set(&f, owners[i], "absent", ""), 0);
        assert_string_equal(all(&f, owners[i]), "a=new");
    }
    assert_int_equal(fx_attribute_set(&f, "Info@A.org", "b", "2"), 0);
    fx_open(&copy);
    fx_transfer(&f, &copy, 100);
    assert_int_equal(store_view_open(copy.s, &v), 0);
    assert_int_equal(store_attribute_get(v, fx_owner("info@a.org"), SLICE_LITERAL("b"), &value), 0);
    assert_true(slice_eq(value, SLICE_LITERAL("2")));
    assert_int_equal(store_attribute_get(v, fx_owner("1"), SLICE_LITERAL("b"), &value), ERR_NOTFOUND);
    assert_int_equal(value.n, 0);
    assert_true(slice_eq(attribute_value(v, fx_owner("info@a.org"), "b"), SLICE_LITERAL("2")));
    assert_int_equal(attribute_value(v, fx_owner("1"), "b").n, 0);
    assert_int_equal(store_attribute_count(v, fx_owner("info@a.org")), 2);
    store_view_close(&v);
    fx_close(&copy);

    assert_int_equal(fx_attribute_set(&f, "a.org", "a", ""), 0);
    assert_int_equal(store_view_open(f.s, &v), 0);
    assert_false(store_attributes_in_use(v, OWNER_DOMAIN));
    assert_true(store_attributes_in_use(v, OWNER_CLUSTER) && store_attributes_in_use(v, OWNER_ALIAS));
    store_view_close(&v);
    fx_close(&f);
}

static bool owner_print(void *arg, struct attribute_owner owner)
{
    buf_printf(arg, owner.account ? "%llu " : "%.0llu", (unsigned long long)owner.account);
    buf_append_slice(arg, owner.name);
    return true;
}

static void owners_are(struct fx *f, enum attribute_owner_kind kind, const char *after, const char *want)
{
    struct store_view *v;
    struct buf found = {0};
    struct attribute_owner last = fx_owner(after ? after : "");
    assert_int_equal(store_view_open(f->s, &v), 0);
    store_attribute_owner_each(v, kind, after ? &last : NULL, owner_print, &found);
    store_view_close(&v);
    assert_true(slice_eq(buf_slice(&found), slice_str(want)));
    buf_close(&found);
}

static void walks_resume(void **state)
{
    static const struct {
        const char *prefix, *after, *want;
    } cases[] = {{"b", "", "b=v b1=v b3=v"},
                 {"b", "a", "b=v b1=v b3=v"},
                 {"b", "b", "b1=v b3=v"},
                 {"b", "b2", "b3=v"},
                 {"b", "b3", ""},
                 {"b1", "b", "b1=v"},
                 {"b", "c", ""},
                 {"", "b3", "c=v"}};
    static const char *const names[] = {"c", "b3", "b1", "b", "a"};
    struct fx f;
    (void)state;
    open_format(&f, STORE_FORMAT_ATTRIBUTES);
    for (size_t i = 0; i < sizeof names / sizeof *names; i++)
        assert_int_equal(fx_attribute_set(&f, "1", names[i], "v"), 0);
    for (size_t i = 0; i < OWNERS; i++)
        assert_int_equal(fx_attribute_set(&f, owners[i], "a", "v"), 0);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
        assert_string_equal(fx_attributes(&f, "1", cases[i].prefix, cases[i].after), cases[i].want);
    owners_are(&f, OWNER_ACCOUNT, NULL, "1 2 ");
    owners_are(&f, OWNER_ACCOUNT, "1", "2 ");
    owners_are(&f, OWNER_DOMAIN, "a.com", "a.org");
    owners_are(&f, OWNER_ALIAS, NULL, "info@a.org");
    owners_are(&f, OWNER_ALIAS, "info@a.org", "");
    fx_close(&f);
}

static void refusals_change_nothing(void **state)
{
    static char long_text[ATTRIBUTE_VALUE_MAX + 2];
    memset(long_text, 'x', sizeof long_text - 1);
    const struct {
        const char *owner, *name, *value, *expected;
        int status;
    } cases[] = {{"9", "a", "v", NULL, ERR_NOTFOUND},
                 {"b.org", "a", "v", NULL, ERR_NOTFOUND},
                 {"ann@a.org", "a", "v", NULL, ERR_NOTFOUND},
                 {"1", "set", "v", "", ERR_CONFLICT},
                 {"1", "set", "", "other", ERR_CONFLICT},
                 {"1", "absent", "v", "old", ERR_CONFLICT},
                 {"0", "a", "v", NULL, ERR_INVALID},
                 {"not a domain", "a", "v", NULL, ERR_INVALID},
                 {"1", "", "v", NULL, ERR_INVALID},
                 {"1", long_text + ATTRIBUTE_VALUE_MAX - ATTRIBUTE_NAME_MAX, "v", NULL, ERR_INVALID},
                 {"2", "first", "again", NULL, ERR_INVALID},
                 {"1", "a", long_text, NULL, ERR_TOOBIG}};
    struct fx f;
    struct draft d = {0};
    (void)state;
    open_format(&f, STORE_FORMAT_ATTRIBUTES);
    assert_int_equal(fx_attribute_set(&f, "1", "set", "old"), 0);
    for (size_t i = 0; i < 2 * sizeof cases / sizeof *cases; i++) {
        int status = cases[i / 2].status;
        draft_add(&d, "2", "first", "v");
        Merlion__AttributeChange *change = draft_add(&d, cases[i / 2].owner, cases[i / 2].name, cases[i / 2].value);
        if (cases[i / 2].expected)
            attribute_change_expect(&d.arena, change, slice_str(cases[i / 2].expected));
        change->optional = i % 2 == 1;
        bool skipped = change->optional && (status == ERR_NOTFOUND || status == ERR_CONFLICT);
        assert_int_equal(draft_run(&f, &d), skipped ? 0 : status);
        assert_int_equal(f.result->n_account_status, skipped ? 2 : 0);
        assert_true(!skipped || (f.result->account_status[0] == 0 && f.result->account_status[1] == status));
        assert_string_equal(all(&f, "1"), "set=old");
        assert_string_equal(all(&f, "2"), skipped ? "first=v" : "");
        assert_int_equal(fx_attribute_set(&f, "2", "first", ""), 0);
    }
    unsigned events = f.cluster;
    attribute_change_expect(&d.arena, draft_add(&d, "1", "set", "new"), SLICE_LITERAL("old"));
    attribute_change_expect(&d.arena, draft_add(&d, "1", "absent", "v"), SLICE_LITERAL(""));
    d.command.attributes_set->notify = true;
    assert_int_equal(draft_run(&f, &d), 0);
    assert_string_equal(all(&f, "1"), "absent=v set=new");
    assert_int_equal(f.cluster, events + 1);
    fx_close(&f);
}

static void counts_are_limited(void **state)
{
    struct fx f;
    struct draft d = {0};
    (void)state;
    open_format(&f, STORE_FORMAT_ATTRIBUTES);
    fill(&f, "1", store_attributes_max(OWNER_ACCOUNT) - 1);
    draft_add(&d, "1", "a", "v");
    draft_add(&d, "1", "b", "v");
    assert_int_equal(draft_run(&f, &d), ERR_QUOTA);
    draft_add(&d, "1", "k1", "");
    draft_add(&d, "2", "a", "v");
    draft_add(&d, "1", "a", "v");
    draft_add(&d, "1", "b", "v");
    assert_int_equal(draft_run(&f, &d), 0);
    assert_int_equal(fx_attribute_set(&f, "1", "c", "v"), ERR_QUOTA);
    assert_int_equal(fx_attribute_set(&f, "1", "b", "replaced"), 0);
    for (unsigned i = 0; i <= ATTRIBUTE_CHANGES_MAX; i++)
        draft_add(&d, "", "a", "v");
    assert_int_equal(draft_run(&f, &d), ERR_TOOBIG);
    fx_close(&f);
}

static void removed_owners_leave_nothing(void **state)
{
    Merlion__UserRemove user = MERLION__USER_REMOVE__INIT;
    Merlion__AliasRemove alias = MERLION__ALIAS_REMOVE__INIT;
    Merlion__DomainRemove domain = MERLION__DOMAIN_REMOVE__INIT;
    COMMAND(no_user, user_remove, USER_REMOVE, user);
    COMMAND(no_alias, alias_remove, ALIAS_REMOVE, alias);
    COMMAND(no_domain, domain_remove, DOMAIN_REMOVE, domain);
    struct fx f;
    (void)state;
    open_format(&f, STORE_FORMAT_ATTRIBUTES);
    assert_int_equal(fx_domain(&f, "b.org", ""), 0);
    fill(&f, "b.org", 10 * STEP);
    fill(&f, "info@a.org", 2);
    fill(&f, "2", 2);
    user.address = text("bob@a.org");
    alias.address = text("info@a.org");
    domain.name = text("b.org");
    assert_int_equal(fx_run(&f, &no_user) | fx_run(&f, &no_alias) | fx_run(&f, &no_domain), 0);
    assert_int_equal(fx_records(&f, TABLE_HOLDER), 0);
    assert_int_equal(fx_records(&f, TABLE_ATTRIBUTE), 10 * STEP + 4);
    fx_scrub(&f);
    assert_int_equal(fx_domain(&f, "b.org", ""), 0);
    assert_int_equal(fx_attribute_set(&f, "b.org", "k1", "new"), 0);
    assert_string_equal(all(&f, "b.org"), "k1=new");
    assert_true(fx_upkeep(&f) >= 10);
    assert_int_equal(fx_records(&f, TABLE_ATTRIBUTE), 1);
    fx_close(&f);
}

static void moving_replaces_the_target(void **state)
{
    struct fx f;
    (void)state;
    open_format(&f, STORE_FORMAT_ATTRIBUTES);
    assert_int_equal(fx_domain(&f, "b.org", ""), 0);
    fill(&f, "a.org", 2);
    fill(&f, "b.org", 3);
    assert_int_equal(store_batch_begin(f.s), 0);
    assert_int_equal(store_apply_nothing(f.s, ++f.index, 1), 0);
    attributes_move(f.s, fx_owner("a.org"), fx_owner("b.org"));
    attributes_move(f.s, fx_owner("b.org"), fx_owner("b.org"));
    assert_int_equal(store_batch_commit(f.s), 0);
    assert_string_equal(all(&f, "a.org"), "");
    assert_string_equal(all(&f, "b.org"), "k1=v k2=v");
    fx_upkeep(&f);
    assert_int_equal(fx_records(&f, TABLE_ATTRIBUTE), 2);
    fx_close(&f);
}

/* Adds a domain, a user and an alias, each with the attribute. Returns their common status. */
static int owners_add(struct fx *f, const char *name)
{
    Merlion__Attribute attribute = MERLION__ATTRIBUTE__INIT;
    Merlion__Attribute *list = &attribute;
    Merlion__DomainAdd domain = MERLION__DOMAIN_ADD__INIT;
    Merlion__UserAdd user = MERLION__USER_ADD__INIT;
    Merlion__AliasAdd alias = MERLION__ALIAS_ADD__INIT;
    attribute.name = (ProtobufCBinaryData){strlen(name), (uint8_t *)text(name)};
    attribute.value = (ProtobufCBinaryData){1, (uint8_t *)text("v")};
    domain.attributes = user.attributes = alias.attributes = &list;
    domain.n_attributes = user.n_attributes = alias.n_attributes = alias.n_targets = 1;
    domain.name = text("b.org");
    user.address = text("cat@a.org");
    alias.address = text("all@a.org");
    alias.targets = &user.address;
    COMMAND(new_domain, domain_add, DOMAIN_ADD, domain);
    COMMAND(new_user, user_add, USER_ADD, user);
    COMMAND(new_alias, alias_add, ALIAS_ADD, alias);
    int status = fx_run(f, &new_domain);
    assert_int_equal(fx_run(f, &new_user), status);
    assert_int_equal(fx_run(f, &new_alias), status);
    return status;
}

static void new_owners_bring_attributes(void **state)
{
    struct fx f;
    (void)state;
    open_format(&f, STORE_FORMAT_ATTRIBUTES);
    assert_int_equal(owners_add(&f, ""), ERR_INVALID);
    assert_int_equal(owners_add(&f, "a"), 0);
    assert_int_equal(fx_alias(&f, "all@a.org", "bob@a.org", NULL), 0);
    assert_string_equal(all(&f, "b.org"), "a=v");
    assert_string_equal(all(&f, "3"), "a=v");
    assert_string_equal(all(&f, "all@a.org"), "a=v");
    fx_close(&f);
}

static void older_formats_have_none(void **state)
{
    struct fx f;
    (void)state;
    for (int valid = 0; valid < 2; valid++) {
        open_format(&f, STORE_FORMAT_ATTRIBUTES - 1);
        assert_int_equal(fx_attribute_set(&f, "1", "a", "v"), ERR_VERSION);
        assert_int_equal(owners_add(&f, valid ? "a" : ""), 0);
        assert_int_equal(fx_records(&f, TABLE_HOLDER) + fx_records(&f, TABLE_ATTRIBUTE), 0);
        fx_close(&f);
    }
}

static void scrub_finds_stray_rows(void **state)
{
    struct fx f;
    struct key k;
    struct sum128 digest;
    (void)state;
    open_format(&f, STORE_FORMAT_ATTRIBUTES);
    fill(&f, "1", 1);
    assert_int_equal(store_batch_begin(f.s), 0);
    assert_int_equal(store_apply_nothing(f.s, ++f.index, 1), 0);
    batch_del(f.s, TABLE_HOLDER, key_holder(&k, fx_owner("1")));
    assert_int_equal(store_batch_commit(f.s), 0);
    assert_int_equal(store_scrub(f.s, &digest), ERR_CORRUPT);
    fx_discard(&f);
}

static void golden_bytes(void **state)
{
    struct key k;
    struct buf b = {0};
    (void)state;
    assert_true(slice_eq(key_holder(&k, fx_owner("")), SLICE_LITERAL("\1")));
    assert_true(slice_eq(key_holder(&k, fx_owner("x.org")), SLICE_LITERAL("\2x.org")));
    assert_true(slice_eq(key_holder(&k, fx_owner("258")), SLICE_LITERAL("\3\0\0\0\0\0\0\1\2")));
    assert_true(slice_eq(key_holder(&k, fx_owner("u@x.org")), SLICE_LITERAL("\4x.org\0u")));
    assert_true(slice_eq(key_attribute(&k, 7, SLICE_LITERAL("name")), SLICE_LITERAL("\0\0\0\0\0\0\0\7name")));
    record_holder_write(&b, &(struct holder_record){7, 2});
    assert_true(slice_eq(buf_slice(&b), SLICE_LITERAL("\1\7\0\0\0\0\0\0\0\2\0\0\0")));
    assert_false(record_valid(TABLE_HOLDER, SLICE_LITERAL("\4x.org"), buf_slice(&b)));
    assert_false(record_valid(TABLE_ATTRIBUTE, SLICE_LITERAL("short"), SLICE_LITERAL("\1v")));
    buf_close(&b);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_owner_has_its_own),       cmocka_unit_test(walks_resume),
        cmocka_unit_test(refusals_change_nothing),      cmocka_unit_test(counts_are_limited),
        cmocka_unit_test(removed_owners_leave_nothing), cmocka_unit_test(moving_replaces_the_target),
        cmocka_unit_test(new_owners_bring_attributes),  cmocka_unit_test(older_formats_have_none),
        cmocka_unit_test(scrub_finds_stray_rows),       cmocka_unit_test(golden_bytes),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
