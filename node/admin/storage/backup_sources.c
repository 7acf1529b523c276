#include "node/admin/storage/backup_sources.h"

#include "base/json.h"
#include "node/admin/steps.h"
#include "protocol/admin/routes.h"

#include <unistd.h>

#define SOURCE_BUCKET "bucket" /* a directory's path is absolute */

void flow_begin_at_source(struct admin_call *c, flow_work *work)
{
    const struct admin_verb *verb = c->request.verb;
    for (const struct admin_arg *a = verb->args; a->name; a++)
        if (admin_arg_given(&c->request, a->name) && !admin_route_accepts(verb, a)) {
            admin_fail(c, ERR_INVALID, "omit --source", "source cannot be combined with %s", a->name);
            return;
        }
    const char *source = admin_arg_string(&c->request, "source");
    const struct backup_destination d = {c->host->config->name, strcmp(source, SOURCE_BUCKET) == 0 ? NULL : source};
    json_auto_t *record = d.folder ? backup_directory_get(c->host->services, &d) : NULL;
    if (d.folder && !record)
        admin_fail(c, ERR_NOTFOUND, "see: mailctl backup sources", "node %s has written no backup to %.200s", d.node,
                   source);
    else
        flow_begin_in(c, d.folder, work, NULL);
}

/* On the thread for bulk work, as a network file system may hang. */
static json_t *sources_scan(const struct admin_call *c)
{
    json_t *rows = json_array();
    json_auto_t *directories = backup_record_get(c->host->services, BACKUP_DIRECTORIES);
    if (flow_has_bucket(c->host->services))
        json_array_append_new(rows, json_pack("{s:s, s:n, s:b}", "source", SOURCE_BUCKET, "node", "readable", true));
    JSON_EACH(record, directories) {
        const char *node = json_get_string(record, "node"), *folder = json_get_text(record, "folder");
        const bool readable = slice_eq(slice_str(node), slice_str(c->host->config->name)) && access(folder, R_OK) == 0;
        json_array_append_new(rows, json_pack("{s:s, s:s, s:b}", "source", folder, "node", node, "readable", readable));
    }
    return json_pack("{s:o}", "sources", rows);
}

ADMIN_COROUTINE(sources)
{
    json_t *result = admin_scan(c, sources_scan);
    if (result)
        admin_ok(c, json_incref(result));
    else
        admin_fail(c, ERR_UNAVAILABLE, NULL, "the node is stopping");
}

/* ---- declarations (node/admin/operation.h) ---- */
// clang-format off

ADMIN_OPERATION(backup_sources, 1262, sources,
    .name = "backup sources",
    .barrier = BARRIER_REQUIRED,
    .looks = true,
    .summary = "List the backup bucket and the backup directories",
    .about = "These are the backup bucket, and the last 16 directories into which backups were written. Only the "
             "node that has a directory can read it. The console and the API can restore only from these.",
    .manual = "runbooks/backup-and-restore.md",
    .examples = "mailctl backup sources\n",
    .rows = "sources",
    .columns = {{"source", "SOURCE", ADMIN_TEXT}, {"node", "NODE", ADMIN_TEXT}, {"readable", "READABLE HERE", ADMIN_TEXT}},
    .route = {"GET", "/backups/sources", "{sources:[{source, node:string|null, readable:bool}]}"},
    .access = {ADMINISTRATORS_ONLY})
