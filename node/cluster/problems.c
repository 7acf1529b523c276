#include "node/cluster/problems.h"

#include "node/directory/journal.h"
#include "store/queue.h"

#include <ctype.h>
#include <stdio.h>

enum { RENEWAL_MS = 60 * 1000 /* takes some seconds */ };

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

static void member_problems(const struct member_status *m, problem_each *each, void *arg)
{
    struct slice rest = slice_str(m->problems);
    if (is_trouble(m))
        each(arg, m->name, slice_str(m->state));
    if (m->lost)
        each(arg, m->name, SLICE_LITERAL("mail is lost: no node that answers has its text"));
    while (rest.n) {
        size_t n = find(rest, "; ");
        each(arg, m->name, slice_first(rest, n));
        rest = slice_from(rest, n + 2);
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
        each(arg, "cluster", SLICE_LITERAL("if one of its two voters is lost, mail stands still: add a third node"));
    for (unsigned i = 0; i < s->n; i++) {
        const char *zone = s->members[i].zone;
        unsigned here = voters_in(s, zone);
        if (zone[0] && is_first_of_zone(s, i) && here < voters && voters - here < voters / 2 + 1)
            each(arg, zone,
                 SLICE_LITERAL("if this zone is lost, so is the majority, and mail stands still: have nodes in three "
                               "zones"));
    }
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
        buf_append_str(&text, "): some refuse mail that others accept. Set the same value in each maild.conf, and "
                              "restart the nodes that change");
        if (differ)
            each(arg, "cluster", buf_slice(&text));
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
            each(
                arg, m->name,
                SLICE_LITERAL("it has not renewed its certificate yet, so the old one is still good: bring it back or, "
                              "if its disk is in the wrong hands, use member remove --compromised"));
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
        each(arg, "journal.to",
             required
                 ? SLICE_LITERAL("nobody can take copies of mail, so mail that is to be copied waits: is its "
                                 "mailbox full, or gone?")
                 : SLICE_LITERAL("nobody can take copies of mail, so there are none: is its mailbox full, or gone?"));
}

static void space(struct services *services, problem_each *each, void *arg)
{
    struct replication_now now;
    replication_now(services->replication, &now);
    if (now.others_full)
        each(arg, "cluster",
             SLICE_LITERAL(
                 "no node takes new mail, as too few have room on their disks: make room; reading and deleting "
                 "go on"));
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
                     "copies of mail do not reach their archive, %llu wait: mailctl queue list shows what it answers; "
                     "they are tried again by themselves, or at once with mailctl queue flush",
                     (unsigned long long)t.late);
    if (t.late)
        each(arg, "journal.to", slice_make(text, (size_t)n));
    n = snprintf(
        text, sizeof text,
        "failed mail cannot be bounced, %llu deliveries stay queued: set a local mailbox with mailctl settings "
        "set postmaster ADDRESS, then run mailctl queue flush",
        (unsigned long long)t.unreported);
    if (t.unreported)
        each(arg, "postmaster", slice_make(text, (size_t)n));
}

void problems_find(const struct replication_status *s, struct services *services, problem_each *each, void *arg)
{
    for (unsigned i = 0; i < s->n; i++)
        if (s->members[i].name[0]) /* else it was removed a moment ago */
            member_problems(&s->members[i], each, arg);
    space(services, each, arg);
    unrenewed(s, services, each, arg);
    places_judge(s, each, arg);
    problems_find_limits(s, each, arg);
    journal(services, each, arg);
    queue_stuck(services, each, arg);
}

/* ---- what to do ---- */

