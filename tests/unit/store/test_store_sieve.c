/* Sieve in the replicated state: scripts and settings, the effects of a delivery, and their keys. */
#include "tests/unit/store/support_sieve.h"

#include "store/apply/state.h"

enum { ANN = 1, BOB = 2, DAY_MS = 24 * 3600 * 1000 };
#define KEEP SLICE_LITERAL("keep;")

static void open_format(struct fx *f, uint32_t format)
{
    fx_open_steps(f, 4);
    fx_format(f, format);
    assert_int_equal(fx_domain(f, "a.org", ""), 0);
    assert_int_equal(fx_user(f, "ann@a.org", 0), ANN);
    assert_int_equal(fx_user(f, "bob@a.org", 0), BOB);
}

static struct store_view *view(struct fx *f)
{
    struct store_view *v;
    assert_int_equal(store_view_open(f->s, &v), 0);
    return v;
}

static unsigned count(struct fx *f, uint64_t account, const char *mailbox)
{
    return fx_info(f, fx_mailbox(f, account, mailbox)).exists;
}

static bool applies(struct fx *f, uint64_t account)
{
    struct store_view *v = view(f);
    bool any = store_sieve_applies(v, account);
    store_view_close(&v);
    return any;
}

/* ---- scripts ---- */

static void scripts_follow_rfc_5804(void **state)
{
    struct fx f;
    struct fx copy;
    struct store_sieve s;
    struct slice got;
    const struct slice odd = SLICE_LITERAL("# \xff\0\r\nkeep;\n");
    (void)state;
    open_format(&f, STORE_FORMAT_SIEVE);
    f.actor = BOB;
    assert_int_equal(fx_script_put(&f, "1", "b", KEEP, SCRIPT_INACTIVE), ERR_DENIED);
    assert_int_equal(fx_script_put(&f, "", "b", KEEP, SCRIPT_INACTIVE), ERR_DENIED);
    assert_int_equal(fx_forward(&f, BOB, "x@far.test"), ERR_DENIED);
    f.actor = ANN;
    assert_int_equal(fx_script_put(&f, "1", "b", KEEP, SCRIPT_INACTIVE), 0);
    assert_false(applies(&f, ANN));
    assert_int_equal(fx_script_put(&f, "1", "a", KEEP, SCRIPT_ACTIVE), 0);
    assert_int_equal(fx_script_put(&f, "1", "a", odd, SCRIPT_INACTIVE), 0);
    uint64_t version = f.result->id;
    assert_true(applies(&f, ANN) && !applies(&f, BOB));
    assert_int_equal(fx_script_put(&f, "1", "x\ny", KEEP, SCRIPT_INACTIVE), ERR_INVALID);
    assert_int_equal(fx_script_put(&f, "1", "x", KEEP, SCRIPT_BEFORE), ERR_INVALID);
    assert_int_equal(fx_script_delete(&f, "1", "a"), ERR_CONFLICT);
    assert_int_equal(fx_script_delete(&f, "1", "x"), ERR_NOTFOUND);
    assert_int_equal(fx_script_activate(&f, "1", "x", SCRIPT_ACTIVE), ERR_NOTFOUND);
    assert_int_equal(fx_script_rename(&f, "1", "a", "b"), ERR_EXISTS);
    assert_int_equal(fx_script_rename(&f, "1", "a", "c"), 0);

    fx_open(&copy);
    fx_transfer(&f, &copy, 100);
    struct store_view *v = view(&copy);
    assert_int_equal(store_sieve_get(v, &(struct script_owner){.kind = SCRIPT_OWNER_ACCOUNT, .account = ANN}, &s), 0);
    assert_true(s.count == 2 && s.active.version == version && slice_eq(s.active.name, SLICE_LITERAL("c")));
    assert_true(store_script_text(v, version, &got) == 0 && slice_eq(got, odd));
    store_view_close(&v);
    fx_close(&copy);

    assert_int_equal(fx_script_activate(&f, "1", "", SCRIPT_ACTIVE), 0);
    assert_int_equal(fx_script_delete(&f, "1", "c"), 0);
    assert_int_equal(fx_script_delete(&f, "1", "b"), 0);
    assert_int_equal(fx_records(&f, TABLE_SIEVE) + fx_records(&f, TABLE_SCRIPT), 0);
    fx_close(&f);
}

