/* mailctl user list and user show. Main loop; a sorted list scans the users on the compute pool. */
#include "node/admin/apply.h"
#include "node/admin/mail.h"
#include "node/admin/sieve.h"
#include "node/auth/activity.h"
#include "node/auth/protocols.h"
#include "protocol/admin/display_name.h"
#include "store/domain_limits.h"

#include <stdio.h>
#include <stdlib.h>
#include <time.h>

enum {
    SORTED_MAX = 1000, /* rows of a sorted list: they fit into one answer */
    SCAN_STEP = 2000   /* users that one piece of the scan reads */
};

/* In seconds; 0: none is recorded. */
static uint64_t last_login_key(struct store_view *v, const struct store_account *a)
{
    struct activity activity;
    activity_get(v, a->id, &activity);
    return activity_last_login(&activity);
}

static json_t *user_json(struct store_view *v, const struct store_account *a)
{
    struct slice name;
    uint64_t last_login = last_login_key(v, a);
    (void)store_attribute_get(v, owner_account(a->id), SLICE_LITERAL(DISPLAY_NAME_ATTRIBUTE), &name);
    return json_pack("{s:o, s:o, s:o, s:s, s:o, s:o, s:o, s:o, s:o}", "address", admin_text(a->address), "id",
                     number(a->id), "name", admin_text(name), "state", apply_state_names[a->state], "messages",
                     number(a->messages), "used", number(a->used_bytes), "quota", number(a->quota_bytes), "created_ms",
                     json_integer(a->created_ms), "last_login_ms",
                     last_login ? number(last_login * 1000) : json_null());
}

/* ---- sorted: the users with the largest keys ---- */

static uint64_t size_key(struct store_view *v, const struct store_account *a)
{
    (void)v;
    return a->used_bytes;
}

/* One for each choice of --sort. */
static const struct order {
    const char *name;
    uint64_t (*key)(struct store_view *v, const struct store_account *a);
} orders[] = {
    {"size", size_key},
    {"last-login", last_login_key},
};

struct candidate {
    uint64_t key, position, account; /* position: in the scan, which is by address */
};

struct scan {
    struct compute_job job;
    struct admin_call *call;
    const struct order *order;
    size_t limit;
    struct store_view *view; /* during a piece */
    char after[ADMIN_ADDRESS_MAX];
    uint64_t seen;
    int status;
    json_t *rows;
    size_t n;
    struct candidate best[2 * SORTED_MAX];
};

static int candidate_order(const void *left, const void *right)
{
    const struct candidate *a = left;
    const struct candidate *b = right;
    if (a->key != b->key)
        return a->key > b->key ? -1 : 1;
    return (a->position > b->position) - (a->position < b->position);
}

static void best_keep(struct scan *s)
{
    qsort(s->best, s->n, sizeof *s->best, candidate_order);
    if (s->n > s->limit)
        s->n = s->limit;
}

static bool scan_user(void *arg, const struct store_account *a)
{
    struct scan *s = arg;
    if (s->n == sizeof s->best / sizeof *s->best)
        best_keep(s);
    s->best[s->n++] = (struct candidate){s->order->key(s->view, a), s->seen++, a->id};
    s->job.more = s->seen % SCAN_STEP == 0;
    if (s->job.more)
        snprintf(s->after, sizeof s->after, "%.*s", (int)a->address.n, (const char *)a->address.p);
    return !s->job.more;
}

static void scan_rows(struct scan *s)
{
    struct store_account a;
    best_keep(s);
    s->rows = json_array();
    for (size_t i = 0; i < s->n; i++)
        if (store_account_get(s->view, s->best[i].account, &a) == 0)
            json_array_append_new(s->rows, user_json(s->view, &a));
}

static void scan_work(struct compute_job *job)
{
    struct scan *s = container_of(job, struct scan, job);
    job->more = false;
    s->status = store_view_open(s->call->host->services->store, &s->view);
    if (s->status)
        return;
    store_account_each(s->view, slice_str(arg(s->call, "domain")), slice_str(s->after), scan_user, s);
    if (!job->more)
        scan_rows(s);
    store_view_close(&s->view);
}

static void scan_done(struct task *t)
{
    struct scan *s = container_of(t, struct scan, job.task);
    if (s->status) {
        admin_fail(s->call, s->status, NULL, "cannot read the metadata store: %s", err_text(s->status));
    } else {
        json_t *notes = json_array();
        if (s->seen > s->limit)
            json_array_append_new(notes, json_sprintf("Showing the first %zu of %llu users.", json_array_size(s->rows),
                                                      (unsigned long long)s->seen));
        admin_ok(s->call, json_pack("{s:o, s:o, s:o}", "users", s->rows, "total", number(s->seen), "notes", notes));
    }
    mem_free(s);
}

