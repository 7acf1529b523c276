/* The account stream, driven by the table of parts. An account with data in every part goes through each pair of the store's events,
 * and is then dumped, removed and loaded, with an interruption at every command. The scenario account-lifecycle does the same with
 * the events that need a node. */
#include "node/transfer/stream/transfer.h"
#include "store/account_parts.h"
#include "store/hidden.h"
#include "store/user_addresses.h"
#include "tests/unit/store/support_attributes.h"
#include "tests/unit/store/support_dav.h"
#include "tests/unit/store/support_email.h"
#include "tests/unit/store/support_queue.h"
#include "tests/unit/store/support_record.h"
#include "tests/unit/store/support_sieve.h"

#include <inttypes.h>

#define OK(call) assert_int_equal(call, 0)
#define SHOW(s) (int)(s).n, (s).n ? (const char *)(s).p : ""
#define NONE SLICE_LITERAL("")
#define BOB "bob@x.org"

static struct qx q;
static struct fx *const f = &q.f;
static uint64_t ann, bob;
static char *address; /* ann's */
static struct store_view *v;
static struct buf shown;

/* ---- fillers ---- */

static const char *owner(void)
{
    static char id[24];
    (void)snprintf(id, sizeof id, "%" PRIu64, ann);
    return id;
}

static void user_set(Merlion__UserSet op)
{
    op.base.descriptor = &merlion__user_set__descriptor;
    op.address = address;
    OK(fx_run(f, LOAD_COMMAND(USER_SET, user_set, &op)));
}

static void profile_fill(void)
{
    user_set(
        (Merlion__UserSet){.has_quota_messages = true, .quota_messages = 900, .has_keep_days = true, .keep_days = 77});
}

static void mail_fill(void)
{
    OK(fx_create(f, ann, "Work/Open"));
    OK(fx_create(f, ann, "Work/Open/Private"));

    OK(fx_rename(f, ann, "Sent", "Outbox"));
    OK(fx_delete(f, ann, "Archive"));
    OK(fx_subscribe(f, ann, "Archive", false));
    OK(fx_subscribe(f, ann, "Junk", false));
    OK(fx_subscribe(f, ann, "Gone", true));
    OK(fx_append(f, fx_mailbox(f, ann, "INBOX"), 1, LOAD_BATCH_MAX + 1, 1, "work"));
    OK(fx_append(f, fx_mailbox(f, ann, "INBOX"), 1, 1, 4, NULL)); /* an identical copy */
    OK(fx_append(f, fx_mailbox(f, ann, "Work/Open"), 1, 2, 0, "other"));
}

static void retained_fill(void)
{
    OK(fx_append(f, fx_mailbox(f, ann, "Trash"), 90, 1, 0, NULL));
    OK(fx_expunge(f, fx_mailbox(f, ann, "Trash"), "1", true));
}

static void annotate(uint64_t mailbox, char *name, char *value)
{
    Merlion__SetNotes op = MERLION__SET_NOTES__INIT;
    Merlion__Note note = MERLION__NOTE__INIT;
    note.name = name;
    note.value = (ProtobufCBinaryData){strlen(value), (uint8_t *)value};
    op.account = ann;
    op.mailbox = mailbox;
    op.notes = &(Merlion__Note *){&note};
    op.n_notes = 1;
    OK(fx_run(f, LOAD_COMMAND(SET_NOTES, set_notes, &op)));
}

static void annotations_fill(void)
{
    annotate(0, "/private/comment", "server");
    annotate(fx_mailbox(f, ann, "INBOX"), "/private/comment", "private");
    annotate(fx_mailbox(f, ann, "Work/Open"), "/shared/comment", "shared");
    annotate(fx_mailbox(f, ann, "Drafts"), "specialuse", "\1");
}

static void rights_set(uint64_t mailbox, char *member, uint32_t rights)
{
    Merlion__SetRights op = MERLION__SET_RIGHTS__INIT;
    op.mailbox = mailbox;
    op.member = member;
    op.rights = rights;
    OK(fx_run(f, LOAD_COMMAND(SET_RIGHTS, set_rights, &op)));
}

