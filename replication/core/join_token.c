/* The cluster's name in a join token (replication/joining.h): writes it, and compares it with a data directory. */
#include "replication/core/core.h"
#include "replication/joining.h"

#include "base/utc.h"
#include "store/peek.h"

#include <inttypes.h>

#define RENEWED_SETTING "renewed.time"

struct cluster_name {
    uint64_t id;
    uint64_t renewed_s; /* 0: never restored or recovered */
};

void join_token_name(struct replication *r, const char *token, struct buf *out)
{
    struct store_view *v;
    struct store_member own;
    struct slice renewed;
    if (store_view_open(r->store, &v) == 0) {
        if (store_member_get(v, r->identity.node_id, &own) == 0) { /* otherwise the store has yet to be copied */
            buf_printf(out, JOIN_TOKEN_NAME_PREFIX "%016" PRIx64, r->identity.cluster_id);
            if (store_setting_get(v, SLICE_LITERAL(RENEWED_SETTING), &renewed) == 0)
                buf_printf(out, ".%.*s", (int)renewed.n, (const char *)renewed.p);
            buf_append_byte(out, ',');
        }
        store_view_close(&v);
    }
    buf_append_str(out, token);
}

static bool name_read(const struct identity_token *t, struct cluster_name *name_r)
{
    struct slice text = slice_str(t->addresses);
    uint8_t id[8];
    if (!slice_istarts(text, SLICE_LITERAL(JOIN_TOKEN_NAME_PREFIX)))
        return false;
    text = slice_from(slice_first(text, slice_find(text, ',')), strlen(JOIN_TOKEN_NAME_PREFIX));
    size_t dot = slice_find(text, '.');
    if (dot != 2 * sizeof id || hex_decode(slice_first(text, dot), id, sizeof id) != 0)
        return false;
    *name_r = (struct cluster_name){.id = get_be64(id)};
    return dot == text.n || slice_u64(slice_from(text, dot + 1), UINT32_MAX, &name_r->renewed_s) == 0;
}

/* Every cluster that has invited a node has member.last, so a store without it is a new node's empty one. */
static bool renewal_read(const char *data_dir, bool live, uint64_t *renewed_s_r)
{
    AUTO_BUF value = {};
    *renewed_s_r = 0;
    bool has_state = store_setting_peek(data_dir, live, "member.last", &value) == 0;
    buf_clear(&value);
    int rc = store_setting_peek(data_dir, live, RENEWED_SETTING, &value);
    return rc == 0 ? slice_u64(buf_slice(&value), UINT64_MAX, renewed_s_r) == 0 : rc == ERR_NOTFOUND && has_state;
}

static enum join_verdict renewals_compare(uint64_t own_s, uint64_t token_s, struct err_detail *e)
{
    char when[UTC_TEXT_SIZE];
    if (own_s == token_s)
        return JOIN_SAME_CLUSTER;
    utc_text((int64_t)(own_s > token_s ? own_s : token_s) * 1000, UTC_SECOND, when);
    if (token_s > own_s)
        err_set(e, ERR_EXISTS,
                "the token's cluster was restored or recovered without this node at %s, and this node still belongs to "
                "the old one, where it must not accept mail",
                when);
    else
        err_set(e, ERR_EXISTS, "this node's cluster was restored or recovered at %s, and the token is of the old one",
                when);
    return JOIN_OTHER_CLUSTER;
}

static bool has_other_member(const struct link_identity *id)
{
    struct roster roster;
    trust_get(id->trust, &roster);
    return roster.n > (roster_find(&roster, id->node_id) ? 1U : 0U);
}

static enum join_verdict member_check(const char *data_dir, bool live, const struct link_identity *id,
                                      const struct identity_token *t, struct err_detail *e)
{
    struct cluster_name name;
    uint64_t renewed_s;
    if (!name_read(t, &name)) {
        if (has_other_member(id) || identity_has_joined(data_dir))
            return JOIN_UNVERIFIED;
        err_set(e, ERR_EXISTS, "this node has created or restored a cluster of its own");
        return JOIN_OTHER_CLUSTER;
    }
    if (name.id != id->cluster_id) {
        err_set(e, ERR_EXISTS, "the token is of cluster %016" PRIx64 ", and this node belongs to cluster %016" PRIx64,
                name.id, id->cluster_id);
        return JOIN_OTHER_CLUSTER;
    }
    if (identity_token_is_own(data_dir, t)) /* also on the node that the cluster has since been recovered from */
        return JOIN_SAME_CLUSTER;
    return renewal_read(data_dir, live, &renewed_s) ? renewals_compare(renewed_s, name.renewed_s, e) : JOIN_UNVERIFIED;
}

enum join_verdict join_token_check(const char *data_dir, bool live, const char *token, struct err_detail *e)
{
    struct identity_token t;
    struct link_identity id;
    if (!replication_is_member(data_dir))
        return JOIN_NO_MEMBER;
    if (identity_load(data_dir, &id, e) != 0)
        return JOIN_UNVERIFIED;
    (void)identity_token_read(token, &t, NULL); /* anything else counts as a token without a name */
    enum join_verdict verdict = member_check(data_dir, live, &id, &t, e);
    identity_close(&id);
    mem_wipe(&t, sizeof t);
    return verdict;
}
