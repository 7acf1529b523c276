#include "node/cluster/problems.h"

#include "node/cluster/srs_setting.h"
#include "node/cluster/zones.h"
#include "node/crash/records.h"
#include "node/crash/report.h"
#include "node/directory/journal.h"
#include "store/forwards.h"
#include "store/queue.h"

#include <ctype.h>
#include <pthread.h>
#include <stdio.h>

enum { RENEWAL_MS = 60 * 1000 /* takes some seconds */ };
enum { FORWARD_STEPS = 20000 /* a few milliseconds */ };

/* ---- codes and advice ---- */

/* Every problem. docs/guide/monitoring.md lists the codes.
 *
 * Releases before 0.4.0 send no codes and choose their advice by old_prefix. The texts that contain addresses or are
 * grave therefore still start with that prefix: the status page of such a release would otherwise show the address,
 * which it must not, or miss the severity. */
static const struct remedy {
    const char *code;
    const char *old_prefix; /* identifies the text that a release before 0.4.0 sends; the first match applies */
    const char *says;       /* the title, after the node's name; NULL: the problem's text up to its colon */
    const char *advice;     /* NULL: the problem's text after its colon */
    const char *command;
    bool grave;
} remedies[] = {
    {.code = "unreachable",
     .says = "is unreachable",
     .advice = "The other nodes continue without it. Start it, or check its network and disk if it runs, and it "
               "catches up automatically. If the machine is "
               "lost, replace the node with `mailctl member replace`.",
     .command = "systemctl start maild"},
    {.code = "no-answer",
     .says = "is connected but not responding",
     .advice = "The node is stalled or overloaded. Check its log.",
     .command = "journalctl -u maild -n 50"},
    {.code = "refused"},
    {.code = "no-leader"},
    {.code = "disk-full",
     .says = "is out of disk space",
     .advice = "The node rejects new mail. Reading and deleting still work. Enlarge the file system or remove "
               "unrelated files until more than `disk_reserve_mb` is free.",
     .command = "df -h /var/lib/merlion",
     .grave = true},
    {.code = "state-full",
     .says = "has reached its metadata size limit",
     .advice = "The node rejects new mail until an eighth of the limit is free again. Raise `state_max_mb` in its "
               "maild.conf and restart it, or lower the setting `deleted.days` to purge deleted mail.",
     .command = "systemctl restart maild",
     .grave = true},
    {.code = "memory-full",
     .says = "has no memory left for new mail",
     .advice = "Check what else runs on the machine, or raise `memory_mb` in the node's maild.conf and restart it.",
     .command = "free -h",
     .grave = true},
    {.code = "bodies-lost",
     .says = "is missing message bodies that no reachable node has",
     .advice = "Bring the unreachable nodes back. If that is not possible, restore the messages from a backup.",
     .command = "mailctl restore --help",
     .grave = true},
    {.code = "cluster-disk-full", .command = "mailctl status", .grave = true},
    {.code = "two-voters"},
    {.code = "zone-holds-quorum",
     .advice = "Spread the nodes over three zones. A small tiebreaker is enough for the third."},
    {.code = PROBLEM_ONE_ZONE, .command = "mailctl member list", .grave = true},
    {.code = PROBLEM_ZONE_AWAY, .command = "mailctl member list", .grave = true},
    {.code = PROBLEM_DEGRADED, .command = "mailctl member list"},
    {.code = "no-node-serves", .command = "mailctl status", .grave = true},
    {.code = "no-node-sends", .command = "mailctl queue list", .grave = true},
    {.code = PROBLEM_DISK_STALLED,
     .says = "has a stalled disk",
     .advice = "The node acknowledges nothing that is not durable, and continues by itself when the disk responds. "
               "Check the storage under its data directory. It exits after `disk_timeout_s`.",
     .command = "journalctl -k -n 50",
     .grave = true},
    {.code = PROBLEM_SLOW_DISK,
     .says = "has a slow disk",
     .advice = "If other nodes are much faster, they take over its work until the disk has recovered. Check the "
               "storage, and what else uses it.",
     .command = "iostat -x 2"},
    {.code = PROBLEM_SLOW_CPU,
     .says = "gets too little CPU time",
     .advice = "Other nodes take over its work until it has recovered. Check what else runs on the machine, its CPU "
               "limits, swapping, and the steal time of a virtual machine.",
     .command = "vmstat 2"},
    {.code = PROBLEM_PEER_NAME, .command = "getent ahosts HOST"},
    {.code = PROBLEM_LOG_DROPPING, .command = "systemctl status systemd-journald"},
    {.code = PROBLEM_WORKER_HUNG,
     .advice = "The clients of a hung worker get no reply. New clients go to the other workers, or to other nodes. "
               "Unless its disk is stalled, restart the node.",
     .command = "systemctl restart maild",
     .grave = true},
    {.code = PROBLEM_SLOW_LINK, .command = "mailctl member list"},
    {.code = PROBLEM_BODY_LINK,
     .advice = "The peer port works, but the port after it passes no full-sized packets. Check the firewall and the "
               "MTU of the path between the two nodes.",
     .command = "mailctl member list"},
    {.code = PROBLEM_MESSAGE_BLOCKED,
     .says = "met a stored message that crashes a parser",
     .advice = "No node parses that message any more. Its owner can download and delete it. Report the crash, and lift "
               "the block with `mailctl crash clear` once the message is gone or the bug is fixed.",
     .command = "mailctl crash list"},
    {.code = PROBLEM_REQUEST_BLOCKED,
     .says = "crashed on a request or an arriving message",
     .advice = "All nodes answer it with a temporary error. Report the crash, and lift the block with `mailctl crash "
               "clear` once the bug is fixed.",
     .command = "mailctl crash list"},
    {.code = "limits-differ"},
    {.code = "node-certificate-not-renewed"},
    {.code = "journal-undeliverable", .command = "mailctl settings set journal.to ADDRESS", .grave = true},
    {.code = "journal-delayed",
     .advice = "No copy is lost: each is retried until the archive accepts it. Check the archive's replies and fix the "
               "cause.",
     .command = "mailctl queue list --sender '<>'",
     .grave = true},
    {.code = "bounce-undeliverable", .command = "mailctl settings set postmaster ADDRESS"},
    {.code = "forwards-without-srs", .command = "mailctl settings set queue.srs auto"},
    {.code = PROBLEM_VERSION_TOO_OLD,
     .old_prefix = "the others do not let it in, as",
     .says = "is rejected by the cluster",
     .advice = "The cluster uses a newer format. Install the cluster's version on this node and restart it.",
     .command = "apt install ./*.deb"},
    {.code = PROBLEM_NOT_A_MEMBER,
     .old_prefix = "the others do not let it in",
     .says = "is rejected by the cluster",
     .advice = "The node was removed, or runs on an old copy of its disk. Reset it, then rejoin with a new token.",
     .command = "systemctl stop maild && maild reset --yes"},
    {.code = PROBLEM_SINGLE_COPY,
     .old_prefix = "there is only one copy",
     .command = "mailctl member add NAME HOST:7450",
     .grave = true},
    {.code = PROBLEM_INTEGRITY_CHECK, .command = "mailctl status"},
    {.code = PROBLEM_TORN_LOG,
     .says = "votes only when it has heard from every voter",
     .advice =
         "The end of its Raft log was damaged, probably by a power cut. Start the other voters. If one is lost for "
         "good and no leader is elected, recover from quorum loss.",
     .command = "systemctl start maild"},
    {.code = PROBLEM_CLOCK_SKEW, .old_prefix = "its clock is", .command = "timedatectl set-ntp true"},
    {.code = PROBLEM_CLOCK_JUMP,
     .says = "reports that the cluster's clocks have jumped",
     .advice =
         "Nothing is deleted, bounced or sent early. If the clocks are wrong, correct them. If they are right, as "
         "after a long shutdown, run `mailctl cluster confirm-time`.",
     .command = "timedatectl status"},
    {.code = PROBLEM_BODY_PORT,
     .old_prefix = "it cannot connect to the port after",
     .says = "cannot connect to the second peer port of another node",
     .advice = "That port transfers message bodies. In the firewall, open the port that follows the peer port. "
               "`mailctl status` shows the address.",
     .command = "mailctl status"},
    {.code = PROBLEM_PEER_PORT,
     .old_prefix = "it cannot connect",
     .says = "cannot connect to a node that connects to it",
     .advice = "Check the other node's address and the firewall. `mailctl status` shows the address.",
     .command = "mailctl status"},
    {.code = PROBLEM_REPLICAS_DIFFER,
     .old_prefix = "replicas differ",
     .says = "found mailboxes that differ between nodes",
     .advice =
         "This should never happen. Leave all nodes and their disks unchanged, and report the output of this command.",
     .command = "mailctl verify",
     .grave = true},
    {.code = PROBLEM_CERTIFICATE_SELF_SIGNED,
     .old_prefix = "the certificate that clients see is the node's own",
     .advice = "Mail clients show a warning or refuse to connect. Let the cluster obtain certificates for the names "
               "that clients use: `mailctl settings set certificates \"mail.example.org terms=agreed\"`.",
     .command = "mailctl settings set certificates 'NAME terms=agreed'"},
    {.code = PROBLEM_CERTIFICATE_VALIDITY,
     .old_prefix = "the certificate that clients see",
     .advice = "Mail clients show a warning for a certificate that is not valid. Install a new one at the path in the "
               "`[tls]` section of the node's maild.conf, and reload maild.",
     .command = "systemctl reload maild"},
    {.code = PROBLEM_ACME_FAILED,
     .old_prefix = "no new certificate for",
     .advice =
         "The certificate authority is unreachable, cannot connect to port 80 of that name, or refuses the request. "
         "`mailctl certificate list` shows its answer. Remove the cause, then renew.",
     .command = "mailctl certificate renew"},
    {.code = PROBLEM_FILTER,
     .old_prefix = "the spam filter does not answer",
     .advice = "Mail is accepted unfiltered, or deferred if `mailctl settings get filter.on_failure` says so. Start "
               "the filter on that node.",
     .command = "systemctl restart rspamd"},
    {.code = PROBLEM_MILTER,
     .old_prefix = "a milter does not answer",
     .advice = "Mail is accepted without the milter, or deferred if `mailctl settings get filter.on_failure` says so. "
               "The log names the milter.",
     .command = "journalctl -u maild -g 'filter does not answer'"},
    {.code = PROBLEM_FILTER_CONTROLLER,
     .old_prefix = "the spam filter's controller",
     .advice = "Spam training is delayed for messages that users move into Junk. Check that the controller is running "
               "at the address in maild.conf.",
     .command = "systemctl restart rspamd"},
    {.code = PROBLEM_BLOCKLIST,
     .old_prefix = "a block list does not answer",
     .advice = "The blocklist is skipped for a while, so more spam is accepted. Most blocklists refuse public "
               "resolvers: run a resolver on the node (`[queue] resolvers` in maild.conf). The log has the blocklist's "
               "name and its response.",
     .command = "journalctl -u maild -g 'block list'"},
    {.code = PROBLEM_OUTBOUND_LIMITED,
     .old_prefix = "mail waits, as no more",
     .says = "has reached an outbound rate limit",
     .advice = "Outbound mail is delayed by a configured limit: IP warm-up (`queue.warmup`) or the `rate=` of a route.",
     .command = "mailctl settings list"},
    {.code = PROBLEM_RELAY_BALANCER,
     .says = "denies relaying to an address that looks like a load balancer",
     .advice = "Everybody behind that address could relay. Enable `proxy_protocol` on the listener, and exclude the "
               "address from `relay.networks` with `!ADDRESS`. If it is a single host and not in `proxy_trusted`, "
               "list it as `ADDRESS direct=yes`.",
     .command = "mailctl settings get relay.networks"},
    {.code = PROBLEM_PARSER,
     .says = "cannot start its parser process",
     .advice = "Mail service continues, but this node does not index new mail or attachments, and cannot read DMARC "
               "reports. Check its memory and process limits, and that `/proc` and seccomp filters are available. "
               "After an upgrade of the system, restart maild.",
     .command = "journalctl -u maild"},
    {.code = PROBLEM_SENDING_SUSPENDED,
     .old_prefix = "users who may send",
     .says = "reports users whose sending is suspended",
     .advice = "An operator suspended them, or they sent spam. In that case the postmaster received a notification "
               "with instructions for each. `mailctl user list` shows them.",
     .command = "mailctl user unlock ADDRESS"},
    {.code = PROBLEM_DIRECTORY_STALE,
     .says = "cannot sync a directory",
     .advice = "Mail for unknown addresses is deferred, and users who were added or disabled in the directory are not "
               "updated. Check the directory servers with `mailctl directory test`.",
     .command = "mailctl directory test DOMAIN"},
    {.code = PROBLEM_DIRECTORY_HELD,
     .says = "holds the removals of a directory sync",
     .advice =
         "Suspiciously many entries are missing from a directory. Repair the directory or its filters, or confirm "
         "the removals. Until then, missing users are not locked. `mailctl directory status` shows the domain.",
     .command = "mailctl directory sync DOMAIN --allow-removals"},
    {.code = PROBLEM_BACKUP_FAILING,
     .says = "has no complete new backup in the bucket",
     .advice = "Earlier restore points are intact, and a failed backup is retried every 10 minutes. Remove the cause, "
               "which `mailctl storage backup status` shows, then run `mailctl storage backup run`.",
     .command = "mailctl storage backup run"},
    {.code = PROBLEM_BACKUP_PAUSED,
     .says = "has paused the backups to the bucket",
     .advice = "Another cluster may use the same backup. If it is permanently gone, run `mailctl storage backup "
               "resume`. Otherwise give this cluster another prefix with `mailctl storage backup set`.",
     .command = "mailctl storage backup resume"},
    {.code = PROBLEM_BACKUP_DAMAGED,
     .says = "has found damage in the backup bucket",
     .advice = "Backups write again what is missing, but older restore points stay damaged. Find out what deletes or "
               "changes objects, such as a lifecycle rule. Then a successful `mailctl backup drill` ends this report.",
     .command = "mailctl backup drill"},
    {.code = PROBLEM_BACKUP_KEY,
     .says = "encrypts backups with a key that was never exported",
     .advice = "If all nodes are lost, no restore point can be read without the newest storage key. Run `mailctl "
               "storage key export`, and keep its output outside the cluster.",
     .command = "mailctl storage key export"},
    {.code = PROBLEM_STORAGE_FAILING,
     .says = "cannot use the bucket",
     .advice = "New mail is still accepted, but cold mail gives a temporary error and no mail leaves the disks. Run "
               "`mailctl storage test` on that node, and repair the server, the network or the credentials.",
     .command = "mailctl storage test"},
    {.code = PROBLEM_STORAGE_DAMAGED,
     .says = "found missing or corrupt packs in the bucket",
     .advice = "Some cold mail cannot be read. Put the objects back from the provider's replica or versions, or "
               "restore the messages from a backup. Check that no lifecycle rule expires objects.",
     .command = "mailctl storage status",
     .grave = true},
    {.code = PROBLEM_STORAGE_SHARED,
     .says = "keeps packs that another cluster may use",
     .advice = "This follows a restore, a recovery or a clone. Mail is safe, but these packs are never deleted. Once "
               "the other cluster is permanently gone, run `mailctl storage claim`.",
     .command = "mailctl storage claim"},
    {.code = PROBLEM_STORAGE_RECALL_BLOCKED,
     .says = "cannot bring cold mail back",
     .advice = "Tiering is off, and a node has too little free disk space. The mail stays readable in the bucket. "
               "Enlarge the disks, or run `mailctl storage on`.",
     .command = "mailctl storage on"},
};

