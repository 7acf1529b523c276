#include "tests/unit/store/support_mirror.h"

#include "store/global_id.h"
#include "store/hidden.h"
#include "store/ownership.h"

enum { ROUNDS_MAX = 6 };

static struct store_view *view_of(struct fx *f)
{
    struct store_view *v;
    assert_int_equal(store_view_open(f->s, &v), 0);
    store_view_show_copies(v);
    return v;
}

static uint64_t cluster_of(const struct mx *x, const struct fx *f)
{
    return f == x->stores ? 1 : 2;
}

void mx_open(struct mx *x, unsigned step)
{
    *x = (struct mx){.from = &x->stores[0], .to = &x->stores[1]};
    for (int i = 0; i < 2; i++) {
        struct fx *f = &x->stores[i];
        fx_open_steps(f, step);
        fx_format(f, STORE_FORMAT_MIRROR);
        assert_int_equal(fx_setting(f, ID_ORIGIN_SETTING, i ? "7046029254386353131" : "13787848793156543929", true), 0);
        assert_int_equal(fx_domain(f, i ? "y.org" : MX_DOMAIN, ""), 0);
    }
    uint64_t other = fx_user(x->to, "other@y.org", 0);
    assert_int_equal(fx_deliver(x->to, 1, &other, 1), 0);
}

void mx_close(struct mx *x)
{
    mirror_source_free(&x->source);
    buf_close(&x->request);
    fx_close(x->from);
    fx_close(x->to);
}

static struct ownership ownership_of(struct fx *f)
{
    struct store_view *v = view_of(f);
    struct ownership o = store_ownership(v, SLICE_LITERAL(MX_DOMAIN));
    store_view_close(&v);
    return o;
}

static void ownership_run(struct mx *x, bool is_caught_up, uint64_t equal_version, enum ownership_step until)
{
    for (;;) {
        struct arena a = {0};
        struct ownership_change change;
        Merlion__Command c = MERLION__COMMAND__INIT;
        const struct ownership target = ownership_of(x->to);
        const struct ownership_move m = {.id = x->move,
                                         .source_id = cluster_of(x, x->from),
                                         .target_id = cluster_of(x, x->to),
                                         .source = ownership_of(x->from),
                                         .target = &target,
                                         .is_caught_up = is_caught_up,
                                         .equal_version = equal_version};
        enum ownership_step step = ownership_move_next(&m, &change);
        if (step == until)
            return;
        assert_in_range(step, OWNERSHIP_STEP_SOURCE, OWNERSHIP_STEP_TARGET);
        ownership_command(&a, &c, SLICE_LITERAL(MX_DOMAIN), &change);
        assert_int_equal(fx_run(step == OWNERSHIP_STEP_SOURCE ? x->from : x->to, &c), 0);
        arena_close(&a);
    }
}

void mx_restart(struct mx *x)
{
    mirror_source_free(&x->source);
    x->source = mirror_source_new(
        &(struct mirror_options){.domain = SLICE_LITERAL(MX_DOMAIN), .items = x->items, .store = x->from->s});
}

void mx_begin(struct mx *x)
{
    x->move++;
    ownership_run(x, false, 0, OWNERSHIP_STEP_COPY);
    mx_restart(x);
}

int mx_page(struct mx *x, struct slice page, bool with_bodies)
{
    struct mirror_body needed[MIRROR_PAGE_ITEMS];
    Merlion__Body bodies[MIRROR_PAGE_ITEMS];
    Merlion__Body *list[MIRROR_PAGE_ITEMS];
    Merlion__MirrorPage m = MERLION__MIRROR_PAGE__INIT;
    struct store_view *v = view_of(x->to);
    int n = mirror_page_bodies(v, SLICE_LITERAL(MX_DOMAIN), page, needed);
    store_view_close(&v);
    for (int i = 0; with_bodies && i < n; i++) {
        merlion__body__init(&bodies[i]);
        bodies[i].hash = (ProtobufCBinaryData){BODY_HASH_SIZE, needed[i].hash.b};
        bodies[i].size = needed[i].size;
        bodies[i].until_ms = INT64_MAX;
        list[m.n_bodies++] = &bodies[i];
    }
    x->bodies += m.n_bodies;
    m.bodies = list;
    m.domain = text(MX_DOMAIN);
    m.peer = cluster_of(x, x->from);
    m.move = x->move;
    m.page = (ProtobufCBinaryData){page.n, (uint8_t *)(uintptr_t)page.p};
    for (;;) {
        COMMAND(c, mirror_page, MIRROR_PAGE, m);
        int rc = fx_run(x->to, &c);
        if (rc || !x->to->result->next)
            return rc;
    }
}

enum mirror_step mx_step(struct mx *x)
{
    struct buf answer = {0};
    struct store_view *v = view_of(x->from);
    int step = mirror_source_next(x->source, v, &x->request);
    store_view_close(&v);
    assert_true(step > 0);
    ++*(step == MIRROR_ROUND_END ? &x->rounds : &x->requests);
    if (step == MIRROR_OFFER) {
        v = view_of(x->to);
        assert_int_equal(
            mirror_compare(v, SLICE_LITERAL(MX_DOMAIN), (struct mirror_secrets){0}, buf_slice(&x->request), &answer),
            0);
        store_view_close(&v);
    } else if (step == MIRROR_PAGE) {
        assert_int_equal(mx_page(x, buf_slice(&x->request), true), 0);
        mirror_page_answer(x->to->result, &answer);
    }
    assert_int_equal(mirror_source_answer(x->source, buf_slice(&answer)), 0);
    buf_close(&answer);
    return (enum mirror_step)step;
}

struct mirror_progress mx_round(struct mx *x)
{
    while (mx_step(x) != MIRROR_ROUND_END)
        continue;
    return mirror_source_progress(x->source);
}

static void rounds_until_equal(struct mx *x, unsigned max)
{
    for (struct mirror_progress p = mx_round(x); p.differences; p = mx_round(x)) {
        fx_upkeep(x->to);
        if (--max == 0)
            fail_msg("section %s of account %u differs", p.section, (unsigned)p.account);
    }
}

/* With a source of its own, which knows nothing of earlier rounds. */
static void equality_confirm(struct mx *x)
{
    struct mirror_source *source = x->source;
    x->source = NULL;
    mx_restart(x);
    rounds_until_equal(x, 1);
    mirror_source_free(&x->source);
    x->source = source;
}

void mx_sync(struct mx *x)
{
    mx_round(x); /* it may have begun before the last change */
    rounds_until_equal(x, ROUNDS_MAX);
    equality_confirm(x);
    for (unsigned n = 0; mx_round(x).accounts > 0; n++) /* so that only the dirty set can reveal the next change */
        assert_in_range(n, 0, ROUNDS_MAX);
    fx_scrub(x->to);
}

void mx_switch(struct mx *x)
{
    struct fx *owner = x->to;
    fx_upkeep(x->from);
    ownership_run(x, true, 0, OWNERSHIP_STEP_COMPARE);
    mx_sync(x);
    ownership_run(x, true, ownership_of(x->from).version, OWNERSHIP_STEP_DONE);
    mirror_source_free(&x->source);
    x->to = x->from;
    x->from = owner;
}

void mx_move(struct mx *x)
{
    mx_begin(x);
    mx_sync(x);
    mx_switch(x);
}

uint64_t mx_account(struct fx *f, const char *address)
{
    struct store_account a;
    struct store_view *v = view_of(f);
    uint64_t id = store_account_find_any(v, slice_str(address), &a) ? 0 : a.id;
    store_view_close(&v);
    return id;
}
