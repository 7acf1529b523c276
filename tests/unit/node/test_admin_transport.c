/* Administrative operations through a transport that is not a socket, on a node that has not joined a cluster. */
#include "node/admin/transport.h"

#include "node/core/trace/search.h"
#include "node/core/trace/trace.h"
#include "tests/unit/support_folder.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include <stdio.h>

enum { MB = 1 << 20, STREAM_FD = 42 };

static struct loop loop;
static struct services services;
static struct metrics *metrics;
static struct config config;
static struct admin_host host;
static unsigned drains, kept_freed;

/* A client that records its callbacks, a line each. */
struct recorder {
    struct admin_client client;
    struct buf events;
};

static struct buf *events_of(struct admin_client *client)
{
    return &container_of(client, struct recorder, client)->events;
}

static void record_json(struct admin_client *client, const char *kind, const json_t *value)
{
    char text[256] = "";
    if (value)
        assert_in_range(json_dumpb(value, text, sizeof text, JSON_COMPACT), 1, sizeof text - 1);
    buf_printf(events_of(client), "%s %s\n", kind, text);
}

static void record_ok(struct admin_client *client, json_t *data)
{
    assert_null(client->call);
    record_json(client, "ok", data);
}

static void record_error(struct admin_client *client, int code, const char *text, const char *hint)
{
    assert_null(client->call);
    buf_printf(events_of(client), "%s: %s (%s)\n", err_name(code), text, hint ? hint : "no hint");
}

static void record_progress(struct admin_client *client, json_t *progress)
{
    assert_non_null(client->call);
    record_json(client, "progress", progress);
}

static int give_stream(struct admin_client *client, struct buf *read_r)
{
    assert_null(client->call);
    buf_append_str(read_r, "read ahead");
    return STREAM_FD;
}

static const struct admin_transport plain = {.ok = record_ok, .error = record_error, .progress = record_progress};
static const struct admin_transport streaming = {
    .ok = record_ok, .error = record_error, .progress = record_progress, .take_stream = give_stream};

/* Compares the text, then empties the buffer. */
static void expect(struct buf *text, const char *expected)
{
    buf_append_byte(text, 0);
    assert_string_equal((const char *)buf_slice(text).p, expected);
    buf_close(text);
}

static void run(struct recorder *r, const char *actor, const char *verb, json_t *args)
{
    struct admin_request request = {.verb = admin_verb_find(verb), .args = args};
    assert_non_null(request.verb);
    struct principal principal;
    principal_init_local(&principal, actor);
    admin_run(&host, &r->client, &principal, &request);
    assert_null(request.args);
}

/* A call as its handler gets it. The operations that report progress or take the stream need a cluster. */
static struct admin_call *call_new(struct recorder *r, const char *verb)
{
    struct admin_call *c = mem_zalloc(sizeof *c);
    c->host = &host;
    c->request = (struct admin_request){.verb = admin_verb_find(verb), .args = json_object()};
    c->client = &r->client;
    r->client.call = c;
    return c;
}

static bool searched;

static void search_done(struct task *t)
{
    (void)t;
    searched = true;
}

/* The audit log, as "actor: command" a line. */
static void expect_audit(const char *expected)
{
    struct search_query q = {.until_ms = INT64_MAX, .streams = 1U << TRACE_ADMIN};
    struct buf query = {0}, lines = {0};
    struct note_view v;
    search_query_write(&q, &query);
    struct trace_search s = {
        .task.run = search_done, .home = &loop.queue, .query = buf_slice(&query), .octets_max = MB};
    searched = false;
    trace_search(services.trace, &s);
    while (!searched)
        uv_run(&loop.uv, UV_RUN_ONCE);
    assert_int_equal(s.status, 0);
    for (struct slice rest = slice_from(buf_slice(&s.found), 1); note_read(&rest, &v);) {
        struct slice by = note_field_find(&v, NOTE_BY).text, command = note_field_find(&v, NOTE_COMMAND).text;
        buf_printf(&lines, "%.*s: %.*s\n", (int)by.n, (const char *)by.p, (int)command.n, (const char *)command.p);
    }
    buf_close(&s.found);
    buf_close(&query);
    expect(&lines, expected);
}

