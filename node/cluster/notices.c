#include "node/cluster/notices.h"

#include "node/settings/settings.h"

static bool is_filter_expected(struct store *store)
{
    struct store_view *v;
    if (store_view_open(store, &v))
        return false;
    bool expected = !setting_equals(v, SETTING_FILTER_EXPECTED, "no");
    store_view_close(&v);
    return expected;
}

/* NULL if no node is known to lack a filter. */
static json_t *no_filter_notice(const struct replication_status *s)
{
    json_t *nodes = json_array(), *notice = NULL;
    struct buf text = {0};
    buf_append_str(&text, "no spam filter on ");
    for (unsigned i = 0; i < s->n; i++) {
        const struct member_status *m = &s->members[i];
        if (!m->name[0] || !m->limits.no_filter)
            continue;
        buf_printf(&text, "%s%s", json_array_size(nodes) ? ", " : "", m->name);
        json_array_append_new(nodes, json_string(m->name));
    }
    buf_append_str(&text,
                   ". Run merlion-setup --spam-filter there and restart maild. If mail is filtered elsewhere, run "
                   "mailctl settings set filter.expected no");
    if (json_array_size(nodes))
        notice = json_pack("{s:s, s:O, s:s%}", "code", "no-spam-filter", "nodes", nodes, "text",
                           (const char *)buf_slice(&text).p, buf_len(&text));
    json_decref(nodes);
    buf_close(&text);
    return notice;
}

void notices_add(const struct replication_status *s, struct store *store, json_t *status)
{
    json_t *notice = is_filter_expected(store) ? no_filter_notice(s) : NULL;
    json_object_set_new(status, "notices", json_pack("[o*]", notice));
    if (notice)
        json_object_set_new(status, "notes",
                            json_pack("[s+]", "Notice: ", json_string_value(json_object_get(notice, "text"))));
}
