/* Which display names pass for a colleague's, and which domains for the firm's. */
#include "node/transport/senders/confusable.h"
#include "node/transport/senders/name_forms.h"

#include <setjmp.h>
#include <stdarg.h>
#include <cmocka.h>

enum { KEYS_MAX = 512, CASES_MAX = 20 };

struct keys {
    uint64_t keys[KEYS_MAX];
    bool is_partial[KEYS_MAX];
    unsigned n;
    bool found;
};

static bool form_add(void *arg, uint64_t key, bool is_partial)
{
    struct keys *k = arg;
    assert_true(k->n < KEYS_MAX);
    k->keys[k->n] = key;
    k->is_partial[k->n++] = is_partial;
    return true;
}

static bool run_find(void *arg, uint64_t key, bool is_partial)
{
    struct keys *k = arg;
    for (unsigned i = 0; i < k->n; i++)
        k->found |= k->keys[i] == key && !(is_partial && k->is_partial[i]);
    return !k->found;
}

static bool name_matches(struct slice shown, struct slice name)
{
    struct keys k = {.n = 0};
    name_forms_each(name, form_add, &k);
    name_runs_each(shown, run_find, &k);
    return k.found;
}

struct row {
    const char *own, *alike[CASES_MAX], *different[CASES_MAX];
};

static void rows_check(const struct row *rows, size_t n, bool (*matches)(struct slice other, struct slice own))
{
    unsigned wrong = 0;
    for (const struct row *r = rows; r < rows + n; r++)
        for (size_t i = 0; i < (size_t)2 * CASES_MAX; i++) {
            const char *other = i < CASES_MAX ? r->alike[i] : r->different[i - CASES_MAX];
            if (other && matches(slice_str(other), slice_str(r->own)) != (i < CASES_MAX)) {
                print_error("%s %s for %s\n", other, i < CASES_MAX ? "does not pass" : "passes", r->own);
                wrong++;
            }
        }
    assert_int_equal(wrong, 0);
}

