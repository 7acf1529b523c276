/* QUESTION_ALERTS is empty, or announces a packed ledger. The answer to an empty one is the node's packed ledger, with what decides
 * who sends: "node", "rank" (enum rank), "busy", and perhaps "absence" (alert_problems.h). DIR/node/alerts has the packed ledger too. */
#include "node/operations/monitor/alerts.h"

#include "base/clock.h"
#include "base/json_string.h"
#include "base/log.h"
#include "base/numbers.h"
#include "node/core/crash/report.h"
#include "node/identity/auth/admission.h"
#include "node/operations/monitor/alert_problems.h"
#include "node/operations/monitor/alerts_0_8.h"
#include "replication/node_file.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

enum {
    ANSWER_MS = 1500,
    SAVE_RETRY_MS = 60000,
    SECONDS_MAX = 7 * 86400,
};
enum rank { RANK_NONE, RANK_CUT_OFF, RANK_QUORUM, RANK_LEADER };

static const char file_name[] = "alerts";

struct alerts {
    struct services *services;
    const struct config *config;
    struct questions *questions;
    struct alert_outbox outbox;
    struct alert_ledger *ledger; /* the outbox's */
    struct list levels;
    struct alert_observation seen; /* in the last round */
    bool in_round, decides, is_off, is_stopping;
    bool probe_passes;             /* so a majority exists, even if this node is cut off from it */
    int64_t round_ms, observed_ms; /* steady: when the last round began and ended */
    uint64_t applied;              /* when the settings were read */
    struct replication_status status;
    struct conditions found; /* of `status` */
    struct question question;
    json_t *health_0_8;
    struct alert_alive alive;
    struct {
        struct compute_job job;
        bool is_running;
        struct buf text; /* empty: the ledger is not to be saved */
        struct alert_alive alive;
        int64_t next_ms;
    } save;
    struct {
        struct alert_alive last; /* all zero: there was none, or it has been judged */
        int64_t silenced_until_ms;
        int64_t started_ms, back_ms; /* steady */
    } absence;
};

/* ---- the files, and the ledger between nodes ---- */

static json_t *ledger_merge(struct alerts *a, struct slice text)
{
    return alert_ledger_merge(a->ledger, json_parse(text, 0));
}

static void files_load(struct alerts *a)
{
    char path[PATH_MAX];
    struct store_position position;
    snprintf(path, sizeof path, "%s/node/%s", a->config->data, file_name);
    json_decref(
        alert_ledger_merge(a->ledger, json_load_file(path, 0, NULL))); /* if it is damaged, others have a copy */
    a->ledger->unsaved = false;
    const json_t *silence = alert_ledger_get(a->ledger, "silence");
    a->absence.last = alert_alive_read(a->config->data);
    a->absence.started_ms = clock_steady_ms();
    a->absence.silenced_until_ms = json_get_bool(silence, "all") ? json_get_int(silence, "until_ms") : 0;
    store_position(a->services->store, &position);
    if (a->absence.last.clock_ms && a->absence.last.clock_ms < position.time_ms) /* the file is out of date */
        a->absence.last.clock_ms = position.time_ms;
}

static void save_work(struct compute_job *job)
{
    struct alerts *a = container_of(job, struct alerts, save.job);
    struct err_detail e = {""};
    if (a->save.alive.clock_ms)
        alert_alive_write(a->config->data, a->save.alive);
    if (buf_len(&a->save.text) > 0 && node_file_replace(a->config->data, file_name, buf_slice(&a->save.text), &e) != 0)
        log_event(LOG_WARN, "alert state not saved", LOG_S("why", e.text));
    else
        buf_clear(&a->save.text);
}

static void save_done(struct task *t)
{
    struct alerts *a = container_of(t, struct alerts, save.job.task);
    if (buf_len(&a->save.text) > 0) {
        a->ledger->unsaved = true;
        a->save.next_ms = clock_steady_ms() + SAVE_RETRY_MS;
    }
    buf_clear(&a->save.text);
    a->save.is_running = false;
}

