/* QUESTION_ALERTS is empty, or announces a packed ledger. The answer to an empty one is the node's packed ledger, with "node",
 * "rank" (enum rank), "probe", "busy", "not_ready", "not_read_ready" and perhaps "absence" (alert_outage.h).
 * DIR/node/alerts has the packed ledger too. */
#include "node/operations/monitor/alerts.h"

#include "base/clock.h"
#include "base/json.h"
#include "base/log.h"
#include "node/identity/auth/admission.h"
#include "node/core/backup/age.h"
#include "node/core/crash/report.h"
#include "node/operations/monitor/alert_format.h"
#include "node/operations/monitor/alert_outage.h"
#include "node/operations/monitor/alert_problems.h"
#include "replication/condition.h"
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
    struct alerts_node node;
    char not_ready[200], not_read_ready[200]; /* copies of its texts */
    struct alert_ledger ledger;
    struct alert_outbox outbox;
    json_t *conditions;
    struct alert_observation seen; /* in the last round */
    bool in_round, decides, is_off, any_probe_passes;
    int64_t round_ms, observed_ms; /* steady: when the last round began and ended */
    struct replication_status status;
    struct conditions found; /* of `status` */
    struct question question;
    struct {
        struct compute_job job;
        struct buf text; /* empty: no job is running */
        int64_t next_ms;
    } save;
    char unserved[ALERT_UNSERVED_SIZE]; /* the problem's text; "": some node serves */
    int64_t served_ms;                  /* steady: when one last did */
    struct {
        struct compute_job job;
        struct alert_alive record; /* the job's, while it runs */
        bool is_writing;
        int64_t stopped_ms;
    } alive;
    struct {
        struct alert_alive last; /* all zero: there was none, or it has been judged */
        int64_t silenced_until_ms;
        int64_t started_ms, back_ms; /* steady */
    } absence;
};

/* ---- the ledger on disk and between nodes ---- */

static void ledger_write(const struct alerts *a, json_t *more, struct buf *out)
{
    json_t *packed = alert_ledger_pack(&a->ledger);
    json_object_update_new(packed, more);
    json_append(out, packed, JSON_COMPACT);
    json_decref(packed);
}

/* Returns what it has parsed, or NULL. */
static json_t *ledger_merge(struct alerts *a, struct slice text)
{
    json_t *packed = text.n > 0 ? json_loadb((const char *)text.p, text.n, 0, NULL) : NULL;
    alert_ledger_merge(&a->ledger, packed);
    return packed;
}

static void ledger_load(struct alerts *a)
{
    char path[PATH_MAX];
    snprintf(path, sizeof path, "%s/node/%s", a->config->data, file_name);
    json_t *packed = json_load_file(path, 0, NULL); /* if it is damaged, the other nodes have a copy */
    alert_ledger_merge(&a->ledger, packed);
    a->ledger.unsaved = false;
    json_decref(packed);
}

static void save_work(struct compute_job *job)
{
    struct alerts *a = container_of(job, struct alerts, save.job);
    struct err_detail e = {""};
    bool failed = node_file_replace(a->config->data, file_name, buf_slice(&a->save.text), &e) != 0;
    a->save.next_ms = failed ? clock_steady_ms() + SAVE_RETRY_MS : 0;
    if (failed)
        log_event(LOG_WARN, "alert state not saved", LOG_S("why", e.text));
}

static void save_done(struct task *t)
{
    struct alerts *a = container_of(t, struct alerts, save.job.task);
    a->ledger.unsaved |= a->save.next_ms != 0;
    buf_clear(&a->save.text);
}

/* Nothing waits for the disk, which may be what the alert is about. */
static void ledger_flush(struct alerts *a)
{
    if (a->ledger.unannounced) {
        struct buf text = {0};
        a->ledger.unannounced = false;
        ledger_write(a, NULL, &text);
        if (buf_len(&text) <= QUESTION_ANSWER_MAX)
            questions_announce(a->questions, QUESTION_ALERTS, buf_slice(&text));
        buf_close(&text);
    }
    if (a->ledger.unsaved && buf_len(&a->save.text) == 0 && clock_steady_ms() >= a->save.next_ms) {
        a->ledger.unsaved = false;
        ledger_write(a, NULL, &a->save.text);
        a->save.job =
            (struct compute_job){.task.run = save_done, .home = questions_home(a->questions), .work = save_work};
        compute_submit(a->services->compute, &a->save.job);
    }
}

