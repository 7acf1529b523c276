/* Access rules against the arguments of their verbs, and authorization against a store with two domains. */
#include "node/identity/access/access_walk.h"
#include "node/identity/access/credentials.h"
#include "node/identity/access/role_grant.h"
#include "store/domain_limits.h"
#include "protocol/admin/routes.h"
#include "tests/unit/store/support_state.h"

#define OWN "xn--bcher-kva.example"

static struct fx f;
static uint64_t ann, boss, desk;

static const struct admin_arg *verb_arg(const struct admin_verb *verb, struct slice name)
{
    for (const struct admin_arg *a = verb->args; a < verb->args + ADMIN_ARGS_MAX && a->name; a++)
        if (slice_eq(slice_str(a->name), name))
            return a;
    fail_msg("the rule of %s names %.*s, which is not an argument", verb->name, (int)name.n, (const char *)name.p);
    return NULL;
}

static void test_paths_are_local(void **state)
{
    (void)state;
    for (const struct admin_verb *verb = admin_verbs; verb < admin_verbs + admin_verb_n; verb++) {
        for (const struct admin_arg *a = verb->args; a < verb->args + ADMIN_ARGS_MAX && a->name; a++)
            if (a->type == ADMIN_PATH && !access_is_local_only(verb) && admin_route_accepts(verb, a))
                fail_msg("%s takes a path but is not local", verb->name);
    }
}

static void test_a_missing_rule_admits_only_administrators(void **state)
{
    (void)state;
    static const struct admin_verb verb = {.name = "no rule", .looks = true, .looks_without_options = true};
    for (enum admin_role role = ROLE_NONE; role < ROLE_COUNT; role++) {
        const struct principal p = {.role = role, .account = 1, .fresh = true};
        assert_int_equal(access_may_run(&p, &verb), role == ROLE_ADMINISTRATOR);
    }
}

static void test_rules_name_real_arguments(void **state)
{
    (void)state;
    for (const struct admin_verb *verb = admin_verbs; verb < admin_verbs + admin_verb_n; verb++) {
        const struct access_rule *rule = &verb->access;
        for (const struct access_arg *a = rule->args; a < rule->args + RULE_ARGS_MAX && a->name; a++) {
            const struct admin_arg *arg = verb_arg(verb, slice_str(a->name));
            bool is_text = arg && (arg->type == ADMIN_STRING || (arg->type == ADMIN_LIST && a->kind != ARG_ROLE));
            assert_true(a->kind == ARG_QUOTA ? arg && arg->type == ADMIN_SIZE : is_text);
        }
        for (struct slice rest = slice_str(rule->free); rest.n > 0;)
            verb_arg(verb, slice_word(&rest));
        if (rule->lookers && !verb->looks_without_options)
            fail_msg("%s has no form that only looks", verb->name);
        if (((rule->roles | rule->lookers) & 1U << ROLE_USER) && !rule->args[0].name)
            fail_msg("no argument of %s confines a user", verb->name);
    }
}

/* ---- with a store ---- */

static void attribute_put(struct attribute_owner owner, struct slice name, struct slice value)
{
    struct arena arena = {0};
    Merlion__Command command;
    attributes_command_add(&arena, attributes_command(&arena, &command), owner, name, value);
    assert_int_equal(fx_run(&f, &command), 0);
    arena_close(&arena);
}

/* domains: separated by spaces. */
static uint64_t staff_add(const char *address, const char *role, const char *domains)
{
    char key[ROLE_KEY_SIZE];
    struct store_view *v;
    struct grant grant;
    struct err_detail e;
    struct buf stored = {0};
    uint64_t id = fx_user(&f, address, 0);
    assert_int_equal(grant_init(&grant, role, domains[0] != 0, &e), 0);
    assert_int_equal(store_view_open(f.s, &v), 0);
    for (struct slice rest = slice_str(domains); rest.n > 0;)
        grant_add_domain(&grant, v, slice_word(&rest));
    store_view_close(&v);
    grant_encode(&grant, &stored);
    attribute_put(owner_cluster(), role_key(id, key), buf_slice(&stored));
    buf_close(&stored);
    return id;
}

