/* What releases have promised. format-1.txt beside this has the fields of all commands, a log, and the digest of the state
 * behind each command of it, as release 0.2.0 made them. Each later build reads the same fields, and makes the same of that log,
 * down to the words of a refusal: nodes of both versions apply it side by side, and their states must stay equal. What a new
 * format brings comes into a file of its own; this one never changes again.
 *
 * `test_store_release --write` makes the file of the newest format, while that is not released yet. */
#include "store/global_id.h"
#include "store/migration.h"
#include "store/queue_handover.h"
#include "store/submission.h"
#include "store/tiering.h"
#include "tests/unit/store/support_attributes.h"
#include "tests/unit/store/support_dav.h"
#include "tests/unit/store/support_email.h"
#include "tests/unit/store/support_mirror.h"
#include "tests/unit/store/support_queue.h"
#include "tests/unit/store/support_sieve.h"

#include <stdlib.h>

static const char *const files[] = {"format-1.txt", "format-2.txt", "format-3.txt", "format-4.txt",
                                    "format-5.txt", "format-6.txt", "format-7.txt", "format-8.txt"};
enum { FILES = sizeof files / sizeof *files };

/* ---- a log in which every command takes effect, and most are refused ---- */

static void members(struct fx *f)
{
    Merlion__MemberSet m = MERLION__MEMBER_SET__INIT;
    Merlion__MemberRemove gone = MERLION__MEMBER_REMOVE__INIT;
    Merlion__FormatRaise raise = MERLION__FORMAT_RAISE__INIT;
    uint8_t pin[STORE_PIN_N] = "a certificate's hash, 32 octets";
    m.id = 1;
    m.name = text("n1");
    m.address = text("n1.x.org:7450");
    m.version = text(MERLION_VERSION);
    m.format_max = raise.format = store_format_newest;
    m.instance = 7;
    m.pins = (ProtobufCBinaryData){sizeof pin, pin};
    COMMAND(set, member_set, MEMBER_SET, m);
    COMMAND(remove, member_remove, MEMBER_REMOVE, gone);
    COMMAND(up, format_raise, FORMAT_RAISE, raise);
    assert_int_equal(fx_run(f, &set), 0);
    m.id = gone.id = 2;
    m.name = text("n2");
    m.invited_until_ms = f->time_ms + 1000;
    m.invitation = m.pins;
    m.pins.len = 0;
    assert_int_equal(fx_run(f, &set), 0);
    assert_int_equal(fx_run(f, &up), 0);
    assert_int_equal(fx_run(f, &remove), 0);
    fx_run(f, &remove);
    raise.format = 0;
    fx_run(f, &up);
    raise.format = 1000;
    fx_run(f, &up);
}

static void people(struct fx *f)
{
    Merlion__DomainRemove domain = MERLION__DOMAIN_REMOVE__INIT;
    Merlion__UserRemove user = MERLION__USER_REMOVE__INIT;
    Merlion__AliasRemove alias = MERLION__ALIAS_REMOVE__INIT;
    COMMAND(no_domain, domain_remove, DOMAIN_REMOVE, domain);
    COMMAND(no_user, user_remove, USER_REMOVE, user);
    COMMAND(no_alias, alias_remove, ALIAS_REMOVE, alias);
    assert_int_equal(fx_setting(f, "postmaster", "u@x.org", false), 0);
    fx_setting(f, "postmaster", "v@x.org", true);
    fx_setting(f, "no space", "x", false);
    assert_int_equal(fx_domain(f, "y.org", "u@x.org"), 0);
    fx_domain(f, "y.org", NULL);
    fx_domain(f, "not one", NULL);
    assert_int_equal(fx_user(f, "v@x.org", 1000), 2);
    fx_user(f, "v@x.org", 0);
    fx_user(f, "v@z.org", 0);
    fx_user(f, "v", 0);
    assert_int_equal(fx_user_set(f, "v@x.org", "{other}", 1, 500), 0);
    assert_int_equal(fx_user_set(f, "v@x.org", "", 0, -1), 0);
    fx_user_set(f, "nobody@x.org", "", 0, -1);
    assert_int_equal(fx_alias(f, "all@x.org", "v@x.org", "w@elsewhere.org"), 0);
    fx_alias(f, "u@x.org", "v@x.org", NULL);
    fx_alias(f, "none@x.org", NULL, NULL);
    alias.address = text("all@x.org");
    assert_int_equal(fx_run(f, &no_alias), 0);
    fx_run(f, &no_alias);
    domain.name = text("x.org");
    fx_run(f, &no_domain);
    domain.name = text("y.org");
    assert_int_equal(fx_run(f, &no_domain), 0);
    fx_run(f, &no_domain);
    user.address = text("nobody@x.org");
    fx_run(f, &no_user);
}

static void mailboxes(struct fx *f)
{
    assert_int_equal(fx_create(f, 1, "Work/2026"), 0);
    fx_create(f, 1, "Work/2026");
    fx_create(f, 1, "INBOX");
    fx_create(f, 99, "x");
    assert_int_equal(fx_subscribe(f, 1, "Work", true), 0);
    assert_int_equal(fx_rename(f, 1, "Work", "Archive of work"), 0);
    fx_rename(f, 1, "none", "other");
    fx_rename(f, 1, "Archive of work", "Sent");
    fx_delete(f, 1, "none");
    fx_delete(f, 1, "INBOX");
}

