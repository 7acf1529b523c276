/* A declaration against a state: what would change, and that it does. */
#include "tests/unit/store/support_state.h"

#include "base/utf8.h"
#include "node/admin/bulk/apply.h"
#include "node/admin/cluster/settings.h"

static const char hash[] =
    "$argon2id$v=19$m=19456,t=2,p=1$c29tZXNhbHRzb21lc2FsdA$c29tZXNhbHRzb21lc2FsdHNvbWVzYWx0c29tZXNhbHQ";

static struct apply *planned(struct fx *f, const char *text, bool prune, int users_max)
{
    struct apply *a = apply_new("file");
    struct store_view *v;
    a->prune = prune || users_max >= 0;
    a->prune_users = users_max >= 0;
    a->users_max = users_max >= 0 ? (uint64_t)users_max : 0;
    buf_append_str(&a->text, text);
    apply_read(a);
    assert_int_equal(store_view_open(f->s, &v), 0);
    if (a->error_n == 0)
        apply_plan(a, v, NULL);
    store_view_close(&v);
    return a;
}

static void expect(const struct buf *is, const char *want)
{
    char text[4000];
    snprintf(text, sizeof text, "%.*s", (int)buf_len(is), (const char *)buf_slice(is).p);
    assert_string_equal(text, want);
}

/* As apply_run.c does, one after the other: the state refuses none. */
static void make(struct fx *f, const struct apply *a)
{
    struct apply_command c;
    for (unsigned s = 0; s < APPLY_STEPS; s++)
        for (size_t i = 0; i < a->changes[s].n; i++) {
            const struct apply_item *item = a->changes[s].at[i];
            apply_command((enum apply_step)s, item, item->hash ? item->hash : hash,
                          slice_str(item->value ? item->value : ""), &c);
            assert_int_equal(fx_run(f, &c.command), 0);
        }
}

/* Shows `shown`, does it, and has nothing more to do then. */
static void applies(struct fx *f, const char *text, const char *shown)
{
    struct apply *a = planned(f, text, false, -1);
    expect(&a->errors, "");
    expect(&a->shown, shown);
    make(f, a);
    apply_free(a);
    a = planned(f, text, false, -1);
    expect(&a->shown, "");
    assert_int_equal(apply_count(a), 0);
    apply_free(a);
}

static const char company[] =
    "# all of us\r\n"
    "{\"domain\": \"Example.ORG\", \"catch_all\": \"ann@example.org\"}\r\n"
    "\n"
    "  {\"alias\": \"all@example.org\", \"targets\": [\"info@example.org\", \"bob@example.org\"]}\n"
    "{\"alias\": \"info@example.org\", \"targets\": [\"Ann@example.org\", \"X@else.com\"]}\n"
    "{\"alias\": \"x@m\xc3\xbcnchen.example\", \"targets\": \"ann+x@example.org\"}\n"
    "{\"domain\": \"m\xc3\xbcnchen.example\"}\n"
    "{\"user\": \"Ann@example.org\", \"quota\": \"10G\", \"retention\": 90, \"held\": true}\n"
    "{\"user\": \"bob@example.org\", \"quota\": 0, \"state\": \"no-login\", \"password\": \"a long enough one\"}\n"
    "{\"setting\": \"postmaster\", \"value\": \"info@example.org\"}\n"
    "{\"setting\": \"journal.to\", \"value\": \"bob@example.org\"}\n"
    "{\"setting\": \"journal.of\", \"value\": \"ann@example.org example.org\"}";

