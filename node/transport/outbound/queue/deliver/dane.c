#include "node/transport/outbound/queue/deliver/dane.h"

#include "io/dns.h"

enum { USAGE, SELECTOR, MATCHING, DATA }; /* of a record: RFC 6698 2.1 */
enum {
    USAGE_AUTHORITY = 2,
    USAGE_END = 3
}; /* the other two ask for public authorities, which mail hosts need not have */

bool dane_is_by_name(struct slice records)
{
    struct slice r;
    while (dns_tlsa_next(&records, &r))
        if (r.p[USAGE] == USAGE_AUTHORITY)
            return true;
    return false;
}

int dane_expect(SSL *ssl, const char *host, const char *domain, struct slice records)
{
    int usable = 0;
    struct slice r;
    if (SSL_dane_enable(ssl, host) != 1 || SSL_add1_host(ssl, domain) != 1)
        return -1;
    SSL_dane_set_flags(ssl, DANE_FLAG_NO_DANE_EE_NAMECHECKS); /* RFC 7672 3.1.1 */
    while (dns_tlsa_next(&records, &r)) {
        if (r.p[USAGE] != USAGE_AUTHORITY && r.p[USAGE] != USAGE_END)
            continue;
        int added = SSL_dane_tlsa_add(ssl, r.p[USAGE], r.p[SELECTOR], r.p[MATCHING], r.p + DATA, r.n - DATA);
        if (added < 0)
            return -1;
        usable += added;
    }
    SSL_set_verify(ssl, usable ? SSL_VERIFY_PEER : SSL_VERIFY_NONE, NULL);
    return usable;
}
