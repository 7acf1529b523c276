/* The tests environment (RFC 5183) and spamtest (RFC 5235), which show what the server knows about a delivery. */
#include "protocol/sieve/compiler.h"
#include "base/domain_part.h"
#include "protocol/sieve/run.h"

enum { SLOT_PERCENT = SLOT_OWN };

/* An item without a value does not exist, and the test is false. */
static enum sieve_outcome environment_run(struct sieve_run *run, const struct sieve_op *op)
{
    const struct sieve_env *env = &run->env;
    const struct {
        const char *name;
        struct slice value;
    } items[] = {
        {"domain", domain_part(env->user)}, {"host", env->host},
        {"location", SLICE_LITERAL("MDA")}, {"name", SLICE_LITERAL("Merlion")},
        {"phase", SLICE_LITERAL("during")}, {"remote-host", env->remote_host},
        {"remote-ip", env->remote_ip},      {"version", SLICE_LITERAL(MERLION_VERSION)},
    };
    for (size_t i = 0; i < COUNT_OF(items); i++)
        if (items[i].value.n > 0 && slice_ieq(sieve_string(run, SLOT_NAMES), slice_str(items[i].name)))
            return sieve_match_single(run, op, items[i].value);
    return SIEVE_FALSE;
}

/* 0 if the message was not tested; otherwise 1 to 10, or 0 to 100 with :percent. :count tells whether it was tested. */
static enum sieve_outcome score_next(struct sieve_run *run, const struct sieve_op *op, struct slice *value_r)
{
    if (run->progress.item++ || (!run->env.spam_tested && op->matching->type == MATCH_COUNT))
        return SIEVE_FALSE;
    unsigned percent = run->env.spam_percent > 100 ? 100 : run->env.spam_percent;
    unsigned score = sieve_op_has(op, SLOT_PERCENT) ? percent : 1 + percent * 9 / 100;
    buf_clear(&run->unfolded);
    buf_append_u64(&run->unfolded, run->env.spam_tested ? score : 0);
    *value_r = buf_slice(&run->unfolded);
    return SIEVE_TRUE;
}

static const struct sieve_tag percent_tags[] = {{"percent", EXT_SPAMTESTPLUS, SLOT_PERCENT, ARG_NONE, 0}, {0}};

const struct sieve_command sieve_environment_commands[] = {
    {"environment", EXT_ENVIRONMENT, .test = true, .tags = {sieve_match_tags},
     .parameters = {{"item name", SLOT_NAMES, ARG_STRING, false}, {"key list", SLOT_KEYS, ARG_LIST, false}},
     .compile = sieve_matching_compile, .run = environment_run},
    {"spamtest", EXT_SPAMTEST, .test = true, .needs = SIEVE_NEEDS_SPAM_SCORE, .tags = {sieve_match_tags, percent_tags},
     .parameters = {{"value", SLOT_KEYS, ARG_STRING, false}}, .compile = sieve_matching_compile,
     .run = sieve_source_run, .source = score_next},
    {0},
};