static void drain(void *node)
{
    (void)node;
    drains++;
}

static void kept_free(void *kept)
{
    (void)kept;
    kept_freed++;
}

static int setup(void **state)
{
    (void)state;
    const struct store_options options = {.map_size = 64 * (size_t)MB, .no_sync = true};
    const char *directory = folder_make();
    struct err_detail e;
    drains = kept_freed = 0;
    config = (struct config){.name = "n1", .data = (char *)directory};
    services = (struct services){.compute = compute_new(1)};
    host = (struct admin_host){.services = &services, .loop = &loop, .config = &config, .drain = drain};
    metrics = metrics_new();
    assert_int_equal(loop_init(&loop, "main"), 0);
    assert_int_equal(store_open(directory, &options, &services.store, &e), 0);
    return trace_start(&services, directory, 16 * (uint64_t)MB, metrics, &services.trace);
}

static int teardown(void **state)
{
    (void)state;
    trace_stop(services.trace);
    trace_free(&services.trace);
    compute_free(&services.compute);
    store_close(&services.store);
    metrics_free(&metrics);
    loop_stop(&loop);
    loop_run(&loop);
    loop_close(&loop);
    return 0;
}

static void result_is_delivered_and_actor_audited(void **state)
{
    (void)state;
    struct recorder r = {.client.transport = &plain};
    run(&r, "token:deploy", "node drain", json_object());
    expect(&r.events, "ok {\"name\":\"n1\"}\n");
    assert_int_equal(drains, 1);
    expect_audit("token:deploy: node drain\n");
}

static void error_has_code_text_and_hint(void **state)
{
    (void)state;
    struct recorder r = {.client.transport = &plain};
    run(&r, "ann", "node add", json_pack("{s:s, s:s}", "name", "n2", "address", "no-port"));
    expect(&r.events,
           "invalid: no-port: expected HOST:PORT, with a port below 65535 (example: mail2.example.org:7450)\n");
    expect_audit("ann: node add\n");
}

static void expect_part(struct buf *events, const char *part)
{
    char *text = mem_strndup(buf_slice(events));
    assert_non_null(strstr(text, part));
    mem_free(text);
    buf_close(events);
}

static void barrier_needs_a_member(void **state)
{
    (void)state;
    const char *const verbs[] = {"domain list", "upgrade"};
    assert_int_equal(admin_verb_find(verbs[0])->barrier, BARRIER_REQUIRED);
    assert_int_equal(admin_verb_find(verbs[1])->barrier, BARRIER_IF_POSSIBLE);
    for (size_t i = 0; i < 2; i++) {
        struct recorder r = {.client.transport = &plain};
        run(&r, "ann", verbs[i], json_object());
        expect_part(&r.events, "this node is not a member of a cluster yet");
    }
}

static void view_and_arena_outlive_the_call_until_the_turn_ends(void **state)
{
    (void)state;
    struct recorder r = {.client.transport = &plain};
    struct admin_call *c = call_new(&r, "domain list");
    principal_init_local(&c->principal, "ann");
    admin_turn_begin(c);
    const char *text = arena_str(admin_arena(c), SLICE_LITERAL("kept"));
    assert_non_null(admin_view_if_possible(c));
    admin_turn_end(c);
    assert_null(c->view);

    admin_turn_begin(c);
    struct store_view *v = admin_view_if_possible(c);
    admin_ok(c, json_object());
    assert_ptr_equal(c->view, v);
    assert_string_equal(text, "kept");
    admin_turn_end(c);
    expect(&r.events, "ok {}\n");
}