/* Nothing waits for the disk, which may be what the alert is about. */
static void flush(struct alert_outbox *o)
{
    struct alerts *a = container_of(o, struct alerts, outbox);
    if (a->ledger->unannounced) {
        AUTO_BUF text = {};
        a->ledger->unannounced = false;
        alert_ledger_write(a->ledger, NULL, &text);
        if (buf_len(&text) <= QUESTION_ANSWER_MAX)
            questions_announce(a->questions, QUESTION_ALERTS, buf_slice(&text));
    }
    const bool is_due = a->ledger->unsaved && clock_steady_ms() >= a->save.next_ms;
    if (a->save.is_running || (!is_due && a->save.alive.clock_ms == a->alive.clock_ms))
        return;
    if (is_due)
        alert_ledger_write(a->ledger, NULL, &a->save.text);
    a->ledger->unsaved &= !is_due;
    a->save.alive = a->alive;
    a->save.is_running = true;
    a->save.job = (struct compute_job){.task.run = save_done, .home = questions_home(a->questions), .work = save_work};
    compute_submit(a->services->compute, &a->save.job);
}

/* ---- this node's absences ---- */

static json_t *absence_json(const struct alerts *a)
{
    struct timespec up = {0};
    const json_int_t from_ms = a->absence.last.clock_ms, now_ms = replication_clock_ms(a->services->replication);
    const json_int_t offset_ms = now_ms - clock_steady_ms(), back_ms = a->absence.back_ms;
    if (from_ms == 0)
        return NULL;
    clock_gettime(CLOCK_BOOTTIME, &up);
    return json_pack("{s:I, s:I, s:I, s:I, s:b, s:b}", "from_ms", from_ms, "to_ms", a->absence.started_ms + offset_ms,
                     "back_ms", back_ms ? back_ms + offset_ms : 0, "silenced_until_ms",
                     (json_int_t)a->absence.silenced_until_ms, "stopped", a->absence.last.stopped, "rebooted",
                     now_ms - up.tv_sec * 1000 > from_ms);
}

/* An absence is judged once. Later, the node that ran meanwhile may be the one that is away. */
static void outage_judge(struct alerts *a, json_t *const *answers, unsigned n)
{
    if (!a->absence.last.clock_ms || !a->seen.quorum)
        return;
    for (const struct member_status *m = a->status.members; m < a->status.members + a->status.n; m++) {
        bool is_heard = !m->name[0] || m->role < 0 || !problems_member_answers(m);
        for (unsigned i = 0; i < n; i++)
            is_heard |= json_member_is(answers[i], "node", m->name);
        if (!is_heard)
            return;
    }
    json_auto_t *crashes = crash_report(a->services->store);
    json_auto_t *record = alert_outage_find(answers, n, crashes, a->ledger, &a->seen);
    if (!record)
        a->absence.last = (struct alert_alive){0};
    else if (a->decides)
        alert_ledger_put(a->ledger, json_incref(record), "incident/%s", json_get_text(record, "group"));
}

/* ---- a round ---- */

/* A node without a quorum may just have started, with an old ledger and no links yet, so it waits before it acts. */
static enum rank own_rank(const struct alerts *a)
{
    struct replication_now now;
    replication_now(a->services->replication, &now);
    if (a->is_stopping || now.refused || now.syncing || a->observed_ms == 0)
        return RANK_NONE;
    if (now.writable)
        return now.is_leader ? RANK_LEADER : RANK_QUORUM;
    const struct alert_level *loss = alert_level_get(&a->levels, condition_kinds[CONDITION_QUORUM_LOST].code);
    return loss->level_ms >= a->seen.delay_ms / 2 && !a->probe_passes ? RANK_CUT_OFF : RANK_NONE;
}

static void asked(void *arg, struct asked *question)
{
    struct alerts *a = arg;
    AUTO_BUF answer = {};
    json_decref(ledger_merge(a, slice_make(question->bytes, question->n)));
    if (!a->outbox.closed)
        flush(&a->outbox);
    if (question->n == 0 && !a->outbox.closed) {
        json_t *more = json_pack("{s:s, s:i, s:O, s:o*}", "node", a->config->name, "rank", (int)own_rank(a), "busy",
                                 a->outbox.busy, "absence", absence_json(a));
        json_object_update(more, a->health_0_8);
        alert_ledger_write(a->ledger, more, &answer);
    }
    asked_answer(&question, buf_slice(&answer));
}

