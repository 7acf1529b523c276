#include "tests/unit/store/support_state.h"

#include "store/apply/state.h"

enum { SEEN = 1, FLAGGED = 4, DELETED = 8, REPLACE = 0, ADD = 1, REMOVE = 2 };
#define ANY UINT64_MAX

struct mail {
    struct fx f;
    uint64_t a, b, inbox, sent;
};

static void start(struct mail *m)
{
    fx_open(&m->f);
    assert_int_equal(fx_domain(&m->f, "x.org", NULL), 0);
    m->a = fx_user(&m->f, "a@x.org", 0);
    m->b = fx_user(&m->f, "b@x.org", 250);
    m->inbox = fx_mailbox(&m->f, m->a, "INBOX");
    m->sent = fx_mailbox(&m->f, m->a, "Sent");
    assert_true(m->a && m->b && m->inbox && m->sent);
}

static void test_deliver(void **state)
{
    struct mail m;
    (void)state;
    start(&m);
    struct fx *f = &m.f;
    uint64_t to[] = {m.a, 999, m.b, m.a};
    assert_int_equal(fx_deliver(f, 1, to, 4), 0);
    assert_int_equal(f->result->n_account_status, 4);
    assert_int_equal(f->result->account_status[0], 0);
    assert_int_equal(f->result->account_status[1], ERR_NOTFOUND);
    assert_int_equal(f->result->account_status[2], 0);
    assert_int_equal(f->result->account_status[3], 0); /* named twice: one copy */
    assert_string_equal(fx_uids(f, m.inbox), "1");
    assert_int_equal(f->referenced, 1);
    assert_int_equal(fx_deliver(f, 2, to, 3), 0); /* 101 + 102 of 250 */
    assert_int_equal(f->result->account_status[2], 0);
    assert_int_equal(fx_deliver(f, 3, to, 3), 0);
    /* Over quota by now: RCPT took it, nobody could tell the sender any more that it was lost. */
    assert_int_equal(f->result->account_status[2], 0);
    assert_int_equal(fx_used(f, m.b), 306);
    assert_int_equal(fx_deliver(f, 4, to + 1, 1), 0); /* nobody: no reference */
    assert_int_equal(f->referenced, 3);
    assert_int_equal(fx_deliver(f, 4, to, 0), ERR_INVALID);
    struct store_message a = fx_message(f, m.inbox, 1), b = fx_message(f, fx_mailbox(f, m.b, "INBOX"), 1);
    assert_true(a.email_id == b.email_id && a.email_id != fx_message(f, m.inbox, 2).email_id);
    assert_true(a.internal_ms == f->time_ms && a.save_ms == f->time_ms && a.size == 101 && a.flags == 0);
    struct store_mailbox info = fx_info(f, m.inbox);
    assert_true(info.exists == 3 && info.unseen == 3 && info.first_unseen_uid == 1 && info.uidnext == 4);
    assert_true(info.bytes == 101 + 102 + 103 && info.highest_modseq == a.modseq + 2 * 4096);
    fx_close(f);
}

static int deliver_places(struct fx *f, unsigned body, uint64_t *accounts, const Merlion__Place *places, size_t n,
                          size_t places_n)
{
    const Merlion__Place *list[8] = {0};
    for (size_t i = 0; i < places_n; i++)
        list[i] = &places[i];
    Merlion__Deliver d = MERLION__DELIVER__INIT;
    struct fx_body b;
    fx_body(&b, body);
    d.body = &b.body;
    d.accounts = accounts;
    d.n_accounts = n;
    d.places = (Merlion__Place **)(uintptr_t)list;
    d.n_places = places_n;
    COMMAND(c, deliver, DELIVER, d);
    return fx_run(f, &c);
}

static Merlion__Place place(const char *mailbox)
{
    Merlion__Place p = MERLION__PLACE__INIT;
    p.mailbox = (char *)(uintptr_t)mailbox;
    p.use = 4;
    return p;
}

/* A mailbox that a message is for is found, or made; mail is never lost for a name. */
static void test_deliver_into_places(void **state)
{
    struct mail m;
    (void)state;
    start(&m);
    struct fx *f = &m.f;
    uint64_t both[] = {m.a, m.b}, junk = fx_mailbox(f, m.a, "Junk"), b_inbox = fx_mailbox(f, m.b, "INBOX");
    const Merlion__Place first[] = {place("Junk"), place("")};
    assert_int_equal(deliver_places(f, 1, both, first, 2, 2), 0);
    assert_string_equal(fx_uids(f, junk), "1");
    assert_string_equal(fx_uids(f, m.inbox), "");
    assert_string_equal(fx_uids(f, b_inbox), "1");
    fx_delete(f, m.a, "Junk");
    const Merlion__Place second[] = {place("Filed/Junk"), place("a//b")};
    assert_int_equal(deliver_places(f, 2, both, second, 2, 2), 0);
    junk = fx_mailbox(f, m.a, "Filed/Junk");
    assert_string_equal(fx_uids(f, junk), "1");
    assert_true(fx_info(f, junk).use == 4 && fx_info(f, junk).subscribed);
    assert_string_equal(fx_uids(f, b_inbox), "1:2");
    assert_int_equal(deliver_places(f, 3, both, first, 2, 1), ERR_INVALID);
    fx_close(f);
}

