#include "ctl/complete.h"
#include "ctl/help.h"
#include "ctl/options.h"
#include "tests/unit/support_folder.h"
#include "ctl/overview.h"
#include "ctl/show.h"
#include "ctl/table.h"
#include "ctl/wait.h"
#include "protocol/admin/size.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

static void expect(struct buf *b, const char *text)
{
    buf_append_byte(b, '\0');
    assert_string_equal((const char *)buf_slice(b).p, text);
    buf_close(b);
}

static void tables(void **state)
{
    static const char *titles[] = {"NAME", "SIZE", "WHAT"};
    static const bool right[] = {false, true, false};
    static const char *cells[] = {"ann", "7", "x", "日本", "1234567", "", "e\xcc\x81t\xc3\xa9", "10", "a\x1b[2Jb\nc"};
    struct table t;
    struct buf out = {0};

    (void)state;
    table_init(&t, 3, titles, right);
    for (size_t i = 0; i < 9; i++)
        table_cell(&t, cells[i]);
    table_write(&t, &out);
    expect(&out, "NAME     SIZE  WHAT\n"
                 "ann         7  x\n"
                 "日本  1234567  -\n"
                 "e\xcc\x81t\xc3\xa9        10  a\\u001b[2Jb\\u000ac\n");
    table_close(&t);
    table_init(&t, 3, titles, right);
    for (size_t i = 0; i < 3; i++)
        table_cell(&t, cells[i]);
    table_write_list(&t, &out);
    expect(&out, "NAME  ann\nSIZE  7\nWHAT  x\n");
    table_close(&t);
    assert_int_equal(text_width("\xff\xfe"), 2);
    assert_int_equal(text_width("\xe6\x97"), 2); /* half a character */
}

static void sizes(void **state)
{
    static const struct {
        const char *text;
        int64_t n; /* -1: refused; -2: ambiguous */
    } cases[] = {
        {"0", 0},
        {"500", 500},
        {"1k", 1024},
        {"10G", 10737418240},
        {"2MiB", 2097152},
        {"3tb", 3298534883328},
        {"5B", 5},
        {"", -1},
        {"G", -1},
        {"1.5G", 1610612736},
        {"1,5 GiB", 1610612736},
        {"0.500G", 536870912},
        {"0.0000001K", 1},
        {" 10\u00a0Go\r", 10737418240},
        {"2 MBytes", 2097152},
        {"1,073,741,824", 1073741824},
        {"1.073.741.824 bytes", 1073741824},
        {"1 024 K", 1048576},
        {"1,024.5K", 1049088},
        {"1024.0", 1024},
        {"1,500G", -2},
        {"1.024", -2},
        {"1.024.5K", -1},
        {"1,02,4", -1},
        {"1.5", -1},
        {"1.G", -1},
        {"1e9", -1},
        {"1 2G", -1},
        {"9,223,372,036,854,775,808", -1},
        {"-1", -1},
        {"1X", -1},
        {"1GG", -1},
        {"9999999T", -1},
        {"9007199254740991.9999K", -1},
        {"99999999999999999999", -1},
        {"1 G", 1073741824},
        {"1i", -1},
    };
    struct buf b = {0};

    (void)state;
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        uint64_t n = 0;
        int rv = size_parse(cases[i].text, &n);
        assert_true(rv == 0 ? (int64_t)n == cases[i].n : cases[i].n == (rv == ERR_CONFLICT ? -2 : -1));
    }
    size_write(0, &b);
    expect(&b, "0");
    size_write(10737418240, &b);
    expect(&b, "10G");
    size_write(1536, &b);
    expect(&b, "1536");
    show_bytes(1023, &b);
    expect(&b, "1023 B");
    show_bytes(1536, &b);
    expect(&b, "1.5 KiB");
    show_bytes(1048575, &b);
    expect(&b, "1.0 MiB");
    show_bytes((uint64_t)5 << 50, &b);
    expect(&b, "5120.0 TiB");
    show_duration(59999, &b);
    expect(&b, "59s");
    show_duration(3600000 + 61000, &b);
    expect(&b, "1h 1m");
    show_duration(3 * 86400000 + 4 * 3600000, &b);
    expect(&b, "3d 4h");
}