static const struct remedy *remedy_of(const char *code)
{
    static const struct remedy none = {0};
    for (size_t i = 0; i < sizeof remedies / sizeof remedies[0]; i++)
        if (strcmp(code, remedies[i].code) == 0)
            return &remedies[i];
    return &none;
}

static const char *code_of_old_text(struct slice text)
{
    for (size_t i = 0; i < sizeof remedies / sizeof remedies[0]; i++)
        if (remedies[i].old_prefix && slice_istarts(text, slice_str(remedies[i].old_prefix)))
            return remedies[i].code;
    return "unknown";
}

/* ---- what there is ---- */

/* A state that is no passing one. */
static bool is_trouble(const struct member_status *m)
{
    static const char *const troubles[] = {"unreachable", "no-answer",  "refused",    "no-leader",
                                           "disk-full",   "state-full", "memory-full"};
    for (size_t i = 0; i < sizeof troubles / sizeof troubles[0]; i++)
        if (strcmp(m->state, troubles[i]) == 0)
            return true;
    return false;
}

static size_t find(struct slice text, const char *mark)
{
    size_t n = strlen(mark);
    for (size_t i = 0; i + n <= text.n; i++)
        if (memcmp(text.p + i, mark, n) == 0)
            return i;
    return text.n;
}

void problems_find_member(const struct member_status *m, problem_each *each, void *arg)
{
    struct slice rest = slice_str(m->problems.texts), codes = slice_str(m->problems.codes);
    if (is_trouble(m))
        each(arg, m->name, m->state, slice_str(m->state));
    if (m->lost)
        each(arg, m->name, "bodies-lost", SLICE_LITERAL("mail is lost: no reachable node has the message bodies"));
    while (rest.n) {
        char code[sizeof m->problems.codes];
        struct slice text = slice_first(rest, find(rest, "; ")), word = slice_word(&codes);
        snprintf(code, sizeof code, "%.*s", (int)word.n, word.n ? (const char *)word.p : "");
        each(arg, m->name, code[0] ? code : code_of_old_text(text), text);
        rest = slice_from(rest, text.n + 2);
    }
}