static void mail(struct fx *f)
{
    uint64_t inbox = fx_mailbox(f, 1, "INBOX"), work = fx_mailbox(f, 1, "Archive of work/2026");
    const uint64_t both[] = {1, 2, 99};
    for (unsigned i = 1; i <= 3; i++)
        assert_int_equal(fx_deliver(f, i, both, 3), 0);
    fx_deliver(f, 4, both + 2, 1);
    assert_int_equal(fx_append(f, inbox, 10, 5, 1, "$Later"), 0);
    fx_append(f, 99, 10, 1, 0, NULL);
    fx_append(f, fx_mailbox(f, 2, "INBOX"), 20, 8, 0, NULL); /* beyond its quota */
    assert_int_equal(fx_flags(f, inbox, "1:3,5", 1, 9, "Keyword", UINT64_MAX), 0);
    assert_int_equal(fx_flags(f, inbox, "2", 0, 0, NULL, 5), 0);
    assert_int_equal(fx_flags(f, inbox, "5:8", 2, 1, "$later", UINT64_MAX), 0);
    fx_flags(f, 99, "1", 0, 0, NULL, UINT64_MAX);
    assert_int_equal(fx_copy(f, inbox, "2:6", work, false), 0);
    assert_int_equal(fx_copy(f, inbox, "7", work, true), 0);
    fx_copy(f, inbox, "7", 99, true);
    assert_int_equal(fx_expunge(f, inbox, NULL, false), 0);
    assert_int_equal(fx_expunge(f, inbox, "4", true), 0);
    fx_expunge(f, 99, NULL, false);
    f->time_ms += 60000;
    assert_int_equal(fx_undelete(f, 1, "1:2", ""), 0);
    assert_int_equal(fx_delete(f, 1, "Archive of work/2026"), 0);
    fx_upkeep(f);
    assert_int_equal(fx_undelete(f, 1, "1", "Back"), 0);
    fx_undelete(f, 1, "1", "a//b");
}

static void moving_in(struct fx *f)
{
    Merlion__MailboxOrigin origin = MERLION__MAILBOX_ORIGIN__INIT;
    Merlion__Append append = MERLION__APPEND__INIT;
    Merlion__AppendMessage one = MERLION__APPEND_MESSAGE__INIT, *list[] = {&one};
    struct fx_body body;
    assert_int_equal(fx_create(f, 1, "Moved"), 0);
    origin.mailbox = append.mailbox = fx_mailbox(f, 1, "Moved");
    origin.uidvalidity = append.origin = 1234567890;
    origin.uidnext = 40;
    COMMAND(from, mailbox_origin, MAILBOX_ORIGIN, origin);
    assert_int_equal(fx_run(f, &from), 0);
    fx_body(&body, 30);
    one.body = &body.body;
    one.uid = 41;
    one.uidl = text("0000002900000000");
    append.messages = list;
    append.n_messages = 1;
    COMMAND(take, append, APPEND, append);
    assert_int_equal(fx_run(f, &take), 0);
    fx_run(f, &take);
    append.origin++;
    fx_run(f, &take);
}

static void queue(struct qx *q)
{
    const struct qx_enqueue two = {
        .legs = "a.org:p,q b.org:r", .body = 40, .account = 1, .sender = "u@x.org", .notify = 2};
    const struct qx_enqueue held = {
        .legs = "a.org:s", .body = 41, .sender = "u@x.org", .node = 3, .boot = 7, .lease_ms = 1000};
    const struct qx_enqueue notice = {.body = 42, .local = 1, .sender = ""};
    const struct qx_outcome failed = {.item = 1, .leg = 2, .attempt = 1, .how = "f", .notice = {&notice}};
    const uint64_t items[] = {1, 2, 99};
    assert_int_equal(qx_enqueue(q, &two), 0);
    assert_int_equal(qx_enqueue(q, &held), 0);
    assert_int_equal(qx_lease(q, 1, 5, "a.org:2 b.org:1", 10), 0);
    qx_outcome(q, 1, 5, 1, 1, 1, "dt", 5000);
    qx_outcomes(q, 1, 5, &failed, 1);
    qx_outcome(q, 1, 5, 1, 1, 1, "dt", 5000); /* it is not leased any more */
    qx_control(q, HOLD, items, 3);
    qx_control(q, RELEASE, items, 3);
    qx_control(q, RETRY, items, 3);
    assert_int_equal(qx_void(q, 3, 8, 10), 1);
    assert_int_equal(qx_lease(q, 1, 6, "a.org:1", 0), 0);
    qx_control(q, CANCEL, items, 3);
    qx_outcome(q, 1, 6, 1, 1, 2, "-", 0);
}

/* What is sent again: the same command, and the same mail. */
static void retries(struct fx *f)
{
    Merlion__Deliver deliver = MERLION__DELIVER__INIT;
    Merlion__Told told = MERLION__TOLD__INIT;
    ProtobufCBinaryData print = {16, (uint8_t *)text("0123456789abcdef")};
    struct fx_body body;
    uint64_t account = 1;
    fx_body(&body, 50);
    deliver.body = &body.body;
    deliver.accounts = &account;
    deliver.n_accounts = 1;
    deliver.fingerprint = print;
    COMMAND(send, deliver, DELIVER, deliver);
    COMMAND(tell, told_only, TOLD_ONLY, told);
    assert_int_equal(fx_run(f, &send), 0);
    fx_run(f, &send);
    f->seq--;
    fx_run(f, &send);
    deliver.again = true;
    deliver.again_of = f->result->id;
    f->time_ms += 2000;
    assert_int_equal(fx_run(f, &send), 0);
    assert_int_equal(fx_run(f, &send), ERR_CONFLICT);
    tell.told = &print;
    tell.n_told = 1;
    f->answered = f->seq;
    assert_int_equal(fx_run(f, &tell), 0);
    Merlion__Deliver report = deliver;
    report.fingerprint.len = 0;
    deliver.journal = &report;
    assert_int_equal(fx_run(f, &send), 0);
    Merlion__Command unknown = MERLION__COMMAND__INIT;
    fx_run(f, &unknown);
    Merlion__UserRemove user = MERLION__USER_REMOVE__INIT;
    user.address = text("v@x.org");
    COMMAND(remove, user_remove, USER_REMOVE, user);
    assert_int_equal(fx_run(f, &remove), 0);
    Merlion__UserReinstate back = MERLION__USER_REINSTATE__INIT;
    back.account = f->result->id;
    back.address = user.address;
    COMMAND(reinstate, user_reinstate, USER_REINSTATE, back);
    assert_int_equal(fx_run(f, &reinstate), 0);
    assert_int_equal(fx_run(f, &reinstate), ERR_NOTFOUND);
    user.erase = true;
    assert_int_equal(fx_run(f, &remove), 0);
    fx_upkeep(f);
}