static void test_apply(void **state)
{
    struct fx f;
    (void)state;
    fx_open(&f);
    fx_format(&f, store_format_newest);
    applies(&f, company,
            "+ domain example.org: catch-all ann@example.org\n"
            "+ domain xn--mnchen-3ya.example\n"
            "+ user ann@example.org: quota 10G, generated password\n"
            "  deleted mail retention: legal hold, then 90 days\n"
            "+ user bob@example.org: quota none, no-login, password from the file\n"
            "+ alias all@example.org: info@example.org, bob@example.org\n"
            "+ alias info@example.org: Ann@example.org, X@else.com\n"
            "+ alias x@xn--mnchen-3ya.example: ann+x@example.org\n"
            "~ setting postmaster: info@example.org\n"
            "~ setting journal.to: bob@example.org\n"
            "~ setting journal.of: ann@example.org example.org\n");
    applies(&f,
            "{\"user\": \"bob@example.org\", \"quota\": \"5G\", \"state\": \"locked\", \"password\": \"it has one "
            "already\"}\n"
            "{\"user\": \"ann@example.org\", \"state\": \"locked\", \"held\": false}\n"
            "{\"alias\": \"info@example.org\", \"targets\": [\"x@else.com\", \"bob@example.org\"]}\n"
            "{\"domain\": \"example.org\", \"catch_all\": null}\n"
            "{\"setting\": \"postmaster\", \"value\": \"\"}\n",
            "~ domain example.org: catch-all ann@example.org -> none\n"
            "~ user bob@example.org: quota none -> 5G, no-login -> locked\n"
            "~ user ann@example.org: active -> locked, deleted mail retention legal hold, then 90 days -> 90 days\n"
            "~ alias info@example.org: +bob@example.org, -ann@example.org\n"
            "~ setting postmaster: the default\n");
    applies(&f, "{\"user\": \"ann@example.org\", \"messages\": 500, \"quota\": \"1G\"}\n",
            "~ user ann@example.org: quota 10G -> 1G, messages default -> 500\n");
    applies(&f, "{\"user\": \"ann@example.org\", \"messages\": \"default\"}\n",
            "~ user ann@example.org: messages 500 -> default\n");
    struct apply *a = planned(&f, "{\"user\": \"bob@example.org\", \"state\": \"active\"}\n", false, -1);
    expect(&a->shown, "! withheld from bob@example.org: the change from locked to active; use mailctl user unlock\n");
    assert_int_equal(apply_count(a), 0);
    apply_free(a);
    fx_close(&f);
}

/* Whoever gets mail is there before the alias that leads to him. */
static void test_order(void **state)
{
    struct fx f;
    (void)state;
    fx_open(&f);
    fx_format(&f, store_format_newest);
    struct apply *a = planned(&f, company, false, -1);
    const struct apply_list *l = &a->changes[APPLY_ALIAS_SET];
    assert_int_equal(l->n, 3);
    assert_string_equal(l->at[0]->name, "info@example.org");
    assert_string_equal(l->at[1]->name, "all@example.org");
    apply_free(a);
    fx_close(&f);
}

static char *written(struct fx *f)
{
    struct apply *a = apply_new("");
    struct store_view *v;
    assert_int_equal(store_view_open(f->s, &v), 0);
    apply_write(a, v, true);
    store_view_close(&v);
    char *text = mem_strndup(buf_slice(&a->out));
    apply_free(a);
    return text;
}

/* What one cluster wrote makes another one the same. */
static void test_written(void **state)
{
    struct fx f, g;
    (void)state;
    fx_open(&f);
    fx_format(&f, store_format_newest);
    struct apply *a = planned(&f, company, false, -1);
    make(&f, a);
    apply_free(a);
    char *first = written(&f);
    fx_close(&f);
    assert_non_null(strstr(first, "{\"user\": \"ann@example.org\", \"quota\": \"10G\", \"state\": \"active\", "
                                  "\"retention\": 90, \"held\": true, \"hash\": \"$argon"));
    assert_non_null(
        strstr(first, "{\"alias\": \"info@example.org\", \"targets\": [\"ann@example.org\", \"X@else.com\"]}\n"));
    fx_open(&g);
    fx_format(&g, store_format_newest);
    a = planned(&g, first, true, 0);
    expect(&a->errors, "");
    make(&g, a);
    apply_free(a);
    char *second = written(&g);
    assert_string_equal(first, second);
    mem_free(first);
    mem_free(second);
    fx_close(&g);
}

