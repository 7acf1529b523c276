/* The runner: several processes at a time, each for some seeds; what they counted comes back in shared memory. A process
 * ends with the first seed that fails. */
#include "base/log.h"
#include "tests/sim/script.h"

#include <ftw.h>
#include <getopt.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/time.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#if defined(__SANITIZE_ADDRESS__) /* it keeps books about memory: process_back knows nothing of them */
enum { SEEDS_EACH = 1 };
#else
enum { SEEDS_EACH = 500 };
#endif
enum { JOBS_MAX = 64, CPU_MAX_S = 20, TWICE_EVERY = 50, SEED_S = 400, FAILED_SHOWN = 20 };
constexpr int PROGRESS_S = 10;

struct outcome {
    struct sim_counts counts;
    uint64_t hash;
    bool ended, finished; /* finished: to the script's end, and nothing was wrong */
};
struct job {
    pid_t pid; /* 0: free */
    uint64_t seeds[SEEDS_EACH];
    unsigned n;
    bool again;                  /* their second runs, in another process */
    uint64_t hashes[SEEDS_EACH]; /* of the first ones */
};

static struct {
    uint64_t first, seeds;
    unsigned seconds, jobs;
    bool trace, verbose, stop;
    uint64_t *listed;
    unsigned listed_n;
} options = {.first = 1, .seeds = 2000, .jobs = 2};

static char root[64];
static struct outcome (*outcomes)[SEEDS_EACH]; /* of each job, shared */
static struct job jobs[JOBS_MAX];
static struct sim_counts total;
static uint64_t done, failed, cpu_us;
static double began;
static volatile sig_atomic_t interrupted;

static int remove_one(const char *path, const struct stat *st, int type, struct FTW *at)
{
    (void)st, (void)type, (void)at;
    return remove(path);
}

static void tree_remove(const char *path)
{
    nftw(path, remove_one, 16, FTW_DEPTH | FTW_PHYS);
}

/* ---- seeds, in their process ---- */

static uint64_t violations(void)
{
    const struct sim_counts *c = &sim_counts;
    return c->diverged + c->lost + c->duplicated + c->uid_reuse + c->stale + c->other;
}

static void outcome_write(struct outcome *out)
{
    out->counts = sim_counts;
    out->hash = sim_trace_hash();
    out->finished = script_finished && violations() == 0;
}

void __real_log_write(enum log_level level, const char *event, const struct log_field *fields);
void __wrap_log_write(enum log_level level, const char *event, const struct log_field *fields);

/* Only with --trace: below it the level lets nothing come here. Not through sim_trace: the history's hash is the same
 * with and without. */
void __wrap_log_write(enum log_level level, const char *event, const struct log_field *fields)
{
    int64_t t = sim_now_us();
    fprintf(stderr, "[%3lld.%06lld %u log         ] ", (long long)(t / SIM_S), (long long)(t % SIM_S),
            sim_host_index(sim_host_now()));
    __real_log_write(level, event, fields);
}

static void seed_run(uint64_t seed, const char *dir, struct outcome *out)
{
    mkdir(dir, 0700);
    sim_seed = seed;
    sim_random_init(seed);
    sim_disk_init(dir);
    check_init();
    sim_spawn(sim_host(0), "script", script_main, NULL);
    sim_run((int64_t)SEED_S * SIM_S);
    outcome_write(out);
    if (!script_finished && violations() == 0)
        fprintf(stderr, "seed %llu: not done after %d s of its own time\n", (unsigned long long)seed, SEED_S);
}

/* For the next seed. A relative timer, because RLIMIT_CPU counts ticks, which drift from getrusage on a busy machine. */
static void cpu_limit(void)
{
    setitimer(ITIMER_PROF, &(struct itimerval){.it_value.tv_sec = CPU_MAX_S}, NULL);
}

static double seconds_now(void)
{
    struct timespec t;
    clock_gettime(CLOCK_MONOTONIC, &t);
    return (double)t.tv_sec + (double)t.tv_nsec / 1e9;
}