/* Those that clients and operators meet beside the ones above. Their words are in the state. */
static void refusals(struct qx *q)
{
    struct fx *f = &q->f;
    Merlion__UserSet user = MERLION__USER_SET__INIT;
    Merlion__UserRemove gone = MERLION__USER_REMOVE__INIT;
    Merlion__AliasRemove alias = MERLION__ALIAS_REMOVE__INIT;
    Merlion__Append append = MERLION__APPEND__INIT;
    Merlion__AppendMessage one = MERLION__APPEND_MESSAGE__INIT, *list[] = {&one};
    Merlion__Deliver deliver = MERLION__DELIVER__INIT;
    Merlion__MemberSet member = MERLION__MEMBER_SET__INIT;
    struct fx_body body;
    uint64_t account = 1;
    char *targets[] = {text("other@x.org")};
    user.address = gone.address = text("u@x.org");
    user.password = text("{new}");
    user.password_was = text("{older}");
    COMMAND(rehash, user_set, USER_SET, user);
    assert_int_not_equal(fx_run(f, &rehash), 0);
    user = (Merlion__UserSet)MERLION__USER_SET__INIT;
    user.address = gone.address;
    user.has_held = user.held = true;
    user.has_keep_days = true;
    user.keep_days = 30;
    assert_int_equal(fx_run(f, &rehash), 0);
    assert_true(fx_user(f, "s@x.org", 0) > 0);
    user = (Merlion__UserSet)MERLION__USER_SET__INIT;
    user.address = text("s@x.org");
    user.has_locked = user.locked = user.keep_mail = user.keep_login = user.if_active = true;
    assert_int_equal(fx_run(f, &rehash), 0);
    assert_int_not_equal(fx_run(f, &rehash), 0);
    COMMAND(remove, user_remove, USER_REMOVE, gone);
    assert_int_not_equal(fx_run(f, &remove), 0);
    assert_int_equal(fx_alias(f, "list@x.org", "u@x.org", NULL), 0);
    alias.address = text("list@x.org");
    alias.targets = targets;
    alias.n_targets = 1;
    COMMAND(fewer, alias_remove, ALIAS_REMOVE, alias);
    assert_int_not_equal(fx_run(f, &fewer), 0);
    targets[0] = text("u@x.org");
    assert_int_not_equal(fx_run(f, &fewer), 0);
    fx_alias(f, "list@x.org", "list@x.org", NULL);
    fx_domain(f, "z.org", "nobody");
    fx_rename(f, 1, "Moved", "Moved/below");
    fx_flags(f, fx_mailbox(f, 1, "INBOX"), "1", 7, 1, NULL, UINT64_MAX);
    fx_flags(f, fx_mailbox(f, 1, "INBOX"), "1", 1, 1, "not a keyword", UINT64_MAX);
    fx_body(&body, 60);
    one.body = deliver.body = &body.body;
    append.messages = list;
    append.n_messages = 1;
    append.mailbox = append.replaces_in = fx_mailbox(f, 1, "INBOX");
    append.replaces = 4000000;
    COMMAND(replace, append, APPEND, append);
    assert_int_not_equal(fx_run(f, &replace), 0);
    deliver.accounts = &account;
    deliver.n_accounts = 1;
    deliver.submitter = 99;
    COMMAND(submit, deliver, DELIVER, deliver);
    assert_int_not_equal(fx_run(f, &submit), 0);
    deliver.submitter = 0;
    body.body.until_ms = f->time_ms - 1;
    assert_int_not_equal(fx_run(f, &submit), 0);
    assert_int_equal(fx_setting(f, "queue.rate", "1", false), 0);
    qx_enqueue(q, &(struct qx_enqueue){.legs = "a.org:p,q,r", .body = 61, .account = 1, .sender = "u@x.org"});
    qx_enqueue(q, &(struct qx_enqueue){.legs = "a.org:p,q,r", .body = 61, .account = 1, .sender = "u@x.org"});
    member.id = 1;
    member.instance = 8;
    COMMAND(impostor, member_set, MEMBER_SET, member);
    assert_int_not_equal(fx_run(f, &impostor), 0);
}

/* A member of a shared account reads, and is none any more. */
static void sharing(struct fx *f)
{
    Merlion__Share share = MERLION__SHARE__INIT;
    Merlion__SetRights rights = MERLION__SET_RIGHTS__INIT;
    Merlion__SetNotes notes = MERLION__SET_NOTES__INIT;
    Merlion__Note note = MERLION__NOTE__INIT, *list[] = {&note};
    char *members[] = {text("member@x.org")};
    uint64_t member = fx_user(f, members[0], 0);
    COMMAND(set, share, SHARE, share);
    COMMAND(one, set_rights, SET_RIGHTS, rights);
    COMMAND(about, set_notes, SET_NOTES, notes);
    share.address = text("u@x.org");
    share.members = members;
    share.n_members = 1;
    share.rights = STORE_RIGHTS_ALL;
    assert_int_equal(fx_run(f, &set), 0);
    rights.mailbox = notes.mailbox = fx_mailbox(f, 1, "INBOX");
    rights.member = members[0];
    rights.rights = STORE_RIGHTS_ALL - STORE_RIGHT_ADMIN;
    assert_int_equal(fx_run(f, &one), 0);
    note.name = text("/shared/comment");
    note.value = (ProtobufCBinaryData){4, (uint8_t *)text("note")};
    notes.notes = list;
    notes.n_notes = 1;
    assert_int_equal(fx_run(f, &about), 0);
    f->actor = member;
    assert_int_equal(fx_append(f, notes.mailbox, 70, 2, 1, NULL), 0);
    assert_int_equal(fx_flags(f, notes.mailbox, "1:4294967295", 1, 1, NULL, UINT64_MAX), 0);
    assert_int_not_equal(fx_run(f, &one), 0);
    note.name = text("/private/comment");
    assert_int_not_equal(fx_run(f, &about), 0);
    f->actor = 0;
    share.end = true;
    assert_int_equal(fx_run(f, &set), 0);
    assert_int_not_equal(fx_run(f, &set), 0);
}

