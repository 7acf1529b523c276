/* mailctl sender block, allow, trust, remove and list. Main loop. */
#include "base/json.h"
#include "node/identity/access/access_walk.h"
#include "node/admin/accounts/sender_policy.h"

#include "node/admin/common/attributes.h"
#include "node/admin/common/mail.h"
#include "node/transport/senders/spelling.h"

enum {
    OTHER_ATTRIBUTES = 100, /* of an owner's limit, kept free for other features */
    PAGE_WORK = 400,        /* entries and owners in one answer */
    WIDE_BITS = 8,          /* a shorter network prefix gets a warning */
};

/* ---- apply and export ---- */

const char *sender_entry_field_read(const json_t *given, struct buf *out)
{
    const char *action = json_string_value(given);
    const char *comment = "";
    if (!action && json_unpack((json_t *)given, "{s:s, s?s !}", "action", &action, "comment", &comment) != 0)
        action = "";
    struct sender_entry entry = {sender_action_parse(slice_str(action)), slice_str(comment)};
    if (entry.action == ENTRY_ACTIONS)
        return "\"block\", \"allow\", \"trust\", or {\"action\": one of these, \"comment\": a string}";
    return sender_entry_write(entry, out) ? NULL : SENDER_COMMENT_RULE;
}

json_t *sender_entry_field_write(struct slice stored)
{
    struct sender_entry entry = sender_entry_read(stored);
    if (entry.comment.n == 0)
        return json_string(sender_entry_action(entry));
    return json_pack("{s:s, s:o}", "action", sender_entry_action(entry), "comment", admin_text(entry.comment));
}

/* ---- block, allow, trust, remove ---- */

/* ENTRY_ACTIONS: the command removes entries. */
static enum sender_action action_of(const struct admin_call *c)
{
    return sender_action_parse(slice_str(c->request.verb->name + strlen("sender ")));
}

struct edit {
    struct admin_call *call;
    struct store_view *view;
    struct admin_scope scope;
    Merlion__AttributesSet *set;
    struct buf name, value; /* value is empty for a removal */
    json_t *seen;           /* the canonical patterns */
    size_t added;
};

/* False, here and below: the call has failed. */
static bool pattern_add(struct edit *e, const char *given)
{
    struct slice old;
    buf_set(&e->name, slice_str(SENDER_ENTRY_PREFIX));
    const char *expected = sender_pattern_read(given, &e->name);
    if (expected)
        return admin_refuse(e->call, ERR_INVALID, "for example: eve@example.com, example.com or 192.0.2.0/24",
                            "%.200s: expected %s", given, expected);
    sender_entry_respell(e->view, e->scope.owner, &e->name);
    const char *name = arena_str(admin_arena(e->call), buf_slice(&e->name));
    bool exists = store_attribute_get(e->view, e->scope.owner, slice_str(name), &old) == 0;
    if (!exists && buf_len(&e->value) == 0)
        return admin_refuse(e->call, ERR_NOTFOUND, "see: mailctl sender list; name a user or domain with --for",
                            "no entry %s for %s", given, e->scope.name);
    if (json_object_get(e->seen, name))
        return true;
    json_object_set_new_nocheck(e->seen, name, json_true());
    e->added += !exists;
    attributes_command_add(admin_arena(e->call), e->set, e->scope.owner, slice_str(name), buf_slice(&e->value));
    return true;
}

static bool changes_make(struct edit *e)
{
    struct admin_call *c = e->call;
    const json_t *patterns = json_object_get(c->request.args, "senders");
    struct sender_entry entry = {action_of(c), slice_str(arg(c, "comment"))};
    uint32_t limit = store_attributes_max(e->scope.owner.kind) - OTHER_ATTRIBUTES;
    if (json_array_size(patterns) > ATTRIBUTE_CHANGES_MAX)
        return admin_refuse(c, ERR_TOOBIG, "use mailctl apply for long lists", "at most %d senders at a time",
                            ATTRIBUTE_CHANGES_MAX);
    if (entry.action != ENTRY_ACTIONS && !sender_entry_write(entry, &e->value))
        return admin_refuse(c, ERR_INVALID, "use one short line", "--comment: expected " SENDER_COMMENT_RULE);
    for (size_t i = 0; i < json_array_size(patterns); i++)
        if (!pattern_add(e, json_string_value(json_array_get(patterns, i))))
            return false;
    if (e->added == 0 || store_attribute_count(e->view, e->scope.owner) + e->added <= limit)
        return true;
    return admin_refuse(c, ERR_QUOTA, "remove some, or block whole domains", "%s can have about %u entries",
                        e->scope.name, limit);
}