static void scripts_are_limited(void **state)
{
    struct fx f;
    char name[16];
    uint8_t *large = mem_zalloc(STORE_SCRIPT_MAX + 1);
    (void)state;
    open_format(&f, STORE_FORMAT_SIEVE);
    assert_int_equal(fx_script_put(&f, "1", "x", slice_make(large, STORE_SCRIPT_MAX + 1), 0), ERR_TOOBIG);
    for (unsigned i = 0; i < STORE_SCRIPTS_MAX; i++) {
        snprintf(name, sizeof name, "%u", i);
        assert_int_equal(fx_script_put(&f, "1", name, slice_make(large, i < 4 ? STORE_SCRIPT_MAX : 0), 0), 0);
    }
    assert_int_equal(fx_script_put(&f, "1", "x", KEEP, 0), ERR_MESSAGES);
    assert_int_equal(fx_script_put(&f, "1", "9", KEEP, 0), ERR_QUOTA);
    assert_int_equal(fx_script_put(&f, "1", "0", KEEP, 0), 0);
    mem_free(large);
    fx_close(&f);
}

static bool owner_take(void *arg, const struct store_sieve *s)
{
    *(struct script_owner *)arg = (struct script_owner){s->owner.kind, s->owner.account, SLICE_LITERAL("a.org")};
    return false;
}

static int user_remove(struct fx *f, const char *address)
{
    Merlion__UserRemove m = MERLION__USER_REMOVE__INIT;
    m.address = text(address);
    COMMAND(c, user_remove, USER_REMOVE, m);
    return fx_run(f, &c);
}

static void owners_are_listed_and_removed(void **state)
{
    struct fx f;
    struct store_sieve s;
    struct store_vacation vacation;
    struct store_forward forward;
    struct script_owner at = {0};
    (void)state;
    open_format(&f, STORE_FORMAT_SIEVE);
    assert_int_equal(fx_script_put(&f, "b.org", "x", KEEP, SCRIPT_AFTER), ERR_NOTFOUND);
    assert_int_equal(fx_script_put(&f, "", "library", KEEP, SCRIPT_INACTIVE), 0);
    assert_false(applies(&f, BOB));
    assert_int_equal(fx_script_put(&f, "A.org", "x", KEEP, SCRIPT_AFTER), 0);
    assert_true(applies(&f, BOB));
    assert_int_equal(fx_vacation(&f, ANN, "a\r\nBcc: b", "Away", 0), ERR_INVALID);
    assert_int_equal(fx_vacation(&f, ANN, "Out", "Away\n", 77), 0);
    assert_int_equal(fx_forward(&f, ANN, "nobody"), ERR_INVALID);
    assert_int_equal(fx_forward(&f, ANN, "Ann@far.test"), 0);

    struct store_view *v = view(&f);
    for (enum script_owner_kind kind = SCRIPT_OWNER_CLUSTER; kind <= SCRIPT_OWNER_ACCOUNT; kind++) {
        store_sieve_each(v, at.kind ? &at : NULL, owner_take, &at);
        assert_int_equal(at.kind, kind);
    }
    assert_int_equal(store_sieve_get(v, &at, &s), 0);
    assert_int_equal(store_vacation_get(v, s.vacation, &vacation), 0);
    assert_true(slice_eq(vacation.text, SLICE_LITERAL("Away\n")) && vacation.until_ms == 77);
    assert_int_equal(store_forward_get(v, s.vacation, &forward), ERR_NOTFOUND);
    assert_int_equal(store_forward_get(v, s.forward, &forward), 0);
    assert_true(forward.keep && slice_eq(forward.targets, SLICE_LITERAL("Ann@far.test\0")));
    store_view_close(&v);

    Merlion__DomainRemove domain = MERLION__DOMAIN_REMOVE__INIT;
    domain.name = text("a.org");
    COMMAND(c, domain_remove, DOMAIN_REMOVE, domain);
    assert_true(user_remove(&f, "ann@a.org") == 0 && user_remove(&f, "bob@a.org") == 0 && fx_run(&f, &c) == 0);
    assert_int_equal(fx_records(&f, TABLE_SCRIPT), 1);
    fx_close(&f);
}

