#include "node/identity/directory/ldap/diagnosis.h"

#include "base/clock.h"
#include "base/escape.h"
#include "base/format.h"
#include "node/identity/directory/ldap/client_cert.h"
#include "node/identity/directory/ldap/mapping.h"
#include "node/core/runtime/address.h"
#include "store/attributes.h"

#include <inttypes.h>
#include <ldap.h>
#include <openssl/x509_vfy.h>
#include <stdio.h>

enum { SAMPLE_MAX = 2000 }; /* entries to read; more than the default size limits of OpenLDAP and Active Directory */

enum { EXPIRY_WARNING_DAYS = 30, CATALOG_PORT = 3268, CATALOG_TLS_PORT = 3269 };

enum outcome { PASSED, WARNING, FAILED };

struct run {
    const struct ldap_diagnosis *d;
    const struct ldap_cancel *cancel;
    const char *url; /* of the server under test */
    json_t *steps, *notes;
    int failed_n;
    struct arena arena;
    /* Of the present search. */
    unsigned entry_n, with_id_n, in_domain_n;
    bool seen[LDAP_FIELD_COUNT]; /* some entry has the attribute */
    const char *dn;
    bool disabled;
};

static void note_add(struct run *r, const char *step, const char *hint)
{
    json_t *note = json_sprintf("Hint (%s): %s", step, hint);
    for (size_t i = 0; note && i < json_array_size(r->notes); i++)
        if (json_equal(json_array_get(r->notes, i), note)) {
            json_decref(note);
            return;
        }
    json_array_append_new(r->notes, note);
}

__attribute__((format(printf, 5, 6))) static void report(struct run *r, const char *step, enum outcome outcome,
                                                         const char *hint, const char *format, ...)
{
    static const char *const results[] = {"ok", "warning", "failed"};
    char text[1024];
    AUTO_BUF detail = {};
    FORMAT_ARGUMENTS(text, format);
    escape_text(slice_str(text), ESCAPE_LINE, &detail);
    json_array_append_new(r->steps, json_pack("{s:s,s:s,s:s,s:s?,s:s?}", "step", step, "result", results[outcome],
                                              "detail", buf_terminate(&detail), "server", r->url, "hint", hint));
    r->failed_n += outcome == FAILED;
    if (hint)
        note_add(r, step, hint);
}

/* ---- hints ---- */

static const char *connect_hint(enum ldap_step step)
{
    return step == LDAP_STEP_LOOKUP
               ? "the node's system resolver (/etc/resolv.conf, /etc/hosts) must know the server's name"
               : "check the port, that the server is running, and the firewalls between it and every node";
}

static const char *client_cert_hint(const struct ldap_config *config)
{
    return config->client_cert ? "the server may have rejected the client certificate: check its issuer and its dates"
                               : "the server asks for a client certificate: see --client-cert-file";
}

static const char *tls_hint(const struct ldap_config *config, int status, const struct ldap_connect_failure *failure)
{
    const long verify_result = failure->verify_result;
    if (verify_result == X509_V_ERR_HOSTNAME_MISMATCH || verify_result == X509_V_ERR_IP_ADDRESS_MISMATCH)
        return "use a name or address that is in the server's certificate";
    if (verify_result == X509_V_ERR_CERT_HAS_EXPIRED)
        return "renew the server's certificate, and check this node's clock";
    if (verify_result != X509_V_OK)
        return "pass the certificate of the CA that issued the server's certificate with --ca-file";
    if (status == ERR_TIMEOUT)
        return "the server accepts connections but does not answer: check its load and the port, or raise "
               "--server-timeout";
    if (failure->certificate_requested)
        return client_cert_hint(config);
    return "the server needs a certificate; ldaps:// normally uses port 636, and ldap:// (StartTLS) port 389";
}

/* Active Directory gives the reason for a refusal only in its diagnostic message, as "data" and a Windows error number. */
static const char *credentials_hint(const struct err_detail *reply)
{
    static const char *const hints[][2] = {
        {"data 530", "the account may not log in at this time of day"},
        {"data 531", "the account may log in only from certain computers"},
        {"data 532", "the password has expired"},
        {"data 533", "the account is disabled"},
        {"data 701", "the account has expired"},
        {"data 773", "the password must be changed before it can be used"},
        {"data 775", "the account is locked out after too many wrong passwords"},
    };
    for (size_t i = 0; i < sizeof hints / sizeof hints[0]; i++)
        if (strstr(reply->text, hints[i][0]))
            return hints[i][1];
    return "the name or the password is wrong, or the directory has locked the account";
}