static json_t *row_new(struct slice scope, struct slice name, struct slice value)
{
    struct sender_entry entry = sender_entry_read(value);
    return json_pack("{s:o, s:o, s:s, s:o}", "for", admin_text(scope), "sender",
                     admin_text(slice_from(name, strlen(SENDER_ENTRY_PREFIX))), "action",
                     value.n ? sender_entry_action(entry) : "removed", "comment", admin_text(entry.comment));
}

/* A pattern this wide is more often a mistake than a policy. */
static void width_warn(json_t *data, struct slice pattern)
{
    uint64_t bits;
    bool is_network = slice_find(pattern, '@') == pattern.n && slice_find(pattern, '/') < pattern.n;
    const char *covered = NULL;
    if (is_network && slice_u64(slice_from(pattern, slice_find(pattern, '/') + 1), 128, &bits) == 0 && bits < WIDE_BITS)
        covered = "a large part of the Internet, or all of it";
    else if (!is_network && slice_find(pattern, '@') == pattern.n && slice_find(pattern, '.') == pattern.n)
        covered = "a whole top-level domain";
    if (covered)
        admin_note(data, json_sprintf("Warning: %.*s covers %s. To undo this, use mailctl sender remove.",
                                      (int)pattern.n, (const char *)pattern.p, covered));
}

/* The answer shows the entries in their canonical form. */
static void changes_show(struct admin_call *c, json_t *data)
{
    const json_t *patterns = json_object_get(c->request.args, "senders");
    json_t *rows = json_array();
    struct admin_scope scope;
    struct buf name = {0};
    json_object_clear(data);
    json_object_set_new(data, "entries", rows);
    struct store_view *v = admin_view_if_possible(c);
    if (!v)
        return;
    bool exists = admin_scope_parse(v, admin_arg_string(&c->request, "for"), SCOPE_ANY, &scope, nullptr) == 0;
    for (size_t i = 0; exists && i < json_array_size(patterns); i++) {
        struct slice value;
        buf_set(&name, slice_str(SENDER_ENTRY_PREFIX));
        (void)sender_pattern_read(json_string_value(json_array_get(patterns, i)), &name);
        sender_entry_respell(v, scope.owner, &name);
        (void)store_attribute_get(v, scope.owner, buf_slice(&name), &value);
        json_array_append_new(rows, row_new(slice_str(scope.name), buf_slice(&name), value));
        if (value.n > 0)
            width_warn(data, slice_from(buf_slice(&name), strlen(SENDER_ENTRY_PREFIX)));
    }
    buf_close(&name);
    if (action_of(c) == ENTRY_ALLOW)
        admin_note(data,
                   json_string("An allowed address or domain has no effect unless it passes SPF or DKIM, and does not "
                               "override DMARC. For a mailing list or forwarder, use mailctl sender trust."));
    if (action_of(c) == ENTRY_TRUST)
        admin_note(
            data, json_string("A trusted sender can put any address in From. An address or domain must be the envelope "
                              "sender, and pass SPF or DKIM."));
}

static void change(struct admin_call *c)
{
    struct edit e = {.call = c};
    Merlion__Command command;
    e.view = admin_scope_find(c, "for", SCOPE_ANY, &e.scope);
    if (!e.view)
        return;
    e.set = attributes_command(admin_arena(c), &command);
    e.seen = json_object();
    if (changes_make(&e)) {
        c->after = changes_show;
        admin_propose(c, &command, "for", NULL);
    }
    json_decref(e.seen);
    buf_close(&e.name);
    buf_close(&e.value);
}

/* ---- list ---- */

/* The cursor of a page is [kind, account, domain, attribute name] as JSON text. */
struct page {
    struct store_view *view;
    json_t *rows, *cursor;
    struct attribute_owner owner;
    struct slice scope;
    unsigned work;
};

/* False: the page is full. */
static bool page_advance(struct page *p, struct slice name)
{
    if (++p->work < PAGE_WORK)
        return true;
    p->cursor = json_pack("[i, I, o, o]", (int)p->owner.kind, (json_int_t)p->owner.account, admin_text(p->owner.name),
                          admin_text(name));
    return false;
}

static bool entry_list(void *arg, struct slice name, struct slice value)
{
    struct page *p = arg;
    json_array_append_new(p->rows, row_new(p->scope, name, value));
    return page_advance(p, name);
}