static void sorted_list(struct admin_call *c, const struct order *order)
{
    struct store_view *v;
    uint64_t limit = admin_arg_given(&c->request, "limit") ? admin_arg_size(&c->request, "limit") : SORTED_MAX;
    if (limit == 0 || limit > SORTED_MAX) {
        admin_fail(c, ERR_INVALID, "to list all users, omit --sort", "--limit must be 1 to %d", SORTED_MAX);
        return;
    }
    if (!admin_list_open(c, &v))
        return;
    store_view_close(&v);
    struct scan *s = mem_zalloc(sizeof *s);
    s->job = (struct compute_job){.task.run = scan_done, .home = &c->host->loop->queue, .work = scan_work};
    s->call = c;
    s->order = order;
    s->limit = limit;
    compute_submit(c->host->services->compute, &s->job);
}

/* ---- by address ---- */

static bool user_row(void *arg, const struct store_account *a)
{
    struct rows *rows = arg;
    json_t *row = user_json(rows->view, a);
    return admin_row_add(rows, row, "address", a->address.n + json_string_length(json_object_get(row, "name")));
}

static void user_fill(struct store_view *v, struct rows *rows)
{
    store_account_each(v, rows->domain, rows->after, user_row, rows);
}

static void user_list_now(struct admin_call *c)
{
    for (size_t i = 0; i < sizeof orders / sizeof *orders; i++)
        if (strcmp(orders[i].name, arg(c, "sort")) == 0) {
            sorted_list(c, &orders[i]);
            return;
        }
    if (admin_arg_given(&c->request, "limit"))
        admin_fail(c, ERR_INVALID, "see: mailctl user list --help", "--limit requires --sort");
    else
        admin_list_answer(c, "users", user_fill);
}

void admin_user_list(struct admin_call *c)
{
    admin_synced(c, user_list_now);
}

/* ---- one user ---- */

static json_t *protocols_off(struct store_view *v, const struct store_account *a)
{
    json_t *names = json_array();
    for (const struct login_protocol *p = login_protocols; p->name; p++)
        if (protocol_state_of_user(v, a, p).off)
            json_array_append_new(names, json_string(p->name));
    return names;
}

/* Beside what counts in the quota. */
static void deleted_show(struct store_view *v, const struct store_account *a, json_t *data)
{
    char days[32];
    int n = a->keep_days == STORE_KEEP_AS_ALL ? (int)store_keep_days(v) : a->keep_days;
    snprintf(days, sizeof days, "%d%s", n, a->keep_days == STORE_KEEP_AS_ALL ? "" : " (own)");
    json_object_update(data, json_pack("{s:o, s:o, s:s, s:b}", "deleted_messages", number(a->kept_messages), "deleted",
                                       number(a->kept_bytes), "retention", days, "held", a->held));
}

static void login_note(json_t *data, const struct activity_login *login, const char *client)
{
    char when[32];
    struct tm tm = {0};
    gmtime_r(&(time_t){login->time}, &tm);
    strftime(when, sizeof when, "%Y-%m-%d %H:%M UTC", &tm);
    if (!json_object_get(data, "notes"))
        json_object_set_new(data, "notes", json_array());
    json_array_append_new(json_object_get(data, "notes"),
                          json_sprintf("Last %s login: %s%s%s", login_protocols[login->protocol].name, when,
                                       client[0] ? " from " : "", client));
}

static void logins_show(struct store_view *v, const struct store_account *a, json_t *data)
{
    struct activity activity;
    json_t *logins = json_array();
    activity_get(v, a->id, &activity);
    for (const struct activity_login *l = activity.logins; l < activity.logins + ACTIVITY_PROTOCOLS; l++) {
        char client[ACTIVITY_ADDRESS_TEXT];
        if (l->time == 0)
            continue;
        activity_login_address(l, client);
        json_array_append_new(logins, json_pack("{s:s, s:o, s:s}", "protocol", login_protocols[l->protocol].name,
                                                "time_ms", number((uint64_t)l->time * 1000), "client", client));
        login_note(data, l, client);
    }
    json_object_set_new(data, "last_logins", logins);
}

static void suspension_show(struct store_view *v, const struct store_account *a, json_t *data)
{
    bool suspended = store_account_suspended(v, a->id);
    json_object_set_new(data, "domain_suspended", json_boolean(suspended));
    if (suspended)
        json_object_set_new(data, "notes",
                            json_pack("[s]", "The domain is suspended, so the user cannot log in or send. "
                                             "See: mailctl domain resume"));
}

static void user_show_now(struct admin_call *c)
{
    struct store_view *v;
    struct store_account a;
    if (admin_account_open(c, "address", &v, &a))
        return;
    json_t *data = user_json(v, &a);
    json_object_set_new(data, "quota_messages", number(a.quota_messages));
    json_object_set_new(data, "protocols_off", protocols_off(v, &a));
    deleted_show(v, &a, data);
    suspension_show(v, &a, data);
    logins_show(v, &a, data);
    admin_sieve_summarize(c, v, a.id, data);
    store_view_close(&v);
    admin_ok(c, data);
}

void admin_user_show(struct admin_call *c)
{
    admin_synced(c, user_show_now);
}