static const char *bind_hint(const struct ldap_client *client, const struct err_detail *reply)
{
    switch (ldap_client_bind_result(client)) {
    case LDAP_STRONG_AUTH_REQUIRED:
    case LDAP_CONFIDENTIALITY_REQUIRED:
        return "the server requires TLS: use --plaintext off";
    case LDAP_INVALID_DN_SYNTAX:
        return "--bind-dn must be a distinguished name, or USER@DOMAIN for Active Directory";
    case LDAP_INAPPROPRIATE_AUTH:
        return "the server refuses anonymous binds, or the entry has no password";
    case LDAP_INVALID_CREDENTIALS:
        return credentials_hint(reply);
    default:
        return "see the directory server's log";
    }
}

static const char *search_hint(int status)
{
    switch (status) {
    case ERR_TOOBIG:
        return "raise the service account's limits; for OpenLDAP: size.prtotal=unlimited";
    case ERR_NOTFOUND:
    case ERR_INVALID:
        return "check --base and --group-base, and that the service account may read them";
    case ERR_DENIED:
        return "give --bind-dn an account that may read the entries";
    case ERR_TIMEOUT:
        return "index the attributes in the filter, or raise --server-timeout";
    default:
        return "see the directory server's log";
    }
}

/* ---- each server ---- */

static int search(struct run *r, struct ldap_client *client, const char *step, struct ldap_query query,
                  int (*each)(void *arg, const struct ldap_entry *entry))
{
    struct err_detail e;
    query.each = each;
    query.arg = r;
    r->entry_n = r->with_id_n = r->in_domain_n = 0;
    memset(r->seen, 0, sizeof r->seen);
    int rc = ldap_client_search(client, &query, &e);
    if (rc && r->entry_n <= SAMPLE_MAX)
        report(r, step, FAILED, search_hint(rc), "%s, after %u entries", e.text, r->entry_n);
    return rc;
}

static bool is_in_domain(struct slice address, const char *domain)
{
    char ascii[ADDRESS_TEXT_MAX];
    const char *at = address.n < sizeof ascii ? strrchr(address_ascii(address, ascii), '@') : NULL;
    return at && slice_ieq(slice_str(at + 1), slice_str(domain));
}

static bool has_address_in(const struct ldap_record *record, const char *domain)
{
    for (size_t i = 0; i < record->primary_n; i++)
        if (is_in_domain(record->addresses[i], domain))
            return true;
    return false;
}

static int entry_count(void *arg, const struct ldap_entry *entry)
{
    struct run *r = arg;
    struct ldap_record record;
    if (++r->entry_n > SAMPLE_MAX)
        return ERR_CANCELED;
    ldap_record_read(r->d->config, entry, 0, &r->arena, &record);
    for (int field = 0; field < LDAP_FIELD_COUNT; field++)
        r->seen[field] |= entry->attributes[field].n > 0;
    r->with_id_n += record.id.n > 0;
    r->in_domain_n += has_address_in(&record, r->d->domain);
    arena_reset(&r->arena);
    return 0;
}

/* A server does not refuse an unknown attribute. The presets' optional ones are often absent, and get no warning. */
static void unseen_report(struct run *r, unsigned user_n)
{
    const struct ldap_config *config = r->d->config;
    for (int field = LDAP_FIELD_ALIASES; field < LDAP_FIELD_COUNT; field++)
        if (field != LDAP_FIELD_MEMBERS && config->remapped[field] && !r->seen[field])
            report(r, "mapping", WARNING,
                   "check the attribute's name in --map, and that the service account may read it",
                   "%s: none of %u users has %s%s", ldap_field_names[field], user_n, config->attributes[field],
                   field == LDAP_FIELD_DISABLED  ? ", so all count as enabled"
                   : field == LDAP_FIELD_ENABLED ? ", so the sync skips them"
                                                 : "");
}