/* The late body would refuse the command, if an older format looked at it. */
static void older_formats_ignore_sieve(void **state)
{
    struct fx f[2];
    struct fx_sieve x;
    (void)state;
    for (unsigned i = 0; i < 2; i++) {
        open_format(&f[i], STORE_FORMAT_SIEVE - 1);
        Merlion__Command unknown = MERLION__COMMAND__INIT;
        assert_int_equal(i ? fx_script_put(&f[i], "1", "a", KEEP, 0) : fx_run(&f[i], &unknown), ERR_VERSION);
        fx_sieve_begin(&x, 1);
        fx_sieve_store(&x, fx_sieve_effects(&x, &x.deliver, ANN), "Archive");
        x.other.body.until_ms = 1;
        x.deliver.n_sieve = x.deliver.n_sieve_bodies = i;
        assert_int_equal(fx_sieve_end(&f[i], &x), 0);
    }
    assert_true(sum128_eq(fx_digest(&f[0]), fx_digest(&f[1])));
    fx_close(&f[0]);
    fx_close(&f[1]);
}

/* ---- effects ---- */

static void stores_fall_back_to_keep(void **state)
{
    struct fx f;
    struct fx_sieve x;
    char *keywords[] = {text("not valid"), text("$Work")};
    (void)state;
    open_format(&f, STORE_FORMAT_SIEVE);
    fx_sieve_begin(&x, 1);
    fx_sieve_account(&x, &x.deliver, BOB);
    Merlion__SieveEffects *e = fx_sieve_effects(&x, &x.deliver, ANN);
    Merlion__SieveStore *st = fx_sieve_store(&x, e, "Lists/C");
    st->create = true;
    st->flags = 1;
    st->body = 1;
    st->keywords = keywords;
    st->n_keywords = 2;
    fx_sieve_store(&x, e, "Lists/C");
    fx_sieve_store(&x, e, "Missing");
    fx_sieve_store(&x, e, "a//b");
    fx_sieve_store(&x, e, "Shared/bob@a.org/Archive");
    assert_int_equal(fx_sieve_end(&f, &x), 0);
    const int want[] = {0, 0, ERR_NOTFOUND, ERR_INVALID, ERR_NOTFOUND};
    for (size_t i = 0; i < sizeof want / sizeof *want; i++)
        assert_int_equal(f.result->sieve[0]->stores[i]->status, want[i]);
    assert_int_equal(f.result->sieve[0]->fallback->mailbox, fx_mailbox(&f, ANN, "INBOX"));
    assert_int_equal(f.result->account_mailbox[1], fx_mailbox(&f, ANN, "Lists/C"));
    assert_int_equal(f.referenced, 2);
    assert_true(count(&f, ANN, "Lists/C") == 1 && count(&f, ANN, "INBOX") == 1 && count(&f, BOB, "INBOX") == 1);
    struct store_message m = fx_message(&f, fx_mailbox(&f, ANN, "Lists/C"), 1);
    assert_true(m.flags == 1 && keyword_set_count(&m.keywords) == 1);
    assert_memory_equal(m.hash.b, x.other.hash, BODY_HASH_SIZE);
    fx_close(&f);
}

static int shared_store(struct fx *f, uint32_t rights)
{
    struct fx_sieve x;
    Merlion__Share share = MERLION__SHARE__INIT;
    char *member = text("ann@a.org");
    share.address = text("bob@a.org");
    share.members = &member;
    share.n_members = 1;
    share.rights = STORE_RIGHT_LOOKUP | STORE_RIGHT_READ | rights;
    COMMAND(c, share, SHARE, share);
    assert_int_equal(fx_run(f, &c), 0);
    fx_sieve_begin(&x, 1);
    fx_sieve_store(&x, fx_sieve_effects(&x, &x.deliver, ANN), "Shared/bob@a.org/Archive");
    assert_int_equal(fx_sieve_end(f, &x), 0);
    return f->result->sieve[0]->stores[0]->status;
}

