/* Runs the scripts of one visit, and answers their questions about the account. On the compute pool or the session's
 * worker. */
#include "node/transport/delivery/sieve/internal.h"

#include "base/clock.h"
#include "node/core/settings/settings.h"
#include "node/identity/directory/directory.h"
#include "protocol/backend_delivery.h"
#include "store/everyone.h"
#include "store/subaddress.h"

enum {
    STEPS_AT_ONCE = SIEVE_STEPS_PER_MS / 10,
    /* The recipients of a message share this many times SIEVE_STEPS_MAX, which is a few minutes. Beyond that the
     * sender would give up waiting, and retry for ever. */
    FULL_RUNS_MAX = 200,
    LEAVERS_MAX = 8, /* an address with more recipients is taken to have others */
    /* With these, a single step may decode a MIME part, compile a script, list all mailboxes, or backtrack. */
    NEEDS_POOL =
        SIEVE_NEEDS_BODY | SIEVE_NEEDS_PARTS | SIEVE_NEEDS_INCLUDES | SIEVE_NEEDS_MAILBOXES | SIEVE_NEEDS_REGEX,
};

static struct visit *current(const struct sieve_delivery *d)
{
    return d->visits[d->visited];
}

/* A lookup counts as few steps whatever it costs, so the clock ends the piece. */
static bool must_yield(const struct sieve_delivery *d)
{
    return clock_steady_us() >= d->piece_end_us;
}

static int mailbox_exists(void *arg, struct slice name, struct slice attribute)
{
    struct sieve_delivery *d = arg;
    AUTO_ARENA scratch = {};
    enum special_use use = mailbox_use_parse(attribute), found;
    bool exists;
    if (must_yield(d))
        return ERR_BUSY;
    if (name.n == 0)
        exists = attribute.n == 0 || mailbox_with_use(d->store, &scratch, current(d)->account, use).n > 0;
    else
        exists = mailbox_accepts(d->store, mailbox_name_normalize(&scratch, name), &found) &&
                 (attribute.n == 0 || (use != USE_NONE && use == found));
    return exists;
}

static int annotation(void *arg, struct slice mailbox, struct slice entry, struct buf *value)
{
    struct sieve_delivery *d = arg;
    return must_yield(d) ? ERR_BUSY : mailbox_annotation(d->store, current(d)->account, mailbox, entry, value);
}

static int duplicate_seen(void *arg, const uint8_t key[SIEVE_HASH_SIZE])
{
    struct sieve_delivery *d = arg;
    return store_sieve_key_present(d->store, current(d)->account, SIEVE_KEY_DUPLICATE, key, d->now_ms);
}

static int local_zone(void *arg, int64_t unix_s)
{
    struct sieve_delivery *d = arg;
    if (!d->has_zone)
        tzif_open(setting_value(d->store, SETTING_TIME_ZONE), &d->zone);
    d->has_zone = true;
    return (int)((tzif_to_local(&d->zone, unix_s) - unix_s) / 60);
}

static int include(void *arg, struct slice name, bool global, struct sieve_script **script_r)
{
    struct sieve_delivery *d = arg;
    if (must_yield(d))
        return ERR_BUSY;
    int rc = sieve_script_load(&d->services->sieve->cache, d->store, global ? 0 : current(d)->account, name,
                               sieve_run_by_operator(d->evaluation.run), script_r);
    d->evaluation.included_personal |= rc == 0 && !global;
    return rc;
}

static int action_check(void *arg, const struct sieve_action *a, const char **reason_r)
{
    struct sieve_delivery *d = arg;
    d->needs_pool = d->on_loop && (a->kind == SIEVE_REDIRECT || a->store.special_use.n > 0);
    if (d->needs_pool)
        return ERR_BUSY;
    if (a->kind == SIEVE_REDIRECT)
        *reason_r = send_redirect_refusal(d, current(d), a, effects_by_operator(&d->evaluation, &a->origin));
    else
        *reason_r = effects_store_refusal(d, current(d), a);
    return 0;
}

/* A failure that may not be this message's fault defers it. One that repeats is a runtime error, which is reported. */
static int helper(void *arg, struct slice request, struct buf *reply)
{
    struct sieve_delivery *d = arg;
    d->needs_pool = d->on_loop;
    if (d->needs_pool)
        return ERR_BUSY;
    int rc = parser_session_call(&d->evaluation.helper, request, reply);
    if (rc == PARSER_KILLED)
        d->status = ERR_UNAVAILABLE;
    return d->status ? ERR_BUSY : rc;
}

/* rspamd's default threshold for spam, 6, becomes 50 percent. Exactly junk mail gets 50 or more. */
static uint8_t spam_percent(const struct delivery_envelope *e)
{
    double percent = e->scored ? e->score * 100 / 12 : 100, least = e->junk ? 50 : 0, most = e->junk ? 100 : 49;
    return (uint8_t)(percent > most ? most : percent > least ? percent : least);
}

static void origin_set(struct sieve_env *env, const struct write *w)
{
    const struct delivery_envelope *e = w->envelope;
    env->auth = e->user;
    env->remote_host = slice_str(w->helo);
    env->remote_ip = e->client;
    env->spam_tested = e->scored || e->junk;
    env->spam_percent = env->spam_tested ? spam_percent(e) : 0;
}