/* A team's copy of what one of them sent in its name is no reason to refuse mail to the team. */
static void test_sent_copy_has_room(void **state)
{
    struct mail m;
    (void)state;
    start(&m);
    struct fx *f = &m.f;
    uint64_t both[] = {m.a, m.b}, sent = fx_mailbox(f, m.b, "Sent");
    Merlion__Place places[] = {place(""), place("Sent")};
    places[1].use = 5;                  /* USE_SENT of protocol/backend.h */
    for (unsigned i = 1; i <= 3; i++) { /* 101, 102 and 103 octets of 250 */
        assert_int_equal(deliver_places(f, i, both, places, 2, 2), 0);
        assert_int_equal(f->result->account_status[1], 0);
    }
    assert_string_equal(fx_uids(f, sent), "1:2");
    assert_string_equal(fx_uids(f, m.inbox), "1:3");
    fx_close(f);
}

/* UIDs run out once in a lifetime: the sender of a message is told to try again, and not that it was too big. */
static void test_deliver_into_full(void **state)
{
    struct mail m;
    (void)state;
    start(&m);
    assert_int_equal(store_batch_begin(m.f.s), 0);
    struct mailbox *box = batch_mailbox(m.f.s, m.inbox);
    box->r.uidnext = UINT32_MAX - 1;
    box->dirty = true;
    assert_int_equal(store_batch_commit(m.f.s), 0);
    assert_int_equal(fx_deliver(&m.f, 1, &m.a, 1), 0);
    assert_int_equal(m.f.result->account_status[0], ERR_QUOTA);
    assert_int_equal(fx_info(&m.f, m.inbox).exists, 0);
    fx_close(&m.f);
}

static void test_append(void **state)
{
    struct mail m;
    (void)state;
    start(&m);
    struct fx *f = &m.f;
    uint64_t b_sent = fx_mailbox(f, m.b, "Sent");
    assert_int_equal(fx_append(f, m.sent, 1, 3, SEEN | DELETED, "$Label1"), 0);
    assert_string_equal(fx_text(f, f->result->uids, f->result->n_uids), "1:3");
    assert_int_equal(f->result->uidvalidity, fx_info(f, m.sent).uidvalidity);
    assert_int_equal(fx_message(f, m.sent, 2).keywords.word[0], 1);
    assert_int_equal(fx_message(f, m.sent, 3).modseq, f->result->modseq);
    struct store_mailbox info = fx_info(f, m.sent);
    assert_true(info.unseen == 0 && info.deleted == 3 && info.first_unseen_uid == 0 && info.keywords.n == 1);
    assert_int_equal(fx_append(f, b_sent, 1, 3, 0, NULL), ERR_QUOTA); /* all or none */
    assert_int_equal(fx_info(f, b_sent).exists, 0);
    assert_int_equal(fx_append(f, b_sent, 1, 2, 0, NULL), 0);
    assert_int_equal(fx_append(f, 999, 1, 1, 0, NULL), ERR_NOTFOUND);
    assert_int_equal(fx_append(f, m.sent, 1, 0, 0, NULL), ERR_INVALID);
    assert_int_equal(fx_append(f, m.sent, 1, 1, 32, NULL), ERR_INVALID);
    assert_int_equal(fx_append(f, m.sent, 1, 1, 0, "no space"), ERR_INVALID);
    assert_int_equal(fx_append(f, m.sent, 1, 1, 0, "\\Recent"), ERR_INVALID);
    fx_close(f);
}

static int replace(struct fx *f, uint64_t mailbox, unsigned body, uint64_t old_mailbox, uint32_t old)
{
    Merlion__Append m = MERLION__APPEND__INIT;
    Merlion__AppendMessage msg = MERLION__APPEND_MESSAGE__INIT, *list = &msg;
    struct fx_body b;
    fx_body(&b, body);
    msg.body = &b.body;
    m.mailbox = mailbox;
    m.messages = &list;
    m.n_messages = 1;
    m.replaces_in = old_mailbox;
    m.replaces = old;
    COMMAND(c, append, APPEND, m);
    return fx_run(f, &c);
}

