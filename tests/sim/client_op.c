/* What a session does next: drawn from what its node shows it. */
#include "tests/sim/client.h"

#include "base/clock.h"
#include "tests/sim/email.h"
#include "tests/sim/hosted.h"
#include "tests/sim/leaver.h"
#include "tests/sim/probe.h"
#include "tests/sim/rename.h"
#include "tests/sim/tiering.h"
#include "tests/sim/dav.h"

enum { NAMES = 4, UIDS_MAX = 256, INLINE_MAX = 6 * 1024, FINGERPRINT = 16, TIDY_PPM = 200000 };

enum { HOLD_LOOP_PPM = 400000, HOLD_QUOTA = 6 };
enum { RIGHTS_PPM = 300000, SIEVE_PPM = 400000, ATTRIBUTES_PPM = 500000, AUDIT_PPM = 200000, SPECIAL_USES = 7 };
enum { BODIES_KNOWN = 1024, BODIES_AGAIN = 32 };
static uint64_t body_serial;
static struct {
    struct body_hash hash;
    size_t size;
} sent[BODIES_KNOWN]; /* the last ones, by serial */

struct account_pick {
    uint64_t id;
    const char *address;
};

static struct account_pick account_any(void)
{
    if (model.account_n == 0)
        return (struct account_pick){0, ""};
    const struct model_account *a = &model.accounts[sim_below(model.account_n)];
    return (struct account_pick){a->id, a->address};
}

/* ---- what the node shows ---- */

struct box_pick {
    uint64_t id;
    uint64_t highest_modseq;
    unsigned seen;
};

static bool box_draw(void *arg, const struct store_mailbox *m)
{
    struct box_pick *p = arg;
    bool inbox = slice_eq(m->name, SLICE_LITERAL("INBOX"));
    if (m->id == 0)
        return true;
    p->seen++;
    if (sim_below(p->seen) == 0 || (inbox && sim_chance(400000))) {
        p->id = m->id;
        p->highest_modseq = m->highest_modseq;
    }
    return true;
}

static struct box_pick box_any(struct client *c, uint64_t account)
{
    struct box_pick p = {0};
    struct store_view *v;
    if (store_view_open(c->node->store, &v) == 0) {
        store_mailbox_each(v, account, box_draw, &p);
        store_view_close(&v);
    }
    return p;
}

/* One or two ranges of UIDs that are there, or were. */
struct uid_pick {
    Merlion__UidRange at[2], *list[2];
    size_t n;
};

/* The rest of a write in steps, from `next` on. Sessions end amid such a write, too. */
static bool uids_rest(struct uid_pick *p, uint32_t next)
{
    size_t n = 0;
    if (next == 0 || sim_chance(50000))
        return false;
    for (size_t i = 0; i < p->n; i++)
        if (p->at[i].last >= next) {
            p->at[n] = p->at[i];
            p->at[n].first = p->at[n].first < next ? next : p->at[n].first;
            n++;
        }
    p->n = n;
    return n > 0;
}

static void uids_any(struct client *c, uint64_t box, struct uid_pick *p)
{
    struct store_view *v;
    struct store_mailbox m = {.uidnext = 1};
    if (store_view_open(c->node->store, &v) == 0) {
        if (store_mailbox_get(v, box, &m) != 0)
            m.uidnext = 1;
        store_view_close(&v);
    }
    p->n = 1 + sim_below(2);
    for (size_t i = 0; i < p->n; i++) {
        merlion__uid_range__init(&p->at[i]);
        p->at[i].first = (uint32_t)sim_between(1, m.uidnext);
        p->at[i].last = p->at[i].first + (uint32_t)(sim_chance(700000) ? 0 : sim_chance(800000) ? sim_below(4) : 1000);
        p->list[i] = &p->at[i];
    }
}

/* ---- bodies ---- */

