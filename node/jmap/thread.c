/* The Thread data type (RFC 8621 section 3). On the request's coroutine. */
#include "node/jmap/method.h"
#include "node/jmap/methods.h"
#include "protocol/jmap/limits.h"

static const struct jmap_field properties[] = {
    {"id", JMAP_ID, JMAP_SERVER_SET, NULL},
    {"emailIds", JMAP_IDS, JMAP_SERVER_SET, NULL},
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

static json_t *thread_get(struct jmap_call *c, const char *id, const json_t *wanted)
{
    struct arena a = {0};
    struct email_entry *entries = NULL;
    char email_id[EMAIL_ID_SIZE];
    uint64_t thread = jmap_id_parse(JMAP_ID_THREAD, id);
    size_t n = thread ? store_thread_get(jmap_view(c), &a, jmap_account(c), thread, &entries) : 0;
    json_t *ids = n > 0 ? json_array() : NULL;
    for (size_t i = 0; i < n && jmap_wants(wanted, "emailIds") && jmap_yield(c); i++) {
        store_email_id(jmap_view(c), jmap_account(c), entries[i].handle, email_id);
        json_array_append_new(ids, json_string(email_id));
    }
    arena_close(&a);
    return ids ? json_pack("{s:o}", "emailIds", ids) : NULL;
}

static bool thread_changes(struct jmap_call *c, struct jmap_changes *changes)
{
    return jmap_store_changes(c, EMAIL_TYPE_THREAD, JMAP_ID_THREAD, changes, NULL);
}

const struct jmap_type jmap_thread_type = {
    .properties = properties,
    .state = thread_state,
    .all = thread_all,
    .get = thread_get,
    .changes = thread_changes,
};