static bool time_over(void)
{
    return options.seconds && seconds_now() - began >= options.seconds;
}

static _Noreturn void job_run(const struct job *j, struct outcome *out)
{
    char dir[96];
    struct rlimit core = {0, 0};
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    setrlimit(RLIMIT_CORE, &core);
    signal(SIGINT, SIG_DFL);
    signal(SIGTERM, SIG_DFL);
    if (j->again) /* other addresses must not matter */
        memset(malloc(1 << 20), 1, 1 << 20);
    snprintf(dir, sizeof dir, "%s/%d", root, (int)(j - jobs));
    log_set_level(options.trace ? LOG_DEBUG : LOG_ERROR + 1);
    sim_trace_on = options.trace;
    if (j->n > 1)
        process_keep();
    for (unsigned i = 0; i < j->n; i++) {
        if (i > 0)
            process_back();
        if (i > 0 && time_over())
            _exit(0);
        cpu_limit();
        seed_run(j->seeds[i], dir, &out[i]);
        out[i].ended = true;
        tree_remove(dir);
        fflush(stderr);
        if (!out[i].finished)
            _exit(1);
    }
    _exit(0);
}

/* ---- all of them ---- */

static void job_dir_remove(const struct job *j)
{
    char dir[96];
    snprintf(dir, sizeof dir, "%s/%d", root, (int)(j - jobs));
    tree_remove(dir);
}

static bool stopped(void)
{
    return interrupted || (options.stop && failed);
}

static void job_begin(struct job *j)
{
    memset(outcomes[j - jobs], 0, sizeof outcomes[0]);
    fflush(stdout);
    j->pid = fork();
    if (j->pid == 0)
        job_run(j, outcomes[j - jobs]);
    if (j->pid < 0) {
        perror("fork");
        exit(2);
    }
}

static void counts_add(const struct sim_counts *c)
{
    const uint64_t *from = (const uint64_t *)(const void *)c;
    uint64_t *to = (uint64_t *)(void *)&total;
    for (size_t i = 0; i < sizeof *c / sizeof *from; i++)
        to[i] += from[i];
}

static void seed_failed(uint64_t seed, const char *why)
{
    failed++;
    if (failed <= FAILED_SHOWN)
        printf("FAILED seed %llu%s%s: tests/sim/run --trace %llu\n", (unsigned long long)seed, *why ? ", " : "", why,
               (unsigned long long)seed);
    fflush(stdout);
}

static void seed_print(uint64_t seed, const struct outcome *out)
{
    const struct sim_counts *c = &out->counts;
    printf("seed %llu: %llu commands, %llu acknowledged, %llu unknown, %llu refused, %llu reads, hash %016llx\n",
           (unsigned long long)seed, (unsigned long long)c->commands, (unsigned long long)c->acknowledged,
           (unsigned long long)c->unknown, (unsigned long long)c->refused, (unsigned long long)c->reads,
           (unsigned long long)out->hash);
}

static void seed_ended(const struct job *j, unsigned i, int status)
{
    const struct outcome *out = &outcomes[j - jobs][i];
    uint64_t seed = j->seeds[i];
    char why[96] = "";
    if (!out->ended && WIFSIGNALED(status) && WTERMSIG(status) == SIGPROF)
        snprintf(why, sizeof why, "more than %d s of CPU", CPU_MAX_S);
    else if (!out->ended && WIFSIGNALED(status))
        snprintf(why, sizeof why, "ended by signal %d (%s)", WTERMSIG(status), strsignal(WTERMSIG(status)));
    else if (out->finished && j->again && out->hash != j->hashes[i])
        snprintf(why, sizeof why, "not repeatable: its second run is another history");
    if (!j->again) {
        counts_add(&out->counts);
        done++;
    }
    if (!out->finished || *why)
        seed_failed(seed, why);
    else if (options.verbose)
        seed_print(seed, out);
}

static bool runs_twice(const struct job *j, unsigned i)
{
    return !j->again && !options.trace && (j->seeds[i] % TWICE_EVERY == 0 || options.listed_n == 1);
}