static bool votes_in(const struct member_status *m, const char *zone)
{
    return m->role == 1 && (!zone || strcmp(m->zone, zone) == 0);
}

static unsigned voters_in(const struct replication_status *s, const char *zone)
{
    unsigned n = 0;
    for (unsigned i = 0; i < s->n; i++)
        n += votes_in(&s->members[i], zone);
    return n;
}

static bool is_first_of_zone(const struct replication_status *s, unsigned at)
{
    for (unsigned i = 0; i < at; i++)
        if (votes_in(&s->members[i], s->members[at].zone))
            return false;
    return votes_in(&s->members[at], s->members[at].zone);
}

/* Said of two voters, and where there are several zones: then one more node, or one that is moved, helps. */
static void places_judge(const struct replication_status *s, problem_each *each, void *arg)
{
    unsigned voters = voters_in(s, NULL);
    if (voters == 2 && s->n == 2) /* a third one is made a voter by itself */
        each(arg, "cluster", "two-voters",
             SLICE_LITERAL("losing either of the two voters stops mail service: add a third node"));
    for (unsigned i = 0; i < s->n; i++) {
        const char *zone = s->members[i].zone;
        unsigned here = voters_in(s, zone);
        if (zone[0] && is_first_of_zone(s, i) && here < voters && voters - here < voters / 2 + 1)
            each(arg, zone, "zone-holds-quorum",
                 SLICE_LITERAL(
                     "losing this zone loses the quorum and stops mail service: spread the nodes over three zones"));
    }
}

