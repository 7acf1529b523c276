/* Shows which paired cluster owns a domain, and lets the operator settle what the clusters cannot. Main loop. */
#include "node/admin/steps.h"
#include "node/core/backup/age.h"
#include "node/pairing/ownership/peer.h"
#include "node/pairing/ownership/survey.h"

static struct slice domain_of(const struct admin_call *c, char text[ADMIN_ADDRESS_MAX])
{
    return admin_lower(arg(c, "domain"), text);
}

static void domain_owner(struct admin_call *c)
{
    char text[ADMIN_ADDRESS_MAX];
    struct store_view *v = admin_view(c);
    if (!v)
        return;
    const struct ownership o = store_ownership(v, domain_of(c, text));
    const struct pair_route route = pair_route_find(v, slice_str(text));
    if (o.state == OWNERSHIP_ABSENT && route.place != PAIR_REMOTE) {
        admin_fail(c, ERR_NOTFOUND, "see: mailctl domain list", "no such domain: %s", text);
        return;
    }
    const struct pair_peer owner = ownership_cluster(v, route.place == PAIR_REMOTE ? route.cluster : o.peer);
    const bool expires = o.state == OWNERSHIP_RETAINED && !ownership_may_have_diverged(&o);
    admin_ok(c, json_pack("{s:s, s:s, s:s, s:I, s:b, s:o}", "domain", text, "state", ownership_state_name(o.state),
                          "cluster", ownership_is_owner(&o) ? "" : owner.name, "epoch", (json_int_t)o.epoch, "writable",
                          ownership_is_owner(&o) && ownership_is_writable(&o), "purge_ms",
                          expires ? json_integer((json_int_t)ownership_purge_ms(v, &o)) : json_null()));
}

static void change_propose(struct admin_call *c, const struct ownership_change *change)
{
    char text[ADMIN_ADDRESS_MAX];
    admin_command command = MERLION__COMMAND__INIT;
    ownership_command(admin_arena(c), &command, domain_of(c, text), change);
    admin_propose(c, &command, "domain", "see: mailctl status");
}

/* What an operation on one domain decides from. */
struct decision {
    struct store_view *view;
    struct slice domain;
    struct ownership_review review;
    bool is_forced, ignores_hold;
    struct ownership_change change;
    struct err_detail why;
};

static int refuse_for(struct decision *d, int code, uint64_t cluster, const char *reason)
{
    const struct pair_peer peer = ownership_cluster(d->view, cluster);
    return err_set(&d->why, code, "cluster %s %s", peer.name, reason);
}

static int claim_decide(struct decision *d)
{
    const struct ownership_review *r = &d->review;
    const struct ownership_answer *holder = ownership_claim(r, &d->change);
    if (holder)
        return refuse_for(d, ERR_CONFLICT, holder->cluster, "has the domain, or is receiving it");
    if (d->is_forced || !ownership_is_elsewhere(&r->local))
        return 0;
    for (size_t i = 0; i < r->answer_count; i++)
        if (!r->answers[i].is_known)
            return refuse_for(d, ERR_CONFLICT, r->answers[i].cluster,
                              "does not answer: add --force if it is permanently gone");
    return pair_peer_get(d->view, r->local.peer, &(struct pair_peer){0}) == 0
               ? 0
               : refuse_for(d, ERR_CONFLICT, r->local.peer, "is not paired: add --force if it is permanently gone");
}

static int release_decide(struct decision *d)
{
    if (ownership_review(&d->review, &d->change) != OWNERSHIP_DOUBLED)
        return err_set(&d->why, ERR_CONFLICT, "the domain is not served by both this cluster and a paired one");
    d->change.action = OWNERSHIP_YIELD;
    return 0;
}

static bool hold_find(void *found, const struct store_account *a)
{
    *(bool *)found = a->held;
    return !a->held;
}

static bool copy_has_hold(struct decision *d)
{
    bool found = false;
    store_view_show_copies(d->view);
    store_account_each(d->view, d->domain, SLICE_LITERAL(""), hold_find, &found);
    return found;
}

