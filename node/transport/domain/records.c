#include "node/transport/domain/records.h"

#include "node/transport/domain/access.h"
#include "node/transport/domain/tlsa.h"
#include "node/core/settings/dkim_keys.h"
#include "protocol/smtp/sts.h"
#include "store/domain_place.h"

#include <stdio.h>
#include <stdlib.h>

enum { STRING_MAX = 255 /* octets of a string of a TXT record */ };

/* ---- the list ---- */

struct domain_record *domain_record_add(struct domain_records *r, enum record_kind kind, const char *prefix,
                                        struct slice text)
{
    AUTO_BUF name = {};
    ENSURE(r->n < DOMAIN_RECORDS_MAX);
    struct domain_record *one = &r->list[r->n++];
    buf_printf(&name, "%s%s", prefix, r->domain);
    *one = (struct domain_record){
        .kind = kind, .name = arena_str(&r->arena, buf_slice(&name)), .text = arena_str(&r->arena, text)};
    return one;
}

void domain_note_add(struct domain_records *r, const char *text)
{
    domain_record_add(r, RECORD_NOTE, "", slice_str(text));
}

static int by_name(const void *a, const void *b)
{
    return strcmp(((const struct member_status *)a)->name, ((const struct member_status *)b)->name);
}

static void hosts_add(struct domain_records *r, struct replication_status *s)
{
    char note[200];
    qsort(s->members, s->n, sizeof s->members[0], by_name); /* whichever node is asked */
    for (unsigned i = 0; i < s->n; i++) {
        const struct member_status *m = &s->members[i];
        if (!m->name[0] || m->role < 0 || (m->limits.no_clients && m->limits.no_deliveries))
            continue;
        if (m->hostname[0]) {
            r->host_ids[r->host_n] = m->id;
            r->no_clients[r->host_n] = m->limits.no_clients;
            r->no_deliveries[r->host_n] = m->limits.no_deliveries;
            r->hosts[r->host_n++] = arena_str(&r->arena, slice_str(m->hostname));
        } else {
            snprintf(note, sizeof note, "%s is not responding: add its host name to these records too", m->name);
            domain_note_add(r, note);
        }
    }
}

static void keys_add(struct domain_records *r, struct slice text)
{
    struct dkim_keys k;
    dkim_keys_read(text, &k);
    for (unsigned i = 0; i < k.n; i++) {
        char name[80];
        AUTO_BUF record = {};
        snprintf(name, sizeof name, "%.*s._domainkey.", (int)slice_first(k.key[i].selector, 60).n,
                 (const char *)k.key[i].selector.p);
        dkim_key_record(&k.key[i], &record);
        domain_record_add(r, RECORD_KEY, name, buf_slice(&record));
    }
    if (k.n == 0)
        domain_note_add(
            r, "outbound mail is not DKIM-signed, so receivers may treat it as spam: mailctl domain sign DOMAIN");
}

/* Who is told what happens to mail in the domain's name. */
static void postmaster_add(struct domain_records *r, enum record_kind kind, const char *prefix, const char *text)
{
    AUTO_BUF line = {};
    buf_printf(&line, "%spostmaster@%s", text, r->domain);
    domain_record_add(r, kind, prefix, buf_slice(&line));
}

/* How other servers know our hosts (MTA-STS), and where they tell what went wrong (RFC 8460). */
static void transport_add(struct domain_records *r, const struct services *s)
{
    AUTO_BUF line = {}, policy = {};
    struct mail_access a;
    if (access_sts_policy(s, slice_str(r->domain), &policy) || access_of_domain(s, slice_str(r->domain), &a)) {
        domain_note_add(
            r, "to enable MTA-STS, list the hosts of the MX records: mailctl settings set mta_sts \"testing HOST…\"");
    } else {
        r->policy = arena_copy(&r->arena, buf_slice(&policy));
        sts_record_write(r->policy, &line);
        domain_record_add(r, RECORD_STS, "_mta-sts.", buf_slice(&line));
        domain_record_add(r, RECORD_STS_HOST, "mta-sts.", slice_str(a.host));
    }
    postmaster_add(r, RECORD_REPORTS, "_smtp._tls.", "v=TLSRPTv1; rua=mailto:");
}

