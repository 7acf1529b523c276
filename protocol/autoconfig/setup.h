/* What mail programs ask a domain's web server, to set themselves up from an address alone. Pure.
 *
 *   GET  /mail/config-v1.1.xml, /.well-known/autoconfig/mail/config-v1.1.xml    Thunderbird and its like
 *   POST /autodiscover/autodiscover.xml                                         Outlook (POX)
 *   GET  /.well-known/mta-sts.txt                                               other mail servers: RFC 8461
 *   GET  /.well-known/acme-challenge/TOKEN                                      certificate authorities: RFC 8555
 *   GET  /mail.mobileconfig                                                     Apple: a profile, which "/" leads to
 *
 * Answers say what is true for every address of a domain, so nobody learns which users there are. */
#ifndef PROTOCOL_AUTOCONFIG_SETUP_H
#define PROTOCOL_AUTOCONFIG_SETUP_H

#include "base/buf.h"
#include "protocol/backend_web.h"

enum { SETUP_ADDRESS_MAX = 320, SETUP_BODY_MAX = 16 * 1024 };
enum setup_kind { SETUP_NONE, SETUP_PAGE, SETUP_THUNDERBIRD, SETUP_APPLE, SETUP_OUTLOOK, SETUP_STS, SETUP_PROOF };

enum setup_kind setup_kind_of(struct slice path);
struct slice setup_token(struct slice path); /* of SETUP_PROOF */

/* Of the query's "emailaddress". out: "" when there is none; false: there is one that cannot be. */
bool setup_address_query(struct slice query, char out[SETUP_ADDRESS_MAX]);
/* Of an Autodiscover request. False: none, more than one, or one that cannot be. */
bool setup_address_xml(struct slice body, char out[SETUP_ADDRESS_MAX]);
/* "autoconfig.example.org:80" is asked about example.org. */
struct slice setup_domain_host(struct slice host);
struct slice setup_domain_address(const char *address);

enum setup_link { SETUP_LINK_ACCOUNT = 1, SETUP_LINK_WEBMAIL = 2 };
/* For people. address: "" where nobody has said one; a: NULL, there is nothing to show; wrong: what was said is no address here. */
void setup_page(struct buf *out, const char *address, const struct mail_access *a, bool wrong, unsigned links);
void setup_thunderbird(struct buf *out, struct slice domain, const struct mail_access *a);
void setup_apple(struct buf *out, const char *address, const struct mail_access *a);
void setup_outlook(struct buf *out, const char *address, const struct mail_access *a);
/* 500: no such domain here; 600: the request makes no sense; 601: it wants another protocol than mail. */
void setup_outlook_error(struct buf *out, int code, int64_t now_ms);
/* Asks for ActiveSync and the like? */
bool setup_wants_other(struct slice body);

#endif
