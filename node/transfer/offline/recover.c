#include "node/transfer/offline/recover.h"

#include "base/utc.h"
#include "node/frontend/listener/socket.h"
#include "node/transfer/offline/audit.h"
#include "node/transfer/offline/folder.h"
#include "replication/health.h"
#include "replication/offline.h"
#include "replication/replication.h"
#include "store/bodies.h"
#include "store/ownership.h"
#include "store/queue.h"
#include "store/store.h"
#include "store/submission.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

static int refuse(const char *why)
{
    fprintf(stderr, "maild: %s\n", why);
    return RECOVER_REFUSED;
}

/* ---- what is here ---- */

struct count {
    struct blob_log *blobs;
    uint64_t all, lacking;
};

static bool body_count(void *arg, const struct store_content *content)
{
    struct count *n = arg;
    n->all++;
    n->lacking += !content->pack && !blob_has(n->blobs, &content->hash);
    return true;
}

static int bodies_count(const struct config *c, struct store *s, struct count *n, struct err_detail *e)
{
    struct store_view *v;
    int rc = blob_open(c->data, &(struct blob_options){0}, &n->blobs, e);
    if (rc)
        return rc;
    if ((rc = store_view_open(s, &v)) == 0) {
        store_content_each(v, 0, body_count, n);
        store_view_close(&v);
    }
    blob_close(&n->blobs);
    return rc;
}

/* Returns how many others answer. occupied: the address on which this process listens, or "". A restored node has the
 * record of its predecessor at that address until it has removed the old members. */
static unsigned members_tell(const struct recovery *r, const char *occupied)
{
    unsigned answer = 0;
    for (unsigned i = 0; i < r->n; i++) {
        if (strcmp(r->others[i].address, occupied) == 0)
            continue;
        printf("  %-16s %-32s %s\n", r->others[i].name, r->others[i].address,
               r->others[i].answers ? "ANSWERS" : "does not answer");
        answer += r->others[i].answers;
    }
    return answer;
}

static void tell(const struct config *c, const struct recovery *r, const struct count *n)
{
    char when[UTC_TEXT_SIZE];
    utc_text(r->time_ms, UTC_SECOND, when);
    printf("This node, %s, has the cluster's log up to entry %llu of term %llu.\n"
           "Its last write was at %s%s. It cannot know what other nodes acknowledged after that.\n",
           c->name, (unsigned long long)r->last, (unsigned long long)r->term, when,
           r->applied < r->last ? " or later" : "");
    if (r->acknowledged > r->last)
        printf("The end of its log is missing from the disk: it had acknowledged entries up to %llu.\n",
               (unsigned long long)r->acknowledged);
    printf("Message bodies: %llu in total, %llu missing on this node%s.\n", (unsigned long long)n->all,
           (unsigned long long)n->lacking, n->lacking ? " (lost unless another node's disk survives)" : "");
    if (r->applied < r->last)
        printf("This count ends at entry %llu. Later entries may refer to more missing bodies; the recovery counts "
               "them.\n",
               (unsigned long long)r->applied);
    if (replication_given_up(c->data))
        printf("WARNING: another node has been recovered and continues without this one. Recover this node only if "
               "that cluster is lost too.\n");
}

static int look(const struct config *c, struct recovery *r, struct count *n, struct err_detail *e)
{
    struct store *s;
    int rc = store_check_files(c->data, false, NULL, e);
    if (rc)
        return rc;
    if ((rc = store_open(c->data, &(struct store_options){0}, &s, e)) != 0)
        return rc;
    if ((rc = replication_recovery_look(c->data, c->peer_addresses, s, r, e)) == 0)
        rc = bodies_count(c, s, n, e);
    store_close(&s);
    return rc;
}

/* ---- recover ---- */

static const char marker[] = "recovering";

bool recover_is_unfinished(const char *data)
{
    return folder_has(data, marker);
}

/* While the marker exists the state holds all of the old log, and the log on disk may be anything. */
static int marker_set(const char *data, bool on, struct err_detail *e)
{
    char path[FOLDER_PATH_SIZE];
    folder_path(path, data, marker);
    int dir = open(data, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    int fd = on ? open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600) : -1;
    bool done = dir >= 0 && (on ? fd >= 0 : fsync(dir) == 0 && unlink(path) == 0) && fsync(dir) == 0;
    int rc = done ? 0 : err_set(e, ERR_IO, "%s: %s", path, strerror(errno));
    if (fd >= 0)
        close(fd);
    if (dir >= 0)
        close(dir);
    return rc;
}

static int log_apply(const char *data, struct store *s, struct err_detail *e)
{
    struct blob_log *blobs;
    int rc = blob_open(data, &(struct blob_options){0}, &blobs, e);
    if (rc)
        return rc;
    rc = replication_log_apply(data, s, blobs, e);
    blob_close(&blobs);
    return rc;
}

static bool delayed_count(void *n, const struct store_queue_destination *d)
{
    *(uint64_t *)n += d->held + d->leased;
    return true;
}