/* More than a step of messages with many keywords get them, are copied, and go with their mailboxes. */
static void keywords(struct fx *f)
{
    assert_int_equal(fx_create(f, 1, "Marked"), 0);
    assert_int_equal(fx_create(f, 1, "Marked, too"), 0);
    uint64_t box = fx_mailbox(f, 1, "Marked");
    assert_int_equal(fx_append(f, box, 80, 20, 0, NULL), 0);
    assert_int_equal(fx_keywords(f, box, "1:20", 64), 0);
    assert_int_equal(fx_copy(f, box, "1:20", fx_mailbox(f, 1, "Marked, too"), true), 0);
    assert_int_equal(fx_delete(f, 1, "Marked, too"), 0);
    fx_upkeep(f);
}

/* Format 3: a forward that fails without a notice stays queued; a legal hold retains what is moved out, and is bounded. */
static void durability(struct qx *q)
{
    struct fx *f = &q->f;
    const struct qx_enqueue forward = {.legs = "c.org:t",
                                       .body = 90,
                                       .sender = "v@y.org",
                                       .alias = "sales@x.org",
                                       .node = 1,
                                       .boot = 7,
                                       .lease_ms = 9000};
    assert_int_equal(qx_enqueue(q, &forward), 0);
    qx_outcome(q, 1, 7, f->result->id, 1, 1, "f", 5000);
    Merlion__UserSet hold = MERLION__USER_SET__INIT;
    COMMAND(set, user_set, USER_SET, hold);
    hold.address = text("held@x.org");
    hold.has_held = hold.held = true;
    uint64_t held = fx_user(f, hold.address, 1000), inbox = fx_mailbox(f, held, "INBOX");
    assert_int_equal(fx_run(f, &set), 0);
    assert_int_equal(fx_append(f, inbox, 91, 3, 0, NULL), 0);
    assert_int_equal(fx_copy(f, inbox, "1:2", fx_mailbox(f, 1, "INBOX"), true), 0);
    f->actor = held;
    assert_int_equal(fx_copy(f, inbox, "3", inbox, false), ERR_QUOTA);
    f->actor = 0;
}

/* Format 3: more than 64 keywords in a mailbox, and names of more than 255 bytes. */
static void wide(struct fx *f)
{
    char name[601] = {0};
    memset(name, 'w', sizeof name - 1);
    name[300] = '/';
    assert_int_equal(fx_create(f, 1, name), 0);
    assert_int_equal(fx_create(f, 1, "Wide"), 0);
    uint64_t box = fx_mailbox(f, 1, "Wide");
    assert_int_equal(fx_append(f, box, 95, 2, 0, NULL), 0);
    assert_int_equal(fx_keywords(f, box, "1:2", 130), 0);
    assert_int_equal(fx_copy(f, box, "1", fx_mailbox(f, 1, name), true), 0);
    assert_int_equal(fx_delete(f, 1, name), 0);
    fx_upkeep(f);
}

/* Format 5: a command of another term is refused, and a new user joins the domain's migration. */
static void migration(struct fx *f)
{
    Merlion__DomainAdd m = MERLION__DOMAIN_ADD__INIT;
    COMMAND(c, domain_add, DOMAIN_ADD, m);
    m.name = text("moving.org");
    c.term = 2;
    assert_int_equal(fx_run(f, &c), ERR_NOTLEADER);
    c.term = 1;
    assert_int_equal(fx_run(f, &c), 0);
    assert_int_equal(fx_attribute_set(f, m.name, MIGRATION_ENROLL, MIGRATION_OLD), 0);
    assert_int_not_equal(fx_user(f, "ann@moving.org", 0), 0);
}

/* Format 3: Sieve scripts and settings, and a delivery with every kind of effect. */
static void sieve(struct fx *f)
{
    struct fx_sieve x;
    assert_int_equal(fx_script_put(f, "1", "a", SLICE_LITERAL("keep;"), SCRIPT_ACTIVE), 0);
    assert_int_equal(fx_script_put(f, "x.org", "a", SLICE_LITERAL("stop;"), SCRIPT_INACTIVE), 0);
    assert_int_equal(fx_script_put(f, "", "a", SLICE_LITERAL("stop;"), SCRIPT_AFTER), 0);
    assert_int_equal(fx_script_rename(f, "1", "a", "b"), 0);
    assert_int_equal(fx_script_delete(f, "1", "b"), ERR_CONFLICT);
    assert_int_equal(fx_script_activate(f, "1", "", SCRIPT_ACTIVE), 0);
    assert_int_equal(fx_script_delete(f, "1", "b"), 0);
    assert_int_equal(fx_vacation(f, 1, "Out", "Away", f->time_ms), 0);
    assert_int_equal(fx_forward(f, 1, "u@far.test"), 0);
    fx_sieve_begin(&x, 96);
    Merlion__SieveEffects *e = fx_sieve_effects(&x, &x.deliver, 1);
    fx_sieve_store(&x, e, "Filed")->create = true;
    fx_sieve_store(&x, e, "Missing");
    fx_sieve_send(&x, e, "u@far.test")->vacation = fx_sieve_key(&x, 1, 60);
    fx_sieve_duplicate(&x, e, 2, 60);
    assert_int_equal(fx_sieve_run(f, &x), 0);
    assert_int_equal(fx_sieve_end(f, &x), ERR_EXISTS);
}