/* RFC 8508: one command, of which all happens or nothing. */
static void test_replace(void **state)
{
    struct mail m;
    (void)state;
    start(&m);
    struct fx *f = &m.f;
    uint64_t inbox = fx_mailbox(f, m.b, "INBOX"), sent = fx_mailbox(f, m.b, "Sent");
    assert_int_equal(fx_append(f, inbox, 10, 2, 0, NULL), 0); /* 110 + 111 of 250 */
    assert_int_equal(replace(f, inbox, 12, inbox, 1), 0);     /* what it frees counts */
    assert_string_equal(fx_text(f, f->result->uids, f->result->n_uids), "3");
    assert_string_equal(fx_uids(f, inbox), "2:3");
    assert_int_equal(fx_info(f, inbox).highest_modseq, f->result->modseq);
    assert_int_equal(fx_used(f, m.b), 111 + 112);
    assert_int_equal(replace(f, sent, 13, inbox, 1), ERR_CONFLICT); /* gone: nothing comes either */
    assert_int_equal(replace(f, sent, 13, 999, 1), ERR_CONFLICT);
    assert_int_equal(replace(f, 999, 13, inbox, 2), ERR_NOTFOUND);
    assert_int_equal(replace(f, sent, 49, inbox, 2), ERR_QUOTA); /* 149 for 111 */
    assert_string_equal(fx_uids(f, inbox), "2:3");
    assert_string_equal(fx_uids(f, sent), "");
    assert_int_equal(replace(f, sent, 13, inbox, 2), 0);
    assert_string_equal(fx_uids(f, inbox), "3");
    assert_string_equal(fx_uids(f, sent), "1");
    assert_int_equal(replace(f, m.sent, 14, sent, 1), 0); /* another account's */
    assert_int_equal(fx_used(f, m.a), 114);
    assert_int_equal(fx_used(f, m.b), 112);
    assert_int_equal(replace(f, inbox, 12, inbox, 3), 0); /* by the same: the body stays */
    assert_string_equal(fx_uids(f, inbox), "4");
    assert_int_equal(fx_message(f, inbox, 4).size, 112);
    fx_close(f);
}

static void test_body_refused(void **state)
{
    struct mail m;
    (void)state;
    start(&m);
    struct fx *f = &m.f;
    struct fx_body b;
    Merlion__Deliver d = MERLION__DELIVER__INIT;
    COMMAND(c, deliver, DELIVER, d);
    d.accounts = &m.a;
    d.n_accounts = 1;
    assert_int_equal(fx_run(f, &c), ERR_INVALID); /* none */
    assert_int_equal(fx_deliver(f, 7, &m.a, 1), 0);
    fx_body(&b, 7);
    d.body = &b.body;
    b.body.size++;
    assert_int_equal(fx_run(f, &c), ERR_INVALID); /* known with another size */
    b.body.size = UINT64_MAX;
    assert_int_equal(fx_run(f, &c), ERR_TOOBIG);
    fx_body(&b, 8);
    b.body.hash.len = 31;
    assert_int_equal(fx_run(f, &c), ERR_INVALID);
    fx_close(f);
}

static void test_flags(void **state)
{
    struct mail m;
    (void)state;
    start(&m);
    struct fx *f = &m.f;
    fx_append(f, m.inbox, 1, 5, 0, NULL);
    uint64_t first = f->result->modseq;
    assert_int_equal(fx_flags(f, m.inbox, "2:3,9", ADD, SEEN | DELETED, "Work", ANY), 0);
    uint64_t second = f->result->modseq;
    assert_true(second > first && fx_message(f, m.inbox, 2).modseq == second &&
                fx_message(f, m.inbox, 1).modseq == first);
    struct store_mailbox info = fx_info(f, m.inbox);
    assert_true(info.unseen == 3 && info.deleted == 2 && info.first_unseen_uid == 1 && info.highest_modseq == second);
    /* Nothing changes: no new MODSEQ, not even for those that have it already. */
    assert_int_equal(fx_flags(f, m.inbox, "2", ADD, SEEN, "WORK", ANY), 0);
    assert_int_equal(fx_info(f, m.inbox).highest_modseq, second);
    unsigned changed = f->changed;
    assert_int_equal(fx_flags(f, m.inbox, "2:3", REMOVE, DELETED, "none", ANY), 0);
    assert_int_equal(f->changed, changed + 1);
    assert_int_equal(f->changed_mailbox, m.inbox);
    assert_int_equal(fx_info(f, m.inbox).keywords.n, 1); /* removing makes no keyword */
    assert_int_equal(fx_flags(f, m.inbox, "3", REPLACE, FLAGGED, NULL, ANY), 0);
    struct store_message msg = fx_message(f, m.inbox, 3);
    assert_true(msg.flags == FLAGGED && msg.keywords.word[0] == 0);
    assert_int_equal(fx_flags(f, m.inbox, "1", ADD, SEEN, NULL, ANY), 0);
    assert_int_equal(fx_info(f, m.inbox).first_unseen_uid, 3);
    assert_int_equal(fx_flags(f, m.inbox, "1", 3, SEEN, NULL, ANY), ERR_INVALID);
    assert_int_equal(fx_flags(f, m.inbox, "1", ADD, 64, NULL, ANY), ERR_INVALID);
    assert_int_equal(fx_flags(f, m.inbox, "3:1", ADD, SEEN, NULL, ANY), ERR_INVALID);
    assert_int_equal(fx_flags(f, m.inbox, "0", ADD, SEEN, NULL, ANY), ERR_INVALID);
    assert_int_equal(fx_flags(f, 999, "1", ADD, SEEN, NULL, ANY), ERR_NOTFOUND);
    fx_close(f);
}