void recover_notes_make(struct store *s, struct buf *out)
{
    AUTO_VIEW v = nullptr;
    struct slice zones;
    uint64_t delayed = 0;
    if (store_view_open(s, &v) != 0)
        return;
    store_queue_destination_from(v, SLICE_LITERAL(DELAYED_PREFIX), SLICE_LITERAL(""), delayed_count, &delayed);
    if (delayed)
        buf_printf(out,
                   "\nMessages that users scheduled for later are on hold (%llu), because they may have been sent or "
                   "canceled\n"
                   "since. Review them with mailctl queue list, and then run mailctl queue release or queue cancel.\n",
                   (unsigned long long)delayed);
    if (store_setting_get(v, SLICE_LITERAL(ZONES_SETTING), &zones) == 0 && slice_eq(zones, SLICE_LITERAL("2")))
        buf_append_str(out,
                       "\nThis node alone cannot meet acknowledge.zones = 2, so it will refuse new mail and changes. "
                       "To accept them\n"
                       "before a node in another zone has joined, run: mailctl settings set acknowledge.zones auto\n");
    if (store_unconfirmed(v))
        buf_append_str(
            out, "\nNo domain accepts writes until the paired clusters have confirmed that it has not moved. If one "
                 "of them\nis permanently gone, run: mailctl pair confirm\n");
}

/* With the whole log applied, this count is final. Returns whether the node has all bodies. */
static bool outcome_tell(const struct config *c, struct store *s)
{
    AUTO_BUF notes = {};
    struct count n = {0};
    struct err_detail e = {""};
    const bool is_counted = bodies_count(c, s, &n, &e) == 0;
    if (!is_counted)
        printf("\nThe message bodies could not be counted: %s. Run maild check.\n", e.text);
    else if (n.lacking)
        printf("\nWARNING: %llu of %llu message bodies are missing, so those messages cannot be read. Restore them "
               "from a\n"
               "backup, or from a surviving disk (runbooks/quorum-loss.md).\n",
               (unsigned long long)n.lacking, (unsigned long long)n.all);
    if (!c->clients || c->queue_deliveries == 0)
        printf("\nWARNING: this node is the only one now. Remove clients = no and deliveries = 0 from %s.\n", c->path);
    recover_notes_make(s, &notes);
    printf("%.*s", (int)buf_len(&notes), (const char *)buf_slice(&notes).p);
    return is_counted && n.lacking == 0;
}

static int take_over(const struct config *c)
{
    struct store *s = NULL;
    struct err_detail e = {""};
    int rc = store_open(c->data, &(struct store_options){0}, &s, &e);
    if (rc == 0 && !recover_is_unfinished(c->data) && (rc = log_apply(c->data, s, &e)) == 0)
        rc = marker_set(c->data, true, &e);
    if (rc == 0)
        rc = replication_recover(c->data, c->peer_advertise, s, &e);
    if (rc == 0)
        offline_audit(c, "maild recover", "--lead");
    const bool is_complete = rc == 0 && outcome_tell(c, s);
    store_close(&s);
    if (rc || marker_set(c->data, false, &e))
        return refuse(e.text);
    printf("\n"
           "%s is now a single-node cluster. Start maild, then add nodes: mailctl node add NAME ADDRESS.\n"
           "Before a former member rejoins, run this on it: maild reset --yes\n" RECOVER_RENEWED,
           c->name);
    return is_complete ? RECOVER_DONE : RECOVER_INCOMPLETE;
}

/* The other members may have come back and accepted mail since the interruption. */
static int resume(const struct config *c, const char *occupied)
{
    struct store *s = NULL;
    struct recovery r;
    struct err_detail e = {""};
    int rc = store_open(c->data, &(struct store_options){0}, &s, &e);
    if (rc == 0)
        rc = replication_recovery_probe(c->data, c->peer_addresses, s, &r, &e);
    store_close(&s);
    if (rc)
        return refuse(e.text);
    if (members_tell(&r, occupied) > 0)
        return refuse("another member answers. If the cluster works again, do not finish this recovery: run "
                      "maild reset --yes and rejoin this node. Otherwise stop maild there and try again");
    return take_over(c);
}

/* Listens on the peer port until the process exits, so that a concurrent recovery of another member finds this one
 * answering. Best effort: the disk may be in a machine that does not have the address. */
static bool peer_port_occupy(const struct config *c)
{
    char address[64];
    uint16_t port;
    int fd;
    struct err_detail ignored;
    return socket_address_parse(slice_str(c->peer_listen), address, sizeof address, &port) == 0 &&
           socket_listen(address, port, &fd, NULL, &ignored) == 0;
}

int recover_command(const struct config *c, bool lead)
{
    struct recovery r;
    struct count n = {0};
    struct err_detail e = {""};
    if (folder_take(c->data))
        return RECOVER_REFUSED;
    const char *occupied = lead && peer_port_occupy(c) ? c->peer_advertise : "";
    if (recover_is_unfinished(c->data))
        return lead ? resume(c, occupied) : refuse(RECOVER_UNFINISHED);
    if (look(c, &r, &n, &e))
        return refuse(e.text);
    tell(c, &r, &n);
    if (members_tell(&r, occupied) > 0)
        return refuse("another member answers. If a majority can be brought back, no recovery is needed. Otherwise "
                      "stop maild there permanently and try again. Recover only one node");
    if (!lead) {
        printf("\n"
               "Nothing was changed. Run this command on every other surviving node too, and choose the node with\n"
               "the highest term and, within that term, the highest entry. On that node, run:\n\n"
               "    maild recover --config %s --lead\n\n"
               "This makes it a single-node cluster. The other nodes are removed permanently, and must be reset\n"
               "(maild reset --yes) before they rejoin.\n",
               c->path);
        return RECOVER_SHOWN;
    }
    return take_over(c);
}
