/* Copies for full accounts, and the allowances (store/waiting.h). qx_open makes the domain x.org and its user u@x.org. */
#include "store/domain_limits.h"
#include "store/waiting.h"
#include "tests/unit/store/support_attributes.h"
#include "tests/unit/store/support_queue.h"
#include "tests/unit/store/support_sieve.h"

enum { U = 1, ANN, MIB = 1 << 20, QUOTA = MIB, DAY_MS = 24 * 3600 * 1000 };

static struct qx q;
static struct fx *const f = &q.f;

/* The list all@x.org has both users. */
static void open_with(uint32_t format)
{
    qx_open(&q);
    fx_format(f, format);
    assert_int_equal(fx_user(f, "ann@x.org", QUOTA), ANN);
    assert_int_equal(fx_alias(f, "all@x.org", "ann@x.org", "u@x.org"), 0);
    assert_int_equal(fx_alias(f, "postmaster@x.org", "ann@x.org", NULL), 0);
}

static int setup(void **state)
{
    (void)state;
    open_with(STORE_FORMAT_WAITING);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    qx_close(&q);
    return 0;
}

/* A new message to Ann and to the user without a quota. named NULL: it is a notice. */
static void message_begin(struct fx_sieve *x, const char *named, uint64_t size)
{
    static unsigned serial;
    static Merlion__Waiting waiting;
    static Merlion__Enqueue envelope;
    static Merlion__QueueRecipient recipient;
    static Merlion__QueueRecipient *recipients[] = {&recipient};
    merlion__waiting__init(&waiting);
    merlion__enqueue__init(&envelope);
    merlion__queue_recipient__init(&recipient);
    recipient.address = text(named);
    envelope.expires_ms = f->time_ms + DAY_MS;
    waiting.envelope = named ? &envelope : NULL;
    waiting.named = recipients;
    waiting.n_named = 1;
    fx_sieve_begin(x, ++serial);
    x->body.body.size = size;
    x->deliver.waiting = &waiting;
}

/* Returns the status of Ann's copy. */
static int deliver(const char *named, uint64_t size)
{
    struct fx_sieve x;
    message_begin(&x, named, size);
    fx_sieve_account(&x, &x.deliver, ANN);
    fx_sieve_account(&x, &x.deliver, U);
    assert_int_equal(fx_sieve_end(f, &x), 0);
    assert_int_not_equal(f->result->account_uid[1], 0);
    return f->result->account_status[0];
}

/* Returns how many were delivered, or -1 if the command is refused. */
static int release(uint64_t first, uint64_t second)
{
    return qx_control(&q, MERLION__QUEUE_CONTROL__ACTION__DELIVER, (uint64_t[]){first, second}, 2);
}

static struct store_queue_destination destination(bool excess)
{
    char name[WAITING_DESTINATION_SIZE];
    struct store_queue_destination d = {0};
    struct store_view *v;
    assert_int_equal(store_view_open(f->s, &v), 0);
    (void)store_queue_destination(v, waiting_destination(ANN, excess, name), &d);
    store_view_close(&v);
    d.name = slice_make(NULL, 0);
    return d;
}

static enum resolve resolved(const char *address)
{
    struct store_view *v;
    uint64_t accounts[2];
    unsigned n;
    assert_int_equal(store_view_open(f->s, &v), 0);
    enum resolve r = store_resolve(v, slice_str(address), accounts, 2, &n, NULL);
    store_view_close(&v);
    return r;
}

static void copy_waits_for_room(void **state)
{
    (void)state;
    assert_int_equal(deliver("all@x.org", QUOTA), 0);
    assert_int_equal(f->result->n_account_waits, 0);
    assert_int_equal(deliver("all@x.org", 100), 0);
    assert_true(f->result->account_waits[0] && !f->result->account_waits[1]);
    assert_int_equal(deliver("all@x.org", 200), 0);
    assert_int_equal(release(1, 2), 0);
    assert_int_equal(fx_used(f, ANN), QUOTA);
    fx_reopen(f);
    fx_scrub(f);
    assert_int_equal(destination(false).local_bytes, 300);

    fx_user_set(f, "ann@x.org", "", -1, QUOTA + 1);
    assert_int_equal(release(1, 2), 1);
    assert_int_equal(fx_used(f, ANN), QUOTA + 100);
    fx_user_set(f, "ann@x.org", "", -1, 0);
    assert_int_equal(release(1, 2), 1);
    assert_int_equal(fx_used(f, ANN), QUOTA + 300);
    assert_int_equal(qx_totals(&q).items, 0);
}

static void waiting_is_bounded(void **state)
{
    (void)state;
    for (unsigned i = 0; i < 6; i++)
        assert_int_equal(deliver("all@x.org", MIB), 0);
    assert_int_equal(destination(false).local_bytes, WAITING_BYTES_MIN);
    assert_int_equal(destination(true).waiting, 1);
    assert_true(destination(true).first_due_ms <= f->time_ms && destination(false).first_due_ms > f->time_ms);
    while (destination(true).local_bytes < WAITING_BYTES_MAX) {
        assert_int_equal(resolved("all@x.org"), RESOLVE_LOCAL);
        assert_int_equal(deliver("all@x.org", (uint64_t)32 * MIB), 0);
    }
    assert_int_equal(resolved("all@x.org"), RESOLVE_OVERQUOTA);
    assert_int_equal(qx_control(&q, CANCEL, (uint64_t[]){5, 6}, 2), 2);
    assert_int_equal(resolved("all@x.org"), RESOLVE_LOCAL);
    assert_int_equal(fx_used(f, ANN), QUOTA);
}

