/* The table of attribute fields in apply and export. This program links a table of its own, with every form of field. */
#include "tests/unit/store/support_attributes.h"

#include "node/admin/bulk/apply_type.h"
#include "node/admin/bulk/attribute_fields.h"

static const char *word_read(const char *given, struct buf *out)
{
    buf_append_str(out, given);
    return strchr(given, ' ') ? "a word" : NULL;
}

static const char *text_read(const json_t *given, struct buf *out)
{
    return json_is_string(given) ? word_read(json_string_value(given), out) : "a string";
}

const struct attribute_field attribute_fields[] = {
    {"note", SCOPE_USER | SCOPE_ALIAS, "note", .value_read = text_read},
    {"list", SCOPE_CLUSTER, "note.list.", .entry_read = word_read, .entries_max = 1200},
    {"map", SCOPE_DOMAIN | SCOPE_USER, "note.map.", .entry_read = word_read, .value_read = text_read},
    {0},
};

static void fixture_open(struct fx *f)
{
    fx_open(f);
    fx_format(f, store_format_newest);
    assert_int_equal(fx_domain(f, "a.org", ""), 0);
    assert_int_equal(fx_user(f, "ann@a.org", 0), 1);
    assert_int_equal(fx_alias(f, "info@a.org", "ann@a.org", NULL), 0);
}

static void contains(const struct buf *is, const char *want)
{
    char *got = mem_strndup(buf_slice(is));
    if (want[0] ? !strstr(got, want) : got[0] != 0)
        fail_msg("expected \"%s\" in \"%s\"", want, got);
    mem_free(got);
}

/* Single quotes in the text stand for double ones. Returns the number of changes that were made. */
static size_t apply_text(struct fx *f, const char *text, const char *shown, const char *errors)
{
    struct apply *a = apply_new("file");
    struct arena arena = {0};
    struct store_view *v;
    for (const char *c = text; *c; c++)
        buf_append_byte(&a->text, *c == '\'' ? '"' : (uint8_t)*c);
    apply_read(a);
    assert_int_equal(store_view_open(f->s, &v), 0);
    if (a->error_n == 0)
        apply_plan(a, v, NULL);
    contains(&a->errors, errors);
    contains(&a->shown, shown);
    for (enum apply_step step = APPLY_TYPE_FIRST; step <= APPLY_TYPE_SECOND; step++)
        for (size_t i = 0; i < a->changes[step].n; i++) {
            const struct apply_change *change = a->changes[step].at[i]->change;
            assert_int_equal(fx_run(f, change->command(change, v, &arena)), 0);
        }
    size_t made = apply_count(a);
    store_view_close(&v);
    arena_close(&arena);
    apply_free(a);
    return made;
}

static void fields_round_trip(void **state)
{
    static const char file[] = "{'domain': 'a.org', 'map': {'k': 'v'}}\n"
                               "{'user': 'ann@a.org', 'note': 'n', 'map': {'a': '1', 'b': '2'}}\n"
                               "{'alias': 'info@a.org', 'targets': ['ann@a.org'], 'note': 'm'}\n"
                               "{'cluster': true, 'list': ['y', 'x', 'x']}\n";
    struct fx f;
    struct store_view *v;
    struct apply *export = apply_new("export");
    (void)state;
    fixture_open(&f);
    assert_int_equal(apply_text(&f, file, "~ cluster: list +y +x\n~ domain a.org: map +k=v\n", ""), 5);
    assert_int_equal(apply_text(&f, file, "", ""), 0);
    assert_int_equal(store_view_open(f.s, &v), 0);
    apply_write(export, v, false);
    store_view_close(&v);
    contains(&export->out, "\"catch_all\": \"none\", \"map\": {\"k\": \"v\"}}\n");
    contains(&export->out, "\"note\": \"n\", \"map\": {\"a\": \"1\", \"b\": \"2\"}}\n");
    contains(&export->out, "[\"ann@a.org\"], \"note\": \"m\"}\n");
    contains(&export->out, "{\"cluster\": true, \"list\": [\"x\", \"y\"]}\n");
    apply_free(export);

    apply_text(&f, "{'user': 'ann@a.org', 'map': {'b': '3', 'c': ''}}", "~ user ann@a.org: map -a +b=3\n", "");
    assert_string_equal(fx_attributes(&f, "1", "", ""), "note=n note.map.b=3");
    apply_text(&f, "{'user': 'ann@a.org', 'note': null}", "~ user ann@a.org: note removed\n", "");
    assert_string_equal(fx_attributes(&f, "1", "", ""), "note.map.b=3");
    apply_text(&f, "{'user': 'ann@a.org', 'map': null}", "map -b\n", "");
    assert_string_equal(fx_attributes(&f, "1", "", ""), "");
    fx_close(&f);
}

static size_t list_apply(struct fx *f, unsigned n, const char *shown, const char *errors)
{
    struct buf line = {0};
    for (unsigned i = 0; i < n; i++)
        buf_printf(&line, "%s'e%u'", i ? ", " : "{'cluster': true, 'list': [", i);
    buf_append(&line, "]}", 3);
    size_t made = apply_text(f, (const char *)buf_slice(&line).p, shown, errors);
    buf_close(&line);
    return made;
}

static void long_lists_take_several_commands(void **state)
{
    struct fx f;
    (void)state;
    fixture_open(&f);
    assert_int_equal(list_apply(&f, 1201, "", "expected at most 1200 entries"), 0);
    assert_int_equal(list_apply(&f, 1200, "+e4 and 495 more", ""), 3);
    assert_int_equal(list_apply(&f, 1200, "", ""), 0);
    assert_int_equal(list_apply(&f, 1, "-e1 ", ""), 3);
    assert_string_equal(fx_attributes(&f, "", "", ""), "note.list.e0=1");
    fx_close(&f);
}

static void bad_fields_are_refused(void **state)
{
    static const char *const cases[][2] = {
        {"{'user': 'ann@a.org', 'note': 1}", "file:1: ann@a.org: note: expected a string"},
        {"{'user': 'ann@a.org', 'map': ['a']}", "map: expected an object"},
        {"{'user': 'ann@a.org', 'map': {'a b': 'v'}}", "map: a b: expected a word"},
        {"{'domain': 'a.org', 'note': 'n'}", "unknown domain field \"note\"; valid fields: catch_all, alias_of, map"},
        {"{'cluster': true, 'list': [1]}", "list: expected a list of strings"},
        {"{'cluster': true, 'map': {}}", "unknown cluster field \"map\"; valid fields: list"},
        {"{'cluster': 'x'}", "cluster: expected true"},
        {"{'cluster': true}\n{'cluster': true}", "file:2: the cluster is already declared on line 1"}};
    struct fx f;
    (void)state;
    fixture_open(&f);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
        assert_int_equal(apply_text(&f, cases[i][0], "", cases[i][1]), 0);
    fx_close(&f);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(fields_round_trip),
        cmocka_unit_test(long_lists_take_several_commands),
        cmocka_unit_test(bad_fields_are_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