/* Returns whether the search worked, and frees the client if it cannot be used again. */
static bool entries_sample(struct run *r, struct ldap_client **client, bool groups)
{
    const struct ldap_config *config = r->d->config;
    const char *attributes[LDAP_QUERY_ATTRIBUTES], *step = groups ? "groups" : "users";
    struct ldap_query query = groups ? ldap_groups_query(config, attributes) : ldap_users_query(config, attributes);
    attributes[LDAP_FIELD_MEMBERS] = attributes[LDAP_QUERY_UNIQUE_MEMBERS] = NULL;
    if (search(r, *client, step, query, entry_count) != 0)
        ldap_client_free(client);
    bool more = r->entry_n > SAMPLE_MAX;
    unsigned n = more ? SAMPLE_MAX : r->entry_n;
    if (!*client && !more)
        return false;
    if (n == 0 && !groups)
        report(r, step, FAILED, "check --base and --user-filter, and that the service account may read the entries",
               "no entry below %s matches %s", query.base, query.filter);
    else if (r->with_id_n < n)
        report(r, step, FAILED,
               "let the service account read that attribute, or choose another with --map id=ATTRIBUTE",
               "%u of %u entries have no usable %s", n - r->with_id_n, n, config->attributes[LDAP_FIELD_ID]);
    else if (r->in_domain_n == 0 && !groups)
        report(r, step, WARNING, "choose the attribute that has the mail address with --map address=ATTRIBUTE",
               "none of %u entries has an address in %s", n, r->d->domain);
    else
        report(r, step, PASSED, NULL, "%s%u found, %u with an address in %s", more ? "at least " : "", n,
               r->in_domain_n, r->d->domain);
    if (n && !groups)
        unseen_report(r, n);
    return true;
}

/* Frees the client if it fails. */
static void service_bind(struct run *r, struct ldap_client **client, bool report_success)
{
    const struct ldap_config *config = r->d->config;
    struct err_detail e;
    int rc = ldap_client_bind_service(*client, &e);
    if (rc) {
        bool dropped = rc == ERR_UNAVAILABLE && ldap_client_certificate_requested(*client);
        report(r, "service bind", FAILED, dropped ? client_cert_hint(config) : bind_hint(*client, &e), "%s", e.text);
        ldap_client_free(client);
    } else if (report_success) {
        const char *unnamed = config->client_cert ? "by the client certificate" : "anonymous";
        report(r, "service bind", PASSED, NULL, "%s", config->bind_dn ? config->bind_dn : unnamed);
    }
}

/* NULL: it failed, which is reported. */
static struct ldap_client *server_open(struct run *r, unsigned index, bool report_success)
{
    const struct ldap_config *config = r->d->config;
    const struct ldap_server *server = &config->servers[index];
    struct ldap_client *client;
    struct err_detail e;
    struct ldap_connect_failure failure;
    r->url = server->url;
    int rc = ldap_client_connect(config, index, r->cancel, 0, &client, &failure, &e);
    if (rc && failure.step != LDAP_STEP_TLS) {
        report(r, "connect", FAILED, connect_hint(failure.step), "%s: %s", r->url, e.text);
        return NULL;
    }
    if (report_success)
        report(r, "connect", PASSED, NULL, "%s", r->url);
    if (rc)
        report(r, "tls", FAILED, tls_hint(config, rc, &failure), "%s", e.text);
    else if (report_success && server->transport == LDAP_TRANSPORT_PLAIN)
        report(r, "tls", WARNING, "use --plaintext off unless the network is trusted",
               "passwords are sent unencrypted");
    else if (report_success)
        report(r, "tls", PASSED, NULL, "the certificate is valid for %s", server->host);
    if (rc == 0)
        service_bind(r, &client, report_success);
    return client;
}

/* Returns whether it accepts the service account. */
static bool server_test(struct run *r, unsigned index)
{
    const uint16_t port = r->d->config->servers[index].port;
    struct ldap_client *client = server_open(r, index, true);
    if (strcmp(r->d->config->preset, "ad") == 0 && (port == CATALOG_PORT || port == CATALOG_TLS_PORT))
        report(r, "connect", WARNING, "use port 636 or 389, or add these attributes to the global catalog",
               "by default, a global catalog lacks accountExpires, pwdLastSet and proxyAddresses");
    if (!client)
        return false;
    if (entries_sample(r, &client, false) && r->d->config->group_filter) {
        if (!client)
            client = server_open(r, index, false);
        if (client)
            entries_sample(r, &client, true);
    }
    ldap_client_free(&client);
    return true;
}

