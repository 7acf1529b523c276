#include "node/operations/drill/drill.h"

#include "base/clock.h"
#include "base/probe_account.h"
#include "base/text.h"
#include "node/operations/monitor/probe_check.h"

#include <inttypes.h>
#include <stdio.h>
#include <unistd.h>

enum {
    ATTEMPTS_MAX = 64,
    ATTEMPT_EVERY_MS = 250,
    TIMEOUT_MS = 10000,
    CONNECT_URGENT_MS = 2500,
    RETRY_FOR_MS = 1500, /* an address that has just moved may refuse a connection */
    READ_BACK_MS = 20000,
    UIDS_UNSEEN_MAX = 10, /* by which this node's store may lag */
    POLL_US = 10 * 1000,
};

/* One protocol's check. A message that it gets accepted is then read by IMAP. */
struct attempt {
    struct probe_client client;
    struct probe_check *check; /* in progress */
    enum probe_protocol protocol;
    int64_t began_ms, passed_ms; /* passed_ms 0: not yet */
    uint32_t uid_min;            /* of its message */
    enum { UNSENT, ACKNOWLEDGED, READ, LOST } message;
};

struct drill_client {
    struct background_job *job;
    struct probe_client model;
    struct attempt attempts[ATTEMPTS_MAX];
    unsigned n, failures;
    struct err_detail why; /* of the last failure */
};

static void hosts_replace(struct probe_plan *plan, const json_t *balancer)
{
    char hosts[PROBE_HOSTS_SIZE] = "";
    WAYS_EACH(way, balancer) {
        const char *address = json_get_text(way, "address");
        const size_t at = strlen(hosts);
        if (!words_have(hosts, slice_str(address)) && at + 1 + strlen(address) < sizeof hosts)
            (void)snprintf(hosts + at, sizeof hosts - at, "%s%s", at ? " " : "", address);
    }
    for (unsigned p = 0; hosts[0] && p < PROBE_PROTOCOLS; p++)
        memcpy(plan->targets[p].hosts, hosts, sizeof hosts);
}

struct drill_client *drill_client_new(const struct drill *d, const json_t *balancer, struct err_detail *e)
{
    struct services *s = d->services;
    struct probe_client model = {.timeout_ms = TIMEOUT_MS,
                                 .trust = d->trust,
                                 .accepts_self_signed = d->is_self_signed,
                                 .names_inbound = true,
                                 .plan.obstacle = "cannot read the store"};
    struct store_view *v;
    if (store_view_open(s->store, &v) == 0) {
        probe_plan_read(s, d->config, v, &model.plan);
        probe_plan_clusters_read(s, v, &model.plan);
        model.history = probe_history_read(v, &model.plan);
        store_view_close(&v);
    }
    if (model.plan.obstacle) {
        err_set(e, 0, "%s", model.plan.obstacle);
        return NULL;
    }
    hosts_replace(&model.plan, balancer);
    struct drill_client *c = mem_zalloc(sizeof *c);
    c->job = d->follower.job;
    c->model = model;
    c->model.password = probe_token_make(s, PROBE_TOKEN_PASSWORD);
    c->model.mark = probe_token_make(s, PROBE_TOKEN_MARK);
    c->model.sender = probe_token_make(s, PROBE_TOKEN_SENDER);
    return c;
}

/* ---- attempts ---- */

static uint32_t uidnext_get(const struct drill_client *c)
{
    AUTO_VIEW v = nullptr;
    struct store_mailbox inbox = {0};
    if (store_view_open(c->job->services->store, &v) == 0)
        (void)store_mailbox_find(v, PROBE_ACCOUNT, SLICE_LITERAL("INBOX"), &inbox);
    return inbox.uidnext;
}

static void attempt_start(struct drill_client *c, enum probe_protocol protocol)
{
    uint64_t random;
    if (c->n == ATTEMPTS_MAX)
        return;
    struct attempt *a = &c->attempts[c->n++];
    *a = (struct attempt){
        .client = c->model, .protocol = protocol, .began_ms = clock_steady_ms(), .uid_min = uidnext_get(c)};
    random_bytes(&random, sizeof random);
    (void)snprintf(a->client.subject, sizeof a->client.subject, "%016" PRIx64, random);
    a->check = probe_check_start(&a->client, protocol, false);
}