struct client_body {
    int64_t put_us;
    Merlion__Body body;
    struct body_hash hash;
    struct bytes *record;
    uint8_t summary[EMAIL_SUMMARY_SIZE];
    bool ahead;      /* on a majority's disks before the command */
    uint64_t voters; /* who they were */
};

static size_t body_size(void)
{
    if (plan.large_bodies && sim_chance(100000))
        return sim_between(8 * 1024, 3 * BLOB_BLOCK); /* up to three blocks */
    return sim_between(80, sim_chance(200000) ? 4000 : 400);
}

/* Of the body that a janitor is about to free; 0: none, or too long ago. */
static uint64_t serial_in_danger(void)
{
    const struct body_hash *hash = janitor_looks_at();
    for (uint64_t s = body_serial; hash && s > 0 && s + BODIES_KNOWN > body_serial; s--)
        if (body_hash_eq(&sent[s % BODIES_KNOWN].hash, hash))
            return s;
    return 0;
}

/* Mostly a new one; some come again, as mail to many does. */
static uint64_t serial_draw(void)
{
    uint64_t again = serial_in_danger();
    if (again && sim_chance(500000))
        return again;
    if (plan.tiering && body_serial >= TIERING_AGAIN_BODIES && sim_chance(TIERING_AGAIN_PPM))
        return body_serial - sim_below(TIERING_AGAIN_BODIES);
    if (body_serial >= BODIES_AGAIN && sim_chance(50000))
        return body_serial - sim_below(BODIES_AGAIN);
    sent[++body_serial % BODIES_KNOWN].size = body_size();
    return body_serial;
}

static void body_make(struct client_body *p)
{
    struct bytes *body;
    static const char summary[] = "summary";
    uint64_t serial = serial_draw();
    size_t n = sent[serial % BODIES_KNOWN].size;
    p->hash = sent[serial % BODIES_KNOWN].hash = check_body_make(serial, n, &body);
    p->record = blob_encode(&p->hash, bytes_slice(body));
    bytes_unref(&body);
    p->ahead = false;
    merlion__body__init(&p->body);
    p->body.hash = (ProtobufCBinaryData){BODY_HASH_SIZE, p->hash.b};
    p->body.size = n;
    p->body.summary = (ProtobufCBinaryData){sizeof summary, (uint8_t *)(uintptr_t)summary};
    client_email_summary(serial, p->summary);
    if (plan.email)
        p->body.summary = (ProtobufCBinaryData){sizeof p->summary, p->summary};
}

static void body_ride(struct client_body *p)
{
    p->body.record = (ProtobufCBinaryData){p->record->n, p->record->p};
}

/* Small ones may ride in the command; others go ahead to a majority, and the status of that is returned: no command may
 * refer to one that did not get there. */
static int body_any(struct client *c, struct client_body *p)
{
    body_make(p);
    if (p->record->n <= INLINE_MAX && sim_chance(600000)) {
        body_ride(p);
        return 0;
    }
    p->ahead = true;
    p->put_us = sim_now_us();
    int status = client_body_put(c, &p->hash, p->record, &p->body.until_ms);
    p->voters = c->put_voters;
    if (bucket_was_sent(&p->hash)) { /* its copies may be dropped meanwhile, and its last message be expunged */
        c->node->between--;
        sim_sleep((int64_t)sim_below(TIERING_LATE_MS) * SIM_MS);
        c->node->between++;
    }
    return status;
}

/* A message is about to be acknowledged (as node/mailbox/mailstore/write.c does it): its body must be there still. */
static void body_end(struct client *c, struct client_body *p, int status)
{
    if (status == 0 && p->ahead && p->voters != c->voters)
        status = client_body_put(c, &p->hash, p->record, &p->body.until_ms);
    if (status == 0 && p->ahead)
        check_body_durable(&p->hash, p->body.until_ms);
    if (status == 0 && p->ahead)
        zones_check_body(&p->hash, p->body.until_ms, c->index, p->put_us);
    bytes_unref(&p->record);
}