/* ---- one user ---- */

static void field_report(struct run *r, enum ldap_field field, enum outcome if_empty, struct slice value)
{
    const char *attribute = r->d->config->attributes[field], *name = ldap_field_names[field];
    if (attribute && value.n)
        report(r, "mapping", PASSED, NULL, "%s (%s): %.*s", name, attribute, (int)value.n, (const char *)value.p);
    else if (attribute)
        report(r, "mapping", if_empty, NULL, "%s (%s): no value", name, attribute);
}

static void mapping_report(struct run *r, const struct ldap_record *record)
{
    AUTO_BUF primary = {}, aliases = {};
    char quota[40] = "";
    for (size_t i = 0; i < record->address_n; i++) {
        struct buf *list = i < record->primary_n ? &primary : &aliases;
        if (list == &aliases && slice_ieq(record->addresses[i], buf_slice(&primary)))
            continue;
        buf_append_str(list, buf_len(list) ? ", " : "");
        buf_append_slice(list, record->addresses[i]);
    }
    if (record->has_quota)
        snprintf(quota, sizeof quota, "%" PRIu64 " bytes", record->quota);
    field_report(r, LDAP_FIELD_ID, FAILED, record->id);
    field_report(r, LDAP_FIELD_ADDRESS, FAILED, buf_slice(&primary));
    field_report(r, LDAP_FIELD_ALIASES, PASSED, buf_slice(&aliases));
    field_report(r, LDAP_FIELD_NAME, PASSED, record->name);
    field_report(r, LDAP_FIELD_QUOTA, PASSED, slice_str(quota));
    if (record->control_missing)
        report(r, "mapping", FAILED, "let the service account read userAccountControl",
               "userAccountControl is missing, so the sync skips this entry");
    else
        field_report(r, LDAP_FIELD_DISABLED, PASSED, slice_str(record->status ? "yes" : "no"));
    field_report(r, LDAP_FIELD_ENABLED, WARNING,
                 slice_str(record->enabled_missing ? ""
                           : record->status        ? "no"
                                                   : "yes"));
    if (record->status > LDAP_DISABLED)
        report(r, "mapping", PASSED, NULL, "status: %s", ldap_status_names[record->status]);
    field_report(r, LDAP_FIELD_PASSWORD_STAMP, PASSED, record->password_stamp);
}

/* Returns whether an account has one of the entry's addresses. *id_r is that account's entry: this one, if possible. */
static bool account_find(struct run *r, struct store_view *v, const struct ldap_record *record, struct slice *id_r)
{
    bool found = false;
    for (size_t i = 0; i < record->primary_n && !(found && slice_eq(*id_r, record->id)); i++) {
        char ascii[ADDRESS_TEXT_MAX];
        struct store_account account;
        struct slice address;
        if (!is_in_domain(record->addresses[i], r->d->domain) ||
            !store_address_form(&r->arena, slice_str(address_to_find(v, record->addresses[i], ascii)), &address) ||
            store_account_find(v, address, &account) != 0)
            continue;
        (void)store_attribute_get(v, owner_account(account.id), SLICE_LITERAL(ATTRIBUTE_DIRECTORY_ID), id_r);
        found = true;
    }
    return found;
}

static void account_report(struct run *r, const struct ldap_record *record)
{
    AUTO_VIEW v = nullptr;
    struct slice id = {0};
    if (!has_address_in(record, r->d->domain)) {
        report(r, "account", WARNING, NULL, "the entry's address is not in %s", r->d->domain);
        return;
    }
    if (store_view_open(r->d->services->store, &v) != 0)
        return;
    if (!account_find(r, v, record, &id))
        report(r, "account", WARNING, "see: mailctl directory sync DOMAIN --dry-run", "not synchronized yet");
    else if (id.n == 0 || !slice_eq(id, record->id))
        report(r, "account", WARNING, "see: mailctl directory sync DOMAIN --dry-run",
               "the account with this address %s", id.n ? "belongs to another entry" : "is local");
    else
        report(r, "account", PASSED, NULL, "synchronized");
}

