/* A run whose helper fails or lies. The other Sieve tests also run with a helper that works. */
#include "tests/unit/protocol/sieve_rig.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static const char message[] = "Subject: order 42\r\nX-Old: 1\r\nContent-Type: multipart/mixed; boundary=b\r\n\r\n"
                              "--b\r\nContent-Type: text/plain; charset=koi8-r\r\n\r\n\xc4\xc1\r\n"
                              "--b\r\nContent-Type: application/zip; name=a.zip\r\n\r\nfile\r\n--b--\r\n";
static const char rules[] =
    "if header :regex \"subject\" \"r ([0-9]+)\" { fileinto \"n${1}\"; }"
    "if body :contains \"да\" { fileinto \"body\"; }"
    "addheader \"X-New\" \"1\"; deleteheader :regex \"X-Old\" \"^1\"; deleteheader \"Content-Type\";"
    "if allof (exists :mime \"X-New\", not exists :mime \"X-Old\") { fileinto \"edited\"; }"
    "if header :mime :anychild :param \"name\" :matches \"content-type\" \"*.zip\" { fileinto \"z${1}\"; }"
    "foreverypart { extracttext \"t\"; if string \"${t}\" \"да\" { fileinto \"text\"; } }";
static const char expected[] =
    "fileinto \"n42\"; fileinto \"body\"; fileinto \"edited\"; fileinto \"za\"; fileinto \"text\"";

struct faulty {
    void *state;
    unsigned calls, faulty_call;
    int error;   /* of that call; 0: its reply is changed */
    size_t bit;  /* of the reply */
    bool is_hit; /* the call, and the bit, exist */
};

static int faulty_call(void *arg, struct slice request, struct buf *reply)
{
    struct faulty *f = arg;
    bool is_due = f->calls++ == f->faulty_call;
    bool has_lied = f->is_hit && !f->error && f->calls == f->faulty_call + 2; /* and is out of step with the run */
    if (has_lied || (is_due && f->error && f->error != ERR_BUSY)) {
        sieve_helper_end(f->state);
        f->state = NULL;
    }
    if (has_lied || (is_due && f->error)) {
        f->is_hit = true;
        return has_lied ? ERR_STALE : f->error;
    }
    rig_helper((void *)&f->state, request, reply);
    if (is_due && f->bit / 8 < buf_len(reply)) {
        f->is_hit = true;
        reply->base[reply->start + f->bit / 8] ^= (uint8_t)(1 << f->bit % 8);
    }
    return 0;
}

/* Returns whether the fault has happened. */
static bool run_with(struct faulty f, bool by_operator, void (*expect)(const struct sieve_result *result))
{
    struct sieve_error error;
    struct sieve_stage stage = {.script = rig_compile(rules, &error), .by_operator = by_operator};
    struct rig rig;
    assert_non_null(stage.script);
    rig_run(&rig, &stage, 1, &(struct sieve_env){.helper = faulty_call, .helper_arg = &f}, slice_str(message), 1000,
            1000);
    if (f.is_hit)
        expect(rig.result);
    rig_close(&rig);
    sieve_helper_end(f.state);
    sieve_script_unref(&stage.script);
    return f.is_hit;
}

static void expect_unchanged(const struct sieve_result *result)
{
    struct buf text = {0};
    rig_describe(result, &text);
    buf_append_byte(&text, 0);
    assert_string_equal(buf_slice(&text).p, expected);
    buf_close(&text);
}

static void expect_quarantined(const struct sieve_result *result)
{
    assert_true(result->failed && result->count == 1 && result->actions[0].store.quarantine);
    assert_non_null(strstr(result->error.text, "parser process"));
}

static void expect_only_stores(const struct sieve_result *result)
{
    assert_true(result->count > 0);
    for (size_t i = 0; i < result->count; i++)
        assert_true(result->actions[i].kind == SIEVE_FILEINTO || result->actions[i].kind == SIEVE_KEEP);
}

static void each_call_fails_once(void **state)
{
    unsigned call = 0;
    (void)state;
    for (; run_with((struct faulty){.faulty_call = call, .error = ERR_STALE}, false, expect_unchanged); call++) {
        assert_true(run_with((struct faulty){.faulty_call = call, .error = ERR_BUSY}, false, expect_unchanged));
        assert_true(run_with((struct faulty){.faulty_call = call, .error = ERR_DENIED}, true, expect_quarantined));
    }
    assert_true(call >= 10);
}

static void each_bit_of_a_reply_is_wrong_once(void **state)
{
    (void)state;
    for (struct faulty f = {0}; run_with(f, false, expect_only_stores); f.faulty_call++, f.bit = 0)
        do
            f.bit++;
        while (run_with(f, false, expect_only_stores));
}

static int stalling_call(void *arg, struct slice request, struct buf *reply)
{
    static const uint8_t again[20] = {2};
    (void)arg, (void)request;
    buf_clear(reply);
    buf_append(reply, again, sizeof again);
    return 0;
}

static void a_helper_that_never_finishes(void **state)
{
    struct sieve_error error;
    struct sieve_stage stage = {.script = rig_compile(rules, &error)};
    struct rig rig;
    (void)state;
    rig_run(&rig, &stage, 1, &(struct sieve_env){.helper = stalling_call}, slice_str(message), 1000, 1000);
    assert_non_null(strstr(rig.result->error.text, "processing steps"));
    rig_close(&rig);
    sieve_script_unref(&stage.script);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_call_fails_once),
        cmocka_unit_test(each_bit_of_a_reply_is_wrong_once),
        cmocka_unit_test(a_helper_that_never_finishes),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