/* ---- the commands ---- */

#define COMMAND(type, field, case_name)                                                                                \
    Merlion__Command command = MERLION__COMMAND__INIT;                                                                 \
    Merlion__##type op = MERLION__##case_name##__INIT;                                                                 \
    command.op_case = MERLION__COMMAND__OP_##case_name;                                                                \
    command.field = &op

Merlion__Body *client_body_inline(struct client_body **b_r)
{
    struct client_body *b = *b_r = mem_zalloc(sizeof *b);
    body_make(b);
    body_ride(b);
    return &b->body;
}

void client_body_free(struct client_body **b)
{
    bytes_unref(&(*b)->record);
    mem_free(*b);
    *b = NULL;
}

/* What it has waited for stays in the command: after a success that is an earlier delivery than the last one. */
static int deliver_once(struct client *c, Merlion__Command *command)
{
    Merlion__Result *r = NULL;
    int status = client_propose(c, command, &r);
    if (r && r->status == ERR_CONFLICT)
        command->deliver->again_of = r->id;
    if (r)
        merlion__result__free_unpacked(r, NULL);
    return status;
}

static void deliver_body(struct client *c, Merlion__Command *command, struct client_body *b)
{
    Merlion__Deliver *op = command->deliver;
    if (b->ahead)
        fault_body_sent();
    int status = deliver_once(c, command);
    /* Its sender tries again, as the answer was lost, or because it likes to. */
    while (op->fingerprint.len && (status == ERR_CONFLICT || status == ERR_TIMEOUT || sim_chance(100000))) {
        op->again = status == ERR_CONFLICT || sim_chance(500000);
        status = deliver_once(c, command);
        b->ahead = false; /* who had it may have expunged it meanwhile, and nothing was stored */
    }
    if (op->fingerprint.len && status == 0 && sim_chance(800000)) {
        c->told = b->hash;
        c->has_told = true;
    }
    body_end(c, b, status);
}

static void deliver(struct client *c)
{
    COMMAND(Deliver, deliver, DELIVER);
    uint64_t accounts[4];
    struct client_body b;
    struct queue_entry *elsewhere = sim_chance(250000) ? client_enqueue(c, &op) : NULL;
    if (plan.hosted && elsewhere)
        client_hosted_submit(&op);
    struct waiting_entry waiting;
    if (plan.hosted)
        client_hosted_wait(c, &op, &waiting);
    op.n_accounts = elsewhere && sim_chance(500000) ? 0 : sim_chance(700000) ? 1 : sim_between(2, 4);
    for (size_t i = 0; i < op.n_accounts; i++)
        accounts[i] = account_any().id;
    op.accounts = accounts;
    op.internal_ms = clock_wall_ms();
    op.body = &b.body;
    op.sender = "";
    ProtobufCBinaryData told = {FINGERPRINT, c->told.b};
    command.told = &told;
    command.n_told = c->has_told;
    c->has_told = false;
    int status = body_any(c, &b);
    if (!elsewhere && sim_chance(500000))
        op.fingerprint = (ProtobufCBinaryData){FINGERPRINT, b.hash.b};
    if (status == 0)
        deliver_body(c, &command, &b);
    else
        bytes_unref(&b.record);
    mem_free(elsewhere);
}

static uint32_t flags_any(void)
{
    return (uint32_t)(sim_random() & sim_random() & 0x1f);
}

enum { KEYWORDS_MOST = MODEL_KEYWORDS + MODEL_FILLERS };

/* Before format 3 the filler only comes in a STORE, after all other keywords. That STORE is refused, and the slots that
 * it has taken by then keep no other keyword out. */