static void test_overwritten(void **state)
{
    struct mail m;
    (void)state;
    start(&m);
    struct fx *f = &m.f;
    fx_format(f, STORE_FORMAT_OVERWRITTEN);
    for (unsigned i = 1; i <= OVERWRITTEN_MAX + 2; i++)
        fx_append(f, m.inbox, i, 1, 0, NULL);
    Merlion__UidRange range = MERLION__UID_RANGE__INIT, *ranges = &range;
    Merlion__StoreFlags op = MERLION__STORE_FLAGS__INIT;
    Merlion__Command c = MERLION__COMMAND__INIT;
    c.op_case = MERLION__COMMAND__OP_STORE_FLAGS;
    c.store_flags = &op;
    op.mailbox = m.inbox;
    op.uids = &ranges;
    op.n_uids = range.first = 1;
    op.mode = MERLION__STORE_FLAGS__MODE__ADD;
    op.known_modseq = fx_message(f, m.inbox, 1).modseq;

    uint64_t second = fx_message(f, m.inbox, 2).modseq;
    range.last = 2;
    op.flags = SEEN;
    assert_int_equal(fx_run(f, &c), 0);
    assert_int_equal(f->result->n_overwritten, 1);
    assert_int_equal(f->result->overwritten[0], second);

    range.last = OVERWRITTEN_MAX + 2; /* the first two now share a MODSEQ */
    op.flags = FLAGGED;
    assert_int_equal(fx_run(f, &c), 0);
    assert_int_equal(f->result->n_overwritten, OVERWRITTEN_MAX);
    assert_int_equal(f->result->overwritten[0], op.known_modseq);
    fx_close(f);
}

static void test_unchanged_since(void **state)
{
    struct mail m;
    (void)state;
    start(&m);
    struct fx *f = &m.f;
    fx_append(f, m.inbox, 1, 4, 0, NULL);
    uint64_t first = f->result->modseq;
    fx_flags(f, m.inbox, "2,3", ADD, FLAGGED, NULL, ANY);
    uint64_t second = f->result->modseq;
    assert_int_equal(fx_flags(f, m.inbox, "1:4", ADD, SEEN, NULL, first), 0);
    assert_string_equal(fx_text(f, f->result->modified, f->result->n_modified), "2:3");
    assert_int_equal(fx_info(f, m.inbox).unseen, 2);
    assert_int_equal(fx_flags(f, m.inbox, "1:4", ADD, SEEN, NULL, second), 0);
    assert_string_equal(fx_text(f, f->result->modified, f->result->n_modified), "1,4");
    assert_int_equal(fx_flags(f, m.inbox, "1:4", ADD, DELETED, NULL, 0), 0);
    assert_string_equal(fx_text(f, f->result->modified, f->result->n_modified), "1:4");
    assert_int_equal(fx_info(f, m.inbox).deleted, 0);
    fx_close(f);
}