/* Nothing is planned when anything is wrong, and it is said where. */
static void test_wrong(void **state)
{
    static const struct {
        const char *text, *error;
    } cases[] = {
        {"{", "file:1: column 1: string or '}' expected near end of file\n"},
        {"\n[1]",
         "file:2: each line must be a JSON object, such as {\"user\": \"ann@example.org\", \"quota\": \"10G\"}\n"},
        {"{\"user\": \"a@x.org\", \"alias\": \"b@x.org\"}",
         "file:1: each line must have exactly one of \"domain\", \"user\", \"alias\", \"share\", \"setting\", "
         "\"script\", \"vacation\", \"forward\", \"grant\"\n"},
        {"{\"user\": 7}", "file:1: user: not a mail address\n"},
        {"{\"domain\": \"-x\"}", "file:1: -x: not a domain name\n"},
        {"{\"user\": \"a@x.org\", \"qouta\": 7}",
         "file:1: a@x.org: unknown user field \"qouta\"; valid fields: quota, messages, "
         "state, retention, held, password, hash, aliases, proxy_addresses, blocked, name, shared_mailbox, room, "
         "protocols, networks, "
         "app_passwords, app_password_policy, expire, sending_limit, sender_rules, pool\n"},
        {"{\"user\": \"a@x.org\", \"quota\": -7}",
         "file:1: a@x.org: quota: expected a size such as \"10G\" or \"500M\", or 0 for no limit\n"},
        {"{\"alias\": \"a@x.org\"}", "file:1: a@x.org: \"targets\" is missing\n"},
        {"{\"user\": \"a@x.org\"}\n{\"alias\": \"A@x.org\", \"targets\": \"b@x.org\"}",
         "file:2: a@x.org is already declared on line 1\n"},
        {"{\"user\": \"a@y.org\"}",
         "file:1: a@y.org: no such domain; add it with mailctl domain add, or declare it: {\"domain\": \"y.org\"}\n"},
        {"{\"user\": \"b@x.org\", \"password\": \"short\"}",
         "file:1: b@x.org: the password has fewer than 12 characters: use a passphrase of several words\n"},
        {"{\"user\": \"last@x.org\"}",
         "file:1: last@x.org is an alias of the user a@x.org: if the user was renamed, use that address in the file\n"},
        {"{\"user\": \"old@x.org\"}", "file:1: old@x.org is an alias: remove it first with mailctl alias remove\n"},
        {"{\"alias\": \"a@x.org\", \"targets\": \"old@x.org\"}", "file:1: a@x.org is a user, not an alias\n"},
        {"{\"alias\": \"i@x.org\", \"targets\": \"nobody@x.org\"}",
         "file:1: i@x.org: the target nobody@x.org is not an existing user or alias\n"},
        {"{\"domain\": \"x.org\", \"catch_all\": \"nobody@x.org\"}",
         "file:1: x.org: the catch-all address nobody@x.org is not a local user or alias\n"},
        {"{\"setting\": \"fly\", \"value\": \"1\"}", "file:1: no such setting: fly; see mailctl settings list\n"},
        {"{\"setting\": \"postmaster\", \"value\": \"x@else.com\"}",
         "file:1: postmaster must be the address of a local user or alias\n"},
        {"{\"setting\": \"journal.to\", \"value\": \"nobody@x.org\"}",
         "file:1: journal.to must be a remote address, or a local address whose account has no quota\n"},
        {"{\"user\": \"full@x.org\", \"quota\": \"1G\"}\n{\"setting\": \"journal.to\", \"value\": \"full@x.org\"}",
         "file:2: journal.to must be a remote address, or a local address whose account has no quota\n"},
        {"{\"setting\": \"journal.of\", \"value\": \"x.org else.com\"}",
         "file:1: journal.of must list local users and domains\n"},
        /* circles: in the file, and by way of what is there */
        {"{\"alias\": \"i@x.org\", \"targets\": \"j@x.org\"}\n{\"alias\": \"j@x.org\", \"targets\": [\"a@x.org\", "
         "\"i@x.org\"]}",
         "file:2: j@x.org: alias loop: its targets expand to the alias itself\n"},
        {"{\"alias\": \"last@x.org\", \"targets\": \"old@x.org\"}",
         "file:1: last@x.org: alias loop: its targets expand to the alias itself\n"},
    };
    struct fx f;
    (void)state;
    fx_open(&f);
    fx_format(&f, store_format_newest);
    fx_domain(&f, "x.org", "");
    fx_user(&f, "a@x.org", 0);
    fx_alias(&f, "last@x.org", "a@x.org", NULL);
    fx_alias(&f, "old@x.org", "a@x.org", "last@x.org");
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct apply *a = planned(&f, cases[i].text, false, -1);
        expect(&a->errors, cases[i].error);
        assert_false(a->planned);
        apply_free(a);
    }
    struct apply *emptied = planned(&f, "{\"alias\": \"i@x.org\", \"targets\": []}", false, -1);
    expect(&emptied->errors, ""); /* a removal can leave an alias so, and an export then has it */
    apply_free(emptied);
    fx_close(&f);
}