static void names(void **state)
{
    // clang-format off
    static const struct row rows[] = {
        {"David Tan Wei Ming",
         {"David Tan", "TAN, David", "Dave Tan", "Tan Wei Ming", "Weiming Tan", "Wei-Ming Tan", "David Wei Ming Tan", "David Tan W.M.",
          "Mr David Tan (CEO)", "David Tan - Tan Logistics", "David Tan Managing Director", "Davld Tan", "D a v i d T a n", "david.tan",
          "Dаvid Tаn", "Ｄａｖｉｄ Ｔａｎ", "𝐃𝐚𝐯𝐢𝐝 𝐓𝐚𝐧", "Da\u200bvid\u00a0Tan", "David Tan 陈伟明", "From the desk of David Tan Wei Ming"},
         {"Tan", "David", "Mr Tan", "D. Tan", "Grace Tan", "David Lim", "David Tang", "David Tan Wei Ling", "Tan Wei", "Wei Ming",
          "Lim Wei Ming", "David Tan via Dev", "David Tan Wei Ming (via Docs)", ""}},
        {"Tan Wei Ming, David", {"David Tan", "Tan Wei Ming", "David Tan Mobile", "David Tan Example Pte Ltd"}, {"Tan Wei", "Wei Ming", "Tan Pte Ltd"}},
        {"Tan Wei Ming (David)", {"David Tan", "Tan Wei Ming"}, {"David"}},
        {"Ben Tan Wei Ming", {"Ben Tan", "Benjamin Tan"}, {"Ben Lim"}},
        {"Lim Kok Chye", {"Kok Chye Lim", "Lim Kokchye"}, {"Lim Kok Seng", "Kok Chye"}},
        {"Lim Kok Seng", {"K. S. Lim", "KS Lim", "Lim KS"}, {"K. Lim", "Lim Kok", "Lim Seng"}},
        {"Tan Bin Hui", {"Binhui Tan"}, {"Tan Hui"}},
        {"Li Wei", {"Wei Li", "Dr Li Wei"}, {"Li Wei Ming", "Wang Li Wei"}},
        {"王伟", {"王 伟", "王伟 总经理"}, {"王伟明", "王"}},
        {"David Tan (陈伟明)", {"陈伟明", "陈伟明总", "David Tan"}, {"陈伟", "陈伟强"}},
        {"Muhammad Faizal bin Abdullah",
         {"Mohd Faizal", "Md Faizal", "Faizal Abdullah", "Faizal bin Abdullah", "Mohamed Faizal B. Abdullah"},
         {"Muhammad Abdullah", "Muhammad Faizal bin Hassan", "Abdullah", "Ahmad bin Abdullah"}},
        {"Siti Aminah binte Abdul Rahman", {"Siti Aminah", "Aminah Rahman", "Siti Aminah Bte Abd Rahman"}, {"Abdul Rahman"}},
        {"Rajesh Kumar s/o Subramaniam", {"Rajesh Kumar", "Rajesh Subramaniam", "S. Rajesh", "Rajesh S"}, {"Priya d/o Subramaniam", "Rajesh"}},
        {"K. Shanmugam", {"Shanmugam K"}, {"Shanmugam", "R. Shanmugam"}},
        {"Robert James O'Brien", {"Bob O’Brien", "Robert J. OBrien", "Jim O'Brien"}, {"Mary O'Brien", "R. O'Brien"}},
        {"Søren Müller", {"Soren Muller", "Søren Mulier", "Soren rnuller"}, {"Soren Miller"}},
        {"Иван Петров", {"ИВАН ПЕТРОВ"}, {"Иван Иванов"}},
        {"Ann Goh (Human Resources)", {"Ann Goh"}, {"Human Resources"}},
        {"Ann Goh - Head of Legal", {"Ann Goh"}, {"Head of Legal"}},
        {"Customer Service", {NULL}, {"Customer Service", "Acme Customer Service"}},
        {"IT Support", {NULL}, {"IT Support"}},
        {"Suharto", {NULL}, {"Suharto"}},
    };
    // clang-format on
    (void)state;
    rows_check(rows, sizeof rows / sizeof *rows, name_matches);
}

static void domains(void **state)
{
    // clang-format off
    static const struct row rows[] = {
        {"tanlogistics.com",
         {"tanlogistlcs.com", "tanlogistiks.com", "tanlogsitics.com", "tan-logistics.com", "tanlogistic.com", "tanlogisticss.com",
          "tanlogistics.co", "tanlogistics.corn", "tan1og1st1cs.com", "mail.tanlogistic.com", "xn--tnlogistics-yij.com"},
         {"limlogistics.com", "tanlogistics.net", "tanlogistics.com.my", "logistics.com", "com", ""}},
        {"tanlogistics.com.sg", {"tanlogistics-com.sg", "tanlogistcs.com.sg", "tanlogistics.co.sg"}, {"tanlogistics.com.sa", "tanlogistics.org.sg"}},
        {"dbs.com", {"d-bs.com"}, {"ubs.com", "dbsa.com"}},
    };
    // clang-format on
    (void)state;
    rows_check(rows, sizeof rows / sizeof *rows, confusable_domain);
}

/* Every prefix, so that each character is also cut in two. */
static void long_and_damaged_names(void **state)
{
    static const char *const pieces[] = {"a", "a ", "a/", "伟", "ﷺ", "\xff", "(bin ", "\u0301"};
    struct buf name = {0};
    (void)state;
    for (size_t i = 0; i < sizeof pieces / sizeof *pieces; i++) {
        buf_clear(&name);
        while (buf_len(&name) < 300)
            buf_append_str(&name, pieces[i]);
        for (size_t n = 0; n < buf_len(&name); n++) {
            assert_false(name_matches(slice_first(buf_slice(&name), n), SLICE_LITERAL("David Tan")));
            assert_false(name_matches(SLICE_LITERAL("David Tan"), slice_first(buf_slice(&name), n)));
        }
    }
    buf_close(&name);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(names),
        cmocka_unit_test(domains),
        cmocka_unit_test(long_and_damaged_names),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
