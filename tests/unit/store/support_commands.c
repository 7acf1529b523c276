/* Each command in one line. */
#include "tests/unit/store/support_state.h"

#include <stdio.h>
#include <stdlib.h>

int64_t fx_kept_until_ms = INT64_MAX;
size_t fx_summary_least;

void fx_body(struct fx_body *b, unsigned n)
{
    char message[32];
    snprintf(message, sizeof message, "message %u", n);
    struct body_hash hash = body_hash_of(slice_str(message));
    merlion__body__init(&b->body);
    memcpy(b->hash, hash.b, sizeof b->hash);
    int summary = snprintf(b->summary, sizeof b->summary, "summary %u%-*s", n, (int)fx_summary_least, "");
    b->body.hash = (ProtobufCBinaryData){sizeof b->hash, b->hash};
    b->body.summary = (ProtobufCBinaryData){(size_t)summary, (uint8_t *)b->summary};
    b->body.size = 100 + n % 50;
    b->body.until_ms = fx_kept_until_ms;
}

void fx_format(struct fx *f, uint32_t format)
{
    Merlion__MemberSet m = MERLION__MEMBER_SET__INIT;
    m.id = 1;
    m.name = text("n1");
    m.format_max = format;
    COMMAND(c, member_set, MEMBER_SET, m);
    assert_int_equal(fx_run(f, &c), 0);
}

int fx_domain(struct fx *f, const char *name, const char *catch_all)
{
    Merlion__DomainAdd m = MERLION__DOMAIN_ADD__INIT;
    m.name = text(name);
    m.catch_all = text(catch_all);
    COMMAND(c, domain_add, DOMAIN_ADD, m);
    return fx_run(f, &c);
}

uint64_t fx_user(struct fx *f, const char *address, uint64_t quota)
{
    Merlion__UserAdd m = MERLION__USER_ADD__INIT;
    m.address = text(address);
    m.password = text("{hash}");
    m.quota_bytes = quota;
    COMMAND(c, user_add, USER_ADD, m);
    return fx_run(f, &c) ? 0 : f->result->id;
}

int fx_user_set(struct fx *f, const char *address, const char *password, int locked, int64_t quota)
{
    Merlion__UserSet m = MERLION__USER_SET__INIT;
    m.address = text(address);
    m.password = text(password);
    m.has_locked = locked >= 0;
    m.locked = locked > 0;
    m.has_quota = quota >= 0;
    m.quota_bytes = quota > 0 ? (uint64_t)quota : 0;
    COMMAND(c, user_set, USER_SET, m);
    return fx_run(f, &c);
}

int fx_alias(struct fx *f, const char *address, const char *target1, const char *target2)
{
    Merlion__AliasAdd m = MERLION__ALIAS_ADD__INIT;
    char *targets[] = {text(target1), text(target2)};
    m.address = text(address);
    m.targets = targets;
    m.n_targets = target1 ? target2 ? 2 : 1 : 0;
    COMMAND(c, alias_add, ALIAS_ADD, m);
    return fx_run(f, &c);
}

int fx_setting(struct fx *f, const char *name, const char *value, bool only_if_absent)
{
    Merlion__Settings m = MERLION__SETTINGS__INIT;
    Merlion__Setting one = MERLION__SETTING__INIT, *list[] = {&one};
    one.name = text(name);
    one.value = (ProtobufCBinaryData){strlen(value), (uint8_t *)text(value)};
    m.set = list;
    m.n_set = 1;
    m.only_if_absent = only_if_absent;
    COMMAND(c, settings, SETTINGS, m);
    return fx_run(f, &c);
}

int fx_deliver(struct fx *f, unsigned body, const uint64_t *accounts, size_t n)
{
    Merlion__Deliver m = MERLION__DELIVER__INIT;
    struct fx_body b;
    fx_body(&b, body);
    m.body = &b.body;
    m.accounts = (uint64_t *)(uintptr_t)accounts;
    m.n_accounts = n;
    m.internal_ms = f->time_ms;
    COMMAND(c, deliver, DELIVER, m);
    return fx_run(f, &c);
}