static void script_keeps_mailbox_and_flags(void **state)
{
    (void)state;
    struct fx_sieve x;
    assert_int_equal(deliver("all@x.org", QUOTA), 0);
    message_begin(&x, "all@x.org", 100);
    Merlion__SieveStore *st = fx_sieve_store(&x, fx_sieve_effects(&x, &x.deliver, ANN), "Lists");
    st->create = true;
    st->flags = 4;
    st->keywords = (char *[]){text("$Work")};
    st->n_keywords = 1;
    assert_int_equal(fx_sieve_end(f, &x), 0);
    assert_true(f->result->sieve[0]->stores[0]->waits && !f->result->sieve[0]->fallback);
    assert_int_equal(fx_used(f, ANN), QUOTA);
    fx_user_set(f, "ann@x.org", "", -1, 0);
    assert_int_equal(release(1, 2), 1);
    struct store_message m = fx_message(f, fx_mailbox(f, ANN, "Lists"), 1);
    unsigned keywords = 0;
    KEYWORD_SET_EACH(slot, &m.keywords) {
        keywords++;
    }
    assert_true(m.flags == 4 && keywords == 1);
}

static void postmaster_and_notices_have_an_allowance(void **state)
{
    (void)state;
    assert_int_equal(deliver("all@x.org", QUOTA), 0);
    assert_int_equal(resolved("postmaster@x.org"), RESOLVE_LOCAL);
    assert_int_equal(deliver("Postmaster+x@x.org", MIB / 2), 0);
    assert_int_equal(deliver(NULL, MIB / 2), 0);
    assert_int_equal(fx_used(f, ANN), QUOTA + MIB);
    assert_int_equal(resolved("postmaster@x.org"), RESOLVE_OVERQUOTA);
    assert_int_equal(deliver(NULL, 100), ERR_QUOTA);
    assert_int_equal(deliver("postmaster@x.org", 100), 0);
    assert_int_equal(destination(false).waiting, 1);
}

static void domain_quota_applies(void **state)
{
    (void)state;
    struct fx_sieve x;
    assert_int_equal(fx_attribute_set(f, "x.org", DOMAIN_QUOTA, "1000"), 0);
    assert_int_equal(fx_attribute_set(f, "x.org", DOMAIN_MEASURED, "1000"), 0);
    message_begin(&x, "all@x.org", 100);
    fx_sieve_account(&x, &x.deliver, U);
    assert_int_equal(fx_sieve_end(f, &x), 0);
    assert_int_equal(fx_used(f, U), 0);
    assert_int_equal(resolved("postmaster@x.org"), RESOLVE_LOCAL);
    assert_int_equal(fx_attribute_set(f, "x.org", DOMAIN_MEASURED, "2000000"), 0);
    assert_int_equal(resolved("postmaster@x.org"), RESOLVE_OVERQUOTA);
}

static int copy_to(const char *mailbox)
{
    return fx_copy(f, fx_mailbox(f, ANN, "INBOX"), "1", fx_mailbox(f, ANN, mailbox), false);
}

static void trash_has_an_allowance(void **state)
{
    (void)state;
    assert_int_equal(deliver("all@x.org", QUOTA), 0);
    assert_int_equal(copy_to("Sent"), ERR_QUOTA);
    assert_int_equal(copy_to("Trash"), 0);
    assert_int_equal(copy_to("Trash"), ERR_QUOTA);
}

static void earlier_formats_are_unchanged(void **state)
{
    (void)state;
    open_with(STORE_FORMAT_WAITING - 1);
    assert_int_equal(deliver("all@x.org", QUOTA), 0);
    assert_int_equal(copy_to("Trash"), ERR_QUOTA);
    assert_int_equal(deliver("all@x.org", MIB), 0);
    assert_int_equal(fx_used(f, ANN), QUOTA + MIB);
    assert_int_equal(resolved("postmaster@x.org"), RESOLVE_LOCAL);
    assert_int_equal(release(1, 2), -1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(copy_waits_for_room, setup, teardown),
        cmocka_unit_test_setup_teardown(waiting_is_bounded, setup, teardown),
        cmocka_unit_test_setup_teardown(script_keeps_mailbox_and_flags, setup, teardown),
        cmocka_unit_test_setup_teardown(postmaster_and_notices_have_an_allowance, setup, teardown),
        cmocka_unit_test_setup_teardown(domain_quota_applies, setup, teardown),
        cmocka_unit_test_setup_teardown(trash_has_an_allowance, setup, teardown),
        cmocka_unit_test_teardown(earlier_formats_are_unchanged, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
