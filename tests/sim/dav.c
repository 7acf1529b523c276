#include "tests/sim/dav.h"

#include "store/meetings.h"
#include "store/schedule.h"

enum { NAMES = 26, PAGE = 3, JOB_STEPS = 3, RECORD = NAMES - 1 /* this name is a meeting's record */ };
static const char letters[] = "abcdefghijklmnopqrstuvwxyz"; /* names, UIDs and contents */

/* The default calendar of each account. */
static struct calendar {
    uint64_t head, version, record; /* the versions of the account, the calendar and the record */
    struct entry {
        uint64_t version; /* 0: there is none */
        uint32_t size;
        uint8_t uid;
    } items[NAMES];
    uint32_t levels[MODEL_ACCOUNTS];
    struct follower {
        char token[DAV_TOKEN_SIZE];
        uint64_t versions[NAMES];
        unsigned room;
    } follower;
    char first_token[DAV_TOKEN_SIZE];
} calendars[MODEL_ACCOUNTS];

static struct job {
    uint64_t id; /* 0: finished */
    uint32_t progress;
} * jobs;
static size_t job_n;

static size_t place_of(uint64_t account)
{
    return (size_t)(model_account(account) - model.accounts);
}

/* The first from that id on. */
static struct job *job_find(uint64_t id)
{
    for (size_t i = 0; i < job_n; i++)
        if (jobs[i].id >= id)
            return &jobs[i];
    return NULL;
}

/* ---- sessions ---- */

static void change_draw(struct arena *a, Merlion__DavWrite *w, size_t at)
{
    uint64_t name = sim_below(NAMES);
    struct dav_item item = {model.accounts[at].id, DAV_ID_CALENDAR, .name = slice_make(&letters[name], 1)};
    Merlion__DavChange *c;
    item.uid = slice_make(&letters[sim_below(NAMES)], 1);
    if (model.account_n > 1 && sim_chance(100000)) {
        c = dav_change_add(a, w, DAV_ACTION(GRANT), item.account, item.collection, item.name);
        c->grantee = model.accounts[(at + 1) % model.account_n].id;
        c->level = (uint32_t)sim_below(DAV_LEVEL_OWNER);
    } else if (calendars[at].items[name].version && sim_chance(800000)) {
        c = dav_change_add(a, w, DAV_ACTION(DELETE), item.account, item.collection, item.name);
    } else {
        item.collection = name == RECORD ? DAV_ID_HOME : DAV_ID_CALENDAR;
        item.uid.n = name != RECORD;
        c = dav_change_put(a, w, &item, slice_make(letters, sim_between(1, NAMES)));
        c->by_server = name == RECORD;
    }
    c->check = sim_chance(500000);
    c->if_version = c->by_server ? calendars[at].record : calendars[at].items[name].version;
    c->check_collection = sim_chance(200000) && !c->by_server;
    c->if_collection = calendars[at].version;
    c->optional = sim_chance(500000);
}

void client_dav(struct client *c)
{
    if (sim_chance(30000)) {
        client_user_change(c);
        return;
    }
    struct arena a = {0};
    Merlion__ScheduleStep step = MERLION__SCHEDULE_STEP__INIT;
    Merlion__Command *command = dav_command_new(&a, sim_chance(200000) ? model.accounts[0].id : 0);
    const struct job *job = job_find(1);
    for (size_t i = 0; i < model.account_n; i++)
        if (sim_chance(600000))
            change_draw(&a, command->dav_write, i);
    if (job) {
        step.job = job->id;
        step.if_progress = job->progress;
        step.progress = job->progress + 1;
        step.finish = step.progress == JOB_STEPS;
    } else {
        step.add = (ProtobufCBinaryData){1, (uint8_t *)"j"};
    }
    command->schedule = sim_chance(300000) ? &step : NULL;
    client_propose(c, command, NULL);
    arena_close(&a);
}

/* ---- the model ---- */

uint64_t model_dav_bytes(const struct model_account *a)
{
    uint64_t bytes = 0;
    for (size_t i = 0; plan.dav && i < NAMES; i++)
        bytes += calendars[place_of(a->id)].items[i].size;
    return bytes;
}

static bool is_entitled(const Merlion__DavChange *c, uint64_t actor)
{
    if (actor == 0 || model_account(actor)->locked)
        return actor == 0;
    if (actor == c->account)
        return true;
    if (c->action == DAV_ACTION(GRANT))
        return c->grantee == actor && c->level == DAV_LEVEL_NONE;
    return calendars[place_of(c->account)].levels[place_of(actor)] == DAV_LEVEL_WRITE;
}

static int change_status(const Merlion__DavChange *c, uint64_t actor)
{
    const struct model_account *a = model_account(c->account);
    const struct calendar *calendar = &calendars[place_of(c->account)];
    const struct entry *old = &calendar->items[c->name[0] - 'a'];
    if (c->collection == DAV_ID_HOME && c->check && c->if_version != calendar->record)
        return ERR_CONFLICT;
    if (c->collection == DAV_ID_HOME)
        return check_format() < STORE_FORMAT_MEETINGS ? ERR_INVALID : 0;
    if (!is_entitled(c, actor))
        return ERR_DENIED;
    if ((c->check && c->if_version != old->version) || (c->check_collection && c->if_collection != calendar->version))
        return ERR_CONFLICT;
    if (c->action != DAV_ACTION(PUT))
        return c->action == DAV_ACTION(DELETE) && !old->version ? ERR_NOTFOUND : 0;
    for (const struct entry *e = calendar->items; e < calendar->items + NAMES; e++)
        if (e != old && e->uid == c->item->uid.data[0])
            return ERR_EXISTS;
    return a->quota && c->item->size > old->size && model_used(a) + c->item->size - old->size > a->quota ? ERR_QUOTA
                                                                                                         : 0;
}