/* Before format 3: 64 keywords at once; a 65th is refused, whole command and all, until no message has one of the others any more. */
static void test_keywords_limit(void **state)
{
    struct mail m;
    char name[16];
    (void)state;
    start(&m);
    struct fx *f = &m.f;
    fx_append(f, m.inbox, 1, 1, 0, NULL);
    for (int i = 0; i < 64; i++) {
        snprintf(name, sizeof name, "k%d", i);
        assert_int_equal(fx_flags(f, m.inbox, "1", ADD, 0, name, ANY), 0);
    }
    assert_true(fx_message(f, m.inbox, 1).keywords.word[0] == UINT64_MAX);
    uint64_t modseq = fx_message(f, m.inbox, 1).modseq;
    fx_append(f, m.sent, 5, 1, 0, "more");
    assert_int_equal(fx_flags(f, m.inbox, "1", ADD, SEEN, "more", ANY), ERR_TOOBIG);
    assert_int_equal(fx_append(f, m.inbox, 7, 2, 0, "more"), ERR_TOOBIG);
    assert_int_equal(fx_copy(f, m.sent, "1", m.inbox, false), ERR_TOOBIG);
    assert_int_equal(fx_copy(f, m.sent, "1", m.inbox, true), ERR_TOOBIG);
    assert_true(fx_info(f, m.inbox).exists == 1 && fx_message(f, m.inbox, 1).modseq == modseq);
    assert_int_equal(fx_flags(f, m.inbox, "1", ADD, 0, "K5", ANY), 0); /* it has that one */
    /* Its place is free once the last message is without it. */
    assert_int_equal(fx_flags(f, m.inbox, "1", REMOVE, 0, "K63", ANY), 0);
    assert_int_equal(fx_copy(f, m.sent, "1", m.inbox, false), 0);
    assert_true(fx_message(f, m.inbox, 2).keywords.word[0] == (uint64_t)1 << 63);
    assert_true(fx_message(f, m.inbox, 1).keywords.word[0] == UINT64_MAX >> 1);
    struct store_mailbox info = fx_info(f, m.inbox);
    assert_int_equal(keyword_table_find(&info.keywords, slice_str("more")), 63);
    assert_int_equal(fx_flags(f, m.inbox, "1", ADD, 0, "k63", ANY), ERR_TOOBIG);
    assert_int_equal(fx_expunge(f, m.inbox, "2", true), 0);
    assert_int_equal(fx_flags(f, m.inbox, "1", ADD, 0, "k63", ANY), 0);
    assert_int_equal(fx_expunge(f, m.inbox, "1", true), 0);
    assert_int_equal(fx_append(f, m.inbox, 9, 2, 0, "fresh"), 0);
    assert_int_equal(fx_info(f, m.inbox).keywords.n, 64);
    fx_close(f);
}

static void test_copy(void **state)
{
    struct mail m;
    (void)state;
    start(&m);
    struct fx *f = &m.f;
    fx_append(f, m.sent, 90, 1, 0, "zero"); /* another order of keywords there */
    fx_append(f, m.inbox, 1, 4, SEEN, "one");
    uint64_t used = fx_used(f, m.a);
    f->time_ms += 5000;
    assert_int_equal(fx_copy(f, m.inbox, "2:3,7", m.sent, false), 0);
    assert_string_equal(fx_text(f, f->result->uids, f->result->n_uids), "2:3");
    assert_string_equal(fx_text(f, f->result->uids_to, f->result->n_uids_to), "2:3");
    assert_int_equal(f->result->uidvalidity, fx_info(f, m.sent).uidvalidity);
    struct store_message from = fx_message(f, m.inbox, 2), to = fx_message(f, m.sent, 2);
    assert_true(from.email_id == to.email_id && body_hash_eq(&from.hash, &to.hash) && to.flags == SEEN);
    assert_true(from.keywords.word[0] == 1 && to.keywords.word[0] == 2 && to.save_ms == f->time_ms &&
                to.internal_ms == from.internal_ms);
    assert_true(to.modseq > from.modseq && from.save_ms < to.save_ms);
    assert_int_equal(fx_used(f, m.a), used + 102 + 103);
    assert_int_equal(fx_copy(f, m.inbox, "9", m.sent, false), 0);
    assert_int_equal(f->result->n_uids, 0);
    uint64_t b_inbox = fx_mailbox(f, m.b, "INBOX");
    assert_int_equal(fx_copy(f, m.inbox, "1:4", b_inbox, false), ERR_QUOTA);
    assert_int_equal(fx_info(f, b_inbox).exists, 0);
    assert_int_equal(fx_copy(f, m.inbox, "1:2", b_inbox, true), 0); /* from account to account */
    assert_int_equal(fx_used(f, m.b), 203);
    assert_int_equal(fx_used(f, m.a), used + 2);
    assert_int_equal(fx_copy(f, m.inbox, "1", 999, false), ERR_NOTFOUND);
    assert_int_equal(fx_copy(f, 999, "1", m.sent, false), ERR_NOTFOUND);
    assert_int_equal(fx_copy(f, m.inbox, "0", m.sent, false), ERR_INVALID);
    fx_close(f);
}