static size_t keywords_any(char **out, bool storing)
{
    size_t n = 0;
    bool narrow = plan.wide && check_format() < STORE_FORMAT_WIDE;
    bool filler = plan.wide && (storing || !narrow) && sim_chance(300000);
    for (unsigned i = 0; filler && !narrow && i < MODEL_FILLERS; i++)
        out[n++] = model_filler(i);
    for (unsigned i = 0; i < MODEL_KEYWORDS; i++)
        if ((filler && narrow) || sim_chance(200000))
            out[n++] = (char *)(uintptr_t)model_keywords[i];
    for (unsigned i = 0; filler && narrow && i < MODEL_FILLERS; i++)
        out[n++] = model_filler(i);
    return n;
}

/* For Command.actor: the owner may do everything, but is subject to limits that an operator is not. */
static uint64_t owner_of(uint64_t mailbox)
{
    const struct model_mailbox *m = model_mailbox(mailbox);
    return m && sim_chance(700000) ? m->account : 0;
}

/* from: NULL, or where an import takes them from; a part of those commands comes once more. */
static void append_to(struct client *c, uint64_t mailbox, const struct store_origin *from)
{
    COMMAND(Append, append, APPEND);
    enum { MOST = 3 };
    Merlion__AppendMessage at[MOST], *list[MOST];
    struct client_body bodies[MOST];
    char *keywords[MOST][KEYWORDS_MOST];
    size_t made = 0, n = sim_chance(700000) ? 1 : sim_between(2, MOST);
    int status = 0;
    uint32_t uid = from ? from->next - (from->next > 1 && sim_chance(200000)) : 0;
    op.mailbox = mailbox;
    op.origin = from ? from->uidvalidity : 0;
    if (!from && sim_chance(200000)) {
        struct uid_pick old;
        op.replaces_in = sim_chance(700000) ? mailbox : box_any(c, account_any().id).id;
        uids_any(c, op.replaces_in, &old);
        op.replaces = old.at[0].first;
    }
    if (!from && !op.replaces)
        command.actor = owner_of(mailbox);
    for (; made < n && status == 0; made++) {
        status = body_any(c, &bodies[made]);
        merlion__append_message__init(&at[made]);
        at[made].body = &bodies[made].body;
        at[made].flags = flags_any();
        at[made].keywords = keywords[made];
        at[made].n_keywords = keywords_any(keywords[made], false);
        at[made].internal_ms = clock_wall_ms();
        at[made].uid = uid;
        uid += from ? 1 + (uint32_t)sim_below(3) : 0;
        list[made] = &at[made];
    }
    op.messages = list;
    op.n_messages = n;
    op.ignores_quota = n == MOST && !op.replaces;
    if (status == 0)
        status = client_propose(c, &command, NULL);
    for (size_t i = 0; i < made; i++)
        body_end(c, &bodies[i], status);
}

static void append(struct client *c)
{
    append_to(c, box_any(c, account_any().id).id, NULL);
}

static struct store_origin origin_of(struct client *c, uint64_t mailbox)
{
    struct store_origin o = {0};
    struct store_view *v;
    if (store_view_open(c->node->store, &v) == 0) {
        if (store_origin_get(v, mailbox, &o) != 0)
            o = (struct store_origin){0};
        store_view_close(&v);
    }
    return o;
}

/* Mail from another server. */
static void import(struct client *c)
{
    COMMAND(MailboxOrigin, mailbox_origin, MAILBOX_ORIGIN);
    op.mailbox = box_any(c, account_any().id).id;
    struct store_origin o = origin_of(c, op.mailbox);
    if (o.uidvalidity && sim_chance(800000)) {
        append_to(c, op.mailbox, &o);
        return;
    }
    op.uidvalidity = o.uidvalidity && sim_chance(800000) ? o.uidvalidity : 1 + (uint32_t)sim_below(3);
    op.uidnext = sim_chance(500000) ? o.next + (uint32_t)sim_below(4) : 0;
    client_propose(c, &command, NULL);
}