static void change_apply(const Merlion__DavChange *c)
{
    struct calendar *calendar = &calendars[place_of(c->account)];
    if (c->collection == DAV_ID_HOME) {
        calendar->record = ++calendar->head;
        return;
    }
    calendar->version = ++calendar->head;
    if (c->action == DAV_ACTION(GRANT))
        calendar->levels[place_of(c->grantee)] = c->level;
    else
        calendar->items[c->name[0] - 'a'] =
            c->item ? (struct entry){calendar->version, c->item->size, c->item->uid.data[0]} : (struct entry){0};
}

static int command_status(const Merlion__Command *c)
{
    if (check_format() < STORE_FORMAT_DAV)
        return ERR_VERSION;
    if (c->schedule && c->schedule->job) {
        const struct job *job = job_find(c->schedule->job);
        if (!job || job->id != c->schedule->job || job->progress != c->schedule->if_progress)
            return ERR_CONFLICT;
    }
    for (size_t i = 0; i < c->dav_write->n_changes; i++) {
        int status = change_status(c->dav_write->changes[i], c->actor);
        if (status && !(c->dav_write->changes[i]->optional && (status == ERR_NOTFOUND || status == ERR_QUOTA)))
            return status;
    }
    return 0;
}

void model_dav_write(const struct run *run)
{
    const Merlion__ScheduleStep *step = run->c->schedule;
    model_expect(run, command_status(run->c), "a calendar change");
    if (run->r->status)
        return;
    for (size_t i = 0; i < run->c->dav_write->n_changes; i++)
        if (change_status(run->c->dav_write->changes[i], run->c->actor) == 0)
            change_apply(run->c->dav_write->changes[i]);
    if (step && step->job) {
        *job_find(step->job) = (struct job){step->finish ? 0 : step->job, step->progress};
    } else if (step) {
        jobs = mem_realloc(jobs, (job_n + 1) * sizeof *jobs);
        jobs[job_n++] = (struct job){run->modseq, 0};
    }
}

/* ---- replicas ---- */

static bool change_take(void *arg, struct slice name, const struct dav_item *item)
{
    struct follower *f = arg;
    if (f->room-- == 0)
        return false;
    f->versions[name.p[0] - 'a'] = item ? item->version : 0;
    return true;
}

static void follow(struct store_view *v, const struct dav_collection *c, struct follower *f)
{
    for (int rc = 1; rc;) {
        f->room = PAGE;
        rc = store_dav_changes(v, c, slice_str(f->token), change_take, f, f->token);
        if (rc < 0 && c->floor == 0)
            sim_fail(&sim_counts.other, "the sync token %s is refused, though no deletion is forgotten", f->token);
        if (rc < 0)
            *f = (struct follower){0};
    }
}

void check_dav_same(struct store_view *v)
{
    struct dav_collection c;
    struct dav_item record;
    struct store_schedule_job have = {0};
    check_user_changes_same(v);
    for (size_t i = 0; i < model.account_n; i++) {
        struct calendar *want = &calendars[i];
        store_dav_collection_get(v, model.accounts[i].id, DAV_ID_CALENDAR, &c);
        if (!want->first_token[0])
            store_dav_token(v, &c, want->first_token);
        follow(v, &c, &want->follower);
        store_dav_collection_get(v, model.accounts[i].id, DAV_ID_HOME, &c);
        if ((store_dav_item_find(v, &c, slice_make(&letters[RECORD], 1), &record) ? 0 : record.version) != want->record)
            sim_fail(&sim_counts.lost, "the record of a meeting is not that of the log");
        for (size_t k = 0; k < NAMES; k++)
            if (want->follower.versions[k] != want->items[k].version)
                sim_fail(&sim_counts.lost, "a client that follows sync tokens has the wrong item %c", letters[k]);
    }
    for (uint64_t from = 1;; from = have.id + 1) {
        const struct job *want = job_find(from);
        bool has = store_schedule_job_next(v, from, &have) == 0;
        if (!has && !want)
            return;
        if (!has || !want || want->id != have.id || want->progress != have.progress)
            sim_fail(&sim_counts.lost, "the scheduling jobs are not those of the log");
    }
}

void check_dav_restored(struct store_view *v)
{
    struct dav_collection c;
    for (size_t i = 0; i < model.account_n; i++) {
        struct follower f = {0};
        struct slice token = slice_str(calendars[i].first_token);
        store_dav_collection_get(v, model.accounts[i].id, DAV_ID_CALENDAR, &c);
        if (token.n && store_dav_changes(v, &c, token, change_take, &f, f.token) != ERR_STALE)
            sim_fail(&sim_counts.uid_reuse, "a restored state accepts a sync token of the lost history");
    }
}
