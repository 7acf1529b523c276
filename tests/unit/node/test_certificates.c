/* Certificates that the cluster gets by itself: what the operator may wish, what is kept, and when the next one is due. */
#include "node/frontend/tls/acme/acme.h"
#include "node/frontend/tls/acme/client.h"
#include "node/frontend/tls/acme/renewal.h"
#include "node/frontend/tls/certificates.h"
#include "tests/unit/store/support_state.h"

static void wishes(void **state)
{
    static const struct {
        const char *text, *names, *says; /* names: with a space behind each; NULL: refused */
    } rows[] = {
        {"Mail.Example.ORG imap.example.org mail.example.org terms=agreed", "mail.example.org imap.example.org ", NULL},
        {" terms=agreed\n contact=ann@example.org\n directory=https://ca.test:14000/dir\n xn--bcher-kva.example\n",
         "xn--bcher-kva.example ", NULL},
        {"mail.example.org", NULL, "terms=agreed"},
        {"mail.example.org terms=yes", NULL, "use terms=agreed to accept"},
        {"terms=agreed", NULL, "list the host names"},
        {"*.example.org terms=agreed", NULL, "no wildcards"},
        {"192.0.2.7 terms=agreed", NULL, "or IP addresses"},
        {"mail terms=agreed", NULL, "fully qualified host name"},
        {"mail..org terms=agreed", NULL, "fully qualified host name"},
        {"mail.example.org. terms=agreed", NULL, "fully qualified host name"},
        {"b\"cher.example terms=agreed", NULL, "fully qualified host name"},
        {"mail.example.org terms=agreed contact=ann", NULL, "contact=ADDRESS"},
        {"mail.example.org terms=agreed contact=a\"@example.org", NULL, "contact=ADDRESS"},
        {"mail.example.org terms=agreed directory=http://ca.test/", NULL, "directory=https://"},
        {"mail.example.org terms=agreed directory=https://ca.test", NULL, "directory=https://"},
        {"mail.example.org terms=agreed colour=red", NULL, "expected a host name, terms=agreed, contact"},
    };
    struct certificates_wish *w = mem_alloc(sizeof *w);
    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct err_detail e = {{0}};
        struct buf names = {0};
        int r = certificates_wish_parse(slice_str(rows[i].text), w, &e);
        assert_int_equal(r, rows[i].names ? 0 : ERR_INVALID);
        for (unsigned k = 0; r == 0 && k < w->n; k++)
            buf_printf(&names, "%s ", w->names[k]);
        if (r ? !strstr(e.text, rows[i].says) : !slice_eq(buf_slice(&names), slice_str(rows[i].names)))
            fail_msg("%s: %s%.*s", rows[i].text, e.text, (int)buf_len(&names), names.base ? (char *)names.base : "");
        buf_close(&names);
    }
    struct buf many = {0};
    for (unsigned i = 0; i <= CERTIFICATES_MAX; i++)
        buf_printf(&many, "n%u.example.org ", i);
    assert_int_equal(certificates_wish_parse(buf_slice(&many), w, NULL), ERR_INVALID);
    assert_int_equal(w->n, CERTIFICATES_MAX);
    buf_close(&many);
    mem_free(w);
}

static void set(struct fx *f, const char *name, struct slice value)
{
    char *copy = mem_strndup(value);
    assert_int_equal(fx_setting(f, name, copy, false), 0);
    mem_free(copy);
}

static bool due(struct fx *f, const struct certificates_wish *w, int64_t now_ms)
{
    struct store_view *v;
    assert_int_equal(store_view_open(f->s, &v), 0);
    bool is = certificate_is_due(v, w, "mail.example.org", now_ms);
    store_view_close(&v);
    return is;
}