/* The probe's INBOX drops its oldest messages, so an old one that is missing proves nothing. */
static bool may_be_displaced(const struct drill_client *c, const struct attempt *a)
{
    return uidnext_get(c) + UIDS_UNSEEN_MAX > a->uid_min + PROBE_MESSAGES_MAX;
}

/* False: the check has failed. */
static bool check_end(struct drill_client *c, struct attempt *a)
{
    const struct probe_outcome o = probe_check_end(&a->check);
    bool is_reading = a->message != UNSENT, has_passed = o.result.state == PROBE_UP && o.peer != PROBE_PEER_PAIRED;
    if (o.is_missing && !may_be_displaced(c, a))
        a->message = LOST;
    if (has_passed && is_reading)
        a->message = READ;
    else if (has_passed && (a->protocol == PROBE_SUBMISSION || a->protocol == PROBE_SMTP))
        a->message = ACKNOWLEDGED;
    if (o.is_off)
        c->model.plan.targets[a->protocol].port = 0;
    else if (!has_passed && !(o.is_missing && a->message != LOST)) {
        c->failures++;
        err_set(&c->why, 0, "%s: %s", probe_protocol_name(is_reading && !o.is_missing ? PROBE_IMAP : a->protocol),
                o.is_missing         ? "an acknowledged message is lost"
                : o.result.reason[0] ? o.result.reason
                                     : "a paired cluster answers");
    }
    return has_passed;
}

/* Returns whether any is still in progress. */
static bool attempts_poll(struct drill_client *c)
{
    bool is_busy = false;
    usleep(POLL_US);
    for (struct attempt *a = c->attempts; a < c->attempts + c->n; a++) {
        if (a->check && probe_check_poll(a->check) && check_end(c, a)) {
            if (a->message == ACKNOWLEDGED)
                a->check = probe_check_start(&a->client, PROBE_IMAP, true);
            else
                a->passed_ms = clock_steady_ms();
        }
        is_busy |= a->check != NULL;
    }
    return is_busy;
}

static void attempts_abort(struct drill_client *c)
{
    for (struct attempt *a = c->attempts; a < c->attempts + c->n; a++) {
        const struct err_detail why = c->why;
        if (a->check)
            (void)check_end(c, a);
        c->why = why.text[0] ? why : c->why;
    }
}

static json_int_t messages_count(const struct drill_client *c, unsigned state)
{
    json_int_t n = 0;
    for (unsigned i = 0; i < c->n; i++)
        n += c->attempts[i].message == state;
    return n;
}

void drill_client_free(struct drill_client *c, json_t *step)
{
    json_object_update_new(step, json_pack("{s:I, s:I, s:I}", "sent",
                                           json_get_int(step, "sent") + c->n - messages_count(c, UNSENT), "lost",
                                           json_get_int(step, "lost") + messages_count(c, LOST), "unchecked",
                                           json_get_int(step, "unchecked") + messages_count(c, ACKNOWLEDGED)));
    mem_wipe(c, sizeof *c);
    mem_free(c);
}

/* ---- the three uses ---- */

static bool is_used(const struct drill_client *c, enum probe_protocol p)
{
    return c->model.plan.targets[p].port && (c->model.history.has_passed[p] || p <= PROBE_IMAP);
}

