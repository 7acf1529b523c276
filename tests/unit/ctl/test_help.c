/* mailctl's first screen, the list of all commands, the keyword search and the other spellings. */
#include "base/split.h"
#include "ctl/help.h"
#include "ctl/options.h"
#include "ctl/overview.h"
#include "ctl/search.h"
#include "ctl/spellings.h"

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
        if (!spelling_find(name))
            fail_msg("no such command, or a summary is too long: %.60s", at);
        assert_string_equal(spelling_chosen(spelling_find(name)), name);
    }
    assert_true(commands >= 15);
    assert_non_null(strstr(end, "Topics: spam, "));
    buf_close(&out);
}

static void every_command_is_listed_once_or_is_another_spelling(void **state)
{
    struct buf lists[2] = {0};

    (void)state;
    overview_all(&lists[0]);
    overview_spellings(&lists[1]);
    const char *all = text_of(&lists[0]), *others = text_of(&lists[1]);
    for (const struct admin_verb *v = admin_verbs; v < admin_verbs + admin_verb_n; v++) {
        const char *item = item_find(all, spelling_chosen(v));
        if (!item || item_find(item + 1, spelling_chosen(v)) || !item_find(all, v->name) == !item_find(others, v->name))
            fail_msg("%s is not listed exactly once", v->name);
        if (spelling_listed(v) && !strstr(v->examples, spelling_listed(v)))
            fail_msg("%s has no example", spelling_listed(v));
    }
    for (const struct spelling *s = spellings; s->other; s++) {
        assert_non_null(admin_verb_find(s->other));
        assert_non_null(spelling_find(s->chosen));
    }
    buf_close(&lists[0]);
    buf_close(&lists[1]);
}

static void help_teaches_the_chosen_forms(void **state)
{
    (void)state;
    for (const struct admin_verb *v = admin_verbs; v < admin_verbs + admin_verb_n; v++) {
        struct buf out = {0};
        help_verb(v, spelling_chosen(v), &out);
        const char *text = text_of(&out);
        if (strstr(text, "mailctl member ") || (!v->preview && strstr(text, "--dry-run")))
            fail_msg("the help of %s has another spelling", v->name);
        buf_close(&out);
    }
}

/* A command that has both options keeps their released meanings. */
static void preview_works_wherever_dry_run_does(void **state)
{
    unsigned same = 0, both = 0;

    (void)state;
    for (const struct admin_verb *v = admin_verbs; v < admin_verbs + admin_verb_n; v++) {
        char line[100], *argv[8];
        int argc = 0;
        struct options o;
        struct err_detail e;
        (void)snprintf(line, sizeof line, "mailctl %s --dry-run", v->name);
        for (char *word = strtok(line, " "); word; word = strtok(NULL, " "))
            argv[argc++] = word;
        bool has_dry_run = options_parse(argc, argv, &o, &e) == 0;
        options_close(&o);
        argv[argc - 1] = (char[]){"--preview"};
        assert_int_equal(options_parse(argc, argv, &o, &e), 0);
        assert_int_equal(json_is_true(json_object_get(o.args, "dry_run")), has_dry_run && !v->preview);
        assert_int_equal(o.preview, !has_dry_run || v->preview);
        same += has_dry_run && !v->preview;
        both += has_dry_run && v->preview;
        options_close(&o);
    }
    assert_true(same >= 8);
    assert_int_equal(both, 2);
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
        cmocka_unit_test(every_command_is_listed_once_or_is_another_spelling),
        cmocka_unit_test(help_teaches_the_chosen_forms),
        cmocka_unit_test(preview_works_wherever_dry_run_does),
        cmocka_unit_test(usual_words_find_their_commands),
        cmocka_unit_test(every_topic_has_a_page),
        cmocka_unit_test(nonsense_finds_nothing),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
