/* Domains become A-labels, and local parts get the normal form in which the store has them. */
#include "node/core/runtime/address.h"

#include "protocol/mime/idn.h"
#include "tests/unit/store/support_state.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

static void forms(void **state)
{
    static const struct {
        const char *in, *out;
    } rows[] = {
        {"ann@example.org", "ann@example.org"},
        {"ANN@Example.org", "ANN@Example.org"},
        {"müller.example", "xn--mller-kva.example"},
        {"MÜLLER.example", "xn--mller-kva.example"},
        {"jürgen@müller.example", "jürgen@xn--mller-kva.example"},
        {"jürgen@example.org", "jürgen@example.org"},
        {"a@xn--mller-kva.example", "a@xn--mller-kva.example"},
        {"a_b@c_d.example", "a_b@c_d.example"},
        {"postmaster", "postmaster"},
        {"@", "@"},
        {"", ""},
        {"a@\xff\xfe", "a@\xff\xfe"}, /* no UTF-8: the store refuses it */
        {"\"x@y\"@bücher.example", "\"x@y\"@xn--bcher-kva.example"},
    };
    char out[ADDRESS_TEXT_MAX];

    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++)
        assert_string_equal(address_ascii(slice_str(rows[i].in), out), rows[i].out);
}

static void overlong(void **state)
{
    char in[2 * ADDRESS_TEXT_MAX], out[ADDRESS_TEXT_MAX];

    (void)state;
    memset(in, 'a', sizeof in);
    memcpy(in + 10, "@\xc3\xbc", 3);
    for (size_t n = 0; n < sizeof in; n++)
        assert_true(strlen(address_ascii(slice_make(in, n), out)) < ADDRESS_TEXT_MAX);
}

#define U_NFC "\u00fc"
#define U_NFD "u\u0308"
#define OURS "@xn--bcher-kva.example"

/* Earlier releases stored names as they were typed, so each form may exist, or both. */
static void stored_forms(void **state)
{
    static const struct {
        const char *in, *stored, *to_store; /* to_store NULL: the same */
    } rows[] = {
        {"new" U_NFD "@b" U_NFD "cher.example", "new" U_NFC OURS, NULL},
        {"old" U_NFC OURS, "old" U_NFD OURS, NULL},
        {"OLD" U_NFC "+x" OURS, "OLD" U_NFD "+x" OURS, NULL},
        {"list" U_NFC OURS, "list" U_NFD OURS, NULL},
        {"both" U_NFC OURS, "both" U_NFC OURS, NULL},
        {"both" U_NFD OURS, "both" U_NFD OURS, NULL},
        {"mixed" U_NFC U_NFD OURS, "mixed" U_NFC U_NFD OURS, NULL},
        {"nobody" U_NFD OURS, "nobody" U_NFD OURS, "nobody" U_NFC OURS},
        {"new" U_NFD "@far.example", "new" U_NFD "@far.example", NULL},
    };
    static const char *const users[] = {"new" U_NFC OURS, "old" U_NFD OURS, "both" U_NFC OURS, "both" U_NFD OURS,
                                        "mixed" U_NFC U_NFD OURS};
    char out[ADDRESS_TEXT_MAX];
    struct fx f;
    struct store_view *v;

    (void)state;
    fx_open(&f);
    assert_int_equal(fx_domain(&f, "xn--bcher-kva.example", ""), 0);
    for (size_t i = 0; i < sizeof users / sizeof users[0]; i++)
        fx_user(&f, users[i], 0);
    assert_int_equal(fx_alias(&f, "list" U_NFD OURS, users[0], NULL), 0);
    assert_int_equal(store_view_open(f.s, &v), 0);
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        assert_string_equal(address_to_find(v, slice_str(rows[i].in), out), rows[i].stored);
        assert_string_equal(address_to_store(v, slice_str(rows[i].in), out),
                            rows[i].to_store ? rows[i].to_store : rows[i].stored);
    }
    store_view_close(&v);
    fx_close(&f);
}

static void headers(void **state)
{
    static const struct {
        const char *in, *out; /* out "": not converted */
    } rows[] = {
        {"From: <a@\u00fc.test>\r\nX: y\r\nto: b@c.test,\r\n d@u\u0308.test (x)\r\n\r\n",
         "From: <a@xn--tda.test>\r\nX: y\r\nto: b@c.test,\r\n d@xn--tda.test (x)\r\n\r\n"},
        {"From: a@b.test\r\n\r\n", ""},
        {"From: \u00fc@\u00fc.test\r\n\r\n", ""},
        {"From: a@\u00fc.test\r\nSubject: a@\u00fc.test\r\n\r\n", ""},
        {"From: a@\u00fc.test\r\nDKIM-Signature: v=1\r\n\r\n", ""},
        {"From: <a@b.test\uff1e\uff0c\uff1cboss\uff20c.test>\r\n\r\n", ""}, /* would map to a second address */
        {"From: a@", ""},
    };

    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct buf out = {0};
        assert_int_equal(idn_header_write(slice_str(rows[i].in), &out), rows[i].out[0] != 0);
        buf_append_byte(&out, 0);
        assert_string_equal(buf_slice(&out).p, rows[i].out);
        buf_close(&out);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(forms), cmocka_unit_test(overlong),
                                       cmocka_unit_test(stored_forms), cmocka_unit_test(headers)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
