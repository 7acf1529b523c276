/* Changes of who owns a domain (store/ownership.h): by command, and by a restore. */
#include "store/apply/address_release.h"
#include "store/apply/handover_state.h"
#include "store/apply/removal_state.h"
#include "store/ownership_review.h"
#include "store/tables/dav_schema.h"
#include "store/tables/ownership_schema.h"

static void index_set(struct store *s, const char *kind, struct slice domain, bool is_listed)
{
    struct key k;
    struct slice value, key = key_domain_setting(&k, kind, domain);
    if (is_listed)
        batch_string_put(s, TABLE_OWNERSHIP, key, SLICE_LITERAL(""));
    else if (batch_get(s, TABLE_OWNERSHIP, key, &value))
        batch_del(s, TABLE_OWNERSHIP, key);
}

void ownership_put(struct store *s, struct slice domain, struct ownership o)
{
    struct key k;
    index_set(s, OWNERSHIP_WORK, domain, o.state == OWNERSHIP_PURGING || o.state == OWNERSHIP_RENEWING);
    index_set(s, OWNERSHIP_FREEZES, domain, o.state == OWNERSHIP_FROZEN);
    if (o.state != batch_ownership(s, domain).state)
        o.since_ms = s->st.time_ms;
    o.version = s->modseq;
    struct buf *b = batch_value(s);
    ownership_write(b, &o);
    batch_put(s, TABLE_OWNERSHIP, key_domain_setting(&k, OWNERSHIP_RECORD, domain), buf_slice(b));
    s->cluster_changed = s->queue_changed = true;
}

/* The account follows the prefix, except in CHORE_KEEP. */
static bool work_names(struct store *s, enum table t, struct slice prefix, struct slice domain)
{
    struct slice key, value;
    struct left_record left;
    struct mailbox_record m;
    for (bool has = batch_seek(s, t, prefix, &key, &value); has && key_starts(key, prefix);
         has = batch_next(s, t, &key, &value)) {
        bool is_keep = t == TABLE_CHORE && record_left_read(value, &left) && record_mailbox_read(left.record, &m);
        const struct account *a = batch_account(s, is_keep ? m.account : get_be64(key.p + prefix.n));
        if (a && slice_eq(address_domain(a->r.address), domain))
            return true;
    }
    return false;
}

/* Upkeep completes these without asking the fence, and a frozen domain gets no new ones. */
static bool has_unfinished_commands(struct store *s, struct slice domain)
{
    struct key k;
    return removal_running(s) || work_names(s, TABLE_CHORE, slice_first(key_chore(&k, CHORE_KEEP, 0), 1), domain) ||
           work_names(s, TABLE_EMAIL_DUE, key_u64(&k, 0), domain) ||
           work_names(s, TABLE_DAV, DAV_KEY(&k, DUE, 0, DAV_DUE_AT, 0), domain);
}

static void confirm(struct store *s, uint64_t version, Merlion__Result *r)
{
    if (version == 0 || version != unconfirmed_lookup(batch_reader(s))) {
        op_refuse(r, ERR_CONFLICT, "the cluster is not waiting for this confirmation");
        return;
    }
    batch_del(s, TABLE_OWNERSHIP, SLICE_LITERAL(OWNERSHIP_UNCONFIRMED));
    s->cluster_changed = s->queue_changed = true;
}

static void domain_change(struct store *s, struct slice domain, const struct ownership_change *change,
                          Merlion__Result *r)
{
    struct ownership o = batch_ownership(s, domain);
    const bool was_incoming = o.state == OWNERSHIP_INCOMING;
    if (ownership_transition(&o, change))
        op_refuse(r, ERR_CONFLICT, "the domain's ownership has changed");
    else if (change->action == OWNERSHIP_OFFER && domain_in_rename(s, domain))
        op_refuse(r, ERR_BUSY, "the domain is being renamed");
    else if (change->action == OWNERSHIP_FREEZE && has_unfinished_commands(s, domain))
        op_refuse(r, ERR_BUSY, "background work is still changing the domain");
    else if (handover_ownership_check(s, change->action, o.peer))
        op_refuse(r, ERR_BUSY, "queued mail has yet to be handed over to another cluster");
    else
        ownership_put(s, domain, o);
    if (r->status == 0)
        handover_ownership_changed(s, change->action, domain, &o);
    if (change->action == OWNERSHIP_ACTIVATE && was_incoming && r->status == 0)
        address_releases_arrive(s, domain);
}

void op_ownership_change(struct store *s, const Merlion__Command *c, Merlion__Result *r)
{
    const Merlion__OwnershipChange *op = c->ownership_change;
    const struct ownership_change change = {op->action, op->version, op->epoch, op->peer, op->move, op->freeze_ms};
    struct slice domain;
    if (change.action == OWNERSHIP_CONFIRM)
        confirm(s, change.version, r);
    else if (!domain_check(&s->command_arena, slice_str(op->domain), &domain) || domain_is_alias(s, domain))
        op_refuse(r, ERR_INVALID, "not the name of a primary domain");
    else
        domain_change(s, domain, &change, r);
}

static void unconfirmed_put(struct store *s, uint64_t checksum)
{
    struct buf *b = batch_value(s);
    record_u64_write(b, checksum);
    batch_put(s, TABLE_OWNERSHIP, SLICE_LITERAL(OWNERSHIP_UNCONFIRMED), buf_slice(b));
}

int store_unconfirmed_set(struct store *s, uint64_t checksum)
{
    int rc = store_batch_begin(s);
    if (rc)
        return rc;
    unconfirmed_put(s, checksum);
    return store_batch_commit(s);
}

void ownership_renew(struct store *s)
{
    struct slice key, value, at = SLICE_LITERAL(OWNERSHIP_RECORD);
    struct ownership o;
    while (batch_seek(s, TABLE_OWNERSHIP, at, &key, &value) && key.p[0] == OWNERSHIP_RECORD[0]) {
        at = slice_make(arena_str(&s->command_arena, key), key.n + 1); /* with the NUL: the least greater key */
        if (!ownership_read(value, &o))
            batch_fail(s, ERR_CORRUPT, "ownership", 0);
        ownership_restore(&o);
        const struct slice domain = slice_make(at.p + 1, key.n - 1);
        if (!domain_known(s, domain)) /* no review follows, and it may have been added and moved since */
            o.lineage = 0;
        ownership_put(s, domain, o);
    }
    struct store_view *v;
    int rc = store_view_open(s, &v);
    if (rc) {
        batch_fail(s, rc, "ownership", 0);
        return;
    }
    if (!store_unconfirmed(v) && store_pairings_checksum(v))
        unconfirmed_put(s, store_pairings_checksum(v));
    store_view_close(&v);
}
