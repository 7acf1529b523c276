/* protocol/dmarc: records, the walk, whose policy counts and who belongs to whom, as RFC 9989 4.7 to 4.10 say it. */
#include "protocol/dmarc/dmarc.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <cmocka.h>

static void records(void **state)
{
    (void)state;
    enum { N = DMARC_WISH_NONE, Q = DMARC_WISH_QUARANTINE, R = DMARC_WISH_REJECT };
    static const struct {
        const char *text;
        bool counts;
        int domain, below, missing;
    } table[] = {
        {"v=DMARC1; p=reject", true, R, R, R},
        {"v=DMARC1;p=reject;sp=none", true, R, N, N},
        {"v = DMARC1 ; p = quarantine ; np = reject ;", true, Q, Q, R},
        {"v=DMARC1; p=none; sp=quarantine; np=reject; rua=mailto:a@b.c", true, N, Q, R},
        {"v=DMARC1; sp=reject; p=none", true, N, R, R},
        {"v=DMARC1; P=REJECT", true, R, R, R},
        {"v=DMARC1; nonsense; x-y=1; p=reject", true, R, R, R},
        {"v=DMARC1; p=reject; p=none", true, R, R, R},
        {"v=DMARC1; p=never", false, N, N, N},
        {"v=DMARC1; p=never; rua=mailto:a@b.c", true, N, N, N},
        {"v=DMARC1; p=reject; sp=never", false, N, N, N},
        {"v=DMARC1; p=reject; np=never; rua=mailto:a@b.c", true, N, N, N},
        {"v=DMARC1", false, N, N, N},
        {"v=DMARC1; rua=mailto:a@b.c", true, N, N, N},
        {"v=DMARC1; rua=nobody", false, N, N, N},
        {"v=dmarc1; p=reject", false, N, N, N},
        {"p=reject; v=DMARC1", false, N, N, N},
        {"v=DMARC12; p=reject", false, N, N, N},
        {"", false, N, N, N},
        {"v=spf1 -all", false, N, N, N},
    };
    struct dmarc_record r;
    for (size_t i = 0; i < sizeof table / sizeof table[0]; i++) {
        bool counts = dmarc_record_read(slice_str(table[i].text), &r);
        if (counts != table[i].counts ||
            (counts && ((int)r.domain != table[i].domain || (int)r.below != table[i].below ||
                        (int)r.missing != table[i].missing)))
            fail_msg("%s: %d %d %d %d", table[i].text, counts, r.domain, r.below, r.missing);
    }
    assert_true(dmarc_record_read(slice_str("v=DMARC1; p=reject; t=y; adkim=s; psd=Y"), &r));
    assert_true(r.testing && r.dkim_strict && !r.spf_strict && r.suffix == 'y');
    assert_int_equal(dmarc_wish(&r, true, true), Q);
    assert_true(dmarc_record_read(slice_str("v=DMARC1; p=none; sp=quarantine; np=reject; t=n; aspf=s"), &r));
    assert_true(r.spf_strict && r.names_missing && !r.testing && r.suffix == 'u');
    assert_int_equal(dmarc_wish(&r, true, false), N);
    assert_int_equal(dmarc_wish(&r, false, true), Q);
    assert_int_equal(dmarc_wish(&r, false, false), R);
}

static void pct_selects_a_share(void **state)
{
    static const struct {
        const char *text;
        unsigned count[3]; /* of 100 draws, by policy */
        const char *next;
    } cases[] = {
        {"v=DMARC1; p=none; pct=50", {100, 0, 0}, "change p=none to p=quarantine"},
        {"v=DMARC1; p=quarantine; pct=0", {100, 0, 0}, "remove the pct tag"},
        {"v=DMARC1; p=quarantine; PCT = 25 ;", {75, 25, 0}, "remove the pct tag"},
        {"v=DMARC1; p=quarantine; pct=100", {0, 100, 0}, "change p=quarantine to p=reject"},
        {"v=DMARC1; p=reject; pct=1", {0, 99, 1}, "remove the pct tag"},
        {"v=DMARC1; p=reject; pct=0; t=y", {0, 100, 0}, "remove t=y"},
        {"v=DMARC1; p=reject; pct=101", {0, 0, 100}, ""},
        {"v=DMARC1; p=reject; pct=-1", {0, 0, 100}, ""},
        {"v=DMARC1; p=reject; pct=5%", {0, 0, 100}, ""},
        {"v=DMARC1; p=reject; pct=", {0, 0, 100}, ""},
    };
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct dmarc_record r;
        unsigned count[3] = {0};
        assert_true(dmarc_record_read(slice_str(cases[i].text), &r));
        for (unsigned draw = 0; draw < 100; draw++)
            count[dmarc_wish_sampled(&r, i % 2 == 0, true, draw)]++;
        if (memcmp(count, cases[i].count, sizeof count) != 0)
            fail_msg("%s: %u %u %u", cases[i].text, count[0], count[1], count[2]);
        assert_string_equal(dmarc_next_step(&r) ? dmarc_next_step(&r) : "", cases[i].next);
    }
}

