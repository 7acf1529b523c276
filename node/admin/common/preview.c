/* Runs previews, and collects their effects. */
#include "node/admin/common/preview.h"

#include "base/json.h"
#include "node/admin/common/attributes.h"
#include "protocol/admin/loss.h"

/* ---- effects ---- */

static json_int_t member_add(json_t *row, const char *key, uint64_t n)
{
    json_t *value = json_object_get(row, key);
    json_integer_set(value, json_integer_value(value) + (json_int_t)n);
    return json_integer_value(value);
}

static json_t *effect_row(struct preview *p, const struct effect *e)
{
    if (!p->effects)
        p->effects = json_array();
    JSON_EACH(row, p->effects)
        if (strcmp(json_get_string(row, "code"), e->code) == 0)
            return row;
    json_t *row = json_pack("{s:s, s:s, s:s, s:i, s:[], s:i, s:i}", "code", e->code, "title", e->title, "unit", "",
                            "count", 0, "names", "messages", 0, "bytes", 0);
    json_array_append_new(p->effects, row);
    return row;
}

void preview_add(struct preview *p, const struct effect *e, struct slice name, uint64_t messages, uint64_t bytes)
{
    json_t *row = effect_row(p, e);
    member_add(row, "messages", messages);
    member_add(row, "bytes", bytes);
    if (name.n == 0)
        return;
    json_int_t count = member_add(row, "count", 1);
    p->name_bytes += name.n + strlen("\"\",");
    if (count > PREVIEW_NAMES_MAX && (!p->lists_all || p->name_bytes > (size_t)ADMIN_LINE_MAX / 4 * 3))
        return;
    json_string_set(json_object_get(row, "unit"), count == 1 ? e->one : e->many);
    json_array_append_new(json_object_get(row, "names"), admin_text(name));
}

static bool is_complete(const struct preview *p)
{
    return p->lists_all || p->rows <= PREVIEW_ROWS_MAX;
}

bool preview_step(struct preview *p)
{
    p->rows++;
    return is_complete(p);
}

json_t *preview_finish(struct preview *p)
{
    json_t *effects = p->effects ? p->effects : json_array();
    p->effects = NULL;
    return json_pack("{s:o, s:b}", "effects", effects, "complete", is_complete(p));
}

/* ---- arguments and users ---- */

struct slice preview_argument(const struct preview *p, const char *name)
{
    return slice_str(admin_arg_string(p->request, name));
}

bool preview_scope(const struct preview *p, const char *argument, struct admin_scope *scope_r)
{
    return admin_scope_parse(p->view, admin_arg_string(p->request, argument), SCOPE_ANY, scope_r, nullptr) == 0;
}

bool preview_account(const struct preview *p, const char *argument, struct store_account *a_r)
{
    struct admin_scope scope;
    return preview_scope(p, argument, &scope) && scope.owner.kind == OWNER_ACCOUNT &&
           store_account_get(p->view, scope.owner.account, a_r) == 0;
}

struct walk {
    struct preview *preview;
    preview_visitor *visit;
    const void *arg;
};

static bool user_visit(void *arg, const struct store_account *a)
{
    const struct walk *w = arg;
    if (!preview_step(w->preview))
        return false;
    w->visit(w->preview, a, w->arg);
    return true;
}

void preview_users(struct preview *p, struct attribute_owner owner, preview_visitor *visit, const void *arg)
{
    const struct slice none = SLICE_LITERAL("");
    struct walk w = {p, visit, arg};
    struct store_account a;
    if (owner.kind == OWNER_CLUSTER || owner.kind == OWNER_DOMAIN)
        store_account_each(p->view, owner.kind == OWNER_DOMAIN ? owner.name : none, none, user_visit, &w);
    else if (owner.kind == OWNER_ACCOUNT && store_account_get(p->view, owner.account, &a) == 0)
        user_visit(&w, &a);
}

static void user_add(struct preview *p, const struct store_account *a, const void *effect)
{
    preview_add(p, effect, a->address, 0, 0);
}

void preview_add_users(struct preview *p, struct attribute_owner owner, const struct effect *e)
{
    preview_users(p, owner, user_add, e);
}

/* ---- the call ---- */

struct counting {
    struct compute_job job;
    struct admin_call *call;
    preview_counter *counter;
    void *arg;
    struct preview preview;
    int status;
};

static void counting_work(struct compute_job *job)
{
    struct counting *k = container_of(job, struct counting, job);
    k->preview.services = k->call->host->services;
    k->status = store_view_open(k->call->host->services->store, &k->preview.view);
    if (k->status)
        return;
    if (!admin_request_only_looks(&k->call->request) && !admin_arg_bool(&k->call->request, "dry_run"))
        k->counter(&k->preview);
    store_view_close(&k->preview.view);
}

static void loss_add(struct admin_call *c)
{
    AUTO_BUF loss = {};
    if (!admin_loss_is_final(c->request.verb, c->request.args))
        return;
    admin_loss_write(c->request.verb, "", "", &loss);
    json_object_set_new(admin_result(c), "irreversible", admin_text(buf_slice(&loss)));
}

static void counting_done(struct task *t)
{
    struct counting *k = container_of(t, struct counting, job.task);
    if (k->status) {
        admin_fail(k->call, k->status, NULL, "cannot read the metadata store: %s", err_text(k->status));
    } else {
        json_object_update_new(admin_result(k->call), preview_finish(&k->preview));
        loss_add(k->call);
        admin_done(k->call);
    }
    mem_free(k->arg);
    mem_free(k);
}

void preview_start(struct admin_call *c, preview_counter *counter, void *arg)
{
    struct counting *k = mem_zalloc(sizeof *k);
    *k = (struct counting){.call = c, .counter = counter, .arg = arg};
    k->job = (struct compute_job){.task.run = counting_done, .home = &c->host->loop->queue, .work = counting_work};
    k->preview = (struct preview){.request = &c->request,
                                  .principal = &c->principal,
                                  .author = c->principal.account,
                                  .client = c->address,
                                  .now_ms = admin_now_ms(c),
                                  .arg = arg};
    compute_submit(c->host->services->compute, &k->job);
}