static void duties_judge(const struct replication_status *s, problem_each *each, void *arg)
{
    bool serves = false, sends = false;
    if (s->leader == 0 || voters_in(s, NULL) == 0)
        return;
    for (unsigned i = 0; i < s->n; i++) {
        const struct member_status *m = &s->members[i];
        bool works = (m->role == 0 || m->role == 1) && (m->self || m->reachable);
        serves = serves || (works && !m->limits.no_clients);
        sends = sends || (works && !m->limits.no_deliveries);
    }
    if (!serves)
        each(arg, "cluster", "no-node-serves",
             SLICE_LITERAL("no client is served, because every reachable node has clients = no: start a node that "
                           "serves them, or remove that line from one maild.conf and restart the node"));
    if (!sends)
        each(arg, "cluster", "no-node-sends",
             SLICE_LITERAL("outbound mail waits, because every reachable node has deliveries = 0: start a node that "
                           "sends, or remove that line from one maild.conf and restart the node"));
}

static const struct limit {
    const char *key;
    size_t offset; /* in struct member_limits */
    uint64_t unit;
} limits[] = {
    {"state_max_mb", offsetof(struct member_limits, state_max_bytes), 1 << 20},
    {"message_size_mb", offsetof(struct member_limits, message_max_bytes), 1 << 20},
    {"recipients", offsetof(struct member_limits, recipients_max), 1},
};

