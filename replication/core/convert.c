#include "replication/convert.h"

#include "replication/identity/convert.h"
#include "replication/raft/mark.h"
#include "replication/raft/offline.h"

#include <errno.h>
#include <stdio.h>
#include <sys/stat.h>

enum { PATH_BYTES = 4200 };

static const char *path_of(char out[PATH_BYTES], const char *dir, const char *name)
{
    snprintf(out, PATH_BYTES, "%s/%s", dir, name);
    return out;
}

/* ---- the old node ---- */

static int command_found(void *, struct slice)
{
    return ERR_EXISTS;
}

/* The entries of mailctl verify have no commands. */
static void entry_note(void *arg, uint64_t index, uint64_t term, struct slice entry)
{
    struct replication_conversion *c = arg;
    if (entry_each(entry, command_found, NULL) != 0) {
        c->index = index;
        c->term = term;
    }
}

static int mark_check(const struct replication_conversion *c, struct err_detail *e)
{
    char path[PATH_BYTES];
    struct mark m;
    int rc = mark_open(&m, path_of(path, c->old_log, "raft.mark"), e);
    if (rc)
        return rc;
    if (m.fresh || m.index > c->last || c->applied > c->last)
        rc = err_set(e, ERR_CORRUPT, "the Raft log in %s has lost entries that the node acknowledged", c->old_dir);
    mark_close(&m);
    return rc;
}

int replication_convert_begin(struct replication_conversion *c, struct err_detail *e)
{
    char path[PATH_BYTES];
    struct link_identity id;
    struct raft_offline_log log = {.command = entry_note, .arg = c};
    int rc = identity_old_read(c->old_dir, &id, e);
    if (rc)
        return rc;
    if (strcmp(id.name, c->name) != 0)
        return err_set(e, ERR_INVALID, "%s belongs to the node %s, but the configuration is for %s", c->old_dir,
                       id.name, c->name);
    c->cluster_id = id.cluster_id;
    c->node_id = id.node_id;
    c->instance = id.instance;
    c->index = 0;
    if ((rc = raft_offline_read(path_of(path, c->old_log, "raft"), c->node_id, &log, e)) != 0)
        return rc;
    if (c->index == 0) {
        c->index = log.snapshot;
        c->term = log.snapshot_term;
    }
    c->last = log.last;
    c->last_term = log.term;
    if (c->index > c->applied)
        return err_set(e, ERR_STALE,
                       "%s has writes that the node had not applied when it stopped (log entries %llu to %llu). Start "
                       "the old release on all nodes, run mailctl node drain on each, wait until mailctl status shows "
                       "no lag, stop them, and convert all of them again",
                       c->old_dir, (unsigned long long)c->applied + 1, (unsigned long long)c->index);
    return mark_check(c, e);
}

/* ---- the new node ---- */

int replication_convert_pin(const struct replication_conversion *c, uint64_t member, uint8_t pin_r[STORE_PIN_N])
{
    struct pin pin;
    char *pair = identity_pair_derive(c->secret, member);
    int rc = pair ? identity_pair_pin(pair, &pin) : ERR_INVALID;
    if (rc == 0)
        memcpy(pin_r, pin.sha256, STORE_PIN_N);
    identity_secret_free(pair);
    return rc;
}

struct members {
    const struct replication_conversion *c;
    struct roster all, others;
    bool has_self;
};

static bool member_note(void *arg, const struct store_member *m)
{
    struct members *x = arg;
    roster_add(&x->all, m->id, m->address, m->pins);
    if (m->id == x->c->node_id)
        x->has_self = m->instance == x->c->instance;
    else
        roster_add(&x->others, m->id, m->address, m->pins);
    return true;
}

static int log_write(const struct replication_conversion *c, const struct store_position *p, struct err_detail *e)
{
    char path[PATH_BYTES], old[PATH_BYTES];
    struct mark m;
    if (mkdir(path_of(path, c->data_dir, "raft"), 0700) != 0)
        return err_set(e, err_from_errno(errno), "cannot create %s: %s", path, strerror(errno));
    int rc = c->lead ? raft_offline_begin(path, c->node_id, c->advertise, p, e)
                     : raft_offline_compact(path_of(old, c->old_log, "raft"), path, c->node_id, p, e);
    if (rc || (rc = mark_open(&m, path_of(path, c->data_dir, "raft.mark"), e)) != 0)
        return rc;
    rc = c->lead ? mark_raise(&m, p->index, p->term) : mark_raise(&m, c->last, c->last_term);
    mark_close(&m);
    return rc ? err_set(e, rc, "cannot write %s: %s", path, err_text(rc)) : 0;
}

static int identity_convert(const struct replication_conversion *c, const struct roster *roster, struct err_detail *e)
{
    struct seal_keys keys;
    char *pair = identity_pair_derive(c->secret, c->node_id);
    identity_keys_derive(c->secret, &keys);
    const struct identity_new new = {.cluster_id = c->cluster_id,
                                     .node_id = c->node_id,
                                     .instance = c->instance,
                                     .name = c->name,
                                     .pair = pair,
                                     .roster = roster,
                                     .keys = &keys};
    int rc =
        pair ? identity_write(c->data_dir, &new, e) : err_set(e, ERR_INVALID, "cannot create the node's certificate");
    identity_secret_free(pair);
    mem_wipe(&keys, sizeof keys);
    return rc;
}

/* As after a recovery: they are removed at the first start, and fenced if they were converted too and connect. */
static int others_give_up(const char *data_dir, const struct roster *others, struct err_detail *e)
{
    struct trust *trust = trust_new();
    int rc = identity_lost_keep(data_dir, trust, others, e);
    trust_free(&trust);
    return rc ? rc : identity_alone_set(data_dir, e);
}

int replication_convert_finish(const struct replication_conversion *c, struct store *s, struct err_detail *e)
{
    struct store_position p;
    struct store_view *v;
    store_position(s, &p);
    struct members m = {.c = c, .all.index = p.index};
    int rc = store_view_open(s, &v);
    if (rc)
        return err_set(e, rc, "cannot read the metadata store: %s", err_text(rc));
    store_member_each(v, member_note, &m);
    store_view_close(&v);
    if (!m.has_self)
        return err_set(e, ERR_NOTFOUND,
                       "%s is not a member of its cluster: it was removed, or had not finished joining", c->name);
    if ((rc = log_write(c, &p, e)) == 0)
        rc = identity_convert(c, &m.all, e);
    return rc == 0 && c->lead && m.others.n > 0 ? others_give_up(c->data_dir, &m.others, e) : rc;
}