/* Result.next, 0 when that was all, or it failed. staged (may be NULL): as in Copy. */
static uint32_t propose_step(struct client *c, const Merlion__Command *command, uint64_t *staged)
{
    Merlion__Result *r = NULL;
    int status = client_propose(c, command, &r);
    uint32_t next = status == 0 ? r->next : 0;
    if (staged && status == 0)
        *staged = r->staged;
    if (r)
        merlion__result__free_unpacked(r, NULL);
    return next;
}

static uint64_t upkeep_of(struct client *c, uint64_t staged)
{
    COMMAND(Upkeep, upkeep, UPKEEP);
    Merlion__Result *r = NULL;
    op.staged = staged;
    op.early = plan.keep && sim_chance(plan.sieve ? 100000 : 20000);
    uint64_t more = client_propose(c, &command, &r) == 0 ? r->id : 0;
    if (r)
        merlion__result__free_unpacked(r, NULL);
    return more;
}

static void upkeep(struct client *c)
{
    while (upkeep_of(c, 0) && sim_chance(800000))
        ;
}

static void store_flags(struct client *c)
{
    COMMAND(StoreFlags, store_flags, STORE_FLAGS);
    struct box_pick box = box_any(c, account_any().id);
    struct uid_pick uids;
    char *keywords[KEYWORDS_MOST];
    uids_any(c, box.id, &uids);
    op.mailbox = box.id;
    op.uids = uids.list;
    op.n_uids = uids.n;
    op.mode = (Merlion__StoreFlags__Mode)sim_below(3);
    op.flags = flags_any();
    op.keywords = keywords;
    op.n_keywords = keywords_any(keywords, true);
    op.has_unchanged_since = sim_chance(300000);
    op.origin = sim_chance(200000) ? origin_of(c, box.id).uidvalidity : 0;
    op.unchanged_since = box.highest_modseq;
    op.known_modseq = op.flags & 1 ? box.highest_modseq : op.flags;
    do
        op.n_uids = uids.n;
    while (uids_rest(&uids, propose_step(c, &command, NULL)));
}

static void copy(struct client *c)
{
    COMMAND(Copy, copy, COPY);
    uint64_t account = account_any().id;
    struct uid_pick uids;
    op.source = box_any(c, account).id;
    uint64_t to = sim_chance(900000) ? account : account_any().id;
    op.target = box_any(c, to).id;
    command.actor = to == account ? owner_of(op.target) : 0;
    op.move = sim_chance(600000) && op.source != op.target;
    uids_any(c, op.source, &uids);
    op.uids = uids.list;
    do
        op.n_uids = uids.n;
    while (uids_rest(&uids, propose_step(c, &command, &op.staged)));
    if (op.staged && sim_chance(500000))
        upkeep_of(c, op.staged);
}

enum { PURGES = 3 }; /* ids, with 0 for none. Only plan.sieve has purges, so that other seeds keep their histories */

static void expunge(struct client *c)
{
    COMMAND(Expunge, expunge, EXPUNGE);
    struct uid_pick uids;
    op.mailbox = box_any(c, account_any().id).id;
    uids_any(c, op.mailbox, &uids);
    if (plan.tidy || sim_chance(400000)) {
        uids.n = 1;
        uids.at[0].first = 1;
        uids.at[0].last = UINT32_MAX;
    }
    op.even_undeleted = plan.tidy || (uids.at[0].last != UINT32_MAX && sim_chance(500000));
    op.uids = uids.list;
    op.purge = plan.sieve ? sim_below(PURGES) : 0;
    op.origin = sim_chance(200000) ? origin_of(c, op.mailbox).uidvalidity : 0;
    do
        op.n_uids = uids.n;
    while (uids_rest(&uids, propose_step(c, &command, NULL)));
}

static char *name_any(void)
{
    static char *const names[NAMES] = {"Alpha", "Beta", "Gamma", "Delta"};
    unsigned i = (unsigned)sim_below(NAMES);
    return plan.wide ? model_long_name(i) : names[i];
}