static void refuses(struct fx *f, const char *text, const char *part)
{
    struct apply *a = planned(f, text, false, -1);
    assert_true(utf8_valid(buf_slice(&a->errors)));
    buf_append_byte(&a->errors, 0);
    if (a->planned || !strstr((const char *)buf_slice(&a->errors).p, part))
        fail_msg("%s: %s", text, (const char *)buf_slice(&a->errors).p);
    apply_free(a);
}

static void test_domain_aliases(void **state)
{
    struct fx f;
    (void)state;
    fx_open(&f);
    fx_format(&f, store_format_newest);
    fx_format(&f, store_format_newest);
    applies(&f,
            "{\"domain\": \"x.net\", \"alias_of\": \"X.org\"}\n{\"domain\": \"x.org\"}\n"
            "{\"alias\": \"a@x.org\", \"targets\": \"postmaster@x.net\"}",
            "+ domain alias x.net of x.org\n+ domain x.org\n+ alias a@x.org: postmaster@x.net\n");
    refuses(&f, "{\"user\": \"u@x.net\"}", "the domain is an alias");
    refuses(&f, "{\"domain\": \"x.com\", \"alias_of\": \"x.net\"}", "a domain alias itself");
    refuses(&f, "{\"domain\": \"x.com\", \"alias_of\": \"x.com\"}", "its own alias");
    refuses(&f, "{\"domain\": \"x.com\", \"alias_of\": \"y.org\"}", "no such domain");
    refuses(&f, "{\"domain\": \"x.org\", \"alias_of\": \"x.net\"}", "remove it first");
    refuses(&f, "{\"domain\": \"x.net\", \"catch_all\": \"none\"}", "has no catch-all");
    refuses(&f, "{\"setting\": \"journal.of\", \"value\": \"x.net\"}", "journal.of");
    struct apply *a = planned(&f, "{\"domain\": \"y.org\"}", true, -1);
    expect(&a->shown, "+ domain y.org\n- domain alias x.net\n"); /* it describes no aliases, and one keeps x.org */
    apply_free(a);
    a = planned(&f, "{\"domain\": \"y.org\"}\n{\"alias\": \"b@y.org\", \"targets\": \"b@far.example\"}", true, -1);
    expect(&a->shown,
           "+ domain y.org\n+ alias b@y.org: b@far.example\n- alias a@x.org\n- domain alias x.net\n- domain x.org\n");
    make(&f, a);
    apply_free(a);
    fx_close(&f);
}