static void outbox_changed(struct alert_outbox *o)
{
    ledger_flush(container_of(o, struct alerts, outbox));
}

/* A node without a quorum may just have started, with an old ledger and no links yet, so it waits before it acts. */
static enum rank own_rank(const struct alerts *a)
{
    struct replication_now now;
    replication_now(a->services->replication, &now);
    if (a->node.stopping || now.refused || now.syncing || a->observed_ms == 0)
        return RANK_NONE;
    if (now.writable)
        return now.is_leader ? RANK_LEADER : RANK_QUORUM;
    bool lasts = alert_condition_level_ms(a->conditions, ALERT_NO_QUORUM) >= a->seen.delay_ms / 2;
    return lasts && !a->node.probe_passes ? RANK_CUT_OFF : RANK_NONE;
}

/* ---- this node's absences ---- */

static void absence_load(struct alerts *a)
{
    struct store_position position;
    const json_t *silence = alert_ledger_get(&a->ledger, "silence", NULL);
    a->absence.last = alert_alive_read(a->config->data);
    a->absence.started_ms = a->served_ms = clock_steady_ms();
    a->absence.silenced_until_ms = json_get_bool(silence, "all") ? json_get_int(silence, "until_ms") : 0;
    store_position(a->services->store, &position);
    if (a->absence.last.clock_ms && a->absence.last.clock_ms < position.time_ms) /* the file is out of date */
        a->absence.last.clock_ms = position.time_ms;
}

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

static void alive_work(struct compute_job *job)
{
    const struct alerts *a = container_of(job, struct alerts, alive.job);
    alert_alive_write(a->config->data, a->alive.record);
}

static void alive_done(struct task *t)
{
    container_of(t, struct alerts, alive.job.task)->alive.is_writing = false;
}

/* A node that is too briefly up to send an alert stays absent, so that a crash loop is one outage. */
static void alive_note(struct alerts *a)
{
    if (a->alive.is_writing || own_rank(a) == RANK_NONE)
        return;
    a->alive.is_writing = true;
    a->alive.record.clock_ms = a->seen.clock_ms;
    a->alive.job =
        (struct compute_job){.task.run = alive_done, .home = questions_home(a->questions), .work = alive_work};
    compute_submit(a->services->compute, &a->alive.job);
}

/* An absence is judged once. Later, the node that ran meanwhile may be the one that is away. */
static void outage_judge(struct alerts *a, json_t *const *answers, unsigned n)
{
    if (!a->absence.last.clock_ms || !a->seen.quorum)
        return;
    for (const struct member_status *m = a->status.members; m < a->status.members + a->status.n; m++)
        if (m->name[0] && m->role >= 0 && !alert_member_is_away(m) && !json_object_get(a->seen.answers, m->name))
            return;
    json_t *heard[REPLICATION_MEMBERS_MAX], *crashes = crash_report(a->services->store);
    unsigned heard_n = 0;
    for (unsigned i = 0; i < n; i++)
        if (answers[i])
            heard[heard_n++] = answers[i];
    json_t *record = alert_outage_find(heard, heard_n, crashes, &a->ledger, &a->seen);
    if (!record)
        a->absence.last = (struct alert_alive){0};
    else if (a->decides)
        alert_ledger_put(&a->ledger, "incident", json_get_text(record, "group"), json_incref(record));
    json_decref(record);
    json_decref(crashes);
}

/* ---- a round ---- */

static void asked(void *arg, struct asked *question)
{
    struct alerts *a = arg;
    struct buf answer = {0};
    json_decref(ledger_merge(a, slice_make(question->bytes, question->n)));
    if (!a->outbox.closed)
        ledger_flush(a);
    if (question->n == 0 && !a->outbox.closed)
        ledger_write(a,
                     json_pack("{s:b, s:s, s:i, s:O, s:o, s:o, s:o*}", "probe", a->node.probe_passes, "node",
                               a->config->name, "rank", (int)own_rank(a), "busy", a->outbox.busy, "not_ready",
                               alert_line(a->not_ready), "not_read_ready", alert_line(a->not_read_ready), "absence",
                               absence_json(a)),
                     &answer);
    asked_answer(&question, buf_slice(&answer));
    buf_close(&answer);
}