static int purge_decide(struct decision *d)
{
    const struct ownership *local = &d->review.local;
    d->review.is_expired = true;
    const enum ownership_verdict verdict = ownership_review(&d->review, &d->change);
    const bool is_safe = verdict == OWNERSHIP_CHANGE && d->change.action == OWNERSHIP_PURGE;
    d->change.action = OWNERSHIP_PURGE;
    if (is_safe || local->state != OWNERSHIP_RETAINED)
        return 0;
    if (!d->ignores_hold && (d->is_forced || ownership_may_have_diverged(local)) && copy_has_hold(d))
        return refuse_for(
            d, ERR_CONFLICT, local->peer,
            "may lack mail that is on legal hold in this copy: keep a backup of it, and add --force --ignore-hold");
    if (d->is_forced)
        return 0;
    if (verdict == OWNERSHIP_KEPT && ownership_may_have_diverged(local))
        return refuse_for(
            d, ERR_CONFLICT, local->peer,
            "may lack mail that this copy has: merge it there with mailctl backup restore --retained-domain. "
            "Then, or to discard that mail, add --force");
    return refuse_for(d, ERR_CONFLICT, local->peer,
                      "does not confirm that it has the domain: this may be the last copy");
}

struct order {
    struct admin_call *call;
    int (*decide)(struct decision *d);
};

static void decision_run(struct frame *job, void *arg)
{
    const struct order order = *(struct order *)arg;
    struct admin_call *c = order.call;
    char text[ADMIN_ADDRESS_MAX];
    struct ownership_answer answers[PAIR_PEERS_MAX];
    struct decision d = {.domain = domain_of(c, text),
                         .is_forced = admin_arg_bool(&c->request, "force"),
                         .ignores_hold = admin_arg_bool(&c->request, "ignore_hold")};
    int rc = ownership_ask(job, d.domain, answers, &d.review);
    if (rc)
        admin_fail(c, rc, "see: mailctl status", "cannot read the domain's ownership: %s", err_text(rc));
    if (rc || !(d.view = admin_view(c)))
        return;
    rc = order.decide(&d);
    const struct pair_peer owner = ownership_cluster(d.view, d.review.local.peer);
    const bool needs_backup = d.change.action == OWNERSHIP_PURGE && backup_is_in_use(d.view);
    store_view_close(&c->view); /* this job may wait, and is no turn of the call */
    struct ownership *local = &d.review.local;
    if (rc == 0 && ownership_transition(local, &d.change))
        rc = err_set(&d.why, ERR_CONFLICT, "not possible while the state of %s is \"%s\"", text,
                     local->is_unconfirmed ? "unconfirmed" : ownership_state_name(local->state));
    const int backup = rc == 0 && needs_backup ? ownership_peer_backup_check(job, owner.cluster, d.domain) : 0;
    if (backup == ERR_CANCELED)
        rc = err_set(&d.why, ERR_UNAVAILABLE, "the node is stopping");
    else if (backup)
        admin_note(admin_result(c),
                   json_sprintf("WARNING: cluster %s confirms no backup of %s, and this cluster's next "
                                "backups will lack it. Back up %s now.",
                                owner.name, text, owner.name));
    if (rc)
        admin_fail(c, rc, "see: mailctl domain owner DOMAIN", "%s", d.why.text);
    else
        change_propose(c, &d.change);
}

#define DECISION(name, decide)                                                                                         \
    static void name(struct admin_call *c)                                                                             \
    {                                                                                                                  \
        if (admin_needs_member(c))                                                                                     \
            pair_job_start(c->host->services, decision_run, &(struct order){c, decide});                               \
    }
DECISION(domain_claim, claim_decide)
DECISION(domain_release, release_decide)
DECISION(domain_purge, purge_decide)

static void confirmation_run(struct frame *job, void *c)
{
    struct ownership_survey survey;
    int rc = ownership_survey(job, true, &survey);
    if (rc)
        admin_fail(c, rc, "see: mailctl status", "cannot review the domains: %s", err_text(rc));
    else if (!survey.unconfirmed)
        admin_done(c);
    else if (!survey.is_agreed)
        admin_fail(c, ERR_BUSY, "try again shortly", "a paired cluster that answers has not yet agreed on all domains");
    else
        change_propose(c, &(struct ownership_change){.action = OWNERSHIP_CONFIRM, .version = survey.unconfirmed});
}

static void pair_confirm(struct admin_call *c)
{
    if (admin_needs_member(c))
        pair_job_start(c->host->services, confirmation_run, c);
}

/* ---- declarations (node/admin/operation.h) ---- */
// clang-format off

#define MANUAL "guide/paired-clusters.md"
#define DOMAIN_ARGUMENT {"domain", ADMIN_STRING, REQUIRED, .idn = true, .help = "the domain's name"}