/* argv[0] and the words of a line; NULL expects an error of that text. */
static int parse(const char *line, struct options *o, struct err_detail *d)
{
    static char copy[500];
    static char *argv[40];
    int argc = 0;

    snprintf(copy, sizeof(copy), "mailctl %s", line);
    for (char *word = strtok(copy, " "); word; word = strtok(NULL, " "))
        argv[argc++] = word;
    return options_parse(argc, argv, o, d);
}

static void command_lines(void **state)
{
    static const struct {
        const char *line, *verb, *args; /* verb NULL: refused, args is the error */
    } cases[] = {
        {"status", "status", "{}"},
        {"user add a@b --quota 1k", "user add", "{\"address\":\"a@b\",\"quota\":1024}"},
        {"user --yes add a@b --quota=1k", "user add", "{\"address\":\"a@b\",\"quota\":1024}"},
        {"domain add x --catch-all a@x", "domain add", "{\"catch_all\":\"a@x\",\"name\":\"x\"}"},
        {"alias add a b c d", "alias add", "{\"address\":\"a\",\"targets\":[\"b\",\"c\",\"d\"]}"},
        {"settings set a b c=d", "settings set", "{\"name\":\"a\",\"value\":\"b c=d\"}"},
        {"node remove n --force", "node remove", "{\"force\":true,\"name\":\"n\"}"},
        {"leader transfer", "leader transfer", "{}"},
        {"leader transfer n2", "leader transfer", "{\"to\":\"n2\"}"},
        {"leader transfer --to n2", "leader transfer", "{\"to\":\"n2\"}"},
        {"node add --name n --address h:1", "node add", "{\"address\":\"h:1\",\"name\":\"n\"}"},
        {"node add --address=h:1 n", "node add", "{\"address\":\"h:1\",\"name\":\"n\"}"},
        {"alias add --targets b --targets c a", "alias add", "{\"address\":\"a\",\"targets\":[\"b\",\"c\"]}"},
        {"backup run /b --keep 14", "backup run", "{\"folder\":\"/b\",\"keep\":14}"},
        {"backup verify /b --point x", "backup verify", "{\"folder\":\"/b\",\"point\":\"x\"}"},
        {"undelete a@b --since 2h --dry-run", "undelete", "{\"dry_run\":true,\"since\":\"2h\",\"user\":\"a@b\"}"},
        {"undelete list a@b --limit 5", "undelete list", "{\"limit\":5,\"user\":\"a@b\"}"},
        {"backup run /b --keep few", NULL, "KEEP: few is not a number"},
        {"leader transfer --to n2 n3", NULL, "unexpected argument: n3"},
        {"user lock -- -x@y", "user lock", "{\"address\":\"-x@y\"}"},
        {"backup run /b --keep 1 --keep 2", NULL, "--keep may be given only once"},
        {"mail purge --user a --user b", "mail purge", "{\"user\":[\"a\",\"b\"]}"},
        {"mail purge --subject a --subject=b", NULL, "--subject may be given only once"},
        {"undelete matching --domain a --domain b", NULL, "--domain may be given only once"},
        {"user lock a b", NULL, "unexpected argument: b"},
        {"user add a --quota", NULL, "--quota requires a value"},
        {"user add a --quota x", NULL, "QUOTA: x is not a size; use bytes, or a unit as in 500M or 10G"},
        {"user add a --password x", NULL, "unknown option --password"},
        {"user lock a --force", NULL, "unknown option --force"},
        {"node remove n --force=1", NULL, "--force takes no value"},
        {"status --json=1", NULL, "--json takes no value"},
        {"status --timeout 0", NULL, "--timeout requires a number of seconds from 1 to 86400"},
        {"status --socket", NULL, "--socket requires a value"},
    };

    (void)state;
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct options o;
        struct err_detail d = {0};
        int rv = parse(cases[i].line, &o, &d);
        assert_int_equal(rv, cases[i].verb ? 0 : ERR_INVALID);
        if (rv == 0) {
            char *args = json_dumps(o.args, JSON_COMPACT | JSON_SORT_KEYS);
            assert_string_equal(o.verb->name, cases[i].verb);
            assert_string_equal(args, cases[i].args);
            free(args);
        } else {
            assert_string_equal(d.text, cases[i].args);
        }
        options_close(&o);
    }
}

