/* Each kind of record: is there one that means what ours does? */
#include "node/transport/domain/internal.h"

#include "node/transport/domain/tlsa.h"
#include "node/core/settings/dkim_keys.h"
#include "protocol/dkim/dkim.h"
#include "protocol/dkim/tags.h"
#include "protocol/smtp/sts.h"
#include "protocol/smtp/tls_report.h"

/* ---- DKIM ---- */

static void key_other(struct part *p, struct slice record, enum sign_kind kind)
{
    struct slice key = dkim_tag(record, "p");
    const char *why = dkim_record_objection(record, kind);
    if (key.p && key.n == 0)
        part_end(p, FINDING_MISSING, "revoked");
    else
        part_end(p, FINDING_WRONG, "%s: signatures would fail verification, so this key is not used for signing",
                 why ? why : "a different key is published");
}

static void key_got(struct dns_lookup *l, const struct dns_answer *a)
{
    struct part *p = container_of(l, struct part, lookup);
    struct slice record = slice_str(p->finding->write->text);
    bool is_rsa = slice_eq(dkim_tag(record, "k"), SLICE_LITERAL("rsa"));
    const struct dkim_key ours = {.public = dkim_tag(record, "p"), .kind = is_rsa ? SIGN_RSA : SIGN_ED25519};
    const char *text = a->texts;
    if (a->result != DNS_FOUND) {
        part_end_without(p, a);
        return;
    }
    for (unsigned i = 0; i < a->n; i++, text += strlen(text) + 1)
        if (dkim_key_shown(&ours, slice_str(text))) {
            part_end(p, FINDING_RIGHT, "the key matches");
            return;
        }
    key_other(p, slice_str(a->n ? a->texts : ""), ours.kind);
}

static bool is_key_like(const struct domain_finding *f, const struct domain_finding *other)
{
    return f->write && f->write->kind == RECORD_KEY &&
           slice_eq(dkim_tag(slice_str(f->write->text), "k"), dkim_tag(slice_str(other->write->text), "k"));
}

/* An older key need not be there any more when a newer one of its kind is. */
void keys_settle(struct domain_check *c)
{
    LIST_EACH_OF(struct domain_finding, f, &c->findings, place) {
        bool gone = f->state == FINDING_MISSING;
        if (!f->write || f->write->kind != RECORD_KEY || (!gone && f->state != FINDING_RIGHT))
            continue;
        for (struct list *n = f->place.next; n != &c->findings; n = n->next) {
            const struct domain_finding *newer = container_of(n, struct domain_finding, place);
            if (!is_key_like(newer, f) || newer->state != FINDING_RIGHT)
                continue;
            finding_set(f, FINDING_RIGHT,
                        gone ? "no longer needed: a newer key is published"
                             : "replaced by a newer key: remove this record a week after the newer one was published");
            f->code = "replaced";
        }
    }
}

static bool key_is_needed(const struct list *findings, const struct domain_finding *f)
{
    bool older = true;
    LIST_EACH_OF(const struct domain_finding, other, findings, place) {
        if (other == f)
            older = false;
        else if (is_key_like(other, f) && (older || other->state == FINDING_RIGHT))
            return false;
    }
    return f->state == FINDING_RIGHT || f->state == FINDING_UNKNOWN;
}

const struct domain_finding *domain_key_needed(const struct list *findings)
{
    LIST_EACH_OF(const struct domain_finding, f, findings, place) {
        if (f->write && f->write->kind == RECORD_KEY && key_is_needed(findings, f))
            return f;
    }
    return NULL;
}

/* ---- DMARC: of the domain itself, or of one above it ---- */

static void dmarc_got(struct dns_lookup *l, const struct dns_answer *a);

static void dmarc_next(struct part *p)
{
    char name[DMARC_NAME_MAX + 8];
    const char *of;
    if (dmarc_walk_name(&p->walk, name)) {
        part_ask(p, DNS_TXT, name, dmarc_got);
        return;
    }
    const struct dmarc_record *r = dmarc_policy(&p->walk, &of);
    if (r && of == p->walk.domain)
        p->finding->dmarc_step = dmarc_next_step(r);
    if (!r && p->walk.unknown)
        part_end(p, FINDING_UNKNOWN, "DNS lookup failed");
    else if (!r)
        part_end_absent(p);
    else
        part_end(p, FINDING_RIGHT, "policy is %s for unauthenticated mail (record of %s)",
                 dmarc_wish_names[dmarc_wish(r, of == p->walk.domain, true)], of);
}

