/* Notices whose bodies go ahead: kept for one command, and put again when it came too late. Replication is this test's:
 * every body finds its majority. */
#include "node/transport/outbound/queue/deliver/notice.h"
#include "node/pairing/link.h"
#include "protocol/smtp/dsn.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

enum { KEPT_MS = 3600 * 1000, ORIGINAL = 30 * 1000 };

static int64_t now_ms = 1700000000000;
static unsigned puts_n;

int64_t replication_clock_ms(struct replication *r)
{
    (void)r;
    return now_ms;
}

int64_t replication_trusted_ms(struct replication *r)
{
    return replication_clock_ms(r);
}

int64_t replication_time_ms(struct replication *r)
{
    return replication_clock_ms(r);
}

void replication_now(struct replication *r, struct replication_now *n_r)
{
    (void)r;
    *n_r = (struct replication_now){.cluster_id = 1};
}

void replication_tell(struct replication *, uint64_t, struct slice)
{
}

void replication_body_put(struct replication *r, struct body_put *p)
{
    (void)r;
    puts_n++;
    if (p->until_ms == 0)
        p->until_ms = now_ms + KEPT_MS;
    p->status = 0;
    task_post(p->home, &p->task);
}

/* The cluster has no pairings. */
bool pair_any(const struct services *s)
{
    (void)s;
    return false;
}

struct rig {
    char dir[64];
    struct services services;
    struct ground ground;
    struct attempt attempt;
    struct notice *notice;
    bool done;
};

static int setup(void **state)
{
    struct rig *r = *state = mem_zalloc(sizeof *r);
    struct err_detail e = {""};
    snprintf(r->dir, sizeof r->dir, "notice-test-XXXXXX");
    assert_non_null(mkdtemp(r->dir));
    assert_int_equal(store_open(r->dir, &(struct store_options){.no_sync = true}, &r->services.store, &e), 0);
    r->services.compute = compute_new(1);
    assert_int_equal(ground_open(&r->ground, &r->services, "us.example", 1, &e), 0);
    attempt_init(&r->attempt, &r->ground, 1, 1, 1);
    return 0;
}

static int teardown(void **state)
{
    struct rig *r = *state;
    char command[96];
    notice_free(&r->notice);
    attempt_close(&r->attempt);
    ground_close(&r->ground);
    compute_free(&r->services.compute);
    store_close(&r->services.store);
    snprintf(command, sizeof command, "rm -rf %s", r->dir);
    assert_int_equal(system(command), 0);
    mem_free(r);
    return 0;
}

/* Mail of u@far.example that failed, and is to come back whole: too large to ride in a command. */
static void notice_make(struct rig *r, const struct bytes *original)
{
    struct attempt *a = &r->attempt;
    int kind = DSN_FAILED;
    a->i.sender = SLICE_LITERAL("u@far.example");
    a->i.flags = QUEUE_RET_FULL;
    a->i.size = original->n;
    a->mail.n = 1;
    a->aliases = arena_alloc(&a->arena, sizeof a->aliases[0]);
    a->masks = arena_alloc(&a->arena, sizeof a->masks[0]);
    a->mail.recipients = arena_alloc(&a->arena, sizeof a->mail.recipients[0]);
    a->mail.recipients[0] = (struct smtp_client_recipient){.address = SLICE_LITERAL("x@gone.example")};
    a->mail.recipients[0].outcome.kind = SMTP_FAILED;
    r->notice = notice_new(a, &kind, original, now_ms);
    assert_non_null(r->notice);
}

static struct bytes *original_make(void)
{
    uint8_t noise[ORIGINAL / 2];
    char text[ORIGINAL + 1];
    struct buf b = {0};
    random_bytes(noise, sizeof noise);
    hex_encode(slice_make(noise, sizeof noise), text);
    buf_append_str(&b, "Subject: hello\r\n\r\n");
    for (size_t at = 0; at < ORIGINAL; at += 60)
        buf_printf(&b, "%.60s\r\n", text + at);
    struct bytes *original = bytes_copy(buf_slice(&b));
    buf_close(&b);
    return original;
}

static void written(void *arg)
{
    ((struct rig *)arg)->done = true;
}

static const Merlion__Body *packed(struct rig *r)
{
    Merlion__QueueLegOutcome o = MERLION__QUEUE_LEG_OUTCOME__INIT;
    while (!r->done)
        uv_run(&r->ground.loop.uv, UV_RUN_ONCE);
    r->done = false;
    notice_pack(r->notice, &o);
    assert_int_equal(o.n_notices, 1);
    return o.notices[0]->body;
}

static void put_again_when_too_late(void **state)
{
    struct rig *r = *state;
    struct bytes *original = original_make();
    notice_make(r, original);
    notice_write(r->notice, written, r);
    const Merlion__Body *body = packed(r);
    assert_int_equal(body->record.len, 0);
    assert_int_equal(body->until_ms, now_ms + KEPT_MS);
    assert_int_equal(puts_n, 1);
    now_ms += KEPT_MS - 1;
    assert_false(notice_renew(r->notice)); /* its command was late for another reason */
    now_ms++;
    assert_true(notice_renew(r->notice));
    body = packed(r);
    assert_int_equal(body->until_ms, now_ms + KEPT_MS);
    assert_int_equal(puts_n, 2);
    bytes_unref(&original);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(put_again_when_too_late, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