static void settings_read(struct alerts *a)
{
    struct store_view *v;
    struct replication_now now;
    replication_now(a->services->replication, &now);
    snprintf(a->outbox.cluster, sizeof a->outbox.cluster, "%016llx", (unsigned long long)now.cluster_id);
    if (store_view_open(a->services->store, &v) != 0)
        return;
    a->seen.delay_ms = (int64_t)setting_number(v, SETTING_ALERT_DELAY_S, SECONDS_MAX) * 1000;
    a->seen.drain_ms = (int64_t)setting_number(v, SETTING_ALERT_DRAIN_S, SECONDS_MAX) * 1000;
    a->seen.no_backup_ms = (int64_t)setting_number(v, SETTING_ALERT_NO_BACKUP_S, SECONDS_MAX) * 1000;
    struct slice renewed;
    if (store_setting_get(v, SLICE_LITERAL(SETTING_RENEWED), &renewed) == 0)
        (void)snprintf(a->seen.id_suffix, sizeof a->seen.id_suffix, "-%.*s", (int)renewed.n, (const char *)renewed.p);
    a->is_off = setting_equals(v, SETTING_ALERT_TO, "none");
    alert_channels_read(&a->outbox.channels, a->services->replication, v, a->config->hostname);
    store_view_close(&v);
    json_object_clear(a->seen.channels);
    for (unsigned i = 0; i < a->outbox.channels.n; i++)
        json_object_set_new(a->seen.channels, a->outbox.channels.list[i].id, json_true());
}

static int64_t period_ms(const struct alerts *a)
{
    return alert_round_ms(a->seen.delay_ms);
}

static bool lacks_backup(const struct alerts *a)
{
    return a->seen.no_backup_ms > 0 && backup_is_missing(a->services);
}

static void observe(struct alerts *a, json_t *const *answers, unsigned n)
{
    struct alert_problems p = {.status = &a->status, .ledger = &a->ledger, .observation = &a->seen};
    int64_t now = clock_steady_ms(), most = period_ms(a) + ANSWER_MS; /* a frozen process has observed nothing */
    a->seen.elapsed_ms = now - a->observed_ms < most ? now - a->observed_ms : most;
    a->observed_ms = now;
    a->seen.clock_ms = replication_clock_ms(a->services->replication);
    json_object_clear(a->seen.problems);
    json_object_clear(a->seen.away);
    json_object_clear(a->seen.answers);
    for (unsigned i = 0; i < n; i++) {
        p.probe_passes |= json_get_bool(answers[i], "probe");
        json_object_set(a->seen.answers, json_get_text(answers[i], "node"), answers[i]);
    }
    a->any_probe_passes = p.probe_passes;
    alert_problems_begin(&p);
    problems_find(&a->status, a->services);
    CONDITIONS_EACH(c, &a->found)
        alert_problems_add(&p, c);
    if (lacks_backup(a))
        alert_problems_add_no_backup(&p);
    if (!alert_no_node_serves(&p, a->unserved)) {
        a->unserved[0] = 0;
        a->served_ms = now;
    }
    alert_conditions_advance(a->conditions, &a->ledger, &a->seen);
}

bool alerts_probe_passes(const struct alerts *a)
{
    return a->any_probe_passes;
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
        alert_incidents_decide(a->conditions, &a->ledger, &a->seen);
    if (turn.node_n > 0 && a->decides == decided)
        alert_outbox_run(&a->outbox, &turn);
    json_decref(turn.busy);
}

static void answers_got(struct task *t)
{
    struct alerts *a = container_of(t, struct alerts, question.task);
    json_t *answers[REPLICATION_MEMBERS_MAX] = {0};
    unsigned n = a->question.answer_n;
    if (a->outbox.closed)
        return;
    for (unsigned i = 0; i < n; i++)
        answers[i] = ledger_merge(a, buf_slice(&a->question.answers[i].bytes));
    question_close(&a->question);
    settings_read(a);
    observe(a, answers, n);
    if (a->observed_ms - a->round_ms < ALERT_ROUND_MAX_MS) { /* else the process was frozen, and the answers are old */
        act(a, answers, n);
        outage_judge(a, answers, n);
    }
    alive_note(a);
    ledger_flush(a);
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
    for (unsigned i = 0; i < a->status.n; i++)
        if (alert_member_is_away(&a->status.members[i]))
            q->without[q->without_n++] = a->status.members[i].id;
    questions_ask(a->questions, q);
}