static void settings_read(struct alerts *a)
{
    AUTO_VIEW v = nullptr;
    struct replication_now now;
    replication_now(a->services->replication, &now);
    snprintf(a->outbox.cluster, sizeof a->outbox.cluster, "%016llx", (unsigned long long)now.cluster_id);
    if (store_view_open(a->services->store, &v) != 0)
        return;
    a->applied = now.applied;
    a->seen.delay_ms = (int64_t)setting_number(v, SETTING_ALERT_DELAY_S, SECONDS_MAX) * 1000;
    a->seen.drain_ms = (int64_t)setting_number(v, SETTING_ALERT_DRAIN_S, SECONDS_MAX) * 1000;
    a->seen.no_backup_ms = (int64_t)setting_number(v, SETTING_ALERT_NO_BACKUP_S, SECONDS_MAX) * 1000;
    struct slice renewed;
    if (store_setting_get(v, SLICE_LITERAL(SETTING_RENEWED), &renewed) == 0)
        (void)snprintf(a->seen.id_suffix, sizeof a->seen.id_suffix, "-%.*s", (int)renewed.n, (const char *)renewed.p);
    a->is_off = setting_equals(v, SETTING_ALERT_TO, "none");
    alert_channels_read(&a->outbox.channels, a->services->replication, v, a->config->hostname);
}

static void observe(struct alerts *a, json_t *const *answers, unsigned n)
{
    const int64_t now = clock_steady_ms(), most = alert_round_ms(a->seen.delay_ms) + ANSWER_MS;
    a->seen.elapsed_ms = i64_min(now - a->observed_ms, most); /* a frozen process has observed nothing */
    a->observed_ms = now;
    a->seen.clock_ms = replication_clock_ms(a->services->replication);
    alerts_0_8_exchange(&a->status, answers, n, a->health_0_8);
    problems_find_unserved(&a->status, INT64_MAX); /* at once, as its level does the waiting */
    problems_find(&a->status, a->services);
    alert_problems_find(&a->seen, a->ledger);
    alert_levels_advance(&a->levels, a->ledger, &a->seen);
}

static int by_rank(const void *left, const void *right)
{
    const json_t *a = *(json_t *const *)left, *b = *(json_t *const *)right;
    if (json_get_int(a, "rank") != json_get_int(b, "rank"))
        return json_get_int(a, "rank") > json_get_int(b, "rank") ? -1 : 1;
    return strcmp(json_get_text(a, "node"), json_get_text(b, "node"));
}

/* A node takes over only in its second round as the first, so that one late answer does not make two nodes send. */
static void act(struct alerts *a, json_t **answers, unsigned n)
{
    struct alert_turn turn = {.busy = json_object(), .quorum = a->seen.quorum, .delay_ms = a->seen.delay_ms};
    bool decided = a->decides;
    qsort((void *)answers, n, sizeof(json_t *), by_rank);
    for (unsigned i = 0; i < n; i++) {
        enum rank least = json_get_int(answers[0], "rank") >= RANK_QUORUM ? RANK_QUORUM : RANK_CUT_OFF;
        json_object_update(turn.busy, json_object_get(answers[i], "busy"));
        if (json_get_int(answers[i], "rank") >= least)
            turn.nodes[turn.node_n++] = json_get_text(answers[i], "node");
    }
    a->decides = turn.node_n > 0 && strcmp(turn.nodes[0], a->config->name) == 0;
    if (a->decides && decided)
        alert_incidents_decide(&a->levels, a->ledger, &a->seen);
    for (unsigned i = 0; turn.node_n > 0 && a->decides == decided && i < a->outbox.channels.n; i++)
        alert_outbox_run(&a->outbox, &a->outbox.channels.list[i], &turn);
    json_decref(turn.busy);
}

static void answers_got(struct task *t)
{
    struct alerts *a = container_of(t, struct alerts, question.task);
    json_t *answers[REPLICATION_MEMBERS_MAX] = {0};
    unsigned n = 0;
    if (a->outbox.closed)
        return;
    for (unsigned i = 0; i < a->question.answer_n; i++)
        n += (answers[n] = ledger_merge(a, buf_slice(&a->question.answers[i].bytes))) != NULL;
    question_close(&a->question);
    settings_read(a);
    observe(a, answers, n);
    if (a->observed_ms - a->round_ms < ALERT_ROUND_MAX_MS) { /* else the process was frozen, and the answers are old */
        act(a, answers, n);
        outage_judge(a, answers, n);
    }
    /* A node that is too briefly up to send an alert stays absent, so that a crash loop is one outage. */
    if (own_rank(a) != RANK_NONE)
        a->alive.clock_ms = a->seen.clock_ms;
    flush(&a->outbox);
    for (unsigned i = 0; i < n; i++)
        json_decref(answers[i]);
    a->in_round = false;
}

