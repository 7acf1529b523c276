/* mailctl pair invite, accept, list and revoke. Main loop. */
#include "node/admin/common/mail.h"
#include "node/admin/steps.h"
#include "node/pairing/move/address_changes.h"
#include "node/pairing/manage.h"
#include "replication/joining.h"

#include <inttypes.h>
#include <stdio.h>

enum { INVITATION_MS = 24 * 3600 * 1000 };

/* The part of an operation that runs as a job of node/pairing. */
struct step {
    struct admin_call *call;
    struct pair_peer peer;
    struct identity_token token;
    json_t *row;
    unsigned open_n;
    int status;
    struct err_detail why;
};

/* What invite and accept share. False: the call has failed. */
static bool pairing_prepare(struct admin_call *c, struct pair_peer *peer_r)
{
    const char *name = arg(c, "name"), *addresses = arg(c, "advertise");
    if (strlen(name) >= PAIR_NAME_SIZE || name[0] == '.' || name[0] == '-' ||
        name[strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789.-_")])
        return admin_refuse(c, ERR_INVALID, NULL,
                            "a cluster's name has up to %d lower-case letters, digits, dots, hyphens and underscores",
                            PAIR_NAME_SIZE - 1);
    if (addresses[0] && (!pair_addresses_valid(slice_str(addresses)) || strlen(addresses) >= TOKEN_ADDRESSES_SIZE))
        return admin_refuse(c, ERR_INVALID, NULL, "--advertise takes up to %d of HOST:PORT, separated by commas",
                            PAIR_ADDRESSES_MAX);
    snprintf(peer_r->name, sizeof peer_r->name, "%s", name);
    return admin_sync(c);
}

/* Replaces an invitation of the same name, and removes the expired ones. False: there are too many. */
static bool invitation_put(struct arena *a, struct store_view *v, struct pair_record *record, int64_t now_ms,
                           Merlion__Command *command_r)
{
    struct pair_record open[PAIR_PEERS_MAX];
    Merlion__AttributesSet *set = attributes_command(a, command_r);
    unsigned n = pair_records(v, PAIR_INVITATION_PREFIX, open), kept_n = 0;
    for (unsigned i = 0; i < n; i++)
        if (strcmp(open[i].peer.name, record->peer.name) == 0)
            record->stored = open[i].stored;
        else if (open[i].expires_ms <= now_ms)
            pair_record_remove(a, set, &open[i]);
        else
            kept_n++;
    record->expires_ms = now_ms + INVITATION_MS;
    pair_record_put(a, set, record);
    return kept_n < PAIR_PEERS_MAX;
}

ADMIN_COROUTINE(pair_invite)
{
    struct pair_record record = {.advertised = slice_str(arg(c, "advertise"))};
    struct identity_token token;
    struct buf text = {0};
    Merlion__Command command;
    struct store_view *v = pairing_prepare(c, &record.peer) ? admin_view(c) : NULL;
    if (!v)
        return;
    struct replication *replication = c->host->services->replication;
    struct slice addresses = pair_own_addresses(admin_arena(c), v, record.advertised, sizeof token.addresses - 1);
    snprintf(token.addresses, sizeof token.addresses, "%s", arena_str(admin_arena(c), addresses));
    identity_secret_make(token.secret);
    record.sealed = pair_secret_seal(admin_arena(c), replication, token.secret);
    if (!invitation_put(admin_arena(c), v, &record, replication_clock_ms(replication), &command)) {
        admin_fail(c, ERR_TOOBIG, "withdraw one with: mailctl pair revoke NAME", "too many invitations are open");
    } else if (admin_commit(c, &command, "name", NULL)) {
        identity_token_write(&token, &text);
        json_object_set_new(admin_result(c), "token", admin_text(buf_slice(&text)));
        json_object_set_new(admin_result(c), "expires_ms", json_integer(record.expires_ms));
        admin_done(c);
    }
    buf_wipe(&text);
    mem_wipe(&token, sizeof token);
}

static void accept_run(struct frame *job, void *step)
{
    struct step *s = step;
    s->status = pair_accept(job, &s->token, slice_str(arg(s->call, "advertise")), &s->peer, &s->why);
    admin_wake(s->call);
}

/* A join token gets the other cluster's refusal, like any other wrong token. */
static const char *without_cluster_name(const char *token)
{
    const char *comma = strchr(token, ',');
    return comma && slice_istarts(slice_str(token), SLICE_LITERAL(JOIN_TOKEN_NAME_PREFIX)) ? comma + 1 : token;
}

ADMIN_COROUTINE(pair_accept_token)
{
    struct step s = {.call = c};
    if (!pairing_prepare(c, &s.peer))
        return;
    if (identity_token_read(without_cluster_name(arg(c, "token")), &s.token, NULL) != 0 ||
        !pair_addresses_valid(slice_str(s.token.addresses))) {
        admin_fail(c, ERR_INVALID, "get one on the other cluster with: mailctl pair invite NAME",
                   "not a pairing token");
        return;
    }
    pair_job_start(c->host->services, accept_run, &s);
    admin_wait(c);
    mem_wipe(&s.token, sizeof s.token);
    if (s.status)
        admin_fail(c, s.status,
                   s.status == ERR_DENIED ? "get a new one on the other cluster with: mailctl pair invite NAME" : NULL,
                   "cannot pair: %s", s.why.text);
    else
        admin_ok(c,
                 json_pack("{s:s, s:o}", "name", s.peer.name, "cluster", json_sprintf("%016" PRIx64, s.peer.cluster)));
}

static void describe_run(struct frame *job, void *step)
{
    struct step *s = step;
    s->open_n++;
    pair_describe(job, s->peer.cluster, s->row);
    s->open_n--;
    admin_wake(s->call);
}

static void invitations_list(struct admin_call *c, struct store_view *v)
{
    struct pair_record open[PAIR_PEERS_MAX];
    json_t *rows = json_array();
    for (unsigned i = 0, n = pair_records(v, PAIR_INVITATION_PREFIX, open); i < n; i++) {
        if (open[i].expires_ms <= admin_now_ms(c))
            continue;
        json_array_append_new(
            rows, json_pack("{s:s, s:I}", "name", open[i].peer.name, "expires_ms", (json_int_t)open[i].expires_ms));
        admin_note(admin_result(c), json_sprintf("%s is invited, and has not used its token yet", open[i].peer.name));
    }
    json_object_set_new(admin_result(c), "invitations", rows);
}

static void unfollowed_note(struct admin_call *c, struct slice names, const char *peer, const char *advice)
{
    if (names.n > 0)
        admin_note(admin_result(c),
                   json_sprintf("%s has not changed its references to these removed or renamed addresses: %.*s. %s",
                                peer, (int)names.n, names.p, advice));
}

ADMIN_COROUTINE(pair_list)
{
    struct pair_record records[PAIR_PEERS_MAX];
    struct step s = {.call = c};
    struct store_view *v = admin_view(c);
    if (!v)
        return;
    json_t *rows = json_array();
    json_object_set_new(admin_result(c), "clusters", rows);
    invitations_list(c, v);
    for (unsigned i = 0, n = pair_records(v, PAIR_PEER_PREFIX, records); i < n; i++) {
        s.peer = records[i].peer;
        s.row = json_pack("{s:s, s:o, s:o}", "name", s.peer.name, "cluster",
                          json_sprintf("%016" PRIx64, s.peer.cluster), "addresses", admin_text(records[i].addresses));
        json_array_append_new(rows, s.row);
        unfollowed_note(c, address_changes_pending(v, admin_arena(c), s.peer.cluster), s.peer.name,
                        "It does so once it is reachable");
        pair_job_start(c->host->services, describe_run, &s);
    }
    while (s.open_n > 0)
        admin_wait(c);
    admin_done(c);
}

static bool move_find(void *step, struct slice domain, const struct ownership *o)
{
    struct step *s = step;
    if (o->peer == s->peer.cluster && o->state >= OWNERSHIP_LEAVING && o->state <= OWNERSHIP_SWITCHED)
        s->status = err_set(&s->why, ERR_BUSY, "%.*s is being moved %s %s", (int)domain.n, domain.p,
                            o->state == OWNERSHIP_INCOMING ? "from" : "to", s->peer.name);
    return s->status == 0;
}

/* Routes that a failure leaves behind are void without the pairing. */
static void prune_run(struct frame *job, void *step)
{
    struct step *s = step;
    if (s->peer.cluster)
        pair_routes_prune(job, s->peer.cluster, NULL, NULL);
    admin_wake(s->call);
}

/* Removes the pairing and the invitation of that name. False: there is neither. */
static bool revocation_plan(struct step *s, struct store_view *v, Merlion__Command *command_r)
{
    struct arena *a = admin_arena(s->call);
    Merlion__AttributesSet *set = attributes_command(a, command_r);
    struct pair_record record;
    struct pair_peer invited = {0};
    if (pair_peer_find(v, arg(s->call, "name"), &s->peer) == 0 && pair_record_get(v, &s->peer, &record)) {
        pair_record_remove(a, set, &record);
        set->changes[0]->has_expected = false; /* the peer must not prevent this by changing its addresses */
        store_ownership_each(v, (struct slice){0}, move_find, s);
    }
    snprintf(invited.name, sizeof invited.name, "%s", s->peer.cluster ? s->peer.name : arg(s->call, "name"));
    if (pair_record_get(v, &invited, &record))
        pair_record_remove(a, set, &record);
    return set->n_changes > 0;
}

ADMIN_COROUTINE(pair_revoke)
{
    struct step s = {.call = c};
    Merlion__Command command;
    struct store_view *v = admin_view(c);
    if (!v)
        return;
    const bool exists = revocation_plan(&s, v, &command);
    const struct slice unfollowed = address_changes_pending(v, admin_arena(c), s.peer.cluster);
    if (!exists) {
        admin_fail(c, ERR_NOTFOUND, "see: mailctl pair list", "no such paired or invited cluster: %s", arg(c, "name"));
    } else if (s.status && !admin_arg_bool(&c->request, "force")) {
        admin_fail(c, s.status, "let the move finish or cancel it; if that cluster is lost or compromised, add --force",
                   "%s", s.why.text);
    } else if (admin_commit(c, &command, "name", "run the command again")) {
        if (s.status)
            admin_note(admin_result(c), json_sprintf("%s: that move cannot finish without the pairing", s.why.text));
        unfollowed_note(c, unfollowed, s.peer.name,
                        "Remove its aliases and forwards to them there, or their next owners get that mail");
        pair_job_start(c->host->services, prune_run, &s);
        admin_wait(c);
        admin_done(c);
    }
}

/* ---- declarations (node/admin/operation.h) ---- */
// clang-format off

#define PAIR_NAME_ARG {"name", ADMIN_STRING, REQUIRED, .help = "what this cluster calls the other one"}
#define PAIR_ADVERTISE_ARG \
    {"advertise", ADMIN_STRING, \
     .help = "where the other cluster reaches this one's peer port, as HOST:PORT[,HOST:PORT…] (default: the members' addresses)"}

ADMIN_OPERATION(pair_invite, 141, pair_invite,
    .name = "pair invite",
    .summary = "Invite another cluster to pair, and print its token",
    .about = "Paired clusters can move domains to each other, and proxy logins and mail for each other's domains. The token "
             "can be used once and expires after a day. Pairing again under the same names replaces the key and the addresses.",
    .manual = "guide/paired-clusters.md",
    .examples = "mailctl pair invite west\n",
    .args = {PAIR_NAME_ARG, PAIR_ADVERTISE_ARG},
    .columns = {{"name", "CLUSTER", ADMIN_TEXT}, {"token", "TOKEN", ADMIN_TEXT}},
    .destroys = NOTHING,
    .done = "Next, on a node of %s, with a name for this cluster: mailctl pair accept NAME\n",
    .route = {"POST", "/pair-invitations", "{name, token, expires_ms:int}"},
    .access = {.flags = RULE_SENSITIVE})

ADMIN_OPERATION(pair_accept, 142, pair_accept_token,
    .name = "pair accept",
    .audit = AUDIT_FIRST,
    .summary = "Pair with the cluster that made a token",
    .about = "It prompts for the token of `mailctl pair invite`, or reads it from standard input. It is refused if both "
             "clusters have the same domain; the token then stays valid.",
    .manual = "guide/paired-clusters.md",
    .examples = "mailctl pair accept east\n",
    .args = {PAIR_NAME_ARG, {"token", ADMIN_TOKEN, REQUIRED, .help = "prompted for, or read from standard input"},
             PAIR_ADVERTISE_ARG},
    .destroys = NOTHING,
    .done = "Paired with %s. Check the link on both clusters: mailctl pair list\n"
            "Unless their backups run on a schedule, back up both now, so that a restore knows of the pairing.\n",
    .route = {"POST", "/pairs", "{name, cluster}"},
    .access = {.flags = RULE_SENSITIVE})

ADMIN_OPERATION(pair_list, 143, pair_list,
    .name = "pair list",
    .barrier = BARRIER_IF_POSSIBLE,
    .looks = true,
    .summary = "List the paired clusters with their domains, size and health",
    .about = "The health is `ok`, `unreachable`, or `degraded` if `mailctl status` shows problems there. The first 100 "
             "domains of each cluster are named.",
    .manual = "guide/paired-clusters.md",
    .examples = "mailctl pair list\n",
    .rows = "clusters",
    .columns = {{"name", "CLUSTER", ADMIN_TEXT}, {"health", "HEALTH", ADMIN_TEXT}, {"nodes", "NODES", ADMIN_NUMBER},
                {"users", "USERS", ADMIN_NUMBER}, {"messages", "MESSAGES", ADMIN_NUMBER}, {"bytes", "SIZE", ADMIN_BYTES},
                {"metadata_bytes", "METADATA", ADMIN_BYTES}, {"domain_count", "DOMAINS", ADMIN_NUMBER},
                {"domains", "NAMES", ADMIN_JOINED}, {"error", "ERROR", ADMIN_TEXT}},
    .route = {"GET", "/pairs",
              "{clusters:[{name, cluster, addresses, health, error:string|null, nodes:int|null, problems:int|null, "
              "users:int|null, messages:int|null, bytes:int|null, metadata_bytes:int|null, domain_count:int, "
              "domains:[string]}], invitations:[{name, expires_ms:int}]}"},
    .access = {.roles = AUDITOR})

ADMIN_OPERATION(pair_revoke, 144, pair_revoke,
    .name = "pair revoke",
    .barrier = BARRIER_REQUIRED,
    .zones = ZONE_NEED_ONE,
    .summary = "End a pairing, or withdraw an invitation",
    .about = "All connections between the clusters end at once, and neither serves the other's domains any longer. Run it on "
             "the other cluster too, which otherwise reports this one as unreachable.",
    .manual = "guide/paired-clusters.md",
    .examples = "mailctl pair revoke west\n",
    .args = {PAIR_NAME_ARG, {"force", ADMIN_BOOL, .help = "even while a domain is being moved between the two"}},
    .destroys = NOTHING,
    .confirm = "End the pairing with %s? Its users can no longer log in or get mail through this cluster.",
    .done = "Revoked %s.\n",
    .route = {"DELETE", "/pairs/{name}", "{name}"},
    .access = {.flags = RULE_SENSITIVE})