static void run_begin(struct sieve_delivery *d, struct visit *v)
{
    const struct write *w = d->config.write;
    struct evaluation *e = &d->evaluation;
    const struct slice delimiters = store_delimiters(d->store);
    struct sieve_env env = {.from = v->from,
                            .to = v->to,
                            .user = v->user,
                            .delimiters = slice_str(arena_str(&d->arena, delimiters)),
                            .host = slice_str(w->envelope->host),
                            .now_ms = d->now_ms,
                            .redirects_max = e->sequence.redirects_max,
                            .arg = d,
                            .mailbox_exists = mailbox_exists,
                            .annotation = annotation,
                            .duplicate_seen = duplicate_seen,
                            .local_zone = local_zone,
                            .include = include,
                            .action_check = action_check,
                            .helper = helper,
                            .helper_arg = d};
    const struct visit *first = v;
    while (first->redirected)
        first = first->parent;
    if (!first->parent)
        origin_set(&env, w);
    unsigned address_n = w->envelope->targets[v->target].address_n;
    uint64_t runs = (uint64_t)w->account_n * (address_n ? address_n : 1);
    uint64_t total = (uint64_t)SIEVE_STEPS_MAX * FULL_RUNS_MAX;
    env.steps_max = total / runs;
    /* The operator's body tests are memoized, so the first recipient needs more than an equal share. */
    env.operator_steps_max = d->steps < total ? total - d->steps + env.steps_max : env.steps_max;
    parser_session_end(&e->helper);
    e->helper = (struct parser_session){.kind = PARSE_SIEVE, .account = v->account};
    e->view = sieve_view_new(v->body->blob.message, sieve_blob_reader(&v->body->blob));
    e->run = sieve_run_new(e->sequence.stages, e->sequence.count, e->view, &env);
}

static bool leads_only_to_leavers(struct store_view *store, struct slice address)
{
    uint64_t accounts[LEAVERS_MAX];
    unsigned n = 0;
    bool only = directory_resolve(store, address, accounts, LEAVERS_MAX, &n, NULL) != RESOLVE_MANY;
    for (unsigned i = 0; only && i < n; i++)
        only = store_account_is_leaver(store, accounts[i]);
    return only;
}

/* The last member of a list stays on it as a leaver. Once it has a successor, its mail is not for the leaver's forward. */
static bool is_list_mail(const struct sieve_delivery *d, const struct visit *v)
{
    const struct delivery_target *t = &d->config.write->envelope->targets[v->target];
    for (unsigned i = 1; !v->parent && i < t->address_n; i++)
        if (leads_only_to_leavers(d->store, slice_str(t->addresses[i].text)))
            return false;
    return !leads_only_to_leavers(d->store, v->to);
}

/* True: the visit is over without a run. */
static bool prepare(struct sieve_delivery *d, struct visit *v)
{
    struct sieve_sequence *s = &d->evaluation.sequence;
    struct store_account account;
    if (store_account_get(d->store, v->account, &account) != 0)
        return true;
    if (!account_logs_in(account.state) && store_account_is_leaver(d->store, account.id)) {
        d->needs_pool = d->on_loop;
        if (d->needs_pool)
            return false;
        s->without_forward = is_list_mail(d, v);
    }
    bool loaded =
        sieve_sequence_load(s, &d->services->sieve->cache, d->store, &d->arena, &account, d->now_ms, !d->on_loop);
    d->needs_pool = d->on_loop && (!loaded || (sieve_sequence_needs(s) & NEEDS_POOL));
    if (!loaded || d->needs_pool)
        return false;
    if (s->count == 0)
        return true;
    d->status = sieve_blob_parse(&v->body->blob);
    if (d->status)
        return true;
    v->user = arena_copy(&d->arena, account.address);
    run_begin(d, v);
    return false;
}

void evaluation_close(struct evaluation *e)
{
    sieve_run_free(&e->run);
    sieve_view_free(&e->view);
    parser_session_end(&e->helper);
    sieve_sequence_close(&e->sequence);
    e->included_personal = false;
}

/* True: the visit is over. */
static bool run_continue(struct sieve_delivery *d, struct visit *v)
{
    struct sieve_run *run = d->evaluation.run;
    if (sieve_run_continue(run, STEPS_AT_ONCE) != SIEVE_RUN_DONE)
        return false;
    d->needs_pool = d->on_loop && !effects_are_cheap(sieve_run_result(run));
    if (d->needs_pool)
        return false;
    const struct delivery_target *t = &d->config.write->envelope->targets[v->target];
    bool read_recipient = !v->parent && (v->runs > 0 || sieve_run_result(run)->read_recipient);
    d->steps += sieve_run_result(run)->steps;
    effects_add(d, v, sieve_run_result(run));
    if (!read_recipient || v->runs >= t->address_n) {
        effects_end(d, v, read_recipient);
        return true;
    }
    sieve_run_free(&d->evaluation.run);
    sieve_view_free(&d->evaluation.view);
    v->to = slice_str(t->addresses[v->runs].text);
    run_begin(d, v);
    return false;
}

bool evaluate_step(struct sieve_delivery *d, struct visit *v)
{
    struct evaluation *e = &d->evaluation;
    const uint8_t dropped = d->config.write->envelope->targets[v->target].dropped;
    if (dropped) {
        effects_drop(d, v, dropped == SENDER_BLOCKED);
        return true;
    }
    CRASH_SCOPE;
    crash_context.script = v->account;
    if (crash_is_blocked(CRASH_SCRIPT)) { /* deferred, so that no rule is skipped */
        d->status = ERR_UNAVAILABLE;
        evaluation_close(e);
        return true;
    }
    store_view_as(d->store, v->account);
    bool over = e->run ? run_continue(d, v) : prepare(d, v);
    if (over)
        evaluation_close(e);
    return over;
}
