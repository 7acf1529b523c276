#include "node/identity/directory/sync/read.h"

#include "base/clock.h"
#include "replication/replication.h"

enum { READ_MS = 15 * 60 * 1000 }; /* for all searches of one server together */

struct reading {
    struct sync_run *run;
    const struct ldap_config *config;
    struct sync_snapshot snapshot;
    struct arena scratch;
    struct err_detail error;
    int64_t now_ms;
    bool groups, full;
};

static int entry_take(void *arg, const struct ldap_entry *entry)
{
    struct reading *r = arg;
    struct ldap_record record;
    ldap_record_read(r->config, entry, r->now_ms, &r->scratch, &record);
    int rc = sync_snapshot_add(&r->snapshot, entry->dn, r->groups, &record);
    arena_reset(&r->scratch);
    r->run->done = r->snapshot.n;
    r->full = rc != 0;
    return rc;
}

static int search(struct reading *r, struct ldap_client *client, bool groups)
{
    const char *attributes[LDAP_QUERY_ATTRIBUTES];
    struct ldap_query query =
        groups ? ldap_groups_query(r->config, attributes) : ldap_users_query(r->config, attributes);
    query.each = entry_take;
    query.arg = r;
    r->groups = groups;
    int rc = ldap_client_search(client, &query, &r->error);
    if (r->full)
        err_set(&r->error, rc, "the entries exceed %d MB: narrow the filters", SYNC_SNAPSHOT_BYTES_MAX >> 20);
    else if (rc == ERR_NOTFOUND)
        err_set(&r->error, rc, "the directory does not have %s, or hides it from the service account: check %s",
                query.base, groups ? "--group-base" : "--base");
    return rc;
}

static int server_read(struct reading *r, unsigned server)
{
    struct ldap_client *client;
    int rc = ldap_client_open(r->config, server, &r->run->cancel, &client, &r->error);
    if (rc)
        return rc;
    r->now_ms = replication_trusted_ms(r->run->services->replication);
    ldap_client_set_deadline(client, clock_steady_ms() + READ_MS);
    rc = search(r, client, false);
    if (rc == 0 && r->config->group_filter)
        rc = search(r, client, true);
    ldap_client_free(&client);
    return rc;
}

int sync_read(struct sync_run *run, const struct ldap_config *config, struct sync_snapshot *snapshot_r)
{
    struct reading r = {.run = run, .config = config};
    AUTO_BUF failures = {};
    int rc = ERR_UNAVAILABLE;
    run->stage = SYNC_READING;
    for (unsigned i = 0; i < config->server_n && rc && rc != ERR_CANCELED && !r.full; i++) {
        rc = server_read(&r, i);
        if (rc)
            buf_printf(&failures, "%s%s: %s", i ? "; " : "", config->servers[i].url, r.error.text);
        if (rc == 0 || r.snapshot.n > snapshot_r->n) {
            sync_snapshot_close(snapshot_r);
            *snapshot_r = r.snapshot;
            r.snapshot = (struct sync_snapshot){0};
        }
        sync_snapshot_close(&r.snapshot);
    }
    if (rc)
        err_set(&run->error, rc, "%.*s", (int)buf_len(&failures), (const char *)buf_slice(&failures).p);
    arena_close(&r.scratch);
    return rc;
}
