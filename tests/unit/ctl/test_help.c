/* mailctl's first screen, the list of all commands, the keyword search and the suggestions. */
#include "base/split.h"
#include "ctl/help.h"
#include "ctl/options.h"
#include "ctl/overview.h"
#include "ctl/search.h"
#include "protocol/admin/codec.h"
#include "protocol/admin/former_names.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

static const char *text_of(struct buf *b)
{
    buf_append_byte(b, '\0');
    return (const char *)buf_slice(b).p;
}

static void expect_fits(struct slice text, unsigned lines)
{
    for (; text.n > 0; lines--) {
        assert_true(lines > 0);
        assert_in_range(split_next(&text, '\n').n, 0, 80);
    }
}

/* Where the text has a list item with this term, or NULL. */
static const char *item_find(const char *text, const char *term)
{
    char start[100];

    (void)snprintf(start, sizeof start, "\n  %s  ", term);
    return strstr(text, start);
}

static void first_screen_fits_and_names_real_commands(void **state)
{
    struct buf out = {0};
    char name[64];
    unsigned commands = 0;

    (void)state;
    overview_short(&out);
    expect_fits(buf_slice(&out), 45);
    const char *text = text_of(&out), *end = strstr(text, "\nMore help:");
    for (const char *at = text; (at = strstr(at, "\n  ")) != NULL && at < end; commands++) {
        at += 3;
        (void)snprintf(name, sizeof name, "%.*s", (int)(strstr(at, "  ") - at), at);
        if (!admin_verb_find(name))
            fail_msg("no such command, or a summary is too long: %.60s", at);
    }
    assert_true(commands >= 15);
    assert_non_null(strstr(end, "Topics: spam, "));
    buf_close(&out);
}

static void every_command_is_listed_once(void **state)
{
    struct buf list = {0};

    (void)state;
    overview_all(&list);
    const char *all = text_of(&list);
    for (const struct admin_verb *v = admin_verbs; v < admin_verbs + admin_verb_n; v++) {
        const char *item = item_find(all, v->name);
        if (!item || item_find(item + 1, v->name))
            fail_msg("%s is not listed exactly once", v->name);
        if (!strstr(v->examples, v->name))
            fail_msg("%s has no example", v->name);
    }
    buf_close(&list);
}

static int parse(const char *command, const char *more, struct options *o)
{
    char line[100], *argv[10];
    int argc = 0;
    struct err_detail e;

    (void)snprintf(line, sizeof line, "mailctl %s %s", command, more);
    for (char *word = strtok(line, " "); word; word = strtok(NULL, " "))
        argv[argc++] = word;
    return options_parse(argc, argv, o, &e);
}

/* Everything after the parser sees only the options, so equal options give equal output and exit statuses. */
static void preview_and_dry_run_are_synonyms(void **state)
{
    (void)state;
    for (const struct admin_verb *v = admin_verbs; v < admin_verbs + admin_verb_n; v++) {
        struct options o[2];
        struct err_detail e = {0};
        const bool has_argument = admin_verb_arg(v, "dry_run") != NULL;
        assert_int_equal(parse(v->name, "--preview", &o[0]), 0);
        assert_int_equal(parse(v->name, "--dry-run", &o[1]), 0);
        assert_true(o[0].verb == v && o[1].verb == v);
        assert_true(json_equal(o[0].args, o[1].args));
        assert_int_equal(o[0].preview, o[1].preview);
        assert_int_equal(json_is_true(json_object_get(o[0].args, "dry_run")), has_argument);
        assert_int_equal(o[0].preview, v->preview || !has_argument);
        (void)options_check(&o[0], &e);
        assert_int_equal(strstr(e.text, "does not support") != NULL, !v->preview && !has_argument);
        options_close(&o[0]);
        options_close(&o[1]);
    }
}

static void typing_errors_get_a_suggestion(void **state)
{
    static const char *const cases[][2] = {
        {"statsu", "mailctl status"},
        {"usr add a@b --quota 1G", "mailctl user add"},
        {"dom lsit", "mailctl domain list"},
        {"cretifcate list", "mailctl certificate list"},
        {"USER LIST", "mailctl user list"},
        {"backup lst", "mailctl backup list"},
        {"backup verfy /b", "mailctl backup verify"},
        {"backup /b --keep 14", "mailctl backup run /b"},
        {"backup --keep 14 /b", "mailctl backup run"},
        {"upgrade finalise", "mailctl upgrade finalize"},
        {"undelete lst a@b", "mailctl undelete list"},
        {"member add n2 h:1", "mailctl node add"},
        {"storage backup run", "mailctl backup run"},
        {"user add a@b --qouta 1G", "--quota"},
        {"user remove a@b --dryrun", "--dry-run"},
        {"--jsno status", "--json"},
        {"user restore a@b", "mailctl backup restore"},
        {"restore /b", "mailctl backup restore"},
        {"user", NULL},
        {"zebra", NULL},
        {"user fly", NULL},
        {"user list --frob", NULL},
        {"user lock a b", NULL},
    };

    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct options o;
        char expected[100] = "";
        assert_true(parse(cases[i][0], "", &o) != 0 || !o.verb); /* nothing runs */
        if (cases[i][1])
            (void)snprintf(expected, sizeof expected, "Did you mean: %s", cases[i][1]);
        o.hint[strcspn(o.hint, ",")] = '\0';
        assert_string_equal(o.hint, expected);
        options_close(&o);
    }
}