static void kept(void **state)
{
    struct fx f = {0};
    struct certificates_wish *w = mem_alloc(sizeof *w);
    struct store_view *v;
    struct certificate_kept c = {1000, 3000, SLICE_LITERAL("sealed:x"), SLICE_LITERAL("-----BEGIN\nA B\n")}, back;
    struct certificate_trouble t = {2, 500, SLICE_LITERAL("port 80 is closed")}, told;
    struct buf out = {0};
    char name[CERTIFICATE_SETTING_MAX];
    (void)state;
    fx_open(&f);
    assert_int_equal(certificates_wish_parse(SLICE_LITERAL("mail.example.org terms=agreed"), w, NULL), 0);
    assert_true(due(&f, w, 0));
    certificate_trouble_write(w, &t, &out);
    certificate_trouble_setting("mail.example.org", name);
    set(&f, name, buf_slice(&out));
    assert_false(due(&f, w, 499));
    assert_true(due(&f, w, 500));
    w->mark++; /* with another wish all is tried anew */
    assert_true(due(&f, w, 0));
    w->mark--;
    assert_int_equal(store_view_open(f.s, &v), 0);
    assert_true(certificate_trouble_get(v, w, "mail.example.org", &told));
    assert_int_equal(told.failures, 2);
    assert_true(slice_eq(told.why, t.why));
    store_view_close(&v);
    set(&f, name, (struct slice){0});
    buf_clear(&out);
    certificate_write(&c, &out);
    certificate_setting("mail.example.org", name);
    set(&f, name, buf_slice(&out));
    assert_false(due(&f, w, 999));
    assert_true(due(&f, w, 1000));
    certificate_renewal_setting("mail.example.org", name);
    for (uint64_t other_chain = 0; other_chain < 2; other_chain++) {
        buf_clear(&out);
        certificate_renewal_write(checksum64(c.chain) + other_chain, 700, &out);
        set(&f, name, buf_slice(&out));
        assert_int_equal(due(&f, w, 700), !other_chain);
    }
    assert_int_equal(store_view_open(f.s, &v), 0);
    assert_true(certificate_get(v, "mail.example.org", &back));
    assert_int_equal(back.ends_ms, 3000);
    assert_true(slice_eq(back.key, c.key) && slice_eq(back.chain, c.chain));
    assert_false(certificate_get(v, "imap.example.org", &back));
    store_view_close(&v);
    buf_close(&out);
    mem_free(w);
    fx_close(&f);
}

/* What proves a name is said for what can be a token, and to nobody before there is an account. */
static void proofs(void **state)
{
    struct fx f = {0};
    struct buf out = {0};
    const struct certificates_account a = {SLICE_LITERAL("https://ca.test/d"), SLICE_LITERAL("thumb"),
                                           SLICE_LITERAL("sealed:x")};
    (void)state;
    fx_open(&f);
    assert_int_equal(certificates_proof(f.s, SLICE_LITERAL("token-_1"), &out), ERR_NOTFOUND);
    certificates_account_write(&a, &out);
    set(&f, "acme.account", buf_slice(&out));
    buf_clear(&out);
    assert_int_equal(certificates_proof(f.s, SLICE_LITERAL("token-_1"), &out), 0);
    assert_true(slice_eq(buf_slice(&out), SLICE_LITERAL("token-_1.thumb")));
    buf_clear(&out);
    assert_int_equal(certificates_proof(f.s, SLICE_LITERAL(""), &out), ERR_NOTFOUND);
    assert_int_equal(certificates_proof(f.s, SLICE_LITERAL("<script>"), &out), ERR_NOTFOUND);
    assert_int_equal(certificates_proof(f.s, SLICE_LITERAL("a.b"), &out), ERR_NOTFOUND);
    assert_int_equal(buf_len(&out), 0);
    buf_close(&out);
    fx_close(&f);
}