static void shares_fill(void)
{
    Merlion__Share op = MERLION__SHARE__INIT;
    op.address = address;
    op.members = &(char *){BOB};
    op.n_members = 1;
    op.rights = STORE_RIGHTS_ALL;
    op.send_as = true;
    OK(fx_run(f, LOAD_COMMAND(SHARE, share, &op)));
    rights_set(fx_mailbox(f, ann, "Trash"), BOB, 0);
    rights_set(fx_mailbox(f, ann, "Work/Open"), BOB, STORE_RIGHT_LOOKUP); /* its child must not inherit this */
    rights_set(fx_mailbox(f, bob, "Sent"), address, STORE_RIGHT_LOOKUP | STORE_RIGHT_READ);
}

static void scheduled_fill(void)
{
    OK(qx_delay(&q, ann, 1, 1000000000));
}

static void jmap_fill(void)
{
    Merlion__ObjectSet o = MERLION__OBJECT_SET__INIT;
    Merlion__MailboxOrder order = MERLION__MAILBOX_ORDER__INIT;
    o.account = ann;
    o.type = EMAIL_TYPE_IDENTITY;
    o.value = (ProtobufCBinaryData){4, (uint8_t *)"same"};
    OK(fx_object(f, &o));
    OK(fx_object(f, &o));
    o.id = OBJECT_CHOSEN_BIT | 7;
    OK(fx_object(f, &o));
    order.mailbox = fx_mailbox(f, ann, "Junk");
    order.sort_order = 3;
    OK(fx_run(f, LOAD_COMMAND(MAILBOX_ORDER, mailbox_order, &order)));
}

static void scripts_fill(void)
{
    OK(fx_script_put(f, owner(), "on", SLICE_LITERAL("keep;"), SCRIPT_ACTIVE));
    OK(fx_script_put(f, owner(), "off", SLICE_LITERAL("discard;"), SCRIPT_INACTIVE));
    OK(fx_vacation(f, ann, "Away", "Back soon", 1900000000000));
    OK(fx_forward(f, ann, "far@y.org"));
}

static void dav_fill(void)
{
    fx_dav_fill(f, ann, bob);
}

static void addresses_fill(void)
{
    OK(fx_alias(f, "other@x.org", address, NULL));
}

/* ---- what the views show of a part, independently of its dump. m is NULL once, and then each mailbox ---- */

static bool pair_show(void *arg, struct slice name, struct slice value)
{
    (void)arg;
    buf_printf(&shown, "%.*s=%.*s\n", SHOW(name), SHOW(value));
    return true;
}

static void profile_show(const struct store_mailbox *m)
{
    struct store_account a;
    OK(store_account_get(v, ann, &a));
    if (!m)
        buf_printf(&shown, "%.*s %.*s %d %d %d %" PRIu64 " %" PRIu64 "\n", SHOW(a.address), SHOW(a.password), a.state,
                   a.held, a.keep_days, a.quota_bytes, a.own_messages);
}

static bool message_show(void *keywords, const struct store_message *m)
{
    struct slice summary;
    OK(store_summary(v, m->email_id, &summary));
    buf_printf(&shown, "%.*s %u %" PRId64 " %" PRIu64 " %x\n", SHOW(summary), m->flags, m->internal_ms, m->size,
               get_le32(m->hash.b));
    KEYWORD_SET_EACH(slot, &m->keywords)
        pair_show(NULL, NONE, keyword_table_name(keywords, slot));
    return true;
}

static void mail_show(const struct store_mailbox *m)
{
    if (!m)
        return;
    struct keyword_table keywords = m->keywords;
    buf_printf(&shown, "%.*s %u %d %d\n", SHOW(m->name), m->use, m->subscribed, m->selectable);
    store_message_each(v, m->id, 1, UINT32_MAX, message_show, &keywords);
}

static void annotations_show(const struct store_mailbox *m)
{
    for (unsigned kind = 0; m && kind <= ANNOTATION_SERVER; kind++)
        store_note_each(v, m->id, (enum annotation)kind, pair_show, NULL);
}

static bool rights_show(void *arg, const struct store_sharing *s)
{
    (void)arg;
    buf_printf(&shown, "%.*s %u %d %d\n", SHOW(s->member), s->rights, s->send_as, s->common_seen);
    return true;
}

