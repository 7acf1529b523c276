/* The state as a declaration. */
#include "node/admin/bulk/apply_attributes.h"
#include "node/admin/bulk/apply_type.h"
#include "node/admin/cluster/settings.h"
#include "node/admin/common/account_fields.h"
#include "node/admin/directory/directory_sync.h"
#include "node/core/cluster/srs_setting.h"
#include "node/core/settings/pools.h"
#include "protocol/admin/size.h"
#include "store/domains.h"

struct writing {
    struct apply *a;
    struct store_view *v;
    bool hashes;
};

static bool domain_write(void *arg, const struct store_domain *d)
{
    struct writing *w = arg;
    if (store_domain_is_alias(w->v, d->name)) {
        apply_line_write(w->a, json_pack("{s:o, s:o}", "domain", admin_text(d->name), "alias_of",
                                         admin_text(store_domain_primary(w->v, d->name))));
        return true;
    }
    json_t *line = json_pack("{s:o, s:o}", "domain", admin_text(d->name), "catch_all",
                             admin_text(d->catch_all.n ? d->catch_all : SLICE_LITERAL("none")));
    apply_line_write(w->a, apply_attributes_write(w->v, owner_domain(d->name), w->hashes, line));
    return true;
}

static bool user_write(void *arg, const struct store_account *a)
{
    struct writing *w = arg;
    AUTO_BUF quota = {};
    size_write(a->quota_bytes, &quota);
    json_t *line = json_pack("{s:o, s:o, s:s}", "user", admin_text(a->address), "quota", admin_text(buf_slice(&quota)),
                             "state", admin_state_names[a->state]);
    /* Applied, the sync's lock would become an administrator's. Without it, the line must not carry credentials. */
    bool locked_by_sync = admin_directory_has_locked(w->v, a);
    bool hashes = w->hashes && !locked_by_sync;
    if (locked_by_sync)
        json_object_del(line, "state");
    if (a->own_messages != STORE_AS_ALL)
        json_object_set_new(line, "messages", json_integer((json_int_t)a->own_messages));
    if (a->keep_days != STORE_KEEP_AS_ALL)
        json_object_set_new(line, "retention", json_integer(a->keep_days));
    if (a->held)
        json_object_set_new(line, "held", json_true());
    if (hashes)
        json_object_set_new(line, "hash", admin_text(a->password));
    apply_line_write(w->a, apply_attributes_write(w->v, owner_account(a->id), hashes, line));
    return true;
}

static bool alias_write(void *arg, struct slice address, struct slice targets)
{
    struct writing *w = arg;
    json_t *line = json_pack("{s:o, s:o}", "alias", admin_text(address), "targets", admin_texts(targets));
    apply_line_write(w->a, apply_attributes_write(w->v, owner_alias(address), w->hashes, line));
    return true;
}

static void cluster_write(struct writing *w)
{
    json_t *line = apply_attributes_write(w->v, owner_cluster(), w->hashes, json_pack("{s:b}", "cluster", true));
    if (json_object_size(line) > 1)
        apply_line_write(w->a, line);
    else
        json_decref(line);
}

void apply_write(struct apply *a, struct store_view *v, bool hashes)
{
    struct writing w = {a, v, hashes};
    store_domain_each(v, slice_make(NULL, 0), domain_write, &w);
    store_account_each(v, slice_make(NULL, 0), slice_make(NULL, 0), user_write, &w);
    store_alias_each(v, slice_make(NULL, 0), alias_write, &w);
    apply_shares_write(a, v);
    for (size_t i = 0; i < setting_n; i++) {
        struct slice value = setting_stored(v, &settings[i]);
        if (value.n == 0)
            continue;
        /* Without its secret, which no other cluster can decrypt. */
        if (&settings[i] == setting_find("queue.srs") &&
            slice_eq(srs_setting_word(value), SLICE_LITERAL(SRS_SETTING_AUTO)))
            value = srs_setting_word(value);
        apply_line_write(a, json_pack("{s:s, s:o}", "setting", settings[i].name, "value", admin_text(value)));
    }
    if (pools_old_sources(v).n > 0)
        apply_line_write(
            a, json_pack("{s:s, s:o}", "setting", OLD_SOURCES_SETTING, "value", admin_text(pools_old_sources(v))));
    cluster_write(&w);
    apply_types_write(a, v);
}