/* Appends "n1 50, n2 50, n3 10"; returns whether the values differ. */
static bool limit_values(const struct replication_status *s, const struct limit *l, struct buf *out)
{
    const uint64_t *first = NULL;
    bool differ = false;
    for (unsigned i = 0; i < s->n; i++) {
        const struct member_status *m = &s->members[i];
        const uint64_t *value = (const void *)((const char *)&m->limits + l->offset);
        if (!m->limits.known || !m->name[0])
            continue;
        buf_printf(out, "%s%s ", first ? ", " : "", m->name);
        if (*value)
            buf_printf(out, "%llu", (unsigned long long)(*value / l->unit));
        else
            buf_append_str(out, "none");
        first = first ? first : value;
        differ = differ || *value != *first;
    }
    return differ;
}

void problems_find_limits(const struct replication_status *s, problem_each *each, void *arg)
{
    for (size_t i = 0; i < sizeof limits / sizeof limits[0]; i++) {
        struct buf text = {0};
        buf_printf(&text, "the limit %s differs between nodes (", limits[i].key);
        bool differ = limit_values(s, &limits[i], &text);
        buf_append_str(&text,
                       "): some nodes reject mail that others accept. Set the same value in each maild.conf, and "
                       "restart the nodes that change");
        if (differ)
            each(arg, "cluster", "limits-differ", buf_slice(&text));
        buf_close(&text);
    }
}