/* What comes next: the seeds behind the one that failed, or some again. */
static void job_ended(struct job *j, int status)
{
    static struct job rest, again;
    const struct outcome *out = outcomes[j - jobs];
    bool good = true;
    rest = (struct job){.again = j->again};
    again = (struct job){.again = true};
    bool cut_short = status == 0 || stopped();
    for (unsigned i = 0; i < j->n && (out[i].ended || !cut_short); i++) {
        struct job *next = good ? &again : &rest;
        if (good) {
            seed_ended(j, i, status);
            good = out[i].finished;
        }
        if (next == &rest || (good && runs_twice(j, i))) {
            next->seeds[next->n] = j->seeds[i];
            next->hashes[next->n++] = next == &rest ? j->hashes[i] : out[i].hash;
        }
    }
    job_dir_remove(j);
    *j = rest.n ? rest : again;
    if (j->n && !stopped())
        job_begin(j);
}

static bool wait_one(void)
{
    struct rusage use;
    int status;
    pid_t pid = wait4(-1, &status, 0, &use);
    if (pid < 0)
        return false;
    cpu_us += (uint64_t)(use.ru_utime.tv_sec + use.ru_stime.tv_sec) * 1000000 +
              (uint64_t)(use.ru_utime.tv_usec + use.ru_stime.tv_usec);
    for (unsigned i = 0; i < options.jobs; i++) {
        if (jobs[i].pid == pid)
            job_ended(&jobs[i], status);
    }
    return true;
}

static bool running_any(void)
{
    for (unsigned i = 0; i < options.jobs; i++)
        if (jobs[i].pid)
            return true;
    return false;
}

/* The next seeds for a job: few at a time towards the end, so that all have some. */
static bool seeds_next(uint64_t *at, struct job *j)
{
    uint64_t all = options.listed_n ? options.listed_n : options.seeds, left = all - *at;
    uint64_t n = options.jobs == 1 ? left : 1 + left / options.jobs / 2;
    if (*at >= all || stopped())
        return false;
    *j = (struct job){.n = 0};
    for (; j->n < n && j->n < SEEDS_EACH; ++*at)
        j->seeds[j->n++] = options.listed_n ? options.listed[*at] : options.first + *at;
    return true;
}

static void jobs_kill(void)
{
    for (unsigned i = 0; i < options.jobs; i++)
        if (jobs[i].pid > 0)
            kill(jobs[i].pid, SIGKILL);
}

static void seeds_run(void)
{
    double told = began = seconds_now();
    uint64_t at = 0;
    for (bool more = true; more || running_any();) {
        for (unsigned i = 0; i < options.jobs && more; i++)
            if (!jobs[i].pid && (more = seeds_next(&at, &jobs[i])))
                job_begin(&jobs[i]);
        if (!wait_one())
            break;
        if (stopped())
            jobs_kill();
        double now = seconds_now();
        more = more && !time_over();
        if (now - told >= PROGRESS_S) {
            told = now;
            printf("%llu seeds, %llu failed, %.0f s, %.0f ms CPU each\n", (unsigned long long)done,
                   (unsigned long long)failed, now - began, (double)cpu_us / 1000 / (double)(done ? done : 1));
            fflush(stdout);
        }
    }
}

static void interrupt(int signal_number)
{
    (void)signal_number;
    interrupted = 1;
    jobs_kill();
}

static int usage(void)
{
    fprintf(stderr, "usage: sim [--seeds N] [--first-seed S] [--seconds T] [--jobs J] [--stop] [--trace] [--verbose] "
                    "[SEED...]\n");
    return 2;
}

