/* The Sieve compiler and interpreter. The input is a script, optionally followed by a NUL and a message. A run must give
 * the same actions however it is divided into turns, and descriptions and errors must be printable. */
#include "tests/fuzz/fuzz.h"

#include "base/escape.h"
#include "tests/unit/protocol/sieve_rig.h"

#include <jansson.h>

static int include_self(void *arg, struct slice name, bool global, struct sieve_script **script_r)
{
    (void)name;
    if (global)
        return ERR_NOTFOUND;
    *script_r = sieve_script_ref(arg);
    return 0;
}

static void run_describe(struct sieve_script *script, struct slice message, uint64_t turn, struct buf *out)
{
    const struct sieve_stage stages[] = {{.script = script, .by_operator = true}, {.script = script}};
    const struct sieve_env env = {.from = SLICE_LITERAL("a@example.org"),
                                  .to = SLICE_LITERAL("b+c@example.com"),
                                  .steps_max = 100000,
                                  .operator_steps_max = 100000,
                                  .arg = script,
                                  .include = include_self};
    struct rig rig;
    rig_run(&rig, stages, 2, &env, message, turn, 50);
    ENSURE(rig.result->count > 0);
    bool last_failed = rig.result->failed && rig.result->faults[rig.result->fault_count - 1].origin.stage == 1;
    ENSURE(!last_failed || rig.result->actions[rig.result->count - 1].kind == SIEVE_KEEP);
    rig_describe(rig.result, out);
    ENSURE(!escape_needed(buf_slice(out)));
    json_t *json = sieve_result_json(rig.result);
    ENSURE(json_array_size(json_object_get(json, "actions")) == rig.result->count);
    json_decref(json);
    rig_close(&rig);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
    struct slice in = slice_make(data, n), source = slice_first(in, slice_find(in, 0));
    struct slice message = slice_from(in, source.n + 1);
    if (message.n == 0)
        message = SLICE_LITERAL("From: a@example.org\r\nSubject: test\r\nDate: 5 Mar 2024 10:00 +0100\r\n\r\ntext\r\n");
    struct sieve_script *script;
    struct sieve_error error;
    if (sieve_compile(source, &script, &error)) {
        ENSURE(!script && error.text[0] && !escape_needed(slice_str(error.text)));
        return 0;
    }
    struct buf whole = {0}, stepped = {0};
    run_describe(script, message, UINT64_MAX, &whole);
    run_describe(script, message, 1, &stepped);
    ENSURE(slice_eq(buf_slice(&whole), buf_slice(&stepped)));
    buf_close(&whole);
    buf_close(&stepped);
    sieve_script_unref(&script);
    return 0;
}
