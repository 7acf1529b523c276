#include "node/operations/readiness/dependencies.h"

#include "base/clock.h"
#include "io/dns_watch.h"
#include "node/identity/directory/ldap/service.h"
#include "node/transport/inbound/checks/checks.h"
#include "node/core/runtime/disk_space.h"
#include "node/core/sandbox/parsers.h"

enum { INODES_MS = 1000, INODES_MIN = 16, FILTER_ANSWER_MS = 2500, LOOKUP_LATE_MS = 2000, RESOLVER_ANSWER_MS = 4000 };

static void resolved(struct dns_lookup *l, const struct dns_answer *a)
{
    if (a->result != DNS_TEMPORARY)
        container_of(l, struct dependencies, lookup)->resolved_ms = clock_steady_ms();
}

static bool is_test_unanswered(const struct dependencies *d)
{
    return d->resolver_asked_ms > d->resolved_ms && d->resolver_asked_ms > dns_answered_ms();
}

/* The root zone has no MX record, but only a resolver that works can say so. Where all refuse it, no node leaves for another. */
static void resolver_test(struct dependencies *d)
{
    struct err_detail e;
    if (d->lookup.pending ||
        (!d->dns && dns_new(d->loop, &(struct dns_config){.servers = d->config->queue_resolvers}, &d->dns, &e)))
        return;
    if (!is_test_unanswered(d))
        d->resolver_asked_ms = clock_steady_ms();
    dns_flush(d->dns);
    d->lookup.done = resolved;
    dns_ask(d->dns, DNS_MX, ".", &d->lookup);
}

/* A silent resolver takes three timeouts to count as down, which is too long to wait for. */
bool dependency_needs_test(enum node_test test)
{
    int64_t asked_ms = dns_unanswered_since_ms();
    return test == TEST_FILTER || (test == TEST_RESOLVER && asked_ms && clock_steady_ms() - asked_ms >= LOOKUP_LATE_MS);
}

static bool is_resolver_silent(const struct dependencies *d)
{
    return is_test_unanswered(d) && clock_steady_ms() - d->resolver_asked_ms >= RESOLVER_ANSWER_MS;
}

static enum filter_kind filters_of(enum node_test test)
{
    return test == TEST_FILTER ? FILTERS_RSPAMD : test == TEST_MILTER ? FILTERS_MILTERS : FILTERS_SCANNERS;
}

void dependency_test(struct dependencies *d, enum node_test test)
{
    bool is_silent;
    if (test == TEST_FILTER && d->config->filter_rspamd &&
        checks_filters_answered_ms(d->services->checks, FILTERS_RSPAMD, &is_silent) >= d->filter_asked_ms)
        d->filter_asked_ms = clock_steady_ms();
    if (test == TEST_RESOLVER)
        resolver_test(d);
    else if (FILTER_TESTS >> test & 1)
        checks_filters_probe(d->services->checks, filters_of(test));
    else if (test == TEST_DIRECTORY && d->account)
        ldap_service_test(d->services->ldap, d->account);
}

static bool lacks_inodes(struct dependencies *d)
{
    if (clock_steady_ms() >= d->inodes_due_ms) {
        d->inodes_due_ms = clock_steady_ms() + INODES_MS;
        d->lacks_inodes = disk_inodes_free(d->config->data) < INODES_MIN;
    }
    return d->lacks_inodes;
}

static int64_t filters_result(const struct dependencies *d, enum node_test test, struct fault *fault)
{
    bool is_silent = false;
    if (!(test == TEST_FILTER ? d->config->filter_rspamd : d->config->filter_milter))
        return clock_steady_ms();
    const int64_t worked_ms = checks_filters_answered_ms(d->services->checks, filters_of(test), &is_silent);
    is_silent |= test == TEST_FILTER && worked_ms < d->filter_asked_ms &&
                 clock_steady_ms() - d->filter_asked_ms >= FILTER_ANSWER_MS;
    if (is_silent && test == TEST_SCANNER) /* the node that sends a delayed message, as from webmail, also scans it */
        fault_add(fault, DUTIES_WRITE | DUTIES_OUTBOUND,
                  "a milter that counts as a virus scanner does not work; the log names it. Start or repair it");
    else if (is_silent)
        fault_add(fault, DUTIES_WRITE, "%s. Start or repair it, or correct [filter] in maild.conf",
                  test == TEST_MILTER ? "one of its milters does not work; the log names it"
                                      : "its spam filter does not respond");
    if (test == TEST_FILTER && checks_filter_misses_pattern(d->services->checks))
        fault_add(fault, DUTIES_WRITE, "its spam filter lets the test pattern GTUBE pass. Check its configuration");
    return worked_ms;
}

int64_t dependency_result(struct dependencies *d, enum node_test test, struct fault *fault)
{
    struct services *s = d->services;
    int64_t worked_ms = clock_steady_ms();
    if (FILTER_TESTS >> test & 1)
        return filters_result(d, test, fault);
    switch (test) {
    case TEST_RESOLVER:
        worked_ms = d->resolved_ms;
        if (dns_resolvers_are_down() || is_resolver_silent(d))
            fault_add(fault, DUTIES_WRITE | DUTIES_OUTBOUND,
                      "its DNS resolvers do not answer. Check [queue] resolvers in maild.conf, or /etc/resolv.conf");
        break;
    case TEST_DIRECTORY:
        worked_ms = ldap_service_answered_ms(s->ldap, d->account);
        if (ldap_service_failing_account(s->ldap))
            fault_add(fault, DUTIES_CLIENTS, "it cannot reach a directory. Run mailctl directory test on that node");
        break;
    case TEST_PARSER:
        if (parsers_are_down(s->parsers, NULL))
            fault_add(fault, DUTIES_CLIENTS, "it cannot start the parser process. Its log has the reason");
        break;
    case TEST_INODES:
        if (lacks_inodes(d))
            fault_add(
                fault, DUTIES_CLIENTS,
                "the file system of its data directory has no free inodes. See df -i, and remove unrelated files");
        break;
    default:
        return 0;
    }
    return worked_ms;
}

void dependencies_close(struct dependencies *d)
{
    dns_free(&d->dns);
}