static void rights_and_quotas_hold(void **state)
{
    struct fx f;
    struct fx_sieve x;
    (void)state;
    open_format(&f, STORE_FORMAT_SIEVE);
    assert_int_equal(shared_store(&f, 0), ERR_DENIED);
    assert_int_equal(shared_store(&f, STORE_RIGHT_INSERT), 0);
    assert_int_equal(fx_user_set(&f, "bob@a.org", "", -1, 1), 0);
    assert_int_equal(shared_store(&f, STORE_RIGHT_INSERT), ERR_QUOTA);
    assert_true(count(&f, ANN, "INBOX") == 2 && count(&f, BOB, "Archive") == 1);

    fx_uidnext(&f, fx_mailbox(&f, ANN, "INBOX"), UINT32_MAX - 1);
    fx_sieve_begin(&x, 2);
    fx_sieve_send(&x, fx_sieve_effects(&x, &x.deliver, ANN), "x@far.test");
    Merlion__SieveEffects *e = fx_sieve_effects(&x, &x.deliver, BOB);
    fx_sieve_store(&x, e, "Junk");
    fx_sieve_store(&x, e, "Trash");
    assert_int_equal(fx_sieve_end(&f, &x), 0);
    assert_true(f.result->account_status[0] == ERR_QUOTA && fx_records(&f, TABLE_QUEUE) == 0);
    assert_true(count(&f, BOB, "Junk") == 1 && count(&f, BOB, "Trash") == 0 && count(&f, BOB, "INBOX") == 0);
    fx_close(&f);
}

static int redirect(struct fx *f, const char *to, bool by_operator)
{
    struct fx_sieve x;
    fx_sieve_begin(&x, 1);
    fx_sieve_send(&x, fx_sieve_effects(&x, &x.deliver, ANN), to)->by_operator = by_operator;
    assert_int_equal(fx_sieve_end(f, &x), 0);
    return f->result->sieve[0]->sends[0]->status;
}

static void refused_redirects_keep_the_message(void **state)
{
    struct fx f;
    Merlion__UserSet lock = MERLION__USER_SET__INIT;
    (void)state;
    open_format(&f, STORE_FORMAT_SIEVE);
    assert_int_equal(fx_setting(&f, "queue.rate", "2", false), 0);
    assert_int_equal(redirect(&f, "x@far.test", false), 0);
    assert_int_equal(count(&f, ANN, "INBOX"), 0);
    assert_int_equal(redirect(&f, "x\r\n@far.test", false), ERR_INVALID);
    lock.address = text("ann@a.org");
    lock.has_locked = lock.locked = lock.keep_mail = true;
    COMMAND(c, user_set, USER_SET, lock);
    assert_int_equal(fx_run(&f, &c), 0);
    assert_int_equal(redirect(&f, "x@far.test", false), ERR_DENIED);
    assert_int_equal(redirect(&f, "x@far.test", true), 0);
    assert_int_equal(redirect(&f, "x@far.test", true), ERR_BUSY);
    assert_true(count(&f, ANN, "INBOX") == 3 && fx_records(&f, TABLE_QUEUE) == 2);

    Merlion__QueueHolder holder = MERLION__QUEUE_HOLDER__INIT;
    Merlion__QueueWant want = MERLION__QUEUE_WANT__INIT;
    Merlion__QueueWant *wants = &want;
    Merlion__QueueLease lease = MERLION__QUEUE_LEASE__INIT;
    holder.node = 1;
    holder.until_ms = f.time_ms + DAY_MS;
    want.destination = text("far.test");
    want.max = 2;
    lease.holder = &holder;
    lease.wants = &wants;
    lease.n_wants = 1;
    COMMAND(take, queue_lease, QUEUE_LEASE, lease);
    assert_int_equal(fx_run(&f, &take), 0);
    assert_true(f.result->n_grants == 1 && f.result->grants[0]->item == 2); /* the user's own redirect is held */
    fx_close(&f);
}