static int user_found(void *arg, const struct ldap_entry *entry)
{
    struct run *r = arg;
    struct ldap_record record;
    if (r->entry_n++)
        return 0;
    ldap_record_read(r->d->config, entry, clock_wall_ms(), &r->arena, &record);
    r->dn = arena_str(&r->arena, slice_str(entry->dn));
    r->disabled = record.status != LDAP_ENABLED || record.enabled_missing;
    report(r, "lookup", PASSED, NULL, "%s", entry->dn);
    mapping_report(r, &record);
    account_report(r, &record);
    return 0;
}

/* Returns false if the server has replied that it did not check the password. */
static bool user_bind(struct run *r, struct ldap_client *client)
{
    struct err_detail e;
    if (r->disabled) {
        report(r, "user bind", FAILED, "enable the account in the directory", "the account is disabled or has expired");
        return true;
    }
    int rc = ldap_client_bind(client, r->dn, slice_str(r->d->password), &e);
    if (rc)
        report(r, "user bind", FAILED, bind_hint(client, &e), "%s", e.text);
    else
        report(r, "user bind", PASSED, NULL, "the password is correct");
    return rc != ERR_PROTOCOL;
}

/* Returns false if the next server is to be asked. */
static bool user_test(struct run *r, unsigned server)
{
    const char *attributes[LDAP_QUERY_ATTRIBUTES];
    struct ldap_query query = ldap_users_query(r->d->config, attributes);
    AUTO_BUF filter = {};
    ldap_filter_by_address(r->d->config, slice_str(r->d->address), &filter);
    query.filter = (const char *)buf_slice(&filter).p;
    query.unpaged = true;
    struct ldap_client *client = server_open(r, server, false);
    bool answered = client && search(r, client, "lookup", query, user_found) == 0;
    if (answered && r->entry_n == 0)
        report(r, "lookup", FAILED, "check the entry's address, --base and --user-filter", "no entry matches %s",
               query.filter);
    else if (answered && r->entry_n > 1)
        report(r, "lookup", FAILED, "give each entry its own address", "%u entries have this address", r->entry_n);
    else if (answered && r->d->password)
        answered = user_bind(r, client);
    ldap_client_free(&client);
    return answered;
}

static void servers_test(struct run *r)
{
    const unsigned n = r->d->config->server_n;
    bool working[LDAP_SERVERS_MAX];
    for (unsigned i = 0; i < n; i++)
        working[i] = server_test(r, i);
    for (unsigned i = 0; i < n && r->d->address; i++)
        if (working[i] && user_test(r, i))
            return;
}

static void client_cert_report(struct run *r)
{
    struct ldap_client_cert cert;
    ldap_client_cert_describe(r->d->config, &cert);
    int64_t left_ms = cert.expires_ms - clock_wall_ms();
    int64_t days = left_ms / (86400 * (int64_t)1000);
    const char *hint = "set a new one with --client-cert-file and --client-key-file";
    if (left_ms <= 0)
        report(r, "client certificate", FAILED, hint, "%s has expired", cert.subject);
    else
        report(r, "client certificate", days < EXPIRY_WARNING_DAYS ? WARNING : PASSED,
               days < EXPIRY_WARNING_DAYS ? hint : NULL, "%s, valid for %" PRId64 " more days", cert.subject, days);
}

json_t *ldap_diagnose(const struct ldap_diagnosis *diagnosis, const struct ldap_cancel *cancel)
{
    struct run r = {.d = diagnosis, .cancel = cancel, .steps = json_array(), .notes = json_array()};
    struct err_detail e;
    if (diagnosis->config->client_cert)
        client_cert_report(&r);
    if (ldap_config_unseal(diagnosis->config, diagnosis->services->replication, &e) == 0)
        servers_test(&r);
    else
        report(&r, "configuration", FAILED,
               "set it again: mailctl directory set DOMAIN --password-stdin, or --client-key-file", "%s", e.text);
    arena_close(&r.arena);
    return json_pack("{s:o,s:i,s:o}", "steps", r.steps, "failed", r.failed_n, "notes", r.notes);
}