static int setup(void **state)
{
    (void)state;
    fx_open(&f);
    fx_format(&f, store_format_newest);
    static const char *const domains[] = {"a.example", OWN, "z.example"};
    for (size_t i = 0; i < sizeof domains / sizeof *domains; i++) {
        uint8_t id[8] = {(uint8_t)(i + 1)};
        assert_int_equal(fx_domain(&f, domains[i], ""), 0);
        attribute_put(owner_domain(slice_str(domains[i])), SLICE_LITERAL(DOMAIN_ID_ATTRIBUTE),
                      slice_make(id, sizeof id));
    }
    Merlion__DomainAliasAdd alias = MERLION__DOMAIN_ALIAS_ADD__INIT;
    COMMAND(command, domain_alias_add, DOMAIN_ALIAS_ADD, alias);
    alias.name = text("second.example");
    alias.domain = text(OWN);
    assert_int_equal(fx_run(&f, &command), 0);
    attribute_put(owner_domain(SLICE_LITERAL(OWN)), SLICE_LITERAL(DOMAIN_USER_QUOTA), SLICE_LITERAL("1000"));
    fx_user(&f, "eve@a.example", 0);
    fx_user(&f, "zoe@z.example", 0);
    ann = fx_user(&f, "ann@" OWN, 0);
    boss = staff_add("boss@" OWN, "domain-administrator", OWN);
    desk = staff_add("desk@" OWN, "helpdesk", OWN);
    staff_add("audit@" OWN, "auditor", OWN);
    staff_add("root@" OWN, "administrator", "");
    staff_add("wide@" OWN, "helpdesk", OWN " z.example");
    assert_int_equal(fx_alias(&f, "all@a.example", "eve@a.example", NULL), 0);
    assert_int_equal(fx_alias(&f, "info@" OWN, "ann@" OWN, NULL), 0);
    assert_int_equal(fx_alias(&f, "sales@" OWN, "ann@" OWN, NULL), 0);
    assert_int_equal(fx_alias(&f, "all@z.example", "zoe@z.example", NULL), 0);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    fx_close(&f);
    return 0;
}

static struct principal principal_of(uint64_t account)
{
    struct store_view *v;
    struct principal p;
    assert_int_equal(store_view_open(f.s, &v), 0);
    assert_int_equal(principal_of_account(v, account, &p), 0);
    store_view_close(&v);
    p.fresh = true;
    return p;
}

/* args: JSON with ' in place of ". */
static int check(struct principal *p, const char *verb, const char *args)
{
    char json[256];
    struct err_detail e;
    snprintf(json, sizeof json, "%s", args);
    for (char *c = json; (c = strchr(c, '\''));)
        *c = '"';
    struct admin_request request = {.verb = admin_verb_find(verb), .args = json_loads(json, 0, NULL)};
    assert_int_equal(admin_args_check(request.verb, request.args, &e), 0);
    int rc = access_check(f.s, p, &request, &e);
    admin_request_close(&request);
    return rc;
}