static void shares_show(const struct store_mailbox *m)
{
    struct store_mailbox sent;
    OK(store_mailbox_find(v, bob, SLICE_LITERAL("Sent"), &sent));
    store_member_rights_each(v, m ? ann : bob, m ? m->id : sent.id, rights_show, NULL);
}

static bool identity_show(void *arg, const struct store_object *o)
{
    return pair_show(arg, slice_str(o->id == (OBJECT_CHOSEN_BIT | 7) ? "chosen" : "given"), o->value);
}

static void jmap_show(const struct store_mailbox *m)
{
    struct email_mailbox e;
    if (!m)
        store_object_each(v, ann, EMAIL_TYPE_IDENTITY, 0, identity_show, NULL);
    else if (store_email_mailbox_get(v, ann, m->id, &e) == 0 && e.sort_order)
        buf_printf(&shown, "order %u\n", e.sort_order);
}

static void scripts_show(const struct store_mailbox *m)
{
    struct store_sieve all;
    struct store_script s;
    struct store_vacation vacation;
    struct store_forward forward;
    if (m || store_sieve_get(v, &(struct script_owner){.kind = SCRIPT_OWNER_ACCOUNT, .account = ann}, &all))
        return;
    for (struct slice script; store_script_next(&all.scripts, &s); pair_show(NULL, s.name, script))
        OK(store_script_text(v, s.version, &script));
    OK(store_vacation_get(v, all.vacation, &vacation));
    OK(store_forward_get(v, all.forward, &forward));
    pair_show(NULL, vacation.subject, vacation.text);
    buf_printf(&shown, "%.*s %" PRId64 " %.*s %d\n", SHOW(all.active.name), vacation.until_ms, SHOW(forward.targets),
               forward.keep);
}

static void properties_show(struct slice list)
{
    for (struct slice name, value; dav_properties_next(&list, &name, &value);)
        pair_show(NULL, name, value);
}

static bool item_show(void *arg, const struct dav_item *i)
{
    OK(store_dav_item_read(v, i, &shown));
    buf_printf(&shown, " %.*s %.*s %.*s %u %u %" PRId64 " %" PRId64 " %" PRId64 " ", SHOW(i->etag),
               SHOW(i->schedule_tag), SHOW(i->summary), i->component, i->flags, i->start_s, i->end_s, i->modified_ms);
    return pair_show(arg, i->name, i->uid);
}

static bool grant_show(void *arg, const struct dav_grant *g)
{
    (void)arg;
    buf_printf(&shown, "grant %d %d\n", g->grantee == bob, g->level);
    properties_show(g->properties);
    return true;
}

static bool collection_show(void *arg, const struct dav_collection *c)
{
    buf_printf(&shown, "%.*s %d %u\n", SHOW(c->name), c->kind, c->components);
    properties_show(store_dav_properties(v, c));
    store_dav_item_each(v, c, NONE, item_show, arg);
    store_dav_grant_each(v, ann, c->id, grant_show, arg);
    return true;
}

static void dav_show(const struct store_mailbox *m)
{
    char id[DAV_ACCOUNT_ID_SIZE];
    struct store_account a;
    if (m)
        return;
    OK(store_account_get(v, ann, &a));
    OK(store_dav_account_find(v, store_dav_account_id(v, &a, id), &a));
    buf_printf(&shown, "%s %d\n", id, a.id == ann);
    store_dav_collection_each(v, ann, collection_show, NULL);
    store_dav_received_each(v, ann, grant_show, NULL);
}

static void addresses_show(const struct store_mailbox *m)
{
    if (!m)
        buf_printf(&shown, "alias %d\n", store_address_belongs(v, ann, SLICE_LITERAL("other@x.org")));
}

/* Attributes are filled and compared from the table. A part with tables needs a filler, and one with a stream also `show`. */
static const struct filler {
    const char *part;
    void (*fill)(void);
    void (*show)(const struct store_mailbox *m);
} fillers[] = {
    {"profile", profile_fill, profile_show},
    {"mail", mail_fill, mail_show},
    {"retained", retained_fill, NULL},
    {"annotations", annotations_fill, annotations_show},
    {"shares", shares_fill, shares_show},
    {"scheduled", scheduled_fill, NULL},
    {"jmap", jmap_fill, jmap_show},
    {"scripts", scripts_fill, scripts_show},
    {"dav", dav_fill, dav_show},
    {"addresses", addresses_fill, addresses_show},
};