/* The node has another folder to start from. */
static void paths(void **state)
{
    struct options o;
    struct err_detail d;
    char here[4096];
    (void)state;
    assert_non_null(getcwd(here, sizeof here));
    assert_int_equal(parse("backup run there/b", &o, &d), 0);
    const char *path = json_string_value(json_object_get(o.args, "folder"));
    assert_true(strncmp(path, here, strlen(here)) == 0 && strcmp(path + strlen(here), "/there/b") == 0);
    options_close(&o);
}

static void word_expect(const char *command, const char *words, const char *error)
{
    char line[100];
    for (struct slice rest = slice_str(words); rest.n > 0;) {
        struct options o;
        struct err_detail d = {0};
        const struct slice word = slice_word(&rest);
        (void)snprintf(line, sizeof line, "%s %.*s", command, (int)word.n, (const char *)word.p);
        const int rv = parse(line, &o, &d);
        if (error ? rv != ERR_INVALID || !strstr(d.text, error) : rv != 0)
            fail_msg("%s: %d, %s", line, rv, d.text);
        options_close(&o);
    }
}

static void words_in_the_place_of_a_subcommand(void **state)
{
    struct options o;
    struct err_detail d;
    char here[4096];
    (void)state;
    assert_non_null(getcwd(here, sizeof here));
    const char *dir = folder_make();
    assert_int_equal(chdir(dir), 0);
    word_expect("backup run", "help", "write ./help");
    word_expect("backup run", "lst test", NULL);
    assert_int_equal(mkdir("help", 0700), 0);
    word_expect("backup run", "help", NULL);
    word_expect("audit", "verfy verif dum dmup", "is no subcommand");
    word_expect("audit", "unusual jump purge ann@example.org --what=verfy", NULL);
    word_expect("audit user", "verfy", NULL);
    assert_int_equal(parse("audit check", &o, &d), 0);
    assert_non_null(o.warning);
    options_close(&o);
    assert_int_equal(chdir(here), 0);
    folder_remove(dir);
}

/* A further command with subcommands and a free word needs a decision in free_word_check (ctl/options.c). */
static void commands_with_a_free_word(void **state)
{
    (void)state;
    for (const struct admin_verb *v = admin_verbs; v < admin_verbs + admin_verb_n; v++)
        for (const struct admin_verb *sub = admin_verbs; v->args[0].positional && sub < admin_verbs + admin_verb_n;
             sub++)
            if (strncmp(sub->name, v->name, strlen(v->name)) == 0 && sub->name[strlen(v->name)] == ' ' &&
                !strstr("audit, domain move, undelete, user access", v->name))
                fail_msg("%s takes a free word, and has the subcommand %s", v->name, sub->name);
}

static void checks(void **state)
{
    static const struct {
        const char *line, *error;
    } cases[] = {
        {"user add a@b", NULL}, /* the password is asked for later */
        {"user add", "ADDRESS is missing: the user's email address"},
        {"user list --wait", "user list does not support --wait"},
        {"user list --watch", "--watch is only valid with status"},
        {"node add n", "ADDRESS is missing: the new node's peer address, HOST:PORT, reachable from the other nodes"},
    };

    (void)state;
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct options o;
        struct err_detail d = {0};
        assert_int_equal(parse(cases[i].line, &o, &d), 0);
        assert_int_equal(options_check(&o, &d), cases[i].error ? ERR_INVALID : 0);
        if (cases[i].error)
            assert_string_equal(d.text, cases[i].error);
        options_close(&o);
    }
}

static void helps(void **state)
{
    struct buf out = {0};

    (void)state;
    help_usage(admin_verb_find("user add"), &out);
    expect(&out, "mailctl user add ADDRESS [--password-stdin] [--password-hash] [--quota QUOTA] [--messages MESSAGES] "
                 "[--name NAME] "
                 "[--locked] [--networks NETWORKS]\n");
    help_usage(admin_verb_find("alias add"), &out);
    expect(&out, "mailctl alias add ADDRESS TARGETS… [--senders SENDERS] [--send-as SEND-AS]\n");
    help_usage(admin_verb_find("node remove"), &out);
    expect(&out, "mailctl node remove NAME [--force] [--compromised] [--wait] [--yes]\n");
    assert_true(help_group("user", &out));
    assert_false(help_group("us", &out));
    assert_false(help_group("status", &out));
    for (size_t i = 0; i < admin_verb_n; i++)
        help_verb(&admin_verbs[i], &out);
    overview_all(&out);
    buf_close(&out);
}