/* zone: "NAME TXT" a line. asked_r: the names, one a line. */
static void walk(const char *domain, const char *zone, struct dmarc_walk *w, char *asked_r)
{
    char name[DMARC_NAME_MAX + 8];
    dmarc_walk_begin(w, slice_str(domain));
    for (*asked_r = 0; dmarc_walk_name(w, name);) {
        const char *texts[4];
        static char text[4][200];
        unsigned n = 0;
        sprintf(asked_r + strlen(asked_r), "%s\n", name + strlen("_dmarc."));
        for (const char *line = zone; *line; line = strchr(line, '\n') + 1) {
            size_t of = strcspn(line, " ");
            if (of != strlen(name) - strlen("_dmarc.") || strncmp(line, name + strlen("_dmarc."), of) != 0)
                continue;
            snprintf(text[n], sizeof text[n], "%.*s", (int)strcspn(line + of + 1, "\n"), line + of + 1);
            texts[n] = text[n];
            n++;
        }
        dmarc_walk_take(w, texts, n, false);
    }
}

static void walks(void **state)
{
    (void)state;
    static const struct {
        const char *domain, *zone, *asked, *organisation, *policy;
    } table[] = {
        {"a.mail.example.com", "mail.example.com v=DMARC1; p=none\nexample.com v=DMARC1; p=reject\n",
         "a.mail.example.com\nmail.example.com\nexample.com\ncom\n", "example.com", "example.com"},
        {"a.mail.example.com", "mail.example.com v=DMARC1; p=none; psd=n\nexample.com v=DMARC1; p=reject\n",
         "a.mail.example.com\nmail.example.com\n", "mail.example.com", "mail.example.com"},
        {"a.mail.example.com", "com v=DMARC1; p=reject; psd=y\n",
         "a.mail.example.com\nmail.example.com\nexample.com\ncom\n", "example.com", "com"},
        {"mail.example.com", "mail.example.com v=DMARC1; p=none\nexample.com v=DMARC1; p=reject; psd=y\n",
         "mail.example.com\nexample.com\n", "mail.example.com", "mail.example.com"},
        {"example.com", "example.com v=DMARC1; p=reject; psd=y\n", "example.com\n", "example.com", "example.com"},
        {"a.b.example.com", "b.example.com v=DMARC1; p=none\ncom v=DMARC1; p=reject; psd=y\n",
         "a.b.example.com\nb.example.com\nexample.com\ncom\n", "example.com", "com"},
        {"A.Example.COM.", "", "a.example.com\nexample.com\ncom\n", "a.example.com", NULL},
        {"example.com", "example.com v=DMARC1; p=none\nexample.com v=DMARC1; p=reject\n", "example.com\ncom\n",
         "example.com", NULL},
        {"example.com", "example.com v=spf1 -all\nexample.com v=DMARC1; p=reject\n", "example.com\ncom\n",
         "example.com", "example.com"},
        {"a.b.c.d.e.f.g.h.i.j.mail.example.com", "example.com v=DMARC1; p=reject\n",
         "a.b.c.d.e.f.g.h.i.j.mail.example.com\ng.h.i.j.mail.example.com\nh.i.j.mail.example.com\ni.j.mail.example."
         "com\n"
         "j.mail.example.com\nmail.example.com\nexample.com\ncom\n",
         "example.com", "example.com"},
        {"1.2.3.4.5.6.7.8", "", "1.2.3.4.5.6.7.8\n2.3.4.5.6.7.8\n3.4.5.6.7.8\n4.5.6.7.8\n5.6.7.8\n6.7.8\n7.8\n8\n",
         "1.2.3.4.5.6.7.8", NULL},
        {"", "", "", "", NULL},
    };
    for (size_t i = 0; i < sizeof table / sizeof table[0]; i++) {
        struct dmarc_walk w;
        char asked[1000];
        const char *of = NULL;
        walk(table[i].domain, table[i].zone, &w, asked);
        assert_string_equal(asked, table[i].asked);
        assert_string_equal(dmarc_organisation(&w), table[i].organisation);
        assert_int_equal(dmarc_policy(&w, &of) != NULL, table[i].policy != NULL);
        if (table[i].policy)
            assert_string_equal(of, table[i].policy);
    }
}

static void no_answer(void **state)
{
    (void)state;
    struct dmarc_walk w;
    char name[DMARC_NAME_MAX + 8];
    dmarc_walk_begin(&w, slice_str("a.example.com"));
    dmarc_walk_take(&w, NULL, 0, true);
    assert_true(w.unknown && !dmarc_walk_name(&w, name));
}

static void below(void **state)
{
    (void)state;
    assert_true(dmarc_is_below(SLICE_LITERAL("a.example.com"), SLICE_LITERAL("Example.com")));
    assert_true(dmarc_is_below(SLICE_LITERAL("example.com"), SLICE_LITERAL("example.com")));
    assert_false(dmarc_is_below(SLICE_LITERAL("anexample.com"), SLICE_LITERAL("example.com")));
    assert_false(dmarc_is_below(SLICE_LITERAL("com"), SLICE_LITERAL("example.com")));
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(records), cmocka_unit_test(pct_selects_a_share),
                                       cmocka_unit_test(walks), cmocka_unit_test(no_answer), cmocka_unit_test(below)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
