/* The HTTP handler for mail client autoconfiguration, MTA-STS policies and ACME challenges (setup.h). It answers on the
 * session's thread. */
#ifndef PROTOCOL_AUTOCONFIG_HANDLER_H
#define PROTOCOL_AUTOCONFIG_HANDLER_H

#include "protocol/http/session.h"

/* For http_session_add, after all other handlers. has_self_service: the setup page links to /account/. */
struct http_handler *autoconfig_handler_new(bool has_self_service);

#endif