static void wraps_help(void **state)
{
#define WORD "abcdefghijklmnopqrstuvwxyz"
    static const struct {
        const char *text, *wrapped;
    } cases[] = {
        {"", ""},
        {"one\n\ntwo", "one\n\ntwo\n"},
        {WORD " " WORD " " WORD " x", WORD " " WORD " " WORD "\nx\n"}, /* exactly 80 columns fit */
        {WORD " " WORD " " WORD "x", WORD " " WORD "\n" WORD "x\n"},
        {WORD WORD WORD WORD " x", WORD WORD WORD WORD "\nx\n"},
        {"  -a B   " WORD " " WORD " " WORD "\n  C  d\n",
         "  -a B   " WORD " " WORD "\n         " WORD "\n  C      d\n"},
        {"  a  b\n  ccc  d\n\n  e  f", "  a    b\n  ccc  d\n\n  e  f\n"}, /* each list is aligned by itself */
        {"    " WORD "  " WORD " " WORD, "    " WORD "  " WORD " " WORD "\n"},
    };
#undef WORD
    struct buf out = {0};

    (void)state;
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        help_wrap(slice_str(cases[i].text), &out);
        expect(&out, cases[i].wrapped);
    }
}

static bool help_has(const char *verb, const char *text)
{
    struct buf out = {0};

    if (verb)
        help_verb(admin_verb_find(verb), &out);
    else
        overview_all(&out);
    buf_append_byte(&out, '\0');
    bool found = strstr((const char *)buf_slice(&out).p, text) != NULL;
    buf_close(&out);
    return found;
}

static void help_contents(void **state)
{
    static const char *const terms[] = {"failover", "quorum", "legal hold", "rollback", "DKIM", "bounce", "quota"};

    (void)state;
    for (size_t i = 0; i < sizeof(terms) / sizeof(terms[0]); i++)
        if (!help_has(NULL, terms[i]))
            fail_msg("mailctl help --all does not mention %s", terms[i]);
    assert_true(help_has("settings list", "get ACME certificates for")); /* a link in the table */
    assert_true(help_has("domain sign", "\nSee also: /usr/share/doc/merlion/guide/dkim.md\n"));
    assert_true(help_has("status", "\nArguments:\n  --watch "));
    assert_true(help_has("cluster join", "\n  token               prompted for"));
    assert_true(help_has(NULL, "\n  user totp recovery-codes  Replace"));
    assert_true(help_has(NULL, "\n  user totp remove          Remove")); /* in the same column */
    assert_false(help_has("domain list", "Arguments:"));                 /* its only argument is internal */
}

static void completes(void **state)
{
    static const struct {
        const char *line, *words; /* the last word of the line has begun; "" there is written ^ */
    } cases[] = {
        {"us", "user\n"},
        {"mem", ""},
        {"node re", "remove\nreplace\nreaddress\nread-only\n"},
        {"node role n1 s", "standby\nspare\n"},
        {"apply f --d", "--dry-run\n"},
        {"user remove a@b --d", "--dry-run\n"},
        {"apply f --pre", "--preview\n"},
        {"node role n1 ^", "voter\nstandby\nspare\n"},
        {"queue list --state ^", "waiting\ndelivering\nheld\n"},
        {"user add a@b --q", "--quota\n"},
        {"user add a@b --quota ^", ""},
        {"node remove n1 --",
         "--force\n--compromised\n--wait\n--yes\n--json\n--timeout\n--socket\n--help\n--time-zone\n"},
        {"user add --password ^", ""},
        {"nobody ^", ""},
        {"nobody knows ^", ""},
        {"user lock a b c ^", ""},
    };
    struct buf out = {0};

    (void)state;
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        char copy[200], *argv[20] = {(char *)(uintptr_t) "--complete"};
        int argc = 1;
        snprintf(copy, sizeof(copy), "%s", cases[i].line);
        for (char *word = strtok(copy, " "); word; word = strtok(NULL, " "))
            argv[argc++] = word[0] == '^' ? word + 1 : word;
        complete_write(argc, argv, &out);
        expect(&out, cases[i].words);
    }
    complete_write(1, (char *[]){NULL}, &out);
    for (size_t i = 0; i < admin_verb_n; i++) {
        char first[32];
        const char *name = admin_verbs[i].name;
        snprintf(first, sizeof(first), "%.*s\n", (int)strcspn(name, " "), name);
        buf_append_byte(&out, '\0');
        assert_non_null(strstr((const char *)buf_slice(&out).p, first));
        buf_truncate(&out, buf_len(&out) - 1);
    }
    buf_close(&out);
}