static void dav_add(struct domain_records *r, const struct mail_access *a, const char *prefix)
{
    struct domain_record *service = domain_record_add(r, RECORD_SERVICE, prefix, slice_str(a->host));
    service->port = a->port[MAIL_HTTPS];
    service->advisory = true;
    domain_record_add(r, RECORD_SERVICE_PATH, prefix, SLICE_LITERAL("path=/dav/"))->advisory = true;
}

/* Where mail programs find the servers (RFC 6186, RFC 8314), and where to ask for more. TLS from the first octet comes first. */
static void access_add(struct domain_records *r, const struct mail_access *a, int status, bool said)
{
    static const char say[] = " mailctl settings set clients.server NAME";
    char text[200];
    if (!said) {
        snprintf(text, sizeof text, "%s%s",
                 status ? "records for mail clients are omitted. Set the host name that they connect to:"
                        : "mail clients are directed to this node only. To use a host name that covers all nodes:",
                 say);
        domain_note_add(r, text);
    }
    for (unsigned i = 0; status == 0 && i <= MAIL_HTTPS; i++) {
        snprintf(text, sizeof text, "_%s._tcp.", i == MAIL_HTTPS ? "autodiscover" : access_service_name(i));
        if (a->port[i] == 0)
            continue;
        struct domain_record *one = domain_record_add(r, RECORD_SERVICE, text, slice_str(a->host));
        one->priority = i % 2 ? 10 : 0;
        one->port = a->port[i];
    }
    if (status == 0 && a->port[MAIL_HTTPS]) { /* RFC 8620 2.2 */
        struct domain_record *jmap = domain_record_add(r, RECORD_SERVICE, "_jmap._tcp.", slice_str(a->host));
        jmap->port = a->port[MAIL_HTTPS];
        jmap->optional = true; /* a domain that passed the check before JMAP still does */
        dav_add(r, a, "_caldavs._tcp.");
        dav_add(r, a, "_carddavs._tcp.");
    }
    if (status == 0 && (a->port[MAIL_HTTPS] || a->port[MAIL_HTTP]))
        domain_record_add(r, RECORD_SETUP, "autoconfig.", slice_str(a->host));
}

int domain_records_open(struct domain_records *r, struct services *s, const char *domain,
                        struct replication_status *status)
{
    struct store_view *v;
    struct slice keys = {0};
    struct mail_access a;
    char setting[300];
    bool said = false;
    *r = (struct domain_records){.n = 0};
    int rc = store_view_open(s->store, &v);
    if (rc)
        return rc;
    if (store_domain_place(v, slice_str(domain)) == DOMAIN_HERE &&
        dkim_keys_setting(slice_str(domain), setting, sizeof setting)) {
        r->domain = arena_str(&r->arena, slice_str(domain));
        if (store_setting_get(v, slice_str(setting), &keys) == 0)
            keys = arena_copy(&r->arena, keys);
        rc = access_get(s, v, &a, &said);
    } else {
        rc = ERR_NOTFOUND;
    }
    store_view_close(&v);
    if (!r->domain)
        return rc;
    r->clients = rc == 0 ? arena_str(&r->arena, slice_str(a.host)) : NULL;
    r->own = !said;
    hosts_add(r, status);
    keys_add(r, keys);
    postmaster_add(r, RECORD_DMARC, "_dmarc.", "v=DMARC1; p=none; rua=mailto:");
    transport_add(r, s);
    access_add(r, &a, rc, said);
    return 0;
}

static void tlsa_add(struct domain_records *r, const char *host, const char *node, struct slice chain, bool unasked)
{
    AUTO_BUF text = {};
    if (!tlsa_text_write(chain, &text))
        return;
    struct domain_record *one = domain_record_add(r, RECORD_TLSA, "", buf_slice(&text));
    buf_clear(&text);
    buf_printf(&text, "_25._tcp.%s", host);
    one->name = arena_str(&r->arena, buf_slice(&text));
    one->host = arena_str(&r->arena, slice_str(host));
    one->node = arena_str(&r->arena, slice_str(node));
    one->chain = arena_copy(&r->arena, chain);
    one->unasked = unasked;
}

