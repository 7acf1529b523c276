/* Which threads count as hung. */
#include "node/frontend/listener/liveness.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static void verdicts(void **state)
{
    static const struct {
        const char *what;
        int64_t every_ms, cpu_ns, step_every_ms, for_ms;
        bool hung;
    } rows[] = {
        {"idle", 200, 0, 1000, 600000, false},
        {"overloaded, with steps of 20 s", 200, 1, 20000, 600000, false},
        {"blocked briefly", 200, 0, INT64_MAX, 4800, false},
        {"blocked", 200, 0, INT64_MAX, 5000, true},
        {"in an endless loop", 200, 200000000, INT64_MAX, 30000, true},
        {"paused with its machine", 600000, 0, INT64_MAX, 600000, false},
    };
    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct liveness l = {0};
        struct liveness_sample now = {0};
        bool hung = false;
        while (now.ms < rows[i].for_ms) {
            now.ms += rows[i].every_ms;
            now.cpu_ns += rows[i].cpu_ns;
            now.steps = (unsigned)(now.ms / rows[i].step_every_ms);
            hung |= liveness_update(&l, now);
        }
        if (hung != rows[i].hung)
            fail_msg("wrong verdict on a thread that is %s", rows[i].what);
        now.steps++;
        assert_false(liveness_update(&l, now));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(verdicts)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