/* Copies of very short messages count for little in a quota, and for much in the state. */
static void test_too_many(void **state)
{
    struct mail m;
    (void)state;
    start(&m);
    struct fx *f = &m.f;
    uint64_t b_inbox = fx_mailbox(f, m.b, "INBOX"), b_sent = fx_mailbox(f, m.b, "Sent");
    fx_user_set(f, "b@x.org", "", -1, 5000); /* four KiB */
    f->s->messages_least = 2;
    fx_append(f, b_inbox, 1, 2, 0, NULL);
    assert_int_equal(fx_copy(f, b_inbox, "1:2", b_sent, false), 0);
    assert_int_equal(fx_copy(f, b_inbox, "1", b_sent, false), ERR_MESSAGES);
    assert_int_equal(fx_append(f, b_inbox, 1, 1, 0, NULL), ERR_MESSAGES);
    f->s->messages_least = 5;
    assert_int_equal(fx_append(f, b_inbox, 1, 1, 0, NULL), 0);
    fx_close(f);
}

static void test_move(void **state)
{
    struct mail m;
    (void)state;
    start(&m);
    struct fx *f = &m.f;
    uint64_t b_inbox = fx_mailbox(f, m.b, "INBOX"), b_sent = fx_mailbox(f, m.b, "Sent");
    fx_append(f, b_inbox, 1, 2, 0, NULL);                          /* 203 of 250 */
    assert_int_equal(fx_copy(f, b_inbox, "1:2", b_sent, true), 0); /* within the account: no quota needed */
    assert_string_equal(fx_uids(f, b_inbox), "");
    assert_string_equal(fx_uids(f, b_sent), "1:2");
    assert_int_equal(fx_used(f, m.b), 203);
    assert_int_equal(f->freed, 0);
    fx_append(f, m.inbox, 1, 3, DELETED, NULL);
    assert_int_equal(fx_copy(f, m.inbox, "2", m.inbox, true), 0); /* onto itself */
    assert_string_equal(fx_uids(f, m.inbox), "1,3:4");
    assert_string_equal(fx_text(f, f->result->uids_to, f->result->n_uids_to), "4");
    assert_int_equal(fx_info(f, m.inbox).deleted, 3);
    fx_close(f);
}

static void test_expunge(void **state)
{
    struct mail m;
    (void)state;
    start(&m);
    struct fx *f = &m.f;
    fx_keep_days(f, 0);
    fx_append(f, m.inbox, 1, 9, 0, NULL);
    fx_flags(f, m.inbox, "2:3,5,8", ADD, DELETED, NULL, ANY);
    assert_int_equal(fx_expunge(f, m.inbox, "1:2,5", false), 0); /* UID EXPUNGE: only those with \Deleted */
    assert_string_equal(fx_text(f, f->result->uids, f->result->n_uids), "2,5");
    assert_int_equal(f->freed, 0); /* bodies go later */
    assert_int_equal(fx_upkeep(f), 1);
    assert_int_equal(f->freed, 2);
    assert_int_equal(fx_expunge(f, m.inbox, NULL, false), 0);
    assert_string_equal(fx_text(f, f->result->uids, f->result->n_uids), "3,8");
    assert_int_equal(fx_expunge(f, m.inbox, "1,9", true), 0);
    assert_string_equal(fx_uids(f, m.inbox), "4,6:7");
    uint64_t highest = f->result->modseq;
    assert_int_equal(fx_info(f, m.inbox).highest_modseq, highest);
    assert_int_equal(fx_expunge(f, m.inbox, NULL, false), 0); /* none */
    assert_int_equal(fx_info(f, m.inbox).highest_modseq, highest);
    fx_append(f, m.inbox, 30, 1, 0, NULL);
    assert_string_equal(fx_uids(f, m.inbox), "4,6:7,10"); /* UIDs are not used again */
    assert_int_equal(fx_expunge(f, 999, NULL, false), ERR_NOTFOUND);
    assert_int_equal(fx_expunge(f, m.inbox, "2:1", false), ERR_INVALID);
    assert_int_equal(fx_upkeep(f), 1);
    assert_int_equal(f->freed, 6);
    fx_close(f);
}

/* One body many times in a mailbox: each expunged message lets go of it once, and what comes meanwhile keeps it. */
static void test_released_together(void **state)
{
    struct mail m;
    (void)state;
    start(&m);
    struct fx *f = &m.f;
    fx_keep_days(f, 0);
    for (int i = 0; i < 5; i++)
        fx_append(f, m.inbox, 1, 1, DELETED, NULL);
    assert_int_equal(fx_expunge(f, m.inbox, "1:2", false), 0);
    assert_int_equal(fx_expunge(f, m.inbox, "3", false), 0);
    fx_scrub(f);
    assert_int_equal(fx_upkeep(f), 1);
    assert_int_equal(f->freed, 0);
    assert_int_equal(fx_expunge(f, m.inbox, NULL, false), 0);
    fx_append(f, m.inbox, 1, 1, 0, NULL);
    assert_int_equal(fx_upkeep(f), 1);
    assert_int_equal(f->freed, 0);
    fx_close(f);
}