static void former_names_are_no_commands(void **state)
{
    (void)state;
    for (const struct admin_former_name *f = admin_former_names; f->name; f++) {
        struct options o;
        assert_non_null(admin_verb_find(f->name));
        assert_int_equal(parse(f->former, "", &o), 0);
        assert_null(o.verb);
        options_close(&o);
    }
}

static void usual_words_find_their_commands(void **state)
{
    static const struct {
        const char *query, *first, *also[3];
    } cases[] = {
        {"spam", "junk list", {"sender block", "filter.learn", "guide/spam-filtering.md"}},
        {"quota", "user quota", {"quota.warnings", "guide/users-and-quotas.md"}},
        {"Quotas", "user quota", {"quota.warnings"}},
        {"quota warning", "user quota", {"quota.warnings"}},
        {"password", "user passwd", {"password.length"}},
        {"vacation", "user vacation", {"guide/sieve.md"}},
        {"out of office", "user vacation", {"guide/sieve.md"}},
        {"out-of-office", "user vacation", {"guide/sieve.md"}},
        {"restore", NULL, {"undelete", "runbooks/backup-and-restore.md"}},
        {"virus", NULL, {"guide/spam-filtering.md"}},
        {"forward", "user forward", {"alias add", "sieve.redirect", "guide/aliases.md"}},
        {"blocklist", "sender block", {"check.lists", "guide/inbound-checks.md"}},
        {"blacklist", "sender block", {"check.lists"}},
        {"TLS", "certificate list", {"certificates", "guide/tls-certificates.md", "guide/outbound-tls.md"}},
        {"2FA", NULL, {"user totp policy", "user totp remove", "guide/web-logins.md"}},
        {"hacked", "user secure", {NULL}},
        {"readdress", "node readdress", {"runbooks/replace-a-node.md"}},
        {"catchall", "domain add --catch-all ADDRESS", {NULL}},
        {"mailq", "queue list", {NULL}},
        {"IPv6", "queue.routes", {"[listener NAME] listen"}},
        {"vip", NULL, {"guide/failover.md"}},
        {"dry-run", "--preview", {NULL}},
        {"message size", "[limits] message_size_mb", {NULL}},
        {"containers", "guide/containers.md", {NULL}},
    };

    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct buf out = {0};
        search_write(cases[i].query, &out);
        expect_fits(buf_slice(&out), 24);
        const char *text = text_of(&out);
        if (cases[i].first && (!*text || item_find(text, cases[i].first) != strchr(text, '\n')))
            fail_msg("%s does not find %s first:\n%s", cases[i].query, cases[i].first, text);
        for (size_t k = 0; k < 3 && cases[i].also[k]; k++)
            if (!item_find(text, cases[i].also[k]))
                fail_msg("%s does not find %s:\n%s", cases[i].query, cases[i].also[k], text);
        buf_close(&out);
    }
}

static void every_topic_has_a_page(void **state)
{
    struct buf topics = {0};

    (void)state;
    search_topics(&topics);
    (void)text_of(&topics);
    for (char *word = strtok((char *)topics.base + strlen("Topics:"), ", \n"); word; word = strtok(NULL, ", \n")) {
        struct buf out = {0};
        search_write(word, &out);
        expect_fits(buf_slice(&out), 24);
        if (!strstr(text_of(&out), ".md  "))
            fail_msg("the topic %s has no page", word);
        buf_close(&out);
    }
    buf_close(&topics);
}

static void nonsense_finds_nothing(void **state)
{
    static const char *const queries[] = {"", " ", "zebra", "quota zebra", "\xff\xfe", "%s%n"};
    struct buf out = {0};

    (void)state;
    for (size_t i = 0; i < sizeof queries / sizeof queries[0]; i++) {
        search_write(queries[i], &out);
        assert_int_equal(buf_len(&out), 0);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(first_screen_fits_and_names_real_commands),
        cmocka_unit_test(every_command_is_listed_once),
        cmocka_unit_test(preview_and_dry_run_are_synonyms),
        cmocka_unit_test(typing_errors_get_a_suggestion),
        cmocka_unit_test(former_names_are_no_commands),
        cmocka_unit_test(usual_words_find_their_commands),
        cmocka_unit_test(every_topic_has_a_page),
        cmocka_unit_test(nonsense_finds_nothing),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