/* Ann discards the message and replies to Bob, whose own script files the reply. */
static void reply_build(struct fx_sieve *x, uint8_t key, uint32_t seconds)
{
    fx_sieve_begin(x, key);
    Merlion__SieveSend *send = fx_sieve_send(x, fx_sieve_effects(x, &x->deliver, ANN), NULL);
    send->keep_on_failure = false;
    send->body = 1;
    send->vacation = fx_sieve_key(x, key, seconds);
    fx_sieve_store(x, fx_sieve_effects(x, send->deliver, BOB), "Archive");
}

static int reply(struct fx *f, uint8_t key, uint32_t seconds)
{
    struct fx_sieve x;
    reply_build(&x, key, seconds);
    assert_int_equal(fx_sieve_end(f, &x), 0);
    return f->result->sieve[0]->sends[0]->status;
}

static void one_reply_until_the_key_expires(void **state)
{
    struct fx f;
    struct fx_sieve x;
    (void)state;
    open_format(&f, STORE_FORMAT_SIEVE);
    assert_int_equal(reply(&f, 1, 60), 0);
    assert_int_equal(reply(&f, 1, 60), ERR_EXISTS);
    f.time_ms += 60000;
    assert_int_equal(reply(&f, 1, 60), 0);

    reply_build(&x, 2, 0);
    x.deliver.fingerprint = (ProtobufCBinaryData){16, x.body.hash};
    x.deliver.again = true;
    assert_int_equal(fx_sieve_run(&f, &x), 0);
    assert_int_equal(fx_sieve_end(&f, &x), 0);
    assert_true(f.result->sieve[0]->status == ERR_EXISTS && f.result->account_status[0] == 0);
    assert_true(count(&f, BOB, "Archive") == 3 && count(&f, BOB, "INBOX") == 0 && count(&f, ANN, "INBOX") == 0);
    fx_close(&f);
}

static void keys_are_capped_and_swept(void **state)
{
    struct fx f;
    (void)state;
    open_format(&f, STORE_FORMAT_SIEVE);
    f.s->sieve_keys_max = 20;
    for (uint8_t key = 1; key <= 21; key++)
        assert_int_equal(reply(&f, key, key > 11 ? 1000000 : 1000U + key), 0);
    assert_int_equal(fx_records(&f, TABLE_SIEVE_KEY), 20);
    assert_int_equal(reply(&f, 2, 0), ERR_EXISTS);
    assert_int_equal(reply(&f, 1, 0), 0);
    f.time_ms += (int64_t)2 * DAY_MS;
    assert_int_equal(fx_setting(&f, "tick", "1", false), 0);
    assert_true(fx_upkeep(&f) >= 3);
    assert_int_equal(fx_records(&f, TABLE_SIEVE_KEY), 10);
    assert_int_equal(user_remove(&f, "ann@a.org"), 0);
    fx_scrub(&f);
    fx_upkeep(&f);
    assert_int_equal(fx_records(&f, TABLE_SIEVE_KEY) + fx_records(&f, TABLE_SIEVE_DUE), 0);
    fx_close(&f);
}

static void changed_duplicate_key_is_a_conflict(void **state)
{
    struct fx f;
    struct fx_sieve x;
    (void)state;
    open_format(&f, STORE_FORMAT_SIEVE);
    fx_sieve_begin(&x, 1);
    fx_sieve_store(&x, fx_sieve_effects(&x, &x.deliver, BOB), "");
    Merlion__SieveEffects *e = fx_sieve_effects(&x, &x.deliver, ANN);
    fx_sieve_store(&x, e, "Archive");
    fx_sieve_duplicate(&x, e, 7, 60);
    assert_int_equal(fx_sieve_run(&f, &x), 0);
    assert_int_equal(fx_sieve_run(&f, &x), ERR_EXISTS);
    assert_true(f.result->sieve[0]->status == 0 && f.result->sieve[1]->status == ERR_CONFLICT);
    assert_int_equal(count(&f, BOB, "INBOX"), 1);
    x.deliver.sieve_final = true;
    assert_int_equal(fx_sieve_end(&f, &x), 0);
    assert_true(count(&f, BOB, "INBOX") == 2 && count(&f, ANN, "Archive") == 1 && count(&f, ANN, "INBOX") == 1);
    fx_close(&f);
}

