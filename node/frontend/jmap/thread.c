/* The Thread data type (RFC 8621 section 3), and the extension for long threads (docs/guide/jmap.md). On the request's coroutine. */
#include "base/number_map.h"
#include "node/frontend/jmap/method.h"
#include "node/frontend/jmap/methods.h"
#include "protocol/jmap/limits.h"

static const struct jmap_field properties[] = {
    {"id", JMAP_ID, JMAP_SERVER_SET, NULL},
    {"emailIds", JMAP_IDS, JMAP_SERVER_SET, NULL},
    {"totalEmails", JMAP_UNSIGNED, JMAP_SERVER_SET | JMAP_ON_REQUEST, NULL},
    {0},
};

static const struct jmap_field get_args[] = {
    {.name = "inMailbox", .kind = JMAP_ID},
    {.name = "inMailboxOtherThan", .kind = JMAP_IDS},
    {.name = "sample", .kind = JMAP_UNSIGNED},
    {0},
};

static const char *thread_state(struct jmap_call *c)
{
    return jmap_store_state(c, EMAIL_TYPE_THREAD);
}

struct listing {
    struct jmap_call *call;
    json_t *ids, *seen;
};

static bool id_append(void *arg, const struct email_entry *e)
{
    struct listing *l = arg;
    char id[JMAP_ID_SIZE];
    if (!json_object_get(l->seen, jmap_id_format(JMAP_ID_THREAD, e->thread, id))) {
        json_object_set_new(l->seen, id, json_true());
        json_array_append_new(l->ids, json_string(id));
    }
    return json_array_size(l->ids) <= JMAP_GET_MAX && jmap_yield(l->call);
}

static void thread_all(struct jmap_call *c, json_t *ids)
{
    struct listing l = {c, ids, json_object()};
    store_email_each(jmap_view(c), jmap_account(c), 0, true, NULL, id_append, &l);
    json_decref(l.seen);
}

static bool thread_get_check(struct jmap_call *c, const json_t *wanted)
{
    unsigned given = 0;
    for (const struct jmap_field *f = get_args; f->name; f++)
        given += jmap_arg(c, f->name) != NULL;
    if ((given > 0 || jmap_wants(wanted, "totalEmails")) && !jmap_is_using(c, JMAP_THREADS))
        return jmap_fail(c, "invalidArguments", "`using` lacks the capability for long threads");
    return given <= 1 || jmap_fail(c, "invalidArguments", "give only one of inMailbox, inMailboxOtherThan and sample");
}

/* A kind is a mailbox and a combination of the keywords that a list shows. True: the Email is the first of a kind. */
static bool kinds_add(struct number_map *kinds, const struct store_email *e)
{
    static const char *const shown[] = {"$seen", "$flagged", "$draft"};
    enum { SHOWN = sizeof shown / sizeof *shown };
    uint64_t bits = 0;
    bool is_first = false;
    for (unsigned i = 0; i < e->keyword_n; i++)
        for (unsigned k = 0; k < SHOWN; k++)
            bits |= (uint64_t)slice_eq(e->keywords[i], slice_str(shown[k])) << k;
    for (unsigned i = 0; i < e->copy_n; i++)
        is_first |= number_map_add(kinds, e->copies[i].mailbox << SHOWN | bits, 0);
    return is_first;
}

static void mailbox_add(struct jmap_call *c, struct number_map *mailboxes, const json_t *id)
{
    uint64_t mailbox = id ? jmap_mailbox_parse(c, json_string_value(id)) : 0;
    if (mailbox)
        number_map_add(mailboxes, mailbox, 0);
}

static bool has_copy(const struct store_email *e, const struct number_map *mailboxes, bool inside)
{
    for (unsigned i = 0; i < e->copy_n; i++)
        if (number_map_get(mailboxes, e->copies[i].mailbox, NULL) == inside)
            return true;
    return false;
}

/* Moves the entries that get_args ask for to the end, and returns the index of the first. */
static size_t entries_narrow(struct jmap_call *c, struct email_entry *entries, size_t n)
{
    const json_t *only = jmap_arg(c, "inMailbox"), *others = jmap_arg(c, "inMailboxOtherThan");
    size_t newest = (size_t)jmap_arg_int(c, "sample", (int64_t)n), first = n;
    AUTO(number_map) mailboxes = {}, kinds = {};
    AUTO_ARENA a = {};
    struct store_email e;
    if (!only && !others && n <= newest)
        return 0;
    mailbox_add(c, &mailboxes, only);
    for (size_t i = 0; i < json_array_size(others); i++)
        mailbox_add(c, &mailboxes, json_array_get(others, i));
    for (size_t i = n; i-- > 0 && jmap_yield(c); arena_reset(&a))
        if (store_email_get(jmap_view(c), &a, jmap_account(c), entries[i].handle, &e) == 0 &&
            has_copy(&e, &mailboxes, only != NULL) && (kinds_add(&kinds, &e) || n - i <= newest))
            entries[--first] = entries[i];
    return first;
}

static json_t *thread_get(struct jmap_call *c, const char *id, const json_t *wanted)
{
    AUTO_ARENA a = {};
    struct email_entry *entries = NULL;
    char email_id[EMAIL_ID_SIZE];
    uint64_t thread = jmap_id_parse(JMAP_ID_THREAD, id);
    size_t n = thread ? store_thread_get(jmap_view(c), &a, jmap_account(c), thread, &entries) : 0;
    json_t *ids = n > 0 ? json_array() : NULL;
    size_t first = ids && jmap_wants(wanted, "emailIds") ? entries_narrow(c, entries, n) : n;
    for (size_t i = first; i < n && jmap_yield(c); i++) {
        store_email_id(jmap_view(c), jmap_account(c), entries[i].handle, email_id);
        json_array_append_new(ids, json_string(email_id));
    }
    return ids ? json_pack("{s:o, s:I}", "emailIds", ids, "totalEmails", (json_int_t)n) : NULL;
}

static bool thread_changes(struct jmap_call *c, struct jmap_changes *changes)
{
    return jmap_store_changes(c, EMAIL_TYPE_THREAD, JMAP_ID_THREAD, changes, NULL);
}

const struct jmap_type jmap_thread_type = {
    .properties = properties,
    .state = thread_state,
    .get_args = get_args,
    .get_check = thread_get_check,
    .all = thread_all,
    .get = thread_get,
    .changes = thread_changes,
};