int drill_client_use(const struct drill *d, json_t *run, const json_t *balancer, struct err_detail *e)
{
    struct drill_client *c = drill_client_new(d, balancer, e);
    if (!c)
        return ERR_UNAVAILABLE;
    json_t *step = drill_step(run);
    const int64_t retry_until_ms = clock_steady_ms() + RETRY_FOR_MS;
    c->model.connect_timeout_ms = json_get_bool(step, "moved") ? CONNECT_URGENT_MS : 0; /* users are waiting */
    do {
        usleep(c->failures ? ATTEMPT_EVERY_MS * 1000 : 0);
        c->failures = 0;
        for (unsigned p = 0; p < PROBE_PROTOCOLS; p++)
            if (is_used(c, p) && p != PROBE_IMAP)
                attempt_start(c, p);
        while (attempts_poll(c) && !c->failures && !background_is_stopping(c->job))
            continue;
        attempts_abort(c);
    } while (c->failures && clock_steady_ms() < retry_until_ms && !messages_count(c, LOST));
    for (unsigned p = 0; p < PROBE_PROTOCOLS; p++)
        if (is_used(c, p))
            json_array_append_new(json_object_get(step, "protocols"), json_string(probe_protocol_name(p)));
        else if (c->model.plan.targets[p].port)
            drill_omission_add(run, json_sprintf("%s, which the probe has never passed", probe_protocol_name(p)));
    const int rc = c->failures ? err_set(e, ERR_UNAVAILABLE, "%s", c->why.text) : drill_client_read_back(c, e);
    drill_client_free(c, step);
    return rc;
}

/* -1: no attempt that began after settled_ms has passed. */
static int64_t wait_find(const struct drill_client *c, int64_t settled_ms)
{
    int64_t longest_ms = -1, served_ms = INT64_MAX;
    for (const struct attempt *a = c->attempts + c->n; a-- > c->attempts;) {
        if (a->passed_ms && a->passed_ms < served_ms && (longest_ms >= 0 || a->began_ms >= settled_ms))
            served_ms = a->passed_ms;
        if (served_ms != INT64_MAX && served_ms - a->began_ms > longest_ms)
            longest_ms = served_ms - a->began_ms;
    }
    return longest_ms;
}

/* A node that stands still accepts connections, so attempts take turns with the addresses, as clients do after a refusal. */
int drill_client_measure(struct drill_client *c, int64_t settled_ms, int64_t until_ms, int64_t *wait_ms_r,
                         struct err_detail *e)
{
    int64_t next_ms = 0;
    while ((*wait_ms_r = wait_find(c, settled_ms)) < 0 && clock_steady_ms() < until_ms &&
           !background_is_stopping(c->job)) {
        if (clock_steady_ms() >= next_ms) {
            next_ms = clock_steady_ms() + ATTEMPT_EVERY_MS;
            c->model.first_address = c->n;
            attempt_start(c, PROBE_SUBMISSION);
        }
        attempts_poll(c);
    }
    attempts_abort(c);
    for (const struct attempt *a = c->attempts; a < c->attempts + c->n; a++)
        if (a->passed_ms)
            c->model.first_address = a->client.first_address;
    return *wait_ms_r < 0 ? err_set(e, ERR_UNAVAILABLE, "%s", c->why.text) : 0;
}

int drill_client_read_back(struct drill_client *c, struct err_detail *e)
{
    const int64_t until_ms = clock_steady_ms() + READ_BACK_MS;
    for (struct attempt *a = c->attempts; a < c->attempts + c->n; a++)
        a->message = a->message == READ ? ACKNOWLEDGED : a->message;
    for (struct attempt *a = c->attempts; a < c->attempts + c->n;) {
        const unsigned failures = c->failures;
        if (a->message == ACKNOWLEDGED) {
            a->client.first_address = c->model.first_address;
            a->client.connect_timeout_ms = CONNECT_URGENT_MS;
            a->check = probe_check_start(&a->client, PROBE_IMAP, true);
            while (attempts_poll(c) && !background_is_stopping(c->job))
                continue;
            attempts_abort(c);
        }
        if (c->failures == failures || a->message == LOST) {
            a++;
        } else if (clock_steady_ms() < until_ms && !background_is_stopping(c->job)) {
            c->model.first_address++;
            usleep(ATTEMPT_EVERY_MS * 1000);
        } else {
            return err_set(e, ERR_UNAVAILABLE, "the messages cannot be read back: %s", c->why.text);
        }
    }
    return messages_count(c, LOST) ? err_set(e, ERR_CORRUPT, "acknowledged mail is lost") : 0;
}
