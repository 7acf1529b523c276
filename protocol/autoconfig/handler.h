/* The HTTP handler for mail client autoconfiguration, MTA-STS policies and ACME challenges (setup.h). It answers on the
 * session's thread. */
#ifndef PROTOCOL_AUTOCONFIG_HANDLER_H
#define PROTOCOL_AUTOCONFIG_HANDLER_H

#include "protocol/autoconfig/setup.h"
#include "protocol/http/session.h"

/* For http_session_add, after all other handlers. links: of enum setup_link, for the setup page. */
struct http_handler *autoconfig_handler_new(unsigned links);

#endif