bool domain_clients_is_balancer(const struct domain_records *r)
{
    for (unsigned i = 0; r->clients && i < r->host_n; i++)
        if (slice_ieq(slice_str(r->clients), slice_str(r->hosts[i])))
            return false;
    return r->clients && !r->own;
}

static bool is_proxied(const struct domain_records *r, const struct member_status *node)
{
    for (unsigned i = 0; i < r->host_n; i++)
        if (r->host_ids[i] == node->id)
            return r->proxied[i];
    return false;
}

/* Nodes usually share the balancer's certificate, and its record is printed once. */
static bool is_printed(const struct domain_records *r, const char *host, struct slice chain)
{
    for (unsigned i = 0; i < r->n; i++) {
        const struct domain_record *one = &r->list[i];
        if (one->kind == RECORD_TLSA && !one->unasked && strcmp(one->host, host) == 0 && slice_eq(one->chain, chain))
            return true;
    }
    return false;
}

void domain_records_tlsa_add(struct domain_records *r, const struct domain_shown *shown, unsigned n)
{
    char note[400];
    domain_note_add(r, "TLSA records require DNSSEC, and block inbound mail if the key changes: renew certificates "
                       "with the same key, as the built-in ACME client does");
    for (const struct domain_shown *s = shown; s < shown + n; s++) {
        if (s->node->limits.no_clients)
            continue;
        snprintf(note, sizeof note, "no TLSA for %s: %s %s", s->node->hostname, s->node->name,
                 s->own.n ? "needs a certificate for that name first" : "did not report its certificate");
        bool proxied = is_proxied(r, s->node);
        if (!s->lasts && !proxied)
            domain_note_add(r, note);
        tlsa_add(r, s->node->hostname, s->node->name, s->own, !s->lasts || proxied);
        if (domain_clients_is_balancer(r))
            tlsa_add(r, r->clients, s->node->name, s->clients,
                     !proxied || !tlsa_chain_is_for(s->clients, r->clients) || is_printed(r, r->clients, s->clients));
    }
}

void domain_records_keys_only(struct domain_records *r)
{
    unsigned n = 0;
    for (unsigned i = 0; i < r->n; i++)
        if (r->list[i].kind == RECORD_KEY)
            r->list[n++] = r->list[i];
    r->n = n;
    r->keys_only = true;
    r->host_n = 0;
    r->clients = NULL;
}

void domain_records_close(struct domain_records *r)
{
    arena_close(&r->arena);
}

/* ---- a line of a zone file ---- */

static void strings_write(struct slice text, struct buf *out)
{
    for (; text.n > 0; text = slice_from(text, STRING_MAX)) {
        buf_append_str(out, " \"");
        buf_append_slice(out, slice_first(text, STRING_MAX));
        buf_append_byte(out, '"');
    }
}

void domain_record_write(const struct domain_record *r, struct buf *out)
{
    switch (r->kind) {
    case RECORD_NOTE:
        buf_printf(out, "; %s", r->text);
        break;
    case RECORD_MX:
        buf_printf(out, "%s. IN MX %u %s.", r->name, r->priority, r->text);
        break;
    case RECORD_SERVICE:
        buf_printf(out, "%s. IN SRV %u 1 %u %s.", r->name, r->priority, r->port, r->text);
        break;
    case RECORD_TLSA:
        buf_printf(out, "%s. IN TLSA %s", r->name, r->text);
        break;
    case RECORD_STS_HOST:
    case RECORD_SETUP:
        buf_printf(out, "%s. IN CNAME %s.", r->name, r->text);
        break;
    default:
        buf_printf(out, "%s. IN TXT", r->name);
        strings_write(slice_str(r->text), out);
    }
}