/* Whoever has an old certificate is let in with it until the node has a new one. */
static void unrenewed(const struct replication_status *s, struct services *services, problem_each *each, void *arg)
{
    struct store_view *v;
    struct slice value;
    uint64_t since = 0;
    int64_t now = replication_time_ms(services->replication);
    if (store_view_open(services->store, &v))
        return;
    if (store_setting_get(v, SLICE_LITERAL("member.renew"), &value) == 0 && slice_u64(value, INT64_MAX, &since))
        since = 0;
    for (unsigned i = 0; since && i < s->n; i++) {
        const struct member_status *m = &s->members[i];
        struct store_member x;
        bool old = store_member_get(v, m->id, &x) == 0 && x.instance != 0 && x.pinned_ms < (int64_t)since;
        if (old && (!(m->reachable || m->self) || now - (int64_t)since > RENEWAL_MS))
            each(arg, m->name, "node-certificate-not-renewed",
                 SLICE_LITERAL("its node certificate is not renewed yet, so the old one is still valid: bring the node "
                               "back or, if its disk is compromised, run mailctl member remove --compromised"));
    }
    store_view_close(&v);
}

static void journal(struct services *services, problem_each *each, void *arg)
{
    struct store_view *v;
    if (store_view_open(services->store, &v))
        return;
    bool broken = journal_is_broken(v), required = journal_is_required(v);
    store_view_close(&v);
    if (broken)
        each(arg, "journal.to", "journal-undeliverable",
             required ? SLICE_LITERAL("journal copies cannot be delivered, so mail that must be journaled is deferred: "
                                      "check that the journal mailbox exists and is not full")
                      : SLICE_LITERAL("journal copies cannot be delivered, so mail is not journaled: check that the "
                                      "journal mailbox exists and is not full"));
}

static void space(struct services *services, problem_each *each, void *arg)
{
    struct replication_now now;
    replication_now(services->replication, &now);
    if (now.others_full)
        each(arg, "cluster", "cluster-disk-full",
             SLICE_LITERAL("no node accepts new mail, because too few have free disk space: free up disk space. "
                           "Reading and deleting still work"));
}

/* Journal copies that the archive refuses, and failed mail that has no postmaster to go to. */
static void queue_stuck(struct services *services, problem_each *each, void *arg)
{
    struct store_view *v;
    struct store_queue_totals t;
    char text[240];
    if (store_view_open(services->store, &v))
        return;
    store_queue_totals(v, &t);
    store_view_close(&v);
    int n = snprintf(text, sizeof text,
                     "journal copies are not reaching the archive, %llu queued: mailctl queue list shows its replies. "
                     "They are retried automatically, or immediately with mailctl queue flush",
                     (unsigned long long)t.late);
    if (t.late)
        each(arg, "journal.to", "journal-delayed", slice_make(text, (size_t)n));
    n = snprintf(
        text, sizeof text,
        "failed mail cannot be bounced, %llu deliveries stay queued: set a local mailbox with mailctl settings "
        "set postmaster ADDRESS, then run mailctl queue flush",
        (unsigned long long)t.unreported);
    if (t.unreported)
        each(arg, "postmaster", "bounce-undeliverable", slice_make(text, (size_t)n));
}