static void arguments_are_checked_for_every_transport(void **state)
{
    (void)state;
    struct recorder r = {.client.transport = &plain};
    struct err_detail detail;
    char expected[sizeof detail.text + 64];
    json_t *args = json_pack("{s:b}", "unknown", true);
    assert_int_equal(admin_args_check(admin_verb_find("node drain"), args, &detail), ERR_INVALID);
    snprintf(expected, sizeof expected, "invalid: %s (see: mailctl --help)\n", detail.text);
    run(&r, "ann", "node drain", args);
    expect(&r.events, expected);
    assert_int_equal(drains, 0);
}

static void state_is_kept_for_each_client(void **state)
{
    (void)state;
    struct recorder first = {.client.transport = &plain}, second = {.client.transport = &plain};
    run(&first, "ann", "apply", json_pack("{s:s, s:s, s:s}", "file", "f", "step", "text", "text", "# empty\n"));
    run(&second, "ann", "apply", json_pack("{s:s, s:s}", "file", "f", "step", "lines"));
    run(&first, "ann", "apply", json_pack("{s:s, s:s}", "file", "f", "step", "lines"));
    expect(&first.events, "ok \nok {\"text\":\"\",\"more\":false}\n");
    expect(&second.events, "conflict: there is no plan (no hint)\n");
    admin_client_close(&first.client);
    assert_null(first.client.kept);
}

/* The token is parsed on another thread, so the result comes from the loop. */
static void result_may_come_later(void **state)
{
    (void)state;
    struct recorder r = {.client.transport = &plain};
    run(&r, "ann", "cluster join", json_pack("{s:s}", "token", "malformed"));
    assert_non_null(r.client.call);
    expect(&r.events, "");
    while (r.client.call)
        uv_run(&loop.uv, UV_RUN_ONCE);
    assert_true(slice_istarts(buf_slice(&r.events), SLICE_LITERAL("invalid: ")));
    buf_close(&r.events);
}

static void call_outlives_its_client(void **state)
{
    (void)state;
    struct recorder r = {.client.transport = &plain};
    struct admin_call *c = call_new(&r, "backup restore");
    principal_init_local(&c->principal, "ann");
    assert_true(admin_progress(c, json_pack("{s:i}", "done", 1)));
    admin_keep(c, &r, kept_free);
    admin_client_close(&r.client);
    assert_int_equal(kept_freed, 1);
    assert_false(admin_progress(c, json_pack("{s:i}", "done", 2)));
    admin_keep(c, &r, kept_free);
    assert_int_equal(kept_freed, 2);
    admin_ok(c, json_object());
    expect(&r.events, "progress {\"done\":1}\n");
    expect_audit("ann: backup restore\n");
}

static void stream_is_handed_over_if_the_transport_has_one(void **state)
{
    (void)state;
    struct recorder with = {.client.transport = &streaming}, without = {.client.transport = &plain};
    struct buf read;
    assert_int_equal(admin_take(call_new(&with, "import"), &read), STREAM_FD);
    expect(&read, "read ahead");
    expect(&with.events, "");
    assert_int_equal(admin_take(call_new(&without, "import"), &read), -1);
    expect(&read, "");
    expect(&without.events, "invalid: import is not available through this interface (use mailctl)\n");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(result_is_delivered_and_actor_audited, setup, teardown),
        cmocka_unit_test_setup_teardown(error_has_code_text_and_hint, setup, teardown),
        cmocka_unit_test_setup_teardown(barrier_needs_a_member, setup, teardown),
        cmocka_unit_test_setup_teardown(view_and_arena_outlive_the_call_until_the_turn_ends, setup, teardown),
        cmocka_unit_test_setup_teardown(arguments_are_checked_for_every_transport, setup, teardown),
        cmocka_unit_test_setup_teardown(state_is_kept_for_each_client, setup, teardown),
        cmocka_unit_test_setup_teardown(result_may_come_later, setup, teardown),
        cmocka_unit_test_setup_teardown(call_outlives_its_client, setup, teardown),
        cmocka_unit_test_setup_teardown(stream_is_handed_over_if_the_transport_has_one, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