static void attributes(struct fx *f)
{
    Merlion__AliasRemove alias = MERLION__ALIAS_REMOVE__INIT;
    COMMAND(no_alias, alias_remove, ALIAS_REMOVE, alias);
    alias.address = text("list@x.org");
    assert_int_equal(fx_alias(f, alias.address, "u@x.org", NULL), 0);
    assert_int_equal(fx_attribute_set(f, "", "a", "cluster"), 0);
    assert_int_equal(fx_attribute_set(f, "x.org", "a", "domain"), 0);
    assert_int_equal(fx_attribute_set(f, "1", "a", "account"), 0);
    assert_int_equal(fx_attribute_set(f, alias.address, "a", "alias"), 0);
    assert_int_equal(fx_attribute_set(f, "1", "a", ""), 0);
    assert_int_equal(fx_attribute_set(f, "99", "a", "v"), ERR_NOTFOUND);
    assert_int_equal(fx_attribute_set(f, "1", "", "v"), ERR_INVALID);
    assert_int_equal(fx_run(f, &no_alias), 0);
    fx_upkeep(f);
}

static void renames(struct fx *f)
{
    Merlion__UserRename user = MERLION__USER_RENAME__INIT;
    Merlion__ForwardSet forward = MERLION__FORWARD_SET__INIT;
    Merlion__ForwardRetarget retarget = MERLION__FORWARD_RETARGET__INIT;
    Merlion__DomainAliasAdd alias = MERLION__DOMAIN_ALIAS_ADD__INIT;
    Merlion__DomainRename domain = MERLION__DOMAIN_RENAME__INIT;
    Merlion__DomainAliasRemove no_alias = MERLION__DOMAIN_ALIAS_REMOVE__INIT;
    COMMAND(c1, forward_set, FORWARD_SET, forward);
    COMMAND(c2, user_rename, USER_RENAME, user);
    COMMAND(c3, forward_retarget, FORWARD_RETARGET, retarget);
    COMMAND(c4, domain_alias_add, DOMAIN_ALIAS_ADD, alias);
    COMMAND(c5, domain_rename, DOMAIN_RENAME, domain);
    COMMAND(c6, domain_alias_remove, DOMAIN_ALIAS_REMOVE, no_alias);
    Merlion__Command *commands[] = {&c1, &c2, &c3, &c4, &c5, &c6};
    user.from = retarget.from = text("a@old.org");
    user.to = retarget.to = text("b@old.org");
    forward.account = retarget.account = 1;
    forward.targets = &user.from;
    forward.n_targets = 1;
    alias.name = no_alias.name = text("second.org");
    alias.domain = domain.from = text("old.org");
    domain.to = text("new.org");
    assert_int_equal(fx_domain(f, domain.from, NULL), 0);
    assert_int_not_equal(fx_user(f, user.from, 0), 0);
    for (size_t i = 0; i < sizeof commands / sizeof *commands; i++)
        assert_int_equal(fx_run(f, commands[i]), 0);
    fx_upkeep(f);
}

/* Two bodies go into a pack. One comes back; the other one is expunged, lingers, and is forgotten with the pack. */
static void tiering(struct fx *f)
{
    uint8_t opaque[PACK_NONCE_SIZE] = "opaque";
    uint64_t ids[2];
    uint32_t offsets[] = {28, 228}, lengths[] = {200, 300};
    struct fx_body bodies[2];
    Merlion__Body *list = &bodies[0].body;
    Merlion__TieringSet set = MERLION__TIERING_SET__INIT;
    Merlion__PackOwner owner = MERLION__PACK_OWNER__INIT;
    Merlion__PackBegin begin = MERLION__PACK_BEGIN__INIT;
    Merlion__PackPlace place = MERLION__PACK_PLACE__INIT;
    Merlion__BodyRecall recall = MERLION__BODY_RECALL__INIT;
    Merlion__PackUpkeep upkeep = MERLION__PACK_UPKEEP__INIT;
    Merlion__PackDelete del = MERLION__PACK_DELETE__INIT;
    COMMAND(c_set, tiering_set, TIERING_SET, set);
    COMMAND(c_owner, pack_owner, PACK_OWNER, owner);
    COMMAND(c_begin, pack_begin, PACK_BEGIN, begin);
    COMMAND(c_place, pack_place, PACK_PLACE, place);
    COMMAND(c_recall, body_recall, BODY_RECALL, recall);
    COMMAND(c_upkeep, pack_upkeep, PACK_UPKEEP, upkeep);
    COMMAND(c_delete, pack_delete, PACK_DELETE, del);
    assert_int_equal(fx_domain(f, "cold.org", NULL), 0);
    fx_keep_days(f, 0);
    uint64_t inbox = fx_mailbox(f, fx_user(f, "u@cold.org", 0), "INBOX");
    assert_int_equal(fx_append(f, inbox, 770000, 2, 0, NULL), 0);
    for (unsigned i = 0; i < 2; i++) {
        fx_body(&bodies[i], 770000 + i);
        ids[i] = fx_message(f, inbox, i + 1).email_id;
    }
    set.enabled = true;
    assert_int_equal(fx_run(f, &c_set), ERR_INVALID);
    set.bucket = set.keys = begin.nonce = (ProtobufCBinaryData){sizeof opaque, opaque};
    assert_int_equal(fx_run(f, &c_set), 0);
    assert_int_equal(fx_run(f, &c_set), ERR_CONFLICT);
    owner.lineage = owner.token = owner.notice = 5;
    assert_int_equal(fx_run(f, &c_owner), 0);
    assert_int_equal(fx_run(f, &c_owner), ERR_CONFLICT);
    begin.id = begin.version = begin.key = 1;
    begin.bytes = 600;
    assert_int_equal(fx_run(f, &c_begin), 0);
    assert_int_equal(fx_run(f, &c_begin), ERR_CONFLICT);
    place.pack = del.pack = 1;
    place.n_email_ids = place.n_offsets = place.n_lengths = 2;
    place.email_ids = ids;
    place.offsets = offsets;
    place.lengths = lengths;
    place.horizon = ids[1];
    assert_int_equal(fx_run(f, &c_place), 0);
    assert_int_equal(fx_run(f, &c_delete), ERR_BUSY);
    recall.n_bodies = upkeep.n_lingering = 1;
    recall.bodies = &list;
    assert_int_equal(fx_run(f, &c_recall), 0);
    assert_int_equal(fx_expunge(f, inbox, "2", true), 0);
    fx_upkeep(f);
    assert_int_equal(fx_run(f, &c_delete), ERR_BUSY);
    f->time_ms += TIERING_LINGER_MS;
    upkeep.lingering = &bodies[1].body.hash;
    assert_int_equal(fx_run(f, &c_upkeep), 0);
    assert_int_equal(fx_run(f, &c_delete), 0);
    assert_int_equal(fx_run(f, &c_place), ERR_CONFLICT);
    del.forget = true;
    assert_int_equal(fx_run(f, &c_delete), 0);
}