/* Now and then twice, or amid what somebody else brings back. */
static void undelete(struct client *c)
{
    COMMAND(Undelete, undelete, UNDELETE);
    enum { MOST = 8 };
    Merlion__Kept at[MOST], *list[MOST];
    op.account = account_any().id;
    op.n_kept = model_kept_draw(op.account, at, sim_between(1, MOST));
    for (size_t i = 0; i < op.n_kept; i++)
        list[i] = &at[i];
    op.kept = list;
    op.mailbox = sim_chance(700000) ? "" : name_any();
    op.purge = plan.sieve ? sim_below(PURGES) : 0;
    op.mark = op.purge && sim_chance(400000);
    if (op.n_kept)
        client_propose(c, &command, NULL);
}

static void mailbox_create(struct client *c)
{
    COMMAND(MailboxCreate, mailbox_create, MAILBOX_CREATE);
    op.account = account_any().id;
    op.name = name_any();
    client_propose(c, &command, NULL);
}

static void mailbox_delete(struct client *c)
{
    COMMAND(MailboxDelete, mailbox_delete, MAILBOX_DELETE);
    op.account = account_any().id;
    op.name = name_any();
    client_propose(c, &command, NULL);
}

static void mailbox_rename(struct client *c)
{
    COMMAND(MailboxRename, mailbox_rename, MAILBOX_RENAME);
    op.account = account_any().id;
    op.from = sim_chance(150000) ? "INBOX" : name_any();
    op.to = name_any();
    char in_trash[32];
    if (plan.rights && !plan.wide && strcmp(op.from, op.to) == 0) {
        snprintf(in_trash, sizeof in_trash, "Trash/%s", op.from);
        op.to = in_trash;
    }
    client_propose(c, &command, NULL);
}

static void subscribe(struct client *c)
{
    COMMAND(Subscribe, subscribe, SUBSCRIBE);
    op.account = account_any().id;
    op.name = name_any();
    op.on = sim_chance(500000);
    client_propose(c, &command, NULL);
}

int client_setting(struct client *c, const char *name, const char *value)
{
    COMMAND(Settings, settings, SETTINGS);
    Merlion__Setting one = MERLION__SETTING__INIT, *all[1] = {&one};
    one.name = (char *)(uintptr_t)name;
    one.value = (ProtobufCBinaryData){strlen(value), (uint8_t *)(uintptr_t)value};
    op.set = all;
    op.n_set = 1;
    return client_propose(c, &command, NULL);
}

int client_domain_add(struct client *c, const char *name)
{
    COMMAND(DomainAdd, domain_add, DOMAIN_ADD);
    op.name = (char *)(uintptr_t)name;
    return client_propose(c, &command, NULL);
}

int client_user_add(struct client *c, const char *address)
{
    COMMAND(UserAdd, user_add, USER_ADD);
    op.address = (char *)(uintptr_t)address;
    op.password = "none";
    return client_propose(c, &command, NULL);
}

static void setting(struct client *c)
{
    char name[32], value[32];
    snprintf(name, sizeof name, "sim.%llu", (unsigned long long)sim_below(4));
    snprintf(value, sizeof value, "%llu", (unsigned long long)sim_random());
    client_setting(c, name, value);
}

static void user_set(struct client *c)
{
    COMMAND(UserSet, user_set, USER_SET);
    char address[64];
    snprintf(address, sizeof address, "%s", account_any().address);
    op.address = address;
    op.password = "";
    op.has_quota = sim_chance(600000);
    op.quota_bytes = sim_chance(500000) ? 0 : sim_between(2000, 40000);
    op.has_quota_messages = op.has_quota && sim_chance(300000);
    op.quota_messages = sim_chance(500000) ? 0 : sim_between(5, 60);
    op.has_locked = !op.has_quota;
    op.locked = sim_chance(500000) && (op.has_locked || (op.has_quota_messages && !plan.dav));
    op.has_held = op.held = !plan.tidy && sim_chance(300000);
    /* No account has the mark of a directory. Refusing to unlock one that is not locked keeps the history as it is. */
    for (const struct model_account *a = model.accounts; a < model.accounts + model.account_n; a++)
        if (op.has_locked && !op.locked && !op.held && !a->locked && strcmp(a->address, address) == 0)
            op.if_directory_lock = "active";
    client_propose(c, &command, NULL);
}

