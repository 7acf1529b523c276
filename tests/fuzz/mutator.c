/* The libFuzzer mutator of all targets. It makes large inputs, which libFuzzer alone does not reach in minutes, and limits CPU
 * time, where libFuzzer only has wall-clock limits. FUZZ_CPU_SECONDS in the environment ends the run. The main thread. */
#include "tests/fuzz/fuzz.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/time.h>
#include <time.h>
#include <unistd.h>

size_t LLVMFuzzerMutate(uint8_t *data, size_t n, size_t max);
size_t LLVMFuzzerCustomMutator(uint8_t *data, size_t n, size_t max, unsigned seed);

enum {
    SMALL_MAX = 4096, /* bytes */
    GROWTH_MAX = 256, /* bytes that an ordinary mutation adds */
    EARNED = 256,     /* bytes of credit for each input */
    INPUT_CPU_S = 20,
};

static size_t executions, largest;
/* Small inputs earn the bytes that large ones spend, so that the slow large ones do not take all the time. */
static int64_t credit;

static void statistics_print(void)
{
    fprintf(stderr, "statistics: %zu %ld %zu\n", executions, clock() / CLOCKS_PER_SEC, largest);
}

static void timeout_report(int signal_number)
{
    static const char text[] = "ERROR: the input takes too much CPU time\n";
    (void)signal_number;
    (void)write(STDERR_FILENO, text, sizeof text - 1);
    abort();
}

static void limits_apply(void)
{
    static uint64_t budget_s = UINT64_MAX;
    if (executions++ == 0) {
        const char *seconds = getenv("FUZZ_CPU_SECONDS");
        ENSURE(!seconds || slice_u64(slice_str(seconds), UINT32_MAX, &budget_s) == 0);
        ENSURE(atexit(statistics_print) == 0 && signal(SIGPROF, timeout_report) != SIG_ERR);
    }
    ENSURE(setitimer(ITIMER_PROF, &(struct itimerval){.it_value.tv_sec = INPUT_CPU_S}, NULL) == 0);
    if ((uint64_t)(clock() / CLOCKS_PER_SEC) >= budget_s)
        exit(0);
}

/* Repeats some bytes or lines in place, which makes long tokens, long lists and deep nesting. */
static size_t range_repeat(uint8_t *data, size_t n, size_t max, struct fuzz_dice *dice)
{
    size_t from = fuzz_roll(dice, (uint32_t)n), to = from + 1 + fuzz_roll(dice, 1u << fuzz_roll(dice, 9)) % (n - from);
    bool whole_lines = fuzz_roll(dice, 3) == 0;
    while (whole_lines && from > 0 && data[from - 1] != '\n')
        from--;
    while (whole_lines && to < n && data[to - 1] != '\n')
        to++;
    size_t length = to - from, added = ((max - n) >> fuzz_roll(dice, 11)) / length * length;
    memmove(data + to + added, data + to, n - to);
    for (size_t i = 0; i < added; i++)
        data[to + i] = data[from + i];
    return n + added;
}

size_t LLVMFuzzerCustomMutator(uint8_t *data, size_t n, size_t max, unsigned seed)
{
    struct fuzz_dice dice = {seed ? seed : 1};
    limits_apply();
    if (credit < 0 && n > SMALL_MAX)
        n = 1 + fuzz_roll(&dice, SMALL_MAX >> fuzz_roll(&dice, 6));
    if (credit >= 0 && n > 0 && n < max && fuzz_roll(&dice, 2))
        n = range_repeat(data, n, max, &dice);
    else
        n = LLVMFuzzerMutate(data, n, n + GROWTH_MAX < max ? n + GROWTH_MAX : max);
    credit += EARNED - (n > SMALL_MAX ? (int64_t)n : 0);
    largest = n > largest ? n : largest;
    return n;
}