static void channel_problem_add(const struct alerts *a, struct conditions *found)
{
    for (unsigned i = 0; a->decides && i < a->outbox.channels.n; i++) {
        const struct alert_channel *c = &a->outbox.channels.list[i];
        if (alert_outbox_error(&a->outbox, c)) {
            condition_add(found, CONDITION_ALERT_CHANNEL_FAILING, "alerts do not reach %s: see mailctl alert list",
                          c->kind >= ALERT_JSON ? c->name : "a mail address");
            return;
        }
    }
}

void alerts_tick(struct alerts *a, const struct alerts_node *node, struct conditions *found)
{
    struct replication_now now;
    replication_now(a->services->replication, &now);
    if (now.writable && !a->absence.back_ms)
        a->absence.back_ms = clock_steady_ms();
    a->node = *node;
    (void)snprintf(a->not_ready, sizeof a->not_ready, "%s", node->not_ready ? node->not_ready : "");
    (void)snprintf(a->not_read_ready, sizeof a->not_read_ready, "%s", node->not_read_ready ? node->not_read_ready : "");
    if (!node->stopping && node->drained != json_get_bool(alert_ledger_get(&a->ledger, "drain", a->config->name), "on"))
        alert_ledger_put(&a->ledger, "drain", a->config->name, json_pack("{s:b}", "on", node->drained));
    ledger_flush(a);
    channel_problem_add(a, found);
    if (a->decides && node->not_ready && a->observed_ms - a->served_ms >= a->seen.delay_ms)
        condition_add(found, CONDITION_NO_NODE_SERVES, "%s", a->unserved);
    if (a->in_round || node->stopping || clock_steady_ms() - a->round_ms < period_ms(a))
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
    json_t *n = alert_notification(incident, json_get_int(incident, "rev"), "", ""), *unsent = json_array();
    for (unsigned i = 0; i < a->outbox.channels.n; i++)
        if (alert_incident_owed(&a->ledger, incident, a->outbox.channels.list[i].id))
            json_array_append_new(unsent, alert_line(a->outbox.channels.list[i].name));
    json_t *row = json_pack("{s:s, s:s, s:s, s:s, s:I, s:O?, s:o}", "id", json_get_text(n, "id"), "state",
                            json_get_text(n, "status"), "severity", json_get_text(n, "severity"), "title",
                            json_get_text(n, "title"), "since_ms", json_get_int(incident, "since_ms"), "ended_ms",
                            json_object_get(incident, "ended_ms"), "unsent", unsent);
    json_decref(n);
    return row;
}

/* NULL if the problem is part of an alert. */
static json_t *waiting_row(const struct alerts *a, const char *key, const json_t *problem)
{
    const json_t *incident = alert_ledger_get(&a->ledger, "incident", json_get_text(problem, "group"));
    const char *state = json_get_bool(problem, "planned") ? "maintenance" : "pending";
    if (alert_incident_is_open(incident) && json_object_get(json_object_get(incident, "problems"), key))
        return NULL;
    return json_pack("{s:n, s:s, s:s, s:s, s:I, s:n, s:[]}", "id", "state",
                     alert_is_silenced(&a->ledger, problem, a->seen.clock_ms) ? "silenced" : state, "severity",
                     json_get_bool(problem, "grave") ? "page" : "ticket", "title", json_get_text(problem, "title"),
                     "since_ms", a->seen.clock_ms - json_get_int(json_object_get(a->conditions, key), "age_ms"),
                     "ended_ms", "unsent");
}

json_t *alerts_report(struct alerts *a)
{
    json_t *incidents = alert_ledger_list(&a->ledger, "incident"), *rows = json_array(), *channels = json_array(), *one;
    const json_t *silence = alert_silence(&a->ledger, replication_clock_ms(a->services->replication));
    const char *key;
    settings_read(a);
    json_object_foreach(a->seen.problems, key, one)
    {
        if (strcmp(key, ALERT_NO_BACKUP) != 0) /* until it is due, it is only a notice */
            json_array_append_new(rows, waiting_row(a, key, one));
    }
    json_object_foreach(incidents, key, one)
    {
        json_array_insert_new(rows, alert_incident_is_open(one) ? 0 : json_array_size(rows), incident_row(a, one));
    }
    for (unsigned i = 0; i < a->outbox.channels.n; i++) {
        const struct alert_channel *c = &a->outbox.channels.list[i];
        json_array_append_new(channels,
                              json_pack("{s:o, s:s, s:s?, s:s?}", "name", alert_line(c->name), "kind",
                                        alert_channel_kind_name(c->kind), "error", alert_outbox_error(&a->outbox, c),
                                        "test_error", alert_outbox_test_error(&a->outbox, c->id)));
    }
    json_decref(incidents);
    return json_pack("{s:o, s:o, s:O?, s:b}", "alerts", rows, "channels", channels, "silenced_until_ms",
                     json_object_get(silence, "until_ms"), "silenced_all", json_get_bool(silence, "all"));
}