static int options_read(int argc, char **argv)
{
    static const struct option names[] = {
        {"seeds", 1, NULL, 'n'}, {"first-seed", 1, NULL, 'f'}, {"seconds", 1, NULL, 's'}, {"jobs", 1, NULL, 'j'},
        {"stop", 0, NULL, 'x'},  {"trace", 0, NULL, 't'},      {"verbose", 0, NULL, 'v'}, {NULL, 0, NULL, 0}};
    for (int c; (c = getopt_long(argc, argv, "", names, NULL)) != -1;) {
        switch (c) {
        case 'n':
            options.seeds = strtoull(optarg, NULL, 10);
            break;
        case 'f':
            options.first = strtoull(optarg, NULL, 10);
            break;
        case 's':
            options.seconds = (unsigned)strtoul(optarg, NULL, 10);
            break;
        case 'j':
            options.jobs = (unsigned)strtoul(optarg, NULL, 10);
            break;
        case 'x':
            options.stop = true;
            break;
        case 't':
            options.trace = true;
            break;
        case 'v':
            options.verbose = true;
            break;
        default:
            return usage();
        }
    }
    if (options.jobs < 1 || options.jobs > JOBS_MAX)
        return usage();
    options.listed_n = (unsigned)(argc - optind);
    options.listed = calloc(options.listed_n + 1, sizeof *options.listed);
    for (unsigned i = 0; i < options.listed_n; i++)
        options.listed[i] = strtoull(argv[optind + (int)i], NULL, 10);
    return 0;
}

static void totals_print(void)
{
    printf("commands=%llu acknowledged=%llu unknown=%llu refused=%llu repeats=%llu reads=%llu bodies=%llu "
           "collected=%llu checks=%llu "
           "power_cuts=%llu cuts=%llu pauses=%llu skews=%llu disk_errors=%llu full=%llu flips=%llu healed=%llu "
           "membership=%llu "
           "handovers=%llu repacks=%llu need_recovery=%llu other=%llu cpu_ms=%.1f\n",
           (unsigned long long)total.commands, (unsigned long long)total.acknowledged,
           (unsigned long long)total.unknown, (unsigned long long)total.refused, (unsigned long long)total.retried,
           (unsigned long long)total.reads, (unsigned long long)total.bodies, (unsigned long long)total.collected,
           (unsigned long long)total.checks, (unsigned long long)total.power_cuts, (unsigned long long)total.cuts,
           (unsigned long long)total.pauses, (unsigned long long)total.skews, (unsigned long long)total.disk_errors,
           (unsigned long long)total.full, (unsigned long long)total.flips, (unsigned long long)total.healed,
           (unsigned long long)total.membership, (unsigned long long)total.handovers, (unsigned long long)total.repacks,
           (unsigned long long)total.need_recovery, (unsigned long long)total.other,
           (double)cpu_us / 1000 / (double)(done ? done : 1));
    printf("SIM seeds=%llu failed=%llu diverged=%llu lost=%llu dup=%llu uid_reuse=%llu stale=%llu crashes=%llu "
           "restarts=%llu transfers=%llu %s\n",
           (unsigned long long)done, (unsigned long long)failed, (unsigned long long)total.diverged,
           (unsigned long long)total.lost, (unsigned long long)total.duplicated, (unsigned long long)total.uid_reuse,
           (unsigned long long)total.stale, (unsigned long long)(total.crashes + total.power_cuts),
           (unsigned long long)total.restarts, (unsigned long long)total.transfers,
           failed || interrupted ? "FAIL" : "PASS");
}

int main(int argc, char **argv)
{
    int rc = options_read(argc, argv);
    if (rc != 0)
        return rc;
    const char *tmp = getenv("TMPDIR");
    snprintf(root, sizeof root, "/dev/shm/merlion-sim-XXXXXX");
    if (!mkdtemp(root)) {
        snprintf(root, sizeof root, "%s/merlion-sim-XXXXXX", tmp && strlen(tmp) < 32 ? tmp : "/tmp");
        if (!mkdtemp(root)) {
            perror(root);
            return 2;
        }
    }
    outcomes = mmap(NULL, JOBS_MAX * sizeof *outcomes, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    struct sigaction sa = {.sa_handler = interrupt};
    sigaction(SIGINT, &sa, NULL);
    sigaction(SIGTERM, &sa, NULL);
    seeds_run();
    tree_remove(root);
    totals_print();
    return failed || interrupted ? 1 : 0;
}