static void owner_continue(struct page *p, struct attribute_owner owner, struct slice after)
{
    struct store_account account;
    p->owner = owner;
    p->scope = owner.kind == OWNER_CLUSTER ? SLICE_LITERAL("cluster") : owner.name;
    if (owner.kind == OWNER_ACCOUNT && store_account_get(p->view, owner.account, &account) == 0)
        p->scope = account.address;
    store_attribute_each(p->view, owner, SLICE_LITERAL(SENDER_ENTRY_PREFIX), after, entry_list, p);
}

static bool owner_list(void *arg, struct attribute_owner owner)
{
    struct page *p = arg;
    p->owner = owner;
    if (page_advance(p, SLICE_LITERAL("")))
        owner_continue(p, owner, SLICE_LITERAL(""));
    return !p->cursor;
}

static void page_fill(struct page *p, const struct admin_scope *scope, bool all, const json_t *cursor)
{
    struct attribute_owner owner = scope->owner;
    json_int_t kind = json_integer_value(json_array_get(cursor, 0));
    if (all && (kind == OWNER_DOMAIN || kind == OWNER_ACCOUNT))
        owner =
            (struct attribute_owner){(enum attribute_owner_kind)kind,
                                     (uint64_t)json_integer_value(json_array_get(cursor, 1)), json_slice_at(cursor, 2)};
    owner_continue(p, owner, json_slice_at(cursor, 3));
    for (enum attribute_owner_kind next = OWNER_DOMAIN; all && !p->cursor && next <= OWNER_ACCOUNT; next++)
        if (next >= owner.kind)
            store_attribute_owner_each(p->view, next, next == owner.kind ? &owner : NULL, owner_list, p);
}

static bool confined_owner_list(void *arg, struct attribute_owner owner, struct slice name)
{
    owner.name = name; /* for the cursor: the walk goes by name */
    return owner_list(arg, owner);
}

static void confined_page_fill(struct page *p, const struct principal *principal, const json_t *cursor)
{
    struct admin_scope last;
    const char *name = json_string_value(json_array_get(cursor, 2));
    if (name && admin_scope_parse(p->view, name, SCOPE_DOMAIN | SCOPE_USER, &last, nullptr) == 0 &&
        access_reaches(p->view, principal, slice_str(last.name))) {
        last.owner.name = slice_str(last.name);
        owner_continue(p, last.owner, json_slice_at(cursor, 3));
    }
    if (!p->cursor)
        access_owner_each(p->view, principal, slice_str(name), confined_owner_list, p);
}

static void list(struct admin_call *c)
{
    struct admin_scope scope;
    struct page page = {0};
    page.view = admin_scope_find(c, "for", SCOPE_ANY, &scope);
    if (!page.view)
        return;
    json_t *cursor = json_loads(arg(c, "after"), 0, NULL);
    page.rows = json_array();
    bool all = !admin_arg_given(&c->request, "for");
    if (all && access_is_confined(&c->principal))
        confined_page_fill(&page, &c->principal, cursor);
    else
        page_fill(&page, &scope, all, cursor);
    json_decref(cursor);
    json_t *data = json_pack("{s:o}", "entries", page.rows);
    if (page.cursor) {
        char text[4 * ADMIN_ADDRESS_MAX];
        size_t n = json_dumpb(page.cursor, text, sizeof text, JSON_COMPACT);
        json_object_set_new(data, "after", admin_text(slice_first(slice_make(text, sizeof text), n)));
        json_decref(page.cursor);
    }
    admin_ok(c, data);
}

/* ---- declarations (node/admin/operation.h) ---- */
// clang-format off

#define SENDER_ARGS \
    {"senders", ADMIN_LIST, REQUIRED, .help = "addresses, domains (with their subdomains) or networks"}, \
    {"for", ADMIN_STRING, .help = "the user or domain whose entry it is (default: the cluster)"}
#define SENDER_COMMENT {"comment", ADMIN_STRING, .help = "a note that mailctl sender list shows"}
#define SENDER_TABLE \
    .manual = "guide/inbound-checks.md", .rows = "entries", \
    .columns = {{"for", "FOR", ADMIN_TEXT}, {"sender", "SENDER", ADMIN_TEXT}, {"action", "ACTION", ADMIN_TEXT}, \
                {"comment", "COMMENT", ADMIN_TEXT}}
#define SENDERS_FIELDS "entries:[{for, sender, action, comment}]"