ADMIN_OPERATION(domain_owner, 355, domain_owner,
    .name = "domain owner",
    .barrier = BARRIER_REQUIRED,
    .looks = true,
    .summary = "Show which paired cluster owns a domain",
    .about = "STATE is that of this cluster's copy. CLUSTER is the owner, and is empty if that is this cluster.",
    .manual = MANUAL,
    .examples = "mailctl domain owner example.org\n",
    .args = {DOMAIN_ARGUMENT},
    .columns = {{"domain", "DOMAIN", ADMIN_TEXT}, {"state", "STATE", ADMIN_TEXT}, {"cluster", "CLUSTER", ADMIN_TEXT},
                {"epoch", "EPOCH", ADMIN_NUMBER}, {"purge_ms", "PURGE", ADMIN_MOMENT}},
    .route = {"GET", "/domains/{domain}/owner", "{domain, state, cluster, epoch:int, writable:bool, purge_ms:int|null}"},
    .access = {.roles = AUDITOR, .free = "domain"})

ADMIN_OPERATION(domain_purge, 355, domain_purge,
    .name = "domain purge",
    .summary = "Delete the retained copy of a domain that has moved",
    .about = "Without this command, the copy is deleted after the retention period (deleted.days). If this cluster has backups, "
             "that waits for a backup at the owner, while this command only warns. A copy that may "
             "have mail which the owner lacks, as after `mailctl domain release` or a restore, is deleted only with --force.",
    .manual = MANUAL,
    .examples = "mailctl domain purge example.org\n",
    .args = {DOMAIN_ARGUMENT, {"force", ADMIN_BOOL, .help = "even if this may be the last copy of the domain, or of some of its mail"},
             {"ignore_hold", ADMIN_BOOL, .help = "with --force: even if users of the copy are on legal hold"}},
    .destroys = "this cluster's copy of the domain's mail",
    .confirm = "Delete this cluster's copy of the domain?",
    .done = "The copy is being deleted.\n",
    .access = {.flags = RULE_LOCAL})

ADMIN_OPERATION(domain_claim, 355, domain_claim,
    .name = "domain claim",
    .summary = "Take back a domain that its owner has lost",
    .about = "Serves the retained copy again. It lacks all changes since the move, so its mailboxes get new UIDVALIDITY "
             "values, and clients download them again. If the copy has been purged, this only frees the name for "
             "`mailctl domain add`.",
    .manual = MANUAL,
    .examples = "mailctl domain claim example.org\n",
    .args = {DOMAIN_ARGUMENT, {"force", ADMIN_BOOL, .help = "treat clusters that cannot be asked as permanently gone"}},
    .destroys = NOTHING,
    .confirm = "Serve the domain from this cluster, without the changes since its move?",
    .done = "This cluster owns the domain.\n",
    .access = {.flags = RULE_LOCAL})

ADMIN_OPERATION(domain_release, 355, domain_release,
    .name = "domain release",
    .summary = "Stop serving a domain that a paired cluster serves too",
    .about = "This cluster's copy is hidden, and kept until `mailctl domain purge --force`. To merge its mail into the "
             "other, back up this cluster afterwards, and run `mailctl backup restore --retained-domain` there.",
    .manual = MANUAL,
    .examples = "mailctl domain release example.org\n",
    .args = {DOMAIN_ARGUMENT},
    .destroys = NOTHING,
    .confirm = "Give up this cluster's copy of the domain?",
    .done = "This cluster no longer serves the domain, and keeps its copy. The owner lacks the mail that arrived here:\n"
            "back up this cluster now, and run mailctl backup restore with --retained-domain at the owner.\n",
    .access = {.flags = RULE_LOCAL})

ADMIN_OPERATION(pair_confirm, 145, pair_confirm,
    .name = "pair confirm",
    .summary = "Accept writes after a restore although a paired cluster is gone",
    .about = "A restored or recovered cluster accepts no writes until all paired clusters have confirmed its domains. This "
             "command asks only those that answer. If another one still runs and has received a domain since the backup, "
             "both clusters will accept mail for it.",
    .manual = MANUAL,
    .examples = "mailctl pair confirm\n",
    .destroys = NOTHING,
    .confirm = "Are the clusters that cannot be asked permanently gone?",
    .done = "The domains are confirmed.\n",
    .access = {.flags = RULE_LOCAL})