static bool is_meant(const char *text)
{
    return slice_istarts(slice_str(text), SLICE_LITERAL("v=DMARC1"));
}

static void dmarc_got(struct dns_lookup *l, const struct dns_answer *a)
{
    struct part *p = container_of(l, struct part, lookup);
    const char *texts[64], *text = a->texts;
    unsigned n = 0, meant = 0, good = 0;
    struct dmarc_record r;
    for (unsigned i = 0; a->result == DNS_FOUND && i < a->n && n < 64; i++, text += strlen(text) + 1) {
        texts[n++] = text;
        meant += is_meant(text);
        good += dmarc_record_read(slice_str(text), &r);
    }
    if (p->walk.at == 0 && meant && good != 1) {
        part_end(p, FINDING_WRONG,
                 good ? "multiple records found, so receivers ignore all of them: keep only one"
                      : "invalid record: receivers cannot parse it");
        return;
    }
    dmarc_walk_take(&p->walk, texts, n, a->result == DNS_TEMPORARY);
    dmarc_next(p);
}

static void dmarc_judge(struct domain_check *c, struct domain_finding *f)
{
    struct part *p = part_new(c, f);
    dmarc_walk_begin(&p->walk, slice_str(c->records.domain));
    dmarc_next(p);
}

/* ---- MTA-STS and TLS reports ---- */

static void sts_got(struct dns_lookup *l, const struct dns_answer *a)
{
    struct part *p = container_of(l, struct part, lookup);
    const char *ours = p->finding->write->text;
    struct slice id = a->result == DNS_FOUND ? sts_id(a->texts, a->n) : (struct slice){0};
    if (a->result != DNS_FOUND)
        part_end_without(p, a);
    else if (id.n == 0)
        part_end(p, FINDING_WRONG, "there must be exactly one record, with an id");
    else if (slice_eq(id, sts_id(ours, 1)))
        part_end(p, FINDING_RIGHT, "the id matches the current policy");
    else
        part_end(p, FINDING_WRONG,
                 "the id does not match the current policy, so senders keep using their cached policy");
}

static void reports_got(struct dns_lookup *l, const struct dns_answer *a)
{
    struct part *p = container_of(l, struct part, lookup);
    struct slice uris[TLS_REPORT_URIS_MAX];
    if (a->result != DNS_FOUND)
        part_end_without(p, a);
    else if (tls_report_uris(a->texts, a->n, uris))
        part_end(p, FINDING_RIGHT, "reports go to %.*s", (int)slice_first(uris[0], 200).n, (const char *)uris[0].p);
    else
        part_end(p, FINDING_WRONG, "there must be exactly one record, with rua=");
}

/* ---- what mail programs look for: by where it leads ---- */

static bool serves_clients(const struct domain_check *c, const char *address)
{
    bool found = c->clients && host_has(c->clients, address);
    for (unsigned i = 0; c->records.own && i < c->host_n && !found; i++)
        found = host_has(&c->hosts[i], address);
    return found;
}

bool leads_to_clients(const struct domain_check *c, const struct dns_answer *a)
{
    for (unsigned i = 0; i < a->n; i++)
        if (!serves_clients(c, a->addresses[i]))
            return false;
    return a->n > 0;
}

static const char *clients_name(const struct domain_check *c)
{
    return c->records.own ? "a node" : c->clients->name;
}

static void setup_got(struct dns_lookup *l, const struct dns_answer *a)
{
    struct part *p = container_of(l, struct part, lookup);
    if (a->result != DNS_FOUND)
        part_end_without(p, a);
    else if (leads_to_clients(p->check, a))
        part_end(p, FINDING_RIGHT, "points to %s", clients_name(p->check));
    else
        part_end(p, FINDING_WRONG, "points to the wrong host: %s", a->addresses[0]);
}

static void service_address_got(struct dns_lookup *l, const struct dns_answer *a)
{
    struct part *p = container_of(l, struct part, lookup);
    if (a->result == DNS_TEMPORARY)
        part_end_without(p, a);
    else if (a->result == DNS_FOUND && leads_to_clients(p->check, a))
        part_end(p, FINDING_RIGHT, "points to %s via %s", clients_name(p->check), p->mx[0].name);
    else
        part_end(p, FINDING_WRONG, "points to the wrong host: %s", p->mx[0].name);
}

