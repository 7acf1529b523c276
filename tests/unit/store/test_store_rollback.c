/* No command stops apply: one that leads to an impossible key is rolled back and refused, wherever its batch begins and ends. */
#include "tests/unit/store/support_state.h"

#include "store/apply/state.h"
#include "store/tables/domain_schema.h"
#include "store/tables/queue_schema.h"
#include "store/tables/removal_schema.h"

enum { UNCHECKED_FORMAT = 5 }; /* the last one in which a command can write the settings of apply itself */

static const char *long_name(void)
{
    static char name[KEY_MAX + 2];
    return memset(name, 'x', sizeof name - 1);
}

static uint64_t start(struct fx *f, uint32_t format)
{
    fx_open(f);
    fx_format(f, format);
    assert_int_equal(fx_domain(f, "x.org", NULL), 0);
    return fx_user(f, "a@x.org", 0);
}

static void apply(struct fx *f, Merlion__Command *c, bool commits, int status)
{
    struct buf entry = {0};
    unsigned results = f->results;
    if (!f->s->txn)
        assert_int_equal(store_batch_begin(f->s), 0);
    fx_entry(f, c, &entry);
    assert_int_equal(store_apply(f->s, ++f->index, 1, buf_slice(&entry)), 0);
    assert_int_equal(f->results, results + 1);
    assert_int_equal(f->result->status, status);
    if (commits)
        assert_int_equal(store_batch_commit(f->s), 0);
    buf_close(&entry);
}

/* The rename has written the new domain when it comes to the alias. Returns the digest. */
static struct sum128 renames_between_deliveries(bool commits)
{
    struct fx f;
    struct fx_body body;
    uint64_t account = start(&f, UNCHECKED_FORMAT);
    assert_int_equal(fx_setting(&f, ALIASES_PREFIX "x.org", long_name(), false), 0);
    Merlion__Deliver delivery = MERLION__DELIVER__INIT;
    delivery.body = &body.body;
    delivery.accounts = &account;
    delivery.n_accounts = 1;
    COMMAND(deliver, deliver, DELIVER, delivery);
    Merlion__DomainRename names = MERLION__DOMAIN_RENAME__INIT;
    names.from = text("x.org");
    names.to = text("y.org");
    COMMAND(rename, domain_rename, DOMAIN_RENAME, names);
    unsigned changed = f.changed;
    for (unsigned i = 0; i < 3; i++) {
        fx_body(&body, i);
        apply(&f, &deliver, commits, 0);
        apply(&f, &rename, commits, ERR_INVALID);
    }
    f.seq--; /* a retry gets the stored answer */
    apply(&f, &rename, true, ERR_INVALID);
    assert_int_equal(f.referenced, 3);
    assert_true(f.changed > changed);
    assert_string_equal(fx_uids(&f, fx_mailbox(&f, account, "INBOX")), "1:3");
    assert_int_equal(fx_records(&f, TABLE_DOMAIN), 1);
    assert_int_equal(fx_setting(&f, ALIASES_PREFIX "x.org", "", false), 0);
    struct sum128 digest = fx_digest(&f);
    fx_close(&f);
    return digest;
}

static void only_the_command_is_rolled_back(void **state)
{
    (void)state;
    assert_true(sum128_eq(renames_between_deliveries(true), renames_between_deliveries(false)));
}

static void impossible_keys_find_nothing(void **state)
{
    struct fx f;
    struct key k[5];
    struct slice key, value, name = slice_str(long_name());
    struct store_view *v;
    (void)state;
    start(&f, UNCHECKED_FORMAT);
    const struct slice keys[] = {name,
                                 key_address(&k[0], SLICE_LITERAL("x.org")),
                                 key_address(&k[1], name),
                                 key_queue_due(&k[2], name, 1, 1, 1),
                                 key_queue_due(&k[3], SLICE_LITERAL(""), 1, 1, 1),
                                 key_queue_next(&k[4], 1, name)};
    assert_int_equal(store_view_open(f.s, &v), 0);
    assert_int_equal(store_batch_begin(f.s), 0);
    for (size_t i = 0; i < sizeof keys / sizeof *keys; i++) {
        assert_false(view_get(v, TABLE_ADDRESS, keys[i], &value));
        assert_false(batch_get(f.s, TABLE_ADDRESS, keys[i], &value));
        assert_false(batch_seek(f.s, TABLE_ADDRESS, keys[i], &key, &value));
        assert_false(batch_before(f.s, TABLE_ADDRESS, keys[i], &key, &value));
    }
    assert_int_equal(store_batch_commit(f.s), 0);
    store_view_close(&v);
    assert_int_equal(store_batch_begin(f.s), 0);
    batch_put(f.s, TABLE_ADDRESS, name, name);
    assert_int_equal(store_batch_commit(f.s), ERR_INVALID); /* there is no command to refuse */
    fx_close(&f);
}

static void a_sweep_ends_at_an_impossible_cursor(void **state)
{
    struct fx f;
    char sweep[2 * KEY_MAX];
    (void)state;
    start(&f, UNCHECKED_FORMAT);
    snprintf(sweep, sizeof sweep, "passpass\1%s", long_name());
    assert_int_equal(fx_setting(&f, "removal.sweep", sweep, false), 0);
    assert_true(fx_upkeep(&f) > 0);
    fx_close(&f);
}

static void the_settings_of_apply_are_refused(void **state)
{
    static const char *const names[] = {"domain.rename", "removal.sweep", ALIASES_PREFIX "x.org",
                                        REMOVED_PREFIX "a@x.org", RETURNING_PREFIX "a@x.org"};
    struct fx f;
    (void)state;
    start(&f, UNCHECKED_FORMAT + 1);
    for (size_t i = 0; i < sizeof names / sizeof *names; i++)
        assert_int_equal(fx_setting(&f, names[i], "y.org", false), ERR_INVALID);
    assert_int_equal(fx_setting(&f, "dkim.x.org", "key", false), 0);
    fx_close(&f);
}

/* As a paired cluster could have sent it. */
static void an_origin_near_the_last_uid_does_not_overflow(void **state)
{
    const struct store_origin origin = {.uidvalidity = 1, .next = UINT32_MAX - (1 << 20) - 1, .keeps = true};
    struct fx f;
    struct key k;
    (void)state;
    uint64_t account = start(&f, UNCHECKED_FORMAT + 1), inbox = fx_mailbox(&f, account, "INBOX");
    fx_uidnext(&f, inbox, origin.next);
    assert_int_equal(store_batch_begin(f.s), 0);
    struct buf *b = batch_value(f.s);
    record_origin_write(b, &origin);
    batch_put(f.s, TABLE_ORIGIN, key_u64(&k, inbox), buf_slice(b));
    assert_int_equal(store_batch_commit(f.s), 0);
    assert_int_equal(fx_append(&f, inbox, 1, 3, 0, NULL), 0);
    assert_int_equal(fx_info(&f, inbox).uidnext, origin.next + 3);
    fx_close(&f);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_the_command_is_rolled_back),
        cmocka_unit_test(impossible_keys_find_nothing),
        cmocka_unit_test(a_sweep_ends_at_an_impossible_cursor),
        cmocka_unit_test(the_settings_of_apply_are_refused),
        cmocka_unit_test(an_origin_near_the_last_uid_does_not_overflow),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