static const char *const attributes[] = {
#define TABLE(name)
#define ATTRIBUTE(pattern) pattern,
#define PART(id, leave, reinstate, secure, owns) owns
#include "store/account_parts.def"
};

static struct filler filler_of(const struct account_part *part)
{
    for (size_t i = 0; i < sizeof fillers / sizeof *fillers; i++)
        if (strcmp(fillers[i].part, part->name) == 0)
            return fillers[i];
    return (struct filler){0};
}

static bool parts_show(void *arg, const struct store_mailbox *m)
{
    (void)arg;
    for (size_t i = 0; i < sizeof fillers / sizeof *fillers; i++)
        if (fillers[i].show)
            fillers[i].show(m);
    return true;
}

/* The caller frees it. */
static char *account_show(void)
{
    OK(store_view_open(f->s, &v));
    store_attribute_each(v, owner_account(ann), NONE, NONE, pair_show, NULL);
    parts_show(NULL, NULL);
    store_mailbox_each(v, ann, parts_show, NULL);
    store_view_close(&v);
    char *all = mem_strndup(buf_slice(&shown));
    buf_close(&shown);
    return all;
}

static void account_expect(const char *expected)
{
    char *now = account_show();
    size_t line = 0; /* cmocka prints only the start of a text */
    for (size_t i = 0; now[i] && now[i] == expected[i]; i++)
        line = now[i] == '\n' ? i + 1 : line;
    assert_string_equal(now + line, expected + line);
    mem_free(now);
}

static void world_open(uint32_t format)
{
    fx_open(f);
    fx_format(f, format);
    OK(fx_domain(f, "x.org", BOB));
    bob = fx_user(f, BOB, 0);
    ann = fx_user(f, address = "ann@x.org", 0);
}

static void account_fill(void)
{
    for (size_t i = 0; i < sizeof attributes / sizeof *attributes; i++)
        OK(fx_attribute_set(f, owner(), attributes[i], attributes[i]));
    for (size_t i = 0; i < sizeof fillers / sizeof *fillers; i++)
        fillers[i].fill();
}

/* ---- events ---- */

static void hold(void)
{
    user_set((Merlion__UserSet){.has_held = true, .held = true});
}

static void lock(void)
{
    user_set((Merlion__UserSet){.has_locked = true, .locked = true, .keep_mail = true});
}

static void refuse_mail(void)
{
    user_set((Merlion__UserSet){.has_locked = true, .locked = true});
}

static void stop_sending(void)
{
    user_set((Merlion__UserSet){.has_locked = true, .locked = true, .keep_login = true});
}

static void overfill(void)
{
    user_set((Merlion__UserSet){.has_quota = true, .quota_bytes = 500});
}

static void readdress(void)
{
    Merlion__UserRename op = MERLION__USER_RENAME__INIT;
    op.from = address;
    op.to = address = "anne@x.org";
    OK(fx_run(f, LOAD_COMMAND(USER_RENAME, user_rename, &op)));
}

/* ---- dump, remove, load ---- */

static int record_keep(void *stream, struct stream_record record)
{
    buf_put_bytes(stream, record.type);
    buf_put_bytes(stream, record.value);
    return 0;
}

static struct buf dump(void)
{
    struct buf stream = {0};
    struct store_account a;
    OK(store_view_open(f->s, &v));
    OK(store_account_get(v, ann, &a));
    OK(account_dump(v, &a, &(struct dump_order){.read = record_keep, .arg = &stream, .with_aliases = true}));
    store_view_close(&v);
    return stream;
}

static void account_remove(void)
{
    Merlion__UserRemove op = MERLION__USER_REMOVE__INIT;
    op.address = address;
    op.erase = true;
    if (fx_run(f, LOAD_COMMAND(USER_REMOVE, user_remove, &op)) == ERR_DENIED) {
        user_set((Merlion__UserSet){.has_held = true});
        fx_run(f, LOAD_COMMAND(USER_REMOVE, user_remove, &op));
    }
    OK(f->result->status);
}