/* What bodies leave behind is swept up in time, and stands in nobody's way until then. */
static void test_hashes_swept(void **state)
{
    struct mail m;
    (void)state;
    start(&m);
    struct fx *f = &m.f;
    fx_keep_days(f, 0);
    f->s->step = 4;
    for (unsigned i = 0; i < 100; i++) {
        fx_append(f, m.inbox, i % 70, 1, DELETED, NULL);
        fx_expunge(f, m.inbox, NULL, false);
        fx_upkeep(f);
        assert_in_range(fx_records(f, TABLE_HASH), 0, 4 * 4 + 1);
    }
    fx_append(f, m.inbox, 1, 60, DELETED, NULL);
    do
        fx_expunge(f, m.inbox, NULL, false);
    while (f->result->next);
    assert_true(fx_upkeep(f) >= 60 / 4 + 60 / 16);
    assert_in_range(fx_records(f, TABLE_HASH), 0, 4 * 4);
    fx_close(f);
}

static void apply(struct fx *f, Merlion__Command *c)
{
    struct buf entry = {0};
    fx_entry(f, c, &entry);
    assert_int_equal(store_apply(f->s, ++f->index, 1, buf_slice(&entry)), 0);
    buf_close(&entry);
}

/* A body freed and taken again in one batch is not told as freed. */
static void test_freed_in_batch(void **state)
{
    struct mail m;
    (void)state;
    start(&m);
    struct fx *f = &m.f;
    fx_keep_days(f, 0);
    fx_append(f, m.inbox, 1, 1, DELETED, NULL);
    Merlion__Expunge x = MERLION__EXPUNGE__INIT;
    x.mailbox = m.inbox;
    Merlion__UidRange all = MERLION__UID_RANGE__INIT, *list[] = {&all};
    all.first = 1;
    all.last = UINT32_MAX;
    x.uids = list;
    x.n_uids = 1;
    COMMAND(c, expunge, EXPUNGE, x);
    store_batch_begin(f->s);
    apply(f, &c);
    Merlion__Upkeep u = MERLION__UPKEEP__INIT;
    c.op_case = MERLION__COMMAND__OP_UPKEEP;
    c.upkeep = &u;
    apply(f, &c);
    struct fx_body b;
    fx_body(&b, 1);
    Merlion__Deliver d = MERLION__DELIVER__INIT;
    d.body = &b.body;
    d.accounts = &m.a;
    d.n_accounts = 1;
    c.op_case = MERLION__COMMAND__OP_DELIVER;
    c.deliver = &d;
    apply(f, &c);
    assert_int_equal(store_batch_commit(f->s), 0);
    assert_int_equal(f->freed, 0);
    fx_expunge(f, m.inbox, "1:9", true);
    fx_upkeep(f);
    assert_int_equal(f->freed, 1);
    assert_true(body_hash_eq(&f->freed_hash, (const struct body_hash *)(const void *)b.hash));
    fx_close(f);
}

struct changes {
    char text[256];
};

static bool change_note(void *arg, const struct store_message *msg)
{
    struct changes *c = arg;
    size_t n = strlen(c->text);
    snprintf(c->text + n, sizeof c->text - n, "%s%u", n ? "," : "", msg->uid);
    return true;
}

static int changes(struct fx *f, uint64_t mailbox, uint64_t since, struct changes *c)
{
    struct store_view *v;
    struct uid_set gone = {0};
    *c = (struct changes){0};
    assert_int_equal(store_view_open(f->s, &v), 0);
    int rc = store_changes(v, mailbox, since, change_note, c, &gone);
    for (size_t i = 0; i < gone.n; i++) {
        size_t n = strlen(c->text);
        snprintf(c->text + n, sizeof c->text - n, " -%u:%u", gone.ranges[i].first, gone.ranges[i].last);
    }
    uid_set_close(&gone);
    store_view_close(&v);
    return rc;
}

static void test_changes(void **state)
{
    struct mail m;
    struct changes c;
    (void)state;
    start(&m);
    struct fx *f = &m.f;
    m.f.s->expunge_records_max = 3;
    uint64_t start_modseq = fx_info(f, m.inbox).highest_modseq;
    fx_append(f, m.inbox, 1, 20, 0, NULL);
    uint64_t first = f->result->modseq;
    fx_flags(f, m.inbox, "3,1", ADD, SEEN, NULL, ANY);
    uint64_t second = f->result->modseq;
    assert_int_equal(changes(f, m.inbox, first, &c), 0);
    assert_string_equal(c.text, "1,3");
    fx_expunge(f, m.inbox, "3:5,9", true); /* 2 records */
    uint64_t third = f->result->modseq;
    assert_int_equal(changes(f, m.inbox, second, &c), 0);
    assert_string_equal(c.text, " -3:5 -9:9");
    assert_int_equal(changes(f, m.inbox, start_modseq, &c), 0);
    assert_string_equal(c.text, "1,2,6,7,8,10,11,12,13,14,15,16,17,18,19,20 -3:5 -9:9");
    assert_int_equal(changes(f, m.inbox, third, &c), 0);
    assert_string_equal(c.text, "");
    fx_expunge(f, m.inbox, "11,13", true); /* 4 records: the oldest is pruned */
    assert_int_equal(changes(f, m.inbox, second, &c), ERR_STALE);
    assert_int_equal(changes(f, m.inbox, third, &c), 0);
    assert_string_equal(c.text, " -11:11 -13:13");
    assert_int_equal(changes(f, 999, 1, &c), ERR_NOTFOUND);
    fx_close(f);
}