/* The second copy waits until the quota is removed. */
static void waiting(struct qx *q)
{
    struct fx *f = &q->f;
    struct fx_sieve x;
    Merlion__Waiting w = MERLION__WAITING__INIT;
    Merlion__Enqueue envelope = MERLION__ENQUEUE__INIT;
    Merlion__QueueRecipient named = MERLION__QUEUE_RECIPIENT__INIT;
    named.address = text("all@full.org");
    w.envelope = &envelope;
    w.named = (Merlion__QueueRecipient *[]){&named};
    w.n_named = 1;
    fx_domain(f, "full.org", NULL);
    uint64_t account = fx_user(f, "ann@full.org", 1);
    for (unsigned i = 0; i < 2; i++) {
        fx_sieve_begin(&x, 9000 + i);
        fx_sieve_account(&x, &x.deliver, account);
        x.deliver.waiting = &w;
        fx_sieve_end(f, &x);
    }
    uint64_t items[100];
    for (size_t i = 0; i < 100; i++)
        items[i] = i + 1;
    fx_user_set(f, "ann@full.org", "", -1, 0);
    qx_control(q, MERLION__QUEUE_CONTROL__ACTION__DELIVER, items, 100);
    assert_int_equal(f->result->id, 1);
}

static void jmap(struct fx *f)
{
    uint64_t id = fx_user(f, "jmap@x.org", 0), inbox = fx_mailbox(f, id, "INBOX"), sent = fx_mailbox(f, id, "Sent");
    Merlion__MailboxOrder order = MERLION__MAILBOX_ORDER__INIT;
    order.mailbox = sent;
    order.sort_order = 7;
    COMMAND(sort, mailbox_order, MAILBOX_ORDER, order);
    fx_mail(f, inbox, 900, 0, "1");
    fx_email_build(f, id);
    fx_mail(f, inbox, 901, 0, "3 1 2");
    assert_int_equal(fx_email(f, id, 901, (struct fx_change){.add = {sent}, .keywords = "+$seen +work"}), 0);
    assert_int_equal(fx_email(f, id, 900, (struct fx_change){.destroy = true}), 0);
    assert_int_equal(fx_run(f, &sort), 0);
    assert_int_equal(fx_upload(f, id, 902, 1000), 0);
    if (store_format(f->s) > STORE_FORMAT_EMAIL) {
        fx_mail(f, inbox, 903, 0, "4 1 3:Re: =?gbk?q?=BA=CF?= 2");
        assert_int_equal(fx_email(f, id, 903, (struct fx_change){.add = {sent}, .replace = true, .snooze_ms = 1}), 0);
        fx_upkeep(f);
    }
    fx_delete(f, id, "Sent");
}

static void submissions(struct qx *q)
{
    struct fx *f = &q->f;
    uint64_t id = fx_user(f, "sends@x.org", 0);
    Merlion__SubmissionCancel stop = MERLION__SUBMISSION_CANCEL__INIT;
    Merlion__Submitted submitted = MERLION__SUBMITTED__INIT;
    Merlion__SubmittedRecipient to = MERLION__SUBMITTED_RECIPIENT__INIT, *list = &to;
    Merlion__ObjectSet object = MERLION__OBJECT_SET__INIT;
    Merlion__Deliver d;
    struct arena a = {0};
    struct buf value = {0};
    assert_int_equal(fx_deliver(f, 910, &id, 1), 0);
    assert_int_equal(qx_delay(q, id, 910, 1000), 0);
    stop.account = id;
    stop.id = f->result->object;
    COMMAND(cancel, submission_cancel, SUBMISSION_CANCEL, stop);
    assert_int_equal(fx_run(f, &cancel), 0);

    qx_deliver_make(q, &a, &(struct qx_enqueue){.legs = "a.org:u1", .body = 911, .account = id}, &d);
    to.address = d.enqueue->legs[0]->recipients[0]->address;
    to.queued = true;
    submitted.recipients = &list;
    submitted.n_recipients = 1;
    d.submitted = &submitted;
    d.submitter = object.account = id;
    submission_write(
        &value, &(struct submission){.recipients = &(struct submission_recipient){.address = slice_str(to.address)},
                                     .recipient_n = 1});
    object.type = EMAIL_TYPE_SUBMISSION;
    object.value = (ProtobufCBinaryData){buf_len(&value), value.base};
    COMMAND(send, deliver, DELIVER, d);
    send.object = &object;
    assert_int_equal(fx_run(f, &send), 0);
    stop.id = f->result->object;
    COMMAND(late, submission_cancel, SUBMISSION_CANCEL, stop);
    assert_int_equal(fx_run(f, &late), ERR_EXISTS);
    buf_close(&value);
    arena_close(&a);
}

