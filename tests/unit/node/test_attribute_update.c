/* Attribute updates against a store. The test stands in for replication, and lets a rival write between a read and its proposal. */
#include "node/core/runtime/attribute_update.h"
#include "tests/unit/store/support_state.h"

#define NAME "test.letters"

static struct fx f;
static struct task_queue home;
static struct services services;
static struct trial {
    unsigned rivals; /* proposals that a rival's write precedes */
    int barrier_status, propose_status, decision;
    bool reads_only, overwrites;
    unsigned barriers, proposals, endings;
    enum attribute_update_outcome outcome;
    int status;
} trial;

static const char *stored(void)
{
    static char text[32];
    struct store_view *v;
    struct slice value;
    assert_int_equal(store_view_open(f.s, &v), 0);
    (void)store_attribute_get(v, owner_cluster(), SLICE_LITERAL(NAME), &value);
    snprintf(text, sizeof text, "%.*s", (int)value.n, value.n ? (const char *)value.p : "");
    store_view_close(&v);
    return text;
}

static void rival_append(void)
{
    struct arena arena = {0};
    Merlion__Command command;
    char value[40];
    snprintf(value, sizeof value, "%sr", stored());
    attributes_command_add(&arena, attributes_command(&arena, &command), owner_cluster(), SLICE_LITERAL(NAME),
                           slice_str(value));
    assert_int_equal(fx_run(&f, &command), 0);
    arena_close(&arena);
}

void replication_read(struct replication *r, struct read_barrier *b)
{
    (void)r;
    trial.barriers++;
    b->status = trial.barrier_status;
    task_post(b->home, &b->task);
}

void replication_propose(struct replication *r, struct propose *p)
{
    (void)r;
    if (trial.proposals++ < trial.rivals)
        rival_append();
    p->status = trial.propose_status;
    if (p->status == 0) {
        Merlion__Command *command = merlion__command__unpack(NULL, p->command.n, p->command.p);
        Merlion__Command copy = *command; /* fx_run adds an id */
        (void)fx_run(&f, &copy);
        merlion__command__free_unpacked(command, NULL);
        p->result = bytes_new(merlion__result__get_packed_size(f.result));
        merlion__result__pack(f.result, p->result->p);
    }
    task_post(p->home, &p->task);
}

static int letter_append(struct attribute_update *u, struct store_view *v, struct slice before)
{
    struct buf after = {0};
    (void)v;
    buf_append_slice(&after, before);
    buf_append_byte(&after, 'u');
    if (!trial.reads_only)
        (trial.overwrites ? attribute_update_overwrite : attribute_update_write)(u, buf_slice(&after));
    buf_close(&after);
    return trial.decision;
}

static void ended(struct attribute_update *u, enum attribute_update_outcome outcome, int status)
{
    trial.endings++;
    trial.outcome = outcome;
    trial.status = status;
    mem_free(u);
}

static void no_wake(void *arg)
{
    (void)arg;
}

static void expect_update(bool synced, enum attribute_update_outcome outcome, int status, const char *value)
{
    struct attribute_update *u = mem_alloc(sizeof *u);
    *u = (struct attribute_update){.services = &services,
                                   .home = &home,
                                   .owner = owner_cluster(),
                                   .name = NAME,
                                   .rounds_max = 3,
                                   .synced = synced,
                                   .decide = letter_append,
                                   .done = ended};
    attribute_update_start(u);
    while (task_queue_run(&home))
        continue;
    assert_int_equal(trial.endings, 1);
    assert_int_equal(trial.outcome, outcome);
    assert_int_equal(trial.status, status);
    assert_string_equal(stored(), value);
}

static int setup(void **state)
{
    (void)state;
    fx_open(&f);
    fx_format(&f, store_format_newest);
    task_queue_init(&home, no_wake, NULL);
    services.store = f.s;
    services.replication = (struct replication *)&trial; /* never dereferenced */
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    fx_close(&f);
    return 0;
}

static void a_conflict_is_decided_again_on_the_new_value(void **state)
{
    (void)state;
    trial = (struct trial){.rivals = 2};
    expect_update(true, ATTRIBUTE_UPDATE_DECIDED, 0, "rru");
    assert_int_equal(trial.barriers, 3);
    trial = (struct trial){.rivals = 3};
    expect_update(false, ATTRIBUTE_UPDATE_CONTENDED, ERR_BUSY, "rrurrr");
    assert_int_equal(trial.barriers, 0);
    assert_int_equal(trial.proposals, 3);
}

static void an_overwrite_ignores_a_rival(void **state)
{
    (void)state;
    trial = (struct trial){.rivals = 1, .overwrites = true};
    expect_update(false, ATTRIBUTE_UPDATE_DECIDED, 0, "u");
}

/* A wrong TOTP code must be counted before the client learns that it was wrong. */
static void a_decision_is_revealed_only_when_its_write_is_applied(void **state)
{
    (void)state;
    trial = (struct trial){.decision = ERR_DENIED, .propose_status = ERR_TIMEOUT};
    expect_update(true, ATTRIBUTE_UPDATE_FAILED, ERR_TIMEOUT, "");
    assert_int_equal(trial.proposals, 1);
    trial = (struct trial){.decision = ERR_DENIED};
    expect_update(true, ATTRIBUTE_UPDATE_DECIDED, ERR_DENIED, "u");
    trial = (struct trial){.decision = ERR_NOTFOUND, .reads_only = true};
    expect_update(true, ATTRIBUTE_UPDATE_DECIDED, ERR_NOTFOUND, "u");
    assert_int_equal(trial.proposals, 0);
}

static void nothing_is_decided_without_a_quorum(void **state)
{
    (void)state;
    trial = (struct trial){.barrier_status = ERR_TIMEOUT};
    expect_update(true, ATTRIBUTE_UPDATE_NO_QUORUM, ERR_UNAVAILABLE, "");
    services.replication = NULL;
    trial = (struct trial){0};
    expect_update(false, ATTRIBUTE_UPDATE_NO_QUORUM, ERR_UNAVAILABLE, "");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_conflict_is_decided_again_on_the_new_value, setup, teardown),
        cmocka_unit_test_setup_teardown(an_overwrite_ignores_a_rival, setup, teardown),
        cmocka_unit_test_setup_teardown(a_decision_is_revealed_only_when_its_write_is_applied, setup, teardown),
        cmocka_unit_test_setup_teardown(nothing_is_decided_without_a_quorum, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