int fx_append(struct fx *f, uint64_t mailbox, unsigned body, unsigned count, uint32_t flags, const char *keyword)
{
    Merlion__Append m = MERLION__APPEND__INIT;
    struct fx_body *bodies = mem_zalloc(count * sizeof *bodies);
    Merlion__AppendMessage *at = mem_zalloc(count * sizeof *at), **list = mem_zalloc(count * sizeof(void *));
    char *keywords[] = {text(keyword)};
    for (unsigned i = 0; i < count; i++) {
        fx_body(&bodies[i], body + i);
        merlion__append_message__init(&at[i]);
        at[i].body = &bodies[i].body;
        at[i].flags = flags;
        at[i].keywords = keywords;
        at[i].n_keywords = keyword != NULL;
        at[i].internal_ms = 1600000000000 + body;
        list[i] = &at[i];
    }
    m.mailbox = mailbox;
    m.messages = list;
    m.n_messages = count;
    COMMAND(c, append, APPEND, m);
    int rc = fx_run(f, &c);
    mem_free(bodies);
    mem_free(at);
    mem_free(list);
    return rc;
}

enum { RANGES_MAX = 64 };
struct ranges {
    Merlion__UidRange at[RANGES_MAX], *list[RANGES_MAX];
    size_t n;
};

static void ranges_parse(struct ranges *r, const char *uids)
{
    r->n = 0;
    for (const char *p = uids; p && *p;) {
        char *end;
        assert_true(r->n < RANGES_MAX);
        Merlion__UidRange *one = &r->at[r->n];
        merlion__uid_range__init(one);
        one->first = one->last = (uint32_t)strtoul(p, &end, 10);
        if (*end == ':')
            one->last = (uint32_t)strtoul(end + 1, &end, 10);
        r->list[r->n++] = one;
        p = *end == ',' ? end + 1 : end;
    }
}

int fx_flags(struct fx *f, uint64_t mailbox, const char *uids, int mode, uint32_t flags, const char *keyword,
             uint64_t since)
{
    Merlion__StoreFlags m = MERLION__STORE_FLAGS__INIT;
    struct ranges r;
    char *keywords[] = {text(keyword)};
    ranges_parse(&r, uids);
    m.mailbox = mailbox;
    m.uids = r.list;
    m.n_uids = r.n;
    m.mode = (Merlion__StoreFlags__Mode)mode;
    m.flags = flags;
    m.keywords = keywords;
    m.n_keywords = keyword != NULL;
    m.has_unchanged_since = since != UINT64_MAX;
    m.unchanged_since = m.has_unchanged_since ? since : 0;
    COMMAND(c, store_flags, STORE_FLAGS, m);
    return fx_run(f, &c);
}

int fx_keywords(struct fx *f, uint64_t mailbox, const char *uids, unsigned n)
{
    Merlion__StoreFlags m = MERLION__STORE_FLAGS__INIT;
    struct ranges r;
    char names[KEYWORDS_MAX][12], *keywords[KEYWORDS_MAX];
    for (unsigned i = 0; i < n; i++)
        snprintf(keywords[i] = names[i], sizeof names[i], "k%u", i);
    ranges_parse(&r, uids);
    m.mailbox = mailbox;
    m.uids = r.list;
    m.n_uids = r.n;
    m.mode = MERLION__STORE_FLAGS__MODE__ADD;
    m.keywords = keywords;
    m.n_keywords = n;
    COMMAND(c, store_flags, STORE_FLAGS, m);
    return fx_run(f, &c);
}

int fx_copy(struct fx *f, uint64_t from, const char *uids, uint64_t to, bool move)
{
    Merlion__Copy m = MERLION__COPY__INIT;
    struct ranges r;
    ranges_parse(&r, uids);
    m.source = from;
    m.target = to;
    m.move = move;
    m.uids = r.list;
    m.n_uids = r.n;
    COMMAND(c, copy, COPY, m);
    return fx_run(f, &c);
}

int fx_expunge(struct fx *f, uint64_t mailbox, const char *uids, bool even_undeleted)
{
    Merlion__Expunge m = MERLION__EXPUNGE__INIT;
    struct ranges r;
    ranges_parse(&r, uids ? uids : "1:4294967295");
    m.mailbox = mailbox;
    m.uids = r.list;
    m.n_uids = r.n;
    m.even_undeleted = even_undeleted;
    COMMAND(c, expunge, EXPUNGE, m);
    return fx_run(f, &c);
}