int64_t alerts_silence(struct alerts *a, int64_t duration_ms, bool all)
{
    json_int_t now = replication_clock_ms(a->services->replication), until = duration_ms ? now + duration_ms : 0;
    alert_ledger_put(&a->ledger, "silence", NULL,
                     json_pack("{s:I, s:I, s:b}", "from_ms", now, "until_ms", until, "all", all));
    ledger_flush(a);
    return until;
}

static json_t *channels_notice(const struct alerts *a)
{
    const struct alert_outbox *o = &a->outbox;
    if (a->is_off)
        return NULL;
    for (unsigned i = 0; i < o->channels.n; i++)
        if (o->channels.list[i].kind != ALERT_MAILBOX)
            return NULL;
    return json_pack("{s:s, s:[], s:s+}", "code", "no-outside-alerts", "nodes", "text",
                     o->channels.n ? "alerts go only to local mailboxes, which an outage takes down too. "
                                   : "nobody gets alerts. ",
                     "Name an outside address with mailctl settings set alert.to ADDRESS, or set alert.webhooks");
}

static json_t *backup_notice(const struct alerts *a)
{
    if (!lacks_backup(a))
        return NULL;
    return json_pack("{s:s, s:[], s:s}", "code", ALERT_NO_BACKUP, "nodes", "text",
                     "the cluster has mail, but no backup. Run mailctl backup set, or back up to a directory. "
                     "If it is backed up by other means, run mailctl settings set alert.no_backup_s 0");
}

json_t *alerts_notices(struct alerts *a)
{
    return alerts_outbox(a) ? json_pack("[o*, o*]", channels_notice(a), backup_notice(a)) : json_array();
}

/* ---- life ---- */

struct alerts *alerts_new(struct services *s, struct loop *loop, const struct config *c, struct questions *q,
                          struct metrics *m)
{
    struct alerts *a = mem_alloc(sizeof *a);
    *a = (struct alerts){.services = s,
                         .config = c,
                         .questions = q,
                         .ledger.records = json_object(),
                         .outbox = {.ledger = &a->ledger, .changed = outbox_changed},
                         .conditions = json_object(),
                         .seen = {.problems = json_object(),
                                  .away = json_object(),
                                  .answers = json_object(),
                                  .channels = json_object(),
                                  .delay_ms = (int64_t)setting_default_number(SETTING_ALERT_DELAY_S) * 1000,
                                  .drain_ms = (int64_t)setting_default_number(SETTING_ALERT_DRAIN_S) * 1000,
                                  .node = c->name}};
    alert_sender_init(&a->outbox.sender, s, loop, c);
    alert_outbox_init(&a->outbox, m);
    ledger_load(a);
    absence_load(a);
    questions_answerer_set(q, QUESTION_ALERTS, asked, a);
    return a;
}

void alerts_stop(struct alerts *a)
{
    if (a->alive.record.clock_ms)
        a->alive.stopped_ms = replication_clock_ms(a->services->replication);
    alert_outbox_close(&a->outbox);
}

void alerts_free(struct alerts **ap)
{
    struct alerts *a = *ap;
    *ap = NULL;
    if (!a)
        return;
    if (a->ledger.unsaved || buf_len(&a->save.text) > 0) { /* the last job may not have come home */
        buf_clear(&a->save.text);
        ledger_write(a, NULL, &a->save.text);
        save_work(&a->save.job);
    }
    if (a->alive.stopped_ms)
        alert_alive_write(a->config->data, (struct alert_alive){a->alive.stopped_ms, true});
    question_close(&a->question);
    buf_close(&a->save.text);
    json_decref(a->ledger.records);
    json_decref(a->conditions);
    conditions_close(&a->found);
    json_decref(a->seen.problems);
    json_decref(a->seen.away);
    json_decref(a->seen.answers);
    json_decref(a->seen.channels);
    mem_free(a);
}