static void status_got(struct task *t)
{
    struct alerts *a = container_of(t, struct alerts, status.task);
    struct question *q = &a->question;
    struct replication_now now;
    a->in_round = !a->outbox.closed && a->status.status == 0;
    if (!a->in_round)
        return;
    replication_now(a->services->replication, &now);
    a->seen.quorum = a->status.leader != 0 && now.writable;
    *q = (struct question){
        .task.run = answers_got, .home = a->status.home, .kind = QUESTION_ALERTS, .wait_ms = ANSWER_MS};
    for (const struct member_status *m = a->status.members; m < a->status.members + a->status.n; m++) {
        if (m->self)
            a->probe_passes = condition_set_has(&m->has, CONDITION_PROBE_PASSES);
        if (!problems_member_answers(m))
            q->without[q->without_n++] = m->id;
    }
    questions_ask(a->questions, q);
}

static void channels_judge(const struct alerts *a, bool is_leader, struct conditions *found)
{
    const struct alert_channels *all = &a->outbox.channels;
    const struct alert_channel *failing = NULL;
    bool has_outside = false;
    for (const struct alert_channel *c = all->list; c < all->list + all->n; c++) {
        has_outside |= c->kind != ALERT_MAILBOX;
        if (!failing && alert_outbox_error(&a->outbox, c))
            failing = c;
    }
    if (a->decides && failing)
        condition_add(found, CONDITION_ALERT_CHANNEL_FAILING, "alerts do not reach %s",
                      failing->kind >= ALERT_JSON ? failing->name : "a mail address");
    if (is_leader && !has_outside && !a->is_off)
        condition_add_for(found, CONDITION_NO_OUTSIDE_ALERTS, "cluster", "%s",
                          all->n ? "alerts go only to local mailboxes, which an outage takes down too"
                                 : "nobody gets alerts");
}

void alerts_tick(struct alerts *a, bool is_drained, bool is_stopping, struct conditions *found)
{
    struct replication_now now;
    replication_now(a->services->replication, &now);
    if (now.writable && !a->absence.back_ms)
        a->absence.back_ms = clock_steady_ms();
    a->is_stopping = is_stopping;
    if (!is_stopping && is_drained != json_get_bool(alert_ledger_get(a->ledger, "drain/%s", a->config->name), "on"))
        alert_ledger_put(a->ledger, json_pack("{s:b}", "on", is_drained), "drain/%s", a->config->name);
    flush(&a->outbox);
    if (is_stopping)
        return;
    if (now.is_leader && now.applied != a->applied) /* so that the notice follows the settings at once */
        settings_read(a);
    channels_judge(a, now.is_leader, found);
    if (a->in_round || clock_steady_ms() - a->round_ms < alert_round_ms(a->seen.delay_ms))
        return;
    a->in_round = true;
    a->round_ms = clock_steady_ms();
    a->status = (struct replication_status){
        .task.run = status_got, .home = questions_home(a->questions), .timeout_ms = ANSWER_MS, .conditions = &a->found};
    replication_status(a->services->replication, &a->status);
}

/* ---- for operations ---- */

struct alert_outbox *alerts_outbox(struct alerts *a)
{
    if (a->outbox.closed)
        return NULL;
    settings_read(a);
    return &a->outbox;
}

static json_t *incident_row(const struct alerts *a, const json_t *incident)
{
    json_auto_t *n = alert_notification(incident, json_get_int(incident, "rev"), "", "");
    json_t *unsent = json_array();
    for (unsigned i = 0; i < a->outbox.channels.n; i++)
        if (alert_incident_owed(a->ledger, incident, a->outbox.channels.list[i].id))
            json_array_append_new(unsent, alert_line(a->outbox.channels.list[i].name));
    return json_pack("{s:s, s:s, s:s, s:s, s:I, s:O?, s:o}", "id", json_get_text(n, "id"), "state",
                     json_get_text(n, "status"), "severity", json_get_text(n, "severity"), "title",
                     json_get_text(n, "title"), "since_ms", json_get_int(incident, "since_ms"), "ended_ms",
                     json_object_get(incident, "ended_ms"), "unsent", unsent);
}

