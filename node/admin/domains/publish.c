/* What a domain publishes in DNS, and whether it does. */
#include "node/admin/domains/publish.h"
#include "node/admin/domains/dmarc_advice.h"
#include "node/admin/steps.h"
#include "node/transport/domain/check.h"
#include "node/transport/domain/topology.h"
#include "node/frontend/tls/tls.h"

enum { WAIT_MS = 2000 };

/* Or the call fails. */
static bool records_open(struct admin_call *c, struct domain_records *r)
{
    int rc = domain_records_open(r, c->host->services, arg(c, "name"), &c->status);
    if (rc == ERR_NOTFOUND)
        admin_fail(c, rc, "see: mailctl domain list", "no such domain: %s", arg(c, "name"));
    else if (rc)
        admin_fail(c, rc, NULL, "cannot read the metadata store: %s", err_text(rc));
    return rc == 0;
}

static json_t *record_text(const struct domain_record *r)
{
    AUTO_BUF line = {};
    domain_record_write(r, &line);
    return admin_text(buf_slice(&line));
}

/* ---- each node may show other certificates ----
 *
 * QUESTION_CHAINS: the name that mail programs connect to. Answer, as in domain_shown: u8 lasts, u32 octets of own, own, clients. */

void admin_chains_answer(struct tls *t, const char *hostname, struct asked *a)
{
    AUTO_BUF own = {}, answer = {};
    char clients[256] = "";
    memcpy(clients, a->bytes, a->n < sizeof clients ? a->n : 0);
    buf_put_u8(&answer, tls_chain_write(t, hostname, &own));
    buf_put_u32(&answer, (uint32_t)buf_len(&own));
    buf_append_slice(&answer, buf_slice(&own));
    if (clients[0])
        tls_chain_write(t, clients, &answer);
    asked_answer(&a, buf_slice(&answer));
}

struct domain_shown admin_chains_read(const struct question *q, uint64_t node)
{
    for (unsigned i = 0; i < q->answer_n; i++) {
        struct reader in = {.in = buf_slice(&q->answers[i].bytes)};
        bool lasts = read_u8(&in);
        uint32_t n = read_u32(&in);
        if (q->answers[i].node == node && !in.failed)
            return (struct domain_shown){NULL, slice_first(in.in, n), slice_from(in.in, n), lasts};
    }
    return (struct domain_shown){0};
}

static void tlsa_add(const struct replication_status *s, const struct question *chains, struct domain_records *r)
{
    struct domain_shown shown[REPLICATION_MEMBERS_MAX];
    unsigned n = 0;
    for (unsigned i = 0; i < s->n; i++)
        if (s->members[i].hostname[0] && s->members[i].role >= 0) {
            shown[n] = admin_chains_read(chains, s->members[i].id);
            shown[n++].node = &s->members[i];
        }
    if (n)
        domain_records_tlsa_add(r, shown, n);
}

struct topology_job {
    struct domain_records *records;
    const struct replication_status *status;
    const struct question *answers;
};

static bool topology_piece(void *arg, struct store_view *v)
{
    const struct topology_job *job = arg;
    domain_topology_add(job->records, v, job->status, job->answers);
    return false;
}

/* A step (node/admin/steps.h). The caller closes the records. */
static bool records_get(struct admin_call *c, struct domain_records *r)
{
    struct question q = {.kind = QUESTION_TOPOLOGY, .wait_ms = WAIT_MS};
    /* Host names come from the members. */
    if (!admin_status_wait(c, 1000) || !admin_needs_member(c) || !records_open(c, r))
        return false;
    for (unsigned i = 0; i < c->status.n; i++)
        if (!c->status.members[i].hostname[0] && !c->status.members[i].self)
            q.without[q.without_n++] = c->status.members[i].id;
    (void)admin_ask(c, &q);
    const bool is_read =
        admin_pieces(c, c->host->services->compute, 0, topology_piece, &(struct topology_job){r, &c->status, &q});
    question_close(&q);
    if (!is_read) {
        domain_records_close(r);
        return false;
    }
    q.kind = QUESTION_CHAINS;
    if (r->clients)
        buf_append_str(&q.ask, r->clients);
    (void)admin_ask(c, &q);
    tlsa_add(&c->status, &q, r);
    question_close(&q);
    return true;
}

/* ---- domain dns ---- */

ADMIN_COROUTINE(domain_dns)
{
    struct domain_records r;
    if (!records_get(c, &r))
        return;
    json_t *rows = json_array();
    for (unsigned i = 0; i < r.n; i++)
        if (!r.list[i].unasked)
            json_array_append_new(rows, json_pack("{s:o}", "record", record_text(&r.list[i])));
    domain_records_close(&r);
    admin_ok(c, json_pack("{s:o}", "records", rows));
}

/* ---- domain check ---- */

static bool is_to_write(const struct domain_finding *f)
{
    return f->write && (f->state == FINDING_MISSING || f->state == FINDING_WRONG);
}

static json_t *finding_row(const struct domain_finding *f)
{
    json_t *row = json_pack("{s:s, s:s?, s:s, s:s}", "state", finding_state_names[f->state], "code", f->code, "type",
                            f->type, "name", f->name);
    json_object_set_new(row, "what", admin_text(slice_str(f->what)));
    json_object_set_new(row, "write", is_to_write(f) ? record_text(f->write) : json_null());
    return row;
}