void fx_keep_days(struct fx *f, unsigned days)
{
    char value[16];
    snprintf(value, sizeof value, "%u", days);
    assert_int_equal(fx_setting(f, "deleted.days", value, false), 0);
}

enum { KEPT_MAX = 20000 };
struct kept_list {
    size_t n;
    Merlion__Kept at[KEPT_MAX];
    char *text;
    size_t size;
};

static bool kept_note(void *arg, const struct store_kept *k)
{
    struct kept_list *l = arg;
    size_t at = strlen(l->text);
    assert_true(l->n < KEPT_MAX);
    merlion__kept__init(&l->at[l->n]);
    l->at[l->n].modseq = k->modseq;
    l->at[l->n++].uid = k->uid;
    snprintf(l->text + at, l->size - at, "%s%.*s %u", at ? ", " : "", (int)k->mailbox.n, (const char *)k->mailbox.p,
             k->uid);
    return true;
}

static void kept_read(struct fx *f, uint64_t account, struct kept_list *l)
{
    struct store_view *v;
    struct store_account a;
    l->text = f->text;
    l->size = sizeof f->text;
    f->text[0] = 0;
    assert_int_equal(store_view_open(f->s, &v), 0);
    assert_int_equal(store_account_get(v, account, &a), 0);
    store_kept_each(v, &a, &(struct store_kept){0}, false, kept_note, l);
    assert_int_equal(l->n, a.kept_messages);
    store_view_close(&v);
}

const char *fx_kept(struct fx *f, uint64_t account)
{
    struct kept_list *l = mem_zalloc(sizeof *l);
    kept_read(f, account, l);
    mem_free(l);
    return f->text;
}

int fx_undelete(struct fx *f, uint64_t account, const char *places, const char *mailbox)
{
    struct kept_list *l = mem_zalloc(sizeof *l);
    Merlion__Kept **list = mem_alloc(KEPT_MAX * sizeof *list);
    Merlion__Undelete m = MERLION__UNDELETE__INIT;
    struct ranges r;
    kept_read(f, account, l);
    ranges_parse(&r, places);
    for (size_t i = 0; i < r.n; i++)
        for (uint32_t at = r.at[i].first; at <= r.at[i].last && at <= l->n; at++)
            list[m.n_kept++] = &l->at[at - 1];
    m.account = account;
    m.kept = list;
    m.mailbox = text(mailbox);
    COMMAND(c, undelete, UNDELETE, m);
    int rc = fx_run(f, &c);
    mem_free(list);
    mem_free(l);
    return rc;
}

unsigned fx_upkeep(struct fx *f)
{
    unsigned n = 0;
    Merlion__Upkeep m = MERLION__UPKEEP__INIT;
    COMMAND(c, upkeep, UPKEEP, m);
    do {
        assert_int_equal(fx_run(f, &c), 0);
        n++;
    } while (f->result->id);
    return n - 1;
}

int fx_create(struct fx *f, uint64_t account, const char *name)
{
    Merlion__MailboxCreate m = MERLION__MAILBOX_CREATE__INIT;
    m.account = account;
    m.name = text(name);
    COMMAND(c, mailbox_create, MAILBOX_CREATE, m);
    return fx_run(f, &c);
}

int fx_delete(struct fx *f, uint64_t account, const char *name)
{
    Merlion__MailboxDelete m = MERLION__MAILBOX_DELETE__INIT;
    m.account = account;
    m.name = text(name);
    COMMAND(c, mailbox_delete, MAILBOX_DELETE, m);
    return fx_run(f, &c);
}

int fx_rename(struct fx *f, uint64_t account, const char *from, const char *to)
{
    Merlion__MailboxRename m = MERLION__MAILBOX_RENAME__INIT;
    m.account = account;
    m.from = text(from);
    m.to = text(to);
    COMMAND(c, mailbox_rename, MAILBOX_RENAME, m);
    return fx_run(f, &c);
}

int fx_subscribe(struct fx *f, uint64_t account, const char *name, bool on)
{
    Merlion__Subscribe m = MERLION__SUBSCRIBE__INIT;
    m.account = account;
    m.name = text(name);
    m.on = on;
    COMMAND(c, subscribe, SUBSCRIBE, m);
    return fx_run(f, &c);
}