static void test_arguments(void **state)
{
    (void)state;
    static const struct {
        const uint64_t *who;
        const char *verb, *args;
        int expected;
    } cases[] = {
        {&boss, "user lock",
         "{'address': 'ANN@B\xc3\xbc"
         "cher.Example'}",
         0},
        {&boss, "user lock", "{'address': 'ann@second.example'}", 0},
        {&boss, "user lock", "{'address': 'desk@" OWN "'}", 0},
        {&boss, "user lock", "{'address': 'eve@a.example'}", ERR_DENIED},
        {&boss, "user lock", "{'address': 'ann@sub." OWN "'}", ERR_DENIED},
        {&boss, "user lock", "{'address': 'eve@a.example@" OWN "'}", ERR_INVALID},
        {&boss, "user lock", "{'address': 'Root@second.example'}", ERR_DENIED},
        {&boss, "user lock", "{'address': 'wide@" OWN "'}", ERR_DENIED},
        {&boss, "user unlock", "{'address': 'boss@" OWN "'}", ERR_DENIED},
        {&boss, "user show", "{'address': 'root@" OWN "'}", 0},
        {&boss, "sieve get", "{'owner': 'root@" OWN "'}", ERR_DENIED},
        {&boss, "sieve get", "{'owner': '" OWN "'}", 0},
        {&boss, "sieve deactivate", "{'owner': '" OWN "', 'before': true}", ERR_DENIED},
        {&boss, "sieve list", "{'owner': 'cluster'}", ERR_DENIED},
        {&boss, "alias add", "{'address': 'root+x@" OWN "', 'targets': ['ann@" OWN "']}", ERR_DENIED},
        {&boss, "share add", "{'address': 'ann@" OWN "', 'members': ['boss@" OWN "', 'eve@a.example']}", ERR_DENIED},
        {&boss, "sender block", "{'senders': ['x@far.example']}", ERR_DENIED},
        {&boss, "role grant", "{'address': 'ann@" OWN "', 'role': 'helpdesk'}", ERR_DENIED},
        {&boss, "role grant", "{'address': 'ann@" OWN "', 'role': 'helpdesk', 'domain': ['" OWN "']}", 0},
        {&boss, "role grant", "{'address': 'ann@" OWN "', 'role': 'administrator', 'domain': ['" OWN "']}", ERR_DENIED},
        {&boss, "user quota", "{'address': 'ann@" OWN "', 'quota': 1000}", 0},
        {&boss, "user quota", "{'address': 'ann@second.example', 'quota': 1001}", ERR_DENIED},
        {&boss, "user quota", "{'address': 'ann@" OWN "', 'quota': 0}", ERR_DENIED},
        {&boss, "user quota", "{'address': 'ann@" OWN "', 'messages': '0'}", ERR_DENIED},
        {&boss, "domain limit", "{'name': '" OWN "'}", 0},
        {&boss, "domain limit", "{'name': '" OWN "', 'quota': 0}", ERR_DENIED},
        {&desk, "user passwd", "{'address': 'ann@" OWN "', 'password': 'x'}", 0},
        {&desk, "user passwd", "{'address': 'audit@" OWN "', 'password': 'x'}", ERR_DENIED},
        {&desk, "user forward", "{'address': 'ann@" OWN "'}", 0},
        {&desk, "user forward", "{'address': 'ann@" OWN "', 'off': true}", ERR_DENIED},
        {&ann, "user show", "{'address': 'Ann@second.example'}", 0},
        {&ann, "user show", "{'address': 'info@" OWN "'}", ERR_DENIED},
        {&ann, "sieve list", "{}", ERR_DENIED},
        {&ann, "sender block", "{'senders': ['x@far.example'], 'for': '" OWN "'}", ERR_DENIED},
        {&ann, "user app-password policy", "{'scope': 'ann@" OWN "'}", 0},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct principal p = principal_of(*cases[i].who);
        int rc = check(&p, cases[i].verb, cases[i].args);
        if (rc != cases[i].expected)
            fail_msg("%s: %s %s: %s", p.name, cases[i].verb, cases[i].args, err_name(rc));
    }
}

static int raise_check(const char *address, unsigned mib)
{
    char args[128];
    struct principal p = principal_of(desk);
    snprintf(args, sizeof args, "{'address': '%s', 'quota': %u}", address, mib << 20);
    return check(&p, "user quota", args);
}

static void test_helpdesk_raises_quotas(void **state)
{
    (void)state;
    struct principal p = principal_of(desk);
    struct attribute_owner domain = owner_domain(SLICE_LITERAL(OWN));
    fx_user(&f, "kim@" OWN, 10 << 20);
    fx_user(&f, "kim@a.example", 10 << 20);
    attribute_put(domain, SLICE_LITERAL(DOMAIN_USER_QUOTA), SLICE_LITERAL(""));
    assert_int_equal(raise_check("kim@" OWN, 11), ERR_DENIED);

    assert_int_equal(fx_setting(&f, "quota.helpdesk_max", "50M", false), 0);
    assert_int_equal(raise_check("kim@" OWN, 10), 0);
    assert_int_equal(raise_check("Kim@second.example", 50), 0);
    assert_int_equal(raise_check("kim@" OWN, 51), ERR_DENIED);
    assert_int_equal(raise_check("kim@" OWN, 9), ERR_DENIED);
    assert_int_equal(raise_check("kim@" OWN, 0), ERR_DENIED);
    assert_int_equal(raise_check("ann@" OWN, 20), ERR_DENIED); /* unlimited */
    assert_int_equal(raise_check("kim@a.example", 20), ERR_DENIED);
    assert_int_equal(raise_check("nobody@" OWN, 20), ERR_NOTFOUND);
    assert_int_equal(check(&p, "user quota", "{'address': 'kim@" OWN "', 'messages': '0'}"), ERR_DENIED);

    attribute_put(domain, SLICE_LITERAL(DOMAIN_QUOTA), SLICE_LITERAL("31457280"));
    assert_int_equal(raise_check("kim@" OWN, 30), 0);
    assert_int_equal(raise_check("kim@second.example", 31), ERR_DENIED);
    attribute_put(domain, SLICE_LITERAL(DOMAIN_USER_QUOTA), SLICE_LITERAL("20971520"));
    assert_int_equal(raise_check("kim@" OWN, 20), 0);
    assert_int_equal(raise_check("kim@" OWN, 21), ERR_DENIED);
}