static void fallback_has_its_own_body_and_flags(void **state)
{
    struct fx f;
    struct fx_sieve x;
    Merlion__SieveStore fallback = MERLION__SIEVE_STORE__INIT;
    (void)state;
    open_format(&f, STORE_FORMAT_SIEVE);
    fx_sieve_begin(&x, 1);
    Merlion__SieveEffects *e = fx_sieve_effects(&x, &x.deliver, ANN);
    fx_sieve_store(&x, e, "Missing");
    e->fallback = &fallback;
    fallback.flags = 2;
    fallback.body = 2;
    assert_int_equal(fx_sieve_run(&f, &x), ERR_INVALID);
    fallback.body = 1;
    fallback.mailbox = text("Archive");
    assert_int_equal(fx_sieve_run(&f, &x), ERR_INVALID);
    fallback.mailbox = text("");
    assert_int_equal(fx_sieve_end(&f, &x), 0);
    struct store_message m = fx_message(&f, fx_mailbox(&f, ANN, "INBOX"), 1);
    assert_int_equal(m.flags, 2);
    assert_memory_equal(m.hash.b, x.other.hash, BODY_HASH_SIZE);
    fx_close(&f);
}

static void relying_on_a_removed_account_is_a_conflict(void **state)
{
    struct fx f;
    struct fx_sieve x;
    uint64_t bob = BOB;
    (void)state;
    open_format(&f, STORE_FORMAT_SIEVE);
    fx_sieve_begin(&x, 1);
    Merlion__SieveEffects *e = fx_sieve_effects(&x, &x.deliver, ANN);
    e->relies_on = &bob;
    e->n_relies_on = 1;
    assert_int_equal(fx_sieve_run(&f, &x), 0);
    assert_int_equal(user_remove(&f, "bob@a.org"), 0);
    assert_int_equal(fx_sieve_end(&f, &x), ERR_EXISTS);
    assert_int_equal(f.result->sieve[0]->status, ERR_CONFLICT);
    fx_close(&f);
}

static void malformed_or_heavy_effects_are_refused(void **state)
{
    struct fx f;
    struct fx_sieve x;
    (void)state;
    open_format(&f, STORE_FORMAT_SIEVE);
    fx_sieve_begin(&x, 1);
    Merlion__SieveEffects *e = fx_sieve_effects(&x, &x.deliver, ANN);
    Merlion__SieveStore *st = fx_sieve_store(&x, e, "");
    st->body = 2;
    assert_int_equal(fx_sieve_run(&f, &x), ERR_INVALID);
    st->body = 1;
    e->account = BOB;
    assert_int_equal(fx_sieve_run(&f, &x), ERR_INVALID);
    e->account = ANN;
    while (store_sieve_weight(e) <= SIEVE_WEIGHT_MAX)
        fx_sieve_store(&x, e, "a/b/c/d/e/f/g/h")->create = true;
    assert_int_equal(fx_sieve_run(&f, &x), ERR_TOOBIG);
    e->n_stores = 0;
    for (unsigned depth = 0; depth <= SIEVE_DEPTH_MAX; depth++)
        e = fx_sieve_effects(&x, fx_sieve_send(&x, e, NULL)->deliver, BOB);
    assert_int_equal(fx_sieve_end(&f, &x), ERR_TOOBIG);
    assert_int_equal(fx_records(&f, TABLE_MESSAGE), 0);
    fx_close(&f);
}