/* By how it begins. says: behind the node's name; NULL: its own words, of which those behind the colon are the advice. */
static const struct remedy {
    const char *begins, *says, *advice, *command;
    bool grave;
} remedies[] = {
    {"unreachable", "does not answer",
     "The others go on without it. Start it; it catches up by itself. If the machine is lost, let a new one "
     "take its place with `mailctl member replace`.",
     "systemctl start maild", false},
    {"no-answer", "is connected, and does not answer", "It stands still, or is very busy. Its log may say why.",
     "journalctl -u maild -n 50", false},
    {"disk-full", "has no room left on its disk",
     "It takes no new mail; reading and deleting go on. Make the file system larger, or remove what does not belong "
     "there, until more than `disk_reserve_mb` is free.",
     "df -h /var/lib/merlion", true},
    {"no node takes new mail", NULL, NULL, "mailctl status", true},
    {"state-full", "has as much metadata as it may",
     "It takes no new mail until an eighth of that is free again. Raise `state_max_mb` in its maild.conf and restart "
     "it, or lower the setting `deleted.days` to purge deleted mail.",
     "systemctl restart maild", true},
    {"memory-full", "has no memory left for new mail",
     "See what else runs there, or raise `memory_mb` in its maild.conf, and restart it.", "free -h", true},
    {"mail is lost", "misses mail that no node has",
     "Bring back the nodes that are away. If that is not possible, bring the messages back from a backup.",
     "mailctl restore --help", true},
    {"there is only one copy", NULL, NULL, "mailctl member add --help", true},
    {"nobody can take copies of mail", NULL, NULL, "mailctl settings get journal.to", true},
    {"copies of mail do not reach", NULL,
     "None is lost: each is tried again until the archive takes it. See what it answers, and mend that.",
     "mailctl queue list --sender '<>'", true},
    {"failed mail cannot be bounced", NULL, NULL, "mailctl queue list", false},
    {"REPLICAS DIFFER", "finds mailboxes that differ between nodes",
     "This must not be. Keep all nodes and their disks as they are, and report what this says.", "mailctl verify",
     true},
    {"the others do not let it in, as", "is not let in by the others",
     "They went over to a newer format: install the version that they have, and restart it.", "apt install ./*.deb",
     false},
    {"the others do not let it in", "is not let in by the others",
     "It was removed, or has an old copy of its disk. Make it ready to join anew, with a new token.",
     "systemctl stop maild && maild reset --yes", false},
    {"the spam filter does not answer", NULL,
     "Mail goes on without it, or waits if `mailctl settings get filter.on_failure` says so. Start it there.",
     "systemctl restart rspamd", false},
    {"a milter does not answer", NULL,
     "Mail goes on without it, or waits if `mailctl settings get filter.on_failure` says so. The log names it.",
     "journalctl -u maild -g 'filter does not answer'", false},
    {"the spam filter's controller", NULL,
     "What users move into Junk waits to be learnt. Is it where maild.conf says, and running?",
     "systemctl restart rspamd", false},
    {"mail waits, as no more", "has more mail to send than it may",
     "A limit of yours holds it back: that of an address that warms up (`queue.warmup`), or a route's `rate=`.",
     "mailctl settings list", false},
    {"users who may send", "knows of users who may send no mail",
     "An operator decided so, or their mail was spam: postmaster got a letter about each, with what to do.",
     "mailctl user list", false},
    {"its clock is", NULL, NULL, "timedatectl set-ntp true", false},
    {"the certificate that clients see is the node's own", NULL,
     "Mail programs warn their users, or refuse. Let the cluster get some for the names that clients use: "
     "`mailctl settings set certificates \"mail.example.org terms=agreed\"`.",
     "mailctl certificate list", false},
    {"the certificate that clients see", NULL,
     "Mail programs warn their users when it has ended. "
     "Put a new one where `[tls]` in its maild.conf says, and reload maild.",
     "systemctl reload maild", false},
    {"no new certificate for", NULL, "The authority does not answer, does not reach port 80 of that name, or refuses.",
     "mailctl certificate list", false},
    {"a block list does not answer", NULL,
     "It is not asked for a while, and spam gets through. Most lists refuse public resolvers: run one on the node "
     "(`[queue] resolvers` in maild.conf). The log has its name, and what it says.",
     "journalctl -u maild -g 'block list'", false},
    {"it cannot connect to the port after", "reaches another node, but not its second port",
     "Texts of messages go there. Open the port behind the nodes' own in the firewall; `mailctl status` names it.",
     "mailctl status", false}, /* no addresses: the page is for more people than mailctl */
    {"it cannot connect", "is reached by another node, and cannot reach it",
     "Is its address right, and open? `mailctl status` names it.", "mailctl status", false},
};

static const struct remedy *remedy_of(struct slice what)
{
    static const struct remedy none = {0};
    for (size_t i = 0; i < sizeof remedies / sizeof remedies[0]; i++)
        if (slice_istarts(what, slice_str(remedies[i].begins)))
            return &remedies[i];
    return &none;
}

/* "its clock is 75 s ahead: set it, and …" */
static void own_words(const char *node, struct slice what, struct problem_advice *a)
{
    size_t colon = find(what, ": ");
    struct slice rest = slice_from(what, colon + 2);
    snprintf(a->title, sizeof a->title, "%s: %.*s", node, (int)colon, (const char *)what.p);
    snprintf(a->advice, sizeof a->advice, "%.*s", (int)rest.n, rest.n ? (const char *)rest.p : "");
    a->advice[0] = (char)toupper((unsigned char)a->advice[0]);
}

/* Each node that comes back may be the one that makes a majority. */
static const struct remedy missed = {"unreachable", "does not answer",
                                     "Start it, and mail goes on as soon as a majority of the nodes runs. If too many "
                                     "are lost for ever, one that is left can become the cluster: `maild recover`.",
                                     "systemctl start maild", true};

bool problem_explain(const char *node, struct slice what, bool led, struct problem_advice *a_r)
{
    const struct remedy *r = remedy_of(what);
    if (!led && r->begins && strcmp(r->begins, missed.begins) == 0)
        r = &missed;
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
    return !slice_eq(what, SLICE_LITERAL("refused")) && !slice_eq(what, SLICE_LITERAL("no-leader"));
}