static void test_kept_passwords(void **state)
{
    struct fx f;
    (void)state;
    fx_open(&f);
    fx_format(&f, store_format_newest);
    fx_domain(&f, "x.org", "");
    fx_user(&f, "a@x.org", 0);
    fx_user(&f, "b@x.org", 0);
    struct apply *a =
        planned(&f,
                "{\"user\": \"a@x.org\", \"password\": \"another long phrase\"}\n{\"user\": \"b@x.org\"}\n"
                "{\"user\": \"c@x.org\", \"password\": \"another long phrase\"}\n",
                false, -1);
    assert_int_equal(a->passwords_kept, 1);
    apply_free(a);
    fx_close(&f);
}

static void test_invisible(void **state)
{
    struct fx f;
    struct store_view *v;
    struct slice value;
    struct buf line = {0};
    (void)state;
    fx_open(&f);
    fx_format(&f, store_format_newest);
    fx_domain(&f, "x.org", "");
    fx_user(&f, "\ufeffold@x.org", 0);
    fx_alias(&f, "i@x.org", "a\u200b@else.com", NULL);
    refuses(&f, "{\"user\": \"\ufeffzed@x.org\"}", "file:1: \ufeffzed@x.org contains the invisible character U+FEFF");
    refuses(&f, "{\"user\": \"zed@x.org\\r\"}", "U+000D");
    refuses(&f, "{\"domain\": \"a\u200db.org\"}", "U+200D");
    refuses(&f, "{\"alias\": \"j@x.org\", \"targets\": \"a\u200b@else.com\"}", "U+200B");
    refuses(&f, "{\"user\": \"a@x.org\", \"password\": \"a long enough\u00a0one\"}", "the password contains");
    refuses(&f, "{\"user\": \"a@x.org\", \"hash\": \"{PLAIN}pw\u00ad\"}", "U+00AD");
    refuses(&f, "{\"setting\": \"leader.prefer\", \"value\": \"n1\u00a0n2\"}", "leader.prefer contains");

    /* What exists stays usable. */
    applies(&f,
            "\ufeff{\"user\": \"\ufeffold@x.org\", \"quota\": \"10G\\r\"}\u00a0\r\n"
            "\ufeff{\"alias\": \"i@x.org\", \"targets\": [\"a\u200b@else.com\", \"\ufeffold@x.org\"]}",
            "~ user \ufeffold@x.org: quota none -> 10G\n~ alias i@x.org: +\ufeffold@x.org\n");

    applies(&f, "{\"setting\": \"quota.text\", \"value\": \"\ufeffPlein\u00a0!\\r\\n\ufeffa\\rb\\r\"}",
            "~ setting quota.text\n");
    assert_int_equal(store_view_open(f.s, &v), 0);
    assert_int_equal(store_setting_get(v, SLICE_LITERAL("quota.text"), &value), 0);
    assert_true(slice_eq(value, SLICE_LITERAL("Plein\u00a0!\na\nb")));
    store_view_close(&v);

    /* The error is cut inside a character. */
    buf_append_str(&line, "{\"user\": \"");
    for (int i = 0; i < 600; i++)
        buf_append_str(&line, "\u00e9");
    buf_append(&line, "\"}", 3);
    refuses(&f, (const char *)buf_slice(&line).p, "file:1: \u00e9");
    buf_close(&line);
    fx_close(&f);
}