/* NULL if the problem is part of an alert, or only a notice until it is due. */
static json_t *waiting_row(const struct alerts *a, const char *key, const json_t *problem)
{
    const json_t *incident = alert_ledger_get(a->ledger, "incident/%s", json_get_text(problem, "group"));
    const char *state = json_get_bool(problem, "planned") ? "maintenance" : "pending";
    if (json_object_get(alert_incident_problems(incident), key) ||
        condition_code_find(slice_str(key)) == CONDITION_NO_BACKUP)
        return NULL;
    return json_pack("{s:n, s:s, s:s, s:s, s:I, s:n, s:[]}", "id", "state",
                     alert_is_silenced(a->ledger, problem, a->seen.clock_ms) ? "silenced" : state, "severity",
                     json_get_bool(problem, "grave") ? "page" : "ticket", "title", json_get_text(problem, "title"),
                     "since_ms", a->seen.clock_ms - alert_level_get(&a->levels, key)->age_ms, "ended_ms", "unsent");
}

json_t *alerts_report(struct alerts *a)
{
    json_t *rows = json_array(), *channels = json_array();
    const json_t *silence = alert_silence(a->ledger, replication_clock_ms(a->services->replication));
    settings_read(a);
    JSON_EACH_MEMBER(key, one, a->seen.problems)
        json_array_append_new(rows, waiting_row(a, key, one));
    JSON_EACH_MEMBER(key, one, a->ledger->incidents)
        json_array_insert_new(rows, alert_incident_is_open(one) ? 0 : json_array_size(rows), incident_row(a, one));
    for (unsigned i = 0; i < a->outbox.channels.n; i++) {
        const struct alert_channel *c = &a->outbox.channels.list[i];
        json_array_append_new(channels,
                              json_pack("{s:o, s:s, s:s?, s:s?}", "name", alert_line(c->name), "kind",
                                        alert_channel_kinds[c->kind], "error", alert_outbox_error(&a->outbox, c),
                                        "test_error", alert_outbox_test_error(&a->outbox, c->id)));
    }
    return json_pack("{s:o, s:o, s:O?, s:b}", "alerts", rows, "channels", channels, "silenced_until_ms",
                     json_object_get(silence, "until_ms"), "silenced_all", json_get_bool(silence, "all"));
}

/* ---- life ---- */

struct alerts *alerts_new(struct services *s, struct loop *loop, const struct config *c, struct questions *q,
                          struct metrics *m)
{
    struct alerts *a = mem_alloc(sizeof *a);
    *a = (struct alerts){
        .services = s,
        .config = c,
        .questions = q,
        .outbox = {s, loop, c, .ledger = {.records = json_object(), .incidents = json_object()}, .changed = flush},
        .ledger = &a->outbox.ledger,
        .health_0_8 = json_object(),
        .seen = {.status = &a->status,
                 .problems = json_object(),
                 .channels = &a->outbox.channels,
                 .delay_ms = (int64_t)setting_default_number(SETTING_ALERT_DELAY_S) * 1000,
                 .drain_ms = (int64_t)setting_default_number(SETTING_ALERT_DRAIN_S) * 1000,
                 .node = c->name}};
    list_init(&a->levels);
    alert_outbox_init(&a->outbox, m);
    files_load(a);
    questions_answerer_set(q, QUESTION_ALERTS, asked, a);
    return a;
}

void alerts_stop(struct alerts *a)
{
    if (a->alive.clock_ms)
        a->alive = (struct alert_alive){replication_clock_ms(a->services->replication), .stopped = true};
    alert_outbox_close(&a->outbox);
}

void alerts_free(struct alerts **ap)
{
    struct alerts *a = PTR_TAKE(*ap);
    if (!a)
        return;
    if (a->ledger->unsaved || buf_len(&a->save.text) > 0) { /* the last job may not have come home */
        buf_clear(&a->save.text);
        alert_ledger_write(a->ledger, NULL, &a->save.text);
    }
    a->save.alive = a->alive;
    save_work(&a->save.job);
    question_close(&a->question);
    buf_close(&a->save.text);
    alert_levels_close(&a->levels);
    conditions_close(&a->found);
    json_decref(a->ledger->records);
    json_decref(a->ledger->incidents);
    json_decref(a->health_0_8);
    json_decref(a->seen.problems);
    mem_free(a);
}