static void times(void **state)
{
    const int64_t minute = 60 * 1000, hour = 60 * minute, day = 24 * hour;
    int64_t sum = 0;
    (void)state;
    assert_int_equal(acme_due_ms(0, 90 * day, 0), 60 * day);
    assert_int_equal(acme_due_ms(0, 90 * day, 70 * day),
                     71 * day); /* whose clock is wrong? Once a day, not once a second */
    assert_int_equal(acme_due_ms(0, day, 0), 16 * hour);
    assert_int_equal(acme_due_ms(0, day, 20 * hour), 23 * hour);
    for (uint64_t n = 1; n <= 3; n++)
        sum += acme_rest_ms(n);
    assert_true(sum > hour); /* four tries take longer */
    assert_int_equal(acme_rest_ms(1), 10 * minute);
    assert_int_equal(acme_rest_ms(6), 8 * hour);
    assert_int_equal(acme_rest_ms(1000), 8 * hour);
}

static void retry_after(void **state)
{
    static const struct {
        const char *field, *date;
        unsigned seconds;
    } rows[] = {
        {"3600", "", 3600},
        {"2592000", "", 7 * 86400},
        {"99999999999999999999999", "", 7 * 86400},
        {"Sun, 06 Nov 1994 08:49:37 GMT", "", 777},
        {"Sunday, 06-Nov-94 08:49:37 GMT", "nonsense", 777},
        {"Sun Nov  6 08:49:37 1994", "", 777},
        {"Wed, 21 Oct 2026 07:28:00 GMT", "Wed, 21 Oct 2026 07:26:00 GMT", 120},
        {"Wed, 21 Oct 2026 07:28:00 GMT", "", 7 * 86400},
        {"Sat, 05 Nov 1994 08:49:37 GMT", "", 0},
        {"Sun, 06 Nov 1994", "", 0},
        {"-5", "", 0},
        {"", "", 0},
    };
    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++)
        assert_int_equal(client_retry_read(slice_str(rows[i].field), slice_str(rows[i].date), 784111000),
                         rows[i].seconds);
}

static void renewal_times(void **state)
{
    const int64_t day = 86400000;
    const struct acme_certificate validity = {0, 100 * day};
    const struct acme_window usual = {60 * day, 62 * day}, late = {200 * day, 201 * day}, past = {0, 1};
    struct renewal r = {.chain_mark = (uint64_t)(7 * day)};
    (void)state;
    assert_int_equal(renewal_time(&r, &usual, &validity, day), 61 * day);
    assert_int_equal(renewal_time(&r, &usual, &validity, 2 * day), 61 * day);
    assert_int_equal(renewal_time(&r, &late, &validity, 3 * day), 95 * day);
    assert_true(renewal_time(&r, &past, &validity, 4 * day) <= 4 * day);
    /* A CA that wants every new certificate replaced at once gets the backoff of failures. */
    for (unsigned i = 0; i < 4; i++) {
        r.has_window = false;
        int64_t expected = 5 * day + (i ? acme_rest_ms(i) : 0);
        assert_int_equal(renewal_time(&r, &past, &validity, 5 * day), expected);
        assert_int_equal(renewal_time(&r, &past, &validity, 5 * day + 1), expected);
    }
}

static void bindings(void **state)
{
    static const char *const good[] = {"id=kid-1 password=-_8", " password=+/8=\nid=kid-1"};
    static const char *const bad[] = {"id=kid-1", "password=-_8", "id=k\" password=-_8", "id=k password=!",
                                      "id=k password=-_8 more"};
    struct certificates_eab eab;
    (void)state;
    for (size_t i = 0; i < sizeof good / sizeof good[0]; i++) {
        struct buf key = {0};
        assert_int_equal(certificates_eab_parse(slice_str(good[i]), &eab, NULL), 0);
        assert_string_equal(eab.id, "kid-1");
        assert_int_equal(certificates_eab_key(eab.password, &key), 0);
        assert_true(slice_eq(buf_slice(&key), SLICE_LITERAL("\xfb\xff")));
        buf_close(&key);
    }
    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++)
        assert_int_equal(certificates_eab_parse(slice_str(bad[i]), &eab, NULL), ERR_INVALID);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(wishes),      cmocka_unit_test(kept),
                                       cmocka_unit_test(proofs),      cmocka_unit_test(times),
                                       cmocka_unit_test(retry_after), cmocka_unit_test(renewal_times),
                                       cmocka_unit_test(bindings)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