/* What a release stored does not fail a file that leaves it unchanged. */
static void test_unchanged_legacy_values(void **state)
{
    struct fx f;
    struct apply_command c;
    (void)state;
    fx_open(&f);
    fx_format(&f, store_format_newest);
    fx_domain(&f, "x.org", "");
    fx_user(&f, "a@x.org", 0);
    fx_domain(&f, "y.org", "a+\u200b@x.org");
    apply_command(APPLY_SETTING_SET, &(struct apply_item){.kind = APPLY_SETTING, .name = "queue.srs"}, NULL,
                  SLICE_LITERAL("x\u200b.org secret"), &c);
    assert_int_equal(fx_run(&f, &c.command), 0);
    applies(&f, "{\"domain\": \"y.org\", \"catch_all\": \"a+\u200b@x.org\"}", "");
    applies(&f, "{\"setting\": \"queue.srs\", \"value\": \"x\u200b.org\"}", "");
    applies(&f, "{\"user\": \"a@x.org\", \"hash\": \"{SSHA}XCWKu9q2OG9wOLYmGfQoQQAYQgd4eQ==\"}", "");
    applies(&f, "{\"user\": \"a@x.org\", \"hash\": \"$argon2id$v=19$m=64,t=1,p=1$c29tZXNhbHQ$c29tZXNhbHQ\"}", "");
    refuses(&f, "{\"domain\": \"x.org\", \"catch_all\": \"a+\u200b@x.org\"}", "U+200B");
    fx_close(&f);
}

static void test_foreign_hashes(void **state)
{
    struct fx f;
    (void)state;
    fx_open(&f);
    fx_format(&f, store_format_newest);
    fx_domain(&f, "x.org", "");
    refuses(&f, "{\"user\": \"a@x.org\", \"hash\": \"short\"}", "file:1: a@x.org: the password hash");
    struct apply *a = planned(&f,
                              "{\"user\": \"a@x.org\", \"hash\": \"{sha}qUqP5cyxm6YcTAhz05Hph5gvu9M=\"}\n"
                              "{\"user\": \"b@x.org\", \"hash\": \"{PLAIN}short\"}",
                              false, -1);
    expect(&a->errors, "");
    assert_string_equal(a->items.at[0]->hash, "{SHA}qUqP5cyxm6YcTAhz05Hph5gvu9M=");
    assert_null(a->items.at[1]->hash);
    assert_string_equal(a->items.at[1]->password, "short");
    apply_free(a);
    fx_close(&f);
}

/* An alias to a thousand addresses elsewhere, which are more than one message goes to. */
static void many_add(struct fx *f, const char *address)
{
    static char names[1000][150];
    char *targets[1000], name[40];
    Merlion__AliasAdd m = MERLION__ALIAS_ADD__INIT;
    Merlion__Command c = MERLION__COMMAND__INIT;
    snprintf(name, sizeof name, "%s", address);
    for (int i = 0; i < 1000; i++) {
        targets[i] = names[i];
        snprintf(names[i], sizeof names[i], "%060d@%050d.%020d.org", i, 0, 0);
    }
    m.address = name;
    m.targets = targets;
    m.n_targets = 1000;
    c.op_case = MERLION__COMMAND__OP_ALIAS_ADD;
    c.alias_add = &m;
    assert_int_equal(fx_run(f, &c), 0);
}

/* Whoever gets copies of all mail can take them. */
static void test_journal_to(void **state)
{
    static const struct {
        const char *value, *says; /* NULL: it may be */
    } rows[] = {
        {"a@x.org", NULL},
        {"away@x.org", NULL},
        {"all@else.com", NULL},
        {"nobody@x.org", "accepts mail"},
        {"quota@x.org", "has a quota"},
        {"both@x.org", "has a quota"},
        {"full@x.org", "has a quota"},
        {"many@x.org", "expands to more than 1000"},
    };
    struct fx f;
    struct store_view *v;
    (void)state;
    fx_open(&f);
    fx_format(&f, store_format_newest);
    fx_domain(&f, "x.org", "");
    fx_user(&f, "a@x.org", 0);
    fx_user(&f, "quota@x.org", 1000);
    uint64_t full = fx_user(&f, "full@x.org", 100);
    fx_deliver(&f, 60, &full, 1);
    fx_alias(&f, "both@x.org", "a@x.org", "quota@x.org");
    fx_alias(&f, "away@x.org", "all@else.com", NULL);
    many_add(&f, "many@x.org");
    assert_int_equal(store_view_open(f.s, &v), 0);
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct err_detail e = {{0}};
        int r = setting_find("journal.to")->check(v, "journal.to", slice_str(rows[i].value), &e);
        if (r != (rows[i].says ? ERR_INVALID : 0) || (rows[i].says && !strstr(e.text, rows[i].says)))
            fail_msg("%s: %d, %s", rows[i].value, r, e.text);
    }
    store_view_close(&v);
    fx_close(&f);
}