static void test_own_account_needs_only_the_user_role(void **state)
{
    (void)state;
    struct principal p = principal_of(desk);
    assert_int_equal(check(&p, "user forward", "{'address': 'desk@" OWN "', 'off': true}"), 0);
    assert_int_equal(p.role, ROLE_USER);
    assert_false(access_covers(&p, SLICE_LITERAL(OWN)));
}

static void test_sensitive_changes_need_a_fresh_login(void **state)
{
    (void)state;
    struct principal p = principal_of(ann);
    p.fresh = false;
    assert_int_equal(check(&p, "user forward", "{'address': 'ann@" OWN "'}"), 0);
    assert_int_equal(check(&p, "user forward", "{'address': 'ann@" OWN "', 'off': true}"), ERR_STALE);
    p = (struct principal){.role = ROLE_ADMINISTRATOR};
    assert_int_equal(check(&p, "token remove", "{'name': 'ci'}"), ERR_STALE);
    p.fresh = true;
    assert_int_equal(check(&p, "token remove", "{'name': 'ci'}"), 0);
    assert_int_equal(check(&p, "backup run", "{'folder': '/tmp'}"), ERR_DENIED);
}

static void test_no_role_runs_nothing(void **state)
{
    (void)state;
    const struct principal nobody = {0};
    for (size_t i = 0; i < admin_verb_n; i++)
        assert_false(access_may_run(&nobody, &admin_verbs[i]));
}

/* ---- walks, in pages of one row ---- */

static bool name_take(void *last, struct slice name)
{
    snprintf(last, PRINCIPAL_DOMAIN_SIZE, "%.*s", (int)name.n, (const char *)name.p);
    return false;
}

static bool owner_take(void *last, struct attribute_owner owner, struct slice name)
{
    (void)owner;
    return name_take(last, name);
}

static bool alias_take(void *last, struct slice address, struct slice targets)
{
    (void)targets;
    return name_take(last, address);
}

static void expect_pages(const struct principal *p, bool aliases, const char *start, const char *expected)
{
    char after[PRINCIPAL_DOMAIN_SIZE], last[PRINCIPAL_DOMAIN_SIZE];
    struct buf seen = {0};
    struct store_view *v;
    assert_int_equal(store_view_open(f.s, &v), 0);
    for (snprintf(after, sizeof after, "%s", start);; memcpy(after, last, sizeof after)) {
        last[0] = '\0';
        if (aliases)
            access_alias_each(v, p, slice_str(after), alias_take, last);
        else
            access_owner_each(v, p, slice_str(after), owner_take, last);
        if (!last[0])
            break;
        buf_printf(&seen, "%.*s ", (int)strcspn(last, "@"), last);
    }
    store_view_close(&v);
    buf_append_byte(&seen, 0);
    assert_string_equal((const char *)buf_slice(&seen).p, expected);
    buf_close(&seen);
}

static void test_walks(void **state)
{
    (void)state;
    struct principal p = principal_of(boss);
    expect_pages(&p, false, "", OWN " ann audit boss desk root wide ");
    expect_pages(&p, false, "a@a.example", OWN " ann audit boss desk root wide ");
    expect_pages(&p, false, "a@z.example", "");
    expect_pages(&p, true, "", "info sales ");
    expect_pages(&p, true, "a@a.example", "info sales ");
    snprintf(p.domains[p.domain_n++], PRINCIPAL_DOMAIN_SIZE, "a.example");
    expect_pages(&p, false, "", "a.example eve " OWN " ann audit boss desk root wide ");
    expect_pages(&p, true, "", "all info sales ");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_paths_are_local),
        cmocka_unit_test(test_a_missing_rule_admits_only_administrators),
        cmocka_unit_test(test_rules_name_real_arguments),
        cmocka_unit_test(test_arguments),
        cmocka_unit_test(test_own_account_needs_only_the_user_role),
        cmocka_unit_test(test_sensitive_changes_need_a_fresh_login),
        cmocka_unit_test(test_no_role_runs_nothing),
        cmocka_unit_test(test_walks),
        cmocka_unit_test(test_helpdesk_raises_quotas), /* adds users */
    };
    return cmocka_run_group_tests(tests, setup, teardown);
}