#define FILTERS(rule, command)                                                                                         \
    "# Made on the Filters page of your mail account. If you edit this script, that page can no longer change it.\r\n" \
    "# merlion-filters-1: [{\"name\":\"A\",\"folder\":\"\"},{\"name\":\"\",\"folder\":\"" rule "\"}]\r\n"              \
    "if header :is \"subject\" \"A\" {\r\n    fileinto :create \"" command "\";\r\n}\r\n"

static void filters_follow_renames(void **state)
{
    (void)state;
    static const struct {
        uint32_t format;
        const char *from, *to, *before, *after; /* after NULL: unchanged */
    } cases[] = {
        {7, "A", "B/\"\\", FILTERS("A", "A"), FILTERS("B/\\\"\\\\", "B/\\\"\\\\")},
        {7, "A\"", "B", FILTERS("A\\\"/x", "A\\\"/x"), FILTERS("B/x", "B/x")},
        {7, "A", "B", FILTERS("AB", "AB"), NULL},
        {7, "A", "B", FILTERS("A", "A/edited"), NULL},
        {7, "A", "B", "require \"fileinto\";\r\n    fileinto :create \"A\";", NULL},
        {7, "A", "Trash/A", FILTERS("A", "A"), NULL},
        {7, "INBOX", "B", FILTERS("INBOX", "INBOX"), NULL},
        {6, "A", "B", FILTERS("A", "A"), NULL},
    };
    static const char *const names[] = {"account-filters", "account-filters-2"};
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct fx f;
        struct store_sieve s;
        struct store_script script;
        struct slice text;
        open_format(&f, cases[i].format);
        (void)fx_create(&f, ANN, cases[i].from);
        for (size_t k = 0; k < 2; k++)
            assert_int_equal(fx_script_put(&f, "1", names[k], slice_str(cases[i].before), SCRIPT_ACTIVE), 0);
        assert_int_equal(fx_rename(&f, ANN, cases[i].from, cases[i].to), 0);
        struct store_view *v = view(&f);
        assert_int_equal(store_sieve_get(v, &(struct script_owner){.kind = SCRIPT_OWNER_ACCOUNT, .account = ANN}, &s),
                         0);
        while (store_script_next(&s.scripts, &script)) {
            assert_true(store_script_text(v, script.version, &text) == 0 && text.n == script.size);
            assert_true(slice_eq(text, slice_str(cases[i].after ? cases[i].after : cases[i].before)));
        }
        store_view_close(&v);
        fx_close(&f);
    }
}

static void special_use_ends_in_trash(void **state)
{
    (void)state;
    for (uint32_t format = 6; format <= 7; format++) {
        struct fx f;
        open_format(&f, format);
        assert_int_equal(fx_rename(&f, ANN, "Trash", "Bin"), 0);
        assert_int_equal(fx_rename(&f, ANN, "Sent", "Trash/Sent"), 0);
        assert_int_not_equal(fx_info(&f, fx_mailbox(&f, ANN, "Trash/Sent")).use, 0);
        assert_int_equal(fx_rename(&f, ANN, "Trash", "Bin/a/b"), 0);
        assert_int_equal(fx_info(&f, fx_mailbox(&f, ANN, "Bin/a/b/Sent")).use == 0, format == 7);
        fx_close(&f);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(scripts_follow_rfc_5804),
        cmocka_unit_test(scripts_are_limited),
        cmocka_unit_test(filters_follow_renames),
        cmocka_unit_test(special_use_ends_in_trash),
        cmocka_unit_test(owners_are_listed_and_removed),
        cmocka_unit_test(older_formats_ignore_sieve),
        cmocka_unit_test(stores_fall_back_to_keep),
        cmocka_unit_test(rights_and_quotas_hold),
        cmocka_unit_test(refused_redirects_keep_the_message),
        cmocka_unit_test(one_reply_until_the_key_expires),
        cmocka_unit_test(keys_are_capped_and_swept),
        cmocka_unit_test(changed_duplicate_key_is_a_conflict),
        cmocka_unit_test(fallback_has_its_own_body_and_flags),
        cmocka_unit_test(relying_on_a_removed_account_is_a_conflict),
        cmocka_unit_test(malformed_or_heavy_effects_are_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