/* Each call continues the search of the previous one, so a large directory takes several. */
static bool has_forward(struct store_view *v)
{
    static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
    static struct store_forward_search search;
    pthread_mutex_lock(&lock);
    bool found = store_forward_find(v, &search, FORWARD_STEPS);
    pthread_mutex_unlock(&lock);
    return found;
}

static void forwards(struct services *services, problem_each *each, void *arg)
{
    struct store_view *v;
    struct srs_setting srs;
    if (store_view_open(services->store, &v))
        return;
    int rc = srs_setting_open(services->replication, v, &srs);
    bool unprotected = rc != 0 && rc != ERR_UNAVAILABLE && !srs.is_off && has_forward(v);
    buf_wipe(&srs.text);
    store_view_close(&v);
    if (unprotected)
        each(arg, "queue.srs", "forwards-without-srs",
             SLICE_LITERAL("aliases forward to other servers without SRS, so that mail fails SPF there: run mailctl "
                           "settings set queue.srs auto, or set it to off to hide this warning"));
}

/* The newest few of each kind. */
static void crashes(struct services *services, problem_each *each, void *arg)
{
    enum { NAMED_MAX = 5 };
    json_t *rows = crash_report(services->store);
    unsigned named[2] = {0};
    for (size_t i = 0; i < json_array_size(rows); i++) {
        const json_t *row = json_array_get(rows, i);
        const char *code = crash_report_problem(row);
        bool is_message = code && strcmp(code, PROBLEM_MESSAGE_BLOCKED) == 0;
        struct buf text = {0};
        if (!code || named[is_message]++ >= NAMED_MAX)
            continue;
        buf_printf(&text, "crash in %s, which %s: see mailctl crash show %s", crash_record_text(row, "serving"),
                   is_message ? "is no longer parsed" : "now gets a temporary error", crash_record_text(row, "id"));
        each(arg, crash_record_text(row, "node"), code, buf_slice(&text));
        buf_close(&text);
    }
    json_decref(rows);
}

void problems_find(const struct replication_status *s, struct services *services, problem_each *each, void *arg)
{
    for (unsigned i = 0; i < s->n; i++)
        if (s->members[i].name[0]) /* else it was removed a moment ago */
            problems_find_member(&s->members[i], each, arg);
    space(services, each, arg);
    unrenewed(s, services, each, arg);
    places_judge(s, each, arg);
    zones_problems_find(services->replication, each, arg);
    duties_judge(s, each, arg);
    problems_find_limits(s, each, arg);
    journal(services, each, arg);
    queue_stuck(services, each, arg);
    forwards(services, each, arg);
    crashes(services, each, arg);
}

/* ---- what to do ---- */

/* "its clock is 75 s ahead: synchronize it …" */
static void own_words(const char *node, struct slice what, struct problem_advice *a)
{
    size_t colon = find(what, ": ");
    struct slice rest = slice_from(what, colon + 2);
    snprintf(a->title, sizeof a->title, "%s: %.*s", node, (int)colon, (const char *)what.p);
    snprintf(a->advice, sizeof a->advice, "%.*s", (int)rest.n, rest.n ? (const char *)rest.p : "");
    a->advice[0] = (char)toupper((unsigned char)a->advice[0]);
}

/* Each node that comes back may be the one that makes a majority. */
static const struct remedy missed = {
    .says = "is unreachable",
    .advice = "Start it. Mail service resumes as soon as a majority of the nodes is running. If too many nodes are "
              "permanently lost, recover from quorum loss with `maild recover` on a surviving node.",
    .command = "systemctl start maild",
    .grave = true};

bool problem_explain(const char *node, const char *code, struct slice what, bool led, struct problem_advice *a_r)
{
    const struct remedy *r = !led && strcmp(code, "unreachable") == 0 ? &missed : remedy_of(code);
    *a_r = (struct problem_advice){.grave = r->grave};
    own_words(node, what, a_r);
    if (r->says)
        snprintf(a_r->title, sizeof a_r->title, "%s %s", node, r->says);
    if (r->advice)
        snprintf(a_r->advice, sizeof a_r->advice, "%s", r->advice);
    if (r->command)
        snprintf(a_r->command, sizeof a_r->command, "%s", r->command);
    a_r->here = strncmp(a_r->command, "mailctl ", 8) == 0;
    /* Its own words say why, or those about the nodes that lack. */
    return strcmp(code, "refused") != 0 && strcmp(code, "no-leader") != 0;
}