static void test_prune(void **state)
{
    static const char file[] =
        "{\"user\": \"a@x.org\"}\n{\"alias\": \"i@x.org\", \"targets\": \"a@x.org\"}\n{\"domain\": \"z.org\"}";
    struct fx f;
    (void)state;
    fx_open(&f);
    fx_format(&f, store_format_newest);
    fx_domain(&f, "x.org", "");
    fx_domain(&f, "y.org", "");
    fx_domain(&f, "z.org", "");
    uint64_t gone = fx_user(&f, "b@y.org", 0);
    fx_user(&f, "a@x.org", 0);
    fx_deliver(&f, 1, &gone, 1);
    fx_alias(&f, "i@x.org", "a@x.org", NULL);
    fx_alias(&f, "j@y.org", "a@x.org", NULL);

    struct apply *a = planned(&f, file, false, -1); /* only when asked */
    assert_int_equal(apply_count(a), 0);
    apply_free(a);
    a = planned(&f, file, true, -1); /* nobody's mail, and no domain that has users */
    expect(&a->shown, "- alias j@y.org\n");
    apply_free(a);
    a = planned(&f, file, true, 0);
    expect(&a->errors, "file: 1 users with 1 messages are not in the file, but --prune-users allows removing only 0; "
                       "check that the file is complete\n");
    apply_free(a);
    a = planned(&f, "# nothing\n", true, 5);
    expect(&a->errors, "file: the file declares nothing: pruning would remove everything\n");
    apply_free(a);
    a = planned(&f, "{\"alias\": \"i@x.org\", \"targets\": \"a@x.org\"}", true, 5);
    expect(&a->errors,
           "file: the file has no users, so --prune-users would remove them all; use --prune to keep them\n");
    apply_free(a);
    a = planned(&f, "{\"alias\": \"i@x.org\", \"targets\": \"b@y.org\"}\n{\"user\": \"a@x.org\"}", true,
                5); /* to somebody who goes */
    expect(&a->errors, "file:1: i@x.org: the target b@y.org is not an existing user or alias\n");
    apply_free(a);
    a = planned(&f, file, true, 1);
    expect(&a->shown, "- user b@y.org with 1 messages\n- alias j@y.org\n- domain y.org\n");
    make(&f, a);
    apply_free(a);
    a = planned(&f, file, true, 1);
    assert_int_equal(apply_count(a), 0);
    apply_free(a);
    fx_close(&f);
}

/* A file that is cut anywhere is refused or says less, and that is all. */
static void test_cut(void **state)
{
    struct fx f;
    (void)state;
    fx_open(&f);
    fx_format(&f, store_format_newest);
    for (size_t n = 0; n < sizeof company; n++) {
        char text[sizeof company];
        snprintf(text, n + 1, "%s", company);
        struct apply *a = planned(&f, text, true, -1);
        assert_int_equal(a->planned, a->error_n == 0);
        apply_free(a);
    }
    fx_close(&f);
}

/* An alias whose target left is no reason to refuse a file that has it as it is. */
static void test_orphan(void **state)
{
    struct fx f;
    (void)state;
    fx_open(&f);
    fx_format(&f, store_format_newest);
    fx_domain(&f, "x.org", "gone@x.org");
    fx_alias(&f, "i@x.org", "gone@x.org", NULL);
    char *text = written(&f);
    struct apply *a = planned(&f, text, false, -1);
    expect(&a->errors, "");
    assert_int_equal(apply_count(a), 0);
    apply_free(a);
    mem_free(text);
    fx_close(&f);
}