ADMIN_OPERATION(sender_block, 890, change,
    .name = "sender block",
    .barrier = BARRIER_REQUIRED,
    .summary = "Refuse mail from an address, domain or network",
    .about = "Matches the envelope sender, the From address or the client's IP address of mail from other servers. "
             "An existing entry for the same sender is replaced.\n\n"
             "A user's entries take precedence over the domain's, and those over the cluster's. Among the entries of "
             "one of them, the most specific one decides: an address, then a domain, then a network.",
    .examples = "mailctl sender block spam.example 192.0.2.0/24 --comment \"ticket 4711\"\n"
                "mailctl sender block eve@example.com --for ann@example.org\n",
    .args = {SENDER_ARGS, SENDER_COMMENT},
    SENDER_TABLE,
    .destroys = NOTHING,
    .route = {"POST", "/senders/block", "{" SENDERS_FIELDS "}"},
    .access = {.roles = DOMAIN_ADMIN | USER, ARGS(ARG("for", SCOPE)), .free = "senders comment"})

ADMIN_OPERATION(sender_allow, 900, change,
    .name = "sender allow",
    .barrier = BARRIER_REQUIRED,
    .summary = "Exempt a sender from greylisting, blocklists and Junk",
    .about = "An address or domain must be authenticated by SPF or DKIM; a network needs only the client's IP "
             "address. The entry also makes an exception to a less specific block. It never overrides a milter such as "
             "a virus scanner, or a rejection by the spam filter.\n\n"
             "It does not override a failed DMARC check, unless both the authenticated envelope sender and the client's "
             "single IP address are allowed. For a mailing list or forwarder, use `mailctl sender trust`.",
    .examples = "mailctl sender allow partner.example --for example.org\n",
    .args = {SENDER_ARGS, SENDER_COMMENT},
    SENDER_TABLE,
    .destroys = NOTHING,
    .route = {"POST", "/senders/allow", "{" SENDERS_FIELDS "}"},
    .access = {.roles = DOMAIN_ADMIN | USER, ARGS(ARG("for", SCOPE)), .free = "senders comment"})

ADMIN_OPERATION(sender_trust, 905, change,
    .name = "sender trust",
    .barrier = BARRIER_REQUIRED,
    .summary = "Accept a mailing list's or forwarder's mail despite DMARC",
    .about = "As `mailctl sender allow`, and the mail is also not junked or rejected for its author's DMARC policy or by "
             "`mailctl domain spoofing`. An address or domain must be the envelope sender (see Return-Path), authenticated "
             "by SPF or DKIM. Name a forwarder that keeps the original envelope sender by its network.\n\n"
             "A trusted sender can forge any author. For a list at a large provider, name the list's own envelope "
             "address, not the provider's domain.",
    .examples = "mailctl sender trust lists.example --for example.org\n"
                "mailctl sender trust dev-bounces@lists.example 192.0.2.7 --for ann@example.org\n",
    .args = {SENDER_ARGS, SENDER_COMMENT},
    SENDER_TABLE,
    .destroys = NOTHING,
    .route = {"POST", "/senders/trust", "{" SENDERS_FIELDS "}"},
    .access = {.roles = DOMAIN_ADMIN | USER, ARGS(ARG("for", SCOPE)), .free = "senders comment"})

ADMIN_OPERATION(sender_remove, 910, change,
    .name = "sender remove",
    .barrier = BARRIER_REQUIRED,
    .summary = "Remove block, allow or trust entries",
    .about = "",
    .examples = "mailctl sender remove eve@example.com --for ann@example.org\n",
    .args = {SENDER_ARGS},
    SENDER_TABLE,
    .destroys = NOTHING,
    .route = {"DELETE", "/senders", "{" SENDERS_FIELDS "}"},
    .access = {.roles = DOMAIN_ADMIN | USER, ARGS(ARG("for", SCOPE)), .free = "senders"})

ADMIN_OPERATION(sender_list, 920, list,
    .name = "sender list",
    .barrier = BARRIER_REQUIRED,
    .looks = true,
    .summary = "List blocked, allowed and trusted senders",
    .about = "",
    .examples = "mailctl sender list\nmailctl sender list --for ann@example.org\n",
    .args = {{"for", ADMIN_STRING, .help = "only the entries of this user or domain, or of `cluster`"}, AFTER},
    SENDER_TABLE,
    .route = {"GET", "/senders", "{" SENDERS_FIELDS ", after?}"},
    .access = {.roles = DOMAIN_ADMIN | AUDITOR | USER, .flags = RULE_FILTERED, ARGS(ARG("for", SCOPE)),
               .free = "after"})