/* What its members have of their own stands beside the mailboxes, and all of these stay what they are. */
static void share(struct client *c)
{
    COMMAND(Share, share, SHARE);
    char address[64], member[64], *members[1] = {member};
    snprintf(address, sizeof address, "%s", account_any().address);
    snprintf(member, sizeof member, "%s", account_any().address);
    op.address = address;
    op.members = members;
    op.n_members = 1;
    op.end = sim_chance(300000);
    op.rights = plan.rights && sim_chance(500000) ? STORE_RIGHT_LOOKUP | STORE_RIGHT_READ : STORE_RIGHTS_ALL;
    op.common_seen = sim_chance(300000);
    client_propose(c, &command, NULL);
}

/* Colleagues, who are of one domain as a rule. */
static void rights(struct client *c)
{
    COMMAND(SetRights, set_rights, SET_RIGHTS);
    char member[64];
    snprintf(member, sizeof member, "%s", account_any().address);
    op.mailbox = box_any(c, account_any().id).id;
    op.member = member;
    op.rights = sim_chance(300000) ? 0 : STORE_RIGHTS_ALL;
    client_propose(c, &command, NULL);
}

static void note(struct client *c)
{
    static uint8_t text[200];
    COMMAND(SetNotes, set_notes, SET_NOTES);
    Merlion__Note one = MERLION__NOTE__INIT, *list[] = {&one};
    char name[32];
    snprintf(name, sizeof name, "/shared/%llu", (unsigned long long)sim_below(3));
    one.name = name;
    one.gone = sim_chance(300000);
    one.value = (ProtobufCBinaryData){(size_t)sim_below(sizeof text), text};
    uint8_t use = (uint8_t)(one.value.len % SPECIAL_USES);
    if (plan.rights && !one.gone && sim_chance(500000)) {
        snprintf(name, sizeof name, "specialuse");
        one.value = (ProtobufCBinaryData){1, &use};
    }
    op.mailbox = box_any(c, account_any().id).id;
    op.notes = list;
    op.n_notes = 1;
    client_propose(c, &command, NULL);
}

static void domain(struct client *c)
{
    char name[32];
    snprintf(name, sizeof name, "d%llu.test", (unsigned long long)sim_below(3));
    if (sim_chance(500000)) {
        client_domain_add(c, name);
    } else {
        COMMAND(DomainRemove, domain_remove, DOMAIN_REMOVE);
        op.name = name;
        client_propose(c, &command, NULL);
    }
}

static void format_raise(struct client *c)
{
    COMMAND(FormatRaise, format_raise, FORMAT_RAISE);
    op.format = store_format_newest + (uint32_t)sim_below(2);
    client_propose(c, &command, NULL);
}

static void body_read(struct client *c)
{
    const struct model_account *a = model.account_n ? &model.accounts[sim_below(model.account_n)] : NULL;
    const struct model_mailbox *m = a ? model_mailbox(a->inbox) : NULL;
    struct bytes *body;
    struct body_hash hash;
    if (!m || m->n == 0)
        return;
    hash = m->at[sim_below(m->n)].hash;
    if (blob_read(c->node->blobs, &hash, &body) == 0) {
        struct body_hash have = body_hash_of(bytes_slice(body));
        bytes_unref(&body);
        if (!body_hash_eq(&have, &hash))
            sim_fail(&sim_counts.lost, "a body on host %u is another one", sim_host_index(c->node->host));
    }
}

static void read_barrier(struct client *c)
{
    if (plan.restore && sim_chance(100000))
        check_backup(c->node->store);
    client_read(c);
}