static void waits(void **state)
{
    static const struct {
        const char *verb, *args, *before, *status;
        bool reached;
    } cases[] = {
        {"cluster join", "{}", NULL,
         "{\"members\":[{\"name\":\"a\",\"self\":true,\"state\":\"syncing\",\"role\":\"standby\"}]}", false},
        {"cluster join", "{}", NULL,
         "{\"members\":[{\"name\":\"a\",\"self\":true,\"state\":\"ok\",\"role\":\"standby\"}]}", true},
        {"node add", "{\"name\":\"b\"}", NULL, "{\"members\":[{\"name\":\"b\",\"state\":\"ok\",\"role\":\"invited\"}]}",
         false},
        {"node add", "{\"name\":\"b\"}", NULL, "{\"members\":[{\"name\":\"b\",\"state\":\"ok\",\"role\":\"voter\"}]}",
         true},
        {"node add", "{\"name\":\"b\"}", NULL, "{}", false},
        {"node remove", "{\"name\":\"b\"}", NULL, "{\"members\":[{\"name\":\"b\"}]}", false},
        {"node remove", "{\"name\":\"b\"}", NULL, "{\"members\":[{\"name\":\"a\"}]}", true},
        {"node role", "{\"name\":\"b\",\"role\":\"voter\"}", NULL,
         "{\"members\":[{\"name\":\"b\",\"role\":\"spare\"}]}", false},
        {"node role", "{\"name\":\"b\",\"role\":\"voter\"}", NULL,
         "{\"members\":[{\"name\":\"b\",\"role\":\"voter\"}]}", true},
        {"node remove", "{\"name\":\"b\"}", NULL, "{\"reconfiguring\":true,\"members\":[{\"name\":\"a\"}]}", false},
        {"node replace", "{\"name\":\"b\"}", NULL,
         "{\"reconfiguring\":true,\"members\":[{\"name\":\"b\",\"state\":\"ok\",\"role\":\"voter\"}]}", false},
        {"node role", "{\"name\":\"b\",\"role\":\"standby\"}", NULL,
         "{\"reconfiguring\":true,\"members\":[{\"name\":\"b\",\"role\":\"standby\"}]}", false},
        {"leader transfer", "{\"to\":\"b\"}", "a", "{\"leader\":\"c\"}", false},
        {"leader transfer", "{\"to\":\"b\"}", "a", "{\"leader\":\"b\"}", true},
        {"leader transfer", "{}", "a", "{\"leader\":\"a\"}", false},
        {"leader transfer", "{}", "a", "{\"leader\":null}", false},
        {"leader transfer", "{}", "a", "{\"leader\":\"b\"}", true},
    };

    (void)state;
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        json_t *args = json_loads(cases[i].args, 0, NULL), *status = json_loads(cases[i].status, 0, NULL);
        assert_int_equal(wait_reached(admin_verb_find(cases[i].verb), args, cases[i].before, status), cases[i].reached);
        json_decref(args);
        json_decref(status);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(tables),
        cmocka_unit_test(sizes),
        cmocka_unit_test(command_lines),
        cmocka_unit_test(paths),
        cmocka_unit_test(words_in_the_place_of_a_subcommand),
        cmocka_unit_test(commands_with_a_free_word),
        cmocka_unit_test(checks),
        cmocka_unit_test(helps),
        cmocka_unit_test(completes),
        cmocka_unit_test(waits),
        cmocka_unit_test(wraps_help),
        cmocka_unit_test(help_contents),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
