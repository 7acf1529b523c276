/* The password of a route with auth=oauth: a credentials file in base64. Pure. */
#ifndef NODE_OUTBOUND_QUEUE_PLAN_ROUTE_CREDENTIALS_H
#define NODE_OUTBOUND_QUEUE_PLAN_ROUTE_CREDENTIALS_H

#include "protocol/oauth/oauth.h"

/* Returns as oauth_credentials_parse does. A bare token is ERR_INVALID. */
int route_credentials_parse(const char *password, struct oauth_credentials *credentials_r, struct err_detail *e);

#endif