static void audit(struct fx *f)
{
    Merlion__AuditEvent event = MERLION__AUDIT_EVENT__INIT;
    Merlion__AuditAppend append = MERLION__AUDIT_APPEND__INIT;
    Merlion__DomainAdd domain = MERLION__DOMAIN_ADD__INIT;
    ProtobufCBinaryData *texts[] = {&event.who,    &event.client,  &event.command, &event.outcome,
                                    &event.detail, &event.domains, &event.keys};
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++)
        *texts[i] = (ProtobufCBinaryData){i + 1, (uint8_t *)text("abcdefg")};
    event.time_ms = f->time_ms;
    event.minor = true;
    append.events = (Merlion__AuditEvent *[]){&event, &event};
    append.n_events = 2;
    domain.name = text("audited.org");
    COMMAND(alone, audit_append, AUDIT_APPEND, append);
    COMMAND(add, domain_add, DOMAIN_ADD, domain);
    add.audit = &event;
    event.id = 0x101;
    assert_int_equal(fx_run(f, &alone), 0);
    event.id = 0x201;
    assert_int_equal(fx_run(f, &add), 0);
    assert_int_equal(fx_run(f, &add), ERR_EXISTS);
    assert_int_equal(fx_setting(f, "audit.days", "1", false), 0);
    f->time_ms += (int64_t)366 * 24 * 3600 * 1000;
    fx_upkeep(f);
}

static void calendars(struct fx *f)
{
    uint64_t ann = fx_user(f, "ann@audited.org", 0);
    fx_keep_days(f, 1);
    fx_dav_fill(f, ann, fx_user(f, "bob@audited.org", 0));
    uint64_t old = fx_calendar(f, ann, "old");
    fx_dav_put(ann, old, "a", "a", "event");
    fx_dav_schedule()->add = (ProtobufCBinaryData){3, (uint8_t *)text("job")};
    assert_int_equal(fx_dav_run(f), 0);
    fx_dav_put(ann, old, "b", "a", "event");
    assert_int_equal(fx_dav_run(f), ERR_EXISTS);
    fx_dav(DAV_ACTION(REMOVE), ann, old, "");
    assert_int_equal(fx_dav_run(f), 0);
    f->time_ms += (int64_t)2 * 24 * 3600 * 1000;
    assert_int_equal(fx_dav_run(f), 0);
    fx_upkeep(f);
}

static void queue_hand_over(struct fx *f)
{
    Merlion__QueueHandover h = MERLION__QUEUE_HANDOVER__INIT;
    Merlion__HandoverLeg leg = MERLION__HANDOVER_LEG__INIT, *legs = &leg;
    struct parked_leg at = {0};
    for (bool more = true; more;) {
        struct store_view *v;
        COMMAND(c, queue_handover, QUEUE_HANDOVER, h);
        assert_int_equal(fx_run(f, &c), 0);
        assert_int_equal(store_view_open(f->s, &v), 0);
        more = store_parked_next(v, &at);
        store_view_close(&v);
        leg.item = at.item;
        leg.leg = at.leg;
        h.step = MERLION__QUEUE_HANDOVER__STEP__DROP;
        h.cluster = at.cluster;
        h.legs = &legs;
        h.n_legs = 1;
    }
}

static void move_and_back(struct fx *f)
{
    struct mx x;
    mx_open(&x, 0);
    x.from = f;
    assert_int_equal(fx_setting(f, ID_ORIGIN_SETTING, "13787848793156543929", true), 0);
    mx_move(&x);
    queue_hand_over(f);
    assert_int_equal(fx_user(f, "fenced@x.org", 0), 0);
    uint64_t user = fx_user(x.from, "moved@x.org", 0);
    assert_int_equal(fx_deliver(x.from, 1, &user, 1), 0);
    mx_move(&x);
    x.from = &x.stores[0];
    mx_close(&x);
}

static void log_make(struct buf *log)
{
    struct qx q;
    qx_open_logged(&q, log);
    members(&q.f);
    people(&q.f);
    mailboxes(&q.f);
    mail(&q.f);
    moving_in(&q.f);
    queue(&q);
    retries(&q.f);
    sharing(&q.f);
    keywords(&q.f);
    durability(&q);
    refusals(&q);
    wide(&q.f);
    sieve(&q.f);
    attributes(&q.f);
    renames(&q.f);
    tiering(&q.f);
    waiting(&q);
    jmap(&q.f);
    submissions(&q);
    audit(&q.f);
    migration(&q.f);
    calendars(&q.f);
    move_and_back(&q.f);
    qx_close(&q);
}

/* ---- applied again ---- */

static void apply(struct fx *f, struct slice command)
{
    struct buf entry = {0};
    entry_begin(&entry);
    entry_add(&entry, command);
    entry_end(&entry);
    assert_int_equal(store_batch_begin(f->s), 0);
    assert_int_equal(store_apply(f->s, ++f->index, 1, buf_slice(&entry)), 0);
    assert_int_equal(store_batch_commit(f->s), 0);
    buf_close(&entry);
}

static void digest_text(struct fx *f, char out[33])
{
    struct sum128 d = fx_digest(f);
    snprintf(out, 33, "%016llx%016llx", (unsigned long long)d.hi, (unsigned long long)d.lo);
}

/* ---- the fields ---- */

enum { MESSAGES_MAX = 200 };
struct schema {
    const ProtobufCMessageDescriptor *seen[MESSAGES_MAX];
    size_t n;
    struct buf text; /* a line each */
};