static unsigned commands_left;

static int commit(struct load_target *t, const Merlion__Command *c, Merlion__Result **result_r)
{
    Merlion__Command copy = *c;
    (void)t;
    if (commands_left == 0)
        return ERR_UNAVAILABLE;
    commands_left--;
    f->answered = f->seq;
    if (fx_run(f, &copy))
        return f->result->status;
    *result_r = f->result;
    f->result = NULL;
    return 0;
}

static int body_take(struct load_target *t, const struct stream_message *m, bool is_present)
{
    (void)t, (void)m, (void)is_present;
    return 0;
}

static int bodies_put(struct load_target *t, Merlion__Body *bodies)
{
    (void)t;
    for (unsigned i = 0; i < LOAD_BATCH_MAX; i++)
        bodies[i].until_ms = INT64_MAX;
    return 0;
}

static int bodies_end(struct load_target *t, bool committed)
{
    (void)t, (void)committed;
    return 0;
}

/* The node dies after that many commands. */
static int load(const struct buf *stream, uint64_t account, unsigned commands)
{
    struct load_target target = {f->s, NULL, commit, body_take, bodies_put, bodies_end, NULL, NULL};
    struct account_transfer t = {.load = {.target = &target, .totals = &(struct load_totals){0}, .account = account}};
    int rc = 0;
    commands_left = commands;
    for (struct reader in = {.in = buf_slice(stream)}; rc >= 0 && in.in.n > 0;) {
        struct slice type = read_bytes(&in, SIZE_MAX);
        rc = account_transfer_record(&t, (struct stream_record){type, read_bytes(&in, SIZE_MAX)});
    }
    ann = t.load.account;
    account_transfer_close(&t);
    return rc;
}

static bool user_is_other(void *arg, struct slice name, uint64_t account)
{
    (void)arg, (void)name;
    assert_int_not_equal(account, ann);
    return true;
}

static bool mailbox_is_other(void *arg, const struct store_mailbox *m)
{
    return user_is_other(arg, m->name, m->account);
}

static void hidden_expect(void)
{
    struct store_account a;
    struct arena arena = {0};
    uint64_t found;
    unsigned n;
    OK(store_view_open(f->s, &v));
    assert_int_equal(store_hidden_next(v, 0), ann);
    assert_int_equal(store_account_find(v, slice_str(address), &a), ERR_NOTFOUND);
    assert_int_equal(store_resolve(v, slice_str(address), &found, 1, &n, NULL), RESOLVE_HIDDEN);
    assert_false(store_sends_as(v, ann, bob));
    store_user_address_each(v, NONE, NONE, user_is_other, NULL);
    store_view_as(v, bob);
    store_visible_each(v, &arena, (struct name_range){0}, NULL, mailbox_is_other, NULL);
    assert_int_equal(store_email_ready(v, ann), ERR_NOTFOUND);
    store_view_close(&v);
    arena_close(&arena);

    assert_int_equal(fx_user_set(f, address, "", 0, -1), ERR_NOTFOUND);
    f->actor = bob;
    assert_int_equal(fx_append(f, fx_mailbox(f, ann, "INBOX"), 99, 1, 0, NULL), ERR_NOTFOUND);
    f->actor = 0;
}

static void unfinished_expect(void)
{
    struct store_account a;
    OK(store_view_open(f->s, &v));
    OK(store_account_get_any(v, ann, &a));
    assert_true(!account_logs_in(a.state) && account_is_loading(&a));
    store_view_close(&v);
    hidden_expect();
}

static void round_trips(void)
{
    char *before = account_show();
    struct buf stream = dump();
    for (unsigned commands = 1, done = false; !done; commands++) {
        account_remove();
        int rc = load(&stream, 0, commands);
        done = rc == 0;
        if (!done) {
            assert_int_equal(rc, ERR_UNAVAILABLE);
            unfinished_expect();
            OK(load(&stream, 0, UINT32_MAX));
        }
        account_expect(before);
    }
    OK(load(&stream, ann, 0)); /* nothing is missing */
    fx_upkeep(f);
    account_expect(before);
    buf_close(&stream);
    mem_free(before);
}