/* Behind the table, to be copied. */
static json_t *notes_of(const struct list *findings, const unsigned *count)
{
    json_t *notes = json_array();
    LIST_EACH_OF(const struct domain_finding, f, findings, place) {
        if (!is_to_write(f))
            continue;
        if (json_array_size(notes) == 0) {
            json_array_append_new(notes, json_string(""));
            json_array_append_new(notes,
                                  json_string("Publish these records, replacing the existing ones under these names:"));
        }
        json_array_append_new(notes, record_text(f->write));
    }
    if (count[FINDING_MISSING] + count[FINDING_WRONG] + count[FINDING_UNKNOWN] == 0)
        json_array_append_new(notes, json_string("All DNS records that the domain needs are published."));
    return notes;
}

struct check {
    struct admin_call *call;
    json_t *result;
    const char *dmarc_step;
};

static void found(void *arg, const struct list *findings)
{
    struct check *k = arg;
    unsigned count[FINDING_NOTE + 1] = {0};
    json_t *rows = json_array();
    LIST_EACH_OF(const struct domain_finding, f, findings, place) {
        json_array_append_new(rows, finding_row(f));
        count[f->state]++;
        if (f->dmarc_step)
            k->dmarc_step = f->dmarc_step;
    }
    k->result = json_pack("{s:o, s:i, s:i, s:i, s:o}", "records", rows, "missing", (int)count[FINDING_MISSING], "wrong",
                          (int)count[FINDING_WRONG], "unknown", (int)count[FINDING_UNKNOWN], "notes",
                          notes_of(findings, count));
    admin_wake(k->call);
}

ADMIN_COROUTINE(domain_check)
{
    struct domain_records r;
    struct err_detail e;
    struct check k = {.call = c};
    if (!records_get(c, &r))
        return;
    const struct domain_check_config config = {.loop = c->host->loop,
                                               .services = c->host->services,
                                               .resolvers = c->host->config->queue_resolvers,
                                               .ca_file = c->host->config->queue_ca_file,
                                               .done = found,
                                               .arg = &k};
    int rc = domain_check_begin(&config, &r, &e);
    if (rc) {
        admin_fail(c, rc, NULL, "%s", e.text);
        return;
    }
    admin_wait(c);
    if (k.dmarc_step)
        admin_dmarc_advise(c, json_object_get(k.result, "records"), k.dmarc_step);
    admin_ok(c, k.result);
}

/* ---- declarations (node/admin/operation.h) ---- */
// clang-format off

ADMIN_OPERATION(domain_dns, 210, domain_dns,
    .name = "domain dns",
    .barrier = BARRIER_REQUIRED,
    .looks = true,
    .summary = "Print a domain's DNS records (MX, SPF, DKIM, DMARC)",
    .about = "Prints the records to publish, in zone file format: MX, SPF, DKIM, DMARC, the records for mail client "
             "autoconfiguration (see the setting `clients.server`), and MTA-STS and TLSA records where they apply.\n\n"
             "Tighten the DMARC policy to `p=quarantine`, then `p=reject`, once `mailctl domain reports` shows that "
             "all your mail passes.",
    .manual = "guide/dns.md",
    .examples = "mailctl domain dns example.org\n",
    .args = {{"name", ADMIN_STRING, REQUIRED, .idn = true, .help = "the domain"}},
    .rows = "records",
    .columns = {{"record", "; RECORD", ADMIN_TEXT}},
    .route = {"GET", "/domains/{name}/dns", "{records:[{record}]}"},
    .access = {.roles = DOMAIN_ADMIN | AUDITOR, BY_NAME})

ADMIN_OPERATION(domain_check, 220, domain_check,
    .name = "domain check",
    .barrier = BARRIER_REQUIRED,
    .fails_if = "missing wrong",
    .looks = true,
    .summary = "Check a domain's published DNS records",
    .about = "Looks up every record that `mailctl domain dns` prints, reports whether it is right, missing or wrong, "
             "and shows what to publish. An equivalent record counts as right even if its text differs.\n\n"
             "It also connects to port 25 of each MX host and reads the greeting. For each address that a node sends "
             "from, it checks forward-confirmed reverse DNS (PTR), and that SPF allows it to send for the domain. "
             "A note advises the next step of the DMARC policy once the received reports allow it.\n\n"
             "The exit status is 1 if a record is missing or wrong, and 4 if some DNS queries or connections got no "
             "answer.",
    .manual = "guide/dns.md",
    .examples = "mailctl domain check example.org\n",
    .args = {{"name", ADMIN_STRING, REQUIRED, .idn = true, .help = "the domain"}},
    .rows = "records",
    .columns = {{"state", "STATE", ADMIN_TEXT},
                {"type", "TYPE", ADMIN_TEXT},
                {"name", "NAME", ADMIN_TEXT},
                {"what", "WHAT", ADMIN_TEXT}},
    .route = {"GET", "/domains/{name}/dns/check",
              "{missing:int, wrong:int, unknown:int, records:[{state, code:string|null, type, name, what, write:string|null}]}"},
    .access = {.roles = DOMAIN_ADMIN | AUDITOR, BY_NAME})