static void service_got(struct dns_lookup *l, const struct dns_answer *a)
{
    struct part *p = container_of(l, struct part, lookup);
    const struct domain_record *r = p->finding->write;
    const struct dns_service *other = NULL;
    if (a->result != DNS_FOUND) {
        part_end_without(p, a);
        return;
    }
    for (unsigned i = 0; i < a->n; i++) {
        if (a->services[i].port != r->port)
            continue;
        if (slice_ieq(slice_str(a->services[i].host), slice_str(r->text))) {
            part_end(p, FINDING_RIGHT, "points to %s, port %u", r->text, r->port);
            return;
        }
        other = &a->services[i];
    }
    if (!other) {
        part_end(p, FINDING_WRONG, "points to the wrong target: port %u of %s", a->n ? a->services[0].port : 0,
                 a->n ? a->services[0].host : "no host");
        return;
    }
    p->mx[0].name = arena_str(&p->check->records.arena, slice_str(other->host));
    part_ask(p, DNS_ADDRESSES, p->mx[0].name, service_address_got);
}

static void service_path_got(struct dns_lookup *l, const struct dns_answer *a)
{
    struct part *p = container_of(l, struct part, lookup);
    if (a->result != DNS_FOUND)
        part_end_without(p, a);
    else if (a->n == 1 && strcmp(a->texts, p->finding->write->text) == 0)
        part_end(p, FINDING_RIGHT, "the path matches");
    else
        part_end(p, FINDING_WRONG, "names a different path");
}

/* ---- DANE ---- */

static void tlsa_got(struct dns_lookup *l, const struct dns_answer *a)
{
    struct part *p = container_of(l, struct part, lookup);
    const struct domain_record *r = p->finding->write;
    if (a->result == DNS_TEMPORARY) {
        part_end_without(p, a);
        return;
    }
    if (a->result != DNS_FOUND) {
        if (r->unasked)
            list_remove(&p->finding->place);
        part_end(p, FINDING_RIGHT, "no record, and none is needed");
        p->finding->code = "unneeded";
        return;
    }
    for (struct slice rest = slice_make(a->texts, a->texts_n), one; dns_tlsa_next(&rest, &one);)
        if (tlsa_matches(one, r->chain, r->host, p->check->records.domain)) {
            part_end(p, FINDING_RIGHT, "matches the certificate of %s", r->node);
            return;
        }
    part_end(p, FINDING_WRONG,
             "no record matches the certificate of %s, so senders that use DANE cannot deliver to it: publish this "
             "record, and keep those that match other nodes",
             r->node);
}

/* ---- all ---- */

static void record_judge(struct domain_check *c, const struct domain_record *r)
{
    static const struct {
        const char *type;
        enum dns_kind ask;
        part_got *got; /* if one question is enough */
        void (*judge)(struct domain_check *c, struct domain_finding *f);
    } kinds[] = {
        [RECORD_NOTE] = {.type = "-"},
        [RECORD_MX] = {.type = "MX"}, /* mx_judge */
        [RECORD_SPF] = {.type = "SPF", .judge = senders_judge},
        [RECORD_SHARED_SPF] = {.type = "SPF", .judge = senders_judge},
        [RECORD_HOST_SPF] = {"EHLO", DNS_TXT, host_spf_got, NULL},
        [RECORD_KEY] = {"DKIM", DNS_TXT, key_got, NULL},
        [RECORD_DMARC] = {.type = "DMARC", .judge = dmarc_judge},
        [RECORD_STS] = {"MTA-STS", DNS_TXT, sts_got, NULL},
        [RECORD_STS_HOST] = {.type = "MTA-STS", .judge = policy_judge},
        [RECORD_REPORTS] = {"TLS-RPT", DNS_TXT, reports_got, NULL},
        [RECORD_SERVICE] = {"SRV", DNS_SRV, service_got, NULL},
        [RECORD_SERVICE_PATH] = {"TXT", DNS_TXT, service_path_got, NULL},
        [RECORD_SETUP] = {"CNAME", DNS_ADDRESSES, setup_got, NULL},
        [RECORD_TLSA] = {"TLSA", DNS_TLSA, tlsa_got, NULL},
    };
    struct domain_finding *f = finding_new(c, r->name, kinds[r->kind].type, r);
    if (r->kind == RECORD_NOTE)
        finding_set(f, FINDING_NOTE, "%s", r->text);
    else if (kinds[r->kind].judge)
        kinds[r->kind].judge(c, f);
    else if (kinds[r->kind].got)
        part_ask(part_new(c, f), kinds[r->kind].ask, r->name, kinds[r->kind].got);
}

void records_judge(struct domain_check *c)
{
    for (unsigned i = 0; i < c->records.n; i++)
        record_judge(c, &c->records.list[i]);
    if (!c->records.keys_only)
        mx_judge(c);
}