static void schema_add(struct schema *s, const ProtobufCMessageDescriptor *m)
{
    for (size_t i = 0; i < s->n; i++)
        if (s->seen[i] == m)
            return;
    assert_true(s->n < MESSAGES_MAX);
    s->seen[s->n++] = m;
    for (unsigned i = 0; i < m->n_fields; i++) {
        const ProtobufCFieldDescriptor *f = &m->fields[i];
        bool message = f->type == PROTOBUF_C_TYPE_MESSAGE;
        buf_printf(&s->text, "field %s %u %s %s%d%s%s\n", m->short_name, f->id, f->name,
                   f->label == PROTOBUF_C_LABEL_REPEATED ? "repeated " : "", (int)f->type, message ? " " : "",
                   message ? ((const ProtobufCMessageDescriptor *)f->descriptor)->short_name : "");
    }
    for (unsigned i = 0; i < m->n_fields; i++)
        if (m->fields[i].type == PROTOBUF_C_TYPE_MESSAGE)
            schema_add(s, m->fields[i].descriptor);
}

static void schema_make(struct schema *s)
{
    *s = (struct schema){.n = 0};
    schema_add(s, &merlion__command__descriptor);
    schema_add(s, &merlion__result__descriptor);
}

/* ---- the files ---- */

static FILE *file_open(const char *name, const char *mode)
{
    char path[4200];
    snprintf(path, sizeof path, "%s/tests/unit/store/%s", source_folder, name);
    FILE *f = fopen(path, mode);
    assert_non_null(f);
    return f;
}

static void file_make(void **state)
{
    FILE *out = file_open(files[FILES - 1], "w");
    struct schema s;
    struct buf log = {0};
    struct fx f;
    (void)state;
    schema_make(&s);
    fwrite(buf_slice(&s.text).p, 1, buf_len(&s.text), out);
    log_make(&log);
    fx_open(&f);
    for (struct reader r = {.in = buf_slice(&log)}; r.in.n;) {
        struct slice command = read_bytes(&r, COMMAND_MAX);
        char digest[33], *hex = mem_alloc(2 * command.n + 1);
        apply(&f, command);
        digest_text(&f, digest);
        hex_encode(command, hex);
        fprintf(out, "apply %s %s\n", digest, hex);
        mem_free(hex);
    }
    assert_int_equal(fclose(out), 0);
    fx_close(&f);
    buf_close(&log);
    buf_close(&s.text);
}

static bool has_line(struct slice text, struct slice line)
{
    for (; text.n; text = slice_from(text, slice_find(text, '\n') + 1))
        if (slice_eq(slice_first(text, slice_find(text, '\n')), line))
            return true;
    return false;
}

/* Calls each for every line that begins so, without the newline. */
static void lines_each(const char *file, const char *begins, void (*each)(void *arg, struct slice line), void *arg)
{
    FILE *f = file_open(file, "r");
    char *line = NULL;
    size_t room = 0;
    ssize_t n;
    while ((n = getline(&line, &room, f)) > 0)
        if (strncmp(line, begins, strlen(begins)) == 0)
            each(arg, slice_make(line, (size_t)n - 1));
    free(line);
    fclose(f);
}

static void field_check(void *arg, struct slice line)
{
    struct schema *s = arg;
    if (!has_line(buf_slice(&s->text), line))
        fail_msg("a release wrote this field, and it is another one now: %.*s", (int)line.n, (const char *)line.p);
    s->n++;
}

static void fields_stay(void **state)
{
    struct schema s;
    size_t lines = 0;
    (void)state;
    schema_make(&s);
    assert_int_equal(FILES, store_format_newest);
    for (size_t i = 0; i < FILES; i++) {
        s.n = 0;
        lines_each(files[i], "field ", field_check, &s);
    }
    for (struct slice text = buf_slice(&s.text); text.n; text = slice_from(text, slice_find(text, '\n') + 1))
        lines++;
    if (s.n != lines)
        fail_msg("%zu fields are new: they want a format, and a file for it (docs/internals/formats.md)", lines - s.n);
    buf_close(&s.text);
}

struct replay {
    struct fx f;
    bool ops[128]; /* by field number */
};

static void apply_check(void *arg, struct slice line)
{
    struct replay *r = arg;
    struct slice rest = slice_from(line, 6), want = slice_first(rest, 32), hex = slice_from(rest, 33);
    char digest[33];
    uint8_t *command = mem_alloc(hex.n / 2 + 1);
    assert_int_equal(hex_decode(hex, command, hex.n / 2), 0);
    apply(&r->f, slice_make(command, hex.n / 2));
    digest_text(&r->f, digest);
    Merlion__Command *c = merlion__command__unpack(NULL, hex.n / 2, command);
    assert_non_null(c);
    if (!slice_eq(want, slice_str(digest)))
        fail_msg(
            "command %llu, of kind %d, makes another state than it did in the release that wrote it: replicas of both "
            "would differ. What changes needs a format (docs/internals/formats.md)",
            (unsigned long long)r->f.index, (int)c->op_case);
    if (r->f.result->status == 0)
        r->ops[c->op_case] = true;
    merlion__command__free_unpacked(c, NULL);
    mem_free(command);
}

static void log_means_the_same(void **state)
{
    struct replay r = {.ops = {0}};
    const ProtobufCMessageDescriptor *m = &merlion__command__descriptor;
    (void)state;
    for (size_t i = 0; i < FILES; i++) {
        fx_open(&r.f);
        lines_each(files[i], "apply ", apply_check, &r);
        fx_close(&r.f);
    }
    for (unsigned i = 0; i < m->n_fields; i++)
        if ((m->fields[i].flags & PROTOBUF_C_FIELD_FLAG_ONEOF) && !r.ops[m->fields[i].id])
            fail_msg("no log here has the command %s", m->fields[i].name);
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(fields_stay),
        cmocka_unit_test(log_means_the_same),
    };
    const struct CMUnitTest write[] = {cmocka_unit_test(file_make)};
    if (argc > 1 && strcmp(argv[1], "--write") == 0)
        return cmocka_run_group_tests(write, NULL, NULL);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