static void hold_with_small_quota(struct client *c, const struct model_account *a)
{
    COMMAND(UserSet, user_set, USER_SET);
    char address[64];
    snprintf(address, sizeof address, "%s", a->address);
    op.address = address;
    op.password = "";
    op.has_quota = op.has_quota_messages = op.has_held = op.held = true;
    op.quota_messages = HOLD_QUOTA;
    client_propose(c, &command, NULL);
}

/* A user on legal hold appends and deletes in a loop. Random commands almost never reach the bound on that. */
static void hold_loop(struct client *c)
{
    COMMAND(Expunge, expunge, EXPUNGE);
    Merlion__UidRange all = MERLION__UID_RANGE__INIT, *list[] = {&all};
    const struct model_account *a = &model.accounts[0];
    if (!a->held || a->quota_messages != HOLD_QUOTA) {
        hold_with_small_quota(c, a);
        return;
    }
    op.mailbox = a->inbox;
    append_to(c, op.mailbox, NULL);
    all.first = 1;
    all.last = UINT32_MAX;
    op.uids = list;
    op.n_uids = 1;
    op.even_undeleted = true;
    client_propose(c, &command, NULL);
}

static const struct {
    void (*act)(struct client *c);
    unsigned weight;
} acts[] = {
    {deliver, 28},       {append, 10},        {store_flags, 20},  {copy, 10},   {expunge, 7},  {mailbox_create, 3},
    {mailbox_delete, 2}, {mailbox_rename, 3}, {subscribe, 1},     {setting, 2}, {user_set, 1}, {domain, 1},
    {format_raise, 1},   {body_read, 3},      {read_barrier, 14}, {upkeep, 5},  {import, 6},   {undelete, 4},
    {share, 1},          {rights, 2},         {note, 2},
};

void client_act(struct client *c)
{
    if (plan.tidy && sim_chance(TIDY_PPM)) {
        expunge(c);
        upkeep(c);
        return;
    }
    if (plan.probe && sim_chance(100000)) { /* most of these are rolled back: script_poison.c */
        setting(c);
        return;
    }
    if (plan.hosted && model.account_n > 0 && sim_chance(HOSTED_PPM)) {
        client_hosted(c);
        return;
    }
    if (plan.removal && sim_chance(LEAVER_PPM)) {
        client_leaver(c);
        return;
    }
    if (plan.rename && model.account_n > 0 && sim_chance(RENAME_PPM)) {
        client_rename(c);
        return;
    }
    if (plan.hold_loop && model.account_n > 0 && sim_chance(HOLD_LOOP_PPM)) {
        hold_loop(c);
        return;
    }
    if (plan.sieve && model.account_n > 0 && sim_chance(SIEVE_PPM)) {
        client_sieve(c);
        return;
    }
    if (plan.attributes && model.account_n > 0 && sim_chance(ATTRIBUTES_PPM)) {
        client_attributes(c);
        return;
    }
    if (plan.email && model.account_n > 0 && sim_chance(EMAIL_PPM)) {
        client_email(c);
        return;
    }
    if (plan.dav && model.account_n > 0 && sim_chance(DAV_PPM)) {
        client_dav(c);
        return;
    }
    if (plan.probe && sim_chance(PROBE_PPM)) {
        client_probe(c);
        return;
    }
    if (plan.audit && sim_chance(AUDIT_PPM)) {
        client_audit(c);
        return;
    }
    if (plan.rights && sim_chance(RIGHTS_PPM)) {
        rights(c);
        share(c);
        note(c);
        return;
    }
    unsigned total = 0;
    for (size_t i = 0; i < sizeof acts / sizeof *acts; i++)
        total += acts[i].weight;
    uint64_t at = sim_below(total);
    for (size_t i = 0; i < sizeof acts / sizeof *acts; i++) {
        if (at < acts[i].weight) {
            acts[i].act(c);
            return;
        }
        at -= acts[i].weight;
    }
}