/* ---- tests ---- */

static void every_part_has_a_filler(void **state)
{
    (void)state;
    world_open(store_format_newest);
    for (const struct account_part *const *p = account_parts; *p; p++) {
        struct filler filler = filler_of(*p);
        bool has_table = false;
        for (unsigned t = 0; t < TABLE_N; t++)
            has_table |= account_part_of_table(t) == *p;
        if ((has_table && !filler.fill) || ((*p)->stream && !filler.show))
            fail_msg("the part %s needs a row in fillers[]", (*p)->name);
        if (!filler.fill || !filler.show)
            continue;
        char *before = account_show();
        filler.fill();
        char *after = account_show();
        assert_string_not_equal(before, after);
        mem_free(before);
        mem_free(after);
    }
    fx_close(f);
}

/* Also each event alone, in the previous format too. */
static void pairs_of_events(void **state)
{
    static void (*const events[])(void) = {hold, readdress, overfill, lock, refuse_mail, stop_sending};
    enum { EVENTS = sizeof events / sizeof *events };
    (void)state;
    for (unsigned i = 0; i < EVENTS; i++)
        for (unsigned k = i; k <= EVENTS; k++) {
            world_open(k == EVENTS ? store_format_newest - 1 : store_format_newest);
            account_fill();
            events[i]();
            if (k > i && k < EVENTS)
                events[k]();
            round_trips();
            fx_close(f);
        }
}

static void abandoned_account_leaves_nothing(void **state)
{
    uint64_t before[TABLE_N];
    (void)state;
    world_open(store_format_newest);
    account_fill();
    hold();
    struct buf stream = dump();
    account_remove();
    fx_upkeep(f);
    for (unsigned t = 0; t < TABLE_N; t++)
        before[t] = fx_records(f, t);
    stream.base[buf_len(&stream) - 1]++; /* the version of "end" */
    assert_int_equal(load(&stream, 0, UINT32_MAX), ERR_PROTOCOL);
    fx_upkeep(f);
    fx_scrub(f);
    unfinished_expect();
    account_remove();
    fx_upkeep(f);
    for (unsigned t = 0; t < TABLE_N; t++)
        if ((account_part_of_table(t) || t == TABLE_CHORE || t == TABLE_ATTRIBUTE) && fx_records(f, t) != before[t])
            fail_msg("records are left in the table %s", table_name((enum table)t));
    buf_close(&stream);
    fx_close(f);
}

static void restore_points_are_not_mixed(void **state)
{
    (void)state;
    world_open(store_format_newest);
    account_fill();
    struct buf older = dump();
    OK(fx_attribute_set(f, owner(), "app-passwords", ""));
    struct buf newer = dump();
    char *expected = account_show();
    account_remove();
    assert_int_equal(load(&older, 0, 20), ERR_UNAVAILABLE);
    OK(load(&newer, 0, UINT32_MAX));
    account_expect(expected);
    mem_free(expected);
    buf_close(&older);
    buf_close(&newer);
    fx_close(f);
}

static void secured_account_gets_no_rights_back(void **state)
{
    (void)state;
    for (int secured = 0; secured < 2; secured++) {
        world_open(store_format_newest);
        rights_set(fx_mailbox(f, ann, "Sent"), BOB, STORE_RIGHTS_ALL);
        struct buf stream = dump();
        OK(fx_delete(f, ann, "Sent"));
        OK(fx_attribute_set(f, owner(), "credentials.revoked", secured ? "1" : ""));
        OK(load(&stream, ann, UINT32_MAX));
        f->actor = bob;
        assert_int_equal(fx_append(f, fx_mailbox(f, ann, "Sent"), 1, 1, 0, NULL), secured ? ERR_NOTFOUND : 0);
        buf_close(&stream);
        fx_close(f);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_part_has_a_filler),
        cmocka_unit_test(pairs_of_events),
        cmocka_unit_test(abandoned_account_leaves_nothing),
        cmocka_unit_test(restore_points_are_not_mixed),
        cmocka_unit_test(secured_account_gets_no_rights_back),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