/* Each has one of his own, and it is told before he is there. */
static void test_passwords(void **state)
{
    struct fx f;
    (void)state;
    fx_open(&f);
    fx_format(&f, store_format_newest);
    struct apply *a = planned(&f, company, false, -1);
    assert_true(apply_makes_passwords(a));
    apply_passwords_make(a);
    assert_false(apply_makes_passwords(a));
    char told[100] = "";
    assert_int_equal(sscanf((const char *)buf_slice(&a->out).p, "ann@example.org %99s", told), 1);
    assert_int_equal(strlen(told), 23);
    for (size_t i = 0; i < a->items.n; i++)
        if (strcmp(a->items.at[i]->name, "ann@example.org") == 0)
            assert_string_equal(a->items.at[i]->password, told);
    apply_free(a);
    fx_close(&f);
}

/* Who looks for a setting finds what it is for. */
static void test_settings_told(void **state)
{
    const struct admin_verb *list = admin_verb_find("settings list");
    (void)state;
    for (size_t i = 0; i < setting_n; i++)
        if (!strstr(list->about, settings[i].name))
            fail_msg("mailctl settings list --help does not tell of %s", settings[i].name);
}

/* Who shares with whom; single mailboxes, which users share by themselves, are none of this. */
static void test_shares(void **state)
{
    struct fx f;
    (void)state;
    fx_open(&f);
    fx_format(&f, store_format_newest);
    applies(
        &f,
        "{\"domain\": \"x.org\"}\n{\"user\": \"info@x.org\"}\n{\"user\": \"ann@x.org\"}\n{\"user\": \"bob@x.org\"}\n"
        "{\"share\": \"info@x.org\", \"members\": {\"Ann@x.org\": \"all send-as\", \"bob@x.org\": \"read\"}}",
        "+ domain x.org\n"
        "+ user info@x.org: quota none, generated password\n"
        "+ user ann@x.org: quota none, generated password\n"
        "+ user bob@x.org: quota none, generated password\n"
        "+ share info@x.org: ann@x.org has full access, may send as this address\n"
        "+ share info@x.org: bob@x.org has read access\n");
    applies(&f, "{\"share\": \"info@x.org\", \"members\": {\"ann@x.org\": \"all common-seen\"}}",
            "- share info@x.org: bob@x.org\n"
            "+ share info@x.org: ann@x.org has full access, \\Seen is shared\n");
    struct apply *a = apply_new("export");
    struct store_view *v;
    assert_int_equal(store_view_open(f.s, &v), 0);
    apply_shares_write(a, v);
    expect(&a->out, "{\"share\": \"info@x.org\", \"members\": {\"ann@x.org\": \"all common-seen\"}}\n");
    apply_free(a);
    store_view_close(&v);
    a = planned(&f, "{\"share\": \"info@x.org\", \"members\": {\"eve@x.org\": \"all\"}}", false, -1);
    expect(&a->errors, "file:1: info@x.org: cannot share: eve@x.org is not a user, or is listed as its own member\n");
    apply_free(a);
    fx_close(&f);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_apply),
        cmocka_unit_test(test_shares),
        cmocka_unit_test(test_order),
        cmocka_unit_test(test_domain_aliases),
        cmocka_unit_test(test_written),
        cmocka_unit_test(test_wrong),
        cmocka_unit_test(test_prune),
        cmocka_unit_test(test_cut),
        cmocka_unit_test(test_passwords),
        cmocka_unit_test(test_orphan),
        cmocka_unit_test(test_journal_to),
        cmocka_unit_test(test_settings_told),
        cmocka_unit_test(test_kept_passwords),
        cmocka_unit_test(test_invisible),
        cmocka_unit_test(test_unchanged_legacy_values),
        cmocka_unit_test(test_foreign_hashes),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