/* Runs over many records: every second of 1000 goes, then blocks across record borders, then all. */
static void test_runs(void **state)
{
    struct mail m;
    (void)state;
    start(&m);
    struct fx *f = &m.f;
    fx_append(f, m.inbox, 1, 1000, 0, NULL);
    assert_string_equal(fx_uids(f, m.inbox), "1:1000");
    char uids[512];
    for (uint32_t uid = 2; uid <= 1000; uid += 100) {
        uids[0] = 0;
        for (uint32_t i = 0; i < 50; i++)
            snprintf(uids + strlen(uids), sizeof uids - strlen(uids), "%s%u", i ? "," : "", uid + 2 * i);
        assert_int_equal(fx_expunge(f, m.inbox, uids, true), 0);
    }
    assert_int_equal(fx_info(f, m.inbox).exists, 500);
    struct store_view *v;
    struct uid_set set = {0};
    store_view_open(f->s, &v);
    store_uids(v, m.inbox, &set);
    store_view_close(&v);
    assert_int_equal(set.n, 500);
    uid_set_close(&set);
    fx_scrub(f);
    fx_expunge(f, m.inbox, "101:899,1", true);
    while (f->result->next) {
        snprintf(uids, sizeof uids, "%u:899", f->result->next);
        fx_expunge(f, m.inbox, uids, true);
    }
    assert_int_equal(fx_info(f, m.inbox).exists, 99);
    fx_scrub(f);
    fx_append(f, m.inbox, 1, 2, 0, NULL);
    fx_scrub(f);
    fx_expunge(f, m.inbox, "1:4294967295", true);
    assert_string_equal(fx_uids(f, m.inbox), "");
    fx_append(f, m.inbox, 1, 2, 0, NULL);
    assert_string_equal(fx_uids(f, m.inbox), "1003:1004");
    fx_close(f);
}

static void test_summary(void **state)
{
    struct mail m;
    struct slice summary;
    struct store_view *v;
    struct store_content content;
    (void)state;
    start(&m);
    struct fx *f = &m.f;
    uint64_t to[] = {m.a, m.b};
    fx_deliver(f, 5, to, 2);
    struct store_message msg = fx_message(f, m.inbox, 1);
    store_view_open(f->s, &v);
    assert_int_equal(store_summary(v, msg.email_id, &summary), 0);
    assert_true(slice_eq(summary, slice_str("summary 5")));
    assert_int_equal(store_summary(v, msg.email_id + 1, &summary), ERR_NOTFOUND);
    assert_int_equal(store_content_get(v, &msg.hash, &content), 0);
    assert_true(content.refs == 2 && content.size == 105);
    store_view_close(&v);
    struct store_stats st;
    store_stats(f->s, &st);
    assert_true(st.accounts == 2 && st.messages == 2 && st.bodies == 1 && st.body_bytes == 105 && st.mailboxes == 12);
    assert_true(st.used > 0 && st.used < st.map);
    fx_close(f);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_sent_copy_has_room),
        cmocka_unit_test(test_deliver_into_full),
        cmocka_unit_test(test_deliver),
        cmocka_unit_test(test_deliver_into_places),
        cmocka_unit_test(test_append),
        cmocka_unit_test(test_replace),
        cmocka_unit_test(test_body_refused),
        cmocka_unit_test(test_flags),
        cmocka_unit_test(test_overwritten),
        cmocka_unit_test(test_unchanged_since),
        cmocka_unit_test(test_keywords_limit),
        cmocka_unit_test(test_copy),
        cmocka_unit_test(test_too_many),
        cmocka_unit_test(test_move),
        cmocka_unit_test(test_expunge),
        cmocka_unit_test(test_released_together),
        cmocka_unit_test(test_hashes_swept),
        cmocka_unit_test(test_freed_in_batch),
        cmocka_unit_test(test_changes),
        cmocka_unit_test(test_runs),
        cmocka_unit_test(test_summary),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
